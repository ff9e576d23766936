"""Short options, the order of arguments, and help."""

import gzip
import re
import shlex
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from screen import Shell
from test_folder import SHOAL, User
from test_folders import make_owner


@pytest.fixture(scope="module")
def owner(tmp_path_factory):
    for made in make_owner(tmp_path_factory.mktemp("home")):
        made.write("rent.md", "The Garage rent is 45 euros.\nThe garage is at -5 degrees.\n")
        made.write("flags.txt", "cc -Wall -i\nWhat ls -l does in a garage\n")
        yield made


@pytest.mark.parametrize("short, long", [
    ("grep ./notes -i garage", "grep ./notes --ignore-case garage"),
    ("-il grep ./notes GARAGE", "grep ./notes --ignore-case --files GARAGE"),
    ("grep -rnH ./notes -is Garage", "grep ./notes Garage"),
    ("grep ./notes -E -m 1 g.rage", "grep ./notes --regex g.rage --limit 1"),
    ("-m1 grep ./notes -EF .", "grep ./notes --limit 1 ."),
    ("grep ./notes -g*.md garage", "grep ./notes --include *.md garage"),
    ("search ./notes -i -g !*.md garage", "search ./notes --exclude *.md garage"),
    ("grep -e -i ./notes", "grep ./notes -- -i"),
    ("grep -ie GARAGE -- ./notes", "grep ./notes --ignore-case GARAGE"),
    ("grep ./notes -5", "grep ./notes -- -5"),
    ("grep ./notes -", "grep ./notes -- -"),
    ("grep ./notes GARAGE -il", "grep ./notes --ignore-case --files GARAGE"),
    ("grep ./notes '-l does'", "grep ./notes -- '-l does'"),
    ("grep ./notes cc --exclude -x -- -Wall -i", "grep ./notes -- 'cc -Wall -i'"),
])
def test_short_options_are_obeyed_and_text_stays_text(owner, short, long):
    assert owner.run("--wait", *shlex.split(short))[0] == owner.run(*shlex.split(long))[0] != ""


def test_unknown_short_options_are_refused(owner):
    for words in ("grep ./notes -w garage", "grep ./notes -iv garage", "grep -v ./notes",
                  "ask ./notes -i why", "-x status", "status -x", "ingest -r notes ./notes",
                  "grep ./notes -Wall", "search ./notes what ls -l does", "collection create -odd"):
        out, err = owner.run(*words.split(), code=2)
        assert not out and "has no option -" in err and "write -- before" in err, words
    assert "one -e" in owner.run("grep", "./notes", "-e", "a", "-e", "b", code=2)[1]
    assert owner.run("--dim", "2", "collection", "create", "--", "-odd")[0] == "created -odd\n"


@pytest.mark.parametrize("words, name", [
    ("ingest c ./notes --force", "ingest"),
    ("status --dim 3", "status"),
    ("cluster status --dry-run", "cluster status"),
    ("collection delete c --dry-run", "collection delete"),
    ("collection create c --distance Dot", "collection create"),
    ("tenant list --limits x", "tenant list"),
    ("model alias list --models x", "model alias list"),
    ("model list --url file:///x", "model list"),
    ("documents c count --limit 3", "documents count"),
    ("documents ./notes ./notes count --limit 3", "documents count"),
    ("documents c set a --readers user:ada", "documents set"),
    ("search c --vector 1,0 --rerank", "search --vector"),
    ("search c some words --wait", "search"),
    ("search ./notes garage --sync", "search"),
    ("search ./notes garage --key k", "search"),
    ("outline ./notes/rent.md --pages 3", "outline"),
    ("erase --tenant ada --shard-key north", "erase --tenant"),
])
def test_a_command_refuses_an_option_that_it_does_not_use(owner, words, name):
    option = re.findall(r"--[\w-]+", words)[-1]
    out, err = owner.run(*words.split(), code=2)
    assert not out and f"`shoal {name}` does not use {option}" in err


