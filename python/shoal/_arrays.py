"""Vectors and payloads as people have them, as libshoal takes them."""

from __future__ import annotations

import ctypes
import datetime
import json
import struct
import sys
import uuid
from array import array
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Union

from .errors import InvalidRequest

if TYPE_CHECKING:
    import numpy as np
    import pandas
    import polars
    import pyarrow
    from numpy.typing import NDArray

    #: One vector: a list of numbers, or a NumPy array.
    Vector = Union[Sequence[float], NDArray[np.generic]]
    #: Several: a list of vectors, or an array with a row for each.
    Vectors = Union[Sequence[Vector], NDArray[np.generic]]
    Frame = Union[pandas.DataFrame, polars.DataFrame, pyarrow.Table, pyarrow.RecordBatch]


class Matrix:
    """Rows of floats in one piece of memory, which lives as long as this does."""

    def __init__(self, vectors: Any) -> None:
        numpy = sys.modules.get("numpy")  # who has an array has imported it
        try:
            if numpy is not None:
                rows = vectors.to_numpy() if hasattr(vectors, "to_numpy") else vectors
                if not hasattr(rows, "dtype") or getattr(rows.dtype, "hasobject", False):
                    rows = list(rows)  # a column of vectors is an array of objects
                self._floats: Any = numpy.ascontiguousarray(rows, dtype=numpy.float32)
                shape = self._floats.shape
                self.address: int = self._floats.ctypes.data
            else:
                rows = [array("f", v) for v in _as_rows(vectors)]
                if len({len(row) for row in rows}) > 1:
                    raise ValueError
                self._floats = array("f")
                for row in rows:
                    self._floats.extend(row)
                shape = (len(rows), len(rows[0]) if rows else 0)
                self.address = self._floats.buffer_info()[0]
        except (TypeError, ValueError):
            raise InvalidRequest("vectors must be numbers, and all of one length") from None
        if len(shape) == 1:
            shape = (1, *shape) if shape[0] else (0, 0)
        if len(shape) != 2:
            raise InvalidRequest(f"vectors must be rows of numbers, not {len(shape)}-dimensional")
        self.len, self.dim = int(shape[0]), int(shape[1])

    def row_address(self, row: int) -> int:
        return self.address + 4 * self.dim * row

    def row(self, row: int) -> memoryview[float]:
        """A copy of one vector."""
        return memoryview(ctypes.string_at(self.row_address(row), 4 * self.dim)).cast("f")

    def to_lists(self) -> list[list[float]]:
        return [list(self.row(row)) for row in range(self.len)]


def pack_vector(vector: Any) -> bytes:
    """The floats of one vector. A list and an array of float32 go a shorter way than a Matrix."""
    try:
        if type(vector) is list:
            return struct.pack(f"{len(vector)}f", *vector)
        view = memoryview(vector)
        if view.format == "f" and view.ndim == 1:
            return view.tobytes()
    except (TypeError, ValueError, OverflowError, struct.error):
        pass
    rows = Matrix(vector)
    if rows.len != 1:
        raise InvalidRequest("one vector is needed; nearest_batch takes several")
    return bytes(rows._floats)


def _as_rows(vectors: Any) -> Any:
    """A single vector is one row."""
    vectors = list(vectors)
    return [vectors] if vectors and isinstance(vectors[0], (int, float)) else vectors


def _plain(value: Any) -> Any:
    """What frames and arrays hold, as JSON has it. A missing value is null."""
    if type(value).__name__ in ("NaTType", "NAType"):  # of pandas
        return None
    if type(value).__module__ == "numpy" and value.dtype.kind in "mM":
        return list(value) if value.ndim > 0 else _plain_time(value[()])
    if type(value).__name__ in ("longdouble", "float128"):  # Its tolist() returns itself.
        return float(value)
    if hasattr(value, "tolist"):
        return value.tolist()
    if hasattr(value, "to_list"):  # of polars
        return value.to_list()
    if hasattr(value, "isoformat"):
        return value.isoformat()
    if isinstance(value, datetime.timedelta):
        return f"PT{value.total_seconds()}S"
    if isinstance(value, uuid.UUID):
        return str(value)
    if isinstance(value, Mapping):
        return dict(value)
    raise TypeError(f"{type(value).__name__} cannot be stored")


