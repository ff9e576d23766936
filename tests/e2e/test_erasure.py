"""What was deleted leaves the files: by optimize, by `shoal erase`, in time, and on a node that was
away. Each test looks for its marks in every file of the data directories."""

import pathlib
import shutil
import struct
import subprocess
import threading

import pytest
from disk import holders
from machines import cli, create
from provider import Provider
from shoald import Shoald, processes, rounds, until, wait_for_copies
from test_folder import User

EARLIER = sorted((pathlib.Path(__file__).parent / "earlier" / "documents").glob("*.tar.xz"))


@pytest.fixture(scope="module")
def provider():
    with Provider(["word-embed"]) as running:
        yield running


@pytest.fixture(scope="module")
def server(tmp_path_factory, provider):
    folder = tmp_path_factory.mktemp("erasure")
    args = ["--provider", provider.url, "--backup-to", folder / "store",
            "--audit-log", folder / "audit"]
    with Shoald(folder / "a", name="a", args=args) as running:
        until(lambda: running.ok("GET", "/v1/status")["models"], [running])
        yield running


def upload(server, collection, name, word, days=40, **more):
    text = "".join(f"On day {i} the diagnosis was {word}.\n\n" for i in range(days))
    server.ok("PUT", f"/v1/collections/{collection}/files/{name}", text.encode(), **more)


def documents(server, collection, *words):
    server.ok("PUT", f"/v1/collections/{collection}", {"embedder": "word-embed"})
    for word in words:
        upload(server, collection, f"{word}.txt", word)


def found(server, collection, word):
    passages = server.ok("POST", f"/v1/collections/{collection}/search", {"text": word})["passages"]
    return any(word in passage["text"] for passage in passages)


def vector(i):
    return [i + 0.123456, 7654.321]


def packed(i):
    return struct.pack("<2f", *vector(i))


def fill(node, name, ids, word):
    points = [{"id": i, "vector": vector(i), "payload": {"who": f"{i:05}{word}{i % 2}"}}
              for i in ids]
    node.ok("PUT", f"/collections/{name}/points?wait=true", {"points": points})


def delete(node, name, ids):
    node.ok("POST", f"/collections/{name}/points/delete?wait=true", {"points": list(ids)})


def test_optimize_erases_payloads_keys_and_vectors(server):
    create(server, "points", shard_number=1)
    server.ok("PUT", "/collections/points/index?wait=true",
              {"field_name": "who", "field_schema": "keyword"})
    fill(server, "points", range(2000), "gannet")
    server.ok("POST", "/v1/collections/points/optimize")
    delete(server, "points", range(1, 2000, 2))
    server.ok("PUT", "/collections/points/points/payload?wait=true",
              {"points": [2], "payload": {"who": "nobody"}})
    marks = "gannet1", "00002gannet", packed(1), packed(1999)
    assert all(holders(server.data, mark) for mark in marks)
    server.ok("POST", "/v1/collections/points/optimize")
    assert holders(server.data, *marks) == []
    fill(server, "points", range(2000, 4000, 2), "gannet")  # Nothing comes back with new pages.
    assert holders(server.data, *marks) == []
    assert server.ok("POST", "/collections/points/points/count", {"exact": True})["count"] == 2000
    server.ok("POST", "/v1/collections/points/verify")


def test_optimize_erases_a_removed_named_vector(server):
    space = {"size": 2, "distance": "Dot"}
    server.ok("PUT", "/collections/named", {"vectors": {"kept": space, "gone": space}})
    server.ok("PUT", "/collections/named/points?wait=true",
              {"points": [{"id": 1, "vector": {"kept": vector(50001), "gone": vector(50002)}}]})
    server.ok("DELETE", "/collections/named/vectors/gone?wait=true")
    server.ok("POST", "/v1/collections/named/optimize")
    assert holders(server.data, packed(50002)) == []
    assert holders(server.data, packed(50001))


def test_an_erasure_that_meets_a_split_is_clean_only_when_it_says_so(server):
    documents(server, "parted", "harbour", "lighthouse", "swanflu")
    server.ok("POST", "/v1/collections/parted/optimize")
    splitting = threading.Thread(target=cli, args=(server, "cluster", "split", "parted/0"))
    splitting.start()

    def is_clean():
        erased = server.ok("POST", "/v1/collections/parted/documents/erase",
                           {"documents": ["swanflu.txt"]})
        return erased["receipt"]["complete"]

    until(is_clean, [server])
    assert holders(server.data, "swanflu") == []
    splitting.join()
    until(lambda: server.ok("GET", "/collections/parted/cluster")["shard_count"] == 2, [server])
    assert holders(server.data, "swanflu") == [] and found(server, "parted", "lighthouse")


