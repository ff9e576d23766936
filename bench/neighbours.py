"""Servers with the same points, asked over their own protocols: Shoal, Redis' vector sets,
PostgreSQL with pgvector, Chroma, Weaviate. Each says how its requests look as bytes, and which ids
stand in an answer; sending and measuring is bench_load's.

All build a graph with m 16 and ef_construction 100 over cosine distance, and answer with each
point's text.
"""

import json
import os
import socket
import subprocess
import time
from pathlib import Path

import wire
from common import K, ROOT
from server import STOP_WAIT_S, Server

M, EF_CONSTRUCTION = 16, 100
BATCH = 1000
START_WAIT_S = 60


def text_of(i: int) -> str:
    return f"the text of point {i}, which is about as long as a short sentence of a document"


def id_in(text: str) -> int:
    return int(text.split(",")[0].split()[-1])


def free_port() -> int:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def proc(path: str) -> str:
    """What the kernel says; nothing of a process that has ended meanwhile."""
    try:
        return Path("/proc", path).read_text()
    except (FileNotFoundError, ProcessLookupError):
        return ""


def family(pid: int) -> list[int]:
    """A process and those it has started."""
    found = [pid]
    for task in Path(f"/proc/{pid}/task").glob("*"):
        for child in proc(f"{pid}/task/{task.name}/children").split():
            found += family(int(child))
    return found


