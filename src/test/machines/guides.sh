#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs every sh block of the manual's guides on machines with the package. Also injects faults, which the troubleshooting guide must find.
#
#   guides.sh PACKAGE [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
#
# Other scripts test these guides: moving-a-pair.md (migration.sh), kubernetes.md (kubernetes.sh), install.md (formats.sh),
# containers.md (container.sh), automation.md (ansible.sh) and clouds.md (cloud.sh).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
# shellcheck source=src/test/machines/faults.sh
. src/test/machines/faults.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

clean_up
office "$PACKAGE"

follow getting-started 1
expect_output '^web-[12]$'
kill_machine lb-1
start lb-1
await "the single node serves after a reboot" serves
type_on lb-1 "sudo weir setup --undo; ! ip address | grep -F 192.0.2.80/ && weir check | grep 'no proxy'"
in_machine lb-1 apt-get purge -y -q weir >/dev/null
follow getting-started 2
await "the pair serves" serves
await_command lb-2 "weir cluster | grep '2 alive in the cluster'"

for block in 1 2 3 4 5 6; do
    follow changes "$block"
    await "the pair still serves" serves
done

follow recovery 1
type_on lb-1 "weir target remove web 192.0.2.22:8080"
follow recovery 2
type_on lb-2 "weir status | grep -F 192.0.2.22:8080"
follow recovery 3
replace_machine lb-1 251 clients
follow recovery 4
follow recovery 5
await "the pair serves with its new host" serves

later_package "$PACKAGE" "$SHARED/later.deb"
mv "$SHARED/later.deb" "$SHARED/home/weir_1.deb"
follow upgrading 1
type_on "lb-1 lb-2" "dpkg-query -W weir | grep later"
serves >/dev/null || fail "the upgraded pair does not serve"

while serves; do sleep 0.2; done >/dev/null &
requests=$!
follow troubleshooting 2
kill "$requests"
expect_output '192.0.2.9:[0-9]+ > 192.0.2.80:80 .* => .* forwarded'
follow troubleshooting 3
type_on client "ip neigh show 192.0.2.80 | grep -F $(in_machine "$(master)" cat /sys/class/net/eth0/address)"

for fault in "${FAULTS[@]}"; do
    "stage_$fault"
    follow troubleshooting 1
    expect_output "${SIGNS[$fault]}"
    echo "        $fault: $(grep -m 1 -E "${SIGNS[$fault]}" "$OUTPUT" | tr -s ' ')"
    undo_faults
done

# The getting started guide's options for virtual machines, in a network without multicast.
replace_machine lb-1 251 clients
replace_machine lb-2 252 clients
type_on "lb-1 lb-2" "sudo apt install ./weir_*.deb keepalived"
type_on lb-1 "$(block getting-started sh 2 | grep -m 1 'weir setup') --unicast --vm-timers
    systemctl restart weir keepalived; weir cluster invite >invitation"
type_on lb-2 "$(<"$SHARED/home/invitation") --yes; systemctl restart weir keepalived"
type_on "lb-1 lb-2" "grep unicast_peer /etc/keepalived/keepalived.conf"
await_command "lb-1 lb-2" "weir doctor"
kill_machine "$(master)"
await "the backup of the unicast pair has taken over" serves

through_old() { in_machine client curl -sf --max-time 3 http://192.0.2.250/; }
boot old 250 clients
in_machine old sh -ec 'cat >/etc/haproxy/haproxy.cfg; systemctl enable -q --now haproxy' <<'END'
defaults
    mode tcp
    timeout connect 5s
    timeout client 1m
    timeout server 1m
listen web
    bind :80
    server one 192.0.2.21:8080 check
    server two 192.0.2.22:8080 check
END
for block in 1 2 3; do
    follow moving "$block"
    await "the old balancer's address serves" through_old
    [[ $block != 2 ]] || type_on old "! systemctl is-active haproxy && weir connections | grep 192.0.2.9"
done

blocks=$(grep -h --exclude=moving-a-pair.md --exclude=kubernetes.md --exclude=clouds.md --exclude=containers.md --exclude=install.md --exclude=automation.md '^```sh$' docs/*.md | grep -c .)
[[ $(printf '%s\n' "${followed[@]}" | sort -u | wc -l) == "$blocks" ]] || fail "not all $blocks blocks of the guides were run"
echo "all $blocks blocks of the guides work"
