#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests one kernel: boots it with all NICs, and runs each arrangement in each mode. Runs in its own network, mount and PID namespaces (see
# cards.sh), so that labs are isolated and a killed lab leaves nothing behind.
#
#   lab.sh DIRECTORY KERNEL-DIRECTORY BYTES MODES ARRANGEMENT...     prints a row of tab-separated cells for each mode and family
set -euo pipefail

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(cd "$HERE/../../../.." && pwd)
TARGET=$ROOT/target
LAB=$1 KERNEL=$2 BYTES=$3 MODES=$4
shift 4
GUEST_SECONDS=${GUEST_SECONDS:-600} # when qemu counts instructions, Weir takes three minutes to start
say() { echo "cards: $*" >&2; }
die() {
    say "$*"
    exit 2
}
LOST=3 # the exit code if the guest has died
# shellcheck source-path=SCRIPTDIR source=../../../launcher/host.sh
source "$ROOT/src/launcher/host.sh"
# shellcheck source-path=SCRIPTDIR source=../kernel.sh
source "$HERE/../kernel.sh"
# shellcheck source-path=SCRIPTDIR source=arrangements.sh
source "$HERE/arrangements.sh"
# shellcheck source-path=SCRIPTDIR source=wires.sh
source "$HERE/wires.sh"
# shellcheck source-path=SCRIPTDIR source=rates.sh
source "$HERE/rates.sh"

