"""Writes the clusters that test_earlier_cluster.py opens, by the programs of an earlier commit:

    SHOAL_BIN_DIR=BUILD/bin PYTHONPATH=tests/e2e python tests/e2e/earlier/write_clusters.py COMMIT

The outcome is in earlier/clusters. Each archive has the data directories a, b and c.

    COMMIT.tar.xz           something of everything. All processes were killed, and c before the
                            last writes. kept.json has the keys, the time, and what the cluster
                            answered: [key, method, path, body, result]
    COMMIT-crashing.tar.xz  c came back with a new disk at its old address, and its former self was
                            removed. Since then the catalog ends a and b at every start. Only
                            commits up to 60f6744 can write it
"""

from __future__ import annotations

import contextlib
import json
import pathlib
import shutil
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from shoald import ALL_ROLES, Shoald, wait_for_copies
from write import HERE, pack

# Whoever opens the clusters dials these addresses at first, so no test may listen on them.
HOST = "127.25.0.1"
FIRST_PORT = 2501
VECTORS = {"vectors": {"size": 4, "distance": "Euclid"}}
QUOTA = 5


def wait(condition: Callable[[], Any]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


@contextlib.contextmanager
def cluster(folder: pathlib.Path) -> Iterator[list[Shoald]]:
    nodes: list[Shoald] = []
    try:
        for n, name in enumerate("abc"):
            nodes.append(Shoald(folder / name, name=name, nng=f"tcp://{HOST}:{FIRST_PORT + n}",
                                roles="gateway,node" if n else ALL_ROLES,
                                join=nodes[0].nng if n else None))
            nodes[n].start()
        wait_for_copies(nodes)
        yield nodes
    finally:
        for node in nodes:
            if node.process:
                node.process.kill()
                node.process.wait()


def write(node: Shoald, name: str, ids: range, **more: Any) -> None:
    node.ok("PUT", f"/collections/{name}/points?wait=true", {"points": [
        {"id": i, "vector": [i, i % 7, i % 5, 1],
         "payload": {"n": i, "colour": ("red", "green", "blue")[i % 3], "text": f"word{i % 10}"}}
        for i in ids]}, **more)


def fill_points(node: Shoald) -> None:
    node.ok("PUT", "/collections/books", {**VECTORS, "shard_number": 2})
    for field, schema in ("n", "integer"), ("colour", "keyword"), ("text", "text"):
        node.ok("PUT", "/collections/books/index?wait=true",
                {"field_name": field, "field_schema": schema})
    write(node, "books", range(300))
    node.ok("POST", "/v1/cluster", {"split": {"collection": "books", "shard": 0, "parts": 2}})
    wait(lambda: node.ok("GET", "/collections/books/cluster")["shard_count"] == 3)
    node.ok("POST", "/v1/collections/books/optimize")
    node.ok("POST", "/collections/books/snapshots?wait=true")
    for name, copies in ("pairs", 2), ("singles", 1):
        node.ok("PUT", f"/collections/{name}",
                {**VECTORS, "shard_number": 3, "replication_factor": copies})
        write(node, name, range(30))
    node.ok("POST", "/collections/aliases", {"actions": [
        {"create_alias": {"collection_name": "books", "alias_name": "library"}}]})


def make_keys(node: Shoald) -> dict[str, str]:
    node.ok("PUT", "/v1/tenants/firm", {"limits": "all=requests:1000/s"})
    node.ok("PUT", "/v1/tenants/ada", {"parent": "firm", "weight": 3})
    node.ok("PUT", "/v1/tenants/bob", {"limits": f"plan=requests:{QUOTA}/month"})
    made = {name: node.ok("POST", f"/v1/tenants/{tenant}/keys", body) for name, tenant, body in (
        ("ada", "ada", {}), ("bob", "bob", {}), ("revoked", "ada", {}),
        ("reader", "ada", {"access": "read", "all_points": True, "collections": ["books"]}))}
    node.ok("DELETE", f"/v1/tenants/ada/keys/{made['revoked']['id']}")
    keys = {name: one["key"] for name, one in made.items()}
    for _ in range(QUOTA - 2):
        node.ok("POST", "/collections/books/points/count", {}, headers={"api-key": keys["bob"]})
    return keys


def fill_documents(node: Shoald, keys: dict[str, str]) -> None:
    node.wait_models()
    node.ok("PUT", "/v1/collections/docs", {"shard_number": 2})
    node.ok("PUT", "/collections/docs/index?wait=true",
            {"field_name": "tenant", "field_schema": {"type": "keyword", "is_tenant": True}})
    for headers, animals in (({}, ["otter", "heron", "mole", "newt"]),
                             ({"api-key": keys["ada"]}, ["wolf", "lynx", "bear", "elk"])):
        node.ok("PUT", "/v1/collections/docs/documents", {"documents": [
            {"id": name, "type": "text/markdown", "metadata": {"name": name},
             "text": "".join(f"# {a}\n\nThe {a} is in {name}.\n\n" for a in animals)}
            for name in ("one.md", *(f"{n}.md" for n in range(6)))]}, headers=headers)


def questions() -> Iterator[tuple[str | None, str, str, Any]]:
    for name in ("books", "library", "pairs", "singles", "docs"):
        yield None, "POST", f"/collections/{name}/points/scroll?consistency=majority", {
            "limit": 1000, "with_vector": name != "docs"}
    for condition in ({"key": "n", "range": {"gte": 290}},
                      {"key": "colour", "match": {"value": "red"}},
                      {"key": "text", "match": {"text": "word3"}}):
        yield "reader", "POST", "/collections/books/points/query?consistency=majority", {
            "query": [0, 0, 0, 0], "filter": {"must": [condition]}, "params": {"exact": True}}
    yield None, "POST", "/collections/books/facet?consistency=majority", {"key": "colour"}
    yield "ada", "POST", "/collections/books/points/scroll?consistency=majority", {"limit": 100}
    for key in (None, "ada"):
        for path in ("", "/one.md"):
            yield key, "GET", f"/v1/collections/docs/documents{path}", None
    for path in ("/collections", "/aliases", "/v1/tenants", "/v1/tenants/ada"):
        yield None, "GET", path, None


def write_everything(folder: pathlib.Path) -> list[str]:
    with cluster(folder) as (a, b, c):
        fill_points(a)
        keys = make_keys(a)
        fill_documents(a, keys)
        write(a, "books", range(1000, 1010), headers={"api-key": keys["ada"]})

        def ask(key: str | None, *request: Any) -> list[Any]:
            return [key, *request, a.ok(*request, headers={"api-key": keys[key]} if key else {})]

        answers = [ask(*question) for question in questions()]
        c.kill()
        write(b, "books", range(300, 320), headers={"Idempotency-Key": "kept"})
        a.ok("POST", "/collections/books/points/delete?wait=true", {"points": [3, 300]})
        a.ok("POST", "/collections/library/points/payload?wait=true", {
            "payload": {"late": True}, "filter": {"must": [{"key": "n", "range": {"lt": 9}}]}})
        answers = [ask(*one[:4]) if "/books/" in one[2] or "/library/" in one[2] else one
                   for one in answers]
    (folder / "kept.json").write_text(
        json.dumps({"time": int(time.time()), "keys": keys, "answers": answers}))
    return ["a", "b", "c", "kept.json"]


def write_crashing(folder: pathlib.Path) -> list[str]:
    with cluster(folder) as (a, b, c):
        a.ok("PUT", "/collections/books", {**VECTORS, "shard_number": 2})
        write(a, "books", range(100))
        c.kill()
        shutil.rmtree(c.data)
        c.command[c.command.index("--name") + 1] = "c-new"
        c.start()
        with contextlib.suppress(OSError):  # It may crash before it answers.
            a.call("POST", "/v1/cluster", {"remove": {"node": "c"}})
        for _ in range(3):
            wait(lambda: all((node.process.poll() or 0) < 0 for node in (a, b)))
            print("a and b have ended by the signals", [-n.process.returncode for n in (a, b)])
            for node in (a, b):
                node.start(wait=False)
        wait(lambda: all((node.process.poll() or 0) < 0 for node in (a, b)))
    return ["a", "b", "c"]


def main(commit: str) -> None:
    (HERE / "clusters").mkdir(exist_ok=True)
    crashing = [("-crashing", write_crashing)] if commit == "60f6744" else []
    for suffix, fill in ("", write_everything), *crashing:
        with tempfile.TemporaryDirectory() as made:
            folder = pathlib.Path(made)
            pack(folder, fill(folder), HERE / "clusters" / f"{commit}{suffix}.tar.xz")


if __name__ == "__main__":
    main(sys.argv[1])
