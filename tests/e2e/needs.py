"""What a test needs of the system. On Debian `make test` has installed it, so its lack is a
failure. Another system may be unable to have it, and skips the test."""

import shutil
from pathlib import Path

import pytest

OS_RELEASE = Path("/etc/os-release")


def need_program(*names: str) -> str:
    """Returns the path of the first that is installed."""
    for name in names:
        if found := shutil.which(name):
            return found
    reason = f"{names[0]} is not installed"
    if OS_RELEASE.exists() and "ID=debian" in OS_RELEASE.read_text().splitlines():
        pytest.fail(reason)
    pytest.skip(reason)
