"""Encrypted stores: they show nothing, open only with the master key, and notice every change."""

import contextlib
import json
import os
import pathlib
import random
import shutil
import struct
import subprocess
import threading
from collections.abc import Iterable, Iterator
from typing import Any

import pytest
from s3 import Bucket
from shoald import BIN, Shoald, scaled, until
from stores import count, health, listed, make, restore, shoal, sleep, sleeping, write

import wire

OLD, NEW, OTHER = (f"{n:02x}" * 32 for n in (0xA1, 0xB2, 0xC3))
KEY_OBJECTS = ("store.key", "store-copy.key")
VECTOR = [1234.5, -77.25, 0.8125, 9001.0]
EARLIER = pathlib.Path(__file__).parent / "earlier/features/0814e0a.tar.xz"

type Objects = dict[str, bytes]


@pytest.fixture
def store(tmp_path: pathlib.Path) -> pathlib.Path:
    return tmp_path / "store"


@pytest.fixture
def server(tmp_path: pathlib.Path, store: pathlib.Path) -> Iterator[Shoald]:
    with keyed(tmp_path / "a", store, OLD) as running:
        yield running


def give_keys(data: pathlib.Path, *keys: str) -> pathlib.Path:
    path = data.with_suffix(".key")
    path.write_text("\n".join(keys) + "\n")
    return path


def keyed(data: pathlib.Path, store: object, *keys: str, **more: Any) -> Shoald:
    given = ["--master-key-file", give_keys(data, *keys)] if keys else []
    return Shoald(data, args=["--backup-to", store, *given, *more.pop("args", ())], **more)


def back_up(server: Shoald) -> Any:
    return server.ok("POST", "/v1/snapshots")


def verify(server: Shoald) -> Any:
    return server.ok("POST", "/v1/snapshots/verify")


def refusal(server: Shoald, method: str, path: str, body: object = None) -> tuple[int, str]:
    status, answer = server.call(method, path, body)
    assert status != 200, answer
    return status, answer["status"]["error"]


def objects(store: pathlib.Path) -> Objects:
    """Leaves out the gateways' tokens, and files that are being written."""
    found = {}
    for path in store.rglob("*"):
        if path.is_file() and path.parent.name != "gateways" and path.suffix != ".tmp":
            try:
                found[str(path.relative_to(store))] = path.read_bytes()
            except FileNotFoundError:
                continue
    return found


def shown(stored: Objects, texts: Iterable[bytes]) -> set[bytes]:
    return {text for text in texts for name, body in stored.items() if text in name.encode() + body}


def found(server: Shoald, name: str) -> Any:
    """Searches by a vector and a word, which a sleeping collection answers from its store."""
    return server.ok("POST", f"/collections/{name}/points/query", {
        "query": VECTOR, "with_payload": True, "with_vector": True, "limit": 1,
        "filter": {"must": [{"key": "plantedfield", "match": {"text": "plantedword"}}]},
    })["points"][0]


def plant(server: Shoald) -> list[bytes]:
    """Stores something of every kind, and returns the texts that would give it away."""
    server.ok("PUT", "/v1/tenants/plantedtenant", {})
    key = server.ok("POST", "/v1/tenants/plantedtenant/keys")
    for name in ("plantedawake", "plantedsleeper"):
        path = f"/collections/{name}"
        server.ok("PUT", path, {"vectors": {"size": 4, "distance": "Dot"}, "shard_number": 2,
                                "metadata": {"note": "plantedsetting"}})
        server.ok("PUT", f"{path}/index?wait=true",
                  {"field_name": "plantedfield", "field_schema": "text"})
        server.ok("PUT", f"{path}/points?wait=true", {"points": [
            {"id": i, "vector": VECTOR, "payload": {"plantedfield": "a plantedword"}}
            for i in range(8)]})
    server.ok("POST", "/collections/aliases", {"actions": [
        {"create_alias": {"collection_name": "plantedsleeper", "alias_name": "plantedalias"}}]})
    sleep(server, "plantedsleeper")
    back_up(server)
    server.ok("POST", "/v1/collections/plantedawake/points/erase", {"points": [7]})
    texts = [f"planted{kind}" for kind in
             ("tenant", "awake", "sleeper", "setting", "field", "word", "alias")]
    return [*(text.encode() for text in (*texts, key["id"], '"protections"')),
            struct.pack("<4f", *VECTOR)]


