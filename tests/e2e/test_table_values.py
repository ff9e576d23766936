"""Tables compute on true values, or refuse: scales, units, time zones, centuries and names."""

import time
import zipfile

import pytest
from test_sql import FEES, c, export, provider, server  # noqa: F401
from test_sql_cells import check, tables  # noqa: F401


def column(cells, name="Size"):
    return f"Item,{name}\n" + "".join(f"i{n},{cell}\n" for n, cell in enumerate(cells.split(";")))


def refused(tables, *queries):  # noqa: F811
    for query in queries:
        assert "different units" in tables.refusal(query), query


def verified(tables, question):  # noqa: F811
    verdict, answer = tables.ask(question)
    assert verdict == "verified", answer
    return answer


def test_cells_have_their_true_values(tables):  # noqa: F811
    cases = {
        ("$900K;$1.2M;$500;$1.1 bn", "Sales"): [900000, 1200000, 500, 1100000000],
        ("900K;12M;3B;500", "Views"): [900000, 12000000, 3000000000, 500],
        ("900K USD;1.2 Mio. USD", "Sales"): [900000, 1200000],
        ("10k;2.5k", "Views"): [10000, 2500],
        ("(£1.5m);£2 million;5k£", "Profit"): [-1500000, 2000000, 5000],
        ("2 kg;500 g;1 lb;0", "Mass"): [2, 0.5, 0.45359237, 0],
        ("500 g;1.1 kg;2 KG", "Mass"): [500, 1100, 2000],
        ("500 g;2;3", "Mass (kg)"): [0.5, 2, 3],
        ("2 m;50 cm;12 in", "Size"): [2, 0.5, 0.3048],
        ("17.8 MB;1.2 GB;1 MiB", "Size"): [17.8, 1200, 1.048576],
        ("30m;2h;90s", "Wait"): [30, 120, 1.5],
        ("2700K;4000K", "Light"): [2700, 4000],
        ("12;7.5", "Sales ($M)"): [12, 7.5],
        ("12;$900K;$1.1bn", "Sales ($M)"): [12, 0.9, 1100],
        ("900K;12;5M", "Sales ($M)"): [0.9, 12, 5],
        ("2;50 cm", "Depth (m)"): [2, 0.5],
        ("950;1.2K;15K", "Views"): [950, 1200, 15000],
        ("4.0K;12M;1.5G", "Size"): [4000, 12000000, 1500000000],
        ("2 mg;500 mcg", "Dose"): [2, 0.5],
        ("~~80~~ 60;5;~~7~~", "Price"): [60, 5, None],
    }
    tables.put({f"t_{chr(97 + n)}": column(*case) for n, case in enumerate(cases)})
    listed = tables.listed()
    for n, (case, values) in enumerate(cases.items()):
        name = f"t_{chr(97 + n)}"
        rows = tables.sql(f"SELECT {listed[name]['columns'][1]['name']} + 0 FROM {name}")["rows"]
        assert [value for [value] in rows] == values, case


def test_scales_are_ranked_and_added(tables):  # noqa: F811
    check(tables, "Firm,Sales\nElm,$900K\nFir,$1.2M\nOak,$500", {
        "SELECT firm FROM t ORDER BY sales DESC LIMIT 1": ["Fir"],
        "SELECT sum(sales), max(sales), sales__unit FROM t": [2100500, 1200000, "$"],
        "SELECT firm FROM t WHERE sales > '$1M'": ["Fir"],
        "SELECT sales FROM t WHERE sales = '$1.2M'": ["$1.2M"]})
    assert not tables.sql("SELECT sum(sales) FROM t")["warnings"]
    assert "Fir" in verified(tables, "Which firm has the highest sales?")
    assert "= $2,100,500" in verified(tables, "What is the total sales?")
    for amount in "$1M", "1 million", "950K", "1,000,000":
        assert ": 1 (Fir)" in verified(tables, f"How many firms have sales over {amount}?")
    tables.put({"t": "Firm,Sales\nElm,$0.9 million\nFir,$1.2 million"})
    assert tables.one("SELECT sum(sales) FROM t") == 2100000
    assert "0.9 + 1.2 = $2.1 million" in verified(tables, "What is the total sales?")


def test_a_scale_that_other_cells_may_leave_out_is_refused(tables):  # noqa: F811
    tables.put({"a": column("$1.2bn;$900", "Sales in millions"), "b": column("$1.2M;0.8;3.1"),
                "c": "Firm,Sales,Currency\nElm,1.2M,EUR\nFir,900K,JPY\nOak,3M,EUR"})
    refused(tables, "SELECT max(sales_in_millions) FROM a", "SELECT * FROM b ORDER BY size",
            "SELECT sum(sales) FROM c")
    assert tables.one("SELECT sum(sales) FROM c WHERE currency = 'EUR'") == 4200000


