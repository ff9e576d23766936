"""Tables in PDF files: where they end and go on, what confirms them, and who is told if nothing."""

import itertools
import json
import re

import pytest
from provider import Provider, chunk, stream
from screen import Shell
from shoald import ALL_ROLES, Shoald, until

UNCONFIRMED = "nothing in the file confirms"
PLACES = (50, 130, 370, 440, 510)
NAMES = ("Date", "Payee", "Debit", "Credit", "Balance")
SHOPS = ("Birch Cafe", "Mill Bakery", "Quay Fuel")


class Page:
    def __init__(self, title="", top=700):
        self.content, self.y = "", top
        if title:
            self.line(title, size=13, font="B", gap=25)

    def line(self, text, x=50, size=9, font="R", gap=15):
        self.content += f"BT /{font} {size} Tf {x} {self.y} Td ({text}) Tj ET\n"
        self.y -= gap
        return self

    def rows(self, rows, places=PLACES, font="R", grid=False):
        for row in rows:
            for x, cell in zip(places, row, strict=False):
                self.line(cell, x, font=font, gap=0)
            edges = [x - 3 for x in places[: len(row)]] + [570]
            for left, right in zip(edges, edges[1:] if grid else [], strict=False):
                self.content += f"{left} {self.y - 4} {right - left} 15 re S\n"
            self.y -= 15
        return self

    def head(self, names=NAMES, **how):
        return self.rows([names], font="B", **how)

    def below(self, text):
        self.y -= 70
        return self.line(text)


def pdf(*pages):
    font = "<</Type/Font/Subtype/Type1/BaseFont/Helvetica%s>>"
    common = f"/MediaBox[0 0 612 792]/Resources<</Font<</R{font % ''}/B{font % '-Bold'}>>>>"
    kids = " ".join(f"{3 + 2 * i} 0 R" for i in range(len(pages)))
    objects = ["<</Type/Catalog/Pages 2 0 R>>", f"<</Type/Pages/Kids[{kids}]/Count {len(pages)}>>"]
    for page in pages:
        objects += [
            f"<</Type/Page/Parent 2 0 R{common}/Contents {len(objects) + 2} 0 R>>",
            f"<</Length {len(page.content)}>> stream\n{page.content}\nendstream",
        ]
    body = "".join(f"{n} 0 obj {text} endobj\n" for n, text in enumerate(objects, 1))
    return f"%PDF-1.4\n{body}trailer <</Root 1 0 R>>\n%%EOF\n".encode()


def entries(count, credits=()):
    """The amounts are 20.25, 21.25 and so on."""
    rows, balance = [], 5000.0
    for i in range(count):
        amount = 20.25 + i
        balance += amount if i in credits else -amount
        sides = ["", f"{amount:.2f}"] if i in credits else [f"{amount:.2f}", ""]
        rows.append([f"2025-03-{1 + i:02}", SHOPS[i % 3], *sides, f"{balance:,.2f}"])
    return rows


DEBITS = [row[:3] for row in entries(12)]  # They add up to 309.


def debits(rows=DEBITS, title="Payments", top=700, **how):
    return Page(title, top).head(NAMES[:3], **how).rows(rows, **how)


@pytest.fixture(scope="module")
def model():
    with Provider(["writer"]) as provider:
        yield provider


@pytest.fixture(scope="module")
def server(tmp_path_factory, model):
    kinds = ["embedder", "reranker", "reader", "entailment"]
    args = ["--provider", f"{model.url},generator=writer,billions=70"]
    folder = tmp_path_factory.mktemp("pdf_tables") / "data"
    with Shoald(folder, roles=ALL_ROLES, kinds=kinds, args=args) as running:
        running.wait_models()
        until(lambda: running.ok("GET", "/v1/status")["providers"][0]["up"], [running])
        running.ok("PUT", "/v1/model-checks/writer", {"way": "passages"})
        yield running


