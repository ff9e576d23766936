"""Models by name: fetched from a hub, converted, kept, used and removed. The hub is hub.py."""

import hashlib
import json
import os
import struct
import subprocess
import time

import pytest
from hub import Hub, sentence_piece, tiny_bert, tiny_llama, tiny_roberta
from shoald import ALL_ROLES, BIN, Shoald, scaled

LLAMA = "someone/Tiny-Llama-Instruct"
BERT = "someone/Tiny-BERT"


@pytest.fixture(scope="module")
def models():
    return {LLAMA: tiny_llama(), BERT: tiny_bert()}


@pytest.fixture
def home(tmp_path):
    """Nothing of the user's own is seen, and nothing is left there."""
    kept = {k: v for k, v in os.environ.items()
            if not k.startswith("HF_") and "proxy" not in k.lower()}
    return {**kept, "HOME": str(tmp_path), "XDG_DATA_HOME": str(tmp_path / "share"),
            "HF_HUB_DISABLE_IMPLICIT_TOKEN": "1"}


def shoal(home, *words, hub=None, **more):
    env = {**home, **more, **({"HF_ENDPOINT": hub.url} if hub else {})}
    return subprocess.run([BIN / "shoal", *words], env=env, capture_output=True, text=True,
                          check=False, timeout=scaled(120))


def listed(home):
    out = shoal(home, "--json", "model", "list")
    assert out.returncode == 0, out.stderr
    return {m["name"]: m for m in json.loads(out.stdout) if m["source"].startswith("someone/")}


def test_a_model_is_pulled_listed_and_removed(home, models):
    with Hub(models) as hub:
        out = shoal(home, "model", "pull", LLAMA, hub=hub)
    assert out.returncode == 0, out.stderr
    assert out.stdout.startswith("tiny-llama-instruct: generator")
    found = listed(home)["tiny-llama-instruct"]
    assert found["kind"] == "generator" and found["source"] == LLAMA
    assert os.path.getsize(found["path"]) < len(models[LLAMA]["model.safetensors"])
    with open(found["path"], "rb") as file:
        head = file.read(1 << 16)
    advised = head.index(b"general.sampling.temp") + len("general.sampling.temp") + 4
    assert struct.unpack_from("<f", head, advised)[0] == 0.5  # of generation_config.json
    assert not any("fetched" in f for _, _, files in os.walk(home["XDG_DATA_HOME"]) for f in files)
    assert shoal(home, "model", "remove", "tiny-llama-instruct").returncode == 0
    assert not listed(home) and not os.path.exists(found["path"])
    again = shoal(home, "model", "remove", "tiny-llama-instruct")
    assert again.returncode == 1 and "tiny-llama-instruct" in again.stderr


def test_a_name_belongs_to_one_source(home, models):
    with Hub({**models, "other/Tiny-BERT": models[BERT]}) as hub:
        assert shoal(home, "model", "pull", BERT, hub=hub).returncode == 0
        assert shoal(home, "model", "pull", BERT, hub=hub).returncode == 0  # anew
        other = shoal(home, "model", "pull", "other/Tiny-BERT", hub=hub)
    assert other.returncode == 1 and BERT in other.stderr


def test_a_model_is_fetched_once_at_a_time(home, models):
    with Hub(models) as hub:
        hub.weights_given.clear()
        first = subprocess.Popen([BIN / "shoal", "model", "pull", BERT], stdout=subprocess.DEVNULL,
                                 env={**home, "HF_ENDPOINT": hub.url})
        assert hub.weights_asked.wait(scaled(60))
        second = shoal(home, "model", "pull", BERT, hub=hub)
        hub.weights_given.set()
        assert first.wait(scaled(60)) == 0
    assert second.returncode == 1 and "another process" in second.stderr


def test_a_transfer_that_breaks_goes_on_where_it_was(home, models):
    size = len(models[LLAMA]["model.safetensors"])
    with Hub(models) as hub:
        hub.break_after = size // 2
        out = shoal(home, "model", "pull", LLAMA, hub=hub)
        ranges = [r for method, path, r in hub.asked if path.endswith("model.safetensors") and r]
    assert out.returncode == 0, out.stderr
    assert ranges == [f"bytes={size // 2}-"]


def test_weights_that_are_there_are_not_fetched_again(home, models, tmp_path):
    """What somebody fetched ahead is known by its sum, whatever the hub tells of it."""
    weights = models[BERT]["model.safetensors"]
    ahead = tmp_path / "models/fetched-someone_Tiny-BERT/model.safetensors"
    ahead.parent.mkdir(parents=True)
    ahead.write_bytes(weights)
    options = ["--models", tmp_path / "models", "--sha256", hashlib.sha256(weights).hexdigest()]
    with Hub(models) as hub:
        out = shoal(home, *options, "model", "pull", BERT, hub=hub)
    assert out.returncode == 0 and out.stdout.startswith("tiny-bert: embedder"), out.stderr
    assert hub.asked and not [path for _, path, _ in hub.asked if path.endswith("safetensors")]


