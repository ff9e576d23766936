"""Real shoald processes for the end-to-end tests: started on free ports, found by the line they
print when they are ready, and ended for sure. How a sanitizer's finding in one of them fails its
test is in conftest.py."""

import contextlib
import http.client
import json
import os
import pathlib
import queue
import signal
import subprocess
import threading
import time
import urllib.parse

import pytest

BIN = pathlib.Path(os.environ.get("SHOAL_BIN_DIR", "build/bin"))
MODELS = pathlib.Path(os.environ.get("SHOAL_MODELS") or BIN.parent / "models")
READY_SECONDS = 60
PORT_TAKEN = "in use by another process; stop it, or choose another "  # address, or port
ALL_ROLES = "gateway,node,catalog,generator"
SMALL_EMBEDDER, DOCUMENT_EMBEDDER = "all-minilm-l6-v2", "granite-embedding-97m-multilingual-r2"
LARGE_EMBEDDER = "granite-embedding-311m-multilingual-r2"  # conftest.py switches it off
# These options are for tests that embed much text and judge no quality. They halve the time.
QUICK_VECTORS = ["--document-embedder", SMALL_EMBEDDER]
# How much longer everything may take than without a sanitizer; tests/CMakeLists.txt sets it.
SLOWDOWN = int(os.environ.get("SHOAL_TEST_SLOWDOWN", "1"))
IS_LONG = os.environ.get("SHOAL_TEST_LONG") == "1"
# The threads of a model wait for each other many times a token, which beside other tests costs as
# much as their work. The long form and the tests of slm/ have a thread for each core.
BESIDE_OTHERS = {} if IS_LONG else {"SHOALD_MODEL_THREADS": "1"}
# A leader sends a replica so many appends before it waits for a reply. They reach a node that
# returns at once, whatever was cut from the log. Only later writes are certain to be missed.
INFLIGHT_APPENDS = 64


def scaled(seconds):
    """Each bound on time of these tests goes through here. Given is what holds for a program that
    is built without a sanitizer."""
    return seconds * SLOWDOWN


def rounds(short_form, long_form):
    """The two forms of a test that repeats itself: `make test` runs the short one, and
    `make release-check` the long one, by SHOAL_TEST_LONG=1. Both make the same assertions."""
    return long_form if IS_LONG else short_form


def layouts(*every):
    """Parameters of a test that repeats on several layouts of shards and processes, with the most
    general one last. The short form runs only that one."""
    return rounds(every[-1:], every)


def until(has_come, nodes=(), seconds=90):
    """The one way in which a test waits for other processes: calls `has_come` until it returns
    something true, and returns that. After `seconds` the test fails with the logs of `nodes`."""
    began = time.monotonic()
    while not (found := has_come()):
        waited = time.monotonic() - began
        assert waited < scaled(seconds), "\n\n".join(
            [f"waited {waited:.0f} s in vain", *(f"{n.data}:\n{n.tail()}" for n in nodes)])
        time.sleep(min(0.005 + waited / 8, 0.1))  # A long wait leaves the processor to others.
    return found


def acting(key, **names):
    """The credential of a backend with this key that acts for a `tenant`, `user` or `group`."""
    return f"shoal_for:{urllib.parse.urlencode(names, doseq=True)}:{key}"


def link_models(folder, kinds, with_document_embedder=False, with_large_embedder=False):
    """Makes the folder a store with the default models of these kinds, and returns it. A test
    without a reranker judges no quality, so it gets only the small embedder unless it asks."""
    listed = [m for m in json.loads((MODELS / "models.json").read_text()) if m["kind"] in kinds]
    if "reranker" not in kinds and not with_document_embedder:
        listed = [m for m in listed if m["name"] != DOCUMENT_EMBEDDER]
    if not with_large_embedder:
        listed = [m for m in listed if m["name"] != LARGE_EMBEDDER]
    folder.mkdir(parents=True)
    (folder / "models.json").write_text(json.dumps(listed))
    for model in listed:
        (folder / model["file"]).symlink_to(MODELS.resolve() / model["file"])
    return folder


class Session:
    """What the test has written, so that it reads that through any process of its cluster: the last
    session of each thread."""

    of_cluster: dict = {}  # by the address of its first process

    def __init__(self):
        self.texts = {}
        self.is_shared = False

    def headers(self):
        texts = sorted(set(self.texts.values()))
        return {"Shoal-Session": ", ".join(texts)} if self.is_shared and texts else {}

    def take(self, response):
        text = response.getheader("Shoal-Session")
        if text:
            self.texts[threading.get_ident()] = text


