"""Filters without an index, across shards and processes, beside a scan of the points in Python."""

import os
import random
import threading
from collections import Counter, defaultdict

import pytest
from shoald import Beside, acting, processes, rounds, until

SEED = int(os.environ.get("SHOAL_TEST_SEED", "1"))
KEY = "a-key-of-the-operator"
AS_OPERATOR = {"api-key": KEY}
C = "/collections/c"
POINTS = 6000
DIM = 8
EXACT = {"exact": True}
WORDS = ["harbour", "ferry", "tide", "pier", "anchor", "gull", "rope", "sail"]


def ok(node, method, path, body=None):
    return node.ok(method, path, body, headers=AS_OPERATOR)


def vector(r):
    return [r.gauss(0, 1) for _ in range(DIM)]


def point(r, number, centres):
    """Of a document's points half lie close together, and the others anywhere."""
    document = number // 20
    noise = vector(r)
    near = [c + n / 8 for c, n in zip(centres[document], noise)]
    payload = {"n": r.randrange(1000), "document": document, "indexed": document,
               "text": " ".join(r.choices(WORDS, k=r.randrange(3, 30))),
               "dates": r.choices(range(50), k=r.randrange(4))}
    return {"id": number, "vector": near if number % 2 else noise, "payload": payload}


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with processes(tmp_path_factory.mktemp("lazy"), 2, "--api-key", KEY) as running:
        yield running


