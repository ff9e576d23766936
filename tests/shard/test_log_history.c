/* Histories of one log never differ, whatever each has seen of it. Those of two logs do. */
#include "shard/log/log_history.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

/* Each character is an entry. A digit is the empty entry that begins its term. The member gets the
 * first `skipped` of them as a snapshot. */
static struct log_history history_of(const char *log, size_t len, size_t skipped)
{
    struct log_history h = { .index = 0 };
    uint64_t term = 0;
    for (size_t i = 0; i < len; i++) {
        const bool begins = log[i] >= '1' && log[i] <= '9';
        term = begins ? (uint64_t)(log[i] - '0') : term;
        const struct log_entry e = { .index = i + 1,
                                     .term = term,
                                     .data = slice_make(log + i, begins ? 0 : 1) };
        if (i < skipped) {
            log_history_skip(&h, e.index, e.term);
        } else {
            log_history_add(&h, &e);
        }
    }
    return h;
}

static void test_views_of_one_log_agree(void **state)
{
    static const char log[] = "1ab23cdefghi5j";
    const size_t n = sizeof(log);
    (void)state;
    for (size_t i = 0; i < n * n * n * n; i++) {
        const struct log_history a = history_of(log, i % n, i / n % n);
        const struct log_history b = history_of(log, i / n / n % n, i / n / n / n);
        assert_false(log_history_differs(&a, &b));
    }
}

static void test_forks_differ_and_tell_where(void **state)
{
    static const struct {
        const char *a, *b;
        uint64_t agreed;
    } forks[] = {
        { "1ab2x", "1ab2y", 3 },           /* A term is used twice. */
        { "1ab2x", "1ab2yyyyyyyy", 3 },    /* One has come much further in it. */
        { "1ab2xxxx", "1ab2xxxyzzzz", 3 }, /* Both began with the same repeated writes. */
        { "1ab2x3cd", "1ab2y3cd", 3 },     /* Raft has joined them in a later term. */
        { "1abx", "1ab2", 3 },             /* One lacks the end of a term. */
        { "1ab2x", "1ab3x", 3 },           /* One lacks a term. */
        { "1a2bcdefgx", "1a2bcdefgy", 2 }, /* A leader went back with its memory. */
    };
    (void)state;
    for (size_t i = 0; i < sizeof(forks) / sizeof(forks[0]); i++) {
        const struct log_history a = history_of(forks[i].a, strlen(forks[i].a), 0);
        const struct log_history b = history_of(forks[i].b, strlen(forks[i].b), 0);
        assert_true(log_history_differs(&a, &b) && log_history_differs(&b, &a));
        assert_int_equal(log_history_agreed(&a, &b), forks[i].agreed);
        assert_int_equal(log_history_agreed(&b, &a), forks[i].agreed);
    }
}

static void test_a_term_that_was_joined_late_is_compared_too(void **state)
{
    const struct log_history a = history_of("1abcx", 5, 2);
    const struct log_history ended = history_of("1abc2", 5, 3);
    const struct log_history other = history_of("1abcy", 5, 2);
    (void)state;
    assert_true(log_history_differs(&a, &ended) && log_history_differs(&a, &other));
    assert_int_equal(log_history_agreed(&a, &ended), 4);
}

static void test_the_latest_terms_are_kept_and_encoded(void **state)
{
    struct log_history h = { .index = 0 };
    struct log_history read;
    char bytes[LOG_HISTORY_BYTES_MAX];
    (void)state;
    for (uint64_t i = 1; i <= 100; i++) {
        log_history_add(&h, &(struct log_entry){ .index = i, .term = i });
    }
    const size_t len = log_history_encode(&h, bytes);
    assert_true(log_history_decode(slice_make(bytes, len), &read));
    assert_memory_equal(&read, &h, sizeof(h));
    assert_true(log_history_refutes(&read, 101 - LOG_HISTORY_TERMS_MAX, 1));
    assert_false(log_history_refutes(&read, 100 - LOG_HISTORY_TERMS_MAX, 1));
    assert_false(log_history_decode(slice_make(bytes, len - 1), &read));
    bytes[0] = 99; /* It ends before its last term. */
    assert_false(log_history_decode(slice_make(bytes, len), &read));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_views_of_one_log_agree),
        cmocka_unit_test(test_forks_differ_and_tell_where),
        cmocka_unit_test(test_a_term_that_was_joined_late_is_compared_too),
        cmocka_unit_test(test_the_latest_terms_are_kept_and_encoded),
    };
    return cmocka_run_group_tests_name("log history", tests, NULL, NULL);
}
