"""What the newest client asks of points, over REST and over gRPC, beside its local mode."""

from __future__ import annotations

import enum
import json
import typing
import urllib.request
from collections.abc import Iterator
from typing import Any

import grpc
import pytest
from pydantic import BaseModel
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from shoald import Shoald, scaled

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")

KEY = "operators-key"
OPERATOR = {"api-key": KEY}
NAME = "points"
REFUSALS = (UnexpectedResponse, grpc.RpcError)
POINTS = [
    models.PointStruct(id=i, vector=[i, i * 5 % 12 + 0.5],
                       payload={"n": i * 7 % 12, "tenant": "ada" if i % 2 else "bob"})
    for i in range(12)
] + [models.PointStruct(id=12, vector={}, payload={"n": 50})]
EAST, NORTH = {"query": [1, 0], "limit": 6}, {"query": [0, 1], "limit": 6}


def fill(client: QdrantClient, name: str) -> None:
    client.create_collection(name, models.VectorParams(size=2, distance="Dot"), shard_number=2)
    client.create_payload_index(name, "n", "integer")
    client.upsert(name, POINTS)


def connect(server: Shoald, key: str, over_grpc: bool) -> QdrantClient:
    return QdrantClient(url=f"http://{server.http}", api_key=key, timeout=scaled(60),
                        grpc_port=int(server.nng.rsplit(":", 1)[1]), prefer_grpc=over_grpc)


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with Shoald(tmp_path_factory.mktemp("newest") / "data", args=["--api-key", KEY]) as running:
        fill(connect(running, KEY, False), NAME)
        running.ok("PUT", "/v1/tenants/ada", {}, headers=OPERATOR)
        yield running


@pytest.fixture(scope="module", params=[False, True], ids=["rest", "grpc"])
def over_grpc(request: pytest.FixtureRequest) -> bool:
    return request.param


@pytest.fixture(scope="module")
def client(server: Shoald, over_grpc: bool) -> Iterator[QdrantClient]:
    made = connect(server, KEY, over_grpc)
    yield made
    made.close()


@pytest.fixture(scope="module")
def local() -> QdrantClient:
    made = QdrantClient(":memory:")
    fill(made, NAME)
    return made


def batch(client: QdrantClient, *bodies: Any, name: str = NAME, **more: Any) -> list[Any]:
    return client.query_batch_points(name, [models.QueryRequest(**b) for b in bodies], **more)


def scores(hit: Any) -> Any:
    """Returns the score of a hit or of a prefetch's result, with those below it."""
    return hit and (hit.score and round(hit.score, 4), [scores(one) for one in hit.prefetch or []])


def found(client: QdrantClient, body: Any) -> dict[int, Any]:
    return {hit.id: scores(hit) for hit in batch(client, body)[0].points}


@pytest.mark.parametrize("body", [
    {"prefetch": [EAST, NORTH], "query": {"fusion": "rrf"}, "limit": 20},
    {"prefetch": [{"prefetch": [EAST, NORTH], "query": [1, 1.3], "limit": 5}, NORTH],
     "query": [1, -0.7], "offset": 1, "with_payload": True},
    {"prefetch": [{"limit": 4}, {"query": {"order_by": "n"}, "limit": 3}, EAST], "query": [1, 0.1]},
    {"prefetch": {"query": {"sample": "random"}, "limit": 50}, "query": [1, 0.1]},
])
def test_hits_tell_their_scores_in_prefetches(client: QdrantClient, local: QdrantClient,
                                              body: Any) -> None:
    asked = {**body, "with_prefetch_scores": True}
    assert found(client, asked) == found(local, asked)
    assert all(below for _, below in found(client, asked).values())
    assert not any(below for _, below in found(client, body).values())


def test_dbsf_has_weights(client: QdrantClient, local: QdrantClient) -> None:
    def fused(each: QdrantClient, weights: Any) -> dict[int, Any]:
        return found(each, {"prefetch": [EAST, NORTH], "query": {"dbsf": {"weights": weights}},
                            "limit": 20})

    for weights in (None, [1, 4], [0.5, 0]):
        assert fused(client, weights) == fused(local, weights)
    assert fused(client, None) != fused(client, [1, 4])
    for weights, words in (([1], "weights in DBSF"), ([1, -1], "must be from 0.0")):
        with pytest.raises(REFUSALS, match=words):
            fused(client, weights)


def test_a_query_may_fail_alone(client: QdrantClient, local: QdrantClient) -> None:
    bodies = [{"query": 99}, EAST, {"query": 12}, {"prefetch": EAST}, {"query": 3, "limit": 2}]
    got, want = ([([hit.id for hit in one.points], one.error and (one.error.code,
                                                                 one.error.point_id))
                  for one in batch(each, *bodies, on_error="fail_query")]
                 for each in (client, local))
    assert got == want
    assert [error and error[0] for _, error in got] == [
        "point_not_found", None, "not_found", "bad_request", None]
    for mode in (None, "fail_batch"):
        with pytest.raises(REFUSALS, match="No point with id 99"):
            batch(client, EAST, {"query": 99}, on_error=mode)


