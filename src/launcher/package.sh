# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the Debian package: the node, a trimmed Java runtime, a class archive, and the files in packaging/. Sourced by weir. The build is
# reproducible for the same commit and tools: all timestamps are those of the commit, and all lists are sorted.

# shellcheck source=src/launcher/formats/deb.sh
. "$(dirname "${BASH_SOURCE[0]}")/formats/deb.sh"

PACKAGING_PACKAGES=(strip=binutils git=git)

# The Java modules that the node uses. jdk.crypto.ec is for TLS, and jdk.zipfs for the dashboard's files.
JAVA_MODULES=java.base,java.logging,java.management,java.naming,java.xml,jdk.crypto.ec,jdk.management,jdk.net,jdk.unsupported,jdk.zipfs

# Where the package installs its Java runtime and its architecture-independent jars.
HOME_OF_PACKAGE=usr/lib/weir
JARS_OF_PACKAGE=usr/share/weir/lib

# The list of archived classes. It is committed because timers and threads can make two training runs load different classes.
ARCHIVED_CLASSES=packaging/archive.classes

run_package() {
    [[ -z $* || $* == --train ]] || die "package: unknown argument '$*': the only option is --train"
    need_packages "${RUNTIME_PACKAGES[@]}" "${BUILD_PACKAGES[@]}" "${PACKAGING_PACKAGES[@]}"
    find_java
    mount_bpffs
    [[ $* != --train ]] || can_run_node || die "package: --train runs a node, which needs root and a mounted BPF file system"
    build_program
    with_build_lock package_now "$@"
}

package_now() {
    local began=$SECONDS version architecture
    local root=$TARGET/package
    SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(commit_time)}
    export SOURCE_DATE_EPOCH LC_ALL=C.UTF-8
    version=$(package_version)
    architecture=$(dpkg --print-architecture)
    say "building the package"
    rm -rf "$root" "$TARGET"/weir_*.deb
    mkdir -p "$root/$HOME_OF_PACKAGE"
    link_runtime "$root/$HOME_OF_PACKAGE/runtime"
    copy_program "$root" "$version"
    copy_support_files "$root" "$version"
    set_times "$root"
    train_package "$root"
    [[ ${1:-} != --train ]] || update_archived_classes
    archive_classes "$root"
    warn_of_stale_classes
    chmod -R u=rwX,go=rX "$root" # the modes must not depend on the umask
    set_times "$root"
    build_deb "$root" "$version" "$architecture"
    say "installed size: $(mebibytes "$(du -sb "$root" | cut -f 1)")," \
        "including $(mebibytes "$(du -sb "$root/$HOME_OF_PACKAGE/runtime" | cut -f 1)") for Java and" \
        "$(mebibytes "$(stat -c %s "$root/$HOME_OF_PACKAGE/weir.jsa")") for its class archive; $((SECONDS - began)) s"
    rm -rf "$root"
}

report_package() { say "${1#"$ROOT/"}: $(mebibytes "$(stat -c %s "$1")")"; }

mebibytes() { echo "$((($1 + 524288) / 1048576)) MiB"; }

# Prints information about the last commit. Fails if the source tree is not a git clone, even if it lies inside another repository.
# Overriding safe.directory is safe, because the launcher has already checked the tree's owner.
last_commit() {
    GIT_CEILING_DIRECTORIES=$(dirname "$ROOT") git -c safe.directory='*' -C "$ROOT" log -1 --format="$1" 2>/dev/null
}

commit_time() { last_commit %ct || stat -c %Y "$ROOT/pom.xml"; }

# A snapshot version sorts before its release, and after the snapshots of earlier commits.
package_version() {
    local version
    version=$(sed -n '0,/<version>/s/.*<version>\(.*\)<\/version>.*/\1/p' "$ROOT/pom.xml")
    echo "${version/-SNAPSHOT/~$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d.%H%M%S)}"
}

set_times() { find "$1" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +; }

link_runtime() {
    "$JAVA_HOME/bin/jlink" --add-modules "$JAVA_MODULES" --strip-debug --no-header-files --no-man-pages --output "$1" >/dev/null
    rm -f "$1"/bin/{keytool,rmiregistry,jrunscript} "$1/lib/classlist" "$1/lib/jrt-fs.jar"
    find "$1/lib" -name '*.so' -exec strip --strip-unneeded {} +
    strip --strip-unneeded "$1/bin/java" "$1/lib/jexec" "$1/lib/jspawnhelper"
    chmod -R u+w,go-w "$1"
}

# A jar records the order and the timestamps of its entries, so both are fixed to make the build reproducible.
copy_program() {
    local home=$1/$HOME_OF_PACKAGE lib=$1/$JARS_OF_PACKAGE jars
    mkdir -p "$lib"
    (cd "$TARGET/classes" && find . -type f | sort | sed 's/^\.\///') >"$TARGET/jar.files"
    (cd "$TARGET/classes" && "$JAVA_HOME/bin/jar" --create --no-compress --file "$lib/weir.jar" \
        --date "$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y-%m-%dT%H:%M:%SZ)" "@$TARGET/jar.files")
    mapfile -t jars < <(libraries)
    cp "${jars[@]/#*\//$TARGET/lib/}" "$lib/"
    (IFS=:; jars=("${jars[@]/#*\///$JARS_OF_PACKAGE/}")
     printf '%s\n' "${JVM_OPTIONS[@]}" "-XX:SharedArchiveFile=/$HOME_OF_PACKAGE/weir.jsa" -Xlog:disable '-Xlog:all=warning,cds*=off,aot*=off,os+container=off:stderr' \
         "-Dweir.package.version=$2" -cp "/$JARS_OF_PACKAGE/weir.jar:${jars[*]}") >"$home/java.options"
    install -m 755 "$ROOT/packaging/own-pins" "$ROOT/packaging/move-logs" "$home/"
}

