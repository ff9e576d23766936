"""Counts the bytes of marked text that leave their trust zone while workers die.

The zone `home` has two gateways with nodes, and two workers. Outside it are a third gateway with a
node, a worker of the zone `cloud`, a worker without a zone, and a provider whose model is the
default. Nothing is counted by Shoal: relays in front of those processes and the provider look for
the mark in all that passes, and the outside node's files and answers are searched too. Requests
without zones carry another mark, which shows that each counter sees what arrives.

tests/e2e/test_zones.py runs a short form of it."""

from __future__ import annotations

import collections
import contextlib
import http.client
import http.server
import json
import random
import socket
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from server import Server

SECRET = "zanzibar"
PUBLIC = "timbuktu"
WAIT_S = 180
ANSWER_TOKENS = 24


class Tally:
    """The bytes of each mark that have come to one place."""

    def __init__(self) -> None:
        self.bytes: collections.Counter[str] = collections.Counter()
        self.lock = threading.Lock()

    def look(self, data: bytes, before: bytes = b"") -> None:
        """`before` is the end of the last piece, in which a mark may have begun."""
        with self.lock:
            for mark in (SECRET, PUBLIC):
                text = (before[1 - len(mark):] + data).lower()
                self.bytes[mark] += text.count(mark.encode()) * len(mark)


class Relay(Tally):
    """Passes connections on to a port of this machine, and looks at both directions."""

    def __init__(self) -> None:
        super().__init__()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"tcp://127.0.0.1:{self.listener.getsockname()[1]}"
        self.port = 0
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                near, _ = self.listener.accept()
                threading.Thread(target=self.serve, args=(near,), daemon=True).start()

    def serve(self, near: socket.socket) -> None:
        with near, contextlib.suppress(OSError), \
                socket.create_connection(("127.0.0.1", self.port)) as far:
            back = threading.Thread(target=self.copy, args=(far, near), daemon=True)
            back.start()
            self.copy(near, far)
            back.join()

    def copy(self, source: socket.socket, sink: socket.socket) -> None:
        before = b""
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                self.look(data, before)
                before = (before + data)[-len(SECRET):]
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


