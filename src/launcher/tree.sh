# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the installation tree that all package formats share: the node, a trimmed Java runtime, libbpf, a class archive, and the files in
# packaging/. Sourced by package.sh.
#
#   target/tree/ARCHITECTURE      the tree. The directories beside it hold its parts, which are reused until their inputs change

# shellcheck source=src/launcher/debian.sh
. "${BASH_SOURCE[0]%/*}/debian.sh"
# shellcheck source=src/launcher/elf.sh
. "${BASH_SOURCE[0]%/*}/elf.sh"
# shellcheck source=src/launcher/runtime.sh
. "${BASH_SOURCE[0]%/*}/runtime.sh"

# Debian 12's build of libbpf, which needs only glibc 2.28 on both architectures. Newer builds need a newer glibc.
LIBBPF_SUITE=bookworm
LIBBPF_VERSION=1:1.1.2-0+deb12u1

# Where the package installs its Java runtime, its architecture-independent jars and its libbpf.
PACKAGE_HOME=usr/lib/weir
JARS_OF_PACKAGE=usr/share/weir/lib
PACKAGE_LIBBPF=$PACKAGE_HOME/libbpf.so.1

# The classes to put into the JVM's class data sharing (CDS) archive, which speeds up the start. The list comes from a training run, which
# runs Weir and records the classes that it loads. Two runs can load different classes, so the list is committed to keep builds
# reproducible.
ARCHIVED_CLASSES=packaging/archive.classes

# Builds the installation tree in directory $1, for version $2 and architecture $3. If $4 is not empty, also rewrites the file
# $ARCHIVED_CLASSES.
build_tree() {
    local tree=$1 version=$2 ARCHITECTURE=$3 train=$4 JDK EMULATED
    choose_jdk "$tree"
    cached "$tree.runtime" "$(runtime_checksum)" link_runtime "$tree.runtime"
    cached "$tree.libbpf" "$LIBBPF_VERSION" fetch_libbpf "$tree.libbpf"
    [[ -z $train ]] || rm -rf "$tree.program"
    cached "$tree.program" "$(program_checksum "$version")" assemble_program "$tree" "$version" "$train"
    rm -rf "$tree"
    cp -a "$tree.program" "$tree"
    copy_support_files "$tree" "$version"
    require_portable "$tree"
    chmod -R u=rwX,go=rX "$tree" # the modes must not depend on the umask
    set_times "$tree"
    say "installed size for $ARCHITECTURE: $(mebibytes "$(du -sb "$tree" | cut -f 1)")," \
        "including $(mebibytes "$(du -sb "$tree/$PACKAGE_HOME/runtime" | cut -f 1)") for Java and" \
        "$(mebibytes "$(stat -c %s "$tree/$PACKAGE_HOME/weir.jsa")") for its class archive"
}

# Nothing is downloaded if this host has the right version installed.
fetch_libbpf() {
    local from=/ library
    library=usr/lib/$(processor_of "$ARCHITECTURE")-linux-gnu/libbpf.so.1
    if [[ $(dpkg-query -W -f '${Version}' "libbpf1:$ARCHITECTURE" 2>/dev/null) != "$LIBBPF_VERSION" || ! -e /$library ]]; then
        from=$1/package
        unpack_debian_packages "$LIBBPF_SUITE" "$ARCHITECTURE" "$from" "libbpf1=$LIBBPF_VERSION"
    fi
    cp -L "$from/$library" "$1/"
}

program_checksum() {
    {
        echo "$1 $SOURCE_DATE_EPOCH ${JVM_OPTIONS[*]} $(runtime_checksum)"
        find "$TARGET"/{classes,lib,classpath.runtime} "$ROOT"/src/launcher/{tree,archive}.sh "$ROOT/$ARCHIVED_CLASSES" \
            -type f -exec sha256sum {} + | sort
    } | sha256sum
}

