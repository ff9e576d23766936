/* Snippets: each piece of a passage that could answer, with what it belongs to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/text/parts_of_text.h"
#include "text/snippet.h"

#define TEXT                                                                            \
    "Opening hours\n\nThe harbour opens at six. It closes at ten.\n\nThe fees are:\n\n" \
    "- Boats pay four euros.\n- Ferries pay nothing.\n\nWhere do I pay?"

static struct arena arena;

static int setup(void **state)
{
    (void)state;
    arena_init(&arena, 1u << 20);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    arena_release(&arena);
    return 0;
}

static size_t list(const char *text, struct snippet **out)
{
    size_t len = 0;
    assert_int_equal(snippet_list(parts_of_text(slice_from_str(text), &arena), &arena, out, &len),
                     SHOAL_OK);
    return len;
}

static const struct snippet *find(const struct snippet *all, size_t len, const char *text)
{
    for (size_t i = 0; i < len; i++) {
        if (slice_is(all[i].text, text)) {
            return &all[i];
        }
    }
    fail_msg("no snippet is: %s", text);
    return NULL;
}

static void test_a_sentence_has_the_one_before_it_and_its_heading(void **state)
{
    (void)state;
    struct snippet *all = NULL;
    const size_t len = list(TEXT, &all);
    const struct snippet *s = find(all, len, "The harbour opens at six. It closes at ten.");
    assert_true(slice_is(s->heading, "Opening hours"));
    assert_int_equal(s->lead.len, 0);
    (void)find(all, len, "The harbour opens at six.");
}

static void test_an_item_has_the_sentence_that_introduces_its_list(void **state)
{
    (void)state;
    struct snippet *all = NULL;
    const size_t len = list(TEXT, &all);
    const struct snippet *s = find(all, len, "- Ferries pay nothing.");
    struct slice joined;
    assert_true(slice_is(s->lead, "The fees are:"));
    assert_int_equal(snippet_join(s, &arena, &joined), SHOAL_OK);
    assert_true(slice_is(joined, "Opening hours\nThe fees are:\n- Ferries pay nothing."));
    /* And the sentence has its list. */
    (void)find(all, len, "The fees are:\n\n- Boats pay four euros.\n- Ferries pay nothing.");
}

static void test_headings_and_questions_answer_nothing(void **state)
{
    (void)state;
    struct snippet *all = NULL;
    const size_t len = list(TEXT, &all);
    for (size_t i = 0; i < len; i++) {
        assert_false(slice_is(all[i].text, "Opening hours"));
        assert_null(memmem(all[i].text.data, all[i].text.len, "Where do I", 10));
    }
    assert_int_equal(list("", &all), 0);
    assert_int_equal(list(" \n", &all), 0);
}

static void test_a_heading_comes_with_the_one_above_it(void **state)
{
    (void)state;
    struct snippet *all = NULL;
    const size_t len = list("2.0\n\nAdded\n\n- Maps.\n\nRemoved\n\n- Sounds.", &all);
    assert_true(slice_is(find(all, len, "- Maps.")->heading, "Added"));
    assert_true(slice_is(find(all, len, "- Sounds.")->heading, "Removed"));
    assert_true(slice_is(find(all, len, "- Maps.")->outer, "2.0"));
    assert_true(slice_is(find(all, len, "- Sounds.")->outer, "2.0"));
}

static void test_long_sentences_stay_alone(void **state)
{
    (void)state;
    static char text[2 * SNIPPET_BYTES_MAX + 8];
    struct snippet *all = NULL;
    memset(text, 'a', SNIPPET_BYTES_MAX);
    memcpy(text + SNIPPET_BYTES_MAX, ". It ends.", sizeof(". It ends."));
    assert_int_equal(list(text, &all), 2);
    assert_true(slice_is(all[1].text, "It ends."));
}

static void test_declared_headings_count_by_their_levels(void **state)
{
    (void)state;
    struct snippet *all = NULL;
    size_t len = 0;
    const struct parts *p = parts_of_source(
        "# 2.0\n\nIt is new.\n\n## Added.\n\nMaps\n\n# 1.0\n\nIt is old.", DOCUMENT_MARKDOWN,
        &arena);
    assert_int_equal(snippet_list(p, &arena, &all, &len), SHOAL_OK);
    assert_int_equal(len, 3);
    assert_true(slice_is(find(all, len, "Maps")->heading, "Added."));
    assert_true(slice_is(find(all, len, "Maps")->outer, "2.0"));
    assert_int_equal(find(all, len, "It is old.")->outer.len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_sentence_has_the_one_before_it_and_its_heading),
        cmocka_unit_test(test_an_item_has_the_sentence_that_introduces_its_list),
        cmocka_unit_test(test_headings_and_questions_answer_nothing),
        cmocka_unit_test(test_a_heading_comes_with_the_one_above_it),
        cmocka_unit_test(test_long_sentences_stay_alone),
        cmocka_unit_test(test_declared_headings_count_by_their_levels),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
