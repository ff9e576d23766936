"""Two tenants share a collection and have the same vectors. One asks every route for what is the
other's: by names, ids, cursors and filters, over HTTP, NNG and gRPC. No answer has a byte of it,
and none of it changes, also while nodes fail. SHOAL_TEST_SEED repeats a run; SHOAL_TEST_ROUNDS
sends 5,000 requests each. The one that asks has a key, or a backend acts for it."""

from __future__ import annotations

import copy
import http.client
import json
import os
import pathlib
import random
import re
import time
from collections.abc import Iterator
from typing import Any

import grpc_calls
import pytest
from every_route import COLLECTION, FIELDS, POINTS, REQUESTS, requests_of
from mcp_messages import call_tool, message, post
from mutate import mutated, unchanged
from shoald import ALL_ROLES, Shoald, acting, processes, scaled, until

from wire import KINDS, Requester, frame

SEED = int(os.environ["SHOAL_TEST_SEED"])
ROUNDS = int(os.environ.get("SHOAL_TEST_ROUNDS", "0"))
OPERATOR = {"api-key": "operators-key"}
CANARY = "canary"  # in all that is the other's; no request has it
NUMBER = 987654000  # the same, for numbers
IDS = [f"b0b00000-0000-4000-8000-{i:012}" for i in range(1, 16)]
POINT_ROUTES = [name for name in REQUESTS if re.search("{c}(/points|/facet|$)", name)]
NAMES = ["bobs", "victim", "bobs-alias"]
WAYS = ["own key", "backend"]


def backend_for(server: Shoald, tenant: str, collections: list[str]) -> str:
    """Its own key may do everything to all points of these collections."""
    server.ok("PUT", "/v1/tenants/backend", headers=OPERATOR)
    rights = {"access": "manage", "all_points": True, "collections": collections}
    key = server.ok("POST", "/v1/tenants/backend/keys", rights, headers=OPERATOR)["key"]
    return str(acting(key, tenant=tenant))


def points_of_other() -> list[dict[str, Any]]:
    made = []
    for name, point in zip(IDS, copy.deepcopy(POINTS), strict=True):
        payload = point["payload"]
        payload.update(k=f"{CANARY}{payload['k']}", i=NUMBER + payload["i"],
                       t=f"{payload['t']} {CANARY}", o={"a": [{"b": CANARY}]}, only=CANARY)
        made.append({**point, "id": name})
    return made


class Tenants:
    def __init__(self, server: Shoald, replicas: int = 1, way: str = "own key") -> None:
        self.server = server
        self.requests = requests_of(self.operate("GET", "/v1/operations")["operations"])
        for name in ("victim", "bobs"):
            self.operate("PUT", f"/collections/{name}",
                         {**COLLECTION, "replication_factor": replicas})
            for field, schema in {**FIELDS, "tenant": "keyword"}.items():
                self.operate("PUT", f"/collections/{name}/index?wait=true",
                             {"field_name": field, "field_schema": schema})
        self.operate("POST", "/collections/aliases", {"actions": [
            {"create_alias": {"collection_name": "bobs", "alias_name": "bobs-alias"}}]})
        self.ada = (backend_for(server, "ada", ["victim"]) if way == "backend"
                    else self.key("ada", ["victim"]))
        self.bob = self.key("bob", ["victim", "bobs*"])
        for name in ("victim", "bobs"):
            self.write(self.bob, name, points_of_other())
        self.renew()
        self.before = self.state()
        host, port = server.http.rsplit(":", 1)
        self.http = http.client.HTTPConnection(host, int(port), timeout=scaled(30))
        self.nng = Requester(server.nng, scaled(30))

    def operate(self, method: str, path: str, body: object = None) -> Any:
        return self.server.ok(method, path, body, headers=OPERATOR)

    def key(self, tenant: str, collections: list[str]) -> str:
        self.operate("PUT", f"/v1/tenants/{tenant}")
        made: str = self.operate("POST", f"/v1/tenants/{tenant}/keys",
                                 {"collections": collections})["key"]
        return made

    def insist(self, key: str, method: str, path: str, body: object) -> None:
        """Repeats what a node that is away may keep from being done."""
        deadline = time.monotonic() + scaled(60)
        while True:
            status, answer = self.server.call(method, path, body, headers={"api-key": key})
            if status == 200:
                return
            assert status in (408, 500, 503) and time.monotonic() < deadline, f"{status} {answer}"

    def write(self, key: str, name: str, points: list[dict[str, Any]]) -> None:
        self.insist(key, "PUT", f"/collections/{name}/points?wait=true", {"points": points})

    def renew(self) -> None:
        """Ada's points, of which her requests leave little."""
        self.insist(self.ada, "POST", "/collections/victim/points/delete?wait=true", {"filter": {}})
        self.write(self.ada, "victim", POINTS)

    def state(self) -> str:
        pages = [self.server.ok("POST", f"/collections/{name}/points/scroll",
                                {"limit": 100, "with_vector": True}, headers={"api-key": self.bob})
                 for name in ("victim", "bobs")]
        return json.dumps(pages)

    def ask(self, method: str, target: str, body: bytes | None) -> tuple[int, str]:
        fields = {"api-key": self.ada, "Content-Type": "application/json"}
        try:
            self.http.request(method, target, body, fields)
        except (BrokenPipeError, ConnectionResetError):  # a server may end a connection
            self.http.close()
            self.http.request(method, target, body, fields)
        answer = self.http.getresponse()
        return answer.status, f"{answer.getheaders()} {answer.read().decode(errors='replace')}"

    def ask_nng(self, method: str, target: str, body: bytes | None) -> tuple[int, str]:
        fields = [f"{method} {target}", (body or b"").decode(errors="replace"), "", self.ada]
        status, head = self.nng.ask(frame(KINDS["call"], fields))
        return status, head.decode(errors="replace")


