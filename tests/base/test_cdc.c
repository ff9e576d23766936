/* Cuts follow the content, so that an edit changes few parts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/cdc.h"
#include "base/hash.h"

/* More than is read at a time. */
#define BYTES (5U << 20)
#define PART_MIN 4096U
#define PART_MAX 32768U

struct cuts {
    const uint8_t *data;
    uint64_t end;
    size_t len;
    uint64_t sums[(BYTES / PART_MIN) + 1];
};

static uint8_t data[BYTES];
static struct cuts before;
static struct cuts after;

static enum shoal_err read_data(void *arg, uint64_t offset, void *buf, size_t len,
                                struct errbuf *why)
{
    (void)why;
    assert_true(offset + len <= BYTES);
    memcpy(buf, ((struct cuts *)arg)->data + offset, len);
    return SHOAL_OK;
}

static enum shoal_err take(void *arg, uint64_t offset, struct slice part)
{
    struct cuts *c = arg;
    assert_int_equal(offset, c->end);
    assert_in_range(part.len, offset + part.len == BYTES ? 1 : PART_MIN, PART_MAX);
    assert_int_equal(memcmp(part.data, c->data + offset, part.len), 0);
    c->sums[c->len++] = hash64(part.data, part.len);
    c->end += part.len;
    return SHOAL_OK;
}

static void cut(struct cuts *c, uint64_t until)
{
    *c = (struct cuts){ .data = data };
    const struct cdc_stream s = { .end = BYTES,
                                  .until = until,
                                  .bytes_min = PART_MIN,
                                  .bytes_max = PART_MAX,
                                  .read = read_data,
                                  .take = take,
                                  .arg = c };
    assert_int_equal(cdc_cut(&s, NULL), SHOAL_OK);
    assert_in_range(c->end, until, until + PART_MAX - 1);
}

static void test_an_insertion_changes_only_the_parts_around_it(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < BYTES; i += sizeof(i)) {
        const uint64_t noise = hash64(&i, sizeof(i));
        memcpy(data + i, &noise, sizeof(noise));
    }
    cut(&before, BYTES);
    assert_in_range(before.len, BYTES / PART_MIN * 4 / 10, BYTES / PART_MIN * 6 / 10);
    memmove(data + 100003, data + 100000, BYTES - 100003);
    cut(&after, BYTES);
    size_t changed = 0;
    for (size_t i = 0; i < after.len; i++) {
        size_t j = 0;
        while (j < before.len && before.sums[j] != after.sums[i]) {
            j++;
        }
        changed += j == before.len;
    }
    assert_in_range(changed, 2, 4); /* The end has moved too. */
    cut(&before, 50000);
    assert_memory_equal(before.sums, after.sums, before.len * sizeof(*before.sums));
}

static void test_bytes_without_a_cut_end_at_the_limit(void **state)
{
    (void)state;
    memset(data, 0, BYTES);
    cut(&before, BYTES);
    assert_int_equal(before.len, BYTES / PART_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_insertion_changes_only_the_parts_around_it),
        cmocka_unit_test(test_bytes_without_a_cut_end_at_the_limit),
    };
    return cmocka_run_group_tests_name("cdc", tests, NULL, NULL);
}
