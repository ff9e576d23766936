/* Which texts the models for English are trusted with. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/retrieve/english.h"

static void check(bool wanted, const char *const *questions, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const bool found = english_is(slice_from_str(questions[i]));
        if (found != wanted) {
            fail_msg("%s: %d, not %d", questions[i], (int)found, (int)wanted);
        }
    }
}

static void test_english_is_told_by_its_small_words(void **state)
{
    (void)state;
    static const char *const questions[] = { "When does the harbour open?",
                                             "What is in the file?",
                                             "WHO WAS THE MAYOR?",
                                             "How do I use dpkg-statoverride",
                                             "umask",
                                             "Hi!",
                                             "XK-1042",
                                             "2fa",
                                             "training budget per year",
                                             "pod name",
                                             "debug mode",
                                             "c api",
                                             "Where is the caf\xC3\xA9?",
                                             "" };
    check(true, questions, sizeof(questions) / sizeof(questions[0]));
}

static void test_other_languages_are_told_by_theirs(void **state)
{
    (void)state;
    static const char *const questions[] = { "Wann macht der Hafen auf?",
                                             "Was ist das f\xC3\xBCr ein Turm?",
                                             "Was war die Ursache?",
                                             "Wann war die Versammlung?",
                                             "die Kündigungsfrist",
                                             "l'adresse",
                                             "Quand ouvre le port de la ville ?",
                                             "¿Cuándo abre el puerto?",
                                             "¿Hasta cuándo puedo cancelar gratis?",
                                             "Quando apre il porto della citt\xC3\xA0?" };
    check(false, questions, sizeof(questions) / sizeof(questions[0]));
}

static void test_other_letters_are_not_english(void **state)
{
    (void)state;
    /* "When does the harbour open?" in Russian and Japanese, the latter with a name. */
    static const char *const questions[] = {
        "\xD0\x9A\xD0\xBE\xD0\xB3\xD0\xB4\xD0\xB0 \xD0\xBF\xD0\xBE\xD1\x80\xD1\x82?",
        "\xE6\xB8\xAF\xE3\x81\xAF\xE3\x81\x84\xE3\x81\xA4\xE9\x96\x8B\xE3\x81\x8F USB",
    };
    check(false, questions, sizeof(questions) / sizeof(questions[0]));
}

static void test_a_repeated_cell_is_no_language(void **state)
{
    (void)state;
    static const char *const sheet[] = { "Invoice,Boat\nH-1,Skua\nH-2,Tern\nH-3,Eider\nH-4,Tern" };
    check(true, sheet, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_english_is_told_by_its_small_words),
        cmocka_unit_test(test_other_languages_are_told_by_theirs),
        cmocka_unit_test(test_a_repeated_cell_is_no_language),
        cmocka_unit_test(test_other_letters_are_not_english),
    };
    return cmocka_run_group_tests_name("english", tests, NULL, NULL);
}
