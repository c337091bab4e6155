# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Functions that run Debian machines with a real systemd in network namespaces (systemd-nspawn). Sourced by the scripts in this directory.
#
#   network                            creates two switches, one for clients and one for backends
#   boot NAME HOST [both|clients|backends]
#                                      boots a machine with 192.0.2.HOST and 10.0.0.HOST (IPv6: 2001:db8::HOST, 2001:db8:1::HOST)
#   in_machine NAME COMMAND…           runs a command in the machine
#   cut NAME                           disconnects all of the machine's links at once, as if the host had died
#   kill_machine NAME                  kills the machine, as a power failure would; start NAME boots it again

# To run several sets of machines at the same time, give each set its own RUN_NAME.
RUN_NAME=${RUN_NAME:-m}
MACHINES=/run/weir-machines-$RUN_NAME
SWITCH=weir-$RUN_NAME-switch
PREFIX=weir-$RUN_NAME

for command in debootstrap systemd-nspawn; do
    command -v "$command" >/dev/null || { echo "needs $command: apt-get install debootstrap systemd-container" >&2; exit 1; }
done

# Creates the Debian root file system that all machines share, unless it already exists in the build directory.
debian_root() {
    local suite=$1 root=$2
    [[ -e $root/.complete ]] && return
    rm -rf "$root"
    mkdir -p "$root"
    debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,iproute2,ca-certificates "$suite" "$root" >/dev/null
    cp /etc/resolv.conf "$root/etc/resolv.conf"
    # Install what the package and the tests need, so that the machines need no internet access.
    chroot "$root" sh -ec 'DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
        libbpf1 zlib1g iputils-arping keepalived nginx-light curl; systemctl disable -q keepalived nginx; apt-get clean' >/dev/null
    touch "$root/.complete"
}

# add_package PACKAGE SERVICE installs a package in the root file system of all machines, with its service disabled.
add_package() {
    [[ -e $ROOT_OF_MACHINES/lib/systemd/system/$2.service ]] || chroot "$ROOT_OF_MACHINES" sh -ec \
        "DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends $1; systemctl disable -q $2" >/dev/null
}

network() {
    # Use tmpfs, because not every file system can be the upper layer of an overlay.
    mkdir -p "$MACHINES"
    mount -t tmpfs machines "$MACHINES"
    ip netns add "$SWITCH"
    ip -n "$SWITCH" link add clients type bridge
    ip -n "$SWITCH" link add backends type bridge
    ip -n "$SWITCH" link set clients up
    ip -n "$SWITCH" link set backends up
}

# Connects an interface of a machine to a switch.
plug() {
    local name=$1 device=$2 bridge=$3
    shift 3
    ip -n "$PREFIX-$name" link add "$device" type veth peer name "$name-$bridge" netns "$SWITCH"
    ip -n "$SWITCH" link set "$name-$bridge" master "$bridge" up
    ip -n "$PREFIX-$name" link set "$device" up
    for address; do
        if [[ $address == *:* ]]; then
            ip -n "$PREFIX-$name" address add "$address" dev "$device" nodad
        else
            ip -n "$PREFIX-$name" address add "$address" dev "$device"
        fi
    done
}

boot() {
    local name=$1 host=$2 where=${3:-both} home=$MACHINES/$1
    ip netns add "$PREFIX-$name"
    ip -n "$PREFIX-$name" link set lo up
    [[ $where == backends ]] || plug "$name" eth0 clients "192.0.2.$host/24" "2001:db8::$host/64"
    [[ $where == clients ]] || plug "$name" eth1 backends "10.0.0.$host/24" "2001:db8:1::$host/64"
    mkdir -p "$home"/{above,work,root}
    mount -t overlay "$name" -o "lowerdir=$ROOT_OF_MACHINES,upperdir=$home/above,workdir=$home/work" "$home/root"
    echo "$name" >"$home/root/etc/hostname"
    echo "127.0.1.1 $name" >>"$home/root/etc/hosts"
    start "$name"
}

# Prints a machine's cgroup directories: one below this shell's cgroup in each hierarchy that systemd uses.
cgroups_of() {
    local unified=/sys/fs/cgroup/unified
    [[ -d $unified ]] || unified=/sys/fs/cgroup
    sed -nE "s,^[0-9]+:name=systemd:(.*),/sys/fs/cgroup/systemd\1/$PREFIX-$1,p; s,^0::(.*),$unified\1/$PREFIX-$1,p" /proc/self/cgroup
}

