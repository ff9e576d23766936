"""The data directories of a cluster of an earlier version open whole, with all addresses changed.
earlier/write_clusters.py has made them, and says what they hold."""

import contextlib
import json
import os
import pathlib
import random
import socket
import subprocess
import time

import pytest
from machines import until
from shoald import MODELS, SLOWDOWN, Shoald, rounds, wait_for_copies
from test_clock_jumps import FAKETIME
from test_earlier import differs

CLUSTERS = pathlib.Path(__file__).parent / "earlier" / "clusters"
COMMITS = ["60f6744", "49a14de", "b66db40", "e6d6c66", "0814e0a"]
HOST = "127.25.0.2"
DOCUMENTS = "/v1/collections/docs/documents"
CAN_SET_CLOCK = FAKETIME is not None and SLOWDOWN == 1  # A sanitizer wants to be loaded first.


def unpack(name, folder):
    folder.mkdir(exist_ok=True)
    subprocess.run(["tar", "-xf", CLUSTERS / f"{name}.tar.xz", "--no-same-owner", "-C", folder],
                   check=True)


@contextlib.contextmanager
def opened(folder, names="abc", generator="", env=None, alive=None, waits=True):
    with socket.create_server((HOST, 0)) as free:
        first = f"tcp://{HOST}:{free.getsockname()[1]}"
    nodes = [Shoald(folder / "a", name=names[0], nng=first, env=env,
                    roles=f"gateway,node,catalog{generator}", args=["--models", MODELS])]
    nodes += [Shoald(folder / data, name=name, roles="gateway,node", join=first, env=env,
                     nng=f"tcp://{HOST}:0") for data, name in zip("bc", names[1:])]
    if alive:
        nodes = [node for node in nodes if node.data.name in alive]
    with contextlib.ExitStack() as running:
        for node in nodes:  # None is ready without the others.
            node.session = nodes[0].session
            running.push(node.start(wait=False))
        nodes[0].session.is_shared = True
        for node in nodes if waits else ():
            node.wait_ready()
        yield nodes


