/* Which sentences of a document make its summary. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/rag/answer/summary.h"

static size_t list(struct passage *texts, size_t len, struct arena *arena,
                   struct summary_sentence *out)
{
    size_t found = 0;
    for (size_t i = 0; i < len; i++) {
        assert_int_equal(passage_set_parts(&texts[i], arena), SHOAL_OK);
    }
    assert_int_equal(summary_list(texts, len, arena, out, &found), SHOAL_OK);
    return found;
}

static void test_only_what_stands_alone_is_listed(void **state)
{
    (void)state;
    struct arena arena;
    struct summary_sentence found[SUMMARY_SENTENCES_MAX];
    struct passage texts[] = {
        { .section = SLICE_LIT("House > Rules"),
          .text = SLICE_LIT(
              "House rules\n\nThe house has room for six guests. It was built in 1890. Is "
              "there a garden? Yes.\n\nBring these things:\n\n- a warm blanket for each "
              "guest\n- shoes\n") },
        { .section = SLICE_LIT("House > Rules"),
          .text = SLICE_LIT("Smoking is forbidden in all of the rooms.") },
        { .section = SLICE_LIT("House > Bins"),
          .text = SLICE_LIT("The blue bin is collected on Mondays.") },
    };
    arena_init(&arena, 1u << 20);
    assert_int_equal(list(texts, 3, &arena, found), 3);
    assert_true(slice_is(found[0].sentence, "The house has room for six guests."));
    assert_true(slice_is(found[1].sentence, "Smoking is forbidden in all of the rooms."));
    assert_true(found[0].before == 0 && found[1].before == 1 && found[2].before == 0);
    assert_int_equal(found[2].text, 2);
    assert_int_equal(list(texts, 0, &arena, found), 0);
    arena_release(&arena);
}

/* A paragraph may go on in the next piece, which repeats the end of the one before. */
static void test_what_a_piece_repeats_is_listed_once(void **state)
{
    (void)state;
    static const char again[] = "The old mill stands for sale. ";
    struct arena arena;
    struct summary_sentence found[SUMMARY_SENTENCES_MAX];
    struct passage texts[] = {
        { .text = SLICE_LIT("The river is deep and cold. The old mill stands for sale.") },
        { .text = SLICE_LIT("The old mill stands for sale. Nobody wants to buy the mill."),
          .context = SLICE_LIT(again) },
    };
    arena_init(&arena, 1u << 20);
    assert_int_equal(list(texts, 2, &arena, found), 3);
    assert_true(slice_is(found[1].sentence, "The old mill stands for sale."));
    assert_true(slice_is(found[2].sentence, "Nobody wants to buy the mill."));
    arena_release(&arena);
}

static void test_a_table_is_listed_by_its_rows(void **state)
{
    (void)state;
    struct arena arena;
    struct summary_sentence found[SUMMARY_SENTENCES_MAX];
    struct passage table = { .text = SLICE_LIT(
                                 "Repair: Puncture | Price: 14\nRepair: Chain | Price: 32") };
    arena_init(&arena, 1u << 20);
    assert_int_equal(list(&table, 1, &arena, found), 2);
    assert_true(slice_is(found[1].sentence, "Repair: Chain | Price: 32"));
    arena_release(&arena);
}

static void test_a_numbered_clause_is_listed_without_its_number(void **state)
{
    (void)state;
    struct arena arena;
    struct summary_sentence found[SUMMARY_SENTENCES_MAX];
    struct passage clauses = {
        .text = SLICE_LIT("1. The tenant pays the rent in advance.\n2. make certain decisions "
                          "alone.\n3) Pets are allowed in the garden.")
    };
    arena_init(&arena, 1u << 20);
    assert_int_equal(list(&clauses, 1, &arena, found), 2);
    assert_true(slice_is(found[0].sentence, "The tenant pays the rent in advance."));
    assert_true(slice_is(found[1].sentence, "Pets are allowed in the garden."));
    arena_release(&arena);
}

/* Of a book each chapter has its say, by what it begins with. */
static void test_all_sections_are_listed_from_alike(void **state)
{
    (void)state;
    static char names[64][3];
    struct arena arena;
    struct passage texts[64] = { 0 };
    struct summary_sentence found[SUMMARY_SENTENCES_MAX];
    for (size_t i = 0; i < 64; i++) {
        names[i][0] = (char)('0' + i / 8);
        names[i][1] = (char)('0' + i % 8);
        texts[i].section = slice_from_str(names[i]);
        texts[i].text = SLICE_LIT("This chapter tells of the sea. Whales live in the deep sea. "
                                  "Sailors fear storms at sea. Nobody knows the sea's bottom.");
    }
    arena_init(&arena, 16u << 20);
    assert_int_equal(list(texts, 64, &arena, found), SUMMARY_SENTENCES_MAX);
    for (size_t i = 0; i < SUMMARY_SENTENCES_MAX; i++) {
        assert_true(slice_is(found[i].sentence, "This chapter tells of the sea."));
        assert_in_range(found[i].text, i * 64 / SUMMARY_SENTENCES_MAX,
                        (i + 1) * 64 / SUMMARY_SENTENCES_MAX);
    }
    assert_int_equal(list(texts, 10, &arena, found), 13); /* The first paragraph is whole. */
    assert_int_equal(list(texts, 3, &arena, found), 12);  /* too few begin, so all have their say */
    arena_release(&arena);
}

static void test_the_chosen_tell_most_and_each_something_else(void **state)
{
    (void)state;
    struct summary_sentence s[12] = { { .text = 0 } };
    float vectors[12][2] = { { 0 } };
    size_t chosen[SUMMARY_CHOSEN_MAX];
    size_t len = 0;
    size_t others = 0;
    for (size_t i = 0; i < 12; i++) { /* nine say one thing, and the last three another */
        s[i].text = i;
        vectors[i][i < 9 ? 0 : 1] = 1;
    }
    summary_choose(s, 12, &vectors[0][0], 2, 0, chosen, &len);
    assert_int_equal(len, 5);
    assert_int_equal(chosen[0], 0); /* where authors say what follows */
    for (size_t i = 0; i < len; i++) {
        others += chosen[i] >= 9;
        assert_true(i == 0 || chosen[i] > chosen[i - 1]);
    }
    assert_in_range(others, 1, 2);
    summary_choose(s, 2, &vectors[0][0], 2, 0, chosen, &len);
    assert_int_equal(len, 2);
    summary_choose(s, 0, &vectors[0][0], 2, 0, chosen, &len);
    assert_int_equal(len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_what_stands_alone_is_listed),
        cmocka_unit_test(test_what_a_piece_repeats_is_listed_once),
        cmocka_unit_test(test_a_table_is_listed_by_its_rows),
        cmocka_unit_test(test_a_numbered_clause_is_listed_without_its_number),
        cmocka_unit_test(test_all_sections_are_listed_from_alike),
        cmocka_unit_test(test_the_chosen_tell_most_and_each_something_else),
    };
    return cmocka_run_group_tests_name("summary", tests, NULL, NULL);
}
