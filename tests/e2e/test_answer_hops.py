"""Which names lead to a second document, and what is quoted of it. The small models are the real
ones."""

import pytest
from shoald import ALL_ROLES, Shoald, scaled

FILES = {
    "ferry": ("Selma", "The ferry Selma was built in 1998 by Fosen Yard."),
    "yard": ("Fosen Yard", "Headquarters in Kristiansund\n\nForty people work in the old mill."),
    "pump": (
        "The bilge pump",
        "Changelog\n\nThe bilge pump moves 40 litres a minute. See the changelog for old models.",
    ),
    "grants": (
        "Grants",
        "The meeting was led by Ida Lund. The rowing club gets a grant of 900 euros.",
    ),
    "lund": ("Council", "For six years the chair has been Ida Lund. The council is large."),
    "offer": (
        "Offer",
        "We have written a Guide to Your Equity.\n\nYou get three weeks of vacation, or 15 days.",
    ),
    "equity": ("Guide to Your Equity", "You pay the price that was set, and get certificates."),
    "tug": ("Odin", "The tug Odin is moored at Nordkai."),
    "quay": ("Nordkai", "Boats pay by the night.\n\n[struck out: The fee is 250 crowns.]"),
    "changes": ("Changelog", "The first model of the pump moved 25 litres a minute."),
}


@pytest.fixture(scope="module")
def ask(tmp_path_factory):
    kinds = ["embedder", "reranker", "reader"]
    with Shoald(tmp_path_factory.mktemp("hops"), roles=ALL_ROLES, kinds=kinds) as server:
        server.wait_models()
        documents = [{"id": k, "title": title, "text": text} for k, (title, text) in FILES.items()]
        server.ok("PUT", "/v1/collections/c", {})
        server.ok("PUT", "/v1/collections/c/documents", {"documents": documents})
        yield lambda question: server.ok(
            "POST", "/v1/collections/c/ask?trace=true", {"question": question}, timeout=scaled(60)
        )


def hops_of(answer):
    candidates = [c for step in answer["trace"] for c in step.get("candidates", [])]
    return [c["text"] for c in candidates if c["regression"] == "hop"]


def test_a_heading_with_the_answer_is_quoted_before_its_text(ask):
    (text,) = hops_of(ask("In which town are the headquarters of the firm that built the Selma?"))
    assert "Headquarters in Kristiansund: Forty people work" in text


def test_a_plain_word_leads_nowhere_though_a_heading_gives_it_a_capital(ask):
    answer = ask("How many litres a minute does the bilge pump move?")
    assert "40 litres" in answer["answer"] and hops_of(answer) == []


def test_no_hop_is_added_to_an_answer_that_is_verified_without_it(ask):
    answer = ask("How large is the grant that the rowing club gets?")
    assert answer["answer"] == "The rowing club gets a grant of 900 euros."
    assert "hop" in [step["step"] for step in answer["trace"]] and hops_of(answer) == []


def test_a_title_in_another_sentence_adds_nothing_to_a_verified_answer(ask):
    answer = ask("How many vacation days do I get?")
    assert "15 days" in answer["answer"] and hops_of(answer) == []


def test_a_hop_ends_at_nothing_that_is_struck_out(ask):
    answer = ask("How much is the fee at the quay where the tug Odin is moored?")
    assert "hop" in [step["step"] for step in answer["trace"]]
    assert not any("250" in text for text in hops_of(answer))
