"""`shoal import` takes the files of other programs: it finds ids and vectors, keeps the types of
the other columns, loses no row, and otherwise names the cause before it writes."""

import base64
import datetime
import decimal
import gzip
import io
import json
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path
from subprocess import PIPE, Popen
from typing import Any

import numpy
import pyarrow
import pyarrow.parquet
import pytest
from shoald import BIN, Shoald, until
from test_transfer import shoal

type Point = dict[str, Any]
A, B = [0.5, 0.25, 1.0], [1.5, -2.0, 0.125]
ROWS = [
    {"id": "a#0", "embedding": A, "text": "Fähre"},
    {"id": "a#1", "embedding": B, "text": "Kai"},
]


class Importer:
    """Imports files into the collection c, whose distance keeps vectors as they are."""

    def __init__(self, server: Shoald, folder: Path) -> None:
        self.server, self.folder = server, folder

    def write(self, name: str, content: Any, **options: Any) -> Path:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if isinstance(content, str | bytes):
            path.write_bytes(content.encode() if isinstance(content, str) else content)
        elif isinstance(content, numpy.ndarray):
            numpy.save(path, content)
        else:
            pyarrow.parquet.write_table(pyarrow.table(content), path, **options)
        return path

    def run(self, *words: Any, code: int = 0, stdin: bytes | None = None) -> str:
        return str(
            shoal(self.server, "--distance", "Dot", "import", "c", *words, code=code, stdin=stdin)[
                1
            ]
        )

    def refuse(self, *words: Any, code: int = 1) -> str:
        said = self.run(*words, code=code)
        assert not self.server.ok("GET", "/collections/c/exists")["exists"]
        return said

    def points(self) -> list[Point]:
        body = {"limit": 5000, "with_vector": True}
        return list(self.server.ok("POST", "/collections/c/points/scroll", body)["points"])

    def column(self, name: str) -> list[Any]:
        return [point[name] for point in self.points()]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with Shoald(tmp_path_factory.mktemp("import") / "data") as running:
        yield running


@pytest.fixture
def c(server: Shoald, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Importer:
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "home"))
    server.call("DELETE", "/collections/c")
    return Importer(server, tmp_path)


def lines(rows: list[Any]) -> str:
    return "".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows)


def columns(rows: list[Point]) -> dict[str, list[Any]]:
    return {name: [row[name] for row in rows] for name in rows[0]}


CSV = 'id,embedding,text\r\na#0,"[0.5, 0.25, 1.0]",Fähre\r\na#1,"[1.5, -2.0, 0.125]",Kai\r\n'
FORMS: dict[str, Any] = {
    "lines.jsonl": lines(ROWS),
    "wide.jsonl": lines(ROWS).encode("utf-16"),
    "two members.jsonl.gz": gzip.compress(lines(ROWS[:1]).encode())
    + gzip.compress(lines(ROWS[1:]).encode()),
    "indented.json": "\n".join(json.dumps(row, indent=1) for row in ROWS),
    "wrapped.json": json.dumps({"time": 0.1, "result": {"rows": ROWS}}, indent=1),
    "columns.json": json.dumps({**columns(ROWS), "included": ["all"]}),
    "frame.json": json.dumps({k: dict(enumerate(v)) for k, v in columns(ROWS).items()}),
    "commas.csv": CSV,
    "padded.csv": CSV.replace(",", ", "),
    "packed.csv.gz": gzip.compress(CSV.encode("utf-8-sig")),
    "printed.csv": 'id;embedding;text\na#0;"[0.5 0.25\n 1. ]";Fähre\na#1;[1.5 -2. 0.125];Kai\n',
    "sql.tsv": "id\tembedding\ttext\na#0\t{0.5,0.25,1}\tFähre\na#1\t{1.5,-2,0.125}\tKai\n",
    "table.parquet": columns(ROWS),
    "texts.parquet": {**columns(ROWS), "embedding": [str(A), str(B)]},
}


