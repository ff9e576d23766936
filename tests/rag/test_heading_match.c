/* Which headings say just what a question asks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/retrieve/heading_match.h"
#include "rag/retrieve/keywords.h"
#include "rag/retrieve/ranking.h"

static bool matches(const char *question, const char *section, const char *text, bool may_begin)
{
    struct passage p = { .section = slice_from_str(section), .text = slice_from_str(text) };
    struct arena arena;
    struct words asked;
    struct snippet *snippets = NULL;
    size_t len = 0;
    arena_init(&arena, 1u << 20);
    assert_int_equal(keywords_of(slice_from_str(question), &arena, &asked), SHOAL_OK);
    assert_int_equal(ranking_snippets(&p, &arena, &snippets, &len), SHOAL_OK);
    assert_int_equal(
        heading_match(slice_from_str(question), &asked, snippets, len, may_begin, &arena, &p),
        SHOAL_OK);
    arena_release(&arena);
    return p.asked_heading.len > 0;
}

static bool follows(const char *earlier_section, const char *later_section)
{
    const struct passage earlier = { .section = slice_from_str(earlier_section), .begin = 0 };
    const struct passage later = { .section = slice_from_str(later_section), .begin = 900 };
    assert_false(heading_match_follows(&later, &earlier));
    return heading_match_follows(&earlier, &later);
}

static void test_a_heading_that_undoes_what_is_asked_does_not_match(void **state)
{
    (void)state;
    const char *const removal = "Installing larch > Uninstallation > Windows";
    assert_false(matches("install larch on Windows", removal, "Delete it.", true));
    assert_true(matches("uninstall larch on Windows", removal, "Delete it.", true));
    assert_true(matches("install larch on Unix", "Installing larch > Unix", "Run it.", true));
}

static void test_a_section_matches_only_by_its_first_subheading(void **state)
{
    (void)state;
    const char *const text = "Shell profiles\n\nThey are changed too.";
    assert_true(matches("install larch", "The larch installer", text, true));
    assert_false(matches("install larch", "The larch installer", text, false));
    assert_true(matches("shell profiles", "The larch installer", text, false));
}

static void test_a_passage_follows_one_of_a_part_of_its_section(void **state)
{
    (void)state;
    assert_true(follows("Setup > Path", "Setup"));
    assert_true(follows("Setup", "Setup"));
    assert_false(follows("Setup", "Setup > Path"));
    assert_false(follows("Setups", "Setup"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_heading_that_undoes_what_is_asked_does_not_match),
        cmocka_unit_test(test_a_section_matches_only_by_its_first_subheading),
        cmocka_unit_test(test_a_passage_follows_one_of_a_part_of_its_section),
    };
    return cmocka_run_group_tests_name("heading_match", tests, NULL, NULL);
}
