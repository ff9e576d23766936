"""A small web server for the files of a directory, with ranges and without ETags."""

from __future__ import annotations

import http.server
import pathlib
import threading
from collections.abc import Callable
from typing import Self


class WebDirectory:
    """`asked` has the path of each request. `before(path)` runs first, and may name a status that
    is answered instead."""

    def __init__(self, root: pathlib.Path) -> None:
        self.asked: list[str] = []
        self.before: Callable[[str], int | None] = lambda path: None
        web = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def log_message(self, *_: object, **__: object) -> None:
                pass

            def answer(self, status: int, body: bytes = b"", content_range: str = "") -> None:
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                if content_range:
                    self.send_header("Content-Range", content_range)
                self.end_headers()
                self.wfile.write(body)

            def do_GET(self) -> None:
                web.asked.append(self.path)
                status = web.before(self.path)
                file = root / self.path.lstrip("/")
                if status or not file.is_file():
                    self.answer(status or 404)
                    return
                data = file.read_bytes()
                if "Range" not in self.headers:
                    self.answer(200, data)
                    return
                first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
                part = data[first : last + 1]
                if part:
                    self.answer(206, part, f"bytes {first}-{first + len(part) - 1}/{len(data)}")
                else:
                    self.answer(416)

        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._server.socket.listen(512)
        self.url = f"http://127.0.0.1:{self._server.server_port}"

    def __enter__(self) -> Self:
        threading.Thread(target=self._server.serve_forever, args=[0.02], daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._server.shutdown()
        self._server.server_close()
