#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests real NIC drivers. A load balancer with typical NIC arrangements runs in qemu, between clients and backends in network namespaces.
# For each arrangement, mode and address family, the script prints what arrived and what the data path counted.
#
#   cards.sh [--mode MODE]... [--arrangement NAME]... [--short] [KERNEL...]
#   cards.sh --rates [KERNEL]      compares packet rates with nftables, for ./weir bench cards; see cards/rates.sh
#
# KERNEL is a Debian kernel package file, or the prefix of a version that apt offers (6.1, 6.12). The default is the newest version. MODE is
# auto, native, generic or tc. Each arrangement is first tested with plain routing and without Weir; a failure there is a fault of the lab.
# --short transfers 2 MB instead of 20 MB. --list prints the names of the arrangements.
#
# The exit code is 0 if all rows pass, 1 if a row fails, and 2 if the lab does not work. A row also passes if a mode other than auto is
# refused with a reason. The full results are in target/cards/KERNEL.tsv.
set -euo pipefail

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(cd "$HERE/../../.." && pwd)
TARGET=$ROOT/target
ARCHITECTURE=amd64
say() { echo "cards: $*" >&2; }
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
# shellcheck source-path=SCRIPTDIR source=cards/arrangements.sh
source "$HERE/cards/arrangements.sh"
# shellcheck source-path=SCRIPTDIR source=cards/table.sh
source "$HERE/cards/table.sh"

# The lab runs in its own namespaces, which isolates it from other labs. The kernel removes everything when the lab's first process exits.
# That process dies with this script, even after SIGKILL.
run_lab() {
    # shellcheck disable=SC2016 # the inner shell expands the variables
    exec setpriv --pdeathsig KILL unshare --net --mount --pid --fork --mount-proc --kill-child \
        bash -c 'mkdir -p /run/netns && mount -t tmpfs netns /run/netns && mount -t tmpfs lab "$2" && exec "$@"' \
        - "$HERE/cards/lab.sh" "$TARGET/cards/lab" "$@"
}

list_arrangements() { # FORMAT
    local name
    for name in "${ARRANGEMENTS[@]}"; do
        # shellcheck disable=SC2059
        printf "$1" "$name" "${DESCRIPTIONS[$name]}"
    done
}

modes=() chosen=() kernels=() bytes=20000000 rates=0
while (($#)); do
    case $1 in
        --mode) modes+=("${2:-}") && shift ;;
        --arrangement) chosen+=("${2:-}") && shift ;;
        --short) bytes=2000000 ;;
        --rates) rates=1 ;;
        --list)
            list_arrangements '%-16s %s\n'
            exit ;;
        -*) die "unknown option $1; usage: cards.sh [--mode MODE]... [--arrangement NAME]... [--short] [--list] [--rates] [KERNEL...]" ;;
        *) kernels+=("$1") ;;
    esac
    shift
done
((${#modes[@]})) || modes=(auto native generic tc)
((${#chosen[@]})) || chosen=("${ARRANGEMENTS[@]}")
((${#kernels[@]})) || kernels=("")
for name in "${chosen[@]}"; do
    [[ -n ${OPTIONS[$name]:-} ]] || die "there is no arrangement '$name'; see --list"
done
for mode in "${modes[@]}"; do
    [[ $mode =~ ^(auto|native|generic|tc)$ ]] || die "there is no mode '$mode'"
done
((EUID == 0)) || die "needs root, for network namespaces and taps"
[[ $(uname -m) == x86_64 ]] || die "boots x86-64 kernels with this machine's programs: needs an x86-64 machine"
need_packages "${RUNTIME_PACKAGES[@]}" "${KERNEL_PACKAGES[@]}" qemu-system-x86_64=qemu-system-x86 busybox-static \
    ethtool=ethtool tc=iproute2 curl=curl nft=nftables
find_java
build_program
mkdir -p "$TARGET/cards/lab"
if ((rates)); then
    need_packages ipvsadm=ipvsadm
    run_lab "$(kernel_directory "${kernels[0]}")" 0 rates virtio
fi

status=0
for kernel in "${kernels[@]}"; do
    directory=$(kernel_directory "$kernel")
    release=$(basename "$directory"/lib/modules/*)
    say "booting $release"
    set +e
    run_lab "$directory" "$bytes" "routing ${modes[*]}" "${chosen[@]}" | tee "$TARGET/cards/$release.tsv" | print_table
    for part in "${PIPESTATUS[@]}"; do
        status=$((part > status ? part : status))
    done
    set -e
done
exit "$status"
