"""The console as an operator uses it, in Chromium: views follow the server, lists are complete,
whatever destroys asks first, and forms keep what was typed. No test needs a model."""

from __future__ import annotations

import pathlib
import re
from collections.abc import Iterator

import pytest
import test_screens
from console_steps import button, come_back, confirm, follow, settle
from playwright.sync_api import Locator, Page, expect
from shoald import Shoald, processes, until
from test_screens import KEY, OPERATOR, Visit, new_key, operate, store

browser, visit = test_screens.browser, test_screens.visit

API = "/v1/collections/"
VECTORS = {"vectors": {"size": 2, "distance": "Dot"}}
LOST = "The server has not answered since"
CHANGED = "The collection may have changed since"


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    made = tmp_path_factory.mktemp("operating")
    (made / "www").mkdir()
    return made


@pytest.fixture(scope="module")
def server(root: pathlib.Path) -> Iterator[Shoald]:
    args = ["--api-key", KEY, "--backup-to", root / "store", "--publication-roots", root / "www"]
    with Shoald(root / "data", args=args) as running:
        yield running


def create(server: Shoald, name: str, texts: dict[str, str]) -> None:
    operate(server, "PUT", API + name, {"embedder": "none"})
    store(server, name, texts)


def row(page: Page, name: str) -> Locator:
    return page.get_by_role("row", name=name)


def names(page: Page) -> Locator:
    return page.locator("td .link")


def agree(page: Page, verb: str) -> None:
    confirm(page, verb)
    expect(page.get_by_role("dialog")).to_have_count(0)


def decline(page: Page, name: str, told: str) -> None:
    """Presses a button that destroys, reads its question, and cancels."""
    button(page, name).click()
    expect(page.get_by_role("dialog")).to_contain_text(told)
    agree(page, "Cancel")


# --- views follow the server ---


def test_documents_follow_changes_from_elsewhere(server: Shoald, visit: Visit) -> None:
    create(server, "log", {"tide.md": "High water is at six."})
    page = visit(server, "collection=log&screen=documents&document=tide.md")
    reader = page.locator(".reader")
    expect(reader).to_contain_text("at six")
    store(server, "log", {"tide.md": "High water is at nine.", "wind.md": "It is calm."})
    expect(reader).to_contain_text("at nine")  # by the timer
    expect(names(page)).to_have_text(["tide.md", "wind.md"])
    operate(server, "DELETE", API + "log/documents/tide.md")
    come_back(page)
    expect(reader).to_contain_text("This document is gone")
    expect(names(page)).to_have_text(["wind.md"])


def test_a_collection_that_goes_and_comes_is_shown_anew(server: Shoald, visit: Visit) -> None:
    create(server, "again", {"old.md": "Old."})
    page = visit(server, "collection=again&screen=search&tab=points")
    expect(page.locator(".heading")).to_contain_text("1 point")
    operate(server, "DELETE", API + "again")
    come_back(page)
    expect(page.get_by_text("again doesn't exist").locator("code")).to_have_text("again")
    create(server, "again", {"a.md": "New.", "b.md": "Newer."})
    operate(server, "PUT", "/collections/another", VECTORS)
    come_back(page)
    expect(page.locator(".heading")).to_contain_text("2 points")
    expect(page.get_by_role("option", name="another")).to_have_count(1)
    store(server, "again", {"c.md": "Newest."})
    come_back(page)
    expect(page.locator(".point")).to_have_count(3)
    expect(page.locator(".heading")).to_contain_text("3 points")
    page.goto("/dashboard?collection=again&screen=search&tab=results&q=new")
    settle(page)
    store(server, "again", {"d.md": "New again."})
    come_back(page)
    expect(page.get_by_text(CHANGED)).to_be_visible()
    button(page, "Refresh").click()
    expect(page.locator(".results")).to_contain_text("d.md")


