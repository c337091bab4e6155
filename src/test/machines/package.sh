#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the package's life cycle on one host: installation, serving, a reload, an invalid configuration, successful and failed upgrades
# under traffic, a crash, a reboot, removal and purge.
#
#   package.sh PACKAGE [SUITE]     PACKAGE is built by ./weir package; SUITE is bookworm or trixie
# shellcheck disable=SC2016 # the machine's shell expands the variables
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/download.sh
. src/test/machines/download.sh
trap 'clean_up; rm -rf "$SHARED"' EXIT

say() { echo "$*"; }
fail() { echo "FAILED: $*" >&2; in_machine lb journalctl --no-pager -u weir -n 30 >&2 || true; exit 1; }
client() { ip netns exec "$PREFIX-client" curl --silent --fail --max-time "${TIME:-3}" "$@"; }
serves() { client http://192.0.2.80/ && client 'http://[2001:db8::80]/'; }
serves_any() { client http://192.0.2.80/ || client 'http://[2001:db8::80]/'; }
runs_from() { [[ $(lb sh -c 'readlink "/proc/$(systemctl show weir --value -p MainPID)/exe"') == "$1"/* ]]; }
lb() { in_machine lb "$@"; }

# Prints how long the last start took until the node was ready, and its memory use.
measure() {
    local started active process
    started=$(lb systemctl show weir --value -p ExecMainStartTimestampMonotonic)
    active=$(lb systemctl show weir --value -p ActiveEnterTimestampMonotonic)
    process=$(lb systemctl show weir --value -p MainPID)
    say "start to ready: $(((active - started) / 1000)) ms; resident: $(($(lb awk '/^VmRSS/ { print $2 }' "/proc/$process/status") / 1024)) MB"
}

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
cp "$PACKAGE" "$SHARED/weir.deb"
later_package "$PACKAGE" "$SHARED/later.deb"
later_package "$SHARED/later.deb" "$SHARED/faulty.deb" '/^exec /i [ "$1" != run ] || [ -e /etc/weir/fixed ] || exit 1' usr/bin/weir
later_package "$SHARED/faulty.deb" "$SHARED/reworded.deb" '$a ;; another key' etc/weir/weir.edn
network
ip netns add "$PREFIX-client"
plug client eth0 clients 192.0.2.9/24 2001:db8::9/64
boot web 1 backends
in_machine web sh -ec "hostname >/var/www/html/index.html
    systemctl start nginx; ip route add default via 10.0.0.254; ip -6 route add default via 2001:db8:1::fe"
boot lb 251
# Add this host's addresses with a unit, so that they return after a reboot.
lb sh -ec 'cat >/etc/systemd/system/addresses.service; systemctl enable --quiet --now addresses' <<-'UNIT'
	[Unit]
	Before=network-online.target
	[Service]
	Type=oneshot
	RemainAfterExit=yes
	ExecStart=ip address add 192.0.2.80/32 dev eth0
	ExecStart=ip address add 2001:db8::80/128 dev eth0 nodad
	ExecStart=ip address add 10.0.0.254/24 dev eth1
	ExecStart=ip address add 2001:db8:1::fe/64 dev eth1 nodad
	[Install]
	WantedBy=multi-user.target
UNIT

lb apt-get install -y -q --no-install-recommends /shared/weir.deb >"$SHARED/log" 2>&1 || fail "install: $(tail -n 5 "$SHARED/log")"
lb systemctl --quiet is-active weir || fail "the service does not run after the installation"
! serves_any >/dev/null || fail "the VIP responds before anything is configured"
user=$(lb sh -c 'stat -c %U "/proc/$(systemctl show weir --value -p MainPID)"')
[[ $user == weir ]] || fail "the service runs as $user"
lb test -s /usr/share/doc/weir/docs/troubleshooting.md || fail "the package lacks the manual"
say "installed: it runs as $user, and serves nothing"

lb weir setup --yes --vip 192.0.2.80 --vip 2001:db8::80 --target 10.0.0.1:80 --target '[2001:db8:1::1]:80' >/dev/null
lb systemctl reload weir
serves >/dev/null || fail "the service does not serve after a reload"
status=$(lb systemctl show weir --value -p StatusText)
[[ $status == "2 proxies, 2 targets" ]] || fail "after the reload, systemd has the status '$status'"
say "set up: it serves IPv4 and IPv6; $status"

[[ $(lb weir --version) == "weir $(lb dpkg-query -W -f '${Version}' weir)" ]] || fail "the wrong version is reported: $(lb weir --version)"
lb chgrp root /etc/weir/api-key
! lb weir doctor >"$SHARED/log" || fail "weir doctor misses a key that the service may not read"
grep -q "may not read /etc/weir/api-key" "$SHARED/log" || fail "weir doctor: $(<"$SHARED/log")"
! lb weir check >"$SHARED/log" 2>&1 || fail "weir check misses a key that the service may not read"
lb chgrp weir /etc/weir/api-key
lb cp /etc/weir/weir.edn /shared/good.edn
lb sed -i -e 's,:health-check-enabled,:metrics {:enabled true :port 90} :cluster {:enabled true :insecure true :bind-address "192.0.2.77"} &,' \
    -e 's,false :path "/var/log/weir,true :path "/var/log,' /etc/weir/weir.edn
! lb weir check >"$SHARED/log" 2>&1 || fail "weir check misses what stops the service"
for found in "may not listen on :port 90" "not an address of this host" "cannot write /var/log/access.log"; do
    grep "$found" "$SHARED/log" || fail "weir check does not say '$found': $(<"$SHARED/log")"
done
lb cp /shared/good.edn /etc/weir/weir.edn
lb weir doctor >"$SHARED/log" || fail "weir doctor: $(<"$SHARED/log")"
lb systemd-analyze security --threshold=25 weir >"$SHARED/log" || fail "the unit is less hardened: $(tail -n 1 "$SHARED/log")"
say "its $(grep -o 'exposure level.*[0-9]\.[0-9]' "$SHARED/log")"

lb sh -c 'echo "{:proxies [{}]}" >/etc/weir/weir.edn'
! lb systemctl reload weir 2>/dev/null || fail "a reload accepts a bad file"
serves >/dev/null || fail "a bad file ended the service"
lb weir health >/dev/null 2>&1 || fail "a bad file disables the command line"
say "a bad file changes nothing: $(lb journalctl -u weir -p err -o cat --no-pager -n 1)"

! lb apt-get install -y -q /shared/later.deb >"$SHARED/log" 2>&1 || fail "an upgrade with a bad file succeeds"
grep "stays in use" "$SHARED/log" || fail "an upgrade with a bad file prints no explanation"
lb systemctl --quiet is-active weir || fail "an upgrade with a bad file ended the process"
serves >/dev/null || fail "an upgrade with a bad file ended the service"
lb cp /shared/good.edn /etc/weir/weir.edn

download
lb apt-get install -y -q --allow-downgrades /shared/weir.deb >"$SHARED/log" 2>&1 || fail "downgrade: $(tail -n 5 "$SHARED/log")"
lb apt-get install -y -q /shared/later.deb >"$SHARED/log" 2>&1 || fail "upgrade: $(tail -n 5 "$SHARED/log")"
lb systemctl --quiet is-active weir || fail "the service does not run after the upgrade"
downloaded "to the previous version and back"
measure

# Earlier versions wrote the access log to the directory /var/lib/weir/logs, which is still the default path. Recreate that state. At its
# next start, the service must move the log to /var/log/weir, and replace the old directory with a symbolic link.
lb runuser -u weir -- sh -ec 'cd /var/lib/weir; rm logs; mkdir logs; echo earlier >logs/access.log'
lb sed -i 's,{:enabled false :path "/var/log/weir/access.log"},{:enabled true},' /etc/weir/weir.edn
download
lb sh -c 'kill -KILL "$(systemctl show weir --value -p MainPID)"'
serves >/dev/null || fail "the VIP does not respond while the process is dead"
await "the service runs again" lb sh -c '[ "$(systemctl show weir --value -p NRestarts)" = 1 ] && systemctl --quiet is-active weir'
downloaded "the process was killed"
lb grep -q earlier /var/log/weir/access.log || fail "the earlier access log is not in /var/log/weir"
lb sh -c 'ls -l "/proc/$(systemctl show weir --value -p MainPID)/fd" | grep -q /var/log/weir/access.log' || fail "the access log is elsewhere"

lb sh -ec 'echo "10.0.0.1 web.test" >>/etc/hosts; sed -i "s/:ip \"10.0.0.1\"/:host \"web.test\"/" /etc/weir/weir.edn; systemctl reload weir'
await "the name's address is kept" lb grep -q 10.0.0.1 /var/lib/weir/dns
lb sh -c 'sed -i /web.test/d /etc/hosts'
kill_machine lb
start lb
await "Weir serves after a reboot" serves
say "after a power cut Weir serves again, including a target whose name no longer resolves"
lb sh -ec 'cp /shared/good.edn /etc/weir/weir.edn; systemctl reload weir'

# The remaining steps use a custom :pin-path. The package's scripts must find that directory by themselves, and create it at each boot.
lb sh -ec 'systemctl stop weir; weir detach' >/dev/null
lb sed -i 's,:health-check-enabled,:pin-path "/sys/fs/bpf/weir-other" &,' /etc/weir/weir.edn
lb systemctl start weir || fail "the service does not start with another pin path"
await "Weir serves with another pin path" serves

download
! lb apt-get install -y -q /shared/faulty.deb >"$SHARED/log" 2>&1 || fail "an upgrade to a version that does not start succeeds"
grep "runs again" "$SHARED/log" || fail "a failed upgrade: $(tail -n 5 "$SHARED/log")"
runs_from /usr/lib/weir-previous || fail "the previous version does not run after a failed upgrade"
lb systemctl reload weir || fail "the previous version does not reload"
downloaded "an upgrade failed"
kill_machine lb
start lb
await "the previous version serves after a reboot" serves
lb systemctl stop weir
! lb dpkg --configure weir >"$SHARED/log" 2>&1 || fail "a stopped service accepts the new version untried"
lb systemctl start weir || fail "the previous version is gone after a try with a stopped service"
lb touch /etc/weir/fixed
lb systemctl --quiet mask weir
! lb dpkg --configure weir >"$SHARED/log" 2>&1 || fail "a masked service accepts the new version untried"
grep "unmask" "$SHARED/log" || fail "an upgrade of a masked service: $(tail -n 5 "$SHARED/log")"
lb systemctl --quiet unmask weir
lb dpkg --configure weir >"$SHARED/log" 2>&1 || fail "the second try: $(tail -n 5 "$SHARED/log")"
runs_from /usr/lib/weir || fail "the new version does not run after the second try"
lb test ! -e /usr/lib/weir-previous || fail "the previous version is left after the second try"
say "the previous version also came back after a power cut; the second try succeeded"

! lb apt-get install -y -q -o Dpkg::Options::=--force-confnew /shared/reworded.deb >"$SHARED/log" 2>&1 ||
    fail "an upgrade succeeds with the package's weir.edn in place of the operator's"
grep "has no proxy" "$SHARED/log" || fail "an upgrade that replaces weir.edn: $(tail -n 5 "$SHARED/log")"
serves >/dev/null || fail "an upgrade that replaces weir.edn ended the service"
lb mv /etc/weir/weir.edn.dpkg-old /etc/weir/weir.edn
lb dpkg --configure weir >"$SHARED/log" 2>&1 || fail "with weir.edn put back: $(tail -n 5 "$SHARED/log")"
serves >/dev/null || fail "the service does not serve with weir.edn put back"

lb sh -ec '/usr/libexec/keepalived/weir-vips 192.0.2.80; ls /run/weir-vips.* >/dev/null' # as keepalived does in a pair
lb sh -c 'echo "{" >>/etc/weir/weir.edn' # the pin path must be found despite the syntax error
lb apt-get remove -y -q weir >"$SHARED/log" 2>&1 || fail "remove: $(tail -n 5 "$SHARED/log")"
! serves_any >/dev/null || fail "the data path still forwards after the package was removed"
lb apt-get purge -y -q weir >"$SHARED/log" 2>&1 || fail "purge: $(tail -n 5 "$SHARED/log")"
left=$(lb find / -xdev \( -path /proc -o -path /sys -o -path /shared \) -prune -o -name '*weir*' -print
    lb sh -c 'ls -d /run/weir* /sys/fs/bpf/weir*' 2>/dev/null || true
    lb getent passwd weir || true
    lb ip -o link | grep weir- || true)
[[ -z $left ]] || fail "left after the purge: $left"
say "purged: nothing is left"

# Operators mask a service before they install it, so that it does not start with the packaged configuration.
lb systemctl --quiet mask weir
lb dpkg -i /shared/weir.deb >"$SHARED/log" 2>&1 || fail "install with a masked service: $(tail -n 5 "$SHARED/log")"
grep "unmask" "$SHARED/log" || fail "the installation does not say how to start a masked service: $(tail -n 5 "$SHARED/log")"
[[ $(lb systemctl is-enabled weir) == masked ]] || fail "the installation has removed the operator's mask"
lb sh -ec 'systemctl unmask weir; systemctl enable --now weir' >"$SHARED/log" 2>&1 || fail "unmask: $(tail -n 5 "$SHARED/log")"
say "installed with a masked service, which starts once it is unmasked"
