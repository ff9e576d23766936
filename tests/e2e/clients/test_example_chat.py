"""examples/chat in Chromium, and the programs of its guide. SHOAL_TEST_SCREENSHOTS names a folder
for pictures of the page, such as the guide's."""

import contextlib
import itertools
import os
import pathlib
import re
import socket
import subprocess
import sys
import threading

import pytest
from playwright.sync_api import Dialog, expect
from provider import Provider, chunk, silence, stream
from python_package import ROOT, run
from shoald import BIN, MODELS, scaled, until
from test_screens import browser  # noqa: F401

APP = ROOT / "examples/chat/app.py"
CHAT = "chat/completions"
PASSWORD = "a long password"
HARBOUR = """# Harbour rules

## Opening hours

The harbour opens at six in the morning and closes at ten at night. The office is closed on Sundays.

## Pilots

Boats longer than forty metres need a pilot. Book one a day ahead on channel 12.
"""
FEES = "# Mooring fees\n\nA berth costs 24 euros a night. Electricity and water are included.\n"


def environment(home):
    return {**os.environ, "PYTHONPATH": str(ROOT / "python"), "PYTHONDONTWRITEBYTECODE": "1",
            "SHOAL_LIBRARY": str(BIN.parent / "lib/libshoal-embedded.so"),
            "XDG_DATA_HOME": str(home), "SHOALD_MODELS": str(MODELS), "SHOALD_EXIT_AFTER": "1ms"}


@contextlib.contextmanager
def application(folder, *options):
    with subprocess.Popen([sys.executable, APP, "--port", "0", *options], cwd=folder, text=True,
                          env=environment(folder), stdout=subprocess.PIPE) as process:
        try:
            address = process.stdout.readline().strip()
            assert address.startswith("http://127.0.0.1:")
            yield address
        finally:
            process.terminate()


@pytest.fixture(scope="module")
def provider():
    with Provider() as running:
        yield running


@pytest.fixture(scope="module")
def app(provider, tmp_path_factory):
    with application(tmp_path_factory.mktemp("app"), "--provider", provider.url) as address:
        yield address


class User:
    """Somebody with a browser profile of their own."""

    def __init__(self, context, address, name, password):
        self.page = context.new_page()
        self.page.set_default_timeout(scaled(60_000))
        self.page.goto(address)
        self.page.get_by_label("Name").fill(name)
        self.page.get_by_label("Password").fill(password)
        self.press("Sign in")
        self.documents = self.page.locator("#documents li span")

    def press(self, name):
        self.page.get_by_role("button", name=name, exact=True).click()

    def answer_with(self, choice):
        self.page.once("dialog", lambda question: choice(question))

    def choose(self, name, content):
        expect(self.page.locator("#app")).to_be_visible()
        file = {"name": name, "mimeType": "application/octet-stream", "buffer": content}
        self.page.get_by_label("Drop or choose files").set_input_files(file)

    def upload(self, name, text):
        self.choose(name, text.encode())
        expect(self.documents.get_by_text(name, exact=True)).to_be_visible()

    def send(self, question):
        self.page.get_by_label("Question").fill(question)
        self.press("Send")
        return self.page.locator(".answer").last

    def ask(self, question):
        answer = self.send(question)
        expect(answer).not_to_have_attribute("aria-busy", "true")
        return answer

    def picture(self, name):
        if folder := os.environ.get("SHOAL_TEST_SCREENSHOTS"):
            self.page.screenshot(path=pathlib.Path(folder) / f"{name}.png")


@pytest.fixture
def sign_in(browser):  # noqa: F811
    """The test also fails if a page throws an error."""
    errors, contexts = [], []

    def new_user(address, name, password=PASSWORD, **options):
        contexts.append(browser.new_context(**options))
        contexts[-1].on("weberror", lambda error: errors.append(error.error))
        return User(contexts[-1], address, name, password)

    yield new_user
    for context in contexts:
        context.close()
    assert not errors


