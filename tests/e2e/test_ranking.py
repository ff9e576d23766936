"""The order of passages, with scripted models whose scales can be changed."""

import base64
import json
import math
import subprocess

import pytest
from provider import Provider, whole
from shoald import BIN, Shoald, until

QUERY = "repair bicycle tyre"
ANGLES = {QUERY: 0, "puncture": 0.3, "insurance": 1.25}
TEXTS = {
    "guide": "To mend a puncture, glue a patch on the tube.",
    "policy": "The insurance pays for the repair of a bicycle shed.",
    "secret": "Nobody has thought of the treasure.",
    **{f"note{n}": f"Note {n} has a tyre{' and more' * n}." for n in range(20)},
}
REPORTS = ("BLUEBAY_2023Q2.txt", "BLUEBAY_2024Q2.txt", "REDHILL_2023Q2.txt", "REDHILL_2024Q2.txt")


class Models(Provider):
    """Both embedders rank alike, but the narrow one's cosines lie between 0.8 and 1."""

    scale, shift = 1, 0

    def embeddings(self, body):
        shared = 0.8 if body["model"] == "embed-narrow" else 0
        own = math.sqrt(1 - shared)
        data = []
        for i, text in enumerate(body["input"]):
            angle = next((a for word, a in ANGLES.items() if word in text), 1.5)
            vector = [math.sqrt(shared), own * math.cos(angle), own * math.sin(angle), 0]
            data.append({"index": i, "embedding": vector})
        return whole(200, {"data": data})

    def rerank(self, body):
        scores = [9 if "treasure" in t else 3 if "shed" in t else -5 for t in body["documents"]]
        results = [{"index": i, "score": self.scale * s + self.shift} for i, s in enumerate(scores)]
        return whole(200, {"results": results})


@pytest.fixture(scope="module")
def models():
    with Models(["embed-wide", "embed-narrow", "rerank"]) as provider:
        yield provider


def store(server, name, embedder, texts):
    server.ok("PUT", f"/v1/collections/{name}", {"embedder": embedder, "shard_number": 2})
    documents = [{"id": document, "text": text} for document, text in texts.items()]
    server.ok("PUT", f"/v1/collections/{name}/documents", {"documents": documents})


@pytest.fixture(scope="module")
def server(tmp_path_factory, models):
    args = ["--provider", f"{models.url},embedder=embed-wide,reranker=rerank"]
    with Shoald(tmp_path_factory.mktemp("ranking") / "data", args=args) as s:
        until(lambda: s.ok("GET", "/v1/status")["models"], [s])
        for name in "wide", "narrow":
            store(s, name, f"embed-{name}", TEXTS)
        yield s


def search(server, name="wide", **body):
    body = {"text": QUERY, "explain": True, **body}
    return server.ok("POST", f"/v1/collections/{name}/search", body)["passages"]


def first(server, **body):
    return search(server, **body)[0]["document"]


def assert_ranked_alike(some, others):
    for one, other in zip(some, others, strict=True):
        assert one["document"] == other["document"]
        assert one["signals"] == pytest.approx(other["signals"], abs=0.02)


def test_the_scale_of_the_embedder_does_not_matter(server):
    assert_ranked_alike(search(server, rerank=False), search(server, "narrow", rerank=False))


@pytest.mark.parametrize("rerank", [None, True])
def test_the_scale_of_the_reranker_does_not_matter(server, models, monkeypatch, rerank):
    before = search(server, rerank=rerank)
    assert before[0]["document"] == "policy"
    monkeypatch.setattr(models, "scale", 0.01)
    monkeypatch.setattr(models, "shift", -40)
    assert_ranked_alike(before, search(server, rerank=rerank))


def test_the_limit_only_cuts_the_list(server):
    assert search(server, limit=3) == search(server, limit=64)[:3]


def test_the_document_that_the_question_names_comes_first(server):
    texts = {name: f"The revenue was {n}00 million." for n, name in enumerate(REPORTS, 5)}
    store(server, "reports", "embed-wide", texts)
    asked = [f"{c}'s revenue, Q2 of FY{y}" for c in ("Blue Bay", "Red Hill") for y in (2023, 2024)]
    assert tuple(first(server, name="reports", text=t, rerank=False) for t in asked) == REPORTS


def test_a_request_sets_the_weights(server):
    assert first(server, rerank=False, weights={"words": 0}) == "guide"
    assert first(server, rerank=False, weights={"words": 10}) == "policy"
    assert first(server, weights={"words": 0, "reranker": 0}) == "guide"
    assert first(server, text=f'{QUERY} "Note 7"', weights={"reranker": 100}) == "note7"
    assert "signals" not in search(server, explain=False)[0]


def test_a_deeper_reranking_finds_what_lies_further_back(server):
    tuning = {"rerank_depth": 30, "weights": {"reranker": 10}}
    assert first(server, **tuning | {"rerank_depth": 10}) == "policy"
    assert first(server, **tuning) == "secret"
    answer = server.ok("POST", "/v1/collections/wide/ask?trace=true", {"question": QUERY, **tuning})
    assert "reranked; the first is of secret" in str(answer["trace"])


def test_the_reranker_reads_only_passages_that_it_could_make_the_first(server, models):
    def read(**body):
        before = len(models.sent("rerank"))
        search(server, **body)
        (call,) = models.sent("rerank")[before:]
        return sum(any(text in read for read in call["documents"]) for text in TEXTS.values())

    search(server)  # The first call finds the scale of its scores.
    assert read(weights={"reranker": 10}) == 8
    assert read(weights={"reranker": 0.1}) == read(text='"Note 7"', rerank=True) == 3
    assert read(weights={"reranker": 0.1}, rerank_depth=12) == 12