# Replaces this shell with a command that runs in the machine's own cgroups. In a shared cgroup, one machine's systemd would see and
# remove the cgroups of the other machines' services.
exec_in_cgroups() {
    local cgroup
    for cgroup in $(cgroups_of "$1"); do
        [[ ! -w ${cgroup%/*}/cgroup.procs ]] || { mkdir -p "$cgroup" && echo 0 >"$cgroup/cgroup.procs"; }
    done
    exec "${@:2}"
}

# Starts a machine with its own empty BPF file system. Mode 700 matches the way systemd mounts that file system.
start() {
    local name=$1 home=$MACHINES/$1
    mkdir -p "$home/bpf"
    mount -t bpf -o mode=700 bpf "$home/bpf"
    exec_in_cgroups "$name" env SYSTEMD_NSPAWN_API_VFS_WRITABLE=network setsid systemd-nspawn --quiet --boot --register=no --keep-unit \
        --directory="$home/root" --machine="$name" --network-namespace-path="/run/netns/$PREFIX-$name" --capability=all \
        --bind="$home/bpf:/sys/fs/bpf" --bind="$SHARED:/shared" --system-call-filter='bpf perf_event_open' --console=pipe \
        >"$home/console" 2>&1 </dev/null &
    echo $! >"$home/pid"
    await "$name has booted" in_machine "$name" systemctl --quiet is-active multi-user.target
}

leader() { pgrep -P "$(<"$MACHINES/$1/pid")" -f . | head -n 1; }

in_machine() {
    local name=$1 leader
    shift
    leader=$(leader "$name") && [[ -n $leader ]] || return 1
    nsenter --target "$leader" --all -- env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 \
        DEBIAN_FRONTEND=noninteractive "$@"
}

cut() {
    local port
    for port in clients backends; do
        ip -n "$SWITCH" link set "$1-$port" down 2>/dev/null || true
    done
}

# Kills a machine, as a power failure would.
kill_machine() {
    local leader
    leader=$(leader "$1") || true
    [[ -z $leader ]] || kill -KILL "$leader"
    await "$1 has ended" sh -c "! kill -0 $(<"$MACHINES/$1/pid") 2>/dev/null"
    cgroups_of "$1" | xargs -I CGROUP find CGROUP -type d -delete 2>/dev/null || true
    # Delete the pins first. Another mount namespace may keep this file system alive after the umount, and Weir would then keep forwarding.
    rm -rf "${MACHINES:?}/$1"/bpf/*/
    umount "$MACHINES/$1/bpf"
}

# Destroys a machine, and boots one with an empty disk and new network interfaces in its place. Takes the arguments of boot.
replace_machine() {
    kill_machine "$1"
    ip -n "$SWITCH" link delete "$1-clients" 2>/dev/null || true
    ip -n "$SWITCH" link delete "$1-backends" 2>/dev/null || true
    ip netns delete "$PREFIX-$1"
    umount -R "$MACHINES/$1/root"
    rm -rf "${MACHINES:?}/$1"
    boot "$@"
}

clean_up() {
    local home
    for home in "$MACHINES"/*/; do
        [[ -e $home/pid ]] || continue
        home=${home%/}
        kill_machine "${home##*/}" 2>/dev/null || true
        umount -R "$home/root" 2>/dev/null || true
    done
    ip netns list | sed -n "s/^\($PREFIX-[^ ]*\|$SWITCH\)\( .*\)\?$/\1/p" | xargs -r -n 1 ip netns delete
    umount "$MACHINES" 2>/dev/null || true
    rm -rf "$MACHINES"
}

# later_package FROM TO [SED_SCRIPT FILE] copies a .deb and raises its version. The sed script, if given, edits FILE in the copy.
later_package() {
    local from=$1 to=$2 script=${3:-} file=${4:-} files
    files=$(mktemp -d)
    dpkg-deb --raw-extract "$from" "$files"
    sed -i 's/^Version: .*/&+later/' "$files/DEBIAN/control"
    [[ -z $script ]] || sed -i "$script" "$files/$file"
    dpkg-deb --root-owner-group -Znone --build "$files" "$to" >/dev/null
    rm -r "$files"
}

# released_package REVISION prints the path of that revision's .deb. The first call builds the package, which takes minutes.
released_package() {
    local tree=$PWD/target/upgrade/$1
    if ! compgen -G "$tree/target/weir_*.deb" >/dev/null; then
        [[ -d $tree/.git ]] || git clone --quiet . "$tree" || return
        git -C "$tree" checkout --quiet "$1" && "$tree/weir" package >&2 || return
    fi
    compgen -G "$tree/target/weir_*.deb"
}

# Waits up to a minute for a command to succeed.
await() {
    local what=$1 until=$((SECONDS + 60))
    shift
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < until)) || { echo "timed out waiting until $what" >&2; return 1; }
        sleep 0.1
    done
}
