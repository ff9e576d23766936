/* The overlay changes nothing that a transaction can see. Two stores get the same seeded calls, one
 * by store_write_lazily and one by store_write, and every result is compared. */
#include "tests/shard/test_shard_support.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/thread.h"
#include "shard/store/overlay.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>

#define TABLES 3U
#define READERS 4U
#define KEYS 150U
#define MAP_BYTES_MAX ((size_t)1 << 30)

struct side {
    struct test_dir dir;
    struct store *store;
    store_table tables[TABLES];
    struct store_txn *readers[READERS];
    struct rand_seeded rand;
    uint64_t seed;  /* of the transaction */
    uint64_t trace; /* hash of its results */
};

static void side_open(struct side *s)
{
    static const char *const names[TABLES] = { "a", "b", "c" };
    const struct store_config config = { .path = s->dir.file,
                                         .map_bytes = MAP_BYTES_MAX,
                                         .map_bytes_max = MAP_BYTES_MAX,
                                         .sync = STORE_SYNC_NO_META,
                                         .tables_max = TABLES,
                                         .clock = clock_real() };
    assert_int_equal(store_open(&config, &s->store, NULL), SHOAL_OK);
    assert_int_equal(store_tables_open(s->store, names, TABLES, s->tables, NULL), SHOAL_OK);
}

static void side_make(struct side *s)
{
    *s = (struct side){ .store = NULL };
    test_dir_make(&s->dir, test_dir_root(), "state.mdb");
    side_open(s);
}

static void side_remove(struct side *s)
{
    for (size_t i = 0; i < READERS; i++) {
        store_read_end(s->readers[i]);
    }
    store_close(s->store);
    test_dir_remove(&s->dir);
}

/* --- seeded calls ----------------------------------------------------------------------------- */

static uint64_t below(struct side *s, uint64_t n)
{
    return rand_below(&s->rand.source, n);
}

/* Some keys are prefixes of others. */
static struct slice any_key(struct side *s, char room[16])
{
    return slice_make(room, (size_t)snprintf(room, 16, "%u", (unsigned)below(s, KEYS)));
}

