"""A caller's replies, scores included, do not change when what it may not read is added, changed or
deleted, nor through restarts and restores. Documents, groups and requests are drawn by
SHOAL_TEST_SEED; SHOAL_TEST_LONG=1 draws more. The caller has a token in even rounds, and a
backend acts for it in odd ones.
"""

import base64
import contextlib
import json
import os
import random
import re
import threading
from urllib.parse import quote

import every_route
import grpc_calls
import pytest
from followed import fill
from mcp_messages import call_tool, message, post
from provider import Provider
from s3 import Bucket
from shoald import Shoald, acting, rounds, scaled, until
from test_access import OPERATOR, shoal, token

WORDS = ["anchor", "barrel", "candle", "compass", "engine", "harbour", "island", "kettle", "ladder",
         "lantern", "market", "needle", "orchard", "pilot", "rudder", "saddle", "tunnel", "velvet",
         "window"]
# Only hidden documents have these, so they are misspelt for the caller.
HIDDEN_WORDS = [word[:2] + word[3] + word[2] + word[4:] for word in WORDS] + ["zeppelin"]
GROUPS = [f"group:g{i}" for i in range(8)]
DOCS = "/v1/collections/docs"
CLOCKS = re.compile(r"time|timings|created(_at)?|completed_at|trace_id|.*_(ms|duration|second)")


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    top = tmp_path_factory.mktemp("proof")
    with Provider() as provider, Bucket() as bucket, Shoald(
            top / "a", env=bucket.environment(),
            args=["--api-key", OPERATOR["api-key"], "--provider", provider.url,
                  f"--source-roots={top / 'drives'}", "--source-roots=s3://bucket",
                  "--backup-to", top / "store"]) as server:
        yield server, provider, bucket, top / "drives"


def timeless(reply):
    if isinstance(reply, dict):
        return {key: timeless(value) for key, value in reply.items() if not CLOCKS.fullmatch(key)
                and not (key == "id" and str(value).startswith("chatcmpl"))}
    return [timeless(item) for item in reply] if isinstance(reply, (list, tuple)) else reply


class World:
    """One caller, and the operator who writes."""

    def __init__(self, server, number):
        self.server = server
        self.draw = random.Random(f"{os.environ['SHOAL_TEST_SEED']}/{number}")
        self.names = ["user:ada", *self.draw.sample(GROUPS, self.draw.randint(1, 4))]
        self.others = ["user:bob", "group:ada", *(g for g in GROUPS if g not in self.names)]
        self.key = token({"access": "r", "readers": self.names})
        if number % 2 == 1:
            self.key = acting(OPERATOR["api-key"], user="ada",
                              group=[name.removeprefix("group:") for name in self.names[1:]])
        self.headers = {"api-key": self.key}

    def write(self, method, path, body=None):
        return self.server.ok(method, path, body, headers=OPERATOR)

    def ask(self, method, path, body=None):
        return timeless(self.server.call(method, path, body, headers=self.headers))

    def readers(self, is_hidden):
        """None stands for everybody."""
        others = self.draw.sample(self.others, self.draw.randint(0, 3))
        if is_hidden:
            return others
        return [*others, self.draw.choice(self.names)] if self.draw.random() < 0.8 else None

    def some(self, items):
        return self.draw.sample(items, self.draw.randint(2, len(items) - 1))

    def check(self, replies, changes):
        """Makes each change, and then more in a drawn order. Returns the replies."""
        before = replies()
        for change in [*changes, *self.draw.choices(changes, k=rounds(0, 6))]:
            change()
            for request, reply in replies().items():
                assert reply == before[request], request
        return before


def document(world, name, is_hidden):
    draw = world.draw
    words = WORDS + HIDDEN_WORDS * is_hidden
    if name.endswith(".csv"):
        text = "item,amount\n" + "".join(f"{word},{draw.randint(1, 999)}\n"
                                         for word in draw.sample(words, 5))
    else:
        text = "".join(f"# {draw.choice(words)}\n\nThe {draw.choice(words)} is kept in the "
                       f"{' '.join(draw.choices(words, k=draw.randint(3, 90)))}.\n\n"
                       for _ in range(draw.randint(1, 3)))
    readers = world.readers(is_hidden)
    content = {"text": text, "type": "text/markdown",
               "file": base64.b64encode(text.encode()).decode()}
    if name.endswith(".csv"):
        content = {"data": content["file"], "name": name}
    return {"id": name, "hash": "h", **content, "metadata": {"topic": draw.choice(words)},
            "readers": "everybody" if readers is None else readers}