@pytest.fixture(scope="module", params=WAYS)
def tenants(request: pytest.FixtureRequest,
            tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tenants]:
    data = tmp_path_factory.mktemp("isolation") / "data"
    args = ["--api-key", OPERATOR["api-key"], "--log-level", "error"]
    with Shoald(data, args=args) as server:
        yield Tenants(server, way=request.param)


def reach(r: random.Random, text: str) -> str:
    """Names, ids and values of the other in the place of some of the request's own."""
    def change(found: re.Match[str]) -> str:
        return json.dumps(r.choice(IDS)) if r.random() < 0.2 else found[0]

    text = re.sub(r"(?<=[\[:,])\d+(?=[\],}])", change, text)
    text = re.sub(r'"victim"', lambda m: json.dumps(r.choice(NAMES)), text)
    if r.random() < 0.2:
        wanted = r.choice(['{"key":"tenant","match":{"value":"bob"}}',
                           '{"must_not":[{"key":"tenant","match":{"value":"ada"}}]}',
                           f'{{"has_id":{json.dumps(IDS)}}}', '{"is_empty":{"key":"x"}}'])
        text = re.sub(r'"(must|should)":\[', rf'"\1":[{wanted},', text)
    return text


def random_request(r: random.Random, requests: dict[str, Any]) -> tuple[str, str, bytes | None]:
    name = r.choice(POINT_ROUTES if r.random() < 0.8 else list(requests))
    target, *bodies = requests[name]
    body = r.choice(bodies)
    target = re.sub(r"(?<=/collections/)victim",
                    lambda m: m[0] if r.random() < 0.8 else r.choice(NAMES), target)
    target = re.sub(r"(?<=/points/)\d+", lambda m: r.choice([m[0], *IDS]), target)
    text = None if body is None else mutated(r, body) if r.random() < 0.3 else unchanged(body)
    return name.split(" ")[0], target, text and reach(r, text).encode("utf-8", "surrogatepass")


def foreign(said: str, asked: str) -> list[str]:
    """What an answer has of the other and no request brought: what ada guesses, she can store."""
    return [word for word in (CANARY, str(NUMBER)[:-3], *IDS, *NAMES[::2])
            if word in said and word not in asked]


def reach_at_random(tenants: Tenants, count: int, others: list[Shoald]) -> None:
    """One of the other nodes is away at any time, from the first requests on."""
    print(f"SHOAL_TEST_SEED={SEED}")
    r = random.Random(SEED)
    answered: dict[bool, int] = {True: 0, False: 0}
    asked = ""
    for i in range(count):
        if others and i % 100 == 0:
            if i > 0:
                others[0].start()
                others.reverse()
            others[0].kill()
        if i % 50 == 0:
            tenants.renew()
            asked = ""
        method, target, body = random_request(r, tenants.requests)
        over_nng = r.random() < 0.3
        ask = tenants.ask_nng if over_nng else tenants.ask
        status, said = ask(method, target, body)
        request = f"{method} {target} {(body or b'').decode(errors='replace')}"
        asked += request
        assert not foreign(said, asked), f"{i}: {request}\n{status} {said[:3000]}"
        answered[over_nng] += status in (0, 200)
    assert tenants.state() == tenants.before
    # Many of them were understood, and looked for something.
    assert sum(answered.values()) > count / 20 and all(answered.values()), answered


