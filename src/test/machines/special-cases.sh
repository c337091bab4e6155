#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the commands and procedures that the guides describe only in prose, first on a NAT pair and then on a full NAT pair.
#
#   special-cases.sh PACKAGE [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
# shellcheck disable=SC2016 # The machines' shells expand the variables in single quotes.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
# shellcheck source=src/test/machines/faults.sh
. src/test/machines/faults.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

say() { printf '%4d s  %s\n' "$SECONDS" "$*" && : >"$OUTPUT"; }
backup() { if [[ $(master) == lb-1 ]]; then echo lb-2; else echo lb-1; fi; }
install_weir() { run_on "$1" "sudo apt install ./weir_*.deb keepalived; sudo systemctl enable weir keepalived"; }
fetch() { in_machine "$1" curl -sf --max-time 3 "http://$2/"; }
# These two functions print the names of the servers that answer six TCP connections, or six UDP datagrams from one socket.
tcp_servers() { for _ in {1..6}; do serves || return; done | sort -u; }
udp_servers() { in_machine client bash -ec "exec 3<>/dev/udp/192.0.2.80/$1; for _ in {1..6}; do echo >&3; timeout 3 head -n 1 <&3; done" | sort -u; }
answered_by() { local servers && servers=$("${@:2}") && [[ $(xargs <<<"$servers") =~ ^$1$ ]]; }
is_unanswered() { [[ -z $("$@") ]]; }

# Sets up a pair as "Getting started" does after the installation. The arguments replace the guide's setup options.
set_up_pair() {
    run_on lb-1 "sudo weir setup --shared --vip 192.0.2.80 --peer 10.0.0.252 $*
        systemctl restart weir keepalived; weir cluster invite >invitation"
    run_on lb-2 "$(<"$SHARED/home/invitation") --yes; systemctl restart weir keepalived"
    await_command "lb-1 lb-2" weir-ready
}

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
mkdir "$SHARED/home"
cp "$PACKAGE" "$SHARED/home/weir_1.deb"
network
boot client 9 clients
for number in 1 2; do boot "web-$number" "$number" backends; boot "lb-$number" "25$number"; done
run_on "web-1 web-2 lb-1 lb-2" 'hostname >/var/www/html/index.html
    sed -i "s/listen 80 default_server;/listen 8080;/; /listen .*:80 /d" /etc/nginx/sites-enabled/default; systemctl start nginx'
printf '%s\n' '$s = IO::Socket::INET->new(LocalPort => 5000, Proto => "udp"); $s->send("$ARGV[0]\n") while $s->recv($_, 99)' >"$SHARED/udp.pl"
run_on "web-1 web-2" 'systemd-run -q perl -MIO::Socket::INET /shared/udp.pl $(hostname)'

# Getting started: lb-1 is already the servers' gateway.
run_on lb-1 "printf '%s\n' [Match] Name=eth1 [Network] Address=10.0.0.254/24 IPForward=ipv4 >/etc/systemd/network/eth1.network
    ip -4 address flush dev eth1; systemctl enable --now systemd-networkd"
run_on web-1 "ip route add default via 10.0.0.254"
run_on client "ip route add 10.0.0.0/24 via 192.0.2.251"
await "lb-1 is the gateway of web-1" fetch client 10.0.0.1:8080
install_weir "lb-1 lb-2"
run_on lb-1 "sed -i s/10.0.0.254/10.0.0.251/ /etc/systemd/network/eth1.network; systemctl enable nginx"
kill_machine lb-1
ip -n "$PREFIX-lb-1" -4 address flush dev eth1 # a real reboot would remove the old address
start lb-1
# The target is a placeholder, because setup refuses the nodes' own addresses in NAT mode.
set_up_pair "$(quoted getting-started '--gateway 10')" --target 10.0.0.99:8080
run_on lb-1 "weir target add web 10.0.0.1:8080; weir target remove web 10.0.0.99:8080"
await "web-1 serves through its old gateway address" answered_by web-1 tcp_servers
run_on web-1 "$(quoted troubleshooting 'ip route get' | sed s/CLIENT/192.0.2.9/) | grep -F 'via 10.0.0.254 '"
follow recovery 1
say "keepalived has taken over the gateway address, and the server's route to the client shows it"

# Pauses the master's keepalived for a second, as a busy hypervisor would. Succeeds if the backup has taken the VIP.
pause_moves_vip() {
    local addresses paused=$1 standing=$2
    addresses=$(in_machine "$paused" sh -ec 'kill -STOP $(cat /run/vrrp.pid); sleep 1' && ip -n "$PREFIX-$standing" -brief address)
    run_on "$paused" 'kill -CONT $(cat /run/vrrp.pid)'
    [[ $addresses == *192.0.2.80* ]]
}

