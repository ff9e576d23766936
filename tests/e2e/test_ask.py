"""Questions to documents: text in, answers out, with citations that hold."""

import http.client
import json
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from shoald import ALL_ROLES, BIN, Shoald, rounds, scaled

DOCUMENTS = [
    {"id": "harbour.txt", "title": "Harbour rules",
     "text": "The harbour of Norvik opens at six in the morning. Boats longer than forty metres "
             "need a pilot. The harbour master is Ingrid Solberg. Fishing inside the harbour is "
             "forbidden."},
    {"id": "bread.md", "type": "text/markdown",
     "text": "# Rye bread\n\nRye bread needs a sourdough starter.\n\n## Baking\n\nBake the rye "
             "bread for fifty minutes at 210 degrees. Let it rest for one day before cutting "
             "it.\n"},
    {"id": "mill.txt", "title": "The old mill",
     "text": "The old mill of Brenna, which stands on the left bank of the river below the second "
             "weir and was built anew two times after the great floods that took the bridge, the "
             "bakery and half of the market square with them, was bought in 1872 by the baker Ola "
             "Nilsen, whose family still has it."},
    {"id": "clock.html", "type": "text/html",
     "text": "<html><head><title>The tower clock</title></head><body><h1>The tower clock</h1>"
             "<p>The tower clock of Lindau was built in 1604 by Jost Burgi. It strikes every "
             "quarter of an hour.</p></body></html>"},
]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("ask") / "data", roles=ALL_ROLES) as s:
        s.wait_models()
        s.ok("PUT", "/v1/collections/docs", {"shard_number": 2})
        stored = s.ok("PUT", "/v1/collections/docs/documents", {"documents": DOCUMENTS}, timeout=60)
        assert {d["id"] for d in stored["documents"]} == {d["id"] for d in DOCUMENTS}
        assert all(d["chunks"] >= 1 for d in stored["documents"])
        yield s


def events_of(server, path, body, headers=None):
    """The events of a stream as they come."""
    host, port = server.http.rsplit(":", 1)
    connection = http.client.HTTPConnection(host, int(port), timeout=scaled(120))
    connection.request("POST", path, body=json.dumps(body), headers=headers or {})
    response = connection.getresponse()
    assert response.status == 200, response.read()
    assert response.getheader("Content-Type").startswith("text/event-stream")
    for line in response:
        if line.startswith(b"data: "):
            yield json.loads(line[6:])
    connection.close()


def test_passages_are_found_by_their_meaning(server):
    found = server.ok("POST", "/v1/collections/docs/search",
                      {"text": "how long is rye bread baked?", "limit": 2})
    best = found["passages"][0]
    assert best["document"] == "bread.md"
    assert "fifty minutes" in best["text"]
    assert best["number"] == 1 and best["score"] > max(0.4, found["passages"][1]["score"])


def test_an_answer_cites_the_passage_that_says_it(server):
    answer = server.ok("POST", "/v1/collections/docs/ask",
                       {"question": "Who built the tower clock of Lindau?"}, timeout=120)
    assert answer["abstained"] is False
    assert "Burgi" in answer["answer"]
    assert [c["document"] for c in answer["citations"]] == ["clock.html"]
    assert "Burgi" in answer["citations"][0]["quote"]
    assert any(sentence["supported"] for sentence in answer["sentences"])
    said = answer["sentences"][0]
    assert said["supported"] and said["passage"] == 1 and "Burgi" in said["quote"]
    assert answer["coverage"] == {"shards_asked": 2, "shards_answered": 2}
    timings = answer["timings"]
    assert {"embed_ms", "search_ms", "merge_ms", "prompt_ms", "first_token_ms"} <= timings.keys()
    assert len(timings["shards"]) == 2


def test_the_default_model_adds_nothing_to_a_verified_quote(server):
    body = {"question": "Who bought the old mill of Brenna?"}
    answer = server.ok("POST", "/v1/collections/docs/ask", body, timeout=120)
    assert (answer["answer"], answer["verdict"]) == (DOCUMENTS[2]["text"], "verified")
    assert not answer["generated"] and answer["timings"]["tokens"] == 0


