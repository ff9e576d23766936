"""Files of a stopped server are damaged. The server started on them says what is bad, gives no
wrong vector or payload, and keeps in service what is not touched.

Damaged is what our own checksums cover: entries of the log, values of state.mdb; files lose all
they had, and segments any part of their end. And pages of LMDB's trees, which have no checksums:
there a damage may end the process, but once at most.

A flipped vector in a segment is found when the segment is scrubbed or merged
(tests/shard/test_shard_scrub.c), not when it is opened, since opening reads no segment whole.

SHOAL_TEST_SEED repeats a run; SHOAL_TEST_DAMAGES sets how often each file is damaged."""

import http.client
import os
import random
import shutil
import signal
import struct
import subprocess
import time

import pytest
from disk import large_segments, paths_below
from shoald import SLOWDOWN, Shoald, scaled

DAMAGES = int(os.environ.get("SHOAL_TEST_DAMAGES", "5"))
SEED = int(os.environ["SHOAL_TEST_SEED"])
DIM = 16
POINTS = 900
NAMES = ("c", "d")
TEXT = "x" * 50


def vector(i):
    r = random.Random(i)
    return [r.uniform(-1, 1) for _ in range(DIM)]


def fill(server):
    for name in NAMES:
        server.ok("PUT", f"/collections/{name}", {"vectors": {"size": DIM, "distance": "Euclid"},
                                                  "shard_number": 2, "shoal": {"seal_rows": 300}})
        for at in range(0, POINTS, 100):
            points = [{"id": i, "vector": vector(i), "payload": {"n": i, "text": TEXT}}
                      for i in range(at, at + 100)]
            server.ok("PUT", f"/collections/{name}/points?wait=true", {"points": points})
        server.ok("POST", f"/collections/{name}/points/delete?wait=true",
                  {"points": list(range(0, 50))})


def await_segments(server, name):
    deadline = time.monotonic() + scaled(30)
    while server.ok("GET", f"/collections/{name}")["segments_count"] < 2:
        assert time.monotonic() < deadline, "the rows are not sealed"
        time.sleep(0.02)


@pytest.fixture(scope="module")
def whole(tmp_path_factory):
    """A data directory as a killed server leaves it, with segments and growing rows."""
    return killed(tmp_path_factory, {})


@pytest.fixture(scope="module")
def large(tmp_path_factory):
    """The same with the format of segments over 4 GiB."""
    data = killed(tmp_path_factory, {"SHOAL_TEST_SEGMENT_ROWS": "1"})
    assert large_segments(data) == sorted(data.glob(KINDS["segment"][0]))
    return data


def killed(tmp_path_factory, env):
    data = tmp_path_factory.mktemp("damage") / "whole"
    with Shoald(data, env=env) as server:
        fill(server)
        for name in NAMES:
            await_segments(server, name)
            server.ok("POST", f"/collections/{name}/points/delete?wait=true",
                      {"points": list(range(50, 60))})
        server.kill()
    return data


def cut(r, data):
    del data[r.randrange(len(data)):]


def cut_all(r, data):
    del data[r.choice([0, 1, 100, 4095]):]


def flip_in(r, data, needle):
    """In one of the places where this lies, which may be a page that is free."""
    places = []
    at = data.find(needle)
    while at >= 0:
        places.append(at)
        at = data.find(needle, at + len(needle))
    if places:
        data[r.choice(places) + r.randrange(len(needle))] ^= 1 << r.randrange(8)


def flip_a_payload(r, data):
    flip_in(r, data, TEXT.encode())


def flip_a_vector(r, data):
    flip_in(r, data, struct.pack(f"<{DIM}f", *vector(POINTS - 1 - r.randrange(10))))


KINDS = {
    "segment": ("shards/*/segments/*.mdb", [cut]),
    "state": ("shards/*/state.mdb", [cut_all, flip_a_payload, flip_a_vector]),
    "log": ("log.mdb", [cut_all, flip_a_payload]),
    "catalog": ("catalog.mdb", [cut_all]),
}


def damage(r, path, ways):
    how = r.choice(ways)
    data = bytearray(path.read_bytes())
    how(r, data)
    path.write_bytes(data)
    return f"{how.__name__} of {path.name}"


def refused(status, answer):
    """An error that a reader of it can do something about."""
    assert status in (404, 408, 500, 503, 507), (status, answer)
    assert len(answer["status"]["error"]) > 30, answer
    return answer["status"]["error"]


def check_points(points):
    for p in points:
        assert p["payload"] == {"n": p["id"], "text": TEXT}
        if "vector" in p:
            assert all(abs(a - b) < 1e-6 for a, b in zip(p["vector"], vector(p["id"])))


