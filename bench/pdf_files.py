"""How well and how fast shoal-extract reads public PDF files, beside pdftotext (poppler-utils).

    pdf_files.py --extract build/bin/shoal-extract CAMELOT DOCLING
    pdf_files.py --extract build/bin/shoal-extract --reports FILE...

CAMELOT and DOCLING are checkouts of camelot-dev/camelot and docling-project/docling.

tables  The tables of the ICDAR 2013 competition, whose cells people wrote down. A row is whole if
        its cells stand in one row, in order. Its names are right if the name of each cell's column
        holds the lowest name above that cell. The set does not mark names: they are taken to be the
        first row, the rows that its cells reach down to, and a row under cells that span columns.
order   The share of the runs of four words in docling's expected paragraphs that stand so in the
        output, as a mean over files. The expected text is docling's own output.
heads   With --reports, only this: the share of their text that stands under a false heading, which
        begins like an item or reads like a sentence. The headings over 1 % of a file's text are
        listed, since no pattern finds all false ones. patronus-ai/financebench has annual reports.
speed   Pages a second of CPU time over all these files, one process a file, in turns.
"""

from __future__ import annotations

import argparse
import html
import os
import re
import resource
import subprocess
import unicodedata
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from statistics import mean
from typing import NamedTuple
from xml.etree import ElementTree

ICDAR = "tests/files/tabula/icdar2013-dataset/competition-dataset-"
HEAD_ROWS_MAX = 4
TORN, WHOLE, NAMED = range(3)


class Cell(NamedTuple):
    top: int
    bottom: int
    left: int
    right: int
    text: str


class Row(NamedTuple):
    names: list[str]
    cells: list[str]


def output_of(*command: str | Path) -> str:
    """The output is empty for a file that is refused."""
    done = subprocess.run(command, capture_output=True, check=False,
                          env={**os.environ, "SHOAL_OCR": "off"})
    return done.stdout.decode(errors="replace")


def plain(markup: str) -> str:
    return html.unescape(re.sub(r"<[^>]*>", " ", markup))


def key(text: str) -> str:
    return re.sub(r"[\W_]+", "", unicodedata.normalize("NFKC", text).casefold())


def true_cells(region: ElementTree.Element) -> Iterator[Cell]:
    for cell in region.iter("cell"):
        top, left = int(cell.attrib["start-row"]), int(cell.attrib["start-col"])
        if text := key(cell.findtext("content") or ""):
            yield Cell(top, int(cell.get("end-row", top)), left, int(cell.get("end-col", left)),
                       text)


def true_rows(cells: list[Cell]) -> Iterator[Row]:
    top = last = min(c.top for c in cells)
    left = min(c.left for c in cells)
    while last < top + HEAD_ROWS_MAX - 1 and any(
        c.top <= last < c.bottom or (c.bottom == last and left < c.left < c.right) for c in cells
    ):
        last += 1
    heads = sorted(c for c in cells if c.top <= last)
    for number in sorted({c.top for c in cells if c.top > last}):
        row = sorted((c for c in cells if c.top == number), key=lambda c: c.left)
        above = [[h.text for h in heads if h.left <= c.left <= h.right] for c in row]
        if len(row) > 1:
            yield Row([texts[-1] if texts else "" for texts in above], [c.text for c in row])


def read_rows(markup: str) -> Iterator[Row]:
    for table in re.findall(r"(?s)<table\b.*?</table>", markup):
        head, _, body = table.rpartition("</thead>")
        names = [key(plain(name)) for name in head.split("<th>")[1:]]
        for row in re.split(r"<tr\b[^>]*>", body)[1:]:
            yield Row(names, [key(plain(cell)) for cell in row.split("<td>")[1:]])


def judge(truth: Row, row: Row) -> int:
    places = [-1]
    for text in truth.cells:
        if text not in row.cells[places[-1] + 1:]:
            return TORN
        places.append(row.cells.index(text, places[-1] + 1))
    names = [row.names[i] if i < len(row.names) else "" for i in places[2:]]
    is_named = all(want in got for want, got in zip(truth.names[1:], names, strict=True))
    return NAMED if is_named and any(row.names) else WHOLE


def measure_tables(extract: Path, folder: Path) -> None:
    marks: Counter[int] = Counter()
    for file in sorted(folder.glob("*.pdf")):
        rows = list(read_rows(output_of(extract, file)))
        for region in ElementTree.parse(file.with_name(file.stem + "-str.xml")).iter("region"):
            cells = list(true_cells(region))
            for truth in true_rows(cells) if cells else ():
                marks[max((judge(truth, row) for row in rows), default=TORN)] += 1
    total = marks.total()
    print(f"{folder.name}: {total} rows, {1 - marks[TORN] / total:.3f} whole, "
          f"{marks[NAMED] / total:.3f} whole with the right names")


