"""Strict mode, set and met as the official Python client does it: every limit lets through what is
within it and refuses what is beyond, in the words that the other server has for it, before anything
is changed."""

import pytest
from qdrant_client import QdrantClient, models
from qdrant_client.common.client_exceptions import ResourceExhaustedResponse
from qdrant_client.http.exceptions import UnexpectedResponse
from shoald import Shoald, layouts, scaled
from wire import KINDS, Requester, floats, frame
from wire import search as search_message

POINTS = 20


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("strict") / "data") as running:
        yield running


@pytest.fixture(params=layouts(1, 3), ids="{}shards".format)
def client(request, server):
    made = QdrantClient(url=f"http://{server.http}", timeout=30)
    made.create_collection(
        "c",
        {"": models.VectorParams(size=2, distance=models.Distance.DOT),
         "m": models.VectorParams(size=2, distance=models.Distance.DOT,
                                  multivector_config=models.MultiVectorConfig(
                                      comparator=models.MultiVectorComparator.MAX_SIM))},
        sparse_vectors_config={"s": models.SparseVectorParams()},
        shard_number=request.param,
    )
    made.upsert("c", [point(i) for i in range(POINTS)])
    yield made
    made.delete_collection("c")
    made.close()


def point(i, **vectors):
    return models.PointStruct(id=i, vector={"": [1.0, i], **vectors},
                              payload={"n": i, "w": f"w{i}"})


def limit(client, **config):
    mode = models.StrictModeConfig(enabled=True, **config)
    client.update_collection("c", strict_mode_config=mode)


def n_is(i):
    return models.Filter(must=[models.FieldCondition(key="n", match=models.MatchValue(value=i))])


def refused(call, *says, status=400):
    with pytest.raises(UnexpectedResponse) as caught:
        call()
    assert caught.value.status_code == status
    for text in says:
        assert text in caught.value.content.decode(), caught.value.content


def search(client, **more):
    return client.query_points("c", query=[1.0, 1.0], **{"limit": 3, **more}).points


def test_it_is_shown_as_it_was_set_and_merged(client):
    assert client.get_collection("c").config.strict_mode_config is None
    limit(client, max_query_limit=10, search_allow_exact=False)
    limit(client, max_timeout=20)
    shown = client.get_collection("c").config.strict_mode_config
    assert (shown.enabled, shown.max_query_limit, shown.search_allow_exact, shown.max_timeout,
            shown.read_rate_limit) == (True, 10, False, 20, None)
    client.update_collection("c", strict_mode_config=models.StrictModeConfig(enabled=False))
    assert len(search(client, limit=11)) == 11


def test_reads_are_held_to_their_limits(client, server):
    limit(client, max_query_limit=5, search_max_hnsw_ef=50, search_allow_exact=False,
          search_max_oversampling=2.0, max_timeout=9)
    assert len(search(client, limit=5)) == 5
    refused(lambda: search(client, limit=6), 'Limit exceeded 6 > 5 for \\"limit\\". Help: ')
    refused(lambda: client.scroll("c", limit=6), "Bad request: Limit exceeded")
    prefetch = [models.Prefetch(query=[1.0, 1.0], limit=6)]
    fused = models.FusionQuery(fusion=models.Fusion.RRF)
    refused(lambda: client.query_points("c", prefetch=prefetch, query=fused, limit=2), "6 > 5")
    refused(lambda: search(client, search_params=models.SearchParams(hnsw_ef=51)), "hnsw_ef")
    status, answer = server.call("POST", "/collections/c/points/query",
                                 {"query": [1, 1], "limit": 5, "params": {"nprobe": 51}})
    assert status == 400 and "nprobe" in answer["status"]["error"]
    refused(lambda: search(client, search_params=models.SearchParams(exact=True)),
            "Exact search disabled!")
    quantized = models.QuantizationSearchParams(oversampling=2.5)
    refused(lambda: search(client, search_params=models.SearchParams(quantization=quantized)),
            "2.5 > 2", "oversampling")
    refused(lambda: search(client, timeout=10), "timeout")
    refused(lambda: client.count("c", exact=True), "Exact search disabled!")
    assert client.count("c", exact=False).count == POINTS


def test_groups_and_matrices_are_reads_as_well(client):
    limit(client, max_query_limit=6, unindexed_filtering_retrieve=False)
    def groups(by, limit):
        return client.query_points_groups("c", by, query=[1.0, 1.0], limit=limit,
                                          group_size=2).groups
    refused(lambda: groups("w", 3), 'Index required but not found for \\"w\\". Help: ')
    client.create_payload_index("c", "w", models.PayloadSchemaType.KEYWORD)
    assert len(groups("w", 3)) == 3
    refused(lambda: groups("w", 4), "8 > 6")
    assert client.search_matrix_pairs("c", sample=3, limit=2).pairs
    refused(lambda: client.search_matrix_pairs("c", sample=4, limit=2), "8 > 6")


