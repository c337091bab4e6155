#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the blocks of docs/kubernetes.md on machines with the package, against real API servers. The API servers first run behind the pair
# of load balancers, and then on the load balancers themselves.
#
#   kubernetes.sh PACKAGE [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
#
# Needs micromamba, to install Kubernetes from conda-forge. etcd comes from Debian. nginx simulates the NodePort services.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
PROGRAMS=$(src/test/conda.sh kubernetes kubernetes-server=1.34 kubernetes-client=1.34)
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

say() { printf '%4d s  %s\n' "$SECONDS" "$*"; }
has_vip() { in_machine "$1" ip -brief address | grep -F 192.0.2.80/ >/dev/null; }
master() { if has_vip lb-1; then echo lb-1; else echo lb-2; fi; }
backup() { if has_vip lb-1; then echo lb-2; else echo lb-1; fi; }
kubectl() { in_machine client kubectl --request-timeout 10s "$@"; }
has_health() { in_machine "$(master)" weir status | grep -E "^ *$1( +[0-9]+)+ +$2"; }
both_ready() { in_machine lb-1 weir-ready && in_machine lb-2 weir-ready && in_machine "$(master)" weir cluster sync; }

# Boots a host with kubectl and kubeadm. kubeadm needs a default route to choose the host's address; the gateway does not exist.
boot_host() {
    boot "$1" "$2" clients
    in_machine "$1" sh -ec 'ln -s /shared/bin/kubectl /usr/bin/; ln -s /shared/kubeadm.sh /usr/bin/kubeadm
        ip route add default via 192.0.2.1; mkdir /root/.kube; echo 127.0.0.1 localhost >>/etc/hosts; : >/etc/resolv.conf'
}

start_empty_etcd() {
    in_machine etcd sh -ec 'systemctl stop store 2>/dev/null || true; rm -rf /run/store
        systemd-run -q --unit store etcd --data-dir /run/store --listen-client-urls http://192.0.2.30:2379 \
            --advertise-client-urls http://192.0.2.30:2379'
}

# Copies files from one machine to the same paths on another.
copy() { in_machine "$1" tar -cPf - "${@:3}" | in_machine "$2" tar -xPf -; }

give_kubeconfig() { in_machine "$1" cat /etc/kubernetes/admin.conf | in_machine "$2" sh -c 'cat >/root/.kube/config'; }

# Starts a second API server. It gets a copy of the first server's keys, as it would with "kubeadm join --control-plane".
join() {
    copy "$1" "$2" /etc/kubernetes/pki/{ca.crt,ca.key,sa.key,sa.pub,front-proxy-ca.crt,front-proxy-ca.key}
    run_on "$2" "kubeadm init --control-plane-endpoint 192.0.2.80:6443 --apiserver-advertise-address $3"
    await "the API server of $2 is healthy" has_health "$3:6443" healthy
}

# A watch is a "kubectl get --watch" process in a systemd unit. These arrays map a watch's name to its host and its socket.
declare -A host_of=() socket_of=()
events=0

# Prints the local address and the inode of each socket of a watch. kubectl can reconnect silently, and a changed socket reveals that.
socket() {
    local pid
    pid=$(in_machine "${host_of[$1]}" systemctl show --value -p MainPID "watch-$1")
    in_machine "${host_of[$1]}" ss -Htnpe state established | sed -nE "/pid=$pid,/s/^[0-9 ]+ ([^ ]+) .* (ino:[0-9]+).*/\1 \2/p"
}

# start_watch NAME HOST
start_watch() {
    host_of[$1]=$2
    in_machine "$2" systemd-run -q --unit "watch-$1" -E HOME=/root -p "StandardOutput=file:/shared/watch-$1" \
        kubectl get namespaces --watch --output name
    await "the watch $1 has listed the namespaces" grep -x namespace/default "$SHARED/watch-$1"
    socket_of[$1]=$(socket "$1")
    [[ ${socket_of[$1]} =~ ^[0-9.:]+\ ino:[0-9]+$ ]] || fail "the watch $1 does not have exactly one connection: ${socket_of[$1]}"
}

# Usage: watch_at SERVER OTHER HOST…
# Starts "kubectl get --watch" on each HOST, under the name HOST-at-SERVER. The API server OTHER is drained during the start, so that
# every kubectl process connects to the API server SERVER.
watch_at() {
    local server=$1 other=$2 host
    run_on "$(master)" "weir drain $other:6443"
    for host in "${@:3}"; do
        start_watch "$host-at-$server" "$host"
        run_on "$(master)" "weir connections --target $server:6443 | grep -F '${socket_of[$host-at-$server]% *} '"
    done
    run_on "$(master)" "weir undrain $other:6443"
}

