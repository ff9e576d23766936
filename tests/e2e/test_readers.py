"""Readers of points and documents, and tokens with a filter. test_readers_proof.py has the rest."""

import contextlib
import random
import uuid

import pytest
from disk import find_file
from grpc_calls import Grpc
from provider import Provider
from shoald import Shoald, processes, rounds
from test_access import OPERATOR, SECRET, VECTORS, shoal, token

ADMIN = OPERATOR["api-key"]
SALES, BOARD = ["group:sales"], ["group:board"]


@pytest.fixture(scope="module")
def provider():
    with Provider() as running:
        yield running


@pytest.fixture(scope="module")
def server(tmp_path_factory, provider):
    with Shoald(tmp_path_factory.mktemp("readers") / "a", args=[
            "--api-key", ADMIN, "--read-only-api-key", "looks", "--provider", provider.url,
            "--header-max", "80KiB"]) as s:
        s.ok("PUT", "/v1/tenants/acme", headers=OPERATOR)
        yield s


class Client:
    def __init__(self, server, name=None, key=ADMIN):
        self.server, self.name, self.key = server, name or uuid.uuid4().hex, key

    def call(self, method, path, body=None, **headers):
        root = "" if path.startswith(("/points", "/index", "/snapshots", "?")) else "/v1"
        return self.server.call(method, f"{root}/collections/{self.name}{path}", body,
                                headers={"api-key": self.key, **headers})

    def ok(self, *request, **headers):
        status, reply = self.call(*request, **headers)
        assert status == 200, reply
        return reply["result"]

    def person(self, names, access="rw", **grant):
        grants = [{"collection": self.name, "access": access, **grant}]
        return Client(self.server, self.name, token({"access": grants, "readers": names}))

    def tenant(self, **wanted):
        made = self.server.ok("POST", "/v1/tenants/acme/keys", wanted, headers=OPERATOR)
        return Client(self.server, self.name, made["key"])

    def upsert(self, *payloads, first=0, **headers):
        points = [{"id": i, "vector": [i, 1], "payload": p} for i, p in enumerate(payloads, first)]
        return self.call("PUT", "/points?wait=true", {"points": points}, **headers)[0]

    def points(self):
        return self.ok("POST", "/points/scroll", {"limit": 5000})["points"]

    def ids(self):
        return [p["id"] for p in self.points()]

    def texts(self):
        return sorted(p["payload"]["text"] for p in self.points())

    def put(self, text, name="a", **more):
        document = {"id": name, "text": text, **more}
        return self.call("PUT", "/documents", {"documents": [document]})[0]

    def set_readers(self, readers, *names):
        body = {"documents": names or ["a"], "readers": readers}
        return self.ok("POST", "/documents/readers", body)["changed"]


@pytest.fixture
def points(server):
    client = Client(server)
    client.ok("PUT", "?timeout=60", VECTORS)
    return client


@pytest.fixture
def docs(server):
    client = Client(server)
    client.ok("PUT", "", {"embedder": "word-embed", "shard_number": 2})
    return client


def test_who_reads_which_points(points):
    assert points.upsert({"readers": ["x"]}) == 200
    assert points.ok("GET", "?timeout=60")["payload_schema"] == {}
    lists = (SALES, BOARD + SALES, BOARD, [], ["user:sales"])
    assert points.upsert(*({"_readers": names} for names in lists), first=1) == 200
    assert "_readers" in points.ok("GET", "?timeout=60")["payload_schema"]
    assert points.person(SALES).ids() == [0, 1, 2]
    assert points.person(SALES + BOARD).ids() == [0, 1, 2, 3]
    assert points.person(["user:sales"]).ids() == [0, 5]
    assert points.person(["user:group:sales"]).ids() == points.person([]).ids() == [0]
    assert points.tenant(access="write", all_points=True).ids() == [0]
    assert points.tenant(access="manage", all_points=True).ids() == points.ids() == list(range(6))
    assert Client(points.server, points.name, "looks").ids() == points.ids()


def test_odd_readers_name_nobody(points):
    odd = ("sales", "", ["sales"], ["user:"], [7], [None], [[]], {}, False)
    assert points.upsert({}, {"_readers": SALES}, *({"_readers": value} for value in odd)) == 200
    assert tuple(p["payload"]["_readers"] for p in points.points()[2:]) == odd
    assert points.person(["user:sales", *SALES]).ids() == [0, 1]
    for value in odd:
        assert points.person(value).ids() == [0]
    assert Client(points.server, points.name, token({"access": "m", "readers": ["sales"]})
                  ).ids() == points.ids()
    edit = {"payload": {"_readers": ["ada"]}, "points": [2]}
    assert "names nobody" in points.call("POST", "/points/payload", edit)[1]["warning"]
    for value in ("group:a", [f"group:{i}" for i in range(1001)]):
        assert points.person(value).call("POST", "/points/count", {})[0] == 401
    for claims in ({"readers": SALES}, {"readers": ["sales"]}, {"readers": None},
                   {"access": "r", "readers": ["user:a", "sales"]},
                   {"access": "r", "readers": ["user:a", "user:b"]}):
        assert Client(points.server, points.name, token(claims)).call("GET", "/points/0")[0] == 401
    edit = {"keys": ["_readers[]"], "points": [0]}
    assert points.call("POST", "/points/payload/delete", edit)[0] == 422


