#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Measures two startup times of the packaged node: until it forwards, and until it is ready. Also measures its resident memory when ready.
# The package is only unpacked, not installed. The node gets its own network namespace, /run and BPF file system.
#
#   start.sh PACKAGE [ROUNDS]      PACKAGE is built by ./weir package; the default is 5 rounds
set -euo pipefail
[[ -r ${1:-} && ${2:-5} =~ ^[1-9][0-9]*$ ]] || { echo "usage: start.sh PACKAGE [ROUNDS]" >&2; exit 2; }
[[ -n ${WEIR_IS_HIDDEN:-} ]] || WEIR_IS_HIDDEN=true exec unshare --net --mount "$0" "$@"
PACKAGE=$1 ROUNDS=${2:-5} FILES=$(mktemp -d) NODE=
trap '[[ -z $NODE ]] || kill "$NODE" 2>/dev/null; rm -rf "$FILES"' EXIT

# Starts and stops the node. Prints four numbers: time until it forwards (ms), time until it is ready (ms), CPU time (ms) and resident
# memory (MB). The node writes its tables before it attaches to interfaces, so it forwards as soon as the last interface is attached.
start() {
    local began line output='' attached='' ready='' fields
    began=${EPOCHREALTIME/[.,]/}
    exec 3< <(exec "$FILES/usr/bin/weir" run -c "$FILES/weir.edn" 2>&1)
    NODE=$!
    while [[ -z $ready ]] && read -r -t 60 -u 3 line; do
        [[ $line != *" ready: "* ]] || ready=${EPOCHREALTIME/[.,]/}
        [[ $line != *" attached to "* ]] || attached=${EPOCHREALTIME/[.,]/}
        output+=$line$'\n'
    done
    [[ -n $attached && -n $ready ]] || { echo "FAILED: the node did not get ready: $output" >&2; exit 1; }
    read -ra fields <"/proc/$NODE/stat"
    echo "$(((attached - began) / 1000)) $(((ready - began) / 1000)) $(((fields[13] + fields[14]) * 1000 / $(getconf CLK_TCK)))" \
        "$(awk '/^VmRSS/ { print int($2 / 1024) }' "/proc/$NODE/status")"
    kill "$NODE"
    cat <&3 >/dev/null
    NODE=
}

column() { cut -d ' ' -f "$1" "$FILES/rounds" | sort -n; }
median() { column "$1" | sed -n "$((ROUNDS / 2 + 1))p"; }

# Starts the node ROUNDS times and prints the medians. Arguments: a label for the output, and the contents of :settings.
measure() {
    local round
    cat >"$FILES/weir.edn" <<-EDN
	{:proxies [{:name "web" :listen {:interfaces ["front"] :address "192.0.2.80" :port 80}
	            :default-target [{:ip "10.0.0.1" :port 80 :weight 50} {:ip "10.0.0.2" :port 80 :weight 50}]}]
	 :settings {$2}}
	EDN
    for ((round = 0; round < ROUNDS; round++)); do
        start
        "$FILES/usr/bin/weir" detach >/dev/null
    done >"$FILES/rounds"
    printf '%-24s forwards after %d ms (%d to %d), ready after %d ms, processors %d ms, resident %d MB\n' "$1" \
        "$(median 1)" "$(column 1 | sed -n 1p)" "$(column 1 | tail -n 1)" "$(median 2)" "$(median 3)" "$(median 4)"
}

dpkg-deb --extract "$PACKAGE" "$FILES"
sed -i -E "s,/usr/(lib|share)/weir/,$FILES&,g" "$FILES/usr/bin/weir" "$FILES/usr/lib/weir/java.options"
export WEIR_CONFIG=$FILES/weir.edn
mount -t tmpfs -o mode=755 run /run
mount -t bpf bpf /sys/fs/bpf
ip -batch - <<-'LINKS'
	link add front type veth peer name clients
	link add back type veth peer name servers
	address add 192.0.2.80/24 dev front
	address add 10.0.0.254/24 dev back
LINKS
for link in lo front clients back servers; do
    ip link set "$link" up
done

echo "medians of $ROUNDS starts:"
measure "TC" ":xdp-mode :tc"
measure "XDP" ":xdp-mode :native"
measure "XDP, admin API, metrics" ":xdp-mode :native :admin-api {:enabled true} :metrics {:enabled true}"
