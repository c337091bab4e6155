# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Creates a client behind eth0 and a web server behind eth1, each in a network namespace. Both use only busybox. The VIP is 192.0.2.80,
# and the server is 10.0.0.1:80. The test that sources this file must have its own network namespace and its own /run.

# Creates a network namespace, linked to this host by a veth pair. Arguments: its name, this host's interface, and a prefix like 10.0.0.
connect() {
    ip netns add "$1"
    ip link add "$2" type veth peer name eth0 netns "$1"
    ip address add "$3.251/24" dev "$2"
    ip link set "$2" up
    ip -n "$1" address add "$3.1/24" dev eth0
    ip -n "$1" link set eth0 up
}

start_client_and_server() {
    connect client eth0 192.0.2
    connect web eth1 10.0.0
    mkdir /run/www
    head -c 10M /dev/urandom >/run/www/file
    ip netns exec web busybox httpd -h /run/www
}

download_through_vip() {
    ip netns exec client timeout 300 busybox wget -q -O /run/downloaded http://192.0.2.80/file
    cmp /run/www/file /run/downloaded
    echo "downloaded $(stat -c %s /run/downloaded) bytes through the VIP, and all are correct"
}
