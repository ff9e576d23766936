"""The core, which is the database alone, beside the whole product: what it refuses, and what the
two share. Its programs are in SHOAL_CORE_BIN_DIR."""

import contextlib
import json
import os
import pathlib
import re
import subprocess

import pytest
import test_earlier_features as features
from disk import holders
from followed import Followed, fill, options
from provider import Provider
from shoald import ALL_ROLES, BIN, Shoald, until, wait_for_copies
from test_earlier import ARCHIVES, UNERASED, check_answers
from test_earlier_cluster import CAN_SET_CLOCK, clock_at

CORE = pathlib.Path(os.environ.get("SHOAL_CORE_BIN_DIR", BIN.parent / "core" / "bin"))
PLAIN = {"vectors": {"size": 2, "distance": "Dot"}}
TEXTS = {"pay.txt": "Pay rises in May.", "menu.txt": "Soup on Monday."}


def core(data, **how):
    server = Shoald(data, **how)
    server.command[0] = str(CORE / "shoald")
    return server


def refused(server, feature, *request, **more):
    status, reply = server.call(*request, **more)
    assert status == 501 and f"{feature};" in json.dumps(reply), (request, status, reply)


def count(server, name):
    path = f"/collections/{name}/points/count?consistency=majority"
    return server.ok("POST", path, {"exact": True})["count"]


@pytest.fixture
def provider():
    with Provider() as running:
        yield running


def whole(folder, provider, **how):
    args = [*options(provider, folder / "drive"), "--backup-to", folder / "store"]
    return Shoald(folder / "data", args=args, **how)


def store_documents(server, folder, **settings):
    """Makes `docs`, whose files belong to the tenant ada, and `plain`."""
    until(lambda: server.ok("GET", "/v1/status")["models"], [server])
    server.ok("PUT", "/v1/tenants/ada", {})
    docs = Followed(server, "docs").create(**settings)
    docs.put(fill(folder / "drive", TEXTS), tenant="ada")
    docs.sync("all")
    server.ok("PUT", "/collections/plain", PLAIN)
    server.ok("PUT", "/collections/plain/points?wait=true",
              {"points": [{"id": 1, "vector": [1, 0], "payload": {"text": "one"}}]})
    return docs


def test_each_operation_is_served_alike_or_refused(tmp_path):
    with Shoald(tmp_path / "whole") as full, core(tmp_path / "core") as alone:
        every = full.ok("GET", "/v1/operations")["operations"]
        own = {op["name"]: op for op in alone.ok("GET", "/v1/operations")["operations"]}
        assert 100 < len(own) < len(every)
        for op in every:
            if op["name"] in own:
                assert own[op["name"]] == op or op["name"] in ("get_status", "erase_documents")
                continue
            status, reply = alone.call(op["method"], re.sub(r"\{\w+\}", "x", op["path"]))
            assert status == 501, op["name"]
            assert re.search(r"Not supported: \w[^;]+; this build is the database", str(reply))
        assert alone.call("GET", "/nothing")[0] == 404
        assert alone.call("GET", "/v1/collections/x/optimize")[0] == 405
        status = alone.ok("GET", "/v1/status")
        assert (status["models"], status["providers"], status["health"]) == ([], [], "green")
        document = alone.ok("GET", "/openapi.json")
        used = {tag for path in document["paths"].values() for op in path.values()
                for tag in op["tags"]}
        assert used == {tag["name"] for tag in document["tags"]}


def test_a_stranger_learns_nothing_of_the_build(tmp_path):
    with core(tmp_path / "core", args=["--api-key", "secret"]) as alone:
        assert alone.call("POST", "/v1/chat/completions", {})[0] == 401


def test_requests_on_points_that_need_a_model_are_refused(tmp_path):
    with core(tmp_path / "core") as alone:
        refused(alone, "collections with an embedder",
                "PUT", "/collections/c", {**PLAIN, "embedder": "any"})
        alone.ok("PUT", "/collections/c", {**PLAIN, "metadata": {"embedder": "my own"}})
        text = {"text": "soup", "model": "any"}
        refused(alone, "embeddings",
                "PUT", "/collections/c/points", {"points": [{"id": 1, "vector": text}]})
        refused(alone, "embeddings", "POST", "/collections/c/points/query", {"query": text})
        refused(alone, "reranking", "POST", "/collections/c/points/query",
                {"query": [1, 0], "rerank": {"question": "soup", "field": "text"}})
        assert count(alone, "c") == 0


