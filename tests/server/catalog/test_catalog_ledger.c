/* What the catalog has given out of the quotas of days and months. */
#include "tests/server/catalog/catalog_fixture.h"

#include "base/clock.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_map.h"
#include "shard/log/log_store.h"
#include "shard/store/store.h"
#include "tests/support/dir.h"
#include "tests/support/seed.h"

#include <stdio.h>

#define TODAY UINT64_C(1798761600)
#define DAY UINT64_C(86400)

static struct ledger_ask ask_for(uint64_t budget, uint64_t want)
{
    return (struct ledger_ask){
        .budget = budget, .ends_s = TODAY, .quota = 1000, .need = 1, .want = want
    };
}

/* Looks at `seen`, and changes the fixture's map. */
static enum shoal_err lend_after(struct fixture *f, const struct catalog_map *seen,
                                 const struct ledger_ask *asks, size_t len, uint64_t now_s,
                                 struct ledger_grant *grants)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(catalog_ledger_lend(seen, asks, len, now_s, grants, &command, &f->why),
                     SHOAL_OK);
    return apply(f, &command);
}

static struct ledger_grant lend(struct fixture *f, struct ledger_ask ask)
{
    struct ledger_grant grant;
    assert_int_equal(lend_after(f, f->map, &ask, 1, TODAY - 1, &grant), SHOAL_OK);
    return grant;
}

static void test_a_budget_begins_with_its_formers_once(void **state)
{
    struct fixture *f = *state;
    struct ledger_ask ask = ask_for(7, 1);
    struct ledger_grant grant;
    ask.formers[0] = 8;
    ask.formers[1] = 9;
    assert_int_equal(lend(f, ask_for(8, 30)).amount + lend(f, ask_for(9, 12)).amount, 42);
    const struct ledger_ask read = { .budget = 7, .ends_s = TODAY, .quota = 1000 };
    assert_int_equal(lend(f, read).left, 1000); /* It makes an empty entry. */
    assert_int_equal(catalog_ledger_taken_of(f->map, &ask), 42);
    struct buf late = buf_make(CATALOG_COMMAND_MAX);
    assert_int_equal(catalog_ledger_lend(f->map, &ask, 1, TODAY - 1, &grant, &late, &f->why),
                     SHOAL_OK);
    assert_int_equal(lend(f, ask).left, 1000 - 43);
    assert_int_equal(apply(f, &late), SHOAL_ECONFLICT);
    assert_int_equal(lend(f, ask).left, 1000 - 44);
    assert_int_equal(catalog_ledger_taken_of(f->map, &ask), 44);
}

static void test_no_more_is_lent_than_the_quota(void **state)
{
    struct fixture *f = *state;
    uint64_t lent = 0;
    struct ledger_grant last = { .amount = 1 };
    for (size_t i = 0; last.amount > 0; i++) {
        assert_true(i < 100); /* portions shrink, but not to nothing */
        last = lend(f, ask_for(7, 100));
        lent += last.amount;
        assert_int_equal(last.left, 1000 - lent);
        assert_int_equal(catalog_ledger_taken(f->map, 7, TODAY), lent);
    }
    assert_int_equal(lent, 1000);
    /* What is given back is there again, and what was used without asking counts. */
    struct ledger_ask ask = ask_for(7, 5);
    ask.back = 30;
    ask.owed = 10;
    last = lend(f, ask);
    assert_int_equal(last.amount, 5);
    assert_int_equal(last.left, 15);
    /* A quota that is changed in the middle of a day is for what was used already. */
    ask = ask_for(7, 100);
    ask.quota = 2000;
    assert_int_equal(lend(f, ask).left, 1015 - 100);
    /* Another day, and another budget. */
    ask = ask_for(7, 100);
    ask.ends_s += DAY;
    assert_int_equal(lend(f, ask).left, 900);
    assert_int_equal(lend(f, ask_for(8, 100)).left, 900);
}

