"""Where deps/tools.sh takes the tools and libraries from, on systems made of stand-ins. The real
package managers run in tests/packages/test_first_command.py."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
BASICS = """bash dirname grep head tail sort cat awk sed comm cut xargs mkdir mktemp ln rm touch
date env flock sha256sum basename sleep nproc stat cp mv"""
GOOD = {
    "cargo": "echo cargo 1.85.0",
    "cmake": "echo cmake version 3.22.1",
    "ninja": "echo 1.10.1",
    "pkg-config": "echo 0.29.2",
    "python3": "echo Python 3.9.2",
    # It cannot compile a program that includes one of $HEADERS.
    "c++": """[ "$1" != --version ] || { echo "c++ 10.2.1"; exit; }
        program=$(cat)
        for header in $HEADERS; do case $program in *"<$header>"*) exit 1 ;; esac; done""",
}
MICROMAMBA = """echo "$@" >"$HOME/micromamba.log"; mkdir -p "$4/bin"; cp "$HOME"/new/* "$4/bin" """
UBUNTU = {
    "id": "echo 0",
    "dpkg-query": "",
    "apt-get": 'echo "$@" >>"$HOME/apt.log"',
    "apt-cache": """case $1-$2 in
        pkgnames-*) printf '%s\\n' cargo-1.91 cargo-1.80 cargo-1.89-doc cargo-1.89 ;;
        policy-cargo) echo "  Candidate: 1.75.0+dfsg0" ;;
        policy-cargo-1*) echo "  Candidate: ${2#cargo-}.0+dfsg" ;;
        esac""",
}


def write_programs(folder, programs):
    folder.mkdir()
    for name, script in programs.items():
        if script is not None:
            (folder / name).write_text(f"#!/bin/sh\n{script}\n")
            (folder / name).chmod(0o755)


def provide(home, programs, missing_headers="", **variables):
    """Runs the script on a system with these programs, of which None is missing."""
    write_programs(home / "bin", GOOD | programs)
    write_programs(home / "new", {name: GOOD[name] for name in ("cargo", "cmake")})
    for name in BASICS.split():
        (home / "bin" / name).symlink_to(shutil.which(name))
    env = {"PATH": home / "bin", "HOME": home, "HEADERS": missing_headers, **variables}
    command = [ROOT / "deps/tools.sh"]
    return subprocess.run(command, env=env, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("programs", [{}, {"cargo": "echo cargo 1.100.0", "cmake": "echo 4.1"}])
def test_a_system_that_has_everything_needs_no_package_manager(tmp_path, programs):
    done = provide(tmp_path, programs)
    assert (done.returncode, done.stderr) == (0, "")


def test_one_message_names_all_that_is_missing_or_old(tmp_path):
    programs = {"cargo": "echo cargo 1.9.0", "cmake": None, "python3": "echo Python 3.6.8"}
    done = provide(tmp_path, programs, "zstd.h gumbo.h")
    assert done.returncode == 1 and "micromamba or conda" in done.stderr
    assert [line.strip() for line in done.stderr.splitlines() if line.startswith(" ")] == [
        "cargo 1.85 or later (this is 1.9)",
        "cmake 3.22 or later",
        "python3 3.9 or later (this is 3.6)",
        "gumbo.h with -lgumbo (Debian: libgumbo-dev)",
        "zstd.h with -lzstd (Debian: libzstd-dev)",
    ]


def test_a_user_whom_sudo_refuses_gets_the_message_too(tmp_path):
    done = provide(tmp_path, UBUNTU | {"id": "echo 1000", "sudo": "exit 1"}, "zstd.h")
    assert done.returncode == 1 and "(Debian: libzstd-dev)" in done.stderr
    assert not (tmp_path / "apt.log").exists()


def test_only_the_old_tool_comes_from_conda_forge(tmp_path):
    done = provide(tmp_path, {"cmake": "echo cmake version 3.18.4", "micromamba": MICROMAMBA})
    assert done.returncode == 0, done.stderr
    asked = (tmp_path / "micromamba.log").read_text()
    assert asked.endswith("--override-channels -c conda-forge cmake\n")
    assert not (tmp_path / ".cache/shoal/tools/bin/cargo").exists()


def test_ubuntu_gets_the_oldest_cargo_that_is_new_enough(tmp_path):
    provide(tmp_path, UBUNTU | {"cargo": None})
    installed = (tmp_path / "apt.log").read_text().split()
    assert [name for name in installed if name.startswith("cargo")] == ["cargo-1.89"]
    link = tmp_path / ".cache/shoal/tools/bin/cargo"
    assert link.readlink() == Path("/usr/lib/rust-1.89/bin/cargo")


def test_the_probe_finds_what_does_not_compile_or_link_and_forgets_a_success(tmp_path):
    """This is the real compiler, with a list of libraries of the test's own."""
    for name in "probe.sh", "lib.sh", "plan.sh":
        shutil.copy(ROOT / "deps" / name, tmp_path)
    env = os.environ | {"SHOAL_CACHE": str(tmp_path / "cache"), "CPATH": str(tmp_path)}
    header = tmp_path / "own.h"
    header.write_text('extern "C" double cbrt(double); extern "C" void too_new();')

    def probe(*rows):
        (tmp_path / "packages.txt").write_text("".join(f"package {row}\n" for row in rows))
        return subprocess.check_output([tmp_path / "probe.sh"], env=env, text=True).splitlines()

    good = "own.h -lm:cbrt"
    assert probe(good, "absent.h -lm:cbrt", "own.h -labsent:cbrt", "own.h -lc:too_new") == [
        "absent.h with -lm", "own.h with -labsent", "own.h with -lc"]
    assert probe(good) == []
    header.write_text("#error another API")
    assert probe(good) == ["own.h with -lm"]


@pytest.mark.parametrize("core", ["ON", "OFF"])
def test_only_the_whole_product_installs_the_packages_for_documents(tmp_path, core):
    provide(tmp_path, UBUNTU, SHOAL_CORE=core)
    installed = set((tmp_path / "apt.log").read_text().split())
    for_documents = {"libgumbo-dev", "libsqlite3-dev", "libexpat1-dev", "tesseract-ocr"}
    assert "libzstd-dev" in installed
    assert installed & for_documents == (set() if core == "ON" else for_documents)
