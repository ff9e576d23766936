#!/usr/bin/env bash
# Builds the programs with Vulkan in build/gpu, and holds what they compute on Mesa's software
# device against their results on the CPU. Further words go to pytest.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
deps/apt.sh apt_test_gpu.txt
deps/gpu.sh vulkan build
cmake --preset release -B build/gpu -DSHOAL_OUTPUT_DIR="$PWD/build/gpu" \
    -DSHOAL_GPU_BACKEND=vulkan --log-level=WARNING >/dev/null
cmake --build build/gpu -j "${JOBS:-$(nproc)}" --target shoald shoal shoal-extract
deps/models.sh build build/gpu/bin/shoal
SHOAL_BIN_DIR=$PWD/build/gpu/bin SHOAL_MODELS=$(deps/models.sh path) \
    exec "$(deps/venv.sh build tests/requirements.txt)/bin/python" -m pytest -q -rP \
    -p no:cacheprovider --rootdir tests/e2e tests/e2e/gpu "$@"
