#!/usr/bin/env bash
# The optimised build with all that it needs: build/bin, build/lib and build/models.
#
#   build.sh            makes what is missing
#   build.sh missing    prints the steps that this would take, for deps/plan.sh
#
# SHOAL_QUICK=ON makes all that a first answer needs, in half the time: the programs alone,
# without .parquet files, and like the libraries that are missing hardly optimised. The models are
# fetched while the compilers work.
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. deps/lib.sh

missing() {
    deps/install.sh missing
    [ -x build/bin/shoald ] || echo shoal
    [ -d "$(deps/models.sh path)" ] || echo models
}

export SHOAL_PARQUET=${SHOAL_PARQUET:-ON}
TARGETS=(product)
[ "$SHOAL_QUICK" = OFF ] || SHOAL_PARQUET=OFF
[ "$SHOAL_PARQUET" = ON ] || TARGETS=(shoald shoal shoal-extract)

compile() {
    cmake --build --preset release -j "${JOBS:-$(nproc)}" --target "${TARGETS[@]}"
}

build_all() {
    local steps fetching=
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
    cmake --preset release -DSHOAL_MARCH="$SHOAL_MARCH" -DSHOAL_PARQUET="$SHOAL_PARQUET" \
        -DSHOAL_QUICK="$SHOAL_QUICK" --log-level=WARNING >/dev/null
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
