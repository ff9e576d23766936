/* The catalog: a collection falls asleep and wakes, step by step. */
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_sleep.h"
#include "server/catalog/cluster_version.h"
#include "tests/server/catalog/catalog_fixture.h"

#include <stdio.h>

#define NAME SLICE_LIT("s")
#define SUM "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static struct buf command;

static struct buf *fresh(void)
{
    buf_init(&command, CATALOG_COMMAND_MAX);
    return &command;
}

static enum shoal_err run(struct fixture *f, enum shoal_err printed)
{
    assert_int_equal(printed, SHOAL_OK);
    return apply(f, &command);
}

static void fall_asleep(struct fixture *f)
{
    assert_int_equal(create(f, "s"), SHOAL_OK);
    assert_int_equal(run(f, catalog_command_close(fresh(), NAME, get(f, "s")->revision, 7)),
                     SHOAL_OK);
    assert_int_equal(run(f, catalog_command_sleep(fresh(), NAME, f->value, 5, SUM)), SHOAL_OK);
    assert_true(catalog_is_asleep(get(f, "s")));
    assert_int_equal(catalog_map_held(f->map, 1), 0);
    assert_kept(f);
}

static enum shoal_err wake(struct fixture *f, uint64_t first_shard, size_t replicas)
{
    struct catalog_create c = a_collection(CATALOG_PENDING "w");
    c.wakes = true;
    c.shards_len = 1;
    c.replicas_len = replicas;
    assert_int_equal(run(f, catalog_command_prepare(fresh(), &c)), SHOAL_OK);
    assert_true(f->map->collections_len > 1);
    return run(f, catalog_command_install(fresh(), c.name, NAME, first_shard));
}

static void test_a_write_before_the_last_step_wins(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(create(f, "s"), SHOAL_OK);
    assert_int_equal(run(f, catalog_command_close(fresh(), NAME, get(f, "s")->revision, 7)),
                     SHOAL_OK);
    const uint64_t revision = f->value;
    const uint64_t turn = get(f, "s")->sleep.turn;
    assert_int_equal(run(f, catalog_command_reopen(fresh(), NAME, 8)), SHOAL_ECONFLICT);
    assert_int_equal(run(f, catalog_command_reopen(fresh(), NAME, 7)), SHOAL_OK);
    assert_true(get(f, "s")->sleep.turn > turn);
    assert_int_equal(run(f, catalog_command_close(fresh(), NAME, f->value, 9)), SHOAL_OK);
    assert_int_equal(run(f, catalog_command_sleep(fresh(), NAME, revision, 5, SUM)),
                     SHOAL_ECONFLICT);
    assert_int_equal(f->map->discarded_len, 1);
    assert_kept(f);
    assert_int_equal(run(f, catalog_command_forget(fresh(), 7)), SHOAL_OK);
    assert_int_equal(f->map->discarded_len, 0);
}

static void test_the_snapshot_stays_until_there_are_replicas(void **state)
{
    struct fixture *f = *state;
    const uint64_t members[] = { 1, 2 };
    fall_asleep(f);
    const uint64_t first_shard = get(f, "s")->shards[0].id;
    assert_int_equal(join(f, "n2"), SHOAL_OK);
    assert_int_equal(wake(f, first_shard, 2), SHOAL_OK);
    assert_int_equal(get(f, "s")->sleep.state, CATALOG_WAKING);
    assert_int_equal(f->map->discarded_len, 0);
    assert_int_equal(run(f, catalog_command_settle(fresh(), NAME, f->value, members, 2)), SHOAL_OK);
    assert_int_equal(get(f, "s")->sleep.state, CATALOG_AWAKE);
    assert_int_equal(f->map->discarded[0], 7);
    assert_int_equal(wake(f, first_shard, 2), SHOAL_ECONFLICT); /* A second gateway comes late. */
}