@pytest.mark.parametrize("name", FORMS)
def test_every_form_gives_the_same_points(c: Importer, name: str) -> None:
    said = c.run(c.write(name, FORMS[name]))
    assert {p["id"]: (p["vector"], p["payload"]) for p in c.points()} == {
        str(uuid.uuid5(uuid.NAMESPACE_URL, str(row["id"]))): (
            row["embedding"],
            {"id": row["id"], "text": row["text"]},
        )
        for row in ROWS
    }
    assert said.index("vector: embedding, as the vector (3 components, Dot)") < said.index(
        "created"
    )
    assert "2 points added, 0 replaced, 0 without a vector" in said


@pytest.mark.parametrize("name", ["table.parquet", "commas.csv"])
def test_a_pipe_takes_each_format(c: Importer, name: str) -> None:
    padded = columns([{**ROWS[0], "id": i, "text": uuid.UUID(int=i).hex * 9} for i in range(2000)])
    content = (
        padded
        if name.endswith("parquet")
        else "id,embedding,text\n"
        + "".join(f'{i},"{A}",x{text}\n' for i, text in enumerate(padded["text"]))
    )
    path = c.write(name, content, compression="none")
    c.run("--format", path.suffix[1:], stdin=gzip.compress(path.read_bytes()))
    assert c.column("id") == list(range(2000))


def test_ids_of_every_kind(c: Importer) -> None:
    known = "5c56c793-69f3-4fbf-87e6-c4bf54c28c26"
    ids = ["7", 8.0, known, known.replace("-", "").replace("5c", "6C"), "007", -1]
    c.run(c.write("x.jsonl", lines([{"_id": i, "vector": A} for i in ids])))
    assert {p["id"]: p["payload"].get("_id") for p in c.points()} == {
        7: None,
        8: None,
        known: None,
        "6" + known[1:]: ids[3],
        **{str(uuid.uuid5(uuid.NAMESPACE_URL, str(i))): i for i in ids[4:]},
    }


def test_paths_reach_into_nested_rows(c: Importer) -> None:
    rows = [
        {
            "id": "request",
            "key": {"n": i},
            "body": {
                "data": [
                    {
                        "index": 0,
                        "embedding": base64.b64encode(numpy.array(v, "<f4").tobytes()).decode(),
                    }
                ]
            },
        }
        for i, v in enumerate([A, B])
    ]
    c.run(
        "--id",
        "key.n",
        "--vector",
        "body.data.0.embedding:float32",
        c.write("x.jsonl", lines(rows)),
    )
    assert c.points()[1] == {
        "id": 1,
        "vector": B,
        "payload": {"id": "request", "key": {}, "body": {"data": [{"index": 0}]}},
    }


@pytest.mark.parametrize("name", ["x.jsonl", "x.parquet"])
def test_a_nested_vector_is_found(c: Importer, name: str) -> None:
    rows = [{"_id": 1, "_source": {"dense": A, "pages": [1, 2]}}]
    c.run(c.write(name, lines(rows) if name.endswith("jsonl") else columns(rows)))
    assert c.points() == [{"id": 1, "vector": A, "payload": {"_source": {"pages": [1, 2]}}}]


def test_rows_under_keys_keep_them(c: Importer) -> None:
    c.run("--id", "row_key", c.write("x.json", json.dumps({"all": {"4": {"v": A}, "2": {"v": B}}})))
    assert (c.column("id"), c.column("vector")) == ([2, 4], [B, A])


@pytest.mark.parametrize("is_bare", [True, False])
def test_vectors_under_keys_keep_them(c: Importer, is_bare: bool) -> None:
    vectors = {"cat": A, "dog": B}
    whole = vectors if is_bare else {"v": vectors, "legs": {"cat": 4, "dog": 4}}
    c.run(c.write("x.json", json.dumps(whole)))
    assert {p["payload"]["row_key"]: p["vector"] for p in c.points()} == vectors


def test_wanted_members_are_the_vectors_of_one_row(c: Importer) -> None:
    c.run("--vector", "title,body", c.write("x.json", json.dumps({"title": A, "body": B})))
    assert c.column("vector") == [{"title": A, "body": B}]


