"""Lists and comparisons in the forms that manuals have. The small models are the real ones."""

import pytest
from shoald import ALL_ROLES, Shoald, scaled

DETAIL = "It is checked by the warden every week, and the result is written into the log book. " * 9
TRAILS = ["Fox Trail", "Lake Loop", "Ridge Path", "Old Mine Walk", "Birch Way"]
CHAIRS = ["Ada Berg", "Bo Lind", "Cleo Dahl", "Dag Holm", "Eva Nord", "Finn Moe"]
OPTIONS = ["timeout", "retries", "verbose", "colour", "output", "locale", "threads"]

FILES = {
    "park.md": "# Park\n\n## Hiking trails\n\n"
    + "".join(f"### {name}\n\nThis one begins at the gate. {DETAIL}\n\n" for name in TRAILS),
    "chairs.md": "# Chairs of the club\n\n"
    + "".join(f"{name} led the club from {1990 + i}.\n\n" for i, name in enumerate(CHAIRS)),
    "sync.md": "# Sync\n\n## Options of sync\n\n"
    + "".join(f"- {name} is a setting. It can be left out. Default: none.\n" for name in OPTIONS),
    "menu.md": "# Menus\n\n## File menu\n\n| | |\n|---|---|\n| Open | Opens a file |\n"
    "| Save | Saves the file |\n| Print | Prints the file |\n| Quit | Ends the program |\n",
    "kayak.md": "# Kayak\n\nA kayak is a closed boat. You sit in it with a double paddle.\n",
    "canoe.md": "# Canoe\n\nA canoe is an open boat. You kneel in it with a single paddle.\n",
    "words.md": "# Words\n\nWe summarize each season in a letter.\n",
}


@pytest.fixture(scope="module")
def ask(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lists")
    with Shoald(folder / "data", roles=ALL_ROLES, kinds=["embedder", "reranker"]) as server:
        server.wait_models()
        documents = [{"id": k, "text": v, "type": "text/markdown"} for k, v in FILES.items()]
        server.ok("PUT", "/v1/collections/c", {})
        server.ok(
            "PUT", "/v1/collections/c/documents", {"documents": documents}, timeout=scaled(60)
        )
        yield lambda question: server.ok(
            "POST", "/v1/collections/c/ask?trace=true", {"question": question}, timeout=scaled(60)
        )


@pytest.mark.parametrize(
    "question, items",
    [
        ("List all hiking trails", TRAILS),
        ("List all chairs of the club", CHAIRS),
        ("List the options of sync", OPTIONS),
        ("What entries are in the File menu?", ["Open", "Save", "Print", "Quit"]),
    ],
)
def test_a_list_is_whole_and_in_order(ask, question, items):
    answer = ask(question)
    assert len(answer["sentences"]) == len(items), answer["answer"]
    for sentence, item in zip(answer["sentences"], items, strict=True):
        assert item in sentence["text"]
        assert sentence["quote"] in answer["passages"][sentence["passage"] - 1]["text"]


def test_the_trace_has_the_lists_that_were_weighed(ask):
    answer = ask("List the options of sync")
    (weighed,) = [step["candidates"] for step in answer["trace"] if step["step"] == "points"]
    assert len(weighed) > 1 and {c["regression"] for c in weighed} == {"list"}
    assert answer["confidence"] == max(c["confidence"] for c in weighed) < 1


def test_a_list_of_another_thing_is_no_answer(ask):
    assert ask("List the options of Backup")["step"] != "points"


def test_a_compared_thing_is_told_of_beyond_its_first_sentence(ask):
    said = ask("kayak vs canoe")["answer"]
    assert "double paddle" in said and "single paddle" in said


def test_the_word_that_asks_for_a_summary_is_not_mended(ask):
    answer = ask("Summarise kayak.md")
    assert "understood" not in answer and "closed boat" in answer["answer"]
