#!/usr/bin/env bash
# What is installed from a build: a tree below DESTDIR that runs where it lies, from which other
# projects take libshoal by CMake and by pkg-config.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
build=$(dirname "${SHOAL_TEST_DIR:?below the build directory}")
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

fail() {
    echo "install: $*" >&2
    exit 1
}

# asks <program>: whether it runs at all; without words it says what it wants.
asks() {
    local said
    said=$("$1" 2>&1) || true
    [[ $said == "usage: ask"* ]]
}

# Without the models: half a gigabyte, which packages leave out too.
DESTDIR="$dir/stage" cmake --install "$build" --prefix /usr --component Unspecified >"$dir/log"
prefix="$dir/stage/usr"
[ "$(ls "$dir/stage")" = usr ] || fail "files beside the prefix: $(ls "$dir/stage")"
"$prefix/bin/shoald" --version | grep -q '^shoald [0-9]' || fail "shoald does not run"
"$prefix/bin/shoal" --url "file://$dir/data" --dim 3 collection create notes >/dev/null ||
    fail "shoal does not run"

# A sanitizer in the library wants its runtime in the program, too.
library=$(find "$prefix" -name libshoal.so)
sanitize=$(nm -D --undefined-only "$library" | sed -nE 's/.*__(a|t)san_init.*/\1/p')
flags=
[ "$sanitize" != a ] || flags=-fsanitize=address
[ "$sanitize" != t ] || flags=-fsanitize=thread

mkdir "$dir/consumer"
cp "$here/../packages/consumer/ask.c" "$dir/consumer"
cat >"$dir/consumer/CMakeLists.txt" <<'CMAKE'
cmake_minimum_required(VERSION 3.22)
project(consumer LANGUAGES C)
find_package(shoal 0.1 REQUIRED) # as a program for the first release asks
add_executable(ask ask.c)
target_link_libraries(ask PRIVATE shoal::shoal)
CMAKE
cmake -S "$dir/consumer" -B "$dir/build" "-DCMAKE_PREFIX_PATH=$prefix" "-DCMAKE_C_FLAGS=$flags" \
    >>"$dir/log" && cmake --build "$dir/build" >>"$dir/log" || fail "$(tail -n 20 "$dir/log")"
asks "$dir/build/ask" || fail "a program by find_package does not run"

packages=$(dirname "$(find "$prefix" -name shoal.pc)")
# shellcheck disable=SC2046 # the flags are words
cc $flags "$dir/consumer/ask.c" $(PKG_CONFIG_PATH="$packages" pkg-config --cflags --libs shoal) \
    -Wl,-rpath,"$(dirname "$packages")" -o "$dir/ask" || fail "pkg-config's flags do not do"
asks "$dir/ask" || fail "a program by pkg-config does not run"
echo "install: ok"
