"""The console's sign-in as its script does it, and private vector stores. The issuers of the manual
are mocks here. clients/test_sign_on.py has the browser and a real issuer."""

from __future__ import annotations

import base64
import concurrent.futures
import hashlib
import pathlib
import re
import secrets
import shlex
import time
import urllib.parse
from collections.abc import Iterator
from typing import Any

import pytest
from issuer import Issuer, Key, b64
from openapi import OpenApi
from provider import Provider
from shoald import Shoald, until
from test_oidc import KEY, METADATA, VECTORS, ask, ok, state_of

MANUAL = pathlib.Path(__file__).parents[2] / "docs/single-sign-on.md"
SIGN_IN, SIGN_OUT = "/.well-known/shoal/sign-in", "/.well-known/shoal/sign-out"
HOME = "https://shoal.example.com/dashboard"
SECRET = "a secret: 100% +~"
STAFF = ["--api-key", KEY, "--oidc-client-id=console", "--oidc-grant=read * if groups=staff"]


def nonce_of(verifier: str) -> str:
    return hashlib.sha256(verifier.encode()).hexdigest()


def sign_in(server: Shoald, issuer: Issuer, nonce: str = "") -> tuple[int, Any, dict[str, str]]:
    """Returns the status, the result or error, and what each request of the session repeats."""
    verifier = secrets.token_urlsafe(32)
    issuer.nonce = nonce or nonce_of(verifier)
    tab = {"code_verifier": verifier, "redirect_uri": HOME}
    code = b64(hashlib.sha256(verifier.encode()).digest())
    status, reply = server.call("POST", SIGN_IN, {**tab, "code": code})
    return status, reply["result"] if status == 200 else reply["status"]["error"], tab


def renew(server: Shoald, session: dict[str, str], tab: dict[str, str]) -> Any:
    return server.ok("POST", SIGN_IN, {**tab, "refresh_token": session["refresh_token"],
                                       "id_token": session["id_token"]})


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Shoald, Issuer]]:
    folder = tmp_path_factory.mktemp("sign-in")
    with Issuer(folder) as issuer, Shoald(folder / "data", args=issuer.args + STAFF) as server:
        until(lambda: ask(server, issuer.token())[0] == 200)
        yield server, issuer


@pytest.fixture
def server(running: tuple[Shoald, Issuer]) -> Shoald:
    return running[0]


@pytest.fixture
def issuer(running: tuple[Shoald, Issuer]) -> Issuer:
    issuer = running[1]
    issuer.client, issuer.replies, issuer.people = "console", {}, {"ada": ["staff"]}
    return issuer


def test_a_session_begins_is_renewed_and_ends(server: Shoald, issuer: Issuer,
                                              tmp_path: pathlib.Path) -> None:
    status, first, tab = sign_in(server, issuer)
    assert status == 200 and 0 < first["expires_in"] <= 3600
    assert issuer.fields["/token"]["Origin"] == "https://shoal.example.com"
    assert "Authorization" not in issuer.fields["/token"]
    issuer.people = {"ada": ["staff", "CN=Sales,DC=acme"]}
    last = renew(server, renew(server, first, tab), tab)
    with Shoald(tmp_path / "another", args=issuer.args + STAFF) as another:
        until(lambda: ask(another, first["key"])[0] == 200)
        assert "group:CN=Sales,DC=acme" in ok(another, last["key"])["readers"]
    fields: dict[str, str] = {}
    status, reply = server.call("POST", SIGN_OUT, {"refresh_token": last["refresh_token"],
                                                   "redirect_uri": HOME}, fields=fields)
    assert reply["result"] is True
    api = OpenApi(server, headers={"api-key": KEY})
    assert not api.reply_faults(f"POST {SIGN_OUT}", status, fields, reply)
    status, reply = server.call("POST", SIGN_IN, {**tab, "refresh_token": last["refresh_token"]})
    assert status == 403 and "the issuer says invalid_grant" in str(reply)


