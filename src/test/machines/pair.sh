#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sets up a pair on two fresh hosts with the scripts in vagrant/, and checks that the VIP survives the failure of one host.
#
#   pair.sh [--one-card MODE] PACKAGE [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
#
# With --one-card all machines are on one switch, the backends have no route through the pair, and MODE is full-nat or dsr.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
one_nic=
[[ $1 != --one-card ]] || { one_nic=$2 && shift 2; }
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/download.sh
. src/test/machines/download.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

say() { printf '%4d s  %s\n' $((SECONDS - began)) "$*"; }
fail() { echo "FAILED: $*" >&2; exit 1; }
client() { ip netns exec "$PREFIX-client" curl --silent --fail --max-time "${TIME:-3}" "$@"; }
serves() { echo "$(client http://192.0.2.80/) $(client 'http://[2001:db8::80]/')" | grep -x 'web-. web-.'; }
has_vip() { [[ $(in_machine "$1" ip -brief address show dev eth0) == *192.0.2.80* ]]; }

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
cp "$PACKAGE" "$SHARED/weir.deb"
cp vagrant/*.sh "$SHARED/"
network
ip netns add "$PREFIX-client"
plug client eth0 clients 192.0.2.9/24 2001:db8::9/64
own=10.0.0 backends=backends balancers=both
if [[ $one_nic ]]; then
    own=192.0.2 backends=clients balancers=clients
    sed -i '/^ip /d' "$SHARED/web.sh"
    sed -i "s/--gateway .* /--mode $one_nic /; s/10\.0\.0/192.0.2/g; s/db8:1:/db8:/g" "$SHARED/balancer.sh"
fi
boot web-1 1 "$backends"
boot web-2 2 "$backends"
boot lb-1 251 "$balancers"
boot lb-2 252 "$balancers"
for web in web-1 web-2; do
    in_machine "$web" /shared/web.sh >/dev/null
done
began=$SECONDS
say "two bare hosts"
in_machine lb-1 /shared/balancer.sh "$own.252" /shared >"$SHARED/lb-1.log" 2>&1 || { tail -n 20 "$SHARED/lb-1.log"; exit 1; }
in_machine lb-2 /shared/balancer.sh "$own.251" /shared >"$SHARED/lb-2.log" 2>&1 || { tail -n 20 "$SHARED/lb-2.log"; exit 1; }
if [[ $one_nic == dsr ]]; then
    { in_machine lb-1 weir backend web && in_machine lb-1 weir backend web-v6; } >"$SHARED/backend.sh"
    for web in web-1 web-2; do
        in_machine "$web" sh /shared/backend.sh
        in_machine "$web" systemctl start weir-backend-web weir-backend-web-v6
    done
fi
await "the VIPs answer" serves
say "served over IPv4 and IPv6: $(serves)"
both_ready() { in_machine lb-1 weir-ready && in_machine lb-2 weir-ready && in_machine lb-2 weir cluster sync; }
await "each host has replicated the other's connections" both_ready
say "each host has replicated the other's connections"
active=lb-1 backup=lb-2
has_vip lb-1 || active=lb-2 backup=lb-1
for lb in lb-1 lb-2; do
    in_machine "$lb" weir doctor || fail "weir doctor finds a problem on $lb"
done
if in_machine "$active" dpkg --remove weir >"$SHARED/remove.log" 2>&1 || ! grep VIP "$SHARED/remove.log" ||
    ! in_machine "$active" systemctl --quiet is-active weir || ! in_machine "$active" weir-ready; then
    fail "the host with the VIP must refuse to remove the package, and keep serving: $(<"$SHARED/remove.log")"
fi

# shellcheck source=src/test/machines/changes.sh
. src/test/machines/changes.sh
join_again
download web-1 web-2
[[ $one_nic ]] || change_on "$backup"
await "the backup holds the download" in_machine "$active" weir cluster sync
has_vip "$active" || fail "the VIP has moved without a reason"
say "$active has the VIP, and dies"
cut "$active"
await "the VIPs answer again" serves
say "served after the failover: $(serves)"
[[ $one_nic ]] || await "the new VIPs have moved too" serves_second
downloaded "$active died"

# The failed host returns as the backup. It has no VIP, so removing the package is allowed.
role_is() { in_machine "$active" journalctl -q -u keepalived -o cat | grep '(clients) Entering' | tail -n 1 | grep -q "$1"; }
ip -n "$SWITCH" link set "$active-clients" up
[[ $one_nic ]] || ip -n "$SWITCH" link set "$active-backends" up
await "$active is the backup" role_is BACKUP
in_machine "$active" dpkg --remove weir >"$SHARED/remove.log" 2>&1 || fail "the backup keeps the package: $(<"$SHARED/remove.log")"
await "keepalived finds that the host without Weir is not ready" role_is FAULT
say "without the package, $active is no longer a backup for $backup"
