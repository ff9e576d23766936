#!/usr/bin/env bash
# Runs what `make arm` has built under QEMU: the kernels for NEON against those in plain C, and the
# tests of tests/arm with the packages. That says nothing of their speed.
#
#   test_arm.sh [OPTION OF PYTEST]...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
VENV=$(deps/venv.sh build tests/requirements.txt)
SHOAL_SYSROOT=$(deps/arm.sh printenv SHOAL_SYSROOT)
export SHOAL_SYSROOT
OUT=$PWD/build/arm64

compile() {
    aarch64-linux-gnu-gcc --sysroot="$SHOAL_SYSROOT" -std=c2x -O2 -D_GNU_SOURCE -I. \
        -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Werror "$@" \
        "$OUT/base/libshoal_base.a" -Wl,--gc-sections -lm
}
compile -o "$OUT/kernels" tests/arm/kernels.c "$OUT/index/libshoal_index.a"
compile -o "$OUT/tiles" tests/arm/tiles.c "$OUT/slm/libshoal_slm.a"
compile -o "$OUT/page_size.so" -shared -fPIC tests/e2e/page_size.c

# Shoal's programs start each other, so the kernel must know QEMU as the interpreter of ARM's
# programs. It is told so in a namespace of this test alone, which takes Linux 6.7. The CPU is the
# oldest kind unless a test names another, and a program may be started without any environment.
cat >"$OUT/emulate" <<END
#!/bin/sh
exec $(command -v qemu-aarch64) -L "$SHOAL_SYSROOT" -cpu "\${QEMU_CPU:-cortex-a72}" "\$@"
END
chmod +x "$OUT/emulate"
# The number of the machine stands at byte 18 of an ELF file.
export RULE=":arm64:M:18:\\xb7\\x00::$OUT/emulate:"
# shellcheck disable=SC2016 # the inner shell expands them
exec unshare --map-root-user --mount bash -ec '
    mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    printf %s "$RULE" >/proc/sys/fs/binfmt_misc/register
    exec "$@"' - "$VENV/bin/python" -m pytest -q -rs -p no:cacheprovider tests/arm "$@"
