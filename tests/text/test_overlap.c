/* How much of a question each of several texts has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "text/overlap.h"

#include <string.h>

#define TEXTS_MAX 6

/* Holds that the text `wanted` has the most of the question, and returns how much. */
static float check(const char *question, const char *const *texts, size_t len, size_t wanted)
{
    struct overlap_text list[TEXTS_MAX] = { 0 };
    float found[TEXTS_MAX];
    struct arena arena;
    arena_init(&arena, 1u << 20);
    for (size_t i = 0; i < len; i++) {
        list[i].parts[i % OVERLAP_PARTS] = slice_from_str(texts[i]);
    }
    assert_int_equal(overlap_measure(slice_from_str(question), list, len, &arena, found, NULL),
                     SHOAL_OK);
    for (size_t i = 0; i < len; i++) {
        assert_true(found[i] >= 0 && found[i] <= 1.0001f);
        if (i != wanted && found[i] >= found[wanted]) {
            fail_msg("%s: text %zu has %.3f, text %zu %.3f", question, i, (double)found[i], wanted,
                     (double)found[wanted]);
        }
    }
    arena_release(&arena);
    return found[wanted];
}

static void test_what_most_texts_have_counts_little(void **state)
{
    (void)state;
    static const char *const english[] = { "What is it that the wind does to the sea?",
                                           "The harbour opens at six.",
                                           "What the pilot does is secret.",
                                           "What is said of the clock is wrong.",
                                           "This is what the baker does.",
                                           "That is the mayor, or what is left of him." };
    static const char *const german[] = { "Was ist es, was der Wind mit dem Meer macht?",
                                          "Der Hafen macht um sechs auf.",
                                          "Was der Lotse macht, ist geheim.",
                                          "Was der Uhr fehlt, ist ein Zeiger.",
                                          "Das ist es, was der Bauer macht.",
                                          "Das ist der Graf, oder was von ihm blieb." };
    (void)check("What is the harbour?", english, 6, 1);
    (void)check("Was ist der Hafen?", german, 6, 1);
}

static void test_forms_and_typing_errors_of_a_word_are_found(void **state)
{
    (void)state;
    static const char *const texts[] = { "The bread is baked for fifty minutes.",
                                         "The harbour is open at night.", "The sea is wide." };
    (void)check("the harbours", texts, 3, 1);
    (void)check("the habrour", texts, 3, 1);
    (void)check("BAKED BREDA", texts, 3, 0);
}

static void test_names_with_digits_must_be_the_same(void **state)
{
    (void)state;
    static const char *const texts[] = { "Version 2.4.7 has it.", "Version 2.4.1 has it.",
                                         "Version 24.1 has it." };
    (void)check("version 2.4.1", texts, 3, 1);
    (void)check("Is it in 24.1?", texts, 3, 2);
}

static void test_marks_and_case_make_no_difference(void **state)
{
    (void)state;
    static const char *const texts[] = { "Le caf\xC3\xA9 est ferm\xC3\xA9.", "La mer est grande.",
                                         "\xD0\x9C\xD0\x9E\xD0\xA0\xD0\x95" };
    assert_true(check("CAFE", texts, 3, 0) > 0.99f);
    assert_true(check("\xD0\xBC\xD0\xBE\xD1\x80\xD0\xB5", texts, 3, 2) > 0.99f);
}

static void test_texts_without_blanks_are_compared(void **state)
{
    (void)state;
    /* "The harbour opens at six." "The sea is wide."; "When does the harbour open?" */
    static const char *const texts[] = {
        "\xE6\xB5\xB7\xE3\x81\xAF\xE5\xBA\x83\xE3\x81\x84\xE3\x80\x82",
        "\xE6\xB8\xAF\xE3\x81\xAF\xE5\x85\xAD\xE6\x99\x82\xE3\x81\xAB"
        "\xE9\x96\x8B\xE3\x81\x8F\xE3\x80\x82"
    };
    (void)check(
        "\xE6\xB8\xAF\xE3\x81\xAF\xE3\x81\x84\xE3\x81\xA4\xE9\x96\x8B\xE3\x81\x8F\xEF\xBC\x9F",
        texts, 2, 1);
}

static void test_nothing_overlaps_with_nothing(void **state)
{
    (void)state;
    struct overlap_text texts[] = { { .parts = { SLICE_LIT("a text") } }, { .parts = { { 0 } } } };
    char bytes[300];
    float found[2];
    struct arena arena;
    arena_init(&arena, 1u << 20);
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (char)(i * 7);
    }
    assert_int_equal(overlap_measure(SLICE_LIT("?"), texts, 2, &arena, found, NULL), SHOAL_OK);
    assert_true(found[0] == 0 && found[1] == 0);
    assert_int_equal(overlap_measure(SLICE_LIT("text"), texts, 0, &arena, found, NULL), SHOAL_OK);
    const struct slice any = slice_make(bytes, sizeof(bytes));
    texts[1].parts[0] = any;
    assert_int_equal(overlap_measure(any, texts, 2, &arena, found, NULL), SHOAL_OK);
    assert_true(found[1] > 0.9f);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_most_texts_have_counts_little),
        cmocka_unit_test(test_forms_and_typing_errors_of_a_word_are_found),
        cmocka_unit_test(test_names_with_digits_must_be_the_same),
        cmocka_unit_test(test_marks_and_case_make_no_difference),
        cmocka_unit_test(test_texts_without_blanks_are_compared),
        cmocka_unit_test(test_nothing_overlaps_with_nothing),
    };
    return cmocka_run_group_tests_name("overlap", tests, NULL, NULL);
}
