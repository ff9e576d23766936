"""Random points, filters, queries and updates, given to a server and to the official client's local
mode: the same ids, scores and payloads must come back. local_mode.py has what is known to differ.

SHOAL_TEST_SEED repeats a run; SHOAL_TEST_ROUNDS, 1 by default, makes it longer. A failure shows a
request that is as short as it can be."""

import functools
import json
import os
import random

import numpy as np
import pytest
import random_payloads
import random_queries
import random_updates
from local_mode import FILTER, GROUPS, OPERATION, QUERY, local_mode, named_points
from qdrant_client import models
from shoald import rounds
from twins import INDEXED, LOCAL, Difference, Twins, fail_shortly

SEED = int(os.environ["SHOAL_TEST_SEED"])
ROUNDS = int(os.environ.get("SHOAL_TEST_ROUNDS", "1"))
POINTS = 400 if ROUNDS == 1 else 2000
ALL = 10 * POINTS


def times(count):
    """So many requests in each round; the short form has half a round."""
    return count * ROUNDS if ROUNDS > 1 else rounds(count // 2, count)


def near(a, b):
    """Numbers, or arrays of the same shape."""
    return np.shape(a) == np.shape(b) and np.allclose(a, b, rtol=1e-4, atol=1e-4)


def as_json(value):
    """A text that tells true from 1 and 1.0."""
    return json.dumps(value, sort_keys=True)


@pytest.fixture
def r(request):
    print(f"seed {SEED} (repeat with SHOAL_TEST_SEED={SEED})")
    return random.Random(f"{SEED} {request.node.name}")


@pytest.fixture(scope="module")
def empty(server):
    with local_mode() as local:
        made = Twins(server, local)
        yield made
        made.close()


@pytest.fixture(scope="module")
def twins(empty):
    """Filled once; no test that asks for them changes them."""
    r = random.Random(SEED)
    empty.points = [random_updates.point(r, id) for id in range(POINTS)]
    for at in range(0, POINTS, 100):
        update(empty, {"upsert": {"points": empty.points[at : at + 100]}})
    empty.seal()
    return empty


# --- reads --------------------------------------------------------------------------------------


def scroll(local, body):
    return local.scroll(LOCAL, FILTER.validate_python(body["filter"]), limit=ALL)[0]


def unlike_choice(got, want):
    got = {p["id"]: p["payload"] for p in got["points"]}
    want = {p.id: p.payload for p in want}
    for id in sorted(got.keys() ^ want.keys()):
        payload = json.dumps({**got, **want}[id], ensure_ascii=False)
        return f"{'shoal' if id in got else 'local mode'} alone chooses {payload}"


def test_filters_choose_the_same(twins, r):
    ids = [p["id"] for p in twins.points]
    ask = lambda body: twins.difference("points/scroll", body, scroll, unlike_choice)
    for _ in range(times(80)):
        body = {"filter": random_payloads.filter(r, 2, ids, random_queries.NAMES)}
        fail_shortly({**body, "limit": ALL}, ask)


def query(local, body):
    return local.query_batch_points(LOCAL, [QUERY.validate_python(body)])[0].points


def unlike_hits(got, want):
    """Points of equal scores may stand in any order, and at either end others of that score."""
    got = [(g["id"], g["score"]) for g in got["points"]]
    want = [(w.id, w.score) for w in want]
    scores = dict(want)
    same = (
        len(got) == len(want) == len(dict(got))
        and all(near(g, w) for (_, g), (_, w) in zip(got, want))
        and all(near(score, scores[id]) for id, score in got if id in scores)
        and all(
            near(score, want[0][1]) or near(score, want[-1][1])
            for id, score in got
            if id not in scores
        )
    )
    return None if same else f"shoal: {got}\nlocal mode: {want}"


def is_open(local, body, outer):
    """Whether a list that is fused or cut has scores that floats can hardly tell apart: then either
    order is right, and what is built upon it may differ."""
    for stage in body.get("prefetch", []):
        if "query" not in stage:
            continue
        filter = {"must": [outer, stage.get("filter", {})]}
        more = {"filter": filter, "limit": stage.get("limit", 10) + 1}
        scores = np.array([hit.score for hit in query(local, {**stage, **more})])
        if np.isclose(scores[1:], scores[:-1], rtol=1e-5, atol=1e-6).any():
            return True
        if is_open(local, stage, filter):
            return True
    return False


def test_queries_answer_the_same(twins, r):
    owners = {n: [p["id"] for p in twins.points if n in p["vector"]] for n in random_queries.NAMES}
    queries = random_queries.Queries(r, owners)

    def ask(body):
        found = twins.difference("points/query", body, query, unlike_hits)
        if found and not found.refused:
            named = {"has_id": named_points(body)}
            outer = {"must": [body.get("filter", {})], "must_not": [named]}
            return None if is_open(twins.local, body, outer) else found
        return found

    for _ in range(times(60)):
        fail_shortly(queries.request(), ask)


@pytest.mark.parametrize("first, second", [("$score", "$score[0]"), ("$score[0]", "$score")])
def test_the_first_of_two_defaults_for_one_score_counts(twins, first, second):
    """The first prefetch finds nothing, so the hit of the second lacks its score."""
    absent, present = POINTS, 1
    body = {
        "prefetch": [{"filter": {"must": [{"has_id": [id]}]}} for id in (absent, present)],
        "query": {"formula": "$score", "defaults": {first: 2, second: 3}},
    }
    assert [hit["score"] for hit in twins.post("growing", "points/query", body)["points"]] == [2]
    assert twins.difference("points/query", body, query, unlike_hits) is None


def matrix(kind):
    def ask(local, body):
        search = getattr(local, f"search_matrix_{kind}")
        chosen = FILTER.validate_python(body.get("filter", {}))
        more = {key: body[key] for key in ("limit", "sample", "using") if key in body}
        return search(LOCAL, chosen, **more).model_dump()

    return ask


def neighbours(found):
    """By point, those near to it with their scores, of either form."""
    if "pairs" in found:
        pairs = [(p["a"], p["b"], p["score"]) for p in found["pairs"]]
    else:
        ids = [found["ids"][i] for i in found["offsets_row"] + found["offsets_col"]]
        half = len(ids) // 2
        pairs = list(zip(ids[:half], ids[half:], found["scores"], strict=True))
    return {a: {b: score for x, b, score in pairs if x == a} for a, _, _ in pairs}


def unlike_neighbours(got, want):
    """Of equal ones any may be among the nearest."""
    got, want = neighbours(got), neighbours(want)
    for id in got.keys() | want.keys():
        mine, other = got.get(id, {}), want.get(id, {})
        both = mine.keys() & other.keys()
        if not near(sorted(mine.values()), sorted(other.values())) or any(
            not near(mine[b], other[b]) for b in both
        ):
            return f"point {id}\nshoal: {mine}\nlocal mode: {other}"


def test_matrices_have_the_same_neighbours(twins, r):
    def ask(kind, body):
        """Only where all points that are chosen are in the sample, which is drawn at random."""
        chosen = FILTER.validate_python(body.get("filter", {}))
        if twins.local.count(LOCAL, chosen).count > body.get("sample", 10):
            return None
        path = f"points/search/matrix/{kind}"
        return twins.difference(path, body, matrix(kind), unlike_neighbours)

    ids = [p["id"] for p in twins.points]
    for using in random_queries.NAMES * ROUNDS:
        chosen = [{"has_id": r.sample(ids, 30)}]
        if r.random() < 0.5:
            chosen.append(random_payloads.filter(r, 1))
        body = {"filter": {"must": chosen}, "limit": r.randint(1, 9), "sample": 30, "using": using}
        for kind in ("pairs", "offsets"):
            fail_shortly(body, functools.partial(ask, kind))


def groups(local, body):
    body = GROUPS.validate_python(body)
    return local.query_points_groups(
        LOCAL,
        body.group_by,
        body.query,
        body.using,
        query_filter=body.filter,
        limit=body.limit,
        group_size=body.group_size,
    ).groups


def unlike_groups(got, want):
    """All groups are asked for, so that equal scores leave open only their order."""
    got = {as_json(g["id"]): [h["score"] for h in g["hits"]] for g in got["groups"]}
    want = {as_json(w.id): [h.score for h in w.hits] for w in want}
    for id in got.keys() | want.keys():
        if not near(got.get(id, []), want.get(id, [])):
            return f"group {id}\nshoal: {got.get(id)}\nlocal mode: {want.get(id)}"


def test_groups_hold_the_same(twins, r):
    ask = lambda body: twins.difference("points/query/groups", body, groups, unlike_groups)
    for _ in range(times(15)):
        using = r.choice(random_queries.NAMES)
        body = {
            "query": {"nearest": random_queries.vector(r, using)},
            "using": using,
            "params": {"exact": True},
            "filter": random_payloads.filter(r, 1) if r.random() < 0.5 else {},
            "group_by": r.choice(["word", "n", "deep.deeper.word", "list[].n"]),
            "group_size": r.randint(1, 4),
            "limit": 1000,
        }
        fail_shortly(body, ask)


def ordered(local, body):
    order = models.OrderBy.model_validate(body["order_by"])
    chosen = FILTER.validate_python(body.get("filter", {}))
    return local.scroll(LOCAL, chosen, limit=body["limit"], order_by=order)[0]


def unlike_order(got, want):
    """Points of equal values may stand in any order."""
    got = [(g["order_value"], g["id"]) for g in got["points"]]
    want = [(w.order_value, w.id) for w in want]
    if sorted(got) != sorted(want):
        alone = [sorted(set(a) - set(b))[:5] for a, b in ((got, want), (want, got))]
        return f"shoal alone: {alone[0]}\nlocal mode alone: {alone[1]}"
    if [value for value, _ in got] != [value for value, _ in want]:
        return f"shoal: {got}\nlocal mode: {want}"


def test_values_give_the_same_order(twins, r):
    ask = lambda body: twins.difference("points/scroll", body, ordered, unlike_order, INDEXED)
    for _ in range(times(15)):
        key = r.choice(["n", "x", "when", "deep.n", "list[].when"])
        order = {"key": key, "direction": r.choice(["asc", "desc"])}
        if r.random() < 0.5 and "when" not in key:
            order["start_from"] = r.choice(random_payloads.INTEGERS[:8])
        chosen = random_payloads.filter(r, 1) if r.random() < 0.5 else {}
        fail_shortly({"order_by": order, "filter": chosen, "limit": ALL}, ask)


def facet(local, body):
    chosen = FILTER.validate_python(body.get("filter", {}))
    return local.facet(LOCAL, body["key"], chosen, body.get("limit", 10)).hits


def unlike_counts(got, want):
    """Values of equal counts may stand in any order."""
    got = {as_json(g["value"]): g["count"] for g in got["hits"]}
    want = {as_json(w.value): w.count for w in want}
    return None if got == want else f"shoal: {got}\nlocal mode: {want}"


def test_facets_count_the_same(twins, r):
    ask = lambda body: twins.difference("facet", body, facet, unlike_counts, INDEXED)
    for key in ("n", "word", "flag", "uuid", "deep.n", "deep.deeper.word", "list[].word"):
        for chosen in [{}] + [{"filter": random_payloads.filter(r, 1)} for _ in range(3 * ROUNDS)]:
            fail_shortly({"key": key, "limit": 1000, "exact": True, **chosen}, ask)


# --- updates ------------------------------------------------------------------------------------


def apply(local, body):
    local.batch_update_points(LOCAL, [OPERATION.validate_python(o) for o in body["operations"]])


def update(twins, operation):
    path, body = "points/batch?wait=true", {"operations": [operation]}
    return twins.difference(path, body, apply, lambda got, want: None)


def state(local, body):
    return local.scroll(LOCAL, limit=ALL, with_vectors=True)[0]


def same_vectors(got, want):
    if isinstance(want, dict):
        return got.keys() == want.keys() and all(same_vectors(got[n], want[n]) for n in got)
    if hasattr(want, "indices"):
        return got["indices"] == want.indices and near(got["values"], want.values)
    return near(got, want)


def unlike_points(got, want):
    got = {g["id"]: (g["payload"], g["vector"]) for g in got["points"]}
    want = {w.id: (w.payload or {}, w.vector) for w in want}
    for id in sorted(got.keys() | want.keys()):
        if id not in got or id not in want:
            return f"point {id} is in {'shoal' if id in got else 'local mode'} alone"
        if as_json(got[id][0]) != as_json(want[id][0]):
            return f"payload of point {id}\nshoal: {got[id][0]}\nlocal mode: {want[id][0]}"
        if not same_vectors(got[id][1], want[id][1]):
            return f"vectors of point {id}\nshoal: {got[id][1]}\nlocal mode: {want[id][1]}"


def difference_after(twins, operations):
    """In what an operation answers, or in the points after it."""
    read = {"limit": ALL, "with_vector": True}
    for operation in operations:
        found = update(twins, operation)
        found = found or twins.difference("points/scroll", read, state, unlike_points)
        if found:
            return Difference(found.refused, f"{json.dumps(operations)}\n{found.text}")
    return None


def test_updates_leave_the_same(empty, r):
    updates = random_updates.Updates(r, list(range(40)))
    everything = {"delete": {"filter": {}}}
    read = {"limit": ALL, "with_vector": True}
    update(empty, everything)
    for _ in range(times(50)):
        before = empty.post("growing", "points/scroll", read)["points"]
        operation = updates.operation()
        if r.random() < 0.2:
            empty.seal()
        if difference_after(empty, [operation]):
            points = [{key: p[key] for key in ("id", "payload", "vector")} for p in before]
            steps = [{"upsert": {"points": points}}, operation]
            fail_shortly(steps, lambda steps: difference_after(empty, [everything, *steps]))
            pytest.fail(f"after what was done before alone: {json.dumps(operation)}")
