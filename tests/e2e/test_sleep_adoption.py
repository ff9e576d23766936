"""A store alone is enough: it lists its sleeping collections, and others can go on from them."""

import shutil

from shoald import Shoald, until
from stores import count, health, listed, make, restore, shoal, sleep, sleeping, write


def server(folder, name, **more):
    return Shoald(folder / name, name=name, args=["--backup-to", folder / "store"], **more)


def states(server):
    return sorted((c["collection"], c["state"]) for c in listed(server) if c["own"])


def test_a_successor_adopts_them_asleep_with_their_last_write(tmp_path):
    with server(tmp_path, "a") as a:
        for name in ("books", "woken", "awake", "deleted"):
            make(a, name, 1)
        a.ok("POST", "/v1/snapshots")
        a.ok("DELETE", "/collections/deleted")
        make(a, "ledgers", 7, shard_number=2)
        for name in ("books", "woken"):
            write(a, name, range(3))
        for name in ("books", "woken", "ledgers"):
            sleep(a, name)
        a.ok("POST", "/collections/aliases", {"actions": [
            {"create_alias": {"alias_name": "accounts", "collection_name": "ledgers"}}]})
        a.ok("POST", "/v1/collections/woken/wake")
        until(lambda: ("woken", "woken") in states(a), [a])
        a.kill()
    with server(tmp_path, "b") as b:
        assert "ledgers (asleep; 7 points" in shoal(b, "snapshot", "list")[1]
        make(b, "books", 1)  # A program makes it anew, and it falls asleep before the restore.
        sleep(b, "books")
        for _ in range(2):  # A second restore does not put the backup in their place.
            report = restore(b)
            assert sleeping(b) == {"books": 3, "ledgers": 7, "woken": 3}
            assert sorted(report["asleep"]) == ["books", "ledgers", "woken"]
        assert b.times_logged("collection=ledgers") == 0 and report["owns_store"]
        assert count(b, "accounts") == 7
        b.ok("POST", "/v1/collections/accounts/wake")
        until(lambda: ("ledgers", "woken") in states(b), [b])
        b.ok("POST", "/v1/snapshots")
        until(lambda: "ledgers" not in dict(states(b)), [b])  # The backup has taken its place.
        command = next(note for note in report["notes"] if "gone for good" in note).split("`")[1]
        assert shoal(b, *command.split()[1:])[0] == 0
        assert all(c["own"] for c in listed(b))
        assert b.call("DELETE", f"/v1/snapshots/{listed(b)[0]['name']}")[0] == 409
        assert count(b, "woken") == 3
        for name in ("books", "woken"):
            b.ok("DELETE", f"/collections/{name}")
        until(lambda: not list(tmp_path.glob("store/sleeping/*")), [b])


def test_no_delete_is_advised_while_it_would_take_an_only_copy(tmp_path):
    with server(tmp_path, "a") as a:
        for name in ("one", "two"):
            make(a, name, 1)
            sleep(a, name)
        a.kill()
    with server(tmp_path, "b") as b:
        notes = "\n".join(restore(b, collection="one")["notes"])
        assert "only copies of these: two" in notes and "snapshot delete" not in notes
        assert "snapshot delete" in "\n".join(restore(b, collection="two")["notes"])


def test_a_list_that_lags_behind_does_not_push_out_a_later_backup(tmp_path):
    with server(tmp_path, "a") as a:
        make(a, "c", 1)
        sleep(a, "c")
        shutil.copytree(tmp_path / "store", tmp_path / "lagging")
        write(a, "c", [1])
        a.ok("POST", "/v1/snapshots")
    shutil.copytree(tmp_path / "lagging", tmp_path / "store", dirs_exist_ok=True)
    with server(tmp_path, "b") as b:
        assert any("other snapshots" in note and note.endswith(": c")
                   for note in restore(b)["notes"])
        assert count(b, "c") == 2


def test_no_backup_is_needed_and_a_trial_takes_nothing_from_a_cluster_that_lives(tmp_path):
    with server(tmp_path, "a") as a:
        make(a, "c", 5)
        sleep(a, "c")
        a.end()
        (tmp_path / "store" / "sleeping.json").unlink()  # as in a store of 0.3.0
        until(lambda: listed(a), [a.start()])
        with server(tmp_path, "trial") as trial:
            assert trial.ok("POST", "/v1/snapshots")["detached"]
            assert restore(trial)["asleep"] == ["c"] and count(trial, "c") == 5
            trial.ok("DELETE", "/collections/c")
            until(lambda: not states(trial), [trial])
        assert count(a, "c") == 5


