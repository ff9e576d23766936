"""The tables of a collection: their list, SQL on them, and answers from several files."""

import json
import os
import re
import subprocess

import pytest
from provider import Provider
from shoald import BIN, Shoald, until
from test_access import OPERATOR, token

FEES = "Boat,Fee\nTern,10.10\nPike,20.20\n"
FOREVER = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "


def sales(count):
    return "Sale,Shop,Amount\n" + "".join(f"S{i},Shop {i % 7},{i % 97}\n" for i in range(count))


def export(month):
    return "Date,Customer,Amount\n" + "".join(
        f"2025-0{month}-{day},Birch Cafe,{10 * month + 1}\n" for day in (13, 17, 21))


def markdown(csv):
    head, *rows = (f"| {line.replace(',', ' | ')} |\n" for line in csv.splitlines())
    return head + re.sub(r"[^|\n]", "-", head) + "".join(rows)


def only(key, **condition):
    return {"must": [{"key": key, **condition}]}


class Tables:
    def __init__(self, server, name, headers=OPERATOR):
        self.server, self.name, self.headers = server, name, headers

    def ok(self, method, rest, body=None, prefix="/v1"):
        return self.server.ok(method, f"{prefix}/collections/{self.name}{rest}", body,
                              headers=self.headers)

    def points(self, rest, **body):
        return self.ok("POST", f"/points/{rest}?wait=true", body, prefix="")

    def put(self, files, **more):
        """Each is a table in CSV, or Markdown that begins with a heading."""
        self.ok("PUT", "/documents", {**more, "documents": [
            {"id": name, "type": "md", "text": text if text[0] == "#" else markdown(text)}
            for name, text in files.items()]})

    def put_parts(self, name, *texts):
        for part, text in enumerate(texts):
            self.ok("PUT", "/documents", {"documents": [
                {"id": name, "type": "md", "text": text, "part": part, "hash": str(len(texts)),
                 "last": part == len(texts) - 1}]})

    def listed(self, **more):
        return {table["name"]: table for table in self.ok("POST", "/tables", more)["tables"]}

    def sql(self, query, **more):
        return self.ok("POST", "/sql", {"query": query, **more})

    def one(self, query, **more):
        [[value]] = self.sql(query, **more)["rows"]
        return value

    def refusal(self, query, options="", **more):
        status, reply = self.server.call("POST", f"/v1/collections/{self.name}/sql{options}",
                                         {"query": query, **more}, headers=self.headers)
        assert status != 200, reply
        return json.dumps(reply)

    def ask(self, question):
        answer = self.ok("POST", "/ask", {"question": question, "effort": "quick"})
        return answer["verdict"], answer["answer"]

    def cli(self, command, *words, cwd=None):
        return subprocess.run(
            [BIN / "shoal", "--url", f"http://{self.server.http}", "--api-key",
             OPERATOR["api-key"], command, self.name, *words],
            cwd=cwd, check=True, capture_output=True, text=True)

    def chunks_read(self):
        metrics = str(self.server.ok("GET", "/metrics", headers=OPERATOR))
        return int(re.search(r"shoal_table_chunks_read_total (\d+)", metrics)[1])


@pytest.fixture(scope="module")
def provider():
    with Provider() as running:
        yield running


@pytest.fixture(scope="module")
def server(tmp_path_factory, provider):
    with Shoald(tmp_path_factory.mktemp("sql") / "data", args=[
            "--api-key", OPERATOR["api-key"],
            "--provider", f"{provider.url},generator=big-chat,embedder=word-embed"]) as running:
        until(lambda: running.ok("GET", "/v1/status", headers=OPERATOR)["providers"][0]["up"],
              [running])
        yield running


@pytest.fixture
def c(server, request):
    tables = Tables(server, re.sub(r"\W", "_", request.node.name)[:60])
    tables.ok("PUT", "", {"embedder": "word-embed"})
    return tables


