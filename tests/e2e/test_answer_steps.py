"""The steps of an answer, and a floor for their quality. The questions are model-labelled.

The small models are the real ones. The language model is a mock provider that says what a test
has planned. Its models have three billion parameters, or are trusted under the name "cloud".
"""

import re

import pytest
from answer_files import FAQ, FILES, QUESTIONS
from provider import Provider, chunk, stream
from shoald import ALL_ROLES, Shoald, rounds, until

REFUSAL = "The documents do not say."
UNSURE = "I am not sure of an answer. The sources may have it."
IN_RUSSIAN = "Где найти пароль от принтера?"


def reply(*pieces):
    return stream(*(chunk(content=piece) for piece in pieces), chunk("stop"), b"data: [DONE]\n\n")


def least_confidence(answer):
    return float(re.search(r"needs ([\d.]+),", answer["trace"][-1]["detail"])[1])


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    kinds = ["embedder", "reranker", "reader", "entailment"]
    folder = tmp_path_factory.mktemp("steps")
    with (
        Provider(["big-chat", "best-chat"]) as provider,
        Shoald(
            folder / "data",
            roles=ALL_ROLES,
            kinds=kinds,
            args=[
                "--provider",
                f"{provider.url},generator=big-chat,billions=3",
                "--provider",
                f"{provider.url},name=cloud",
                "--request-log",
                folder / "log",
            ],
        ) as server,
    ):
        server.wait_models()
        until(lambda: server.ok("GET", "/v1/status")["providers"][0]["up"], [server])
        server.ok("PUT", "/v1/collections/c", {})
        documents = [
            {"id": name, "text": text, "type": "text/markdown"} for name, text in FILES.items()
        ]
        server.ok("PUT", "/v1/collections/c/documents", {"documents": documents}, timeout=120)
        yield server, provider


@pytest.fixture
def ask(running):
    def call(*turns, effort="quick", **more):
        roles = ["user", "assistant"] * len(turns)
        messages = [{"role": role, "content": text} for role, text in zip(roles, turns)]
        body = {"messages": messages, "effort": effort, **more}
        return running[0].ok("POST", "/v1/collections/c/ask?trace=true", body, timeout=120)

    return call


@pytest.fixture
def model_says(running):
    provider = running[1]
    provider.requests.clear()

    def plan(*pieces):
        provider.plan("chat/completions", reply(*pieces))
        return provider

    return plan


@pytest.fixture
def trusted(running):
    server = running[0]
    until(lambda: server.ok("GET", "/v1/status")["providers"][1]["up"], [server])
    server.ok("PUT", "/v1/model-aliases/default", {"targets": [{"model": "best-chat@cloud"}]})
    yield
    server.ok("DELETE", "/v1/model-aliases/default")


@pytest.fixture
def strictly(ask):
    """Has the model write under the default effort, whatever is verified."""
    return lambda question: ask(question, effort="auto", instructions="Be brief.")


@pytest.fixture
def ask_of(running, request):
    """Asks a collection that has only these documents."""

    def call(files, question, **fields):
        path = "/v1/collections/" + re.sub(r"\W", "_", request.node.name)[-60:]
        documents = [
            {"id": name, "text": text, "type": "text/markdown"} for name, text in files.items()
        ]
        running[0].call("PUT", path, {})
        running[0].ok("PUT", f"{path}/documents", {"documents": documents}, timeout=120)
        body = {"question": question, "effort": "quick", **fields}
        return running[0].ok("POST", f"{path}/ask?trace=true", body)

    return call


@pytest.mark.skipif(rounds(True, False), reason="test_quality_floor.py has a floor on real files")
def test_the_floor_of_quality(ask):
    answers = [(ask(question), wanted) for question, wanted in QUESTIONS]
    missed = [
        a for a, wanted in answers if not (wanted in a["answer"] if wanted else a["abstained"])
    ]
    assert len(missed) <= 1, [a["trace"][0]["detail"] + a["answer"] for a in missed]
    assert not any(a["verdict"] == "verified" for a in missed)
    assert sum(a["verdict"] == "verified" for a, _ in answers) >= 2


