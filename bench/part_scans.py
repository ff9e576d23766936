"""OCR: how many words of a scan `shoal-extract` reads, beside Tesseract's own program.

The pages come from manuals in Debian's packages. pdftoppm draws them at 200 dpi, and pdftotext
tells their words. A clean scan is gray and level. A worn one is black and white, speckled, askew by
up to 3 degrees, and lies on any side. Shoal gets each page as a PDF file of its own, and has to
find the language; Tesseract is told it. It needs poppler-utils, and Tesseract with the languages.
"""

from __future__ import annotations

import gzip
import os
import random
import re
import shutil
import subprocess
import tempfile
import unicodedata
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from common import say, unpack_debian
from PIL import Image, ImageChops

DPI = 200
#: Debian's packages with a manual as PDF, and its language.
MANUALS = {"debian-policy": "eng", "debian-faq": "eng", "developers-reference": "eng",
           "debian-reference-en": "eng", "debian-reference-de": "deu", "maint-guide-fr": "fra",
           "maint-guide-ru": "rus", "maint-guide-zh-cn": "chi_sim"}
WORDS_MIN = 100  # of a page that is taken
GROWTH_PAGES = (3, 30)
WORD = re.compile(r"[\u3400-\u9fff]|[^\W_\u3400-\u9fff]+")


@dataclass
class WordSums:
    """The sums of one program over pages."""

    right: int = 0
    read: int = 0
    wanted: int = 0
    cpu_s: float = 0.0
    pages: int = 0

    def add(self, wanted: Counter[str], text: str, cpu_s: float) -> None:
        read = words(text)
        self.right += (read & wanted).total()
        self.read += read.total()
        self.wanted += wanted.total()
        self.cpu_s += cpu_s
        self.pages += 1

    def __str__(self) -> str:
        return (f"recall {self.right / self.wanted:.3f}, precision "
                f"{self.right / max(self.read, 1):.3f}, {self.cpu_s / self.pages:.1f} s a page")


def words(text: str) -> Counter[str]:
    """Counts runs of letters and digits. Each Chinese character is a word."""
    joined = re.sub(r"(?<=\w)-\n(?=\w)", "", unicodedata.normalize("NFKC", text))
    return Counter(WORD.findall(joined.lower()))


def measure(*command: str | Path) -> tuple[str, float, float]:
    """Returns what a program prints, its CPU seconds, and its peak memory in MB."""
    environment = {**os.environ, "OMP_THREAD_LIMIT": "1", "SHOAL_OCR": "auto"}
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
                          env=environment) as process:
        assert process.stdout is not None
        text = process.stdout.read()
        usage = os.wait4(process.pid, 0)[2]
    return text, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def read_by_shoal(extract: Path, file: Path) -> tuple[str, float, float]:
    """As measure(), without the markup. The numbers of a list's items are put back."""
    markup, cpu_s, peak_mb = measure(extract, file)
    text, number = [], 0
    for tag, start, between in re.findall(r'<(/?\w+)(?: start="(\d+)")?[^>]*>([^<]*)', markup):
        number = int(start or 1) if tag == "ol" else 0 if tag in ("/ol", "ul") else number
        if tag == "li" and number > 0:
            text.append(str(number))
            number += 1
        text.append(re.sub(r"&\w+;", " ", between))
    return " ".join(text), cpu_s, peak_mb


def manual(package: str, cache: Path) -> Path:
    """Returns the largest PDF file of a package."""
    kept = cache / f"{package}.pdf"
    if not kept.exists():
        with tempfile.TemporaryDirectory(dir=cache) as scratch:
            found = max(unpack_debian(package, Path(scratch)).rglob("*.pdf*"),
                        key=lambda path: path.lstat().st_size)
            data = found.read_bytes()
            kept.write_bytes(gzip.decompress(data) if found.suffix == ".gz" else data)
    return kept


