#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Boots a kernel under qemu and runs the data path on it: checks that the verifier accepts the programs and that packets are forwarded.
#
#   load-on.sh [--clang=COMMAND]... [--test CLASS]... KERNEL...
#
# KERNEL is a Debian kernel package file, or the prefix of a version that apt offers (6.1, 6.12). A leading arm64: or amd64: selects
# the architecture; the default is this machine's. "running" means this machine's own kernel, and needs root.
# COMMAND is any version of clang. The BPF programs are compiled with each COMMAND, and all results are tested in one boot. By default, the
# programs of the regular build are tested.
# CLASS is the fully qualified name of a test class. The guest runs that class too, in the version that ./weir test last compiled.
# The environment variable MEGABYTES shortens the transfers of CrossFamilyTest.
# At the end, the script prints one line per kernel. The exit code is 1 if a kernel failed, and 2 if a prerequisite is missing.
set -euo pipefail

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(cd "$HERE/../../.." && pwd)
SECONDS_TO_RUN=${SECONDS_TO_RUN:-1200} # under emulation, a boot takes about 20 s and a test class takes minutes
TARGET=$ROOT/target
say() { echo "load-on: $*" >&2; }
die() {
    say "$*"
    exit 2
}
# shellcheck source-path=SCRIPTDIR source=../../launcher/host.sh
source "$ROOT/src/launcher/host.sh"
# shellcheck source-path=SCRIPTDIR source=../../launcher/build.sh
source "$ROOT/src/launcher/build.sh"
# shellcheck source-path=SCRIPTDIR source=kernel.sh
source "$HERE/kernel.sh"

