/* The numbered steps that a quote belongs to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "server/rag/answer/procedure.h"
#include "tests/text/parts_of_text.h"
#include "text/block_look.h"

#include <string.h>

static struct arena arena;
static struct parts *parts;

static struct slice text_of(struct part_range r)
{
    return parts_span(parts, r.first, r.end - 1);
}

static uint32_t step_number(struct slice line)
{
    uint32_t number = 0;
    (void)block_marker(line, &number);
    return number;
}

static bool find(const char *text, const char *quote, struct procedure *out)
{
    const char *at = strstr(text, quote);
    assert_non_null(at);
    parts = parts_of_text(slice_from_str(text), &arena);
    return procedure_find(parts, parts_in(parts, slice_make(at, strlen(quote))), out);
}

static void check_steps(const char *text, const char *quote, const char *steps)
{
    struct procedure p;
    assert_true(find(text, quote, &p));
    assert_true(slice_is(text_of(p.steps), steps));
    assert_false(p.is_cut);
}

static void test_a_step_begins_with_its_number(void **state)
{
    (void)state;
    assert_int_equal(step_number(SLICE_LIT("12. Open it.")), 12);
    assert_int_equal(step_number(SLICE_LIT("3) Open it.")), 3);
    assert_int_equal(step_number(SLICE_LIT("Step 2: Open it.")), 2);
    assert_int_equal(step_number(SLICE_LIT("Schritt 4\nÖffnen")), 4);
    assert_int_equal(step_number(SLICE_LIT("1.5 litres fit.")), 0);
    assert_int_equal(step_number(SLICE_LIT("2 boats wait.")), 0);
    assert_int_equal(step_number(SLICE_LIT("1998. It was built.")), 0);
    assert_int_equal(step_number(SLICE_LIT("1.")), 0);
}

static void test_a_quote_opens_a_procedure_or_stands_in_it(void **state)
{
    (void)state;
    static const char text[] = "It is red.\n\nTo clean it:\n\n1. Open it.\n2. Rinse it.\n"
                               "3. Close it.\n\nIt lasts a year.";
    struct procedure p;
    assert_true(find(text, "To clean it:", &p) && p.is_opened);
    assert_true(slice_is(parts_text(parts, p.introduction), "To clean it:"));
    assert_true(slice_is(text_of(p.steps), "1. Open it.\n2. Rinse it.\n3. Close it."));
    assert_true(find(text, "1. Open it.\n2. Rinse", &p) && p.is_opened);
    assert_true(find(text, "1. Open it.", &p) && !p.is_opened);
    assert_true(find(text, "Close it.", &p) && !p.is_opened);
    assert_true(find(text, "it.\n3. Close", &p) && p.quoted_len == 2);
    assert_true(slice_is(text_of(p.quoted), "2. Rinse it.\n3. Close it."));
    assert_false(find(text, "It is red.", &p));
    assert_false(find(text, "It lasts", &p));
    assert_false(find("1. Only this.\n\n5. And that.", "Only", &p));
    assert_false(find("2. Rinse it.\n3. Close it.", "Rinse", &p));
}

static void test_the_last_step_has_its_command_and_no_more(void **state)
{
    (void)state;
    check_steps("1. Fetch.\n\nget all\n\n2. Build.\n\nmake\n\nIt is built.", "Fetch",
                "1. Fetch.\n\nget all\n\n2. Build.\n\nmake");
    check_steps("1. Fetch.\n2. Build with:\n\nmake\n\nLicence", "Fetch",
                "1. Fetch.\n2. Build with:\n\nmake");
    check_steps("1. Fetch.\n2. Build.\n\n  It takes long.\n\nLicence", "Fetch",
                "1. Fetch.\n2. Build.\n\n  It takes long.");
    static const char systems[] = "1. Fetch.\n\nget all\n\n2. Run:\n  - On Linux\n\n$ ./hi\nHi!\n\n"
                                  "  - On Windows\n\nhi.exe";
    check_steps(systems, "Fetch", systems);
}

static void test_procedures_follow_each_other_and_nest(void **state)
{
    (void)state;
    static const char two[] = "1. Fetch.\n2. Build.\n\nOr:\n\n1. Unzip.\n2. Copy.\n3. Run.";
    check_steps(two, "Build", "1. Fetch.\n2. Build.");
    check_steps(two, "Copy", "1. Unzip.\n2. Copy.\n3. Run.");
    static const char nested[] = "1. Fetch.\n  1. Log in.\n  2. Click.\n  3. Wait.\n2. Build.";
    check_steps(nested, "Build", nested);
    check_steps(nested, nested, nested);
    check_steps(nested, "Click", "1. Log in.\n  2. Click.\n  3. Wait.");
}

static void test_a_long_procedure_is_cut_behind_a_step(void **state)
{
    (void)state;
    struct buf text;
    struct procedure p;
    buf_init(&text, 1u << 20);
    for (unsigned i = 1; i <= 400; i++) {
        assert_int_equal(buf_printf(&text, "%u. Turn screw %u.\n", i, i), SHOAL_OK);
    }
    assert_true(find(buf_cstr(&text), "screw 399", &p));
    assert_true(p.is_cut);
    assert_in_range(text_of(p.steps).len, PROCEDURE_BYTES_MAX - 30, PROCEDURE_BYTES_MAX);
    assert_int_equal(parts->list[p.steps.end].number, p.steps_len + 1);
    buf_release(&text);
}

static void test_steps_are_found_however_a_source_has_them(void **state)
{
    (void)state;
    static const char *const pages[] = {
        "<ol><li>Fetch.<pre>1. Done</pre><li>Build.<pre>make</pre></ol><p>It is built.",
        "<p>Step 1: Fetch.<p>get all<p>Step 2: Build.<p>make<p>It is built.",
        "<h2>1. Fetch</h2><p>Get all.<h2>2. Build</h2><pre>make</pre><h2>Licence</h2>"
    };
    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        struct procedure p;
        parts = parts_of_source(pages[i], DOCUMENT_HTML, &arena);
        assert_true(procedure_find(parts, parts_in(parts, SLICE_LIT("Fetch")), &p));
        assert_int_equal(p.steps_len, 2);
        assert_true(slice_is(parts_text(parts, p.steps.end - 1), "make"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_step_begins_with_its_number),
        cmocka_unit_test(test_a_quote_opens_a_procedure_or_stands_in_it),
        cmocka_unit_test(test_the_last_step_has_its_command_and_no_more),
        cmocka_unit_test(test_procedures_follow_each_other_and_nest),
        cmocka_unit_test(test_a_long_procedure_is_cut_behind_a_step),
        cmocka_unit_test(test_steps_are_found_however_a_source_has_them),
    };
    arena_init(&arena, 16u << 20);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_release(&arena);
    return failed;
}