def test_units_are_converted(tables):  # noqa: F811
    check(tables, "Item,Mass,Load\nRye,2 kg,2500 g\nOat,500 g,400 g\nSalt,1.5 kg,1500 g", {
        "SELECT item FROM t ORDER BY mass LIMIT 1": ["Oat"],
        "SELECT sum(mass) FROM (SELECT mass FROM t)": [4],
        "SELECT item FROM t WHERE mass BETWEEN '600 g' AND '1.6 kg'": ["Salt"],
        "SELECT item FROM t WHERE mass > load": ["Oat"],
        "SELECT load - t.mass + load FROM t WHERE item = 'Rye'": [3000]})
    assert tables.sql("SELECT sum(mass) FROM t")["warnings"] == ['t.mass: the numbers are in "kg"']
    refused(tables, "SELECT item FROM t WHERE mass > '1 m'")
    assert "2.0 + 0.5 + 1.5 = 4.0 kg" in verified(tables, "What is the total mass?")
    assert "Oat" in verified(tables, "Which item has the lowest mass?")
    assert ": 2 (Rye, Salt)" in verified(tables, "How many items have a mass over 600 g?")
    assert ": 1 (Oat)" in verified(tables, "How many items have a mass above the load?")
    assert tables.ask("How many items have a mass over 100?")[0] != "verified"


def test_a_bare_number_is_read_only_where_its_scale_is_clear(tables):  # noqa: F811
    cases = {"a": ("1.2K;0.8", "Size"), "b": ("2700K;3000;2.7K", "Size"),
             "c": ("$12;$900K;3", "Size ($M)")}
    tables.put({name: column(*case) for name, case in cases.items()})
    refused(tables, "SELECT sum(size) FROM a", "SELECT sum(size) FROM b",
            "SELECT sum(size_m) FROM c")
    tables.put({"a": column("$900K;12", "Sales ($M)"), "b": column("~~$80~~ $60;$5", "Price")})
    assert "0.9 + 12 = 12.9 $M" in verified(tables, "What is the total sales?")
    assert "60 + 5 = $65" in verified(tables, "What is the total price?")


def test_a_letter_in_a_name_is_settled_by_the_other_unit(tables):  # noqa: F811
    sums = {"mm m": 2003, "g kg": 2003, "ms s": 2003, "m h": 123, "s m": 123, "$k m": 2003,
            "K M": 2003, "ml L": 2003, "g grams": 5, "A B": 5, "M F": 5, "a kg": 5,
            "m kg": None, "$ m": None, "M G": None, "°C °F": None}
    names = {units: f"t_{chr(97 + n)}" for n, units in enumerate(sums)}
    tables.put({name: "Item,Low ({}),High ({})\nOak,3,2\nElm,1,9".format(*units.split())
                for units, name in names.items()})
    for units, name in names.items():
        query = f"WITH v(i, a, b) AS (SELECT * FROM {name}) SELECT a + b FROM v WHERE i = 'Oak'"
        if sums[units] is None:
            refused(tables, query)
        else:
            assert tables.one(query) == sums[units], units
    assert tables.one(f"SELECT min(low_m + 1 * high_g) FROM {names['M G']}") == 5
    tables.put({"t": "Shelf,Width (mm),Depth (m),Load (kg)\nOak,500,2,9\nPine,1500,1,8\n"
                     "Elm,700,3,7"})
    assert ": 1 (Pine)" in verified(tables, "How many shelves have width greater than depth?")
    assert tables.ask("How many shelves have load greater than depth?")[0] != "verified"


