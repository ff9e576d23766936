"""A call downloads the models that it needs and no others, and waits for them. The list is the
wheel's, and tiny models at a mock hub stand in for the real ones."""

import contextlib
import ctypes
import json
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from hub import Hub, tiny_bert, tiny_llama, tiny_roberta
from provider import Provider
from python_package import ROOT
from shoald import ALL_ROLES, BIN, SLOWDOWN, Shoald, scaled, until
from test_model_families import PUBLISHED

pytestmark = pytest.mark.skipif(SLOWDOWN > 1, reason="Python would need the sanitizer, too")

PACKAGED = json.loads((ROOT / "python/models.json").read_text())
SMALL, FAST, LARGE, READER, RERANKER, JUDGE, MULTILINGUAL = (m["name"] for m in PACKAGED)
LIBRARY = str(BIN.parent / "lib/libshoal-embedded.so")
NOTES = "/v1/collections/notes"
HARBOUR, QUESTION = "The harbour opens at six.", "When does the harbour open?"
SEARCH = {"text": "harbour", "rerank": True}
DOCUMENTS = {"documents": [{"id": "a", "text": HARBOUR}]}
#: The embedder of these tests has no known fingerprint, which a tiny model would not have.
EMBEDDER = SMALL


@pytest.fixture(scope="module")
def files() -> dict[str, Any]:
    reranker = PUBLISHED["bert-ranker"]()
    models = dict.fromkeys((SMALL, FAST, LARGE), tiny_bert()) | {
        READER: tiny_roberta(),
        RERANKER: reranker,
        MULTILINGUAL: reranker,
        JUDGE: PUBLISHED["deberta"](),
        "chat": tiny_llama(),
    }
    return {f"a/{name}": model for name, model in models.items()}


class Machine:
    """It has no model yet."""

    def __init__(self, home: Path, hub: Hub) -> None:
        self.home, self.hub = home, hub
        listed = [m | {"source": f"a/{m['name']}", "dims": 64} for m in PACKAGED]
        (home / "list").mkdir()
        (home / "list/models.json").write_text(json.dumps(listed))
        (home / "notes").mkdir()
        (home / "notes/harbour.txt").write_text(HARBOUR)
        self.env = {
            "HOME": str(home),
            "XDG_DATA_HOME": str(home / "share"),
            "HF_ENDPOINT": hub.url,
            "no_proxy": "*",
            "SHOALD_MODELS": str(home / "list"),
            "SHOALD_DOCUMENT_EMBEDDER": EMBEDDER,
            "SHOALD_EXIT_AFTER": "1ms",
            "SHOAL_LIBRARY": LIBRARY,
            "PYTHONPATH": str(ROOT / "python"),
            "PYTHONDONTWRITEBYTECODE": "1",
        }

    def start(self, *command: object) -> subprocess.Popen[str]:
        pipe, words = subprocess.PIPE, [str(word) for word in command]
        return subprocess.Popen(
            words, env=self.env, cwd=self.home, text=True, stdout=pipe, stderr=pipe
        )

    def run(self, *command: object, code: int = 0) -> tuple[str, str]:
        with self.start(*command) as process:
            out, err = process.communicate(timeout=scaled(120))
        assert process.returncode == code, err
        return out, err

    def python(self, program: str) -> tuple[str, str]:
        return self.run(sys.executable, "-c", f"import shoal\n{program}")

    @contextlib.contextmanager
    def server(self, *args: str) -> Iterator[Shoald]:
        env = {name: value for name, value in self.env.items() if name != "SHOALD_EXIT_AFTER"}
        args = ("--prefetch", "none", *args) if "--prefetch" not in args else args
        with Shoald(self.home / "served", roles=ALL_ROLES, args=list(args), env=env) as server:
            try:
                yield server
            finally:
                self.hub.weights_given.set()

    def asked(self) -> set[str]:
        return {path.split("/")[2] for _, path, _ in self.hub.asked if "/resolve/" in path}


@pytest.fixture
def machine(tmp_path: Path, files: dict[str, Any]) -> Iterator[Machine]:
    with Hub(dict(files)) as hub:
        try:
            yield Machine(tmp_path, hub)
        finally:
            hub.weights_given.set()


# --- Python and the command line ---


@pytest.mark.parametrize(
    "opening",
    [
        f"db = shoal.open('data', model='a/chat'); db.add([{HARBOUR!r}], ids=[1])",
        f"db = shoal.open('data', model='a/chat', shared=True); db.add([{HARBOUR!r}], ids=[1])",
        "db = shoal.open_folder('notes', model='a/chat')",
    ],
    ids=["embedded", "shared", "folder"],
)
def test_a_search_gets_its_embedder_and_its_reranker(machine: Machine, opening: str) -> None:
    program = f"{opening}\nprint([p.relevance for p in db.search('harbour', rerank=True)])"
    cold, _ = machine.python(f"{program}\ndb.close()")
    assert machine.asked() == {EMBEDDER, RERANKER}
    assert machine.python(f"{program}\ndb.close()".replace("'data'", "'other'")) == (cold, "")


