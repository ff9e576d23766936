/* Replicas stay within their collection's trust zones, through every command that places one. */
#include "tests/server/catalog/catalog_fixture.h"

#include "server/catalog/catalog_join.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/control/catalog_balance.h"

#define IN(zones) SLICE_LIT("{\"version\":2,\"given\":{\"zones\":[" zones "]}}")
#define HOME "\"home\""
#define STEPS_MAX 16

/* Node 1, of the fixture, has no zone. */
enum { PLAIN = 1, HOME_A, HOME_B, CLOUD };

static struct buf *begin(struct buf *command)
{
    buf_init(command, CATALOG_COMMAND_MAX);
    return command;
}

static enum shoal_err join_in(struct fixture *f, const char *name, const char *zone)
{
    struct buf command;
    (void)catalog_command_join(begin(&command), name, name, "tcp://x:1");
    (void)catalog_join_add_zone(&command, zone);
    return apply(f, &command);
}

static int setup_zones(void **state)
{
    const int rc = setup(state);
    assert_int_equal(join_in(*state, "a", "home"), SHOAL_OK);
    assert_int_equal(join_in(*state, "b", "home"), SHOAL_OK);
    assert_int_equal(join_in(*state, "x", "cloud"), SHOAL_OK);
    return rc;
}

static enum shoal_err create_in(struct fixture *f, struct slice settings, size_t replicas)
{
    struct buf command;
    struct catalog_create c = a_collection("c");
    c.settings = settings;
    c.shards_len = 4;
    c.replicas_len = replicas;
    (void)catalog_command_create(begin(&command), &c);
    return apply(f, &command);
}

static enum shoal_err update(struct fixture *f, struct slice settings, size_t replicas)
{
    const struct catalog_collection *c = get(f, "c");
    const struct catalog_update u = { .name = SLICE_LIT("c"),
                                      .revision = c->revision,
                                      .schema = c->schema,
                                      .options = c->options,
                                      .settings = settings,
                                      .replicas_len = replicas };
    struct buf command;
    (void)catalog_command_update(begin(&command), &u);
    return apply(f, &command);
}

static enum shoal_err mark(struct fixture *f, uint64_t node, enum catalog_mark what)
{
    struct buf command;
    (void)catalog_command_mark(begin(&command), node, what, true);
    return apply(f, &command);
}

/* Lets every move arrive, and returns how many there were. */
static size_t settle_all(struct fixture *f)
{
    size_t steps = 0;
    for (size_t s = 0; s < get(f, "c")->shards_len;) {
        const struct catalog_shard *shard = &get(f, "c")->shards[s++];
        uint64_t members[CATALOG_REPLICAS_MAX];
        struct buf command;
        if (catalog_shard_moves(shard)) {
            (void)catalog_command_settle(begin(&command), SLICE_LIT("c"), shard->id, members,
                                         catalog_shard_members(shard, members));
            assert_int_equal(apply(f, &command), SHOAL_OK);
            assert_true(++steps < 100);
            s = 0;
        }
    }
    assert_kept(f);
    return steps;
}

static size_t held_outside_home(const struct fixture *f)
{
    return catalog_map_held(f->map, PLAIN) + catalog_map_held(f->map, CLOUD);
}

static void test_no_replica_is_made_or_repaired_outside(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create_in(f, IN("\"moon\""), 3), SHOAL_EINVAL);
    assert_non_null(strstr(f->why.text, "[moon]"));
    assert_int_equal(create_in(f, IN(HOME), 3), SHOAL_OK);
    assert_int_equal(update(f, IN(HOME), 4), SHOAL_OK);
    assert_int_equal(settle_all(f), 0);
    assert_int_equal(catalog_map_held(f->map, HOME_A) + catalog_map_held(f->map, HOME_B), 8);
    assert_int_equal(mark(f, HOME_B, CATALOG_MARK_LOST), SHOAL_OK);
    (void)settle_all(f);
    assert_int_equal(mark(f, HOME_A, CATALOG_MARK_DRAINS), SHOAL_OK);
    (void)settle_all(f);
    assert_int_equal(held_outside_home(f), 0);
    assert_int_equal(join_in(f, "new", "home"), SHOAL_OK);
    (void)settle_all(f);
    assert_int_equal(catalog_map_held(f->map, CLOUD + 1), 4);
    assert_int_equal(held_outside_home(f), 0);
}

