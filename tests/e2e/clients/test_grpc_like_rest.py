"""Random updates, queries and settings through the official client, once over REST and once with
prefer_grpc: the same must come back. SHOAL_TEST_SEED repeats a run, and SHOAL_TEST_ROUNDS makes it
longer."""

from __future__ import annotations

import json
import os
import random
from collections.abc import Callable, Iterator
from datetime import datetime
from typing import Any

import grpc
import numpy as np
import pytest
import random_payloads
import random_queries
import random_updates
from local_mode import FILTER, OPERATION, QUERY
from pydantic import BaseModel, TypeAdapter
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from shoald import Shoald, scaled
from twins import INDEXES

SEED = int(os.environ["SHOAL_TEST_SEED"])
ROUNDS = int(os.environ.get("SHOAL_TEST_ROUNDS", "1"))
IDS = list(range(80))
NAME = "points"
Clients = dict[str, QdrantClient]


@pytest.fixture
def r(request: pytest.FixtureRequest) -> random.Random:
    print(f"SHOAL_TEST_SEED={SEED}")
    return random.Random(f"{SEED} {request.node.name}")


@pytest.fixture(scope="module")
def clients(server: Shoald, url: str) -> Iterator[Clients]:
    port = int(server.nng.rsplit(":", 1)[1])
    made = {"rest": QdrantClient(url=url, timeout=scaled(60)),
            "grpc": QdrantClient(url=url, timeout=scaled(60), prefer_grpc=True, grpc_port=port)}
    yield made
    for client in made.values():
        client.close()


def create(client: QdrantClient, name: str) -> None:
    config = models.CreateCollection.model_validate(random_queries.CONFIG)
    client.create_collection(name, config.vectors, config.sparse_vectors)
    r = random.Random(SEED)
    client.upsert(name, [models.PointStruct(**random_updates.point(r, i)) for i in IDS])


def plain(value: Any, key: str = "") -> Any:
    """Returns a result as plain data. Scores and vectors have 32 bits, which the two APIs print
    differently; and only REST can tell a missing payload from an empty one."""
    if isinstance(value, BaseModel):
        value = value.model_dump(mode="json", exclude_none=True)
    if key == "stopwords" and isinstance(value, str):  # gRPC has only the long form.
        return {"languages": [value]}
    if isinstance(value, dict) and key != "payload":
        return {name: plain(v, name) for name, v in value.items() if (name, v) != ("payload", {})}
    if isinstance(value, (list, tuple)):
        return [plain(item, key) for item in value]
    return float(np.float32(value)) if isinstance(value, float) and key != "order_value" else value


def outcome(ask: Callable[..., Any], *args: Any) -> str:
    """The text tells true from 1 and from 1.0."""
    try:
        return json.dumps(plain(ask(*args)), sort_keys=True)
    except UnexpectedResponse as refused:
        assert refused.status_code < 500
        return "refused"
    except grpc.RpcError as refused:
        assert refused.code().name in ("INVALID_ARGUMENT", "NOT_FOUND")
        return "refused"


def fits_grpc(body: object) -> bool:
    """The client cannot send an integer beyond 63 bits over gRPC."""
    fits = []
    json.loads(json.dumps(body), parse_int=lambda digits: fits.append(int(digits) < 1 << 63))
    return all(fits)


def test_updates_leave_the_same_points(clients: Clients, r: random.Random) -> None:
    for name, client in clients.items():
        create(client, name)
    updates = random_updates.Updates(r, IDS)
    for body in filter(fits_grpc, (updates.operation() for _ in range(30 * ROUNDS))):
        operations = [OPERATION.validate_python(body)]
        done = [outcome(client.batch_update_points, name, operations) != "refused"
                for name, client in clients.items()]
        assert done[0] == done[1], body
    pages = {outcome(lambda c, n: [p.model_dump(exclude_none=True) for p in c.scroll(
        n, limit=len(IDS), with_vectors=True)[0]], client, name)
        for name in clients for client in clients.values()}
    assert len(pages) == 1 and "refused" not in pages