# Troubleshooting: the VIPs move although no node failed.
pause_moves_vip "$(master)" "$(backup)" || fail "a pause of the master did not move the VIP"
run_on "lb-1 lb-2" "sed -i 's/advert_int .*/advert_int 2/' /etc/keepalived/keepalived.conf; systemctl stop keepalived"
run_on "lb-1 lb-2" "systemctl start keepalived || { journalctl -q -n 30 -u keepalived; false; }"
await "keepalived has elected a master" sh -c "(ip -n $PREFIX-lb-1 address; ip -n $PREFIX-lb-2 address) | grep -F 192.0.2.80/"
await_command "lb-1 lb-2" weir-ready
! pause_moves_vip "$(master)" "$(backup)" || fail "a pause of the master moves the VIP despite a higher advert_int"
serves >/dev/null || fail "the pair does not serve after the pause"
say "with a higher advert_int, a pause moves no VIP"

# Network layouts: servers on the balancers.
old=$(master) new=$(backup) rule=$(quoted layouts 'ip rule add' | sed 's/PORT/8080/; s/…/table 100/')
run_on lb-1 "weir target add web 10.0.0.25${new#lb-}:8080; weir target remove web 10.0.0.1:8080"
! serves || fail "the backup's server answers without policy routing"
run_on "$new" "$rule; ip route add default via 10.0.0.254 table 100"
await "the backup's server answers" answered_by "$new" tcp_servers
run_on lb-1 "weir target add web 10.0.0.25${old#lb-}:8080"
await "the servers of both nodes answer" answered_by "lb-1 lb-2" tcp_servers
await_command "$old" "weir standby"
# On the master, the rule would send the server's replies to the host's own gateway address, where they are lost.
run_on "$new" "${rule/add/del}"
run_on "$old" "weir standby --off; $rule; ip route add default via 10.0.0.254 table 100"
await "the servers of both nodes answer after a failover" answered_by "lb-1 lb-2" tcp_servers
say "with policy routing, the servers on both nodes answer in NAT mode"

# Upgrading: service restarts are disabled.
host=$(master) process=$(in_machine "$host" systemctl show -P MainPID weir)
later_package "$PACKAGE" "$SHARED/faulty.deb" '/^exec /i [ "$1" != run ] || exit 1' usr/bin/weir
run_on "$host" "printf '#!/bin/sh\nexit 101\n' | install /dev/stdin /usr/sbin/$(quoted upgrading policy-rc)
    sudo apt install $(quoted upgrading force-confold) /shared/faulty.deb
    test \$(systemctl show -P MainPID weir) = $process; test ! -e /usr/lib/weir-previous"
serves >/dev/null || fail "the host does not serve after the upgrade"
say "with policy-rc.d, an upgrade to a faulty version succeeds, and the old process keeps serving"

# Recovery: restore the backup on a newly installed node.
replace_machine lb-1 251
replace_machine lb-2 252
install_weir "lb-1 lb-2"
run_on lb-2 "ip address add 192.0.2.80/32 dev eth0; ip address add 10.0.0.254/24 dev eth1"
run_on "client web-1" "ip neigh flush all"
run_on lb-2 "sed -i 's/{:dns-cache-path/{:revisions true :dns-cache-path/' /etc/weir/weir.edn; systemctl restart weir"
follow recovery 2
await "the new node serves the backup's proxy" answered_by web-1 tcp_servers
run_on lb-2 "ip address del 192.0.2.80/32 dev eth0; ip address del 10.0.0.254/24 dev eth1
    systemctl stop weir; weir detach; rm -r /var/lib/weir /run/weir"
say "a newly installed node with :revisions serves a restored backup"

# Clouds: a custom hook. The client machine acts as the cloud provider. Its neighbour entries for the VIPs are permanent, so ARP cannot
# move a VIP. Only the mock API on port 7000 changes those entries.
cat >"$SHARED/provider" <<'END'
read -r command mac addresses
for address in $addresses; do
    [ "$command" != take ] || ip neigh replace "$address" lladdr "$mac" dev eth0 nud permanent
    ip neigh show "$address" | grep -q "$mac" || exit
done
echo routed
END
run_on client 'echo take 02:00:00:00:00:01 192.0.2.80 2001:db8::80 | sh /shared/provider
    systemd-run -q systemd-socket-activate --listen 7000 --accept --inetd sh /shared/provider'
printf '%s\n' '#!/bin/bash' 'exec 3<>/dev/tcp/192.0.2.9/7000' 'echo "$1 $(</sys/class/net/eth0/address) ${*:2}" >&3' 'grep routed <&3' >"$SHARED/hook"
run_on "lb-1 lb-2" "install /shared/hook /usr/local/bin/move"
set_up_pair --mode full-nat --vip 2001:db8::80 --source-address 10.0.0.81 --target 10.0.0.1:8080 --address-hook /usr/local/bin/move
await "the hook has moved the IPv4 VIP" serves
await "the IPv6 VIP serves from IPv4 servers" fetch client '[2001:db8::80]'
run_on web-1 "tail -n 1 /var/log/nginx/access.log | grep '^10.0.0.81 '"
run_on lb-2 "weir status | grep -w $(quoted getting-started web-v6)"
say "a custom hook routes both VIPs, and IPv6 clients reach an IPv4 server from the source address"

