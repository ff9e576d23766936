"""These tests use what the end-to-end tests have. scripts/test_arm.sh runs them."""

import os
import pathlib
import sys

ROOT = pathlib.Path(__file__).parents[2]
sys.path.insert(0, str(ROOT / "tests/e2e"))
os.environ.setdefault("SHOAL_BIN_DIR", str(ROOT / "build/bin"))
os.environ.setdefault("SHOAL_TEST_SLOWDOWN", "20")