def test_a_deleted_point_is_erased_on_request(tmp_path):
    with core(tmp_path / "core") as alone:
        alone.ok("PUT", "/collections/c", PLAIN)
        alone.ok("PUT", "/collections/c/points?wait=true",
                 {"points": [{"id": 1, "vector": [1, 0], "payload": {"text": "confidential"}}]})
        alone.ok("POST", "/collections/c/points/delete?wait=true", {"points": [1]})
        assert holders(alone.data, b"confidential")
        receipt = subprocess.check_output(
            [CORE / "shoal", "--url", f"http://{alone.http}", "erase", "c"], text=True)
        assert ": clean" in receipt and not holders(alone.data, b"confidential")
        refused(alone, "documents",
                "POST", "/v1/collections/c/documents/erase", {"documents": ["a.md"]})


def test_a_model_worker_is_told_why_it_cannot_join(tmp_path):
    with core(tmp_path / "core", roles=ALL_ROLES) as alone, Shoald(
            tmp_path / "worker", roles="generator", join=alone.nng, kinds=["embedder"]) as worker:
        assert alone.ok("GET", "/v1/status")["roles"] == "gateway,node,catalog"
        until(lambda: worker.times_logged("this build is the database alone"), [worker])


@pytest.mark.parametrize("option", ["--model=x", "--models=/tmp", "--provider=http://localhost:1",
                                    "--source-roots=/tmp", "--converter=*.pdf /bin/cat",
                                    "--roles=generator"])
def test_an_option_of_the_whole_product_is_refused(tmp_path, option):
    run = subprocess.run([CORE / "shoald", "--data", tmp_path / "data", option],
                         capture_output=True, text=True, timeout=60, check=False)
    assert run.returncode == 2 and "needs the whole product" in run.stderr


def test_the_core_knows_every_option(tmp_path):
    def known(programs):
        text = subprocess.check_output([programs / "shoald", "--help"], text=True)
        return set(re.findall(r"^  (--[a-z-]+)", text, re.MULTILINE))

    assert known(CORE) == known(BIN) and "--pin" in known(CORE)
    args = ["--models", "off", "--model-threads", 2]
    with core(tmp_path / "data", args=args) as alone:
        assert alone.ok("GET", "/v1/status")["ready"]


def test_documents_are_closed_in_the_core_and_come_back_whole(tmp_path, provider):
    with whole(tmp_path, provider) as full:
        store_documents(full, tmp_path)
        full.ok("POST", "/collections/aliases", {"actions": [
            {"create_alias": {"collection_name": "docs", "alias_name": "library"}}]})
        Followed(full, "texts").create()
        before = full.ok("POST", "/collections/docs/points/scroll", {"with_vector": True})

    with core(tmp_path / "data", args=["--backup-to", tmp_path / "store"]) as alone:
        for name in "docs", "library":
            for request in [
                ("POST", f"/collections/{name}/points/scroll", {}),
                ("POST", f"/collections/{name}/points/delete", {"filter": {}}),
                ("PATCH", f"/collections/{name}", {"hnsw_config": {"m": 8}}),
                ("DELETE", f"/collections/{name}/index/text"),
                ("DELETE", f"/collections/{name}"),
                ("PUT", "/collections/copy", {"init_from": {"collection": name}}),
                ("POST", "/collections/plain/points/query/groups",
                 {"query": [1, 0], "group_by": "text", "with_lookup": name}),
            ]:
                refused(alone, "collections with sources", *request)
        refused(alone, "with an embedder", "POST", "/collections/texts/points/count", {})
        refused(alone, "has sources", "DELETE", "/v1/tenants/ada")
        refused(alone, "has sources", "POST", "/v1/tenants/ada/erase", {})
        alone.ok("PUT", "/v1/tenants/bob", {})
        refused(alone, "there are sources", "POST", "/v1/tenants/bob/erase", {"from_disks": True})
        alone.ok("GET", "/v1/tenants/bob")
        refused(alone, "with sources", "POST", "/v1/collections/docs/documents/erase",
                {"documents": []})
        for verb in "sleep", "wake":
            alone.ok("POST", f"/v1/collections/texts/{verb}")
        assert alone.ok("GET", "/collections/docs")["points_count"] == len(TEXTS)
        alone.ok("PUT", "/collections/plain/points?wait=true",
                 {"points": [{"id": 2, "vector": [0, 1]}]})
        backup = alone.ok("POST", "/v1/snapshots")
        assert backup["collections"] == ["docs", "plain", "texts"] and backup["whole"]

    def check(server):
        assert server.ok("POST", "/collections/docs/points/scroll", {"with_vector": True}) == before
        assert count(server, "plain") == 2
        assert Followed(server, "docs").sync()["state"] == "current"

    with whole(tmp_path, provider) as full:
        check(full)
    (tmp_path / "data").rename(tmp_path / "lost")
    with whole(tmp_path, provider) as full:
        full.ok("POST", "/v1/snapshots/latest/restore")
        check(full)


