"""Named vectors come and go on a collection that has points, while others write and search, and
while processes are killed."""

import random
import threading
import time

import numpy as np
import pytest
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from qdrant_points import collection_in, layout  # noqa: F401 (fixtures)
from shoald import Beside, restart, scaled

POINTS = 600
OLD, NEW = 6, 9
NAME = "c"


@pytest.fixture
def nodes(layout):
    body = {"vectors": {"size": OLD, "distance": "Dot"}, "shoal": {"seal_rows": 150}}
    with collection_in(layout, NAME, body) as nodes:
        yield nodes


@pytest.fixture
def client(nodes):
    made = QdrantClient(url=f"http://{nodes[-1].http}", timeout=30)
    rows = np.random.default_rng(3).normal(size=(POINTS, OLD)).astype(np.float32)
    made.upsert(NAME, models.Batch(ids=list(range(POINTS)), vectors=rows.tolist()))
    yield made
    made.close()


def add(node, name, config):
    answer = node.ok("PUT", f"/collections/{NAME}/vectors/{name}?wait=true", config)
    assert answer["status"] == "completed"


def drop(node, name):
    answer = node.ok("DELETE", f"/collections/{NAME}/vectors/{name}?wait=true")
    assert answer["status"] == "completed"


DENSE = {"dense": {"size": NEW, "distance": "Euclid"}}
SPARSE = {"sparse": {"modifier": "idf"}}


def with_vector(client, name):
    chosen = models.Filter(must=[models.HasVectorCondition(has_vector=name)])
    return client.count(NAME, count_filter=chosen).count


def test_new_vectors_are_written_searched_and_taken_away(nodes, client):
    add(nodes[0], "image", DENSE)
    add(nodes[0], "words", SPARSE)
    add(nodes[0], "image", DENSE)  # as it is: nothing new
    config = client.get_collection(NAME).config.params
    assert set(config.vectors) == {"", "image"} and config.vectors["image"].size == NEW
    assert config.sparse_vectors["words"].modifier == models.Modifier.IDF
    assert with_vector(client, "image") == 0
    client.update_vectors(NAME, [
        models.PointVectors(id=i, vector={"image": [float(i)] * NEW, "words": models.SparseVector(
            indices=[i % 7], values=[1.0 + i])}) for i in range(0, POINTS, 2)])
    nodes[0].ok("POST", f"/v1/collections/{NAME}/optimize", {})
    for _ in range(2):
        assert with_vector(client, "image") == with_vector(client, "words") == POINTS // 2
        hit, = client.query_points(NAME, [40.2] * NEW, using="image", limit=1).points
        assert hit.id == 40
        best = client.query_points(NAME, models.SparseVector(indices=[3], values=[1.0]),
                                   using="words", limit=1).points[0].id
        assert best % 7 == 3 and best > POINTS - 15
        record, = client.retrieve(NAME, [2], with_vectors=True)
        assert set(record.vector) == {"", "image", "words"}
        restart(nodes)
    drop(nodes[0], "image")
    drop(nodes[0], "nothing")  # that was not there
    with pytest.raises(UnexpectedResponse, match="Not existing vector name"):
        client.query_points(NAME, [1.0] * NEW, using="image")
    record, = client.retrieve(NAME, [2], with_vectors=True)
    assert set(record.vector) == {"", "words"}
    add(nodes[0], "image", DENSE)  # anew: without what was there
    assert with_vector(client, "image") == 0
    drop(nodes[0], "image")
    add(nodes[0], "image", {"dense": {"size": 3, "distance": "Dot"}})
    client.upsert(NAME, [models.PointStruct(id=1, vector={"image": [1.0, 2.0, 3.0]})])
    restart(nodes)
    assert with_vector(client, "image") == 1
    assert client.count(NAME).count == POINTS
    nodes[0].ok("POST", f"/v1/collections/{NAME}/verify", {})


@pytest.mark.parametrize("name, config, status, says", [
    ("", DENSE, 404, "no such path"),
    ("a", {}, 400, "dense"),
    ("a", {"dense": {"size": 0, "distance": "Dot"}}, 422, "size"),
    ("a", {"dense": {"size": 65537, "distance": "Dot"}}, 422, "size"),
    ("a", {"dense": {"size": 4, "distance": "Far"}}, 400, "distance"),
])
def test_what_is_no_vector_is_refused(nodes, name, config, status, says):
    got, answer = nodes[0].call("PUT", f"/collections/{NAME}/vectors/{name}", config)
    assert (got, says in str(answer)) == (status, True), answer
    add(nodes[0], "b", DENSE)
    got, answer = nodes[0].call("PUT", f"/collections/{NAME}/vectors/b", SPARSE)
    assert got == 400 and "already exists with a different configuration" in str(answer)


class Busy(Beside):
    """Threads that write and search until told to end; what fails in them fails the test."""

    def __init__(self, nodes, *jobs):
        self.failures = []
        self.rounds = [0] * len(jobs)
        super().__init__(*(threading.Thread(target=self.run, args=(i, job, nodes[i % len(nodes)]))
                           for i, job in enumerate(jobs)))

    def run(self, i, job, node):
        client = QdrantClient(url=f"http://{node.http}", timeout=30)
        r = random.Random(i)
        try:
            while not self.stop.is_set():
                job(client, r)
                self.rounds[i] += 1
        except Exception as e:
            self.failures.append(e)
        client.close()


def write(client, r):
    i = r.randrange(POINTS)
    client.upsert(NAME, [models.PointStruct(id=i, vector={"": [r.random() for _ in range(OLD)]})])


def search(client, r):
    got = client.query_points(NAME, [r.random() for _ in range(OLD)], limit=5, with_vectors=True)
    assert len(got.points) == 5 and all(p.vector for p in got.points)


def test_others_write_and_search_meanwhile(nodes, client):
    with Busy(nodes, write, search, search) as busy:
        deadline = time.monotonic() + scaled(60)
        for n in range(12):  # more often than there are numbers
            add(nodes[0], "v", DENSE)
            client.update_vectors(NAME, [
                models.PointVectors(id=i, vector={"v": [float(n)] * NEW}) for i in range(50)])
            assert client.query_points(NAME, [float(n)] * NEW, using="v", limit=60).points
            drop(nodes[0], "v")
        while min(busy.rounds) < 5:
            assert time.monotonic() < deadline and not busy.failures, busy.failures
            time.sleep(0.01)
    assert not busy.failures
    nodes[0].ok("POST", f"/v1/collections/{NAME}/optimize", {})
    nodes[0].ok("POST", f"/v1/collections/{NAME}/verify", {})
    assert client.count(NAME).count == POINTS
