/* Sealed tables behind store.h, against the sorted list that they were made from. */
#include "base/bytes.h"
#include "base/hash.h"
#include "shard/store/sealed_tables.h"
#include "shard/store/table_writer.h"
#include "tests/shard/test_shard_support.h"
#include "tests/support/memory_source.h"

#define VALUE_MAX 40000

/* Entry i has the key 2 * i + 1, so that there is an absent one on either side. */
struct shape {
    size_t len;
    size_t key_len;
    size_t value_max;
    size_t alternating; /* Every second one of the first so many is resident. */
    size_t changed;     /* This one is a byte longer; 0: none. */
};

struct fixture {
    struct test_dir dir;
    struct memory_source source;
    struct block_cache *cache;
    struct shape shape;
    struct buf section;
    struct sealed_reader *reader;
    struct tables *tables;
    struct store *store;
    struct store_txn *txn;
    struct rand_seeded seeded;
    size_t live_before;
};

static char pattern[2 * VALUE_MAX];

static struct slice key_of(const struct fixture *f, uint64_t number, char room[STORE_KEY_MAX])
{
    memset(room, 'k', f->shape.key_len);
    bytes_put_be64(room, number);
    return slice_make(room, f->shape.key_len);
}

static struct slice value_of(const struct fixture *f, size_t i)
{
    const uint64_t h = hash64(&i, sizeof(i));
    return slice_make(pattern + (h >> 32) % VALUE_MAX,
                      h % f->shape.value_max + (i > 0 && i == f->shape.changed));
}

static void close_tables(struct fixture *f)
{
    store_read_end(TAKE(f->txn));
    store_close(TAKE(f->store));
    tables_close(TAKE(f->tables));
    sealed_reader_free(TAKE(f->reader));
    buf_release(&f->section);
}

static void begin(struct fixture *f)
{
    store_read_end(f->txn);
    assert_int_equal(store_read_begin(f->store, &f->txn, NULL), SHOAL_OK);
    memory_source_reset_counts(&f->source);
}

static void make(struct fixture *f, struct shape shape, uint32_t lifetime)
{
    SCOPED(pack_writer_free) struct pack_writer *pack = NULL;
    SCOPED(table_writer_free) struct tables_writer *w = NULL;
    SCOPED(buf_release) struct buf list = buf_make(INT32_MAX);
    const struct table_use uses[] = { { "full", lifetime, false }, { "empty", 0, false } };
    const struct block_place place = { .source = &f->source.base, .cache = f->cache };
    char key[STORE_KEY_MAX];
    close_tables(f);
    f->shape = shape;
    f->section = buf_make(INT32_MAX);
    assert_int_equal(
        pack_writer_new((struct block_sink){ memory_source_put, &f->source }, NULL, &pack),
        SHOAL_OK);
    assert_int_equal(table_writer_new(pack, &w), SHOAL_OK);
    for (size_t i = 0; i < shape.len; i++) {
        assert_int_equal(table_writer_add(w, key_of(f, 2 * i + 1, key), value_of(f, i),
                                          i < shape.alternating && i % 2 == 0, NULL),
                         SHOAL_OK);
    }
    assert_int_equal(table_writer_end(w, "full", NULL), SHOAL_OK);
    assert_int_equal(table_writer_end(w, "empty", NULL), SHOAL_OK);
    assert_int_equal(table_writer_finish(w, &f->section), SHOAL_OK);
    assert_int_equal(pack_writer_finish(pack, &list, NULL), SHOAL_OK);
    assert_int_equal(sealed_reader_open(&place, buf_slice(&list), f->dir.path, &f->reader, NULL),
                     SHOAL_OK);
    assert_int_equal(tables_open(buf_slice(&f->section), f->reader, uses, 2, &f->tables, NULL),
                     SHOAL_OK);
    assert_int_equal(store_open_sealed(f->tables, &f->store), SHOAL_OK);
    begin(f);
}

