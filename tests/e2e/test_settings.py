"""The settings file, and how commands with different settings share the process of the folders.
Mock providers embed."""

import json
import shutil
import stat
import urllib.request

import pytest
from shoald import BIN, MODELS, SMALL_EMBEDDER, link_models, until
from test_backlog import MODEL, embedded
from test_embedder_change import Embedders, text_of
from test_folder import User, call
from test_folders import make_owner

KEY = "sk-only-for-this-test"


@pytest.fixture
def owner(tmp_path):
    """Its environment is as empty as an assistant's, and its settings are in the file."""
    for made in make_owner(tmp_path):
        made.spec = made.env["SHOALD_PROVIDER"]
        made.env = {name: value for name, value in made.env.items() if "SHOALD_" not in name}
        made.run("config", "set", "models", "off")
        made.run("config", "set", "provider", made.spec)
        yield made


def settings_of(user):
    return user.home / ".config/shoal/settings"


def shown(user, **more):
    return json.loads(user.run("--json", "config", **more)[0])["settings"]


def finds(assistant, text):
    result = call(assistant, "grep", pattern=text)
    return not result["isError"] and text in json.dumps(result)


def test_settings_are_checked_and_secrets_are_not_shown(tmp_path):
    user = User(tmp_path.resolve())
    assert shown(user) == {} and not settings_of(user).exists()
    with Embedders() as provider:
        keyed = f"{provider.url},key-env=A_KEY,header=X-Team:{KEY},embedder={MODEL}"
        specs = f"{keyed} {provider.url.replace('://', f'://ada:{KEY}@')},name=second"
        assert "export A_KEY" in user.run("config", "set", "provider", specs, code=1)[1]
        told = [*user.run("config", "set", "provider", specs, env={"A_KEY": KEY}),
                *user.run("config", "set", "provider", specs),
                *user.run("config", "set", "hf-token", "-", text=KEY + "\n"),
                *user.run("--json", "config")]
        assert not provider.requests
    assert KEY not in "".join(told) and shown(user)["key"] == "A_KEY=***"
    assert settings_of(user).read_text().count(KEY) == 4
    assert stat.S_IMODE(settings_of(user).stat().st_mode) == 0o600
    settings_of(user).chmod(0o644)
    assert shown(user)["hf-token"] == "***"
    assert stat.S_IMODE(settings_of(user).stat().st_mode) == 0o600

    before = settings_of(user).read_text()
    for name, value in [("threads", "many"), ("modle", "best"), ("model", "nothing"), ("model", ""),
                        ("models", "nowhere"), ("provider", "localhost"), ("embedder", "a #b"),
                        ("embedder", "a\nthreads = 2"), ("provider", f"{provider.url},key-file=k")]:
        user.run("config", "set", name, value, code=1)
    assert settings_of(user).read_text() == before
    user.run("config", "unset", "provider")
    assert shown(user) == {"hf-token": "***"}
    assert "SHOALD_MODEL_THREADS overrules" in user.run("config", "set", "threads", "2")[1]


def test_an_unknown_embedder_is_reported_when_it_is_set_and_when_it_is_used(owner):
    assert "no embedder" not in owner.run("config", "set", "embedder", MODEL)[1]  # the provider's
    owner.run("config", "unset", "provider")
    owner.run("config", "set", "models", str(link_models(owner.home / "linked", ["embedder"])))
    assert "no embedder" not in owner.run("config", "set", "embedder", SMALL_EMBEDDER)[1]
    assert "no embedder" not in owner.run("config", "set", "embedder", "best")[1]
    assert 'has no embedder "nope"' in owner.run("config", "set", "embedder", "nope")[1]
    refusal = owner.run("grep", "./notes", "six", code=1)[1]
    assert "the embedder nope, which `shoal config set embedder` has set" in refusal


def test_changes_keep_other_lines_and_each_other(tmp_path):
    user = User(tmp_path.resolve())
    linked = user.home / "dotfile"
    linked.write_text("# mine\nthreads = 1\nthraeds = 2\n")
    settings_of(user).parent.mkdir(parents=True)
    settings_of(user).symlink_to(linked)
    for words in ["config"], ["grep", "./notes", "six"]:
        assert 'line 3: unknown option "thraeds"' in user.run(*words, code=1)[1]
    user.run("--dim", "2", "collection", "create", "books")
    user.run("config", "unset", "thraeds")
    wanted = {"threads": "3", "model": "org/name", "embedder": "e",
              "models": str(user.home / "models")}
    changes = [user.start("config", "set", name, value.removeprefix(f"{user.home}/"))
               for name, value in wanted.items()]
    assert all(change.communicate() and change.returncode == 0 for change in changes)
    assert shown(user) == wanted and linked.read_text().startswith("# mine\nthreads = 3\n")


def test_a_shell_the_console_and_an_assistant_share_one_process(owner):
    shell = {"HF_TOKEN": "made-up", "A_KEY": KEY, "XDG_CONFIG_HOME": f"{owner.home}/config",
             "XDG_DATA_HOME": f"{owner.home}/data"}
    owner.run("config", "set", "provider", f"{owner.spec},key-env=A_KEY", env=shell)
    owner.fill("other/a.txt")
    with owner.running("mcp", "./other") as assistant:
        assert finds(assistant, "thing0x")
        (server,) = owner.servers()
        assert owner.ids("./other") and text_of(0) in embedded(owner.provider)
        assert owner.provider.keys == {f"Bearer {KEY}"}
        with owner.running("ui", "./notes", env=shell) as ui:
            assert ui.stdout.readline() and finds(assistant, "thing0x")
            assert "HF_TOKEN" not in owner.run("grep", "./notes", "six", env=shell)[1]
        tuned = owner.run("grep", "./notes", "six", env={"SHOALD_MODEL_THREADS": "3"})
        assert "SHOALD_MODEL_THREADS does not apply" in tuned[1]
    for env in shell, {}:
        owner.run("grep", "./notes", "six", env=env)
    assert owner.servers() == [server] and not owner.index().exists()

    owner.run("grep", "./notes", "six", env={"SHOALD_MODEL_THREADS": "3"})
    (tuned,) = owner.servers()
    with owner.running("mcp", "./other") as assistant:
        assert finds(assistant, "thing0x") and owner.servers() == [tuned] != [server]
    assert "embeddings  works" in owner.run("provider", "check")[0]


