"""Documents are found by their words before they have vectors, and nothing is embedded or read by
OCR twice. The embedders are those of a mock provider."""

import base64
import collections
import contextlib
import json
import os
import shutil
import subprocess
import threading

import pytest
from grpc_calls import Grpc
from machines import cli
from mcp_messages import message
from provider import whole
from scans import PICTURE, PICTURE_SAYS, letter_with_scan
from shoald import BIN, Shoald, processes, scaled, until, wait_for_copies
from test_embedder_change import Embedders, Notes, hold_once, text_of, vector_of

MODEL = "old-embed"
DOWN = whole(401, {"error": {"message": "the key has expired"}})


class Reader:
    """Stands before shoal-extract, and notes each start."""

    def __init__(self, folder):
        self.program, self.log = folder / "reader", folder / "reader.log"
        self.log.touch()
        self.program.write_text(f'#!/bin/sh\necho "$1 $2" >> {self.log}\n'
                                f'exec {(BIN / "shoal-extract").resolve()} "$@"\n')
        self.program.chmod(0o700)

    def starts(self, mode):
        return [line for line in self.log.read_text().splitlines() if line.startswith(mode)]


def embedded(provider):
    """How often each of the tests' passages was sent."""
    return collections.Counter(text.splitlines()[-1] for body in provider.sent("embeddings")
                               for text in body["input"] if "lies near" in text)


class Deferred(Notes):
    def make(self, numbers=(), **settings):
        self.server.ok("PUT", self.path, {"embedder": MODEL, **settings})
        self.defer({str(i): text_of(i) for i in numbers})
        return self

    def defer(self, texts, **more):
        documents = [{"id": name, "text": text} for name, text in texts.items()]
        body = {"documents": documents, "defer": True}
        return self.server.ok("PUT", self.path + "/documents", body, **more)

    def backlog(self, **more):
        return self.server.ok("GET", self.path + "/backlog", **more)

    def drain(self, **more):
        until(lambda: self.backlog(**more) == {"pending": 0}, [self.server])

    def check(self, texts, title=""):
        points = self.points(True)
        assert {p["payload"]["document"]: p["payload"]["text"] for p in points} == texts
        for point in points:
            wanted = vector_of(MODEL, title + point["payload"]["text"])
            assert point["vector"] == pytest.approx(wanted, abs=1e-5)


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    folder = tmp_path_factory.mktemp("backlog")
    reader = Reader(folder)
    with Embedders() as provider, Embedders() as near:
        providers = f"{provider.url},name=far,zone=cloud {near.url},name=near,zone=home"
        with Shoald(folder / "a", args=["--zone", "home", "--provider", providers],
                    env={"SHOAL_EXTRACT": str(reader.program)}) as server:
            yield server, provider, near, reader


@pytest.fixture
def server(running):
    return running[0]


@pytest.fixture
def provider(running):
    """That of the zone `home`."""
    running[2].requests.clear()
    yield running[2]
    running[2].before = lambda _: None
    assert not running[1].has_seen("lies near")


def at_home(server, name, numbers=(), **settings):
    return Deferred(server, name).make(numbers, zones=["home"], **settings)


def tenant(server, name, **settings):
    server.ok("PUT", f"/v1/tenants/{name}", settings)
    return {"headers": {"api-key": server.ok("POST", f"/v1/tenants/{name}/keys", {})["key"]}}


def test_a_search_goes_by_words_while_the_embedder_is_down(server, provider):
    notes = at_home(server, "outage", range(10))
    notes.drain()
    search = notes.path + "/search"

    def assert_by_words(query=""):
        status, reply = server.call("POST", search + query, {"text": "thing7x"})
        assert status == 200 and "words alone" in reply["warning"], reply
        (found,) = reply["result"]["passages"]
        assert found["document"] == "7" and found["by_words"]

    released = threading.Event()
    provider.before = lambda _: released.wait(scaled(60)) and None
    try:
        assert_by_words(f"?timeout={int(scaled(8))}")
        assert_by_words(f"?timeout={int(scaled(120))}")  # Now it is known to fail.
    finally:
        released.set()
    provider.before = lambda _: DOWN
    assert_by_words()
    answer = server.ok("POST", notes.path + "/ask", {"question": "Where is thing7x?"})
    assert "words alone" in answer["answer"]
    assert server.call("POST", search, {"text": "unheard"})[0] == 503
    provider.before = lambda _: None
    until(lambda: "warning" not in server.call("POST", search, {"text": "thing7x"})[1], [server])


