"""A document is a record: it has one version at a time, whatever is interrupted. The embedder is a
mock."""

import base64
import re
import threading
import uuid

import pytest
from provider import Provider
from shoald import Beside, Shoald, acting, until

KEY = "k" * 40
OPERATOR = {"api-key": KEY}


def as_user(user, *groups, **more):
    return {"api-key": acting(KEY, user=user, group=groups, **more)}


def paragraphs(word, count=3):
    """Each becomes a chunk, and says which version it is of."""
    return "\n\n".join(f"The {word} keeps rule {i}. " + "It holds on every day."
                       for i in range(count))


class Records:
    def __init__(self, server, headers=OPERATOR, name=None, **settings):
        self.server, self.headers = server, headers
        self.name = name or uuid.uuid4().hex
        self.path = f"/v1/collections/{self.name}"
        if name is None:
            self.ok("PUT", "", {"chunk_words": 16, "shard_number": 3, **settings})

    def seen_by(self, headers):
        return Records(self.server, headers, self.name)

    def call(self, method, path, body=None, **headers):
        return self.server.call(method, self.path + path, body, headers=self.headers | headers)

    def ok(self, method, path, body=None):
        return self.server.ok(method, self.path + path, body, headers=self.headers)

    def put(self, document="a", **members):
        return self.ok("PUT", "/documents", {"documents": [{"id": document, **members}]}
                       )["documents"][0]

    def refusal(self, document="a", **members):
        body = {"documents": [{"id": document, **members}]}
        status, answer = self.call("PUT", "/documents", body)
        assert status != 200, answer
        return status, answer["status"]

    def upload(self, version, *words, last=True, begin=0, **first):
        for n, word in enumerate(words, begin):
            outcome = self.put(part=n, text=paragraphs(word), hash=version,
                               last=last and n + 1 == begin + len(words),
                               **(first if n == 0 else {}))
        return outcome

    def points(self):
        return self.server.ok("POST", f"/collections/{self.name}/points/scroll", {"limit": 10000},
                              headers=self.headers)["points"]

    def stored_points(self):
        """Counts those that are hidden, too."""
        metrics = self.server.ok("GET", "/metrics", headers=OPERATOR if self.headers else None)
        lines = re.findall(r"\nshoal_shard_points\{(.*)\} (\d+)", metrics)
        return sum(int(count) for labels, count in lines if f'"{self.name}"' in labels)

    def words(self):
        """The words of the versions that a scroll, a search and a read give. They must agree."""
        hits = self.ok("POST", "/search", {"text": "keeps rule", "limit": 60})["passages"]
        status, read = self.call("POST", "/read", {"document": "a"})
        texts = (" ".join(p["payload"]["text"] for p in self.points()),
                 " ".join(hit["text"] for hit in hits),
                 read["result"]["text"] if status == 200 else "")
        found = [set(re.findall(r"The (\w+) keeps", text)) for text in texts]
        assert found[0] == found[1] == found[2]
        return found[0]

    def info(self, document="a"):
        return self.ok("POST", "/documents/list", {"documents": [document]})["documents"][0]

    def head(self):
        return next(p["payload"] for p in self.points() if p["payload"]["chunk"] == 0)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Provider(["word-embed"]) as model:
        args = ["--provider", f"{model.url},embedder=word-embed", "--api-key", KEY]
        with Shoald(tmp_path_factory.mktemp("records") / "data", args=args) as running:
            until(lambda: Records(running, name="first").call("PUT", "", {})[0] == 200)
            yield running


@pytest.fixture(params=["operator", "tenant"])
def docs(server, request):
    made = Records(server)
    ada = {"api-key": acting(KEY, tenant="ada")}
    yield made if request.param == "operator" else made.seen_by(ada)
    server.ok("DELETE", f"/collections/{made.name}", headers=OPERATOR)


# --- one moment of commit ---------------------------------------------------------------------