def test_nothing_stands_in_the_clear_and_the_key_alone_brings_all_back(
    tmp_path: pathlib.Path, store: pathlib.Path
) -> None:
    with keyed(tmp_path / "plain", tmp_path / "plain-store") as plain:
        texts = plant(plain)
        assert shown(objects(tmp_path / "plain-store"), texts) == set(texts)
    with keyed(tmp_path / "a", store, OLD, args=["--log-level", "debug"]) as a:
        texts = [*plant(a), OLD.encode(), bytes.fromhex(OLD)]
        hit = found(a, "plantedalias")
        assert hit["vector"] == VECTOR and sleeping(a) == {"plantedsleeper": 8}
        assert verify(a)["sound"]
        assert all(copy["encrypted"] for copy in (*a.ok("GET", "/v1/snapshots"), *listed(a)))
        assert shoal(a, "snapshot", "list")[1].count("encrypted") == 2
    stored = objects(store)
    assert "protections.json" in stored and not shown(stored, texts)
    assert OLD not in (tmp_path / "a.log").read_text()
    command = ["--master-key-command", f"cat {tmp_path / 'a.key'}"]
    with keyed(tmp_path / "b", store, args=command) as b:
        report = restore(b)
        assert (report["tenants"], report["keys"], report["aliases"]) == (1, 1, 1)
        assert report["asleep"] == ["plantedsleeper"] and "encrypted" not in str(report["notes"])
        assert count(b, "plantedawake") == 7 and found(b, "plantedalias") == hit
        b.ok("POST", "/collections/plantedsleeper/points/delete?wait=true", {"points": [0]})
        assert count(b, "plantedsleeper") == 7 and not sleeping(b)
        restore(b, b.ok("GET", "/v1/snapshots")[0]["name"], collection="plantedsleeper")
        assert count(b, "plantedsleeper") == 8


def test_only_changes_are_sent_and_equal_collections_share_no_part(
    server: Shoald, store: pathlib.Path
) -> None:
    draw = random.Random(1)
    points = [{"id": i, "vector": [i, 1], "payload": {"text": draw.randbytes(1000).hex()}}
              for i in range(1000)]
    sent = {}
    for name in ("c", "twin"):
        make(server, name, 1)
        server.ok("PUT", f"/collections/{name}/points?wait=true", {"points": points})
        sent[name] = back_up(server)["sent_bytes"]
    assert min(sent.values()) > 2_000_000
    write(server, "c", [500], mark="changed")
    assert back_up(server)["sent_bytes"] < sent["c"] / 3
    for backup in server.ok("GET", "/v1/snapshots")[:-1]:
        server.ok("DELETE", f"/v1/snapshots/{backup['name']}")
    assert verify(server)["parts"] == len(list(store.glob("parts/*/*")))
    restore(server)
    assert server.ok("GET", "/collections/c/points/500")["payload"] == {"mark": "changed"}


@pytest.mark.parametrize(("keys", "text"), [((), "none was given"), ((OTHER,), "and was given")])
def test_a_wrong_or_missing_key_is_named_and_changes_nothing(
    tmp_path: pathlib.Path, store: pathlib.Path, keys: tuple[str, ...], text: str
) -> None:
    with keyed(tmp_path / "a", store, OLD) as a:
        make(a, "c", 5)
        make(a, "asleep", 3)
        sleep(a, "asleep")
        names = [back_up(a)["name"] for _ in range(2)]
    before = objects(store)
    schedule = ["--backup-every", "1h", "--backup-keep", "1"]
    with keyed(tmp_path / "a", store, *keys, args=schedule) as a:
        for method, path in (("GET", ""), ("POST", ""), ("POST", "/verify"),
                             ("POST", "/latest/restore"), ("DELETE", f"/{names[0]}")):
            status, said = refusal(a, method, f"/v1/snapshots{path}")
            assert status == 403 and text in said and "damaged" not in said, said
        assert text in refusal(a, "POST", "/v1/collections/c/sleep")[1]
        assert text in refusal(a, "POST", "/collections/asleep/points/count", {})[1]
        assert text in refusal(a, "POST", "/v1/collections/asleep/wake")[1]
        refusal(a, "POST", "/v1/snapshots/rotate-key")
        assert text in str(a.ok("POST", "/v1/collections/c/points/erase", {"points": [0]}))
        until(lambda: text in str(health(a)), [a])
        assert count(a, "c") == 4
    assert objects(store) == before
    with keyed(tmp_path / "a", store, OTHER, OLD) as a:
        assert count(a, "asleep") == 3 and verify(a)["sound"]