def test_reads_answer_the_same(clients: Clients, r: random.Random) -> None:
    create(clients["grpc"], NAME)
    for field, kind in INDEXES.items():
        clients["grpc"].create_payload_index(NAME, field, kind)
    stored = clients["rest"].scroll(NAME, limit=len(IDS), with_vectors=True)[0]
    queries = random_queries.Queries(r, {
        name: [p.id for p in stored if isinstance(p.vector, dict) and name in p.vector]
        for name in random_queries.NAMES})
    answered = 0
    for _ in range(25 * ROUNDS):
        chosen = random_payloads.filter(r, 2, IDS, random_queries.NAMES)
        body = {**queries.request(), "with_vector": r.random() < 0.3,
                "with_prefetch_scores": r.random() < 0.5,
                "with_payload": r.choice([True, False, ["n", "deep.word"], {"exclude": ["list"]}])}
        if not fits_grpc([chosen, body]):
            continue
        where, query = FILTER.validate_python(chosen), QUERY.validate_python(body)
        order = models.OrderBy(key=r.choice(["n", "x", "when"]),
                               direction=r.choice(["asc", "desc"]))
        for call, args in [("query_batch_points", [[query]]), ("count", [where]),
                           ("scroll", [where, 5, order]), ("scroll", [where, 5]),
                           ("retrieve", [r.sample(IDS, 3), query.with_payload, True]),
                           ("facet", [r.choice(["word", "n", "flag"]), where])]:
            rest, over_grpc = (outcome(getattr(c, call), NAME, *args) for c in clients.values())
            assert over_grpc == rest, f"{call} {args}"
            answered += rest != "refused"
    assert answered > 60 * ROUNDS


SETTINGS: list[dict[str, Any]] = [
    {"vectors_config": {"size": 4, "distance": "Euclid", "datatype": "float16", "on_disk": True},
     "hnsw_config": {"m": 8, "ef_construct": 50}, "shard_number": 2, "on_disk_payload": False,
     "optimizers_config": {"max_optimization_threads": 2, "deleted_threshold": 0.25},
     "quantization_config": {"scalar": {"type": "int8", "quantile": 0.75}},
     "metadata": {"a": [1, 2.0, None, {"b": "c"}]}},
    {"vectors_config": {"size": {"size": 8, "distance": "Manhattan", "quantization_config": {
        "binary": {"encoding": "one_and_half_bits", "query_encoding": "scalar4bits"}}}},
     "sparse_vectors_config": {"s": {"modifier": "idf", "index": {"on_disk": True}}},
     "quantization_config": {"product": {"compression": "x16"}}, "sharding_method": "auto",
     "strict_mode_config": {"enabled": True, "max_query_limit": 9, "search_max_oversampling": 1.5,
                            "sparse_config": {"s": {"max_length": 5}}}},
    {"vectors_config": {"size": 8, "distance": "Dot", "datatype": "turbo8"}},
    {"vectors_config": {"size": 8, "distance": "Dot", "datatype": "turbo16"}},
    {"vectors_config": {"size": 8, "distance": "Dot"},
     "quantization_config": {"turbo": {"bits": "bits8"}},
     "hnsw_config": {"indexing_effort": "xhigh", "indexing_algorithm": "hnsw"},
     "id_tracker": {"memory": "cold"}, "rescoring_strategy": "by_segment",
     "strict_mode_config": {"enabled": True, "require_tenant_filter": True}},
]
INDEX_SCHEMAS = [
    "geo", {"type": "keyword", "is_tenant": True, "prefix": True},
    {"type": "integer", "lookup": False, "range": True}, {"type": "datetime", "is_principal": True},
    {"type": "text", "tokenizer": "whitespace", "lowercase": False, "stopwords": "english",
     "stemmer": {"type": "snowball", "language": "english"}, "scoring": {"type": "bm25"}},
    {"type": "text", "tokenizer": "word", "stemmer": {"type": "none"}},
    {"type": "text", "tokenizer": "code"}, {"type": "float", "nested": "list"},
]


@pytest.mark.parametrize("settings", SETTINGS)
def test_settings_are_kept_and_shown_the_same(clients: Clients, settings: dict[str, Any]) -> None:
    keys = {"vectors_config": "vectors", "sparse_vectors_config": "sparse_vectors"}
    typed = models.CreateCollection.model_validate({keys.get(k, k): v for k, v in settings.items()})
    for name, client in clients.items():
        client.delete_collection(name)
        client.create_collection(name, **{key: getattr(typed, keys.get(key, key))
                                          for key in settings})
        for i, schema in enumerate(INDEX_SCHEMAS):
            client.create_payload_index(
                name, f"list[].field{i}",
                TypeAdapter(models.PayloadFieldSchema).validate_python(schema))
    for change in ({}, {"quantization_config": models.Disabled.DISABLED}):
        for name, client in clients.items():
            client.update_collection(name, **change)
        first, *others = shown = [plain(client.get_collection(name))
                                  for name in clients for client in clients.values()]
        made = [datetime.fromisoformat(one.pop("created_at")) for one in shown]
        assert made[0] == made[1] and made[2] == made[3]
        for other in others:
            assert other == first
