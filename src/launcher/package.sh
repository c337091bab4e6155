# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the packages: one installation tree for each architecture, and each format from that tree. Sourced by weir. The build is
# reproducible for the same commit and tools: all timestamps are those of the commit, and all lists are sorted.
#
# A file in formats/ defines build_FORMAT TREE VERSION ARCHITECTURE. That function installs its own tools, leaves the tree unchanged, and
# writes one file to target/. It gets the tree's dependencies from needed_glibc and needed_libraries in elf.sh.

# shellcheck source=src/launcher/tree.sh
. "${BASH_SOURCE[0]%/*}/tree.sh"
for format_script in "${BASH_SOURCE[0]%/*}"/formats/*.sh; do
    # shellcheck source=/dev/null # the linter checks each of these files by itself
    . "$format_script"
done

PACKAGE_FORMATS=(deb rpm tarball image)
PACKAGE_ARCHITECTURES=(amd64 arm64)
PACKAGING_PACKAGES=(readelf=binutils git=git)

run_package() {
    local formats=("${PACKAGE_FORMATS[@]}") architectures=("$(host_architecture)") train=''
    while (($#)); do
        case $1 in
            --format=* | --arch=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" && continue ;;
            --format) parse_choices formats "$1" "${2:-}" "${PACKAGE_FORMATS[@]}" && shift ;;
            --arch) parse_choices architectures "$1" "${2:-}" "${PACKAGE_ARCHITECTURES[@]}" && shift ;;
            --train) train=true ;;
            *) die "package: unknown argument '$1': the options are --format, --arch and --train" ;;
        esac
        shift
    done
    [[ -z $train || ${architectures[*]} == "$(host_architecture)" ]] ||
        die "package: --train runs a node, so it works only with --arch $(host_architecture) on this host"
    need_packages "${RUNTIME_PACKAGES[@]}" "${BUILD_PACKAGES[@]}" "${PACKAGING_PACKAGES[@]}"
    find_java
    mount_bpffs
    [[ -z $train ]] || can_run_node || die "package: --train runs a node, which needs root and a mounted BPF file system"
    build_program
    with_build_lock package_now
}

# Splits an option's comma-separated value into an array. Arguments: the array's name, the option, its value, and the valid choices.
parse_choices() {
    local -n chosen=$1
    local option=$2 value=$3 choice
    shift 3
    IFS=, read -ra chosen <<<"$value,"
    for choice in "${chosen[@]}"; do
        [[ $choice != *' '* && " $* " == *" $choice "* ]] ||
            die "package: unknown value '$choice' for $option: use one or more of $(IFS=,; echo "$*")"
    done
}

# Builds each requested format for each requested architecture. run_package has already parsed the options into variables.
package_now() {
    local began=$SECONDS version architecture format tree
    SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(commit_time)}
    export SOURCE_DATE_EPOCH LC_ALL=C.UTF-8
    version=$(package_version)
    for architecture in "${architectures[@]}"; do
        tree=$TARGET/tree/$architecture
        build_tree "$tree" "$version" "$architecture" "$train"
        for format in "${formats[@]}"; do
            [[ $format != deb ]] || rm -f "$TARGET"/weir_*_"$architecture.deb" # scripts find the package by a wildcard
            "build_$format" "$tree" "$version" "$architecture"
        done
    done
    say "packaging took $((SECONDS - began)) s"
}

report_package() { say "${1#"$ROOT/"}: $(mebibytes "$(stat -c %s "$1")")"; }

mebibytes() { echo "$((($1 + 524288) / 1048576)) MiB"; }

# Prints information about the last commit. Fails if the source tree is not a git clone, even if it lies inside another repository.
# Overriding safe.directory is safe, because the launcher has already checked the tree's owner.
last_commit() {
    GIT_CEILING_DIRECTORIES=$(dirname "$ROOT") git -c safe.directory='*' -C "$ROOT" log -1 --format="$1" 2>/dev/null
}

commit_time() { last_commit %ct || stat -c %Y "$ROOT/pom.xml"; }

# Prints the version, with -SNAPSHOT replaced by ~ and the commit time. Snapshots then sort by commit time, and before their release.
package_version() {
    local version
    version=$(sed -n '0,/<version>/s/.*<version>\(.*\)<\/version>.*/\1/p' "$ROOT/pom.xml")
    echo "${version/-SNAPSHOT/~$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d.%H%M%S)}"
}

set_times() { find "$1" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +; }

# Creates a directory with a command, unless the directory was already created from the same inputs.
# Arguments: the directory, a text that identifies the inputs, and the command.
cached() {
    [[ ! -d $1 || $2 != "$(cat "$1.inputs" 2>/dev/null)" ]] || return 0
    rm -rf "$1" "$1.inputs"
    mkdir -p "$1"
    "${@:3}"
    echo "$2" >"$1.inputs"
}
