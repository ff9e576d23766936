#!/usr/bin/env bash
# A face: a crate beside this script behind C functions.
#
#   face.sh <crate> path     prints its directory in the cache
#   face.sh <crate> build    makes it when it is not there
#   face.sh <crate> <file>   the same, and puts the archive there
#
# The archive is one object whose only names are the face's own, so that several faces, each with
# its copy of Rust's library, can be in one program.
#
# The raft face is declared and documented in shard/log/raft_face.h.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

[ $# -eq 2 ] && [ -f "$DEPS_DIR/$1/Cargo.toml" ] || die "usage: face.sh CRATE path | build | FILE"
CRATE=$1
mapfile -t NAMES < <(grep -ohP 'extern "C" fn \K\w+(?=\()' "$DEPS_DIR/$CRATE"/src/*.rs)

build_face() {
    [ ! -d "$FINAL" ] || return 0
    run_logged "$CRATE (Rust)" "$SHOAL_CACHE/logs/$CRATE.log" compile_face
}

compile_face() {
    local archive="$SHOAL_CACHE/cargo-$CRATE/release/libshoal_$CRATE.a"
    (cd "$DEPS_DIR/$CRATE" && ZSTD_SYS_USE_PKG_CONFIG=1 \
        CARGO_TARGET_DIR="$SHOAL_CACHE/cargo-$CRATE" CARGO_TERM_COLOR=never \
        cargo build --release --locked)
    rm -rf "$FINAL.partial"
    mkdir -p "$FINAL.partial"
    cd "$FINAL.partial"
    # Groups are resolved here, or the linker would merge those of several copies by their names.
    local merge=(ld -r --force-group-allocation "${NAMES[@]/#/--undefined=}" "$archive" -o whole.o)
    "${merge[@]}" --gc-sections
    # binutils 2.35 can damage the unwind tables when it drops unused code. That code then stays.
    [[ $(ld -shared --eh-frame-hdr whole.o -o probe.so 2>&1) != *.eh_frame* ]] || "${merge[@]}"
    # Bitcode that Rust's library carries makes binutils' LLVM plugin fail.
    objcopy --strip-unneeded --remove-section=.llvmbc --remove-section=.llvmcmd \
        "${NAMES[@]/#/--keep-global-symbol=}" whole.o face.o
    ar rcs "libshoal_${CRATE}_face.a" face.o
    rm -f whole.o face.o probe.so
    publish "$FINAL.partial" "$FINAL"
}

KEY=$(key_of 2 "$(cargo --version || true)" "$(cat "$DEPS_DIR/face.sh")" \
    "$(find "$DEPS_DIR/$CRATE" -type f -print0 | LC_ALL=C sort -z | xargs -0 cat)")
FINAL="$SHOAL_CACHE/$CRATE-$KEY"
if [ "$2" = path ]; then
    echo "$FINAL"
    exit
fi
[ -d "$FINAL" ] || with_lock "$CRATE" build_face
if [ "$2" != build ]; then
    mkdir -p "$(dirname "$2")"
    cp "$FINAL/libshoal_${CRATE}_face.a" "$2.partial"
    mv "$2.partial" "$2"
fi
