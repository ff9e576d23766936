"""Lists, procedures and comparisons in the forms that manuals have, and several questions at once.
The small models are the real ones."""

import pytest
from shoald import ALL_ROLES, Shoald, scaled

DETAIL = "It is checked by the warden every week, and the result is written into the log book. " * 9
TRAILS = ["Fox Trail", "Lake Loop", "Ridge Path", "Old Mine Walk", "Birch Way"]
CHAIRS = ["Ada Berg", "Bo Lind", "Cleo Dahl", "Dag Holm", "Eva Nord", "Finn Moe"]
CUT = "(The document has more than is quoted here.)"
VALUES = ["Be better than yesterday", "Listen first", "Share what you know"]
PAPER = ["width", "height", "ruling", "tint", "margin", "grain", "weight", "gloss"]
OPTIONS = ["timeout", "retries", "verbose", "colour", "output", "locale", "threads"]
CARE = "Check that the lamp on the front panel is green, and write the time into the log book."
ACTS = ["Unplug", "Drain", "Open", "Rinse", "Dry", "Grease", "Close", "Fill", "Bleed", "Start"]
STEPS = [f"{i}. {act} the pump. {CARE} {CARE}" for i, act in enumerate(ACTS, 1)]
COMMANDS = ["freeze", "bump", "build", "sign", "upload", "tag", "announce", "thaw"]

FILES = {
    "pump.md": "# Pump\n\nTo replace the filter, follow these steps:\n\n"
    + "\n".join(STEPS)
    + "\n\nA filter lasts a year.\n",
    "release.md": "# Deploy\n\n## Releasing a version\n\n"
    + "".join(
        f"{i}. Now {word} it. {CARE}\n\n   ```\n   cd /srv\n   relctl {word}\n   ```\n\n"
        for i, word in enumerate(COMMANDS, 1)
    ),
    "app.md": "# App\n\n## Packaging\n\n1. Copy the binary.\n2. Remove the signature:\n"
    "   - On macOS:\n\n     ```\n     codesign --remove-signature app\n     ```\n\n3. Zip it.\n",
    "tent.md": "# Tent\n\nTo pitch the tent, do this:\n\n"
    + "".join(f"{i}. Hammer peg {i} in. {CARE}\n" for i in range(1, 41)),
    "park.md": "# Park\n\n## Hiking trails\n\n"
    + "".join(f"### {name}\n\nThis one begins at the gate. {DETAIL}\n\n" for name in TRAILS),
    "chairs.md": "# Chairs of the club\n\n"
    + "".join(f"{name} led the club from {1990 + i}.\n\n" for i, name in enumerate(CHAIRS)),
    "senior-rigger.md": "# Senior Rigger\n\nThey teach the apprentices.\n",
    "lead-rigger.md": "# Lead Rigger\n\nThey sign off each mast.\n",
    "senior-cook.md": "# Senior Cook\n\nA senior cook is the most senior person in the galley.\n",
    "sync.md": "# Sync\n\n## Options of sync\n\n"
    + "".join(f"- {name} is a setting. It can be left out. Default: none.\n" for name in OPTIONS),
    "menu.md": "# Menus\n\n## File menu\n\n| | |\n|---|---|\n| Open | Opens a file |\n"
    "| Save | Saves the file |\n| Print | Prints the file |\n| Quit | Ends the program |\n",
    "plugins.md": "# Plugins\n\n- Fax (deprecated)\n- Mail\n- Telex (deprecated)\n- Chat\n",
    "config.md": "# Config\n\nThese are the settings:\n\n- Pen settings:\n  - nib: fine\n"
    + "- Paper settings:\n"
    + "".join(f"  - {name}: see below. {CARE} {CARE}\n" for name in PAPER),
    "kit.md": "# Kit\n\n## Tools on board\n\n- Axe\n- Saw\n- Radio\n",
    "creed.md": "# Orla core values\n\n"
    + "".join(
        f"## {value}\n\nThat is how we work, and why people trust us.\n\n" for value in VALUES
    ),
    "kayak.md": "# Kayak\n\nA kayak is a closed boat. You sit in it with a double paddle.\n",
    "canoe.md": "# Canoe\n\nA canoe is an open boat. You kneel in it with a single paddle.\n",
    "words.md": "# Words\n\nWe summarize each season in a letter.\n",
}
BARE = {name: FILES[name] for name in ("release.md", "config.md")}
BIRDS = [f"Ring {i} was seen on day {i} by the old warden at the hut." for i in range(90)]
# The notes leave the search room for only some passages of the list.
LARGE = {
    "register.md": "# Register\n\n## Birds of the marsh\n\n- " + "\n- ".join(BIRDS),
    **{f"note-{i}.md": f"Talk {i} was about birds of the marsh." for i in range(62)},
}