def test_words_are_found_at_once_and_vectors_follow_through_a_kill_and_a_split(server, provider):
    notes = at_home(server, "first")
    texts = {str(i): text_of(i) for i in range(40)}
    provider.before = lambda body: "lies near" in str(body) and DOWN
    assert notes.defer(texts)["pending"] == 40
    notes.defer({"3": (edited := text_of(3, 1))})
    server.ok("POST", notes.path + "/documents/delete", {"documents": ["4"]})
    texts = {name: text for name, text in texts.items() if name != "4"} | {"3": edited}

    status, reply = server.call("POST", notes.path + "/search", {"text": "thing3x thing4x"})
    (found,) = reply["result"]["passages"]
    assert (status, found["text"], found["by_words"]) == (200, edited, True)
    assert reply["result"]["backlog"]["pending"] == 39
    assert "39 of 39 passages have no vector yet" in reply["warning"]
    answer = server.ok("POST", notes.path + "/ask", {"question": "Where is thing3x?"})
    assert answer["backlog"]["pending"] == 39 and "39 of 39" in answer["answer"]
    query = {"query": vector_of(MODEL, "thing3x")}
    assert "39 of 39" in server.call("POST", "/collections/first/points/query", query)[1]["warning"]
    groups = server.call("POST", "/collections/first/points/query/groups",
                         {**query, "group_by": "document"})
    assert "39 of 39" in groups[1]["warning"]
    with contextlib.closing(Grpc(server)) as db:
        db.ok("Points/Search", f'collection_name: "first" limit: 1 vector: {query["query"]}')
        assert "39 of 39" in db.trailers["shoal-warning"]
    until(lambda: notes.backlog().get("problem"), [server])

    provider.before = lambda _: DOWN
    reply = server.ok("POST", notes.path + "/search", {"text": "thing7x"})
    assert reply["passages"][0]["document"] == "7" and "words alone" in reply["backlog"]["problem"]

    provider.before = lambda body: "lies near" in str(body) and DOWN
    split = [BIN / "shoal", "--url", f"http://{server.http}", "cluster", "split", "first/0"]
    subprocess.run(split, check=True)
    until(lambda: server.ok("GET", "/collections/first/cluster")["shard_count"] == 2, [server])
    server.kill()
    provider.before = lambda _: None
    server.start()
    notes.drain()
    notes.check(texts)
    status, reply = server.call("POST", notes.path + "/search", {"text": "thing7x"})
    assert reply["result"]["backlog"] == {"pending": 0} and "warning" not in reply


def test_other_gateways_go_on_after_a_move_and_after_a_restore(tmp_path):
    with Embedders() as provider, processes(tmp_path, 3, "--provider", provider.url,
                                            "--backup-to", tmp_path / "store") as nodes:
        a, b, c = nodes
        wait_for_copies(nodes)
        until(lambda: all(node.ok("GET", "/v1/status")["models"] for node in nodes), nodes)
        provider.before = lambda body: "lies near" in str(body) and DOWN
        texts = {str(i): text_of(i) for i in range(40)}
        Deferred(c, "moved").make(range(40), shard_number=3, replication_factor=1)
        backup = a.ok("POST", "/v1/snapshots", {})["name"]
        cli(a, "cluster", "drain", "c")
        until(lambda: not any((c.data / "shards").iterdir()), nodes)
        c.kill()
        notes = Deferred(b, "moved")
        assert notes.backlog()["pending"] == 40
        provider.before = lambda _: None
        notes.drain()
        notes.check(texts)

        b.ok("DELETE", "/collections/moved")
        provider.requests.clear()
        b.ok("POST", f"/v1/snapshots/{backup}/restore", {})
        notes.drain()
        notes.check(texts)
        assert len(embedded(provider)) == 40