def test_an_older_disk_finds_what_has_woken_and_is_told_of_what_slept_later(tmp_path):
    with server(tmp_path, "a") as a:
        for name in ("woke", "again"):
            make(a, name, 2)
            sleep(a, name)
        a.kill()
        shutil.copytree(a.data, tmp_path / "image")
        a.start()
        a.ok("POST", "/v1/collections/woke/wake")
        write(a, "again", [2])
        sleep(a, "again")
        until(lambda: states(a) == [("again", "asleep"), ("woke", "woken")], [a])
        until(lambda: len(list(tmp_path.glob("store/sleeping/*.parts.json"))) == 2, [a])
        a.kill()
        shutil.rmtree(a.data)
        shutil.move(tmp_path / "image", a.data)
        a.start()
        until(lambda: "older disk" in health(a)[0].get("trouble", ""), [a])
        assert count(a, "woke") == 2
        a.ok("POST", "/v1/collections/woke/wake")
        status, answer = a.call("GET", "/collections/again")
        assert status == 500 and "restore latest NAME" in answer["status"]["error"]
        restore(a, collection="again")
        assert count(a, "again") == 3
        until(lambda: "trouble" not in health(a)[0], [a])


def test_nothing_sleeps_in_a_store_that_another_gateway_does_not_share(tmp_path):
    with server(tmp_path, "a") as a, server(tmp_path / "other", "b", roles="gateway",
                                            join=a.nng) as b:
        make(a, "c", 5)
        until(lambda: list(tmp_path.glob("other/store/gateways/[0-9a-f]*")), [b])
        status, answer = a.call("POST", "/v1/collections/c/sleep?timeout=1")
        assert status == 409 and "could not wake there: b;" in answer["status"]["error"]
        until(lambda: all("do not share" in health(n)[0].get("trouble", "") for n in (a, b)), [a])
        b.end()
        b.command += ["--backup-to", str(tmp_path / "store")]
        b.start()
        until(lambda: a.call("POST", "/v1/collections/c/sleep")[0] == 200, [a, b])
        until(lambda: sleeping(b), [b])
        assert count(b, "c") == 5


def test_nothing_falls_asleep_in_a_store_that_lacks_its_sleepers(tmp_path):
    store, away = tmp_path / "store", tmp_path / "away"
    with server(tmp_path, "a") as a:
        for name in ("first", "second", "third"):
            make(a, name, 2)
        sleep(a, "first")
        store.rename(away)
        status, answer = a.call("POST", "/v1/collections/second/sleep")
        assert status == 503 and "such as `first`: it is not mounted" in answer["status"]["error"]
        assert list(sleeping(a)) == ["first"] and not list(store.glob("sleeping/*"))
        shutil.copytree(away, store, dirs_exist_ok=True)
        sleep(a, "second")
        (store / "sleeping").rename(tmp_path / "lost")
        assert a.call("POST", "/v1/collections/third/sleep")[0] == 503
        for name in ("first", "second"):
            a.ok("DELETE", f"/collections/{name}")
        sleep(a, "third")
        assert count(a, "third") == 2


def test_nothing_falls_asleep_in_an_empty_mount_point(tmp_path):
    store = tmp_path / "store"
    mark = store / "gateways/store"
    with server(tmp_path, "a") as a:
        until(mark.exists, [a])
        make(a, "c", 2)
    store.rename(tmp_path / "unmounted")
    store.mkdir()
    with server(tmp_path, "a") as a:
        status, answer = a.call("POST", "/v1/collections/c/sleep")
        assert status == 503 and f"create the empty file {mark}" in answer["status"]["error"]
        assert not sleeping(a) and not list(store.glob("sleeping/*"))
        mark.parent.mkdir(exist_ok=True)
        mark.touch()
        sleep(a, "c")


def test_the_status_recovers_when_a_lost_sleeper_is_read_again(tmp_path):
    objects, away = tmp_path / "store/sleeping", tmp_path / "away"
    with server(tmp_path, "a") as a:
        make(a, "c", 2)
        sleep(a, "c")
        objects.rename(away)
        assert a.call("POST", "/collections/c/points/count", {})[0] == 500
        until(lambda: "damaged: c" in health(a)[0].get("trouble", ""), [a])
        assert not a.ok("POST", "/v1/snapshots/verify")["sound"]
        away.rename(objects)
        assert count(a, "c") == 2
        # Without the read, only the next look at the store would find out, a minute later.
        until(lambda: "trouble" not in health(a)[0], [a], seconds=30)
