#!/usr/bin/env bash
# ggml's backend for a kind of GPU, as a static library. It has a cache entry of its own, so that
# builds with and without a GPU share libllama.
#
#   gpu.sh vulkan|cuda path     prints its directory: lib/libggml-<backend>.a
#   gpu.sh vulkan|cuda build    makes it when it is not there
#
# For CUDA, CUDACXX names the compiler if nvcc is not in PATH, and CUDAARCHS the generations of GPUs
# to compile for, such as "86;89". Without it they are those of this machine, or all that ggml
# supports when it has none.
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

find_nvcc() {
    command -v "${CUDACXX:-nvcc}" || command -v /usr/local/cuda/bin/nvcc ||
        die "GPU=cuda needs NVIDIA's CUDA Toolkit with cuBLAS. Install it, and put nvcc into PATH" \
            "or name it by CUDACXX. GPU=vulkan needs no toolkit, and runs on NVIDIA's GPUs too."
}

cuda_architectures() {
    local found
    if [ -n "${CUDAARCHS:-}" ]; then
        echo "$CUDAARCHS"
    elif found=$(nvidia-smi --query-gpu=compute_cap --format=csv,noheader 2>/dev/null); then
        tr -d . <<<"$found" | sort -u | paste -sd ';'
    fi
}

compile() {
    local work=$1
    "$DEPS_DIR/llama.sh" source build
    mkdir -p "$work"
    cp -r "$("$DEPS_DIR/llama.sh" source path)" "$work/source" # The build edits a file.
    cmake_build "$DEPS_DIR/llama/gpu" "$work/build" "$FINAL.partial" "" \
        "-DLLAMA_SOURCE=$work/source" "-DBACKEND=$BACKEND" "${OPTIONS[@]}"
    # Shoal's build takes the libraries of this toolkit.
    [ "$BACKEND" != cuda ] || echo "${NVCC%/bin/*}" >"$FINAL.partial/toolkit"
}

build_backend() {
    [ ! -d "$FINAL" ] || return 0
    rm -rf "$FINAL.work" "$FINAL.partial"
    export MAKEFLAGS="-j${JOBS:-$(nproc)}"
    run_logged "ggml for $BACKEND" "$SHOAL_CACHE/logs/$BACKEND-$KEY.log" compile "$FINAL.work"
    rm -rf "$FINAL.work"
    publish "$FINAL.partial" "$FINAL"
}

BACKEND=${1:-}
OPTIONS=()
case $BACKEND in
vulkan)
    [ "${2:-}" != build ] || "$DEPS_DIR/apt.sh" apt_vulkan.txt
    TOOL=$(glslc --version) || die "GPU=vulkan needs the packages that deps/apt_vulkan.txt names"
    ;;
cuda)
    NVCC=$(find_nvcc)
    TOOL=$("$NVCC" --version)
    ARCHITECTURES=$(cuda_architectures)
    OPTIONS=("-DCMAKE_CUDA_COMPILER=$NVCC" "-DCUDAToolkit_ROOT=${NVCC%/bin/*}"
        ${ARCHITECTURES:+"-DCMAKE_CUDA_ARCHITECTURES=$ARCHITECTURES"})
    ;;
*) die "GPU is vulkan, cuda or off, not \"$BACKEND\"" ;;
esac
KEY=$(key_of 1 "$(cat "$DEPS_DIR"/{llama.txt,llama/gpu/CMakeLists.txt})" "$TOOL" "${OPTIONS[@]}" \
    "$(compiler_version)")
FINAL="$SHOAL_CACHE/$BACKEND-$KEY"
case ${2:-} in
path) echo "$FINAL" ;;
build) [ -d "$FINAL" ] || with_lock "$BACKEND-$KEY" build_backend ;;
*) die "usage: gpu.sh vulkan|cuda path|build" ;;
esac