/* Two that have looked at one state, as when the catalog gets another leader. */
static void test_nothing_is_lent_twice(void **state)
{
    struct fixture *f = *state;
    struct ledger_grant grant;
    struct catalog_map *seen = f->map;
    struct ledger_ask ask = ask_for(7, 1);
    ask.need = ask.want = 600;
    catalog_map_ref(seen);
    assert_int_equal(lend_after(f, seen, &ask, 1, TODAY - 1, &grant), SHOAL_OK);
    assert_int_equal(lend_after(f, seen, &ask, 1, TODAY - 1, &grant), SHOAL_ECONFLICT);
    assert_int_equal(catalog_ledger_taken(f->map, 7, TODAY), 600);
    catalog_map_unref(seen);
}

static void test_entries_are_found_and_forgotten(void **state)
{
    struct fixture *f = *state;
    struct rand_seeded rand;
    struct ledger_ask asks[LEDGER_ASKS_MAX];
    struct ledger_grant grants[LEDGER_ASKS_MAX];
    uint64_t taken[500] = { 0 };
    rand_seeded_init(&rand, test_seed());
    for (size_t round = 0; round < 40; round++) {
        const size_t len = 1 + rand_below(&rand.source, LEDGER_ASKS_MAX);
        for (size_t i = 0; i < len; i++) {
            asks[i] = ask_for(rand_below(&rand.source, 500), 1);
        }
        const uint64_t epoch = f->map->epoch;
        assert_int_equal(lend_after(f, f->map, asks, len, TODAY - 1, grants), SHOAL_OK);
        assert_int_equal(f->map->epoch, epoch);
        for (size_t i = 0; i < len; i++) {
            taken[asks[i].budget] += grants[i].amount;
        }
    }
    for (uint64_t i = 0; i < 500; i++) {
        assert_int_equal(catalog_ledger_taken(f->map, i, TODAY), taken[i]);
    }
    struct ledger_ask ask = ask_for(1000, 1);
    ask.ends_s += 2 * DAY;
    assert_int_equal(lend_after(f, f->map, &ask, 1, TODAY + DAY - 1, grants), SHOAL_OK);
    assert_true(f->map->ledger->len > 1);
    assert_int_equal(lend_after(f, f->map, &ask, 1, TODAY + DAY, grants), SHOAL_OK);
    assert_int_equal(f->map->ledger->len, 1);
}

static uint64_t lend_to_guest(struct fixture *f, uint64_t budget, uint64_t share)
{
    struct ledger_ask ask = ask_for(budget, 1);
    ask.share = share;
    return lend(f, ask).amount;
}

/* Makes a ledger of so many entries. The first counts all others as the guests of share 0xa. */
static void fill(struct fixture *f, size_t len)
{
    static struct catalog_ledger_entry entries[CATALOG_LEDGER_MAX];
    entries[0] = (struct catalog_ledger_entry){ 0xa, TODAY, len - 1 };
    for (size_t i = 1; i < len; i++) {
        entries[i] = (struct catalog_ledger_entry){ 1000 + i, TODAY, 1 };
    }
    assert_int_equal(catalog_ledger_set(f->map, entries, len), SHOAL_OK);
}

static void test_the_guests_of_one_tenant_leave_room_for_others(void **state)
{
    struct fixture *f = *state;
    fill(f, CATALOG_LEDGER_GUESTS_MAX);
    assert_int_equal(lend_to_guest(f, 101, 0xa), 1);
    assert_int_equal(lend_to_guest(f, 102, 0xa), 0);
    assert_int_equal(lend_to_guest(f, 101, 0xa), 1); /* who is counted goes on */
    assert_int_equal(lend_to_guest(f, 103, 0xb), 1);
    assert_int_equal(lend_to_guest(f, 103, 0xb), 1);
    assert_int_equal(catalog_ledger_taken(f->map, 0xb, TODAY), 1);
    fill(f, CATALOG_LEDGER_MAX - CATALOG_LEDGER_RESERVED - 2);
    assert_int_equal(lend_to_guest(f, 103, 0xb), 1);
    assert_int_equal(lend_to_guest(f, 104, 0xc), 0);
    assert_int_equal(lend_to_guest(f, 105, 0), 1); /* a tenant's own quota */
}