def test_what_the_passage_does_not_bear_out_is_never_said(server, request):
    """At a high temperature a small model says anything. Then the passage speaks for itself."""
    check = "/v1/model-checks/smollm2-360m-instruct"
    server.ok("PUT", check, {"way": "passages"})
    request.addfinalizer(lambda: server.ok("DELETE", check))
    for seed in range(1, 1 + rounds(1, 5)):
        answer = server.ok("POST", "/v1/collections/docs/ask",
                           {"question": "Who bought the old mill of Brenna?", "temperature": 2,
                            "seed": seed, "max_tokens": rounds(24, 96),
                            "instructions": "Be brief."},
                           timeout=120)
        assert "Nilsen" in answer["answer"]
        assert {s["supported"] for s in answer["sentences"]} == {True}, answer["sentences"]
        assert answer["timings"]["tokens"] > 0 and answer["timings"]["prompt_tokens"] > 0


def test_what_the_documents_do_not_say_is_not_made_up(server):
    answer = server.ok("POST", "/v1/collections/docs/ask",
                       {"question": "What is the boiling point of tungsten?"}, timeout=120)
    assert answer["abstained"] is True
    assert answer["finish"] == "abstained"
    assert answer["citations"] == [] and answer["timings"]["tokens"] == 0


def test_a_follow_up_knows_what_was_asked_before(server):
    talk = [{"role": "user", "content": "Who built the tower clock of Lindau?"},
            {"role": "assistant", "content": "Jost Burgi."},
            {"role": "user", "content": "And when was that?"}]
    answer = server.ok("POST", "/v1/collections/docs/ask", {"messages": talk}, timeout=120)
    assert "1604" in answer["answer"], answer["answer"]
    talk[0]["content"] = "Who built what? " * 1000  # too long to be read with the next one
    talk[2]["content"] = "What is the boiling point of tungsten?"
    answer = server.ok("POST", "/v1/collections/docs/ask", {"messages": talk}, timeout=120)
    assert answer["abstained"] is True
    body = {"messages": [{"role": "user"}]}
    status, answer = server.call("POST", "/v1/collections/docs/ask", body)
    assert status == 400 and "messages[0]" in answer["status"]["error"], answer


def test_steps_and_commands_are_shown_as_they_stand(server):
    manual = ("# Larch\n\n## Installation\n\n### On Debian\n\nLarch is packaged:\n\n```\n"
              "apt install larch\n```\n\n### On Arch Linux\n\nLarch is packaged:\n\n```\n"
              "pacman -S larch\n```\n")
    server.ok("PUT", "/v1/collections/docs/documents",
              {"documents": [{"id": "larch.md", "type": "text/markdown", "text": manual}]})
    answer = server.ok("POST", "/v1/collections/docs/ask",
                       {"question": "How do I install Larch on Arch Linux?"}, timeout=120)
    assert "```\npacman -S larch\n```" in answer["answer"] and "apt" not in answer["answer"]


def test_a_streamed_answer_comes_in_order_and_says_the_same(server):
    events = list(events_of(server, "/v1/collections/docs/ask",
                            {"question": "Who built the tower clock of Lindau?", "stream": True}))
    kinds = [e["type"] for e in events]
    assert kinds[0] == "passages" and kinds[-2:] == ["citations", "done"]
    assert set(kinds[1:-2]) == {"token"}
    text = "".join(e["text"] for e in events if e["type"] == "token")
    assert text == events[-1]["answer"]
    assert "Burgi" in text


def test_a_filter_narrows_what_is_looked_at(server):
    only = {"must": [{"key": "document", "match": {"value": "clock.html"}}]}
    found = server.ok("POST", "/v1/collections/docs/search", {"text": "bread", "filter": only})
    assert {p["document"] for p in found["passages"]} == {"clock.html"}
    status, answer = server.call("POST", "/v1/collections/docs/search",
                                 {"text": "bread", "filter": {"moost": []}})
    assert status == 400, answer


def test_documents_that_are_unchanged_are_known(server):
    check = [{"id": "harbour.txt", "hash": "x"}, {"id": "nobody", "hash": "y"}]
    known = server.ok("POST", "/v1/collections/docs/documents/check", {"documents": check})
    assert known == {"unchanged": []}
    put = {"documents": [{"id": "h", "text": "A text about herons.", "hash": "v1"}]}
    server.ok("PUT", "/v1/collections/docs/documents", put)
    known = server.ok("POST", "/v1/collections/docs/documents/check",
                      {"documents": [{"id": "h", "hash": "v1"}]})
    assert known == {"unchanged": ["h"]}


