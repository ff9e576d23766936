"""Points to and from the blocks of libshoal.

A small read takes the engine a few microseconds, so this code counts its steps. It takes each array
of a result in one piece, parses all payloads at once, and leaves vectors packed.
"""

from __future__ import annotations

import json
import struct
import uuid
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from ctypes import c_char_p, c_void_p, pointer
from itertools import pairwise
from typing import Any

from ._arrays import Matrix
from ._library import (
    Block,
    Id,
    Page,
    Result,
    Search,
    Select,
    Vectors,
    Why,
    Write,
    chars,
    check,
    lib,
)
from .errors import InvalidRequest
from .results import Point, PointId, Points

#: These are a ``struct shoal_id``.
_NUMBER, _UUID = struct.Struct("8xQ16x"), struct.Struct("?15x16s")
_POINTER = struct.Struct("P")
ID_BYTES = _NUMBER.size
DENSE, SPARSE = 0, 1  # enum shoal_vector_kind
FLOAT_BYTES = 4

#: By ``not with_payload`` and ``not with_vector``.
_SELECTS = [[Select(payload, vectors) for vectors in (True, False)] for payload in (True, False)]
_parse = json.JSONDecoder().raw_decode
_new = object.__new__


# --- ids ----------------------------------------------------------------------------------------


def pack_id(id: object) -> bytes:
    """The text "1" is the id 1."""
    if type(id) is int and 0 <= id < 1 << 64:
        return _NUMBER.pack(id)
    if isinstance(id, uuid.UUID):
        return _UUID.pack(True, id.bytes)
    made = Id()
    if lib.shoal_id_parse(str(id).encode(), made) != 0:
        raise InvalidRequest(f"{id!r} is no id: it has to be a whole number or a UUID")
    return bytes(made)


def pack_ids(ids: Sequence[object]) -> bytes:
    return pack_id(ids[0]) if len(ids) == 1 else b"".join([pack_id(id) for id in ids])


def pack_possible_ids(ids: Sequence[object]) -> bytes:
    """Leaves out those that no point can have."""
    try:
        return pack_ids(ids)
    except InvalidRequest:
        packed = []
        for id in ids:
            with suppress(InvalidRequest):
                packed.append(pack_id(id))
        return b"".join(packed)


def unpack_ids(packed: bytes) -> list[PointId]:
    ids: list[Any] = memoryview(packed).cast("Q")[1::4].tolist()
    if 1 in packed[::ID_BYTES]:
        for at, (is_uuid, raw) in enumerate(_UUID.iter_unpack(packed)):
            if is_uuid:
                h = raw.hex()
                ids[at] = f"{h[:8]}-{h[8:12]}-{h[12:16]}-{h[16:20]}-{h[20:]}"
    return ids


def listed(ids: Any) -> list[Any]:
    """A single id is not taken for a list of its characters."""
    if type(ids) is list:
        return ids
    if isinstance(ids, (int, str)) or not isinstance(ids, Iterable):
        return [ids]
    is_numbers = getattr(getattr(ids, "dtype", None), "kind", "") in ("i", "u")
    return list(ids.tolist() if is_numbers and hasattr(ids, "tolist") else ids)


def to_point_ids(ids: Any) -> list[PointId]:
    """The ids as they are stored."""
    return unpack_ids(pack_ids(listed(ids)))


def point_ids_among(ids: Iterable[Any]) -> list[PointId]:
    """Leaves out those that no point can have."""
    return unpack_ids(pack_possible_ids(list(ids)))


# --- results ------------------------------------------------------------------------------------


def _column(column: Vectors, count: int) -> list[Any]:
    """The vector of each point, or None. A dense one is left as the bytes of its floats."""
    values, size = column.values, FLOAT_BYTES * column.dim
    vectors: list[Any]
    if column.kind == DENSE:
        vectors = [values[at : at + size] for at in range(0, count * size, size)]
    else:
        offsets = column.offsets[: count + 1]
        floats = memoryview(values[: FLOAT_BYTES * offsets[-1]]).cast("f")
        vectors = [
            {"indices": column.indices[begin:end], "values": floats[begin:end].tolist()}
            if column.kind == SPARSE
            else [floats[at : at + column.dim].tolist() for at in range(begin, end, column.dim)]
            for begin, end in pairwise(offsets)
        ]
    if column.present:
        return [v if is_there else None for v, is_there in zip(vectors, column.present[:count])]
    return vectors


def _vectors(result: Result, is_search: bool) -> list[Any]:
    """The vectors of each point as the HTTP API shows them: by their names, unless a point has only
    the one without a name. A search gives the one that it has compared."""
    columns, count = result.vectors[: result.vectors_len], result.len
    if len(columns) == 1 and (is_search or not (columns[0].name or columns[0].present)):
        return _column(columns[0], count)
    if is_search:
        return []
    named: list[dict[str, Any]] = [{} for _ in range(count)]
    for column in columns:
        name = column.name.decode()
        for vectors, vector in zip(named, _column(column, count)):
            if vector is not None:
                vectors[name] = vector
    return [vectors[""] if len(vectors) == 1 and "" in vectors else vectors for vectors in named]


