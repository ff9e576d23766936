"""What the parts that measure clusters share: processes that join another, and a client that times
its requests."""

from __future__ import annotations

import http.client
import json
import random
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from server import Server

SETTLE_S = 600


def joining(first: Server, data: Path, roles: str = "gateway,node",
            options: tuple[str, ...] = ()) -> Server:
    return Server(first.program, data, roles,
                  ("--join", first.nng.replace("shoal://", "tcp://"), "--name", data.name,
                   *options))


def is_still(server: Server) -> bool:
    """Whether no replica is on its way."""
    state = server.call("GET", "/v1/cluster")
    return not state["moving"] and not state["planned"]


def wait_still(server: Server) -> None:
    deadline = time.monotonic() + SETTLE_S
    while not is_still(server):
        if time.monotonic() > deadline:
            raise SystemExit(f"replicas still move after {SETTLE_S} s; see {server.log.name}")
        time.sleep(0.1)  # polls the progress of other processes


def vector(r: random.Random, dim: int) -> list[float]:
    return [r.gauss(0, 1) for _ in range(dim)]


class Client:
    """One connection that stays."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.connection = self.connect()

    def connect(self) -> http.client.HTTPConnection:
        host, port = self.server.http.removeprefix("http://").split(":")
        return http.client.HTTPConnection(host, int(port), timeout=30)

    def call(self, method: str, path: str, body: dict[str, Any] | bytes) -> bool:
        """Whether it was answered well. A connection that is lost is made anew."""
        try:
            self.connection.request(method, path,
                                    body if isinstance(body, bytes) else json.dumps(body).encode(),
                                    {"Content-Type": "application/json"})
            answer = self.connection.getresponse()
            answer.read()
            return answer.status == 200
        except (OSError, http.client.HTTPException):
            self.connection.close()
            self.connection = self.connect()
            return False


def times_ms(count: int, do: Callable[[], bool]) -> list[float]:
    """Sorted."""
    found = []
    for _ in range(count):
        begin = time.perf_counter()
        if not do():
            raise SystemExit("a request failed that had to be answered")
        found.append((time.perf_counter() - begin) * 1e3)
    return sorted(found)


def at(times: list[float], share: float) -> float:
    return times[min(len(times) - 1, int(len(times) * share))]
