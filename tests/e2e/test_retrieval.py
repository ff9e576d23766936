"""Passages are found by meaning and by words, and the one that answers comes first."""

import base64
import time

import pytest
from shoald import ALL_ROLES, DOCUMENT_EMBEDDER, Shoald, scaled, until

WORDS = {"text", "section", "title"}
PARTS = ("pump", "filter", "valve", "sensor", "fan")
CODES = [f"XK-{1000 + 7 * n}" for n in range(40)]


def manual():
    """Sections that differ by their codes alone, which mean nothing to an embedder."""
    for n, code in enumerate(CODES):
        part = PARTS[n % len(PARTS)]
        yield {"id": f"{code}.txt", "title": "Service manual",
               "text": f"Error {code}: the {part} reports a fault. Switch the machine off, replace "
                       f"the {part} and restart it."}


OTHERS = [
    {"id": "harbour.txt", "title": "Harbour rules",
     "text": "The harbour of Norvik opens at six in the morning. Boats longer than forty metres "
             "need a pilot."},
    {"id": "hafen.txt", "title": "Hafenordnung",
     "text": "Der Hafen von Norvik schliesst um zehn Uhr abends. Das Angeln ist verboten."},
    {"id": "release.md", "type": "text/markdown",
     "text": "# Releases\n\n## Version 2.4.1\n\nAdds the command purge.\n\n## Version 2.4.7\n\n"
             "Removes the command purge again.\n"},
]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("retrieval") / "data", roles=ALL_ROLES,
                kinds=["embedder", "reranker"]) as s:
        s.wait_models()
        s.ok("PUT", "/v1/collections/docs", {"shard_number": 2})
        s.ok("PUT", "/v1/collections/docs/documents", {"documents": [*manual(), *OTHERS]},
             timeout=120)
        s.ok("POST", "/v1/collections/docs/search", {"text": "error"})
        wait_indexes(s, "docs")
        yield s


def indexes(server, name):
    """Those of the words."""
    return WORDS & set(server.ok("GET", f"/collections/{name}")["payload_schema"])


def wait_indexes(server, name):
    deadline = time.monotonic() + scaled(20)
    while indexes(server, name) != WORDS:
        assert time.monotonic() < deadline, indexes(server, name)
        time.sleep(0.05)


def find(server, text, **more):
    return server.ok("POST", "/v1/collections/docs/search", {"text": text, **more})["passages"]


@pytest.mark.parametrize("code", CODES[3::9])
@pytest.mark.parametrize("rerank", [None, True, False])
def test_codes_are_found_by_their_letters(server, code, rerank):
    found = find(server, f"What do I do about {code}?", limit=3, rerank=rerank)
    assert found[0]["document"] == f"{code}.txt"


def test_versions_are_told_apart(server):
    assert "Adds" in find(server, "What is new in version 2.4.1?")[0]["text"]
    best = find(server, "What changed in version 2.4.7?")[0]
    assert "Removes" in best["text"]


def test_typing_errors_do_no_harm(server):
    assert find(server, "When does the harbuor of Norvik oepn?")[0]["document"] == "harbour.txt"


def test_a_search_of_prose_is_ranked_as_for_an_answer(server):
    """A late reranking is not what this compares, so such a search is sent again."""
    def search(**more):
        body = {"text": "must a big ship take a guide on board", "explain": True, **more}
        found = server.ok("POST", "/v1/collections/docs/search", body)
        return found["reranked"] and {p["id"]: p["signals"]["reranker"] for p in found["passages"]}

    asked = search(rerank=True)
    assert until(search, [server]) == pytest.approx(asked, abs=0.01)


def test_common_words_do_not_push_the_nearest_passage_out_of_the_first_three(server):
    """Names of two words make the BM25 scores differ a little."""
    rooms = ("garden", "cellar", "workshop", "sauna", "playground", "lift", "laundry room",
             "roof terrace", "bicycle shed", "guest room", "parking space", "post box",
             "notice board", "common kitchen")
    rule = ("Keep it tidy, and help the caretaker by reporting any damage. "
            "Each flat books it at the office.")
    texts = {r: f"# The {r}\n\nAll residents of the flat may use the {r}. {rule}" for r in rooms}
    texts["pests"] = ("# Pests\n\nRats, mice and cockroaches are dealt with by an exterminator, "
                      "at no cost. Call 555 0142.")
    texts["deposit"] = "# Deposit\n\nThe deposit is returned within forty days."
    path = "/v1/collections/house"
    server.ok("PUT", path, {})
    documents = [{"id": n, "text": text, "type": "text/markdown"} for n, text in texts.items()]
    server.ok("PUT", f"{path}/documents", {"documents": documents}, timeout=60)
    body = {"text": "help, there are rodents in my flat", "rerank": True, "limit": 16}
    found = server.ok("POST", f"{path}/search", body)["passages"]
    nearest = max(found, key=lambda p: p["score"])
    assert nearest["document"] == "pests" and nearest in found[:3]


