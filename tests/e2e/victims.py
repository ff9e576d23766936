"""Collections that odd requests may do anything to, beside one that nobody names, which must stay
as it is."""

import hashlib
import json
import shutil
from urllib.parse import quote

from every_route import COLLECTION, FIELDS, POINTS, UPLOAD, requests_of

SEALED = 40  # times the points: enough for graphs


class Victims:
    """They are made anew for every round."""

    def __init__(self, server):
        self.server = server
        self.places = {}
        self.operations = {f"{o['method']} {o['path']}": o
                           for o in server.ok("GET", "/v1/operations")["operations"]}
        self.requests = requests_of(self.operations.values())
        self.make("control")
        server.ok("PUT", "/collections/control/points?wait=true", {"points": POINTS})
        self.control = self.state()

    def make(self, name, **more):
        self.server.ok("PUT", f"/collections/{name}", {**COLLECTION, **more})
        for field, schema in FIELDS.items():
            self.server.ok("PUT", f"/collections/{name}/index?wait=true",
                           {"field_name": field, "field_schema": schema})

    def state(self):
        page = self.server.ok("POST", "/collections/control/points/scroll",
                              {"limit": 100, "with_vector": True})
        info = self.server.ok("GET", "/collections/control")
        info.pop("shoal")  # it counts the pages of files
        return hashlib.sha256(json.dumps([page, info]).encode()).hexdigest()

    def clear(self):
        """Whatever was made goes, but for the documents."""
        for found in self.server.ok("GET", "/collections")["collections"]:
            if found["name"] not in ("control", "docs"):
                self.server.ok("DELETE", f"/collections/{quote(found['name'], safe='')}")
        tenants = self.server.ok("GET", "/v1/tenants?limit=1000")["tenants"]
        for found in sorted(tenants, key=lambda t: t["parent"] is None):
            self.server.ok("DELETE", f"/v1/tenants/{found['name']}")
        shutil.rmtree(self.server.data / "snapshots", ignore_errors=True)
        shutil.rmtree(self.server.data / "backups", ignore_errors=True)

    def renew(self, sealed=False):
        """With `sealed`, what is there lies in segments with their indexes."""
        self.clear()
        self.make("victim")
        self.make("keyed", shard_number=1, sharding_method="custom")
        self.make("single", shard_number=1)
        self.server.ok("PUT", "/collections/victim/points?wait=true", {"points": POINTS})
        if sealed:
            more = [{**p, "id": p["id"] + 100 * i} for p in POINTS for i in range(1, SEALED)]
            self.server.ok("PUT", "/collections/victim/points?wait=true", {"points": more})
            self.server.ok("POST", "/v1/collections/victim/optimize")
        folder = self.server.data / "snapshots" / "victim"
        name = self.server.ok("POST", "/collections/victim/snapshots")["name"]
        single = self.server.ok("POST", "/collections/single/snapshots")["name"]
        whole = self.server.ok("POST", "/snapshots")["name"]
        backup = self.server.ok("POST", "/v1/snapshots", {"collection": "single"})["name"]
        self.server.ok("PUT", "/v1/tenants/ada")
        key = self.server.ok("POST", "/v1/tenants/ada/keys")["id"]
        loan = self.server.ok("POST", "/v1/limits/check", {"reserve": True})["reservation"]
        self.places.update({b"$KEY": key.encode(), b"$LOAN": loan.encode(),
                            b"$FOLDER": str(folder).encode(),
                            b"$NAME": name.encode(),
                            b"$FILE": (folder / name).read_bytes(), b"$WHOLE": whole.encode(),
                            b"$SINGLE": single.encode(), b"$BACKUP": backup.encode(),
                            b"$ITS_FILE": (folder.parent / "single" / single).read_bytes()})
        if b"$MODEL" in self.places:
            self.make_store()

    def make_store(self):
        def make(place, path, body, **more):
            made = self.server.call("POST", "/v1/" + path, body, **more)[1]["id"]
            self.places[place] = made.encode()
            return made

        form = {"Content-Type": "multipart/form-data; boundary=line"}
        upload = make(b"$UPLOAD", "files", UPLOAD.encode(), headers=form)
        store = make(b"$STORE", "vector_stores", {})
        make(b"$BATCH", f"vector_stores/{store}/file_batches", {"file_ids": [upload]})
        make(b"$RESPONSE", "responses", {"input": "Hi", "max_output_tokens": 1})

    def fill(self, text):
        for place, value in self.places.items():
            text = text.replace(place, value)
        return text
