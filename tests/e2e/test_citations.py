"""An answer knows when it is stale. The models are mocks."""

import asyncio
import importlib
import json
import subprocess
import time
import uuid

import pytest
import test_metadata
from shoald import BIN, acting, until
from test_access import OPERATOR
from test_capable import CHAT, calls, says
from test_files import pdf
from test_metadata import FERRY, KEY, WHEN

pytestmark = test_metadata.pytestmark
rig = test_metadata.rig

BUS = "# Bus\n\nA bus runs on Sundays.\n\n"
BOATS = f"# Boats\n\n{FERRY}\n\n"
TRAIN = "# Train\n\nNo train comes here.\n\n"
TOTAL = "What is the total amount for Birch?"
GONE = {"state": "gone"}


class Docs:
    """A collection as one caller sees it over HTTP."""

    def __init__(self, rig, name, headers=OPERATOR, **members):
        self.rig, self.name, self.headers, self.members = rig, name, headers, members
        self.path = f"/v1/collections/{name}"

    def seen_by(self, **names):
        return Docs(self.rig, self.name, {"api-key": acting(KEY, **names)})

    def ok(self, method, path, body=None):
        return self.rig.server.ok(method, self.path + path, body, headers=self.headers)

    def put(self, text, document="a", **members):
        record = {"id": document, "text": text, "type": "text/markdown", "title": "T", **members}
        body = {"documents": [record], **self.members}
        return self.ok("PUT", "/documents", body)["documents"][0].get("version")

    def put_month(self, month, *amounts, name="sales", note=""):
        rows = "".join(f"2025-0{month}-{day % 28 + 1:02},Birch,{amount}\n"
                       for day, amount in enumerate(amounts))
        self.ok("PUT", f"/files/{name}-{month}.csv", f"Date,Customer,Amount{note}\n{rows}".encode())

    def ask(self, question=WHEN, effort="quick", **more):
        return self.ok("POST", "/ask", {"question": question, "effort": effort, **more})

    def context(self, text=WHEN, **more):
        return self.ok("POST", "/context", {"text": text, "limit": 1, **more})["passages"]

    def check(self, citations):
        return self.ok("POST", "/citations/check", {"citations": citations})

    def states(self, citations):
        return {status["state"] for status in self.check(citations)["citations"]}


def create(rig, **settings):
    made = Docs(rig, uuid.uuid4().hex)
    made.ok("PUT", "", {"embedder": "word-embed", "chunk_words": 16, **settings})
    return made


@pytest.fixture
def docs(rig):
    made = create(rig, shard_number=2)
    yield made
    made.ok("DELETE", "")


def rules(word, count=6):
    """One section with a chunk for each rule."""
    return "# Rules\n\n" + "".join(f"The {word} keeps rule {i} on every day of the long year.\n\n"
                                   for i in range(count))


@pytest.mark.parametrize("tenant", [None, "ada"])
def test_a_citation_follows_its_passage_through_versions(docs, tenant):
    docs = docs.seen_by(tenant=tenant) if tenant else docs
    version = docs.put(BUS + BOATS)
    answer = docs.ask()
    (cited,) = answer["citations"]
    assert {p["version"] for p in (cited, *answer["sources"], *answer["passages"])} == {version}
    place = {name: cited[name] for name in ("id", "begin", "end", "line")}
    assert docs.check([cited]) == {
        "stale": False, "citations": [{"state": "stands", "version": version, **place}]}

    docs.ok("PATCH", "/documents/a", {"metadata": {"checked": True}})
    assert docs.states([cited]) == {"stands"}
    for text in TRAIN + BUS + BOATS, BOATS + BUS:  # The first passage has another id.
        version = docs.put(text)
        (now,) = docs.check([cited])["citations"]
        read = docs.ok("POST", "/read", {"document": "a", "begin": now["begin"], "end": now["end"]})
        assert (now["state"], now["version"]) == ("stands", version) and FERRY in read["text"]
        assert now["line"] == docs.ask()["citations"][0]["line"] != cited["line"]

    version = docs.put(BUS + BOATS.replace("nine", "ten"))
    assert docs.check([cited]) == {
        "stale": True, "citations": [{"state": "changed", "version": version}]}
    assert not docs.check([{**cited, "uncited": True}])["stale"]
    docs.ok("DELETE", "/documents/a")
    assert docs.check([cited]) == {"stale": True, "citations": [GONE]}
    docs.put(BUS + BOATS)
    assert docs.states([cited]) == {"stands"}


