"""What the server does so that no client has to: short filters, creation by the first write, long
lists of hits, and the routes that HTTP's habits expect. The embedder is a mock."""

import subprocess
import uuid
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import cycle
from pathlib import Path
from threading import Event
from typing import Any
from urllib.parse import quote

import pytest
from provider import Provider
from shoald import BIN, Shoald, acting, until

KEY = "k" * 40
OPERATOR = {"api-key": KEY}

type Json = Any


class Client:
    """Sends requests about one collection, whose name is new unless it is given."""

    def __init__(self, server: Shoald, name: str = "", key: str = KEY) -> None:
        self.server, self.name, self.key = server, name or uuid.uuid4().hex, key

    def call(self, method: str, path: str, body: Json = None, root: str = "/v1") -> Json:
        target = f"{root}/collections/{self.name}{path}"
        return self.server.call(method, target, body, headers={"api-key": self.key})

    def ok(self, method: str, path: str, body: Json = None, root: str = "/v1") -> Json:
        status, reply = self.call(method, path, body, root)
        assert status == 200, reply
        return reply["result"]

    def refusal(self, method: str, path: str, body: Json = None, root: str = "/v1") -> str:
        status, reply = self.call(method, path, body, root)
        assert status != 200, reply
        return f"{status} {reply['status']['error']}"

    def exists(self) -> bool:
        return bool(self.ok("GET", "/exists", root="")["exists"])

    def with_key(self, key: str) -> Client:
        return Client(self.server, self.name, key)

    def ids(self, **members: Json) -> str:
        page = self.ok("POST", "/documents/list", members)
        return "".join(sorted(d["id"] for d in page["documents"]))


@pytest.fixture(scope="module")
def model() -> Iterator[Provider]:
    with Provider(["word-embed"]) as running:
        yield running


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, model: Provider) -> Iterator[Shoald]:
    args = ["--provider", f"{model.url},embedder=word-embed", "--api-key", KEY, "--zone", "eu"]
    with Shoald(tmp_path_factory.mktemp("conveniences") / "data", args=args) as running:
        until(lambda: Client(running, "first").call("PUT", "", {})[0] == 200)
        yield running


@pytest.fixture
def new(server: Shoald) -> Iterator[Client]:
    """Its collection does not exist."""
    made = Client(server)
    yield made
    made.call("DELETE", "")


# --- short filters -------------------------------------------------------------------------------

