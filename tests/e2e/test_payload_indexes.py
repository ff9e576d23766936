"""Payload indexes by the official Python client: filters choose the same points with them, and they
come, are told of, and go."""

import pytest
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from qdrant_points import (  # noqa: F401 (fixtures)
    DIM,
    FILTERS,
    client,
    create,
    name,
    points,
    same_choice,
    server,
    shards,
)
from shoald import layouts

# Of every type. The words that FILTERS look for are whole ones: a text index finds them, too.
INDEXES = {
    "color": models.PayloadSchemaType.KEYWORD,
    "tags": models.KeywordIndexParams(type="keyword", is_tenant=False),
    "n": models.PayloadSchemaType.INTEGER,
    "maybe": models.IntegerIndexParams(type="integer", lookup=True, range=False),
    "even": models.PayloadSchemaType.BOOL,
    "weight": models.PayloadSchemaType.FLOAT,
    "when": models.PayloadSchemaType.DATETIME,
    "where": models.PayloadSchemaType.GEO,
    "text": models.TextIndexParams(type="text", tokenizer="word", lowercase=True),
    "nested.kind": models.PayloadSchemaType.KEYWORD,
    "nested.list[].v": models.PayloadSchemaType.INTEGER,
}


@pytest.fixture(scope="module", params=layouts(1, 3), ids="{}shards".format)
def indexed(request, client):
    """The same, with indexes: half of them over points that are there, half before they come."""
    made, twin = f"indexed{request.param}", QdrantClient(":memory:")
    create(client, twin, made, request.param)
    for at, part in ((0, points()[:200]), (1, points()[200:])):
        for path in list(INDEXES)[at::2]:
            assert (
                client.create_payload_index(made, path, INDEXES[path], wait=True).status
                == models.UpdateStatus.COMPLETED
            )
        client.upsert(made, part, wait=True)
        twin.upsert(made, part)
    yield made, twin
    client.delete_collection(made)
    twin.close()


@pytest.mark.parametrize("which", FILTERS)
def test_filters_choose_the_same_by_indexes(client, indexed, which):
    name, twin = indexed
    same_choice(client, twin, name, FILTERS[which])


def test_indexes_are_told_of_and_taken_away(client, name, shards):
    client.create_collection(
        name,
        shard_number=shards,
        vectors_config=models.VectorParams(size=DIM, distance=models.Distance.DOT),
    )
    made = points(count=50)
    client.upsert(name, made, wait=True)
    having = sum(p.payload is not None for p in made)
    keyword = models.KeywordIndexParams(type="keyword", is_tenant=True)
    for schema in (models.PayloadSchemaType.KEYWORD, keyword, keyword):
        client.create_payload_index(name, "color", schema, wait=True)
    client.create_payload_index(name, "nested.list[].v", models.PayloadSchemaType.INTEGER)
    told = client.get_collection(name).payload_schema
    assert set(told) == {"color", "nested.list[].v"}
    assert told["color"].data_type == models.PayloadSchemaType.KEYWORD
    assert told["color"].params.is_tenant is True
    assert told["color"].points == having
    assert told["nested.list[].v"].params is None
    client.delete_payload_index(name, "nested.list[].v", wait=True)
    client.delete_payload_index(name, "never-there", wait=True)
    assert set(client.get_collection(name).payload_schema) == {"color"}
    with pytest.raises(UnexpectedResponse) as refused:
        client.create_payload_index(
            name, "n", models.IntegerIndexParams(type="integer", lookup=False, range=False)
        )
    assert refused.value.status_code == 422
