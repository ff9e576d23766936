"""The cluster version. Earlier processes are played by their messages; test_upgrade.py runs real
ones."""

import contextlib
import json
from pathlib import Path
from typing import Any

import pytest
from shoald import Shoald, processes, until, wait_for_copies

import wire

C = "/collections/c"
RAISED = "raises the cluster version"


def send(server: Shoald, op: str, argument: dict[str, Any]) -> Any:
    with contextlib.closing(wire.as_process(server, 60)) as peer:
        return peer.ask(wire.frame(wire.KINDS["call"], [op, json.dumps(argument)]))


def version(server: Shoald) -> Any:
    return server.ok("GET", "/v1/cluster")["version"]


def join_as(server: Shoald, release: int) -> Any:
    return send(server, "catalog.propose", {"do": "join", "name": "old", "identity": "1",
                                            "url": "tcp://127.0.0.1:1", "release": release})


def too_old(server: Shoald) -> list[str]:
    problems = server.ok("GET", "/v1/status")["problems"]
    return [problem["subject"] for problem in problems if problem["kind"] == "process_too_old"]


def test_a_node_below_the_floor_is_refused_by_name(tmp_path: Path) -> None:
    with Shoald(tmp_path / "data") as server:
        status, reply = join_as(server, 5)
        assert status != 0 and b"node old runs a release before 0.6.0" in reply
        assert too_old(server) == ["node old"]


def test_a_single_process_records_its_version_once(tmp_path: Path) -> None:
    server = Shoald(tmp_path / "data")
    for _ in range(2):
        with server:
            assert version(server) == server.ok("GET", "/v1/status")["version"]
            status, reply = join_as(server, 6)
            assert status != 0 and b"upgrade this node" in reply
    assert server.times_logged(RAISED) == 1


@pytest.mark.parametrize("op", ["catalog.gossip", "catalog.watch"])
def test_a_gateway_below_the_floor_is_refused_and_one_at_it_counts(tmp_path: Path, op: str) -> None:
    with Shoald(tmp_path / "data") as server:
        own = version(server)
        for told in {"epoch": 0}, {"epoch": 0, "release": 5}:
            status, reply = send(server, op, told)
            assert status != 0 and b"on 127.0.0.1 runs a release before 0.6.0" in reply
        assert server.times_logged("a process is refused") == 1
        assert too_old(server) == ["a gateway or node on 127.0.0.1"]
        assert version(server) == own
        assert send(server, op, {"epoch": 0, "release": 6})[0] == 0
        assert version(server) == "0.6.0"


def test_the_catalog_keeps_the_version_and_gossip_tells_of_others(tmp_path: Path) -> None:
    with processes(tmp_path, 3) as nodes:
        a, b, c = nodes
        wait_for_copies(nodes)
        own = a.ok("GET", "/v1/status")["version"]
        c.kill()
        b.end()
        b.start()
        assert version(b) == own  # It has never heard from c.

        def tell(left_ms: int) -> None:
            earlier = [{"release": 6, "who": "worker w", "left_ms": left_ms}]
            assert send(a, "catalog.gossip", {"release": 7, "earlier": earlier})[0] == 0

        tell(1500)
        until(lambda: version(a) == version(b) == own, nodes)
        tell(20_000)
        until(lambda: version(b) == "0.6.0", nodes)