def test_a_bad_key_file_keeps_the_server_from_starting(tmp_path: pathlib.Path) -> None:
    run = subprocess.run(
        [BIN / "shoald", "--data", tmp_path / "a", "--http", "127.0.0.1:0", "--nng",
         "tcp://127.0.0.1:0", "--roles", "gateway,node,catalog",
         "--master-key-file", give_keys(tmp_path / "a", OLD[:-1])],
        capture_output=True, text=True, timeout=scaled(60), check=False)
    assert run.returncode != 0 and "line 1 is no key" in run.stderr and OLD[:8] not in run.stderr


def test_changed_swapped_cut_and_plain_objects_are_damage(
    server: Shoald, store: pathlib.Path, tmp_path: pathlib.Path
) -> None:
    make(server, "c", 5)
    make(server, "d", 6)
    name = back_up(server)["name"]
    server.ok("DELETE", "/collections/c")
    with keyed(tmp_path / "plain", tmp_path / "plain-store") as plain:
        make(plain, "c", 1)
        plain_name = back_up(plain)["name"]
    forged = objects(tmp_path / "plain-store")
    shutil.copytree(tmp_path / "plain-store/parts", store / "parts", dirs_exist_ok=True)
    target = store / f"backups/{name}/0.json"
    sound = target.read_bytes()
    for spoiled in (sound[:60] + bytes([sound[60] ^ 1]) + sound[61:], sound[:40], sound[:-1],
                    target.with_name("1.json").read_bytes(),
                    forged[f"backups/{plain_name}/0.json"]):
        target.write_bytes(spoiled)
        status, said = refusal(server, "POST", f"/v1/snapshots/{name}/restore", {"collection": "c"})
        assert status == 500 and "0.json" in said and "damaged" in said, said
    assert "not encrypted as it must be" in str(verify(server)["damaged"])
    target.write_bytes(sound)
    restore(server, name)

    stored = objects(store)
    parts = [part for part in stored if part.startswith("parts/") and part not in forged]
    largest = max(parts, key=lambda part: len(stored[part]))
    (store / largest).write_bytes(stored[largest][:-1] + bytes([stored[largest][-1] ^ 1]))
    report = verify(server)
    assert report["repaired"] == 1 or largest[-64:] in str(report["damaged"])
    (store / largest).write_bytes(stored[largest])

    (store / "index.json").write_bytes(forged["index.json"])
    assert [b["name"] for b in server.ok("GET", "/v1/snapshots")] == [name]
    assert verify(server)["sound"] and (store / "index.json").read_bytes() == stored["index.json"]
    for object_name in ("index.json", "index-copy.json"):
        (store / object_name).write_bytes(forged["index.json"])
    for object_name in KEY_OBJECTS:
        (store / object_name).unlink()
    assert "not encrypted as it must be" in refusal(server, "GET", "/v1/snapshots")[1]


def test_a_bad_part_is_sent_again_and_a_bad_block_fails_the_read(
    server: Shoald, store: pathlib.Path
) -> None:
    make(server, "c", 50)
    back_up(server)
    part = max(store.glob("parts/*/*"), key=lambda path: path.stat().st_size)
    sound = part.read_bytes()
    os.truncate(part, 100)
    assert verify(server)["repaired"] == 1 and part.read_bytes() == sound
    sleep(server, "c")
    spoiled = [path for path in store.glob("sleeping/*." + "?" * 64)
               if not path.read_bytes().startswith(b"SHOALSC1")]
    for path in spoiled:
        path.write_bytes(bytes(byte ^ 1 for byte in path.read_bytes()))
    said = refusal(server, "POST", "/collections/c/points/scroll", {"with_vector": True})[1]
    assert any(path.name in said for path in spoiled), said