# Creates a Kubernetes namespace, and checks that the given watches report it without having reconnected.
watches_continue() {
    local name=event-$((++events)) watch
    kubectl create namespace "$name" >/dev/null
    for watch; do
        await "the watch $watch reports $name" grep -x "namespace/$name" "$SHARED/watch-$watch"
        [[ $(socket "$watch") == "${socket_of[$watch]}" ]] || fail "the watch $watch has lost its connection ${socket_of[$watch]}"
    done
}

has_lost_its_connection() { [[ $(socket "$1") != "${socket_of[$1]}" ]]; }

stop_watches() {
    local watch
    for watch in "${!host_of[@]}"; do
        in_machine "${host_of[$watch]}" systemctl stop "watch-$watch" 2>/dev/null || true
    done
    host_of=() socket_of=()
}

# Disconnects the master, as if its host had died. Sets "dead" to its name.
cut_master() {
    local next
    await "both nodes have all connections" both_ready
    dead=$(master) next=$(backup)
    cut "$dead"
    await "$next has the VIP" has_vip "$next"
}

reconnect() {
    ip -n "$SWITCH" link set "$dead-clients" up
    await "the pair is complete again" in_machine "$dead" sh -c "weir cluster | grep '2 alive in the cluster'"
    await "both nodes have all connections" both_ready
}

# Counts the clients' established connections on an API server's host. In full NAT they come from the VIP.
connections_at() { in_machine "$1" ss -Htn state established sport = :6443 dst 192.0.2.80 | wc -l; }
has_connections() { (($(connections_at "$1") == $2)); }

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
add_package etcd-server etcd
mkdir "$SHARED/home" "$SHARED/bin"
cp "$PACKAGE" "$SHARED/home/weir_1.deb"
cp "$PROGRAMS"/{kubeadm,kubectl,kube-apiserver} "$SHARED/bin/"
cp src/test/machines/kubeadm.sh "$SHARED/"
network
boot_host etcd 30
boot_host client 9
boot_host lb-1 251
boot_host lb-2 252
boot_host cp-1 21
boot_host cp-2 22
follow getting-started 2

# Scenario: the pair is in front of the control-plane hosts. The guide lists three such hosts, but this test starts only two.
start_empty_etcd
block kubernetes edn 1 >"$SHARED/home/kubernetes.edn"
follow kubernetes 1
expect_output 'ok$'
give_kubeconfig cp-1 client
join cp-1 cp-2 192.0.2.22
watch_at 192.0.2.21 192.0.2.22 client
watch_at 192.0.2.22 192.0.2.21 client
cut_master
watches_continue client-at-192.0.2.{21,22}
say "$dead died: the watches at both API servers continue on the same connections"
reconnect

follow kubernetes 2
await "the drained server's client is reset" has_lost_its_connection client-at-192.0.2.21
await "the drained server has no clients" has_connections cp-1 0
watches_continue client-at-192.0.2.22
stop_watches
# These clients reconnect, as a kubelet does.
for number in 1 2 3 4 5 6; do
    in_machine client systemd-run -q --unit "controller-$number" -E HOME=/root -p Restart=always -p RestartSec=0 -p StandardOutput=null \
        kubectl get namespaces --watch
done
await "all clients are at the other server" has_connections cp-2 6
in_machine cp-1 systemctl stop kube-apiserver
await "the stopped server is unhealthy" has_health 192.0.2.21:6443 unhealthy
in_machine cp-1 systemctl start kube-apiserver
await "the restarted server is healthy" has_health 192.0.2.21:6443 healthy
follow kubernetes 3
await "the restarted server has half of the clients" has_connections cp-1 3
await "the other server has half of the clients" has_connections cp-2 3
say "after a restart and weir rebalance, each API server has 3 of 6 clients"
in_machine client systemctl stop 'controller-*'
kill_machine cp-1
kill_machine cp-2

# Scenario: Weir and the API servers run on the same hosts. This uses a new Kubernetes cluster.
start_empty_etcd
block kubernetes edn 1 | sed 's/2\.21:/2.251:/; s/2\.22:/2.252:/' >"$SHARED/home/kubernetes.edn"
follow kubernetes 4
for host in client lb-1 lb-2; do
    give_kubeconfig lb-1 "$host"
    await_command "$host" "kubectl get --raw /readyz"
