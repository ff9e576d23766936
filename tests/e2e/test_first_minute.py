"""A machine without models: what works at once, and in which order the models come."""

import contextlib
import json
import os
from pathlib import Path

import pytest
from hub import Hub, tiny_bert, tiny_encoder, tiny_roberta
from shoald import ALL_ROLES, MODELS, Shoald, link_models, until

PACKAGED = json.loads((Path(__file__).parents[2] / "python/models.json").read_text())
SMALL, FAST, DOCUMENTS, READER, RERANKER, _, MULTILINGUAL = (m["name"] for m in PACKAGED)
NOTES = "/v1/collections/notes"
HEAD = {"pooler.dense": [64, 64], "classifier": [1, 64]}


@pytest.fixture(autouse=True)
def default_embedder(monkeypatch):
    monkeypatch.delenv("SHOALD_DOCUMENT_EMBEDDER")


def tiny_models():
    reranker = tiny_encoder("bert", "BertForSequenceClassification", HEAD, id2label={"0": "score"})
    return {
        f"a/{SMALL}": tiny_bert(),
        f"a/{FAST}": tiny_bert(),
        f"a/{DOCUMENTS}": tiny_bert(),
        f"a/{READER}": tiny_roberta(),
        f"a/{RERANKER}": reranker,
        f"a/{MULTILINGUAL}": reranker,
    }


@contextlib.contextmanager
def new_machine(folder, hub, *more):
    """It has the wheel's list, whose downloads stop before the first weights."""
    listed = [m | {"source": f"a/{m['name']}"} for m in PACKAGED if m["kind"] != "entailment"]
    (folder / "models.json").write_text(json.dumps(listed))
    env = {"HF_ENDPOINT": hub.url, "no_proxy": "*", "XDG_DATA_HOME": str(folder / "home")}
    args = ["--models", folder, *more]
    hub.weights_given.clear()
    with Shoald(folder / "data", roles=ALL_ROLES, args=args, env=env) as server:
        try:
            until(lambda: models(server), [server])
            yield server
        finally:
            hub.weights_given.set()


def models(server):
    return {model["name"]: model for model in server.ok("GET", "/v1/status")["models"]}


def fetched_in_the_end(server, hub):
    hub.weights_given.set()
    until(lambda: not any("fetch" in model for model in models(server).values()), [server])
    return list(dict.fromkeys(path.split("/")[2] for _, path, _ in hub.asked if "resolve" in path))


def store(server, *texts):
    server.ok("PUT", NOTES, {})
    documents = [{"id": str(i), "text": text} for i, text in enumerate(texts)]
    server.ok("PUT", NOTES + "/documents", {"documents": documents, "defer": True})


def search(server, text, arguments=""):
    return server.call("POST", f"{NOTES}/search{arguments}", {"text": text, "rerank": True})


def test_a_machine_that_can_fetch_nothing_finds_words_for_a_partial_search(tmp_path):
    with Hub({}) as hub, new_machine(tmp_path, hub) as server:
        store(server, "The harbour opens at six.", "Bread needs flour.")
        status, reply = search(server, "harbour")
        assert (status, reply["status"]["cause"]) == (503, "model_missing")
        _, reply = search(server, "harbour", "?partial=true")
        assert [p["document"] for p in reply["result"]["passages"]] == ["0"]
        assert "by words alone" in reply["warning"]
        assert server.ok("GET", NOTES + "/embedder")["embedder"] == DOCUMENTS


def test_models_are_prefetched_as_a_question_needs_them(tmp_path):
    with Hub(tiny_models()) as hub, new_machine(tmp_path, hub, "--prefetch", "all") as server:
        order = [DOCUMENTS, RERANKER, MULTILINGUAL, READER, SMALL, FAST]
        assert fetched_in_the_end(server, hub) == order


def test_the_large_embedder_is_not_fetched_unless_a_collection_gets_it(tmp_path):
    with Hub(tiny_models()) as hub, new_machine(tmp_path, hub) as server:
        server.ok("PUT", NOTES, {"embedder": "fast"})
        assert not hub.asked
        document = {"id": "a", "text": "The harbour opens at six."}
        server.ok("PUT", NOTES + "/documents", {"documents": [document], "defer": True})
        until(lambda: "fetch" in models(server)[FAST], [server])
        assert fetched_in_the_end(server, hub) == [FAST]


def test_another_language_gets_its_own_reranker(tmp_path):
    with Hub(tiny_models()) as hub, new_machine(tmp_path, hub) as server:
        hub.weights_given.set()
        del hub.files[f"a/{DOCUMENTS}"]  # A tiny one would not have the known fingerprint.
        store(server, "Le port est ouvert à six heures.", "Le port est fermé pour les fêtes.")
        _, reply = search(server, "Quand est-ce que le port est ouvert ?", "?partial=true")
        assert reply["result"]["reranked"]
        assert RERANKER not in str(hub.asked) and MULTILINGUAL in str(hub.asked)


def niceness_of_embedding(server):
    for child in server.children():
        for thread in Path(f"/proc/{child}/task").iterdir():
            with contextlib.suppress(OSError):  # Threads come and go.
                if (thread / "comm").read_text().startswith("embed"):
                    yield os.getpriority(os.PRIO_PROCESS, int(thread.name))


def test_a_backlog_is_embedded_at_a_low_priority(tmp_path):
    args = ["--models", link_models(tmp_path / "models", ["embedder"])]
    lower = min(19, os.nice(0) + 1)
    with Shoald(tmp_path / "data", roles=ALL_ROLES, args=args) as server:
        store(server, *(f"Crate {i} went to the shed with barley. " * 15 for i in range(300)))
        until(lambda: any(nice >= lower for nice in niceness_of_embedding(server)), [server])
        assert os.nice(0) in niceness_of_embedding(server)


@pytest.mark.skipif(not MODELS.is_dir(), reason="no models")
def test_the_wheel_lists_its_models_as_they_are_once_fetched():
    fetched = {model["name"]: model for model in json.loads((MODELS / "models.json").read_text())}
    for model in PACKAGED:
        for member in ("kind", "dims", "context"):
            assert model[member] == fetched[model["name"]][member], (model["name"], member)
