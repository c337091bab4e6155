#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Downgrades a pair to release 0.1.0 and upgrades it again, with the sh blocks of docs/upgrading.md. One download must survive both changes.
# The first run builds the package of that release.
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
    echo KEPT $SHARED; return
    rm -rf "$SHARED"
}
trap finish EXIT

client() { in_machine client curl --silent --fail --max-time "${TIME:-3}" "$@"; }

# Checks that both hosts run the version of the given package, and that each can take the VIP and serve.
expect_pair_runs() {
    local host version
    version=$(dpkg-deb --field "$1" Version)
    type_on "lb-1 lb-2" "dpkg-query -W weir | grep -F $version; test ! -e /usr/lib/weir-previous"
    for _ in 1 2; do
        host=$(master)
        await_command "$host" "weir standby"
        type_on "$host" "weir standby --off"
        [[ $(master) != "$host" ]] || fail "$host kept the VIP"
        await "the peer of $host serves" serves
    done
    await_command "lb-1 lb-2" "weir doctor"
    echo "both hosts serve with $version"
}

RELEASE=$(released_package dce33878)
clean_up
office "$PACKAGE"
# Answer dpkg's question about weir.edn as the guide advises.
type_on "lb-1 lb-2" "echo 'Dpkg::Options { --force-confold; };' >/etc/apt/apt.conf.d/keep-configuration"
follow getting-started 2
await_command lb-2 "weir cluster | grep '2 alive in the cluster'"
serve ":mode :full-nat :source-addresses [\"192.0.2.80\"] :local-clients true :default-target [\"192.0.2.21:80\" \"192.0.2.22:80\"]"
await "the pair serves" serves
download web-1 web-2

EDIT="sed -i s/:local-clients.true//" type_on lb-1 "sudo weir edit"
cp "$RELEASE" "$SHARED/home/"
follow upgrading 2
expect_pair_runs "$RELEASE"

rm "$SHARED/home/${RELEASE##*/}"
follow upgrading 1
expect_pair_runs "$PACKAGE"
downloaded "the pair was downgraded, and upgraded again"
