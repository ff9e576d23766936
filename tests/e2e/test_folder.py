"""`shoal ask`, `search`, `chat`, `ui` and `mcp` on a folder, with nothing running and an empty home
directory; and what people get on a terminal."""

import contextlib
import fcntl
import json
import os
import pathlib
import re
import select
import signal
import socket
import stat
import subprocess
import termios
import urllib.error
import urllib.request

import pytest
from hub import Hub, tiny_bert
from mcp_messages import message
from shoald import BIN, MODELS, link_models, scaled, until

pytestmark = pytest.mark.skipif(not MODELS.is_dir(), reason="the build has no models")

SHOAL = (BIN / "shoal").resolve()
HARBOUR = "When does the harbour open?"
BREAD = "How long is the rye bread baked?"
COLOUR = re.compile(r"\x1b\[\d+m")


class User:
    def __init__(self, home):
        self.home, self.notes = home, home / "notes"
        self.notes.mkdir()
        self.write("harbour.txt", "The harbour opens at six. Long boats need a pilot.")
        self.write("bread.txt", "Bake the rye bread for fifty minutes at 210 degrees.")
        kept = {name: value for name, value in os.environ.items() if "SAN_" in name}
        self.env = {**kept, "HOME": str(home), "TERM": "xterm", "SHOALD_MODEL_THREADS": "1",
                    "SHOALD_MODELS": str(link_models(home / "models", ["embedder"])),
                    "SHOALC_URL": f"file://{home}/database", "SHOALD_EXIT_AFTER": "1ms"}

    def write(self, name, text):
        (self.notes / name).write_text(text)

    def start(self, *words, env=None, cwd=None, **streams):
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        return subprocess.Popen([SHOAL, *words], cwd=cwd or self.home, text=True,
                                env={**self.env, **(env or {})}, **{**pipes, **streams})

    def run(self, *words, code=0, text="", **more):
        process = self.start(*words, **more)
        out, err = process.communicate(text, timeout=scaled(120))
        assert process.returncode == code, out + err
        return out, err

    @contextlib.contextmanager
    def running(self, *words, **more):
        with self.start(*words, **more) as process:
            try:
                yield process
            finally:
                process.kill()

    def index(self):
        return self.home / ".local/share/shoal/folders"

    def servers(self):
        """The ids of the processes that keep an index of this user."""
        found = []
        for words in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
            with contextlib.suppress(OSError):
                pid = int(words.parent.name)  # A child has its parent's words until it has begun.
                if f"--data={self.home}/".encode() in words.read_bytes() and os.getsid(pid) == pid:
                    found.append(pid)
        return found


@pytest.fixture
def user(tmp_path):
    made = User(tmp_path.resolve())
    yield made
    until(lambda: not made.servers())


class Terminal:
    """A command with a terminal for all its streams."""

    def __init__(self, user, *words, env=None):
        self.master, slave = os.openpty()
        self.process = user.start(*words, env=env, stdin=slave, stdout=slave, stderr=slave,
                                  start_new_session=True,
                                  preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
        os.close(slave)
        self.unread = b""

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.master)

    def read(self, end=None):
        """Returns what is printed up to this text, or until nobody writes any more."""
        while end is None or end.encode() not in self.unread:
            assert select.select([self.master], [], [], scaled(120))[0], self.unread
            try:
                self.unread += os.read(self.master, 65536)
            except OSError:
                assert end is None, self.unread
                return self.unread.decode()
        text, _, self.unread = self.unread.partition(end.encode())
        return text.decode()

    def type(self, keys):
        """Waits until the line editor has the terminal, so that it gets the keys."""
        until(lambda: not termios.tcgetattr(self.master)[3] & termios.ICANON)
        os.write(self.master, keys.encode())


def on_terminal(user, *words, **env):
    with contextlib.closing(Terminal(user, *words, env=env)) as terminal:
        return terminal.read()


