/* The catalog: where replicas are to be. */
#include "server/catalog/catalog_replicas.h"
#include "tests/server/catalog/catalog_fixture.h"

static void test_replicas_lie_on_different_nodes(void **state)
{
    struct fixture *f = *state;
    static const char *const more[] = { "n2", "n3" };
    struct buf command;
    for (size_t i = 0; i < 2; i++) {
        buf_init(&command, CATALOG_COMMAND_MAX);
        assert_int_equal(catalog_command_join(&command, more[i], more[i], "tcp://x:1"), SHOAL_OK);
        assert_int_equal(apply(f, &command), SHOAL_OK);
    }
    struct catalog_create c = a_collection("r");
    c.replicas_len = 4; /* more than there are nodes */
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(catalog_command_create(&command, &c), SHOAL_OK);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    const struct catalog_collection *r = get(f, "r");
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(r->shards[i].replicas_len, 3);
        for (uint64_t node = 1; node <= 3; node++) {
            assert_non_null(catalog_shard_on(&r->shards[i], node));
        }
    }
    assert_true(r->shards[0].replicas[0].node != r->shards[1].replicas[0].node);
    assert_kept(f);
}

/* A node that does not answer gets a replica only where the others are a majority without it. */
static void test_new_shards_avoid_nodes_that_do_not_answer(void **state)
{
    struct fixture *f = *state;
    static const uint64_t away[] = { 2, 3 };
    static const struct {
        const char *name;
        size_t replicas, away, placed, on_2;
    } cases[] = { { "a", 1, 1, 1, 0 },
                  { "b", 2, 1, 2, 0 },
                  { "c", 3, 1, 3, 1 },
                  { "d", 3, 2, 1, 0 },
                  { "e", 3, 0, 3, 1 } };
    assert_int_equal(join(f, "n2"), SHOAL_OK);
    assert_int_equal(join(f, "n3"), SHOAL_OK);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct catalog_create c = a_collection(cases[i].name);
        struct buf command;
        struct buf careful;
        c.replicas_len = cases[i].replicas;
        buf_init(&command, CATALOG_COMMAND_MAX);
        buf_init(&careful, CATALOG_COMMAND_MAX);
        assert_int_equal(catalog_command_create(&command, &c), SHOAL_OK);
        assert_int_equal(catalog_command_avoid(buf_slice(&command), away, cases[i].away, &careful),
                         SHOAL_OK);
        buf_release(&command);
        assert_int_equal(apply(f, &careful), SHOAL_OK);
        for (size_t s = 0; s < 2; s++) {
            const struct catalog_shard *shard = &get(f, cases[i].name)->shards[s];
            size_t founders = 0;
            size_t on_2 = 0;
            for (size_t r = 0; r < shard->replicas_len; r++) {
                founders += !shard->replicas[r].joined;
                on_2 += !shard->replicas[r].joined && shard->replicas[r].node == 2;
            }
            assert_int_equal(founders, cases[i].placed);
            assert_int_equal(on_2, cases[i].on_2);
        }
    }
}

static enum shoal_err move_replica(struct fixture *f, uint64_t to, uint64_t from)
{
    struct buf command;
    const struct catalog_move move = {
        .collection = SLICE_LIT("r"), .shard = get(f, "r")->shards[0].id, .to = to, .from = from
    };
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_move(&command, &move);
    return apply(f, &command);
}

static enum shoal_err settle(struct fixture *f, const uint64_t *members, size_t len)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_settle(&command, SLICE_LIT("r"), get(f, "r")->shards[0].id, members, len);
    return apply(f, &command);
}

static void test_a_replica_moves(void **state)
{
    struct fixture *f = *state;
    static const uint64_t before[] = { 1 };
    static const uint64_t after[] = { 2 };
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(catalog_command_join(&command, "n2", "n2", "tcp://x:1"), SHOAL_OK);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_int_equal(create(f, "r"), SHOAL_OK);
    const uint64_t from = get(f, "r")->shards[0].replicas[0].node;
    const uint64_t to = 3 - from;
    assert_int_equal(move_replica(f, 0, from), SHOAL_EINVAL); /* the last one */
    assert_int_equal(move_replica(f, 9, from), SHOAL_EINVAL);
    assert_int_equal(move_replica(f, to, from), SHOAL_OK);
    assert_true(catalog_shard_moves(&get(f, "r")->shards[0]));
    assert_kept(f);
    /* Who has not heard of it yet says that all is in place. */
    assert_int_equal(settle(f, before, 1), SHOAL_ECONFLICT);
    assert_int_equal(get(f, "r")->shards[0].replicas_len, 2);
    assert_int_equal(settle(f, after, 1), SHOAL_OK);
    const struct catalog_shard *shard = &get(f, "r")->shards[0];
    assert_int_equal(shard->replicas_len, 1);
    assert_int_equal(shard->replicas[0].node, to);
    assert_false(catalog_shard_moves(shard));
    assert_kept(f);
    assert_int_equal(move_replica(f, from, to), SHOAL_OK);
    assert_int_equal(move_replica(f, to, from), SHOAL_OK); /* back */
    assert_int_equal(settle(f, after, 1), SHOAL_OK);
    assert_int_equal(get(f, "r")->shards[0].replicas[0].node, to);
}

static enum shoal_err remove_node(struct fixture *f, uint64_t node, bool moves)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_remove_node(&command, node, moves, false);
    return apply(f, &command);
}

static void test_a_node_goes_when_it_holds_nothing(void **state)
{
    struct fixture *f = *state;
    struct buf command;
    assert_int_equal(remove_node(f, 1, true), SHOAL_EINVAL); /* the only one */
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(catalog_command_join(&command, "n2", "n2", "tcp://x:1"), SHOAL_OK);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_int_equal(create(f, "r"), SHOAL_OK);
    const size_t at = get(f, "r")->shards[0].replicas[0].node == 2 ? 0 : 1; /* its shard */
    assert_int_equal(remove_node(f, 2, false), SHOAL_EINVAL);
    assert_int_equal(remove_node(f, 2, true), SHOAL_OK);
    assert_true(catalog_map_node(f->map, 2)->leaves);
    assert_kept(f);
    assert_int_equal(remove_node(f, 1, true), SHOAL_EINVAL);
    assert_int_equal(create(f, "s"), SHOAL_OK);
    assert_int_equal(catalog_map_held(f->map, 2), 1); /* it gets no more */
    buf_init(&command, CATALOG_COMMAND_MAX);
    const uint64_t after[] = { 2 };
    (void)catalog_command_settle(&command, SLICE_LIT("r"), get(f, "r")->shards[at].id, after, 1);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_null(catalog_map_node(f->map, 2));
    assert_kept(f);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_replicas_lie_on_different_nodes),
        CASE(test_new_shards_avoid_nodes_that_do_not_answer),
        CASE(test_a_replica_moves),
        CASE(test_a_node_goes_when_it_holds_nothing),
    };
#undef CASE
    return cmocka_run_group_tests_name("catalog replicas", tests, NULL, NULL);
}
