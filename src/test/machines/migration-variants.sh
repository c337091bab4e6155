#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the procedures that the migration guides describe only in prose. A pair migrates from nginx to Weir, with --source-address and
# without --shared. The pair fails over, gets a freshly installed host, and goes back to nginx. Then a single host migrates from LVS to Weir
# and back.
#
#   migration-variants.sh PACKAGE [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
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

KEEPALIVED=/etc/keepalived/keepalived.conf NGINX=/etc/nginx/nginx.conf SOURCE=10.0.0.80
ADD_STREAM="echo 'stream { server { listen 5432; proxy_pass 10.0.0.21:8080; } }' >>$NGINX"

vrrp_instance() { # STATE PRIORITY VIP [LINE]
    printf '%s\n' "vrrp_instance VI_${3##*.} {" "state $1" "interface eth0" "virtual_router_id ${3##*.}" "priority $2" "advert_int 1" \
        "virtual_ipaddress {" "$3/24" "}" "${4:-}" "}"
}

# Starts nginx and keepalived on a host, and installs Weir. The stream block goes into Debian's nginx.conf. That file also includes HTTP
# sites, so weir setup keeps nginx running.
provision() { # NAME STATE PRIORITY
    {
        printf '%s\n' "vrrp_script check_nginx {" 'script "/usr/bin/test -e /run/nginx.pid"' "weight 2" "}"
        vrrp_instance "$2" "$3" 192.0.2.80 $'track_script {\ncheck_nginx\n}'
    } | in_machine "$1" sh -c "cat >$KEEPALIVED"
    run_on "$1" "$ADD_STREAM; systemctl enable --now nginx keepalived; sudo apt install ./weir_*.deb"
}

step() { printf '%4d s  %s\n' "$SECONDS" "$*"; }
has_vip() { [[ $(ip -n "$PREFIX-$1" -brief address) == *" 192.0.2.80/"* ]]; }
# The server's greeting contains the connection's source address, which shows whether nginx or Weir forwarded the connection.
is_seen_as() { [[ $(ip netns exec "$PREFIX-client" timeout 1 bash -c "head -n 1 </dev/tcp/$1/5432") == "web $2" ]]; }
await_source() { await "the server behind $1 sees $2" is_seen_as "$@" || fail "$1 does not serve"; }

# Runs weir setup, and saves its output for printed().
setup() { : >"$OUTPUT" && run_on "$@" && cp "$OUTPUT" "$SHARED/setup"; }
printed() { grep -o -m 1 "$1 .*" "$SHARED/setup" || fail "setup has not printed '$1'"; }
run_printed_commands() { local commands && commands=$(printed systemctl) && run_on "$1" "$commands"; }

# Sends a line over the long-lived connection, and expects the server's echo.
expect_echo() {
    local reply
    [[ -v connection ]] && echo "$1" >&"${connection[1]}" && read -r -t 60 reply <&"${connection[0]}" && [[ $reply == "$1" ]] && return
    fail "the connection was lost $1"
}

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
[[ -e $ROOT_OF_MACHINES/usr/lib/nginx/modules/ngx_stream_module.so ]] || chroot "$ROOT_OF_MACHINES" \
    env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends libnginx-mod-stream >/dev/null
mkdir "$SHARED/home"
cp "$PACKAGE" "$SHARED/home/weir_1.deb"
network
ip netns add "$PREFIX-client"
plug client eth0 clients 192.0.2.9/24
ip netns add "$PREFIX-web"
plug web eth0 backends 10.0.0.21/24
ip netns exec "$PREFIX-web" python3 src/test/machines/traffic.py server web 8080 &
programs+=($!)
boot lb-1 251
boot lb-2 252
provision lb-1 MASTER 101
provision lb-2 BACKUP 100
original=$(in_machine lb-2 cat $KEEPALIVED)
await_source 192.0.2.80 10.0.0.251

step "switch the backup from nginx"
from_nginx=$(block moving-a-pair sh 1 | sed -n "s|/etc/haproxy/haproxy.cfg --shared|$NGINX|p")
source_option=$(quoted moving-a-pair '--source-address ADDRESS')
for command in "$from_nginx" "$(quoted moving-a-pair 'weir check')"; do
    setup lb-2 "$command"
    expect_output 'warning: .*source address 10.0.0.252 .* does not move with the VIP'
