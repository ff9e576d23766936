"""The same requests through every front have the same results, metrics, limits and log lines."""

import contextlib
import ctypes
import importlib
import json
import os
import pathlib
import subprocess
import sys
from array import array

import pytest
from grpc_calls import Grpc, pb
from mcp_messages import message, post
from shoald import BIN, SLOWDOWN, Shoald, acting, scaled, until

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")

OPERATOR, READER = "operators-key", "readers-key"
OK, INVALID, NOT_FOUND, LIMITED, DENIED, NO_KEY = 0, 2, 7, 15, 16, 21
SETTINGS = {"vectors": {"size": 2, "distance": "Dot"}, "shard_number": 2,
            "strict_mode_config": {"enabled": True, "max_query_limit": 50}}
OF_SERVERS = ["http json", "nng json", "nng binary", "grpc protobuf"]
FRONTS = [*OF_SERVERS, "embedded json", "embedded binary"]


@pytest.fixture(scope="module")
def c():
    """The Python package's bindings, over the libshoal of this build."""
    os.environ["SHOAL_LIBRARY"] = os.environ["SHOAL_LIB_DIR"] + "/libshoal-embedded.so"
    sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "python"))
    sys.dont_write_bytecode = True
    return importlib.import_module("shoal._library")


class JsonFront:
    """A handle of libshoal that calls routes. Each request returns a status and a result."""

    def __init__(self, c, url, key):
        self.c, self.handle, self.why = c, c.Handle(), c.Why()
        options = c.Options(api_key=key and key.encode())
        assert c.lib.shoal_open(url.encode(), options, self.handle, self.why) == OK, self.why.value

    def close(self):
        self.c.lib.shoal_close(self.handle)

    def act_for(self, tenant, group):
        user = self.c.User(tenant=tenant.encode(), groups=(ctypes.c_char_p * 1)(group.encode()),
                           groups_len=1)
        backend, self.handle = self.handle, self.c.Handle()
        assert self.c.lib.shoal_acting_for(backend, user, self.handle, self.why) == OK
        self.c.lib.shoal_close(backend)

    def call(self, method, path, body=None):
        text = ctypes.c_void_p()
        status = self.c.lib.shoal_call(self.handle, method.encode(), path.encode(),
                                       body and json.dumps(body).encode(), text, self.why)
        result = json.loads(ctypes.string_at(text))["result"] if status == OK else None
        self.c.lib.shoal_text_free(text)
        return status, result

    def upsert(self, name, number, vector, payload):
        body = {"points": [{"id": number, "vector": vector, "payload": payload}]}
        return self.call("PUT", f"/collections/{name}/points?wait=true", body)[0], None

    def search(self, name, vector, limit=10, where=None):
        body = {"vector": vector, "limit": limit, "filter": where, "with_payload": True}
        status, hits = self.call("POST", f"/collections/{name}/points/search", body)
        return status, hits and [(h["id"], h["score"], h["payload"]) for h in hits]

    def get(self, name, *numbers):
        body = {"ids": numbers, "with_payload": True}
        status, points = self.call("POST", f"/collections/{name}/points", body)
        return status, points and [(p["id"], p["payload"]) for p in points]

    def scroll(self, name, limit=10):
        status, page = self.call("POST", f"/collections/{name}/points/scroll", {"limit": limit})
        return status, page and [(p["id"], p["payload"]) for p in page["points"]]

    def batch(self, name, *vectors):
        body = {"searches": [{"query": vector, "limit": 1} for vector in vectors]}
        status, found = self.call("POST", f"/collections/{name}/points/query/batch", body)
        return status, found and [hit["id"] for hits in found for hit in hits["points"]]

    def counted(self):
        """Returns how many upserts and searches the metrics have, by status."""
        told = self.call("GET", "/telemetry?details_level=3")[1]["requests"]["rest"]["responses"]
        return {(route.split()[0], int(status)): n["count"]
                for route, statuses in told.items() if "/points" in route
                for status, n in statuses.items()}


