"""Converters: a stand-in command and stand-in servers read the files that match their patterns."""

import base64
import http.server
import json
import os
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any, ClassVar

import pytest
from provider import Provider, whole
from shoald import BIN, Shoald, until
from test_files import pdf

KEY = {"api-key": "operators-key"}
PAGES = "# Harbour\n\nThe quay opens at six.\n\f\f---\n\n## Fees\n\nMooring is free.\n\f"
# It notes its call, and does what the file's last line says.
COMMAND = """
import json, os, subprocess, sys
order = json.loads(open(sys.argv[-1], "rb").read().splitlines()[-1])
child = subprocess.Popen(["sleep", "600"]) if order.get("hang") else None
with open(sys.argv[1], "a") as log:
    print(json.dumps({"argv": sys.argv[2:], "env": dict(os.environ), "child": child and child.pid}),
          file=log)
if child:
    child.wait()
sys.stdout.write(order.get("say", ""))
sys.exit(order.get("exit", 0))
"""


def file(**order: Any) -> bytes:
    return pdf(["The own reader says hello."]) + json.dumps(order).encode()


class Service(http.server.BaseHTTPRequestHandler):
    requests: ClassVar[list[tuple[str, Any, bytes]]] = []

    def log_message(self, *_: Any) -> None:
        pass

    def do_PUT(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.requests.append((self.path, self.headers, body))
        if self.path == "/echo":
            order = json.loads(body.splitlines()[-1])
            whole(order["status"], b"Please wait.", Content_Type=order["type"])(self)
        else:
            whole(200 if self.path == "/plain" else 307, PAGES.encode(), Location="/plain",
                  Content_Type="text/Markdown; charset=utf-8")(self)


class Rig:
    def __init__(self, server: Shoald, folder: Path) -> None:
        self.server, self.folder, self.count = server, folder, 0

    def ok(self, method: str, rest: str, body: Any = None, key: Any = None) -> Any:
        return self.server.ok(method, f"/v1/collections/c{self.count}{rest}", body,
                              headers=key or KEY)

    def new(self, **settings: Any) -> None:
        if self.count > 0:  # Its files would be tried again during later tests.
            self.server.ok("DELETE", f"/collections/c{self.count}", headers=KEY)
        self.count += 1
        self.ok("PUT", "", {"embedder": "word-embed", **settings})
        (self.folder / "calls").write_text("")
        Service.requests.clear()

    def calls(self) -> list[Any]:
        return [json.loads(line) for line in (self.folder / "calls").read_text().splitlines()]

    def put(self, name: str, data: bytes, key: Any = None) -> str:
        """Returns the warnings."""
        return " ".join(self.ok("PUT", f"/files/{name}", data, key).get("warnings", []))

    def pages(self, name: str) -> dict[str, int]:
        chunks = self.ok("GET", f"/documents/{name}")["passages"]
        return {word: c["page"] for c in chunks for word in ("quay", "Mooring", "hello")
                if word in c["text"]}

    def ingest(self, *words: str) -> str:
        done = subprocess.run([BIN / "shoal", "--url", f"http://{self.server.http}", "--api-key",
                               KEY["api-key"], "ingest", f"c{self.count}", *words],
                              cwd=self.folder, capture_output=True, text=True, check=True)
        return done.stdout + done.stderr


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Rig]:
    folder = tmp_path_factory.mktemp("converters")
    (folder / "convert.py").write_text(COMMAND)
    (folder / "source").mkdir()
    (folder / "data" / "converting").mkdir(parents=True)
    (folder / "data" / "converting" / "left-by-a-crash").touch()
    service = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service)
    threading.Thread(target=service.serve_forever, args=(0.05,), daemon=True).start()
    url = f"http://127.0.0.1:{service.server_port}"
    command = f"{sys.executable} {folder}/convert.py {folder}/calls $HOME;"
    converters = [f"slow* timeout=3 {command}", f"cloud* zone=us {command}",
                  f"tika* {url}/tika",
                  f"plain* zone=eu key-env=SECRET {url}/plain", f"moved* {url}/moved",
                  f"echo* {url}/echo", f"*.pdf,*.odd {command}"]
    with Provider() as provider, Shoald(folder / "data", env={"SECRET": "hush"}, args=[
            "--api-key", KEY["api-key"], "--models", "off", "--zone", "eu",
            "--source-roots", folder / "source", "--audit-log", folder / "audit",
            "--provider", f"{provider.url},zone=eu,embedder=word-embed",
            *(f"--converter={c}" for c in converters)]) as server:
        until(lambda: server.ok("GET", "/v1/status", headers=KEY)["providers"][0]["up"], [server])
        yield Rig(server, folder)
    service.shutdown()


@pytest.fixture
def rig(running: Rig) -> Rig:
    running.new()
    return running