def test_a_document_is_erased_with_a_receipt(server):
    documents(server, "letters", "harbour")
    documents(server, "others", "lighthouse")
    upload(server, "letters", "zebrafever.txt", "zebrafever", days=3000)
    server.ok("POST", "/v1/collections/letters/optimize")
    assert any("/attachments/" in name for name in holders(server.data, "zebrafev"))
    backup = server.ok("POST", "/v1/snapshots", {"collection": "letters"})["name"]
    other = server.ok("POST", "/v1/snapshots", {"collection": "others"})["name"]
    snapshot = server.ok("POST", "/collections/letters/snapshots")["name"]

    said = cli(server, "erase", "letters", "zebrafever.txt")
    assert "documents deleted now: 1" in said and "node a: clean" in said
    assert f"backup {backup}" in said and other not in said
    assert f"file snapshots/letters/{snapshot} at a" in said
    assert holders(server.data, "zebrafev") == [f"snapshots/letters/{snapshot}"]
    assert found(server, "letters", "harbour")
    until(lambda: "/documents/erase" in (server.data.parent / "audit").read_text(), [server])

    server.ok("DELETE", f"/collections/letters/snapshots/{snapshot}")
    server.ok("DELETE", f"/v1/snapshots/{backup}")
    status, again = server.call("POST", "/v1/collections/letters/documents/erase",
                                {"documents": ["zebrafever.txt"]})
    assert status == 200 and "not found" in again["warning"]
    assert again["result"]["deleted"] == 0 and again["result"]["receipt"]["complete"]
    assert holders(server.data.parent, "zebrafev") == []
    server.ok("DELETE", f"/v1/snapshots/{other}")


def test_nothing_of_an_erased_document_is_reused(server, provider):
    documents(server, "reuse", "harbour")
    note = {"id": "note", "text": "The stoat hides in the ninth barrel."}

    def embeds(document):
        before = str(provider.sent("embeddings")).count("stoat")
        server.ok("PUT", "/v1/collections/reuse/documents", {"documents": [document]})
        return str(provider.sent("embeddings")).count("stoat") > before

    assert embeds(note) and not embeds({**note, "id": "copy"})
    points = server.ok("POST", "/collections/reuse/points/scroll", {})["points"]
    digests = [p["payload"]["text_digest"][0] for p in points if "stoat" in str(p)]
    assert digests and holders(server.data, *digests)
    cli(server, "erase", "reuse", "note", "copy")
    assert holders(server.data, "stoat", *digests) == []
    assert embeds(note)


def test_the_exact_value_of_a_cell_is_erased(server):
    documents(server, "cells", "harbour")
    path, query = "/v1/collections/cells", {"query": "SELECT * FROM pay"}
    server.ok("PUT", f"{path}/files/pay.csv",
              b'Day,Pay\n4 March 1987,"$7,654,321.09"\n5 March 1987,$1.50\n')
    assert server.ok("POST", f"{path}/sql", query)["rows"][0] == ["1987-03-04", 7654321.09]
    marks = "7654321.09", "1987-03-04", "19870304"  # The file has none of them.
    assert all(holders(server.data, mark) for mark in marks)
    cli(server, "erase", "cells", "pay.csv")
    assert holders(server.data, *marks) == []
    assert "no such table" in str(server.call("POST", f"{path}/sql", query))


def test_a_tenant_is_erased_by_the_operator_alone(server):
    documents(server, "shared", "harbour")
    server.ok("PUT", "/v1/tenants/ada", {})
    key = {"api-key": server.ok("POST", "/v1/tenants/ada/keys", {})["key"]}
    for word in "otterpox", "molerash":
        upload(server, "shared", f"{word}.txt", word, headers=key)
    status, _ = server.call("POST", "/v1/collections/shared/documents/erase",
                            {"documents": ["otterpox.txt"]}, headers=key)
    assert status == 403
    assert "name one with --tenant: ada" in cli(server, "erase", "shared", "otterpox.txt", code=1)
    cli(server, "erase", "shared", "otterpox.txt", "--tenant", "ada")
    assert holders(server.data, "otterpox") == [] != holders(server.data, "molerash")
    assert "node a: clean" in cli(server, "erase", "--tenant", "ada")
    assert holders(server.data, "molerash") == []
    assert found(server, "shared", "harbour")
    cli(server, "erase", "shared", "--tenant", "ada", code=2)


def test_a_file_is_erased_by_any_path_and_a_miss_is_a_failure(server, tmp_path, monkeypatch):
    documents(server, "paths", "harbour")
    (tmp_path / "plan.txt").write_text("The plan is called wrenfever.")
    monkeypatch.chdir(tmp_path)
    cli(server, "ingest", "paths", "plan.txt")
    assert "deleted now: 1" in cli(server, "erase", "paths", str(tmp_path / "plan.txt"))
    assert holders(server.data, "wrenfever") == []
    assert 'no document "plan.txt"' in cli(server, "erase", "paths", "plan.txt", code=1)
    assert "node a: clean" in cli(server, "erase", "paths")
    assert "delete the file" in cli(server, "erase", "./paths", "plan.txt", code=1)