def test_no_route_shows_or_changes_what_is_anothers(tenants: Tenants) -> None:
    reach_at_random(tenants, 700, [])


def reach_over_grpc(r: random.Random, text: str) -> str:
    """As `reach`, in the text of a message."""
    text = re.sub(r"num: \d+", lambda m: f'uuid: "{r.choice(IDS)}"' if r.random() < 0.2 else m[0],
                  text)
    text = re.sub(r'"victim"', lambda m: f'"{r.choice(NAMES)}"' if r.random() < 0.15 else m[0],
                  text)
    bobs = 'field { key: "tenant" match { keyword: "bob" } }'
    wanted = r.choice(["", f"should {{ {bobs} }}", f"must {{ {bobs} }}"])
    return text.replace(grpc_calls.FILTER, r.choice([grpc_calls.FILTER, f"filter {{ {wanted} }}"]))


def test_nor_does_any_call_of_grpc(tenants: Tenants) -> None:
    r = random.Random(SEED)
    ada = grpc_calls.Grpc(tenants.server, tenants.ada)
    answered = set()
    for turn in range(100 * ROUNDS or 6):
        tenants.renew()
        for call, text in grpc_calls.REQUESTS.items():
            asked = reach_over_grpc(r, text) if turn > 0 else text
            status, reply = ada.call(call, asked)
            said = f"{ada.details} {ada.trailers} {reply}"
            assert not foreign(said, asked), f"{call} {asked}\n{status} {said[:3000]}"
            if status == "OK":
                answered.add(call)
    ada.close()
    assert tenants.state() == tenants.before
    assert answered >= {*grpc_calls.READS, "Points/Upsert", "Points/Delete", "Collections/Get"}


def test_nor_does_any_while_nodes_fail(tmp_path: pathlib.Path) -> None:
    with processes(tmp_path, 3, "--api-key", OPERATOR["api-key"], "--log-level", "error") as nodes:
        reach_at_random(Tenants(nodes[0], replicas=3), 5000 * ROUNDS or 300, nodes[1:])


def test_a_tenant_has_all_of_its_own(tenants: Tenants) -> None:
    tenants.renew()
    headers = {"api-key": tenants.ada}

    def ask(path: str, body: object) -> Any:
        return tenants.server.ok("POST", f"/collections/victim/points{path}", body, headers=headers)

    assert ask("/count", {"exact": True})["count"] == len(POINTS)
    found = ask("/query", {"query": [1, 2, 3], "limit": 100, "with_payload": True})["points"]
    assert sorted(p["id"] for p in found) == [p["id"] for p in POINTS]
    assert {p["payload"]["tenant"] for p in found} == {"ada"}
    assert tenants.server.ok("GET", "/collections/victim", headers=headers)["points_count"] == 15
    # The words of others count nowhere: scores are those of a collection without them.
    tenants.operate("PUT", "/collections/alone", COLLECTION)
    tenants.operate("PUT", "/collections/alone/index?wait=true",
                    {"field_name": "t", "field_schema": FIELDS["t"]})
    tenants.operate("PUT", "/collections/alone/points?wait=true", {"points": POINTS})
    for query in ({"query": {"text": "quick 3"}, "using": "t"},
                  {"query": {"indices": [3, 77], "values": [1, 2]}, "using": "s"}):
        alone = tenants.operate("POST", "/collections/alone/points/query", query)
        scores = [[p["score"] for p in found["points"]] for found in (ask("/query", query), alone)]
        assert scores[0] == scores[1] != []


