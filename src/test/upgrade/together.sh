#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests a cluster of two Weir versions: together.sh REVISION. The old node runs that Git revision, and the new node runs this source tree.
# The script checks that:
#
# - TCP connections and flows of fragmented datagrams survive when their traffic is rerouted to the other node and back.
# - So do connections that reuse the client port of a closed connection.
# - The new node does not replicate full NAT or IPv6-to-IPv4 connections if the old node lacks that feature. It must count them in the
#   metric lb_unprotected_connections.
# - Open IPv6-to-IPv4 connections do not hinder the replication of other connections.
# - :per-datagram, :on-idle :reset, :source-networks and a target file work, although only the new node uses them.
# - The old node ignores the cluster messages with which nodes compare their discovered targets.
# - The new node's connections survive if that node dies while the old node is upgraded.
#
# Needs root, git, openssl and python3.
set -euo pipefail

revision=${1:?"say which revision the other node has, such as a tag"}
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
new=$(cd "$here/../../.." && pwd)
old=$new/target/upgrade/$revision
work=$(mktemp -d)
processes=() nodes=()
# shellcheck disable=SC2317 # it is called indirectly, through the function "await"
in_host() { nsenter --net="/run/netns/weirmix-$1" "${@:2}"; }

# shellcheck disable=SC2317 # it is called by the trap
clean() {
	for process in "${processes[@]}"; do
		kill "$process" 2>/dev/null || true
		wait "$process" 2>/dev/null || true
	done
	for host in old new; do
		in_host "$host" "$new/weir" detach --force --pin-path "/sys/fs/bpf/weirmix-$host" >/dev/null 2>&1 || true
	done
	for host in client old new server switch; do
		ip netns del "weirmix-$host" 2>/dev/null || true
	done
	rm -rf "$work"
}
trap clean EXIT