def test_two_users_see_only_their_own_documents(app, provider, sign_in):
    ada, bob = sign_in(app, "ada"), sign_in(app, "bob")
    ada.upload("notes.md", "The key is kept under the zanzibar pot.")
    ada.upload("diary.txt", "The ladder is kept behind the zanzibar shed.")
    bob.upload("notes.md", "The key is kept in the blue drawer.")
    expect(ada.documents).to_have_text(["diary.txt", "notes.md"])
    expect(bob.documents).to_have_text(["notes.md"])

    answer = ada.ask("Where is the ladder kept?")
    expect(answer.locator(".text")).to_contain_text("zanzibar")
    expect(answer.locator(".source").first).to_contain_text(re.compile(r"Uploaded on \d{4}-"))
    answer.locator(".text a").first.click()
    expect(ada.page.locator("dialog mark")).to_contain_text("zanzibar")

    provider.requests.clear()
    expect(bob.ask("Where is the key kept?")).to_contain_text("blue drawer")
    bob.ask("Where is the ladder kept?")
    place = "id=diary.txt&begin=0&end=40"
    bob.page.goto(f"{app}#{place}")
    expect(bob.page.locator("dialog .text")).to_contain_text(re.compile("no document|not found"))
    assert bob.page.request.delete(f"{app}api/documents?id=diary.txt").json() == {"removed": 0}
    assert "zanzibar" not in bob.page.content() and not provider.has_seen("zanzibar")
    assert "zanzibar" in ada.page.request.get(f"{app}api/source?{place}").text()

    bob.press("Close")
    bob.answer_with(Dialog.accept)
    bob.press("Remove notes.md")
    expect(bob.documents).to_have_count(0)
    ada.page.reload()
    expect(ada.documents).to_have_text(["diary.txt", "notes.md"])


def test_only_the_password_opens_an_account(app, sign_in):
    owner = sign_in(app, "cy")
    expect(owner.page.locator("#user")).to_have_text("cy")
    other = sign_in(app, "cy", "another password")
    expect(other.page.get_by_role("alert")).to_have_text("The password is wrong.")
    assert other.page.request.get(f"{app}api/documents").status == 401
    other.picture("sign-in")
    owner.press("Sign out")
    expect(owner.page.get_by_label("Password")).to_be_visible()
    assert owner.page.request.get(f"{app}api/documents").status == 401


def test_a_tab_acts_only_as_the_user_that_it_shows(app, sign_in):
    sign_in(app, "gus").upload("plan.md", "The key is kept under the zanzibar pot.")
    fay = sign_in(app, "fay")
    fay.upload("plan.md", "The key is kept in the blue drawer.")
    context, asking = fay.page.context, fay.page.context.new_page()
    asking.goto(app)
    expect(asking.locator("#user")).to_have_text("fay")
    # This changes the cookie without the pages' knowledge, as when they are asleep.
    assert context.request.post(f"{app}api/session", data={"name": "gus", "password": PASSWORD}).ok
    fay.answer_with(Dialog.accept)
    fay.press("Remove plan.md")
    asking.get_by_label("Question").fill("Where is the key kept?")
    asking.keyboard.press("Enter")
    for tab in (fay.page, asking):
        expect(tab.get_by_role("alert")).to_contain_text("Somebody else has signed in")
        assert "zanzibar" not in tab.content()
    for tab in (fay.page, asking):
        tab.reload()
        expect(tab.locator("#user")).to_have_text("gus")
    expect(fay.documents).to_have_text(["plan.md"])
    fay.press("Sign out")
    expect(asking.get_by_label("Password")).to_be_visible()
    assert context.cookies() == []


def test_nothing_is_replaced_or_deleted_unasked(app, sign_in):
    user = sign_in(app, "hal")
    user.upload("key.md", "The key is kept in the drawer.")
    user.answer_with(Dialog.dismiss)
    user.press("Remove key.md")
    user.answer_with(Dialog.dismiss)
    user.choose("key.md", b"The key is kept in the shed.")
    expect(user.page.locator("#uploads")).to_contain_text("The earlier file of this name is kept.")
    expect(user.ask("Where is the key kept?").locator(".text")).to_contain_text("drawer")
    user.answer_with(Dialog.accept)
    user.choose("key.md", b"The key is kept in the shed.")
    expect(user.page.locator("#uploads li")).to_have_count(0)
    user.page.reload()
    expect(user.ask("Where is the key kept?").locator(".text")).to_contain_text("shed")


