#!/usr/bin/env bash
# Runs the end-to-end and Python tests of the releases, unchanged from git, against this build and
# this Python package. tests/released.txt lists those that may fail.
#
#   test_released.sh                              all tests of all releases
#   test_released.sh 49a14de0                     all tests of one release
#   test_released.sh b66db40e test_cli.sh test_ask.py::test_name     these files or tests
#   test_released.sh b66db40e test_ask.py -k cite                    other words go to pytest
#
# It builds nothing: run `make` first. JOBS files run at a time, by default one for each core. The
# seed is SHOAL_TEST_SEED, or 1. The output of the tests is kept in build/released/COMMIT.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
exec python3 -B scripts/released.py "$@"
