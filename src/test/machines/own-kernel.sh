#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the package in qemu, on Debian with Debian's kernel. own-kernel-guest.sh has the test steps. The systemd-nspawn machines share this
# host's kernel, so they cannot test TC attachment without BPF links (before Linux 6.6), modules loaded on demand, or Debian's settings.
#
#   own-kernel.sh PACKAGE [KERNEL [SUITE]]     KERNEL as for src/test/kernels/load-on.sh; the defaults are 6.1 and bookworm
set -euo pipefail
PACKAGE=$(readlink -f "$1") KERNEL=${2:-6.1} SUITE=${3:-bookworm}
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
TARGET=$PWD/target ARCHITECTURE=amd64
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$TARGET/machines/$SUITE}
say() { echo "own-kernel: $*" >&2; }
die() { say "$*"; exit 2; }
# shellcheck source=src/launcher/host.sh
. src/launcher/host.sh
# shellcheck source=src/test/kernels/kernel.sh
. src/test/kernels/kernel.sh
need_packages "${KERNEL_PACKAGES[@]}" qemu-system-x86_64=qemu-system-x86 busybox-static mke2fs=e2fsprogs
kernel=$(kernel_directory "$KERNEL")
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT

make_disk() {
    local root=$WORK/root release
    release=$(basename "$kernel"/lib/modules/*)
    cp -a "$ROOT_OF_MACHINES/" "$root"
    mkdir -p "$root/lib/modules" "$root/trial"
    cp -a "$kernel/lib/modules/$release" "$root/lib/modules/"
    # A normal installation has kmod, which the kernel needs to load modules on demand.
    chroot "$root" apt-get install -y -q --no-install-recommends kmod >/dev/null 2>&1 || die "apt could not install kmod in $SUITE"
    cp "$PACKAGE" "$root/trial/weir.deb"
    later_package "$PACKAGE" "$root/trial/later.deb"
    install src/test/machines/own-kernel-guest.sh "$root/trial/run"
    echo lb-1 >"$root/etc/hostname"
    echo "127.0.1.1 lb-1" >>"$root/etc/hosts"
    printf '%s\n' '[Unit]' 'After=multi-user.target' 'Requires=multi-user.target' 'SuccessAction=poweroff-immediate' \
        'FailureAction=poweroff-immediate' '[Service]' 'Type=oneshot' 'ExecStart=/bin/sh -c "/trial/run >/dev/ttyS1 2>&1"' \
        >"$root/etc/systemd/system/trial.service"
    mke2fs -q -t ext4 -d "$root" "$WORK/disk" 3G >/dev/null
}

debian_root "$SUITE" "$ROOT_OF_MACHINES"
make_disk
disk_initramfs "$kernel" "$(command -v busybox)" "$WORK/first" >"$WORK/initramfs"
timeout 1200 qemu-system-x86_64 -accel tcg,thread=multi -smp 2 -cpu max -m 2048 -display none -monitor none -no-reboot -nic none \
    -serial "file:$WORK/console" -serial stdio -drive "file=$WORK/disk,format=raw,if=virtio,cache=unsafe" \
    -kernel "$kernel"/boot/vmlinuz-* -initrd "$WORK/initramfs" \
    -append 'console=ttyS0 quiet panic=-1 mitigations=off systemd.unit=trial.service' </dev/null | tr -d '\r' | tee "$WORK/said"
[[ $(tail -n 1 "$WORK/said") == passed ]] || { tail -n 20 "$WORK/console" >&2; exit 1; }
