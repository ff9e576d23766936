"""What operators do to a cluster of four while clients write: new disks, new names, new addresses,
a foreign cluster on an old address, drops, moves beside a dead node, backups, restores and
recoveries. No process dies, nothing is lost, and after each event the cluster bears another death.

SHOAL_TEST_EVENTS says how many events there are; `make chaos` takes 200."""

import collections
import contextlib
import itertools
import os
import random

from machines import Site, Writer, ask, assert_kept, cli, create, put, turns, until

EVENTS = int(os.environ.get("SHOAL_TEST_EVENTS", "2"))
SEED = int(os.environ["SHOAL_TEST_SEED"])
NODES = 4


class Operator:
    """Each method with a name in KINDS is one event."""

    KINDS = ("new_disk", "new_disk_and_name", "new_disk_without_name", "new_disk_and_address",
             "new_machine", "foreign_cluster", "all_addresses", "one_address", "drop",
             "move_beside_dead_node", "backup_and_restore", "lost_majority")

    def __init__(self, site, writers):
        self.site, self.writers = site, writers
        self.random = random.Random(SEED)
        self.names = 0
        self.fresh_ids = itertools.count(10_000)

    def pick(self):
        return self.random.randrange(NODES)

    def new_name(self):
        self.names += 1
        return f"n{self.names}"

    def name_of(self, node):
        nodes = node.ok("GET", "/v1/cluster")["nodes"]
        return next(n["name"] for n in nodes if n["url"] == node.url)

    def put_in(self, at, url, name, data=None):
        others = [n.url for i, n in enumerate(self.site.nodes) if i != at]
        self.site.nodes[at] = self.site.node(url, name, others, data)

    def replace(self, at, url, name):
        self.site.wipe(at)
        self.put_in(at, url, name)
        self.site.start_all()

    def new_disk(self):
        at = self.pick()
        self.replace(at, self.site.nodes[at].url, self.name_of(self.site.nodes[at]))

    def new_disk_and_name(self):
        at = self.pick()
        self.replace(at, self.site.nodes[at].url, self.new_name())

    def new_disk_without_name(self):
        at = self.pick()
        self.replace(at, self.site.nodes[at].url, None)

    def new_disk_and_address(self):
        at = self.pick()
        self.replace(at, self.site.new_url(), self.name_of(self.site.nodes[at]))

    def new_machine(self):
        at = self.pick()
        former = self.name_of(self.site.nodes[at])
        self.replace(at, self.site.new_url(), self.new_name())
        cli(self.site.nodes[at], "cluster", "remove", former)

    def foreign_cluster(self):
        """Its shards have the ids of the old cluster's, and stay empty."""
        at = self.pick()
        url, name = self.site.nodes[at].url, self.name_of(self.site.nodes[at])
        self.site.wipe(at)
        self.site.nodes[at] = foreign = self.site.node(url, name, None).start()
        create(foreign, "other", shard_number=8)
        writes = self.writes()
        until(lambda: self.writes() > writes + 30, self.site.nodes)
        assert turns(foreign, "other") == {}
        self.replace(at, url, name)

    def move_addresses(self, places):
        """They stop, and take new addresses or each other's. Each knows that of one other node."""
        nodes = self.site.nodes
        for at in places:
            nodes[at].kill()
        urls = [nodes[at].url if self.random.random() < 0.3 else self.site.new_url()
                for at in places]
        self.random.shuffle(urls)
        now = {**dict(enumerate(self.site.urls())), **dict(zip(places, urls))}
        hub = self.pick()
        for at in places:
            seed = now[hub if hub != at else (hub + 1) % NODES]
            nodes[at] = self.site.node(now[at], nodes[at].name, [seed], nodes[at].data)
        self.site.start_all()

    def all_addresses(self):
        self.move_addresses(range(NODES))

    def one_address(self):
        self.move_addresses([self.pick()])

    def drop(self):
        node = self.site.nodes[self.pick()]
        for _ in range(3):
            create(node, "passing", replication_factor=1)
            assert put(node, "passing", range(500))
            node.ok("PATCH", "/collections/passing", {"params": {"replication_factor": 3}})
            node.ok("DELETE", "/collections/passing")

    def move_beside_dead_node(self):
        node = self.site.nodes[self.pick()]
        names = {n["id"]: n for n in node.ok("GET", "/v1/cluster")["nodes"]}
        seen = node.ok("GET", "/collections/c/cluster")
        holders = [s.get("peer_id", seen["peer_id"])
                   for s in seen["local_shards"] + seen["remote_shards"] if s["shard_id"] == 0]
        self.random.shuffle(holders)
        target = next(i for i in names if i not in holders)
        next(n for n in self.site.nodes if n.url == names[holders[1]]["url"]).kill()
        node = self.site.running()[0]
        cli(node, "cluster", "move", "c/0", names[holders[0]]["name"], names[target]["name"])
        until(lambda: not node.ok("GET", "/v1/cluster?timeout=2")["moving"], self.site.running())
        self.site.start_all()

    def backup_and_restore(self):
        node = self.site.nodes[self.pick()]
        create(node, "kept")
        assert put(node, "kept", range(100), 7)
        cli(node, "snapshot", "create")
        node.ok("DELETE", "/collections/kept")
        cli(self.site.nodes[self.pick()], "snapshot", "restore", "latest", "kept")
        assert until(lambda: turns(node, "kept"), self.site.nodes) == dict.fromkeys(range(100), 7)
        node.ok("DELETE", "/collections/kept")

    def lost_majority(self):
        """The writers pause until every replica has all, since the latest writes may be lost."""
        with contextlib.ExitStack() as paused:
            for writer in self.writers:
                paused.enter_context(writer.lock)
            self.site.await_level("c", 3, [next(self.fresh_ids) for _ in range(30)])
            lost = self.random.sample(range(NODES), 2)
            for at in lost:
                self.site.wipe(at)
        cli(self.random.choice(self.site.running()), "cluster", "recover", "--yes")
        for node in self.site.running():
            for name in [n["name"] for n in node.ok("GET", "/v1/cluster")["nodes"]
                         if n["state"] == "away"]:  # Nothing had lost its majority.
                ask(node, "POST", "/v1/cluster", {"remove": {"node": name}})
        for at in lost:
            self.put_in(at, self.site.nodes[at].url, self.new_name())
        self.site.start_all()

    def writes(self):
        return sum(w.writes for w in self.writers)

    def bear_a_death(self):
        self.site.nodes[self.pick()].kill()
        node = self.random.choice(self.site.running())
        until(lambda: put(node, "c", range(9000, 9020)), self.site.running())
        assert_kept(self.site, node, "c", self.writers)
        self.site.start_all()
        self.site.await_whole()


def test_the_cluster_survives_its_repairs(tmp_path):
    done = collections.Counter()
    with Site(tmp_path, "--backup-to", tmp_path / "backups") as site:
        create(site.start(NODES)[0], "c", shard_number=3)
        writers = [Writer(site, "c", number) for number in range(2)]
        operator = Operator(site, writers)
        for writer in writers:
            writer.start()
        try:
            for number in range(EVENTS):
                kind = operator.random.choice(Operator.KINDS)
                print(f"event {number}: {kind}", flush=True)
                getattr(operator, kind)()
                site.await_whole()
                operator.bear_a_death()
                done[kind] += 1
        finally:
            for writer in writers:
                writer.ends.set()
                writer.join()
        assert operator.writes() > EVENTS
        assert_kept(site, site.nodes[0], "c", writers)
    print(f"{EVENTS} events, {operator.writes()} acknowledged writes, 0 lost: {dict(done)}")