def test_a_changed_file_applies_while_others_are_attached(owner):
    with Embedders() as other, owner.running("ui", "./notes") as ui, \
            owner.running("mcp", "./notes") as assistant:
        first = ui.stdout.readline()
        assert owner.ids("./notes") and finds(assistant, "at six")
        owner.run("config", "set", "provider", f"{other.url},embedder={MODEL}")
        owner.write("new.txt", text_of(0))
        assert "notes/new.txt" in owner.ids("./notes")
        assert ui.stdout.readline() not in ("", first) and finds(assistant, "thing0x")
        owner.write("late.txt", text_of(1))
        assert owner.ids("./notes") and len(owner.servers()) == 1
        assert text_of(1) in embedded(other) and text_of(1) not in embedded(owner.provider)

        good = settings_of(owner).read_text()
        settings_of(owner).write_text(good + "nonsense\n")
        assert "line 3" in json.dumps(call(assistant, "grep", pattern="six"))
        settings_of(owner).write_text(good)
        assert finds(assistant, "at six")
        ui.kill()
        ui.wait()
        owner.run("config", "unset", "provider")
        assert not owner.servers()


def test_a_provider_of_one_command_gets_only_its_folder(owner):
    owner.fill("public/a.txt", "private/b.txt", "private/sub/c.txt")
    with Embedders() as other:
        env = {"SHOALD_PROVIDER": f"{other.url},embedder={MODEL}"}
        with owner.running("ui", "./private") as ui:
            assert ui.stdout.readline()
            (console,) = owner.servers()
            assert "an index of its own" in owner.run("--wait", "documents", "./public", env=env)[1]
            assert owner.ids("./private/sub", env=env) == ["sub/c.txt"]
            assert len(owner.ids("./private")) == 2
            assert len(owner.servers()) == 2 and console in owner.servers()
        assert sorted(embedded(other)) == [text_of(0), text_of(2)]
        assert text_of(0) not in embedded(owner.provider)
    assert [f.get("process") for f in owner.folders()] == [None, 2, 2]
    assert owner.holds("thing0x")
    owner.run("forget", "./public", "./private")
    assert not owner.folders() and not owner.holds("thing0x") and not owner.holds("thing2x")


def test_an_assistant_shares_an_exported_provider_for_its_folder_while_that_is_open(owner):
    owner.run("config", "unset", "provider")
    owner.fill("public/a.txt", "private/b.txt")
    env = {"SHOALD_PROVIDER": owner.spec}
    with owner.running("folders", "open", "--wait", "./public", env=env) as script, \
            owner.running("mcp", "./public" if script.stdout.readline() else "") as assistant:
        (server,) = owner.servers()
        assert finds(assistant, "thing0x") and owner.servers() == [server]
        with owner.running("mcp", "./private") as stranger:
            call(stranger, "search", text="a private question")
            assert len(owner.servers()) == 2
        script.stdin.close()
        script.wait()
        call(assistant, "search", text="a private question")
        assert server not in owner.servers()
    sent = str(owner.provider.requests)
    assert "thing0x" in sent and "thing1x" not in sent and "private question" not in sent


@pytest.mark.skipif(not MODELS.is_dir(), reason="the build has no models")
def test_a_replaced_program_and_added_models_apply_while_others_are_attached(owner):
    def install():
        """The new file has the time of the old one."""
        shutil.copy2(BIN / "shoald", programs / "new")
        (programs / "new").replace(programs / "shoald")

    def models():
        request = urllib.request.Request(f"{console}/v1/models",
                                         headers={"api-key": (owner.index() / "key").read_text()})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as got:
            return {model["id"] for model in json.load(got)["data"]}

    programs = owner.home / "build/bin"
    programs.mkdir(parents=True)
    (programs / "shoal-extract").symlink_to((BIN / "shoal-extract").resolve())
    install()
    owner.env["SHOAL_SHOALD"] = str(programs / "shoald")
    owner.run("config", "unset", "models")
    with owner.running("ui", "./notes") as ui, owner.running("mcp", "./notes") as assistant:
        console = ui.stdout.readline().partition("/dashboard")[0]
        assert console and finds(assistant, "at six")
        first = owner.open("./notes")
        install()
        second = owner.open("./notes")
        assert second["key"] != first["key"] and second["key"] in ui.stdout.readline()
        assert finds(assistant, "at six")

        listed = link_models(owner.home / "new-models", ["embedder"]) / "models.json"
        name = json.loads(listed.read_text())[0]["name"]
        assert name not in models()
        listed.parent.rename(owner.home / "build/models")
        third = owner.open("./notes")
        assert third["key"] in ui.stdout.readline() and finds(assistant, "at six")
        until(lambda: name in models())
        assert owner.open("./notes")["key"] == third["key"] and len(owner.servers()) == 1
