#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compiles the data path with clang if a source has changed. Maven runs this script so that its jar is complete, and build.sh sources it.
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

# Structs that the data path and the node share must have no implicit padding.
check_layouts() {
    printf '#include <linux/bpf.h>\n#include "abi/abi.h"\n' | bpf_clang -x c -fsyntax-only -Wpadded - ||
        die "the headers in bpf/abi do not compile without warnings; see clang's errors above"
}

# Compiles all sources in parallel, so that the two slow ones overlap. Jump tables are disabled, because they would need an extra BPF map.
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
    [[ -z $failed ]] || cat "$to/${failed##*/}.log" >&2 # print one log only: an error in a header appears in all of them
    rm -f "$to"/*.bpf.c.log
    [[ -z $failed ]] || die "$failed does not compile; see clang's errors above"
}

# Adds the machine's include directory: linux/types.h needs asm/types.h, which clang does not find with -target bpf. Source paths are
# relative to the tree, so that objects are identical wherever the tree is. clang also uses these paths to read the source lines that the
# verifier prints.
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
