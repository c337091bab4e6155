# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs and counts the tests, and formats the sources. Sourced by weir.

# The slow tests with the tag "alone". They run after all others, because their emulated NICs cannot share the CPU with race tests.
TESTS_ALONE=CardsTest
PROGRESS_SECONDS=30
# Lines that only go to target/test.log: information, Maven's own stack traces, and its general advice.
MAVEN_NOISE='^$|^\[INFO\]|^\[ERROR\][[:space:]]*($|at (org\.apache|org\.codehaus|java\.base)|(-> )?\[Help|To see the|Re-run Maven|For more info)'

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
    [[ $quick == 0 && ${CI:-} != true ]] || arguments+=(-Dweir.tier=1)
    require_tests "${names[@]}"
    need_packages "${RUNTIME_PACKAGES[@]}" "${BUILD_PACKAGES[@]}" "${TEST_PACKAGES[@]}" "${servers[@]}"
    find_java
    build_everything
    mount_bpffs
    if ((${#names[@]})); then
        arguments+=("-Dtest=$(IFS=,; echo "${names[*]}")" -Dsurefire.failIfNoSpecifiedTests=true)
    fi
    rm -rf "$TARGET/surefire-reports" "$TARGET/test.log"
    say "running the tests"
    local status=0
    if ((${#names[@]})) || [[ -n $excluded ]]; then
        maven_test -Dweir.excluded="$excluded" "${arguments[@]}" || status=$?
    else
        maven_test -Dweir.excluded=alone "${arguments[@]}" || status=$?
        maven_test -Dweir.excluded="$excluded" -Dtest="$TESTS_ALONE" "${arguments[@]}" || status=$?
    fi
    give_back
    summarise "$status"
}

# Runs Maven's tests with the default SIGHUP action. Otherwise, under nohup, every process that a test starts would ignore SIGHUP.
maven_test() {
    (cd "$ROOT" && env --default-signal=HUP mvn -B -ntp -Dstyle.color=never surefire:test "$@") 2>&1 | tee -a "$TARGET/test.log" | show_progress
}

# Checks the test names, because Maven silently ignores an unknown name if another one matches.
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
        elif [[ $* == *#* && $name != *[#\$!]* ]] && grep -rqs --include="$class.java" '@Nested' "$ROOT/src/test/java"; then
            say "test: run '$name' by itself, because Maven skips nested test classes if another name selects a method"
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

# Reads Maven's output. Prints warnings and errors at once, a progress line every PROGRESS_SECONDS, and at the end the logs of the
# test classes that failed or never finished.
show_progress() {
    local line status class classes=0 tests=0 failures=() due=$((SECONDS + PROGRESS_SECONDS))
    local -A running=()
    while true; do
        # Only poll for input. A read with a timeout can lose a character if it expires while a line arrives.
        if ! read -r -t 0; then
            sleep 1
        else
            status=0
            IFS= read -r line || status=$?
            line=${line//$'\e[0m'/}
            if [[ $line =~ ^\[INFO\]\ Running\ (.+)$ ]]; then
                running[${BASH_REMATCH[1]}]=1
            elif [[ $line =~ ^\[([A-Z]+)\]\ Tests\ run:\ ([0-9]+),.*\ --\ in\ (.+)$ ]]; then
                class=${BASH_REMATCH[3]} classes=$((classes + 1)) tests=$((tests + BASH_REMATCH[2]))
                [[ ${BASH_REMATCH[1]} != ERROR ]] || failures+=("$class")
                unset 'running[$class]'
            fi
            [[ $line =~ $MAVEN_NOISE ]] || printf '%s\n' "$line"
            ((status == 0)) || break
        fi
        if ((SECONDS >= due)); then
            due=$((SECONDS + PROGRESS_SECONDS))
            line=$(printf '%s\n' "${!running[@]}" | sed 's/.*\.//' | sort | paste -sd' ')
            say "$(elapsed) $tests tests in $classes classes finished, ${#failures[@]} classes failed${line:+; running $line}"
        fi
    done
    for class in "${failures[@]}" "${!running[@]}"; do
        show_log "$class"
    done
}

elapsed() { printf '%d:%02d' $((SECONDS / 60)) $((SECONDS % 60)); }

# Prints what a test class wrote to stdout and stderr.
show_log() {
    local log=$TARGET/surefire-reports/$1-output.txt
    [[ -s $log ]] || return 0
    echo "---- output of $1 (${log#"$ROOT"/})"
    cat "$log"
    echo "---- end of the output of $1"
}

list_slowest() {
    sed -nE 's/.*Time elapsed: ([0-9]+)[0-9.]* s.* -- in .*\.([^.]+)$/\1 \2/p' "$TARGET/test.log" | sort -rn |
        awk 'NR <= 5 { printf "%s%s %d s", (NR > 1 ? ", " : ""), $2, $1 }'
}

# Prints a summary whose last line has the test counts. Under CI, a skipped test is a failure, because CI must be able to run every test.
summarise() {
    local status=$1 reports=("$TARGET"/surefire-reports/TEST-*.xml) tests=0 failed=0 skipped=0
    if [[ -e ${reports[0]} ]]; then
        read -r tests failed skipped < <(count_reports "${reports[@]}")
    fi
    local passed=$((tests - failed - skipped))
    ((skipped == 0)) || list_skipped "${reports[@]}"
    if [[ ${CI:-} == true ]] && ((skipped > 0)); then
        say "$skipped tests were skipped, which CI does not allow; the reasons are above"
        status=1
    fi
    if ((tests == 0)); then
        say "no test ran"
        status=1
    fi
    if ((failed > 0)); then
        status=1
    fi
    ((tests == 0)) || say "took $(elapsed); slowest: $(list_slowest)"
    say "Maven's log is target/test.log; the output of each class is in target/surefire-reports"
    echo "$passed passed, $failed failed, $skipped skipped"
    exit "$status"
}

count_reports() {
    awk '/<testsuite / {
            tests += attribute("tests"); failed += attribute("errors") + attribute("failures"); skipped += attribute("skipped")
         }
         function attribute(name) { return match($0, " " name "=\"[0-9]+") ? substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3) : 0 }
         END { print tests + 0, failed + 0, skipped + 0 }' "$@"
}

list_skipped() {
    awk 'match($0, /<testcase name="[^"]*"/) { name = substr($0, RSTART + 16, RLENGTH - 17) }
         match($0, /<skipped( message="[^"]*")?/) {
            reason = substr($0, RSTART + 18, RLENGTH - 19)
            print "weir: skipped " name ": " (reason == "" ? "no reason given" : reason)
         }' "$@" >&2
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
    [[ -d $tree ]] || git clone --quiet "$ROOT" "$tree"
    git -C "$tree" fetch --quiet
    git -C "$tree" checkout --quiet "$commit"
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
