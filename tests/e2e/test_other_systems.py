"""macOS and Windows are told to build the image, and their clones can do so.
tests/packages/test_image.py builds it."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
ADVICE = 'On macOS and Windows, run "docker build -t shoal ."'


def run(*command, **variables):
    return subprocess.run(command, env=os.environ | variables, cwd=ROOT, capture_output=True,
                          text=True, check=False)  # fmt: skip


@pytest.mark.parametrize("system", ["echo Darwin", "echo MINGW64_NT-10.0", "exit 127"])
def test_make_names_the_image(tmp_path, system):
    (tmp_path / "uname").write_text(f"#!/bin/sh\n{system}\n")
    (tmp_path / "uname").chmod(0o755)
    done = run("make", "ask", PATH=f"{tmp_path}:{os.environ['PATH']}")
    assert done.returncode == 2 and ADVICE in done.stderr and done.stderr.count("\n") == 1


@pytest.mark.parametrize("system", ["darwin24", "msys", "cygwin"])
@pytest.mark.parametrize("script", ["scripts/build.sh missing", "deps/install.sh cache"])
def test_the_scripts_name_the_image(system, script):
    done = run(*script.split(), OSTYPE=system)
    assert done.returncode == 1 and ADVICE in done.stderr and done.stderr.count("\n") == 1


def test_pip_names_the_image(tmp_path):
    script = ("import runpy, setuptools, sys, sysconfig; sysconfig.get_config_vars(); "
              "sys.platform = 'win32'; runpy.run_path('setup.py')")
    done = run(sys.executable, "-c", script, "-q", "build_py", "--build-lib", tmp_path,
               SHOAL_BUILD=str(tmp_path))  # fmt: skip
    assert done.returncode == 1 and ADVICE in done.stderr


def test_a_clone_on_windows_has_the_same_scripts():
    def checked_out(autocrlf):
        command = ["git", "-c", f"core.autocrlf={autocrlf}", "cat-file", "--filters"]
        return subprocess.check_output([*command, "HEAD:deps/lib.sh"], cwd=ROOT)

    assert checked_out("true") == checked_out("false")


def test_every_file_can_be_checked_out_on_macos_and_windows():
    names = run("git", "ls-files", "-z").stdout.lower().split("\0")
    assert len(names) == len(set(names)) > 1000
    reserved = re.compile(r'(^|/)(aux|con|nul|prn|com\d|lpt\d)($|[./])|[:*?"<>|\\]')
    assert [name for name in names if reserved.search(name)] == []


def test_the_image_from_source_is_set_up_like_the_one_from_packages():
    def settings(text):
        lines = re.sub(r"\\\n\s*|--mount=\S+", "", text).splitlines()
        return {line for line in lines if line and not line.startswith(("#", "FROM"))}

    from_packages = settings((ROOT / "packaging/container/Containerfile").read_text())
    images = (ROOT / "Dockerfile").read_text().split(" AS server\n")[1]
    whole = re.sub(r"FROM server AS core\n.*?\n\n", "", images, flags=re.DOTALL)
    assert settings(whole) == from_packages
    assert any(" rclone " in line for line in from_packages)
