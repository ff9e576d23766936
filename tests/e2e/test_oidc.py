"""Tokens of an OpenID Connect issuer: what is checked, how claims become rights, and what happens
when the issuer changes its keys or is down. clients/test_sign_on.py has the browser and MCP."""

from __future__ import annotations

import hmac
import json
import pathlib
import signal
import ssl
import subprocess
import time
import uuid
from collections.abc import Iterator
from typing import Any

import pytest
from grpc_calls import Grpc
from issuer import DISCOVERY, Issuer, Key, b64, openssl
from openapi import OpenApi
from shoald import BIN, Shoald, processes, scaled, until

METADATA = "/.well-known/oauth-protected-resource"
KEY = "operators-key"
QUICK = ["--api-key", KEY, "--oidc-grant", "read *", "--oidc-refresh", "100ms"]
ADMIN = {"sub": "root", "realm_access": {"roles": ["admin"]}}
VECTORS = {"vectors": {"size": 1, "distance": "Dot"}}
RULES = ["read wiki,team-* if groups=staff",
         "write wiki if resource_access.shoal.app.roles=CN=Wiki Editors,O=x",
         "manage lab-* if scope=shoal:labs",
         "read news if email=*@example.com",
         "read beta if https://example.com/beta=true",
         "operator if realm_access.roles=admin"]


def ask(server: Shoald, token: str, method: str = "GET", path: str = "/v1/caller",
        body: object = None) -> tuple[int, Any]:
    return server.call(method, path, body, headers={"Authorization": f"Bearer {token}"})


def ok(server: Shoald, token: str, *request: Any) -> Any:
    status, reply = ask(server, token, *request)
    assert status == 200, reply
    return reply.get("result", reply) if isinstance(reply, dict) else reply


def state_of(server: Shoald) -> dict[str, Any]:
    return ok(server, KEY, "GET", "/v1/status")["issuers"][0]


def metric(server: Shoald, name: str, token: str = KEY) -> float:
    return float(ok(server, token, "GET", "/metrics").split(f"\nshoal_oidc_{name} ")[1].split()[0])


def shoal(url: str, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([BIN / "shoal", "--url", url.replace("tcp", "shoal"), *words], text=True,
                          capture_output=True, check=False, timeout=scaled(60))


@pytest.fixture(scope="module")
def issuer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Issuer]:
    folder = tmp_path_factory.mktemp("issuer")
    with Issuer(folder) as running:
        running.keys += [Key(folder / "rsa", 2048), Key(folder / "weak", 1024), Key(folder / "enc")]
        running.keys[-1].jwk["use"] = "enc"
        yield running


