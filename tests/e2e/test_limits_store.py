"""Limits that a Redis server keeps for processes that know nothing of each other."""

import pathlib
import signal
import socket
import subprocess
import time
from collections.abc import Iterator
from typing import Any

import pytest
from needs import need_program
from shoald import Shoald, scaled, until

BURST = 20
LEASE_ASK_SECONDS = 0.2  # A server waits this long for the store (limit/lease.h).
# Debian's redis-tools have the program under the second name. It does what it is called for.


class Redis:
    def __init__(self, folder: pathlib.Path) -> None:
        self.program = folder / "redis-server"
        self.program.symlink_to(need_program("redis-server", "redis-check-rdb"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.url = f"redis://:secret@127.0.0.1:{self.port}/3"

    def start(self, host: str = "127.0.0.1") -> None:
        self.process = subprocess.Popen(
            [self.program, "--bind", host, "--port", str(self.port), "--requirepass",
             "secret", "--save", ""], stdout=subprocess.PIPE, text=True)
        assert self.process.stdout is not None
        assert any("Ready to accept" in line for line in self.process.stdout), "it ended"

    def run(self, *words: object) -> bytes:
        """The first line of the answer to a command."""
        with socket.create_connection(("127.0.0.1", self.port), scaled(20)) as s:
            for command in (("AUTH", "secret"), ("SELECT", 3), words):
                parts = "".join(f"${len(str(w))}\r\n{w}\r\n" for w in command)
                s.sendall(f"*{len(command)}\r\n{parts}".encode())
            with s.makefile("rb") as answers:
                answer = [answers.readline() for _ in range(3)][-1].strip()
        assert not answer.startswith(b"-"), answer
        return answer

    def stop(self) -> None:
        self.process.kill()
        self.process.communicate()


@pytest.fixture
def redis(tmp_path: pathlib.Path) -> Iterator[Redis]:
    made = Redis(tmp_path)
    made.start()
    yield made
    made.stop()


def passes(server: Shoald) -> bool:
    status, _ = server.call("GET", "/collections")
    assert status in (200, 429)
    return bool(status == 200)


def wait_until(server: Shoald, passing: bool) -> None:
    deadline = time.monotonic() + scaled(20)
    while passes(server) != passing:
        assert time.monotonic() < deadline, f"passing is not {passing}"


@pytest.mark.parametrize("algorithm", ["token_bucket", "sliding_counter", "sliding_log"])
def test_servers_share_a_budget(redis: Redis, tmp_path: pathlib.Path, algorithm: str) -> None:
    args = ("--limits", f"r=requests:{BURST}/h,algorithm={algorithm}", "--limits-store", redis.url)
    with Shoald(tmp_path / "a", args=args) as a, Shoald(tmp_path / "b", args=args) as b:
        passed = sum(passes(server) for _ in range(BURST) for server in (a, b))
        # Each may have borrowed a little that it did not need.
        assert BURST / 2 <= passed <= BURST


@pytest.mark.parametrize("changed", ["s=requests:8/12h", "r=requests:8/24h,algorithm=sliding_log",
                                     "r=requests:8/24h,algorithm=sliding_counter"])
def test_a_changed_rule_counts_what_was_used(redis: Redis, tmp_path: pathlib.Path,
                                             changed: str) -> None:
    with Shoald(tmp_path / "a", args=("--limits-store", redis.url)) as server:
        def passing(limits: str, requests: int) -> int:
            server.ok("PATCH", "/v1/tenants/ada", {"limits": limits})
            return sum(server.call("GET", "/collections", headers=key)[0] == 200
                       for _ in range(requests))

        server.ok("PUT", "/v1/tenants/ada")
        key = {"api-key": server.ok("POST", "/v1/tenants/ada/keys", {})["key"]}
        assert passing("r=requests:10/24h", 3) == 3
        assert passing(changed, 20) == 5
        assert passing("r=requests:10/24h", 20) == 2
        assert passing("r=requests:10/24h,exact", 20) == 0


def test_requests_in_progress_count_under_a_changed_rule(redis: Redis,
                                                         tmp_path: pathlib.Path) -> None:
    place = {"cost": {"concurrent_requests": 1}, "reserve": True}
    with Shoald(tmp_path / "a", args=("--limits-store", redis.url)) as server:
        def take() -> Any:
            return server.ok("POST", "/v1/limits/check", place, headers=key)

        server.ok("PUT", "/v1/tenants/ada", {"limits": "c=concurrent_requests:5"})
        key = {"api-key": server.ok("POST", "/v1/tenants/ada/keys", {})["key"]}
        held = [take() for _ in range(3)]
        server.ok("PATCH", "/v1/tenants/ada", {"limits": "c=concurrent_requests:2"})
        for one in held[:2]:
            assert not take()["allowed"]
            server.ok("POST", "/v1/limits/settle", {"reservation": one["reservation"], "used": {}},
                      headers=key)
        until(lambda: take()["allowed"], [server])
        assert not take()["allowed"]


def test_servers_share_places_and_a_queue(redis: Redis, tmp_path: pathlib.Path) -> None:
    args = ("--limits-store", redis.url)
    with Shoald(tmp_path / "a", args=args) as a, Shoald(tmp_path / "b", args=args) as b:
        cost = {"concurrent_requests": 1}
        place = {"key": "p", "limits": "c=concurrent_requests:2", "cost": cost, "reserve": True}
        held = [server.ok("POST", "/v1/limits/check", place) for server in (a, b, a, b)]
        assert [h["allowed"] for h in held] == [True, True, False, False]
        b.ok("POST", "/v1/limits/settle", {"reservation": held[1]["reservation"], "used": {}})
        deadline = time.monotonic() + scaled(20)
        while not a.ok("POST", "/v1/limits/check", place)["allowed"]:
            assert time.monotonic() < deadline
        queue = {"key": "q", "limits": "q=requests:1/s,burst=5,algorithm=leaky_queue"}
        waits = [server.ok("POST", "/v1/limits/check", queue)["wait_ms"] for server in (a, b, a, b)]
        assert waits == sorted(waits), waits
        assert 1000 < waits[3] <= 3000, waits


def test_an_exact_limit_needs_the_store(redis: Redis, tmp_path: pathlib.Path) -> None:
    args = ("--limits", "r=requests:10000/s,exact", "--limits-store", redis.url)
    with Shoald(tmp_path / "a", args=args) as server:
        wait_until(server, passing=True)
        redis.stop()
        wait_until(server, passing=False)
        until(lambda: "redis_failing" in str(server.ok("GET", "/v1/status")["problems"]), [server])
        redis.start()
        until(lambda: not server.ok("GET", "/v1/status")["problems"], [server])
        wait_until(server, passing=True)


def test_a_store_that_hangs_is_waited_for_once(redis: Redis, tmp_path: pathlib.Path) -> None:
    """Each wait is in the log. A server looks once a second whether the store is back."""
    with Shoald(tmp_path / "a", args=("--limits-store", redis.url)) as server:
        def allows(key: str, limits: str) -> bool:
            asked = {"key": key, "limits": limits}
            return bool(server.ok("POST", "/v1/limits/check", asked)["allowed"])

        redis.process.send_signal(signal.SIGSTOP)
        end = time.monotonic() + 1.6
        while (now := time.monotonic()) < end:
            assert allows(f"open-{now}", "r=requests:2/h")
            assert not allows("closed", "r=requests:2/h,exact")
        assert server.times_logged("keeps the rate limits does not answer") == 1
        redis.process.send_signal(signal.SIGCONT)
        deadline = time.monotonic() + scaled(20)
        while not allows("closed", "r=requests:2/h,exact"):
            assert time.monotonic() < deadline


def check(server: Shoald, key: str, limits: str, **headers: str) -> dict[str, Any]:
    result: dict[str, Any] = server.ok("POST", "/v1/limits/check", {"key": key, "limits": limits},
                                       headers=headers)
    return result


def test_a_healthy_store_refuses_nothing(redis: Redis, tmp_path: pathlib.Path) -> None:
    """It closes idle connections, and may lose its scripts."""
    with Shoald(tmp_path / "a", args=("--limits-store", redis.url)) as server:
        for i, command in enumerate([("PING",), ("CLIENT", "KILL", "TYPE", "normal"),
                                     ("SCRIPT", "FLUSH")] * 2):
            redis.run(*command)
            assert check(server, str(i), "r=requests:1000/s,exact")["allowed"], command
        assert server.times_logged("does not answer") == 0


@pytest.mark.parametrize(("evicted", "left"), [(":log", 2), ("", 0)])
def test_a_log_outlives_the_eviction_of_one_key(redis: Redis, tmp_path: pathlib.Path,
                                                evicted: str, left: int) -> None:
    """Without the log its budget begins anew. With it, it stays used."""
    rule = "r=requests:2/h,algorithm=sliding_log,exact"
    key = "shoal:limit:{guest:default/k}:r:2:3600:2:sliding_log"
    args = ("--limits-store", redis.url)
    with Shoald(tmp_path / "a", args=args) as server:
        assert [check(server, "k", rule)["allowed"] for _ in range(3)] == [True, True, False]
    assert redis.run("DEL", key + evicted) == b":1"
    with Shoald(tmp_path / "a", args=args) as server:
        assert sum(check(server, "k", rule)["allowed"] for _ in range(3)) == left


def test_a_log_counts_from_the_end_of_a_lease(redis: Redis, tmp_path: pathlib.Path) -> None:
    """An entry's name has the time of its lending, and its score the time from which it counts."""
    later = ("local e = redis.call('ZRANGE', KEYS[1], 0, -1, 'WITHSCORES') "
             "return #e == 2 and e[2] - string.match(e[1], '%d+') > 0")
    log = "shoal:limit:{guest:default/k}:r:2:3600:2:sliding_log:log"
    with Shoald(tmp_path / "a", args=("--limits-store", redis.url)) as server:
        assert check(server, "k", "r=requests:2/h,algorithm=sliding_log")["allowed"]
        deadline = time.monotonic() + scaled(20)
        while redis.run("EVAL", later, 1, log) != b":1":
            assert time.monotonic() < deadline


def test_a_tenant_has_a_share_of_the_store(redis: Redis, tmp_path: pathlib.Path) -> None:
    rule = "r=requests:5/h"
    redis.run("EVAL", "for i = 1, 249999 do redis.call('ZADD', KEYS[1], '+inf', i) end", 1,
              "shoal:limit:guests:default")
    with Shoald(tmp_path / "a", args=("--limits-store", redis.url)) as server:
        server.ok("PUT", "/v1/tenants/bob")
        bob = {"api-key": server.ok("POST", "/v1/tenants/bob/keys", {})["key"]}
        begun = time.monotonic()
        assert check(server, "first", rule)["allowed"]
        # The server lets new keys pass by itself only after it has waited for the store in vain.
        while check(server, f"new-{time.monotonic()}", rule)["allowed"]:
            assert LEASE_ASK_SECONDS <= time.monotonic() - begun < scaled(20)
        assert redis.run("ZCARD", "shoal:limit:guests:default") == b":250000"
        assert check(server, "first", rule)["allowed"]
        assert check(server, "second", rule, **bob)["allowed"]


def test_the_store_may_have_an_ipv6_address(redis: Redis, tmp_path: pathlib.Path) -> None:
    url = redis.url.replace("127.0.0.1", "[::ffff:127.0.0.1]")
    try:
        socket.create_connection(("::ffff:127.0.0.1", redis.port)).close()
    except OSError:
        pytest.skip("this machine has no IPv6")
    with Shoald(tmp_path / "a", args=("--limits-store", url)) as server:
        assert check(server, "k", "r=requests:2/h,exact")["allowed"]


def test_an_address_that_is_none_is_refused(tmp_path: pathlib.Path) -> None:
    server = Shoald(tmp_path / "a", args=("--limits-store", "http://127.0.0.1:1"))
    done = subprocess.run(server.command, capture_output=True, text=True, timeout=scaled(20),
                          check=False)
    assert done.returncode != 0
    assert "--limits-store: a Redis server's address is redis://" in done.stderr
