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

static void test_rows_headings_and_paragraphs_are_lists_too(void **state)
{
    (void)state;
    check_second("- Oars cost extra. Ask for them.\n- Vests are free.", LISTING_ITEMS,
                 "- Vests are free.");
    check_second("- int\n- str | None", LISTING_ITEMS, "- str | None");
    check_second("Boat: Pike | Day: 20\nBoat: Heron | Day: 90", LISTING_ROWS,
                 "Boat: Heron | Day: 90");
    check_second("Pike\n\nIt has oars.\n\nHeron\n\nIt has sails.", LISTING_HEADINGS, "Heron");
    check_second("Ada led from 1990. She left.\n\nBo led from 1995.", LISTING_PARAGRAPHS,
                 "Bo led from 1995.");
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

static void test_a_list_is_narrowed_by_words_that_tell_its_items_apart(void **state)
{
    (void)state;
    const struct slice items[] = { SLICE_LIT("- Fiji, in Oceania"), SLICE_LIT("- Chad, in Africa"),
                                   SLICE_LIT("- Peru, in South America") };
    static const struct {
        const char *subject;
        bool wanted[3];
    } list[] = {
        { "countries in Oceania", { true, false, false } },
        { "countries in South America", { false, false, true } },
        { "countries", { true, true, true } },
        { "names of countries", { true, true, true } },
        { "countries in Atlantis", { true, true, true } },
    };
    for (size_t i = 0; i < sizeof(list) / sizeof(list[0]); i++) {
        struct arena arena;
        bool wanted[3] = { false };
        arena_init(&arena, 1u << 20);
        assert_int_equal(listing_narrow(slice_from_str(list[i].subject), SLICE_LIT("Countries"),
                                        items, 3, &arena, wanted),
                         SHOAL_OK);
        for (size_t k = 0; k < 3; k++) {
            assert_int_equal(wanted[k], list[i].wanted[k]);
        }
        arena_release(&arena);
    }
}

static void test_a_negation_wants_the_other_items(void **state)
{
    (void)state;
    const struct slice items[] = { SLICE_LIT("- Fax sends faxes (deprecated)"),
                                   SLICE_LIT("- Mail sends letters, and is not deprecated"),
                                   SLICE_LIT("- Chat (not signed)") };
    static const struct {
        const char *subject, *heading;
        bool wanted[3];
    } list[] = {
        { "deprecated plugins", "Plugins", { true, false, false } },
        { "plugins that are not deprecated", "Plugins", { false, true, true } },
        { "plugins that don't send letters", "Plugins", { true, false, true } },
        { "plugins except Chat", "Plugins", { true, true, false } },
        { "plugins except Chat and Fax", "Plugins", { false, true, false } },
        { "plugins except Chat, Mail", "Plugins", { true, false, false } },
        { "non-deprecated plugins", "Plugins", { false, true, false } },
        { "plugins without 東京都, 大阪府", "Plugins", { true, true, true } },
        { "plugins in 東京都", "Plugins", { true, true, true } },
        { "signed plugins", "Plugins", { true, true, false } },
        { "non-free plugins", "Plugins > Non-free", { true, true, true } },
        { "non free plugins", "Plugins > Non-free", { true, true, true } },
        { "plugins that are not tested", "Tested plugins", { false, false, false } },
        { "plugins that are not tested", "Not tested", { true, true, true } },
    };
    for (size_t i = 0; i < sizeof(list) / sizeof(list[0]); i++) {
        struct arena arena;
        bool wanted[3] = { false };
        arena_init(&arena, 1u << 20);
        assert_int_equal(listing_narrow(slice_from_str(list[i].subject),
                                        slice_from_str(list[i].heading), items, 3, &arena, wanted),
                         SHOAL_OK);
        assert_memory_equal(wanted, list[i].wanted, sizeof(wanted));
        arena_release(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lists_are_found_with_what_introduces_them),
        cmocka_unit_test(test_numbered_items_are_one_list_whatever_stands_between),
        cmocka_unit_test(test_rows_headings_and_paragraphs_are_lists_too),
        cmocka_unit_test(test_general_words_say_nothing_of_the_subject),
        cmocka_unit_test(test_a_list_is_narrowed_by_words_that_tell_its_items_apart),
        cmocka_unit_test(test_a_negation_wants_the_other_items),
    };
    return cmocka_run_group_tests_name("listing", tests, NULL, NULL);
}
