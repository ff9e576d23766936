"""docs/reference/unsupported.md lists every 501: each message of the code is quoted there, each
quote is in the code, and the requests of its first table get what it says."""

from __future__ import annotations

import pathlib
import re

from shoald import Shoald

ROOT = pathlib.Path(__file__).parents[2]
PAGE = (ROOT / "docs/reference/unsupported.md").read_text()
#: A file that cannot be read gets 422, and the page points to another for the models that work.
MODULES = ("server", "rag", "models", "query", "limit", "shard")
LITERAL = r'"(?:[^"\\]|\\.)*"'
MESSAGE = re.compile(r"(?:err_\w+\([^;\"]*?SHOAL_EUNSUPPORTED,|\.missing =|openai_refuse\(r,)"
                     rf"((?:\s*(?:{LITERAL}|PRI\w+))+)")
#: No request gets 501 with these.
INTERNAL = {"the issuer has no key for ES256, or for RS256 with 2048 to 8192 bits",  # in the log
            "the server is running in standalone mode",  # 405, as from Qdrant
            "shard % is sealed, and can only be read",  # A write wakes the collection first.
            "it is sealed already",  # Only the shards of nodes are sealed.
            "documents are not supported yet"}  # Every route gives the parser an embedder.


def code() -> str:
    return "".join(path.read_text() for top in MODULES for path in (ROOT / top).rglob("*.[ch]"))


def messages() -> set[str]:
    texts = {"".join(part[1:-1] for part in re.findall(LITERAL, found)).replace('\\"', '"')
             for found in MESSAGE.findall(code())}
    return {text for text in texts if text.replace("%s", "")}


def quotes(text: str) -> list[str]:
    cells = re.findall(r"^\| .*? \| (.*?) \|", text, re.MULTILINE)
    return [quote for cell in cells for quote in re.findall(r"`(.*?)`", cell)]


def test_the_page_and_the_code_have_the_same_messages() -> None:
    said, quoted = messages(), quotes(PAGE)
    assert len(said) > 70 and said >= INTERNAL
    assert [text for text in said - INTERNAL if not any(q in text for q in quoted)] == []
    assert [q for q in quoted if not any(q in text for text in said) and q not in code()] == []


def test_the_page_names_each_argument_that_is_refused_by_its_name() -> None:
    names = re.findall(r'OPENAI_ONLY_EMPTY\("(\w+)"\)', code())
    assert len(names) > 10 and [name for name in names if f"`{name}`" not in PAGE] == []


def test_each_row_of_qdrants_api_is_answered_as_it_says(tmp_path: pathlib.Path) -> None:
    c, dense = "/collections/c", {"size": 1, "distance": "Dot"}
    names = {f"v{n}": dense for n in range(16)}
    requests = [
        ("GET", f"{c}/shards/0/snapshot/partial/manifest", None),
        ("PUT", "/cluster/settings/shared_indexing", {"enabled": True}),
        ("POST", f"{c}/cluster", {"restart_transfer": {}}),
        ("POST", f"{c}/cluster", {"start_resharding": {"direction": "down"}}),
        ("PUT", f"{c}/shards", {"shard_key": "a", "initial_state": "Partial"}),
        ("PUT", "/collections/many", {"vectors": {**names, "more": dense}}),
        ("PUT", f"{c}/vectors/more", {"dense": dense}),
        ("POST", f"{c}/points/query", {"query": {"object": {}, "model": "m"}, "using": "v0"}),
        ("POST", f"{c}/points/query", {"query": {"text": "a"}, "using": "t",
                                       "params": {"idf": {"corpus": {"must": [{"has_id": [1]}]}}}}),
    ]
    with Shoald(tmp_path / "data") as server:
        server.ok("PUT", c, {"vectors": names})
        server.ok("DELETE", f"{c}/vectors/v15?wait=true")
        server.ok("PUT", f"{c}/index?wait=true", {"field_name": "t", "field_schema": "text"})
        for request, quote in zip(requests, quotes(PAGE.split("\n## ")[1]), strict=True):
            status, reply = server.call(*request)
            assert status == 501 and quote in reply["status"]["error"], (request, reply)
