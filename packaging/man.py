#!/usr/bin/env python3
"""Writes the manual page of a program from its complete help.

    man.py PROGRAM SECTION PAGE.gz [EMULATOR...]

The help has paragraphs, and parts that begin with a heading ("Options:"). In a part stand commands
with what they do behind them, or options with their text below."""

import gzip
import re
import subprocess
import sys
from pathlib import Path

HEADING = re.compile(r"([A-Z][\w ]*):")
ENTRY = re.compile(r"  (\S.*?)(?:  +(\S.*))?")
SEE_ALSO = {"shoal": "shoald", "shoald": "shoal"}
ALL_HELP = {"shoal": "help", "shoald": "--help"}
SECTIONS = {"shoal": 1, "shoald": 8}


def escaped(text: str) -> str:
    """A hyphen that is typed stays one; a line may not begin as a request of roff does."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return f"\\&{text}" if text[:1] in (".", "'") else text


def entry(line: str) -> list[str]:
    """The beginning of a command or an option: its words, then what it does, as far as it stands
    there. Of options the environment's name and the default follow."""
    found = ENTRY.fullmatch(line)
    assert found, line
    words, text = found.groups()
    if words.startswith("--"):
        return [".TP", f"\\fB{escaped(words)}\\fR  {escaped(text or '')}".rstrip()]
    return [".TP", f"\\fB{escaped(words)}\\fR", *([escaped(text)] if text else [])]


def body(lines: list[str]) -> list[str]:
    """What stands below the first line, "Usage: ..."."""
    page = [".SH DESCRIPTION"]
    for line in lines:
        heading = HEADING.fullmatch(line)
        if heading:
            page.append(f".SH {heading[1].upper()}")
        elif not line:
            page.append(".PP")
        elif line.startswith("  ") and not line.startswith("   "):
            page += entry(line)
        else:
            page.append(escaped(line.strip()))
    # A paragraph's mark has no meaning before a heading or an entry, nor at the end.
    return [line for line, behind in zip(page, [*page[1:], ".SH"])
            if line != ".PP" or not behind.startswith((".SH", ".TP"))]


def manual(program: Path, section: int, emulator: list[str]) -> str:
    name = program.name
    told = [subprocess.run([*emulator, program, option], capture_output=True, text=True,
                           check=True).stdout
            for option in (ALL_HELP[name], "--version")]
    usage, _, *lines = told[0].splitlines()
    synopsis = usage.removeprefix(f"Usage: {name} ")
    # The first sentence says what the program is.
    summary = " ".join(lines[:lines.index("")]).split(". ")[0].rstrip(".")
    page = [f'.TH {name.upper()} {section} "" "{told[1].split()[-1]}" "Shoal"',
            ".SH NAME", f"{name} \\- {escaped(summary)}",
            ".SH SYNOPSIS", f"\\fB{name}\\fR {escaped(synopsis)}",
            *body(lines), ".SH SEE ALSO",
            f"\\fB{SEE_ALSO[name]}\\fR({SECTIONS[SEE_ALSO[name]]})"]
    return "\n".join(page) + "\n"


def main() -> None:
    program, section, to, *emulator = sys.argv[1:]
    text = manual(Path(program), int(section), emulator).encode()
    Path(to).write_bytes(gzip.compress(text, compresslevel=9, mtime=0))


if __name__ == "__main__":
    main()
