"""A sleeping collection answers as it did awake, on a gateway that has no data."""

import itertools
import os
import random
import re
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from s3 import Bucket
from shoald import Shoald, acting, rounds, scaled, until
from stores import sleeping

type Json = dict[str, Any]
type Question = tuple[str, str, Json | None]
type Pair = tuple[Shoald, Shoald]

SEED = int(os.environ.get("SHOAL_TEST_SEED", "1"))
DIM = 16
POINTS = rounds(1500, 30000)
WORDS = [a + b for a in ("har", "bre", "tra", "mon", "sil", "gar") for b in ("bour", "ad", "den")]


def vector(rng: random.Random) -> list[float]:
    return [round(rng.gauss(0, 1), 3) for _ in range(DIM)]


def text(rng: random.Random, words: int) -> str:
    return " ".join(rng.choices(WORDS, range(1, len(WORDS) + 1), k=words))


@pytest.fixture(scope="module")
def bucket() -> Iterator[Bucket]:
    with Bucket() as running:
        yield running


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory, bucket: Bucket) -> Iterator[Pair]:
    """Gives a whole server, and a process that is only a gateway."""
    folder = tmp_path_factory.mktemp("reads")
    shared: Json = {"args": ["--backup-to", "s3://bucket/p"], "env": bucket.environment()}
    with Shoald(folder / "home", name="home", **shared) as home, Shoald(
            folder / "bare", name="bare", roles="gateway", join=home.nng, **shared) as bare:
        yield home, bare


@pytest.fixture(autouse=True)
def tidy(pair: Pair, bucket: Bucket) -> Iterator[None]:
    yield
    bucket.fail = lambda method, path: None
    for c in pair[0].ok("GET", "/collections")["collections"]:
        pair[0].ok("DELETE", f"/collections/{c['name']}")
    until(lambda: not parts(bucket) and cached_bytes(pair[1]) == 0, pair)


def parts(bucket: Bucket) -> list[str]:
    return [path for path in list(bucket.objects) if "/sleeping/" in path and "json" not in path]


def cached_bytes(server: Shoald) -> float:
    return sum(float(line.split()[-1]) for line in server.ok("GET", "/metrics").splitlines()
               if re.match("shoal_store_cache_(block|copy)_bytes", line))


def put_to_sleep(pair: Pair, name: str, by: int = 0) -> None:
    until(lambda: pair[by].call("POST", f"/v1/collections/{name}/sleep")[0] == 200, pair)
    until(lambda: all(name in sleeping(server) for server in pair), pair)


