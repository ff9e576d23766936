"""Life with a folder: its first answer, a second question, five open folders, and the look for
changes, beside SQLite's FTS5 and Recoll.

The files are Linux's documentation. A folder of more files than that has is made of the same
text, cut into smaller files. The default models are on the machine, and run.
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import statistics
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from common import ratio_text, ratios, say, unpack_debian
from kernel_docs import PACKAGE
from words_first import LAST_WORD, copy_files, run_fts5

QUESTION = f"When is the {LAST_WORD} fed?"
SMALL_FILES = 15
REPEATS = 9


def seconds(work: Callable[[], object]) -> float:
    begin = time.monotonic()
    work()
    return time.monotonic() - begin


class User:
    """Somebody with an empty home."""

    def __init__(self, programs: Path, home: Path) -> None:
        self.program, self.home = programs.resolve() / "shoal", home
        self.env = {**os.environ, "XDG_DATA_HOME": str(home)}

    def run(self, *words: str | Path) -> str:
        done = subprocess.run([self.program, *words], env=self.env, capture_output=True,
                              text=True, check=False)
        if done.returncode != 0:
            raise SystemExit(f"shoal {words[0]} has failed: {done.stderr}")
        return done.stdout

    def ask(self, folder: Path, *options: str) -> None:
        answer = self.run("ask", folder, QUESTION, *options)
        if "noon" not in answer or "zz.txt" not in answer:
            raise SystemExit(f"the answer does not cite the last file: {answer}")

    @contextlib.contextmanager
    def opened(self, folder: Path) -> Iterator[Callable[[str, dict[str, Any]], Any]]:
        """Gives a function that calls a route of the folder's collection."""
        with subprocess.Popen([self.program, "folders", "open", folder], env=self.env,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as command:
            assert command.stdout is not None
            at = json.loads(command.stdout.readline())

            def call(route: str, body: dict[str, Any]) -> Any:
                url = f"{at['http']}/v1/collections/{at['collection']}/{route}"
                headers = {"api-key": at["key"], "Content-Type": "application/json"}
                request = urllib.request.Request(url, json.dumps(body).encode(), headers)
                with urllib.request.urlopen(request) as reply:
                    return json.load(reply)["result"]

            yield call

    def megabytes(self) -> float:
        """Returns the proportional set size of the processes that have this home."""
        total = 0
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):  # It has ended, or is somebody else's.
                if f"XDG_DATA_HOME={self.home}\0".encode() in (process / "environ").read_bytes():
                    total += int((process / "smaps_rollup").read_text().split("Pss:")[1].split()[0])
        return total * 1024 / 1e6


@contextlib.contextmanager
def new_user(bench: Any) -> Iterator[User]:
    with tempfile.TemporaryDirectory(dir=bench.work) as home:
        user = User(bench.args.bin, Path(home))
        try:
            yield user
        finally:
            user.run("folders", "stop")