FIELDS: dict[str, Json] = {
    "a": {"author": "Ann", "year": 2020, "tags": ["x", "y"], "at": "2024-01-31T12:00:00Z"},
    "b": {"author": "Bob", "year": 2021.0, "tags": [], "draft": True, "on": "2024-02-01"},
    "c": {"author": None, "year": "2020", "shelf": {"row no": 3}, "key": "k", "a\\b c": 1},
}
FILTERS: list[tuple[Json, str]] = [
    ({"author": "Ann"}, "a"),
    ({"author": "Ann", "year": 2021}, ""),
    ({"year": 2021}, "b"),
    ({"year": 2020.0}, "a"),
    ({"year": "2020"}, "c"),
    ({"year": {"$gte": 2020, "$lt": 2021}}, "a"),
    ({"year": {"$gt": 2020, "$lte": 2021}}, "b"),
    ({"year": {"$gt": None}}, ""),
    ({"year": {"$in": [2021, "2020"]}}, "bc"),
    ({"year": {"$in": []}}, ""),
    ({"author": {"$eq": "Bob"}}, "b"),
    ({"author": {"$ne": "Bob"}}, "ac"),
    ({"author": {"$nin": ["Bob", None]}}, "a"),
    ({"author": None}, "c"),
    ({"tags": "y"}, "a"),
    ({"tags[0]": "y"}, ""),
    ({"tags": None}, "bc"),
    ({"draft": True}, "b"),
    ({"at": "2024-01-31T14:00:00+02:00"}, "a"),
    ({"on": "2024-02-01"}, "b"),
    ({"on": {"$gt": "2024-01-31T23:00:00Z"}}, "b"),
    ({"shelf.row no": 3}, "c"),
    ({'shelf."row no"': 3}, "c"),
    ({"a\\b c": 1}, "c"),
    ({"key": "k"}, "c"),
    ({"$or": [{"author": "Ann"}, {"draft": True}]}, "ab"),
    ({"$or": []}, ""),
    ({"$nor": [{"author": "Ann"}, {"draft": True}]}, "c"),
    ({"$and": [{"year": {"$gte": 2020}}, {"must_not": [{"has_id": []}]}], "tags": None}, "b"),
]
MISTAKES: list[tuple[Json, str]] = [
    ({"must_nt": [{"key": "author", "match": {"value": "Ann"}}]}, 'unknown key "must_nt"'),
    ({"Must": {"key": "author", "match": {"value": "Ann"}}}, 'unknown key "Must"'),
    ({"shuold": []}, 'unknown key "shuold"'),
    ({"must": [], "author": "Ann"}, 'unknown key "author"'),
    ({"key": "author", "is_null": True}, "a condition stands in a clause"),
    ({"has_vector": ""}, "a condition stands in a clause"),
    ({"year": {"$ge": 1}}, "year: $ge: one of $eq"),
    ({"year": {"$gt": 1, "lt": 3}}, "year: lt: one of $eq"),
    ({"year": {"$gt": "soon"}}, "year: $gt: a number is expected"),
    ({"year": {"$in": 1}}, "year: $in: a list is expected"),
    ({"year": {"$nin": [[1]]}}, "year: $nin: a single value is expected"),
    ({"$not": [{"year": 1}]}, "$not: a field is expected, or $and, $or or $nor"),
    ({"$or": {"year": 1}}, "$or: a list of filters is expected"),
    ({"$or": [None]}, "an object is expected"),
    ({"$and": []}, "must have a condition"),
    ({"$nor": []}, "must have a condition"),
    ({"$and": [{"must": []}]}, "must have a condition"),
    ({"author": {"$nin": []}}, "must have a condition"),
]


@pytest.fixture(scope="module")
def books(server: Shoald) -> Client:
    made = Client(server)
    made.ok("PUT", "", {})
    listed = [{"id": id, "text": "A book.", "metadata": fields} for id, fields in FIELDS.items()]
    made.ok("PUT", "/documents", {"documents": listed})
    return made


@pytest.fixture(scope="module")
def points(server: Shoald) -> Client:
    made = Client(server)
    made.ok("PUT", "", {"vectors": {"size": 1, "distance": "Dot"}}, root="")
    listed = [{"id": ord(id), "vector": [1], "payload": fields} for id, fields in FIELDS.items()]
    made.ok("PUT", "/points?wait=true", {"points": listed}, root="")
    return made


def test_short_filters_select_documents_and_points_alike(books: Client, points: Client) -> None:
    for short, expected in FILTERS:
        assert books.ids(filter=short) == expected, short
        hits = books.ok("POST", "/search", {"text": "book", "filter": short})["passages"]
        assert "".join(sorted(hit["document"] for hit in hits)) == expected, short
        found = points.ok("POST", "/points/scroll", {"filter": short}, root="")["points"]
        assert "".join(chr(p["id"]) for p in found) == expected, short
    assert books.ids(filter={"metadata.author": "Ann"}) == "a"