class Statement:
    def __init__(self, server, name):
        self.server, self.name = server, name
        server.ok("PUT", f"/v1/collections/{name}", {})

    def post(self, operation, **body):
        return self.server.ok("POST", f"/v1/collections/{self.name}/{operation}", body, timeout=120)

    def store(self, *pages):
        self.server.ok("PUT", f"/v1/collections/{self.name}/files/s.pdf", pdf(*pages), timeout=120)
        tables = self.post("tables")["tables"]
        return [(table["rows"], "unconfirmed" not in table) for table in tables]

    def sql(self, what, table="s"):
        result = self.post("sql", query=f"SELECT {what} FROM {table}")
        return result["rows"][0], " ".join(result["warnings"])

    def ask(self, question, effort="quick"):
        answer = self.post("ask", question=question, effort=effort)
        return answer["verdict"], answer["answer"]

    def tool(self, name, **arguments):
        params = {"name": name, "arguments": {"collection": self.name, **arguments}}
        body = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
        return self.server.ok("POST", "/mcp", body, timeout=120)["content"][0]["text"]


@pytest.fixture
def s(server, request):
    return Statement(server, re.sub(r"\W", "_", request.node.name)[-60:].strip("_"))


@pytest.mark.parametrize(
    "page",
    [
        debits(grid=True),
        debits([*DEBITS, ["", "Total", "309.00"]]),
        debits().line("12 items totaling $309.00", 330),
        debits().below("Postage: 4.10").line("Total: 313.10"),
        Page("Summary").line("Paid out: 309.00", gap=50).head(NAMES[:3]).rows(DEBITS),
        Page("Payments").head().rows(entries(12)),
        Page("Payments").head().rows(entries(12)[::-1]),
    ],
    ids=["grid", "row", "line", "tax", "summary", "balance", "newest"],
)
def test_the_file_confirms_a_table(s, page):
    assert s.store(page) == [(12, True)]
    row, warnings = s.sql("sum(debit)")
    assert row == [309] and UNCONFIRMED not in warnings
    assert "| 2025-03-02 | Mill Bakery | 21.25 |" in s.post("read", document="s.pdf")["text"]


def test_only_a_confirmed_table_verifies_an_answer(s):
    question = "What is the total debit of Quay Fuel?"
    s.store(debits(grid=True))
    assert s.ask(question)[0] == "verified"
    s.store(debits())
    verdict, answer = s.ask(question)
    assert verdict == "unverified" and "107.00" in answer and UNCONFIRMED in answer


def test_every_front_tells_of_an_unconfirmed_table_and_shows_its_layout(s, server, tmp_path):
    assert s.store(debits()) == [(12, False)]
    row, warnings = s.sql("sum(debit)")
    assert row == [309] and UNCONFIRMED in warnings
    assert UNCONFIRMED in s.tool("sql", query="SELECT count(*) FROM s")
    assert "unconfirmed" in s.tool("tables")
    table, *rows = s.post("read", document="s.pdf", format="blocks")["blocks"][1:]
    assert table["unconfirmed"]
    assert table["layout"].index("Debit") == rows[-1]["layout"].index("31.25")
    shell = Shell(tmp_path, SHOALC_URL=f"http://{server.http}")
    for text in (
        s.tool("read", document="s.pdf"),
        s.tool("search", text="Mill Bakery", max_tokens=300),
        shell.shown("search", s.name, "Mill Bakery", columns=120).text,
    ):
        assert "unconfirmed table" in text.lower()
        assert re.search(r"Date {9,}Payee {40,}Debit", text)
        assert re.search(r"Mill Bakery {40,}\d\d\.25", text)
    passage = json.loads(s.tool("search", text="Mill Bakery"))["passages"][0]
    assert passage["unconfirmed"] and "Payee: Mill Bakery" in passage["text"]
    assert s.post("search", text="Mill Bakery", rerank=False)["passages"][0]["unconfirmed"]


