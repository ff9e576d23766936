"""The procedures of docs/cluster.md, run as the page has them, and what a recovery promises."""

import pathlib
import re
import shlex

import pytest
from machines import Site, ask, cli, create, metric, put, turns, until

PAGE = (pathlib.Path(__file__).parents[2] / "docs" / "cluster.md").read_text()
FENCE = re.compile(r"^```(\w+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
BOOKS = dict.fromkeys(range(40), 1)


class Procedures(Site):
    """Starts the processes that a section starts, and runs its commands at the first one."""

    def follow(self, heading):
        section = PAGE.split(f"# {heading}\n")[1].split("\n## ")[0]
        seeds = re.search(r"^SEEDS=(.*)", PAGE, re.MULTILINE)[1]
        printed = None
        for language, text in FENCE.findall(section):
            if language == "text":
                assert printed == text
                continue
            text = re.sub(r"10\.0\.0\.(\d+):6334", rf"{self.network}\1:{self.port}",
                          text.replace("$SEEDS", seeds))
            for program, *words in map(shlex.split, text.splitlines()):
                if program == "shoald":
                    self.add(dict(zip(words[::2], words[1::2])))
                elif program == "shoal":
                    self.start_all()
                    printed = cli(self.nodes[0], *words)
        self.start_all()

    def add(self, options):
        assert options.pop("--backup-to") == "/mnt/backups"
        name = options.pop("--name")
        self.nodes.append(self.node(options.pop("--nng"), name, [options.pop("--join")],
                                    self.folder / name))
        assert not options

    def lose(self, *names):
        for name in names:
            at = [n.name for n in self.nodes].index(name)
            self.wipe(at)
            del self.nodes[at]

    def assert_bears_a_death(self):
        self.await_whole()
        self.nodes[0].kill()
        assert until(lambda: turns(self.nodes[1], "books"), self.running()) == BOOKS
        until(lambda: put(self.nodes[1], "books", BOOKS, 1), self.running())


@pytest.fixture
def site(tmp_path):
    with Procedures(tmp_path, "--backup-to", tmp_path / "backups") as made:
        made.follow("Start a cluster")
        made.await_whole()
        create(made.nodes[0], "books")
        assert put(made.nodes[0], "books", BOOKS, 1)
        yield made


def test_replace_a_disk(site):
    """It is the disk of the node that began the cluster, as that of pod 0 in Kubernetes."""
    site.lose("a")
    assert metric(site.nodes[0], "shoal_shards_short_of_copies") == 2
    assert metric(site.nodes[0], "shoal_nodes_away") == 1
    site.follow("Replace a disk")
    until(lambda: ask(site.nodes[-1], "GET", "/readyz")[0] == 200, site.nodes)
    assert metric(site.nodes[-1], "shoal_shards_short_of_copies") == 0
    site.assert_bears_a_death()


def test_a_shard_whose_only_copy_was_on_the_replaced_disk_is_red(site):
    a = site.nodes[0]
    create(a, "single", shard_number=3, replication_factor=1)
    site.wipe(2)
    a.ok("PATCH", "/collections/single", {"params": {"replication_factor": 2}})
    site.start_all()

    def trouble():
        found = next(c for c in a.ok("GET", "/v1/status")["collections"] if c["name"] == "single")
        # While nodes start, the trouble of another shard may come first.
        is_named = "no copy but on lost nodes" in found.get("trouble", "")
        return found["shards_answered"] == 3 and is_named and found

    found = until(trouble, site.nodes, 30)  # A new replica answers, and waits to be filled.
    assert found["status"] == "red"


def test_removing_the_only_replica_of_a_shard_is_reported(site):
    a, _, c = site.nodes
    create(a, "single", shard_number=3, replication_factor=1)
    assert "no running node" not in cli(a, "cluster", "remove", "c", "--dry-run")
    c.kill()
    assert "no running node has a replica of 1 shard " in cli(a, "cluster", "remove", "c")


def test_replace_a_node(site):
    site.lose("c")
    site.follow("Replace a node")
    site.assert_bears_a_death()


def test_new_addresses(site):
    for node in site.nodes:
        node.kill()
    site.nodes = []
    site.follow("New addresses")
    site.assert_bears_a_death()


def test_lost_majority(site):
    site.await_level("books", 3, BOOKS)
    site.lose("b", "c")
    assert "repeat with --yes" in cli(site.nodes[0], "cluster", "recover", code=1)
    site.follow("Lost majority")
    assert put(site.nodes[0], "books", BOOKS, 1)
    site.assert_bears_a_death()


def test_lost_everything(site):
    site.nodes[0].ok("PUT", "/v1/tenants/ada", {})
    key = site.nodes[0].ok("POST", "/v1/tenants/ada/keys", {"all_points": True})["key"]
    cli(site.nodes[0], "snapshot", "create")
    site.lose("a", "b", "c")
    site.follow("Lost everything")
    assert site.nodes[0].ok("POST", "/collections/books/points/count", {},
                            headers={"api-key": key})["count"] == len(BOOKS)
    site.assert_bears_a_death()


def test_a_shard_begins_empty_only_for_who_has_seen_the_plan(site):
    a, b, c = site.nodes
    create(a, "single", shard_number=3, replication_factor=1)
    a.ok("PUT", "/collections/single/index?wait=true", {"field_name": "turn",
                                                        "field_schema": "integer"})
    assert put(a, "single", range(90))
    assert "nothing to recover" in cli(a, "cluster", "recover", "--yes")
    c.kill()
    for path, body in (("/cluster/recover", None), ("/v1/cluster", {"recover": {"lost": ["b"]}})):
        status, answer = a.call("POST", path, body)
        assert status == 409 and "nothing was changed" in str(answer)
    assert cli(a, "cluster", "recover", "--yes").count("begins EMPTY") == 1
    assert 0 < len(turns(b, "single")) < 90
    assert put(b, "single", range(90))
    assert b.ok("GET", "/collections/single")["payload_schema"]["turn"]["points"] == 90
    # The lost node was only away. Its points stay on its disk, and it serves none.
    shards = sorted((c.data / "shards").iterdir())
    c.start(wait=False)
    until(lambda: c.times_logged("this node is out of service"), [c])
    assert sorted((c.data / "shards").iterdir()) == shards
    assert ask(c, "GET", "/readyz")[0] != 200
    # It remembers that when it reaches nobody, also without a server.
    for node in site.nodes:
        node.kill()
    assert "gone on without this node" in cli(c.data, "collection", "list", code=1)


def test_the_second_of_two_nodes_recovers_after_its_restart(tmp_path):
    """It never had a copy of the catalog. A forced removal does what `recover` does."""
    with Site(tmp_path) as site:
        a, b = site.start(2)
        create(a, "books")
        assert put(b, "books", BOOKS, 1)
        until(lambda: '"books"' in (b.data / "catalog.last").read_text(), site.nodes)
        first = a.ok("GET", "/cluster")["peer_id"]
        site.wipe(0)
        b.kill()
        b.start()
        status, text = b.call("GET", "/readyz")
        assert status == 503 and "catalog does not answer" in text
        assert b.ok("DELETE", f"/cluster/peer/{first}?force=true") is True
        assert turns(b, "books") == BOOKS and put(b, "books", [99])
        create(b, "more")
        assert b.call("GET", "/readyz")[0] == 200


def test_a_directory_recovers_without_a_server(site):
    site.await_level("books", 3, BOOKS)
    for node in site.nodes:
        node.kill()
    last = site.nodes[2].data
    assert "Recovered" in cli(last, "cluster", "recover", "--yes")
    assert "2 short of copies" in cli(last, "status")
    assert cli(last, "export", "books").count('"id"') == len(BOOKS)
