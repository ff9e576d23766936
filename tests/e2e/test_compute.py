"""Answers that are computed on tables, and questions about the files themselves.

A mock provider embeds by words. Its language model is too small for tools."""

import subprocess

import pytest
from provider import Provider
from shoald import BIN, Shoald, until
from test_capable import CHAT, says

SHOPS = ["Birch Cafe", "Harbour Inn", "Mill Bakery", "Corner Deli", "Station Kiosk"]
# So many rows are stored in two parts.
SALES = [(100000 + i, SHOPS[i * i % 7 % 5], i % 97, "late" if i % 5000 == 4999 else "paid")
         for i in range(25000)]
REMARK = " ".join(f"word{i}" for i in range(400))
FILES = {
    "sales.csv": "Sale,Shop,Amount,Status\n" + "".join(",".join(map(str, s)) + "\n" for s in SALES),
    "repairs.csv": "Repair,Remark,Hours\n" + "".join(f"{i},{REMARK},{i}\n" for i in (1, 2, 3)),
    "survey.csv": "Person,Score," + ",".join(f"Answer {i}" for i in range(300)) + "\n" + "".join(
        f"{name},7," + ",".join("1" * 300) + "\n" for name in ("Ada", "Bo")),
    "costs.md": "# Annual report\n\nOur costs were as follows, in thousands of euros:\n\n"
                "| | | Year ended 31 March | |\n|---|---|---|---|\n| | 2026 | 2025 | 2024 |\n"
                "| Rent of premises | 418 | 395 | 371 |\n| Insurance | 64 | 58 | 53 |\n",
    "north/boats.md": "| Boat | Seats |\n|---|---|\n| Pike | 2 |\n| Heron | 6 |\n",
    "south/boats.md": "| Boat | Seats |\n|---|---|\n| Swan | 4 |\n| Otter | 8 |\n",
    **{f"tolls/{name}.csv": f"Bridge,Toll\nOld,{toll}\nNew,{10 - toll % 10}\n"
       for name, toll in (("a", 1), ("b", 12), ("c", 23), ("d", 34), ("e", 5))},
    "staff.csv": "Name,Salary\nAda,700\nBo,500\n",
    "majors.csv": "Rank,Major,Students\n1,Mining,70\n2,Biology,900\n",
    "gifts.csv": "Donor,Amount\nCy,70\nDi,50\n",
    "menu.txt": "Organics | Recycling | Garbage\nGlass | Paper | Contact\n\n"
                "Call the depot if the recycling was not collected.\n",
    "minutes/2025-01-09.md": "# Board\n\nThe board approved a new boiler.\n",
    "minutes/2025-03-06.md": "# Board\n\nThe board approved two boilers and a van.\n",
}


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    home = tmp_path_factory.mktemp("compute")
    for name, text in FILES.items():
        (home / "files" / name).parent.mkdir(parents=True, exist_ok=True)
        (home / "files" / name).write_text(text)
    with Provider() as provider, Shoald(home / "data", args=[
            "--provider", f"{provider.url},generator=big-chat,embedder=word-embed,billions=1"
    ]) as server:
        until(lambda: server.ok("GET", "/v1/status")["providers"][0]["up"], [server])
        subprocess.run([BIN / "shoal", "--url", f"http://{server.http}", "ingest", "c", "."],
                       cwd=home / "files", check=True, capture_output=True)
        yield server, provider


@pytest.fixture
def ask(running):
    def call(question, effort="quick", **more):
        body = {"question": question, "effort": effort, **more}
        return running[0].ok("POST", "/v1/collections/c/ask", body, timeout=120)

    return call


def test_a_sum_has_all_rows_of_a_sheet_in_several_parts(running, ask):
    assert running[0].ok("GET", "/v1/collections/c/documents/sales.csv")["next_offset"] == 1
    amounts = [amount for _, shop, amount, _ in SALES if shop == "Birch Cafe"]
    answer = ask("What is the total amount for Birch Cafe?")
    assert answer["answer"].startswith(
        f"Sum of Amount where Shop is Birch Cafe: {sum(amounts):,} ({len(amounts)} rows) [1]")
    assert answer["verdict"] == "verified"


