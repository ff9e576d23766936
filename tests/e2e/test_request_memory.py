"""Parallel large requests stay within one budget of memory, and all succeed."""

import json
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
from shoald import Shoald, until
from test_resources import peak_mib

POINTS = "/collections/c/points"
BUDGET = ["--request-memory", "32MiB"]
SCROLL = {"limit": 2000, "with_payload": True}


def create(server, **settings):
    server.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"}, **settings})


def fill(server):
    """Writes 16 MB of payloads."""
    points = [{"id": n, "vector": [n, 1], "payload": {"text": "x" * 8000}} for n in range(2000)]
    for at in range(0, 2000, 100):
        server.ok("PUT", f"{POINTS}?wait=true", {"points": points[at:at + 100]})


def growth(server, request, count):
    """Returns by how many MiB `count` requests at once raise the peak of one."""
    server.ok(*request)
    alone = peak_mib(server)
    with ThreadPoolExecutor(count) as pool:
        assert len(set(pool.map(lambda _: len(server.ok(*request)), range(count)))) == 1
    return peak_mib(server) - alone


def test_large_bodies_wait_before_they_are_read_and_parsed(tmp_path):
    """Each has 8 MB, and takes 100 MB to parse."""
    body = '{"points": [{"id": 1, "vector": [1, 0]}], "unknown": [' + "0," * 4_000_000 + "0]}"
    with Shoald(tmp_path / "a", args=BUDGET) as server:
        create(server)
        assert growth(server, ("PUT", POINTS, body), 16) < 100


@pytest.mark.parametrize("is_remote", [False, True])
def test_large_answers_wait_for_their_memory(tmp_path, is_remote):
    with (Shoald(tmp_path / "a", args=BUDGET) as a,
          Shoald(tmp_path / "b", args=BUDGET, roles="gateway", join=a.nng) as b):
        create(a)
        fill(a)
        assert growth(b if is_remote else a, ("POST", f"{POINTS}/scroll", SCROLL), 16) < 100


def test_beside_a_full_budget_small_requests_pass_and_large_ones_time_out(tmp_path):
    with Shoald(tmp_path / "a", args=BUDGET) as server:
        create(server)
        fill(server)
        host, port = server.http.rsplit(":", 1)
        body = json.dumps(SCROLL)
        with socket.create_connection((host, int(port))) as unread:
            unread.sendall(f"POST {POINTS}/scroll HTTP/1.1\r\nHost: {host}\r\n"
                           f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
            assert unread.recv(12) == b"HTTP/1.1 200"
            status, reply = server.call("POST", f"{POINTS}/scroll?timeout=1", SCROLL)
            assert status == 503 and "hold the memory" in str(reply)
            server.ok("PUT", f"{POINTS}?wait=true", {"points": [{"id": 1, "vector": [1, 0]}]})
            assert len(server.ok("POST", f"{POINTS}/scroll", {"limit": 10})["points"]) == 10
        until(lambda: server.call("POST", f"{POINTS}/scroll?timeout=1", SCROLL)[0] == 200, [server])