def draw_pages(file: Path, count: int) -> list[tuple[int, Counter[str]]]:
    """Draws pages at random, the same at each call, and returns their numbers and words."""
    texts = measure("pdftotext", file, "-")[0].split("\f")
    pages = [(number, words(text)) for number, text in enumerate(texts, 1)]
    pages = [page for page in pages if page[1].total() >= WORDS_MIN]
    return random.Random(len(texts)).sample(pages, min(count, len(pages)))


def scan(file: Path, number: int, work: Path) -> Image.Image:
    subprocess.run(["pdftoppm", "-gray", "-r", str(DPI), "-f", str(number), "-l", str(number),
                    "-singlefile", file, work / "page"], check=True, stderr=subprocess.DEVNULL)
    return Image.open(work / "page.pgm").copy()


def wear(page: Image.Image, chance: random.Random) -> Image.Image:
    page = page.rotate(chance.uniform(-3, 3), Image.Resampling.BICUBIC, fillcolor=255)
    noise = Image.frombytes("L", page.size, chance.randbytes(page.width * page.height))
    page = ImageChops.add(page, noise.point(lambda value: value // 6), offset=-21)
    page = page.point(lambda value: 255 * (value > 160)).convert("1")
    for _ in range(1500):
        page.putpixel((chance.randrange(page.width), chance.randrange(page.height)), 0)
    return page.rotate(chance.choice((0, 90, 180, 270)), expand=True)


def compare(extract: Path, pages: list[tuple[Path, int, Counter[str]]], language: str,
            is_worn: bool, work: Path) -> tuple[WordSums, WordSums]:
    ours, theirs = WordSums(), WordSums()
    for file, number, wanted in pages:
        page = scan(file, number, work)
        page = wear(page, random.Random(number)) if is_worn else page
        page.save(work / "scan.pdf", resolution=DPI, **({} if is_worn else {"quality": 85}))
        page.save(work / "scan.png", dpi=(DPI, DPI))
        ours.add(wanted, *read_by_shoal(extract, work / "scan.pdf")[:2])
        theirs.add(wanted, *measure("tesseract", work / "scan.png", "-", "-l", language, "--psm",
                                    "1" if is_worn else "3")[:2])
    return ours, theirs


def run_growth(bench: Any, extract: Path) -> None:
    """The longer file has the pages of the shorter one ten times."""
    file = manual("debian-faq", bench.args.cache)
    few = [scan(file, number, bench.work) for number, _ in draw_pages(file, GROWTH_PAGES[0])]
    for count in GROWTH_PAGES:
        pages = few * (count // len(few))
        pages[0].save(bench.work / "long.pdf", resolution=DPI, save_all=True,
                      append_images=pages[1:])
        _, cpu_s, peak_mb = read_by_shoal(extract, bench.work / "long.pdf")
        say(f"{count} pages: {cpu_s:.1f} s, {peak_mb:.0f} MB")
        bench.keep("scans_growth", pages=count, cpu_s=cpu_s, peak_mb=peak_mb)


def run(bench: Any) -> None:
    if not all(map(shutil.which, ("pdftoppm", "tesseract"))):
        say("scans: left out, since it needs poppler-utils and tesseract-ocr")
        return
    extract = bench.args.bin / "shoal-extract"
    installed = measure("tesseract", "--list-langs")[0].split()
    for language in dict.fromkeys(MANUALS.values()):
        if language not in installed:
            say(f"{language}: left out, since Tesseract lacks it")
            continue
        files = [manual(p, bench.args.cache) for p, its in MANUALS.items() if its == language]
        pages = [(f, *page) for f in files for page in draw_pages(f, bench.args.scan_pages)]
        for is_worn in (False, True) if language == "eng" else (False,):
            ours, theirs = compare(extract, pages, language, is_worn, bench.work)
            say(f"{language}, {len(pages)} {'worn' if is_worn else 'clean'} pages: Shoal {ours}; "
                f"Tesseract {theirs}")
            bench.keep("scans", language=language, worn=is_worn, shoal=vars(ours),
                       tesseract=vars(theirs))
    run_growth(bench, extract)
