#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the .rpm and the tarball with the commands of docs/install.md, on hosts without a system libbpf. It covers installation, successful
# and failed upgrades during a download, a reboot, a refused removal, and removal. A tarball and a package must not replace each other.
#
#   formats.sh DEB RPM TARBALL [SUITE]     the packages are built by ./weir package; SUITE is bookworm or trixie
#
# The hosts run Debian with Debian's builds of rpm and dnf, so neither SELinux nor RHEL's packages are tested.
# The variable FORMATS lists the formats to test. The default is "deb rpm tarball".
# shellcheck disable=SC2016 # the machine's shell expands the variables
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
(($# >= 3)) || { echo "usage: formats.sh DEB RPM TARBALL [SUITE]" >&2; exit 2; }
DEB=$(readlink -f "$1") RPM=$(readlink -f "$2") TARBALL=$(readlink -f "$3") SUITE=${4:-bookworm} FORMATS=${FORMATS:-deb rpm tarball}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/download.sh
. src/test/machines/download.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

# For each format, the number of the sh block in install.md that installs Weir. The next block removes Weir.
declare -A INSTALL_BLOCK=([deb]=1 [rpm]=3 [tarball]=5)
[[ $(all_blocks install | wc -l) == 6 ]] || { echo "FAILED: docs/install.md has a block that is not run" >&2; exit 1; }

say() { printf '%4d s  %s: %s\n' "$SECONDS" "$format" "$*"; }
lb() { in_machine lb "$@"; }
client() { ip netns exec "$PREFIX-client" curl --silent --fail --max-time "${TIME:-3}" "$@"; }
serves() { client http://192.0.2.80/ >/dev/null; }
node_pid() { lb systemctl show weir --value -p MainPID; }
run() { : >"$OUTPUT" && run_on lb "$1"; }
refused() { ! (run "$1") 2>/dev/null || fail "this must fail: $1"; expect_output "$2"; }
install_commands() { block install sh "${INSTALL_BLOCK[$1]}"; }
remove_commands() { block install sh $((INSTALL_BLOCK[$1] + 1)); }

# Copies the packages of version $1 to the test machine's working directory, replacing any others. See build_versions for the versions.
stage_packages() { rm -f "$SHARED"/home/weir[-_]* && ln "$SHARED/$1"/weir[-_]* "$SHARED/home/"; }

# Builds the rpm and the tarball from the files in $SHARED/tree. Arguments: the output directory's name, and a suffix for the version.
# shellcheck disable=SC2034,SC2317 # the launcher's scripts use these variables and functions
build_version() (
    ROOT=$PWD TARGET=$SHARED/$1
    export SOURCE_DATE_EPOCH
    SOURCE_DATE_EPOCH=$(stat -c %Y "$SHARED/tree/usr/share/weir/lib/weir.jar")
    say() { :; }
    die() { echo "FAILED: $*" >&2 && exit 1; }
    # shellcheck source=/dev/null
    . src/launcher/host.sh && . src/launcher/package.sh
    GZIP_LEVEL=1
    for kind in $FORMATS; do
        [[ $kind == deb ]] ||
            "build_$kind" "$SHARED/tree" "$(dpkg-deb --field "$DEB" Version)$2" "$(dpkg-deb --field "$DEB" Architecture)"
    done
)

# Prepares three versions of the packages, each in its own directory:
#
#   first    the packages that were passed to this script
#   later    an upgrade that changes weir.edn and adds the file /usr/lib/weir/only-later
#   faulty   a further upgrade that removes that file again, and fails to start unless /etc/fixed exists
build_versions() {
    mkdir "$SHARED"/{home,first}
    cp "$DEB" "$RPM" "$TARBALL" "$SHARED/first/"
    dpkg-deb --extract "$DEB" "$SHARED/tree"
    rm -r "$SHARED/tree/usr/share/lintian"
    touch "$SHARED/tree/usr/lib/weir/only-later"
    echo ';; another key' >>"$SHARED/tree/etc/weir/weir.edn"
    build_version later .1
    rm "$SHARED/tree/usr/lib/weir/only-later"
    sed -i '/^exec /i [ "$1" != run ] || [ -e /etc/fixed ] || exit 1' "$SHARED/tree/usr/bin/weir"
    build_version faulty .2
}

# Debian's rpm database is empty. This package stands in for RHEL 9's base system, so that dnf can check Weir's dependencies.
build_base_system() {
    cat >"$SHARED/base.spec" <<-'SPEC'
	Name: base
	Version: 9
	Release: 1
	Summary: base
	License: none
	Provides: /bin/sh, bash, coreutils = 8.32, findutils, glibc = 2.34, grep, iproute, iputils, sed, systemd = 252, util-linux
	Provides: libelf.so.1()(64bit), libz.so.1()(64bit)
	%description
	%files
	SPEC
    rpmbuild --quiet -bb --define "_topdir $SHARED/rpmbuild" --define "_rpmdir $SHARED" --define '_rpmfilename base.rpm' "$SHARED/base.spec"
}

# Moves the system's libbpf off the library path. Debian's ip and tc need libbpf, so they get wrappers that set LD_LIBRARY_PATH.
hide_libbpf() {
    lb sh -ec 'mkdir /opt/iproute2
        mv /usr/lib/*/libbpf.so* /opt/iproute2/
        ldconfig
        for program in /usr/bin/ip /usr/sbin/tc; do
            mv "$program" /opt/iproute2/
            printf "#!/bin/sh\nLD_LIBRARY_PATH=/opt/iproute2 exec /opt/iproute2/%s \"\$@\"\n" "${program##*/}" >"$program"
            chmod 755 "$program"
        done
        ! /opt/iproute2/ip link 2>/dev/null'
}

fresh_host() {
    if [[ -e $MACHINES/lb ]]; then replace_machine lb 251 clients; else boot lb 251 clients; fi
    hide_libbpf
    lb sh -ec 'echo "APT::Get::Assume-Yes true;" >/etc/apt/apt.conf.d/yes
        mkdir -p /etc/dnf/vars; echo 9 >/etc/dnf/vars/releasever; printf "[main]\nassumeyes=1\n" >/etc/dnf/dnf.conf
        rpm --install /shared/base.rpm 2>/dev/null'
}

# A real reboot removes the interfaces that Weir has created. Here the network namespace survives, so delete those interfaces explicitly.
reboot_host() {
    local device
    kill_machine lb
    for device in $(ip -n "$PREFIX-lb" -brief link | grep -o '^weir-[^@]*'); do
        ip -n "$PREFIX-lb" link delete "$device" 2>/dev/null || true # deleting one end of a pair also deletes the other
    done
    start lb
}

# Checks that the node runs from the given directory, and that its only libbpf is from there too.
expect_node_from() {
    local library
    [[ $(lb readlink "/proc/$(node_pid)/exe") == "$1"/* ]] || fail "the node does not run from $1"
    library=$(lb grep -o '/[^ ]*libbpf[^ ]*' "/proc/$(node_pid)/maps" | sort -u)
    [[ $library == "$1"/* && $library != *$'\n'* ]] || fail "the node has loaded '$library', and not the libbpf in $1"
    say "the node uses $library"
}

test_installation() {
    stage_packages first
    run "umask 077; $(install_commands "$format")"
    run "systemctl is-active weir; systemctl is-enabled weir; weir setup --yes --mode full-nat --vip 192.0.2.80 --target 192.0.2.21:80
        systemctl restart weir"
    await "the VIP answers" serves
    expect_node_from /usr/lib/weir
    lb grep -q /usr/lib/weir/weir.jsa "/proc/$(node_pid)/maps" || fail "the node rejects its class archive: were the jars' times changed?"
    say "installed, and serving"
}

test_upgrades() {
    local before retry
    before=$(node_pid)
    run "sha256sum /etc/weir/weir.edn /etc/weir/api-key >/shared/sums"
    download
    stage_packages later
    run "$(install_commands "$format")"
    run "sha256sum --check /shared/sums; test -e /usr/lib/weir/only-later; test ! -e /usr/lib/weir-previous"
    [[ $(node_pid) != "$before" ]] || fail "the upgrade did not restart the service"
    downloaded "an upgrade"

    [[ $format == rpm ]] && retry="dnf reinstall" || retry=install.sh
    download
    stage_packages faulty
    refused "$(install_commands "$format")" "previous version runs again.*$retry"
    expect_node_from /usr/lib/weir-previous
    downloaded "a failed upgrade"
    reboot_host
    await "the previous version serves after a reboot" serves
    expect_node_from /usr/lib/weir-previous
    say "the previous version serves after a reboot"

    [[ $format == rpm ]] && retry="dnf reinstall ./weir-*.rpm" || retry=weir/install.sh
    run "touch /etc/fixed; $retry; test ! -e /usr/lib/weir-previous; test ! -e /usr/lib/weir/only-later; sha256sum --check /shared/sums"
    expect_node_from /usr/lib/weir
    reboot_host
    await "the new version serves after a reboot" serves
    say "the retry succeeded, and the new version serves after a reboot"
}

# Checks that Weir cannot be uninstalled while the host holds a VIP. To get the VIP, the host becomes VRRP master of a pair with no live
# peer.
test_refused_removal() {
    run "weir setup --undo --yes; systemctl restart weir
        weir setup --yes --mode full-nat --vip 192.0.2.80 --target 192.0.2.21:80 --peer 192.0.2.252; systemctl restart weir keepalived"
    await "keepalived has added the VIP" serves
    refused "$(remove_commands "$format")" "package stays installed"
    expect_output VIP
    run "systemctl is-active weir; systemctl is-enabled weir"
    serves || fail "a refused removal ended the service"
    run "systemctl stop keepalived"
    say "the host with the VIP refuses the removal"
}

test_conflicts() {
    stage_packages first
    case $format in
        deb) refused "$(install_commands tarball)" "remove it with apt" ;;
        rpm) refused "$(install_commands tarball)" "remove it with dnf" ;;
        tarball)
            refused "$(install_commands deb)" "installed from a tarball"
            refused "$(install_commands rpm)" "installed from a tarball"
            ;;
    esac
    serves || fail "a refused installation ended the service"
    say "another format refuses to replace it"
}

test_reinstallation() {
    run "/usr/lib/weir/install.sh --remove; test ! -e /usr/lib/weir"
    ! serves || fail "the data path still forwards after --remove"
    run "$(install_commands tarball); sha256sum --check /shared/sums; systemctl is-enabled weir"
    await "the VIP answers again" serves
    say "--remove keeps the configuration for the next installation"
}

test_removal() {
    local left
    run '/usr/libexec/keepalived/weir-vips 192.0.2.80; ls /run/weir-vips.*' # as keepalived does in a pair
    run "$(remove_commands "$format")"
    lb ip address replace 192.0.2.80/32 dev eth0
    ! serves || fail "the data path still forwards after the removal"
    left=$(lb find / /run /sys/fs/bpf -xdev \( -path /shared -o -path /etc/keepalived -o -path /run/systemd -o -path /run/host \) -prune \
        -o -name '*weir*' -print
        lb getent passwd weir || true
        lb ip -o link | grep weir- || true)
    [[ -z $left ]] || fail "left after the removal: $left"
    say "removed: nothing is left"
}

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
[[ -e $ROOT_OF_MACHINES/usr/bin/dnf ]] ||
    DEBIAN_FRONTEND=noninteractive chroot "$ROOT_OF_MACHINES" apt-get install -y -q --no-install-recommends dnf rpm >/dev/null
build_versions
build_base_system
network
ip netns add "$PREFIX-client"
plug client eth0 clients 192.0.2.9/24
boot web 21 clients
in_machine web systemctl start nginx

for format in $FORMATS; do
    fresh_host
    test_installation
    test_conflicts
    if [[ $format != deb ]]; then # package.sh and pair.sh cover these steps for the Debian package
        test_upgrades
        [[ $format != tarball ]] || test_reinstallation
        test_refused_removal
    fi
    test_removal
    printf 'install %d\n' "${INSTALL_BLOCK[$format]}" $((INSTALL_BLOCK[$format] + 1)) >>"$FOLLOWED"
done
