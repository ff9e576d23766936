/* Who gets a copy of the catalog, as processes come and go, under a clock that stands still. */
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/control/catalog_keeper.h"
#include "server/directory/seat_rule.h"
#include "tests/server/catalog/catalog_fixture.h"
#include "tests/support/clock_manual.h"

#include <stdio.h>
#include <string.h>

static struct clock_manual now;
static bool is_down[16]; /* by the number in a process's address */

static bool is_there(void *arg, const char *url)
{
    (void)arg;
    const char *digit = strrchr(url, 'n') + 1;
    return !is_down[*digit - '0'];
}

static struct catalog_node self = { .identity = (char *)"i1", .url = (char *)"tcp://n1:1" };

static struct catalog_keeper keeper(void)
{
    struct catalog_keeper k;
    const struct catalog_keeper_config config = { .clock = &now.clock,
                                                  .self = &self,
                                                  .is_there = is_there };
    catalog_keeper_init(&k, &config);
    return k;
}

static void add_process(struct fixture *f, int number)
{
    char name[8];
    char identity[8];
    char url[24];
    struct buf command;
    (void)snprintf(name, sizeof(name), "n%d", number);
    (void)snprintf(identity, sizeof(identity), "i%d", number);
    (void)snprintf(url, sizeof(url), "tcp://n%d:1", number);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_join(&command, name, identity, url);
    assert_int_equal(apply(f, &command), SHOAL_OK);
}

static void remove_node(struct fixture *f, uint64_t node)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_remove_node(&command, node, true, false);
    assert_int_equal(apply(f, &command), SHOAL_OK);
}

static void propose(struct fixture *f, const struct catalog_group *g)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_seats(&command, g);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_kept(f);
}

/* Does what the leader does until the keeper is content. Returns how often it wanted something. */
static int settle(struct fixture *f, struct catalog_keeper *k)
{
    struct catalog_group g;
    int steps = 0;
    while (catalog_keeper_next(k, f->map, &g)) {
        propose(f, &g);
        catalog_group_release(&g);
        assert_int_equal(catalog_group_copy(&g, &f->map->group), SHOAL_OK);
        catalog_shard_settle(&g.seats); /* the raft group has got there */
        propose(f, &g);
        catalog_group_release(&g);
        steps++;
        assert_true(steps < 10);
    }
    return steps;
}

/* The processes with a copy, as "n1 n2 n3". */
static const char *copies(const struct fixture *f)
{
    static char text[64];
    size_t len = 0;
    text[0] = '\0';
    for (size_t i = 0; i < f->map->group.seats.replicas_len; i++) {
        const char *url = catalog_group_url(f->map, &f->map->group.seats.replicas[i]);
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%.2s", i == 0 ? "" : " ",
                                url + strlen("tcp://"));
    }
    return text;
}

static int begin(void **state)
{
    memset(is_down, 0, sizeof(is_down));
    clock_manual_init(&now, 1000000000);
    struct fixture *f = &fixture;
    *f = (struct fixture){ .live_before = test_heap_live() };
    assert_int_equal(catalog_map_new(&f->map), SHOAL_OK);
    *state = f;
    return 0;
}

static void test_one_copy_becomes_three_and_five(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    add_process(f, 1);
    add_process(f, 2);
    assert_int_equal(settle(f, &k), 0);
    add_process(f, 3);
    assert_int_equal(settle(f, &k), 1);
    assert_string_equal(copies(f), "n1 n2 n3");
    add_process(f, 4);
    assert_int_equal(settle(f, &k), 0);
    add_process(f, 5);
    assert_int_equal(settle(f, &k), 1);
    assert_string_equal(copies(f), "n1 n2 n3 n4 n5");
    add_process(f, 6);
    assert_int_equal(settle(f, &k), 0);
}

static void test_who_comes_counts_when_the_group_is_there(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    struct catalog_group g;
    for (int i = 1; i <= 3; i++) {
        add_process(f, i);
    }
    assert_true(catalog_keeper_next(&k, f->map, &g));
    propose(f, &g);
    catalog_group_release(&g);
    const struct catalog_shard *seats = &f->map->group.seats;
    assert_false(seats->replicas[0].comes);
    assert_true(seats->replicas[1].comes && seats->replicas[2].comes);
    assert_true(catalog_shard_moves(seats));
    assert_false(catalog_keeper_next(&k, f->map, &g)); /* on the way, nothing else is wanted */
}

