/* The catalog: a shard that is split, step by step. */
#include "query/collection.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_split.h"
#include "tests/server/catalog/catalog_fixture.h"

static enum shoal_err split(struct fixture *f, uint64_t shard, size_t parts)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_split(&command, SLICE_LIT("s"), shard, parts);
    return apply(f, &command);
}

static enum shoal_err fill(struct fixture *f, uint64_t shard)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_fill(&command, SLICE_LIT("s"), shard);
    return apply(f, &command);
}

static enum shoal_err take_over(struct fixture *f, uint64_t shard, uint64_t first_part)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    const struct catalog_take_over t = { .collection = SLICE_LIT("s"),
                                         .shard = shard,
                                         .first_part = first_part,
                                         .schema_version = get(f, "s")->schema.version };
    (void)catalog_command_take_over(&command, &t);
    return apply(f, &command);
}

static enum shoal_err cancel(struct fixture *f)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_cancel(&command);
    return apply(f, &command);
}

/* Splits a shard, by its number, from beginning to end. */
static void split_whole(struct fixture *f, size_t number, size_t parts)
{
    const uint64_t id = get(f, "s")->shards[number].id;
    assert_int_equal(split(f, id, parts), SHOAL_OK);
    assert_int_equal(fill(f, id), SHOAL_OK);
    assert_int_equal(take_over(f, id, f->value), SHOAL_OK);
    assert_kept(f);
}

static void assert_slots(struct fixture *f, size_t shard, uint32_t begin, uint32_t end)
{
    const struct catalog_slots slots = catalog_slots_of(get(f, "s"), shard);
    assert_int_equal(slots.begin, begin);
    assert_int_equal(slots.end, end);
}

static void test_parts_serve_when_they_take_over(void **state)
{
    struct fixture *f = *state;
    const struct catalog_collection *of = NULL;
    assert_int_equal(create(f, "s"), SHOAL_OK);
    const uint64_t first = get(f, "s")->shards[0].id;
    const uint64_t second = get(f, "s")->shards[1].id;
    assert_int_equal(fill(f, first), SHOAL_ENOTFOUND); /* nobody wants it */
    assert_int_equal(split(f, first, 3), SHOAL_OK);
    assert_int_equal(split(f, first, 3), SHOAL_EINVAL); /* once is enough */
    assert_int_equal(catalog_split_next(f->map, &of)->id, first);
    assert_null(catalog_split_parts(of, &of->shards[0]));
    assert_int_equal(fill(f, first), SHOAL_OK);
    const uint64_t part = f->value;
    assert_int_equal(catalog_serving_len(get(f, "s")), 2);
    assert_int_equal(get(f, "s")->shards_len, 5);
    assert_int_equal(catalog_split_parts(get(f, "s"), &get(f, "s")->shards[0])->id, part);
    assert_kept(f);
    assert_true(catalog_split_is_ahead(f->map, part + 1)); /* for who has seen it serve */
    assert_false(catalog_split_is_ahead(f->map, first));
    assert_int_equal(take_over(f, first, part), SHOAL_OK);
    assert_false(catalog_split_is_ahead(f->map, part + 1));
    assert_true(catalog_split_is_ahead(f->map, part + 3)); /* that there is none yet */
    const struct catalog_collection *s = get(f, "s");
    assert_int_equal(s->shards_len, 4);
    assert_int_equal(catalog_serving_len(s), 4);
    assert_int_equal(s->shards[0].id, part);
    assert_int_equal(s->shards[2].id, part + 2);
    assert_int_equal(s->shards[3].id, second);
    assert_slots(f, 0, 0, 683);
    assert_slots(f, 2, 1366, 2048);
    assert_slots(f, 3, 2048, COLLECTION_SLOTS);
    assert_null(catalog_split_next(f->map, &of));
    assert_kept(f);
}

/* So that versions before splits can go on with it. */
static void test_even_shards_are_as_if_they_were_never_split(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "s"), SHOAL_OK);
    split_whole(f, 1, 2);
    assert_int_not_equal(get(f, "s")->shards[0].slots_end, 0);
    split_whole(f, 0, 2);
    assert_int_equal(get(f, "s")->shards[0].slots_end, 0);
    assert_slots(f, 2, 2048, 3072);
}

/* Whoever begins anew need not know what the one before has written. */
static void test_an_earlier_try_cannot_take_over(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "s"), SHOAL_OK);
    const uint64_t id = get(f, "s")->shards[1].id;
    assert_int_equal(split(f, id, 2), SHOAL_OK);
    assert_int_equal(fill(f, id), SHOAL_OK);
    const uint64_t earlier = f->value;
    assert_int_equal(fill(f, id), SHOAL_OK);
    assert_int_equal(get(f, "s")->shards_len, 4);
    assert_int_equal(take_over(f, id, earlier), SHOAL_ENOTFOUND);
    assert_int_equal(cancel(f), SHOAL_OK);
    assert_int_equal(get(f, "s")->shards_len, 2);
    assert_int_equal(get(f, "s")->shards[1].id, id);
    assert_int_equal(take_over(f, id, f->value), SHOAL_ENOTFOUND);
    assert_int_equal(fill(f, id), SHOAL_ENOTFOUND);
    assert_kept(f);
}

