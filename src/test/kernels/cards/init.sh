#!/bin/busybox sh
# shellcheck shell=dash
# SPDX-License-Identifier: Apache-2.0
# The init process of a guest with NICs: mounts this machine's files, then runs the lab's commands (see guest.sh).
/bin/busybox --install -s /bin
mkdir -p /proc /sys
mount -t proc proc /proc
mount -t sysfs sys /sys
# shellcheck source=SCRIPTDIR/../enter-host.sh
. /enter-host.sh
load_modules
enter_host
cp /weir-lab /root/run/
mkdir -p /root/lib/modules
ln -s "$(cat /modules/directory)" "/root/lib/modules/$(uname -r)"
exec chroot /root /bin/bash "$(cat /guest-script)"
