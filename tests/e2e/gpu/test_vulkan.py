"""A build with Vulkan, on Mesa's software device, against its own results on the CPU.
scripts/test_gpu.sh runs it. The device shows that the results are right, and nothing of speed.

The embedder is the default one. The language model is made up, since the device would take minutes
for a few tokens of the default one."""

import glob
import json
import math
import struct
import subprocess

import pytest
from hub import tiny_llama
from shoald import ALL_ROLES, BIN, MODELS, Shoald, scaled, until

SOFTWARE = {
    # The loader of Vulkan sees this driver alone, also on a machine that has a GPU.
    "VK_ICD_FILENAMES": ":".join(glob.glob("/usr/share/vulkan/icd.d/lvp_icd*.json")),
    "GALLIVM_PERF": "nopt",  # It compiles the shaders sooner.
}
ASKED_FOR = {**SOFTWARE, "GGML_VK_VISIBLE_DEVICES": "0"}
TEXTS = ["Where are the logs?", "The command du reports how much of the disk a directory takes."]
PROMPTS = ["What is the capital of France?", "How much does a whale weigh?"]
TOKENS = 6
LOGPROB_WITHIN = 0.05
WAIT_S = 600


def lively_llama():
    """Its norms have weights of 1, so that what it predicts depends on the prompt."""
    files = tiny_llama(dim=128, heads=2, key_heads=1, inner=256)
    weights = bytearray(files["model.safetensors"])
    body = 8 + struct.unpack_from("<Q", weights)[0]
    for name, tensor in json.loads(weights[8:body]).items():
        if name.endswith("norm.weight"):
            begin, end = (body + offset for offset in tensor["data_offsets"])
            weights[begin:end] = struct.pack("<f", 1) * tensor["shape"][0]
    return {**files, "model.safetensors": weights}


@pytest.fixture(scope="module")
def models(tmp_path_factory):
    """Returns the options for the default embedder and reranker, and the made-up language model."""
    folder, source = tmp_path_factory.mktemp("models"), tmp_path_factory.mktemp("lively")
    kept = [model for model in json.loads((MODELS / "models.json").read_text())
            if model["kind"] in ("embedder", "reranker")]
    for model in kept:
        (folder / model["file"]).symlink_to(MODELS / model["file"])
    (folder / "models.json").write_text(json.dumps(kept))
    for name, content in lively_llama().items():
        (source / name).write_bytes(content)
    subprocess.run([BIN / "shoal", "--models", folder, "model", "pull", source], check=True)
    return ["--models", folder]


def post(server, path, body):
    status, answer = server.call("POST", path, body, timeout=scaled(WAIT_S))
    assert status == 200, answer
    return answer


def devices(server):
    """Returns the device of each kind of model, when all three are in memory."""
    def loaded():
        found = server.ok("GET", "/v1/status")["models"]
        return len(found) == 3 and {model["kind"]: model.get("device") for model in found}

    return until(loaded, [server], WAIT_S)


def results(server):
    """Returns the vectors of the texts, and for each prompt its answer's tokens with logprobs."""
    devices(server)
    vectors = [d["embedding"] for d in post(server, "/v1/embeddings", {"input": TEXTS})["data"]]
    answers = [post(server, "/v1/chat/completions", {
        "messages": [{"role": "user", "content": prompt}], "temperature": 0, "max_tokens": TOKENS,
        "logprobs": True})["choices"][0]["logprobs"]["content"] for prompt in PROMPTS]
    return vectors, answers


def difference(ours, theirs):
    return max(abs(a["logprob"] - b["logprob"]) for a, b in zip(ours, theirs, strict=True))


def test_the_device_computes_what_the_cpu_does(tmp_path, models):
    with Shoald(tmp_path / "cpu", roles=ALL_ROLES, env=ASKED_FOR,
                args=[*models, "--gpu", "off"]) as server:
        cpu_vectors, cpu_answers = results(server)
        assert not any(devices(server).values())
    with Shoald(tmp_path / "gpu", roles=ALL_ROLES, env=ASKED_FOR, args=models) as server:
        vectors, answers = results(server)
        where = devices(server)
        status = subprocess.run([BIN / "shoal", "--url", server.nng.replace("tcp", "shoal"),
                                 "status"], capture_output=True, text=True, check=True).stdout
    cosines = [math.fsum(a * b for a, b in zip(ours, theirs, strict=True))
               for ours, theirs in zip(vectors, cpu_vectors, strict=True)]
    differences = list(map(difference, answers, cpu_answers))
    print(f"{status}cosines {cosines}; logprobs differ by {differences}, and between the prompts "
          f"by {difference(*cpu_answers)}")
    assert where["generator"].startswith("Vulkan0 (llvmpipe"), where
    assert where["embedder"] == where["generator"] and where["reranker"] is None
    assert f"generator, on {where['generator']}" in status
    assert min(cosines) >= 0.995
    for ours, theirs in zip(answers, cpu_answers, strict=True):
        assert [token["bytes"] for token in ours] == [token["bytes"] for token in theirs]
    assert max(differences) < LOGPROB_WITHIN < difference(*cpu_answers)


@pytest.mark.parametrize("env", [SOFTWARE, {"VK_ICD_FILENAMES": "/dev/null"}],
                         ids=["software_not_asked_for", "no_driver"])
def test_without_a_gpu_the_cpu_computes(tmp_path, models, env):
    with Shoald(tmp_path / "data", roles=ALL_ROLES, env=env, args=models) as server:
        assert not any(devices(server).values())
        assert len(post(server, "/v1/embeddings", {"input": TEXTS[0]})["data"]) == 1
        assert server.times_logged("no GPU found") == 1


def test_a_device_that_is_not_there_is_refused_with_those_that_are(tmp_path, models):
    with Shoald(tmp_path / "data", roles=ALL_ROLES, env=ASKED_FOR,
                args=[*models, "--gpu", "Vulkan0,Vulkan7"]) as server:
        until(lambda: server.times_logged("found: Vulkan0 (llvmpipe"), [server])
        assert server.times_logged("Vulkan7") and not server.ok("GET", "/v1/status")["models"]