def test_a_collection_sleeps_without_deleted_points_and_a_dropped_one_leaves(server):
    store = server.data.parent / "store"
    create(server, "sleeper", shard_number=1)
    fill(server, "sleeper", range(60000, 60010), "dormouse")
    server.ok("POST", "/v1/collections/sleeper/optimize")
    delete(server, "sleeper", [60001])
    server.ok("POST", "/v1/collections/sleeper/sleep")
    assert holders(store, packed(60001), "60001dormouse") == [] != holders(store, packed(60002))
    create(server, "dropped", metadata={"owner": "pangolin"})
    fill(server, "dropped", range(70000, 70010), "heronclause")
    server.ok("DELETE", "/collections/dropped")
    until(lambda: not holders(server.data, "heronclause", "pangolin", packed(70001)), [server])


@pytest.mark.parametrize("archive", EARLIER, ids=lambda archive: archive.name.split(".")[0])
def test_in_time_and_after_a_kill_also_in_data_of_an_earlier_release(archive, tmp_path):
    subprocess.run(["tar", "-xf", archive, "--no-same-owner", "-C", tmp_path], check=True)
    data = tmp_path / "data"
    assert "log.mdb" in holders(data, "pontoon")
    with Shoald(data) as node:
        create(node, "timed", shard_number=1, shoal={"seal_rows": 100})
        fill(node, "timed", range(100), "kestrel")
        until(lambda: any("segments" in name for name in holders(data, packed(7))), [node])
        delete(node, "timed", [7])
        node.kill()
    with Shoald(data, args=["--erase-within", "1s"]) as node:
        until(lambda: not holders(data, "00007kestrel", packed(7))
              and "log.mdb" not in holders(data, "pontoon"), [node])
        assert node.ok("POST", "/collections/timed/points/count", {"exact": True})["count"] == 99
        node.ok("POST", "/v1/collections/docs/verify")


def test_a_folder_forgets_a_deleted_file(tmp_path, provider):
    user = User(tmp_path.resolve())
    env = {"SHOALD_MODELS": "off", "SHOALD_PROVIDER": f"{provider.url},embedder=word-embed"}
    user.write("locker.txt", "The locker opens with quokka7731.\n")
    assert "quokka7731" in user.run("search", "./notes", "locker", env=env)[0]
    (user.notes / "locker.txt").unlink()
    user.run("search", "./notes", "harbour", env=env)
    until(lambda: not user.servers())
    assert holders(user.index(), "quokka7731") == []


@pytest.mark.skipif(rounds(True, False), reason="it waits until a node counts as lost")
def test_a_shard_that_moved_while_its_node_was_down_leaves_it(tmp_path):
    with processes(tmp_path, 4, "--replace-after", "2s") as nodes:
        a = nodes[0]
        wait_for_copies(nodes)
        create(a, "moved", shard_number=1, replication_factor=3)
        fill(a, "moved", range(10), "avocet")

        def holding():
            return [n for n in nodes if any("state.mdb" in f for f in holders(n.data, "avocet"))]

        until(lambda: len(holding()) == 3, nodes)
        down = holding()[-1]
        down.keep_ports()
        down.end()
        until(lambda: len(holding()) == 4, nodes)
        until(lambda: not a.ok("GET", "/collections/moved/cluster")["shard_transfers"], nodes)
        down.start()
        until(lambda: not holders(down.data, "avocet"), nodes)


def test_a_node_that_was_away_erases_when_it_returns(tmp_path, provider):
    with processes(tmp_path, 3, "--provider", provider.url) as nodes:
        a, b, c = nodes
        wait_for_copies(nodes)
        until(lambda: a.ok("GET", "/v1/status")["models"], nodes)
        a.ok("PUT", "/v1/collections/letters", {"embedder": "word-embed", "replication_factor": 3})
        for word in "harbour", "early", "late":
            upload(a, "letters", f"{word}.txt", f"{word}pox")
        a.ok("POST", "/v1/collections/letters/documents/delete", {"documents": ["early.txt"]})
        until(lambda: len(holders(c.data, "latepox")) > 1, nodes)
        (shard,) = (b.data / "shards").iterdir()
        shutil.copytree(shard, b.data / "damaged" / shard.name)
        shutil.copytree(shard, b.data / "diverged" / f"{shard.name}-9")
        c.keep_ports()
        c.end()

        said = cli(a, "erase", "letters", "late.txt", code=1)
        assert "node a: clean" in said and "node b: clean" in said
        assert "node c: away; it erases as soon as it can" in said
        assert f"file diverged/{shard.name}-9 at b" in said
        assert holders(a.data, "earlypox", "latepox") == []
        assert all(name.startswith("diverged/") for name in holders(b.data, "earlypox", "latepox"))
        c.start()
        until(lambda: c.times_logged("the erasure that it missed"), nodes)
        assert holders(c.data, "earlypox", "latepox") == []
        assert found(c, "letters", "harbourpox")

        a.ok("DELETE", "/collections/letters")
        until(lambda: not any(holders(node.data, "harbourpox") for node in nodes), nodes)
