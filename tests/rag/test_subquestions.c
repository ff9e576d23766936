/* The questions of a message. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "rag/question/subquestions.h"

/* `expected` has a bar behind each question, and then the number of those that were left out. */
static void check(const char *message, const char *expected)
{
    struct arena arena;
    struct buf found;
    struct subquestions all;
    arena_init(&arena, 1u << 20);
    buf_init(&found, 1u << 20);
    assert_int_equal(subquestions_of(slice_from_str(message), &arena, &all), SHOAL_OK);
    for (size_t i = 0; i < all.len; i++) {
        (void)buf_printf(&found, "%.*s|", (int)all.list[i].len, all.list[i].data);
    }
    assert_int_equal(buf_printf(&found, "%zu", all.left_out), SHOAL_OK);
    assert_string_equal(buf_cstr(&found), expected);
    buf_release(&found);
    arena_release(&arena);
}

static void test_each_asking_sentence_is_a_question(void **state)
{
    (void)state;
    check("When does it open? Who has the key?", "When does it open?|Who has the key?|0");
    check("I have a van. Where do I park? It is long. Is there a fee? Thanks.",
          "I have a van. Where do I park?|It is long. Is there a fee? Thanks.|0");
    check("博物馆什么时候开门？门票多少钱？", "博物馆什么时候开门？|门票多少钱？|0");
    check("when does it open\r\n\r\nwho has the key\n", "when does it open|who has the key|0");
    check("Who? When? Where? Why? How? What?", "Who?|When?|Where?|Why?|2");
}

static void test_and_joins_questions(void **state)
{
    (void)state;
    check("When does it open, and how much is a ticket?",
          "When does it open?|how much is a ticket?|0");
    check("Which port has A and which port has B?", "Which port has A?|which port has B?|0");
    check("Wann öffnet das Bad und was kostet es?", "Wann öffnet das Bad?|was kostet es?|0");
}

static void test_one_question_stays_whole(void **state)
{
    (void)state;
    static const char *const single[] = {
        "opening hours",
        "where is the key\nof the shed",
        "Can you help me? Where is the key? Any ideas?",
        "When and where was Selma built?",
        "Tell me about the key and how to get it.",
        "What is a shard and how it works?",
        "Which actor played Tom and who also wrote the film?",
        "Who decides how and when members pay?",
    };
    for (size_t i = 0; i < sizeof(single) / sizeof(single[0]); i++) {
        struct arena arena;
        struct subquestions all;
        arena_init(&arena, 1u << 20);
        assert_int_equal(subquestions_of(slice_from_str(single[i]), &arena, &all), SHOAL_OK);
        assert_int_equal(all.len, 1);
        assert_true(slice_is(all.list[0], single[i]));
        arena_release(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_asking_sentence_is_a_question),
        cmocka_unit_test(test_and_joins_questions),
        cmocka_unit_test(test_one_question_stays_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