def test_several_vectors_need_a_choice(c: Importer) -> None:
    sparse = {"indices": [3, 9], "values": [0.5, 2.0]}
    path = c.write("x.parquet", {"title": [A], "body": [B], "words": [sparse], "pages": [[2**62]]})
    assert "title (3 floats), body (3 floats)" in c.refuse(path)
    assert "nothing is written" in c.refuse("--dry-run", "--vector", "body", path, code=0)
    c.run("--vector", "main=body,words", path)
    assert c.column("vector") == [{"main": B, "words": sparse}]
    assert c.column("payload") == [{"title": A, "pages": [2**62]}]


def test_a_column_fills_the_collections_only_vector(c: Importer) -> None:
    c.server.ok("PUT", "/collections/c", {"vectors": {"dense": {"size": 3, "distance": "Dot"}}})
    said = c.run(
        c.write(
            "x.parquet",
            {
                "pages": [[1, 2, 3]] * 3,
                "place": [[0.5, 0.5]] * 3,
                "embedding": [None, str(A), str(B)],
            },
        )
    )
    assert c.column("vector") == [{}, {"dense": A}, {"dense": B}]
    assert "3 points added, 0 replaced, 1 without a vector" in said
    assert 'has the vector "dense" (2 components' in c.run(
        c.write("y.parquet", {"v": [[0.5, 1]]}), code=1
    )


def test_a_vector_that_the_first_rows_lack_is_added(c: Importer) -> None:
    late = {"d": B, "s": {"indices": [4], "values": [1]}, "m": [A, B]}
    c.run(
        c.write(
            "x.jsonl",
            lines(
                [{"id": i, "vector": {"d": A}} for i in range(1001)]
                + [{"id": 1001, "vector": late}]
            ),
        )
    )
    assert c.column("vector")[-2:] == [{"d": A}, late]


def test_neighbouring_columns_make_a_vector(c: Importer) -> None:
    path = c.write(
        "x.csv", ",zip,0,1,2,ok,price\n0,01067,0.5,0.25,1,True,\n1,10115,1.5,-2,0.125,false,2.5\n"
    )
    assert "FIRST..LAST" in c.refuse(path)
    assert "zip is text, since line 2 has" in c.run("--vector", "0..2", path)
    assert c.column("vector") == [A, B]
    assert c.column("payload") == [
        {"column_1": 0, "zip": "01067", "ok": True},
        {"column_1": 1, "zip": "10115", "ok": False, "price": 2.5},
    ]


def test_rows_without_ids_replace_nothing(c: Importer) -> None:
    first = c.write("set/year=2024/part-0.parquet", {"text": ["a", "a"], "v": [A, A]})
    c.write("set/year=2025/part-0.parquet", {"text": ["c", "d"], "v": [A, B]})
    c.write("set/_SUCCESS", "")
    c.write("set/README.md", "")
    said = c.run(c.folder / "set")
    assert (
        "4 rows read" in said and "README.md is left out" in said and said.count("vector: v") == 1
    )
    assert sorted((p["text"], p["year"]) for p in c.column("payload")) == [
        ("a", 2024),
        ("a", 2024),
        ("c", 2025),
        ("d", 2025),
    ]
    assert "0 points added, 4 replaced" in c.run(c.folder / "set")
    assert "3 points added, 0 replaced" in c.run(first, c.write("more.json", json.dumps([B])))


def test_no_file_is_written_before_all_are_planned(c: Importer) -> None:
    assert "b.npy: it has the vector (2 components" in c.refuse(
        c.write("a.npy", numpy.array([A])), c.write("b.npy", numpy.array([[0.5, 1]]))
    )


