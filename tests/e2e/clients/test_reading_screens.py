"""The console as a reader uses it, in Chromium: blocks, marked cells, kept conversations, choices,
results, names and sources. The models are scripted, so nothing here judges an answer."""

from __future__ import annotations

import pathlib
import re
from collections.abc import Iterator

import pytest
import test_screens
from console_steps import ask, button, choose, confirm, follow, settle
from playwright.sync_api import expect
from provider import Provider, chunk, stream
from shoald import Shoald, until
from test_screens import KEY, OPERATOR, PHONE, Visit, operate, store

browser, visit = test_screens.browser, test_screens.visit

API = "/v1/collections/"
CHAT = "chat/completions"
BOATS = ["Tern", "Möwe", "Puffin"]
DOCUMENTS = {
    "office/key.md": "# Büro\n\nSchön ist es. The key is kept in the blue drawer. It is old.",
    "yard/rope.md": "# Yard\n\nThe rope is kept in the shed.\n\n3. Coil it.\n   - Twice.\n"
                    "4. Log it:\n\n   ```\n   winch --log\n     --all\n   ```",
    "fees.md": "# Fees\n\n| Receipt | Boat | Amount |\n|---|---|---|\n"
               + "".join(f"| R{n} | {BOATS[n % 3]} | ${1000 + n} |\n" for n in range(150)),
}
WRITTEN = """The key is kept in the **blue** drawer [1].

| Thing | Place |
|---|---|
| key | blue drawer [1] |

1. Open the drawer [1].
   - It is <b>blue</b> ![x](/x.png)

```sh
open  drawer [1]
```"""


@pytest.fixture(scope="module")
def model() -> Iterator[Provider]:
    with Provider(["large", "other", "word-embed"]) as running:
        yield running


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, model: Provider) -> Iterator[Shoald]:
    args = ["--api-key", KEY, "--provider", f"{model.url},context=128000,generator=large"]
    args += ["--source-roots", str(tmp_path_factory.mktemp("drive", numbered=False))]
    with Shoald(tmp_path_factory.mktemp("reading") / "data", args=args) as running:
        until(lambda: len(operate(running, "GET", "/v1/status")["models"]) == 3, [running])
        for name in ("club", "team"):
            operate(running, "PUT", API + name)
            store(running, name, DOCUMENTS)
        yield running


@pytest.mark.parametrize(("question", "rows"), [
    ("What is the total amount?", range(150)),
    ("What is the total amount of Tern?", range(0, 150, 3)),
    ("Which boat has the highest total amount?", range(2, 150, 3)),
    ("What is the amount of R77?", [77]),
])
def test_a_calculation_tells_its_cells(server: Shoald, question: str, rows: list[int]) -> None:
    answer = operate(server, "POST", API + "club/ask", {"question": question, "effort": "quick"})
    [cells] = answer["sentences"][0]["cells"]
    text = operate(server, "POST", API + "club/read", {"document": "fees.md", "format": "text"})
    taken = b" ".join(text["text"].encode()[run["begin"]:run["end"]] for run in cells["ranges"])
    assert [int(n) for n in re.findall(rb"Receipt: R(\d+)", taken)] == list(rows)
    assert (cells["columns"], cells["rows"]) == (["Amount"], len(rows))


def test_each_file_of_a_sum_is_told_and_so_are_missing_ranges(server: Shoald) -> None:
    operate(server, "PUT", API + "months")
    store(server, "months", {
        f"fees-2025-0{month}.md": "| Boat | Fee |\n|---|---|\n"
        + f"| Tern | ${month} |\n| Skua | $9 |\n" * 1010 for month in (1, 2)})
    answer = operate(server, "POST", API + "months/ask",
                     {"question": "What is the total fee of Tern?", "effort": "quick"})
    assert [(table["document"], table["rows"], len(table["ranges"]), "truncated" in table)
            for table in answer["sentences"][0]["cells"]] == [
        ("fees-2025-01.md", 1010, 1010, False), ("fees-2025-02.md", 1010, 990, True)]


