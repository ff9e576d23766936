"""What the check scripts share: the files of the tree, and C text without comments and strings."""

import os
import re
import subprocess
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent

ROOMS = ("base", "index", "wire", "limit", "shard", "query", "text", "slm", "extract", "sync",
         "server", "models", "rag", "client")
C_SUFFIXES = (".c", ".h", ".cpp", ".hpp")
FIRST_LINTED = "60f6744f"

# A comment, a string or a character, in the order in which they can start.
_NOT_CODE = re.compile(
    r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.DOTALL
)


def files() -> list[Path]:
    """Everything under version control or about to be, as paths from the root."""
    listed = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT, check=True, capture_output=True, text=True,
    ).stdout
    names = sorted(set(listed.split("\0")) - {""})
    return [Path(name) for name in names if (ROOT / name).is_file()]


def has_history() -> bool:
    """A shallow clone cannot tell which files are new."""
    return subprocess.run(["git", "cat-file", "-e", FIRST_LINTED], cwd=ROOT, check=False,
                          capture_output=True).returncode == 0


def new_files() -> list[Path]:
    """The files that were made after FIRST_LINTED. A file that only moved is not new."""
    with tempfile.TemporaryDirectory() as scratch:
        # A scratch index lets files count that are not added yet.
        env = {**os.environ, "GIT_INDEX_FILE": f"{scratch}/index"}
        subprocess.run(["git", "add", "--all"], cwd=ROOT, env=env, check=True)
        names = subprocess.check_output(
            ["git", "diff", "--cached", "-z", "--name-only", "--diff-filter=A", "--find-renames",
             "-l0", FIRST_LINTED], cwd=ROOT, env=env, text=True)
    return [Path(name) for name in names.split("\0") if name]


def cache() -> Path:
    """The directory for what outlives a checkout, as deps/lib.sh names it."""
    return Path(subprocess.check_output([ROOT / "deps/install.sh", "cache"], text=True).strip())


def c_files() -> list[Path]:
    return [path for path in files() if path.suffix in C_SUFFIXES]


def room_of(path: Path) -> str:
    """The first directory of the path, which for sources is the room; "" for files at the root."""
    return path.parts[0] if len(path.parts) > 1 else ""


def read(path: Path) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def code_lines(text: str) -> list[str]:
    """The lines of a C text with comments and the insides of strings blanked, numbers unchanged."""

    def blank(match: re.Match) -> str:
        return re.sub(r"[^\n]", " ", match.group())

    return _NOT_CODE.sub(blank, text).split("\n")
