/* Records in the catalog's map. */
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_records.h"
#include "tests/server/catalog/catalog_fixture.h"

#include <stdio.h>
#include <string.h>

static enum shoal_err put(struct fixture *f, const char *kind, const char *name, const char *value,
                          uint64_t revision)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_record(&command, kind, slice_from_str(name), slice_from_str(value),
                                 revision);
    return apply(f, &command);
}

static const struct catalog_record *record(struct fixture *f, const char *kind, const char *name)
{
    return catalog_records_find(f->map, kind, slice_from_str(name));
}

static void test_a_change_of_another_revision_is_refused(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(put(f, "pin", "a", "1", 7), SHOAL_ECONFLICT);
    assert_int_equal(put(f, "pin", "a", "{\"x\": 1.10}", 0), SHOAL_OK);
    assert_string_equal(record(f, "pin", "a")->value.data, "{\"x\": 1.10}");
    const uint64_t first = record(f, "pin", "a")->revision;
    assert_int_equal(put(f, "pin", "a", "2", 0), SHOAL_ECONFLICT);
    assert_int_equal(put(f, "pin", "a", "2", first), SHOAL_OK);
    assert_int_equal(put(f, "pin", "a", "3", first), SHOAL_ECONFLICT);
    assert_int_equal(put(f, "pin", "a", "", first), SHOAL_ECONFLICT);
    assert_int_equal(put(f, "pin", "a", "4", RECORD_ANY), SHOAL_OK);
    assert_string_equal(record(f, "pin", "a")->value.data, "4");
    assert_int_equal(put(f, "pin", "a", "", RECORD_ANY), SHOAL_OK);
    assert_null(record(f, "pin", "a"));
    assert_int_equal(put(f, "pin", "a", "", RECORD_ANY), SHOAL_ENOTFOUND);
}

static void test_each_kind_is_listed_apart_and_sorted(void **state)
{
    struct fixture *f = *state;
    static const char *const keys[][2] = {
        { "pin", "é" }, { "pins", "a" }, { "pin", "b/\"c\"" }, { "pi", "z" }, { "pin", "a" },
    };
    size_t len = 0;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        assert_int_equal(put(f, keys[i][0], keys[i][1], "\"\\n\"", 0), SHOAL_OK);
    }
    struct catalog_record *const *list = catalog_records_list(f->map, "pin", &len);
    assert_int_equal(len, 3);
    assert_string_equal(list[0]->name, "a");
    assert_string_equal(list[1]->name, "b/\"c\"");
    assert_string_equal(list[2]->name, "é");
    assert_null(catalog_records_list(f->map, "p", &len));
    assert_int_equal(len, 0);
    assert_kept(f);
}

static void test_records_are_bounded(void **state)
{
    struct fixture *f = *state;
    static char text[RECORD_VALUE_MAX + 2];
    memset(text, ' ', RECORD_VALUE_MAX + 1);
    text[RECORD_VALUE_MAX] = '1';
    assert_int_equal(put(f, "pin", "a", text, 0), SHOAL_EVALIDATION);
    assert_int_equal(put(f, "pin", "a", text + 1, 0), SHOAL_OK);
    assert_int_equal(put(f, "pin", text + RECORD_VALUE_MAX - RECORD_NAME_MAX, "1", 0),
                     SHOAL_EVALIDATION);
    assert_int_equal(put(f, "pin", "b", "{", 0), SHOAL_EVALIDATION);
    assert_int_equal(put(f, "pin", "", "1", 0), SHOAL_EVALIDATION);
    assert_int_equal(put(f, "pin", "a\n", "1", 0), SHOAL_EVALIDATION);
    assert_int_equal(put(f, "p/n", "a", "1", 0), SHOAL_EVALIDATION);
    for (unsigned i = 1; i < RECORDS_OF_KIND_MAX; i++) {
        snprintf(text, sizeof(text),
                 "{\"kind\":\"pin\",\"name\":\"n%05u\",\"revision\":1,\"value\":\"1\"}", i);
        assert_int_equal(catalog_records_parse_one(slice_from_str(text), f->map), SHOAL_OK);
    }
    assert_int_equal(put(f, "pin", "b", "1", 0), SHOAL_EFULL);
    assert_int_equal(put(f, "pin", "a", "1", RECORD_ANY), SHOAL_OK);
    assert_int_equal(put(f, "other", "b", "1", 0), SHOAL_OK);
}

static void test_the_state_for_another_copy_has_the_records(void **state)
{
    struct fixture *f = *state;
    struct catalog_map *copy = NULL;
    struct buf text;
    assert_int_equal(put(f, "pin", "a", "1", 0), SHOAL_OK);
    buf_init(&text, CATALOG_TEXT_MAX);
    assert_int_equal(catalog_map_print_state(f->map, &text), SHOAL_OK);
    assert_int_equal(catalog_map_parse(buf_slice(&text), &copy, &f->why), SHOAL_OK);
    assert_non_null(catalog_records_find(copy, "pin", SLICE_LIT("a")));
    catalog_map_unref(copy);
    buf_release(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_change_of_another_revision_is_refused, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_each_kind_is_listed_apart_and_sorted, setup, teardown),
        cmocka_unit_test_setup_teardown(test_records_are_bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_state_for_another_copy_has_the_records, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("catalog_records", tests, NULL, NULL);
}
