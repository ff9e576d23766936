# For every change: .ci/run, the README's first command on Ubuntu, the images, and the advisories
# of the crates. A tag such as v0.6.0 also publishes:
#
#   the wheel and the Debian packages   with the release. Both are built on Debian 12, the oldest
#                                       system that the packages are for
#   the wheel                           on PyPI, which must know this workflow and its environment
#                                       `pypi` as a trusted publisher
#   the images, for x86-64 and ARM      as ghcr.io/OWNER/REPOSITORY:0.6.0, :0.6.0-core, :latest
#                                       and :core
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
      image: rust:1.100-slim-bookworm
      # Tests mount small file systems, make network namespaces and trace processes.
      options: --privileged --init
    env:
      SHOAL_CACHE: /var/cache/shoal
    steps:
      - name: Install what the cache does not bring
        run: |
          apt-get update
          apt-get install -y --no-install-recommends \
            build-essential bzip2 ca-certificates curl file git zstd
          rustup component add clippy
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # The linters read earlier commits.
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache@v5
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
        uses: actions/upload-artifact@v7
        with:
          name: packages
          if-no-files-found: error
          path: |
            build/dist/*.whl
            build/packages/*.deb

  first-command:
    strategy:
      fail-fast: false
      matrix:
        # Without a container, the command runs as a user with sudo.
        container: ["", "ubuntu:22.04"]
    runs-on: ubuntu-24.04
    container: ${{ matrix.container }}
    timeout-minutes: 60
    steps:
      - name: Install git, make and rustup
        if: matrix.container != ''
        shell: bash
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git make curl bzip2
          curl -fsS https://sh.rustup.rs | sh -s -- -y --default-toolchain none
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      - uses: actions/checkout@v6
      - uses: mamba-org/setup-micromamba@v2
      - run: rustup default 1.100
      - shell: bash
        run: |
          make ask | grep 'three replicas'
          make ask FOLDER=/usr/share/common-licenses \
            Q="When was version 2.0 of the Apache License published?" | tee answer
          grep 'January 2004' answer
          grep '^\[1\] .*Apache-2\.0' answer

  advisories:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - run: cargo install --locked cargo-audit
      # deps/README.md says why this advisory does not apply.
      - run: printf '%s\n' deps/*/Cargo.lock | xargs -n 1 cargo audit --ignore RUSTSEC-2024-0437 -f

  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - run: docker build -t shoal:core --target core .
      - run: docker build -t shoal:whole .
      - run: |
          for kind in core whole; do
            docker run --rm -i --network none --entrypoint bash "shoal:$kind" -s "$kind" \
              <tests/packages/in_image.sh
          done
      - if: github.ref_type == 'tag'
        run: docker save -o images.tar shoal:core shoal:whole
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v7
        with:
          name: images-${{ runner.arch }}
          path: images.tar
          retention-days: 1

  registry:
    if: github.ref_type == 'tag'
    needs: [test, first-command, image]
    runs-on: ubuntu-24.04
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: images-*
      - env:
          TOKEN: ${{ github.token }}
        run: |
          name=ghcr.io/${GITHUB_REPOSITORY,,}
          version=$name:${GITHUB_REF_NAME#v}
          docker login ghcr.io -u "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for arch in X64 ARM64; do
            docker load -i "images-$arch/images.tar"
            for kind in core whole; do
              docker tag "shoal:$kind" "$version-$kind-$arch"
              docker push "$version-$kind-$arch"
            done
          done
          docker buildx imagetools create -t "$version" -t "$name:latest" \
            "$version"-whole-{X64,ARM64}
          docker buildx imagetools create -t "$version-core" -t "$name:core" \
            "$version"-core-{X64,ARM64}

  pypi:
    if: github.ref_type == 'tag'
    needs: [test, first-command]
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
      - uses: pypa/gh-action-pypi-publish@release/v1

  release:
    if: github.ref_type == 'tag'
    needs: [test, first-command]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release view "$GITHUB_REF_NAME" ||
            gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes
          gh release upload --clobber "$GITHUB_REF_NAME" dist/*.whl packages/*.deb
