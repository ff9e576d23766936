"""`shoal eval` and `shoal ask` against a server whose answers are planned, so that each outcome is
known. The manual's examples run them against a real one (test_docs.py)."""

import json
import subprocess

import pytest
from provider import Provider, stream, whole
from shoald import BIN, scaled

ASK = "collections/c/ask"
PASSAGES = [{"document": "/data/notes/port.md", "text": "The port opens at six."}]
TALK = [{"role": "user", "content": "The port?"}, {"role": "user", "content": "When?"}]


def answer(text, step="read", verdict="verified"):
    done = {"answer": text, "abstained": False, "step": step, "verdict": verdict}
    return stream(
        {"type": "passages", "passages": PASSAGES},
        {"type": "token", "text": text},
        {"type": "done", **done},
    )


REFUSAL = stream(
    {"type": "passages", "passages": PASSAGES},
    {"type": "done", "answer": "Not found.", "abstained": True, "verdict": "no_answer"},
)
# A line of the file, the server's answer, and the step that has failed.
CASES = [
    ({"answers": ["six"], "set": "a", "question": None, "messages": TALK}, answer("At six."), None),
    ({"answers": ["six"], "set": "a"}, answer("Seven.", "write", "unverified"), "write"),
    ({"answers": ["six"], "set": "a"}, REFUSAL, "verify"),
    ({"answers": ["six"], "set": "a", "answerable": False}, REFUSAL, None),
    ({"answers": ["Ada"], "documents": ["ort.md"]}, answer("Bob."), "retrieve"),
    ({"answers": ["Ada"], "documents": ["notes/port.md", "b"]}, answer("Bob."), "read"),
    ({"answers": ["Ada"], "documents": ["port.md", "b"], "kind": "two-hops"}, REFUSAL, "retrieve"),
    ({"answers": ["12"]}, answer("13", "compute"), "compute"),
    ({"answers": ["no"]}, answer("Yes, no doubt.", "write"), "write"),
    ({"id": 7}, answer("Red."), "read"),
]


@pytest.fixture
def server():
    with Provider() as running:
        yield running


def evaluate(server, text, *options):
    command = [BIN / "shoal", "--url", server.url, "eval", "c", "-", *options]
    return subprocess.run(
        command, input=text, capture_output=True, text=True, check=False, timeout=scaled(30)
    )


def run_cases(server, *options):
    server.plan(ASK, *(reply for _, reply, _ in CASES))
    lines = (json.dumps({"question": "When?", **line}) + "\n" for line, _, _ in CASES)
    done = evaluate(server, "".join(lines), *options)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_each_failure_has_its_step_and_each_response_is_saved(server, tmp_path):
    report = json.loads(run_cases(server, "--json", "--effort=quick", "--save", tmp_path / "out"))
    failed = {n: step for n, (_, _, step) in enumerate(CASES, 1) if step}
    assert {f["line"]: f["failed_step"] for f in report["failures"]} == failed
    assert report["all"]["right"] == {"count": 1, "of": 8} and report["worst_set"] == ""
    sent = server.sent(ASK)
    assert sent[0]["messages"] == TALK and {body["effort"] for body in sent} == {"quick"}
    saved = [json.loads(line) for line in (tmp_path / "out").read_text().splitlines()]
    assert [line["right"] for line in saved] == [step is None for _, _, step in CASES]
    assert saved[-1]["id"] == 7 and saved[-1]["response"]["passages"] == PASSAGES


def test_the_table_has_each_set_and_all(server):
    lines = [" ".join(line.split()) for line in run_cases(server).splitlines()]
    assert [line.rsplit(" ", 2)[0] for line in lines[1:4]] == [
        "a 0.33 of 3 0.25 of 4 1.00 of 1 1.00 of 1",
        "(none) 0.00 of 5 0.83 of 6 0.00 of 5 0.00 of 1",
        "all 0.12 of 8 0.60 of 10 0.17 of 6 0.50 of 2",
    ]
    assert "worst set: (none), 0.00 right" in lines
    at = lines.index("2 failed at the step retrieve")
    assert lines[at + 1 : at + 4] == ["line 5: When?", "wanted: Ada", "got: Bob. (verified)"]


def test_the_first_sentence_and_the_passages_are_judged_by_themselves(server):
    def written(text):
        return stream(
            {"type": "passages", "passages": PASSAGES},
            {"type": "step", "tool": "search", "detail": "port"},
            {"type": "citations", "passages": [{"document": name} for name in "xxaa"]},
            {"type": "done", "answer": text, "generated": True},
        )

    replies = [written("At six. Or so."), written('Late.\n\nThe documents say: "At six."')]
    replies.append(answer("The documents say:\n\nIt opens at six."))
    lines = "".join(
        json.dumps({"question": "When?", "answers": ["six"], "documents": names}) + "\n"
        for names in (["a"], ["x", "b"], [])
    )
    server.plan(ASK, *replies, *replies)
    report = json.loads(evaluate(server, lines, "--json").stdout)["all"]
    assert report["right"]["count"] == 3 and report["first_sentence_right"]["count"] == 2
    assert report["recall"] == 0.75
    assert report["ndcg"] == pytest.approx((1 / 1.58496 + 1 / 1.63093) / 2, abs=1e-5)
    table = " ".join(evaluate(server, lines).stdout.split())
    assert "RECALL all 0.67 of 3 0.67 of 3 0.50 of 2 0.62 of 2 0.75 of 2" in table


