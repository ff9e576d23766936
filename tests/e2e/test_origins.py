"""A port without a key is closed to the web pages of others. Which names are foreign is
in tests/server/front/test_http_origin.c."""

import subprocess

import pytest
from shoald import Shoald, scaled

PAGE = {"Origin": "https://other.example"}
REBOUND = {"Host": "other.example:6333"}
PREFLIGHT = {"Access-Control-Request-Method": "DELETE"}


def ask(server, method, headers):
    """The status, and whether a page may read the answer."""
    fields = {}
    status, _ = server.call(method, "/collections", headers=headers, fields=fields)
    return status, "Access-Control-Allow-Origin" in fields


@pytest.mark.parametrize("given", [[], ["--cors=false"], ["--cors", "false"]])
def test_a_foreign_page_neither_reads_nor_deletes(tmp_path, given):
    with Shoald(tmp_path / "data", args=given) as server:
        server.ok("PUT", "/collections/notes", {"vectors": {"size": 1, "distance": "Dot"}})
        server.ok("PUT", "/collections/notes/points?wait=true",
                  {"points": [{"id": 1, "vector": [1]}]})
        for foreign in (PAGE, REBOUND, {"Origin": "null"}):
            assert ask(server, "GET", foreign) == (403, False)
            assert ask(server, "OPTIONS", {**foreign, **PREFLIGHT}) == (403, False)
            status, answer = server.call("POST", "/collections/notes/points/delete?wait=true",
                                         {"filter": {}},
                                         headers={**foreign, "Content-Type": "text/plain"})
            assert status == 403 and "--cors" in answer["status"]["error"]
        assert "--allow-hosts other.example," in server.call("GET", "/", headers=PAGE)[1][
            "status"]["error"]
        assert server.ok("POST", "/collections/notes/points/count", {})["count"] == 1
        local = {"Origin": "http://localhost:5173"}
        assert ask(server, "GET", local) == (200, not given)
        assert ask(server, "OPTIONS", {**local, **PREFLIGHT}) == (204, not given)


@pytest.mark.parametrize("given", [
    ["--api-key", "k"], ["--cors"], ["--cors=true"], ["--cors", "true"],
    ["--allow-hosts", "other.example"]])
def test_the_operator_lets_a_page_in(tmp_path, given):
    with Shoald(tmp_path / "data", args=given) as server:
        assert ask(server, "OPTIONS", {**PAGE, **REBOUND, **PREFLIGHT}) == (204, True)
        assert ask(server, "GET", {**PAGE, **REBOUND, "api-key": "k"}) == (200, True)


def test_a_port_on_all_addresses_refuses_pages_too(tmp_path):
    """The image listens so."""
    with Shoald(tmp_path / "data", http="0.0.0.0:0") as server:
        server.http = server.http.replace("0.0.0.0", "127.0.0.1")
        assert ask(server, "GET", PAGE) == (403, False)
        assert ask(server, "GET", {**REBOUND, "User-Agent": "Mozilla/5.0"}) == (403, False)
        assert ask(server, "GET", {"Host": "shoal.default.svc:6333"}) == (200, True)


def test_a_url_is_no_host(tmp_path):
    server = Shoald(tmp_path / "data", args=["--allow-hosts", "https://other.example"])
    done = subprocess.run(server.command, capture_output=True, text=True, timeout=scaled(60),
                          check=False)
    assert done.returncode == 2 and "without scheme and port" in done.stderr