def test_a_thousand_groups_pass_every_port(points):
    names = [f"group:{uuid.UUID(int=i)}" for i in range(1000)]
    assert points.upsert({"_readers": names[-1:]}, {"_readers": BOARD}) == 200
    ada = points.person(["user:ada", *names])
    assert ada.ids() == [0]
    with contextlib.closing(Grpc(ada.server, ada.key)) as client:
        assert client.ok("Points/Count", f'collection_name: "{ada.name}"').result.count == 1
    for url in (ada.server.nng.replace("tcp:", "shoal:"), f"http://{ada.server.http}"):
        code, said = shoal(url, ada.key, "--vector", "1,0", "search", ada.name)
        assert code == 0 and "board" not in said, said


def test_a_writer_changes_only_what_it_reads(points, docs):
    assert points.upsert({"_readers": BOARD}, {"_readers": SALES}) == 200
    ada = points.person(["user:ada", *SALES])
    assert ada.upsert({}) == 409
    ada.ok("POST", "/points/payload/clear?wait=true", {"points": [0, 1]})
    ada.ok("POST", "/points/delete?wait=true", {"filter": {}})
    assert [p["payload"] for p in points.points()] == [{"_readers": BOARD}]
    ada.ok("PUT", "/index", {"field_name": "a", "field_schema": "keyword"})
    for i, writer in enumerate((ada, points.person(["user:bob"])), 7):
        assert writer.upsert({}, first=i, **{"Idempotency-Key": "same"}) == 200
    assert points.ids() == [0, 7, 8]

    ada = docs.person(SALES)
    assert docs.put("Secret.", readers=BOARD) == 200
    assert ada.put("Mine.") == 409
    assert ada.set_readers(SALES) == 0
    assert ada.ok("POST", "/documents/delete", {"documents": ["a"]}) == {"deleted": 0}
    assert ada.put("Mine.", "b", readers=BOARD) == 403
    assert ada.put("Long. " * 900, "b", readers=SALES) == ada.put("Mine.", "b") == 200
    assert docs.texts() == ["Mine.", "Secret."]
    assert ada.call("GET", "/embedder")[0] == 403


def test_storing_again_keeps_the_readers(docs):
    assert docs.put("One. " * 900, readers=BOARD) == docs.put("Two.") == 200
    docs.ok("PUT", "/files/a", b"Three.")
    assert (docs.person(SALES).texts(), docs.person(BOARD).texts()) == ([], ["Three."])
    assert docs.ok("GET", "/documents")["documents"][0]["readers"] == BOARD
    assert docs.put("Four.", readers=[]) == 200
    assert (docs.person(BOARD).texts(), docs.ok("GET", "/documents/a")["readers"]) == ([], [])
    assert docs.put("Five.", readers="everybody") == 200
    assert docs.person([]).texts() == ["Five."]


def test_a_change_of_readers_reaches_all_parts_and_embeds_nothing(docs, provider):
    def put_parts(**more):
        for part, text in enumerate(texts):
            assert docs.put(text, part=part, last=part == 2, hash="h", **more) == 200
            more = {}

    def seen():
        return docs.person(SALES).texts(), docs.person(BOARD).texts()

    texts = ["Alpha.", "Beta.", "Gamma."]
    put_parts(readers=SALES)
    provider.requests.clear()
    assert seen() == (texts, [])
    assert docs.set_readers(BOARD, "a", "a", *map(str, range(40))) == 1
    assert seen() == ([], texts)
    put_parts()
    assert seen() == ([], texts)
    put_parts(readers=SALES)
    assert seen() == (texts, [])
    assert docs.put("Beta.", part=1, hash="h", readers=BOARD) == 409
    assert docs.set_readers("everybody") == 1
    assert seen() == (texts, texts)
    assert not provider.sent("embeddings")


def test_readers_hold_within_a_tenant(docs):
    owner = docs.person(SALES + BOARD, payload={"tenant": "acme"})
    assert owner.put("Ours.", readers=SALES) == owner.put("Secret.", "b", readers=BOARD) == 200
    assert docs.put("Theirs.", readers=SALES) == 200
    assert docs.person(SALES, payload={"tenant": "acme"}).texts() == ["Ours."]
    assert docs.person(SALES).texts() == ["Theirs."]
    assert docs.person(SALES).call("GET", "/documents?tenant=acme")[0] == 403
    of_both = docs.person(SALES, "r", payload={"tenant": ["acme", "zeta"]})
    listed = of_both.ok("GET", "/documents?tenant=acme")["documents"]
    assert [d["id"] for d in listed] == ["a"]


