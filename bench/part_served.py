"""Over the wire: bench_server against a shoald with 1 and with 3 shards and the index of its own
choice, over HTTP and over NNG, in turns with the same searches by libshoal-embedded, in process and
of the same files.

Queries go one after another on a connection; the server has its own process. Server CPU is what the
kernel charged to shoald while the queries ran; "beyond" is that less what a search costs in process
in the same turn, with as many threads as there are connections.

Much of that is the waking of another core, above all in a virtual machine, and where Linux puts a
client is luck. So with one connection client and server are held on one core, and on two, and a
bare server (bench_bare.c) is measured beside Shoal.
"""

import contextlib
import os
import subprocess
from statistics import median

from common import fields, run_lines, say, spread

from server import cpu_s

EF = 32  # a recall@10 of .95 or more
PASSES = 5


@contextlib.contextmanager
def on_cores(cores: set[int]):
    """Holds for the processes that are started meanwhile."""
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, cores)
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)


class Served:
    def __init__(self, bench, data, shards: int):
        self.bench, self.args, self.data, self.shards = bench, bench.args, data, shards
        self.common = ["--collection", "bench", "--dim", data.dim]
        self.folder = bench.work / f"served-{shards}"
        self.truth = bench.work / "served-truth.f32"
        data.worst_of_truth().tofile(self.truth)
        self.client_cores = os.sched_getaffinity(0)
        self.memory: dict = {}
        self.lines: dict[tuple, list[dict]] = {}  # by cores, connections and where: of each turn

    def load(self) -> None:
        bench, d = self.bench, self.data
        # One segment for each shard: slots are dealt by hash, so a shard of several gets its share
        # but for a few rows.
        seal = d.rows if self.shards == 1 else int(d.rows / self.shards * 0.99)
        with bench.server(self.folder) as server:
            line = run_lines([bench.program("bench_server"), "--url", server.nng, *self.common,
                              "--load", d.base, "--shards", self.shards, "--seal-rows", seal])[0]
            server.call("POST", "/v1/collections/bench/optimize")
        bench.keep("load", **line)
        say(f"load     {line['rows_per_s']:.0f} rows/s written, all indexed after "
            f"{line['indexed_s']:.1f} s")

    def ask(self, url: str, connections: int, pid: int = 0) -> dict:
        """With the CPU time of the server that has this process id, or else of the asker."""
        d = self.data
        before = cpu_s(pid) if pid else 0
        with on_cores(self.client_cores):
            line = run_lines([self.bench.program("bench_server"), "--url", url, *self.common,
                              "--query", d.query, "--truth", self.truth, "--ef", EF, "--threads",
                              connections, "--repeat", PASSES])[0]
        if pid:
            # The pass that checks recall asks every query once more.
            asked = line["queries"] + line["queries"] // PASSES
            line["cpu_us"] = (cpu_s(pid) - before) / asked * 1e6
        return line

    def ask_bare(self) -> dict:
        command = [self.bench.program("bench_bare"), f"file://{self.folder}", "bench",
                   self.data.dim, self.data.query, EF]
        with subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, text=True) as bare:
            try:
                assert bare.stdout is not None
                url = f"http://127.0.0.1:{fields(bare.stdout.readline())['port']}"
                self.ask(url, 1)  # the pages of its files are mapped
                return self.ask(url, 1, bare.pid)
            finally:
                bare.terminate()

    def turn(self, cores: str, connections: int) -> None:
        lines = {"in process": self.ask(f"file://{self.folder}", connections)}
        alone_us = lines["in process"]["cpu_us"]
        with self.bench.server(self.folder) as server:
            self.ask(server.http, connections)  # the pages of its files are mapped
            lines["http"] = self.ask(server.http, connections, server.process.pid)
            lines["nng"] = self.ask(server.nng, connections, server.process.pid)
            self.memory = server.memory_mb()
        if connections == 1:
            lines["bare"] = self.ask_bare()
        for where, line in lines.items():
            line["beyond_us"] = line["cpu_us"] - alone_us
            self.lines.setdefault((cores, connections, where), []).append(line)

    def tell(self) -> None:
        for (cores, connections, where), lines in self.lines.items():
            m = {key: median(line[key] for line in lines)
                 for key in ("recall", "qps", "p50_us", "p99_us", "cpu_us")}
            beyond = spread([line["beyond_us"] for line in lines])
            self.bench.keep("served", where=where, shards=self.shards, cores=cores,
                            connections=connections, beyond_us=beyond, **m)
            say(f"{cores:9} {connections} x {where:10} recall@10 {m['recall']:.4f} {m['qps']:7.0f} "
                f"QPS  p50 {m['p50_us']:6.0f}  p99 {m['p99_us']:6.0f}  CPU {m['cpu_us']:4.0f} us, "
                f"beyond {beyond['median']:.0f} ({beyond['min']:.0f}..{beyond['max']:.0f})")
        self.bench.keep("served memory", shards=self.shards, **self.memory)
        say(f"memory   private {self.memory['private_mb']} MB, "
            f"mapped {self.memory['mapped_mb']} MB")

    def run(self) -> None:
        say(f"\n== served: {self.data.rows} x {self.data.dim}, {self.shards} "
            f"shard{'s' if self.shards > 1 else ''}, medians of {self.args.rounds} turns")
        self.load()
        every = os.sched_getaffinity(0)
        first, last = {min(every)}, {max(every)}
        # The cores of server and client, and connections.
        ways = {"one core": (last, last, 1), "two cores": (last, first, 1),
                "all cores": (every, every, self.args.connections)}
        for _ in range(self.args.rounds):
            for name, (server_cores, self.client_cores, connections) in ways.items():
                with on_cores(server_cores):
                    self.turn(name, connections)
        self.tell()


def run(bench) -> None:
    data = bench.data("glove")
    for shards in map(int, bench.args.shards.split(",")):
        Served(bench, data, shards).run()
