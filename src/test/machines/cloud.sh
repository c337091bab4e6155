#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the sh blocks of docs/clouds.md on a pair behind a simulated cloud router. The router ignores ARP announcements and has no uplink.
# A mock of the cloud's API (cloud_api.py) sets the router's routes to the VIPs and to the full NAT source address. Weir's address hooks
# and the clouds' command-line tools are real. Needs python3.
#
#   cloud.sh PACKAGE aws|hetzner [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") CLOUD=$2 SUITE=${3:-bookworm}
case $CLOUD in
aws) BLOCK=1 VIP=192.0.2.80 VIP6=2001:db8::80 SOURCE=192.0.2.81 PRIVATE=192.0.2 DEVICE=eth0 SIDES=clients ;;
hetzner) BLOCK=2 VIP=203.0.113.80 VIP6=2001:db8:80::1 SOURCE=10.0.0.81 PRIVATE=10.0.0 DEVICE=eth1 SIDES=both ;;
*) echo "usage: cloud.sh PACKAGE aws|hetzner [SUITE]" >&2 && exit 2 ;;
esac
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d) api=
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
# shellcheck source=src/test/machines/download.sh
. src/test/machines/download.sh

finish() {
    local status=$? lb
    for lb in lb-1 lb-2; do
        ((status == 0)) || in_machine "$lb" journalctl -q -n 25 -u weir -u keepalived || true
    done
    ((status == 0)) || tail "$SHARED"/{requests,api.log} || true
    [[ -z $api ]] || kill "$api"
    clean_up
    rm -rf "$SHARED"
}
trap finish EXIT

say() { printf '%4d s  %s\n' "$SECONDS" "$*"; }
on() { ip netns exec "$PREFIX-$1" "${@:2}"; }
client() { on client curl --silent --fail --max-time "${TIME:-3}" "$@"; }
serves() { client "http://$VIP/" && client "http://[$VIP6]/"; }
requests() { grep -c "^$1" "$SHARED/requests" || true; }
more_requests() { (($(requests "$1") > $2)); }
mac() { on "$1" cat "/sys/class/net/$DEVICE/address"; }
role_is() { in_machine "$1" journalctl -q -u keepalived -o cat | grep '(clients) Entering' | tail -n 1 | grep "$2"; }
reports() { in_machine "$1" weir status | grep "address hook.*$2"; }
reports_nothing() { local status && status=$(in_machine "$1" weir status) && [[ $status != *"address hook"* ]]; }

# Whether the router sends both VIPs and the source address to the given host. The argument is the last number of the host's address.
routed_to() {
    local address
    for address in "$VIP" "$VIP6" "$SOURCE"; do
        on router ip route get "$address" | grep -E "via [^ ]*[.:]$1 " || return
    done
}

# The router never resolves a floating address by ARP or neighbour discovery. It drops packets to that address until the API adds a route.
make_router() {
    ip netns add "$PREFIX-router"
    on router sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv4.conf.{all,default}.{send_redirects,rp_filter}=0
    on router ip link set lo up
    plug router eth0 clients 192.0.2.1/24 2001:db8::1/64
    plug router eth1 backends 10.0.0.1/24 2001:db8:1::1/64
    on router ip route add blackhole "$VIP"
    on router ip route add blackhole "$SOURCE"
    [[ $CLOUD != aws ]] || on router ip route add blackhole "$VIP6"
}

# In a private network of Hetzner, a host has a /32 and reaches its neighbours through the router.
use_host_route() {
    on "$1" ip -batch - <<END
address add 10.0.0.$2/32 dev eth1
address delete 10.0.0.$2/24 dev eth1
route add 10.0.0.1 dev eth1
route add 10.0.0.0/16 via 10.0.0.1
END
}

make_balancer() {
    boot "$1" "$2" "$SIDES"
    on "$1" ip route add default via 192.0.2.1
    on "$1" ip route add default via 2001:db8::1
    [[ $CLOUD == aws ]] || use_host_route "$1" "$2"
    in_machine "$1" sh -ec 'dpkg -i /shared/weir.deb >/dev/null; install -m 640 -g weir /dev/stdin /etc/weir/cloud.env' <<END
AWS_ENDPOINT_URL=http://192.0.2.1:8000
AWS_EC2_METADATA_DISABLED=true
AWS_REGION=eu-central-1
AWS_ACCESS_KEY_ID=fake
AWS_SECRET_ACCESS_KEY=fake
HCLOUD_ENDPOINT=http://192.0.2.1:8000/v1
HCLOUD_TOKEN=fake
END
}

