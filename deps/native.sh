#!/usr/bin/env bash
# FAISS and NNG, with Mbed TLS: libraries whose sources come as crates, pinned by native/Cargo.lock.
#
#   native.sh path     prints their directory: lib/*.a and include/
#   native.sh build    makes it when it is not there
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

compile() {
    local work=$1 faiss nng
    faiss=$(crate_source native faiss-sys)
    nng=$(crate_source native nng-c-sys)
    cmake_build "$DEPS_DIR/native" "$work" "$FINAL.partial" "$LOWEST_LEVEL" \
        "-DFAISS_SOURCE=$faiss/faiss" "-DNNG_SOURCE=$nng/nng" \
        "-DMBEDTLS_SOURCE=$(echo "$nng"/mbedtls-*)"
}

build_native() {
    [ ! -d "$FINAL" ] || return 0
    rm -rf "$FINAL.work" "$FINAL.partial"
    run_logged "FAISS and NNG" "$SHOAL_CACHE/logs/native-$KEY.log" compile "$FINAL.work"
    rm -rf "$FINAL.work"
    publish "$FINAL.partial" "$FINAL"
}

KEY=$(key_of 3 "$(compiler_version)" "$(cat "$DEPS_DIR"/native/{Cargo.lock,CMakeLists.txt,*.cpp})")
FINAL="$SHOAL_CACHE/native-$KEY"
case ${1:-} in
path) echo "$FINAL" ;;
build) [ -d "$FINAL" ] || with_lock "native-$KEY" build_native ;;
*) die "usage: native.sh path | build" ;;
esac
