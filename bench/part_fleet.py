"""The time to the first token under each policy of the scheduler.

    terms       one real worker: its speeds by CPU time, its load time and its cache
    simulated   bench_scheduler with those terms: 64 workers, one model and then shifting demand,
                beside the floor that no policy gets below
    real        three workers of one thread, which run all, half and a fifth of the time

The chats are those that bench_scheduler.c describes; the real ones have half their lengths, turns
and pauses. `--fleet-seconds 0` leaves the real ones out. The plots are in fleet.svg."""

from __future__ import annotations

import contextlib
import json
import random
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from common import say
from part_generators import STORY, WORDS, Chat, rate, user
from plot_fleet import draw

from server import Server

SPEEDS = (1, 0.5, 0.2)
ROUTING = ("dynamic", "fewest-requests", "round-robin")
LOADS = (0.25, 0.5, 0.75, 1)
# The share of new chats that one of four models gets, and the seconds until it is the next one's.
SHAPES = ((0.7, 150), (0.9, 300), (0.5, 100), (0.7, 60))
SEED = 11
SLICE_S = 0.05
REAL_LOAD, TURNS, PAUSE_S = 0.3, 3, 5
FIRST_WORDS, NEXT_WORDS, ANSWER_TOKENS = 230, 15, 20
CACHE_TOKEN_BYTES = 4 * 30 * 3 * 64  # layers, key-value heads and head size of SmolLM2-135M


@dataclass
class Terms:
    read: float  # tokens a CPU second
    write: float
    batch: float  # the part of a step that each further answer adds
    load_s: float
    slowness: float  # seconds by the clock for each CPU second


def percentile(values: list[float], p: float) -> float:
    return sorted(values)[min(int(len(values) * p / 100), len(values) - 1)]


def words(rng: random.Random, usual: int) -> str:
    at = rng.randrange(len(WORDS) - 2 * usual)
    return f"{rng.random()} " + " ".join(WORDS[at:at + int(usual * rng.uniform(0.5, 1.5))])


def workers_of(gateway: Server) -> list[dict[str, Any]]:
    reply = gateway.call("GET", "/v1/fleet")
    return list(reply.get("result", reply)["workers"])


@contextlib.contextmanager
def cluster(bench: Any, policy: str, speeds: tuple[float, ...],
            *options: str) -> Iterator[tuple[Server, list[subprocess.Popen[bytes]]]]:
    """A gateway, and workers that are stopped for a part of each SLICE_S."""
    shoald = bench.args.bin / "shoald"
    ended = threading.Event()

    def throttle(worker: subprocess.Popen[bytes], speed: float) -> None:
        while speed < 1 and not ended.wait(SLICE_S * speed):
            worker.send_signal(signal.SIGSTOP)
            time.sleep(SLICE_S * (1 - speed))
            worker.send_signal(signal.SIGCONT)

    with Server(shoald, bench.work / f"fleet-{policy}", options=("--scheduler", policy)) as gateway:
        workers = [subprocess.Popen(
            [shoald, "--roles", "generator", "--join", gateway.nng.replace("shoal://", "tcp://"),
             "--nng", "tcp://127.0.0.1:0", "--http", "off", "--name", f"w{i}", "--models", "off",
             "--model", bench.args.fleet_model, "--model-threads", "1", "--model-draft", "0",
             "--log-level", "error", *options], stdout=subprocess.DEVNULL)
            for i in range(len(speeds))]
        throttles = [threading.Thread(target=throttle, args=pair)
                     for pair in zip(workers, speeds, strict=True)]
        try:
            for thread in throttles:
                thread.start()
            while sum(w["models"][0]["read_tokens_per_s"] > 0
                      for w in workers_of(gateway)) < len(speeds):
                if any(worker.poll() is not None for worker in workers):
                    raise SystemExit("a worker has ended")
                time.sleep(0.2)
            yield gateway, workers
        finally:
            ended.set()
            for thread, worker in zip(throttles, workers, strict=True):
                thread.join()
                worker.terminate()
                worker.wait()


