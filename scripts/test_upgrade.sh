#!/usr/bin/env bash
# Upgrades clusters of an earlier commit to this build, one process at a time, under load. A commit
# before 0.6.0 must be refused instead, and its data converted. The programs of that commit are
# built from git into the cache, once, with the libraries that it pins.
#
#   test_upgrade.sh [COMMIT]    by default 0814e0af, the last release
#
# SHOAL_BIN_DIR has the programs of this build; by default build/bin, which `make` fills.
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
# shellcheck source=deps/lib.sh
. deps/lib.sh

COMMIT=$(git rev-parse -q --verify "${1:-0814e0af}^{commit}") ||
    die "this clone lacks commit ${1:-0814e0af}; a shallow one needs \`git fetch --unshallow\`"
export SHOAL_MARCH=native # Commits up to 0.3.0 would compile more for any other CPU.
PRESET=release
! git merge-base --is-ancestor "$COMMIT" 49a14de0 || PRESET=debug
KEY=$(key_of "$COMMIT" "$(host_instructions)" "$(compiler_version)")
FINAL=$SHOAL_CACHE/earlier-$KEY
TREE=$PWD/build/earlier

compile() {
    cmake -S "$TREE" --preset "$PRESET" -DSHOAL_MARCH="$SHOAL_MARCH" -DSHOAL_PARQUET=OFF \
        -DSHOAL_TESTS=OFF -DSHOAL_WERROR=OFF -DSHOAL_OUTPUT_DIR="$TREE/build/$PRESET" &&
        cmake --build "$TREE/build/$PRESET" -j "${JOBS:-$(nproc)}" --target shoald shoal-extract
}

build_earlier() {
    [ ! -d "$FINAL" ] || return 0
    rm -rf "$TREE" "$FINAL.partial"
    mkdir -p "$TREE"
    git archive "$COMMIT" | tar -x -C "$TREE"
    (cd "$TREE" && SHOAL_PARQUET=OFF deps/install.sh) # Its steps are found from the root.
    run_logged "Shoal of commit ${COMMIT:0:7}" "$SHOAL_CACHE/logs/earlier-$KEY.log" compile
    mv "$TREE/build/$PRESET/bin" "$FINAL.partial"
    publish "$FINAL.partial" "$FINAL"
    rm -rf "$TREE"
}

with_lock "earlier-$KEY" build_earlier
tests=(tests/e2e/test_upgrade.py)
! git merge-base --is-ancestor 0814e0af "$COMMIT" ||
    tests+=(tests/e2e/test_providers.py tests/e2e/test_limit_changes.py)
venv=$(deps/venv.sh build tests/requirements.txt)
SHOAL_BIN_DIR=${SHOAL_BIN_DIR:-$PWD/build/bin} SHOAL_EARLIER_SHOALD=$FINAL/shoald \
    "$venv/bin/python" -m pytest -q -rs -p no:cacheprovider --rootdir tests/e2e "${tests[@]}"
