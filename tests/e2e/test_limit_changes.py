"""Limits and keys that the operator changes while tenants use them.
tests/limit/test_rule_changes.c has the simulation."""

from __future__ import annotations

import os
import pathlib
import subprocess
from collections.abc import Iterator

import pytest
from machines import cli
from shoald import BIN, Shoald, processes, until

OPERATOR = {"api-key": "the-operators-key-of-this-test"}
ARGS = ("--api-key", OPERATOR["api-key"])
EARLIER = os.environ.get("SHOAL_EARLIER_SHOALD")

needs_0_6 = pytest.mark.skipif(
    EARLIER is None or " 0.6." not in subprocess.check_output([EARLIER, "--version"], text=True),
    reason="scripts/test_upgrade.sh runs it with release 0.6")


class Tenant:
    def __init__(self, server, name, limits, **more):
        self.server, self.name, self.path = server, name, f"/v1/tenants/{name}"
        self.operate("PUT", "", {"limits": limits, **more})
        made = self.operate("POST", "/keys", {})
        self.key, self.key_id = {"api-key": made["key"]}, made["id"]

    def operate(self, method, path, body=None):
        return self.server.ok(method, self.path + path, body, headers=OPERATOR)

    def change(self, limits):
        self.operate("PATCH", "", {"limits": limits})

    def passing(self, requests, server=None):
        statuses = [(server or self.server).call("GET", "/collections", headers=self.key)[0]
                    for _ in range(requests)]
        assert set(statuses) <= {200, 429}, statuses
        return statuses.count(200)

    def own(self, server=None):
        uses = (server or self.server).ok("GET", "/v1/caller/limits", headers=self.key)
        return [(use["of"], use["who"], use["remaining"]) for use in uses]

    def known_to(self, nodes):
        for node in nodes:
            until(lambda n=node: n.call("GET", "/v1/caller", headers=self.key)[0] == 200, nodes)

    def listed(self, server=None):
        uses = (server or self.server).ok("GET", "/v1/limits", headers=OPERATOR)
        return [(use["limit"]["name"], use["limit"]["quota"], use["remaining"]) for use in uses
                if use["who"].split("/")[0] == self.name]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with Shoald(tmp_path_factory.mktemp("changes") / "data", args=ARGS) as running:
        yield running


def test_a_changed_quota_counts_the_requests_that_were_made(server):
    shop = Tenant(server, "shop", "plan=requests:1000000/month")
    assert shop.passing(3) == 3
    for name, quota in (("plan", 2000000), ("plan", 5000), ("renamed", 10)):
        shop.change(f"{name}=requests:{quota}/month")
        assert shop.listed() == [(name, quota, quota - 3)]
    assert shop.passing(20) == 7
    shop.change("plan=requests:12/day")
    assert shop.passing(20) == 2


def test_changing_back_and_forth_gives_no_free_budget(server):
    flip = Tenant(server, "flip", "r=requests:5/h")
    assert flip.passing(9) == 5
    for limits in ("r=requests:4/h", "s=requests:5/2h", "r=requests:5/h,algorithm=sliding_log",
                   "r=requests:5/month", "r=requests:5/h"):
        flip.change("")
        flip.change(limits)
        assert flip.passing(3) == 0, limits


def test_only_rules_in_force_are_listed(server):
    old = Tenant(server, "old", "r=requests:100/h")
    key = old.operate("POST", "/keys", {"limits": "k=requests:9/h"})
    server.ok("GET", "/collections", headers={"api-key": key["key"]})
    old.change("r=requests:5/h")
    assert old.listed() == [("r", 5, 4), ("k", 9, 8)]
    old.operate("DELETE", f"/keys/{key['id']}")
    old.change("")
    assert old.listed() == []
    old.change("r=requests:5/h; d=requests:5/day")
    assert old.passing(9) == 4
    old.change("r=requests:5/h")
    old.operate("DELETE", "")
    assert old.listed() == []
    assert Tenant(server, "old", "r=requests:5/h; d=requests:5/day").passing(9) == 5


@pytest.mark.parametrize("window", ["day", "h"])
def test_a_parent_and_its_children_have_one_budget(server, window):
    parent = Tenant(server, f"parent-{window}", f"r=requests:5/{window}")
    assert parent.passing(2) == 2
    child = Tenant(server, f"child-{window}", "", parent=parent.name)
    assert child.passing(9) + parent.passing(9) == 3
    assert parent.listed() == [("r", 5, 0)]
    assert child.own() == [("organisation", parent.name, 0)]
    parent.change(f"r=requests:7/{window}")
    assert child.passing(9) + parent.passing(9) == 2


@pytest.mark.parametrize("limits", ["requests:2/month", "bytes_read:10/h"])
def test_a_tenant_over_its_quota_reads_its_limits_however_often(server, limits):
    over = Tenant(server, "over-" + limits.split(":")[0], f"r={limits}")
    assert over.passing(9) < 9
    assert over.name in cli(server, "--api-key", over.key["api-key"], "limits")
    for _ in range(100):  # Only the first 30 are sure to ask all nodes.
        assert over.own() == [("tenant", over.name, 0)]