def test_without_an_answer_the_nearest_passage_is_shown_as_such(ask):
    answer = ask("How many passengers does the ferry carry?")
    assert (answer["verdict"], answer["answer"], answer["unsure"]) == ("no_answer", UNSURE, True)
    assert answer["sources"][0]["document"] == "ferry.md" and answer["citations"] == []


def test_a_follow_up_is_about_the_subject_before_it(ask):
    answer = ask("What does the Crisp toaster cost?", "59 euros.", "How long is its warranty?")
    assert "five years" in answer["answer"] and "two" not in answer["answer"]
    assert answer["understood"] == "How long is Crisp toaster's warranty?"


def test_a_follow_up_replaces_the_word_that_is_like_its_own(ask):
    first = "What does a ticket of the Norvik Aquarium cost for adults?"
    answer = ask(first, "12 euros.", "And children?")
    assert answer["understood"] == first.replace("adults", "children")
    assert "5 euros" in answer["answer"]
    answer = ask("What is the total for Birch Cafe?", "215.", "And Mill Bakery?")
    assert answer["understood"] == "What is the total for Mill Bakery?"


@pytest.mark.parametrize(
    "said, wanted",
    [("The Brook kettle holds 1.2 litres.", "two"), ("The Crisp toaster has four slots.", "five")],
)
def test_a_follow_up_stays_with_the_last_answer(ask, said, wanted):
    answer = ask("Recommend something, please.", said, "How long is the warranty?")
    assert f"{wanted} years" in answer["answer"]


def test_a_follow_up_of_small_words_may_ask_for_a_circumstance(ask):
    answer = ask("How much is the Brook kettle?", "35 euros.", "Who do I get it from?")
    assert answer["understood"] == "Who do I get Brook kettle from?"


def test_a_name_replaces_a_name_that_is_not_the_subject(ask):
    answer = ask("Where is the first aid kit in Norvik?", "At the gate.", "What about Hitra?")
    assert answer["understood"] == "Where is the first aid kit in Hitra?"


def test_a_thing_replaces_the_named_thing_that_the_talk_is_about(ask):
    answer = ask("How much does the Brook kettle cost?", "35 euros.", "What about the toaster?")
    assert answer["understood"] == "How much does the toaster cost?"
    assert "59" in answer["answer"]


def test_a_follow_up_about_what_no_passage_has_does_not_get_the_last_answer(ask):
    answer = ask("What does the Crisp toaster cost?", "59 euros.", "And in Reykjavik?")
    assert answer["abstained"] and answer["sources"]


def test_the_name_of_a_function_is_said_with_what_it_does(ask):
    assert "dropCrumb(name)" in ask("How do I delete a cookie?")["answer"]


def test_typing_errors_are_mended_and_told(ask):
    answer = ask("where is the printr pasword")
    assert "sticker" in answer["answer"]
    assert answer["understood"].lower() == "where is the printer password"


def test_the_path_tells_whose_fact_it_is(ask):
    answer = ask("What is the deposit for Quayside?")
    assert "1400" in answer["answer"] and "900" not in answer["answer"]


def test_a_heading_that_is_the_answer_is_said(ask):
    answer = ask("In which version did the calendar get week numbers?")
    assert "2.3.0" in answer["answer"] and "2.4.0" not in answer["answer"]


def test_a_heading_without_a_date_does_not_say_when(ask_of):
    text = ("# Climbing course\n\n## Steps on the first day\n\nSign the form at the desk.\n\n"
            "## What to bring\n\nA helmet and two ropes.\n")
    assert ask_of({"course.md": text}, "When does the climbing course begin?")["abstained"]


def test_a_path_that_is_said_has_the_section_too(ask_of):
    text = ("# Who does what\n\n## Workshop\n\nRepairs bicycles and builds wheels.\n\n"
            "## Front desk\n\nHandles refunds and gift vouchers.\n")
    assert "Front desk" in ask_of({"staff.md": text}, "Who handles refunds?")["answer"]


