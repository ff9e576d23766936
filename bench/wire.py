"""Requests as bytes, for bench_load, and what stands in the answers that it keeps: HTTP with JSON,
Redis' protocol and PostgreSQL's."""

import json
import struct
from pathlib import Path


def write_requests(path: Path, requests) -> Path:
    with open(path, "wb") as out:
        for request in requests:
            out.write(struct.pack("<I", len(request)) + request)
    return path


def read_answers(path: Path) -> list[bytes]:
    data, at, answers = path.read_bytes(), 0, []
    while at < len(data):
        (size,) = struct.unpack_from("<I", data, at)
        answers.append(data[at + 4:at + 4 + size])
        at += 4 + size
    return answers


# --- HTTP -----------------------------------------------------------------------------------------

def http(method: str, path: str, body: dict) -> bytes:
    data = json.dumps(body, separators=(",", ":")).encode()
    return (f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(data)}\r\n\r\n").encode() + data


def http_json(answer: bytes) -> dict:
    head, body = answer.split(b"\r\n\r\n", 1)
    if b"content-length" in head.lower():
        return json.loads(body)
    whole = b""
    while body:  # chunks
        size, rest = body.split(b"\r\n", 1)
        whole += rest[:int(size, 16)]
        body = rest[int(size, 16) + 2:]
    return json.loads(whole)


# --- Redis ----------------------------------------------------------------------------------------

def redis(*words) -> bytes:
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def redis_strings(answer: bytes) -> list[bytes]:
    """Of an array of strings."""
    lines = answer.split(b"\r\n")
    return lines[2::2][:int(lines[0][1:])]


# --- PostgreSQL -----------------------------------------------------------------------------------

def postgres(kind: bytes, *parts: bytes) -> bytes:
    body = b"".join(parts)
    return kind + struct.pack(">I", len(body) + 4) + body


def postgres_start(user: str, database: str) -> bytes:
    body = struct.pack(">I", 3 << 16)
    for word in ("user", user, "database", database, ""):
        body += word.encode() + b"\0"
    return struct.pack(">I", len(body) + 4) + body


def postgres_query(text: str) -> bytes:
    return postgres(b"Q", text.encode() + b"\0")


def postgres_run(statement: str, argument: str) -> bytes:
    """A prepared statement with one argument, as drivers ask it."""
    data = argument.encode()
    bind = postgres(b"B", b"\0", statement.encode() + b"\0", struct.pack(">HH", 0, 1),
                    struct.pack(">I", len(data)), data, struct.pack(">H", 0))
    return bind + postgres(b"E", b"\0", struct.pack(">I", 0)) + postgres(b"S")


def postgres_first_column(answer: bytes) -> list[bytes]:
    at, found = 0, []
    while at < len(answer):
        (size,) = struct.unpack_from(">I", answer, at + 1)
        if answer[at:at + 1] == b"D":
            (length,) = struct.unpack_from(">I", answer, at + 7)
            found.append(answer[at + 11:at + 11 + length])
        at += 1 + size
    return found
