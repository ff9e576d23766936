"""Downloads from a hub that redirects as huggingface.co does, beside the official client's."""

import hashlib
import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from hub import COMMIT, Hub, tiny_bert
from shoald import ALL_ROLES, BIN, Shoald, scaled, until
from test_models import BERT, home, listed, models, shoal  # noqa: F401

# ruff: noqa: F811

ROOT = Path(__file__).parents[2]
GONE = "f" * 40
OFFICIAL_CLIENT = """
import json, sys
from huggingface_hub import errors, hf_hub_download, model_info

def refusal(*args, **options):
    try:
        hf_hub_download(*args, **options)
    except errors.HfHubHTTPError as error:
        return type(error).__name__

name = sys.argv[1]
info = model_info(name)
print(json.dumps({
    "commit": info.sha,
    "files": {s.rfilename: hf_hub_download(name, s.rfilename) for s in info.siblings},
    "renamed": hf_hub_download("former/name", "config.json"),
    "refusals": [refusal(name, "none.json"), refusal(name, "config.json", revision="f" * 40),
                 refusal("someone/Missing", "config.json")],
}))
"""


def test_the_official_client_accepts_the_hub_of_the_tests(home, models):
    build = [ROOT / "deps/venv.sh", "build", Path(__file__).with_name("hub_client.txt")]
    python = Path(subprocess.check_output(build, text=True).strip()) / "bin/python"
    with Hub(models) as hub:
        hub.gone, hub.renamed = {GONE}, {"former/name": BERT}
        env = home | {"HF_ENDPOINT": hub.url, "HF_HOME": home["HOME"], "HF_HUB_DISABLE_XET": "1"}
        command = [python, "-c", OFFICIAL_CLIENT, BERT]
        got = json.loads(subprocess.check_output(command, env=env, timeout=scaled(120)))
    assert got["commit"] == COMMIT and hub.storage_asked
    assert {name: Path(path).read_bytes() for name, path in got["files"].items()} == models[BERT]
    assert Path(got["renamed"]).read_bytes() == models[BERT]["config.json"]
    assert got["refusals"] == [
        "RemoteEntryNotFoundError",
        "RevisionNotFoundError",
        "RepositoryNotFoundError",
    ]


@pytest.mark.parametrize("lacks", ["redirects", "knows_sizes", "knows_head"])
def test_a_mirror_gives_the_same_model_as_the_hub(home, models, lacks):
    with Hub(models) as hub:
        out = shoal(home, "model", "pull", BERT, hub=hub)
        assert out.returncode == 0, out.stderr
        expected = Path(listed(home)["tiny-bert"]["path"]).read_bytes()
        assert shoal(home, "model", "remove", "tiny-bert").returncode == 0
        setattr(hub, lacks, False)
        out = shoal(home, "model", "pull", BERT, hub=hub)
    assert out.returncode == 0, out.stderr
    assert Path(listed(home)["tiny-bert"]["path"]).read_bytes() == expected


def test_a_renamed_repository_is_followed(home, models):
    with Hub(models) as hub:
        hub.renamed = {"someone/Former": BERT}
        out = shoal(home, "model", "pull", "someone/Former", hub=hub)
    assert out.returncode == 0 and out.stdout.startswith("former: embedder"), out.stderr


def test_the_other_host_gets_neither_the_token_nor_a_head_request(home, models):
    with Hub(models, token="hf_secret") as hub:
        out = shoal(home, "model", "pull", BERT, hub=hub, HF_TOKEN="hf_secret")
    assert out.returncode == 0, out.stderr
    assert set(hub.storage_asked) == {("GET", None)}


def weights_sum(files):
    return hashlib.sha256(files["model.safetensors"]).hexdigest()


def test_the_main_branch_stands_in_for_a_lost_commit_only_with_the_pinned_weights(home, models):
    command = ["model", "pull", f"{BERT}@{GONE}"]
    with Hub(models) as hub:
        hub.gone = {GONE}
        unpinned = shoal(home, *command, hub=hub)
        other = shoal(home, "--sha256", weights_sum(tiny_bert(layers=2)), *command, hub=hub)
        assert unpinned.returncode == 1 and other.returncode == 1 and not listed(home)
        same = shoal(home, "--sha256", weights_sum(models[BERT]), *command, hub=hub)
    assert "the revision is gone, and on the main branch: SHA-256" in other.stderr
    assert same.returncode == 0 and "the revision is gone" in same.stderr, same.stderr
    assert "tiny-bert" in listed(home)


def test_a_server_takes_the_main_branch_by_the_checksum_in_its_list(tmp_path, models):
    entry = {"name": "tiny-bert", "kind": "embedder", "source": f"{BERT}@{GONE}"}
    entry["weights_sha256"] = weights_sum(models[BERT])
    (tmp_path / "models.json").write_text(json.dumps([entry]))
    with Hub(models) as hub:
        hub.gone = {GONE}
        env = {"HF_ENDPOINT": hub.url, "no_proxy": "*", "XDG_DATA_HOME": str(tmp_path / "home")}
        args = ["--models", tmp_path]
        with Shoald(tmp_path / "data", roles=ALL_ROLES, args=args, env=env) as server:
            request = {"model": "tiny-bert", "input": "a"}
            until(lambda: server.call("POST", "/v1/embeddings", request)[0] == 200, [server])


