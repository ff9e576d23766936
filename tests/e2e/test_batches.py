"""Searches that travel together, in a batch or under load, find what each finds alone."""

import random
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from shoald import Shoald, processes, until, wait_for_copies

RANDOM = random.Random(1)
SHARDS = 6
#: One has a single replica of each shard, and the other has two.
COLLECTIONS = {"once": 1, "twice": 2}


def vector() -> list[float]:
    return [round(RANDOM.uniform(-1, 1), 3) for _ in range(4)]


def kinds() -> list[dict[str, Any]]:
    sparse = {"query": {"indices": [1, 5], "values": [1, 2]}, "using": "s"}
    odd = {"must": [{"key": "k", "match": {"value": 1}}]}
    return [
        {"query": vector()},
        {"query": vector(), "with_payload": True, "offset": 3},
        {"query": vector(), "with_vector": True, "filter": odd},
        {"query": vector(), "params": {"exact": True}, "limit": 30},
        {"query": RANDOM.randrange(200)},
        {"query": {"recommend": {"positive": [3, vector()], "strategy": "best_score"}}},
        {"query": {"nearest": vector(), "mmr": {"diversity": 0.5}}},
        {"prefetch": [{"query": vector()}, sparse], "query": {"fusion": "rrf"},
         "with_payload": True},
        {"prefetch": {"query": vector(), "limit": 20}, "query": vector()},
        {"filter": odd, "with_payload": True},
    ]


#: More than a round of all kinds, and then more than a round of plain ones.
SEARCHES = [q for _ in range(4) for q in kinds()] + [{"query": vector()} for _ in range(40)]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Shoald]]:
    points = [{"id": i, "payload": {"k": i % 2},
               "vector": {"": vector(), "s": {"indices": [i % 7], "values": [i + 1]}}}
              for i in range(200)]
    with processes(tmp_path_factory.mktemp("batches"), 3) as running:
        wait_for_copies(running)
        for name, replicas in COLLECTIONS.items():
            running[0].ok("PUT", f"/collections/{name}", {
                "vectors": {"size": 4, "distance": "Dot"}, "sparse_vectors": {"s": {}},
                "shard_number": SHARDS, "replication_factor": replicas})
            running[0].ok("PUT", f"/collections/{name}/points?wait=true", {"points": points})
        yield running


def alone(node: Shoald, name: str, search: dict[str, Any]) -> Any:
    return node.ok("POST", f"/collections/{name}/points/query", search)


def together(node: Shoald, name: str, options: str = "") -> Any:
    return node.ok("POST", f"/collections/{name}/points/query/batch{options}",
                   {"searches": SEARCHES})


@pytest.fixture(scope="module")
def expected(nodes: list[Shoald]) -> dict[str, list[Any]]:
    return {name: [alone(nodes[0], name, q) for q in SEARCHES] for name in COLLECTIONS}


@pytest.mark.parametrize("name", COLLECTIONS)
@pytest.mark.parametrize("options", ["", "?consistency=majority", "?trace=true"])
def test_a_batch_finds_what_its_searches_find(nodes: list[Shoald], expected: dict[str, list[Any]],
                                              name: str, options: str) -> None:
    assert together(nodes[0], name, options) == expected[name]


def test_clients_at_once_get_their_own_hits(nodes: list[Shoald],
                                            expected: dict[str, list[Any]]) -> None:
    with ThreadPoolExecutor(16) as clients:
        found = list(clients.map(lambda q: alone(nodes[0], "twice", q), SEARCHES * 2))
    assert found == expected["twice"] * 2


def test_the_first_failure_names_its_search(nodes: list[Shoald]) -> None:
    body = {"searches": [*SEARCHES[:35], {"query": 999}, *SEARCHES[:35], {"query": 998}]}
    status, answer = nodes[0].call("POST", "/collections/once/points/query/batch", body)
    assert status == 404 and "999" in answer["status"]["error"], answer
    found = nodes[0].ok("POST", "/collections/once/points/query/batch",
                        {**body, "on_error": "fail_query"})
    assert [i for i, each in enumerate(found) if "error" in each] == [35, 71]


def test_a_batch_outlasts_a_node_that_stalls_dies_and_returns(
        nodes: list[Shoald], expected: dict[str, list[Any]]) -> None:
    a, _, c = nodes
    plain = {"searches": SEARCHES[-40:]}
    path = "/collections/once/points/query/batch"
    with c.standing_still():
        assert together(a, "twice") == expected["twice"]
        status, answer = a.call("POST", f"{path}?partial=true&timeout=5", plain)
        assert status == 200 and answer["coverage"]["shards_answered"] == 4, answer
    c.keep_ports()
    c.kill()
    assert together(a, "twice") == expected["twice"]
    assert a.call("POST", path, plain)[0] == 503
    c.start()
    until(lambda: a.call("POST", path, plain)[0] == 200, nodes)
    assert together(a, "once") == expected["once"]
