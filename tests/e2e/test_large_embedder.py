"""The large embedder is the default for documents, unless it is lacking or a folder is too big."""

import contextlib
import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hub import Hub, tiny_bert
from screen import Shell
from shoald import (
    ALL_ROLES,
    DOCUMENT_EMBEDDER,
    LARGE_EMBEDDER,
    SMALL_EMBEDDER,
    Shoald,
    link_models,
    until,
)

QUESTION = "When can ships come in?"
HARBOUR = "The harbour opens at six in the morning."
DOCUMENTS = {"documents": [{"id": "harbour", "text": HARBOUR}]}
CRATES = "".join(f"Crate {i} went to the shed with barley and rye.\n\n" for i in range(1000))


@pytest.fixture(scope="module", autouse=True)
def default_embedder() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("SHOALD_DOCUMENT_EMBEDDER")
        yield


def embedders(folder: Path, *, has_large: bool = True, lists_large: bool = False) -> Path:
    """Lists the small embedder last, as a first download does."""
    models: Path = link_models(folder / "models", ["embedder"], True, has_large)
    listed = json.loads((models / "models.json").read_text())
    if lists_large:
        listed.append({"name": LARGE_EMBEDDER, "kind": "embedder", "source": "a/b", "dims": 768,
                       "on_demand": True})  # fmt: skip
    (models / "models.json").write_text(json.dumps(listed[::-1]))
    return models


def create(server: Shoald, name: str, **settings: Any) -> tuple[str, str]:
    """Returns the embedder that the collection has got, and the warning."""
    status, reply = server.call("PUT", f"/v1/collections/{name}", settings)
    assert status == 200, reply
    return server.ok("GET", f"/collections/{name}")["config"]["embedder"], reply.get("warning", "")


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    folder = tmp_path_factory.mktemp("large")
    with Shoald(folder / "data", roles=ALL_ROLES, args=["--models", embedders(folder)]) as running:
        until(lambda: SMALL_EMBEDDER in str(running.ok("GET", "/v1/models")), [running])
        yield running


def test_it_is_the_default_and_a_word_asks_for_the_fast_one(server: Shoald) -> None:
    assert create(server, "default") == (LARGE_EMBEDDER, "")
    assert create(server, "quick", embedder="fast") == (DOCUMENT_EMBEDDER, "")


def test_a_default_vector_is_refused_with_the_name_of_the_embedder(server: Shoald) -> None:
    def embed(**model: str) -> Any:
        reply = server.ok("POST", "/v1/embeddings", {"input": QUESTION, **model})
        return reply["data"][0]["embedding"]

    points = "/collections/docs/points"
    create(server, "docs")
    server.ok("PUT", "/v1/collections/docs/documents", DOCUMENTS)
    assert server.ok("POST", f"{points}/query", {"query": embed(model=LARGE_EMBEDDER)})["points"]
    for method, route, body in (
        ("POST", f"{points}/query", {"query": embed()}),
        ("POST", f"{points}/query", {"query": {"text": QUESTION, "model": SMALL_EMBEDDER}}),
        ("PUT", points, {"points": [{"id": 1, "vector": embed()}]}),
    ):
        status, reply = server.call(method, route, body)
        assert status == 400 and "expected dim: 768, got 384" in reply["status"]["error"]
        assert reply["status"]["error"].endswith(f"the collection's embedder is {LARGE_EMBEDDER}")


def without_file(folder: Path, hub: Hub) -> Shoald:
    args = ["--models", embedders(folder, has_large=False, lists_large=True)]
    env = {"HF_ENDPOINT": hub.url, "no_proxy": "*"}
    return Shoald(folder / "data", roles=ALL_ROLES, args=args, env=env)


