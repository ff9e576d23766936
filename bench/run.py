"""Measures Shoal beside its peers in one run on one machine, and prints what was measured.

    glove       QPS at a recall, GloVe: Shoal's indexes, faiss-cpu, hnswlib, usearch, in turns
    sentences   the same for sentence embeddings
    pictures    and for pictures, which nothing was tuned with
    sizes       the same from 100,000 passages to a million, with a plot
    dimensions  the same from 384 components to 3,072, with a table and a plot
    questions   questions against passages of 768 components, k 10 and 100: the default recall, QPS
    disk        five million passages under a limit of 2 GB, beside LanceDB and zvec
    segments    five million passages in one segment, beside an earlier build that needs several
    rebuilds    the index work of an erasure and of a slow load, beside one build
    threads     two threads beside one
    build       building a graph beside hnswlib, in turns
    filters     filtered search beside Qdrant Edge, random filters and correlated ones
    kinds       every kind of query beside Qdrant Edge, in process and at equal recall, with a plot
    python      calls of the Python package beside Qdrant Edge and SymphonyQG
    tests       a unit test that opens, adds ten texts, searches and closes, beside Chroma
    words       BM25 over a million passages beside tantivy, and hybrid searches
    passages    the hybrid search of passages beside LanceDB, and its BM25 beside tantivy
    contexts    a default context beside a reranked one: CPU time, and how often it has the fact
    text        bytes written, CPU time and disk of a load of text, beside tantivy and FTS5
    tenants     what a tenant's search costs while the others grow
    served      over HTTP and NNG, 1 and 3 shards
    batches     many searches in one request, and who waits for them
    ingest      searching while rows pour in
    transfer    import and export of Parquet beside LanceDB
    growth      a million passages loaded into a server that is searched: time until green, bytes
                written, p99 and recall along the way, with a plot
    load        HTTP under load that does not wait for answers, and what the server's CPU goes to
    servers     VectorDBBench: beside pgvector, OpenSearch and any Qdrant, with filters and writes
    neighbours  Redis' vector sets, Chroma and Weaviate, over their own protocols
    cold        from exec to the first answer, a million rows on disk
    cluster     three processes: what copies cost, and what a dead, stopped or slow one does
    move        a shard of 1 GB goes to another node, beside searches
    zones       bytes of marked text outside their trust zone, while its workers die
    shards      CPU time of a search over a million rows by shards and processes, with a plot
    fanout      eight nodes beside eight shards in one process: CPU time, system calls and sleeps
    scale       searches a second of one to eight nodes, by a model and measured up to three
    limits      a check of a rate limit beside Go's x/time/rate and scripts in Redis
    shops       10,000 tenants with limits, while 20 of them ask for all they can
    collections many of them: to make one, what they hold, and the next start
    activation  the first search of a server that a connection starts
    sleep       collections in the store: the local disk that they keep, and the time to wake
    bucket      searches straight from a slow store beside LanceDB: rounds, bytes, time and cost
    backups     what a backup sends after one change of a gigabyte of payloads and originals
    overwrite   recall and disk after every point was written five times more
    memory      ten minutes of writes, deletes and searches, with a plot of the memory
    answers     questions to documents: passages found, answers right, mistakes marked
    hybrid      local, provider and local first: right answers, latency, cost, bytes that left
    encoders    the embedder, the reranker and the reader beside ONNX Runtime
    generators  reading prompts, writing, four clients and a long chat beside llama-server
    layers      a generator split over three small workers: the same texts, speed, memory, recovery
    fleet       the scheduler's policies on unequal workers: 3 real ones, and 64 simulated
    rollouts    how many requests a bad new model gets, and whether any fails, with a plot
    schemas     200 public JSON schemas: which are accepted, and whether the output is valid
    files       `shoal ingest` of 1,000 files beside fastembed and Chroma
    folders     `shoal ask` on a folder: first answer, memory and changes, beside FTS5 and Recoll
    scans       OCR: the words of scans beside Tesseract's program, and ten times the pages
    shrink      a static embedder beside its teacher; a language model quantized and pruned

Other work on the machine moves absolute figures, so ratios are formed of short runs that took
turns, and print their spread. Figures go to standard output and to build/bench/results.json.
"""

import argparse
import importlib
import json
import os
import platform
import shutil
import sys
import tempfile
import time
from pathlib import Path

import data
from common import ROOT, run_lines, say

from server import Server

