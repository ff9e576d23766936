/* Commands that come twice, since who sent them got no answer. */
#include "server/catalog/catalog_done.h"
#include "server/catalog/catalog_map.h"
#include "tests/server/catalog/catalog_fixture.h"

#include <string.h>

static enum shoal_err send(struct fixture *f, uint64_t op, struct buf *command)
{
    struct buf numbered;
    buf_init(&numbered, CATALOG_COMMAND_MAX + CATALOG_NUMBER_MAX);
    assert_int_equal(catalog_done_number(buf_slice(command), op, &numbered), SHOAL_OK);
    buf_release(command);
    return apply(f, &numbered);
}

static enum shoal_err send_create(struct fixture *f, uint64_t op, const char *name)
{
    struct buf command;
    const struct catalog_create c = a_collection(name);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_create(&command, &c);
    return send(f, op, &command);
}

static enum shoal_err send_delete(struct fixture *f, uint64_t op, const char *name)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_delete(&command, slice_from_str(name), 0);
    return send(f, op, &command);
}

static void test_a_command_that_comes_twice_is_applied_once(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(send_create(f, 7, "c"), SHOAL_OK);
    const uint64_t shard = f->value;
    const uint64_t epoch = f->map->epoch;
    assert_int_equal(send_create(f, 7, "c"), SHOAL_OK); /* not "exists already" */
    assert_int_equal(f->value, shard);
    assert_int_equal(f->map->epoch, epoch);
    assert_int_equal(f->map->collections_len, 1);
    assert_int_equal(send_create(f, 8, "c"), SHOAL_EEXISTS); /* somebody else's */
    assert_int_equal(send_delete(f, 9, "c"), SHOAL_OK);
    assert_int_equal(send_create(f, 10, "c"), SHOAL_OK);
    assert_int_equal(send_delete(f, 9, "c"), SHOAL_OK); /* it means the former one */
    assert_non_null(get(f, "c"));
}

static void test_what_was_refused_is_judged_anew(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(send_delete(f, 1, "c"), SHOAL_ENOTFOUND);
    assert_int_equal(create(f, "c"), SHOAL_OK);
    assert_int_equal(send_delete(f, 1, "c"), SHOAL_OK);
}

static void test_another_copy_of_the_catalog_knows_what_was_done(void **state)
{
    struct fixture *f = *state;
    struct buf text;
    assert_int_equal(send_create(f, UINT64_MAX, "c"), SHOAL_OK);
    buf_init(&text, 1u << 20);
    assert_int_equal(catalog_map_print_state(f->map, &text), SHOAL_OK);
    catalog_map_unref(f->map);
    assert_int_equal(catalog_map_parse(buf_slice(&text), &f->map, &f->why), SHOAL_OK);
    buf_release(&text);
    assert_int_equal(send_create(f, UINT64_MAX, "c"), SHOAL_OK);
}

static void test_the_oldest_are_forgotten(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(send_create(f, 1, "c"), SHOAL_OK);
    for (uint64_t op = 2; op <= CATALOG_DONE_MAX; op++) {
        assert_int_equal(catalog_done_add(f->map, op, op), SHOAL_OK);
    }
    assert_int_equal(send_create(f, 1, "c"), SHOAL_OK);
    assert_int_equal(catalog_done_add(f->map, CATALOG_DONE_MAX + 1, 0), SHOAL_OK);
    assert_int_equal(f->map->done_len, CATALOG_DONE_MAX);
    assert_int_equal(send_create(f, 1, "c"), SHOAL_EEXISTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_command_that_comes_twice_is_applied_once, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_what_was_refused_is_judged_anew, setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_copy_of_the_catalog_knows_what_was_done, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_the_oldest_are_forgotten, setup, teardown),
    };
    return cmocka_run_group_tests_name("catalog_done", tests, NULL, NULL);
}