def test_the_old_version_stands_alone_until_the_last_part(docs):
    docs.put(text=paragraphs("mole"))
    for version, words in (("one", ["otter", "heron", "adder"]), ("two", ["stoat", "heron"])):
        before = docs.words()
        assert docs.upload(version, *words[:-1], last=False)["status"] == "staged"
        assert docs.words() == before and docs.info()["whole"]
        assert docs.upload(version, words[-1], begin=len(words) - 1)["status"] == "replaced"
        assert docs.words() == set(words)
        assert docs.stored_points() == len(docs.points()) == docs.info()["chunks"]
    docs.put(text=paragraphs("mole"))
    assert docs.words() == {"mole"} and docs.stored_points() == 3


def test_a_deletion_takes_all_parts_and_what_is_staged(docs):
    docs.upload("one", "otter", "heron")
    docs.upload("two", "stoat", "adder", last=False)
    assert docs.ok("POST", "/documents/delete", {"documents": ["a"]}) == {"deleted": 1}
    assert docs.stored_points() == 0
    assert docs.refusal(part=2, text="More.", hash="two", last=True)[0] == 409


def test_only_changed_parts_are_written_again(docs):
    def ids_of(word):
        return {p["id"] for p in docs.points() if word in p["payload"]["text"]}

    version = docs.upload("one", "otter", "heron", "adder")["version"]
    kept = ids_of("heron")
    again = docs.upload("one", "otter", "heron", "adder")
    assert (again["status"], again["version"]) == ("unchanged", version)
    assert docs.upload("one", "adder", begin=2)["status"] == "unchanged"  # The reply was lost.
    docs.upload("two", "otter", "heron", "stoat")
    assert ids_of("heron") == kept and docs.words() == {"otter", "heron", "stoat"}
    assert docs.stored_points() == 9


def test_an_unchanged_first_part_is_neither_staged_nor_left_with_old_facts(docs):
    def upload(word, **last):
        docs.upload("one", "otter", last=False)
        assert docs.stored_points() <= len(docs.points()) + 1  # its draft
        return docs.put(part=1, text=paragraphs(word), hash="one", last=True, **last)

    docs.upload("one", "otter", "heron")
    kept = {p["id"] for p in docs.points() if "otter" in p["payload"]["text"]}
    assert upload("heron")["status"] == "unchanged"
    assert upload("stoat", warnings=["A page is torn."])["status"] == "replaced"
    assert docs.words() == {"otter", "stoat"} and docs.info()["warnings"]
    assert upload("adder")["status"] == "replaced"
    assert docs.words() == {"otter", "adder"} and not docs.info().get("warnings")
    assert kept < {p["id"] for p in docs.points()} and docs.stored_points() == 6


def test_the_later_upload_wins(docs):
    docs.upload("one", "otter", "heron", last=False)
    docs.upload("two", "stoat", last=False)
    assert docs.refusal(part=2, text="More.", hash="one", last=True)[0] == 409
    docs.upload("two", "adder", begin=1)
    assert docs.words() == {"stoat", "adder"} and docs.stored_points() == 6


def test_a_document_beyond_one_entry_of_the_log_changes_at_once(server):
    docs = Records(server)
    readers = [f"user:{'n' * 50}{i}" for i in range(1000)]  # Each chunk has a copy.
    seen = set()

    def watch():
        while not beside.stop.is_set():
            seen.add(server.ok("POST", f"/collections/{docs.name}/points/count", {"exact": True},
                               headers=OPERATOR)["count"])

    docs.put(text=paragraphs("mole"))
    beside = Beside(threading.Thread(target=watch))
    with beside:
        docs.put(text=paragraphs("otter", 450), readers=readers)
    assert 3 in seen and seen <= {3, 450}
    assert docs.stored_points() == docs.info()["chunks"] == 450
    docs.ok("POST", "/documents/delete", {"documents": ["a"]})
    assert docs.stored_points() == 0


def test_a_read_beside_replacements_has_one_version(docs):
    def replace():
        while not beside.stop.is_set():
            docs.upload("one", "otter", "otter")
            docs.put(text=paragraphs("heron", 5))
            docs.put(text=paragraphs("stoat", 4))

    docs.put(text=paragraphs("stoat", 4))
    whole = (["otter"] * 6, ["heron"] * 5, ["stoat"] * 4)
    beside = Beside(threading.Thread(target=replace))
    with beside:
        for _ in range(150):
            read = docs.ok("POST", "/read", {"document": "a"})["text"]
            assert re.findall(r"The (\w+) keeps", read) in whole
            context = docs.ok("POST", "/context", {"text": "keeps rule"})["text"]
            assert len(set(re.findall(r"The (\w+) keeps", context))) <= 1


