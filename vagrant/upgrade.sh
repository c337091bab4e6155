#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Upgrades one load balancer, and waits until it could take over its peer's connections. Start with the backup.
#
#   upgrade.sh PACKAGE          the absolute path of the new package
set -e
DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o Dpkg::Options::=--force-confold "$1"

# A node that was ready stays ready across a restart, even before it has contacted its peer again.
if ! timeout 60 sh -c 'until weir cluster nodes | grep -q " yes$" && weir cluster sync; do sleep 1; done'; then
    echo "not in sync with the other load balancer after 60 s: do not upgrade it yet; see 'weir cluster' for the cause" >&2
    exit 1
fi
