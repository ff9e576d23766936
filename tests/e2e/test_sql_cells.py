"""SQL has the cells as they were written, and still calculates with their values."""

import pytest
from test_sql import c, provider, server  # noqa: F401


@pytest.fixture
def tables(c):  # noqa: F811
    return c


def check(tables, table, cases):
    tables.put({"t": table})
    got = {query: tables.sql(query)["rows"] for query in cases}
    assert got == {query: [rows] if not isinstance(rows[0], list) else rows
                   for query, rows in cases.items()}


def test_times_are_as_written_and_can_be_added(tables):
    check(tables, "Who,Start,Stop,Rate\nAda,9:30,17:00,10\nBo,08:00,12:15,20\nCy,13:05,14:05,30", {
        "SELECT * FROM t ORDER BY start LIMIT 1": ["Bo", "08:00", "12:15", 20],
        "SELECT who FROM t WHERE start = '9:30'": ["Ada"],
        "SELECT start FROM t WHERE start IN ('09:30')": ["9:30"],
        "SELECT count(*) FROM t WHERE start BETWEEN '08:30' AND '13:00'": [1],
        "SELECT min(start) AS first, max(start) FROM t": ["08:00", "13:05"],
        "SELECT substr(start, 1, 2), sum(rate) FROM t WHERE start LIKE '1%'": ["13", 30],
        "SELECT sum((stop - start) * rate) FROM t WHERE start < '10:00'": [160],
        "SELECT sum(stop) FROM t WHERE who <> 'Cy'": [29.25],
        "SELECT who FROM t WHERE start > 13": ["Cy"],
        "SELECT who FROM t GROUP BY 1 HAVING max(stop) > 15": ["Ada"],
        "SELECT h * 2 FROM (SELECT start AS h FROM t WHERE who = 'Ada')": [19],
        "SELECT start AS h FROM t WHERE h * 2 = 19": [9.5],
        "WITH u(a, b, c, d) AS (SELECT * FROM t) SELECT b * 2 FROM u WHERE a = 'Ada'": [19]})
    assert not tables.sql("SELECT start FROM t WHERE start < '09:00'")["warnings"]


def test_durations_dates_and_truths_are_found_as_written(tables):
    check(tables, "Job,Spent,Begun,Due,Done,Fee\nA,36:30,2025-01-13 09:30,03/04/2025,TRUE,£4\n"
                  "B,1:15,2025-01-14 10:00,05/06/2025,FALSE,£5", {
        "SELECT spent, begun, due, done, fee FROM t WHERE job = 'A'": [
            36.5, "2025-01-13T09:30:00", "03/04/2025", 1, 4],
        "SELECT spent FROM t WHERE spent = '36:30'": [36.5],
        "SELECT job FROM t WHERE begun = '2025-01-14 10:00' AND done = 'FALSE'": ["B"],
        "SELECT fee FROM t WHERE fee = '5.0'": [5],
        "SELECT job FROM t WHERE fee = '£5'": ["B"],
        "SELECT job FROM t WHERE due = '03/04/2025'": ["A"],
        "SELECT job FROM t WHERE due = '2025-04-03'": ["A"],
        "SELECT strftime('%m', due) FROM t WHERE due > '2025-05'": ["06"]})


def test_a_column_in_a_calculation_is_still_found_as_written(tables):
    check(tables, "Who,Start,Stop,Done,Mass,Due\nAda,09:30,17:00,TRUE,2 kg,03/04/2025\n"
                  "Bo,8:00,12:15,FALSE,3 kg,05/06/2025\nCy,09:05,9:35,TRUE,5 g,01/02/2025", {
        "SELECT sum(done) FROM t WHERE done = 'TRUE'": [2],
        "SELECT sum(done) FROM t WHERE t.\"done\" IN ('FALSE')": [0],
        "SELECT who FROM t WHERE start LIKE '09%' AND stop - start > 1": ["Ada"],
        "SELECT substr(start, 1, 2), stop - start FROM t WHERE start = '9:30'": ["09", 7.5],
        "SELECT sum(mass) FROM t WHERE mass LIKE '% kg'": [5],
        "SELECT strftime('%m', max(due)) FROM t WHERE due = '03/04/2025'": ["04"]})
    assert not tables.sql("SELECT sum(done) FROM t WHERE done = 'TRUE'")["warnings"]
    for query in ("SELECT sum(start) FROM (SELECT start FROM t) WHERE start LIKE '09%'",
                  "SELECT sum(h) FROM (SELECT start AS h FROM t) WHERE h LIKE '09%'",
                  "SELECT sum(a.start) FROM t a JOIN t b ON a.start = b.stop"):
        assert "start__text has the cells" in str(tables.sql(query)["warnings"]), query