def test_usage_and_graces_outlast_a_restart(tmp_path: pathlib.Path):
    with Shoald(tmp_path / "data", args=(*ARGS, "--limits", "a=requests:9000/month")) as server:
        ada, bob = Tenant(server, "ada", "plan=requests:1000000/month"), Tenant(server, "bob", "")
        assert (ada.passing(3), bob.passing(3)) == (3, 3)
        rotated = [ada.operate("POST", f"/keys/{ada.key_id}/rotate")["key"] for _ in range(3)]
    with Shoald(tmp_path / "data", args=(*ARGS, "--limits", "b=requests:8/month")) as server:
        ada.server = bob.server = server
        assert bob.passing(9) == 5
        server.ok("GET", "/v1/caller", headers=ada.key)
    with Shoald(tmp_path / "data", args=ARGS) as server:
        ada.server = server
        ada.change("renamed=requests:10/month")
        for key in rotated:
            server.ok("GET", "/collections", headers={"api-key": key})
        assert ada.passing(9) == 4


def test_each_old_secret_keeps_its_own_grace(server):
    def statuses(*keys):
        return [server.call("GET", "/collections", headers={"api-key": k})[0] for k in keys]

    keys = Tenant(server, "keys", "")
    first, path = keys.key["api-key"], f"/keys/{keys.key_id}/rotate"
    second = keys.operate("POST", path)["key"]
    third = keys.operate("POST", path, {"grace_s": 1})["key"]
    until(lambda: statuses(first, second, third) == [200, 401, 200], [server], seconds=20)
    for _ in range(31):
        last = keys.operate("POST", path)["key"]
    status, answer = server.call("POST", keys.path + path, headers=OPERATOR)
    assert status == 422 and "32 old secrets" in str(answer)
    assert statuses(first, third, last) == [200, 200, 200]
    newest = keys.operate("POST", path, {"grace_s": 0})["key"]
    assert statuses(first, third, last, newest) == [401, 401, 401, 200]


def test_gateways_report_their_usage_without_another_request(tmp_path: pathlib.Path):
    with processes(tmp_path, 3, *ARGS) as nodes:
        ada = Tenant(nodes[0], "ada", "h=requests:500/24h; m=requests:1000000/month")
        ada.known_to(nodes)
        for node in nodes:
            assert ada.passing(2, node) == 2
        ada.change("hour=requests:10/12h; m=requests:20/month; d=requests:30/day")
        for node in nodes:
            until(lambda n=node: ada.listed(n) == [("hour", 10, 4), ("m", 20, 14), ("d", 30, 24)],
                  nodes)
        ada.change("hour=requests:10/12h,algorithm=leaky_bucket; m=requests:20/month; "
                   "d=requests:30/day")  # The owner keeps this budget.
        child = Tenant(nodes[0], "child", "", parent="ada")
        child.known_to(nodes)
        assert child.own(nodes[2]) == [("organisation", "ada", left) for left in (4, 14, 24)]
        assert ada.passing(1, nodes[1]) + child.passing(9, nodes[1]) == 4


def earlier(folder, **more):
    node = Shoald(folder, **more)
    node.command[0] = EARLIER
    return node


@needs_0_6
def test_a_quota_holds_through_an_upgrade(tmp_path: pathlib.Path):
    def upgrade(node):
        node.keep_ports()
        node.stop()
        node.command[0] = str(BIN / "shoald")
        node.start()

    def rotate():
        return b.call("POST", f"{ada.path}/keys/{ada.key_id}/rotate", headers=OPERATOR)[0]

    def spend(node, requests):
        for _ in range(requests):
            until(lambda: node.call("GET", "/collections", headers=ada.key)[0] == 200, [a, b])

    with earlier(tmp_path / "a", name="a", args=ARGS) as a, \
            earlier(tmp_path / "b", name="b", roles="gateway,node", join=a.nng, args=ARGS) as b:
        ada = Tenant(a, "ada", "plan=requests:10/month")
        spend(b, 2)
        upgrade(b)
        spend(a, 1)
        spend(b, 2)
        assert ada.listed(a)[0][2] <= 5  # What `b` has borrowed counts as used.
        assert (rotate(), rotate()) == (200, 503)
        upgrade(a)
        until(lambda: rotate() == 200, [a, b])
        spend(b, 1)
        ada.change("renamed=requests:9/month")
        # On a busy machine a process may end before it has returned what it has borrowed.
        assert 0 < ada.passing(9) + ada.passing(9, b) <= 3


@needs_0_6
def test_usage_in_an_earlier_backup_stays_used(tmp_path: pathlib.Path):
    args = (*ARGS, "--backup-to", tmp_path / "store")
    with earlier(tmp_path / "a", args=args) as a:
        ada = Tenant(a, "ada", "plan=requests:10/month")
        assert (ada.passing(3), Tenant(a, "child", "", parent="ada").passing(2)) == (3, 2)
        a.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"}}, headers=OPERATOR)
    with earlier(tmp_path / "a", args=args) as a:
        # A process that ends on a busy machine may not get to return what it has borrowed.
        left = 10 - sum(10 - remaining for _, _, remaining in ada.listed(a))
        assert 0 < left <= 5
    with Shoald(tmp_path / "a", args=args) as a, \
            Shoald(tmp_path / "g", roles="gateway", join=a.nng, args=args) as gateway:
        ada.known_to([gateway])
        gateway.ok("POST", "/v1/snapshots", headers=OPERATOR)
        assert ada.passing(9, a) == left
    with Shoald(tmp_path / "b", args=args) as b:
        ada = Tenant(b, "ada", "plan=requests:10/month")
        assert ada.passing(1) == 1
        b.stop()  # What it has borrowed would come on top.
        b.start()
        b.ok("POST", "/v1/snapshots/latest/restore", {}, headers=OPERATOR)
        assert ada.passing(9) == left
