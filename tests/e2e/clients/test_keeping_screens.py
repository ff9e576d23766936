"""What the console keeps and what it lets go, in Chromium: typed text, documents, the browser's
storage, and the truth of earlier answers. The models are scripted."""

from __future__ import annotations

import pathlib
import re
from collections.abc import Iterator

import pytest
import test_screens
from console_steps import ask, button, choose, come_back, confirm, follow, settle
from issuer import Issuer
from playwright.sync_api import Browser, Page, expect
from provider import Provider, silence, stream
from shoald import Shoald, until
from test_screens import KEY, PHONE, Visit, operate, store

browser, visit = test_screens.browser, test_screens.visit

API = "/v1/collections/"
CHAT = "chat/completions"
WHERE = "Where is the key kept?"
DOCUMENTS = {
    "key.md": "# Office\n\nThe key is kept in the blue drawer.",
    "rope.md": "# Yard\n\nA rope hangs beside a winch.",
    "fuel.md": "# Fuel\n\nDiesel comes from a pontoon.",
}
STORED = "({ ...localStorage, ...sessionStorage })"


@pytest.fixture(scope="module")
def model() -> Iterator[Provider]:
    with Provider(["large", "word-embed", "word-rerank"]) as running:
        yield running


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, model: Provider) -> Iterator[Shoald]:
    folder = tmp_path_factory.mktemp("keeping")
    args = ["--api-key", KEY, "--provider", f"{model.url},context=128000,generator=large",
            "--oidc-client-id", "console", "--oidc-grant", "read * if groups=staff"]
    with Issuer(folder) as issuer, Shoald(folder / "data", args=args + issuer.args) as running:
        until(lambda: len(operate(running, "GET", "/v1/status")["models"]) == 3, [running])
        for name in ("club", "team"):
            fill(running, name)
        yield running


def fill(server: Shoald, collection: str) -> None:
    operate(server, "PUT", API + collection)
    store(server, collection, DOCUMENTS)


def names_in(server: Shoald, collection: str) -> list[str]:
    listed = operate(server, "GET", f"{API}{collection}/documents?limit=1000")["documents"]
    return sorted(document["id"] for document in listed)


def another_tab(page: Page, key: str = KEY) -> Page:
    tab = page.context.new_page()
    tab.goto(f"{page.url}#key={key}")
    settle(tab)
    return tab


def pick(page: Page, collection: str) -> None:
    page.get_by_label("Collection", exact=True).select_option(collection)
    expect(page).to_have_title(re.compile(collection))
    settle(page)


def limit_to(page: Page, name: str) -> None:
    button(page, "All sources").click()
    page.get_by_label(name, exact=True).check()
    confirm(page, "Choose")


# --- what is typed is never lost ---


