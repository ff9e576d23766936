"""Puts into a wheel the libraries that it needs, and the licences of all that it then has.

    wheel_bundle.py WHEEL FOLDER

It runs in the environment of python/wheel.txt, whose version of auditwheel it relies on.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from auditwheel import main as auditwheel
from auditwheel import policy
from auditwheel.libc import Libc
from auditwheel.wheeltools import InWheel

ROOT = Path(__file__).resolve().parents[1]
#: In a cross build (deps/arm.sh): the target, the root of its libraries, and their folder.
CROSS = os.environ.get("SHOAL_CROSS", "")
SYSROOT = os.environ.get("SHOAL_SYSROOT", "")
CROSS_LIBRARIES = f"{SYSROOT}/usr/lib/{CROSS}"
DPKG_QUERY = ["dpkg-query", f"--admindir={SYSROOT}/var/lib/dpkg"]
LDD = ["ldd"] if not CROSS else [
    "qemu-aarch64", f"{CROSS_LIBRARIES}/ld-linux-aarch64.so.1", "--library-path", CROSS_LIBRARIES,
    "--list",
]
#: What is left to the system: glibc, and the C++ runtime, of which a process can have only one.
#: auditwheel would also leave libexpat and libz, which slim images need not have.
OF_SYSTEM = re.compile(
    r"(ld-linux.*|lib(c|m|mvec|dl|rt|pthread|resolv|anl|util|stdc\+\+|gcc_s))\.so"
)
#: The crates behind C functions, whose dependencies are linked into the programs.
FACES = ("raft", "parquet", "encoding", "compound")
#: Where the crates of deps/native have the libraries that they carry.
NATIVE = {
    "faiss": ("faiss-sys", "faiss"),
    "nng": ("nng-c-sys", "nng"),
    "mbedtls": ("nng-c-sys", "mbedtls-*"),
}
LICENCE_NAME = re.compile(r"licen[cs]e|copying|copyright|notice|unlicense", re.IGNORECASE)
COMMON_LICENCES = Path("/usr/share/common-licenses")
INDEX_HEAD = """\
What this package has of other projects. The notices of each are in the folder or file named.

The libraries in shoal.libs are Debian's, with their names and search paths changed, and libexpat
linked anew. Each can be replaced by another build, and its source is the Debian source package of
the version given here. Their notices refer to the texts in common/.