# Puts the Java runtime, the jars, libbpf and the CDS archive into the directory "$1.program". This is the slow part of build_tree. $2 is
# the version. If $3 is not empty, also rewrites the file $ARCHIVED_CLASSES.
assemble_program() {
    local program=$1.program
    say "building the installation tree for $ARCHITECTURE"
    install -D -m 644 "$1.libbpf/libbpf.so.1" "$program/$PACKAGE_LIBBPF"
    cp -a "$1.runtime/runtime" "$program/$PACKAGE_HOME/"
    copy_program "$program" "$2"
    set_times "$program"
    if [[ -z $EMULATED ]]; then # qemu's user mode does not pass BPF system calls on
        train_package "$program"
        [[ -z $3 ]] || update_archived_classes
        warn_of_stale_classes
    elif [[ -n $3 ]]; then
        die "package: --train needs a JDK that runs without emulation: unset WEIR_JDK_${ARCHITECTURE^^}"
    fi
    archive_classes "$program"
}

# A jar records the order and the timestamps of its entries, so both are fixed to make the build reproducible.
copy_program() {
    local home=$1/$PACKAGE_HOME lib=$1/$JARS_OF_PACKAGE jars
    mkdir -p "$lib"
    (cd "$TARGET/classes" && find . -type f | sort | sed 's/^\.\///') >"$TARGET/jar.files"
    (cd "$TARGET/classes" && "$JAVA_HOME/bin/jar" --create --no-compress --file "$lib/weir.jar" \
        --date "$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y-%m-%dT%H:%M:%SZ)" "@$TARGET/jar.files")
    mapfile -t jars < <(libraries)
    cp "${jars[@]/#*\//$TARGET/lib/}" "$lib/"
    (IFS=:; jars=("${jars[@]/#*\///$JARS_OF_PACKAGE/}")
     printf '%s\n' "${JVM_OPTIONS[@]}" "-XX:SharedArchiveFile=/$PACKAGE_HOME/weir.jsa" -Xlog:disable '-Xlog:all=warning,cds*=off,aot*=off,os+container=off:stderr' \
         "-Dweir.package.version=$2" "-Dweir.libbpf=/$PACKAGE_LIBBPF" -cp "/$JARS_OF_PACKAGE/weir.jar:${jars[*]}") >"$home/java.options"
}

