/* The commit index is read of heartbeats to this member, and of nothing else. */
#include "shard/log/raft_heartbeat.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Type 8, to 2, from 1, term 5, commit 300, and a context of two bytes. */
#define HEARTBEAT "\x08\x08\x10\x02\x18\x01\x20\x05\x40\xac\x02\x62\x02\x40\x07"

/* 0: it is no heartbeat to this member. */
static uint64_t commit_of(struct slice message, uint64_t to)
{
    uint64_t commit = 0;
    return raft_heartbeat_read(message, to, &commit) ? commit : 0;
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_heartbeat_tells_its_commit_index),
        cmocka_unit_test(test_what_is_malformed_tells_nothing),
    };
    return cmocka_run_group_tests_name("raft heartbeat", tests, NULL, NULL);
}
