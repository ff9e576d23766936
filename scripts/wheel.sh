#!/usr/bin/env bash
# Packs what `make release` has built as the Python package, in build/dist. It runs on every Linux
# with glibc 2.28 and a C++ runtime: all other libraries are in it. SHOAL_BUILD names another build
# tree. Below deps/arm.sh that is one for ARM, and the libraries come from the sysroot.
#
#   wheel.sh [FOLDER]    puts it there instead
set -euo pipefail
DIST=$(realpath -m "${1:-$(dirname "${BASH_SOURCE[0]}")/../build/dist}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
VENV=$(deps/venv.sh build python/wheel.txt)
export SHOAL_BUILD=${SHOAL_BUILD:-$PWD/build/release} PATH="$VENV/bin:$PATH"
[ -z "${SHOAL_CROSS:-}" ] || export _PYTHON_HOST_PLATFORM=linux-aarch64
if grep -qE '^SHOAL_GPU_BACKEND:.*=(vulkan|cuda)' "$SHOAL_BUILD/CMakeCache.txt"; then
    echo "[wheel] the Python package uses no GPU: run make GPU=off first" >&2
    exit 1
fi
PLAIN=$(mktemp -d)
trap 'rm -rf "$PLAIN"' EXIT

echo "[wheel] packing $SHOAL_BUILD"
# This first wheel is unpacked again at once, so it is not compressed.
pip wheel --quiet --disable-pip-version-check --no-deps --no-build-isolation -w "$PLAIN" \
    --config-settings=--build-option=--compression=stored .
echo "[wheel] adding the libraries that it needs, and their licences"
python scripts/wheel_bundle.py "$PLAIN"/shoal-*.whl "$DIST"