def document_requests(draw, names, question):
    texts = [" ".join(draw.sample(WORDS, draw.randint(1, 4))) for _ in range(3)]
    texts += [" ".join(draw.sample(HIDDEN_WORDS, 2)), "zeppelni"]
    chat = {"model": "docs", "messages": [{"role": "user", "content": question}], "stream": False}
    wide = {"filter": {"should": [{"key": "document", "match": {"any": names}}]}}
    forced = {"tools": [{"type": "function", "function": {"name": "f"}}], "tool_choice": "required"}
    return [
        *(("POST", f"{DOCS}/search", {"text": t, "rerank": draw.random() < 0.5}) for t in texts),
        *(("POST", "/collections/docs/points/query", {"query": {"text": t}, "using": "text"})
          for t in texts),
        *(("POST", f"{DOCS}/ask", {"question": q}) for q in (
            question, "What is the total amount?", "How many documents are there?")),
        ("POST", f"{DOCS}/search", {"text": texts[0], "limit": 64, "per_document": 1}),
        ("POST", f"{DOCS}/context", {"text": question, "show_metadata": ["topic"]}),
        ("POST", f"{DOCS}/ask", {"question": question, "effort": "thorough",
                                 "show_metadata": ["topic"]}),
        ("POST", "/v1/chat/completions", chat), ("POST", "/api/chat", chat),
        ("POST", "/v1/chat/completions", {**chat, **wide}),
        ("POST", "/api/chat", {**chat, **wide, "answer_text": "bare"}),
        ("POST", "/v1/chat/completions", {**chat, **wide, **forced}),
        ("POST", f"{DOCS}/ask", {"question": f"{question} " * 400, "answer_text": "bare"}),
        ("POST", "/v1/vector_stores/docs/search", {"query": question}),
        ("POST", f"{DOCS}/grep", {"pattern": draw.choice(WORDS)}),
        ("POST", f"{DOCS}/tables", {}), ("POST", f"{DOCS}/browse", {"order": "name"}),
        ("POST", f"{DOCS}/sql", {"query": "SELECT count(*), sum(amount) FROM sales"}),
        ("POST", f"{DOCS}/documents/list", {"limit": draw.randint(1, 5)}),
        ("POST", f"{DOCS}/documents/list", {"limit": 2, "order_by": "updated", "with_text": True}),
        ("POST", f"{DOCS}/documents/count", {}),
        ("POST", f"{DOCS}/documents/check", {"documents": [{"id": n, "hash": "h"} for n in names]}),
        *(("GET", path, None) for path in (f"{DOCS}/documents", f"{DOCS}/backlog", f"{DOCS}/sync",
                                           "/collections/docs")),
        *(("GET", f"{DOCS}/{route}/{quote(n, safe='')}", None) for n in names
          for route in ("documents", "files")),
        *(("POST", f"{DOCS}/{route}", {"document": n}) for n in names
          for route in ("outline", "read")),
    ]


def document_replies(world, provider, requests, question):
    server = world.server
    provider.requests.clear()
    found = {json.dumps(request): world.ask(*request) for request in requests}
    found["prompts"] = [body["messages"] for body in provider.sent("chat/completions")]
    for tool, arguments in (("search", {"text": question}), ("list_documents", {}), ("status", {})):
        found[tool] = call_tool(server, tool, {"collection": "docs", **arguments},
                                headers=world.headers)
    for method in ("server/discover", "resources/list"):
        found[method] = post(server, message(method), "/mcp?collection=docs", world.headers)
    found["nng"] = shoal(server.nng.replace("tcp:", "shoal:"), world.key, "search", "docs",
                         question)
    return timeless(found)


