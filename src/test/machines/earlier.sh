#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the package on a host where an earlier revision runs from its source tree. A download must survive.
#
#   earlier.sh PACKAGE REVISION [SUITE]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") REVISION=$2 SUITE=${3:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
OLD=$PWD/target/upgrade/$REVISION
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/download.sh
. src/test/machines/download.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

fail() { echo "FAILED: $*" >&2; in_machine lb journalctl --no-pager -u weir -n 30 >&2 || true; exit 1; }
client() { ip netns exec "$PREFIX-client" curl --silent --fail --max-time "${TIME:-3}" "$@"; }

clean_up
if [[ ! -d $OLD ]]; then
    git clone --quiet . "$OLD"
    git -C "$OLD" checkout --quiet "$REVISION"
fi
debian_root "$SUITE" "$ROOT_OF_MACHINES"
cp "$PACKAGE" "$SHARED/weir.deb"
network
ip netns add "$PREFIX-client"
plug client eth0 clients 192.0.2.9/24
boot web 1 backends
in_machine web sh -ec 'systemctl start nginx; ip route add default via 10.0.0.254'
boot lb 251
in_machine lb ip address add 192.0.2.80/32 dev eth0
in_machine lb ip address add 10.0.0.254/24 dev eth1

# Run the earlier revision directly from its checkout, outside the test machine "lb". Give it that machine's network namespace and BPF file
# system, so that the package installed there can take over its connections.
cat >"$SHARED/old.edn" <<-EDN
	{:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
	            :default-target {:ip "10.0.0.1" :port 80}}]
	 :settings {:pin-path "$MACHINES/lb/bpf/weir"}}
EDN
"$OLD/weir" check "$SHARED/old.edn" >/dev/null
nsenter --net="/run/netns/$PREFIX-lb" "$OLD/weir" run -c "$SHARED/old.edn" >"$SHARED/old.log" 2>&1 &
OLD_PROCESS=$!
await "the earlier revision forwards" grep -q " ready: " "$SHARED/old.log"
download
kill "$OLD_PROCESS"
wait "$OLD_PROCESS" || true

in_machine lb mkdir -p /etc/weir
sed 's/ *:settings.*/ :settings {}}/' "$SHARED/old.edn" >"$MACHINES/lb/root/etc/weir/weir.edn"
in_machine lb apt-get install -y -q -o Dpkg::Options::=--force-confold /shared/weir.deb >"$SHARED/log" 2>&1 || fail "$(tail -n 5 "$SHARED/log")"
in_machine lb systemctl --quiet is-active weir || fail "the service does not run: $(tail -n 5 "$SHARED/log")"
in_machine lb journalctl --no-pager -u weir -o cat | grep -E ' [1-9][0-9]* flows? (was|were) copied' || fail "no connection was copied"
downloaded "from $REVISION to the package"