static enum shoal_err note(struct side *s, enum shoal_err rc, struct slice key, struct slice value)
{
    const uint64_t head[] = { s->trace, (uint64_t)rc, key.len, value.len };
    s->trace = hash64(head, sizeof(head));
    s->trace = key.len == 0 ? s->trace : hash64_seeded(key.data, key.len, s->trace);
    s->trace = value.len == 0 ? s->trace : hash64_seeded(value.data, value.len, s->trace);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err note_entry(void *arg, struct slice key, struct slice value,
                                 struct errbuf *why)
{
    (void)why;
    return note(arg, SHOAL_OK, key, value);
}

static enum shoal_err change(struct side *s, struct store_txn *txn, store_table t)
{
    static char bytes[9000];
    char name[16];
    void *room = NULL;
    const struct slice key = any_key(s, name);
    const struct slice value = slice_make(bytes, below(s, below(s, 8) == 0 ? sizeof(bytes) : 20));
    memset(bytes, (int)below(s, 256), value.len);
    switch (below(s, 5)) {
    case 0:
    case 1: return note(s, store_delete(txn, t, key, NULL), key, value);
    case 2: return store_put(txn, t, key, value, NULL);
    default:
        TRY(store_put_reserve(txn, t, key, value.len, &room, NULL));
        memcpy(room, value.data, value.len);
        return SHOAL_OK;
    }
}

/* A cursor that has come to an end is placed anew, as all callers do. */
static enum shoal_err wander(struct side *s, struct store_txn *txn, struct store_cursor *c,
                             store_table t, bool writes)
{
    char name[16];
    struct slice key;
    struct slice value;
    enum shoal_err rc = SHOAL_ENOTFOUND;
    for (uint64_t left = below(s, 40); left > 0; left--) {
        const uint64_t move = below(s, rc == SHOAL_OK ? 14 : 3);
        if (writes && move < 3) {
            TRY(change(s, txn, t));
        }
        rc = move == 0             ? store_cursor_seek(c, any_key(s, name), &key, &value)
             : move == 1           ? store_cursor_seek(c, slice_make(NULL, 0), &key, &value)
             : move == 2           ? store_cursor_last(c, &key, &value)
             : move < 8            ? store_cursor_prev(c, &key, &value)
             : move == 8 && writes ? store_cursor_delete_next(c, &key, &value, NULL)
                                   : store_cursor_next(c, &key, &value);
        TRY(note(s, rc, key, value));
    }
    return SHOAL_OK;
}

static enum shoal_err look(struct side *s, struct store_txn *txn, store_table t, bool writes)
{
    char names[STORE_MANY_MAX][16];
    struct slice keys[STORE_MANY_MAX];
    struct slice values[STORE_MANY_MAX];
    struct store_cursor *c = NULL;
    uint64_t count = 0;
    for (size_t i = 0; i < STORE_MANY_MAX; i++) {
        keys[i] = any_key(s, names[i]);
    }
    TRY(store_get_many(txn, t, keys, STORE_MANY_MAX, values));
    for (size_t i = 0; i < STORE_MANY_MAX; i++) {
        TRY(note(s, values[i].data == NULL ? SHOAL_ENOTFOUND : SHOAL_OK, keys[i], values[i]));
    }
    const enum shoal_err found = store_get(txn, t, keys[0], &values[0]);
    TRY(note(s, found, keys[0], values[0]));
    TRY(store_count(txn, t, &count));
    s->trace += count;
    TRY(store_each(txn, t, keys[1], note_entry, s, NULL));
    TRY(store_cursor_open(txn, t, &c, NULL));
    const enum shoal_err rc = wander(s, txn, c, t, writes);
    store_cursor_close(c);
    return rc;
}

static void begin_calls(struct side *s)
{
    rand_seeded_init(&s->rand, s->seed);
    s->trace = 0;
}

static enum shoal_err transaction(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct side *s = arg;
    begin_calls(s);
    for (uint64_t left = below(s, 12); left > 0; left--) {
        const store_table t = s->tables[below(s, 1 + below(s, TABLES))];
        TRY(below(s, 1000) == 0 ? store_clear(txn, t, why)
            : below(s, 4) == 0  ? look(s, txn, t, true)
                                : change(s, txn, t));
    }
    return below(s, 10) == 0 ? SHOAL_ECANCELED : SHOAL_OK;
}

/* Readers of all ages, of either kind, keep what they began with. */
static void read_on(struct side *s)
{
    begin_calls(s);
    struct store_txn **renewed = &s->readers[below(s, 1 + below(s, READERS))];
    store_read_end(*renewed);
    assert_int_equal(
        (below(s, 8) == 0 ? store_read_begin_long : store_read_begin)(s->store, renewed, NULL),
        SHOAL_OK);
    for (size_t i = 0; i < READERS; i++) {
        if (s->readers[i] != NULL) {
            assert_int_equal(look(s, s->readers[i], s->tables[below(s, TABLES)], false), SHOAL_OK);
        }
    }
}

static void test_it_answers_as_plain_lmdb_does(void **state)
{
    (void)state;
    const size_t live = mem_live();
    const unsigned rounds = 1000;
    struct side lazy;
    struct side plain;
    struct rand_seeded r;
    side_make(&lazy);
    side_make(&plain);
    rand_seeded_init(&r, test_seed());
    for (unsigned round = 0; round < rounds; round++) {
        lazy.seed = plain.seed = rand_u64(&r.source);
        assert_int_equal(store_write_lazily(lazy.store, transaction, &lazy, NULL),
                         store_write(plain.store, transaction, &plain, NULL));
        assert_int_equal(lazy.trace, plain.trace);
        if (rand_below(&r.source, 40) == 0) {
            assert_int_equal(store_flush(lazy.store, NULL), SHOAL_OK);
        }
        read_on(&lazy);
        read_on(&plain);
        assert_int_equal(lazy.trace, plain.trace);
    }
    assert_in_range(store_commits(lazy.store), 2, rounds / 10);
    side_remove(&lazy);
    side_remove(&plain);
    assert_int_equal(mem_live(), live);
}

/* --- when it is flushed ----------------------------------------------------------------------- */

struct putting {
    store_table table;
    uint64_t first, len;
};

static enum shoal_err put_numbers(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct putting *p = arg;
    char key[8];
    for (uint64_t i = p->first; i < p->first + p->len; i++) {
        bytes_put_be64(key, i);
        TRY(store_put(txn, p->table, slice_make(key, 8), slice_make(key, 8), why));
    }
    return SHOAL_OK;
}

static enum shoal_err put_lazily(struct side *s, uint64_t first, uint64_t len)
{
    return store_write_lazily(s->store, put_numbers, &(struct putting){ s->tables[0], first, len },
                              NULL);
}

static uint64_t count_of(struct side *s)
{
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    uint64_t count = 0;
    assert_int_equal(store_read_begin(s->store, &txn, NULL), SHOAL_OK);
    assert_int_equal(store_count(txn, s->tables[0], &count), SHOAL_OK);
    return count;
}

/* What a crash leaves. */
static uint64_t count_in_file(struct side *s)
{
    store_close(s->store);
    side_open(s);
    return count_of(s);
}

static void test_every_other_write_and_a_sync_flush_it(void **state)
{
    (void)state;
    struct side s;
    side_make(&s);
    struct putting nothing = { .table = s.tables[0] };
    assert_int_equal(put_lazily(&s, 0, 1), SHOAL_OK);
    assert_int_equal(count_of(&s), 1);
    assert_int_equal(count_in_file(&s), 0);
    for (uint64_t way = 0; way < 3; way++) {
        assert_int_equal(put_lazily(&s, way, 1), SHOAL_OK);
        assert_int_equal(way == 0   ? store_sync(s.store, NULL)
                         : way == 1 ? store_write(s.store, put_numbers, &nothing, NULL)
                                    : store_write_freeing(s.store, put_numbers, &nothing, NULL),
                         SHOAL_OK);
        assert_int_equal(count_in_file(&s), way + 1);
    }
    side_remove(&s);
}

static void test_it_never_outgrows_the_reserve(void **state)
{
    (void)state;
    const uint64_t most = OVERLAY_WEIGHT_MAX / 4096;
    struct side s;
    side_make(&s);
    for (uint64_t i = 0; i < 3 * most; i++) {
        assert_int_equal(put_lazily(&s, i, 1), SHOAL_OK);
    }
    assert_in_range(count_in_file(&s), 2 * most, 3 * most - 1);
    assert_int_equal(put_lazily(&s, 0, 4 * most), SHOAL_OK);
    assert_int_equal(count_in_file(&s), 4 * most);
    side_remove(&s);
}

/* Each reader holds a version that nothing else needs any more. */
static void test_the_process_has_one_bound(void **state)
{
    (void)state;
    enum { KEYS_EACH = 500, VERSIONS = OVERLAYS_WEIGHT_MAX / 4096 / KEYS_EACH + 1 };
    struct store_txn *readers[VERSIONS];
    struct side hoarder;
    struct side other;
    side_make(&hoarder);
    side_make(&other);
    for (size_t i = 0; i < VERSIONS; i++) {
        assert_int_equal(put_lazily(&hoarder, 0, KEYS_EACH), SHOAL_OK);
        assert_int_equal(store_read_begin(hoarder.store, &readers[i], NULL), SHOAL_OK);
    }
    assert_int_equal(put_lazily(&other, 0, KEYS_EACH), SHOAL_OK);
    assert_int_equal(count_in_file(&other), KEYS_EACH);
    for (size_t i = 0; i < VERSIONS; i++) {
        store_read_end(readers[i]);
    }
    assert_int_equal(put_lazily(&other, KEYS_EACH, KEYS_EACH), SHOAL_OK);
    assert_int_equal(count_in_file(&other), KEYS_EACH);
    side_remove(&hoarder);
    side_remove(&other);
}

static void test_a_flush_without_room_keeps_it(void **state)
{
    (void)state;
    struct side s;
    struct rlimit was;
    side_make(&s);
    assert_int_equal(put_lazily(&s, 0, 500), SHOAL_OK);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &was), 0);
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 8192, was.rlim_max }), 0);
    const enum shoal_err flushed = store_flush(s.store, NULL);
    const enum shoal_err written = put_lazily(&s, 500, 1); /* With so little room it is not lazy. */
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &was), 0);
    assert_int_equal(flushed, SHOAL_EFULL);
    assert_int_equal(written, SHOAL_EFULL);
    assert_int_equal(count_of(&s), 500);
    assert_int_equal(store_flush(s.store, NULL), SHOAL_OK);
    assert_int_equal(count_in_file(&s), 500);
    side_remove(&s);
}

