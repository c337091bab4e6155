# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Lints the shell scripts, the dashboard's JavaScript and the GitHub workflows. The compilers check Java and C (build.sh). Sourced by weir.

# npm keeps biome in its own cache. The version is pinned, because the rules differ between versions. biome.json enables more rules than the
# recommended ones.
BIOME=@biomejs/biome@2.6.11
ACTIONLINT_VERSION=1.7.12

run_lint() {
    (($# == 0)) || die "lint: unknown argument '$1': this command takes no arguments"
    need_packages "${LINT_PACKAGES[@]}"
    cd "$ROOT" || exit
    local files file shell=() javascript=() workflows=()
    files=$(git ls-files --cached --others --exclude-standard) || die "lint: cannot list the files, because $ROOT is not a git clone"
    while IFS= read -r file; do
        if [[ ! -f $file ]]; then
            continue # git still lists a deleted file
        elif [[ $file == *.js ]]; then
            javascript+=("$file")
        elif [[ $file == .github/workflows/*.yml ]]; then
            workflows+=("$file")
        elif [[ $file == *.sh || $file == *.bash ]] || is_shell_script "$file"; then
            shell+=("$file")
        fi
    done <<<"$files"
    shellcheck --external-sources "${shell[@]}" || die "lint: shellcheck found the problems above"
    biome --version >/dev/null || die "lint: npm could not get $BIOME; see the errors above"
    biome lint --error-on-warnings "${javascript[@]}" || die "lint: biome found the problems above"
    actionlint "${workflows[@]}" || die "lint: actionlint found the problems above"
}

# Debian has no package of actionlint, so it comes from conda-forge.
actionlint() {
    local directory
    if ! command -v micromamba >/dev/null; then
        say "lint: skipped .github/workflows, because installing actionlint needs micromamba"
        return
    fi
    directory=$(src/test/conda.sh "actionlint-$ACTIONLINT_VERSION" "actionlint=$ACTIONLINT_VERSION") ||
        die "lint: micromamba could not install actionlint; see the errors above"
    give_back
    "$directory/actionlint" "$@"
}

is_shell_script() {
    local first=
    IFS= read -r first <"$1" || true
    [[ $first =~ ^#!.*[/\ ](ba|da)?sh(\ |$) ]]
}

biome() { npm exec --yes --prefer-offline --no-update-notifier --package="$BIOME" -- biome "$@"; }
