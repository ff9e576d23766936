/* A wipe leaves no byte of a deleted key or value in the file, harms nothing that lives, and costs
 * what has changed. SHOAL_TEST_SEED repeats a run. */
#include "tests/shard/test_store_support.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/rand.h"
#include "base/thread.h"
#include "shard/store/store_doubt.h"
#include "shard/store/store_wipe.h"
#include "tests/support/rounds.h"
#include "tests/support/seed.h"

#define SLOTS 3000U
#define TAG_LEN 18U
#define VALUE_MAX 13000U
#define TAGS_MAX 2000000U

/* Each key ends with a tag of its own, and each value repeats one. */
struct slot {
    uint32_t key_tag, value_tag; /* 0: the slot is empty */
    uint32_t len;
};

struct fixture {
    struct test_dir dir;
    struct store *store;
    store_table table;
    struct rand_seeded rand;
    struct slot slots[SLOTS], before[SLOTS];
    uint32_t tags;
    unsigned changes, deletes_of_ten;
    atomic_bool stop;
};

static void open_store(struct fixture *f)
{
    const struct store_config config = { .path = f->dir.file,
                                         .map_bytes = 1U << 20,
                                         .map_bytes_max = 1U << 30,
                                         .sync = STORE_SYNC_BUILD,
                                         .tables_max = 1,
                                         .clock = clock_real() };
    assert_int_equal(store_open(&config, &f->store, NULL), SHOAL_OK);
    assert_int_equal(store_table_open(f->store, "table", &f->table, NULL), SHOAL_OK);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    rand_seeded_init(&f->rand, test_seed());
    test_dir_make(&f->dir, test_dir_root(), "data.mdb");
    open_store(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    store_close(f->store);
    test_dir_remove(&f->dir);
    free(f);
    return 0;
}

/* A gap may have pieces of two living tags in a row. The hash keeps that from looking like a third.
 */
static const char *print_tag(uint32_t tag, char out[TAG_LEN + 1])
{
    (void)snprintf(out, TAG_LEN + 1, "<%08x%08x>", tag, (uint32_t)hash64(&tag, sizeof(tag)));
    return out;
}

/* Long keys make a deep tree, whose branches have many of them. */
static struct slice key_of(uint32_t slot, uint32_t tag, char out[128])
{
    char text[TAG_LEN + 1];
    return slice_make(out,
                      (size_t)snprintf(out, 128, "%05u%80s%s", slot, "", print_tag(tag, text)));
}

static struct slice value_of(const struct slot *s, char out[VALUE_MAX + TAG_LEN + 1])
{
    (void)print_tag(s->value_tag, out);
    for (size_t at = TAG_LEN; at < s->len; at += TAG_LEN) {
        memcpy(out + at, out, TAG_LEN);
    }
    return slice_make(out, s->len);
}

static uint32_t below(struct fixture *f, uint32_t n)
{
    return (uint32_t)(rand_u64(&f->rand.source) % n);
}

/* The first slots are written several times in a transaction, which leaves tails of long values. */
static enum shoal_err change_some(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct fixture *f = arg;
    char key[128];
    char value[VALUE_MAX + TAG_LEN + 1];
    enum shoal_err rc = SHOAL_OK;
    memcpy(f->slots, f->before, sizeof(f->slots));
    for (unsigned i = 0; i < f->changes && rc == SHOAL_OK; i++) {
        const uint32_t at = below(f, below(f, 8) == 0 ? 4 : SLOTS);
        struct slot *s = &f->slots[at];
        if (s->key_tag != 0 && below(f, 10) < f->deletes_of_ten) {
            rc = store_delete(txn, f->table, key_of(at, s->key_tag, key), why);
            *s = (struct slot){ 0 };
            continue;
        }
        s->key_tag = s->key_tag != 0 ? s->key_tag : ++f->tags;
        s->value_tag = ++f->tags;
        s->len = TAG_LEN + below(f, at < 4 || below(f, 8) == 0 ? VALUE_MAX - TAG_LEN : 600);
        rc = store_put(txn, f->table, key_of(at, s->key_tag, key), value_of(s, value), why);
    }
    return rc;
}

static enum shoal_err change(struct fixture *f, unsigned changes, unsigned deletes_of_ten)
{
    f->changes = changes;
    f->deletes_of_ten = deletes_of_ten;
    memcpy(f->before, f->slots, sizeof(f->slots));
    return store_write(f->store, change_some, f, NULL);
}

static void wipe(struct fixture *f)
{
    struct errbuf why = { 0 };
    if (store_wipe(f->store, &(struct wipe_wait){ .clock = clock_real() }, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
}

/* Counts the tags in the file that were drawn up to `drawn`, and that none of these slots has. */
static size_t count_dead(const struct fixture *f, const struct slot *slots, uint32_t drawn)
{
    bool *lives = calloc(TAGS_MAX, sizeof(*lives));
    struct buf file;
    size_t dead = 0;
    assert_non_null(lives);
    assert_true(f->tags < TAGS_MAX);
    for (size_t i = 0; i < SLOTS; i++) {
        lives[slots[i].key_tag] = lives[slots[i].value_tag] = true;
    }
    buf_init(&file, 1U << 30);
    assert_int_equal(disk_real()->read_whole(NULL, f->dir.file, &file, NULL), SHOAL_OK);
    for (size_t at = 0; at + TAG_LEN <= file.len; at++) {
        if (file.data[at] == '<' && file.data[at + TAG_LEN - 1] == '>') {
            char text[TAG_LEN + 1];
            const uint32_t tag = (uint32_t)(strtoull(file.data + at + 1, NULL, 16) >> 32);
            dead += tag <= drawn && !lives[tag] &&
                    memcmp(print_tag(tag, text), file.data + at, TAG_LEN) == 0;
        }
    }
    buf_release(&file);
    free(lives);
    return dead;
}

static void expect_slots(struct fixture *f, struct store_txn *txn, const struct slot *slots)
{
    char key[128];
    char expected[VALUE_MAX + TAG_LEN + 1];
    struct slice value;
    for (uint32_t i = 0; i < SLOTS; i++) {
        if (slots[i].key_tag != 0) {
            assert_int_equal(store_get(txn, f->table, key_of(i, slots[i].key_tag, key), &value),
                             SHOAL_OK);
            assert_true(slice_equal(value, value_of(&slots[i], expected)));
        }
    }
}

static void expect_sound(struct fixture *f)
{
    struct store_txn *txn = NULL;
    assert_int_equal(store_scrub(f->store, NULL, NULL, NULL, NULL), SHOAL_OK);
    assert_int_equal(store_read_begin(f->store, &txn, NULL), SHOAL_OK);
    expect_slots(f, txn, f->slots);
    store_read_end(txn);
}

static void test_nothing_deleted_stays_or_comes_back(void **state)
{
    struct fixture *f = *state;
    static struct slot wiped[SLOTS];
    assert_int_equal(change(f, 4000, 0), SHOAL_OK);
    for (unsigned round = 0; round < test_rounds(4, 60); round++) {
        for (unsigned i = 0; i < 5; i++) {
            assert_int_equal(change(f, 100 + below(f, 300), round % 2 == 0 ? 9 : 3), SHOAL_OK);
        }
        if (round % 4 == 2) { /* The marks are lost, as with data of an earlier release. */
            store_close(f->store);
            open_store(f);
        }
        assert_true(count_dead(f, f->slots, f->tags) > 0);
        wipe(f);
        assert_int_equal(count_dead(f, f->slots, f->tags), 0);
        expect_sound(f);
        /* These writes take the buffers that had the deleted bytes. */
        const uint32_t drawn = f->tags;
        memcpy(wiped, f->slots, sizeof(wiped));
        assert_int_equal(change(f, 600, 0), SHOAL_OK);
        assert_int_equal(count_dead(f, wiped, drawn), 0);
    }
}

static void test_a_reader_keeps_what_it_sees(void **state)
{
    struct fixture *f = *state;
    static struct slot seen[SLOTS];
    struct store_txn *txn = NULL;
    assert_int_equal(change(f, 2000, 0), SHOAL_OK);
    memcpy(seen, f->slots, sizeof(seen));
    assert_int_equal(store_read_begin_long(f->store, &txn, NULL), SHOAL_OK);
    assert_int_equal(change(f, 1000, 10), SHOAL_OK);
    store_want_wipe(f->store);
    const struct wipe_wait wait = { clock_real(), clock_mono_ns(clock_real()) + 100000000, NULL };
    assert_int_equal(store_wipe(f->store, &wait, NULL), SHOAL_ETIMEOUT);
    assert_true(store_wants_wipe(f->store));
    expect_slots(f, txn, seen);
    store_read_end(txn);
    wipe(f);
    assert_false(store_wants_wipe(f->store));
    assert_int_equal(count_dead(f, f->slots, f->tags), 0);
}

static void write_on(void *arg)
{
    struct fixture *f = arg;
    for (unsigned i = 0; i < 2000 && !atomic_load(&f->stop); i++) {
        if (change(f, 20, 4) != SHOAL_OK) {
            abort();
        }
    }
}

static void test_a_wipe_goes_on_beside_writes(void **state)
{
    struct fixture *f = *state;
    static struct slot before[SLOTS];
    struct thread writer;
    assert_int_equal(change(f, 6000, 0), SHOAL_OK);
    assert_int_equal(change(f, 3000, 7), SHOAL_OK);
    const uint32_t drawn = f->tags;
    memcpy(before, f->slots, sizeof(before));
    assert_int_equal(thread_start(&writer, "writer", write_on, f, NULL), SHOAL_OK);
    const enum shoal_err rc = store_wipe(f->store, &(struct wipe_wait){ .clock = clock_real() },
                                         NULL);
    atomic_store(&f->stop, true);
    thread_join(&writer);
    assert_int_equal(rc, SHOAL_OK);
    assert_int_equal(count_dead(f, before, drawn), 0);
    expect_sound(f);
}

/* The first two lines have the bytes that were read and written. */
static uint64_t bytes_moved(void)
{
    char line[64];
    uint64_t sum = 0;
    FILE *io = fopen("/proc/self/io", "re");
    if (io == NULL) {
        skip();
    }
    for (int i = 0; i < 2 && fgets(line, sizeof(line), io) != NULL; i++) {
        sum += strtoull(line + strcspn(line, " "), NULL, 10);
    }
    (void)fclose(io);
    return sum;
}

static void test_a_later_wipe_costs_what_has_changed(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(change(f, 8000, 0), SHOAL_OK);
    assert_int_equal(change(f, 2000, 5), SHOAL_OK);
    const uint64_t start = bytes_moved();
    wipe(f);
    const uint64_t first = bytes_moved() - start;
    assert_int_equal(change(f, 1, 10), SHOAL_OK);
    const uint64_t middle = bytes_moved();
    wipe(f);
    assert_true(bytes_moved() - middle < first / 20);
    assert_int_equal(count_dead(f, f->slots, f->tags), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_nothing_deleted_stays_or_comes_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_reader_keeps_what_it_sees, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_wipe_goes_on_beside_writes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_later_wipe_costs_what_has_changed, setup, teardown),
    };
    return cmocka_run_group_tests_name("store_wipe", tests, NULL, NULL);
}
