"""Keys of tenants on real processes: over HTTP and over NNG, at whichever gateway of a cluster."""

import base64
import contextlib
import hashlib
import hmac
import json
import os
import re
import subprocess
import time
from collections.abc import Iterator
from typing import Any

import pytest
from shoald import BIN, Shoald, processes, scaled, until

from wire import KINDS, Requester, frame

OPERATOR = {"api-key": "operators-key"}
SECRET = "what the processes share"
DENIED, NO_KEY = 16, 21  # enum shoal_err
VECTORS = {"vectors": {"size": 2, "distance": "Dot"}}
POINTS = {"points": [{"id": 1, "vector": [1, 2], "payload": {"a": "b"}}]}
SEARCH = {"query": [1, 0]}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Shoald]]:
    with processes(tmp_path_factory.mktemp("access"), 2, "--api-key", OPERATOR["api-key"],
                   "--cluster-secret", SECRET) as two:
        for name in ("notes", "notes2", "secret"):
            two[0].ok("PUT", f"/collections/{name}", VECTORS, headers=OPERATOR)
            two[0].ok("PUT", f"/collections/{name}/points?wait=true", POINTS, headers=OPERATOR)
        two[0].ok("PUT", "/v1/tenants/ada", headers=OPERATOR)
        yield two


def new_key(server: Shoald, **wanted: Any) -> dict[str, Any]:
    made: dict[str, Any] = server.ok("POST", "/v1/tenants/ada/keys", {"all_points": True, **wanted},
                                     headers=OPERATOR)
    return made


def ask(server: Shoald, key: str, method: str, path: str, body: object = None) -> tuple[int, Any]:
    status, answer = server.call(method, path, body, headers={"api-key": key})
    return status, answer


def shoal(url: str, key: str, *words: str) -> tuple[int, str]:
    done = subprocess.run([BIN / "shoal", "--url", url, "--key", key, *words], text=True,
                          capture_output=True, check=False, timeout=scaled(60))
    return done.returncode, done.stdout + done.stderr


def test_a_key_opens_its_collections_at_every_gateway(cluster: list[Shoald]) -> None:
    key = new_key(cluster[0], access="read", collections=["notes*"])["key"]
    for server in cluster:
        assert ask(server, key, "POST", "/collections/notes/points/query", SEARCH)[0] == 200
        listed = ask(server, key, "GET", "/collections")[1]["result"]["collections"]
        assert listed == [{"name": "notes"}, {"name": "notes2"}]
        # Whether it is there or not, the answer is the same.
        refusals = [ask(server, key, "POST", f"/collections/{name}/points/query", SEARCH)
                    for name in ("secret", "absent")]
        assert [status for status, _ in refusals] == [403, 403]
        texts = [answer["status"]["error"].replace("absent", "secret") for _, answer in refusals]
        assert texts[0] == texts[1]
        # Nor does a collection lead to another one.
        lookup = {"query": 1, "lookup_from": {"collection": "secret"}}
        assert ask(server, key, "POST", "/collections/notes/points/query", lookup)[0] == 403
        assert ask(server, key, "PUT", "/collections/notes/points", POINTS)[0] == 403
        assert ask(server, key, "DELETE", "/collections/notes")[0] == 403
        assert ask(server, key, "GET", "/metrics")[0] == 403
        assert ask(server, key, "GET", "/v1/tenants")[0] == 403


