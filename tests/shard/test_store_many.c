/* Keys that are looked up together are found as LMDB finds each. */
#include "tests/shard/test_store_support.h"

#include "base/bytes.h"
#include "shard/store/store.h"

struct fixture {
    struct store *store;
    store_table table;
};

#define MIXED_KEYS 30000u
#define MIXED_KEY_MAX 20

/* Runs of keys of one length, and keys of all lengths between them; many begin alike. */
static struct slice mixed_key(uint64_t n, uint8_t room[MIXED_KEY_MAX])
{
    memset(room, 0x80, MIXED_KEY_MAX);
    const size_t len = n % 5 == 0 ? 3 + n / 5 % 18 : n % 2 == 0 ? 9 : 17;
    room[0] = (uint8_t)(n % 5 == 0 ? n : n % 2);
    bytes_put_le16(room + len - 2, (uint16_t)n);
    return slice_make(room, len);
}

/* Two of three keys; some values are empty, and some have pages of their own. */
static enum shoal_err put_mixed(void *arg, struct store_txn *txn, struct errbuf *why)
{
    static const char value[5000];
    const struct fixture *f = arg;
    uint8_t room[MIXED_KEY_MAX];
    enum shoal_err rc = SHOAL_OK;
    for (uint64_t n = 0; n < MIXED_KEYS && rc == SHOAL_OK; n += 1 + n % 3) {
        rc = store_put(txn, f->table, mixed_key(n, room),
                       slice_make(value, n % 1000 == 1 ? sizeof(value) : n % 100), why);
    }
    return rc;
}

static enum shoal_err get_mixed(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct fixture *f = arg;
    uint8_t rooms[STORE_MANY_MAX][MIXED_KEY_MAX];
    struct slice keys[STORE_MANY_MAX];
    struct slice values[STORE_MANY_MAX];
    (void)why;
    for (size_t n = 0, len = 0; n < MIXED_KEYS; n += len, len = (len + 1) % (STORE_MANY_MAX + 1)) {
        for (size_t i = 0; i < len; i++) {
            keys[i] = mixed_key((n + i) * 7919 % MIXED_KEYS, rooms[i]);
        }
        assert_int_equal(store_get_many(txn, f->table, keys, len, values), SHOAL_OK);
        for (size_t i = 0; i < len; i++) {
            struct slice one;
            const enum shoal_err rc = store_get(txn, f->table, keys[i], &one);
            assert_int_equal(rc, values[i].data != NULL ? SHOAL_OK : SHOAL_ENOTFOUND);
            assert_ptr_equal(values[i].data, one.data);
            assert_int_equal(values[i].len, one.len);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err put_and_get_mixed(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const enum shoal_err rc = put_mixed(arg, txn, why);
    return rc == SHOAL_OK ? get_mixed(arg, txn, why) : rc;
}

static void read_mixed(struct fixture *f)
{
    struct store_txn *txn = NULL;
    assert_int_equal(store_read_begin(f->store, &txn, NULL), SHOAL_OK);
    assert_int_equal(get_mixed(f, txn, NULL), SHOAL_OK);
    store_expect_disk(f->store, true);
    assert_int_equal(get_mixed(f, txn, NULL), SHOAL_OK);
    store_expect_disk(f->store, false);
    store_read_end(txn);
}

static enum shoal_err put_one(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct fixture *f = arg;
    uint8_t room[MIXED_KEY_MAX];
    return store_put(txn, f->table, mixed_key(2, room), SLICE_LIT("one"), why);
}

static void test_many_keys_are_found_as_each_is(void **state)
{
    struct fixture f;
    struct test_dir dir;
    (void)state;
    test_dir_make(&dir, test_dir_root(), "s.mdb");
    const struct store_config config = { .path = dir.file,
                                         .map_bytes = 16u << 20,
                                         .map_bytes_max = 64u << 20,
                                         .sync = STORE_SYNC_BUILD,
                                         .tables_max = 1 };
    assert_int_equal(store_open(&config, &f.store, NULL), SHOAL_OK);
    assert_int_equal(store_table_open(f.store, "t", &f.table, NULL), SHOAL_OK);
    read_mixed(&f); /* in an empty table */
    assert_int_equal(store_write(f.store, put_one, &f, NULL), SHOAL_OK);
    read_mixed(&f); /* in a single leaf */
    assert_int_equal(store_write(f.store, put_and_get_mixed, &f, NULL), SHOAL_OK);
    read_mixed(&f);
    store_close(f.store);
    test_dir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_many_keys_are_found_as_each_is) };
    return cmocka_run_group_tests_name("store_many", tests, NULL, NULL);
}
