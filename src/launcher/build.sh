# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the node with Maven, and the data path before it, if a source has changed. Sourced by weir.
#
#   target/weir.jar               the node; target/lib/ its libraries, in the order of target/classpath.runtime
#   target/java.options           the JVM options, one per line
#   target/weir.jsa               its class archive for a fast start, see archive.sh

# shellcheck source=src/launcher/bpf.sh
. "$(dirname "${BASH_SOURCE[0]}")/bpf.sh"
# shellcheck source=src/launcher/archive.sh
. "$(dirname "${BASH_SOURCE[0]}")/archive.sh"

# The libraries are copies: Maven's repository is in the builder's home, which other users cannot read.
runtime_class_path() {
    local jars
    mapfile -t jars < <(libraries)
    (IFS=:; echo "$TARGET/weir.jar:${jars[*]/#*\//$TARGET/lib/}")
}

# The paths in Maven's repository, one per line.
libraries() { tr : '\n' <"$TARGET/classpath.runtime"; }

copy_libraries() {
    local jars
    mapfile -t jars < <(libraries)
    rm -rf "${TARGET:?}/lib"
    mkdir "$TARGET/lib"
    cp --preserve=timestamps "${jars[@]}" "$TARGET/lib/"
}

test_class_path() { echo "$TARGET/test-classes:$TARGET/classes:$(<"$TARGET/classpath.test")"; }

# Runs a function under a lock, so that two launchers of one tree never build at once.
alone() {
    mkdir -p "$TARGET"
    [[ -w $TARGET ]] || die "cannot write $TARGET: it was built by another user; use sudo, or remove it"
    (
        trap give_back EXIT # also on failure
        flock 9
        "$@"
    ) 9>"$TARGET/.lock"
}

# Whether anything that goes into a build is newer than the stamp. Directories count: removing a file updates its directory.
is_stale() {
    local stamp=$TARGET/$1 sources=("$ROOT/pom.xml" "$ROOT/bpf" "$ROOT/src/launcher" "$ROOT/.mvn" "$ROOT/cluster-config" "${@:2}")
    [[ ! -e $stamp || -n $(find "${sources[@]}" -newer "$stamp" -print -quit 2>/dev/null) ]]
}

# The optional argument is a function to run in parallel with the training.
# shellcheck disable=SC2120 # most callers pass no argument
build_program() {
    is_stale .built "$ROOT/src/main" "$ROOT/src/bench/bpf" || return 0
    need_packages "${BUILD_PACKAGES[@]}"
    alone build_program_now "${1:-true}"
}

build_program_now() {
    is_stale .built "$ROOT/src/main" "$ROOT/src/bench/bpf" || return 0
    touch "$TARGET/.building" # a source saved while the build runs must count as newer than it
    compile_bpf
    say "building the node"
    forget_resources
    maven compile
    copy_libraries
    make_jar
    "$1" &
    local beside=$!
    train
    mv "$TARGET/.building" "$TARGET/.built"
    wait "$beside"
}

# Maven does not remove resources that were deleted from the sources. They would end up in the jar and the package.
forget_resources() { [[ ! -d $TARGET/classes ]] || find "$TARGET/classes" -type f ! -name '*.class' -delete; }

build_everything() {
    build_program build_tests_now
    is_stale .built-tests "$ROOT/src" || return 0
    alone build_tests_now
}

build_tests_now() {
    is_stale .built-tests "$ROOT/src" || return 0
    touch "$TARGET/.building-tests"
    say "building the tests"
    maven test-compile
    mv "$TARGET/.building-tests" "$TARGET/.built-tests"
}

# Under sudo, gives the build to the owner of the sources, so that the next build needs no sudo. In a tree that root owns, the build
# stays root's, because a service may run it.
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

# A jar, because the JVM keeps an archive of classes only for jars.
make_jar() {
    "$JAVA_HOME/bin/jar" --create --file "$TARGET/weir.jar.new" -C "$TARGET/classes" .
    mv "$TARGET/weir.jar.new" "$TARGET/weir.jar"
    printf '%s\n' "${JVM_OPTIONS[@]}" -cp "$(runtime_class_path)" >"$TARGET/java.options"
}

# Without an archive the node only starts slower.
train() {
    rm -f "$TARGET"/weir{.jsa,.aot,-verbs.aot} # also those of earlier launchers
    if ! record_classes "$JAVA_HOME" "$(runtime_class_path)"; then
        say "the node will start slower, because its training failed: see $TARGET/training.log"
    elif dump_archive "$JAVA_HOME" "$(runtime_class_path)" "$TARGET/archive.classes" "$TARGET/weir.jsa.new" -XX:+AOTClassLinking; then
        mv -f "$TARGET"/weir.jsa{.new,}
    else
        say "the node will start slower, because Java could not archive its classes: see $TARGET/archive.log"
    fi
}