def test_the_list_has_names_types_and_sources(c):
    c.put({"books/2025 Aufträge.md": "# Open\n\n" + markdown(
        "Order,Due date,Net amount,Net amount\nA1,4 March 2025,$5.50,1\nA2,5 March 2025,$7,2"),
        "prose.md": "# Notes\n\nNo table.", "a/fees.md": FEES, "b/fees.md": FEES})
    listed = c.listed()
    assert list(listed) == ["_2025_auftrage", "b_fees", "fees"]
    assert c.one("SELECT DISTINCT _document FROM a_fees") == "a/fees.md"
    table = listed["_2025_auftrage"]
    assert [(x["name"], x["type"], x.get("unit"), x["examples"][0]) for x in table["columns"]] == [
        ("order_", "text", None, "A1"), ("due_date", "date", None, "2025-03-04"),
        ("net_amount", "number", "$", "5.5"), ("net_amount_2", "number", None, "1")]
    assert table["sources"] == [{"table": "_2025_auftrage", "document": "books/2025 Aufträge.md",
                                 "sheet": "Open", "line": 5, "rows": 2}]
    assert c.sql("SELECT *, _sheet, _line FROM _2025_auftrage WHERE due_date > '2025-03-04'")[
        "rows"] == [["A2", "2025-03-05", 7, 2, "Open", 6]]
    assert c.ok("POST", "/tables", {"limit": 2})["next_offset"] == "fees"
    assert list(c.listed(offset="fees")) == ["fees"]


def test_money_adds_exactly_and_without_totals(c):
    c.put({"fees": FEES + "Total,30.30\n"})
    result = c.sql("SELECT sum(fee), sum(fee) = 30.3 FROM fees")
    assert result["rows"] == [[30.3, 1]] and "total rows (1) are left out" in result["warnings"][0]
    assert c.one("SELECT boat FROM fees WHERE _total") == "Total"


def test_unread_cells_and_unlike_units_are_told(c):
    c.put({"fees": "Boat,Fee\nTern,$1\nPike,€2\nSwan,$4\nOtter,ask Ada\nGull,$8\n"})
    assert "different units" in c.refusal("SELECT sum(fee) FROM fees")
    [unread] = c.sql("SELECT sum(fee) FROM fees GROUP BY fee__unit")["warnings"]
    assert '(1), such as "ask Ada"' in unread
    assert c.one("SELECT fee__text FROM fees WHERE fee IS NULL") == "ask Ada"
    assert c.one("SELECT sum(fee) FROM fees WHERE fee__unit = '$'") == 13
    assert c.sql("SELECT boat FROM fees")["warnings"] == []


def check_sum(c, table, column, total):
    """The total is a number, or "refused", or "doubted" where the units may be departments."""
    query = f"SELECT sum({column}) FROM {table}"
    verdict, answer = c.ask(f"What is the total {column}?")
    if total == "refused":
        assert "different units" in c.refusal(query)
        assert verdict != "verified" and "Sum of" not in answer, answer
    elif total == "doubted":
        assert "different units" in c.sql(query)["warnings"][0]
        assert verdict != "verified" and "different units" in answer, answer
    else:
        assert c.one(query) == total and "different units" not in str(c.sql(query)["warnings"])
        assert verdict == "verified" and f"= {total}" in answer, answer


@pytest.mark.parametrize("head, units, total", [
    ("Cable,Length,Unit", "m mm m cm", 174.6), ("Cable,Length,Kind", "kg g kg lb", "refused"),
    ("Cable,Length,UoM", "roll box roll box", "doubted"),
    ("Cable,Length,Einheit", "KG T KG G", "refused"),
    ("Cable,Length,Unit", "m m m m", 9225), ("Cable,Length,Size", "S M L M", 9225),
    ("Cable,Length,Unit", "1A 2B 3A 4C", 9225), ("Cable,Length,Land", "CA MA GA CA", 9225)])