/* Copies of the catalog get it with the map, and other processes do not. */
static void test_only_copies_of_the_catalog_have_it(void **state)
{
    struct fixture *f = *state;
    struct buf text;
    struct catalog_map *copy = NULL;
    (void)lend(f, ask_for(7, 10));
    (void)lend(f, ask_for(UINT64_MAX, 20));
    buf_init(&text, CATALOG_TEXT_MAX);
    assert_int_equal(catalog_map_print_state(f->map, &text), SHOAL_OK);
    assert_int_equal(catalog_map_parse(buf_slice(&text), &copy, &f->why), SHOAL_OK);
    assert_int_equal(catalog_ledger_taken(copy, 7, TODAY), 10);
    assert_int_equal(catalog_ledger_taken(copy, UINT64_MAX, TODAY), 20);
    assert_int_equal(copy->ledger->sum, f->map->ledger->sum);
    catalog_map_unref(copy);
    buf_reset(&text);
    assert_int_equal(catalog_map_print(f->map, &text), SHOAL_OK);
    assert_int_equal(catalog_map_parse(buf_slice(&text), &copy, &f->why), SHOAL_OK);
    assert_null(copy->ledger);
    catalog_map_unref(copy);
    buf_release(&text);
}

/* --- on disk ---------------------------------------------------------------------------------- */

static enum shoal_err reopen(const char *dir, struct log_store **log, struct catalog **out)
{
    struct errbuf why = { 0 };
    char path[DISK_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/log.mdb", dir);
    const struct log_store_config store = { .path = path,
                                            .clock = clock_real(),
                                            .map_bytes_max = 1u << 28 };
    assert_int_equal(log_store_open(&store, log, &why), SHOAL_OK);
    const struct catalog_config config = {
        .dir = dir, .log = *log, .clock = clock_real(), .rand = rand_system()
    };
    return catalog_open(&config, out, &why);
}

static void propose_lend(struct catalog *c, struct ledger_ask ask)
{
    struct errbuf why = { 0 };
    struct buf command;
    struct ledger_grant grant;
    uint64_t value = 0;
    struct catalog_map *m = catalog_map_get(c);
    buf_init(&command, CATALOG_COMMAND_MAX);
    assert_int_equal(catalog_ledger_lend(m, &ask, 1, TODAY - 1, &grant, &command, &why), SHOAL_OK);
    catalog_map_unref(m);
    assert_int_equal(catalog_propose(c, buf_slice(&command),
                                     clock_mono_ns(clock_real()) + UINT64_C(60000000000), &value,
                                     &why),
                     SHOAL_OK);
    buf_release(&command);
}

static enum shoal_err clear_ledger(void *arg, struct store_txn *txn, struct errbuf *why)
{
    return store_clear(txn, *(const store_table *)arg, why);
}

static void test_it_outlives_the_process_and_is_missed(void **state)
{
    char dir[512];
    struct log_store *log = NULL;
    struct catalog *c = NULL;
    struct store *store = NULL;
    struct errbuf why = { 0 };
    store_table table;
    char path[DISK_PATH_MAX];
    (void)state;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    for (uint64_t round = 0; round < 3; round++) {
        assert_int_equal(reopen(dir, &log, &c), SHOAL_OK);
        struct catalog_map *m = catalog_map_get(c);
        assert_int_equal(catalog_ledger_taken(m, 7, TODAY), 10 * round);
        catalog_map_unref(m);
        propose_lend(c, ask_for(7, 10));
        catalog_close(c);
        log_store_close(log);
    }
    (void)snprintf(path, sizeof(path), "%s/catalog.mdb", dir);
    const struct store_config config = {
        .path = path, .map_bytes = 1u << 20, .map_bytes_max = 1u << 20, .tables_max = 4
    };
    assert_int_equal(store_open(&config, &store, &why), SHOAL_OK);
    assert_int_equal(store_table_open(store, "ledger", &table, &why), SHOAL_OK);
    assert_int_equal(store_write(store, clear_ledger, &table, &why), SHOAL_OK);
    store_close(store);
    assert_int_equal(reopen(dir, &log, &c), SHOAL_ECORRUPT);
    log_store_close(log);
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_no_more_is_lent_than_the_quota, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nothing_is_lent_twice, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_budget_begins_with_its_formers_once, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_entries_are_found_and_forgotten, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_guests_of_one_tenant_leave_room_for_others, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_only_copies_of_the_catalog_have_it, setup, teardown),
        cmocka_unit_test(test_it_outlives_the_process_and_is_missed),
    };
    return cmocka_run_group_tests_name("catalog_ledger", tests, NULL, NULL);
}