def test_the_nng_port_knows_keys(cluster: list[Shoald]) -> None:
    url = cluster[1].nng.replace("tcp://", "shoal://")
    reads = new_key(cluster[0], access="read", collections=["notes"])["key"]
    code, said = shoal(url, reads, "--vector", "1,0", "search", "notes")
    assert code == 0 and "a" in said, said
    for words, reason in ((("--vector", "1,0", "search", "secret"), "not for the collection"),
                          (("collection", "info", "secret"), "not for the collection"),
                          (("collection", "delete", "notes"), "this key is for reading"),
                          (("status",), "for the operator")):
        code, said = shoal(url, reads, *words)
        assert code == 1 and reason in said, said
    assert shoal(url, OPERATOR["api-key"], "status")[0] == 0
    assert shoal(url, OPERATOR["api-key"], "limits")[1].startswith("Nobody has used")
    completed = subprocess.run([BIN / "shoal", "complete", "search", ""], text=True, check=True,
                               capture_output=True, timeout=scaled(60),
                               env={**os.environ, "SHOALC_URL": url, "SHOALC_KEY": reads})
    assert completed.stdout.split() == ["notes"]
    for wrong in ("nobody's", reads[:-1] + "x"):
        code, said = shoal(url, wrong, "--vector", "1,0", "search", "notes")
        assert code == 1 and "Invalid API key" in said, said


def test_the_nng_port_is_closed_to_strangers(cluster: list[Shoald]) -> None:
    """The two processes know each other by their secret: they have been a cluster all the time."""
    stranger = Requester(cluster[0].nng, scaled(30))

    def status(kind: str, fields: list[object]) -> int:
        code: int = stranger.ask(frame(KINDS[kind], fields))[0]
        return code

    assert status("call", ["GET /collections", ""]) == NO_KEY
    assert status("call", ["GET /", ""]) == 0
    assert status("call", ["GET /collections", "", "", OPERATOR["api-key"]]) == 0
    for op in ("catalog.watch", "catalog.propose", "shard.info", "generator.register", "read"):
        assert status("call", [op, '{"epoch": 0}', "", OPERATOR["api-key"]]) == DENIED
    assert status("stream_open", ["generate", '{"prompt": "a"}']) == DENIED
    for kind in KINDS:
        if kind.startswith(("shard", "embed")):
            assert status(kind, [16, 1, 1]) == DENIED, kind
    for kind in ("upsert", "search"):
        assert status(kind, ["notes"]) != 0


def test_two_keys_live_while_one_replaces_the_other(cluster: list[Shoald]) -> None:
    def statuses(*keys: str) -> list[int]:
        return [cluster[0].call("GET", "/collections/notes", headers={"api-key": k})[0]
                for k in keys]

    first = new_key(cluster[0])
    path = f"/v1/tenants/ada/keys/{first['id']}"
    second = cluster[0].ok("POST", f"{path}/rotate", headers=OPERATOR)["key"]
    assert statuses(first["key"], second) == [200, 200]
    third = cluster[0].ok("POST", f"{path}/rotate", {"grace_s": 0}, headers=OPERATOR)["key"]
    assert statuses(first["key"], second, third) == [401, 401, 200]
    cluster[0].ok("DELETE", path, headers=OPERATOR)
    assert statuses(third) == [401]


def token(claims: dict[str, Any], secret: str = OPERATOR["api-key"], **header: str) -> str:
    """As PyJWT writes it, which Qdrant's users take."""
    def part(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).rstrip(b"=").decode()

    signed = ".".join(part(json.dumps(d).encode())
                      for d in ({"alg": "HS256", "typ": "JWT", **header}, claims))
    return f"{signed}.{part(hmac.digest(secret.encode(), signed.encode(), hashlib.sha256))}"


def test_a_jwt_opens_what_it_names(cluster: list[Shoald]) -> None:
    def statuses(claims: dict[str, Any]) -> list[int]:
        jwt = token(claims)
        return [ask(cluster[1], jwt, method, path, body)[0] for method, path, body in (
            ("GET", "/collections", None), ("POST", "/collections/notes/points/query", SEARCH),
            ("PUT", "/collections/notes/points", POINTS),
            ("POST", "/collections/secret/points/query", SEARCH), ("DELETE", "/issues", None))]

    assert statuses({}) == statuses({"access": "m", "exp": time.time() + 9}) == [200] * 5
    assert statuses({"access": "r"}) == [200, 200, 403, 200, 403]
    notes = {"collection": "notes", "access": "rw"}
    assert statuses({"access": [notes]}) == [200, 200, 200, 403, 403]
    assert statuses({"access": [{**notes, "access": "r"}]}) == [200, 200, 403, 403, 403]
    assert statuses({"access": []}) == [200, 403, 403, 403, 403]
    assert statuses({"access": [{"collection": "*", "access": "r"}]})[1] == 403  # that is a name
    there = {"collection": "secret", "matches": [{"key": "a", "value": "b"}]}
    assert statuses({"value_exists": there}) == [200] * 5
    gone = {**there, "matches": [{"key": "a", "value": "c"}]}
    assert statuses({"value_exists": gone}) == [401] * 5