def call(assistant, tool, **arguments):
    print(json.dumps(message("tools/call", name=tool, arguments=arguments)), file=assistant.stdin,
          flush=True)
    return json.loads(assistant.stdout.readline())["result"]


def documents(assistant):
    """A slow machine may still be reading the folder when the wait for that is over."""
    listed = until(lambda: (r := call(assistant, "list_documents")) and not r["isError"]
                   and len(r["content"]) == 1 and r)
    return sorted(d["id"] for d in listed["structuredContent"]["documents"])


def test_two_commands_at_once_answer_and_leave_nothing_running(user):
    (user.notes / "noise.bin").write_bytes(bytes(range(256)))
    both = [user.start("ask", "./notes", HARBOUR), user.start("ask", ".", BREAD, cwd=user.notes)]
    (harbour, first), (bread, second) = [p.communicate(timeout=scaled(120)) for p in both]
    assert [p.returncode for p in both] == [0, 0], first + second
    assert "opens at six" in harbour and "notes/harbour.txt, line 1  file://" in harbour
    assert "fifty minutes" in bread and "notes/bread.txt, line 1" in bread
    assert sum(map(int, re.findall(r"(\d+) files? read", first + second))) == 2
    assert re.findall(r"(\d+) (?:file )?of other kinds left out", first + second) == ["1"]
    assert "collection" not in first + second
    assert not user.servers()
    assert stat.S_IMODE(user.index().stat().st_mode) == 0o700
    assert sorted(f.name for f in user.notes.iterdir()) == ["bread.txt", "harbour.txt", "noise.bin"]

    user.write("harbour.txt", "The harbour opens at nine.")
    (user.notes / "bread.txt").unlink()
    out, err = user.run("search", "~/notes", "rye bread")
    assert "at nine" in out and "at six" not in out and "bread.txt" not in out
    # The file of another kind was not opened again.
    assert "shoal: 1 file read, 1 removed" in err.splitlines() and "noise" not in err
    assert "noise.bin" in user.run("--wait", "search", "./notes", "harbour")[1]


def test_a_file_is_read_by_its_id_or_its_path(user):
    user.write("plan.md", "# Plan\n\nSail.\n\n## Crew\n\n- Ada\n")
    assert user.run("read", "./notes", "plan.md", "--section", "Crew")[0] == "## Crew\n\n- Ada\n"
    assert "Crew" in user.run("outline", ".", "notes/plan.md", cwd=user.notes)[0]
    assert user.run("read", "./notes/plan.md", "--lines", "3")[0] == "Sail.\n"


def test_commands_share_the_server_of_an_assistant(user):
    with user.running("mcp", "./notes") as assistant:
        assert documents(assistant) == ["notes/bread.txt", "notes/harbour.txt"]
        (server,) = user.servers()
        out, err = user.run("ask", "notes/", HARBOUR)
        assert "(score 0." in out and "    embed " not in out and "\x1b" not in out and not err

        shown = on_terminal(user, "ask", "notes/", HARBOUR)
        assert f"\x1b]8;;file://{user.notes}/harbour.txt#1\x1b\\notes/harbour.txt:1" in shown
        assert COLOUR.search(shown) and "score" not in shown and "embed " not in shown
        plain = on_terminal(user, "--verbose", "ask", "notes/", HARBOUR, NO_COLOR="1")
        assert not COLOUR.search(plain) and "embed " in plain
        found = on_terminal(user, "search", "notes/", HARBOUR, TERM="dumb")
        assert "\x1b" not in found
        assert "fits" not in shown
        assert re.search(r"fits\s+(\d+\s+%)", plain)[1] == re.search(r"\d+ %", found)[0]

        user.write("ferry.txt", "The ferry leaves at noon.")
        assert "notes/ferry.txt" in documents(assistant)
        assert user.servers() == [server]
        os.kill(server, signal.SIGKILL)
        until(lambda: server not in user.servers())
        assert len(documents(assistant)) == 3
        for file in user.notes.iterdir():
            file.unlink()
        assert "no file with text" in user.run("ask", "notes/", HARBOUR)[1]
        assistant.stdin.close()
        assert assistant.wait(timeout=scaled(60)) == 0 and not user.servers()


