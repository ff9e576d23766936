"""The events of chaos_features.py in which a disk, a clock or a provider is half broken."""

import concurrent.futures
import datetime
import time

from machine_faults import DAY_S, HANGS_MS
from machines import ask, until


def time_of(text):
    return datetime.datetime.strptime(text, "%Y-%m-%dT%H:%M:%S%z").timestamp()


class Sickness:
    """A part of its World."""

    KINDS = ("hung_disk", "slow_disk", "failing_disk", "clock_ahead", "clock_behind",
             "slow_provider")

    def await_problem(self, kind, node):
        until(lambda: (kind, node.name) in {(p["kind"], p.get("subject")) for p in
                                            self.status(self.gateway())["problems"]},
              self.site.nodes)

    def sicken(self, kind, *disk, **more):
        """Returns the node, whose disk is sound again. Shards with other replicas go on."""
        node = self.random.choice(self.site.nodes)
        node.machine.set_disk(*disk, **more)
        self.await_problem(kind, node)
        until(lambda: ask(node, "GET", "/readyz")[0] == 503, self.site.nodes)
        for gateway in self.site.nodes[:3]:
            self.store("eu2", "", gateway)
            assert self.read("eu2", gateway) == self.model["eu2"].texts
        if node.zone == "us" and kind == "disk_failing":
            self.await_explained("d", {(kind, "d"), ("read_only", None)})
        node.machine.set_disk()
        return node

    def hung_disk(self):
        self.sicken("disk_failing", HANGS_MS)

    def slow_disk(self):
        self.sicken("disk_slow", 1500)

    def failing_disk(self):
        self.sicken("disk_failing", fails=True).kill()
        self.site.start_all()

    def step_clock(self, ahead_s):
        """Backups must go on under their true dates, or a later restore would choose wrongly."""
        node = self.gateway()
        restarts = self.random.random() < 0.5
        if restarts:
            node.kill()
        node.machine.set_clock(ahead_s)
        self.site.start_all()
        self.await_problem("clock_skew", node)
        self.write()
        self.sleep()
        self.backup()
        listed = self.insist(node, "GET", "/v1/snapshots")[1]
        assert all(abs(time_of(b["created"]) - time.time()) < DAY_S for b in listed), listed
        node.machine.set_clock(0)

    def clock_ahead(self):
        self.step_clock(400 * DAY_S)

    def clock_behind(self):
        self.step_clock(-400 * DAY_S)

    def slow_provider(self):
        """Keys change while writes wait for their vectors."""
        provider = self.providers["eu"]
        provider.before = lambda _: time.sleep(3)
        with concurrent.futures.ThreadPoolExecutor() as beside:
            writes = [beside.submit(self.store, name, "", node)
                      for name, node in zip(("eu1", "eu2"), self.site.nodes)]
            self.revoke_key()
            for write in writes:
                write.result()
        provider.before = lambda _: None