@pytest.mark.parametrize("tenant", [None, "editor"])
def test_a_result_notices_a_write_that_keeps_the_number_of_points(server: Shoald, visit: Visit,
                                                                  tenant: str | None) -> None:
    name = f"edited-{tenant}"
    operate(server, "PUT", API + name, {"embedder": "none"})
    key = new_key(server, tenant)["key"] if tenant else KEY
    store(server, name, {"tide.md": "High water is at six."}, key)
    page = visit(server, f"collection={name}&screen=search&tab=results", key=key)
    for before, after in (("six", "ten"), ("ten", "two")):
        page.get_by_label("Search for").fill("water")
        page.keyboard.press("Enter")
        expect(page.locator(".results")).to_contain_text(before)
        expect(page.get_by_text(CHANGED)).to_have_count(0)
        store(server, name, {"tide.md": f"High water is at {after}."}, key)
        come_back(page)
        expect(page.get_by_text(CHANGED)).to_be_visible()
    told = server.ok("GET", f"/collections/{name}", headers={"api-key": key.encode()})
    assert ("write_mark" in told["shoal"]) == (tenant is None)


def test_a_map_notices_a_changed_vector(server: Shoald, visit: Visit) -> None:
    def put(*vectors: list[int]) -> None:
        points = [{"id": n, "vector": vector} for n, vector in enumerate(vectors)]
        operate(server, "PUT", "/collections/mapped/points?wait=true", {"points": points})

    operate(server, "PUT", "/collections/mapped", {**VECTORS, "shard_number": 2})
    put([1, 0], [0, 1], [1, 1])
    page = visit(server, "collection=mapped&screen=search&tab=map")
    expect(page.locator(".map circle")).to_have_count(3)
    put([2, 0])
    come_back(page)
    expect(page.get_by_text(CHANGED)).to_be_visible()


def test_a_server_that_is_away_is_told_until_it_returns(server: Shoald, visit: Visit) -> None:
    create(server, "outage", {"a.md": "Before."})
    listing = visit(server, "collection=outage&screen=documents")
    form = visit(server, "screen=operate&tab=tenants")
    late = visit(server, "collection=outage&screen=api")
    button(form, "New tenant").click()
    form.get_by_label("Name").fill("patient")
    settle(listing)
    settle(late)
    server.keep_ports()
    server.stop()
    confirm(form, "Create")
    expect(form.get_by_role("dialog").get_by_role("alert")).to_have_text(
        "The server does not answer.")
    late.get_by_role("link", name="Documents", exact=True).click()
    expect(late.get_by_text("This cannot be shown")).to_be_visible()
    expect(listing.get_by_text(re.compile(LOST + r" \d"))).to_be_visible()
    expect(names(listing)).to_have_text(["a.md"])

    server.start()
    store(server, "outage", {"b.md": "After."})
    for page in (listing, late):
        expect(names(page)).to_have_text(["a.md", "b.md"])
        expect(page.get_by_text(LOST)).to_have_count(0)
    agree(form, "Create")
    expect(form.get_by_role("heading", name="patient")).to_be_visible()


def test_a_server_that_hangs_is_told_once(server: Shoald, visit: Visit) -> None:
    create(server, "frozen", {"a.md": "Still here."})
    page = visit(server, "collection=frozen&screen=documents")
    settle(page)
    with server.standing_still():
        expect(page.get_by_text(LOST)).to_be_visible()
        expect(page.locator(".notice:visible")).to_have_count(1)
    expect(page.locator(".notice")).to_have_count(0)
    expect(names(page)).to_have_text(["a.md"])


def test_a_view_that_fails_keeps_its_data_with_their_time(server: Shoald, visit: Visit) -> None:
    operate(server, "PUT", "/v1/tenants/kept")
    page = visit(server, "screen=operate&tab=tenants")
    settle(page)
    page.route("**/v1/tenants?*", lambda route: route.fulfill(
        status=502, content_type="text/html", body="<html>Bad Gateway</html>"))
    come_back(page)
    expect(page.get_by_role("alert")).to_have_text(
        re.compile(r"^The server answered with the status 502\.This shows the state of \d"))
    expect(page.get_by_role("heading", name="kept")).to_be_visible()
    page.unroute("**/v1/tenants?*")
    come_back(page)
    expect(page.get_by_role("alert")).to_have_count(0)