def test_a_chat_edits_lines_and_keeps_them(user):
    def answer(chat, keys):
        chat.type(keys)
        chat.read("[1]")
        return chat.read("> ")

    with contextlib.closing(Terminal(user, "chat", "./notes")) as chat:
        chat.read("> ")
        chat.type("nonsense")
        chat.read("nonsense")
        chat.type("\x03")
        chat.read("> ")
        assert "at six" in answer(chat, "does the harbour open?\x01When \r")
        assert "fifty minutes" in user.run("ask", "./notes", BREAD)[0]
        with contextlib.closing(Terminal(user, "chat", "./notes")) as second:
            second.read("> ")
            chat.type("\x04")
            chat.read()
            assert chat.process.wait() == 0  # The server that it started stays for the other.
            user.write("harbour.txt", "The harbour opens at nine.")
            assert "at nine" in answer(second, "\x1b[A\r")

            lines = f"{HARBOUR}\nDoes it need a pilot?\n/new\nDoes it need a pilot?\n"
            out = user.run("--json", "chat", "./notes", text=lines)[0]
            events = map(json.loads, out.splitlines())
            understood = [e.get("understood", "") for e in events if e["type"] == "done"]
            assert ["harbour" in text for text in understood[1:]] == [True, False]
    history = (user.index() / "indexes/notes/history").read_text()
    assert "harbour" in history and "nonsense" not in history


def test_the_console_needs_its_key_and_follows_the_folder(user):
    browser = user.home / "browser"
    browser.write_text(f'#!/bin/sh\necho "$@" > {user.home}/opened\n')
    browser.chmod(0o700)
    with user.running("ui", "./notes", env={"BROWSER": str(browser)}) as ui:
        url = ui.stdout.readline().strip()
        server, key = re.fullmatch(r"(.*)/dashboard\?collection=notes#key=(\S+)", url).groups()
        opened = until(lambda: (f := user.home / "opened").exists() and f.read_text().strip())
        assert key not in opened and url in pathlib.Path(opened).read_text()

        def get(path, key, body=None):
            request = urllib.request.Request(server + path, body and json.dumps(body).encode(),
                                             {"api-key": key, "Content-Type": "application/json"})
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as got:
                return got.read().decode()

        collection = "/v1/collections/notes"
        assert "<html" in get("/dashboard?collection=notes", "")
        with pytest.raises(urllib.error.HTTPError, match="401"):
            get(f"{collection}/documents", "guessed")
        assert "at six" in user.run("ask", "./notes", HARBOUR)[0]
        original = get(f"{collection}/files/notes%2Fbread.txt", key)
        assert original == (user.notes / "bread.txt").read_text()
        user.write("ferry.txt", "The ferry leaves at noon.")
        until(lambda: "notes/ferry.txt" in get(f"{collection}/documents", key))
        user.write(".shoalignore", "ferry.txt\n")
        until(lambda: "notes/ferry.txt" not in get(f"{collection}/documents", key))

        assert "at six" in get(f"{collection}/ask", key, {"question": HARBOUR})
        bread = {"documents": ["notes/bread.txt"]}
        with pytest.raises(urllib.error.HTTPError, match="403"):
            get(f"{collection}/documents/delete", key, bread)

        # What is changed with the server's own key is undone by the next look at every file.
        own_key = (user.index() / "key").read_text()
        get(f"{collection}/documents/delete", own_key, bread)
        user.run("--url", server, "--key", own_key, "ingest", "notes", "-", text="A stranger.")
        listed = user.run("--wait", "documents", "./notes")[0]
        assert "notes/bread.txt" in listed and "stdin" not in listed

        keyless = user.run("--url", server, "ui", "notes")
        assert keyless[0] == f"{server}/dashboard?collection=notes\n" and "key" in keyless[1]
        assert not user.run("--url", server, "--key", "wrong", "ui", code=1)[0]