def test_the_reranker_counts_less_for_code(server):
    data = base64.b64encode(b"open_harbour(at=6)  # The harbour opens at six.").decode()
    signals = {}
    for kind in "py", "md":
        path = f"/v1/collections/{kind}"
        server.ok("PUT", path, {})
        document = {"id": f"a.{kind}", "name": f"a.{kind}", "data": data}
        server.ok("PUT", f"{path}/documents", {"documents": [document]}, timeout=60)
        body = {"text": "When does the harbour open?", "rerank": True, "explain": True}
        signals[kind] = server.ok("POST", f"{path}/search", body)["passages"][0]["signals"]
    assert 0 < signals["py"]["reranker"] < signals["md"]["reranker"] / 3


def test_other_languages_are_found_by_their_words(server):
    assert find(server, "Wann schliesst der Hafen?")[0]["document"] == "hafen.txt"


def test_a_question_in_another_language_needs_no_shared_word(server):
    text = (
        "# Handbook of the boat club\n\n## Winter\n\nHulls crack when water freezes in them, so "
        "all dinghies are hauled out and kept in the barn from November.\n\n## Keys\n\nThe harbour "
        "master hands out gate keys against a deposit. A lost one must be reported on the same day."
        "\n\n## Guests\n\nVisitors moor at the outer pontoon, and pay at the kiosk.\n"
    )
    documents = [{"id": "handbook.md", "text": text, "type": "text/markdown"}]
    server.ok("PUT", "/v1/collections/club", {})
    server.ok("PUT", "/v1/collections/club/documents", {"documents": documents}, timeout=120)
    body = {"question": "Warum werden die Jollen im Winter an Land gebracht?", "effort": "quick"}
    answer = server.ok("POST", "/v1/collections/club/ask", body, timeout=120)
    assert "freezes" in answer["answer"], answer["evidence"]


def test_relevance_tells_what_answers_from_what_does_not(server):
    answered = find(server, "When does the harbour of Norvik open?")
    unknown = find(server, "Who is the mayor of Norvik?")
    assert answered[0]["relevance"] > 0.8 and unknown[0]["relevance"] < 0.5
    for found in (answered, unknown):
        relevance = [p["relevance"] for p in found]
        assert relevance == sorted(relevance, reverse=True)
        assert all(0 <= r <= 1 for r in relevance)


def test_filters_and_limits_hold_for_both_ways(server):
    only = {"must": [{"key": "title", "match": {"value": "Harbour rules"}}]}
    found = find(server, f"Error {CODES[4]}", filter=only)
    assert [p["document"] for p in found] == ["harbour.txt"]
    assert len(find(server, "Error of the pump", limit=64)) > 30
    assert len(find(server, "Error of the pump", limit=1)) == 1
    status, answer = server.call("POST", "/v1/collections/docs/search",
                                 {"text": "x", "rerank": "yes"})
    assert status == 400 and "rerank" in str(answer)


def test_a_collection_without_word_indexes_gets_them(server):
    """As an earlier version made it: it answers at once, and has them soon."""
    server.ok("PUT", "/v1/collections/old", {})
    server.ok("PUT", "/v1/collections/old/documents", {"documents": OTHERS}, timeout=60)
    for field in WORDS:
        server.ok("DELETE", f"/collections/old/index/{field}?wait=true")
    assert indexes(server, "old") == set()
    found = server.ok("POST", "/v1/collections/old/search", {"text": "When does the harbour open?"})
    assert found["passages"][0]["document"] == "harbour.txt"
    wait_indexes(server, "old")


