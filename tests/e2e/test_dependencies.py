"""The guard around converters and the extractor, and the retries of files that missed a converter.

The stand-ins wait while a test holds the lock of their gate, and fail while their `broken` exists.
"""

import base64
import contextlib
import fcntl
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from provider import Provider
from shoald import BIN, Shoald, until

KEY = "k" * 40
CONVERTER = """#!/bin/sh
cd {folder}
cat "$1" >> calls; echo >> calls
flock -s converter.gate true
[ ! -e converter.broken ] || exit 3
echo "Converted: $(cat "$1")"
"""
EXTRACTOR = """#!/bin/sh
case "$1" in --parts*)
    flock -s {folder}/extractor.gate true < /dev/null
    [ ! -e {folder}/extractor.broken ] || exit 3
esac
exec {real} "$@"
"""


def acting(**names: str) -> dict[str, str]:
    user = "&".join(f"{kind}={name}" for kind, name in names.items())
    return {"api-key": f"shoal_for:{user}:{KEY}" if user else KEY}


class Rig:
    def __init__(self, server: Shoald, folder: Path) -> None:
        self.server, self.folder = server, folder

    def ok(self, method: str, rest: str, body: Any = None, **names: str) -> Any:
        path = rest if rest.startswith("/") else f"/v1/collections/c/{rest}".rstrip("/")
        return self.server.ok(method, path, body, headers=acting(**names))

    def status(self, rest: str) -> int:
        return int(self.server.call("GET", f"/v1/collections/c/{rest}", headers=acting())[0])

    def send(self, name: str, text: str, **members: Any) -> Any:
        document = {"id": name, "data": base64.b64encode(text.encode()).decode(), **members}
        return self.ok("PUT", "documents", {"documents": [document]})["documents"][0]

    def text(self, name: str, **names: str) -> str:
        return " ".join(p["text"] for p in self.ok("GET", f"documents/{name}", **names)["passages"])

    def calls(self) -> list[str]:
        return (self.folder / "calls").read_text().splitlines()

    def metric(self, name: str, subject: str, more: str = "") -> float:
        line = rf'(?m)^shoal_dependency_{name}\{{.*name="{re.escape(subject)}"{more}\}} (\S+)$'
        found = re.search(line, self.ok("GET", "/metrics"))
        return float(found[1]) if found else -1

    def await_load(self, subject: str, in_flight: int, waiting: int) -> None:
        until(lambda: (self.metric("calls_in_flight", subject), self.metric(
            "calls_waiting", subject)) == (in_flight, waiting), [self.server])

    def problems(self) -> dict[str, Any]:
        return {p["kind"]: p for p in self.ok("GET", "/v1/status")["problems"]}

    def pending(self) -> dict[str, Any]:
        """Returns the heads of the documents that wait for their converter."""
        has_member = {"must_not": [{"is_empty": {"key": "pending_conversion"}}]}
        found = self.ok("POST", "/collections/c/points/scroll", {"filter": has_member})
        return {p["payload"]["document"]: p for p in found["points"]}

    def make_due(self, name: str, **members: Any) -> None:
        head = self.pending()[name]
        due = {**head["payload"]["pending_conversion"], "due_ms": 1, **members}
        self.ok("POST", "/collections/c/points/payload?wait=true",
                {"points": [head["id"]], "payload": {"pending_conversion": due}})

    @contextlib.contextmanager
    def held(self, what: str) -> Iterator[None]:
        with (self.folder / f"{what}.gate").open("w") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            yield

    @contextlib.contextmanager
    def broken(self, what: str) -> Iterator[None]:
        (self.folder / f"{what}.broken").touch()
        try:
            yield
        finally:
            (self.folder / f"{what}.broken").unlink()


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Rig]:
    folder = tmp_path_factory.mktemp("dependencies")
    for name, script in ("convert", CONVERTER), ("extract", EXTRACTOR):
        (folder / name).write_text(script.format(folder=folder, real=BIN / "shoal-extract"))
        (folder / name).chmod(0o755)
    with Provider() as provider, Shoald(
            folder / "data", env={"SHOAL_EXTRACT": str(folder / "extract")}, args=[
                "--api-key", KEY, "--models", "off", "--zone", "eu",
                "--audit-log", folder / "audit",
                "--provider", f"{provider.url},zone=eu,embedder=word-embed",
                f"--converter=single* parallel=1 {folder}/convert",
                f"--converter=cloud* zone=us {folder}/convert",
                f"--converter=*.txt,*.log {folder}/convert"]) as server:
        until(lambda: server.ok("GET", "/v1/status", headers=acting())["providers"][0]["up"],
              [server])
        yield Rig(server, folder)


