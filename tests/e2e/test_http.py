"""The HTTP server as a process: how many clients may rest in it and what that costs, how it drains,
and its keys as a client of the API meets them."""

import re
import resource
import signal
import socket
import time

import pytest
from qdrant_client import QdrantClient
from qdrant_client.http.exceptions import UnexpectedResponse
from shoald import Shoald, scaled

IDLE = 10_000
IDLE_BYTES_MAX = 200 << 20
ASK = b"GET /collections HTTP/1.1\r\nHost: localhost\r\n\r\n"
SANITIZED = scaled(1) > 1


def connect(server):
    host, port = server.http.rsplit(":", 1)
    return socket.create_connection((host, int(port)), timeout=scaled(30))


def answered(connection):
    """The status line of one answer that is read whole."""
    data = b""
    while b"\r\n\r\n" not in data:
        piece = connection.recv(65536)
        if not piece:
            return data
        data += piece
    head, body = data.split(b"\r\n\r\n", 1)
    length = int(re.search(rb"(?i)content-length: (\d+)", head)[1])
    while len(body) < length:
        body += connection.recv(65536)
    return head.split(b"\r\n", 1)[0]


def resident(server):
    """Bytes of memory without the files that are mapped."""
    for line in open(f"/proc/{server.process.pid}/status"):
        if line.startswith("RssAnon:"):
            return int(line.split()[1]) << 10
    raise AssertionError("no RssAnon")


@pytest.fixture
def many_files():
    """This process holds the other end of every connection."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = IDLE + 3000
    if hard != resource.RLIM_INFINITY and hard < wanted:
        pytest.skip(f"a process may open {hard} files here; this test needs {wanted}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, wanted), hard))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


@pytest.mark.skipif(SANITIZED, reason="a sanitizer's memory says nothing of ours")
def test_ten_thousand_idle_connections_cost_little(tmp_path, many_files):
    args = ["--connections", IDLE + 100, "--connections-per-address", IDLE + 100]
    with Shoald(tmp_path / "d", args=args) as server:
        body = b'{"limit": 3, "filter": {"must": []}' + b" " * 20_000 + b"}"
        server.ok("PUT", "/collections/c", {"vectors": {"size": 4, "distance": "Dot"}})
        long_ask = (b"POST /collections/c/points/scroll HTTP/1.1\r\nHost: localhost\r\n"
                    b"Content-Length: %d\r\n\r\n" % len(body)) + body
        before = resident(server)
        idle = []
        for _ in range(IDLE):  # each has asked once, some with a body that needed memory
            idle.append(connect(server))
            idle[-1].sendall(long_ask if idle[-1].fileno() % 3 == 0 else ASK)
            assert answered(idle[-1]) == b"HTTP/1.1 200 OK"
        cost = resident(server) - before
        metrics = server.call("GET", "/metrics")[1]
        print(f"{IDLE} idle connections: {cost / 2**20:.0f} MiB")
        assert cost < IDLE_BYTES_MAX
        assert int(re.search(r"shoal_http_connections (\d+)", metrics)[1]) >= IDLE
        for c in idle[:3] + idle[-3:]:
            c.sendall(ASK)
            assert answered(c) == b"HTTP/1.1 200 OK"
        for c in idle:
            c.close()


def test_too_few_descriptors_bound_the_connections(tmp_path):
    server = Shoald(tmp_path / "d", args=["--connections", 5000])
    server.command = ["prlimit", "--nofile=1100:1100", *server.command]
    with server:
        assert "fewer HTTP connections" in server.tail() and "connections=550" in server.tail()
        server.ok("PUT", "/collections/c", {"vectors": {"size": 4, "distance": "Dot"}})
        crowd = [connect(server) for _ in range(700)]  # the kernel keeps those who wait
        for c in crowd[:200]:
            c.close()
        server.ok("PUT", "/collections/d", {"vectors": {"size": 4, "distance": "Dot"}})
        for c in crowd[200:]:
            c.close()


def test_draining_fails_readiness_and_serves_on(tmp_path):
    server = Shoald(tmp_path / "d", args=["--drain", "3s"]).start()
    try:
        assert server.call("GET", "/readyz")[0] == 200
        begin = time.monotonic()
        server.process.send_signal(signal.SIGTERM)
        while server.call("GET", "/readyz")[0] == 200:
            assert time.monotonic() - begin < scaled(3)
        assert server.call("GET", "/livez")[0] == 200
        server.ok("PUT", "/collections/c", {"vectors": {"size": 4, "distance": "Dot"}})
        assert server.process.wait(timeout=scaled(15)) == 0
        assert time.monotonic() - begin >= 3
    finally:
        server.kill()


def test_keys_are_those_of_the_clients(tmp_path):
    env = {"SHOALD_API_KEY": "all-of-it", "SHOALD_READ_ONLY_API_KEY": "reads"}
    with Shoald(tmp_path / "d", env=env) as server:
        url = f"http://{server.http}"
        full, reads, none = (QdrantClient(url=url, api_key=k, check_compatibility=False)
                             for k in ("all-of-it", "reads", None))
        assert full.http.collections_api.get_collections().result.collections == []
        with pytest.raises(UnexpectedResponse, match="401"):
            none.get_collections()
        with pytest.raises(UnexpectedResponse, match="403"):
            reads.delete_collection("c")
        assert reads.get_collections().collections == []
        bearer = {"Authorization": "Bearer reads"}
        assert server.call("GET", "/collections", headers=bearer)[0] == 200
        assert server.call("GET", "/collections") == (
            401, "Must provide an API key or an Authorization bearer token")
        assert server.call("GET", "/collections", headers={"api-key": "x"}) == (
            401, "Invalid API key or JWT")


@pytest.mark.parametrize("key", ["", "two words"])
def test_a_key_that_no_header_can_carry_is_refused(tmp_path, key):
    server = Shoald(tmp_path / "d", args=["--api-key", key]).start(wait=False)
    assert server.process.wait(timeout=scaled(10)) == 2
    assert "API key" in server.tail()
    server.process = None
