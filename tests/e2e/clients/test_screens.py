"""The console in Chromium. Every test also fails if a page throws an error, breaks its content
security policy, or asks another host for anything."""

from __future__ import annotations

import json
import pathlib
import random
import re
import subprocess
import zipfile
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from console_steps import (
    add_filter,
    ask,
    button,
    choose,
    come_back,
    confirm,
    drop,
    follow,
    settle,
    tab_to,
    walk,
)
from needs import need_program
from playwright.sync_api import Browser, Page, expect, sync_playwright
from shoald import ALL_ROLES, Shoald, processes, scaled, until
from test_folder import User

ROOT = pathlib.Path(__file__).parents[3]
KEY = "operators+key/ü="
OPERATOR = {"api-key": KEY.encode()}
PHONE = {"width": 360, "height": 700}
DOCUMENTS = {
    "hours.md": "# Harbour\n\nThe harbour opens at 6 in the morning. Boats may moor for a week.",
    "kettle.md": "# Brook kettle\n\nThe Brook kettle costs 39 euros. The Brook kettle has a "
                 "warranty of three years.",
    "fuel.md": "# Fuel\n\nDiesel is sold at the east pontoon.",
}
KINDS = ["ropes", "sails", "lamps"]
FIRST_ID = 2**63  # A double cannot tell these ids apart.
Visit = Callable[..., Page]

expect.set_options(timeout=scaled(30_000))


def operate(server: Shoald, method: str, path: str, body: object = None) -> Any:
    return server.ok(method, path, body, headers=OPERATOR)


def store(server: Shoald, collection: str, texts: dict[str, str], key: str = KEY) -> None:
    documents = [{"id": name, "text": text, "type": "text/markdown"}
                 for name, text in texts.items()]
    server.ok("PUT", f"/v1/collections/{collection}/documents", {"documents": documents},
              headers={"api-key": key.encode()})


def new_key(server: Shoald, tenant: str, **settings: object) -> dict[str, str]:
    operate(server, "PUT", f"/v1/tenants/{tenant}", {"limits": "calls=requests:1000/24h"})
    return operate(server, "POST", f"/v1/tenants/{tenant}/keys", settings)


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    data = tmp_path_factory.mktemp("screens") / "data"
    with Shoald(data, roles=ALL_ROLES, args=["--api-key", KEY]) as running:
        until(lambda: len({model["kind"] for model in
                           operate(running, "GET", "/v1/status")["models"]}) == 5, [running])
        operate(running, "PUT", "/v1/collections/notes")
        store(running, "notes", DOCUMENTS)
        r = random.Random(1)
        points = [{"id": FIRST_ID + i, "payload": {"kind": KINDS[i % 3], "price": i},
                   "vector": [r.gauss(3 * (k % 3 == i % 3), 0.5) for k in range(12)]}
                  for i in range(90)]
        operate(running, "PUT", "/collections/shop", {"vectors": {"size": 12, "distance": "Dot"}})
        operate(running, "PUT", "/collections/shop/points?wait=true", {"points": points})
        yield running


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with sync_playwright() as playwright:
        program = need_program("chromium-headless-shell", "chromium", "google-chrome")
        launched = playwright.chromium.launch(executable_path=program)
        yield launched
        launched.close()


@pytest.fixture
def visit(browser: Browser) -> Iterator[Visit]:
    """Opens the console in a new profile, signed in with a key unless that is None."""
    problems: list[str] = []

    def open_page(server: Shoald, query: str = "", key: str | None = KEY, **options: Any) -> Page:
        origin = f"http://{server.http}"
        page = browser.new_context(base_url=origin, reduced_motion="reduce", **options).new_page()
        page.set_default_timeout(scaled(30_000))
        page.on("pageerror", lambda error: problems.append(str(error)))
        page.on("dialog", lambda dialog: (problems.append(dialog.message), dialog.dismiss()))
        page.on("console", lambda message: message.type == "error" and "Failed to load resource"
                not in message.text and problems.append(message.text))
        page.on("request", lambda request: request.url.removeprefix("blob:").startswith(origin)
                or problems.append(request.url))
        page.goto(f"/dashboard?{query}" + (f"#key={key}" if key else ""))
        return page

    yield open_page
    for context in browser.contexts:
        context.close()
    assert problems == []


# --- signing in ---


