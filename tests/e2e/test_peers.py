"""The processes of a cluster know each other by the API key, which stays off the wire and can be
rotated while they run."""

import base64
import contextlib
import hashlib
import itertools
import signal
import struct
import subprocess

import pytest
from recorder import Recorder
from shoald import ALL_ROLES, Shoald, scaled, until

from wire import HEADER, KINDS, PING, Requester, frame, peer_secret

OLD, NEW = "the-first-key-of-the-cluster", "the-second-key-of-the-cluster"
UNAVAILABLE, DENIED, NO_KEY = 10, 16, 21  # enum shoal_err
HELLO_LEN = 8
NOTES = {"vectors": {"size": 1, "distance": "Dot"}, "shard_number": 2}
IDS = itertools.count(1)


def writes(node, key):
    """Returns whether a write reaches all replicas of both shards."""
    points = [{"id": next(IDS), "vector": [1], "payload": {"a": "recorded"}} for _ in range(16)]
    return node.call("PUT", "/collections/notes/points?wait=true", {"points": points},
                     headers={"api-key": key})[0] == 200


def is_closed(url):
    with contextlib.closing(Requester(url, scaled(60))) as stranger:
        return stranger.ask(frame(KINDS["call"], ["shard.info", "["]))[0] == DENIED


@contextlib.contextmanager
def recorded(folder, name, args, join=None):
    """A process that the others reach through a recorder, at its `url`."""
    with (Recorder() as recorder,
          Shoald(folder / name, join=join, args=[*args, "--advertise", recorder.url],
                 roles="gateway,node" if join else "gateway,node,catalog") as node,
          recorder.leading_to(node.nng)):
        node.url, node.streams = recorder.url, recorder.streams
        yield node


def messages(stream):
    """The whole messages of a recording, each with its length and its ids."""
    at = HELLO_LEN
    while at + 8 <= len(stream):
        end = at + 8 + struct.unpack_from(">Q", stream, at)[0]
        if end <= len(stream):
            yield bytes(stream[at:end])
        at = end


def replay(node, stream):
    """Returns the statuses of the replies to all but pings."""
    statuses = set()
    with contextlib.closing(Requester(node.nng, scaled(60))) as again:
        for message in messages(stream):
            again.socket.sendall(message)
            reply = again.take(struct.unpack(">Q", again.take(8))[0])
            _, kind, _, status, *_ = HEADER.unpack_from(reply, reply.index(b"SHL1"))
            statuses |= set() if kind == PING else {status}
    return statuses


@pytest.mark.parametrize("option", ["--api-key", "--cluster-secret"])
def test_a_recording_has_no_key_and_opens_nothing(tmp_path, option):
    with (recorded(tmp_path, "a", [option, OLD]) as a,
          recorded(tmp_path, "b", [option, OLD], a.url) as b):
        a.ok("PUT", "/collections/notes", NOTES, headers={"api-key": OLD})
        until(lambda: writes(a, OLD) and writes(b, OLD), [a, b])
        traffic = b"".join(bytes(half) for n in (a, b) for both in n.streams for half in both)
        assert b"recorded" in traffic
        key = OLD.encode()
        digest = hashlib.sha256(key).digest()
        token = bytes(byte & 0x7f if i % 4 == 0 else byte for i, byte in enumerate(digest))
        for secret in (key, digest, token, peer_secret(OLD)):
            for form in (secret, secret.hex().encode(), base64.b64encode(secret)):
                assert form[:12] not in traffic
        for node in (a, b):
            statuses = set().union(*(replay(node, bytes(sent)) for sent, _ in list(node.streams)))
            assert statuses == {UNAVAILABLE}


@pytest.mark.parametrize(("args", "told"), [
    (["--api-key", NEW], "does not prove that it is of this cluster"),
    ([], "only processes of the cluster may ask this")])
def test_a_process_without_the_key_does_not_join_and_is_told_why(tmp_path, args, told):
    with Shoald(tmp_path / "a", args=["--api-key", OLD]) as a:
        b = Shoald(tmp_path / "b", roles="gateway,node", join=a.nng, args=args).start(wait=False)
        try:
            until(lambda: b.times_logged(told), [b])
            assert len(a.ok("GET", "/v1/cluster", headers={"api-key": OLD})["nodes"]) == 1
        finally:
            b.kill()


