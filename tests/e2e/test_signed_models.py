"""Signatures and bundles of models. OpenSSH makes the keys, and is the peer for the format."""

import base64
import json
import os
import pathlib
import shutil
import subprocess
import tarfile
import textwrap

import pytest
from hub import tiny_bert, tiny_llama
from needs import need_program
from shoald import ALL_ROLES, BIN, Shoald, scaled, until

NAMES = ["first", "second", "writer"]


def shoal(store, *words):
    env = {**os.environ, "HF_HUB_OFFLINE": "1", "XDG_DATA_HOME": str(store.parent / "unused")}
    return subprocess.run([BIN / "shoal", "--models", store, "model", *words], env=env, text=True,
                          capture_output=True, check=False, timeout=scaled(60))


def keygen(*words, text=None):
    return subprocess.run([need_program("ssh-keygen"), "-q", *words], input=text,
                          capture_output=True, text=True, check=True).stdout


def listed(store):
    return json.loads((store / "models.json").read_text())


def edit(store, index, **members):
    models = listed(store)
    models[index].update(members)
    (store / "models.json").write_text(json.dumps(models))


def statement(model):
    return "name {name}\nkind {kind}\nsha256 {sha256}\n".format(**model)


def pull(store, name, files):
    source = store.parent / "sources" / name
    for file, content in files.items():
        (source / file).parent.mkdir(parents=True, exist_ok=True)
        (source / file).write_bytes(content if isinstance(content, bytes) else content.encode())
    out = shoal(store, "pull", source)
    assert out.returncode == 0, out.stderr


def flip(path, at):
    content = bytearray(path.read_bytes())
    content[at] ^= 1
    path.write_bytes(content)


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    folder = tmp_path_factory.mktemp("made")
    for key in "ours", "theirs":
        keygen("-t", "ed25519", "-N", "", "-f", folder / key)
    for name, files in zip(NAMES, [tiny_bert(), tiny_bert(), tiny_llama()]):
        pull(folder / "store", name, files)
    return folder


@pytest.fixture
def store(made, tmp_path):
    return pathlib.Path(shutil.copytree(made / "store", tmp_path / "share/shoal/models"))


def test_openssh_makes_and_accepts_the_same_signatures(made, store, tmp_path):
    out = shoal(store, "sign", "first", "--signing-key", made / "ours")
    assert keygen("-l", "-f", made / "ours.pub").split()[1] in out.stdout, out.stderr
    first, second, _ = listed(store)
    assert first["name"] == "first" and "signature" not in second
    theirs = keygen("-Y", "sign", "-n", "shoal-model", "-f", made / "ours", text=statement(first))
    begin, *lines, end = theirs.splitlines()
    assert "".join(lines) == first["signature"]
    (tmp_path / "sig").write_text("\n".join([begin, *textwrap.wrap(first["signature"]), end, ""]))
    keygen("-Y", "check-novalidate", "-n", "shoal-model", "-s", tmp_path / "sig",
           text=statement(first))


def test_the_list_shows_signers_and_says_when_there_are_no_models(made, store, tmp_path):
    assert shoal(store, "sign", "first", "--signing-key", made / "ours").returncode == 0
    edit(store, 1, signature=listed(store)[0]["signature"])
    rows = {line.split()[0]: line for line in shoal(store, "list").stdout.splitlines()}
    assert keygen("-l", "-f", made / "ours.pub").split()[1] in rows["first"]
    assert "was altered" in rows["second"] and "not signed" in rows["writer"]
    assert "does not exist" in shoal(tmp_path / "none", "list").stderr
    assert "has no models" in shoal(tmp_path, "list").stderr


def test_signing_refuses_bad_keys_and_changed_files(made, store, tmp_path):
    keygen("-t", "ed25519", "-N", "secret", "-a", "1", "-f", tmp_path / "locked")
    keygen("-t", "ecdsa", "-N", "", "-f", tmp_path / "ecdsa")
    begin, *lines, end = (made / "ours").read_text().splitlines()
    fields = bytearray(base64.b64decode("".join(lines)))
    fields[fields.index(b"\0\0\0\x40") + 10] ^= 1  # The seed no longer fits the public key.
    (tmp_path / "unfit").write_text(f"{begin}\n{base64.b64encode(fields).decode()}\n{end}\n")
    flip(store / "second.gguf", -1)
    before = listed(store)
    for key, cause in [(tmp_path / "locked", "passphrase"), (tmp_path / "ecdsa", "type ed25519"),
                       (tmp_path / "unfit", "private key is damaged"),
                       (made / "ours.pub", "no private key"), (made / "ours", "was altered")]:
        out = shoal(store, "sign", "--signing-key", key)
        assert out.returncode == 1 and cause in out.stderr, out.stderr
    assert listed(store) == before


