"""Python opens a folder as the command line does."""

import asyncio
import subprocess
import warnings

import pytest
from python_package import NOTES, ROOT
from shoald import BIN, link_models
from test_python_use import LIBRARY, pytestmark  # noqa: F401


def command(*words):
    return subprocess.check_output([BIN / "shoal", *words], text=True)


@pytest.fixture
def notes(tmp_path):
    (tmp_path / "notes").mkdir()
    for name, text in NOTES.items():
        (tmp_path / "notes" / name).write_text(text)
    return tmp_path / "notes"


@pytest.fixture
def shoal(tmp_path, monkeypatch):
    monkeypatch.setenv("SHOAL_LIBRARY", LIBRARY)
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("SHOALD_MODELS", str(link_models(tmp_path / "models", ["embedder"])))
    monkeypatch.syspath_prepend(ROOT / "python")
    import shoal.aio

    yield shoal
    command("folders", "stop")


def names(folder):
    return sorted(document.id for document in folder.documents())


def test_a_folder_is_asked_as_it_is_now(shoal, notes):
    with shoal.open_folder(notes, wait=True) as folder:
        assert "at six" in folder.ask("When does the harbour open?").text
        assert sorted(path.name for path in notes.iterdir()) == sorted(NOTES)
        assert str(notes) in command("folders")
        (notes / "bread.txt").unlink()
        (notes / "zoo.md").write_text("The okapi is fed at noon.")
        assert names(folder) == ["notes/harbour.txt", "notes/zoo.md"]
        with shoal.open_folder(notes, include="*.md") as part:
            assert names(part) == ["notes/zoo.md"]
        with pytest.raises(shoal.Denied):
            folder.add(["No file has this."])
        command("folders", "stop")
        turns = [("user", "What is the okapi?"), ("assistant", "An animal."),
                 ("user", "When is it fed?")]
        answer = folder.ask([{"role": role, "content": text} for role, text in turns])
        assert "at noon" in answer.text and answer.question == "When is it fed?"
    with pytest.raises(shoal.InvalidRequest, match="closed"):
        folder.search("okapi")


def test_asyncio_opens_one_too(shoal, notes):
    async def ask():
        async with await shoal.aio.open_folder(notes, wait=True) as folder:
            return await folder.ask("When does the harbour open?")

    assert "at six" in asyncio.run(ask()).text


def test_mistakes_name_their_cause(shoal, notes):
    with pytest.raises(shoal.NotFound, match="ntoes"):
        shoal.open_folder(notes / "ntoes")
    with pytest.raises(shoal.Error, match="neither a folder nor a file"):
        shoal.open_folder("/dev/null")


def test_open_warns_before_it_makes_a_database_among_files(shoal, notes, tmp_path):
    with warnings.catch_warnings():
        warnings.simplefilter("error", UserWarning)
        with pytest.raises(UserWarning, match="open_folder"):
            shoal.open(notes)
        assert sorted(path.name for path in notes.iterdir()) == sorted(NOTES)
        for _ in range(2):
            shoal.open(tmp_path / "data", local_models=False).close()
