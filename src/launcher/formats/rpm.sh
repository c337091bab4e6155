# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the rpm package from the installation tree. Sourced by package.sh.

# shellcheck source=src/launcher/installers.sh
. "${BASH_SOURCE[0]%/*}/../installers.sh"

# Arguments: the installation tree, which stays unchanged, the version and the architecture.
build_rpm() {
    local work=$TARGET/package-rpm processor file
    processor=$(processor_of "$3")
    file=weir-$2-1.$processor.rpm
    need_packages rpmbuild=rpm
    rm -rf "$work" "$TARGET"/weir-*."$processor.rpm" # scripts find the package by a wildcard
    mkdir -p "$work"
    cp -a "$1" "$work/tree"
    [[ ! -d $work/tree/usr/share/zsh ]] || mv "$work"/tree/usr/share/zsh/{vendor-completions,site-functions} # only Debian has the former
    set_times "$work/tree"
    rpm_file_list "$work/tree" >"$work/files"
    with_lifecycle "$ROOT/packaging/rpm/weir.spec" 's/%/%%/g' >"$work/weir.spec"
    # HOME is overridden so that rpmbuild ignores the user's ~/.rpmmacros. The payload uses gzip, which every rpm version can read. File
    # digests use SHA-256 (algorithm 8), which FIPS mode requires.
    HOME=$work TZ=UTC rpmbuild -bb --target "$processor-linux" --define "_topdir $work" --define "_tmppath $work" \
        --define "_rpmdir $TARGET" --define "_rpmfilename $file" --define "_binary_payload w$GZIP_LEVEL.gzdio" \
        --define '_binary_filedigest_algorithm 8' --define '_buildhost reproducible' --define 'use_source_date_epoch_as_buildtime 1' \
        --define "weir_tree $work/tree" --define "weir_files $work/files" --define "weir_version $2" \
        --define "weir_libraries glibc >= $(needed_glibc "$1") $(needed_libraries "$1" | sed 's/$/()(64bit)/' | xargs)" \
        --define "weir_maintainer $(package_maintainer)" --define "weir_date $(LC_ALL=C date -u -d "@$SOURCE_DATE_EPOCH" '+%a %b %d %Y')" \
        "$work/weir.spec" >"$TARGET/rpmbuild.log" 2>&1 || die "rpmbuild failed: see $TARGET/rpmbuild.log"
    rm -rf "$work"
    report_package "$TARGET/$file"
}

# Prints the spec's file list for a tree. The package owns only the directories that are named weir or lie below one, because the others
# belong to other packages.
rpm_file_list() {
    find "$1" -type d -printf '%P/\n' -o -printf '%P\n' | LC_ALL=C sort | while IFS= read -r path; do
        case /$path in
            */weir/ | */weir/*/) echo "%dir \"/${path%/}\"" ;;
            */) ;;
            /etc/*) echo "%config(noreplace) \"/$path\"" ;;
            /usr/share/doc/weir/copyright) echo "%license \"/$path\"" ;;
            *) echo "\"/$path\"" ;;
        esac
    done
}
