#!/usr/bin/env bash
# The .proto files of Qdrant's gRPC, from the pinned Python package, which is only unpacked.
#
#   qdrant.sh path    prints their directory: *.proto and LICENSE
#   qdrant.sh build   makes it when it is not there
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

unpack() {
    local work=$1 venv=$2
    "$venv/bin/python" -m pip download --disable-pip-version-check --no-input --no-deps \
        --python-version 3.12 --only-binary :all: --require-hashes \
        -r "$DEPS_DIR/qdrant.txt" -d "$work"
    "$venv/bin/python" -m zipfile -e "$work"/*.whl "$work/wheel"
    mkdir -p "$FINAL.partial"
    cp "$work"/wheel/qdrant_client/proto/*.proto "$work"/wheel/*.dist-info/licenses/LICENSE \
        "$FINAL.partial/"
}

build_qdrant() {
    [ ! -d "$FINAL" ] || return 0
    local work="$FINAL.work" venv
    rm -rf "$work" "$FINAL.partial"
    mkdir -p "$work"
    venv=$("$DEPS_DIR/venv.sh" build "$DEPS_DIR/tools.txt")
    run_logged "Qdrant's .proto files" "$SHOAL_CACHE/logs/qdrant-$KEY.log" \
        unpack "$work" "$venv"
    rm -rf "$work"
    publish "$FINAL.partial" "$FINAL"
}

KEY=$(key_of 1 "$(cat "$DEPS_DIR/qdrant.txt")")
FINAL="$SHOAL_CACHE/qdrant-$KEY"
case ${1:-} in
path) echo "$FINAL" ;;
build) [ -d "$FINAL" ] || with_lock "qdrant-$KEY" build_qdrant ;;
*) die "usage: qdrant.sh path | build" ;;
esac