def test_units_are_followed_through_a_query(tables):  # noqa: F811
    tables.put({"u": "Item,Net\nRye,1 kg\nOat,3 kg"})
    check(tables, "Item,Net,Gross,Usd,Eur,Bags\nRye,500 g,2 kg,$4,€6,2\nOat,1500 g,1 kg,$2,€8,5", {
        "SELECT sum(net) + sum(gross), sum(gross) - (sum(t.net)) FROM t": [5000, 1],
        "SELECT sum(net * bags + gross * bags), sum(net) / 2.0 + sum(gross) / 2.0 FROM t": [
            17500, 2500],
        "SELECT sum(net + gross * 1000), sum(1e-3 * net + gross), sum(2 * net + gross * 1000), "
        "sum(usd + 1.5 * eur) FROM t": [5000, 5, 7000, 27],
        "SELECT max(net, gross), coalesce(gross, net), iif(bags > 2, net, gross), "
        "CASE WHEN bags > 2 THEN net ELSE gross END FROM t LIMIT 1": [2000, 2, 2000, 2000],
        "SELECT gross + (net + gross) FROM t LIMIT 1": [4.5],
        "SELECT item FROM t WHERE (net) BETWEEN gross AND (SELECT max(gross) FROM t)": ["Oat"],
        "SELECT item, sum(net) n, sum(gross) AS g FROM t GROUP BY 1 HAVING n > g": [
            "Oat", 1500, 1],
        "SELECT a.v + b.v FROM (SELECT sum(net) v FROM t) a, (SELECT sum(net) v FROM u) b": [6000],
        "SELECT a.item FROM t a JOIN u ON a.item = u.item AND a.net < u.net / 1 "
        "WHERE a.net > (SELECT min(net) FROM u)": ["Oat"],
        "SELECT sum(net) OVER () - sum(gross) FILTER (WHERE bags > 2) OVER (ORDER BY item) "
        "FROM t LIMIT 1": [1000],
        "SELECT sum(usd) FROM t UNION ALL SELECT sum(eur) FROM t": [[6], [14]],
        "SELECT sum(v) FROM (SELECT gross v FROM t UNION ALL SELECT net FROM u)": [7],
        "SELECT sum(v) FROM (SELECT net v FROM t UNION ALL SELECT 1000 * net FROM u)": [6000]})
    assert 'such as "g"' in tables.sql("SELECT sum(net) + sum(gross) FROM t")["warnings"][0]
    refused(tables, *(f"SELECT {rest}" for rest in (
        "sum(usd) + sum(eur) FROM t", "sum(usd * bags) - sum(bags * eur) FROM t",
        "max(usd, eur) FROM t", "net + usd FROM t", "2 * net + gross FROM t",
        "sum(v) FROM (SELECT usd v FROM t UNION ALL SELECT eur FROM t)",
        "sum(net) FROM (SELECT item, net FROM t UNION ALL SELECT * FROM u)",
        "usd FROM t UNION ALL SELECT eur FROM t ORDER BY 1", "usd FROM t EXCEPT SELECT eur FROM t",
        "item FROM t WHERE net IN (SELECT net FROM u)", "1 FROM t JOIN u USING (net)",
        "a - b FROM (SELECT round(avg(usd), 1) a, abs(min(eur)) b FROM t)")))
    assert "nested" in tables.refusal(f"SELECT {'(' * 70}net{')' * 70} FROM t")


def test_a_column_of_units_converts_what_it_measures(tables):  # noqa: F811
    check(tables, "Cable,Length,Unit,Fee\nRed,2,m,3\nBlue,50,cm,4\nGrey,1,m,5", {
        "SELECT sum(length), max(length) FROM t": [3.5, 2],
        "SELECT cable, length, unit FROM t ORDER BY length LIMIT 1": ["Blue", 50, "cm"],
        "SELECT cable, length AS l FROM t ORDER BY l LIMIT 1": ["Blue", 50],
        "SELECT cable, length FROM t ORDER BY 2 LIMIT 1": ["Blue", 50],
        "SELECT cable FROM t WHERE length > 1.5": ["Red"],
        "SELECT cable FROM t WHERE length = (SELECT min(length) FROM t)": ["Blue"],
        "SELECT count(*) FROM t WHERE unit = 'cm' AND length > '1 m'": [0],
        "SELECT unit, sum(length) FROM t GROUP BY 1": [["cm", 50], ["m", 3]],
        "SELECT sum(length * iif(unit = 'm', 100, 1)) FROM t": [350],
        "SELECT sum(length * fee) FROM t": [211]})
    refused(tables, "SELECT max(length), unit FROM t", "SELECT sum(length) FROM (SELECT * FROM t)")
    assert "2 + 0.5 + 1 = 3.5 m" in verified(tables, "What is the total length?")
    assert ": 1 (Red)" in verified(tables, "How many cables have a length over 150 cm?")
    tables.put({"t": "Item,Price,Unit\nRye,2,kg\nSalt,50,g"})
    refused(tables, "SELECT sum(price) FROM t")
    assert "52" not in tables.ask("What is the total price?")[1]


