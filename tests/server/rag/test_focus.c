/* Which sentences of a passage a question is taken to be about. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/rag/answer/focus.h"

#include <string.h>

static void check(const char *question, const char *text, const char *wanted)
{
    struct arena arena;
    struct slice found;
    arena_init(&arena, 1u << 20);
    assert_int_equal(focus_find(slice_from_str(question), slice_from_str(text), &arena, &found),
                     SHOAL_OK);
    assert_int_equal(found.len, strlen(wanted));
    assert_memory_equal(found.data, wanted, found.len);
    arena_release(&arena);
}

static void test_rare_words_count_more(void **state)
{
    (void)state;
    check("What reports the disk space of a directory tree?",
          "Programs report disk space. One reports the disk space of the file system. "
          "Another reports the disk space of the directory tree. The last reports mounts.",
          "One reports the disk space of the file system. "
          "Another reports the disk space of the directory tree.");
}

static void test_first_and_last_sentence_have_one_neighbour(void **state)
{
    (void)state;
    check("Who built the lighthouse?", "Anna built the lighthouse. It is tall. Ships see it.",
          "Anna built the lighthouse. It is tall.");
    check("Who built the lighthouse?", "Ships see it. It is tall. Anna built the lighthouse.",
          "It is tall. Anna built the lighthouse.");
}

static void test_text_without_a_word_of_the_question_is_left_whole(void **state)
{
    (void)state;
    check("Who built the lighthouse?", "One thing. Another thing. A third.",
          "One thing. Another thing. A third.");
    check("Who?", "One thing.", "One thing.");
    check("Who?", "", "");
}

static void test_around_an_answer_are_whole_sentences(void **state)
{
    (void)state;
    const struct slice text = SLICE_LIT("Ships see it. Anna Berg built it.  It is tall.");
    static const struct {
        const char *answer;
        const char *wanted;
    } cases[] = {
        { "Ships", "Ships see it." },
        { "Berg", "Anna Berg built it." },
        { "it.  It", "Anna Berg built it.  It is tall." },
        { "tall.", "It is tall." },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const size_t begin = (size_t)(strstr(text.data, cases[i].answer) - text.data);
        struct arena arena;
        struct slice found;
        arena_init(&arena, 1u << 20);
        assert_int_equal(focus_around(text, begin, begin + strlen(cases[i].answer), &arena, &found),
                         SHOAL_OK);
        assert_int_equal(found.len, strlen(cases[i].wanted));
        assert_memory_equal(found.data, cases[i].wanted, found.len);
        arena_release(&arena);
    }
}

static const char manual[] = "On Debian\n\nLarch is in the official sources:\n\napt install "
                             "larch\n\nOn Arch Linux\n\nLarch is in the official sources:\n\n"
                             "pacman -S larch\n\nOn Fedora\n\nThere is no package yet.";

/* The sentence alone would say nothing, and each section has the same one. */
static void test_a_colon_brings_what_it_introduces(void **state)
{
    (void)state;
    check("How do I install Larch on Arch Linux?", manual,
          "Larch is in the official sources:\n\npacman -S larch");
    check("How do I install Larch on Debian?", manual,
          "Larch is in the official sources:\n\napt install larch");
    check("Which ropes do I need?", "Bring these:\n\n- a helmet\n- two ropes\n- shoes",
          "Bring these:\n\n- a helmet\n- two ropes");
}

/* A list of questions and answers has the words of the question in the question. */
static void test_a_question_is_not_its_answer(void **state)
{
    (void)state;
    static const char faq[] =
        "I use another system. How can I move to Larch?\n\nInstall it anew, and "
        "copy your files.\n\nCan Larch delete folders?\n\nYes, but it asks.";
    check("How do I move to Larch?", faq, "Install it anew, and copy your files.");
    check("Can Larch delete folders?", faq, "Yes, but it asks.");
}

/* "2.0.0" stands two headings above, and only once. */
static void test_headings_of_headings_count(void **state)
{
    (void)state;
    static const char changes[] = "2.0.0\n\nAdded\n\n- A view as a map.\n\nRemoved\n\n- The colour "
                                  "option.\n\n1.0.0\n\nAdded\n\n- French texts.\n\nRemoved\n\n- "
                                  "The sound option.";
    check("What was removed in version 2.0.0?", changes, "- The colour option.");
    check("What was removed in version 1.0.0?", changes, "- The sound option.");
    check("What was added in version 1.0.0?", changes, "- French texts.");
}

static void test_a_row_stands_alone(void **state)
{
    (void)state;
    check("What is the full size of Chess?",
          "App: Mail | Full size: 17.8 MB\nApp: Chess | Full size: 71.1 MB\nApp: Maps | Full "
          "size: 32.7 MB",
          "App: Chess | Full size: 71.1 MB");
}

static void test_without_memory_it_says_so(void **state)
{
    (void)state;
    struct arena arena;
    struct slice found;
    arena_init(&arena, 64);
    assert_int_equal(focus_find(SLICE_LIT("who"), SLICE_LIT("One. Two."), &arena, &found),
                     SHOAL_ENOMEM);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rare_words_count_more),
        cmocka_unit_test(test_first_and_last_sentence_have_one_neighbour),
        cmocka_unit_test(test_text_without_a_word_of_the_question_is_left_whole),
        cmocka_unit_test(test_around_an_answer_are_whole_sentences),
        cmocka_unit_test(test_a_colon_brings_what_it_introduces),
        cmocka_unit_test(test_a_question_is_not_its_answer),
        cmocka_unit_test(test_headings_of_headings_count),
        cmocka_unit_test(test_a_row_stands_alone),
        cmocka_unit_test(test_without_memory_it_says_so),
    };
    return cmocka_run_group_tests_name("focus", tests, NULL, NULL);
}
