/* reStructuredText: what a reader of the rendered page sees. */
#include "extract/markup/rst_targets.h"
#include "tests/extract/convert.h"

struct row {
    const char *source;
    const char *expected;
};

static void check_rows(const struct row *rows, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        check_converted("a.rst", slice_from_str(rows[i].source), rows[i].expected);
    }
}

static void test_titles_and_text(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Usage\n=====\n\nIs there a limit?\n-----------------\n\nNo. It is\nendless.\n",
          "<h1 data-line=\"1\">Usage</h1>\n<h2 data-line=\"4\">Is there a limit?</h2>\n"
          "<p data-line=\"7\">No. It is endless.</p>\n" },
        { "####\r\nBook\r\n####\r\n\r\nPart\r\n####\r\n\r\nOne\r\n====\r\nTwo\r\n####\r\n",
          "<h1 data-line=\"2\">Book</h1>\n<h2 data-line=\"5\">Part</h2>\n<h3 "
          "data-line=\"8\">One</h3>\n"
          "<h2 data-line=\"10\">Two</h2>\n" },
        { "Call ``f(*a)`` **now**, see :ref:`the text <label>`, `docs <https://a.b/c>`_ and "
          "[1]_.\n\n"
          ".. [1] A *note*\n   below.\n.. a comment\n.. _label:\n\nx\\*y\n",
          "<p data-line=\"1\">Call f(*a) now, see the text, docs (https://a.b/c) and [1].</p>\n"
          "<p data-line=\"3\">[1] A note below.</p>\n<p data-line=\"8\">x*y</p>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_lists_and_definitions(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "- one\n  more\n\n  * inner\n\n- two\n\n2. second\n3. third\n\nend\n",
          "<ul><li data-line=\"1\">one more</li>\n<ul><li data-line=\"4\">inner</li>\n</ul>\n"
          "<li data-line=\"6\">two</li>\n</ul>\n<ol start=\"2\"><li data-line=\"8\">second</li>\n"
          "<li data-line=\"9\">third</li>\n</ol>\n<p data-line=\"11\">end</p>\n" },
        { "port\n  A number.\n\n  More.\nhost:\n  A name.\n",
          "<p data-line=\"1\">port: A number.</p>\n<p data-line=\"4\">More.</p>\n"
          "<p data-line=\"5\">host: A name.</p>\n" },
        { "- It is gone.\n\n    It may work.\n\n- Next\n\n  Text.\n",
          "<ul><li data-line=\"1\">It is gone. It may work.</li>\n<li data-line=\"5\">Next</li>\n"
          "</ul>\n<p data-line=\"7\">Text.</p>\n" },
        { ".. deprecated:: 4.0\n\n   Use x.\n\n.. warning::\n\n   Hot.\n",
          "<p data-line=\"1\">Deprecated since version 4.0. Use x.</p>\n"
          "<p data-line=\"5\">Warning: Hot.</p>\n" },
        { ".. py:data:: DEBUG\n\n   See :pep:`8` and :pr:`12`.\n\n.. setting:: x\n\nText.\n",
          "<h6 data-line=\"1\">DEBUG</h6>\n<p data-line=\"3\">See PEP 8 and #12.</p>\n"
          "<p data-line=\"5\">x</p>\n<p data-line=\"7\">Text.</p>\n" },
        { ".. note::\n   :class:`A` is gone.\n", "<p data-line=\"1\">Note: A is gone.</p>\n" },
        { ".. function:: f(x)\n   :noindex:\n   :param x: the\n      first\n",
          "<h6 data-line=\"1\">f(x)</h6>\n<p data-line=\"3\">param x: the first</p>\n" },
        { ".. function:: f()\n   :returns: the\n      last\n",
          "<h6 data-line=\"1\">f()</h6>\n<p data-line=\"2\">returns: the last</p>\n" },
        { ":Author: Anna\n:param x: the\n  first\n",
          "<p data-line=\"1\">Author: Anna</p>\n<p data-line=\"2\">param x: the first</p>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_lines_that_stand(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Settings::\n\n    port = 1\n\n    host = *\n\nAfter\n",
          "<p data-line=\"1\">Settings:</p>\n<pre data-line=\"3\">\n    port = 1\n\n    host = "
          "*</pre>\n"
          "<p data-line=\"7\">After</p>\n" },
        { ".. code-block:: c\n   :linenos:\n\n   int x;\n\n.. note:: Beware\n   of it.\n\n   "
          "Really.\n",
          "<pre data-line=\"4\">\n   int x;</pre>\n<p data-line=\"6\">Note: Beware of it.</p>\n"
          "<p data-line=\"9\">Really.</p>\n" },
        { ".. code-block:: c\n   :caption: A long\n      one\n   :linenos:\n\n   int x;\n",
          "<pre data-line=\"6\">\n   int x;</pre>\n" },
        { ">>> 1 + 1\n2\n\n.. toctree::\n   :maxdepth: 2\n\n   a\n   b\n",
          "<pre data-line=\"1\">\n&gt;&gt;&gt; 1 + 1\n2</pre>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_tables(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "+---+---+\n| a | b |\n+===+===+\n| - | + |\n+---+---+\n",
          "<table data-line=\"2\"><thead><tr><th>a<th>b</thead>\n"
          "<tr data-line=\"4\"><td>-<td>+\n</table>\n" },
        { ".. grid:: 4\n\n   text\n", "<p data-line=\"3\">text</p>\n" },
        { "+------+-------+\n| Größe| b     |\n+======+=======+\n| 1    | two   |\n|      | lines "
          "|\n"
          "+------+-------+\n| over both    |\n+------+-------+\n\nend\n",
          "<table data-line=\"2\"><thead><tr><th>Größe<th>b</thead>\n"
          "<tr data-line=\"4\"><td>1<td>two; lines\n"
          "<tr data-line=\"7\"><td>over both<td>\n</table>\n<p data-line=\"10\">end</p>\n" },
        { "+-------+-------+\n| **a** | **b** |\n+-------+-------+\n| 1     | 2     "
          "|\n+-------+-------+\n",
          "<table data-line=\"2\"><thead><tr><th>a<th>b</thead>\n<tr "
          "data-line=\"4\"><td>1<td>2\n</table>\n" },
        { "=====  ====\nä      b\n=====  ====\n1      2\n3      four and more\n       lines\n===== "
          " ====\n",
          "<table data-line=\"2\"><thead><tr><th>ä<th>b</thead>\n<tr data-line=\"4\"><td>1<td>2\n"
          "<tr data-line=\"5\"><td>3<td>four and more; lines\n</table>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_named_links(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "`Python`_, (python_) and `it <Python_>`_.\n\n.. _Python: https://p.org/\n",
          "<p data-line=\"1\">Python (https://p.org/), (python (https://p.org/)) and it "
          "(https://p.org/).</p>\n" },
        { ".. _`The: Docs`:\n   https://a.b/\n   c\\_\n\nSee `the:\ndocs`_.\n",
          "<p data-line=\"5\">See the: docs (https://a.b/c_).</p>\n" },
        { "a_ b-2.x_ c_\n\n.. _a:\n.. _b-2.x: https://a.b\n.. _c: a_\n",
          "<p data-line=\"1\">a (https://a.b) b-2.x (https://a.b) c (https://a.b)</p>\n" },
        { "a_ `b`_ c_ class_ x_d_ d_x `d` ``d_``\n\n.. _a: a.html\n.. _c: c_\n.. _d: https://a.b\n",
          "<p data-line=\"1\">a b c class_ x_d_ d_x d d_</p>\n" },
        { "== ==\na_ b\n== ==\n\n.. _a: https://a.b\n",
          "<table data-line=\"2\">\n<tr><td>a (https://a.b)<td>b\n</table>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

/* A search through the file for each link would take minutes here. */
static void test_many_named_links(void **state)
{
    (void)state;
    struct converted c;
    struct buf text;
    buf_init(&text, 64u << 20);
    for (int i = 0; i <= RST_TARGETS_MAX; i++) {
        buf_printf(&text, "n%d_\n\n.. _n%d: https://a.b\n", i, i);
    }
    assert_int_equal(convert(&c, "a.rst", NULL, buf_slice(&text)), SHOAL_OK);
    assert_int_equal(count_words(&c, "(https://a.b)"), RST_TARGETS_MAX);
    assert_non_null(strstr(c.warnings, "targets of links"));
    buf_release(&c.text);
    buf_release(&text);
}

/* Looking for the end of a role from each of these bytes would take many minutes. */
static void test_long_word(void **state)
{
    (void)state;
    struct converted c;
    struct buf text;
    buf_init(&text, 1u << 20);
    for (int i = 0; i < 300000; i++) {
        buf_append_str(&text, "ab:");
    }
    assert_int_equal(convert(&c, "a.rst", NULL, buf_slice(&text)), SHOAL_OK);
    assert_true(c.text.len > text.len);
    buf_release(&c.text);
    buf_release(&text);
}

static void test_references(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { ":ref:`a-b`, :ref:`c`, :ref:`it <c>`, :term:`c`\n\n.. _a-b:\n.. _c:\n\n``x`` "
          "y\n=======\n",
          "<p data-line=\"1\">x y, x y, it, c</p>\n<h1 data-line=\"6\">x y</h1>\n" },
        { ":ref:`far-away`, :doc:`/a/b`, :ref:`c`\n\n.. _c:\n\nText\n",
          "<p data-line=\"1\">far-away, /a/b, c</p>\n<p data-line=\"5\">Text</p>\n" },
        { ".. _a:\n\n==========\nb :ref:`a`\n==========\n", "<h1 data-line=\"4\">b b a</h1>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_list_tables(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { ".. list-table:: *Sizes*\n   :widths: 1\n      2\n   :header-rows: 1\n\n"
          "   * - App\n     - Size\n\n   * - ``Mail``\n     - 17\n       MB\n\n       - or less\n"
          "   * -\n     - -1\n\nend\n",
          "<table data-line=\"6\"><caption>Sizes</caption><thead><tr><th>App<th>Size</thead>\n"
          "<tr data-line=\"9\"><td>Mail<td>17 MB; - or less\n<tr data-line=\"14\"><td><td>-1\n"
          "</table>\n<p data-line=\"17\">end</p>\n" },
        { ".. list-table::\n  :header-rows: 2\n\n  * - a\n    - b\n  * -\n    - kg\n  *\n    - 1\n"
          "    - 2\n",
          "<table data-line=\"4\"><thead><tr><th>a<th>b kg</thead>\n"
          "<tr data-line=\"8\"><td>1<td>2\n</table>\n" },
        { ".. list-table::\n\n  no list\n",
          "<table data-line=\"3\">\n<tr><td>no list\n</table>\n" },
        { ".. list-table::\n  :header-rows: 9\n\n  * - a\n    - b\n",
          "<table data-line=\"4\">\n<tr><td>a<td>b\n</table>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_csv_tables(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { ".. csv-table:: Sizes\n   :header: \"App\",\n      \"Size\"\n\n"
          "   \"Mail, *new*\", \"17\" \n\n   \"a\n   b\", 2\n",
          "<table data-line=\"1\"><caption>Sizes</caption><thead><tr><th>App<th>Size</thead>\n"
          "<tr data-line=\"5\"><td>Mail, new<td>17\n<tr data-line=\"7\"><td>a; b<td>2\n"
          "</table>\n" },
        { ".. csv-table::\n   :header: a, b\n   :delim: tab\n\n   1\t2\n",
          "<table data-line=\"1\"><thead><tr><th>a<th>b</thead>\n"
          "<tr data-line=\"5\"><td>1<td>2\n</table>\n" },
        { ".. csv-table::\n   :header-rows: 1\n   :delim: ;\n   :quote: '\n\n   a;b\n   "
          "1,5;'2;3'\n",
          "<table data-line=\"6\"><thead><tr><th>a<th>b</thead>\n"
          "<tr data-line=\"7\"><td>1,5<td>2;3\n</table>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
    struct converted c;
    const struct slice included = SLICE_LIT(".. csv-table:: Sizes\n   :file: sizes.csv\n");
    assert_int_equal(convert(&c, "a.rst", NULL, included), SHOAL_OK);
    assert_int_equal(count_words(&c, "Sizes"), 1);
    assert_non_null(strstr(c.warnings, "sizes.csv"));
    buf_release(&c.text);
}

static void test_text_behind_descriptions(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "*Use*\n=====\n\n.. option:: -a\n\n   A.\n\n.. option:: -b\n\n   B.\n\n- Rest\n\nMore\n",
          "<h1 data-line=\"1\">Use</h1>\n<h6 data-line=\"4\">-a</h6>\n<p data-line=\"6\">A.</p>\n"
          "<h6 data-line=\"8\">-b</h6>\n<p data-line=\"10\">B.</p>\n<h1 data-line=\"12\">Use</h1>\n"
          "<ul><li>Rest</li>\n</ul>\n<p data-line=\"14\">More</p>\n" },
        { "Use\n===\n\n.. option:: -a\n\n   A.\n\n.. _label:\n\nNext\n====\n\nText\n",
          "<h1 data-line=\"1\">Use</h1>\n<h6 data-line=\"4\">-a</h6>\n<p data-line=\"6\">A.</p>\n"
          "<h1 data-line=\"10\">Next</h1>\n<p data-line=\"13\">Text</p>\n" },
        { ".. class:: C\n\n   .. method:: m\n\n      M.\n\n   Rest\n",
          "<h6 data-line=\"1\">C</h6>\n<h6 data-line=\"3\">m</h6>\n<p data-line=\"5\">M.</p>\n"
          "<h6 data-line=\"7\">C</h6>\n<p>Rest</p>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_icons(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { ":fas:`rocket;fa-3x` Start, :fab:`gitlab`, :material-outlined:`data_usage;2em`\n",
          "<p data-line=\"1\">rocket Start, gitlab, data_usage</p>\n" },
        { ":octicon:`thumbsup;2em;green` :octicon:`check-circle-fill` :fa-solid:`circle-check` "
          ":material-regular:`check_circle`\n",
          "<p data-line=\"1\">yes yes yes yes</p>\n" },
        { ":octicon:`x` :far:`thumbs-down` :fa:`times-circle` :fas:`circle-xmark;red`\n",
          "<p data-line=\"1\">no no no no</p>\n" },
        { ":octicon:`checklist` :fas:`x-ray` :fas:`circle` :math:`x` :fact:`a;b` `check`\n",
          "<p data-line=\"1\">checklist x-ray circle x a;b check</p>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_cards(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { ".. card:: Shop\n   :link: https://a.b/c\n   :link-alt: d\n\n   Head\n   ^^^\n   Body\n"
          "   +++++\n   Foot\n",
          "<p data-line=\"1\">Shop (https://a.b/c)</p>\n<p data-line=\"5\">Head</p>\n"
          "<p data-line=\"7\">Body</p>\n<p data-line=\"9\">Foot</p>\n" },
        { ".. grid:: \n\n   .. grid-item-card::\n      :link: https://a.b\n\n      **A**\n      b\n"
          "      ^^^\n\n      C\n",
          "<p data-line=\"6\">A b (https://a.b)</p>\n<p data-line=\"10\">C</p>\n" },
        { ".. card::\n   :link: https://a.b\n\n   .. card::\n      :link: https://c.d\n\nEnd\n",
          "<p data-line=\"1\">(https://a.b)</p>\n<p data-line=\"4\">(https://c.d)</p>\n"
          "<p data-line=\"7\">End</p>\n" },
        { ".. card:: A\n   :link: label\n\n.. note:: a\n\n   b\n   +++\n",
          "<p data-line=\"1\">A</p>\n<p data-line=\"4\">Note: a b +++</p>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_substitutions(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "|the\napp| (|v|), |V|_.\n\n.. |the app| replace:: *Mail*\n   |v|\n.. |v| replace:: 2.0\n"
          ".. |V| replace:: vendor\n.. _v: https://a.b\n",
          "<p data-line=\"1\">Mail 2.0 (2.0), vendor (https://a.b).</p>\n" },
        { "a |br| b |nl| c\n\n.. |nl| raw:: html\n\n   <br/>\n",
          "<p data-line=\"1\">a<br>b<br>c</p>\n" },
        { "|ok| |logo|\n\n.. |ok| image:: a.png\n.. |logo| image:: b.png\n   :alt: A\n      fish\n"
          "   :width: 2\n",
          "<p data-line=\"1\">ok A fish</p>\n" },
        { "|c|\n\n.. |c| unicode:: U+A9 0x41 &#x42; 67 xyz .. a comment\n   :trim:\n",
          "<p data-line=\"1\">©ABCxyz</p>\n" },
        { "|x| a|v|b | v | ``|v|`` \\|v|\n\n.. |v| replace:: 2\n",
          "<p data-line=\"1\">|x| a|v|b | v | |v| |v|</p>\n" },
        { ".. _a:\n.. |v| replace:: 2\n\nUse\n===\n\n:ref:`a` |v|\n",
          "<h1 data-line=\"4\">Use</h1>\n<p data-line=\"7\">Use 2</p>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_substitutions_that_are_not_read(void **state)
{
    (void)state;
    struct converted c;
    struct buf text;
    buf_init(&text, 1u << 20);
    buf_printf(&text,
               "|loop| |raw| |long|\n\n.. |loop| replace:: |loop| |loop|\n"
               ".. |raw| raw:: html\n\n   <hr>\n\n.. |long| replace:: %02000d\n",
               1);
    assert_int_equal(convert(&c, "a.rst", NULL, buf_slice(&text)), SHOAL_OK);
    assert_true(c.text.len < 2000);
    assert_int_equal(count_words(&c, "raw"), 0);
    assert_non_null(strstr(c.warnings, "|raw|"));
    assert_non_null(strstr(c.warnings, "|long|"));
    buf_release(&c.text);
    buf_release(&text);
}

static void test_line_blocks(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "| one\n  more\n|\n|   two\n\n- | a\n  | b\n\nc\n| d\n",
          "<p data-line=\"1\">one more</p>\n<p>two</p>\n<ul><li "
          "data-line=\"6\">a<br>b</li>\n</ul>\n"
          "<p data-line=\"9\">c | d</p>\n" },
        { ".. list-table::\n\n   * - | a\n         b\n       | c\n\n       d\n       | e\n     - "
          "|\n",
          "<table data-line=\"3\">\n<tr><td>a b; c d | e<td>|\n</table>\n" },
        { "+---+-----+\n| a | | b |\n|   | | c |\n+---+-----+\n",
          "<table data-line=\"2\">\n<tr><td>a<td>b; c\n</table>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_cells_with_blocks(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { ".. list-table::\n   :header-rows: 1\n\n   * - *System*\n     - Steps\n   * - A\n     - "
          "None\n"
          "   * - B\n     - .. code-block:: sh\n          :linenos:\n\n          # first\n"
          "          get *it*\n\n          run\n\n       Done.\n   * - C\n     - Wait\n",
          "<table data-line=\"4\"><thead><tr><th>System<th>Steps</thead>\n"
          "<tr data-line=\"6\"><td>A<td>None\n</table>\n<p data-line=\"8\">System: B | Steps:</p>\n"
          "<pre data-line=\"12\">\n          # first\n          get *it*\n\n          run</pre>\n"
          "<p data-line=\"17\">Done.</p>\n"
          "<table data-line=\"18\"><thead><tr><th>System<th>Steps</thead>\n<tr><td>C<td>Wait\n"
          "</table>\n" },
        { "+---+--------+---+\n| A | Type:: | z |\n|   |        |   |\n|   |   a    |   |\n"
          "|   |    b   |   |\n+---+--------+---+\n\nend\n",
          "<p data-line=\"2\">A: Type:</p>\n<pre data-line=\"4\">\n   a\n    b</pre>\n"
          "<p data-line=\"2\">z</p>\n<p data-line=\"8\">end</p>\n" },
        { "= =====\nA >>> 1\n  1\n= =====\n",
          "<p data-line=\"2\">A:</p>\n<pre>\n&gt;&gt;&gt; 1\n1</pre>\n" },
        { ".. list-table:: Keys\n\n   * - A\n     - Old.\n\n       .. deprecated:: 2\n",
          "<p data-line=\"3\">Keys</p>\n<p>A: Old.</p>\n"
          "<p data-line=\"6\">Deprecated since version 2.</p>\n" },
        { ".. list-table::\n\n   * - fe80::\n     - ..\n",
          "<table data-line=\"3\">\n<tr><td>fe80::<td>..\n</table>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

/* A long name is not repeated for each row, and tables within tables end at some depth. */
static void test_many_cells_with_blocks(void **state)
{
    (void)state;
    struct converted c;
    struct buf text;
    buf_init(&text, 1u << 20);
    buf_printf(&text, ".. list-table:: %03000d\n :header-rows: 1\n\n * - %03000d\n", 1, 2);
    for (int i = 0; i < 500; i++) {
        buf_append_str(&text, " * - >>> a\n * - b\n");
    }
    for (int i = 0; i < 100; i++) {
        buf_printf(&text, "%*s* - .. list-table::\n\n", 1 + 5 * i, "");
    }
    buf_printf(&text, "%*s* - innermost\n", 501, "");
    assert_int_equal(convert(&c, "a.rst", NULL, buf_slice(&text)), SHOAL_OK);
    assert_int_equal(count_words(&c, "<pre"), 501);
    assert_int_equal(count_words(&c, "innermost"), 1);
    assert_true(c.text.len < 4 * text.len);
    buf_release(&c.text);
    buf_release(&text);
}

static void test_headings_of_rows(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Use\n===\n\n.. list-table::\n\n   * - `A (b) <https://a.b>`_\n     - >>> 1\n   * - C\n"
          "     - d\n   * - >>> 2\n",
          "<h1 data-line=\"1\">Use</h1>\n<h6 data-line=\"6\">A (b)</h6>\n"
          "<p>A (b) (https://a.b):</p>\n<pre data-line=\"7\">\n       &gt;&gt;&gt; 1</pre>\n"
          "<h1 data-line=\"8\">Use</h1>\n<table>\n<tr><td>C<td>d\n</table>\n"
          "<pre data-line=\"10\">\n       &gt;&gt;&gt; 2</pre>\n" },
        { ".. option:: -a\n\n   = =====\n   A >>> 1\n   = =====\n",
          "<h6 data-line=\"1\">-a</h6>\n<p data-line=\"4\">A:</p>\n<pre>\n&gt;&gt;&gt; 1</pre>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

/* Converts the source with `len` zeros for each "@". The word must stand once, with no warning. */
static void check_long(const char *source, int len, const char *word)
{
    struct converted c;
    struct buf text;
    buf_init(&text, 1u << 20);
    for (; *source != '\0'; source++) {
        for (int i = 0; i < (*source == '@' ? len : 1); i++) {
            buf_append_char(&text, *source == '@' ? '0' : *source);
        }
    }
    assert_int_equal(convert(&c, "a.rst", NULL, buf_slice(&text)), SHOAL_OK);
    assert_int_equal(count_words(&c, word), 1);
    assert_string_equal(c.warnings, "");
    buf_release(&c.text);
    buf_release(&text);
}

static void test_long_address(void **state)
{
    (void)state;
    check_long("a_\n\n.. _a: https://a.b/@z\n", 5000, "0z)");
}

static void test_long_name_of_link(void **state)
{
    (void)state;
    check_long("n@_\n\n.. _n@: https://a.b\n", 600, "(https://a.b)");
}

static void test_names_that_begin_alike(void **state)
{
    (void)state;
    check_long("@b_\n\n.. _@a: https://a.b\n.. _@b: https://c.d\n", 300, "(https://c.d)");
}

static void test_long_title_of_reference(void **state)
{
    (void)state;
    char rule[601] = "";
    char source[700];
    memset(rule, '=', sizeof(rule) - 1);
    snprintf(source, sizeof(source), "See :ref:`a`.\n\n.. _a:\n\nT@\n%s\n", rule);
    check_long(source, 600, "See T0");
}

static void test_long_name_of_substitution(void **state)
{
    (void)state;
    check_long("|@|\n\n.. |@| replace:: fish\n", 200, "fish");
}

static void test_long_literal(void **state)
{
    (void)state;
    check_long("``C:\\a@``\n", 3000, ">C:\\a0");
}

static void test_chain_of_targets(void **state)
{
    (void)state;
    check_long("a_\n\n.. _a: b_\n.. _b: c_\n.. _c: https://a.b\n", 0, "a (https://a.b)");
}

static void test_wide_grid(void **state)
{
    (void)state;
    struct buf text;
    buf_init(&text, 1u << 20);
    for (int i = 0; i < 70; i++) {
        buf_append_str(&text, "+--");
    }
    buf_append_str(&text, "+\n");
    for (int i = 0; i < 70; i++) {
        buf_printf(&text, "|%02d", i);
    }
    buf_append_str(&text, "|\n");
    check_long(buf_cstr(&text), 0, "<td>63|64|65|66|67|68|69\n");
    buf_release(&text);
}

static void check_warning(struct slice source, const char *warning)
{
    struct converted c;
    assert_int_equal(convert(&c, "a.rst", NULL, source), SHOAL_OK);
    assert_non_null(strstr(c.warnings, warning));
    assert_int_equal(count_words(&c, "end"), 1);
    assert_true(c.text.len < 2 * RST_ADDED_BYTES);
    buf_release(&c.text);
}

static void test_address_that_is_repeated_too_often(void **state)
{
    (void)state;
    struct buf text;
    buf_init(&text, 1u << 20);
    buf_printf(&text, ".. _a: https://a.b/%0100000d\n\n", 1);
    for (int i = 0; i < 1000; i++) {
        buf_append_str(&text, "a_\n\n");
    }
    buf_append_str(&text, "end\n");
    check_warning(buf_slice(&text), "some are left out");
    buf_release(&text);
}

static void test_targets_in_a_circle(void **state)
{
    (void)state;
    check_warning(SLICE_LIT("a_ end\n\n.. _a: b_\n.. _b: a_\n"), "has no address");
}

static void test_substitution_in_a_circle(void **state)
{
    (void)state;
    check_warning(SLICE_LIT("|a| end\n\n.. |a| replace:: |a|\n"), "|a| is not replaced");
}

/* Neither depth nor unfinished forms do harm. */
static void test_odd_input(void **state)
{
    (void)state;
    struct converted c;
    struct buf text;
    buf_init(&text, 64u << 20);
    for (int i = 0; i < 2000; i++) {
        buf_printf(&text, "%*s- x\n", i, "");
    }
    assert_int_equal(convert(&c, "a.rst", NULL, buf_slice(&text)), SHOAL_OK);
    buf_release(&c.text);
    buf_release(&text);
    static const char *const rows[] = { "..", ".. x::", "-", "=== ===", "+--+", "+---+\n|",    "::",
                                        "`",  "``",     "*", ":a:`",    "\\",   "===\na\n===", "- ",
                                        "| ", ">>> " };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(convert(&c, "a.rst", NULL, slice_from_str(rows[i])), SHOAL_OK);
        buf_release(&c.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_titles_and_text),
        cmocka_unit_test(test_lists_and_definitions),
        cmocka_unit_test(test_lines_that_stand),
        cmocka_unit_test(test_tables),
        cmocka_unit_test(test_named_links),
        cmocka_unit_test(test_many_named_links),
        cmocka_unit_test(test_long_word),
        cmocka_unit_test(test_references),
        cmocka_unit_test(test_list_tables),
        cmocka_unit_test(test_csv_tables),
        cmocka_unit_test(test_text_behind_descriptions),
        cmocka_unit_test(test_icons),
        cmocka_unit_test(test_cards),
        cmocka_unit_test(test_substitutions),
        cmocka_unit_test(test_substitutions_that_are_not_read),
        cmocka_unit_test(test_line_blocks),
        cmocka_unit_test(test_cells_with_blocks),
        cmocka_unit_test(test_many_cells_with_blocks),
        cmocka_unit_test(test_headings_of_rows),
        cmocka_unit_test(test_long_address),
        cmocka_unit_test(test_long_name_of_link),
        cmocka_unit_test(test_names_that_begin_alike),
        cmocka_unit_test(test_long_title_of_reference),
        cmocka_unit_test(test_long_name_of_substitution),
        cmocka_unit_test(test_long_literal),
        cmocka_unit_test(test_chain_of_targets),
        cmocka_unit_test(test_wide_grid),
        cmocka_unit_test(test_address_that_is_repeated_too_often),
        cmocka_unit_test(test_targets_in_a_circle),
        cmocka_unit_test(test_substitution_in_a_circle),
        cmocka_unit_test(test_odd_input),
    };
    return cmocka_run_group_tests_name("kind_rst", tests, NULL, NULL);
}