def check_collection(server, name):
    """True when all of it is served."""
    path = f"/collections/{name}"
    whole = True
    status, answer = server.call("POST", f"{path}/points/scroll",
                                 {"limit": 2000, "with_vector": True})
    if status == 200:
        points = answer["result"]["points"]
        check_points(points)
        assert [p["id"] for p in points] == list(range(60, POINTS))
    else:
        refused(status, answer)
        whole = False
    for i in (60, 333, POINTS - 1):
        status, answer = server.call("POST", f"{path}/points/query",
                                     {"query": vector(i), "limit": 3, "with_payload": True})
        if status != 200:
            refused(status, answer)
            whole = False
            continue
        check_points(answer["result"]["points"])
        assert answer["result"]["points"][0]["id"] == i
    status, answer = server.call("GET", path)
    if status != 200:
        refused(status, answer)
    elif not whole:
        assert answer["result"]["status"] == "red", answer
    return whole


def start(server):
    """Whether it is ready. When not, it has ended by itself and says why."""
    server.start(wait=False)
    line = server.process.stdout.readline()
    if line:
        server.http = dict(w.split("=", 1) for w in line.split() if "=" in w)["http"]
        return True
    code = server.process.wait(timeout=scaled(20))
    assert code == 1, f"ended with {code}:\n{server.tail()}"
    assert ".mdb" in server.tail() or "log" in server.tail()
    return False


@pytest.mark.parametrize("files, kind", [*(("whole", kind) for kind in KINDS),
                                         ("large", "segment")])
def test_damage_is_found_and_named(request, tmp_path, files, kind):
    whole = request.getfixturevalue(files)
    r = random.Random(f"{SEED} {kind}")
    print(f"SHOAL_TEST_SEED={SEED} SHOAL_TEST_DAMAGES={DAMAGES}")
    for n in range(DAMAGES):
        data = tmp_path / str(n)
        shutil.copytree(whole, data, ignore=shutil.ignore_patterns("*-reserve", "*-lock"))
        pattern, ways = KINDS[kind]
        path = r.choice(sorted(data.glob(pattern)))
        what = f"seed {SEED}, {n}: {damage(r, path, ways)}"
        server = Shoald(data)
        try:
            ready = start(server)
            served = [name for name in NAMES if ready and check_collection(server, name)]
            if kind in ("segment", "state"):
                assert ready and served, server.tail()
            if ready:
                assert server.stop()[0] == 0
        except BaseException:
            print(what)
            raise
        finally:
            server.kill()
        shutil.rmtree(data)


def flip(r, page):
    page[r.randrange(len(page))] ^= 1 << r.randrange(8)


def flip_in_the_head(r, page):
    page[r.randrange(100)] ^= 1 << r.randrange(8)


def lose_a_sector(r, page):
    at = r.randrange(8) * 512
    page[at:at + 512] = bytes(512)


def lose(r, page):
    page[:] = bytes(len(page))


def pages_in_use(data):
    """Those that say so: some of them are free by now."""
    heads = ((at, *struct.unpack_from("<QHH", data, at)) for at in range(0, len(data) - 4095, 4096))
    return [at for at, number, _, kind in heads if number * 4096 == at and kind in (1, 2, 4, 8)]


def damage_pages(r, path, most):
    data = bytearray(path.read_bytes())
    what = []
    for _ in range(r.randint(1, most)):
        at = r.choice(pages_in_use(data))
        how = r.choice([flip, flip_in_the_head, flip_in_the_head, lose_a_sector, lose])
        page = data[at:at + 4096]
        how(r, page)
        data[at:at + 4096] = page
        what.append(f"{how.__name__} {at // 4096}")
    path.write_bytes(data)
    return f"{path.name}: {', '.join(what)}"


def takes_writes(server, name):
    path = f"/collections/{name}/points"
    extra = {"id": POINTS + 1, "vector": vector(1)}
    calls = [("PUT", f"{path}?wait=true", {"points": [extra]}),
             ("POST", f"{path}/delete?wait=true", {"points": [extra["id"]]})]
    for method, target, body in calls:
        status, answer = server.call(method, target, body)
        if status != 200:
            refused(status, answer)
            return False
    return True


def has_crashed(process):
    try:
        return process.wait(timeout=scaled(2)) < 0
    except subprocess.TimeoutExpired:
        return False


