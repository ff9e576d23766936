"""Blocks of points, in C and in Python: every address gives what the JSON routes give."""

import asyncio
import ctypes
import dataclasses
import importlib
import itertools
import json
import os
import pickle
import subprocess
import sys
import threading
import uuid
from array import array
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from python_package import ROOT
from shoald import BIN, SLOWDOWN, Shoald, scaled

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")

Json = dict[str, Any]
LIBRARY = str(BIN.parent / "lib/libshoal-embedded.so")
DENSE, SPARSE, MULTI = range(3)
KINDS = {"": (DENSE, 2), "title": (DENSE, 3), "words": (SPARSE, 0), "tokens": (MULTI, 2)}
SETTINGS = {
    "vectors": {"title": {"size": 3, "distance": "Euclid"}, "": {"size": 2, "distance": "Dot"},
                "tokens": {"size": 2, "distance": "Dot",
                           "multivector_config": {"comparator": "max_sim"}}},
    "sparse_vectors": {"words": {}}}
UUID = "550e8400-e29b-41d4-a716-446655440000"
POINTS: list[Json] = [
    {"id": 1, "payload": {"é": "\0", "tenant": "ada"}, "shard_key": "eu", "vector": {
        "": [1, 0.5], "title": [1, 2, 3], "words": {"indices": [2, 4294967295], "values": [1, 2]},
        "tokens": [[1, 2], [3, 4], [5, 6]]}},
    {"id": 2, "payload": {}, "shard_key": 7, "vector": {"": [2, 0.25]}},
    {"id": 3, "payload": {"n": 3}, "shard_key": "eu", "vector": {}},
    {"id": 2**64 - 1, "payload": {}, "shard_key": 7, "vector": {
        "words": {"indices": [], "values": []}, "tokens": [[7, 8]]}},
    {"id": UUID, "payload": {"n": 5}, "shard_key": "eu", "vector": {
        "": [3, 0], "title": [0, 0, 1]}},
]
IDS = [point["id"] for point in POINTS]
_numbers = itertools.count()


@pytest.fixture(scope="module")
def shoal() -> Any:
    os.environ["SHOAL_LIBRARY"] = LIBRARY
    sys.path.insert(0, str(ROOT / "python"))
    sys.dont_write_bytecode = True
    importlib.import_module("shoal.aio")
    return importlib.import_module("shoal")


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with Shoald(tmp_path_factory.mktemp("server") / "data", args=["--models", "off"]) as started:
        yield started


@pytest.fixture(scope="module")
def directory(shoal: Any, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Any]:
    with shoal.open(tmp_path_factory.mktemp("directory"), local_models=False) as opened:
        yield opened


@pytest.fixture(scope="module", params=["file", "shoal", "http"])
def db(request: Any, shoal: Any, directory: Any, server: Shoald) -> Iterator[Any]:
    urls = {"shoal": server.nng.replace("tcp", "shoal"), "http": f"http://{server.http}"}
    if request.param == "file":
        yield directory
        return
    with shoal.open(urls[request.param]) as opened:
        yield opened