def test_a_model_that_cannot_be_asked_is_refused(server: Shoald) -> None:
    for more, status in (({"model": "word-embed"}, 404), ({"model": "nobody"}, 404),
                         ({"model": "other", "effort": "quick"}, 422)):
        body = {"question": "Where is the key kept?", **more}
        assert server.call("POST", API + "club/ask", body, headers=OPERATOR)[0] == status


def test_answers_and_documents_are_built_from_blocks(server: Shoald, model: Provider,
                                                     visit: Visit) -> None:
    page = visit(server, "collection=club")
    page.get_by_label("Effort").select_option("quick")
    reply = ask(page, "What is the total amount of Tern?")
    expect(reply.locator("> .citation th")).to_have_text(["Receipt", "Boat", "Amount"])
    reply.locator(".source").first.click()
    expect(page.locator(".reader mark")).to_have_text([f"${n}" for n in range(1000, 1150, 3)])
    expect(page.locator(".reader tbody tr")).to_have_count(150)
    reply = ask(page, "Which receipt has the highest amount?")
    expect(reply.locator(".answer tbody td")).to_have_text(["R149", "Puffin", "$1149", "1"])

    page.get_by_label("Effort").select_option("thorough")
    page.get_by_label("Model").select_option("other")
    button(page, "All sources").click()
    page.get_by_label("office/", exact=True).check()
    confirm(page, "Choose")
    model.plan(CHAT, stream(chunk(content=WRITTEN), chunk("stop"), b"data: [DONE]\n\n"))
    answer = ask(page, "Where is the key kept?").locator(".answer")
    assert model.sent(CHAT)[-1]["model"] == "other" and "shed" not in str(model.sent(CHAT)[-1])
    expect(answer.locator("th, strong")).to_have_text(["blue", "Thing", "Place"])
    expect(answer.locator("ol ul li")).to_contain_text("<b>blue</b> ![x](/x.png)")
    assert answer.locator("pre").text_content() == "open  drawer [1]"
    answer.locator(".mark").first.click()
    quote = page.evaluate("""() => JSON.parse(Object.entries(localStorage).find(
        ([key]) => key.includes("conversation"))[1]).turns[2].citations[0].quote""")
    expect(page.locator(".reader mark").first).to_have_text(quote)

    follow(page, "Search")
    page.get_by_label("Search for").fill("winch")
    page.keyboard.press("Enter")
    expect(page.locator(".results pre mark")).to_have_text("winch")
    button(page, "yard/rope.md").click()
    expect(page.locator(".reader li[value='3'] li")).to_have_text("Twice.")
    assert page.locator(".reader li pre").text_content() == "winch --log\n  --all"


