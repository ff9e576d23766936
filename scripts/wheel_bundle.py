"""Makes a manylinux_2_28 wheel of a plain one. It adds the libraries that the wheel needs and the
licences of all that it then has, and lets each file load with glibc 2.28 (wheel_glibc.py).

    wheel_bundle.py WHEEL FOLDER

The new wheel replaces any other of Shoal in the folder. It runs in the environment of
python/wheel.txt.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import wheel_glibc
from auditwheel.wheeltools import InWheel

ROOT = Path(__file__).resolve().parents[1]
#: In a cross build (deps/arm.sh): the target, and the root of its libraries.
CROSS = os.environ.get("SHOAL_CROSS", "")
SYSROOT = os.environ.get("SHOAL_SYSROOT", "")
MACHINE = CROSS.partition("-")[0] or os.uname().machine
PLATFORM = f"manylinux_2_28_{MACHINE}"
LIBRARIES = Path(f"{SYSROOT}/usr/lib/{MACHINE}-linux-gnu")
CC = [f"{CROSS}-gcc", f"--sysroot={SYSROOT}"] if CROSS else ["cc"]
DPKG_QUERY = ["dpkg-query", f"--admindir={SYSROOT}/var/lib/dpkg"]
#: The parts of glibc 2.28 whose functions later moved into libc.
OLD_PARTS = ("libpthread.so.0", "libdl.so.2", "librt.so.1", "libutil.so.1", "libresolv.so.2")
#: What is left to the system: glibc, and the C++ runtime, of which a process can have only one.
OF_SYSTEM = re.compile(
    r"(ld-linux.*|lib(c|m|mvec|dl|rt|pthread|resolv|anl|util|stdc\+\+|gcc_s))\.so"
)
#: The crates behind C functions, whose dependencies are linked into the programs.
FACES = ("raft", "parquet", "encoding", "compound", "mime", "regex")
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

The libraries in shoal.libs are Debian's, with their names, search paths and versions of glibc
changed. Each can be replaced by another build, and its source is the Debian source package of the
version given here. Their notices refer to the texts in common/. libshoalcompat is Shoal's own.

linked.txt: llama.cpp, and a summary of all that is linked into the programs
pdfium/: PDFium and what it is made of
common/Apache-2.0: Rust's standard library (Apache-2.0 or MIT)
"""


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout


def is_elf(file: Path) -> bool:
    with file.open("rb") as opened:
        return opened.read(4) == b"\x7fELF"


def libraries_of(files: list[Path]) -> dict[str, Path]:
    """The libraries that the files need and a system may lack, by the names that they use."""
    found: dict[str, Path] = {}
    own = {file.name for file in files}
    waiting = list(files)
    while waiting:
        file = waiting.pop()
        for name in wheel_glibc.Elf(file).libraries():
            if name in found or name in own or OF_SYSTEM.match(name):
                continue
            if not (LIBRARIES / name).exists():
                sys.exit(f"{file.name} needs {name}, which is not in {LIBRARIES}")
            found[name] = (LIBRARIES / name).resolve()
            waiting.append(found[name])
    return found


def packages_of(libraries: set[Path]) -> dict[Path, str]:
    """dpkg knows some files below /usr/lib as being below /lib, so it is asked for both names."""
    paths = {name: library for library in libraries
             for name in (str(library), str(library).removeprefix("/usr"))}
    told = subprocess.run([*DPKG_QUERY, "-S", *paths], check=False, text=True, capture_output=True)
    packages = {paths[path]: package
                for package, path in re.findall(r"^([^: ]+)\S*: (.*)", told.stdout, re.MULTILINE)}
    for library in libraries - packages.keys():
        sys.exit(f"{library} is of no Debian package, so its licence is not known")
    return packages


