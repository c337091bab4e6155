# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the tarball: one directory with the installation tree and install.sh. Sourced by package.sh.

# shellcheck source=src/launcher/installers.sh
. "${BASH_SOURCE[0]%/*}/../installers.sh"

# Arguments: the installation tree, which stays unchanged, the version and the architecture.
build_tarball() {
    local work=$TARGET/package-tarball name=weir-$2-linux-$3 processor
    local root=$work/$name list=/usr/lib/weir/tarball-files
    processor=$(processor_of "$3")
    rm -rf "$work" "$TARGET"/weir-*-linux-"$3.tar.gz" # scripts find the tarball by a wildcard
    mkdir -p "$work"
    cp -a "$1" "$root"
    with_lifecycle "$ROOT/packaging/tarball/install.sh" |
        sed "s/@VERSION@/$2/; s/@PROCESSOR@/$processor/; s/@GLIBC@/$(needed_glibc "$1")/; s/@LIBRARIES@/$(needed_libraries "$1" | xargs)/" >"$root/install.sh"
    chmod 755 "$root/install.sh"
    cp "$root/install.sh" "$root/usr/lib/weir/" # so that Weir can be removed without the tarball
    # Write the list of files, in the order in which install.sh installs them. The list names itself first, so that install.sh can recognize
    # even an interrupted installation by that file. The configuration is not listed, because it is never replaced or removed.
    { echo "$list" && find "$root/usr" ! -type d -printf '/usr/%P\n' | LC_ALL=C sort; } >"$work/list"
    mv "$work/list" "$root$list"
    tar --create --directory "$work" --format=gnu --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner \
        --mode=u=rwX,go=rX,a-s "$name" | gzip -n "-$GZIP_LEVEL" >"$TARGET/$name.tar.gz"
    rm -rf "$work"
    report_package "$TARGET/$name.tar.gz"
}
