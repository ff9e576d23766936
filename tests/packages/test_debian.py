"""The Debian packages as their users get them: unpacked anywhere, and installed, upgraded, removed
and purged by apt in a fresh Debian 12 and 13, under systemd. Each answers a question from a folder
of documents.

The Debian runs in a container, so this needs root."""

import os
import pathlib
import re
import subprocess
import time

import pytest
import roots

ROOT = pathlib.Path(__file__).parents[2]
PACKAGES = ROOT / "build/packages"
CONFIG = "etc/shoal/shoald.conf"
# What a user does with a server: a folder, a question.
QUESTION = r"""
cd
mkdir -p notes
echo "The lighthouse keeper of Skerry Point is called Maren Holt. She keeps three goats." \
    >notes/skerry.txt
"$SHOAL" ingest notes notes
"$SHOAL" ask notes "What is the lighthouse keeper called?" >answer
cat answer
"""
# The server takes free ports and says which.
SERVER = r"""
cd
mkfifo ready
"$SHOALD" --data data --http 127.0.0.1:0 --nng tcp://127.0.0.1:0 >ready 2>log &
server=$!
trap 'kill $server; wait $server || cat log >&2' EXIT
read -r line <ready || { cat log >&2; exit 1; }
SHOALC_URL=shoal://$(expr "$line" : '.*nng=tcp://\([^ ]*\)')
export SHOALC_URL
"""


def run(*command, check=True, **more):
    done = subprocess.run([str(word) for word in command], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False, **more)
    assert done.returncode == 0 or not check, f"{command}\n{done.stdout}"
    return done.stdout


@pytest.fixture(scope="module")
def packages(build):
    """By name."""
    run("deps/apt.sh", "apt_packages.txt", cwd=ROOT)
    run("cmake", "--build", build, "--target", "core")
    run("packaging/deb.sh", build, cwd=ROOT)
    run("packaging/deb.sh", build, "shoal-core", cwd=ROOT)
    return {deb.name.split("_")[0]: deb for deb in PACKAGES.glob("*.deb")}


def check_answer(printed):
    assert "Maren Holt" in printed and "skerry.txt, line 1" in printed, printed


def test_unpacked_packages_answer(packages, tmp_path):
    for name in ("shoal", "shoal-models"):
        run("dpkg-deb", "-x", packages[name], tmp_path / "unpacked")
    home = tmp_path / "home"
    home.mkdir()
    programs = tmp_path / "unpacked/usr/bin"
    env = {"HOME": str(home), "PATH": os.environ["PATH"], "SHOALD": str(programs / "shoald"),
           "SHOAL": str(programs / "shoal")}
    check_answer(run("sh", "-euc", SERVER + QUESTION, env=env))
    for page in ("man1/shoal.1.gz", "man8/shoald.8.gz"):
        shown = run("man", "--warnings", "-l", tmp_path / "unpacked/usr/share/man" / page,
                    env={**env, "MANWIDTH": "100"})
        assert "DESCRIPTION" in shown and "warning" not in shown


def test_lintian_finds_nothing(packages):
    run("lintian", "--fail-on", "error,warning", *packages.values())


