"""A port on this machine that passes connections on to another one, and can hold back the answers.
It is a process of its own, so that it does not wait for the interpreter of who measures."""

from __future__ import annotations

import asyncio
import multiprocessing
import socket
import time
from typing import Self

PIECE_BYTES = 1 << 18


class SlowLink:
    """`url` is known at once. It listens from `lead_to` on, until the end of the `with`."""

    def __init__(self) -> None:
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.url = f"tcp://127.0.0.1:{self.listener.getsockname()[1]}"
        self.delay_s = multiprocessing.RawValue("d", 0.0)
        self.port = 0
        self.process = multiprocessing.get_context("fork").Process(
            target=lambda: asyncio.run(self.serve()), daemon=True)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self.process.pid is not None:
            self.process.kill()
            self.process.join()
        self.listener.close()

    def lead_to(self, url: str) -> None:
        self.port = int(url.rsplit(":", 1)[1])
        self.process.start()

    def slow_by(self, seconds: float) -> None:
        self.delay_s.value = seconds

    async def serve(self) -> None:
        server = await asyncio.start_server(self.connect, sock=self.listener)
        await server.serve_forever()

    async def connect(self, asked: asyncio.StreamReader, answers: asyncio.StreamWriter) -> None:
        try:
            answered, asks = await asyncio.open_connection("127.0.0.1", self.port)
        except OSError:  # the process behind it has ended
            answers.close()
            return
        await asyncio.gather(self.carry(asked, asks, False), self.carry(answered, answers, True))

    async def carry(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter,
                    holds_back: bool) -> None:
        """In their order: what follows a piece that is held back waits for it."""
        loop = asyncio.get_running_loop()
        due = 0.0
        try:
            while piece := await source.read(PIECE_BYTES):
                now = time.monotonic()
                due = max(due + 1e-6, now + (self.delay_s.value if holds_back else 0))
                if due > now + 1e-6:
                    loop.call_at(due, sink.write, piece)
                else:
                    sink.write(piece)
        except ConnectionError:
            pass  # one end has gone, and the other one is closed below
        loop.call_at(due + 1e-6, sink.close)
