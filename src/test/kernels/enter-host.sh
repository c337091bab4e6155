# shellcheck shell=dash
# SPDX-License-Identifier: Apache-2.0
# Functions for a guest's init process: load its modules, and mount the files of the host machine.

load_modules() {
    while read -r module; do
        insmod "/modules/$module.ko" || echo "FAIL insmod $module"
    done </modules/order
}

# Mounts the host's files, including Java and the tools, under /root with a writable overlay in memory.
enter_host() {
    mkdir -p /host /memory /root
    mount -t 9p -o ro,trans=virtio,version=9p2000.L,cache=loose,msize=524288 host /host
    mount -t tmpfs memory /memory
    mkdir /memory/upper /memory/work
    mount -t overlay -o lowerdir=/host,upperdir=/memory/upper,workdir=/memory/work overlay /root
    mount -t proc proc /root/proc
    mount -t sysfs sys /root/sys
    mount -t bpf bpf /root/sys/fs/bpf
    mount -t devtmpfs dev /root/dev
    mount -t tmpfs run /root/run
}