class Debian:
    """A Debian that runs in a container of systemd's, with a network of its own."""

    def __init__(self, root):
        self.root = root
        self.container = self.first = None

    def prepare(self, *debs):
        """Has what the packages need, so that apt can install them without a network."""
        run("cp", *debs, self.root / "srv")
        run("cp", "/etc/resolv.conf", self.root / "etc")
        self.run("apt-get", "update", before=True)
        self.run("apt-get", "install", "-y", "--download-only", *self.names(debs), before=True)

    @staticmethod
    def names(debs):
        return [f"/srv/{deb.name}" for deb in debs]

    def __enter__(self):
        self.container = subprocess.Popen(
            ["systemd-nspawn", "--quiet", "--directory", self.root, "--boot", "--private-network",
             "--register=no", "--keep-unit", "--link-journal=no", "--resolv-conf=off"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        deadline = time.monotonic() + 120
        while self.first is None:
            assert time.monotonic() < deadline and self.container.poll() is None
            self.first = run("pgrep", "-P", self.container.pid, check=False).strip() or None
            time.sleep(0.1)
        while subprocess.run(self.within("systemctl", "is-system-running", "--wait"), check=False,
                             capture_output=True).returncode != 0:
            assert time.monotonic() < deadline, self.run("systemctl", "--failed")
            time.sleep(0.1)
        return self

    def __exit__(self, *_):
        self.run("systemctl", "--no-block", "poweroff")
        self.container.wait(timeout=120)

    def within(self, *command, before=False):
        there = ["chroot", self.root] if before else ["nsenter", "--target", self.first, "--all"]
        return [*there, "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/srv",
                "DEBIAN_FRONTEND=noninteractive", *command]

    def run(self, *command, before=False):
        return run(*self.within(*command, before=before))

    def install(self, *debs):
        """As unattended upgrades do: where dpkg would ask, a changed configuration stays."""
        return self.run("apt-get", "install", "-y", "-o", "Dpkg::Options::=--force-confold",
                        *self.names(debs))

    def ask(self):
        """The service's answer. The models are loaded while it runs already."""
        return self.run("SHOAL=shoal", "sh", "-euc", QUESTION)


@pytest.fixture(params=["bookworm", "trixie"])
def debian(request, packages, tmp_path):
    root = tmp_path / "root"
    run("cp", "-a", roots.debian(request.param, "dbus", "systemd"), root)
    made = Debian(root)
    made.prepare(packages["shoal"], packages["shoal-models"])
    with made:
        yield made


def newer(deb, folder):
    """The same package with a higher version and another default configuration."""
    run("dpkg-deb", "-R", deb, folder)
    control = folder / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^(Version: .*)$", r"\1.1", control.read_text()))
    with (folder / CONFIG).open("a") as config:
        config.write("# A newer default.\n")
    (folder / "DEBIAN/md5sums").unlink()
    out = folder.with_suffix(".deb")
    run("dpkg-deb", "-Znone", "--root-owner-group", "-b", folder, out)
    return out


def test_a_service_is_installed_upgraded_removed_and_purged(packages, debian, tmp_path):
    data = debian.root / "var/lib/shoal"
    config = debian.root / CONFIG
    debian.install(packages["shoal"], packages["shoal-models"])
    assert debian.run("systemctl", "is-active", "shoald").strip() == "active"
    check_answer(debian.ask())
    assert debian.run("stat", "-c", "%U:%G %a", "/var/lib/shoal", f"/{CONFIG}").split() == [
        "shoal:shoal", "750", "root:shoal", "640"]

    # New options by a reload; an upgrade keeps what the administrator has changed.
    process = debian.run("systemctl", "show", "-P", "MainPID", "shoald")
    with config.open("a") as more:
        more.write("log-level = warn\n")
    changed = config.read_text()
    debian.run("systemctl", "reload", "shoald")
    assert debian.run("systemctl", "show", "-P", "MainPID", "shoald") == process
    upgrade = newer(packages["shoal"], tmp_path / "newer")
    run("cp", upgrade, debian.root / "srv")
    debian.install(upgrade)
    assert debian.run("systemctl", "show", "-P", "MainPID", "shoald") != process
    assert config.read_text() == changed
    check_answer(debian.ask())

    debian.run("apt-get", "remove", "-y", "shoal")
    assert (data / "identity").exists() and config.exists()
    debian.run("apt-get", "purge", "-y", "shoal")
    assert not data.exists() and not config.parent.exists()
    assert debian.run("find", "/etc", "/var/lib/systemd", "-name", "*shoal*") == ""


def test_the_core_and_the_whole_take_over_each_others_data(packages, tmp_path):
    root = tmp_path / "root"
    run("cp", "-a", roots.debian("bookworm", "dbus", "systemd"), root)
    debian = Debian(root)
    debian.prepare(packages["shoal-core"])
    debian.prepare(packages["shoal"])
    with debian:
        debian.install(packages["shoal-core"])
        assert "the database alone" in debian.run("shoal", "--help")
        debian.run("shoal", "collection", "create", "books", "--dim", "2")
        with (root / CONFIG).open("a") as config:
            config.write("log-level = warn\n")
        for old, new in ("shoal-core", "shoal"), ("shoal", "shoal-core"):
            debian.install(packages[new])
            debian.run("apt-get", "purge", "-y", old)
            assert debian.run("systemctl", "is-enabled", "shoald").strip() == "enabled"
            assert "books" in debian.run("shoal", "collection", "list")
            assert "log-level = warn" in (root / CONFIG).read_text()
        debian.run("apt-get", "purge", "-y", "shoal-core")
        assert not (root / "var/lib/shoal").exists()

        # An earlier package would delete the data when it is purged.
        debian.install(packages["shoal"])
        (root / "var/lib/dpkg/info/shoal.postrm").write_text("#!/bin/sh\n")
        with pytest.raises(AssertionError, match="upgrade the package shoal first"):
            debian.install(packages["shoal-core"])
