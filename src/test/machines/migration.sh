#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Migrates a pair from HAProxy with keepalived to Weir and back, under traffic and with the manual's commands. In between, the script adds a
# service with a new VIP, stops keepalived, replaces the master and restores a backup. It prints every outage, and fails if an outage exceeds
# 3 s or if Weir loses a connection.
#
#   migration.sh PACKAGE [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
programs=()
trap 'kill "${programs[@]}" 2>/dev/null || true; clean_up; rm -rf "$SHARED"' EXIT

# Writes the files of a typical installation: one listener on the VIP, one listener on all addresses, and a master that preempts.
provision() { # NAME STATE PRIORITY
    in_machine "$1" sh -ec 'echo net.ipv4.ip_nonlocal_bind=1 >/etc/sysctl.d/haproxy.conf; echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind'
    in_machine "$1" sh -c 'cat >/etc/haproxy/haproxy.cfg' <<'END'
defaults
    mode tcp
    timeout connect 5s
    timeout client 1h
    timeout server 1h
listen web
    bind 192.0.2.80:80
    balance roundrobin
    server one 192.0.2.21:8080 check
    server two 192.0.2.22:8080 check
listen database
    bind :5432
    balance leastconn
    server one 192.0.2.21:8080 check
    server two 192.0.2.22:8080 check
END
    in_machine "$1" sh -c 'cat >/etc/keepalived/keepalived.conf' <<END
vrrp_script check_haproxy {
    script "/usr/bin/test -e /run/haproxy.pid"
    interval 2
    weight 2
}
vrrp_instance VI_1 {
    state $2
    interface eth0
    virtual_router_id 51
    priority $3
    advert_int 1
    virtual_ipaddress {
        192.0.2.80/24
    }
    track_script {
        check_haproxy
    }
}
END
}

has_vip() { [[ $(ip -n "$PREFIX-$1" -brief address) == *" $2/"* ]]; }
lacks_vip() { ! has_vip "$@"; }
answer() { ip netns exec "$PREFIX-client" timeout 1 bash -c "head -n 1 </dev/tcp/${1/://}"; }
answers() { answer "$1" | grep "$2" >/dev/null; }
command_for_traffic() { echo "$*" >&"$traffic"; }
step() { date "+%T  $*"; }

# Waits until the clients have verified that every connection still works.
verify_traffic() {
    command_for_traffic verify "$SHARED/verified"
    await "every connection has been used" rm "$SHARED/verified"
}

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
add_package haproxy haproxy
mkdir "$SHARED/home"
cp "$PACKAGE" "$SHARED/home/weir_1.deb"
network
ip netns add "$PREFIX-client"
plug client eth0 clients 192.0.2.9/24
for number in 1 2; do
    ip netns add "$PREFIX-web-$number"
    plug "web-$number" eth0 clients "192.0.2.2$number/24"
    ip netns exec "$PREFIX-web-$number" python3 src/test/machines/traffic.py server "web-$number" 8080 &
    programs+=($!)
done
boot lb-1 251 clients
boot lb-2 252 clients
provision lb-1 MASTER 101
provision lb-2 BACKUP 100
checksums() { in_machine "$1" sha256sum /etc/haproxy/haproxy.cfg /etc/keepalived/keepalived.conf; }
original=$(checksums lb-1 && checksums lb-2)
run_on "lb-1 lb-2" "systemctl enable --now haproxy keepalived"
await "HAProxy on lb-1 serves" answers 192.0.2.80:80 192.0.2.251

exec {traffic}> >(exec ip netns exec "$PREFIX-client" python3 src/test/machines/traffic.py clients 192.0.2.251 192.0.2.252)
clients=$!
programs+=("$clients")
command_for_traffic start 192.0.2.80:80
command_for_traffic start 192.0.2.80:5432
verify_traffic

step "switch the backup"
follow moving-a-pair 1
follow moving-a-pair 2
verify_traffic
step "switch the master"
follow moving-a-pair 3
await "lb-1 has taken the VIP back" has_vip lb-1 192.0.2.80
await_command lb-1 "weir status | grep -i 'VI_1.*master'"
verify_traffic

step "add a service with a new VIP"
cat >"$SHARED/add-service" <<'END'
sed -i '0,/{:name/s//{:name "shop" :listen {:address "192.0.2.81" :port 80} :mode :full-nat :default-target "192.0.2.22:8080"}\n  &/' "$1"
END
EDIT="sh /shared/add-service" follow changes 3
await "the new VIP answers" answers 192.0.2.81:80 web-2
command_for_traffic start 192.0.2.81:80
follow recovery 1
verify_traffic

# The removal of the VIP races with the end of keepalived's service, so one attempt could pass by chance.
step "stop and start keepalived on the master"
for _ in {1..4}; do
    run_on lb-1 "systemctl stop keepalived"
    await "lb-1 has released the new VIP" lacks_vip lb-1 192.0.2.81
    await "lb-2 has the new VIP" has_vip lb-2 192.0.2.81
    verify_traffic
    run_on lb-1 "systemctl start keepalived"
    await "lb-1 has taken the new VIP back" has_vip lb-1 192.0.2.81
    verify_traffic
done

step "replace the master"
follow recovery 3
await "lb-2 has the new VIP" has_vip lb-2 192.0.2.81
replace_machine lb-1 251 clients
provision lb-1 MASTER 101
follow recovery 4
verify_traffic
follow moving-a-pair 3
await "the new lb-1 has the new VIP" has_vip lb-1 192.0.2.81
verify_traffic

step "make a mistake, and restore the backup"
run_on lb-1 "weir target add shop 192.0.2.21:8080 && weir target remove shop 192.0.2.22:8080"
await "the mistake has been applied" answers 192.0.2.81:80 web-1
follow recovery 2
for _ in {1..10}; do
    answers 192.0.2.81:80 web-2 || fail "the restored backup was not applied"
done
for host in lb-1 lb-2; do
    await_command "$host" "weir doctor && weir ready && weir cluster diff"
done
verify_traffic

step "go back"
command_for_traffic stop 192.0.2.81:80
command_for_traffic allow-loss
verify_traffic
follow moving-a-pair 4
await "HAProxy on lb-1 serves again" answers 192.0.2.80:80 192.0.2.251
verify_traffic
[[ $(checksums lb-1 && checksums lb-2) == "$original" ]] || fail "the files differ from those before the migration"
for host in lb-1 lb-2; do
    run_on "$host" "systemctl is-enabled haproxy && systemctl is-active haproxy && ! systemctl is-enabled weir"
    lacks_vip "$host" 192.0.2.81 || fail "$host still has the VIP that only Weir served"
done

step "fail over with HAProxy"
run_on lb-1 "systemctl stop keepalived"
await "HAProxy on lb-2 serves" answers 192.0.2.80:80 192.0.2.252
verify_traffic

all_blocks moving-a-pair | expect_followed
command_for_traffic end
wait "$clients"

step "switch a host again"
follow moving-a-pair 1
run_on lb-2 "test ! -e /var/lib/weir/revisions || ! grep -rq shop /var/lib/weir/revisions"
follow moving-a-pair 2
run_on lb-2 "weir history current | grep database && ! weir history current | grep shop"
run_on lb-2 "grep -rq shop /var/lib/weir/revisions.old"