def test_units_that_do_not_convert_are_not_mixed(tables):  # noqa: F811
    tables.put({"rates": "Currency,Factor\nEUR,1\nJPY,0.01",
                "u": "Item,Net,Gross\nA,$1,€2\nB,$3,€2"})
    check(tables, "Shop,Fee,Currency,Paid\nA,100.00,EUR,50.00\nB,2500.00,JPY,2500.00\n"
                  "C,30.00,EUR,30.00", {
        "SELECT shop FROM t WHERE currency = 'EUR' ORDER BY fee LIMIT 1": ["C"],
        "SELECT shop FROM t WHERE shop <> 'B' ORDER BY fee LIMIT 1": ["C"],
        "SELECT shop FROM t WHERE fee > 50 AND fee__unit = 'EUR' ORDER BY fee": ["A"],
        "SELECT count(*) FROM t WHERE currency = 'EUR' AND fee > 50 "
        "OR currency = 'JPY' AND fee > 9": [2],
        "SELECT shop FROM t ORDER BY currency, fee LIMIT 1": ["C"],
        "SELECT currency AS u, max(fee) FROM t GROUP BY u ORDER BY 1": [
            ["EUR", 100], ["JPY", 2500]],
        "SELECT max(r) FROM (SELECT rank() OVER (PARTITION BY currency ORDER BY fee) r "
        "FROM t)": [2],
        "SELECT count(fee) FROM t WHERE fee > 0 AND fee IS NOT NULL": [3],
        "SELECT shop, fee FROM t ORDER BY 1 LIMIT 1": ["A", 100],
        "SELECT * FROM t ORDER BY 1 LIMIT 1": ["A", 100, "EUR", 50],
        "SELECT shop FROM t WHERE fee > paid": ["A"],
        "SELECT shop FROM t a WHERE fee > (SELECT avg(fee) FROM t "
        "WHERE currency = a.currency)": ["A"],
        "SELECT sum(fee * factor) FROM t JOIN rates USING (currency)": [155]})
    refused(tables, *(f"SELECT {rest}" for rest in (
        "shop FROM t ORDER BY fee", "shop, fee FROM t ORDER BY 2", "* FROM t ORDER BY 2",
        "shop, 2 * fee x FROM t ORDER BY x", "shop FROM t ORDER BY fee, currency",
        "max(fee) FROM t", "shop FROM t WHERE fee > 50", "shop FROM t WHERE 50 <= abs(t.fee)",
        "shop FROM t WHERE fee BETWEEN 0 AND 99", "shop FROM t WHERE fee > 50 OR currency = 'EUR'",
        "currency, sum(fee) AS s FROM t GROUP BY 1 ORDER BY s", "sum(2 * fee) FROM t",
        "currency FROM t GROUP BY 1 HAVING sum(fee) > 200", "rank() OVER (ORDER BY fee) FROM t",
        "sum(x) FROM (SELECT fee AS x FROM t)", "sum(fee) FROM (SELECT * FROM t)",
        "a.shop FROM t a, t b WHERE a.fee > b.fee", "item FROM u WHERE net > gross",
        "shop FROM t WHERE fee > (SELECT avg(fee) FROM t WHERE currency = 'EUR')",
        "net + gross FROM u")), "WITH v(a) AS (SELECT fee FROM t) SELECT max(a) FROM v")
    for question in "Which shop has the highest fee?", "How many shops have a fee over 50?":
        assert tables.ask(question)[0] != "verified"


def test_times_are_in_utc(tables):  # noqa: F811
    check(tables, "Job,Begun\nA,2025-03-04T10:00:00+09:00\nB,2025-03-04T03:00:00Z\n"
                  "C,2025-03-03 11:30 PM EST\nD,2025-03-04 00:00 +0530", {
        "SELECT job, begun FROM t ORDER BY begun": [
            ["D", "2025-03-03T18:30:00"], ["A", "2025-03-04T01:00:00"],
            ["B", "2025-03-04T03:00:00"], ["C", "2025-03-04T04:30:00"]],
        "SELECT job FROM t WHERE begun > '2025-03-04T05:00:00+01:00'": ["C"],
        "SELECT job FROM t WHERE begun = '2025-03-04T10:00:00+09:00'": ["A"]})
    assert "Job: C" in verified(tables, "Which job has the latest begun?")
    for other in "2025-03-04 09:00", "2025-03-04 09:00 IST":
        tables.put({"t": f"Job,Begun\nA,2025-03-04T10:00:00+09:00\nB,{other}"})
        refused(tables, "SELECT job FROM t ORDER BY begun")
    check(tables, "Job,Begun\nA,2025-03-04 22:00-02:00\nB,2025-03-05 09:00", {
        "SELECT min(begun) FROM t": ["2025-03-04T22:00:00"]})