def test_import_refuses_a_first_id_for_rows_that_it_does_not_number(owner):
    said = owner.run("import", "v", "--first-id=5", text='{"id": 1, "vector": [1, 0]}', code=1)[1]
    assert "uses --first-id only for" in said


def test_a_variable_may_stay_unused_unless_it_restricts(owner):
    assert "45 euros" in owner.run("grep", "./notes", "rent", env={"SHOALC_FORCE": "true"})[0]
    said = owner.run("collection", "delete", "c", code=2, env={"SHOALC_TENANT": "ada"})[1]
    assert "does not use --tenant, which is for: documents, " in said


def test_backup_leads_to_snapshot(owner):
    for words in "backup", "backups list", "help backup":
        assert 'did you mean "snapshot"?' in owner.run(*words.split(), code=2)[1]


def test_a_terminal_takes_short_options_after_the_text(owner):
    shell = Shell(owner.home, **owner.env)

    def shown(words, code=0):
        return shell.shown("grep", "./notes", *words.split(), code=code)

    assert shown("Garage -is").text == shown("Garage").text != shown("Garage -i").text
    assert shown("-E g.rage -m 1").text == shown("--regex g.rage --limit 1").text != ""
    assert "has no option -v" in shown("garage -iv", code=2).notes
    assert "wants a value" in shown("garage -m", code=2).notes


def test_the_order_of_grep_gets_the_command_to_type(owner):
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        env = {"SHOALC_URL": f"shoal://127.0.0.1:{deaf.getsockname()[1]}"}
        for words in ["rent", "./notes"], ["Garage rent", "notes"]:
            (told,) = owner.run("grep", *words, code=1, env=env)[1].splitlines()
            assert "45 euros" in owner.run(*shlex.split(told.rpartition(": shoal ")[2]))[0]
    owner.run("ingest", "paths", "-", text="It lies in ./notes now.")
    assert "It lies in" in owner.run("grep", "paths", "./notes")[0]
    assert "shoal grep . notes" in owner.run("grep", "notes", ".", code=1)[1]


def test_help_has_one_screen_and_each_command_has_its_own(tmp_path):
    user = User(tmp_path)
    summary, everything = user.run("--help")[0], user.run("help")[0]
    assert len(summary.splitlines()) <= 40 and max(map(len, summary.splitlines())) <= 80
    commands = set(re.findall(r"^  ([a-z]+)", everything, re.MULTILINE))
    listed = re.findall(r"^  ([a-z]+(?:, [a-z]+)*)", summary, re.MULTILINE)
    assert sorted(", ".join(listed).split(", ")) == sorted(commands)
    options = set()
    for command in commands:
        own = user.run(command, "--help")[0]
        assert own == user.run("help", command)[0] == user.run(command, "-h")[0]
        assert own.startswith(f"Usage: shoal [OPTIONS] {command} ")
        assert set(re.findall(r"^  ([a-z]+)", own, re.MULTILINE)) == {command}
        options |= set(re.findall(r"^  (?:-\w, )?(--[\w-]+)", own, re.MULTILINE))
    general = {"--help", "--version", "--url", "--key", "--api-key", "--timeout", "--json"}
    assert options == set(re.findall(r"^  (--[\w-]+)", everything, re.MULTILINE)) - general
    grep = user.run("grep", "--help")[0]
    assert "-i, --ignore-case" in grep and "-e PATTERN" in grep and "--effort" not in grep
    assert re.search(r"--limit N +how many lines; all by default.\n", grep)
    assert "Default: 5" not in grep
    assert "--with-data" in user.run("source", "remove", "--help")[0]

    page = tmp_path / "shoal.1.gz"
    man = Path(__file__).parents[2] / "packaging/man.py"
    subprocess.run([sys.executable, man, SHOAL, "1", page], check=True)
    text = gzip.decompress(page.read_bytes()).decode().replace("\\-", "-")
    assert all(option in text for option in options) and "cluster split" in text