def test_a_key_signs_in_until_it_is_revoked_or_signs_out(server: Shoald, visit: Visit) -> None:
    made = new_key(server, "eve")
    page = visit(server, key=None)
    page.goto("/")
    expect(page).to_have_url(re.compile("/dashboard"))

    def sign_in(key: str) -> None:
        page.get_by_label("Key").fill(key)
        page.keyboard.press("Enter")

    sign_in("wrong")
    expect(page.get_by_role("alert")).to_contain_text("does not know this key")
    sign_in(made["key"])
    expect(page.locator(".who")).to_have_text("eve")
    settle(page)
    operate(server, "DELETE", f"/v1/tenants/eve/keys/{made['id']}")
    come_back(page)
    expect(page.get_by_text("expired or been revoked")).to_be_visible()
    sign_in(KEY)
    button(page, "Sign out").click()
    expect(page.get_by_label("Key")).to_be_visible()
    assert page.evaluate("sessionStorage.length + localStorage.length") == 0


def test_an_address_opens_ask_on_its_collection_and_loses_its_key(server: Shoald,
                                                                  visit: Visit) -> None:
    page = visit(server, "collection=notes")
    expect(page.get_by_role("heading", name="Ask notes")).to_be_visible()
    assert page.url.endswith("/dashboard?collection=notes")
    page.goto("/dashboard?collection=nowhere")
    expect(page.get_by_text("nowhere doesn't exist").locator("code")).to_have_text("nowhere")


def test_an_empty_open_server_says_what_to_do(tmp_path: pathlib.Path, visit: Visit) -> None:
    with Shoald(tmp_path / "data") as empty:
        page = visit(empty, key=None)
        expect(page.get_by_text("Make your first collection")).to_be_visible()
        follow(page, "Operate")
        for tab, text in {"Cluster": "To add a node", "Models": "No model is loaded",
                          "Sources": "No sources yet",
                          "Tenants": "No tenants yet", "Limits": "No limit is in use",
                          "Backups": "No backups yet",
                          "Publications": "Nothing is published"}.items():
            follow(page, tab)
            expect(page.get_by_text(text)).to_be_visible()
        page.close()


# --- Ask ---


