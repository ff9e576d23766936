"""Commands on a folder that is a Git repository: which files are read, what results say of the
others, and what a change of branch costs. The commands have no `git` in their path."""

import json
import os
import subprocess
import time

import pytest
from disk import paths_below
from followed import fill
from shoald import until
from test_backlog import embedded
from test_embedder_change import text_of
from test_folder import call
from test_folders import make_owner

WORD = "hullcheck"


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    for made in make_owner(tmp_path_factory.mktemp("home")):
        made.env["PATH"] = "/nowhere"
        yield made


def git(folder, *commands):
    env = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
    options = ["-c", "user.name=a", "-c", "user.email=a@b", "-c", "protocol.file.allow=always"]
    for command in commands:
        subprocess.run(["git", *options, *command.split()], cwd=folder, env=env, check=True,
                       capture_output=True)


def repository(folder, tracked, untracked="", **texts):
    """Each file has the word, but for those with a text of their own."""
    fill(folder, dict.fromkeys(tracked.split(), WORD) | texts)
    git(folder, "init -q -b main", "add -f .", "commit -m first")
    return fill(folder, dict.fromkeys(untracked.split(), WORD))


def found(user, *words):
    """The files that have the word, without the first part of their ids."""
    lines = user.run("--json", "grep", *words, WORD)[0].splitlines()
    return {json.loads(line)["document"].partition("/")[2] for line in lines}


def told(assistant, tool, **arguments):
    return "\n".join(part["text"] for part in call(assistant, tool, **arguments)["content"])


def test_tracked_files_are_read_but_no_secret_and_nothing_is_run(user):
    read = "a.md .editorconfig .github/workflows/ci.yml build/kept.txt kept.log .env.example"
    secrets = ".env .env.production conf/prod.env .github/deploy.pem .aws/config id_rsa"
    ignores = {".gitignore": "build/\n*.log\n", ".shoalignore": f"*private.md\n# {WORD}\n"}
    app = repository(user.home / "app", f"{read} {secrets} .github/private.md",
                     "new.md .github/draft.yml .idea/x.xml build/out.txt run.log", **ignores)
    (app / "linked.txt").symlink_to(app / ".env")
    (fill(app, {".git/spy": f"#!/bin/sh\n: > {app}/ran\n"}) / ".git/spy").chmod(0o700)
    git(app, f"config core.fsmonitor {app}/.git/spy")
    assert found(user, "./app") == {*read.split(), "new.md"}
    assert not (app / "ran").exists()
    assert "a part of" in user.run("forget", "./app/.github", code=1)[1]

    assert found(user, "./app", "--include", ".github/**") == {".github/workflows/ci.yml",
                                                               ".github/draft.yml"}
    assert found(user, "./app/build") == {"kept.txt", "out.txt"}
    assert WORD in user.run("read", "./app/conf/prod.env")[0]
    fill(app, {".shoalignore": ".github/\n!.env\n!.idea\n"})
    assert found(user, "./app") == {*read.split(), "new.md", ".env", ".idea/x.xml"} - {
        ".github/workflows/ci.yml"}


def test_the_next_result_follows_the_index(user):
    top = fill(user.home / "late", dict.fromkeys(["in/a.md", "in/.ci/b.yml"], WORD))
    assert found(user, "./late/in") == {"a.md"}
    git(top, "init -q", "add .")
    assert found(user, "./late/in") == {"a.md", ".ci/b.yml"}
    fill(top, {"in/.ci/c.yml": WORD})
    assert found(user, "./late/in") == {"a.md", ".ci/b.yml"}
    git(top, "add .", "rm --cached in/.ci/b.yml")
    assert found(user, "./late/in") == {"a.md", ".ci/c.yml"}
    (top / ".git/index").write_text("DIRC, but cut")
    out, err = user.run("grep", "./late/in", WORD)
    assert "c.yml" in out and "damaged" in err


def test_submodules_and_work_trees_have_their_own_index(user):
    library = repository(user.home / "library", ".ci/lib.yml")
    main = repository(user.home / "all/main", ".ci/main.yml")
    git(main, "worktree add -b other ../other", f"submodule add {library} .vendor/lib")
    names = {"main/.ci/main.yml", "other/.ci/main.yml", "main/.vendor/lib/.ci/lib.yml"}
    assert found(user, "./all") == names
    git(fill(user.home / "all/other", {".new": WORD}), "add .")
    assert found(user, "./all") == {*names, "other/.new"}