# Arguments: extra keys for the TCP proxies, extra keys for the proxy "datagrams", and the health check keys of the proxy "checked".
# Only a listener without an address needs :cross-family. For an IPv6 VIP with IPv4 servers, translation turns on automatically.
apply_proxies() {
    local keys=':mode :full-nat :source-addresses ["10.0.0.81"] :algorithm :round-robin' udp=':address "192.0.2.80" :protocols [:udp]'
    cat >"$SHARED/home/symptoms.edn" <<END
{:proxies [{:name "web" :listen {:addresses ["192.0.2.80" "2001:db8::80"] :port 80} $keys $1 :default-target ["10.0.0.1:8080" "10.0.0.2:8080"]}
           {:name "wildcard" :listen {:interfaces ["eth0"] :port 81} $keys $1 :default-target "10.0.0.1:8080"}
           {:name "datagrams" :listen {$udp :port 5000} $keys $2 :default-target ["10.0.0.1:5000" "10.0.0.2:5000"]}
           {:name "checked" :listen {$udp :port 5001} $keys :when-no-target :reject :default-target "10.0.0.1:5000" :health-check {$3}}]
 :settings {:health-check-enabled true :health-check-defaults {:interval-ms 1000}}}
END
    run_on lb-1 "sudo weir apply symptoms.edn"
}

# Troubleshooting: other symptoms.
apply_proxies "" "" ""
await "a client's connections reach different servers" answered_by "web-1 web-2" tcp_servers
answered_by 'web-.' udp_servers 5000 || fail "one server does not get all datagrams"
! fetch "$(master)" 192.0.2.80 || fail "the load balancer reaches its VIP without :local-clients"
! fetch client '[2001:db8::80]:81' || fail "an IPv6 client is served without :cross-family"
await "the TCP check has taken the UDP server out of service" is_unanswered udp_servers 5001
apply_proxies "$(for key in :local-clients :cross-family; do quoted troubleshooting $key; done) $(quoted troubleshooting :session-p) true" \
    "$(quoted troubleshooting :per-datagram)" ":type $(quoted health-checks :udp)"
await "the UDP check passes" answered_by web-1 udp_servers 5001
answered_by 'web-.' tcp_servers || fail "a client's connections reach different servers"
answered_by "web-1 web-2" udp_servers 5000 || fail "one server gets all datagrams"
fetch "$(master)" 192.0.2.80 >/dev/null || fail "the load balancer cannot connect to its own VIP"
fetch client '[2001:db8::80]:81' >/dev/null || fail "an IPv6 client is not served"
say "five symptoms are cured by the keys that the troubleshooting guide names"

# Recovery: the current revision is unrecoverable.
host=$(backup) peer=$(master)
kill_machine "$host"
truncate -s 10 "$MACHINES/$host"/root/var/lib/weir/revisions/*
start "$host"
await_command "$host" "! systemctl is-active weir && journalctl -b -u weir -o cat | grep '^weir: '"
file=$(grep -m 1 -oP '^weir: .*?\K/var/lib/weir/revisions/[^ :]+' "$OUTPUT") || fail "the error message names no file"
run_on "$peer" "cp $file revision"
run_on "$host" "cp revision $file; systemctl restart weir"
await_command "$peer" "weir standby"
await "$host serves the current revision, which alone has this service" answered_by web-1 udp_servers 5001
run_on "$peer" "! ip address | grep -F 192.0.2.80/ && weir standby --off"
say "a node with a damaged revision starts after the file that it names was copied from its peer"

# Recovery: a node loses its state while its peer is down. Only the node that ran the first setup has :proxies in weir.edn.
run_on lb-1 "sed -i '/^{:proxies/,/}]}]\$/c {' /etc/weir/weir.edn; sed -i 's/:health-check-.*//' /etc/weir/weir.edn"
run_on "lb-1 lb-2" "systemctl stop keepalived"
run_on lb-2 "systemctl disable keepalived" # so that only lb-1 can serve
kill_machine lb-1
kill_machine lb-2
rm -r "$MACHINES/lb-1/root/var/lib/weir"
start lb-1
await_command lb-1 "weir status && ! weir history current && ! weir-ready"
start lb-2
await_command client "ip neigh show 192.0.2.80 | grep -F $(in_machine lb-1 cat /sys/class/net/eth0/address)"
await "lb-1 serves its peer's revision" answered_by web-1 udp_servers 5001
say "a node without state and without :proxies waits for its peer"