def test_a_server_with_keys_names_why_it_refuses_a_model(made, store, tmp_path):
    model = listed(store)[0]
    names = ["good", "unsigned", "foreign", "renamed", "changed", "garbled"]
    for name in names:
        shutil.copy(store / model["file"], store / f"{name}.gguf")
    (store / "models.json").write_text(
        json.dumps([{**model, "name": name, "file": f"{name}.gguf"} for name in names]))
    assert shoal(store, "sign", "good", "changed", "--signing-key", made / "ours").returncode == 0
    assert shoal(store, "sign", "foreign", "--signing-key", made / "theirs").returncode == 0
    edit(store, 3, signature=listed(store)[0]["signature"])
    edit(store, 5, signature=listed(store)[0]["signature"][:-8])
    flip(store / "changed.gguf", -1)
    causes = {"unsigned": "it is not signed", "renamed": "it was altered", "changed": "SHA-256 is",
              "foreign": keygen("-l", "-f", made / "theirs.pub").split()[1],
              "garbled": "its signature is damaged"}
    with Shoald(tmp_path / "data", roles=ALL_ROLES, env={"XDG_DATA_HOME": str(tmp_path / "share")},
                args=["--models", store, "--model-keys", made / "ours.pub"]) as server:
        def embed(name):
            return server.call("POST", "/v1/embeddings", {"model": name, "input": "a"})

        until(lambda: embed("good")[0] == 200, [server])
        for name, cause in causes.items():
            status, body = embed(name)
            assert status == 503 and cause in json.dumps(body), (name, body)
        assert shoal(store, "sign", "unsigned", "--signing-key", made / "ours").returncode == 0
        until(lambda: embed("unsigned")[0] == 200, [server])
        assert shoal(store, "sign", "good", "--signing-key", made / "theirs").returncode == 0
        until(lambda: causes["foreign"] in json.dumps(embed("good")[1]), [server])


def status_of(server):
    return subprocess.run([BIN / "shoal", "--url", f"http://{server.http}", "model", "status"],
                          text=True, capture_output=True, check=True, timeout=scaled(60)).stdout


def worker_of(gateway, folder, store, *args):
    return Shoald(folder, roles="generator", join=gateway.nng, http="off", name="w",
                  args=["--models", store, *args], env={"XDG_DATA_HOME": str(folder)})


def test_a_gateway_with_keys_refuses_the_unsigned_models_of_workers_without(made, store, tmp_path):
    assert shoal(store, "sign", "second", "--signing-key", made / "ours").returncode == 0
    keys = ["--model-keys", made / "ours.pub"]

    def embed(server, **model):
        return server.call("POST", "/v1/embeddings", {"input": "a", **model})

    def check(strict):
        until(lambda: embed(strict, model="second")[0] == 200, [strict])
        assert embed(strict)[1]["model"] == "second"
        status, body = embed(strict, model="first")
        assert status == 503 and "is refused: it is not signed" in json.dumps(body), body
        assert "refused" in status_of(strict)
        assert "first at w: it is not signed" in status_of(strict)

    with Shoald(tmp_path / "a", name="a", args=keys) as strict, \
            Shoald(tmp_path / "b", name="b", roles="gateway,node", join=strict.nng) as lax:
        with worker_of(lax, tmp_path / "far", store):
            check(strict)
            assert embed(lax, model="first")[0] == 200 and "refused" not in status_of(lax)
        lax.end()
        with worker_of(strict, tmp_path / "share", store):  # The store is its own.
            until(lambda: "this one" in status_of(strict), [strict])
            check(strict)
            assert shoal(store, "sign", "first", "--signing-key", made / "ours").returncode == 0
            until(lambda: embed(strict, model="first")[0] == 200, [strict])


def test_the_status_names_shared_names_pins_and_models_too_large(store, tmp_path):
    with Shoald(tmp_path / "a", args=["--pin", "second=gpu", "--pin", "typo=w"]) as a, \
            worker_of(a, tmp_path / "one", store, "--model-memory", "1KB"):
        until(lambda: "cannot be split" in status_of(a), [a])
        status, body = a.call("POST", "/v1/embeddings", {"input": "a", "model": "second"})
        assert status == 503 and "--pin second=gpu" in json.dumps(body), body
        shown = " ".join(status_of(a).split())
        assert "--name" not in shown and "second w pinned elsewhere" in shown
        assert "second gpu 0 no worker has this label or name" in shown
        assert "typo w 1 no worker has this model" in shown
        with worker_of(a, tmp_path / "two", store):
            until(lambda: a.times_logged("two workers have the same name"), [a])
            assert status_of(a).count("another worker has this --name") == 2


