/* Within a line of HTML: links, pictures, formulas, raised text, words in angle brackets. */
#include "base/buf.h"
#include "tests/text/document_rows.h"

static void test_links(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Get it <a href='https://x.org/a'>from the page</a>.",
          "[]Get it from the page (https://x.org/a)." },
        { "<a href='/a.zip'>Here</a>, <a href='/b'>our docs</a>, <a href='#c'>c</a>",
          "[]Here (/a.zip), our docs, c" },
        { "<a href='https://www.x.org/'>x.org</a> <a href='mailto:a@x.org'>a@x.org</a>",
          "[]x.org a@x.org" },
        { "<a href='mailto:a@x.org?subject=s'>Ada</a> <a href='tel:+49-1'>Call</a>",
          "[]Ada (a@x.org) Call (+49-1)" },
        { "<a href='./a/split.js'>split.js</a>, <a href='./a.js'>b</a>", "[]split.js, b (./a.js)" },
        { "<a href='a/x.tar.gz'>The archive</a>, <a href='b.html'>b</a>, <a href='c.d/e'>e</a>",
          "[]The archive (a/x.tar.gz), b, e" },
        { "<base href='https://x.org/'><a href='https://x.org/b'>b</a> <a "
          "href='https://y.org'>c</a>",
          "[]b c (https://y.org)" },
        { "<h1><a href='https://x.org'>A</a></h1><a href='javascript:x()'>b</a><a "
          "href='https://z.org'></a>",
          "[A]b" },
        { "<table><tr><th><a href='https://x.org'>a</a><th>b<tr><td><a "
          "href='https://x.org'>1</a><td>2</table>",
          "[]a: 1 (https://x.org) | b: 2" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_address_stands_once(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<https://x.org/a> [x.org/b](https://www.x.org/b/) <a@x.org>",
          "[]https://x.org/a x.org/b a@x.org" },
        { "<https://x.org/C_(language)>", "[]https://x.org/C_(language)" },
        { "[see x.org/Inc.](https://x.org/Inc.)", "[]see x.org/Inc." },
        { "<https://x.org/Köln>", "[]https://x.org/Köln" },
        { "[x.org/a%20ö](https://x.org/a%20ö)", "[]x.org/a%20ö" },
        { "<https://x.org/?a[]=1&b[]>", "[]https://x.org/?a[]=1&b[]" },
        { "[GitHub.com](https://github.com/)", "[]GitHub.com" },
        { "[Größe.zip](Größe.zip)", "[]Größe.zip" },
        { "[x.org/A](https://x.org/a) [x.org/ö](https://x.org/ö/b) [here](..)",
          "[]x.org/A (https://x.org/a) x.org/ö (https://x.org/%C3%B6/b) here (..)" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

/* A page that links every word to one dictionary does not say so each time. */
static void test_usual_targets(void **state)
{
    (void)state;
    struct buf text;
    struct arena arena;
    struct document d;
    buf_init(&text, 1u << 20);
    arena_init(&arena, ARENA_MAX);
    for (int i = 0; i < 30; i++) {
        buf_printf(&text, "<p><a href='https://words.org/%d'>word</a>", i);
    }
    buf_append_str(&text, "<p><a href='https://x.org/a'>the page</a>");
    assert_int_equal(document_parse(buf_slice(&text), DOCUMENT_HTML, &arena, &d, NULL), SHOAL_OK);
    assert_null(memmem(d.text.data, d.text.len, "words.org", 9));
    assert_non_null(memmem(d.text.data, d.text.len, "https://x.org/a", 15));
    arena_release(&arena);
    buf_release(&text);
}

static void test_pictures(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<img alt='Red wire to pin 4'>", "[]Red wire to pin 4" },
        { "Press <img alt='OK'>.", "[]Press OK ." },
        { "x<img alt=''><img alt='logo'><img alt='Company logo'><img alt='IMG_12.jpg'><img>",
          "[]x" },
        { "x<a href='https://ci.org'><img alt='Build passing'></a>", "[]x" },
        { "<figure><img alt='The harbour'><figcaption>The harbour at night</figcaption></figure>",
          "[]The harbour at night" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

#define MATH "<math><mi>E</mi><mo>=</mo><mi>m</mi><msup><mi>c</mi><mn>2</mn></msup></math>"

static void test_formulas_stand_once(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "a " MATH " b", "[]a E = mc^2 b" },
        { "<span class=katex><span class=katex-mathml>" MATH "</span><span class=katex-html "
          "aria-hidden=true>E=mc2</span></span>",
          "[]E = mc^2" },
        { "<span class=mwe-math-element><span style='display:none'>" MATH
          "</span><img alt='E=mc^{2}' aria-hidden=true></span>",
          "[]E = mc^2" },
        { "<img class=latex alt='E=mc^2' src=x>", "[]E=mc^2" },
        { "<span class=MathJax_Preview></span><span class=MathJax><nobr>E=mc2</nobr></span>"
          "<script type='math/tex'>E=mc^2</script>",
          "[]E=mc^2" },
        { "<mjx-container><mjx-math></mjx-math><mjx-assistive-mml>" MATH
          "</mjx-assistive-mml></mjx-container>",
          "[]E = mc^2" },
        { "<math><mfrac><mrow><mi>a</mi><mo>+</mo><mn>1</mn></mrow><msqrt><mi>b</mi></msqrt></"
          "mfrac></math>",
          "[](a + 1)/(\xE2\x88\x9A(b))" },
        { "<math><mtable><mtr><mtd><mn>1</mn></mtd><mtd><mn>2</mn></mtd></mtr><mtr><mtd><mn>3</"
          "mn></mtd>"
          "<mtd><mn>4</mn></mtd></mtr></mtable></math>",
          "[](1, 2; 3, 4)" },
        { "10<sup>6</sup> m<sup>2</sup> x<sup>n</sup> 1<sup>st</sup> H<sub>2</sub>O",
          "[]10^6 m^2 x^n 1st H2O" },
        { "word<sup><a href='#f'>[1]</a></sup> next<a href='#g'><sup>2</sup></a>.",
          "[]word next." },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_tex_in_markdown(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "So $\\hat{y}_{i}*x*z$ and \\(a_1\\_b\\).",
          "[]So $\\hat{y}_{i}*x*z$ and \\(a_1\\_b\\)." },
        { "$$\na \\\\\n- b_1 + c_1\n$$\n\nx", "[]$$\na \\\\\n- b_1 + c_1\n$$\n\nx" },
        { "It costs $5 or *$6*, in `$a_1$`.", "[]It costs $5 or $6, in $a_1$." },
        { "```\n$a\\$ $b\n```\n\n    $x$\n", "[]$a\\$ $b\n\n$x$" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

static void test_directives_in_markdown(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "````{tab} Linux\n```\n~/.cache\n```\n````\n\nx", "[]Linux:\n\n~/.cache\n\nx" },
        { "```{versionadded} 8.0\r\n\r\n```\r\n", "[]Added in version 8.0." },
        { "~~~{note} It is *hot*.\n~~~\nx", "[]Note: It is hot.\n\nx" },
        { "```{warning}\n\nIt is *hot*.", "[]Warning:\n\nIt is hot." },
        { "```{python}\na *b*\n```", "[]a *b*" },
        { "````md\n```{note} a\n```\n````", "[]```{note} a\n```" },
        { "Call {func}`open` ({py:class}`File`).", "[]Call open (File)." },
        { "Both `{name}`s, {a}` b` and {c}.", "[]Both {name}s, {a} b and {c}." },
        { "```\n{func}`open`\n```", "[]{func}`open`" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

static void test_callouts_in_markdown(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { ":::warning[Hot]\n\nIt *is*.\n\n:::\n\nx", "[]Warning: Hot.\n\nIt is.\n\nx" },
        { ":::{versionadded} 2.0\n:::", "[]Added in version 2.0." },
        { "!!! tip \"Save\"\n\n    Use *less*.\n\n    - a\n\nx",
          "[]Tip: Save.\n\nUse less.\n\n- a\n\nx" },
        { "=== \"Linux\"\n\n    !!! note\n\n        ```\n        a\n          b\n        ```",
          "[]Linux:\n\nNote:\n\na\n  b" },
        { "1. Clean:\n\n    !!! tip\n\n        Use *less*.\n\n        Or `none`.\n\n2. Go.",
          "[]1. Clean:\n\n  Tip:\n\n  Use less.\n\n  Or none.\n\n2. Go." },
        { "> [!CAUTION]\n>\n> Hot.", "[]Caution:\n\nHot." },
        { "{% hint style=\"info\" %}\r\n\r\nHot.\r\n{% endhint %}\r\n", "[]Note:\n\nHot." },
        { "{% embed url=\"a.example/b\" %}", "[]a.example/b" },
        { "{{< note >}}\n\nHot.\n{{< /note >}}", "[]Note:\n\nHot." },
        { "## Setup {#setup}\n\nx", "[Setup]x" },
        { "{% if a %}\n\n::: tip.models\n\n!!! wow\n\n{{< youtube a >}}",
          "[]{% if a %}\n\n::: tip.models\n\n!!! wow\n\n{{< youtube a >}}" },
        { "```\n:::note\n```\n\nx\n\n    !!! note", "[]:::note\n\nx\n\n!!! note" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

static void test_words_in_angle_brackets(void **state)
{
    (void)state;
    static const struct row html[] = {
        { "<p>Set <your-name> as <PORT>.</p>x", "[]Set <your-name> as <PORT>.\n\nx" },
        { "A Map<String, List<Integer>>.", "[]A Map<String, List<Integer>>." },
        { "<my-menu>a</my-menu> <x-y/>b <z a='1'>c", "[]a b c" },
    };
    static const struct row markdown[] = {
        { "Set <your-name>, <title> and <source> to <b>x</b>.",
          "[]Set <your-name>, <title> and <source> to x." },
        { "Use <key>a</key>, <Tab>b</Tab> and <x-y>c</x-y>.", "[]Use <key>a</key>, b and c." },
        { "cp <from> <to><br>or `mv <from>`", "[]cp <from> <to>\nor mv <from>" },
    };
    CHECK(DOCUMENT_HTML, html);
    CHECK(DOCUMENT_MARKDOWN, markdown);
}

static void test_line_breaks(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "Ada Example<br>Harbour street 5<br>12345 Oslo",
          "[]Ada Example\nHarbour street 5\n12345 Oslo" },
        { "The harbour opens<br>at six.", "[]The harbour opens at six." },
        { "<ul><li>Ada<br>Oslo</ul>", "[]- Ada\n  Oslo" },
        { "<br>a<br>", "[]a" },
        { "\xE5\x9B\xBE\xE4\xB9\xA6\n\xE9\xA6\x86", "[]\xE5\x9B\xBE\xE4\xB9\xA6\xE9\xA6\x86" },
    };
    static const struct row markdown[] = {
        { "Ada Example\nHarbour street 5\n12345 Oslo\n\nThe harbour opens\nat six.",
          "[]Ada Example\nHarbour street 5\n12345 Oslo\n\nThe harbour opens at six." },
        { "The constants that are defined at present are described in\n[Crypto constants](#c) and "
          "nowhere else, as far as anybody knows.",
          "[]The constants that are defined at present are described in Crypto constants and "
          "nowhere "
          "else, as far as anybody knows." },
    };
    CHECK(DOCUMENT_HTML, rows);
    CHECK(DOCUMENT_MARKDOWN, markdown);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_links),
        cmocka_unit_test(test_address_stands_once),
        cmocka_unit_test(test_usual_targets),
        cmocka_unit_test(test_pictures),
        cmocka_unit_test(test_formulas_stand_once),
        cmocka_unit_test(test_tex_in_markdown),
        cmocka_unit_test(test_words_in_angle_brackets),
        cmocka_unit_test(test_line_breaks),
        cmocka_unit_test(test_directives_in_markdown),
        cmocka_unit_test(test_callouts_in_markdown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
