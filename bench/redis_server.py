"""A Redis server without persistence, in a process of its own, on the loopback address."""

import shutil
import socket
import subprocess
from pathlib import Path
from typing import Self

# Debian's redis-tools have the program under the second name. It does what it is called for.
PROGRAM = shutil.which("redis-server") or shutil.which("redis-check-rdb")


class RedisServer:
    """Runs within a `with`."""

    def __init__(self, folder: Path) -> None:
        self.program = folder / "redis-server"
        if not self.program.exists():
            self.program.symlink_to(str(PROGRAM))
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = str(free.getsockname()[1])
        self.url = f"redis://127.0.0.1:{self.port}"

    def __enter__(self) -> Self:
        self.process = subprocess.Popen(
            [self.program, "--bind", "127.0.0.1", "--port", self.port, "--save", ""],
            stdout=subprocess.PIPE, text=True)
        if not any("Ready to accept" in line for line in self.process.stdout or ()):
            raise SystemExit("Redis did not start")
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()

    def ask(self, *words: str) -> str:
        return subprocess.run(["redis-cli", "-p", self.port, *words], check=True, text=True,
                              capture_output=True).stdout.strip()
