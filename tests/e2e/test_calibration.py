"""A directory of models may bring the numbers that were fitted to them."""

import json
import subprocess
from pathlib import Path

import pytest
from shoald import ALL_ROLES, Shoald

DEFAULTS = Path(__file__).resolve().parents[2] / "deps/calibration.json"
MINILM = "all-minilm-l6-v2"


def with_values(folder, values):
    server = Shoald(folder / "data", roles=ALL_ROLES, kinds=["embedder"])
    (folder / "data.models/calibration.json").write_text(json.dumps(values))
    return server


@pytest.mark.parametrize(("least", "abstains"), [(0.01, False), (1, True)])
def test_the_file_beside_the_models_decides_when_to_abstain(tmp_path, least, abstains):
    with with_values(tmp_path, {"fitted.answer_min": least}) as server:
        server.wait_models()
        server.ok("PUT", "/v1/collections/c", {})
        document = {"id": "harbour", "text": "The harbour opens at six in the morning."}
        server.ok("PUT", "/v1/collections/c/documents", {"documents": [document]})
        question = {"question": "When does the harbour open?"}
        assert server.ok("POST", "/v1/collections/c/ask", question)["abstained"] is abstains


def signals(folder, values):
    """Returns the signals of one search under MiniLM."""
    folder.mkdir()
    with with_values(folder, values) as server:
        server.wait_models()
        server.ok("PUT", "/v1/collections/c", {"embedder": MINILM})
        texts = {"harbour": "The harbour opens at six.", "bakery": "Bread is sold all day."}
        documents = [{"id": name, "text": text} for name, text in texts.items()]
        server.ok("PUT", "/v1/collections/c/documents", {"documents": documents})
        body = {"text": "When does the harbour open?", "explain": True}
        return server.ok("POST", "/v1/collections/c/search", body)["passages"][0]["signals"]


def test_each_embedder_has_its_weights(tmp_path):
    weight = json.loads(DEFAULTS.read_text())[f"embedders.{MINILM}.words_weight"]
    plain = signals(tmp_path / "plain", {"embedder.words_weight": 50})
    doubled = signals(tmp_path / "doubled", {f"embedders.{MINILM}.words_weight": 2 * weight})
    own = signals(tmp_path / "own", {"embedder.name": MINILM, "embedder.words_weight": weight / 2})
    assert plain["words"] > 0
    assert doubled["words"] == pytest.approx(2 * plain["words"])
    assert own["words"] == pytest.approx(plain["words"] / 2)


@pytest.mark.parametrize(
    ("values", "cause"),
    [
        ({"answer_min": 1}, 'has no value "answer_min"'),
        ({"weights.yes_no.bias": 1}, 'has no value "weights.yes_no.bias"'),
        ({"weights.full.bias": "high"}, '"weights.full.bias" must be a number'),
        ({"fitted.answer_min": 55}, "from 0.01 to 1"),
        ({"english_reranker": 1}, "must be the name of a model"),
        ([], "must hold an object"),
    ],
)
def test_a_wrong_file_is_refused_with_its_cause(tmp_path, values, cause):
    server = with_values(tmp_path, values)
    done = subprocess.run(
        server.command, env=server.env, capture_output=True, text=True, timeout=60, check=False
    )
    assert done.returncode != 0
    assert "calibration.json" in done.stderr
    assert cause in done.stderr.replace("\\", "")
