"""Questions that want more than a fact: a summary, a comparison, a list."""

import pytest
from shoald import ALL_ROLES, Shoald, scaled

RENT = """# Rental contract

This contract is between Mara Lind, who owns the flat in Kiel, and Jonas Berg, who rents it.

## Rent

The rent is 840 euros a month and is due on the third working day. It includes water.

## Deposit

The tenant pays a deposit of two months' rent before the keys are handed over.

## Notice

Either side can end the contract with three months' notice in writing.
"""

BOATS = """# Boats

The Pike is a rowing boat for two people. The Heron is a sailing boat for six people.

| Boat | Day (EUR) | Deposit (EUR) |
|---|---|---|
| Pike | 20 | 50 |
| Heron | 90 | 400 |

A trip with the Otter takes longer than one with the Heron.
"""

BERTHS = "# Berths\n\n| Berth | Town | Metres |\n|---|---|---|\n" + "".join(
    f"| B{i} | {'Norvik' if i % 20 == 0 else 'Brenna'} | {i + 5} |\n" for i in range(1, 61))

DOCUMENTS = [
    {"id": "papers/berths.md", "type": "text/markdown", "text": BERTHS},
    {"id": "papers/office.txt", "text": "Midsummer Day is a holiday for everybody in the office."},
    {"id": "papers/school.txt", "text": "At the school, Saint Lucy's Day is a holiday as well."},
    {"id": "papers/boats.md", "type": "text/markdown", "text": BOATS},
    {"id": "papers/scan-0012.md", "type": "text/markdown", "text": RENT},
    {"id": "papers/notes.txt",
     "text": "The garden needs a new fence before winter. Ola orders the wood on Friday. The old "
             "fence goes to the recycling yard. Neighbours have agreed to pay half of it."},
    {"id": "papers/report-2023.txt", "title": "Harbour report 2023",
     "text": "In 2023 the harbour had 410 visitors a day."},
    {"id": "papers/report-2024.txt", "title": "Harbour report 2024",
     "text": "In 2024 the harbour had 520 visitors a day."},
]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Shoald(tmp_path_factory.mktemp("kinds") / "data", roles=ALL_ROLES) as s:
        s.wait_models()
        s.ok("PUT", "/v1/collections/docs", {"shard_number": 2})
        s.ok("PUT", "/v1/collections/docs/documents", {"documents": DOCUMENTS}, timeout=scaled(60))
        yield s


def ask(server, question, **more):
    answer = server.ok("POST", "/v1/collections/docs/ask", {"question": question, **more},
                       timeout=scaled(120))
    for sentence in answer["sentences"]:  # each in its place, and said by what it cites
        assert sentence["text"] in answer["answer"]
        cited = f"{sentence['text']} [{sentence['passage']}]"
        assert cited in answer["answer"] or answer["step"] == "read"
        assert sentence["supported"] == (answer["verdict"] == "verified")
        text = answer["passages"][sentence["passage"] - 1]["text"]
        assert sentence["quote"] in text
    return answer


@pytest.mark.parametrize("question", [
    "Summarise notes.txt", "What is notes.txt about?", "Fasse die Datei notes.txt zusammen",
    "Résume notes.txt", "¿De qué trata notes.txt?"])
def test_a_document_is_summarised_in_its_own_sentences(server, question):
    answer = ask(server, question)
    assert {c["document"] for c in answer["citations"]} == {"papers/notes.txt"}
    assert answer["answer"].startswith("The garden needs a new fence")
    assert "pay half of it" in answer["answer"] and answer["step"] == "points"
    assert answer["timings"]["tokens"] == 0


def test_a_summary_has_something_of_each_section_in_order(server):
    answer = ask(server, "Give me the main points of the rental contract")
    said = answer["answer"]
    assert said.startswith("Rental contract\n")
    places = [said.find(words) for words in ("Mara Lind", "840 euros", "deposit", "three months'")]
    assert -1 not in places and places == sorted(places), said


def test_a_document_is_found_by_what_it_is_about(server):
    answer = ask(server, "Summarise the text about the fence in the garden")
    assert {c["document"] for c in answer["citations"]} == {"papers/notes.txt"}, answer["answer"]


def test_a_summary_of_all_documents_says_that_it_has_only_some_beginnings(server):
    answer = ask(server, "What are these documents about?")
    assert len({c["document"] for c in answer["citations"]}) == 5
    assert answer["notes"] == ["(These are the beginnings of the nearest documents.)"]


