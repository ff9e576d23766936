"""Changes an ELF file that was linked with a later glibc so that it loads with glibc 2.28.

A file names a version with each symbol that it takes from glibc, and the loader refuses it if a
version is unknown. Here each symbol of a later version loses its version, and the file no longer
names those versions. The loader then finds such a symbol by its name alone. That is right if

- glibc 2.28 has the same function, as it has those that moved from libpthread to libc, or
- python/glibc_compat.c defines it, or
- the reference is weak, so that the caller can do without it.

Any other symbol ends the build, and so does one that needs a later C++ runtime than GCC 8's.
Only 64-bit, little-endian files are read.
"""

from __future__ import annotations

import struct
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

#: The latest versions that manylinux_2_28 allows.
LATEST = {"GLIBC": (2, 28), "GLIBCXX": (3, 4, 24), "CXXABI": (1, 3, 11), "GCC": (7, 0, 0)}
#: These have other code in their later version. It differs only in how it reports errors.
SAME_IN_EFFECT = {"exp", "exp2", "exp10", "exp10f", "log", "log2", "pow", "hypot", "hypotf", "fmod",
                  "fmodf", "pthread_kill"}
#: This function changed under its old name. The two names are equally long.
START, OUR_START = "__libc_start_main", "shoal__start_main"

DYNAMIC, DYNSYM, VERDEF, VERNEED, VERSYM = 6, 11, 0x6FFFFFFD, 0x6FFFFFFE, 0x6FFFFFFF
DT_NEEDED, DT_VERNEEDNUM = 1, 0x6FFFFFFF
WEAK, NO_VERSION, HIDDEN = 2, 1, 0x8000
SECTION = struct.Struct("<IIQQQQIIQQ")
SYMBOL = struct.Struct("<IBBHQQ")
ENTRY = struct.Struct("<qQ")
NEEDED_FILE = struct.Struct("<HHIII")
NEEDED_VERSION = struct.Struct("<IHHII")


class Section(NamedTuple):
    header: int
    start: int
    size: int
    link: int
    entries: int


class Symbol(NamedTuple):
    number: int
    name: str
    name_at: int
    version: int
    address: int
    is_defined: bool
    is_weak: bool


class Need(NamedTuple):
    """A version that a file needs of a library. The names are offsets into the strings."""

    library: int
    hash: int
    flags: int
    version: int
    name: int


class Elf:
    """The dynamic tables of a file in memory. A change keeps the size and the layout."""

    def __init__(self, path: Path) -> None:
        self.data = bytearray(path.read_bytes())
        (table,) = struct.unpack_from("<Q", self.data, 0x28)
        (count,) = struct.unpack_from("<H", self.data, 0x3C)
        sections = []
        for header in range(table, table + count * SECTION.size, SECTION.size):
            _, kind, _, _, start, size, link, info, _, _ = SECTION.unpack_from(self.data, header)
            sections.append((kind, Section(header, start, size, link, info)))
        self.sections = dict(sections)
        self.strings = sections[self.sections[DYNSYM].link][1].start

    def text(self, offset: int) -> str:
        start = self.strings + offset
        return self.data[start : self.data.index(0, start)].decode()

    def entries(self, tag: int) -> dict[int, int]:
        """The values of the dynamic entries with this tag, by their place in the file."""
        table = self.sections[DYNAMIC]
        places = range(table.start, table.start + table.size, ENTRY.size)
        found = ((at, *ENTRY.unpack_from(self.data, at)) for at in places)
        return {at: value for at, kind, value in found if kind == tag}

    def libraries(self) -> list[str]:
        return [self.text(name) for name in self.entries(DT_NEEDED).values()]

    def search_last(self, library: str) -> None:
        entries = self.entries(DT_NEEDED)
        names = sorted(entries.values(), key=lambda name: self.text(name) == library)
        for at, name in zip(entries, names):
            ENTRY.pack_into(self.data, at, DT_NEEDED, name)

    def symbols(self) -> Iterator[Symbol]:
        table, versions = self.sections[DYNSYM], self.sections[VERSYM]
        rows = SYMBOL.iter_unpack(self.data[table.start : table.start + table.size])
        for number, (name, info, _, section, address, _) in enumerate(rows):
            (version,) = struct.unpack_from("<H", self.data, versions.start + 2 * number)
            yield Symbol(number, self.text(name), self.strings + name, version & ~HIDDEN, address,
                         is_defined=section != 0, is_weak=info >> 4 == WEAK)

    def drop_version(self, symbol: Symbol) -> None:
        at = self.sections[VERSYM].start + 2 * symbol.number
        struct.pack_into("<H", self.data, at, NO_VERSION)

    def defined_versions(self) -> dict[int, str]:
        names, at = {}, self.sections[VERDEF].start
        for _ in range(self.sections[VERDEF].entries):
            _, _, version, _, _, first, step = struct.unpack_from("<HHHHIII", self.data, at)
            names[version] = self.text(struct.unpack_from("<I", self.data, at + first)[0])
            at += step
        return names

    def needs(self) -> Iterator[Need]:
        at = self.sections[VERNEED].start
        for _ in range(self.sections[VERNEED].entries):
            _, count, library, first, step = NEEDED_FILE.unpack_from(self.data, at)
            own = at + first
            for _ in range(count):
                *fields, own_step = NEEDED_VERSION.unpack_from(self.data, own)
                yield Need(library, *fields)
                own += own_step
            at += step

    def set_needs(self, needs: list[Need]) -> None:
        """Writes the table anew with some of the needs that it had."""
        by_library = defaultdict(list)
        for need in needs:
            by_library[need.library].append(need)
        table = bytearray()
        for number, (library, own) in enumerate(by_library.items(), start=1):
            size = NEEDED_FILE.size + len(own) * NEEDED_VERSION.size
            step = size if number < len(by_library) else 0
            table += NEEDED_FILE.pack(1, len(own), library, NEEDED_FILE.size, step)
            for need in own:
                step = 0 if need is own[-1] else NEEDED_VERSION.size
                table += NEEDED_VERSION.pack(*need[1:], step)
        section = self.sections[VERNEED]
        self.data[section.start : section.start + section.size] = table.ljust(section.size, b"\0")
        struct.pack_into("<I", self.data, section.header + 0x2C, len(by_library))
        (at,) = self.entries(DT_VERNEEDNUM)
        ENTRY.pack_into(self.data, at, DT_VERNEEDNUM, len(by_library))


