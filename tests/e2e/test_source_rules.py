"""A source's rules belong to its collection, and are evaluated for each request. What was hidden or
erased stays so. The embedder is a stand-in."""

import fnmatch
import os
import random
import types
import unicodedata

import pytest
from followed import Followed, fill, options
from machines import cli
from provider import Provider
from shoald import Shoald, rounds, until
from test_access import token
from test_earlier_features import FEATURES, OPERATOR, fixed_place, server_of, unpack

KEY = OPERATOR["api-key"]
TEXTS = {"hr/pay.txt": "Pay rises in May.", "open/menu.txt": "Soup on Monday.",
         "open/memo.txt": "The lift is broken."}
RULES = [{"path": "/", "readers": ["group:staff"]}, {"path": "hr/", "readers": ["group:hr"]}]
OPEN = {"open/menu.txt", "open/memo.txt"}


@pytest.fixture(scope="module")
def rig(tmp_path_factory):
    top = tmp_path_factory.mktemp("rules")
    with Provider() as provider, Shoald(top / "data", args=[
            *options(provider, top / "drives"), "--api-key", KEY,
            "--backup-to", top / "store"]) as server:
        yield types.SimpleNamespace(top=top, provider=provider, server=server)


@pytest.fixture
def drive(rig, request):
    return fill(rig.top / "drives" / request.node.name, TEXTS)


@pytest.fixture
def c(rig, drive):
    followed = Followed(rig.server, "c", KEY).create()
    followed.put(drive, readers=RULES)
    followed.sync("all")
    yield followed
    for name in "c", "copy":
        followed.call("DELETE", f"/collections/{name}")


def person(c, *groups, collection=None):
    name = collection or c.collection
    return Followed(c.server, name, token({"access": [{"collection": name, "access": "rw"}],
                                           "readers": [f"group:{g}" for g in groups]}, KEY))


def points(c, **more):
    request = {"limit": 100, **more}
    return c.ok("POST", f"/collections/{c.collection}/points/scroll", request)["points"]


def stamped(c):
    """Returns the documents that have a stored list."""
    listed = {"must_not": [{"is_empty": {"key": "_readers"}}]}
    return {p["payload"]["document"] for p in points(c, filter=listed)}


def answered(c):
    """Returns the ids in the first list that is not refused."""
    page = until(lambda: c.call("POST", "documents/list?timeout=2", {})[1].get("result"),
                 [c.server])
    return {d["id"] for d in page["documents"]}


def store(c, name, **more):
    return c.call("PUT", "documents", {"documents": [{"id": name, "text": "A note.", **more}]})[0]


def set_readers(c, name, readers):
    assert c.ok("POST", "documents/readers", {"documents": [name], "readers": readers})["changed"]


def snapshot(c):
    name = c.ok("POST", f"/collections/{c.collection}/snapshots")["name"]
    return next(c.server.data.glob(f"snapshots/**/{name}")).as_uri()


def restart(c):
    c.server.kill()
    c.server.start()
    return c.sync("all")


def test_a_change_of_rules_writes_no_passage(c, drive):
    stored = {"with_payload": {"exclude": ["_readers"]}}
    before = points(c, **stored)
    assert not stamped(c) and person(c, "staff").ids() == OPEN
    c.ok("PATCH", "/collections/c",
         {"strict_mode_config": {"enabled": True, "write_rate_limit": 1}})
    until(lambda: c.call("POST", "documents/delete", {"documents": ["none"]})[0] == 429)
    reply = c.call("PUT", "sources/s", {"address": str(drive), "readers": RULES[1:]})[1]
    assert "warning" not in reply and person(c, "staff").ids() == set()
    assert person(c, "hr").ids() == {"hr/pay.txt"} and points(c, **stored) == before
    assert not stamped(c)
    listed = {d["id"]: d["readers"] for d in c.ok("GET", "documents")["documents"]}
    assert listed["s/hr/pay.txt"] == ["group:hr"] and listed["s/open/menu.txt"] == []