def test_core_nodes_hold_the_shards_and_the_catalog_of_a_full_cluster(tmp_path, provider):
    with contextlib.ExitStack() as running:
        first = running.enter_context(whole(tmp_path, provider, name="a"))
        nodes = [running.enter_context(core(tmp_path / name, roles="gateway,node", join=first.nng,
                                            name=name, args=["--backup-to", tmp_path / "store"]))
                 for name in "bc"]
        wait_for_copies([first, *nodes])
        docs = store_documents(first, tmp_path, shard_number=3, replication_factor=2)
        first.ok("PUT", "/v1/prices/word-embed", {"input": 1})
        assert nodes[0].ok("GET", "/collections/docs/cluster")["local_shards"]
        found = docs.ok("POST", "search", {"text": "soup"})["passages"]
        assert found[0]["document"] == "s/menu.txt"
        erased = docs.ok("POST", "documents/erase?tenant=ada", {"documents": ["s/pay.txt"]})
        assert [node["state"] for node in erased["receipt"]["nodes"]] == ["clean"] * 3
        assert first.ok("GET", "/v1/status")["problems"] == []

        # The cores keep the catalog while the only whole process is away, and run no source.
        first.end()
        fill(tmp_path / "drive", {"late.txt": "The ferry leaves at noon."})
        until(lambda: nodes[0].call("PUT", "/v1/tenants/bob", {})[0] in (200, 409), nodes)
        refused(nodes[0], "collections with sources", "POST", "/collections/docs/points/count", {})
        assert "ferry" not in str(provider.requests)
        first.start()
        first.ok("GET", "/v1/tenants/bob")
        assert "word-embed" in str(first.ok("GET", "/v1/prices"))
        until(lambda: docs.call("POST", "documents/list", {})[0] == 200, [first])
        docs.sync()
        assert docs.ids() == {"menu.txt", "late.txt"}


def pass_through_core(data, folder, **how):
    """Backs all up there, which reads every collection."""
    headers = features.OPERATOR
    args = ["--api-key", headers["api-key"], "--backup-to", folder / "store", *UNERASED]
    with core(data, args=args, **how) as alone:
        names = {c["name"] for c in alone.ok("GET", "/collections", headers=headers)["collections"]}
        backup = alone.ok("POST", "/v1/snapshots", headers=headers)
        assert backup["whole"] and names <= set(backup["collections"])


@pytest.mark.parametrize("archive", ARCHIVES, ids=lambda path: path.name.split(".")[0])
def test_the_data_of_a_release_passes_to_the_core_and_back(tmp_path, archive):
    features.unpack(archive, tmp_path)
    with Shoald(tmp_path / "data", args=UNERASED) as full:
        check_answers(full, tmp_path)
    pass_through_core(tmp_path / "data", tmp_path)
    with Shoald(tmp_path / "data", args=UNERASED) as full:
        check_answers(full, tmp_path)


@pytest.mark.skipif(not CAN_SET_CLOCK, reason="the stored response has expired by today's clock")
@pytest.mark.parametrize("archive", sorted(features.FEATURES.glob("*.tar.xz")),
                         ids=lambda path: path.name.split(".")[0])
def test_so_do_its_sources_readers_and_vector_stores(archive, provider):
    with features.fixed_place() as folder:
        features.unpack(archive, folder)
        kept = json.loads((folder / "kept.json").read_text(), object_hook=features.forget_reading)
        env = clock_at(int((folder / "kept.json").stat().st_mtime))
        pass_through_core(folder / "data", folder, env=env)
        with features.server_of(folder, "data", provider, env) as full:
            until(lambda: full.ok("GET", "/v1/status", headers=features.OPERATOR)["models"], [full])
            features.check_answers(full, kept)