def test_an_unverified_quote_is_unsure_unless_a_calculation_comes_with_it(ask):
    question = "Whom do I call if the recycling was not collected?"
    alone, both = ask(question), ask(f"{question} What is the total amount for Birch Cafe?")
    assert [(a["verdict"], a["step"]) for a in (alone, both)] == [("unverified", "read")] * 2
    assert alone["unsure"] and "unsure" not in both and "Sum of Amount" in both["answer"]


def test_late_rows_of_a_sheet_are_embedded_without_their_numbers(running):
    texts = [text for body in running[1].sent("embeddings") for text in body["input"]]
    of_sales = [text for text in texts if "Sale: " in text]
    assert {text.count("Sale: ") > 1 for text in of_sales} == {True, False}
    assert sum(text.count("Sale: ") for text in of_sales) < len(SALES) / 3
    assert sum("late" in text for text in of_sales) == sum(sale[3] == "late" for sale in SALES)


def test_each_listed_row_cites_its_own_chunk(ask):
    answer = ask("Which sales are not paid?")
    lines = answer["answer"].split("\n")
    late = [sale for sale, _, _, status in SALES if status == "late"]
    assert len(lines) == len(late) == len(answer["citations"])
    for line, sale, cited in zip(lines, late, answer["citations"]):
        assert line == f"- {cited['quote']} [{cited['number']}]" and f"Sale: {sale} " in line


def test_rows_that_are_longer_than_a_chunk_are_whole(ask):
    assert "1 + 2 + 3 = 6" in ask("What is the total of hours for all repairs?")["answer"]


def test_a_table_over_a_limit_is_not_summed_in_part(ask):
    survey = {"must": [{"key": "document", "match": {"value": "survey.csv"}}]}
    answer = ask("What is the total score?", filter=survey)
    assert "too large to calculate with" in answer["answer"]
    assert answer["verdict"] == "unverified"


def test_a_value_keeps_its_year_and_unit(ask):
    answer = ask("What was the rent of premises in 2025?")["answer"]
    assert answer == "Rent of premises, 2025: 395 (in thousands of euros) [1]"


def test_tables_that_disagree_are_both_shown(ask):
    answer = ask("Which boat has the most seats?")["answer"]
    assert all(word in answer for word in ("north/boats.md", "Heron", "south/boats.md", "Otter"))


def total_toll(ask, names):
    some = {"must": [{"key": "document", "match": {"any": [f"tolls/{n}.csv" for n in names]}}]}
    return ask("What is the total toll?", filter=some)


def test_a_fourth_table_that_disagrees_is_noted(ask):
    assert "Further tables" not in total_toll(ask, "abc")["answer"]
    assert total_toll(ask, "abcd")["answer"].endswith("\n\n(Further tables answer differently.)")


def test_tables_conflict_only_if_their_results_differ(ask):
    assert total_toll(ask, "ae")["verdict"] == "verified"
    assert total_toll(ask, "ab")["verdict"] == "conflicting"


def test_a_sentence_of_a_calculation_ends_before_its_citations(ask):
    answer = ask("What is the total amount for Birch Cafe?")
    assert answer["answer"].endswith(" [1][2][3][4]")
    assert [(s["text"], s["passage"]) for s in answer["sentences"]] == [
        (answer["answer"].removesuffix(" [1][2][3][4]"), 1)]


def test_each_sentence_of_a_computed_answer_has_its_own_quote(ask):
    for answer in (ask("Which files mention a boiler?"), ask("Which sales are not paid?")):
        assert [(s["passage"], s["quote"]) for s in answer["sentences"]] == [
            (c["number"], c["quote"]) for c in answer["citations"]]
    assert sorted(s["quote"] for s in total_toll(ask, "ab")["sentences"]) == [
        "Bridge: Old | Toll: 1\nBridge: New | Toll: 9",
        "Bridge: Old | Toll: 12\nBridge: New | Toll: 8"]


def test_an_unlike_table_that_the_question_does_not_name_is_no_rival(ask):
    some = {"must": [{"key": "document", "match": {"any": ["staff.csv", "gifts.csv"]}}]}
    answer = ask("Who earns the most?", filter=some)
    assert answer["step"] == "compute" and len(answer["citations"]) == 1


def test_a_filter_hides_rows_and_the_answer_says_so(ask):
    first = {"must": [{"key": "chunk", "range": {"lt": 3}}]}
    answer = ask("How many sales are paid?", filter=first)
    count = int(answer["answer"].split(": ")[1].split()[0])
    assert count < 100 and f"Only {count} rows of the table could be read" in answer["answer"]
    assert answer["verdict"] == "unverified"


