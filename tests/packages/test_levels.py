"""The portable build has ggml's CPU backend once for each level of instructions, and chooses at
start. Each copy that this machine can run embeds as the lowest does."""

import pathlib
import subprocess

import pytest
from shoald import ALL_ROLES, Shoald

ROOT = pathlib.Path(__file__).parents[2]
TEXTS = ["The lighthouse keeper of Skerry Point keeps three goats.", "Bake it at 210 degrees."]


@pytest.fixture(scope="module")
def portable() -> pathlib.Path:
    subprocess.run(["make", "portable"], cwd=ROOT, check=True)
    subprocess.run(["deps/models.sh", "build", "build/portable/bin/shoal"], cwd=ROOT, check=True)
    return ROOT / "build/portable"


def embed(portable: pathlib.Path, data: pathlib.Path, level: str) -> list[list[float]]:
    server = Shoald(data, roles=ALL_ROLES, env={"SHOAL_CPU": level})
    server.command[0] = str(portable / "bin/shoald")
    with server:
        model = server.wait_models()["embedder"]
        answer = server.ok("POST", "/v1/embeddings", {"model": model, "input": TEXTS})
    return [entry["embedding"] for entry in answer["data"]]


def test_each_level_embeds_alike(portable: pathlib.Path, tmp_path: pathlib.Path,
                                 monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("shoald.MODELS", portable / "models")
    # A name that is no level, or one that this CPU lacks, gives the lowest.
    lowest = embed(portable, tmp_path / "v2", "v2")
    for level in ("v3", "v3_vnni", "v4"):
        for ours, theirs in zip(embed(portable, tmp_path / level, level), lowest, strict=True):
            cosine = sum(a * b for a, b in zip(ours, theirs, strict=True))
            assert cosine > 0.999, level