def test_either_object_of_the_key_will_do_and_without_both_no_new_key_is_drawn(
    server: Shoald, store: pathlib.Path
) -> None:
    make(server, "c", 5)
    back_up(server)
    first, copy = (store / name for name in KEY_OBJECTS)
    sound = first.read_bytes()
    server.stop()
    first.write_bytes(sound[:-1] + bytes([sound[-1] ^ 1]))
    server.start()
    assert verify(server)["sound"] and first.read_bytes() == sound
    first.unlink()
    copy.unlink()
    assert verify(server)["sound"] and first.read_bytes() == copy.read_bytes()
    server.stop()
    first.unlink()
    copy.unlink()
    before = objects(store)
    server.start()
    assert "put one of them back" in refusal(server, "POST", "/v1/snapshots")[1]
    assert "put one of them back" in refusal(server, "POST", "/v1/collections/c/sleep")[1]
    assert objects(store) == before
    copy.write_bytes(sound)
    restore(server)


def test_rotation_sends_no_data_and_other_gateways_follow(
    tmp_path: pathlib.Path, store: pathlib.Path
) -> None:
    with (Shoald(tmp_path / "node", roles="node,catalog") as node,
          keyed(tmp_path / "a", store, OLD, name="a", roles="gateway", join=node.nng) as a,
          keyed(tmp_path / "b", store, OLD, name="b", roles="gateway", join=node.nng) as b):
        make(a, "c", 5)
        make(a, "asleep", 3)
        sleep(a, "asleep")
        back_up(b)
        before = objects(store)
        assert not shown(before, [b"of-c", b"of-asleep"])
        give_keys(a.data, NEW, OLD)
        code, said = shoal(a, "snapshot", "rotate-key")
        assert code == 0 and "rotated 1 store" in said
        after = objects(store)
        assert {name for name in after if after[name] != before.get(name)} - {
            "checks.json", "sleeping.json"} == set(KEY_OBJECTS)
        assert said.split()[-1] in refusal(b, "POST", "/v1/snapshots")[1]
        assert count(b, "asleep") == 3
        give_keys(b.data, NEW)
        back_up(b)
        write(b, "asleep", [3])
        assert count(a, "asleep") == 4
    with keyed(tmp_path / "c", store, OLD) as c:
        assert refusal(c, "GET", "/v1/snapshots")[0] == 403
        give_keys(c.data, NEW)
        assert "owns a store" in refusal(c, "POST", "/v1/snapshots/rotate-key")[1]
        assert count(c, restore(c, collection="c")["collections"][0]) == 5


def test_a_rotation_that_changes_nothing_says_so_and_a_lost_key_is_told(server: Shoald) -> None:
    make(server, "c", 5)
    back_up(server)
    give_keys(server.data, OLD, NEW)
    code, said = shoal(server, "snapshot", "rotate-key")
    assert code == 0 and "nothing was rotated" in said and "FIRST line of keys (1 of 2)" in said
    give_keys(server.data, NEW)
    until(lambda: "would not open the store" in str(health(server)), [server])
    rotations = [server.ok("POST", "/v1/snapshots/rotate-key") for _ in range(2)]
    assert [(r["stores"], r["rotated"], r["keys"]) for r in rotations] == [(1, 1, 1), (1, 0, 1)]
    until(lambda: "trouble" not in health(server)[0], [server])


def kill_at(bucket: Bucket, server: Shoald, name: str, nth: int = 1) -> threading.Event:
    """Has the server killed when it is about to write the object for the n-th time."""
    killed = threading.Event()
    seen = []

    def fail(method: str, path: str) -> int | None:
        if killed.is_set() or method != "PUT" or not path.endswith(name):
            return None
        seen.append(path)
        if len(seen) < nth:
            return None
        server.kill()
        killed.set()
        return 500

    bucket.fail = fail
    return killed


@pytest.mark.parametrize("step", KEY_OBJECTS)
def test_a_rotation_that_is_killed_is_repeated(tmp_path: pathlib.Path, step: str) -> None:
    with (Bucket(is_locked=True) as bucket,
          keyed(tmp_path / "a", "s3://bucket", OLD, env=bucket.environment()) as a):
        make(a, "c", 5)
        back_up(a)
        give_keys(a.data, NEW, OLD)
        killed = kill_at(bucket, a, step)
        with pytest.raises(OSError):
            a.call("POST", "/v1/snapshots/rotate-key")
        until(killed.is_set)
        a.start()
        assert verify(a)["sound"]
        a.ok("POST", "/v1/snapshots/rotate-key")
        a.stop()
        give_keys(a.data, NEW)
        del bucket.objects["/bucket/store.key"]
        a.start()
        restore(a)
        assert count(a, "c") == 5 and not any(b"of-c" in body for body in bucket.versions)