build_initramfs() {
    local root=$LAB/guest-root
    install -D "$(command -v busybox)" "$root/bin/busybox"
    install -D "$HERE/init.sh" "$root/init"
    install "$HERE/../enter-host.sh" "$root/enter-host.sh"
    install_modules "$KERNEL" "$root" "${HOST_MODULES[@]}"
    echo "$KERNEL"/lib/modules/* >"$root/modules/directory"
    echo "$HERE/guest.sh" >"$root/guest-script"
    { declare -p CARDS && printf 'WEIR=%q JAVA_HOME=%q\n' "$ROOT" "$JAVA_HOME"; } >"$root/weir-lab"
    pack_initramfs "$root" >"$LAB/initramfs"
}

# Always use emulation: it works on every host, and only the resulting packets matter. For rate measurements, the guest's clock counts
# instructions, so the result does not depend on this machine's load.
boot() {
    local devices=() number card device more processors=(-accel "tcg,thread=multi" -smp 2)
    [[ $MODES != rates ]] || processors=(-accel "tcg,thread=single" -icount shift=2 -smp 1)
    for number in "${!CARDS[@]}"; do
        card=${CARDS[number]%%=*} device=${CARDS[number]#*=} more=
        [[ $device != *mq=on* ]] || more=,queues=4
        devices+=(-netdev "tap,id=$card,ifname=t-$card,script=no,downscript=no$more"
            -device "$device,netdev=$card,mac=02:ca:00:00:00:$(printf %02x "$number")")
    done
    rm -f "$LAB"/port.*
    mkfifo "$LAB/port.in" "$LAB/port.out"
    qemu-system-x86_64 "${processors[@]}" -cpu max -m 2048 -display none -serial "file:$LAB/console" -monitor none \
        -no-reboot -nic none "${devices[@]}" -device virtio-serial -chardev "pipe,id=port,path=$LAB/port" -device virtserialport,chardev=port \
        -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
        -kernel "$KERNEL"/boot/vmlinuz-* -initrd "$LAB/initramfs" \
        -append 'console=ttyS0 quiet panic=-1 mitigations=off net.ifnames=0 rdinit=/init' </dev/null >"$LAB/qemu" 2>&1 &
    QEMU=$!
    exec {FROM_GUEST}<>"$LAB/port.out" {TO_GUEST}<>"$LAB/port.in"
    (await_guest) || die "the guest does not start: $(tail -n 5 "$LAB/qemu" "$LAB/console")"
}

# Prints the guest's output until its command ends, and returns the command's status.
await_guest() {
    local part='' line deadline=$((SECONDS + GUEST_SECONDS))
    while ((SECONDS < deadline)); do
        if IFS= read -r -t 2 line <&"$FROM_GUEST"; then
            line=$part$line part=
            [[ $line != "end-of-command "* ]] || return "${line#* }"
            printf '%s\n' "$line"
        else
            part+=$line # the read timed out in the middle of a line
            kill -0 "$QEMU" 2>/dev/null || exit "$LOST"
        fi
    done
    exit "$LOST"
}

in_guest() { # WORD...
    printf '%q ' "$@" >&"$TO_GUEST"
    echo >&"$TO_GUEST"
    await_guest
}

# Reads the options of one NIC setup (see arrangements.sh) into the array $O. $NICS_OF then lists the NICs on each side of the guest.
read_options() {
    local option side
    O=([listen]='' [beside]='' [return]='' [wire]=finished [clients-mtu]=1500 [backends-mtu]=1500 [address]=vip [target]=global
        [forward]=accept [expect]=answers [name]='' [mode]=nat)
    for option in ${OPTIONS[$1]}; do
        O[${option%%=*}]=${option#*=}
    done
    for side in "${SIDES[@]}"; do
        NICS_OF[$side]=${O[$side]##*:}
        NICS_OF[$side]=${NICS_OF[$side]//+/ }
    done
}

start_servers() {
    local host tries
    for host in backends backends-far; do
        on "$host" "$JAVA_HOME/bin/java" -cp "$LAB/classes" Traffic serve >"$LAB/$host" 2>&1 &
    done
    for host in backends backends-far; do
        for ((tries = 0; tries < 200; tries++)); do
            grep -qs serves "$LAB/$host" && break
            sleep 0.1
        done
    done
}

# Sends test traffic in one address family, and prints five tab-separated results. The first four come from the directly connected client: a
# small request, a download, an upload and a large datagram. The fifth comes from a client behind a link with a small MTU.
probe_traffic() { # FAMILY backend|vip (the destination)
    local near=10.0.0.2 far=10.9.9.2 near_port=8080 far_port=8080 vip=192.0.2.80
    [[ $1 == 4 ]] || near=fd00::2 far=fd00:ffff::2 vip=2001:db8::80
    [[ $2 == backend ]] || near=$vip far=$vip near_port=80 far_port=81
    if [[ $2-${O[expect]} == vip-silence ]]; then
        near=$(client clients "$near" "$near_port" 0 small)
        [[ $near == 'no answer' ]] && near=right || near="answered: $near"
        row "$near" - - - -
        return
    fi
    flush_path_mtus
    client clients "$near" "$near_port" "$BYTES" small down up datagram | tr '\n' '\t'
    client clients-far "$far" "$far_port" 500000 small down up | tr '\t' '\n' | awk '$0 != "right" { print; wrong = 1; exit } END { if (!wrong) print "right" }'
}

client() { on "$1" "$JAVA_HOME/bin/java" -Dname="${O[name]}" -cp "$LAB/classes" Traffic ask "${@:2}"; }

row() { (IFS=$'\t' && echo "$*"); }

routing() { # ARRANGEMENT. The control run without Weir; a failure here is a fault of the lab
    local family
    for family in 4 6; do
        row "$1" routing "$family" "" "$(probe_traffic "$family" backend)" "" >&"$ROWS"
    done
}

balancing() { # ARRANGEMENT MODE
    local attached late family cells wrong destination=vip status=0
    [[ ${O[expect]} != routing ]] || destination=backend
    attached=$(in_guest balance "$2") || status=$?
    ((status != LOST)) || exit "$LOST"
    if ((status)); then
        row "$1" "$2" 46 refused "" "" "" "" "" "$attached" >&"$ROWS"
        return
    fi
    late=$(grep '^not ready: ' <<<"$attached" || true)
    attached=$(grep -v '^not ready: ' <<<"$attached" | cut -d : -f 1 | paste -sd ,)
    for family in 4 6; do
        in_guest reasons >"$LAB/before"
        wrong=$(wrong_checksums)
        cells=$(probe_traffic "$family" "$destination")
        in_guest reasons >"$LAB/after"
        wrong=$(($(wrong_checksums) - wrong))
        row "$1" "$2" "$family" "$attached" "$cells" "${late:+$late; }$(report_counters "$wrong")" >&"$ROWS"
    done
}

# Prints the data path counters that increased during a test. Omits the counters for unrelated traffic, which always increase.
report_counters() { # WRONG-CHECKSUMS
    (($1 == 0)) || printf '%s packets with a wrong checksum; ' "$1"
    awk 'NR == FNR { before[$1 $2] = $3; next }
        $3 > before[$1 $2] && $1 !~ /^(not_ip|protocol|not_service)$/ { printf "%s%s %d", separator, $1, $3 - before[$1 $2]; separator = ", " }' \
        "$LAB/before" "$LAB/after"
}

# Tests one network setup from arrangements.sh in each MODE. MODE is usually Weir's attach mode, such as native or tc, or "routing" for a
# run without Weir. Each mode is logged to $LAB/tried before it starts, so that the caller can tell which one aborted.
try() { # ARRANGEMENT MODE...
    local option mode words=()
    for option in "${!O[@]}"; do
        words+=("$option=${O[$option]}")
    done
    echo "$2" >"$LAB/tried"
    [[ $2 == shell ]] || in_guest rest
    in_guest arrange "${words[@]}"
    [[ $2 != rates ]] || ip -n backends address add 192.0.2.80/32 dev lo # for direct server return
    start_servers
    [[ $2 != shell ]] || command_line
    for mode in "${@:2}"; do
        [[ $mode == "$2" ]] || echo "$mode" >>"$LAB/tried"
        if [[ $mode == rates ]]; then
            measure_rates
        elif [[ $mode == routing ]]; then
            routing "$1"
        else
            [[ ${O[forward]} != drop ]] || in_guest drop_forwarded
            balancing "$1" "$mode"
        fi
    done
}

# Recovers from an aborted test: prints a result row with the failure, and boots a new guest for the remaining tests.
replace_guest() { # ARRANGEMENT MODE STATUS
    local what="the lab ended with status $3" last
    [[ $2 != rates ]] || exit "$3"
    if (($3 == LOST)); then
        what='the guest does not answer'
        kill -0 "$QEMU" 2>/dev/null || what='the guest died'
    fi
    last=$(grep -aoE '(BUG|Oops|Kernel panic|general protection|Out of memory).*' "$LAB/console" | head -n 1 | tr -d '\r') || true
    row "$1" "$2" 46 '' "$what" '' '' '' '' "$last" >&"$ROWS"
    cp "$LAB/console" "$TARGET/cards/$1-$2.console"
    kill "$QEMU" 2>/dev/null || true
    wait "$QEMU" || true
    exec {FROM_GUEST}>&- {TO_GUEST}>&-
    boot
}

# A prompt for debugging. Evaluates each input line in this script, so that in_guest, on, probe_traffic and balancing can be called.
command_line() {
    local line
    while read -e -r -p 'cards> ' line; do
        (eval "$line") || echo "status $?"
    done
    exit
}

trap 'exit 130' INT TERM # the init process of a PID namespace ignores signals without a handler
exec {ROWS}>&1 1>&2
find_java
"$JAVA_HOME/bin/javac" -d "$LAB/classes" "$HERE/Traffic.java"
compile_vlan() { "$(find_clang)" -O2 -g -Wall -Wextra -target bpf -I "/usr/include/$(uname -m)-linux-gnu" -c "$HERE/vlan.bpf.c" -o "$LAB/vlan.bpf.o"; }
compile_vlan
build_initramfs
boot
declare -A O NICS_OF
for arrangement in "$@"; do
    read_options "$arrangement"
    read -ra modes <<<"$MODES"
    while ((${#modes[@]})); do
        create_wires
        set +e # inside a condition, the subshell would continue after an error
        (set -e && try "$arrangement" "${modes[@]}")
        status=$?
        set -e
        remove_wires
        ((status)) || break
        tried=$(wc -l <"$LAB/tried")
        replace_guest "$arrangement" "${modes[tried - 1]}" "$status"
        modes=("${modes[@]:tried}")
    done
done
