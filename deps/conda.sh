#!/usr/bin/env bash
# Tools and libraries from conda-forge, in an environment in the cache. tools.sh calls it.
#
#   conda.sh all          compilers and libraries; the cache's tools/ becomes a link to them
#   conda.sh PROGRAM...   only some of c++, cmake, node and python3, in tools/bin
#
# Programs that are built with `all` load their libraries from that environment.
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

declare -rA PACKAGE_OF=([c++]="gxx_impl_linux-${HOSTTYPE#x86_}=16" [cmake]='cmake>=4.4'
    [node]='nodejs>=26' [python3]="python=$PYTHON_VERSION")

# conda-forge has Snowball's C library only within PyStemmer's module, which exports its functions.
# They never call Python, so empty symbols stand in for the interpreter.
provide_stemmer() {
    local module=("$FINAL"/lib/python*/site-packages/Stemmer.*.so) stubs=$FINAL/lib/libnopython.so
    nm -Du "${module[0]}" | awk '$2 ~ /^_?Py/ { print "char " $2 "[8];" }' |
        cc -shared -fPIC -x c - -o "$stubs"
    echo "INPUT(\"${module[0]}\" \"$stubs\")" >"$FINAL/lib/libstemmer.so"
    cp "$DEPS_DIR/libstemmer.h" "$FINAL/include"
}

# The compilers work with the system's headers and libraries, as the system's own would.
wrap_compilers() {
    local name own=$HOSTTYPE-linux-gnu
    mkdir -p "$TOOLS_DIR/bin"
    for name in cc c++ gcc g++; do
        printf '#!/bin/sh\nexec "%s" --sysroot=/ -B/usr/lib/%s -idirafter /usr/include/%s "$@"\n' \
            "$FINAL/bin/$HOSTTYPE-conda-linux-gnu-$name" "$own" "$own" >"$TOOLS_DIR/bin/$name"
        chmod +x "$TOOLS_DIR/bin/$name"
    done
}

fill() {
    "$(conda_program)" create -y -p "$FINAL" --override-channels -c conda-forge "${PACKAGES[@]}"
    [ "$1" = all ] || return 0
    PATH=$FINAL/bin:$PATH provide_stemmer
    echo '#include <stdbool.h>' >"$FINAL/include/config.h" # cmark-gfm's headers need this one.
}

# An environment cannot be moved, so a file marks the finished directory.
create() {
    [ ! -f "$FINAL/ready" ] || return 0
    [ -n "$(conda_program)" ] || die "the tools must be renewed: install micromamba or conda"
    rm -rf "$FINAL"
    run_logged "conda-forge's packages" "$SHOAL_CACHE/logs/conda-$KEY.log" fill "$1"
    touch "$FINAL/ready"
}

if [ "${1:?usage: conda.sh all | PROGRAM...}" = all ]; then
    mapfile -t PACKAGES < <(awk '!/^#/ { for (i = 4; i <= NF && $i != "#"; i++) print $i }' \
        "$DEPS_DIR/packages.txt")
    PACKAGES=("${PACKAGES[@]/TARGET/${HOSTTYPE#x86_}}")
else
    PACKAGES=()
    for program in "$@"; do
        PACKAGES+=("${PACKAGE_OF[$program]}")
    done
fi
KEY=$(key_of 1 "${PACKAGES[@]}" "$(cat "$DEPS_DIR/libstemmer.h")")
FINAL=$SHOAL_CACHE/conda-$KEY
[ -f "$FINAL/ready" ] || with_lock "conda-$KEY" create "$1"
if [ "$1" != all ]; then
    [[ " $* " != *" cmake "* ]] || link_tools "$FINAL/bin" cmake ctest cpack
    [[ " $* " != *" node "* ]] || link_tools "$FINAL/bin" node npm
    [[ " $* " != *" python3 "* ]] || link_tools "$FINAL/bin" python3 "python$PYTHON_VERSION"
    [[ " $* " != *" c++ "* ]] || wrap_compilers
elif [ ! "$TOOLS_DIR" -ef "$FINAL" ]; then
    rm -rf "$TOOLS_DIR"
    ln -s "$FINAL" "$TOOLS_DIR"
fi