def test_a_passage_of_a_context_stands_only_with_all_its_chunks(docs):
    version = docs.put(rules("otter") + BUS)
    (run,) = docs.context("rule 3")
    assert "rule 0" in run["text"] and "rule 5" in run["text"] and run["version"] == version
    (cut,) = docs.context("rule 3", max_tokens=24)
    (hit,) = docs.ok("POST", "/search", {"text": "rule 3", "limit": 1})["passages"]
    docs.put(TRAIN + rules("otter"))
    assert docs.states([run, cut, hit]) == {"stands"}
    now = docs.check([run])["citations"][0]
    assert now["end"] - now["begin"] == run["end"] - run["begin"] and now["begin"] > run["begin"]
    docs.put(TRAIN + rules("otter").replace("rule 5", "rule 9"))
    assert (docs.states([run]), docs.states([cut, hit])) == ({"changed"}, {"stands"})


def test_a_document_in_parts(docs):
    def upload(*texts):
        for part, text in enumerate(texts):
            version = docs.put(text, part=part, hash=str(hash(texts)), last=part + 1 == len(texts))
        return version

    version = upload(BUS, TRAIN, BOATS + rules("otter"))
    cited = docs.ask()["citations"] + docs.context("rule 3")
    assert {p["version"] for p in cited} == {version}
    docs.put(TRAIN, part=0, hash="unfinished", last=False)
    assert docs.states(cited) == {"stands"}
    upload(TRAIN, BOATS + rules("otter"), BUS)
    assert docs.states(cited) == {"stands"}
    upload(TRAIN, BUS)
    assert docs.states(cited) == {"changed"}


def test_a_version_is_that_of_the_text_which_the_model_has_read(rig, docs):
    version = docs.put(BUS + BOATS)

    def replace_and_answer(handler):
        docs.put(BUS + BOATS.replace("nine", "ten"))
        says(f"{FERRY} [1]")(handler)

    rig.model.plan(CHAT, replace_and_answer)
    answer = docs.ask(effort="thorough", limit=1)
    assert answer["generated"] and answer["citations"][0]["version"] == version
    assert docs.states(answer["citations"]) == {"changed"}


def test_a_hit_that_is_replaced_during_the_search_gets_no_later_version(rig, docs):
    docs.put(BUS + BOATS)
    versions = {}

    def write():
        for hour in range(12):
            versions[docs.put(BUS + BOATS.replace("nine", f"{hour} sharp"))] = f"at {hour} sharp"

    async def race():
        writing = asyncio.ensure_future(asyncio.to_thread(write))
        read = []
        while not writing.done():
            read += await asyncio.to_thread(docs.context)
        await writing
        return read + docs.context()

    read = [p for p in asyncio.run(race()) if "Holm" in p["text"] and p.get("version") in versions]
    assert read and all(versions[p["version"]] in p["text"] for p in read)


def test_metadata_count_if_a_model_was_shown_them(docs):
    docs.put(BUS + BOATS, metadata={"fare": 4, "long": "x" * 2000})
    plain, shown = docs.context(), docs.context(show_metadata=["fare"])
    assert docs.states(plain + shown) == {"stands"}
    docs.ok("PATCH", "/documents/a", {"metadata": {"fare": 5}})
    assert (docs.states(plain), docs.states(shown)) == ({"stands"}, {"changed"})


@pytest.mark.parametrize("text", [BOATS, rules("otter")], ids=["one chunk", "several"])
def test_the_version_is_that_of_the_document_with_the_passage(docs, text):
    ada, bob = docs.seen_by(tenant="ada"), docs.seen_by(tenant="bob")
    hers, his = ada.put(text), bob.put(TRAIN)
    docs.put(BUS)
    (cited,) = ada.context("rule 3")
    assert "tenant" not in cited
    (now,) = docs.check([cited])["citations"]
    assert (now["state"], now["id"], now["version"]) == ("stands", cited["id"], hers)
    docs.put(BUS, "b")
    mistaken = docs.check([{**cited, "tenant": "bob"}, {**cited, "document": "b"}])["citations"]
    assert mistaken == [{"state": "changed", "version": his}, GONE]


def test_what_the_caller_cannot_read_is_gone_like_what_never_was(rig, docs):
    ada, bob, ann = (docs.seen_by(**who) for who in ({"tenant": "ada"}, {"tenant": "bob"},
                                                     {"user": "ann"}))
    ada.put(BOATS)
    (cited,) = docs.ask()["citations"]
    assert cited["tenant"] == "ada" and cited["version"] == ada.ask()["citations"][0]["version"]
    assert docs.states([cited]) == ada.states([cited]) == {"stands"}
    probes = [cited, {**cited, "tenant": None}, {**cited, "digest": None},
              {**cited, "document": "never"}]
    assert bob.check(probes)["citations"] == [GONE] * 4
    ada.ok("DELETE", "/documents/a")

    docs.put(BUS + BOATS, readers=["user:ann"])
    cited = ann.ask()["citations"]
    assert ann.states(cited) == {"stands"}
    docs.put(BUS + BOATS, readers=["user:bo"])
    assert ann.check(cited)["citations"] == [GONE] and docs.states(cited) == {"stands"}

    rig.db.call("PUT", "/v1/tenants/viewer")
    grant = {"collections": [docs.name], "access": "read", "all_points": True}
    key = rig.db.call("POST", "/v1/tenants/viewer/keys", grant)["key"]
    docs.put(BUS + BOATS, "open")
    viewer = Docs(rig, docs.name, {"api-key": key})
    assert viewer.states(viewer.context()) == {"stands"}


