"""Draws features together in a cluster of two zones, against a model of what must be there:
tenants, sleep, scheduled backups that are pruned, lost and older disks, new embedders, partitions,
disks that other programs fill, disks that hang, crawl or fail, wrong clocks and slow providers. It
needs root, for its own network and file systems.

After each event the cluster has exactly the documents of the model. An event may lose writes only
where the manual says so, only those since the last backup that the status called good, and only
while the status tells of trouble.

Probes read and write through each node all the time. Whenever one has failed for ten seconds, the
list of problems names the cause. After each event the list is empty again.

`make chaos` runs it with SHOAL_TEST_EVENTS=300. It is too long for `make test`, hence its name.
SHOAL_TEST_KINDS="sleep lost_cluster" runs these events in the place of drawn ones."""

import collections
import contextlib
import itertools
import os
import random
import shutil
import socket
import subprocess
import time

import pytest
from chaos_sickness import Sickness, time_of
from disk import holders
from links import NOBODY, bridged, hardware_of, may_link
from machine_faults import Machine
from machines import Site, ask, cli, until
from probes import Probe
from test_embedder_change import DIMS, Embedders, vector_of

EVENTS = int(os.environ.get("SHOAL_TEST_EVENTS", "20"))
SEED = int(os.environ["SHOAL_TEST_SEED"])
NODES = {"a": "eu", "b": "eu", "c": "eu", "d": "us"}
COLLECTIONS = {"open": None, "eu1": "eu", "eu2": "eu", "us1": "us"}
TENANTS = {"ada": None, "bob": None, "eve": "eu"}
KEEP = 2
DISK_MIB = 900


def mark(zone):
    """This word is in every text of the zone's collections."""
    return f"secretof{zone}"


class ZonedSite(Site):
    """Each node has a network namespace, and a file system in the folder of its name."""

    def __init__(self, places, *args):
        super().__init__(*args)
        self.network, self.places = "10.0.0.", dict(zip(NODES, places))

    def node(self, url, name, join, data=None):
        disk = f"disk{next(self.disks)}"
        node = super().node(url, name, join, data or self.folder / name / disk)
        node.data.with_suffix(".log").symlink_to(self.folder / f"{disk}.log")
        node.start = self.places[name].entered()(node.start)
        node.zone = NODES[name]
        node.machine = Machine(self.folder / f"{disk}.machine")
        node.env |= node.machine.env
        node.command += ["--zone", node.zone]
        return node

    def set_links(self, pairs, is_up):
        for pair in pairs:
            for sender, receiver in itertools.permutations(pair):
                at = list(NODES).index(receiver)
                self.places[sender].ip(f"neigh replace 10.0.0.{at + 1} nud permanent dev eth0 "
                                       f"lladdr {hardware_of(at) if is_up else NOBODY}")


class BridgedEmbedders(Embedders):
    def __init__(self):
        super().__init__()
        self.holder.close()
        self.holder = socket.socket()
        self.holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        self.holder.bind(("10.0.0.254", 0))
        self.url = f"http://10.0.0.254:{self.holder.getsockname()[1]}"


class Documents:
    """The model of one collection. A document is (tenant, id), and the operator's tenant is ""."""

    def __init__(self):
        self.texts = {}
        self.since_backup = {}  # each text that a document has had since then; None: it was absent
        self.embedder = "old-embed"

    def set(self, document, text):
        self.since_backup.setdefault(document, {self.texts.get(document)}).add(text)
        self.texts.pop(document, None)
        if text:
            self.texts[document] = text

    def of(self, tenant):
        return sorted(name for owner, name in self.texts if owner == tenant)

    def go_back(self, found):
        """Takes the state after a restore, and returns how many documents that has changed."""
        changed = [d for d in {*found, *self.texts} if found.get(d) != self.texts.get(d)]
        for document in changed:
            assert found.get(document) in self.since_backup.get(document, ()), (
                f"{document} is {found.get(document)}, and was backed up as "
                f"{self.since_backup.get(document, self.texts.get(document))}")
            self.set(document, found.get(document))
        return len(changed)