static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof(*f));
    assert_non_null(f);
    f->live_before = mem_live();
    rand_seeded_init(&f->seeded, test_seed());
    f->seeded.source.fill(f->seeded.source.arg, pattern, sizeof(pattern));
    test_dir_make(&f->dir, test_dir_root(), "unused");
    memory_source_init(&f->source);
    assert_int_equal(block_cache_new(f->dir.path, 256U << 20, &f->cache), SHOAL_OK);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    close_tables(f);
    block_cache_free(f->cache);
    memory_source_release(&f->source);
    test_dir_remove(&f->dir);
    const bool is_clean = mem_live() == f->live_before;
    free(f);
    return is_clean ? 0 : -1;
}

/* A place outside the table must give SHOAL_ENOTFOUND. */
static void expect_entry(const struct fixture *f, int64_t i, enum shoal_err rc,
                         const struct slice *key, const struct slice *value)
{
    char room[STORE_KEY_MAX];
    const bool is_inside = i >= 0 && (size_t)i < f->shape.len;
    assert_int_equal(rc, is_inside ? SHOAL_OK : SHOAL_ENOTFOUND);
    if (is_inside) {
        assert_true(slice_equal(*key, key_of(f, 2 * (uint64_t)i + 1, room)));
        assert_true(slice_equal(*value, value_of(f, (size_t)i)));
        assert_int_equal((uintptr_t)value->data % (value->len < 2048 ? 2 : 8), 0);
    }
}

static void look_up_some(struct fixture *f)
{
    char rooms[STORE_MANY_MAX][STORE_KEY_MAX];
    uint64_t numbers[STORE_MANY_MAX];
    struct slice keys[STORE_MANY_MAX];
    struct slice values[STORE_MANY_MAX];
    const size_t len = 1 + rand_below(&f->seeded.source, STORE_MANY_MAX);
    for (size_t i = 0; i < len; i++) {
        numbers[i] = rand_below(&f->seeded.source, 2 * f->shape.len + 1);
        keys[i] = key_of(f, numbers[i], rooms[i]);
    }
    assert_int_equal(store_get_many(f->txn, 0, keys, len, values), SHOAL_OK);
    for (size_t i = 0; i < len; i++) {
        assert_int_equal(values[i].data != NULL, numbers[i] % 2);
        assert_true(numbers[i] % 2 == 0 || slice_equal(values[i], value_of(f, numbers[i] / 2)));
    }
}

static void wander(struct fixture *f)
{
    char room[STORE_KEY_MAX];
    struct store_cursor *c = NULL;
    struct slice key;
    struct slice value;
    assert_int_equal(store_cursor_open(f->txn, 0, &c, NULL), SHOAL_OK);
    expect_entry(f, (int64_t)f->shape.len - 1, store_cursor_last(c, &key, &value), &key, &value);
    for (int round = 0; round < 60; round++) {
        const uint64_t from = round < 2 ? (uint64_t)round * 2 * f->shape.len
                                        : rand_below(&f->seeded.source, 2 * f->shape.len + 1);
        const int step = rand_below(&f->seeded.source, 2) == 0 ? 1 : -1;
        int64_t at = (int64_t)(from / 2);
        expect_entry(f, at, store_cursor_seek(c, key_of(f, from, room), &key, &value), &key,
                     &value);
        for (int i = 0; i < 80; i++) {
            at += step;
            expect_entry(f, at, (step > 0 ? store_cursor_next : store_cursor_prev)(c, &key, &value),
                         &key, &value);
        }
        look_up_some(f);
    }
    store_cursor_close(c);
}

static void test_lookups_and_cursors_find_what_was_written(void **state)
{
    static const struct shape shapes[] = {
        { .len = 0, .key_len = 8, .value_max = 10 },
        { .len = 1, .key_len = 9, .value_max = 1 },
        { .len = 20000, .key_len = 17, .value_max = 60, .alternating = 50 },
        { .len = 400, .key_len = 8, .value_max = VALUE_MAX },
        /* It has so many leaves that most branches are not resident. */
        { .len = 9000, .key_len = STORE_KEY_MAX, .value_max = 900, .alternating = 4200 },
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof(shapes) / sizeof(*shapes); i++) {
        struct block_stream streams[STORE_TABLES_MAX];
        struct slice bytes[STORE_TABLES_MAX];
        struct slice value;
        uint64_t count = 0;
        make(f, shapes[i], i % 2 == 0 ? 0 : STORE_SEALED_STEPS);
        wander(f);
        assert_int_equal(store_count(f->txn, 0, &count), SHOAL_OK);
        assert_int_equal(count, shapes[i].len);
        assert_int_equal(store_get(f->txn, 1, SLICE_LIT("k"), &value), SHOAL_ENOTFOUND);
        const size_t len = tables_streams(f->tables, streams);
        assert_int_equal(sealed_reader_hold(f->reader, streams, len, NULL, bytes, NULL), SHOAL_OK);
        tables_hold(f->tables, bytes);
        begin(f);
        wander(f);
        assert_int_equal(f->source.rounds, 0);
    }
}

