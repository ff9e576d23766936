"""The embedder of a handle of libshoal, against a server without any model."""

import ctypes
import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from provider import DIM, vector_of
from shoald import Shoald

INVALID, CANCELED = 2, 14


class Embedding(ctypes.Structure):
    _fields_ = (
        ("texts", ctypes.POINTER(ctypes.c_char_p)),
        ("len", ctypes.c_size_t),
        ("is_query", ctypes.c_bool),
    )


Embed = ctypes.CFUNCTYPE(ctypes.c_bool, ctypes.c_void_p, ctypes.POINTER(Embedding))
OnEvent = ctypes.CFUNCTYPE(ctypes.c_bool, ctypes.c_void_p, ctypes.c_char_p)


class Embedder(ctypes.Structure):
    _fields_ = (
        ("name", ctypes.c_char_p),
        ("dim", ctypes.c_uint32),
        ("embed", Embed),
        ("arg", ctypes.c_void_p),
    )


class Ingest(ctypes.Structure):
    _fields_ = (
        ("paths", ctypes.POINTER(ctypes.c_char_p)),
        ("paths_len", ctypes.c_size_t),
        ("zeros", ctypes.c_char * 256),
    )


class Handle:
    """It notes each call of its embedder."""

    def __init__(self, server: Shoald, name: str = "mine", dim: int = 0) -> None:
        self.lib = ctypes.CDLL(str(Path(os.environ["SHOAL_LIB_DIR"]) / "libshoal.so"))
        self.lib.shoal_embedding_rows.restype = ctypes.POINTER(ctypes.c_float)
        self.calls: list[tuple[bool, list[str]]] = []
        self.dim, self.works = DIM, True
        self.why = ctypes.create_string_buffer(512)
        self.callback = Embed(self.embed)
        plain, first, self.db = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_void_p()
        url = server.nng.replace("tcp", "shoal").encode()
        assert self.lib.shoal_open(url, None, ctypes.byref(plain), self.why) == 0
        embedder = ctypes.byref(Embedder(name.encode(), dim, self.callback))
        assert self.lib.shoal_with_embedder(plain, embedder, ctypes.byref(first), self.why) == 0
        assert self.lib.shoal_share(first, 60000, ctypes.byref(self.db), self.why) == 0
        self.lib.shoal_close(plain)
        self.lib.shoal_close(first)

    def embed(self, _: object, job: Any) -> bool:
        texts = [text.decode() for text in job.contents.texts[: job.contents.len]]
        self.calls.append((job.contents.is_query, texts))
        rows = self.lib.shoal_embedding_rows(job, self.dim)
        for i, text in enumerate(texts):
            for k, value in enumerate(vector_of(text, "")[: self.dim]):
                rows[i * self.dim + k] = value
        return self.works

    def call(self, method: str, path: str, status: int = 0, **body: object) -> Any:
        """Returns the result, or the message of a failure."""
        self.calls, reply = [], ctypes.c_char_p()
        request = method.encode(), f"/v1/collections/{path}".encode(), json.dumps(body).encode()
        found = self.lib.shoal_call(self.db, *request, ctypes.byref(reply), self.why)
        assert found == status, self.why.value
        return json.loads(reply.value or "")["result"] if status == 0 else self.why.value.decode()

    def ingest(self, collection: str, folder: Path) -> int:
        self.calls = []
        what = ctypes.byref(Ingest(ctypes.pointer(ctypes.c_char_p(bytes(folder))), 1))
        name = collection.encode()
        return int(self.lib.shoal_ingest(self.db, name, what, None, None, None, self.why))


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with Shoald(tmp_path_factory.mktemp("embedder") / "data") as running:
        yield running


