"""A cluster is upgraded one process at a time, as docs/upgrade.md says, while clients write and
read. SHOAL_EARLIER_SHOALD names the program of an earlier commit; scripts/test_upgrade.sh builds
one. Without it the cluster begins with this build, its processes are only restarted, and the test
is a short one."""

from __future__ import annotations

import contextlib
import functools
import http.client
import os
import random
import re
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import test_peers as peers
import test_word_segments as words
from disk import contents
from machines import until
from shoald import ALL_ROLES, BIN, MODELS, Beside, Shoald, wait_for_copies
from workload import Client, Documents, Points, Repeats

PRESENT = str(BIN / "shoald")
EARLIER = os.environ.get("SHOAL_EARLIER_SHOALD", PRESENT)
IS_SHORT = EARLIER == PRESENT
STEPS = 1 if IS_SHORT else 12  # of each client, between two changes of the cluster
# No other test listens here, so the port of a process stays free while it is down.
HOST = "127.25.0.3"
UNUSED_COPY = "the copy of the catalog in this process is not used"
VECTORS = {"vectors": {"size": 2, "distance": "Euclid"}, "shard_number": 3}

needs_earlier = pytest.mark.skipif(IS_SHORT, reason="scripts/test_upgrade.sh runs it")


def earlier_version() -> str:
    return subprocess.check_output([EARLIER, "--version"], text=True).split()[-1]


def is_before_0_4() -> bool:
    """Those releases print 0.1.0, and tune no lists."""
    return earlier_version() == "0.1.0"


IS_BELOW_FLOOR = [int(part) for part in earlier_version().split(".")[:2]] < [0, 6]
rolls = pytest.mark.skipif(IS_BELOW_FLOOR, reason="such a cluster stops first")


def wait(condition: Callable[[], Any], nodes: list[Shoald]) -> None:
    until(condition, nodes, seconds=120)


class Cluster:
    def __init__(self, nodes: list[Shoald]) -> None:
        self.nodes = nodes
        self.serving = list(nodes)
        self.clients: list[Client] = []
        self.collections: list[str] = []
        self.unready: list[Any] = []
        self.probing = threading.Lock()
        self.probe = Beside(threading.Thread(target=self.watch_readiness))

    def watch_readiness(self) -> None:
        while not self.probe.stop.wait(0.1):
            with self.probing:
                for node in [n for n in self.serving if n.command[0] == PRESENT]:
                    try:
                        status, answer = node.call("GET", "/readyz")
                    except (OSError, http.client.HTTPException) as error:
                        status, answer = None, repr(error)
                    if status != 200:
                        self.unready.append((node.data.name, status, answer))

    def create(self, node: Shoald, name: str, **more: Any) -> None:
        node.ok("PUT", f"/collections/{name}", {**VECTORS, **more})
        self.collections.append(name)

    def add(self, client: Client) -> None:
        self.clients.append(client)
        client.start()

    def stop_clients(self) -> None:
        for client in self.clients:
            client.stop.set()

    def finish(self, clients: list[Client]) -> None:
        for client in clients:
            client.stop.set()
        for client in clients:
            client.join()
        self.check()

    def check(self) -> None:
        for node in self.serving:
            assert node.process.poll() is None, node.tail()
        for client in self.clients:
            client.raise_failure()
        assert self.unready == []

    def let_clients_work(self) -> None:
        goals = {c: c.steps + STEPS for c in self.clients if not c.stop.is_set()}

        def are_reached() -> bool:
            self.check()
            return all(client.steps >= goal for client, goal in goals.items())
        wait(are_reached, self.nodes)

    def wait_still(self, node: Shoald) -> None:
        def is_still() -> bool:
            seen = node.ok("GET", "/v1/cluster")
            return not seen["moving"] and not seen["short_of_copies"]
        wait(is_still, self.nodes)

    def replace(self, node: Shoald, program: str, end: Callable[[Shoald], None]) -> None:
        with self.probing:
            self.serving.remove(node)
        end(node)
        if len(self.serving) > 1:  # One of two replicas takes no writes.
            self.let_clients_work()
        node.command[0] = program
        warnings = node.times_logged(UNUSED_COPY)
        node.start()
        assert program != PRESENT or node.times_logged(UNUSED_COPY) == warnings, node.tail()
        self.serving.append(node)
        self.let_clients_work()

    def copy_between_versions(self, node: Shoald) -> None:
        """New shards begin on processes of both versions, and are copied under a writer."""
        name = f"copied-{len(self.collections)}"
        self.create(node, name, replication_factor=1)
        client = Points(self.serving, name, 0)
        client.write()
        self.add(client)
        node.ok("PATCH", f"/collections/{name}",
                {"params": {"replication_factor": len(self.nodes)}})
        self.wait_still(node)  # Other processes may not have seen the change yet.