class BinaryFront(JsonFront):
    def ids(self, *numbers):
        return b"".join(bytes(self.c.Id(number=number)) for number in numbers)

    def upsert(self, name, number, vector, payload):
        column = self.c.Vectors(dim=len(vector), values=self.c.chars(array("f", vector).tobytes()))
        block = self.c.Block(1, self.c.chars(self.ids(number)), ctypes.pointer(column), 1,
                             (ctypes.c_char_p * 1)(json.dumps(payload).encode()))
        return self.c.lib.shoal_upsert_block(self.handle, name.encode(), block,
                                             self.c.Write(wait=True), self.why), None

    def read(self, function, name, *arguments):
        out = ctypes.c_void_p()
        status = function(self.handle, name.encode(), *arguments, out, self.why)
        if status != OK:
            return status, None
        found = self.c.Result.from_address(out.value)
        ids = ctypes.cast(found.ids, ctypes.POINTER(self.c.Id))
        points = [(ids[n].number, *(found.scores[n:n + 1] if found.scores else []),
                   json.loads(found.payloads and found.payloads[n] or "{}"))
                  for n in range(found.len)]
        self.c.lib.shoal_result_free(out)
        return status, points

    def search(self, name, vector, limit=10, where=None):
        search = self.c.Search(array("f", vector).tobytes(), len(vector), limit,
                               filter=where and json.dumps(where).encode(), with_payload=True)
        return self.read(self.c.lib.shoal_search_batch, name, search, 1)

    def get(self, name, *numbers):
        return self.read(self.c.lib.shoal_get_block, name, self.ids(*numbers), len(numbers),
                         self.c.Select(with_payload=True))

    def scroll(self, name, limit=10):
        return self.read(self.c.lib.shoal_scroll_block, name, self.c.Page(limit=limit),
                         self.c.Select(with_payload=True))

    def batch(self, name, *vectors):
        searches = (self.c.Search * len(vectors))(
            *(self.c.Search(array("f", vector).tobytes(), len(vector), 1) for vector in vectors))
        status, hits = self.read(self.c.lib.shoal_search_batch, name, searches, len(vectors))
        return status, hits and [hit[0] for hit in hits]


class GrpcFront(JsonFront):
    """Writes and searches over gRPC. The other routes are called over HTTP."""

    def __init__(self, c, url, key, server):
        super().__init__(c, url, key)
        self.server, self.grpc = server, Grpc(server, key)

    def act_for(self, tenant, group):
        super().act_for(tenant, group)
        self.grpc.close()
        self.grpc = Grpc(self.server, acting(OPERATOR, tenant=tenant, group=group))

    def close(self):
        self.grpc.close()
        super().close()

    def ask(self, call, request):
        status, reply = self.grpc.call(call, request)
        return {"OK": OK, "INVALID_ARGUMENT": INVALID, "NOT_FOUND": NOT_FOUND,
                "RESOURCE_EXHAUSTED": LIMITED, "PERMISSION_DENIED": DENIED,
                "UNAUTHENTICATED": NO_KEY}[status], reply

    def upsert(self, name, number, vector, payload):
        point = {"id": {"num": number}, "vectors": {"vector": {"dense": {"data": vector}}},
                 "payload": {key: pb.Value(string_value=text) for key, text in payload.items()}}
        return self.ask("Points/Upsert",
                        pb.UpsertPoints(collection_name=name, wait=True, points=[point]))[0], None

    def search(self, name, vector, limit=10, where=None):
        must = [{"field": {"key": one["key"], "match": {"keyword": one["match"]["value"]}}}
                for one in (where["must"] if where else [])]
        status, reply = self.ask("Points/Search", pb.SearchPoints(
            collection_name=name, vector=vector, limit=limit, filter={"must": must},
            with_payload={"enable": True}))
        return status, reply and [
            (h.id.num, h.score, {key: value.string_value for key, value in h.payload.items()})
            for h in reply.result]


@pytest.fixture
def server(tmp_path):
    with Shoald(tmp_path / "data", args=[
            "--api-key", OPERATOR, "--read-only-api-key", READER, "--cluster-secret",
            "what the processes share", "--audit-log", tmp_path / "audit", "--request-log",
            tmp_path / "requests"]) as started:
        yield started


@pytest.fixture
def connect(c, front, request, tmp_path):
    """Opens handles of the front under test, each with the key that it is given."""
    carrier, encoding = front.split()
    url = f"file://{tmp_path}/embedded"
    has_keys = carrier != "embedded"
    if has_keys:
        server = request.getfixturevalue("server")
        url = f"http://{server.http}" if carrier != "nng" else server.nng.replace("tcp", "shoal")
    with contextlib.ExitStack() as opened:
        def open_handle(key):
            if carrier == "grpc":
                return opened.enter_context(contextlib.closing(GrpcFront(c, url, key, server)))
            kind = JsonFront if encoding == "json" else BinaryFront
            return opened.enter_context(contextlib.closing(kind(c, url, key if has_keys else None)))

        yield open_handle


