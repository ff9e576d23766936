/* What the check of pages promises: every file that LMDB wrote passes, and one that passes ends no
 * process, whatever was done to its bytes. SHOAL_TEST_SEED repeats a run; SHOAL_TEST_DAMAGES sets
 * how many files are damaged. */
#include "tests/shard/test_store_support.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/hash.h"
#include "base/rand.h"
#include "base/thread.h"
#include "shard/store/store.h"
#include "shard/store/store_check.h"
#include "shard/store/store_doubt.h"
#include "shard/store/store_page.h"
#include "tests/shard/test_shard_support.h"
#include "tests/support/rounds.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#define TABLES 3u
#define KEYS 500u
#define VALUE_MAX 9000u
#define PAGE 4096u
#define CHILD_SECONDS 20u

struct fixture {
    struct test_dir dir;
    struct store *store;
    store_table tables[TABLES];
    struct store_config config;
    struct rand_seeded rand;
};

static const struct rand_source *dice(const struct fixture *f)
{
    return &f->rand.source;
}

static struct store_config config_for(const char *path)
{
    return (struct store_config){ .path = path,
                                  .map_bytes = 1u << 20,
                                  .map_bytes_max = 256u << 20,
                                  .sync = STORE_SYNC_BUILD, /* nothing here outlives it */
                                  .tables_max = TABLES,
                                  .clock = clock_real() };
}

