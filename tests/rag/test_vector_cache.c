/* The bounds of the cache of replaced vectors, and its damaged files. */
#include "base/digest.h"
#include "rag/ingest/vector_cache.h"
#include "tests/support/dir.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#define DIM 4
#define CAPACITY 16U
#define BLOCK_BYTES 4096U

struct cache_entry {
    char key[DIGEST_HEX_LEN + 1];
    char path[2 * DISK_PATH_MAX];
};

static struct cache_entry entry_of(const struct vector_cache *c, unsigned n)
{
    struct cache_entry e;
    char key[DIGEST_HEX_LEN + 1];
    digest_of(&n, sizeof(n), key);
    memcpy(e.key, key, sizeof(key));
    (void)snprintf(e.path, sizeof(e.path), "%s/%s", c->dir, key);
    return e;
}

static void put(struct vector_cache *c, unsigned n, time_t hours_ago)
{
    const struct cache_entry e = entry_of(c, n);
    const struct timespec then = { .tv_sec = time(NULL) - (hours_ago * 3600) };
    assert_int_equal(vector_cache_put(c, e.key, (float[DIM]){ (float)n }, DIM, NULL), SHOAL_OK);
    assert_int_equal(utimensat(AT_FDCWD, e.path, (struct timespec[]){ then, then }, 0), 0);
}

static bool has(const struct vector_cache *c, unsigned n)
{
    const struct cache_entry e = entry_of(c, n);
    float vector[DIM];
    return vector_cache_get(c, e.key, vector, DIM) && (unsigned)vector[0] == n;
}

static void test_the_newest_whole_vectors_stay(void **state)
{
    (void)state;
    char dir[DISK_PATH_MAX];
    char within[DISK_PATH_MAX];
    struct vector_cache c;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    assert_int_equal(disk_join(within, sizeof(within), dir, "vectors"), SHOAL_OK);
    assert_int_equal(vector_cache_expire(within, 0, NULL), SHOAL_OK);
    for (unsigned n = 0; n < 40; n++) { /* Each finds the files of the one before, as at a start. */
        vector_cache_init(&c, within, (uint64_t)CAPACITY * BLOCK_BYTES);
        put(&c, n, 40 - (time_t)n);
        vector_cache_release(&c);
    }
    assert_false(has(&c, 39 - CAPACITY));
    assert_true(has(&c, 26));
    assert_int_equal(vector_cache_expire(within, 9000, NULL), SHOAL_OK);
    assert_true(!has(&c, 37) && has(&c, 38) && has(&c, 39));

    const struct cache_entry e = entry_of(&c, 39);
    assert_false(vector_cache_get(&c, e.key, (float[DIM - 1]){ 0 }, DIM - 1));
    assert_int_equal(truncate(e.path, DIM * sizeof(float)), 0);
    assert_false(has(&c, 39));
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_the_newest_whole_vectors_stay) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