def test_looks_do_not_use_up_a_tenants_quota(server: Shoald, visit: Visit) -> None:
    operate(server, "PUT", API + "spared", {"embedder": "none"})
    key = new_key(server, "sparing")["key"]
    store(server, "spared", {"a.md": "First."}, key)
    page = visit(server, "collection=spared&screen=documents", key=key)
    expect(page.get_by_text("this does not refresh by itself")).to_be_visible()
    store(server, "spared", {"b.md": "Second."}, key)
    button(page, "Refresh").click()
    expect(names(page)).to_have_text(["a.md", "b.md"])


def test_the_replicas_of_a_dead_node_are_dead(tmp_path: pathlib.Path, visit: Visit) -> None:
    with processes(tmp_path, 3) as (a, _, c):
        until(lambda: len(a.ok("GET", "/v1/cluster")["nodes"]) == 3)
        a.ok("PUT", "/collections/books", {**VECTORS, "replication_factor": 3, "shard_number": 1})
        page = visit(a, "screen=operate&tab=cluster", key=None)
        expect(page.locator(".tile.active")).to_have_count(3)
        decline(page, "Drain c", "Drain c")
        c.kill()
        expect(button(page, "books/0 on c: dead")).to_be_visible()
        expect(page.locator(".tile.active")).to_have_count(2)


# --- lists ---


def test_documents_are_complete_sorted_and_found(server: Shoald, visit: Visit) -> None:
    ordered = [f"{'Note' if n % 2 else 'note'} {n}" for n in range(520)]
    ordered += ["Übersicht.md", "U\u0308bung.md", "zebra.md"]
    create(server, "many", dict.fromkeys(sorted(ordered), "A line."))
    page = visit(server, "collection=many&screen=documents")
    expect(page.get_by_role("heading", name="523 documents")).to_be_visible()
    for first in range(0, len(ordered), 100):
        if first > 0:
            button(page, "Next entries").click()
        expect(names(page)).to_have_text(ordered[first:first + 100])
    search = page.get_by_label("Find by name")
    for words, found in (("übersicht", "Übersicht.md"), ("ÜBUNG", "U\u0308bung.md")):
        search.fill(words)
        expect(names(page)).to_have_text([found])
    store(server, "many", {"Übung 2.md": "A line."})
    come_back(page)
    expect(page.get_by_role("heading", name="2 of 524 documents")).to_be_visible()
    expect(search).to_be_focused()
    page.reload()
    expect(search).to_have_value("ÜBUNG")


def test_tenants_are_complete_sorted_and_found(tmp_path: pathlib.Path, visit: Visit) -> None:
    with Shoald(tmp_path / "data") as own:
        ordered = [f"team-{n}" for n in range(120)]
        for name in ordered:
            own.ok("PUT", f"/v1/tenants/{name}")
        page = visit(own, "screen=operate&tab=tenants", key=None)
        titles = page.locator(".card h2")
        expect(titles).to_have_text(ordered[:50])
        button(page, "New tenant").click()
        page.get_by_label("Name").fill("Zoë")
        agree(page, "Create")
        expect(titles).to_have_text([*ordered[100:], "Zoë"])
        expect(titles.last).to_be_in_viewport()
        page.get_by_label("Find a tenant").fill("ZOË")
        own.ok("PUT", "/v1/tenants/zo%C3%AB-2")
        come_back(page)
        expect(titles).to_have_text(["Zoë", "zoë-2"])
        expect(page.get_by_label("Find a tenant")).to_be_focused()


# --- questions and forms ---


