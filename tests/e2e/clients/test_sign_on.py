"""Single sign-on in Chromium: the console with the small issuer of issuer.py, and the console and
MCP's official clients with oidc-provider."""

from __future__ import annotations

import contextlib
import os
import pathlib
import re
import subprocess
import time
from collections.abc import Iterator

import pytest
import test_screens
from console_steps import button, settle
from issuer import Issuer
from playwright.sync_api import Browser, Page, expect
from shoald import Shoald, scaled, until

browser = test_screens.browser

OPERATOR = {"api-key": "operators-key"}
ARGS = ["--api-key", OPERATOR["api-key"], "--oidc-client-id", "console"]
VECTORS = {"vectors": {"size": 1, "distance": "Dot"}}
OFFER = "Continue with single sign-on"

expect.set_options(timeout=scaled(30_000))


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    """The test fails if the page throws an error or breaks its content security policy."""
    problems: list[str] = []
    page = browser.new_page()
    page.set_default_timeout(scaled(30_000))
    page.on("pageerror", lambda error: problems.append(str(error)))
    page.on("console", lambda message: message.type == "error" and "the server responded" not in
            message.text and problems.append(message.text))
    yield page
    page.close()
    assert problems == []


def stored_key(page: Page) -> str:
    return page.evaluate("sessionStorage.getItem('shoal.key')")


def come_back(page: Page, hours: int, screen: str) -> None:
    page.clock.set_fixed_time(time.time() + 3600 * hours)
    page.get_by_role("link", name=screen, exact=True).click()


def renews_its_token(page: Page, hours: int, screen: str) -> bool:
    settle(page)
    before = stored_key(page)
    with page.expect_response("**/v1/caller") as reply:
        come_back(page, hours, screen)
    settle(page)
    return reply.value.ok and reply.value.request.headers["api-key"] == stored_key(page) != before


def test_a_session_with_the_small_issuer(page: Page, tmp_path: pathlib.Path) -> None:
    with Issuer(tmp_path) as issuer, Shoald(tmp_path / "data", args=[
            *ARGS, *issuer.args, "--oidc-grant", "read * if groups=staff"]) as server:
        home = f"http://{server.http}/dashboard"
        issuer.replies = {"/authorization": (302, f"{home}?code=a&state=of-another-tab")}
        page.goto(f"{home}?screen=search")
        button(page, OFFER).click()
        expect(page.get_by_text("not begun in this tab")).to_be_visible()
        assert "/token" not in issuer.asked

        issuer.replies = {}
        button(page, OFFER).click()
        expect(page.locator(".who")).to_have_text("ada")
        assert page.url == f"{home}?screen=search"
        assert renews_its_token(page, 1, "Documents")
        assert issuer.asked.count("/token") == 2

        issuer.replies = {"/token": (200, {"access_token": issuer.token(exp=1)})}
        come_back(page, 2, "Search")
        expect(page.get_by_text("You are signed out: this JWT is expired.")).to_be_visible()

        issuer.replies, issuer.client = {}, "console"
        button(page, OFFER).click()
        expect(page.locator(".who")).to_have_text("ada")
        assert stored_key(page).count("~") == 1
        assert renews_its_token(page, 3, "Documents") and stored_key(page).count("~") == 2
        button(page, "Sign out").click()
        expect(button(page, OFFER)).to_be_visible()

        issuer.replies, issuer.refresh_tokens, issuer.people = {}, {}, {"eve": []}
        button(page, OFFER).click()
        expect(page.get_by_text("user:eve has no rights")).to_be_visible()
        button(page, "Sign out").click()
        expect(button(page, OFFER)).to_be_visible()
        assert page.evaluate("sessionStorage.length") == 0
        assert "/end_session" in issuer.asked and not issuer.refresh_tokens


# --- oidc-provider ---


@contextlib.contextmanager
def node(script: str, *words: str) -> Iterator[subprocess.Popen[str]]:
    packages = pathlib.Path(os.environ["SHOAL_NPM_MCP"])
    command = [packages / "node/bin/node", pathlib.Path(__file__).parent / "mcp_js" / script]
    with subprocess.Popen([*command, *words], stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "NODE_PATH": str(packages / "node_modules")}) as child:
        try:
            yield child
        finally:
            child.kill()


