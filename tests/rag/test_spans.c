/* A citation gets the page and the lines of its quote. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/retrieve/spans.h"

#define CONTEXT "Fees:\n"
#define OWN "It is free. It is cheap.\nIt is free."
#define LINES "12 3 10 9000 90 9100,25 4 10 100 90 200,36 4 10 200 90 300"

static const char text[] = CONTEXT OWN;

/* Each box is told by its top. The passage has page 3 and no box until it is narrowed. */
static void check(const char *spans, struct slice quote, uint64_t page, double top, size_t len)
{
    struct arena arena;
    struct passage p = { .text = slice_from_str(text),
                         .begin = 100,
                         .end = 100 + strlen(OWN),
                         .page = 3,
                         .spans = slice_from_str(spans) };
    arena_init(&arena, 1U << 20);
    assert_int_equal(spans_narrow(&p, &quote, 1, &arena), SHOAL_OK);
    assert_int_equal(p.page, page);
    assert_int_equal(p.boxes_len, len);
    assert_true(len == 0 || p.boxes[0].top == top);
    arena_release(&arena);
}

static void test_a_quote_has_its_own_page_and_lines(void **state)
{
    (void)state;
    check(LINES, SLICE_LIT("It is cheap."), 4, 0.01, 1);
    check(LINES, SLICE_LIT("It is free. It is cheap."), 3, 0.9, 2);
    check(LINES, slice_from_str(strrchr(text, 'I')), 4, 0.02, 1);
    check(LINES, SLICE_LIT(CONTEXT "It is cheap."), 4, 0.01, 1);
}

static void test_a_slide_has_a_page_and_no_box(void **state)
{
    (void)state;
    check("12 3 0 0 0 0,36 4 0 0 0 0", SLICE_LIT("It is cheap."), 4, 0, 0);
}

static void test_without_a_place_the_passage_stays(void **state)
{
    (void)state;
    check(LINES, SLICE_LIT("It is dear."), 3, 0, 0);
    check(LINES, SLICE_LIT(""), 3, 0, 0);
    check("", SLICE_LIT("It is cheap."), 3, 0, 0);
    check("36 4 10 100 90 10001", SLICE_LIT("It is cheap."), 3, 0, 0);
    check("36 4 x", SLICE_LIT("It is cheap."), 3, 0, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_quote_has_its_own_page_and_lines),
        cmocka_unit_test(test_a_slide_has_a_page_and_no_box),
        cmocka_unit_test(test_without_a_place_the_passage_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