@pytest.mark.parametrize("grid", [True, False])
def test_a_language_model_gets_the_layout_and_is_not_verified_by_it(s, model, grid):
    s.store(debits(DEBITS[:3], grid=grid))
    reply = chunk(content="The debit of Mill Bakery is 21.25 [1].")
    model.plan("chat/completions", stream(reply, chunk("stop"), b"data: [DONE]\n\n"))
    verdict, answer = s.ask("What is the debit of Mill Bakery?", "thorough")
    prompt = json.dumps(model.requests[-1])
    assert bool(re.search(r"Mill Bakery {40,}21\.25", prompt)) != grid
    assert (verdict == "verified", UNCONFIRMED in answer) == (grid, not grid)


def test_a_model_that_repeats_a_result_from_an_unconfirmed_table_says_so(s, model):
    s.store(debits())
    reply = chunk(content="The total debit of Quay Fuel is 107.00 [2].")
    model.plan("chat/completions", stream(reply, chunk("stop"), b"data: [DONE]\n\n"))
    verdict, answer = s.ask("What is the total debit of Quay Fuel?", "thorough")
    assert verdict == "unverified" and answer.startswith("The total debit of Quay Fuel is 107.00")
    assert UNCONFIRMED in answer


@pytest.mark.parametrize(
    "page",
    [debits([*DEBITS, ["", "Total", "350.10"]], grid=True), debits().below("Total: 350.10")],
    ids=["row", "line"],
)
def test_a_total_that_differs_is_shown_beside_the_sum(s, page):
    assert s.store(page) == [(12, False)]
    both = "a total of 350.10, but the rows add up to 309.00 under Debit"
    assert both in s.sql("sum(debit)")[1]
    assert both in s.tool("read", document="s.pdf")
    assert both in s.ask("What is the total debit of Quay Fuel?")[1]


def test_a_balance_that_does_not_run_confirms_nothing(s):
    rows = entries(12)
    assert s.store(Page("Payments").head().rows(rows[:5] + rows[6:])) == [(11, False)]


def test_a_table_goes_on_under_its_head_until_its_total(s):
    first = debits(DEBITS[:5]).below("Please tell us of entries that you do not know.")
    second = debits(DEBITS[5:9], "Payments \\(continued\\)", top=720)
    second.below("Our offices are closed on Sundays.")
    third = Page(top=740).line("For Ann Lee", gap=40).head(NAMES[:3])
    third.rows([*DEBITS[9:], ["", "Total", "309.00"]])
    assert s.store(first, second, third) == [(12, True)]
    row, warnings = s.sql("sum(debit), max(_page)")
    assert row == [309, 3] and "not certain" not in warnings
    assert "Unconfirmed" not in s.post("read", document="s.pdf", page=1)["text"]


def spaced(rows, gaps, number):
    page = Page("Payments").head(NAMES[:3])
    for row, gap in zip(rows, itertools.cycle(gaps)):
        page.y -= gap
        page.rows([row])
    page.y = 40
    return page.line(f"Page {number} of 2")


def test_widely_spaced_rows_are_no_footer(s):
    """Both pages end with the same payees at the same places."""
    last = [*DEBITS[6:], ["", "Total", "309.00"]]
    assert s.store(spaced(DEBITS[:6], [3], 1), spaced(last, [3], 2)) == [(12, True)]
    assert s.sql("sum(debit)")[0] == [309]


@pytest.mark.parametrize("amount", [lambda i: f"{i % 6 + 20}.25", lambda i: f"{103 + 7 * i}"])
def test_an_amount_in_a_footer_is_no_page_number(s, amount):
    rows = [[*row[:2], amount(i)] for i, row in enumerate(DEBITS)]
    s.store(spaced(rows[:6], [3, 9], 1), spaced(rows[6:], [3, 9], 2))
    text = s.post("read", document="s.pdf")["text"]
    assert [row for row in rows if row[2] not in text] == [] and "Page" not in text


# A table as text/fragment_codec.h encodes it: its text, and then its blocks without or with boxes.
ENCODED_TEXT = ("100w4Date: 2025-03-01 | Payee: Quay Fuel | Debit: 100.00\n"
                "Date: 2025-03-02 | Payee: Mill Bakery | Debit: 21.25\n"
                "Date: 2025-03-03 | Payee: Quay Fuel | Debit: 7.00")
