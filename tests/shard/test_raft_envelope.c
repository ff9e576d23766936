/* What is read of raft's messages, and the history that is appended to them. */
#include "shard/log/raft_envelope.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

/* Type 8, to 2, from 1, term 5, commit 300, and a context of two bytes. */
#define HEARTBEAT "\x08\x08\x10\x02\x18\x01\x20\x05\x40\xac\x02\x62\x02\x40\x07"

/* 0: it is no heartbeat to this member. */
static uint64_t commit_of(struct slice message, uint64_t to)
{
    struct raft_envelope m;
    return raft_envelope_read(message, &m) && m.type == RAFT_HEARTBEAT && m.to == to ? m.commit : 0;
}

static void test_a_heartbeat_tells_its_commit_index(void **state)
{
    (void)state;
    assert_int_equal(commit_of(SLICE_LIT(HEARTBEAT), 2), 300);
    assert_int_equal(commit_of(SLICE_LIT(HEARTBEAT), 3), 0);
    assert_int_equal(commit_of(SLICE_LIT("\x08\x03\x10\x02\x40\x07"), 2), 0);
}

static void test_what_is_malformed_tells_nothing(void **state)
{
    (void)state;
    assert_int_equal(commit_of(slice_make(HEARTBEAT, 10), 2), 0);
    assert_int_equal(commit_of(slice_make(HEARTBEAT, 14), 2), 0);
    assert_int_equal(commit_of(SLICE_LIT(HEARTBEAT "\x0d\x01"), 2), 0);
    assert_int_equal(
        commit_of(SLICE_LIT(HEARTBEAT "\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"), 2), 0);
}

static const struct log_history history = {
    .index = 9,
    .term = 3,
    .len = 2,
    .terms = { { .term = 2, .first = 4, .last = 6, .hash = 7 },
               { .term = 3, .first = 7, .last = 9, .hash = 8 } },
};

static void test_a_history_follows_a_message(void **state)
{
    char bytes[sizeof(HEARTBEAT) + RAFT_HISTORY_FIELD_MAX] = HEARTBEAT;
    struct raft_envelope m;
    struct log_history read;
    (void)state;
    const size_t len = strlen(HEARTBEAT) + raft_history_field(&history, bytes + strlen(HEARTBEAT));
    assert_true(raft_envelope_read(slice_make(bytes, len), &m));
    assert_true(m.from == 1 && m.term == 5 && m.commit == 300);
    assert_true(log_history_decode(m.history, &read));
    assert_int_equal(read.len, 2);
    assert_memory_equal(read.terms, history.terms, 2 * sizeof(read.terms[0]));
}

/* An append behind entry 6 of this term, with entry 7 of that term. */
#define APPEND(before, term) SLICE_LIT("\x08\x03\x28" before "\x30\x06\x3a\x04\x10" term "\x18\x07")

static void test_an_append_with_other_terms_contradicts(void **state)
{
    (void)state;
    assert_false(raft_append_contradicts(APPEND("\x02", "\x03"), &history));
    assert_true(raft_append_contradicts(APPEND("\x01", "\x03"), &history));
    assert_true(raft_append_contradicts(APPEND("\x02", "\x04"), &history));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_heartbeat_tells_its_commit_index),
        cmocka_unit_test(test_what_is_malformed_tells_nothing),
        cmocka_unit_test(test_a_history_follows_a_message),
        cmocka_unit_test(test_an_append_with_other_terms_contradicts),
    };
    return cmocka_run_group_tests_name("raft envelope", tests, NULL, NULL);
}
