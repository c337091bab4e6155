#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the image with Podman on Debian 13, using the unchanged files of packaging/container and the sh blocks of docs/containers.md. Tests
# reloads, replacing the container during a download, and the failover of a pair with keepalived on the hosts. Also checks that each
# capability and mount is needed, and takes over from the package of release 0.1.0, which the first run builds.
#
#   container.sh IMAGE     IMAGE is built by ./weir package --format image
# shellcheck disable=SC2016 # the machine's shell expands the variables
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
IMAGE=$(readlink -f "$1")
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/trixie-podman} SHARED=$(mktemp -d)
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh
# shellcheck source=src/test/machines/manual.sh
. src/test/machines/manual.sh
# shellcheck source=src/test/machines/download.sh
. src/test/machines/download.sh
trap 'rm -f "$SHARED/slow"; clean_up; rm -rf "$SHARED"' EXIT

# shellcheck disable=SC2034 # download.sh reads it
LARGE=256 # MB: the download must outlast several container starts on a busy host
QUADLET=/etc/containers/systemd/weir.container
WEIR="podman exec weir weir"
SETUP="podman run --rm --network host -v /etc/weir:/etc/weir -v /etc/keepalived:/etc/keepalived localhost/weir setup --yes"

say() { printf '%4d s  %s\n' "$SECONDS" "$*"; }
client() { ip netns exec "$PREFIX-client" curl --silent --fail --max-time 600 "$@"; }
serves() { client --max-time 3 http://192.0.2.80/ >/dev/null; }
container_id() { in_machine lb-1 podman inspect --format '{{.Id}}' weir; }
has_vip() { [[ $(in_machine "$1" ip -brief address) == *192.0.2.80* ]]; }
compose() { run_on lb-1 "podman compose --file /shared/compose.yaml $*"; }

# Runs a command on a host, and leaves only that command's output for expect_output.
on() { : >"$OUTPUT" && run_on "$@"; }

boot_container_host() { # NAME HOST [replace_machine]
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 "${3:-boot}" "$1" "$2" clients # a machine cannot write to cgroups of version 1
    # Podman's storage needs a tmpfs, because its overlay cannot be stacked on the machine's overlay. Kernel keyrings and the pids limit
    # are turned off, because the machine has no keyrings and may lack the pids cgroup controller.
    in_machine "$1" sh -ec 'mkdir -p /var/lib/containers; mount -t tmpfs storage /var/lib/containers
        printf "[containers]\nkeyring = false\npids_limit = 0\n" >/etc/containers/containers.conf'
}

# Installs the shipped Quadlet file on a host, changed by a sed script.
install_quadlet() { run_on "$1" "sed '$2' /shared/weir.container >$QUADLET; systemctl daemon-reload"; }

# Breaks the Quadlet file and expects the start to fail. Arguments: what is missing, a sed script that removes it, and a log pattern.
refuses_to_start() {
    install_quadlet lb-1 "s/^Restart=always/Restart=no/; $2"
    on lb-1 'if systemctl restart weir; then exit 1; fi
        journalctl --sync; journalctl -o cat "_SYSTEMD_INVOCATION_ID=$(systemctl show weir --value -p InvocationID)"'
    expect_output "$3"
    say "without $1: $(grep -m 1 -E "$3" "$OUTPUT")"
}

clean_up
debian_root trixie "$ROOT_OF_MACHINES"
add_package "podman crun docker-compose" podman
mkdir "$SHARED/home"
cp "$IMAGE" "$SHARED/home/weir-1.oci.tar"
cp packaging/container/weir.container "$SHARED/"
RELEASE=$(released_package dce33878)
cp "$RELEASE" "$SHARED/release.deb"
network
boot client 9 clients
boot web 21 clients
in_machine web sh -ec 'hostname >/var/www/html/index.html; systemctl start nginx'
boot_container_host lb-1 251

follow containers 1
expect_output '^web$'
on lb-1 "cmp $QUADLET /shared/weir.container; podman healthcheck run weir; podman exec weir grep CapBnd /proc/1/status"
expect_output 'CapBnd:.000000c000003000'
say "the Quadlet service serves, is healthy, and has four capabilities"

download web
before=$(container_id)
follow containers 2
[[ $(container_id) != "$before" ]] || fail "the restart kept the container"
on lb-1 'systemctl stop weir; [ -z "$(podman ps --all --quiet)" ]; [ "$(systemctl show weir --value -p Result)" = success ]'
serves || fail "new connections fail while no container exists"
on lb-1 "systemctl start weir; $WEIR connections"
expect_output '192.0.2.9:'
downloaded "Quadlet replaced the container twice"

on lb-1 "cp /etc/weir/weir.edn /shared/good.edn; sed -i 's/:port 80/:port 81/' /etc/weir/weir.edn; $WEIR check --diff; systemctl reload weir"
! serves || fail "the reload did not move the listener"
on lb-1 "echo '{' >/etc/weir/weir.edn; if systemctl reload weir; then exit 1; fi; systemctl is-active weir"
on lb-1 'cp /shared/good.edn /etc/weir/weir.edn; podman kill --signal HUP weir'
await "SIGHUP has restored the listener" serves
on lb-1 "$WEIR drain 192.0.2.21; systemctl restart weir; $WEIR status"
expect_output 'drain'
on lb-1 "$WEIR undrain 192.0.2.21"
await "the target serves again" serves
say "reloads and commands work, a bad file is refused, and a drain survives the container"

for capability in BPF NET_ADMIN PERFMON; do
    refuses_to_start "$capability" "/^AddCapability/s/$capability//" "CAP_$capability"
done
for directory in /sys/fs/bpf /run/weir /var/lib/weir; do
    refuses_to_start "$directory" "\\,^Volume=$directory,d" "$directory is not mounted"
done

# Without NET_RAW, Java replaces a ping with a connection to TCP port 7, which this server does not answer.
in_machine web ip rule add ipproto tcp sport 7 blackhole
on lb-1 "sed -i 's/:type :tcp/:type :ping/' /etc/weir/weir.edn; grep ':type :ping' /etc/weir/weir.edn"
install_quadlet lb-1 '/^AddCapability/s/NET_RAW//'
on lb-1 'systemctl restart weir'
await_command lb-1 "$WEIR health | grep -w unhealthy"
say "without NET_RAW: a ping check fails"
install_quadlet lb-1 ''
on lb-1 'systemctl restart weir'
await_command lb-1 "$WEIR health | grep 192.0.2.21 | grep -w healthy"
await "the target serves with all capabilities" serves

download web
on lb-1 'systemctl stop weir; systemctl start podman.socket'
on lb-1 'podman run --rm --network none --entrypoint cat localhost/weir /usr/share/weir/container/compose.yaml >/shared/compose.yaml'
compose up --detach
before=$(container_id)
await_command lb-1 'podman healthcheck run weir'
compose up --detach --force-recreate
[[ $(container_id) != "$before" ]] || fail "Compose kept the container"
await_command lb-1 'podman healthcheck run weir'
on lb-1 "$WEIR doctor"
downloaded "Compose took over, and replaced the container"
reload=$(quoted containers 'docker exec')
on lb-1 "sed -i 's/:port 80/:port 81/' /etc/weir/weir.edn; ${reload/docker/podman}"
! serves || fail "the reload in the Compose container did not move the listener"
on lb-1 "cp /shared/good.edn /etc/weir/weir.edn; ${reload/docker/podman}"
compose down
await "the data path forwards without a container" serves

follow containers 5
! serves || fail "the data path still forwards after weir detach"
refuses_to_start /proc/sys/net '\,^Volume=/proc,d' 'add --volume /proc/sys/net' # tested after the detach: only a first attach sets sysctls
on lb-1 'ip address del 192.0.2.80/32 dev eth0; rm -r /etc/weir/*'

boot_container_host lb-2 252
on lb-2 'podman load -i weir-1.oci.tar; mkdir /etc/weir'
install_quadlet "lb-1 lb-2" 's/^#Volume/Volume/'
on lb-1 "$SETUP --shared --mode full-nat --vip 192.0.2.80 --target 192.0.2.21:80 --peer 192.0.2.252; systemctl start weir; $WEIR cluster invite"
on lb-2 "$SETUP --join 192.0.2.251 --token $(sed -n 's/.*--token //p' "$OUTPUT" | tail -n 1); systemctl start weir"
follow containers 4
on "lb-1 lb-2" 'systemctl start keepalived'
await "the pair serves" serves
await_command "lb-1 lb-2" "/usr/libexec/keepalived/weir-ready && $WEIR doctor"
expect_output 'keepalived runs, and .* has all VIPs'

download web
master=lb-1 backup=lb-2
has_vip lb-1 || master=lb-2 backup=lb-1
on "$master" 'id=$(cat /var/lib/weir/node-id); systemctl stop weir; /usr/libexec/keepalived/weir-ready; systemctl start weir; [ "$(cat /var/lib/weir/node-id)" = "$id" ]'
await_command "$backup" "$WEIR cluster | grep '2 alive in the cluster' && $WEIR cluster | grep $master"
await_command "$master" "$WEIR cluster sync"
has_vip "$master" || fail "replacing the master's container moved the VIP"
cut "$master"
await "$backup serves" serves
downloaded "the master's container was replaced, and then its host died"

# The package of release 0.1.0 leaves files that belong to the user weir, and connections in a table with another layout.
cut lb-2
boot_container_host lb-1 251 replace_machine
in_machine client ip neighbour flush all
on lb-1 'podman load -i weir-1.oci.tar; apt-get install -y /shared/release.deb
    weir setup --yes --mode full-nat --vip 192.0.2.80 --target 192.0.2.21:80; ip address add 192.0.2.80/32 dev eth0; systemctl restart weir'
await "the package serves" serves
download web
on lb-1 'systemctl disable --now weir'
refuses_to_start chown '' 'belongs to the user'
chown=$(quoted containers chown)
on lb-1 "$chown"
refuses_to_start SYS_ADMIN '' CAP_SYS_ADMIN
install_quadlet lb-1 ''
follow containers 3
on lb-1 "cmp $QUADLET /shared/weir.container; podman exec weir grep CapBnd /proc/1/status"
expect_output 'CapBnd:.000000c000003000'
downloaded "the container took over from the package of release 0.1.0"

all_blocks containers | expect_followed
