"""/openapi.json is sound, says what the code does, and is what the API reference was made from.

test_mutated_requests.py holds the requests of every_route.py and their replies to it.
clients/test_openapi_tools.py gives it to a validator, a generator of clients and Schemathesis."""

import collections
import http.client
import json
import pathlib
import re
import runpy

import pytest
from openapi import JSON, OpenApi, shape
from shoald import Shoald, until

ROOT = pathlib.Path(__file__).parents[2]
KEY = {"api-key": "the-operator"}
# Where JSON is read or written without a table of keys, and how a key stands there.
BY_HAND = {
    "server/front/qdrant/*.c":
        r'(?:json_key|json_member_\w+|json_get|json_given)'
        r'\([^"()]*"([a-z_]+)"',
    "server/catalog/catalog_alias*.c": r'JSON_\w+\("(\w+)"',
    "shard/filter/filter_*.c": r'(?:\.key = |slice_is\(key, )"(\w+)"',
    "shard/filter/formula_parse.c": r'\{ "(\w+)", FORMULA_',
    "shard/field/field.c": r'(?:\{ |slice_is\(key, )"(\w+)"',
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    data = tmp_path_factory.mktemp("openapi") / "data"
    with Shoald(data, args=["--api-key", KEY["api-key"], "--read-only-api-key", "a-reader"]) as s:
        yield s


@pytest.fixture(scope="module")
def text(server):
    connection = http.client.HTTPConnection(server.http)
    connection.request("GET", "/openapi.json", headers=KEY)
    yield connection.getresponse().read().decode()
    connection.close()


@pytest.fixture(scope="module")
def api(server):
    return OpenApi(server, headers=KEY)


def check(api, server, name, target, body=None, headers=KEY):
    """Returns the status of a request whose reply fits the document."""
    fields = {}
    status, reply = server.call(name.split()[0], target, body, headers=headers, fields=fields)
    assert not api.reply_faults(name, status, fields, reply), f"{name}: {status} {reply}"
    return status


def test_no_object_has_a_key_twice_and_every_schema_is_used(text):
    def once(pairs):
        assert len(dict(pairs)) == len(pairs), collections.Counter(k for k, _ in pairs)
        return dict(pairs)

    document = json.loads(text, object_pairs_hook=once)
    assert document["openapi"] == "3.1.0"
    used = set(re.findall(r'"#/components/schemas/(\w+)"', text))
    assert used == set(document["components"]["schemas"])


def test_every_operation_is_described(server, api):
    rows = server.ok("GET", "/v1/operations", headers=KEY)["operations"]
    assert {shape(f"{row['method']} {row['path']}"): row["name"] for row in rows} == {
        name: operation["operationId"] for name, operation in api.operations.items()}
    for name, operation in api.operations.items():
        assert operation.get("summary"), f"{name} needs a handler with a summary"
        assert operation.get("deprecated") or operation["responses"]["200"]["content"], name
    assert {tag["name"] for tag in api.document["tags"]} == {
        tag for operation in api.operations.values() for tag in operation["tags"]}
    for path, methods in api.document["paths"].items():
        names = re.findall(r"\{(\w+)\}", path)
        assert len(set(names)) == len(names) and all(len(name) > 1 for name in names), path
        for operation in methods.values():
            assert [one["name"] for one in operation["parameters"] if one["in"] == "path"] == names


@pytest.mark.parametrize("files", BY_HAND)
def test_keys_that_the_code_handles_by_hand_are_described(text, files):
    described = {name for schema in objects(json.loads(text)) if schema.get("type") == "object"
                 for name in schema.get("properties", ())}
    keys = {key for path in ROOT.glob(files)
            for key in re.findall(BY_HAND[files], path.read_text())}
    assert len(keys) > 3
    assert keys - described == set()


def objects(value):
    if isinstance(value, dict):
        yield value
    if isinstance(value, (dict, list)):
        for member in value.values() if isinstance(value, dict) else value:
            yield from objects(member)


def test_every_field_and_parameter_is_described(text):
    """A key gets its text by `.description`, or from its type (base/json/json_type.h)."""
    fields = [(f"{name} among {list(schema['properties'])}", member)
              for schema in objects(json.loads(text)) if "type" in schema
              for name, member in schema.get("properties", {}).items()]
    parameters = [(f"the parameter {one['name']}", one)
                  for one in objects(json.loads(text)) if "in" in one and "schema" in one]
    assert len(fields) > 1000 and len(parameters) > 100
    assert [name for name, one in fields + parameters
            if not one.get("description", "").endswith(".")] == []


def test_every_object_says_which_members_it_may_have(text):
    """Generators of clients take an object that is silent about them for an empty one."""
    of_objects = [schema for schema in objects(json.loads(text))
                  if isinstance(kinds := schema.get("type"), (str, list)) and "object" in kinds]
    assert len(of_objects) > 500
    assert [schema for schema in of_objects
            if not schema.keys() & {"properties", "additionalProperties", "maxProperties"}] == []


def test_the_default_length_of_an_answer_is_stated(api):
    header = (ROOT / "rag/answer/prompt.h").read_text()
    tokens = re.search(r"PROMPT_WRITER_TOKENS_DEFAULT (\d+)", header)[1]
    for request, name in [("AskRequest", "max_tokens"), ("ChatRequest", "max_tokens"),
                          ("RespondRequest", "max_output_tokens")]:
        field = api.document["components"]["schemas"][request]["properties"][name]
        assert tokens in re.findall(r"\d+", field["description"]), request


def test_tools_for_assistants_do_not_repeat_the_reference(server, text):
    listing = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}
    tools = json.dumps(server.call("POST", "/mcp?write=true", listing, headers=KEY)[1])
    description = "How many chunks it has, if it was stored."
    assert '"chunks"' in tools and description in text and description not in tools