class Neighbour:
    """Started by the subclass's command(), which takes the port."""

    protocol = "http"
    setup = ()  # requests that each connection begins with
    # What ef may be, from the least to the greatest.
    efforts = (32, 48, 64, 80, 96, 112, 128, 160, 200, 256, 320, 400)

    def __init__(self, folder: Path, dim: int):
        self.folder, self.dim = folder, dim
        folder.mkdir()

    def __enter__(self):
        port = free_port()
        self.address = f"127.0.0.1:{port}"
        self.log = open(self.folder.with_suffix(".log"), "ab")
        self.process = subprocess.Popen([str(word) for word in self.command(port)], stdout=self.log,
                                        stderr=self.log, cwd=self.folder)
        self.pid = self.process.pid
        deadline = time.monotonic() + START_WAIT_S
        while True:  # polls another process
            try:
                socket.create_connection(("127.0.0.1", port)).close()
                return self
            except OSError:
                if time.monotonic() > deadline or self.process.poll() is not None:
                    raise SystemExit(f"{self.name} did not start: see {self.log.name}") from None
                time.sleep(0.05)

    def __exit__(self, *_):
        self.process.terminate()
        try:
            self.process.wait(timeout=STOP_WAIT_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.log.close()

    def finish(self) -> None:
        """What is left to do when all points are written."""

    def set_effort(self, ef: int) -> None:
        """Where it is no part of a request."""

    def call(self, method: str, path: str, body: dict) -> dict:
        """Of those that speak HTTP."""
        with socket.create_connection(self.address.split(":")) as s:
            request = wire.http(method, path, body)
            s.sendall(request.replace(b"\r\n", b"\r\nConnection: close\r\n", 1))
            answer = b""
            while piece := s.recv(65536):
                answer += piece
        if not answer.startswith(b"HTTP/1.1 200"):
            raise SystemExit(f"{self.name}: {answer[:500]!r}")
        return wire.http_json(answer)

    def cpu_s(self) -> float:
        ticks = 0
        for pid in family(self.pid):
            stat = proc(f"{pid}/stat").rpartition(")")[2].split()
            ticks += sum(map(int, stat[11:15]))  # with those of children that have ended
        return ticks / os.sysconf("SC_CLK_TCK")

    def private_mb(self) -> float:
        total = 0
        for pid in family(self.pid):
            for line in proc(f"{pid}/smaps_rollup").splitlines():
                # A buffer that processes share is the server's own as well.
                if line.startswith(("Pss_Anon:", "Pss_Shmem:")):
                    total += int(line.split()[1])
        return total / 1024


class Shoal(Neighbour):
    """With the index that it chooses by itself."""

    name = "shoal"
    efforts = (16, 20, 24, 28, *Neighbour.efforts)

    def __init__(self, folder: Path, dim: int, program: Path):
        super().__init__(folder, dim)
        self.server = Server(program, folder / "data")

    def __enter__(self):
        self.server.__enter__()
        self.pid = self.server.process.pid
        self.address = self.server.http.removeprefix("http://")
        self.server.call("PUT", "/collections/c",
                         {"vectors": {"size": self.dim, "distance": "Cosine"}})
        return self

    def __exit__(self, *_):
        self.server.__exit__()

    def load(self, rows):
        for at in range(0, len(rows), BATCH):
            yield wire.http("PUT", "/collections/c/points?wait=true", {"points": [
                {"id": at + i, "vector": row, "payload": {"text": text_of(at + i)}}
                for i, row in enumerate(rows[at:at + BATCH].tolist())]})

    def finish(self) -> None:
        self.server.wait_green("c")
        self.server.call("POST", "/v1/collections/c/optimize")

    def ask(self, vector, ef: int = 0) -> bytes:
        params = {"params": {"hnsw_ef": ef}} if ef else {}
        return wire.http("POST", "/collections/c/points/query", {
            "query": vector.tolist(), "limit": K, "with_payload": True, **params})

    def ids(self, answer: bytes) -> list[int]:
        return [point["id"] for point in wire.http_json(answer)["result"]["points"]]


class Redis(Neighbour):
    """The element is the text: a vector set gives elements back and nothing more."""

    name, protocol = "redis", "redis"

    def __init__(self, folder: Path, dim: int):
        super().__init__(folder, dim)
        self.files = peer_files("redis")

    def command(self, port: int) -> list:
        return [self.files / "src/redis-server", "--port", port, "--bind", "127.0.0.1",
                "--save", "", "--appendonly", "no"]

    def load(self, rows):
        for i, row in enumerate(rows):
            yield wire.redis("VADD", "c", "FP32", row.tobytes(), text_of(i), "EF", EF_CONSTRUCTION,
                             "M", M)

    def ask(self, vector, ef: int) -> bytes:
        return wire.redis("VSIM", "c", "FP32", vector.tobytes(), "COUNT", K, "EF", ef)

    def ids(self, answer: bytes) -> list[int]:
        return [id_in(text.decode()) for text in wire.redis_strings(answer)]


class Pgvector(Neighbour):
    name, protocol = "pgvector", "postgres"
    # PostgreSQL refuses to be root, so for itself it is another user, who owns the same files.
    not_root = ["unshare", "--user", "--map-user=1000", "--map-group=1000"] \
        if os.geteuid() == 0 else []

    def __init__(self, folder: Path, dim: int):
        super().__init__(folder, dim)
        self.programs = next(peer_files("pgvector").glob("usr/lib/postgresql/*/bin"))
        subprocess.run([*self.not_root, self.programs / "initdb", "-D", folder / "data", "-U",
                        "bench", "-A", "trust", "--no-sync", "--locale=C"], check=True,
                       stdout=subprocess.DEVNULL)
        self.start = wire.postgres_start("bench", "postgres")
        self.setup = (self.start,)

    def command(self, port: int) -> list:
        return [*self.not_root, self.programs / "postgres", "-D", self.folder / "data", "-p", port,
                "-k", "", "-h", "127.0.0.1", "-c", "shared_buffers=1GB",
                "-c", "maintenance_work_mem=1GB", "-c", "max_connections=600", "-c", "fsync=off",
                "-c", "jit=off"]

    def set_effort(self, ef: int) -> None:
        self.setup = (self.start, wire.postgres_query(f"SET hnsw.ef_search = {ef}"),
                      wire.postgres_query("PREPARE ask(vector) AS SELECT id, text, v <=> $1 FROM c "
                                          f"ORDER BY v <=> $1 LIMIT {K}"))

    def load(self, rows):
        yield wire.postgres_query("CREATE EXTENSION vector")
        yield wire.postgres_query(f"CREATE TABLE c (id int, text text, v vector({self.dim}))")
        for at in range(0, len(rows), BATCH):
            values = ",".join(f"({at + i},'{text_of(at + i)}','{row}')"
                              for i, row in enumerate(rows[at:at + BATCH].tolist()))
            yield wire.postgres_query(f"INSERT INTO c VALUES {values}")
        yield wire.postgres_query(f"CREATE INDEX ON c USING hnsw (v vector_cosine_ops) "
                                  f"WITH (m = {M}, ef_construction = {EF_CONSTRUCTION})")

    def ask(self, vector, ef: int) -> bytes:
        return wire.postgres_run("ask", json.dumps(vector.tolist()))

    def ids(self, answer: bytes) -> list[int]:
        return [int(text) for text in wire.postgres_first_column(answer)]


class Chroma(Neighbour):
    name = "chroma"
    root = "/api/v2/tenants/default_tenant/databases/default_database/collections"

    # Its ef belongs to the collection, and what is changed later does not reach an index in memory.
    efforts = (160,)
    # The package's own command wants the client's packages as well.
    program = "import sys, chromadb_rust_bindings as b; b.cli(['chroma', *sys.argv[1:]])"

    def __init__(self, folder: Path, dim: int):
        super().__init__(folder, dim)
        self.files = peer_files("chroma")

    def command(self, port: int) -> list:
        return [self.files / "bin/python", "-c", self.program, "run", "--path",
                self.folder / "data", "--host", "127.0.0.1", "--port", port]

    def load(self, rows):
        made = self.call("POST", self.root, {"name": "bench", "configuration": {"hnsw": {
            "space": "cosine", "max_neighbors": M, "ef_construction": EF_CONSTRUCTION,
            "ef_search": self.efforts[0]}}})
        self.path = f"{self.root}/{made['id']}"
        for at in range(0, len(rows), BATCH):
            ids = range(at, min(at + BATCH, len(rows)))
            yield wire.http("POST", f"{self.path}/add", {
                "ids": [str(i) for i in ids], "embeddings": rows[at:at + BATCH].tolist(),
                "documents": [text_of(i) for i in ids]})

    def ask(self, vector, ef: int) -> bytes:
        return wire.http("POST", f"{self.path}/query", {
            "query_embeddings": [vector.tolist()], "n_results": K,
            "include": ["documents", "distances"]})

    def ids(self, answer: bytes) -> list[int]:
        return [int(i) for i in wire.http_json(answer)["ids"][0]]


class Weaviate(Neighbour):
    """Over GraphQL, its way to search over HTTP."""

    name = "weaviate"

    def __init__(self, folder: Path, dim: int):
        super().__init__(folder, dim)
        self.files = peer_files("weaviate")

    def command(self, port: int) -> list:
        ports = {name: free_port() for name in (
            "GRPC_PORT", "RAFT_PORT", "CLUSTER_GOSSIP_BIND_PORT", "CLUSTER_DATA_BIND_PORT",
            "GO_PROFILING_PORT")}
        raft = ports["RAFT_PORT"]
        # On a single machine it looks for its own calls one port above.
        settings = {**ports, "RAFT_INTERNAL_RPC_PORT": raft + 1, "RAFT_JOIN": f"bench:{raft}",
                    "RAFT_BOOTSTRAP_EXPECT": 1, "CLUSTER_HOSTNAME": "bench",
                    "CLUSTER_IN_LOCALHOST": "true", "CLUSTER_ADVERTISE_ADDR": "127.0.0.1",
                    "PERSISTENCE_DATA_PATH": self.folder / "data", "LOG_LEVEL": "warning",
                    "AUTHENTICATION_ANONYMOUS_ACCESS_ENABLED": "true", "DISABLE_TELEMETRY": "true"}
        return ["env", *(f"{key}={value}" for key, value in settings.items()),
                self.files / "weaviate-server", "--scheme", "http", "--host", "127.0.0.1", "--port",
                port]

    def load(self, rows):
        self.made = self.call("POST", "/v1/schema", {
            "class": "Bench", "vectorizer": "none", "properties": [
                {"name": "text", "dataType": ["text"], "indexSearchable": False,
                 "indexFilterable": False}],
            "vectorIndexConfig": {"distance": "cosine", "maxConnections": M,
                                  "efConstruction": EF_CONSTRUCTION}})
        for at in range(0, len(rows), BATCH):
            yield wire.http("POST", "/v1/batch/objects", {"objects": [
                {"class": "Bench", "vector": row, "properties": {"text": text_of(at + i)}}
                for i, row in enumerate(rows[at:at + BATCH].tolist())]})

    def set_effort(self, ef: int) -> None:
        self.made["vectorIndexConfig"]["ef"] = ef
        self.call("PUT", "/v1/schema/Bench", self.made)

    def ask(self, vector, ef: int) -> bytes:
        near = f"limit:{K},nearVector:{{vector:{vector.tolist()}}}"
        return wire.http("POST", "/v1/graphql", {"query": f"{{Get{{Bench({near}){{text}}}}}}"})

    def ids(self, answer: bytes) -> list[int]:
        return [id_in(point["text"]) for point in wire.http_json(answer)["data"]["Get"]["Bench"]]


def peer_files(name: str) -> Path:
    """Builds it when it is not there; says why not, where it is not to be had."""
    done = subprocess.run([ROOT / "deps/peers.sh", name], stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        raise LookupError(f"{name} cannot be had here")
    return Path(done.stdout.strip())
