#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests that the arm64 package installs and serves on Debian 13 with its own kernel, in qemu. arm64-guest.sh has the test steps.
#
#   arm64.sh PACKAGE      PACKAGE is built by ./weir package --format deb --arch arm64
set -euo pipefail
say() { echo "arm64: $*" >&2; }
die() { say "$*"; exit 2; }
[[ $# == 1 && $(dpkg-deb --field "$1" Architecture) == arm64 ]] || die "usage: arm64.sh PACKAGE, a Debian package for arm64"
PACKAGE=$(readlink -f "$1")
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
TARGET=$PWD/target
SYSTEM=$TARGET/machines/trixie-arm64
# shellcheck source=src/launcher/host.sh
. src/launcher/host.sh
# shellcheck source=src/launcher/build.sh
. src/launcher/build.sh
# shellcheck source=src/launcher/package.sh
. src/launcher/package.sh
# shellcheck source=src/test/kernels/kernel.sh
. src/test/kernels/kernel.sh
need_packages "${KERNEL_PACKAGES[@]}" qemu-system-aarch64=qemu-system-arm mke2fs=e2fsprogs
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT

# Unpacks Debian's essential packages and the given dependencies, and records them as installed. The packages' maintainer scripts are
# skipped, because they would take many minutes under emulation. Instead, this function creates the few files that are needed to boot.
unpack_system() {
    local state=$TARGET/debian/trixie-arm64 database=$SYSTEM/var/lib/dpkg file apt essential kernel
    say "unpacking Debian 13 for arm64"
    prepare_debian_apt trixie arm64 "$state"
    apt=(apt-get -c "$state/apt.conf" -qq -y --no-install-recommends --download-only)
    essential=$(apt-cache -c "$state/apt.conf" show '?essential' | sed -n 's/^Package: //p')
    kernel=$(apt-cache -c "$state/apt.conf" depends linux-image-cloud-arm64 | sed -n 's/^ *Depends: //p')
    rm -f "$state"/archives/*.deb
    "${apt[@]}" satisfy "${essential//$'\n'/,}, systemd-sysv, kmod, mawk, busybox-static, iproute2, $1"
    (cd "$state/archives" && "${apt[@]}" download "$kernel") # without its dependencies, which only build an initramfs
    unpack_debian_files "$SYSTEM" "$state"/archives/*.deb
    mkdir -p "$database"/{info,updates}
    for file in "$state"/archives/*.deb; do
        printf '%s\nStatus: install ok installed\n\n' "$(dpkg-deb --field "$file")"
    done >"$database/status"
    dpkg-query --admindir "$database" --show -f "$database/info/\${Package}.list\n" | xargs -d '\n' touch
    cp "$SYSTEM/usr/share/base-passwd/passwd.master" "$SYSTEM/etc/passwd"
    cp "$SYSTEM/usr/share/base-passwd/group.master" "$SYSTEM/etc/group"
    ln -s mawk "$SYSTEM/usr/bin/awk"
    echo lb-1 >"$SYSTEM/etc/hostname"
    echo "127.0.0.1 localhost lb-1" >"$SYSTEM/etc/hosts"
    depmod -b "$SYSTEM" "${kernel#linux-image-}"
}

make_disk() {
    local root=$WORK/root units=$WORK/root/etc/systemd/system
    cp -a "$SYSTEM" "$root"
    install -D "$PACKAGE" "$root/trial/weir.deb"
    install src/test/machines/arm64-guest.sh src/test/machines/client-and-server.sh "$root/trial/"
    rm -r "$root/usr/lib/systemd/system-generators" # not needed here, and generators run at each systemd reload
    mkdir -p "$units"
    printf '%s\n' '[Unit]' SuccessAction=poweroff-immediate FailureAction=poweroff-immediate '[Service]' Type=oneshot \
        ExecStart=/trial/arm64-guest.sh StandardOutput=tty >"$units/trial.service"
    mke2fs -q -t ext4 -d "$root" "$WORK/disk" 2G >/dev/null
}

dependencies=$(dpkg-deb --field "$PACKAGE" Depends)
cached "$SYSTEM" "$dependencies" unpack_system "$dependencies"
make_disk
disk_initramfs "$SYSTEM" "$SYSTEM/usr/bin/busybox" "$WORK/first" >"$WORK/initramfs"
say "booting"
# With -icount, the guest's clock counts instructions, so its timeouts do not depend on the speed or the load of this host.
timeout 7200 qemu-system-aarch64 -machine virt -cpu neoverse-n1 -accel tcg -icount shift=0 -m 2048 -display none -monitor none \
    -no-reboot -nic none -serial stdio -drive "file=$WORK/disk,format=raw,if=virtio,cache=unsafe" \
    -kernel "$SYSTEM"/boot/vmlinuz-* -initrd "$WORK/initramfs" \
    -append "console=ttyAMA0 quiet panic=-1 mitigations=off systemd.unit=trial.service $(echo systemd.condition_{first_boot,needs_update}=no)" </dev/null |
    sed -u 's/\r//g' | tee "$WORK/console"
grep -qx passed "$WORK/console"
