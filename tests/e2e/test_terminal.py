"""What `shoal` prints on a terminal, which is as wide as that, and in a pipe, where it is whole;
and what a shell is told that can follow."""

import fcntl
import json
import os
import pathlib
import struct
import subprocess
import termios

import pytest
from shoald import BIN, scaled

TITLE = "A very long title " * 20
WIDE = "漢字" * 60


@pytest.fixture(scope="module")
def shoal(tmp_path_factory):
    """Runs the program over a data directory with two points."""
    folder = tmp_path_factory.mktemp("terminal")

    def run(*words, columns=None):
        command = [BIN / "shoal", "--url", f"file://{folder}/data", *words]
        if columns is None:
            return subprocess.run(command, capture_output=True, text=True, check=True,
                                  timeout=scaled(60)).stdout
        return on_terminal(command, columns)

    points = folder / "points.jsonl"
    points.write_text("".join(json.dumps(p) + "\n" for p in (
        {"id": 1, "vector": [1, 0], "payload": {"title": TITLE.strip()}},
        {"id": 2, "vector": [0, 1], "payload": {"title": WIDE}})))
    run("import", "books", str(points))
    return run


def on_terminal(command, columns):
    """What it prints on a terminal that is so wide."""
    master, slave = os.openpty()
    fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
    with subprocess.Popen(command, stdout=slave, stderr=slave) as process:
        os.close(slave)
        printed = b""
        while True:
            try:
                printed += os.read(master, 65536)
            except OSError:  # nobody writes any more
                break
        os.close(master)
        assert process.wait(timeout=scaled(60)) == 0
    return printed.decode().replace("\r\n", "\n")


def width(line):
    return sum(2 if c >= "\u2e80" else 1 for c in line)


def test_a_pipe_gets_whole_texts(shoal):
    printed = shoal("--vector", "1,0", "search", "books")
    assert TITLE.strip() in printed and WIDE in printed


@pytest.mark.parametrize("columns", [40, 80, 200])
def test_a_table_is_as_wide_as_the_terminal(shoal, columns):
    lines = shoal("--vector", "1,0", "search", "books", columns=columns).splitlines()
    assert len(lines) == 3 and lines[0].split() == ["SCORE", "ID", "PAYLOAD"]
    # A character of two columns may not fit into the last one.
    assert [columns - width(line) for line in lines[1:]] in ([0, 0], [0, 1])
    assert all(line.endswith("...") for line in lines[1:])


def complete(*words):
    out = subprocess.run([BIN / "shoal", "complete", *words], capture_output=True, text=True,
                         check=True, timeout=scaled(60), env={"SHOALC_URL": "file:///nowhere"})
    return [line.split("\t")[0] for line in out.stdout.splitlines()]


def test_a_shell_is_told_what_can_follow():
    assert {"ingest", "ask", "status", "collection"} <= set(complete(""))
    assert {"list", "pull", "remove", "shrink", "adapt"} <= set(complete("model", ""))
    assert complete("--json", "documents", "notes", "") == [
        "show", "get", "count", "add", "update", "set", "delete"]
    assert complete("ingest", "notes", "") == []  # files
    assert complete("--distance", "") == []
    assert "--shard-key" in complete("--sh")
    of_keys = complete("key", "create", "ada", "--")
    assert {"--expires", "--url"} <= set(of_keys) and "--dim" not in of_keys


def test_bash_completes_words(tmp_path):
    script = pathlib.Path(__file__).parents[2] / "packaging/completion/shoal.bash"
    text = f"""
        source {script}
        COMP_LINE='shoal --json collection ve' COMP_POINT=26 COMP_WORDS=(shoal --json collection ve)
        COMP_CWORD=3
        _shoal {(BIN / "shoal").resolve()} ve collection
        printf '%s\\n' "${{COMPREPLY[@]}}"
    """
    out = subprocess.run(["bash", "-euc", text], capture_output=True, text=True, check=True,
                         cwd=tmp_path, timeout=scaled(60))
    assert out.stdout.split() == ["verify"]
