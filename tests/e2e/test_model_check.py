"""The exam of language models and the ways that it gives, with scripted providers; and the choice
of a model for the machine, with given speeds."""

import json
import os
import re
import subprocess

import pytest
from provider import Provider, chunk, stream, whole
from shoald import BIN, Shoald, until

CHECKS = "/v1/model-checks"
LADDER = "The ladder is kept behind the green shed."
REFUSAL = "The documents do not say."
KNOWN = {
    "Petrel carry": "82 [1].",
    "commands": "Tomas Quillfeather [1][2].",
    "child": "19 crowns [3].",
    "luggage": "In the Tarrow shed [4].",
    "repairs": "Renna Oskarn [2].",
    "sold": "At the Brimsey kiosk [4].",
    "adult": "46 crowns [3].",
    "Who keeps": "Odile Varnak [1].",
}
SUM = "SELECT sum(crates) FROM cargo WHERE port = 'Ostrevik'"


def able(body):
    """Returns a text, or a call as a pair. It mends its first query, and repeats what it finds."""
    question = body["messages"][1]["content"].rpartition("Question: ")[2]
    last = body["messages"][-1]
    if last["role"] == "tool" and last["content"].startswith("["):
        return last["content"]
    if "crates" in question:
        return "sql", {"query": SUM if last["role"] == "tool" else "DELETE FROM cargo"}
    if "born" in question:
        return "search", {"text": "Odile Varnak"}
    return next((text for word, text in KNOWN.items() if word in question), REFUSAL)


def with_tools(reply):
    return lambda body: reply if "tools" in body else able(body)


def altered(old, new):
    def script(body):
        changed = json.loads(re.sub(old, new, json.dumps(able(body))))
        return changed if isinstance(changed, str) else tuple(changed)

    return script


class Pupil(Provider):
    """Its language models tell their sizes."""

    def __init__(self):
        self.sizes = {"tiny": 300_000_000, "huge": 70_000_000_000, "word-embed": 0}
        self.script = None
        super().__init__(self.sizes)

    def completions(self, body):
        reply = self.script(body) if self.script else super().completions(body)
        if isinstance(reply, tuple):
            function = {"name": reply[0], "arguments": json.dumps(reply[1])}
            calls = [{"index": 0, "id": "c", "function": function}]
            return stream(chunk("tool_calls", tool_calls=calls), b"data: [DONE]\n\n")
        if isinstance(reply, str):
            return stream(chunk("stop", content=reply), b"data: [DONE]\n\n")
        return reply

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
            note = {"id": "a", "text": LADDER}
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
    server.ok("PUT", f"{CHECKS}/huge@p", {"way": "none"})
    assert asked(server) == "tiny"
    assert model(server, "uncheck", "huge").returncode == 0
    assert (asked(server), ways(server)) == ("huge", {"tiny@p": ("tools", "holds")})
    assert "alias" in model(server, "check", "default", "--way", "tools").stderr
    assert "does not exist" in model(server, "check", "tinny", "--way", "tools").stderr
    assert '"passages"' in model(server, "check", "tiny", "--way", "all").stderr
    assert model(server, "check", "word-embed", "--way", "tools").returncode == 1


def test_a_way_outlives_a_backup_and_a_restart_but_not_its_weights(rig):
    server, pupil = rig
    server.ok("PUT", f"{CHECKS}/tiny", {"way": "passages"})
    for words in "snapshot create", "model uncheck tiny", "snapshot restore latest":
        done = shoal("--url", f"http://{server.http}", *words.split())
        assert done.returncode == 0, done
    for more, state, writer in (0, "holds", "tiny"), (1, "outdated", None):
        server.stop()
        pupil.sizes["tiny"] += more
        wait_for_models(server.start())
        assert (ways(server), asked(server)) == ({"tiny@p": ("passages", state)}, writer)


