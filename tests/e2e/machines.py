"""A cluster as an operator runs it: each node on a loopback address of its own, all with the same
--join, and writers that remember what was acknowledged."""

import http.client
import itertools
import os
import shutil
import socket
import subprocess
import threading

from shoald import BIN, Shoald, scaled, until

POINTS = 200  # of each writer


def ask(node, method, path, body=None, **more):
    """Like Shoald.call, but a process that is away gives status 0."""
    try:
        return node.call(method, path, body, **more)
    except (OSError, http.client.HTTPException):
        return 0, None


def cli(node, *words, code=0):
    """`node` is a process, or a data directory without one."""
    url = f"file://{node}" if isinstance(node, os.PathLike) else f"http://{node.http}"
    done = subprocess.run([BIN / "shoal", "--url", url, *words], text=True,
                          stdin=subprocess.DEVNULL, capture_output=True, timeout=scaled(120),
                          check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def metric(node, name):
    lines = node.ok("GET", "/metrics").splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))


class Site:
    """`nodes` are the machines; a machine keeps its place in the list when its process changes."""

    def __init__(self, folder, *args):
        pid = os.getpid()
        self.network = f"127.{1 + pid // 256 % 250}.{pid % 256}."
        with socket.create_server((self.network + "1", 0)) as probe:
            self.port = probe.getsockname()[1]
        self.folder = folder
        self.args = args
        self.nodes = []
        self.hosts = itertools.count(1)
        self.disks = itertools.count(1)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for node in self.nodes:
            node.kill() if failure else node.end()

    def url(self, host):
        return f"tcp://{self.network}{(host - 1) % 250 + 1}:{self.port}"

    def new_url(self):
        return self.url(next(self.hosts))

    def node(self, url, name, join, data=None):
        """A process that is not started yet; without `data` it has a new disk."""
        node = Shoald(data or self.folder / f"disk{next(self.disks)}", name=name, nng=url,
                      roles="gateway,node" if join else "gateway,node,catalog",
                      join=",".join(join) if join else None, args=self.args,
                      http=url.removeprefix("tcp://").split(":")[0] + f":{self.port - 1}")
        node.url, node.name = url, name
        node.http = node.command[node.command.index("--http") + 1]
        node.session.is_shared = False  # Sessions end with a recovery.
        return node

    def start(self, count):
        urls = [self.new_url() for _ in range(count)]
        self.nodes = [self.node(url, name, urls) for url, name in zip(urls, "abcdefg")]
        self.start_all()
        self.await_whole()
        return self.nodes

    def start_all(self):
        stopped = [n for n in self.nodes if not n.process]
        for node in stopped:
            node.start(wait=False)
        for node in stopped:
            node.wait_ready()

    def urls(self):
        return [n.url for n in self.nodes]

    def wipe(self, at):
        self.nodes[at].kill()
        shutil.rmtree(self.nodes[at].data)

    def is_whole(self):
        """Each process is ready and sees all others, and every copy is there."""
        for node in self.nodes:
            assert node.process.poll() is None, f"{node.data} has ended:\n{node.tail()}"
            status, answer = ask(node, "GET", "/v1/cluster?timeout=2")
            if status != 200 or ask(node, "GET", "/readyz")[0] != 200:
                return False
            seen = answer["result"]
            copies = sum(n["has_catalog"] for n in seen["nodes"])
            if (seen["moving"] or seen["short_of_copies"]
                    or copies != {1: 1, 2: 1, 3: 3, 4: 3}.get(len(self.nodes), 5)
                    or sorted((n["url"], n["state"]) for n in seen["nodes"])
                    != sorted((url, "up") for url in self.urls())
                    or not {n.name for n in self.nodes if n.name}
                    <= {n["name"] for n in seen["nodes"]}):
                return False
        return True

    def await_whole(self):
        until(self.is_whole, self.nodes)

    def await_level(self, name, copies, fresh_ids):
        """Until every replica has all writes: each then has the points that are written last."""
        until(lambda: put(self.nodes[0], name, fresh_ids, 1), self.nodes)
        points = len(until(lambda: turns(self.nodes[0], name), self.nodes))
        label = f'collection="{name}"'
        until(lambda: copies * points == sum(
            float(line.split()[-1]) for n in self.nodes
            for line in n.ok("GET", "/metrics").splitlines()
            if line.startswith("shoal_shard_points{") and label in line), self.nodes)

    def running(self):
        return [n for n in self.nodes if n.process]


def create(node, name, **more):
    node.ok("PUT", f"/collections/{name}", {"vectors": {"size": 2, "distance": "Dot"},
                                            "shard_number": 2, **more})


def put(node, name, ids, turn=0):
    points = [{"id": i, "vector": [i, 1], "payload": {"turn": turn}} for i in ids]
    return ask(node, "PUT", f"/collections/{name}/points?wait=true&timeout=2",
               {"points": points})[0] == 200


def turns(node, name):
    """What the latest state has of each point; None while some shard does not answer."""
    status, answer = ask(node, "POST", f"/collections/{name}/points/scroll?consistency=majority"
                         "&timeout=2", {"limit": 10000})
    coverage = answer.get("coverage", {}) if status == 200 else None
    if coverage is None or coverage.get("shards_asked") != coverage.get("shards_answered"):
        return None
    return {p["id"]: p["payload"]["turn"] for p in answer["result"]["points"]}


class Writer(threading.Thread):
    """Writes its own points in a circle, through all processes, each time with a later turn."""

    def __init__(self, site, name, number):
        super().__init__(daemon=True)
        self.site, self.name_of_collection = site, name
        self.first = number * POINTS
        self.acknowledged = {}
        self.writes = 0
        self.lock = threading.Lock()  # Whoever holds it pauses the writer.
        self.ends = threading.Event()

    def run(self):
        for turn in itertools.count(1):
            if self.ends.wait(0.02):
                return
            with self.lock:
                self.write(turn)

    def write(self, turn):
        point = self.first + turn % POINTS
        node = self.site.nodes[turn % len(self.site.nodes)]
        if put(node, self.name_of_collection, [point], turn):
            self.acknowledged = {**self.acknowledged, point: turn}
            self.writes += 1


def assert_kept(site, node, name, writers):
    acknowledged = {i: turn for w in writers for i, turn in w.acknowledged.items()}
    found = until(lambda: turns(node, name), site.running())
    lost = {i: (turn, found.get(i)) for i, turn in acknowledged.items() if found.get(i, -1) < turn}
    assert not lost, f"acknowledged and found: {lost}"
