#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs Weir on two hosts with firewalld: lb-1 has NetworkManager, and lb-2 has netplan with systemd-networkd. Each host first serves alone,
# and then both form a pair. The firewall is opened only with the commands that Weir prints. The VIPs must survive every reconfiguration.
#
#   network-managers.sh PACKAGE [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
# Use a separate root file system, because firewalld and the network managers would affect the machines of the other scripts.
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE-managers} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

say() { printf '%4d s  %s\n' "$SECONDS" "$*"; }
fail() { echo "FAILED: $*" >&2; exit 1; }
client() { ip netns exec "$PREFIX-client" curl --silent --fail --noproxy '*' --max-time 3 "$@"; }
# Flush the client's neighbour cache first. With a cached entry, requests would succeed even if the host had lost the VIP.
serves() {
    ip -n "$PREFIX-client" neighbour flush all
    [[ "$(client http://192.0.2.80/) $(client 'http://[2001:db8::80]/')" == 'web web' ]]
}
has() { [[ $(in_machine "$1" ip -brief address show dev eth0) == *" $2/"* ]]; }
lacks() { ! has "$@"; }
SERVICE=(--vip 192.0.2.80 --vip 2001:db8::80 --target 10.0.0.1:80 --target '[2001:db8:1::1]:80')

# Routes the backend's replies through the given host.
route_through() {
    in_machine web ip route replace 192.0.2.0/24 via "10.0.0.$1"
    in_machine web ip -6 route replace 2001:db8::/64 via "2001:db8:1::$2"
}

# Runs a command that reconfigures a host's interfaces, and checks that Weir serves afterwards.
reconfigure() {
    in_machine "$@" >"$SHARED/reconfigure.log" 2>&1 || fail "$*: $(<"$SHARED/reconfigure.log")"
    [[ $1 != lb-2 ]] || in_machine lb-2 /lib/systemd/systemd-networkd-wait-online -q -i eth0 -i eth1
    [[ $1 != lb-1 ]] || await "NetworkManager has started" in_machine lb-1 nm-online --quiet --wait-for-startup
    await "the VIPs answer after '${*:2}'" serves || { in_machine "$1" weir doctor; exit 1; }
    say "$1 serves after: ${*:2}"
}

# Runs a command that removes unknown addresses from a host's interfaces, and checks that the VIPs still answer. A dummy address is added
# first and must disappear, which proves that the command really removes addresses.
reconfigure_removing() {
    in_machine "$1" ip address replace 192.0.2.99/32 dev eth0
    reconfigure "$@"
    await "'${*:2}' has removed a foreign address" lacks "$1" 192.0.2.99
    await "the VIPs still answer" serves
}

firewall_commands() { grep -o 'firewall-cmd --permanent.*' "$1" | sort -u; }

# open_firewall HOST OPTION… runs the firewall-cmd commands that Weir printed on the host. Each OPTION must appear in those commands.
open_firewall() {
    local host=$1 commands option
    commands=$(firewall_commands "$SHARED/$host.log") || fail "no firewall command on $host: $(<"$SHARED/$host.log")"
    for option in "${@:2}"; do
        [[ $commands == *"$option"* ]] || fail "Weir does not ask for $option on $host: $(<"$SHARED/$host.log")"
    done
    echo "$commands"
    in_machine "$host" sh -ec "$commands" >/dev/null
}

undo() {
    in_machine "$1" weir setup --undo --yes >"$SHARED/undo.log" 2>&1 || fail "$(<"$SHARED/undo.log")"
    [[ -z $(in_machine "$1" find /etc/systemd -name weir-setup.conf) ]] || fail "the undo has left a drop-in on $1"
}

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
add_package 'firewalld nftables netbase' firewalld
add_package 'network-manager netplan.io udev' NetworkManager
cp "$PACKAGE" "$SHARED/weir.deb"
network
ip netns add "$PREFIX-client"
plug client eth0 clients 192.0.2.9/24 2001:db8::9/64
boot web 1 backends
in_machine web sh -c 'hostname >/var/www/html/index.html && systemctl start nginx'
boot lb-1 251
boot lb-2 252

# shellcheck disable=SC2016 # the machine's shell expands the variables
in_machine lb-1 sh -ec '
    systemctl --quiet enable --now firewalld NetworkManager # this also enables the dispatcher
    add() { nmcli connection add type ethernet con-name "$1" ifname "$2" connection.zone "$3" \
        ipv4.method manual ipv4.addresses "$4" ipv6.method manual ipv6.addresses "$5" && nmcli connection up "$1"; }
    add clients eth0 public 192.0.2.251/24 2001:db8::251/64
    add backends eth1 internal 10.0.0.251/24 2001:db8:1::251/64' >/dev/null
cat >"$SHARED/netplan.yaml" <<'END'
network:
  version: 2
  ethernets:
    eth0: {accept-ra: false, addresses: [192.0.2.252/24, "2001:db8::252/64"]}
    eth1: {accept-ra: false, addresses: [10.0.0.252/24, "2001:db8:1::252/64"]}
END
in_machine lb-2 sh -ec '
    install -D -m 600 /shared/netplan.yaml /etc/netplan/50-host.yaml
    ln -s /bin/true /usr/local/bin/udevadm # a container has no udev, and netplan apply fails if udevadm does
    ip address flush dev eth0 scope global
    ip address flush dev eth1 scope global
    netplan generate
    systemctl --quiet enable --now firewalld systemd-networkd
    /lib/systemd/systemd-networkd-wait-online -q -i eth0 -i eth1'
