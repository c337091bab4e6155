# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the OCI image from the installation tree. Sourced by package.sh. The image has two layers: a base of unpacked Debian packages, and
# the tree. No container registry is needed, and the same package versions give the same bytes.

# The packages of the base layer; apt adds their dependencies. libc-bin has the locale C.UTF-8, external health checks use util-linux, grep
# and sed, diffutils is for `weir setup --diff`, and nftables lets Weir check the host's firewall. Newer Debian releases add the suffix t64
# to libelf1 and libssl3, but apt still accepts the old names.
IMAGE_PACKAGES=(base-files coreutils dash diffutils grep iproute2 libc-bin libelf1 libssl3 nftables sed tini util-linux zlib1g)

IMAGE_NAME=localhost/weir:latest

# Arguments: the installation tree, which stays unchanged, the version and the architecture.
build_image() {
    local work=$TARGET/package-image file=$TARGET/weir-$2-$3.oci.tar base=$TARGET/image-base/$3
    command -v apt-get >/dev/null || die "package: the image is made of Debian packages, so build it on a host with apt"
    need_packages jq=jq
    local IMAGE_PACKAGES=("${IMAGE_PACKAGES[@]}") IMAGE_SOURCES=() state=$TARGET/debian/$JDK_SUITE-$3
    if [[ $(needed_glibc "$1") != "$OLDEST_GLIBC" ]]; then # Debian's OpenJDK needs the libraries of its own suite
        prepare_debian_apt "$JDK_SUITE" "$3" "$state"
        IMAGE_SOURCES=(-o "Dir::Etc::SourceList=$state/sources.list" -o Dir::Etc::SourceParts=-)
        IMAGE_PACKAGES+=(libstdc++6)
    fi
    update_image_base "$base" "$3"
    rm -rf "$work"
    mkdir -p "$work/layout/blobs/sha256"
    cp -a "$1" "$work/root"
    # Remove the default configuration, so that a container fails to start if the user forgot to mount one. Otherwise the container would
    # load the empty default, and so remove all proxies from the running data path.
    rm "$work/root/etc/weir/weir.edn"
    install -m 755 "$ROOT/packaging/container/entrypoint" "$work/root/$PACKAGE_HOME/"
    install -D -m 644 -t "$work/root/usr/share/weir/container" "$ROOT"/packaging/container/{compose.yaml,weir.container}
    chmod -R u=rwX,go=rX "$work/root"
    reproducible_tar "$work/root" "$SOURCE_DATE_EPOCH" | gzip -n >"$work/weir.tar.gz"
    write_image_layout "$work/layout" "$2" "$3" "$base/layer.tar.gz" "$work/weir.tar.gz"
    chmod -R u=rwX,go=rX "$work/layout"
    reproducible_tar "$work/layout" "$SOURCE_DATE_EPOCH" >"$file"
    rm -rf "$work"
    report_package "$file"
}

# Prints an archive of a directory. Arguments: the directory, and the timestamp of all entries.
reproducible_tar() {
    find "$1" -mindepth 1 -printf '%P\0' | LC_ALL=C sort -z |
        tar --create --format=gnu --owner=0 --group=0 --numeric-owner --mtime="@$2" --directory="$1" --no-recursion --null --files-from=-
}