def test_the_command_line_takes_a_short_filter(server: Shoald, new: Client) -> None:
    for tenant in ("ada", "bob"):
        listed = [{"id": f"{tenant}{n}", "text": "A book.", "metadata": {"n": n}} for n in (1, 2)]
        new.with_key(acting(KEY, tenant=tenant)).ok("PUT", "/documents", {"documents": listed})
    url = server.nng.replace("tcp:", "shoal:")
    command = [BIN / "shoal", "search", new.name, "book", "--json", "--url", url]
    options = ["--api-key", KEY, "--tenant", "ada", "--filter", '{"n": 2}']
    done = subprocess.run([*command, *options], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert [id for id in ("ada1", "ada2", "bob1", "bob2") if id in done.stdout] == ["ada2"]


def test_a_mistake_deletes_nothing(books: Client, points: Client) -> None:
    for wrong, said in MISTAKES:
        for refusal in (
            books.refusal("POST", "/documents/delete", {"filter": wrong}),
            points.refusal("POST", "/points/delete?wait=true", {"filter": wrong}, root=""),
        ):
            assert refusal.startswith("400 "), wrong
            assert said in refusal, wrong
    for misspelt in ({"autor": {"$ne": "Ann"}}, {"autor": None}, {"$nor": [{"autor": 1}]}):
        for path in ("/documents/delete", "/documents/list"):
            refusal = books.refusal("POST", path, {"filter": misspelt})
            assert "did you mean `metadata.author`" in refusal
    unused = {"filter": {"shuold": None}}
    assert "$eq" in points.refusal("POST", "/points/delete?wait=true", unused, root="")
    assert books.ids() == "abc"
    assert points.ok("POST", "/points/count", {}, root="")["count"] == len(FIELDS)


def test_the_depth_of_a_short_filter_is_bounded(books: Client) -> None:
    deep: Json = {"author": "Ann"}
    for _ in range(32):
        deep = {"$or": [deep]}
    assert books.ids(filter=deep) == "a"
    assert "deeper than 32" in books.refusal("POST", "/documents/list", {"filter": {"$or": [deep]}})


# --- creation ------------------------------------------------------------------------------------

ONE = {"documents": [{"id": "a", "text": "The harbour opens at six."}]}


def key_of(server: Shoald, tenant: Json = None, **members: Json) -> str:
    path = f"/v1/tenants/t{uuid.uuid4().hex}"
    server.ok("PUT", path, tenant or {}, headers=OPERATOR)
    return str(server.ok("POST", f"{path}/keys", members, headers=OPERATOR)["key"])


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("PUT", "/documents", ONE),
        ("POST", "/documents", {**ONE, "defer": True}),
        ("PUT", "/documents/a", {"text": "The harbour opens at six.", "readers": ["user:ann"]}),
        ("PUT", "/files/a", b"The harbour opens at six."),
        ("POST", "/documents/mirror", {**ONE, "set": "all"}),
    ],
)
def test_the_first_write_makes_the_collection(
    new: Client, method: str, path: str, body: Json
) -> None:
    new.ok(method, path, body)
    assert [hit["document"] for hit in new.ok("GET", "/search?text=harbour")["passages"]] == ["a"]
    assert {"chunk", "text"} <= new.ok("GET", "", root="")["payload_schema"].keys()


@pytest.mark.parametrize(
    ("members", "embedder", "dimensions"),
    [
        ({"embedder": "none"}, "none", None),
        ({"create": {"embedder": "none"}}, "none", None),
        ({"vector": [1, 2, 3]}, "caller:unnamed", 3),
        ({"vector": [1, 2], "embedder": "caller:own"}, "caller:own", 2),
        ({"vector": [1, 2], "create": {"embedder": "caller:own"}}, "caller:own", 2),
    ],
)
def test_the_first_write_names_the_embedder(
    new: Client, members: Json, embedder: str, dimensions: int | None
) -> None:
    new.ok("PUT", "/documents/a", {"text": "Words.", **members})
    described = new.ok("GET", "")
    assert (described["embedder"], described.get("dimensions")) == (embedder, dimensions)


def test_the_first_write_has_settings_and_a_shard_key(new: Client) -> None:
    new.ok("PUT", "/documents", {**ONE, "shard_key": "eu", "create": {"chunk_words": 20}})
    new.ok("PUT", "/documents", {**ONE, "shard_key": "eu", "create": {"chunk_words": 30}})
    settings = new.ok("GET", "")["settings"]
    assert (settings["chunk_words"], settings["sharding_method"]) == (20, "custom")
    assert new.ok("GET", "/shards", root="") == {"shard_keys": [{"key": "eu"}]}
    assert new.ok("DELETE", "/documents/a?shard_key=eu") == {"deleted": 1}


@pytest.mark.parametrize(
    ("status", "body"),
    [
        (400, {"documents": [{"id": "a", "txet": "Misspelt."}]}),
        (422, {"documents": [{"id": "a", "text": " "}]}),
        (409, {"documents": [{"id": "a", "text": "Words.", "if_version": 7}]}),
        (404, {**ONE, "create": False}),
        (400, {**ONE, "create": "yes"}),
        (422, {**ONE, "create": {"chunk_words": 1}}),
        (404, {**ONE, "embedder": "caller:own"}),
    ],
)
def test_a_refused_write_leaves_no_collection(new: Client, status: int, body: Json) -> None:
    assert new.call("PUT", "/documents", body)[0] == status
    assert not new.exists()


