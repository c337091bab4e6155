# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Functions that keep a download through the VIP open while other test steps run. Source this file after machines.sh. The calling script
# must define the functions client and fail, and the variable SHARED.

LARGE=128 # MB: far more than the sockets' buffers hold

# Starts the download in the background. Arguments: the backend machines; the default is web.
# shellcheck disable=SC2120 # most callers pass no arguments
download() {
    local backend
    BACKENDS=("${@:-web}")
    head -c "${LARGE}M" /dev/urandom >"$SHARED/large"
    for backend in "${BACKENDS[@]}"; do
        in_machine "$backend" install -m 644 /shared/large /var/www/html/
    done
    touch "$SHARED/slow"
    TIME=900 client "http://${VIP:-192.0.2.80}/large" | trickle | sha256sum >"$SHARED/sum" &
    DOWNLOAD=$!
    await "the download has begun" is_sending
}

# Copies its input at 640 KB per second. After 20 s it slows to 128 KB per second, so that the download outlasts the test steps even on
# an overloaded host. The function "downloaded" lifts the limit.
trickle() {
    local slower=$((SECONDS + 20))
    while [[ -e $SHARED/slow ]]; do
        head -c 64K
        sleep "0.$((SECONDS < slower ? 1 : 5))"
    done
    cat
}

is_sending() {
    local backend
    for backend in "${BACKENDS[@]}"; do
        ip netns exec "$PREFIX-$backend" ss -Htn state established sport = :80
    done | awk '$2 > 0 { found = 1 } END { exit !found }'
}

# Finishes the download and verifies its checksum. The argument describes what happened during the download.
downloaded() {
    is_sending || fail "a download ended too early: $1"
    rm "$SHARED/slow"
    if ! wait "$DOWNLOAD" || [[ $(<"$SHARED/sum") != "$(sha256sum <"$SHARED/large")" ]]; then
        fail "a download broke: $1"
    fi
    echo "a download of $LARGE MB survived: $1"
}
