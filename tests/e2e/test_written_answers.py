"""What a small language model is given, and what becomes of its reply. A mock provider says what a
test has planned, and the small models are the real ones."""

import json
import re
import shutil
import subprocess

import pytest
from answer_files import FILES
from hub import Hub
from provider import Provider, chunk, silence, stream, whole
from shoald import ALL_ROLES, BIN, Shoald, link_models, scaled, until

UNSURE = "I am not sure of an answer."
CHECKER = "mdeberta-v3-base-xnli-multilingual-nli-2mil7"
KINDS = ["embedder", "reranker", "reader", "entailment"]
INVOICES = "Invoice,Customer,Status,Amount\n" + "".join(
    f"{2000 + i},{customer},{status},{amount}\n"
    for i, (customer, status, amount) in enumerate(
        [
            ("Alder Hotel", "paid", 1800),
            ("Alder Hotel", "open", 250),
            ("Birch Cafe", "open", 120),
            ("Birch Cafe", "paid", 65),
            *((f"Guest{chr(97 + i % 26) * 2} Ltd", "paid", 10 + i) for i in range(40)),
            ("Zander Works", "open", 70),
        ]
    )
)
OWED = "How much does Alder Hotel owe?"
QUERY = (
    "SELECT sum(amount) AS owed FROM invoices WHERE customer = 'Alder Hotel' AND status = 'open'"
)
SHELL = (
    "# Notes\n\nMost shells have special characters, such as the hash sign. An unquoted one "
    "begins a comment. The program never gets what stands behind it.\n"
)


def reply(text):
    pieces = (chunk(content=piece) for piece in re.findall(r"\s*\S+", text))
    return stream(*pieces, chunk("stop"), b"data: [DONE]\n\n")


class Rig:
    def __init__(self, folder, provider, **more):
        self.provider = provider
        args = ["--provider", f"{provider.url},generator=big-chat,billions=3"]
        self.server = Shoald(folder / "data", roles=ALL_ROLES, args=args, **more)

    def fill(self, **collections):
        server = self.server
        server.wait_models()
        until(lambda: server.ok("GET", "/v1/status")["providers"][0]["up"], [server])
        for name, files in collections.items():
            documents = [
                {"id": id_, "text": text, "type": "text/markdown"} for id_, text in files.items()
            ]
            server.ok("PUT", f"/v1/collections/{name}", {})
            server.ok("PUT", f"/v1/collections/{name}/documents", {"documents": documents})

    def ask(self, collection, question, *replies, **fields):
        self.provider.requests.clear()
        planned = (reply(r) if isinstance(r, str) else r for r in replies)
        self.provider.plan("chat/completions", *planned)
        path = f"/v1/collections/{collection}/ask?trace=true"
        return self.server.ok("POST", path, {"question": question, **fields}, timeout=120)

    def prompts(self):
        return [body["messages"][-1]["content"] for body in self.provider.sent("chat/completions")]


def as_markdown(csv):
    head, *rows = (f"| {line.replace(',', ' | ')} |" for line in csv.splitlines())
    return "\n".join([head, "|---" * 4 + "|", *rows])


@pytest.fixture(scope="module")
def rig(tmp_path_factory):
    """The English model of entailment also stands in for the multilingual one."""
    with Provider(["big-chat"]) as provider:
        folder = tmp_path_factory.mktemp("written")
        made = Rig(folder, provider, kinds=KINDS)
        store = folder / "data.models/models.json"
        listed = json.loads(store.read_text())
        (english,) = (m for m in listed if m["kind"] == "entailment")
        store.write_text(json.dumps([*listed, {**english, "name": CHECKER}]))
        with made.server:
            made.fill(
                notes={**FILES, "shell.md": SHELL}, books={"invoices.md": as_markdown(INVOICES)}
            )
            yield made


def count_passages(prompt):
    return len(re.findall(r"^\[\d+\] ", prompt, re.MULTILINE))


def test_the_model_reads_few_passages_and_a_person_gets_more(rig):
    question = "Where can I park a caravan?"
    answer = rig.ask("notes", question, "The documents do not say.")
    (few,) = rig.prompts()
    assert answer["abstained"] and 3 <= count_passages(few) < len(answer["passages"])
    assert [p["number"] for p in answer["passages"]] == list(range(1, len(answer["passages"]) + 1))
    rig.ask("notes", question, "The documents do not say.", effort="thorough")
    assert count_passages(rig.prompts()[0]) > count_passages(few)