def test_points_that_are_copied_stay_closed(c, drive, rig, tmp_path):
    c.ok("PUT", "sources/s", {"address": str(drive), "readers": [
        RULES[1], {"path": "open/m*", "readers": ["group:staff"]}]})
    set_readers(c, "s/open/memo.txt", ["group:board"])
    assert store(c, "s/unruled.txt") == 200 and store(c, "elsewhere.txt") == 200
    shown = points(c)
    assert {p["payload"]["document"]: p["payload"].get("_readers") for p in shown} == {
        "s/hr/pay.txt": ["group:hr"], "s/open/menu.txt": ["group:staff"],
        "s/open/memo.txt": ["group:board"], "s/unruled.txt": ["nobody"], "elsewhere.txt": None}
    by_id = {"ids": [p["id"] for p in shown], "with_payload": True}
    assert c.ok("POST", "/collections/c/points", by_id) == shown

    cli(rig.server, "--key", KEY, "export", "c", tmp_path / "c.jsonl")
    cli(rig.server, "--key", KEY, "import", "copy", tmp_path / "c.jsonl")
    assert {p["payload"]["document"] for p in points(person(c, "staff", collection="copy"))} == {
        "s/open/menu.txt", "elsewhere.txt"}


def test_a_copy_keeps_both_the_rule_and_the_list(c, rig, tmp_path):
    def readers(name):
        return [groups for groups in (["board", "hr"], ["board"], ["hr"], ["staff"])
                if "s/hr/pay.txt" in {p["payload"]["document"]
                                      for p in points(person(c, *groups, collection=name))}]

    set_readers(c, "s/hr/pay.txt", ["group:board"])
    for source, target in ("c", "copy"), ("copy", "copy"), ("c", "c"), ("c", "c"):
        cli(rig.server, "--key", KEY, "export", source, tmp_path / "points.jsonl")
        cli(rig.server, "--key", KEY, "import", target, tmp_path / "points.jsonl")
        (tmp_path / "points.jsonl").unlink()
        assert readers(target) == [["board", "hr"]]
    assert store(c, "s/hr/pay.txt") == 200
    c.ok("DELETE", "sources/s?with=rules")
    assert readers("c") == [["board", "hr"]]


def test_rules_cover_what_others_store_and_a_list_only_narrows_them(c):
    staff, hr = person(c, "staff"), person(c, "hr")
    assert store(hr, "s/hr/new.txt") == store(hr, "s/hr/wide.txt", readers="everybody") == 200
    assert store(c, "s/hr/listed.txt", readers=["group:staff"]) == 200
    for name in "s/HR/case.txt", "S/open/root.txt":
        assert store(c, name) == 200 and store(staff, name) == store(hr, name) == 403
    assert store(staff, "s/hr/planted.txt") == store(staff, "s/hr/pay.txt") == 403
    assert staff.call("PUT", "files/s%2Fhr%2Ffile.txt", b"A file.")[0] == 403
    assert store(staff, "s2/hr/beside.txt") == 200
    assert staff.ids() == {*OPEN, "s2/hr/beside.txt"}
    assert hr.ids() == {"hr/pay.txt", "hr/new.txt", "hr/wide.txt", "s2/hr/beside.txt"}
    assert hr.ok("POST", "documents/delete", {"documents": ["s/hr/new.txt"]})["deleted"] == 1
    assert staff.ok("POST", "documents/delete", {"documents": ["s/hr/wide.txt"]})["deleted"] == 0


def test_an_id_that_spells_a_ruled_path_in_another_way_is_refused(c):
    for name in ("./s/hr/u", "/s/hr/u", "s/./hr/u", "s//hr/u", "s/open/../hr/u", "s\\hr\\u",
                 "../x/../s/hr/u"):
        status, reply = c.call("PUT", "documents", {"documents": [{"id": name, "text": "Pay."}]})
        assert status == 400 and "`s/hr/u`" in str(reply), name
    assert c.call("PUT", "files/.%2Fs%2Fhr%2Fu.txt", b"Pay.")[0] == 400 and c.ids() == set(TEXTS)
    assert store(c, "s/hr//u") == store(c, "./x\\..//y") == store(c, "https://s/hr/u") == 200


