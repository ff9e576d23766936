"""A server for each file, and a client of it."""

import os

import pytest
from shoald import ALL_ROLES, Shoald, scaled


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("clients") / "data") as running:
        yield running


@pytest.fixture(scope="module")
def model_server(tmp_path_factory):
    """SHOAL_TEST_GENERATOR names a language model in the place of the default one."""
    generator = os.environ.get("SHOAL_TEST_GENERATOR")
    with Shoald(tmp_path_factory.mktemp("models") / "data", roles=ALL_ROLES,
                args=["--model", generator] if generator else []) as running:
        running.names = running.wait_models()
        yield running


@pytest.fixture(scope="module")
def url(server):
    return f"http://{server.http}"


@pytest.fixture(scope="module")
def client(server, url):
    """SHOAL_TEST_GRPC=1 makes it prefer gRPC."""
    from qdrant_client import QdrantClient  # The clients of models have an environment without it.

    made = QdrantClient(url=url, timeout=scaled(30), grpc_port=int(server.nng.rsplit(":", 1)[1]),
                        prefer_grpc=os.environ.get("SHOAL_TEST_GRPC") == "1")
    yield made
    made.close()
