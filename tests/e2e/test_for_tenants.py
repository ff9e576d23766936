"""The operator acts for tenants: it reads and deletes their documents, and deletes them with their
data. The models are those of a mock provider."""

import concurrent.futures
import threading
import time

import pytest
from machines import cli, create
from provider import Provider
from shoald import Shoald, until

ROWS = 150


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    folder = tmp_path_factory.mktemp("for_tenants")
    with Provider(["word-embed", "big-chat"]) as provider:
        args = ["--provider", provider.url, "--backup-to", folder / "store", "--zone", "eu"]
        with Shoald(folder / "a", args=args) as server:
            until(lambda: server.ok("GET", "/v1/status")["models"], [server])
            yield server, provider


@pytest.fixture
def server(running):
    server = running[0]
    server.ok("PUT", "/v1/collections/shared", {"embedder": "word-embed"})
    yield server
    for collection in server.ok("GET", "/collections")["collections"]:
        server.ok("DELETE", f"/collections/{collection['name']}")


def key_of(server, name, **settings):
    return {"api-key": server.ok("POST", f"/v1/tenants/{name}/keys", settings)["key"]}


def tenant(server, name, **settings):
    server.ok("PUT", f"/v1/tenants/{name}", settings)
    return key_of(server, name)


def upload(server, key, name, text):
    server.ok("PUT", f"/v1/collections/shared/files/{name}", text.encode(), headers=key)


def listed(server, key=None, query=""):
    page = server.ok("GET", "/v1/collections/shared/documents" + query, headers=key)
    return sorted((d["id"], d.get("tenant", "")) for d in page["documents"])


def put_point(server, key, collection, number, **more):
    body = {"points": [{"id": number, "vector": [1, 0]}], **more}
    server.ok("PUT", f"/collections/{collection}/points?wait=true", body, headers=key)


def ids_in(server, collection):
    page = server.ok("POST", f"/collections/{collection}/points/scroll", {})
    return [point["id"] for point in page["points"]]


def test_the_operator_lists_shows_and_deletes_the_document_of_one_tenant(server):
    keys = {name: tenant(server, name) for name in ("ada", "bob")}
    for name, key in keys.items():
        upload(server, key, "plan.txt", f"The plan of {name} is secret.")
    assert listed(server) == [("plan.txt", "ada"), ("plan.txt", "bob")]
    assert listed(server, query="?tenant=bob") == listed(server, keys["bob"]) == [("plan.txt", "")]
    assert [row.split()[-1] for row in cli(server, "documents", "shared").splitlines()] == [
        "TENANT", "ada", "bob"]
    assert "plan of bob" in cli(server, "documents", "shared", "--tenant=bob", "show", "plan.txt")
    original = "/v1/collections/shared/files/plan.txt?tenant=ada"
    assert server.ok("GET", original) == "The plan of ada is secret."
    assert server.call("GET", original, headers=keys["bob"])[0] == 403
    assert server.call("GET", original.removesuffix("ada"))[0] == 400
    found = cli(server, "search", "shared", "--tenant=ada", "--json", "plan")
    assert "plan of ada" in found and "bob" not in found

    said = cli(server, "documents", "shared", "delete", "plan.txt", code=1)
    assert "--tenant" in said and "ada" in said and "bob" in said and "deleted" not in said
    said = cli(server, "collection", "delete", "shared", "--tenant=ada", code=2)
    assert "does not use --tenant" in said
    upload(server, None, "plan.txt", "The plan of the house is known.")
    assert cli(server, "documents", "shared", "delete", "plan.txt") == "deleted plan.txt\n"
    assert "deleted" in cli(server, "documents", "shared", "--tenant=ada", "delete", "plan.txt")
    assert listed(server) == [("plan.txt", "bob")]
    assert server.call("GET", original)[0] == 404


