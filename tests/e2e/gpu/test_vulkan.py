"""A build with Vulkan, on Mesa's software device, against its own results on the CPU.
scripts/test_gpu.sh runs it. The device shows that the results are right, and nothing of speed."""

import glob
import math
import subprocess

import pytest
from shoald import ALL_ROLES, BIN, Shoald, scaled, until

# The loader of Vulkan sees this driver alone, also on a machine that has a GPU.
SOFTWARE = {"VK_ICD_FILENAMES": ":".join(glob.glob("/usr/share/vulkan/icd.d/lvp_icd*.json"))}
ASKED_FOR = {**SOFTWARE, "GGML_VK_VISIBLE_DEVICES": "0"}
TEXTS = ["Where are the system logs kept?", "The command du reports the use of the disk. " * 4]
WAIT_S = 900


def loaded(server):
    """Returns the models by their kinds, when all four are in memory."""
    def all_kinds():
        models = {m["kind"]: m for m in reversed(server.ok("GET", "/v1/status")["models"])}
        return server.times_logged("model loaded") >= 4 and len(models) == 4 and models

    return until(all_kinds, [server], WAIT_S)


def post(server, path, body):
    status, answer = server.call("POST", path, body, timeout=scaled(WAIT_S))
    assert status == 200, answer
    return answer


def results(server):
    loaded(server)
    vectors = [d["embedding"] for d in post(server, "/v1/embeddings", {"input": TEXTS})["data"]]
    chat = post(server, "/v1/chat/completions", {
        "messages": [{"role": "system", "content": "Be brief."},
                     {"role": "user", "content": "What is the capital of France?"}],
        "temperature": 0, "max_tokens": 7, "logprobs": True})["choices"][0]
    return vectors, chat


def devices(server):
    return {kind: model.get("device") for kind, model in loaded(server).items()}


@pytest.fixture(scope="module")
def on_cpu(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("cpu") / "data", roles=ALL_ROLES, env=ASKED_FOR,
                args=["--gpu", "off"]) as server:
        found = results(server)
        assert not any(devices(server).values())
        return found


def test_the_device_computes_what_the_cpu_does(tmp_path, on_cpu):
    with Shoald(tmp_path / "data", roles=ALL_ROLES, env=ASKED_FOR) as server:
        vectors, chat = results(server)
        where = devices(server)
        status = subprocess.run([BIN / "shoal", "--url", server.nng.replace("tcp", "shoal"),
                                 "status"], capture_output=True, text=True, check=True).stdout
    assert where["generator"].startswith("Vulkan0 (llvmpipe"), where
    assert where["embedder"] == where["generator"]
    assert f"generator, on {where['generator']}" in status
    cosines = [math.fsum(a * b for a, b in zip(ours, theirs, strict=True))
               for ours, theirs in zip(vectors, on_cpu[0], strict=True)]
    differences = [abs(a["logprob"] - b["logprob"]) for a, b in
                   zip(chat["logprobs"]["content"], on_cpu[1]["logprobs"]["content"], strict=True)]
    print(f"cosines {cosines}; {chat['message']['content']!r}, logprobs within {max(differences)}")
    assert min(cosines) >= 0.995
    assert chat["message"] == on_cpu[1]["message"] and "Paris" in chat["message"]["content"]
    assert max(differences) < 0.1


@pytest.mark.parametrize("env", [SOFTWARE, {"VK_ICD_FILENAMES": "/dev/null"}],
                         ids=["software_not_asked_for", "no_driver"])
def test_without_a_gpu_the_cpu_computes(tmp_path, env):
    with Shoald(tmp_path / "data", roles=ALL_ROLES, env=env) as server:
        assert len(post(server, "/v1/embeddings", {"input": TEXTS[0]})["data"]) == 1
        assert not any(devices(server).values())
        assert server.times_logged("no GPU found") == 1


def test_a_device_that_is_not_there_is_refused_with_those_that_are(tmp_path):
    with Shoald(tmp_path / "data", roles=ALL_ROLES, env=ASKED_FOR,
                args=["--gpu", "Vulkan0,Vulkan7"]) as server:
        until(lambda: server.times_logged("found: Vulkan0 (llvmpipe"), [server])
        assert server.times_logged("Vulkan7") and not server.ok("GET", "/v1/status")["models"]