def add_debian(libraries: set[Path], to: Path) -> list[str]:
    shutil.copytree(COMMON_LICENCES, to / "common")
    packages = packages_of(libraries)
    told = output_of(*DPKG_QUERY, "-W", "-f", "${Package} ${source:Package} ${source:Version}\n",
                     *packages.values())
    sources = dict(line.split(" ", 1) for line in told.splitlines())
    lines = []
    for library, package in sorted(packages.items()):
        (to / "debian" / package).mkdir(parents=True, exist_ok=True)
        shutil.copyfile(
            f"{SYSROOT}/usr/share/doc/{package}/copyright", to / "debian" / package / "copyright"
        )
        lines.append(f"debian/{package}/: {library.name}, of {sources[package]}")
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
    notices += source.glob("LICENSES/*")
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


def add_licences(tree: Path, libraries: set[Path]) -> None:
    to = next(tree.glob("*.dist-info")) / "licenses" / "bundled"
    to.mkdir(parents=True)
    shutil.move(tree / "shoal/native/share/doc/shoal/pdfium", to / "pdfium")
    shutil.copyfile(ROOT / "packaging/debian/copyright", to / "linked.txt")
    lines = add_debian(libraries, to) + add_crates(to)
    (to / "README.txt").write_text(INDEX_HEAD + "".join(f"{line}\n" for line in lines))


def unique_name(name: str, *files: Path) -> str:
    """A process loads one library of a name, and another package may bring another version."""
    stem, _, rest = name.partition(".")
    content = b"".join(file.read_bytes() for file in files)
    return f"{stem}-{hashlib.sha256(content).hexdigest()[:8]}.{rest}"


def build_compat(folder: Path) -> Path:
    sources = [ROOT / "python/glibc_compat.c", ROOT / "base/old_glibc.c"]
    made = folder / unique_name("libshoalcompat.so", *sources)
    # The cross compiler for ARM knows C23 only by this name.
    output_of(*CC, "-std=c2x", "-D_GNU_SOURCE", "-DSHOAL_FOR_WHEEL", f"-I{ROOT}", "-O2", "-fPIC",
              "-shared", "-s", "-o", made, *sources, f"-Wl,-soname,{made.name}",
              "-Wl,--no-as-needed", *(LIBRARIES / n for n in OLD_PARTS))
    return made


def add_libraries(files: list[Path], libraries: dict[str, Path], folder: Path) -> None:
    folder.mkdir()
    names = {name: unique_name(library.name, library) for name, library in libraries.items()}
    copies = [shutil.copyfile(libraries[name], folder / names[name]) for name in names]
    compat = build_compat(folder)
    known = wheel_glibc.old_names(LIBRARIES / "libc.so.6")
    known |= wheel_glibc.old_names(LIBRARIES / "libm.so.6")
    wheel_glibc.retarget(compat, known, compat.name)
    known |= wheel_glibc.defined_names(compat)
    for file in files + copies:
        changes = ["--set-soname", file.name] if file in copies else []
        for name in wheel_glibc.Elf(file).libraries():
            changes += ["--replace-needed", name, names[name]] if name in names else []
        output_of("patchelf", *changes, "--add-needed", compat.name, file)
        path = "$ORIGIN" if file in copies else (
            f"$ORIGIN:$ORIGIN/{os.path.relpath(folder, file.parent)}")
        output_of("patchelf", "--force-rpath", "--set-rpath", path, file)
        wheel_glibc.retarget(file, known, compat.name)


def main(wheel: Path, folder: Path) -> None:
    name = f"{wheel.name.rpartition('-')[0]}-{PLATFORM}.whl"
    with InWheel(wheel, wheel.with_name(name)) as unpacked:
        tree = unpacked.resolve()
        files = [file for file in tree.rglob("*") if file.is_file() and is_elf(file)]
        libraries = libraries_of(files)
        add_licences(tree, set(libraries.values()))
        add_libraries(files, libraries, tree / "shoal.libs")
        tags = next(tree.glob("*.dist-info")) / "WHEEL"
        tags.write_text(re.sub(r"(?m)^Tag: .*", f"Tag: py3-none-{PLATFORM}", tags.read_text()))
    folder.mkdir(parents=True, exist_ok=True)
    for earlier in folder.glob("shoal-*.whl"):
        earlier.unlink()
    print(shutil.move(wheel.with_name(name), folder / name))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())