def _plain_time(value: Any) -> Any:
    """A time of NumPy is written as the same time of Python is. NumPy itself turns those in
    nanoseconds into integers."""
    if not isinstance(value.item(), int):
        return value.item()
    coarse = value.astype(f"{value.dtype.kind}8[us]")
    if coarse == value:
        return coarse.item()
    return str(value) if value.dtype.kind == "M" else f"PT{value.astype('m8[ns]').item() / 1e9}S"


def _with_plain_keys(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {_plain_key(key): _with_plain_keys(inner) for key, inner in value.items()}
    return [_with_plain_keys(v) for v in value] if isinstance(value, (list, tuple)) else value


def _plain_key(key: Any) -> Any:
    return key if key is None or isinstance(key, (str, int, float)) else _plain_key(_plain(key))


_encode = json.JSONEncoder(default=_plain, allow_nan=False).encode


def to_json(value: object) -> bytes:
    """Every request is encoded here, so that all of them take the same values."""
    try:
        try:
            return _encode(value).encode()
        except TypeError:  # the encoder does not ask _plain about keys
            return _encode(_with_plain_keys(value)).encode()
    except (TypeError, ValueError) as error:
        raise InvalidRequest(f"no JSON: {error}") from None


def to_plain(value: object) -> Any:
    """The value as it is stored."""
    return json.loads(to_json(value))


def inexact_integer(metadata: object) -> str | None:
    """Describes the first integer that the server cannot keep as one."""
    found: list[str] = []
    json.loads(to_json(metadata), parse_int=found.append)
    for digits in found:
        if not -(1 << 63) <= int(digits) < 1 << 64:
            return f"metadata: {digits} needs over 64 bits and would be a float; give it as a text"
    return None


def to_document_id(value: object) -> str:
    plain = value if type(value) is str else to_plain(value)
    if type(plain) not in (str, int):
        raise InvalidRequest(f"{value!r} is no id of a document: it has to be a text")
    return str(plain)


def from_frame(
    frame: Any, vector: str, id: str | None
) -> tuple[list[Any], list[Any] | None, list[Mapping[str, Any]]]:
    """Its vectors, ids and payloads: all other columns. What is missing in a row is left out."""
    is_arrow = hasattr(type(frame), "to_pylist")
    columns = {str(name): name for name in (frame.schema.names if is_arrow else frame.columns)}
    for wanted in (vector,) if id in (None, "id") else (vector, id):
        if str(wanted) not in columns:
            raise InvalidRequest(f"the frame has no column {wanted!r}; it has {', '.join(columns)}")
    if is_arrow:
        rows = frame.to_pylist()
    elif hasattr(frame, "to_dicts"):  # polars
        rows = frame.to_dicts()
    else:
        rows = frame.astype(object).where(frame.notna(), None).to_dict("records")
    vectors = columns.pop(str(vector))
    ids = None if id is None else columns.pop(str(id), None)
    payloads: list[Mapping[str, Any]] = [
        {key: row[name] for key, name in columns.items() if row[name] is not None} for row in rows
    ]
    return [r[vectors] for r in rows], None if ids is None else [r[ids] for r in rows], payloads


def batches(sizes: Sequence[int], len_max: int, size_max: int) -> Iterator[slice]:
    """Cuts a list into parts within both limits. An item that is too large is a part alone."""
    begin = total = 0
    for at, size in enumerate(sizes):
        if at > begin and (at - begin == len_max or total + size > size_max):
            yield slice(begin, at)
            begin, total = at, 0
        total += size
    if begin < len(sizes):
        yield slice(begin, len(sizes))
