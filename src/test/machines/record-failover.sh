#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Records the README's animation, docs/failover.svg: the master of a real pair dies during a download. The SVG is replaced only if the
# download survives.
#
#   record-failover.sh PACKAGE     PACKAGE is a .deb built by ./weir package. Use an idle host, because the recording shows real times.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
command -v termtosvg >/dev/null || { echo "needs termtosvg: apt-get install termtosvg" >&2; exit 1; }
# shellcheck source=src/test/machines/machines.sh
. src/test/machines/machines.sh

URL=http://192.0.2.80/large MEGABYTES=24

fail() { echo "FAILED: $*" >&2; exit 1; }
client() { ip netns exec "$PREFIX-client" curl --silent --fail "$@"; }
both_ready() { in_machine lb-1 weir-ready && in_machine lb-2 weir-ready && in_machine lb-2 weir cluster sync; }

role() {
    if [[ -z $(ip -n "$SWITCH" link show dev "$1-clients" up) ]]; then
        echo dead
    elif [[ -n $(ip -n "$PREFIX-$1" address show to 192.0.2.80) ]]; then
        echo master
    else
        echo backup
    fi
}

set_up_pair() {
    local web
    debian_root bookworm "$ROOT_OF_MACHINES"
    cp vagrant/*.sh "$SHARED/"
    head -c "${MEGABYTES}M" /dev/urandom >"$SHARED/large"
    network
    ip netns add "$PREFIX-client"
    plug client eth0 clients 192.0.2.9/24
    for web in 1 2; do
        boot "web-$web" "$web" backends
        in_machine "web-$web" /shared/web.sh
        in_machine "web-$web" install -m 644 /shared/large /var/www/html/
        # Limit the rate at the server. If the client read slowly instead, its socket buffer would hide the pause during the failover.
        tc -n "$PREFIX-web-$web" qdisc add dev eth1 root tbf rate 32mbit burst 128k latency 50ms
    done
    boot lb-1 251
    boot lb-2 252
    in_machine lb-1 /shared/balancer.sh 10.0.0.252 /shared
    in_machine lb-2 /shared/balancer.sh 10.0.0.251 /shared
    await "the VIP answers" client --max-time 3 http://192.0.2.80/
    await "both nodes are ready" both_ready
}

# Prints the text of the animation: one progress line every half second. Kills the master when a third of the file has arrived.
download_during_failover() {
    local began=${EPOCHREALTIME//[.,]/} curl tenths bytes master='' backup bar
    printf '\e[?25l\e[1mclient$ curl %s\e[0m\n\n  time  lb-1    lb-2    received\n' "$URL"
    : >"$SHARED/received"
    client --max-time 60 --output "$SHARED/received" "$URL" &
    curl=$!
    while kill -0 "$curl" 2>/dev/null; do
        sleep 0.5
        tenths=$(((${EPOCHREALTIME//[.,]/} - began) / 100000)) bytes=$(stat -c %s "$SHARED/received")
        printf -v bar '%*s' $((bytes >> 20)) ''
        printf '%2d.%d s  %-6s  %-6s  %2d.%d MiB  \e[32m%s\e[0m\n' $((tenths / 10)) $((tenths % 10)) "$(role lb-1)" "$(role lb-2)" \
            $((bytes >> 20)) $(((bytes * 10 >> 20) % 10)) "${bar// /#}"
        if [[ -z $master ]] && ((bytes >> 20 >= MEGABYTES / 3)); then
            master=lb-1 backup=lb-2
            [[ $(role lb-1) == master ]] || master=lb-2 backup=lb-1
            ((bytes >> 20 < MEGABYTES / 2)) || fail "the download was too far along for a failover"
            cut "$master"
            printf '\e[1;31m        %s loses its links and is killed\e[0m\n' "$master"
            kill_machine "$master" &
        fi
    done
    wait "$curl" || fail "curl exited with $?"
    [[ -n $master && $(role "$backup") == master ]] || fail "there was no failover"
    cmp "$SHARED/large" "$SHARED/received"
    printf '\n\e[1;32mOne TCP connection, %d MiB, every byte correct.\e[0m' "$MEGABYTES"
    wait
    touch "$SHARED/survived"
}

# termtosvg runs this script again inside its terminal.
if [[ ${1:-} == --recorded ]]; then
    download_during_failover
    exit
fi

[[ -f ${1:-} ]] || fail "usage: record-failover.sh PACKAGE"
ROOT_OF_MACHINES=${ROOT_OF_MACHINES:-$PWD/target/machines/bookworm} SHARED=$(mktemp -d)
export SHARED
trap 'clean_up; rm -rf "$SHARED"' EXIT
cp "$1" "$SHARED/weir.deb"
clean_up
set_up_pair >/dev/null

# termtosvg stops at the end of its input, so give it a FIFO that stays open.
mkfifo "$SHARED/input"
termtosvg record "$SHARED/failover.cast" --screen-geometry 62x22 --command "src/test/machines/record-failover.sh --recorded" <>"$SHARED/input"
[[ -e $SHARED/survived ]] || fail "the download did not survive a failover"
termtosvg render "$SHARED/failover.cast" "$SHARED/failover.svg" --template window_frame --min-frame-duration 100 --loop-delay 6000

# The SVG animates by scrolling through its frames. Show the last frame if the viewer cannot animate, or the user prefers reduced motion.
# Also replace the template's bold green, which is unreadable on its background.
last=$(grep -o 'transform:translateY([-0-9]*px)' "$SHARED/failover.svg" | tail -n 1)
sed -e "0,/#screen_view {/s//@media (prefers-reduced-motion) { #screen_view { animation: none !important } } & $last;/" \
    -e '/\.color10 /s/#[0-9a-f]*/#a6e22e/' "$SHARED/failover.svg" >docs/failover.svg
echo "wrote docs/failover.svg, $(stat -c %s docs/failover.svg) bytes"