/* One collection sleeps, and all others are awake. */
static void fill_catalog(struct fixture *f)
{
    char name[16];
    fall_asleep(f);
    for (unsigned i = 1; i < CATALOG_COLLECTIONS_MAX; i++) {
        const struct catalog_shard shard = { .id = f->map->next_shard++,
                                             .replicas_len = 1,
                                             .replicas = { { .node = 1, .member = 1 } },
                                             .members = 1 };
        (void)snprintf(name, sizeof(name), "t%05u", i);
        struct catalog_create c = a_collection(name);
        c.shards_len = 1;
        assert_int_equal(catalog_map_add_collection(f->map, &c, 1, &shard), SHOAL_OK);
    }
    assert_int_equal(catalog_map_seal(f->map), SHOAL_OK);
    assert_true(f->map->text_len < CATALOG_TEXT_MAX / 2);
}

static void test_a_sleeper_leaves_room_for_one_that_is_awake(void **state)
{
    struct fixture *f = *state;
    fill_catalog(f);
    f->map->cluster_version = CLUSTER_0_7;
    assert_int_equal(create(f, "more"), SHOAL_OK);
    assert_int_equal(create(f, "too many"), SHOAL_EFULL);
    assert_int_equal(f->map->collections_len, CATALOG_COLLECTIONS_MAX + 1);
    assert_int_equal(f->map->active_len, CATALOG_COLLECTIONS_MAX);
}

static void test_the_last_of_the_map_is_kept_for_waking(void **state)
{
    struct fixture *f = *state;
    fall_asleep(f);
    f->map->cluster_version = CLUSTER_0_7;
    f->map->text_len = CATALOG_TEXT_MAX - (1u << 20);
    assert_int_equal(create(f, "more"), SHOAL_EFULL);
    assert_int_equal(wake(f, get(f, "s")->shards[0].id, 1), SHOAL_OK);
}

static void test_a_sleeper_is_printed_briefly_and_keeps_its_options(void **state)
{
    struct fixture *f = *state;
    SCOPED(catalog_map_unref) struct catalog_map *parsed = NULL;
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_TEXT_MAX);
    struct catalog_create c = a_collection("s");
    c.options.spaces[0] = (struct space_options){
        .index = INDEX_AUTO, .codec = INDEX_CODEC_AUTO, .m = 24, .recall_target = 0.5F
    };
    assert_int_equal(run(f, catalog_command_create(fresh(), &c)), SHOAL_OK);
    assert_int_equal(run(f, catalog_command_close(fresh(), NAME, get(f, "s")->revision, 7)),
                     SHOAL_OK);
    assert_int_equal(run(f, catalog_command_sleep(fresh(), NAME, f->value, 5, SUM)), SHOAL_OK);
    assert_false(slice_contains(slice_make(get(f, "s")->text, get(f, "s")->text_len), "nprobe"));
    assert_int_equal(catalog_map_print(f->map, &text), SHOAL_OK);
    assert_int_equal(catalog_map_parse(buf_slice(&text), &parsed, NULL), SHOAL_OK);
    const struct space_options *o = &catalog_map_find(parsed, NAME)->options.spaces[0];
    assert_true(o->index == INDEX_AUTO && o->codec == INDEX_CODEC_AUTO && o->m == 24);
    assert_float_equal(o->recall_target, 0.5, 0);
}

/* Brings another process's map up to date, and returns the length of the text for that. */
static size_t tell(const struct catalog_map *m, const struct catalog_map *told,
                   struct catalog_map **theirs)
{
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_TEXT_MAX);
    SCOPED(buf_release) struct buf whole = buf_make(CATALOG_TEXT_MAX);
    SCOPED(catalog_map_unref) struct catalog_map *base = *theirs;
    assert_int_equal(catalog_map_print_since(m, told, &text), SHOAL_OK);
    assert_int_equal(catalog_map_parse_since(buf_slice(&text), base, theirs, NULL), SHOAL_OK);
    const size_t len = text.len;
    buf_reset(&text);
    assert_int_equal(catalog_map_print(*theirs, &text), SHOAL_OK);
    assert_int_equal(catalog_map_print(m, &whole), SHOAL_OK);
    assert_true(slice_equal(buf_slice(&text), buf_slice(&whole)));
    assert_int_equal((*theirs)->collections_sum, m->collections_sum);
    assert_int_equal((*theirs)->text_len, m->text_len);
    return len;
}

