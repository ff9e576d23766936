"""Aliases, as the official Python client makes and uses them: on one process and on three."""

import contextlib
import threading
import time

import pytest
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from shoald import Shoald, layouts, processes, scaled


@pytest.fixture(scope="module", params=layouts(1, 3), ids="{}processes".format)
def nodes(request, tmp_path_factory):
    with processes(tmp_path_factory.mktemp("aliases"), request.param) as nodes:
        yield nodes


@pytest.fixture
def client(nodes):
    made = QdrantClient(url=f"http://{nodes[-1].http}", timeout=60)
    for name, x in (("old", 1.0), ("new", 2.0)):
        made.create_collection(name, models.VectorParams(size=2, distance=models.Distance.DOT),
                               shard_number=len(nodes))
        made.upsert(name, [models.PointStruct(id=i, vector=[x, i], payload={"in": name})
                           for i in range(20)], wait=True)
    yield made
    for c in made.get_collections().collections:
        made.delete_collection(c.name)
    made.close()


def lead(alias, collection):
    return models.CreateAliasOperation(
        create_alias=models.CreateAlias(collection_name=collection, alias_name=alias))


def drop(alias):
    return models.DeleteAliasOperation(delete_alias=models.DeleteAlias(alias_name=alias))


def rename(old, new):
    return models.RenameAliasOperation(
        rename_alias=models.RenameAlias(old_alias_name=old, new_alias_name=new))


def all_aliases(client):
    return {a.alias_name: a.collection_name for a in client.get_aliases().aliases}


def test_an_alias_is_a_name_of_the_collection(client):
    assert client.update_collection_aliases([lead("live", "old"), lead("other", "old")])
    assert all_aliases(client) == {"live": "old", "other": "old"}
    assert {a.alias_name for a in client.get_collection_aliases("old").aliases} == {"live", "other"}
    assert client.get_collection_aliases("new").aliases == []
    assert client.collection_exists("live")
    assert {c.name for c in client.get_collections().collections} == {"old", "new"}
    assert client.get_collection("live").points_count == 20
    client.upsert("live", [models.PointStruct(id=99, vector=[0, 1], payload={"n": 1})], wait=True)
    assert client.retrieve("old", [99], with_payload=True)[0].payload == {"n": 1}
    client.set_payload("live", {"n": 2}, points=[99], wait=True)
    assert client.scroll("live", limit=100)[0] == client.scroll("old", limit=100)[0]
    assert client.count("live").count == 21
    assert client.query_points("live", [1.0, 1.0]).points == client.query_points(
        "old", [1.0, 1.0]).points
    assert client.create_payload_index("live", "n", "integer").status == "completed"
    assert "n" in client.get_collection("old").payload_schema
    client.update_collection("live", metadata={"by": "alias"})
    assert client.get_collection("old").config.metadata == {"by": "alias"}
    client.delete("live", [99], wait=True)
    assert client.count("old").count == 20
    assert not client.delete_collection("live")
    assert client.count("old").count == 20


def test_a_switch_is_seen_whole(client, nodes):
    client.update_collection_aliases([lead("live", "old")])
    stopping = threading.Event()
    wrong = []

    def search(url):
        with contextlib.closing(QdrantClient(url=url, timeout=60)) as mine:
            while not stopping.is_set():
                try:
                    hits = mine.query_points("live", [1.0, 0.0], limit=20, with_payload=True).points
                    if len(hits) != 20 or len({h.payload["in"] for h in hits}) != 1:
                        wrong.append(hits)
                except Exception as e:
                    wrong.append(e)

    deadline = time.monotonic() + scaled(10)
    for node in nodes:
        while not node.ok("GET", "/collections/live/exists")["exists"]:
            assert time.monotonic() < deadline
    threads = [threading.Thread(target=search, args=(f"http://{n.http}",)) for n in nodes]
    for t in threads:
        t.start()
    for i in range(20):
        client.update_collection_aliases([drop("live"), lead("live", ("new", "old")[i % 2])])
    stopping.set()
    for t in threads:
        t.join()
    assert wrong == []


def test_clashes_are_refused(client):
    client.update_collection_aliases([lead("a", "old")])
    for actions, says in (
        ([lead("new", "old")], "Collection `new` already exists!"),
        ([rename("a", "new")], "Collection `new` already exists!"),
        ([lead("b", "nowhere")], "Collection `nowhere`"),
        ([lead("b", "a")], "Collection `a`"),
        ([rename("nothing", "b")], "Alias nothing does not exists!"),
        ([drop("a"), lead("b", "nowhere")], "Collection `nowhere`"),
    ):
        with pytest.raises(UnexpectedResponse, match=says):
            client.update_collection_aliases(actions)
        assert all_aliases(client) == {"a": "old"}
    with pytest.raises(UnexpectedResponse, match="Alias with the same name already exists"):
        client.create_collection("a", models.VectorParams(size=2, distance=models.Distance.DOT))
    client.delete_collection("old")
    assert all_aliases(client) == {}


def test_aliases_outlive_a_kill(tmp_path):
    with Shoald(tmp_path / "data") as server:
        server.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"}})
        for i in range(5):
            server.ok("POST", "/collections/aliases", {"actions": [
                {"delete_alias": {"alias_name": f"a{i - 1}"}},
                {"create_alias": {"alias_name": f"a{i}", "collection_name": "c"}}]})
            server.kill()
            server.start()
            assert server.ok("GET", "/aliases") == {
                "aliases": [{"alias_name": f"a{i}", "collection_name": "c"}]}
            assert server.ok("GET", f"/collections/a{i}")["points_count"] == 0