def test_a_failed_download_gives_no_collection_a_lesser_embedder(tmp_path: Path) -> None:
    with Hub({}) as hub, without_file(tmp_path, hub) as offline:
        assert create(offline, "docs") == (LARGE_EMBEDDER, "")
        status, reply = offline.call("PUT", "/v1/collections/docs/documents", DOCUMENTS)
        assert status == 503 and f"{LARGE_EMBEDDER} cannot be fetched" in reply["status"]["error"]
        assert create(offline, "later") == (LARGE_EMBEDDER, "")


def test_a_damaged_file_gives_no_collection_a_lesser_embedder(tmp_path: Path) -> None:
    models = embedders(tmp_path)
    listed = json.loads((models / "models.json").read_text())
    (file,) = (models / model["file"] for model in listed if model["name"] == LARGE_EMBEDDER)
    with file.open("rb") as whole:
        beginning = whole.read(32 << 20)
    file.unlink()
    file.write_bytes(beginning)
    with Shoald(tmp_path / "data", roles=ALL_ROLES, args=["--models", models]) as damaged:
        for name in ("docs", "later"):
            assert create(damaged, name) == (LARGE_EMBEDDER, "")
            status, reply = damaged.call("PUT", f"/v1/collections/{name}/documents", DOCUMENTS)
            assert status >= 500 and LARGE_EMBEDDER in reply["status"]["error"]


def test_a_collection_made_during_the_download_gets_it(server: Shoald, tmp_path: Path) -> None:
    with Hub({"a/b": tiny_bert()}) as hub:
        hub.weights_given.clear()
        with without_file(tmp_path, hub) as early:
            made = create(early, "docs")
            config = early.ok("GET", "/collections/docs")["config"]["embedder_config"]
            hub.weights_given.set()
    assert made == (LARGE_EMBEDDER, "") and config["fingerprint"]
    create(server, "early", embedder_config=config)
    server.ok("PUT", "/v1/collections/early/documents", DOCUMENTS)


@contextlib.contextmanager
def on_one_core(home: Path, models: Path) -> Iterator[Shell]:
    """Half an hour is enough for 5.5 MB of text there."""
    cores = os.sched_getaffinity(0)
    shell = Shell(home, SHOALD_MODELS=str(models), SHOALD_EXIT_AFTER="1ms")
    shell.write("notes/harbour.txt", HARBOUR)
    os.sched_setaffinity(0, {max(cores)})
    try:
        yield shell
    finally:
        os.sched_setaffinity(0, cores)
        shell.piped("folders", "stop")


def test_a_large_folder_gets_the_fast_one_and_is_told_once(tmp_path: Path) -> None:
    with on_one_core(tmp_path, embedders(tmp_path)) as shell:
        for i in range(130):
            shell.write(f"notes/{i}.txt", CRATES)
        first, second = (shell.piped("grep", "./notes", "harbour") for _ in range(2))
    assert f"gets the faster {DOCUMENT_EMBEDDER}" in " ".join(first.notes.split())
    assert HARBOUR in first.text and "faster" not in second.notes


def test_only_text_counts_and_a_first_question_waits_for_no_vectors(tmp_path: Path) -> None:
    with on_one_core(tmp_path, embedders(tmp_path)) as shell:
        for i in range(10):
            shell.write(f"notes/{i}.txt", CRATES)
            shell.write(f"notes/{i}.html", f"<p>Page {i}</p><!-- {CRATES * 15} -->")
        got = shell.piped("ask", "./notes", "When does the harbour open?")
    told = " ".join((got.text + got.notes).split())
    assert "six" in got.text and "have no vector yet" in told and DOCUMENT_EMBEDDER not in told


def test_a_folder_is_told_that_it_is_not_installed(tmp_path: Path) -> None:
    with on_one_core(tmp_path, embedders(tmp_path, has_large=False)) as shell:
        told = " ".join(shell.piped("grep", "./notes", "harbour").notes.split())
    assert f"the embedder is {DOCUMENT_EMBEDDER}, since {LARGE_EMBEDDER} is not installed" in told
