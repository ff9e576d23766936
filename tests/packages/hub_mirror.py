"""The tests' redirecting hub, with the real default models. It takes each file once from the hub
that this machine reaches, and keeps it in the cache."""

import mmap
import os
import shutil
import threading
import urllib.error
import urllib.request

from hub import COMMIT, LARGE, Hub
from python_package import ROOT
from roots import CACHE

UPSTREAM = os.environ.get("HF_ENDPOINT", "https://huggingface.co")
#: The commit of each default model.
PINNED = dict(
    line.split()[0].split("@")
    for line in (ROOT / "deps/models.txt").read_text().splitlines()
    if not line.startswith("#")
)


class Mirror(Hub):
    def __init__(self):
        super().__init__({repository: {} for repository in PINNED})
        self.lock = threading.Lock()
        self.checksums = {}

    def serve(self, home):
        """Leaves a home of python_package.py without models, and with this hub."""
        home.env.pop("SHOALD_MODELS", None)
        home.env["HF_ENDPOINT"] = self.url

    def find(self, repository, revision, name):
        revision = "main" if revision == COMMIT else revision
        path = CACHE / "hub" / repository / revision / name
        with self.lock:
            if not path.exists() and not download(f"{repository}/resolve/{revision}/{name}", path):
                return None
            if not name.endswith(LARGE):
                return path.read_bytes()
            if path not in self.files[repository]:
                with path.open("rb") as file:
                    self.files[repository][path] = mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ)
            return self.files[repository][path]

    def checksum(self, name, data):
        if not name.endswith(LARGE):
            return super().checksum(name, data)
        if id(data) not in self.checksums:
            self.checksums[id(data)] = super().checksum(name, data)
        return self.checksums[id(data)]


def download(address, path):
    """Returns whether the hub has the file."""
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_name(f"{path.name}.{os.getpid()}")
    try:
        with urllib.request.urlopen(f"{UPSTREAM}/{address}") as reply, partial.open("wb") as file:
            shutil.copyfileobj(reply, file)
    except urllib.error.HTTPError as error:
        if error.code in (403, 404):
            return False
        raise
    partial.rename(path)
    return True
