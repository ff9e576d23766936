"""A long list of sleeping collections is split into pages, and promises what a short one does."""

import contextlib
import json
import pathlib
import threading
from collections.abc import Iterator
from typing import Any

import pytest
from s3 import Bucket
from shoald import Shoald, until
from stores import count, listed, make, restore, sleep, sleeping, write

FEW, MANY = 20, 520
HEAD, PAGES = "/bucket/sleeping.json", "/bucket/sleepers/"

type Objects = dict[str, bytes]


def server(folder: pathlib.Path, bucket: Bucket, *args: object) -> Shoald:
    return Shoald(folder, args=["--backup-to", "s3://bucket", *args], env=bucket.environment())


@pytest.fixture(scope="module")
def template(tmp_path_factory: pytest.TempPathFactory) -> Objects:
    """A store in which one collection sleeps."""
    with Bucket() as bucket, server(tmp_path_factory.mktemp("template") / "a", bucket) as a:
        make(a, "c", 3)
        sleep(a, "c")
        return dict(bucket.objects)


@pytest.fixture
def bucket() -> Iterator[Bucket]:
    with Bucket(is_locked=True) as running:
        yield running


def fill(bucket: Bucket, template: Objects, sleepers: int) -> None:
    """Has that collection sleep under many names, in one list as earlier releases wrote it."""
    head = json.loads(template[HEAD])
    entry = head["collections"].pop()
    bucket.objects.clear()
    for i in range(sleepers):
        number = f"{int(entry['object'], 16) ^ (i << 20):016x}"
        head["collections"].append(entry | {"name": f"c{i}", "object": number})
        for path, body in template.items():
            if path.endswith(".collection.json"):
                body = json.dumps(json.loads(body) | {"name": f"c{i}"}).encode()
            if entry["object"] in path:
                bucket.objects[path.replace(entry["object"], number)] = body
    bucket.objects[HEAD] = json.dumps(head).encode()


def pages(bucket: Bucket) -> Objects:
    return {path: body for path, body in dict(bucket.objects).items() if path.startswith(PAGES)}


def is_split(bucket: Bucket) -> bool:
    return bool(json.loads(bucket.objects[HEAD])["version"] == 2)


def entries(bucket: Bucket, name: str) -> list[Any]:
    """Looks into the store, since a listing would read all of it."""
    texts = pages(bucket).values() if is_split(bucket) else [bucket.objects[HEAD]]
    return [entry for text in texts if f'"{name}"'.encode() in text
            for entry in json.loads(text)["collections"] if entry["name"] == name]


def page_of(bucket: Bucket, name: str) -> str:
    return next(path for path, text in pages(bucket).items() if f'"{name}"'.encode() in text)


def bytes_to_wake_and_sleep(a: Shoald, bucket: Bucket, name: str) -> int:
    """Counts what is read and written, also in the background."""
    read = []
    predecessor, = {e["cluster"] for e in entries(bucket, name)} - {
        json.loads(bucket.objects[HEAD])["owner"]}

    def states() -> list[str]:
        return [e["state"] for e in entries(bucket, name) if e["cluster"] != predecessor]

    def note(method: str, path: str) -> None:
        if method == "GET":
            read.append(len(bucket.objects.get(path, b"")))

    bucket.fail, first = note, len(bucket.versions)
    write(a, name, [3])
    until(lambda: states() == ["woken"], [a])
    sleep(a, name)
    until(lambda: states() == ["asleep"], [a])
    return sum(read) + sum(len(body) for _, body in bucket.versions[first:])


def test_waking_and_sleeping_move_no_more_bytes_among_many_and_a_successor_finds_all(
    tmp_path: pathlib.Path, template: Objects, bucket: Bucket
) -> None:
    costs = {}
    for sleepers in (FEW, MANY):
        fill(bucket, template, sleepers)
        before = json.loads(bucket.objects[HEAD])["owner"]
        with server(tmp_path / str(sleepers), bucket) as a:
            restore(a)
            until(lambda old=before: json.loads(bucket.objects[HEAD])["owner"] != old, [a])
            assert is_split(bucket) == (sleepers == MANY)
            # Now and then a full comparison reads all, so the least counts.
            costs[sleepers] = min(bytes_to_wake_and_sleep(a, bucket, f"c{i}") for i in range(2))
            a.ok("POST", "/collections/aliases", {"actions": [
                {"create_alias": {"alias_name": "other", "collection_name": "c1"}}]})
            a.ok("DELETE", "/collections/c2")
            until(lambda: entries(bucket, "c1")[-1]["aliases"] and len(entries(bucket, "c2")) == 1,
                  [a])
            a.kill()
    assert costs[MANY] <= costs[FEW], costs
    lost = json.loads(bucket.objects.pop(page_of(bucket, "c3")))["collections"]
    with server(tmp_path / "successor", bucket) as b:
        assert "a page in sleepers/" in str(restore(b)["notes"])
        assert set(sleeping(b)) == {f"c{i}" for i in range(MANY)} - {
            "c2", *(entry["name"] for entry in lost)}
        assert count(b, "other") == 4 and count(b, "c4") == 3


def test_a_split_is_killed_and_pages_are_mended_encrypted_and_joined(
    tmp_path: pathlib.Path, template: Objects, bucket: Bucket
) -> None:
    fill(bucket, template, MANY)
    predecessor = json.loads(bucket.objects[HEAD])["owner"]
    killed = threading.Event()
    with server(tmp_path / "a", bucket) as a:

        def kill(method: str, path: str) -> int | None:
            if method != "PUT" or path != f"{PAGES}80.json" or killed.is_set():
                return None
            a.kill()
            killed.set()
            return 500

        for i in range(2):
            restore(a, collection=f"c{i}")
        assert not pages(bucket)  # The store is not its own yet.
        bucket.fail = kill
        with contextlib.suppress(OSError):
            a.call("POST", "/v1/snapshots", {"adopt": True})
        until(killed.is_set)
        assert not is_split(bucket) and pages(bucket)
        until(lambda: is_split(bucket), [a.start()])
        assert len(listed(a)) == MANY + 2
        assert a.ok("POST", "/v1/snapshots/verify")["sound"]
        a.stop()

        page = page_of(bucket, "c0")
        foreign = [e for e in json.loads(bucket.objects[page])["collections"]
                   if e["cluster"] == predecessor]
        bucket.objects[page] = b"{"
        until(lambda: entries(bucket, "c0"), [a.start()])
        a.stop()

        (tmp_path / "key").write_text("a1" * 32)
        a.command += ["--master-key-file", str(tmp_path / "key")]
        a.start()
        assert a.ok("POST", "/v1/snapshots")["encrypted"]
        assert all(text.startswith(b"SHOALEN1") for text in pages(bucket).values())
        assert len(listed(a)) == MANY + 2 - len(foreign)
        write(a, "c0", [3])
        sleep(a, "c0")

        assert a.call("DELETE", f"/v1/snapshots/sleep-{predecessor}")[0] == 200
        until(lambda: not pages(bucket), [a])
        assert {c["collection"] for c in listed(a)} == {"c0", "c1"}
        assert (count(a, "c0"), count(a, "c1")) == (4, 3)
