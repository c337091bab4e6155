# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Creates the hosts around the load balancer as network namespaces, and the wires between them. A wire is a bridge with the tap devices of
# the load balancer's NICs. Sourced by lab.sh; the wires are in that script's network namespace.
#
#   clients-far ── clients ──wire── load balancer ──wire── backends ── backends-far
#
#   clients       192.0.2.2     2001:db8::2         the load balancer is .1 and ::1, its VIP .80 and ::80
#   backends      10.0.0.2      fd00::2             the load balancer is .1 and ::1
#   clients-far   198.51.100.2  2001:db8:ffff::2    routed through clients, over a link with an MTU of 1,400 bytes
#   backends-far  10.9.9.2      fd00:ffff::2        routed through backends, over a link with the same MTU
#
# A tap device passes the guest's partial checksums to the receiver, which then accepts any checksum. To prevent that, offloads are off at
# the end of the wire. The kernel then completes the checksums, and the receiver verifies them as it would between real machines.

SIDES=(clients backends)
HOSTS=(clients clients-far backends backends-far)
SMALL_MTU=1400

on() { ip netns exec "$@"; } # HOST COMMAND...

# Creates the hosts, and the two bridges that connect the load balancer to the clients and to the backends. The array O must hold the
# options from arrangements.sh. NICS_OF[clients] and NICS_OF[backends] must list the load balancer's NICs for each bridge.
create_wires() {
    local host side card
    for host in "${HOSTS[@]}"; do
        ip netns add "$host"
        on "$host" sysctl -qw net.ipv6.conf.all.accept_dad=0 net.ipv6.conf.default.accept_dad=0 \
            net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
        ip -n "$host" link set lo up
    done
    for side in "${SIDES[@]}"; do
        ip link add name "w-$side" type bridge forward_delay 0 mcast_snooping 0
        for card in ${NICS_OF[$side]}; do
            ip link set "t-$card" mtu "${O[$side-mtu]}" master "$(wire_of "$side")" up
        done
        ip link set "w-$side" mtu "${O[$side-mtu]}" up
        plug_in "$side" "${O[$side-mtu]}"
    done
    configure_host clients 192.0.2 2001:db8: 198.51.100 2001:db8:ffff:
    configure_host backends 10.0.0 fd00: 10.9.9 fd00:ffff:
    ip -n backends address add fe80::2/64 dev card nodad
    [[ -z ${O[return]} ]] || create_return_wire
    [[ ${O[expect]} != silence ]] || set_unknown_vip_mac
}

# A second wire to the clients, for the load balancer's replies.
create_return_wire() {
    ip link add name e-return type veth peer name return netns clients
    ethtool -K e-return tx off gro off >/dev/null
    ip link add name w-return type bridge forward_delay 0 mcast_snooping 0
    ip link set "t-${O[return]}" mtu 1500 master w-return up
    ip link set e-return master w-return up
    ip link set w-return up
    ip -n clients link set return up
    ip -n clients address add 192.0.3.2/24 dev return
    ip -n clients address add 2001:db8:3::2/64 dev return nodad
}

# Clients resolve the VIPs to the MAC of a nonexistent host, so the bridge floods their frames.
set_unknown_vip_mac() {
    local vip
    for vip in 192.0.2.80 2001:db8::80; do
        ip -n clients neighbour replace "$vip" lladdr 02:ca:00:00:00:ff dev card nud permanent
    done
}

remove_wires() {
    local host side
    for host in "${HOSTS[@]}"; do
        ip netns pids "$host" | xargs -r kill
    done
    for side in "${SIDES[@]}" ${O[return]:+return}; do
        ip link del "e-$side"
        ip link del "w-$side"
    done
    for host in "${HOSTS[@]}"; do
        ip netns del "$host"
    done
}

# Flush each host's path MTU cache, which would otherwise hide a missing ICMP error.
flush_path_mtus() {
    local host
    for host in "${HOSTS[@]}"; do
        ip -n "$host" route flush cache
        ip -n "$host" -6 route flush cache
    done
}

# Prints the wire of a side. If clients and backends use the same NIC, they share one wire.
wire_of() {
    if [[ ${NICS_OF[$1]} == "${NICS_OF[clients]}" ]]; then
        echo w-clients
    else
        echo "w-$1"
    fi
}

# Connects the namespace "clients" or "backends" to its bridge with a veth pair.
plug_in() {
    local side=$1 mtu=$2
    ip link add name "e-$side" mtu "$mtu" type veth peer name card mtu "$mtu" netns "$side"
    ethtool -K "e-$side" tx off gro off >/dev/null
    on "$side" ethtool -K card tx off >/dev/null
    if [[ $side == clients && ${O[wire]} == merged ]]; then
        ethtool -K "e-$side" gro on >/dev/null
    elif [[ $side == clients && ${O[wire]} == unfinished ]]; then
        on "$side" ethtool -K card tx on >/dev/null
    fi
    if [[ ${O[$side]} == vlan:* ]]; then
        tc qdisc add dev "e-$side" clsact
        tc filter add dev "e-$side" ingress bpf da obj "$LAB/vlan.bpf.o" sec push
        tc filter add dev "e-$side" egress bpf da obj "$LAB/vlan.bpf.o" sec pop
    fi
    ip link set "e-$side" master "$(wire_of "$side")" up
    ip -n "$side" link set card up
}

# Configures the addresses and routes of a host and of the far host behind it.
configure_host() { # HOST NETWORK4 NETWORK6 FAR-NETWORK4 FAR-NETWORK6
    local host=$1 far=$1-far
    ip -n "$host" address add "$2.2/24" dev card
    ip -n "$host" address add "$3:2/64" dev card nodad
    ip -n "$host" route add default via "$2.1"
    ip -n "$host" -6 route add default via "$3:1"
    ip -n "$host" link add name far mtu "${O[$host-mtu]}" type veth peer name card mtu "${O[$host-mtu]}" netns "$far"
    on "$host" ethtool -K far tx off >/dev/null
    on "$far" ethtool -K card tx off >/dev/null
    ip -n "$host" link set far up
    ip -n "$far" link set card up
    ip -n "$host" address add "$4.1/24" dev far noprefixroute
    ip -n "$host" address add "$5:1/64" dev far nodad noprefixroute
    ip -n "$host" route add "$4.0/24" dev far mtu lock "$SMALL_MTU"
    ip -n "$host" -6 route add "$5:/64" dev far mtu lock "$SMALL_MTU"
    ip -n "$far" address add "$4.2/24" dev card
    ip -n "$far" address add "$5:2/64" dev card nodad
    ip -n "$far" route add default via "$4.1"
    ip -n "$far" -6 route add default via "$5:1"
}

# Prints how many packets with a wrong checksum the hosts have received.
wrong_checksums() {
    local host
    for host in "${HOSTS[@]}"; do
        on "$host" cat /proc/net/snmp /proc/net/snmp6
    done | awk '
        /^(Tcp|Udp):/ && $2 ~ /[A-Z]/ { for (at = NF; $at != "InCsumErrors"; at--) continue; next }
        /^(Tcp|Udp):/ { sum += $at }
        /^Udp6InCsumErrors/ { sum += $2 }
        END { print sum + 0 }'
}