def test_an_upload_shows_its_progress_or_why_it_failed(app, provider, sign_in, monkeypatch):
    user, go_on, usual = sign_in(app, "di"), threading.Event(), provider.embeddings

    def held(body):
        if any("Chapter 3999 " in text for text in body["input"]):
            go_on.wait()
        return usual(body)

    monkeypatch.setattr(provider, "embeddings", held)
    book = "\n\n".join(f"Chapter {n} tells of an otter. " * 8 for n in range(4000))
    try:
        user.choose("book.txt", book.encode())
        bar = user.page.get_by_role("progressbar")
        until(lambda: 0 < bar.evaluate("bar => bar.value") < 1)
        user.picture("progress")
    finally:
        go_on.set()
    expect(user.documents).to_have_text(["book.txt"])
    expect(bar).to_have_count(0)
    user.choose("broken.pdf", b"%PDF-1.7\n\x00\x01")
    expect(user.page.locator("#uploads .warning")).to_be_visible()
    expect(user.documents).to_have_text(["book.txt"])


def test_an_answer_streams_shows_its_doubts_and_can_be_stopped(app, provider, sign_in):
    user, go_on = sign_in(app, "ed"), threading.Event()
    first, invented = "The oar 🚣 is kept in <b>the boathouse</b>.", "It weighs 731 kilograms."
    user.upload("oar.txt", first)
    provider.plan(CHAT, stream(chunk(content=f"{first} [1] It weighs"), lambda _: go_on.wait(),
                               chunk("stop", content=" 731 kilograms."), b"data: [DONE]\n\n"))
    try:
        answer = user.send("Where is the oar kept?")
        expect(answer.locator(".text")).to_contain_text(first)
        expect(answer).to_have_attribute("aria-busy", "true")
    finally:
        go_on.set()
    expect(answer.locator(".doubt")).to_have_text(invented)
    expect(answer.locator(".text")).not_to_contain_text("[")
    user.picture("doubt")

    asked, hang_ups = len(provider.sent(CHAT)), provider.hang_ups
    provider.plan(CHAT, stream(silence))
    answer = user.send("And where is the oar kept in winter?")
    until(lambda: len(provider.sent(CHAT)) > asked)
    assert "boathouse" in str(provider.sent(CHAT)[-1]["messages"][:-1])  # the conversation
    user.press("Stop")
    expect(answer).to_contain_text("Stopped.")
    until(lambda: provider.hang_ups > hang_ups, seconds=40)


def test_it_runs_on_the_default_models(tmp_path, sign_in):
    with application(tmp_path) as address:
        user = sign_in(address, "ada", viewport={"width": 1100, "height": 640})
        user.upload("harbour-rules.md", HARBOUR)
        user.upload("fees.md", FEES)
        expect(user.ask("When does the harbour open?").locator(".text")).to_contain_text("six")
        answer = user.ask("How much is a berth?")
        expect(answer.locator(".text")).to_contain_text("24 euros")
        user.picture("application")
        answer.locator(".source").first.click()
        expect(user.page.locator("dialog mark")).to_contain_text("24 euros")
        user.picture("source")
        user.press("Close")
        user.page.set_viewport_size({"width": 360, "height": 700})
        user.page.emulate_media(color_scheme="dark")
        assert user.page.evaluate("document.documentElement.scrollWidth") <= 360
        user.picture("phone")


def test_a_taken_port_ends_it_first_with_one_line(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        ended = subprocess.run([sys.executable, APP, "--port", str(taken.getsockname()[1])],
                               cwd=tmp_path, env=environment(tmp_path), text=True,
                               capture_output=True, timeout=scaled(60), check=False)
    assert ended.returncode == 1 and re.fullmatch(r"Cannot listen on port .*\n", ended.stderr)
    assert not list(tmp_path.iterdir())


def test_it_uses_only_the_public_package():
    assert not re.search(r"\._[a-z]|\.call\(", APP.read_text())


def guide(language):
    """Returns the guide's program in a language, and what the guide says that it prints."""
    blocks = re.findall(r"^```(\w+)\n(.*?)^```$", (ROOT / "docs/application.md").read_text(),
                        re.MULTILINE | re.DOTALL)
    printed = [text for (before, _), (kind, text) in itertools.pairwise(blocks)
               if (before, kind) == (language, "text")]
    return "".join(text for kind, text in blocks if kind == language), "".join(printed)


def test_the_guide_in_python_on_the_default_models(tmp_path):
    program, wanted = guide("python")
    printed = run(sys.executable, "-c", program, cwd=tmp_path, env=environment(tmp_path))
    assert "".join(printed.split()) == "".join(wanted.split())
