"""Messages of every kind to the NNG port that were valid before a field, the raw part or the JSON
in them was made odd. Each is answered, by what was asked for or by a refusal; the server stays up,
and a collection that nobody names stays as it is. SHOAL_TEST_SEED repeats a run, SHOAL_TEST_ROUNDS
sets how many messages are sent, in hundreds."""

import json
import os
import random
import struct

import pytest
from every_route import FEW, FILTER, FORMULA, POINTS
from mutate import BYTES_MAX, change, items, mutated, unchanged
from shoald import Shoald, scaled
from victims import Victims
from wire import KINDS, Requester, floats, frame, op, packed, search

ROUNDS = int(os.environ.get("SHOAL_TEST_ROUNDS", "5"))
SEED = int(os.environ["SHOAL_TEST_SEED"])
# By enum shoal_err: refusals that blame the request or the load, not the server or its data.
FINE = {"ok": 0, "invalid_argument": 2, "busy": 6, "not_found": 7, "already_exists": 8,
        "timeout": 9, "unavailable": 10, "not_supported": 11, "bad_message": 12, "too_big": 13,
        "validation_failed": 17, "conflict": 19, "parse_failed": 20}


def searches(s):
    """Of the shard `s`: by each kind of vector, by examples, of listed points, by words."""
    sparse = struct.pack("<2I2f", 3, 77, 1, 2)
    return [
        search(s, filter=FILTER), search(s, exact=True, has_threshold=True, threshold=0.1),
        search(s, space=1, kind=2, dim=2, vector_len=4, raw=floats(1, 2, 3, 4)),
        search(s, space=3, kind=1, dim=1, vector_len=4, raw=sparse),
        search(s, rows_len=2, scorer=1, positives_len=1, raw=floats(1, 2, 3, 3, 2, 1)),
        search(s, rows_len=2, scorer=2, has_weights=True, raw=floats(1, 2, 3, 3, 2, 1, 0.5, -1)),
        search(s, rows_len=3, scorer=3, raw=floats(*range(9))),
        search(s, rows_len=2, scorer=4, raw=floats(*range(6))),
        search(s, rows_len=2, scorer=2, space=3, kind=1, dim=1, has_lens=True, has_weights=True,
               raw=struct.pack("<2I", 4, 4) + 2 * sparse + floats(1, 2)),
        search(s, rows_len=0, dim=0, scorer=5, raw=b""),
        search(s, listed=True, ids=[1, 2, 3, bytes(16)]),
        search(s, rows_len=0, dim=0, listed=True, ids=[1, 2], formula=FORMULA, sources=1,
               raw=floats(0.5, 0.25)),
        search(s, rows_len=0, dim=0, text_key="t", words_len=2,
               raw=struct.pack("<2Q", 1, 2) + floats(1, 2)),
    ]


def writes(s):
    """Operations for the log of `s`, whose one space has three components."""
    schema = {"field_name": "x", "field_schema": "keyword"}
    ops = [op("upsert", [1, 2], ['{"x": 1}', ""], rows=[[1, 2, 3], [4, 5, 6]]),
           op("update_vectors", [1], rows=[[1, 2, 3]]), op("delete", [7]),
           op("delete", condition=json.dumps(FEW)), op("set_payload", [1], ['{"y": [1, {}]}']),
           op("delete_payload", [1], ['["y[0].a", "x"]']), op("clear_payload", [2]),
           op("delete_vectors", [1], spaces=1), op("create_index", payloads=[json.dumps(schema)]),
           op("delete_index", payloads=['{"field_name": "x"}'])]
    return [([s, 2, len(o)], o) for o in ops]


def calls(s):
    points = {"points": POINTS[:2]}
    create = {"vectors": {"size": 3, "distance": "Dot"}}
    return [(["PUT /collections/victim/points?wait=true", points], b""),
            (["PUT /collections/made", create], b""), (["DELETE /collections/made", ""], b""),
            (["POST /collections/victim/points/scroll", {"limit": 3}], b""),
            (["shard.info", {"shard": s}], b""), (["shard.optimize", {"shard": s}], b""),
            (["shard.verify", {"shard": s}], b""), (["shard.snapshot", {"shard": s}], b""),
            (["shard.snapshot_end", {"picture": 1}], b""),
            (["shard.restore", {"shard": s, "members": [[0, 100], [1, 100]]}], b""),
            (["catalog.propose", {"do": "delete", "name": "made", "first_shard": 0}], b""),
            (["catalog.propose", {"do": "aliases", "actions": [{"create_alias": {
                "collection_name": "victim", "alias_name": "one"}}]}], b""),
            (["catalog.append", {"op": 7, "do": "delete", "name": "made"}], b""),
            (["catalog.append", {"do": "seats", "cluster": 5, "revision": 0, "members": 1,
                                 "replicas": [{"node": 1, "member": 1, "joined": False,
                                               "comes": False, "leaves": False}]}], b""),
            (["generator.register", {"name": "g", "release": 6, "url": "tcp://127.0.0.1:1",
                                     "models": [
                {"name": "m", "kind": "embedder", "dim": 4}]}], b"")]