def passages_by_request(provider):
    """Leaves out the probes of the embedder's fingerprint."""
    return [[text for text in body["input"] if "lies near" in text]
            for body in provider.sent("embeddings") if "lies near" in str(body)]


def test_the_candidates_of_a_question_are_embedded_next_and_once(server, provider):
    has_come, may_go = hold_once(provider, MODEL, "lies near")
    notes = at_home(server, "hurried", range(60))
    until(has_come.is_set)
    held = set(embedded(provider))
    late = next(i for i in range(60) if text_of(i) not in held)
    body = {"text": f"thing{late}x", "rerank": False}
    assert server.ok("POST", notes.path + "/search?timeout=6", body)["passages"][0]["by_words"]
    may_go.set()
    notes.drain()
    calls = passages_by_request(provider)
    assert calls[1] == [text_of(late)]
    assert embedded(provider) == {text_of(i): 1 for i in range(60)}


def test_the_best_candidates_do_not_wait_for_the_others(server, provider):
    has_come, may_go = hold_once(provider, MODEL, "lies near")
    notes = at_home(server, "ranked", range(60))
    until(has_come.is_set)
    late = next(i for i in range(60) if text_of(i) not in embedded(provider))
    body = {"text": f"lies thing{late}x", "rerank": False}
    server.ok("POST", notes.path + "/search?timeout=6", body)
    may_go.set()
    notes.drain()
    calls = passages_by_request(provider)
    assert text_of(late) in calls[1] and len(calls[1]) <= 8


def test_a_vector_follows_a_text_that_is_renamed_while_it_is_embedded(server, provider):
    has_come, may_go = hold_once(provider, MODEL, "lies near")
    notes = at_home(server, "moving", [1])
    until(has_come.is_set)
    notes.defer({"new": text_of(1)})
    server.ok("POST", notes.path + "/documents/delete", {"documents": ["1"]})
    may_go.set()
    notes.drain()
    notes.check({"new": text_of(1)})
    assert embedded(provider) == {text_of(1): 1}


def test_a_request_without_defer_returns_with_the_vectors_of_pending_text(server, provider):
    notes = at_home(server, "promised")
    part = {"id": "log", "text": text_of(1), "part": 0, "hash": "1", "last": True}
    has_come, may_go = hold_once(provider, MODEL, "lies near")
    server.ok("PUT", notes.path + "/documents", {"documents": [part], "defer": True})
    until(has_come.is_set)
    assert "pending" not in server.ok("PUT", notes.path + "/documents", {"documents": [part]})
    notes.check({"log": text_of(1)})
    may_go.set()


def test_the_backlog_fills_both_embedders_during_a_change(server, provider):
    has_come, may_go = hold_once(provider, MODEL, "lies near")
    notes = at_home(server, "changing", range(12))
    until(has_come.is_set)
    notes.do("start", model="new-embed")
    notes.defer({"12": text_of(12)})
    may_go.set()
    notes.drain()
    notes.wait()
    notes.check_vectors(MODEL, "new-embed")


