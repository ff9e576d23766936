"""Real files for the models: the documentation of Linux, from Debian's package."""

import gzip
import random
import tempfile
from pathlib import Path

from common import unpack_debian

PACKAGE = "linux-doc-6.1"


def files(cache: Path) -> list[Path]:
    """Its English pages, shuffled in the same way at each call."""
    folder = cache / PACKAGE
    if not folder.exists():
        with tempfile.TemporaryDirectory(dir=cache) as scratch:
            root = unpack_debian(PACKAGE, Path(scratch)) / "usr/share/doc" / PACKAGE
            made = Path(scratch) / "pages"
            made.mkdir()
            for page in (root / "Documentation").rglob("*.rst.gz"):
                if "translations" not in page.parts:
                    name = "-".join(page.relative_to(root).parts[1:]).replace(".rst.gz", ".txt")
                    (made / name).write_bytes(gzip.decompress(page.read_bytes()))
            made.rename(folder)
    pages = sorted(folder.iterdir())
    random.Random(1).shuffle(pages)
    return pages


def passages(cache: Path, words: int, count: int) -> list[str]:
    """Runs of so many words of prose, each from another page."""
    found = []
    for page in files(cache):
        prose = [word for line in page.read_text().splitlines() if line[:1].isalpha()
                 for word in line.split() if word.strip(".,").isalpha()]
        if len(prose) >= 2 * words:
            found.append(" ".join(prose[words:2 * words]))
        if len(found) == count:
            break
    return found