def test_a_column_of_units(c, head, units, total):
    rows = zip(("Red,120", "Blue,9000", "Green,45", "Black,60"), units.split())
    c.put({"cables": head + "\n" + "".join(f"{row},{unit}\n" for row, unit in rows)})
    check_sum(c, "cables", "length", total)
    last = head.split(",")[-1]
    assert not c.sql(f'SELECT sum(length) FROM cables GROUP BY "{last}"')["warnings"]


@pytest.mark.parametrize("head, row, units, column, total", [
    ("Employee,Salary,Team", "{0},{1},{2}", "Sales Finance Sales", "salary", 2700),
    ("Worker,Salary,Unit", "{0},{1},{2}", "Month Year Year", "salary", "refused"),
    ("Worker,Salary,Unit", "{0},{1},{2}", "month year year", "salary", "refused"),
    ("Item,Quantity,Unit", "{0},{1},{2}", "Bags Pallets Boxes", "quantity", "doubted"),
    ("Item,Weight,Note,Unit", "{0},{1},dry,{2}", "kilograms grams grams", "weight", 901.8),
    ("Item,UoM,Quantity", "{0},{2},{1}", "bags pallets boxes", "quantity", "doubted")])
def test_units_in_words(c, head, row, units, column, total):
    rows = map(row.format, ("Ann", "Bob", "Cy"), (900, 1100, 700), units.split())
    c.put({"list": "\n".join([head, *rows]) + "\n"})
    check_sum(c, "list", column, total)


CABLES = "Cable,Length,Unit,Cores\nAlpha,2,km,3\nBeta,500,m,5\nGamma,30,m,2\n"
PACKED = CABLES.replace(",km", ",drum").replace(",m", ",roll")


def test_a_comparison_across_units_converts_or_is_not_verified(c):
    c.put({"a": CABLES})
    verdict, answer = c.ask("Which cables have a length over 100 m?")
    assert verdict == "verified" and "Alpha" in answer and "Beta" in answer, answer
    assert "Gamma" not in answer and c.ask("How many have a length over 100?")[0] != "verified"
    assert c.ask("Which cables have more than 2 cores?")[0] == "verified"
    c.put({"a": PACKED})
    verdict, answer = c.ask("How many have a length over 100?")
    assert verdict != "verified" and "different units" in answer, answer


def test_sql_warns_unless_unknown_units_are_kept_apart(c):
    c.put({"a": PACKED})
    for query, warns in {
        "unit, sum(length) from a group by 1": False,
        "round(sum(length), 1), a.unit from a group by 2": False,
        "unit as u, sum(length) from a group by u": False,
        "cores, unit, sum(length) from a group by 1": True,
        "sum(length) from a where unit = 'roll' and (cores = 2 or cores = 5)": False,
        "sum(length) from a where unit='roll' or unit='drum'": True,
        "sum(length) from a where (unit = 'roll') or cores = 3": True,
        "sum(length) from a where not unit = 'box'": True,
        "sum(length * case when unit = 'drum' then 1000 else 1 end) from a": False,
    }.items():
        assert ("different units" in str(c.sql("select " + query)["warnings"])) == warns, query


def test_lookups_and_joins_compare_as_sqlite_does(c):
    c.put({"fees": FEES, "boats": "Boat,Seats\nPike,2\nTern,6\nSwan,6\n"})
    assert c.one("SELECT sum(fee) FROM fees JOIN boats USING (boat) WHERE seats = '6'") == 10.1
    for where, count in (("boat = 'pike' COLLATE NOCASE", 1), ("seats IN (2.0, 6)", 3),
                         ("boat = 'Pike' OR seats = 6", 3), ("boat LIKE '%N'", 2),
                         ("replace(boat, 'P', 'B') = 'Bike'", 1)):
        assert c.one(f"SELECT count(*) FROM boats WHERE {where}") == count, where


