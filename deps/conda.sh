#!/usr/bin/env bash
# Tools and libraries from conda-forge, in an environment in the cache. tools.sh calls it.
#
#   conda.sh all          compilers and libraries; the cache's tools/ becomes a link to them
#   conda.sh PROGRAM...   only cargo, cmake or both, as links in tools/bin
#
# Programs that are built with `all` load their libraries from that environment.
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

RUST=rust=1.89

# PyStemmer's source distribution carries Snowball's C library.
build_stemmer() {
    local work=$FINAL/stemmer
    "$FINAL/bin/python" -m pip download --disable-pip-version-check --no-input --no-deps \
        --no-build-isolation --no-binary :all: --require-hashes -r "$DEPS_DIR/stemmer.txt" -d "$work"
    tar -xf "$work"/*.tar.gz -C "$work" --strip-components=2 --wildcards '*/libstemmer_c*'
    cd "$work"
    "$FINAL/bin/cc" -O2 -fPIC -c src_c/*UTF_8*.c runtime/*.c libstemmer/libstemmer_utf8.c
    "$FINAL/bin/ar" rcs "$FINAL/lib/libstemmer.a" ./*.o
    cp include/libstemmer.h "$FINAL/include"
    rm -rf "$work"
}

fill() {
    "$(conda_program)" create -y -p "$FINAL" --override-channels -c conda-forge "${PACKAGES[@]}"
    [ "$1" != all ] || PATH=$FINAL/bin:$PATH build_stemmer
}

# An environment cannot be moved, so a file marks the finished directory.
create() {
    [ ! -f "$FINAL/ready" ] || return 0
    [ -n "$(conda_program)" ] || die "the build's tools must be renewed: install micromamba or conda"
    rm -rf "$FINAL"
    run_logged "conda-forge's packages" "$SHOAL_CACHE/logs/conda-$KEY.log" fill "$1"
    touch "$FINAL/ready"
}

if [ "${1:?usage: conda.sh all | PROGRAM...}" = all ]; then
    mapfile -t PACKAGES < <(awk '!/^#/ { for (i = 3; i <= NF; i++) print $i }' \
        "$DEPS_DIR/packages.txt")
    PACKAGES=("${PACKAGES[@]/TARGET/${HOSTTYPE#x86_}}" "$RUST")
else
    PACKAGES=("${@/#cargo/$RUST}")
fi
KEY=$(key_of 1 "${PACKAGES[@]}" "$(cat "$DEPS_DIR/stemmer.txt")")
FINAL=$SHOAL_CACHE/conda-$KEY
[ -f "$FINAL/ready" ] || with_lock "conda-$KEY" create "$1"
if [ "$1" != all ]; then
    [[ " $* " != *" cargo "* ]] || link_tools "$FINAL/bin" cargo rustc
    [[ " $* " != *" cmake "* ]] || link_tools "$FINAL/bin" cmake ctest cpack
elif [ ! "$TOOLS_DIR" -ef "$FINAL" ]; then
    rm -rf "$TOOLS_DIR"
    ln -s "$FINAL" "$TOOLS_DIR"
fi