def tenant_key(node: Shoald, name: str) -> str:
    node.ok("PUT", f"/v1/tenants/{name}", {"limits": "plan=requests:1000000/month"})
    return node.ok("POST", f"/v1/tenants/{name}/keys", {})["key"]


def wait_until_known(cluster: Cluster, key: str, name: str) -> None:
    """Each process has then heard of the key and the collection."""
    for node in cluster.nodes:
        wait(lambda node=node: node.call("POST", f"/collections/{name}/points/count", {},
                                         headers={"api-key": key})[0] == 200, cluster.nodes)


def start_documents(cluster: Cluster, key: str) -> None:
    cluster.nodes[0].ok("PUT", "/v1/collections/docs", {"shard_number": 3})
    cluster.collections.append("docs")
    wait_until_known(cluster, key, "docs")
    cluster.add(Documents(cluster.serving, "docs", "operator"))
    cluster.add(Documents(cluster.serving, "docs", "ada", key))
    cluster.let_clients_work()


def start_clients(cluster: Cluster, key: str) -> None:
    first = cluster.nodes[0]
    cluster.create(first, "shared")
    first.ok("PUT", "/collections/shared/index?wait=true",
             {"field_name": "i", "field_schema": "integer"})
    first.ok("POST", "/collections/aliases", {"actions": [
        {"create_alias": {"collection_name": "shared", "alias_name": "alias"}}]})
    wait_until_known(cluster, key, "shared")
    cluster.add(Points(cluster.serving, "alias", 0))
    cluster.add(Points(cluster.serving, "shared", 1000, key))
    cluster.add(Repeats(cluster.serving, "shared", 2000))
    if not IS_SHORT:
        with_timeout = Repeats(cluster.serving, "shared", 3000)
        with_timeout.arguments = "?timeout=30&wait=true"
        cluster.add(with_timeout)
        cluster.add(Repeats(cluster.serving, "shared", 4000, key))


@contextlib.contextmanager
def earlier_cluster(folder: Path, count: int, *args: str) -> Iterator[Cluster]:
    with contextlib.ExitStack() as running:
        nodes: list[Shoald] = []
        for name in "abc"[:count]:
            roles = "gateway,node" if nodes else "gateway,node,catalog"
            has_models = not IS_SHORT and name != "c"
            node = Shoald(folder / name, name=name, join=nodes[0].nng if nodes else None,
                          roles=roles + ",generator" * has_models, args=["--models", MODELS, *args],
                          http=f"{HOST}:0", nng=f"tcp://{HOST}:0")
            node.command[0] = EARLIER
            nodes.append(running.enter_context(node))
        if count > 2:
            wait_for_copies(nodes)
        if not IS_SHORT:
            for node in nodes:
                node.wait_models()
        cluster = Cluster(nodes)
        running.enter_context(cluster.probe)
        running.callback(cluster.stop_clients)
        yield cluster


def all_points(node: Shoald, collections: list[str], query: str = "") -> list[Any]:
    answers = [node.call("POST", f"/collections/{name}/points/scroll{query}",
                         {"limit": 1000, "with_vector": True}) for name in collections]
    return [answer.get("result") or answer for _, answer in answers]