def test_an_index_of_the_users_own_stays(server):
    server.ok("PUT", "/v1/collections/own", {})
    server.ok("DELETE", "/collections/own/index/text?wait=true")
    server.ok("PUT", "/collections/own/index?wait=true",
              {"field_name": "text", "field_schema": {"type": "text", "tokenizer": "word"}})
    server.ok("PUT", "/v1/collections/own/documents", {"documents": OTHERS}, timeout=60)
    for _ in range(2):
        found = server.ok("POST", "/v1/collections/own/search", {"text": "When does it open?"})
        assert found["passages"][0]["document"] == "harbour.txt"
    schema = server.ok("GET", "/collections/own")["payload_schema"]["text"]
    assert "scoring" not in schema["params"]


def test_a_collection_keeps_its_embedder(server):
    path = "/v1/collections/named"
    status, answer = server.call("PUT", path, {"embedder": "no-such-model"})
    assert status == 503 and "no-such-model" in str(answer)
    server.ok("PUT", path, {"embedder": "sentence-transformers/all-MiniLM-L6-v2"})
    for name, embedder in (("named", "all-minilm-l6-v2"), ("docs", DOCUMENT_EMBEDDER)):
        assert server.ok("GET", f"/collections/{name}")["config"]["embedder"] == embedder
    server.call("PATCH", "/collections/named", {"embedder": "another", "metadata": {"a": 1}})
    config = server.ok("GET", "/collections/named")["config"]
    assert config["embedder"] == "all-minilm-l6-v2"
    server.ok("PUT", f"{path}/documents", {"documents": OTHERS}, timeout=60)
    found = server.ok("POST", f"{path}/search", {"text": "When does the harbour open?"})["passages"]
    assert found[0]["document"] == "harbour.txt"


def test_each_shard_key_is_searched_by_words(server):
    path = "/v1/collections/keyed"
    server.ok("PUT", path, {"sharding_method": "custom"})
    for key in ("north", "south"):
        server.ok("PUT", "/collections/keyed/shards", {"shard_key": key})
        server.ok("PUT", f"{path}/documents",
                  {"documents": list(manual())[:8], "shard_key": key}, timeout=60)
    for _ in range(2):  # by vectors, then by words, too
        for key in ("north", "south"):
            found = server.ok("POST", f"{path}/search",
                              {"text": f"What is {CODES[5]}?", "shard_key": key})["passages"]
            assert found[0]["document"] == f"{CODES[5]}.txt"
        wait_indexes(server, "keyed")


def test_points_are_reranked_by_a_text_of_their_payload(server):
    """With vectors that say nothing, so that the order is the model's alone."""
    texts = ["The sea is wide and the wind is cold.", "Bake the bread for fifty minutes.",
             "The lighthouse was built by Anna Berg in 1904.", "Boats need a pilot."]
    server.ok("PUT", "/collections/plain", {"vectors": {"size": 2, "distance": "Dot"}})
    server.ok("PUT", "/collections/plain/points?wait=true", {"points": [
        *({"id": n, "vector": [1, n], "payload": {"about": {"text": t}}}
          for n, t in enumerate(texts)), {"id": 9, "vector": [1, 9]}]})
    rerank = {"question": "Who built the lighthouse?", "field": "about.text"}

    def ask(**more):
        return server.call("POST", "/collections/plain/points/query",
                           {"query": [0, 1], "limit": 2, "rerank": rerank, **more})

    status, answer = ask()
    points = answer["result"]["points"]
    assert status == 200 and next(p["id"] for p in points) == 2 and len(points) == 2
    assert points[0]["score"] > 0.9 and points[1]["score"] < 0.1
    assert "payload" not in points[0] or points[0]["payload"] is None
    _, answer = ask(limit=5, with_payload=True)
    assert answer["result"]["points"][-1]["id"] == 9  # has no text
    assert answer["result"]["points"][0]["payload"] == {"about": {"text": texts[2]}}
    _, answer = ask(rerank={**rerank, "candidates": 2}, limit=1)
    assert answer["result"]["points"][0]["id"] != 2  # not among the nearest two
    for wrong in ({"question": "Who?"}, {**rerank, "candidates": 0}, {**rerank, "question": ""},
                  {**rerank, "candidates": 101}, True):
        status, answer = ask(rerank=wrong)
        assert status in (400, 422), answer
        assert "rerank" in answer["status"]["error"]
    assert ask(offset=1)[0] in (400, 422)