def test_a_text_among_numbers_is_not_lost(tables):
    check(tables, "Flat,Room,Rent\n1A,101,500\n1B,Lobby,640\n2A,007,ask Ada\n2B,104,820\n"
                  "3B,105,9", {
        "SELECT flat, rent FROM t WHERE flat >= '2B' ORDER BY flat": [["2B", 820], ["3B", 9]],
        "SELECT flat FROM t WHERE room = 'Lobby' OR rent = 'ask Ada'": [["1B"], ["2A"]],
        "SELECT * FROM t WHERE flat = '2A'": ["2A", "007", "ask Ada"],
        "SELECT count(*) FROM t a JOIN t b ON a.rent = b.rent": [5],
        "SELECT sum(rent), max(rent), count(rent) FROM t": [1969, 820, 4],
        "SELECT flat FROM t ORDER BY rent DESC LIMIT 1": ["2B"],
        "SELECT flat, rent FROM t ORDER BY 2 DESC LIMIT 1": ["2B", 820],
        "SELECT count(*) FROM t WHERE rent > 600": [2]})
    assert "820" in tables.ask("What is the rent of flat 2B?")[1]


def test_unlike_units_are_not_added(tables):
    check(tables, "Item,Kind,Mass,Fee,Currency\nRye,bulk,2 kg,100,EUR\nOat,bulk,3 kg,30,EUR\n"
                  "Salt,spice,2 g,2500,JPY", {
        "SELECT item, mass FROM t WHERE mass = '2 g'": ["Salt", "2 g"],
        "SELECT kind, sum(mass), sum(t.fee) FROM t GROUP BY 1": [
            ["bulk", 5, 130], ["spice", 0.002, 2500]],
        "SELECT sum(CASE mass__unit WHEN 'g' THEN mass / 1000.0 ELSE mass END) FROM t": [5.002],
        "SELECT sum(fee * iif(currency = 'JPY', 0.01, 1)) FROM t": [155]})
    assert tables.sql("SELECT sum(mass) FROM t WHERE kind = 'bulk'")["columns"] == ["sum(mass)"]
    assert tables.one("SELECT sum(mass) FROM t") == 5.002
    for what in "sum(fee)", 'round(avg(t."fee"))', "median(fee)", "sum(2 * fee) OVER ()":
        assert "different units" in tables.refusal(f"SELECT {what} FROM t"), what


def test_a_bare_number_is_not_added_to_a_scaled_one(tables):
    tables.put({"t": "Firm,Sales\nElm,1.2M\nFir,500\nOak,3.5M"})
    assert "different units" in tables.refusal("SELECT sum(sales) FROM t")
    assert tables.ask("What is the total sales?")[0] != "verified"


def test_blank_cells_stay_blank(tables):
    check(tables, "Project,Task,Hours\nBridge,Plan,11\n,Build,22\nSchool,Plan,40\n,Test,5", {
        "SELECT sum(hours) FROM t WHERE project = 'Bridge'": [11],
        "SELECT sum(hours) FROM t WHERE project__filled = 'Bridge'": [33],
        "SELECT _text FROM t WHERE project IS NULL LIMIT 1": ["Task: Build | Hours: 22"]})
    verdict, answer = tables.ask("What are the total hours for Bridge?")
    assert verdict == "unverified" and "= 33" in answer and "empty cells below" in answer


def test_a_month_that_is_filled_down_is_not_verified(tables):
    tables.put({"t": "Month,Task,Hours\nMay,Plan,11\n,Build,22\nJune,Plan,40\n,Test,5"})
    verdict, answer = tables.ask("What are the total hours in May?")
    assert verdict == "unverified" and "= 33" in answer and "empty cells below" in answer


def test_case_is_folded_in_all_scripts(tables):
    check(tables, "City,Fee\nZÜRICH,1\nZürich,2\nZurich,4\nМосква,8\nΟΔΟΣ,16", {
        f"SELECT sum(fee) FROM t WHERE {where}": [total] for where, total in (
            ("lower(city) = 'zürich'", 3), ("upper(city) = 'МОСКВА'", 8), ("city LIKE 'м_СК%'", 8),
            ("city = 'zürich' COLLATE NOCASE", 3), ("city = 'οδος' COLLATE NOCASE", 16),
            ("city LIKE 'οδος' ESCAPE 'X'", 16), ("lower(NULL) IS NULL AND upper(5) = '5'", 31))})


def test_a_table_over_the_limits_is_told_when_it_is_stored(tables, tmp_path):
    (tmp_path / "wide.csv").write_text("".join(f"c{i}," for i in range(255)) + "\n" + "1," * 255)
    assert "too large for SQL" in tables.cli("ingest", "wide.csv", cwd=tmp_path).stderr
    assert "too large" in tables.refusal("SELECT * FROM wide")
    page = {"id": "page", "type": "html", "text": "<table>" + ("<tr>" + "<td>1" * 255) * 2}
    assert "too large for SQL" in str(tables.ok("PUT", "/documents", {"documents": [page]}))
