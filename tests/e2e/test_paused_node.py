"""A node that stood still does not write by the map from before its pause."""

import contextlib
import http.client
import json
import time

from machines import create, put, turns
from shoald import processes, scaled, until


def test_writes_after_a_pause_reach_the_collection_that_has_the_name_now(tmp_path):
    with processes(tmp_path, 2) as nodes, contextlib.ExitStack() as connections:
        a, b = nodes
        create(a, "notes", replication_factor=1)
        until(lambda: put(b, "notes", range(100, 110)), nodes)
        waiting = [connections.enter_context(contextlib.closing(
            http.client.HTTPConnection(b.http, timeout=scaled(60)))) for _ in range(8)]
        with b.standing_still():
            time.sleep(2)  # A heartbeat is overdue by then.
            a.ok("DELETE", "/collections/notes")
            create(a, "notes", replication_factor=1)
            for point, connection in enumerate(waiting):
                connection.request("PUT", "/collections/notes/points?wait=true",
                                   json.dumps({"points": [
                                       {"id": point, "vector": [1, 1], "payload": {"turn": 1}}]}),
                                   {"Content-Type": "application/json"})
        acknowledged = {point for point, connection in enumerate(waiting)
                        if connection.getresponse().status == 200}
        until(lambda: put(a, "notes", [99]), nodes)
        assert acknowledged
        assert acknowledged <= set(until(lambda: turns(a, "notes"), nodes))
