/* The catalog: shards get the replicas that they lack. */
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/cluster_version.h"
#include "server/catalog/replica_placement.h"
#include "tests/server/catalog/catalog_fixture.h"

static enum shoal_err create_with(struct fixture *f, const char *name, size_t replicas)
{
    struct buf command;
    struct catalog_create c = a_collection(name);
    c.replicas_len = replicas;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_create(&command, &c);
    return apply(f, &command);
}

/* The shard whose replicas are on their way; NULL: none. There is one at most. */
static const struct catalog_shard *moving(struct fixture *f, const char **name)
{
    const struct catalog_shard *found = NULL;
    for (size_t i = 0; i < f->map->collections_len; i++) {
        const struct catalog_collection *c = f->map->collections[i];
        for (size_t s = 0; s < c->shards_len; s++) {
            if (catalog_shard_moves(&c->shards[s])) {
                assert_null(found);
                found = &c->shards[s];
                *name = c->name;
            }
        }
    }
    return found;
}

/* The group of the shard gets there. */
static void arrive(struct fixture *f, const struct catalog_shard *shard, const char *name)
{
    uint64_t members[CATALOG_REPLICAS_MAX];
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_settle(&command, slice_from_str(name), shard->id, members,
                                 catalog_shard_members(shard, members));
    assert_int_equal(apply(f, &command), SHOAL_OK);
}

/* Returns how many steps it took. */
static size_t mend_all(struct fixture *f)
{
    const char *name = NULL;
    const struct catalog_shard *shard;
    size_t steps = 0;
    for (; (shard = moving(f, &name)) != NULL; steps++) {
        assert_true(steps < 100);
        assert_kept(f);
        arrive(f, shard, name);
    }
    return steps;
}

static void assert_replicas(struct fixture *f, const char *name, size_t len)
{
    const struct catalog_collection *c = get(f, name);
    for (size_t i = 0; i < c->shards_len; i++) {
        assert_int_equal(c->shards[i].replicas_len, len);
    }
}

static void test_nodes_that_join_get_the_replicas_that_are_missing(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create_with(f, "of one", 1), SHOAL_OK);
    assert_int_equal(create_with(f, "by default", 0), SHOAL_OK);
    assert_replicas(f, "by default", 1);
    assert_int_equal(join(f, "n2"), SHOAL_OK);
    assert_int_equal(mend_all(f), 2);
    assert_replicas(f, "by default", 2);
    assert_int_equal(join(f, "n3"), SHOAL_OK);
    assert_int_equal(mend_all(f), 2);
    assert_int_equal(join(f, "n4"), SHOAL_OK);
    assert_int_equal(mend_all(f), 0);
    assert_replicas(f, "by default", 3);
    assert_replicas(f, "of one", 1);
}

/* Their catalog said nothing of how many they want. */
static void test_collections_of_earlier_versions_keep_what_they_have(void **state)
{
    struct fixture *f = *state;
    static const char number[] = "\"replicas\":1,";
    const struct catalog_create create = a_collection("r");
    struct buf command;
    struct buf earlier;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_create(&command, &create);
    const char *text = buf_cstr(&command);
    const char *at = strstr(text, number);
    assert_non_null(at);
    buf_init(&earlier, CATALOG_COMMAND_MAX);
    (void)buf_append(&earlier, text, (size_t)(at - text));
    (void)buf_append_str(&earlier, at + strlen(number));
    buf_release(&command);
    assert_int_equal(apply(f, &earlier), SHOAL_OK);
    assert_int_equal(join(f, "n2"), SHOAL_OK);
    assert_int_equal(mend_all(f), 0);
    assert_replicas(f, "r", 1);
    const struct catalog_collection *c = get(f, "r");
    const struct catalog_update update = { .name = SLICE_LIT("r"),
                                           .revision = c->revision,
                                           .schema = c->schema,
                                           .options = c->options,
                                           .settings = SETTINGS,
                                           .replicas_len = 3 };
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_update(&command, &update);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    const char *name = NULL;
    for (size_t i = 0; i < 2; i++) { /* both at once, since it was asked for */
        const struct catalog_shard *shard = &get(f, "r")->shards[i];
        assert_true(catalog_shard_moves(shard));
        arrive(f, shard, "r");
    }
    assert_null(moving(f, &name));
    assert_int_equal(join(f, "n3"), SHOAL_OK);
    assert_int_equal(mend_all(f), 2);
    assert_replicas(f, "r", 3);
}