# Sets the kernel's architecture and the settings that depend on it. A kernel is always emulated: slower than KVM, but the same everywhere.
choose_architecture() {
    if [[ -f $1 ]]; then
        ARCHITECTURE=$(dpkg --field "$1" Architecture)
    elif [[ $1 == */* || $1 == *.deb ]]; then
        die "no such file: $1"
    elif [[ $1 == *:* ]]; then
        ARCHITECTURE=${1%%:*}
    else
        ARCHITECTURE=$(dpkg --print-architecture)
    fi
    case $ARCHITECTURE in
        amd64) # the features of newer CPUs, such as ERMS and five-level paging, are slow to emulate
            TRIPLET=x86_64-linux-gnu CONSOLE=ttyS0 PACKAGE=qemu-system-x86
            MACHINE=(qemu-system-x86_64 -cpu Nehalem)
            ;;
        arm64) # pointer authentication with the standard algorithm would take most of the emulator's time
            TRIPLET=aarch64-linux-gnu CONSOLE=ttyAMA0 PACKAGE=qemu-system-arm
            MACHINE=(qemu-system-aarch64 -machine virt -cpu "max,pauth-impdef=on")
            ;;
        *) die "boots kernels for amd64 and arm64, not for $ARCHITECTURE" ;;
    esac
    need
}

need() {
    local lacking
    mapfile -t lacking < <(missing_packages "${KERNEL_PACKAGES[@]}" "${MACHINE[0]}=$PACKAGE" \
        "$TRIPLET-ld=binutils-${TRIPLET//_/-}" readelf=binutils dpkg=dpkg libbpf-dev clang busybox-static ip=iproute2)
    ((${#lacking[@]} == 0)) || die "lacks ${lacking[*]}: run 'sudo apt-get install ${lacking[*]}'"
    [[ ${#tests[@]} == 0 || $ARCHITECTURE == "$(dpkg --print-architecture)" ]] ||
        die "--test runs this machine's Java, which no kernel for $ARCHITECTURE can run"
}

# A guest uses this machine's programs. For another architecture, apt downloads the programs with a separate, empty state directory, so this
# machine's package lists and packages do not change.
prepare_sysroot() {
    local state=$WORK/apt-$ARCHITECTURE libgcc package
    SYSROOT=/
    [[ $ARCHITECTURE != "$(dpkg --print-architecture)" ]] || return 0
    SYSROOT=$WORK/sysroot-$ARCHITECTURE
    export APT_CONFIG=$state/apt.conf
    [[ ! -d $SYSROOT ]] || return 0
    mkdir -p "$state"/{state/lists,cache/archives}/partial
    touch "$state/status"
    cat >"$APT_CONFIG" <<-CONF
	APT::Architecture "$ARCHITECTURE";
	APT::Architectures { "$ARCHITECTURE"; };
	APT::Sandbox::User "root";
	Dir::State "$state/state";
	Dir::State::status "$state/status";
	Dir::Cache "$state/cache";
	CONF
    say "fetching the packages for an $ARCHITECTURE guest"
    apt-get -qq update >&2 || die "apt could not fetch the lists for $ARCHITECTURE"
    libgcc=$(apt-cache search --names-only '^libgcc-[0-9]+-dev$' | cut -d ' ' -f 1 | sort -V | tail -n 1)
    [[ -n $libgcc ]] || die "apt offers no packages for $ARCHITECTURE"
    apt-get -qq -y --no-install-recommends --download-only install "$libgcc" libbpf-dev iproute2 busybox-static >&2 ||
        die "apt could not fetch packages for $ARCHITECTURE"
    mkdir -p "$SYSROOT"/usr/{bin,sbin,lib,lib64}
    ln -s usr/{bin,sbin,lib,lib64} "$SYSROOT" # packages install into both /bin and /usr/bin, and so on
    for package in "$state"/cache/archives/*.deb; do
        dpkg --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$SYSROOT"
    done
}

# Copies a program and its shared libraries into the guest.
install_program() {
    local from=$1 to=$2 library
    install -D "$from" "$to"
    while read -r library; do
        [[ -e $GUEST/lib/$library ]] ||
            install_program "$(find "$SYSROOT/usr/lib/$TRIPLET" -maxdepth 1 -name "$library" -print -quit)" "$GUEST/lib/$library"
    done < <(readelf -d "$from" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p')
}

# Compiles the BPF objects into one directory per compiler. All kernels share them, because they are the same on every architecture.
compile_objects() {
    local compiler
    mkdir "$WORK/objects"
    if ((${#compilers[@]} == 0)); then
        with_build_lock compile_bpf
        cp -r "$TARGET/bpf" "$WORK/objects/clang-$("$(find_clang)" -dumpversion)"
    fi
    for compiler in "${compilers[@]}"; do
        command -v "$compiler" >/dev/null || die "there is no compiler $compiler"
        say "compiling with $compiler"
        (
            CLANG=$(realpath -s "$(command -v "$compiler")")
            # shellcheck disable=SC2317,SC2329 # the launcher's functions call it
            find_clang() { echo "$CLANG"; }
            compile_bpf_directory "$ROOT/bpf" "$WORK/objects/clang-$("$compiler" -dumpversion)"
        )
    done
}

compile_guest() {
    "$(find_clang)" --target="$TRIPLET" --sysroot="$SYSROOT" -O1 -g -Wall -Wextra -Werror -I "$ROOT/bpf" "$HERE"/*.c -lbpf \
        -o "$KERNEL/guest"
}

build_guest() {
    local modules=(veth sch_ingress cls_bpf)
    cp -r "$WORK/objects" "$GUEST/objects"
    mkdir "$GUEST/lib"
    ln -s lib "$GUEST/lib64" # where x86-64 looks for the dynamic loader
    install_program "$KERNEL/guest" "$GUEST/guest"
    install_program "$SYSROOT/bin/ip" "$GUEST/sbin/ip"
    install_program "$SYSROOT/bin/busybox" "$GUEST/bin/busybox"
    install -D "$HERE/init.sh" "$GUEST/init"
    install "$HERE/enter-host.sh" "$HERE/trials.sh" "$GUEST"
    if ((${#tests[@]})); then
        test_command >"$GUEST/tests"
        modules+=("${HOST_MODULES[@]}" dummy tun 8021q bridge)
    fi
    install_modules "$1" "$GUEST" "${modules[@]}"
}

# Prints the test command for the guest, which sees this machine's files at the same paths.
test_command() {
    find_java
    [[ -d $TARGET/test-classes ]] || die "the tests are not built: run ./weir test first"
    printf 'cd %q\nexport PATH=%q JAVA_HOME=%q\n' "$ROOT" "$PATH" "$JAVA_HOME"
    printf '%q ' "$JAVA_HOME/bin/java" --enable-native-access=ALL-UNNAMED -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
        -Xmx300m -Dweir.timeoutSeconds=600 ${MEGABYTES:+"-Dweir.megabytes=$MEGABYTES"} -cp "$(test_class_path)" io.weir.runner.Worker "${tests[@]}"
}

# Boots the guest and prints its output without terminal control sequences. The kernel does not zero the memory that it allocates, because
# the verifier allocates a lot and the emulator zeroes slowly.
boot() {
    timeout --kill-after=10 "$SECONDS_TO_RUN" "${MACHINE[@]}" -accel tcg -m 1024 -smp 1 -nographic -no-reboot -nic none \
        -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap -kernel "$1" -initrd "$2" \
        -append "console=$CONSOLE quiet panic=-1 mitigations=off init_on_alloc=0 nokaslr cryptomgr.notests cgroup.memory=nokmem rdinit=/init" </dev/null 2>&1 |
        sed -u 's/\r//g; s/\x1b[^a-zA-Z]*[a-zA-Z]//g'
}

try_kernel() {
    local directory kernel image
    GUEST=$KERNEL/guest-root
    mkdir "$GUEST"
    directory=$(kernel_directory "$1")
    kernel=$(echo "$directory"/boot/vmlinuz-*)
    build_guest "$directory"
    pack_initramfs "$GUEST" >"$KERNEL/initramfs"
    image=$(bootable_kernel "$kernel" "$KERNEL")
    say "booting ${kernel##*/vmlinuz-}"
    boot "$image" "$KERNEL/initramfs" | tee "$KERNEL/said" | grep --line-buffered -vE '^(SeaBIOS|iPXE|Booting from)'
    grep -q '^guest: ' "$KERNEL/said" || say "the guest did not finish (the time limit is $SECONDS_TO_RUN s)"
    grep -q '^guest: passed on' "$KERNEL/said" && ! grep -q '^FAIL' "$KERNEL/said"
}

try_running_kernel() {
    say "trying $(uname -r)"
    unshare --net "$HERE/trials.sh" "$KERNEL/guest" "$WORK/objects" | tee "$KERNEL/said"
}

tests=() compilers=() verdicts=()
while (($# > 1)); do
    case $1 in
        --test) tests+=("$2") && shift ;;
        --clang=*) compilers+=("${1#*=}") ;;
        *) break ;;
    esac
    shift
