# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Prints the lab's result rows as a table as they arrive, and decides whether each row passes. Sourced by cards.sh.
#
# An input row has ten tab-separated fields:
#
#   1     the name of the network setup, from arrangements.sh
#   2     the requested attach mode, or "routing" for a run without Weir
#   3     the IP version: 4, 6, or 46 for both
#   4     each interface's actual attach mode, such as "eth0 native,eth1 native"; or "refused" if Weir rejected the configuration
#   5-9   the result of each check in CHECKS: "right", a description of the failure, or "-" if the check was skipped
#   10    notes: the data path counters that increased, or the reason why Weir rejected the configuration

CHECKS=(small down up '4 kB' MTU)

# Returns 1 if a row with Weir fails. Returns 2 if a row without Weir fails, or if there are no rows.
print_table() {
    local line row last='' right=0 refused=0 wrong=0 lab=0
    while IFS= read -r line; do
        mapfile -t -d $'\t' row < <(printf '%s' "$line")
        [[ ${row[0]} == "$last" ]] || print_heading "${row[0]}"
        last=${row[0]}
        print_row "${row[@]}"
        case ${row[1]}-$VERDICT in
            routing-right) ;;
            routing-*) lab=$((lab + 1)) ;;
            *-right) right=$((right + 1)) ;;
            auto-refused | *-wrong) wrong=$((wrong + 1)) ;;
            *-refused) refused=$((refused + 1)) ;;
        esac
    done
    printf '\n%s rows right, %s refused with a reason, %s WRONG\n' "$right" "$refused" "$wrong"
    ((lab == 0)) || echo "$lab rows are wrong without weir: the lab's own fault"
    ((lab == 0 && right + refused + wrong > 0)) || return 2
    ((wrong == 0))
}

print_heading() {
    printf '\n%s: %s\n  %-8s %-3s %-15s' "$1" "${DESCRIPTIONS[$1]}" mode IP attached
    printf ' %-6s' "${CHECKS[@]}"
    echo ' counted'
}

# Sets VERDICT: right, wrong or refused.
print_row() {
    local index cell cells='' reasons=''
    VERDICT=right
    for index in "${!CHECKS[@]}"; do
        cell=${*:index+5:1}
        case $cell in
            right | - | '') cells+=$(printf ' %-6s' "$cell") ;;
            *)
                cells+=' WRONG '
                reasons+="${CHECKS[index]}: $cell; "
                VERDICT=wrong ;;
        esac
    done
    [[ $4 != refused ]] || VERDICT=refused
    printf '  %-8s %-3s %-15s%s %s\n' "$2" "$3" "$(modes_in "$4")" "$cells" "$reasons${10:-}"
}

# Prints the distinct modes of a list such as "eth0 native,eth1 native".
modes_in() { tr , '\n' <<<"$1" | sed 's/.* //' | awk '!seen[$0]++' | paste -sd +; }
