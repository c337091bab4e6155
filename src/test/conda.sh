#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs conda-forge packages into the build directory, once, and prints the directory of their programs.
# The tests use it for programs that Debian lacks.
#
#   conda.sh NAME PACKAGE…
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
prefix=$PWD/target/conda/$1
shift
if [[ ! -e $prefix/.complete ]]; then
    command -v micromamba >/dev/null || { echo "needs micromamba, to install $* from conda-forge" >&2; exit 127; }
    rm -rf "$prefix"
    micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$@" >&2
    touch "$prefix/.complete"
fi
echo "$prefix/bin"
