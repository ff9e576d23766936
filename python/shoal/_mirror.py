"""Rows, data frames, JSON Lines and folders as the records of ``shoal_mirror``."""

from __future__ import annotations

import ctypes
import dataclasses
import decimal
import math
import os
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from . import _ingest, _library
from ._arrays import to_json
from ._connection import Connection
from ._ingest import OnProgress
from .embedder import Chosen
from .errors import InvalidRequest, NotFound
from .results import Mirrored

#: The server keeps the integers in this range exactly.
INTEGERS = range(-(1 << 63), 1 << 64)


def _plain_decimal(value: decimal.Decimal) -> object:
    """Returns a number, so that filters can compare it, unless that would lose digits."""
    if not value.is_finite():
        return _plain(float("nan") if value.is_nan() else float(value))
    if value == value.to_integral_value():
        return _plain(int(value))
    return float(value) if decimal.Decimal(repr(float(value))) == value else str(value)


def _plain(value: Any) -> Any:
    """Returns None for a missing value. Dates and the like are left to ``to_json``."""
    if getattr(getattr(value, "dtype", None), "kind", "M") not in "mM":
        value = value.tolist() if hasattr(value, "tolist") else value
    if isinstance(value, Mapping):
        return {key: _plain(inner) for key, inner in value.items()}
    if isinstance(value, (list, tuple)):
        return [_plain(inner) for inner in value]
    if isinstance(value, decimal.Decimal):
        return _plain_decimal(value)
    if isinstance(value, float) and not math.isfinite(value):
        return None if math.isnan(value) else str(value)
    if type(value) is int and value not in INTEGERS:
        return str(value)
    return None if type(value).__name__ in ("NAType", "NaTType") else value


def _rows_of(records: Any) -> Iterable[Any]:
    if hasattr(records, "iter_rows"):  # polars
        return list(records.iter_rows(named=True))
    if hasattr(records, "itertuples"):  # pandas; an index with a name is a column
        levels = [n for n in records.index.names if n is not None and n not in records.columns]
        return list((records.reset_index(levels) if levels else records).to_dict("records"))
    if hasattr(records, "to_pylist"):  # Arrow
        return list(records.to_pylist())
    if isinstance(records, (Mapping, bytes)) or not isinstance(records, Iterable):
        raise InvalidRequest("records must be rows, a data frame, or a path")
    return records


def _fields_of(row: Any, records: Any) -> Mapping[str, Any]:
    if hasattr(row, "_asdict"):
        return dict(row._asdict())
    if hasattr(row, "keys"):
        names = row.keys()  # Iterating a row of sqlite3 gives its values.
        return {name: row[name] for name in names}
    if dataclasses.is_dataclass(row) and not isinstance(row, type):
        return dataclasses.asdict(row)
    if getattr(records, "description", None):  # a cursor of the DB-API
        return dict(zip((column[0] for column in records.description), row, strict=True))
    raise InvalidRequest(f"{row!r:.40} has no names for its fields")


def _lines_of(records: Any) -> Iterator[bytes]:
    for number, row in enumerate(_rows_of(records), 1):
        try:
            yield to_json(_plain(_fields_of(row, records)))
        except InvalidRequest as error:
            raise InvalidRequest(f"row {number}: {error}") from None


def _read(path: str) -> bytes:
    if not os.path.exists(path):
        raise NotFound(_ingest.not_there(path))
    with open(path, "rb") as file:
        return file.read()


class DocumentMirror(ABC):
    """This method is one of a collection."""

    name: str
    embedder: Chosen

    @abstractmethod
    def _connected(self) -> Connection: ...

    def mirror(
        self,
        set: str,
        records: Any,
        *,
        id: str | None = None,
        text: str | None = None,
        title: str | None = None,
        link: str | None = None,
        type: str | None = None,
        metadata: Mapping[str, Any] | None = None,
        readers: list[str] | str | None = None,
        include: str | Sequence[str] = (),
        exclude: str | Sequence[str] = (),
        allow_empty: bool = False,
        defer: bool = False,
        shard_key: int | str | None = None,
        progress: OnProgress = False,
        encoding: str | None = None,
    ) -> Mirrored:
        """Makes the set equal to the records: stores those that have changed, and then deletes the
        set's other documents. If a row cannot be stored, that raises an error, and none is deleted.

        :param records: dicts, rows of a database or its cursor, a data frame of pandas or polars,
            or the path of a folder or of a file of JSON Lines.
        :param id: the field with a row's id, or a template such as ``"faq/{key}"``. The default is
            the field "id". Likewise ``text``, ``title`` and ``link``. The other fields become
            metadata, but for "readers" and "expires_at".
        :param link: for a folder, a template with ``{path}`` or ``{stem}``.
        :param type: the media type of the rows' texts, such as ``text/markdown``.
        :param metadata: fields that all records get. Likewise ``readers``.
        :param include: for a folder, as for ``ingest``. Likewise ``exclude`` and ``encoding``.
        :param allow_empty: lets an input without any record delete the whole set.
        """
        path = os.path.expanduser(records) if isinstance(records, (str, os.PathLike)) else None
        what = _library.Mirror(
            set=_library.text(set),
            link=_library.text(link),
            include=_ingest.lines_of(include) or None,
            exclude=_ingest.lines_of(exclude) or None,
            labels=_ingest.labels_of(_plain(metadata), readers),
            allow_empty=allow_empty,
            shard_key=_ingest.key_of(shard_key),
            flags=_ingest.flags_of(False, defer),
            encoding=_library.text(encoding),
        )
        if path is not None and os.path.isdir(path):
            if (id, text, title, type) != (None,) * 4:
                raise InvalidRequest("id, text, title and type are for rows, and not for a folder")
            what.folder = os.fsencode(path)
        else:
            lines = b"\n".join(_lines_of(records)) if path is None else _read(path)
            names = map(_library.text, (id, text, title, type))
            what.rows = ctypes.pointer(_library.Rows(lines, len(lines), *names))
        sums = _library.Mirrored()
        told = _ingest.follow(
            self._connected(), "shoal_mirror", self.name, what, sums, progress, self.embedder
        )
        return Mirrored(sums.added, sums.replaced, sums.unchanged, sums.deleted, told["problems"])
