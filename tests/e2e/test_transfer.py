"""shoal export and shoal import: what comes back is what was there, bit by bit, in each format;
files of other programs are understood, and they understand ours; what breaks off says how to go
on."""

import json
import subprocess

import numpy
import pyarrow
import pyarrow.parquet
import pytest

from shoald import BIN, Shoald, scaled

DIM = 24
POINTS = 1500


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("transfer") / "data") as s:
        yield s


def shoal(server, *words, code=0, stdin=None):
    """Standard output as bytes; progress and errors as text."""
    url = "shoal://" + server.nng.removeprefix("tcp://")
    done = subprocess.run([BIN / "shoal", "--url", url, *map(str, words)], input=stdin,
                          capture_output=True, timeout=scaled(120))
    assert done.returncode == code, done.stderr.decode()
    return done.stdout, done.stderr.decode()


def make(server, name, **params):
    server.call("DELETE", f"/collections/{name}")
    server.ok("PUT", f"/collections/{name}", params)


def any_floats(rng, shape):
    """Floats of every size, also those below the normal ones, and zeros of both signs."""
    bits = rng.integers(0, 2**32, shape, numpy.uint32)
    values = bits.view(numpy.float32)
    unfit = ~numpy.isfinite(values) | (abs(values) > 1e15)
    values[unfit] = rng.standard_normal(int(unfit.sum()), numpy.float32)
    values[0, :4] = [0.0, -0.0, 1e-45, -3.4e-39]
    return values


def put(server, name, points):
    for at in range(0, len(points), 500):
        server.ok("PUT", f"/collections/{name}/points?wait=true", {"points": points[at:at + 500]})


@pytest.fixture(scope="module")
def floats(server):
    """A collection with ids up to the largest, whose vectors are known bit by bit, in order."""
    rng = numpy.random.default_rng(1)
    ids = numpy.unique(rng.integers(0, 2**64, POINTS, numpy.uint64))
    ids[0], ids[-1] = 0, 2**64 - 1
    vectors = any_floats(rng, (len(ids), DIM))
    make(server, "floats", vectors={"size": DIM, "distance": "Euclid"}, shard_number=3)
    put(server, "floats", [{"id": int(i), "vector": v.astype(float).tolist(),
                            "payload": {"i": int(i), "text": f"Zeile\n\"{i}\" \u0001 \u20ac"}}
                           for i, v in zip(ids, vectors)])
    return ids, vectors


def same_bits(a, b):
    return a.dtype == b.dtype and a.shape == b.shape and a.tobytes() == b.tobytes()


def test_an_export_carries_everything_there_is(server, tmp_path):
    """Vectors of every kind, ids of both, points that lack some of the vectors, any payload."""
    make(server, "kinds", vectors={"a": {"size": 3, "distance": "Cosine"},
                                   "many": {"size": 2, "distance": "Dot",
                                            "multivector_config": {"comparator": "max_sim"}}},
         sparse_vectors={"words": {}})
    put(server, "kinds", [
        {"id": 2**64 - 1, "vector": {"a": [0.1, -2.7, 3.3], "words": {"indices": [7, 2**32 - 1],
                                                                      "values": [0.1, 1e-9]}},
         "payload": {"deep": {"list": [1, 2.5, None, True, "\u00fc"]}, "large": 2**63}},
        {"id": "5c56c793-69f3-4fbf-87e6-c4bf54c28c26", "vector": {"many": [[1, 2], [0.3, 4]]}},
        {"id": 3, "vector": {}},
    ])
    out, _ = shoal(server, "export", "kinds")
    points = [json.loads(line) for line in out.splitlines()]
    assert [p["id"] for p in points] == [3, 2**64 - 1, "5c56c793-69f3-4fbf-87e6-c4bf54c28c26"]
    assert points[1]["payload"] == {"deep": {"list": [1, 2.5, None, True, "\u00fc"]},
                                    "large": 2**63}
    # Into a collection like it: the same bytes come out again.
    info = server.ok("GET", "/collections/kinds")["config"]["params"]
    make(server, "copy", vectors=info["vectors"], sparse_vectors=info["sparse_vectors"])
    shoal(server, "import", "copy", stdin=out)
    assert shoal(server, "export", "copy")[0] == out
    # And by way of Parquet into a new one.
    shoal(server, "export", "kinds", tmp_path / "kinds.parquet")
    server.call("DELETE", "/collections/copy")
    shoal(server, "import", "copy", tmp_path / "kinds.parquet")
    assert shoal(server, "export", "copy")[0] == out
    table = pyarrow.parquet.read_table(tmp_path / "kinds.parquet").to_pydict()
    assert table["id"] == [str(p["id"]) for p in points]
    assert table["words"][1]["indices"] == [7, 2**32 - 1] and table["words"][0] is None
    assert table["many"][:2] == [None, None] and numpy.allclose(table["many"][2], [[1, 2], [.3, 4]])