# --- protection -------------------------------------------------------------------------------


def test_readers_that_change_during_an_upload_hold_for_its_parts(server):
    docs = Records(server)
    docs.upload("one", "otter", "heron")
    docs.upload("two", "stoat", "heron", "adder", last=False, line=1)  # A file keeps metadata.
    docs.ok("POST", "/documents/readers", {"documents": ["a"], "readers": ["group:hr"]})
    docs.ok("POST", "/documents/metadata", {"documents": ["a"], "metadata": {"n": 1}})
    docs.upload("two", "mole", begin=3)
    assert docs.seen_by(as_user("bob")).words() == set()
    assert docs.seen_by(as_user("ann", "hr")).words() == {"stoat", "heron", "adder", "mole"}
    assert all(p["payload"]["metadata"] == {"n": 1} for p in docs.points())


def test_a_deletion_reaches_points_that_the_caller_cannot_read(server):
    docs = Records(server)
    for store in (lambda: docs.put(text=paragraphs("otter")),
                  lambda: docs.upload("one", "otter", "heron")):
        store()
        last = max(docs.points(), key=lambda p: p["payload"]["chunk"])["id"]
        server.ok("POST", f"/collections/{docs.name}/points/payload?wait=true",
                  {"points": [last], "payload": {"_readers": ["group:board"]}}, headers=OPERATOR)
        docs.seen_by(as_user("bob")).ok("POST", "/documents/delete", {"documents": ["a"]})
        assert docs.stored_points() == 0


def test_a_stranger_cannot_touch_the_upload_of_a_closed_document(server):
    docs = Records(server)
    bob = docs.seen_by(as_user("bob"))
    docs.put(text=paragraphs("mole"), readers=["group:hr"])
    docs.upload("one", "otter", last=False)
    assert bob.refusal(part=1, text="Mine.", hash="one", last=True)[0] == 409
    assert bob.ok("POST", "/documents/delete", {"documents": ["a"]}) == {"deleted": 0}
    docs.upload("one", "heron", begin=1)
    assert docs.words() == {"otter", "heron"} and bob.words() == set()


@pytest.mark.parametrize("blank", [{"text": " \n"}, {"text": "", "original": {}},
                                   {"text": "", "part": 0, "last": True, "hash": "h"},
                                   {"text": "<p> </p>", "type": "text/html"}])
def test_a_blank_text_is_refused(server, blank):
    docs = Records(server)
    docs.put(text=paragraphs("mole"), readers=["group:hr"])
    status, error = docs.refusal(**blank)
    assert (status, error["cause"]) == (422, "no_text") and docs.words() == {"mole"}
    assert docs.put(**blank, allow_empty=True)["chunks"] == 0
    assert docs.words() == set() and docs.info()["readers"] == ["group:hr"]


@pytest.mark.parametrize("blank", [b"", b" \r\n", b"\xef\xbb\xbf", "\n".encode("utf-16")])
def test_an_empty_note_is_found_by_its_name_but_replaces_no_text(server, blank):
    docs = Records(server)
    docs.ok("PUT", "/files/Call%20Ada.md", blank)
    docs.ok("PUT", "/files/Call%20Ada.md", blank)
    assert "Call Ada" in docs.ok("POST", "/read", {"document": "Call Ada.md"})["text"]
    docs.ok("PUT", "/files/key.md", b"It is in the drawer.")
    status, answer = docs.call("PUT", "/files/key.md", blank)
    assert (status, answer["status"]["cause"]) == (422, "no_text")
    data = base64.b64encode(blank).decode()
    assert docs.refusal("key.md", data=data)[1]["cause"] == "no_text"
    assert "drawer" in docs.ok("POST", "/read", {"document": "key.md"})["text"]
    docs.put("key.md", data=data, allow_empty=True)
    assert "drawer" not in docs.ok("POST", "/read", {"document": "key.md"})["text"]


