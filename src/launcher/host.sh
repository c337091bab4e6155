# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Installs what the host needs: packages, a JDK and a mounted bpffs. Sourced by weir.
#
# An entry in a package list is a package name or COMMAND=PACKAGE. The second form installs the package only if the command is missing.

# shellcheck disable=SC2034 # used by the other launcher scripts
RUNTIME_PACKAGES=(libbpf1 ip=iproute2 nsenter=util-linux)
# A quick test for the list above. Asking dpkg would delay every command by 15 ms.
has_runtime_packages() { [[ -e /usr/lib/$HOSTTYPE-linux-gnu/libbpf.so.1 ]] && hash ip nsenter 2>/dev/null; }
BUILD_PACKAGES=(mvn=maven clang libbpf-dev linux-libc-dev flock=util-linux)
# These take about 1 GB.
TEST_PACKAGES=(
    nginx=nginx-light haproxy=haproxy wrk=wrk iperf3=iperf3 socat=socat nc=netcat-openbsd tcpdump=tcpdump
    ethtool=ethtool nft=nftables curl=curl bpftool=bpftool pgrep=procps ping=iputils-ping iputils-arping tc=iproute2 dnsmasq=dnsmasq-base promtool=prometheus
    openssl=openssl keepalived=keepalived bird=bird2 conntrackd=conntrackd conntrack=conntrack tshark=tshark
    chromium=chromium chromedriver=chromium-driver debootstrap=debootstrap systemd-nspawn=systemd-container zsh=zsh
    qemu-system-x86_64=qemu-system-x86 busybox-static cpio=cpio depmod=kmod xz=xz-utils rpmbuild=rpm)
SLOW_TEST_PACKAGES=(postgresql redis-server=redis-server mariadbd=mariadb-server exim4=exim4-daemon-light dig=bind9-dnsutils libnginx-mod-stream)
BENCH_PACKAGES=(libssl-dev libnginx-mod-stream)
FORMAT_PACKAGES=(clang-format)
LINT_PACKAGES=(git=git shellcheck=shellcheck npm=npm)

export PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin

host_architecture() { uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/'; }

# Prints the name that uname and rpm use for amd64 or arm64.
processor_of() { sed 's/amd64/x86_64/; s/arm64/aarch64/' <<<"$1"; }

is_installed() { [[ $(dpkg-query -W -f '${db:Status-Abbrev}' "$1" 2>/dev/null) == ii* ]]; }

is_offered() { [[ -n $(apt-cache madison "$1" 2>/dev/null) ]]; }

# The clang versions whose BPF programs load on every supported kernel (see src/test/kernels/load-on.sh). The best-tested version is first.
CLANG_VERSIONS=(19 20 21 22 18)

# Prints the path of a supported clang. Kernels reject BPF code from an older clang, and a newer clang is not tested yet.
find_clang() {
    local name version
    for name in "${CLANG_VERSIONS[@]/#/clang-}" clang; do
        version=$("$name" -dumpversion 2>/dev/null) || continue
        if [[ " ${CLANG_VERSIONS[*]} " == *" ${version%%.*} "* ]]; then
            command -v "$name"
            return
        fi
    done
    return 1
}

find_clang_format() {
    local name
    for name in "${CLANG_VERSIONS[@]/#/clang-format-}" clang-format; do
        ! command -v "$name" || return 0
    done
    return 1
}

# Prints the name of the package to install for clang or clang-format.
llvm_package() {
    local version
    for version in "${CLANG_VERSIONS[@]}"; do
        if is_offered "$1-$version"; then
            echo "$1-$version"
            return
        fi
    done
    echo "$1-${CLANG_VERSIONS[0]}"
}

# Prints the missing packages of the list, one per line.
missing_packages() {
    local entry
    for entry in "$@"; do
        case $entry in
            clang) find_clang >/dev/null || llvm_package clang ;;
            clang-format) find_clang_format >/dev/null || llvm_package clang-format ;;
            *=*) command -v "${entry%%=*}" >/dev/null || echo "${entry#*=}" ;;
            *) is_installed "$entry" || echo "$entry" ;;
        esac
    done | sort -u
}