class World(Sickness):
    """Each method with a name in KINDS is one event."""

    KINDS = ("write", "write", "write", "delete_document", "delete_tenant", "erase_tenant",
             "revoke_key", "sleep", "sleep", "backup", "change_embedder", "change_embedder", "kill",
             "lost_disk", "lost_only_copy", "older_disk", "older_majority", "lost_sleeper",
             "store_away", "lost_cluster", "partition", "full_disk", *Sickness.KINDS)

    def __init__(self, site, providers):
        self.site, self.providers = site, providers
        self.random = random.Random(SEED)
        self.serial = itertools.count()
        self.model = {name: Documents() for name in COLLECTIONS}
        self.keys = {}  # the one of each tenant that works
        self.saved_keys = []  # those that a backup must have
        self.dead_keys = []
        self.image = None  # of a node's disk, with the node's place
        self.last_status = None
        self.probes = []
        self.writes = self.told_losses = self.adoptions = 0

    # --- requests ---

    def gateway(self, zone=None):
        return self.random.choice([n for n in self.site.running() if zone in (None, n.zone)])

    def insist(self, node, method, path, body=None, key=None, statuses=(200,)):
        """Repeats a request that is refused for the moment, and returns its status and result."""
        def answered():
            status, answer = ask(node, method, path, body, headers=key and {"api-key": key["key"]})
            refusals.append(answer)
            assert status in (0, 408, 503, *statuses), f"{method} {path}: {status} {answer}"
            if status == 403 and path.endswith("/erase"):  # It names what is left to do.
                print(f"    {node.name} refuses {method} {path}: {answer}", flush=True)
            return status in statuses and (status, answer.get("result") if status == 200 else None)

        refusals = []
        try:
            return until(answered, self.site.running())
        except AssertionError as failure:
            raise AssertionError(f"{method} {path}: {refusals[-1]}\n{failure}") from None

    def call(self, zone, method, path, body=None, **more):
        return self.insist(self.gateway(zone), method, path, body, **more)[1]

    def store(self, collection, tenant, node=None):
        zone = COLLECTIONS[collection]
        name = f"{self.random.randrange(6)}.txt"
        text = f"{mark(zone)} note number{next(self.serial)} of {tenant or 'nobody'}"
        self.insist(node or self.gateway(zone or TENANTS.get(tenant)), "PUT",
                    f"/v1/collections/{collection}/documents?timeout=10",
                    {"documents": [{"id": name, "text": text}]}, self.keys.get(tenant))
        self.model[collection].set((tenant, name), text)
        self.writes += 1

    def points(self, collection, node):
        return self.insist(node, "POST",
                           f"/collections/{collection}/points/scroll?consistency=majority",
                           {"limit": 1000, "with_vector": True})[1]["points"]

    def read(self, collection, node=None):
        payloads = [p["payload"] for p in
                    self.points(collection, node or self.gateway(COLLECTIONS[collection]))]
        found = {(p.get("tenant", ""), p["document"]): p["text"] for p in payloads}
        assert len(found) == len(payloads), payloads
        return found

    def embedder(self, collection):
        return self.call(COLLECTIONS[collection], "GET", f"/v1/collections/{collection}/embedder")

    # --- the status ---

    def status(self, node):
        self.last_status = self.insist(node, "GET", "/v1/status")[1]
        return self.last_status

    def sleepers(self):
        return {c["name"]: c["points"] for c in self.status(self.gateway())["collections"]
                if c.get("asleep")}

    def collection_trouble(self, name, node):
        found = next(c for c in self.status(node)["collections"] if c["name"] == name)
        return found.get("trouble") or found["status"] == "red"

    def replicas_agree(self, name, node):
        found = next(c for c in self.status(node)["collections"] if c["name"] == name)
        return found.get("asleep") or ask(node, "POST", f"/v1/collections/{name}/verify")[0] == 200

    def await_trouble(self, of):
        until(of, self.site.running())

    def await_explained(self, names, causes, meanwhile=lambda: None):
        """Until a probe through each of these nodes has failed for long, and has seen the causes:
        pairs of a kind and a subject."""
        seen = {probe: len(probe.explained) for probe in self.probes}
        for name in names:
            until(lambda name=name: meanwhile() or any(
                causes <= {(p["kind"], p.get("subject")) for p in problems}
                for probe in self.probes if self.site.nodes[probe.at].name == name
                for problems in probe.explained[seen[probe]:]), self.site.nodes)

    def go_back(self, collection):
        model = self.model[collection]
        self.told_losses += model.go_back(self.read(collection))
        model.embedder = self.embedder(collection)["embedder"]

    # --- tenants ---

    def new_key(self, tenant):
        self.keys[tenant] = {"tenant": tenant,
                             **self.call(None, "POST", f"/v1/tenants/{tenant}/keys")}
        for node in self.site.running():  # A gateway refuses a key until it has the new catalog.
            until(lambda n=node: self.takes(n, self.keys[tenant]), self.site.running())

    def takes(self, node, key):
        return self.insist(node, "GET", "/v1/caller", None, key, (200, 401, 403))[0] != 401

    def bury(self, key):
        self.dead_keys.append(key)
        self.saved_keys = [other for other in self.saved_keys if other is not key]
        for node in self.site.running():
            until(lambda n=node: not self.takes(n, key), self.site.running())

    def create_tenant(self, tenant, **more):
        """Returns the last status. Each gateway can look only into the collections of its zone."""
        body = {"zones": [TENANTS[tenant]] if TENANTS[tenant] else [], **more}
        for zone in ("eu", "us", "eu"):
            status, _ = self.insist(self.gateway(zone), "PUT", f"/v1/tenants/{tenant}", body,
                                    statuses=(200, 403, 409))
            if status != 403:
                break
        if status == 200:
            self.new_key(tenant)
        return status

    def erase(self, tenant):
        path = f"/v1/tenants/{tenant}/erase"
        assert any(self.insist(self.gateway(zone), "POST", path, statuses=(200, 403))[0] == 200
                   for zone in ("eu", "us", "eu"))
        for model in self.model.values():
            for name in model.of(tenant):
                model.set((tenant, name), None)

    # --- events ---

    def write(self):
        for _ in range(6):
            collection = self.random.choice(list(COLLECTIONS))
            allowed = [t for t, zone in TENANTS.items() if zone in (None, COLLECTIONS[collection])]
            self.store(collection, self.random.choice(["", *allowed]))

    def delete_document(self):
        collection = self.random.choice(list(COLLECTIONS))
        model = self.model[collection]
        tenant, name = self.random.choice([*sorted(model.texts), ("ada", "absent.txt")])
        self.read(collection)  # The command does not repeat a request.
        said = cli(self.gateway(COLLECTIONS[collection]), "documents", collection, "delete", name,
                   *(["--tenant", tenant] if tenant else []),
                   code=0 if (tenant, name) in model.texts else 1)
        assert ("deleted" in said) == ((tenant, name) in model.texts)
        model.set((tenant, name), None)

    def delete_tenant(self):
        tenant = self.random.choice(list(TENANTS))
        self.call(None, "DELETE", f"/v1/tenants/{tenant}")
        self.bury(self.keys.pop(tenant))
        has_left_some = any(model.of(tenant) for model in self.model.values())
        assert self.create_tenant(tenant) == (409 if has_left_some else 200)
        if has_left_some:
            assert self.create_tenant(tenant, inherit=True) == 200

    def erase_tenant(self):
        tenant = self.random.choice(list(TENANTS))
        self.erase(tenant)
        self.bury(self.keys.pop(tenant))
        assert self.create_tenant(tenant) == 200

    def revoke_key(self):
        tenant = self.random.choice(list(TENANTS))
        self.call(None, "DELETE", f"/v1/tenants/{tenant}/keys/{self.keys[tenant]['id']}")
        self.bury(self.keys.pop(tenant))
        self.new_key(tenant)

    def sleep(self):
        """Returns the collection, unless its standby embedder keeps it awake."""
        collection = self.random.choice(list(COLLECTIONS))
        self.store(collection, "")
        if self.embedder(collection)["state"] != "steady":
            return None
        node = self.gateway(COLLECTIONS[collection])
        path = f"/v1/collections/{collection}/sleep"
        until(lambda: self.insist(node, "POST", path, statuses=(200, 409))[0] == 200,
              self.site.running())
        return collection

    def backup(self):
        """Waits until the status says that each store has all that was written so far."""
        now = time.time()

        def has_all():
            stores = [s for s in self.status(self.gateway())["backups"] if "store" in s]
            return len(stores) == 2 and all(
                s["state"] == "ok" and time_of(s["last_backup"]) > now for s in stores)

        until(has_all, self.site.running())
        self.saved_keys = list(self.keys.values())
        for model in self.model.values():
            model.since_backup.clear()

    def change_embedder(self):
        """Takes one step, so that other events fall between the steps."""
        collection = self.random.choice(["open", "eu1", "us1"])
        model = self.model[collection]
        shown = self.embedder(collection)
        if shown["state"] == "steady":
            step = {"action": "start",
                    "model": self.random.choice([m for m in DIMS if m != model.embedder])}
        else:
            until(lambda: self.embedder(collection)["missing"] == 0, self.site.running())
            steps = ["finish", "finish", "rollback"] if shown["state"] == "switched" else [
                "switch", "switch", "cancel"]
            step = {"action": self.random.choice(steps)}
        self.call(COLLECTIONS[collection], "POST", f"/v1/collections/{collection}/embedder", step)
        if step["action"] in ("switch", "rollback"):
            model.embedder = shown["standby"]

    def kill(self):
        self.random.choice(self.site.nodes[:3]).kill()
        self.store("eu2", "")
        self.site.start_all()

    def partition(self):
        """One node is cut off, or those of "eu" reach only the fourth."""
        alone = self.random.choice([*NODES, None])
        others = [name for name in NODES if name != alone]
        pairs = [(alone, name) for name in others] if alone else ["ab", "ac", "bc"]
        self.site.set_links(pairs, False)
        if alone:
            self.store("eu2", "", next(n for n in self.site.nodes if n.name != alone))
            self.await_explained(alone, {("node_down", name) for name in others})
        else:
            self.await_explained("abc", {("no_majority", None)})
            self.await_trouble(lambda: self.collection_trouble("probe-eu", self.site.nodes[3]))
        self.site.set_links(pairs, True)

    def full_disk(self):
        full = self.random.choice(["ab", "ac", "bc", "abc", "d"])
        files = [self.site.folder / name / "foreign" for name in full]

        def keep_full():  # A collection that has just gone to sleep still frees its shards.
            for file in files:
                fill(file)

        self.await_explained("d" if full == "d" else "abc", {("disk_full", name) for name in full},
                             keep_full)
        for file in files:
            file.unlink()

    def replace(self, at):
        node = self.site.nodes[at]
        self.site.wipe(at)
        self.site.nodes[at] = self.site.node(node.url, node.name, self.site.urls())
        if self.image and self.image[0] == at:
            self.image = None

    def lost_disk(self):
        self.replace(self.random.randrange(3))
        self.site.start_all()

    def lost_only_copy(self):
        """The node of the zone "us" is away for longer than backups are kept, and returns empty."""
        self.store("us1", "")
        self.replace(3)
        watcher = self.gateway()
        self.await_trouble(lambda: self.collection_trouble("us1", watcher))
        self.await_trouble(lambda: any("us1" in s["missing"]
                                       for s in self.status(watcher)["backups"]))
        self.await_pruning(watcher)
        self.site.start_all()
        until(lambda: len(self.status(watcher)["nodes"]) > len(NODES), self.site.nodes)
        assert all(self.collection_trouble("us1", node) for node in self.site.nodes)
        for name in "us1", "probe-us":
            self.call("us", "POST", "/v1/snapshots/latest/restore", {"collection": name})
        self.go_back("us1")

    def await_pruning(self, node):
        def backups():
            return {(b.get("zone"), b["name"]) for b in self.insist(node, "GET", "/v1/snapshots")[1]
                    if b["scheduled"]}

        before = backups()
        until(lambda: not before & backups(), self.site.running())

    def take_image(self, at):
        node = self.site.nodes[at]
        node.kill()
        self.image = at, shutil.copytree(node.data, self.site.folder / f"image{next(self.serial)}")

    def put_image_back(self):
        at, image = self.image
        self.site.wipe(at)
        shutil.move(image, self.site.nodes[at].data)
        self.image = None

    def older_disk(self):
        """The others run, so nothing is lost. The image is from the last event of this kind."""
        if self.image:
            self.put_image_back()
            self.site.start_all()
            self.site.await_whole()
            # An outdated replica counts as a copy until its leader finds it out. If another node
            # were lost while it is replaced, its shard would lose two of three replicas.
            until(lambda: all(self.replicas_agree(name, self.gateway("eu"))
                              for name in ("open", "eu1", "eu2", "probe-eu")), self.site.nodes)
            self.site.await_whole()
        self.take_image(self.random.randrange(3))
        self.site.start_all()

    def older_majority(self):
        """One node has a write. The second forgets it, and goes on with the third, which never had
        it."""
        witness, forgetful, absent = self.random.sample(range(3), 3)
        nodes, model = self.site.nodes, self.model["eu2"]
        self.store("eu2", "")
        self.site.await_whole()
        nodes[absent].kill()
        self.take_image(forgetful)
        nodes[forgetful].start()
        before = dict(model.texts)
        self.store("eu2", "", nodes[witness])
        assert self.read("eu2", nodes[witness]) == model.texts
        nodes[witness].kill()
        self.put_image_back()
        for at in forgetful, absent:
            nodes[at].start(wait=False)
        for at in forgetful, absent:
            nodes[at].wait_ready()
        for document in {*before, *model.texts}:
            model.set(document, before.get(document))
        self.told_losses += 1
        self.store("eu2", "", nodes[absent])
        self.site.start_all()
        assert self.read("eu2", nodes[witness]) == model.texts
        self.await_trouble(lambda: self.collection_trouble("eu2", nodes[absent]))

        # The copies of the catalog differ too. If work in the background has changed the catalog
        # meanwhile, as after a sleep, the witness stops and asks for an empty disk.
        def has_stopped():
            return nodes[witness].times_logged("the catalog has lost changes that this node has")

        until(lambda: has_stopped() or list(nodes[witness].data.glob("diverged/*/diverged.txt")),
              nodes)
        # The logs of other shards may differ as well, and each is put aside in its own time.
        for name in ("open", "eu1", "probe-eu"):
            until(lambda c=name: has_stopped() or self.replicas_agree(c, nodes[absent]), nodes)
        until(lambda: has_stopped() or self.site.is_whole(), nodes)
        if has_stopped():
            self.replace(witness)
            self.site.start_all()
            return
        self.await_trouble(lambda: self.collection_trouble("eu2", nodes[absent]))
        for node in nodes:
            shutil.rmtree(node.data / "diverged", ignore_errors=True)

    def lost_sleeper(self):
        # For a moment the list may still have the copy of the sleep before.
        earlier = {f"sleep-{p.name.split('.')[0]}" for p in self.site.folder.glob("*/sleeping/*")}
        collection = self.sleep()
        if not collection:
            return
        zone = COLLECTIONS[collection] or "eu"
        node = self.gateway(zone)

        def copy():
            listed = node.call("GET", "/v1/snapshots")[1]["sleeping"]
            new = [c for c in listed if c["own"] and c["name"] not in earlier]
            return next((c["name"].removeprefix("sleep-") for c in new if
                         (c["collection"], c["state"]) == (collection, "asleep")), None)

        for part in (self.site.folder / zone).glob(f"sleeping/{until(copy, self.site.nodes)}.*"):
            part.unlink()
        # A backup that was made meanwhile stands in for the lost parts.
        self.insist(node, "GET", f"/collections/{collection}", statuses=(200, 500))
        assert self.collection_trouble(collection, node)
        self.insist(node, "POST", "/v1/snapshots/latest/restore", {"collection": collection})
        self.go_back(collection)

    def store_away(self):
        zone = self.random.choice(["eu", "us"])
        node = self.gateway(zone)
        point_store(self.site.folder, zone, "/dev/null")
        self.await_trouble(lambda: any(s.get("zone") == zone and s["state"] in ("failed", "late")
                                       for s in self.status(node)["backups"]))
        point_store(self.site.folder, zone, f"{zone}.store")
        self.backup()

    def lost_cluster(self):
        """What sleeps comes back with its last write, and the rest as it was backed up."""
        self.sleep()
        asleep = self.sleepers()
        for at in range(len(NODES)):
            self.replace(at)
        self.site.start_all()
        self.site.await_whole()
        self.await_models()
        reports = [self.gateway("eu").call("POST", "/v1/snapshots/latest/restore", {})]
        for name in "us1", "probe-us":
            if name not in reports[0][1].get("restored", {}).get("collections", ()):
                assert name in str(reports[0][1]), reports
                reports.append(self.gateway("us").call("POST", "/v1/snapshots/latest/restore",
                                                       {"collection": name}))
        if len(reports) > 1:
            self.call("us", "POST", "/v1/snapshots", {"adopt": True, "partial": True})
        assert all(status == 200 for status, _ in reports), reports
        # A backup that began as a collection fell asleep wakes it, and has its last write.
        adopted = {name for _, report in reports for name in report["restored"]["asleep"]}
        until(lambda: self.sleepers().keys() >= adopted, self.site.running())
        self.adoptions += len(adopted)
        for collection in COLLECTIONS:
            if collection in asleep:
                assert self.read(collection) == self.model[collection].texts
            self.go_back(collection)
        self.settle_keys({k["id"] for _, r in reports for k in r["restored"]["revived_keys"]})
        listed = self.gateway().call("GET", "/v1/snapshots")[1]["sleeping"]
        for cluster in {c["cluster"] for c in listed if not c["own"]}:
            self.call(None, "DELETE", f"/v1/snapshots/sleep-{cluster}")

    def settle_keys(self, revived):
        assert {key["id"] for key in self.saved_keys} <= revived
        for key in [key for key in self.dead_keys if key["id"] in revived]:
            self.call(None, "DELETE", f"/v1/tenants/{key['tenant']}/keys/{key['id']}")
            self.dead_keys.remove(key)  # Otherwise the next restore would revoke it twice.
            self.bury(key)
        there = [t["name"] for t in self.call("eu", "GET", "/v1/tenants")["tenants"]]
        for tenant in TENANTS:
            if tenant not in there:
                assert self.create_tenant(tenant, inherit=True) == 200
            elif self.keys[tenant]["id"] not in revived:
                self.new_key(tenant)

    # --- what must hold after each event ---

    def await_models(self):
        for node in self.site.running():
            until(lambda n=node: len(self.status(n)["models"]) >= len(DIMS), [node])

    def check_collection(self, collection, model):
        zone = COLLECTIONS[collection]
        nodes = [n for n in self.site.nodes if zone in (None, n.zone)]
        for node in nodes:
            assert self.read(collection, node) == model.texts, f"{collection} at {node.name}"
        for point in self.points(collection, nodes[0]):
            wanted = vector_of(model.embedder, point["payload"]["text"])
            assert point["vector"] == pytest.approx(wanted, abs=1e-5), point["payload"]
        for tenant, key in self.keys.items():
            path = f"/v1/collections/{collection}/documents?consistency=majority"
            is_allowed = TENANTS[tenant] in (None, zone)
            page = self.insist(nodes[0], "GET", path, None, key, (200 if is_allowed else 403,))[1]
            assert not is_allowed or sorted(d["id"] for d in page["documents"]) == model.of(tenant)
        until(lambda: not self.collection_trouble(collection, nodes[0]), self.site.nodes)

    def check_zones(self):
        for zone, other in (("eu", "us"), ("us", "eu")):
            assert not self.providers[other].has_seen(mark(zone))
            self.providers[other].requests.clear()
            for folder in [self.site.folder / f"{other}.store",
                           *(n.data for n in self.site.nodes if n.zone == other)]:
                assert not holders(folder, mark(zone))

    def check_problems(self):
        until(lambda: not any(probe.failing_since for probe in self.probes), self.site.nodes)
        for probe in self.probes:
            assert probe.is_alive() and not probe.unexplained, str(probe.unexplained)
        for node in self.site.nodes:
            until(lambda n=node: not self.status(n)["problems"], self.site.nodes)

    def check(self):
        self.site.await_whole()
        self.check_problems()
        self.await_models()
        asleep = self.sleepers()
        for collection, model in self.model.items():
            if collection in asleep:
                assert asleep[collection] == len(model.texts), collection
            else:
                self.check_collection(collection, model)
        assert not any(self.takes(self.gateway(), key) for key in self.dead_keys[-20:])
        self.check_zones()

    def begin(self):
        self.site.start(len(NODES))
        self.await_models()
        for name, zone in COLLECTIONS.items():
            self.call(zone, "PUT", f"/v1/collections/{name}", {
                "embedder": "old-embed", "shard_number": 1 if zone else 2,
                "zones": [zone] if zone else []})
        for tenant in TENANTS:
            assert self.create_tenant(tenant) == 200
        for zone in "eu", "us":
            self.call(zone, "PUT", f"/collections/probe-{zone}",
                      {"shard_number": 1, "zones": [zone]})
        self.probes = [Probe(self.site, at, request)
                       for at in range(len(NODES)) for request in Probe.REQUESTS]
        for probe in self.probes:
            probe.start()
        self.write()
        self.backup()

    def kinds(self):
        """Yields all kinds in a random order, again and again."""
        while True:
            yield from self.random.sample(self.KINDS, len(self.KINDS))


