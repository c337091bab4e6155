#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs a command as root in a privileged Debian 12 container, on a copy of the source tree. Only target/ is shared with the host.
#
#   in-debian.sh COMMAND…
#
# GitHub's runners have Ubuntu, but the launcher installs packages by their Debian names, and the tests boot Debian's kernel and a Debian
# system. The container is privileged because the tests load BPF programs and create namespaces. Use it only on a disposable host.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
mkdir -p target
# --init reaps the processes that tests kill. Chromium needs more shared memory than the default. The launcher needs curl to fetch a JDK 25.
exec docker run --rm --privileged --init --shm-size 1g --env CI=true --env LANG=C.UTF-8 \
    --volume "$PWD:/checkout:ro" --volume "$PWD/target:/weir/target" --workdir /weir debian:12 bash -eo pipefail -c '
        tar --create --directory /checkout --exclude ./target . | tar --extract --no-same-owner
        chown root: target
        apt-get update --quiet
        apt-get install --yes --quiet --no-install-recommends ca-certificates curl git
        exec "$@"' - "$@"
