"""Whether the numbers of paragraphs in Word files are those that Word computed.

    word_numbers.py --extract build/bin/shoal-extract FILE.docx...

Word stores a paragraph's number in the table of contents and in each cross-reference to it. A
stored number agrees with ours if one ends with the other, as "2.1(a)" and "(a)" do. Word updates
these fields only on request, so some are out of date. docs/BENCHMARK.md gives the result for the
two ILPA agreements and nvca-regression/source.docx in UseJunior/safe-docx.
"""

from __future__ import annotations

import argparse
import html
import re
import subprocess
import zipfile
from collections.abc import Iterator

PARAGRAPH = re.compile(r"(?s)<w:p[ >].*?</w:p>")
REFERENCE = re.compile(r'(?s) REF (\w+)[^<]*\\[rnw]\b.*?"separate"(.*?)"end"')
ENTRY = re.compile(r'(?s)<w:hyperlink w:anchor="(_Toc\d+)"(.*?)<w:tab/>.*?<w:tab/>')
START_LETTERS = 30


def text_of(xml: str) -> str:
    return html.unescape("".join(re.findall(r"<w:t(?: [^>]*)?>([^<]*)", xml)))


def parts(text: str) -> list[str]:
    """Leaves out what looks like the mark of a footnote."""
    return re.findall(r"[^\W_]+", re.sub(r"\[\d+\]", "", text.casefold()))


def stored_numbers(path: str) -> Iterator[tuple[str, list[str]]]:
    """Yields how a paragraph begins, and the number that is stored for it."""
    with zipfile.ZipFile(path) as archive:
        paragraphs = PARAGRAPH.findall(archive.read("word/document.xml").decode())
    starts = {name: "".join(parts(text_of(p)))[:START_LETTERS] for p in paragraphs
              for name in re.findall(r'<w:bookmarkStart [^>]*w:name="(\w+)"', p)}
    fields = {(starts.get(name, ""), text_of(shown)) for p in paragraphs
              for name, shown in REFERENCE.findall(p) + ENTRY.findall(p)}
    for start, shown in sorted(fields):
        if start and parts(shown) and not start.startswith("".join(parts(shown))):
            yield start, parts(shown)


def our_numbers(markup: str, start: str) -> list[list[str]]:
    """A title may have been split off its paragraph, so the next line counts as well."""
    lines = [parts(html.unescape(re.sub(r"<[^>]*>", "", line)))[:40]
             for line in markup.split("\n")]
    return [line[:n] for line, below in zip(lines, [*lines[1:], []], strict=True)
            for n in range(1, min(len(line), 6)) if "".join(line[n:] + below).startswith(start)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--extract", required=True)
    parser.add_argument("files", nargs="+")
    args = parser.parse_args()
    files = agreed = total = 0
    for path in args.files:
        stored = list(stored_numbers(path))
        if not stored:
            continue
        files += 1
        markup = subprocess.run([args.extract, path], capture_output=True, text=True, check=False,
                                env={"SHOAL_OCR": "off"}).stdout
        for start, number in stored:
            ours = our_numbers(markup, start)
            agrees = any(n[-len(number):] == number[-len(n):] for n in ours)
            total += 1
            agreed += agrees
            if not agrees:
                print(f"{path}: {start}: Word {number}, Shoal {ours[:3]}")
    print(f"{agreed} of {total} stored numbers in {files} files agree")


if __name__ == "__main__":
    main()
