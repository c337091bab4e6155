#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests direct server return with a real Linux server. A Debian kernel in qemu decapsulates the packets, configured by the commands that
# "weir backend" prints. The link to the server has an MTU of 1,400 bytes, which is too small for the negotiated MSS. Clients therefore
# depend on the router's ICMP errors. The test fails unless the health checks pass and every byte is echoed, for IPIP and GUE with each
# combination of inner and outer address family.
#
#   tunnels.sh [MEGABYTES [KERNEL]]      MEGABYTES per tunnel (default: 20; there are eight tunnels); KERNEL as for cards.sh
set -euo pipefail

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(cd "$HERE/../../.." && pwd)
TARGET=$ROOT/target ARCHITECTURE=amd64 MEGABYTES=${1:-20}
LAB=$TARGET/tunnels
say() { echo "tunnels: $*" >&2; }
die() {
    say "$*"
    exit 2
}
# shellcheck source-path=SCRIPTDIR source=../../launcher/host.sh
source "$ROOT/src/launcher/host.sh"
# shellcheck source-path=SCRIPTDIR source=kernel.sh
source "$HERE/kernel.sh"

# The lab runs in its own namespaces, so the kernel removes the whole lab when this script exits.
if (($$ != 1)); then
    ((EUID == 0)) || die "needs root, for network namespaces and a tap"
    need_packages "${KERNEL_PACKAGES[@]}" qemu-system-x86_64=qemu-system-x86 busybox-static socat=socat
    "$ROOT/weir" --version
    mkdir -p "$LAB"
    KERNEL=$(kernel_directory "${2:-}") exec unshare --net --mount --pid --fork --mount-proc --kill-child bash "$0" "$MEGABYTES"
fi
mount -t tmpfs run /run
mount -t tmpfs lab "$LAB"
mount -t bpf bpf /sys/fs/bpf

await() { # WHAT COMMAND...
    for ((tries = 0; tries < 720; tries++)); do
        "${@:2}" && return
        sleep 0.5
    done
    die "timed out waiting until $1: $(tail -n 5 "$LAB/console" "$LAB/weir.log")"
}

# This namespace is the router. It also holds the bridge that connects the client and the load balancer.
sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
ip link add switch up type bridge
ip address add 192.0.2.254/24 dev switch
ip address add 2001:db8::254/64 dev switch
for host in lb:1 client:9; do
    ip netns add "${host%:*}"
    ip link add "${host%:*}" up master switch type veth peer name eth0 netns "${host%:*}"
    ip -n "${host%:*}" -batch - <<<"link set lo up
        link set eth0 up
        address add 192.0.2.${host#*:}/24 dev eth0
        address add 2001:db8::${host#*:}/64 dev eth0 nodad
        route add default via 192.0.2.254
        route add ::/0 via 2001:db8::254"
done
ip -n lb address add 192.0.2.80/32 dev eth0
ip -n lb address add 2001:db8::80/128 dev eth0 nodad preferred_lft 0
ip -batch - <<<"tuntap add server mode tap
    link set server up mtu 1400
    address add 10.80.1.1/24 dev server
    address add fd80:1::1/64 dev server"

# Each line is a proxy: its port, its tunnel, its VIP and its target.
PROXIES=$(port=7000; for tunnel in ipip gue; do for vip in 192.0.2.80 2001:db8::80; do for target in 10.80.1.2 fd80:1::2; do
    echo "$((++port)) $tunnel $vip $target"
done; done; done)
{
    echo '{:proxies ['
    while read -r port tunnel vip target; do
        echo "{:name \"p$port\" :mode :dsr :encapsulation :$tunnel :listen {:interfaces [\"eth0\"] :address \"$vip\" :port $port}"
        echo " :default-target {:ip \"$target\" :port $port}}"
    done <<<"$PROXIES"
    echo '] :settings {:health-check-enabled true :health-check-defaults {:type :tcp :interval-ms 4000 :timeout-ms 4000} :admin-api {:enabled true}}}'
} >"$LAB/weir.edn"
{
    echo "export PATH=$PATH; modprobe virtio_net; ip link set lo up; ip link set eth0 up"
    echo "ip address add 10.80.1.2/24 dev eth0; ip address add fd80:1::2/64 dev eth0 nodad"
    echo "ip route add default via 10.80.1.1; ip route add ::/0 via fd80:1::1"
    while read -r port _; do # run each setup twice, because an operator may do that
        "$ROOT/weir" backend "p$port" --from 192.0.2.1 --from 2001:db8::1 --mtu 1500 -c "$LAB/weir.edn" | sed -n '/^# The same at each boot/q; p; p'
        echo "socat -b 65536 TCP6-LISTEN:$port,ipv6only=0,fork,reuseaddr EXEC:cat,nofork &"
    done <<<"$PROXIES"
    echo wait
} >"$LAB/server.sh"

guest=$LAB/guest-root
install -D "$(command -v busybox)" "$guest/bin/busybox"
install "$HERE/cards/init.sh" "$guest/init"
install "$HERE/enter-host.sh" "$guest"
install_modules "$KERNEL" "$guest" "${HOST_MODULES[@]}"
echo "$KERNEL"/lib/modules/* >"$guest/modules/directory"
echo "$LAB/server.sh" >"$guest/guest-script"
touch "$guest/weir-lab"
pack_initramfs "$guest" >"$LAB/initramfs"
qemu-system-x86_64 -accel tcg -cpu max -m 512 -display none -serial "file:$LAB/console" -monitor none -no-reboot \
    -netdev tap,id=card,ifname=server,script=no,downscript=no -device virtio-net-pci,netdev=card \
    -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
    -kernel "$KERNEL"/boot/vmlinuz-* -initrd "$LAB/initramfs" \
    -append 'console=ttyS0 quiet panic=-1 mitigations=off net.ifnames=0 rdinit=/init' </dev/null &
nsenter --net=/run/netns/lb "$ROOT/weir" run -c "$LAB/weir.edn" >"$LAB/weir.log" 2>&1 &

# shellcheck disable=SC2317 # await calls it
are_healthy() { (($(ip netns exec lb curl -s http://127.0.0.1:8081/api/v1/health | grep -o '"status":"healthy"' | wc -l) == 8)); }
await "all targets pass their checks" are_healthy
head -c "${MEGABYTES}M" /dev/urandom >"$LAB/sent"
while read -r port tunnel vip target; do
    ip netns exec client sh -c 'ip route flush cache; ip -6 route flush cache'
    # shellcheck disable=SC2094 # both commands only read the file
    ip netns exec client socat -t 60 -T 60 - "TCP:${vip/*:*/[$vip]}:$port" <"$LAB/sent" | cmp - "$LAB/sent"
    say "$MEGABYTES MB came back from $vip by $tunnel to $target; the client has learnt $(ip -n client route get "$vip" | grep -o 'mtu [0-9]*')"
done <<<"$PROXIES"
