# Runs .ci/run for every change, and attaches the wheel and the Debian packages to a tag such as
# v0.5.0. Both are built on Debian 12, the oldest system that the packages are for.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: debian:12
      # Tests mount small file systems, make network namespaces and trace processes.
      options: --privileged --init
    env:
      SHOAL_CACHE: /var/cache/shoal
    steps:
      - name: Install git, make and clippy
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git make zstd \
            cargo-web rust-web-clippy
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The linters and the released tests read earlier commits.
      - uses: actions/cache@v4
        with:
          path: /var/cache/shoal
          key: shoal-${{ github.sha }}
          restore-keys: shoal-
      - run: bash .ci/run
      - if: github.ref_type == 'tag'
        run: SHOAL_WERROR=ON make wheel deb
        env:
          DEBFULLNAME: ${{ github.repository_owner }}
          DEBEMAIL: ${{ github.repository_owner }}@users.noreply.github.com
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v4
        with:
          name: packages
          if-no-files-found: error
          path: |
            build/dist/*.whl
            build/packages/*.deb

  release:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release view "$GITHUB_REF_NAME" ||
            gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes
          gh release upload --clobber "$GITHUB_REF_NAME" dist/*.whl packages/*.deb
