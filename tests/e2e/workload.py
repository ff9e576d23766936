"""Clients that write and read all the time, through each process of a cluster in turn, while
processes come and go. Each knows what was acknowledged to it, and expects that of the next
process."""

from __future__ import annotations

import collections
import http.client
import itertools
import random
import threading
import time
import uuid
from typing import Any

from shoald import Shoald, scaled

PAUSE_S = 0.03
# These tell a client to send its request again. A quota refuses while its catalog is out of reach.
TRANSIENT = (503, 504, 429)


class Client(threading.Thread):
    """`gateways` are the processes that a load balancer would know; the test changes that list."""

    def __init__(self, gateways: list[Shoald], collection: str, key: str | None = None) -> None:
        super().__init__(daemon=True)
        self.gateways = gateways
        self.collection = collection
        self.headers = {"api-key": key} if key else {}
        self.stop = threading.Event()
        self.steps = 0
        self.failure: Exception | None = None
        self.random = random.Random(collection)
        self.recent: collections.deque[str] = collections.deque(maxlen=8)

    def pick(self) -> Shoald:
        return self.random.choice(list(self.gateways))

    def send(self, method: str, path: str, body: Any = None, *, key: str | None = None,
             node: Shoald | None = None) -> Any:
        """Repeats the request under one Idempotency-Key until all shards have answered. Returns
        None for a document that is not there."""
        headers = {**self.headers, "Idempotency-Key": key or str(uuid.uuid4())}
        deadline = time.monotonic() + scaled(90)
        while True:
            asked = node or self.pick()
            try:
                status, answer = asked.call(method, path, body, headers=headers)
            except (OSError, http.client.HTTPException) as error:
                status, answer = TRANSIENT[0], repr(error)
            self.recent.append(f"{asked.command[0]} {asked.data.name}: {method} {path} "
                               f"{body!s:.100}: {status} {answer!s:.200}")
            if status == 200 and not answer.get("coverage", {}).get("shards_missing"):
                return answer["result"]
            if status == 404 and "/documents/" in path:
                return None
            assert status in (200, *TRANSIENT) and time.monotonic() < deadline
            time.sleep(PAUSE_S)

    def write(self) -> None:
        raise NotImplementedError

    def check(self, node: Shoald | None = None) -> None:
        raise NotImplementedError

    def run(self) -> None:
        try:
            while not self.stop.wait(PAUSE_S):
                self.write()
                self.check()
                self.steps += 1
        except Exception as error:  # noqa: BLE001 -- the test's thread raises it
            self.failure = error

    def raise_failure(self) -> None:
        if self.failure:
            title = f"{type(self).__name__} of {self.collection}, step {self.steps}"
            raise AssertionError("\n".join([title, *self.recent])) from self.failure


class Points(Client):
    """Writes, changes and deletes the points from `first` on, by ids and by filters."""

    COUNT = 60

    def __init__(self, gateways: list[Shoald], collection: str, first: int,
                 key: str | None = None) -> None:
        super().__init__(gateways, collection, key)
        self.path = f"/collections/{collection}/points"
        self.first = first
        self.own = {"key": "first", "match": {"value": first}}
        self.values: dict[int, int] = {}
        self.counter = itertools.count()
        self.arguments = "?wait=true"

    def upsert(self, ids: list[int], value: int, key: str | None = None) -> None:
        self.send("PUT", self.path + self.arguments, {"points": [
            {"id": i, "vector": [i, 1], "payload": {"first": self.first, "i": i, "value": value}}
            for i in ids]}, key=key)

    def draw_ids(self) -> list[int]:
        return self.random.sample(range(self.first, self.first + self.COUNT), 8)

    def write(self) -> None:
        value = next(self.counter)
        ids = self.draw_ids()
        span = range(ids[0], ids[0] + 6)
        in_span = {"must": [self.own, {"key": "i", "range": {"gte": span.start, "lt": span.stop}}]}
        if value % 5 == 2:
            self.send("POST", f"{self.path}/payload?wait=true",
                      {"payload": {"value": value}, "filter": in_span})
            self.values |= {i: value for i in span if i in self.values}
        elif value % 5 == 4:
            by_ids = value % 2 == 0
            self.send("POST", f"{self.path}/delete?wait=true",
                      {"points": list(self.values.keys() & span) or [self.first + self.COUNT]}
                      if by_ids else {"filter": in_span})
            self.values = {i: v for i, v in self.values.items() if i not in span}
        else:
            self.upsert(ids, value)
            self.values |= dict.fromkeys(ids, value)

    def check(self, node: Shoald | None = None) -> None:
        found = self.send("POST", f"{self.path}/query?consistency=majority",
                          {"query": [0, 1], "limit": self.COUNT, "filter": {"must": [self.own]},
                           "with_payload": True, "params": {"exact": True}}, node=node)["points"]
        assert [(p["id"], p["payload"]["value"]) for p in found] == sorted(self.values.items())


class Repeats(Points):
    """Sends a write again after a later one, and after many. It must not be applied twice."""

    def write(self) -> None:
        ids = [self.first, self.first + 1, self.first + 2]
        value = next(self.counter)
        self.upsert(ids, value, key=f"{self.first}-{value}")
        self.values = dict.fromkeys(ids, value)
        for former in (max(value - 1, 0), self.random.randint(0, value)):
            self.upsert(ids, former, key=f"{self.first}-{former}")


class Documents(Client):
    """Stores, replaces and deletes a few documents, whose versions differ in length."""

    def __init__(self, gateways: list[Shoald], collection: str, owner: str,
                 key: str | None = None) -> None:
        super().__init__(gateways, collection, key)
        self.path = f"/v1/collections/{collection}/documents"
        self.owner = owner
        self.texts: dict[str, list[str]] = {f"{owner}-{n}": [] for n in range(2)}

    def write(self) -> None:
        name = self.random.choice(list(self.texts))
        if self.random.random() < 0.25:
            self.send("POST", f"{self.path}/delete", {"documents": [name]})
            self.texts[name] = []
            return
        texts = [f"Part {n} of version {self.steps}." for n in range(self.random.randint(1, 3))]
        self.send("PUT", self.path, {"documents": [{
            "id": name, "type": "text/markdown", "title": "T", "metadata": {"of": self.owner},
            "text": "".join(f"# {n}\n\n{text}\n\n" for n, text in enumerate(texts))}]})
        self.texts[name] = texts

    def check(self, node: Shoald | None = None) -> None:
        stored = self.send("POST", f"/collections/{self.collection}/points/scroll"
                           "?consistency=majority", {"limit": 100, "filter": {"must": [
                               {"key": "metadata.of", "match": {"value": self.owner}}]}}, node=node)
        assert sorted(p["payload"]["text"] for p in stored["points"]) == sorted(
            text for texts in self.texts.values() for text in texts)
        for name, texts in self.texts.items():
            shown = self.send("GET", f"{self.path}/{name}", node=node) or {"passages": []}
            assert [p["text"] for p in shown["passages"]] == texts
