"""Every port, credential and operation. The operations come from GET /v1/operations, and the
messages between processes from the sources, so a new one is tested without a change here."""

import contextlib
import pathlib
import random
import re

import pytest
from grpc_calls import METHODS, READS, REQUESTS, C, Grpc
from issuer import Issuer
from links import Linked, bridged, may_link
from recorder import Recorder
from shoald import Shoald, acting, scaled, until
from test_access import token

from wire import KINDS, Requester, floats, frame, search

ROOT = pathlib.Path(__file__).parents[2]
KEY, READER, PREVIOUS = "the-operators-key", "the-readers-key", "the-previous-key"
BUSY, UNSUPPORTED, DENIED, NO_KEY = 6, 11, 16, 21  # enum shoal_err
OUTCOMES = {401: "no key", NO_KEY: "no key", "UNAUTHENTICATED": "no key",
            403: "denied", DENIED: "denied", "PERMISSION_DENIED": "denied"}
LAST_KIND_OF_CLIENTS = 19
VECTORS = {"vectors": {"size": 3, "distance": "Dot"}}
NO_CREDENTIALS = {
    "none": "", "wrong": "guessed", "previous": PREVIOUS, "a user alone": acting("", user="ada"),
    "a wrong key of a tenant": "shoal_ada_00000000_" + "0" * 64,
    "a token of the read-only key": token({}, READER), "a token of no key": token({}, ""),
    "a token with readers alone": token({"readers": ["user:bob"]}, KEY),
    "a token with odd readers alone": token({"readers": ["bob"]}, KEY)}
OWN_POINTS = {"none", "read", "write"}
ALL_POINTS = OWN_POINTS | {"read_collection"}


def internal_kinds():
    kinds = re.findall(r"^    WIRE_\w+ = (\d+)", (ROOT / "wire/frame.h").read_text(), re.MULTILINE)
    return [kind for kind in map(int, kinds) if kind > LAST_KIND_OF_CLIENTS]


def internal_calls():
    """The name of every struct rpc."""
    text = "".join(path.read_text() for module in ("query", "server", "models", "rag")
                   for path in sorted((ROOT / module).rglob("*.[ch]")))
    macros = dict(re.findall(r'^#define (\w+) ("[^"]*")$', text, re.MULTILINE))
    return sorted({macros.get(name, name).strip('"')
                   for body in re.findall(r"struct rpc \w+(?:\[\w*\])? = (.*?);", text, re.DOTALL)
                   for name in re.findall(r'\.name = ("[^"]*"|\w+)', body)})


class Ports:
    """A client of both ports. Each request returns "no key", "denied" or "admitted"."""

    def __init__(self, server):
        self.server = server
        self.nng = Requester(server.nng, scaled(60))
        self.grpc = Grpc(server)

    def close(self):
        self.nng.close()
        self.grpc.close()

    def send(self, kind, fields, raw=b""):
        status, head = self.nng.ask(frame(KINDS[kind], fields, raw))
        assert status != BUSY, "it was neither admitted nor refused"
        if kind == "stream_open" and status == 0:
            self.cancel(head)
        return OUTCOMES.get(status, "admitted")

    def cancel(self, head):
        """Frees the place of a stream. The head is a MessagePack list of its id."""
        stream = int.from_bytes(head[2:], "big")
        assert self.nng.ask(frame(KINDS["stream_cancel"], [stream, 0, 0]))[0] == 0

    def operate(self, operation, key):
        """Returns the outcomes of all carriers. The names do not exist, and the body is no JSON."""
        method, path = operation["method"], re.sub(r"\{\w+\}", "absent", operation["path"])
        if operation["name"] == "put_file":  # It takes any body, and would make the collection.
            path = path.replace("absent", "present", 1)
        body = "" if method == "GET" else "["
        status = self.server.call(method, path, body, headers={"api-key": key})[0]
        return {OUTCOMES.get(status, "admitted"),
                *(self.send(kind, [f"{method} {path}", body, "", key])
                  for kind in ("call", "stream_open"))}

    def search(self, key):
        fields, raw = search(collection="absent", spaces=0)
        return self.send("search", [*fields, False, 0, "", key], raw)

    def upsert(self, key):
        return self.send("upsert", ["absent", random.randbytes(16), True, [["", 0, 3]], [1], ["{}"],
                                    [1], "", key], floats(1, 2, 3))

    def over_grpc(self, call, key):
        request = REQUESTS[call].replace(C, 'collection_name: "absent"')
        status = self.grpc.call(call, request, metadata=[("api-key", key)])[0]
        assert status != "UNAVAILABLE", self.grpc.details
        return OUTCOMES.get(status, "admitted")

    def assert_no_key(self, operations, key):
        for operation in operations:
            expected = "admitted" if operation["right"] == "none" else "no key"
            assert self.operate(operation, key) == {expected}, operation["name"]
        assert (self.search(key), self.upsert(key)) == ("no key", "no key")
        for call in METHODS:
            expected = "admitted" if call == "Qdrant/HealthCheck" else "no key"
            assert self.over_grpc(call, key) == expected, call

    def internal(self, key=""):
        """Returns the status of each message that processes send to each other."""
        calls = {(kind, name): frame(KINDS[kind], [name, "[", "", key])
                 for name in (*internal_calls(), "generate") for kind in ("call", "stream_open")}
        others = {kind: frame(kind, [16, 1, 1]) for kind in internal_kinds()}
        return {what: self.nng.ask(message)[0] for what, message in {**calls, **others}.items()}