def test_a_batch_of_searches_has_a_size(client):
    limit(client, search_max_batchsize=2)
    one = models.QueryRequest(query=[1.0, 0.0], limit=1)
    assert len(client.query_batch_points("c", [one] * 2)) == 2
    refused(lambda: client.query_batch_points("c", [one] * 3), "search batch size")


def test_filters_want_their_indexes(client):
    limit(client, unindexed_filtering_retrieve=False, unindexed_filtering_update=False)
    refused(lambda: search(client, query_filter=n_is(3)),
            'Index required but not found for \\"n\\"', "[integer]", "Help: Create an index")
    refused(lambda: client.scroll("c", scroll_filter=n_is(3)), "Index required")
    refused(lambda: client.delete("c", models.FilterSelector(filter=n_is(3))), "Index required")
    assert client.count("c", exact=True).count == POINTS
    client.create_payload_index("c", "n", models.PayloadSchemaType.INTEGER)
    assert [p.id for p in search(client, query_filter=n_is(3))] == [3]
    client.delete("c", models.FilterSelector(filter=n_is(3)))
    assert client.count("c", exact=True).count == POINTS - 1
    client.delete_payload_index("c", "n")
    refused(lambda: search(client, query_filter=n_is(4)), "Index required")


@pytest.mark.parametrize("plain, fit, match, found", [
    ({"type": "keyword"}, {"prefix": True}, {"prefix": "w1"}, 11),
    ({"type": "text"}, {"phrase_matching": True}, {"phrase": "w1"}, 1),
])
def test_phrases_and_beginnings_want_indexes_made_for_them(client, server, plain, fit, match,
                                                           found):
    def look_for_it():
        body = {"filter": {"must": {"key": "w", "match": match}}, "limit": POINTS}
        return server.call("POST", "/collections/c/points/scroll", body)

    def index(schema):
        body = {"field_name": "w", "field_schema": schema}
        server.ok("PUT", "/collections/c/index?wait=true", body)

    limit(client, unindexed_filtering_retrieve=False)
    index(plain)
    status, answer = look_for_it()
    assert (status, plain["type"] in answer["status"]["error"]) == (400, True)
    index({**plain, **fit})
    assert len(look_for_it()[1]["result"]["points"]) == found


def test_formulas_want_their_indexes(client):
    def boosted():
        return client.query_points(
            "c",
            prefetch=models.Prefetch(query=[1.0, 1.0]),
            query=models.FormulaQuery(formula=models.SumExpression(sum=["$score", "n"])),
        )

    boosted()
    limit(client, unindexed_filtering_retrieve=False)
    refused(boosted, 'not found for \\"n\\"', "[float, integer]", "formula expression")
    lookup = models.IntegerIndexParams(type="integer", lookup=True, range=False)
    client.create_payload_index("c", "n", lookup)
    boosted()


def test_a_filter_is_no_excuse_where_tenants_have_no_graphs(client):
    def by(payload_m):
        config = models.HnswConfigDiff(m=0, payload_m=payload_m)
        vectors = {"": models.VectorParamsDiff(hnsw_config=config)}
        client.update_collection("c", vectors_config=vectors)

    by(payload_m=16)
    limit(client, search_allow_exact=False)
    search(client, query_filter=n_is(3))
    refused(lambda: search(client), "hnsw_config.m = 0")
    by(payload_m=0)
    refused(lambda: search(client, query_filter=n_is(3)), "hnsw_config.m = 0")


def test_filters_have_a_size(client):
    limit(client, filter_max_conditions=2, condition_max_size=3)
    two = models.Filter(must=n_is(1).must * 2)
    three = models.Filter(must=n_is(1).must * 3)
    many = models.Filter(must=[
        models.FieldCondition(key="n", match=models.MatchAny(any=[1, 2, 3, 4]))])
    assert len(search(client, query_filter=two)) == 1
    refused(lambda: search(client, query_filter=three), "Filter condition limit reached (3 > 2)")
    refused(lambda: search(client, query_filter=many), "Condition size limit reached (4 > 3)")


