"""Stores a set of documents in a server of its own, asks questions over HTTP as a user's program
does, and keeps each whole response as a line of JSON, so that it can be judged again later."""

import hashlib
import http.client
import json
import subprocess
import time
import urllib.error
from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

from answer_set import AnswerSet, Question, words_shown
from common import read_json_lines, say

from server import Server

COLLECTION = "answers"
DOCUMENTS_AT_ONCE = 16
ANSWER_WAIT_S = 300


@dataclass
class Asked:
    """A question and what came back: the members of an answer that docs/answers.md lists. After a
    search alone there are only passages."""

    question: Question
    response: dict
    first_token_ms: float = 0


def store_texts(server: Server, texts: list[dict]) -> None:
    """What is there unchanged, from an earlier run over the same data directory, is kept."""
    path = f"/v1/collections/{COLLECTION}"
    try:
        server.call("PUT", path, {})
    except urllib.error.HTTPError as error:
        if error.code != 409:  # it is there
            raise
    for text in texts:
        text["hash"] = hashlib.sha256(json.dumps(text, sort_keys=True).encode()).hexdigest()[:32]
    hashes = [{"id": text["id"], "hash": text["hash"]} for text in texts]
    known = server.call("POST", f"{path}/documents/check", {"documents": hashes})["unchanged"]
    new = [text for text in texts if text["id"] not in known]
    for at in range(0, len(new), DOCUMENTS_AT_ONCE):
        server.call("PUT", f"{path}/documents", {"documents": new[at:at + DOCUMENTS_AT_ONCE]})


def store_files(server: Server, shoal: Path, paths: list[Path]) -> None:
    """As a user does it. What cannot be read is named, and the rest is stored."""
    for path in paths:
        done = subprocess.run([shoal, "--url", server.nng, "ingest", COLLECTION, path.name],
                              cwd=path.parent, capture_output=True, text=True, check=False)
        say((done.stdout + done.stderr).strip())


def store(server: Server, shoal: Path, answers: AnswerSet) -> None:
    begin = time.monotonic()
    if answers.texts:
        store_texts(server, answers.texts)
    store_files(server, shoal, answers.paths)
    say(f"stored in {time.monotonic() - begin:.0f} s")


def stored_texts(server: Server) -> dict[str, str]:
    """What was taken out of each document, by its id."""
    texts: dict[str, str] = {}
    offset = None
    while True:
        page = server.call("POST", f"/collections/{COLLECTION}/points/scroll",
                           {"limit": 1000, "offset": offset})
        for point in page["points"]:
            chunk = point["payload"]
            before = texts.get(chunk["document"], "")
            texts[chunk["document"]] = f"{before}\n{words_shown(chunk)}"
        offset = page.get("next_page_offset")
        if offset is None:
            return texts


def events(server: Server, path: str, body: dict) -> Iterator[dict]:
    """The events of a streamed answer, as they come."""
    connection = http.client.HTTPConnection(server.http.removeprefix("http://"),
                                            timeout=ANSWER_WAIT_S)
    connection.request("POST", path, body=json.dumps(body),
                       headers={"Content-Type": "application/json"})
    response = connection.getresponse()
    if response.status != 200:
        raise SystemExit(f"{path} {body}: {response.status} {response.read().decode()}")
    for line in response:
        if line.startswith(b"data: "):
            yield json.loads(line.removeprefix(b"data: "))
    connection.close()


def body_of(question: Question) -> dict:
    if not question.leave_out:
        return {}
    left_out = {"key": "document", "match": {"value": question.leave_out}}
    return {"filter": {"must_not": [left_out]}}


def ask(server: Server, question: Question) -> Asked:
    response: dict = {}
    begin, first_token_ms = time.perf_counter(), 0.0
    body = {"question": question.text, "temperature": 0, "stream": True, **body_of(question)}
    for event in events(server, f"/v1/collections/{COLLECTION}/ask", body):
        kind = event.pop("type")
        if kind == "error":
            raise SystemExit(f"{question.text}: {event}")
        if kind == "token":
            first_token_ms = first_token_ms or (time.perf_counter() - begin) * 1e3
        else:
            response |= event
    return Asked(question, response, round(first_token_ms, 1))


def search(server: Server, question: Question) -> Asked:
    body = {"text": question.text, "limit": 5, **body_of(question)}
    return Asked(question, server.call("POST", f"/v1/collections/{COLLECTION}/search", body))


def keep(asked: Iterable[Asked], path: Path) -> list[Asked]:
    """Writes each as it comes, so that a run that is ended early leaves something to judge."""
    path.parent.mkdir(parents=True, exist_ok=True)
    done = []
    with open(path, "w", encoding="utf-8", buffering=1) as lines:
        for one in asked:
            lines.write(json.dumps(asdict(one), ensure_ascii=False) + "\n")
            done.append(one)
    say(f"kept in {path}\n")
    return done


def kept(path: Path) -> list[Asked]:
    return [Asked(Question(**line["question"]), line["response"], line["first_token_ms"])
            for line in read_json_lines(path)]