def test_points_without_vectors_make_a_collection_without_vectors(server):
    make(server, "plain")
    put(server, "plain", [{"id": i, "vector": {}, "payload": {"n": i}} for i in range(9)])
    out, _ = shoal(server, "export", "plain")
    server.call("DELETE", "/collections/anew")
    shoal(server, "import", "anew", stdin=out)
    assert server.ok("GET", "/collections/anew")["config"]["params"]["vectors"] == {}
    assert shoal(server, "export", "anew")[0] == out


@pytest.mark.parametrize("ending", ["jsonl", "parquet"])
def test_points_come_back_bit_by_bit(server, floats, tmp_path, ending):
    path = tmp_path / f"points.{ending}"
    server.call("DELETE", "/collections/back")
    shoal(server, "export", "floats", path)
    _, said = shoal(server, "import", "back", path)
    assert "created the collection back" in said and f"{len(floats[0])} points" in said
    assert shoal(server, "export", "back")[0] == shoal(server, "export", "floats")[0]
    assert not path.with_name(path.name + ".partial").exists()


@pytest.mark.parametrize("ending", ["npy", "fvecs"])
def test_vectors_come_back_bit_by_bit(server, floats, tmp_path, ending):
    ids, vectors = floats
    path, ids_path = tmp_path / f"vectors.{ending}", tmp_path / "ids.npy"
    shoal(server, "--ids", ids_path, "export", "floats", path)
    written = numpy.load(path) if ending == "npy" else numpy.fromfile(path, "<f4")
    if ending == "fvecs":
        written = written.reshape(-1, DIM + 1)
        assert (written[:, 0].view("<i4") == DIM).all()
        written = numpy.ascontiguousarray(written[:, 1:])
    assert same_bits(written, vectors) and same_bits(numpy.load(ids_path), ids)
    server.call("DELETE", "/collections/back")
    shoal(server, "--distance", "Euclid", "--ids", ids_path, "import", "back", path)
    shoal(server, "--ids", tmp_path / "ids_again.npy", "export", "back",
          tmp_path / f"again.{ending}")
    assert (tmp_path / f"again.{ending}").read_bytes() == path.read_bytes()
    assert (tmp_path / "ids_again.npy").read_bytes() == ids_path.read_bytes()


def test_cosine_vectors_are_not_scaled_a_second_time(server, tmp_path):
    vectors = numpy.random.default_rng(2).standard_normal((2000, 100), numpy.float32)
    numpy.save(tmp_path / "raw.npy", vectors)
    for name in ("once", "twice"):
        server.call("DELETE", f"/collections/{name}")
    shoal(server, "import", "once", tmp_path / "raw.npy")
    shoal(server, "export", "once", tmp_path / "once.npy")
    shoal(server, "import", "twice", tmp_path / "once.npy")
    shoal(server, "export", "twice", tmp_path / "twice.npy")
    assert same_bits(numpy.load(tmp_path / "once.npy"), numpy.load(tmp_path / "twice.npy"))


