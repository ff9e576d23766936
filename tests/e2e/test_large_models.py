"""A language model that fits into no worker's memory is split by layers over several.
tests/slm/test_split.c compares split models with whole ones."""

import contextlib
import json
import pathlib

import pytest
from shoald import MODELS, Shoald, rounds, until

SECRET = ["--cluster-secret", "the secret of this test's cluster"]
CERTIFICATES = pathlib.Path(__file__).resolve().parents[1] / "tls/zones"
SMALL = ["--model-memory", "380MB", "--model-context", "256"]
CHAT = {"messages": [{"role": "user", "content": "Name the capital of France."}],
        "max_tokens": 7, "temperature": 0}

pytestmark = pytest.mark.skipif(not MODELS.is_dir(), reason="no models")


def worker(folder, gateway, name, *args, kinds=None, nng="tcp://127.0.0.1:0"):
    join = gateway.nng.replace("0.0.0.0", "127.0.0.1")
    return Shoald(folder / name, roles="generator", join=join, name=name, http="off",
                  nng=nng, kinds=kinds, args=[*SMALL, *args, *([] if kinds else ["--models=off"])],
                  env={"XDG_DATA_HOME": str(folder / f"{name}.home")})


def start(running, *workers):
    for w in workers:
        running.enter_context(w)
        until(lambda w=w: w.times_logged("generator registered"), [w])


def chat(gateway):
    status, reply = gateway.call("POST", "/v1/chat/completions", CHAT)
    return status, reply["choices"][0]["message"]["content"] if status == 200 else json.dumps(reply)


def troubles(gateway):
    workers = gateway.ok("GET", "/v1/fleet")["workers"]
    return "".join(model.get("trouble", "") for w in workers for model in w["models"])


def listening_ports(server):
    process = pathlib.Path(f"/proc/{server.process.pid}")
    sockets = set()
    for fd in (process / "fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            sockets.add(str(fd.readlink()))
    rows = [line.split() for table in (process / "net").glob("tcp*")
            for line in table.read_text().splitlines()[1:]]
    return {int(row[1].rsplit(":", 1)[1], 16) for row in rows
            if row[3] == "0A" and f"socket:[{row[9]}]" in sockets}


def by_option(zone):
    return [*SECRET, "--zone", zone]


def by_certificate(zone):
    return [*SECRET, "--tls-ca", CERTIFICATES / "ca.pem", "--tls-key", CERTIFICATES / f"{zone}.key",
            "--tls-cert", CERTIFICATES / f"{zone}.pem"]


@pytest.mark.parametrize("zone", rounds([by_option], [by_option, by_certificate]))
def test_a_split_model_answers_and_outlives_a_part(tmp_path, zone):
    with contextlib.ExitStack() as running:
        home = zone("home")
        gateway = running.enter_context(Shoald(tmp_path / "g", args=home,
                                               http="http://127.0.0.1:0"))
        head = worker(tmp_path, gateway, "head", *home, kinds=["generator"])
        direct = worker(tmp_path, gateway, "direct", *home)
        relayed = worker(tmp_path, gateway, "relayed", *home, nng=f"ipc://{tmp_path}/s")
        abroad = worker(tmp_path, gateway, "abroad", *zone("cloud"), "--model-memory=1GB")
        start(running, direct, abroad, head)
        status, text = chat(gateway)
        assert status == 200 and "Paris" in text, text

        def used():
            listed = gateway.call("GET", "/v1/fleet")[1]["result"]["workers"]
            return {w["name"]: (w["used_bytes"], w["memory_bytes"]) for w in listed}

        until(lambda: all(0 < used()[name][0] <= used()[name][1] for name in ("head", "direct")),
              [gateway, head, direct])
        for w in (head, direct):
            assert listening_ports(w) == {int(w.nng.rsplit(":", 1)[1])}

        direct.kill()
        status, error = chat(gateway)
        assert status == 503 and ("lost its layers on worker direct" in error
                                  or "of its 32 layers" in error), error
        until(lambda: chat(gateway) and "of its 32 layers" in troubles(gateway), [head])
        start(running, relayed)
        assert until(lambda: (found := chat(gateway))[0] == 200 and found[1], [head]) == text
        until(lambda: not troubles(gateway), [head])
        assert not listening_ports(relayed)
        assert not abroad.times_logged("memory lent")


@pytest.mark.parametrize(("secret", "address"), [([], "127.0.0.1"), (SECRET, "0.0.0.0")])
def test_layers_travel_only_over_authenticated_links(tmp_path, secret, address):
    """Without a secret the head refuses. With one, a gateway that is open without TLS does."""
    with contextlib.ExitStack() as running:
        gateway = running.enter_context(Shoald(tmp_path / "g", args=secret,
                                               nng=f"tcp://{address}:0"))
        part = worker(tmp_path, gateway, "part", *secret, nng=f"ipc://{tmp_path}/s")
        start(running, part, worker(tmp_path, gateway, "head", *secret, kinds=["generator"]))
        status, error = chat(gateway)
        assert status == 503 and "only over authenticated links" in error, error
        assert not part.times_logged("memory lent")
