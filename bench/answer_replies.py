"""A provider on loopback that replays what a language model has replied to the same prompts before.

So answers can be measured and fitted with a model that is too large for the machine. A file of
replies has a line {"key": .., "reply": ..} for each prompt. A prompt without a reply gets an empty
one, and is kept in `missing` with its key.
"""

from __future__ import annotations

import hashlib
import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from common import read_json_lines

MODEL = "recorded"
CONTEXT_TOKENS = 8192


class Replies(ThreadingHTTPServer):
    def __init__(self, path: Path) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.by_key: dict[str, str] = {r["key"]: r["reply"] for r in read_json_lines(path)}
        self.missing: dict[str, dict[str, Any]] = {}

    @property
    def options(self) -> tuple[str, str]:
        """Those that make it the language model of shoald."""
        url = f"http://127.0.0.1:{self.server_port}"
        return "--provider", f"{url},name={MODEL},generator={MODEL},context={CONTEXT_TOKENS}"

    def reply_to(self, chat: dict[str, Any]) -> str:
        key = hashlib.sha256(json.dumps(chat["messages"]).encode()).hexdigest()[:12]
        if key not in self.by_key:
            self.missing[key] = chat
        return self.by_key.get(key, "")


class Handler(BaseHTTPRequestHandler):
    server: Replies

    def log_message(self, *_: object) -> None:
        pass

    def send(self, text: str) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self) -> None:
        self.send(json.dumps({"data": [{"id": MODEL}]}))

    def do_POST(self) -> None:
        chat = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if "messages" not in chat:
            self.send_error(404)
            return
        choice = {"delta": {"content": self.server.reply_to(chat)}, "finish_reason": "stop"}
        self.send(f"data: {json.dumps({'choices': [choice]})}\n\ndata: [DONE]\n\n")


@contextmanager
def replaying(path: Path) -> Iterator[Replies]:
    with Replies(path) as replies:
        threading.Thread(target=replies.serve_forever, daemon=True).start()
        yield replies
        replies.shutdown()