static void test_the_process_that_began_needs_not_be_a_node(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    add_process(f, 2);
    assert_int_equal(settle(f, &k), 0);
    add_process(f, 3);
    assert_int_equal(settle(f, &k), 1);
    assert_string_equal(copies(f), "n1 n2 n3");
    assert_int_equal(catalog_group_seat(f->map, "i1")->node, 0);
    assert_string_equal(f->map->group.home_url, "tcp://n1:1");
}

static void test_a_copy_that_has_forgotten_comes_anew(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    const struct catalog_node third = { .identity = (char *)"i3", .url = (char *)"tcp://n3:1" };
    struct buf command;
    for (int i = 1; i <= 3; i++) {
        add_process(f, i);
    }
    assert_int_equal(settle(f, &k), 1);
    const uint64_t member = catalog_group_seat(f->map, "i3")->member;
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(seat_rule_own(f->map, &third, member, false, &command), SEAT_REST);
    assert_int_equal(seat_rule_own(f->map, &third, member, true, &command), SEAT_PROPOSE);
    assert_int_equal(apply(f, &command), SHOAL_OK);
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(seat_rule_own(f->map, &third, member, true, &command), SEAT_REST);
    struct catalog_group without = f->map->group;
    catalog_shard_settle(&without.seats);
    propose(f, &without);
    assert_int_equal(settle(f, &k), 1);
    assert_string_equal(copies(f), "n1 n2 n3");
    assert_int_equal(seat_rule_own(f->map, &third, member, true, &command), SEAT_DROP);
}

static void test_who_leaves_the_cluster_is_replaced(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    for (int i = 1; i <= 4; i++) {
        add_process(f, i);
    }
    (void)settle(f, &k);
    assert_string_equal(copies(f), "n1 n2 n3");
    remove_node(f, 2);
    assert_non_null(catalog_map_node(f->map, 2)); /* reached until the group is without it */
    (void)settle(f, &k);
    assert_string_equal(copies(f), "n1 n3 n4");
    assert_null(catalog_map_node(f->map, 2));
    remove_node(f, 1); /* also this process */
    (void)settle(f, &k);
    assert_null(catalog_group_seat(f->map, "i1"));
    assert_int_equal(f->map->group.seats.replicas_len, 1); /* of two processes one */
}

static void test_the_first_copy_goes_with_the_node_that_its_process_became(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    add_process(f, 2);
    add_process(f, 3);
    (void)settle(f, &k);
    add_process(f, 1);
    add_process(f, 4);
    add_process(f, 5);
    assert_int_equal(catalog_group_seat(f->map, "i1")->node, 0);
    f->map->nodes[2].leaves = true; /* as while its shards are moved */
    (void)settle(f, &k);
    assert_string_equal(copies(f), "n2 n3 n4");
}

static void test_the_first_copy_goes_with_a_node_that_is_removed_at_once(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    add_process(f, 2);
    add_process(f, 3);
    (void)settle(f, &k);
    add_process(f, 1);
    add_process(f, 4);
    (void)settle(f, &k);
    assert_string_equal(copies(f), "n1 n2 n3");
    remove_node(f, catalog_map_identity(f->map, "i1")->id); /* It has no shards to wait for. */
    (void)settle(f, &k);
    assert_string_equal(copies(f), "n2 n3 n4");
    assert_null(catalog_map_identity(f->map, "i1"));
}

static void test_who_does_not_answer_keeps_its_place_for_a_while(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    for (int i = 1; i <= 3; i++) {
        add_process(f, i);
    }
    (void)settle(f, &k);
    is_down[3] = true;
    clock_manual_advance_ns(&now, 2 * CATALOG_AWAY_MS * 1000000);
    assert_int_equal(settle(f, &k), 0); /* nobody else is there */
    add_process(f, 4);
    is_down[4] = true;
    assert_int_equal(settle(f, &k), 0);
    is_down[4] = false;
    is_down[3] = false;
    clock_manual_advance_ns(&now, CATALOG_ASK_MS * 1000000);
    assert_int_equal(settle(f, &k), 0); /* it is back */
    is_down[3] = true;
    clock_manual_advance_ns(&now, (CATALOG_AWAY_MS - 1000) * 1000000);
    assert_int_equal(settle(f, &k), 0);
    clock_manual_advance_ns(&now, (1000 + CATALOG_ASK_MS) * 1000000);
    assert_int_equal(settle(f, &k), 1);
    assert_string_equal(copies(f), "n1 n2 n4");
}

