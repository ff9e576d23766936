"""LangGraph publishes no suite for stores, so ShoalStore takes that of its SQLite store."""

import os
import pathlib
import re
import sys
import tarfile

from python_package import ROOT, run
from shoald import BIN

HERE = pathlib.Path(__file__).parent
FILES = ["tests/test_store.py", "tests/test_async_store.py", "tests/test_ttl.py"]
DO_NOT_APPLY = {
    "test_store.py::test_vector_store_initialization": "reads SQLite's tables",
    "test_store.py::test_nonnull_migrations": "reads SQL",
    "test_store.py::test_escape_glob_literal": "tests a helper for SQL",
    "test_store.py::test_namespace_match_pattern": "tests a helper for SQL",
    "test_store.py::test_list_namespaces_prefix_uses_indexable_condition": "reads SQL",
    "test_store.py::test_sql_injection_vulnerability": "wants odd names of fields refused",
    "test_async_store.py::test_no_running_loop": "wants synchronous calls refused",
    "test_ttl.py::test_ttl_refresh": "counts what a sweeper deletes",
    "test_ttl.py::test_async_asearch_refresh_ttl": "needs an expiry exact to half a second",
}


def fetch_sources(folder):
    """Their hash is among those of the package that is installed."""
    pinned = re.search(r"^langgraph-checkpoint-sqlite==.*\n(?: +--hash.*\n)+",
                       (HERE / "langgraph.txt").read_text(), re.MULTILINE)
    (folder / "pinned.txt").write_text(pinned[0])
    run(sys.executable, "-m", "pip", "download", "--no-deps", "--no-binary", ":all:",
        "--no-build-isolation", "--require-hashes", "-r", folder / "pinned.txt", "-d", folder)
    with tarfile.open(next(folder.glob("*.tar.gz"))) as sources:
        tests = [m for m in sources if m.name.split("/")[1] == "tests"]
        sources.extractall(folder, tests)
    return folder / tests[0].name.split("/")[0]


def test_the_store_passes_what_applies(tmp_path):
    env = {**os.environ, "PYTHONPATH": os.pathsep.join([str(ROOT / "python"), str(HERE)]),
           "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
           "SHOAL_LIBRARY": str(BIN.parent / "lib/libshoal-embedded.so")}
    said = run(sys.executable, "-m", "pytest", "-q", "-p", "sqlite_stand_in", "-p",
               "pytest_asyncio.plugin", "-o", "asyncio_mode=auto",
               *(f"--deselect=tests/{name}" for name in DO_NOT_APPLY),
               *FILES, cwd=fetch_sources(tmp_path), env=env)
    print(said.splitlines()[-1])
    assert int(re.search(r"(\d+) passed", said)[1]) >= 140
