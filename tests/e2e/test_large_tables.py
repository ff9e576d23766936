"""The embedding of a large table is bounded, and no row is lost by that."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from provider import Provider
from shoald import BIN, Shoald, until

API = "/v1/collections/c"
PROSE = "The parcel came wet and the lid was broken"
Rig = tuple[Shoald, Provider]


def sheet(rows: int) -> bytes:
    lines = (f"R{i}x,user{i}@example.com,Anna Berg{i},{i % 97},{PROSE * (i == rows - 2000)}\n"
             for i in range(rows))
    return ("Reference of the order,Mail address of the customer,Name of the customer,Amount,Note\n"
            + "".join(lines)).encode()


def embedded(provider: Provider) -> str:
    return json.dumps([body["input"] for body in provider.sent("embeddings")])


@pytest.fixture
def rig(tmp_path: Path) -> Iterator[Rig]:
    with Provider() as provider, Shoald(tmp_path / "data", args=[
            "--models", "off", "--provider", f"{provider.url},embedder=word-embed"]) as server:
        until(lambda: server.ok("GET", "/v1/status")["providers"][0]["up"], [server])
        server.ok("PUT", API, {"embedder": "word-embed"})
        yield server, provider


def test_more_rows_cost_no_more_embedding(rig: Rig) -> None:
    server, provider = rig
    assert "rows_not_embedded" not in server.ok("PUT", f"{API}/files/small.csv", sheet(1000))
    sizes, counts = [], []
    for name, rows in ("a", 12000), ("b", 30000):
        provider.requests.clear()
        counts.append(server.ok("PUT", f"{API}/files/{name}.csv", sheet(rows))["rows_not_embedded"])
        sizes.append(len(embedded(provider)))
        assert PROSE in embedded(provider)
    assert sizes[1] < sizes[0] + 5000 and abs(counts[1] - counts[0] - 18000) < 20
    assert "R27000x" not in embedded(provider)
    assert "R27000x" in json.dumps(server.ok("POST", f"{API}/search", {"text": "R27000x"}))
    result = server.ok("POST", f"{API}/sql", {"query": "SELECT count(*), sum(amount) FROM b"})
    assert result["rows"] == [[30000, sum(i % 97 for i in range(30000))]]


def test_the_backlog_keeps_the_bound_and_ingest_warns(rig: Rig, tmp_path: Path) -> None:
    server, provider = rig
    (tmp_path / "a.csv").write_bytes(sheet(20000))
    done = subprocess.run([BIN / "shoal", "--url", f"http://{server.http}", "ingest", "--defer",
                           "c", "a.csv"], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert done.stderr.count("rows of a large table are not embedded") == 1
    until(lambda: server.ok("GET", f"{API}/backlog")["pending"] == 0, [server])
    text = embedded(provider)
    assert PROSE in text and "R10x" in text and "R15000x" not in text and "R6000x" not in text
