#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Sets up one of the two load balancers.
#
#   balancer.sh PEER SHARED     PEER is the other load balancer's address. SHARED is a directory that both can read, with
#                               weir.deb and optionally a keyring
set -e
peer=$1 shared=$2
DEBIAN_FRONTEND=noninteractive apt-get install -y -q "$shared/weir.deb" keepalived

# Both load balancers need the same key. Use the shared keyring if it exists; otherwise the first load balancer creates it.
[ ! -e "$shared/keyring" ] || install -m 640 -g weir "$shared/keyring" /etc/weir/keyring
weir setup --yes --shared --vip 192.0.2.80 --vip 2001:db8::80 --peer "$peer" --gateway 10.0.0.254 --gateway 2001:db8:1::fe \
    --target 10.0.0.1:80 --target 10.0.0.2:80 --target '[2001:db8:1::1]:80' --target '[2001:db8:1::2]:80'
[ -e "$shared/keyring" ] || cp /etc/weir/keyring "$shared/keyring"
systemctl enable keepalived
systemctl restart weir keepalived