@pytest.fixture(scope="module")
def team(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    """The server starts twice, since it and the provider need each other's address."""
    with Shoald(tmp_path_factory.mktemp("team") / "data", args=ARGS[:2]) as server:
        for name in ("sales", "legal"):
            server.ok("PUT", f"/collections/{name}", VECTORS, headers=OPERATOR)
            server.command += ["--oidc-grant", f"read {name} if realm_access.roles={name}"]
    url = f"http://{server.http}"
    with node("provider.cjs", url) as provider:
        server.command += [*ARGS[2:], "--oidc-issuer", provider.stdout.readline().strip(),
                           "--oidc-audience", url, "--oidc-audience", f"{url}/mcp"]
        with server:
            until(lambda: server.ok("GET", "/v1/status", headers=OPERATOR)["issuers"][0]["keys"])
            yield server


def log_in(page: Page, name: str) -> None:
    page.locator("[name=login]").fill(name)
    page.locator("[name=password]").fill("any")
    button(page, "Sign-in").click()
    button(page, "Continue").click()


def test_the_console_with_a_real_provider(team: Shoald, page: Page) -> None:
    page.goto(f"http://{team.http}/")
    for hours, name, collection in ((0, "ada", "sales"), (2, "bob", "legal")):
        button(page, OFFER).click()
        log_in(page, name)
        expect(page.locator(".who")).to_have_text(name)
        expect(page.get_by_label("Collection", exact=True)).to_have_text(collection)
        assert renews_its_token(page, hours + 1, "Search")
        assert renews_its_token(page, hours + 2, "Documents")  # The refresh token has rotated.
        with page.expect_response(re.compile("sign-out")) as revoked:
            button(page, "Sign out").click()
        assert revoked.value.ok
        button(page, "Yes, sign me out").click()
    button(page, OFFER).click()
    page.get_by_role("link", name="Cancel").click()
    expect(page.get_by_text("The issuer refuses")).to_be_visible()


def test_id_tokens_of_a_real_provider_expire(browser: Browser, page: Page,
                                             tmp_path: pathlib.Path) -> None:
    """No clock is set, so this takes the tokens' five seconds and the leeway of thirty."""
    with Shoald(tmp_path / "data", args=ARGS[:2]) as server:
        server.ok("PUT", "/collections/sales", VECTORS, headers=OPERATOR)

    def status(key: str) -> int:
        return int(server.call("GET", "/v1/caller", headers={"api-key": key})[0])

    with node("provider.cjs", f"http://{server.http}") as provider, browser.new_page() as bobs:
        server.command += ["--oidc-issuer", provider.stdout.readline().strip(),
                           "--oidc-client-id=web", "--oidc-client-secret=a secret: 100% +~",
                           "--oidc-grant=read sales if groups=*"]
        with server:
            until(lambda: server.ok("GET", "/v1/status", headers=OPERATOR)["issuers"][0]["keys"])
            keys = []
            for name, tab in (("ada", page), ("bob", bobs)):
                tab.goto(f"http://{server.http}/")
                button(tab, OFFER).click()
                log_in(tab, name)
                expect(tab.locator(".who")).to_have_text(name)
                keys.append(stored_key(tab))
                assert [status(keys[-1]), status(keys[-1].partition("~")[0])] == [200, 401]
            until(lambda: status(keys[1]) == 401, seconds=120)
            assert status(keys[0]) == 401
            with page.expect_response("**/v1/caller") as renewed:
                page.get_by_role("link", name="Search", exact=True).click()
            assert renewed.value.ok and status(stored_key(page)) == 200
            bobs.get_by_role("link", name="Search", exact=True).click()
            expect(bobs.get_by_text("You are signed out: this JWT is expired.")).to_be_visible()

            settle(page)
            session = page.evaluate("JSON.parse(sessionStorage.getItem('shoal.oidc.session'))")
            button(page, "Sign out").click()
            expect(button(page, "Yes, sign me out")).to_be_visible()
            grant = {name: session[name] for name in ("refresh_token", "code_verifier", "id_token")}
            assert "invalid_grant" in str(server.call("POST", "/.well-known/shoal/sign-in",
                                                      {**grant, "redirect_uri": ""}))


@pytest.mark.parametrize("version", ["1", "2"])
def test_mcp_with_a_real_provider(team: Shoald, page: Page, version: str) -> None:
    with node("oauth.cjs", f"http://{team.http}/mcp?write=true", version) as client:
        page.goto(client.stdout.readline())
        log_in(page, "bob")
        assert client.wait(scaled(60)) == 0
