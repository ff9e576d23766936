#!/usr/bin/env bash
# The programs for 64-bit ARM in build/arm64, and in build/arm64/packages their Debian packages and
# their wheel. It runs below deps/arm.sh.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export SHOAL_BUILD=$PWD/build/arm64

deps/install.sh
cmake --preset arm64 --log-level=WARNING
cmake --build --preset arm64 -j "${JOBS:-$(nproc)}"
packaging/deb.sh "$SHOAL_BUILD" shoal shoal-dbgsym
scripts/wheel.sh "$SHOAL_BUILD/packages"