def test_what_would_take_or_give_a_point_is_refused(tenants: Tenants) -> None:
    def status(method: str, path: str, body: object) -> int:
        code: int = tenants.server.call(method, f"/collections/victim/{path}", body,
                                        headers={"api-key": tenants.ada})[0]
        return code

    tenants.renew()
    vector = {"": [1, 2, 3]}
    assert status("PUT", "points", {"points": [{"id": IDS[0], "vector": vector}]}) == 409
    for payload in ({"tenant": "bob"}, {"tenant": None}, {"tenant": ["ada", "bob"]}):
        point = {"id": 1, "vector": vector, "payload": payload}
        assert status("PUT", "points", {"points": [point]}) == 403
        for method in ("POST", "PUT"):
            assert status(method, "points/payload", {"payload": payload, "points": [1]}) == 403
    for path in ("tenant", '"tenant"', "tenant[]", "tenant.x"):
        assert status("POST", "points/payload/delete", {"keys": [path], "points": [1]}) == 403
    assert status("POST", "points/payload", {"payload": {"a": 1}, "key": "tenant",
                                             "points": [1]}) == 403
    assert status("POST", "points/payload/clear?wait=true", {"points": [1]}) == 200
    assert status("PUT", "index", {"field_name": "x", "field_schema": "keyword"}) == 403
    kept = tenants.server.ok("GET", "/collections/victim/points/1",
                             headers={"api-key": tenants.ada})
    assert kept["payload"] == {"tenant": "ada"}
    assert tenants.state() == tenants.before


@pytest.mark.parametrize("way", WAYS)
def test_no_tool_of_mcp_shows_or_changes_what_is_anothers(tmp_path: pathlib.Path, way: str) -> None:
    with Shoald(tmp_path / "data", roles=ALL_ROLES, kinds=["embedder"],
                args=["--api-key", OPERATOR["api-key"]]) as server:
        until(lambda: server.ok("GET", "/v1/status", headers=OPERATOR)["models"], [server])
        keys = {}
        for name in ("victim", "bobs"):
            server.ok("PUT", f"/v1/collections/{name}", {}, headers=OPERATOR)
        for tenant, names in (("ada", ["victim"]), ("bob", ["victim", "bobs"])):
            server.ok("PUT", f"/v1/tenants/{tenant}", headers=OPERATOR)
            keys[tenant] = server.ok("POST", f"/v1/tenants/{tenant}/keys", {"collections": names},
                                     headers=OPERATOR)["key"]
        if way == "backend":
            keys = {"ada": backend_for(server, "ada", ["victim"]),
                    "bob": acting(OPERATOR["api-key"], tenant="bob")}

        def use(tenant: str, tool: str, **arguments: object) -> Any:
            return call_tool(server, tool, arguments, "/mcp?write=true", {"api-key": keys[tenant]})

        def of_bob() -> list[Any]:
            return [use("bob", "get_document", collection=name, document="code")["content"]
                    for name in ("victim", "bobs")]

        for name in ("victim", "bobs"):
            use("bob", "put_documents", collection=name,
                documents=[{"id": id, "title": CANARY, "text": f"The code of the gate is {CANARY}."}
                           for id in ("code", CANARY)])
        before = of_bob()
        assert all(CANARY in str(one) for one in before)
        bobs = {"should": [{"key": "tenant", "match": {"value": "bob"}}]}
        calls = [("list_documents", {}), ("list_documents", {"filter": bobs}),
                 ("get_document", {"document": "code"}), ("search", {"text": "code of the gate"}),
                 ("search", {"text": "gate", "filter": bobs}),
                 ("grep", {"pattern": "gate"}), ("grep", {"pattern": "gate", "filter": bobs}),
                 ("outline", {"document": "code"}), ("read", {"document": "code"}),
                 ("list", {"filter": bobs}), ("list", {"glob": "*"}), ("status", {}),
                 ("tables", {"filter": bobs}), ("sql", {"query": "SELECT 1"}),
                 ("ask", {"question": "What is the code of the gate?"}),
                 ("delete_documents", {"documents": ["code"]}),
                 ("put_documents", {"documents": [{"id": "code", "text": "The gate is open."}]})]
        offered = post(server, message("tools/list"), "/mcp?write=true", OPERATOR)[1]["result"]
        assert {t["name"] for t in offered["tools"]} == {"list_collections", *dict(calls)}
        for name in ("victim", "bobs"):
            for tool, arguments in calls:
                result = use("ada", tool, collection=name, **arguments)
                assert CANARY not in str(result), (name, tool)
                assert result["isError"] == (name == "bobs" or "document" in arguments), result
        assert use("ada", "list_collections")["structuredContent"] == {
            "collections": [{"name": "victim"}]}
        assert "is open" in str(use("ada", "search", collection="victim", text="gate"))
        assert of_bob() == before
