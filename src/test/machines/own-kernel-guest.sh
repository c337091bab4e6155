#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Runs in the virtual machine of own-kernel.sh. Tests the first node of a pair before its peer exists. The client and the backend are
# network namespaces. On success, the last line of output is "passed".
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive
trap 'echo "FAILED: $BASH_COMMAND"; journalctl --no-pager -n 40 -u weir -u keepalived' ERR

# Creates a network namespace, linked to this host by a veth pair. Arguments: its name, this host's interface, and a prefix like 10.0.0.
connect() {
    ip netns add "$1"
    ip link add "$2" type veth peer name eth0 netns "$1"
    ip address add "$3.251/24" dev "$2"
    ip link set "$2" up
    ip -n "$1" address add "$3.1/24" dev eth0
    ip -n "$1" link set eth0 up
}

fetch() { ip netns exec client curl --silent --fail --insecure --output /dev/null --max-time 5 "$@"; }
serves() { fetch --retry 20 --retry-all-errors --retry-delay 3 "$@"; }

connect client eth0 192.0.2
connect web eth1 10.0.0
ip -n web route add default via 10.0.0.254
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a.test -keyout - 2>/dev/null >/trial/tls.pem
echo 'server { listen 443 ssl; ssl_certificate /trial/tls.pem; ssl_certificate_key /trial/tls.pem; return 200; }' >/etc/nginx/conf.d/tls.conf
ip netns exec web nginx

apt-get install -y -q /trial/weir.deb >/dev/null
weir setup --yes --vip 192.0.2.80 --target 10.0.0.1:80 --peer 10.0.0.252 --gateway 10.0.0.254 >/dev/null
systemctl restart weir keepalived
serves http://192.0.2.80/
echo "Linux $(uname -r): weir-ready says '$(weir-ready)', and keepalived's VIP is served"

sed -i 's/:default-target/:sni-routes [{:sni-hostname "a.test" :target {:ip "10.0.0.1" :port 443}}] &/' /etc/weir/weir.edn
systemctl reload weir
by_name() { serves --connect-to ::192.0.2.80:80 https://a.test/ && serves http://192.0.2.80/; }
by_name
echo "a server name leads to its own target"

apt-get install -y -q /trial/later.deb >/dev/null
weir-ready >/dev/null
by_name
echo "upgraded; its warnings:"
journalctl --no-pager -q -u weir -p warning -o cat | sort -u

systemctl stop keepalived
apt-get purge -y -q weir >/dev/null
left=$(ls /sys/fs/bpf; tc qdisc show | grep clsact || true; ip -o link | grep weir- || true)
[[ $left != *weir* && $left != *clsact* ]]
echo passed
