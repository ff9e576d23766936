"""Stores files and folders, with a progress bar."""

from __future__ import annotations

import difflib
import os
import warnings
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from ctypes import Structure, byref, c_char_p
from typing import Any

from . import _download, _embedding, _library
from ._arrays import to_json
from ._connection import Connection
from ._library import Events, Why, check, lib
from .embedder import Chosen
from .errors import Error, NotFound
from .results import Ingested, Progress

# Kinds of events (shoal.h).
PROGRESS, FAILED = 0, 1
WARNING, CUT, NO_TEXT, NO_ORIGINALS, IGNORED, DOWNLOAD = range(1, 7)  # enum shoal_note
KEEP_ORIGINALS, DEFER = 1, 2  # enum shoal_ingest_flag

#: Whether there is a progress bar, or a function that is called instead. None: if somebody looks.
OnProgress = bool | Callable[[Progress], object] | None


def flags_of(keep_originals: bool, defer: bool) -> int:
    return KEEP_ORIGINALS * keep_originals | DEFER * defer


def key_of(shard_key: int | str | None) -> bytes | None:
    """Digits mean a number to libshoal, unless a backslash begins them."""
    is_digits = isinstance(shard_key, str) and shard_key.isascii() and shard_key.isdigit()
    return None if shard_key is None else ("\\" * is_digits + str(shard_key)).encode()


def labels_of(metadata: Mapping[str, Any] | None, readers: object) -> _library.Labels:
    return _library.Labels(
        to_json(metadata) if metadata else None, None if readers is None else to_json(readers)
    )


def ingest(
    connection: Connection,
    collection: str,
    paths: Sequence[str | os.PathLike[str]],
    sync: bool,
    shard_key: int | str | None,
    shards: int,
    progress: OnProgress,
    include: str | Sequence[str],
    exclude: str | Sequence[str],
    *,
    keep_originals: bool,
    defer: bool,
    labels: _library.Labels,
    encoding: str | None,
    embedder: Chosen,
) -> Ingested:
    names = [os.fsencode(os.path.expanduser(path)) for path in paths]
    what = _library.Ingest(
        paths=(c_char_p * len(names))(*names),
        paths_len=len(names),
        sync=sync,
        shard_key=None if shard_key is None else str(shard_key).encode(),
        shards=shards,
        flags=flags_of(keep_originals, defer),
        include=lines_of(include),
        exclude=lines_of(exclude),
        labels=labels,
        encoding=_library.text(encoding),
    )
    result = run(connection, "shoal_ingest", collection, what, progress, embedder)
    missing = [not_there(os.fsdecode(name)) for name in names if not os.path.lexists(name)]
    if missing and len(missing) == len(names) and result.removed == 0:
        raise NotFound("; ".join(missing))
    for why in missing:
        warnings.warn(why, stacklevel=3)
    return result


def run(
    connection: Connection,
    function: str,
    collection: str,
    what: _library.Ingest | _library.Add,
    progress: OnProgress,
    embedder: Chosen,
) -> Ingested:
    sums = _library.Ingested()
    told = follow(connection, function, collection, what, sums, progress, embedder)
    return Ingested(**{name: getattr(sums, name) for name, *_ in sums._fields_}, **told)


def follow(
    connection: Connection,
    function: str,
    collection: str,
    what: Structure,
    sums: Structure,
    progress: OnProgress,
    embedder: Chosen,
) -> dict[str, Any]:
    """Calls a function of libshoal that stores documents, and takes its events in this thread.
    Returns what they have told, as members of :class:`Ingested`."""

    def call(tell: Callable[[_Told | _embedding.Job], bool]) -> None:
        on_event = _library.OnIngest(lambda _, event: tell(_Told(event.contents)))
        why = Why()
        with _embedding.writing(connection, embedder, tell) as handle:
            rest = what, on_event, None, byref(sums), why
            check(getattr(lib, function)(handle, collection.encode(), *rest), why)

    is_add = function == "shoal_add"
    level = 3 if function == "shoal_mirror" else 5  # of the user's call
    events: Events[_Told | _embedding.Job] = Events(call)
    problems: dict[str, str] = {}
    unread: dict[str, list[str]] = {}
    ignored: list[str] = []
    try:
        with _bar(not callable(progress) and progress) as bar, _download.Progress() as download:
            for event in events:
                if isinstance(event, _embedding.Job):
                    event.run(events)
                elif event.kind == FAILED:
                    problems[event.path] = event.text
                elif event.note == WARNING:
                    text = event.text.removeprefix("warning: ")
                    unread.setdefault(event.path, []).append(text)
                    warnings.warn(f"{event.path}: {text}", stacklevel=level)
                elif event.note == CUT:
                    warnings.warn(f"{event.path}: {event.text}", stacklevel=level)
                elif event.note == NO_ORIGINALS:
                    warnings.warn(event.text, stacklevel=level)
                elif event.note == IGNORED:
                    ignored.append(event.text.replace("; --include ", "; include=")
                                   .replace(", --include ", ", include="))
                elif event.kind == PROGRESS and bar is not None:
                    event.show(bar)
                elif event.kind == PROGRESS and callable(progress):
                    progress(event.progress)
                elif event.note == DOWNLOAD and (progress is not False or is_add):
                    download.show(event.text)
    finally:
        events.cancel()
    events.result()
    return {"problems": problems, "warnings": unread, "ignored": tuple(ignored)}


def lines_of(patterns: str | Sequence[str]) -> bytes:
    return os.fsencode(patterns if isinstance(patterns, str) else "\n".join(patterns))


def not_there(path: str) -> str:
    folder, name = os.path.split(os.path.abspath(path))
    try:
        near = difflib.get_close_matches(name, os.listdir(folder), n=1)
    except OSError:
        near = []
    hint = f" (is it {near[0]}?)" if near else ""
    return f"there is no file or folder {os.path.abspath(path)}{hint}"


class _Told:
    """An event of an ingest, copied: the original lives as long as the call that brings it."""

    def __init__(self, event: _library.IngestEvent) -> None:
        self.kind, self.note = int(event.kind), int(event.note)
        self.path = os.fsdecode(event.path or b"")
        self.text = (event.text or b"").decode(errors="replace")
        self.done, self.left = int(event.text_done), int(event.text_left)
        self.progress = Progress(
            self.done, self.done + self.left, event.files_done, event.files_total
        )
        self.files = f"{event.files_done}/{event.files_total} files"
        if self.kind == PROGRESS and self.path:
            self.files += f", OCR of {os.path.basename(self.path)}"

    def show(self, bar: Any) -> None:
        bar.total = self.done + self.left
        bar.set_postfix_str(self.files, refresh=False)
        bar.update(self.done - bar.n)


def _bar(wanted: bool | None) -> AbstractContextManager[Any]:
    """A bar of tqdm, or None where there is none or nobody would see it."""
    if wanted is False or (wanted is None and not _download.is_watched()):
        return nullcontext()
    try:
        from tqdm.auto import tqdm
    except ImportError:
        if wanted:
            raise Error("progress bars need tqdm: pip install tqdm") from None
        return nullcontext()
    bar: AbstractContextManager[Any] = tqdm(unit="B", unit_scale=True, desc="ingest")
    return bar