def new_key(server, headers, **rights):
    server.call("PUT", "/v1/tenants/ada", headers=headers)
    return server.ok("POST", "/v1/tenants/ada/keys", rights, headers=headers)["key"]


@pytest.fixture(scope="module")
def keyed(tmp_path_factory):
    args = ["--api-key", KEY, "--read-only-api-key", READER, "--previous-api-key", PREVIOUS]
    with (Shoald(tmp_path_factory.mktemp("gate") / "data", args=args) as server,
          contextlib.closing(Ports(server)) as ports):
        server.ok("PUT", "/v1/collections/present", {"embedder": "none"}, headers={"api-key": KEY})
        yield ports


@pytest.fixture(scope="module")
def operations(keyed):
    return keyed.server.ok("GET", "/v1/operations", headers={"api-key": KEY})["operations"]


def test_only_probes_and_the_sign_in_need_no_credential(operations):
    public = {op["path"].split("/")[1] for op in operations if op["right"] == "none"}
    assert public <= {"", "healthz", "livez", "readyz", "dashboard", ".well-known", "v1"}
    assert all("sign-in" in op["path"] for op in operations
               if op["right"] == "none" and op["path"].startswith("/v1/"))


@pytest.mark.parametrize("name", NO_CREDENTIALS)
def test_what_is_no_credential_opens_nothing(keyed, operations, name):
    keyed.assert_no_key(operations, NO_CREDENTIALS[name])


@pytest.mark.parametrize(("made", "rights"), [
    ({"access": "read"}, OWN_POINTS - {"write"}),
    ({"access": "write"}, OWN_POINTS),
    ({"access": "write", "all_points": True}, ALL_POINTS),
    ({"access": "manage", "all_points": True}, ALL_POINTS | {"index", "manage"}),
    (acting(KEY, user="ada"), OWN_POINTS),
    (token({"access": [{"collection": "absent", "access": "r"}]}, KEY), ALL_POINTS - {"write"}),
    (token({"sub": "ada"}, KEY), None),
    (KEY, None),
], ids=["read", "write", "all points", "manage", "user", "token", "token of all", "operator"])
def test_a_credential_has_its_rights_on_every_port(keyed, operations, made, rights):
    key = made if isinstance(made, str) else new_key(keyed.server, {"api-key": KEY}, **made)

    def expected(right):
        return "admitted" if rights is None or right in rights else "denied"

    assert {op["name"]: found for op in operations
            if (found := keyed.operate(op, key)) != {expected(op["right"])}} == {}
    assert (keyed.search(key), keyed.upsert(key)) == (expected("read"), expected("write"))
    for call in METHODS:
        if call.startswith("Points/"):
            right = ("read" if call in READS else "index" if call.endswith("FieldIndex")
                     else "manage" if call.endswith("VectorName") else "write")
            assert keyed.over_grpc(call, key) == expected(right), call


@pytest.mark.parametrize("key", [READER, token({"access": "r"}, KEY)], ids=["key", "token"])
def test_a_reader_changes_nothing_on_any_port(keyed, operations, key):
    for operation in operations:
        outcomes = keyed.operate(operation, key)
        assert len(outcomes) == 1, operation["name"]
        if operation["method"] == "GET" and operation["right"] in ALL_POINTS:
            assert outcomes == {"admitted"}, operation["name"]
        elif operation["method"] in ("PUT", "PATCH", "DELETE") or operation["right"] == "write":
            assert outcomes == {"denied"}, operation["name"]
    assert (keyed.search(key), keyed.upsert(key)) == ("admitted", "denied")
    for call in METHODS:
        if call.startswith("Points/"):
            assert keyed.over_grpc(call, key) == ("admitted" if call in READS else "denied"), call