def assert_equal_replicas(cluster: Cluster) -> None:
    """Each process is read while the others stand still, so its own replicas answer."""
    expected = all_points(cluster.nodes[0], cluster.collections, "?consistency=majority")
    assert expected[0]["points"]
    for node in cluster.nodes:
        def is_equal(node: Shoald = node) -> bool:
            # A replica refuses reads after a long time alone, until it has heard of a leader.
            for query in "?consistency=majority", "":
                wait(lambda q=query: all_points(node, cluster.collections, q) == expected,
                     cluster.nodes)
            with contextlib.ExitStack() as others:
                for other in cluster.nodes:
                    if other is not node:
                        others.enter_context(other.standing_still())
                return all_points(node, cluster.collections, "?timeout=10") == expected
        wait(is_equal, cluster.nodes)


def assert_reserved_ids(cluster: Cluster, key: str) -> None:
    """Once no process of the earlier version is left, a tenant's document gets ids of its own."""
    other = {"api-key": tenant_key(cluster.nodes[0], "bob")}
    points = "/collections/docs/points"

    def are_reserved(node: Shoald) -> bool:
        node.ok("PUT", "/v1/collections/docs/documents",
                {"documents": [{"id": "last", "text": "Done."}]}, headers={"api-key": key})
        [head] = node.ok("POST", f"{points}/scroll", {"with_vector": True, "filter": {"must": [
            {"key": "document", "match": {"value": "last"}}]}})["points"]
        return node.call("PUT", points, {"points": [{"id": head["id"], "vector": head["vector"]}]},
                         headers=other)[0] == 403

    for node in cluster.nodes:
        wait(functools.partial(are_reserved, node), cluster.nodes)


def upgrade(cluster: Cluster, order: str, end: Callable[[Shoald], None]) -> None:
    """The first process also goes back once. Documents come after that, since an earlier version
    refuses the text indexes that this one has changed."""
    first, *others = (cluster.nodes["abc".index(name)] for name in order)
    key = tenant_key(first, "ada")
    start_clients(cluster, key)
    cluster.let_clients_work()
    for program in [PRESENT] if IS_SHORT else [PRESENT, EARLIER, PRESENT]:
        cluster.replace(first, program, end)
        if program == PRESENT:
            cluster.copy_between_versions(first)
        else:
            start_documents(cluster, key)
    if not IS_SHORT:
        status, answer = first.call("POST", f"/v1/collections/{cluster.collections[-1]}/verify")
        # Between two releases this build has the number of the last one.
        own = first.ok("GET", "/v1/status")["version"]
        assert (first.ok("GET", "/v1/cluster")["version"] == own) == (earlier_version() == own)
        assert status == 200 and "warning" not in answer, answer
        erased = first.ok("POST", "/v1/collections/docs/documents/erase", {"documents": ["none"]})
        assert {node["name"]: node["state"] for node in erased["receipt"]["nodes"]} == {
            node.data.name: "clean" for node in cluster.nodes}
    for node in others:
        cluster.replace(node, PRESENT, end)
    present = first.ok("GET", "/v1/status")["version"]
    wait(lambda: first.ok("GET", "/v1/cluster")["version"] == present, cluster.nodes)
    cluster.let_clients_work()
    cluster.finish(cluster.clients)
    cluster.probe.stop.set()
    for node in cluster.nodes:
        for client in cluster.clients:
            client.check(node)
    if not IS_SHORT:
        assert_reserved_ids(cluster, key)
        assert_equal_replicas(cluster)


@rolls
def test_three_processes_are_upgraded(tmp_path: Path) -> None:
    with earlier_cluster(tmp_path, 3) as cluster:
        upgrade(cluster, "cba", Shoald.end)


@needs_earlier
@rolls
def test_three_processes_with_a_secret_are_killed_and_upgraded_from_the_first(
        tmp_path: Path) -> None:
    with earlier_cluster(tmp_path, 3, "--cluster-secret", "a secret of the test") as cluster:
        upgrade(cluster, "abc", Shoald.kill)


