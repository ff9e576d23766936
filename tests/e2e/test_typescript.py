"""The TypeScript client, from the tarball of `npm pack`, installed into an empty project.

The programs of typescript/ and the examples of the guide are compiled strictly, and run against a
server. Its provider is a mock, and the one model that runs is tiny."""

import json
import os
import re
import shutil
import subprocess

import pytest
from node_programs import PROGRAMS, ROOT, install_client, packages, run, type_check
from provider import Provider, chunk, silence, stream
from shoald import BIN, Shoald, scaled, until
from test_capable import says
from test_downloads import EMBEDDER, files, machine  # noqa: F401

KEY = "the-operator"
FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
PAGES = ("docs/typescript.md", "docs/application.md", "typescript/README.md")


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = install_client(tmp_path_factory.mktemp("project"))
    shutil.copytree(PROGRAMS, folder / "tests", ignore=shutil.ignore_patterns("openapi_*"))
    return folder


@pytest.fixture(scope="module")
def provider():
    with Provider() as running:
        yield running


def with_provider(provider):
    return ["--provider", f"{provider.url},generator=big-chat,embedder=word-embed"]


@pytest.fixture(scope="module")
def server(provider, tmp_path_factory):
    """Yields the variables by which the programs find it."""
    args = ["--api-key", KEY, *with_provider(provider)]
    with Shoald(tmp_path_factory.mktemp("server") / "data", args=args) as running:
        yield {"SERVER_URL": f"http://{running.http}", "SERVER_KEY": KEY}


def examples_of(page):
    """Returns the page's programs, and what they print. A block that imports begins a program."""
    programs = []
    is_ours = False
    for language, text in FENCE.findall((ROOT / page).read_text()):
        if language == "ts" and "import " in text:
            programs.append(["", ""])
        is_ours = language == "ts" or (is_ours and language == "text")
        if is_ours:
            programs[-1][language == "text"] += text
    return programs


def test_the_package_has_the_version_and_no_dependency(project):
    installed = [path.name for path in (project / "node_modules").iterdir() if path.is_dir()]
    assert installed == ["shoal"]
    package = project / "node_modules/shoal"
    assert json.loads((package / "package.json").read_text())["version"] == os.environ[
        "SHOAL_VERSION"]
    assert {path.name for path in package.iterdir()} == {"dist", "package.json", "README.md",
                                                         "LICENSE"}
    types = (package / "dist/api.d.ts").read_text()
    assert "/** How many documents match. */" in types and "QueryRequest" not in types


def test_the_main_entry_point_needs_nothing_of_node(project):
    """clients/test_typescript_browser.py runs it in a page and in a worker."""
    dist = project / "node_modules/shoal/dist"
    reached = ["index.js"]
    for name in reached:
        for imported in re.findall(r' from "(.*)";', (dist / name).read_text()):
            assert imported.startswith("./"), f"{name} imports {imported}"
            reached += {imported[2:]} - set(reached)
    assert "connection.js" in reached
    (project / "page.ts").write_text('export * from "shoal";\n')
    type_check(project, ["page.ts"], lib=["es2022", "dom"])


def test_the_programs_and_examples_compile(project):
    examples = [program for page in PAGES for program, _ in examples_of(page)]
    for number, program in enumerate(examples):
        (project / f"tests/example_{number}.ts").write_text(program)
    type_check(project, (project / "tests").iterdir(), types=["node"], skipLibCheck=True,
               typeRoots=[f"{packages('typescript')}/node_modules/@types"],
               exactOptionalPropertyTypes=True, noUncheckedIndexedAccess=True)


def test_the_programs_pass(project, server):
    """They share a process, since starting one costs more than their tests."""
    printed = run(project, "node", "--test", "--test-isolation=none", "--test-reporter=tap",
                  "tests/*.test.ts", **server)
    written = sum(path.read_text().count("\ntest(") for path in PROGRAMS.glob("*.test.ts"))
    assert f"# pass {written}\n" in printed


def test_leaving_a_stream_stops_the_model(project, server, provider):
    begun = stream(chunk(content="The key is kept under the pot [1]. It "), silence)
    provider.plan("chat/completions", begun, begun)
    node = packages("typescript") / "node/bin/node"
    with subprocess.Popen([node, "tests/leaves_streams.ts"], cwd=project, stdin=subprocess.PIPE,
                          env={**os.environ, **server}) as program:
        try:
            until(lambda: provider.hang_ups == 2 or program.poll() is not None)
            program.stdin.close()
            assert program.wait(scaled(60)) == 0 and provider.hang_ups == 2
        finally:
            program.kill()


def test_a_write_says_once_that_it_waits_for_its_model(project, machine):  # noqa: F811
    machine.hub.weights_given.clear()
    machine.env["PATH"] = f"{BIN.resolve()}:{os.environ['PATH']}"
    with machine.start(packages("typescript") / "node/bin/node",
                       project / "tests/waits_for_model.ts", "--models", machine.home / "list",
                       "--document-embedder", EMBEDDER, "--prefetch", "none") as program:
        first = program.stdout.readline()
        machine.hub.weights_given.set()
        rest, errors = program.stdout.read(), program.stderr.read()
    assert first.startswith("waiting: ") and EMBEDDER in first, errors
    assert rest == "hours by its vector\n", errors
    assert machine.asked() == {EMBEDDER}


@pytest.mark.parametrize("page", PAGES)
def test_the_examples_print_what_the_page_says(project, provider, tmp_path, page):
    assert examples_of(page)
    if page == "docs/application.md":
        provider.plan("chat/completions", says("The harbour opens at six [1]."))
    with Shoald(tmp_path / "data", args=with_provider(provider)) as server:
        for program, printed in examples_of(page):
            (project / "example.ts").write_text(program.replace("localhost:6333", server.http))
            if "node:test" in program:
                assert "# pass 1\n" in run(project, "node", "--test-reporter=tap", "example.ts")
            else:
                assert run(project, "node", "example.ts") == printed
