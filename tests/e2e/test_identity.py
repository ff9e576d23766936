"""Processes know each other by the ids of their cluster and data directory, and trust what they
know of the catalog only while it confirms it."""

import pathlib
import re
import shutil

from machines import Site, ask, cli, create, metric, put, turns, until

PACKAGING = pathlib.Path(__file__).parents[2] / "packaging"


def test_a_wiped_first_node_takes_nothing_of_the_old_cluster(tmp_path):
    with Site(tmp_path) as site:
        a, b, c = site.start(3)
        create(a, "books", shard_number=6)
        site.wipe(0)
        site.nodes[0] = foreign = site.node(a.url, "a", None).start()
        create(foreign, "other", shard_number=6)  # Its shards have the same ids.
        for i in range(60):
            until(lambda i=i: put((b, c)[i % 2], "books", [i]), site.nodes)
        assert turns(foreign, "other") == {}
        assert len(turns(b, "books")) == 60
        assert {n["name"]: n["state"] for n in b.ok("GET", "/v1/cluster")["nodes"]} == {
            "a": "away", "b": "up", "c": "up"}
        assert foreign.times_logged("another cluster looks for one of its nodes") == 1
        # A node that restarts with that process as its only seed stays with its own cluster.
        c.kill()
        site.nodes[2] = c = site.node(c.url, "c", [a.url], c.data).start()
        assert len(until(lambda: turns(c, "books"), site.nodes)) == 60
        assert len(foreign.ok("GET", "/v1/cluster")["nodes"]) == 1


def test_a_node_whose_writes_the_others_have_forgotten_ends(tmp_path):
    with Site(tmp_path) as site:
        a, b, c = site.start(3)
        b.kill()
        c.kill()
        shutil.copytree(b.data, tmp_path / "older")
        b.start()
        for i in range(20):
            until(lambda i=i: ask(a, "PUT", f"/v1/tenants/t{i}", {})[0] == 200, site.running())
        a.kill()
        site.wipe(1)
        (tmp_path / "older").rename(b.data)
        b.start(wait=False)
        c.start()
        b.wait_ready()
        until(lambda: ask(b, "PUT", "/v1/tenants/other", {})[0] == 200, site.running())
        a.start(wait=False)
        until(lambda: a.times_logged("from an older copy of its data"), site.nodes)
        assert until(a.process.poll, site.nodes) == 1
        a.kill()


def test_a_catalog_that_went_back_gives_no_shard_to_another_collection(tmp_path):
    with Site(tmp_path) as site:
        a, b = site.start(2)
        a.kill()
        shutil.copytree(a.data, tmp_path / "older")
        create(a.start(), "later")
        until(lambda: put(b, "later", range(20)), site.nodes)
        shards = sorted((b.data / "shards").iterdir())
        site.wipe(0)
        (tmp_path / "older").rename(a.data)
        with b.standing_still():  # Its later map then reaches a process that already has a catalog.
            a.start()
        assert until(b.process.poll, site.nodes) == 1
        assert b.times_logged("from an older copy of its data")
        b.kill()
        assert a.ok("GET", "/collections")["collections"] == []
        assert not list(a.data.glob("shards/*")) and not a.times_logged("out of service")
        assert shards and sorted((b.data / "shards").iterdir()) == shards
        assert "gone on without this node" in cli(b.data, "collection", "list", code=1)


def test_a_disk_that_was_not_mounted_replaces_its_stand_in(tmp_path):
    with Site(tmp_path) as site:
        a, b, c = site.start(3)
        for name, copies in (("single", 1), ("pairs", 2)):
            create(a, name, shard_number=3, replication_factor=copies)
            assert put(a, name, range(30))
        b.kill()
        site.nodes[1] = stand_in = site.node(b.url, "b", site.urls()).start()
        until(lambda: stand_in.times_logged("this node replaces one"), site.nodes)
        stand_in.kill()
        site.nodes[1] = b.start()
        site.await_whole()
        assert len(until(lambda: turns(c, "single"), site.nodes)) == 30
        assert len(until(lambda: turns(c, "pairs"), site.nodes)) == 30


