# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
# The package appends this to the completion generated from the program's options. It adds names that come from the running node.

# Prints the values of one field of "weir health", for all proxies or for one proxy. Prints nothing without access to the admin API key.
_weir_names() {
    timeout 5 weir health ${2:+"$2"} --json 2>/dev/null | grep -o "\"$1\" *: *\"[^\"]*\"" | cut -d '"' -f 4 | sort -u
}

_weir() {
    local -a words arguments=()
    local line=${COMP_LINE:0:COMP_POINT} current word previous offered

    # Split the line here, because bash splits COMP_WORDS at colons, and target addresses contain colons.
    read -ra words <<<"${line}_"
    current=${words[-1]%_}
    unset 'words[-1]'
    for word in "${words[@]:1}"; do
        [[ $word == -* || $previous =~ ^(-c|--(config|url|key-file|ca-file|proxy|timeout|force|rate))$ ]] || arguments+=("$word")
        previous=$word
    done

    case "$previous|${arguments[0]} ${#arguments[@]}" in
    --proxy\|* | *\|health\ 1 | *\|backend\ 1 | *\|rebalance\ 1 | *\|target\ 2) offered=$(_weir_names proxy-name) ;;
    *\|setup\ *) ;;
    --target\|*) offered=$(_weir_names target-id) ;;
    *\|drain\ 1 | *\|undrain\ 1) offered=$(_weir_names '\(target-id\|name\)') ;;
    *\|health\ 2 | *\|target\ 3) offered=$(_weir_names target-id "${arguments[-1]}") ;;
    *\|target\ 1) offered=$'add\nremove\nweight' ;;
    *\|cluster\ 1) offered=$'status\nnodes\nsync\ndiff\ninvite\nforget' ;;
    esac
    if [[ -z $offered || $current == -* || $previous =~ ^(-c|--(config|url|key-file|ca-file|timeout|force|rate))$ ]]; then
        _complete_weir
        return
    fi

    # The shell replaces only what follows the last colon.
    COMPREPLY=()
    line=${current%"${current##*:}"}
    [[ $COMP_WORDBREAKS == *:* ]] || line=
    while read -r word; do
        [[ $word != "$current"* ]] || COMPREPLY+=("${word#"$line"}")
    done <<<"$offered"
}

complete -F _weir -o default weir