static struct catalog_size no_size(void *arg, size_t collection, size_t shard)
{
    (void)arg, (void)collection, (void)shard;
    return (struct catalog_size){ .bytes = 0 };
}

static void test_no_move_plan_or_split_leads_outside(void **state)
{
    struct fixture *f = *state;
    struct buf command;
    struct catalog_step steps[STEPS_MAX];
    size_t len = 0;
    assert_int_equal(create_in(f, IN(HOME), 1), SHOAL_OK);
    const uint64_t id = get(f, "c")->shards[0].id;
    const uint64_t from = get(f, "c")->shards[0].replicas[0].node;
    const struct catalog_move move = { SLICE_LIT("c"), id, CLOUD, from };
    (void)catalog_command_move(begin(&command), &move);
    assert_int_equal(apply(f, &command), SHOAL_EINVAL);
    (void)catalog_command_plan(begin(&command), &(struct catalog_step){ id, from, CLOUD }, 1);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_int_equal(settle_all(f), 0);

    assert_int_equal(join_in(f, "new", "home"), SHOAL_OK);
    assert_int_equal(catalog_balance(f->map, no_size, NULL, steps, STEPS_MAX, &len), SHOAL_OK);
    assert_int_equal(len, 1);
    assert_int_equal(steps[0].to, CLOUD + 1);

    (void)catalog_command_split(begin(&command), SLICE_LIT("c"), id, 4);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    (void)catalog_command_fill(begin(&command), SLICE_LIT("c"), id);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_int_equal(get(f, "c")->shards_len, 8);
    assert_int_equal(held_outside_home(f), 0);
    assert_int_not_equal(update(f, IN("\"cloud\""), 0), SHOAL_OK);
}

static void test_narrowed_zones_move_the_replicas_even_when_cancelled(void **state)
{
    struct fixture *f = *state;
    struct buf command;
    assert_int_equal(create_in(f, SETTINGS, 3), SHOAL_OK);
    assert_int_equal(update(f, IN("\"moon\""), 0), SHOAL_EINVAL);
    assert_int_equal(update(f, IN(HOME), 0), SHOAL_OK);
    assert_int_equal(catalog_zones_outside_all(f->map, get(f, "c")), 6);
    (void)catalog_command_cancel(begin(&command));
    assert_int_equal(apply(f, &command), SHOAL_OK);
    (void)settle_all(f);
    assert_int_equal(held_outside_home(f), 0);
    assert_int_equal(catalog_map_held(f->map, HOME_A) + catalog_map_held(f->map, HOME_B), 8);
}

static void test_a_node_changes_its_zone_only_without_such_replicas(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create_in(f, IN(HOME), 2), SHOAL_OK);
    assert_int_equal(join_in(f, "a", "cloud"), SHOAL_EVALIDATION);
    assert_int_equal(join_in(f, "a", NULL), SHOAL_EVALIDATION);
    assert_int_equal(join_in(f, "a", "home"), SHOAL_OK);
    assert_int_equal(mark(f, HOME_A, CATALOG_MARK_DRAINS), SHOAL_OK);
    (void)settle_all(f);
    assert_int_equal(join_in(f, "a", "cloud"), SHOAL_OK);
    assert_string_equal(catalog_map_node(f->map, HOME_A)->zone, "cloud");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_zones, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_no_replica_is_made_or_repaired_outside),
        TEST(test_no_move_plan_or_split_leads_outside),
        TEST(test_narrowed_zones_move_the_replicas_even_when_cancelled),
        TEST(test_a_node_changes_its_zone_only_without_such_replicas),
    };
    return cmocka_run_group_tests_name("catalog_zones", tests, NULL, NULL);
}
