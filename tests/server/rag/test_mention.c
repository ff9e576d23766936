/* Which texts speak of a thing by its name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/rag/answer/mention.h"
#include "tests/text/parts_of_text.h"

static bool is_mentioned(const char *name, const char *text)
{
    struct arena arena;
    bool is = false;
    arena_init(&arena, 1u << 20);
    assert_int_equal(mention_find(slice_from_str(name), slice_from_str(text), &arena, &is),
                     SHOAL_OK);
    arena_release(&arena);
    return is;
}

static void test_a_name_is_found_whatever_its_ending(void **state)
{
    (void)state;
    assert_true(is_mentioned("refund", "Refunds are paid within 14 days."));
    assert_true(is_mentioned("parental leave", "Leave for parents: parental months."));
    assert_false(is_mentioned("parental leave", "Parental advisory."));
    assert_false(is_mentioned("refund", ""));
    assert_false(is_mentioned("", "Refunds are paid within 14 days."));
}

static void test_a_name_of_small_words_is_found_as_a_whole(void **state)
{
    (void)state;
    assert_true(is_mentioned("plan A", "Plan A costs 10 euros."));
    assert_false(is_mentioned("plan A", "Plan B is a bargain."));
    assert_true(is_mentioned("X", "X is small."));
    assert_false(is_mentioned("point of sale", "The sale of each point."));
}

static size_t list(const char *name, const char *section, const char *text, struct arena *arena,
                   struct mention *out)
{
    size_t len = 0;
    assert_int_equal(mention_list(slice_from_str(name), slice_from_str(section),
                                  parts_of_text(slice_from_str(text), arena), 4, arena, out, &len),
                     SHOAL_OK);
    return len;
}

static void test_the_parts_that_mention_a_thing_are_listed(void **state)
{
    (void)state;
    static const char text[] = "Boats\n\nThe Pike is a boat for two. The Heron is for six.\n\n"
                               "On the Pike, wear these:\n\n- a vest\n- shoes\n\n"
                               "To hire one:\n\nhire --boat pike\n\nNobody has sunk the Pike.";
    struct arena arena;
    struct mention m[4];
    arena_init(&arena, 1u << 20);
    assert_int_equal(list("Pike", "Harbour", text, &arena, m), 4);
    assert_true(slice_is(m[0].text, "The Pike is a boat for two.") && m[0].is_begin);
    assert_true(slice_is(m[0].above, "Boats"));
    assert_true(slice_is(m[1].text, "- a vest") && !m[1].is_begin);
    assert_true(slice_is(m[1].above, "On the Pike, wear these:"));
    assert_true(slice_is(m[3].text, "Nobody has sunk the Pike.") && !m[3].is_begin);
    assert_int_equal(list("Heron", "Harbour", text, &arena, m), 1);
    assert_int_equal(list("harbour", "Harbour", text, &arena, m), 4);
    assert_int_equal(list("Otter", "Harbour", text, &arena, m), 0);
    assert_int_equal(list("", "Harbour", text, &arena, m), 0);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_name_is_found_whatever_its_ending),
        cmocka_unit_test(test_a_name_of_small_words_is_found_as_a_whole),
        cmocka_unit_test(test_the_parts_that_mention_a_thing_are_listed),
    };
    return cmocka_run_group_tests_name("mention", tests, NULL, NULL);
}