copy_support_files() {
    local root=$1 made=$TARGET/package-files page
    rm -rf "$made"
    "$JAVA_HOME/bin/java" --enable-native-access=ALL-UNNAMED "-Dweir.package.version=$2" -cp "$(runtime_class_path)" \
        io.weir.cli.local.PackageFiles "$made" "$ROOT/packaging/weir.edn"
    install -D -m 755 "$ROOT/packaging/weir" "$root/usr/bin/weir"
    install -D -m 755 "$ROOT/cluster-config/weir-ready" "$root/usr/bin/weir-ready"
    install -D -m 755 "$ROOT/cluster-config/weir-vips" "$root/usr/lib/weir/weir-vips"
    install -D -m 644 "$ROOT/packaging/systemd/weir.service" "$root/usr/lib/systemd/system/weir.service"
    install -D -m 644 "$ROOT/packaging/systemd/weir.sysusers" "$root/usr/lib/sysusers.d/weir.conf"
    install -D -m 644 "$made/weir.edn" "$root/etc/weir/weir.edn"
    install -D -m 644 "$made/tables" "$root/$HOME_OF_PACKAGE/tables"
    cat "$ROOT/packaging/weir.bash" >>"$made/weir.bash"
    install -D -m 644 "$made/weir.bash" "$root/usr/share/bash-completion/completions/weir"
    install -D -m 644 "$ROOT/packaging/weir.zsh" "$root/usr/share/zsh/vendor-completions/_weir"
    install -D -m 644 -t "$root/usr/share/weir/prometheus" "$ROOT/packaging/prometheus/weir.rules.yml"
    install -D -m 644 -t "$root/usr/share/weir/grafana" "$ROOT/packaging/grafana/weir.json"
    install -D -m 644 -t "$root/usr/share/doc/weir/examples" "$ROOT"/cluster-config/*.{edn,conf}
    install -D -m 644 -t "$root/usr/share/doc/weir" "$ROOT/packaging/debian/copyright" "$ROOT"/{README,CONTRIBUTING,SECURITY}.md
    install -D -m 644 -t "$root/usr/share/doc/weir/docs" "$ROOT"/docs/*
    for page in "$made"/*.[58]; do
        install -D -m 644 "$page" "$root/usr/share/man/man${page##*.}/${page##*/}"
    done
    gzip -9n "$root"/usr/share/man/man[58]/*
}

# Creates the class archive with the package's own Java runtime. The JVM validates the archive against the sizes and timestamps of the jars,
# so the caller must set the timestamps first. Unlike in the source tree, classes are not linked ahead of time, because that is not
# reproducible.
archive_classes() {
    local path
    path=$(packaged_class_path "$1")
    # The archive records the jar paths as given here, so they must not include the location of the tree.
    (cd "$1" && dump_archive "$HOME_OF_PACKAGE/runtime" "${path//"$1/"/}" "$ROOT/$ARCHIVED_CLASSES" "$HOME_OF_PACKAGE/weir.jsa") ||
        die "Java could not archive its classes: see $TARGET/archive.log"
}

# The training also runs without --train, to prove that the trimmed runtime has everything the program needs.
train_package() {
    record_classes "$1/$HOME_OF_PACKAGE/runtime" "$(packaged_class_path "$1")" ||
        die "the packaged program failed in its training run: see $TARGET/training.log"
}

update_archived_classes() {
    trained_classes >"$ROOT/$ARCHIVED_CLASSES"
    say "wrote $ARCHIVED_CLASSES: commit it"
}

# Prints the classes of the last training run. Constant pool entries (@cp) are omitted, because they change whenever a class changes.
# Lambdas for picocli's interfaces are omitted too: picocli has an old class file version, and one such lambda would keep all other
# implementations of the interface out of the archive.
trained_classes() { grep -v -e '^@cp' -e '^@lambda-proxy.*)Lpicocli/' "$TARGET/archive.classes" | sort -u; }

# A stale list is only a warning, because the JVM loads the missing classes from the jars.
warn_of_stale_classes() {
    local missing
    missing=$(trained_classes | comm -23 - "$ROOT/$ARCHIVED_CLASSES" | wc -l)
    ((missing * 20 < $(wc -l <"$ROOT/$ARCHIVED_CLASSES"))) ||
        say "the node will start slower, because $ARCHIVED_CLASSES lacks $missing of its classes: run 'sudo ./weir package --train'"
}

packaged_class_path() {
    local path
    path=$(tail -n 1 "$1/$HOME_OF_PACKAGE/java.options")
    echo "${path//\/$JARS_OF_PACKAGE/$1/$JARS_OF_PACKAGE}"
}
