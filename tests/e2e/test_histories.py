"""Processes are killed and stopped, one after the other, and their links are cut, while clients
write and read points through all of them. What the clients saw must be what one process could have
shown them that does a thing at a time: reads with `consistency=majority` are linearizable.

SHOAL_TEST_SECONDS says for how long, SHOAL_TEST_PROCESSES how many there are; `make chaos` takes
more."""

import itertools
import os
import random
import threading
import time

import pytest
from histories import HAS_GO, NEVER, Event, explain, porcupine_accepts
from links import Linked, linked_processes, may_link
from shoald import Beside, processes, scaled

SECONDS = float(os.environ.get("SHOAL_TEST_SECONDS", "6"))
SEED = int(os.environ["SHOAL_TEST_SEED"])
PROCESSES = int(os.environ.get("SHOAL_TEST_PROCESSES", "3"))
KEYS = 6
CLIENTS = 8
PROBES = 12  # points that come to lie in every shard


# --- the checker itself -----------------------------------------------------------------------


def slowly(events, first=None):
    """The same as explain(), by trying every order."""
    def fits(order):
        value = first
        for e in order:
            if e.kind == "write":
                value = e.value
            elif e.value != value:
                return False
        return all(not (b.end < a.begin) for a, b in itertools.combinations(order, 2))

    unsure = [e for e in events if e.end == NEVER]
    sure = [e for e in events if e.end != NEVER]
    return any(fits(order)
               for n in range(len(unsure) + 1) for some in itertools.combinations(unsure, n)
               for order in itertools.permutations(sure + list(some)))


def small_histories():
    r = random.Random(SEED)
    for _ in range(1500):
        writes = r.randrange(1, 4)
        times = r.sample(range(100), 12)
        events = []
        for i in range(r.randrange(writes, 6)):
            begin, end = sorted((times[2 * i], times[2 * i + 1]))
            if i < writes:
                events.append(Event("write", i, begin, r.choice([end, end, NEVER])))
            else:
                events.append(Event("read", r.choice([None, *range(writes)]), begin, end))
        yield events


def test_the_checker_agrees_with_trying_every_order():
    answers = []
    for events in small_histories():
        answers.append(explain(events) is None)
        assert answers[-1] == slowly(events), events
    assert 200 < sum(answers) < 1300


@pytest.mark.skipif(not HAS_GO, reason="Go is not installed, so Porcupine judges no history")
def test_porcupine_agrees_with_the_checker():
    histories = list(small_histories())
    assert porcupine_accepts(histories) == [explain(events) is None for events in histories]


# --- a cluster under way ----------------------------------------------------------------------


class Client(threading.Thread):
    """Writes and reads random points through random processes, and remembers what it saw."""

    def __init__(self, number, nodes, collection, over):
        super().__init__()
        self.points = f"/collections/{collection}/points"
        self.number = number
        self.nodes = nodes
        self.over = over
        self.events = [[] for _ in range(KEYS)]
        self.failed = 0
        self.strange = []

    def request(self, node, key, value):
        if value is None:
            status, answer = node.call("GET", f"{self.points}/{key}?consistency=majority&timeout=1",
                                       timeout=10)
            if status == 404:
                return True, None
            return status == 200, status == 200 and answer["result"]["payload"]["value"]
        status, answer = node.call("PUT", f"{self.points}?wait=true&timeout=1", {
            "points": [{"id": key, "vector": [1, key], "payload": {"value": value}}]}, timeout=10)
        if status not in (200, 408, 429, 500, 503, 504):
            self.strange.append(answer)
        return status == 200, value

    def run(self):
        r = random.Random(SEED * 100 + self.number)
        for n in itertools.count():
            if self.over.is_set():
                return
            key, node = r.randrange(KEYS), r.choice(self.nodes)
            value = f"{self.number}-{n}" if r.random() < 0.5 else None
            begin = time.monotonic()
            try:
                told, seen = self.request(node, key, value)
            except OSError:
                told, seen = False, value
            except Exception as e:  # a connection that ends in the middle of an answer
                if type(e).__module__ != "http.client":
                    raise
                told, seen = False, value
            end = time.monotonic()
            self.failed += not told
            if value is not None:
                self.events[key].append(Event("write", value, begin, end if told else NEVER))
            elif told:
                self.events[key].append(Event("read", seen, begin, end))