def test_a_refused_query_says_why_and_embeds_nothing(client: QdrantClient) -> None:
    client.cloud_inference = True
    text = {"query": {"nearest": {"text": "a", "model": "none"}}}
    wrong, cut, unembedded, right = batch(
        client, {"query": [1, 2, 3]}, {"query": [1, 0], "using": "a" + "é" * 60},
        {"prefetch": text}, EAST, on_error="fail_query")
    assert "expected dim: 2, got 3" in wrong.error.message
    assert "Not existing vector name" in cut.error.message
    assert "A query is needed" in unembedded.error.message
    assert len(right.points) == 6 and right.error is None


def test_strict_mode_fails_the_whole_batch(client: QdrantClient, over_grpc: bool) -> None:
    name = f"strict_{over_grpc}"
    fill(client, name)
    client.update_collection(name, strict_mode_config=models.StrictModeConfig(
        enabled=True, max_query_limit=7))
    assert batch(client, EAST, {"prefetch": EAST}, name=name, on_error="fail_query")[0].points
    with pytest.raises(REFUSALS, match="limit"):
        batch(client, EAST, {**EAST, "limit": 8}, name=name, on_error="fail_query")


def test_a_tenant_learns_nothing_of_others(server: Shoald, over_grpc: bool) -> None:
    key = server.ok("POST", "/v1/tenants/ada/keys", {"collections": [NAME]},
                    headers=OPERATOR)["key"]
    ada = connect(server, key, over_grpc)
    few = {"query": [1, 0], "limit": 2}
    others, absent, own = batch(
        ada, {"query": 2}, {"query": 98},
        {"prefetch": few, "query": [0, 1], "with_prefetch_scores": True}, on_error="fail_query")
    assert others.error.code == absent.error.code == "point_not_found"
    assert others.error.message == absent.error.message.replace("98", "2")
    assert {hit.id: hit.prefetch[0].score for hit in own.points} == {11: 11, 9: 9}
    with pytest.raises(REFUSALS, match="Forbidden"):
        batch(ada, few, {"query": 1, "lookup_from": {"collection": "other"}}, on_error="fail_query")


def test_what_has_no_effect_is_named(server: Shoald) -> None:
    body = {**EAST, "params": {"acorn": {"enable": True}}}
    _, reply = server.call("POST", f"/collections/{NAME}/points/query", body, headers=OPERATOR)
    assert reply["ignored"] == "acorn" and len(reply["result"]["points"]) == 6


def test_a_corpus_for_a_text_query_is_not_supported(server: Shoald) -> None:
    body = {"query": {"text": "a"}, "using": "tenant", "params": {"idf": {"corpus": {}}}}
    status, reply = server.call("POST", f"/collections/{NAME}/points/query", body, headers=OPERATOR)
    assert status == 501 and "idf" in reply["status"]["error"]


def words_of_model(kind: Any, seen: set[Any]) -> set[str]:
    """Returns the names of all fields and the values of all enumerations below a type."""
    if isinstance(kind, typing.ForwardRef):
        kind = getattr(models, kind.__forward_arg__)
    if not isinstance(kind, type) or typing.get_args(kind):
        return set().union(*(words_of_model(one, seen) for one in typing.get_args(kind)))
    if issubclass(kind, enum.Enum):
        return {one.value for one in kind}
    if not issubclass(kind, BaseModel) or kind in seen:
        return set()
    seen.add(kind)
    return {word for name, field in kind.model_fields.items()
            for word in (field.alias or name, *words_of_model(field.annotation, seen))}


def words_of_schema(schema: Any, named: dict[str, Any]) -> set[str]:
    """The same for a schema. Each named one is taken out of `named` when it is visited."""
    if isinstance(schema, list):
        return set().union(*(words_of_schema(one, named) for one in schema))
    if not isinstance(schema, dict):
        return set()
    referred = named.pop(str(schema.get("$ref")).rsplit("/", 1)[-1], None)
    return {*schema.get("properties", ()), *schema.get("enum", ()),
            *words_of_schema([referred, *schema.values()], named)}


REQUESTS = {
    "upsert_points": "PointInsertOperations", "update_batch": "UpdateOperations",
    "retrieve_points": "PointRequest", "scroll_points": "ScrollRequest",
    "count_points": "CountRequest", "facet": "FacetRequest", "matrix_pairs": "SearchMatrixRequest",
    "query_points_batch": "QueryRequestBatch", "query_groups": "QueryGroupsRequest",
}


def test_each_field_of_the_clients_requests_is_read(server: Shoald) -> None:
    """The schemas are made of the parsers' tables. Objects get 501, and the schemas do
    not look into the options of ACORN and BM25."""
    request = urllib.request.Request(f"http://{server.http}/openapi.json", headers=OPERATOR)
    with urllib.request.urlopen(request, timeout=scaled(60)) as reply:
        document = json.load(reply)
    operations = {one["operationId"]: one for path in document["paths"].values()
                  for one in path.values() if "operationId" in one}
    for operation, model in REQUESTS.items():
        seen = {models.InferenceObject, models.AcornSearchParams, models.Bm25Config}
        sent = words_of_model(getattr(models, model), seen)
        read = words_of_schema(operations[operation]["requestBody"],
                               dict(document["components"]["schemas"]))
        assert len(sent) > 4 and sent - read == set(), operation