def fill(server: Shoald, rng: random.Random, points: int, **settings: object) -> None:
    server.ok("PUT", "/collections/c", {"vectors": {"size": DIM, "distance": "Dot"}, **settings})
    for field, kind in (("n", "integer"), ("kind", "keyword"), ("text", "text")):
        server.ok("PUT", "/collections/c/index?wait=true",
                  {"field_name": field, "field_schema": kind})
    for first in range(0, points, 500):
        server.ok("PUT", "/collections/c/points?wait=true", {"points": [
            {"id": i, "vector": vector(rng),
             "payload": {"n": i * 7919 % 100003, "kind": rng.choice(WORDS), "loose": i % 11,
                         "text": text(rng, rng.randrange(3, 40))}}
            for i in range(first, min(first + 500, points))]})
    server.ok("POST", "/collections/c/points/delete?wait=true",
              {"points": rng.sample(range(points), points // 10)})


def questions_about_points(rng: random.Random) -> Iterator[Question]:
    filters: list[Json | None] = [
        None, {"must": [{"key": "kind", "match": {"value": rng.choice(WORDS)}}]},
        {"must": [{"key": "n", "range": {"lt": rng.randrange(5000, 90000)}}]},
        {"must_not": [{"key": "loose", "match": {"value": rng.randrange(11)}}]},
        {"must": [{"key": "text", "match": {"text": rng.choice(WORDS)}}]}]
    for chosen in filters:
        exact = {"query": vector(rng), "params": {"exact": True}, "filter": chosen}
        for path, body in (
                ("points/query", exact | {"with_payload": True, "with_vector": True}),
                ("points/query?consistency=majority", exact),
                ("points/query/batch", {"searches": [exact, exact | {"query": vector(rng)}]}),
                ("points/query/groups", exact | {"group_by": "kind", "limit": 4, "group_size": 2}),
                ("points/scroll", {"filter": chosen, "limit": 70, "offset": rng.randrange(POINTS)}),
                ("points/scroll", {"filter": chosen, "order_by": "n", "limit": 30}),
                ("points/count", {"filter": chosen, "exact": True}),
                ("facet", {"key": "kind", "filter": chosen, "exact": True, "limit": 30})):
            yield "POST", f"/collections/c/{path}", body
    yield "POST", "/collections/c/points", {"ids": rng.sample(range(POINTS), 40)}
    yield "GET", "/collections/c/shards", None


def answers(server: Shoald, questions: list[Question], **more: Any) -> list[Any]:
    return [server.ok(method, path, body, **more) for method, path, body in questions]


def described(server: Shoald) -> list[Any]:
    info = server.ok("GET", "/collections/c")
    return [info[key] for key in ("points_count", "payload_schema", "status")]


@pytest.mark.parametrize("by", [0, 1], ids=["sealed here", "sealed over the wire"])
def test_points_are_read_alike_awake_asleep_and_woken(pair: Pair, by: int) -> None:
    home, bare = pair
    rng = random.Random(SEED + by)
    fill(home, rng, POINTS, shard_number=2)
    questions = list(questions_about_points(rng))
    awake, description = answers(home, questions), described(home)
    assert all(a["points"] for a in awake[:1] + awake[8:9]) and description[0] == POINTS * 0.9
    put_to_sleep(pair, "c", by)
    until(lambda: not list(home.data.glob("shards/*")), pair)
    for server in (bare, home):
        assert answers(server, questions) == awake
        assert described(server) == description
        assert server.ok("GET", "/collections/c/optimizations")["running"] == []
    assert "c" in sleeping(home) and not list(home.data.glob("shards/*"))
    pair[by].ok("POST", "/v1/collections/c/wake")
    assert answers(pair[by], questions) == awake
    assert not sleeping(pair[by])


def test_documents_words_contexts_and_tables_are_read_alike(pair: Pair) -> None:
    home, bare = pair
    rng = random.Random(SEED)
    path = "/v1/collections/d"
    home.ok("PUT", path, {"embedder": "none", "chunk_words": 24, "replication_factor": 1})
    home.ok("PUT", f"{path}/documents", {"documents": [
        {"id": f"doc-{i}", "metadata": {"year": 2000 + i % 9},
         "text": "\n\n".join(f"{text(rng, rng.randrange(8, 24))}." for _ in range(4))}
        for i in range(60)]})
    home.ok("PUT", f"{path}/files/fees.csv", "berth,fee\n" + "".join(
        f"{word},{rng.randrange(100)}\n" for word in WORDS), headers={"Content-Type": "text/csv"})
    questions: list[Question] = [("GET", f"{path}/documents?limit=25", None)]
    for i in range(4):
        asked = {"text": text(rng, 3)} | ({"filter": {"year": 2000 + i}} if i % 2 else {})
        questions += [("POST", f"{path}/search", asked), ("POST", f"{path}/context", asked),
                      ("GET", f"{path}/documents/doc-{rng.randrange(60)}", None)]
    cited = home.ok(*questions[2])["passages"]
    questions += [("POST", f"{path}/citations/check", {"citations": cited}),
                  ("GET", path, None), ("GET", f"{path}/backlog", None),
                  ("POST", f"{path}/documents/count", {}), ("POST", f"{path}/tables", {}),
                  ("POST", f"{path}/grep", {"pattern": "harbour mon"}),
                  ("POST", f"{path}/sql", {"query": "SELECT sum(fee) FROM fees"})]

    def without_times(server: Shoald) -> list[Any]:
        return [{k: v for k, v in a.items() if k != "timings"} for a in answers(server, questions)]

    awake = without_times(home)
    assert awake[1]["passages"] and awake[4]["passages"] and awake[-1]["rows"][0][0] > 0
    put_to_sleep(pair, "d")
    assert without_times(bare) == awake
    for route in ("sync", "converters", "embedder", "files/fees.csv"):
        assert bare.call("GET", f"{path}/{route}")[0] == 200, route
    assert "d" in sleeping(home)


def test_a_snapshot_file_of_a_sleeper_is_whole_and_does_not_wake_it(pair: Pair) -> None:
    home, bare = pair
    fill(home, random.Random(SEED), 100, shard_number=2)
    everything = {"limit": 100, "with_vector": True}
    awake = home.ok("POST", "/collections/c/points/scroll", everything)
    put_to_sleep(pair, "c")
    name = bare.ok("POST", "/collections/c/snapshots")["name"]
    bare.ok("PUT", "/collections/copy/snapshots/recover",
            {"location": f"file://{bare.data}/snapshots/c/{name}"})
    assert bare.ok("POST", "/collections/copy/points/scroll", everything) == awake
    assert list(sleeping(home)) == ["c"]


def test_shard_keys_choose_among_sealed_shards(pair: Pair) -> None:
    home, bare = pair
    home.ok("PUT", "/collections/c",
            {"vectors": {"size": 1, "distance": "Dot"}, "sharding_method": "custom"})
    for n, key in enumerate(("east", "west")):
        home.ok("PUT", "/collections/c/shards", {"shard_key": key})
        home.ok("PUT", "/collections/c/points?wait=true",
                {"shard_key": key, "points": [{"id": n, "vector": [1]}]})
    questions: list[Question] = [("POST", "/collections/c/points/scroll", {"shard_key": "west"}),
                                 ("GET", "/collections/c/shards", None)]
    awake = answers(home, questions)
    put_to_sleep(pair, "c")
    assert answers(bare, questions) == awake and [p["id"] for p in awake[0]["points"]] == [1]


def test_a_session_and_a_consistent_read_see_the_write_that_woke_it(pair: Pair) -> None:
    home, bare = pair
    fill(home, random.Random(SEED), 10)
    for n, path in enumerate(("count", "count?consistency=majority"), 1):
        put_to_sleep(pair, "c")
        assert bare.ok("POST", "/collections/c/points/count", {})["count"] == 8 + n
        fields: Json = {}
        with bare.standing_still():  # It misses the map, and has the sealed shards open.
            home.ok("PUT", "/collections/c/points?wait=true",
                    {"points": [{"id": 100 + n, "vector": [1] * DIM}]}, fields=fields)
        session = {"Shoal-Session": fields["Shoal-Session"]} if n == 1 else {}
        assert bare.ok("POST", f"/collections/c/points/{path}", {},
                       headers=session)["count"] == 9 + n


def test_a_store_that_is_down_or_lies_fails_the_read_and_drops_no_hit(pair: Pair,
                                                                      bucket: Bucket) -> None:
    home, bare = pair
    fill(home, random.Random(SEED), 300)
    scroll = ("POST", "/collections/c/points/scroll", {"limit": 300, "with_vector": True})
    awake = home.ok(*scroll)
    put_to_sleep(pair, "c")
    bucket.fail = lambda method, path: (403, "AccessDenied")
    assert bare.call(*scroll)[0] == 503
    bucket.fail = lambda method, path: None
    sound = {path: bucket.objects[path] for path in parts(bucket)}
    root, = (path for path, body in sound.items() if body.startswith(b"SHOALSC1"))
    for spoilt in ([root], [path for path in sound if path != root]):
        bucket.objects |= {path: bytes(b ^ 1 for b in sound[path]) for path in spoilt}
        status, answer = bare.call(*scroll)
        assert status == 500, answer
        assert any(path.rpartition("/")[2] in answer["status"]["error"] for path in spoilt)
        bucket.objects |= sound
    assert bare.ok(*scroll) == awake
    bucket.fail = lambda method, path: (403, "AccessDenied")
    assert bare.ok(*scroll) == awake  # from the cache
    assert "c" in sleeping(home)


def test_a_receipt_covers_the_caches_of_gateways(pair: Pair) -> None:
    home, bare = pair
    fill(home, random.Random(SEED), 300)
    put_to_sleep(pair, "c")
    first = bare.ok("POST", "/collections/c/points/scroll", {})["points"][0]["id"]
    assert cached_bytes(bare) > 0

    def caches() -> list[str]:
        receipt = home.ok("POST", "/v1/collections/c/points/erase", {"points": [first]})["receipt"]
        return [h["where"] for h in receipt["may_hold"] if h["kind"] == "cache"]

    with bare.standing_still():
        assert caches() == ["bare"]
    until(lambda: not caches(), pair)
    assert cached_bytes(bare) == 0


def test_points_expire_while_it_sleeps(pair: Pair) -> None:
    home, bare = pair
    home.ok("PUT", "/collections/c", {"vectors": {"size": 1, "distance": "Dot"}})
    soon = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + scaled(3)))
    home.ok("PUT", "/collections/c/points?wait=true", {"points": [
        {"id": 1, "vector": [1]}, {"id": 2, "vector": [1], "payload": {"_expires_at": soon}}]})
    put_to_sleep(pair, "c")
    until(lambda: bare.ok("POST", "/collections/c/points/count", {})["count"] == 1, pair)
    assert "c" in sleeping(home)


def test_tenants_and_readers_see_only_their_own(tmp_path: Path) -> None:
    key = "the-operator-key-of-this-test"
    with Shoald(tmp_path / "a", args=["--backup-to", tmp_path / "store", "--api-key", key]) as a:
        def ok(method: str, path: str, body: Json | None = None, by: str = key) -> Any:
            return a.ok(method, path, body, headers={"api-key": by})

        def seen(**names: str) -> list[str]:
            by = acting(key, **names)
            found = ok("POST", "/v1/collections/d/search", {"text": "harbour"}, by)
            return sorted(passage["document"] for passage in found["passages"])

        def is_asleep() -> bool:
            return bool(ok("GET", "/v1/status")["collections"][0].get("asleep"))

        ok("PUT", "/v1/collections/d", {"embedder": "none"})
        for tenant in ("north", "south", "empty"):
            ok("PUT", f"/v1/tenants/{tenant}", {})
        for tenant, user in itertools.product(("north", "south"), ("ann", "bob")):
            document = {"id": f"{tenant}-{user}", "text": "The harbour opens at six.",
                        "readers": [f"user:{user}"]}
            ok("PUT", "/v1/collections/d/documents", {"documents": [document]},
               acting(key, tenant=tenant, user=user))
        ok("POST", "/v1/collections/d/sleep")
        assert seen(tenant="north", user="ann") == ["north-ann"]
        assert seen(tenant="south", user="bob") == ["south-bob"]
        assert seen(tenant="south", user="eve") == []
        ok("POST", "/v1/tenants/empty/erase", {})
        assert is_asleep() and a.times_logged("a collection woke") == 0