/* Whoever takes one away by hand does not get it back. */
static void test_a_replica_that_was_dropped_stays_away(void **state)
{
    struct fixture *f = *state;
    struct buf command;
    assert_int_equal(join(f, "n2"), SHOAL_OK);
    assert_int_equal(create_with(f, "r", 0), SHOAL_OK);
    const struct catalog_move move = { .collection = SLICE_LIT("r"),
                                       .shard = get(f, "r")->shards[0].id,
                                       .from = 1 };
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_move(&command, &move);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_int_equal(mend_all(f), 1);
    assert_int_equal(get(f, "r")->shards[0].replicas_len, 1);
    assert_int_equal(get(f, "r")->shards[1].replicas_len, 2);
}

static enum shoal_err mark(struct fixture *f, uint64_t node, enum catalog_mark what, bool is_so)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_mark(&command, node, what, is_so);
    return apply(f, &command);
}

static void join_others(struct fixture *f, size_t len)
{
    static const char *const names[] = { "n2", "n3", "n4", "n5" };
    for (size_t i = 0; i < len; i++) {
        assert_int_equal(join(f, names[i]), SHOAL_OK);
    }
}

static void assert_nothing_on(struct fixture *f, uint64_t node)
{
    assert_int_equal(catalog_map_held(f->map, node), 0);
}

static void test_replicas_of_a_lost_node_are_made_anew(void **state)
{
    struct fixture *f = *state;
    struct catalog_health health;
    const char *name = NULL;
    join_others(f, 2);
    assert_int_equal(create_with(f, "r", 0), SHOAL_OK);
    assert_int_equal(mark(f, 2, CATALOG_MARK_LOST, true), SHOAL_OK);
    assert_null(moving(f, &name)); /* there is no other node: it keeps its place */
    catalog_shard_health(f->map, &get(f, "r")->shards[0], &health);
    assert_int_equal(health.wanted, 3);
    assert_int_equal(health.there, 2);
    assert_true(health.can_move);
    assert_int_equal(join(f, "n4"), SHOAL_OK);
    assert_int_equal(mend_all(f), 2);
    assert_nothing_on(f, 2);
    assert_replicas(f, "r", 3);
    assert_int_equal(mark(f, 2, CATALOG_MARK_LOST, false), SHOAL_OK);
    assert_int_equal(mend_all(f), 0);
}

/* Nothing can be changed in its group, and the others do not wait for it. */
static void test_a_shard_without_a_majority_is_passed_over(void **state)
{
    struct fixture *f = *state;
    struct catalog_health health;
    join_others(f, 3);
    assert_int_equal(create_with(f, "a", 1), SHOAL_OK);
    assert_int_equal(create_with(f, "b", 3), SHOAL_OK);
    const uint64_t node = get(f, "a")->shards[0].replicas[0].node;
    size_t on_it = 0;
    for (size_t i = 0; i < 2; i++) {
        on_it += catalog_shard_on(&get(f, "b")->shards[i], node) != NULL;
    }
    assert_int_equal(mark(f, node, CATALOG_MARK_LOST, true), SHOAL_OK);
    assert_int_equal(mend_all(f), on_it);
    catalog_shard_health(f->map, &get(f, "a")->shards[0], &health);
    assert_int_equal(health.there, 0);
    assert_false(health.can_move);
    assert_int_equal(catalog_map_held(f->map, node), 1);
}

static void test_whoever_gets_a_replica_may_be_lost_too(void **state)
{
    struct fixture *f = *state;
    const char *name = NULL;
    join_others(f, 4);
    assert_int_equal(create_with(f, "r", 3), SHOAL_OK);
    const uint64_t lost = get(f, "r")->shards[0].replicas[0].node;
    assert_int_equal(mark(f, lost, CATALOG_MARK_LOST, true), SHOAL_OK);
    const struct catalog_shard *shard = moving(f, &name);
    assert_non_null(shard);
    uint64_t next = 0;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        next = shard->replicas[i].comes ? shard->replicas[i].node : next;
    }
    assert_int_equal(mark(f, next, CATALOG_MARK_LOST, true), SHOAL_OK);
    (void)mend_all(f);
    assert_nothing_on(f, lost);
    assert_nothing_on(f, next);
    assert_replicas(f, "r", 3);
}

