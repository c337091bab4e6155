#!/bin/busybox sh
# shellcheck shell=dash
# SPDX-License-Identifier: Apache-2.0
# The guest's init process: runs trials.sh and any requested test classes, then powers off.
/bin/busybox --install -s /bin
mkdir -p /proc /sys
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t bpf bpf /sys/fs/bpf
# shellcheck source=SCRIPTDIR/enter-host.sh
. /enter-host.sh
load_modules
uname -r >/release
echo
echo "kernel: $(cat /release)"

passed=passed
/trials.sh /guest /objects || passed=failed
if [ -e /tests ]; then
    enter_host
    chroot /root /bin/bash <tests || passed=failed
fi
echo "guest: $passed on $(cat /release)"
poweroff -f