@pytest.mark.parametrize("front", FRONTS)
def test_results_and_metrics(connect):
    db = connect(OPERATOR)
    assert db.call("PUT", "/collections/notes", SETTINGS) == (OK, True)
    red = {"must": [{"key": "colour", "match": {"value": "red"}}]}
    assert [
        db.upsert("notes", 1, [1, 0], {"colour": "red"}),
        db.upsert("notes", 2, [0, 2], {"colour": "blue"}),
        db.upsert("notes", 3, [1, 2, 3], {}),
        db.upsert("nowhere", 3, [1, 2], {}),
        db.search("notes", [1, 1]),
        db.search("notes", [1, 1], where=red),
        db.search("notes", [1, 1, 1]),
        db.search("notes", [1, 1], limit=51),
        db.search("nowhere", [1, 1]),
    ] == [
        (OK, None), (OK, None), (INVALID, None), (NOT_FOUND, None),
        (OK, [(2, 2, {"colour": "blue"}), (1, 1, {"colour": "red"})]),
        (OK, [(1, 1, {"colour": "red"})]),
        (INVALID, None), (INVALID, None), (NOT_FOUND, None),
    ]
    assert db.counted() == {("PUT", 200): 2, ("PUT", 400): 1, ("PUT", 404): 1,
                            ("POST", 200): 2, ("POST", 400): 2, ("POST", 404): 1}


@pytest.mark.parametrize("front", FRONTS)
def test_the_limits_of_a_collection(connect):
    db = connect(OPERATOR)
    strict = {"enabled": True, "read_rate_limit": 1, "write_rate_limit": 1}
    assert db.call("PUT", "/collections/notes",
                   {**SETTINGS, "shard_number": 1, "strict_mode_config": strict})[0] == OK
    assert [db.upsert("notes", 1, [1, 0], {})[0] for _ in range(2)] == [OK, LIMITED]
    assert [db.search("notes", [1, 0])[0] for _ in range(2)] == [OK, LIMITED]
    assert db.counted() == {("PUT", 200): 1, ("PUT", 429): 1, ("POST", 200): 1, ("POST", 429): 1}


@pytest.mark.parametrize("front", FRONTS)
def test_a_handle_that_acts_for_a_user(connect):
    db = connect(OPERATOR)
    assert db.call("PUT", "/collections/notes", SETTINGS)[0] == OK
    payloads = [{"tenant": "ada", "_readers": ["group:hr"]}, {"tenant": "bob"}, {},
                {"tenant": "ada", "_readers": ["group:board"]}]
    assert db.call("PUT", "/collections/notes/points?wait=true", {"points": [
        {"id": n, "vector": [n, 0], "payload": p} for n, p in enumerate(payloads, 1)]})[0] == OK
    db.act_for("ada", "hr")
    assert db.upsert("notes", 5, [5, 0], {})[0] == OK
    assert db.upsert("notes", 6, [6, 0], {"tenant": "bob"})[0] == DENIED
    assert [hit[0] for hit in db.search("notes", [1, 0])[1]] == [5, 1]
    assert db.search("notes", [1, 0], limit=1)[1] == [(5, 5, {"tenant": "ada"})]
    assert db.call("DELETE", "/collections/notes")[0] == DENIED


@pytest.mark.parametrize("front", [front for front in FRONTS if "grpc" not in front])
def test_reads_obey_readers_expiry_and_strict_mode(connect):
    db = connect(OPERATOR)
    strict = {"enabled": True, "max_query_limit": 50, "search_max_batchsize": 2}
    assert db.call("PUT", "/collections/notes", {**SETTINGS, "strict_mode_config": strict})[0] == OK
    payloads = [{"tenant": "ada", "_readers": ["group:hr"]}, {"tenant": "bob"},
                {"tenant": "ada", "_readers": ["group:board"]},
                {"tenant": "ada", "_expires_at": "2001-01-01T00:00:00Z"}]
    assert [db.upsert("notes", n, [n, 0], p)[0] for n, p in enumerate(payloads, 1)] == [OK] * 4
    assert db.get("notes", 1, 2, 3, 4) == db.scroll("notes") == (OK, [*enumerate(payloads[:3], 1)])
    assert db.batch("notes", [1, 0], [-1, 0]) == (OK, [3, 1])
    assert [db.scroll("notes", 51), db.batch("notes", *[[1, 0]] * 3), db.get("nowhere", 1)] == [
        (INVALID, None), (INVALID, None), (NOT_FOUND, None)]
    told = db.call("GET", "/telemetry?details_level=3")[1]["requests"]["rest"]["responses"]
    assert {route.rpartition("}")[2]: sorted(statuses) for route, statuses in told.items()
            if route.startswith("POST")} == {"/points": ["200", "404"],
                                             "/points/scroll": ["200", "400"],
                                             "/points/query/batch": ["200", "400"]}
    db.act_for("ada", "hr")
    assert db.get("notes", 1, 2, 3, 4) == db.scroll("notes") == (OK, [(1, payloads[0])])
    assert db.batch("notes", [1, 0], [-1, 0]) == (OK, [1, 1])


def logged(path, count):
    def lines():
        found = [json.loads(line) for line in path.read_text().splitlines() if "/points" in line]
        return len(found) >= count and found

    return [(line["who"], line["method"], line["path"], line["status"]) for line in until(lines)]