def test_an_upload_over_a_file_is_no_longer_the_sources(c, drive):
    assert c.call("PUT", "files/s%2Fopen%2Fmemo.txt", b"Corrected.")[0] == 200
    (drive / "open/memo.txt").rename(drive / "hr/memo.txt")
    assert c.sync() and person(c, "staff").ids("Corrected") == {"open/memo.txt"}
    assert not person(c, "staff").ids("lift")


def test_a_file_whose_name_is_not_utf8_obeys_its_rule(c, drive):
    fill(drive, {os.fsdecode(b"hr/caf\xe9.txt"): "Coffee.", os.fsdecode(b"th\xe9.txt"): "Tea."})
    c.sync("all")
    assert person(c, "hr").ids("Coffee") and not person(c, "staff").ids("Coffee")
    assert person(c, "staff").ids("Tea") and not person(c, "hr").ids("Tea")


def test_rules_outlive_their_source_and_travel_with_the_collection(c, drive):
    def check_copy():
        assert person(c, "staff", collection="copy").ids() == OPEN
        assert person(c, "hr", collection="copy").ids() == {"hr/pay.txt"}
        c.ok("DELETE", "/collections/copy")

    c.ok("DELETE", "sources/s")
    assert person(c, "staff").ids() == OPEN
    c.ok("PUT", "/v1/collections/copy", {"init_from": {"collection": "c"}})
    check_copy()
    c.ok("PUT", "/collections/copy/snapshots/recover", {"location": snapshot(c)})
    check_copy()
    backup = c.ok("POST", "/v1/snapshots", {})["name"]
    c.ok("DELETE", "/collections/c")
    c.ok("POST", f"/v1/snapshots/{backup}/restore", {"collection": "c"})
    c.ok("POST", "sleep")
    assert c.status() is None and person(c, "staff").ids() == OPEN
    c.ok("DELETE", "sources/s?with=rules")
    assert person(c).ids() == set(TEXTS)
    c.put(drive, readers=RULES)
    c.ok("DELETE", "sources/s?with=documents")
    assert store(person(c), "s/hr/free.txt") == 200


def test_the_rules_of_a_tenants_source_leave_other_tenants_alone(rig, drive):
    c = Followed(rig.server, "shared", KEY).create()
    for name in "ada", "bob":
        c.ok("PUT", f"/v1/tenants/{name}")
    ada, bob = (Followed(c.server, "shared", c.ok("POST", f"/v1/tenants/{name}/keys")["key"])
                for name in ("ada", "bob"))
    c.put(drive, tenant="ada", readers=[{"path": "open/", "readers": "everybody"}])
    c.sync("all")
    assert store(bob, "s/hr/own.txt") == 200 and store(ada, "s/hr/own.txt") == 403
    assert ada.ids() == OPEN and bob.ids() == {"hr/own.txt"}
    assert c.ids() == {*TEXTS, "hr/own.txt"} and person(c).ids() == set()
    for name, path in ("bob", "hr/own.txt"), ("ada", "open/memo.txt"):
        reply = c.call("POST", f"documents/erase?tenant={name}", {"documents": [f"s/{path}"]})[1]
        assert reply["result"]["deleted"] == 1
        assert ("the source `s`" in reply.get("warning", "")) == (name == "ada")
    c.ok("DELETE", "/collections/shared")


