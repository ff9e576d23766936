"""The workers of the compose file and of the K3s manifest as plain processes, with loopback in the
place of their hosts, and the script that scales them with a program in the place of docker."""

import concurrent.futures
import os
import pathlib
import re
import signal
import socket
import subprocess

import pytest
import yaml
from shoald import BIN, Shoald, link_models, until

PACKAGING = pathlib.Path(__file__).parents[3] / "packaging"
SERVICE = yaml.safe_load((PACKAGING / "container/compose.yaml").read_text())["services"]["worker"]
_, PODS, SCALER = yaml.safe_load_all((PACKAGING / "k3s/workers.yaml").read_text())
WORKERS = {
    "compose": ([word.replace("$$", "$") for word in SERVICE["entrypoint"]],
                SERVICE["environment"]),
    "k3s": (["shoald"], {v["name"]: v.get("value")
                         for v in PODS["spec"]["template"]["spec"]["containers"][0]["env"]}),
}


def test_the_query_has_the_namespace_that_is_scraped():
    job, = yaml.safe_load((PACKAGING / "k3s/prometheus.yaml").read_text())["scrape_configs"]
    namespace, = job["kubernetes_sd_configs"][0]["namespaces"]["names"]
    trigger = SCALER["spec"]["triggers"][0]["metadata"]
    selectors = re.findall(r"shoal_\w+({.*?})?", trigger["query"])
    assert selectors == [f'{{namespace="{namespace}"}}'] * 2
    assert "namespace" in [rule.get("target_label") for rule in job["relabel_configs"]]
    assert job["authorization"]["credentials_file"].endswith("/shoal/api-key")
    assert trigger["ignoreNullValues"] == "false"


def test_the_pods_are_spread_limited_and_evicted_one_at_a_time():
    kinds = {one["kind"]: one["spec"]
             for one in yaml.safe_load_all((PACKAGING / "k3s/shoal.yaml").read_text())}
    pod = kinds["StatefulSet"]["template"]
    own = {"matchLabels": pod["metadata"]["labels"]}
    assert kinds["PodDisruptionBudget"] == {"maxUnavailable": 1, "selector": own}
    (strength, (rule,)), = pod["spec"]["affinity"]["podAntiAffinity"].items()
    assert strength.startswith("preferred") and rule["podAffinityTerm"]["labelSelector"] == own
    for template in (pod, PODS["spec"]["template"]):
        assert set(template["spec"]["containers"][0]["resources"]["limits"]) == {"cpu", "memory"}


def start_worker(kind, folder, gateway):
    with socket.create_server(("127.0.0.1", 0)) as free:
        own = f"tcp://localhost:{free.getsockname()[1]}"

    def here(text):
        text = text.replace("/tls/", f"{folder}/").replace("$(POD_NAME)", "$HOSTNAME")
        text = re.sub(r"tcp://\$HOSTNAME[\w.-]+:6334", own, text)
        return re.sub(r"tcp://[\w.-]+:6334", gateway, text)

    command, variables = WORKERS[kind]
    return subprocess.Popen([here(word) for word in command], env={
        **os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "HOSTNAME": "worker",
        "SHOALD_NNG": own, "SHOALD_MODELS": str(link_models(folder / "models", ["embedder"])),
        **{name: here(value) for name, value in variables.items() if value}})


@pytest.mark.parametrize("kind", WORKERS)
def test_a_waiting_request_brings_a_worker(tmp_path, kind):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=shoal", "-addext",
                    "subjectAltName=DNS:localhost", "-keyout", "tls.key", "-out", "tls.crt"],
                   cwd=tmp_path, capture_output=True, check=True)
    orders, docker = tmp_path / "orders", tmp_path / "docker"
    orders.touch()
    docker.write_text(f'#!/bin/sh\necho "$@" >>{orders}\n')
    docker.chmod(0o755)
    tls = ["--tls-cert", tmp_path / "tls.crt", "--tls-key", tmp_path / "tls.key", "--tls-ca",
           tmp_path / "tls.crt"]

    def has_ordered(*counts):
        return lambda: tuple(map(int, re.findall(r"worker=(\d+)", orders.read_text()))) == counts

    with Shoald(tmp_path / "a", http="http://127.0.0.1:0", args=[*tls, "--worker-wait", "60s"]
                ) as server, concurrent.futures.ThreadPoolExecutor(1) as pool:
        scaler = subprocess.Popen([PACKAGING / "container/scale_workers.sh"], env={
            **os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}", "COOLDOWN_S": "0",
            "URL": f"http://{server.http}", "EVERY_S": "0.2"}, start_new_session=True)
        worker = None
        try:
            until(has_ordered(0), [server])
            asked = pool.submit(server.ok, "POST", "/v1/embeddings", {"input": "a shoal"})
            until(has_ordered(0, 1), [server])
            metrics = server.ok("GET", "/metrics")
            query = SCALER["spec"]["triggers"][0]["metadata"]["query"]
            assert sum(float(re.search(rf"^{name} (.*)", metrics, re.MULTILINE)[1])
                       for name in re.findall(r"shoal_\w+", query)) == 1
            worker = start_worker(kind, tmp_path, f"tcp://localhost:{server.nng.rsplit(':', 1)[1]}")
            assert len(asked.result()["data"]) == 1
            until(has_ordered(0, 1, 0), [server])
        finally:
            os.killpg(scaler.pid, signal.SIGTERM)
            scaler.wait()
            if worker:
                worker.terminate()
                worker.wait()