def thread_runs(task):
    try:
        return (task / "stat").read_text().rsplit(")", 1)[1].split()[0] != "T"
    except OSError:  # It has just ended.
        return False


class Shoald:
    """One process. `args` are further options; `roles` and `join` as on the command line; `tls` is
    the SSLContext that its HTTP port needs. `kinds` names the only kinds of models that it gets:
    loading all of them takes three seconds of a core."""

    def __init__(self, data, *, roles="gateway,node,catalog", join=None, name=None, args=(),
                 env=None, http="127.0.0.1:0", nng="tcp://127.0.0.1:0", stdin=None, tls=None,
                 kinds=None):
        self.data = pathlib.Path(data)
        self.command = [str(BIN / "shoald"), "--data", str(data), "--roles", roles,
                        "--http", http, "--nng", nng]
        if join:
            self.command += ["--join", join]
        if name:
            self.command += ["--name", name]
        self.command += [str(a) for a in args]
        self.kinds = set(kinds or ("embedder", "generator"))
        if kinds and MODELS.is_dir():
            self.command += ["--models", str(link_models(self.data.with_suffix(".models"), kinds))]
        # The models that the developer has pulled are not the test's.
        store = {} if "HOME" in (env or {}) else {"XDG_DATA_HOME": f"{self.data}.share"}
        self.env = {**BESIDE_OTHERS, **os.environ, **store, **(env or {})}
        self.stdin = stdin
        self.tls = tls
        self.process = None
        self.http = None
        self.nng = None
        self.log = None
        self.tries = 0
        self.session = Session.of_cluster.get(join) or Session()
        self.session.is_shared = join is not None

    def start(self, wait=True):
        self.data.mkdir(parents=True, exist_ok=True)
        self.log = open(self.data.with_suffix(".log"), "ab")  # noqa: SIM115 -- closed by kill, stop
        self.started = time.monotonic()
        env = self.env
        if os.environ.get("SHOAL_EARLIER_SHOALD") not in (None, str(self.command[0])):
            env = {"SHOALD_WRITER": "off", "SHOALD_DOCUMENT_EMBEDDER": "fast", **env}
        self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, stderr=self.log,
                                        text=True, env=env, stdin=self.stdin)
        if wait:
            self.wait_ready()
        return self

    def wait_ready(self):
        lines = queue.Queue()
        stdout = self.process.stdout

        def read():
            for line in stdout:
                lines.put(line)
            lines.put(None)

        threading.Thread(target=read, daemon=True).start()
        try:
            line = lines.get(timeout=scaled(READY_SECONDS))
        except queue.Empty:
            line = None
        if not line and self.http and PORT_TAKEN in self.tail().rpartition("\n")[2]:
            # It ran before, and the system has given its port to somebody else meanwhile.
            self.kill()
            self.tries += 1
            assert self.tries < 10 * scaled(READY_SECONDS), self.tail()
            time.sleep(0.1)  # polls for other processes' ports
            self.start()
            return
        if not line or not line.startswith("shoald ready"):
            self.kill()
            raise AssertionError(f"shoald is not ready ({line!r}):\n{self.tail()}")
        words = dict(w.split("=", 1) for w in line.split() if "=" in w)
        self.http = words.get("http")
        self.nng = words.get("nng")
        Session.of_cluster[self.nng] = self.session
        self.ready_seconds = time.monotonic() - self.started
        self.tries = 0
        self.keep_ports()

    def keep_ports(self):
        """The next start takes the same ports: others were told of them."""
        for option, value in (("--http", self.http), ("--nng", self.nng)):
            self.command[self.command.index(option) + 1] = value

    def wait_models(self, seconds=120):
        """Until there are an embedder and a language model, or the models of `kinds`. Skips the
        test when the build has no models."""
        if not MODELS.is_dir():
            pytest.skip(f"no models in {MODELS}")

        def loaded():
            models = self.ok("GET", "/v1/status")["models"]
            names = {m["kind"]: m["name"] for m in reversed(models)}  # the first of each kind
            return names.keys() >= self.kinds and names

        return until(loaded, [self], seconds)

    def children(self):
        """Ids of the processes that it has started."""
        out = subprocess.run(["pgrep", "-P", str(self.process.pid)], capture_output=True, text=True,
                             check=False).stdout
        return [int(p) for p in out.split()]

    def times_logged(self, text):
        """Since its first start."""
        return self.data.with_suffix(".log").read_text(errors="replace").count(text)

    def tail(self):
        text = self.data.with_suffix(".log").read_text(errors="replace")
        return "\n".join(text.splitlines()[-40:])

    def kill(self):
        """SIGKILL, if it runs. What has crashed before fails the test."""
        if not self.process:
            return
        crashed = (self.process.poll() or 0) < 0
        self.process.kill()
        self.process.wait()
        self.log.close()
        self.process = None
        assert not crashed, f"shoald crashed:\n{self.tail()}"

    def stop(self, seconds=10):
        """SIGTERM; returns the exit code and how long it took."""
        begin = time.monotonic()
        self.process.send_signal(signal.SIGTERM)
        try:
            code = self.process.wait(timeout=scaled(seconds))
        except subprocess.TimeoutExpired:
            tail = self.tail()
            self.kill()
            raise AssertionError(f"shoald did not end in time after SIGTERM:\n{tail}")
        self.log.close()
        self.process = None
        return code, time.monotonic() - begin

    @contextlib.contextmanager
    def standing_still(self):
        """SIGSTOP for the time of a with: its connections stay, and nothing is answered on them."""
        self.process.send_signal(signal.SIGSTOP)
        try:
            tasks = pathlib.Path(f"/proc/{self.process.pid}/task")
            while any(thread_runs(t) for t in tasks.iterdir()):
                time.sleep(0.001)  # each thread stops when it next runs
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def end(self):
        """For a test that is done with it, and perhaps has ended it already. Not by SIGKILL, since
        leaks are looked for when a process ends by itself."""
        if self.process:
            code, _ = self.stop()
            assert code == 0, f"shoald ended with {code}:\n{self.tail()}"

    def __enter__(self):
        return self.start()

    def __exit__(self, failure, *_):
        if failure:
            self.kill()
        else:
            self.end()

    def call(self, method, path, body=None, timeout=120, headers=None, fields=None):
        """Status and decoded body of one request; `fields` gets those of the answer's header."""
        host, port = self.http.rsplit(":", 1)
        if self.tls:
            connection = http.client.HTTPSConnection(host, int(port), timeout=scaled(timeout),
                                                     context=self.tls)
        else:
            connection = http.client.HTTPConnection(host, int(port), timeout=scaled(timeout))
        try:
            data = body if body is None or isinstance(body, (bytes, str)) else json.dumps(body)
            connection.request(method, path, body=data,
                               headers={"Content-Type": "application/json",
                                        **self.session.headers(), **(headers or {})})
            response = connection.getresponse()
            text = response.read()
            self.session.take(response)
            if fields is not None:
                fields.update(response.getheaders())
            try:
                return response.status, json.loads(text)
            except ValueError:
                return response.status, text.decode(errors="replace")
        finally:
            connection.close()

    def ok(self, method, path, body=None, **more):
        """The result of a request that must succeed."""
        status, answer = self.call(method, path, body, **more)
        assert status == 200, f"{method} {path}: {status} {answer}"
        return answer["result"] if isinstance(answer, dict) and "result" in answer else answer


@contextlib.contextmanager
def processes(folder, count, *args):
    """A cluster of so many, named a, b, c and so on; the first one begins the cluster."""
    with contextlib.ExitStack() as running:
        first = running.enter_context(Shoald(folder / "a", name="a", args=args))
        yield [first, *(running.enter_context(Shoald(folder / name, roles="gateway,node",
                                                     join=first.nng, name=name, args=args))
                        for name in "bcdefgh"[: count - 1])]


def wait_for_copies(nodes):
    """Until each of three processes has a copy of the catalog that counts."""
    until(lambda: any(n.times_logged("copies of the catalog are in place") for n in nodes),
          nodes, 60)


def restart(nodes):
    """Kills them all, and starts them together."""
    for n in nodes:
        n.kill()
    for n in nodes:
        n.start(wait=False)
    for n in nodes:
        n.wait_ready()


class Beside:
    """Threads that run beside a test until its block ends. Each sees by `stop` when that is."""

    def __init__(self, *threads):
        self.stop = threading.Event()
        self.threads = threads

    def __enter__(self):
        for t in self.threads:
            t.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for t in self.threads:
            t.join()
