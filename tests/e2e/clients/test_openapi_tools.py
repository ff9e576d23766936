"""/openapi.json in the hands of the usual tools: a validator accepts it, a generated client works,
and Schemathesis gets no reply that differs from it. SHOAL_TEST_ROUNDS sets how many random requests
each operation gets, and SHOAL_TEST_SEED which."""

import importlib
import json
import os
import pathlib
import subprocess
import sys

import pytest
from openapi_spec_validator import OpenAPIV31SpecValidator
from shoald import ALL_ROLES, Shoald

TOOLS = pathlib.Path(sys.executable).parent
ROUNDS = os.environ.get("SHOAL_TEST_ROUNDS", "5")
KEY = "the-operator"
HEADERS = {"api-key": KEY}
VECTORS = {"vectors": {"size": 4, "distance": "Cosine"}}
POINTS = [{"id": i, "vector": [1, i, 2, 3], "payload": {"year": 1850 + 20 * i}} for i in range(6)]
# Each group gets its collections anew. The last one has all tags that the others lack.
GROUPS = {"documents": "Documents", "models": "OpenAI|Cohere|Ollama", "search": "Search",
          "points": "Points", "collections": "Collections", "rest": None}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    data = tmp_path_factory.mktemp("openapi") / "data"
    args = ["--api-key", KEY, "--log-level", "error"]
    with Shoald(data, roles=ALL_ROLES, args=args) as running:
        running.session.headers = lambda: HEADERS
        running.wait_models()
        yield running


@pytest.fixture(scope="module")
def document(server):
    return server.ok("GET", "/openapi.json")


@pytest.fixture
def filled(server):
    """Has the collections that schemathesis.toml names, and no others."""
    for found in server.ok("GET", "/collections")["collections"]:
        server.ok("DELETE", f"/collections/{found['name']}")
    server.ok("PUT", "/collections/keyed", {**VECTORS, "sharding_method": "custom"})
    for name in ("books", "changing"):
        server.ok("PUT", f"/collections/{name}", {**VECTORS, "shard_number": 1})
        server.ok("PUT", f"/collections/{name}/points?wait=true", {"points": POINTS})
    server.ok("PUT", "/collections/books/index", {"field_name": "year", "field_schema": "integer"})
    server.ok("PUT", "/v1/collections/docs")
    server.ok("PUT", "/v1/collections/docs/documents",
              {"documents": [{"id": "harbour.md", "text": "The harbour opens at six."}]})
    return server


def run(tool, *args, folder):
    done = subprocess.run([TOOLS / tool, *args], cwd=folder, text=True, capture_output=True,
                          check=False)
    print(done.stdout, done.stderr)
    assert done.returncode == 0


def test_the_validator_accepts_the_document(document):
    assert [error.message for error in OpenAPIV31SpecValidator(document).iter_errors()] == []


def test_a_generated_client_stores_searches_and_asks(filled, document, tmp_path, monkeypatch):
    as_bytes = dict.fromkeys(["application/x-tar", "image/png", "*/*"], "application/octet-stream")
    (tmp_path / "openapi.json").write_text(json.dumps(document))
    (tmp_path / "config.json").write_text(
        json.dumps({"post_hooks": [], "content_type_overrides": as_bytes}))
    run("openapi-python-client", "generate", "--path=openapi.json", "--config=config.json",
        "--meta=none", "--output-path=generated", "--fail-on-warning", folder=tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    m = importlib.import_module("generated.models")
    client = importlib.import_module("generated").AuthenticatedClient(f"http://{filled.http}", KEY)

    def call(operation, collection, body=None):
        send = importlib.import_module(f"generated.api.{operation}").sync
        return send(collection, client=client, **({"body": body} if body else {}))

    vectors = m.VectorParams(size=2, distance=m.Distance.DOT)
    assert call("collections.create_collection", "made", m.CreateCollectionRequest(vectors)).result
    points = [m.NewPoint(i, [i, 1], payload=m.Payload.from_dict({"n": i})) for i in range(5)]
    call("points.upsert_points", "made", m.Upsert(points=points))
    below_3 = m.Filter(must=[m.FieldCondition(key="n", range_=m.Range(lt=3))])
    found = call("search.query_points", "made",
                 m.QueryRequest(query=[1, 0], filter_=below_3, limit=2, with_payload=True))
    assert [(hit.id, hit.score, hit.payload["n"]) for hit in found.result.points] == [
        (2, 2, 2), (1, 1, 1)]
    assert call("collections.get_collection", "made").result.config.params.vectors == vectors
    assert call("collections.get_collection", "none").status.code == "not_found"

    found = call("documents.search_passages", "docs", m.SearchPassagesRequest(text="harbour"))
    assert found.result.passages[0].document == "harbour.md"
    answer = call("documents.ask", "docs", m.AskRequest(question="When does the harbour open?"))
    assert answer.result.passages[0].document == "harbour.md"


@pytest.mark.parametrize("group", GROUPS)
def test_schemathesis_finds_no_reply_that_differs(filled, tmp_path, group):
    others = "|".join(filter(None, GROUPS.values()))
    tags = (f"--include-tag-regex={GROUPS[group]}" if GROUPS[group]
            else f"--exclude-tag-regex={others}")
    # The coverage phase sends the boundary values of every field. That would take too long where a
    # model answers, or where bodies have filters, which contain themselves.
    phases = "examples,coverage,fuzzing" if group in ("collections", "rest") else "examples,fuzzing"
    run("schemathesis", f"--config-file={pathlib.Path(__file__).with_name('schemathesis.toml')}",
        "run", f"http://{filled.http}/openapi.json", f"--header=api-key: {KEY}", tags,
        f"--phases={phases}", f"--max-examples={ROUNDS}", "--max-redirects=0",
        f"--seed={os.environ['SHOAL_TEST_SEED']}", "--request-timeout=120",
        "--suppress-health-check=all", "--warnings=off", folder=tmp_path)
    assert filled.ok("GET", "/healthz")