def test_whatever_destroys_asks_first(server: Shoald, visit: Visit, root: pathlib.Path) -> None:
    create(server, "dear", {"will.md": "Keep me."})
    key = new_key(server, "heir")["id"]
    backup = operate(server, "POST", "/v1/snapshots", {"collection": "dear"})["name"]
    address = str(root / "www/dear")
    operate(server, "POST", API + "dear/publish", {"address": address})
    operate(server, "PUT", "/v1/publications/lent", {"address": address})
    page = visit(server, "collection=dear&screen=documents")
    changes: list[str] = []
    page.on("request", lambda request: request.method == "GET"
            or request.url.endswith(("/list", "/count")) or changes.append(request.url))
    decline(page, "Delete will.md", "will.md is deleted")
    decline(page, "Delete the collection", "Only a backup brings them back")
    follow(page, "Operate", "Tenants")
    decline(page, f"Rotate {key}", "seven more days")
    decline(page, f"Revoke {key}", "stops working")
    decline(page, "Delete heir", "stop working")
    follow(page, "Backups")
    decline(page, f"Restore {backup}", "is lost")
    decline(page, f"Delete {backup}", "No other backup has dear")
    follow(page, "Publications")
    decline(page, f"Publish again to {address}", "is replaced")
    decline(page, f"Withdraw {address}", "its readers lose it")
    decline(page, "Detach lent", "fail from now on")
    assert changes == []
    operate(server, "DELETE", "/v1/publications/lent")
    operate(server, "DELETE", f"/v1/snapshots/{backup}")


def test_a_form_undoes_nothing_that_happened_while_it_was_open(server: Shoald,
                                                               visit: Visit) -> None:
    create(server, "raced", {"plan.md": "A draft."})
    operate(server, "PUT", "/v1/tenants/raced")
    page = visit(server, "collection=raced&screen=documents")
    button(page, "Delete plan.md").click()
    store(server, "raced", {"plan.md": "The final plan."})
    confirm(page, "Delete")
    expect(page.get_by_role("dialog")).to_contain_text("Nothing was deleted")
    agree(page, "Cancel")
    assert operate(server, "GET", API + "raced/documents/plan.md")["text"] == "The final plan."
    follow(page, "Operate", "Tenants")
    button(page, "Change raced").click()
    page.get_by_label("Weight").fill("7")
    operate(server, "PATCH", "/v1/tenants/raced", {"limits": "calls=requests:5/s"})
    come_back(page)
    agree(page, "Save")
    tenant = operate(server, "GET", "/v1/tenants/raced")
    assert (tenant["weight"], tenant["limits"]) == (7, "calls=requests:5/s")


def test_a_dialog_keeps_what_was_typed_until_it_is_cancelled(server: Shoald, visit: Visit) -> None:
    create(server, "typed", {"a.md": "A line."})
    for screen, opener, label, keeps in (("search", "Edit as JSON", "Filter", True),
                                         ("search", "Filter", "Value", True),
                                         ("search", "New collection", "Name", True),
                                         ("documents", "Delete the collection", "name", False)):
        page = visit(server, f"collection=typed&screen={screen}")
        field = page.get_by_role("dialog").get_by_label(label)
        button(page, opener).click()
        first = field.input_value()
        field.fill("typed")
        page.keyboard.press("Escape")
        expect(field).to_have_count(0)
        button(page, opener).click()
        expect(field).to_have_value("typed" if keeps else first)
        agree(page, "Cancel")
        button(page, opener).click()
        expect(field).to_have_value(first)
        page.close()


def test_a_blank_name_is_told_plainly(server: Shoald, visit: Visit) -> None:
    page = visit(server, "screen=operate&tab=tenants")
    for opener in ("New collection", "New tenant"):
        button(page, opener).click()
        page.get_by_label("Name").fill("  ")
        confirm(page, "Create")
        expect(page.get_by_role("dialog").get_by_role("alert")).to_have_text("The name is blank.")
        agree(page, "Cancel")


