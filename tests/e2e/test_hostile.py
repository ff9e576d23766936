"""Clients that are slow on purpose, by the hundred: half a header, half a body, an answer that is
hardly read. Who behaves is answered all the same, and little memory is held for the others."""

import re
import shutil
import subprocess
import time

import pytest
from shoald import SLOWDOWN, Shoald, scaled
from test_http import answered, connect, resident

TOOL = shutil.which("slowhttptest")
EACH = 700  # connections of each kind
SECONDS = 60  # after which the tool would end by itself
ASKED = 2000
GROWTH_MAX = 64 << 20
C = "/collections/c"
LONG = "x" * 100_000
# Some bytes every second, as slowly as they like.
KINDS = {
    "header": ["-H", "-u", "{url}/collections"],
    "body": ["-B", "-s", "1000000", "-u", "{url}" + C + "/points/scroll"],
    "read": ["-X", "-w", "512", "-y", "1024", "-n", "1", "-z", "32",
             "-u", "{url}" + C + "/points/1"],
}


@pytest.fixture
def server(tmp_path):
    with Shoald(tmp_path / "data") as started:
        started.ok("PUT", C, {"vectors": {"size": 4, "distance": "Dot"}})
        started.ok("PUT", f"{C}/points?wait=true", {"points": [
            {"id": 1, "vector": [1, 2, 3, 4], "payload": {"long": LONG}},
            *({"id": i, "vector": [i, 2, 3, 4], "payload": {}} for i in range(2, 2000))]})
        yield started


def connections(server):
    metrics = server.call("GET", "/metrics")[1]
    return int(re.search(r"shoal_http_connections (\d+)", metrics)[1])


def attack(server):
    tools = [subprocess.Popen(
        [TOOL, *(word.format(url=f"http://{server.http}") for word in kind), "-c", str(EACH),
         "-r", "500", "-i", "1", "-x", "8", "-l", str(SECONDS), "-p", "60"],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for kind in KINDS.values()]
    deadline = time.monotonic() + scaled(30)
    while connections(server) < 0.9 * EACH * len(KINDS):
        assert time.monotonic() < deadline, f"{connections(server)} slow connections"
        assert all(tool.poll() is None for tool in tools)
        time.sleep(0.1)  # polls another process
    return tools


@pytest.mark.skipif(TOOL is None, reason="slowhttptest is not installed (deps/apt_test.txt)")
@pytest.mark.skipif(SLOWDOWN > 1, reason="a sanitizer's memory says nothing of ours")
def test_slow_clients_hold_up_nobody(server):
    body = b'{"query": [1, 0, 0, 1], "limit": 10}'
    ask = (f"POST {C}/points/query HTTP/1.1\r\nHost: localhost\r\n"
           f"Content-Length: {len(body)}\r\n\r\n").encode() + body
    good = connect(server)
    before = resident(server)
    tools = attack(server)
    try:
        for _ in range(ASKED):
            good.sendall(ask)
            assert answered(good) == b"HTTP/1.1 200 OK"
        held, growth = connections(server), resident(server) - before
    finally:
        for tool in tools:
            tool.kill()
            tool.wait()
    assert held > EACH
    assert growth < GROWTH_MAX
    good.close()
