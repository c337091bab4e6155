#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Downgrades a pair to release 0.1.0 and upgrades it again, with the sh blocks of docs/upgrading.md. One download must survive both changes.
# Then downgrades a single node. The first run builds the package of that release.
#
#   downgrade.sh PACKAGE [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
# shellcheck source=src/test/machines/download.sh
. src/test/machines/download.sh
# shellcheck source=src/test/machines/faults.sh
. src/test/machines/faults.sh

finish() {
    local status=$? host
    for host in lb-1 lb-2; do
        ((status == 0)) || in_machine "$host" journalctl -q -n 25 -u weir -u keepalived || true
    done
    clean_up
    rm -rf "$SHARED"
}
trap finish EXIT

# shellcheck disable=SC2034 # download.sh reads it
LARGE=256 # MB: the download must outlast four installations on a busy host

client() { in_machine client curl --silent --fail --max-time 1800 "$@"; }

# Checks that both hosts run the version of the given package. Then moves the VIP and the download to the other host.
expect_pair_runs() {
    local host version
    version=$(dpkg-deb --field "$1" Version) host=$(master)
    run_on "lb-1 lb-2" "dpkg-query -W weir | grep -F $version; test ! -e /usr/lib/weir-previous"
    await_command "lb-1 lb-2" weir-ready
    await_command "$host" "weir standby"
    [[ $(master) != "$host" ]] || fail "$host kept the VIP"
    await "the peer of $host serves" serves
    run_on "$host" "weir standby --off"
    echo "the pair fails over with $version"
}

RELEASE=$(released_package dce33878)
clean_up
office "$PACKAGE"
# Answer dpkg's question about weir.edn as the guide advises.
KEEP_CONFIGURATION="echo 'Dpkg::Options { --force-confold; };' >/etc/apt/apt.conf.d/keep-configuration"
run_on "lb-1 lb-2" "$KEEP_CONFIGURATION"
follow getting-started 2
EDIT="sed -i s/8080/80/" run_on lb-1 "sudo weir edit" # download.sh watches the servers' port 80
await "the pair serves" serves
download web-1 web-2

# weir setup has written :local-clients, which the release does not know.
run_on "lb-1 lb-2" "sed -i s/:local-clients.true// /etc/weir/weir.edn"
EDIT="sed -i s/:local-clients.true//" run_on lb-1 "sudo weir edit"
cp "$RELEASE" "$SHARED/home/"
follow upgrading 2
expect_pair_runs "$RELEASE"

rm "$SHARED/home/${RELEASE##*/}"
follow upgrading 1
expect_pair_runs "$PACKAGE"
downloaded "the pair was downgraded, and upgraded again"

# A single node skips the standby, keepalived and sync commands.
cut lb-2
kill_machine lb-2
replace_machine lb-1 251 clients
in_machine client ip neigh flush all
follow getting-started 1
run_on lb-1 "$KEEP_CONFIGURATION; sed -i s/:local-clients.true// /etc/weir/weir.edn"
cp "$RELEASE" "$SHARED/home/"
run_on lb-1 "$(block upgrading sh 2 | sed -E '/standby|keepalived.conf|cluster sync/d; s/ keepalived$//')"
run_on lb-1 "dpkg-query -W weir | grep -F $(dpkg-deb --field "$RELEASE" Version); test ! -e /usr/lib/weir-previous"
await "the downgraded single node serves" serves
echo "a single node was downgraded, and serves"