def test_the_exam_gives_each_script_its_way(rig):
    server, pupil = rig
    for script, way, passed in [
        (able, "tools", 14),
        (lambda _: REFUSAL, "none", 3),
        (lambda _: "", "none", 0),
        (lambda body: body["messages"][1]["content"], "none", 4),
        (altered(REFUSAL, "It is 12 [1]."), "none", 7),
        (altered(r"\[\d\]", "[1][2][3][4]"), "passages", 10),
        (altered("82", "182"), "tools", 13),
        (altered("82|Oskarn", "95"), "passages", 12),
        (altered("Ostrevik", "Dunmarrow"), "passages", 13),
        (altered('"text"', '"words"'), "passages", 13),
        (with_tools(REFUSAL), "passages", 11),
        (with_tools(("search", {"text": "Varnak"})), "passages", 10),
        (with_tools(("sql", [])), "passages", 10),
        (with_tools(whole(400, {"error": {"message": "no tools here"}})), "passages", 10),
    ]:
        pupil.script = script
        report = server.ok("POST", f"{CHECKS}/huge", {})
        assert (report["check"]["way"], report["check"]["passed"]) == (way, passed), report
        assert ways(server) == {"huge@p": (way, "holds")}


def test_the_exam_has_the_prompts_and_tools_of_answers(rig):
    server, pupil = rig
    pupil.script = able
    server.ok("POST", f"{CHECKS}/tiny", {})
    examined = pupil.sent("chat/completions")
    for way, item in ("passages", examined[0]), ("tools", examined[-1]):
        server.ok("PUT", f"{CHECKS}/tiny", {"way": way})
        asked(server)
        real = pupil.sent("chat/completions")[-1]
        assert real is not item
        assert (real["messages"][0], real.get("tools")) == (item["messages"][0], item.get("tools"))


def test_the_command_tells_failures_and_an_outage_is_none(rig):
    server, pupil = rig
    for url in f"http://{server.http}", server.nng.replace("tcp", "shoal"):
        pupil.script = altered("82", "95")
        done = shoal("--url", url, "model", "check", "tiny")
        assert re.search(r"FAILED.*Petrel.*\s+reply: 95.*\s+fault: the answer is 82", done.stdout)
        assert "0 of 14 items" in done.stderr
        assert "does not exist" in shoal("--url", url, "model", "check", "tinny").stderr
        for outage in whole(401, {}), stream(chunk(content="Odi")):
            pupil.script = with_tools(outage)
            done = shoal("--url", url, "model", "check", "tiny")
            assert done.returncode == 1 and "nothing is stored" in done.stderr, done
        assert re.search(r"tiny@p +tools +exam: 13 of 14", model(server, "status").stdout)


def test_another_gateway_knows_the_way_and_a_tenant_has_no_say(rig, tmp_path):
    server, _ = rig
    server.ok("PUT", f"{CHECKS}/tiny", {"way": "passages"})
    with Shoald(tmp_path / "b", roles="gateway", join=server.nng, name="b") as other:
        wait_for_models(other)
        assert (ways(other), asked(other)) == ({"tiny@p": ("passages", "holds")}, "tiny")
    server.ok("PUT", "/v1/tenants/ada", {})
    key = {"api-key": server.ok("POST", "/v1/tenants/ada/keys", {})["key"]}
    for method in "POST", "PUT", "DELETE":
        assert server.call(method, f"{CHECKS}/tiny", {}, headers=key)[0] == 403


# --- without a server ---


@pytest.fixture
def home(tmp_path):
    """The environment of a user who has a folder of notes, and fetches nothing."""
    (tmp_path / "notes").mkdir()
    (tmp_path / "notes/a.txt").write_text(LADDER)
    kept = {name: value for name, value in os.environ.items() if "SAN_" in name}
    return {**kept, "HOME": str(tmp_path), "HF_HUB_OFFLINE": "1", "SHOALD_MODEL_THREADS": "1",
            "SHOALD_EXIT_AFTER": "1ms"}


def ask_folder(env, *options):
    done = shoal("ask", f"{env['HOME']}/notes", "Where is the ladder kept?", *options, env=env)
    assert done.returncode == 0, done
    return done


def test_a_check_holds_for_folders(home):
    with Pupil() as pupil:
        home |= {"SHOALD_MODELS": "off", "SHOALD_PROVIDER": f"{pupil.url},name=p,generator=tiny"}
        pupil.script = able
        assert "`tools`" in shoal("model", "check", "tiny", "--folders", env=home).stdout
        pupil.script = None
        assert "written by tiny" in ask_folder(home).stdout
        assert shoal("model", "uncheck", "tiny", "--folders", env=home).returncode == 0
        assert "tiny" not in ask_folder(home).stdout
