# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Compiles the BPF data path and then builds the Java program with Maven, if a source file has changed. Sourced by weir.
#
#   target/weir.jar               the program. Its libraries are in target/lib/, and runtime_class_path gives their order
#   target/java.options           the JVM options, one per line
#   target/weir.jsa               the class archive for a fast start of a node, see archive.sh
#   target/commands.jsa           the class archive for all other commands

# shellcheck source=src/launcher/bpf.sh
. "${BASH_SOURCE[0]%/*}/bpf.sh"
# shellcheck source=src/launcher/archive.sh
. "${BASH_SOURCE[0]%/*}/archive.sh"

# Prints the class path. It uses copies of the libraries, because other users cannot read the Maven repository in the builder's home.
runtime_class_path() {
    local jar jars path=$TARGET/weir.jar:$TARGET/lib/upgraded-picocli.jar
    IFS=: read -ra jars <"$TARGET/classpath.runtime" || true # read fails because the line has no newline
    for jar in "${jars[@]}"; do path+=:$TARGET/lib/${jar##*/}; done
    echo "$path"
}

# Prints the paths of the libraries in the Maven repository, one per line.
libraries() { tr : '\n' <"$TARGET/classpath.runtime"; }

copy_libraries() {
    local jars
    mapfile -t jars < <(libraries)
    rm -rf "${TARGET:?}/lib"
    mkdir "$TARGET/lib"
    cp --preserve=timestamps "${jars[@]}" "$TARGET/lib/"
    # picocli is compiled for Java 5, which slows every start (see UpgradeClassFiles.java). Packages contain only the original jar.
    "$JAVA_HOME/bin/java" "$ROOT/src/launcher/UpgradeClassFiles.java" "$TARGET"/lib/picocli-*.jar "$TARGET/lib/upgraded-picocli.jar" ||
        die "cannot convert the classes of picocli; see the errors above"
}

test_class_path() { echo "$TARGET/test-classes:$TARGET/classes:$(<"$TARGET/classpath.test")"; }

# Runs a function under a lock, so that two launchers of one tree never build at once.
with_build_lock() {
    mkdir -p "$TARGET"
    [[ -w $TARGET ]] || die "cannot write $TARGET: it was built by another user; use sudo, or remove it"
    (
        trap give_back EXIT # also on failure
        flock 9
        "$@"
    ) 9>"$TARGET/.lock"
}

# Succeeds if any build input is newer than the stamp file. Directories are checked too, because deleting a file updates its directory.
is_stale() {
    local stamp=$TARGET/$1 sources=("$ROOT/pom.xml" "$ROOT/bpf" "$ROOT/src/launcher" "$ROOT/.mvn" "$ROOT/cluster-config" "${@:2}")
    [[ ! -e $stamp || -n $(find "${sources[@]}" -newer "$stamp" -print -quit 2>/dev/null) ]]
}

# The optional argument is a function to run in parallel with the training run for the class archive.
# shellcheck disable=SC2120 # most callers pass no argument
build_program() {
    is_stale .built "$ROOT/src/main" "$ROOT/src/bench/bpf" || return 0
    need_packages "${BUILD_PACKAGES[@]}"
    with_build_lock build_program_now "${1:-true}"
}

build_program_now() {
    is_stale .built "$ROOT/src/main" "$ROOT/src/bench/bpf" || return 0
    touch "$TARGET/.building" # stamp the start, so that a file saved during the build triggers another build
    compile_bpf
    say "building the node"
    delete_old_resources
    maven compile
    copy_libraries
    make_jar
    "$1" &
    local parallel_job=$!
    train
    mv "$TARGET/.building" "$TARGET/.built"
    wait "$parallel_job"
}

# Maven does not remove resources that were deleted from the sources. They would end up in the jar and the package.
delete_old_resources() { [[ ! -d $TARGET/classes ]] || find "$TARGET/classes" -type f ! -name '*.class' -delete; }

build_everything() {
    build_program build_tests_now
    is_stale .built-tests "$ROOT/src" || return 0
    with_build_lock build_tests_now
}

build_tests_now() {
    is_stale .built-tests "$ROOT/src" || return 0
    touch "$TARGET/.building-tests"
    say "building the tests"
    maven test-compile
    mv "$TARGET/.building-tests" "$TARGET/.built-tests"
}

# Under sudo, transfers the build output to the owner of the sources, so that the next build needs no sudo. If root owns the source tree,
# root keeps the output, because a service may run it.
give_back() {
    if ((EUID == 0)) && [[ -n ${SUDO_UID:-} && $(stat -c %u "$ROOT") == "$SUDO_UID" ]]; then
        chown -R "$SUDO_UID:${SUDO_GID:-$SUDO_UID}" "$TARGET"
    fi
}

maven() {
    local log=$TARGET/${MAVEN_LOG:-maven.log}
    mkdir -p "$TARGET"
    if ! (cd "$ROOT" && mvn -B -ntp -l "$log" "$@" >/dev/null 2>&1); then
        grep -E '^\[(ERROR|WARNING)\]|^    ' "$log" >&2 || tail -n 20 "$log" >&2
        die "'mvn $*' failed; see the errors above"
    fi
}

# Packs the classes into a jar, because the JVM only archives classes that come from jars. Compression would slow every start.
make_jar() {
    "$JAVA_HOME/bin/jar" --create --no-compress --file "$TARGET/weir.jar.new" -C "$TARGET/classes" .
    mv "$TARGET/weir.jar.new" "$TARGET/weir.jar"
    printf '%s\n' "${JVM_OPTIONS[@]}" -cp "$(runtime_class_path)" >"$TARGET/java.options"
}

# Creates the class archives. A failure is only a warning, because the node also starts without an archive, but more slowly.
train() {
    rm -f "$TARGET"/{weir.jsa,commands.jsa,weir.aot,weir-verbs.aot} # the .aot files are from earlier launchers
    if ! record_classes "$JAVA_HOME" "$(runtime_class_path)"; then
        say "the node will start slower, because the training run for its class archive failed: see $TARGET/training.log"
    elif ! { link_archive node.classes weir.jsa && link_archive commands.classes commands.jsa; }; then
        say "the node will start slower, because Java could not archive its classes: see $TARGET/archive.log"
    fi
}

# Arguments: a class list and the archive to create, both in target/. The JVM loads all classes of such an archive at its start.
link_archive() {
    dump_archive "$JAVA_HOME" "$(runtime_class_path)" "$TARGET/$1" "$TARGET/$2.new" -XX:+AOTClassLinking && mv -f "$TARGET/$2"{.new,}
}
