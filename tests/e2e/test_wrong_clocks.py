"""No single clock deletes anything, renews a quota or stops a schedule."""

import datetime
import struct
import time

from disk import holders
from machine_faults import DAY_S, needs_machine, on_machines
from shoald import Shoald, until
from test_sick_nodes import create

pytestmark = needs_machine
YEAR_S = 365 * DAY_S
SWEEPS = "--keep-responses", "1s"  # Expired data is then looked for every second.


def store(node, number, active_s):
    """A collection that counts as a vector store, which expires 90 days after its last use."""
    name = f"vs_{time.time_ns():016x}{number:016x}"
    create(node, name)
    metadata = {"openai_last_active_at": active_s, "openai_expires_after_days": 90}
    status, _ = node.call("PATCH", f"/collections/{name}?timeout=5", {"metadata": metadata})
    assert status == 200 or active_s < time.time() - DAY_S  # It may be deleted before the reply.
    return name


def exists(node, name):
    return node.ok("GET", f"/collections/{name}/exists")["exists"]


def await_sweeps(node):
    """Stores that have expired by the true time are deleted all the while."""
    for number in range(2):
        overdue = store(node, number, int(time.time()) - YEAR_S)
        until(lambda name=overdue: not exists(node, name), [node])


def key_with_quota(node, tenant):
    node.ok("PUT", f"/v1/tenants/{tenant}", {"limits": "plan=requests:3/month"})
    return {"api-key": node.ok("POST", f"/v1/tenants/{tenant}/keys")["key"]}


def passes(node, key, tries=5):
    until(lambda: node.call("GET", "/v1/caller", headers=key)[0] != 401, [node])
    return sum(node.call("POST", "/collections/c/points/count", {}, headers=key)[0] == 200
               for _ in range(tries))


def skewed(node):
    return {name for kind, name in node.problems() if kind == "clock_skew"}


def backups(node):
    return {b["name"]: datetime.datetime.fromisoformat(b["created"])
            .timestamp() for b in node.ok("GET", "/v1/snapshots")}


def test_one_clock_of_three_deletes_and_resets_nothing(tmp_path):
    month = time.gmtime().tm_mon
    with on_machines(tmp_path, 3, *SWEEPS, "--backup-to", tmp_path / "store", "--backup-every",
                     "2s") as nodes:
        a, b, c = nodes
        create(a, "c")
        kept = store(a, 9, int(time.time()))
        key = key_with_quota(a, "ada")
        passed = passes(b, key)
        for node, ahead_s in (a, YEAR_S), (b, -YEAR_S), (c, YEAR_S):
            if node is c:  # It also starts with that clock.
                c.end()
            node.machine.set_clock(ahead_s)
            if node is c:
                c.start()
            until(lambda n=node: all(skewed(other) == {n.name} for other in nodes), nodes)
            passed += passes(node, key)
            other = key_with_quota(node, f"of-{node.name}")  # Its use has the ledger tidied.
            assert passes(node, other) > 0
            await_sweeps(node)
            before = backups(node)
            until(lambda n=node, old=before: backups(n).keys() - old, nodes)
            assert all(abs(made - time.time()) < DAY_S for made in backups(node).values())
            assert exists(node, kept)
            node.machine.set_clock(0)
        until(lambda: not any(n.problems() for n in nodes), nodes)
        passed += sum(passes(node, key) for node in nodes)
        assert 0 < passed <= 3 or month != time.gmtime().tm_mon


def test_a_gateway_with_a_late_clock_dates_nothing_in_the_past(tmp_path):
    form = (b'--x\r\nContent-Disposition: form-data; name="purpose"\r\n\r\nassistants\r\n--x\r\n'
            b'Content-Disposition: form-data; name="file"; filename="a.txt"\r\n\r\n'
            b"Oars\r\n--x--\r\n")
    with on_machines(tmp_path, 3, *SWEEPS) as nodes:
        a, b, _ = nodes
        b.machine.set_clock(-YEAR_S)
        until(lambda: skewed(a) == {"b"}, nodes)
        file = b.ok("POST", "/v1/files", form,
                    headers={"Content-Type": "multipart/form-data; boundary=x"})
        assert abs(file["created_at"] - time.time()) < DAY_S
        await_sweeps(a)
        assert a.ok("GET", f"/v1/files/{file['id']}")["expires_at"] == file["expires_at"]


