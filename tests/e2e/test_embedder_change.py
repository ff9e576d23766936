"""A collection changes its embedder while it serves. The embedders are those of a mock provider."""

import contextlib
import itertools
import math
import subprocess
import threading
import zlib

import pytest
from disk import find_file
from provider import Provider, whole, words_of
from shoald import BIN, Beside, Shoald, link_models, rounds, until
from shoald import MODELS as REAL_MODELS

DIMS = {"old-embed": 96, "new-embed": 160, "twin-embed": 96}
STANDBY = "standby-embedder"


def vector_of(model, text):
    vector = [0.001] * DIMS[model]
    for word in words_of(text):
        for salt in "abc":
            vector[zlib.crc32(f"{word}{salt}{model}{word}".encode()) // 5 % len(vector)] += 1
    length = math.hypot(*vector)
    return [x / length for x in vector]


class Embedders(Provider):
    """`before` is called with each request for vectors, and may return another reply."""

    def __init__(self):
        super().__init__(DIMS)
        self.before = lambda _: None

    def embeddings(self, body):
        data = [
            {"index": i, "embedding": vector_of(body["model"], text)}
            for i, text in enumerate(body["input"])
        ]
        return self.before(body) or whole(200, {"data": data})


def text_of(number, edition=0):
    return f"thing{number}x lies near place{number}e{edition}"


class Notes:
    """One collection through one gateway."""

    def __init__(self, server, name):
        self.server, self.name, self.path = server, name, f"/v1/collections/{name}"

    def make(self, count, model="old-embed", **settings):
        self.server.ok("PUT", self.path, {"embedder": model, **settings})
        self.put({str(i): text_of(i) for i in range(count)})
        return self

    def put(self, texts, **more):
        documents = [{"id": name, "text": text} for name, text in texts.items()]
        return self.server.ok("PUT", self.path + "/documents", {"documents": documents}, **more)

    def step(self, action, **more):
        return self.server.call("POST", self.path + "/embedder", {"action": action, **more})

    def do(self, action, **more):
        assert self.step(action, **more)[0] == 200, self.step(action, **more)

    def status(self):
        return self.server.ok("GET", self.path + "/embedder")

    def wait(self):
        until(lambda: self.status()["missing"] == 0, [self.server])

    def best(self, text, **more):
        body = {"text": text, "limit": 1, "rerank": False}
        return self.server.ok("POST", self.path + "/search", body, **more)["passages"][0]

    def points(self, vectors):
        path = f"/collections/{self.name}/points/scroll?consistency=all"
        return self.server.ok("POST", path, {"limit": 9999, "with_vector": vectors})["points"]

    def check_vectors(self, active, standby):
        for point in self.points(["", STANDBY]):
            for name, model in (("", active), (STANDBY, standby)):
                wanted = vector_of(model, point["payload"]["text"])
                assert point["vector"][name] == pytest.approx(wanted, abs=1e-5)


def refused(reply, status, words):
    assert reply[0] == status and words in str(reply[1]), reply


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with Embedders() as provider:
        args = ["--provider", provider.url]
        with Shoald(tmp_path_factory.mktemp("embedders") / "a", args=args) as server:
            yield provider, server


@pytest.fixture
def provider(running):
    yield running[0]
    running[0].before = lambda _: None


@pytest.fixture
def server(running):
    return running[1]


def test_a_request_may_use_the_standby_once_it_has_all_vectors(provider, server):
    def send(route, embedder):
        body = {"question" if route == "ask" else "text": "thing3x lies", "embedder": embedder}
        return server.call("POST", f"{notes.path}/{route}", body)

    def hold(body):
        if body["model"] == "new-embed" and any("place" in text for text in body["input"]):
            released.wait()

    notes = Notes(server, "tried").make(5, shard_number=2)
    refused(send("search", "new-embed"), 400, "its embedder is old-embed, and its standby is none")
    released = threading.Event()
    provider.before = hold
    try:
        notes.do("start", model="new-embed")
        for route in "search", "context", "ask":
            refused(send(route, "new-embed"), 409, "5 passages have no vector of new-embed")
    finally:
        released.set()
    notes.wait()
    refused(send("search", "twin-embed"), 400, "its standby is new-embed")
    names = {"old-embed": "old-embed", "new-embed": "new-embed", "standby": "new-embed"}
    for route, (name, model) in itertools.product(("search", "context", "ask"), names.items()):
        best = send(route, name)[1]["result"]["passages"][0]
        cosine = math.sumprod(vector_of(model, "thing3x lies"), vector_of(model, text_of(3)))
        assert best["document"] == "3" and best["score"] == pytest.approx(cosine, abs=1e-5)
    assert notes.status()["embedder"] == "old-embed"


def test_the_command_line_changes_the_embedder_and_goes_back(server):
    def shoal(*words):
        command = [BIN / "shoal", "--url", f"http://{server.http}", "embedder", *words]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        return done.stdout + done.stderr

    notes = Notes(server, "whole").make(70, shard_number=2)
    server.ok("PUT", notes.path + "/files/a.txt", text_of(999).encode())
    assert "has one embedder" in shoal("switch", "whole")
    assert "already" in shoal("start", "whole", "old-embed")
    assert "the standby is new-embed" in shoal("start", "whole", "new-embed")
    assert "under way" in shoal("start", "whole", "twin-embed")
    assert "71 of 71 points have both" in shoal("wait", "whole")
    assert "not switched yet" in shoal("finish", "whole")
    for verb, model in (("switch", "new"), ("rollback", "old"), ("switch", "new")):
        assert f"searches use {model}-embed" in shoal(verb, "whole")
        assert f"searches use {model}-embed" in shoal(verb, "whole")
        size = DIMS[f"{model}-embed"]
        assert notes.best(text_of(7))["score"] > 0.999
        assert {len(point["vector"]) for point in notes.points(True)} == {size}
        assert server.ok("GET", "/collections/whole")["config"]["params"]["vectors"]["size"] == size
    assert "roll it back first" in shoal("cancel", "whole")
    assert shoal("finish", "whole") == "steady: searches use new-embed\n"
    assert server.call("GET", notes.path + "/files/a.txt") == (200, text_of(999))
    assert notes.put({"7": text_of(7)})["tokens"] == 0  # Its vector is still used again.


def change_while_busy(notes, searcher, writer):
    """Each of the three may use another gateway. The collection has 40 documents."""
    wanted = {str(i): text_of(i) for i in range(40)}
    failures, searched = [], []

    def keep_on(work):
        try:
            for turn in itertools.takewhile(lambda _: not beside.stop.is_set(), itertools.count()):
                work(turn)
        except Exception as failure:  # noqa: BLE001 -- The test's own thread reports it.
            failures.append(failure)

    def search(turn):
        best = searcher.best(text_of(turn % 20))
        assert best["document"] == str(turn % 20) and best["score"] > 0.999, best
        searched.append(turn)

    def write(turn):
        name = str(20 + turn * 7 % 30)
        if turn % 4 == 3:
            writer.server.ok("POST", notes.path + "/documents/delete", {"documents": [name]})
            wanted.pop(name, None)
        else:
            wanted[name] = text_of(name, turn)
            writer.put({name: wanted[name]})

    models = ["old-embed", *["twin-embed", "old-embed", "new-embed"] * rounds(1, 10)]
    threads = [threading.Thread(target=keep_on, args=(work,)) for work in (search, write)]
    beside = Beside(*threads)
    with beside:
        for model in models[1:]:
            notes.do("finish")
            notes.do("start", model=model)
            notes.wait()
            for action in ("switch", "rollback", "switch"):
                notes.do(action)
    assert searched and not failures
    assert {p["payload"]["document"]: p["payload"]["text"] for p in notes.points(False)} == wanted
    notes.check_vectors(models[-1], models[-2])


def test_searches_and_writes_go_on_through_many_changes(server):
    notes = Notes(server, "busy").make(40, shard_number=2)
    change_while_busy(notes, notes, notes)


@pytest.mark.skipif(rounds(True, False), reason="four processes take seconds of a core")
def test_replicas_in_a_zone_change_their_embedder(tmp_path):
    """Nodes a, b and c are at home. Both providers have all models, and d is in the cloud."""
    with contextlib.ExitStack() as running:
        near, far = running.enter_context(Embedders()), running.enter_context(Embedders())
        providers = f"{far.url},name=far,zone=cloud {near.url},name=near,zone=home"

        def start(name, zone, **more):
            args = ["--zone", zone, "--provider", providers]
            return running.enter_context(Shoald(tmp_path / name, name=name, args=args, **more))

        a = start("a", "home")
        b, c, d = (start(name, zone, roles="gateway,node", join=a.nng)
                   for name, zone in (("b", "home"), ("c", "home"), ("d", "cloud")))
        notes = Notes(a, "kept").make(40, shard_number=3, replication_factor=3, zones=["home"])
        refused(Notes(d, "kept").step("start", model="new-embed"), 403, "[home]")
        change_while_busy(notes, Notes(b, "kept"), Notes(c, "kept"))

        c.end()  # It sleeps through a whole change, and the beginning of the next.
        for model in ("twin-embed", "old-embed"):
            notes.do("finish")
            notes.do("start", model=model)
            notes.wait()
            notes.do("switch")
            notes.put({model: text_of(len(model))})
        c.start()
        until(lambda: c.ok("GET", "/collections/kept")["status"] == "green", [c])
        b.end()
        late = Notes(c, "kept")
        late.put({"late": text_of(77)})
        assert late.best(text_of(77))["score"] > 0.999
        late.check_vectors("old-embed", "twin-embed")
        assert near.has_seen("thing77x") and not far.has_seen("thing")


def hold_once(provider, model, word):
    """The next request with the word waits until the second event is set."""
    has_come, may_go = threading.Event(), threading.Event()

    def before(body):
        if body["model"] == model and word in str(body) and not has_come.is_set():
            has_come.set()
            may_go.wait(60)

    provider.before = before
    return has_come, may_go


@pytest.mark.parametrize("request_kind", ["write", "search"])
def test_a_request_that_began_before_the_change_ends_with_the_new_embedder(
    server, provider, request_kind
):
    notes = Notes(server, "late_" + request_kind).make(2)
    if request_kind == "search":
        notes.put({"late": text_of(77)})
    has_come, may_go = hold_once(provider, "old-embed", "thing77x")
    results = []
    work = {
        "write": lambda: notes.put({"late": text_of(77)}),
        "search": lambda: results.append(notes.best(text_of(77))["score"]),
    }
    with Beside(threading.Thread(target=work[request_kind])):
        until(has_come.is_set)
        for model in ("new-embed", "twin-embed"):  # The twin gets the first one's space again.
            notes.do("start", model=model)
            notes.wait()
            notes.do("switch")
            notes.do("finish")
        may_go.set()
    assert results == ([] if request_kind == "write" else [pytest.approx(1, abs=1e-4)])
    assert notes.best(text_of(77))["score"] > 0.999


def test_the_background_leaves_a_document_that_was_replaced_meanwhile(server, provider):
    notes = Notes(server, "raced").make(5)
    has_come, may_go = hold_once(provider, "new-embed", "thing3x")
    notes.do("start", model="new-embed")
    until(has_come.is_set)
    refused(notes.step("switch"), 409, "would miss 5 points")
    notes.put({"3": text_of(3, 1)})
    server.ok("POST", notes.path + "/documents/delete", {"documents": ["4"]})
    may_go.set()
    notes.wait()
    assert notes.status()["done"] == 4
    notes.check_vectors("old-embed", "new-embed")


def test_the_vectors_of_an_earlier_change_do_not_count_as_progress(server, provider):
    notes = Notes(server, "again").make(8, shard_number=4)
    for turn in range(rounds(4, 20)):
        model = ("twin-embed", "old-embed")[turn % 2]
        _, may_go = hold_once(provider, model, "lies near")
        notes.do("start", model=model)
        status = notes.status()
        may_go.set()
        assert (status["state"], status["done"], status["missing"]) == ("filling", 0, 8)
        notes.wait()
        notes.do("switch")
        notes.do("finish")


def test_points_that_cannot_be_embedded_are_named_and_hold_up_no_others(server, provider):
    notes = Notes(server, "odd").make(5)
    points = [{"id": 1, "vector": vector_of("old-embed", "picture")}]
    server.ok("PUT", "/collections/odd/points?wait=true", {"points": points})
    too_long = whole(400, {"error": {"message": "too many tokens"}})
    provider.before = lambda body: "new-embed" in str(body) and "thing2x" in str(body) and too_long
    notes.do("start", model="new-embed", query_prefix="ask: ", passage_prefix="tell: ")
    until(lambda: notes.status()["problem"], [server])
    status = notes.status()
    assert (status["done"], status["missing"], status["without_text"]) == (4, 1, 1)
    assert "too many tokens" in status["problem"]
    body = {"documents": [{"id": "x", "text": text_of(2)}]}
    refused(server.call("PUT", notes.path + "/documents", body), 400, "need both embedders")
    refused(notes.step("switch"), 409, "would miss 2 points")
    notes.do("switch", force=True)
    provider.before = lambda _: None
    notes.wait()
    assert notes.best("thing2x")["document"] == "2"
    assert provider.has_seen("tell: thing2x") and provider.has_seen("ask: thing2x")
    query = {"query": {"text": "thing2x", "model": "old-embed"}}
    refused(server.call("POST", "/collections/odd/points/query", query), 400, "standby")


def test_searches_are_not_moved_to_an_embedder_that_is_gone_or_changed(server, provider):
    notes = Notes(server, "gone").make(2)
    notes.do("start", model="new-embed")
    notes.wait()
    notes.do("switch")
    gone = whole(404, {"error": {"message": "no such model"}})
    for fault, cause in [
        (lambda _: gone, "old-embed does not answer"),
        (lambda body: provider.embeddings({**body, "model": "twin-embed"}), "no longer the model"),
    ]:
        provider.before = lambda body, fault=fault: body["model"] == "old-embed" and fault(body)
        assert cause in notes.status()["problem"]
        status, body = notes.step("rollback", force=True)
        assert status >= 400 and cause in str(body), body
        assert notes.best(text_of(1))["score"] > 0.999
    provider.before = lambda _: None
    assert notes.status()["problem"] is None
    notes.do("rollback")


def test_tenants_keep_their_documents_and_cannot_change_the_embedder(server):
    notes = Notes(server, "shared").make(1)
    keys = {}
    for name in ("ada", "bob"):
        server.ok("PUT", f"/v1/tenants/{name}", {})
        keys[name] = {"api-key": server.ok("POST", f"/v1/tenants/{name}/keys", {})["key"]}
    notes.put({"mine": text_of(11)}, headers=keys["ada"])
    notes.do("start", model="new-embed")
    notes.put({"mine": text_of(12)}, headers=keys["bob"])
    reply = server.call("POST", notes.path + "/embedder", {"action": "cancel"}, headers=keys["ada"])
    assert reply[0] == 403
    notes.wait()
    notes.do("switch")
    notes.check_vectors("new-embed", "old-embed")
    assert notes.best(text_of(12), headers=keys["ada"])["text"] == text_of(11)


def test_a_change_goes_on_after_a_kill_and_in_a_snapshot(server, provider):
    notes = Notes(server, "killed").make(70)
    has_come, may_go = hold_once(provider, "new-embed", "thing50x")
    notes.do("start", model="new-embed")
    until(has_come.is_set)
    name = server.ok("POST", "/collections/killed/snapshots")["name"]
    location = f"file://{find_file(server.data, name)}"
    server.kill()
    may_go.set()
    server.start()
    server.ok("PUT", "/collections/copy/snapshots/recover", {"location": location})
    for each in (notes, Notes(server, "copy")):
        each.wait()
        each.do("switch")
        each.put({"later": text_of(88)})
        each.check_vectors("new-embed", "old-embed")
    server.kill()
    server.start()
    assert notes.status()["state"] == "switched" and notes.best(text_of(50))["score"] > 0.999


@pytest.mark.skipif(rounds(True, False), reason="a turn takes ten seconds to lapse")
def test_another_gateway_takes_over(tmp_path, provider):
    args = ["--provider", provider.url]
    with (
        Shoald(tmp_path / "n", roles="node,catalog") as node,
        Shoald(tmp_path / "a", roles="gateway", join=node.nng, args=args) as first,
    ):
        notes = Notes(first, "notes").make(70, shard_number=2)
        has_come, may_go = hold_once(provider, "new-embed", "thing50x")
        notes.do("start", model="new-embed")
        until(has_come.is_set)
        first.kill()
        may_go.set()
        with Shoald(tmp_path / "b", roles="gateway", join=node.nng, args=args) as second:
            notes = Notes(second, "notes")
            notes.wait()
            notes.do("switch")
            notes.check_vectors("new-embed", "old-embed")


@pytest.mark.skipif(not REAL_MODELS.is_dir(), reason="needs the default embedder")
def test_a_passage_too_long_for_the_new_embedder_gets_the_vector_of_an_ingest(tmp_path, provider):
    models = link_models(tmp_path / "models", ["embedder"])
    args = ["--provider", provider.url, "--models", models]
    with Shoald(tmp_path / "a", args=args, roles="gateway,node,catalog,generator") as server:
        text = " ".join(f"q{zlib.crc32(bytes([i])):x}z" for i in range(60))
        notes = Notes(server, "long").make(1)
        notes.put({"before": text})
        notes.do("start", model="all-minilm-l6-v2")
        notes.wait()
        notes.put({"after": text})
        vectors = {}
        for point in notes.points([STANDBY]):
            vectors.setdefault(point["payload"]["text"], []).append(point["vector"][STANDBY])
        del vectors[text_of(0)]
        assert vectors and notes.status()["truncated"] == 0
        for filled, ingested in vectors.values():
            assert filled == pytest.approx(ingested, abs=0.01)


def test_a_gateway_outside_the_zones_records_no_problem(tmp_path, provider):
    def process(zone, **more):
        args = ["--zone", zone, "--provider", f"{provider.url},name={zone},zone={zone}"]
        return Shoald(tmp_path / zone, name=zone, args=args, **more)

    with process("eu") as eu, process("us", roles="gateway,node", join=eu.nng) as us:
        near = Notes(eu, "near").make(1, zones=["eu"])
        near.do("start", model="new-embed")
        for number in range(5):  # Each of these takes a round of the other gateway.
            far = Notes(us, f"far{number}").make(1, zones=["us"])
            far.do("start", model="new-embed")
            far.wait()
            catalog = find_file(eu.data, "catalog.mdb").read_bytes()
            assert catalog.count(b"must stay in the zones") == 0