done
setup lb-2 "$from_nginx ${source_option/ADDRESS/$SOURCE}"
expect_output 'stream block'
run_on lb-2 "sed -i /^stream/d $NGINX"
run_printed_commands lb-2
await_command lb-2 weir-ready
await_source 192.0.2.80 10.0.0.251

step "switch the master from nginx"
# The machines have no SSH. Like scp -p, this copy keeps the file's mode but not its group.
read -r _ _ keyring destination <<<"$(printed scp)"
[[ $destination == root@192.0.2.251:* ]] || fail "setup copies the keys to $destination"
run_on lb-2 "cp --preserve=mode $keyring ."
run_on lb-1 "cp --preserve=mode ${keyring##*/} ${destination#*:}"
setup lb-1 "${from_nginx/192.0.2.251/192.0.2.252} ${source_option/ADDRESS/$SOURCE}"
run_on lb-1 "sed -i /^stream/d $NGINX"
run_printed_commands lb-1
await "lb-1 has taken the VIP back" has_vip lb-1
await_source 192.0.2.80 $SOURCE
run_on "lb-1 lb-2" "weir check"
await_command "lb-1 lb-2" "weir doctor"

step "kill the master"
# shellcheck disable=SC2016 # The client's shell expands the variables.
coproc connection { exec ip netns exec "$PREFIX-client" bash -c 'exec 3<>/dev/tcp/192.0.2.80/5432 && read -r greeting <&3 &&
    while read -r line && echo "$line" >&3 && read -r reply <&3; do echo "$reply"; done'; }
programs+=($!)
expect_echo "before the failover"
await_command lb-2 "weir cluster sync"
replace_machine lb-1 251
expect_echo "in the failover"

step "replace the master with a freshly installed host"
follow recovery 4
# A host can join only a cluster with a shared configuration.
run_on lb-2 "sed -i 's/:source-addresses/:revisions true &/' /etc/weir/weir.edn; systemctl restart weir"
in_machine lb-2 sed 's/state BACKUP/state MASTER/; s/priority 100/priority 101/' $KEEPALIVED | in_machine lb-1 sh -c "cat >$KEEPALIVED"
follow recovery 5
await_command lb-1 "weir-ready && weir doctor"
run_on lb-2 "systemctl stop keepalived"
await "the new lb-1 has the VIP" has_vip lb-1
expect_echo "in the failover to the new host"
await_source 192.0.2.80 $SOURCE

step "go back to nginx"
# The new host has no nginx configuration to go back to, so it must give up the VIP.
run_on lb-1 "systemctl stop keepalived"
follow moving-a-pair 4
run_on lb-2 "$ADD_STREAM; $(grep -o -m 1 'systemctl reload .*' "$OUTPUT")"
await_source 192.0.2.80 10.0.0.252
[[ $(in_machine lb-2 cat $KEEPALIVED) == "$original" ]] || fail "keepalived.conf differs from the file before the migration"
[[ $(ip -n "$PREFIX-lb-1" address && ip -n "$PREFIX-lb-2" address) != *" $SOURCE/"* ]] || fail "a host still has Weir's source address"

# The host's kernel may lack ip_vs. This part therefore does not test that LVS forwards before the switchover and after the undo, or that
# keepalived removes its virtual servers from the kernel.
step "switch a single host from LVS, and go back"
original=$(vrrp_instance MASTER 100 192.0.2.81 && printf '%s\n' "virtual_server 192.0.2.81 5432 {" "lb_algo rr" "lb_kind NAT" "protocol TCP" \
    "real_server 10.0.0.21 8080 {" "TCP_CHECK {" "connect_timeout 3" "}" "}" "}")
replace_machine lb-1 251
in_machine lb-1 sh -c "cat >$KEEPALIVED" <<<"$original"
run_on lb-1 "systemctl enable keepalived; sudo apt install ./weir_*.deb"
ip -n "$PREFIX-web" route add default via 10.0.0.251
setup lb-1 "$(block moving sh 2 | sed -n "s|/etc/haproxy/haproxy.cfg|$KEEPALIVED|p")"
run_printed_commands lb-1
await_source 192.0.2.81 192.0.2.9
await_command lb-1 "weir doctor"
# Without ip_vs, keepalived cannot start with the restored file, and the undo reports that failure.
run_on lb-1 "sudo $(quoted moving 'weir setup --undo') || test ! -e /proc/net/ip_vs; ! systemctl is-active weir"
[[ $(in_machine lb-1 cat $KEEPALIVED) == "$original" ]] || fail "keepalived.conf differs from the file before the migration"
step "all variants work"