static enum shoal_err open_file(const char *path, struct store **store, store_table *tables)
{
    static const char *const names[TABLES] = { "one", "two", "three" };
    const struct store_config config = config_for(path);
    enum shoal_err rc = store_open(&config, store, NULL);
    for (size_t i = 0; i < TABLES && rc == SHOAL_OK; i++) {
        rc = store_table_open(*store, names[i], &tables[i], NULL);
    }
    return rc;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    rand_seeded_init(&f->rand, test_seed());
    test_dir_make(&f->dir, test_dir_root(), "data.mdb");
    f->config = config_for(f->dir.file);
    assert_int_equal(open_file(f->dir.file, &f->store, f->tables), SHOAL_OK);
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

/* --- changes of all kinds --------------------------------------------------------------------- */

/* Mostly short, some over half a page, some over several pages. */
static size_t value_len(const struct rand_source *r)
{
    const uint64_t kind = rand_below(r, 20);
    return (size_t)rand_below(r, kind == 0 ? VALUE_MAX : kind < 4 ? 3000 : 60);
}

static enum shoal_err change_one(const struct fixture *f, struct store_txn *txn, store_table table)
{
    const struct rand_source *r = dice(f);
    static uint8_t value[VALUE_MAX];
    char key[64];
    const uint64_t n = rand_below(r, KEYS);
    const int len = snprintf(key, sizeof(key), "%0*u", (int)(8 + n % 40), (unsigned)n);
    const struct slice k = slice_make(key, (size_t)len);
    if (rand_below(r, 5) < 2) {
        const enum shoal_err rc = store_delete(txn, table, k, NULL);
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    return store_put(txn, table, k, slice_make(value, value_len(r)), NULL);
}

static enum shoal_err change_some(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct fixture *f = arg;
    const store_table table = f->tables[rand_below(dice(f), TABLES)];
    enum shoal_err rc = SHOAL_OK;
    (void)why;
    if (rand_below(dice(f), 60) == 0) {
        return store_clear(txn, table, NULL);
    }
    for (uint64_t left = rand_below(dice(f), 400); left > 0 && rc == SHOAL_OK; left--) {
        rc = change_one(f, txn, table);
    }
    return rc;
}

/* Values that fill pages of trees. */
static enum shoal_err put_long(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct fixture *f = arg;
    static const uint8_t value[1500];
    enum shoal_err rc = SHOAL_OK;
    for (int i = 0; i < 1000 && rc == SHOAL_OK; i++) {
        char key[32];
        const int len = snprintf(key, sizeof(key), "%" PRIu64, rand_u64(dice(f)));
        rc = store_put(txn, f->tables[0], slice_make(key, (size_t)len),
                       slice_make(value, sizeof(value)), why);
    }
    return rc;
}

struct writing {
    struct fixture *f;
    atomic_bool stop;
    unsigned long written;
};

static void write_on(void *arg)
{
    struct writing *w = arg;
    while (!atomic_load(&w->stop) &&
           store_write(w->f->store, change_some, w->f, NULL) == SHOAL_OK) {
        w->written++;
    }
}

static enum shoal_err check_file(const char *path, struct errbuf *why)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    const struct store_check of = { .fd = fd, .path = path, .whole = true };
    const enum shoal_err rc = store_check(&of, why);
    close(fd);
    return rc;
}

static void test_what_lmdb_wrote_passes(void **state)
{
    struct fixture *f = *state;
    for (int i = 0; i < 300; i++) {
        struct errbuf why = { 0 };
        assert_int_equal(store_write(f->store, change_some, f, NULL), SHOAL_OK);
        if (check_file(f->dir.file, &why) != SHOAL_OK) {
            fail_msg("after %d transactions: %s", i + 1, why.text);
        }
    }
}

/* --- damage ----------------------------------------------------------------------------------- */

struct image {
    uint8_t *bytes;
    size_t len;
};

static struct image image_read(const char *path)
{
    struct image m = { 0 };
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    assert_int_equal(fseek(file, 0, SEEK_END), 0);
    m.len = (size_t)ftell(file);
    rewind(file);
    m.bytes = malloc(m.len);
    assert_non_null(m.bytes);
    assert_int_equal(fread(m.bytes, 1, m.len, file), m.len);
    fclose(file);
    return m;
}

static void image_write(const struct image *m, const char *path)
{
    FILE *file = fopen(path, "wb");
    assert_non_null(file);
    assert_int_equal(fwrite(m->bytes, 1, m->len, file), m->len);
    assert_int_equal(fclose(file), 0);
}

/* One bit, where heads and offsets lie or anywhere; a lost sector; a page in another's place. */
static void damage(const struct rand_source *r, struct image *m)
{
    const size_t pages = m->len / PAGE;
    uint8_t *page = m->bytes + rand_below(r, pages) * PAGE;
    switch (rand_below(r, 5)) {
    case 0: page[rand_below(r, PAGE)] ^= (uint8_t)(1u << rand_below(r, 8)); break;
    case 1: memset(page + 512 * rand_below(r, 8), 0, 512); break;
    case 2: memcpy(page, m->bytes + rand_below(r, pages) * PAGE, PAGE); break;
    default: page[rand_below(r, 80)] ^= (uint8_t)(1u << rand_below(r, 8)); break;
    }
}

static void read_all(struct store *store, store_table table)
{
    struct store_txn *txn = NULL;
    struct store_cursor *c = NULL;
    struct slice key;
    struct slice value;
    volatile uint8_t sum = 0;
    if (store_read_begin(store, &txn, NULL) != SHOAL_OK) {
        return;
    }
    if (store_cursor_open(txn, table, &c, NULL) == SHOAL_OK) {
        enum shoal_err rc = store_cursor_seek(c, (struct slice){ NULL, 0 }, &key, &value);
        for (; rc == SHOAL_OK; rc = store_cursor_next(c, &key, &value)) {
            for (size_t i = 0; i < value.len; i += PAGE / 2) {
                sum = (uint8_t)(sum + (uint8_t)value.data[i]);
            }
        }
    }
    store_cursor_close(c);
    store_read_end(txn);
}

/* In a process of its own: everything is read, and then changed many times. */
static void use(struct fixture *f, const char *path)
{
    static const int faults[] = { THREAD_FAULTS };
    struct store *store = NULL;
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        (void)signal(faults[i], SIG_DFL); /* cmocka would go on with the teardown */
    }
    alarm(CHILD_SECONDS);
    if (open_file(path, &store, f->tables) == SHOAL_OK) {
        for (size_t i = 0; i < TABLES; i++) {
            read_all(store, f->tables[i]);
        }
        /* An error is as good as success: values were not checked. */
        enum shoal_err rc = SHOAL_OK;
        for (int i = 0; i < 20 && rc != SHOAL_EIO; i++) {
            rc = store_write(store, change_some, f, NULL);
        }
    }
    _exit(0);
}