def check_answered(replies, requests, hidden):
    """Equal replies would prove nothing if they were all refusals."""
    for request in map(json.dumps, requests):
        is_refused = hidden.rpartition("/")[2] in request and not re.search("check|should", request)
        assert replies[request][0] == (404 if is_refused else 200), (request, replies[request])
    assert replies["prompts"] and "sources: " in str(replies["status"])
    for front in ("search", "list_documents", "resources/list", "nng"):
        assert "note" in str(replies[front]), replies[front]


@pytest.mark.parametrize("number", range(rounds(2, 12)))
def test_hidden_documents_change_no_reply(running, number):
    server, provider, *_ = running
    world = World(server, number)
    shown = ["sales-2021.csv", "sales-2023.csv", *(f"note{i}.md" for i in range(10))]
    hidden = ["sales-2022.csv", *(f"secret{i}.md" for i in range(10))]

    def put(names, **progress):
        documents = [document(world, name, name in hidden) for name in names]
        world.write("PUT", f"{DOCS}/documents", {"documents": documents, **progress})
        return documents

    def show_and_hide():
        names = world.some(hidden)
        for readers in (world.names, world.readers(True)):
            world.write("POST", f"{DOCS}/documents/readers",
                        {"documents": names, "readers": readers})
            world.ask("POST", f"{DOCS}/sql", {"query": "SELECT * FROM sales"})  # fills the cache

    server.call("DELETE", "/collections/docs", headers=OPERATOR)
    world.write("PUT", DOCS, {"embedder": "word-embed", "shard_number": world.draw.randint(1, 3)})
    question = "Where is the {} kept?".format(re.search(r"The (\w+)", put(shown)[-1]["text"])[1])
    requests = document_requests(world.draw, [shown[-1], hidden[-1]], question)
    world.ask("POST", f"{DOCS}/ask", {"question": question})  # The first one examines the model.
    before = world.check(lambda: document_replies(world, provider, requests, question), [
        lambda: put(hidden, files_done=1, files_total=99), lambda: put(world.some(hidden)),
        show_and_hide,
        lambda: world.write("POST", f"{DOCS}/documents/metadata",
                            {"documents": world.some(hidden), "metadata": {"topic": "zeppelin"}}),
        lambda: world.write("POST", f"{DOCS}/documents/delete", {"filter": {"must": [
            {"key": "metadata.topic", "match": {"value": "zeppelin"}}]}}),
        lambda: world.write("POST", "/v1/collections/docs/optimize"),
        lambda: world.write("POST", f"{DOCS}/documents/delete", {"documents": world.some(hidden)})])
    check_answered(before, requests, hidden[-1])