@pytest.fixture
def rig(running: Rig) -> Iterator[Rig]:
    running.ok("PUT", "", {"embedder": "word-embed"})
    (running.folder / "calls").write_text("")
    yield running
    running.ok("DELETE", "/collections/c")


@pytest.mark.parametrize("what, name, subject", [
    ("converter", "a.txt", "*.txt,*.log"), ("extractor", "a.md", "files")])
def test_files_that_wait_hold_up_no_other_request(rig: Rig, what: str, name: str,
                                                  subject: str) -> None:
    with ThreadPoolExecutor(20) as pool:
        with rig.held(what):
            uploads = [pool.submit(rig.ok, "PUT", f"files/{name}", b"Page", tenant=f"user{i}")
                       for i in range(20)]
            until(lambda: rig.metric("calls_in_flight", subject) >= 2 and rig.metric(
                "calls_in_flight", subject) + rig.metric("calls_waiting", subject) == 20)
            assert what == "extractor" or rig.metric("calls_in_flight", subject) == 2
            rig.ok("PUT", "documents", {"documents": [{"id": "ferry", "text": "The ferry left."}]})
            assert "ferry left" in str(rig.ok("POST", "search", {"text": "ferry"}))
            assert len(rig.calls()) <= 2 and not any(upload.done() for upload in uploads)
        assert not any(upload.result().get("warnings") for upload in uploads)
    rig.await_load(subject, 0, 0)


def test_tenants_take_turns(rig: Rig) -> None:
    with ThreadPoolExecutor(6) as pool, rig.held("converter"):
        for i, tenant in enumerate(["ada"] * 5 + ["bob"]):
            pool.submit(rig.ok, "PUT", f"files/single{i}", f"{tenant} {i}".encode(), tenant=tenant)
            rig.await_load("single*", 1, i)
    assert rig.calls() == ["ada 0", "ada 1", "bob 5", "ada 2", "ada 3", "ada 4"]


def test_a_file_without_a_turn_is_read_and_converted_later(rig: Rig) -> None:
    with ThreadPoolExecutor(1) as pool, rig.held("converter"):
        pool.submit(rig.ok, "PUT", "files/single1", b"First")
        rig.await_load("single*", 1, 0)
        late = until(lambda: (reply := rig.server.call(
            "PUT", "/v1/collections/c/files/single2?timeout=2", b"Second",
            headers=acting()))[0] == 200 and reply)
        assert "still busy" in str(late) and "converter_failing" not in rig.problems()
        assert rig.metric("calls_total", "single*", ',outcome="no_turn"') >= 1
    rig.make_due("single2")
    until(lambda: rig.text("single2") == "Converted: Second", [rig.server])