def test_racing_writers_lose_nothing_to_those_that_are_refused(tmp_path: Path) -> None:
    def write(to: Client, id: str) -> int:
        document = {"id": id, "text": "Words.", "if_version": 0 if id.islower() else 7}
        return int(to.call("PUT", "/documents", {"documents": [document], "embedder": "none"})[0])

    ids = "ABCaDbEcFdGeHf"
    with (
        Shoald(tmp_path / "a", name="a") as a,
        Shoald(tmp_path / "b", name="b", roles="gateway", join=a.nng) as b,
        ThreadPoolExecutor(len(ids)) as pool,
    ):
        for name in ("one", "two", "three"):
            gateways = [Client(a, name), Client(b, name)]
            statuses = list(pool.map(write, cycle(gateways), ids))
            assert statuses == [200 if id.islower() else 409 for id in ids]
            page = gateways[0].ok("POST", "/documents/list?consistency=majority", {})
            assert "".join(sorted(d["id"] for d in page["documents"])) == "abcdef"


def test_a_crash_during_the_first_write_leaves_no_collection(tmp_path: Path) -> None:
    is_asked, may_answer = Event(), Event()

    class Hanging(Provider):
        def embeddings(self, body: Json) -> Json:
            if "harbour opens" in str(body):
                is_asked.set()
                may_answer.wait()
            return super().embeddings(body)

    with Hanging(["word-embed"]) as model, ThreadPoolExecutor(1) as pool:
        args = ["--provider", f"{model.url},embedder=word-embed"]
        with Shoald(tmp_path / "data", args=args) as crashing:
            until(lambda: Client(crashing, "first").call("PUT", "", {})[0] == 200)
            new = Client(crashing)
            writing = pool.submit(new.call, "PUT", "/documents", ONE)
            until(is_asked.is_set)
            crashing.kill()
            may_answer.set()
            assert writing.exception() is not None
            crashing.start()
            until(lambda: not new.exists())


def test_only_a_key_that_manages_makes_a_collection(server: Shoald, new: Client) -> None:
    writer = key_of(server, access="write", all_points=True)
    elsewhere = key_of(server, access="manage", all_points=True, collections=["other"])
    for key in (writer, acting(writer, tenant="ada"), key_of(server, access="write")):
        refusal = new.with_key(key).refusal("PUT", "/documents", ONE)
        assert refusal.startswith("403 ")
        assert "does not exist, and this key may not create it" in refusal
    assert new.with_key(elsewhere).refusal("PUT", "/documents", ONE).startswith("403 ")
    assert not new.exists()
    manager = key_of(server, access="manage", all_points=True)
    ada, bob = (new.with_key(acting(manager, tenant=name)) for name in ("ada", "bob"))
    ada.ok("PUT", "/documents", ONE)
    assert (ada.ids(), bob.ids()) == ("a", "")
    assert [c.ok("GET", "")["documents"] for c in (new, ada, bob)] == [1, 1, 0]
    assert bob.call("DELETE", "/documents/a")[0] == 404
    assert "name the tenant" in new.refusal("DELETE", "/documents/a")
    assert bob.call("DELETE", "")[0] == 403


def test_a_write_over_the_quota_leaves_no_collection(server: Shoald, new: Client) -> None:
    limits = {"limits": "room=stored_bytes:99"}
    server.ok("PUT", "/v1/tenants/small", limits, headers=OPERATOR)
    key = acting(KEY, tenant="small")
    many = {"documents": [{"id": id, "text": f"Words {id}."} for id in "abc"]}
    assert "room" in new.with_key(key).refusal("PUT", "/documents", many)
    assert not new.exists()