await() {
	local what=$1
	shift
	for ((i = 0; i < 300; i++)); do
		"$@" && return
		sleep 0.2
	done
	cat "$work"/*.log
	echo "together: timed out after a minute, waiting until $what" >&2
	exit 1
}

if [[ ! -d $old ]]; then
	git clone --quiet "$new" "$old"
	git -C "$old" checkout --quiet "$revision"
fi
"$old/weir" --version
"$new/weir" --version

for host in client old new server switch; do
	ip netns add "weirmix-$host"
	ip -n "weirmix-$host" link set lo up
done
for bridge in clients servers; do
	ip -n weirmix-switch link add "$bridge" type bridge
	ip -n weirmix-switch link set "$bridge" up
done
plug() {
	ip -n "weirmix-$1" link add "$2" type veth peer name "$1-$3" netns weirmix-switch
	ip -n weirmix-switch link set "$1-$3" master "$3" up
	ip -n "weirmix-$1" address add "$4/24" dev "$2"
	ip -n "weirmix-$1" link set "$2" up
}
plug client eth0 clients 192.0.2.9
plug old front clients 192.0.2.1
plug new front clients 192.0.2.2
plug old back servers 10.77.2.1
plug new back servers 10.77.2.2
plug server eth0 servers 10.77.2.9
# Only the new node can fragment packets in full NAT, so only that node gets a smaller MTU on its link to the server.
ip -n weirmix-new link set back mtu 1400
ip -n weirmix-switch link set new-servers mtu 1400
ip -n weirmix-client address add fd77:1::9/64 dev eth0 nodad
ip -n weirmix-new address add fd77:1::2/64 dev front nodad

# Routes all packets of both directions through the given node.
route_via() {
	local router=192.0.2.1 gateway=10.77.2.1
	[[ $1 == old ]] || router=192.0.2.2 gateway=10.77.2.2
	ip -n weirmix-client route replace 192.0.2.80 via "$router"
	ip -n weirmix-server route replace default via "$gateway" mtu 1400 # fits the links of both nodes
}
route_via old

(umask 077 && openssl rand -base64 32 >"$work/keyring")
peer=10.77.2.2
for host in old new; do
	cat >"$work/$host.edn" <<-EDN
		{:proxies [{:name "web" :listen {:interfaces ["front"] :address "192.0.2.80" :port 80}
		            :default-target {:ip "10.77.2.9" :port 8080}}
		           {:name "large" :listen {:interfaces ["front"] :address "192.0.2.80" :port 54 :protocols [:udp]}
		            :default-target {:ip "10.77.2.9" :port 8080}}
		           {:name "idle" :listen {:interfaces ["front"] :address "192.0.2.80" :port 81}
		            :default-target {:ip "10.77.2.9" :port 8080}}]
		 :settings {:pin-path "/sys/fs/bpf/weirmix-$host"
		            :cluster {:enabled true :node-id "$host" :bind-address "${peer/%2/1}" :seeds ["$peer:7946"]
		                      :keyring-file "$work/keyring"}
		            :metrics {:enabled true}}}
	EDN
	peer=10.77.2.1
done
sed -i 's/:bind-address "[^"]*"/:bind-address "10.77.2.2"/' "$work/new.edn"
expected=unprotected files=("$work/new.edn")
[[ ! -e $old/bpf/mode/full_nat.h ]] || expected=replicated files+=("$work/old.edn")
sed -i 's/^{:proxies \[/&{:name "full" :mode :full-nat :source-addresses ["10.77.2.2"] :listen {:interfaces ["front"] :address "192.0.2.81" :port 80}\
    :default-target {:ip "10.77.2.9" :port 8080}}/' "${files[@]}"
ip -n weirmix-client route add 192.0.2.81 via 192.0.2.2
sed -i 's/^{:proxies \[/&{:name "routed" :mode :full-nat :listen {:interfaces ["front"] :address "192.0.2.80" :port 82}\
    :default-target {:ip "10.77.2.9" :port 8080}}/' "${files[@]}"
sed -i 's/^{:proxies \[/&{:name "split" :mode :full-nat :listen {:interfaces ["front"] :address "192.0.2.80" :port 55 :protocols [:udp]}\
    :default-target {:ip "10.77.2.9" :port 8080}}/' "${files[@]}"
[[ $expected == unprotected ]] || sed -i 's/:settings {/&:source-addresses ["10.77.9.1"] /' "$work/old.edn"
# No BIRD runs here. The shell function route_via changes the routes, as BGP would.
sed -i -e 's|:settings {|&:bgp {:enabled true :control-socket "'"$work"'/bird.ctl"} :source-networks ["10.77.9.0/28"] :source-addresses ["10.77.9.2"] |' \
	-e 's/:name "idle"/& :connection-timeout-sec 5 :on-idle :reset/' \
	-e 's/^{:proxies \[/&{:name "spread" :per-datagram true :listen {:interfaces ["front"] :address "192.0.2.80" :port 53 :protocols [:udp]}\
    :default-target {:file "spread.txt"}}/' "$work/new.edn"
printf '10.77.2.9:%d\n' 8080 8081 >"$work/spread.txt"
withheld=5 files=("$work/new.edn") # the number of connections that clients.py holds
[[ ! -e $old/bpf/packet/cross_family.h ]] || withheld=0 files+=("$work/old.edn")
sed -i 's/^{:proxies \[/&{:name "cross" :mode :full-nat :source-addresses ["10.77.2.2"] :listen {:interfaces ["front"] :address "fd77:1::2" :port 80}\
    :default-target {:ip "10.77.2.9" :port 8080}}/' "${files[@]}"

# Do not use in_host here. A function in the background runs in a subshell, so the cleanup would kill the subshell but not the server.
nsenter --net=/run/netns/weirmix-server python3 "$here/echo.py" 10.77.2.9 8080 &
processes+=($!)
for host in old new; do
	nsenter --net="/run/netns/weirmix-$host" "${!host}/weir" run -c "$work/$host.edn" >"$work/$host.log" 2>&1 &
	processes+=($!) nodes+=($!)
done
# shellcheck disable=SC2317 # await calls it
has_replicas() { metric "$1" lb_cluster_conntrack_sync ">= 20"; }
# shellcheck disable=SC2317 # await calls it
is_clustered() { in_host new curl -s http://127.0.0.1:9090/metrics | grep '^lb_cluster_nodes_total{state="alive",*} 2' >/dev/null; }
# Whether a metric of a node satisfies a comparison, such as "== 0".
# shellcheck disable=SC2317 # await calls it
metric() { in_host "$1" curl -s http://127.0.0.1:9090/metrics | awk -v name="$2" "\$1 == name && \$2 $3 { found = 1 } END { exit !found }"; }
await "both nodes know each other" is_clustered
await "the node of this revision is ready" grep -q "ready:" "$work/new.log"
nsenter --net=/run/netns/weirmix-client python3 "$here/clients.py" hold fd77:1::2 80 >"$work/cross.log" 2>&1 &
cross=$!
processes+=("$cross")
await "the connections across families are open" grep -q connected "$work/cross.log"
await "$withheld connections across families are unprotected" metric new lb_unprotected_connections "== $withheld"
await "the earlier node holds only the others" metric old lb_cluster_conntrack_sync "== 5 - $withheld"
nsenter --net=/run/netns/weirmix-client python3 "$here/talk.py" 192.0.2.80 80 30 >"$work/talk.log" 2>&1 &
traffic_pid=$!
processes+=("$traffic_pid")
await "the node of this revision holds the connections of the earlier one" has_replicas new
route_via new
await "the earlier node holds them now" has_replicas old
route_via old
await "the connections are back on the node of this revision" has_replicas new
nsenter --net=/run/netns/weirmix-client python3 "$here/talk.py" 192.0.2.81 80 1 >"$work/full.log" 2>&1 &
full=$!
processes+=("$full")
# shellcheck disable=SC2317 # await calls it
unprotected() { metric new lb_unprotected_connections ">= 20 + $withheld"; }
# shellcheck disable=SC2317 # await calls it
replicated() { has_replicas old && metric new lb_unprotected_connections "== $withheld"; }
await "connections in full NAT are $expected" "$expected"
kill -USR1 "$traffic_pid" || true # if the client has already failed, its log has the reason
status=0
wait "$traffic_pid" || status=$?
cat "$work/talk.log"
await "connections in full NAT are still $expected" "$expected"
await "the nodes are still in one cluster" is_clustered
in_host new curl -s http://127.0.0.1:9090/metrics | grep '^lb_unprotected_connections'
kill -USR1 "$full" || true
wait "$full" || status=$?
echo "in full NAT: $(<"$work/full.log")"
kill -USR1 "$cross" || true
wait "$cross" || status=$?
echo "across families: $(tail -n 1 "$work/cross.log")"

# Starts clients.py in the background, and waits until it is connected. Its pid is then in $!.
# Usage: connect NAME KIND PORT
connect() {
	nsenter --net=/run/netns/weirmix-client python3 "$here/clients.py" "$2" 192.0.2.80 "$3" >"$work/$1.log" 2>&1 &
	processes+=($!)
	await "the client '$1' is connected" grep -q connected "$work/$1.log"
}
# Signals a "hold", "reuse" or "large" client to use its idle connections again, and waits until it exits. Usage: resume NAME PID
resume() {
	kill -USR1 "$2" || true
	wait "$2" || status=$?
	echo "$1: $(tail -n 1 "$work/$1.log")"
}
await_no_replicas() {
	for host in old new; do
		await "the $host node has dropped the replicas of the closed connections" metric "$host" lb_cluster_conntrack_sync "== 0"
	done
}
# Opens connections from reused client ports through one node, and continues them through the other. Usage: move_reused FROM TO PORT
move_reused() {
	await_no_replicas
	route_via "$1"
	connect "reused-$1-$3" reuse "$3"
	local client=$!
	# The sixth connection is replicated last, so its replica proves that the other five are no longer those of the closed connections.
	await "the $2 node has replicas of the connections from reused ports" metric "$2" lb_cluster_conntrack_sync "== 6"
	route_via "$2"
	kill -USR2 "$client"
	# Close only after the first node has given the connections up. Released versions do not report FINs to a peer that also has the flow.
	await "the $1 node has given up the connections from reused ports" metric "$1" lb_cluster_conntrack_sync "== 6"
	resume "reused-$1-$3" "$client"
}
ports=(80)
[[ $expected == unprotected ]] || ports+=(82) # in full NAT, a connection breaks if its replica is outdated
for port in "${ports[@]}"; do
	move_reused old new "$port"
	move_reused new old "$port"
done

await_no_replicas
connect quiet hold 81
quiet=$!
await "the node of this revision has replicas of the earlier node's quiet connections" metric new lb_cluster_conntrack_sync "== 5"
route_via new
connect routed hold 82
routed=$!
replicas=5
[[ $expected == replicated ]] || replicas=0
await "connections from the source network are $expected" metric new lb_unprotected_connections "== 5 - $replicas"
await "the earlier node has $replicas replicas of these connections" metric old lb_cluster_conntrack_sync "== $replicas"
for prefix in 10.77.9.2 10.77.9.0/28; do
	await "$prefix is passed to BIRD" grep -q "the source prefix $prefix.* is announced" "$work/new.log"
done
in_host client python3 "$here/clients.py" datagrams 192.0.2.80 53 || status=$?
connect idle idle 81
await "the earlier node has a replica of the idle connection, but none of the datagrams" metric old lb_cluster_conntrack_sync "== $replicas + 1"
await "the idle connection is reset" grep "was reset" "$work/idle.log"
await "the earlier node has dropped its replica" metric old lb_cluster_conntrack_sync "== $replicas"
# The client named "quiet" has been silent for longer than the client that was just reset, but its connections must still work. They were
# opened through the old node, which does not reset idle connections. Their idle timeout starts only when the new node takes them over.
resume quiet "$quiet"
[[ $expected == unprotected ]] || route_via old
resume routed "$routed"

# Test fragmented UDP flows last, because UDP flows stay until their timeout and would change the replica counts above.
await_no_replicas
# Open the connections for the upgrade below now, while the number of replicas is still exact. They stay idle, so they keep their owner.
route_via new
connect orphaned hold 80
orphaned=$!
await "the earlier node has replicas of the connections that must survive its upgrade" metric old lb_cluster_conntrack_sync "== 5"
# Open one UDP flow through each node, and count the replicas before rerouting either flow to the other node. After rerouting, the first
# node keeps the flow as its own for a while, so the number of replicas would depend on the timing.
connect split large 55
split=$!
[[ $expected == unprotected ]] ||
	await "the earlier node has a replica of the flow that this revision fragments" metric old lb_cluster_conntrack_sync "== 6"
route_via old
connect large large 54
large=$!
await "the node of this revision has a replica of the earlier node's fragmented flow" metric new lb_cluster_conntrack_sync "== 1"
route_via new
resume large "$large"
[[ $expected == unprotected ]] || route_via old
resume split "$split"
await "the nodes are still in one cluster" is_clustered

# Upgrade the earlier node while its peer is dead. Only the earlier node's replicas then know the peer's connections.
kill -KILL "${nodes[@]}"
wait "${nodes[@]}" 2>/dev/null || true
# Change the target's port, so that a connection without a flow record cannot reach its server by chance.
sed -i 's/:port 8080/:port 8079/' "$work/old.edn"
nsenter --net=/run/netns/weirmix-old "$new/weir" run -c "$work/old.edn" >"$work/upgraded.log" 2>&1 &
processes+=($!)
await "the upgraded node is ready" grep -q "ready:" "$work/upgraded.log"
route_via old
resume orphaned "$orphaned"
exit "$status"
