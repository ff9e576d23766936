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


RULES = {
    "rules-2021.md": "# Club rules 2021\n\n## Fees\n\nThe yearly fee is 40 euros.\n",
    "rules-2026.md": "# Club rules 2026\n\n## Fees\n\nMembership costs 55 euros for twelve months.",
}


def test_a_later_edition_of_the_section_conflicts_in_any_words(ask_of):
    answer = ask_of(RULES, "What is the yearly fee?")
    assert answer["verdict"] == "conflicting"
    assert "40 euros" in answer["answer"] and "55 euros" in answer["answer"]
    answer = ask_of(RULES, "What was the yearly fee in 2021?")
    assert (answer["verdict"], answer["answer"]) == ("verified", "The yearly fee is 40 euros.")


def test_an_earlier_edition_does_not(ask_of):
    files = {name.replace("2026", "2019"): t.replace("2026", "2019") for name, t in RULES.items()}
    assert ask_of(files, "What is the yearly fee?")["verdict"] == "verified"


def test_the_figure_of_another_year_is_not_verified(ask_of):
    files = {"report.md": "# Annual report\n\nIn 2023 the club had 412 members.\n"}
    assert ask_of(files, "How many members did the club have in 2023?")["verdict"] == "verified"
    answer = ask_of(files, "How many members did the club have in 2025?")
    assert answer["verdict"] == "unverified" and 'does not say "2025"' in answer["answer"]


KETTLE = """# Kettle

## Descaling

### Fill

To descale the kettle, fill it with vinegar and water.

### Rinse

Pour it out after an hour, and rinse twice."""
TYRE = """To change a tyre, first loosen the wheel nuts by half a turn. Use the long wrench from the
boot for this, and stand on the side away from the road.

Put the jack under the marked point of the sill and raise the car until the wheel is clear of the
ground. Never lie under the car while it is on the jack, since it may slip on soft ground.

Take off the nuts and the wheel, and put on the spare. Keep the nuts in the hub cap so that none of
them rolls away into the grass beside the road.

Lower the car and tighten the nuts crosswise. Have their torque checked at a garage within fifty
kilometres, and drive no faster than eighty until then."""


@pytest.mark.parametrize(
    "text, task",
    [(KETTLE, "descale the kettle"), (TYRE, "change a tyre")],
    ids=["headings", "paragraphs"],
)
def test_some_of_the_steps_are_not_verified(ask_of, text, task):
    answer = ask_of({"guide.md": text}, f"How do I {task}?")
    assert f"To {task}" in answer["answer"] and "further steps may follow" in answer["answer"]
    assert answer["verdict"] == "unverified"
