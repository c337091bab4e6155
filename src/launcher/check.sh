# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs the tests, and formats the sources. Sourced by weir.

# The options of the JVMs that run tests. The C2 compiler pays off only in the simulations, so it gets only the hottest methods.
# weir.quickStart lets the tests start Weir with options that trade memory for time (see BuiltProgram). Benchmarks do not use them.
# java.locale.providers is set as for the program, so that dates and numbers are formatted in the same way.
TEST_JVM_OPTIONS=(-ea --enable-native-access=ALL-UNNAMED -Xmx1g -Xmn256m -XX:+UseSerialGC -XX:+UseTransparentHugePages -Xlog:pagesize=off
                  -XX:Tier4InvocationThreshold=200000 -XX:Tier4MinInvocationThreshold=20000 -XX:Tier4CompileThreshold=300000
                  -XX:Tier4BackEdgeThreshold=600000 -Dstdout.encoding=UTF-8 -Dstderr.encoding=UTF-8 -Dweir.quickStart=true
                  -Djava.locale.providers=SPI)

run_tests() {
    local arguments=() names=() servers=() excluded=slow quick=0
    while (($#)); do
        case $1 in
            --slow) excluded='' quick=0 servers=("${SLOW_TEST_PACKAGES[@]}") ;;
            --package) excluded='' quick=0 names+=(PackageTest) ;;
            --quick) excluded=slow,kernel,lab,browser quick=1 servers=() ;;
            --seed)
                [[ ${2:-} =~ ^-?[0-9]+$ ]] || die "test: --seed takes a number, which a random test prints when it fails"
                arguments+=("-Dseed=$2")
                shift ;;
            -*) die "test: unknown option '$1': it takes --quick, --slow, --package, --seed N and names of test classes" ;;
            *) names+=("$1") ;;
        esac
        shift
    done
    ((quick == 0)) || arguments+=(-Dweir.quick=true)
    # The C2 compiler pays off only in long simulations. Quick runs and CI use fewer random cases, so their simulations are short.
    [[ $quick == 0 && ${CI:-} != true ]] || arguments+=(-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=160m)
    require_tests "${names[@]}"
    need_packages "${RUNTIME_PACKAGES[@]}" "${BUILD_PACKAGES[@]}" "${TEST_PACKAGES[@]}" "${servers[@]}"
    find_java
    build_everything
    mount_bpffs
    [[ ! -r $TARGET/weir.jsa ]] || arguments+=(-XX:SharedArchiveFile="$TARGET/weir.jsa" -Xlog:aot=off -Xlog:cds=off)
    rm -rf "$TARGET/test-logs"
    say "running the tests"
    local status=0 java=$JAVA_HOME/bin/java
    # --default-signal=HUP: under nohup, every process that a test starts would otherwise ignore SIGHUP.
    env --chdir="$ROOT" --default-signal=HUP "$java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dstdout.encoding=UTF-8 \
        -cp "$(test_class_path)" io.weir.runner.Runner "$(IFS=,; echo "${names[*]}")" \
        "$java" "${TEST_JVM_OPTIONS[@]}" "${arguments[@]}" -Dweir.excluded="$excluded" -cp "$(worker_class_path)" || status=$?
    give_back
    return "$status"
}

# Prints the class path of the JVMs that run tests. It begins with the program's class path, as the class archive requires.
worker_class_path() {
    echo "$(runtime_class_path):$TARGET/test-classes:$(tr : '\n' <"$TARGET/classpath.test" | grep -vxFf <(libraries) | paste -sd:)"
}