def test_a_command_gets_a_path_and_no_secret_and_leaves_nothing(rig: Rig) -> None:
    assert rig.put("a%20$(b).PDF", file(say=PAGES)) == ""
    assert rig.pages("a%20$(b).PDF") == {"quay": 1, "Mooring": 3}
    [call] = rig.calls()
    assert call["argv"][0] == "$HOME;" and call["argv"][1].endswith("/document.PDF")
    assert "hush" not in json.dumps(call) and not any("SHOAL" in name for name in call["env"])
    assert os.listdir(rig.folder / "data" / "converting") == []
    rig.put("other.bin", file(say=PAGES))
    assert rig.pages("other.bin") == {"hello": 1} and len(rig.calls()) == 1


def test_a_server_gets_the_file(rig: Rig) -> None:
    name = "plain.pdf"
    assert rig.put(name, file()) == ""
    [(_, fields, body)] = Service.requests
    assert body == file() and fields["Authorization"] == "Bearer hush"
    pages = rig.ok("POST", "/read", {"document": name, "page": 3})
    assert "Mooring" in json.dumps(pages) and "quay" not in json.dumps(pages)


@pytest.mark.parametrize("name, order, reason", [
    ("a.pdf", {"say": PAGES, "exit": 3}, "exit code 3"), ("a.pdf", {"say": "\f\n"}, "no text"),
    ("slow.pdf", {"hang": True}, "in time"), ("moved.pdf", {}, "status 307"),
    ("a.pdf", {"say": "<!-- image -->\n"}, "no text"), ("a.pdf", {"say": ""}, "no text"),
    ("a.pdf", {"say": "<!-- image -->\n<!-- page break -->\n![](a.png)\n\n---\n"}, "no text"),
    ("echo.pdf", {"status": 202, "type": "text/plain"}, "status 202"),
    ("echo.pdf", {"status": 200, "type": "application/json"}, "type of its reply"),
    ("echo.pdf", {"status": 200, "type": "text/html; charset=utf-8"}, "type of its reply")])
def test_the_own_reader_takes_over(rig: Rig, name: str, order: Any, reason: str) -> None:
    warning = rig.put(name, file(**order))
    assert warning.count("without its converter") == 1 and reason in warning
    assert rig.pages(name) == {"hello": 1}
    for child in filter(None, (call["child"] for call in rig.calls())):
        line = Path(f"/proc/{child}/cmdline")
        until(lambda line=line: not line.exists() or line.read_bytes() == b"")


def test_zones_and_local_only_are_obeyed(rig: Rig) -> None:
    rig.new(zones=["eu"])
    assert "zones" in rig.put("cloud.pdf", file(say=PAGES))
    assert "zones" in rig.put("tika.pdf", file())
    assert rig.calls() == Service.requests == []
    assert rig.put("plain.pdf", file()) == rig.put("a.pdf", file(say=PAGES)) == ""
    rig.new()
    rig.server.ok("PATCH", f"/collections/c{rig.count}", {"local_only": True}, headers=KEY)
    sent = rig.ok("PUT", "/documents", {"defer": True, "documents": [
        {"id": name, "data": base64.b64encode(file(say=PAGES)).decode()}
        for name in ("plain.pdf", "cloud.pdf", "a.pdf")]})["documents"]
    assert ["local_only" in str(d.get("warnings")) for d in sent] == [True, True, False]
    assert Service.requests == [] and len(rig.calls()) == 1
    assert [c["patterns"] for c in rig.ok("GET", "/converters")["converters"]] == [
        "slow*", "*.pdf\n*.odd"]


def test_the_audit_log_names_a_converter_without_zones(rig: Rig) -> None:
    rig.put("own.bin", file())
    rig.put("plain.pdf", file())
    mark = rig.ok("GET", "/documents/plain.pdf")["reader"].split("converter=")[1]
    [line] = until(lambda: [line for line in (rig.folder / "audit").read_text().splitlines()
                            if f"/c{rig.count}/files/" in line])
    assert {"converter": mark, "zone": "eu"} in json.loads(line)["sent_to"]


def test_ingest_and_a_source_tell_of_a_forbidden_converter(rig: Rig) -> None:
    rig.new(zones=["eu"])
    folder = rig.folder / "source" / "forbidden"
    folder.mkdir()
    (folder / "tika.pdf").write_bytes(file())
    assert rig.ingest(str(folder)).count("do not allow it") == 1
    rig.new()
    rig.server.ok("PATCH", f"/collections/c{rig.count}", {"local_only": True}, headers=KEY)
    rig.ok("PUT", "/sources/s", {"address": str(folder)})
    [document] = until(lambda: rig.ok("POST", "/documents/list", {})["documents"], [rig.server])
    assert "local_only" in str(document["warnings"]) and Service.requests == []


