"""The tables of bad requests, as text for people to read: a heading names a method and a path, and
below it each request has a name, what comes back, and its body. raw.txt has bytes instead. The
comment at the top of each file says how its lines are read."""

import pathlib
import re
from typing import NamedTuple

HERE = pathlib.Path(__file__).parent
AREAS = ["points", "updates", "reads", "collections", "addresses"]
HEADING = re.compile(r"[A-Z]+ \S+$")


class BadRequest(NamedTuple):
    method: str
    target: str
    name: str
    status: int
    code: str
    text: str
    body: str

    def __str__(self):
        return f"{self.method} {self.target[:60]}: {self.name}"


class RawRequest(NamedTuple):
    name: str
    status: str
    sent: bytes


def blocks(name):
    """Lines between empty ones, without comments."""
    text = (HERE / f"{name}.txt").read_text()
    lines = [line for line in text.splitlines() if not line.startswith("#")]
    return [block.split("\n") for block in re.split(r"\n{2,}", "\n".join(lines).strip())]


def load(area):
    found, heading = [], None
    for block in blocks(area):
        if len(block) == 1 and HEADING.match(block[0]):
            heading = block[0].split(" ")
            continue
        name, answer, *body = block
        status, code, *text = answer.strip().split(" ", 2)
        found.append(BadRequest(*heading, name, int(status), code, "".join(text),
                                "\n".join(line[4:] for line in body)))
    return found


def load_raw():
    short = {"HOST": r"Host: localhost\r\n",
             "POST": r"POST /collections/c/points/query HTTP/1.1\r\n",
             "MANY": "".join(rf"X-{i}: y\r\n" for i in range(70)), "LONG": "x" * 70_000}
    found = []
    for name, status, sent in blocks("raw"):
        text = re.sub(r"(HOST|POST|MANY|LONG) ?", lambda m: short[m[1]], sent.strip())
        found.append(RawRequest(name, status.strip(), text.encode().decode("unicode_escape")
                                .encode("latin-1")))
    return found
