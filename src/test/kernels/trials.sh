#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Runs the guest's test program on the BPF objects of each compiler. Each run gets a new veth pair with two neighbours behind it. Run this
# script only in an isolated network: a guest or a network namespace.
#
#   trials.sh PROGRAM DIRECTORY      DIRECTORY has a directory of objects for each compiler
make_network() {
    /sbin/ip link add inner type veth peer name outer &&
        /sbin/ip link set inner up &&
        /sbin/ip link set outer up &&
        /sbin/ip address add 10.0.0.1/24 dev inner &&
        /sbin/ip -6 address add fd00::1/64 dev inner || return
    for host in 2 3; do
        /sbin/ip neigh add 10.0.0.$host lladdr 02:00:00:00:00:0$host dev inner &&
            /sbin/ip -6 neigh add fd00::$host lladdr 02:00:00:00:00:0$host dev inner || return
    done
}

/sbin/ip link set lo up
echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
status=0
for objects in "$2"/*; do
    echo "compiler: ${objects##*/}"
    if make_network && "$1" "$objects" inner outer; then
        echo "trial: ${objects##*/} passed"
    else
        echo "trial: ${objects##*/} FAILED"
        status=1
    fi
    /sbin/ip link del inner
done
exit "$status"
