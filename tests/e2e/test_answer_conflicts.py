"""Documents that disagree, as editions do. The small models are the real ones."""

import re

import pytest
from shoald import ALL_ROLES, Shoald, scaled


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    kinds = ["embedder", "reranker", "reader", "entailment"]
    with Shoald(tmp_path_factory.mktemp("conflicts"), roles=ALL_ROLES, kinds=kinds) as running:
        running.wait_models()
        yield running


@pytest.fixture
def ask_of(server, request):
    """Asks a collection that has only these documents."""

    def call(files, question):
        path = "/v1/collections/" + re.sub(r"\W", "_", request.node.name)[-60:]
        documents = [{"id": k, "text": v, "type": "text/markdown"} for k, v in files.items()]
        server.call("PUT", path, {})
        server.ok("PUT", f"{path}/documents", {"documents": documents}, timeout=scaled(60))
        return server.ok("POST", f"{path}/ask", {"question": question}, timeout=scaled(60))

    return call


def test_editions_are_both_shown_unless_the_question_names_one(ask_of):
    editions = {
        "rules-2023.md": "Staff may work from home two days a week.",
        "rules-2025.md": "Staff may work from home three days a week.",
    }
    answer = ask_of(editions, "How many days a week may staff work from home?")
    assert answer["verdict"] == "conflicting"
    assert all(f"{name}: {text}" in answer["answer"] for name, text in editions.items())
    answer = ask_of(editions, "How many days a week could staff work from home in 2023?")
    assert answer["answer"] == editions["rules-2023.md"]


def test_an_old_value_is_not_verified_beside_a_new_one_in_other_words(ask_of):
    editions = {
        "expenses.md": "The limit for a hotel is 85 pounds per night, including breakfast.",
        "claims.md": "If you have to stay over, book a room for no more than 120 pounds a night.",
    }
    answer = ask_of(editions, "What is the limit for a hotel per night?")
    assert answer["verdict"] in ("conflicting", "unverified")


def test_editions_that_agree_have_no_note(ask_of):
    size = "The committee has at most 8 members."
    filling = "If seats are empty, the committee can add members until it has at most 6 members."
    editions = {
        "rules_v1.md": f"{size} It meets in May.",
        "rules_v2.md": f"{size}\n\n# Seats\n\n{filling}",
    }
    answer = ask_of(editions, "How many members can the committee have at most?")
    assert "8 members" in answer["answer"] and not answer.get("notes")


@pytest.mark.parametrize(
    "text, question, words",
    [
        ("The fire drill is on {}.", "When is the fire drill?", ("Monday", "Friday")),
        ("{} is the fire warden.", "Who is the fire warden?", ("Alice", "Bob")),
        ("The lease runs for {}.", "How long does the lease run?", ("one year", "two years")),
        ("The archive is kept in {}.", "Where is the archive kept?", ("Bergen", "Oslo")),
    ],
)
def test_documents_may_disagree_in_one_word(ask_of, text, question, words):
    answer = ask_of({"a.md": text.format(words[0]), "b.md": text.format(words[1])}, question)
    assert answer["verdict"] == "conflicting" and all(word in answer["answer"] for word in words)