def test_a_filter_hides_documents_from_a_summary(server):
    others = {"must_not": [{"key": "document", "match": {"value": "papers/notes.txt"}}]}
    answer = ask(server, "Summarise notes.txt", filter=others)
    assert "fence" not in answer["answer"]
    assert all(p["document"] != "papers/notes.txt" for p in answer["passages"] + answer["sources"])


def test_a_file_that_is_not_there_is_not_replaced_by_another(server):
    assert ask(server, "Summarise report-2025.txt")["abstained"]


def test_a_document_is_named_by_its_path(server):
    answer = ask(server, "What does papers/notes.txt cover?")
    assert answer["answer"].startswith("The garden needs a new fence")


def test_what_several_documents_are_about_may_be_a_fact(server):
    answer = ask(server, "What is the harbour about?")
    assert answer["confidence"] < 1 and ":\n\n- " not in answer["answer"]


@pytest.mark.parametrize("question", [
    "What is the difference between the Pike and the Heron?", "Compare the Pike with the Heron",
    "Was ist der Unterschied zwischen Pike und Heron?",
    "Quelle est la différence entre le Pike et le Heron ?",
    "¿Cuál es la diferencia entre el Pike y el Heron?"])
def test_each_thing_is_told_of_side_by_side(server, question):
    answer = ask(server, question)
    assert answer["answer"].removesuffix(" [1]") == BOATS.split("\n\n")[1]


def test_things_are_compared_in_the_aspect_that_is_asked_about(server):
    answer = ask(server, "Which is cheaper for a day, the Pike or the Heron?")
    calculated = "Lowest Day (EUR) where Boat is Pike or Heron: "
    assert answer["answer"].startswith(calculated + "Boat: Pike | Day (EUR): 20 |")


def test_a_sentence_that_compares_them_is_the_answer(server):
    body = {"question": "Does a trip with the Otter take longer than one with the Heron?"}
    answer = server.ok("POST", "/v1/collections/docs/ask?trace=true", body, timeout=scaled(120))
    sentence = "A trip with the Otter takes longer than one with the Heron."
    assert answer["answer"] == sentence


def test_what_is_compared_and_in_no_document_leaves_the_sources(server):
    answer = ask(server, "Compare the Pike with the Zander")
    assert answer["abstained"] and "Pike" in answer["sources"][0]["quote"]
    answer = ask(server, "Compare the Zander with the Perch")
    assert answer["abstained"] and answer["citations"] == []


def test_a_list_is_complete_though_it_stands_in_many_passages(server):
    answer = ask(server, "List all berths")
    assert [s["text"].split()[1] for s in answer["sentences"]] == [f"B{i}" for i in range(1, 41)]
    assert len(answer["citations"]) > 1
    assert "(20 more)" in answer["answer"]


def test_of_a_list_only_what_is_asked_for_is_told(server):
    answer = ask(server, "Which berths are in Norvik?")
    assert answer["answer"].count("\n") == 2
    for berth in ("B20", "B40", "B60"):
        assert f"Berth: {berth} | Town: Norvik" in answer["answer"]
    answer = ask(server, "List all berths in Lindau")
    assert "Brenna" not in answer["answer"] or "\n- " not in answer["answer"]


@pytest.mark.parametrize("question", ["List all holidays", "Which holidays are there?"])
def test_things_of_several_documents_are_among_the_sources(server, question):
    answer = ask(server, question)
    shown = " ".join(source["quote"] for source in answer["sources"])
    assert "Midsummer Day" in shown and "Saint Lucy's Day" in shown
    assert answer["verdict"] == "unverified"


def test_a_list_of_what_no_document_names_is_not_made_up(server):
    answer = ask(server, "List all planets")
    assert answer["abstained"] and answer["citations"] == []


def test_a_quoted_row_is_no_verified_calculation(server):
    rows = ("| Job | Town | Salary |\n|---|---|---|\n| Nurse | Oslo | $52000 |\n"
            "| Pilot | Bern | $91000 |\n| Pilot | Graz | $70000 |\n")
    server.ok("PUT", "/v1/collections/jobs", {})
    server.ok("PUT", "/v1/collections/jobs/documents",
              {"documents": [{"id": "jobs.md", "type": "md", "text": rows}]}, timeout=scaled(60))
    answer = server.ok("POST", "/v1/collections/jobs/ask", {
        "question": "What is the median salary for a nurse job in Oslo?", "effort": "quick"},
        timeout=scaled(120))
    assert "52000" in answer["answer"] and answer["verdict"] == "unverified"
