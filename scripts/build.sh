#!/usr/bin/env bash
# The optimised build with all that it needs: build/bin, build/lib and build/models.
#
#   build.sh            makes what is missing
#   build.sh missing    prints the steps that this would take, for deps/plan.sh
#
# SHOAL_QUICK=ON makes all that a first answer needs, in half the time: the programs alone,
# without .parquet files, and like the libraries that are missing hardly optimised. The models are
# fetched while the compilers work.
#
# SHOAL_GPU_BACKEND is vulkan, cuda or off. Without it the build keeps what it had.
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. deps/lib.sh

missing() {
    deps/install.sh missing
    [ "$GPU" = off ] || [ -d "$(deps/gpu.sh "$GPU" path 2>/dev/null)" ] || echo "$GPU"
    [ -x build/bin/shoald ] || echo shoal
    [ -d "$(deps/models.sh path)" ] || echo models
}

export SHOAL_PARQUET=${SHOAL_PARQUET:-ON}
TARGETS=(product)
[ "$SHOAL_QUICK" = OFF ] || SHOAL_PARQUET=OFF
[ "$SHOAL_PARQUET" = ON ] || TARGETS=(shoald shoal shoal-extract)

gpu_backend() {
    local cache=build/release/CMakeCache.txt had=
    [ ! -f $cache ] || had=$(sed -n 's/^SHOAL_GPU_BACKEND:[A-Z]*=//p' $cache)
    echo "${SHOAL_GPU_BACKEND:-${had:-off}}"
}
GPU=$(gpu_backend)

compile() {
    cmake --build --preset release -j "${JOBS:-$(nproc)}" --target "${TARGETS[@]}"
}

build_all() {
    local steps fetching=
    # A toolkit that is missing is told before anything is compiled.
    [ "$GPU" = off ] || [ "$GPU" = vulkan ] || deps/gpu.sh "$GPU" path >/dev/null
    mapfile -t steps < <(missing)
    if [ ${#steps[@]} -gt 0 ] && [ -z "${SHOAL_PLAN:-}" ]; then
        plan "${steps[@]}"
        trap 'rm -rf "$SHOAL_PLAN"' EXIT
    fi
    if [[ " ${steps[*]} " == *" models "* ]]; then
        deps/models.sh fetch &
        fetching=$!
    fi
    deps/install.sh
    [ "$GPU" = off ] || deps/gpu.sh "$GPU" build
    cmake --preset release -DSHOAL_MARCH="$SHOAL_MARCH" -DSHOAL_PARQUET="$SHOAL_PARQUET" \
        -DSHOAL_QUICK="$SHOAL_QUICK" -DSHOAL_GPU_BACKEND="$GPU" --log-level=WARNING >/dev/null
    if [ -x build/bin/shoald ]; then
        compile # what has changed: ninja tells it best
    else
        run_logged Shoal "$PWD/build/shoal.log" compile
    fi
    [ -z "$fetching" ] || wait "$fetching" || true
    deps/models.sh build build/bin/shoal
}

case ${1:-all} in
missing) missing ;;
all) build_all ;;
*) die "usage: build.sh [missing]" ;;
esac