def test_what_is_left_out_is_not_found(user):
    with user.running("mcp", "./notes") as assistant:
        assert len(documents(assistant)) == 2
        with user.running("mcp", "--exclude", "bread*", "./notes") as other:
            assert documents(other) == ["notes/harbour.txt"]
            assert len(documents(assistant)) == 2
        user.write(".shoalignore", "harbour.txt\n")
        assert documents(assistant) == ["notes/bread.txt"]
        assert "harbour.txt" not in user.run("--include", "*.txt", "documents", "./notes")[0]
        (user.notes / ".shoalignore").unlink()
        assert len(documents(assistant)) == 2


def test_a_question_waits_for_the_models_that_can_be_had(user):
    """The hub holds a model back, and in the end it is of no use."""
    listing = user.home / "models/models.json"
    late = {"name": "late", "kind": "reranker", "source": "someone/Late", "dims": 64}
    listing.write_text(json.dumps([*json.loads(listing.read_text()), late]))
    with Hub({"someone/Late": tiny_bert()}) as hub:
        user.env |= {"HF_ENDPOINT": hub.url, "no_proxy": "*"}
        hub.weights_given.clear()
        try:
            with contextlib.closing(Terminal(user, "chat", "./notes")) as chat:
                chat.read("> ")
                chat.type(HARBOUR + "\r")
                chat.read("late is being downloaded")
                os.write(chat.master, b"\x03")
                assert "at six" not in chat.read("> ")
            until(lambda: not user.servers())
            with user.running("ask", "./notes", HARBOUR, "--partial") as ask:
                assert any("late is being downloaded" in line for line in ask.stderr)
                assert not select.select([ask.stdout], [], [], 0.3)[0]
                hub.weights_given.set()
                assert "at six" in ask.stdout.read() and ask.wait() == 0
        finally:
            hub.weights_given.set()


def test_the_rows_of_a_sum_show_no_fit(user):
    user.write("costs.csv", "item,price\nrope,10\nsail,200\noar,35\n")
    shown = on_terminal(user, "--verbose", "ask", "./notes", "What is the total price?")
    assert "245" in shown and "costs.csv" in shown and "fits 0 %" not in shown


def test_mistakes_are_explained(user):
    assert "No such file" in user.run("ask", "./ntoes", HARBOUR, code=1)[1]
    assert "usage" in user.run("ask", "./notes", code=2)[1]
    assert "only follows its files" in user.run("mcp", "--write", "./notes", code=2)[1]
    assert "write ./notes" in user.run("ask", "notes", HARBOUR, code=1)[1]
    assert not (user.home / ".local").exists()
    assert "--limits" in user.run("ask", "./notes", HARBOUR, code=1, env={"SHOALD_LIMITS": "x"})[1]
    (user.home / "empty").mkdir()
    assert "no file with text" in user.run("ask", "./empty", HARBOUR, code=1)[1]
    user.write("blank.txt", "")
    told = user.run("ask", "notes/blank.txt", HARBOUR, code=1)[1]
    assert "blank.txt has no text" in told
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{deaf.getsockname()[1]}"
        assert "shoal ui ./notes" in user.run("--url", url, "ui", code=1)[1]


def test_first_screen_plurals_and_empty_collections(user):
    first = user.run(code=2)[1]
    examples = re.findall(r"^  shoal (\w+)", first, re.MULTILINE)
    assert examples == ["ask", "chat", "ui", "mcp", "ingest"]
    user.run("--dim", "2", "collection", "create", "books")
    out, err = user.run("--vector", "1,0", "search", "books")
    assert out == "Nothing found.\n" and "books is empty" in err
    user.run("import", "books", text='{"id": 1, "vector": [1, 0]}\n')
    assert ", 1 points," in user.run("collection", "info", "books")[0]
    assert ", 1 point," in on_terminal(user, "collection", "info", "books")