def test_the_first_write_keeps_to_the_zones_of_the_tenant(server: Shoald, new: Client) -> None:
    tenant = new.with_key(key_of(server, {"zones": ["eu"]}, access="manage", all_points=True))
    elsewhere = {**ONE, "embedder": "none", "create": {"zones": ["us"]}}
    assert tenant.refusal("PUT", "/documents", elsewhere).startswith("403 ")
    tenant.ok("PUT", "/documents", {**ONE, "embedder": "none"})
    assert new.ok("GET", "")["settings"]["zones"] == ["eu"]


def test_if_missing_accepts_only_the_same_settings(new: Client) -> None:
    given = {"chunk_words": 20, "metadata": {"a": 1, "b": 2}}
    assert new.ok("PUT", "", {**given, "if_missing": True}) is True
    assert new.refusal("PUT", "", given).startswith("409 ")
    for same in (
        {},
        {"metadata": {"b": 2, "a": 1}, "chunk_words": 20, "embedder": "word-embed"},
        {"shard_number": 1, "local_only": False, "keep_originals": True, "hnsw_config": {"m": 16}},
    ):
        assert new.ok("PUT", "", {**same, "if_missing": True}) is False
    for other, said in (
        ({"chunk_words": 30}, "`chunk_words` is 20, not 30"),
        ({"shard_number": 2}, "`shard_number` is 1, not 2"),
        ({"metadata": {"c": 3}}, "`c` is null, not 3"),
        ({"local_only": True}, "`local_only` is false, not true"),
        ({"embedder": "none"}, '`embedder` is "word-embed", not "none"'),
        ({"embedder": "unheard-of"}, "`embedder`"),
        ({"dimensions": 3}, "dimensions"),
    ):
        refusal = new.refusal("PUT", "", {**other, "if_missing": True})
        assert refusal.startswith("409 ")
        assert said in refusal


def test_if_missing_serves_collections_of_points_and_a_race(new: Client) -> None:
    def create(size: int = 4, name: str = "v") -> Json:
        body = {"vectors": {name: {"size": size, "distance": "Dot"}}, "if_missing": True}
        status, reply = new.call("PUT", "", body)
        return reply["result"] if status == 200 else reply["status"]["error"]

    with ThreadPoolExecutor(6) as pool:
        assert sorted(pool.map(create, [4] * 6)) == [False] * 5 + [True]
    assert "`size` is 4, not 5" in create(size=5)
    assert "other names" in create(name="w")
    assert "embedder" not in new.ok("GET", "")


def test_a_missing_collection_is_told_with_those_that_the_key_may_use(server: Shoald) -> None:
    key = key_of(server, access="read", all_points=True, collections=["fir*", "none"])
    refusal = Client(server, "firts", key).refusal("POST", "/search", {"text": "a"})
    assert refusal.endswith("doesn't exist! The collections are: first.")
    listed = server.ok("GET", "/v1/collections", headers={"api-key": key})
    assert listed == {"collections": [{"name": "first"}]}


# --- long lists of hits --------------------------------------------------------------------------


@pytest.fixture(scope="module")
def many(server: Shoald) -> Client:
    """Has 1,100 passages. Two documents have 100 each, and fit best."""
    made = Client(server)
    rule = "The harbour keeps rule {} of part {}, and it holds on each and every day."
    long = [
        {"id": f"long/{d}", "text": "\n\n".join(rule.format(i, d) for i in range(100))}
        for d in range(2)
    ]
    short = [{"id": f"short/{i}", "text": f"A harbour {i} of {i % 7}."} for i in range(900)]
    made.ok("PUT", "/documents", {"documents": long + short, "create": {"chunk_words": 16}})
    assert made.ok("GET", "")["passages"] == 1100
    return made


def hits(of: Client, **members: Json) -> list[Json]:
    return list(of.ok("POST", "/search", {"text": "harbour keeps rule", **members})["passages"])


@pytest.mark.parametrize("per_document", [None, 1, 70])
def test_a_short_list_of_hits_begins_a_long_one(many: Client, per_document: int | None) -> None:
    found = hits(many, limit=1000, per_document=per_document)
    ids = [hit["id"] for hit in found]
    assert len(ids) == len(set(ids)) == (902 if per_document == 1 else 1000)
    assert [hit["number"] for hit in found] == list(range(1, len(ids) + 1))
    relevance = [hit["relevance"] for hit in found]
    assert relevance == sorted(relevance, reverse=True)
    assert max(Counter(hit["document"] for hit in found).values()) == (per_document or 100)
    for limit in (5, 64, 65, 200):
        assert [h["id"] for h in hits(many, limit=limit, per_document=per_document)] == ids[:limit]


