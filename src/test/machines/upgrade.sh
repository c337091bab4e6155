#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Upgrades both load balancers of a pair, the active one last, while many connections are open and new ones arrive. Checks every byte, and
# fails if a connection is lost. The script needs the compiled tests, which ./weir bench --help builds.
#
#   upgrade.sh PACKAGE [SUITE]
#
# Environment: CONNECTIONS (default: 10000), RATE (new connections per second, default: 1000) and EARLIER. EARLIER is the package to
# upgrade from, for example one with another table layout. The default is a package with the same files and a lower version.
# shellcheck disable=SC2016 # the machine's shell expands the variables
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
PACKAGE=$(readlink -f "$1") SUITE=${2:-bookworm}
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/$SUITE} SHARED=$(mktemp -d)
CLASSES=${CLASSES:-target/test-classes:target/classes:$(<target/classpath.test)}
JAVA_HOME=${JAVA_HOME:-$(compgen -G '/usr/lib/jvm/*25*' | head -n 1)}
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
SERVER=
trap '[[ -z $SERVER ]] || kill "$SERVER" || true; clean_up; rm -rf "$SHARED"' EXIT

# Runs a Java program from io.weir.failover in a network namespace. Call this function in the background, because it replaces the shell.
#
# The program needs a high CPU priority. The client counts a slow handshake as refused, so waiting for the CPU would cause false results.
# With autogroup scheduling, "nice" only has an effect within a session, so the session's own priority is raised too.
program() {
    exec setsid nice -n -10 sh -c '[ ! -e /proc/self/autogroup ] || echo -10 >/proc/self/autogroup; exec "$@"' - \
        nsenter --net="/run/netns/$PREFIX-$1" "$JAVA_HOME/bin/java" -Xmx512m -cp "$CLASSES" "io.weir.failover.$2" "${@:3}"
}

quietly_in() {
    in_machine "$@" >"$SHARED/$1.log" 2>&1 ||
        { tail -n 20 "$SHARED/$1.log" >&2; exit 1; }
}

# has_restarted HOST OLD_PID succeeds if the service has a new process that runs from /usr/lib/weir, not from the previous version's copy.
has_restarted() {
    in_machine "$1" sh -ec 'now=$(systemctl show weir --value -p MainPID); [ "$now" != "$1" ]
        readlink "/proc/$now/exe" | grep -q ^/usr/lib/weir/; systemctl --quiet is-active weir' - "$2"
}

clean_up
debian_root "$SUITE" "$ROOT_OF_MACHINES"
cp "${EARLIER:-$PACKAGE}" "$SHARED/weir.deb"
cp vagrant/upgrade.sh "$SHARED/"
later_package "$PACKAGE" "$SHARED/later.deb"
network
ip netns add "$PREFIX-client"
plug client eth0 clients 192.0.2.{200..207}/24 2001:db8::{200..207}/64
ip netns add "$PREFIX-web"
plug web eth0 backends 10.0.0.1/24 2001:db8:1::1/64
ip -n "$PREFIX-web" route add default via 10.0.0.254
ip -n "$PREFIX-web" route add default via 2001:db8:1::fe
program web DrillServer 8443 >"$SHARED/server.log" 2>&1 &
SERVER=$!
boot lb-1 251
boot lb-2 252
peer=252
for lb in lb-1 lb-2; do
    quietly_in "$lb" apt-get install -y -q /shared/weir.deb
    [[ ! -e $SHARED/keyring ]] || in_machine "$lb" install -m 640 -g weir /shared/keyring /etc/weir/keyring
    in_machine "$lb" weir setup --yes --vip 192.0.2.10 --vip 2001:db8::10 --port 443 --target 10.0.0.1:8443 \
        --target '[2001:db8:1::1]:8443' --peer "10.0.0.$peer" --gateway 10.0.0.254 --gateway 2001:db8:1::fe >/dev/null
    in_machine "$lb" cp /etc/weir/keyring /shared/keyring
    in_machine "$lb" systemctl restart weir keepalived
    peer=251
done
both_ready() { in_machine lb-1 weir-ready && in_machine lb-2 weir-ready; }
has_vip() { [[ $(in_machine "$1" ip -brief address show dev eth0) == *192.0.2.10/* ]]; }
one_active() { has_vip lb-1 || has_vip lb-2; }
await "both are ready" both_ready
await "one has the VIP" one_active
order=(lb-1 lb-2)
! has_vip lb-1 || order=(lb-2 lb-1)

coproc CLIENT { program client ClientProcess; }
ask() {
    local answer
    echo "$*" >&"${CLIENT[1]}"
    read -r answer <&"${CLIENT[0]}" || answer="the client has ended"
    [[ $answer == done* ]] || { echo "$*: $answer; the server said: $(head -n 5 "$SHARED/server.log")" >&2; exit 1; }
    echo "${answer#done }"
}
ask hold "${CONNECTIONS:-10000}" >/dev/null
ask open "${RATE:-1000}" >/dev/null
sleep 3 # let new connections run before the upgrade
ask mark >/dev/null
ask struck "$(date -u +%Y-%m-%dT%H:%M:%S.%NZ)" >/dev/null
for lb in "${order[@]}"; do
    before=$(in_machine "$lb" systemctl show weir --value -p MainPID)
    quietly_in "$lb" /shared/upgrade.sh /shared/later.deb
    await "$lb runs the later version" has_restarted "$lb" "$before"
    echo "$lb is upgraded to $(in_machine "$lb" dpkg-query -W -f '${Version}' weir)"
done
ask survey PT5S PT10S >"$SHARED/outcome"
kill -0 "$SERVER" 2>/dev/null || { echo "FAILED: the server has ended: $(head -n 5 "$SHARED/server.log")" >&2; exit 1; }
ip netns exec "$PREFIX-client" nstat -asz TcpExtTCPSynRetrans | awk '/SynRetrans/ { print $2, "SYNs were sent again" }'
python3 - "$SHARED/outcome" <<'PYTHON'
import json, sys
outcome = json.load(open(sys.argv[1]))
held, fresh = outcome["held"].values(), outcome["fresh"]
total = sum(group["total"] for group in held)
lost = sum(group["broken"] + group["silent"] for group in held)
stall = max((max(group["stallMillis"], default=0) for group in held), default=0)
print(f"{total} connections, {lost} lost, the longest stall {stall:.0f} ms")
print(f"{fresh['attempts']} new ones, {fresh['failed'] + fresh['broken']} failed, refused for {fresh['refusedMillis']:.0f} ms")
print("reasons:", outcome["failures"] or "none")
sys.exit(bool(lost or fresh["failed"] or fresh["broken"] or fresh["refusedMillis"] > 50))
PYTHON