# Checks the names of test classes before the build, which can take minutes.
require_tests() {
    local names=() known=() name class unknown=0
    IFS=, read -ra names <<<"$(IFS=,; echo "$*")"
    mapfile -t known < <(find "$ROOT/src/test/java" -name '*Test.java' -printf '%f\n' | sed 's/\.java$//' | sort)
    for name in "${names[@]}"; do
        class=${name// /}
        class=${class#!}
        class=${class%%#*} # a method
        class=${class%.java}
        class=${class##*[./]} # a package
        class=${class%%\$*}
        if [[ -n $class ]] && ! any_matches "$class" "${known[@]}"; then
            say "test: there is no test class '$name'; near it: $(nearest "$class" "${known[@]}")"
            unknown=1
        fi
    done
    ((unknown == 0)) || exit 2
}

any_matches() {
    local pattern=$1 word
    shift
    for word in "$@"; do
        # shellcheck disable=SC2053 # $pattern is unquoted so that it matches as a glob
        [[ $word != $pattern ]] || return 0
    done
    return 1
}

# Prints the three names with the smallest edit distance. Names that contain the wanted one come first.
nearest() {
    local wanted=$1
    shift
    printf '%s\n' "$@" | awk -v wanted="${wanted//\*/}" '
        function least(a, b) { return a < b ? a : b }
        function distance(one, other,    i, j, above, row, cost) {
            for (j = 0; j <= length(other); j++) row[j] = j
            for (i = 1; i <= length(one); i++) {
                above = row[0]
                row[0] = i
                for (j = 1; j <= length(other); j++) {
                    cost = above + (substr(one, i, 1) != substr(other, j, 1))
                    above = row[j]
                    row[j] = least(cost, least(row[j], row[j - 1]) + 1)
                }
            }
            return row[length(other)]
        }
        { print (index(tolower($0), tolower(wanted)) ? 0 : distance(tolower(wanted), tolower($0))), $0 }' |
        sort -k1,1n -k2 | head -n 3 | cut -d" " -f2 | paste -sd" " | sed 's/ /, /g'
}

run_system_test() {
    local arguments=()
    need_packages "${RUNTIME_PACKAGES[@]}" "${BUILD_PACKAGES[@]}" "${TEST_PACKAGES[@]}"
    find_java
    resolve_against "$@"
    build_everything
    mount_bpffs
    exec "$JAVA_HOME/bin/java" --enable-native-access=ALL-UNNAMED -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx256m \
        -Dweir.root="$ROOT" -cp "$(test_class_path)" io.weir.system.SystemTestCommand "${arguments[@]}"
}

run_comparison() {
    need_packages "${RUNTIME_PACKAGES[@]}" "${BUILD_PACKAGES[@]}" "${TEST_PACKAGES[@]}" libnginx-mod-stream
    find_java
    build_everything
    mount_bpffs
    exec "$JAVA_HOME/bin/java" --enable-native-access=ALL-UNNAMED -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512m \
        -Dweir.root="$ROOT" -cp "$(test_class_path)" io.weir.lab.CompareCommand "$@"
}

# Copies the arguments to the caller's array "arguments". If --against names a git revision, builds it and passes its directory instead.
resolve_against() {
    while (($#)); do
        [[ $1 != --against=* ]] || set -- --against "${1#*=}" "${@:2}"
        if [[ $1 == --against && $# -gt 1 && ! -d $2 ]]; then
            build_revision "$2"
            arguments+=("$1" "$TARGET/upgrade/$2")
            shift
        else
            arguments+=("$1")
        fi
        shift
    done
}

# Builds a revision of this repository, in the same directory as the upgrade tests do.
build_revision() {
    local tree=$TARGET/upgrade/$1 commit
    commit=$(git -C "$ROOT" rev-parse --quiet --verify "$1^{commit}") ||
        die "--against takes a revision or the directory of a built checkout, and '$1' is neither"
    # If the directory existed without a repository of its own, git would find the enclosing one and switch the user's working tree.
    git init --quiet "$tree"
    git -C "$tree" fetch --quiet "$ROOT" "$commit"
    git -C "$tree" checkout --quiet --force "$commit"
    "$tree/weir" build
}

run_format() {
    need_packages "${BUILD_PACKAGES[@]}" "${FORMAT_PACKAGES[@]}"
    find_java
    # shellcheck disable=SC2034 # the function maven reads MAVEN_LOG; a concurrent build may be writing the default log
    local sources=() MAVEN_LOG=format.log
    mapfile -t sources < <(find "$ROOT/bpf" "$ROOT/src/bench" "$ROOT/src/test/kernels" -name '*.[ch]' 2>/dev/null)
    if [[ ${1:-} == --check ]]; then
        "$(find_clang_format)" --dry-run --Werror "${sources[@]}" || die "C files are not formatted: run ./weir format"
        maven spotless:check
    else
        "$(find_clang_format)" -i "${sources[@]}"
        maven spotless:apply
    fi
}
