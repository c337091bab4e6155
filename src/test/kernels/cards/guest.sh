#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Runs in the guest, which is the lab's load balancer: creates devices on the NICs and runs Weir on them. Reads one command per line from
# lab.sh, and replies with the command's output, followed by the line "end-of-command STATUS".
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8
# shellcheck source=/dev/null
source /run/weir-lab # CARDS, WEIR (the checkout) and JAVA_HOME, from lab.sh
CONFIG=/run/weir.edn
PROXIES=/run/proxies.edn
LOG=/run/weir.log
API=http://127.0.0.1:8081

name_nics() {
    local path number card driver
    for driver in virtio_net e1000e vmxnet3 e1000 8139cp; do
        modprobe "$driver"
    done
    for path in /sys/class/net/*; do
        number=$((16#$(cut -d : -f 6 "$path/address")))
        [[ $(<"$path/address") == 02:ca:* ]] || continue
        card=${CARDS[number]%%=*}
        ip link set "${path##*/}" name "$card"
    done
    ip link set lo up
    ip link add name idle type dummy # Weir listens on this device between two arrangements
    ip link set idle up
}

# Cleans up after an arrangement: removes all addresses, and every device except the NICs.
clear_devices() {
    local path card
    nft flush ruleset
    for path in /sys/class/net/*; do
        [[ -e $path/device || $path == */lo || $path == */idle || $path == */bonding_masters ]] || ip link del "${path##*/}" 2>/dev/null
    done
    for card in "${CARDS[@]}"; do
        card=${card%%=*}
        ip link set "$card" nomaster down mtu 1500 promisc off
        ip address flush dev "$card"
    done
}

# Creates a network device from a description such as vlan:bond:CARD+CARD, including the devices below it. Sets DEVICE to its name.
make_device() {
    local kind=${1%%:*} below=${1#*:} card
    case $1 in
        vlan:*)
            make_device "$below" "$2"
            ip link add link "$DEVICE" name "$DEVICE.7" type vlan id 7
            DEVICE=$DEVICE.7 ;;
        macvlan:*)
            make_device "$below" "$2"
            ip link add link "$DEVICE" name "mv-$DEVICE" type macvlan mode bridge
            DEVICE=mv-$DEVICE ;;
        bridge:*)
            make_device "$below" "$2"
            ip link add name "br-$DEVICE" type bridge forward_delay 0
            ip link set "$DEVICE" master "br-$DEVICE"
            DEVICE=br-$DEVICE ;;
        bond:*)
            ip link add name bond0 type bond mode active-backup miimon 100
            for card in ${below//+/ }; do
                ip link set "$card" down
                ip link set "$card" master bond0
            done
            DEVICE=bond0 ;;
        *) DEVICE=$kind ;;
    esac
    ip link set "$DEVICE" mtu "$2" up
}