@pytest.fixture(scope="module")
def server(issuer: Issuer, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    """It has no operator's key."""
    data = tmp_path_factory.mktemp("oidc") / "data"
    args = [*issuer.args, "--oidc-audience=other", "--oidc-client-id=console",
            "--oidc-groups-claim=groups", "--oidc-groups-claim=realm_access.roles",
            "--audit-log", data.with_suffix(".audit"), *(f"--oidc-grant={rule}" for rule in RULES)]
    with Shoald(data, args=args) as running:
        until(lambda: ask(running, issuer.token())[0] == 200)
        ok(running, issuer.token(**ADMIN), "PUT", "/collections/wiki", VECTORS)
        yield running


# --- tokens ---


def test_tokens_of_both_algorithms_are_verified_once(server: Shoald, issuer: Issuer) -> None:
    admin = issuer.token(**ADMIN)
    before = metric(server, "verifications_total", admin)
    for key in issuer.keys[:2]:
        token = key.sign(issuer.claims(aud=["x", "other"], picture=None))
        assert {ok(server, token)["subject"] for _ in range(5)} == {"ada"}
    assert metric(server, "verifications_total", admin) == before + 2
    assert ok(server, issuer.keys[1].sign(issuer.claims(), kid=...))["name"] == "user:ada"


def test_a_token_that_was_verified_still_expires(server: Shoald, issuer: Issuer) -> None:
    def nearly_expired() -> str:
        token = issuer.token(exp=time.time() - 30 + 0.3)  # Clocks may differ by 30 s.
        return token if ask(server, token)[0] == 200 else ""

    token = until(nearly_expired)
    until(lambda: ask(server, token)[0] == 401)


def test_issuer_audience_and_times_are_checked(server: Shoald, issuer: Issuer) -> None:
    now = time.time()
    for claim, values, word in [
            ("iss", [issuer.url + "/", ...], "issuer"),
            ("aud", ["console", "shoal other", "", ["shoa"], [], ...], "audience"),
            ("exp", [now - 60, ..., None, "soon"], "exp"), ("nbf", [now + 900], "not good yet"),
            ("iat", [now + 900], "not good yet"), ("events", [{}], "event")]:
        for value in values:
            status, reply = ask(server, issuer.token(**{claim: value}))
            assert status == 401 and word in str(reply), (claim, value, reply)


def test_only_the_issuers_signature_counts(server: Shoald, issuer: Issuer,
                                           tmp_path: pathlib.Path) -> None:
    ec, rsa, weak, for_encryption = issuer.keys
    claims = issuer.claims(**ADMIN)
    wrong = [Key(tmp_path / "first").sign(claims), ec.sign(claims, kid="rsa"),
             ec.sign(claims, alg="RS256"), rsa.sign(claims, alg="PS256"),
             rsa.sign(claims, crit=["x"]), ec.sign(claims, alg="none").rpartition(".")[0] + ".",
             weak.sign(claims, kid=...), for_encryption.sign(claims, kid=...)]
    for key in (ec, rsa):
        good = key.sign(issuer.claims())
        ok(server, good)
        head, body, signature = good.split(".")
        wrong += [f"{head}.{b64(json.dumps(claims).encode())}.{signature}", good[:-4],
                  f"{head}.{body}.", f"{head}.{body}.{'A' * len(signature)}"]
    text = rsa.sign(claims, alg="HS256").rpartition(".")[0]
    wrong += [f"{text}.{b64(hmac.digest(secret, text.encode(), 'sha256'))}"
              for secret in (b"", openssl("pkey", "-in", rsa.file, "-pubout"))]
    assert [ask(server, token)[0] for token in wrong] == [401] * len(wrong)


def test_every_front_takes_1000_groups_and_no_stranger(server: Shoald, issuer: Issuer) -> None:
    server.process.send_signal(signal.SIGHUP)
    until(lambda: server.times_logged("options were read again"))
    assert not server.times_logged("waits for the next start")
    token = issuer.token(groups=[*(str(uuid.uuid4()) for _ in range(999)), "staff"])
    assert len(ok(server, token)["readers"]) == 1001
    tool = {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
            "params": {"name": "list_collections"}}
    for request in [("POST", "/collections/wiki/points/query", {"query": [1]}),
                    ("GET", "/v1/models"), ("GET", "/api/tags"), ("POST", "/mcp", tool)]:
        assert [ask(server, key, *request)[0] for key in (token, "", "x")] == [200, 401, 401]
    for url in (server.nng, f"http://{server.http}"):
        assert "wiki" in shoal(url, "--key", token, "collection", "list").stdout
        assert "API key" in shoal(url, "collection", "list").stderr
    for key, status in ((token, "OK"), (None, "UNAUTHENTICATED")):
        db = Grpc(server, key)
        assert db.call("Collections/List")[0] == status
        db.close()


# --- claims ---


def test_claims_give_groups_and_rights(server: Shoald, issuer: Issuer) -> None:
    token = issuer.token(groups="staff", realm_access={"roles": ["/sales"]},
                         resource_access={"shoal.app": {"roles": ["CN=Wiki Editors,O=x"]}},
                         scope="openid shoal:labs", email="ada@example.com", email_verified=True,
                         **{"https://example.com/beta": True})
    caller = ok(server, token)
    assert set(caller["readers"]) == {"user:ada", "group:staff", "group:/sales"}
    assert [f"{g['access']} {g['collections']}" for g in caller["grants"]] == [
        "manage lab-*", "write wiki", "read wiki", "read team-*", "read news", "read beta"]
    upsert = ("PUT", "/collections/wiki/points", {"points": [{"id": 1, "vector": [1]}]})
    for request in (upsert, ("PUT", "/collections/lab-1", VECTORS)):
        assert [ask(server, key, *request)[0] for key in (issuer.token(), token)] == [403, 200]
    assert ask(server, token, "GET", "/v1/tenants")[0] == 403


def test_a_token_that_cannot_be_mapped_is_told_why(server: Shoald, issuer: Issuer) -> None:
    for claims, words in [
            ({"access": "m", "readers": ["group:staff"]}, "user:eve has no rights"),
            ({"groups": ["staffers", "no staff"], "roles": ["admin"]}, "no rights"),
            ({"email": "eve@example.com", "email_verified": False}, "no rights"),
            ({"groups": ["staff", *map(str, range(1000))]}, "1001 groups, and at most 1000"),
            ({"groups": ["staff", 7]}, "no list of texts"),
            ({"_claim_names": {"groups": "src1"}}, "out of the token"),
            ({"sub": ...}, "is missing"), ({"sub": "e" * 181}, "1 to 180 bytes")]:
        token = issuer.token(**{"sub": "eve", "groups": ..., **claims})
        status, reply = ask(server, token, "GET", "/v1/models")
        assert status == 403 and words in str(reply), reply
    lines = map(json.loads, server.data.with_suffix(".audit").read_text().splitlines())
    assert {("user:root", 200), ("user:eve", 403)} <= {(n["who"], n["status"]) for n in lines}


def test_a_person_has_a_tenant_and_a_budget(issuer: Issuer, tmp_path: pathlib.Path) -> None:
    args = [*issuer.args, "--api-key", KEY, "--oidc-tenant-claim=org.id", "--oidc-grant=write a",
            "--oidc-grant=read b all-points", "--oidc-user-claim=email",
            "--oidc-limits=calls=requests:3/24h", "--public-url=https://shoal.example.com/"]
    ada, bob, cy = (issuer.token(email=name, org={"id": org})
                    for name, org in (("ada@x", "north"), ("bob@x", "north"), ("cy@x", "south")))
    with Shoald(tmp_path / "data", args=args) as server:
        def count(token: str) -> tuple[int, Any]:
            return ask(server, token, "POST", "/collections/a/points/count", {})

        until(lambda: state_of(server)["keys"])
        ok(server, KEY, "PUT", "/collections/a", VECTORS)
        for tenant in ("north", "south"):
            ok(server, KEY, "PUT", f"/v1/tenants/{tenant}")
        assert [g["all_points"] for g in ok(server, ada)["grants"]] == [False, True]
        ok(server, ada, "PUT", "/collections/a/points?wait=true",
           {"points": [{"id": 1, "vector": [1]}]})
        assert [count(ada)[0] for _ in range(3)] == [200, 200, 429]
        assert [count(token)[1]["result"]["count"] for token in (bob, cy)] == [1, 0]
        assert "north/user:ada@x" in str(ok(server, KEY, "GET", "/v1/limits"))
        ok(server, KEY, "DELETE", "/v1/tenants/south")
        assert [count(token)[0] for token in (cy, issuer.token(email="dan@x"))] == [403, 403]
        assert server.ok("GET", f"{METADATA}/mcp")["resource"] == "https://shoal.example.com/mcp"


def test_a_person_without_a_tenant_reads_no_tenant(issuer: Issuer, tmp_path: pathlib.Path) -> None:
    args = [*issuer.args, "--api-key", KEY, "--oidc-grant=read a",
            "--oidc-grant=write a all-points if sub=auditor"]
    points = [{"id": 1, "vector": [1]}, {"id": 2, "vector": [1], "payload": {"tenant": "north"}}]
    with Shoald(tmp_path / "data", args=args) as server:
        until(lambda: state_of(server)["keys"])
        ok(server, KEY, "PUT", "/collections/a", VECTORS)
        ok(server, KEY, "PUT", "/collections/a/points?wait=true", {"points": points})
        assert [ok(server, issuer.token(sub=name), "POST", "/collections/a/points/count", {})
                for name in ("ada", "auditor")] == [{"count": 1}, {"count": 2}]


def test_a_cluster_takes_tokens_beside_its_own_jwts(issuer: Issuer, tmp_path: pathlib.Path) -> None:
    text = issuer.keys[0].sign({}, alg="HS256").rpartition(".")[0]
    own = f"{text}.{b64(hmac.digest(KEY.encode(), text.encode(), 'sha256'))}"
    ada, bob = issuer.token(), issuer.token(sub="bob")
    with processes(tmp_path, 2, *issuer.args, *QUICK, "--cluster-secret", "s" * 16,
                   "--limits=calls=requests:2/24h") as (a, b):
        until(lambda: ask(a, ada)[0] == ask(b, ada)[0] == 200)
        assert ok(b, own)["role"] == "operator"
        until(lambda: ask(b, ada, "GET", "/collections")[0] == 429)
        until(lambda: ask(b, bob, "GET", "/collections")[0] == 200)  # Each has a budget.


# --- the way to the issuer ---


@pytest.mark.parametrize("target, path", [("/mcp?collection=wiki", "/mcp"), ("/v1/responses", "")])
def test_a_refusal_leads_to_the_issuer(server: Shoald, issuer: Issuer, target: str,
                                       path: str) -> None:
    fields: dict[str, str] = {}
    for key, error in (("", ""), ("x", 'error="invalid_token", ')):
        assert server.call("POST", target, {}, headers={"api-key": key}, fields=fields)[0] == 401
        assert fields["WWW-Authenticate"] == (
            f'Bearer {error}resource_metadata="http://{server.http}{METADATA}{path}"')
    metadata = server.ok("GET", METADATA + path, fields=fields)
    assert metadata["resource"] == f"http://{server.http}{path}"
    assert metadata["authorization_servers"] == [issuer.url]
    api = OpenApi(server, headers={"api-key": issuer.token()})
    assert not api.reply_faults(f"GET {METADATA}{path}", 200, fields, metadata)
    server.call("POST", target, {}, headers={"Host": 'a",b="c'}, fields=fields)
    assert fields["WWW-Authenticate"] == "Bearer"


def test_the_console_may_call_only_the_server(server: Shoald) -> None:
    fields: dict[str, str] = {}
    server.ok("GET", "/dashboard", fields=fields)
    others, sources = fields["Content-Security-Policy"].split("connect-src")
    assert set(sources.split()) == {"'self'"} and "http" not in others


# --- the issuer's keys ---


def test_an_unknown_key_is_fetched_early_but_not_often(tmp_path: pathlib.Path) -> None:
    began = time.monotonic()
    with Issuer(tmp_path) as issuer, Shoald(
            tmp_path / "data", args=[*issuer.args, "--oidc-refresh=30m"]) as server:
        old = issuer.token()
        until(lambda: ask(server, old)[0] == 403)  # It is valid, but no rule gives a right.
        issuer.answering.clear()
        issuer.keys = [Key(tmp_path / "second")]
        new = issuer.token()
        unknown = [issuer.keys[0].sign(issuer.claims(), kid=str(i)) for i in range(10)]
        assert {ask(server, token)[0] for token in (*unknown, new)} == {503}
        until(lambda: issuer.asked.count(DISCOVERY) > 1)
        assert ask(server, old)[0] == 403  # No request waits for the fetch.
        issuer.answering.set()
        until(lambda: ask(server, new)[0] == 403)
        assert ask(server, old)[0] == 401
        until(lambda: {ask(server, token)[0] for token in unknown} == {401})
        assert issuer.asked.count("/keys") <= 1 + (time.monotonic() - began) / 5


def test_a_faulty_issuer_leaves_the_keys_as_they_were(tmp_path: pathlib.Path) -> None:
    with Issuer(tmp_path) as issuer, Shoald(tmp_path / "data", args=issuer.args + QUICK) as server:
        token, usual = issuer.token(), issuer.discovery()
        until(lambda: metric(server, "up") == 1)
        for path, reply, words in [
                (DISCOVERY, (500, ""), "HTTP 500"),
                (DISCOVERY, (200, {**usual, "issuer": "another"}), 'calls itself "another"'),
                (DISCOVERY, (200, {**usual, "jwks_uri": f"file://{tmp_path}/k"}), "jwks_uri is no"),
                ("/keys", (302, f"{issuer.url}/moved"), "HTTP 302"),
                ("/keys", (200, "x" * 2**20), "more than 1 MiB"),
                ("/keys", (200, {"keys": [{}] * 65}), "more than 64 keys"),
                ("/keys", (200, []), "no list of keys")]:
            issuer.replies = {path: reply}
            until(lambda words=words: words in state_of(server).get("trouble", ""))
            assert (state_of(server)["state"], ask(server, token)[0]) == ("stale", 200)
        assert [metric(server, name) for name in ("up", "keys", "verifications_total")] == [0, 1, 1]
        assert "stale" in shoal(server.nng, "--key", KEY, "status").stdout
        issuer.replies = {"/keys": (200, {"keys": [7, {**issuer.keys[0].jwk, "x": "AQAB"}]})}
        until(lambda: state_of(server)["state"] == "down")
        assert ask(server, token)[0] == 401


def test_an_issuer_that_stays_down_lets_nobody_in(tmp_path: pathlib.Path) -> None:
    with Issuer(tmp_path) as issuer:
        token = issuer.token()
        issuer.replies = down = {DISCOVERY: (503, "")}
        with Shoald(tmp_path / "data", args=[*issuer.args, *QUICK, "--oidc-trust=500ms"]) as server:
            assert [ask(server, key)[0] for key in (token, "", KEY)] == [503, 401, 200]
            issuer.replies = {}
            until(lambda: ask(server, token)[0] == 200)
            issuer.replies = down
            until(lambda: state_of(server)["state"] == "down" and ask(server, token)[0] == 503)
            assert "last_success" in state_of(server)


def test_the_issuers_certificate_is_checked(tmp_path: pathlib.Path) -> None:
    cert, key = tmp_path / "cert.pem", tmp_path / "key.pem"
    openssl("req", "-x509", "-key", Key(key).file, "-subj", "/CN=issuer", "-out", cert,
            "-addext", "subjectAltName=IP:127.0.0.1")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(cert, key)
    with Issuer(tmp_path, tls) as issuer:
        args = [*issuer.args, "--api-key", KEY]
        with Shoald(tmp_path / "data", args=args) as server:
            until(lambda: "certificate" in state_of(server)["trouble"])
        with Shoald(tmp_path / "data", args=args, env={"REQUESTS_CA_BUNDLE": str(cert)}) as server:
            until(lambda: state_of(server)["state"] == "up")


def test_wrong_options_are_refused(server: Shoald, issuer: Issuer, tmp_path: pathlib.Path) -> None:
    rules = ("read", "operator wiki", "rw a", "read a groups=x", "read a if groups", "read a if",
             "read if groups=x", "private-stores a", "read a if groups=")
    # These addresses lead to the test's own issuer, but are not the usual names of loopback.
    plain = [issuer.url.replace("127.0.0.1", host) for host in ("0.0.0.0", "localhost:1@127.0.0.1")]
    for args, words in [
            (issuer.args[:2], "needs both"), (["--oidc-grant=read *"], "needs both"),
            *((["--oidc-issuer", url, "--oidc-audience=a"], "give an HTTPS") for url in plain),
            ([*issuer.args, "--roles=gateway", "--join", server.nng], "cannot know each other"),
            ([*issuer.args, "--oidc-client-secret=s"], "needs --oidc-client-id"),
            ([*issuer.args, "--oidc-trust=1m"], "at least twice"),
            ([*issuer.args, "--oidc-tenant-claim=t", "--oidc-grant=manage a"], "all-points"),
            *(([*issuer.args, "--oidc-grant", rule], f'"{rule}": write') for rule in rules)]:
        done = subprocess.run(Shoald(tmp_path / "data", args=args).command, capture_output=True,
                              text=True, check=False, timeout=scaled(30))
        assert done.returncode != 0 and words in done.stderr, (args, done.stderr)