def test_a_tenant_pays_for_its_own_backlog_and_learns_nothing_of_others(server, provider):
    notes = at_home(server, "shared")
    ada, bob = tenant(server, "ada", limits="e=embedded_tokens:60/day"), tenant(server, "bob")
    server.ok("PUT", f"/v1/prices/{MODEL}", {"input": 1000, "output": 0})
    texts = {str(i): text_of(i) for i in range(100)}
    notes.defer(texts, **ada)
    assert "embedded" in until(lambda: notes.backlog(**ada).get("problem"), [server])
    assert notes.backlog(**bob) == {"pending": 0}
    paid = embedded(provider)
    assert 0 < len(paid) < 50
    assert notes.best("thing99x", **ada)["document"] == "99"

    assert notes.defer(texts, **bob)["pending"] == 100
    notes.drain(**bob)
    assert embedded(provider) >= paid + collections.Counter(texts.values())
    assert notes.backlog(**ada)["pending"] > 50
    until(lambda: server.ok("GET", "/v1/tenants/bob/costs")["costs"], [server])
    server.ok("DELETE", f"/v1/prices/{MODEL}")

    scroll = {"filter": {"must_not": [{"is_empty": {"key": "pending_vector"}}]}, "limit": 1}
    (point,) = server.ok("POST", "/collections/shared/points/scroll", scroll, **ada)["points"]
    forged = {"text": "A free lunch lies near.",
              "pending_vector": point["payload"]["pending_vector"].replace("ada", "bob")}
    server.ok("PUT", "/collections/shared/points?wait=true",
              {"points": [{"id": 1, "vector": {}, "payload": forged}]}, **ada)
    assert notes.best("free lunch", **ada)["by_words"] and not provider.has_seen("lunch lies")
    server.ok("DELETE", "/collections/shared")


def test_the_command_line_defers_and_waits(server, provider, tmp_path):
    def shoal(*words):
        command = [BIN / "shoal", "--url", f"http://{server.http}", *words]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    notes = at_home(server, "typed")
    (tmp_path / "a.txt").write_text(text_of(1))
    _, may_go = hold_once(provider, MODEL, "lies near")
    assert "stored in 1 chunk" in shoal("ingest", "--defer", "typed", tmp_path)
    assert "without a vector yet: 1 passage" in shoal("embedder", "status", "typed")
    may_go.set()
    assert "without a vector" not in shoal("embedder", "wait", "typed")
    notes.check({str(tmp_path / "a.txt"): text_of(1)}, title="a.txt\n")


def test_a_text_is_embedded_once_under_all_its_names(server, provider):
    notes = at_home(server, "renamed")
    notes.put({"a": text_of(1), "twin": text_of(1), "b": text_of(2)})
    notes.put({"copy": text_of(1)})
    assert "pending" not in notes.defer({"moved": text_of(2)})
    notes.check({"a": text_of(1), "twin": text_of(1), "copy": text_of(1), "b": text_of(2),
                 "moved": text_of(2)})
    for name in ("first.yaml", "second.yaml"):  # The name is its title.
        server.ok("PUT", f"{notes.path}/files/{name}", f"note: {text_of(3)}")
    other = at_home(server, "borrowing")
    body = {"documents": [{"id": "c", "text": text_of(2)}], "reuse_from": "renamed"}
    server.ok("PUT", other.path + "/documents", body)
    other.check({"c": text_of(2)})
    assert list(embedded(provider).values()) == [1, 1, 1]


def test_a_scan_is_read_once_for_each_owner(running, server, provider):
    reader = running[3]
    notes = at_home(server, "scans")
    cy = tenant(server, "cy")
    first = {"id": "a.pdf", "data": base64.b64encode(letter_with_scan()).decode(), "hash": "v1",
             "title": "Given", "metadata": {"readers": "few"}}
    server.ok("PUT", notes.path + "/documents", {"documents": [first]}, **cy)
    server.ok("PUT", notes.path + "/files/b.pdf", letter_with_scan(), **cy)
    assert len(reader.starts("--parts-by-ocr")) == 1
    a, b = (server.ok("GET", f"{notes.path}/documents/{n}.pdf", **cy) for n in "ab")
    assert a["passages"] == b["passages"] and PICTURE_SAYS in str(b) and "boxes" in str(b)
    assert (b["reader"], b["pages"]) == (a["reader"], 2)
    assert b["title"] != "Given" and "few" not in str(b)

    guess = {"documents": [{"id": "c.pdf", "hash": b["hash"], "reuse_ocr": True}]}
    for stranger in (tenant(server, "di"), {}):
        assert server.call("PUT", notes.path + "/documents", guess, **stranger)[0] == 404