need_packages() {
    command -v dpkg-query >/dev/null || return 0 # not Debian: a missing program will cause its own error
    local missing
    mapfile -t missing < <(missing_packages "$@")
    ((${#missing[@]})) || return 0
    if ((EUID != 0)); then
        die "missing packages: run 'sudo apt-get install ${missing[*]}', or this command with sudo"
    fi
    if ! compgen -G '/var/lib/apt/lists/*Packages*' >/dev/null; then
        update_package_lists
        mapfile -t missing < <(missing_packages "$@") # the new package lists can change which version is chosen
    fi
    say "installing ${missing[*]}"
    apt_install "${missing[@]}"
}

update_package_lists() {
    say "fetching the package lists"
    apt-get -q -o DPkg::Lock::Timeout=300 update >>"$(apt_log)" 2>&1 || true # an unreachable or stale mirror is not fatal
}

apt_log() { mkdir -p "$TARGET" && echo "$TARGET/apt.log"; }

apt_install() {
    forbid_service_starts
    if ! apt_get_install "$@"; then
        update_package_lists
        if ! apt_get_install "$@"; then
            allow_service_starts
            tail -n 5 "$(apt_log)" >&2
            die "apt could not install $* (see the errors above and in $(apt_log)): install them, then try again"
        fi
    fi
    allow_service_starts
    local service
    for service in nginx haproxy prometheus keepalived bird conntrackd; do # only the tests need these services, so do not start them at boot
        if [[ " $* " == *" $service"* ]] && command -v systemctl >/dev/null; then
            systemctl disable --quiet "$service" >>"$(apt_log)" 2>&1 || true
        fi
    done
}

apt_get_install() {
    local status=0
    DEBIAN_FRONTEND=noninteractive apt-get -y -q --no-install-recommends -o DPkg::Lock::Timeout=300 \
        install "$@" >>"$(apt_log)" 2>&1 || status=$?
    give_back # apt_log may have created target/ as root
    return "$status"
}

# Debian starts a service when its package is installed, unless this file forbids it. If the file already exists, it belongs to the
# administrator and is left unchanged.
POLICY=/usr/sbin/policy-rc.d
forbid_service_starts() {
    [[ ! -e $POLICY ]] || return 0
    trap allow_service_starts EXIT
    printf '#!/bin/sh\n# made by weir while it installs packages\nexit 101\n' >"$POLICY"
    chmod 755 "$POLICY"
}

allow_service_starts() {
    if grep -qs '^# made by weir' "$POLICY"; then
        rm -f "$POLICY"
    fi
}

# Sets JAVA_HOME to a JDK 25 or newer, and prefers 25.
find_java() {
    local home
    for home in "${JAVA_HOME:-}" /usr/lib/jvm/*25* /usr/lib/jvm/* /opt/*jdk* "$TARGET/jdk"; do
        if [[ -n $home && -x $home/bin/javac ]] && (($(jdk_version "$home") >= 25)); then
            export JAVA_HOME=$home
            return
        fi
    done
    local package
    for package in openjdk-25-jdk-headless temurin-25-jdk; do
        if ((EUID == 0)) && is_offered "$package"; then
            say "installing $package"
            apt_install "$package"
            find_java
            return
        fi
    done
    if fetch_java; then
        export JAVA_HOME=$TARGET/jdk
        return
    fi
    die "needs a JDK 25, which this system does not offer: install Temurin 25 (https://adoptium.net) under" \
        "/usr/lib/jvm, or set JAVA_HOME to one"
}

# Downloads a JDK into this tree from its vendor or from a mirror (WEIR_JDK_MIRROR), without changing the system. The optional arguments are
# the architecture, the directory, and the release as a path of the vendor's API.
# shellcheck disable=SC2120 # runtime.sh passes arguments
fetch_java() {
    local vendor=${WEIR_JDK_MIRROR:-https://api.adoptium.net} home=${2:-$TARGET/jdk} release=${3:-latest/25/hotspot} processor asset sum link
    local archive=$home.tar.gz
    case ${1:-$(host_architecture)} in
        amd64) processor=x64 ;;
        arm64) processor=aarch64 ;;
        *) return 1 ;;
    esac
    command -v curl >/dev/null || return 1
    say "fetching a JDK 25 from $vendor"
    asset=$(curl -fsSL "$vendor/v3/assets/$release?architecture=$processor&image_type=jdk&os=linux&vendor=eclipse" |
        tr -d ' \n' | grep -o '"package":{[^}]*}' | head -n 1)
    sum=$(sed -n 's/.*"checksum":"\([0-9a-f]\{64\}\)".*/\1/p' <<<"$asset")
    link=$(sed -n 's/.*"link":"\([^"]*\)".*/\1/p' <<<"$asset")
    [[ -n $sum && -n $link ]] || return 1
    mkdir -p "$TARGET"
    give_back # even if the download fails
    curl -fsSL -o "$archive" "$link" || return 1
    if ! sha256sum --check --status <<<"$sum  $archive"; then
        rm -f "$archive"
        say "the archive's checksum does not match the vendor's"
        return 1
    fi
    rm -rf "$home"{,.new}
    mkdir "$home.new"
    if ! tar -xzf "$archive" -C "$home.new" --strip-components=1; then
        rm -rf "$archive" "$home.new"
        say "the JDK could not be unpacked: see tar's errors above"
        return 1
    fi
    mv "$home.new" "$home"
    rm -f "$archive"
    give_back
}

jdk_version() {
    if [[ -r $1/release && $(<"$1/release") =~ JAVA_VERSION=\"([0-9]+) ]]; then
        echo "${BASH_REMATCH[1]}"
    else
        echo 0
    fi
}

mount_bpffs() {
    ((EUID == 0)) || return 0
    [[ $(stat -f -c %T /sys/fs/bpf 2>/dev/null) != bpf_fs ]] || return 0
    if mount -t bpf bpf /sys/fs/bpf 2>/dev/null; then
        say "mounted bpffs at /sys/fs/bpf"
        if [[ $(readlink /proc/self/ns/mnt) != $(readlink /proc/1/ns/mnt) ]]; then
            say "BPF pins there are visible only in this mount namespace, and are lost when it ends. To run weir in a network namespace," \
                "use nsenter --net=/run/netns/NAME instead of ip netns exec"
        fi
    fi # otherwise the program reports what is missing
}
