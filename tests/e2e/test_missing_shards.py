"""A read that lacks a shard fails on every interface, unless a partial result is asked for."""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys

import pytest
from every_route import COLLECTION, FIELDS, POINTS
from grpc_calls import C, Grpc
from machines import cli
from provider import Provider
from shoald import BIN, Shoald, processes, scaled, until
from test_capable import CHAT, DOCUMENTS, KEY, calls, says

ROOT = pathlib.Path(__file__).parents[2]
SPREAD = {"shard_number": 4, "replication_factor": 1}
NEAR = [3, 1, 2]
GROUPS = {"group_by": "k", "limit": 2, "group_size": 2}
SEARCH = {"vector": NEAR, "limit": 4}
RECOMMEND = {"positive": [NEAR], "limit": 4}
DISCOVER = {"target": NEAR, "context": [{"positive": NEAR, "negative": [9, 1, 1]}], "limit": 4}
SPARSE = {"query": {"indices": [3, 77], "values": [1, 2]}, "using": "s"}
SEARCHES = [
    ("query", {"query": NEAR}),
    ("query", SPARSE),
    ("query", {"prefetch": [{"query": NEAR}, SPARSE], "query": {"fusion": "rrf"}}),
    ("query/batch", {"searches": [{"query": NEAR}, SPARSE]}),
    ("query/groups", {"query": NEAR, **GROUPS}),
    ("search", SEARCH),
    ("search/batch", {"searches": [SEARCH]}),
    ("search/groups", {"vector": NEAR, **GROUPS}),
    ("search/matrix/pairs", {}),
    ("search/matrix/offsets", {}),
    ("recommend", RECOMMEND),
    ("recommend/batch", {"searches": [RECOMMEND]}),
    ("recommend/groups", {"positive": [NEAR], **GROUPS}),
    ("discover", DISCOVER),
    ("discover/batch", {"searches": [DISCOVER]}),
]
QUESTION = "What is the total amount for Birch?"
OF_DOCUMENTS = [
    ("search", {"text": "Birch"}),
    ("context", {"text": "Birch"}),
    ("ask", {"question": QUESTION, "effort": "quick"}),
]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """The first of two nodes, whose other one is down with two of each collection's four shards."""
    with (
        Provider(["big-chat", "word-embed"]) as model,
        processes(tmp_path_factory.mktemp("missing"), 2, "--provider", model.url) as (a, b),
    ):
        until(lambda: len(a.ok("GET", "/v1/status")["models"]) >= 2, [a])
        a.ok("PUT", "/collections/victim", {**COLLECTION, **SPREAD})
        index = {"field_name": "k", "field_schema": FIELDS["k"]}
        a.ok("PUT", "/collections/victim/index", index)
        a.ok("PUT", "/collections/victim/points?wait=true", {"points": POINTS})
        a.ok("PUT", "/collections/whole", {**COLLECTION, "replication_factor": 2})
        a.ok("PUT", "/collections/whole/points?wait=true", {"points": POINTS})
        a.ok("PUT", "/collections/plain", {"vectors": COLLECTION["vectors"][""], **SPREAD})
        a.ok("PUT", "/v1/collections/docs", {"embedder": "word-embed", **SPREAD})
        for i in range(1, 9):
            table = f"Date,Customer,Amount\n2025-0{i}-01,Birch,100\n2025-0{i}-02,Mill,20\n"
            a.ok("PUT", f"/v1/collections/docs/files/export-{i}.csv", table.encode())
        answer = a.ok("POST", "/v1/collections/docs/ask?partial=true", OF_DOCUMENTS[2][1])
        assert answer["verdict"] == "verified" and "800" in answer["answer"], answer
        a.ok("POST", "/collections/whole/points/count?consistency=majority", {})
        b.kill()
        yield a


def assert_names(text, collection):
    assert re.search(rf"shard \d+ of `{collection}` did not answer", text), text


def assert_fails(node, path, body, collection):
    fields = {}
    status, answer = node.call("POST", path, body, fields=fields)
    assert status == 503 and fields["Retry-After"] == "1", answer
    assert_names(json.dumps(answer), collection)
    assert "error" in answer or answer["status"]["cause"] == "shard_missing"


def assert_half(coverage):
    assert (coverage["shards_asked"], coverage["shards_answered"]) == (4, 2)
    assert len(coverage["shards_missing"]) == 2


@pytest.mark.parametrize(("route", "body"), SEARCHES)
def test_a_search_of_points(node, route, body):
    path = f"/collections/victim/points/{route}"
    assert_fails(node, path, body, "victim")
    assert_fails(node, path + "?partial=false", body, "victim")
    status, answer = node.call("POST", path + "?partial=true", body)
    assert status == 200, answer
    assert_half(answer["coverage"])
    assert "warning" not in answer


@pytest.mark.parametrize(
    ("route", "body"),
    [
        ("points/count", {}),
        ("points/scroll", {}),
        ("points", {"ids": [p["id"] for p in POINTS]}),
        ("facet", {"key": "k"}),
    ],
)
def test_other_reads_are_never_partial(node, route, body):
    assert_fails(node, f"/collections/victim/{route}?partial=true", body, "victim")


def test_a_lookup_names_the_other_collection(node):
    ids = [p["id"] for p in POINTS]
    path = "/collections/whole/points/"
    assert node.ok("POST", path + "recommend", {"positive": ids[:2], "limit": 3})
    body = {"positive": ids, "limit": 3, "lookup_from": {"collection": "victim"}}
    assert_fails(node, path + "recommend", body, "victim")


