"""The story of a published folder, for any web server: a team embeds it once, others ask its
address, and a running reader sees the next publication."""

from __future__ import annotations

import contextlib
import json
import pathlib
import subprocess
from collections.abc import Iterator

from screen import Shell
from shoald import MODELS, link_models, scaled, until

QUESTION = "When does the harbour open?"


@contextlib.contextmanager
def user_at(home: pathlib.Path, **env: str) -> Iterator[Shell]:
    """Has only the small embedder and the reader."""
    home.mkdir()
    if MODELS.is_dir():
        env = {"SHOALD_MODELS": str(link_models(home / "models", ["embedder", "reader"])), **env}
    shell = Shell(home, HF_HUB_OFFLINE="1", TMPDIR=str(home), SHOALD_MODEL_THREADS="1", **env)
    try:
        yield shell
    finally:
        shell.piped("folders", "stop")


def write_notes(team: Shell) -> None:
    team.write("notes/harbour.md", "# Harbour\n\nThe harbour opens at six in the morning.\n")
    team.write("notes/bread.md", "# Bread\n\nBake the rye bread for fifty minutes.\n")


def check_story(top: pathlib.Path, directory: pathlib.Path, url: str) -> None:
    """A web server shows `directory` at `url`."""
    with user_at(top / "team") as team, user_at(top / "reader") as reader:
        write_notes(team)
        assert "published 2 points" in team.piped("publish", "./notes", str(directory)).raw
        answer = reader.piped("ask", url, QUESTION).raw
        assert "six in the morning" in answer and "[1]" in answer and "harbour.md" in answer
        assert not (reader.home / ".local/share/shoal/folders/data").exists()

        with subprocess.Popen([reader.program, "mcp", url], env=reader.env, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as assistant:
            def search() -> str:
                assert assistant.stdin is not None and assistant.stdout is not None
                call = {"name": "search", "arguments": {"text": "Who needs a pilot?"}}
                print(json.dumps({"jsonrpc": "2.0", "id": 1, "method": "tools/call",
                                  "params": call}), file=assistant.stdin, flush=True)
                return str(json.loads(assistant.stdout.readline())["result"]["content"])

            assert "harbour opens" in search() and "Long boats" not in search()
            team.write("notes/pilot.md", "Long boats need a pilot.\n")
            second = json.loads(team.piped("publish", "./notes", str(directory), "--json").raw)
            assert second["points"] == 3 and second["kept_objects"] > 0
            until(lambda: "Long boats need a pilot." in search())
            assistant.communicate(timeout=scaled(60))
        assert assistant.returncode == 0 and not list(reader.home.glob("shoal-*"))