def test_a_jwt_with_rw_makes_payload_indexes(cluster: list[Shoald]) -> None:
    index = {"field_name": "a", "field_schema": "keyword"}
    for grant, status in (({"access": "r"}, 403), ({"access": "prw"}, 403),
                          ({"access": "rw", "payload": {"a": "b"}}, 403), ({"access": "rw"}, 200)):
        jwt = token({"access": [{"collection": "notes2", **grant}]})
        assert ask(cluster[0], jwt, "PUT", "/collections/notes2/index", index)[0] == status
        assert ask(cluster[0], jwt, "DELETE", "/collections/notes2/index/a")[0] == status
        assert ask(cluster[0], jwt, "DELETE", "/collections/notes2")[0] == 403


def test_a_jwt_confines_to_payloads(cluster: list[Shoald]) -> None:
    scope = {"collection": "notes", "access": "rw", "payload": {"user": 42, "team": "red"}}
    jwt = token({"access": [scope]})
    point = {"id": 42, "vector": [1, 2], "payload": {"x": 1}}
    assert ask(cluster[0], jwt, "PUT", "/collections/notes/points?wait=true",
               {"points": [point]})[0] == 200
    found = ask(cluster[0], jwt, "POST", "/collections/notes/points/scroll", {})[1]["result"]
    assert [p["payload"] for p in found["points"]] == [{"user": 42, "team": "red", "x": 1}]
    point["payload"] = {"user": 43}
    assert ask(cluster[0], jwt, "PUT", "/collections/notes/points", {"points": [point]})[0] == 403


def test_a_jwt_header_may_be_printed_with_any_white_space(cluster: list[Shoald]) -> None:
    def part(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).rstrip(b"=").decode()

    # The server knows a JWT by the brace with which it begins, so it refuses the last one.
    for header, status in ((b'{\n  "alg": "HS256"\n}', 200), (b'{\t"alg": "HS256"}', 200),
                           (b' {"alg": "HS256"}', 401)):
        signed = f"{part(header)}.{part(b'{}')}"
        signature = hmac.digest(OPERATOR["api-key"].encode(), signed.encode(), hashlib.sha256)
        assert ask(cluster[0], f"{signed}.{part(signature)}", "GET", "/collections")[0] == status


def test_a_jwt_that_nobody_signed_opens_nothing(cluster: list[Shoald]) -> None:
    good = token({})
    head, claims, signature = good.split(".")
    none = base64.urlsafe_b64encode(b'{"alg":"none"}').rstrip(b"=").decode()
    wrong = [token({}, "another secret"), token({}, alg="none"), token({}, alg="HS512"),
             token({}, crit="x"), f"{none}.{claims}.", f"{head}.{claims}.", f"{head}.{claims}",
             f"{head}.{claims}.{signature[:-2]}", f"{good}.", f"{head}.e30x.{signature}",
             token({"exp": time.time() - 60}), token({"nbf": time.time() + 60}),
             token({"exp": "soon"}), token({"access": "all"}), token({"access": [{}]}),
             token({"access": [{"collection": "notes", "access": "r", "payload": {"a.b": 1}}]}),
             token({"x": "y" * 50000})]
    assert ask(cluster[0], good, "GET", "/collections")[0] == 200
    statuses = {ask(cluster[0], jwt, "GET", "/collections")[0] for jwt in wrong}
    assert statuses <= {401, 431}, statuses