copy_support_files() {
    local tree=$1 made=$TARGET/package-files page
    rm -rf "$made"
    "$JAVA_HOME/bin/java" --enable-native-access=ALL-UNNAMED "-Dweir.package.version=$2" -cp "$(runtime_class_path)" \
        io.weir.cli.local.PackageFiles "$made" "$ROOT/packaging/weir.edn"
    install -D -m 755 "$ROOT/packaging/weir" "$tree/usr/bin/weir"
    install -m 755 "$ROOT/packaging/own-pins" "$ROOT/packaging/move-logs" "$tree/$PACKAGE_HOME/"
    install -D -m 644 -t "$tree/usr/share/weir/selinux" "$ROOT/cluster-config/weir-keepalived.cil"
    install -D -m 755 "$ROOT/packaging/restore-addresses" "$tree/usr/lib/NetworkManager/dispatcher.d/50-weir"
    install -D -m 644 "$ROOT/packaging/network-manager.conf" "$tree/usr/lib/NetworkManager/conf.d/50-weir.conf"
    # SELinux lets keepalived run scripts only from /usr/libexec/keepalived. The scripts are also installed at two other paths, which
    # existing keepalived configurations use.
    install -D -m 755 -t "$tree/usr/libexec/keepalived" "$ROOT"/cluster-config/weir-{ready,vips}
    install -D -m 755 "$ROOT/cluster-config/weir-ready" "$tree/usr/bin/weir-ready"
    install -D -m 755 "$ROOT/cluster-config/weir-vips" "$tree/usr/lib/weir/weir-vips"
    install -D -m 755 -t "$tree/usr/lib/weir/clouds" "$ROOT"/packaging/clouds/*
    install -D -m 644 "$ROOT/packaging/systemd/weir.service" "$tree/usr/lib/systemd/system/weir.service"
    install -D -m 644 "$ROOT/packaging/systemd/keepalived.conf" "$tree/usr/lib/systemd/system/keepalived.service.d/weir.conf"
    install -D -m 644 "$ROOT/packaging/systemd/weir.sysusers" "$tree/usr/lib/sysusers.d/weir.conf"
    install -D -m 644 "$made/weir.edn" "$tree/etc/weir/weir.edn"
    install -D -m 644 "$made/tables" "$tree/$PACKAGE_HOME/tables"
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

# Creates the class data sharing (CDS) archive weir.jsa with the package's own Java runtime. The JVM uses the archive only if the sizes and
# timestamps of the jars are unchanged, so the caller must set the timestamps first. Do not add -XX:+AOTClassLinking, which build.sh uses:
# it makes the archive differ from build to build.
archive_classes() {
    local path copy runtime=$1/$PACKAGE_HOME/runtime
    if [[ -n $EMULATED ]]; then
        emulate_tool "$runtime" java "$1.emulated"
        runtime=$1.emulated
    fi
    path=$(packaged_class_path "$1")
    # Work on copies of the jars in a tmpfs, to keep weir.jsa reproducible. Java keeps open jars in a HashMap, hashed by inode number. If
    # many numbers collide, the map runs additional code, and the JVM then writes a different weir.jsa. tmpfs numbers its files
    # consecutively, so they never collide.
    copy=$(mktemp -d /dev/shm/weir-jars.XXXXXX) || die "package: cannot create a directory in /dev/shm: mount a tmpfs there"
    (
        trap 'rm -rf "$copy"' EXIT # also after Ctrl-C
        # weir.jsa stores the jar paths as given here. Use relative paths, so that it does not contain the temporary directory's name.
        cd "$1" && cp -a --parents "$JARS_OF_PACKAGE" "$copy" && cd "$copy" &&
            dump_archive "$runtime" "${path//"$1/"/}" "$ROOT/$ARCHIVED_CLASSES" "$1/$PACKAGE_HOME/weir.jsa"
    ) || die "Java could not archive its classes: see $TARGET/archive.log"
}

# Runs the packaged program and records the classes that it loads. Even a build that does not update the class list needs this run. It
# proves that the trimmed Java runtime has everything the program needs.
train_package() {
    local JVM_OPTIONS=("${JVM_OPTIONS[@]}" "-Dweir.libbpf=$1/$PACKAGE_LIBBPF")
    record_classes "$1/$PACKAGE_HOME/runtime" "$(packaged_class_path "$1")" ||
        die "the packaged program failed in its training run: see $TARGET/training.log"
}

update_archived_classes() {
    trained_classes >"$ROOT/$ARCHIVED_CLASSES"
    say "wrote $ARCHIVED_CLASSES: commit it"
}

# Prints the classes that train_package recorded, for the class data sharing (CDS) archive. Two kinds of lines are omitted:
# - Constant pool entries (@cp), because they change whenever a class changes.
# - Lambdas that implement a picocli interface. picocli has an old class file version. If such a lambda were listed, the JVM would not
#   archive any other class that implements the same interface.
trained_classes() { grep -v -e '^@cp' -e '^@lambda-proxy.*)Lpicocli/' "$TARGET/archive.classes" | sort -u; }

# Warns if the file $ARCHIVED_CLASSES lacks many classes that the program loads. It is not an error: the JVM loads them from the jars.
warn_of_stale_classes() {
    local missing
    missing=$(trained_classes | comm -23 - "$ROOT/$ARCHIVED_CLASSES" | wc -l)
    ((missing * 20 < $(wc -l <"$ROOT/$ARCHIVED_CLASSES"))) ||
        say "the node will start slower, because $ARCHIVED_CLASSES lacks $missing of its classes: run 'sudo ./weir package --train'"
}

packaged_class_path() {
    local path
    path=$(tail -n 1 "$1/$PACKAGE_HOME/java.options")
    echo "${path//\/$JARS_OF_PACKAGE/$1/$JARS_OF_PACKAGE}"
}