def test_a_word_of_the_question_is_found_by_its_stem(ask):
    trace = ask("How is Sprocket installed?")["trace"]
    candidates = [c for step in trace for c in step.get("candidates", []) if "unzip" in c["text"]]
    assert candidates and candidates[0]["features"]["rest_overlap"] == 1


def test_a_command_comes_with_what_it_is_for(ask):
    answer = ask("What should I use instead of larch.sh develop?")["answer"]
    assert answer.startswith("The documents say:\n\nInstead of") and "larch make -e ." in answer


def test_what_is_struck_out_is_no_answer(ask):
    answer = ask("How much is the mooring fee?")["answer"]
    assert "300" in answer and "250" not in answer
    assert not ask("Is the mooring fee 250 crowns?")["answer"].startswith("Yes")


def test_copies_crowd_nothing_out(ask):
    texts = [p["text"] for p in ask("When are the bins emptied?")["passages"]]
    assert "Tuesdays" in texts[0] and len(set(texts)) == len(texts) == 5


def test_an_answer_on_the_line_below_its_question_is_found_and_said_with_it(ask_of):
    answer = ask_of({"faq.md": FAQ}, "Does the app work on Android?")["answer"]
    assert "Is the app available on Android? Not yet." in answer
    answer = ask_of({"faq.md": FAQ}, "What do I do if my delivered parcel is not here?")["answer"]
    assert "Ask your neighbours" in answer


def test_a_paragraph_that_ends_with_a_question_still_answers(ask_of):
    text = "The pool opens at nine. It closes at dusk. Any questions?\n\nWrite to the warden.\n"
    assert "nine" in ask_of({"pool.md": text}, "When does the pool open?")["answer"]


def test_a_row_is_no_total_unless_it_says_so(ask_of):
    table = "| Tool | Price |\n|---|---|\n| Tap | 47 |\n| Saw | 25 |\n| Total | 72 |\n"
    trace = ask_of({"bom.md": table}, "What do the plumber's tools cost in total?")["trace"]
    read = [c for step in trace for c in step.get("candidates", []) if c["regression"] == "full"]
    marked = {"Total" in c["text"]: bool(c["features"].get("uncalculated")) for c in read}
    assert marked == {True: False, False: True}


def test_a_german_word_is_not_changed_into_another_one(ask_of):
    files = {"chor.md": "Der Chor darf im Rathaus auftreten. Der Beitrag ist im Januar fällig."}
    assert "understood" not in ask_of(files, "Wie kann ich aus dem Chor austreten?")
    assert "auftreten" in ask_of(files, "Wo darf der Chor autfreten?")["understood"]


def test_the_date_in_the_name_of_a_file_is_said(ask_of):
    minutes = {
        "minutes/2025-03-11 board.md": "# Board minutes\n\nPresent: Tom Okafor, Priya Nair\n\n"
        "## Decisions\n\n- We will buy two cargo bikes for deliveries.\n- The canteen stays."
    }
    answer = ask_of(minutes, "When did the board decide to buy cargo bikes?")
    assert "2025-03-11" in answer["answer"]


def test_documents_that_disagree_are_both_shown(ask):
    answer = ask("What is the code of the gate?")
    assert answer["verdict"] == "conflicting"
    assert not any(sentence["supported"] for sentence in answer["sentences"])
    assert {c["document"] for c in answer["citations"]} == {"north/gate.md", "south/gate.md"}
    assert "4471" in answer["answer"] and "9020" in answer["answer"]


def test_only_a_language_model_says_yes_or_no(ask, model_says):
    question = "Is fishing allowed in the harbour?"
    answer = ask(question)
    assert answer["answer"] == "Fishing inside the harbour is not allowed."
    assert answer["verdict"] == "unverified"
    model_says("No, fishing inside the harbour is not allowed.")
    answer = ask(question, effort="auto")
    assert answer["answer"].startswith("No, ") and answer["verdict"] == "unverified"