def test_the_first_example_says_little_and_answers_as_it_does_later(machine: Machine) -> None:
    program = f"db = shoal.open('data'); db.ingest('notes'); a = db.ask({QUESTION!r})\n"
    program += "print(a, a.verdict, a.confidence, a.notes)"
    cold, told = machine.python(program)
    assert {EMBEDDER, RERANKER, READER} <= machine.asked() <= {EMBEDDER, RERANKER, READER, JUDGE}
    assert 1 <= len(told.splitlines()) <= 2, told
    assert machine.python(program) == (cold, "")


def test_the_command_line_gets_what_a_question_needs(machine: Machine) -> None:
    shoal = (BIN / "shoal", "--url", f"file://{machine.home}/data")
    machine.run(*shoal, "ingest", "notes", "notes")
    assert machine.asked() == {EMBEDDER}
    cold, _ = machine.run(*shoal, "ask", "notes", QUESTION, "--json")
    assert {RERANKER, READER} <= machine.asked() <= {EMBEDDER, RERANKER, READER, JUDGE}
    warm, _ = machine.run(*shoal, "ask", "notes", QUESTION, "--json")
    first, second = (json.loads(out.splitlines()[-1]) for out in (cold, warm))
    assert (first["answer"], first["confidence"]) == (second["answer"], second["confidence"])


@pytest.mark.parametrize("client", ["python", "shoal"])
def test_a_terminal_gets_one_line_that_is_written_over(machine: Machine, client: str) -> None:
    adds = sys.executable, "-c", "import shoal; shoal.open('data').ingest('notes', progress=print)"
    ingests = BIN / "shoal", "--url", f"file://{machine.home}/data", "ingest", "notes", "notes"
    screen, terminal = os.openpty()
    machine.hub.weights_given.clear()
    with subprocess.Popen(
        adds if client == "python" else ingests,
        env=machine.env | {"TERM": "xterm"},
        cwd=machine.home,
        stdout=subprocess.DEVNULL,
        stderr=terminal,
    ) as process:
        os.close(terminal)
        shown = b""
        while shown.count(b"is being downloaded") < 3:
            shown += os.read(screen, 4096)
        machine.hub.weights_given.set()
    os.close(screen)
    assert process.returncode == 0 and b"\n" not in shown, shown


def test_a_failed_download_fails_the_call_unless_it_may_be_partial(machine: Machine) -> None:
    del machine.hub.files[f"a/{READER}"], machine.hub.files[f"a/{RERANKER}"]
    out, err = machine.python(f"""
db = shoal.open("data")
db.add([{HARBOUR!r}])
for call in lambda: db.search("harbour", rerank=True), lambda: db.ask({QUESTION!r}):
    try:
        call()
    except shoal.Unavailable as error:
        print(error.cause, error)
print(len(db.search("harbour", rerank=False)), len(db.search("harbour", rerank=True, partial=True)))
print(db.ask({QUESTION!r}, partial=True).notes)
""")
    search, question, hits, notes = out.splitlines()
    assert search == question and search.startswith(f"model_missing {RERANKER} cannot be fetched")
    assert "shoal model install" in search and "`rerank: false` or `partial`" in search
    assert hits == "1 1" and RERANKER in notes and f"without the model {READER}" in notes
    assert "level=" not in err


def test_ctrl_c_ends_the_call_and_the_next_run_resumes(machine: Machine) -> None:
    hub, program = machine.hub, "import shoal; shoal.open('data').call('POST', '/v1/embeddings', "
    program += "{'input': 'a'})"
    hub.break_after = len(hub.files[f"a/{EMBEDDER}"]["model.safetensors"]) // 2
    send_file = hub.send_file

    def hold_back_the_rest(request: Any, data: bytes, fields: dict[str, str]) -> None:
        if request.command == "GET" and len(data) > (hub.break_after or len(data)):
            hub.weights_given.clear()
        send_file(request, data, fields)

    hub.send_file = hold_back_the_rest
    with machine.start(sys.executable, "-c", program) as process:
        assert process.stderr is not None and EMBEDDER in process.stderr.readline()
        until(lambda: any(part for _, _, part in hub.asked if part and part != "bytes=0-0"))
        process.send_signal(signal.SIGINT)
        assert "KeyboardInterrupt" in process.communicate(timeout=scaled(60))[1]
    hub.asked.clear()
    hub.weights_given.set()
    machine.run(sys.executable, "-c", program)
    parts = [part for method, path, part in hub.asked if method == "GET" and "safetensors" in path]
    assert parts and all(part and not part.startswith("bytes=0-") for part in parts), parts


# --- a server ---