def test_an_id_token_needs_the_consoles_client_and_nonce(server: Shoald, issuer: Issuer,
                                                         tmp_path: pathlib.Path) -> None:
    def token(**changes: object) -> str:
        return issuer.token(**{"aud": "console", "nonce": nonce_of("v"), **changes})

    old, renewed = token(exp=time.time() - 99), token(nonce=...)
    forged = Key(tmp_path / "first").sign(issuer.claims(aud="console", nonce=nonce_of("v")))
    for key in (f"{token()}~v", f"{token(aud=['api', 'console'], azp='console')}~v",
                f"{renewed}~v~{old}", f"{token()}~v~{old}"):
        assert ok(server, key)["name"] == "user:ada"
    for key, words in [
            (token(), "audience"), (f"{token()}~", "audience"), (f"{token()}~w", "nonce"),
            (f"{token()}~{nonce_of('v')}", "nonce"), (f"{renewed}~v", "nonce"),
            (f"{old}~v", "expired"), (f"{forged}~v", "no key"),
            *((f"{token(**claims)}~v", "client-id") for claims in (
                {"aud": "shoal"}, {"aud": ["console", "wiki"]}, {"azp": "wiki"})),
            (f"{token(iss='x')}~v", "issuer"), (f"{token(events={})}~v", "event"),
            (f"{issuer.keys[0].sign(issuer.claims(), alg='HS256')}~v", "RS256 or ES256"),
            (f"{renewed}~w~{old}", "nonce"), (f"{renewed}~v~{renewed}", "nonce"),
            (f"{token(nonce='another')}~v~{old}", "nonce"), (f"{renewed}~v~{forged}", "no key"),
            (f"{renewed}~v~{token(aud='wiki')}", "client-id"), (f"{renewed}~v~x", "person"),
            (f"{token(aud='wiki', nonce=...)}~v~{old}", "client-id"),
            (f"{token(sub='bob', nonce=...)}~v~{old}", "person"),
            (f"{token(nonce=..., exp=1)}~v~{token()}", "expired")]:
        status, reply = ask(server, key)
        assert status == 401 and words in reply["error"]["message"], (key, reply)


def test_a_refused_sign_in_gives_no_token_and_says_why(server: Shoald, issuer: Issuer) -> None:
    status, said, _ = sign_in(server, issuer, nonce="of another tab")
    assert status == 403 and "nonce" in said
    issuer.client = "wiki"
    status, said, _ = sign_in(server, issuer)
    assert status == 403 and f'iss: "{issuer.url}", aud: "wiki", groups: ["staff"]' in said
    until(lambda: server.times_logged("not for --oidc-client-id"))
    wrong = {"access_token": issuer.token(), "id_token": issuer.token(aud="console", nonce="x")}
    for reply, expected, words in [
            ((200, wrong), 403, "nonce"), ((200, {"access_token": "x"}), 403, "`openid`"),
            ((200, []), 403, "`openid`"), ((502, "down"), 503, "HTTP 502"),
            ((302, f"{issuer.url}/moved"), 503, "HTTP 302"),
            ((401, {"error": "invalid_client", "error_description": "No."}), 403, "client: No.")]:
        issuer.replies = {"/token": reply}
        status, said, _ = sign_in(server, issuer)
        assert status == expected and words in said, said
    for verifier, expected in (("", 400), ("a~b", 400), ("v" * 200_000, 413)):
        body = {"code": "c", "code_verifier": verifier, "redirect_uri": HOME}
        assert server.call("POST", SIGN_IN, body)[0] == expected


def test_a_refusal_names_issuer_audience_and_groups(server: Shoald, issuer: Issuer) -> None:
    for claims, status, words in [
            ({"iss": "https://x", "aud": ["a", "b"]}, 401,
             'iss: "https://x", aud: ["a","b"], groups: ["staff"]'),
            ({"aud": ..., "groups": ...}, 401, "aud: none, groups: none"),
            ({"groups": ["guests"]}, 403, 'aud: "shoal", groups: ["guests"]'),
            ({"groups": ["é" * 99] * 9}, 403, 'groups: ["éé')]:
        got, reply = ask(server, issuer.token(**claims))
        assert got == status and words in reply["error"]["message"]