def test_a_name_leads_to_a_second_document(ask):
    answer = ask("In which town are the headquarters of the firm that built the ferry Selma?")
    assert answer["step"] == "hop" and "Kristiansund" in answer["answer"]
    assert [c["document"] for c in answer["citations"]] == ["ferry.md", "yard.md"]


def test_other_languages_have_a_reranker_of_their_own(ask):
    assert "vier Wochen" in ask("Wie lange darf ich Bücher ausleihen?")["answer"]
    answer = ask("博物馆是哪一年建的？")
    read = next(step for step in answer["trace"] if "candidates" in step)
    assert "1952" in answer["answer"] and read["candidates"][0]["regression"] == "probe"


def test_a_passage_in_another_language_is_read_whole_by_its_own_reranker(running):
    server = running[0]
    documents = [
        {"id": "a", "text": "The shop sells books about boats, and it has a long shelf of maps."},
        {"id": "b", "text": "Bücher dürfen vier Wochen lang ausgeliehen werden."},
    ]
    server.ok("PUT", "/v1/collections/two", {})
    server.ok("PUT", "/v1/collections/two/documents", {"documents": documents}, timeout=120)
    body = {"question": "For how long can books be borrowed?", "effort": "quick"}
    answer = server.ok("POST", "/v1/collections/two/ask", body, timeout=120)
    assert "vier Wochen" in answer["answer"]


def test_a_question_in_another_language_finds_the_english_passage(ask):
    answer = ask(IN_RUSSIAN)
    assert "sticker" in answer["answer"] and answer["citations"][0]["document"] == "printer.md"
    assert answer["verdict"] == "verified"
    answer = ask("Кто директор школы?")
    assert answer["abstained"] and answer["confidence"] < least_confidence(answer)


def test_the_trace_is_given_when_it_is_asked_for(running, ask):
    question = "Who is the harbour master?"
    steps = [step["step"] for step in ask(question)["trace"]]
    assert steps[:3] == ["understand", "retrieve", "read"] and steps[-1] == "verify"
    path = "/v1/collections/c/ask"
    assert "trace" not in running[0].ok("POST", path, {"question": question, "effort": "quick"})
    status, refusal = running[0].call("POST", path, {"question": question, "effort": "some"})
    assert status == 400 and "thorough" in refusal["status"]["error"]


def test_a_verified_answer_needs_no_language_model(ask, model_says):
    provider = model_says("It is Ingrid Solberg [1].")
    answer = ask("Who is the harbour master?", effort="auto")
    assert answer["verdict"] == "verified" and not provider.sent("chat/completions")


def test_the_language_model_is_asked_after_a_refusal_and_sees_the_conversation(ask, model_says):
    turns = ["What is Norvik like?", "It is a fishing town.", "I smell. Any help for sailors?"]
    assert ask(*turns)["abstained"]
    provider = model_says("Visitors can use the showers for free [1].")
    answer = ask(*turns, effort="thorough")
    assert answer["generated"] and answer["step"] == "write" and "showers" in answer["answer"]
    (sent,) = provider.sent("chat/completions")
    assert [message["content"] for message in sent["messages"][1:3]] == turns[:2]
    assert "\n[4] " in sent["messages"][3]["content"] and "tools" not in sent


@pytest.mark.parametrize(
    "written, is_said",
    [
        ("Westfjord Marine built Selma in 1998 [1].", True),
        ("Westfjord Marine built Selma in 1989 [1].", False),
        ("Selma was built by Harland [1].", False),
        ("Selma was not built by Westfjord Marine [1].", False),
    ],
)
def test_by_default_a_sentence_must_be_supported(strictly, model_says, written, is_said):
    model_says(written)
    answer = strictly("Who built Selma?")
    assert answer["generated"] == is_said == (written in answer["answer"])
    assert "Westfjord Marine" in answer["answer"]