def test_a_hidden_document_stays_hidden(c, drive):
    staff, memo = person(c, "staff"), drive / "open/memo.txt"
    set_readers(c, "s/open/memo.txt", ["group:board"])
    assert restart(c) and staff.ids() == {"open/menu.txt"}
    memo.rename(drive / "open/renamed.txt")
    assert c.sync() and "open/renamed.txt" in c.ids() and staff.ids() == {"open/menu.txt"}
    memo.write_text("It was away, and has changed.")
    assert c.sync() and "open/memo.txt" in c.ids() and staff.ids() == {"open/menu.txt"}
    assert person(c, "board").ids() == set() and len(person(c, "board", "staff").ids()) == 3
    set_readers(c, "s/open/memo.txt", "everybody")
    memo.unlink()
    assert c.sync() and memo.write_text("Back again.") and c.sync() and staff.ids() == OPEN


def test_the_marks_follow_a_hidden_file_through_renames_and_edits(c, drive):
    staff, folder = person(c, "staff"), drive / "open"
    location = snapshot(c)
    set_readers(c, "s/open/memo.txt", ["group:board"])
    for step in (lambda: fill(folder, {"memo.txt": "Edited."}),
                 lambda: (folder / "memo.txt").rename(folder / "b.txt"),
                 lambda: fill(folder, {"b.txt": "Edited again."}),
                 lambda: (folder / "b.txt").unlink(),
                 lambda: fill(folder, {"b.txt": "Back, and edited."}),
                 lambda: c.ok("PUT", "/collections/c/snapshots/recover", {"location": location}),
                 lambda: fill(folder, {"copy.txt": "Edited."}),
                 lambda: fill(folder, {"b.txt": "", "new.txt": ""})):
        step()
        assert c.sync() and staff.ids() == {"open/menu.txt"}
    (folder / "copy.txt").rename(folder / "menu.txt")
    fill(folder, {"new.txt": "It was as empty as the hidden one."})
    assert c.sync() and staff.ids() == {"open/new.txt"} and "open/menu.txt" in c.ids()


def test_edits_of_a_hidden_file_do_not_use_up_the_marks(c, drive):
    set_readers(c, "s/open/memo.txt", [f"group:{n:0400}" for n in range(140)])  # 56 KiB a mark
    for n in range(4):
        assert fill(drive, {"open/memo.txt": f"Version {'i' * n}."}) and c.sync()
    (drive / "open/memo.txt").rename(drive / "open/last.txt")
    assert c.sync() and "open/last.txt" in c.ids() and person(c, "staff").ids() == {"open/menu.txt"}


def test_an_erased_document_stays_out(c, drive):
    reply = c.call("POST", "documents/erase", {"documents": ["s/hr/pay.txt"]})[1]
    assert reply["result"]["deleted"] == 1 and "the source `s`" in reply["warning"]
    [failure] = restart(c)["failures"]
    assert failure["path"] == "s/hr/pay.txt" and "erased" in str(failure) and c.ids() == OPEN
    (drive / "hr").rename(drive / "people")
    fill(drive, {"hr/pay.txt": "Pay rises in June."})
    assert c.sync()["failed"] == 2 and c.ids() == OPEN
    c.ok("DELETE", "sources/s?with=rules")
    c.put(drive)
    assert c.sync()["documents"] == 4


def test_a_restore_keeps_the_present_rules_readers_and_erasures(c, drive):
    store(c, "letter")
    backup = c.ok("POST", "/v1/snapshots", {})["name"]
    c.put(drive, readers=[RULES[0], {"path": "hr/", "readers": ["group:board"]}])
    c.ok("DELETE", "sources/s")
    set_readers(c, "s/open/memo.txt", [])
    c.ok("POST", "documents/erase", {"documents": ["letter"]})
    c.ok("POST", f"/v1/snapshots/{backup}/restore", {"collection": "c"})
    assert person(c, "hr").ids() == set() and "hr/pay.txt" in person(c, "board").ids()
    assert person(c, "staff").ids() == {"open/menu.txt"}
    c.ok("POST", f"/v1/snapshots/{backup}/restore", {})  # The source comes back.
    c.sync("all")
    assert person(c, "hr").ids() == set() and "hr/pay.txt" in person(c, "board").ids()


