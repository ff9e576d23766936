/* Which words of a question count when it is compared with texts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/retrieve/keywords.h"

static void check_prefers(const char *question, const char *better, const char *worse)
{
    const struct overlap_text texts[] = { { { slice_from_str(better) } },
                                          { { slice_from_str(worse) } } };
    struct arena arena;
    float overlap[2];
    arena_init(&arena, 1u << 20);
    assert_int_equal(keywords_overlap(slice_from_str(question), texts, 2, &arena, overlap),
                     SHOAL_OK);
    if (overlap[0] <= overlap[1]) {
        fail_msg("%s: %.2f, but %.2f", question, (double)overlap[0], (double)overlap[1]);
    }
    arena_release(&arena);
}

static void test_the_words_that_ask_do_not_count(void **state)
{
    (void)state;
    check_prefers("How do I set a timeout?", "Set the timeout.", "How a timeout works, I do know.");
    check_prefers("Wie kann ich den Hafen finden?", "Hafen", "Wie ich den Turm sehen kann.");
    check_prefers("How many directors?", "There are five directors.", "Many members vote.");
    check_prefers("Is she also a director?", "She is a director.", "She also votes.");
}

static void test_a_name_counts_though_it_is_spelled_like_a_stop_word(void **state)
{
    (void)state;
    check_prefers("Who leads the IT team?", "Ada leads IT.", "Ben leads sales.");
    check_prefers("What does plan A cost?", "Plan A costs 5.", "Plan B costs 7.");
}

static void test_a_question_without_keywords_keeps_its_words(void **state)
{
    (void)state;
    check_prefers("to be or not to be", "To be, or not to be.", "The rest is silence.");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_words_that_ask_do_not_count),
        cmocka_unit_test(test_a_name_counts_though_it_is_spelled_like_a_stop_word),
        cmocka_unit_test(test_a_question_without_keywords_keeps_its_words),
    };
    return cmocka_run_group_tests_name("keywords", tests, NULL, NULL);
}
