"""Requests that are refused, with the whole answer to each. Clients know the answers to the letter,
so they change only on purpose; test_refusals.py sends the requests again. To write them anew:

    SHOAL_BIN_DIR=build/bin $(deps/venv.sh path tests/requirements.txt)/bin/python \\
        tests/e2e/refusals.py

Valid requests of every route are made odd, and of each kind of refusal the shortest body is kept
that brings it about."""

import json
import pathlib
import random
import re
import sys
import tempfile

from every_route import MODEL_REQUESTS
from mutate import items, mutated, text, tree
from shoald import Shoald
from victims import Victims

FILE = pathlib.Path(__file__).with_name("refusals.txt")
ROUNDS = 40  # odd forms of each valid body
BODY_MAX = 200
TRIALS_MAX = 400
CHANGES_MAX = 50  # that may pile up in the collections before they are made anew
# What differs between two refusals of one kind: numbers, and a client's own words.
VARIABLE = re.compile(r"\d+(\.\d+)?(e[+-]?\d+)?|\"[^\"]*\"|'[^']*'|`[^`]*`")


def ask(server, method, target, body):
    """Status and answer, without the time that it took."""
    status, answer = server.call(method, target, body.encode("utf-8", "surrogatepass"))
    if isinstance(answer, dict):
        answer.pop("time", None)
    return status, answer


def is_refusal(status, answer):
    return isinstance(answer, dict) and (400 <= status < 500 or status == 501)


def kind(method, target, status, answer):
    said = answer.get("error") or answer["status"]
    words = said if isinstance(said, str) else said.get("message") or said["error"]
    return method, re.sub(r"\d+", "", target), status, VARIABLE.sub("#", words)[:200]


def shorter(server, method, target, body, wanted):
    """The body without all that the answer does not depend on."""
    try:
        whole = [tree(json.loads(body))]
    except ValueError:
        return body
    trials, went_on = 0, True
    while went_on and trials < TRIALS_MAX:
        went_on = False
        for holder, i in reversed(items(whole)[1:]):
            if i >= len(holder):
                continue
            taken = holder.pop(i)
            trials += 1
            if ask(server, method, target, text(whole[0])) == wanted:
                went_on = True
            else:
                holder.insert(i, taken)
    return text(whole[0]) if ask(server, method, target, text(whole[0])) == wanted else body


# What stands for a whole body.
BODIES = ["", "{", "null", "[]", "{}", '{"zzz":1}']


def odd_requests(victims):
    for name, (target, *bodies) in [*victims.requests.items(), *MODEL_REQUESTS.items()]:
        method, target = name.split(" ")[0], target.replace("/docs/", "/victim/")
        if method != "GET" and "$" not in target:
            yield from ((method, target, body) for body in BODIES)
        for number, body in enumerate(bodies):
            if body is None or isinstance(body, str) or "$" in target + json.dumps(body):
                continue
            for i in range(ROUNDS):
                yield method, target, mutated(random.Random(f"{name} {number} {i}"), body)


def collect(victims):
    found = {}
    changes = 0
    for method, target, body in odd_requests(victims):
        if len(body) > 20_000 or "[" * 50 in body:
            continue
        got = ask(victims.server, method, target, body)
        if not is_refusal(*got):
            changes += "/points" not in target and method != "POST"
            if method == "DELETE" or changes == CHANGES_MAX:
                victims.renew()
                changes = 0
            continue
        key = kind(method, target, *got)
        if key not in found:
            found[key] = (method, target, shorter(victims.server, method, target, body, got))
    victims.renew()
    for method, target, body in found.values():
        got = ask(victims.server, method, target, body)
        if is_refusal(*got) and len(body) <= BODY_MAX and body.isprintable():
            yield method, target, body, *got


def load():
    """(method, target, body, status, answer) of each."""
    lines = [line for line in FILE.read_text().splitlines() if not line.startswith("#")]
    rows = []
    for request, body, answer in zip(lines[::4], lines[1::4], lines[2::4]):
        status, said = answer.split(" ", 1)
        rows.append((*request.split(" "), body, int(status), json.loads(said)))
    return rows


def main():
    with tempfile.TemporaryDirectory() as folder, \
            Shoald(pathlib.Path(folder) / "data", args=["--log-level", "error"]) as server:
        victims = Victims(server)
        victims.renew()
        rows = sorted(collect(victims))
    with FILE.open("w") as out:
        print("# Written by refusals.py: a request, its body, and the answer to it.", file=out)
        for method, target, body, status, answer in rows:
            print(f"{method} {target}\n{body}\n{status} {json.dumps(answer)}\n", file=out)
    print(f"{len(rows)} refusals", file=sys.stderr)


if __name__ == "__main__":
    main()
