"""A peer's index over the same rows, measured as bench_index --commands measures Shoal's: built on
all threads, then asked on one, pass by pass, as lines on standard input say.

    peers.py PEER BASE QUERY TRUTH --dim N --m N --ef-construction N --threads N [--k N]

Prints `build seconds= cpu_s= memory_mb=`, then `ready`, then answers each line `search SETTING`
with `pass recall= qps= cpu_qps=`. A setting is an ef, or `nprobe:k_factor` and the like (each class
says). TRUTH holds the score of the k-th best row for each query, as bench_index leaves it.

Graphs are asked all queries by one call, on one thread: they go through them one after another, and
what a Python call costs (2 to 9 us) is not charged to them. Inverted lists are asked one query a
call, since a batch takes another path there, which no single question can take.
"""

import argparse
import os
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
from peer_ngt import NgtQg

K = 10
# A hit as good as the k-th best counts; the libraries sum in another order than ours.
TOLERANCE = 1e-5


def resident_mb() -> float:
    with open("/proc/self/status") as status:
        for line in status:
            if line.startswith("VmRSS:"):
                return int(line.split()[1]) / 1024
    raise RuntimeError("no VmRSS in /proc/self/status")


class Faiss:
    """IndexHNSWFlat; the setting is ef."""

    batch = True

    def build(self, base, a):
        import faiss

        faiss.omp_set_num_threads(a.threads)
        self.index = faiss.IndexHNSWFlat(a.dim, a.m, faiss.METRIC_INNER_PRODUCT)
        self.index.hnsw.efConstruction = a.ef_construction
        self.index.add(base)
        faiss.omp_set_num_threads(1)

    def set(self, setting):
        self.index.hnsw.efSearch = int(setting)

    def ask(self, queries):
        return self.index.search(queries, K)[1]


class FaissIvf:
    """IVF, PQ fast-scan of four bits for two components, refined by floats; the setting is
    nprobe:k_factor."""

    batch = False

    def build(self, base, a):
        import faiss

        faiss.omp_set_num_threads(a.threads)
        lists = int(2 * np.sqrt(len(base)))
        self.index = faiss.index_factory(a.dim, f"IVF{lists},PQ{a.dim // 2}x4fs,RFlat",
                                         faiss.METRIC_INNER_PRODUCT)
        self.index.train(base)
        self.index.add(base)
        self.coarse = faiss.extract_index_ivf(self.index)
        faiss.omp_set_num_threads(1)

    def set(self, setting):
        self.coarse.nprobe, self.index.k_factor = map(int, setting.split(":"))

    def ask(self, queries):
        return self.index.search(queries, K)[1]


class Hnswlib:
    """The setting is ef."""

    batch = True

    def build(self, base, a):
        import hnswlib

        self.index = hnswlib.Index(space="ip", dim=a.dim)
        self.index.init_index(max_elements=len(base), M=a.m, ef_construction=a.ef_construction)
        self.index.set_num_threads(a.threads)
        self.index.add_items(base)
        self.index.set_num_threads(1)

    def set(self, setting):
        self.index.set_ef(int(setting))

    def ask(self, queries):
        return self.index.knn_query(queries, k=K)[0]


class Usearch:
    """Half floats, its fastest that reach a recall of .99; the setting is ef."""

    batch = True

    def build(self, base, a):
        from usearch.index import Index

        self.index = Index(ndim=a.dim, metric="ip", dtype="f16", connectivity=a.m,
                           expansion_add=a.ef_construction)
        self.index.add(np.arange(len(base), dtype=np.uint64), np.asarray(base), threads=a.threads)

    def set(self, setting):
        self.index.expansion_search = int(setting)

    def ask(self, queries):
        return self.index.search(queries, K, threads=1).keys


class Scann:
    """A tree of lists and anisotropic codes, reordered; the setting is leaves:reordered."""

    batch = False

    def build(self, base, a):
        import scann

        lists = int(2 * np.sqrt(len(base)))
        builder = scann.scann_ops_pybind.builder(np.asarray(base), K, "dot_product")
        builder = builder.tree(num_leaves=lists, num_leaves_to_search=32,
                               training_sample_size=len(base), spherical=True)
        builder = builder.score_ah(2, anisotropic_quantization_threshold=0.2).reorder(100)
        builder.set_n_training_threads(a.threads)
        self.index = builder.build()

    def set(self, setting):
        self.leaves, self.reordered = map(int, setting.split(":"))

    def ask(self, queries):
        return self.index.search(queries[0], leaves_to_search=self.leaves,
                                 pre_reorder_num_neighbors=self.reordered)[0][None]