def test_a_hub_that_wants_a_token_gets_it(home, models):
    with Hub(models, token="hf_secret") as hub:
        refused = shoal(home, "model", "pull", BERT, hub=hub)
        taken = shoal(home, "model", "pull", BERT, hub=hub, HF_TOKEN="hf_secret")
    assert refused.returncode == 1 and "HF_TOKEN" in refused.stderr
    assert taken.returncode == 0, taken.stderr
    assert taken.stdout.startswith("tiny-bert: embedder")


def test_a_mirror_that_knows_no_head_will_do(home, models):
    with Hub(models) as hub:
        hub.knows_head = False
        out = shoal(home, "model", "pull", BERT, hub=hub)
        missing = shoal(home, "model", "pull", "someone/Missing", hub=hub)
    assert out.returncode == 0 and out.stdout.startswith("tiny-bert: embedder"), out.stderr
    assert missing.returncode == 1 and "someone/Missing" in missing.stderr


def test_a_reader_with_an_older_tokenizer_is_converted(home):
    files = tiny_roberta()
    with Hub({"someone/Tiny-SQuAD2": files}) as hub:
        out = shoal(home, "model", "pull", "someone/Tiny-SQuAD2", hub=hub)
    assert out.returncode == 0 and out.stdout.startswith("tiny-squad2: reader"), out.stderr
    del files["merges.txt"]
    with Hub({"someone/Tiny-Part": files}) as hub:
        out = shoal(home, "model", "pull", "someone/Tiny-Part", hub=hub)
    assert out.returncode == 1 and "someone/Tiny-Part" in out.stderr


@pytest.mark.parametrize("name, change, says", [
    ("someone/Missing", None, "someone/Missing"),
    ("no-owner", None, "ORG/NAME"),
    (LLAMA, {"config.json": json.dumps({"model_type": "mamba"}).encode()}, "mamba"),
    (LLAMA, {"model.safetensors": b"<html>"}, "safetensors"),
    (LLAMA, {"tokenizer.json": b"{}"}, "tokenizer.json"),
])
def test_what_cannot_be_used_is_named(home, models, name, change, says):
    with Hub({**models, LLAMA: {**models[LLAMA], **(change or {})}}) as hub:
        out = shoal(home, "model", "pull", name, hub=hub)
    assert out.returncode == 1 and says in out.stderr, out.stderr
    assert not listed(home)


def test_of_several_gguf_files_one_of_four_bits_is_taken(home, models):
    """A repository with GGUF files alone: the tiny model under names that tell several sizes."""
    with Hub(models) as hub:
        assert shoal(home, "model", "pull", LLAMA, hub=hub).returncode == 0
        with open(listed(home)["tiny-llama-instruct"]["path"], "rb") as file:
            model = file.read()
        hub.files["someone/Tiny-GGUF"] = {
            "README.md": b"", "tiny-F16.gguf": b"too large", "tiny-Q4_K_M.gguf": model,
            "tiny-Q4_0-00001-of-00002.gguf": b"a part", "mmproj-tiny-Q4_0.gguf": b"eyes"}
        chosen = shoal(home, "model", "pull", "someone/Tiny-GGUF", hub=hub)
        named = shoal(home, "model", "pull", "someone/Tiny-GGUF/tiny-Q4_K_M.gguf@main", hub=hub)
        damaged = shoal(home, "model", "pull", "someone/Tiny-GGUF/tiny-F16.gguf", hub=hub)
    assert chosen.returncode == 0, chosen.stderr
    assert chosen.stdout.startswith("tiny-gguf: generator")
    assert named.returncode == 0 and named.stdout.startswith("tiny-q4_k_m: generator"), named.stderr
    assert damaged.returncode == 1 and "GGUF" in damaged.stderr
    assert set(listed(home)) == {"tiny-llama-instruct", "tiny-gguf", "tiny-q4_k_m"}


def test_without_a_network_a_directory_serves(home, models, tmp_path):
    folder = tmp_path / "My-Model"
    folder.mkdir()
    for name, data in models[LLAMA].items():
        (folder / name).write_bytes(data)
    offline = shoal(home, "model", "pull", LLAMA, HF_HUB_OFFLINE="1")
    assert offline.returncode == 1 and "HF_HUB_OFFLINE" in offline.stderr
    out = shoal(home, "model", "pull", str(folder), HF_HUB_OFFLINE="1")
    assert out.returncode == 0 and out.stdout.startswith("my-model: generator"), out.stderr


def until(server, path, body, status):
    """Repeats a request until it is answered so; gives what it was told before, and the answer."""
    told = []
    deadline = time.monotonic() + scaled(60)
    while True:
        found, answer = server.call("POST", path, body)
        if found == status:
            return told, answer
        told.append(str(answer))
        assert time.monotonic() < deadline, (found, answer)
        time.sleep(0.05)