def clock_at(then):
    """A quota of a month counts only in that month."""
    return {"LD_PRELOAD": str(FAKETIME), "FAKETIME": f"{then - int(time.time()):+}",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0"}


def ids(node, name="books"):
    return [p["id"] for p in node.ok("POST", f"/collections/{name}/points/scroll"
                                     "?consistency=majority", {"limit": 1000})["points"]]


def write(node, numbers, **more):
    node.ok("PUT", "/collections/books/points?wait=true",
            {"points": [{"id": i, "vector": [i, 0, 0, 1]} for i in numbers]}, **more)


def is_whole(node, names):
    seen = node.ok("GET", "/v1/cluster")
    return (sorted(n["name"] for n in seen["nodes"]) == names and not seen["moving"] and
            not seen["short_of_copies"] and all(n["state"] == "up" for n in seen["nodes"]))


def check_answers(node, kept, only="/"):
    for key, method, path, body, result in kept["answers"]:
        if not path.startswith(only):
            continue
        headers = {"api-key": kept["keys"][key]} if key else {}
        found = differs(result, node.ok(method, path, body, headers=headers))
        assert found is None, f"{key} {method} {path} {json.dumps(body)}\n{found}"


def check_moved(node, kept):
    """The documents of 0.2.0 get other point ids, and with them another order. Takes their answers
    out of `kept`."""
    def place(one):
        told = one.get("payload", one)
        owner = told.get("tenant") if "payload" in one else told.get("hash")
        return json.dumps([told.get("document", one.get("id")), owner, told.get("chunk")])

    def without_ids(answer):
        if isinstance(answer, list) and all(isinstance(one, dict) for one in answer):
            return sorted(map(without_ids, answer), key=place)
        if not isinstance(answer, dict):
            return answer
        is_chunk = "payload" in answer or ("text" in answer and "hash" not in answer)
        dropped = ("chunk_ids", "id") if is_chunk else ("chunk_ids",)
        return {key: without_ids(value) for key, value in answer.items() if key not in dropped}

    for key, method, path, body, result in [one for one in kept["answers"] if "/docs/" in one[2]]:
        headers = {"api-key": kept["keys"][key]} if key else {}
        now = node.ok(method, path, body, headers=headers)
        found = differs(without_ids(result), without_ids(now))
        assert found is None, f"{key} {method} {path}\n{found}"
    kept["answers"] = [one for one in kept["answers"] if "/docs/" not in one[2]]


def check_rights(node, keys):
    def status(key, path, body):
        return node.call("POST", f"/collections/{path}", body, headers={"api-key": keys[key]})[0]

    assert status("revoked", "books/points/count", {}) == 401
    assert status("reader", "books/points/delete", {"points": [1]}) == 403
    assert status("reader", "docs/points/count", {}) == 403
    if CAN_SET_CLOCK:  # Three of five were used, and the killed gateway may have held another.
        found = [status("bob", "books/points/count", {}) for _ in range(3)]
        assert (found[0], found[2]) == (200, 429)


def change_documents(node, headers):
    node.ok("PUT", DOCUMENTS, {"documents": [{"id": "one.md", "text": "A new text."}]},
            headers=headers)
    assert node.ok("POST", f"{DOCUMENTS}/delete", {"documents": [f"{n}.md" for n in range(6)]},
                   headers=headers)["deleted"] == 6


@pytest.mark.parametrize("commit", COMMITS)
def test_a_cluster_opens_whole_and_goes_on(tmp_path, commit):
    unpack(commit, tmp_path)
    kept = json.loads((tmp_path / "kept.json").read_text())
    env = clock_at(kept["time"]) if CAN_SET_CLOCK else None
    with opened(tmp_path, generator=",generator", env=env) as nodes:
        a, b, c = nodes
        if commit == "60f6744":
            until(lambda: any(node.times_logged("step=layout") for node in nodes), nodes)
            check_moved(b, kept)
        for node in nodes:
            until(lambda node=node: is_whole(node, ["a", "b", "c"]), nodes, seconds=60)
            check_answers(node, kept)
        check_rights(b, kept["keys"])
        info = c.ok("GET", "/collections/books")
        assert info["payload_schema"].keys() == {"n", "colour", "text"}
        assert c.ok("GET", "/collections/books/cluster")["shard_count"] == 3

        before = ids(a)
        write(c, range(300, 320), headers={"Idempotency-Key": "kept"})
        assert ids(a) == before and 300 not in before  # The shards remember that request.

        [snapshot] = (a.data / "snapshots" / "books").glob("*.snapshot")
        a.ok("PUT", "/collections/restored/snapshots/recover", {"location": snapshot.as_uri()})
        assert ids(b, "restored") == list(range(300))

        a.wait_models()
        for headers in ({}, {"api-key": kept["keys"]["ada"]}):
            change_documents(a, headers)
        left = c.ok("POST", "/collections/docs/points/scroll?consistency=majority", {})["points"]
        assert sorted((p["payload"].get("tenant", ""), p["payload"]["text"]) for p in left) == [
            ("", "A new text."), ("ada", "A new text.")]

        # From here on the majority needs c, which had missed the last writes.
        write(b, [2000])
        a.kill()
        write(c, [2001])
        c.ok("PUT", "/collections/new", {"vectors": {"size": 2, "distance": "Dot"},
                                         "replication_factor": 1})
        assert ids(b) == ids(c, "library") == [*before, 2000, 2001]


@pytest.mark.parametrize("commit", rounds(["49a14de"], COMMITS))
def test_a_cluster_is_migrated_through_kills_and_without_a_dead_node(tmp_path, commit):
    unpack(commit, tmp_path)
    draw = random.Random(int(os.environ.get("SHOAL_TEST_SEED", "1")))
    for _ in range(rounds(3, 12)):
        with opened(tmp_path, alive="ab", waits=False) as nodes:
            time.sleep(draw.random() * 1.5)  # chooses the moment of the kill
            for node in nodes:
                node.kill()
    with opened(tmp_path, alive="ab") as nodes:
        a, b = nodes
        until(lambda: b.call("PUT", "/v1/tenants/new", {})[0] == 200, nodes, seconds=60)
        assert a.ok("GET", "/v1/cluster")["version"] == "0.6.0"  # Nobody knows what c runs.
        until(lambda: b.call("POST", "/collections/books/points/count?consistency=majority",
                             {})[0] == 200, nodes, seconds=60)
        before = ids(b)
        write(a, [2000])
    with opened(tmp_path) as nodes:
        a, _, c = nodes
        until(lambda: is_whole(c, ["a", "b", "c"]), nodes, seconds=60)
        own = a.ok("GET", "/v1/status")["version"]
        until(lambda: c.ok("GET", "/v1/cluster")["version"] == own, nodes)
        assert ids(c) == [*before, 2000]
        write(c, [2001])
        c.ok("POST", "/collections/books/points/delete?wait=true", {"points": [2000, 2001]})
        check_answers(c, json.loads((tmp_path / "kept.json").read_text()),
                      only="/collections/books")


def test_a_catalog_that_crashed_its_processes_opens_and_heals(tmp_path):
    unpack("60f6744-crashing", tmp_path)
    names = ["a", "b", "c-new"]
    with opened(tmp_path, names) as nodes:
        a, b, c = nodes
        until(lambda: is_whole(c, names), nodes, seconds=60)
        assert [n["shards"] for n in c.ok("GET", "/v1/cluster")["nodes"]] == [2, 2, 2]
        assert ids(c) == list(range(100))
        wait_for_copies(nodes)
        a.kill()
        write(c, [100])
        b.ok("POST", "/collections/aliases", {"actions": [
            {"create_alias": {"collection_name": "books", "alias_name": "library"}}]})
        assert ids(b, "library") == list(range(101))