@pytest.mark.parametrize(
    "written",
    [
        "No, the documents do not say how many passengers the ferry Selma carries.",
        "How many passengers the ferry Selma carries is not mentioned in the documents.",
    ],
)
def test_a_refusal_in_the_models_own_words_is_a_refusal(ask, model_says, written):
    model_says(written)
    answer = ask("How many passengers does the ferry carry?", effort="thorough")
    assert answer["verdict"] == "no_answer" and answer["model"] == "big-chat"
    assert answer["notes"] == [f'(The language model wrote: "{written}")']


def test_nothing_is_said_after_a_first_sentence_that_does_not_hold(strictly, model_says):
    model_says("Selma was built by Harland [1]. Selma is the car ferry to the island of Hitra [1].")
    answer = strictly("Who built Selma?")
    assert not answer["generated"] and "Westfjord Marine" in answer["answer"]
    assert answer["finish"] == "stop"


def test_a_citation_that_comes_in_pieces_stays_with_its_sentence(ask, model_says):
    model_says("Westfjord Marine built Selma.", " [", "1", "]")
    answer = ask("Who built Selma?", effort="thorough")
    assert [s["text"] for s in answer["sentences"]] == ["Westfjord Marine built Selma. [1]"]


def test_the_models_no_stands_though_its_reason_does_not(ask, model_says):
    model_says("No, since 1972 they are only for members [1].")
    answer = ask("Can visitors use the showers?", effort="thorough")
    assert answer["answer"].endswith("only for members [1]. [not confirmed]")
    assert answer["verdict"] == "unverified"


@pytest.mark.parametrize("lead", ["", "## Fishing\n\n", "Harland has asked about that. "])
def test_a_contradicted_reply_loses_to_the_draft(running, ask, model_says, lead):
    question = "Is fishing allowed in the harbour?"
    model_says(lead, "Yes, fishing inside the harbour is allowed [1].")
    answer = ask(question, effort="thorough")
    assert not answer["generated"] and "withheld" in answer["notes"][0]
    assert answer["answer"].startswith(ask(question)["answer"]) and answer["sentences"]


def test_a_sentence_with_the_questions_words_is_no_surer_than_its_draft(ask, model_says):
    question = "Who was the harbour master before Ingrid Solberg?"
    model_says("The harbour master is Ingrid Solberg [1].")
    answer = ask(question, effort="auto")
    assert answer["generated"] and answer["verdict"] == "unverified"
    assert answer["confidence"] <= max(ask(question)["confidence"], least_confidence(answer))


def test_a_true_sentence_beside_the_point_is_not_supported(ask, model_says):
    model_says("The harbour opens at six in the morning [1].")
    answer = ask("Who is the harbour master?", effort="thorough")
    assert answer["verdict"] == "unverified"
    assert [sentence["supported"] for sentence in answer["sentences"]] == [False]
    assert "Solberg" in answer["sources"][0]["quote"]


def test_steps_stay_whole_and_each_gets_its_citation_or_mark(ask_of, model_says):
    steps = ["1. Switch the printer off.", "2. Pull the jammed sheet out with both hands."]
    lead, invented = "Here is a guide to getting it working again:\n", "3. Spray oil on rollers."
    files = {"printer.md": "# Paper jam\n\n" + "\n".join(steps)}
    model_says(*"\n".join([lead, *steps, invented]))
    answer = ask_of(files, "How do I clear a paper jam?", effort="thorough")
    marked = [lead, *(f"{step} [1]" for step in steps), f"{invented} [not confirmed]"]
    assert answer["answer"] == "\n".join(marked) and answer["writing"]


def test_only_the_default_effort_needs_confirmation(strictly, ask, model_says):
    written = "The harbour master Ingrid Solberg likes fishing in the morning [1]."
    model_says(written)
    answer = ask("Who is the harbour master?", effort="thorough")
    assert (answer["answer"], answer["verdict"]) == (f"{written} [not confirmed]", "unverified")
    model_says(written)
    assert not strictly("Who is the harbour master?")["generated"]