def test_the_sources_name_the_internal_messages(tmp_path):
    """A server without a credential knows them, so that a refusal by another one has a meaning."""
    with Shoald(tmp_path / "data") as server, contextlib.closing(Ports(server)) as ports:
        statuses = ports.internal()
    assert DENIED not in statuses.values()
    rows = (ROOT / "server/front/nng/front_calls.c").read_text().count("OWNER_") // 2
    assert len(internal_calls()) > rows and len(internal_kinds()) > 15
    assert {"catalog.propose", "shard.verify", "generator.register"} <= set(internal_calls())


@pytest.mark.parametrize("key", ["", READER, KEY])
def test_no_client_sends_an_internal_message(keyed, key):
    assert set(keyed.internal(key).values()) == {DENIED}


@pytest.mark.parametrize("credential", ["read-only key", "issuer", "secret and key"])
def test_any_credential_closes_every_port(tmp_path, operations, credential):
    with Issuer(tmp_path) as issuer:
        args = {"read-only key": ["--read-only-api-key", READER], "issuer": issuer.args,
                "secret and key": ["--api-key", KEY, "--cluster-secret", "s" * 16]}[credential]
        with (Shoald(tmp_path / "data", args=args) as server,
              contextlib.closing(Ports(server)) as ports):
            ports.assert_no_key(operations, "")
            assert set(ports.internal().values()) == {DENIED}


@pytest.mark.parametrize("role", ["node", "generator"])
def test_a_node_and_a_worker_serve_no_client(tmp_path, operations, role):
    """They have one port, and no gateway behind it."""
    args = ["--api-key", KEY]
    with (Shoald(tmp_path / "a", args=args) as a,
          Shoald(tmp_path / "b", roles=role, join=a.nng, args=args, kinds=["embedder"]) as b,
          contextlib.closing(Ports(b)) as ports):
        assert b.http in ("off", None)
        assert set(ports.internal().values()) == set(ports.internal(KEY).values()) == {DENIED}
        assert {ports.nng.ask(frame(KINDS[kind], [f"{op['method']} {op['path']}", ""]))[0]
                for op in operations for kind in ("call", "stream_open")} == {
                    DENIED if role == "generator" else UNSUPPORTED}
        ports.nng.prove(KEY)
        assert ports.nng.ask(frame(KINDS["call"], ["shard.info", "["]))[0] != DENIED


needs_network = pytest.mark.skipif(not may_link(), reason="no network namespace may be made")


@needs_network
def test_keys_of_tenants_close_the_ports_to_other_machines(tmp_path, operations):
    """The test is on a node's machine, or on a third one. The threads of gRPC stay in the test's
    own namespace, so they reach the third machine through a relay. The cluster stays whole."""
    with (bridged(2) as (outside, places), Recorder() as relay,
          Linked(0, places[0], places[0], tmp_path / "a") as a,
          Linked(1, places[1], places[1], tmp_path / "b", roles="gateway,node", join=a.nng) as b,
          relay.leading_to(a.nng, outside.entered)):
        a.ok("PUT", "/collections/notes", VECTORS)
        remote = Linked(0, places[0], outside, tmp_path / "unused")
        remote.http, remote.nng = a.http, relay.url
        with contextlib.closing(Ports(remote)) as ports:
            assert ports.search("") == ports.over_grpc("Collections/List", "") == "admitted"
            key = new_key(a, {})
            for none in ("", "any text", acting("", tenant="ada")):
                ports.assert_no_key(operations, none)
            assert set(ports.internal().values()) == {DENIED}
            assert {ports.search(key), ports.upsert(key),
                    ports.over_grpc("Collections/List", key)} == {"admitted"}
        page = {"api-key": key, "Origin": "https://app.example"}
        assert remote.call("GET", "/collections", headers=page)[0] == 200
        with places[0].entered(), contextlib.closing(Requester(a.nng, scaled(60))) as local:
            assert local.ask(frame(KINDS["call"], ["GET /v1/tenants", ""]))[0] == 0
        for node in (a, b):
            node.stop()
            node.start()
            until(lambda node=node: node.call("PUT", "/collections/notes/points?wait=true", {
                "points": [{"id": 1, "vector": [1, 2, 3]}]})[0] == 200, [a, b])


def test_a_proxy_on_this_machine_speaks_for_another(tmp_path):
    with Shoald(tmp_path / "data") as server:
        def statuses():
            return [server.call("GET", "/collections", headers=fields)[0] for fields in (
                {}, {"X-Forwarded-For": "192.0.2.1"}, {"Forwarded": "for=192.0.2.1"},
                {"X-Real-IP": "192.0.2.1"})]

        assert statuses() == [200, 200, 200, 200]
        new_key(server, {})
        assert statuses() == [200, 401, 401, 401]