def test_a_jwt_with_a_null_or_odd_claim_opens_nothing(cluster: list[Shoald]) -> None:
    grant = {"collection": "notes", "access": "r", "payload": {"a": "b"}}
    match = {"key": "a", "value": "b"}
    exists = {"collection": "notes", "matches": [match]}
    good = {"sub": "eve", "exp": time.time() + 600, "nbf": 0, "iat": 1.5, "iss": "us", "jti": "1",
            "aud": ["shoal"], "access": [grant], "value_exists": exists, "ours": {"x": None}}
    odd = [{name: None} for name in good]
    odd += [{name: value} for name in good if name != "ours" for value in (True, {}, [7])]
    odd += [{name: 7} for name in ("sub", "iss", "jti", "aud", "access", "value_exists")]
    odd += [{name: ""} for name in ("sub", "exp", "nbf", "iat", "access", "value_exists")]
    odd += [{"sub": "ada\0"}, {"access": [None]}, {"access": [{**grant, "payload": {"a": None}}]},
            {"access": [{"collection": "notes", "access": "r", "paylod": {"a": "b"}}]},
            {"value_exists": {**exists, "matches": {"0": match}}}]
    for value in (None, [], {}, 1.5):
        odd += [{"access": [{**grant, name: value}]} for name in grant]
        odd += [{"value_exists": {**exists, name: value}} for name in exists]
        odd += [{"value_exists": {**exists, "matches": [{**match, name: value}]}} for name in match]
    assert ask(cluster[0], token(good), "GET", "/collections")[0] == 200
    for change in odd:
        status, text = ask(cluster[0], token({**good, **change}), "GET", "/collections")
        assert status == 401 and next(iter(change)) in text, change
    assert ask(cluster[0], token({"access": "r", Twin("access"): "m"}), "GET", "/collections") == (
        401, "the JWT has a name twice")


class Twin(str):
    """A second key of a dict with the same text."""

    __hash__ = object.__hash__


def test_a_tenant_has_its_own_limits(cluster: list[Shoald]) -> None:
    cluster[0].ok("PUT", "/v1/tenants/eve", {"limits": "req=requests:1/h"}, headers=OPERATOR)
    keys = [cluster[0].ok("POST", "/v1/tenants/eve/keys", {"all_points": True},
                          headers=OPERATOR)["key"] for _ in range(2)]
    statuses = [cluster[0].call("POST", "/collections/notes/points/count", {},
                                headers={"api-key": key})[0] for key in keys]
    assert statuses == [200, 429]
    uses = shoal(f"http://{cluster[0].http}", OPERATOR["api-key"], "limits")
    assert re.search(r"^eve +req +1 +1 +requests", uses[1], re.MULTILINE), uses


def test_gateways_keep_a_limit_together(cluster: list[Shoald]) -> None:
    cluster[0].ok("PUT", "/v1/tenants/gus", {"limits": "req=requests:6/h"}, headers=OPERATOR)
    key = cluster[0].ok("POST", "/v1/tenants/gus/keys", {"all_points": True},
                        headers=OPERATOR)["key"]
    deadline = time.monotonic() + scaled(10)
    while ask(cluster[1], key, "GET", "/v1/models")[0] == 401:  # it hears of the key in a moment
        assert time.monotonic() < deadline
    statuses = [ask(cluster[n % 2], key, "POST", "/collections/notes/points/count", {})[0]
                for n in range(12)]
    # An answer that comes late costs what it lends.
    assert set(statuses) == {200, 429} and statuses.count(200) <= 6, statuses


def key_of(server: Shoald, tenant: str, key_limits: str = "", **wanted: object) -> str:
    server.ok("PUT", f"/v1/tenants/{tenant}", wanted, headers=OPERATOR)
    made = server.ok("POST", f"/v1/tenants/{tenant}/keys", {"limits": key_limits}, headers=OPERATOR)
    return str(made["key"])


