"""Writes what test_earlier.py holds the present build to, by a build of an earlier commit:

    python tests/e2e/earlier/write.py CHECKOUT BUILD

CHECKOUT is a worktree of that commit, BUILD its build folder with the programs. The
outcome is earlier/COMMIT.tar.xz:

    data/         a data directory with something of everything, of a server that was killed
    answers.json  what that server answered: [method, path, body, result]
"""

import json
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
SEALED = 20   # times the points of every_route: enough for a graph
LISTED = 1500
# These name no snapshot, change nothing, and draw no random points.
READS = [f"POST /collections/{{c}}/{path}" for path in (
    "points", "points/scroll", "points/count", "points/query", "points/search",
    "points/query/groups", "points/search/groups", "points/recommend", "points/discover", "facet")]


def fill_all_kinds(server, routes):
    server.ok("PUT", "/collections/victim", routes.COLLECTION)
    for field, schema in routes.FIELDS.items():
        server.ok("PUT", "/collections/victim/index?wait=true",
                  {"field_name": field, "field_schema": schema})
    for part in range(SEALED):
        server.ok("PUT", "/collections/victim/points?wait=true",
                  {"points": [{**p, "id": p["id"] + 100 * part} for p in routes.POINTS]})
    server.ok("POST", "/v1/collections/victim/optimize")
    server.ok("POST", "/collections/victim/points/delete?wait=true", {"points": [101, 102, 215]})
    server.ok("POST", "/collections/victim/points/payload?wait=true",
              {"payload": {"i": 77}, "points": [103]})
    server.ok("PUT", "/collections/victim/points?wait=true", {"points": [
        {**routes.POINT, "id": "550e8400-e29b-41d4-a716-446655440000"},
        {**routes.POINT, "id": 9000}]})


def fill_lists(server):
    server.ok("PUT", "/collections/lists", {"vectors": {"size": 8, "distance": "Euclid"},
                                            "shoal": {"index": "ivf_flat", "codec": "pq"}})
    for at in range(0, LISTED, 500):
        server.ok("PUT", "/collections/lists/points?wait=true", {"points": [
            {"id": i, "vector": [(i * (d + 3)) % 11 for d in range(8)]}
            for i in range(at, at + 500)]})
    server.ok("POST", "/v1/collections/lists/optimize")


def fill_keyed(server):
    server.ok("PUT", "/collections/keyed", {"vectors": {"size": 2, "distance": "Dot"},
                                            "sharding_method": "custom"})
    for n, key in enumerate(("north", "south")):
        server.ok("PUT", "/collections/keyed/shards", {"shard_key": key})
        server.ok("PUT", "/collections/keyed/points?wait=true", {"shard_key": key, "points": [
            {"id": i, "vector": [i, n], "payload": {"key": key}} for i in range(1, 6)]})
    server.ok("POST", "/collections/aliases", {"actions": [
        {"create_alias": {"collection_name": "keyed", "alias_name": "offices"}}]})


def exactly(body):
    """The same request, asked in a way that has one right answer."""
    if isinstance(body, list):
        return [exactly(one) for one in body]
    if not isinstance(body, dict):
        return body
    made = {key: exactly(value) if key == "prefetch" else value for key, value in body.items()}
    if made.keys() & {"query", "vector", "positive", "target"}:
        made["params"] = {"exact": True}
    return made


def requests(routes):
    for route in READS:
        path, *bodies = routes.REQUESTS[route]
        for body in bodies:
            if "random" not in json.dumps(body):
                yield "POST", path.replace("?trace=true", ""), exactly(body)
    for name in ("victim", "lists", "keyed"):
        yield "POST", f"/collections/{name}/points/scroll", {"limit": 2000, "with_vector": True}
    yield "POST", "/collections/lists/points/query", {"query": [1] * 8, "params": {"exact": True}}
    yield "POST", "/collections/offices/points/query", {"shard_key": "south", "query": [1, 1]}
    yield "GET", "/collections", None
    yield "GET", "/aliases", None


def write_data(server, routes):
    fill_all_kinds(server, routes)
    fill_lists(server)
    fill_keyed(server)
    server.ok("POST", "/collections/victim/snapshots?wait=true")
    return [[*r, server.ok(*r)] for r in requests(routes)]


def without_owner(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
    return member


def pack(folder: pathlib.Path, names: list[str], to: pathlib.Path) -> None:
    for needless in [*folder.rglob("*-lock"), *folder.rglob("*reserve")]:
        needless.unlink()
    with tarfile.open(to, "w:xz", preset=9) as archive:
        for name in names:
            archive.add(folder / name, name, filter=without_owner)


def main(checkout, build):
    os.environ["SHOAL_BIN_DIR"] = str(build / "bin")
    sys.path.insert(0, str(HERE.parent))
    import every_route
    from shoald import Shoald
    commit = subprocess.run(["git", "-C", checkout, "rev-parse", "--short=7", "HEAD"], check=True,
                            capture_output=True, text=True).stdout.strip()
    with tempfile.TemporaryDirectory() as made:
        folder = pathlib.Path(made)
        server = Shoald(folder / "data").start()
        try:
            answers = write_data(server, every_route)
        finally:
            server.kill()
        (folder / "answers.json").write_text(json.dumps(answers))
        pack(folder, ["data", "answers.json"], HERE / f"{commit}.tar.xz")


if __name__ == "__main__":
    main(*(pathlib.Path(a).resolve() for a in sys.argv[1:]))