static void test_a_write_without_memory_changes_nothing(void **state)
{
    (void)state;
    struct side s;
    side_make(&s);
    assert_int_equal(put_lazily(&s, 0, 5), SHOAL_OK);
    enum shoal_err rc = SHOAL_ENOMEM;
    for (long nth = 0; rc == SHOAL_ENOMEM; nth++) {
        assert_int_equal(count_of(&s), 5);
        test_heap_fail_thread_at(nth);
        rc = put_lazily(&s, 3, 50);
        (void)test_heap_fail_never();
    }
    assert_int_equal(rc, SHOAL_OK);
    assert_int_equal(count_of(&s), 53);
    side_remove(&s);
}

/* --- beside a writer -------------------------------------------------------------------------- */

#define WRITES 3000U

static enum shoal_err put_pair(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct side *s = arg;
    const struct slice value = slice_make(&s->seed, sizeof(s->seed));
    TRY(store_put(txn, s->tables[0], slice_make(&s->seed, sizeof(s->seed)), value, why));
    return store_put(txn, s->tables[1], SLICE_LIT("count"), value, why);
}

static void write_pairs(void *arg)
{
    struct side *s = arg;
    for (s->seed = 1; s->seed <= WRITES; s->seed++) {
        if ((s->seed % 9 == 0 ? store_write : store_write_lazily)(s->store, put_pair, s, NULL) !=
            SHOAL_OK) {
            abort();
        }
    }
}