@pytest.mark.parametrize(("args", "told"), [
    (["--read-only-api-key", OLD], "give all of them the same --api-key"),
    (["--previous-api-key", OLD], "needs --api-key")])
def test_a_key_that_cannot_join_processes_is_refused(tmp_path, args, told):
    with Shoald(tmp_path / "a") as a:
        b = Shoald(tmp_path / "b", roles="gateway,node", join=a.nng, args=args)
        done = subprocess.run(b.command, capture_output=True, text=True, check=False,
                              timeout=scaled(60))
    assert done.returncode == 2 and told in done.stderr


class Configured(Shoald):
    def __init__(self, data, options, **more):
        self.config = data.with_suffix(".conf")
        self.config.write_text(options)
        super().__init__(data, args=["--config", self.config], **more)

    def reload(self, options):
        before = self.times_logged("options were read again")
        self.config.write_text(options)
        self.process.send_signal(signal.SIGHUP)
        until(lambda: self.times_logged("options were read again") > before, [self])

    def restart(self, options):
        self.end()
        self.config.write_text(options)
        self.start()


@contextlib.contextmanager
def pair(folder, options):
    with (Configured(folder / "a", options) as a,
          Configured(folder / "b", options, roles="gateway,node", join=a.nng) as b):
        a.ok("PUT", "/collections/notes", NOTES, headers={"api-key": OLD})
        until(lambda: writes(a, OLD) and writes(b, OLD), [a, b])
        yield a, b


def test_a_reload_of_the_key_fails_no_write(tmp_path):
    with pair(tmp_path, f"api-key = {OLD}") as (a, b):
        a.reload(f"api-key = {NEW}")
        assert writes(a, NEW) and writes(b, OLD) and not writes(a, OLD)
        b.reload(f"api-key = {NEW}")
        assert writes(a, NEW) and writes(b, NEW)
        b.restart(f"api-key = {NEW}")
        until(lambda: writes(b, NEW), [a, b])


def test_the_key_is_rotated_by_restarts(tmp_path):
    with pair(tmp_path, f"api-key = {OLD}") as nodes:
        for options in (f"api-key = {NEW}\nprevious-api-key = {OLD}", f"api-key = {NEW}"):
            for node in nodes:
                node.restart(options)
                until(lambda node=node: writes(node, NEW), nodes)
                assert is_closed(node.nng) and not writes(node, OLD)


def test_a_first_key_closes_the_open_connections_of_a_running_cluster(tmp_path):
    with (pair(tmp_path, "") as nodes,
          contextlib.closing(Requester(nodes[0].nng, scaled(60))) as early):
        asked = [frame(KINDS["call"], [op, ""]) for op in ("GET /collections", "shard.info")]
        assert early.ask(asked[0])[0] == 0
        for node in nodes:
            node.reload(f"api-key = {NEW}")
        assert [early.ask(message)[0] for message in asked] == [NO_KEY, DENIED]
        until(lambda: all(writes(node, NEW) for node in nodes), nodes)


def test_the_own_model_worker_follows_the_key(tmp_path):
    """The path is too long for a socket file, so the worker listens on a port."""
    folder = tmp_path / ("long" * 25)
    folder.mkdir()
    with Configured(folder / "a", "", roles=ALL_ROLES, kinds=["embedder"]) as server:
        server.wait_models()
        (worker,) = server.children()
        log = server.data.with_suffix(".log").read_text()
        url = next(word[4:] for line in log.splitlines() if "-generator" in line
                   for word in line.split() if word.startswith("nng="))
        assert not is_closed(url)
        for key, options in ((OLD, f"read-only-api-key = {OLD}"), (NEW, f"api-key = {NEW}")):
            server.reload(options)
            until(lambda: is_closed(url), [server])
            until(lambda key=key: server.call("POST", "/v1/embeddings", {"input": key},
                                              headers={"api-key": key})[0] == 200, [server])
        assert worker in server.children()
