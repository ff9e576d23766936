"""These tests use what the end-to-end tests have. They pack the tree that `make release` builds, or
the one that SHOAL_BUILD names."""

import os
import pathlib
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).parents[2]
sys.path.insert(0, str(ROOT / "tests/e2e"))
os.environ.setdefault("SHOAL_BIN_DIR", str(ROOT / "build/bin"))


@pytest.fixture(scope="session")
def build():
    if os.environ.get("SHOAL_BUILD"):
        return pathlib.Path(os.environ["SHOAL_BUILD"]).resolve()
    subprocess.run(["make", "release"], cwd=ROOT, check=True)
    return ROOT / "build/release"


@pytest.fixture(scope="session")
def wheel(build, tmp_path_factory):
    folder = tmp_path_factory.mktemp("dist")
    (folder / "shoal-0.0.1-py3-none-any.whl").touch()  # The new wheel must replace this one.
    subprocess.run([ROOT / "scripts/wheel.sh", folder], check=True,
                   env={**os.environ, "SHOAL_BUILD": str(build)})
    (made,) = folder.iterdir()
    return made
