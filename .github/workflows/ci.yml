# SPDX-License-Identifier: Apache-2.0
# Tests every change. A tag such as v1.0.0 also gets a draft release with the packages.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The container uses the runner's kernel. With CI=true, a test fails if a kernel feature is missing.
      - name: Install the kernel's remaining modules
        run: |
          sudo apt-get update --quiet
          sudo apt-get install --yes --quiet --no-install-recommends "linux-modules-extra-$(uname -r)"
      - run: .github/in-debian.sh .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-logs
          path: |
            target/*.log
            target/test-logs/

  package:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .github/in-debian.sh ./weir package --arch amd64,arm64
      - name: Collect the packages and their checksums
        run: |
          if [[ ! -e target/weir_${GITHUB_REF_NAME#v}_amd64.deb ]]; then
            echo "::error::The tag $GITHUB_REF_NAME does not match the version in pom.xml."
            exit 1
          fi
          mkdir release
          cp target/weir_*.deb target/weir-*.{rpm,tar.gz,oci.tar} release/
          cd release
          sha256sum weir* >SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: release/

  # Only this job can write to the repository, and it runs none of the repository's code.
  release:
    needs: package
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: packages
      - name: Attach the packages to the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release view "$GITHUB_REF_NAME" >/dev/null ||
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Weir ${GITHUB_REF_NAME#v}" --notes "See CHANGELOG.md."
          gh release upload "$GITHUB_REF_NAME" --clobber weir* SHA256SUMS