def test_a_result_is_reused_within_its_tenant_while_a_document_has_it(rig: Rig) -> None:
    keys = []
    for name in "ada", "bob":
        rig.server.ok("PUT", f"/v1/tenants/{name}", {}, headers=KEY)
        grant = {"collections": [f"c{rig.count}"]}
        keys.append({"api-key": rig.server.ok("POST", f"/v1/tenants/{name}/keys", grant,
                                              headers=KEY)["key"]})
    data = file(say=PAGES)
    rig.put("a.pdf", data, keys[0])
    rig.put("b.pdf", data, keys[0])
    rig.ok("PUT", "/documents", {"documents": [
        {"id": "c", "name": "c.pdf", "data": base64.b64encode(data).decode()}]}, keys[0])
    assert len(rig.calls()) == 1
    assert "Mooring" in json.dumps(rig.ok("GET", "/documents/c", key=keys[0]))
    rig.put("a.pdf", data, keys[1])
    assert len(rig.calls()) == 2
    rig.ok("POST", "/documents/delete", {"documents": ["a.pdf", "b.pdf", "c"]}, keys[0])
    rig.put("a.pdf", data, keys[0])
    assert len(rig.calls()) == 3


HEAD = "| Item | Amount |\n|---|---|\n"
ROWS = HEAD + "| Rope | 120.50 |\n| Paint | 31.25 |\n"


@pytest.mark.parametrize("text, total, is_confirmed", [
    (ROWS, 151.75, False), (ROWS + "| Total | 151.75 |\n", 151.75, True),
    (ROWS + "| Total | 171.75 |\n", 151.75, False),
    (ROWS + "\f" + HEAD + "| Oil | 7.10 |\n| Tar | 2.00 |\n| Total | 160.85 |\n", 160.85, True)])
def test_only_arithmetic_confirms_a_table(rig: Rig, text: str, total: float,
                                          is_confirmed: bool) -> None:
    rig.put("bill.pdf", file(say=text))
    [table] = rig.ok("POST", "/tables", {})["tables"]
    assert table.get("unconfirmed", False) != is_confirmed
    result = rig.ok("POST", "/sql", {"query": f"SELECT sum(amount) FROM {table['name']}"})
    assert result["rows"] == [[total]]
    answer = rig.ok("POST", "/ask", {"question": "What is the amount of Rope?", "effort": "quick"})
    assert (answer["verdict"] == "verified") == is_confirmed


def test_ingest_sends_the_file_and_tries_a_failed_one_again(rig: Rig) -> None:
    (rig.folder / "good.odd").write_bytes(b"\0\1\n" + json.dumps({"say": PAGES}).encode())
    (rig.folder / "bad.pdf").write_bytes(file(exit=3))
    said = rig.ingest("good.odd", "bad.pdf")
    assert said.count("exit code 3") == 1 and ", 1 with warnings" in said
    assert rig.pages("good.odd") == {"quay": 1, "Mooring": 3}
    assert "file" not in rig.ok("GET", "/documents/good.odd")
    rig.ingest("good.odd", "bad.pdf")
    assert len(rig.calls()) == 3
    rig.ingest("--keep-originals", "good.odd")
    assert "file" in rig.ok("GET", "/documents/good.odd")
    stored = rig.ok("PUT", "/documents", {"documents": [
        {"id": "old.pdf", "text": "A", "reader": "5"}]})
    assert "without its converter" in stored["documents"][0]["warnings"][0]


def test_a_source_uses_the_converter(rig: Rig) -> None:
    folder = rig.folder / "source" / "allowed"
    folder.mkdir()
    (folder / "a.pdf").write_bytes(file(say=PAGES))
    rig.ok("PUT", "/sources/s", {"address": str(folder)})
    [document] = until(lambda: rig.ok("POST", "/documents/list", {})["documents"], [rig.server])
    assert "converter=" in document["reader"] and document["pages"] == 3


@pytest.mark.parametrize("value", ["*.pdf", "*.pdf cat", "*.pdf timeout=0 /bin/cat", "*.pdf /none"])
def test_a_wrong_setting_stops_the_start(tmp_path: Path, value: str) -> None:
    command = Shoald(tmp_path, args=["--models", "off", "--converter", value]).command
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode != 0 and "--converter" in done.stderr


@pytest.mark.parametrize("value, is_valid", [
    ("*.pdf relative", False), ("*.pdf /none", False), ("*.pdf /bin/cat", True)])
def test_config_refuses_a_wrong_setting(rig: Rig, tmp_path: Path, value: str,
                                        is_valid: bool) -> None:
    env = {"HOME": str(tmp_path), "SHOALC_URL": f"http://{rig.server.http}"}
    done = subprocess.run([BIN / "shoal", "config", "set", "converter", value], env=env,
                          capture_output=True, text=True, timeout=60, check=False)
    assert (done.returncode == 0) == (tmp_path / ".config/shoal/settings").exists() == is_valid
    assert is_valid or "converter: " in done.stderr