static unsigned long damages_wanted(unsigned long otherwise)
{
    const char *given = getenv("SHOAL_TEST_DAMAGES");
    return given == NULL ? otherwise : strtoul(given, NULL, 10);
}

static int run_child(struct fixture *f, const char *path)
{
    const pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        use(f, path);
    }
    int status = 0;
    assert_int_equal(waitpid(child, &status, 0), child);
    return status;
}

static void test_what_passes_ends_no_process(void **state)
{
    struct fixture *f = *state;
    const unsigned long damages = damages_wanted(test_rounds(100, 300));
    unsigned long found = 0;
    char path[DISK_PATH_MAX + 64];
    (void)snprintf(path, sizeof(path), "%s/damaged.mdb", f->dir.path);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(store_write(f->store, change_some, f, NULL), SHOAL_OK);
    }
    struct image whole = image_read(f->dir.file);
    struct image m = { .bytes = malloc(whole.len), .len = whole.len };
    assert_non_null(m.bytes);
    for (unsigned long i = 0; i < damages; i++) {
        memcpy(m.bytes, whole.bytes, m.len);
        for (uint64_t n = rand_below(dice(f), 6) + 1; n > 0; n--) {
            damage(dice(f), &m);
        }
        image_write(&m, path);
        if (check_file(path, NULL) != SHOAL_OK) {
            found++;
            continue;
        }
        const int status = run_child(f, path);
        if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
            fail_msg("damage %lu passed the check and ended the process: status %d", i, status);
        }
    }
    print_message("found %lu of %lu damages\n", found, damages);
    assert_true(found > damages / 4); /* the others met values, or pages that are free */
    free(m.bytes);
    free(whole.bytes);
}

/* A flipped bit in the number of the last page: new pages would lie gigabytes behind the others. */
static void test_pages_beyond_the_end_are_free(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    for (int i = 0; i < 20; i++) {
        assert_int_equal(store_write(f->store, change_some, f, NULL), SHOAL_OK);
    }
    struct image m = image_read(f->dir.file);
    for (size_t at = 0; at < (size_t)2 * PAGE; at += PAGE) {
        m.bytes[at + PAGE_HEAD + 24 + (size_t)2 * TREE_BYTES + 2] ^= 0x10; /* 2^20 pages more */
    }
    char path[DISK_PATH_MAX + 64];
    (void)snprintf(path, sizeof(path), "%s/long.mdb", f->dir.path);
    image_write(&m, path);
    assert_int_equal(check_file(path, &why), SHOAL_ECORRUPT);
    assert_non_null(strstr(why.text, "beyond its end and not free"));
    free(m.bytes);
}

/* --- the way to a key ------------------------------------------------------------------------- */

/* Grows until tables are too large to be checked at every opening; then closed. Its bytes. */
static struct image file_over(struct fixture *f, uint64_t bytes)
{
    while (true) {
        struct store_stats stats;
        store_stats(f->store, &stats);
        if (stats.used_bytes - stats.free_bytes > bytes) {
            break;
        }
        assert_int_equal(store_write(f->store, put_long, f, NULL), SHOAL_OK);
    }
    assert_int_equal(store_sync(f->store, NULL), SHOAL_OK);
    store_close(f->store);
    f->store = NULL;
    return image_read(f->dir.file);
}

