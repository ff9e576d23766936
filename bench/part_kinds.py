"""Every kind of query beside Qdrant Edge, both in this process, in CPU time and in turns.

kinds_points.py describes the points, kinds_rows.py the queries and kinds_engines.py the engines.

Recall is measured against NumPy's answers, on as many of a row's questions as fit into its time.
In an approximate row each engine's effort rises until its recall is 0.95. Then the effort of the
one that is behind rises until it is within 0.01 of the other, or within one hit if that is more.
In an exact row every answer must be NumPy's; a wrong one of Shoal fails the run.

A time is the mean over the same questions for both engines. The turns go on through the questions,
so that a cache only helps where users would repeat a filter. A row has no ratio if Edge lacks the
query, or if its answers stay worse.

It is the part `kinds` of run.py, and runs alone too:

    part_kinds.py --keep DIR --sizes 200000 --rows 'phrase|plain' --library FILE
"""

from __future__ import annotations

import argparse
import contextlib
import json
import re
import statistics
import tempfile
import time
from pathlib import Path
from typing import Any

import plot_kinds
from common import ROOT, say, spread
from embedded import LIBRARY
from kinds_engines import Edge, Effort, Engine, Shoal
from kinds_points import Json, Points
from kinds_rows import ROWS, Question, Row

TITLE = "Shoal's CPU time to Qdrant Edge's, at equal recall"
LEAST_RECALL, EQUAL_RECALL = 0.95, 0.01
LEAST_QUESTIONS, LEAST_TURNS = 4, 2
# Figures that compare two of Shoal's rows.
PAIRS = (("filter 95 %, no index", "filter 95 %, indexed"),
         ("filter 10 %, no index", "filter 10 %, indexed"),
         ("groups, no index", "plain search"), ("groups, indexed", "plain search"))


def questions_of(row: Row, points: Points, folder: Path) -> Path:
    """The file of the row's requests and exact answers, which is made if it is not there."""
    path = folder / "answers" / (re.sub(r"\W+", "-", row.name) + ".json")
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        draft = path.with_suffix(".new")
        draft.write_text(json.dumps([row.question(points, n) for n in range(row.questions)]))
        draft.rename(path)
    return path


class Side:
    """One engine in one row."""

    def __init__(self, engine: Engine, row: Row, questions: list[Question]) -> None:
        self.engine, self.row, self.questions = engine, row, questions
        self.efforts: tuple[Effort | None, ...] = (engine.efforts if row.kind == "approximate"
                                                   else (None,))
        self.step = 0
        self.recall = self.first_recall = 0.0
        #: The CPU time of a question, when it was last asked.
        self.seconds = 0.0
        self.turns: list[float] = []
        self.is_wrong = False

    def ask(self, start: int, count: int) -> float:
        """Asks so many questions, and returns their recall."""
        row, engine = self.row, self.engine
        asked = [self.questions[n % len(self.questions)] for n in range(start, start + count)]
        calls = [engine.prepare(row.collection, row.route, request, self.efforts[self.step])
                 for request, _ in asked]
        begin = time.process_time()
        replies = [call() for call in calls]
        self.seconds = (time.process_time() - begin) / count
        found = statistics.fmean(row.judge(engine.answer(row.route, reply), truth)
                                 for reply, (_, truth) in zip(replies, asked))
        self.is_wrong |= row.kind == "exact" and found < 1
        return found

    def raise_to(self, recall: float, count: int) -> None:
        while self.recall < recall and self.step + 1 < len(self.efforts):
            self.step += 1
            self.recall = self.ask(0, count)

    def figures(self) -> Json:
        return {"ms": 1e3 * statistics.fmean(self.turns), "recall": self.recall,
                "turns_ms": spread([1e3 * seconds for seconds in self.turns]),
                "effort": self.efforts[self.step], "first_recall": self.first_recall,
                "is_wrong": self.is_wrong}


def fitting(sides: list[Side], seconds: float, least: int) -> int:
    """How many questions the slower side answers in that time."""
    slowest = max(side.seconds for side in sides)
    return min(max(int(seconds / slowest), least), len(sides[0].questions))