def test_each_request_calls_the_embedder_at_most_once(server: Shoald) -> None:
    db = Handle(server, dim=DIM)
    db.call("PUT", "a")
    assert db.calls == [] and db.call("GET", "a/embedder")["embedder"] == "caller:mine"
    documents = [{"id": "a", "text": "Bees swarm in May."}, {"id": "b", "text": "Rye is baked."}]
    assert db.call("PUT", "a/documents", documents=documents)["chunks"] == 2
    assert db.calls == [(False, ["Bees swarm in May.", "Rye is baked."])]
    db.call("POST", "a/documents/mirror", set="s", documents=[{**documents[0], "id": "c"}])
    assert db.calls == []
    db.call("POST", "a/documents/update", documents=[{"id": "b", "text": "Oats are rolled."}])
    assert db.calls == [(False, ["Oats are rolled."])]
    assert db.call("POST", "a/search?timeout=9", text="oats")["passages"][0]["score"] > 0.5
    assert db.calls == [(True, ["oats"])]
    db.call("POST", "a/context", text="oats", weights={"vectors": 0})
    assert db.calls == []
    talk = json.dumps({"messages": [{"role": "user", "content": "When do bees swarm?"}]}).encode()
    assert db.lib.shoal_ask(db.db, b"a", talk, 0, OnEvent(lambda *_: True), None, db.why) == 0
    assert db.calls == [(True, ["When do bees swarm?"])]


@pytest.mark.parametrize("route", ["documents", "documents/mirror"])
def test_a_first_write_embeds_only_its_passages(server: Shoald, route: str) -> None:
    db, name = Handle(server), route.replace("/", "-")
    texts = [f"The {word} keeps its own rule, and it holds on every day." for word in ("ox", "elk")]
    body = {"documents": [{"id": "a", "text": "\n\n".join(texts), "ttl": 600}]}
    more = {"create": {"chunk_words": 16}} | ({"set": "s"} if "mirror" in route else {})
    db.works = False
    db.call("POST", f"{name}/{route}", CANCELED, **body, **more)
    assert not server.ok("GET", f"/collections/{name}/exists")["exists"]
    db.works = True
    assert db.call("POST", f"{name}/{route}", **body, **more)["chunks"] == 2
    assert db.calls == [(False, texts)]
    assert db.call("GET", f"{name}/embedder")["dimension"] == DIM


def test_a_first_write_without_a_passage_embeds_one_word(server: Shoald) -> None:
    db = Handle(server)
    db.call("PUT", "blank/documents", documents=[{"id": "a", "text": "", "allow_empty": True}])
    assert db.calls == [(False, ["Shoal"])] and db.call("POST", "blank/documents/count")["count"]


def test_a_file_in_parts_is_embedded_where_it_has_changed(server: Shoald, tmp_path: Path) -> None:
    db = Handle(server)
    sections = [f"Boat{i} waits. " + "Incomprehensibilities " * 140 for i in range(400)]
    (tmp_path / "long.txt").write_text("\n\n".join(sections))
    assert db.ingest("b", tmp_path) == 0, db.why.value
    parts = [texts for _, texts in db.calls]
    passages = db.call("GET", "b/documents")["documents"][0]["chunks"]
    assert len(parts) == 2 and 400 <= len(parts[0] + parts[1]) <= passages
    sections[-1] = sections[-1].replace("Boat", "Raft")
    (tmp_path / "long.txt").write_text("\n\n".join(sections))
    assert db.ingest("b", tmp_path) == 0
    assert len(db.calls) == 1 and all("Raft399" in text for text in db.calls[0][1])
    assert "Raft399" in db.call("POST", "b/search", text="Raft399")["passages"][0]["text"]


def test_a_wrong_embedder_stores_nothing(server: Shoald) -> None:
    db, documents = Handle(server), [{"id": "a", "text": "Bees swarm."}]
    db.call("PUT", "c")
    other = Handle(server, "other")
    said = other.call("PUT", "c/documents", INVALID, documents=documents)
    assert "caller:other" in said and "caller:mine" in said and other.calls == []
    db.dim = 3
    assert f"3 dimensions, not {DIM}" in db.call("PUT", "c/documents", INVALID, documents=documents)
    db.dim, db.works = DIM, False
    assert "has failed" in db.call("PUT", "c/documents", CANCELED, documents=documents)
    assert db.call("POST", "c/documents/count")["count"] == 0


def test_a_missing_embedder_advises_the_other_ways(server: Shoald) -> None:
    said = server.call("PUT", "/v1/collections/d", {})[1]["status"]["error"]
    assert '"none"' in said and '"caller:NAME"' in said