@pytest.mark.parametrize("what, subject", [("converter", "*.txt,*.log"), ("extractor", "files")])
def test_the_last_outcome_is_a_problem_and_a_metric(rig: Rig, what: str, subject: str) -> None:
    with rig.broken(what):
        rig.server.call("PUT", "/v1/collections/c/files/a.txt", b"One", headers=acting())
        problem = rig.problems()[f"{what}_failing"]
        assert problem["subject"] == subject and "exit code 3" in problem["cause"]
        assert rig.metric("up", subject) == 0
        assert rig.metric("calls_total", subject, ',outcome="failed"') >= 1
    rig.ok("PUT", "files/b.txt", b"Two")
    assert f"{what}_failing" not in rig.problems() and rig.metric("up", subject) == 1
    assert re.search(r'(?m)^shoal_dependency_up\{kind="provider",name="word-embed@.*"\} 1$',
                     rig.ok("GET", "/metrics"))


def test_an_impatient_client_makes_no_problem(rig: Rig) -> None:
    with rig.held("converter"):
        rig.server.call("PUT", "/v1/collections/c/files/single?timeout=1", b"A", headers=acting())
    assert "converter_failing" not in rig.problems()


def test_missed_files_are_converted_after_a_restart_and_keep_their_facts(rig: Rig) -> None:
    facts = {"title": "Pay", "metadata": {"year": 2026}, "source": "https://example.org/pay",
             "readers": ["user:ada"], "set": "wages", "hash": "own"}
    with rig.broken("converter"):
        assert "tried again" in str(rig.send("pay.txt", "Wages", **facts)["warnings"])
        rig.send("dropped.txt", "Dropped", drop_original=True)
        for name in "ada", "bob":
            rig.ok("PUT", "files/own.txt", f"Of {name}".encode(), tenant=name)
        for name in "replaced.txt", "deleted.txt":
            rig.send(name, "Outdated")
        rig.ok("PUT", "documents", {"documents": [{"id": "replaced.txt", "text": "Newer"}]})
        rig.ok("POST", "documents/delete", {"documents": ["deleted.txt"]})
        before = rig.ok("GET", "documents/pay.txt")
        assert rig.status("files/dropped.txt") == 404
        rig.server.stop()
    (rig.folder / "calls").write_text("")
    rig.server.start()
    until(lambda: not rig.pending(), [rig.server])
    assert sorted(set(rig.calls())) == ["Dropped", "Of ada", "Of bob", "Wages"]
    after = rig.ok("GET", "documents/pay.txt")
    assert rig.text("pay.txt", user="ada") == "Converted: Wages" and not after.get("warnings")
    assert all(after[key] == before[key] for key in (*facts, "created", "size"))
    assert after["version"] > before["version"]
    assert "Wages" not in str(rig.ok("POST", "search", {"text": "Wages"}, user="bob"))
    assert rig.text("own.txt", tenant="bob") == "Converted: Of bob"
    assert rig.text("dropped.txt") == "Converted: Dropped" and rig.text("replaced.txt") == "Newer"
    until(lambda: rig.status("files/pay.txt") == 200)
    assert rig.status("files/dropped.txt") == rig.status("documents/deleted.txt") == 404
    until(lambda: re.search(r'"who":"bob","from":"retry".*"converter"',
                            (rig.folder / "audit").read_text()))


def test_a_change_during_the_retry_wins(rig: Rig) -> None:
    with rig.broken("converter"):
        rig.send("a.txt", "Older")
    with rig.held("converter"):
        rig.make_due("a.txt")
        until(lambda: len(rig.calls()) == 2, [rig.server])
        rig.ok("PUT", "documents", {"documents": [{"id": "a.txt", "text": "Newer"}]})
        audited = (rig.folder / "audit").read_text().count('"from":"retry"')
    until(lambda: (rig.folder / "audit").read_text().count('"from":"retry"') > audited)
    assert rig.text("a.txt") == "Newer" and not rig.pending()


def await_failed_retry(rig: Rig, name: str) -> None:
    rig.make_due(name)
    until(lambda: any(p["payload"]["pending_conversion"]["due_ms"] > 1
                      for n, p in rig.pending().items() if n == name), [rig.server])