class Blocks:
    """The C calls on a new collection with shard keys. They take and give points as JSON."""

    def __init__(self, shoal: Any, db: Any) -> None:
        self.c, self.ids, self.db = shoal._library, shoal._blocks, db
        self.name = f"c{next(_numbers)}"
        self.route("PUT", "", {**SETTINGS, "sharding_method": "custom"})
        for key in "eu", 7:
            self.route("PUT", "/shards", {"shard_key": key})

    def route(self, method: str, rest: str, body: Json) -> Any:
        return self.db.call(method, f"/collections/{self.name}{rest}", body)

    def call(self, function: str, *arguments: Any) -> None:
        why = self.c.Why()
        with self.db._connection as handle:
            status = getattr(self.c.lib, function)(handle, self.name.encode(), *arguments, why)
            self.c.check(status, why)

    def column(self, name: str, vectors: list[Any]) -> Any:
        kind, dim = KINDS.get(name, (DENSE, 2))
        values, indices, offsets = [9.0] * (kind != DENSE), [9], [1]  # Offsets need not begin at 0.
        for vector in vectors:
            if kind == DENSE:
                values += vector or [float("nan")] * dim
            elif kind == MULTI:
                values += itertools.chain.from_iterable(vector or [])
            elif vector:
                values += reversed(vector["values"])
                indices += reversed(vector["indices"])
            offsets.append(len(values))
        return self.c.Vectors(
            name.encode(), kind, dim,
            (ctypes.c_bool * len(vectors))(*(vector is not None for vector in vectors)),
            self.c.chars(array("f", values).tobytes()), (ctypes.c_uint32 * len(indices))(*indices),
            (ctypes.c_uint64 * len(offsets))(*offsets))

    def block(self, points: list[Json]) -> Any:
        def texts(member: str) -> Any:
            return (ctypes.c_char_p * len(points))(
                *(json.dumps(p[member]).encode() if p.get(member) else None for p in points))

        names = list(dict.fromkeys(name for point in points for name in point["vector"]))
        columns = [self.column(name, [p["vector"].get(name) for p in points]) for name in names]
        return self.c.Block(len(points), self.c.chars(self.ids.pack_ids([p["id"] for p in points])),
                            (self.c.Vectors * len(names))(*columns), len(names), texts("payload"),
                            texts("shard_key"))

    def upsert(self, block: Any, operation_id: bytes | None = None) -> None:
        self.call("shoal_upsert_block", block, self.c.Write(operation_id, True))

    def read(self, function: str, *arguments: Any) -> Json:
        out = ctypes.c_void_p()
        self.call(function, *arguments, out)
        result = self.c.Result.from_address(out.value)
        count = result.len
        points = [{"id": id, "payload": json.loads(result.payloads and result.payloads[n] or "{}"),
                   "shard_key": json.loads(result.shard_keys[n]), "vector": {}}
                  for n, id in enumerate(self.ids.unpack_ids(result.ids[:count * 32]))]
        columns = result.vectors[:result.vectors_len]
        assert [column.name for column in columns] == sorted(column.name for column in columns)
        for column in columns:
            assert (column.kind, column.dim) == KINDS[column.name.decode()]
            for point, vector in zip(points, self.ids._column(column, count)):
                if vector is not None:
                    unpacked = array("f", vector).tolist() if column.kind == DENSE else vector
                    point["vector"][column.name.decode()] = unpacked
        for n, point in enumerate(points if result.scores else []):
            point.update(score=result.scores[n], version=result.versions[n])
        told = {"points": points, "starts": result.starts and result.starts[:arguments[1] + 1],
                "next": self.ids.unpack_ids(bytes(result.next))[0] if result.more else None}
        self.c.lib.shoal_result_free(out)
        return told

    def get(self, ids: list[Any], **select: Any) -> Any:
        asked = self.c.Select(**{"with_payload": True, "with_vectors": True, **select})
        return self.read("shoal_get_block", self.ids.pack_ids(ids), len(ids), asked)["points"]

    def scroll(self, offset: Any, limit: int, where: Json | None = None) -> Json:
        page = self.c.Page(offset and self.ids.pack_id(offset), limit,
                           where and json.dumps(where).encode())
        return self.read("shoal_scroll_block", page, self.c.Select(True, True))

    def search(self, *searches: Json) -> list[Any]:
        made = [self.c.Search(array("f", s["query"]).tobytes(), len(s["query"]), s["limit"],
                              filter=s.get("filter") and json.dumps(s["filter"]).encode(),
                              with_payload=True, with_vector=True, vector_name=s["using"].encode())
                for s in searches]
        told = self.read("shoal_search_batch", (self.c.Search * len(made))(*made), len(made))
        return [told["points"][begin:end] for begin, end in itertools.pairwise(told["starts"])]


def by_names(points: list[Json]) -> list[Json]:
    return [{**p, "vector": p["vector"] if isinstance(p["vector"], dict) else {"": p["vector"]}}
            for p in points]


