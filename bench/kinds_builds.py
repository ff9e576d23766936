"""Every kind of query in this build beside another one, in CPU time and in turns. It shows what a
change of the search has cost, and whether the answers are still the same.

    kinds_builds.py --other OTHER_CHECKOUT/build/lib/libshoal-embedded.so --keep DIR

The points and rows are those of part_kinds.py. The other build loads the points. Each build then
searches a copy of these files, in a process of its own and on the same core. A ratio is this
build's time to the other's: the median and the quartiles of the turns. To see the noise of a
machine, give the same library twice.
"""

from __future__ import annotations

import argparse
import json
import multiprocessing
import os
import re
import shutil
import statistics
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

from common import say
from embedded import LIBRARY
from kinds_engines import Shoal
from kinds_points import Json, Points
from kinds_rows import ROWS, Row, is_sample
from part_kinds import questions_of

#: In a worker: its engine. A process loads one library.
ENGINES: list[Shoal] = []


def start_engine(folder: Path, size: int, library: Path) -> None:
    ENGINES.append(Shoal(folder, Points(size), library))


def close_engine() -> None:
    ENGINES.pop().close()


def ask(collection: str, route: str, requests: list[Json],
        effort: float | str | None) -> tuple[float, list[Any]]:
    """In a worker: the CPU time of a request, and the answers."""
    engine = ENGINES[0]
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    calls = [engine.prepare(collection, route, request, effort) for request in requests]
    begin = time.process_time()
    replies = [call() for call in calls]
    seconds = (time.process_time() - begin) / len(calls)
    return seconds, [engine.answer(route, reply) for reply in replies]


def worker() -> ProcessPoolExecutor:
    return ProcessPoolExecutor(1, multiprocessing.get_context("spawn"))


def measure(row: Row, requests: list[Json], workers: list[ProcessPoolExecutor],
            args: argparse.Namespace) -> float:
    """Prints the row, and returns its ratio."""
    effort = Shoal.efforts[0] if row.kind == "approximate" else None

    def turn(side: int, start: int, count: int) -> tuple[float, list[Any]]:
        asked = [requests[n % len(requests)] for n in range(start, start + count)]
        return workers[side].submit(ask, row.collection, row.route, asked, effort).result()

    slowest = max(min(turn(side, n, 1)[0] for n in (-1, -2)) for side in (0, 1))
    count = max(1, int(args.seconds / args.rounds / slowest))
    ours, theirs, same = [], [], 0
    for number in range(args.rounds):
        turns = {side: turn(side, number * count, count) for side in ((0, 1), (1, 0))[number % 2]}
        ours.append(turns[0][0])
        theirs.append(turns[1][0])
        same += sum(a == b for a, b in zip(turns[0][1], turns[1][1], strict=True))
    low, ratio, high = statistics.quantiles(a / b for a, b in zip(ours, theirs, strict=True))
    answers = "random" if row.judge is is_sample else f"{same} of {args.rounds * count}"
    say(f"{row.name:28}{1e3 * statistics.median(ours):9.3f}{1e3 * statistics.median(theirs):9.3f}"
        f"{ratio:7.2f}{low:6.2f}{high:6.2f}  {answers}")
    return ratio


def compare(args: argparse.Namespace, scratch: Path) -> None:
    points, folder = Points(args.size), (args.keep or scratch) / str(args.size)
    files = {row: questions_of(row, points, folder) for row in ROWS
             if re.search(args.rows, row.name)}
    with worker() as loader:
        loader.submit(start_engine, folder / "shoal", args.size, args.other).result()
        loader.submit(close_engine).result()
    with worker() as ours, worker() as theirs:
        for name, side, library in (("this", ours, args.library), ("other", theirs, args.other)):
            shutil.copytree(folder / "shoal", scratch / name)
            shutil.copy(folder / "shoal.loaded", scratch / f"{name}.loaded")
            side.submit(start_engine, scratch / name, args.size, library).result()
        say(f"{'':28}{'this ms':>9}{'other ms':>9}{'ratio':>7}{'quartiles':>12}  same answers")
        ratios = {row.name: measure(row, [request for request, _ in json.loads(path.read_text())],
                                    [ours, theirs], args) for row, path in files.items()}
        for side in (ours, theirs):
            side.submit(close_engine).result()
    worst = max(ratios, key=ratios.__getitem__)
    say(f"\ngeometric mean {statistics.geometric_mean(ratios.values()):.3f}; "
        f"worst {ratios[worst]:.2f} ({worst})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--other", type=Path, required=True, help="the other build's library")
    parser.add_argument("--library", type=Path, default=LIBRARY)
    parser.add_argument("--size", type=int, default=20000, help="points, from 2000")
    parser.add_argument("--rows", default="", metavar="REGEX", help="only rows with such a name")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="as for part_kinds.py")
    parser.add_argument("--seconds", type=float, default=1, help="of each build in a row")
    parser.add_argument("--rounds", type=int, default=40, help="turns of each build in a row")
    args = parser.parse_args()
    if not any(re.search(args.rows, row.name) for row in ROWS):
        parser.error(f"no such row; there are: {'; '.join(row.name for row in ROWS)}")
    if args.size < 2000 or args.rounds < 2:
        parser.error("--size takes a number from 2000, and --rounds one from 2")
    if missing := [path for path in (args.library, args.other) if not path.is_file()]:
        parser.error(f"no library at {missing[0]}")
    with tempfile.TemporaryDirectory(prefix="shoal-kinds-") as scratch:
        compare(args, Path(scratch))


if __name__ == "__main__":
    main()
