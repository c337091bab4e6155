#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# From two bare hosts to a VIP that survives the death of one, by the scripts of vagrant/.
#
#   pair.sh PACKAGE [SUITE]     a package of ./weir package; bookworm or trixie
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

say() { printf '%4d s  %s\n' $((SECONDS - began)) "$*"; }
client() { ip netns exec "$PREFIX-client" curl --silent --max-time 3 "$@"; }

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
cp "$PACKAGE" "$SHARED/weir.deb"
cp vagrant/*.sh "$SHARED/"
network
ip netns add "$PREFIX-client"
plug client eth0 clients 192.0.2.9/24 2001:db8::9/64
boot web-1 1 backends
boot web-2 2 backends
boot lb-1 251
boot lb-2 252
for web in web-1 web-2; do
    in_machine "$web" /shared/web.sh >/dev/null
done
began=$SECONDS
say "two bare hosts"
in_machine lb-1 /shared/balancer.sh 10.0.0.252 /shared >"$SHARED/lb-1.log" 2>&1 || { tail -n 20 "$SHARED/lb-1.log"; exit 1; }
in_machine lb-2 /shared/balancer.sh 10.0.0.251 /shared >"$SHARED/lb-2.log" 2>&1 || { tail -n 20 "$SHARED/lb-2.log"; exit 1; }
await "the VIP answers" client http://192.0.2.80/
say "served by $(client http://192.0.2.80/), and over IPv6 by $(client 'http://[2001:db8::80]/')"
both_ready() { in_machine lb-1 weir-ready && in_machine lb-2 weir-ready; }
await "each holds the other's connections ready" both_ready
for lb in lb-1 lb-2; do
    in_machine "$lb" weir doctor || true
done
for lb in lb-1 lb-2; do
    in_machine "$lb" ip -brief address show dev eth0 | grep -q 192.0.2.80 && active=$lb
done
if in_machine "$active" dpkg --remove weir >"$SHARED/remove.log" 2>&1 || ! grep VIP "$SHARED/remove.log" ||
    ! in_machine "$active" systemctl --quiet is-active weir || ! in_machine "$active" weir-ready; then
    echo "FAILED: the host with the VIP must refuse to remove the package, and go on: $(<"$SHARED/remove.log")" >&2
    exit 1
fi
say "$active has the VIP, and dies"
cut "$active"
await "the VIP answers again" client http://192.0.2.80/
say "served by $(client http://192.0.2.80/) after the death"