/* Nobody checks the file as a whole before it is read and changed. */
static void test_no_damage_ends_a_process(void **state)
{
    struct fixture *f = *state;
    const unsigned long damages = damages_wanted(test_rounds(70, 200));
    char path[DISK_PATH_MAX + 64];
    (void)snprintf(path, sizeof(path), "%s/damaged.mdb", f->dir.path);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(store_write(f->store, change_some, f, NULL), SHOAL_OK);
    }
    struct image whole = file_over(f, (uint64_t)4 * DOUBT_TREE_PAGES * PAGE);
    struct image m = { .bytes = malloc(whole.len), .len = whole.len };
    assert_non_null(m.bytes);
    for (unsigned long i = 0; i < damages; i++) {
        memcpy(m.bytes, whole.bytes, m.len);
        for (uint64_t n = rand_below(dice(f), 20) + 1; n > 0; n--) {
            damage(dice(f), &m);
        }
        image_write(&m, path);
        const int status = run_child(f, path);
        if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
            fail_msg("damage %lu ended the process: status %d", i, status);
        }
    }
    free(m.bytes);
    free(whole.bytes);
}

/* The last entry of a leaf in use is no longer counted, which LMDB takes as it is. */
static void hide_an_entry(const struct fixture *f, struct image *m, char key[STORE_KEY_MAX],
                          size_t *key_len)
{
    struct errbuf why = { 0 };
    for (size_t at = (size_t)2 * PAGE; at + PAGE <= m->len; at += PAGE) {
        uint8_t *page = m->bytes + at;
        if (page_number(page) != at / PAGE || page_flags(page) != PAGE_LEAF ||
            page_nodes(page) < 2) {
            continue;
        }
        const uint8_t *node = page_node(page, page_nodes(page) - 1);
        *key_len = node_key_len(node);
        memcpy(key, node_key(node), *key_len);
        page[12] = (uint8_t)(page[12] - 2);
        image_write(m, f->dir.file);
        if (check_file(f->dir.file, &why) != SHOAL_OK && strstr(why.text, "of one:") != NULL) {
            return;
        }
        page[12] = (uint8_t)(page[12] + 2);
    }
    fail_msg("no page is in use");
}

static enum shoal_err put_one(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct slice *key = arg;
    return store_put(txn, 2, *key, *key, why);
}

static void test_what_a_damaged_page_hides_is_not_said_to_be_gone(void **state)
{
    struct fixture *f = *state;
    char bytes[STORE_KEY_MAX];
    char doubt[DISK_PATH_MAX + 64];
    struct store_txn *txn = NULL;
    struct store_cursor *c = NULL;
    struct slice value;
    struct slice found;
    struct slice key = { bytes, 0 };
    struct image m = file_over(f, (uint64_t)4 * DOUBT_TREE_PAGES * PAGE);
    hide_an_entry(f, &m, bytes, &key.len);
    (void)snprintf(doubt, sizeof(doubt), "%s-doubt", f->dir.file);
    for (int call = 0; call < 3; call++) {
        (void)unlink(doubt); /* else all pages would be checked at once */
        image_write(&m, f->dir.file);
        assert_int_equal(open_file(f->dir.file, &f->store, f->tables), SHOAL_OK);
        assert_int_equal(f->tables[0], 2);
        if (call == 2) {
            assert_int_equal(store_write(f->store, put_one, &key, NULL), SHOAL_ECORRUPT);
        } else {
            assert_int_equal(store_read_begin(f->store, &txn, NULL), SHOAL_OK);
            assert_int_equal(store_cursor_open(txn, f->tables[0], &c, NULL), SHOAL_OK);
            assert_int_equal(call == 0 ? store_get(txn, f->tables[0], key, &value)
                                       : store_cursor_seek(c, key, &found, &value),
                             SHOAL_ECORRUPT);
            store_cursor_close(c);
            store_read_end(txn);
        }
        assert_int_equal(store_read_begin(f->store, &txn, NULL), SHOAL_ECORRUPT); /* no call more */
        store_close(f->store);
        f->store = NULL;
    }
    free(m.bytes);
}

struct wandering {
    struct fixture *f;
    uint64_t sum;
};