def test_the_reranker_chooses_the_excerpt(server):
    filler = "The weather was fine on that day, and all went home early in the afternoon. " * 3
    text = f"{filler}We repair a bicycle tyre.\n\n{filler}\n\nThe tyre lies in the shed."
    store(server, "excerpts", "embed-wide", {"long": text, "short": "A puncture."})

    def excerpt(**body):
        found = search(server, "excerpts", highlight=True, **body)
        (hit,) = (p for p in found if p["document"] == "long")
        return hit["text"][hit["excerpt"]["begin"] : hit["excerpt"]["end"]]

    assert "shed" in excerpt() and "shed" not in excerpt(rerank=False)


def test_words_that_many_passages_have_alike_do_not_count(server):
    texts = {f"note{n}": f"Repair a bicycle tyre on day {n}." for n in range(14)}
    store(server, "crowd", "embed-wide", texts | {"best": "A puncture."})
    found = search(server, "crowd", rerank=False, limit=20)
    assert all(p["signals"]["words"] == 0 for p in found), found


def test_the_same_share_of_a_longer_question_counts_more(server):
    had = "licensed brokers report client money balances monthly online"
    lacked = "clarify precisely regarding expectations whereby firms comply alongside"
    store(server, "long", "embed-wide", {"near": "A nonpunctureproof tube.", "rule": had})

    def words(count):
        text = " ".join(["punctures", *lacked.split()[1:count], *had.split()[:count]])
        found = search(server, "long", text=text, rerank=False)
        return next(p["signals"]["words"] for p in found if p["document"] == "rule")

    assert words(2) == pytest.approx(words(4)) and words(8) > 4 * words(4)


def test_a_version_counts_in_a_question_in_other_words(server):
    texts = {v: f"Firmware {v} is out." for v in ("2.4.1", "2.4.7", "2.41")}
    store(server, "versions", "embed-wide", texts | {"other": "A nonpunctureproof tube."})
    text = "since upgrading towards 2.4.7 my insurance lamp blinks constantly whenever charging"
    found = search(server, "versions", text=text, rerank=False)
    words = {p["document"]: p["signals"]["words"] for p in found}
    assert found[0]["document"] == "2.4.7" and words["2.4.7"] > words["2.4.1"] + 0.2


def test_one_rare_word_does_not_outweigh_the_meaning_of_a_question_in_other_words(server):
    text = "thought punctures happen rarely whilst cycling downhill"
    texts = {"near": "A nonpunctureproof tube.", "rare": "A thought.", "other": "A note."}
    store(server, "reworded", "embed-wide", texts)
    found = search(server, "reworded", text=text, rerank=False, weights={"words": 2.5})
    assert [p["document"] for p in found] == ["near", "rare", "other"]


def test_a_definition_ranks_above_its_uses_and_tests(server):
    definitions = {
        "limits.go": ("RetryLimit", "const (\n\tOther = 1\n\tRetryLimit = 5\n)\n"),
        "sizes.h": ("QUEUE_SIZE", "#define QUEUE_SIZE 64\n"),
        "ports.py": ("admin_port", "def other():\n    pass\n\nadmin_port: int = 81\n"),
        "reader.js": ("parseHeader", "function parseHeader(line) {\n  return line;\n}\n"),
    }
    files = {file: code for file, (_, code) in definitions.items()}
    for name, _ in definitions.values():
        files[f"test_{name}.py"] = f"def test_{name}():\n    {name} = 1\n    assert {name}\n"
        files[f"show_{name}.py"] = f"show({name}={name})\nshown = {name}\n"
    documents = [
        {"id": file, "name": file, "data": base64.b64encode(code.encode()).decode()}
        for file, code in files.items()
    ]
    server.ok("PUT", "/v1/collections/code", {"embedder": "embed-wide"})
    server.ok("PUT", "/v1/collections/code/documents", {"documents": documents})
    spelled = ["retry limit", "what is the queue size", "admin ports", "parsing a header"]
    for words, (file, (name, _)) in zip(spelled, definitions.items(), strict=True):
        for text in words, name:
            assert first(server, name="code", text=text, rerank=False) == file, text


def test_the_command_line_has_both_options(server):
    def run(weights):
        words = ["search", "wide", QUERY, "--json", "--rerank-depth", "30", "--weights", weights]
        command = [BIN / "shoal", "--url", f"http://{server.http}", *words]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    assert json.loads(run("words=0.5,reranker=10").stdout)["passages"][0]["document"] == "secret"
    assert "words: must be a number" in run("words=much").stderr


@pytest.mark.parametrize(
    "wrong",
    [
        {"weights": {"words": -1}},
        {"weights": {"colour": 1}},
        {"weights": {"vectors": 0, "words": 0, "name": 0}},
        {"rerank_depth": 65},
        {"rerank_depth": 5, "rerank": False},
    ],
)
def test_wrong_settings_are_refused(server, wrong):
    status, reply = server.call("POST", "/v1/collections/wide/search", {"text": QUERY, **wrong})
    assert status in (400, 422) and next(iter(wrong)) in reply["status"]["error"]


def test_a_reranking_that_fails_leaves_the_first_order_and_says_so(server, models):
    body = {"text": QUERY, "rerank": True, "explain": True}
    assert server.ok("POST", "/v1/collections/wide/search", body)["reranked"]
    plain = search(server, rerank=False)
    models.plan("rerank", *[whole(503, {"error": "overloaded"})] * 10)
    reply = server.call("POST", "/v1/collections/wide/search", body)[1]
    assert reply["result"]["passages"] == plain and not reply["result"]["reranked"]
    assert "not reranked" in reply["warning"] == reply["result"]["rerank_problem"]
