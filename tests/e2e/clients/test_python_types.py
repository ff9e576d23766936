"""mypy knows the parameters and results of shoal.aio."""

import subprocess

from python_package import ROOT, run

# Under --strict, a comment that ignores an error which is not there is an error itself.
PROGRAM = """
from typing import assert_type
import shoal, shoal.aio

async def main() -> None:
    db = await shoal.aio.open("data", timeout=5)
    assert_type(db, shoal.aio.AsyncDatabase)
    assert_type(db.acting_for(tenant="ada"), shoal.aio.AsyncDatabase)
    assert_type(await db.create("notes", dim=2), shoal.aio.AsyncCollection)
    assert_type(await db.ask("?", limit=3), shoal.Answer)
    assert_type(await db["notes"].search("?"), shoal.Passages)
    assert_type(await db.read("a.md", page=1), str)
    async for point in db.points():
        assert_type(point, shoal.Point)
    async with db.stream("?") as stream:
        assert_type(await stream.sources(), shoal.Passages)
    await db.ask("?", limitt=3)  # type: ignore[call-arg]
    db.stream("?", limit="3")  # type: ignore[arg-type]
    await db.create("notes", dimm=2)  # type: ignore[call-arg]
    await shoal.aio.open_folder("notes", wait="yes")  # type: ignore[arg-type]
"""


def test_right_calls_pass_and_wrong_ones_do_not(tmp_path):
    tools = run("deps/venv.sh", "build", "scripts/linters.txt", cwd=ROOT).strip()
    (tmp_path / "program.py").write_text(PROGRAM)
    done = subprocess.run([f"{tools}/bin/mypy", "--follow-imports=silent", "--cache-dir", tmp_path,
                           tmp_path / "program.py", "python/shoal/aio.py"],
                          cwd=ROOT, text=True, capture_output=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
