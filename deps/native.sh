#!/usr/bin/env bash
# FAISS and NNG, with Mbed TLS: libraries whose sources come as crates, pinned by native/Cargo.lock.
#
#   native.sh [quick] path     prints their directory: lib/*.a and include/
#   native.sh [quick] build    makes it when it is not there
#
# The quick form is for a first answer. It is unoptimised, and has no TLS between processes.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

compile() {
    local work=$1 faiss nng
    faiss=$(crate_source native faiss-sys)
    nng=$(crate_source native nng-c-sys)
    cmake_build "$DEPS_DIR/native" "$work" "$FINAL.partial" "$LOWEST_LEVEL" \
        "-DFAISS_SOURCE=$faiss/faiss" "-DNNG_SOURCE=$nng/nng" \
        "-DMBEDTLS_SOURCE=$(echo "$nng"/mbedtls-*)" "-DQUICK=$QUICK"
}

build_native() {
    [ ! -d "$FINAL" ] || return 0
    rm -rf "$FINAL.work" "$FINAL.partial"
    run_logged "FAISS and NNG" "$SHOAL_CACHE/logs/$NAME-$KEY.log" compile "$FINAL.work"
    rm -rf "$FINAL.work"
    publish "$FINAL.partial" "$FINAL"
}

NAME=native QUICK=OFF
if [ "${1:-}" = quick ]; then
    NAME=native_quick QUICK=ON
    shift
fi
KEY=$(key_of 3 "$(compiler_version)" "$(cat "$DEPS_DIR"/native/{Cargo.lock,CMakeLists.txt,*.cpp})")
FINAL="$SHOAL_CACHE/$NAME-$KEY"
case ${1:-} in
path) echo "$FINAL" ;;
build) [ -d "$FINAL" ] || with_lock "$NAME-$KEY" build_native ;;
*) die "usage: native.sh [quick] path | build" ;;
esac