def test_monthly_files_are_one_table_and_a_copy_counts_once(c):
    c.put({"export-1.md": export(1)})
    assert c.one("SELECT sum(amount) FROM export") == 33
    c.put({**{f"export-{m}.md": export(m) for m in range(2, 8)},
           "export-3 (1).md": export(3), "Copy of export-4.md": export(4)})
    listed = c.listed()
    assert (listed["export"]["rows"], listed["export_3_1"]["copy_of"]) == (21, "export_3")
    assert c.sql("SELECT sum(amount), count(DISTINCT _document) AS n FROM export") == {
        "columns": ["sum(amount)", "n"], "rows": [[861, 7]], "truncated": False, "warnings": []}
    assert c.one("SELECT sum(amount) FROM export_2") == 63
    for question, total in ("in 2025", 861), ("in April 2025", 123), ("in export-2", 63):
        verdict, answer = c.ask(f"What is the total amount {question}?")
        assert verdict == "verified" and f" {total} " in answer, answer


@pytest.mark.parametrize("name", ["export-3 v2", "export-3"])
def test_a_month_that_is_not_united_is_told(c, name):
    third = export(3) if "v2" in name else export(3).replace("Amount", "Net")
    c.put({"export-1": export(1), "export-2": export(2), name: third})
    assert "does not include export_3" in c.sql("SELECT count(*) FROM export")["warnings"][0]
    assert c.ask("What is the total amount in 2025?")[0] != "verified"


def test_editions_are_not_added_in_an_answer(c):
    later = export(1) + "2025-02-02,Mill Bakery,100\n"
    c.put({"ledger-2025-01-31.md": export(1), "ledger-2025-02-28.md": later,
           "fees v1.md": FEES, "fees v2.md": FEES + "Swan,1\n"})
    assert {name: t.get("may_overlap") for name, t in c.listed().items()} == {
        "fees_v1": None, "fees_v2": None, "ledger": True}
    assert "may repeat" in c.sql("SELECT count(*) FROM ledger")["warnings"][0]
    verdict, answer = c.ask("What is the total amount?")
    assert verdict != "verified" and "166" not in answer


def test_months_without_dates_are_chosen_by_name_and_added_with_a_doubt(c):
    c.put({"fees.md": "".join(f"# {month}\n\n" + markdown(f"Boat,Fee\nTern,{n}\nPike,100") + "\n"
                              for n, month in enumerate(("January", "February", "March"), 1))})
    assert c.one("SELECT sum(fee) FROM fees WHERE _sheet <> 'March'") == 203
    verdict, answer = c.ask("What is the total fee in February?")
    assert verdict == "verified" and " 102 " in answer, answer
    verdict, answer = c.ask("What is the total fee?")
    assert verdict == "unverified" and " 306 " in answer and "may repeat" in answer, answer


def test_only_one_select_is_run(c, tmp_path):
    c.put({"fees": FEES})
    for query in ("DELETE FROM fees", "CREATE TABLE t(x)", "PRAGMA temp_store = FILE", "BEGIN",
                  f"ATTACH '{tmp_path}/a' AS a", f"VACUUM INTO '{tmp_path}/b'", "-- nothing", "",
                  f"SELECT load_extension('{tmp_path}/c')", "SELECT fts3_tokenizer('simple')",
                  "SELECT * FROM pragma_database_list", "SELECT * FROM sqlite_stmt",
                  "SELECT 1; SELECT 2", "EXPLAIN SELECT 1"):
        assert "query: " in c.refusal(query), query
    assert not list(tmp_path.iterdir())
    assert "fees has boat fee" in c.refusal('SELECT "price" FROM fees')
    assert c.one("select count(*) from FEES; -- all") == 2


def test_a_query_over_a_bound_is_refused(c):
    assert "was stopped" in c.refusal(FOREVER + "SELECT count(*) FROM n", "?timeout=1")
    assert "MiB of memory" in c.refusal(FOREVER + "SELECT zeroblob(200000 + i) FROM n ORDER BY -i")
    assert "result has more" in c.refusal(FOREVER + "SELECT hex(zeroblob(100000)) FROM n")
    assert "a value" in c.refusal("SELECT zeroblob(1000000)")
    assert "too long" in c.refusal("SELECT trim(hex(zeroblob(9000)), hex(zeroblob(9000)))")
    assert "precision" in c.refusal("SELECT printf('%.*c', 2000000, 'x')")
    assert c.one("SELECT printf('%.2f %s', 1.5, 'EUR')") == "1.50 EUR"
    result = c.sql(FOREVER + "SELECT i FROM n", limit=2)
    assert (result["rows"], result["truncated"]) == ([[1], [2]], True)


