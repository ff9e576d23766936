"""What the server does so that no client has to: short filters, creation by the first write, long
lists of hits, and the routes that HTTP's habits expect. The embedder is a mock."""

import uuid
from collections.abc import Iterator
from typing import Any

import pytest
from provider import Provider
from shoald import Shoald, until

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

    def ids(self, **members: Json) -> str:
        page = self.ok("POST", "/documents/list", members)
        return "".join(sorted(d["id"] for d in page["documents"]))


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with Provider(["word-embed"]) as model:
        args = ["--provider", f"{model.url},embedder=word-embed", "--api-key", KEY]
        with Shoald(tmp_path_factory.mktemp("conveniences") / "data", args=args) as running:
            until(lambda: Client(running, "first").call("PUT", "", {})[0] == 200)
            yield running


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
    ({"must_nt": [{"key": "author", "match": {"value": "Ann"}}]}, "must_nt: this is no clause"),
    ({"Must": {"key": "author", "match": {"value": "Ann"}}}, "Must: this is no clause"),
    ({"shuold": []}, "shuold: this is no clause"),
    ({"must": [], "author": "Ann"}, 'unknown key "author"'),
    ({"key": "author", "is_null": True}, "a condition stands in a clause"),
    ({"has_vector": ""}, "a condition stands in a clause"),
    ({"year": {"$ge": 1}}, "year: $ge: one of $eq"),
    ({"year": {"$gt": 1, "lt": 3}}, "year: lt: one of $eq"),
    ({"year": {"$gt": "soon"}}, "year: $gt: a number is expected"),
    ({"year": {"$in": 1}}, "year: $in: a list is expected"),
    ({"year": {"$nin": [[1]]}}, "year: $nin: this is no clause"),
    ({"$not": [{"year": 1}]}, "$not: a field is expected, or $and, $or or $nor"),
    ({"$or": {"year": 1}}, "$or: a list of filters is expected"),
    ({"$or": [None]}, "an object is expected"),
    ({"$and": []}, "matches everything"),
    ({"$nor": []}, "matches everything"),
    ({"$and": [{"must": []}]}, "matches everything"),
    ({"author": {"$nin": []}}, "matches everything"),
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
    assert books.ids() == "abc"
    assert points.ok("POST", "/points/count", {}, root="")["count"] == len(FIELDS)


def test_the_depth_of_a_short_filter_is_bounded(books: Client) -> None:
    deep: Json = {"author": "Ann"}
    for _ in range(32):
        deep = {"$or": [deep]}
    assert books.ids(filter=deep) == "a"
    assert "deeper than 32" in books.refusal("POST", "/documents/list", {"filter": {"$or": [deep]}})