@pytest.fixture(scope="module")
def ask(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lists")
    with Shoald(folder / "data", roles=ALL_ROLES, kinds=["embedder", "reranker"]) as server:
        server.wait_models()
        for name, files in (("c", FILES), ("large", LARGE), ("bare", BARE)):
            path = f"/v1/collections/{name}"
            documents = [{"id": k, "text": v, "type": "text/markdown"} for k, v in files.items()]
            server.ok("PUT", path, {})
            server.ok("PUT", f"{path}/documents", {"documents": documents}, timeout=scaled(60))
        body = {"keys": ["blocks", "gap"], "filter": {}}
        server.ok("POST", "/collections/bare/points/payload/delete?wait=true", body)
        yield lambda question, collection="c": server.ok(
            "POST",
            f"/v1/collections/{collection}/ask?trace=true",
            {"question": question},
            timeout=scaled(60),
        )


@pytest.mark.parametrize(
    "question, items",
    [
        ("List all hiking trails", TRAILS),
        ("List the options of sync", OPTIONS),
        ("What entries are in the File menu?", ["Open", "Save", "Print", "Quit"]),
        ("List all chairs of the club", CHAIRS),
        ("List the paper settings", ["Paper settings", *PAPER]),
        ("List the tools on board", ["Axe", "Saw", "Radio"]),
        ("What are Orla's core values?", VALUES),
    ],
)
def test_a_list_is_whole_and_in_order(ask, question, items):
    answer = ask(question)
    places = [answer["answer"].find(item) for item in items]
    assert -1 not in places and places == sorted(places), answer["answer"]
    assert answer["step"] == "points" and len({c["document"] for c in answer["citations"]}) == 1
    assert "nib" not in answer["answer"]
    assert_cited(answer)


@pytest.mark.parametrize("condition", ["deprecated", "not deprecated"])
def test_a_list_with_a_condition_is_shown_whole_and_is_not_verified(ask, condition):
    answer = ask(f"List the plugins that are {condition}")
    assert FILES["plugins.md"].partition("\n\n")[2].strip() in answer["sources"][0]["quote"]
    assert answer["verdict"] != "verified"
    assert answer["abstained"] or "may have other items" in answer["notes"][0]


def test_a_list_is_no_answer_to_its_opposite(ask):
    assert ask("List the tools that are not on board")["step"] != "points"


def test_compared_things_share_the_rest_of_their_name(ask):
    answer = ask("what's the difference between a senior and a lead rigger")
    assert [c["document"] for c in answer["citations"]] == ["senior-rigger.md", "lead-rigger.md"]


def test_a_list_of_another_thing_is_no_answer(ask):
    assert ask("List the options of Backup")["step"] != "points"


def test_a_compared_thing_is_told_of_beyond_its_first_sentence(ask):
    said = ask("kayak vs canoe")["answer"]
    assert "double paddle" in said and "single paddle" in said


def test_the_word_that_asks_for_a_summary_is_not_mended(ask):
    answer = ask("Summarise kayak.md")
    assert "understood" not in answer and "closed boat" in answer["answer"]


def assert_cited(answer):
    for sentence in answer["sentences"]:
        assert sentence["text"] in answer["answer"]
        assert sentence["quote"] in answer["passages"][sentence["passage"] - 1]["text"]


def test_a_summary_is_not_verified(ask):
    assert ask("Summarise kayak.md")["verdict"] == "unverified"


def test_a_procedure_is_quoted_whole_from_all_its_passages(ask):
    answer = ask("How do I replace the filter?")
    assert "\n".join(STEPS) in answer["answer"] and answer["step"] == "points"
    assert len(answer["citations"]) > 2 and not answer["notes"]
    assert_cited(answer)


@pytest.mark.parametrize(
    "question", ["How do I release a version?", "List the steps of releasing a version"]
)
def test_each_step_keeps_the_lines_of_its_command(ask, question):
    lines = ask(question)["answer"].splitlines()
    assert [line.split()[1] for line in lines if line.startswith("relctl")] == COMMANDS


def test_passages_without_blocks_give_their_lists_and_steps(ask):
    for question in ("How do I release a version?", "List the paper settings"):
        # Only its block tells that a bare command is code.
        wanted = ask(question)["answer"].replace("```\n", "")
        assert ask(question, collection="bare")["answer"] == wanted


def test_a_question_about_one_step_gets_the_steps_around_it(ask):
    said = ask("How do I remove the signature on macOS?")["answer"]
    assert "codesign --remove-signature app" in said and "Copy the binary" in said


def test_a_long_list_is_quoted_from_its_start_though_the_search_finds_a_part(ask):
    answer = ask("List the birds of the marsh", collection="large")
    assert [s["text"] for s in answer["sentences"]] == BIRDS[:63]
    assert answer["notes"] == [CUT]


def test_a_procedure_that_is_cut_says_so(ask):
    answer = ask("How do I pitch the tent?")
    assert "30. Hammer peg 30" in answer["answer"] and "peg 40" not in answer["answer"]
    assert answer["notes"] == [CUT]


def test_each_question_of_a_message_is_answered_with_its_citation(ask):
    answer = ask("How long does a filter last? What are the options of sync? What is a kayak?")
    cited = {s["text"]: answer["citations"][s["passage"] - 1] for s in answer["sentences"]}
    assert list(dict.fromkeys(c["document"] for c in cited.values())) == [
        "pump.md",
        "sync.md",
        "kayak.md",
    ]
    for text, citation in cited.items():
        assert f"{text} [{citation['number']}]" in answer["answer"]
    assert_cited(answer)


def test_a_question_without_an_answer_is_named(ask):
    answer = ask("How long does a filter last? Who painted the lighthouse?")
    assert "a year" in answer["answer"] and answer["verdict"] == "unverified"
    assert answer["notes"] == ['(No answer was found to "Who painted the lighthouse?")']
    assert ask("Who painted the lighthouse? When was the bridge built?")["abstained"]


def test_a_procedure_is_whole_while_another_shard_is_away(tmp_path):
    with (
        Shoald(tmp_path / "a", name="a", roles=ALL_ROLES, kinds=["embedder", "reranker"]) as server,
        Shoald(tmp_path / "b", name="b", roles="node", join=server.nng) as other,
    ):
        server.wait_models()
        server.ok("PUT", "/v1/collections/c", {"shard_number": 2, "replication_factor": 1})
        documents = [{"id": f"pump-{i}.md", "text": FILES["pump.md"]} for i in "abcdef"]
        server.ok(
            "PUT", "/v1/collections/c/documents", {"documents": documents}, timeout=scaled(60)
        )
        other.kill()
        body = {"question": "How do I replace the filter?"}
        answer = server.ok("POST", "/v1/collections/c/ask?partial=true", body, timeout=scaled(60))
    assert answer["coverage"]["shards_answered"] == 1
    assert all(step in answer["answer"] for step in STEPS)