@pytest.fixture(scope="module")
def filled(shoal: Any, db: Any) -> Blocks:
    blocks = Blocks(shoal, db)
    blocks.upsert(blocks.block(POINTS))
    return blocks


# --- C ------------------------------------------------------------------------------------------


def test_a_block_carries_all_that_points_have(filled: Blocks) -> None:
    asked = {"with_payload": True, "with_vector": True}
    assert by_names(filled.route("POST", "/points", {"ids": IDS, **asked})) == POINTS
    assert filled.get([*reversed(IDS), 99, 1]) == POINTS[::-1]
    assert filled.get([]) == filled.get([99]) == []
    assert filled.get(IDS, shard_key=b"7") == [POINTS[1], POINTS[3]]
    assert [p["vector"] for p in filled.get([1, 2], vector_name=b"title")] == [
        {"title": [1, 2, 3]}, {}]
    assert filled.get([1], with_payload=False, with_vectors=False) == [
        {"id": 1, "payload": {}, "shard_key": "eu", "vector": {}}]


def test_pages(filled: Blocks) -> None:
    pages = [filled.scroll(offset, 2) for offset in (None, 3, UUID)]
    assert [page["points"] for page in pages] == [POINTS[:2], POINTS[2:4], POINTS[4:]]
    assert [page["next"] for page in pages] == [3, UUID, None]
    where = {"must": [{"key": "n", "range": {"gt": 0}}]}
    assert filled.scroll(None, 0, where)["points"] == [POINTS[2], POINTS[4]]


def test_a_batch_finds_what_the_route_finds(filled: Blocks) -> None:
    searches: list[Json] = [
        {"query": [1, 0], "using": "", "limit": 2},
        {"query": [1, 0], "using": "", "limit": 5, "filter": {"must": [{"has_id": [99]}]}},
        {"query": [0, 0, 1], "using": "title", "limit": 1},
        {"query": [0, 1], "using": "", "limit": 5, "filter": {"must": [{"has_id": [1, 2]}]}}]
    routed = filled.route("POST", "/points/query/batch", {"searches": [
        {**s, "with_payload": True, "with_vector": [s["using"]]} for s in searches]})
    found = filled.search(*searches)
    assert [[hit["id"] for hit in hits] for hits in found] == [[UUID, 2], [], [UUID], [1, 2]]
    assert found == [by_names(hits["points"]) for hits in routed]
    assert found == [filled.search(search)[0] for search in searches]
    assert filled.search() == []


def test_what_is_wrong_is_refused_and_writes_nothing(shoal: Any, filled: Blocks) -> None:
    def refused(words: str, call: Any, *arguments: Any, **more: Any) -> None:
        with pytest.raises(shoal.InvalidRequest, match=words):
            call(*arguments, **more)

    def block_with(member: str, value: Any, name: str = "tokens") -> Any:
        block = filled.block([{**good, "vector": {name: POINTS[0]["vector"][name]}}])
        setattr(block.vectors[0], member, value)
        return block

    good = {"id": 9, "shard_key": 7, "vector": {"": [1, 1]}}
    two = ctypes.c_uint64 * 2
    refused("mars", filled.upsert, filled.block([good, {**good, "shard_key": "mars"}]))
    refused("(?i)shard key", filled.upsert, filled.block([{**good, "shard_key": None}]))
    refused("other", filled.upsert, filled.block([{**good, "vector": {"other": [1, 1]}}]))
    refused("descend", filled.upsert, block_with("offsets", two(3, 1)))
    refused("not rows of 2", filled.upsert, block_with("offsets", two(1, 4)))
    refused("too many", filled.upsert, block_with("offsets", two(0, 2**40)))
    refused("offsets are missing", filled.upsert, block_with("offsets", None))
    refused("are missing", filled.upsert, block_with("indices", None, "words"))
    refused("kind", filled.upsert, block_with("kind", 3))
    refused("(?i)dimension", filled.upsert, block_with("dim", 2, "title"))
    refused("other", filled.get, [1], vector_name=b"other")
    refused("mars", filled.get, [1], shard_key=b'"mars"')
    refused("at most 65536", filled.get, [1] * 65537)
    refused("mst", filled.scroll, None, 1, {"mst": []})
    refused("expected dim: 2, got 1", filled.search, {"query": [1, 0], "using": "", "limit": 1},
            {"query": [1], "using": "", "limit": 1})
    assert filled.get([9]) == []