static void test_of_nodes_that_are_all_lost_one_keeps_the_shard(void **state)
{
    struct fixture *f = *state;
    struct buf command;
    assert_int_equal(create_with(f, "r", 1), SHOAL_OK);
    assert_int_equal(join(f, "n2"), SHOAL_OK);
    const struct catalog_move move = {
        .collection = SLICE_LIT("r"), .shard = get(f, "r")->shards[0].id, .to = 2, .from = 1
    };
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_move(&command, &move);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    for (uint64_t node = 1; node <= 2; node++) {
        assert_int_equal(mark(f, node, CATALOG_MARK_LOST, true), SHOAL_OK);
    }
    assert_false(catalog_shard_on(&get(f, "r")->shards[0], 1)->leaves); /* it has the points */
}

static void test_a_full_node_gets_nothing(void **state)
{
    struct fixture *f = *state;
    join_others(f, 1);
    assert_int_equal(mark(f, 2, CATALOG_MARK_FULL, true), SHOAL_OK);
    assert_int_equal(create_with(f, "r", 0), SHOAL_OK);
    assert_int_equal(mend_all(f), 0);
    assert_nothing_on(f, 2);
    assert_int_equal(mark(f, 2, CATALOG_MARK_FULL, false), SHOAL_OK);
    assert_int_equal(mend_all(f), 2);
    assert_replicas(f, "r", 2);
}

static enum shoal_err cancel(struct fixture *f)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_cancel(&command);
    return apply(f, &command);
}

static void test_a_node_drains_and_comes_back(void **state)
{
    struct fixture *f = *state;
    const char *name = NULL;
    assert_int_equal(mark(f, 1, CATALOG_MARK_DRAINS, true), SHOAL_EINVAL);
    join_others(f, 1);
    assert_int_equal(create_with(f, "one", 1), SHOAL_OK);
    assert_int_equal(create_with(f, "two", 2), SHOAL_OK);
    assert_int_equal(mark(f, 1, CATALOG_MARK_DRAINS, true), SHOAL_OK);
    assert_int_equal(mend_all(f), 3);
    assert_nothing_on(f, 1);
    assert_non_null(catalog_map_node(f->map, 1));
    assert_int_equal(cancel(f), SHOAL_OK);
    assert_non_null(moving(f, &name));
    assert_string_equal(name, "two");
    assert_int_equal(mend_all(f), 2);
    assert_replicas(f, "two", 2);
}

static void test_a_plan_goes_step_by_step_and_can_be_given_up(void **state)
{
    struct fixture *f = *state;
    struct buf command;
    const char *name = NULL;
    join_others(f, 2);
    assert_int_equal(create_with(f, "r", 1), SHOAL_OK);
    const struct catalog_shard *shards = get(f, "r")->shards;
    const uint64_t from[] = { shards[0].replicas[0].node, shards[1].replicas[0].node };
    const struct catalog_step steps[] = {
        { .shard = 999, .from = 1, .to = 2 }, /* deleted meanwhile */
        { .shard = shards[0].id, .from = from[0], .to = 6 - from[0] - from[1] },
        { .shard = shards[1].id, .from = from[1], .to = from[0] },
    };
    for (size_t i = 0; i < 2; i++) {
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_plan(&command, steps, 3);
        assert_int_equal(apply(f, &command), SHOAL_OK);
        assert_ptr_equal(moving(f, &name), &get(f, "r")->shards[0]);
        assert_int_equal(f->map->steps_len, 1);
        assert_kept(f);
        if (i == 0) {
            assert_int_equal(cancel(f), SHOAL_OK);
            assert_int_equal(mend_all(f), 1); /* back */
            assert_int_equal(get(f, "r")->shards[0].replicas[0].node, from[0]);
        }
    }
    assert_int_equal(mend_all(f), 2);
    assert_int_equal(get(f, "r")->shards[0].replicas[0].node, steps[1].to);
    assert_int_equal(get(f, "r")->shards[1].replicas[0].node, steps[2].to);
    assert_replicas(f, "r", 1);
}

static void move_first_shard(struct fixture *f, uint64_t from, uint64_t to)
{
    const struct catalog_move move = {
        .collection = SLICE_LIT("r"), .shard = get(f, "r")->shards[0].id, .from = from, .to = to
    };
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_move(&command, &move);
    assert_int_equal(apply(f, &command), SHOAL_OK);
}

