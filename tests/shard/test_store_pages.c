/* Values of very different sizes replace each other, and the store keeps them all. LMDB takes its
 * page size from the kernel, so tests/CMakeLists.txt runs this with larger pages too. */
#include "tests/shard/test_store_support.h"

#include "base/bytes.h"
#include "base/rand.h"
#include "shard/store/store.h"
#include "shard/store/store_doubt.h"
#include "tests/support/rounds.h"
#include "tests/support/seed.h"

#include <fcntl.h>
#include <unistd.h>

#define KEYS 4000U
#define KEYS_PER_WRITE 100U
#define VALUE_MAX 70000U
#define PAGE_SIZE_AT 40 /* in LMDB's first page */

struct table {
    struct store *store;
    store_table id;
    uint32_t lens[KEYS]; /* of each key's value; 0 if it has none */
    uint32_t first;      /* the first key of the next write */
    uint8_t bytes[KEYS + VALUE_MAX];
};

static struct slice value_of(const struct table *t, uint64_t key)
{
    return slice_make(t->bytes + key, t->lens[key]);
}

static enum shoal_err write_keys(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct table *t = arg;
    for (uint32_t k = t->first; k < t->first + KEYS_PER_WRITE; k++) {
        char bytes[8];
        bytes_put_be64(bytes, k);
        const struct slice key = slice_make(bytes, sizeof(bytes));
        const enum shoal_err rc = t->lens[k] > 0 ? store_put(txn, t->id, key, value_of(t, k), why)
                                                 : store_delete(txn, t->id, key, why);
        TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
    }
    return SHOAL_OK;
}

static void check_keys(struct table *t)
{
    struct store_txn *txn = NULL;
    assert_int_equal(store_read_begin(t->store, &txn, NULL), SHOAL_OK);
    for (uint32_t k = 0; k < KEYS; k++) {
        char key[8];
        struct slice value = { 0 };
        bytes_put_be64(key, k);
        assert_int_equal(store_get(txn, t->id, slice_make(key, sizeof(key)), &value),
                         t->lens[k] > 0 ? SHOAL_OK : SHOAL_ENOTFOUND);
        assert_true(slice_equal(value, value_of(t, k)));
    }
    store_read_end(txn);
    assert_int_equal(store_scrub(t->store, NULL, NULL, NULL, NULL), SHOAL_OK);
}

/* Gives each key a value of `len_min` to `len_max` bytes. */
static void rewrite(struct table *t, const struct rand_source *r, uint32_t len_min,
                    uint32_t len_max)
{
    for (uint32_t k = 0; k < KEYS; k++) {
        t->lens[k] = len_min + (uint32_t)rand_below(r, len_max - len_min + 1);
    }
    for (t->first = 0; t->first < KEYS; t->first += KEYS_PER_WRITE) {
        struct errbuf why = { 0 };
        if (store_write(t->store, write_keys, t, &why) != SHOAL_OK) {
            fail_msg("%s", why.text);
        }
    }
    check_keys(t);
}

static uint32_t page_size_of(const char *path)
{
    uint32_t size = 0;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_int_equal(pread(fd, &size, sizeof(size), PAGE_SIZE_AT), sizeof(size));
    assert_int_equal(close(fd), 0);
    return size;
}

static void test_small_values_grow_and_shrink(void **state)
{
    (void)state;
    static struct table t;
    struct rand_seeded r;
    struct test_dir dir;
    rand_seeded_init(&r, test_seed());
    r.source.fill(r.source.arg, t.bytes, sizeof(t.bytes));
    test_dir_make(&dir, test_dir_root(), "s.mdb");
    const struct store_config config = { .path = dir.file,
                                         .map_bytes = (size_t)1 << 20,
                                         .map_bytes_max = (size_t)1 << 30,
                                         .sync = STORE_SYNC_BUILD,
                                         .tables_max = 1 };
    assert_int_equal(store_open(&config, &t.store, NULL), SHOAL_OK);
    assert_int_equal(store_table_open(t.store, "t", &t.id, NULL), SHOAL_OK);

    /* Values of up to half a page lie among their keys, and longer ones in pages of their own. */
    static const uint32_t longest[] = { 500, 2000, 4000, 8000, 16000, VALUE_MAX };
    for (uint32_t round = 0; round < test_rounds(1, 10); round++) {
        for (size_t i = 0; i < sizeof(longest) / sizeof(*longest); i++) {
            rewrite(&t, &r.source, 0, 0);
            rewrite(&t, &r.source, 1, 12);
            rewrite(&t, &r.source, 0, longest[i]);
            rewrite(&t, &r.source, 0, 12);
        }
    }
    store_close(t.store);

    const char *asked = getenv("TEST_PAGE_BYTES");
    if (asked != NULL) {
        assert_int_equal(page_size_of(dir.file), strtol(asked, NULL, 10));
    }
    test_dir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_small_values_grow_and_shrink),
    };
    return cmocka_run_group_tests_name("store_pages", tests, NULL, NULL);
}