for lb in lb-1 lb-2; do
    await "firewalld runs on $lb" in_machine "$lb" firewall-cmd --state
    in_machine "$lb" dpkg --install /shared/weir.deb >"$SHARED/$lb.log" 2>&1 || fail "$(<"$SHARED/$lb.log")"
done

say "a single node with NetworkManager"
in_machine lb-1 sh -ec 'weir setup --yes "$@" && systemctl restart weir' - "${SERVICE[@]}" >/dev/null
route_through 251 251
await "the VIPs answer" serves
reconfigure_removing lb-1 nmcli device reapply eth0
reconfigure_removing lb-1 nmcli connection up clients
reconfigure lb-1 nmcli connection up backends
reconfigure lb-1 systemctl restart NetworkManager
reconfigure lb-1 firewall-cmd --reload
in_machine lb-1 sed -i /192.0.2.80/d /etc/weir/addresses
in_machine lb-1 weir doctor >"$SHARED/lb-1.log" || fail "$(<"$SHARED/lb-1.log")"
grep 'NetworkManager manages eth0 and removes 192.0.2.80' "$SHARED/lb-1.log" || fail "the doctor misses an unlisted VIP"
! grep 'removes 2001:db8::80' "$SHARED/lb-1.log" || fail "the doctor warns about a VIP that is restored"
in_machine lb-1 ip address delete 192.0.2.80/32 dev eth0
undo lb-1

say "a single node with netplan"
in_machine lb-2 sh -ec 'umask 077 && weir setup --yes "$@" && chmod a+r /etc/weir/weir.edn && systemctl restart weir' - "${SERVICE[@]}" >/dev/null
route_through 252 252
await "the VIPs answer" serves
reconfigure lb-2 systemctl restart systemd-networkd
reconfigure_removing lb-2 netplan apply
undo lb-2
await "the undo has removed the VIP" lacks lb-2 192.0.2.80

say "a target on the load balancer itself"
in_machine lb-2 sh -c 'hostname >/var/www/html/index.html && systemctl start nginx'
in_machine lb-2 sh -ec 'weir setup --yes --vip 192.0.2.81 --target 192.0.2.252:80 && systemctl restart weir' >"$SHARED/lb-2.log"
! client http://192.0.2.81/ || fail "firewalld does not block the target"
open_firewall lb-2 '--zone=public --add-port=80/tcp'
await "the local target answers" client http://192.0.2.81/
undo lb-2

say "a pair"
PAIR=("${SERVICE[@]}" --shared --gateway 10.0.0.254 --gateway 2001:db8:1::fe)
route_through 254 fe
in_machine lb-1 weir setup --yes "${PAIR[@]}" --peer 10.0.0.252 >"$SHARED/lb-1.log"
in_machine lb-1 cat /etc/weir/keyring | in_machine lb-2 install -m 640 -g weir /dev/stdin /etc/weir/keyring
in_machine lb-2 weir setup --yes "${PAIR[@]}" --peer 10.0.0.251 >"$SHARED/lb-2.log"
open_firewall lb-2 '--zone=public --add-protocol=vrrp' '--zone=public --add-port=7946/tcp'
in_machine lb-1 systemctl restart weir keepalived
! in_machine lb-1 weir doctor >"$SHARED/doctor.log" || fail "the doctor accepts a closed firewall"
[[ $(firewall_commands "$SHARED/doctor.log") == "$(firewall_commands "$SHARED/lb-1.log")" ]] ||
    fail "the doctor and setup ask for different commands: $(<"$SHARED/doctor.log")"
open_firewall lb-1 '--zone=public --add-protocol=vrrp' '--zone=internal --add-protocol=vrrp' '--zone=internal --add-port=7946/tcp'
in_machine lb-2 systemctl restart weir keepalived
one_master() { { has lb-1 192.0.2.80 && lacks lb-2 192.0.2.80; } || { has lb-2 192.0.2.80 && lacks lb-1 192.0.2.80; }; }
both_ready() { in_machine lb-1 weir-ready && in_machine lb-2 weir-ready && one_master && serves; }
await "both hosts are ready, and one is the master" both_ready
for lb in lb-1 lb-2; do
    in_machine "$lb" weir doctor >"$SHARED/doctor.log" || fail "$lb: $(<"$SHARED/doctor.log")"
    ! grep -E 'firewalld|networkd|NetworkManager' "$SHARED/doctor.log" || fail "the doctor still warns on $lb"
done

# Leaves keepalived running only on the first host. That host must then keep or regain the VIPs itself when it is reconfigured.
only_master() {
    in_machine "$1" systemctl start keepalived
    in_machine "$2" systemctl stop keepalived
    await "$1 is the master" has "$1" 192.0.2.80
}
only_master lb-1 lb-2
reconfigure_removing lb-1 nmcli device reapply eth0
reconfigure_removing lb-1 nmcli connection up clients
only_master lb-2 lb-1
transitions() { in_machine lb-2 journalctl -q -u keepalived -o cat | grep -c Entering; }
await "lb-2 serves" serves
before=$(transitions)
reconfigure lb-2 systemctl restart systemd-networkd
[[ $(transitions) == "$before" ]] || fail "keepalived has changed its state, so systemd-networkd has removed a VIP"
# netplan apply removes the host's own address for a moment, so keepalived holds an election even though the VIPs stay.
reconfigure lb-2 netplan apply
undo lb-2
say "passed"