def test_matrices_are_numbered_on(c: Importer) -> None:
    both = c.write("fortran.npy", numpy.asfortranarray([A, B]))
    c.run(both, c.write("one.npy", numpy.array(B)))
    assert "2 points added" in c.run("--first-id", 1000, both)
    assert "the numbers begin at 1002" in c.run(both)
    assert "0 points added, 2 replaced" in c.run("--first-id", 0, both)
    assert c.column("id") == [0, 1, 2, 1000, 1001, 1002, 1003]
    assert c.column("vector") == [A, B, B, A, B, A, B]


def test_matrices_at_once_take_turns(c: Importer) -> None:
    url = "shoal://" + c.server.nng.removeprefix("tcp://")

    def start(*words: Any) -> Popen[bytes]:
        command = [BIN / "shoal", "--url", url, "--distance", "Dot", "import", "c", *words]
        return Popen(command, stdin=PIPE, stderr=PIPE, pipesize=4096)

    matrix = saved(lambda file: numpy.save(file, numpy.array([A] * 4000)))
    with start("--format", "npy") as first:
        assert first.stdin
        first.stdin.write(matrix[:-4])
        first.stdin.flush()  # The pipe holds less, so the import has begun to read.
        with start(c.write("b.npy", numpy.array([B, B]))) as second:
            assert second.stderr
            said = second.stderr.readline()
            first.communicate(matrix[-4:])
            assert b"waiting for another import" in said
            assert b"the numbers begin at 4000" in second.communicate()[1]
    assert c.column("vector") == [A] * 4000 + [B, B]


@pytest.mark.parametrize("others", [[4097], [6002], [4097, 5999]])
def test_a_matrix_gives_way_to_a_writer_elsewhere(c: Importer, others: list[int]) -> None:
    """The second block has the numbers 4096 to 5999. A block that overlaps it may so far have only
    its last number, which can lie behind those."""
    url = "shoal://" + c.server.nng.removeprefix("tcp://")
    command = [BIN / "shoal", "--url", url, "--distance", "Dot", "import", "c", "--format", "npy"]
    ours, theirs = A * 22, B * 22  # The first block must not end in the last read of the pipe.
    matrix = saved(lambda file: numpy.save(file, numpy.array([ours] * 6000, dtype="<f4")))
    with Popen(command, stdin=PIPE, stderr=PIPE) as first:
        assert first.stdin
        first.stdin.write(matrix[:-4])
        first.stdin.flush()
        count = ("POST", "/collections/c/points/count", {})
        until(lambda: c.server.call(*count)[1].get("result") == {"count": 4096}, [c.server])
        points = [{"id": id_, "vector": theirs} for id_ in others]
        c.server.ok("PUT", "/collections/c/points?wait=true", {"points": points})
        said = first.communicate(matrix[-4:])[1]
    assert first.returncode == 1 and b"has taken numbers from 4096 on" in said
    assert b"stored; --skip 4096 goes on" in said
    assert c.column("vector") == [ours] * 4096 + [theirs] * len(others)
    assert not any(point.get("payload") for point in c.points())


def test_a_matrix_is_halved_for_strict_mode(c: Importer) -> None:
    strict = {"enabled": True, "upsert_max_batchsize": 3, "unindexed_filtering_update": False}
    vectors = {"size": 3, "distance": "Dot"}
    c.server.ok("PUT", "/collections/c", {"vectors": vectors, "strict_mode_config": strict})
    assert "8 points added, 0 replaced" in c.run(c.write("a.npy", numpy.array([A] * 8)))
    assert c.column("vector") == [A] * 8


def test_repeated_ids_are_refused_or_counted(c: Importer) -> None:
    path = c.write("x.parquet", {"id": [1, 1, 2], "vector": [A, B, A]})
    assert "several rows have the same id" in c.refuse(path)
    assert (
        "3 rows read" in (said := c.run("--id", "id", path))
        and "2 points added, 1 replaced" in said
    )
    assert c.column("vector") == [B, A]
    assert "3 points added" in c.run("--id", "", path)


