"""A shard is split while clients write and read, and the process that does it dies on the way.
SHOAL_TEST_ROUNDS splits so many more, and any process dies; SHOAL_TEST_SEED says which."""

import json
import os
import pathlib
import random
import subprocess
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any

from shoald import BIN, Beside, Shoald, processes, scaled, wait_for_copies

ROUNDS = int(os.environ.get("SHOAL_TEST_ROUNDS", "0"))
POINTS = 3000
WRITERS = 2


def shoal(node: Shoald, *words: str) -> Any:
    done = subprocess.run([str(BIN / "shoal"), "--url", node.nng.replace("tcp:", "shoal:"),
                           "cluster", *words, "--json"], capture_output=True, text=True,
                          check=False, timeout=scaled(60))
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def point(number: int, n: int) -> dict[str, Any]:
    return {"id": number, "vector": [number + 1, n % 7 + 1], "payload": {"n": n}}


def ask(nodes: Sequence[Shoald], method: str, path: str, body: dict[str, Any]) -> Any:
    """The answer of the first one that gives one: any may be dead."""
    deadline = time.monotonic() + scaled(60)
    while True:
        for node in nodes:
            try:
                status, answer = node.call(method, path, body, timeout=scaled(20))
            except OSError:
                continue
            if status == 200:
                return answer["result"]
            assert status >= 500, answer
        assert time.monotonic() < deadline, "nobody answers"


class Clients:
    """Each writes points of its own, again and again, so that the last value of each is known."""

    def __init__(self, nodes: list[Shoald]) -> None:
        self.nodes = nodes
        self.written: dict[int, int] = {}
        self.counted = 0
        self.wrong: list[Any] = []
        self.ended: list[Callable[..., None]] = []
        self.beside = Beside(*(threading.Thread(target=self.run, args=(work, *args))
                               for work, *args in ((self.count,), (self.write, 0),
                                                   (self.write, 1))))

    def run(self, work: Callable[..., None], *args: int) -> None:
        work(*args)
        self.ended.append(work)  # not when it has failed

    def write(self, writer: int) -> None:
        n = 0
        while not self.beside.stop.is_set():
            n += 1
            number = (n * WRITERS * 17 + writer) % POINTS
            ask(self.nodes[writer:] + self.nodes, "PUT",
                f"/collections/c/points?wait={'true' if n % 2 else 'false'}",
                {"points": [point(number, POINTS + n)]})
            self.written[number] = POINTS + n
            # By who may not know yet that another shard has it.
            how = "?consistency=majority" if n % 3 == 0 else ""
            seen = ask(self.nodes[::-1], "POST", f"/collections/c/points{how}",
                       {"ids": [number], "with_payload": True})
            if seen[0]["payload"]["n"] != POINTS + n:
                self.wrong.append((number, seen))

    def count(self) -> None:
        """No point is missing at any time, and none is there twice."""
        while not self.beside.stop.is_set():
            answer = ask(self.nodes, "POST", "/collections/c/points/count", {"exact": True})
            self.counted += 1
            if answer["count"] != POINTS:
                self.wrong.append(answer["count"])


def wait_split(node: Shoald) -> None:
    deadline = time.monotonic() + scaled(90)
    while shoal(node, "status")["splits"]:
        assert time.monotonic() < deadline, node.tail()
        time.sleep(0.05)  # polls the progress of other processes


def shards_of(node: Shoald) -> int:
    count: int = node.ok("GET", "/collections/c/cluster")["shard_count"]
    return count


def split_any(nodes: list[Shoald], r: random.Random) -> None:
    """Now and then it is given up."""
    shoal(nodes[0], "split", f"c/{r.randrange(shards_of(nodes[0]))}")
    dies = r.choice(nodes)
    time.sleep(r.random())  # the moment is drawn
    dies.kill()
    if r.random() < 0.3:
        shoal(next(n for n in nodes if n is not dies), "cancel")
    dies.start()
    wait_split(nodes[0])


def assert_all(node: Shoald, written: dict[int, int]) -> None:
    seen = node.ok("POST", "/collections/c/points/scroll", {"limit": 2 * POINTS})["points"]
    assert len(seen) == POINTS
    assert {p["id"]: p["payload"]["n"] for p in seen} == {
        number: written.get(number, number) for number in range(POINTS)}


def test_a_shard_is_split_though_its_node_dies(tmp_path: pathlib.Path) -> None:
    with processes(tmp_path, 3) as nodes:
        first = nodes[0]
        wait_for_copies(nodes)
        first.ok("PUT", "/collections/c", {"vectors": {"size": 2, "distance": "Dot"},
                                           "shard_number": 1, "replication_factor": 3})
        for begin in range(0, POINTS, 1000):
            first.ok("PUT", "/collections/c/points?wait=true", {
                "points": [point(i, i) for i in range(begin, begin + 1000)]})
        clients = Clients(nodes)
        with clients.beside:
            assert shoal(first, "split", "c/0", "--dry-run")["splits"][0]["parts"] == 2
            assert shoal(first, "split", "c/0", "3")["splits"][0]["parts"] == 3
            while not (busy := [n for n in nodes if n.times_logged("a shard is being split")]):
                time.sleep(0.01)  # polls the progress of other processes
            busy[0].kill()
            others = [n for n in nodes if n is not busy[0]]
            wait_split(others[0])
            busy[0].start()
            assert shards_of(first) == 3
            r = random.Random(int(os.environ["SHOAL_TEST_SEED"]))
            for _ in range(ROUNDS):
                split_any(nodes, r)
        assert len(clients.ended) == WRITERS + 1
        assert clients.counted > 0
        assert not clients.wrong
        for node in nodes:
            assert_all(node, clients.written)
        # The one that was away when the old shard went has no file of it.
        deadline = time.monotonic() + scaled(60)
        while (busy[0].data / "shards" / "16").exists():
            assert time.monotonic() < deadline, busy[0].tail()
            time.sleep(0.01)  # polls the progress of the process
        # As Qdrant's clients ask for it; and it is given up.
        for operation in "start", "abort":
            first.ok("POST", "/collections/c/cluster", {f"{operation}_resharding": (
                {"direction": "up"} if operation == "start" else {})})
        assert ROUNDS > 0 or shards_of(first) == 3
        first.ok("PUT", "/collections/c/points?wait=true", {
            "points": [point(i, i) for i in range(POINTS)]})
        assert_all(first, {})
        # Parts that nobody has read yet are read where two of three processes are gone.
        first.ok("PUT", "/collections/d", {"vectors": {"size": 2, "distance": "Dot"},
                                           "shard_number": 1, "replication_factor": 3})
        first.ok("PUT", "/collections/d/points?wait=true", {
            "points": [point(i, i) for i in range(10)]})
        shoal(first, "split", "d/0")
        while len(first.ok("GET", "/collections/d/cluster")["local_shards"]) < 2:
            time.sleep(0.01)  # polls the progress of other processes
        parts = sorted(int(folder.name) for folder in (first.data / "shards").iterdir())[-2:]
        while not all(first.times_logged(f'"a replica serves" shard={part}') for part in parts):
            time.sleep(0.01)  # polls the progress of other processes
        for node in nodes[1:]:
            node.kill()
        assert first.ok("POST", "/collections/d/points/count", {"exact": True})["count"] == 10