@pytest.mark.parametrize("number", range(rounds(2, 6)))
def test_hidden_files_of_sources_change_no_reply(running, number, monkeypatch):
    """Hidden files also fail, or stay unread."""
    server, provider, bucket, drives = running
    world = World(server, number)
    drive = drives / str(number)
    shown = ["open/sales-2021.csv", "open/sales-2023.csv", *(f"open/note{i}.md" for i in range(6))]
    hidden = ["hr/sales-2022.csv", *(f"hr/secret{i}.md" for i in range(6))]
    rules = [{"path": "open/", "readers": world.names[-1:]},
             {"path": "hr/", "readers": world.readers(True)}]
    may_fetch = threading.Event()

    def texts(names):
        drawn = [document(world, name, name in hidden) for name in names]
        return {d["id"]: d.get("text") or base64.b64decode(d["data"]).decode() for d in drawn}

    def sync(source):
        path = f"{DOCS}/sources/{source}/sync"
        world.write("POST", path, {"until": "none", "rescan": True})
        until(lambda: world.write("POST", path, {"until": "all"})["reached"], [server])

    def operator_sees():
        return world.write("GET", f"{DOCS}/sync")

    def put(files):
        fill(drive, files)
        sync("s")

    def delete():
        for name in world.some(hidden):
            (drive / name).unlink(missing_ok=True)
        sync("s")

    def leave_unread():
        may_fetch.clear()
        bucket.objects |= {f"/bucket/{n}": t.encode() for n, t in texts(hidden[1:]).items()}
        world.write("POST", f"{DOCS}/sources/b/sync", {"until": "none", "rescan": True})
        until(lambda: operator_sees().get("unread"), [server])

    def fail():
        """A folder whose ignore file is too large cannot be listed."""
        put({"hr/bad.pdf": "%PDF-1.4 and no more", "hr/old/plan.md": "A plan."})
        put({"hr/old/.shoalignore": "#" * (2 << 20)})
        assert operator_sees()["failed"] == 2 and operator_sees()["state"] == "failing"

    def hold(_, path):
        if "?" not in path:
            may_fetch.wait(scaled(600))

    server.call("DELETE", "/collections/docs", headers=OPERATOR)
    world.write("PUT", DOCS, {"embedder": "word-embed", "shard_number": world.draw.randint(1, 3)})
    files = texts(shown)
    bucket.objects = {}
    monkeypatch.setattr(bucket, "fail", hold)
    for source, address in (("s", fill(drive, files)), ("b", "s3://bucket")):
        world.write("PUT", f"{DOCS}/sources/{source}",
                    {"address": str(address), "readers": rules, "originals": True})
        sync(source)
    question = "Where is the {} kept?".format(re.search(r"The (\w+)", files[shown[-1]])[1])
    requests = document_requests(world.draw, [f"s/{shown[-1]}", f"s/{hidden[-1]}"], question)
    world.ask("POST", f"{DOCS}/ask", {"question": question})  # The first one examines the model.
    try:
        before = world.check(lambda: document_replies(world, provider, requests, question), [
            lambda: put(texts(hidden)), fail, delete, leave_unread])
    finally:
        may_fetch.set()
    check_answered(before, requests, hidden[-1])


@pytest.mark.parametrize("number", range(rounds(2, 6)))
def test_what_rules_hide_changes_no_reply_through_the_life_of_a_collection(running, number):
    server, provider, _, drives = running
    world = World(server, number)
    drive = drives / f"life{number}"
    shown = ["open/sales-2021.csv", "open/sales-2023.csv", *(f"open/note{i}.md" for i in range(6))]
    hidden = ["hr/sales-2022.csv", "OPEN/a.md", "open/Gru\u0308n/a.md", "hr/secret.md"]
    listed, erased = "open/listed.md", "open/erased.md"

    def texts(names):
        drawn = [document(world, name, name not in shown) for name in names]
        return {d["id"]: d.get("text") or base64.b64decode(d["data"]).decode() for d in drawn}

    def sync():
        path = f"{DOCS}/sources/s/sync"
        world.write("POST", path, {"until": "none", "rescan": True})
        until(lambda: world.write("POST", path, {"until": "all"})["reached"], [server])

    def add_source():
        rules = [{"path": "open/", "readers": [*world.readers(True), world.names[-1]]},
                 {"path": "open/gr\u00fcn/", "readers": "everybody"},
                 {"path": "hr/", "readers": world.readers(True)}]
        world.write("PUT", f"{DOCS}/sources/s",
                    {"address": str(drive), "originals": True, "readers": rules})
        sync()

    def upload():
        world.write("PUT", f"{DOCS}/documents", {"documents": [
            {**document(world, f"s/{name}", True), "readers": world.names}
            for name in ("hr/upload.md", "Open/upload.md")]})

    def restart():
        server.kill()
        server.start()
        until(lambda: world.write("GET", "/v1/status")["models"], [server])
        sync()

    def away_and_back():
        for name in listed, erased:
            (drive / name).unlink()
        sync()
        fill(drive, texts([listed, erased, *hidden]))
        sync()

    def restore():
        backup = world.write("POST", "/v1/snapshots", {"collection": "docs"})["name"]
        world.write("DELETE", "/collections/docs")
        world.write("POST", f"/v1/snapshots/{backup}/restore", {"collection": "docs"})
        check_without_source()

    def copy():
        for name, source in ("copy", "docs"), ("docs", "copy"):
            world.write("PUT", f"/v1/collections/{name}", {"init_from": {"collection": source}})
            world.write("DELETE", f"/collections/{source}")
        check_without_source()

    def check_without_source():
        seen = world.ask("GET", f"{DOCS}/documents")[1]["result"]["documents"]
        assert {d["id"] for d in seen} == {f"s/{name}" for name in shown}
        add_source()

    def replies():
        """The rules show as readers, and a copy gives points new versions."""
        found = json.dumps(document_replies(world, provider, requests, question))
        return json.loads(re.sub(r'"(readers|version)": (\[[^]]*]|\d+)', r'"\1": 0', found))

    server.call("DELETE", "/collections/docs", headers=OPERATOR)
    world.write("PUT", DOCS, {"embedder": "word-embed"})
    files = texts([*shown, listed, erased])
    fill(drive, files)
    add_source()
    world.write("POST", f"{DOCS}/documents/readers", {"documents": [f"s/{listed}"], "readers": []})
    world.write("POST", f"{DOCS}/documents/erase", {"documents": [f"s/{erased}"]})
    question = "Where is the {} kept?".format(re.search(r"The (\w+)", files[shown[-1]])[1])
    requests = document_requests(world.draw, [f"s/{shown[-1]}", f"s/{listed}"], question)
    world.ask("POST", f"{DOCS}/ask", {"question": question})  # The first one examines the model.
    before = world.check(replies, [away_and_back, upload, add_source, restart, restore, copy])
    check_answered(before, requests, listed)


