"""A folder whose models cannot be had is searched by its words, and the cause is told once. After a
failed download that takes --partial."""

import contextlib
import json
import pathlib
import shutil
import socket
import threading

import pytest
from hub import Hub, tiny_bert
from screen import Shell
from shoald import BIN, MODELS, link_models

LISTED = pathlib.Path(__file__).parents[2] / "python/models.json"
QUESTION = "What must a long boat pay for a pilot?"


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    """A copy, beside which there is no directory of models."""
    folder = tmp_path_factory.mktemp("installed") / "bin"
    folder.mkdir()
    for name in ("shoal", "shoald"):
        shutil.copy(BIN / name, folder)
    (folder / "shoal-extract").symlink_to(BIN.resolve() / "shoal-extract")
    return folder / "shoal"


@contextlib.contextmanager
def shell_of(home, program, **env):
    shell = Shell(home, program, **env)
    shell.write("notes/harbour.txt", "Long boats need a pilot.\n")
    shell.write("notes/fees.txt", "A pilot is booked at the office.\n")
    try:
        yield shell
    finally:
        shell.piped("folders", "stop")


def check(shell, cause, *options):
    for run in (shell.shown, shell.piped):
        for command in ("ask", "search"):
            got = run(command, "./notes", QUESTION, *options)
            told = " ".join((got.text + got.notes).split())
            assert "Long boats need a pilot." in got.text and "booked at the office" in got.text
            assert told.count(cause) == 1, told
            assert "do not say" not in told and "--roles" not in told and "made without" not in told
    found = shell.piped("grep", "./notes", "booked")
    assert (found.raw, found.notes) == ("notes/fees.txt:1:A pilot is booked at the office.\n", "")


@pytest.mark.parametrize("hub", ["offline", "refusing", "closed"])
def test_a_failed_download_leaves_keyword_hits(tmp_path, program, hub):
    (tmp_path / "models").mkdir()
    shutil.copy(LISTED, tmp_path / "models")
    with Hub({}, token="not given") as refusing, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        env = {"HF_ENDPOINT": refusing.url if hub == "refusing"
               else f"http://127.0.0.1:{closed.getsockname()[1]}",
               "HF_HUB_OFFLINE": str(int(hub == "offline"))}
        with shell_of(tmp_path, program, SHOALD_MODELS=str(tmp_path / "models"), **env) as shell:
            check(shell, "cannot be fetched", "--partial")
            refused = shell.shown("search", "./notes", QUESTION, code=1)
            assert not refused.text and "cannot be fetched" in refused.notes


def test_the_first_question_has_vectors_if_the_embedder_comes_last(tmp_path, program):
    listed = [{"name": "late", "kind": "embedder", "source": "someone/Late", "dims": 256}]
    (tmp_path / "models").mkdir()
    (tmp_path / "models/models.json").write_text(json.dumps(listed))
    model = tiny_bert(dim=256, layers=3, inner=512, positions=512, reads=512)
    with Hub({"someone/Late": model}) as hub, shell_of(
            tmp_path, program, SHOALD_MODELS=str(tmp_path / "models"),
            HF_ENDPOINT=hub.url) as shell:
        for i in range(40):  # These take longer to embed than the command's first look lasts.
            shell.write(f"notes/{i}.txt", f"Crate {i} went to the shed with barley. " * 12)
        hub.weights_given.clear()
        threading.Timer(3, hub.weights_given.set).start()  # The backlog meanwhile meets its lack.
        got = shell.piped("ask", "./notes", QUESTION)
        assert got.text and "no vector yet" not in got.text + got.notes


def test_no_directory_of_models_leaves_keyword_hits(tmp_path, program):
    with shell_of(tmp_path, program, HF_HUB_OFFLINE="1") as shell:
        check(shell, "no embedding model is installed")
        if not MODELS.is_dir():
            return
        # The same index gets its vectors when the model has come.
        shell.piped("folders", "stop")
        models = link_models(tmp_path / "models", ["embedder"], with_large_embedder=True)
        shell.env |= {"SHOALD_MODELS": str(models), "SHOALD_MODEL_THREADS": "1"}
        found = shell.piped("--wait", "search", "./notes", "vessel guide")
        assert "Long boats" in found.text and "words" not in found.notes