def test_a_repeated_block_is_applied_once(shoal: Any, db: Any) -> None:
    blocks = Blocks(shoal, db)
    blocks.upsert(blocks.block(POINTS), b"0123456789abcdef")
    blocks.route("POST", "/points/delete?wait=true", {"points": [1, 2], "shard_key": ["eu", 7]})
    blocks.upsert(blocks.block(POINTS), b"0123456789abcdef")
    assert blocks.get(IDS) == POINTS[2:]


# --- Python -------------------------------------------------------------------------------------


def as_json(points: Any) -> list[Json]:
    return [{"id": p.id, "payload": p.payload, "vector": p.vector} for p in points]


def test_python_shows_points_as_the_routes_do(filled: Blocks) -> None:
    shown = filled.route("POST", "/points", {"ids": IDS, "with_payload": True, "with_vector": True})
    for point in shown:
        del point["shard_key"]
    c = filled.db[filled.name]
    assert as_json(c.get(IDS, with_vector=True)) == shown
    assert as_json(c.points(with_vector=True)) == shown
    assert as_json(c.get(2)) == [{"id": 2, "payload": {}, "vector": None}]
    assert as_json(c.get(uuid.UUID(UUID), with_payload=False)) == [
        {"id": UUID, "payload": None, "vector": None}]
    assert as_json(c.nearest([0, 0, 1], using="title", limit=1, with_vector=True)) == [
        {"id": UUID, "payload": {"n": 5}, "vector": [0, 0, 1]}]
    assert c.get([1, UUID], with_vector=True).to_numpy("title").tolist() == [[1, 2, 3], [0, 0, 1]]


def test_arrays_in_and_out(shoal: Any, db: Any) -> None:
    rows = np.random.default_rng(1).standard_normal((1100, 8), np.float32)
    c = db.create(f"c{next(_numbers)}", dim=8, distance="Euclid", shards=2)
    ids = c.upsert(rows, ids=np.arange(1100), payloads=[{"n": n} for n in range(1100)])
    assert ids == list(range(1100))
    assert np.array_equal(c.get(ids[::-1], with_vector=True).to_numpy(), rows[::-1])
    assert np.array_equal(shoal.Points(c.points(with_vector=True)).to_numpy(), rows)
    asked = {"limit": 3, "filter": {"n": {"$lt": 400}}, "with_vector": True, "score_threshold": 2}
    found = c.nearest_batch(rows[:300], **asked)
    assert [hits[0].id for hits in found] == ids[:300]
    assert found[250:260] == [c.nearest(row, **asked) for row in rows[250:260]]
    assert c.nearest_batch([]) == [] and c.get([], with_vector=True).to_numpy().shape == (0, 0)
    for form in rows[5].tolist(), rows[5].astype(float), np.asfortranarray(rows)[5], rows[5:6]:
        assert c.nearest(form, limit=1)[0].id == 5
    with pytest.raises(shoal.InvalidRequest, match="with_vector"):
        c.get([1]).to_numpy()
    with pytest.raises(shoal.InvalidRequest, match=r"from vector 256 on: .*searches\[1\]"):
        c.nearest_batch([*rows[:257], [np.nan] * 8])


def test_a_packed_vector_behaves_as_a_list(shoal: Any, directory: Any) -> None:
    c = directory.create("packed", dim=2, distance="Dot")
    c.upsert([[1, 2]], ids=[1])
    whole = shoal.Point(1, 0.0, {}, [1.0, 2.0])

    def point() -> Any:
        return c.get(1, with_vector=True)[0]

    assert point() == whole and repr(point()) == repr(whole)
    assert dataclasses.asdict(point()) == dataclasses.asdict(whole)
    assert pickle.loads(pickle.dumps(point())) == dataclasses.replace(point()) == whole
    changed = point()
    changed.vector[0] = 5
    assert shoal.Points([changed, point()]).to_numpy().tolist() == [[5, 2], [1, 2]]
    with pytest.raises(dataclasses.FrozenInstanceError):
        point().vector = []
    assert asyncio.run(shoal.aio.AsyncCollection(c).nearest_batch([[1, 1]]))[0][0].score == 3