@pytest.mark.parametrize("kind", ["<f2", "<f8", "|i1", "|u1", "<i4"])
def test_matrices_of_other_numbers_are_read(server, tmp_path, kind):
    values = (numpy.random.default_rng(3).standard_normal((50, 5)) * 20).astype(kind)
    if kind == "<f2":
        values[0] = [6e-8, -6e-8, 65504, -0.0, 1]
    numpy.save(tmp_path / "in.npy", values)
    server.call("DELETE", "/collections/numbers")
    shoal(server, "--distance", "Manhattan", "import", "numbers", tmp_path / "in.npy")
    shoal(server, "export", "numbers", tmp_path / "out.npy")
    assert same_bits(numpy.load(tmp_path / "out.npy"), values.astype("<f4"))


def test_other_programs_read_our_parquet(server, floats, tmp_path):
    ids, vectors = floats
    shoal(server, "export", "floats", tmp_path / "points.parquet")
    table = pyarrow.parquet.read_table(tmp_path / "points.parquet")
    assert table.column_names == ["id", "vector", "payload"]
    assert table["id"].type == pyarrow.uint64()
    assert same_bits(table["id"].to_numpy(), ids)
    flat = table["vector"].combine_chunks().flatten().to_numpy(zero_copy_only=False)
    assert same_bits(flat.reshape(-1, DIM), vectors)
    assert json.loads(table["payload"][5].as_py())["i"] == ids[5]


@pytest.mark.parametrize("compression", ["snappy", "zstd", "lz4", "gzip", "none"])
def test_parquet_of_other_programs_is_read(server, tmp_path, compression):
    """A data frame as they lie about: texts, moments, lists, nulls; vectors under any name."""
    moment = numpy.datetime64("2024-05-06T07:08:09", "ms")
    table = pyarrow.table({
        "title": ["one", None, "three"],
        "emb": pyarrow.array([[1, 2], [3, 4], [5, 6.5]], pyarrow.list_(pyarrow.float64(), 2)),
        "year": pyarrow.array([1999, 2000, None], pyarrow.int32()),
        "at": pyarrow.array([moment] * 3),
        "tags": [["a", "b"], [], ["c"]],
        "raw": [b"\xff\x00", b"", b"text"],
    })
    pyarrow.parquet.write_table(table, tmp_path / "frame.parquet", compression=compression)
    server.call("DELETE", "/collections/frame")
    shoal(server, "--distance", "Dot", "import", "frame", tmp_path / "frame.parquet")
    points = server.ok("POST", "/collections/frame/points/scroll", {"with_vector": True})["points"]
    assert [p["vector"] for p in points] == [[1, 2], [3, 4], [5, 6.5]]
    assert points[0]["payload"] == {"title": "one", "year": 1999, "tags": ["a", "b"], "raw": "/wA=",
                                    "at": "2024-05-06T07:08:09.000Z"}
    assert "title" not in points[1]["payload"] and "year" not in points[2]["payload"]
    late = {"must": [{"key": "at", "range": {"gte": "2024-05-06T07:08:09Z"}}]}
    assert server.ok("POST", "/collections/frame/points/count", {"filter": late})["count"] == 3


