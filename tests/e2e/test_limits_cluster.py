"""One limit at several gateways that are killed under their clients. SHOAL_TEST_SECONDS=600 does it
for a minute, and for another with four gateways whose links are cut, too."""

from __future__ import annotations

import dataclasses
import http.client
import os
import random
import threading
import time
from pathlib import Path

import pytest
from conftest import SEED
from links import linked_processes, may_link
from shoald import Shoald, processes, restart, scaled, until

GATEWAYS = 3
RATE, BURST = 200, 50
SECONDS = max(2, int(os.environ.get("SHOAL_TEST_SECONDS", "0")) // 10)
QUOTA = 500
# The bound is looked for in spans that begin at these distances.
STEP_S = 0.05


@dataclasses.dataclass(frozen=True)
class Passed:
    """A request that was allowed at some moment between the two."""

    sent: float
    answered: float


class Client(threading.Thread):
    """Asks one gateway as often as it can."""

    def __init__(self, server: Shoald, stop: threading.Event,
                 key: dict[str, str] | None = None) -> None:
        super().__init__()
        self.server, self.stop, self.key = server, stop, key or {}
        self.passed: list[Passed] = []
        self.statuses: set[int] = set()

    def run(self) -> None:
        while not self.stop.is_set():
            sent = time.monotonic()
            try:
                status = self.server.call("GET", "/collections", headers=self.key)[0]
            except (OSError, http.client.HTTPException):  # it is down
                continue
            self.statuses.add(status)
            if status == 200:
                self.passed.append(Passed(sent, time.monotonic()))


def check_spans(passed: list[Passed]) -> None:
    """Requests that were sent and answered within a span were allowed within it."""
    passed.sort(key=lambda p: p.answered)
    begin = min(p.sent for p in passed)
    while begin < passed[-1].answered:
        inside = 0
        for p in passed:
            if p.sent >= begin:
                inside += 1
                most = BURST + RATE * (p.answered - begin)
                assert inside <= most, f"{inside} passed in {p.answered - begin:.3f} s"
        begin += STEP_S


def use_up(nodes: list[Shoald], key: dict[str, str]) -> int:
    """How many requests pass before every node says that nothing is left of the quota."""
    passed = 0
    deadline = time.monotonic() + scaled(60)
    for node in nodes:
        answer: object = None
        while "has 0 left" not in str(answer):
            assert time.monotonic() < deadline, answer
            status, answer = node.call("GET", "/collections", headers=key)
            assert status in (200, 429, 503), answer  # 503: the catalog chooses a leader
            passed += status == 200
    return passed


def key_of(node: Shoald, tenant: str, limits: str) -> dict[str, str]:
    """Makes a tenant with these limits, and a key for it."""
    def admitted(method, path, body):
        """The operator's own budget begins empty whenever it gets a new owner."""
        status, answer = node.call(method, f"/v1/tenants/{tenant}{path}", body)
        assert status in (200, 429), answer
        return status == 200 and answer

    until(lambda: admitted("PUT", "", {"limits": limits}), [node])
    made = until(lambda: admitted("POST", "/keys", {"all_points": True}), [node])["result"]
    return {"api-key": made["key"]}


def pass_once(node: Shoald, key: dict[str, str]) -> None:
    """A key that was just made at another node gets 401 until this one has the new catalog."""
    def status_if_known() -> int:
        status = node.call("GET", "/collections", headers=key)[0]
        return 0 if status == 401 else int(status)

    assert until(status_if_known, [node]) == 200


def check_quota(nodes: list[Shoald]) -> None:
    """A quota of a day holds when the whole cluster is killed in the middle of it."""
    deadline = time.monotonic() + scaled(30)
    while nodes[0].call("GET", "/collections")[0] != 200:  # a new owner waits for old leases
        assert time.monotonic() < deadline
        time.sleep(0.05)
    key = key_of(nodes[0], "ada", f"q=requests:{QUOTA}/day")
    for node in nodes:
        pass_once(node, key)
    for node in nodes * 29:
        node.ok("GET", "/collections", headers=key)
    restart(nodes)
    # No gateway remembers the tenant, but the catalog does.
    while nodes[1].call("GET", "/readyz")[0] != 200 or not (
            uses := nodes[1].ok("GET", "/v1/tenants/ada/limits")):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    assert uses[0]["remaining"] <= QUOTA - 30 * len(nodes), uses
    passed = 30 * len(nodes) + use_up(nodes, key)
    assert QUOTA - len(nodes) * QUOTA // 50 <= passed <= QUOTA


def holds(node: Shoald) -> bool:
    """Takes one of three places that all nodes have together, and does not give it back."""
    rule = {"key": "jobs", "limits": "c=concurrent_requests:3", "reserve": True}
    status, answer = node.call("POST", "/v1/limits/check",
                               {**rule, "cost": {"concurrent_requests": 1}})
    assert status in (200, 429), answer  # 429: of the limit that these requests have themselves
    return bool(status == 200 and answer["result"]["allowed"])


def check_places(nodes: list[Shoald]) -> None:
    """Nodes have their places together, and those that a dead one held are free again."""
    key = key_of(nodes[0], "eve", "c=concurrent_requests:1")
    for node in nodes:
        pass_once(node, key)
    for node in nodes * 10:  # whoever sends one request after the other is not refused
        node.ok("GET", "/collections", headers=key)
    assert [holds(node) for node in nodes] == [True] * 3
    time.sleep(1.1)  # for longer than a lease
    assert [holds(node) for node in nodes] == [False] * 3
    nodes[1].kill()
    deadline = time.monotonic() + scaled(30)
    while not holds(nodes[2]):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    assert not holds(nodes[0])
    nodes[1].start()


def test_no_span_has_more_than_the_limit(tmp_path: Path) -> None:
    chance = random.Random(SEED)
    rule = f"r=requests:{RATE}/s,burst={BURST},exact"
    stop = threading.Event()
    with processes(tmp_path, GATEWAYS, "--limits", rule) as nodes:
        check_quota(nodes)
        check_places(nodes)
        clients = [Client(node, stop) for node in nodes for _ in range(2)]
        for client in clients:
            client.start()
        deadline = time.monotonic() + scaled(30)
        while not any(client.passed for client in clients):  # a new owner waits for old leases
            assert time.monotonic() < deadline
            time.sleep(0.05)
        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            time.sleep(chance.uniform(0.5, 1))
            victim = chance.choice(nodes[1:])
            victim.kill()
            victim.start()
        stop.set()
        for client in clients:
            client.join()
    assert set().union(*(client.statuses for client in clients)) <= {200, 429}
    passed = [p for client in clients for p in client.passed]
    check_spans(passed)


@pytest.mark.skipif("SHOAL_TEST_SECONDS" not in os.environ or not may_link(),
                    reason="long, and needs network namespaces")
def test_nor_has_any_while_links_are_cut(tmp_path: Path) -> None:
    chance = random.Random(SEED)
    stop = threading.Event()
    with linked_processes(tmp_path, 4) as nodes:
        key = key_of(nodes[0], "ada", f"r=requests:{RATE}/s,burst={BURST},exact")
        clients = [Client(node, stop, key) for node in nodes]
        for client in clients:
            client.start()
        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            sender, *others = chance.sample(nodes, chance.choice((2, 4)))
            for arrives in (False, True):
                for other in others:
                    sender.sends_to(other, arrives)
                time.sleep(chance.uniform(0.5, 2))
            victim = chance.choice(nodes)
            victim.kill()
            victim.start()
        stop.set()
        for client in clients:
            client.join()
    # 401: a gateway has not heard of the key yet. 503: it has just started.
    assert set().union(*(client.statuses for client in clients)) <= {200, 401, 429, 503}
    assert all(client.passed for client in clients)
    passed = [p for client in clients for p in client.passed]
    print(f"{len(passed)} requests passed; statuses {set().union(*(c.statuses for c in clients))}")
    check_spans(passed)
