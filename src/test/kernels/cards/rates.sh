# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Measures how many packets per second the guest forwards between two NICs, and the CPU time per packet. The guest is flooded with small UDP
# packets of many flows, faster than it can forward them. Sourced by lab.sh. Prints: CONTENDER PACKETS-PER-SECOND CPU-NANOSECONDS-PER-PACKET

ROUNDS=${ROUNDS:-5}
FLOWS=1000
FLOOD_BYTES=18 # 60 bytes with all headers
FIRST_PORT=10000

measure_rates() {
    local round contender port=$FIRST_PORT
    # Drop the flood's packets, recognized by their length, before they reach the server. The load balancer has already counted them.
    on backends nft "add table ip lab; add chain ip lab in { type filter hook prerouting priority -300; udp length $((8 + FLOOD_BYTES)) drop; }"
    for ((round = 0; round < ROUNDS; round++)); do
        for contender in native tc nftables ipvs-nat routing dsr ipvs; do
            measure_rate "$contender" "$port" >&"$ROWS"
            port=$((port + FLOWS)) # a reused port would match the guest's conntrack entries from the previous round
        done
    done
}

# Measures established flows: each flow has already carried a request and a reply.
measure_rate() { # CONTENDER FIRST-PORT
    local address=192.0.2.80 port=80 flood tries
    [[ $1 != routing ]] || address=10.0.0.2 port=8080
    [[ $1 != dsr && $1 != ipvs ]] || port=8080
    in_guest forward_with "$1" >&2
    rm -f "$LAB/flood"
    # Use exec, so that the kill reaches the flood process itself.
    (exec ip netns exec clients "$JAVA_HOME/bin/java" -cp "$LAB/classes" \
        Traffic flood "$address" "$port" "$FLOOD_BYTES" "$2" "$FLOWS") >"$LAB/flood" 2>&1 &
    flood=$!
    for ((tries = 0; ; tries++)); do
        ! grep -qs floods "$LAB/flood" || break
        ((tries < 600)) || die 'the flood did not begin within a minute'
        kill -0 "$flood" 2>/dev/null || die "the flood did not begin: $(grep -m 1 Exception "$LAB/flood")"
        sleep 0.1
    done
    row "$1" "$(in_guest measure_traffic 3 "${NICS_OF[backends]}")"
    kill "$flood" || die "the flood ended: $(grep -m 1 Exception "$LAB/flood")"
    wait "$flood" || true
}