def test_a_node_that_has_reached_nobody_does_not_say_that_all_is_gone(tmp_path):
    with Site(tmp_path) as site:
        node = site.node(site.new_url(), "b", [site.new_url()])
        site.nodes = [node.start(wait=False)]
        until(lambda: ask(node, "GET", "/healthz")[0] == 200, site.nodes)
        for path in ("/collections", "/collections/books/exists", "/aliases", "/v1/tenants"):
            assert node.call("GET", path)[0] == 503
        status, answer = node.call("POST", "/collections/books/points/delete", {"points": [1]})
        assert status == 503 and "has not reached its cluster" in str(answer)
        node.kill()


def test_a_new_disk_without_a_name_is_refilled_and_kills_nobody(tmp_path):
    with Site(tmp_path) as site:
        nodes = site.start(4)
        create(nodes[0], "books", shard_number=4)
        assert put(nodes[0], "books", range(40))
        site.wipe(3)
        site.nodes[3] = site.node(nodes[3].url, None, [nodes[0].url]).start()
        site.await_whole()
        assert len(turns(site.nodes[3], "books")) == 40


def test_the_first_seed_begins_no_cluster_while_another_seed_is_silent(tmp_path):
    """The silent one may be all that is left of the cluster."""
    with Site(tmp_path) as site:
        urls = [site.new_url(), site.new_url()]
        site.nodes = [site.node(url, name, urls) for url, name in zip(urls, "ab")]
        first = site.nodes[0].start(wait=False)
        until(lambda: first.times_logged("has not joined its cluster yet"), [first])
        status, text = first.call("GET", "/readyz")
        assert status == 503 and "has not joined" in text
        assert not (first.data / "catalog.mdb").exists()
        site.nodes[1].start()
        first.wait_ready()
        site.await_whole()


def test_every_container_is_given_the_same_seeds():
    pods = re.search(r"SHOALD_JOIN\s+value: (\S+)", (PACKAGING / "k3s/shoal.yaml").read_text())[1]
    assert pods.split(",") == [f"tcp://shoal-{i}.shoal-nodes:6334" for i in range(3)]
    compose = (PACKAGING / "container/compose.yaml").read_text()
    assert re.findall(r"SHOALD_JOIN: (\S+)", compose) == ["tcp://a:6334,tcp://b:6334,tcp://c:6334"]


def point_alias(node, collection):
    node.ok("POST", "/collections/aliases", {"actions": [
        {"create_alias": {"alias_name": "live", "collection_name": collection}}]})


def test_keys_and_aliases_have_a_greatest_age(tmp_path):
    with Site(tmp_path) as site:
        a, b, c = site.start(3)
        for turn, name in enumerate("xy"):
            create(a, name, shard_number=1)
            assert put(a, name, [1], turn)
        for i in range(30):  # The latest state has the latest alias, at any gateway.
            point_alias(site.nodes[i % 3], "xy"[i % 2])
            first = until(lambda i=i: turns(site.nodes[(i + 1) % 3], "live"), site.nodes)
            assert first == {1: i % 2}
        c.ok("PUT", "/v1/tenants/ada", {})
        key = {"api-key": c.ok("POST", "/v1/tenants/ada/keys", {"all_points": True})["key"]}

        def count(name, **more):
            return c.call("POST", f"/collections/{name}/points/count", {}, **more)

        until(lambda: count("x", headers=key)[0] == 200, site.nodes)
        with a.standing_still(), b.standing_still():
            status, answer = c.call("PUT", "/collections/live/points?timeout=1", {"points": []})
            assert status == 503 and "what the alias `live` means" in str(answer)
            until(lambda: c.call("GET", "/readyz")[0] == 503, site.nodes)
            assert metric(c, "shoal_catalog_current") == 0
            for status, answer in (count("x", headers=key), count("live")):
                assert status == 503 and "has not heard from the catalog" in str(answer)
            assert c.call("GET", "/collections/x")[0] == 200  # A name needs no catalog.
        until(lambda: ask(c, "GET", "/readyz")[0] == 200, site.nodes)
        assert count("live", headers=key)[0] == 200
