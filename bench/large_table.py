#!/usr/bin/env python3
"""CPU seconds of storing and embedding a table of 12 columns with the default embedder.

    bench/large_table.py [ROWS]

It counts the server with its children. SHOAL_BIN_DIR names other programs than those of build/bin.
"""

import os
import random
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "tests" / "e2e"))
from shoald import Shoald, until  # type: ignore[import-not-found]

HEAD = "Order,Date,Customer,Email,City,Country,Product,Status,Quantity,Price,Total,Reference\n"
NAMES = ["Ada", "Ben", "Cleo", "Dev", "Eva", "Finn", "Gus", "Hana", "Ivo", "Jun"]
SURNAMES = ["Berg", "Costa", "Diaz", "Evans", "Fuchs", "Gray", "Holm", "Ito"]
PLACES = ["Oslo,NO", "Bern,CH", "Graz,AT", "Lyon,FR", "Turin,IT", "Leeds,GB"]


def row(number: int, rng: random.Random) -> str:
    name, quantity, price = rng.choice(NAMES), rng.randint(1, 9), rng.randint(100, 9999) / 100
    return (f"{number},2025-{rng.randint(1, 12):02}-{rng.randint(1, 28):02},"
            f"{name} {rng.choice(SURNAMES)},{name.lower()}{number}@example.com,"
            f"{rng.choice(PLACES)},Part {rng.randint(1, 400)},{rng.choice(['open', 'paid'])},"
            f"{quantity},{price:.2f},{quantity * price:.2f},R{rng.getrandbits(32):08X}\n")


def cpu_seconds(pid: int) -> float:
    """Those of a process, of the children that it has reaped, and of those that run."""
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    children = [int(child) for task in Path(f"/proc/{pid}/task").iterdir()
                for child in (task / "children").read_text().split()]
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK") + sum(map(cpu_seconds, children))


def main() -> None:
    rows = int(sys.argv[1]) if len(sys.argv) > 1 else 100_000
    rng = random.Random(1)
    data = (HEAD + "".join(row(i + 1, rng) for i in range(rows))).encode()
    with tempfile.TemporaryDirectory() as folder, Shoald(
            Path(folder) / "data", roles="gateway,node,catalog,generator") as server:
        until(lambda: server.call("PUT", "/v1/collections/c", {})[0] == 200, [server])
        server.ok("PUT", "/v1/collections/c/files/warm.txt", b"This loads the embedder.")
        before = cpu_seconds(server.process.pid)
        stored = server.ok("PUT", "/v1/collections/c/files/orders.csv?timeout=3000", data,
                           timeout=3000)
        seconds = cpu_seconds(server.process.pid) - before
        query = {"query": "SELECT count(*) FROM orders"}
        counted = server.ok("POST", "/v1/collections/c/sql", query)
        assert counted["rows"] == [[rows]], counted
        print(f"{rows} rows, {len(data) / 1e6:.1f} MB, {stored['chunks']} passages, "
              f"{stored.get('rows_not_embedded', 0)} rows not embedded: {seconds:.0f} CPU seconds")


if __name__ == "__main__":
    main()