done
say "with only one API server, the VIP serves the client and both balancers"
join lb-1 lb-2 192.0.2.252
watch_at 192.0.2.251 192.0.2.252 client lb-1 lb-2
watch_at 192.0.2.252 192.0.2.251 client lb-1 lb-2
for _ in 1 2; do
    await "both nodes have all connections" both_ready
    from=$(master) to=$(backup)
    # Retry, because "weir standby" is refused while the other host's keepalived is in the FAULT state.
    await_command "$from" "weir standby"
    await "$to has the VIP" has_vip "$to"
    watches_continue "${!host_of[@]}"
    run_on "$from" "weir standby --off"
    say "the VIP moved from $from to $to: all ${#host_of[@]} watches continue on the same connections"
done
cut_master
if [[ $dead == lb-1 ]]; then alive=lb-2 kept=192.0.2.252 lost=192.0.2.251; else alive=lb-1 kept=192.0.2.251 lost=192.0.2.252; fi
began=$SECONDS
for host in client "$alive"; do
    await "the watch at the dead server is reset" has_lost_its_connection "$host-at-$lost"
done
# kubectl itself gives up only after 45 s (30 s idle, then 15 s for an unanswered ping). An earlier reset must therefore come from Weir.
((SECONDS - began < 30)) || fail "Weir did not reset the watches at the dead server"
say "$dead died: the watches at its API server are reset within $((SECONDS - began + 1)) s"
watches_continue {client,"$alive"}"-at-$kept"
say "the watches at the API server of $alive continue on the same connections"
stop_watches
reconnect

# Scenario: ingress. Each Kubernetes node answers with its name on the node port.
add_node() {
    boot "$1" "$2" clients
    in_machine "$1" sh -ec 'hostname >/var/www/html/index.html
        sed -i "s/listen 80 default_server;/listen 30080;/" /etc/nginx/sites-enabled/default; systemctl start nginx'
    kubectl create -f - >/dev/null <<END
{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "$1", "labels": {${3:-}}},
 "status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.$2"}, {"type": "InternalIP", "address": "2001:db8::$2"},
                          {"type": "Hostname", "address": "$1"}]}}
END
}

# Opens 60 connections. Succeeds if all are served, and the nodes that answered are exactly the given nodes.
served_by() {
    local answers
    answers=$(in_machine client curl -sf --fail-early --max-time 3 -H 'Connection: close' 'http://192.0.2.80/?[1-60]') &&
        [[ $(sort -u <<<"$answers" | paste -sd' ') == "$*" ]]
}

script_keeps_the_file() {
    # shellcheck disable=SC2016 # The machine's shell expands the variables.
    run_on "lb-1 lb-2" 'before=$(cat /etc/weir/ingress.txt); if '"$1"'; then exit 1; fi; [[ $(cat /etc/weir/ingress.txt) == "$before" ]]'
    served_by node-2 node-3 || fail "the ingress does not serve after: $1"
}

await_command client "kubectl create clusterrole list-nodes --verb list --resource nodes"
kubectl create clusterrolebinding balancer --clusterrole list-nodes --user balancer >/dev/null
run_on "lb-1 lb-2" "/shared/bin/kubeadm kubeconfig user --client-name balancer >/root/.kube/new; mv /root/.kube/new /root/.kube/config"
add_node node-1 31
add_node node-2 32
add_node node-4 34 '"node.kubernetes.io/exclude-from-external-load-balancers": ""'
block kubernetes bash 1 >"$SHARED/home/ingress-targets"
block kubernetes edn 2 >"$SHARED/ingress.edn"
# shellcheck disable=SC2016 # The machine's shell expands the variables.
echo 'text=$(<"$1"); echo "${text/:proxies [/:proxies [$(</shared/ingress.edn)}" >"$1"' >"$SHARED/add-ingress"
EDIT="bash /shared/add-ingress" follow kubernetes 5
await "both nodes serve" served_by node-1 node-2
add_node node-3 33
kubectl delete node node-1 >/dev/null
run_on "lb-1 lb-2" ingress-targets
await "the ingress follows the nodes" served_by node-2 node-3
say "the ingress follows a new and a deleted node"
script_keeps_the_file "KUBECONFIG=/dev/null ingress-targets"
kubectl delete node node-2 node-3 >/dev/null
script_keeps_the_file ingress-targets
cut_master
await "the other host serves the ingress" served_by node-2 node-3
say "the ingress keeps its targets if kubectl fails or finds no node, and after a failover"

all_blocks kubernetes | expect_followed
