#!/usr/bin/env bash
# Compiles and links one program against all libraries of packages.txt, and prints a line for each
# that is missing, broken or too old. The compiler's messages go to logs/probe.log of the cache.
# A success is remembered until one of the files that the compiler or the linker read has changed.
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# link <rows>: Fedora keeps OpenBLAS's headers in a directory.
link() {
    local flags
    mapfile -t flags < <(awk '{ sub(/:.*/, "", $3); gsub(/,/, "\n", $3); print $3 }' <<<"$1")
    awk '{ print "#if __has_include(<openblas/" $2 ">)\n#include <openblas/" $2 ">"
           print "#else\n#include <" $2 ">\n#endif"
           sub(/^[^:]*:/, "", $3); print "auto used" NR " = &" $3 ";" }
         END { print "int main() {}" }' <<<"$1" |
        "$SHOAL_CXX" ${SHOAL_CROSS:+"--sysroot=$SHOAL_SYSROOT"} -std=c++17 -w -x c++ - \
            -MD -MF "$WORK/headers" -o "$WORK/probe" -Wl,--trace,--allow-shlib-undefined \
            "${flags[@]}" >"$WORK/libraries" 2>>"$LOG"
}

# Reads the names of files, and prints each with its size and time.
describe() {
    xargs -r -d '\n' stat -Lc '%s %Y %n' 2>/dev/null || true
}

ROWS=$(needed_packages "$DEPS_DIR/packages.txt" | awk '$3 ~ /:/')
LOG=$SHOAL_CACHE/logs/probe.log
PASSED=$SHOAL_CACHE/steps/probe-$(key_of "$ROWS" "$(type -P "$SHOAL_CXX")" "${SHOAL_SYSROOT:-}")
[ ! -s "$PASSED" ] || [ "$(cut -d' ' -f3- "$PASSED" | describe)" != "$(<"$PASSED")" ] || exit 0

WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
mkdir -p "$SHOAL_CACHE"/{logs,steps}
: >"$LOG"
if link "$ROWS"; then
    grep -sohE '/[^ ()]+' "$WORK"/{headers,libraries} | sort -u | describe >"$PASSED.$$" || true
    mv "$PASSED.$$" "$PASSED"
    exit
fi
while read -r row; do
    link "$row" || awk '{ sub(/:.*/, "", $3); print $2 " with " $3 }' <<<"$row"
done <<<"$ROWS" | grep . || echo "libraries that link together, as each does alone"
