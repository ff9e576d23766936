"""Ports and clients on machines with IPv4 alone, IPv6 alone and both. Each check runs this file
again in namespaces of its own, with its own addresses and /etc/hosts."""

import shutil
import socket
import ssl
import subprocess
import sys
import uuid
from pathlib import Path

import pytest
from needs import need_program
from shoald import BIN, Shoald, scaled, until
from test_limits_store import Redis

UNSHARE = ["unshare", "--net", "--mount"]
TLS = Path(__file__).parents[1] / "tls"
NETWORKS = {"v4": ["192.0.2.7/24"], "v6": ["2001:db8::7/64 nodad"]}
NETWORKS["both"] = NETWORKS["v4"] + NETWORKS["v6"]
LOOPBACK = ["127.0.0.1", "::1"]


def reached_at(address: str) -> list[str]:
    found = []
    for host in [*LOOPBACK, "127.0.0.2"]:
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as s:
            if s.connect_ex((host, int(address.rpartition(":")[2]))) == 0:
                found.append(host)
    return found


def ask_status(host: str, nng: str, query: str = "") -> None:
    url = f"shoal://{host}:{nng.rpartition(':')[2]}{query}"
    subprocess.run([BIN / "shoal", "--url", url, "status"], check=True, stdout=subprocess.DEVNULL)


def check_exact_limit(server):
    """None until the store has answered. Each try has a budget of its own."""
    body = {"key": uuid.uuid4().hex, "limits": "r=requests:2/h,exact"}
    status, reply = server.call("POST", "/v1/limits/check", body)
    assert status in (200, 503), reply
    return reply["result"] if status == 200 else None


def check(folder: Path, network: str) -> None:
    hosts = "127.0.0.1 localhost\n::1 localhost\n127.0.0.1 localhost\n"
    # The first two are silent, and are not this machine's.
    hosts += "".join(f"{a} far\n" for a in ("192.0.2.9", "2001:db8::9", "192.0.2.7", "2001:db8::7"))
    hosts += "127.0.0.2 mixed\n192.0.2.7 mixed\n2001:db8::7 mixed\n"
    (folder / "hosts").write_text(hosts)
    subprocess.run(["mount", "--bind", folder / "hosts", "/etc/hosts"], check=True)
    lines = ["link set lo up", "link add name v0 type veth peer name v1", "link set v0 up",
             "link set v1 up", *(f"address add dev v0 {a}" for a in NETWORKS[network])]
    subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)
    for i, (host, name, expected) in enumerate([
        ("127.0.0.1", "localhost", ["127.0.0.1"]),
        ("[::1]", "localhost", ["::1"]),
        ("localhost", "[::1]", LOOPBACK),
        ("0.0.0.0", "localhost", ["127.0.0.1", "127.0.0.2"]),
        ("far", "far", []),
        ("mixed", "127.0.0.2", ["127.0.0.2"]),
    ]):
        with Shoald(folder / f"data{i}", http=f"{host}:0", nng=f"tcp://{host}:0") as server:
            assert reached_at(server.http) == reached_at(server.nng) == expected, host
            assert host != "mixed" or not server.http.startswith("127."), "it counts as local"
            ask_status(name, server.nng)
    ca, cert, key = TLS / "ca.pem", TLS / "node.pem", TLS / "node.key"
    for i, host in enumerate(["127.0.0.1", "[::1]"]):
        with Shoald(folder / f"tls{i}", nng=f"tcp://{host}:0",
                    tls=ssl.create_default_context(cafile=ca),
                    args=["--tls-cert", cert, "--tls-key", key, "--tls-ca", ca]) as server:
            ask_status("localhost", server.nng, f"?ca={ca}&cert={cert}&key={key}")
    redis = Redis(folder)
    store = ["--limits-store", redis.url.replace("127.0.0.1", "localhost")]
    for i, host in enumerate(LOOPBACK):
        redis.start(host)
        try:
            with Shoald(folder / f"limits{i}", args=store) as server:
                assert until(lambda: check_exact_limit(server), [server])["allowed"]
            assert "kept by a Redis server" in (folder / f"limits{i}.log").read_text(), host
        finally:
            redis.stop()


@pytest.mark.parametrize("network", NETWORKS)
def test_a_name_stands_for_all_its_addresses_and_a_number_for_one(tmp_path: Path,
                                                                  network: str) -> None:
    if shutil.which("ip") is None or subprocess.run([*UNSHARE, "true"], check=False).returncode:
        pytest.skip("this needs iproute2, and the right to make namespaces")
    need_program("redis-server", "redis-check-rdb")
    subprocess.run([*UNSHARE, sys.executable, __file__, tmp_path, network], check=True,
                   timeout=scaled(300))


if __name__ == "__main__":
    check(Path(sys.argv[1]), sys.argv[2])