def test_an_export_that_was_broken_off_goes_on(server, floats, tmp_path):
    path, partial = tmp_path / "points.jsonl", tmp_path / "points.jsonl.partial"
    shoal(server, "export", "floats", path)
    whole = path.read_bytes()
    path.unlink()
    for cut in (0, 1, len(whole) // 2, len(whole) - 1, len(whole)):
        partial.write_bytes(whole[:cut])
        shoal(server, "--resume", "export", "floats", path)
        assert path.read_bytes() == whole, f"cut at {cut}"
        assert not partial.exists()


def test_an_import_tells_the_line_that_is_wrong_and_goes_on(server, tmp_path):
    make(server, "stops", vectors={"size": 2, "distance": "Dot"})
    lines = [json.dumps({"id": i, "vector": [i, 1]}) for i in range(3000)]
    for bad in ('{"id": 1, "vector": [1, 2, 3]}', '{"id": 1, "vector": [1, 2',
                '{"vector": [1, 2]}'):
        mended = lines[2345]
        text = "\n".join([*lines[:2345], bad, *lines[2346:]])
        _, said = shoal(server, "import", "stops", code=1, stdin=text.encode())
        assert "line 2346: " in said and "--skip 2345 goes on" in said
        assert server.ok("POST", "/collections/stops/points/count", {})["count"] == 2345
        text = text.replace(bad, mended)
        shoal(server, "--skip", 2345, "import", "stops", stdin=text.encode())
        assert server.ok("POST", "/collections/stops/points/count", {})["count"] == 3000
        server.ok("POST", "/collections/stops/points/delete?wait=true", {"filter": {}})


def test_a_vector_without_a_name_beside_others(server, tmp_path):
    """Where a point has others as well it stands among them by the name ""."""
    params = {"vectors": {"size": 2, "distance": "Dot"}, "sparse_vectors": {"s": {}}}
    sparse = {"indices": [7], "values": [0.5]}
    make(server, "mixed", **params)
    put(server, "mixed", [{"id": 0, "vector": {"": [0, 1], "s": sparse}},
                          {"id": 1, "vector": [1, 1]},
                          {"id": 2, "vector": {"s": sparse}}])
    _, said = shoal(server, "export", "mixed", tmp_path / "mixed.npy")
    assert "1 points without this vector are left out" in said
    assert numpy.load(tmp_path / "mixed.npy").tolist() == [[0, 1], [1, 1]]
    shoal(server, "--vector-name", "", "export", "mixed", tmp_path / "mixed.parquet")
    make(server, "mixed", **params)
    shoal(server, "import", "mixed", tmp_path / "mixed.parquet")
    points = server.ok("POST", "/collections/mixed/points/scroll", {"with_vector": True})["points"]
    assert [p["vector"] for p in points] == [[0, 1], [1, 1], {}]


def test_one_of_several_vectors_and_filters(server, tmp_path):
    make(server, "several", vectors={"a": {"size": 2, "distance": "Dot"},
                                     "b": {"size": 3, "distance": "Dot"}})
    put(server, "several", [{"id": i, "vector": {"a": [i, 1]} | ({"b": [i, 2, 3]} if i % 2 else {}),
                             "payload": {"i": i}} for i in range(100)])
    _, said = shoal(server, "export", "several", tmp_path / "x.npy", code=1)
    assert "choose one by --vector-name" in said
    below = json.dumps({"must": [{"key": "i", "range": {"lt": 10}}]})
    _, said = shoal(server, "--vector-name", "b", "--filter", below, "export", "several",
                    tmp_path / "b.npy")
    assert "5 points without this vector are left out" in said
    assert numpy.load(tmp_path / "b.npy").tolist() == [[i, 2, 3] for i in range(1, 10, 2)]
    # A table has a column for each, with nulls, and finds its way back by the names.
    shoal(server, "export", "several", tmp_path / "both.parquet")
    out, _ = shoal(server, "export", "several")
    make(server, "several", vectors={"a": {"size": 2, "distance": "Dot"},
                                     "b": {"size": 3, "distance": "Dot"}})
    shoal(server, "import", "several", tmp_path / "both.parquet")
    assert shoal(server, "export", "several")[0] == out


@pytest.mark.parametrize("name, content, why", [
    ("cut.npy", b"\x93NUMPY\x01\x00\x10\x00", "damaged"),
    ("none.npy", b"", "no .npy file"),
    ("none.fvecs", b"", "empty"),
    ("cut.fvecs", b"\x02\x00\x00\x00\x00\x00", "row 1: the file ends within this row"),
    ("huge.fvecs", b"\xff\xff\xff\x7f", "components"),
    ("none.parquet", b"", "none.parquet: "),
    ("junk.parquet", b"PAR1" + bytes(200) + b"\x40\x00\x00\x00PAR1", "junk.parquet: "),
    ("x.txt", b"x", "the format is not known"),
    ("x.jsonl", b"1\n", "line 1: a row is an object"),
    ("x.jsonl", b"[1]\n", "element 1: a row is an object"),
    ("x.jsonl", b'{"id": 1, "text": "Some words."}\n', "shoal ingest"),
    ("x.jsonl", b'{"id": 1, "vector": [NaN]}\n', "line 1: NaN is no JSON value"),
    ("x.json", b'[{"id": 1, "vector": [1]', "ends in the middle of the list"),
    ("x.jsonl", '{"id": "\u00e9", "vector": [0.5]}'.encode("latin-1"), "--encoding"),
    ("x.jsonl", b"\x1f\x8b\x08", "compressed"),
])
def test_files_that_are_none_are_refused(server, tmp_path, name, content, why):
    (tmp_path / name).write_bytes(content)
    code = 2 if name.endswith(".txt") else 1
    _, said = shoal(server, "import", "nothing", tmp_path / name, code=code)
    assert why in said
    assert not server.ok("GET", "/collections/nothing/exists")["exists"]


POINT = {"id": 1, "vector": [0.5, 1.0], "payload": {"n": "a NaN, \"]\", [{"}}


@pytest.mark.parametrize("name, write", [
    ("POINTS.JSONL", lambda points: "\n".join(map(json.dumps, points))),
    ("mark.jsonl", lambda points: "\ufeff" + "\r\n".join(map(json.dumps, points))),
    ("list.json", json.dumps),
    ("pretty.json", lambda points: "\n " + json.dumps(points, indent=2) + "\n"),
])
def test_points_are_understood_as_people_write_them(server, tmp_path, name, write):
    points = [POINT, {**POINT, "id": 2}, {**POINT, "id": 3}]
    server.call("DELETE", "/collections/written")
    (tmp_path / name).write_text(write(points), encoding="utf-8")
    shoal(server, "import", "written", tmp_path / name)
    stored = server.ok("POST", "/collections/written/points/scroll", {"limit": 9})["points"]
    assert [(p["id"], p["payload"]) for p in stored] == [(i, POINT["payload"]) for i in (1, 2, 3)]


@pytest.mark.parametrize("write, where", [
    (lambda points: "\n".join(map(json.dumps, points)), "line 3"),
    (lambda points: json.dumps(points, indent=1), "element 3")])
def test_what_comes_before_a_wrong_value_is_stored(server, tmp_path, write, where):
    server.call("DELETE", "/collections/written")
    points = [POINT, {**POINT, "id": 2}, {**POINT, "id": 3, "payload": {"n": float("nan")}}]
    (tmp_path / "x.jsonl").write_text(write(points))
    _, said = shoal(server, "import", "written", tmp_path / "x.jsonl", code=1)
    assert f"{where}: NaN" in said and "--skip 2" in said
    assert server.ok("POST", "/collections/written/points/count", {"exact": True})["count"] == 2


def test_fields_beside_id_and_vector_become_the_payload(server):
    server.call("DELETE", "/collections/flat")
    fields = {"body": 'Fähre "Tern"', "metadata": {"year": 2024}, "n": 2**64 - 1, "none": None}
    lines = [{"id": 1, "vector": [0.5, 0.25], **fields},
             {"id": 2, "vector": [1, 0], "payload": {"a": 1}, "beside": 1, "too": 2},
             {"id": 3, "vector": [0, 1], "payload": {"a": 2}, "a": 1}]
    _, said = shoal(server, "import", "flat", stdin="\n".join(map(json.dumps, lines)).encode())
    stored = server.ok("POST", "/collections/flat/points/scroll", {"limit": 9})["points"]
    assert [p["payload"] for p in stored] == [fields, {"a": 1, "beside": 1, "too": 2},
                                              {"a": 2, "row_a": 1}]
    assert said.count('"row_"') == 1
