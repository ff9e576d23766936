"""Downloads from a hub that redirects as huggingface.co does, beside the official client's."""

import json
import subprocess
from pathlib import Path

import pytest
from hub import COMMIT, Hub
from shoald import scaled
from test_models import BERT, home, listed, models, shoal  # noqa: F401

# ruff: noqa: F811

ROOT = Path(__file__).parents[2]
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
        hub.gone, hub.renamed = {"f" * 40}, {"former/name": BERT}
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
