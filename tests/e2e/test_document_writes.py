"""A document changes as a whole, through any gateway, and its ids are its tenant's."""

import concurrent.futures
import random

import pytest
from shoald import ALL_ROLES, Shoald, until

API = "/v1/collections/docs/documents"
POINTS = "/collections/docs/points"


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    folder = tmp_path_factory.mktemp("document_writes")
    with Shoald(folder / "a", roles=ALL_ROLES, name="a", kinds=["embedder"]) as a:
        a.wait_models()
        with Shoald(folder / "b", roles="gateway,node", join=a.nng, name="b",
                    kinds=["embedder"]) as b:
            b.wait_models()
            yield a, b


@pytest.fixture
def gateways(running):
    running[0].ok("PUT", "/v1/collections/docs", {"shard_number": 4})
    yield running
    running[0].ok("DELETE", "/collections/docs")


def tenant(server, name):
    server.call("PUT", f"/v1/tenants/{name}")
    return {"api-key": server.ok("POST", f"/v1/tenants/{name}/keys")["key"]}


def version(word, chunks, **more):
    return {"id": "a", "type": "text/markdown", "title": "T", **more,
            "text": "".join(f"# {i}\n\n{word} {chunks}\n\n" for i in range(chunks))}


def put(server, *documents, **more):
    return server.ok("PUT", API, {"documents": documents}, **more)


def delete(server, *ids, **more):
    return server.ok("POST", f"{API}/delete", {"documents": ids}, **more)["deleted"]


def points(server, **more):
    return server.ok("POST", f"{POINTS}/scroll?consistency=majority", {"limit": 1000},
                     **more)["points"]


def texts(server):
    return sorted(p["payload"]["text"] for p in points(server) if "text" in p["payload"])


def is_one_version(found):
    return not found or (len(set(found)) == 1 and len(found) == int(found[0].split()[1]))


@pytest.mark.parametrize("owner", [None, "ada"])
def test_every_state_between_writes_of_two_gateways_is_one_version(gateways, owner):
    """So it is also where a gateway dies, at whatever moment."""
    headers = tenant(gateways[0], owner) if owner else {}
    # A new key takes a moment to reach the other gateway.
    until(lambda: gateways[1].call("GET", API, headers=headers)[0] == 200, gateways)

    def write(n):
        r = random.Random(n)
        for _ in range(6):
            if r.random() < 0.25:
                delete(gateways[n % 2], "a", headers=headers)
            else:
                put(gateways[n % 2], version(f"v{n}", r.randint(1, 4)), headers=headers)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, n) for n in range(4)]
        while not all(w.done() for w in writers):
            found = texts(gateways[0])
            assert is_one_version(found), found
        for w in writers:
            w.result()
    assert is_one_version(texts(gateways[0]))
    assert len(points(gateways[0])) == len(texts(gateways[0]))  # no blank point is left
    delete(gateways[1], "a", "a", headers=headers)
    assert points(gateways[0]) == []


def test_a_repeated_request_undoes_no_later_one(gateways):
    a, b = gateways
    storing, deleting = {"Idempotency-Key": "1"}, {"Idempotency-Key": "2"}
    put(a, version("old", 2), headers=storing)
    assert delete(a, "a", headers=deleting) == 1
    put(b, version("old", 2), headers=storing)
    assert points(a) == []
    put(a, version("new", 1))
    delete(b, "a", headers=deleting)
    assert texts(a) == ["new 1"]


def test_a_tenant_repeats_a_version_that_is_shorter_than_the_present_one(gateways):
    a, _ = gateways
    ada = tenant(a, "ada")
    storing = {**ada, "Idempotency-Key": "1"}
    put(a, version("old", 1), headers=storing)
    put(a, version("new", 3), headers=ada)
    put(a, version("old", 1), headers=storing)
    assert len(points(a, headers=ada)) == 3


def test_a_shorter_version_is_refused_if_the_id_of_a_chunk_is_taken(running):
    """The old chunk that it blanks must not make up for the new one that was not written."""
    a, _ = running
    a.ok("PUT", "/v1/collections/docs", {"shard_number": 1})
    try:
        ada = tenant(a, "ada")
        put(a, version("old", 3), headers=ada)
        taken = next(p["id"] for p in points(a) if p["payload"]["chunk"] == 1)
        a.ok("POST", f"{POINTS}/delete?wait=true", {"points": [taken]})
        a.ok("PUT", f"{POINTS}?wait=true",
             {"points": [{"id": taken, "vector": {}, "payload": {"tenant": "bob"}}]})
        status, answer = a.call("PUT", API, {"documents": [version("new", 2)]}, headers=ada)
        assert status == 409 and "their ids are taken" in answer["status"]["error"]
    finally:
        a.ok("DELETE", "/collections/docs")


