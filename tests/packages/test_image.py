"""The Dockerfile, from a clean clone of the last commit, where there is neither a container engine
nor a registry. The first run compiles everything; buildah keeps the Dockerfile's cache."""

import ssl
import subprocess
from pathlib import Path

import pytest
import roots
from python_package import ROOT, run

# The rules by which debian:12-slim leaves files out.
SLIM = """path-exclude /usr/share/doc/*
path-include /usr/share/doc/*/copyright
path-exclude /usr/share/man/*
"""


@pytest.fixture(scope="module")
def buildah(tmp_path_factory):
    """Its store has the image `base`: a small Debian 12 that trusts what this machine trusts.
    `tools` has Rust and micromamba where their own images have them."""
    debian = roots.debian("bookworm", "base-files")
    folder = tmp_path_factory.mktemp("store")
    command = ["buildah", "--root", folder / "root", "--runroot", folder / "run"]
    run(ROOT / "deps/apt.sh", "apt_packages.txt")
    (folder / "slim").write_text(SLIM)
    base = run(*command, "from", "scratch").strip()
    run(*command, "copy", base, debian, "/")
    run(*command, "copy", base, folder / "slim", "/etc/dpkg/dpkg.cfg.d/docker")
    run(*command, "copy", base, Path(ssl.get_default_verify_paths().cafile).resolve(),
        "/usr/local/share/ca-certificates/machine.crt")  # fmt: skip
    run(*command, "config", "--env", "PIP_CERT=/etc/ssl/certs/ca-certificates.crt",
        "--env", "MAMBA_SSL_VERIFY=/etc/ssl/certs/ca-certificates.crt",
        "--env", "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", base)  # fmt: skip
    run(*command, "commit", "--rm", base, "localhost/base")
    tools = run(*command, "from", "scratch").strip()
    run(*command, "copy", tools, roots.rust(), "/usr/local/rustup/toolchains/stable")
    run(*command, "copy", tools, roots.micromamba(), "/bin/micromamba")
    run(*command, "commit", "--rm", tools, "localhost/tools")
    yield command
    run(*command, "rm", "--all")
    run(*command, "rmi", "--all", "--force")


@pytest.mark.parametrize("kind, target", [("core", ["--target", "core"]), ("whole", [])])
def test_one_build_makes_an_image_that_serves(buildah, tmp_path, kind, target):
    run("git", "clone", "-q", "--config", "core.autocrlf=true", ROOT, tmp_path)  # as on Windows
    subprocess.run([*buildah, "build", "--layers", "--isolation", "chroot", "--pull-never",
                    "--build-arg", "BASE=localhost/base", "--build-arg", "RUST=localhost/tools",
                    "--build-arg", "MICROMAMBA=localhost/tools", *target, "-t", kind, tmp_path],
                   check=True)  # fmt: skip
    container = run(*buildah, "from", "--pull-never", kind).strip()
    # The image has its models, so it gets no network but a loopback of its own.
    alone = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-euc",
             'ip link set lo up; "$@"', "-"]  # fmt: skip
    printed = run(*alone, *buildah, "run", "--isolation", "chroot", container, "bash", "-s", kind,
                  input=(ROOT / "tests/packages/in_image.sh").read_text())  # fmt: skip
    print(printed)
    assert printed.endswith(f"{kind}: ok\n")
