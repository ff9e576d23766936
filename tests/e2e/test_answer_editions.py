"""Which of several editions answers, and documents that disagree. The small models are the real
ones."""

import re

import pytest
from shoald import ALL_ROLES, Shoald, scaled


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    kinds = ["embedder", "reranker", "reader", "entailment"]
    with Shoald(tmp_path_factory.mktemp("editions"), roles=ALL_ROLES, kinds=kinds) as running:
        running.wait_models()
        yield running


@pytest.fixture
def ask_of(server, request):
    """Asks a collection that has only these documents."""

    def call(files, question, **more):
        path = "/v1/collections/" + re.sub(r"\W", "_", request.node.name)[-60:]
        documents = [{"id": k, "text": v, "type": "text/markdown", **more}
                     for k, v in files.items()]
        server.call("PUT", path, {})
        server.ok("PUT", f"{path}/documents", {"documents": documents}, timeout=scaled(60))
        return server.ok("POST", f"{path}/ask", {"question": question}, timeout=scaled(60))

    return call


def test_an_edition_holds_until_the_next_one(ask_of):
    editions = {
        "rules-2023.md": "Staff may work from home two days a week.",
        "rules-2025.md": "Staff may work from home three days a week.",
    }
    answer = ask_of(editions, "How many days a week could staff work from home in 2024?")
    assert answer["answer"] == editions["rules-2023.md"]


def test_the_old_edition_is_the_one_before_the_newest(ask_of):
    files = {
        f"leave-{year}.md": f"# Leave policy\n\nEmployees get {days} days of holiday a year. "
        f"The old office is closed for {days - 20} days.\n"
        for year, days in ((2019, 23), (2021, 25), (2024, 28))
    }
    answer = ask_of(files, "How many days of holiday did the old policy give?")
    assert "25 days" in answer["answer"] and "28" not in answer["answer"]
    assert "8 days." in ask_of(files, "For how many days is the old office closed?")["answer"]


def test_yes_or_no_is_decided_by_the_newer_edition(ask_of):
    editions = {
        "remote_v1.md": "Working from abroad is not allowed.",
        "remote_v2.md": "Since the move, staff may work abroad.",
    }
    answer = ask_of(editions, "Is working from abroad allowed?")
    assert answer["answer"].startswith("Yes.") and "v2" in answer["citations"][0]["document"]


def test_editions_that_agree_have_no_note(ask_of):
    size = "The committee has at most 8 members."
    filling = "If seats are empty, the committee can add members until it has at most 6 members."
    editions = {
        "rules_v1.md": f"{size} It meets in May.",
        "rules_v2.md": f"{size}\n\n# Seats\n\n{filling}",
    }
    answer = ask_of(editions, "How many members can the committee have at most?")
    assert "8 members" in answer["answer"] and not answer.get("notes")


def test_the_newer_edition_answers_though_it_has_the_same_number(ask_of):
    editions = {
        "bylaws-2019.md": "The quorum for a vote of the members is 50% of all members.",
        "bylaws-2025.md": "For a vote, the quorum is 50% of those who came in the last year.",
    }
    answer = ask_of(editions, "What is the quorum for a vote of the members?")
    assert answer["citations"][0]["document"] == "bylaws-2025.md"


def test_the_newer_edition_is_read_though_other_passages_fit_better(ask_of):
    filler = "The secretary keeps the minutes, and sends them to everybody by mail. " * 9
    older = [
        "The board has five directors.",
        "The directors on the board are elected in May.",
        "The directors on the board meet every month.",
    ]
    editions = {
        "bylaws-2019.md": "".join(f"# {i}\n\n{text} {filler}\n\n" for i, text in enumerate(older)),
        "bylaws-2025.md": "There shall be seven directors.",
    }
    answer = ask_of(editions, "How many directors are on the board?")
    assert "seven" in answer["answer"] and "bylaws-2019.md" in answer["notes"][0]


@pytest.mark.parametrize("newer, is_edition", [("2025", True), ("2025-03-04", False)])
def test_an_answer_that_the_newer_edition_lacks_is_not_verified(ask_of, newer, is_edition):
    files = {
        f"club-{newer.replace('2025', '2019')}.md": "The sauna opens at five on Fridays.",
        f"club-{newer}.md": "Members may bring one guest.",
    }
    answer = ask_of(files, "When does the sauna open?")
    assert "five" in answer["answer"] and (answer["verdict"] == "verified") != is_edition
    assert (f"club-{newer}.md" in answer["answer"]) == is_edition


def test_two_old_editions_that_differ_do_not_hide_the_newest(ask_of):
    files = {
        "travel-2022.md": "The meal allowance is 24 euros.",
        "travel-2023.md": "The meal allowance is 28 euros.",
        "travel-2024.md": "Book your train in the app.",
    }
    answer = ask_of(files, "How much is the meal allowance?")
    assert "28" in answer["answer"] and "travel-2024.md" in answer["notes"][-1]
    assert answer["verdict"] == "unverified"


def test_an_old_editions_table_gives_way_to_the_newer_ones_sentence(ask_of):
    files = {
        "fees-2021.md": "| Boat | Fee |\n|---|---|\n| Dinghy | 40 |\n| Yacht | 90 |\n",
        "fees-2024.md": "For a yacht we now take a fee of 120 euros.",
    }
    answer = ask_of(files, "What is the fee for a yacht?")
    assert "120" in answer["answer"] and "90" not in answer["answer"]


def test_the_year_of_a_title_counts_for_more_than_the_day_of_filing(ask_of):
    reports = {
        "2024-12-13-accounts.md": "# Accounts 2023\n\nThe insurance cost 327 euros.",
        "2025-11-11-appendix.md": "# Finances 2024\n\nWe paid 344 euros for the insurance.",
    }
    answer = ask_of(reports, "What did the insurance cost in 2024?")
    assert "344" in answer["answer"] and "327" not in answer["answer"]


def test_what_one_of_many_minutes_says_comes_with_its_day(ask_of):
    names = {"2021-05-04": "Ada Berg", "2022-05-03": "Ben Ortiz", "2023-05-02": "Cleo Dahl"}
    minutes = {f"{day}.md": f"The treasurer is {name}." for day, name in names.items()}
    answer = ask_of(minutes, "Who is the treasurer?")
    assert answer["answer"].startswith("2023-05-02.md: The treasurer is Cleo Dahl.")
    assert answer["verdict"] == "unverified"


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


def test_files_of_one_name_are_no_editions(ask_of):
    files = {
        "north/notes.md": "Written on 3 May 2021. The archive is kept in Bergen.",
        "south/notes.md": "Written on 9 June 2024. The archive is kept in Oslo.",
    }
    assert ask_of(files, "Where is the archive kept?", title="notes.md")["verdict"] == "conflicting"
