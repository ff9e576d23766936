"""The pinned crates build with the oldest cargo that deps/tools.sh takes, which is Debian 13's."""

import json
import re
import subprocess

import pytest
from python_package import ROOT

LOCKS = sorted(ROOT.glob("deps/*/Cargo.lock"))


def numbers(version):
    return [int(part) for part in version.split(".")[:2]]


@pytest.mark.parametrize("lock", LOCKS, ids=lambda lock: lock.parent.name)
def test_no_crate_needs_a_newer_compiler(lock):
    oldest = re.search(r"^CARGO_MIN=(.+)$", (ROOT / "deps/tools.sh").read_text(), re.MULTILINE)[1]
    listed = subprocess.check_output(["cargo", "metadata", "--locked", "--format-version", "1"],
                                     cwd=lock.parent)
    needs = {p["name"]: p["rust_version"] for p in json.loads(listed)["packages"]}
    assert {name: v for name, v in needs.items() if v and numbers(v) > numbers(oldest)} == {}
