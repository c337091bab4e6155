# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the Debian package from the installation tree. Sourced by package.sh.

# shellcheck source=src/launcher/installers.sh
. "${BASH_SOURCE[0]%/*}/../installers.sh"

# Arguments: the installation tree, which stays unchanged, the version and the architecture.
build_deb() {
    local root=$TARGET/package-deb file=$TARGET/weir_$2_$3.deb
    rm -rf "$root"
    cp -a "$1" "$root"
    install -D -m 644 "$ROOT/packaging/debian/lintian-overrides" "$root/usr/share/lintian/overrides/weir"
    describe_package "$root" "$2" "$3"
    set_times "$root"
    # xz would save a sixth of the bytes and take twice as long to unpack. lintian refuses zstd.
    dpkg-deb --root-owner-group -Zgzip -z"$GZIP_LEVEL" --build "$root" "$file" >/dev/null
    rm -rf "$root"
    report_package "$file"
}

describe_package() {
    local root=$1 version=$2 architecture=$3 maintainer script control
    maintainer=$(package_maintainer)
    printf 'weir (%s) unstable; urgency=medium\n\n  * Changes: CHANGELOG.md of the source.\n\n -- %s  %s\n' "$version" "$maintainer" \
        "$(date -u -R -d "@$SOURCE_DATE_EPOCH")" | gzip -9n >"$root/usr/share/doc/weir/changelog.gz"
    install -d -m 755 "$root/DEBIAN"
    for script in preinst postinst prerm postrm; do
        with_lifecycle "$ROOT/packaging/debian/$script" >"$root/DEBIAN/$script"
        chmod 755 "$root/DEBIAN/$script"
    done
    install -m 644 "$ROOT/packaging/debian/conffiles" "$root/DEBIAN/"
    control=$(<"$ROOT/packaging/debian/control")
    control=${control/@VERSION@/"$version"}
    control=${control/@ARCHITECTURE@/"$architecture"}
    control=${control/@GLIBC@/"$(needed_glibc "$root")"}
    [[ $(needed_libraries "$root") != *libstdc++* ]] || control=${control/zlib1g/zlib1g, libstdc++6}
    control=${control/@MAINTAINER@/"$maintainer"}
    echo "${control/@SIZE@/"$(installed_size "$root")"}" >"$root/DEBIAN/control"
    (cd "$root" && find . -path ./DEBIAN -prune -o -type f -printf '%P\0' | sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"
    chmod -R u=rwX,go=rX "$root" # the modes must not depend on the umask
}

# Prints the installed size in KiB by Debian's rule, which does not depend on the file system: a directory counts as 1 KiB.
installed_size() {
    find "$1" -path "$1/DEBIAN" -prune -o -printf '%y %s\n' |
        awk '{ size += $1 == "f" ? int(($2 + 1023) / 1024) : 1 } END { print size }'
}