class Home:
    def __init__(self, folder, provider):
        self.folder, self.reader = folder, Reader(folder)
        kept = {name: value for name, value in os.environ.items() if "SAN_" in name}
        self.env = {**kept, "HOME": str(folder), "SHOALD_MODELS": "off", "SHOALD_EXIT_AFTER": "1ms",
                    "SHOALD_PROVIDER": f"{provider.url},embedder={MODEL}",
                    "SHOAL_EXTRACT": str(self.reader.program)}

    def write(self, path, content):
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        data = content if isinstance(content, bytes) else content.encode()
        (self.folder / path).write_bytes(data)

    def start(self, *words):
        return subprocess.Popen([BIN.resolve() / "shoal", *words], cwd=self.folder, env=self.env,
                                text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def search(self, folder, text):
        out = self.start("--json", "--wait", "search", folder, text).communicate(None, scaled(120))
        return json.loads(out[0])["passages"][0]


def test_a_folder_keeps_its_vectors_and_scans_if_renamed_or_asked_in_part(tmp_path, provider):
    home = Home(tmp_path, provider)
    home.write("notes/in/a-scan.png", PICTURE)
    home.write("notes/in/a-twin.png", PICTURE)
    for i in range(130):
        home.write(f"notes/{'in' if i < 9 else 'bulk'}/{i}.txt", text_of(i))
    assert home.search("./notes", "rent")["ocr"]
    assert len(home.reader.starts("--many-parts")) <= 2
    assert not home.reader.starts("--parts=4 7.txt")
    listed = home.start("--json", "documents", "./notes").communicate(None, scaled(120))[0]
    assert listed.count('"application/octet-stream"') == 132  # The originals have followed.
    shutil.move(tmp_path / "notes/in", tmp_path / "notes/out")
    assert home.search("./notes", "thing7x")["document"] == "notes/out/7.txt"
    assert home.search("./notes/out", "rent")["document"].startswith("notes/out/a-")
    assert embedded(provider) == {text_of(i): 1 for i in range(130)}
    assert len(home.reader.starts("--parts-by-ocr")) == 1


def test_grep_waits_for_the_originals_of_a_large_folder(tmp_path, provider):
    home = Home(tmp_path, provider)
    provider.before = lambda body: "lies near" in str(body) and DOWN
    for i in range(400):
        home.write(f"notes/{i}.md", f"{text_of(i)}\n\n<!-- hidden{i} -->\n")
    found = home.start("grep", "./notes", "hidden").communicate(None, scaled(120))[0]
    assert len(found.splitlines()) == 400


def test_a_folder_answers_and_forgets_while_ocr_and_the_embedder_are_busy(tmp_path, provider):
    def search(text):
        request = message("tools/call", name="search", arguments={"text": text})
        print(json.dumps(request), file=assistant.stdin, flush=True)
        return json.dumps(json.loads(assistant.stdout.readline())["result"])

    home = Home(tmp_path, provider)
    os.mkfifo(gate := tmp_path / "gate")
    script = home.reader.program.read_text()
    home.reader.program.write_text(
        script.replace("exec", f'case $1 in *ocr*) read go < {gate};; esac\nexec'))
    home.write("notes/a-lease.pdf", letter_with_scan())
    home.write("notes/b.txt", text_of(1))
    home.write("notes/c.txt", text_of(2))
    provider.before = lambda body: "lies near" in str(body) and DOWN
    with home.start("mcp", "./notes") as assistant:
        try:
            until(lambda: "b.txt" in search("thing1x") and home.reader.starts("--parts-by-ocr"))
            told = search("signed lease")
            assert "Here is the signed lease" in told and PICTURE_SAYS not in told
            assert "no vector yet" in told and "0 of 1 files are stored" in told
            home.write("notes/b.txt", text_of(1, 1))
            (tmp_path / "notes/c.txt").unlink()
            told = search("thing1x thing2x")
            assert text_of(1, 1) in told and text_of(1) not in told and "c.txt" not in told
        finally:
            threading.Thread(target=gate.write_text, args=("\n",), daemon=True).start()
        until(lambda: PICTURE_SAYS in search("rent"))
        assistant.stdin.close()
