"""Writes what test_earlier_parts.py opens, by the programs of 0.6.0:

    SHOAL_BIN_DIR=BUILD/bin PYTHONPATH=tests/e2e python tests/e2e/earlier/write_parts.py COMMIT

The outcome is earlier/parts/COMMIT.tar.xz:

    data/        "kb" has documents in parts, half-replaced ones and orphans, also of a tenant.
                 "plain" has the same but names no embedder, so no job converts it. "docs" has
                 parts in the layout of 0.2.0, under a shard key
    points.json  the points of each collection

The states that only a kill in the middle of one request leaves are written as points.
"""

import base64
import json
import pathlib
import sys
import tempfile
from typing import Any

from shoald import Shoald, until
from test_document_writes import tenant
from test_documents_migration import document, lay_out_as_before
from test_embedder_change import DIMS, Embedders
from write import HERE, pack

type Point = dict[str, Any]
MARK = "0123456789abcdef" * 2


class Writer:
    def __init__(self, server: Shoald, name: str, owner: str | None) -> None:
        self.server, self.owner = server, owner
        self.headers = tenant(server, owner) if owner else {}
        self.api, self.points = f"/v1/collections/{name}", f"/collections/{name}/points"

    def send(self, method: str, path: str, body: Any) -> Any:
        return self.server.ok(method, path, body, headers=self.headers)

    def store(self, name: str, word: str, parts: int, sent: int = 0) -> None:
        for part in range(sent or parts):
            text = "".join(f"# {i}\n\n{word} {part}.{i} of {name}.\n\n" for i in range(3))
            piece = {"part": part, "last": part == parts - 1} if parts > 1 else {}
            self.send("PUT", f"{self.api}/documents", {"documents": [
                {"id": name, "type": "text/markdown", "hash": word, "text": text, **piece}]})

    def read(self, name: str) -> list[Point]:
        body = {"limit": 1000, "with_vector": True,
                "filter": {"must": {"key": "document", "match": {"value": name}}}}
        found = self.server.ok("POST", f"{self.points}/scroll", body)["points"]
        return sorted((p for p in found if p["payload"].get("tenant") == self.owner),
                      key=lambda p: p["payload"]["chunk"])

    def upsert(self, *points: Point) -> None:
        owner = {"tenant": self.owner} if self.owner else {}
        self.server.ok("PUT", f"{self.points}?wait=true", {"points": [
            p | {"payload": owner | p.get("payload", {})} for p in points]})

    def set(self, points: list[Point], **payload: Any) -> None:
        self.server.ok("POST", f"{self.points}/payload?wait=true",
                       {"points": [p["id"] for p in points], "payload": payload})

    def delete(self, point: Point) -> None:
        self.server.ok("POST", f"{self.points}/delete?wait=true", {"points": [point["id"]]})

    def replace_halfway(self, name: str, is_blanked: bool) -> None:
        self.store(name, "Old", 1)
        old = self.read(name)[1:]
        self.store(name, "New", 1)
        head, *new = self.read(name)
        self.upsert(*({"id": p["id"], "vector": {}} if is_blanked else p for p in old))
        self.set([head], revision=MARK, chunk_ids=[p["id"] for p in [head, *new, *old]])
        if not is_blanked:
            self.set([head], hash=None, stored=None)
            self.set([head, new[1]], _readers=["group:hr"])

    def fill(self) -> None:
        self.store("small", "Old", 1)
        self.store("whole", "Old", 8)
        self.send("PUT", f"{self.api}/documents", {"documents": [
            {"id": "whole", "hash": "Old", "file": base64.b64encode(b"the file").decode()}]})
        self.store("mixed", "Old", 3)
        self.store("mixed", "New", 3, sent=1)
        self.set(self.read("mixed")[:3], _readers=["group:hr"])
        self.store("begun", "New", 3, sent=2)
        self.store("closed", "Old", 2)
        self.set(self.read("closed")[:3], _readers=["group:hr"])
        self.set(self.read("closed")[5:], _readers=["group:board"])
        self.store("holed", "Old", 3)
        self.delete(self.read("holed")[3])
        self.store("headless", "Old", 2)
        self.delete(self.read("headless")[0])
        self.store("deleted", "Old", 2)
        self.set(self.read("deleted")[:1], hash=None, part_hash=None, revision=MARK)
        self.replace_halfway("blanked", is_blanked=True)
        self.replace_halfway("marked", is_blanked=False)
        self.store("gone", "Old", 1)
        others = self.read("gone")[1:]
        self.send("POST", f"{self.api}/documents/delete", {"documents": ["gone"]})
        self.upsert({"id": others[0]["id"], "vector": {}})


def fill(server: Shoald) -> None:
    until(lambda: "old-embed" in str(server.ok("GET", "/v1/models")), [server])
    server.ok("PUT", "/v1/collections/kb", {"embedder": "old-embed", "shard_number": 3})
    server.ok("PUT", "/collections/plain",
              {"vectors": {"size": DIMS["old-embed"], "distance": "Cosine"}, "shard_number": 2})
    for name in "kb", "plain":
        Writer(server, name, "ada").fill()
        writer = Writer(server, name, None)
        writer.fill()
        copied = writer.read("small")[1]
        writer.upsert(*({**copied, "id": id_, "payload": copied["payload"] | {"document": "own"}}
                        for id_ in (1, "00000000-0000-4000-8000-000000000001",
                                    "00000000-0000-8000-8000-000000000001")))
    server.ok("PUT", "/v1/collections/docs",
              {"embedder": "old-embed", "shard_number": 3, "sharding_method": "custom"})
    for key in "ab":
        server.ok("PUT", "/collections/docs/shards", {"shard_key": key})
    parts = [[document("big") | {"part": i, "last": i == 2, "hash": "h"}] for i in range(3)]
    lay_out_as_before(server, *parts, shard_key="b")


def main(commit: str) -> None:
    with tempfile.TemporaryDirectory() as made, Embedders() as provider:
        folder = pathlib.Path(made)
        args = ["--provider", f"{provider.url},embedder=old-embed"]
        with Shoald(folder / "data", args=args) as server:
            fill(server)
            body = {"limit": 1000, "with_vector": True}
            points = {name: server.ok("POST", f"/collections/{name}/points/scroll", body)["points"]
                      for name in ("kb", "plain", "docs")}
        (folder / "points.json").write_text(json.dumps(points))
        pack(folder, ["data", "points.json"], HERE / "parts" / f"{commit}.tar.xz")


if __name__ == "__main__":
    main(sys.argv[1])