def test_updates_are_held_to_their_limits(client):
    limit(client, upsert_max_batchsize=3,
          sparse_config={"s": models.StrictModeSparse(max_length=2)},
          multivector_config={"m": models.StrictModeMultivector(max_vectors=2)})
    client.upsert("c", [point(i) for i in range(3)])
    refused(lambda: client.upsert("c", [point(i) for i in range(4)]), "upsert limit")
    vectors = [models.PointVectors(id=i, vector=[0.0, 1.0]) for i in range(4)]
    refused(lambda: client.update_vectors("c", vectors), "update limit")
    refused(lambda: client.batch_update_points("c", [
        models.UpsertOperation(upsert=models.PointsList(points=[point(50)])),
        models.UpsertOperation(upsert=models.PointsList(points=[point(i) for i in range(4)])),
    ]), "upsert limit")
    assert client.retrieve("c", [50]) == []  # none of them was written
    long = models.SparseVector(indices=[1, 2, 3], values=[1.0, 1.0, 1.0])
    refused(lambda: client.upsert("c", [point(1, s=long)]),
            "Sparse vector 's' has a limit of 2 indices, but 3 were provided!")
    refused(lambda: client.upsert("c", [point(1, m=[[1.0, 1.0]] * 3)]),
            "Multivector 'm' has a limit of 2 vectors, but 3 were provided!")


def test_a_collection_is_full_at_its_limits(client):
    limit(client, max_points_count=POINTS + 1)
    client.upsert("c", [point(POINTS)])
    refused(lambda: client.upsert("c", [point(99)]),
            f"Max points count limit of {POINTS + 1} reached")
    client.delete("c", [0])
    client.upsert("c", [point(99)])
    limit(client, max_points_count=1000, max_collection_vector_size_bytes=8 * (POINTS + 2))
    client.upsert("c", [point(100)])
    refused(lambda: client.upsert("c", [point(101)]), "Max vector storage size")
    limit(client, max_collection_vector_size_bytes=1 << 30, max_collection_payload_size_bytes=1)
    refused(lambda: client.set_payload("c", {"a": 1}, [1]), "Max payload storage size")
    client.delete_payload("c", ["n"], [1])


def test_indexes_are_counted(client):
    limit(client, max_payload_index_count=1)
    client.create_payload_index("c", "n", models.PayloadSchemaType.INTEGER)
    client.create_payload_index("c", "n", models.PayloadSchemaType.INTEGER)  # the same one
    refused(lambda: client.create_payload_index("c", "w", models.PayloadSchemaType.KEYWORD),
            "Collection already has the maximum number of payload indices (1). Help: ")


def test_a_point_costs_as_many_reads_as_it_has_vectors(client):
    client.upsert("c", [point(i, m=[[1.0, i]] * 3) for i in range(2)])
    ask = lambda: client.query_points("c", query=1, using="m", limit=1)
    limit(client, read_rate_limit=4)
    refused(ask, "larger than rate limiter capacity", status=429)
    limit(client, read_rate_limit=5)  # to read it, three vectors, and to leave it out
    assert [p.id for p in ask().points] == [0]
    with pytest.raises(ResourceExhaustedResponse):
        ask()


def test_rates_say_when_to_come_again(client, server):
    limit(client, read_rate_limit=5, write_rate_limit=10)
    refused(lambda: client.retrieve("c", list(range(6))), "larger than rate limiter capacity",
            status=429)
    client.retrieve("c", list(range(5)))
    status, answer = server.call("POST", "/collections/c/points/query", {"query": [1, 1]})
    assert status == 429
    assert answer["status"]["error"].startswith(
        "Rate limiting exceeded: Read rate limit exceeded: Operation requires 1 tokens")
    with pytest.raises(ResourceExhaustedResponse) as caught:  # the client reads Retry-After
        search(client)
    assert 1 <= caught.value.retry_after_s <= 13
    client.upsert("c", [point(i) for i in range(10)])  # writes have a minute of their own
    with pytest.raises(ResourceExhaustedResponse) as caught:
        client.upsert("c", [point(i) for i in range(10)])
    assert 50 <= caught.value.retry_after_s <= 60


def test_the_other_port_is_held_as_well(client, server):
    """What comes by NNG is a search and an upsert like any other."""
    limit(client, max_query_limit=5, upsert_max_batchsize=1, search_allow_exact=False)
    requester = Requester(server.nng, scaled(30))

    def search_by(**fields):
        message, raw = search_message(vector=(1, 1), spaces=0, **fields)
        return requester.ask(frame(KINDS["search"], ["c", *message[1:]], raw))

    def upsert(*ids):
        return requester.ask(frame(KINDS["upsert"], [
            "c", bytes(16), True, [["", 0, 2]], [*ids], [""] * len(ids), [1] * len(ids)],
            floats(*[1, 2] * len(ids))))

    for asked, said in ((lambda: search_by(k=6), b'Limit exceeded 6 > 5 for "limit"'),
                        (lambda: search_by(exact=True), b"Exact search disabled"),
                        (lambda: upsert(100, 101), b'Limit exceeded 2 > 1 for "upsert limit"')):
        status, text = asked()
        assert status == 2 and said in text, (status, text)
    assert search_by(k=5)[0] == 0 and upsert(100)[0] == 0
    limit(client, read_rate_limit=1)
    assert search_by()[0] == 0
    status, text = search_by()
    assert status == 15 and b"Read rate limit exceeded" in text
    requester.close()
