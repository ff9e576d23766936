"""What a sanitizer finds in any process that a test starts fails that test. Exit codes would not
tell: a server may be ended by SIGKILL, and a generator's process is the child of another. So each
process writes what it finds to a file.

A run with failures ends with the seed that repeats it. What a fixture of several tests printed is
shown with none but the first of them."""

import functools
import gc
import os
import re
import ssl

import pytest

# Clients make millions of objects that hardly ever form cycles. Looking for those as often as
# Python does by default takes an eighth of the time.
gc.set_threshold(100_000)
# Before the tests are read, which draw from it.
SEED = os.environ.setdefault("SHOAL_TEST_SEED", "1")
# No test fetches the default language model, and few need the large embedder. An earlier release
# would refuse these settings, so beside one, Shoald.start gives them to this build alone.
if "SHOAL_EARLIER_SHOALD" not in os.environ:
    os.environ.setdefault("SHOALD_WRITER", "off")
    os.environ.setdefault("SHOALD_DOCUMENT_EMBEDDER", "fast")


def pytest_terminal_summary(terminalreporter):
    if terminalreporter.stats.get("failed") or terminalreporter.stats.get("error"):
        terminalreporter.write_line(f"SHOAL_TEST_SEED={SEED} repeats what was drawn")


@pytest.fixture(scope="session", autouse=True)
def public_authorities_read_once():
    """Each client of Qdrant or OpenAI reads the certificates of all public authorities, which takes
    a tenth of a second, though it never uses TLS here. They share one context for that file."""
    create = ssl.create_default_context
    shared = functools.cache(create)

    def context(*args, **more):
        file = str(more.get("cafile"))
        is_public = file == os.environ.get("SSL_CERT_FILE") or file.endswith("certifi/cacert.pem")
        return (shared if is_public else create)(*args, **more)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ssl, "create_default_context", context)
        yield


# LeakSanitizer says this when a process is killed while it exits.
KILLED_IN_LEAK_CHECK = re.compile(r"(==\d+==Unable to get registers from thread \d+\.\s*)+")


class Reports:
    def __init__(self, folder):
        self.folder = folder

    def check(self):
        """Each report fails one test."""
        found = sorted(self.folder.iterdir())
        text = "\n".join(f.read_text(errors="replace") for f in found)
        for f in found:
            f.unlink()
        if found and not KILLED_IN_LEAK_CHECK.fullmatch(text):
            pytest.fail(f"a sanitizer found:\n{text}", pytrace=False)


@pytest.fixture(scope="session", autouse=True)
def reports(tmp_path_factory):
    """Set up before all other fixtures and torn down after them: it sees the end of servers that
    several tests share, too."""
    made = Reports(tmp_path_factory.mktemp("sanitizer"))
    with pytest.MonkeyPatch.context() as patch:
        for name in ("ASAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS"):
            options = [os.environ.get(name), f"log_path={made.folder / 'report'}"]
            patch.setenv(name, ":".join(filter(None, options)))
        yield made
    made.check()


@pytest.fixture(autouse=True)
def no_findings(reports):
    yield
    reports.check()
