#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests that the installation tree runs a node in a root file system that has only glibc 2.28, libelf, zlib and a static busybox. It needs
# micromamba, to install those libraries from conda-forge.
#
#   old-glibc.sh [TREE]      TREE is the installation tree from ./weir package; the default is target/tree/amd64
set -euo pipefail
HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
TREE=${1:-$HERE/../../../target/tree/amd64}
[[ -x $TREE/usr/bin/weir ]] || { echo "usage: old-glibc.sh [TREE]: run ./weir package first" >&2; exit 2; }
[[ $(ldd "$(command -v busybox)" 2>&1) == *'not a dynamic'* ]] || { echo "needs a static busybox: apt-get install busybox-static" >&2; exit 2; }
if [[ -z ${OLD_LIBRARIES:-} ]]; then
    OLD_LIBRARIES=$("$HERE/../conda.sh" glibc-2.28 sysroot_linux-64=2.28 elfutils)/..
    export OLD_LIBRARIES
    # Run this script again in new namespaces, so that its processes and mounts disappear when it exits.
    exec unshare --net --mount --pid --fork --kill-child --mount-proc "$0" "$@"
fi
# shellcheck source=src/test/machines/client-and-server.sh
. "$HERE/client-and-server.sh"
SYSTEM=/run/system

make_system() {
    cp -a "$TREE" "$SYSTEM"
    mkdir -p "$SYSTEM"/{bin,lib64,proc,sys,dev,run,tmp,var/lib}
    cp -a "$OLD_LIBRARIES"/x86_64-conda-linux-gnu/sysroot/lib64/{ld,libc,libdl,libm,libpthread,librt,libnss_files}[-.]*so* "$SYSTEM/lib64/"
    cp -L "$OLD_LIBRARIES"/lib/{libelf,libz,libzstd}.so.1 "$SYSTEM/lib64/" # this libelf needs libzstd
    cp "$(command -v busybox)" "$SYSTEM/bin/"
    chroot "$SYSTEM" /bin/busybox --install -s /bin
    echo root:x:0:0::/:/bin/sh >"$SYSTEM/etc/passwd"
    mount -t proc proc "$SYSTEM/proc"
    mount -t sysfs sys "$SYSTEM/sys"
    mount -t bpf bpf "$SYSTEM/sys/fs/bpf"
    mount --bind /dev "$SYSTEM/dev"
    cat >"$SYSTEM/etc/weir/weir.edn" <<-'EDN'
	{:proxies [{:name "web" :mode :full-nat :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
	            :default-target {:ip "10.0.0.1" :port 80}}]}
	EDN
}

# Starts a node while the library $1 is missing. The error message must contain the advice $2, and no stack trace.
names_missing_library() {
    local output
    mv "$SYSTEM$1" /run/library
    output=$(timeout 300 chroot "$SYSTEM" /usr/bin/weir run -c /etc/weir/weir.edn 2>&1) || true
    mv /run/library "$SYSTEM$1"
    echo "$output"
    [[ $output == *"$2"* && $output != *Exception* ]] || { echo "FAILED: without $1, the error must say '$2'" >&2; exit 1; }
}

mount -t tmpfs -o mode=755 run /run
make_system
names_missing_library /lib64/libelf.so.1 'install libelf and zlib'
names_missing_library /usr/lib/weir/libbpf.so.1 'reinstall Weir'
start_client_and_server
ip link set lo up
ip address add 192.0.2.80/32 dev eth0
exec 3< <(exec chroot "$SYSTEM" /usr/bin/weir run -c /etc/weir/weir.edn 2>&1)
node=$! line=
until [[ $line == *" ready: "* ]]; do
    read -r -t 300 -u 3 line || { echo "FAILED: the node did not get ready" >&2; exit 1; }
    echo "$line"
done
download_through_vip
echo "the node has loaded:"
for library in /lib64/libc-2.28.so /usr/lib/weir/libbpf.so.1 /usr/lib/weir/weir.jsa; do
    grep -o -m 1 "$library" "/proc/$node/maps" || { echo "FAILED: the node has not loaded $library" >&2; exit 1; }
done
echo passed