# Part: module, function, arguments after the bench.
PARTS = {
    "glove": ("part_search", "run", "glove"),
    "sentences": ("part_search", "run", "sentences"),
    "pictures": ("part_search", "run", "pictures"),
    "sizes": ("part_sizes", "run"),
    "dimensions": ("part_dimensions", "run"),
    "questions": ("part_questions", "run"),
    "disk": ("part_disk", "run"),
    "segments": ("part_segments", "run_large"),
    "rebuilds": ("part_segments", "run_rebuilds"),
    "threads": ("part_search", "run_threads"),
    "build": ("part_build", "run"),
    "filters": ("part_filters", "run"),
    "kinds": ("part_kinds", "run"),
    "python": ("part_python", "run"),
    "tests": ("part_unit_tests", "run"),
    "words": ("part_words", "run"),
    "passages": ("part_passages", "run"),
    "contexts": ("part_contexts", "run"),
    "text": ("part_text", "run"),
    "tenants": ("part_tenants", "run"),
    "served": ("part_served", "run"),
    "batches": ("part_batches", "run"),
    "ingest": ("part_ingest", "run"),
    "transfer": ("part_transfer", "run"),
    "growth": ("part_growth", "run"),
    "load": ("part_load", "run"),
    "servers": ("part_servers", "run"),
    "neighbours": ("part_neighbours", "run"),
    "cold": ("part_cold", "run"),
    "cluster": ("part_cluster", "run"),
    "move": ("part_move", "run"),
    "zones": ("part_zones", "run"),
    "shards": ("part_shards", "run"),
    "fanout": ("part_fanout", "run"),
    "scale": ("part_scale", "run"),
    "limits": ("part_limits", "run"),
    "shops": ("part_shops", "run"),
    "collections": ("part_collections", "run"),
    "activation": ("part_serverless", "run_activation"),
    "sleep": ("part_serverless", "run_sleep"),
    "bucket": ("part_bucket", "run"),
    "backups": ("part_backups", "run"),
    "overwrite": ("part_overwrite", "run"),
    "memory": ("part_memory", "run"),
    "answers": ("part_answers", "run"),
    "hybrid": ("part_hybrid", "run"),
    "encoders": ("part_encoders", "run"),
    "generators": ("part_generators", "run"),
    "layers": ("part_layers", "run"),
    "fleet": ("part_fleet", "run"),
    "rollouts": ("part_rollouts", "run"),
    "schemas": ("part_schemas", "run"),
    "files": ("part_files", "run"),
    "folders": ("part_folders", "run"),
    "scans": ("part_scans", "run"),
    "shrink": ("part_shrink", "run"),
}


def least(*limits: int) -> int:
    return min((n for n in limits if n > 0), default=0)


class Bench:
    """What the parts share: options, data sets, programs, a scratch directory, the results."""

    def __init__(self, args):
        self.args = args
        self.results = []
        self.work = Path(tempfile.mkdtemp(prefix="shoal-bench-", dir=args.work))

    def data(self, name: str, rows: int = 0, queries: int = 0) -> data.Data:
        """A set, cut to the fewest of what the part and the command line say; 0: all."""
        a = self.args
        folder, dim = data.make(name, a.cache, self.program("bench_embed"), a.model)
        return data.opened(name, folder, dim, self.work, least(rows, a.rows),
                           least(queries, a.queries))

    def program(self, name: str) -> Path:
        return self.args.build / "bench" / name

    def server(self, folder: Path) -> Server:
        return Server(self.args.bin / "shoald", folder)

    def load(self, server: Server, collection: str, rows: Path, dim: int, *options) -> dict:
        """Makes the collection with its defaults but for the options, and writes the rows."""
        return run_lines([self.program("bench_server"), "--url", server.nng, "--collection",
                          collection, "--dim", dim, "--load", rows, "--m", 16,
                          "--ef-construction", 100, *options])[0]

    def keep(self, kind: str, /, **result) -> None:
        self.results.append({"kind": kind, **result})

    def run(self, part: str) -> None:
        module, function, *more = PARTS[part]
        start = time.monotonic()
        getattr(importlib.import_module(module), function)(self, *more)
        seconds = time.monotonic() - start
        self.keep("part", part=part, seconds=round(seconds, 1))
        say(f"({part}: {seconds:.0f} s)")