def measure_terms(bench: Any) -> Terms:
    with cluster(bench, "dynamic", (1,), "--model-idle", "2s") as (gateway, workers):
        chat = Chat(gateway.http, workers[0].pid, "default")
        one = chat.ask(user(words(random.Random(1), 2 * FIRST_WORDS) + STORY), 40)
        begun = chat.now()
        with ThreadPoolExecutor(4) as pool:
            four = list(pool.map(lambda _: chat.ask(user(STORY), 60), range(4)))
        together = rate(sum(reply.written_tokens for reply in four), begun, chat.now()).by_cpu
        while not workers_of(gateway)[0]["models"][0]["asleep"]:
            time.sleep(0.2)
        woken = chat.ask(user("Hi"), 1)
    read = rate(one.read_tokens, one.asked, one.first)
    write = rate(one.written_tokens - 1, one.first, one.last).by_cpu
    return Terms(read.by_cpu, write, max((4 * write / together - 1) / 3, 0),
                 woken.first.cpu_s - woken.asked.cpu_s, read.by_cpu / read.by_clock)


def simulate(bench: Any, terms: Terms, policies: tuple[str, ...], load: float,
             shape: tuple[float, int] | None = None) -> dict[str, list[float]]:
    """The seconds to the first token under each policy, and their floor. Without a shape there is
    one model."""
    numbers = (1 if shape is None else 4, load, terms.read, terms.write, terms.batch, terms.load_s,
               (1 << 30) // CACHE_TOKEN_BYTES, SEED, *(shape or SHAPES[0]))
    printed = {policy: [float(word) for word in subprocess.run(
        [bench.args.build / "bench/bench_scheduler", policy, *map(str, numbers)],
        capture_output=True, text=True, check=True).stdout.split()] for policy in policies}
    return {policy: each[::3] for policy, each in printed.items()} | {
        "floor": printed["dynamic"][1::3]}


def converse(bench: Any, terms: Terms, policy: str) -> list[float]:
    """Each policy gets the same chats at the same times."""
    chat_s = terms.slowness * (1.3 * (FIRST_WORDS + (TURNS - 1) * NEXT_WORDS) / terms.read
                               + TURNS * ANSWER_TOKENS / terms.write)
    arrivals = random.Random(SEED)
    starts = [0.0]
    while starts[-1] < bench.args.fleet_seconds:
        starts.append(starts[-1] + arrivals.expovariate(REAL_LOAD * sum(SPEEDS) / chat_s))
    with cluster(bench, policy, SPEEDS) as (gateway, workers):
        chat = Chat(gateway.http, workers[0].pid, "default")

        def talk(start_s: float) -> list[float]:
            rng = random.Random(start_s)
            messages: list[dict[str, str]] = []
            waits = []
            for turn in range(TURNS):
                time.sleep(rng.expovariate(1 / PAUSE_S) if turn else start_s)
                messages += user(words(rng, NEXT_WORDS if turn else FIRST_WORDS))
                reply = chat.ask(messages, ANSWER_TOKENS)
                messages.append({"role": "assistant", "content": reply.text})
                waits.append(reply.first.wall_s - reply.asked.wall_s)
            return waits

        with ThreadPoolExecutor(len(starts)) as pool:
            return [wait for waits in pool.map(talk, starts[:-1]) for wait in waits]


def compare(bench: Any, terms: Terms) -> None:
    panels: dict[str, dict[str, list[float]]] = {}

    def show(title: str, waits: dict[str, list[float]], is_plotted: bool = True) -> None:
        p90 = {policy: percentile(each, 90) for policy, each in waits.items()}
        say(f"{title}, {len(waits['dynamic'])} requests; p50 and p90 in seconds: " + "; ".join(
            f"{policy} {percentile(waits[policy], 50):.2f} {p90[policy]:.2f} "
            f"({p90['dynamic'] / p90[policy]:.2f})" for policy in waits))
        bench.keep("fleet", title=title, p90_s=p90)
        if is_plotted:
            panels[title] = {policy: [percentile(each, p) for p in range(100)]
                             for policy, each in waits.items()}

    for load in LOADS:
        show(f"one model, load {load}", simulate(bench, terms, ROUTING, load))
    for share, phase_s in SHAPES:
        for load in LOADS:
            show(f"{share:.0%} for {phase_s} s, load {load}",
                 simulate(bench, terms, ("dynamic", "static"), load, (share, phase_s)),
                 (share, phase_s) == SHAPES[0])
    if bench.args.fleet_seconds > 0:
        show(f"3 real, load {REAL_LOAD}", {p: converse(bench, terms, p) for p in ROUTING})
    bench.args.json.parent.mkdir(parents=True, exist_ok=True)
    bench.args.json.with_name("fleet.svg").write_text(draw(panels))


def run(bench: Any) -> None:
    terms = measure_terms(bench)
    say("terms: " + json.dumps({key: round(value, 2) for key, value in vars(terms).items()}))
    compare(bench, terms)