def test_no_unverified_quote_takes_the_place_of_a_withheld_reply(rig):
    question = "Can visitors use the showers?"
    assert rig.ask("notes", question, effort="quick")["verdict"] == "unverified"
    answer = rig.ask("notes", question, "Harland has built 12 showers for them.")
    assert answer["abstained"] and "withheld" in answer["answer"]
    assert "showers" in answer["sources"][0]["quote"]


def test_a_quote_stands_if_the_withheld_reply_has_its_answer(rig):
    question = "Who built Selma in 2001?"
    assert rig.ask("notes", question, effort="quick")["verdict"] == "unverified"
    assert rig.ask("notes", question, "Harland built it.")["abstained"]
    answer = rig.ask("notes", question, "Westfjord Marine built it together with Harland.")
    assert "in 1998" in answer["answer"] and not answer["generated"]


@pytest.mark.parametrize(
    ("question", "verdict"),
    [("Summarise harbour.md", "unverified"), ("What is the code of the gate?", "conflicting")],
)
def test_a_named_section_and_a_conflict_need_no_model(rig, question, verdict):
    answer = rig.ask("notes", question)
    assert answer["verdict"] == verdict and answer["citations"] and not rig.prompts()


def test_the_model_is_stopped_at_its_refusal(rig):
    refusal = "The documents do not provide any information about parking a caravan."
    answer = rig.ask("notes", "Where can I park a caravan?", f"{refusal} They are about Norvik.")
    assert answer["answer"].startswith(UNSURE)
    assert answer["notes"] == [f'(The language model wrote: "{refusal}")']


def test_a_sentence_may_rest_on_its_whole_passage(rig):
    written = "The hash sign begins a comment, so the program does not receive the rest."
    answer = rig.ask("notes", "Why is my text cut off after a hashtag?", written)
    assert answer["generated"] and answer["verdict"] == "unverified"
    assert [c["document"] for c in answer["citations"] if "uncited" not in c] == ["shell.md"]


def test_another_language_is_checked_by_its_own_model(rig):
    question = "Wo finde ich denn Bücher zum Mitnehmen?"
    answer = rig.ask("notes", question, "Die Bibliothek liegt direkt am Marktplatz.")
    assert answer["generated"] and answer["sentences"][0]["mark"] == "supported"
    assert answer["verdict"] == "unverified"
    invented = "Die Bibliothek hat ein Café auf dem Dach."
    assert not rig.ask("notes", question, invented)["generated"]
    (sentence,) = rig.ask("notes", question, invented, effort="thorough")["sentences"]
    assert sentence["mark"] != "supported" and "not_checked" not in sentence


def test_that_model_is_fetched_when_an_answer_first_needs_it(tmp_path):
    link_models(tmp_path / "models", KINDS)  # With --models, nothing is added to them.
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/shoal-extract").symlink_to(BIN.resolve() / "shoal-extract")
    with Provider(["big-chat"]) as provider, Hub({}) as hub:
        env = {"HF_ENDPOINT": hub.url, "SHOALD_WRITER": "on", "SHOALD_MODEL_MEMORY": "8000000000"}
        rig = Rig(tmp_path, provider, env=env)
        rig.server.command[0] = str(shutil.copy(BIN / "shoald", tmp_path / "bin"))
        with rig.server:
            rig.fill(notes=FILES)
            assert rig.ask("notes", "I smell, where do I wash?", "Use the showers for free.")
            assert not hub.asked
            provider.requests.clear()
            question = {"question": "Wo finde ich denn Bücher zum Mitnehmen?"}
            status, reply = rig.server.call("POST", "/v1/collections/notes/ask", question)
            assert status == 503 and f"{CHECKER} cannot be fetched" in reply["status"]["error"]
            assert not provider.sent("chat/completions")


@pytest.mark.parametrize("form", ["{}", "{}; That is the sum.", "```sql\n{}\n```\nThat is it."])
def test_a_word_that_the_planner_lacks_makes_the_model_write_a_query(rig, form):
    answer = rig.ask("books", OWED, form.format(QUERY))
    assert answer["answer"].startswith("owed: 250 [1]") and f"`{QUERY}`" in answer["answer"]
    assert 'accounts for "owe"' in answer["notes"][0]
    assert answer["generated"] and (answer["verdict"], answer["finish"]) == ("unverified", "stop")
    assert [c["document"] for c in answer["citations"]] == ["invoices.md"]
    (prompt,) = rig.prompts()
    assert "status TEXT, -- one of 'paid', 'open'" in prompt and prompt.endswith(OWED)