def test_the_wheel_and_the_build_pin_the_same_weights():
    lines = (ROOT / "deps/models.txt").read_text().splitlines()
    built = {tuple(line.split()[:2]) for line in lines}
    for model in json.loads((ROOT / "python/models.json").read_text()):
        assert (model["source"], model["weights_sha256"]) in built


@pytest.fixture
def small_tree(tmp_path, models):
    """The build's scripts with two tiny models, and stand-ins for the compilers."""
    tree = tmp_path / "tree"
    for folder in "deps", "scripts", "python", "build", "fake":
        (tree / folder).mkdir(parents=True)
    for name in ("deps/lib.sh", "deps/plan.sh", "deps/models.sh", "scripts/build.sh",
                 ".python-version"):
        shutil.copy(ROOT / name, tree / name)
    for name in "deps/tools.sh", "deps/install.sh", "fake/cmake":
        (tree / name).symlink_to(shutil.which("true"))
    (tree / "build/bin").symlink_to(BIN)
    sha256 = weights_sum(models[BERT])
    sources = {"first": f"someone/First@{COMMIT}", "tiny-bert": f"{BERT}@{COMMIT}"}
    (tree / "deps/models.txt").write_text("".join(f"{s} {sha256}\n" for s in sources.values()))
    entries = [
        {"name": name, "kind": "embedder", "source": source, "weights_sha256": sha256}
        for name, source in sources.items()
    ]
    (tree / "python/models.json").write_text(json.dumps(entries))
    return tree


def test_a_failed_download_does_not_fail_the_build(home, models, small_tree):
    def build():
        env = home | {"HF_ENDPOINT": hub.url, "SHOAL_CACHE": str(small_tree / "cache")}
        env["PATH"] = f"{small_tree}/fake:{env['PATH']}"
        command = [small_tree / "scripts/build.sh"]
        done = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        (listing,) = small_tree.glob("cache/models-*/models.json")
        return done.stderr, json.loads(listing.read_text())

    with Hub(dict(models)) as hub:
        said, (first, second) = build()
        assert "does not hand out someone/First" in said and "by keywords" in said
        assert first.keys() >= {"source", "weights_sha256"} and "file" not in first
        assert second["file"] == "tiny-bert.gguf"
        hub.files["someone/First"] = models[BERT]
        said, entries = build()
    assert [entry["file"] for entry in entries] == ["first.gguf", "tiny-bert.gguf"]
    assert "by keywords" not in said


def test_a_stale_token_blocks_only_a_private_model_and_its_file_is_named(home, models, tmp_path):
    (tmp_path / "token").write_text("hf_stale\n")
    env = home | {"HF_TOKEN_PATH": str(tmp_path / "token"), "HF_HUB_DISABLE_IMPLICIT_TOKEN": "0"}
    with Hub(models) as hub:
        hub.stale_token = "hf_stale"
        public = shoal(env, "model", "pull", BERT, hub=hub)
        private = shoal(env, "model", "pull", "someone/Private", hub=hub)
    assert public.returncode == 0, public.stderr
    assert private.returncode == 1 and "hf_stale" not in private.stderr
    assert "The token has expired" in private.stderr and f"{tmp_path}/token" in private.stderr


def test_the_build_shows_bytes_and_rate_of_the_models_that_it_wants(home, models, small_tree):
    listing = small_tree / "deps/models.txt"
    listing.write_text(listing.read_text().replace("\n", " later\n", 1))
    with Hub(models) as hub:
        env = home | {"HF_ENDPOINT": hub.url, "SHOAL_CACHE": str(small_tree / "cache"),
                      "SHOAL_LEAVE_OUT": "later chat"}
        done = subprocess.run([small_tree / "deps/models.sh", "fetch"], env=env, text=True,
                              capture_output=True, check=True)
    assert re.search(r"\d+ of \d+ MB at \d+\.\d MB/s", done.stderr)
    assert [path for _, path, _ in hub.asked] == [f"/{BERT}/resolve/{COMMIT}/model.safetensors"]


def test_make_ask_waits_only_for_the_four_models_of_an_english_answer(tmp_path):
    left_out = re.search(r'SHOAL_LEAVE_OUT="(.*?)"', (ROOT / "scripts/ask.sh").read_text())[1]
    env = {"PATH": "/usr/bin:/bin", "SHOAL_CACHE": str(tmp_path), "SHOAL_LEAVE_OUT": left_out}
    wanted = subprocess.check_output([ROOT / "deps/models.sh", "missing"], env=env, text=True)
    sizes = dict(re.findall(r"^\| (\S+) \|.* (\d+) MB \|$", (ROOT / "docs/models.md").read_text(),
                            re.MULTILINE))
    assert len(wanted.split()) == 4 and "nli-deberta" in wanted  # It verifies the quote.
    assert sum(int(sizes[name.partition("/")[2]]) for name in wanted.split()) < 1400
