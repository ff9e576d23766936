"""Documents are stored, closed, deleted and erased while the server is killed and its disk fills
up. After each step every document is one whole version: the former one, or the one that was sent.
No passage is without its document, no closed one is open, and no erased text is on the disk. The
embedder is a mock."""

import contextlib
import http.client
import os
import random
import re
import subprocess
import threading
import time
from collections import Counter, defaultdict

import pytest
from provider import Provider
from shoald import Shoald, rounds, until
from test_records import KEY, Records, as_user, paragraphs

SEED = int(os.environ["SHOAL_TEST_SEED"])
NAMES = ("a", "b", "c")
CHUNKS = 4  # of a part
ABSENT = (None, 0, False)  # a version's word, its chunks, and whether it is closed


@pytest.fixture
def disk(tmp_path):
    data = tmp_path / "data"
    data.mkdir()
    mount = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=192m", "shoal-test", data],
                           capture_output=True, text=True, check=False)
    if mount.returncode != 0:
        pytest.skip(f"a small file system cannot be mounted here: {mount.stderr.strip()}")
    yield data
    subprocess.run(["umount", "--lazy", data], check=True)


def seen(docs):
    """The versions of each document, as a scroll and as a search give them."""
    scrolled, searched = defaultdict(Counter), defaultdict(Counter)
    hits = docs.ok("POST", "/search", {"text": "keeps rule", "limit": 64})["passages"]
    for found, passages in ((scrolled, [p["payload"] for p in docs.points()]), (searched, hits)):
        for passage in passages:
            found[passage["document"]][re.search(r"The (\w+) keeps", passage["text"])[1]] += 1
    assert {name: set(words) for name, words in searched.items()} == \
        {name: set(words) for name, words in scrolled.items()}
    return scrolled


def observe(docs):
    everything, of_bob = seen(docs), seen(docs.seen_by(as_user("bob")))
    listed = {d["id"]: d for d in docs.ok("GET", "/documents")["documents"]}
    assert set(listed) == set(everything), "passages without a document"
    state = dict.fromkeys(NAMES, ABSENT)
    for name, words in everything.items():
        ((word, chunks),) = words.items()  # Two would be mixed versions.
        is_closed = "readers" in listed[name]
        assert chunks == listed[name]["chunks"]
        assert of_bob.get(name) == (None if is_closed else words)
        state[name] = (word, chunks, is_closed)
    return state


def draw_step(r, number, name, before):
    """Gives the requests of a change, and the document as it is after them."""
    word, chunks, is_closed = before
    kind = r.choice(["small", "parts", "parts", "close", "delete", "erase"] if word else ["parts"])
    new = f"w{number}x{r.getrandbits(40):x}"
    if kind == "close":
        return [("POST", "/documents/readers", {"documents": [name], "readers": ["group:hr"]})], \
            (word, chunks, True)
    if kind in ("delete", "erase"):
        return [("POST", "/documents/delete" if kind == "delete" else "/documents/erase",
                 {"documents": [name]})], ABSENT
    parts = 1 if kind == "small" else r.randint(2, 4)
    sent = [{"id": name, "text": paragraphs(new, CHUNKS).replace("rule", f"rule {n}")}
            | ({"part": n, "last": n + 1 == parts, "hash": new} if parts > 1 else {})
            for n in range(parts)]
    return [("PUT", "/documents", {"documents": [one]}) for one in sent], \
        (new, parts * CHUNKS, is_closed)


def send(docs, requests, at, trouble):
    """Begins the trouble before one of the requests. Gives whether all of them have succeeded."""
    with (contextlib.ExitStack() as troubles,
          contextlib.suppress(OSError, http.client.HTTPException)):
        for n, request in enumerate(requests):
            if n == at:
                troubles.enter_context(trouble())
            status, answer = docs.call(*request)
            assert status in (200, 503, 507), answer
            if status != 200:
                return False
        return True
    return False


def test_kills_and_full_disks_leave_whole_versions(disk):
    r = random.Random(SEED)

    @contextlib.contextmanager
    def kill():
        killer = threading.Timer(r.random() * 0.012, server.kill)
        killer.start()
        yield
        killer.join()
        server.start()

    @contextlib.contextmanager
    def fill():
        with open(disk / "ballast", "wb", buffering=0) as ballast, contextlib.suppress(OSError):
            while True:
                ballast.write(bytes(1 << 20))
        time.sleep(r.random() * 0.2)  # The server may or may not have noticed.
        yield
        (disk / "ballast").unlink()

    with Provider(["word-embed"]) as model, Shoald(disk, args=[
            "--provider", f"{model.url},embedder=word-embed", "--api-key", KEY]) as server:
        docs = Records(server, name="docs")
        until(lambda: docs.call("PUT", "", {"chunk_words": 16, "shard_number": 2})[0] == 200)
        state = dict.fromkeys(NAMES, ABSENT)
        words = defaultdict(set)  # of all versions that were sent since the last erasure
        outcomes = Counter()
        for number in range(rounds(30, 400)):
            name = r.choice(NAMES)
            requests, after = draw_step(r, number, name, state[name])
            trouble = r.choice([kill, kill, fill, contextlib.nullcontext])
            is_done = send(docs, requests, r.randrange(len(requests)), trouble)
            until(lambda: docs.call("POST", "/documents/list?consistency=all", {})[0] == 200 and
                  docs.call("POST", "/search", {"text": "rule"})[0] == 200, [server])
            now = observe(docs)
            assert now == state | {name: after} or (not is_done and now == state), requests
            outcomes[trouble.__name__, is_done, now != state] += 1
            state = now
            words[name] |= {after[0]} - {None}
            if requests[0][1] == "/documents/erase":
                until(lambda: (reply := docs.call(*requests[0]))[0] == 200  # noqa: B023
                      and reply[1]["result"]["receipt"]["complete"], [server])
                stored = b"".join(f.read_bytes() for f in disk.rglob("*") if f.is_file())
                assert not [word for word in words.pop(name) if word.encode() in stored]
                state = observe(docs)
        print(sorted(outcomes.items()))
        assert any(not is_done for _, is_done, _ in outcomes)
