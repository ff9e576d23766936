"""A worker takes a model that it lacks from its peers.
tests/models/workers/test_model_transfer.c has the failures."""

import json

import pytest
from shoald import MODELS, Shoald, until


def test_a_worker_copies_a_missing_model_from_the_worker_of_another_gateway(tmp_path):
    if not MODELS.is_dir():
        pytest.skip(f"no models in {MODELS}")
    model = next(m for m in json.loads((MODELS / "models.json").read_text())
                 if m["kind"] == "embedder")
    wanted = tmp_path / "wanted"
    wanted.mkdir()
    (wanted / "models.json").write_text(json.dumps(
        [{key: model[key] for key in ("name", "kind", "dims", "source")}]))
    with Shoald(tmp_path / "a", name="a", roles="gateway,node,catalog,generator",
                kinds=["embedder"]) as a, \
            Shoald(tmp_path / "b", name="b", roles="gateway", join=a.nng) as b:
        until(lambda: b.ok("GET", "/v1/status")["models"], [a, b])
        with Shoald(tmp_path / "w", roles="generator", join=b.nng, http="off",
                    args=["--models", wanted],
                    env={"XDG_DATA_HOME": str(tmp_path / "home"), "HF_HUB_OFFLINE": "1"}) as w:
            until(lambda: w.times_logged("model loaded"), [w])
            assert w.times_logged("model copied") == 1
    copy, = json.loads((tmp_path / "home/shoal/models/models.json").read_text())
    assert (copy["name"], copy["sha256"]) == (model["name"], model["sha256"])