def test_cached_rows_and_statistics_follow_a_change(points):
    def best(client):
        found = client.ok("POST", "/points/query", {"query": {"text": "w1"}, "using": "t"})
        return [(p["id"], p["score"]) for p in found["points"]]

    points.ok("PUT", "/index?wait=true", {
        "field_name": "t", "field_schema": {"type": "text", "scoring": True}})
    points.upsert(*({"t": f"w{i % 400}" + " more" * (i % 11), "_readers": SALES if i % 9 else BOARD}
                    for i in range(1500)))
    points.ok("POST", "/optimize")
    ada = points.person(["user:ada", *SALES])
    assert best(ada) == best(ada) != best(points)
    points.ok("POST", "/points/payload", {"payload": {"_readers": BOARD}, "points": [1, 2]})
    seen = best(ada)
    hidden = {"must": [{"key": "_readers", "match": {"any": BOARD}}]}
    points.ok("POST", "/points/delete?wait=true", {"filter": hidden})
    assert seen == best(points)


def test_cached_bitmaps_of_a_large_shard_follow_a_change(server):
    def nearest(client):
        query = {"query": vectors[0], "limit": 50}
        replies = [client.ok("POST", "/points/query", query)["points"] for _ in range(3)]
        assert replies[0] == replies[1] == replies[2]
        return [p["id"] for p in replies[0]]

    admin = Client(server)
    admin.ok("PUT", "?timeout=60", {"vectors": {"size": 32, "distance": "Euclid"},
                                    "shard_number": 1})
    ids = list(range(17000))
    vectors = [list(random.Random(i).randbytes(32)) for i in ids]
    admin.ok("PUT", "/points", {"batch": {"ids": ids, "vectors": vectors, "payloads": [
        {"_readers": BOARD if i % 2 else SALES} for i in ids]}})
    admin.ok("POST", "/optimize")
    ada, bob = admin.person(SALES), admin.person(BOARD)
    assert [{i % 2 for i in nearest(caller)} for caller in (bob, ada)] == [{1}, {0}]
    for point, readers in enumerate((BOARD, SALES)):  # Each still reads as many points.
        admin.ok("POST", "/points/payload", {"payload": {"_readers": readers}, "points": [point]})
    assert 0 not in nearest(ada) and nearest(bob)[0] == 0


def test_a_snapshot_keeps_the_readers(points):
    assert points.upsert({}, {"_readers": BOARD}) == 200
    name = points.ok("POST", "/snapshots?wait=true")["name"]
    copy = Client(points.server)
    copy.ok("PUT", "/snapshots/recover?wait=true",
            {"location": find_file(points.server.data, name).as_uri()})
    assert copy.person(SALES).ids() == [0]


def test_a_token_with_a_filter_or_a_list(docs):
    for name in ("in.csv", "out.csv"):
        docs.ok("PUT", f"/files/{name}", f"item,{name[:-4]}put\nrope,3\nsail,4\n")
    inside = {"must": [{"key": "document", "match": {"prefix": "in"}}]}
    for grant in ({"filter": inside}, {"payload": {"document": ["in.csv", "other"]}}):
        ada = docs.person([], "r", **grant)
        assert [d["id"] for d in ada.ok("GET", "/documents")["documents"]] == ["in.csv"]
        for route in ("files", "documents"):
            assert [ada.call("GET", f"/{route}/{n}.csv")[0] for n in ("in", "out")] == [200, 404]
        tables = str(ada.ok("POST", "/tables", {}))
        assert "input" in tables and "output" not in tables
        assert ada.ok("GET", "?timeout=60")["points_count"] == 1
        assert docs.person([], "rw", **grant).call("GET", "/documents")[0] == 401
    for odd in (None, 7, {"musst": []}):
        assert docs.person([], "r", filter=odd).call("GET", "/documents")[0] == 401


@pytest.mark.skipif(rounds(True, False), reason="a cluster waits 10 s for its first readers")
def test_a_change_holds_at_once_at_every_gateway(tmp_path):
    with processes(tmp_path, 3, "--api-key", ADMIN, "--cluster-secret", SECRET) as nodes:
        admin = Client(nodes[0])
        admin.ok("PUT", "?timeout=60", {**VECTORS, "replication_factor": 3})
        for node in nodes:
            node.session.is_shared = False
        for turn in range(60):
            assert admin.upsert({"_readers": SALES if turn % 2 else BOARD}) == 200
            for node in nodes[::-1]:
                assert Client(node, admin.name).person(SALES).ids() == [0] * (turn % 2)