# Configures the guest's devices, addresses and routes for one test setup, and writes the proxies' configuration to $PROXIES. The arguments
# have the form OPTION=VALUE. The caller must pass every option that arrangements.sh describes.
arrange() {
    local -A O
    local option TARGET=fd00::2 LISTENERS
    for option in "$@"; do
        O[${option%%=*}]=${option#*=}
    done
    clear_devices
    # Without arp_ignore, the parent NIC of a macvlan answers ARP requests for the macvlan's address and receives its packets.
    sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv4.conf.all.arp_ignore=1 \
        net.ipv6.conf.default.accept_dad=0 net.ipv6.conf.all.accept_dad=0
    make_device "${O[backends]}" "${O[backends-mtu]}"
    add_addresses 10.0.0 fd00: 10.9.9 fd00:ffff:
    [[ ${O[target]} != link-local ]] || TARGET=fe80::2%$DEVICE
    make_device "${O[clients]}" "${O[clients-mtu]}"
    add_addresses 192.0.2 2001:db8: 198.51.100 2001:db8:ffff:
    ip address add 192.0.2.80/32 dev "$DEVICE"
    ip address add 2001:db8::80/128 dev "$DEVICE" nodad
    LISTENERS=("${O[listen]:-$DEVICE}")
    if [[ -n ${O[beside]} ]]; then
        ip link set "${O[beside]}" up
        LISTENERS+=("${O[beside]}")
    fi
    [[ -z ${O[return]} ]] || route_replies_via "${O[return]}"
    [[ ${O[expect]} != silence ]] || ip link set "$DEVICE" promisc on
    SERVER_NAME=${O[name]} MODE=${O[mode]} list_proxies "${O[address]}" "${O[expect]}" >"$PROXIES"
}

# Replies to clients leave by a different NIC than requests arrive on.
route_replies_via() { # CARD
    ip link set "$1" up
    ip address add 192.0.3.1/24 dev "$1"
    ip address add 2001:db8:3::1/64 dev "$1" nodad
    ip route replace 192.0.2.2/32 via 192.0.3.2
    ip route replace 198.51.100.0/24 via 192.0.3.2
    ip -6 route replace 2001:db8::2/128 via 2001:db8:3::2
    ip -6 route replace 2001:db8:ffff::/64 via 2001:db8:3::2
}

# Drops all forwarded packets, like the firewall of a container host or of a host that is not a router.
drop_forwarded() { nft 'add table inet lab; add chain inet lab forward { type filter hook forward priority 0; policy drop; }'; }

add_addresses() { # NETWORK4 NETWORK6 FAR-NETWORK4 FAR-NETWORK6
    ip address add "$1.1/24" dev "$DEVICE"
    ip address add "$2:1/64" dev "$DEVICE" nodad
    ip route replace "$3.0/24" via "$1.2"
    ip -6 route replace "$4:/64" via "$2:2"
}

# Prints the proxies' configuration. Port 80 goes to the directly connected backend, and port 81 to the backend behind a router.
# The arguments are the values of the options "address" and "expect" (see arrangements.sh). The caller must set two variables:
# LISTENERS to the devices to listen on, and TARGET to the IPv6 address of the directly connected backend.
list_proxies() { # ADDRESS EXPECT
    case $1-$2 in
        vip-*)
            proxy near4 192.0.2.80 80 10.0.0.2
            proxy near6 2001:db8::80 80 "$TARGET"
            proxy far4 192.0.2.80 81 10.9.9.2
            proxy far6 2001:db8::80 81 fd00:ffff::2 ;;
        any-routing) proxy others '' 8080 10.0.0.99 fd00::99 ;; # an unused address: clients that are sent there get no answer
        any-*)
            proxy near '' 80 10.0.0.2 fd00::2
            proxy far '' 81 10.9.9.2 fd00:ffff::2 ;;
    esac
}

proxy() { # NAME ADDRESS PORT TARGET...
    local target targets='' listeners
    listeners=$(printf '"%s" ' "${LISTENERS[@]}")
    for target in "${@:4}"; do
        targets+="{:ip \"$target\" :port 8080 :weight $((100 / ($# - 3)))} "
    done
    echo "{:name \"$1\" :mode :${MODE:-nat} :listen {:interfaces [$listeners] ${2:+:address \"$2\"} :port $3} :default-target [$targets]"
    [[ -z ${SERVER_NAME:-} ]] || echo ":sni-routes [{:sni-hostname \"$SERVER_NAME\" :targets [$targets]}]"
    echo "}"
}

java_program() {
    local options
    mapfile -t options <"$WEIR/target/java.options"
    exec "$JAVA_HOME/bin/java" "${options[@]}" -XX:SharedArchiveFile="$WEIR/target/weir.jsa" -Xlog:aot=off -Xlog:cds=off io.weir.Main "$@"
}

