"""The list of problems, and the colours, the command line and the metric that derive from it. The
embedder is that of a mock provider."""

import datetime
import re
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from followed import Followed, fill, options
from machines import Site, ask, cli, create, put
from provider import Provider, whole
from shoald import BIN, Shoald, until
from stores import count, make, restore
from test_collection_copy import cluster  # noqa: F401
from test_embedder_change import Embedders, Notes

# ruff: noqa: F811

COPY = {"init_from": {"collection": "source"}}


def problems(node: Shoald) -> dict[str, Any]:
    return {p["kind"]: p for p in node.ok("GET", "/v1/status")["problems"]}


def colour(node: Shoald, name: str = "c") -> str:
    return str(node.ok("GET", f"/collections/{name}?timeout=2")["status"])


def counted(node: Shoald) -> dict[str, int]:
    found = re.findall(r'(?m)^shoal_problems\{kind="(\w+)".* (\d+)$', node.ok("GET", "/metrics"))
    return {kind: int(count) for kind, count in found}


def expect(node: Shoald, health: str, *kinds: str) -> dict[str, Any]:
    """Waits until the status and the metric have exactly these kinds, and returns the problems."""
    def settled() -> Any:
        status = node.ok("GET", "/v1/status")
        listed = {p["kind"] for p in status["problems"]}
        return listed == set(kinds) == {k for k, n in counted(node).items() if n} and status

    status = until(settled, [node])
    assert status["health"] == health
    assert all(p["cause"] and p["remedy"] and p["since"] for p in status["problems"])
    return {p["kind"]: p for p in status["problems"]}


