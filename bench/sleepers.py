"""How the time to read and to wake a collection depends on the number of those that sleep.

    sleepers.py [--bin build/bin] [--sleepers 100 100000] [--gateway]

One collection of 100 points falls asleep. Its snapshot is then linked under many names, and a new
server adopts them all, as a successor does. For each number, the first search of some and the first
write to others are timed. With `--gateway` the requests go through a mere gateway.
"""

import argparse
import contextlib
import json
import os
import shutil
import statistics
import tempfile
import time
from pathlib import Path

from part_collections import make, vector

from server import Server

POINTS = 100
SAMPLES = 30
# A file system allows only so many links to a file.
LINKS_MAX = 30000


def multiply(template: Path, store: Path, count: int) -> None:
    """Makes a store in which `count` collections sleep, each as the template's only one does."""
    index = json.loads((template / "sleeping.json").read_text())
    entry, = index["collections"]
    files = {path.name.partition(".")[2]: path for path in (template / "sleeping").iterdir()}
    description = json.loads(files.pop("collection.json").read_text())
    (store / "sleeping").mkdir(parents=True)
    index["collections"] = []
    for i in range(count):
        name, number = f"customer-{i}", f"{(1 << 32) + 2 * i + 1:016x}"
        for ending, source in list(files.items()):
            path = store / "sleeping" / f"{number}.{ending}"
            if i % LINKS_MAX == 0:
                files[ending] = Path(shutil.copy(source, path))
            else:
                os.link(source, path)
        (store / "sleeping" / f"{number}.collection.json").write_text(
            json.dumps(description | {"name": name}))
        index["collections"].append(entry | {"name": name, "object": number})
    (store / "sleeping.json").write_text(json.dumps(index))


def times_ms(server: Server, method: str, paths: list[str], body: dict[str, object]) -> str:
    """The least time tells the most on a machine that has other work."""
    times = []
    for path in paths:
        begin = time.perf_counter()
        server.call(method, path, body)
        times.append((time.perf_counter() - begin) * 1e3)
    return f"least {min(times):.1f}, median {statistics.median(times):.1f}"


def owner_of(store: Path) -> str:
    return str(json.loads((store / "sleeping.json").read_text())["owner"])


def measure(program: Path, folder: Path, count: int, has_gateway: bool) -> dict[str, object]:
    options = ("--backup-to", folder / "store")
    names = [f"customer-{i * count // (2 * SAMPLES)}" for i in range(2 * SAMPLES)]
    predecessor = owner_of(folder / "store")
    with contextlib.ExitStack() as running:
        home = running.enter_context(Server(program, folder / "home", options=options))
        begin = time.perf_counter()
        home.call("POST", "/v1/snapshots/latest/restore?timeout=3600", {}, timeout_s=3600)
        while owner_of(folder / "store") == predecessor:  # That changes in the background.
            time.sleep(0.5)
        adopt_s = time.perf_counter() - begin
        front = home if not has_gateway else running.enter_context(Server(
            program, folder / "gateway", "gateway",
            (*options, "--join", home.nng.replace("shoal://", "tcp://"))))
        paths = [f"/collections/{name}/points" for name in names]
        return {
            "sleepers": count, "adopt_s": round(adopt_s, 1),
            "first_search_ms": times_ms(front, "POST", [f"{p}/query" for p in paths[::2]],
                                        {"query": vector(0), "with_payload": True}),
            "first_write_ms": times_ms(front, "PUT", [f"{p}?wait=true" for p in paths[1::2]],
                                       {"points": [{"id": POINTS, "vector": vector(1)}]}),
            "sleep_ms": times_ms(front, "POST",
                                 [f"/v1/collections/{name}/sleep" for name in names[1:10:2]], {}),
            **home.memory_mb()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=Path("build/bin"))
    parser.add_argument("--sleepers", type=int, nargs="+", default=[100, 100000])
    parser.add_argument("--gateway", action="store_true")
    args = parser.parse_args()
    program = args.bin / "shoald"
    with tempfile.TemporaryDirectory() as name:
        work = Path(name)
        with Server(program, work / "first", options=("--backup-to", work / "template")) as first:
            make(first, 0, POINTS)
            first.call("POST", "/v1/collections/customer-0/sleep")
        for count in args.sleepers:
            multiply(work / "template", work / str(count) / "store", count)
            print(measure(program, work / str(count), count, args.gateway), flush=True)
            shutil.rmtree(work / str(count))


if __name__ == "__main__":
    main()