def test_a_second_query_parses_nothing(c, tmp_path):
    count = 100000
    (tmp_path / "sales.csv").write_text(sales(count))
    c.cli("ingest", "sales.csv", cwd=tmp_path)
    assert c.ok("GET", "/documents/sales.csv")["next_offset"] == 1  # It has several parts.
    before = c.chunks_read()
    assert c.listed()["sales"]["rows"] == count
    total = sum(i % 97 for i in range(count))
    assert c.sql("SELECT sum(amount), max(_line) FROM sales")["rows"] == [[total, count + 1]]
    read = c.chunks_read()
    assert c.one("SELECT count(*) FROM sales a JOIN sales b USING (sale)") == count
    assert c.one("SELECT count(*) FROM sales", filter=only("chunk", range={"gte": 0})) == count
    assert f"{total:,}" in c.ask("What is the total amount?")[1]
    assert before < read == c.chunks_read()


def test_the_cache_follows_every_change(c):
    count = "SELECT count(*) FROM sales"
    second = only("chunk", match={"value": 1})
    c.put({"sales": sales(90)})
    assert c.one(count) == 90
    snapshot = c.ok("POST", "/snapshots", prefix="")["name"]
    c.put({"sales": sales(80)})
    assert c.one(count) == 80

    c.points("payload", payload={"hidden": True}, filter=second)
    shown = c.sql(count, filter={"must_not": [{"key": "hidden", "match": {"value": True}}]})
    assert shown["rows"] < [[c.one(count)]] == [[80]] and "could be read" in shown["warnings"][0]
    [point] = c.ok("POST", "/points/scroll", {"filter": second}, prefix="")["points"]
    c.points("payload", payload={"text": point["payload"]["text"].replace("Shop 3", "Shop X")},
             filter=second)
    assert c.one(count + " WHERE shop = 'Shop X'") > 0
    c.points("delete", filter=second)
    assert c.sql(count) == shown

    c.ok("PUT", "/snapshots/recover?wait=true", prefix="",
         body={"location": f"file://{c.server.data}/snapshots/{c.name}/{snapshot}"})
    assert c.one(count) == 90
    c.ok("POST", "/documents/erase", {"documents": ["sales"]})
    assert "no such table" in c.refusal(count) and not c.listed()


def test_callers_have_only_their_own_tables(c, server):
    keys = [token({"access": [{"collection": c.name, "access": "rw", "payload": {"user": 1}}]})]
    for tenant in "ada", "bo":
        server.ok("PUT", f"/v1/tenants/{tenant}", {}, headers=OPERATOR)
        keys.append(server.ok("POST", f"/v1/tenants/{tenant}/keys", {}, headers=OPERATOR)["key"])
    callers = [Tables(server, c.name, {"api-key": key}) for key in keys]
    for month, caller in enumerate(callers, 1):
        assert "no such table" in caller.refusal("SELECT * FROM export")
        caller.put({"export": export(month)})
    assert [(t.get("tenant"), t["rows"]) for t in c.listed().values()] == [
        (None, 3), ("ada", 3), ("bo", 3)]
    assert [c.one(f"SELECT max(amount) FROM {name}") for name in c.listed()] == [11, 21, 31]
    assert [x.one("SELECT max(amount) FROM export") for x in callers] == [11, 21, 31]
    assert c.cli("sql", "SELECT max(amount) m FROM export", "--tenant", "bo").stdout == "m\n31\n"