def test_a_plain_store_gets_a_key_also_when_that_is_killed_at_each_step(
    tmp_path: pathlib.Path,
) -> None:
    with Bucket() as bucket:
        with keyed(tmp_path / "a", "s3://bucket", env=bucket.environment()) as a:
            texts = plant(a)
            plain_name = a.ok("GET", "/v1/snapshots")[0]["name"]
        plain = dict(bucket.objects)
        with keyed(tmp_path / "b", "s3://bucket", OLD, env=bucket.environment()) as stranger:
            assert "owns a store" in refusal(stranger, "POST", "/v1/snapshots")[1]
            assert "/bucket/store.key" not in bucket.objects
        a = keyed(tmp_path / "a", "s3://bucket", OLD, env=bucket.environment())
        for step in ("store-copy.key", "/catalog.json", ".parts.json", "/store.key"):
            killed = kill_at(bucket, a, step)
            a.start(wait=False)
            until(killed.is_set)
        with a:
            made = back_up(a)
            assert made["encrypted"] and made["sent_bytes"] > 0 and verify(a)["sound"]
            assert [b["encrypted"] for b in a.ok("GET", "/v1/snapshots")] == [False, True]
            assert not listed(a)[0]["encrypted"] and found(a, "plantedsleeper")
            written = {name: body for name, body in dict(bucket.objects).items()
                       if name.endswith(".json") or name not in plain}
            assert not shown(written, texts)
            assert back_up(a)["sent_bytes"] < made["sent_bytes"] / 2
            report = restore(a, plain_name, collection="plantedawake")
            assert "were not encrypted: plantedawake" in str(report["notes"])
            a.ok("DELETE", f"/v1/snapshots/{plain_name}")
            a.ok("POST", "/v1/collections/plantedsleeper/wake")
            sleep(a, "plantedsleeper")
            until(lambda: not shown(dict(bucket.objects), texts), [a])
            restore(a, made["name"])
            assert count(a, "plantedsleeper") == 8 and count(a, "plantedawake") == 7


def test_the_store_of_an_earlier_release_is_restored_and_encrypted(
    tmp_path: pathlib.Path, store: pathlib.Path
) -> None:
    subprocess.run(["tar", "-xf", EARLIER, "--no-same-owner", "-C", tmp_path, "store"], check=True)
    with keyed(tmp_path / "a", store, OLD) as a:
        report = restore(a)
        assert report["asleep"] and "were not encrypted" in str(report["notes"])
        made = back_up(a)
        assert made["encrypted"] and verify(a)["sound"]
        assert all(body.startswith(b"SHOALEN1") for name, body in objects(store).items()
                   if name.endswith(".json"))
        points = {name: count(a, name) for name in report["collections"]}
        restore(a, made["name"])
        assert {name: count(a, name) for name in points} == points


def test_nothing_is_sent_until_the_whole_cluster_can_decrypt(tmp_path: pathlib.Path) -> None:
    folder = tmp_path / "a/backups"
    keys = give_keys(tmp_path / "a", OLD)
    folder.parent.mkdir(exist_ok=True)
    folder.touch()  # Otherwise the store might get its key before the earlier process is heard.
    with Shoald(tmp_path / "a", args=["--master-key-file", keys]) as a:
        make(a, "c", 5)
        with contextlib.closing(wire.as_process(a, 60)) as earlier:
            told = ["catalog.gossip", json.dumps({"epoch": 0, "release": 6})]
            assert earlier.ask(wire.frame(wire.KINDS["call"], told))[0] == 0
        folder.unlink()
        status, said = refusal(a, "POST", "/v1/snapshots")
        assert status == 503 and "encrypting a store" in said and not objects(folder)
        a.stop()
        a.start()
        assert back_up(a)["encrypted"] and not shown(objects(folder), [b"of-c"])