def test_a_delete_that_deletes_nothing_fails(server):
    upload(server, None, "given.txt", "The operator has stored this.")
    server.ok("POST", "/collections/shared/points/payload?wait=true",
              {"payload": {"tenant": "cleo"}, "filter": {}})
    said = cli(server, "documents", "shared", "--tenant=cleo", "delete", "given.txt", code=1)
    assert "nothing was removed" in said and listed(server) == [("given.txt", "")]
    assert "deleted" in cli(server, "documents", "shared", "delete", "given.txt")
    assert "no tenant" in cli(server, "tenant", "delete", "nobody", "--with-data", code=1)


def test_one_idempotency_key_deletes_for_each_tenant(server):
    for name in ("dan", "eve"):
        upload(server, tenant(server, name), "a.txt", "Some words.")
        server.ok("POST", f"/v1/collections/shared/documents/delete?tenant={name}",
                  {"documents": ["a.txt"]}, headers={"Idempotency-Key": "once"})
    assert listed(server) == []


def test_the_operators_answers_tell_the_documents_of_tenants_apart(server):
    def ask(question, query=""):
        body = {"question": question, "effort": "quick"}
        return server.ok("POST", "/v1/collections/shared/ask" + query, body)

    for name, amount in (("finn", 3), ("gus", 7)):
        rows = "".join(f"{n},customer {n} of the north,{amount}\n" for n in range(ROWS))
        upload(server, tenant(server, name), "orders.csv", "order,customer,amount\n" + rows)
    for question in ("Which files do you have?", "Which files mention north?"):
        answer = ask(question)["answer"]
        assert "orders.csv (finn)" in answer and "orders.csv (gus)" in answer, answer
    total = "What is the total amount of the orders?"
    assert str(3 * ROWS) in ask(total, "?tenant=finn")["answer"]
    reply = ask(total)
    whole = {"finn": 3 * ROWS, "gus": 7 * ROWS}[reply["citations"][0]["tenant"]]
    assert str(whole) in reply["answer"].replace(",", ""), reply


def test_a_tenant_is_deleted_with_its_points_wherever_they_are(server):
    keys = {name: tenant(server, name) for name in ("hal", "ivy")}
    create(server, "keyed", sharding_method="custom", shard_number=1)
    create(server, "sleeper", shard_number=1)
    for shard_key in ("north", 7):
        server.ok("PUT", "/collections/keyed/shards", {"shard_key": shard_key})
    for number, key in enumerate(keys.values()):
        upload(server, key, "a.txt", "Some words.")
        put_point(server, key, "sleeper", number)
        put_point(server, key, "keyed", number, shard_key="north")
        put_point(server, key, "keyed", number + 10, shard_key=7)
    key_of(server, "hal", all_points=True, collections=["key*"])
    server.ok("POST", "/v1/collections/sleeper/sleep")
    server.ok("PUT", "/v1/tenants/child", {"parent": "hal"})
    assert "parent" in cli(server, "tenant", "delete", "hal", "--with-data", code=1)
    assert listed(server, keys["hal"]) == [("a.txt", "")]
    server.ok("DELETE", "/v1/tenants/child")

    assert cli(server, "tenant", "delete", "hal", "--with-data").splitlines() == [
        "deleted the tenant with its keys",
        "deleted 2 points in keyed",
        "deleted 1 point in shared",
        "deleted 1 point in sleeper",
        "shoal: what its keys for all points wrote does not bear its name, and stays in: keyed",
    ]
    assert "deleted" not in cli(server, "tenant", "delete", "hal", "--with-data")
    assert server.call("GET", "/collections", headers=keys["hal"])[0] == 401
    assert listed(server, tenant(server, "hal")) == []
    status = server.ok("GET", "/v1/status")["collections"]
    assert [c["name"] for c in status if c.get("asleep")] == ["sleeper"]
    assert listed(server) == [("a.txt", "ivy")]
    assert (ids_in(server, "keyed"), ids_in(server, "sleeper")) == ([1, 11], [1])


