"""Quotas of nodes: what a node does over a limit of its disk or its memory."""

from __future__ import annotations

import pathlib
import resource
import subprocess
from typing import Any

import pytest
from shoald import Shoald, processes, until, wait_for_copies

C = "/collections/c"
POINTS = {"points": [{"id": 1, "vector": [1]}]}


def upsert(server: Shoald) -> tuple[int, str]:
    status, answer = server.call("PUT", f"{C}/points?wait=true", POINTS)
    return status, str(answer)


def test_a_node_over_a_quota_takes_only_deletes(tmp_path: pathlib.Path) -> None:
    with Shoald(tmp_path / "data", kinds=["none"]) as server:
        server.ok("PUT", C, {"vectors": {"size": 1, "distance": "Dot"}})
        assert upsert(server)[0] == 200
        assert server.ok("GET", "/quotas")["usage"]["disk_usage_percent"] >= 1
        config: dict[str, Any] = {"enabled": False, "max_disk_usage_percent": 1}
        status, told = server.call("PUT", "/quotas", {"max_disk_usage_percent": 1})
        assert status == 200 and "quotas are off" in told["warning"]
        assert "warning" not in server.call("PUT", "/quotas", config)[1]
        assert server.ok("GET", "/quotas")["config"] == config and upsert(server)[0] == 200

        server.ok("PUT", "/quotas", {**config, "enabled": True})
        for _ in "before a restart", "after it":
            status, answer = upsert(server)
            assert status == 507 and "max_disk_usage_percent" in answer
            assert server.ok("GET", "/telemetry")["quota"]["exceeded"] == {"disk_usage": True}
            assert server.ok("GET", f"{C}/points/1")["id"] == 1
            server.stop()
            server.start()
        status, told = server.call("POST", f"{C}/points/vectors/delete?wait=true",
                                   {"points": [1], "vector": [""]})
        assert status == 507 and "delete whole points" in told["status"]["error"]
        server.ok("POST", f"{C}/points/payload/clear?wait=true", {"points": [1]})
        server.ok("POST", f"{C}/points/delete?wait=true", {"points": [1]})

        wrong = {"max_disk_usage_percent": 101}
        assert server.call("PUT", "/quotas", {**wrong, "enabled": True})[0] == 422
        assert upsert(server)[0] == 507
        status, answer = server.call("PUT", "/quotas", wrong)
        assert status == 422 and "max_disk_usage_percent" in answer["status"]["error"]
        assert upsert(server)[0] == 507
        server.ok("PUT", "/quotas", {"enabled": False})
        assert server.ok("GET", "/quotas")["config"] == {"enabled": False}
        assert upsert(server)[0] == 200
        assert server.call("PUT", "/quotas", {"limt": 1})[1]["ignored"] == "limt"


def test_a_node_finds_its_disk_full_and_stays_so_until_the_margin(tmp_path: pathlib.Path) -> None:
    data = tmp_path / "data"
    data.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", "size=200m", "shoal-test", data]
    if subprocess.run(mount, check=False, capture_output=True).returncode != 0:
        pytest.skip("a small file system cannot be mounted here")
    try:
        with Shoald(data, kinds=["none"]) as server:
            server.ok("PUT", C, {"vectors": {"size": 1, "distance": "Dot"}})
            assert upsert(server)[0] == 200
            base = server.ok("GET", "/quotas")["usage"]["disk_usage_percent"]
            server.ok("PUT", "/quotas", {"enabled": True, "release_margin_percent": 10,
                                         "max_disk_usage_percent": base + 20})
            (data / "filler").write_bytes(bytes(50 << 20))
            until(lambda: upsert(server)[0] == 507, [server])
            for percent, status in (15, 507), (5, 200), (15, 200):
                with (data / "filler").open("r+b") as filler:  # It is never empty in between.
                    filler.write(bytes(percent * (2 << 20)))
                    filler.truncate()
                assert server.ok("GET", "/quotas")["usage"]["exceeded"] == (status == 507)
                assert upsert(server)[0] == status
    finally:
        subprocess.run(["umount", data], check=True)


def test_a_quota_of_memory_refuses_points(tmp_path: pathlib.Path) -> None:
    with Shoald(tmp_path / "data", kinds=["none"]) as server:
        server.ok("PUT", C, {"vectors": {"size": 1, "distance": "Dot"}})
        assert upsert(server)[0] == 200
        # With a limit a little over what it has reserved, it uses a share that can be told.
        pages = int(pathlib.Path(f"/proc/{server.process.pid}/statm").read_text().split()[5])
        limit = pages * resource.getpagesize() + (32 << 20)
        resource.prlimit(server.process.pid, resource.RLIMIT_DATA, (limit, resource.RLIM_INFINITY))
        if server.ok("GET", "/quotas")["usage"]["resident_memory_percent"] == 0:
            pytest.skip("the server uses less than 1 % of the memory that it has reserved")
        server.ok("PUT", "/quotas", {"enabled": True, "max_resident_memory_percent": 1})
        status, answer = upsert(server)
        assert status == 507 and "max_resident_memory_percent" in answer


def test_every_node_of_a_cluster_is_held(tmp_path: pathlib.Path) -> None:
    with processes(tmp_path, 3) as nodes:
        wait_for_copies(nodes)
        nodes[0].ok("PUT", C, {"vectors": {"size": 1, "distance": "Dot"}})
        nodes[1].ok("PUT", "/quotas", {"enabled": True, "max_disk_usage_percent": 1})
        peers = nodes[1].ok("GET", "/quotas")["peers"]
        assert [peer["exceeded"] for peer in peers.values()] == [True] * 3
        assert [upsert(node)[0] for node in nodes] == [507] * 3
        until(lambda: all(node.times_logged("short of room") for node in nodes), nodes)
        nodes[2].kill()
        status, answer = nodes[0].call("PUT", "/quotas", {"max_disk_usage_percent": 1})
        assert status == 200 and "node c does not answer" in answer["warning"]
        assert "quotas are off" in answer["warning"]
        until(lambda: upsert(nodes[0])[0] == 200, nodes)
        status, answer = nodes[0].call("PUT", "/quotas", {"enabled": True})
        assert status == 200 and "node c does not answer" in answer["warning"]
