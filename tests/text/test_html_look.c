/* Styles hide, strike and raise text as in a browser. What cannot be told is read. */
#include "base/scope.h"
#include "tests/text/document_rows.h"
#include "text/parse/css.h"
#include "text/styled.h"

#define PAGE(sheet, body) "<style>" sheet "</style>" body
#define BODY "<div id=i class='a b'><p lang=en-GB>one</p><p class=c>two</p></div>"
#define BOTH "[]one\n\ntwo"
#define STYLED(style) "<div style='" style "'>one</div>two"

static const struct row selectors[] = {
    { PAGE(".c{display:none}", BODY), "[]one" },
    { BODY PAGE("<!-- /* it's } */ h1, DIV#i.b > .c { DISPLAY : None } -->", ""), "[]one" },
    { PAGE("body p + p{display:none}", BODY), "[]one" },
    { PAGE("[lang] ~ *{display:none}", BODY), "[]one" },
    { PAGE("[lang|='en']{display:none}", BODY), "[]two" },
    { PAGE("[lang^=en][lang$=GB][lang*='-']{display:none}", BODY), "[]two" },
    { PAGE("p:not(.c, .d){display:none}", BODY), "[]two" },
    { PAGE(":is(.x, .a) :nth-child(2){display:none}", BODY), "[]one" },
    { PAGE("p:first-child{display:none}", BODY), "[]two" },
    { PAGE(".md\\:hidden{display:none}", "<p class=md:hidden>one<p>two"), "[]two" },
    { PAGE(".C, .a.c, body > p, .x p, [lang=en], p + div{display:none}", BODY), BOTH },
    { PAGE("p::after, p:before{display:none}", BODY), BOTH },
    { PAGE("p{content:'}.c{display:none}'}", BODY), BOTH },
};

static const struct row cascade[] = {
    { PAGE("p{display:none}.c{display:block}", BODY), "[]two" },
    { PAGE("#i p{display:none}.c{display:block}", BODY "x"), "[]x" },
    { PAGE(".c{display:block}.c{display:none}", BODY), "[]one" },
    { PAGE("p{display:block!important}.c{display:none}", BODY), BOTH },
    { PAGE("p{display:none}", "<p>one<p style=display:block>two"), "[]two" },
    { PAGE("p{display:block}@layer base{.c{display:none}}", BODY), BOTH },
    { PAGE("@layer base{.c{display:none}}", BODY), "[]one" },
    { PAGE("p{display:none}@media (min-width:768px){.c{display:block}}", BODY), "[]two" },
    { PAGE("p{display:none}.c{@media (width >= 48rem){display:block}}", BODY), "[]two" },
    { PAGE("@media print, screen and (max-width:600px){p{display:none}}", BODY), BOTH },
    { PAGE("@media not print{.c{display:none}}", BODY), "[]one" },
    { PAGE("@keyframes k{p{display:none}}", BODY), BOTH },
    { "<style media=print>p{display:none}</style>" BODY, BOTH },
    { PAGE("p:hover, p:unknown(3){display:none}", BODY), BOTH },
    { PAGE("@supports (a:b){p{display:none}}", BODY), BOTH },
    { PAGE("p{display:none}div:hover .c{display:block}", BODY), "[]two" },
    { PAGE(".c{display:none}.c:hover{display:none}", BODY), "[]one" },
};

static void test_rules_apply_as_in_a_browser(void **)
{
    CHECK(DOCUMENT_HTML, selectors);
    CHECK(DOCUMENT_HTML, cascade);
}

