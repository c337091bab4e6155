# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Functions that the .deb, the .rpm and the tarball share. Sourced by their scripts in formats/.

# shellcheck disable=SC2034 # used by the scripts in formats/
GZIP_LEVEL=6

# Prints an installation script, with packaging/lifecycle.sh in place of each line that sources it. The optional second argument is a sed
# script for the inserted text.
with_lifecycle() {
    local line
    while IFS= read -r line; do
        if [[ $line == '. packaging/lifecycle.sh' ]]; then
            sed "${2:-}" "$ROOT/packaging/lifecycle.sh"
        else
            printf '%s\n' "$line"
        fi
    done <"$1"
}

package_maintainer() { last_commit '%an <%ae>' || echo 'Weir <root@localhost>'; }