MAJORS = {"must": [{"key": "document", "match": {"value": "majors.csv"}}]}


def test_a_guessed_column_is_not_verified(ask):
    assert ask("Which major has the highest rank?", filter=MAJORS)["verdict"] != "verified"


def test_records_are_not_counted_to_tell_what_is_allowed(ask):
    answer = ask("How many majors can I have?", filter=MAJORS)
    assert answer["passages"] and answer["step"] != "compute"


def test_what_cannot_be_calculated_is_called_so(ask):
    answer = ask("What is the median of students?", filter=MAJORS)
    assert answer["abstained"] and answer["answer"].startswith("I cannot calculate this")
    assert "cannot calculate" not in ask("Why is Mining so unpopular?", filter=MAJORS)["answer"]


def test_an_answer_for_a_mended_value_says_so(ask):
    answer = ask("How many students has Biolagy?", filter=MAJORS)
    assert 'was read as "Biology"' in answer["answer"] and answer["verdict"] == "unverified"


@pytest.mark.parametrize("effort", ["quick", "auto"])
def test_an_answer_that_leaves_out_a_word_is_not_verified(running, ask, effort):
    running[1].requests.clear()
    answer = ask("What is the total amount refunded by Birch Cafe?", effort=effort)
    assert 'does not say "refunded"' in answer["answer"] and answer["verdict"] == "unverified"
    assert bool(running[1].sent("chat/completions")) == (effort == "auto")


def test_a_menu_is_no_table(ask):
    answer = ask("Who takes the recycling?")
    assert answer["passages"][0]["document"].endswith("menu.txt") and answer["step"] != "compute"


def test_questions_about_the_files(ask):
    assert ask("How many documents are there?")["answer"].startswith(f"Documents: {len(FILES)}\n")
    answer = ask("Which files mention a boiler?")
    assert [c["document"].split("/")[-1] for c in answer["citations"]] == ["2025-01-09.md",
                                                                           "2025-03-06.md"]
    assert answer["citations"][0]["quote"] == "The board approved a new boiler."


def test_the_latest_minutes_are_searched_alone(ask):
    for word, day in (("last", "2025-03-06"), ("first", "2025-01-09")):
        passages = ask(f"What did the board approve in the {word} meeting?")["passages"]
        assert passages and all(day in p["document"] for p in passages)


def test_the_date_of_the_latest_minutes_is_that_of_their_name(ask):
    assert ask("When was the last board meeting?")["answer"] == "2025-03-06 (minutes/2025-03-06.md)"
    assert ask("When did the last meeting approve a van?")["step"] != "files"


def test_a_follow_up_sums_the_rows_of_its_question(running):
    turns = ["What is the total amount for Birch Cafe?", "Much.", "How much of that is paid?"]
    messages = [{"role": r, "content": t} for r, t in zip(("user", "assistant", "user"), turns)]
    body = {"messages": messages, "effort": "quick"}
    answer = running[0].ok("POST", "/v1/collections/c/ask", body, timeout=120)
    paid = sum(amount for _, shop, amount, status in SALES if (shop, status) == (SHOPS[0], "paid"))
    assert f": {paid:,} " in answer["answer"] and "Birch Cafe" in answer["answer"]
    assert answer["verdict"] == "verified"


def test_a_chat_in_json_abstains_as_ask_does(running, ask):
    server, provider = running

    def chat(question):
        body = {"model": "c", "messages": [{"role": "user", "content": question}],
                "response_format": {"type": "json_object"}}
        status, reply = server.call("POST", "/v1/chat/completions", body, timeout=120)
        assert status == 200, reply
        return reply["choices"][0]["message"]

    absent, before = "Who chairs the finance committee?", len(provider.sent(CHAT))
    refusal = ask(absent, answer_text="bare")["answer"]
    provider.plan(CHAT, says("The documents do not say."))
    assert chat(absent) == {"role": "assistant", "content": None, "refusal": refusal}
    assert len(provider.sent(CHAT)) == before + 1
    provider.plan(CHAT, says("The board approved a new boiler."), says('{"boilers": 1}'))
    message = chat("What did the board approve?")
    assert (message["content"], message["refusal"]) == ('{"boilers": 1}', None)
