"""Real text by the gigabyte, out of Debian's packages, as files with the words of one document in
each line. Words are runs of two or more letters, in lower case.

    prose   two dictionaries, and the manuals of Linux and Python
    code    the C files of Linux
"""

import gzip
import re
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path

from common import say, unpack_debian

PACKAGES = {"prose": ("dict-gcide", "dict-wn", "linux-doc-6.1", "python3.11-doc"),
            "code": ("linux-source-6.1",)}
WORD = re.compile(rb"[a-z]{2,}")


def read_documents(folder: Path) -> Iterator[bytes]:
    for path in sorted(folder.rglob("*")):
        if path.name.endswith(".dict.dz"):
            yield gzip.decompress(path.read_bytes())
        elif path.name.endswith(".rst.txt") and "translations" not in path.parts:
            yield path.read_bytes()
        elif path.match("linux-source-*.tar.xz"):
            with tarfile.open(path, "r|xz") as archive:
                for member in archive:
                    if member.isfile() and member.name.endswith(".c") and (
                            file := archive.extractfile(member)):
                        yield file.read()


def make(kind: str, cache: Path) -> Path:
    """The file of that kind, which is made unless it is there."""
    path = cache / "corpus" / f"{kind}.txt"
    if path.exists():
        return path
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_suffix(".partial")
    with open(partial, "wb") as out:
        for package in PACKAGES[kind]:
            say(f"[corpus] download Debian's {package}")
            with tempfile.TemporaryDirectory(dir=path.parent) as scratch:
                documents = read_documents(unpack_debian(package, Path(scratch)))
                out.writelines(b" ".join(WORD.findall(each.lower())) + b"\n" for each in documents)
    return partial.rename(path)


def passages(kind: str, cache: Path, words_each: int) -> Iterator[str]:
    """The documents cut into passages that do not overlap. The end of each is left out."""
    with open(make(kind, cache), encoding="ascii") as lines:
        for line in lines:
            words = line.split()
            for at in range(0, len(words) - words_each, words_each):
                yield " ".join(words[at:at + words_each])
