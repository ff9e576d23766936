#!/usr/bin/env bash
# Sees to it that the compilers, CMake and cargo are there and new enough, before anything is built.
# What is missing is installed. What is too old is somebody's own choice and is left alone: the
# script ends with the line that brings a newer one.
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

CMAKE_MIN=3.24
CARGO_MIN=1.85
GET_CMAKE="pip install cmake"
GET_RUSTUP="curl --proto '=https' -sSf https://sh.rustup.rs | sh"

# version_of <program>: nothing if it is missing or does not run.
version_of() {
    "$1" --version 2>/dev/null | grep -m1 -oE '[0-9]+\.[0-9]+' | head -n 1 || true
}

# require <program> <least version> <the line that gets it>
require() {
    local has
    has=$(version_of "$1")
    [ -n "$has" ] || die "$1 is missing. Run: $3"
    printf '%s\n' "$2" "$has" | sort -CV || die "$1 $has is too old, $2 is needed. Run: $3"
}

# The Debian package with a cargo that is new enough, if there is one. In Debian 12 that is the one
# for building browsers.
cargo_package() {
    [ "${SHOAL_SKIP_APT:-0}" = 0 ] || return 0
    case $(cat /etc/debian_version 2>/dev/null) in
    12.*) echo cargo-web ;;
    1[3-9].*) echo cargo ;;
    esac
}

get_cargo() {
    if command -v rustup >/dev/null; then
        echo "rustup update stable && rustup default stable"
    elif [ -n "$(cargo_package)" ]; then
        echo "sudo apt-get install $(cargo_package)"
    else
        echo "$GET_RUSTUP"
    fi
}

# What cannot be mended here is told before any package is installed.
cargo=()
if command -v cargo >/dev/null || [ -z "$(cargo_package)" ]; then
    require cargo "$CARGO_MIN" "$(get_cargo)"
else
    cargo=("$(cargo_package)")
fi
! command -v cmake >/dev/null || require cmake "$CMAKE_MIN" "$GET_CMAKE"
"$DEPS_DIR/apt.sh" apt_tools.txt "${cargo[@]}"
require cargo "$CARGO_MIN" "$(get_cargo)"
require cmake "$CMAKE_MIN" "$GET_CMAKE"
