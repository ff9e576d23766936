"""The exam of language models and the ways that it gives, with scripted providers."""

import subprocess

import pytest
from provider import Provider, whole
from shoald import BIN, Shoald, until

CHAT = "chat/completions"
CHECKS = "/v1/model-checks"


class Pupil(Provider):
    """Its language models tell their sizes."""

    def __init__(self):
        self.sizes = {"tiny": 300_000_000, "huge": 70_000_000_000, "word-embed": 0}
        super().__init__(self.sizes)

    def usual(self, path, body):
        if path != "/v1/models":
            return super().usual(path, body)
        listed = [{"id": name, "parameter_count": size} for name, size in self.sizes.items()]
        return whole(200, {"data": listed})


def shoal(*words, env=None):
    return subprocess.run(
        [BIN / "shoal", *words], capture_output=True, text=True, check=False, env=env
    )


def model(server, *words):
    return shoal("--url", f"http://{server.http}", "model", *words)


def ways(server):
    return {c["model"]: (c["way"], c["state"]) for c in server.ok("GET", CHECKS)}


def asked(server):
    """The model that the effort `auto` asks."""
    question = {"question": "Where is the ladder kept?"}
    return server.ok("POST", "/v1/collections/notes/ask", question).get("model")


def wait_for_models(server):
    until(lambda: len(server.ok("GET", "/v1/status")["models"]) == 3, [server])


@pytest.fixture
def rig(tmp_path):
    with Pupil() as pupil:
        args = ["--provider", f"{pupil.url},name=p,generator=tiny"]
        with Shoald(tmp_path / "a", name="a", args=args) as server:
            wait_for_models(server)
            note = {"id": "a", "text": "The ladder is kept behind the green shed."}
            server.ok("PUT", "/v1/collections/notes", {})
            server.ok("PUT", "/v1/collections/notes/documents", {"documents": [note]})
            yield server, pupil


def test_the_way_counts_before_the_size(rig):
    server, _ = rig
    assert asked(server) is None
    assert "tiny@p gets the way `tools`" in model(server, "check", "TINY", "--way", "tools").stdout
    assert asked(server) == "tiny"
    targets = [{"model": "huge"}, {"model": "tiny"}]
    server.ok("PUT", "/v1/model-aliases/default", {"targets": targets})
    assert asked(server) == "huge"
    server.ok("PUT", f"{CHECKS}/huge@p", {"way": "sentence"})
    assert asked(server) == "tiny"
    assert model(server, "uncheck", "huge").returncode == 0
    assert (asked(server), ways(server)) == ("huge", {"tiny@p": ("tools", "holds")})
    assert "alias" in model(server, "check", "default", "--way", "tools").stderr
    assert "does not exist" in model(server, "check", "tinny", "--way", "tools").stderr
    assert '"passages"' in model(server, "check", "tiny", "--way", "all").stderr
    assert model(server, "check", "word-embed", "--way", "tools").returncode == 1


def test_a_way_outlives_a_restart_but_not_its_weights(rig):
    server, pupil = rig
    server.ok("PUT", f"{CHECKS}/tiny", {"way": "passages"})
    for more, state, writer in (0, "holds", "tiny"), (1, "outdated", None):
        server.stop()
        pupil.sizes["tiny"] += more
        wait_for_models(server.start())
        assert (ways(server), asked(server)) == ({"tiny@p": ("passages", state)}, writer)