def test_a_conversation_with_the_keyboard_alone(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=notes")
    expect(page.get_by_label("Question")).to_be_focused()
    for question, words in (("How much does the Brook kettle cost?", "39 euros"),
                            ("How long is its warranty?", "three years")):
        page.keyboard.type(question)
        page.keyboard.press("Enter")
        settle(page)
        expect(page.locator(".answer").last).to_contain_text(words)
    reply = page.locator(".reply").last
    expect(reply).to_contain_text(re.compile("Understood as.*kettle"))
    tab_to(page, reply.locator("summary"), "Shift+Tab")
    page.keyboard.press("Enter")
    expect(reply.locator(".steps")).to_contain_text("retrieve")
    source = reply.locator(".source").first
    tab_to(page, source, "Shift+Tab")
    page.keyboard.press("Enter")
    expect(page.locator(".reader .cited mark")).to_contain_text("warranty of three years")
    page.keyboard.press("Escape")
    expect(source).to_be_focused()
    for screen in ("Documents", "Ask"):
        tab_to(page, page.get_by_role("link", name=screen, exact=True), "Shift+Tab")
        page.keyboard.press("Enter")
        expect(page.get_by_role("heading", name=screen, exact=True)).to_be_visible()
    expect(page.locator(".turn")).to_have_count(2)


def test_an_answer_shows_as_it_comes_and_can_be_stopped(server: Shoald, visit: Visit) -> None:
    """The stream is the test's own, since a real one does not stand still."""
    page = visit(server, "collection=notes")
    settle(page)
    page.evaluate("""() => {
        const real = window.fetch;
        window.fetch = async (target, options) => !target.includes("/ask") ? real(target, options)
            : new Response(new ReadableStream({ start(stream) {
                window.push = (text) => stream.enqueue(new TextEncoder().encode(text));
                options.signal.onabort = () => stream.error(options.signal.reason);
            } }));
    }""")
    page.get_by_label("Question").fill("When?")
    page.keyboard.press("Enter")
    push = "text => window.push(text)"
    page.evaluate(push, 'data: {"type": "token", "text": "At"}\n\ndata: {"type": "tok')
    expect(page.locator(".answer")).to_have_text("At")
    page.evaluate(push, 'en", "text": " six"}\n\n')
    expect(page.locator(".answer")).to_have_text("At six")
    button(page, "Stop").click()
    expect(page.get_by_text("You stopped this answer")).to_be_visible()


def test_each_point_of_a_summary_opens_its_own_source(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=notes")
    button(page, "What are these documents about?").click()
    for name in DOCUMENTS:
        page.get_by_role("button", name=re.compile(rf"Source \d: {name}")).click()
        expect(page.locator(".reader h2")).to_have_text(name)
        expect(page.locator(".reader mark")).to_be_visible()


def test_a_citation_finds_its_place_in_a_later_part(server: Shoald, visit: Visit) -> None:
    operate(server, "PUT", "/v1/collections/parts")
    texts = ["Diesel is sold at the east pontoon.", "The harbour opens at 6 in the morning."]
    for part, text in enumerate(texts):
        operate(server, "PUT", "/v1/collections/parts/documents", {"documents": [
            {"id": "log.txt", "part": part, "text": text, "last": part == 1, "hash": "v1"}]})
    page = visit(server, "collection=parts")
    ask(page, "When does the harbour open?").locator(".source").first.click()
    expect(page.locator(".reader .cited")).to_contain_text(texts[1])
    expect(page.locator(".reader .blocks p:not(.cited)")).to_have_text(texts[0])


def test_a_citation_marks_its_lines_on_the_page_of_a_pdf_file(server: Shoald, visit: Visit,
                                                              tmp_path: pathlib.Path) -> None:
    operate(server, "PUT", "/v1/collections/papers")
    page = visit(server, "collection=papers&screen=documents")
    paper = page.context.new_page()
    paper.set_content(f"""<body style="margin: 0"><p>{"Diesel is sold at the pontoon. " * 30}</p>
        <h1 style="break-before: page; margin: 0; padding-top: 470px">Hours</h1>
        <p>The harbour opens at 6 in the morning.</p>""")
    paper.pdf(path=tmp_path / "guide.pdf", width="800px", height="1000px")
    paper.close()
    choose(page, "Choose files", tmp_path / "guide.pdf")
    follow(page, "Ask a question")
    ask(page, "When does the harbour open?").locator(".source").first.click()
    picture = page.get_by_role("img", name="Page 2 of guide.pdf")
    expect(picture).to_be_visible()
    sheet, mark = picture.bounding_box(), page.locator(".box").last.bounding_box()
    assert sheet and mark
    assert 0.45 < (mark["y"] - sheet["y"]) / sheet["height"] < 0.55
    assert mark["height"] < sheet["height"] / 8 and mark["width"] < sheet["width"] / 2
    expect(button(page, "Next page")).to_be_disabled()
    button(page, "Previous page").click()
    expect(page.get_by_role("img", name="Page 1 of guide.pdf")).to_be_visible()
    with page.expect_download() as download:
        button(page, "Download the original").click()
    assert download.value.path().read_bytes() == (tmp_path / "guide.pdf").read_bytes()
    button(page, "Text").click()
    expect(page.locator(".reader mark")).to_contain_text("opens at 6")


def test_a_conversation_with_a_folder_outlasts_its_process(browser: Browser,
                                                           tmp_path: pathlib.Path) -> None:
    user = User(tmp_path)
    refused: list[str] = []
    with browser.new_page() as page:
        page.on("response", lambda reply: reply.status >= 400 and refused.append(reply.url))
        for is_first in (True, False):
            with user.running("--wait", "ui", "./notes", env={"BROWSER": "/bin/true"}) as ui:
                page.goto(ui.stdout.readline().strip())
                expect(page.locator(".screens a")).to_have_text(["Ask", "Documents", "Search"])
                if is_first:
                    ask(page, "When does the harbour open?")
                page.locator(".conversations a").click()
                settle(page)
                page.locator(".source").first.click()
                expect(page.locator(".reader mark")).to_contain_text("opens at six")
                follow(page, "Documents", "Search")
            user.run("folders", "stop")
    assert refused == []


# --- Documents ---


@pytest.mark.parametrize("way", ["dropped", "chosen"])
def test_each_file_of_a_folder_is_stored_or_has_a_reason(server: Shoald, visit: Visit,
                                                         tmp_path: pathlib.Path, way: str) -> None:
    folder = tmp_path / "boat"
    for name, content in {"hours.md": DOCUMENTS["hours.md"], "deep/fuel.md": DOCUMENTS["fuel.md"],
                          ".git/config": "[core]", "hours.md~": "An old copy.",
                          ".gitignore": "out/\n", "deep/out/a.md": "A build.", "prod.env": "A=b",
                          "deep/.shoalignore": "pay.md\n", "deep/pay.md": "Ann earns little.",
                          "app.ini": "password = madeup1\n",
                          "broken.pdf": "%PDF-1.4\n"}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content)
    with zipfile.ZipFile(folder / "both.zip", "w") as archive:
        archive.writestr("kettle.md", DOCUMENTS["kettle.md"])
        archive.writestr("inner.pdf", "%PDF-1.4\n")
    page = visit(server)
    settle(page)
    button(page, "New collection").press("Enter")
    page.keyboard.type(way)
    page.keyboard.press("Enter")
    expect(page.get_by_text("No documents yet. To keep")).to_be_visible()
    if way == "dropped":
        drop(page, folder)
    else:
        choose(page, "Choose a folder", folder)
    uploads = page.get_by_role("region", name="Uploads")
    expect(uploads.get_by_role("heading")).to_have_text("3 stored, 1 failed, 8 left out")
    for name, told in {"broken.pdf": r"Failed.*PDF", "both.zip": r"inner\.pdf",
                       "hours.md~": "editor's copy", "deep/out": "gitignore", "app.ini": "secrets",
                       "deep/pay.md": "shoalignore", "prod.env": "secrets",
                       ".gitignore": "hidden"}.items():
        expect(uploads.locator("li", has_text=f"boat/{name}")).to_contain_text(re.compile(told))
    expect(uploads.get_by_text("boat/.git", exact=True)).to_be_visible()
    names = page.locator("td .link")
    expect(names).to_have_text(["boat/both.zip", "boat/deep/fuel.md", "boat/hours.md"])
    expect(page.get_by_role("row", name="both.zip")).to_contain_text("1 warning")
    button(page, "boat/deep/fuel.md").click()
    expect(page.locator(".reader")).to_contain_text("Diesel is sold at the east pontoon.")
    button(page, "Delete boat/deep/fuel.md").click()
    confirm(page, "Delete")
    expect(names).to_have_count(2)
    assert len(operate(server, "GET", f"/v1/collections/{way}/documents")["documents"]) == 2


def test_a_file_over_a_rate_limit_can_be_sent_again(server: Shoald, visit: Visit,
                                                    tmp_path: pathlib.Path) -> None:
    operate(server, "PUT", "/v1/collections/metered")
    key = new_key(server, "finn")["key"]
    operate(server, "PATCH", "/v1/tenants/finn", {"limits": "tiny=bytes_written:20/24h"})
    (tmp_path / "hours.md").write_text(DOCUMENTS["hours.md"])
    page = visit(server, "collection=metered&screen=documents", key=key)
    choose(page, "Choose files", tmp_path / "hours.md")
    expect(page.locator(".uploads li")).to_contain_text('the limit "tiny"')
    operate(server, "PATCH", "/v1/tenants/finn", {"limits": ""})
    button(page, "Try again").click()
    expect(page.locator(".uploads h2")).to_have_text("1 stored")


# --- Search ---


def test_words_vectors_and_the_reranker_stand_side_by_side(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=notes&screen=search&tab=compare")
    page.get_by_label("Search for").fill("petrol station")
    page.keyboard.press("Enter")
    words, vectors, reranked = (page.locator(".columns .card").nth(i) for i in range(3))
    expect(words).to_contain_text("Nothing was found")
    for column in (vectors, reranked):
        expect(column.locator(".hit").first).to_contain_text("fuel.md")
    vectors.locator(".hit").first.hover()
    expect(reranked.locator(".lit")).to_contain_text("fuel.md")
    page.get_by_label("Search for").fill("diesel kettle")
    page.keyboard.press("Enter")
    expect(words.locator(".hit")).to_have_count(2)
    add_filter(page, "document", "is not", "fuel.md")
    expect(page.locator(".columns")).not_to_contain_text("fuel.md")
    expect(words.locator(".hit mark").first).to_have_text("kettle")
    words.locator(".hit").click()
    expect(page.locator(".reader .cited").last).to_contain_text("39 euros")


def test_points_keep_ids_that_a_double_cannot_hold(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=shop&screen=search")
    button(page, "Next entries").click()
    ids = page.locator(".point > header code")
    expect(ids).to_have_text([str(FIRST_ID + i) for i in range(20, 40)])
    add_filter(page, "price", "is at least", "80")
    expect(ids).to_have_text([str(FIRST_ID + i) for i in range(80, 90)])
    page.get_by_text("Payload and vectors").first.click()
    expect(page.locator("pre")).to_contain_text(f'"id": {FIRST_ID + 80}')
    page.get_by_role("link", name="Similar").first.click()
    expect(ids).to_have_count(9)
    expect(page.locator(".point").first).to_contain_text(KINDS[80 % 3])


def test_the_map_puts_similar_points_together(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=shop&screen=search&tab=map")
    settle(page)
    dots = page.locator(".map circle").evaluate_all(
        "dots => dots.map((dot) => [dot.cx.baseVal.value, dot.cy.baseVal.value, dot.textContent])")
    assert len(dots) == 90 and {kind for _, _, kind in dots} == set(KINDS)
    for x, y, kind in dots:
        nearest = sorted(dots, key=lambda dot: (dot[0] - x) ** 2 + (dot[1] - y) ** 2)[:6]
        assert {other for _, _, other in nearest} == {kind}
    page.locator(".map").press("ArrowLeft")
    first = page.locator(".point code").inner_text()
    is_on_the_right = float(page.locator(".map .chosen").get_attribute("cx") or 0) > 450
    page.keyboard.press("ArrowLeft" if is_on_the_right else "ArrowRight")
    expect(page.locator(".point code")).not_to_have_text(first)


# --- Operate ---


def test_the_overview_counts_searches_with_their_latency_and_recall(server: Shoald,
                                                                    visit: Visit) -> None:
    r = random.Random(2)
    vectors = [[r.gauss(0, 1) for _ in range(32)] for _ in range(4000)]
    operate(server, "PUT", "/collections/large", {"vectors": {"size": 32, "distance": "Dot"},
                                                  "shoal": {"index": "ivf_flat", "nlist": 64}})
    operate(server, "PUT", "/collections/large/points?wait=true",
            {"batch": {"ids": list(range(len(vectors))), "vectors": vectors}})
    operate(server, "POST", "/v1/collections/large/optimize")
    page = visit(server, "screen=operate")
    expect(page.locator(".figure", has_text="1 of 1")).to_contain_text("is up")
    row = page.get_by_role("row", name="large")
    expect(row).to_contain_text("No search by an index yet")

    def has_recall() -> bool:
        operate(server, "POST", "/collections/large/points/query",
                {"query": r.choice(vectors), "params": {"nprobe": 1}})
        return "%" in row.inner_text()

    until(has_recall, [server])
    expect(row).to_contain_text(re.compile(r"of 1\s*\d?\d\.\d\s%"))  # One list lacks some.
    expect(page.get_by_role("row", name="Vector searches")).to_contain_text(re.compile(r"\d\sms"))
    expect(page.get_by_role("figure", name="Latency")).to_contain_text(
        re.compile(r"Vector searches[\d.]+\sms"))


def test_a_tenant_is_made_with_a_key_whose_use_shows(server: Shoald, visit: Visit) -> None:
    page = visit(server, "screen=operate&tab=tenants")
    button(page, "New tenant").click()
    page.get_by_label("Name").fill("dora")
    page.get_by_label("Limits").fill("no rule")
    confirm(page, "Create")
    expect(page.get_by_role("dialog").get_by_role("alert")).to_be_visible()
    page.get_by_label("Limits").fill("daily=requests:10/24h")
    confirm(page, "Create")
    button(page, "New key for dora").click()
    confirm(page, "Create")
    key = {"api-key": page.locator(".secret code").inner_text()}
    confirm(page, "Done")
    follow(page, "Limits")
    for used in (30, 60):
        for _ in range(3):
            server.ok("GET", "/collections", headers=key)
        expect(page.get_by_role("row", name="tenant dora: daily")).to_contain_text(f"{used} %")
    expect(page.get_by_role("figure")).to_contain_text("tenant dora: daily60 %")
    follow(page, "Tenants")
    button(page, f"Revoke {key['api-key'].split('_')[2]}").click()
    confirm(page, "Revoke")
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert server.call("GET", "/collections", headers=key)[0] == 401


def test_the_operator_deletes_a_tenants_document_and_then_the_tenant(server: Shoald,
                                                                     visit: Visit) -> None:
    operate(server, "PUT", "/v1/collections/leaving")
    for tenant in ("gina", "hugo"):
        store(server, "leaving", {"plan.md": f"The plan of {tenant}."},
              new_key(server, tenant)["key"])
    page = visit(server, "collection=leaving&screen=documents")
    row = page.get_by_role("row", name="gina")
    row.get_by_role("button", name="plan.md", exact=True).click()
    expect(page.get_by_text("The plan of gina.")).to_be_visible()
    row.get_by_role("button", name="Delete plan.md").click()
    confirm(page, "Delete")
    expect(row).to_have_count(0)
    expect(page.get_by_role("row", name="hugo")).to_be_visible()
    follow(page, "Operate", "Tenants")
    button(page, "Delete hugo").click()
    page.get_by_label("Also delete its documents").check()
    confirm(page, "Delete")
    expect(page.get_by_text("Deleted 1 point.")).to_be_visible()
    assert operate(server, "GET", "/v1/collections/leaving/documents")["documents"] == []
    operate(server, "DELETE", "/collections/leaving")


def test_a_backup_brings_a_deleted_collection_back(server: Shoald, visit: Visit) -> None:
    operate(server, "PUT", "/v1/collections/saved")
    store(server, "saved", {"fuel.md": DOCUMENTS["fuel.md"]})
    page = visit(server, "collection=saved&screen=operate&tab=backups")
    button(page, "Back up now").click()
    expect(page.get_by_role("heading", name="1 backup")).to_be_visible()
    follow(page, "Documents")
    button(page, "Delete the collection").click()
    page.get_by_label("Type its name").fill("saved")
    confirm(page, "Delete")
    expect(page.get_by_role("option", name="saved")).to_have_count(0)
    follow(page, "Operate", "Backups")
    page.get_by_role("button", name="Restore").click()
    page.get_by_label("What").select_option("saved")
    confirm(page, "Restore")
    confirm(page, "Done")
    page.goto("/dashboard?collection=saved&screen=documents")
    expect(button(page, "fuel.md")).to_be_visible()


def test_a_backup_that_lacks_a_collection_is_told(tmp_path: pathlib.Path, visit: Visit) -> None:
    with Shoald(tmp_path / "a", args=["--zone", "home", "--backup-to", tmp_path / "store"]) as a:
        vectors = {"vectors": {"size": 2, "distance": "Dot"}}
        a.ok("PUT", "/collections/secret", {**vectors, "zones": ["home"]})
        a.ok("PUT", "/collections/idle", vectors)
        a.ok("POST", "/v1/collections/idle/sleep")
        page = visit(a, "collection=secret&screen=operate")
        follow(page, "Backups")
        button(page, "Back up now").click()
        expect(page.get_by_role("dialog")).to_contain_text("collection secret cannot be saved")
        confirm(page, "Make a partial backup")
        expect(page.get_by_text("Could not save secret")).to_be_visible()
        expect(page.get_by_role("heading", name="Sleeping collections")).to_be_visible()
        expect(page.get_by_role("alert")).to_contain_text("not saved: secret")
        page.close()


def test_a_shard_moves_in_the_picture_of_the_cluster(tmp_path: pathlib.Path, visit: Visit) -> None:
    with processes(tmp_path, 2) as (a, _):
        until(lambda: len(a.ok("GET", "/v1/cluster")["nodes"]) == 2)
        a.ok("PUT", "/collections/books", {"vectors": {"size": 2, "distance": "Dot"},
                                           "replication_factor": 1, "shard_number": 1})
        is_local = a.ok("GET", "/collections/books/cluster")["local_shards"]
        source, target = "ab" if is_local else "ba"
        page = visit(a, "screen=operate&tab=cluster", key=None)
        button(page, f"books/0 on {source}: active").click()
        confirm(page, "Show the steps")
        expect(page.get_by_role("row", name=f"books/0 {source} {target}")).to_be_visible()
        confirm(page, "Go ahead")
        expect(button(page, f"books/0 on {target}: active")).to_be_visible()
        expect(page.locator(".tile")).to_have_count(1)
        page.close()


def test_a_node_that_is_away_shows_and_so_do_missing_results(tmp_path: pathlib.Path,
                                                             visit: Visit) -> None:
    with processes(tmp_path, 2) as (a, b):
        until(lambda: len(a.ok("GET", "/v1/cluster")["nodes"]) == 2)
        a.ok("PUT", "/collections/books", {"vectors": {"size": 2, "distance": "Dot"},
                                           "replication_factor": 1, "shard_number": 2})
        a.ok("PUT", "/collections/books/points?wait=true",
             {"points": [{"id": i, "vector": [i, 1]} for i in range(20)]})
        page = visit(a, "screen=operate&tab=cluster", key=None)
        expect(page.locator(".tile.active")).to_have_count(2)
        b.kill()
        expect(page.locator(".node", has_text=b.nng)).to_contain_text("away")
        page.goto("/dashboard?collection=books&screen=search&tab=map")
        expect(page.get_by_text(re.compile(r"shard \d+ of books did not answer"))).to_be_visible()
        page.get_by_role("link", name="Accept a partial result").click()
        expect(page.get_by_text("Near points are similar")).to_be_visible()
        expect(page.get_by_text("Some shards did not answer")).to_be_visible()
        page.close()


# --- API ---


def test_a_request_is_tried_with_the_key(server: Shoald, visit: Visit) -> None:
    page = visit(server, "collection=shop&screen=api", permissions=["clipboard-read",
                                                                    "clipboard-write"])
    page.get_by_label("Find a request").fill("count points")
    button(page, "POST count points").click()
    expect(page.get_by_label("collection", exact=True)).to_have_value("shop")
    page.get_by_label("Body").fill('{"filter": {"must_not": {"key": "kind", '
                                   '"match": {"any": ["ropes", "it\'s"]}}}}')
    page.keyboard.press("Control+Enter")
    expect(page.locator("pre")).to_contain_text('"count": 60')
    button(page, "Copy as a curl command").click()
    expect(page.get_by_text("Copied")).to_be_visible()
    command = page.evaluate("navigator.clipboard.readText()")
    assert KEY not in command
    sent = subprocess.run(["sh", "-c", command], env={"SHOAL_API_KEY": KEY}, capture_output=True,
                          check=True)
    assert json.loads(sent.stdout)["result"] == {"count": 60}
    page.get_by_label("Body").fill("{")
    button(page, "Send").click()
    expect(page.get_by_text("400 Bad Request")).to_be_visible()


def test_each_request_has_a_form(server: Shoald, visit: Visit) -> None:
    paths = operate(server, "GET", "/openapi.json")["paths"]
    built = [f"{method.upper()}{path}" for path, methods in paths.items()
             for method, operation in methods.items() if not operation.get("deprecated")]
    page = visit(server, "screen=api")
    settle(page)
    shown = page.locator(".endpoints button").evaluate_all("""(entries) => entries.map((entry) => {
        entry.click();
        return document.querySelector(".endpoint").textContent;
    })""")
    assert sorted(shown) == sorted(built)


# --- tenants, and text that is hostile ---


def test_two_tenants_see_only_their_own_in_one_browser(server: Shoald, visit: Visit) -> None:
    secrets = {"adele": "quartz", "boris": "walrus"}
    keys = {}
    operate(server, "PUT", "/v1/collections/shared")
    for tenant, word in secrets.items():
        operate(server, "PUT", f"/v1/collections/{tenant}-only")
        keys[tenant] = new_key(server, tenant, collections=["shared", f"{tenant}-*"])["key"]
        store(server, "shared", {f"{word}.md": f"The password of the safe is {word}."},
              keys[tenant])
    page = visit(server, "collection=shared", key=None)
    for tenant, other in (("adele", "boris"), ("boris", "adele")):
        page.get_by_label("Key").fill(keys[tenant])
        page.keyboard.press("Enter")
        expect(page.get_by_role("option")).to_contain_text([f"{tenant}-only", "shared"])
        page.get_by_label("Collection", exact=True).select_option("shared")
        seen = walk(page, "What is the password of the safe?")
        assert f"safe is {secrets[tenant]}" in seen and f"tenant {tenant}: calls" in seen
        assert other not in seen and secrets[other] not in seen
        expect(page.locator(".tabs a")).to_have_text(["Your key", "Limits", "Models"])
        expect(button(page, "New collection")).to_have_count(0)
        button(page, "Sign out").click()
        confirm(page, "Sign out")


def test_a_key_that_reads_is_offered_no_change(server: Shoald, visit: Visit) -> None:
    key = new_key(server, "rita", access="read", all_points=True)["key"]
    page = visit(server, "collection=notes&screen=documents", key=key)
    expect(button(page, "fuel.md")).to_be_visible()
    expect(page.get_by_role("button", name=re.compile("Delete|Choose|New"))).to_have_count(0)


def test_hostile_text_stays_text(server: Shoald, visit: Visit) -> None:
    markup = "<img id=planted src=x onerror=alert(1)><script>alert(2)</script>"
    name = f"\"'>{markup}?#%2F.txt"
    text = f"The code of the gate is {markup} and [here](javascript:alert(3))."
    operate(server, "PUT", "/v1/collections/hostile")
    operate(server, "PUT", "/v1/collections/hostile/documents", {"documents": [
        {"id": name, "title": markup, "text": text, "source": "javascript:alert(4)",
         "warnings": [markup], "metadata": {markup: markup}}]})
    page = visit(server, "collection=hostile&screen=documents")
    settle(page)
    page.evaluate("""() => new MutationObserver(() => {
        if (document.querySelector("#planted, body script, [href^=javascript]")) alert("planted");
    }).observe(document.body, { childList: true, subtree: true })""")
    with page.expect_file_chooser() as chooser:
        button(page, "Choose files").click()
    file = "<img id=planted src=x onerror=alert(5)>?#%.html"
    chooser.value.set_files({"name": file, "mimeType": "text/html",
                             "buffer": b"<p>A page.</p><script>alert(6)</script>"})
    button(page, file).click()
    with page.expect_download():
        button(page, "Download the original").click()
    follow(page, "Ask")
    seen = walk(page, f"What is the code of the gate? {markup}")
    assert text in seen and name in seen
    # The policy is a second guard: the browser itself refuses to parse a text as markup.
    other = page.context.new_page()
    other.goto("/dashboard")
    with pytest.raises(Exception, match="TrustedHTML"):
        other.evaluate("text => { document.body.innerHTML = text; }", markup)


# --- how it looks ---

VIEWS = ["collection=notes", "collection=notes&screen=documents",
         "collection=notes&screen=documents&document=hours.md",
         "collection=notes&screen=search&q=kettle", "collection=shop&screen=search",
         "collection=notes&screen=search&q=kettle&tab=compare", "screen=operate&tab=sources",
         "collection=shop&screen=search&tab=map", "screen=api&operation=query_points",
         *(f"screen=operate&tab={tab}"
           for tab in ("overview", "cluster", "models", "tenants", "limits", "backups",
                       "publications"))]


@pytest.mark.parametrize("options", [{"color_scheme": "light"}, {"color_scheme": "dark"},
                                     {"viewport": PHONE}], ids=["light", "dark", "phone"])
def test_each_screen_is_accessible_and_fits(server: Shoald, visit: Visit,
                                            options: dict[str, Any]) -> None:
    """axe-core checks contrast, names and roles."""
    packages = subprocess.run([ROOT / "deps/npm.sh", "build", ROOT / "console"], check=True,
                              text=True, stdout=subprocess.PIPE).stdout.strip()
    page = visit(server, **options)
    settle(page)
    page.add_init_script(path=f"{packages}/node_modules/axe-core/axe.min.js")
    found = {}
    for view in VIEWS:
        page.goto(f"/dashboard?{view}")
        if view == VIEWS[0]:
            ask(page, "When does the harbour open?").locator("summary").click()
        settle(page)
        found[view] = page.evaluate("""async () => {
            const { violations } = await axe.run({ preload: false, resultTypes: ["violations"] });
            const wide = [...document.querySelectorAll("html, .page, .scroller, .reader, .card")]
                .filter((element) => element.scrollWidth > element.clientWidth + 1);
            return [...violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`),
                    ...wide.map((element) => `too wide: ${element.className}`)];
        }""")
    assert not any(found.values()), json.dumps(found, indent=1)


def test_the_colours_follow_the_system_until_they_are_switched(server: Shoald,
                                                               visit: Visit) -> None:
    page = visit(server, color_scheme="dark")

    def is_dark() -> bool:
        settle(page)
        colour = page.evaluate("getComputedStyle(document.body).backgroundColor")
        return max(map(int, re.findall(r"\d+", colour))) < 60

    assert is_dark()
    button(page, "Switch between light and dark").click()
    page.reload()
    assert not is_dark()