@pytest.mark.parametrize(
    "written", ["Westfjord Marine built Selma in 1989 [1].", "Selma was not built in 1998 [1]."]
)
def test_a_trusted_model_is_checked_too(trusted, ask, model_says, written):
    model_says(written)
    answer = ask("When was Selma built?", effort="thorough")
    assert not answer["generated"] and "1998" in answer["answer"]
    confirmed = "Selma is the car ferry to the island of Hitra [1]."
    model_says(f"{confirmed} {written}")
    answer = ask("When was Selma built?", effort="thorough")
    assert answer["verdict"] == "unverified" and answer["sentences"][1]["mark"] == "contradicted"
    assert answer["answer"] == f"{confirmed} {written} [contradicted]"
    assert answer["notes"] == [f'(Contradicted: "{written}")']
    assert answer["confidence"] < least_confidence(answer)


def test_a_trusted_reply_keeps_its_form_and_gets_marks(trusted, ask_of, model_says):
    files = {
        "shop.md": "The kettle costs 35 euros. The toaster costs 59 euros.\n\n```\nshop buy\n```"
    }
    written = (
        "## Prices\n\n1. The kettle costs **35 euros** [1].\n2. Harland sells it [1].\n\n"
        "| Item | Cost |\n|---|---|\n| toaster | 59 euros [1] |\n| kettle | 38 euros [1] |\n\n"
        "```sh\nshop buy\n```\n\n```\nif x:\n    steal()\n```\n\nBoth cost 35 + 59 = 99 euros [1]."
    )
    model_says(*written)
    answer = ask_of(files, "What does the kettle cost?", effort="thorough")
    bare = re.sub(r"\s\[(not confirmed|contradicted)\]|\n\[1\]", "", answer["answer"])
    assert bare == f"{written}\n\n{answer['notes'][0]}"
    assert re.search(r"38 euros \[1\] \[[a-z ]+\] \|\n", answer["answer"])
    marks = [s["mark"] for s in answer["sentences"]]
    assert [mark == "supported" for mark in marks] == [True, False] * 3 + [False]
    assert marks[-1] == "contradicted" and "35 + 59 is not 99" in answer["notes"][0]
    assert len(answer["notes"][1].splitlines()) == 4


def test_a_reply_with_more_sentences_than_are_checked_is_whole(trusted, ask, model_says):
    written = " ".join(f"It has met Harland {i} times." for i in range(300))
    model_says(written)
    answer = ask("Who built Selma?", effort="thorough")
    assert re.sub(r" \[not \w+\]", "", answer["answer"]) == written
    assert answer["sentences"][-1]["not_checked"]
    assert answer["sentences"][-1]["text"].endswith("299 times.")


@pytest.mark.parametrize("unit", ["m", "mm"])
def test_a_written_sum_over_a_column_of_units_is_not_verified(ask_of, model_says, unit):
    files = {"cables.md": "| Cable | Length | Unit |\n|---|---|---|\n| Red | 120 | m |\n"
                          f"| Blue | 9000 | {unit} |\n"}
    model_says("The cables reach 120 + 9000 = 9120 [1].")
    answer = ask_of(files, "Why do the red and blue cables reach so far?", effort="thorough")
    assert answer["sentences"][0]["mark"] == "calculated"
    assert any("different units" in note for note in answer["notes"]) == (unit == "mm")
    assert unit == "m" or answer["verdict"] != "verified"


def test_a_written_sum_over_cells_with_scales_is_not_verified(ask_of, model_says):
    files = {"cables.md": "| Cable | Price |\n|---|---|\n| Red | $900K |\n| Blue | $2M |\n"}
    model_says("The cables cost 900 + 2 = 902 [1].")
    answer = ask_of(files, "Why do the red and blue cables cost so much?", effort="thorough")
    assert any("different units" in note for note in answer["notes"])
    assert answer["verdict"] != "verified"


