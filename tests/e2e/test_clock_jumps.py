"""The clocks of a cluster's machines are set forth and back by years, each to another time. That is
told in the log, and costs no node its replicas and no client a write."""

import contextlib
from pathlib import Path

import pytest
from shoald import SLOWDOWN, Shoald, wait_for_copies
from test_sick_nodes import assert_has, create, wait, write

FAKETIME = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
JUMPED = "the clock has jumped"
DAY_S = 86400


def with_own_clock(folder, name, **more):
    (folder / f"{name}.clock").write_text("+0")
    return Shoald(folder / name, name=name, **more, env={
        "LD_PRELOAD": str(FAKETIME), "FAKETIME_TIMESTAMP_FILE": str(folder / f"{name}.clock"),
        "FAKETIME_CACHE_DURATION": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "FAKETIME_FORCE_MONOTONIC_FIX": "0"})


def set_clock(node, days):
    aside = node.data.with_suffix(".next")
    aside.write_text(f"{days:+}d")
    aside.rename(node.data.with_suffix(".clock"))


@pytest.mark.skipif(FAKETIME is None, reason="libfaketime is not installed (deps/apt_test.txt)")
@pytest.mark.skipif(SLOWDOWN > 1, reason="a sanitizer wants to be loaded first")
def test_a_cluster_does_not_go_by_the_time_of_day(tmp_path):
    with contextlib.ExitStack() as running:
        a = running.enter_context(with_own_clock(tmp_path, "a"))
        nodes = [a, *(running.enter_context(
            with_own_clock(tmp_path, name, roles="gateway,node", join=a.nng)) for name in "bc")]
        wait_for_copies(nodes)
        create(a, "c", shard_number=3)
        written = 0

        def write_until_told(times):
            nonlocal written
            for node in nodes:
                write(node, "c", range(written, written + 1))
                written += 1
            return all(node.times_logged(JUMPED) == times for node in nodes)

        for times, offsets in enumerate([(3650, -3650, 1), (-3650, 3650, -1)], 1):
            for node, days in zip(nodes, offsets, strict=True):
                set_clock(node, days)
            wait(nodes, lambda times=times: write_until_told(times))
        told = a.data.with_suffix(".log").read_text().split("by_s=")[1:]
        assert [round(int(t.split()[0]) / DAY_S) for t in told] == [3650, -7300]
        cluster = a.ok("GET", "/v1/cluster")
        assert [n["state"] for n in cluster["nodes"]] == ["up"] * 3
        assert not cluster["moving"] and not cluster["short_of_copies"]
        a.kill()  # an election needs no common time either
        write(nodes[1], "c", range(written, written + 30))
        create(nodes[2], "d", replication_factor=2)
        assert_has(nodes[1], "c", written + 30)
