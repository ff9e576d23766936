"""CPU time that a server takes for small Markdown and HTML documents, beside another build.

    small_documents.py --bin build/bin --other OTHER_BUILD/bin

The other build embeds the documents once. Both builds then get a copy of its data, and in turns
store the documents again with new hashes. That parses, chunks and writes them, but embeds nothing
if both builds make the same chunks, which is checked. The time is that of shoald and its parser
workers together.
"""

import argparse
import contextlib
import itertools
import os
import random
import shutil
import tempfile
from pathlib import Path

from common import ROOT, ratio_text, ratios, say, spread

from server import Server, cpu_s

ROLES = "gateway,node,catalog,generator"
PATH = "/v1/collections/notes"
WORDS = "the larch sheds its needles in autumn while a fir keeps them through every winter"
BATCH = 64  # as `shoal ingest` sends them
HASHES = itertools.count()


def make_document(number: int) -> dict[str, str]:
    """Returns a note of about 700 bytes, in Markdown or HTML."""
    draw = random.Random(number)
    intro, *items = (
        " ".join(draw.choices(WORDS.split(), k=length)).capitalize() + "."
        for length in (70, 15, 15, 15)
    )
    if number % 2 == 0:
        listed = "".join(f"- {item}\n" for item in items)
        text = f"---\ntags: [trees]\n---\n# Note {number}\n\n{intro}\n\n{listed}"
        return {"id": f"{number}.md", "type": "text/markdown", "text": text}
    listed = "".join(f"<li>{item}</li>" for item in items)
    text = f"<html><title>Note {number}</title><body><p>{intro}</p><ul>{listed}</ul></body></html>"
    return {"id": f"{number}.html", "type": "text/html", "text": text}


def cpu_with_workers_s(server: Server) -> float:
    """Counts the workers that have ended too, and leaves out the process of the models."""
    process = Path(f"/proc/{server.process.pid}")
    ended = (process / "stat").read_text().rpartition(")")[2].split()[13:15]
    seconds = server.cpu_s() + sum(map(int, ended)) / os.sysconf("SC_CLK_TCK")
    for children in process.glob("task/*/children"):
        for child in children.read_text().split():
            if Path(f"/proc/{child}/comm").read_text().startswith("shoal-extract"):
                seconds += cpu_s(int(child))
    return seconds


def store(server: Server, documents: list[dict[str, str]], batch: int) -> int:
    """Returns the number of tokens that were embedded."""
    version = str(next(HASHES))
    tokens = 0
    for at in range(0, len(documents), batch):
        body = {"documents": [{**d, "hash": version} for d in documents[at : at + batch]]}
        tokens += server.call("PUT", f"{PATH}/documents", body)["tokens"]
    return tokens


def measure_us(servers: list[Server], documents: list[dict[str, str]], batch: int) -> list[float]:
    """Returns each server's CPU time for one document. They take turns after every few."""
    before = [cpu_with_workers_s(server) for server in servers]
    for at in range(0, len(documents), BATCH):
        for server in servers if at // BATCH % 2 == 0 else servers[::-1]:
            if store(server, documents[at : at + BATCH], batch) > 0:
                raise SystemExit("the builds make different chunks: some were embedded again")
    used = (cpu_with_workers_s(s) - begin for s, begin in zip(servers, before, strict=True))
    return [seconds / len(documents) * 1e6 for seconds in used]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin")
    parser.add_argument("--other", type=Path, required=True, help="bin/ of the other build")
    parser.add_argument("--documents", type=int, default=512)
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()
    documents = [make_document(number) for number in range(args.documents)]
    with tempfile.TemporaryDirectory(prefix="shoal-bench-") as work, contextlib.ExitStack() as ends:
        with Server(args.other / "shoald", Path(work, "other"), ROLES) as first:
            first.wait_models()
            first.call("PUT", PATH, {})
            store(first, documents, BATCH)
        shutil.copytree(first.data, Path(work, "ours"), ignore=shutil.ignore_patterns("*.sock"))
        servers = [
            ends.enter_context(Server(programs / "shoald", Path(work, name), ROLES))
            for programs, name in ((args.bin, "ours"), (args.other, "other"))
        ]
        for server in servers:
            server.wait_models()
        measure_us(servers, documents, BATCH)
        for batch, times in (BATCH, 4), (1, 1):
            turns = [measure_us(servers, documents * times, batch) for _ in range(args.rounds)]
            ours, other = ([turn[side] for turn in turns] for side in (0, 1))
            say(
                f"{batch} a request: {spread(ours)['median']:.0f} us of CPU a document, the other "
                f"build {spread(other)['median']:.0f} us; ratio {ratio_text(ratios(ours, other))}"
            )


if __name__ == "__main__":
    main()
