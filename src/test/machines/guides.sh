#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the commands of the manual's guides on machines with the package. Also injects faults, which the troubleshooting guide must find.
#
#   guides.sh [--all] PACKAGE [SUITE]     PACKAGE is the .deb that ./weir package builds; SUITE is bookworm or trixie
#
# Some guides need other machines, and have their own scripts. --all runs those scripts too, in three parallel groups, and then fails if
# any sh block in docs/ was not run. The .rpm, the tarball and the image must be in the directory of PACKAGE.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
all=
[[ $1 != --all ]] || { all=yes && shift; }
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
# shellcheck source=src/test/machines/faults.sh
. src/test/machines/faults.sh
groups=() # the process ids of the groups of scripts that --all runs in the background
trap 'clean_up; ((${#groups[@]} == 0)) || wait "${groups[@]}"; rm -rf "$SHARED"' EXIT

# The sh blocks that other scripts run, as "PAGE N". Without --all, these blocks are not required.
TESTED_ELSEWHERE='^(automation|clouds|containers|install|kubernetes|moving-a-pair) |^upgrading 2$'

# Prints the path of the only package in the directory of PACKAGE that matches a pattern.
sibling_package() {
    local found
    found=$(compgen -G "${PACKAGE%/*}/$1") && [[ $found != *$'\n'* ]] && echo "$found" && return
    echo "--all needs exactly one $1 in ${PACKAGE%/*}: build the packages with ./weir package, and remove older ones" >&2
    return 2
}

# Runs another script of this directory, and prints its output when it ends. A failure is only recorded, so that one run reports
# all failures.
run_script() {
    local output status=0 started=$SECONDS
    output=$(mktemp -p "$SHARED")
    FOLLOWED=$FOLLOWED "src/test/machines/$1" "${@:2}" >"$output" 2>&1 </dev/null || status=$?
    printf '== %s: exit %d after %d s\n%s\n' "$*" "$status" $((SECONDS - started)) "$(<"$output")"
    ((status == 0)) || echo "FAILED: $*" >>"$SHARED/failed"
}

# Runs a group of scripts in the background. The group has its own machines and root file system, because scripts install packages there.
in_background() {
    RUN_NAME=$1-$RUN_NAME ROOT_OF_MACHINES=$ROOT_OF_MACHINES-$1 "$1" &
    groups+=($!)
}

installation() {
    run_script ansible.sh "$PACKAGE" "$SUITE"
    run_script formats.sh "$PACKAGE" "$RPM" "$TARBALL" "$SUITE"
    ROOT_OF_MACHINES='' run_script container.sh "$IMAGE" # Podman needs its own root file system, with Debian 13
    run_script package.sh "$PACKAGE" "$SUITE" # runs apt remove and --allow-downgrades from the guides' prose
}

platforms() {
    run_script kubernetes.sh "$PACKAGE" "$SUITE"
    run_script cloud.sh "$PACKAGE" aws "$SUITE"
    run_script cloud.sh "$PACKAGE" hetzner "$SUITE"
    run_script pair.sh "$PACKAGE" "$SUITE" # runs --gateway and the copy of the keyring from the guides' prose
    run_script pair.sh --one-card dsr "$PACKAGE" "$SUITE" # runs weir backend
    run_script downgrade.sh "$PACKAGE" "$SUITE"
}

procedures() {
    run_script migration.sh "$PACKAGE" "$SUITE"
    run_script migration-variants.sh "$PACKAGE" "$SUITE"
    run_script special-cases.sh "$PACKAGE" "$SUITE"
}

if [[ $all ]]; then
    RPM=$(sibling_package "weir-*.$(uname -m).rpm")
    TARBALL=$(sibling_package "weir-*-$(dpkg --print-architecture).tar.gz")
    IMAGE=$(sibling_package "weir-*-$(dpkg --print-architecture).oci.tar")
    released_package dce33878 >/dev/null # two groups need this package, and must not build it at the same time
    in_background installation
    in_background platforms
fi

clean_up
office "$PACKAGE"

follow getting-started 1
expect_output '^web-[12]$'
run_on lb-1 "curl -f http://127.0.0.1:8081/ | grep -i '<html'
    cp /etc/weir/addresses addresses; sed s/192.0.2.80/192.0.2.81/ addresses >>/etc/weir/addresses"
kill_machine lb-1
start lb-1
await "the single node serves after a reboot" serves
run_on lb-1 "ip address | grep -F 192.0.2.81/; ip address del 192.0.2.81/32 dev eth0; cat addresses >/etc/weir/addresses"
run_on lb-1 "sudo weir setup --undo; ! ip address | grep -F 192.0.2.80/ && weir check | grep 'no proxy'"
in_machine lb-1 apt-get purge -y -q weir >/dev/null
follow getting-started 2
await "the pair serves" serves
await_command lb-2 "weir cluster | grep '2 alive in the cluster'"