# Configures Weir and waits until it forwards. Prints each interface's attach mode, or prints why Weir refused and returns 1. One Weir
# process is reloaded for all arrangements, because a start takes a minute under emulation.
balance() { # MODE [FILE-OF-PROXIES]
    local answer deadline=$((SECONDS + 180))
    echo "{:proxies [$(<"${2:-$PROXIES}")] :settings {:xdp-mode :$1 :on-stop :detach :admin-api {:enabled true}}}" >"$CONFIG"
    if [[ -e /run/weir.pid ]] && kill -0 "$(</run/weir.pid)" 2>/dev/null; then
        answer=$(curl -s -w '\n%{http_code}' -X POST "$API/api/v1/reload")
        if [[ ${answer##*$'\n'} != 200 ]]; then
            sed -E 's/^\{"error":"([^"]*)".*/\1/; q' <<<"$answer"
            return 1
        fi
    else
        mkdir -p /run/weir
        : >"$LOG"
        (java_program run -c "$CONFIG") >"$LOG" 2>&1 &
        echo $! >/run/weir.pid
    fi
    # Poll the log instead of the admin API, because repeated curl calls would take CPU time from the starting node.
    until [[ $(<"$LOG") == *" ready: "* ]]; do
        if ! kill -0 "$(</run/weir.pid)" 2>/dev/null || ((SECONDS > deadline)); then
            tail -n 1 "$LOG"
            return 1
        fi
        sleep 0.2
    done
    await_ready || echo "not ready: $(curl -s "$API/ready" | head -c 300 | tr '\n' ' ')"
    curl -s "$API/api/v1/status" | grep -oE '"name":"[^"]*","mode":("[^"]*"|null),"why":"[^"]*"' |
        sed -E 's/"name":"([^"]*)","mode":"?([^",]*)"?,"why":"([^"]*)"/\1 \2: \3/'
}

await_ready() {
    local tries
    for ((tries = 0; tries < 10; tries++)); do
        [[ $(curl -s -o /dev/null -w '%{http_code}' "$API/ready") != 200 ]] || return 0
        sleep 1
    done
    return 1
}

# Detaches Weir from the devices under test, by making it listen only on the dummy device "idle". The process keeps running.
rest() {
    local LISTENERS=(idle)
    proxy idle '' 80 10.0.0.2 >/run/idle.edn
    balance tc /run/idle.edn >/dev/null
}

# Selects the forwarding method to benchmark. Packets that are still in flight from the previous method must not reach conntrack. Conntrack
# would track them without NAT, and would then not translate packets from the same ports for half a minute.
forward_with() { # native, tc, nftables, ipvs-nat, routing, or for direct server return dsr or ipvs
    ipvsadm --clear
    sysctl -qw net.ipv4.conf.all.accept_local=1 # DSR replies have the VIP as their source, and pass through this host
    case $1 in
        dsr)
            sed 's/:mode :nat/:mode :dsr/; s/:port 80}/:port 8080}/; 2q' "$PROXIES" >/run/direct.edn
            balance native /run/direct.edn ;;
        ipvs)
            ipvsadm --add-service --udp-service 192.0.2.80:8080 --scheduler rr
            ipvsadm --add-server --udp-service 192.0.2.80:8080 --real-server 10.0.0.2:8080 --gatewaying
            rest ;;
        ipvs-nat)
            ipvsadm --add-service --udp-service 192.0.2.80:80 --scheduler rr
            ipvsadm --add-server --udp-service 192.0.2.80:80 --real-server 10.0.0.2:8080 --masquerading
            rest ;;
        nftables)
            nft 'add table ip lab; add chain ip lab nat { type nat hook prerouting priority dstnat; }
                add rule ip lab nat ip daddr 192.0.2.80 udp dport 80 dnat to 10.0.0.2:8080'
            rest
            return ;;
        routing) rest ;;
        *) balance "$1" ;;
    esac
    nft flush ruleset
}

# Prints the packets per second that a NIC sent, and the CPU nanoseconds per packet. The Weir process is suspended, so that only the kernel
# is measured.
measure_traffic() { # SECONDS CARD
    local from to
    kill -STOP "$(</run/weir.pid)"
    from=$(sample "$2")
    sleep "$1"
    to=$(sample "$2")
    kill -CONT "$(</run/weir.pid)"
    awk -v OFS='\t' '
        NR == 1 { packets = $1; seconds = $2; idle = $3 }
        NR == 2 { packets = $1 - packets; seconds = $2 - seconds; print packets / seconds, 1e9 * (seconds - $3 + idle) / packets }' \
        <<<"$from"$'\n'"$to"
}

# Prints the number of packets that a NIC has sent, the uptime in seconds, and the idle seconds.
sample() { # CARD
    local up idle
    read -r up idle </proc/uptime
    echo "$(<"/sys/class/net/$1/statistics/tx_packets") $up $idle"
}

# Prints the data path's counters, one per line: REASON VERDICT PACKETS
reasons() {
    curl -s "$API/api/v1/status" | grep -oE '"verdict":"[a-z_]*","reason":"[a-z_]*","packets":[0-9]*' |
        sed -E 's/"verdict":"([^"]*)","reason":"([^"]*)","packets":/\2 \1 /' | sort
}

name_nics
modprobe virtio_console
for ((tries = 0; tries < 100; tries++)); do
    compgen -G '/dev/vport*p1' >/dev/null && break
    sleep 0.1
done
exec {port}<>"$(compgen -G '/dev/vport*p1')"
echo "end-of-command 0" >&"$port"
while IFS= read -r command <&"$port"; do
    (eval "$command") >&"$port" 2>&1 </dev/null
    echo "end-of-command $?" >&"$port"
done
poweroff -f
