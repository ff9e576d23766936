"""The server parses no document itself: a worker does, and its crash costs one document."""

import os
import pathlib
import signal
import subprocess
import sys

import pytest
from shoald import ALL_ROLES, BIN, Shoald

API = "/v1/collections/docs/documents"
# Stands for shoal-extract. It hands each batch on to the real program, but crashes at one word.
CRASHING = f"""#!{sys.executable} -S
import os, resource, signal, struct, subprocess, sys

def read(file):
    head = file.read(20)
    return head and head + file.read(struct.unpack("5I", head)[4])

real = subprocess.Popen(["{BIN}/shoal-extract", *sys.argv[1:]], stdin=-1, stdout=-1)
while batch := read(sys.stdin.buffer):
    if b"poison" in batch:
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        os.kill(os.getpid(), signal.SIGSEGV)
    real.stdin.write(batch)
    real.stdin.flush()
    os.write(1, read(real.stdout))
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    program = tmp_path_factory.mktemp("sandbox") / "crashing"
    program.write_text(CRASHING)
    program.chmod(0o700)
    with Shoald(program.with_name("data"), roles=ALL_ROLES, kinds=["embedder"],
                env={"SHOAL_EXTRACT": program}) as s:
        s.wait_models()
        s.ok("PUT", "/v1/collections/docs", {})
        yield s


def has_parsers(program):
    return {name for name in (b"gumbo_parse", b"cmark_parser") if name in program.read_bytes()}


def test_only_the_sandboxed_program_has_the_parsers():
    assert len(has_parsers(BIN / "shoal-extract")) == 2
    libraries = pathlib.Path(os.environ["SHOAL_LIB_DIR"])
    for program in BIN / "shoald", BIN / "shoal", libraries / "libshoal-embedded.so":
        linked = subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout
        assert not has_parsers(program) and "gumbo" not in linked and "cmark" not in linked


def test_a_crash_of_the_parser_fails_one_document(server):
    documents = [
        {"id": "a", "type": "text/markdown", "text": "# Larch\n\nIt sheds its needles."},
        {"id": "b", "type": "text/html", "text": "<p>poison"},
        {"id": "c", "type": "text/html", "text": "<title>Fir</title>It keeps them."},
    ]
    status, answer = server.call("PUT", API, {"documents": documents})
    assert status == 400
    assert "documents[1]: damaged: its reader crashed (signal 11)" in answer["status"]["error"]
    stored = server.ok("PUT", API, {"documents": documents, "skip_errors": True})["documents"]
    assert [d.get("code") for d in stored] == [None, "parse_failed", None]
    assert sorted(d["title"] for d in server.ok("GET", API)["documents"]) == ["Fir", "Larch"]


def test_no_worker_serves_two_tenants_or_collections(server):
    def starts_worker(path, headers):
        before = set(server.children())
        server.ok("PUT", path, {"documents": [{"id": "d", "text": "A text."}]}, headers=headers)
        return bool(set(server.children()) - before)

    server.ok("PUT", "/v1/collections/more", {})
    callers = [(API.replace("docs", "more"), {})]
    for name in "ada", "bob":
        server.ok("PUT", f"/v1/tenants/{name}")
        key = server.ok("POST", f"/v1/tenants/{name}/keys", {"collections": ["docs"]})["key"]
        callers.append((API, {"api-key": key}))
    assert [starts_worker(*caller) for caller in callers * 2] == [True] * 3 + [False] * 3


def test_a_worker_outlasts_the_signals_that_stop_a_process_group(server):
    server.ok("PUT", "/v1/collections/lasting", {})
    path, body = API.replace("docs", "lasting"), {"documents": [{"id": "d", "text": "A text."}]}
    before = set(server.children())
    server.ok("PUT", path, body)
    (worker,) = set(server.children()) - before
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
        os.kill(worker, number)
    server.ok("PUT", path, {"documents": [{"id": "e", "text": "Another text."}]})
    assert set(server.children()) - before == {worker}


def test_a_server_without_the_program_says_so_at_its_start(tmp_path):
    with Shoald(tmp_path / "data", env={"SHOAL_EXTRACT": tmp_path / "none"}) as alone:
        assert alone.times_logged("no documents can be stored") == 1


@pytest.mark.parametrize("program", ["shoal-extract", "shoal-extract-text", "shoal", "shoald"])
def test_no_library_is_loaded_from_the_current_folder(tmp_path, program):
    (tmp_path / "libc.so.6").write_text("a file of the user")
    done = subprocess.run([BIN / program, "--version"], cwd=tmp_path, capture_output=True,
                          stdin=subprocess.DEVNULL, check=False)
    assert b"libc.so.6" not in done.stderr
