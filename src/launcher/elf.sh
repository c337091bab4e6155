# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Finds the libraries and the glibc version that the packaged ELF files need, and checks that old systems have them. Sourced by tree.sh.

OLDEST_GLIBC=2.28
GLIBC_LIBRARIES=(ld-linux-x86-64.so.2 ld-linux-aarch64.so.1 libc.so.6 libdl.so.2 libm.so.6 libpthread.so.0 librt.so.1)
HOST_LIBRARIES=(libelf.so.1 libz.so.1)

# The glibc version and the extra libraries that a package may require if the user asks for Debian's OpenJDK (see runtime.sh).
DEBIAN_JDK_GLIBC=2.38
DEBIAN_JDK_LIBRARIES=(libgcc_s.so.1 libstdc++.so.6)

elf_files() {
    local file magic
    while read -r file; do
        LC_ALL=C read -r -d '' -n 4 magic <"$file" || true
        [[ $magic != $'\177ELF' ]] || echo "$file"
    done < <(find "$1" -type f | sort)
}

read_elf_files() { elf_files "$2" | LC_ALL=C xargs -r -d '\n' readelf --wide "$1"; }

is_for_architecture() { [[ $(LC_ALL=C readelf --file-header "$1" 2>&1) == *Machine:*"$(sed 's/amd64/X86-64/; s/arm64/AArch64/' <<<"$ARCHITECTURE")"* ]]; }

# Prints the oldest glibc on which a file or a tree runs, but at least OLDEST_GLIBC. A version without a number, such as
# GLIBC_ABI_DT_RELR, sorts after all numbers.
needed_glibc() {
    { echo "$OLDEST_GLIBC" && read_elf_files --version-info "$1" | sed -n 's/.* Name: GLIBC_\([^ ]*\) .*/\1/p'; } | sort -V | tail -n 1
}

# Prints the shared libraries that the ELF files in directory $1 need from the host, except those of glibc. If $2 is given, only that file
# is examined.
needed_libraries() {
    read_elf_files --dynamic "${2:-$1}" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' | sort -u |
        comm -23 - <({ printf '%s\n' "${GLIBC_LIBRARIES[@]}" && find "$1" -name '*.so*' -printf '%f\n'; } | sort)
}

# Prints one line for each reason why a file in the directory would not run on the oldest supported system for ARCHITECTURE.
portability_problems() {
    local file name glibc library limit=$OLDEST_GLIBC allowed=("${HOST_LIBRARIES[@]}")
    [[ $(jdk_override) != debian ]] || limit=$DEBIAN_JDK_GLIBC allowed+=("${DEBIAN_JDK_LIBRARIES[@]}")
    while read -r file; do
        name=${file#"$1"/}
        is_for_architecture "$file" || echo "$name is not for $ARCHITECTURE"
        glibc=$(needed_glibc "$file")
        printf '%s\n' "$glibc" "$limit" | sort -V -C || echo "$name needs glibc $glibc, but the limit is $limit"
        for library in $(needed_libraries "$1" "$file"); do
            [[ " ${allowed[*]} " == *" $library "* ]] || echo "$name needs $library"
        done
    done < <(elf_files "$1")
}

require_portable() {
    local problems glibc
    problems=$(portability_problems "$1")
    if [[ -n $problems ]]; then
        echo "$problems" >&2
        die "package: the files above would not run on a system with only glibc $OLDEST_GLIBC, libelf and zlib: for a file of the Java" \
            "runtime, set WEIR_JDK_${ARCHITECTURE^^} to the directory of a Temurin 25"
    fi
    glibc=$(needed_glibc "$1")
    [[ $glibc == "$OLDEST_GLIBC" ]] ||
        say "warning: with Debian's OpenJDK, the packages for $ARCHITECTURE need glibc $glibc and libstdc++: do not release them"
}
