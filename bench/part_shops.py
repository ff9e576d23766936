"""10,000 shops share a collection, and 20 of them have a sale: are the others slowed, and does
anybody get more than the limit, or less?

Four gateways, of which each request takes one at random. Each shop may make two requests a second,
and ten at once. The quiet ones, drawn at random, stay far below that; the 20 send fifty times as
many. Nobody waits for an answer before sending the next request.

First short times with and without a sale take turns, for the p99 of the quiet shops. Then there is
one long sale, during which what keeps the budgets stands still for ten seconds: in one run a node,
which owns a quarter of them and gets no requests meanwhile, and in another Redis. The clients note
all answers, and those of each shop are held against the rule. The plot goes beside the results, as
shops.svg."""

import asyncio
import base64
import bisect
import contextlib
import gc
import hashlib
import hmac
import http.client
import json
import math
import random
import re
import signal
import time
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from typing import Any, NamedTuple

import plot_panels
import redis_server
from common import ratio_text, ratios, say

from server import Server

SHOPS, ON_SALE = 10_000, 20
QUOTA, BURST = 2, 10
OPERATOR = "operators-key-that-also-signs"
DIM, POINTS = 32, 20_000
QUIET_PER_S, SALE_PER_S = 200, 50 * QUOTA * ON_SALE
# Seconds at which they begin. The turns come before 0, and before them the servers are warmed up.
WARM, SALE, AWAY, BACK, END = -21, 5, 11, 21, 25
TURN_S = 2
TURNS = range(-20, 0, 2 * TURN_S)  # the first half of each is without a sale
PHASES = {"no sale": 0, "sale": SALE, "the owner stands still": AWAY, "back": BACK}


class Asked(NamedTuple):
    """Times are seconds of the run."""

    shop: int
    begun: float
    ended: float
    status: int


