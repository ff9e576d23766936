"""The default generator split by layers over three workers, beside the same model whole in one.

Each of the three has --model-memory at 0.65 of the model's file. All run on this machine and talk
over loopback, so the figures hold no network's delay. It prints whether both write the same texts,
their speeds by the clock and by the CPU time of all processes, each worker's peak memory, and how
long the model is away when a part is killed and started again.

`--generator-tokens 256 --rounds 1 --threads 1` is a short form for trying.
"""

import contextlib
import json
import statistics
import time
import urllib.error
from pathlib import Path
from typing import Any

from common import ratio_text, ratios, say
from part_generators import STORY, WAIT_S, Chat, passage, rate, user

from server import Server

SHARE = 0.65
SECRET = ("--cluster-secret", "the secret of a benchmark")


class Cluster:
    """A gateway and its workers, of which the first has the model's file."""

    def __init__(self, bench: Any, running: contextlib.ExitStack, names: list[str],
                 entry: dict[str, str], memory_bytes: int) -> None:
        args, work = bench.args, bench.work / f"layers-{names[0]}"
        models = work / "models"
        models.mkdir(parents=True)
        (models / entry["file"]).symlink_to((args.model.parent / entry["file"]).resolve())
        (models / "models.json").write_text(json.dumps([entry]))
        self.gateway = running.enter_context(
            Server(args.bin / "shoald", work / "gateway", options=SECRET))
        options = (*SECRET, "--join", self.gateway.nng.replace("shoal://", "tcp://"),
                   "--model-threads", args.threads, "--model-idle", 0, "--gpu", "off",
                   "--model-context", args.generator_tokens * 2, "--prompt-cache", 0,
                   "--model-memory", memory_bytes)
        self.workers = {name: running.enter_context(Server(
            args.bin / "shoald", work / name, "generator",
            (*options, "--name", name, "--models", models if name == names[0] else "off")))
            for name in reversed(names)}
        self.chat = Chat(self.gateway.http, self.gateway.process.pid, entry["name"])
        self.wait()

    def wait(self) -> None:
        """Returns when the model answers."""
        self.chat.pids = [s.process.pid for s in (self.gateway, *self.workers.values())]
        deadline = time.monotonic() + WAIT_S
        while True:
            try:
                self.chat.ask(user("Hello."), 2)
                return
            except (urllib.error.HTTPError, SystemExit):
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)  # polls the progress of other processes


def peak_mb(server: Server) -> float:
    status = Path(f"/proc/{server.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) * 1024 / 1e6


def compare(bench: Any, split: Cluster, whole: Cluster) -> None:
    tokens, rounds = bench.args.generator_tokens, bench.args.rounds
    rates: dict[tuple[str, Cluster], list[Any]] = {}
    texts: dict[Cluster, list[str]] = {split: [], whole: []}
    for turn in range(rounds):
        for side in (split, whole) if turn % 2 == 0 else (whole, split):
            prompt = f"{passage(turn, tokens)}\n\n{STORY}"
            r = side.chat.ask(user(prompt), tokens // 4)
            texts[side].append(r.text)
            rates.setdefault(("reading", side), []).append(rate(r.read_tokens, r.asked, r.first))
            rates.setdefault(("writing", side), []).append(
                rate(r.written_tokens - 1, r.first, r.last))
    same = sum(a == b for a, b in zip(texts[split], texts[whole], strict=True))
    say(f"{same} of {rounds} texts are the same")
    bench.keep("layers_texts", same=same, texts=rounds)
    for what in ("reading", "writing"):
        for clock, unit in (("by_clock", "a second"), ("by_cpu", "a CPU second")):
            ours, theirs = ([getattr(r, clock) for r in rates[what, side]]
                            for side in (split, whole))
            say(f"{what}, tokens {unit:<13} split {statistics.median(ours):7.1f}  "
                f"whole {statistics.median(theirs):7.1f}  {ratio_text(ratios(ours, theirs))}")
            bench.keep("layers", what=what, clock=clock, split=ours, whole=theirs)


def run(bench: Any) -> None:
    listed = json.loads((bench.args.model.parent / "models.json").read_text())
    entry = next(model for model in listed if model["kind"] == "generator")
    file_bytes = (bench.args.model.parent / entry["file"]).stat().st_size
    limit = int(file_bytes * SHARE)
    with contextlib.ExitStack() as running:
        split = Cluster(bench, running, ["head", "part1", "part2"], entry, limit)
        whole = Cluster(bench, running, ["whole"], entry, 0)
        say(f"\n{entry['name']}, {file_bytes / 1e6:.0f} MB, over workers of {limit / 1e6:.0f} MB")
        compare(bench, split, whole)
        plan = split.gateway.call("GET", "/v1/status")["models"][0].get("device")
        say(f"plan: {plan}")
        for name, worker in (*split.workers.items(), *whole.workers.items()):
            say(f"peak resident memory of {name}: {peak_mb(worker):.0f} MB")
            bench.keep("layers_memory", worker=name, peak_mb=peak_mb(worker))
        part = split.workers["part1"]
        killed = time.perf_counter()
        part.process.kill()
        part.process.wait()
        part.log.close()
        part.start()
        split.wait()
        away_s = time.perf_counter() - killed
        say(f"a part is killed and started again: the next answer after {away_s:.1f} s")
        bench.keep("layers_recovery", seconds=away_s)
