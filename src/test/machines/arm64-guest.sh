#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Runs in the virtual machine of arm64.sh. On success, the last line of output is "passed".
set -Eeuo pipefail
trap 'echo "FAILED: $BASH_COMMAND"; journalctl --no-pager -n 40 -u weir' ERR
# shellcheck source=src/test/machines/client-and-server.sh
. /trial/client-and-server.sh

echo
echo "Linux $(uname -r) on $(uname -m)"
start_client_and_server
dpkg --install /trial/weir.deb
systemctl is-active weir
weir setup --yes --mode full-nat --vip 192.0.2.80 --target 10.0.0.1:80 >/dev/null
systemctl restart weir
download_through_vip
maps=/proc/$(systemctl show weir --value -p MainPID)/maps
echo "the node has loaded:"
grep -o -m 1 /usr/lib/weir/libbpf.so.1 "$maps"
grep -o -m 1 /usr/lib/weir/weir.jsa "$maps"
journalctl --no-pager -q -u weir -o cat -n 10
echo passed