@needs_earlier
@pytest.mark.parametrize("order", [(0,), (0, 1), (1, 0), (0, 1, 2), (2, 1, 0)], ids=str)
@rolls
def test_an_api_key_closes_the_port_when_the_last_node_is_upgraded(
        tmp_path: Path, order: tuple[int, ...]) -> None:
    """A gateway without data goes first. Every running process takes writes at each step."""
    key, count = peers.OLD, len(order)
    with contextlib.ExitStack() as running:
        nodes: list[Shoald] = []
        for i, roles in enumerate(["gateway,node,catalog", *["gateway,node"] * (count - 1),
                                   "gateway"]):
            node = Shoald(tmp_path / str(i), roles=roles, join=nodes[0].nng if nodes else None,
                          args=["--api-key", key], http=f"{HOST}:0", nng=f"tcp://{HOST}:0")
            node.command[0] = EARLIER
            nodes.append(running.enter_context(node))
        if count > 2:
            wait_for_copies(nodes)
        nodes[0].ok("PUT", "/collections/notes", peers.NOTES, headers={"api-key": key})
        for node in (nodes[i] for i in (count, *order)):
            node.end()
            if count > 2:
                wait(lambda: all(peers.writes(n, key) for n in nodes if n.process), nodes)
            node.command[0] = PRESENT
            node.start()
            wait(lambda: all(peers.writes(n, key) for n in nodes), nodes)
            assert node.call("GET", "/collections")[0] == 401
        assert all(peers.is_closed(node.nng) for node in nodes)


@needs_earlier
@rolls
def test_a_worker_gets_the_api_key_and_is_upgraded_before_its_server(tmp_path: Path) -> None:
    args = ["--api-key", peers.OLD]
    server = Shoald(tmp_path / "a", args=args, http=f"{HOST}:0", nng=f"tcp://{HOST}:0")
    server.command[0] = EARLIER
    with server, Shoald(tmp_path / "w", roles="generator", join=server.nng, args=args,
                        kinds=["embedder"]) as worker:
        def embeds(text: str) -> bool:
            return server.call("POST", "/v1/embeddings", {"input": text},
                               headers={"api-key": peers.OLD})[0] == 200

        wait(lambda: embeds("before"), [server, worker])
        server.end()
        server.command[0] = PRESENT
        server.start()
        wait(lambda: embeds("after"), [server, worker])
        assert peers.is_closed(server.nng) and peers.is_closed(worker.nng)


@needs_earlier
@rolls
def test_two_processes_are_upgraded(tmp_path: Path) -> None:
    with earlier_cluster(tmp_path, 2) as cluster:
        upgrade(cluster, "ba", Shoald.end)


@pytest.mark.skipif(not IS_BELOW_FLOOR, reason="scripts/test_upgrade.sh COMMIT runs it")
def test_a_cluster_below_the_floor_is_refused_by_name_and_upgraded_at_once(tmp_path: Path) -> None:
    with earlier_cluster(tmp_path, 3) as cluster:
        a, b, c = cluster.nodes
        cluster.create(a, "shared")
        a.ok("PUT", "/collections/shared/points?wait=true",
             {"points": [{"id": i, "vector": [i, 1]} for i in range(50)]})
        expected = all_points(a, ["shared"], "?consistency=majority")
        cluster.serving.clear()
        b.end()
        b.command[0] = PRESENT
        with pytest.raises(AssertionError, match=r"at tcp://\S+ runs a release before 0\.6\.0"):
            b.start()
        a.kill()
        c.kill()
        a.command[0] = PRESENT
        for node in a, b:
            node.start(wait=False)
        for node in a, b:
            node.wait_ready()
        wait(lambda: all_points(b, ["shared"], "?consistency=majority") == expected, [a, b])
        c.start(wait=False)
        wait(lambda: c.times_logged("upgrade this node") or
             c.times_logged("runs a release before 0.6.0"), [a, b])
        c.kill()
        c.command[0] = PRESENT
        c.start()
        wait(lambda: all_points(c, ["shared"], "?consistency=majority") == expected, [a, b, c])