def equalise(sides: list[Side], seconds: float) -> tuple[int, float]:
    """Sets the efforts. Returns how many questions were used, and which difference is equal."""
    for side in sides:
        side.ask(-1, 1)
        if side.seconds < seconds:  # the first question may have filled a cache
            side.ask(-2, 1)
    count = fitting(sides, seconds, LEAST_QUESTIONS)
    for side in sides:
        side.recall = side.first_recall = side.ask(0, count)
        side.raise_to(LEAST_RECALL, count)
    truths = [truth for _, truth in sides[0].questions[:count]]
    hits = sum(truth.get("wanted", 0) for truth in truths if isinstance(truth, dict))
    equal = max(EQUAL_RECALL, 1 / hits if hits else 0) + 1e-9
    behind = min(sides, key=lambda side: side.recall)
    behind.raise_to(max(side.recall for side in sides) - equal, count)
    return count, equal


def measure(row: Row, engines: list[Engine], questions: list[Question],
            args: argparse.Namespace) -> Json:
    sides = [Side(engine, row, questions) for engine in engines[:None if row.has_peer else 1]]
    judged, equal = equalise(sides, args.seconds)
    count, start = fitting(sides, args.seconds / args.rounds, 1), judged
    for turn in range(args.rounds):
        for side in sides[::-1] if turn % 2 else sides:
            side.ask(start, count)
            side.turns.append(side.seconds)
        start += count
        if turn + 1 >= LEAST_TURNS and count * max(sum(s.turns) for s in sides) > 2 * args.seconds:
            break
    result: Json = {"row": row.name, "answers": row.kind, "is_wide": row.is_wide, "ratio": None,
                    "judged": judged, "timed": start - judged, "note": "",
                    **{side.engine.name: side.figures() for side in sides}}
    ours, theirs = sides[0], sides[-1]
    if ours.is_wrong:
        result["note"] = "Shoal's answer is wrong"
    elif ours is theirs:
        result["note"] = "" if row.has_peer else "Edge lacks it"
    elif theirs.is_wrong or theirs.recall < min(ours.recall - equal, LEAST_RECALL):
        result["note"] = "Edge's answer is worse"
    else:
        result["ratio"] = result["shoal"]["ms"] / result["edge"]["ms"]
        if ours.recall < theirs.recall - equal:
            result["note"] = "Shoal's answer is worse"
    return result


def line_of(result: Json) -> str:
    cells = []
    for side in (result.get("shoal"), result.get("edge")):
        cells.append(" " * 24 if side is None else
                     f"{side['ms']:10.3f} {side['recall']:6.3f} {side['effort'] or '':>6}")
    ratio = "" if result["ratio"] is None else f"{result['ratio']:.2f}"
    notes = [result["note"]] if result["note"] else []
    if result["answers"] == "approximate" and result["shoal"]["first_recall"] < LEAST_RECALL:
        notes.append(f"Shoal's recall at {LEAST_RECALL}: {result['shoal']['first_recall']:.3f}")
    return (f"{result['row']:28}{cells[0]}{cells[1]} {ratio:>8} {result['judged']:6} "
            f"{result['timed']:5}  {'; '.join(notes)}").rstrip()


def measure_size(size: int, keep: Path, args: argparse.Namespace) -> list[Json]:
    say(f"\n== kinds: {size:,} points")
    points, folder = Points(size), keep / str(size)
    files = {row: questions_of(row, points, folder) for row in ROWS
             if re.search(args.rows, row.name)}
    results = []
    with contextlib.ExitStack() as stack:
        engines: list[Engine] = [Shoal(folder / args.store, points, args.library)]
        stack.callback(engines[0].close)
        if not args.no_peer:
            engines.append(Edge(folder / "edge", points))
            stack.callback(engines[1].close)
        say(f"multivectors: {points.multi_size:,} points; judged and timed: numbers of questions")
        say(f"{'':28}{'Shoal ms':>10} recall effort{'Edge ms':>10} recall effort    ratio "
            "judged timed")
        for row, path in files.items():
            results.append(measure(row, engines, json.loads(path.read_text()), args))
            say(line_of(results[-1]))
    return results


def summary_of(results: list[Json]) -> dict[str, float]:
    ms = {r["row"]: r["shoal"]["ms"] for r in results}
    figures = {f"{a}, to {b}": ms[a] / ms[b] for a, b in PAIRS if a in ms and b in ms}
    ratios = {r["row"]: r["ratio"] for r in results if r["ratio"] is not None}
    if ratios:
        worst = max(ratios, key=ratios.__getitem__)
        figures[f"the worst row, to Edge ({worst})"] = ratios[worst]
        figures[f"the geometric mean of {len(ratios)} rows, to Edge"] = (
            statistics.geometric_mean(ratios.values()))
    return figures


