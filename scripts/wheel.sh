#!/usr/bin/env bash
# The Python package in build/dist, for every x86-64 Linux whose C and C++ libraries are as new as
# this one's: all other libraries are in it. SHOAL_BUILD names another build tree than the portable.
# Below deps/arm.sh that is one for ARM, and the libraries come from the sysroot.
#
#   wheel.sh [FOLDER]    puts it there instead
set -euo pipefail
DIST=$(realpath -m "${1:-$(dirname "${BASH_SOURCE[0]}")/../build/dist}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
VENV=$(deps/venv.sh build python/wheel.txt)
if [ -z "${SHOAL_BUILD:-}" ]; then
    echo "[wheel] building for every x86-64 host; the first time this takes minutes"
    make portable
    export SHOAL_BUILD=$PWD/build/portable
fi
export PATH="$VENV/bin:$PATH"
[ -z "${SHOAL_CROSS:-}" ] || export _PYTHON_HOST_PLATFORM=linux-aarch64
rm -rf build/wheel
echo "[wheel] packing $SHOAL_BUILD"
pip wheel --quiet --disable-pip-version-check --no-deps --no-build-isolation -w build/wheel .
echo "[wheel] adding the libraries that it needs, and their licences"
python scripts/wheel_bundle.py build/wheel/shoal-*.whl "$DIST"
