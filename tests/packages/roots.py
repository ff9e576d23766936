"""Roots of other Linux systems, in which tests run commands. Each is made once and kept in
SHOAL_CACHE. Making and entering them needs root."""

import ctypes
import hashlib
import os
import pathlib
import shutil
import struct

import pytest
from python_package import PYTHON_VERSION, ROOT, run

USER_CACHE = os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache"
CACHE = pathlib.Path(os.environ.get("SHOAL_CACHE") or f"{USER_CACHE}/shoal")
# The cached root stays as it is below an overlay. The namespace of processes ends all with the
# command, and the one of mounts takes the mounts away.
ENTER = """cd "$0"
mount -t overlay -o "lowerdir=$1,upperdir=changes,workdir=work" none root
mkdir -p root/proc root/dev root/srv root/tmp root/given
mount -t proc none root/proc
mount --rbind /dev root/dev
mount --bind -o ro "$2" root/given
shift 2
exec unshare --root=root --wd=/srv "$@"
"""


def cached(name, recipe, make):
    """Calls make(folder) unless the cache has what this recipe makes."""
    if os.geteuid() != 0:
        pytest.skip("not root")
    final = CACHE / f"root-{name}-{hashlib.sha256(repr(recipe).encode()).hexdigest()[:16]}"
    if not final.exists():
        partial = final.with_suffix(".partial")
        if partial.exists():
            run("rm", "-rf", "--one-file-system", partial)
        CACHE.mkdir(parents=True, exist_ok=True)
        make(partial)
        partial.rename(final)
    return final


def debian(release, *packages):
    """A small Debian with these packages, from the mirror that this machine's apt uses."""
    def make(folder):
        run(ROOT / "deps/apt.sh", "apt_packages.txt")
        mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").split()
        run("mmdebstrap", "--variant=apt", f"--include={','.join(packages)}", release, folder,
            *(f"deb {mirror} {release} main" for mirror in mirrors[:1]))

    return cached(release, packages, make)


def micromamba():
    return shutil.which("micromamba") or pytest.skip("micromamba is not installed")


def from_conda_forge(folder, *packages):
    run(micromamba(), "create", "-y", "-q", "-c", "conda-forge", "--always-copy", "-p", folder,
        *packages)


def python():
    """A Python that can be copied into any root."""
    return cached("python", PYTHON_VERSION,
                  lambda folder: from_conda_forge(folder, f"python={PYTHON_VERSION}", "pip"))


def rust():
    """This machine's toolchain, which works wherever it is copied."""
    return pathlib.Path(run("rustc", "--print", "sysroot").strip())


def glibc_2_28():
    """conda-forge's copy of glibc 2.28, and GCC 8's C++ runtime."""
    system = ["sysroot_linux-64=2.28", "libstdcxx-ng=8.5", "libgcc-ng=8.5"]

    def make(folder):
        from_conda_forge(folder / "system", *system)
        shutil.copytree(folder / "system/x86_64-conda-linux-gnu/sysroot/lib64", folder / "lib64",
                        symlinks=True)
        for name in "libstdc++.so.6", "libgcc_s.so.1":
            shutil.copy(folder / "system/lib" / name, folder / "lib64")
        shutil.rmtree(folder / "system")

    return cached("glibc-2-28", system, make)


def refuse_calls_after_linux_4_18():
    """A filter of seccomp answers ENOSYS to the calls from number 424 on, which came later."""
    load, jump_if_at_least, answer = 0x20, 0x35, 0x06
    enosys, allow = 0x50026, 0x7FFF0000
    steps = [(load, 0, 0, 0), (jump_if_at_least, 0, 1, 424), (answer, 0, 0, enosys),
             (answer, 0, 0, allow)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    set_seccomp, mode_filter = 22, 2
    assert ctypes.CDLL(None).prctl(set_seccomp, ctypes.c_ulong(mode_filter), program) == 0


class System:
    """A root whose changes lie in `folder`. Commands run in its /srv, which is their home, and see
    the folder `given` as /given. Linux seems as old to them as RHEL 8's."""

    def __init__(self, root, folder, given):
        self.root, self.folder, self.given = root, folder, given
        for name in "changes", "work", "root":
            (folder / name).mkdir()
        for name in "/etc/resolv.conf", "/etc/hosts":
            self.write(name, pathlib.Path(name).read_bytes())

    def write(self, path, content):
        file = self.folder / "changes" / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)

    def copy(self, folder, path):
        shutil.copytree(folder, self.folder / "changes" / path.lstrip("/"), symlinks=True)

    def run(self, *command, **variables):
        """Only the variables that lead to the hub are passed on, and none about certificates."""
        env = {name: value for name, value in os.environ.items()
               if name.startswith(("HF_ENDPOINT", "HF_HUB_")) or name.lower().endswith("_proxy")}
        env |= {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/srv", "LD_BIND_NOW": "1"}
        env["SHOALD_EXIT_AFTER"] = "1ms"
        return run("unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-euc", ENTER,
                   self.folder, self.root, self.given, *command, env=env | variables,
                   preexec_fn=refuse_calls_after_linux_4_18)