def test_a_server_fetches_its_model_while_it_serves(home, models, tmp_path):
    with Hub(models) as hub, Shoald(tmp_path / "data", roles=ALL_ROLES, args=["--model", LLAMA],
                                    env={**home, "HF_ENDPOINT": hub.url}) as server:
        chat = {"model": LLAMA, "max_tokens": 3, "messages": [{"role": "user", "content": "Hi"}]}
        told, answer = until(server, "/v1/chat/completions", chat, 200)
        assert answer["model"] == "tiny-llama-instruct"
        assert all("tiny-llama-instruct" in t for t in told), told


def until_asleep(home, server):
    """What nobody asks for falls asleep, and the command line says so."""
    deadline = time.monotonic() + scaled(60)
    while not (server.times_logged("model freed") and
               all(m["asleep"] for m in server.ok("GET", "/v1/status")["models"])):
        assert time.monotonic() < deadline, server.tail()
        time.sleep(0.05)
    out = shoal(home, "--url", f"http://{server.http}", "status")
    assert out.returncode == 0 and "embedder, asleep" in out.stdout, out


def test_a_list_names_models_that_are_still_to_be_fetched(home, models, tmp_path):
    """As that of a package does, which need not carry them."""
    wanted = [{"name": "tiny-bert", "kind": "embedder", "source": BERT, "dims": 64}]
    (tmp_path / "list").mkdir()
    (tmp_path / "list/models.json").write_text(json.dumps(wanted))
    with Hub(models) as hub, Shoald(tmp_path / "data", roles=ALL_ROLES,
                                    args=["--models", tmp_path / "list", "--model-idle", "1s"],
                                    env={**home, "HF_ENDPOINT": hub.url}) as server:
        _, answer = until(server, "/v1/embeddings", {"model": "tiny-bert", "input": "a"}, 200)
        assert len(answer["data"][0]["embedding"]) == 64
        until_asleep(home, server)
        assert server.ok("POST", "/v1/embeddings", {"input": "a"}) == answer
    assert listed(home)["tiny-bert"]["source"] == BERT


def test_a_running_server_has_what_is_pulled_and_not_what_is_removed(home, models, tmp_path):
    with Hub(models) as hub, Shoald(tmp_path / "data", roles=ALL_ROLES, env=home) as server:
        text = {"model": BERT, "input": "a word"}
        assert server.call("POST", "/v1/embeddings", text)[0] == 404
        assert shoal(home, "model", "pull", BERT, hub=hub).returncode == 0
        _, answer = until(server, "/v1/embeddings", text, 200)
        assert len(answer["data"][0]["embedding"]) == 64
        assert shoal(home, "model", "remove", "tiny-bert").returncode == 0
        until(server, "/v1/embeddings", text, 404)


def test_a_chat_has_no_more_blanks_than_its_template(home, tmp_path):
    """SentencePiece puts one before each text that it is given, and the chat comes in parts."""
    spm = sentence_piece("\u2581[]/INSTHelo!", [("\u2581", "H"), ("l", "l"), ("l", "o")])
    with Hub({LLAMA: tiny_llama(spm=spm)}) as hub:
        assert shoal(home, "model", "pull", LLAMA, hub=hub).returncode == 0
    with Shoald(tmp_path / "data", roles=ALL_ROLES, args=["--model", LLAMA], env=home) as server:
        chat = {"max_tokens": 1, "messages": [{"role": "user", "content": "Hello!"}]}
        usage = server.ok("POST", "/v1/chat/completions", chat)["usage"]
    pieces = ["<s>", *"_[INST]", "_H", "e", "ll", "o", "!", *"_[/INST]"]
    assert usage["prompt_tokens"] == len(pieces)


def test_thinking_is_switched_off_where_the_template_can(home, models, tmp_path):
    """Such a template ends in an empty thought then; the tokens of a prompt show it."""
    thinks = json.loads(models[LLAMA]["tokenizer_config.json"])
    thinks["chat_template"] += (
        "{% if enable_thinking is false %}{{ '<think>\n\n</think>\n\n' }}{% endif %}")
    other = {**models[LLAMA], "tokenizer_config.json": json.dumps(thinks).encode()}
    with Hub({**models, "someone/Thinker": other}) as hub:
        assert shoal(home, "model", "pull", LLAMA, hub=hub).returncode == 0
        assert shoal(home, "model", "pull", "someone/Thinker", hub=hub).returncode == 0
    with Shoald(tmp_path / "data", roles=ALL_ROLES, args=["--model", LLAMA], env=home) as server:
        chat = {"max_tokens": 1, "messages": [{"role": "user", "content": "Hi"}]}
        plain, switched = (server.ok("POST", "/v1/chat/completions", {**chat, "model": model})
                           for model in (LLAMA, "someone/Thinker"))
    more = switched["usage"]["prompt_tokens"] - plain["usage"]["prompt_tokens"]
    assert more == len("<think>\n\n</think>\n\n") - 4  # "th" and "in" are a token each