done
[[ $# -gt 0 && $1 != -* ]] || die "usage: $0 [--clang=COMMAND]... [--test CLASS]... KERNEL...: a Debian kernel package," \
    "a version such as 6.1 or arm64:6.1, or running"
WORK=$(mktemp -d "${TMPDIR:-/tmp}/load-on.XXXXXX")
trap 'rm -rf "$WORK"' EXIT
for asked in "$@"; do
    choose_architecture "$asked"
    [[ $asked != running ]] || ((EUID == 0)) || die "testing the running kernel needs root"
done
compile_objects
failed=0
for asked in "$@"; do
    KERNEL=$(mktemp -d "$WORK/kernel.XXXXXX")
    touch "$KERNEL/said"
    set +e # inside a condition, the subshell would continue after an error
    (
        set -e
        choose_architecture "$asked"
        prepare_sysroot
        compile_guest
        if [[ $asked == running ]]; then try_running_kernel; else try_kernel "$asked"; fi
    )
    status=$?
    set -e
    trials=$(sed -n 's/^trial: //p' "$KERNEL/said" | paste -sd ,)
    case $status in
        0) verdicts+=("$asked: passed (${trials//,/, })") ;;
        *) verdicts+=("$asked: FAILED (${trials//,/, })") failed=1 ;;
    esac
done
printf 'load-on: %s\n' "${verdicts[@]}"
exit "$failed"