def machine() -> dict:
    cpu = next((line.split(":", 1)[1].strip() for line in open("/proc/cpuinfo")
                if line.startswith("model name")), "unknown")
    memory = int(open("/proc/meminfo").readline().split()[1]) // 1024 // 1024
    return {"cpu": cpu, "cores": os.cpu_count(), "memory_gib": memory, "load": os.getloadavg()[0],
            "kernel": platform.release(), "python": platform.python_version()}


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default=",".join(PARTS), help="parts, comma separated")
    parser.add_argument("--cache", type=Path, required=True, help="where data sets are kept")
    parser.add_argument("--model", type=Path, required=True, help="the embedder's GGUF file")
    parser.add_argument("--build", type=Path, default=ROOT / "build/release")
    parser.add_argument("--bin", type=Path, default=ROOT / "build/bin")
    parser.add_argument("--work", help="where indexes and data directories go for the run")
    parser.add_argument("--optional-python", default="",
                        help="a Python with the peers of optional.in")
    parser.add_argument("--skip", default="", help="contenders left out, comma separated")
    parser.add_argument("--sets", default="glove,sentences", help="of threads, build and load")
    parser.add_argument("--rows", type=int, default=0, help="use the first rows only")
    parser.add_argument("--queries", type=int, default=0, help="use the first queries only")
    parser.add_argument("--m", type=int, default=32)
    parser.add_argument("--ef-construction", type=int, default=200)
    parser.add_argument("--effort", type=int, default=112, help="of threads")
    parser.add_argument("--threads", type=int, default=os.cpu_count(), help="of the builds")
    parser.add_argument("--connections", type=int, default=8, help="of served, on all cores")
    parser.add_argument("--rounds", type=int, default=5, help="turns of every measurement")
    parser.add_argument("--sizes", default="100000,300000,1000000", help="of sizes: rows")
    parser.add_argument("--dimension-sets", default="passages,definitions,joined-1536,joined-3072",
                        help="of dimensions; reviews needs --subjqa")
    parser.add_argument("--subjqa", type=Path, metavar="DIR",
                        help="a checkout of github.com/megagonlabs/SubjQA, for the set reviews")
    parser.add_argument("--review-rows", type=int, default=20000,
                        help="of that set; a core embeds about 70 a second, once")
    parser.add_argument("--peer-folder", type=Path, metavar="DIR",
                        help="keeps SymphonyQG's indexes there, for the next run")
    parser.add_argument("--question-sets", default="definitions", help="of questions")
    parser.add_argument("--question-hits", default="10,100", help="of questions")
    parser.add_argument("--clues", type=Path, metavar="DIR",
                        help="a folder that clues.py has filled, for the set clues")
    parser.add_argument("--question-rows", type=int, default=20000,
                        help="of the sets definitions and manuals; a core embeds 70 a second, once")
    parser.add_argument("--question-seconds", type=int, default=300,
                        help="of questions: how long the effort follows the live recall")
    parser.add_argument("--disk-folder", type=Path, metavar="DIR",
                        help="of disk and segments: keeps what was built there, and uses it")
    parser.add_argument("--earlier", type=Path, metavar="DIR",
                        help="of segments, rebuilds and fanout: the programs of another build")
    parser.add_argument("--folder-files", default="10000,100000", help="of folders")
    parser.add_argument("--shards", default="1,3")
    parser.add_argument("--shard-set", default="passages", help="of shards: the data set")
    parser.add_argument("--shard-counts", default="1,3,8", help="of shards")
    parser.add_argument("--shard-processes", default="1,3,8", help="of shards")
    parser.add_argument("--shard-folder", type=Path, metavar="DIR",
                        help="of shards and fanout: keeps what was loaded there, for the next run")
    parser.add_argument("--fanout-sets", default="passages,joined-1536", help="of fanout")
    parser.add_argument("--fanout-sizes", default="30000,300000", help="of fanout: points")
    parser.add_argument("--fleet-model", default="HuggingFaceTB/SmolLM2-135M-Instruct",
                        help="of fleet: that model by its name, or as a file")
    parser.add_argument("--fleet-seconds", type=int, default=120,
                        help="of fleet: how long real chats begin, for each policy")
    parser.add_argument("--build-rows", type=int, default=50000, help="of build")
    parser.add_argument("--build-rounds", type=int, default=3)
    parser.add_argument("--load-connections", default="1,8,64,512", help="of load")
    parser.add_argument("--server-set", default="sentences", help="of servers: the data set")
    parser.add_argument("--server-rows", type=int, default=50000, help="of servers")
    parser.add_argument("--qdrant", metavar="URL",
                        help="of servers: a running Qdrant, whose collection shoal_vectordbbench "
                             "is replaced; its key is read from QDRANT_API_KEY")
    parser.add_argument("--qdrant-grpc", type=int, default=0, metavar="PORT",
                        help="asks it over gRPC instead of REST")
    parser.add_argument("--qdrant-pid", type=int, default=0, metavar="PID",
                        help="its process on this machine, for CPU time and memory")
    parser.add_argument("--neighbour-rows", type=int, default=100000, help="of neighbours")
    parser.add_argument("--filter-rows", type=int, default=100000, help="of filters")
    parser.add_argument("--filter-queries", type=int, default=300, help="of filters, a case")
    parser.add_argument("--filter-sets", default="glove,sentences")
    parser.add_argument("--filter-keep", type=Path, metavar="DIR",
                        help="of filters: where the loaded engines stay for later runs")
    parser.add_argument("--kinds-sizes", default="20000,200000", help="of kinds: points")
    parser.add_argument("--kinds-keep", type=Path, metavar="DIR",
                        help="of kinds: keeps the collections and exact answers, for the next run")
    parser.add_argument("--python-sets", default="passages,joined-1536", help="of python")
    parser.add_argument("--python-sizes", default="30000,300000", help="of python: points")
    parser.add_argument("--python-keep", type=Path, metavar="DIR",
                        help="of python: keeps the loaded engines, for the next run")
    parser.add_argument("--transfer-sizes", default="30000x384,30000x1536,300000x384,300000x1536",
                        help="of transfer: rows and components")
    parser.add_argument("--growth-rows", type=int, default=1000000, help="of growth")
    parser.add_argument("--growth-searches", type=int, default=200, metavar="N",
                        help="of growth: searches a second during the load; 0: none")
    parser.add_argument("--ingest-rows", type=int, default=200000, help="of ingest")
    parser.add_argument("--ingest-rounds", type=int, default=3, help="of ingest and files")
    parser.add_argument("--files", type=int, default=1000, help="of files")
    parser.add_argument("--scan-pages", type=int, default=3, help="of scans, from each manual")
    parser.add_argument("--words-dir", type=Path, metavar="DIR",
                        help="of words and passages: keeps what was loaded there, for the next run")
    parser.add_argument("--passage-sizes", default="30000x384,30000x1536,300000x384,300000x1536",
                        help="of passages: sections and dimensions")
    parser.add_argument("--context-sources", default="manuals",
                        help="of contexts: sources of retrieval_sets.py, comma separated")
    parser.add_argument("--context-data", type=Path, metavar="DIR",
                        help="of contexts: keeps the collections there, for the next run")
    parser.add_argument("--text-batch", type=int, default=100, help="of text: passages a commit")
    parser.add_argument("--tenant-rows", type=int, default=200000, help="of tenants")
    parser.add_argument("--cold-rows", type=int, default=1000000, help="of cold")
    parser.add_argument("--collections", type=int, default=10000, help="of collections and sleep")
    parser.add_argument("--collection-points", type=int, default=10, help="in each of them")
    parser.add_argument("--bucket-sets", default="clusters:200000",
                        help="of bucket: sets and their points; clues:525172 needs --clues")
    parser.add_argument("--bucket-keep", type=Path, metavar="DIR",
                        help="of bucket: keeps what was loaded there, for the next run")
    parser.add_argument("--backup-mb", type=int, default=1000, help="of backups")
    parser.add_argument("--overwrite-rows", type=int, default=50000, help="of overwrite")
    parser.add_argument("--memory-rows", type=int, default=50000, help="of memory")
    parser.add_argument("--memory-seconds", type=int, default=600, help="of memory")
    parser.add_argument("--qa", type=Path, default=ROOT.parent / "shared/data/qa", metavar="DIR",
                        help="of answers: a set of documents and questions; left out if not there")
    parser.add_argument("--answer-questions", type=int, default=50, metavar="N",
                        help="of answers: a sample of each set")
    parser.add_argument("--provider-model", type=Path, metavar="GGUF",
                        help="of hybrid: the larger model; left out if not given")
    parser.add_argument("--generator-tokens", type=int, default=1024, metavar="N",
                        help="of generators: the long prompt; the other lengths follow it")
    parser.add_argument("--generator", type=Path, metavar="GGUF",
                        help="of generators: a larger model, which only answers from passages")
    parser.add_argument("--schemas", type=Path, metavar="DIR",
                        help="of schemas: the folder data of JSONSchemaBench; fetched if not named")
    parser.add_argument("--json", type=Path, default=ROOT / "build/bench/results.json")
    args = parser.parse_args()
    unknown = set(args.only.split(",")) - set(PARTS)
    if unknown:
        parser.error(f"no such part: {', '.join(sorted(unknown))}")
    return args


def main() -> None:
    args = parse()
    bench = Bench(args)
    about = machine()
    say(f"{about['cpu']}, {about['cores']} cores, {about['memory_gib']} GiB, load "
        f"{about['load']:.1f}; angular, k 10; {' '.join(sys.argv[1:])}")
    try:
        for part in args.only.split(","):
            bench.run(part)
    finally:
        args.json.parent.mkdir(parents=True, exist_ok=True)
        args.json.write_text(json.dumps({"machine": about, "results": bench.results}, indent=1))
        say(f"\nkept in {args.json}")
        shutil.rmtree(bench.work, ignore_errors=True)


if __name__ == "__main__":
    main()
