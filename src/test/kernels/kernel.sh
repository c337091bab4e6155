# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Downloads Debian kernels for guests with apt, unpacks each once, and installs the modules that a guest needs before it has a file system.
# Sourced by load-on.sh and cards.sh, which define say, die, TARGET and ARCHITECTURE (the kernel's Debian architecture).
#
#   target/kernels/NAME/boot/vmlinuz-…     the kernel from the package NAME
#   target/kernels/NAME/lib/modules/…      with modules.dep, which the package does not contain

# shellcheck disable=SC2034 # used by the other scripts; each entry is COMMAND=PACKAGE, and is also in TEST_PACKAGES in host.sh
KERNEL_PACKAGES=(cpio=cpio depmod=kmod xz=xz-utils)

# Modules for enter-host.sh.
# shellcheck disable=SC2034
HOST_MODULES=(virtio_pci 9pnet_virtio 9p overlay)

# Prints the directory of an unpacked kernel. The argument is a package file, or the prefix of a version that apt offers, optionally
# preceded by the architecture.
kernel_directory() {
    local package=$1 name directory release
    if [[ -f $package ]]; then
        name=$(dpkg-deb --field "$package" Package)_$(dpkg-deb --field "$package" Version)
    else
        [[ $package != */* && $package != *.deb ]] || die "no such file: $package"
        name=$(newest_kernel "${package#*:}")
        if [[ -z $name ]] && ((EUID == 0)); then
            update_package_lists
            name=$(newest_kernel "${package#*:}")
        fi
        [[ -n $name ]] || die "apt offers no kernel ${package#*:} for $ARCHITECTURE (run apt-get update, or give a package file)"
    fi
    directory=$TARGET/kernels/$name
    if [[ ! -d $directory ]]; then
        mkdir -p "$TARGET/kernels"
        release=$(mktemp -d "$TARGET/kernels/.new.XXXXXX")
        unpack_kernel "$package" "$name" "$release"
        mv -T "$release" "$directory" 2>/dev/null || rm -rf "$release" # a concurrent run has already unpacked this kernel
    fi
    echo "$directory"
}

newest_kernel() {
    apt-cache search --names-only "^linux-image-${1:+${1//./\\.}[.-]}[0-9].*-$ARCHITECTURE\$" | cut -d ' ' -f 1 |
        grep -vE -- '-(cloud|rt)-' | sort -V | tail -n 1
}

download() { (cd "$2" && apt-get -qq -o APT::Sandbox::User=root download "$1" >&2); }

unpack_kernel() {
    local package=$1 name=$2 to=$3 release
    if [[ ! -f $package ]]; then
        say "fetching $name"
        download "$name" "$to" || { ((EUID == 0)) && update_package_lists && download "$name" "$to"; } ||
            die "apt could not fetch $name"
        package=$(echo "$to/${name}"_*.deb)
    fi
    dpkg -x "$package" "$to"
    rm -f "$to"/*.deb
    [[ -d $to/lib/modules ]] || ln -s usr/lib "$to/lib"
    compgen -G "$to/boot/vmlinuz-*" >/dev/null || die "$package contains no kernel: pass a linux-image package that is not a meta-package"
    release=$(basename "$to"/lib/modules/*)
    depmod -b "$to" "$release"
}

# Puts modules and their dependencies into a guest's /modules, with their load order. Built-in and unknown modules are
# skipped.
#   install_modules KERNEL-DIRECTORY GUEST-ROOT MODULE...
install_modules() {
    local modules guest=$2 module path
    modules=$(echo "$1"/lib/modules/*)
    shift 2
    mkdir -p "$guest/modules"
    for module in "$@"; do
        while read -r path; do
            module=${path##*/}
            module=${module%%.ko*}
            [[ ! -e $guest/modules/$module.ko ]] || continue
            case $path in
                *.xz) xz -dc "$modules/$path" >"$guest/modules/$module.ko" ;;
                *) cp "$modules/$path" "$guest/modules/$module.ko" ;;
            esac
            echo "$module" >>"$guest/modules/order"
        done < <(with_dependencies "$module" "$modules/modules.dep")
    done
}

# Prints a module and its dependencies in load order. A line of modules.dep lists them in the reverse order.
with_dependencies() {
    awk -v module="$1" '
        { name = $1; sub(/.*\//, "", name); sub(/\.ko.*/, "", name) }
        name == module { sub(/:/, "", $1); for (i = NF; i > 0; i--) print $i; exit }' "$2"
}

# Prints the file to boot. An emulated kernel needs several seconds to decompress itself, so this extracts its ELF image
# into DIRECTORY. If qemu cannot boot that image (no PVH), it prints VMLINUZ.
#   bootable_kernel VMLINUZ DIRECTORY
bootable_kernel() {
    local sectors offset
    if grep -qsx CONFIG_PVH=y "${1/vmlinuz-/config-}" && grep -qx CONFIG_KERNEL_XZ=y "${1/vmlinuz-/config-}"; then
        # setup_sects and payload_offset of the x86 boot protocol
        sectors=$(od -An -tu1 -j $((0x1f1)) -N 1 "$1")
        offset=$(od -An -tu4 -j $((0x248)) -N 4 "$1")
        xz -dc --single-stream < <(tail -c +$(((sectors + 1) * 512 + offset + 1)) "$1") >"$2/vmlinux" || die "cannot decompress $1"
        echo "$2/vmlinux"
    else
        echo "$1"
    fi
}

# The archive is not compressed, because an emulated kernel decompresses it slowly.
pack_initramfs() { (cd "$1" && find . | cpio --quiet -o -H newc); }

# Prints an initramfs that boots the ext4 file system on the first virtio disk.
#   disk_initramfs KERNEL-DIRECTORY STATIC-BUSYBOX WORK-DIRECTORY
disk_initramfs() {
    local root=$3
    install -D "$2" "$root/bin/busybox"
    install_modules "$1" "$root" virtio_pci virtio_blk crc32c_generic ext4
    install "$(dirname "${BASH_SOURCE[0]}")/enter-host.sh" "$root/"
    printf '%s\n' '#!/bin/busybox sh' '/bin/busybox --install -s /bin' '. /enter-host.sh' load_modules 'mkdir /disk' \
        'mount -t devtmpfs dev /dev' 'mount /dev/vda /disk -t ext4' 'exec switch_root /disk /sbin/init' >"$root/init"
    chmod +x "$root/init"
    pack_initramfs "$root"
}
