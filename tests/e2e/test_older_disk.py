"""Replicas that differ, as after an older copy of a disk was put back: the difference is told and
mended, and the losing copy is kept aside."""

import shutil

import pytest
from disk import holders
from machines import Site, ask, cli, create, metric, put, turns
from shoald import rounds, until


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Site(tmp_path_factory.mktemp("site"), "--log-keep", "4096") as running:
        running.start(3)
        yield running


def create_shard(node, name):
    """Returns the name of the directory of a new collection's only shard."""
    before = set(node.data.glob("shards/*"))
    create(node, name, shard_number=1)
    return until(lambda: set(node.data.glob("shards/*")) - before, [node]).pop().name


def await_aside(site, node, shard):
    aside = until(lambda: list(node.data.glob(f"diverged/{shard}-*")), site.nodes)
    site.await_whole()
    return aside[0]


def test_verify_finds_and_mends_other_points_under_the_same_log(site):
    a, b, _ = site.nodes
    shard, other = create_shard(b, "books"), create_shard(b, "other")
    until(lambda: put(a, "other", range(10), turn=7), site.nodes)
    until(lambda: put(a, "books", range(10)), site.nodes)
    for _ in range(5):  # The log of "books" must reach as far as the state of "other".
        until(lambda: put(a, "books", [0]), site.nodes)
    for name in "books", "other":
        assert "sound" in cli(a, "collection", "verify", name)
    b.end()
    shutil.rmtree(b.data / "shards" / shard)
    shutil.copytree(b.data / "shards" / other, b.data / "shards" / shard)
    b.start()

    def difference():
        status, answer = a.call("POST", "/v1/collections/books/verify")
        assert status != 200
        return status == 500 and str(answer)

    assert "on node b (10 points) differs" in until(difference, site.nodes)
    assert "verify found" in (await_aside(site, b, shard) / "diverged.txt").read_text()
    assert a.ok("POST", "/v1/collections/books/verify") is True
    assert turns(b, "books") == dict.fromkeys(range(10), 0)


@pytest.mark.skipif(rounds(True, False), reason="it waits for elections and for the verdict")
def test_a_node_with_writes_that_the_others_have_forgotten_is_mended(site):
    a, b, c = site.nodes
    shard = create_shard(a, "notes")
    until(lambda: put(a, "notes", range(10)), site.nodes)
    b.end()
    c.end()
    older = b.data.with_name("older")
    shutil.copytree(b.data, older)
    b.start()  # Its join is in the log of the catalog, which therefore forks too.
    until(lambda: put(a, "notes", [10], turn="only on a"), site.running())
    until(lambda: len(turns(a, "notes") or ()) == 11, site.running())
    a.end()
    site.wipe(1)
    older.rename(b.data)
    b.start(wait=False)
    c.start()
    b.wait_ready()
    for _ in range(12):  # The others cut their log, so raft would overwrite a with a snapshot.
        until(lambda: put(c, "notes", [100], turn="x" * 20000), site.running())

    a.start()
    expected = {*range(10), 100}
    assert set(turns(a, "notes") or expected) == expected
    aside = await_aside(site, a, shard)
    assert b"only on a" in (aside / "state.mdb").read_bytes()
    assert "older copy" in (aside / "diverged.txt").read_text()
    until(lambda: list(a.data.glob("catalog-*.diverged")), site.nodes)
    site.await_whole()
    until(lambda: ask(a, "POST", "/v1/collections/notes/verify")[0] == 200, site.nodes)
    assert all(set(until(lambda n=n: turns(n, "notes"), site.nodes)) == expected
               for n in site.nodes)

    def trouble():
        return next(found.get("trouble", "") for found in c.ok("GET", "/v1/status")["collections"]
                    if found["name"] == "notes")

    until(lambda: "node a keeps its files" in trouble(), site.nodes)
    assert metric(a, "shoal_replicas_diverged") >= 1
    shutil.rmtree(a.data / "diverged")
    for node in b, c:
        shutil.rmtree(node.data / "diverged", ignore_errors=True)
    until(lambda: not trouble() and metric(a, "shoal_replicas_diverged") == 0, site.nodes)


def test_an_older_copy_of_the_catalog_catches_up_in_an_idle_cluster(tmp_path):
    def add_alias(node, name):
        action = {"create_alias": {"collection_name": "notes", "alias_name": name}}
        return ask(node, "POST", "/collections/aliases", {"actions": [action]})[0] == 200

    def has_alias(node):
        return "catalog.mdb" in (name.split("/")[-1] for name in holders(node.data, "forgotten"))

    with Site(tmp_path) as site:
        a, _, c = site.start(3)
        create(a, "notes", shard_number=1, replication_factor=1)
        c.end()
        older = c.data.with_name("older")
        shutil.copytree(c.data, older)
        until(lambda: add_alias(a, "forgotten"), site.running())
        c.start()
        until(lambda: has_alias(c), site.nodes)
        site.await_whole()
        site.wipe(2)
        older.rename(c.data)
        c.start()
        until(lambda: has_alias(c), site.nodes)
        site.await_whole()