def run_damaged(server):
    """Which collections are whole, after a start; None when the process has crashed."""
    try:
        server.start(wait=False)
        line = server.process.stdout.readline()
        if not line:
            code = server.process.wait(timeout=scaled(20))
            assert code < 0 or code == 1, f"ended with {code}"
            return None if code < 0 else []
        server.http = dict(w.split("=", 1) for w in line.split() if "=" in w)["http"]
        whole = [name for name in NAMES if check_collection(server, name) and
                 takes_writes(server, name)]
        assert server.stop()[0] == 0
        return whole
    except (OSError, http.client.HTTPException, AssertionError):
        if server.process and has_crashed(server.process):
            return None
        raise


@pytest.mark.skipif(SLOWDOWN > 1, reason="a process that ends by a fault is a sanitizer's finding")
@pytest.mark.parametrize("kind,pages", [("state", 3), ("log", 1)])
def test_a_damaged_page_ends_the_process_once_at_most(whole, tmp_path, kind, pages):
    """After that a damaged state keeps its own collection out of service, and a damaged log none:
    it is written anew from what can be read of it."""
    r = random.Random(f"{SEED} pages {kind}")
    print(f"SHOAL_TEST_SEED={SEED} SHOAL_TEST_DAMAGES={DAMAGES}")
    for n in range(DAMAGES):
        data = tmp_path / str(n)
        shutil.copytree(whole, data, ignore=shutil.ignore_patterns("*-reserve", "*-lock"))
        what = damage_pages(r, r.choice(sorted(data.glob(KINDS[kind][0]))), pages)
        server = Shoald(data)
        runs = []
        try:
            while len(runs) < 3:
                runs.append(run_damaged(server))
            assert runs.count(None) <= 1
            assert len(runs[2]) >= (1 if kind == "state" else len(NAMES))
        except BaseException:
            print(f"seed {SEED}, {n}: {what}: {runs}\n{server.tail()}")
            raise
        finally:
            if server.process:
                server.process.kill()
                server.process.wait()
        shutil.rmtree(data)


@pytest.mark.skipif(SLOWDOWN > 1, reason="a process that ends by a fault is a sanitizer's finding")
def test_a_fault_leaves_a_mark_and_the_next_start_checks_all_files(whole, tmp_path):
    data = tmp_path / "fault"
    shutil.copytree(whole, data, ignore=shutil.ignore_patterns("*-reserve", "*-lock"))
    server = Shoald(data).start()
    server.process.send_signal(signal.SIGSEGV)
    assert server.process.wait(timeout=scaled(20)) == -signal.SIGSEGV
    assert (data / "crashed").exists()
    with server:
        assert all(check_collection(server, name) for name in NAMES)
        assert not (data / "crashed").exists()
        assert not [path for path in paths_below(data) if path.match("*-doubt")]
        assert "all files are checked" in server.tail()


@pytest.mark.parametrize("files", ["whole", "large"])
def test_verify_finds_a_flipped_vector_and_names_it(request, tmp_path, files):
    """Opening reads no segment whole, so a bit of a vector is found when it is looked for."""
    whole = request.getfixturevalue(files)
    data = tmp_path / "flipped"
    shutil.copytree(whole, data, ignore=shutil.ignore_patterns("*-reserve", "*-lock"))
    bits = struct.pack(f"<{DIM}f", *vector(200))
    holders = [p for p in sorted(data.glob("shards/*/segments/*.mdb")) if bits in p.read_bytes()]
    assert len(holders) == len(NAMES)
    text = bytearray(holders[0].read_bytes())
    text[text.index(bits) + 5] ^= 1
    holders[0].write_bytes(text)
    with Shoald(data) as server:
        answers = [server.call("POST", f"/v1/collections/{name}/verify") for name in NAMES]
        assert sorted(status for status, _ in answers) == [200, 500]
        error = next(a["status"]["error"] for status, a in answers if status == 500)
        segment = holders[0].stem
        assert f"segment {segment}: vectors.0: its checksum does not fit" in error
        assert f"shard {holders[0].parent.parent.name}:" in error


def test_optimize_leaves_one_segment_without_dead_rows(whole, tmp_path):
    data = tmp_path / "optimized"
    shutil.copytree(whole, data, ignore=shutil.ignore_patterns("*-reserve", "*-lock"))
    with Shoald(data) as server:
        assert server.ok("POST", f"/v1/collections/{NAMES[0]}/optimize") is True
        info = server.ok("GET", f"/collections/{NAMES[0]}")
        assert (info["status"], info["segments_count"]) == ("green", 2)  # one in each shard
        assert info["indexed_vectors_count"] == info["points_count"] > 0
        assert server.ok("POST", f"/v1/collections/{NAMES[0]}/verify") is True
        status, answer = server.call("POST", "/v1/collections/nothing/optimize")
        assert status == 404, answer