for block in 1 2 3 4 5 6; do
    follow changes "$block"
    await "the pair still serves" serves
done

# changes.md tells the reader to reboot the host between the two commands of its last block.
await_command lb-1 "weir standby"
kill_machine lb-1
start lb-1
run_on lb-1 "! weir-ready && weir standby --off"
await_command lb-1 weir-ready
[[ $(master) == lb-2 ]] || fail "the rebooted host did not return as the backup"

run_on lb-1 "weir target add web 192.0.2.23:8080"
await_command lb-2 "weir status | grep -F 192.0.2.23:8080"
follow recovery 1
run_on lb-1 "weir target remove web 192.0.2.22:8080"
follow recovery 2
run_on lb-2 "weir status | grep -F 192.0.2.22:8080"
follow recovery 3
replace_machine lb-1 251 clients
follow recovery 4
follow recovery 5
await "the pair serves with its new host" serves

later_package "$PACKAGE" "$SHARED/later.deb"
mv "$SHARED/later.deb" "$SHARED/home/weir_1.deb"
follow upgrading 1
run_on "lb-1 lb-2" "dpkg-query -W weir | grep later"
serves >/dev/null || fail "the upgraded pair does not serve"

# An error in weir.edn makes an upgrade fall back to the previous version. Then disable the fallback.
run_on lb-1 "cp /etc/weir/weir.edn good.edn; echo '{' >/etc/weir/weir.edn
    if dpkg -i weir_1.deb; then exit 1; fi; test -d /usr/lib/weir-previous; cat good.edn >/etc/weir/weir.edn
    systemctl stop weir; rm -r /usr/lib/weir-previous; dpkg --configure weir; systemctl start weir"
await_command lb-1 "weir cluster sync"

while serves; do sleep 0.2; done >/dev/null &
requests=$!
follow troubleshooting 2
kill "$requests"
expect_output '192.0.2.9:[0-9]+ > 192.0.2.80:80 .* => .* forwarded'
follow troubleshooting 3
run_on client "ip neigh show 192.0.2.80 | grep -F $(in_machine "$(master)" cat /sys/class/net/eth0/address)"
run_on "$(master)" "weir explain 192.0.2.9 192.0.2.80:81 | grep not_service; weir cluster nodes | grep lb-2"

for fault in "${FAULTS[@]}"; do
    "stage_$fault"
    follow troubleshooting 1
    expect_output "${SYMPTOMS[$fault]}"
    echo "        $fault: $(grep -m 1 -E "${SYMPTOMS[$fault]}" "$OUTPUT" | tr -s ' ')"
    undo_faults
done

# The getting started guide's options for virtual machines, in a network without multicast.
replace_machine lb-1 251 clients
replace_machine lb-2 252 clients
run_on "lb-1 lb-2" "sudo apt install ./weir_*.deb keepalived"
run_on lb-1 "$(block getting-started sh 2 | grep -m 1 'weir setup') --unicast --vm-timers
    systemctl restart weir keepalived; weir cluster invite >invitation"
run_on lb-2 "$(<"$SHARED/home/invitation") --yes; systemctl restart weir keepalived"
run_on "lb-1 lb-2" "grep unicast_peer /etc/keepalived/keepalived.conf"
await_command "lb-1 lb-2" "weir doctor"

# Restore the old pair's backup on this new pair. Only the backup has the third server, so a node that loses its state must ask its peer.
follow recovery 2
await_command lb-1 "weir status | grep -F 192.0.2.23:8080"
run_on lb-2 "systemctl stop weir; rm -r /var/lib/weir; systemctl start weir"
await_command lb-2 "weir status | grep -F 192.0.2.23:8080 && weir-ready"

kill_machine "$(master)"
await "the backup of the unicast pair has taken over" serves

fetch_via_old() { in_machine client curl -sf --max-time 3 http://192.0.2.250/; }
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
    await "the old balancer's address serves" fetch_via_old
    [[ $block != 2 ]] || run_on old "! systemctl is-active haproxy && weir connections | grep 192.0.2.9"
done

clean_up
if [[ $all ]]; then
    procedures
    for group in "${groups[@]}"; do
        wait "$group" || echo "FAILED: a group of scripts stopped early" >>"$SHARED/failed"
    done
    groups=()
    [[ ! -e $SHARED/failed ]] || { cat "$SHARED/failed" >&2 && exit 1; }
    all_blocks '*' | expect_followed
else
    all_blocks '*' | grep -vE "$TESTED_ELSEWHERE" | expect_followed
fi