def is_too_new(version: str) -> bool:
    """A version of glibc without a number, such as GLIBC_ABI_DT_RELR, is too new as well."""
    family, _, number = version.partition("_")
    if family not in LATEST:
        return False
    if not number[0].isdigit():
        return family == "GLIBC"
    return tuple(int(part) for part in number.split(".")) > LATEST[family]


def old_names(library: Path) -> set[str]:
    """The symbols of a part of glibc that mean the same without a version, in glibc 2.28 too.

    Without a version the loader takes the first version of all, if the symbol has that, and
    otherwise its default."""
    elf = Elf(library)
    versions = elf.defined_versions()
    by_name = defaultdict(list)
    for symbol in elf.symbols():
        if symbol.is_defined and symbol.version > NO_VERSION:
            by_name[symbol.name].append(symbol)
    names = set()
    for name, symbols in by_name.items():
        symbols.sort(key=lambda symbol: symbol.version)
        old = [symbol for symbol in symbols if not is_too_new(versions[symbol.version])]
        if old:
            taken = old[0] if old[0].version == NO_VERSION + 1 else old[-1]
            if taken.address == symbols[-1].address or name in SAME_IN_EFFECT:
                names.add(name)
    return names


def defined_names(library: Path) -> set[str]:
    return {symbol.name for symbol in Elf(library).symbols() if symbol.is_defined}


def retarget(path: Path, known: set[str], compat: str) -> None:
    """`known` are the symbols that may lose their version. `compat` is the name of the library of
    python/glibc_compat.c, which the file needs already."""
    elf = Elf(path)
    elf.search_last(compat)
    if VERNEED in elf.sections:
        needs = list(elf.needs())
        too_new = {n.version: elf.text(n.name) for n in needs if is_too_new(elf.text(n.name))}
        symbols = [symbol for symbol in elf.symbols() if symbol.version in too_new]
        missing = [f"{s.name}@{too_new[s.version]}" for s in symbols
                   if s.name not in known and not s.is_weak]
        missing += [name for name in too_new.values() if not name[-1].isdigit()]
        if missing:
            sys.exit(f"{path.name} needs what manylinux_2_28 lacks: {', '.join(sorted(missing))}\n"
                     "Define a function of glibc in python/glibc_compat.c; link C++ statically.")
        for symbol in symbols:
            elf.drop_version(symbol)
            if symbol.name == START and path.name != compat:
                elf.data[symbol.name_at : symbol.name_at + len(START)] = OUR_START.encode()
        elf.set_needs([need for need in needs if need.version not in too_new])
    path.write_bytes(elf.data)
