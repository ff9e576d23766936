"""By default the reranker reads only where it can change what the caller gets."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest
from provider import Provider
from shoald import Shoald, until

FILLER = "Members show their card when they collect it, and bring it back clean and dry. " * 4
TEXTS = {
    "lighthouse": "Lighthouse keepers polish brass lanterns daily.",
    **{
        f"kayak{n}": f"The kayak deposit at branch {n} is {20 + n} pounds. {FILLER}"
        for n in range(9)
    },
}
CLEAR = 'keepers "polish brass lanterns"'
CLOSE = "kayak deposit"
PATH = "/v1/collections/club"


@dataclass
class Club:
    server: Shoald
    provider: Provider

    def reranks(self, path: str, body: dict[str, Any]) -> tuple[bool, Any]:
        """Returns whether the reranker was asked, and the result."""
        before = len(self.provider.sent("rerank"))
        result = self.server.ok("POST", path, body)
        return len(self.provider.sent("rerank")) > before, result

    def find(self, operation: str, text: str, **more: Any) -> Any:
        was_asked, result = self.reranks(f"{PATH}/{operation}", {"text": text, **more})
        assert result["reranked"] == was_asked
        return result


@pytest.fixture(scope="module")
def club(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Club]:
    with Provider() as provider:
        args = ["--provider", f"{provider.url},embedder=word-embed,reranker=word-rerank"]
        with Shoald(tmp_path_factory.mktemp("reranking") / "data", args=args) as server:
            until(lambda: server.ok("GET", "/v1/status")["models"], [server])
            server.ok("PUT", PATH, {})
            documents = [{"id": name, "text": text} for name, text in TEXTS.items()]
            server.ok("PUT", f"{PATH}/documents", {"documents": documents})
            yield Club(server, provider)


def test_a_search_is_reranked_unless_its_first_passage_is_beyond_doubt(club: Club) -> None:
    clear = club.find("search", CLEAR)
    assert not clear["reranked"] and "rerank_problem" not in clear
    assert clear["passages"][0]["document"] == "lighthouse"
    assert clear["passages"][0]["relevance"] > 0.5 > clear["passages"][1]["relevance"]
    assert club.find("search", CLOSE)["reranked"]


def test_a_first_passage_that_leads_but_hardly_fits_is_reranked(club: Club) -> None:
    text = '"daily" timetable ferries summer winter island tickets prices children dogs'
    assert club.find("search", text, rerank=False)["passages"][0]["relevance"] < 0.5
    assert club.find("search", text)["reranked"]


@pytest.mark.parametrize(
    "wish",
    [{"rerank": True}, {"rerank_depth": 2}, {"highlight": True}, {"recency": {"half_life": 9000}}],
)
def test_a_search_that_needs_its_scores_is_reranked(club: Club, wish: dict[str, Any]) -> None:
    assert club.find("search", CLEAR, **wish)["reranked"]


def test_a_context_is_reranked_only_if_a_contender_may_lack_room(club: Club) -> None:
    def documents(context: Any) -> set[str]:
        return {passage["document"] for passage in context["passages"]}

    default, asked = club.find("context", CLOSE), club.find("context", CLOSE, rerank=True)
    assert not default["reranked"] and asked["reranked"]
    assert documents(default) == documents(asked)
    assert club.find("context", CLOSE, max_tokens=400)["reranked"]
    assert club.find("context", CLOSE, limit=2)["reranked"]


@pytest.mark.parametrize(("tokens", "is_reranked"), [(2000, False), (400, True)])
def test_the_search_of_mcp_fills_a_context(club: Club, tokens: int, is_reranked: bool) -> None:
    call = {"name": "search", "arguments": {"text": CLOSE, "max_tokens": tokens}}
    message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call}
    was_asked, result = club.reranks("/mcp?collection=club", message)
    assert was_asked == is_reranked and "pounds" in result["content"][0]["text"]


@pytest.mark.parametrize(
    ("options", "is_reranked"),
    [({}, False), ({"score_threshold": 0.1}, True), ({"ranker": "default-2024-11-15"}, True)],
)
def test_a_vector_store_reranks_for_a_threshold(
    club: Club, options: dict[str, Any], is_reranked: bool
) -> None:
    body = {"query": CLEAR, "ranking_options": options}
    assert club.reranks("/v1/vector_stores/club/search", body)[0] == is_reranked


def test_a_question_is_always_reranked(club: Club) -> None:
    assert club.reranks(f"{PATH}/ask", {"question": CLEAR, "effort": "quick"})[0]
