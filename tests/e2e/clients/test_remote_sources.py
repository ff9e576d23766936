"""Sources in SeaweedFS and in `rclone serve`, while the server and the remote are killed."""

import pytest
from followed import Followed, fill, options
from provider import Provider
from remotes import REMOTES, SECRET
from shoald import Shoald, until

ODD = ["ä &+%?=.txt", "-n/#1; $x.txt", "a'b\"<c>*.txt", " lead .txt"]


@pytest.mark.parametrize("kind", ["seaweedfs", "rclone"])
def test_a_remote_stays_in_step_through_kills(kind, tmp_path):
    names = {*ODD, *(f"{n % 9}/{n}.txt" for n in range(150))}
    files = fill(tmp_path / "files", {name: f"Barley of {name}." for name in names})
    fill(files, {f"3/skipped/{n}.txt": "x" for n in range(1000)})  # The listing has two pages.
    with REMOTES[kind](tmp_path, files) as remote, Provider() as provider, \
            Shoald(tmp_path / "data", env=remote.env,
                   args=options(provider, remote.address)) as server:
        remote.publish()
        c = Followed(server, "c").create()
        c.put(remote.address, exclude=["skipped/"])
        until(lambda: c.status()["files"] + c.status()["documents"], [server])
        server.kill()
        server.start()
        status = c.sync("all")
        assert status["state"] == "current" and not status["failures"] and c.ids() == names

        server.kill()
        fill(files, {"0/0.txt": "Millet."})
        (files / "1/1.txt").unlink()
        remote.publish()
        server.start()
        status = c.sync()
        assert (status["stored"], status["removed"]) == (1, 1) and c.ids("Millet") == {"0/0.txt"}

        remote.process.kill()
        remote.process.wait()
        status = c.sync()
        assert status["state"] == "failing" and c.ids() == names - {"1/1.txt"}
        assert SECRET not in str(status) and not server.times_logged(SECRET)