@pytest.mark.parametrize("pattern", ["hr/", "**/hr/", "*/pay.*"])
def test_a_rule_that_stops_matching_is_a_problem(c, drive, pattern):
    def problems():
        return [p for p in c.ok("GET", "/v1/status")["problems"] if p["kind"] == "rule_unmatched"]

    c.put(drive, readers=[RULES[0], {"path": pattern, "readers": []}])
    assert not problems()
    (drive / "hr").rename(drive.with_suffix(".away"))
    [problem] = until(problems, [c.server])
    assert pattern in problem["cause"] and problem["subject"] == "s"
    drive.with_suffix(".away").rename(drive / "hr")
    until(lambda: not problems(), [c.server])


def test_a_moved_file_is_closed_although_its_new_name_cannot_be_stored(rig, drive, tmp_path):
    with Shoald(tmp_path / "data", args=[*options(rig.provider, drive), "--api-key", KEY]) as node:
        c = Followed(node, "c", KEY).create()
        c.put(drive, readers=RULES)
        c.sync("all")
        node.end()
        node.command += ["--disk-max", "1MiB"]
        node.start()
        until(lambda: store(c, "more") == 507, [node])
        (drive / "open/memo.txt").rename(drive / "hr/memo.txt")
        until(lambda: answered(person(c, "staff")) - {"more"} == {"s/open/menu.txt"}, [node])


def test_the_index_and_the_payloads_agree_with_a_model(rig):
    """Ids over 128 bytes are cut in the index."""
    def folded(text):
        return unicodedata.normalize("NFD", text.casefold())

    def covers(pattern, path):
        globs, names = pattern.strip("/").split("/"), path.split("/")
        names = names[:-1] if pattern.endswith("/") else names
        starts = range(len(names)) if globs[0] == "**" else [0]
        globs = globs[globs[0] == "**":]
        return any(len(names) - at >= len(globs)
                   and all(map(fnmatch.fnmatchcase, names[at:], globs)) for at in starts)

    def is_open(name, patterns, opens):
        root, _, path = name.partition("/")
        for pattern, bit in zip(patterns[::-1], opens[::-1]):
            if root == "d" and covers(folded(pattern), folded(path)):
                return covers(pattern, path) and bit == "1"
        return root not in ("d", "D")

    draw = random.Random(os.environ["SHOAL_TEST_SEED"])
    names = ["a", "A", "ab", "a.txt", "\u1ec7", "\u00ea\u0323", "l" * 120]
    ids = ["/".join([draw.choice(["d"] * 6 + ["D", "dd"]),
                     *draw.choices(names, k=draw.randint(1, 4))]) for _ in range(400)]
    c = Followed(rig.server, "paths", KEY)
    c.ok("PUT", "/collections/paths", {})
    c.ok("PUT", "/collections/paths/points?wait=true", {"points": [
        {"id": n, "vector": {}, "payload": {"document": name}} for n, name in enumerate(ids)]})
    for _ in range(2):
        for _ in range(rounds(25, 500)):
            patterns = [draw.choice(["/", "/", "/**/"]) + "/".join(
                draw.choices([*names, "*", "a*", "*.txt"], k=draw.randint(1, 2)))
                + draw.choice(["", "/"]) for _ in range(draw.randint(1, 6))]
            for opens in ("".join(draw.choices("011", k=len(patterns))) for _ in range(2)):
                rules = {"roots": ["d"], "patterns": patterns, "opens": opens}
                found = c.ok("POST", "/collections/paths/points/scroll", {
                    "limit": 400, "with_payload": False, "filter": {"must": {"path_rules": rules}}})
                assert [p["id"] for p in found["points"]] == [
                    n for n, name in enumerate(ids) if is_open(name, patterns, opens)], rules
        c.ok("PUT", "/collections/paths/index?wait=true",
             {"field_name": "document", "field_schema": "keyword"})
    c.ok("DELETE", "/collections/paths")


