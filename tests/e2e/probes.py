"""Probes check that the list of problems names the cause of each lasting failure."""

import threading
import time
from typing import Any

from machines import Site, ask
from shoald import Shoald

FAILING_SECONDS = 10


class Probe(threading.Thread):
    """Repeats one request through one node, and holds its failures against that node's list."""

    REQUESTS = (("POST", "points/scroll?consistency=majority", {}),
                ("PUT", "points?wait=true", {"points": [{"id": 1, "vector": {}}]}))

    def __init__(self, site: Site, at: int, request: tuple[str, str, object]) -> None:
        super().__init__(daemon=True)
        self.site, self.at, self.request = site, at, request
        self.collection = f"probe-{site.nodes[at].zone}"
        self.ends = threading.Event()
        self.failing_since: float | None = None
        self.explained: list[Any] = []  # the lists that were seen during failures
        self.unexplained: list[Any] = []

    def failure(self, node: Shoald) -> Any:
        """A stopped process has no list, and a collection that is not restored yet is no fault."""
        method, path, body = self.request
        status, answer = ask(node, method, f"/collections/{self.collection}/{path}&timeout=2", body)
        return None if status in (0, 200, 404) else (status, answer)

    def explains(self, problems: list[Any], status: int) -> bool:
        kinds = {p["kind"] for p in problems
                 if p.get("collection", self.collection) == self.collection}
        if status == 507:
            return kinds >= {"disk_full", "read_only"}
        return bool(kinds & {"no_majority", "no_leader", "read_only", "shard_failed",
                             "shard_unavailable", "catalog_unavailable", "disk_slow"})

    def run(self) -> None:
        while not self.ends.wait(1):
            node, began = self.site.nodes[self.at], time.monotonic()
            failure = self.failure(node)
            self.failing_since = failure and (self.failing_since or began)
            if not self.failing_since or time.monotonic() - self.failing_since < FAILING_SECONDS:
                continue
            status, answer = ask(node, "GET", "/v1/status")
            problems = answer["result"]["problems"] if status == 200 else []
            if self.explains(problems, failure[0]):
                self.explained.append(problems)
            elif status != 0 and self.failure(node):  # Otherwise it has healed meanwhile.
                self.unexplained.append((node.name, self.request, failure, status, problems))
