# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs the manual's sh blocks on machines. Sourced after machines.sh. In a block, a line "# on HOST" selects the host for the commands below
# it. The variable EDIT is a command that is used as $EDITOR, to make the edits that a user would make.

OUTPUT=$SHARED/output followed=()

fail() { echo "FAILED: $*" >&2 && cat "$OUTPUT" >&2 && exit 1; }
expect_output() { grep -qE "$1" "$OUTPUT" || fail "the output does not match '$1'"; }

# type_on HOSTS COMMAND runs a command of the manual on each host, in the directory that has the package. Prompts are answered with yes.
type_on() {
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

# follow PAGE N runs the page's Nth sh block.
follow() {
    local line hosts
    : >"$OUTPUT"
    while read -r line; do
        case $line in
        "# on both" | "# on each node in turn") hosts="lb-2 lb-1" ;;
        "# on the master") hosts=$(master) ;;
        "# on the old balancer") hosts=old ;;
        "# on a client") hosts=client ;;
        "# on "*) hosts=${line#"# on "} ;;
        *TOKEN*) type_on "$hosts" "${line/TOKEN/$(sed -n 's/.*--token //p' "$OUTPUT" | tail -n 1)}" ;;
        *"weir doctor" | *"weir cluster" | *"weir cluster sync" | *"weir cluster forget "* | *weir-ready | curl* | *"weir rebalance "*)
            await_command "$hosts" "$line" ;;
        *) type_on "$hosts" "$line" ;;
        esac
    done < <(block "$1" sh "$2")
    followed+=("$1 $2")
    printf '%4d s  %s.md, block %s\n' "$SECONDS" "$1" "$2"
}

# Retries a command until it succeeds. The script is faster than a person who types, so keepalived may not have elected a master yet,
# or the peers may not have connected. Also, a rebalance is refused during a slow start.
await_command() {
    local status=0
    await "$2 succeeds" attempt "$@" || status=$?
    cat "$OUTPUT.attempt" >>"$OUTPUT"
    ((status == 0)) || fail "on $1: $2"
}
attempt() { : >"$OUTPUT.attempt" && (OUTPUT=$OUTPUT.attempt type_on "$@"); }