def test_of_two_uploads_in_parts_the_later_one_stays(gateways):
    a, b = gateways
    put(a, version("first", 1, part=0, hash="1"))
    put(b, version("second", 2, part=0, hash="2"))
    late = version("first", 1, part=1, hash="1", last=True)
    status, answer = a.call("PUT", API, {"documents": [late]})
    assert status == 409 and "another version" in answer["status"]["error"]
    put(b, version("second", 2, part=1, hash="2", last=True))
    assert texts(a) == ["second 2"] * 4
    assert delete(a, "a") == 1
    assert b.call("PUT", API, {"documents": [version("x", 1, part=2)]})[0] == 409
    assert points(a) == []


def test_a_document_that_is_too_large_for_one_entry_is_stored(gateways):
    a, _ = gateways
    put(a, version("old", 2))
    put(a, version("new", 34, metadata={"filler": "x" * 1_000_000}))
    whole = a.ok("POST", f"{API}/list", {})["documents"][0]
    assert whole["whole"] and whole["chunks"] == a.ok("POST", f"{POINTS}/count", {})["count"] == 34
    assert delete(a, "a") == 1 and points(a) == []


def test_ids_of_documents_tell_another_tenant_nothing(gateways):
    a, _ = gateways
    ada, bob = tenant(a, "ada"), tenant(a, "bob")
    put(a, version("secret", 2), headers=ada)
    stored = a.ok("POST", f"{POINTS}/scroll", {"with_vector": True}, headers=ada)["points"]

    def answers():
        found = []
        for point in stored:
            one = {"points": [{"id": point["id"], "vector": point["vector"]}]}
            for path, body in (("", one), ("", {**one, "update_mode": "insert_only"}),
                               ("/vectors", one)):
                status, answer = a.call("PUT", f"{POINTS}{path}?wait=true", body, headers=bob)
                found.append((status, answer["status"]))
        return found

    while_there = answers()
    delete(a, "a", headers=ada)
    assert answers() == while_there
    assert [status for status, _ in while_there] == [403, 403, 404] * 2
    a.ok("PUT", f"{POINTS}?wait=true", {"points": stored}, headers=ada)  # as an import does
    assert len(a.ok("GET", f"{API}/a", headers=ada)["passages"]) == 2


# Commit 60f6744 has given these ids to the tenant ada's document old.md. The first is the head.
FORMER = {"b65e7c62-ace3-8aa9-88a9-d0308adce0f4": ("A", "One otter."),
          "ed7e87fb-6ab6-8c6b-9d27-ccf2053e9f8c": ("B", "One heron."),
          "c5098ad5-ec0f-8e02-8301-5e50651ae710": ("C", "One mole.")}


def test_a_document_with_former_ids_is_shown_replaced_and_deleted(gateways):
    a, _ = gateways
    ada = tenant(a, "ada")
    head = {"hash": "h", "embedder": a.wait_models()["embedder"], "chunk_ids": list(FORMER)}
    size = a.ok("GET", "/collections/docs")["config"]["params"]["vectors"]["size"]
    former = [{"id": id_, "vector": [1] * size,
               "payload": {"document": "old.md", "title": "A", "section": section, "text": text,
                           "chunk": i, "chunks": 3, **(head if i == 0 else {})}}
              for i, (id_, (section, text)) in enumerate(FORMER.items())]
    a.ok("PUT", f"{POINTS}?wait=true", {"points": former}, headers=ada)
    assert len(a.ok("GET", f"{API}/old.md", headers=ada)["passages"]) == 3
    shorter = {"id": "old.md", "type": "text/markdown", "title": "A",
               "text": "# A\n\nOne otter.\n\n# B\n\nOne heron."}
    assert put(a, shorter, headers=ada)["tokens"] == 0  # the vectors are taken over
    assert texts(a) == ["One heron.", "One otter."]
    assert not {p["id"] for p in points(a)} & set(FORMER)
    assert [d["whole"] for d in a.ok("GET", API, headers=ada)["documents"]] == [True]
    for _ in range(2):  # beside the new head, as an earlier gateway would write it, and alone
        a.ok("PUT", f"{POINTS}?wait=true", {"points": former}, headers=ada)
        assert delete(a, "old.md", headers=ada) == 1
        assert points(a) == []