def test_an_expired_record_and_one_that_a_mirror_has_deleted_are_gone(rig, docs):
    records = rig.db[docs.name]
    records.mirror("set", [{"id": "a", "text": FERRY, "readers": ["user:ann"]}])
    cited = docs.context()
    records.mirror("set", [], allow_empty=True)
    assert docs.check(cited)["citations"] == [GONE]
    docs.put(BOATS, "b")
    cited = docs.context()
    soon = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 2))
    docs.ok("PATCH", "/documents/b", {"expires_at": soon})
    until(lambda: docs.states(cited) == {"gone"})


def test_a_new_collection_of_the_same_name_is_judged_by_its_text(rig):
    docs = create(rig)
    docs.put(BOATS)
    cited = docs.context()
    docs.ok("DELETE", "")
    body = {"citations": cited}
    assert rig.server.call("POST", docs.path + "/citations/check", body, headers=OPERATOR)[0] == 404
    docs.put(BOATS.replace("nine", "ten"))
    version = docs.ok("GET", "/documents/a")["version"]
    assert docs.states([{**cited[0], "version": version}]) == {"changed"}


def test_a_restore_brings_back_only_what_its_backup_has(rig):
    docs = create(rig)
    docs.put(BOATS)
    saved = docs.context()
    backup = rig.db.snapshot(docs.name)
    docs.put(BOATS.replace("nine", "ten"))
    later = docs.context()
    docs.ok("DELETE", "")
    rig.db.restore(backup.name, docs.name)
    assert (docs.states(saved), docs.states(later)) == ({"stands"}, {"changed"})


def test_plain_points_and_passages_that_a_client_edits(rig, docs):
    points = rig.db[docs.name]
    size = points.info()["config"]["params"]["vectors"]["size"]
    points.upsert([[1.0] * size], ids=[7], payloads=[{"text": FERRY, "version": 3}])
    (cited,) = docs.context()
    assert "version" not in cited and docs.states([cited]) == {"stands"}
    points.upsert([[1.0] * size], ids=[7], payloads=[{"text": "No ferry leaves."}])
    assert docs.check([cited])["citations"] == [{"state": "changed"}]
    points.delete([7], of="points")
    assert docs.states([cited]) == {"gone"}


def test_documents_of_one_id_under_two_shard_keys(rig):
    docs = create(rig, sharding_method="custom")
    cited = []
    for key in "ab":
        rig.db.call("PUT", f"/collections/{docs.name}/shards", {"shard_key": key})
        version = Docs(rig, docs.name, shard_key=key).put(f"{FERRY} Take pier {key}.")
        cited += docs.context(shard_key=key)
        assert cited[-1]["version"] == version
    assert [(c["state"], c["version"]) for c in docs.check(cited)["citations"]] == [
        ("stands", c["version"]) for c in cited]


@pytest.mark.parametrize("more", [{}, {"filter": {"must_not": [
    {"key": "document", "match": {"value": "sales-3.csv"}}]}}], ids=["all", "filtered"])
def test_a_sum_changes_with_any_row_and_with_the_next_file(docs, more):
    def summed(total):
        answer = docs.ask(TOTAL, **more)
        assert answer["step"] == "compute" and f": {total} " in answer["answer"], answer["answer"]
        assert docs.states(answer["citations"]) == {"stands"}
        return answer["citations"]

    docs.put_month(1, *[1] * 60)
    cited = summed(60)
    docs.put_month(1, 5, name="other", note=" due")
    docs.ok("PATCH", "/documents/sales-1.csv", {"metadata": {"checked": True}})
    assert docs.states(cited) == {"stands"}
    docs.ok("DELETE", "/documents/other-1.csv")
    docs.put_month(1, *[1] * 61)
    assert docs.states(cited) == {"changed"}
    cited = summed(61)
    docs.put_month(2, 4, 5)
    assert docs.states(cited) == {"changed"}
    docs.put_month(3, 0, 0)
    cited = summed(70)
    docs.ok("DELETE", "/documents/sales-2.csv")
    assert "stands" not in docs.states(cited)


