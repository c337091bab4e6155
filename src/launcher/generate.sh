#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Generates sources from the headers in bpf/abi/. Maven runs this script.
#
#   target/generated/java/…/Reason.java             the packet reasons of reason.h, as a Java enum
#   target/generated/resources/…/reason-table.js    the dashboard's severities and explanations
#   target/generated/java/…/dataplane/abi/          the names of structs, fields, constants and maps; see abi.awk
#   target/generated/java/…/MapLimits.java          the map sizes of limits.h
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

# Arguments: a path and its text. An unchanged file is not rewritten, because a new timestamp would make Maven recompile everything.
store() {
    local file=target/generated/$1
    mkdir -p "${file%/*}"
    [[ -e $file && $(<"$file") == "$2" ]] || printf '%s\n' "$2" >"$file"
}

# Copies a file of src/main/templates to the given path, and inserts standard input after the line GENERATED ROWS.
fill() {
    local text
    text=$(sed '/GENERATED ROWS/r /dev/stdin' "src/main/templates/${1##*/}")
    store "$1" "$text"
}

# Arguments: a class name and its headers.
abi_class() {
    local text
    text=$(awk -v class="$1" -f src/launcher/abi.awk "${@:2}")
    store "java/io/weir/dataplane/abi/$1.java" "$text"
}

java_rows | fill java/io/weir/stats/Reason.java
dashboard_rows | fill resources/io/weir/admin/server/dashboard/reason-table.js

for subject in base diagnosis hello node pool service target; do
    abi_class "${subject^}Abi" "bpf/abi/$subject.h"
done
abi_class FlowAbi bpf/abi/{flow,source}.h
abi_class FlowCommandAbi bpf/abi/order.h
abi_class MapShape bpf/abi/*maps.h

# The engine and the model must not depend on the package dataplane. The model's copy is not public, to keep it out of the Java API.
limits=$(awk -v class=MapLimits -f src/launcher/abi.awk bpf/abi/limits.h)
store java/io/weir/engine/image/MapLimits.java "${limits/dataplane.abi/engine.image}"
store java/io/weir/model/ModelLimits.java "$(sed 's/dataplane.abi/model/; s/^public //; s/MapLimits/ModelLimits/' <<<"$limits")"
