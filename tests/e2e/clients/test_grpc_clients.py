"""The clients that speak only gRPC, as their registries have them, over TLS and with a key: those
of Qdrant for Go, Java and Rust, Spring AI and LangChain4j. The programs are in over_grpc/."""

from __future__ import annotations

import os
import shutil
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from shoald import Shoald, scaled

PROGRAMS = Path(__file__).parent / "over_grpc"
TLS = Path(os.environ["SHOAL_TEST_FILES"]) / "tls"
KEY = "operators-key"
# The hits of a filtered search, the points left after a delete, and the status of a missing
# collection.
OF_CLIENTS = ["2 3.0 red 2.0", "0 1.0 red 0.0", "1"]
OF_STORES = ["[fig 2020, apple 2024]", "[apple 2024, blackberry 2025]", "[apple 2024]"]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    args = ["--api-key", KEY, "--tls-cert", TLS / "node.pem", "--tls-key", TLS / "node.key"]
    with Shoald(tmp_path_factory.mktemp("grpc") / "data", args=args,
                tls=ssl.create_default_context(cafile=TLS / "ca.pem")) as running:
        yield running


@pytest.fixture
def port(server: Shoald) -> str:
    return server.nng.rsplit(":", 1)[1]


def run(language: str, *command: str | Path, **env: str) -> list[str]:
    if shutil.which(command[0]) is None:
        pytest.skip(f"{command[0]} is not installed")
    done = subprocess.run(command, cwd=PROGRAMS / language, env={**os.environ, **env}, text=True,
                          capture_output=True, check=False, timeout=scaled(800))
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.splitlines()


def test_go(port: str) -> None:
    assert run("go", "go", "run", ".", port, KEY, TLS / "ca.pem") == [*OF_CLIENTS, "NotFound"]


def run_java(program: str, port: str, folder: Path) -> list[str]:
    trusted = folder / "trusted"
    run("java", "mvn", "-q", "-B", "-P", program, "dependency:build-classpath",
        f"-Dmdep.outputFile={folder / 'classpath'}")
    run("java", "keytool", "-importcert", "-noprompt", "-file", TLS / "ca.pem", "-keystore",
        trusted, "-storepass", "changeit")
    return run("java", "java", "-cp", (folder / "classpath").read_text().strip(),
               f"-Djavax.net.ssl.trustStore={trusted}",
               "-Djavax.net.ssl.trustStorePassword=changeit", f"{program}.java", port, KEY)


def test_java(port: str, tmp_path: Path) -> None:
    assert run_java("Client", port, tmp_path) == [*OF_CLIENTS, "NOT_FOUND"]


def test_spring_ai(port: str, tmp_path: Path) -> None:
    assert run_java("SpringAi", port, tmp_path) == OF_STORES


def test_langchain4j(server: Shoald, port: str, tmp_path: Path) -> None:
    server.ok("PUT", "/collections/langchain4j", {"vectors": {"size": 2, "distance": "Cosine"}},
              headers={"api-key": KEY})
    assert run_java("LangChain4j", port, tmp_path) == OF_STORES


def test_rust(port: str) -> None:
    """The wrapper makes clippy the compiler of this one crate."""
    target = Path(os.environ["SHOAL_TEST_DIR"]) / "rust-client"
    assert run("rust", "cargo", "run", "-q", "--locked", "--features", "client", "--target-dir",
               target, "--", port, KEY, SSL_CERT_FILE=str(TLS / "ca.pem"),
               RUSTC_WORKSPACE_WRAPPER="clippy-driver",
               CLIPPY_ARGS="-Dwarnings") == [*OF_CLIENTS, "NotFound"]