def test_a_retry_obeys_zones_that_were_set_meanwhile(rig: Rig) -> None:
    with rig.broken("converter"):
        rig.send("cloud.txt", "Private")
        rig.ok("PATCH", "/collections/c", {"zones": ["eu"]})
    await_failed_retry(rig, "cloud.txt")
    assert rig.calls() == ["Private"] and rig.text("cloud.txt") == "Private"
    assert "tried again" not in str(rig.send("cloud2.txt", "Forbidden")["warnings"])


def await_refused_retry(rig: Rig, name: str, **members: Any) -> None:
    def refusals() -> int:
        return len(re.findall(r'"from":"retry".*"status":403', (rig.folder / "audit").read_text()))

    before = refusals()
    rig.make_due(name, **members)
    until(lambda: refusals() > before, [rig.server])


def test_a_retry_obeys_the_zones_of_its_tenant(rig: Rig) -> None:
    rig.ok("PUT", "/v1/tenants/eve", {})
    with rig.broken("converter"):
        rig.ok("PUT", "files/cloud.txt", b"Private", tenant="eve")
        rig.ok("PATCH", "/v1/tenants/eve", {"zones": ["eu"]})
    await_refused_retry(rig, "cloud.txt")
    assert rig.calls() == ["Private"]


def test_no_other_tenant_can_be_made_to_pay(rig: Rig) -> None:
    with rig.broken("converter"):
        rig.ok("PUT", "files/a.txt", b"Costly", tenant="ada")
    ticket = rig.pending()["a.txt"]["payload"]["pending_conversion"]["ticket"]
    await_refused_retry(rig, "a.txt", ticket=ticket.replace("ada", "bob", 1))
    assert rig.calls() == ["Costly"]


def test_a_file_in_parts_is_tried_again(rig: Rig) -> None:
    with rig.broken("converter"):
        rig.ok("PUT", "files/long.txt", (b"Unfathomableness " * 60 + b"\n\n") * 1100)
    assert rig.pending()["long.txt"]["payload"]["parts"] == 2
    rig.make_due("long.txt")
    until(lambda: not rig.pending(), [rig.server])
    assert rig.text("long.txt").startswith("Converted: ")


def test_a_file_under_a_shard_key_is_tried_again(rig: Rig) -> None:
    rig.ok("DELETE", "/collections/c")
    rig.ok("PUT", "", {"embedder": "word-embed", "sharding_method": "custom"})
    for key in "north", "south":
        rig.ok("PUT", "/collections/c/shards", {"shard_key": key})
    document = {"id": "a.txt", "data": base64.b64encode(b"Quay").decode()}
    with rig.broken("converter"):
        rig.ok("PUT", "documents", {"documents": [document], "shard_key": "south"})
        rig.server.stop()
    rig.server.start()
    until(lambda: rig.server.call("POST", "/collections/c/points/scroll", {"shard_key": "north"},
                                  headers=acting())[0] == 200 and not rig.pending(), [rig.server])
    for key, texts in ("north", []), ("south", ["Converted: Quay"]):
        found = rig.ok("POST", "/collections/c/points/scroll", {"shard_key": key})["points"]
        assert [p["payload"]["text"] for p in found] == texts


def test_retries_end_after_a_week_and_begin_again_with_the_file(rig: Rig) -> None:
    with rig.broken("converter"):
        rig.send("a.txt", "Hopeless", drop_original=True)
        rig.make_due("a.txt", since_ms=1)
        until(lambda: not rig.pending(), [rig.server])
        assert rig.text("a.txt") == "Hopeless"
        rig.send("a.txt", "Hopeless", drop_original=True)
        assert list(rig.pending()) == ["a.txt"]


def test_a_collection_without_originals_holds_no_file(rig: Rig) -> None:
    rig.ok("PATCH", "/collections/c", {"keep_originals": False})
    with rig.broken("converter"):
        assert "not tried again" in str(rig.send("a.txt", "Text")["warnings"])
    assert not rig.pending()