def test_an_index_finds_the_documents_with_tables(c):
    marked = only("text_digest", match={"value": "tables"})
    c.put({"fees": FEES, "note": "# Note\n\nNo table."})
    c.put_parts("prose", "It begins.", "It ends.")
    c.put_parts("late", "It begins.")
    c.put_parts("late", "It begins.", markdown(FEES), "It ends.")
    c.ok("PATCH", "", {"strict_mode_config": {
        "enabled": True, "unindexed_filtering_retrieve": False}}, prefix="")
    heads = c.ok("POST", "/points/scroll", {"filter": marked}, prefix="")["points"]
    assert sorted(x["payload"]["document"] for x in heads) == list(c.listed()) == ["fees", "late"]
    assert c.sql("SELECT * FROM late")["warnings"] == []
    c.points("payload/delete", keys=["text_digest"], filter=marked)  # No other head is read.
    assert not c.listed() and "has stored (2)" in c.sql("SELECT 1")["warnings"][0]


def test_a_part_that_an_earlier_gateway_has_stored_is_missed_aloud(c):
    c.put_parts("export", markdown(export(1)), markdown(export(2)))
    assert c.one("SELECT count(*) FROM export") == 6
    c.points("payload/delete", keys=["blocks", "tables"], filter=only("chunk", range={"gt": 0}))
    assert "only 3 rows" in c.sql("SELECT count(*) FROM export")["warnings"][0]


@pytest.mark.parametrize("by", ["key", "request"])
def test_the_list_shows_nothing_that_a_filter_hides(c, server, by):
    key = token({"access": [{"collection": c.name, "access": "rw", "payload": {"user": 1}}]})
    user = Tables(server, c.name, {"api-key": key})
    user.put({"book": f"# Book\n\nRead on.\n\n## Sales\n\n{markdown(sales(300))}\n"
                      f"## Secret\n\n{markdown(FEES)}", "a-1": export(1), "a-2": export(2),
              "a-3": export(3).replace("Birch", "Secret"), "secret": FEES})
    assert list(user.listed()) == ["a", "book_sales", "book_secret", "secret"]
    c.points("payload", payload={"user": 2}, filter={"should": [
        only("document", match={"any": ["a-3", "secret"]}), only("text", match={"text": "Tern"}),
        only("chunk", range={"gte": 1, "lte": 4})]})
    caller, more = (user, {}) if by == "key" else (c, {"filter": only("user", match={"value": 1})})
    page = caller.ok("POST", "/tables", {"limit": 2, **more})
    assert not re.search("(?i)secret|tern|a.3", json.dumps(page)), page
    united, cut = page["tables"]
    rows = caller.sql("SELECT sale, _line FROM book_sales", limit=300, **more)["rows"]
    assert (united["rows"], united["source_count"]) == (6, 2) and cut["rows"] == len(rows) < 300
    assert [cut["columns"][0]["examples"][0], cut["sources"][0]["line"]] == rows[0]


def test_shard_keys_keep_their_tables_apart(server):
    c = Tables(server, "keyed")
    c.ok("PUT", "", {"embedder": "word-embed", "sharding_method": "custom"})
    for month, key in enumerate(("north", "south"), 1):
        c.ok("PUT", "/shards", {"shard_key": key}, prefix="")
        c.put({"export": export(month)}, shard_key=key)
    assert [c.one(f"SELECT max(amount) FROM {name}") for name in c.listed()] == [11, 21]
    assert c.one("SELECT sum(amount) FROM export", shard_key="south") == 63


def test_strict_mode_holds(c):
    c.ok("PATCH", "", {"strict_mode_config": {
        "enabled": True, "max_query_limit": 5, "unindexed_filtering_retrieve": False}}, prefix="")
    assert "imit" in c.refusal("SELECT 1", limit=6)
    assert "ndex" in c.refusal("SELECT 1", limit=5, filter=only("a", match={"value": 1}))


def test_a_document_without_blocks_answers_and_the_list_says_that_it_lacks_it(c):
    c.put({"sales": sales(900)})
    c.points("payload/delete", keys=["blocks", "tables", "text_digest"], filter={})
    page = c.ok("POST", "/tables")
    assert not page["tables"] and "earlier release has stored (1)" in page["warnings"][0]
    verdict, answer = c.ask("What is the total amount?")
    assert verdict == "verified" and f"{sum(i % 97 for i in range(900)):,}" in answer, answer