def test_another_gateway_obeys_a_change_from_its_reply_on(rig, c, drive, tmp_path):
    with Shoald(tmp_path / "b", roles="gateway", join=rig.server.nng, name="b",
                args=["--api-key", KEY]) as b:
        staff = person(Followed(b, "c"), "staff")
        assert len(answered(staff)) == 2
        c.put(drive, readers=RULES[1:])
        assert answered(staff) == set()
    restart(c)  # The server is alone again.


# --- the data of 0.4.0 --------------------------------------------------------------------------


def reads(c, *groups):
    return {name for name in person(c, *groups).ids() if name.startswith("drive/hr/")}


@pytest.fixture
def earlier():
    with fixed_place() as folder, Provider() as provider:
        unpack(FEATURES / "b66db40.tar.xz", folder)
        yield types.SimpleNamespace(
            drive=folder / "drive", open=lambda data: server_of(folder, data, provider),
            rules=lambda group: {"address": str(folder / "drive"), "readers": [
                {"path": "handbook/", "readers": "everybody"},
                {"path": "hr/", "readers": [f"group:{group}"]}]})


def test_stamps_go_also_after_a_restore_and_own_lists_stay(earlier):
    with earlier.open("data") as server:
        c = Followed(server, "docs", KEY)
        assert reads(c, "hr") and not reads(c, "board")
        for _ in range(2):
            until(lambda: stamped(c) == {"plan.md"}, [server])
            c.ok("PUT", "sources/drive", earlier.rules("board"))
            assert reads(c, "board") and not reads(c, "hr")
            c.ok("PUT", "sources/drive", earlier.rules("hr"))
            [backup] = c.ok("GET", "/v1/snapshots")
            c.ok("POST", f"/v1/snapshots/{backup['name']}/restore", {"collection": "docs"})
            assert not reads(c, "board")


def test_stamps_of_a_backup_go_although_the_rules_have_changed(earlier):
    with earlier.open("data") as server:
        c = Followed(server, "docs", KEY)
        until(lambda: stamped(c) == {"plan.md"}, [server])
        c.ok("PUT", "sources/drive", earlier.rules("board"))
        [backup] = c.ok("GET", "/v1/snapshots")
        reply = c.call("POST", f"/v1/snapshots/{backup['name']}/restore", {"collection": "docs"})[1]
        assert "clears them" in str(reply["restored"]["notes"])
        until(lambda: stamped(c) == {"plan.md"}, [server])
        [name] = reads(c, "board")
        (earlier.drive.parent / name).rename(earlier.drive / "hr/renamed.md")
        until(lambda: reads(c, "board") == {"drive/hr/renamed.md"}, [server])  # It got no mark.


def test_a_list_without_a_mark_gets_one_before_the_source_starts(c, drive):
    """Version 0.4.0 made no marks, and a write of points makes none."""
    c.ok("POST", "/collections/c/points/payload?wait=true", {
        "payload": {"_readers": []},
        "filter": {"must": {"key": "document", "match": {"value": "s/open/memo.txt"}}}})
    c.server.kill()
    (drive / "open/memo.txt").rename(drive / "open/renamed.txt")
    c.server.start()
    assert c.sync() and "open/renamed.txt" in c.ids()
    assert person(c, "staff").ids() == {"open/menu.txt"}


def test_a_list_that_differs_from_its_rule_is_no_stamp(earlier):
    with earlier.open("restored") as server:
        c = Followed(server, "docs", KEY)
        c.ok("POST", "/v1/snapshots/latest/restore", {"collection": "docs"})
        [name] = reads(c, "hr")
        assert not reads(c, "board")
        store(c, "drive/hr/own.md", readers=["group:hr"])
        store(c, "drive/hr/wider.md", readers=["group:hr", "group:x"], source="drive/hr/wider.md")
        c.ok("PUT", "sources/drive", earlier.rules("hr"))
        until(lambda: name not in stamped(c), [server])
        assert stamped(c) == {"plan.md", "drive/hr/own.md", "drive/hr/wider.md"}
