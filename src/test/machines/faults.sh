# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2034 # guides.sh reads FAULTS and SYMPTOMS.
# Creates the network for guides.sh, and injects faults into the pair of load balancers. Sourced after machines.sh. Each stage_… function
# causes one fault for the client 192.0.2.9.

FAULTS=(no_route_back no_vip denied no_port differ)
# For each fault, a pattern that must match the output of the first sh block in docs/troubleshooting.md.
declare -A SYMPTOMS=(
    [no_route_back]='192.0.2.9:.* 192.0.2.22:8080 +unanswered'
    [no_vip]='not at the VIP|192.0.2.22:80 +unanswered'
    [denied]=':deny 192.0.2.8/29'
    [no_port]='no_port'
    [differ]="config_differs.*'weir cluster diff'"
)

# Creates one switch with a client, three servers that reply with their names, and two hosts without Weir.
office() {
    local number
    debian_root "$SUITE" "$ROOT_OF_MACHINES"
    add_package haproxy haproxy
    mkdir "$SHARED/home"
    cp "$1" "$SHARED/home/weir_1.deb"
    network
    boot client 9 clients
    for number in 1 2 3; do
        boot "web-$number" "2$number" clients
        in_machine "web-$number" sh -ec 'hostname >/var/www/html/index.html
            sed -i "s/listen 80 default_server;/& listen 8080;/" /etc/nginx/sites-enabled/default; systemctl start nginx'
    done
    boot lb-1 251 clients
    boot lb-2 252 clients
}

serves() { in_machine client curl -sf --max-time 3 http://192.0.2.80/; }
master() { if [[ $(in_machine lb-1 ip -brief address) == *192.0.2.80* ]]; then echo lb-1; else echo lb-2; fi; }

# Applies a configuration that has one proxy with the given keys.
serve() {
    echo "{:proxies [{:name \"web\" :listen {:address \"192.0.2.80\" :port 80} $1}]}" >"$SHARED/fault.edn"
    in_machine "$(master)" weir apply --yes /shared/fault.edn >/dev/null
}

# The client makes ten requests at once, and gives up after five seconds.
try() { in_machine client curl -s --parallel --parallel-immediate --max-time 5 'http://192.0.2.80/?[1-10]' >/dev/null 2>&1 || true; }

TARGETS=':default-target ["192.0.2.21:8080" "192.0.2.22:8080"]'

stage_no_route_back() {
    serve ":mode :nat :algorithm :round-robin $TARGETS"
    in_machine web-1 ip route add 192.0.2.9 via 192.0.2.80
    try
}

stage_no_vip() {
    serve ':mode :dsr :algorithm :round-robin :default-target ["192.0.2.21:80" "192.0.2.22:80"]'
    in_machine web-1 sh -ec 'echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore; echo 2 >/proc/sys/net/ipv4/conf/all/arp_announce
        ip address add 192.0.2.80/32 dev lo'
    try
}

stage_denied() {
    serve ":mode :full-nat :deny [\"192.0.2.8/29\"] $TARGETS"
    try
}

# Exhausts the source ports with open connections. Each node of a pair has 18,140 source ports per target.
stage_no_port() {
    local number
    serve ':mode :full-nat :default-target "192.0.2.23:8080"'
    in_machine web-3 sh -ec 'sed -i "s/worker_connections .*/worker_connections 30000;/; s/worker_processes .*/& worker_rlimit_nofile 19000;/" \
        /etc/nginx/nginx.conf; systemctl restart nginx'
    for number in 1 2; do
        in_machine client systemd-run -q --unit "crowd-$number" -p LimitNOFILE=11000 \
            bash -c 'for i in {1..10000}; do exec {fd}<>/dev/tcp/192.0.2.80/80; done; sleep 300'
    done
    await "the ports are used up" in_machine "$(master)" sh -c 'weir status | grep no_source_port'
    try
}

# Makes the nodes' configurations differ: the backup stops using the shared configuration, and gets a local file with another target.
stage_differ() {
    local backup=lb-1
    [[ $(master) != lb-1 ]] || backup=lb-2
    # shellcheck disable=SC2016 # The backup's shell expands the variables.
    in_machine "$backup" sh -ec 'settings=$(sed -n "s/:revisions true/:revisions false/; /:settings/,\$p" /etc/weir/weir.edn | sed "1s/^{//")
        echo "{:proxies [{:name \"web\" :listen {:address \"192.0.2.80\" :port 80} :mode :full-nat :default-target \"192.0.2.23:8080\"}] $settings" \
            >/etc/weir/weir.edn; systemctl restart weir'
    serve ":mode :full-nat :retries 1 $TARGETS"
    await "the nodes have compared their configurations" in_machine "$(master)" sh -c 'weir status | grep config_differs'
}

undo_faults() {
    in_machine web-1 sh -c 'ip route del 192.0.2.9; ip address del 192.0.2.80/32 dev lo' 2>/dev/null || true
    in_machine client systemctl stop "crowd-*"
}
