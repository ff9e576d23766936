"""A directory of models may bring the numbers that were fitted to them."""

import json
import subprocess

import pytest
from shoald import ALL_ROLES, Shoald


def with_values(folder, values):
    server = Shoald(folder / "data", roles=ALL_ROLES, kinds=["embedder"])
    (folder / "data.models/calibration.json").write_text(json.dumps(values))
    return server


@pytest.mark.parametrize(("least", "abstains"), [(0.01, False), (1, True)])
def test_the_file_beside_the_models_decides_when_to_abstain(tmp_path, least, abstains):
    retired = {"weights.list.items": 1, "summary.name_min": 0.5}  # Release 0.4.0 has these.
    retired |= {"short_answer.score_min": -2, "short_answer.entailed_min": 0.95,
                "ellipsis.likeness_sure": 0.8}
    with with_values(tmp_path, {"fitted.answer_min": least, **retired}) as server:
        server.wait_models()
        server.ok("PUT", "/v1/collections/c", {})
        document = {"id": "harbour", "text": "The harbour opens at six in the morning."}
        server.ok("PUT", "/v1/collections/c/documents", {"documents": [document]})
        question = {"question": "When does the harbour open?"}
        assert server.ok("POST", "/v1/collections/c/ask", question)["abstained"] is abstains


@pytest.mark.parametrize(
    ("values", "cause"),
    [
        ({"answer_min": 1}, 'has no value "answer_min"'),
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
