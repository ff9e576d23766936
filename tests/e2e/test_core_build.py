"""What `make core` builds, and what its command line and its libraries say about the rest.
test_core.py has the core's server."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from shoald import BIN

ROOT = Path(__file__).parents[2]
CORE = Path(os.environ.get("SHOAL_CORE_BIN_DIR", "build/core/bin")).parent
ALONE = "this build of Shoal is the database alone, without "
UPPER_HALF = re.compile(
    r"\b(text|slm|extract|sync|models|rag)/CMakeFiles|llama|ggml|pdfium|sqlite|gumbo|cmark|libedit"
    r"|(parquet|compound|mime|regex)_face")
DATABASE_COMMANDS = {"search", "collection", "export", "import", "snapshot", "status", "cluster",
                     "limits", "tenant", "key", "erase", "publish", "publication"}


def run(*command: object, **variables: str) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          env=os.environ | variables, cwd=ROOT, check=False)
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout


def refusal(data: Path, *words: str) -> str:
    done = subprocess.run([CORE / "bin/shoal", *words], capture_output=True, text=True,
                          env=os.environ | {"SHOALC_URL": f"file://{data}"}, check=False)
    assert (done.returncode, done.stdout) == (1, ""), (words, done.stderr)
    return done.stderr


def commands(program: Path) -> set[str]:
    return {line.split()[0] for line in run(program, "complete", "").splitlines()}


def test_an_empty_cache_gets_only_the_libraries_of_the_database(tmp_path: Path) -> None:
    steps = run("deps/install.sh", "missing", SHOAL_CORE="ON", SHOAL_CACHE=str(tmp_path))
    assert steps.split() == ["native", "raft", "encoding", "lmdb", "qdrant"]


def test_the_whole_product_reuses_every_object_of_the_core(tmp_path: Path) -> None:
    """Ninja compiles a file again if its command has changed."""
    def core_commands(only_core: str, *options: str) -> set[str]:
        run("cmake", "-G", "Ninja", "-B", tmp_path, "-DSHOAL_TESTS=OFF",
            f"-DSHOAL_CORE={only_core}", *options)
        return set(run("ninja", "-C", tmp_path, "-t", "commands", "core").splitlines())

    alone = core_commands("ON")
    cache = (tmp_path / "CMakeCache.txt").read_text()
    assert "ShoalZstd_LIBRARY" in cache and "ShoalLlama_LIBRARY" not in cache
    assert len(alone) > 500
    assert not [line for line in alone if UPPER_HALF.search(line.replace(str(ROOT), ""))]
    assert core_commands("OFF") == alone
    (tmp_path / "core/bin").mkdir(parents=True, exist_ok=True)
    (tmp_path / "core/bin/shoald").touch()
    quick = core_commands("OFF", "-DSHOAL_QUICK=ON")  # as `make ask` begins
    assert {line for line in alone if " -c " in line} <= quick


def test_each_command_is_there_or_says_what_it_lacks(tmp_path: Path) -> None:
    assert commands(CORE / "bin/shoal") == DATABASE_COMMANDS
    absent = commands(BIN / "shoal") - DATABASE_COMMANDS
    assert {"ask", "ingest", "model"} < absent
    for name in absent:
        assert ALONE in refusal(tmp_path, name, "notes")
        assert ALONE in refusal(tmp_path, "help", name)
    assert "the database alone" in run(CORE / "bin/shoal", "--help")


def test_the_command_line_works_on_vectors_but_not_on_texts(tmp_path: Path) -> None:
    data = tmp_path / "data"
    shoal = CORE / "bin/shoal", "--url", f"file://{data}"
    points = tmp_path / "points.jsonl"
    points.write_text('{"id": 1, "vector": [1, 0]}\n{"id": 2, "vector": [0, 1]}\n')
    run(*shoal, "collection", "create", "books", "--dim", "2")
    run(*shoal, "import", "books", points)
    search = "search", "books", "--vector", "0.1, 0.9"
    assert [p["id"] for p in json.loads(run(*shoal, "--json", *search))["points"]] == [2, 1]
    assert run(*shoal, *search) == run(BIN / "shoal", *shoal[1:], *search)
    assert ALONE + "documents" in refusal(data, "search", "books", "a whale")
    assert ALONE + "documents" in refusal(data, "erase", "books", "whale.txt")
    assert ALONE + "folders" in refusal(data, "search", "./notes", "a whale")
    assert "without Parquet" in refusal(data, "export", "books", str(tmp_path / "books.parquet"))


@pytest.mark.parametrize("name", ["libshoal.so.1", "libshoal-embedded.so.1"])
def test_a_library_exports_all_that_the_whole_one_does(name: str) -> None:
    def symbols(library: Path) -> set[str]:
        return set(run("nm", "-D", "--defined-only", "--format=just-symbols", library).split())

    assert symbols(CORE / "lib" / name) == symbols(BIN.parent / "lib" / name) > {"shoal_ingest"}


def test_an_installed_core_serves_a_program_and_refuses_its_documents(tmp_path: Path) -> None:
    build = Path(os.environ["SHOAL_TEST_DIR"]).parent
    prefix = tmp_path / "usr"
    run("cmake", "--install", build, "--prefix", prefix, "--component", "core")
    assert {path.name for path in prefix.glob("bin/*")} == {"shoal", "shoald"}
    assert not list(prefix.glob("libexec/*"))
    (tmp_path / "CMakeLists.txt").write_text(f"""cmake_minimum_required(VERSION 4.4)
        project(user C)
        find_package(shoal REQUIRED)
        add_executable(user "{ROOT}/tests/e2e/core_user.c")
        target_link_libraries(user shoal::shoal-embedded)""")
    sanitize = re.search(r"SHOAL_SANITIZE:STRING=(.+)", (build / "CMakeCache.txt").read_text())
    run("cmake", "-S", tmp_path, "-B", tmp_path / "build", f"-DCMAKE_PREFIX_PATH={prefix}",
        CFLAGS=f"-fsanitize={sanitize[1]}" if sanitize else "")
    run("cmake", "--build", tmp_path / "build")
    said = run(tmp_path / "build/user", f"file://{tmp_path}/data").splitlines()
    assert [line.partition(";")[0] for line in said] == [ALONE + "documents", ALONE + "answers"]
