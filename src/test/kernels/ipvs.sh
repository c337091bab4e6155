#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs keepalived with IPVS on a Debian kernel in qemu. The script bridges the guest to eth0 of the current network namespace, and moves
# eth0's IPv4 addresses into the guest. Other hosts then reach the guest at those addresses.
# ImportLabTest starts this script, and stops it with SIGTERM.
#
#   ipvs.sh KEEPALIVED.CONF DIRECTORY      DIRECTORY is for the guest's files
set -euo pipefail

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(cd "$HERE/../../.." && pwd)
TARGET=$ROOT/target ARCHITECTURE=amd64 LAB=${2:-}
say() { echo "ipvs: $*" >&2; }
die() {
    say "$*"
    exit 2
}
# shellcheck source-path=SCRIPTDIR source=../../launcher/host.sh
source "$ROOT/src/launcher/host.sh"
# shellcheck source-path=SCRIPTDIR source=kernel.sh
source "$HERE/kernel.sh"

# Without arguments, the script only downloads its dependencies. That is a separate step, because a lab's namespace has no internet access.
need_packages "${KERNEL_PACKAGES[@]}" qemu-system-x86_64=qemu-system-x86 busybox-static keepalived=keepalived
KERNEL=$(kernel_directory 6.1)
(($# == 2)) || exit 0

guest=$LAB/guest-root
install -D "$(command -v busybox)" "$guest/bin/busybox"
{
    echo "export PATH=$PATH; modprobe -a virtio_net ip_vs ip_vs_{rr,wrr,wlc,sh,fo}; ip link set lo up; ip link set eth0 up"
    ip -4 -oneline address show eth0 | awk '{ print "ip address add " $4 " dev eth0" }'
    ip -4 route show default | sed 's/^/ip route add /'
    echo "sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.{all,eth0}.send_redirects=0"
    echo "exec keepalived --dont-fork --log-console --check --use-file $1"
} >"$LAB/guest.sh"
ip -batch - <<<"address flush dev eth0
    tuntap add guest mode tap
    link add cable up type bridge
    link set eth0 master cable
    link set guest up master cable"

install "$HERE/cards/init.sh" "$guest/init"
install "$HERE/enter-host.sh" "$guest"
install_modules "$KERNEL" "$guest" "${HOST_MODULES[@]}"
echo "$KERNEL"/lib/modules/* >"$guest/modules/directory"
echo "$LAB/guest.sh" >"$guest/guest-script"
touch "$guest/weir-lab"
pack_initramfs "$guest" >"$LAB/initramfs"
exec qemu-system-x86_64 -accel tcg -cpu max -m 512 -display none -serial stdio -monitor none -no-reboot \
    -netdev tap,id=card,ifname=guest,script=no,downscript=no -device virtio-net-pci,netdev=card \
    -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
    -kernel "$KERNEL"/boot/vmlinuz-* -initrd "$LAB/initramfs" \
    -append 'console=ttyS0 quiet panic=-1 mitigations=off net.ifnames=0 rdinit=/init'