def make_folder(source: Path, folder: Path, count: int) -> list[Path]:
    *files, last = copy_files(source, folder, count)
    more = count - len(files) - 1
    size = sum(path.stat().st_size for path in files)
    made: list[Path] = []
    done = 0
    for path in files if more > 0 else ():
        done += path.stat().st_size
        lines = path.read_bytes().splitlines(keepends=True)
        parts = min(len(lines), 1 + more * done // size - len(made))
        for i in range(parts):
            part = path.with_name(f"{path.stem}.{i}{path.suffix}") if i else path
            part.write_bytes(b"".join(lines[len(lines) * i // parts:len(lines) * (i + 1) // parts]))
            made += [part] if i else []
    return [*files, *made, last]


def run_recoll(folder: Path, scratch: Path) -> tuple[float, float]:
    """Returns the seconds of its first index, and of a look for changes. Like FTS5 it takes every
    file as plain text."""
    (scratch / "recoll.conf").write_text(f"topdirs = {folder}\nnoaspell = 1\nloglevel = 1\n")
    suffixes = {path.suffix for path in folder.rglob("*.*")} - {""}
    (scratch / "mimemap").write_text("".join(f"{suffix} = text/plain\n" for suffix in suffixes))

    def run(program: str, *words: str) -> bytes:
        return subprocess.check_output([program, "-c", scratch, *words], stderr=subprocess.DEVNULL)

    first = seconds(lambda: run("recollindex"))
    if b"zz.txt" not in run("recollq", LAST_WORD):
        raise SystemExit("Recoll has not found the last file")
    return first, seconds(lambda: run("recollindex"))


def look_for_changes(user: User, folder: Path) -> dict[str, float]:
    """Times a call that reads one small file: with nothing changed, and just after its edit."""
    note, still, edited = folder / "note.txt", [], []
    note.write_text("A note.")
    with user.opened(folder) as call:

        def read() -> None:
            reply = call("read", {"document": f"{folder.name}/{note.name}"})
            if note.read_text() not in reply["text"]:
                raise SystemExit(f"a call has missed an edit: {reply}")

        for turn in range(REPEATS):
            still.append(seconds(read))
            note.write_text(f"The note has had {turn} edits.")
            edited.append(seconds(read))
    note.unlink()
    return {"call_s": statistics.median(still), "call_after_edit_s": statistics.median(edited)}


def measure_turn(bench: Any, folder: Path, files: list[Path]) -> dict[str, float]:
    with new_user(bench) as user:
        turn = {"fts5_s": run_fts5(files, user.home)[0]}
        if shutil.which("recollindex"):
            turn["recoll_s"], turn["recoll_look_s"] = run_recoll(folder, user.home)
        turn["first_answer_s"] = seconds(lambda: user.ask(folder))
        return turn | look_for_changes(user, folder)


def measure_large(bench: Any, source: Path, count: int) -> None:
    folder = bench.work / f"docs{count}"
    files = make_folder(source, folder, count)
    say(f"{len(files):,} files, {sum(path.stat().st_size for path in files) / 1e6:.0f} MB")
    turns = [measure_turn(bench, folder, files) for _ in range(bench.args.rounds)]
    medians = {key: statistics.median(turn[key] for turn in turns) for key in turns[0]}
    say("  " + ", ".join(f"{key} {value:.3f}" for key, value in medians.items()))
    for peer in sorted(medians.keys() & {"fts5_s", "recoll_s"}):
        ratio = ratios([turn["first_answer_s"] for turn in turns], [turn[peer] for turn in turns])
        say(f"  first cited answer to the index of {peer.removesuffix('_s')}: {ratio_text(ratio)}")
    bench.keep("folder", files=len(files), **medians)
    shutil.rmtree(folder)


def measure_small(bench: Any, source: Path) -> None:
    folders = [bench.work / f"notes{i}" for i in range(5)]
    memory, commands, requests = [], [], []
    with new_user(bench) as user, contextlib.ExitStack() as stack:
        for i, folder in enumerate(folders):
            make_folder(source, folder, SMALL_FILES + i)  # Each count gives other files.
            user.ask(folder, "--wait")
            call = stack.enter_context(user.opened(folder))
            memory.append(user.megabytes())
        for _ in range(REPEATS):
            commands.append(seconds(lambda: user.ask(folders[-1])))
            requests.append(seconds(lambda: call("ask", {"question": QUESTION})))
    second = ratios(commands, requests)
    say(f"a second `shoal ask`: {statistics.median(commands):.2f} s, "
        f"{ratio_text(second)} times the request alone")
    say(f"five open folders: {memory[-1]:.0f} MB, {memory[-1] / memory[0]:.2f} times one")
    bench.keep("folders", second_ask=second, megabytes=memory)


def run(bench: Any) -> None:
    say("\n== folders: first answer, second question, memory, and the look for changes")
    if not shutil.which("recollindex"):
        say("Recoll is left out: Debian has it as recollcmd")
    with tempfile.TemporaryDirectory(dir=bench.work) as scratch:
        source = unpack_debian(PACKAGE, Path(scratch)) / "usr/share/doc" / PACKAGE / "Documentation"
        measure_small(bench, source)
        for count in bench.args.folder_files.split(","):
            measure_large(bench, source, int(count))