class Svs:
    """Vamana over LVQ codes of 4 and 8 bits, which it has on Intel's processors alone, and else
    over floats of 16 bits; the setting is its window."""

    batch = True

    def build(self, base, a):
        import svs

        if "GenuineIntel" in Path("/proc/cpuinfo").read_text():
            floats = svs.VectorDataLoader(self.stored(base, a), svs.DataType.float32, dims=a.dim)
            loader = svs.LVQLoader(floats, primary=4, residual=8)
        else:
            loader = np.asarray(base, np.float16)
        parameters = svs.VamanaBuildParameters(graph_max_degree=2 * a.m,
                                               window_size=a.ef_construction, alpha=0.95)
        self.index = svs.Vamana.build(parameters, loader, svs.DistanceType.MIP,
                                      num_threads=a.threads)
        self.index.num_threads = 1

    @staticmethod
    def stored(base, a):
        import svs

        path = f"{a.base}.fvecs"
        svs.write_vecs(np.asarray(base), path)
        return path

    def set(self, setting):
        self.index.search_window_size = int(setting)

    def ask(self, queries):
        return self.index.search(queries, K)[0]


class SymphonyQG:
    """A graph whose links carry one-bit codes of their ends; the setting is ef."""

    batch = True

    def build(self, base, a):
        import rabitqlib

        self.index = rabitqlib.SymqgIndex(a.dim, max_degree=32, metric="ip",
                                          ef_construction=a.ef_construction)
        self.index.add(np.array(base), num_threads=a.threads)

    def save(self, path: Path) -> None:
        self.index.save(str(path))

    def load(self, path: Path) -> None:
        import rabitqlib

        self.index = rabitqlib.SymqgIndex.load(str(path))

    def set(self, setting):
        self.ef = int(setting)

    def ask(self, queries):
        return self.index.search(queries, K, self.ef, num_threads=1)[0]


class Lorann:
    """Lists whose scores are predicted by regressions of a low rank, in the fastest of five shapes
    on 100,000 passages; the setting is lists:reordered."""

    batch = False

    def build(self, base, a):
        import lorann

        self.index = lorann.LorannIndex(np.array(base), int(np.sqrt(len(base))),
                                        global_dim=256 if a.dim > 256 else None,
                                        quantization_bits=4, rank=64)
        self.index.build(n_threads=a.threads)

    def set(self, setting):
        self.lists, self.reordered = map(int, setting.split(":"))

    def ask(self, queries):
        return self.index.search(queries[0], K, self.lists, self.reordered)[None]


class Zvec:
    """HNSW over bytes, refined by floats; the setting is ef. It has no call for many queries, so
    Python's share is in its time."""

    batch = False
    ROWS_AT_ONCE = 1000

    def build(self, base, a):
        import zvec

        zvec.init(query_threads=1, optimize_threads=a.threads)
        self.zvec = zvec
        self.folder = tempfile.TemporaryDirectory(dir=Path(a.truth).parent)
        index = zvec.HnswIndexParam(zvec.MetricType.IP, a.m, a.ef_construction,
                                    zvec.QuantizeType.INT8)
        vectors = zvec.VectorSchema("vector", zvec.DataType.VECTOR_FP32, a.dim, index)
        self.index = zvec.create_and_open(f"{self.folder.name}/zvec",
                                          zvec.CollectionSchema("rows", vectors=vectors))
        for at in range(0, len(base), self.ROWS_AT_ONCE):
            rows = enumerate(base[at:at + self.ROWS_AT_ONCE].tolist(), at)
            done = self.index.insert([zvec.Doc(str(i), vectors={"vector": row}) for i, row in rows])
            if not all(status.ok() for status in done):
                raise SystemExit(f"zvec refused one of the rows from {at} on")
        self.index.optimize()

    def set(self, setting):
        self.effort = self.zvec.HnswQueryParam(int(setting), is_using_refiner=True, scale_factor=2)

    def ask(self, queries):
        query = self.zvec.Query("vector", vector=queries[0], param=self.effort)
        return [[int(doc.id) for doc in self.index.query(query, topk=K, output_fields=[])]]