def test_limits_show_the_rule_in_force_also_over_the_quota(server: Shoald, visit: Visit) -> None:
    key = new_key(server, "spent")["key"]
    server.ok("GET", "/collections", headers={"api-key": key})
    operate(server, "PATCH", "/v1/tenants/spent", {"limits": "calls=requests:2/24h"})
    until(lambda: server.call("GET", "/collections", headers={"api-key": key})[0] == 429, [server])
    for caller in (KEY, key):
        page = visit(server, "screen=operate&tab=limits", key=caller)
        expect(row(page, "tenant spent")).to_have_text(
            [re.compile(r"2 requests in 1\sd\s*100\s%")])


# --- expiry, backups, the store cache and publications ---


def test_expiry_is_shown(server: Shoald, visit: Visit) -> None:
    create(server, "brief", {"stays.md": "For ever."})
    operate(server, "PUT", API + "brief/documents/goes.md",
            {"text": "For a while.", "expires_at": "2099-06-15T12:00:00Z"})
    page = visit(server, "collection=brief&screen=documents&document=goes.md")
    told = re.compile(r"Expires Jun 1\d, 2099")
    expect(row(page, "goes.md")).to_contain_text(told)
    expect(page.locator(".reader")).to_contain_text(told)
    page.get_by_label("Order").select_option("Only those that expire")
    expect(names(page)).to_have_text(["goes.md"])
    follow(page, "Search", "Points")
    expect(page.locator(".point", has_text="goes.md")).to_contain_text(told)
    operate(server, "PATCH", API + "brief/documents/goes.md", {"ttl": 1})
    expect(page.locator(".point")).to_have_count(1)


def test_backups_show_their_checks_and_restore_what_was_chosen(server: Shoald, visit: Visit,
                                                               root: pathlib.Path) -> None:
    for name in ("alpha", "omega"):
        create(server, name, {"a.md": f"The only words of {name}."})
    backup = operate(server, "POST", "/v1/snapshots")["name"]
    operate(server, "PUT", "/collections/unsaved", VECTORS)
    page = visit(server, "collection=unsaved&screen=operate&tab=backups")
    expect(row(page, str(root / "store"))).to_contain_text(re.compile(r"Sound(.*\d:\d\d){2}"))
    button(page, f"Restore {backup}").click()
    expect(page.get_by_label("What")).to_have_value("")
    agree(page, "Cancel")
    page.get_by_label("Collection", exact=True).select_option("omega")
    expect(page).to_have_title(re.compile("omega"))
    button(page, f"Restore {backup}").click()
    confirm(page, "Restore")
    expect(page.get_by_role("dialog")).to_contain_text("Restored 1 collection: omega.")
    agree(page, "Done")

    operate(server, "DELETE", API + "alpha")
    for part in (root / "store/parts").glob("*/*"):
        if b"words of alpha" in part.read_bytes():
            part.unlink()
    button(page, "Verify").click()
    expect(page.get_by_role("dialog").get_by_role("row", name=backup)).to_contain_text("alpha")
    agree(page, "Done")
    expect(page.get_by_text("Cannot restore alpha.")).to_be_visible()
    expect(row(page, str(root / "store"))).to_contain_text("Failing")
    damage = page.get_by_text("damaged: alpha in")
    expect(damage).to_have_count(1)
    expect(damage).not_to_contain_text(re.compile("[0-9a-f]{64}|verify"))
    expect(page.get_by_role("alert").locator("code")).to_have_text("shoal snapshot create")
    button(page, f"Delete {backup}").click()
    agree(page, "Delete")
    expect(button(page, f"Delete {backup}")).to_have_count(0)


