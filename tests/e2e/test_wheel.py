"""The wheel that SHOAL_WHEEL names, as a new user gets it. tests/packages has other systems."""

import os
import pathlib
import zipfile

import pytest
from python_package import Home
from shoald import MODELS

WHEEL = pathlib.Path(os.environ.get("SHOAL_WHEEL", ""))
TAG = f"py3-none-manylinux_2_28_{os.uname().machine}"
QUESTION = "When does the harbour open?"
ASK = f"""
import shoal

with shoal.open("data") as db:
    db.ingest("notes")
    print(db.ask({QUESTION!r}))
print(open("/proc/self/maps").read())
"""

pytestmark = pytest.mark.skipif(not WHEEL.name, reason="SHOAL_WHEEL names no wheel")


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    assert MODELS.is_dir(), "the models are missing: run make"
    made = Home(tmp_path_factory.mktemp("home"), "--no-index", "--no-compile", WHEEL)
    # With LD_BIND_NOW a symbol that is missing shows at the start, even if it is never called.
    made.env |= {"HF_HUB_OFFLINE": "1", "LD_BIND_NOW": "1", "SHOALD_MODEL_THREADS": "1"}
    return made


def test_the_tag_is_manylinux_2_28():
    assert WHEEL.name.endswith(f"-{TAG}.whl")
    with zipfile.ZipFile(WHEEL) as files:
        (name,) = (name for name in files.namelist() if name.endswith(".dist-info/WHEEL"))
        assert f"Tag: {TAG}\n" in files.read(name).decode()


def test_the_command_answers_from_a_folder(home):
    answer = home.run(home.python.parent / "shoal", "ask", "./notes", QUESTION)
    assert "six" in answer and "notes/harbour.txt, line 1" in answer


def test_python_answers_with_the_libraries_of_the_wheel(home):
    answer = home.run(home.python, "-c", ASK)
    assert "six" in answer and "notes/harbour.txt, line 1" in answer
    assert f"{home.packages}/shoal.libs/libzstd" in answer