static uint64_t count_pairs(const struct side *s)
{
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    struct slice value;
    uint64_t count = 0;
    assert_int_equal(store_read_begin(s->store, &txn, NULL), SHOAL_OK);
    assert_int_equal(store_count(txn, s->tables[0], &count), SHOAL_OK);
    const bool is_found = store_get(txn, s->tables[1], SLICE_LIT("count"), &value) == SHOAL_OK;
    assert_int_equal(is_found ? bytes_get_le64(value.data) : 0, count);
    return count;
}

static void test_a_reader_sees_one_state_and_never_an_older_one(void **state)
{
    (void)state;
    struct side s;
    struct thread writer;
    side_make(&s);
    assert_int_equal(thread_start(&writer, "writer", write_pairs, &s, NULL), SHOAL_OK);
    for (uint64_t seen = 0; seen < WRITES;) {
        const uint64_t count = count_pairs(&s);
        assert_true(count >= seen);
        seen = count;
    }
    thread_join(&writer);
    side_remove(&s);
}

/* LMDB gives a reader the number of the last commit, and then copies that commit's meta page. A
 * fault at that page holds the reader up in between, as a busy machine may. */
static struct {
    struct side *side;
    void *metas;
    size_t bytes;
} held_up;

/* NOLINTBEGIN(bugprone-signal-handler,cert-msc54-cpp): the fault comes at a known place */
static void commit_meanwhile(int number)
{
    (void)signal(number, SIG_DFL);
    struct side *s = held_up.side;
    s->seed++;
    if (mprotect(held_up.metas, held_up.bytes, PROT_READ) != 0 ||
        store_write(s->store, put_pair, s, NULL) != SHOAL_OK) { /* The flush is a commit too. */
        abort();
    }
}
/* NOLINTEND(bugprone-signal-handler,cert-msc54-cpp) */

static void *find_map(const struct side *s)
{
    char line[DISK_PATH_MAX + 128];
    void *start = NULL;
    FILE *maps = fopen("/proc/self/maps", "re");
    assert_non_null(maps);
    while (start == NULL && fgets(line, sizeof(line), maps) != NULL) {
        if (strstr(line, s->dir.path) != NULL && strstr(line, " r--s 00000000 ") != NULL) {
            start = (void *)(uintptr_t)strtoull(line, NULL,
                                                16); /* NOLINT(performance-no-int-to-ptr) */
        }
    }
    assert_int_equal(fclose(maps), 0);
    assert_non_null(start);
    return start;
}

static void test_a_reader_that_two_commits_overtake_sees_one_state(void **state)
{
    (void)state;
    struct side s;
    side_make(&s);
    s.seed = 1;
    assert_int_equal(store_write_lazily(s.store, put_pair, &s, NULL), SHOAL_OK);
    held_up.side = &s;
    held_up.metas = find_map(&s);
    held_up.bytes = 2 * (size_t)sysconf(_SC_PAGESIZE);
    assert_true(signal(SIGSEGV, commit_meanwhile) != SIG_ERR);
    assert_int_equal(mprotect(held_up.metas, held_up.bytes, PROT_NONE), 0);
    assert_int_equal(count_pairs(&s), 2);
    side_remove(&s);
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_answers_as_plain_lmdb_does),
        cmocka_unit_test(test_every_other_write_and_a_sync_flush_it),
        cmocka_unit_test(test_it_never_outgrows_the_reserve),
        cmocka_unit_test(test_the_process_has_one_bound),
        cmocka_unit_test(test_a_flush_without_room_keeps_it),
        cmocka_unit_test(test_a_write_without_memory_changes_nothing),
        cmocka_unit_test(test_a_reader_sees_one_state_and_never_an_older_one),
        cmocka_unit_test(test_a_reader_that_two_commits_overtake_sees_one_state),
    };
    return cmocka_run_group_tests_name("store overlay", tests, NULL, NULL);
}