static void test_each_way_to_hide_is_known(void **)
{
    static const struct row rows[] = {
        { STYLED("visibility:hidden"), "[]two" },
        { STYLED("opacity:0.0"), "[]two" },
        { STYLED("font-size:0"), "[]two" },
        { STYLED("color:rgba(0, 0, 0, 0)"), "[]two" },
        { STYLED("color:#FFF"), "[]two" },
        { STYLED("color:rgb(17 34 51);background:#123"), "[]two" },
        { STYLED("position:absolute;left:-9999px"), "[]two" },
        { STYLED("text-indent:-100em"), "[]two" },
        { STYLED("position:absolute;clip:rect(1px, 1px, 1px, 1px)"), "[]two" },
        { STYLED("max-height:0;overflow:hidden"), "[]two" },
        { "<font color=white>one</font> two", "[]two" },
        { "<p style=visibility:hidden>a <b style=visibility:visible>b</b> <i>c</i>", "[]b" },
        { "<p style=font-size:0><b style=font-size:2em>a</b><b style=font-size:1rem>b", "[]b" },
        { "<table><tr><th>A<th>B<th>C<tr><td>1<td style=opacity:0>2<td>3<tr><td>4<td>5<td>6",
          "[]A: 1 | C: 3\nA: 4 | B: 5 | C: 6" },
        { "<div hidden><h1>one</h1><main>one</main></div><main>two</main>", "[]two" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_what_may_be_shown_is_read(void **)
{
    static const struct row rows[] = {
        { STYLED("opacity:.1"), BOTH },
        { STYLED("opacity:0;animation:appear 1s"), BOTH },
        { STYLED("color:transparent;background-clip:text"), BOTH },
        { STYLED("color:white;background:navy"), BOTH },
        { STYLED("color:white;position:absolute"), BOTH },
        { STYLED("left:-9999px"), BOTH },
        { STYLED("height:0"), BOTH },
        { STYLED("height:0;overflow:hidden;padding-bottom:56%"), BOTH },
        { "<link rel=stylesheet href=a.css>" STYLED("color:white"), BOTH },
        { "<div class=dark>" STYLED("color:white"), BOTH },
        { "<table bgcolor=#000><tr><td>" STYLED("color:white"), BOTH },
        { PAGE("body{display:none;color:#fff}", BODY), BOTH },
        { PAGE(".c{display:none}", "<button aria-controls=p>Q</button><p id=p class=c>A"),
          "[]Q\n\nA" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_struck_prices_stand_apart(void **)
{
    static const struct row pages[] = {
        { PAGE(".old{text-decoration:line-through}.old:hover{text-decoration:none}",
               "It costs <span class=old>80</span> 60 euros."),
          "[]It costs 60 euros. [struck out: 80]" },
        { PAGE(".up{vertical-align:super}", "10<span class=up>5</span>"), "[]10^5" },
    };
    static const struct row notes[] = {
        { "It costs ~~80~~ 60 euros.", "[]It costs 60 euros. [struck out: 80]" },
        { "|A|B|\n|-|-|\n|x|~~**80**~~ 60|", "[]A: x | B: 60 [struck out: 80]" },
        { "From ~5 to 7~ in `~~a~~`", "[]From ~5 to 7~ in ~~a~~" },
    };
    CHECK(DOCUMENT_HTML, pages);
    CHECK(DOCUMENT_MARKDOWN, notes);
}

static void check_warning(enum document_format format, struct slice source, const char *expected)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    struct document d;
    struct errbuf why = { 0 };
    assert_int_equal(document_parse(source, format, &arena, &d, &why), SHOAL_OK);
    assert_string_equal(why.text, expected);
}

static void test_hidden_text_is_warned_of(void **)
{
    check_warning(DOCUMENT_HTML, SLICE_LIT(PAGE(".c{opacity:0}", BODY)), STYLED_HIDDEN_WARNING);
    check_warning(DOCUMENT_MARKDOWN, SLICE_LIT("a <b hidden>b</b>"), STYLED_HIDDEN_WARNING);
    check_warning(DOCUMENT_HTML, SLICE_LIT("<nav><p hidden>a</nav><p hidden>&nbsp;<p>b"), "");
    check_warning(DOCUMENT_HTML, SLICE_LIT("<i hidden><math><mi>x</mi></math></i>b"), "");
}

static void test_a_selector_without_end_is_given_up(void **)
{
    SCOPED(buf_release) struct buf page = buf_make(1u << 20);
    buf_append_str(&page, PAGE("[x] i i i i i i i i i i i i i i{display:none}", ""));
    for (int i = 0; i < 60; i++) {
        buf_append_str(&page, "<i>a");
    }
    check_warning(DOCUMENT_HTML, buf_slice(&page),
                  "its style sheets are too large, so hidden text may be read");
}

static void check_reduced(const struct row *rows, size_t len)
{
    for (const struct row *row = rows; row < rows + len; row++) {
        SCOPED(buf_release) struct buf page = buf_make(1u << 20);
        const char *sheet = strchr(strstr(row->source, "<style"), '>') + 1;
        const char *end = strstr(sheet, "</style>");
        buf_append(&page, row->source, (size_t)(sheet - row->source));
        css_reduce(slice_make(sheet, (size_t)(end - sheet)), &page);
        buf_append_str(&page, end);
        check_rows(DOCUMENT_HTML, &(struct row){ buf_cstr(&page), row->expected }, 1);
    }
}

static void test_a_reduced_sheet_does_the_same(void **)
{
    check_reduced(selectors, sizeof(selectors) / sizeof(selectors[0]));
    check_reduced(cascade, sizeof(cascade) / sizeof(cascade[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rules_apply_as_in_a_browser),
        cmocka_unit_test(test_each_way_to_hide_is_known),
        cmocka_unit_test(test_what_may_be_shown_is_read),
        cmocka_unit_test(test_struck_prices_stand_apart),
        cmocka_unit_test(test_hidden_text_is_warned_of),
        cmocka_unit_test(test_a_selector_without_end_is_given_up),
        cmocka_unit_test(test_a_reduced_sheet_does_the_same),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
