"""Socket activation: an idle server ends, and no request is lost by that."""

import contextlib
import http.client
import os
import select
import socket
import subprocess
import sys
import threading

from s3 import Bucket
from shoald import ALL_ROLES, BIN, Shoald, rounds, scaled, until

# Puts the sockets where a service manager would, and becomes the server.
LEND = """import fcntl, os, sys
fds = [fcntl.fcntl(int(fd), fcntl.F_DUPFD_CLOEXEC, 100) for fd in sys.argv[1].split(",")]
for at, fd in enumerate(fds):
    os.dup2(fd, 3 + at)
os.environ.update(LISTEN_PID=str(os.getpid()), LISTEN_FDS=str(len(fds)))
os.execv(sys.argv[2], sys.argv[2:])
"""


def lent(sockets, command):
    fds = [s.fileno() for s in sockets]
    return {"args": [sys.executable, "-IS", "-c", LEND, ",".join(map(str, fds)), *command],
            "pass_fds": fds}


class Activated(Shoald):
    """Holds the sockets as systemd does, and starts the server whenever a connection waits."""

    def __init__(self, data, *args, **more):
        super().__init__(data, args=["--exit-after", "100ms", *args], **more)
        self.sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]
        self.http, self.nng = (f"127.0.0.1:{s.getsockname()[1]}" for s in self.sockets)
        self.codes = []
        self.ends = threading.Event()
        self.manager = threading.Thread(target=self.manage)

    def manage(self):
        with self.data.with_suffix(".log").open("ab") as log:
            while not self.ends.is_set():
                if select.select(self.sockets, [], [], 0.02)[0]:
                    self.process = subprocess.Popen(**lent(self.sockets, self.command),
                                                    env=self.env, stdout=log, stderr=log)
                    self.codes.append(self.process.wait())
                    self.process = None

    def wait_end(self):
        until(lambda: self.codes and self.process is None, [self])

    def __enter__(self):
        self.manager.start()
        return self

    def __exit__(self, failure, *_):
        self.ends.set()
        if process := self.process:
            process.terminate()
        self.manager.join()
        for s in self.sockets:
            s.close()
        assert failure or set(self.codes) == {0}, self.tail()


def count(server):
    return server.ok("POST", "/collections/c/points/count", {})["count"]


def test_requests_that_come_while_it_ends_start_it_again(tmp_path):
    times = rounds(3, 100)
    with Activated(tmp_path / "a") as server:
        server.ok("PUT", "/collections/c", {"vectors": {"size": 1, "distance": "Dot"}})
        for i in range(times):
            until(lambda ends=i: server.times_logged("idle; the next") > ends, [server])
            server.ok("PUT", "/collections/c/points", {"points": [{"id": i, "vector": [i]}]})
        assert count(server) == times
        until(lambda: len(server.codes) > times, [server])
        command = [BIN / "shoal", "--url", f"shoal://{server.nng}", "collection", "list"]
        # The client waits a second for a start, which a busy machine may exceed.
        until(lambda: subprocess.run(command, capture_output=True, timeout=scaled(60),
                                     check=False).stdout == b"c\n", [server])


def test_a_kept_connection_is_not_cut(tmp_path):
    with Activated(tmp_path / "a") as server, Activated(tmp_path / "clock") as clock:
        with contextlib.closing(http.client.HTTPConnection(server.http)) as kept:
            for _ in range(2):
                kept.request("GET", "/collections")
                assert b"collections" in kept.getresponse().read()
                clock.ok("GET", "/collections")
                clock.wait_end()  # A server without a connection has ended meanwhile.
            assert server.codes == []
        server.wait_end()


def test_a_backup_keeps_it_running(tmp_path):
    asked, go_on = threading.Event(), threading.Event()

    def hold(method, _):
        if method == "PUT":
            asked.set()
            go_on.wait()

    with Bucket() as bucket, Activated(tmp_path / "clock") as clock, Activated(
            tmp_path / "a", "--backup-to", "s3://bucket/p", "--backup-every", "24h",
            env=bucket.environment()) as server:
        bucket.fail = hold
        try:
            server.ok("GET", "/collections")
            until(asked.is_set, [server])
            clock.ok("GET", "/collections")
            clock.wait_end()
        finally:
            go_on.set()
        server.wait_end()
        assert server.times_logged("backup made") == 1


def test_its_own_model_worker_does_not_keep_it_running(tmp_path):
    with Activated(tmp_path / "a", roles=ALL_ROLES, kinds=["embedder"]) as server:
        assert len(server.ok("POST", "/v1/embeddings", {"input": "a shoal"})["data"]) == 1
        server.wait_end()


def test_a_socket_that_does_not_listen_is_refused(tmp_path):
    with socket.socket() as idle:
        run = subprocess.run(**lent([idle], Shoald(tmp_path / "a").command), env=os.environ,
                             capture_output=True, text=True, timeout=scaled(60), check=False)
    assert run.returncode == 2
    assert "descriptor 3 is no listening TCP socket" in run.stderr
