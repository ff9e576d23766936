/* CDATA sections in HTML are text. */
#include "base/scope.h"
#include "text/parse/parse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_sections_are_text_where_markup_may_stand(void **state)
{
    (void)state;
    static const struct {
        const char *html, *has, *lacks;
    } rows[] = {
        { "<x:code><![CDATA[if (a > b && c) {\n    put(\"<script>\");\n}]]></x:code><p>After",
          "if (a > b && c) {\n    put(\"<script>\");\n}", "]]>" },
        { "<p>See <a><![CDATA[R&amp;D]]></a> first.", "See R&amp;D first.", "CDATA" },
        { "<script>// <![CDATA[\nhidden()</script><p>Shown ]]>", "Shown", "hidden" },
        { "<!-- <![CDATA[ --><p>Shown</p><!-- hidden ]]> -->", "Shown", "hidden" },
        { "<![CDATA[ open ><p>Shown", "Shown", "open" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        SCOPED(arena_release) struct arena arena = arena_make(1U << 20U);
        struct document d;
        assert_int_equal(
            document_parse(slice_from_str(rows[i].html), DOCUMENT_HTML, &arena, &d, NULL),
            SHOAL_OK);
        if (!slice_contains(d.text, rows[i].has) || slice_contains(d.text, rows[i].lacks)) {
            fail_msg("row %zu gives %.*s", i, (int)d.text.len, d.text.data);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sections_are_text_where_markup_may_stand),
    };
    return cmocka_run_group_tests_name("html_cdata", tests, NULL, NULL);
}