def test_a_new_version_replaces_the_old_one_and_a_deleted_one_is_gone(server):
    long = " ".join(f"Sentence number {i} tells of the otter's day {i}." for i in range(120))
    first = server.ok("PUT", "/v1/collections/docs/documents",
                      {"documents": [{"id": "otter", "text": long}]}, timeout=120)
    assert first["chunks"] > 2
    second = server.ok("PUT", "/v1/collections/docs/documents",
                       {"documents": [{"id": "otter", "text": "The otter sleeps."}]})
    assert second["chunks"] == 1
    otter = {"filter": {"must": [{"key": "document", "match": {"value": "otter"}}]}, "exact": True}
    assert server.ok("POST", "/collections/docs/points/count", otter)["count"] == 1
    assert server.ok("POST", "/v1/collections/docs/documents/delete",
                     {"documents": ["otter", "nobody"]}) == {"deleted": 1}
    assert server.ok("POST", "/collections/docs/points/count", otter)["count"] == 0


@pytest.mark.parametrize("body", [
    {}, {"documents": "x"}, {"documents": [{"id": "a"}]}, {"documents": [{"id": "", "text": "x"}]},
    {"documents": [{"id": "a", "text": "x", "titel": "t"}]},
    {"documents": [{"id": "a", "text": "x"}, {"id": "a", "text": "y"}]},
    {"documents": [{"id": "a", "text": 1}]},
])
def test_bad_documents_are_refused_whole(server, body):
    status, answer = server.call("PUT", "/v1/collections/docs/documents", body)
    assert 400 <= status < 500, answer
    assert answer["status"]["error"]


def test_bad_questions_are_refused(server):
    for body, want in (({}, 422), ({"question": ""}, 422), ({"question": "x", "limitt": 3}, 400),
                       ({"question": "x", "temperature": 9}, 400)):
        status, answer = server.call("POST", "/v1/collections/docs/ask", body)
        assert status == want, answer
    assert server.call("POST", "/v1/collections/none/ask", {"question": "x"})[0] == 404


def test_a_listener_that_leaves_stops_the_model(server):
    """The model's next answer does not wait for the one that nobody hears."""
    question = {"messages": [{"role": "user", "content": "Tell a very long story about a king."}],
                "max_tokens": 2000, "stream": True, "temperature": 1, "seed": 3}
    events = events_of(server, "/v1/chat/completions", question)
    next(events)
    next(events)
    events.close()
    begin = time.monotonic()
    server.ok("POST", "/v1/chat/completions", {**question, "stream": False, "max_tokens": 1},
              timeout=60)
    deadline = time.monotonic() + scaled(30)
    while True:  # shown by the metrics: the request has ended
        metrics = server.call("GET", "/metrics")[1]
        lines = [x for x in metrics.splitlines()
                 if x.startswith("shoal_rest_requests_total") and "/v1/chat/completions" in x]
        if sum(float(x.rsplit(" ", 1)[1]) for x in lines) >= 2:
            break
        assert time.monotonic() < deadline, metrics
        time.sleep(0.05)
    assert time.monotonic() - begin < scaled(30)


def test_versions_stored_at_once_leave_the_chunks_of_one(server):
    def text(version, parts):
        return "\n\n".join(f"Part {i} of version {version}. " + f"word{version} " * 120
                           for i in range(parts))

    def store(first):
        for version in range(first, first + rounds(2, 4)):
            document = {"id": "novel", "text": text(version, 1 + version % 4)}
            server.ok("PUT", "/v1/collections/docs/documents", {"documents": [document]},
                      timeout=scaled(60))

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(store, (0, 10, 20, 30)))
    scroll = {"limit": 100, "filter": {"must": [{"key": "document", "match": {"value": "novel"}}]}}
    chunks = [p["payload"] for p in
              server.ok("POST", "/collections/docs/points/scroll", scroll)["points"]]
    assert len(chunks) == chunks[0]["chunks"]
    assert len({re.search("version [0-9]+", c["text"])[0] for c in chunks}) == 1
    deleted = server.ok("POST", "/v1/collections/docs/documents/delete", {"documents": ["novel"]})
    assert deleted == {"deleted": 1}
    assert server.ok("POST", "/collections/docs/points/scroll", scroll)["points"] == []


