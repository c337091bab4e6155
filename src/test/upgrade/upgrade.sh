#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Upgrades a node under traffic. upgrade.sh REVISION runs that Git revision of Weir, kills it, and starts the current version on the same
# pinned maps. It then reloads the node with configuration keys that the old revision may not support. Fails if a connection is lost or
# miscounted, if a new key has no effect, or if a fragmented datagram is lost. Needs root, git and python3.
# Takes three minutes, mostly to build the revision.
set -euo pipefail

revision=${1:?"say which revision to upgrade from, such as a tag"}
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
new=$(cd "$here/../../.." && pwd)
old=$new/target/upgrade/$revision
pins=/sys/fs/bpf/weirupgrade
work=$(mktemp -d)
processes=()

# Use nsenter, because 'ip netns exec' would mount another /sys without the BPF file system. These commands are arrays, because a shell
# function would run in a subshell, and killing that subshell would not stop the program.
client=(nsenter --net=/run/netns/weirup-client)
lb=(nsenter --net=/run/netns/weirup-lb)
server=(nsenter --net=/run/netns/weirup-server)

# shellcheck disable=SC2317 # it is called by the trap
clean() {
	local result=$?
	((result == 0)) || tail -n 30 "$work"/*.log >&2 || true
	for process in "${processes[@]}"; do
		kill "$process" 2>/dev/null || true
		wait "$process" 2>/dev/null || true
	done
	"${lb[@]}" "$new/weir" detach --force --pin-path "$pins" >/dev/null 2>&1 || true
	for namespace in client lb server; do
		ip netns del "weirup-$namespace" 2>/dev/null || true
	done
	rm -rf "$work"
}
trap clean EXIT

# Waits for a line in a file.
await() {
	for ((i = 0; i < 300; i++)); do
		grep -q "$1" "$2" 2>/dev/null && return
		sleep 0.2
	done
	cat "$2"
	echo "upgrade: there is no '$1' after a minute" >&2
	exit 1
}

# Waits until the proxy "web" has this many open connections.
await_open() {
	local open
	for ((i = 0; i < 10; i++)); do
		open=$("${lb[@]}" "$new/weir" status --json |
			python3 -c 'import json, sys; print(*(t["volume"]["active"] for t in json.load(sys.stdin)["targets"] if t["proxy-name"] == "web"))')
		if ((open == $1)); then
			echo "open connections: $open"
			return
		fi
		sleep 0.2
	done
	echo "upgrade: the status counts $open open connections, but there are $1" >&2
	exit 1
}

if [[ ! -d $old ]]; then
	git clone --quiet "$new" "$old"
	git -C "$old" checkout --quiet "$revision"
fi
cat >"$work/web.edn" <<EDN
{:proxies [{:name "web" :listen {:interfaces ["front"] :address "192.0.2.80" :port 80}
            :default-target {:ip "10.77.2.2" :port 8080}}
           {:name "large" :listen {:interfaces ["front"] :address "192.0.2.80" :port 54 :protocols [:udp]}
            :default-target {:ip "10.77.2.2" :port 8080}}]
 :settings {:pin-path "$pins" :admin-api {:enabled true}}}
EDN
"$old/weir" check "$work/web.edn" >/dev/null
"$new/weir" check "$work/web.edn" >/dev/null

for namespace in client lb server; do
	ip netns add "weirup-$namespace"
	ip -n "weirup-$namespace" link set lo up
done
ip link add front netns weirup-lb type veth peer name eth0 netns weirup-client
# The server's link has a smaller MTU, so that the client's large datagrams must be fragmented on their way.
ip link add back netns weirup-lb mtu 1400 type veth peer name eth0 netns weirup-server mtu 1400
ip -n weirup-lb address add 10.77.1.1/24 dev front
ip -n weirup-lb address add 10.77.2.1/24 dev back
ip -n weirup-lb link set front up
ip -n weirup-lb link set back up
for end in client:10.77.1 server:10.77.2; do
	ip -n "weirup-${end%%:*}" address add "${end#*:}.2/24" dev eth0
	ip -n "weirup-${end%%:*}" link set eth0 up
	ip -n "weirup-${end%%:*}" route add default via "${end#*:}.1"
done
ip -n weirup-lb address add fd77:1::1/64 dev front nodad
ip -n weirup-client address add fd77:1::2/64 dev eth0 nodad

"${server[@]}" python3 "$here/echo.py" 10.77.2.2 8080 &
processes+=($!)
"${lb[@]}" "$old/weir" run -c "$work/web.edn" >"$work/old.log" 2>&1 &
old_pid=$!
await "ready:" "$work/old.log"
"${client[@]}" python3 "$here/talk.py" 192.0.2.80 80 30 >"$work/talk.log" 2>&1 &
traffic_pid=$!
processes+=("$traffic_pid")
await connected "$work/talk.log"
"${client[@]}" python3 "$here/clients.py" idle 192.0.2.80 80 >"$work/idle.log" 2>&1 &
processes+=($!)
await connected "$work/idle.log"
"${client[@]}" python3 "$here/clients.py" large 192.0.2.80 54 >"$work/large.log" 2>&1 &
large=$!
processes+=("$large")
await connected "$work/large.log"
sleep 3 # let traffic run before the kill
kill -9 "$old_pid"
wait "$old_pid" 2>/dev/null || true
"${lb[@]}" "$new/weir" run -c "$work/web.edn" >"$work/new.log" 2>&1 &
processes+=($!)
await "ready:" "$work/new.log"
grep -o "adopted .*" "$work/new.log"
await_open 21 # the 20 connections that talk.py keeps open, and the idle one
kill -USR1 "$large"
await "still work" "$work/large.log"
echo "after the upgrade: $(tail -n 1 "$work/large.log")"

# The new configuration keys must work after the upgrade. :on-idle also applies to the connections from before the upgrade, and must reset
# only the connection that is idle.
printf '10.77.2.2:%d\n' 8080 8081 >"$work/spread.txt"
cat >"$work/web.edn" <<EDN
{:proxies [{:name "web" :listen {:interfaces ["front"] :address "192.0.2.80" :port 80}
            :default-target {:ip "10.77.2.2" :port 8080} :connection-timeout-sec 5 :on-idle :reset}
           {:name "cross" :listen {:interfaces ["front"] :address "fd77:1::1" :port 80}
            :default-target {:ip "10.77.2.2" :port 8080} :mode :full-nat :cross-family true}
           {:name "spread" :listen {:interfaces ["front"] :address "192.0.2.80" :port 53 :protocols [:udp]}
            :default-target {:file "spread.txt"} :per-datagram true}
           {:name "split" :listen {:interfaces ["front"] :address "192.0.2.80" :port 55 :protocols [:udp]}
            :default-target {:ip "10.77.2.2" :port 8080} :mode :full-nat}
           {:name "routed" :listen {:interfaces ["front"] :address "192.0.2.80" :port 82}
            :default-target {:ip "10.77.2.2" :port 8080} :mode :full-nat :source-addresses ["10.77.9.1"]}]
 :settings {:pin-path "$pins" :admin-api {:enabled true}
            :bgp {:enabled true :control-socket "$work/bird.ctl"} :source-networks ["10.77.9.0/28"]}}
EDN
"${lb[@]}" "$new/weir" reload -c "$work/web.edn"
"${client[@]}" python3 "$here/clients.py" datagrams 192.0.2.80 53
"${client[@]}" python3 "$here/clients.py" hold fd77:1::1 80 >"$work/cross.log" 2>&1 &
cross=$!
processes+=("$cross")
await connected "$work/cross.log"
await "was reset" "$work/idle.log"
tail -n 1 "$work/idle.log"
await_open 20
kill -USR1 "$cross"
await "still work" "$work/cross.log"
echo "across families: $(tail -n 1 "$work/cross.log")"

# In full NAT, the data path fragments these datagrams itself. In NAT, it leaves that to the kernel.
"${client[@]}" python3 "$here/clients.py" large 192.0.2.80 55 >"$work/split.log" 2>&1 &
split=$!
processes+=("$split")
await connected "$work/split.log"
kill -USR1 "$split"
await "still work" "$work/split.log"
echo "in full NAT: $(tail -n 1 "$work/split.log")"

# Weir announces the network of its NAT source addresses by adding a route to table 179, which BIRD reads. No BIRD runs here, so check the
# table directly. The server's replies reach that network without BGP, through the server's default route.
await "the source prefix 10.77.9.0/28 is announced" "$work/new.log"
"${lb[@]}" ip route show table 179 | grep -F 10.77.9.0/28
"${client[@]}" python3 "$here/clients.py" hold 192.0.2.80 82 >"$work/routed.log" 2>&1 &
routed=$!
processes+=("$routed")
await connected "$work/routed.log"
"${server[@]}" ss -Htn dst 10.77.9.1 >"$work/sockets"
await ESTAB "$work/sockets"
kill -USR1 "$routed"
await "still work" "$work/routed.log"
echo "from the source network: $(tail -n 1 "$work/routed.log")"

kill -USR1 "$traffic_pid" || true # if the client has already failed, its log has the reason
status=0
wait "$traffic_pid" || status=$?
cat "$work/talk.log"
await_open 0
exit "$status"