@pytest.mark.parametrize("is_trusted", [False, True])
def test_a_number_may_be_calculated_in_a_later_sentence(request, ask_of, model_says, is_trusted):
    if is_trusted:
        request.getfixturevalue("trusted")
    files = {"year.md": "Revenue was $3,000 million. Operating income was $450 million."}
    model_says("The operating margin was 15% [1]. That", " is 450 / 3,000 = 15% [1].")
    answer = ask_of(files, "What was the operating margin?", effort="thorough")
    first = answer["sentences"][0]
    assert (first["mark"], first["calculation"]) == ("calculated", "450 / 3,000 = 15%")
    assert answer["notes"] == ["(Calculated: 450 / 3,000 = 15%.)"]


def test_a_guessed_formula_or_another_citation_verifies_nothing(trusted, ask_of, model_says):
    files = {
        "acme.md": "# Acme\n\nRevenue was $2,400 million in 2022 and $3,000 million in 2023.",
        "lunch.md": "Lunch is served at noon.",
    }
    for question, written, verdict in (
        ("How much did Acme revenue grow in 2023?", "grew by 125% in 2023 [1]", "unverified"),
        ("What was Acme revenue in 2023?", "was $3,000 million in 2023 [2]", "unverified"),
        ("What was Acme revenue in 2023?", "was $3,000 million in 2023 [1]", "verified"),
    ):
        model_says(f"Acme revenue {written}.")
        assert ask_of(files, question, effort="thorough")["verdict"] == verdict


def test_a_table_does_not_answer_for_the_sentence_above_it(ask_of):
    table = "| Plan | Price |\n|---|---|\n| Basic | $12 |\n| Pro | $49 |"
    files = {"acme.md": f"# Acme\n\nAcme was founded by Ingrid Solheim.\n\n{table}"}
    assert "Solheim" in ask_of(files, "Who founded Acme?")["answer"]


def test_a_quote_without_the_questions_words_spares_no_trusted_model(trusted, ask_of, model_says):
    text = (
        "# Alder Ferries: annual report\n\nRevenue was $2,400 million in 2023 and $3,000 million "
        "in 2024. Operating income was $450 million in 2024."
    )
    model_says("The operating margin was 450 / 3,000 = 15% in 2024 [1].")
    answer = ask_of({"report.md": text}, "What was the operating margin in 2024?", effort="auto")
    assert answer["sentences"][0]["mark"] == "calculated"


def test_a_withheld_reply_is_said_to_be_withheld(strictly, model_says):
    for question in "How many passengers does the ferry carry?", "Who built Selma?":
        model_says("Harland built it for 412 passengers [1].")
        text = strictly(question)["answer"]
        assert "withheld" in text and REFUSAL not in text and "412" not in text


def test_only_a_copy_is_supported_in_another_language(trusted, ask, model_says):
    model_says("Die Bibliothek liegt am Marktplatz [1]. Im Lesesaal ist das Essen erlaubt [1].")
    answer = ask("Wo liegt die Bibliothek?", effort="thorough")
    assert [s["mark"] for s in answer["sentences"][:2]] == ["supported", "unsupported"]
    assert ["not_checked" in s for s in answer["sentences"]] == [False, True]
    assert answer["answer"].endswith("erlaubt [1]. [not checked]")


def test_a_refusal_outweighs_a_likely_draft_and_leaves_the_whole_context(ask, model_says):
    provider = model_says(REFUSAL)
    answer = ask("Can visitors use the showers?", effort="auto")
    prompt = provider.sent("chat/completions")[0]["messages"][-1]["content"]
    assert answer["answer"] == UNSURE
    read = re.findall(r"^\[\d+\] (\S+)", prompt, re.MULTILINE)
    assert [p["document"] for p in answer["passages"][: len(read)]] == read and len(read) > 5


def test_the_model_is_asked_however_weak_the_hits_are(ask, model_says):
    model_says("Visitors can use the showers for free [1].")
    answer = ask("I smell after a week at sea, so where do I wash?", effort="auto")
    assert answer["sources"][0]["relevance"] < 0.2 and answer["generated"]


def test_an_introduction_goes_with_its_unsupported_items(strictly, model_says):
    model_says("Here is who did it:\n", "1. Harland built it for 412 passengers.")
    answer = strictly("Who built Selma?")
    assert not answer["generated"] and "Here is" not in answer["answer"]


