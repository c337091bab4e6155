#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Upgrades one load balancer, and waits until it could take the other's connections. Begin with the one without the VIP.
#
#   upgrade.sh PACKAGE          the absolute path of the new package
set -e
DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o Dpkg::Options::=--force-confold "$1"
timeout 60 sh -c 'until weir-ready >/dev/null 2>&1; do sleep 0.2; done' || weir-ready
