/* When the drop of a shard is complete. */
#include "server/catalog/catalog_fence.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/cluster_version.h"
#include "tests/server/catalog/catalog_fixture.h"

#define NAME SLICE_LIT("c")
#define SECOND UINT64_C(1000000000)

static struct buf command;

static struct buf *blank(void)
{
    buf_init(&command, CATALOG_COMMAND_MAX);
    return &command;
}

static void run(struct fixture *f, enum shoal_err printed)
{
    assert_int_equal(printed, SHOAL_OK);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_kept(f);
}

/* The replicas are on the first of four nodes. */
static void prepare(struct fixture *f, size_t replicas, bool keyed)
{
    struct catalog_create c = a_collection("c");
    c.shards_len = 1;
    c.replicas_len = replicas;
    c.keyed = keyed;
    assert_int_equal(join(f, "n2"), SHOAL_OK);
    assert_int_equal(join(f, "n3"), SHOAL_OK);
    run(f, catalog_command_create(blank(), &c));
    (void)catalog_command_version(blank(), CLUSTER_VERSION_OWN, f->map->epoch);
    assert_int_equal(join(f, "n4"), SHOAL_OK);
    assert_int_equal(apply(f, &command), SHOAL_ECONFLICT);
    run(f, catalog_command_version(blank(), CLUSTER_VERSION_OWN, f->map->epoch));
}

static bool holds(void *answer, uint64_t shard)
{
    (void)shard;
    return *(const bool *)answer;
}

static void confirm(struct fixture *f, uint64_t node)
{
    assert_false(catalog_fence_confirm(f->map, node, holds, &(bool){ true }, blank()));
    assert_true(catalog_fence_confirm(f->map, node, holds, &(bool){ false }, blank()));
    run(f, SHOAL_OK);
}

static void expire(struct fixture *f)
{
    struct fence_timer timer = { 0 };
    for (uint64_t s = 100; s <= 110; s++) {
        assert_false(catalog_fence_expire(&timer, f->map, s * SECOND, blank()));
    }
    assert_true(catalog_fence_expire(&timer, f->map, 111 * SECOND, blank()));
    run(f, SHOAL_OK);
}

static void test_an_earlier_cluster_gets_no_fence(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "c"), SHOAL_OK);
    run(f, catalog_command_delete(blank(), NAME, 0));
    assert_null(catalog_fence_find(f->map, NAME));
}

static void test_a_majority_must_confirm_or_be_removed(void **state)
{
    struct fixture *f = *state;
    prepare(f, 3, false);
    run(f, catalog_command_delete(blank(), NAME, 0));
    confirm(f, 1);
    expire(f);
    assert_non_null(catalog_fence_find(f->map, NAME));
    run(f, catalog_command_remove_node(blank(), 2, true, true));
    assert_null(catalog_fence_find(f->map, NAME));
}

static void test_the_last_replica_of_a_moving_shard_has_a_lease(void **state)
{
    struct fixture *f = *state;
    prepare(f, 3, false);
    const struct catalog_move move = {
        .collection = NAME, .shard = get(f, "c")->shards[0].id, .from = 1, .to = 4
    };
    run(f, catalog_command_move(blank(), &move));
    run(f, catalog_command_delete(blank(), NAME, 0));
    for (uint64_t node = 1; node < 4; node++) {
        confirm(f, node);
    }
    run(f, catalog_command_remove_node(blank(), 4, true, true));
    expire(f);
    assert_null(catalog_fence_find(f->map, NAME));
}

static void test_a_dropped_key_fences_only_its_shards(void **state)
{
    struct fixture *f = *state;
    prepare(f, 1, true);
    struct catalog_key key = { .collection = NAME, .key = SLICE_LIT("1"), .shards_len = 1 };
    run(f, catalog_command_add_key(blank(), &key));
    key.key = SLICE_LIT("2");
    run(f, catalog_command_add_key(blank(), &key));
    run(f, catalog_command_drop_key(blank(), NAME, key.key));
    assert_int_equal(f->map->fences_len, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_earlier_cluster_gets_no_fence, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_majority_must_confirm_or_be_removed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_the_last_replica_of_a_moving_shard_has_a_lease, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_dropped_key_fences_only_its_shards, setup, teardown),
    };
    return cmocka_run_group_tests_name("catalog_fence", tests, NULL, NULL);
}
