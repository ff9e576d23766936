"""The default language model: who gets it, when it is fetched, and ready GGUF files. A tiny model
at a mock hub stands in for it."""

import contextlib
import hashlib
import json
import shutil
import urllib.error
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from hub import Hub, tiny_llama
from shoald import BIN, scaled, until
from test_folder import HARBOUR, User

WRITER = "ibm-granite/granite-3.3-2b-instruct"
NAME = "granite-3.3-2b-instruct"
ASK = ("ask", "./notes", HARBOUR)


@pytest.fixture
def hub():
    with Hub({WRITER: tiny_llama(), "someone/Small": tiny_llama(layers=1)}) as made:
        yield made
        made.weights_given.set()


@pytest.fixture
def user(tmp_path, hub):
    """Has a Shoal that has brought one embedder and a small language model."""
    made = User(tmp_path.resolve())
    listed = tmp_path / "models/models.json"
    listed.write_text(json.dumps(json.loads(listed.read_text())[:1]))
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/shoal-extract").symlink_to(BIN.resolve() / "shoal-extract")
    del made.env["SHOALD_MODELS"], made.env["SHOALD_EXIT_AFTER"]
    made.env |= {"SHOAL_SHOALD": str(shutil.copy(BIN / "shoald", tmp_path / "bin")),
                 "SHOALD_MODEL_MEMORY": "8000000000", "HF_ENDPOINT": hub.url}
    made.run("model", "pull", "someone/Small", "--models", "models")
    hub.asked.clear()
    yield made
    made.run("folders", "stop")


@contextlib.contextmanager
def console(user):
    """Gives a function that sends requests with the console's key."""
    with user.running("ui", "./notes") as ui:
        url = urllib.parse.urlsplit(ui.stdout.readline().strip())
        fields = {"Authorization": f"Bearer {url.fragment.removeprefix('key=')}",
                  "Content-Type": "application/json"}

        def post(path, **body):
            path = path.format(url.query.removeprefix("collection="))
            request = urllib.request.Request(f"http://{url.netloc}{path}",
                                             json.dumps(body).encode(), fields)
            with urllib.request.urlopen(request, timeout=scaled(60)) as reply:
                return json.load(reply)

        yield post


def writer(post):
    return post("/v1/chat/completions", model="default", max_tokens=1,
                messages=[{"role": "user", "content": "Hi"}])["model"]


def test_a_chat_waits_for_the_download_and_gets_no_smaller_model(user, hub):
    hub.weights_given.clear()
    assert "at six" in user.run(*ASK, "--effort", "quick")[0] and not hub.asked
    with console(user) as post, ThreadPoolExecutor() as pool:
        waiting = pool.submit(writer, post)
        until(hub.weights_asked.is_set)
        with pytest.raises(urllib.error.HTTPError) as refused:
            post("/v1/collections/{}/ask?timeout=2", question=HARBOUR, instructions="Hurry")
        hub.weights_given.set()
        assert refused.value.code == 503 and NAME in refused.value.read().decode()
        assert waiting.result() == NAME
    hub.asked.clear()
    for mode, expected in ("off", "small"), ("on", NAME):
        user.run("config", "set", "writer", mode)
        with console(user) as post:
            assert writer(post) == expected
        assert (NAME in user.run(*ASK, "--effort", "thorough", "--json")[0]) == (mode == "on")
    assert not hub.asked


def test_a_question_to_a_folder_waits_for_the_model_and_is_answered_once(user, hub):
    out, _ = user.run(*ASK, "--instructions", "Hurry", "--json")
    events = [json.loads(line) for line in out.splitlines()]
    assert NAME in user.run("model", "list")[0]
    assert [event["type"] for event in events].count("done") == 1


def test_a_failed_download_leaves_the_passages_only_to_a_partial_answer(user, hub):
    del hub.files[WRITER]
    out, err = user.run(*ASK, "--instructions", "Hurry", code=1)
    assert not out and f"{NAME} cannot be fetched" in err and "`quick`" in err
    out, _ = user.run(*ASK, "--instructions", "Hurry", "--partial")
    assert "at six" in out and f"No language model has written this: {NAME}" in out


@pytest.mark.parametrize("env", [{"SHOALD_WRITER": "off"}, {"SHOALD_MODEL_MEMORY": "3900000000"},
                                 {"SHOALD_MODEL": "small"}])
def test_it_is_not_fetched_if_it_is_off_has_no_room_or_another_is_named(user, hub, env):
    user.env |= env
    out, _ = user.run(*ASK, "--effort", "thorough")
    assert "at six" in out and "small has the answer mode `none`" in out
    assert not hub.asked


def test_the_settings_of_an_earlier_release_are_read(user, hub):
    assert "on or off" in user.run("config", "set", "writer", "maybe", code=1)[1]
    settings = user.home / ".config/shoal/settings"
    settings.parent.mkdir(parents=True, exist_ok=True)
    earlier = "larger-model = on\nmodel = best  # as it likes\n"
    settings.write_text(earlier)
    assert "at six" in user.run(*ASK, "--effort", "quick")[0]
    assert "# model is not set" in user.run("config")[0] and settings.read_text() == earlier
    settings.write_text(earlier + "modle = small\n")
    assert "line 3" in user.run("config", code=1)[1]


def test_a_ready_file_is_preferred_if_it_has_its_checksum(user, hub):
    ready = (user.home / "models/small.gguf").read_bytes()
    checksum = hashlib.sha256(ready).hexdigest()
    hub.files["other/Ready"] = {"q4.gguf": ready}

    def pull(reference, file, sha256):
        hub.weights_asked.clear()
        env = {"SHOAL_READY_GGUF": f"{WRITER} other/Ready/{file} {sha256}"}
        _, err = user.run("model", "pull", reference, "--models", "pulled", env=env)
        is_ready = (user.home / f"pulled/{NAME}.gguf").read_bytes() == ready
        assert is_ready != hub.weights_asked.is_set()
        return is_ready, "cannot be used" in err

    assert pull(WRITER, "q4.gguf", checksum) == (True, False)
    assert pull(WRITER, "q4.gguf", "0" * 64) == (False, True)
    assert pull(WRITER, "gone.gguf", checksum) == (False, True)
    assert pull(f"{WRITER}@main", "q4.gguf", checksum) == (False, False)
    hub.files[f"{WRITER}-GGUF"] = {f"{NAME}-Q4_K_M.gguf": ready}
    user.run("model", "pull", WRITER)
    assert (user.home / f".local/share/shoal/models/{NAME}.gguf").read_bytes() == ready
    _, err = user.run("model", "pull", WRITER, env={"SHOAL_READY_GGUF": "a b"}, code=1)
    assert "SHOAL_READY_GGUF must be" in err