@pytest.mark.parametrize("files", [1, 2])
def test_an_id_that_repeats_late_stops_the_import(c: Importer, files: int) -> None:
    early = lines([{"id": i, "vector": A} for i in range(1200)])
    late = lines([{"id": "7", "vector": B}])
    texts = [early + late] if files == 1 else [early, late]
    paths = [c.write(f"{i}.jsonl", text) for i, text in enumerate(texts)]
    said = c.run(*paths, code=1)
    assert "an earlier row has the same id" in said and "--skip 1200 " in said
    assert "1200 points added, 0 replaced" in said and c.column("vector") == [A] * 1200
    assert "0 points added, 1201 replaced" in c.run("--id", "id", *paths)
    assert c.column("vector")[7] == B


def test_passages_keep_their_ids(c: Importer) -> None:
    settings = {"vectors": {"size": 3, "distance": "Dot"}, "embedder": "some"}
    row = {"id": 1, "vector": A, "shoal_export": {"version": 1, "settings": settings}}
    path = c.write("x.jsonl", lines([row]))
    assert "an export of documents" in c.refuse("--id", "", path)
    c.refuse("--dry-run", "--force", "--id", "", path, code=0)
    c.refuse("--dry-run", "--id", "id", path, code=0)


def test_skip_counts_through_all_files(c: Importer) -> None:
    first = c.write("a.jsonl", lines([{"id": i, "vector": A} for i in range(3)]))
    second = c.write("b.csv", f'id,vector\n3,"{A}"\n4,"{A}",more\n5,"{A}"\n')
    said = c.run(first, second, code=1)
    assert "b.csv: line 3: it has 3 cells" in said and "--skip 5 goes on" in said
    assert "1 row read" in c.run("--skip", 6, first, second)
    assert c.column("id") == [0, 1, 2, 3, 5]


def test_parquet_keeps_its_types(c: Importer) -> None:
    key = uuid.UUID("7c9e6679-7425-40de-944b-e07fc1f90ae7")
    typed: dict[str, tuple[Any, Any, Any]] = {
        "ns": (1709251200_000000001, pyarrow.timestamp("ns"), "2024-03-01T00:00:00.000000001Z"),
        "early": (-1, pyarrow.timestamp("ms", "UTC"), "1969-12-31T23:59:59.999Z"),
        "leap": (datetime.date(2000, 2, 29), pyarrow.date32(), "2000-02-29"),
        "clock": (datetime.time(7, 8, 9, 10), pyarrow.time64("us"), "07:08:09.000010"),
        "price": (decimal.Decimal("-0.05"), pyarrow.decimal128(9, 2), -0.05),
        "long": (
            decimal.Decimal("12345678901234567.89"),
            pyarrow.decimal128(30, 2),
            "12345678901234567.89",
        ),
        "large": (2**32 - 1, pyarrow.uint32(), 2**32 - 1),
        "json": ('{"year": 2024}', pyarrow.json_(), {"year": 2024}),
        "json_as_text": ('{"year": 2024}', pyarrow.string(), {"year": 2024}),
        "map": ([(1, "a")], pyarrow.map_(pyarrow.int8(), pyarrow.string()), {"1": "a"}),
    }
    nested = [{"a": [[1, None], [], None], "b": None}, None, {"a": [], "b": 'x"\n'}]
    c.run(
        c.write(
            "x.parquet",
            {
                "id": pyarrow.array([key.bytes], pyarrow.uuid()),
                "nested": [nested],
                "v": pyarrow.array([numpy.array(B, "f2")], pyarrow.list_(pyarrow.float16())),
                **{name: pyarrow.array([value], kind) for name, (value, kind, _) in typed.items()},
            },
        )
    )
    assert c.points() == [
        {
            "id": str(key),
            "vector": B,
            "payload": {
                "nested": nested,
                **{name: stored for name, (_, _, stored) in typed.items()},
            },
        }
    ]
    late = {"filter": {"must": [{"key": "ns", "range": {"gte": "2024-03-01T00:00:00Z"}}]}}
    assert c.server.ok("POST", "/collections/c/points/count", late)["count"] == 1