def test_only_long_reads_go_to_a_worker(shoal: Any, directory: Any,
                                        monkeypatch: pytest.MonkeyPatch) -> None:
    lib, threads, statuses = shoal._library.lib, [], [0, 0, 9, 0, 0, 0]
    search = lib.shoal_search_batch

    def noted(*arguments: Any) -> Any:
        threads.append(threading.current_thread() is threading.main_thread())
        return statuses.pop(0) or search(*arguments)  # 9 is SHOAL_E_TIMEOUT.

    c = directory.create("threads", dim=2)
    c.upsert([[1, 2]], ids=[1])
    monkeypatch.setattr(lib, "shoal_search_batch", noted)
    monkeypatch.setattr(directory._connection._open, "inline", directory._connection._open.handle)
    monkeypatch.setattr(shoal._connection, "QUICK_S", 0)
    assert c.nearest([1, 2]) and directory.acting_for(user="ann")["threads"].nearest([1, 2])
    assert c.nearest([1, 2])[0].id == 1  # It is late, and is repeated.
    monkeypatch.setattr(shoal._connection, "QUICK_S", float("inf"))
    assert c.nearest([1, 2]) and c.nearest([1, 2])
    assert threads == [True, True, True, False, False, True]


def run_python(folder: Path, program: str, *arguments: str) -> str:
    env = {"SHOAL_LIBRARY": LIBRARY, "PYTHONPATH": str(ROOT / "python"), "HOME": str(folder),
           "PYTHONDONTWRITEBYTECODE": "1"}
    done = subprocess.run([sys.executable, "-c", program, *arguments], env=env, cwd=folder,
                          text=True, capture_output=True, timeout=scaled(60), check=False)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


# The signal comes from a timer of the system, and so at any moment.
CTRL_C = """
import os, signal, sys, shoal
signal.signal(signal.SIGALRM, signal.default_int_handler)

def interrupted(seconds, call):
    try:
        signal.setitimer(signal.ITIMER_REAL, seconds)
        while True:
            call()
    except KeyboardInterrupt:
        return True
"""


def test_ctrl_c_ends_a_read_of_a_silent_server(server: Shoald, tmp_path: Path) -> None:
    program = CTRL_C + """
for url in sys.argv[1:]:
    c = shoal.open(url, timeout=3600)["c"]
    calls = lambda: c.nearest([1]), lambda: c.get(1), lambda: list(c.points())
    print(*(interrupted(0.05, call) for call in calls))
"""
    with server.standing_still():
        said = run_python(tmp_path, program, server.nng.replace("tcp", "shoal"),
                          f"http://{server.http}")
    assert said == "True True True\n" * 2


def test_ctrl_c_ends_reads_of_a_directory(tmp_path: Path) -> None:
    """The long search would take minutes. The program has no NumPy."""
    program = CTRL_C + """
sys.modules["numpy"] = None
with shoal.open("data", local_models=False, timeout=3600) as db:
    db["c"].upsert([[0, 1]], ids=[1])
    assert db["c"].get(1, with_vector=True)[0].vector == [0, 1]
    print(all(interrupted(n / 1e5, lambda: db["c"].get(1)) for n in range(1, 300)))
c = shoal.open("data", local_models=False, timeout=3600)["c"]
c.upsert([[n, 1] for n in range(20000)], payloads=[{"a": list(range(40))}] * 20000)
never = {"should": [{"key": "a", "range": {"gt": 99 + n}} for n in range(300)]}
print(interrupted(0.05, lambda: c.nearest_batch([[1, 1]] * 256, filter=never)), flush=True)
os._exit(0)
"""
    assert run_python(tmp_path, program) == "True\nTrue\n"
