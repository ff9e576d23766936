"""Whether the prose of PDF files is read in order and under its own headings. Needs PyMuPDF.

    pdf_prose.py --extract build/bin/shoal-extract [--verbose] FILE...

pdf_prose.txt names the files of docs/BENCHMARK.md.

mixed     A page of prose has five places where a sentence goes on in the next line of a block, as
          PyMuPDF reads it. The page is mixed if other words come between the lines at any of them.
declared  The share of the bookmarks and tagged headings that become headings. A bookmark counts
          only if a line of its page begins with its title.
hidden    The same in a copy without bookmarks and tags, and the share of our headings that are
          declared ones. Files that declare fewer than five headings are left out.
"""

from __future__ import annotations

import argparse
import html
import json
import re
import subprocess
import unicodedata
from collections import Counter
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any

import pymupdf

JOINTS_MIN = 5
DECLARED_MIN = 5
JOINT_LETTERS = 20


def key(text: str) -> str:
    """Leaves the letters, without the addresses that Shoal adds to links."""
    text = re.sub(r" \((?:https?:|www\.|\S+@)\S*\)", "", text)
    return re.sub(r"[\W\d_]+", "", unicodedata.normalize("NFKC", text).casefold())


def plain(markup: str) -> str:
    return html.unescape(re.sub(r"<[^>]*>", " ", markup))


def lines_of(block: dict[str, Any]) -> list[str]:
    own = ["".join(s["text"] for s in line["spans"]).strip() for line in block.get("lines", ())]
    return own + [line for inner in block.get("blocks", ()) for line in lines_of(inner)]


def tagged_headings(block: dict[str, Any]) -> Iterator[str]:
    if re.fullmatch(r"H\d?|Title", block.get("std", "")):
        yield " ".join(lines_of(block))
    else:
        for inner in block.get("blocks", ()):
            yield from tagged_headings(inner)


def read_truth(path: Path, folder: Path) -> dict[str, Any]:
    """Keeps it in the folder, beside the copy without bookmarks and tags."""
    kept = folder / (path.name + ".json")
    if not kept.exists():
        document = pymupdf.open(path)
        marks = document.get_toc()
        is_tagged = document.xref_get_key(document.pdf_catalog(), "StructTreeRoot")[0] != "null"
        joints, declared = [], []
        for number, page in enumerate(document, 1):
            blocks = [lines_of(b) for b in page.get_text("dict", flags=0)["blocks"]]
            joints.append([(a, b) for lines in blocks for a, b in pairwise(lines)
                           if min(len(key(a)), len(key(b))) >= JOINT_LETTERS and b[0].islower()])
            lines = [key(line) for block in blocks for line in block]
            starts = ["".join(lines[i:i + 5]) for i in range(len(lines))]
            titles = Counter(key(title) for _, title, at in marks if at == number
                             and any(start.startswith(key(title)) for start in starts))
            if is_tagged:
                tree = page.get_text("dict", flags=pymupdf.TEXT_COLLECT_STRUCTURE)
                titles |= Counter(map(key, tagged_headings(tree)))
            declared += [title for title in titles.elements() if 2 < len(title) < 200]
        for name in "Outlines", "StructTreeRoot":
            document.xref_set_key(document.pdf_catalog(), name, "null")
        document.save(folder / path.name)
        kept.write_text(json.dumps({"joints": joints, "declared": declared}))
    truth: dict[str, Any] = json.loads(kept.read_text())
    return truth


def extract(program: str, path: Path) -> str:
    return subprocess.run([program, path], capture_output=True, check=True,
                          env={"SHOAL_OCR": "off"}).stdout.decode(errors="replace")


def broken(joints: list[list[str]], text: str) -> list[str]:
    ends = [(key(a)[-JOINT_LETTERS:], key(b)[:JOINT_LETTERS], f"{a} / {b}") for a, b in joints]
    return [shown for a, b, shown in ends if a + b not in text and a in text and b in text]


def match(markup: str, declared: list[str]) -> tuple[list[str], list[str]]:
    """Returns the declared headings that are missed, and ours that are not declared. A word such
    as "Chapter" may stand before a title."""
    missed, others = list(declared), []
    for heading in map(plain, re.findall(r"(?s)<h\d\b[^>]*>(.*?)</h\d>", markup)):
        ours = key(heading)
        fits = [t for t in missed if ours.endswith(t) and len(ours) <= len(t) + len("appendixa")]
        if fits:
            missed.remove(max(fits, key=len))
        else:
            others.append(heading)
    return missed, others


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--extract", required=True, help="the program shoal-extract")
    parser.add_argument("--cache", type=Path, default=Path("build/pdf_prose"))
    parser.add_argument("--verbose", action="store_true", help="print each fault")
    parser.add_argument("files", type=Path, nargs="+")
    args = parser.parse_args()
    args.cache.mkdir(parents=True, exist_ok=True)
    sums: Counter[str] = Counter()
    worst = 0.0
    for path in args.files:
        truth = read_truth(path, args.cache)
        markup = extract(args.extract, path)
        text = key(plain(markup))
        pages = {n: broken(joints, text) for n, joints in enumerate(truth["joints"], 1)
                 if len(joints) >= JOINTS_MIN}
        faults: dict[str, Any] = {f"page {n}": lines[:2] for n, lines in pages.items() if lines}
        counts = {"pages": len(pages), "mixed": len(faults)}
        worst = max(worst, len(faults) / max(len(pages), 1))
        if len(declared := truth["declared"]) >= DECLARED_MIN:
            faults["missed"] = match(markup, declared)[0]
            missed, others = match(extract(args.extract, args.cache / path.name), declared)
            faults |= {"missed when hidden": missed, "not declared": others}
            counts |= {"declared": len(declared), "found": len(declared) - len(faults["missed"]),
                       "guessed": len(declared) - len(missed), "others": len(others)}
        sums.update(counts)
        print(f"{path.name[:28]:28}", *(f"{name} {n}" for name, n in counts.items()))
        for name, fault in faults.items() if args.verbose else ():
            print(f"    {name}: {fault}")
    print(f"mixed: {sums['mixed']} of {sums['pages']} pages of prose; worst file {worst:.3f}")
    if total := sums["declared"]:
        print(f"declared: {sums['found'] / total:.3f} of {total} found\n"
              f"hidden: {sums['guessed'] / total:.3f} found, and "
              f"{sums['guessed'] / (sums['guessed'] + sums['others']):.3f} of ours are declared")


if __name__ == "__main__":
    main()