def test_results_say_what_is_left_out_without_nagging(user):
    folder = repository(user.home / "say", "in/a.md", "pay.md run.log",
                        **{".gitignore": "*.log\n", ".shoalignore": "pay.md\n"})
    found(user, "./say")
    assert user.run("grep", "./say", WORD)[1] == ""
    fill(folder, {".env": WORD, ".notes/b.md": WORD})
    unasked = "1 hidden (say/.notes), 1 of secrets (say/.env)"
    everything = unasked + ", 1 by .gitignore, 1 by .shoalignore; a line !BASENAME in .shoalignore"
    assert unasked + ";" in user.run("grep", "./say", WORD)[1]
    out, err = user.run("grep", "./say", "absent", code=1)
    assert out == "" and everything in err
    assert everything in user.run("search", "./say", "zebra stripes")[1]
    assert "not searched" not in user.run("search", "./say", WORD)[1]
    with user.running("mcp", "./say") as assistant:
        for text in (told(assistant, "grep", pattern="absent"), told(assistant, "status"),
                     told(assistant, "ask", question="Who feeds the zebra?", brief=True),
                     call(assistant, "search", text="zebra")["structuredContent"]["warning"]):
            assert everything in text and "pay.md" not in text and "run.log" not in text
    with user.running("mcp", "./say/in") as assistant:
        text = told(assistant, "grep", pattern="absent")
        assert "not searched" in text and ".notes" not in text and "1 hidden" not in text
    fill(folder, {".shoalignore": "pay.md\n.notes\n.env\n"})
    assert "not searched" not in user.run("grep", "./say", WORD)[1]


def kept_vectors(user):
    return [path for path in paths_below(user.index()) if path.parent.name == "vectors"]


def embedded_by(user, folder, *commands):
    user.provider.requests.clear()
    git(user.home / folder, *commands)
    user.ids(f"./{folder}")
    return embedded(user.provider).total()


def stop(user):
    user.run("folders", "stop")
    until(lambda: not user.servers())


def branches(user, name):
    """Three passages are only on `main`, and three others only on `other`."""
    def sections(*editions):
        return "".join(f"# Part {i}\n\n{text_of(f'{name}{i}', edition)}\n\n"
                       for i, edition in enumerate(editions))

    folder = repository(user.home / name, "", **{"both.md": sections(0, 0, 0),
                                                 "only/main.txt": text_of(f"{name}main")})
    git(folder, "checkout -b other", "rm -r only")
    fill(folder, {"both.md": sections(1, 0, 1), ".ci/other.txt": text_of(f"{name}other")})
    git(folder, "add .", "commit -m second")
    assert embedded_by(user, name, "checkout main") == 4
    assert embedded_by(user, name, "checkout other") == 3


def test_switching_back_to_a_branch_embeds_nothing(user):
    branches(user, "back")
    until(lambda: not user.holds("thingbackmainx"))
    assert [embedded_by(user, "back", f"checkout {name}") for name in ("main", "other")] == [0, 0]
    stop(user)
    assert embedded_by(user, "back", "checkout main") == 0
    best = json.loads(user.run("--json", "search", "./back", text_of("backmain"))[0])["passages"][0]
    assert (best["document"], best["score"] > 0.7) == ("back/only/main.txt", True)
    stop(user)
    assert embedded_by(user, "back", "checkout other") == 0
    user.run("forget", "./back")


@pytest.mark.parametrize("way", ["erase", "optimize", "forget", "time"])
def test_replaced_vectors_leave_the_disk(user, way):
    before = set(kept_vectors(user))
    branches(user, way)
    kept = set(kept_vectors(user)) - before
    assert len(kept) == 3
    server = ["--url", user.open(f"./{way}")["url"], "--key", (user.index() / "key").read_text()]
    if way == "time":
        stop(user)
        for path in kept:
            os.utime(path, (0, time.time() - (12 * 3600 + 60)))
        user.ids("./notes")
        until(lambda: not kept & set(kept_vectors(user)))
    else:
        user.run(*{"erase": [*server, "erase", way], "forget": ["forget", f"./{way}"],
                   "optimize": [*server, "collection", "optimize", way]}[way])
    assert not kept & set(kept_vectors(user))
    assert embedded_by(user, way, "checkout main") == (4 if way == "forget" else 3)