def test_a_write_that_ends_after_the_deletion_is_undone(running, server):
    provider = running[1]
    key = tenant(server, "jo")
    is_embedding, is_erased = threading.Event(), threading.Event()

    def embed_late(handler):
        is_embedding.set()
        is_erased.wait()
        provider.embeddings(provider.sent("embeddings")[-1])(handler)

    provider.plan("embeddings", embed_late)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        late = pool.submit(server.call, "PUT", "/v1/collections/shared/files/late.txt", b"Words.",
                           headers=key)
        try:
            until(is_embedding.is_set, [server])
            assert server.ok("POST", "/v1/tenants/jo/erase")["points"] == 0
        finally:
            is_erased.set()
        assert late.result()[0] == 401
    assert listed(server) == []


def test_a_new_tenant_under_an_old_name_inherits_only_if_asked(server):
    def costs():
        return server.ok("GET", "/v1/tenants/kim/costs")["costs"]

    limits = "plan=requests:3/month"
    month = time.gmtime().tm_mon
    server.ok("PUT", "/v1/prices/word-embed", {"input": 1000})
    upload(server, tenant(server, "kim", limits=limits), "old.txt", "Some words.")
    assert "--with-data" in cli(server, "tenant", "delete", "kim")
    assert server.call("PUT", "/v1/tenants/kim")[0] == 409
    assert "1 in shared" in cli(server, "tenant", "create", "kim", code=1)
    cli(server, "tenant", "create", "kim", "--inherit", "--limits", limits)
    assert listed(server, key_of(server, "kim")) == [("old.txt", "")] and costs()

    cli(server, "tenant", "delete", "kim")
    assert "deleted 1 point" in cli(server, "tenant", "delete", "kim", "--with-data")
    server.end()  # It may still hold a part of the old tenant's quota, which it would let pass.
    server.start()
    assert costs()
    assert "0.007, were reset" in cli(server, "tenant", "create", "kim", "--limits", limits)
    key = key_of(server, "kim")
    statuses = [server.call("GET", "/collections", headers=key)[0] for _ in range(4)]
    assert costs() == []
    assert statuses == [200, 200, 200, 429] or month != time.gmtime().tm_mon


def test_a_restore_names_the_new_tenant_that_gets_the_points_of_a_deleted_one(server):
    def notes():
        answer = server.call("POST", "/v1/snapshots/latest/restore", {"collection": "shared"})[1]
        return str(answer["restored"]["notes"])

    upload(server, tenant(server, "max"), "old.txt", "Some words.")
    server.ok("POST", "/v1/snapshots")
    cli(server, "tenant", "delete", "max")
    assert "are back: max" in notes()
    cli(server, "tenant", "create", "max", "--inherit")
    cli(server, "tenant", "delete", "max")
    server.ok("POST", "/collections/shared/points/delete?wait=true",
              {"filter": {"must": [{"key": "tenant", "match": {"value": "max"}}]}})
    tenant(server, "max")
    assert "NEW TENANTS" in notes()
    server.ok("POST", "/v1/snapshots")
    assert "max" not in notes()


def test_gateways_in_different_zones_each_delete_their_part(server, tmp_path):
    key = tenant(server, "lou")
    create(server, "near", shard_number=1, zones=["eu"])
    with Shoald(tmp_path / "b", roles="gateway,node", join=server.nng, name="b",
                args=["--zone", "us"]) as other:
        create(other, "far", shard_number=1, zones=["us"])
        put_point(server, key, "near", 1)
        put_point(other, key, "far", 2)
        said = cli(server, "tenant", "delete", "lou", "--with-data", code=1)
        assert "1 points are gone" in said and "request where these answer: far (" in said

        def erase(_):
            return server.call("POST", "/v1/tenants/lou/erase")

        # Of erasures that overlap, only one is recorded.
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            until(lambda: "progress was not recorded" in str(list(pool.map(erase, range(8)))),
                  [server])
        assert "far" in cli(server, "tenant", "create", "lou", code=1)
        assert "deleted 1 point in far" in cli(other, "tenant", "delete", "lou", "--with-data")
        cli(server, "tenant", "create", "lou")
        assert ids_in(server, "near") == ids_in(other, "far") == []
