#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Installs, upgrades or removes Weir on a host with systemd, in the same places as the .deb and the .rpm. See the function usage.
set -e
. packaging/lifecycle.sh
retry_advice="run install.sh again"

export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8
umask 022
version=@VERSION@
processor=@PROCESSOR@
unpacked=$(dirname "$(readlink -f "$0")")

die() {
    echo "weir: $*" >&2
    exit 1
}

refuse_if_installed_otherwise() {
    # shellcheck disable=SC2016 # dpkg-query expands it
    case $(dpkg-query -W -f '${db:Status-Status}' weir 2>/dev/null) in
        '' | not-installed) ;;
        config-files) die "dpkg still manages /etc/weir for a removed package: save that directory, then run 'apt purge weir'" ;;
        *) die "Weir is installed as a Debian package: upgrade or remove it with apt" ;;
    esac
    ! rpm --quiet --query weir 2>/dev/null || die "Weir is installed as an rpm package: upgrade or remove it with dnf"
    [ -e "$tarball_files" ] || [ ! -e /usr/bin/weir ] || die "/usr/bin/weir was not installed from a tarball: remove that installation first"
}

check_requirements() {
    [ "$(uname -m)" = "$processor" ] || die "this tarball is for $processor, but this host is $(uname -m): use the tarball for this architecture"
    glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null || true)
    printf '%s\n' 'glibc @GLIBC@' "$glibc" | sort --version-sort --check=quiet ||
        die "this host has ${glibc:-no glibc}: use a system with glibc @GLIBC@ or newer"
    missing=
    for program in systemctl systemd-sysusers ip arping; do
        command -v "$program" >/dev/null || missing="$missing $program"
    done
    libraries='@LIBRARIES@'
    for library in $libraries; do
        ldconfig -p | grep -qF "$library " || missing="$missing $library"
    done
    [ -z "$missing" ] || die "this host lacks$missing: install the packages that provide them, then run install.sh again"
}

# Copies each file to DESTINATION.weir-new first, so that a full disk or an incomplete tarball leaves the installed files unchanged.
stage_files() {
    while read -r file; do
        mkdir -p "${file%/*}" &&
            cp --no-dereference --remove-destination --preserve=timestamps "$unpacked$file" "$file.weir-new" || return
        [ -L "$file.weir-new" ] || chmod u=rwX,go=rX "$file.weir-new" || return # the tarball may have been unpacked with another umask
    done <"$unpacked$tarball_files"
}

discard_staged_files() { sed 's/$/.weir-new/' "$unpacked$tarball_files" | delete_files; }

# Installs each FILE.weir-new by renaming it to FILE. Do not write into FILE itself: the running process still uses the old contents, and so
# does the rollback copy in /usr/lib/weir-previous, which consists of hard links.
replace_files() {
    [ ! -e "$tarball_files" ] || grep -vxFf "$unpacked$tarball_files" "$tarball_files" | delete_files
    while read -r file; do
        mv --no-target-directory "$file.weir-new" "$file"
    done <"$unpacked$tarball_files"
    mkdir -p /etc/weir
    [ -e /etc/weir/weir.edn ] || [ -L /etc/weir/weir.edn ] || install -m 644 "$unpacked/etc/weir/weir.edn" /etc/weir/
    ! command -v restorecon >/dev/null || restorecon -f "$tarball_files" || true # it fails if SELinux has no policy
    sync --file-system /usr/lib/weir
}

# Deletes the files listed on standard input. Also deletes Weir's own directories if they become empty.
delete_files() {
    while read -r file; do
        rm -f "$file"
        while file=${file%/*} && case $file/ in */weir/*) rmdir "$file" 2>/dev/null ;; *) false ;; esac; do :; done
    done
}

install_or_upgrade() {
    [ -e "$unpacked$tarball_files" ] || die "$unpacked has no files to install: unpack the tarball, and run its install.sh"
    check_requirements
    action=install
    [ ! -e "$tarball_files" ] || action=upgrade
    trap discard_staged_files EXIT
    trap 'exit 1' HUP INT TERM
    stage_files || die "nothing was installed, because a file could not be copied: fix the error above, then run install.sh again"
    if [ "$action" = upgrade ]; then
        keep_running_version
        find "$previous" -name '*.weir-new' -delete 2>/dev/null || true
    fi
    replace_files
    trap - EXIT
    create_user_and_key
    [ "$action" = upgrade ] || enable_service
    activate_service "$action"
    echo "weir: version $version is installed"
}

remove() {
    stop_and_detach
    disable_service
    delete_files <"$tarball_files"
    clean_up_after_removal
}

usage() {
    echo "usage: install.sh            install Weir, or upgrade it; an existing /etc/weir/weir.edn is kept"
    echo "       install.sh --remove   remove Weir, but keep its configuration, keys, state and logs"
    echo "       install.sh --purge    remove Weir with its configuration, keys, state, logs and user"
}

case $* in
    '' | --remove | --purge) ;;
    -h | --help) usage && exit ;;
    *) usage >&2 && exit 2 ;;
esac
[ "$(id -u)" = 0 ] || die "install.sh needs root: run it with sudo"
refuse_if_installed_otherwise
case $* in
    '') install_or_upgrade ;;
    --remove)
        [ -e "$tarball_files" ] || die "Weir is not installed, so there is nothing to remove"
        remove
        echo "weir: removed; /etc/weir, /var/lib/weir and /var/log/weir are kept"
        ;;
    --purge)
        [ ! -e "$tarball_files" ] || remove
        purge
        ;;
esac
