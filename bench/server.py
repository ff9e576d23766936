"""A shoald in a process of its own: started, asked over HTTP, counted, stopped."""

import ctypes
import json
import signal
import subprocess
import time
import urllib.request
from pathlib import Path

STOP_WAIT_S = 60


class Server:
    """Over a data directory, stopped at the end of the `with`. It answers questions only if `roles`
    has the generator; `options` are more of shoald's, and `prefix` comes before its command."""

    def __init__(self, program: Path, data: Path, roles: str = "gateway,node,catalog",
                 options: tuple = (), prefix: tuple = ()):
        self.prefix = prefix
        self.program, self.data, self.roles, self.options = program, data, roles, options

    def __enter__(self):
        return self.start()

    def start(self) -> "Server":
        """Also again, after it was killed; its ports are others then."""
        self.log = open(self.data.with_suffix(".log"), "ab")
        self.started = time.perf_counter()
        self.process = subprocess.Popen(
            [*self.prefix, self.program, "--data", self.data, "--roles", self.roles, "--http",
             "127.0.0.1:0", "--nng", "tcp://127.0.0.1:0", "--log-level", "warn",
             *map(str, self.options)],
            stdout=subprocess.PIPE, stderr=self.log, text=True)
        line = self.process.stdout.readline()
        if not line.startswith("shoald ready"):
            raise SystemExit(f"shoald did not start: {line!r}; see {self.log.name}")
        words = dict(word.split("=", 1) for word in line.split() if "=" in word)
        self.http = f"http://{words['http']}"
        self.nng = words["nng"].replace("tcp://", "shoal://")
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self) -> None:
        self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(timeout=STOP_WAIT_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.log.close()

    def call(self, method: str, path: str, body: dict | None = None, timeout_s: int = 900) -> dict:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(
            self.http + path, method=method, data=data,
            headers={"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=timeout_s) as answer:
            return json.load(answer)["result"]

    def wait_models(self, wait_s: float = 120) -> None:
        """Until it can embed texts and answer questions."""
        deadline = time.monotonic() + wait_s
        while time.monotonic() < deadline:
            models = self.call("GET", "/v1/status")["models"]
            if {"embedder", "generator"} <= {model["kind"] for model in models}:
                return
            time.sleep(0.1)  # polls the progress of another process
        raise SystemExit(f"no models after {wait_s:.0f} s; see {self.log.name}")

    def cpu_s(self) -> float:
        if self.process.poll() is not None:
            raise SystemExit(f"the server has ended; see {self.log.name}")
        return cpu_s(self.process.pid)

    def memory_mb(self) -> dict:
        found = {}
        for line in Path(f"/proc/{self.process.pid}/status").read_text().splitlines():
            if line.startswith(("RssAnon:", "RssFile:")):
                found[line.split(":")[0]] = int(line.split()[1]) / 1024
        return {"private_mb": round(found["RssAnon"], 1), "mapped_mb": round(found["RssFile"], 1)}

    def wait_green(self, collection: str, wait_s: float = 1800) -> dict:
        """Until the optimizer has nothing left to do."""
        deadline = time.monotonic() + wait_s
        while time.monotonic() < deadline:
            info = self.call("GET", f"/collections/{collection}")
            if info["status"] == "green":
                return info
            time.sleep(0.2)  # polls the progress of another process
        raise SystemExit(f"{collection} is not green after {wait_s:.0f} s")


def cpu_s(pid: int) -> float:
    """Of all threads of a process."""
    clock = ctypes.c_int()
    if ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)) != 0:
        raise SystemExit(f"process {pid} has ended")
    return time.clock_gettime(clock.value)


def disk_bytes(folder: Path) -> int:
    """What the files take, holes not counted."""
    return sum(path.stat().st_blocks * 512 for path in folder.rglob("*") if path.is_file())
