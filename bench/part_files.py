"""`shoal ingest` of real files, whole and on all cores, beside a pipeline of fastembed and Chroma.

Both embed with all-MiniLM-L6-v2, the pipeline with its ONNX file in 8 bits. The pipeline does less:
it cuts the files into runs of 150 words, and makes no index of words. The time ends when the last
chunk can be found. Models are loaded before it begins.
"""

import os
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

import chromadb
import kernel_docs
from common import ratio_text, ratios, say
from fastembed import TextEmbedding
from fastembed.common.model_description import ModelSource, PoolingType

from server import cpu_s

PEER_MODEL = "Xenova/all-MiniLM-L6-v2"
CHUNK_WORDS = 150
PEER_BATCH = 4  # fastembed's default of 256 spends its time on padding.
WRITE_BATCH = 1000
FILE_BYTES_MAX = 5000  # With longer pages too, a round takes a quarter of an hour.


def model_cpu_s(server_pid: int) -> float:
    """The CPU time of the processes that the server has started."""
    tasks = Path(f"/proc/{server_pid}/task").glob("*/children")
    return sum(cpu_s(int(pid)) for task in tasks for pid in task.read_text().split())


def ingest_shoal(bench: Any, folder: Path) -> tuple[float, float]:
    """Returns the seconds, and the share of all cores' time that went to the embedder."""
    server = bench.server(Path(tempfile.mkdtemp(dir=bench.work)) / "data")
    server.roles += ",generator"
    server.options = (*server.options, "--document-embedder", "all-minilm-l6-v2")  # as the peer
    with server:
        server.wait_models()
        command = [bench.args.bin / "shoal", "--url", server.nng]
        for question in ("ingest", "warm", next(folder.iterdir())), ("ask", "warm", "What is it?"):
            subprocess.run([*command, *question], capture_output=True, check=False)
        before, start = model_cpu_s(server.process.pid), time.perf_counter()
        subprocess.run([*command, "ingest", "pages", folder], capture_output=True, check=True)
        seconds = time.perf_counter() - start
        return seconds, (model_cpu_s(server.process.pid) - before) / seconds / (os.cpu_count() or 1)


def ingest_peer(bench: Any, folder: Path, embedder: TextEmbedding) -> float:
    client = chromadb.PersistentClient(tempfile.mkdtemp(dir=bench.work),
                                       chromadb.Settings(anonymized_telemetry=False))
    collection = client.create_collection("pages", embedding_function=None)
    start = time.perf_counter()
    chunks = []
    for file in folder.iterdir():
        words = file.read_text().split()
        chunks += [(f"{file.name}#{at}", " ".join(words[at:at + CHUNK_WORDS]))
                   for at in range(0, len(words), CHUNK_WORDS)]
    chunks.sort(key=lambda chunk: len(chunk[1]))
    for at in range(0, len(chunks), WRITE_BATCH):
        ids, texts = (list(column) for column in zip(*chunks[at:at + WRITE_BATCH]))
        vectors = list(embedder.embed(texts, batch_size=PEER_BATCH))
        collection.add(ids=ids, documents=texts, embeddings=vectors)
    return time.perf_counter() - start


def run(bench: Any) -> None:
    folder = bench.work / "pages"
    folder.mkdir()
    pages = [p for p in kernel_docs.files(bench.args.cache) if p.stat().st_size <= FILE_BYTES_MAX]
    size = sum((folder / p.name).write_bytes(p.read_bytes()) for p in pages[:bench.args.files])
    say(f"\n== files: {len(pages[:bench.args.files])} pages of Linux's documentation, "
        f"{size / 1e6:.1f} MB")
    TextEmbedding.add_custom_model(PEER_MODEL, PoolingType.MEAN, normalization=True, dim=384,
                                   sources=ModelSource(hf=PEER_MODEL),
                                   model_file="onnx/model_quantized.onnx")
    embedder = TextEmbedding(PEER_MODEL, cache_dir=str(bench.args.cache / "fastembed"))
    ours, shares, theirs = [], [], []
    for _ in range(bench.args.ingest_rounds):
        seconds, share = ingest_shoal(bench, folder)
        ours.append(seconds)
        shares.append(share)
        theirs.append(ingest_peer(bench, folder, embedder))
    ratio = ratios(theirs, ours)
    bench.keep("files", shoal_seconds=ours, peer_seconds=theirs, embedder_share=shares, ratio=ratio)
    say(f"Shoal {statistics.median(ours):.1f} s, with {statistics.median(shares):.0%} of all cores "
        f"in the embedder; fastembed and Chroma {statistics.median(theirs):.1f} s: "
        f"{ratio_text(ratio)}")
