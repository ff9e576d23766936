"""Where deps/tools.sh takes the tools and libraries from, on systems made of stand-ins. The real
package managers run in tests/packages/test_first_command.py."""

import os
import shutil
import subprocess
from pathlib import Path

import needs
import pytest

ROOT = Path(__file__).parents[2]
BASICS = """bash dirname grep head tail sort cat awk sed comm cut xargs mkdir mktemp ln rm touch
date env flock sha256sum basename sleep nproc stat cp mv"""
GOOD = {
    "cargo": "echo cargo 1.100.0",
    "cmake": "echo cmake version 4.4.0",
    "ninja": "echo 1.10.1",
    "pkg-config": "echo 0.29.2",
    "python3": "echo Python 3.14.0",
    # It cannot compile a program that includes one of $HEADERS.
    "c++": """[ "$1" != --version ] || { echo "c++ 16.1.0"; exit; }
        program=$(cat)
        for header in $HEADERS; do case $program in *"<$header>"*) exit 1 ;; esac; done""",
}
MICROMAMBA = """echo "$@" >"$HOME/micromamba.log"; mkdir -p "$4/bin"; cp "$HOME"/new/* "$4/bin" """
UBUNTU = {
    "id": "echo 0",
    "dpkg-query": "",
    "apt-get": 'echo "$@" >>"$HOME/apt.log"',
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
    write_programs(home / "new", {"cmake": GOOD["cmake"]})
    for name in BASICS.split():
        (home / "bin" / name).symlink_to(shutil.which(name))
    env = {"PATH": home / "bin", "HOME": home, "HEADERS": missing_headers, **variables}
    command = [ROOT / "deps/tools.sh"]
    return subprocess.run(command, env=env, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("programs", [{}, {"cargo": "echo cargo 1.101.0", "cmake": "echo 4.10"}])
def test_a_system_that_has_everything_needs_no_package_manager(tmp_path, programs):
    done = provide(tmp_path, programs)
    assert (done.returncode, done.stderr) == (0, "")


def test_one_message_names_all_that_is_missing_or_old(tmp_path):
    programs = {"cargo": "echo cargo 1.9.0", "cmake": None, "python3": "echo Python 3.6.8"}
    done = provide(tmp_path, programs, "zstd.h gumbo.h")
    assert done.returncode == 1 and "micromamba or conda" in done.stderr
    assert [line.strip() for line in done.stderr.splitlines() if line.startswith(" ")] == [
        "cargo 1.100 or later (this is 1.9)",
        "cmake 4.4 or later",
        "python3 3.14 or later (this is 3.6)",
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
    assert asked.endswith("--override-channels -c conda-forge cmake>=4.4\n")
    assert not (tmp_path / ".cache/shoal/tools/bin/c++").exists()


def test_conda_forge_is_not_asked_while_cargo_is_too_old(tmp_path):
    done = provide(tmp_path, {"cargo": "echo cargo 1.85.0", "micromamba": MICROMAMBA})
    assert done.returncode == 1 and "rustup" in done.stderr
    assert not (tmp_path / "micromamba.log").exists()


def installs(home):
    lines = [line.split() for line in (home / "apt.log").read_text().splitlines()]
    assert all("--no-remove" in line for line in lines if "install" in line)
    return [line[line.index("--no-install-recommends") + 1:] for line in lines if "install" in line]


USED = UBUNTU | {"curl": "", "tesseract": ""}


def test_a_library_of_another_package_is_not_installed_again(tmp_path):
    """dpkg knows none of the packages, but the compiler finds all libraries except one."""
    provide(tmp_path, USED, "zstd.h")
    assert [set(named) - {"ca-certificates"} for named in installs(tmp_path)] == [{"libzstd-dev"}]


def test_a_dead_source_and_a_conflict_hold_up_no_other_package(tmp_path):
    apt = """echo "$@" >>"$HOME/apt.log"
        case $* in *update*|*libcurl4*) exit 100 ;; *libzstd*) touch "$HOME/zstd.h" ;; esac"""
    cxx = f'[ ! -e "$HOME/zstd.h" ] || HEADERS=curl/curl.h\n{GOOD["c++"]}'
    done = provide(tmp_path, USED | {"apt-get": apt, "c++": cxx}, "curl/curl.h zstd.h")
    assert ["libzstd-dev"] in installs(tmp_path)
    refusal = done.stderr.partition("cannot be built without")[2]
    assert done.returncode == 1 and "libcurl4-openssl-dev" in refusal and "zstd" not in refusal


def test_an_optional_package_that_cannot_be_had_stops_nothing(tmp_path):
    done = provide(tmp_path, USED | {"apt-get": "exit 100", "tesseract": None})
    assert done.returncode == 0 and "tesseract-ocr" in done.stderr.splitlines()[-1]


@pytest.mark.parametrize("system, outcome", [("debian", pytest.fail), ("ubuntu", pytest.skip)])
def test_only_debian_must_have_the_tools_of_the_tests(tmp_path, monkeypatch, system, outcome):
    (tmp_path / "os-release").write_text(f"ID={system}\nID_LIKE=debian\n")
    monkeypatch.setattr(needs, "OS_RELEASE", tmp_path / "os-release")
    with pytest.raises(BaseException, match="is not installed") as raised:
        needs.need_program("no-such-program")
    assert raised.type is outcome.Exception


def test_the_probe_finds_what_does_not_compile_or_link_and_forgets_a_success(tmp_path):
    """This is the real compiler, with a list of libraries of the test's own."""
    shutil.copy(ROOT / ".python-version", tmp_path)
    tmp_path /= "deps"
    tmp_path.mkdir()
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
    provide(tmp_path, UBUNTU, "zstd.h gumbo.h sqlite3.h expat.h", SHOAL_CORE=core)
    installed = set((tmp_path / "apt.log").read_text().split())
    for_documents = {"libgumbo-dev", "libsqlite3-dev", "libexpat1-dev", "tesseract-ocr"}
    assert "libzstd-dev" in installed
    assert installed & for_documents == (set() if core == "ON" else for_documents)
