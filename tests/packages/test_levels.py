"""The build has ggml's CPU backend once for each level of instructions, and chooses at start. Each
copy that this machine can run embeds as the lowest does."""

import pathlib

import pytest
from shoald import ALL_ROLES, Shoald

TEXTS = ["The lighthouse keeper of Skerry Point keeps three goats.", "Bake it at 210 degrees."]


def embed(data: pathlib.Path, level: str) -> list[list[float]]:
    server = Shoald(data, roles=ALL_ROLES, env={"SHOAL_CPU": level}, kinds=["embedder"])
    with server:
        model = server.wait_models()["embedder"]
        answer = server.ok("POST", "/v1/embeddings", {"model": model, "input": TEXTS})
    return [entry["embedding"] for entry in answer["data"]]


@pytest.mark.usefixtures("build")
def test_each_level_embeds_alike(tmp_path: pathlib.Path) -> None:
    # A name that is no level, or one that this CPU lacks, gives the lowest.
    lowest = embed(tmp_path / "v2", "v2")
    for level in ("v3", "v3_vnni", "v4"):
        for ours, theirs in zip(embed(tmp_path / level, level), lowest, strict=True):
            cosine = sum(a * b for a, b in zip(ours, theirs, strict=True))
            assert cosine > 0.999, level