static const struct shape records = { .len = 40000, .key_len = 9, .value_max = 2000 };

static void test_a_scan_takes_few_rounds_and_bounded_memory(void **state)
{
    struct fixture *f = *state;
    char room[STORE_KEY_MAX];
    struct slice kept[STORE_SEALED_STEPS];
    make(f, records, STORE_SEALED_STEPS);
    for (size_t i = 0; i < records.len; i++) {
        struct slice *slot = &kept[i % STORE_SEALED_STEPS];
        assert_true(i < STORE_SEALED_STEPS ||
                    slice_equal(*slot, value_of(f, i - STORE_SEALED_STEPS)));
        assert_int_equal(store_get(f->txn, 0, key_of(f, 2 * i + 1, room), slot), SHOAL_OK);
    }
    assert_in_range(f->source.rounds, 1, 16); /* for 2,500 blocks */
    const size_t pinned = mem_live();
    begin(f);
    assert_in_range(pinned - mem_live(), 1, 5);
}

static void test_announced_keys_come_in_one_round(void **state)
{
    struct fixture *f = *state;
    static char rooms[100][STORE_KEY_MAX];
    struct slice keys[100];
    struct slice value;
    make(f, records, STORE_SEALED_STEPS);
    for (size_t i = 0; i < 100; i++) {
        keys[i] = key_of(f, 2 * (i * 20) + 1, rooms[i]);
    }
    store_announce(f->txn, 0, keys, 100);
    assert_int_equal(f->source.rounds, 0);
    begin(f);
    for (size_t i = 0; i < 100; i++) {
        assert_int_equal(store_get(f->txn, 0, keys[i], &value), SHOAL_OK);
    }
    assert_int_equal(f->source.rounds, 1);
}

static void test_a_change_gives_few_new_objects(void **state)
{
    struct fixture *f = *state;
    struct shape changed = records;
    changed.changed = 3000;
    make(f, records, 0);
    const size_t before = f->source.len;
    make(f, changed, 0);
    assert_true(before >= 10);
    assert_in_range(f->source.len - before, 1, 2);
}

static void test_a_failed_fetch_is_no_absent_key(void **state)
{
    struct fixture *f = *state;
    char room[STORE_KEY_MAX];
    struct store_cursor *c = NULL;
    struct slice key;
    struct slice value;
    make(f, (struct shape){ .len = 500, .key_len = 8, .value_max = 2000 }, 0);
    for (size_t i = 0; i < f->source.len; i++) {
        f->source.objects[i].name[0] = 'x';
    }
    assert_int_equal(store_get(f->txn, 0, key_of(f, 1, room), &value), SHOAL_ECORRUPT);
    assert_int_equal(store_cursor_open(f->txn, 0, &c, NULL), SHOAL_OK);
    assert_int_equal(store_cursor_next(c, &key, &value), SHOAL_ECORRUPT);
    f->source.is_down = true;
    assert_int_equal(store_cursor_last(c, &key, &value), SHOAL_EUNAVAILABLE);
    store_cursor_close(c);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_lookups_and_cursors_find_what_was_written),
        CASE(test_a_scan_takes_few_rounds_and_bounded_memory),
        CASE(test_announced_keys_come_in_one_round),
        CASE(test_a_change_gives_few_new_objects),
        CASE(test_a_failed_fetch_is_no_absent_key),
    };
    return cmocka_run_group_tests_name("sealed_tables", tests, NULL, NULL);
}
