"""Peak memory under many of the largest requests, and the latency beside a stalled provider.

    overload.py [--ulimit] [CASE ...]

Each case starts a server with the budget that a container of 2 GiB gives it. The peak is that of
its resident memory, mapped files included. With --ulimit, `ulimit -d` sets that size, which also
counts memory that is never touched, so stacks get 2 MiB. The embedder is a mock. SHOAL_BIN_DIR
names another build.
"""

import collections
import http.client
import importlib
import json
import random
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).parents[1] / "tests/e2e"))
mocks, shoald = map(importlib.import_module, ("provider", "shoald"))

LIMIT_BYTES = 2 << 30
POINTS = "/collections/c/points"


def create(server: Any, dim: int) -> None:
    server.ok("PUT", "/collections/c", {"vectors": {"size": dim, "distance": "Dot"}})


def flood(server: Any, count: int, method: str, path: str, body: object) -> str:
    data = json.dumps(body).encode()

    def send(_: int) -> int:
        connection = http.client.HTTPConnection(server.http, timeout=900)
        connection.request(method, path, data)
        response = connection.getresponse()
        while response.read(1 << 20):
            pass
        connection.close()
        return response.status

    with ThreadPoolExecutor(count) as pool:
        statuses = dict(collections.Counter(pool.map(send, range(count))))
    status = Path(f"/proc/{server.process.pid}/status").read_text()
    peak = int(status.split("VmHWM:")[1].split()[0]) >> 10
    return f"{count} requests of {len(data):,} bytes, statuses {statuses}, peak {peak} MiB"


def upserts(server: Any, count: int, points: int) -> str:
    create(server, 384)
    draw = random.Random(1)
    rows = [{"id": n, "vector": [round(draw.uniform(-1, 1), 6) for _ in range(384)]}
            for n in range(points)]
    return flood(server, count, "PUT", POINTS, {"points": rows})


def batches(server: Any, queries: int) -> str:
    """Each query returns 16,000 payloads of 1 KB. 28 of them just fit one answer."""
    create(server, 2)
    rows = [{"id": n, "vector": [n, 1], "payload": {"text": "x" * 1000}} for n in range(16000)]
    for at in range(0, len(rows), 1000):
        server.ok("PUT", f"{POINTS}?wait=true", {"points": rows[at:at + 1000]})
    search = {"query": [1, 0], "limit": 16000, "with_payload": True}
    return flood(server, 64, "POST", f"{POINTS}/query/batch", {"searches": [search] * queries})


def waiters(server: Any, provider: Any) -> str:
    documents = "/v1/collections/d"
    shoald.until(lambda: server.call("PUT", documents, {})[0] == 200)
    server.ok("PUT", f"{documents}/documents", {"documents": [{"id": "a", "text": "At six."}]})
    create(server, 2)
    server.ok("PUT", "/v1/tenants/ada", {})
    key = server.ok("POST", "/v1/tenants/ada/keys")["id"]
    others = {"upsert": ("PUT", f"{POINTS}?wait=true", {"points": [{"id": 1, "vector": [1, 0]}]}),
              "grep": ("POST", f"{documents}/grep", {"pattern": "six"}),
              "revocation": ("DELETE", f"/v1/tenants/ada/keys/{key}")}
    goes_on = threading.Event()
    reply = provider.embeddings({"input": ["six"]})
    provider.plan("embeddings", *[lambda handler: goes_on.wait(60) and reply(handler)] * 200)
    took = []
    with ThreadPoolExecutor(200) as pool:
        calls = [pool.submit(server.call, "POST", f"{documents}/search", {"text": f"six {n}"})
                 for n in range(200)]
        shoald.until(lambda: "shoal_http_requests_in_flight 201" in server.ok("GET", "/metrics"))
        for name, request in others.items():
            began = time.monotonic()
            server.ok(*request)
            took.append(f"{name} {time.monotonic() - began:.3f} s")
        provider.plan("embeddings")
        goes_on.set()
    statuses = dict(collections.Counter(call.result()[0] for call in calls))
    return f"{', '.join(took)}; the searches get {statuses}"


CASES: dict[str, Callable[[Any, Any], str]] = {
    "waiters": waiters,
    "upserts": lambda server, _: upserts(server, 16, 5000),
    "largest-upserts": lambda server, _: upserts(server, 64, 8300),
    "largest-batches": lambda server, _: batches(server, 28),
}


def main() -> None:
    for name in [word for word in sys.argv[1:] if word != "--ulimit"] or CASES:
        with tempfile.TemporaryDirectory() as folder, mocks.Provider() as provider:
            provider.server.socket.listen(256)
            server = shoald.Shoald(Path(folder) / "data", args=[
                "--models", "off", "--provider", f"{provider.url},embedder=word-embed"])
            if "--ulimit" in sys.argv:
                server.command[:0] = ["prlimit", f"--data={LIMIT_BYTES}", f"--stack={2 << 20}"]
            else:
                server.command += ["--request-memory", str(LIMIT_BYTES // 3)]
            with server:
                print(f"{name}: {CASES[name](server, provider)}", flush=True)


if __name__ == "__main__":
    main()