def test_the_first_three_hits_are_judged_beside_the_answer(server):
    def reply(**found):
        lists = {key: [{"text": word} for word in words.split()] for key, words in found.items()}
        return stream({"type": "passages", **lists}, {"type": "done", "answer": "Late."})

    replies = [
        reply(sources="port quay six", passages="port"),
        reply(sources="port", passages="six"),
        reply(sources="six", passages="port"),
        reply(sources="port quay pier six"),
        reply(sources="yes"),
    ]
    lines = "".join(f'{{"question": "q", "answers": ["{a}"]}}\n' for a in [*["six"] * 4, "yes"])
    server.plan(ASK, *replies, *replies)
    report = json.loads(evaluate(server, lines, "--json").stdout)
    assert [f.get("in_hits") for f in report["failures"]] == [True, False, True, False, None]
    assert report["all"]["in_hits"] == {"count": 2, "of": 4}
    table = " ".join(evaluate(server, lines).stdout.split())
    assert "IN THE ANSWER IN THE FIRST 3 HITS all 0.00 of 4 0.50 of 4" in table


def test_ask_shows_the_steps_of_a_model_and_only_what_it_cites(server):
    citations = [{"document": "read.md", "uncited": True}, {"document": "cited.md"}]
    step = {"type": "step", "tool": "search", "detail": "port \x1b[2J"}
    end = {"type": "done"}
    server.plan(ASK, stream(step, {"type": "citations", "citations": citations}, end))
    command = [BIN / "shoal", "--url", server.url, "ask", "c", "When?", "--instructions=Be brief."]
    done = subprocess.run(command, capture_output=True, text=True, check=True, timeout=scaled(30))
    assert "search: port" in done.stderr and "\x1b" not in done.stderr
    assert "cited.md" in done.stdout and "read.md" not in done.stdout
    sent = server.sent(ASK)[0]
    assert sent["instructions"] == "Be brief." and "limit" not in sent


def test_all_bad_lines_are_named_before_a_question_is_asked(server):
    bad = {
        "{": "",
        '{"answers": ["a"]}': "question",
        '{"messages": [1]}': "role",
        '{"question": "q", "answer": "a"}': "answers",
        '{"question": "q", "answers": "a"}': "list",
        '{"question": "q", "answerable": true}': "has no",
        '{"question": "q", "answers": ["a"], "judge": "best"}': "judge",
        '{"question": "q", "answers": ["a"], "judge": "number"}': "a number",
    }
    done = evaluate(server, '\ufeff{"question": "q"}\r\n\n' + "\n".join(bad))
    said = done.stderr.splitlines()
    assert done.returncode == 1 and len(said) == len(bad) and not server.sent(ASK)
    for number, (line, words) in enumerate(zip(said, bad.values()), 3):
        assert f"line {number}: " in line and words in line
    assert "no questions" in evaluate(server, "\n").stderr


def test_questions_may_be_a_list_in_utf_16(server, tmp_path):
    def run(*questions):
        (tmp_path / "q.json").write_text(json.dumps(questions, indent=2), "utf-16")
        command = [BIN / "shoal", "--url", server.url, "eval", "c", tmp_path / "q.json"]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    good = {"question": "When?", "answers": ["six"]}
    assert "question 2: " in run(good, {}).stderr and not server.sent(ASK)
    server.plan(ASK, answer("At six."), answer("Late."))
    assert "question 2: When?" in run(good, good).stdout


def test_a_failed_request_ends_the_run_and_counts_in_no_figure(server):
    server.plan(ASK, answer("Six."), whole(400, {"status": {"error": "it is too long"}}))
    done = evaluate(server, '{"question": "q", "answers": ["six"]}\n' * 3, "--json")
    assert done.returncode == 1 and "line 2: " in done.stderr and "too long" in done.stderr
    assert json.loads(done.stdout)["all"]["right"] == {"count": 1, "of": 1}


def test_ask_says_what_is_not_verified_and_shows_the_trace(server):
    def ask(route, done, *options):
        server.plan(route, stream({"type": "done", "step": "write", "confidence": 0.4, **done}))
        command = [BIN / "shoal", "--url", server.url, "ask", "c", "When?", *options]
        return subprocess.check_output(command, text=True, timeout=scaled(30))

    assert ask(ASK, {"verdict": "verified"}) == ""
    assert "not verified (confidence 0.40)" in ask(ASK, {"verdict": "unverified"})
    assert "disagree" in ask(ASK, {"verdict": "conflicting"})
    traced = {"verdict": "verified", "trace": [{"step": "read", "detail": "3 passages", "ms": 12}]}
    said = ask(ASK + "?trace=true&consistency=majority", traced, "--trace", "--consistency=leader")
    assert "12.0 ms  read: 3 passages\nverified after the step write, confidence 0.40" in said