def test_a_conversation_is_kept_while_its_documents_may_be_read(server: Shoald, model: Provider,
                                                                visit: Visit) -> None:
    def key_of(tenant: str) -> str:
        grant = {"access": "read", "all_points": True}
        return operate(server, "POST", f"/v1/tenants/{tenant}/keys", grant)["key"]

    def sign_in(tenant: str) -> None:
        with page.expect_event("load"):
            page.evaluate("key => { location.hash = `key=${key}`; }", key_of(tenant))

    for tenant in ("ada", "bob"):
        operate(server, "PUT", f"/v1/tenants/{tenant}")
    page = visit(server, "collection=team", key=key_of("ada"), viewport=PHONE)
    expect(page.locator(".screens a")).to_have_text(["Ask", "Documents", "Search"])
    expect(ask(page, "Where is the key kept?")).to_contain_text("blue drawer")
    sign_in("bob")
    expect(page.get_by_text("This conversation is not here")).to_be_visible()
    expect(page.locator(".conversations a")).to_have_count(0)
    store(server, "team", {"office/key.md": "The key is lost."})
    sign_in("ada")
    expect(page.locator(".answer")).to_contain_text("blue drawer")
    page.locator(".source").click()
    expect(page.locator(".reader")).to_contain_text("has changed since this passage")
    page.keyboard.press("Escape")

    operate(server, "POST", API + "team/documents/readers",
            {"documents": ["office/key.md"], "readers": ["group:office"]})
    ask(page, "Where is the rope kept?")
    assert "drawer" not in str(model.sent(CHAT)[-1])
    replies = [re.compile("^This answer is withheld[^:]*read it.Ask again$"), re.compile("shed")]
    expect(page.locator(".reply")).to_have_text(replies)
    page.reload()
    expect(page.locator(".reply")).to_have_text(replies)

    page.evaluate("""() => { for (let n = 1 << 23; n > 0; n >>= 1) {
        try { localStorage.setItem(n, "x".repeat(n)); } catch {} } }""")
    ask(page, "Where is the rope kept?")
    expect(page.get_by_role("alert")).to_contain_text("storage is full")
    button(page, "Conversations").click()
    button(page, "Delete “Where is the key kept?”").click()
    confirm(page, "Delete")
    expect(page.locator(".turn, .conversations a")).to_have_count(0)
    assert "conversation" not in page.evaluate("Object.keys(localStorage).join()")


def test_names_are_searched_and_not_replaced_unasked(server: Shoald, visit: Visit,
                                                     tmp_path: pathlib.Path) -> None:
    operate(server, "PUT", API + "bills")
    store(server, "bills", {"invoice.txt": "First."})
    page = visit(server, "collection=bills&screen=documents")
    for verb, told, kept in (("Skip", "1 left out", "First."),
                             ("Keep both", "1 stored, 1 left out", "First."),
                             ("Replace", "2 stored, 1 left out", "Replace")):
        (tmp_path / "invoice.txt").write_text(verb)
        choose(page, "Choose files", tmp_path / "invoice.txt")
        confirm(page, verb)
        expect(page.locator(".uploads h2")).to_have_text(told)
        assert kept in operate(server, "POST", API + "bills/read",
                               {"document": "invoice.txt"})["text"]
    expect(page.locator("td .link")).to_have_text(["invoice (2).txt", "invoice.txt"])

    # The page has not loaded this name. The document is too long for one part of the reader.
    lines = [f"Line {n} " + "äbc " * 100 + "ends." for n in range(150)]
    store(server, "bills", {"old/2020/Log [a].md": "\n\n".join(lines)})
    page.get_by_label("Find by name").fill("20/log [a]")
    expect(page.locator("td .link")).to_have_text(["old/2020/Log [a].md"])
    page.locator("td .link").click()
    settle(page)
    paragraphs = page.locator(".reader .blocks p")
    first = paragraphs.all_text_contents()
    button(page, "Show the next part").click()
    expect(paragraphs).to_have_text(lines[len(first):])
    button(page, "Show the part before").click()
    expect(paragraphs).to_have_text(lines[:len(first)])


def test_a_source_shows_its_failures_and_its_readers(
        server: Shoald, visit: Visit, tmp_path_factory: pytest.TempPathFactory) -> None:
    drive = tmp_path_factory.getbasetemp() / "drive"
    (drive / "pay.md").write_text("Wages are paid on Fridays.")
    (drive / "broken.pdf").write_text("%PDF-1.4\n")
    operate(server, "PUT", API + "shared")
    operate(server, "PUT", API + "shared/sources/drive",
            {"address": str(drive), "readers": [{"path": "*", "readers": ["group:hr"]}]})
    page = visit(server, "collection=shared&screen=operate&tab=sources")
    expect(page.get_by_role("row", name="broken.pdf")).to_contain_text("PDF")
    expect(page.locator(".card")).to_contain_text(re.compile(r"Last success: \w+ \d"))
    follow(page, "Documents")
    expect(page.get_by_role("row", name="pay.md")).to_contain_text("Readers: group:hr")