def test_an_unfinished_backup_cannot_be_restored(server: Shoald, visit: Visit) -> None:
    name = operate(server, "POST", "/v1/snapshots")["name"]
    reply = server.call("GET", "/v1/snapshots", headers=OPERATOR)[1]
    reply["result"] = [{**each, "state": "unfinished", "whole": False} for each in reply["result"]]
    operate(server, "DELETE", f"/v1/snapshots/{name}")
    page = visit(server, "screen=operate")
    page.route("**/v1/snapshots", lambda route: route.fulfill(json=reply))
    follow(page, "Backups")
    expect(row(page, name)).to_contain_text("unfinished")
    expect(button(page, f"Restore {name}")).to_have_count(0)


def test_a_sleeper_and_its_cache_are_shown(server: Shoald, visit: Visit) -> None:
    create(server, "dormant", {"a.md": "Bears sleep."})
    operate(server, "POST", API + "dormant/sleep")
    operate(server, "POST", API + "dormant/search", {"text": "bears"})
    page = visit(server, "screen=operate")
    expect(row(page, "dormant")).to_contain_text("Asleep")
    expect(page.locator(".card", has_text="Store cache")).to_contain_text(
        re.compile(r"[1-9][\d.]*\s[KM]iB of \d"))
    follow(page, "Cluster")
    expect(page.get_by_role("alert")).to_have_count(0)


def test_a_publication_from_its_start_to_its_end(server: Shoald, visit: Visit,
                                                 root: pathlib.Path) -> None:
    create(server, "handbook", {"a.md": "Moor at the east pontoon."})
    place = root / "www/handbook"
    page = visit(server, "collection=handbook&screen=operate&tab=publications")
    button(page, "Publish").click()
    page.get_by_label("Address").fill(str(root / "outside"))
    confirm(page, "Publish")
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("publication-roots")
    page.get_by_label("Address").fill(str(place))
    agree(page, "Publish")
    published = page.get_by_role("row").filter(has=button(page, f"Withdraw {place}"))
    expect(published).to_contain_text(re.compile(r"\d:\d\d.*iB"))
    store(server, "handbook", {"b.md": "Diesel is sold there."})
    come_back(page)
    expect(published).to_contain_text("The collection now has 2 points.")
    button(page, f"Publish again to {place}").click()
    agree(page, "Publish")
    expect(published).not_to_contain_text("The collection")
    store(server, "handbook", {"b.md": "Petrol is sold there."})
    come_back(page)
    expect(published).to_contain_text(CHANGED)

    button(page, "Attach").click()
    page.get_by_label("Name").fill("served")
    page.get_by_label("Address").fill(str(place))
    agree(page, "Attach")
    follow(page, "served", "Documents")
    expect(names(page)).to_have_text(["a.md", "b.md"])
    expect(page.get_by_text("can only be read")).to_be_visible()
    expect(page.locator("main").get_by_role("button", name=re.compile("Delete|Choose"))
           ).to_have_count(0)
    follow(page, "Operate", "Publications")
    expect(row(page, "Detach served")).to_contain_text("Served")
    button(page, "Detach served").click()
    agree(page, "Detach")
    button(page, f"Withdraw {place}").click()
    agree(page, "Withdraw")
    expect(row(page, str(place))).to_have_count(0)
    assert not (place / "shoal.head").exists()


def test_publishing_asks_about_all_that_needs_force(server: Shoald, visit: Visit,
                                                    root: pathlib.Path) -> None:
    operate(server, "PUT", API + "filed", {"embedder": "none", "local_only": True})
    operate(server, "PUT", API + "filed/files/page.html", b"<p>Words.</p>")
    place = root / "www/filed"
    page = visit(server, "collection=filed&screen=operate&tab=publications")
    button(page, "Publish").click()
    page.get_by_label("Address").fill(str(place))
    question = page.get_by_role("dialog", name="Publish it all the same?")
    confirm(page, "Publish")
    expect(question.locator(".notice")).to_contain_text(
        ["local_only", "original file or the local path of 1 document"])
    button(question, "Cancel").click()
    expect(page.get_by_role("alert")).to_have_text("Nothing was published.")
    assert not place.exists()
    confirm(page, "Publish")
    agree(page, "Publish all the same")
    assert (place / "shoal.head").exists()
