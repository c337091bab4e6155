#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the packages of the last commit in two fresh clones, with different paths, time zones and umasks, and compares their checksums.
#
#   reproducible.sh [OPTION…]      the options of ./weir package; the default is all formats and both architectures
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
(($#)) || set -- --arch amd64,arm64
WORK=$PWD/target/reproducible

# Arguments: the clone's name, the time zone, the umask, and the options for ./weir package.
build() (
    umask "$3"
    git clone --quiet . "$WORK/$1"
    cd "$WORK/$1"
    TZ=$2 ./weir package "${@:4}"
    cd target
    sha256sum weir[-_]* >"$WORK/$1.sha256"
)

rm -rf "$WORK"
mkdir -p "$WORK"
build first UTC 022 "$@"
build second-clone Asia/Tokyo 077 "$@"
diff "$WORK"/{first,second-clone}.sha256 || { echo "FAILED: the packages differ; both clones are in $WORK" >&2; exit 1; }
cat "$WORK/first.sha256"
rm -rf "$WORK"
echo "both builds gave the same packages"