def test_a_lost_node_is_a_warning_and_a_lost_majority_an_error(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        a, b, c = site.start(3)
        create(a, "c", shard_number=1)
        expect(a, "green")
        began = int(time.time())
        c.kill()
        down = expect(a, "yellow", "node_down", "under_replicated")["node_down"]
        since = datetime.datetime.strptime(down["since"], "%Y-%m-%dT%H:%M:%S%z").timestamp()
        assert down["subject"] == "c" and began <= since <= time.time()
        until(lambda: colour(a) == "green", [a])
        b.kill()
        assert not put(a, "c", [1])
        until(lambda: colour(a) == "red", [a])  # Only the monitor can have noticed.
        found = expect(a, "red", "node_down", "under_replicated", "no_majority", "no_leader",
                       "catalog_unavailable")
        assert found["node_down"] == down and counted(a)["node_down"] == 2
        assert "1 of 3 copies" in found["no_majority"]["cause"]
        assert "1 of 3 copies" in cli(a, "cluster", "status")
        site.start_all()
        expect(a, "green")
        until(lambda: colour(a) == "green", [a])


def test_unreachable_shards_are_named_and_an_import_says_why_it_waits(tmp_path: Path) -> None:
    points, log = tmp_path / "p.jsonl", tmp_path / "stderr"
    points.write_text("".join(f'{{"id": {i}, "vector": [1, 1]}}\n' for i in range(50)))
    with Site(tmp_path) as site, log.open("w") as stderr:
        a, _, c = site.start(3)
        create(a, "solo", shard_number=6, replication_factor=1)
        expect(a, "green")
        first, second = sorted(shard["shard_id"] for shard in
                               c.ok("GET", "/collections/solo/cluster")["local_shards"])
        cause = (f"shard {first} has no majority: 0 of 1 copies can be reached; "
                 f"other shards affected: {second}")

        def is_named() -> Any:
            found = expect(a, "red", "node_down", "under_replicated", "no_majority",
                           "shard_unavailable")
            assert "backup" not in found["shard_unavailable"]["remedy"]
            return found["no_majority"]["cause"] == cause and re.fullmatch(
                rf"shard {first}: \D+", found["shard_unavailable"]["cause"])

        with c.standing_still():
            until(is_named, [a])
        c.kill()
        with subprocess.Popen([BIN / "shoal", "--url", f"http://{a.http}", "import", "solo",
                               points], stderr=stderr) as importing:
            until(lambda: "; retrying for up to two minutes" in log.read_text(), [a])
            site.start_all()
        assert importing.returncode == 0 and "solo is red: shard " in log.read_text()
        expect(a, "green")
        assert a.ok("POST", "/collections/solo/points/count", {})["count"] == 50


def test_a_damaged_shard_has_failed(tmp_path: Path) -> None:
    with Shoald(tmp_path / "a") as a:
        create(a, "c")
        assert put(a, "c", range(20))
        for shard in list((tmp_path / "a/shards").iterdir()):  # At last no shard answers.
            a.stop()
            for file in filter(Path.is_file, shard.rglob("*")):
                file.write_bytes(b"damage" * 100)
            a.start()
            assert "backup" in expect(a, "red", "shard_failed")["shard_failed"]["remedy"]


def test_a_gateway_lists_the_full_disk_of_another_process(tmp_path: Path) -> None:
    with (Shoald(tmp_path / "a", name="a", roles="node,catalog") as a,
          Shoald(tmp_path / "b", roles="gateway", join=a.nng) as b):
        create(b, "c")
        a.stop()
        a.command += ["--disk-max", "1MiB"]
        a.start()
        found = expect(b, "red", "disk_full", "read_only")
        assert not put(b, "c", [1]) and colour(b) == "red"
        full = found["disk_full"]
        assert (f"problem disk_full a: warning since {full['since']}\n  {full['cause']}\n"
                f"  {full['remedy']}\n") in cli(b, "status")
        a.stop()
        del a.command[-2:]
        a.start()
        expect(b, "green")
        assert "problem" not in cli(b, "status")


def test_a_failing_embedder_is_listed_everywhere_and_heals_without_traffic(tmp_path: Path) -> None:
    document = {"documents": [{"id": "new", "text": "a new text"}]}
    with (Embedders() as provider, Shoald(tmp_path / "a", args=["--provider", provider.url]) as a,
          Shoald(tmp_path / "b", roles="gateway", join=a.nng) as b):
        names = ["c", *(letter * 250 for letter in "defghijklmno")]
        paths = [Notes(a, name).make(1).path + "/documents" for name in names]
        provider.before = lambda _: whole(400, {"error": {"message": "not this text"}})
        assert a.call("PUT", paths[0], document)[0] == 400 and "embedder_failing" not in problems(a)
        provider.before = lambda _: whole(401, {})
        assert a.call("PUT", paths[0], document)[0] == 503
        for node in a, b:
            found = expect(node, "red", "embedder_failing")["embedder_failing"]
            assert (found["collection"], found["subject"]) == ("c", "old-embed")
            assert "401" in found["cause"] and colour(node) == "red"
        for path in paths:  # These are more than gossip carries.
            assert a.call("PUT", path, document)[0] == 503
        expect(b, "red", "embedder_failing", "other")
        a.ok("DELETE", f"/collections/{names.pop()}")
        assert counted(a)["embedder_failing"] == len(names)
        provider.before = lambda _: None
        for node in a, b:
            expect(node, "green")


def test_failing_sources_and_backups_are_warnings(tmp_path: Path) -> None:
    drive, store = fill(tmp_path / "drives/d", {"a.txt": "Hello."}), tmp_path / "store"
    with (Provider() as provider,
          Shoald(tmp_path / "a", args=[*options(provider, drive), "--backup-to", store]) as a):
        c = Followed(a, "c").create()
        c.put(drive)
        c.sync()
        a.ok("POST", "/v1/snapshots")
        expect(a, "green")
        for folder in drive, store:
            folder.rename(folder.with_suffix(".away"))
        c.call("POST", "sources/s/sync", {"until": "none", "rescan": True})
        store.touch()
        assert a.call("POST", "/v1/snapshots")[0] != 200
        found = expect(a, "yellow", "source_failing", "backup_failing")
        assert found["source_failing"]["subject"] == "s" and colour(a) == "yellow"
        store.unlink()
        for folder in drive, store:
            folder.with_suffix(".away").rename(folder)
        c.call("POST", "sources/s/sync", {"until": "none", "rescan": True})
        a.ok("POST", "/v1/snapshots")
        expect(a, "green")


def test_services_that_refuse_are_listed_and_the_manual_has_every_kind(tmp_path: Path) -> None:
    stopped = Provider()
    args = ["--provider", stopped.url, "--oidc-issuer", stopped.url, "--oidc-audience", "shoal"]
    with stopped.holder, Shoald(tmp_path / "a", args=args, env={"SHOALD_API_KEY": "k" * 24}) as a:
        key = {"api-key": "k" * 24}
        until(lambda: [p["kind"] for p in a.ok("GET", "/v1/status", headers=key)["problems"]]
              == ["provider_down", "issuer_down"], [a])
        kinds = re.findall(r'shoal_problems\{kind="(\w+)",severity="(\w+)"',
                           a.ok("GET", "/metrics", headers=key))
    manual = (Path(__file__).parents[2] / "docs/monitoring.md").read_text()
    assert set(kinds) == set(re.findall(r"(?m)^\| `(\w+)` \| (warning|error) \|", manual))


def test_a_killed_copy_disappears_and_can_be_repeated(cluster: tuple[Shoald, Shoald]) -> None:
    a, b = cluster
    with ThreadPoolExecutor() as pool:
        pool.submit(ask, b, "PUT", "/collections/copy", COPY)
        until(lambda: "unfinished_copy" in problems(a), cluster)
        b.kill()
    assert colour(a, "copy") == "yellow"
    b.start()
    until(lambda: not b.ok("GET", "/collections/copy/exists")["exists"], cluster)
    b.ok("PUT", "/collections/copy", COPY)  # Several rounds of both monitors leave it alone.
    expect(a, "green")
    assert a.ok("POST", "/collections/copy/points/count", {})["count"] == 2


def test_another_gateway_gives_up_the_copy_of_a_silent_one(cluster: tuple[Shoald, Shoald]) -> None:
    a, b = cluster
    with ThreadPoolExecutor() as pool:
        copying = pool.submit(b.call, "PUT", "/collections/copy", COPY)
        until(lambda: "unfinished_copy" in problems(a), cluster)
        with b.standing_still():
            for path, body in (("/v1/snapshots", {"collection": "copy"}), ("/v1/snapshots", {}),
                               ("/snapshots", None)):
                status, answer = a.call("POST", path, body)
                assert status == 503 and "still filling `copy`" in answer["status"]["error"]
            assert a.ok("GET", "/v1/snapshots") == []
            until(lambda: not a.ok("GET", "/collections/copy/exists")["exists"], cluster)
        assert copying.result()[0] == 409
    failed = expect(a, "yellow", "backup_failing")["backup_failing"]
    assert "collection copy cannot be saved" in failed["cause"]
    assert a.ok("POST", "/v1/snapshots")["collections"] == ["source"]
    expect(a, "green")


def test_half_a_copy_of_an_earlier_release_opens_but_replaces_nothing(tmp_path: Path) -> None:
    mark = b'"copier":7,'
    name = "c" * len(mark)  # The mark takes its bytes, so the manifest keeps its length.
    with Shoald(tmp_path / "a") as a:
        make(a, name + "c", 2)
        taken = a.ok("POST", f"/collections/{name}c/snapshots")
        file = a.data / "snapshots" / f"{name}c" / taken["name"]
        head = b'"name":"%bc","settings":{%b'
        assert head % (name.encode(), b"") in file.read_bytes()
        file.write_bytes(file.read_bytes().replace(head % (name.encode(), b""), head % (b"", mark)))
        make(a, "whole", 5)
        half = {"location": f"file://{file}"}
        for path in ("/collections/whole", "/collections/whole/shards/0"):
            status, answer = a.call("PUT", f"{path}/snapshots/recover", half)
            assert status == 409 and "before init_from had copied" in answer["status"]["error"]
        assert count(a, "whole") == 5
        a.ok("PUT", "/collections/rest/snapshots/recover", half)
        assert "saved before" in expect(a, "yellow", "unfinished_copy")["unfinished_copy"]["cause"]
        a.ok("POST", "/v1/snapshots")
        restore(a)
        assert count(a, "rest") == 2


def test_requests_that_keep_failing_and_their_provider_are_listed(tmp_path: Path) -> None:
    body = {"model": "big-chat", "messages": [{"role": "user", "content": "Hi"}], "stream": True}
    with (Provider(["big-chat"]) as provider,
          Shoald(tmp_path / "a", args=["--provider", provider.url]) as a,
          Shoald(tmp_path / "b", roles="gateway", join=a.nng) as b):
        def chat() -> int:
            return int(a.call("POST", "/v1/chat/completions", body)[0])

        def fails_long_enough() -> bool:
            assert a.call("PUT", "/v1/collections/x", {"embedder": "mistyped"})[0] == 503
            assert a.call("POST", "/v1/rerank", {"query": "Hi", "documents": ["Ho"]})[0] == 503
            provider.plan("chat/completions", whole(401, {}))
            assert chat() == 503
            assert a.call("POST", "/collections/none/points/count", {})[0] == 404
            return "requests_failing" in problems(a)

        until(lambda: chat() == 200, [a])
        began = time.monotonic()
        assert not fails_long_enough() and "provider_failing" in problems(a)
        until(fails_long_enough, [a])
        assert time.monotonic() - began >= 10 and counted(a)["requests_failing"] == 1
        found = expect(b, "red", "requests_failing", "provider_failing")
        assert found["requests_failing"]["subject"] == "chat"
        assert found["provider_failing"]["subject"] == f"big-chat@{provider.name}"
        assert all("401" in p["cause"] for p in found.values())
        until(lambda: chat() == 200 and not problems(a), [a])


def test_a_certificate_warns_thirty_days_before_it_expires(tmp_path: Path) -> None:
    files = [tmp_path / "cert.pem", tmp_path / "key.pem"]

    def issue(days: int) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-days", str(days), "-subj", "/CN=a",
                        "-out", files[0], "-keyout", files[1]], check=True, capture_output=True)

    issue(29)
    args = ["--tls-cert", files[0], "--tls-key", files[1]]
    with Shoald(tmp_path / "a", name="a", http="http://127.0.0.1:0", args=args) as a:
        found = expect(a, "yellow", "certificate_expiring")["certificate_expiring"]
        assert found["subject"] == "a" and "expires on" in found["cause"]
        issue(31)
        a.process.send_signal(signal.SIGHUP)
        expect(a, "green")
