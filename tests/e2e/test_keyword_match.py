"""The scores and the overlap of a question's words, as the postings of the shards give them."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from provider import Provider, whole
from shoald import Shoald, acting, processes, until

TEXTS = {
    "typed": "We bake the loaf in a hot oven.",
    "form": "Baking the loaf takes a hot oven.",
    "none": "We keep the loaf in a hot oven.",
    "port": "The harbour stays open at night.",
    "call": "Call parseConfig before all else.",
    "part": "Keep the config before all else.",
    **{f"note{n}": f"Note {n} has a loaf{' and more' * n}." for n in range(12)},
}


class FlatEmbedder(Provider):
    """All texts get one vector, so the words alone decide."""

    def embeddings(self, body: dict[str, Any]) -> Any:
        data = [{"index": i, "embedding": [1, 0]} for i in range(len(body["input"]))]
        return whole(200, {"data": data})


def store(server: Shoald, name: str, texts: dict[str, str], **more: Any) -> None:
    documents = [{"id": f"d{n}", "title": "Notes", "text": t} for n, t in enumerate(texts.values())]
    server.ok("PUT", f"/v1/collections/{name}/documents", {"documents": documents}, **more)


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shoald]:
    with FlatEmbedder(["embed"]) as provider:
        option = ("--provider", f"{provider.url},embedder=embed")
        with processes(tmp_path_factory.mktemp("keywords"), 2, *option) as nodes:
            first = nodes[0]
            until(lambda: first.ok("GET", "/v1/status")["models"], nodes)
            for name, shards in ("one", 1), ("spread", 4):
                settings = {"embedder": "embed", "shard_number": shards, "replication_factor": 1}
                first.ok("PUT", f"/v1/collections/{name}", settings)
                store(first, name, TEXTS)
            yield first


def words(server: Shoald, text: str, name: str = "spread", **more: Any) -> dict[str, float]:
    """Returns the signal of the words for each of TEXTS."""
    body = {"text": text, "limit": 64, "explain": True, "rerank": False}
    found = server.ok("POST", f"/v1/collections/{name}/search", body, **more)["passages"]
    signals = {passage["text"]: passage["signals"]["words"] for passage in found}
    return {key: signals[own] for key, own in TEXTS.items()}


def test_another_form_of_a_word_counts_nearly_as_much(server: Shoald) -> None:
    """The letters of "bake" and "baking" are not alike, so BM25 alone would give under a third."""
    found = words(server, "bake")
    assert found["typed"] > found["form"] > 0.6 * found["typed"]
    assert found["none"] == 0


def test_a_misspelt_word_counts(server: Shoald) -> None:
    found = words(server, "habrour")
    assert found["port"] > 0 == found["none"]


def test_a_part_of_an_identifier_is_no_form_of_it(server: Shoald) -> None:
    assert words(server, "config")["call"] > 0.6 * words(server, "config")["part"]
    assert words(server, "parseConfig")["part"] < 0.3 * words(server, "parseConfig")["call"]


@pytest.mark.parametrize("text", ["bake a loaf", "hot ovens at the habrour", "note 7 more"])
def test_the_shards_make_no_difference(server: Shoald, text: str) -> None:
    assert words(server, text) == pytest.approx(words(server, text, "one"))


def test_the_words_of_another_tenant_make_no_difference(tmp_path: Path) -> None:
    key = "a-key-for-this-test-of-words"
    ada, ben = ({"api-key": acting(key, tenant=name)} for name in ("ada", "ben"))
    with FlatEmbedder(["embed"]) as provider:
        args = ["--provider", f"{provider.url},embedder=embed", "--api-key", key]
        with Shoald(tmp_path / "data", args=args) as server:
            admin = {"api-key": key}
            until(lambda: server.ok("GET", "/v1/status", headers=admin)["models"], [server])
            server.ok("PUT", "/v1/collections/spread", {"embedder": "embed"}, headers=admin)
            store(server, "spread", TEXTS, headers=ada)
            before = words(server, "bake at the habrour", headers=ada)
            store(server, "spread", {"other": "We bake and bake at the habrour."}, headers=ben)
            assert words(server, "bake at the habrour", headers=ada) == before
            assert before["port"] > 0
