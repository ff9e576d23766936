"""What shrinking costs and gains, on the documents of the set `everyday`.

    static      The embedder is distilled. Teacher and table then each store the documents in a
                server of their own, and are asked the set's questions, which the table never saw.
    generator   A language model is quantized, and pruned. These are the reports of the command.

As a program it needs nothing but Python:

    part_shrink.py --only static --sample 400
    part_shrink.py --only generator --generator NAME --models DIR
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from answer_ask import COLLECTION, store, stored_texts
from answer_set import AnswerSet, everyday
from common import ROOT, say
from part_answers import ROLES, askable, cache_folder
from part_retrieval import SEARCH, share

from server import Server

EMBEDDER = "all-minilm-l6-v2"
TABLE = f"{EMBEDDER}-static"
METHODS = (("--bits", "5"), ("--bits", "4"), ("--prune", "3"))

Figures = dict[str, dict[str, float]]


def shoal(args: argparse.Namespace, *words: object) -> Any:
    command = [str(word) for word in (args.bin / "shoal", "--json", *words)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(done.stderr)
    return json.loads(done.stdout)


def link_models(args: argparse.Namespace, folder: Path, names: list[str]) -> None:
    """Makes a directory of models for the run, so that the user's own gets none."""
    own = ("--models", args.models) if args.models else ()
    listed = [m for m in shoal(args, *own, "model", "list") if m["name"] in names and m["path"]]
    folder.mkdir(parents=True)
    for model in listed:
        (folder / f"{model['name']}.gguf").symlink_to(Path(model["path"]).resolve())
    with_sums = []
    for model in listed:
        file = f"{model['name']}.gguf"
        digest = subprocess.check_output(["sha256sum", folder / file], text=True).split()[0]
        with_sums.append({"name": model["name"], "kind": model["kind"], "file": file,
                          "sha256": digest})
    (folder / "models.json").write_text(json.dumps(with_sums))


def children_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def show(title: str, figures: Figures) -> None:
    say(f"\n{title}")
    for name, f in figures.items():
        ratio = f"{f['after'] / f['before']:8.2f}" if f["before"] else ""
        say(f"  {name:28} {f['before']:14.3f} {f['after']:14.3f} {ratio}")


def shrink(args: argparse.Namespace, models: Path, answers: AnswerSet, *words: str) -> Figures:
    begun_s = children_cpu_s()
    report = shoal(args, "--models", models, "--threads", args.threads, "--sample", args.sample,
                   "model", "shrink", *words, *answers.paths)
    removed = f", without layers {report['removed_layers']}" if report["removed_layers"] else ""
    show(f"{report['name']}{removed}: {report['passages']} passages, {report['held_out']} held "
         f"out; {children_cpu_s() - begun_s:.0f} CPU s", report["figures"])
    for warning in report["warnings"]:
        say(f"  {warning}")
    figures: Figures = report["figures"]
    return figures


def search_with(args: argparse.Namespace, work: Path, answers: AnswerSet,
                embedder: str) -> dict[str, float]:
    """Returns the shares of questions whose answer is in the first passage, or the first five."""
    options = ("--models", work / "models", "--model-threads", str(args.threads))
    with Server(args.bin / "shoald", work / embedder, ROLES, options) as server:
        server.wait_models()
        server.call("PUT", f"/v1/collections/{COLLECTION}", {"embedder": embedder})
        store(server, args.bin / "shoal", answers)
        questions = askable([q for q in answers.questions if q.answers], stored_texts(server))
        hybrid = [server.call("POST", SEARCH, {"text": q.text, "limit": 16, "rerank": False})
                  ["passages"] for q in questions]
    return {"questions": len(questions),
            "hybrid, first": share(questions, hybrid, 1),
            "hybrid, among 5": share(questions, hybrid, 5)}


def measure(args: argparse.Namespace, work: Path) -> dict[str, Figures]:
    answers = everyday(cache_folder())
    models = work / "models"
    link_models(args, models, [EMBEDDER, args.generator])
    results = {}
    if "static" in args.only:
        results["static"] = shrink(args, models, answers, EMBEDDER, "--static")
        before, after = (search_with(args, work, answers, name) for name in (EMBEDDER, TABLE))
        results["questions"] = {key: {"before": before[key], "after": after[key]} for key in before}
        show("the set's questions to a server, with the teacher and with the table",
             results["questions"])
    for method in METHODS if "generator" in args.only else ():
        results[" ".join(method)] = shrink(args, models, answers, args.generator, "--dry-run",
                                           *method)
    return results


def parse(words: list[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="static,generator")
    parser.add_argument("--generator", default="smollm2-360m-instruct", metavar="NAME")
    parser.add_argument("--models", type=Path, metavar="DIR", help="where these models are")
    parser.add_argument("--sample", type=int, default=1000, metavar="N", help="of passages")
    parser.add_argument("--threads", type=int, default=os.cpu_count())
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin")
    return parser.parse_args(words)


def run(bench: Any) -> None:
    say("\n== shrink: before, after, ratio")
    results = measure(parse(["--bin", str(bench.args.bin)]), bench.work / "shrink")
    for method, figures in results.items():
        bench.keep("shrink", method=method, **figures)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="shoal-shrink-") as scratch:
        measure(parse(), Path(scratch))
