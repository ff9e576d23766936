"""Word segments in a real process: after a kill, after damage, and in a snapshot.
tests/shard/test_word_upkeep.c has the details."""

import random

from shoald import Shoald, until

WORDS = [f"w{n}" for n in range(20000)]
BATCH = 200


def text_of(point):
    return " ".join(["all", f"m{point % 7}", *random.Random(point).choices(WORDS, k=30)])


def upsert(server, batch):
    points = [{"id": i, "vector": {}, "payload": {"text": text_of(i)}}
              for i in range(batch * BATCH, (batch + 1) * BATCH)]
    return server.call("PUT", "/collections/c/points?wait=true", {"points": points})[0]


def count(server, word):
    return server.ok("POST", "/collections/c/points/count", {
        "exact": True, "filter": {"must": [{"key": "text", "match": {"text": word}}]}})["count"]


def ranked(server):
    found = server.ok("POST", "/collections/c/points/query",
                      {"query": {"text": "m3 w1 w2 w3"}, "using": "text", "limit": 20})
    return [point["score"] for point in found["points"]]


def files(data):
    return sorted(data.glob("shards/*/segments/*.words"))


def test_words_outlive_a_kill_damage_and_a_snapshot(tmp_path):
    data = tmp_path / "data"
    server = Shoald(data)
    with server:
        server.ok("PUT", "/collections/c", {"vectors": {}, "shard_number": 1})
        server.ok("PUT", "/collections/c/index?wait=true",
                  {"field_name": "text", "field_schema": {"type": "text", "scoring": True}})
        for batch in range(12):
            assert upsert(server, batch) == 200
        # A file counts only once state.mdb lists it, and the shard is yellow until then.
        until(lambda: files(data) and server.ok("GET", "/collections/c")["status"] == "green",
              [server])
        assert upsert(server, 12) == 200  # These words are in memory alone.
        scores = ranked(server)
        server.kill()
    damaged = bytearray(files(data)[0].read_bytes())
    damaged[len(damaged) // 2:] = bytes(len(damaged) - len(damaged) // 2)
    files(data)[0].write_bytes(damaged)
    with server:
        assert count(server, "all") == 13 * BATCH
        assert count(server, "m3") == len(range(3, 13 * BATCH, 7))
        assert ranked(server) == scores
        until(lambda: "rebuilt from the payloads" in server.tail(), [server])
        server.ok("POST", "/v1/collections/c/optimize")
        server.ok("POST", "/v1/collections/c/verify")
        name = server.ok("POST", "/collections/c/snapshots")["name"]
        snapshot = data / "snapshots" / "c" / name
        server.ok("PUT", "/collections/c/snapshots/recover", {"location": f"file://{snapshot}"})
        assert ranked(server) == scores
        server.ok("POST", "/v1/collections/c/verify")
        assert "cannot be opened" not in server.tail()