static void test_one_of_five_is_replaced_in_two_steps(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    for (int i = 1; i <= 6; i++) {
        add_process(f, i);
    }
    (void)settle(f, &k);
    assert_string_equal(copies(f), "n1 n2 n3 n4 n5");
    is_down[2] = true;
    clock_manual_advance_ns(&now, (CATALOG_AWAY_MS + CATALOG_ASK_MS) * 1000000);
    assert_int_equal(settle(f, &k), 2); /* there is no room for a sixth */
    assert_string_equal(copies(f), "n1 n3 n4 n5 n6");
}

static void test_processes_that_cannot_be_reached_or_are_earlier_get_none(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    struct buf command;
    for (int i = 1; i <= 2; i++) {
        add_process(f, i);
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_join(&command, "n3", "i3", "tcp://0.0.0.0:1");
    assert_int_equal(apply(f, &command), SHOAL_OK);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)buf_append_str(&command, "{\"do\":\"join\",\"name\":\"n4\",\"identity\":\"i4\","
                                   "\"url\":\"tcp://n4:1\"}");
    assert_int_equal(apply(f, &command), SHOAL_OK);
    assert_int_equal(settle(f, &k), 0);
    add_process(f, 5);
    is_down[5] = true;
    assert_int_equal(settle(f, &k), 0); /* two copies would survive no more than one */
    is_down[5] = false;
    clock_manual_advance_ns(&now, CATALOG_ASK_MS * 1000000);
    assert_int_equal(settle(f, &k), 1);
    assert_string_equal(copies(f), "n1 n2 n5");
}

static void test_a_group_that_changed_meanwhile_is_not_overwritten(void **state)
{
    struct fixture *f = *state;
    struct catalog_keeper k = keeper();
    struct catalog_group g;
    struct buf command;
    for (int i = 1; i <= 3; i++) {
        add_process(f, i);
    }
    assert_true(catalog_keeper_next(&k, f->map, &g));
    propose(f, &g);
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_seats(&command, &g);
    assert_int_equal(apply(f, &command), SHOAL_ECONFLICT);
    catalog_group_release(&g);
}

/* Whoever has a copy and is not named removes it. */
static void test_a_group_without_anybody_who_has_the_catalog_is_refused(void **state)
{
    struct fixture *f = *state;
    struct buf command;
    struct catalog_group g = { .cluster = 1, .seats = { .replicas_len = 1, .members = 2 } };
    add_process(f, 1);
    add_process(f, 2);
    for (uint64_t member = 2; member > 0; member--) {
        g.seats.replicas[0] = (struct catalog_replica){ .node = 1, .member = member };
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_seats(&command, &g);
        assert_int_equal(apply(f, &command), member == 1 ? SHOAL_OK : SHOAL_EINVAL);
    }
    g.revision = f->map->group.revision;
    for (uint64_t node = 2; node <= 3; node++) { /* it has none; there is none */
        g.seats.replicas[0] = (struct catalog_replica){ .node = node, .member = 2 };
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_seats(&command, &g);
        assert_int_equal(apply(f, &command), SHOAL_EINVAL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_one_copy_becomes_three_and_five, begin, teardown),
        cmocka_unit_test_setup_teardown(test_who_comes_counts_when_the_group_is_there, begin,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_the_process_that_began_needs_not_be_a_node, begin,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_copy_that_has_forgotten_comes_anew, begin, teardown),
        cmocka_unit_test_setup_teardown(test_who_leaves_the_cluster_is_replaced, begin, teardown),
        cmocka_unit_test_setup_teardown(test_who_does_not_answer_keeps_its_place_for_a_while, begin,
                                        teardown),
        cmocka_unit_test_setup_teardown(
            test_the_first_copy_goes_with_the_node_that_its_process_became, begin, teardown),
        cmocka_unit_test_setup_teardown(
            test_the_first_copy_goes_with_a_node_that_is_removed_at_once, begin, teardown),
        cmocka_unit_test_setup_teardown(test_one_of_five_is_replaced_in_two_steps, begin, teardown),
        cmocka_unit_test_setup_teardown(
            test_processes_that_cannot_be_reached_or_are_earlier_get_none, begin, teardown),
        cmocka_unit_test_setup_teardown(test_a_group_without_anybody_who_has_the_catalog_is_refused,
                                        begin, teardown),
        cmocka_unit_test_setup_teardown(test_a_group_that_changed_meanwhile_is_not_overwritten,
                                        begin, teardown),
    };
    return cmocka_run_group_tests_name("catalog_keeper", tests, NULL, NULL);
}