@pytest.mark.parametrize("ahead, expected, is_sure", [
    ((21, 35, 60), (-79, -65, -40), False), ((-2, -57), (-2, -57), True),
    ((-1, 1, 4), (-1, 1, 4), True), ((-1, 8, 17, 24), (-1, 8, 17, 24), False),
    (range(3, 70, 6), range(-97, -30, 6), False)])
def test_a_short_year(tables, tmp_path, ahead, expected, is_sure):  # noqa: F811
    """It is in the past, unless its column leads to it."""
    now = time.gmtime().tm_year
    (tmp_path / "t.csv").write_text(
        column(";".join(f"25/03/{(now + n) % 100:02}" for n in ahead), "Day"))
    tables.cli("ingest", "t.csv", cwd=tmp_path)
    reply = tables.sql("SELECT strftime('%Y', day) + 0, day__unit FROM t")
    assert reply["rows"] == [[now + n, None] for n in expected]
    assert (not reply["warnings"]) == is_sure


@pytest.mark.parametrize("first, name, later", [
    ("north/sales.csv", "sales", ["south/sales.csv", "sales.csv", "a/sales-1.csv"]),
    ("sales.xlsx", "sales", ["sales.csv"]),
    ("north/sales-1.csv", "sales", ["a/sales-1.csv", "a/sales-2.csv", "sales.csv"])])
def test_a_later_file_changes_no_name(tables, first, name, later):  # noqa: F811
    tables.put({first: FEES})
    known = {name: first}
    for month, file in enumerate(later, 1):
        tables.put({file: export(month)})
        for table in tables.listed().values():
            for source in table["sources"]:
                assert known.setdefault(source["table"], source["document"]) == source["document"]
        tables.put({first: FEES + f"Swan,{month}\n"})
        for table, document in known.items():
            assert tables.one(f"SELECT DISTINCT _document FROM {table}") == document


def test_a_file_keeps_its_name_within_a_united_table(tables):  # noqa: F811
    tables.put({"t/report.csv": export(1)})
    tables.put({"t/report-2.csv": export(2)})
    assert tables.one("SELECT DISTINCT _document FROM report") == "t/report.csv"
    assert "from t/report.csv as report, " in tables.cli("tables").stdout


def test_a_folder_gives_the_short_name_to_its_upper_file(tables, tmp_path):  # noqa: F811
    (tmp_path / "old").mkdir()
    for file in "old/sales.csv", "sales.csv":
        (tmp_path / file).write_text(FEES)
    tables.cli("ingest", ".", cwd=tmp_path)
    assert tables.one("SELECT DISTINCT _document FROM sales") == "sales.csv"


def test_a_workbook_knows_the_century_that_it_does_not_show(tables, tmp_path):  # noqa: F811
    year = time.gmtime().tm_year + 21

    def row(*cells):
        return "<t:table-row>" + "".join(
            f"<t:table-cell {stored}><x:p>{text}</x:p></t:table-cell>"
            for stored, text in cells) + "</t:table-row>"

    shown = f"25/03/{year % 100}"
    due = f"o:value-type='date' o:date-value='{year}-03-25'", shown
    rows = row(("", "Bond"), ("", "Due"), ("", "Born")) + "".join(
        row(("", name), due, ("", shown)) for name in "AB")
    urn = "urn:oasis:names:tc:opendocument:xmlns"
    with zipfile.ZipFile(tmp_path / "t.ods", "w") as book:
        book.writestr("mimetype", "application/vnd.oasis.opendocument.spreadsheet")
        book.writestr("content.xml", (
            f"<o:document-content xmlns:o='{urn}:office:1.0' xmlns:t='{urn}:table:1.0' "
            f"xmlns:x='{urn}:text:1.0'><o:body><o:spreadsheet><t:table t:name='Bonds'>{rows}"
            "</t:table></o:spreadsheet></o:body></o:document-content>"))
    tables.cli("ingest", "t.ods", cwd=tmp_path)
    assert tables.sql("SELECT date(due), date(born) FROM t LIMIT 1")["rows"] == [
        [f"{year}-03-25", f"{year - 100}-03-25"]]


def test_tables_of_an_earlier_release_keep_their_names(tables):  # noqa: F811
    tables.put({"old/fees": FEES})
    assert tables.one("SELECT count(*) FROM old_fees") == 2
    tables.put({"fees": export(1)})
    assert tables.sql("SELECT count(*) FROM fees")["warnings"] == [
        "fees: it is the table of old/fees; that of fees is fees_2"]
    tables.points("payload/delete", keys=["created"], filter={})
    tables.put({"a/fees": FEES})
    assert {name: t["sources"][0]["document"] for name, t in tables.listed().items()} == {
        "fees": "fees", "old_fees": "old/fees", "a_fees": "a/fees"}