def test_the_query_of_a_model_depends_on_all_tables_that_it_has_read(rig, docs):
    def cited(query):
        rig.model.plan(CHAT, calls(sql={"query": query}), says("The total is 3."))
        return [p for p in docs.ask(effort="thorough")["passages"] if "SQL" in p["title"]]

    docs.put_month(1, 1, 2)
    docs.put_month(1, 7, 8, name="debts", note=" due")
    one = cited("SELECT sum(amount) AS total FROM sales")
    both = cited("SELECT (SELECT sum(amount) FROM sales) + count(*) AS total FROM debts")
    assert len(one + both) == 2 and docs.states(one + both) == {"stands"}
    docs.put_month(1, 7, 8, 9, name="debts", note=" due")
    assert (docs.states(one), docs.states(both)) == ({"stands"}, {"changed"})
    docs.put_month(2, 1, 2)
    assert docs.states(one) == {"changed"}


def test_a_cited_line_changes_with_its_markup(docs):
    docs.ok("PUT", "/files/a.md", b"See [the plan](https://example.org/tide_table).\n")
    cited = docs.ask("Which files mention tide_table?")["citations"]
    assert docs.states(cited) == {"stands"}
    docs.ok("PUT", "/files/a.md", b"See [the plan](https://example.org/other).\n")
    assert docs.states(cited) == {"changed"}


def test_pages_of_a_hit_and_of_a_citation_that_has_moved(rig):
    docs = create(rig, chunk_words=150)
    pages = (["Guests arrive by the north gate and leave their bags in the long hall, where",
              "a porter sorts them by their colour and by their weight, before he carries all"],
             ["of them up the narrow stairs to the rooms that lie below the old slate roof.",
              FERRY])
    docs.ok("PUT", "/files/a.pdf", pdf(*pages))
    for words, page in ("north gate", 1), ("slate roof", 2), ("ferry Holm", 2):
        for highlight in False, True:
            (hit,) = docs.ok("POST", "/search", {"text": words, "highlight": highlight})["passages"]
            assert hit["page"] == hit.get("excerpt", hit)["page"] == page, words
    command = [BIN / "shoal", "--url", rig.url, "--api-key", KEY, "search", docs.name, "slate roof"]
    assert "a.pdf, page 2" in subprocess.check_output(command, text=True)
    (whole,) = docs.context("slate roof")
    assert (whole["page"], whole["last_page"]) == (1, 2)

    (cited,) = docs.ask()["citations"]
    docs.ok("PUT", "/files/a.pdf", pdf([], *pages))
    (now,) = docs.check([cited])["citations"]
    assert (now["state"], now["page"]) == ("stands", 3)
    assert now["boxes"] == [{**box, "page": 3} for box in cited["boxes"]]


def test_citations_without_a_digest_and_mistakes(rig, docs):
    version = docs.put(BOATS)
    assert docs.check([]) == {"stale": False, "citations": []}
    assert docs.check([{"document": "a"}, {"document": ""}, {"document": "b"}])["citations"] == [
        {"state": "unknown", "version": version}, {"state": "unknown"}, GONE]
    (cited,) = docs.context()
    assert docs.states([cited] * 256) == {"stands"}
    assert docs.states([{**cited, "digest": "1-ffffffff-ffffffff"}]) == {"changed"}
    for wrong, words in (([cited] * 257, "256"), ([{**cited, "digest": "zz"}], "digest"),
                         ([{**cited, "id": "x"}], "id"), ([{}], "document"), ([7], "object")):
        status, reply = rig.server.call("POST", docs.path + "/citations/check",
                                        {"citations": wrong}, headers=OPERATOR)
        assert 400 <= status < 500 and words in reply["status"]["error"], reply


def test_python_the_shell_and_a_chat_give_citations_that_can_be_checked(rig, docs):
    version = docs.put(BUS + BOATS)
    records = rig.db[docs.name]
    answer, context = records.ask(WHEN, effort="quick"), records.context(WHEN, limit=1)
    rig.model.plan(CHAT, says(f"{FERRY} [1]"))
    chat = rig.server.call("POST", "/v1/chat/completions", {
        "model": docs.name, "messages": [{"role": "user", "content": WHEN}]}, headers=OPERATOR)[1]
    printed = subprocess.check_output([BIN / "shoal", "--url", rig.url, "--api-key", KEY, "--json",
                                       "context", docs.name, WHEN, "--limit", "1"], text=True)
    forms = [answer, answer.to_dict(), answer.citations[0], answer.sources[:1], context, chat,
             json.loads(printed)]
    assert answer.citations[0].version == version
    for cited in forms:
        check = records.check_citations(cited)
        assert not check.stale and check.citations[0].version == version

    async def check_awaited():
        async with await importlib.import_module("shoal.aio").open(rig.url, api_key=KEY) as db:
            return await db[docs.name].check_citations(answer)

    docs.put(BUS)
    assert all(records.check_citations(cited).stale for cited in forms)
    assert asyncio.run(check_awaited()).citations[0].state == "changed"