class Glass:
    """HNSW over bytes, refined by half floats; the setting is ef. It is in no registry: who has
    built zilliztech/pyglass names its directory in PYTHONPATH."""

    batch = True

    def build(self, base, a):
        import glass

        rows = np.array(base)
        glass.set_num_threads(a.threads)
        index = glass.Index(index_type="HNSW", metric="IP", quant="SQ8U", R=2 * a.m,
                            L=a.ef_construction)
        self.index = glass.Searcher(graph=index.build(rows), data=rows, metric="IP",
                                    quantizer="SQ8U", refine_quant="FP16")
        self.index.optimize(num_threads=1)

    def set(self, setting):
        self.index.set_ef(int(setting))

    def ask(self, queries):
        return self.index.batch_search(queries, K, 1)[0].reshape(-1, K)


PEERS = {"faiss-hnsw": Faiss, "faiss-ivfpqfs": FaissIvf, "hnswlib": Hnswlib,
         "usearch": Usearch, "scann": Scann, "svs": Svs, "symqg": SymphonyQG, "glass": Glass,
         "lorann": Lorann, "zvec": Zvec, "ngt-qg": NgtQg}


def recall(base, queries, truth, ids) -> float:
    """Of what was found, how much is as good as the k-th best; scores are computed here, since not
    every peer gives exact ones."""
    found = 0
    for query, worst, row in zip(queries, truth, ids):
        row = np.unique(row[row < len(base)])
        found += int((base[row] @ query >= worst - TOLERANCE).sum())
    return found / (len(queries) * K)


def one_pass(peer, queries):
    start, cpu = time.perf_counter(), time.process_time()
    if peer.batch:
        ids = peer.ask(queries)
    else:
        ids = [peer.ask(query[None])[0] for query in queries]
    return np.asarray(ids).astype(np.uint64), time.perf_counter() - start, time.process_time() - cpu


def serve(peer, base, queries, truth) -> None:
    recalls = {}  # by setting: the same answers every time
    print("ready", flush=True)
    for line in sys.stdin:
        setting = line.split()[1]
        peer.set(setting)
        ids, wall_s, cpu_s = one_pass(peer, queries)
        if setting not in recalls:
            recalls[setting] = recall(base, queries, truth, ids)
        print(f"pass recall={recalls[setting]:.4f} qps={len(queries) / wall_s:.1f} "
              f"cpu_qps={len(queries) / cpu_s:.1f}", flush=True)


def build_or_load(peer, base: np.ndarray, args: argparse.Namespace) -> str:
    """Returns the line that reports the build. It is kept beside an index that is kept."""
    report = args.keep.with_suffix(".txt") if args.keep and hasattr(peer, "save") else None
    if report and report.exists():
        peer.load(args.keep)
        return report.read_text()
    before, start, cpu = resident_mb(), time.perf_counter(), time.process_time()
    peer.build(base, args)
    line = (f"build seconds={time.perf_counter() - start:.2f} "
            f"cpu_s={time.process_time() - cpu:.2f} memory_mb={resident_mb() - before:.1f}")
    if report:
        report.parent.mkdir(parents=True, exist_ok=True)
        peer.save(args.keep)
        report.write_text(line)
    return line


def main() -> None:
    global K
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("peer", choices=PEERS)
    parser.add_argument("base")
    parser.add_argument("query")
    parser.add_argument("truth")
    for name in ("dim", "m", "ef-construction", "threads"):
        parser.add_argument(f"--{name}", type=int, required=True)
    parser.add_argument("--k", type=int, default=K)
    parser.add_argument("--keep", type=Path, help="the file of its index, if the peer has one")
    args = parser.parse_args()
    K = NgtQg.k = args.k
    # What a library prints by itself is no answer.
    sys.stdout = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    base = np.memmap(args.base, np.float32, mode="r").reshape(-1, args.dim)
    queries = np.fromfile(args.query, np.float32).reshape(-1, args.dim)
    truth = np.fromfile(args.truth, np.float32)
    peer = PEERS[args.peer]()
    print(build_or_load(peer, base, args), flush=True)
    serve(peer, base, queries, truth)


if __name__ == "__main__":
    main()
