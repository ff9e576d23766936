"""Which of a repository's files make a model, and what is refused before its download. The hub is
hub.py; test_models.py has the life of a pulled model."""

import json
from pathlib import Path

import pytest
from hub import Hub, changed, tiny_bert, tiny_llama, with_modules
from test_models import BERT, LLAMA, home, listed, models, shoal  # noqa: F401
from tiny_gguf import Gguf

# ruff: noqa: F811


def pull(home, files, name="someone/Tiny", reference=None):
    """Returns what the command printed, and what the hub was asked."""
    with Hub({name: files}) as hub:
        return shoal(home, "model", "pull", reference or name, hub=hub), hub.asked


def pulled(home, name="tiny"):
    return Path(listed(home)[name]["path"]).read_bytes()


def converted(home, files):
    out, _ = pull(home, files, "someone/Converted")
    assert out.returncode == 0, out.stderr
    data = pulled(home, "converted")
    Path(listed(home)["converted"]["path"]).with_name("models.json").unlink()
    return data


@pytest.fixture(scope="module")
def llama(models, tmp_path_factory):
    """The GGUF file of the tiny language model."""
    return converted({"HOME": str(tmp_path_factory.mktemp("home"))}, models[LLAMA])


def downloads(asked, ending):
    return [path for method, path, part in asked
            if method == "GET" and path.endswith(ending) and not part]


# --- GGUF files -----------------------------------------------------------------------------------

def test_parts_in_a_folder_are_chosen_and_joined(home, llama):
    files = {"config.json": b'{"model_type": "qwen2"}', "tiny-q2_k.gguf": b"two bits",
             "tiny-Q4_0_4_4.gguf": b"a type that is gone",
             **Gguf(llama).split("Q4_K_M/tiny-Q4_K_M", 3)}
    out, _ = pull(home, files)
    assert out.stdout.startswith("tiny: generator"), out.stderr
    assert pulled(home) == llama
    part = "someone/Tiny/Q4_K_M/tiny-Q4_K_M-00002-of-00003.gguf@refs/pr/1"
    out, asked = pull(home, files, reference=part)
    assert out.returncode == 0 and pulled(home, "tiny-q4_k_m") == llama, out.stderr
    assert "/resolve/refs%2Fpr%2F1/" in asked[0][1]


def test_parts_on_this_machine_are_joined_and_stay(home, llama, tmp_path):
    parts = Gguf(llama).split("mine", 2)
    for name, data in parts.items():
        (tmp_path / name).write_bytes(data)
    first, second = (tmp_path / name for name in parts)
    out = shoal(home, "--json", "model", "pull", first)
    assert out.returncode == 0, out.stderr
    assert (tmp_path / "share/shoal/models/mine.gguf").read_bytes() == llama
    second.write_bytes(second.read_bytes()[:-100])
    out = shoal(home, "model", "pull", first)
    assert out.returncode == 1 and f"{second.name} is no whole" in out.stderr, out.stderr


def test_a_mirror_that_knows_no_ranges_will_do(home, llama):
    large_head = Gguf(llama).put("general.description", "long " * 30000).whole()
    with Hub({"someone/Tiny": {"tiny.gguf": large_head}}) as hub:
        hub.knows_ranges = False
        out = shoal(home, "model", "pull", "someone/Tiny", hub=hub)
    assert out.returncode == 0 and pulled(home) == large_head, out.stderr


def without(model, tensor):
    del model.tensors[tensor]
    return model


@pytest.mark.parametrize("change, says", [
    (lambda m: m.rename("llama", "next-year"), "next-year"),
    (lambda m: m.put("tokenizer.ggml.pre", "next-year"), "next-year"),
    (lambda m: m.put("tokenizer.chat_template", "{% next_year %}"), "template"),
    (lambda m: m.put("general.type", "adapter"), "adapter"),
    (lambda m: m.rename("llama", "bert"), "pooling"),
    (lambda m: without(m, "blk.1.ffn_up.weight"), "blk.1.ffn_up.weight"),
])
def test_a_file_that_will_not_run_is_refused_by_its_head(home, llama, change, says):
    out, asked = pull(home, change(Gguf(llama)).split("tiny", 2))
    assert out.returncode == 1 and says in out.stderr, out.stderr
    assert not downloads(asked, ".gguf") and not listed(home)


def test_the_pooling_tells_an_embedder_of_any_family(home, llama):
    """It gets eight bits, since its results are compared."""
    embedder = Gguf(llama).put("llama.pooling_type", 3).whole()
    out, asked = pull(home, {"tiny-q4_0.gguf": embedder, "tiny-q8_0.gguf": embedder})
    assert out.stdout.startswith("tiny: embedder"), out.stderr
    assert [path.rsplit("/", 1)[1] for path in downloads(asked, ".gguf")] == ["tiny-q8_0.gguf"]


