#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Fills the files in src/main/templates from the table of packet reasons in bpf/abi/reason.h. Maven runs this script.
#
#   target/generated/java/…/Reason.java             the Java enum
#   target/generated/resources/…/reason-table.js    the dashboard's severities and explanations
set -euo pipefail
export LC_ALL=C # the output must not depend on the locale
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# Prints the name, verdict, severity and quoted explanation of each reason.
rows() { sed -nE 's/^\tX\((\w+), [0-9]+, (\w+), (\w+), (".*")\).*/\1 \2 \3 \4/p' bpf/abi/reason.h; }

java_rows() {
    local name verdict
    rows | while read -r name verdict _; do
        echo "    $name(Verdict.${verdict%_ELSEWHERE}),"
    done
}

dashboard_rows() {
    local -A tones=([HARMLESS]=null [WARN]="'warn'" [BAD]="'bad'")
    local name severity explanation
    rows | while read -r name _ severity explanation; do
        echo "  ${name,,}: [${tones[$severity]}, $explanation],"
    done
}

# Copies a template to the given path, and inserts standard input after the line GENERATED ROWS. An unchanged file is not rewritten, because
# a new timestamp would make Maven recompile everything.
fill() {
    local file=target/generated/$1 text
    text=$(sed '/GENERATED ROWS/r /dev/stdin' "src/main/templates/${1##*/}")
    mkdir -p "${file%/*}"
    [[ -e $file && $(<"$file") == "$text" ]] || printf '%s\n' "$text" >"$file"
}

java_rows | fill java/io/weir/stats/Reason.java
dashboard_rows | fill resources/io/weir/admin/server/dashboard/reason-table.js