def test_a_long_list_embeds_once_and_has_a_limit(many: Client, model: Provider) -> None:
    before = len(model.requests)
    found = hits(many, text="rule of a new part", limit=300, highlight=True)
    assert sum("a new part" in str(request) for request in model.requests[before:]) == 1
    assert len(found) == 300
    assert all("excerpt" in hit for hit in found)
    refusal = many.refusal("POST", "/search", {"text": "a", "limit": 1001})
    assert refusal.startswith("422 ")
    assert "from 1 to 1000" in refusal


def test_copies_of_a_text_come_last_unless_they_are_kept(new: Client) -> None:
    texts = {"a": "The ferry leaves.", "b": "The ferry leaves.", "c": "A ferry is a large boat."}
    new.ok("PUT", "/documents", {"documents": [{"id": k, "text": v} for k, v in texts.items()]})
    for keeps, place in ((False, 1), (True, 2)):
        assert hits(new, text="The ferry leaves.", keep_copies=keeps)[place]["document"] == "c"


def test_a_search_may_stand_in_the_address(books: Client) -> None:
    assert len(books.ok("GET", "/search?text=2020&limit=2&rerank=false")["passages"]) == 2


# --- habits of HTTP ------------------------------------------------------------------------------


@pytest.mark.parametrize("id", ["list", "a/b//c.md", "ü 100%?#+&.txt", "x/pages/1", "..", "a/"])
def test_one_document_is_stored_read_changed_and_deleted(new: Client, id: str) -> None:
    path = "/documents/" + quote(id, safe="")
    text = "# Hours\n\nThe *harbour* opens\nat six."
    first = new.ok("PUT", path, {"text": text, "type": "text/markdown", "metadata": {"a": 1}})
    assert (first["id"], first["status"]) == (id, "added")
    second = new.ok("PATCH", path, {"id": id, "metadata": {"b": 2}})
    got = new.ok("GET", path)
    assert (got["id"], got["text"], got["metadata"]) == (id, text, {"a": 1, "b": 2})
    assert new.refusal("DELETE", f"{path}?if_version={first['version']}").startswith("409 ")
    assert new.ok("DELETE", f"{path}?if_version={second['version']}") == {"deleted": 1}
    for method, body in (("GET", None), ("DELETE", None), ("PATCH", {"title": "A"})):
        assert new.refusal(method, path, body).startswith("404 ")


def test_slashes_need_no_escape_and_mistakes_change_nothing(new: Client) -> None:
    new.ok("PUT", "/files/notes/2024/plan.txt", b"A plan.")
    assert new.ok("GET", "/documents/notes/2024/plan.txt")["text"] == "A plan."
    for query in ("if_version=", "if_version=x", "if_verison=1", "id=other", "all=true"):
        assert new.refusal("DELETE", f"/files/notes/2024/plan.txt?{query}").startswith("400 ")
    assert "differs" in new.refusal("PUT", "/documents/a", {"id": "b", "text": "Words."})
    assert "UTF-8" in new.refusal("PUT", "/documents/%FF", {"text": "Words."})
    assert new.ok("DELETE", "/files/notes/2024/plan.txt") == {"deleted": 1}
    assert new.ids() == ""


def test_a_collection_is_described_changed_and_deleted(new: Client) -> None:
    new.ok("PUT", "/documents", ONE)
    new.ok("PATCH", "", {"metadata": {"owner": "Ann"}})
    described = new.ok("GET", "")
    expected = {"name": new.name, "embedder": "word-embed", "documents": 1, "passages": 1}
    assert described.items() >= expected.items()
    assert described["dimensions"] == described["settings"]["vectors"]["size"]
    assert described["settings"]["metadata"] == {"owner": "Ann"}
    assert described["settings"]["chunk_words"] == 150
    assert new.ok("DELETE", "") is True
    assert [new.call(method, "")[0] for method in ("GET", "DELETE")] == [404, 404]
