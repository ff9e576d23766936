"""The scheduler with real workers. tests/models/scheduling/ has its decisions."""

import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from shoald import BIN, MODELS, Shoald, until

pytestmark = pytest.mark.skipif(not MODELS.is_dir(), reason=f"no models in {MODELS}")


def default_model(kind):
    return next(m for m in json.loads((MODELS / "models.json").read_text()) if m["kind"] == kind)


def worker(folder, name, gateway, models, *args):
    """A worker with a store of its own, and with these of the default models."""
    listed = folder / f"{name}.models"
    listed.mkdir()
    (listed / "models.json").write_text(json.dumps(models))
    for file in {model["file"] for model in models}:
        (listed / file).symlink_to(MODELS.resolve() / file)
    return Shoald(folder / name, name=name, roles="generator", join=gateway.nng, http="off",
                  args=["--models", listed, *args], env={"XDG_DATA_HOME": str(folder / name)})


def fleet(gateway):
    return {w["name"]: w for w in gateway.ok("GET", "/v1/fleet")["workers"]}


def gauge(gateway, name):
    text = gateway.call("GET", "/metrics")[1]
    return next(float(line.split()[1]) for line in text.splitlines()
                if line.startswith(f"shoal_scheduler_requests_{name} "))


def test_a_request_waits_for_a_worker_and_for_the_copy_that_a_pin_needs(tmp_path):
    model = default_model("embedder")
    options = ["--worker-wait", "5m", "--pin", f"{model['name']}=small"]
    with Shoald(tmp_path / "a", name="a", args=options) as a, ThreadPoolExecutor(1) as client, \
            worker(tmp_path, "empty", a, [], "--labels", "rack=1,small", "--model-memory", "1GiB"):
        until(lambda: fleet(a), [a])
        assert a.call("POST", "/v1/embeddings", {"model": "misspelt", "input": "x"})[0] >= 400
        with worker(tmp_path, "full", a, [model]):
            until(lambda: "full" in fleet(a), [a])
            body = {"model": model["name"], "input": "x"}
            assert a.call("POST", "/v1/embeddings", body)[0] == 200
            workers = fleet(a)
        assert [m["name"] for m in workers["empty"]["models"]] == [model["name"]]
        assert workers["full"]["models"] == []
        with Shoald(tmp_path / "b", name="b", roles="gateway", join=a.nng) as b:
            seen = until(lambda: fleet(b).get("empty"), [a, b])
            assert (seen["gateway"], seen["memory_bytes"]) == ("a", 1 << 30)
            shown = subprocess.run([BIN / "shoal", "--url", f"http://{b.http}", "model", "status"],
                                   capture_output=True, text=True, check=True).stdout
            assert "rack=1,small" in shown
            assert model["name"] in shown
        with Shoald(tmp_path / "c", args=options[:2]) as c:
            held = client.submit(c.call, "POST", "/v1/embeddings", body)
            until(lambda: gauge(c, "waiting") == 1, [c])
            with worker(tmp_path, "late", c, [model]):
                assert held.result()[0] == 200
            assert gauge(c, "waiting") + gauge(c, "running") == 0
            # The gateway still takes the worker that has just ended for alive.
            held = client.submit(c.call, "POST", "/v1/embeddings", body)
            until(lambda: held.done() or gauge(c, "waiting") == 1, [c])
            with worker(tmp_path, "next", c, [model]):
                assert held.result()[0] == 200


def test_each_request_waits_although_the_one_before_has_waited_in_vain(tmp_path):
    with Shoald(tmp_path / "a", args=["--worker-wait", "300ms"]) as a:
        for _ in range(3):
            begun = time.monotonic()
            assert a.call("POST", "/v1/embeddings", {"input": "x"})[0] == 503
            assert time.monotonic() - begun >= 0.3


def test_language_models_that_do_not_fit_together_take_turns(tmp_path):
    model = default_model("generator")
    memory = (MODELS / model["file"]).stat().st_size * 3 // 2
    with Shoald(tmp_path / "a") as a, ThreadPoolExecutor(2) as clients, \
            worker(tmp_path, "w", a, [{**model, "name": name} for name in ("one", "two")],
                   "--model-memory", memory) as w:
        until(lambda: fleet(a), [a, w])

        def chat(name):
            body = {"model": name, "messages": [{"role": "user", "content": "Hi"}], "max_tokens": 1}
            return a.call("POST", "/v1/chat/completions", body)[0]

        assert list(clients.map(chat, ["one", "two"])) == [200, 200]
        assert w.times_logged("model freed") == w.times_logged("model loaded") - 1 >= 1