def test_the_store_of_each_zone_has_its_own_key(
    tmp_path: pathlib.Path, store: pathlib.Path
) -> None:
    args = ["--zone", "eu", "--backup-to", f"{tmp_path / 'eu'},zone=eu"]
    with keyed(tmp_path / "a", store, OLD, args=args) as a:
        make(a, "open", 2)
        make(a, "kept", 3, zones=["eu"])
        sleep(a, "kept")
        back_up(a)
        give_keys(a.data, NEW)
        assert a.ok("POST", "/v1/snapshots/rotate-key")["stores"] == 2
    assert not shown(objects(store), [b"of-open"])
    assert not shown(objects(tmp_path / "eu"), [b"of-kept"])
    with keyed(tmp_path / "b", store, NEW, args=args) as b:
        restore(b)
        assert (count(b, "open"), count(b, "kept")) == (2, 3)


def publish(server: Shoald, place: pathlib.Path, **body: object) -> Any:
    request = {"address": str(place), **body}
    return server.ok("POST", "/v1/collections/plantedawake/publish", request)


def export(place: pathlib.Path, home: pathlib.Path, **variables: str) -> str:
    """Reads a publication by the command line, and returns its errors."""
    return subprocess.run(
        [BIN / "shoal", "--url", f"publication:{place}", "export", "documents", home / "out.jsonl"],
        env={"HOME": str(home), "SHOALD_MODELS": "off", **variables}, capture_output=True,
        text=True, timeout=scaled(60), check=False).stderr


def test_a_publication_opens_only_with_its_key_which_can_be_rotated(
    tmp_path: pathlib.Path, store: pathlib.Path
) -> None:
    place = tmp_path.resolve() / "www"
    roots = ["--publication-roots", place]
    reader_keys = give_keys(tmp_path / "reader", OTHER)
    attach = ("PUT", "/v1/publications/p", {"address": str(place)})
    latest = ("POST", "/collections/p/points/count?consistency=majority", {})
    route = "/v1/collections/plantedawake/publish"
    with (keyed(tmp_path / "a", store, OTHER, args=roots) as a,
          Shoald(tmp_path / "b", args=[*roots, "--publication-key-file", reader_keys]) as b):
        texts = plant(a)
        assert not publish(a, place)["encrypted"] and shown(objects(place), texts)
        plain = objects(place)
        assert "not encrypted" in refusal(b, *attach[:2], {**attach[2], "encrypted": True})[1]
        code, said = shoal(a, "publish", "plantedawake", str(place), "--key-command", f"echo {OLD}")
        assert code == 0 and "encrypted" in said, said
        before = objects(place)
        assert not shown(before, [*texts, OLD.encode()])

        status, said = refusal(b, *attach)
        assert status == 403 and "needs the key" in said
        for body in ({}, {"encrypt": True}, {"keys": NEW}):
            said = refusal(a, "POST", route, {"address": str(place), **body})[1]
            assert "needs the key" in said and objects(place) == before
        give_keys(tmp_path / "reader", OLD)
        b.ok(*attach)
        assert found(b, "p")["vector"] == VECTOR and count(b, "p") == 7
        said = export(place, tmp_path)
        assert "none was given" in said and "--key-file" in said and "master" not in said
        export(place, tmp_path, SHOALC_KEY_FILE=str(reader_keys))
        assert (tmp_path / "out.jsonl").read_text().count("a plantedword") == 7

        assert publish(a, place, keys=f"{NEW}\n{OLD}")["sent_objects"] == 1
        assert "needs the key" in refusal(b, *latest)[1]
        give_keys(tmp_path / "reader", NEW)
        assert count(b, "p") == 7

        head = (place / "shoal.head").read_bytes()
        for spoiled, text in ((head[:8] + bytes(16) + head[24:-1], "damaged"),
                              (head[:8] + bytes(16) + head[24:60], "damaged"),
                              (plain["shoal.head"], "not encrypted")):
            (place / "shoal.head").write_bytes(spoiled)
            assert text in refusal(b, *latest)[1]

        assert publish(a, place, encrypt=True)["encrypted"]
        give_keys(tmp_path / "reader", OTHER)
        assert count(b, "p") == 7
        a.ok("POST", "/collections/plantedawake/points/payload?wait=true",
             {"points": [0], "payload": {"tenant": "plantedtenant"}})
        assert "tenants" in refusal(a, "POST", route, {"address": str(place), "encrypt": True})[1]