static void test_one_split_is_given_up_and_others_stay(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "s"), SHOAL_OK);
    const uint64_t first = get(f, "s")->shards[0].id;
    const uint64_t second = get(f, "s")->shards[1].id;
    assert_int_equal(split(f, first, 2), SHOAL_OK);
    assert_int_equal(split(f, second, 2), SHOAL_OK);
    assert_int_equal(fill(f, first), SHOAL_OK);
    assert_int_equal(split(f, first, 0), SHOAL_OK);
    const struct catalog_collection *of = NULL;
    assert_int_equal(get(f, "s")->shards_len, 2);
    assert_int_equal(catalog_split_next(f->map, &of)->id, second);
}

static void test_what_cannot_be_split_is_refused(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "s"), SHOAL_OK);
    const uint64_t id = get(f, "s")->shards[0].id;
    assert_int_equal(split(f, 999, 2), SHOAL_ENOTFOUND);
    assert_int_equal(split(f, id, 1), SHOAL_EINVAL);
    assert_int_equal(split(f, id, 2049), SHOAL_EINVAL);
    assert_int_equal(split(f, id, COLLECTION_SHARDS_MAX), SHOAL_EFULL);
}

/* Parts of a key have the key, and stand with its other shards. */
static void test_a_keys_shard_is_split(void **state)
{
    struct fixture *f = *state;
    struct buf command;
    struct catalog_create c = a_collection("s");
    c.shards_len = 1;
    c.keyed = true;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_create(&command, &c);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    static const char *const keys[] = { "\"a\"", "\"b\"" };
    for (size_t i = 0; i < 2; i++) {
        const struct catalog_key key = { .collection = SLICE_LIT("s"),
                                         .key = slice_from_str(keys[i]),
                                         .shards_len = 1 };
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_add_key(&command, &key);
        assert_int_equal(apply(f, &command), SHOAL_OK);
    }
    assert_int_equal(split(f, get(f, "s")->shards[0].id, 2), SHOAL_EINVAL); /* it has no points */
    split_whole(f, 1, 2);
    const struct catalog_collection *s = get(f, "s");
    assert_string_equal(s->shards[1].key, keys[0]);
    assert_string_equal(s->shards[2].key, keys[0]);
    assert_string_equal(s->shards[3].key, keys[1]);
    assert_slots(f, 2, 2048, COLLECTION_SLOTS);
}

static enum shoal_err install_shard(struct fixture *f, uint64_t shard)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_install_shard(&command, SLICE_LIT(CATALOG_PENDING "x"), SLICE_LIT("s"),
                                        shard);
    return apply(f, &command);
}

/* Its parts would take over with the points from before the restore. */
static void test_a_shard_is_not_restored_during_its_split(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "s"), SHOAL_OK);
    const struct catalog_collection *s = get(f, "s");
    const uint64_t first = s->shards[0].id;
    const uint64_t second = s->shards[1].id;
    const struct catalog_create pending = { .name = SLICE_LIT(CATALOG_PENDING "x"),
                                            .schema = s->schema,
                                            .options = s->options,
                                            .shards_len = 1,
                                            .settings = slice_from_str(s->settings) };
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_prepare(&command, &pending);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    const uint64_t made = f->value;
    assert_int_equal(split(f, first, 2), SHOAL_OK);
    assert_int_equal(install_shard(f, first), SHOAL_ECONFLICT);
    assert_int_equal(fill(f, first), SHOAL_OK);
    assert_int_equal(take_over(f, first, f->value), SHOAL_OK);
    assert_int_equal(install_shard(f, first), SHOAL_ENOTFOUND);
    assert_int_equal(install_shard(f, second), SHOAL_OK);
    assert_int_equal(get(f, "s")->shards[2].id, made);
    assert_slots(f, 2, 2048, COLLECTION_SLOTS);
    assert_null(catalog_map_pending(f->map, pending.name));
    assert_kept(f);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_parts_serve_when_they_take_over),
        CASE(test_even_shards_are_as_if_they_were_never_split),
        CASE(test_an_earlier_try_cannot_take_over),
        CASE(test_one_split_is_given_up_and_others_stay),
        CASE(test_what_cannot_be_split_is_refused),
        CASE(test_a_keys_shard_is_split),
        CASE(test_a_shard_is_not_restored_during_its_split),
    };
#undef CASE
    return cmocka_run_group_tests_name("catalog split", tests, NULL, NULL);
}