def test_a_request_waits_and_is_refused_when_half_of_its_time_is_over(machine: Machine) -> None:
    with machine.server() as server, ThreadPoolExecutor() as pool:
        server.ok("PUT", NOTES, {})
        config = server.ok("GET", "/collections/notes")["config"]
        assert config["embedder_config"]["fingerprint"]
        server.ok("PUT", NOTES + "/documents", DOCUMENTS)
        machine.hub.weights_given.clear()
        waiting = pool.submit(server.ok, "POST", NOTES + "/search", SEARCH)
        for path, body, headers in (
            ("/search?timeout=1", SEARCH, {}),
            ("/search", SEARCH, {"Prefer": "wait=0"}),
            ("/search?partial=true", SEARCH, {"Prefer": "wait=0"}),
            ("/ask", {"question": QUESTION, "stream": True}, {"Prefer": "wait=0"}),
        ):
            fields: dict[str, str] = {}
            status, reply = server.call("POST", NOTES + path, body, headers=headers, fields=fields)
            assert (status, reply["status"]["cause"]) == (503, "model_downloading"), path
            assert fields["Retry-After"] == "1"
            assert reply["status"]["error"].startswith(f"the model {RERANKER} is being downloaded")
        assert not waiting.done()
        machine.hub.weights_given.set()
        assert waiting.result()["reranked"] and machine.asked() == {EMBEDDER, RERANKER}
        assert not server.times_logged("paused") and not server.ok("GET", "/v1/status")["problems"]


def test_a_call_in_c_waits_within_its_timeout(machine: Machine) -> None:
    lib, why = ctypes.CDLL(str(BIN.parent / "lib/libshoal.so")), ctypes.create_string_buffer(512)

    def embed(url: str, timeout_ms: int) -> int:
        db, reply = ctypes.c_void_p(), ctypes.c_void_p()
        options = (ctypes.c_uint64 * 5)(timeout_ms)
        assert lib.shoal_open(url.encode(), options, ctypes.byref(db), why) == 0
        request = b"POST", b"/v1/embeddings", b'{"input": "a"}'
        status: int = lib.shoal_call(db, *request, ctypes.byref(reply), why)
        lib.shoal_text_free(reply)
        lib.shoal_close(db)
        return status

    with machine.server() as server, ThreadPoolExecutor() as pool:
        url = server.nng.replace("tcp", "shoal")
        until(lambda: server.ok("GET", "/v1/status")["models"], [server])
        machine.hub.weights_given.clear()
        assert embed(url, 1000) != 0 and b"is being downloaded" in why.value
        waiting = pool.submit(embed, url, int(scaled(60) * 1000))
        machine.hub.weights_given.set()
        assert waiting.result() == 0


@pytest.mark.parametrize(
    ("word", "expected"),
    [("named", {EMBEDDER, "chat"}), ("all", {"chat", *(m["name"] for m in PACKAGED)})],
)
def test_a_server_gets_ready_as_its_operator_says(
    machine: Machine, word: str, expected: set[str]
) -> None:
    def are_there() -> bool:
        models = server.ok("GET", "/v1/status")["models"]
        return {m["name"] for m in models if not {"fetch", "on_demand"} & m.keys()} == expected

    with machine.server("--prefetch", word, "--model", "a/chat") as server:
        until(are_there, [server])
    assert machine.asked() == expected


def test_a_search_does_not_wait_behind_a_language_model(machine: Machine) -> None:
    is_asked, is_given = threading.Event(), threading.Event()
    find = machine.hub.find

    def hold_back_chat(repository: str, revision: str, name: str) -> Any:
        if repository == "a/chat":
            is_asked.set()
            is_given.wait()
        return find(repository, revision, name)

    machine.hub.find = hold_back_chat
    with machine.server("--prefetch", "named", "--model", "a/chat") as server:
        try:
            until(is_asked.is_set, [server])
            server.ok("POST", "/v1/rerank", {"query": "a", "documents": ["b"]})
        finally:
            is_given.set()


def test_a_download_that_failed_is_tried_again_for_a_later_request(machine: Machine) -> None:
    files = machine.hub.files.pop(f"a/{EMBEDDER}")
    with machine.server() as server:
        assert server.call("POST", "/v1/embeddings", {"input": "a"})[0] == 503
        machine.hub.files[f"a/{EMBEDDER}"] = files
        until(lambda: server.call("POST", "/v1/embeddings", {"input": "a"})[0] == 200, [server])


# --- a provider ---


def test_a_write_asks_its_provider_once_and_still_notices_another_model(tmp_path: Path) -> None:
    with Provider() as provider, Shoald(tmp_path, args=["--provider", provider.url]) as server:
        until(lambda: server.ok("GET", "/v1/status")["models"], [server])
        server.ok("PUT", NOTES, {})
        server.ok("PUT", NOTES + "/documents", DOCUMENTS)
        provider.requests.clear()
        stored = server.ok("PUT", NOTES + "/documents", {"documents": [{"id": "b", "text": "Oar"}]})
        assert len(provider.sent("embeddings")) == 1 and stored["tokens"] == 7
        provider.weights = "second"
        other = {"documents": [{"id": "c", "text": "Sail"}]}
        assert server.call("PUT", NOTES + "/documents", other)[0] == 409
        assert len(provider.sent("embeddings")) == 2