def test_an_access_token_for_shoal_stays_the_key(server: Shoald, issuer: Issuer) -> None:
    issuer.client = ""
    assert ok(server, sign_in(server, issuer)[1]["key"])["name"] == "user:ada"


def test_few_threads_wait_for_the_issuer(server: Shoald, issuer: Issuer) -> None:
    body = {"code": "c", "code_verifier": "v", "redirect_uri": HOME}

    def is_turned_away() -> bool:
        turned_away = "too many sign-ins" in str(server.call("POST", SIGN_IN, body))
        if turned_away:
            issuer.answering.set()
        return issuer.answering.is_set()

    issuer.answering.clear()
    with concurrent.futures.ThreadPoolExecutor(9) as pool:
        assert all(pool.map(until, [is_turned_away] * 9))


# --- the issuers of the manual ---


class Vendor(Issuer):
    """It wants the secret, and its tokens have the forms that the issuer of this name publishes."""

    def __init__(self, folder: pathlib.Path, name: str, path: str, key: Key) -> None:
        super().__init__(folder)
        self.name, self.path, self.keys, self.scopes = name, path.rstrip("/"), [key], [""]
        self.unpublished = Key(folder / "unpublished")
        self.base, self.url = self.url, self.url + path

    def discovery(self) -> dict[str, str]:
        ends = {"jwks_uri": "keys", "token_endpoint": "token"}
        return {"issuer": self.url, **{name: f"{self.base}/{end}" for name, end in ends.items()}}

    def answer(self, path: str, form: dict[str, str]) -> tuple[int, Any]:
        if path != "/token":
            return super().answer(path.removeprefix(self.path), form)
        fields = self.fields[path]
        login = base64.b64decode(fields.get("Authorization", "")[6:]).decode().split(":")
        if [*map(urllib.parse.unquote_plus, login)] != ["console", SECRET] or "Origin" in fields:
            return 401, {"error": "invalid_client"}
        status, reply = self.grant(form)
        if self.name != "Keycloak" and "offline_access" not in self.scopes:
            del reply["refresh_token"]
        return status, reply

    def tokens(self, name: str, is_first: bool) -> dict[str, str]:
        staff, sign = {"groups": ["staff"]}, self.unpublished.sign
        access, claims = {
            "Google": ("ya29.a0Af", {"azp": "console", "hd": "staff", "email": name,
                                     "email_verified": True, "sub": "1076"}),
            "Entra ID": (sign(self.claims(iss="https://sts.windows.net/t/", aud="00000003")),
                         {**staff, "sub": "pairwise", "oid": name, "nonce": self.nonce}),
            "Okta": (sign(self.claims(aud=self.url)), staff if "groups" in self.scopes else {}),
            "Auth0": ("eyJhbGciOiJkaXIifQ..a.b.c", {"https://shoal.example.com/groups": ["staff"]}),
            "Keycloak": (self.token(aud="account", azp="console"), {**staff, "azp": "console"}),
            "Authentik": (self.token(aud="console"), {**staff, "email_verified": False}),
        }[self.name]
        usual = {"aud": "console", "groups": ..., "nonce": self.nonce if is_first else ...}
        return {"access_token": access, "id_token": self.token(**usual | claims)}


@pytest.fixture(scope="module")
def rsa(tmp_path_factory: pytest.TempPathFactory) -> Key:
    return Key(tmp_path_factory.mktemp("key") / "rsa", 2048)


