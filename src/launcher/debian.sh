# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Downloads Debian packages of any suite and architecture. apt verifies them, but keeps its state in target/debian/, so that this host's
# package lists and packages do not change. Sourced by tree.sh.

# Prints the Debian mirror that this host's apt uses, unless WEIR_DEBIAN_MIRROR names one.
debian_mirror() {
    # shellcheck disable=SC2016 # apt expands it
    printenv WEIR_DEBIAN_MIRROR || apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p
}

# Writes apt's configuration to DIRECTORY/apt.conf and fetches the package lists. Arguments: the suite, the architecture and DIRECTORY.
prepare_debian_apt() {
    local state=$3 mirror
    command -v apt-get >/dev/null || die "downloading packages of Debian $1 needs apt: run this command on Debian or Ubuntu"
    need_packages debian-archive-keyring
    [[ -n $(debian_mirror) ]] || ((EUID != 0)) || update_package_lists
    mirror=$(debian_mirror)
    [[ -n $mirror ]] || die "this host's apt has no Debian mirror: run 'sudo apt-get update', or set WEIR_DEBIAN_MIRROR to the URL of a mirror"
    mkdir -p "$state"/{lists,archives}/partial
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $1 main" >"$state/sources.list"
    cat >"$state/apt.conf" <<-CONF
	#clear APT::Architectures;
	#clear APT::Update;
	APT { Architecture "$2"; Architectures { "$2"; }; Sandbox::User "root"; Default-Release ""; };
	Acquire::Languages "none";
	Dir { State "$state"; State::status "/dev/null"; Cache "$state"; Cache::pkgcache "pkgcache.bin"; };
	Dir::Etc { SourceList "$state/sources.list"; SourceParts "-"; };
	CONF
    apt-get -c "$state/apt.conf" -qq --error-on=any update >&2 || die "apt could not fetch the package lists of Debian $1 for $2 from $mirror"
}

# Unpacks packages without their dependencies. Arguments: the suite, the architecture, the directory, and the packages.
unpack_debian_packages() {
    local state=$TARGET/debian/$1-$2 downloads=$3/downloads
    say "fetching ${*:4} of Debian $1 for $2"
    prepare_debian_apt "$1" "$2" "$state"
    mkdir -p "$downloads"
    (cd "$downloads" && apt-get -c "$state/apt.conf" -qq download "${@:4}" >&2) ||
        die "apt could not fetch ${*:4} of Debian $1 for $2: if Debian has replaced a pinned version, update it in src/launcher/"
    unpack_debian_files "$3" "$downloads"/*.deb
    rm -r "$downloads"
}

# Unpacks package files into a directory with a merged /usr, without running their scripts.
unpack_debian_files() {
    local file
    mkdir -p "$1"/usr/{bin,sbin,lib,lib64}
    ln -sf usr/{bin,sbin,lib,lib64} "$1"
    for file in "${@:2}"; do
        dpkg-deb --fsys-tarfile "$file" | tar -x --keep-directory-symlink -C "$1" || return
    done
}
