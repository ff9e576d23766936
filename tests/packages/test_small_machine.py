"""A server in a group with 1 GB. The group's files are made up, in a namespace of the server's own,
so the kernel does not enforce the limit: the test adds up what each process has had at most."""

import json
import pathlib
import re

from python_package import ROOT, run
from shoald import ALL_ROLES, BIN, LARGE_EMBEDDER, MODELS, Shoald, until

LIMIT = 1_000_000_000
IN_GROUP = f"""mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory &&
    echo {LIMIT} | tee /sys/fs/cgroup/memory.max >/sys/fs/cgroup/memory/memory.limit_in_bytes &&
    exec "$@" """


def peak(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+) kB", status)[1]) * 1024


def test_with_a_gigabyte_it_chooses_models_and_answers(tmp_path):
    server = Shoald(tmp_path / "data", roles=ALL_ROLES, args=["--models", MODELS],
                    env={"XDG_DATA_HOME": str(tmp_path)})
    server.command[:0] = ["unshare", "--map-root-user", "--mount", "sh", "-c", IN_GROUP, "-"]
    with server:
        until(lambda: server.times_logged("model loaded") >= 4, [server])
        names = {model["name"] for model in server.ok("GET", "/v1/status")["models"]}
        listed = {model["name"] for model in json.loads((MODELS / "models.json").read_text())}
        assert listed - names == {"smollm2-360m-instruct", LARGE_EMBEDDER}
        assert re.search(r"left out for lack of memory.*smollm2", server.tail())
        shoal = [BIN / "shoal", "--url", f"http://{server.http}"]
        run(*shoal, "ingest", "docs", ROOT / "docs/packages.md", ROOT / "docs/models.md",
            ROOT / "bench/answers/documents/reisekosten.docx")
        assert "6333" in run(*shoal, "ask", "docs", "Which HTTP port is published?")
        run(*shoal, "ask", "docs", "Wie hoch ist die Pauschale für eine Übernachtung?")
        assert re.search(r"model loaded.*mmarco", server.tail())
        peaks = [peak(pid) for pid in (server.process.pid, *server.children())]
    print("peaks in MB:", [round(p / 1e6) for p in peaks])
    assert sum(peaks) < LIMIT