def test_drafts_outlast_screens_collections_and_reloads(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=club")
    page.get_by_label("Question").fill("Half a quest")
    follow(page, "Search")
    page.get_by_label("Search for").fill("rope diesel")
    limit_to(page, "rope.md")
    expect(page.locator(".results .link")).to_have_text(["rope.md"])
    page.get_by_label("Search for").fill("diesel rope")
    follow(page, "Compare")
    expect(page.locator(".hit .origin bdi")).to_have_text(["rope.md"] * 3)
    follow(page, "API")
    button(page, "POST count points").click()
    page.get_by_label("Body").fill('{"exact": tr')
    page.get_by_label("timeout").fill("7")
    pick(page, "team")
    page.reload()
    for label, text in {"collection": "team", "Body": '{"exact": tr', "timeout": "7"}.items():
        expect(page.get_by_label(label, exact=True)).to_have_value(text)
    follow(page, "Search")
    expect(page.get_by_label("Search for")).to_have_value("diesel rope")
    page.goto("/dashboard?collection=club&screen=search&q=winch")
    expect(page.get_by_label("Search for")).to_have_value("winch")
    follow(page, "Ask")
    expect(page.get_by_label("Question")).to_have_value("Half a quest")
    ask(page, WHERE)
    page.reload()
    expect(page.get_by_label("Question")).to_have_value("")


@pytest.mark.parametrize("end", ["reload", "stop", "network"])
def test_a_question_without_an_answer_is_kept(server: Shoald, model: Provider, visit: Visit,
                                              end: str) -> None:
    page = visit(server, "collection=club")
    page.get_by_label("Effort").select_option("thorough")
    if end == "network":
        page.route("**/ask?*", lambda route: route.abort(), times=1)
        expect(ask(page, WHERE)).to_contain_text("The server does not answer.")
    else:
        asked = len(model.sent(CHAT))
        model.plan(CHAT, stream(silence))
        page.get_by_label("Question").fill(WHERE)
        page.keyboard.press("Enter")
        until(lambda: page.title() and len(model.sent(CHAT)) > asked)
    if end == "stop":
        button(page, "Stop").click()
        expect(button(page, "Try again")).to_be_enabled()
    page.reload()
    button(page, "Try again").click()
    expect(page.locator(".verdict")).to_be_visible()
    page.reload()
    expect(page.locator(".question")).to_have_text([WHERE])
    expect(page.locator(".answer")).to_contain_text("blue drawer")


def test_an_excerpt_that_failed_to_load_is_read_later(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=club")
    page.route("**/read", lambda route: route.abort())
    expect(ask(page, WHERE)).to_contain_text("could not be read")
    page.unroute("**/read")
    page.reload()
    expect(page.locator(".citation mark, .citation .blocks")).to_contain_text("blue drawer")
    expect(page.locator(".reply")).not_to_contain_text("could not be read")


# --- whatever destroys asks first ---


def test_a_destroying_request_asks_first(server: Shoald, visit: Visit) -> None:
    paths = operate(server, "GET", "/openapi.json")["paths"].values()
    destroys = {op["operationId"]: op["x-destructive"] for ops in paths for op in ops.values()}
    assert all(ops["delete"]["x-destructive"] for ops in paths if "delete" in ops)
    assert not any(ops["get"]["x-destructive"] for ops in paths if "get" in ops)
    assert all(destroys[name] for name in ("update_batch", "put_file", "restore_backup", "mcp"))
    assert not any(destroys[name] for name in ("ask", "count_points", "create_backup"))

    operate(server, "PUT", "/collections/dots", {"vectors": {"size": 1, "distance": "Dot"}})
    operate(server, "PUT", "/collections/dots/points?wait=true",
            {"points": [{"id": 3, "vector": [1]}]})
    page = visit(server, "collection=dots&screen=api&operation=delete_points")
    page.get_by_label("wait").fill("true")
    for verb, left in (("Cancel", 1), ("Send", 0)):
        button(page, "Send").click()
        expect(page.get_by_role("dialog")).to_contain_text("POST /collections/dots/points/delete")
        confirm(page, verb)
        expect(page.get_by_text("200 OK")).to_have_count(1 - left)
        assert operate(server, "POST", "/collections/dots/points/count", {})["count"] == left


def test_an_empty_file_replaces_nothing(server: Shoald, visit: Visit,
                                        tmp_path: pathlib.Path) -> None:
    fill(server, "blanks")
    page = visit(server, "collection=blanks&screen=documents")
    operate(server, "PUT", API + "blanks/files/page.html", b"<p>Words.</p>")
    for name, content in {"key.md": "", "page.html": "<p></p>"}.items():
        (tmp_path / name).write_text(content)
        choose(page, "Choose files", tmp_path / name)
        confirm(page, "Replace")
    expect(page.locator(".uploads h2")).to_have_text("2 left out")
    expect(page.locator(".uploads li")).to_contain_text(["nothing is stored or replaced"] * 2)
    assert "Words" in str(operate(server, "POST", API + "blanks/read", {"document": "page.html"}))
    assert "drawer" in operate(server, "POST", API + "blanks/read", {"document": "key.md"})["text"]


# --- signing out, and several tabs ---


def test_signing_out_leaves_nothing_in_any_tab(server: Shoald, browser: Browser) -> None:
    page = browser.new_context(base_url=f"http://{server.http}").new_page()
    page.goto("/dashboard?collection=club")
    button(page, "Continue with single sign-on").click()
    ask(page, WHERE)
    tab, away = another_tab(page), another_tab(page)
    for each in (tab, away):
        pick(each, "team")
        each.get_by_label("Question").fill("A secret")
    away.goto("/healthz")  # It keeps its storage, and hears nothing.
    button(tab, "Sign out").click()
    expect(tab.get_by_role("dialog")).to_contain_text("1 conversation")
    confirm(tab, "Cancel")
    with page.expect_response("**/sign-out"):
        button(tab, "Sign out").click()
        confirm(tab, "Sign out")
    away.go_back()
    for each in (page, tab, away):
        expect(each.get_by_label("Key")).to_be_visible()
        assert each.evaluate(STORED) == {}
    page.context.close()


def test_a_tenant_named_operator_is_not_the_operator(server: Shoald, visit: Visit) -> None:
    operate(server, "PUT", "/v1/tenants/operator")
    key = operate(server, "POST", "/v1/tenants/operator/keys", {"all_points": True})["key"]
    page = visit(server, "collection=club")
    ask(page, WHERE)
    page.get_by_label("Question").fill("A secret")
    with page.expect_event("load"):
        page.evaluate("key => { location.hash = `key=${key}`; }", key)
    button(page, "New conversation").click()
    expect(page.get_by_label("Question")).to_have_value("")
    expect(page.locator(".conversations a, .turn")).to_have_count(0)


def test_a_conversation_is_shared_and_deleted_in_all_tabs(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=club")
    ask(page, WHERE)
    tab = another_tab(page)
    ask(tab, "In which drawer is the key kept?")
    expect(page.locator(".answer")).to_have_count(2)
    tab.get_by_label("Question").fill("Where is the key kept now?")
    button(page, f"Delete “{WHERE}”").click()
    confirm(page, "Delete")
    expect(tab.locator(".turn")).to_have_count(0)
    tab.get_by_label("Question").press("Enter")
    expect(page.locator(".conversations a")).to_have_text(["Where is the key kept now?"])


# --- uploads, sources and the reader ---


def test_a_slow_click_stops_many_uploads(server: Shoald, visit: Visit,
                                         tmp_path: pathlib.Path) -> None:
    operate(server, "PUT", API + "many")
    files = [tmp_path / f"{n:02}.txt" for n in range(25)]
    for file in files:
        file.write_text(f"Note {file.stem}.")
    page = visit(server, "collection=many&screen=documents")
    held = []
    page.route(re.compile(r"/files/0[01]\.txt"), lambda route: held.append(route))
    page.locator("input[multiple]").set_input_files(files)
    title = page.locator(".uploads h2")
    until(lambda: page.title() and held)
    button(page, "Stop").hover()
    page.mouse.down()
    held[0].continue_()
    until(lambda: page.title() and len(held) == 2)
    page.mouse.up()
    expect(title).to_have_text("Stopping after this file")
    held[1].continue_()
    expect(title).to_have_text("2 stored, 23 not sent")
    assert names_in(server, "many") == ["00.txt", "01.txt"]
    button(page, "Send the rest").click()
    expect(title).to_have_text("25 stored")
    expect(page.locator(".uploads li")).to_have_count(20)
    assert len(names_in(server, "many")) == 25


def test_a_chosen_source_that_is_gone_is_named(server: Shoald, visit: Visit) -> None:
    fill(server, "fleeting")
    page = visit(server, "collection=fleeting")
    limit_to(page, "key.md")
    operate(server, "DELETE", API + "fleeting/documents/key.md")
    expect(ask(page, WHERE)).to_contain_text("“key.md” is no longer in this collection")
    page.goto("/dashboard?collection=fleeting&screen=search&q=key&in=rope.md%0Aold/")
    expect(page.get_by_text("“old/” is no longer in this collection")).to_be_visible()


def test_weak_hits_are_no_sources_and_no_matches(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=club")
    expect(ask(page, WHERE).locator(".source:visible bdi")).to_have_text(["key.md"])
    follow(page, "Search")
    for words, notices in (("xqzzy plugh", 1), ("winch", 0)):
        page.get_by_label("Search for").fill(words)
        page.keyboard.press("Enter")
        settle(page)
        expect(page.locator(".results > li")).to_have_count(3)
        expect(page.get_by_text("Nothing matches well")).to_have_count(notices)


def test_back_closes_the_reader_of_a_phone(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=club&screen=search&q=winch", viewport=PHONE)
    settle(page)
    follow(page, "Documents")
    for leave in (page.go_back, button(page, "Close").click):
        button(page, "rope.md").click()
        expect(page.locator(".reader")).to_contain_text("winch")
        leave()
        expect(page.locator(".reader")).to_be_hidden()
        expect(button(page, "rope.md")).to_be_focused()
        assert page.url.endswith("screen=documents")
    page.go_back()
    expect(page.get_by_label("Search for")).to_have_value("winch")


# --- earlier answers ---


def test_an_answer_follows_its_passage_until_that_changes(server: Shoald, model: Provider,
                                                          visit: Visit) -> None:
    # Each section is long enough to be a chunk of its own.
    office = "#" + DOCUMENTS["key.md"] + " Desks stand along a wall." * 20
    operate(server, "PUT", API + "moving")
    store(server, "moving", {"key.md": f"# Club\n\n{office}"})
    page = visit(server, "collection=moving")
    page.get_by_label("Effort").select_option("thorough")
    reply = page.locator(".reply").first
    verdict = ask(page, WHERE).locator(".verdict .badge").inner_text()

    preface = "# Club\n\n## Preface\n\n" + "Gulls fly over a quay. " * 20
    store(server, "moving", {"key.md": f"{preface}\n\n{office}"})
    page.reload()
    reply.locator(".source").first.click()
    expect(page.locator(".reader")).to_contain_text("Gulls")
    expect(page.locator(".reader mark")).to_have_text("The key is kept in the blue drawer.")
    expect(reply.locator(".verdict .badge")).to_have_text(verdict)
    page.keyboard.press("Escape")

    store(server, "moving", {"key.md": "# Office\n\nNote this. The key is kept in the red box."})
    come_back(page)
    expect(reply.locator(".verdict .badge")).to_have_text("Source changed")
    reply.locator(".source").first.click()
    expect(page.locator(".reader")).to_contain_text("red box")
    expect(page.locator(".reader mark")).to_have_count(0)
    button(page, "Ask again").click()
    expect(page.locator(".answer").last).to_contain_text("red box")
    assert "drawer" not in str(model.sent(CHAT)[-1])

    operate(server, "DELETE", API + "moving/documents/key.md")
    come_back(page)
    expect(page.get_by_text("A document that it cites is gone")).to_have_count(2)


def test_a_sum_is_outdated_by_a_new_row(server: Shoald, visit: Visit) -> None:
    table = "| Boat | Amount |\n|---|---|\n" + "".join(f"| Boat {n} | ${n} |\n" for n in range(150))
    operate(server, "PUT", API + "sums")
    store(server, "sums", {"fees.md": table})
    page = visit(server, "collection=sums")
    page.get_by_label("Effort").select_option("quick")
    verdict = ask(page, "What is the total amount?").locator(".verdict .badge")
    expect(verdict).to_have_text("Verified")
    store(server, "sums", {"fees.md": table + "| Skua | $7 |\n"})
    page.reload()
    expect(verdict).to_have_text("Source changed")


def test_an_answer_that_release_0_6_has_kept_opens(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=club")
    settle(page)
    shown = operate(server, "POST", API + "club/documents/show", {"document": "key.md"})
    citation = {"number": 1, "document": "key.md", "begin": 0, "end": 43, "hash": shown["hash"],
                "marks": [{"begin": 12, "end": 15}], "excerpt": []}
    answer = {"answer": "In the drawer [1].", "verdict": "verified", "confidence": 0.9, "notes": []}
    page.evaluate("""turn => localStorage.setItem('shoal.conversation["operator",null,"club"]old',
        JSON.stringify({ choices: { effort: "auto", model: "", scope: [] }, turns: [turn] }))""",
                  {"at": 1, "question": WHERE, "answer": answer, "citations": [citation]})
    page.goto("/dashboard?collection=club&chat=old")
    expect(page.locator(".verdict .badge")).to_have_text("Not checked")
    page.locator(".source").click()
    expect(page.locator(".reader mark")).to_have_text("key")
