#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compiles the data path with clang, when a source is newer than the last time. Maven runs it, so that its jar is whole; build.sh
# sources it.
#
#   target/bpf/NAME.bpf.o         the data path; on the class path as /bpf/NAME.bpf.o
#   target/bench-bpf/…            the benchmarks' own programs

compile_bpf() {
    local stamp=$TARGET/.bpf
    [[ ! -e $stamp || -n $(find "$ROOT/bpf" "$ROOT/src/bench/bpf" "$ROOT/src/launcher/bpf.sh" -newer "$stamp" -print -quit) ]] || return 0
    find_clang >/dev/null || die "needs clang 18 to 22, whose programs kernels accept: install the package $(llvm_package clang)"
    say "building the data path"
    mkdir -p "$TARGET"
    touch "$stamp.new" # a source saved meanwhile must count as newer
    rm -rf "$TARGET/bpf" "$TARGET/bench-bpf"
    check_layouts
    compile_bpf_directory "$ROOT/bpf" "$TARGET/bpf"
    compile_bpf_directory "$ROOT/src/bench/bpf" "$TARGET/bench-bpf"
    mv "$stamp.new" "$stamp"
}

# What kernel and node share has no byte that is not named.
check_layouts() {
    printf '#include <linux/bpf.h>\n#include "abi/abi.h"\n' | bpf_clang -x c -fsyntax-only -Wpadded - ||
        die "the headers in bpf/abi are not as they should be: clang's words are above"
}

# All sources at once: two of them take nearly all the time. A table for a switch would be one more map.
compile_bpf_directory() {
    local from=$1 to=$2 source compiler sources=() failed=
    shift 2
    mkdir -p "$to"
    for source in "$from"/*.bpf.c; do
        [[ -e $source ]] || continue
        bpf_clang -O2 -g -mcpu=v3 -fno-jump-tables "$@" -c "$source" -o "$to/$(basename "${source%.c}").o" 2>"$to/${source##*/}.log" &
        sources[$!]=$source
    done
    for compiler in "${!sources[@]}"; do
        wait "$compiler" || failed=${failed:-${sources[compiler]}}
    done
    [[ -z $failed ]] || cat "$to/${failed##*/}.log" >&2 # a mistake in a header is said once
    rm -f "$to"/*.bpf.c.log
    [[ -z $failed ]] || die "$failed does not compile; clang's words are above"
}

# The machine's own include directory: linux/types.h wants asm/types.h, which clang does not look for with -target bpf. Objects name
# their sources as seen from the tree, so that they are the same wherever it stands; there clang looks for the lines that it puts beside
# the code for the verifier's text.
bpf_clang() {
    (cd "$ROOT" && "$(find_clang)" -target bpf -Wall -Wextra -Werror -I "$ROOT/bpf" -I "/usr/include/$(uname -m)-linux-gnu" \
        -ffile-prefix-map="$ROOT=." -fdebug-compilation-dir=. "$@")
}

if [[ ${BASH_SOURCE[0]} == "$0" ]]; then
    set -euo pipefail
    ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
    TARGET=$ROOT/target
    say() { printf 'weir: %s\n' "$*" >&2; }
    die() { say "$*"; exit 1; }
    # shellcheck source=src/launcher/host.sh
    . "$ROOT/src/launcher/host.sh"
    compile_bpf
fi
