/* Lists of a text, and which of their items are wanted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/rag/answer/listing.h"

/* Returns the number of the text's lists of this kind. */
static size_t find(const char *text, enum listing_kind kind, struct arena *arena,
                   struct found_list **out)
{
    static struct passages all = { .len = 1 };
    size_t len = 0;
    size_t kept = 0;
    all.list[0] = (struct passage){ .text = slice_from_str(text) };
    assert_int_equal(passage_set_parts(all.list, arena), SHOAL_OK);
    assert_int_equal(listing_find(&all, arena, out, &len), SHOAL_OK);
    for (size_t i = 0; i < len; i++) {
        if ((*out)[i].kind == kind) {
            (*out)[kept++] = (*out)[i];
        }
    }
    return kept;
}

static void test_lists_are_found_with_what_introduces_them(void **state)
{
    (void)state;
    static const char text[] =
        "Bring these:\n\n- a vest\n- shoes\n\nThe boats are red. Nobody "
        "swims.\n\n- Pike\n- Heron\n\nIt is a table.\n\nBoat: Pike | Day: 20";
    struct arena arena;
    struct found_list *lists = NULL;
    arena_init(&arena, 1u << 20);
    assert_int_equal(find(text, LISTING_ITEMS, &arena, &lists), 2);
    assert_true(slice_is(lists[0].above, "Bring these:"));
    assert_true(slice_is(lists[0].items[0].text, "- a vest"));
    assert_int_equal(lists[0].len, 2);
    assert_true(slice_is(lists[0].items[1].text, "- shoes"));
    assert_true(slice_is(lists[1].above, ""));
    assert_true(slice_is(lists[1].items[1].text, "- Heron"));
    assert_int_equal(find("Nobody swims.", LISTING_ITEMS, &arena, &lists), 0);
    arena_release(&arena);
}

/* The first list of this kind must have two items, of which this is the second. */
static void check_second(const char *text, enum listing_kind kind, const char *second)
{
    struct arena arena;
    struct found_list *list = NULL;
    arena_init(&arena, 1u << 20);
    assert_int_equal(find(text, kind, &arena, &list), 1);
    assert_int_equal(list->len, 2);
    assert_true(slice_is(list->items[1].text, second));
    arena_release(&arena);
}

static void test_numbered_items_are_one_list_whatever_stands_between(void **state)
{
    (void)state;
    check_second("1. Fetch it.\n\nget all\n\nIt takes long.\n\n2. Build it.", LISTING_ITEMS,
                 "2. Build it.");
}

static void test_rows_and_headings_are_lists_too(void **state)
{
    (void)state;
    check_second("- Oars cost extra. Ask for them.\n- Vests are free.", LISTING_ITEMS,
                 "- Vests are free.");
    check_second("- int\n- str | None", LISTING_ITEMS, "- str | None");
    check_second("Boat: Pike | Day: 20\nBoat: Heron | Day: 90", LISTING_ROWS,
                 "Boat: Heron | Day: 90");
    check_second("Pike\n\nIt has oars.\n\nHeron\n\nIt has sails.", LISTING_HEADINGS, "Heron");
}

static float share(const char *subject, const char *text)
{
    struct arena arena;
    float out = -1;
    arena_init(&arena, 1u << 20);
    assert_int_equal(listing_share(slice_from_str(subject), slice_from_str(text), &arena, &out),
                     SHOAL_OK);
    arena_release(&arena);
    return out;
}

static void test_general_words_say_nothing_of_the_subject(void **state)
{
    (void)state;
    assert_true(share("file types", "Kinds of files") == 1);
    assert_true(share("countries in Oceania", "Countries") == 0.5f);
    assert_true(share("types", "Types") == 0);
    assert_true(share("", "Countries") == 0);
}

/* `kept` has the first letter of each item that stays. */
static void check_narrowed(const char *subject, bool is_negated, const char *kept)
{
    struct arena arena;
    struct found_list *list = NULL;
    arena_init(&arena, 1u << 20);
    assert_int_equal(find("- Fiji, in Oceania\n- Chad, in Africa\n- Peru, in South America",
                          LISTING_ITEMS, &arena, &list),
                     1);
    assert_int_equal(
        listing_narrow(slice_from_str(subject), is_negated, SLICE_LIT("Countries"), &arena, list),
        SHOAL_OK);
    assert_int_equal(list->len, strlen(kept));
    assert_int_equal(list->len + list->unwanted_len, 3);
    for (size_t i = 0; i < list->len; i++) {
        assert_int_equal(list->items[i].text.data[2], kept[i]);
    }
    arena_release(&arena);
}

static void test_a_list_is_narrowed_by_words_that_tell_its_items_apart(void **state)
{
    (void)state;
    check_narrowed("countries in Oceania", false, "F");
    check_narrowed("countries in South America", false, "P");
    check_narrowed("countries", false, "FCP");
    check_narrowed("names of countries", false, "FCP");
    check_narrowed("countries in Atlantis", false, "FCP");
    check_narrowed("countries in 東京都", false, "FCP");
}

static void test_a_negation_wants_the_other_items(void **state)
{
    (void)state;
    check_narrowed("countries that are not in Africa", true, "FP");
    check_narrowed("countries except Chad and Fiji", true, "P");
    check_narrowed("countries without 東京都, 大阪府", true, "FCP");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lists_are_found_with_what_introduces_them),
        cmocka_unit_test(test_numbered_items_are_one_list_whatever_stands_between),
        cmocka_unit_test(test_rows_and_headings_are_lists_too),
        cmocka_unit_test(test_general_words_say_nothing_of_the_subject),
        cmocka_unit_test(test_a_list_is_narrowed_by_words_that_tell_its_items_apart),
        cmocka_unit_test(test_a_negation_wants_the_other_items),
    };
    return cmocka_run_group_tests_name("listing", tests, NULL, NULL);
}