def test_a_query_counts_the_rows_below_the_name_of_their_group(rig):
    hours = (
        "Project,Task,Hours,State\nBridge,Survey,11,done\n,Drawings,22,done\n,Report,34,open\n"
        "School,Meeting,40,done\n,Tender,5,open\n"
    )
    rig.fill(hours={"hours.md": as_markdown(hours)})
    query = "SELECT sum(hours) AS total FROM hours WHERE project = 'Bridge'"
    answer = rig.ask("hours", "What are the total hours for Bridge?", query)
    assert answer["answer"].startswith("total: 67 [1]") and "value above" in answer["notes"][0]


def test_the_model_is_shown_the_values_that_the_question_names(rig):
    rig.ask("books", "How much does Zander Works owe?", QUERY)
    assert "'Zander Works'" in rig.prompts()[0] and "Guestcc" not in rig.prompts()[0]


def test_a_verified_calculation_needs_no_query(rig):
    answer = rig.ask("books", "What is the total amount for Alder Hotel?")
    assert answer["verdict"] == "verified" and "2050" in answer["answer"] and not rig.prompts()


@pytest.mark.parametrize(
    "written",
    [
        "NONE",
        "SELECT due FROM invoices",
        "DELETE FROM invoices",
        "SELECT 250",
        "SELECT amount FROM invoices WHERE customer = 'Nobody; at all'",
        whole(400, {"error": {"message": "no"}}),
    ],
)
def test_without_rows_from_the_table_the_model_reads_the_passages(rig, written):
    answer = rig.ask("books", OWED, written, "The documents do not say.")
    assert not answer["generated"] and "SELECT" not in answer["answer"]
    assert "CREATE TABLE" in rig.prompts()[0] and "Result of a program" in rig.prompts()[-1]


def test_no_query_is_asked_for_if_the_filter_hides_rows(rig):
    first = {"must": [{"key": "chunk", "match": {"value": 0}}]}
    count = "SELECT count(*) AS n FROM invoices"
    assert rig.ask("books", OWED, count)["answer"].startswith("n: 45 ")
    rig.ask("books", OWED, "The documents do not say.", filter=first)
    assert "CREATE TABLE" not in rig.prompts()[0] and "Zander" not in rig.prompts()[0]


def test_a_long_result_is_cut_and_says_so(rig):
    for columns, rows in ("invoice", 41), ("hex(zeroblob(400)) AS wide", 30):
        answer = rig.ask("books", OWED, f"SELECT {columns} FROM invoices LIMIT {rows}")
        assert answer["generated"] and "only a part of its result" in answer["notes"][0]
    short = rig.ask("books", OWED, "SELECT invoice FROM invoices LIMIT 40")
    assert "only a part" not in short["answer"] and "invoice: 2039" in short["answer"]


def test_instructions_get_a_written_answer_in_place_of_rows(rig):
    rig.ask("books", OWED, "The documents do not say.", instructions="Answer in German.")
    assert "CREATE TABLE" not in "".join(rig.prompts()) and len(rig.prompts()) == 1


def test_a_pipe_gets_the_whole_context_if_there_is_no_answer(rig):
    question = "Where can I park a caravan?"
    answer = rig.ask("notes", question, "The documents do not say.")
    rig.provider.plan("chat/completions", reply("The documents do not say."))
    command = [BIN / "shoal", "--url", f"http://{rig.server.http}", "ask", "notes", question]
    out = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert len(re.findall(r"^- ", out, re.MULTILINE)) >= len(answer["passages"]) > 3
    assert answer["passages"][-1]["text"].splitlines()[-1] in out


@pytest.mark.parametrize("way", ["http", "nng"])
def test_a_timeout_of_the_command_leaves_the_passages(rig, way):
    rig.provider.plan("chat/completions", silence)
    url = f"http://{rig.server.http}" if way == "http" else rig.server.nng.replace("tcp", "shoal")
    command = [BIN / "shoal", "--url", url, "ask", "notes", "Where can I park a caravan?"]
    command += ["--timeout", f"{scaled(4):.0f}s"]
    done = subprocess.run(command, capture_output=True, text=True, check=True, timeout=scaled(40))
    assert "No language model has written this" in done.stdout and "\n- " in done.stdout