def point(world, number, is_hidden):
    draw = world.draw
    vectors = every_route.vectors(draw.randint(1, 20))
    vectors.update({"": [draw.random() for _ in range(3)], "m": [[draw.random(), draw.random()]]})
    text = " ".join(draw.choices(["quick", "fox", "dogs", *WORDS[:3]], k=draw.randint(2, 30)))
    payload = {**every_route.payload(draw.randint(1, 20)), "t": text}
    return {"id": number, "vector": vectors,
            "payload": {**payload, "_readers": world.readers(is_hidden)}}


@pytest.mark.parametrize("number", range(rounds(2, 12)))
def test_hidden_points_change_no_reply(running, number):
    server = running[0]
    world = World(server, number)
    base = "/collections/victim"
    hidden = list(range(90, 130))
    queries = [q for q in every_route.QUERIES if q["query"] != {"sample": "random"}]
    requests = [("POST", f"{base}/points/query?trace=true", q) for q in queries]
    requests += [("POST", f"{base}/{path}", body) for _, path, body in grpc_calls.READS.values()]
    requests += [("GET", base, None), ("POST", f"{base}/points", {"ids": hidden}),
                 ("POST", f"{base}/facet", {"key": "_readers", "limit": 50}),
                 ("POST", f"{base}/points/count", {"exact": False})]
    refused = [("GET", f"{base}/points/99", None), ("GET", f"{base}/optimizations", None),
               ("POST", f"{base}/points/query", {"query": 99}),
               ("POST", f"{base}/points/query", {"query": 99,
                                                 "lookup_from": {"collection": "victim"}})]

    def put(ids):
        points = [point(world, i, i in hidden) for i in ids]
        world.write("PUT", f"{base}/points?wait=true", {"points": points})

    def replies():
        found = {json.dumps(request): world.ask(*request) for request in requests + refused}
        for call, (text, _, _) in grpc_calls.READS.items():
            found[call] = str(client.ok(call, f"{grpc_calls.C} {text}")).split("\ntime:")[0]
        return {call: "" if str(reply).startswith("time:") else reply
                for call, reply in found.items()}

    server.call("DELETE", base, headers=OPERATOR)
    world.write("PUT", base, every_route.COLLECTION)
    for name, schema in every_route.FIELDS.items():
        world.write("PUT", f"{base}/index?wait=true", {"field_name": name, "field_schema": schema})
    put(range(1, 30))
    with contextlib.closing(grpc_calls.Grpc(server, world.key)) as client:
        before = world.check(replies, [
            lambda: put(hidden), lambda: put(world.some(hidden)),
            lambda: world.write("POST", f"{base}/points/delete?wait=true",
                                {"points": world.some(hidden)})])
    for request in requests + refused:
        assert (before[json.dumps(request)][0] == 200) == (request in requests), request