def test_a_model_with_the_mode_none_is_not_asked(running, ask, model_says):
    provider = model_says("Westfjord Marine built Selma in 1998 [1].")
    stored = running[0].ok("PUT", "/v1/model-checks/big-chat", {"way": "sentence"})
    answer = ask("Who built Selma?", effort="thorough")
    running[0].ok("DELETE", "/v1/model-checks/big-chat")
    assert stored["way"] == "none" and "the answer mode `none`" in answer["notes"][0]
    assert not provider.sent("chat/completions")


def test_a_trusted_models_answer_is_verified_if_it_answers(trusted, ask, model_says):
    model_says("Visitors can use the showers for free [1].")
    answer = ask("Can visitors use the showers?", effort="auto")
    assert (answer["step"], answer["verdict"]) == ("write", "verified")
    model_says("No, visitors can use the showers for free [1].")
    assert ask("Can visitors use the showers?", effort="auto")["verdict"] == "unverified"
    model_says("The harbour opens at six in the morning [1].")
    assert ask("Who is the harbour master?", effort="thorough")["verdict"] == "unverified"


def test_a_model_that_refuses_one_of_two_questions_answers_the_other(request, ask, model_says):
    for beginning in [f"{REFUSAL} [not checked] Fishing inside"] * 2:
        provider = model_says(REFUSAL, " Fishing inside the harbour is not allowed.")
        answer = ask("Who designed the kettle? Is fishing allowed in the harbour?", effort="auto")
        assert answer["generated"] and answer["answer"].startswith(beginning)
        assert answer["notes"][0] == "(This may not answer all of the questions.)"
        assert answer["verdict"] == "unverified"
        assert provider.has_seen("Answer each question")
        request.getfixturevalue("trusted")


@pytest.mark.parametrize(
    "question, text",
    [
        ("What changed in 2.4.0?", "What changed in 2.4.0 is that invoices can be exported as PDF"),
        ("Summarise ferry.md", "Selma is the car ferry to the island of Hitra"),
    ],
)
def test_a_models_summary_is_not_verified(trusted, ask, model_says, question, text):
    model_says(f"{text} [1].")
    answer = ask(question, effort="auto")
    assert answer["generated"] and answer["verdict"] == "unverified"


def test_a_no_that_no_small_model_has_checked_is_not_verified(trusted, ask, model_says):
    model_says("No, the harbour master is Ingrid Solberg [1].")
    answer = ask("The harbour master is Ingrid Solberg, right?", effort="thorough")
    assert answer["generated"] and answer["verdict"] == "unverified"


def test_a_sentence_that_is_left_out_or_cut_is_told_of(strictly, running, model_says):
    model_says("Westfjord Marine built Selma in 1998 [1]. It cost 77 million [1].")
    answer = strictly("Who built Selma?")
    assert "77" not in answer["answer"] and "left out" in answer["notes"][0]
    said = [chunk(content="Westfjord Marine built Selma in"), chunk("length")]
    running[1].plan("chat/completions", stream(*said, b"data: [DONE]\n\n"))
    note = strictly("Who built Selma?")["notes"][0]
    assert "has reached its limit after 8 tokens" in note and "without a whole sentence" in note


@pytest.mark.parametrize(
    "text",
    [
        "The exported document does not contain passwords",
        "If a password is not provided, the document is missing in the export",
        "The export has no passwords, but the documents do not say why",
    ],
)
def test_what_a_document_does_not_contain_is_no_refusal(trusted, ask_of, model_says, text):
    model_says(f"{text} [1].")
    answer = ask_of({"export.md": f"{text}."}, "What is missing in an export?", effort="thorough")
    assert answer["generated"] and text in answer["answer"]


def test_a_refusal_in_the_language_of_the_question_is_no_answer(running, trusted, ask):
    running[1].plan("chat/completions", reply("Die Dokumente sagen dazu nichts."))
    assert ask("Wer hat den Brook Wasserkocher entworfen?", effort="auto")["abstained"]