linked.txt: llama.cpp, and a summary of all that is linked into the programs
pdfium/: PDFium and what it is made of
common/Apache-2.0: Rust's standard library (Apache-2.0 or MIT)
"""


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout


def libraries_of(tree: Path) -> set[Path]:
    """The libraries of this machine that the files in the tree need, and the system may lack."""
    found = set()
    for file in (f for f in tree.rglob("*") if f.is_file()):
        with file.open("rb") as opened:
            if opened.read(4) != b"\x7fELF":
                continue
        for name, place in re.findall(r"^\s*(\S+) => (\S+)", output_of(*LDD, file), re.MULTILINE):
            if place == "not":
                sys.exit(f"{file.name} needs {name}, which is not found")
            if not OF_SYSTEM.match(name) and not Path(place).resolve().is_relative_to(tree):
                found.add(Path(place).resolve())
    return found


def package_of(library: Path) -> str:
    """dpkg knows some files below /usr/lib as being below /lib."""
    for name in str(library), str(library).removeprefix("/usr"):
        owner = subprocess.run([*DPKG_QUERY, "-S", name], check=False, capture_output=True)
        if owner.returncode == 0:
            return owner.stdout.decode().partition(":")[0]
    sys.exit(f"{library} is of no Debian package, so its licence is not known")


def add_debian(libraries: set[Path], to: Path) -> list[str]:
    shutil.copytree(COMMON_LICENCES, to / "common")
    lines = []
    for library in sorted(libraries):
        package = package_of(library)
        (to / "debian" / package).mkdir(parents=True, exist_ok=True)
        shutil.copyfile(
            f"{SYSROOT}/usr/share/doc/{package}/copyright", to / "debian" / package / "copyright"
        )
        source = output_of(
            *DPKG_QUERY, "-W", "-f", "${source:Package} ${source:Version}\n", package
        )
        lines.append(f"debian/{package}/: {library.name}, of {source.splitlines()[0]}")
    return lines


def crates_of(face: str) -> list[dict[str, str]]:
    manifest = ROOT / "deps" / face / "Cargo.toml"
    host = re.findall(r"^host: (\S+)", output_of("cargo", "-vV"), re.MULTILINE)[0]
    target = os.environ.get("CARGO_BUILD_TARGET", host)
    options = ["--locked", "--format-version", "1", "--filter-platform", target]
    told = json.loads(output_of("cargo", "metadata", *options, "--manifest-path", manifest))
    return [crate for crate in told["packages"] if crate["source"] is not None]


def copy_notices(source: Path, to: Path) -> bool:
    """Whether the folder has any."""
    notices = [f for f in source.iterdir() if f.is_file() and LICENCE_NAME.match(f.name)]
    for notice in notices:
        to.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(notice, to / notice.name)
    return bool(notices)


def add_crates(to: Path) -> list[str]:
    lines = set()
    for crate in (crate for face in FACES for crate in crates_of(face)):
        name = f"crates/{crate['name']}-{crate['version']}"
        if copy_notices(Path(crate["manifest_path"]).parent, to / name):
            lines.add(f"{name}/: {crate['license']}")
        else:
            authors = ", ".join(crate["authors"]) or crate["repository"]
            lines.add(f"{name} (has no file of its own): {crate['license']}, by {authors}")
    folders = {c["name"]: Path(c["manifest_path"]).parent for c in crates_of("native")}
    for name, (carrier, folder) in NATIVE.items():
        if not copy_notices(next(folders[carrier].glob(folder)), to / name):
            sys.exit(f"the licence of {name} is not in the crate {carrier}")
        lines.add(f"{name}/: linked into the programs")
    return sorted(lines)


def add_licences(wheel: Path, out: Path) -> None:
    with InWheel(wheel, out) as unpacked:
        tree = unpacked.resolve()
        to = next(tree.glob("*.dist-info")) / "licenses" / "bundled"
        to.mkdir(parents=True)
        shutil.move(tree / "shoal/native/share/doc/shoal/pdfium", to / "pdfium")
        shutil.copyfile(ROOT / "packaging/debian/copyright", to / "linked.txt")
        lines = add_debian(libraries_of(tree), to) + add_crates(to)
        (to / "README.txt").write_text(INDEX_HEAD + "".join(f"{line}\n" for line in lines))


def relink_expat(to: Path) -> None:
    """Makes a libexpat that needs no newer glibc than the other libraries do."""
    cc = [f"{CROSS}-gcc", f"--sysroot={SYSROOT}"] if CROSS else ["cc"]
    archive, shared = (
        Path(output_of(*cc, f"-print-file-name=libexpat.{kind}").strip()).resolve()
        for kind in ("a", "so")
    )
    made = to / shared.name
    options = ["-shared", "-fPIC", "-O2", "-fvisibility=hidden", "-Wl,-soname,libexpat.so.1"]
    whole = ["-Wl,--whole-archive", str(archive), "-Wl,--no-whole-archive"]
    output_of(*cc, *options, "-o", made, ROOT / "python/arc4random.c", *whole)
    (to / "libexpat.so.1").symlink_to(made)


def add_libraries(wheel: Path, folder: str, scratch: Path) -> int:
    """auditwheel has no option to bundle more than its policy says, so it gets a stricter one."""
    policies = json.loads(policy._POLICY_JSON_MAP[Libc.GLIBC].read_text())
    for one in policies:
        one["lib_whitelist"] = [name for name in one["lib_whitelist"] if OF_SYSTEM.match(name)]
    policy._POLICY_JSON_MAP[Libc.GLIBC] = scratch / "policy.json"
    (scratch / "policy.json").write_text(json.dumps(policies))
    relink_expat(scratch)
    places = f"{scratch}:{CROSS_LIBRARIES}" if CROSS else str(scratch)
    os.environ["AUDITWHEEL_LD_LIBRARY_PATH"] = places
    sys.argv = ["auditwheel", "repair", "-w", folder, str(wheel)]
    return auditwheel.main() or 0


def main(wheel: str, folder: str) -> int:
    with tempfile.TemporaryDirectory() as scratch:
        with_licences = Path(scratch, Path(wheel).name)
        add_licences(Path(wheel), with_licences)
        return add_libraries(with_licences, folder, Path(scratch))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
