#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the Ansible role and the sh blocks of docs/automation.md against a pair of fresh hosts. Ansible runs on a machine of its own, and
# reaches the pair by SSH.
#
#   ansible.sh PACKAGE [SUITE]     PACKAGE is the .deb that ./weir package builds; SUITE is bookworm or trixie
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/download.sh
. src/test/machines/download.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

VERSION=$(dpkg-deb --field "$PACKAGE" Version) ARCHITECTURE=$(dpkg-deb --field "$PACKAGE" Architecture)
LARGE=384 # the download must outlast two runs of the playbook on a busy host

say() { printf '%4d s  %s\n' "$SECONDS" "$*"; }
client() { in_machine admin curl --silent --fail --max-time 900 --connect-timeout 3 "$@"; }
serves() { client http://192.0.2.80/; }
has_vip() { in_machine "$1" ip -brief address | grep -F 192.0.2.80/ >/dev/null; }
started_at() { in_machine "$1" systemctl show weir --value -p ExecMainStartTimestampMonotonic; }
revisions() { in_machine "$1" weir history --json | grep -o '"number"' | wc -l; }

play() { : >"$OUTPUT" && run_on admin "ansible-playbook -i inventory.yml site.yml $*"; }
play_fails() { ! (play "$@") 2>/dev/null || fail "the playbook must fail"; }
expect_changed() { expect_output "^$1 +: ok=[0-9]+ +changed=$2 .*failed=0"; }
set_version() { sed -i "s/weir_version: .*/weir_version: $1/" "$SHARED/home/inventory.yml"; }

# Prints everything that the role can change on the given hosts, so that the test does not depend on Ansible's own report.
state() {
    local host
    for host; do
        in_machine "$host" sh -c 'systemctl show weir keepalived -p MainPID -p UnitFileState -p ExecReload; dpkg-query -W weir
            find /etc/weir /etc/keepalived /var/lib/weir/revisions -type f -printf "%p %i %T@\n" | sort' 2>&1
    done
}

# Runs the given command, and fails if either node has changed.
changes_nothing() {
    local before
    before=$(state lb-1 lb-2)
    "$@"
    diff <(echo "$before") <(state lb-1 lb-2) || fail "the nodes have changed: $*"
}

# Lets Ansible log in to a host. Also removes the host's apt sources: no archive is reachable, and Weir's dependencies are installed.
allow_ssh() {
    in_machine "$1" sh -ec 'install -D -m 600 /shared/key.pub /root/.ssh/authorized_keys; systemctl start ssh
        rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*'
    # Retry, because a replaced host has a new MAC address. The other hosts learn it only when their ARP entries expire.
    await "$1 accepts SSH" in_machine admin ssh -o ConnectTimeout=3 -o StrictHostKeyChecking=no "192.0.2.25${1#lb-}" true
}

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
add_package "openssh-server ansible-core libelf1" ssh
cp -r packaging/ansible "$SHARED/home"
block automation yaml 1 | diff - packaging/ansible/inventory.yml
cp "$PACKAGE" "$SHARED/home/weir_${VERSION}_$ARCHITECTURE.deb"
set_version "$VERSION"
network
boot admin 9 clients
in_machine admin sh -ec 'ssh-keygen -q -t ed25519 -N "" -f /root/.ssh/id_ed25519; cp /root/.ssh/id_ed25519.pub /shared/key.pub
    printf "[defaults]\nremote_user = root\nhost_key_checking = false\n[connection]\npipelining = true\n" >/root/.ansible.cfg
    echo "UserKnownHostsFile /dev/null" >/root/.ssh/config'
for number in 1 2; do
    boot "web-$number" "2$number" clients
    in_machine "web-$number" sh -ec 'hostname >/var/www/html/index.html
        sed -i "s/listen 80 default_server;/& listen 8080;/" /etc/nginx/sites-enabled/default; systemctl start nginx'
    boot "lb-$number" "25$number" clients
    allow_ssh "lb-$number"
done

changes_nothing play --check --diff
expect_changed lb-1 '[1-9]'
expect_changed lb-2 '[1-9]'
say "check mode predicts the installation, and changes nothing"
follow automation 1
await "the pair serves" serves
for lb in lb-1 lb-2; do
    in_machine "$lb" curl --silent --fail --output /dev/null http://127.0.0.1:9090/metrics || fail "$lb lacks weir_node_settings"
done
changes_nothing play
expect_changed lb-1 0
expect_changed lb-2 0
say "the second run changes nothing: $(grep -o 'changed=[0-9]*' "$OUTPUT" | paste -sd ' ')"

sed -i 's/:8080/:80/g' "$SHARED/home/proxies.edn"
sed -i 's/:metrics {:enabled true}/:metrics {:enabled false}/' "$SHARED/home/inventory.yml"
changes_nothing play --check --diff
expect_output '^\+:metrics \{:enabled false\}'
expect_output '"path": "proxies\[web\].default-target\[192.0.2.21:80\]"'
say "check mode shows a configuration change, and changes nothing"
before=$(revisions lb-1)
play
for lb in lb-1 lb-2; do
    (($(revisions "$lb") == before + 1)) || fail "$lb did not get exactly one revision"
    run_on "$lb" "weir status | grep -F '192.0.2.21:80 ' && ! curl --silent http://127.0.0.1:9090/metrics"
done
say "both nodes have the new settings, and the new proxies as one revision"

master=lb-1 backup=lb-2
has_vip lb-1 || master=lb-2 backup=lb-1
# shellcheck disable=SC2016 # the package's launcher expands $1
later_package "$PACKAGE" "$SHARED/home/weir_$VERSION+later_$ARCHITECTURE.deb" \
    '/^exec /i [ "$1" != run ] || [ -e /etc/fixed ] || exit 1' usr/bin/weir
set_version "$VERSION+later"
download web-1 web-2
before=$(state "$master")
play_fails --diff
expect_output "^$backup +: .*failed=1"
[[ $(state "$master") == "$before" ]] || fail "the master has changed after the backup's upgrade failed"
say "a failed upgrade of the backup stops the play before the master"
run_on "lb-1 lb-2" "touch /etc/fixed"
play
run_on "lb-1 lb-2" "dpkg-query -W weir | grep later && test ! -e /usr/lib/weir-previous"
(($(started_at "$backup") < $(started_at "$master"))) || fail "the master was not upgraded last"
downloaded "a failed upgrade, and then an upgrade of $backup and $master"

replace_machine "$master" "25${master#lb-}" clients
allow_ssh "$master"
run_on "$master" "touch /etc/fixed"
play -vvv --diff
in_machine "$master" journalctl --quiet >>"$OUTPUT"
in_machine "$backup" journalctl --quiet >>"$OUTPUT"
! grep -E -- '--token [0-9a-f]{64}' "$OUTPUT" || fail "a log has the join token"
! grep -F "$(in_machine "$master" cat /etc/weir/keyring /etc/weir/api-key)" "$OUTPUT" || fail "a log has a key"
run_on "lb-1 lb-2" "weir cluster sync && weir cluster diff"
changes_nothing play
expect_changed lb-1 0
expect_changed lb-2 0
cut "$backup"
await "the new host serves" serves
ip -n "$SWITCH" link set "$backup-clients" up
say "a new $master has joined and can take over, and no log has a secret"

await "the nodes have found each other again" in_machine lb-1 weir cluster sync
changes_nothing play_fails -e "'{weir_setup_options: --vip 192.0.2.81}'"
expect_output 'only applies to a new pair'
changes_nothing play_fails --limit lb-1
expect_output 'exactly two reachable hosts'
say "changed setup options and a single host are refused"

follow automation 2
expect_output '"changed" *: true'
follow automation 3
expect_output '"running" *: *true'
all_blocks automation | expect_followed
run_on admin "ansible-doc -t role -r roles weir | grep weir_node_settings"
say "ansible-doc lists the role's variables"
