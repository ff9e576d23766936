"""The cluster version. Earlier processes are played by their messages; test_upgrade.py runs real
ones."""

import contextlib
import json
from pathlib import Path
from typing import Any

from shoald import Shoald, processes, until, wait_for_copies

import wire

C = "/collections/c"
EMPTY = {"filter": {"must": [{"is_empty": {"key": "offers[].price"}}]}}
GLOB = {"filter": {"must": [{"key": "path", "match": {"glob": "*.md"}}]}}
NESTED = {"field_name": "offers[].price", "field_schema": {"type": "integer", "nested": "offers"}}
CODE = {"field_name": "text", "field_schema": {"type": "text", "tokenizer": "code"}}
STRICT = {"strict_mode_config": {"require_tenant_filter": True}}


def send(server: Shoald, op: str, argument: dict[str, Any]) -> Any:
    with contextlib.closing(wire.as_process(server, 60)) as peer:
        return peer.ask(wire.frame(wire.KINDS["call"], [op, json.dumps(argument)]))


def gossip_as(server: Shoald, release: str) -> None:
    told = {"0.3.0": {"epoch": 1}, "0.4.0": {"epoch": 1, "level": 3}}[release]
    assert send(server, "catalog.gossip", told)[0] == 0


def version(server: Shoald) -> Any:
    return server.ok("GET", "/v1/cluster")["version"]


def test_features_wait_for_an_earlier_gateway(tmp_path: Path) -> None:
    requests = [("POST", f"{C}/points/delete", EMPTY), ("POST", f"{C}/points/delete", GLOB),
                ("PUT", f"{C}/index", NESTED), ("PUT", f"{C}/index", CODE),
                ("PUT", "/collections/strict", STRICT), ("PATCH", C, STRICT),
                ("PUT", "/quotas", {"enabled": True})]
    with Shoald(tmp_path / "data") as server:
        assert version(server) == server.ok("GET", "/v1/status")["version"]
        server.ok("PUT", C, {})
        server.ok("PUT", "/collections/plain", {})
        server.ok("PUT", f"{C}/index?wait=true", NESTED)
        for request in requests:
            gossip_as(server, "0.3.0")
            status, answer = server.call(*request)
            assert status == 503 and "upgrade all processes to 0.4.0" in str(answer), request
        server.ok("POST", "/collections/plain/points/delete", EMPTY)
        server.ok("POST", f"{C}/points/scroll", EMPTY)
        server.end()
        server.start()
        gossip_as(server, "0.4.0")
        assert version(server) == "0.4.0"
        for request in requests:
            server.ok(*request)


def test_a_new_cluster_has_its_version_before_its_first_collection(tmp_path: Path) -> None:
    with processes(tmp_path, 2) as nodes:
        nodes[1].ok("PUT", C, {})
        assert any(node.times_logged("raises the cluster version") for node in nodes)


def test_the_catalog_keeps_the_version_and_gossip_tells_of_workers(tmp_path: Path) -> None:
    with processes(tmp_path, 3) as nodes:
        a, b, c = nodes
        wait_for_copies(nodes)
        until(lambda: a.times_logged("raises the cluster version"), nodes)
        own = a.ok("GET", "/v1/status")["version"]
        b.ok("PUT", C, {})
        c.kill()
        b.end()
        b.start()
        assert version(b) == own  # It has never heard from c.
        status, reply = send(a, "catalog.propose",
                             {"do": "join", "name": "old", "identity": "1", "url": c.nng})
        assert status != 0 and b"upgrade this node" in reply

        send(a, "catalog.gossip", {"earlier": [{"release": 4, "who": "gone", "left_ms": 1500}]})
        until(lambda: version(a) == version(b) == own, nodes)

        def has_spread() -> bool:
            assert send(a, "generator.register", {"name": "w", "url": c.nng, "models": []})[0] == 0
            return "worker w has run" in str(b.call("POST", f"{C}/points/delete", GLOB))

        until(has_spread, nodes)