def text_of(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def token(shop: int) -> str:
    """A JWT, as the service that knows the shops would sign one."""
    name = f"shop-{shop}"
    claims = {"sub": name,
              "access": [{"collection": "shops", "access": "r", "payload": {"shop": name}}]}
    head = text_of(b'{"alg":"HS256","typ":"JWT"}') + "." + text_of(json.dumps(claims).encode())
    return head + "." + text_of(hmac.digest(OPERATOR.encode(), head.encode(), hashlib.sha256))


def search_of(shop: int, r: random.Random) -> bytes:
    body = json.dumps({"query": [round(r.gauss(0, 1), 3) for _ in range(DIM)], "limit": 5})
    return (f"POST /collections/shops/points/query HTTP/1.1\r\nHost: localhost\r\n"
            f"api-key: {token(shop)}\r\nContent-Length: {len(body)}\r\n\r\n{body}").encode()


class Crowd:
    """Requests of random shops at random times within the spans. A request that finds no idle
    connection opens another."""

    def __init__(self, ports: list[int], last_stops: bool, shops: range, per_s: int,
                 spans: list[tuple[int, int]]) -> None:
        r = random.Random(per_s)
        self.plan: list[tuple[float, int, int]] = []
        for begin, end in spans:
            due = float(begin)
            while (due := due + r.expovariate(per_s)) < end:
                asked = ports[:-1] if last_stops and AWAY - 0.1 <= due < BACK else ports
                self.plan.append((due, r.choice(shops), r.choice(asked)))
        self.searches = {shop: search_of(shop, r) for shop in {shop for _, shop, _ in self.plan}}
        self.idle: dict[int, list[tuple[asyncio.StreamReader, asyncio.StreamWriter]]] = {
            port: [] for port in ports}
        self.asked: list[Asked] = []

    async def search(self, shop: int, port: int, zero: float) -> None:
        begun = time.monotonic() - zero
        idle = self.idle[port]
        reader, writer = idle.pop() if idle else await asyncio.open_connection("127.0.0.1", port)
        writer.write(self.searches[shop])
        head = await reader.readuntil(b"\r\n\r\n")
        [length] = re.findall(rb"Content-Length: (\d+)", head)
        await reader.readexactly(int(length))
        self.asked.append(Asked(shop, begun, time.monotonic() - zero, int(head[9:12])))
        idle.append((reader, writer))

    async def send_all(self, zero: float) -> None:
        async with asyncio.TaskGroup() as searches:
            for due, shop, port in self.plan:
                await asyncio.sleep(zero + due - time.monotonic())
                searches.create_task(self.search(shop, port, zero))

    def run(self, zero: float) -> list[Asked]:
        gc.disable()  # its pauses would count as the server's
        asyncio.run(self.send_all(zero))
        return self.asked


@contextlib.contextmanager
def cluster(bench: Any, name: str, *options: str) -> Iterator[list[Server]]:
    program = bench.args.bin / "shoald"
    options = ("--limits", f"shop=requests:{QUOTA}/s,burst={BURST}", "--api-key", OPERATOR,
               *options)
    with contextlib.ExitStack() as running:
        first = running.enter_context(Server(program, bench.work / f"{name}0", options=options))
        join = (*options, "--join", first.nng.replace("shoal://", "tcp://"))
        yield [first, *(running.enter_context(Server(program, bench.work / f"{name}{i}",
                                                     "gateway,node", join)) for i in range(1, 4))]


def fill(nodes: list[Server]) -> None:
    """Returns when the nodes have indexed it."""
    connection = http.client.HTTPConnection(nodes[0].http.removeprefix("http://"), timeout=60)

    def put(path: str, body: dict[str, Any]) -> None:
        connection.request("PUT", path, json.dumps(body),
                           {"Content-Type": "application/json", "api-key": OPERATOR})
        answer = connection.getresponse()
        told = answer.read()
        if answer.status != 200:
            raise SystemExit(f"PUT {path}: {told.decode()}")

    r = random.Random(1)
    put("/collections/shops", {"vectors": {"size": DIM, "distance": "Euclid"}, "shard_number": 4})
    put("/collections/shops/index", {
        "field_name": "shop", "field_schema": {"type": "keyword", "is_tenant": True}})
    # In few requests: the operator's key has the same limit.
    for begin in range(0, POINTS, SHOPS):
        put("/collections/shops/points?wait=true", {"points": [
            {"id": i, "vector": [r.gauss(0, 1) for _ in range(DIM)],
             "payload": {"shop": f"shop-{i % SHOPS}"}}
            for i in range(begin, begin + SHOPS)]})
    used = math.inf
    while used > 0.1:  # polls the progress of other processes; all replicas build their own index
        before = sum(node.cpu_s() for node in nodes)
        time.sleep(1)
        used = sum(node.cpu_s() for node in nodes) - before


def hold_sale(nodes: list[Server], owner: Any) -> tuple[list[Asked], list[Asked]]:
    """What the quiet shops asked, and the others. `owner` is the process that stands still. Each
    crowd has a process of its own, so that the quiet one waits for no client of the other."""
    fill(nodes)
    ports = [int(node.http.rsplit(":", 1)[1]) for node in nodes]
    last_stops = owner is nodes[-1].process
    sales = [(t + TURN_S, t + 2 * TURN_S) for t in TURNS]
    crowds = (Crowd(ports, last_stops, range(ON_SALE, SHOPS), QUIET_PER_S, [(WARM, END)]),
              Crowd(ports, last_stops, range(ON_SALE), SALE_PER_S, [*sales, (SALE, END)]))
    zero = time.monotonic() + 1 - WARM
    with ProcessPoolExecutor(2) as processes:
        quiet, busy = (processes.submit(crowd.run, zero) for crowd in crowds)
        for second, what in ((AWAY, signal.SIGSTOP), (BACK, signal.SIGCONT)):
            time.sleep(zero + second - time.monotonic())
            owner.send_signal(what)
        return quiet.result(), busy.result()


def between(asked: list[Asked], begin: float, end: float) -> list[Asked]:
    return [a for a in asked if begin <= a.begun < end]


def most_over(asked: list[Asked]) -> int:
    """By how many requests the rule was broken at most, in any span of any shop. A grant happened
    between a request's begin and its end: a span is as long as it can have been."""
    granted = defaultdict(list)
    for a in asked:
        if a.status == 200:
            granted[a.shop].append(a)
    worst = 0
    for grants in granted.values():
        grants.sort(key=lambda a: a.ended)
        ends = [a.ended for a in grants]
        for first in grants:
            inside = 0
            for last in grants[bisect.bisect_left(ends, first.ended):]:
                inside += last.begun >= first.begun
                may = BURST + QUOTA * (last.ended - first.begun)
                worst = max(worst, int(inside - may))
    return worst


def not_due(asked: list[Asked]) -> list[Asked]:
    """Refusals although an exact bucket, from which all grants were taken, had a token from the
    request's begin to its end."""
    left: dict[int, tuple[float, float]] = defaultdict(lambda: (BURST, WARM))
    found = []
    for at, a in sorted((a.begun if a.status == 200 else a.ended, a) for a in asked):
        tokens, since = left[a.shop]
        tokens = min(BURST, tokens + QUOTA * (at - since))
        if a.status == 429 and tokens >= min(BURST, 1 + QUOTA * (a.ended - a.begun)):
            found.append(a)
        left[a.shop] = (tokens - (a.status == 200), at)
    return found


def p99_ms(asked: list[Asked]) -> float:
    times = sorted(a.ended - a.begun for a in asked)
    return 1e3 * times[int(len(times) * 0.99)]


def count(asked: list[Asked], status: int) -> int:
    return sum(a.status == status for a in asked)


def tell_turns(bench: Any, store: str, quiet: list[Asked]) -> None:
    without, during = ([between(quiet, t + at, t + at + TURN_S) for t in TURNS]
                       for at in (0, TURN_S))
    ratio = ratios([p99_ms(turn) for turn in during], [p99_ms(turn) for turn in without])
    p99 = [round(p99_ms([a for turn in turns for a in turn]), 2) for turns in (without, during)]
    bench.keep("shops", store=store, p99_ms=p99[0], p99_sale_ms=p99[1], ratio=ratio)
    say(f"  p99 of the quiet shops: {p99[0]} ms without a sale, {p99[1]} ms with one; turn by turn "
        f"{ratio_text(ratio)} times")


def tell(bench: Any, store: str, quiet: list[Asked], busy: list[Asked]) -> None:
    say(f"budgets kept by {store}:")
    tell_turns(bench, store, quiet)
    undue = not_due(quiet + busy)
    for (phase, begin), end in zip(PHASES.items(), (SALE, AWAY, BACK, END), strict=True):
        calm, sale = between(quiet, begin, end), between(busy, begin, end)
        may = 0 if begin < SALE else ON_SALE * (QUOTA * (end - begin) + BURST * (begin == SALE))
        told = {"quiet_asked": len(calm), "quiet_refused": count(calm, 429),
                "quiet_p99_ms": round(p99_ms(calm), 2),
                "sale_asked": len(sale), "sale_passed": count(sale, 200), "sale_may": may,
                "refused": count(calm + sale, 429), "not_due": len(between(undue, begin, end)),
                "most_over": most_over(between(quiet + busy, WARM, end)),
                "failed": sum(a.status not in (200, 429) for a in calm + sale)}
        bench.keep("shops", store=store, phase=phase, **told)
        say(f"  {phase:22} " + " ".join(f"{key}={value}" for key, value in told.items()))


def draw(runs: dict[str, tuple[list[Asked], list[Asked]]]) -> str:
    passed: dict[str, list[float]] = {}
    p99: dict[str, list[float]] = {}
    for store, (quiet, busy) in runs.items():
        passed[store] = [count(between(busy, s, s + 1), 200) for s in range(END)]
        p99[store] = [p99_ms(between(quiet, s, s + 1)) for s in range(END)]
    passed["their quota"] = [ON_SALE * QUOTA] * END
    return plot_panels.draw({"Requests of the 20 shops that passed, a second": passed,
                            "p99 of the other shops in each second, ms": p99}, PHASES)


def run(bench: Any) -> None:
    say("\n== shops: four processes on this machine, 10,000 tenants, a sale at 20 of them")
    with cluster(bench, "n") as nodes:
        runs = {"the nodes": hold_sale(nodes, nodes[-1].process)}
    if redis_server.PROGRAM is None:
        say("Redis is not installed, and is left out")
    else:
        with (redis_server.RedisServer(bench.work) as redis,
              cluster(bench, "r", "--limits-store", redis.url) as nodes):
            runs["Redis"] = hold_sale(nodes, redis.process)
    for store, asked in runs.items():
        tell(bench, store, *asked)
    path = bench.args.json.with_name("shops.svg")
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(draw(runs))