def point_store(folder, zone, target):
    """A store is a link, so that it can go away and return in one step."""
    (folder / "link").symlink_to(target)
    (folder / "link").rename(folder / zone)


def fill(path):
    """Makes the file as long as its disk allows."""
    with open(path, "ab") as file:
        while free := shutil.disk_usage(path).free:
            with contextlib.suppress(OSError):  # The server has taken some of it meanwhile.
                os.posix_fallocate(file.fileno(), path.stat().st_size, max(free // 2, 4096))


@pytest.fixture
def places(tmp_path):
    """Mounts the nodes' disks, enters the bridge's namespace, and yields those of the nodes."""
    if not may_link():
        pytest.skip("network namespaces and mounts need root")
    with bridged(len(NODES)) as (outside, spaces), contextlib.ExitStack() as stack:
        for disk in (tmp_path / name for name in NODES):
            disk.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "shoal-test", disk],
                           check=True)
            stack.callback(subprocess.run, ["umount", "--lazy", disk], check=True)
        stack.enter_context(outside.entered())
        yield spaces


def test_features_together_lose_nothing_without_a_word(tmp_path, places):
    done = collections.Counter()
    with BridgedEmbedders() as eu, BridgedEmbedders() as us:
        providers = {"eu": eu, "us": us}
        args = ["--backup-every", "3s", "--backup-keep", KEEP]
        for zone, provider in providers.items():
            (tmp_path / f"{zone}.store").mkdir()
            point_store(tmp_path, zone, f"{zone}.store")
            args += ["--backup-to", f"{tmp_path / zone},zone={zone}",
                     "--provider", f"{provider.url},name={zone},zone={zone}"]
        with ZonedSite(places, tmp_path, *args) as site:
            world = World(site, providers)
            world.begin()
            chosen = os.environ.get("SHOAL_TEST_KINDS", "").split()
            for number, kind in zip(range(EVENTS), chosen or world.kinds()):
                print(f"event {number}: {kind}", flush=True)
                try:
                    getattr(world, kind)()
                    world.check()
                except AssertionError:
                    print("the last status:", world.last_status)
                    raise
                done[kind] += 1
            for collection, model in world.model.items():
                world.check_collection(collection, model)
            for probe in world.probes:
                probe.ends.set()
                probe.join()
    print(f"{done.total()} events, {world.writes} acknowledged writes, {world.told_losses} lost "
          f"with a word, 0 without, {world.adoptions} restored asleep, "
          f"{sum(len(p.explained) for p in world.probes)} failed probes explained: {dict(done)}")