/* To and fro over a table, deleting on the way; the sum of all that was seen. */
static enum shoal_err wander(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct wandering *w = arg;
    const struct rand_source *r = dice(w->f);
    struct store_cursor *c = NULL;
    struct slice key;
    struct slice value;
    enum shoal_err rc = store_cursor_open(txn, w->f->tables[rand_below(r, TABLES)], &c, why);
    if (rc == SHOAL_OK) {
        rc = store_cursor_seek(c, (struct slice){ NULL, 0 }, &key, &value);
    }
    while (rc == SHOAL_OK) {
        w->sum = hash64_seeded(key.data, key.len, w->sum);
        const uint64_t way = rand_below(r, 10);
        rc = way < 3 ? store_cursor_delete(c, why) : SHOAL_OK;
        if (rc == SHOAL_OK) {
            rc = way == 9 ? store_cursor_prev(c, &key, &value) : store_cursor_next(c, &key, &value);
        }
    }
    store_cursor_close(c);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static void test_looking_ahead_changes_no_answer(void **state)
{
    struct fixture *f = *state;
    const uint64_t seed = rand_u64(dice(f));
    uint64_t sums[2];
    struct image m = file_over(f, (uint64_t)4 * DOUBT_TREE_PAGES * PAGE);
    for (int trusted = 0; trusted < 2; trusted++) {
        struct wandering w = { .f = f };
        image_write(&m, f->dir.file);
        rand_seeded_init(&f->rand, seed);
        assert_int_equal(open_file(f->dir.file, &f->store, f->tables), SHOAL_OK);
        if (trusted != 0) {
            store_trust(f->store);
        }
        for (int i = 0; i < 30; i++) {
            assert_int_equal(store_write(f->store, change_some, f, NULL), SHOAL_OK);
            assert_int_equal(store_write(f->store, wander, &w, NULL), SHOAL_OK);
        }
        store_close(f->store);
        f->store = NULL;
        assert_int_equal(check_file(f->dir.file, NULL), SHOAL_OK);
        sums[trusted] = w.sum;
    }
    assert_int_equal(sums[0], sums[1]);
    free(m.bytes);
}

/* --- doubt ------------------------------------------------------------------------------------ */

/* The first leaf of the large tree that is in use loses its head. */
static void lose_a_leaf(const struct fixture *f, struct image *m)
{
    struct errbuf why = { 0 };
    for (size_t at = 0; at + PAGE <= m->len; at += PAGE) {
        uint8_t *page = m->bytes + at;
        uint8_t head[16];
        memcpy(head, page, sizeof(head));
        memset(page, 0, sizeof(head));
        image_write(m, f->dir.file);
        if (at >= (size_t)2 * PAGE && head[10] == 2 && check_file(f->dir.file, &why) != SHOAL_OK &&
            strstr(why.text, "of one:") != NULL) {
            return;
        }
        memcpy(page, head, sizeof(head));
    }
    fail_msg("no page is in use");
}

static void assert_refused(struct fixture *f, const char *text)
{
    struct errbuf why = { 0 };
    assert_int_equal(store_open(&f->config, &f->store, &why), SHOAL_ECORRUPT);
    if (strstr(why.text, text) == NULL) {
        fail_msg("\"%s\" does not say \"%s\"", why.text, text);
    }
}

/* Damage that is found while the store is open keeps it closed, until its file is a sound one. */
static void test_a_damaged_store_stays_closed_until_it_is_replaced(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    struct image whole = file_over(f, (DOUBT_TREE_PAGES + 500u) * PAGE);
    struct image m = { .bytes = malloc(whole.len), .len = whole.len };
    assert_non_null(m.bytes);
    memcpy(m.bytes, whole.bytes, m.len);
    lose_a_leaf(f, &m);
    assert_int_equal(store_open(&f->config, &f->store, NULL), SHOAL_OK);
    assert_int_equal(store_scrub(f->store, NULL, NULL, NULL, &why), SHOAL_ECORRUPT);
    assert_non_null(strstr(why.text, "is damaged: page "));
    assert_int_equal(store_read_begin(f->store, &txn, NULL), SHOAL_ECORRUPT);
    assert_int_equal(store_write(f->store, change_some, f, NULL), SHOAL_ECORRUPT);
    store_close(f->store);
    assert_refused(f, "is damaged: page ");
    assert_refused(f, "put a sound copy of the file in its place");
    image_write(&whole, f->dir.file);
    assert_int_equal(store_open(&f->config, &f->store, NULL), SHOAL_OK);
    assert_int_equal(store_scrub(f->store, NULL, NULL, NULL, NULL), SHOAL_OK);
    free(m.bytes);
    free(whole.bytes);
}

static void test_doubt_goes_when_the_file_is_sound(void **state)
{
    struct fixture *f = *state;
    char doubt[DISK_PATH_MAX + 64];
    struct image whole = file_over(f, (DOUBT_TREE_PAGES + 500u) * PAGE);
    (void)snprintf(doubt, sizeof(doubt), "%s-doubt", f->dir.file);
    assert_int_equal(store_doubt(f->dir.file, NULL), SHOAL_OK);
    assert_int_equal(access(doubt, F_OK), 0);
    assert_int_equal(store_open(&f->config, &f->store, NULL), SHOAL_OK);
    assert_int_not_equal(access(doubt, F_OK), 0);
    free(whole.bytes);
}

/* When the first commit's meta cannot be written, LMDB takes back its number and leaves its trees.
 */
static void test_a_first_commit_that_failed_counts_for_nothing(void **state)
{
    struct fixture *f = *state;
    uint8_t tree[TREE_BYTES] = { 0 };
    store_close(f->store);
    assert_int_equal(unlink(f->dir.file), 0);
    assert_int_equal(store_open(&f->config, &f->store, NULL), SHOAL_OK);
    store_close(f->store);
    tree[6] = 1;  /* deep */
    tree[16] = 1; /* leaf */
    tree[32] = 1; /* entry */
    tree[40] = 2; /* its root, beyond the last page */
    const int fd = open(f->dir.file, O_WRONLY);
    const off_t tables = PAGE + PAGE_HEAD + 24 + TREE_BYTES;
    assert_int_equal(pwrite(fd, tree, sizeof(tree), tables), sizeof(tree));
    assert_int_equal(close(fd), 0);
    struct errbuf why = { 0 };
    if (store_open(&f->config, &f->store, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
}

/* Of what is written meanwhile nothing is looked at. */
static void test_pages_are_checked_beside_writes(void **state)
{
    struct fixture *f = *state;
    struct writing w = { .f = f };
    struct thread writer;
    for (int i = 0; i < 20; i++) {
        assert_int_equal(store_write(f->store, change_some, f, NULL), SHOAL_OK);
    }
    assert_int_equal(thread_start(&writer, "writer", write_on, &w, NULL), SHOAL_OK);
    struct errbuf why = { 0 };
    enum shoal_err rc = SHOAL_OK;
    for (int i = 0; i < 300 && rc == SHOAL_OK; i++) {
        rc = store_scrub(f->store, NULL, NULL, NULL, &why);
    }
    atomic_store(&w.stop, true);
    thread_join(&writer);
    if (rc != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    assert_true(w.written > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_lmdb_wrote_passes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_passes_ends_no_process, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pages_beyond_the_end_are_free, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_damage_ends_a_process, setup, teardown),
        cmocka_unit_test_setup_teardown(test_looking_ahead_changes_no_answer, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_a_damaged_page_hides_is_not_said_to_be_gone,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_damaged_store_stays_closed_until_it_is_replaced,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_doubt_goes_when_the_file_is_sound, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_first_commit_that_failed_counts_for_nothing, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_pages_are_checked_beside_writes, setup, teardown),
    };
    return cmocka_run_group_tests_name("store_check", tests, NULL, NULL);
}