# The embedded library has neither keys nor logs: its caller is the operator.
@pytest.mark.parametrize("front", OF_SERVERS)
def test_keys_limits_and_log_lines(connect, front, server, tmp_path):
    db = connect(OPERATOR)
    assert db.call("PUT", "/collections/notes", SETTINGS)[0] == OK
    assert db.upsert("notes", 9, [5, 5], {"tenant": "bob"})[0] == OK
    assert db.call("PUT", "/v1/tenants/ada", {"limits": "all=requests:2/h"})[0] == OK
    key = db.call("POST", "/v1/tenants/ada/keys", {"access": "write", "collections": ["notes"]})[1]
    ada, reader, stranger = connect(key["key"]), connect(READER), connect("guessed")
    no_key = DENIED if front == "http json" else NO_KEY  # as libshoal reads the status 401
    assert [
        ada.upsert("notes", 1, [1, 0], {}),
        ada.search("other", [1, 1]),
        ada.search("notes", [1, 1]),
        ada.search("notes", [1, 1]),
        reader.upsert("notes", 2, [1, 0], {}),
        stranger.search("notes", [1, 1]),
    ] == [(OK, None), (DENIED, None), (OK, [(1, 1, {"tenant": "ada"})]), (LIMITED, None),
          (DENIED, None), (no_key, None)]
    who, points = f"ada/{key['id']}", "/collections/notes/points"
    refused = [(who, "POST", "/collections/other/points/search", 403),
               (who, "POST", f"{points}/search", 429), ("reader", "PUT", points, 403),
               ("unknown", "POST", f"{points}/search", 401)]
    assert logged(tmp_path / "audit", 4) == refused
    assert logged(tmp_path / "requests", 7) == [
        ("operator", "PUT", points, 200), (who, "PUT", points, 200), refused[0],
        (who, "POST", f"{points}/search", 200), *refused[1:]]
    assert db.counted() == {("PUT", 200): 2, ("POST", 200): 1, ("POST", 429): 1}


def over_mcp(front, server, key, tool, **arguments):
    """Returns a tool's result, or the word of its refusal."""
    body = message("tools/call", name=tool, arguments=arguments)
    if front == "mcp http":
        status, reply = post(server, body, "/mcp?write=true", {"Authorization": f"Bearer {key}"})
        if status == 401:
            return "no key"
    else:
        command = [BIN / "shoal", "--url", server.nng.replace("tcp", "shoal"), "--key", key]
        done = subprocess.run([*command, "mcp", "--write"], input=json.dumps(body), text=True,
                              capture_output=True, check=True, timeout=scaled(60))
        reply = json.loads(done.stdout)
        if "key" in done.stderr:
            return "no key"
    result = reply["result"]
    return result.get("structuredContent") or result["content"][0]["text"].split(":")[0]


# MCP has tools for documents and none for points.
@pytest.mark.parametrize("front", ["mcp http", "mcp stdio"])
def test_a_tool_has_the_keys_limits_and_log_lines_of_its_operation(front, server, tmp_path):
    def operate(method, path, body=None):
        return server.ok(method, path, body, headers={"api-key": OPERATOR})

    def delete(key, name="notes"):
        return over_mcp(front, server, key, "delete_documents", collection=name, documents=["a"])

    def lines(name):
        found = map(json.loads, (tmp_path / name).read_text().split("\n")[:-1])
        return [(line["who"], line["path"], line["status"]) for line in found
                if "/documents" in line["path"] or line["status"] == 401]

    operate("PUT", "/collections/notes", SETTINGS)
    operate("PUT", "/v1/tenants/ada", {"limits": "all=requests:2/h"})
    key = operate("POST", "/v1/tenants/ada/keys", {"access": "write", "collections": ["notes"]})
    ada = key["key"]
    assert [delete(ada), delete(ada, "other"), delete(ada), delete(ada), delete(READER),
            delete("guessed")] == [{"deleted": 0}, "denied", {"deleted": 0}, "rate_limited",
                                   "denied", "no key"]
    who, path = f"ada/{key['id']}", "/v1/collections/notes/documents/delete"
    refused = [(who, path.replace("notes", "other"), 403), (who, path, 429), ("reader", path, 403),
               ("unknown", "/mcp", 401)]
    until(lambda: len(lines("requests")) == 6 and len(lines("audit")) == 4)
    assert lines("audit") == refused
    assert lines("requests") == [(who, path, 200), refused[0], (who, path, 200), *refused[1:]]
    counted = operate("GET", "/telemetry?details_level=3")["requests"]["rest"]["responses"]
    (deletions,) = [statuses for route, statuses in counted.items() if route.endswith("/delete")]
    assert {status: n["count"] for status, n in deletions.items()} == {"200": 2, "429": 1}