def _points(
    result: Result, scores: list[float] | None, no_payload: bytes, with_vector: bool
) -> Points:
    """``no_payload`` is the JSON for a point that has none. Only searches have scores."""
    count, texts, payloads = result.len, result.payloads, None
    if texts:
        texts = texts[:count]
        if None in texts:
            texts = [text or no_payload for text in texts]
        payloads = _parse(f"[{b','.join(texts).decode()}]")[0]
    elif no_payload != b"null":
        payloads = [{} for _ in range(count)]
    vectors = _vectors(result, scores is not None) if with_vector else None
    points, at = Points(), 0
    for id in unpack_ids(result.ids[: count * ID_BYTES]):
        point = _new(Point)  # The constructor of a frozen class takes twice as long.
        members = point.__dict__
        members["id"] = id
        members["score"] = scores[at] if scores else 0.0
        members["payload"] = payloads[at] if payloads else None
        if vectors:
            members["_packed"] = vectors[at]
        else:
            members["vector"] = None
        points.append(point)
        at += 1  # noqa: SIM113 - enumerate() costs a read of one point more than it saves others
    return points


# --- calls --------------------------------------------------------------------------------------


def get(handle: c_void_p, name: bytes, ids: bytes, with_payload: bool, with_vector: bool) -> Points:
    out, why, select = c_void_p(), Why(), _SELECTS[not with_payload][not with_vector]
    try:
        if status := lib.shoal_get_block(handle, name, ids, len(ids) // ID_BYTES, select, out, why):
            check(status, why)
        result = Result.from_address(out.value or 0)
        return _points(result, None, b"{}" if with_payload else b"null", with_vector)
    finally:
        lib.shoal_result_free(out)


def scroll(
    handle: c_void_p, name: bytes, page: Page, with_payload: bool, with_vector: bool
) -> tuple[Points, bytes | None]:
    """Also returns the offset of the next page, if there is one."""
    out, why, select = c_void_p(), Why(), _SELECTS[not with_payload][not with_vector]
    try:
        check(lib.shoal_scroll_block(handle, name, page, select, out, why), why)
        result = Result.from_address(out.value or 0)
        points = _points(result, None, b"{}" if with_payload else b"null", with_vector)
        return points, bytes(result.next) if result.more else None
    finally:
        lib.shoal_result_free(out)


def for_rows(search: Search, rows: Matrix, begin: int, count: int) -> Any:
    """An array with the search for each of these rows. It keeps both alive, since a call that
    Ctrl-C has left goes on."""
    rest = bytes(search)[_POINTER.size :]  # The vector comes first.
    packed = rest.join(map(_POINTER.pack, map(rows.row_address, range(begin, begin + count))))
    searches = (Search * count).from_buffer_copy(packed + rest)
    searches.sources = search, rows  # type: ignore[attr-defined]
    return searches


def search(
    handle: c_void_p, name: bytes, searches: Any, count: int, with_vector: bool
) -> list[Points]:
    """``searches`` is one ``struct shoal_search``, or an array of them."""
    out, why = c_void_p(), Why()
    try:
        if status := lib.shoal_search_batch(handle, name, searches, count, out, why):
            check(status, why)
        result = Result.from_address(out.value or 0)
        found = [_points(result, result.scores[: result.len], b"null", with_vector)]
        if count != 1:
            starts = result.starts[: count + 1]
            found = [Points(found[0][begin:end]) for begin, end in pairwise(starts)]
        if result.shards_answered != result.shards_asked:
            for hits in found:
                hits.is_complete = False
        return found
    finally:
        lib.shoal_result_free(out)


def upserter(
    name: bytes,
    rows: Matrix,
    part: slice,
    ids: bytes,
    payloads: Sequence[bytes | None],
    using: bytes | None,
) -> Callable[[c_void_p], None]:
    """Returns the call that stores a part of the rows, with their ids and payloads."""

    def upsert(handle: c_void_p) -> None:
        count, texts, why = part.stop - part.start, payloads[part], Why()
        values = chars(rows.row_address(part.start))
        column = Vectors(name=using, dim=rows.dim, values=values)
        block = Block(
            len=count,
            ids=chars(ids[ID_BYTES * part.start : ID_BYTES * part.stop]),
            vectors=pointer(column),
            vectors_len=1,
            payloads=(c_char_p * count)(*texts) if any(texts) else None,
        )
        check(lib.shoal_upsert_block(handle, name, block, Write(wait=True), why), why)

    return upsert
