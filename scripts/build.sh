#!/usr/bin/env bash
# The one optimised build, which is tested, installed and packed: build/{bin,lib,models}.
#
#   build.sh            makes what is missing
#   build.sh programs   the same without the models
#   build.sh core       only the database, in build/core/{bin,lib}, from the same objects
#   build.sh rest       completes a quick build
#   build.sh missing    prints the steps that this would take, for deps/plan.sh
#
# SHOAL_QUICK=ON makes only what a first answer needs: the programs, mostly unoptimised
# (cmake/ShoalRoom.cmake), without what deps/README.md lists. The models are fetched while the
# compilers work.
#
# SHOAL_GPU_BACKEND is vulkan, cuda or off. Without it the build keeps what it had, and so it does
# with SHOAL_TESTS, which adds the targets of tests and benchmarks.
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export SHOAL_CORE=OFF
. deps/lib.sh

if [ "${1:-}" = rest ]; then
    [ "$SHOAL_QUICK" = ON ] || [ -n "$(deps/models.sh missing)" ] || exit 0
    echo >&2
    say "Now building the rest: the language model and the optimised search engine."
    say "build/bin/shoal works meanwhile. After Ctrl-C, the next make goes on from there."
    SHOAL_QUICK=OFF scripts/build.sh
    say "Shoal is complete, in build/bin."
    exit
fi

missing() {
    deps/install.sh missing
    ! needs_gpu || [ -d "$(deps/gpu.sh "$GPU" path 2>/dev/null)" ] || echo "$GPU"
    is_built || echo "$STEP"
    [ "$WITH_MODELS" = no ] || [ -z "$(deps/models.sh missing)" ] || echo models
}

export SHOAL_PARQUET=${SHOAL_PARQUET:-ON}
TARGETS=(product)
[ "$SHOAL_QUICK" = OFF ] || SHOAL_PARQUET=OFF
[ "$SHOAL_PARQUET" = ON ] || TARGETS=(shoald shoal shoal-extract)

WITH_MODELS=yes
STEP=shoal
BIN=build/bin
ONLY_CORE=OFF

# configured <variable> <default>: its value in the build so far.
configured() {
    local had
    had=$(sed -n "s/^$1:[A-Z]*=//p" build/release/CMakeCache.txt 2>/dev/null || true)
    echo "${had:-$2}"
}
GPU=${SHOAL_GPU_BACKEND:-$(configured SHOAL_GPU_BACKEND off)}
TESTS=${SHOAL_TESTS:-$(configured SHOAL_TESTS OFF)}
[ "$SHOAL_QUICK" = OFF ] || TESTS=OFF

needs_gpu() {
    [ "$GPU" != off ] && [ "$SHOAL_CORE" = OFF ] && [ "$SHOAL_QUICK" = OFF ]
}

is_built() {
    [ -x "$BIN/shoald" ] && [ "$(configured SHOAL_QUICK OFF)" = "$SHOAL_QUICK" ]
}

compile() {
    cmake --build --preset release -j "${JOBS:-$(nproc)}" --target "${TARGETS[@]}"
}

build_all() {
    local steps fetching=
    deps/tools.sh
    # A toolkit that is missing is told before anything is compiled.
    ! SHOAL_QUICK=OFF needs_gpu || [ "$GPU" = vulkan ] || deps/gpu.sh "$GPU" path >/dev/null
    mapfile -t steps < <(missing)
    if [ ${#steps[@]} -gt 0 ] && [ -z "${SHOAL_PLAN:-}" ]; then
        plan "${steps[@]}"
        trap 'rm -rf "$SHOAL_PLAN"' EXIT
    fi
    if [[ " ${steps[*]} " == *" models "* ]]; then
        in_background deps/models.sh fetch
        fetching=$!
    fi
    deps/install.sh
    ! needs_gpu || deps/gpu.sh "$GPU" build
    cmake --preset release -DSHOAL_TESTS="$TESTS" -DSHOAL_PARQUET="$SHOAL_PARQUET" \
        -DSHOAL_QUICK="$SHOAL_QUICK" -DSHOAL_GPU_BACKEND="$GPU" -DSHOAL_CORE="$ONLY_CORE" \
        --log-level=WARNING >/dev/null
    if [[ " ${steps[*]} " != *" $STEP "* ]]; then
        compile # what has changed: ninja tells it best
    else
        run_logged Shoal "$PWD/build/$STEP.log" compile
    fi
    [ -z "$fetching" ] || wait "$fetching" || true
    [ "$WITH_MODELS" = no ] || deps/models.sh build build/bin/shoal ||
        say "Shoal is built, and tries again when it needs a missing model. Without its embedder," \
            "it searches by keywords."
}

# A tree of the whole product has the core's targets too. It stays whole while it lacks nothing,
# because Ninja forgets what it knew about objects that leave the tree.
build_core() {
    if [ "$(configured SHOAL_CORE OFF)" = ON ] || [ -n "$(WITH_MODELS=no missing)" ]; then
        ONLY_CORE=ON
    fi
    TARGETS=(core)
    SHOAL_CORE=ON WITH_MODELS=no STEP=core BIN=build/core/bin build_all
}

case ${1:-all} in
missing) missing ;;
all) build_all ;;
core) build_core ;;
programs) WITH_MODELS=no build_all ;;
*) die "usage: build.sh [programs | core | rest | missing]" ;;
esac
