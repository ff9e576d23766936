"""The data of each release is migrated on a disk that runs full at every step, through kills, and
stays whole."""

import json
import os
import pathlib
import subprocess

import pytest
from shoald import Shoald, rounds, until
from test_earlier import ARCHIVES, UNERASED, check_answers, differs
from test_full_disk import ballast, disk  # noqa: F401 -- a fixture

# The archives lack LMDB's lock files and reserves, so the first starts have too little for those.
ROOM_KIB = 0, 64, 256, 1024, 2048, 4096, 8192
OLDEST_AND_LAST = [path for path in ARCHIVES if path.name.startswith(("53ff905", "0814e0a"))]
NO_ROOM = "No space left on device"


def starts(server: Shoald) -> bool:
    try:
        server.start()
    except AssertionError:
        if NO_ROOM not in server.tail().splitlines()[-1]:
            raise
        return False
    return True


def check_or_refused(server: Shoald, folder: pathlib.Path) -> None:
    """A shard without room may refuse, but gives no other answer."""
    for method, path, body, result in json.loads((folder / "answers.json").read_text()):
        status, answer = server.call(method, path, body)
        if status == 200:
            assert differs(result, answer["result"]) is None
        else:
            assert NO_ROOM in answer["status"]["error"]


@pytest.mark.parametrize("archive", rounds(OLDEST_AND_LAST, ARCHIVES),
                         ids=lambda archive: archive.name.split(".")[0])
def test_data_stays_whole_on_a_full_disk(
        disk: pathlib.Path, archive: pathlib.Path) -> None:  # noqa: F811
    folder = disk.parent
    subprocess.run(["tar", "-xf", archive, "--no-same-owner", "-C", folder], check=True)
    server = Shoald(disk, args=UNERASED)
    for room in ROOM_KIB:
        filler = ballast(disk)
        os.truncate(filler, filler.stat().st_size - (room << 10))
        if starts(server):
            check_or_refused(server, folder)
            server.kill()
    filler.unlink()
    with server:
        until(lambda: server.call("PUT", "/collections/new", {})[0] == 200, [server])
        own = server.ok("GET", "/v1/status")["version"]
        until(lambda: server.ok("GET", "/v1/cluster")["version"] == own, [server])
        server.ok("DELETE", "/collections/new")
        check_answers(server, folder)
        for found in server.ok("GET", "/collections")["collections"]:
            server.ok("POST", f"/v1/collections/{found['name']}/verify")
