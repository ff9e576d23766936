"""A folder as an S3 server on loopback that delays each request, and counts rounds and bytes.

It checks no signature, and is a process of its own, so that it does not wait for the interpreter of
who measures. The rounds are the longest chain of requests in which each began after the one before
had ended. A busy machine makes them too many unless the delay is long.
"""

import asyncio
import json
import multiprocessing
import shutil
import socket
import time
import urllib.request
from dataclasses import dataclass
from email.utils import formatdate
from pathlib import Path
from typing import Self
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape

BUCKET = "bucket"
# It answers this path itself: with the counts, and it takes a new delay.
CONTROL = "/_counts"


@dataclass(frozen=True)
class Counts:
    rounds: int
    requests: int
    bytes: int


@dataclass(frozen=True)
class Reply:
    status: int
    body: bytes = b""
    fields: str = ""
    length: int | None = None  # that a HEAD states


def count_rounds(spans: list[tuple[float, float]]) -> int:
    """Each span is the end and the beginning of a request."""
    rounds, free = 0, 0.0
    for ended, began in sorted(spans):
        if began >= free:
            rounds, free = rounds + 1, ended
    return rounds


def read_object(path: Path, method: str, wanted: str) -> Reply:
    if not path.is_file():
        return Reply(404, b"<Error><Code>NoSuchKey</Code></Error>")
    stat = path.stat()
    size = stat.st_size
    fields = (f'ETag: "{stat.st_mtime_ns:x}"\r\n'
              f"Last-Modified: {formatdate(stat.st_mtime, usegmt=True)}\r\n")
    if method == "HEAD":
        return Reply(200, fields=fields, length=size)
    if not wanted:
        return Reply(200, path.read_bytes(), fields)
    first, last = wanted.removeprefix("bytes=").split("-")
    begin = int(first) if first else max(0, size - int(last))
    end = min(size, int(last) + 1) if first and last else size
    if begin >= size:
        return Reply(416)
    with path.open("rb") as file:
        file.seek(begin)
        return Reply(206, file.read(end - begin),
                     f"{fields}Content-Range: bytes {begin}-{end - 1}/{size}\r\n")


def list_objects(top: Path, query: dict[str, str]) -> Reply:
    """ListObjectsV2 in one page, for a prefix that is a folder."""
    folder = top / query.get("prefix", "")
    entries = []
    for path in sorted(folder.glob("*" if query.get("delimiter") else "**/*")):
        key = escape(str(path.relative_to(top)))
        if path.is_file():
            when = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(path.stat().st_mtime))
            entries.append(f"<Contents><Key>{key}</Key><Size>{path.stat().st_size}</Size>"
                           f'<ETag>"{path.stat().st_mtime_ns:x}"</ETag>'
                           f"<LastModified>{when}</LastModified></Contents>")
        elif query.get("delimiter"):
            entries.append(f"<CommonPrefixes><Prefix>{key}/</Prefix></CommonPrefixes>")
    return Reply(200, ("<ListBucketResult><IsTruncated>false</IsTruncated>"
                       f"{''.join(entries)}</ListBucketResult>").encode())


class SlowStore:
    """The bucket BUCKET has the files of the folder. It listens until the end of the `with`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder.resolve()
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=1024)
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.environment = {"AWS_ENDPOINT_URL": self.url, "AWS_ENDPOINT": self.url,
                            "AWS_ALLOW_HTTP": "true", "AWS_REGION": "us-east-1",
                            "AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"}
        self.delay_s = 0.0
        self.spans: list[tuple[float, float]] = []
        self.sent = 0
        self.process = multiprocessing.get_context("fork").Process(
            target=lambda: asyncio.run(self.serve()), daemon=True)

    def __enter__(self) -> Self:
        self.process.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.join()
        self.listener.close()

    def restart(self, delay_ms: float) -> Counts:
        """Returns the counts since the last call, and sets the delay of further requests."""
        with urllib.request.urlopen(f"{self.url}{CONTROL}?ms={delay_ms}", timeout=60) as reply:
            return Counts(*json.load(reply))

    def control(self, query: dict[str, str]) -> Reply:
        counts = [count_rounds(self.spans), len(self.spans), self.sent]
        self.spans, self.sent, self.delay_s = [], 0, float(query["ms"]) / 1000
        return Reply(200, json.dumps(counts).encode())

    def path_of(self, target: str) -> Path:
        path = (self.folder / unquote(target).removeprefix(f"/{BUCKET}").lstrip("/")).resolve()
        if not path.is_relative_to(self.folder):
            raise ConnectionError(f"{target} is outside of the bucket")
        return path

    def answer(self, method: str, target: str, fields: dict[str, str], body: bytes) -> Reply:
        url = urlsplit(target)
        path, query = self.path_of(url.path), dict(parse_qsl(url.query))
        if "list-type" in query:
            return list_objects(self.folder, query)
        if method == "DELETE":
            path.unlink(missing_ok=True)
            return Reply(200)
        if method != "PUT":
            return read_object(path, method, fields.get("range", ""))
        path.parent.mkdir(parents=True, exist_ok=True)
        if source := fields.get("x-amz-copy-source"):
            shutil.copyfile(self.path_of(source), path)
        else:
            path.write_bytes(body)
        return Reply(200)

    async def take_request(self, reader: asyncio.StreamReader,
                           writer: asyncio.StreamWriter) -> None:
        first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
        began = time.monotonic()
        method, target, _ = first.split()
        fields = {name.lower(): value.strip()
                  for name, _, value in (line.partition(":") for line in lines)}
        if "expect" in fields:
            writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        body = await reader.readexactly(int(fields.get("content-length", 0)))
        if target.startswith(CONTROL):
            reply = self.control(dict(parse_qsl(urlsplit(target).query)))
        else:
            reply = self.answer(method, target, fields, body)
            await asyncio.sleep(began + self.delay_s - time.monotonic())
            self.spans.append((time.monotonic(), began))
            self.sent += len(reply.body)
        writer.writelines([
            (f"HTTP/1.1 {reply.status} -\r\n{reply.fields}"
             f"Content-Length: {reply.length or len(reply.body)}\r\n\r\n").encode(),
            b"" if method == "HEAD" else reply.body])
        await writer.drain()

    async def talk(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            while True:
                await self.take_request(reader, writer)
        except (ConnectionError, asyncio.IncompleteReadError):
            writer.close()  # The client has left.

    async def serve(self) -> None:
        server = await asyncio.start_server(self.talk, sock=self.listener, backlog=1024,
                                            limit=1 << 22)
        await server.serve_forever()
