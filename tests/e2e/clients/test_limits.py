"""The examples of examples/limits: servers of other languages whose customers Shoal counts."""

from __future__ import annotations

import contextlib
import http.client
import os
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from shoald import Shoald, scaled

EXAMPLES = Path(__file__).resolve().parents[3] / "examples/limits"
KEY = "operators-key"
NODE = Path(os.environ["SHOAL_NPM"]) / "node/bin"


def free_port() -> int:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        port: int = s.getsockname()[1]
        return port


def need(*programs: str) -> None:
    for program in programs:
        if shutil.which(program) is None:
            pytest.skip(f"{program} is not installed")


def build(command: list[str | Path], folder: Path, **env: str) -> None:
    done = subprocess.run(command, cwd=folder, env={**os.environ, **env}, check=False, text=True,
                          capture_output=True, timeout=scaled(300))
    assert done.returncode == 0, done.stdout + done.stderr


def is_listened_on(port: int) -> bool:
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def running(command: list[str | Path], folder: Path, port: int, key: str) -> Iterator[None]:
    """Until the port is listened on, or the program ends. Its log is the file `log` there."""
    with (open(folder / "log", "wb") as log,
          subprocess.Popen(command, cwd=folder, stderr=log, start_new_session=True,
                           env={**os.environ, "SHOAL_API_KEY": key}) as program):
        try:
            deadline = time.monotonic() + scaled(60)
            while not is_listened_on(port):
                assert program.poll() is None and time.monotonic() < deadline
                time.sleep(0.05)
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(program.pid, signal.SIGKILL)  # Node.js is the child of a script
    while is_listened_on(port):  # polls the end of that child
        time.sleep(0.05)


def greet(port: int, customer: str) -> tuple[int, str | None, str | None]:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=scaled(20))
    connection.request("GET", "/", headers={"X-Customer": customer})
    answer = connection.getresponse()
    answer.read()
    connection.close()
    return answer.status, answer.getheader("RateLimit"), answer.getheader("Retry-After")


def expect_two_an_hour(port: int) -> None:
    status, left, _ = greet(port, "ann")
    assert status == 200 and left == '"api";r=1;t=1800'
    assert greet(port, "ann")[0] == 200
    status, _, again = greet(port, "ann")
    assert status == 429 and again is not None and 1 <= int(again) <= 1800
    assert greet(port, "bob")[0] == 200


def expect_loud_failures(command: Callable[[str], list[str | Path]], url: str, folder: Path,
                         port: int, status: Callable[[str], object],
                         statuses: tuple[object, object, object]) -> None:
    """`statuses`: of a request that passes, one over its limit, and one that cannot be checked."""
    ok, limited, failed = statuses
    with running(command(url), folder, port, KEY):
        names = ["a" * 250] * 3 + ["a" * 251] + ['x"'] * 2 + ["x_"]
        assert [status(name) for name in names] == [ok, ok, limited, ok, ok, ok, ok]
    assert "limits:" not in (folder / "log").read_text()
    with running(command(url), folder, port, "wrong"):
        assert status("eve") == failed
    assert "Shoal refuses the check: 401" in (folder / "log").read_text()
    with socket.socket() as away:  # its port is taken, and nobody listens there
        away.bind(("127.0.0.1", 0))
        with running(command(f"http://127.0.0.1:{away.getsockname()[1]}"), folder, port, KEY):
            assert status("eve") == ok
    assert "passes uncounted" in (folder / "log").read_text()


@pytest.fixture(scope="module")
def url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with Shoald(tmp_path_factory.mktemp("limits") / "data", args=["--api-key", KEY]) as server:
        yield f"http://{server.http}"


def test_go(url: str, tmp_path: Path) -> None:
    need("go")
    port = free_port()
    build(["go", "build", "-o", tmp_path / "server", "."], EXAMPLES / "go")

    def command(shoal: str) -> list[str | Path]:
        return [tmp_path / "server", shoal, f"127.0.0.1:{port}"]

    with running(command(url), tmp_path, port, KEY):
        expect_two_an_hour(port)
    expect_loud_failures(command, url, tmp_path, port, lambda c: greet(port, c)[0], (200, 429, 500))


def test_java(url: str, tmp_path: Path) -> None:
    need("java", "mvn")
    port = free_port()
    folder = Path(shutil.copytree(EXAMPLES / "java", tmp_path / "java"))
    build(["mvn", "-q", "-B", "compile", "dependency:build-classpath",
           "-Dmdep.outputFile=classpath"], folder)
    classes = f"target/classes:{(folder / 'classpath').read_text().strip()}"

    def command(shoal: str) -> list[str | Path]:
        return ["java", "-cp", classes, "Main", shoal, str(port)]

    with running(command(url), folder, port, KEY):
        expect_two_an_hour(port)
    expect_loud_failures(command, url, folder, port, lambda c: greet(port, c)[0], (200, 429, 500))


def test_node(url: str, tmp_path: Path) -> None:
    port = free_port()
    path = f"{NODE}:{os.environ['PATH']}"
    folder = Path(shutil.copytree(EXAMPLES / "node", tmp_path / "node",
                                  ignore=shutil.ignore_patterns("node_modules")))
    build([NODE / "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], folder, PATH=path)

    def command(shoal: str) -> list[str | Path]:
        return [NODE / "node", "server.js", shoal, f"127.0.0.1:{port}"]

    def call(*customers: str) -> list[str]:
        return subprocess.run([NODE / "node", "client.js", f"127.0.0.1:{port}", *customers],
                              cwd=folder, check=True, text=True, capture_output=True,
                              timeout=scaled(60)).stdout.splitlines()

    with running(command(url), folder, port, KEY):
        told = call("ann", "ann", "ann", "bob")
    assert told[:2] == ["OK", "OK"] and told[3] == "OK"
    status, again = told[2].split()
    assert status == "RESOURCE_EXHAUSTED" and 1 <= int(again) <= 1800
    expect_loud_failures(command, url, folder, port, lambda c: call(c)[0].split()[0],
                         ("OK", "RESOURCE_EXHAUSTED", "INTERNAL"))
