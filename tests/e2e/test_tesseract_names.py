"""Tesseract's library is found under the names that Fedora and RHEL give it. tests/packages has
Tesseract 4, and the places of the languages."""

import re
import subprocess

import pytest
import scans
from shoald import BIN, scaled


@pytest.mark.parametrize("name", ["libtesseract.so.5.5", "libtesseract.so.5.3.4"])
def test_a_scan_is_read_with_a_library_of_this_name(tmp_path, name):
    known = subprocess.check_output(["/sbin/ldconfig", "-p"], text=True)
    (tmp_path / name).symlink_to(re.search(r"libtesseract\.so\.5 .*=> (.*)", known)[1])
    (tmp_path / "libtesseract.so.5").touch()  # The loader gives this name up at an empty file.
    (tmp_path / "scan.png").write_bytes(scans.PICTURE)
    done = subprocess.run([BIN / "shoal-extract", tmp_path / "scan.png"], text=True, check=False,
                          env={"LD_LIBRARY_PATH": str(tmp_path)}, capture_output=True,
                          timeout=scaled(120))
    assert scans.PICTURE_SAYS in done.stdout, done.stderr
