"""`pip install git+file://..` of the repository, as committed: it builds all of it."""

import os
import subprocess

from hub_mirror import Mirror
from python_package import ROOT, Home

QUESTION = """
import shoal

db = shoal.open("./data")
db.ingest("notes")
print(db.ask("When does the harbour open?"))
"""


def test_pip_installs_the_repository(tmp_path):
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT, text=True).strip()
    home = Home(tmp_path, f"git+file://{os.path.realpath(ROOT)}@{commit}")
    with Mirror() as hub:
        hub.serve(home)
        answer = home.run(home.python, "-c", QUESTION)
    assert "The harbour opens at six." in answer and "notes/harbour.txt, line 1" in answer