@pytest.mark.parametrize("vectors, says", [
    ({"size": 384, "distance": "Euclid"}, "Cosine or Dot"),
    ({"size": 384, "distance": "Cosine", "multivector_config": {"comparator": "max_sim"}},
     "one vector a point"),
    ({"size": 4, "distance": "Cosine"}, "4 components"),
    ({"a": {"size": 384, "distance": "Cosine"}}, "named vectors alone"),
])
def test_a_collection_that_documents_do_not_fit_says_why(server, vectors, says):
    server.ok("PUT", "/collections/unfit", {"vectors": vectors})
    try:
        for method, path, body in (("PUT", "documents", {"documents": DOCUMENTS}),
                                   ("POST", "search", {"text": "bread"}),
                                   ("POST", "ask", {"question": "How long is bread baked?"})):
            status, answer = server.call(method, f"/v1/collections/unfit/{path}", body)
            assert status == 400 and says in answer["status"]["error"], answer
    finally:
        server.ok("DELETE", "/collections/unfit")


def test_the_command_line_ingests_once_and_asks(server, tmp_path):
    if not (BIN / "shoal").exists():
        pytest.skip("the command line is not built")
    (tmp_path / "a.txt").write_text("The lighthouse keeper of Skagen is called Pernille Dahl.")
    (tmp_path / "b.md").write_text("# Wells\n\nThe old well is thirty metres deep.\n")
    url = "shoal://" + server.nng.removeprefix("tcp://")

    def shoal(*words):
        return subprocess.run([BIN / "shoal", "--url", url, *words], capture_output=True, text=True,
                              timeout=scaled(120))

    first = shoal("ingest", "cli", str(tmp_path))
    assert first.returncode == 0, first.stderr
    assert "2 documents stored" in first.stdout
    second = shoal("ingest", "cli", str(tmp_path))
    assert "0 documents stored" in second.stdout and "2 unchanged" in second.stdout
    (tmp_path / "C.TXT").write_text("The bakery sells rye bread.")
    (tmp_path / "empty.txt").write_text("")
    third = shoal("ingest", "cli", str(tmp_path), str(tmp_path / "C.TXT"))  # which it names twice
    assert third.returncode == 0, third.stderr
    assert "1 documents stored in 1 chunks, 2 unchanged" in third.stdout
    assert "1 without text" in third.stdout
    assert "from 1 to 1000" in shoal("--limit", "1001", "search", "cli", "wells").stderr
    asked = shoal("ask", "cli", "Who is the lighthouse keeper of Skagen?")
    assert asked.returncode == 0, asked.stderr
    assert "a.txt" in asked.stdout  # what a small model makes of it is another matter
    asked = shoal("ask", "cli", "How deep is the old well?")
    assert "[1] Wells  (score" in asked.stdout  # title and first heading at once


def test_documents_are_held_to_the_limits_of_their_collection(server):
    def strict(**limits):
        server.ok("PATCH", "/collections/docs", {"strict_mode_config": limits})

    def refused(method, path, body, said):
        status, answer = server.call(method, f"/v1/collections/docs/{path}", body)
        assert status == 400 and said in answer["status"]["error"], answer

    strict(enabled=True, max_query_limit=2, upsert_max_batchsize=1)
    two = {"documents": [{"id": f"{i}", "text": f"Number {i}."} for i in range(2)]}
    question = "Who built the tower clock of Lindau?"
    refused("POST", "search", {"text": question, "limit": 3}, "Limit exceeded 3 > 2")
    refused("POST", "ask", {"question": question, "limit": 3}, "Limit exceeded 3 > 2")
    refused("PUT", "documents", two, "Limit exceeded 2 > 1")
    found = server.ok("POST", "/v1/collections/docs/search", {"text": question, "limit": 2})
    assert found["passages"][0]["document"] == "clock.html"
    strict(max_query_limit=1000, upsert_max_batchsize=1000, enabled=False)


def test_a_generator_is_reached_where_it_advertises(tmp_path):
    nowhere = "tcp://127.0.0.1:1"
    with Shoald(tmp_path / "data") as gateway, \
            Shoald(tmp_path / "far", roles="generator", join=gateway.nng, http="off",
                   args=["--advertise", nowhere]):
        gateway.wait_models()
        status, answer = gateway.call("POST", "/v1/embeddings", {"input": "a"})
        assert status == 503 and nowhere in answer["error"]["message"], answer