def disturb(nodes, until):
    """One process after the other is killed and started again, or stands still for a while."""
    r = random.Random(SEED)
    while time.monotonic() < until:
        node = r.choice(nodes)
        if r.random() < 0.6:
            node.kill()
            time.sleep(r.random())  # clients go on without it
            node.start()
        else:
            with node.standing_still():
                time.sleep(2 * r.random())
        time.sleep(r.random())


def cut(nodes, r, until):
    """Some processes are cut off: a minority from all others or one from one, in both directions or
    in one. Whoever still reaches a majority goes on, and all do when the links are whole again."""
    for kind in itertools.cycle(("alone", *r.sample(("deaf", "mute", "apart"), 3))):
        some = r.sample(nodes, (len(nodes) - 1) // 2)
        others = [n for n in nodes if n not in some]
        if kind == "apart":
            some, others = some[:1], others[:1]
        for one, other in itertools.product(some, others):
            one.sends_to(other, kind == "deaf")
            other.sends_to(one, kind == "mute")
        going_on = [n for n in nodes if n not in some and (kind != "apart" or n not in others)]
        for node in going_on:
            wait_for_write(node)
        going_on[0].ok("PUT", "/collections/meanwhile", {"vectors": {"size": 2, "distance": "Dot"}})
        going_on[0].ok("DELETE", "/collections/meanwhile")
        for one, other in itertools.product(some, others):
            one.sends_to(other, True)
            other.sends_to(one, True)
        for node in nodes:
            wait_for_write(node)
        if time.monotonic() > until:
            return


def wait_for_write(node):
    """To each shard."""
    deadline = time.monotonic() + scaled(60)
    points = [{"id": KEYS + i, "vector": [1, i]} for i in range(PROBES)]
    while True:
        status, answer = node.call("PUT", "/collections/cut/points?wait=true&timeout=1",
                                   {"points": points})
        if status == 200:
            return
        assert time.monotonic() < deadline, (answer, node.tail())
        time.sleep(0.02)  # polls the progress of other processes


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    begin = linked_processes if may_link() else processes
    with begin(tmp_path_factory.mktemp("histories"), PROCESSES) as nodes:
        yield nodes


def check(nodes, collection, trouble, more=0):
    """The collection gets its points from the clients, and so many others from the trouble."""
    nodes[0].ok("PUT", f"/collections/{collection}", {
        "vectors": {"size": 2, "distance": "Dot"}, "shard_number": 3,
        "replication_factor": len(nodes)})
    over = threading.Event()
    clients = [Client(i, nodes, collection, over) for i in range(CLIENTS)]
    with Beside(*clients):
        try:
            trouble(time.monotonic() + scaled(SECONDS))
        finally:
            over.set()
    points = f"/collections/{collection}/points"
    histories = [[e for c in clients for e in c.events[key]] for key in range(KEYS)]
    for key, events in enumerate(histories):
        for node in nodes:
            begin = time.monotonic()
            point = node.ok("GET", f"{points}/{key}?consistency=majority")
            events.append(Event("read", point["payload"]["value"], begin, time.monotonic()))
        assert explain(events) is None, f"point {key}: {explain(events)}"
    assert not HAS_GO or all(porcupine_accepts(histories))
    assert nodes[0].ok("POST", f"{points}/count", {"exact": True})["count"] == KEYS + more
    assert not any(c.strange for c in clients), [c.strange for c in clients]
    seen = sum(len(e) for c in clients for e in c.events)
    print(f"{seen} events, {sum(c.failed for c in clients)} requests failed")
    assert seen > 100


def test_what_clients_see_while_processes_die_is_linearizable(cluster):
    check(cluster, "killed", lambda until: disturb(cluster, until))


def test_what_clients_see_while_links_are_cut_is_linearizable(cluster):
    if not isinstance(cluster[0], Linked):
        pytest.skip("network namespaces are not allowed here")
    check(cluster, "cut", lambda until: cut(cluster, random.Random(SEED), until), PROBES)