def words(text: str) -> list[str]:
    """A Chinese or Japanese character counts as a word."""
    text = unicodedata.normalize("NFKC", text).replace("\xad", "").casefold()
    return re.findall(r"[\u3040-\u30ff\u3400-\u9fff]|[^\W_\u3040-\u30ff\u3400-\u9fff]+", text)


def runs(text: str) -> list[tuple[str, ...]]:
    found = words(text)
    return [tuple(found[i:i + 4]) for i in range(len(found) - 3)]


def expected_runs(markdown: str) -> list[tuple[str, ...]]:
    no_prose = r"(?s:<!--.*?-->|\$\$.*?\$\$)|!\[[^\]]*\]\([^)]*\)|(?<=\])\([^)]*\)|(?m:^\|.*$)"
    prose = html.unescape(re.sub(no_prose, " ", markdown).replace("**", ""))
    return [run for p in re.split(r"\n\s*\n", prose) if len(words(p)) >= 20 for run in runs(p)]


def measure_order(extract: Path, files: list[Path]) -> None:
    shares: dict[str, list[float]] = {"Shoal": [], "pdftotext": []}
    for file in files:
        truth = file.parents[1] / "groundtruth" / (file.stem + ".md")
        wanted = expected_runs(truth.read_text()) if truth.exists() else []
        if len(wanted) < 30:
            continue
        for reader, text in (("Shoal", plain(output_of(extract, file))),
                             ("pdftotext", output_of("pdftotext", file, "-"))):
            found = set(runs(text))
            shares[reader].append(mean(run in found for run in wanted))
    print(f"order of {len(shares['Shoal'])} files: "
          + ", ".join(f"{reader} {mean(values):.3f}" for reader, values in shares.items()))


def is_false_heading(text: str) -> bool:
    lower = sum(word[0].islower() and len(word) > 3 for word in text.split())
    is_sentence = lower > 8 or (lower > 2 and text.endswith((".", ",", ";", ":")))
    return is_sentence or bool(re.match(r"[-*\xb7\u2022\u25a0-\u27bf]", text))


def measure_headings(extract: Path, files: list[Path]) -> None:
    total, false = 0, 0
    for file in files:
        first, *rest = re.split(r"(?s)<h(\d)\b[^>]*>(.*?)</h\d>", output_of(extract, file))
        size = len(plain(first).split())
        path: dict[str, str] = {}
        under: Counter[str] = Counter()
        for level, heading, body in zip(rest[::3], rest[1::3], rest[2::3], strict=True):
            path = {k: v for k, v in path.items() if k < level} | {level: plain(heading).strip()}
            count = len(plain(body).split())
            size += count
            false += count * any(map(is_false_heading, path.values()))
            under.update(dict.fromkeys(path.values(), count))
        total += size
        for heading, count in under.most_common():
            if 100 * count > size:
                print(f"{file.stem} {count / size:.3f} {heading[:100]}")
    print(f"{len(files)} reports: {false / total:.3f} of {total} words are under a false heading")


def cpu_s(*command: str | Path) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    output_of(*command)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def measure_speed(extract: Path, files: list[Path]) -> None:
    pages, ours, theirs = 0, 0.0, 0.0
    for file in files:
        if count := re.search(r"Pages: +(\d+)", output_of("pdfinfo", file)):
            pages += int(count[1])
            ours += cpu_s(extract, file)
            theirs += cpu_s("pdftotext", file, "-")
    print(f"{pages} pages: Shoal {pages / ours:.0f}, pdftotext {pages / theirs:.0f} a CPU second, "
          f"ratio {theirs / ours:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--extract", type=Path, required=True, help="the program shoal-extract")
    parser.add_argument("camelot", type=Path, nargs="?")
    parser.add_argument("docling", type=Path, nargs="?")
    parser.add_argument("--reports", type=Path, nargs="+", metavar="FILE")
    args = parser.parse_args()
    if args.reports:
        measure_headings(args.extract, args.reports)
        return
    if args.docling is None:
        parser.error("name CAMELOT and DOCLING, or --reports")
    for half in "eu", "us":
        measure_tables(args.extract, args.camelot / (ICDAR + half))
    files = sorted(args.docling.glob("tests/data/*/sources/*.pdf"))
    measure_order(args.extract, files)
    measure_speed(args.extract, files + sorted(args.camelot.glob("tests/files/**/*.pdf")))


if __name__ == "__main__":
    main()