# Applies a revision with these VIPs.
listen_on() {
    echo "{:proxies [{:name \"web\" :listen {:addresses [$(printf '"%s" ' "$@")] :port 80} :mode :full-nat
        :source-addresses [\"$SOURCE\"] :default-target [\"10.0.0.21:80\"]}]}" >"$SHARED/revision.edn"
    run_on lb-1 "sudo weir apply /shared/revision.edn"
}

# "split on" blocks all traffic between the balancers, both on the switch and through the router. "split off" restores the traffic.
split() {
    local action=add
    [[ $1 == on ]] || action=delete
    on router ip rule "$action" from "$PRIVATE.251" to "$PRIVATE.252" blackhole
    on router ip rule "$action" from "$PRIVATE.252" to "$PRIVATE.251" blackhole
    ip -n "$SWITCH" link set lb-1-clients type bridge_slave isolated "$1"
    ip -n "$SWITCH" link set lb-2-clients type bridge_slave isolated "$1"
}

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
chroot "$ROOT_OF_MACHINES" sh -ec 'DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends awscli hcloud-cli jq' >/dev/null
mkdir "$SHARED/home"
touch "$SHARED/requests" "$OUTPUT"
cp "$PACKAGE" "$SHARED/weir.deb"
network
make_router
ip netns add "$PREFIX-client"
if [[ $CLOUD == aws ]]; then # the VIP is in the balancers' subnet, so the client must be in another one
    plug client eth0 backends 10.0.0.9/24 2001:db8:1::9/64
    gateways=(10.0.0.1 2001:db8:1::1)
else
    plug client eth0 clients 192.0.2.9/24 2001:db8::9/64
    gateways=(192.0.2.1 2001:db8::1)
fi
on client sysctl -qw net.ipv6.conf.eth0.accept_redirects=0
on client ip route add default via "${gateways[0]}"
on client ip route add default via "${gateways[1]}"
boot web 21 backends
use_host_route web 21
on web ip route add default via 10.0.0.1
in_machine web sh -ec 'hostname >/var/www/html/index.html; systemctl start nginx'
make_balancer lb-1 251
make_balancer lb-2 252
ip netns exec "$PREFIX-router" python3 src/test/machines/cloud_api.py "$SHARED" "lb-1,251,$(mac lb-1)" "lb-2,252,$(mac lb-2)" 2>"$SHARED/api.log" &
api=$!

follow clouds "$BLOCK"
await "the VIP answers" client "http://$VIP/"
run_on lb-2 "grep -x '    advert_int 1' /etc/keepalived/keepalived.conf"
listen_on "$VIP" "$VIP6"
await "both VIPs answer" serves
routed_to 251 >/dev/null || fail "lb-1 started first, but does not have the addresses"
say "lb-1 has taken the VIP, the source address, and an IPv6 VIP that a revision added"

writes=$(requests "lb-1 write")
run_on lb-1 "systemctl restart weir"
await "the restarted master checks the addresses" more_requests lb-1 $(($(requests lb-1) + 3))
[[ $(requests "lb-1 write") == "$writes" && $(requests lb-2) == 0 ]] || fail "a restart took the addresses again, or the backup called the API"
say "after a restart the master only checks the addresses, and the backup has never called the API"

touch "$SHARED/refuse"
await "the failing API is an outage" reports lb-1 "credentials have expired"
say "$(reports lb-1 "credentials have expired")"
run_on lb-1 "! weir doctor >/tmp/doctor && grep 'credentials have expired' /tmp/doctor"
serves >/dev/null || fail "a failing API has interrupted the service"
rm "$SHARED/refuse"
await "the outage is over" reports_nothing lb-1

# Test a split brain. While the hosts cannot reach each other, both are VRRP master, and both ask the cloud for the addresses. Block lb-1's
# API requests, so that the addresses end up on lb-2. After the split, lb-1 is the only master, and must take the addresses back.
download
await "the backup holds the download" in_machine lb-1 weir cluster sync
touch "$SHARED/stall-lb-1"
split on
await "lb-2 has taken the addresses" routed_to 252
{ role_is lb-1 MASTER && role_is lb-2 MASTER; } >/dev/null || fail "the split has not made two masters"
split off
await "lb-2 has given way" role_is lb-2 BACKUP
routed_to 252 >/dev/null || fail "the loser should still have the addresses"
rm "$SHARED/stall-lb-1"
await "the addresses are back with the winner" routed_to 251
say "after a split the addresses have returned from the loser to the winner"
downloaded "a split"

await_command lb-2 "weir cluster sync"
listen_on "$VIP" "$VIP6" 198.51.100.7
await_command lb-1 "weir standby"
await "lb-2 has taken the addresses" routed_to 252
await "the wrong VIP is an outage" reports lb-2 "'take' fails.*198.51.100.7"
await "lb-2 serves" serves
say "after 'weir standby' lb-2 has the addresses, although the cloud refuses one VIP"
listen_on "$VIP" "$VIP6"
await "the outage is over" reports_nothing lb-2
run_on lb-1 "weir standby --off"
await "lb-1 is the backup" role_is lb-1 BACKUP

download
await "the backup holds the download" in_machine lb-2 weir cluster sync
cut lb-2
died=$SECONDS
await "lb-1 has taken the addresses" routed_to 251
await "the VIPs answer again" serves
say "both VIPs answer $((SECONDS - died)) s after the master died"
downloaded "a failover"