static void test_cancel_names_a_shard_that_has_no_replica_to_go_back_to(void **state)
{
    struct fixture *f = *state;
    struct buf command;
    join_others(f, 2);
    assert_int_equal(create_with(f, "r", 2), SHOAL_OK);
    const struct catalog_shard before = get(f, "r")->shards[0];
    const struct catalog_replica *kept = &before.replicas[0];
    const struct catalog_replica *lost = &before.replicas[1];
    move_first_shard(f, lost->node, 6 - kept->node - lost->node);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_lose(&command, SLICE_LIT("r"), before.id, lost->member);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    /* A replica that is dropped and called back counts as one that comes. */
    move_first_shard(f, kept->node, 0);
    move_first_shard(f, 0, kept->node);

    assert_int_equal(cancel(f), SHOAL_EINVAL);
    assert_non_null(strstr(f->why.text, "shard 0 of `r` has lost the replica"));
    assert_int_equal(mend_all(f), 1);
    assert_replicas(f, "r", 2);
    assert_int_equal(cancel(f), SHOAL_OK);
}

/* Earlier versions toggle the direction, and all copies of the catalog must agree. */
static void test_a_second_cancel_changes_nothing(void **state)
{
    struct fixture *f = *state;
    join_others(f, 1);
    assert_int_equal(create_with(f, "r", 1), SHOAL_OK);
    const uint64_t from = get(f, "r")->shards[0].replicas[0].node;
    move_first_shard(f, from, 3 - from);
    assert_int_equal(cancel(f), SHOAL_OK);
    assert_int_equal(cancel(f), SHOAL_OK);
    assert_int_equal(catalog_shard_step(&get(f, "r")->shards[0]).from, from);
    f->map->cluster_version = CLUSTER_VERSION_OWN;
    for (int i = 0; i < 4; i++) {
        assert_int_equal(cancel(f), SHOAL_OK);
        assert_int_equal(catalog_shard_step(&get(f, "r")->shards[0]).to, from);
    }
    assert_int_equal(mend_all(f), 1);
    assert_int_equal(get(f, "r")->shards[0].replicas[0].node, from);
}

static void test_repairs_overtake_a_move_one_at_a_time(void **state)
{
    struct fixture *f = *state;
    join_others(f, 2);
    assert_int_equal(create_with(f, "r", 1), SHOAL_OK);
    assert_int_equal(create_with(f, "small", 3), SHOAL_OK);
    assert_int_equal(join(f, "n4"), SHOAL_OK);
    const uint64_t from = get(f, "r")->shards[0].replicas[0].node;
    const uint64_t lost = 6 - from - get(f, "r")->shards[1].replicas[0].node;
    move_first_shard(f, from, 4);
    assert_int_equal(mark(f, lost, CATALOG_MARK_LOST, true), SHOAL_OK);
    assert_false(catalog_shard_moves(&get(f, "small")->shards[0]));
    f->map->cluster_version = CLUSTER_VERSION_OWN;
    assert_int_equal(mark(f, lost, CATALOG_MARK_LOST, true), SHOAL_OK);
    assert_true(catalog_shard_moves(&get(f, "small")->shards[0]));
    assert_int_equal(cancel(f), SHOAL_OK);
    assert_false(catalog_shard_moves(&get(f, "small")->shards[1]));
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(catalog_shard_step(&get(f, "small")->shards[i]).to, 4);
        arrive(f, &get(f, "small")->shards[i], "small");
    }
    assert_nothing_on(f, lost);
    assert_true(catalog_shard_moves(&get(f, "r")->shards[0]));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_nodes_that_join_get_the_replicas_that_are_missing),
        CASE(test_collections_of_earlier_versions_keep_what_they_have),
        CASE(test_a_replica_that_was_dropped_stays_away),
        CASE(test_replicas_of_a_lost_node_are_made_anew),
        CASE(test_a_shard_without_a_majority_is_passed_over),
        CASE(test_whoever_gets_a_replica_may_be_lost_too),
        CASE(test_of_nodes_that_are_all_lost_one_keeps_the_shard),
        CASE(test_a_full_node_gets_nothing),
        CASE(test_a_second_cancel_changes_nothing),
        CASE(test_repairs_overtake_a_move_one_at_a_time),
        CASE(test_a_node_drains_and_comes_back),
        CASE(test_a_plan_goes_step_by_step_and_can_be_given_up),
        CASE(test_cancel_names_a_shard_that_has_no_replica_to_go_back_to),
    };
#undef CASE
    return cmocka_run_group_tests_name("catalog mending", tests, NULL, NULL);
}