def test_a_signature_travels_to_a_peer_that_takes_nothing_unsigned(made, store, tmp_path):
    assert shoal(store, "sign", "second", "--signing-key", made / "ours").returncode == 0
    for i in range(2):
        edit(store, i, source=f"someone/{NAMES[i]}")
    wanted, home = tmp_path / "wanted", tmp_path / "home"
    wanted.mkdir()
    (wanted / "models.json").write_text(json.dumps(
        [{key: model[key] for key in ("name", "kind", "dims", "source")}
         for model in listed(store)[:2]]))
    env = {"XDG_DATA_HOME": str(home), "HF_HUB_OFFLINE": "1"}
    with Shoald(tmp_path / "a", roles=ALL_ROLES, args=["--models", store], env=env) as a:
        a.wait_models()
        with Shoald(tmp_path / "w", roles="generator", join=a.nng, http="off", env=env,
                    args=["--models", wanted, "--model-keys", made / "ours.pub"]) as w:
            until(lambda: w.times_logged("model copied"), [w])
            assert w.times_logged("it is not signed") and w.times_logged("no worker has given")
        with worker_of(a, tmp_path / "strict", store, "--model-keys", made / "ours.pub"):
            until(lambda: "first w refused" in " ".join(status_of(a).split()), [a])
    assert listed(home / "shoal/models") == [listed(store)[1]]


@pytest.mark.parametrize("text, cause", [("# none\n", "no key"), ("ssh-rsa AAAA\n", "line 1"),
                                         ("\nssh-ed25519 AAAA\n", "line 2")])
def test_a_bad_file_of_keys_stops_the_start(tmp_path, text, cause):
    (tmp_path / "keys").write_text(text)
    command = Shoald(tmp_path / "data", args=["--model-keys", tmp_path / "keys"]).command
    out = subprocess.run(command, capture_output=True, text=True, check=False, timeout=scaled(30))
    assert out.returncode != 0 and "--model-keys" in out.stderr and cause in out.stderr, out.stderr


def test_a_bundle_installs_with_its_signatures(made, store, tmp_path):
    bundle, there = tmp_path / "models.tar", tmp_path / "there"
    assert shoal(store, "bundle", bundle, "--signing-key", made / "ours").returncode == 0
    assert not any("signature" in model for model in listed(store))
    with tarfile.open(bundle) as archive:
        inside = json.load(archive.extractfile("models.json"))
        assert archive.getnames()[1:] == [model["file"] for model in inside]
    for _ in range(2):
        out = shoal(there, "install", bundle, "--model-keys", made / "ours.pub")
        assert out.returncode == 0 and out.stdout.count("signed by") == len(NAMES), out.stderr
    assert shoal(store, "sign", "--signing-key", made / "ours").returncode == 0
    assert listed(there) == listed(store)
    for model in listed(store):
        assert (there / model["file"]).read_bytes() == (store / model["file"]).read_bytes()


def test_a_bad_bundle_changes_nothing(made, store, tmp_path):
    bundle, there = tmp_path / "models.tar", tmp_path / "there"
    assert shoal(store, "bundle", bundle, "--signing-key", made / "ours").returncode == 0
    whole = bundle.read_bytes()
    for content, words, cause in [
        (whole, ["--model-keys", made / "theirs.pub"], "not in --model-keys"),
        (whole[:-4000], [], "ends too early"),
        (whole[:-4000] + bytes([whole[-4000] ^ 1]) + whole[-3999:], [], "writer: it was altered"),
        (whole.replace(b'"name":"first"', b'"name":"other"'), [], "other: it was altered"),
        (whole.replace(b'"name":"first"', b'"name":"../up"'), [], "no file can have"),
        (b"no bundle", [], "no bundle"),
    ]:
        bundle.write_bytes(content)
        out = shoal(there, "install", bundle, *words)
        assert out.returncode == 1 and cause in out.stderr, out.stderr
        assert not list(there.glob("[!.]*"))
    out = shoal(store, "bundle", bundle)
    assert out.returncode == 1 and "exists and is no bundle" in out.stderr, out.stderr
    assert bundle.read_bytes() == b"no bundle"
    assert "name the bundle's file first" in shoal(store, "bundle", "writer").stderr
    bundle.write_bytes(whole)
    flip(store / "writer.gguf", -1)
    out = shoal(store, "bundle", bundle)
    assert out.returncode == 1 and "writer: it was altered" in out.stderr, out.stderr
    assert bundle.read_bytes() == whole


def test_a_bundle_does_not_replace_an_embedder_by_something_else(store, tmp_path):
    other, bundle = tmp_path / "other/store", tmp_path / "models.tar"
    pull(other, "first", tiny_llama())
    assert shoal(other, "bundle", bundle).returncode == 0
    before = listed(store)
    out = shoal(store, "install", bundle)
    assert out.returncode == 1 and "other vectors" in out.stderr, out.stderr
    assert listed(store) == before