static void test_a_change_neither_touches_nor_sends_the_other_sleepers(void **state)
{
    struct fixture *f = *state;
    SCOPED(catalog_map_unref) struct catalog_map *theirs = NULL;
    SCOPED(catalog_map_unref) struct catalog_map *told = NULL;
    char name[16];
    for (unsigned i = 0; i < 300; i++) {
        (void)snprintf(name, sizeof(name), "%c%u", "az"[i % 2], i);
        const struct slice n = slice_from_str(name);
        assert_int_equal(create(f, name), SHOAL_OK);
        assert_int_equal(run(f, catalog_command_close(fresh(), n, get(f, name)->revision, 9 + i)),
                         SHOAL_OK);
        assert_int_equal(run(f, catalog_command_sleep(fresh(), n, f->value, 5, SUM)), SHOAL_OK);
    }
    fall_asleep(f);
    const size_t whole_len = tell(f->map, NULL, &theirs);
    assert_int_equal(catalog_map_copy(f->map, &told), SHOAL_OK);
    assert_int_equal(atomic_load(&get(f, "a0")->refs), 1);
    assert_int_equal(wake(f, get(f, "s")->shards[0].id, 1), SHOAL_OK);
    assert_int_equal(run(f, catalog_command_delete(fresh(), SLICE_LIT("a2"), 0)), SHOAL_OK);
    assert_int_equal(f->map->active_len, 1);
    assert_string_equal(f->map->collections[f->map->active[0]]->name, "s");
    assert_true(tell(f->map, told, &theirs) < whole_len / 20);
    assert_true(catalog_is_asleep(catalog_map_find(told, SLICE_LIT("a2"))));
}

static void test_it_wakes_in_a_full_catalog(void **state)
{
    struct fixture *f = *state;
    fill_catalog(f);
    assert_int_equal(create(f, "more"), SHOAL_EFULL);
    assert_int_equal(wake(f, get(f, "s")->shards[0].id, 1), SHOAL_OK);
    assert_int_equal(get(f, "s")->sleep.state, CATALOG_AWAKE);
}

static void test_an_adopted_collection_sleeps_from_the_start_and_wakes(void **state)
{
    struct fixture *f = *state;
    struct buf text;
    const struct catalog_sleep sleep = { .object = 7, .points = 5, .sha256 = SUM };
    fall_asleep(f);
    buf_init(&text, CATALOG_COMMAND_MAX);
    assert_int_equal(buf_append(&text, get(f, "s")->text, get(f, "s")->text_len), SHOAL_OK);
    assert_int_equal(run(f, catalog_command_adopt(fresh(), buf_slice(&text), &sleep)),
                     SHOAL_EEXISTS);
    assert_int_equal(run(f, catalog_command_delete(fresh(), NAME, 0)), SHOAL_OK);
    assert_int_equal(run(f, catalog_command_adopt(fresh(), SLICE_LIT("{}"), &sleep)),
                     SHOAL_ECORRUPT);
    assert_int_equal(run(f, catalog_command_adopt(fresh(), buf_slice(&text), &sleep)), SHOAL_OK);
    buf_release(&text);
    assert_true(catalog_is_asleep(get(f, "s")));
    assert_int_equal(get(f, "s")->sleep.points, 5);
    assert_int_equal(f->map->discarded_len, 0);
    assert_kept(f);
    assert_int_equal(wake(f, get(f, "s")->shards[0].id, 1), SHOAL_OK);
    assert_int_equal(get(f, "s")->sleep.state, CATALOG_AWAKE);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_a_write_before_the_last_step_wins),
        CASE(test_an_adopted_collection_sleeps_from_the_start_and_wakes),
        CASE(test_the_snapshot_stays_until_there_are_replicas),
        CASE(test_it_wakes_in_a_full_catalog),
        CASE(test_the_last_of_the_map_is_kept_for_waking),
        CASE(test_a_sleeper_is_printed_briefly_and_keeps_its_options),
        CASE(test_a_sleeper_leaves_room_for_one_that_is_awake),
        CASE(test_a_change_neither_touches_nor_sends_the_other_sleepers),
    };
#undef CASE
    return cmocka_run_group_tests_name("catalog sleep", tests, NULL, NULL);
}