@pytest.mark.parametrize("version", ["1.0", "2.0"])
def test_parquet_is_read_across_pages_and_groups(c: Importer, version: str) -> None:
    rows = [
        {
            "id": i,
            "vector": None if i % 7 == 0 else [i, 0.5, 1],
            "tags": [str(i)] * (i % 3),
            "at": {"x": None if i % 5 else i},
        }
        for i in range(300)
    ]
    c.run(
        c.write(
            "x.parquet",
            columns(rows),
            row_group_size=70,
            data_page_size=64,
            write_batch_size=10,
            data_page_version=version,
        )
    )
    assert c.points() == [
        {
            "id": row["id"],
            "vector": row["vector"] or {},
            "payload": {"tags": row["tags"], "at": row["at"]},
        }
        for row in rows
    ]


def test_the_index_of_a_data_frame_is_a_column(c: Importer) -> None:
    index = {"kind": "range", "name": "id", "start": 100, "stop": 104, "step": 2}
    table = pyarrow.table(
        {"v": [A, B]}, metadata={"pandas": json.dumps({"index_columns": [index]})}
    )
    c.run(c.write("x.parquet", table))
    assert c.column("id") == [100, 102]


@pytest.mark.parametrize("kind", [pyarrow.list_(pyarrow.uint8()), pyarrow.binary()])
def test_bytes_need_their_type(c: Importer, kind: Any) -> None:
    halves = numpy.array(A, "<f2").tobytes()
    path = c.write(
        "x.parquet",
        {"vector": pyarrow.array([halves if kind == pyarrow.binary() else list(halves)], kind)},
    )
    assert "float32" in c.refuse(path)
    c.run("--vector", "vector:float16", path)
    assert c.column("vector") == [A]


def saved(save: Callable[[io.BytesIO], object]) -> bytes:
    save(file := io.BytesIO())
    return file.getvalue()


REFUSED: dict[str, tuple[Any, str]] = {
    "pages.parquet": ({"pages": [[1, 2], [3, 4]]}, "pages (2 integers)"),
    "ragged.jsonl": (lines([{"v": A}, {"v": [0.5]}]), "differ in kind or length"),
    "shortened.csv": ("id,v\n1,[0.1 0.2 ... 0.9]\n", "shortened"),
    "decimal commas.csv": ("id;vector\n1;[0,1 0,2]\n2;[0,3 0,4]\n", "decimal commas"),
    "gap.csv": ('id,vector\n1,"[0.1,,0.2]"\n', "lacks a number"),
    "headless.csv": (f'1,"{A}"\n', "must name the columns"),
    "titled.csv": ("Our chunks\n" + CSV, "remove any title"),
    "quoted.jsonl": (lines([{"v": ["0.5", "1.5"]}]), "v (it is no list of numbers"),
    "twice.csv": (f'a,a,v\n1,2,"{A}"\n', "two columns are named a"),
    "lists.json": (json.dumps({"train": ROWS, "test": ROWS}), "jq -c '.train[]'"),
    "cut.jsonl.gz": (gzip.compress(lines(ROWS).encode())[:-20], "cut short"),
    "brotli.parquet": (
        saved(
            lambda file: pyarrow.parquet.write_table(
                pyarrow.table(columns(ROWS)), file, compression="brotli"
            )
        ),
        "Brotli",
    ),
    "x.npz": (saved(lambda file: numpy.savez(file, A)), "unzip"),
    "x.arrow": (b"ARROW1\0\0", "write it as Parquet"),
    "x.hdf5": (b"\x89HDF\r\n\x1a\n", "h5py"),
    "x.jsonl.zst": (b"\x28\xb5\x2f\xfd", "zstd -dc"),
    "later.jsonl": (lines([{"shoal_export": {"version": 2}}]), "a later release"),
}


@pytest.mark.parametrize("name", REFUSED)
def test_a_refusal_names_the_cause(c: Importer, name: str) -> None:
    content, cause = REFUSED[name]
    assert cause in c.refuse(c.write(name, content), code=2 if name.startswith("x.") else 1)