WITHOUT_BOXES = (
    "010100006_40w41034Date2305Payee0005Debit1008B00110^24Date^25Payee^25Debit0820p1103044:1654"
    "9:65463100082e3q1103044:1654;26545082g3n1103044:16549:6544170")
WITH_BOXES = (
    "61a3ey4]Ia311a3ey4]Ia311a3ey4]Ia311a3ey4]Ia311a3ey4]Ia311a3ey4]Ia313010031q110041r1100516_"
    "40w41034Date2305Payee0005Debit1008B00110^24Date^25Payee^25Debit0860p110a3ey4]Ia33044:16549"
    ":65463100086e3q110a3ey4]Ia33044:1654;26545086g3n110a3ey4]Ia33044:16549:6544170")


def test_a_table_of_an_earlier_reader_is_unconfirmed(s):
    """Its rows have boxes, and it has no key. Tables that a file declares have no boxes."""
    for boxes in False, True:
        blocks = ENCODED_TEXT + (WITH_BOXES if boxes else WITHOUT_BOXES)
        documents = [{"id": "s", "text": blocks, "type": "text/vnd.shoal.blocks"}]
        s.server.ok("PUT", f"/v1/collections/{s.name}/documents", {"documents": documents},
                    timeout=120)
        verdict, answer = s.ask("What is the total debit of Quay Fuel?")
        row, warnings = s.sql("sum(debit)")
        text = s.post("read", document="s")["text"]
        assert "107.00" in answer and row == [128.25] and "| Mill Bakery | 21.25 |" in text
        assert verdict == ("unverified" if boxes else "verified")
        assert ["store it again" in told for told in (answer, warnings, text)] == [boxes] * 3


def test_a_total_closes_a_table_and_another_title_casts_doubt(s):
    closed = debits([*DEBITS[:5], ["", "Total", "111.25"]])
    other = Page(top=740).line("Fees", gap=40).head(NAMES[:3]).rows(DEBITS[:7])
    assert s.store(closed, other) == [(5, True), (7, False)]
    pages = debits(DEBITS[:5], grid=True), debits(DEBITS[:7], "Fees", top=740, grid=True)
    assert sorted(s.store(*pages)) == [(5, False), (7, False)]


def test_a_total_ends_a_table_within_a_page(s):
    page = debits(DEBITS[:3], "Credits").line("3 items totaling $63.75", 330, gap=22)
    page.line("Debits", size=10, font="B").head(NAMES[:3]).rows(DEBITS[3:7])
    assert s.store(page.line("4 items totaling $99.00", 330)) == [(3, True), (4, True)]
    assert s.sql("sum(debit)", "s_credits")[0] == [63.75]


def test_a_balance_leads_to_a_page_without_head_and_credits(s):
    rows = entries(12, credits={1, 4})
    first = Page("Payments").head().rows(rows[:6]).below("Please turn over.")
    assert s.store(first, Page("Harbour Bank", top=740).rows(rows[6:])) == [(12, True)]
    assert s.sql("sum(debit), sum(credit)")[0] == [263.5, 45.5]


def test_a_row_that_is_left_over_casts_doubt(s):
    rows = entries(7)
    assert s.store(Page("Payments").head().rows(rows[:6]), Page().rows(rows[6:])) == [(6, False)]


def test_a_balance_tells_which_column_an_amount_is_in(s):
    """The debits stand right under the name of the credits."""
    page = Page("Payments").head(places=(50, 130, 322, 372, 480))
    assert s.store(page.rows(entries(12, credits={1, 4}), (50, 130, 368, 420, 500))) == [(12, True)]
    assert s.sql("sum(debit), sum(credit)")[0] == [263.5, 45.5]


@pytest.mark.parametrize("credit", ["", "0.00", "5,000.00"])
def test_an_opening_balance_verifies_no_count(s, credit):
    opening = ["2025-03-01", "Opening", "", credit, "5,000.00"]
    assert s.store(Page("Payments").head().rows([opening, *entries(12)])) == [(13, True)]
    verdict, answer = s.ask("How many payments are there?")
    assert verdict == "unverified" and "a row may be a record" in answer