def test_parent_tenant_and_key_all_have_to_agree(cluster: list[Shoald]) -> None:
    cluster[0].ok("PUT", "/v1/tenants/firm", {"limits": "all=requests:4/h"}, headers=OPERATOR)
    keys = (key_of(cluster[0], "ida", "one=requests:1/h", parent="firm"),
            key_of(cluster[0], "jon", parent="firm", limits="two=requests:2/h"),
            key_of(cluster[0], "kim", parent="firm"))
    for key, passing, rule in zip(keys, (1, 2, 1), ("one", "two", "all"), strict=True):
        answers = [ask(cluster[0], key, "GET", "/collections") for _ in range(passing + 1)]
        assert [status for status, _ in answers] == [200] * passing + [429], answers
        assert f'{rule}"' in answers[-1][1]["status"]["error"]


def test_every_gateway_tells_who_uses_what(cluster: list[Shoald]) -> None:
    """Also one that the tenant has never asked."""
    key = key_of(cluster[0], "lea", limits="r=requests:10/h; d=requests:50/day; t=tokens:9/h")
    for _ in range(3):
        assert ask(cluster[0], key, "GET", "/collections")[0] == 200

    def has_settled() -> bool:
        """For a moment a gateway may hold two leases."""
        uses = cluster[0].ok("GET", "/v1/tenants/lea/limits", headers=OPERATOR)
        return all(use["remaining"] >= 6 for use in uses)

    until(has_settled, cluster)
    for server in cluster:
        uses = server.ok("GET", "/v1/tenants/lea/limits", headers=OPERATOR)
        left = {(use["who"], use["limit"]["name"]): use["remaining"] for use in uses}
        assert left.keys() == {("lea", "r"), ("lea", "d")}, uses
        assert left["lea", "r"] in (6, 7) and left["lea", "d"] >= 47, uses  # one may be lent


def test_no_budget_waits_for_a_node_that_is_known_to_be_silent(cluster: list[Shoald]) -> None:
    """Half of them are its own. The first of these waits for a fifth of a second, no other."""
    with cluster[1].standing_still():
        begin = time.monotonic()
        for n in range(60):
            asked = {"key": f"quiet-{n}", "limits": "a=requests:2/h"}
            assert cluster[0].ok("POST", "/v1/limits/check", asked, headers=OPERATOR)["allowed"]
        assert time.monotonic() - begin < scaled(3)


def test_limits_go_on_without_their_owner(cluster: list[Shoald]) -> None:
    """Of so many budgets some belong to the node that dies."""
    cluster[1].kill()
    for n in range(8):
        asked = {"key": f"customer-{n}", "limits": "a=requests:100/s"}
        deadline = time.monotonic() + scaled(5)
        while not cluster[0].ok("POST", "/v1/limits/check", asked, headers=OPERATOR)["allowed"]:
            assert time.monotonic() < deadline
    cluster[1].start()


def test_a_gateway_that_knows_no_tenants_yet_calls_no_key_invalid(cluster: list[Shoald]) -> None:
    key = new_key(cluster[0])["key"]
    cluster[1].kill()
    with cluster[0].standing_still():
        cluster[1].start(wait=False)
        deadline = time.monotonic() + scaled(30)
        status = None
        while status is None:
            assert time.monotonic() < deadline
            with contextlib.suppress(ConnectionRefusedError):
                status = ask(cluster[1], key, "GET", "/collections")[0]
    cluster[1].wait_ready()
    assert status == 503


def test_no_key_is_logged_or_told_twice(cluster: list[Shoald]) -> None:
    secret = new_key(cluster[0])["key"].rsplit("_", 1)[1]
    told = [cluster[0].call("GET", path, headers=OPERATOR)[1]
            for path in ("/v1/tenants", "/v1/tenants/ada", "/metrics", "/telemetry")]
    assert secret not in str(told) and not re.search(r'"(sum|former)"', str(told))
    for server in cluster:
        assert secret not in server.data.with_suffix(".log").read_text(errors="replace")