@pytest.mark.parametrize("name", ["Google", "Entra ID", "Okta", "Auth0", "Keycloak", "Authentik"])
def test_the_manuals_settings_sign_in(name: str, rsa: Key, tmp_path: pathlib.Path) -> None:
    (path, options), = re.findall(rf"\| {name} \| `https://[^/`]+(.*?)` \|(.*?)\|",
                                  MANUAL.read_text())
    args = shlex.split(options.replace("`", ""))
    claim = dict(zip(args[::2], args[1::2], strict=True)).get("--oidc-groups-claim", "groups")
    with Vendor(tmp_path, name, path, rsa) as issuer, Shoald(
            tmp_path / "data", env={"SHOALD_OIDC_CLIENT_SECRET": SECRET},
            args=[*args, *STAFF[:3], "--oidc-issuer", issuer.url,
                  f"--oidc-grant=read * if {claim}=staff"]) as server:
        until(lambda: state_of(server)["keys"])
        metadata = server.ok("GET", METADATA)
        issuer.scopes = metadata["scopes_supported"]
        status, session, tab = sign_in(server, issuer)
        assert status == 200 and SECRET not in str([metadata, session]), session
        keys = [session["key"], *([] if name == "Google" else [renew(server, session, tab)["key"]])]
        for key in keys:
            assert set(ok(server, key)["readers"]) == {"user:ada", "group:staff"}
        assert ask(server, session["id_token"])[0] == 401


# --- private vector stores ---


@pytest.mark.parametrize("tenant", ["", "north"])
def test_a_persons_vector_stores_are_private(issuer: Issuer, tenant: str,
                                             tmp_path: pathlib.Path) -> None:
    names = ("ada", "ada~x", "*", "a/b")
    ada, *others = (issuer.token(sub=name, org=tenant) for name in names)
    admin = issuer.token(sub="eve", groups=["admins"], org=tenant)
    with Provider(["word-embed"]) as provider, Shoald(tmp_path / "data", args=[
            *issuer.args, *STAFF, "--provider", provider.url,
            *(["--oidc-tenant-claim=org"] if tenant else []),
            "--oidc-grant=private-stores if groups=staff",
            "--oidc-grant=manage *,vs_* all-points if groups=admins"]) as server:
        until(lambda: state_of(server)["keys"] and ok(server, KEY, "GET", "/v1/status")["models"])
        ok(server, KEY, "PUT", "/v1/tenants/north")
        key = ok(server, KEY, "POST", "/v1/tenants/north/keys",
                 {"access": "manage", "all_points": True})["key"]
        stores = [ok(server, token, "POST", "/v1/vector_stores", {})["id"]
                  for token in (ada, *others)]
        store = stores[0]
        assert hashlib.sha256(ok(server, ada)["name"].encode()).hexdigest()[:32] in store
        ok(server, ada, "PUT", f"/v1/collections/{store}/documents",
           {"documents": [{"id": "diary", "text": "The ladder is behind the shed."}]})
        search = ("POST", f"/v1/vector_stores/{store}/search", {"query": "ladder"})
        assert "shed" in str(ok(server, ada, *search)) and "shed" in str(ok(server, KEY, *search))
        for token, own in zip((ada, *others, admin, key), (*stores, "", ""), strict=True):
            listed = ok(server, token, "GET", "/v1/vector_stores")["data"]
            assert "".join(one["id"] for one in listed) == own
        alias = {"actions": [{"create_alias": {"collection_name": store, "alias_name": "a"}}]}
        for token in (*others, admin, key):
            assert store not in str(ok(server, token, "GET", "/collections"))
            for request in (search, ("DELETE", f"/v1/vector_stores/{store}"),
                            ("POST", f"/collections/{store}/points/scroll", {}),
                            ("POST", "/collections/aliases", alias),
                            ("PUT", f"/collections/{store}0", VECTORS),
                            ("PUT", "/collections/copy", {"init_from": {"collection": store}})):
                assert ask(server, token, *request)[0] == 403, request
        assert ask(server, ada, "PUT", "/collections/other", VECTORS)[0] == 403
        ok(server, others[0], "DELETE", f"/v1/vector_stores/{stores[1]}")
        erased = ask(server, KEY, "POST", "/v1/tenants/north/erase", {})[1]
        assert (store in str(ok(server, KEY, "GET", "/collections"))) != bool(tenant), erased
