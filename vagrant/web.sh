#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Sets up a backend that replies with its host name, and routes its replies through the load balancers.
set -e
DEBIAN_FRONTEND=noninteractive apt-get install -y -q nginx-light
hostname >/var/www/html/index.html
rm -f /var/www/html/index.nginx-debian.html
systemctl enable --now nginx
ip route replace 192.0.2.0/24 via 10.0.0.254
ip -6 route replace 2001:db8::/64 via 2001:db8:1::fe