@pytest.mark.parametrize("wanted", ["conflicting", "unverified"])
def test_an_unlisted_month_leaves_a_doubt(c, wanted):
    second = export(2) if wanted == "conflicting" else FEES  # The question misses the fees.
    c.put({"export-1": export(1), "export-2": second, "export-3": export(3)})
    c.points("payload/delete", keys=["blocks", "tables", "text_digest"],
             filter=only("document", match={"value": "export-2"}))
    verdict, answer = c.ask("What is the total amount in 2025?")
    assert verdict == wanted and "may have more" in answer, answer


@pytest.mark.parametrize("question", ["What is the total spend for SPRING?",
                                      "Which coupon has the highest total spend?",
                                      "What is the coupon of Bob?"])
def test_a_name_that_is_filled_down_is_a_guess(c, question):
    c.put({"coupons.md": "Coupon,Buyer,Spend\nSPRING,Ann,11\n,Bob,23\nVIP,Ed,53\n,Flo,67\n"})
    verdict, answer = c.ask(question)
    assert verdict != "verified" and "empty cells below" in answer
    assert c.ask("What is the total spend?")[0] == "verified"
    assert "value above" in c.sql("SELECT coupon FROM coupons")["warnings"][0]


def test_a_merged_amount_counts_once(c):
    c.ok("PUT", "/documents", {"documents": [{"id": "loads", "type": "html", "text": (
        "<table><tr><th>Article<th>Freight<tr><td>Desk<td rowspan=2>90<tr><td>Lamp"
        "<tr><td>Rug<td>25</table>")}]})
    reply = c.sql("SELECT sum(freight) FROM loads")
    assert reply["rows"] == [[115]] and "merged" in reply["warnings"][0]
    verdict, answer = c.ask("What is the total freight?")
    assert verdict != "verified" and "115" in answer and "merged" in answer
    assert "90" in c.ask("What is the freight of the lamp?")[1]


def test_codes_stay_as_written_and_a_sum_names_what_is_no_number(c):
    c.put({"apps.md": "App,Version,Phone\nTern,1.10,+4917012345\nPike,1.1,+15551234567\n"})
    assert c.one("SELECT phone FROM apps WHERE version = '1.1'") == "+15551234567"
    assert "Tern" in c.refusal("SELECT sum(app) FROM apps")


def test_the_command_line_prints_tables_and_warnings(c):
    c.put({"fees.md": FEES + "Total,30.30\n"})
    assert [line.split() for line in c.cli("tables").stdout.splitlines()] == [
        ["fees:", "2", "rows", "from", "fees.md"], ["boat", "text", "Tern", "Pike"],
        ["fee", "number", "10.1", "20.2"]]
    done = c.cli("sql", "SELECT * FROM fees", "--limit", "1")
    assert done.stdout.split() == ["boat", "fee", "Tern", "10.1"]
    assert "total rows" in done.stderr and "more rows" in done.stderr
    wide = [str(n) for n in range(20)]
    assert c.cli("sql", f"SELECT {', '.join(wide)}").stdout.split() == wide * 2


def test_a_folder_is_queried_as_it_is_now(provider, tmp_path):
    (tmp_path / "books").mkdir()
    env = {"HOME": str(tmp_path), "PATH": os.environ["PATH"], "SHOALD_MODELS": "off",
           "SHOALD_PROVIDER": f"{provider.url},embedder=word-embed", "SHOALD_EXIT_AFTER": "1ms"}
    for month, total in (1, "33"), (2, "96"):
        (tmp_path / f"books/export-{month}.csv").write_text(export(month))
        printed = subprocess.check_output(
            [BIN / "shoal", "sql", tmp_path / "books", "SELECT sum(amount) FROM export"],
            env=env, text=True)
        assert printed.split()[1:] == [total]
