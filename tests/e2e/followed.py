"""A collection with one source, for the tests and the benchmark of sources."""

import pathlib
from collections.abc import Mapping
from typing import Any

from provider import Provider
from shoald import Shoald, until


def options(provider: Provider, *roots: object) -> list[str]:
    return ["--provider", f"{provider.url},embedder=word-embed,zone=eu",
            *(f"--source-roots={root}" for root in roots)]


def fill(folder: pathlib.Path, texts: Mapping[str, str]) -> pathlib.Path:
    for name, text in texts.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


class Followed:
    """The source is named `s`. Ids are given without that name."""

    def __init__(self, server: Shoald, collection: str, key: str = "") -> None:
        self.server, self.collection, self.key = server, collection, key
        self.path = f"/v1/collections/{collection}"

    def call(self, method: str, path: str, body: Any = None) -> Any:
        """A path without a slash at its beginning lies below the collection."""
        return self.server.call(method, path if path[0] == "/" else f"{self.path}/{path}", body,
                                headers={"api-key": self.key} if self.key else {})

    def ok(self, method: str, path: str, body: Any = None) -> Any:
        status, reply = self.call(method, path, body)
        assert status == 200, reply
        return reply["result"]

    def create(self, **settings: Any) -> Followed:
        self.ok("PUT", self.path, {"embedder": "word-embed", **settings})
        return self

    def put(self, address: object, **settings: Any) -> Any:
        return self.ok("PUT", "sources/s", {"address": str(address), **settings})

    def sync(self, stage: str = "words") -> Any:
        """Lists it now, and returns its status once all is read."""
        self.ok("POST", "sources/s/sync", {"until": "none", "rescan": True})
        until(lambda: self.ok("POST", "sources/s/sync", {"until": stage})["reached"], [self.server])
        return self.status()

    def status(self) -> Any:
        sources = self.ok("GET", "/v1/sources")["sources"]
        return next((s for s in sources if s["collection"] == self.collection), None)

    def ids(self, word: str = "") -> set[str]:
        """Returns the documents, or those that have the word."""
        found: set[str] = set()
        body: dict[str, Any] = {"limit": 1000}
        if word:
            body["filter"] = {"must": [{"key": "text", "match": {"text": word}}]}
        while True:
            page = self.ok("POST", "documents/list?consistency=majority", body)
            found |= {d["id"].removeprefix("s/") for d in page["documents"]}
            body["offset"] = page.get("next_offset")
            if body["offset"] is None:
                return found

    def warning(self) -> str:
        return str(self.call("POST", "documents/list", {})[1].get("warning", ""))
