"""Hidden points where they are hardest to keep: beside a split, and on a full disk."""

from provider import Provider
from shoald import Shoald, until
from test_expiry import PAST, create, in_seconds, put
from test_full_disk import Books, disk, is_full  # noqa: F401
from test_full_disk import create as create_large
from test_records import Records
from test_split import shoal


def with_documents(server):
    until(lambda: server.call("PUT", "/v1/collections/first", {})[0] == 200, [server])
    return Records(server, {}, shard_number=1)


def test_a_split_keeps_what_is_staged_hidden(tmp_path):
    with Provider(["word-embed"]) as model, Shoald(
            tmp_path / "data", args=["--provider", f"{model.url},embedder=word-embed"]) as server:
        docs = with_documents(server)
        docs.upload("one", "otter", "otter")
        docs.upload("two", "heron", last=False)
        assert docs.stored_points() > len(docs.points())
        shoal(server, "split", f"{docs.name}/0")
        assert docs.words() == {"otter"}
        docs.upload("two", "stoat", begin=1)
        assert docs.words() == {"heron", "stoat"}


def test_a_full_disk_deletes_a_large_document_and_what_expires(disk):  # noqa: F811
    with Provider(["word-embed"]) as model, Shoald(
            disk, args=["--provider", f"{model.url},embedder=word-embed"]) as server:
        docs = with_documents(server)
        docs.upload("one", "otter", "otter", "otter")
        create(server, "brief")
        create_large(server)
        put(server, "brief", {1: {}, 2: {"_expires_at": PAST}, 3: {"_expires_at": in_seconds(3)}})
        is_full(*Books(server).upsert_until_full())
        assert docs.ok("POST", "/documents/delete", {"documents": ["a"]})["deleted"] == 1
        brief = Records(server, {}, "brief")
        until(lambda: docs.stored_points() == 0 and brief.stored_points() == 1, [server])
