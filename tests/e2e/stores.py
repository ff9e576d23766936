"""What the tests of backups and sleeping collections do to a server, and ask of it."""

import subprocess

from disk import holders
from shoald import BIN, scaled


def write(server, name, ids, **payload):
    server.ok("PUT", f"/collections/{name}/points?wait=true",
              {"points": [{"id": i, "vector": [i, 1], "payload": payload} for i in ids]})


def make(server, name, points, **settings):
    server.ok("PUT", f"/collections/{name}",
              {"vectors": {"size": 2, "distance": "Dot"}, **settings})
    write(server, name, range(points), mark=f"of-{name}")


def count(server, name):
    return server.ok("POST", f"/collections/{name}/points/count?consistency=majority", {})["count"]


def sleep(server, name):
    server.ok("POST", f"/v1/collections/{name}/sleep")


def sleeping(server):
    return {c["name"]: c["points"] for c in server.ok("GET", "/v1/status")["collections"]
            if c.get("asleep")}


def listed(server):
    """The snapshots of sleeping collections that the stores have."""
    return server.call("GET", "/v1/snapshots")[1]["sleeping"]


def restore(server, name="latest", **body):
    status, answer = server.call("POST", f"/v1/snapshots/{name}/restore", body)
    assert status == 200, answer
    return answer["restored"]


def health(server):
    return server.ok("GET", "/v1/status")["backups"]


def shoal(server, *words):
    run = subprocess.run([BIN / "shoal", "--url", f"shoal://{server.nng[6:]}", *words],
                         capture_output=True, text=True, timeout=scaled(120), check=False)
    return run.returncode, run.stdout + run.stderr


def holds(folder, name):
    """Tells whether a file below the folder has a payload of the collection."""
    return bool(holders(folder, f"of-{name}"))
