# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs the manual's sh blocks on machines. Sourced after machines.sh. In a block, a line "# on HOST" selects the host for the commands below
# it. The variable EDIT is a command that is used as $EDITOR, to make the edits that a user would make.

OUTPUT=$SHARED/output
# A file with a line "PAGE N" for each sh block that has run. guides.sh --all gives all scripts the same file.
FOLLOWED=${FOLLOWED:-$SHARED/followed}

fail() { echo "FAILED: $*" >&2 && cat "$OUTPUT" >&2 && exit 1; }
expect_output() { grep -qE "$1" "$OUTPUT" || fail "the output does not match '$1'"; }

# run_on HOSTS COMMAND runs a command of the manual on each host, in the directory that has the package. Prompts are answered with yes.
run_on() {
    local host
    for host in $1; do
        # shellcheck disable=SC2016 # The machine's shell expands the variables.
        in_machine "$host" env EDITOR="${EDIT:-sed -i s/8080/80/}" bash -ec '
            cd /shared/home
            sudo() { case "$1 $2" in "apt install" | "weir setup" | "weir edit" | "weir apply" | "weir rebalance") "$@" --yes ;;
                *) if [[ $3 == --delete ]]; then "$@" --yes; else "$@"; fi ;; esac; }
            '"$2" >>"$OUTPUT" 2>&1 </dev/null || fail "on $host: $2"
    done
}

# block PAGE LANGUAGE N prints the page's Nth block in that language.
block() { awk -v fence="\`\`\`$2" -v n="$3" '/^```/ { inside = $0 == fence && ++seen == n; next } inside' "docs/$1.md"; }

# quoted PAGE TEXT prints the first inline code of the page that contains the text, so that a script can run a command from the prose.
# shellcheck disable=SC2016 # The backticks are Markdown.
quoted() { grep -o '`[^`]*`' "docs/$1.md" | grep -F -- "$2" | sed -n '1s/`//gp' || fail "docs/$1.md has no command with '$2'"; }

# Prints the block on standard input. A block for "each node in turn" is printed twice, so that lb-2 finishes before lb-1 begins.
expand_per_node() {
    local lines turns="# on each node in turn"
    lines=$(cat)
    [[ $lines != "$turns"* ]] || echo "${lines/"$turns"/# on lb-2}"
    echo "${lines/"$turns"/# on lb-1}"
}

# follow PAGE N runs the page's Nth sh block.
follow() {
    local line hosts
    : >"$OUTPUT"
    while read -r line; do
        case $line in
        "# on both") hosts="lb-2 lb-1" ;;
        "# on the master") hosts=$(master) ;;
        "# on the old balancer") hosts=old ;;
        "# on a client") hosts=client ;;
        "# on "*) hosts=${line#"# on "} ;;
        *TOKEN*) run_on "$hosts" "${line/TOKEN/$(sed -n 's/.*--token //p' "$OUTPUT" | tail -n 1)}" ;;
        *"weir doctor" | *"weir cluster" | *"weir cluster sync" | *"weir cluster forget "* | *weir-ready | curl* | \
            *"weir rebalance "* | *"weir standby")
            await_command "$hosts" "$line" ;;
        *) run_on "$hosts" "$line" ;;
        esac
    done < <(block "$1" sh "$2" | expand_per_node)
    echo "$1 $2" >>"$FOLLOWED"
    printf '%4d s  %s.md, block %s\n' "$SECONDS" "$1" "$2"
}

# all_blocks PAGES prints a line "PAGE N" for each sh block of the pages that match a pattern.
all_blocks() {
    # shellcheck disable=SC2086 # The shell must expand the pattern.
    (cd docs && awk '/^ *```sh *$/ { print substr(FILENAME, 1, length(FILENAME) - 3), ++seen[FILENAME] }' $1.md)
}

# Reads lines "PAGE N", and fails unless all these blocks have run.
expect_followed() {
    local blocks missing
    blocks=$(cat)
    missing=$(awk 'FILENAME == ARGV[1] { run[$0]; next } !($0 in run) { print "docs/" $1 ".md, block " $2 }' "$FOLLOWED" - <<<"$blocks")
    [[ -z $missing ]] || { echo "FAILED: no script has run these sh blocks:"$'\n'"$missing" >&2 && exit 1; }
    echo "all $(wc -l <<<"$blocks") sh blocks work"
}

# Retries a command until it succeeds. The script is faster than a person who types, so keepalived may not have elected a master yet,
# or the peers may not have connected. Also, a rebalance is refused during a slow start, and a standby until the peer is ready.
await_command() {
    local status=0
    await "$2 succeeds" attempt "$@" || status=$?
    cat "$OUTPUT.attempt" >>"$OUTPUT"
    ((status == 0)) || fail "on $1: $2"
}
attempt() { : >"$OUTPUT.attempt" && (OUTPUT=$OUTPUT.attempt run_on "$@"); }