@pytest.fixture(scope="module")
def points(nodes):
    r = random.Random(SEED)
    centres = [vector(r) for _ in range(POINTS // 20)]
    made = [point(r, number, centres) for number in range(POINTS)]
    ok(nodes[0], "PUT", C, {"vectors": {"size": DIM, "distance": "Dot"}, "shard_number": 2,
                            "replication_factor": 1})
    for field, schema in (("indexed", "integer"), ("dates", "integer"),
                          ("text", {"type": "text", "scoring": True, "phrase_matching": True})):
        ok(nodes[0], "PUT", f"{C}/index?wait=true", {"field_name": field, "field_schema": schema})
    ok(nodes[0], "PUT", f"{C}/points?wait=true", {"points": made[:-300]})
    ok(nodes[0], "POST", "/v1/collections/c/optimize?timeout=100", {})
    ok(nodes[0], "PUT", f"{C}/points?wait=true", {"points": made[-300:]})
    return made


def condition(r):
    """A condition, and the same in Python."""
    bound, phrase = r.choice([5, 150, 500, 950]), " ".join(r.sample(WORDS, 2))
    return r.choice([
        ({"key": "n", "range": {"lt": bound}}, lambda p: p["n"] < bound),
        ({"key": "indexed", "range": {"lt": bound // 3}}, lambda p: p["indexed"] < bound // 3),
        ({"key": "text", "match": {"phrase": phrase}}, lambda p: phrase in p["text"]),
        ({"is_empty": {"key": "dates"}}, lambda p: not p["dates"])])


def random_filter(r):
    (a, is_a), (b, is_b) = condition(r), condition(r)
    return r.choice([
        ({"must": [a]}, is_a),
        ({"must": [a, b]}, lambda p: is_a(p) and is_b(p)),
        ({"should": [a, b]}, lambda p: is_a(p) or is_b(p)),
        ({"must": [a], "must_not": [b]}, lambda p: is_a(p) and not is_b(p))])


def ranked(points, query, holds):
    return sorted((p for p in points if holds(p["payload"])),
                  key=lambda p: -sum(a * b for a, b in zip(p["vector"], query)))


def ids(points):
    return [p["id"] for p in points]


def search(node, **body):
    return ok(node, "POST", f"{C}/points/query", body)["points"]


def test_searches_find_what_a_scan_finds_also_beside_writes(nodes, points):
    """The writer's points are nearest to each query, and "written" keeps them out."""
    r = random.Random(SEED + 1)
    writes, failures = [], []

    def write():
        w = random.Random(SEED)
        try:
            while not writing.stop.wait(0.01):
                new = [{"id": POINTS + w.randrange(50), "vector": [9 * x for x in vector(w)],
                        "payload": {"n": 1, "indexed": 0, "written": True}} for _ in range(5)]
                ok(nodes[0], "PUT", f"{C}/points?wait=true", {"points": new})
                ok(nodes[0], "POST", f"{C}/points/delete?wait=true", {"points": ids(new[:2])})
                writes.append(new)
        except AssertionError as failure:
            failures.append(failure)

    found = wanted = 0
    writing = Beside(threading.Thread(target=write))
    with writing:
        for i in range(rounds(60, 600)):
            query, (some, holds) = vector(r), random_filter(r)
            body = {"query": query, "limit": r.choice([1, 10, 40]), "filter": {
                "must": [some], "must_not": [{"key": "written", "match": {"value": True}}]}}
            matching = ids(ranked(points, query, holds))
            truth = matching[:body["limit"]]
            assert ids(search(nodes[i % 2], **body, params=EXACT)) == truth, body
            got = ids(search(nodes[i % 2], **body))
            assert len(got) == len(truth) and set(got) <= set(matching), body
            found, wanted = found + len(set(got) & set(truth)), wanted + len(truth)
    ok(nodes[0], "POST", f"{C}/points/delete?wait=true", {"points": [*range(POINTS, POINTS + 50)]})
    assert writes and not failures and found >= 0.95 * wanted


def test_texts_are_ranked_as_under_the_list_of_matching_ids(nodes, points):
    r = random.Random(SEED + 2)
    for _ in range(rounds(20, 200)):
        some, holds = random_filter(r)
        body = {"query": {"text": " ".join(r.sample(WORDS, 2))}, "using": "text", "limit": 10}
        listed = {"must": [{"has_id": [p["id"] for p in points if holds(p["payload"])]}]}
        assert search(nodes[1], **body, filter=some) == search(nodes[1], **body, filter=listed)


@pytest.mark.parametrize("key", ["document", "indexed"])
def test_groups_are_the_best_and_full_also_of_distant_points(nodes, points, key):
    r = random.Random(SEED + 3)
    for size in (1, 3, 12, 25):
        query = vector(r)
        some, holds = random_filter(r) if size == 3 else (None, lambda _: True)
        truth = defaultdict(list)
        for p in ranked(points, query, holds):
            truth[p["payload"][key]].append(p["id"])
        groups = ok(nodes[1], "POST", f"{C}/points/query/groups", {
            "query": query, "group_by": key, "limit": 10, "group_size": size, "filter": some,
            "params": EXACT})["groups"]
        assert [(g["id"], ids(g["hits"])) for g in groups] == [
            (name, hits[:size]) for name, hits in list(truth.items())[:10]]


@pytest.mark.parametrize("shards", [1, 5])
def test_groups_of_several_keys_and_of_an_example_equal_a_scan(nodes, points, shards):
    r, path = random.Random(SEED + 6), f"/collections/groups{shards}"
    ok(nodes[0], "PUT", path, {"vectors": {"size": DIM, "distance": "Dot"}, "shard_number": shards,
                               "replication_factor": 1})
    ok(nodes[0], "PUT", f"{path}/points?wait=true", {"points": points})
    until(lambda: nodes[1].call("GET", path, headers=AS_OPERATOR)[0] == 200, nodes)
    for i in range(rounds(12, 120)):
        key, size, example = r.choice(["document", "dates"]), r.choice([1, 3, 8]), r.choice(points)
        some, holds = random_filter(r) if i % 3 == 0 else (None, lambda _: True)
        truth = defaultdict(list)
        for p in ranked([p for p in points if p is not example], example["vector"], holds):
            values = p["payload"][key]
            for value in sorted(set(values)) if key == "dates" else [values]:
                truth[value].append(p["id"])
        groups = ok(nodes[i % 2], "POST", f"{path}/points/query/groups", {
            "query": example["id"], "group_by": key, "limit": 5, "group_size": size, "filter": some,
            "params": EXACT})["groups"]
        assert [(g["id"], ids(g["hits"])) for g in groups] == [
            (name, hits[:size]) for name, hits in list(truth.items())[:5]]


def test_groups_that_tie_for_the_last_place_are_full(nodes):
    path = "/collections/ties"
    ok(nodes[0], "PUT", path, {"vectors": {"size": 1, "distance": "Euclid"}, "shard_number": 1})
    keys = [[n % 10, n * 7 // 3 % 10] if n % 2 else [n % 10] for n in range(100)]
    ok(nodes[0], "PUT", f"{path}/points?wait=true", {"points": [
        {"id": n, "vector": [n], "payload": {"g": own}} for n, own in enumerate(keys)]})
    for query in (4.1, 4.5, 7.2):
        groups = ok(nodes[0], "POST", f"{path}/points/query/groups", {
            "query": [query], "group_by": "g", "limit": 2, "group_size": 30})["groups"]
        assert [len(g["hits"]) for g in groups] == [
            sum(g["id"] in own for own in keys) for g in groups]
    ok(nodes[0], "POST", f"{path}/points/payload?wait=true",
       {"points": [0], "payload": {"g": [5, 6, 7]}})  # The example's groups are not the best.
    groups = ok(nodes[0], "POST", f"{path}/points/query/groups",
                {"query": 0, "group_by": "g", "limit": 1, "group_size": 1})["groups"]
    assert ids(groups[0]["hits"]) == [1]


@pytest.mark.usefixtures("points")
def test_exact_searches_of_a_batch_share_a_scan_and_find_what_they_find_alone(nodes):
    r = random.Random(SEED + 7)
    common = {"must": [{"key": "indexed", "range": {"lt": 250}}]}
    for first in (None, common):
        searches = [{"query": vector(r), "limit": r.choice([1, 10, 40]), "offset": i % 3,
                     "filter": random_filter(r)[0] if i % 7 == 6 else first, "params": EXACT}
                    for i in range(75)]
        for node in nodes:
            together = ok(node, "POST", f"{C}/points/query/batch", {"searches": searches})
            assert [t["points"] for t in together] == [search(node, **s) for s in searches]
    plain = [{"query": vector(r), "params": EXACT} for _ in range(3)]
    traced = [node.call("POST", f"{C}/points/query/batch?trace=true", {"searches": plain},
                        headers=AS_OPERATOR) for node in nodes]
    assert str(traced).count("shared in") == 2 * 3  # Each of two shards is local to one node.


def test_a_few_points_are_ordered_once_for_each_of_their_values(nodes, points):
    r = random.Random(SEED + 4)
    for _ in range(20):
        few, start, down = r.sample(points, 6), r.randrange(50), r.random() < 0.5
        truth = sorted({(date, p["id"]) for p in few for date in p["payload"]["dates"]
                        if (date <= start if down else date >= start)}, reverse=down)
        got = ok(nodes[0], "POST", f"{C}/points/scroll", {
            "filter": {"must": [{"has_id": ids(few)}]}, "limit": 7, "order_by": {
                "key": "dates", "start_from": start, "direction": "desc" if down else "asc"}})
        assert [(p["order_value"], p["id"]) for p in got["points"]] == truth[:7]


def test_a_sample_draws_from_all_matches_alike(nodes, points):
    matching = [p["id"] for p in points if p["payload"]["n"] < 500]
    fifth = {number: i * 5 // len(matching) for i, number in enumerate(matching)}
    drawn = Counter(fifth[number] for _ in range(40) for number in ids(search(
        nodes[0], query={"sample": "random"}, limit=50,
        filter={"must": [{"key": "n", "range": {"lt": 500}}]})))
    assert drawn.total() == 2000 and all(280 < drawn[i] < 520 for i in range(5)), drawn


def test_multivectors_find_as_much_as_under_an_index(nodes):
    r = random.Random(SEED + 5)
    path = "/collections/multi"
    ok(nodes[0], "PUT", path, {"shard_number": 1, "replication_factor": 1, "vectors": {
        "size": DIM, "distance": "Dot", "multivector_config": {"comparator": "max_sim"}}})
    ok(nodes[0], "PUT", f"{path}/index?wait=true", {"field_name": "m", "field_schema": "integer"})
    ok(nodes[0], "PUT", f"{path}/points?wait=true", {"points": [
        {"id": n, "vector": [vector(r), vector(r)], "payload": {"n": n % 5, "m": n % 5}}
        for n in range(2 * POINTS)]})
    ok(nodes[0], "POST", "/v1/collections/multi/optimize?timeout=100", {})
    for _ in range(20):
        query = [vector(r), vector(r)]
        plain, indexed = (ok(nodes[0], "POST", f"{path}/points/query", {
            "query": query, "filter": {"must": [{"key": key, "match": {"value": 0}}]}})
            for key in "nm")
        assert plain == indexed


def test_only_a_caller_who_reads_all_and_asks_for_it_gets_an_estimate(nodes):
    path = "/collections/many"
    ok(nodes[0], "PUT", path, {"vectors": {}, "shard_number": 1, "replication_factor": 1})
    ok(nodes[0], "PUT", f"{path}/points?wait=true", {"points": [
        {"id": n, "vector": {}, "payload": {"n": n % 11}} for n in range(29700)]})
    ok(nodes[0], "PUT", f"{path}/points?wait=true", {"points": [
        {"id": 29700, "vector": {}, "payload": {"n": 10, "_readers": ["user:bob"]}}]})
    body = {"filter": {"must": [{"key": "n", "range": {"lt": 8}}]}}
    until(lambda: nodes[1].call("GET", path, headers=AS_OPERATOR)[0] == 200, nodes)
    for node in nodes:  # One of them asks the other.
        counted = ok(node, "POST", f"{path}/points/count", {**body, "exact": False})
        assert counted == {"count": 21600}
        rough = {**body, "estimate": True}
        estimate = ok(node, "POST", f"{path}/points/count", rough)["count"]
        assert estimate != 21600 and estimate == pytest.approx(21600, rel=0.1)
        assert node.ok("POST", f"{path}/points/count", rough,
                       headers={"api-key": acting(KEY, user="ada")}) == {"count": 21600}