@needs_earlier
def test_words_and_originals_are_converted_through_kills(tmp_path: Path) -> None:
    draw = random.Random(int(os.environ.get("SHOAL_TEST_SEED", "1")))
    files = {f"{n}.md": f"File {n}.\n\n<!-- {draw.randbytes(40000).hex()} -->".encode()
             for n in range(60)}
    server = Shoald(tmp_path / "data", roles=ALL_ROLES, kinds=["embedder"])

    def originals() -> dict[str, bytes]:
        """Versions before 0.3.0 keep none."""
        found = {}
        for name in files:
            url = f"http://{server.http}/v1/collections/files/files/{name}"
            with contextlib.suppress(urllib.error.HTTPError), urllib.request.urlopen(url) as file:
                found[name] = file.read()
        return found

    def answers() -> list[Any]:
        return [words.count(server, "all"), words.count(server, "m3"), *words.ranked(server)]

    server.command[0] = EARLIER
    with server:
        server.wait_models()
        server.ok("PUT", "/collections/c", {"vectors": {}, "shard_number": 1})
        server.ok("PUT", "/collections/c/index?wait=true",
                  {"field_name": "text", "field_schema": {"type": "text", "scoring": True}})
        assert all(words.upsert(server, batch) == 200 for batch in range(100))
        server.ok("PUT", "/v1/collections/files", {"shard_number": 1})
        for name, content in files.items():
            server.call("PUT", f"/v1/collections/files/files/{name}", content)
        expected, kept = answers(), originals()
    assert kept in (files, {})
    server.command[0] = PRESENT
    for turn in range(40):
        server.start()
        if turn % 4 == 3:
            assert answers() == pytest.approx(expected, rel=1e-5) and originals() == kept
        time.sleep(draw.random() * 0.005 * turn)
        server.kill()
    with server:
        for name in "c", "files":
            server.ok("POST", f"/v1/collections/{name}/optimize")
            server.ok("POST", f"/v1/collections/{name}/verify")
        wait(lambda: len(list(server.data.glob("shards/*/attachments/*"))) == len(kept), [server])
        assert answers() == pytest.approx(expected, rel=1e-5) and originals() == kept
        assert words.files(server.data)


def index_versions(data: Path) -> set[int]:
    """They are read from the headers that index/format.h describes."""
    versions = set()
    for _, content in contents(data / "shards"):
        versions |= {v[0] for v in re.findall(rb"SHOALIDX(.)", content, re.DOTALL)}
    return versions


@needs_earlier
def test_an_index_of_long_vectors_is_searched_while_it_is_rebuilt(tmp_path: Path) -> None:
    rows, dim, rebuilt = 20000, 384, {6}
    draw = np.random.default_rng(int(os.environ.get("SHOAL_TEST_SEED", "1")))
    vectors = draw.normal(size=(rows + 100, 16)) @ draw.normal(size=(16, dim))
    vectors = (vectors / np.linalg.norm(vectors, axis=1, keepdims=True)).round(5)
    nearest = np.argsort(-vectors[rows:] @ vectors[:rows].T)[:, :10]
    server = Shoald(tmp_path / "data")

    def check_recall() -> None:
        found = 0
        for query, wanted in zip(vectors[rows:], nearest, strict=True):
            hits = server.ok("POST", "/collections/c/points/query", {"query": query.tolist()})
            found += len({hit["id"] for hit in hits["points"]} & set(wanted))
        assert found >= 0.9 * nearest.size

    def is_rebuilt() -> bool:
        check_recall()
        return index_versions(server.data) == rebuilt

    server.command[0] = EARLIER
    with server:
        server.ok("PUT", "/collections/c",
                  {"vectors": {"size": dim, "distance": "Cosine"}, "shard_number": 1})
        for ids in np.arange(rows).reshape(-1, 1000):
            server.ok("PUT", "/collections/c/points?wait=true",
                      {"batch": {"ids": ids.tolist(), "vectors": vectors[ids].tolist()}})
        server.ok("POST", "/v1/collections/c/optimize")
        wait(lambda: server.ok("GET", "/collections/c")["indexed_vectors_count"] == rows, [server])
    assert (max(index_versions(server.data)) < min(rebuilt)) == is_before_0_4()
    server.command[0] = PRESENT
    for _ in range(3):
        server.start()
        check_recall()
        server.kill()
    with server:
        wait(is_rebuilt, [server])
        check_recall()
        server.ok("POST", "/v1/collections/c/verify")