# --- versions ---------------------------------------------------------------------------------


def test_a_write_can_depend_on_the_version(docs):
    assert docs.refusal(text="One.", if_version=7)[1]["cause"] == "version_mismatch"
    first = docs.put(text="One.", if_version=0)
    created = docs.head()["created"]
    assert first["status"] == "added" and docs.refusal(text="Two.", if_version=0)[0] == 409
    second = docs.put(text="Two.", if_version=first["version"])
    assert second["version"] > first["version"] and docs.head()["created"] == created
    docs.upload("one", "otter", last=False, if_version=second["version"])
    docs.ok("POST", "/documents/metadata", {"documents": ["a"], "metadata": {"n": 1}})
    _, error = docs.refusal(part=1, text="More.", hash="one", last=True)
    assert error["cause"] == "version_mismatch"
    docs.ok("POST", "/documents/delete", {"documents": ["a"]})
    assert docs.put(text="Two.")["version"] > second["version"]


def test_a_repeated_conditional_write_succeeds_once(docs):
    body = {"documents": [{"id": "a", "text": "One.", "if_version": 0}]}
    replies = [docs.call("PUT", "/documents", body, **{"Idempotency-Key": "k"}) for _ in range(2)]
    assert [status for status, _ in replies] == [200, 200]
    assert len({reply["result"]["documents"][0]["version"] for _, reply in replies}) == 1


def test_a_stale_version_costs_no_other_document_when_the_caller_says_so(docs):
    body = {"documents": [{"id": "a", "text": "One.", "if_version": 7},
                          {"id": "b", "text": "Two."}]}
    assert docs.call("PUT", "/documents", body)[0] == 409 and docs.points() == []
    stored = docs.ok("PUT", "/documents", body | {"skip_errors": True})["documents"]
    assert [d.get("code") for d in stored] == ["conflict", None]


def test_what_has_not_changed_is_not_written(docs):
    same = {"text": paragraphs("mole"), "metadata": {"n": 1}, "source": "/a", "set": "s"}
    version = docs.put(**same)["version"]
    again = docs.put(**same)
    assert (again["status"], again["version"], again["chunks"]) == ("unchanged", version, 3)
    closing = [{"readers": ["group:hr"]}] if docs.headers == OPERATOR else []
    for change in ({"metadata": {"n": 2}}, {"title": "Moles"}, {"source": "/b"}, {"set": "t"},
                   {"expires_at": "2999-01-01T00:00:00Z"}, *closing):
        same |= change
        assert [docs.put(**same)["status"] for _ in range(2)] == ["replaced", "unchanged"], change
    lost = max(docs.points(), key=lambda p: p["payload"]["chunk"])["id"]
    docs.server.ok("POST", f"/collections/{docs.name}/points/delete?wait=true", {"points": [lost]},
                   headers=OPERATOR)
    assert docs.put(**same)["status"] == "replaced" and len(docs.points()) == 3


def test_another_size_of_chunks_is_a_change(server):
    docs = Records(server)
    check = {"documents": [{"id": "a", "hash": "h"}]}
    docs.put(text=paragraphs("mole"), hash="h")
    assert docs.ok("POST", "/documents/check", check) == {"unchanged": ["a"]}
    server.ok("PATCH", f"/collections/{docs.name}", {"chunk_words": 100}, headers=OPERATOR)
    assert docs.ok("POST", "/documents/check", check) == {"unchanged": []}
    assert docs.put(text=paragraphs("mole"), hash="h")["chunks"] == 1


# --- expiry -----------------------------------------------------------------------------------


def test_an_expired_document_is_absent_for_reads_and_writes(docs):
    expired = {"id": "a", "expires_at": "2001-01-01T00:00:00Z", "metadata": {"n": 1}}
    for store in (lambda: docs.put(text=paragraphs("mole")),
                  lambda: docs.upload("one", "otter", "heron")):
        store()
        docs.ok("POST", "/documents/update", {"documents": [expired]})
        assert docs.words() == set()
        assert docs.put(text=paragraphs("stoat", 2), if_version=0)["status"] == "added"
        assert docs.words() == {"stoat"} and "metadata" not in docs.info()