def messages(s, plain):
    """By kind: (fields, raw part) each. `s` is a shard with something of everything."""
    spaces = [["", 0, 3], ["m", 2, 2], ["s", 1, 1]]
    vectors = (floats(1, 2, 3) + struct.pack("<I", 4) + floats(1, 2, 3, 4) +
               struct.pack("<3I2f", 4, 5, 6, 1, 1))
    by_name = [(["victim", *fields[1:]], raw) for fields, raw in
               [search(filter=FILTER), search(using="b", space=2, vector=(1, 2), spaces=1)]]
    return {
        "call": calls(s), "search": by_name, "shard_search": searches(s),
        "shard_write": writes(plain),
        "upsert": [(["victim", bytes(16), True, spaces, [7, bytes(16)], ['{"k": "a"}', ""],
                     [7, 0]], vectors)],
        "stream_open": [(["GET /collections", ""], b""),
                        (["POST /collections/victim/points/count", {}], b"")],
        "stream_next": [([1, 0, 50], b"")], "stream_cancel": [([1, 0, 0], b"")],
        "shard_fetch": [([s, True, 15, [1, 2, bytes(16)], "", FILTER], b""),
                        ([s, True, 0, [1], "o.a", ""], b"")],
        "shard_scroll": [([s, 3, 9, True, 15, FILTER], b""), ([s, None, 9, True, 15, ""], b"")],
        "shard_count": [([s, FILTER], b"")],
        "shard_order": [([s, "i", True, [[True, 9]], 9, True, 15, FILTER], b"")],
        "shard_facet": [([s, "k", "", 9, FILTER], b"")],
        "shard_terms": [([s, 3, 2, FILTER], struct.pack("<2I", 3, 77))],
        "shard_words": [([s, "t", "quick dogs"], b"")],
        "shard_piece_get": [([1, 0, 0, 100, 0], b"")],
        "shard_piece_put": [([s, 0, 0, 0, 8], bytes(8))],
        "embed": [(["", ["a text", "another"]], b"")],
    }


def odd_raw(r, raw):
    """Without or with some words more, or with another word."""
    words = [raw[i:i + 4] for i in range(0, len(raw), 4)]
    how = r.randrange(3)
    if how == 0:
        words += [bytes(4)] * r.choice([1, 3, 1000])
    elif how == 1 and words:
        del words[r.randrange(len(words)):]
    elif words:
        words[r.randrange(len(words))] = r.choice([b"\0\0\xc0\x7f", b"\0\0\x80\xff", b"\xff" * 4,
                                                   b"\0\0\0\x80", struct.pack("<I", 1 << 20)])
    return b"".join(words)


def with_text(fields, print_json):
    return [print_json(f) if isinstance(f, dict) else f for f in fields]


def odd_message(r, kind, fields, raw):
    """One thing is changed: the JSON that is carried, a field, or the raw part."""
    how = r.randrange(4)
    fields = with_text(fields, (lambda v: mutated(r, v)) if how == 0 else unchanged)
    whole = [[f if not isinstance(f, list) else list(f) for f in fields]]
    if how in (1, 2):
        change(r, whole, *r.choice(items(whole)[1:]))
    elif how == 3:
        raw = odd_raw(r, raw)
    return (whole[0] if len(packed(whole[0])) < BYTES_MAX else fields), raw


@pytest.fixture(scope="module")
def victims(tmp_path_factory):
    data = tmp_path_factory.mktemp("messages") / "data"
    with Shoald(data, args=["--log-level", "error"]) as server:
        yield Victims(server)


@pytest.fixture
def requester(victims):
    made = Requester(victims.server.nng, scaled(60))
    yield made
    made.close()


def shards_of(victims, make):
    """The ids of the shards that come into being."""
    def listed():
        return {int(d.name) for d in (victims.server.data / "shards").iterdir()}
    before = listed()
    make()
    return sorted(listed() - before)


def renew(victims):
    """One of the victim's shards, and that of a collection of single vectors."""
    victims.clear()
    first = shards_of(victims, victims.renew)[0]
    return first, shards_of(victims, lambda: victims.server.ok(
        "PUT", "/collections/plain", {"vectors": {"size": 3, "distance": "Dot"}}))[0]


def ask(victims, requester, kind, fields, raw):
    # A node waits for a shard that it does not know yet.
    message = frame(KINDS[kind], fields, raw, timeout_ms=scaled(200 if KINDS[kind] >= 20 else 9000))
    try:
        status, head = requester.ask(message)
    except OSError as e:
        raise AssertionError(f"{kind} {fields} {raw[:200]}\n{e!r}\n{victims.server.tail()}") from e
    return status, f"{kind} {str(fields)[:2000]} {raw[:200]}\n{status} {head[:500]}"


def test_the_messages_are_valid_before_they_are_changed(victims, requester):
    refused = []
    for kind, list_ in messages(*renew(victims)).items():
        for fields, raw in list_:
            status, said = ask(victims, requester, kind, with_text(fields, unchanged), raw)
            # Some name a stream, a snapshot or a restore that is not under way.
            if status not in (FINE["ok"], FINE["not_found"], FINE["conflict"]) and kind != "embed":
                refused.append(said)
    assert not refused, "\n".join(refused)


def test_odd_messages_are_answered_and_harm_nobody(victims, requester):
    print(f"SHOAL_TEST_SEED={SEED} SHOAL_TEST_ROUNDS={ROUNDS}")
    r = random.Random(SEED)
    for _ in range(ROUNDS):
        table = messages(*renew(victims))
        for kind in r.choices(list(table), k=100):
            fields, raw = odd_message(r, kind, *r.choice(table[kind]))
            status, said = ask(victims, requester, kind, fields, raw)
            assert status in FINE.values(), said
        assert victims.state() == victims.control