def test_limits_hold_requests_and_tokens(tmp_path):
    rules = "req=requests:6/h; gen=generated_tokens:40/h"
    with Shoald(tmp_path / "data", roles=ALL_ROLES, args=["--limits", rules]) as server:
        server.wait_models()
        say = {"messages": [{"role": "user", "content": "Count to ten."}], "max_tokens": 20,
               "temperature": 0}
        host, port = server.http.rsplit(":", 1)

        def post(body, key):
            connection = http.client.HTTPConnection(host, int(port), timeout=scaled(120))
            connection.request("POST", "/v1/chat/completions", body=json.dumps(body),
                               headers={"Authorization": f"Bearer {key}"})
            response = connection.getresponse()
            text = response.read()
            connection.close()
            return response, text

        response, text = post(say, "a")
        assert response.status == 200, text
        used = json.loads(text)["usage"]["completion_tokens"]
        assert '"gen";q=40;qu="generated_tokens";w=3600' in response.getheader("RateLimit-Policy")
        # The next one may have what is left, whatever it asks for and whichever key it has.
        response, text = post({**say, "max_tokens": 4000}, "b")
        assert response.status == 200, text
        assert json.loads(text)["usage"]["completion_tokens"] <= 40 - used
        for _ in range(4):
            response, text = post({**say, "max_tokens": 1}, "a")
        response, text = post({**say, "max_tokens": 1}, "a")
        assert response.status == 429 and b"req" in text


def test_documents_of_a_shard_key_are_alone(server):
    """The same id in two keys is two documents."""
    path = "/v1/collections/keyed"
    server.ok("PUT", path, {"sharding_method": "custom"})
    said = {"oslo": "The office in Oslo opens at nine.", 7: "Office seven opens at noon."}
    for key, text in said.items():
        server.ok("PUT", "/collections/keyed/shards", {"shard_key": key})
        body = {"documents": [{"id": "hours.txt", "text": text}], "shard_key": key}
        server.ok("PUT", f"{path}/documents", body, timeout=60)
        known = {"documents": [{"id": "hours.txt", "hash": "other"}], "shard_key": key}
        assert server.ok("POST", f"{path}/documents/check", known) == {"unchanged": []}
    question = "When does the office open?"
    for key, text in said.items():
        found = server.ok("POST", f"{path}/search", {"text": question, "shard_key": key})
        assert [p["text"] for p in found["passages"]] == [text]
        asked = {"question": question, "shard_key": key}
        answer = server.ok("POST", f"{path}/ask", asked, timeout=120)
        assert [p["text"] for p in answer["passages"]] == [text]
    assert len(server.ok("POST", f"{path}/search", {"text": question})["passages"]) == 1  # the best
    gone = {"documents": ["hours.txt"], "shard_key": "oslo"}
    assert server.ok("POST", f"{path}/documents/delete", gone) == {"deleted": 1}
    left = server.ok("POST", f"{path}/search", {"text": question})["passages"]
    assert [p["text"] for p in left] == [said[7]]
    for body in ({"documents": []}, {"documents": [], "shard_key": "rome"}):
        body["documents"].append({"id": "x", "text": "y"})
        status, answer = server.call("PUT", f"{path}/documents", body)
        assert status == 400 and "hard key" in answer["status"]["error"], answer


def test_the_command_line_keeps_tenants_apart(server, tmp_path):
    def shoal(*words):
        command = [str(BIN / "shoal"), "--url", server.nng.replace("tcp:", "shoal:"), *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=scaled(120))
        assert done.returncode == 0, done.stderr
        return done.stdout

    for tenant, colour in (("north", "green"), ("21", "red")):
        folder = tmp_path / tenant
        folder.mkdir()
        (folder / "door.txt").write_text(f"The front door is {colour}.")
        for _ in range(2):  # the key is there at the second run, and nothing is new
            told = shoal("--shard-key", tenant, "ingest", "tenants", str(folder))
        assert "1 unchanged" in told
    for tenant, colour, other in (("north", "green", "red"), ("21", "red", "green")):
        for command in ("search", "ask"):
            said = shoal("--shard-key", tenant, command, "tenants", "What colour is the door?")
            assert colour in said and other not in said