def growth_of(small: list[Json], large: list[Json]) -> dict[str, float]:
    return {a["row"]: b["shoal"]["ms"] / a["shoal"]["ms"] for a, b in zip(small, large)
            if a["is_wide"]}


def say_figures(figures: dict[str, float]) -> None:
    for name, figure in figures.items():
        say(f"{name:62}{figure:10.2f}")


def compare(args: argparse.Namespace) -> Json:
    """Measures and prints everything, and writes the JSON and the plot."""
    tables, report = {}, dict[str, Any](library=str(args.library), sizes=[])
    with tempfile.TemporaryDirectory(prefix="shoal-kinds-") as scratch:
        for size in sorted({int(size) for size in args.sizes.split(",")}):
            tables[size] = rows = measure_size(size, args.keep or Path(scratch), args)
            report["sizes"].append({"points": size, "rows": rows, "summary": summary_of(rows)})
            say()
            say_figures(summary_of(rows))
    if len(tables) > 1:
        say(f"\n== growth from {min(tables):,} to {max(tables):,} points, of dense searches that "
            "a tenth or more pass")
        report["growth"] = growth_of(tables[min(tables)], tables[max(tables)])
        say_figures(dict(sorted(report["growth"].items(), key=lambda item: -item[1])))
    args.json.parent.mkdir(parents=True, exist_ok=True)
    args.json.write_text(json.dumps(report, indent=1))
    say(f"\nkept in {args.json}")
    if not args.no_peer:
        series = {f"{size:,} points": {r["row"]: r["ratio"] or r["note"] for r in rows}
                  for size, rows in tables.items()}
        plot = args.json.with_suffix(".svg")
        plot.write_text(plot_kinds.draw(TITLE, series))
        say(f"plotted in {plot}")
    if wrong := {r["row"] for rows in tables.values() for r in rows if r["shoal"]["is_wrong"]}:
        raise SystemExit(f"Shoal answered wrongly: {'; '.join(sorted(wrong))}")
    return report


def parse(words: list[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sizes", default="20000,200000", help="numbers of points, from 2000")
    parser.add_argument("--rows", default="", metavar="REGEX", help="only rows with such a name")
    parser.add_argument("--keep", type=Path, metavar="DIR",
                        help="keeps the collections and exact answers there, and uses them; "
                             "remove them after a change of the points or rows")
    parser.add_argument("--store", default="shoal", metavar="NAME",
                        help="Shoal's directory in DIR/SIZE; a new name loads the points again, "
                             "for a build that stores them differently")
    parser.add_argument("--library", type=Path, default=LIBRARY)
    parser.add_argument("--no-peer", action="store_true", help="measures Shoal alone")
    parser.add_argument("--seconds", type=float, default=0.3,
                        help="of a row's slower engine: for its recall, and again for its time")
    parser.add_argument("--rounds", type=int, default=5, help="turns of each engine in a row")
    parser.add_argument("--json", type=Path, default=ROOT / "build/bench/kinds.json",
                        help="the plot goes beside it")
    args = parser.parse_args(words)
    if not any(re.search(args.rows, row.name) for row in ROWS):
        parser.error(f"no such row; there are: {'; '.join(row.name for row in ROWS)}")
    if not all(size.isdigit() and int(size) >= 2000 for size in args.sizes.split(",")):
        parser.error("--sizes takes numbers from 2000, comma separated")
    if not re.fullmatch(r"[\w-]+", args.store) or args.store in ("edge", "answers"):
        parser.error("--store takes a plain name other than edge and answers")
    if not args.library.is_file():
        parser.error(f"no library at {args.library}")
    return args


def run(bench: Any) -> None:
    a = bench.args
    words = ["--library", a.bin.parent / "lib/libshoal-embedded.so", "--rounds", a.rounds,
             "--keep", a.kinds_keep or bench.work / "kinds", "--sizes", a.kinds_sizes,
             "--json", a.json.with_name("kinds.json")]
    bench.keep("kinds", **compare(parse([str(word) for word in words])))


if __name__ == "__main__":
    compare(parse())