# --- a busy hub -----------------------------------------------------------------------------------

def test_a_busy_hub_is_asked_again(home, llama):
    with Hub({"someone/Tiny": {"tiny.gguf": llama}}) as hub:
        hub.refusals = [("/config.json", 429, {"RateLimit": '"resolvers";r=0;t=1'}),
                        ("/revision/main", 503, {})]
        out = shoal(home, "model", "pull", "someone/Tiny", hub=hub)
        assert out.returncode == 0 and not hub.refusals, out.stderr
        for fields in ({"Retry-After": "4000"}, {"RateLimit": '"resolvers";r=0;t=4000'}):
            hub.refusals = [("/config.json", 429, fields)]
            out = shoal(home, "model", "pull", "someone/Tiny", hub=hub)
            assert out.returncode == 1 and "4000 seconds" in out.stderr, out.stderr


# --- settings -------------------------------------------------------------------------------------

def test_rope_parameters_are_read(home, models):
    files = changed(models[LLAMA], "config.json", rope_theta=None,
                    rope_parameters={"rope_type": "default", "rope_theta": 100000})
    assert Gguf(converted(home, files)).value("llama.rope.freq_base", "f") == 100000


def test_smollm3_is_of_its_own_architecture(home):
    files = changed(tiny_llama(dim=32, layers=4, inner=32), "config.json", model_type="smollm3",
                    architectures=["SmolLM3ForCausalLM"], no_rope_layers=[1, 1, 1, 0])
    assert Gguf(converted(home, files)).value("smollm3.block_count", "I") == 4
    out, _ = pull(home, changed(files, "config.json", no_rope_layers=[1, 0, 1, 0]))
    assert out.returncode == 1 and "no_rope_layers" in out.stderr


@pytest.mark.parametrize("name, file, members, says", [
    (LLAMA, "config.json", {"rope_parameters": {"rope_type": "yarn"}}, "yarn"),
    (LLAMA, "config.json", {"rope_theta": "1e5"}, "rope_theta"),
    (LLAMA, "config.json", {"sliding_window": 64}, "sliding_window"),
    (LLAMA, "config.json", {"next_years_setting": 1}, "next_years_setting"),
    (LLAMA, "tokenizer_config.json", {"chat_template": "{% next_year %}"}, "template"),
    (LLAMA, "tokenizer.json", {"normalizer": {"type": "NFC"}}, "normalizer"),
    (BERT, "config.json", {"position_embedding_type": "relative_key"}, "relative_key"),
    (BERT, "config.json", {"architectures": ["BertForSequenceClassification"],
                           "id2label": {"0": "bad", "1": "good"}}, "id2label"),
    (BERT, "1_Pooling/config.json", {"pooling_mode": "weightedmean"}, "weightedmean"),
    (BERT, "1_Pooling/config.json", {"pooling_mode_max_tokens": True}, "pooling_mode_max_tokens"),
    (BERT, "config_sentence_transformers.json", {"similarity_fn_name": "dot"}, "dot"),
])
def test_a_setting_that_is_not_understood_is_refused(home, models, name, file, members, says):
    out, asked = pull(home, changed(models[name], file, **members))
    assert out.returncode == 1 and says in out.stderr, out.stderr
    assert not downloads(asked, ".safetensors") and not listed(home)


def test_a_step_that_is_not_understood_is_refused(home, models):
    files = with_modules(models[BERT], "mean")
    steps = [*json.loads(files["modules.json"]),
             {"path": "2_LSTM", "type": "sentence_transformers.models.LSTM"}]
    out, _ = pull(home, {**files, "modules.json": json.dumps(steps).encode()})
    assert out.returncode == 1 and "LSTM" in out.stderr, out.stderr


def test_an_embedder_that_has_changed_stays_beside_its_new_version(home):
    first = tiny_bert(lively=True)
    assert pull(home, first)[0].returncode == 0
    before = pulled(home)
    for _ in range(2):
        out, _ = pull(home, with_modules(first, "cls"))
        assert out.stdout.startswith("tiny-2: embedder") and "other vectors" in out.stderr, out
    assert set(listed(home)) == {"tiny", "tiny-2"} and pulled(home) == before
    assert Gguf(pulled(home, "tiny-2")).value("bert.pooling_type", "I") == 2
    same = changed(first, "config_sentence_transformers.json", prompts={"query": "q "})
    assert pull(home, same)[0].stdout.startswith("tiny: embedder") and pulled(home) != before
