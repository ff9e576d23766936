#!/usr/bin/env bash
# LMDB 0.9, from the Python package that lmdb.txt pins. Its files are Shoal's stored format, and
# shard/store/ reads their pages, so the system's version must not decide it.
#
#   lmdb.sh path     prints its directory: lib/liblmdb.a and include/
#   lmdb.sh build    makes it when it is not there
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# base/mem_sparse.h explains the replacement of calloc.
FLAGS=(-std=gnu17 -O2 -g1 -w -fPIC -fno-strict-aliasing -fstack-protector-strong
    -fvisibility=hidden -Dcalloc=mem_sparse_calloc)

compile() {
    local source=$FINAL.work/lib
    # LMDB_PURE keeps the package's setup.py from looking for `patch` while pip reads its version.
    LMDB_PURE=1 download_sdist "$DEPS_DIR/lmdb.txt" "$FINAL.work"
    tar -xf "$FINAL.work"/*.tar.gz -C "$FINAL.work" --strip-components=1
    mkdir -p "$FINAL.partial"/{lib,include}
    cd "$FINAL.partial"
    "$SHOAL_CC" ${SHOAL_CROSS:+"--sysroot=$SHOAL_SYSROOT"} "${FLAGS[@]}" -c "$source"/{mdb,midl}.c
    ar rcs lib/liblmdb.a mdb.o midl.o
    rm mdb.o midl.o
    cp "$source/lmdb.h" include
}

build_lmdb() {
    [ ! -d "$FINAL" ] || return 0
    rm -rf "$FINAL.partial" "$FINAL.work"
    run_logged LMDB "$SHOAL_CACHE/logs/lmdb-$KEY.log" compile
    rm -rf "$FINAL.work"
    publish "$FINAL.partial" "$FINAL"
}

KEY=$(key_of 1 "$(compiler_version)" "${FLAGS[@]}" "$(cat "$DEPS_DIR/lmdb.txt")")
FINAL="$SHOAL_CACHE/lmdb-$KEY"
case ${1:-} in
path) echo "$FINAL" ;;
build) [ -d "$FINAL" ] || with_lock "lmdb-$KEY" build_lmdb ;;
*) die "usage: lmdb.sh path | build" ;;
esac