def example_of(operation):
    return operation.get("requestBody", {}).get("content", {}).get(JSON, {}).get("example")


def target_of(path, operation):
    return path.format_map({one["name"]: one.get("example", 1) for one in operation["parameters"]})


def operations_of(api):
    return [(f"{method.upper()} {path}", target_of(path, operation), operation)
            for path, methods in api.document["paths"].items()
            for method, operation in methods.items()]


def test_examples_fit_their_schemas_and_work_where_no_model_is_needed(server, api):
    examples = [(name, target, example_of(operation), operation["tags"][0])
                for name, target, operation in operations_of(api)
                if example_of(operation) is not None]
    assert len(examples) > 40
    for name, target, example, tag in examples:
        assert not api.request_faults(name, example), name
        if tag in ("Collections", "Points", "Search", "Tenants", "Limits"):
            assert check(api, server, name, target, example) == 200, name


@pytest.mark.parametrize("headers, status", [({}, 401), ({"api-key": "a-reader"}, 403)])
def test_refusals_of_a_key_fit(server, api, headers, status):
    asked = [(name, target) for name, target, operation in operations_of(api)
             if operation.get("security") != [] and (status == 401 or name.startswith("DELETE"))]
    assert len(asked) > 9
    for name, target in asked:
        assert check(api, server, name, target, headers=headers) == status, name


def test_replies_that_every_route_does_not_bring_about_fit(server, api):
    server.ok("PUT", "/collections/odd", {"vectors": {"size": 2, "distance": "Dot"}}, headers=KEY)
    for name, target, body, status in [
        ("GET /collections/{c}", "/collections/none", None, 404),
        ("PUT /collections/{c}", "/collections/odd", {}, 409),
        ("PUT /collections/{c}", "/collections/new", {"shard_number": 0}, 422),
        ("POST /collections/{c}/points", "/collections/odd/points", "{", 400),
        ("POST /collections/{c}/snapshots", "/collections/odd/snapshots?wait=false", None, 202),
        ("GET /collections/{c}/optimizations",
         "/collections/odd/optimizations?with=queued,completed,idle_segments", None, 200),
        *[("GET /telemetry", f"/telemetry?details_level={n}", None, 200) for n in range(3)],
        ("POST /cluster/recover", "/cluster/recover", None, 405),
        ("PUT /cluster/settings/shared_indexing", "/cluster/settings/shared_indexing",
         {"enabled": True}, 501),
        ("POST /v1/embeddings", "/v1/embeddings", {}, 400),
        ("POST /api/pull", "/api/pull", None, 501),
    ]:
        assert check(api, server, name, target, body) == status, name


def test_replies_of_a_cluster_fit(tmp_path):
    with Shoald(tmp_path / "a") as first, Shoald(tmp_path / "b", roles="node", join=first.nng):
        api = OpenApi(first)
        until(lambda: first.ok("GET", "/cluster")["status"] == "enabled", [first])
        first.ok("PUT", "/collections/books", {"shard_number": 2})
        assert first.ok("GET", "/collections/books/cluster")["remote_shards"]
        for path in ("/cluster", "/cluster/telemetry",
                     "/v1/cluster", "/v1/status", "/collections/{c}/cluster",
                     "/telemetry?details_level=3"):
            name = "GET " + path.partition("?")[0]
            assert check(api, first, name, path.format(c="books"), headers={}) == 200


def test_the_reference_is_current(text):
    script = runpy.run_path(str(ROOT / "scripts/api_reference.py"))
    page = script["page_of"](json.loads(text))
    headings = re.findall(r"^#+ (.*)", page.lower(), re.MULTILINE)
    assert len(set(headings)) == len(headings), "two headings would share an anchor"
    is_current = page == script["PAGE"].read_text()
    assert is_current, "run scripts/api_reference.py build/bin/shoald"
