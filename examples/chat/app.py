"""Chat with your documents, for many users. docs/application.md explains it."""

from __future__ import annotations

import argparse
import contextlib
import datetime
import hashlib
import json
import re
import secrets
import sqlite3
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import shoal

PAGE = Path(__file__).with_name("index.html").read_bytes()
BODY_BYTES_MAX = 32 << 20
sessions: dict[str, str] = {}  # The user's name for each cookie.


def sign_in(name: str, password: str) -> str:
    """Returns a new session. The first sign-in creates the account. Put your own login here."""
    if not re.fullmatch(r"[a-z0-9]{1,32}", name) or len(password) < 8:
        raise ValueError("A name has small letters and digits, a password 8 characters or more.")
    with contextlib.closing(sqlite3.connect(options.accounts, isolation_level=None)) as accounts:
        accounts.execute("CREATE TABLE IF NOT EXISTS users (name PRIMARY KEY, salt, hash)")
        known = accounts.execute("SELECT salt, hash FROM users WHERE name = ?", [name]).fetchone()
        salt = known[0] if known else secrets.token_bytes(16)
        hashed = hashlib.scrypt(password.encode(), salt=salt, n=2**14, r=8, p=5)
        if not known:
            accounts.execute("INSERT INTO users VALUES (?, ?, ?)", [name, salt, hashed])
        elif not secrets.compare_digest(hashed, known[1]):
            raise ValueError("The password is wrong.")
    sessions[token := secrets.token_hex(32)] = name
    return token


def source_of(passage: shoal.Passage) -> dict[str, Any]:
    names = ("number", "document", "place", "quote", "begin", "end", "metadata")
    return {name: getattr(passage, name) for name in names}


class Handler(BaseHTTPRequestHandler):
    """Each reply of the API is a stream of JSON lines. A failure is a line with an `error`."""

    def send(self, **line: object) -> None:
        self.wfile.write(json.dumps(line).encode() + b"\n")

    def stop_on_leaving(self, stream: shoal.AnswerStream) -> None:
        with stream, contextlib.suppress(OSError):  # The end of the block stops the model.
            self.connection.recv(1)

    def serve(self, user: str, route: str, query: dict[str, str], body: bytes) -> None:
        mine = db.acting_for(tenant=user)["chat"]  # Nothing below can reach another user's data.
        if route == "GET /api/documents":
            self.send(user=user, documents=[document.id for document in mine.documents()])
        elif route == "PUT /api/documents":
            today = datetime.datetime.now(datetime.UTC).date()
            stored = mine.upload(body, id=query["id"], metadata={"uploaded": today},
                                 progress=lambda progress: self.send(progress=progress.fraction))
            self.send(warnings=stored.warnings)
        elif route == "DELETE /api/documents":
            self.send(removed=mine.remove(query["id"]))
        elif route == "GET /api/source":
            place = {"begin": int(query["begin"]), "end": int(query["end"]), "expand": "section"}
            self.send(text=mine.read(query["id"], format="text", **place))
        elif route == "POST /api/ask":
            turns = [turn for turn in json.loads(body) if turn["role"] in ("user", "assistant")]
            with mine.stream(turns, answer_text="bare") as stream:
                threading.Thread(target=self.stop_on_leaving, args=[stream], daemon=True).start()
                self.send(reading=[passage.document for passage in stream.sources])
                for piece in stream:
                    self.send(piece=piece)
                answer = stream.answer
            cited = [passage for passage in answer.citations if not passage.uncited]
            self.send(text=answer.text, annotations=[vars(each) for each in answer.annotations],
                      sources=list(map(source_of, answer.sources if answer.abstained else cited)),
                      notes=answer.notes)
        else:
            raise LookupError(route)

    def begin(self, status: int, kind: str = "application/jsonl", cookie: str = "") -> None:
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Cache-Control", "no-store")
        if cookie:
            self.send_header("Set-Cookie", f"{cookie}; Path=/; HttpOnly; SameSite=Strict")
        self.end_headers()

    def refuse(self, status: int, why: str) -> None:
        self.begin(status)
        self.send(error=why)

    def respond(self) -> None:
        url = urlsplit(self.path)
        route, size = f"{self.command} {url.path}", int(self.headers.get("Content-Length", 0))
        if not 0 <= size <= BODY_BYTES_MAX:
            return self.refuse(413, "The file is over 32 MiB.")
        body = self.rfile.read(size)
        cookie = re.search(r"\bsession=(\w+)", self.headers.get("Cookie", ""))
        if route == "GET /":
            self.begin(200, "text/html")
            self.wfile.write(PAGE)
        elif route == "POST /api/session":
            try:
                self.begin(200, cookie=f"session={sign_in(**json.loads(body))}")
            except (ValueError, TypeError, sqlite3.IntegrityError) as error:
                self.refuse(403, str(error))
        elif not cookie or cookie[1] not in sessions:
            self.refuse(401, "Please sign in.")
        elif self.headers.get("Shown-User") not in (None, sessions[cookie[1]]):
            # All tabs share the cookie, so each says whom it shows.
            self.refuse(401, "Somebody else has signed in here. Please sign in again.")
        elif route == "DELETE /api/session":
            del sessions[cookie[1]]
            self.begin(200, cookie="session=; Max-Age=0")
        else:
            self.begin(200)
            try:
                self.serve(sessions[cookie[1]], route, dict(parse_qsl(url.query)), body)
            except shoal.RateLimited as error:
                self.send(error=f"Please try again in {error.retry_after or 60} seconds.")
            except (shoal.InvalidRequest, shoal.NotFound, shoal.Canceled) as error:
                self.send(error=str(error))
            except (shoal.Error, LookupError, ValueError, TypeError) as error:
                self.log_error("%s: %r", route, error)  # It may name a provider's address.
                self.send(error="That did not work. Please try again.")

    do_GET = do_PUT = do_POST = do_DELETE = respond


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("where", nargs="?", default="./chat-data", help="a directory or a server")
parser.add_argument("--provider", help="as for shoald, in the place of the local models")
parser.add_argument("--accounts", default="chat-accounts.sqlite")
parser.add_argument("--port", type=int, default=8000)
options = parser.parse_args()
try:
    server = ThreadingHTTPServer(("127.0.0.1", options.port), Handler)
except (OSError, OverflowError) as error:
    parser.exit(1, f"Cannot listen on port {options.port}: {error}. Choose another --port.\n")
with shoal.open(options.where, providers=options.provider, local_models=not options.provider) as db:
    if "chat" not in db:
        db.create("chat").create_index("tenant", is_tenant=True)
    print(f"http://127.0.0.1:{server.server_port}/", flush=True)
    with server, contextlib.suppress(KeyboardInterrupt):
        server.serve_forever()