def test_a_single_server_waits_after_a_jump_and_expires_in_the_end(tmp_path):
    def kept_times():
        return struct.unpack_from("4q", (a.data / "vitals").read_bytes().ljust(32, b"\0"))[1:3]

    month = time.gmtime().tm_mon
    with on_machines(tmp_path, 1, *SWEEPS) as (a,):
        create(a, "c")
        kept = store(a, 9, int(time.time()))
        key = key_with_quota(a, "ada")
        assert passes(a, key) > 0
        until(lambda: (a.data / "vitals").exists() and kept_times()[0], [a])
        for ahead_s in -YEAR_S, YEAR_S:
            a.machine.set_clock(0)
            until(lambda: not skewed(a), [a])
            a.machine.set_clock(ahead_s)
            until(lambda: skewed(a), [a])
            assert passes(a, key) == 0 or month != time.gmtime().tm_mon
        await_sweeps(a)
        a.end()
        a.start()  # The wait outlasts a restart.
        await_sweeps(a)
        assert exists(a, kept) and skewed(a)
        until(lambda: kept_times()[1] > kept_times()[0], [a])
        a.end()
        a.machine.set_clock(YEAR_S + 700)  # The new time has lasted for over ten minutes now.
        a.start()
        until(lambda: not exists(a, kept), [a])
        assert passes(a, key) > 0


def test_erasure_and_keys_do_not_wait(tmp_path):
    with on_machines(tmp_path, 1, "--erase-within", "1s") as (a,):
        create(a, "c")
        a.ok("PUT", "/v1/tenants/ada")
        key = {"api-key": a.ok("POST", "/v1/tenants/ada/keys", {"expires_in_s": DAY_S})["key"]}
        assert passes(a, key) > 0
        for number, ahead_s in enumerate([-YEAR_S, YEAR_S]):
            mark = f"secret{number}ofada"
            a.ok("PUT", "/collections/c/points?wait=true",
                 {"points": [{"id": 1, "vector": [1, 1], "payload": {"text": mark}}]})
            assert holders(a.data, mark)
            a.ok("POST", "/collections/c/points/delete?wait=true", {"points": [1]})
            a.machine.set_clock(ahead_s)
            until(lambda m=mark: not holders(a.data, m), [a])
        assert a.call("GET", "/v1/caller", headers=key)[0] in (401, 403)


def test_a_backup_that_is_dated_in_the_future_stops_no_schedule(tmp_path):
    options = "--backup-to", tmp_path / "store", "--backup-every", "2s"
    with on_machines(tmp_path, 1, *options) as (a,):
        create(a, "c")
        until(lambda: backups(a), [a])
        a.machine.set_clock(YEAR_S)
        until(lambda: max(backups(a).values()) > time.time() + DAY_S, [a])
        a.machine.set_clock(0)
        corrected = time.time()
        until(lambda: any(0 < made - corrected < DAY_S for made in backups(a).values()), [a])
        until(lambda: not a.problems(), [a])


def test_a_reboot_after_ten_minutes_is_no_jump_whatever_the_uptime(tmp_path):
    """The file says that another boot, with a lower uptime, ended ten minutes ago."""
    with Shoald(tmp_path / "a"):
        pass
    then_ms = int(time.time() * 1000) - 600_000
    uptime_ms = int(time.monotonic() * 1000) - 1000
    kept = tmp_path / "a" / "vitals"
    kept.write_bytes(struct.pack("5q", 1, then_ms - uptime_ms, 0, uptime_ms, 7))
    with Shoald(tmp_path / "a") as a:
        until(lambda: struct.unpack("5q", kept.read_bytes())[4] != 7, [a])
        _, trusted, pending, mono_ms, _ = struct.unpack("5q", kept.read_bytes())
        assert pending == 0 and trusted + mono_ms > then_ms + 500_000