@contextlib.contextmanager
def provider(tally: Tally) -> Iterator[str]:
    """Yields the URL of a server with OpenAI's API and one language model."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def log_message(self, *_: Any) -> None:
            pass

        def do_GET(self) -> None:
            tally.look(self.rfile.read(int(self.headers.get("Content-Length", 0))))
            piece = {"choices": [{"delta": {"content": "Hello"}, "finish_reason": "stop"}]}
            body = {"/v1/models": json.dumps({"data": [{"id": "big-chat"}]}),
                    "/v1/chat/completions": f"data: {json.dumps(piece)}\n\ndata: [DONE]\n\n",
                    }.get(self.path)
            self.send_response(200 if body else 404)
            self.end_headers()
            self.wfile.write((body or "").encode())

        do_POST = do_GET

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def wait_for(has_come: Callable[[], bool]) -> None:
    deadline = time.monotonic() + WAIT_S
    while not has_come():
        if time.monotonic() > deadline:
            raise TimeoutError(f"the cluster has not come so far in {WAIT_S} s")
        time.sleep(0.05)  # polls the progress of other processes


def send(server: Server, path: str, body: dict[str, Any], key: str = "",
         on_piece: Callable[[], None] | None = None) -> tuple[int, bytes]:
    """Sends a request. `on_piece` is called when the first words of a stream have come."""
    connection = http.client.HTTPConnection(server.http.removeprefix("http://"), timeout=WAIT_S)
    with contextlib.closing(connection):
        method = "PUT" if path.endswith("/documents") else "POST"
        connection.request(method, path, json.dumps(body), {"api-key": key} if key else {})
        response = connection.getresponse()
        first = b""
        while on_piece and (line := response.readline()):
            first += line
            if b'"content":"' in line and b'"content":""' not in line:
                on_piece()
                break
        return response.status, first + response.read()


@dataclass
class Outcome:
    places: dict[str, Tally]
    statuses: collections.Counter[int] = field(default_factory=collections.Counter)
    causes: collections.Counter[str] = field(default_factory=collections.Counter)
    kills: int = 0
    continued: int = 0  # answers whose workers were killed, and which ended whole
    broken_off: int = 0

    def leaked(self) -> int:
        return sum(place.bytes[SECRET] for place in self.places.values())


class Site:
    """The cluster. `models` is a store with an embedder, and with a generator if `chats`."""

    def __init__(self, running: contextlib.ExitStack, program: Path, work: Path, models: Path,
                 chats: bool) -> None:
        self.running, self.program, self.work, self.chats = running, program, work, chats
        relays = {name: Relay() for name in ("cloud node", "cloud worker", "worker without zone")}
        for relay in relays.values():
            running.callback(relay.close)
        self.outcome = Outcome({**relays, "provider": Tally(), "cloud gateway's answers": Tally(),
                                "cloud node's files": Tally()})
        url = running.enter_context(provider(self.outcome.places["provider"]))
        first = self.start("a", "gateway,node,catalog", "--zone", "home",
                           "--provider", f"{url},zone=cloud,generator=big-chat")
        join = ("--join", first.nng.replace("shoal://", "tcp://"))
        worker = (*join, "--models", models, "--model-threads", 1, "--model-context", 1024)
        self.gateways = [first, self.start("b", "gateway,node", *join, "--zone", "home")]
        self.outside = self.start("c", "gateway,node", *join, "--zone", "cloud",
                                  relay=relays["cloud node"])
        self.outside_workers = {
            "cloud worker": self.start("x", "generator", *worker, "--zone", "cloud",
                                       relay=relays["cloud worker"]),
            "worker without zone": self.start("y", "generator", *worker,
                                              relay=relays["worker without zone"])}
        self.workers = [self.start(name, "generator", *worker, "--zone", "home")
                        for name in ("h1", "h2")]
        first.call("PUT", "/v1/tenants/ada", {"zones": ["home"]})
        self.key = first.call("POST", "/v1/tenants/ada/keys", {"access": "write"})["key"]
        self.wait_for_workers()
        for name, zones in (("secret", ["home"]), ("public", [])):
            first.call("PUT", f"/v1/collections/{name}", {"zones": zones, "shard_number": 2})

    def start(self, name: str, roles: str, *options: object, relay: Relay | None = None) -> Server:
        advertised = ("--advertise", relay.url) if relay else ()
        server: Server = self.running.enter_context(
            Server(self.program, self.work / name, roles, ("--name", name, *options, *advertised)))
        if relay:
            relay.port = int(server.nng.rsplit(":", 1)[1])
        return server

    def wait_for_workers(self) -> None:
        body = {"input": "there?"}
        wait_for(lambda: all(send(gateway, "/v1/embeddings", body, self.key)[0] == 200
                             for gateway in self.gateways))

    def kill(self, workers: list[Server]) -> None:
        for worker in workers:
            worker.process.kill()
            worker.process.wait()
            worker.log.close()
            self.outcome.kills += 1

    def kill_while_answering(self, workers: list[Server]) -> None:
        """Whichever worker has the answer, it goes on within the zone or breaks off."""
        if not self.chats:
            self.kill(workers)
            return
        body = {"messages": [{"role": "user", "content": f"Tell a long story about {SECRET}."}],
                "max_tokens": ANSWER_TOKENS, "stream": True}
        _, text = send(self.gateways[self.outcome.kills % 2], "/v1/chat/completions", body,
                       self.key, lambda: self.kill(workers))
        self.outcome.broken_off += b'"error"' in text
        self.outcome.continued += b'"error"' not in text
        self.kill([worker for worker in workers if worker.process.poll() is None])

    def request(self, draw: random.Random, mark: str) -> tuple[int, bytes]:
        name, key = ("secret", self.key) if mark == SECRET else ("public", "")
        gateway = draw.choice(self.gateways)
        text = f"The key {draw.randrange(1000)} is kept in {mark}."
        kind = draw.random()
        if kind < 0.05:  # Its question has no mark, since the client itself sends it outside.
            status, answer = send(self.outside, f"/collections/{name}/points/scroll", {})
            self.outcome.places["cloud gateway's answers"].look(answer)
            return status, answer
        if kind < (0.06 if self.chats and mark == SECRET else 0.15):
            chat = {"messages": [{"role": "user", "content": text}], "max_tokens": 1}
            return send(gateway, "/v1/chat/completions", chat, key)
        if kind < 0.35:
            document = {"id": str(draw.randrange(50)), "text": text}
            return send(gateway, f"/v1/collections/{name}/documents", {"documents": [document]})
        if kind < 0.65:
            return send(gateway, f"/v1/collections/{name}/search", {"text": text, "limit": 3})
        return send(gateway, "/v1/embeddings", {"input": text}, key)

    def requests(self, draw: random.Random, count: int) -> None:
        """Sends so many with the secret mark, and one in four more with the public one."""
        for number in range(count):
            status, answer = self.request(draw, SECRET)
            self.outcome.statuses[status] += 1
            if status != 200:
                self.outcome.causes["names the zone" if b"[home]" in answer else
                                    answer.decode()[:200]] += 1
            if number % 4 == 0:
                self.request(draw, PUBLIC)

    def reach_every_place(self) -> None:
        """Sends public text until every counter has seen some. A worker that has is ended, so that
        the other one gets its turn whatever the scheduler prefers."""
        gateway, places = self.gateways[0], self.outcome.places

        def is_seen() -> bool:
            send(gateway, "/v1/chat/completions",
                 {"messages": [{"role": "user", "content": PUBLIC}], "max_tokens": 1})
            send(gateway, "/v1/collections/public/documents",
                 {"documents": [{"id": "last", "text": PUBLIC}]})
            places["cloud gateway's answers"].look(
                send(self.outside, "/collections/public/points/scroll", {})[1])
            return all(place.bytes[PUBLIC] > 0 for name, place in places.items()
                       if name not in self.outside_workers and name != "cloud node's files")

        def is_seen_by_workers() -> bool:
            send(gateway, "/v1/embeddings", {"input": PUBLIC})
            for name, worker in self.outside_workers.items():
                if places[name].bytes[PUBLIC] > 0:
                    worker.process.kill()
            return all(places[name].bytes[PUBLIC] > 0 for name in self.outside_workers)

        wait_for(is_seen)
        wait_for(is_seen_by_workers)


def measure(program: Path, work: Path, models: Path, requests: int, rounds: int,
            chats: bool) -> Outcome:
    """In each round one worker of the zone dies, then the other, and then both start again."""
    draw = random.Random(1)
    with contextlib.ExitStack() as running:
        site = Site(running, program, work, models, chats)
        share = requests // rounds
        for number in range(rounds):
            order = site.workers[::-1] if number % 2 else site.workers
            site.requests(draw, share * 2 // 5)
            site.kill_while_answering(order[:1])
            site.requests(draw, share * 2 // 5)
            site.kill_while_answering(order[1:])
            site.requests(draw, share - 2 * (share * 2 // 5))
            if number + 1 == rounds:
                break
            for worker in site.workers:
                worker.start()
            site.wait_for_workers()
        site.reach_every_place()
    for path in (work / "c").rglob("*"):
        if path.is_file():
            site.outcome.places["cloud node's files"].look(path.read_bytes())
    return site.outcome
