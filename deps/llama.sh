#!/usr/bin/env bash
# libllama, ggml and the chat library as static libraries with their headers.
#
#   llama.sh path         prints their directory: lib/*.a and include/
#   llama.sh build        makes it when it is not there
#   llama.sh source DIR   unpacks llama.cpp's source tree there, for gpu.sh and peers.sh
#   llama.sh rpc          prints a directory with the source of ggml's RPC back end, and makes it
#   llama.sh arch         prints the compiler's flags that say which instructions it may use
#
# The sources are those of the pinned Python package, of which only llama.cpp is built. Static
# libraries leave shoald one file that needs nothing beside it.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# The CPU backend computes everything that takes time. Where SHOAL_MARCH is a level and not this
# host, there is one for each of the levels, chosen at start.
levels() {
    case $SHOAL_MARCH in
    x86-64-v2) echo "v2;v3;v3_vnni;v4" ;;
    armv8-a) echo "v8;dotprod;i8mm" ;;
    esac
}

# AMX is left out: ggml's kernels for it, built by GCC 12, load a tile configuration that was not
# wholly written, and die of it at the first generated token.
arch() {
    local arch="-march=$SHOAL_MARCH"
    if [[ $(march_expanded) == *amx* ]]; then
        arch="$arch -mno-amx-tile -mno-amx-int8 -mno-amx-bf16"
    fi
    echo "$arch"
}

unpack() {
    local to=$1 venv
    venv=$("$DEPS_DIR/venv.sh" build "$DEPS_DIR/tools.txt")
    mkdir -p "$to"
    "$venv/bin/python" -m pip download --disable-pip-version-check --no-input --no-deps \
        --no-build-isolation --no-binary :all: --require-hashes -r "$DEPS_DIR/llama.txt" \
        -d "$to/sdist"
    tar -xf "$to"/sdist/*.tar.gz -C "$to" --strip-components=3 \
        --exclude='*/llama.cpp/'{models,docs,tests,examples} \
        --wildcards --no-wildcards-match-slash '*/vendor/llama.cpp'
    rm -r "$to/sdist"
}

# slm/split/rpc.cpp includes this source, and stands in for its transport.
keep_rpc() {
    [ ! -d "$RPC" ] || return 0
    mkdir -p "$RPC.partial"
    [ $# -gt 0 ] || unpack "$RPC.work" >&2
    sed '/#include "transport.h"/d' "${1:-$RPC.work}/ggml/src/ggml-rpc/ggml-rpc.cpp" \
        >"$RPC.partial/ggml-rpc-source.h"
    rm -rf "$RPC.work"
    publish "$RPC.partial" "$RPC"
}

compile() {
    local work=$1
    unpack "$work/source"
    with_lock ggml_rpc keep_rpc "$work/source"
    cmake_build "$PROJECT" "$work/build" "$FINAL.partial" "$(arch)" \
        "-DLLAMA_SOURCE=$work/source" "-DCPU_LEVELS=$(levels)"
}

build_llama() {
    [ ! -d "$FINAL" ] || return 0
    rm -rf "$FINAL.work" "$FINAL.partial"
    run_logged llama.cpp "$SHOAL_CACHE/logs/llama-$KEY.log" compile "$FINAL.work"
    rm -rf "$FINAL.work"
    publish "$FINAL.partial" "$FINAL"
}

PROJECT=$DEPS_DIR/llama
FILES=("$DEPS_DIR"/{llama.txt,llama/CMakeLists.txt,llama/cpu.c})
if [ "$SHOAL_MARCH" = armv8-a ]; then
    PROJECT+=/arm
    FILES+=("$PROJECT"/{CMakeLists.txt,cpu.c})
fi
choose_entry llama 3 "$(cat "${FILES[@]}")" "$(arch)" "$(levels)" "$(march_expanded)" \
    "$(compiler_version)"
if [ "$QUICK" = ON ]; then
    KEY=$(key_of "$KEY" "$(cat "$DEPS_DIR/llama/quick.cmake")")
    FINAL="$SHOAL_CACHE/llama-$KEY"
fi
RPC="$SHOAL_CACHE/ggml_rpc-$(key_of 1 "$(cat "$DEPS_DIR/llama.txt")")"
case ${1:-} in
path) echo "$FINAL" ;;
build) [ -d "$FINAL" ] || with_lock "llama-$KEY" build_llama ;;
source) unpack "$2" ;;
rpc)
    [ -d "$RPC" ] || with_lock ggml_rpc keep_rpc
    echo "$RPC"
    ;;
arch) arch ;;
*) die "usage: llama.sh path | build | source DIR | rpc | arch" ;;
esac