# Writes layer.tar.gz to a directory, unless the layer there has the current package versions. Arguments: the directory and the architecture.
update_image_base() {
    local base=$1 wanted
    mkdir -p "$base"/{lists,archives}/partial
    : >"$base/status"
    image_apt "$@" update || die "apt could not fetch the package lists for $2: see its errors above"
    # Delete earlier downloads first, because --print-uris does not list packages that are already downloaded.
    rm -f "$base"/archives/*.deb
    wanted=$(image_apt "$@" --print-uris install "${IMAGE_PACKAGES[@]}" | cut -d ' ' -f 2 | sort) ||
        die "apt does not offer the image's packages for $2: see its errors above"
    wanted+=$'\n'$(declare -f unpack_image_base unpack_debian_files reproducible_tar)
    [[ ! -e $base/contents || $(<"$base/contents") != "$wanted" ]] || return 0

    say "building the image's base for $2"
    rm -rf "$base/contents" "$base/root"
    image_apt "$@" --download-only install "${IMAGE_PACKAGES[@]}" || die "apt could not fetch the image's packages: see its errors above"
    (umask 022 && unpack_image_base "$base/root" "$base"/archives/*.deb)
    reproducible_tar "$base/root" 0 | gzip -n >"$base/layer.tar.gz" # a fixed time lets all versions of Weir share the layer
    rm -rf "$base/root" "$base"/archives/*.deb
    echo "$wanted" >"$base/contents"
}

# Runs apt-get with this host's sources but with a separate, empty state. Arguments: the state directory, the architecture, and the
# arguments for apt-get.
image_apt() {
    apt-get -qq --no-install-recommends -o "APT::Architecture=$2" -o "APT::Architectures=$2" -o "APT::Sandbox::User=$(id -un)" \
        -o "Dir::State=$1" -o "Dir::State::status=$1/status" -o "Dir::Cache=$1" -o Acquire::Languages=none "${IMAGE_SOURCES[@]}" "${@:3}"
}

# Unpacks packages without running their scripts, which works for any architecture. Arguments: the new root directory, and the packages.
unpack_image_base() {
    local rootfs=$1 package name
    shift
    TAR_OPTIONS='--preserve-permissions --no-same-owner' unpack_debian_files "$rootfs" "$@" || return
    mkdir -p "$rootfs/var/lib/dpkg/status.d"
    for package; do
        name=${package##*/}
        dpkg-deb --field "$package" >"$rootfs/var/lib/dpkg/status.d/${name%%_*}" # vulnerability scanners read the versions here
    done
    rm -rf "$rootfs"/usr/share/{bash-completion,info,lintian,locale,man} "$rootfs"/usr/lib/*/gconv
    find "$rootfs/usr/share/doc" -type f ! -name copyright -delete
    find "$rootfs/usr/share/doc" -xtype l -delete
    find "$rootfs" -type f -perm /6000 -exec chmod ug-s {} +
    mkdir -p "$rootfs"/{run/weir,var/lib/weir,var/log/weir}
    echo 'root:x:0:0:root:/root:/bin/sh' >"$rootfs/etc/passwd"
    echo 'root:x:0:' >"$rootfs/etc/group"
}

# Writes an OCI image layout. Arguments: its directory, the version, the architecture, and the compressed layers from the lowest up.
write_image_layout() {
    local layout=$1 version=$2 architecture=$3 type=application/vnd.oci.image layer layers='' digests=() config manifest
    for layer in "${@:4}"; do
        layers+=$(add_blob "$layout" "$type.layer.v1.tar+gzip" <"$layer")
        digests+=("sha256:$(gzip -dc "$layer" | sha256sum | cut -d ' ' -f 1)")
    done
    config=$(jq -c --arg version "$version" --arg architecture "$architecture" --argjson time "$SOURCE_DATE_EPOCH" '
        .architecture = $architecture | .created = ($time | todate) | .config.Labels["org.opencontainers.image.version"] = $version
        | .rootfs = {type: "layers", diff_ids: $ARGS.positional}' "$ROOT/packaging/container/config.json" --args "${digests[@]}" |
        add_blob "$layout" "$type.config.v1+json")
    manifest=$(jq -cs --arg type "$type.manifest.v1+json" --argjson config "$config" \
        '{schemaVersion: 2, mediaType: $type, config: $config, layers: .}' <<<"$layers")
    add_blob "$layout" "$type.manifest.v1+json" <<<"$manifest" | jq -c --arg name "$IMAGE_NAME" '{schemaVersion: 2, manifests: [
        .annotations = {"org.opencontainers.image.ref.name": $name, "io.containerd.image.name": $name}]}' >"$layout/index.json"
    echo '{"imageLayoutVersion":"1.0.0"}' >"$layout/oci-layout"
    # Docker's classic image store reads this file instead of index.json.
    jq -c --arg name "$IMAGE_NAME" 'def file: "blobs/" + (.digest | sub(":"; "/"));
        [{Config: (.config | file), RepoTags: [$name], Layers: (.layers | map(file))}]' <<<"$manifest" >"$layout/manifest.json"
}

# Stores standard input in a layout, and prints its descriptor. Arguments: the layout's directory and the media type.
add_blob() {
    local blobs=$1/blobs/sha256 digest
    digest=$(tee "$blobs/new" | sha256sum | cut -d ' ' -f 1)
    mv "$blobs/new" "$blobs/$digest"
    printf '{"mediaType":"%s","digest":"sha256:%s","size":%d}\n' "$2" "$digest" "$(stat -c %s "$blobs/$digest")"
}
