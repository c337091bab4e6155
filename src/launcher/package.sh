# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the packages: one installation tree for each architecture, and each format from that tree. Sourced by weir. The build is
# reproducible for the same commit and tools: all timestamps are those of the commit, and all lists are sorted.
#
# A file in formats/ defines build_FORMAT TREE VERSION ARCHITECTURE. That function installs its own tools, leaves the tree unchanged, and
# writes one file to target/.

for format_script in "$(dirname "${BASH_SOURCE[0]}")"/formats/*.sh; do
    # shellcheck source=/dev/null # the linter checks each of these files by itself
    . "$format_script"
done

PACKAGE_FORMATS=(deb rpm tarball image)
PACKAGE_ARCHITECTURES=(amd64 arm64)
PACKAGING_PACKAGES=(strip=binutils git=git)

# The Java modules that the node uses. jdk.crypto.ec is for TLS, and jdk.zipfs for the dashboard's files.
JAVA_MODULES=java.base,java.logging,java.management,java.naming,java.xml,jdk.crypto.ec,jdk.management,jdk.net,jdk.unsupported,jdk.zipfs

# Where the package installs its Java runtime and its architecture-independent jars.
HOME_OF_PACKAGE=usr/lib/weir
JARS_OF_PACKAGE=usr/share/weir/lib

# The list of archived classes. It is committed because timers and threads can make two training runs load different classes.
ARCHIVED_CLASSES=packaging/archive.classes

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

host_architecture() { uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/'; }

# Uses the options that run_package has parsed.
package_now() {
    local began=$SECONDS version architecture format tree
    SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(commit_time)}
    export SOURCE_DATE_EPOCH LC_ALL=C.UTF-8
    version=$(package_version)
    for architecture in "${architectures[@]}"; do
        [[ $architecture == "$(host_architecture)" ]] || die "package: cannot build for $architecture on this host"
        tree=$TARGET/tree/$architecture
        build_tree "$tree" "$version"
        for format in "${formats[@]}"; do
            [[ $format != deb ]] || rm -f "$TARGET"/weir_*_"$architecture.deb" # scripts find the package by a wildcard
            "build_$format" "$tree" "$version" "$architecture"
        done
    done
    say "packaging took $((SECONDS - began)) s"
}

# The runtime, the jars and the class archive take nearly all the time, so they are kept in TREE.program until one of their inputs changes.
build_tree() {
    local tree=$1 program=$1.program inputs
    inputs=$(program_checksum "$2")
    if [[ -n $train || $inputs != "$(cat "$program.inputs" 2>/dev/null)" ]]; then
        say "building the installation tree"
        rm -rf "$program" "$program.inputs"
        mkdir -p "$program/$HOME_OF_PACKAGE"
        link_runtime "$program/$HOME_OF_PACKAGE/runtime"
        copy_program "$program" "$2"
        set_times "$program"
        train_package "$program"
        [[ -z $train ]] || update_archived_classes
        archive_classes "$program"
        warn_of_stale_classes
        program_checksum "$2" >"$program.inputs"
    fi
    rm -rf "$tree"
    cp -a "$program" "$tree"
    copy_support_files "$tree" "$2"
    chmod -R u=rwX,go=rX "$tree" # the modes must not depend on the umask
    set_times "$tree"
    say "installed size: $(mebibytes "$(du -sb "$tree" | cut -f 1)")," \
        "including $(mebibytes "$(du -sb "$tree/$HOME_OF_PACKAGE/runtime" | cut -f 1)") for Java and" \
        "$(mebibytes "$(stat -c %s "$tree/$HOME_OF_PACKAGE/weir.jsa")") for its class archive"
}

program_checksum() {
    {
        echo "$1 $SOURCE_DATE_EPOCH ${JVM_OPTIONS[*]}"
        find "$TARGET"/{classes,lib,classpath.runtime} "$ROOT"/src/launcher/*.sh "$ROOT/$ARCHIVED_CLASSES" "$JAVA_HOME/release" \
            -type f -exec sha256sum {} + | sort
    } | sha256sum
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
}

copy_support_files() {
    local tree=$1 made=$TARGET/package-files page
    rm -rf "$made"
    "$JAVA_HOME/bin/java" --enable-native-access=ALL-UNNAMED "-Dweir.package.version=$2" -cp "$(runtime_class_path)" \
        io.weir.cli.local.PackageFiles "$made" "$ROOT/packaging/weir.edn"
    install -D -m 755 "$ROOT/packaging/weir" "$tree/usr/bin/weir"
    install -m 755 "$ROOT/packaging/own-pins" "$ROOT/packaging/move-logs" "$tree/$HOME_OF_PACKAGE/"
    install -D -m 755 "$ROOT/cluster-config/weir-ready" "$tree/usr/bin/weir-ready"
    install -D -m 755 "$ROOT/cluster-config/weir-vips" "$tree/usr/lib/weir/weir-vips"
    install -D -m 644 "$ROOT/packaging/systemd/weir.service" "$tree/usr/lib/systemd/system/weir.service"
    install -D -m 644 "$ROOT/packaging/systemd/weir.sysusers" "$tree/usr/lib/sysusers.d/weir.conf"
    install -D -m 644 "$made/weir.edn" "$tree/etc/weir/weir.edn"
    install -D -m 644 "$made/tables" "$tree/$HOME_OF_PACKAGE/tables"
    cat "$ROOT/packaging/weir.bash" >>"$made/weir.bash"
    install -D -m 644 "$made/weir.bash" "$tree/usr/share/bash-completion/completions/weir"
    install -D -m 644 "$ROOT/packaging/weir.zsh" "$tree/usr/share/zsh/vendor-completions/_weir"
    install -D -m 644 -t "$tree/usr/share/weir/prometheus" "$ROOT/packaging/prometheus/weir.rules.yml"
    install -D -m 644 -t "$tree/usr/share/weir/grafana" "$ROOT/packaging/grafana/weir.json"
    install -D -m 644 -t "$tree/usr/share/doc/weir/examples" "$ROOT"/cluster-config/*.{edn,conf}
    install -D -m 644 -t "$tree/usr/share/doc/weir" "$ROOT/packaging/debian/copyright" "$ROOT"/{README,CONTRIBUTING,SECURITY}.md
    install -D -m 644 -t "$tree/usr/share/doc/weir/docs" "$ROOT"/docs/*
    for page in "$made"/*.[58]; do
        install -D -m 644 "$page" "$tree/usr/share/man/man${page##*.}/${page##*/}"
    done
    gzip -9n "$tree"/usr/share/man/man[58]/*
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
