#!/usr/bin/env bash
# Runs a command in the environment of the cross build for 64-bit ARM. In it the scripts beside this
# one, CMake, cargo and dpkg's tools work for ARM, and keep what they build in arm64/ of the cache.
# It first installs the cross compiler, the sysroot and Rust's library for ARM if they are missing.
#
#   arm.sh COMMAND [ARGUMENT]...
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

[ $# -gt 0 ] || die "usage: arm.sh COMMAND [ARGUMENT]..."
[ -z "$SHOAL_CROSS" ] || exec "$@"

"$DEPS_DIR/tools.sh"
"$DEPS_DIR/apt.sh" apt_arm.txt

export SHOAL_CROSS=aarch64-linux-gnu
export SHOAL_CC=$SHOAL_CROSS-gcc SHOAL_CXX=$SHOAL_CROSS-g++
export SHOAL_CACHE=$SHOAL_CACHE/arm64
"$DEPS_DIR/sysroot.sh" build
SHOAL_SYSROOT=$("$DEPS_DIR/sysroot.sh" path)
export SHOAL_SYSROOT
export CMAKE_TOOLCHAIN_FILE=$DEPS_DIR/../cmake/arm64.cmake

export CARGO_BUILD_TARGET=aarch64-unknown-linux-gnu
export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=$SHOAL_CC
export PKG_CONFIG_SYSROOT_DIR=$SHOAL_SYSROOT
export PKG_CONFIG_LIBDIR=$SHOAL_SYSROOT/usr/lib/$SHOAL_CROSS/pkgconfig
if [ ! -d "$(rustc --print target-libdir --target "$CARGO_BUILD_TARGET")" ]; then
    command -v rustup >/dev/null || die "install Rust's standard library for $CARGO_BUILD_TARGET"
    rustup target add "$CARGO_BUILD_TARGET"
fi

exec "$@"