def test_grpc(node):
    query = f"{C} query {{ nearest {{ dense {{ data: {NEAR} }} }} }}"
    with contextlib.closing(Grpc(node)) as db:
        assert db.call("Points/Query", query)[0] == "UNAVAILABLE"
        assert_names(db.details, "victim")
        assert db.ok("Points/Query", query, metadata=[("shoal-partial", "true")]).result
        assert_half(json.loads(db.trailers["shoal-coverage"]))
        wrong = db.call("Points/Query", query, metadata=[("shoal-partial", "yes")])
        assert wrong[0] == "INVALID_ARGUMENT"


@pytest.mark.parametrize(("route", "body"), OF_DOCUMENTS)
def test_a_search_of_documents(node, route, body):
    path = f"/v1/collections/docs/{route}"
    assert_fails(node, path, body, "docs")
    status, answer = node.call("POST", path, body, headers={"Shoal-Partial": "true"})
    assert status == 200, answer
    assert_half(answer["coverage"])
    if route == "ask":
        assert_half(answer["result"]["coverage"])
        assert answer["result"]["verdict"] != "verified"


def test_a_citation_in_a_missing_shard_is_not_called_gone(node):
    cited = [{"document": f"export-{i}.csv"} for i in range(1, 9)]
    assert_fails(node, "/v1/collections/docs/citations/check", {"citations": cited}, "docs")


def test_openais_api_has_no_partial_results(node):
    chat = {"model": "docs", "messages": [{"role": "user", "content": QUESTION}]}
    assert_fails(node, "/v1/chat/completions", chat, "docs")
    assert_fails(node, "/v1/chat/completions", {**chat, "stream": True}, "docs")
    assert_fails(node, "/v1/vector_stores/docs/search", {"query": "Birch"}, "docs")
    tools = [{"type": "file_search", "vector_store_ids": ["docs"]}]
    body = {"model": "big-chat", "input": QUESTION, "tools": tools, "store": False}
    assert_fails(node, "/v1/responses", body, "docs")


def test_a_shard_that_is_lost_while_a_model_uses_its_tools(tmp_path):
    with (
        Provider(["large", "word-embed"]) as model,
        Shoald(tmp_path / "a", args=["--provider", f"{model.url},context=128000"]) as a,
        Shoald(tmp_path / "b", roles="gateway,node", join=a.nng) as b,
    ):
        until(lambda: len(a.ok("GET", "/v1/status")["models"]) == 2, [a])
        a.ok("PUT", "/v1/collections/docs", SPREAD)
        listed = [{"id": name, "text": text} for name, text in DOCUMENTS.items()]
        a.ok("PUT", "/v1/collections/docs/documents", {"documents": listed})
        path = "/v1/collections/docs/ask"
        body = {"question": "Where is the key kept?", "effort": "thorough", "limit": 1}

        def lose_node(handler):
            b.kill()
            calls(search={"text": "furniture"})(handler)

        model.plan(CHAT, lose_node, says(f"{KEY} [1]."))
        assert_fails(a, path, body, "docs")
        b.start()
        until(lambda: a.call("POST", "/collections/docs/points/count", {})[0] == 200, [a, b])
        model.plan(CHAT, lose_node, says(f"{KEY} [1]."))
        answer = a.ok("POST", path + "?partial=true", body)
        assert KEY in answer["answer"] and answer["verdict"] != "verified"
        assert_half(answer["coverage"])


@pytest.mark.parametrize(
    ("tool", "arguments"), [("search", {"text": "Birch"}), ("ask", OF_DOCUMENTS[2][1])]
)
def test_mcp(node, tool, arguments):
    params = {"name": tool, "arguments": arguments}
    message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
    result = node.ok("POST", "/mcp?collection=docs", message)
    assert result["isError"]
    assert_names(result["content"][0]["text"], "docs")
    result = node.ok("POST", "/mcp?collection=docs&partial=true", message)
    assert not result["isError"] and "2 of 4 shards answered" in result["content"][1]["text"]


@pytest.mark.parametrize(
    "words",
    [
        ("search", "victim", "--vector", str(NEAR)),
        ("search", "docs", "Birch"),
        ("context", "docs", "Birch"),
        ("ask", "docs", QUESTION, "--effort", "quick", "--consistency", "majority"),
    ],
)
def test_the_command_line(node, words):
    assert_names(cli(node, *words, code=1), words[1])
    assert "2 of 4 shards did not answer" in cli(node, *words, "--partial")


PROGRAM = """
import sys, shoal
for url in sys.argv[1:]:
    with shoal.open(url) as db:
        docs = db["docs"]
        for read in (
            lambda **more: db["plain"].nearest([3, 1, 2], **more),
            lambda **more: docs.search("Birch", **more),
            lambda **more: docs.context("Birch", **more),
            lambda **more: docs.ask("What is the amount for Birch?", effort="quick", **more),
        ):
            assert not read(partial=True).is_complete
            try:
                read()
            except shoal.Unavailable as error:
                print(error)
"""


def test_python_over_both_ports(node):
    env = {
        **os.environ,
        "PYTHONPATH": str(ROOT / "python"),
        "PYTHONDONTWRITEBYTECODE": "1",
        "SHOAL_LIBRARY": str(BIN.parent / "lib/libshoal-embedded.so"),
    }
    urls = [f"http://{node.http}", node.nng.replace("tcp://", "shoal://")]
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, *urls],
        env=env,
        capture_output=True,
        text=True,
        timeout=scaled(60),
        check=False,
    )
    assert done.returncode == 0, done.stderr
    errors = done.stdout.splitlines()
    for error, collection in zip(errors, ["plain", "docs", "docs", "docs"] * 2, strict=True):
        assert_names(error, collection)
