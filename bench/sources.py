"""Follows a source of many tiny objects while the server is killed, and checks every id.

    $(deps/venv.sh build tests/requirements.txt)/bin/python bench/sources.py --objects 100000

The embedder is a stand-in, and so is the bucket unless --remote names a real server. Only the
stand-in counts fetches. SHOAL_BIN_DIR names the programs if they are not in build/bin."""

from __future__ import annotations

import argparse
import contextlib
import importlib
import shutil
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).parents[1] / "tests/e2e"))
followed, provider, remotes, shoald = map(importlib.import_module,
                                          ("followed", "provider", "remotes", "shoald"))
PATIENCE_SECONDS = 7200


def await_documents(c: Any, count: int) -> None:
    shoald.until(lambda: c.status()["documents"] >= count, [c.server], PATIENCE_SECONDS)


def measure(c: Any, remote: Any, files: Path, names: list[str], kills: int) -> None:
    wanted = set(names)
    fetched = getattr(remote, "fetched", None)

    @contextlib.contextmanager
    def phase(title: str, rescan: bool, fetches: int | None) -> Iterator[None]:
        began, before = time.monotonic(), len(fetched or ())
        yield
        c.ok("POST", "sources/s/sync", {"until": "none", "rescan": rescan})
        shoald.until(lambda: c.ok("POST", "sources/s/sync", {"until": "all"})["reached"],
                     [c.server], PATIENCE_SECONDS)
        count = None if fetched is None else len(fetched) - before
        print(f"| {title} | {time.monotonic() - began:.1f} | {'' if count is None else count} |",
              flush=True)
        assert c.status()["state"] == "current" and c.status()["failed"] == 0, c.status()
        assert c.ids() == wanted
        assert count is None or fetches is None or count == fetches

    print("| phase | seconds | objects fetched |\n|---|---|---|")
    with phase(f"{len(names):,} new objects, {kills} kills", rescan=False, fetches=None):
        c.put(remote.address, interval_seconds=PATIENCE_SECONDS)
        for n in range(1, kills + 1):
            await_documents(c, len(names) * n // (kills + 1))
            c.server.kill()
            c.server.start()
    with phase("nothing has changed", rescan=True, fetches=0):
        pass
    c.server.kill()
    edited, deleted = names[::100], names[1::100]
    followed.fill(files, {name: f"Millet fills bin {name} now." for name in edited})
    for name in deleted:
        (files / name).unlink()
        wanted.remove(name)
    remote.publish()
    shutil.rmtree(c.server.data / "sources")
    with phase("1% edited, 1% deleted, no local state", rescan=False, fetches=len(edited)):
        c.server.start()
    assert c.ids("Millet") == set(edited)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", type=int, default=100_000)
    parser.add_argument("--kills", type=int, default=3)
    parser.add_argument("--remote", choices=list(remotes.REMOTES), default="stand-in")
    args = parser.parse_args()
    names = [f"{n // 2500}/{n // 50 % 50}/{n}.txt" for n in range(args.objects)]
    with tempfile.TemporaryDirectory() as folder, provider.Provider() as embedder:
        top = Path(folder)
        files = followed.fill(top / "files", {name: f"Barley in {name}." for name in names})
        with remotes.REMOTES[args.remote](top, files) as remote, \
                shoald.Shoald(top / "data", env=remote.env,
                              args=followed.options(embedder, remote.address)) as server:
            remote.publish()
            measure(followed.Followed(server, "c").create(), remote, files, names, args.kills)


if __name__ == "__main__":
    main()
