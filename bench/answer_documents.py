"""The documents of the everyday questions. Those of others are not in the repository: they come out
of packages of Debian, npm and PyPI, and answers/documents.jsonl says which file of which package,
with its hash and its licence. Those in answers/documents/ were written for this benchmark, since no
package has their kind."""

import gzip
import hashlib
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from pathlib import Path

from common import ROOT, read_json_lines, say

LISTED = ROOT / "bench/answers/documents.jsonl"
WRITTEN = ROOT / "bench/answers/documents"


def download(package: str, to: Path) -> Path:
    """`apt:NAME`, `npm:NAME@VERSION` or `pip:NAME==VERSION`; returns the package's file."""
    registry, name = package.split(":")
    command = {"apt": ["apt-get", "download", name], "npm": ["npm", "pack", name],
               "pip": [sys.executable, "-m", "pip", "download", "--no-deps", name]}[registry]
    done = subprocess.run(command, cwd=to, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"cannot fetch {package}:\n{done.stderr}")
    return next(to.iterdir())


def read_member(archive: Path, member: str) -> bytes:
    """A file of the package, without its compression."""
    if archive.suffix == ".whl":
        return zipfile.ZipFile(archive).read(member)
    if archive.suffix == ".deb":
        tar_file = archive.with_suffix(".tar")
        with open(tar_file, "wb") as out:
            subprocess.run(["dpkg-deb", "--fsys-tarfile", archive], stdout=out, check=True)
        archive, member = tar_file, f"./{member}"
    with tarfile.open(archive) as tar:
        file = tar.extractfile(member)
        if file is None:
            raise SystemExit(f"{member} of {archive.name} is no file")
        content = file.read()
    return gzip.decompress(content) if member.endswith(".gz") else content


def fetch(documents: list[dict], to: Path) -> None:
    """All of one package."""
    package = documents[0]["package"]
    say(f"fetch {package}")
    with tempfile.TemporaryDirectory() as scratch:
        archive = download(package, Path(scratch))
        for document in documents:
            content = read_member(archive, document["file"])
            found = hashlib.sha256(content).hexdigest()
            if found != document["sha256"]:
                raise SystemExit(f"{document['file']} of {archive.name} has changed: SHA-256 "
                                 f"{found}. Check its questions, then its {LISTED.name}")
            path = to / document["name"]
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)


def fetch_missing(listed: list[dict], to: Path) -> Path:
    packages: dict[str, list[dict]] = {}
    for document in listed:
        if "package" in document and not (to / document["name"]).exists():
            packages.setdefault(document["package"], []).append(document)
    for documents in packages.values():
        fetch(documents, to)
    return to


def folders(cache: Path) -> list[Path]:
    """Where the documents lie; those that are missing are fetched."""
    return [fetch_missing(read_json_lines(LISTED), cache / "answers"), WRITTEN]
