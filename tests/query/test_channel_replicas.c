/* Which replica is asked, and which after it: each is a channel that answers what it is told to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/mem.h"
#include "query/channel_ops.h"

#define LEN 3

struct told {
    struct channel base;
    enum shoal_err rc;
    unsigned fails; /* so often; then it answers */
    unsigned asked;
    uint64_t seen;
    struct shard_info info;
    struct shard_written written;
    uint64_t since; /* that the last request was to see */
    bool silent;
};

static void told_begin(struct channel *ch, struct channel_call *call)
{
    struct told *t = (struct told *)ch;
    t->asked++;
    t->since = call->request.fresh.since;
    call->result.written = t->written;
    call->result.rc = t->fails > 0 ? t->rc : SHOAL_OK;
    call->result.count = 7;
    call->result.seen = t->seen;
    call->result.info = t->info;
    t->fails -= t->fails > 0;
    channel__finish(call);
}

static void told_free(struct channel *ch)
{
    (void)ch;
}

static bool told_is_silent(const struct channel *ch)
{
    return ((const struct told *)ch)->silent;
}

static const struct channel_ops remote_ops = {
    .is_remote = true, .begin = told_begin, .free = told_free, .is_silent = told_is_silent
};
static const struct channel_ops local_ops = { .begin = told_begin, .free = told_free };

struct fixture {
    struct told told[LEN];
    struct channel *channel;
    struct shard_fresh fresh; /* of requests */
    struct session written;
    atomic_bool stopping;
    bool is_dropped;
};

static bool is_gone(void *arg, uint64_t shard)
{
    const struct fixture *f = arg;
    return shard == 16 && f->is_dropped;
}

static int setup(void **state)
{
    static struct fixture f;
    struct channel *list[LEN];
    f = (struct fixture){ .channel = NULL };
    for (size_t i = 0; i < LEN; i++) {
        f.told[i].base.ops = i == 1 ? &local_ops : &remote_ops;
        list[i] = &f.told[i].base;
    }
    *state = &f;
    const struct channel_replicas_config config = { .shard = 16,
                                                    .rand = rand_system(),
                                                    .written = &f.written,
                                                    .stopping = &f.stopping,
                                                    .is_gone = is_gone,
                                                    .arg = &f };
    session_init(&f.written);
    return channel_replicas_new(&config, list, LEN, &f.channel) == SHOAL_OK ? 0 : -1;
}

static int teardown(void **state)
{
    channel_free(((struct fixture *)*state)->channel);
    return 0;
}

static enum shoal_err ask(struct fixture *f, enum shard_request_kind kind, uint64_t wait_ms)
{
    struct channel_call call;
    const struct shard_request request = { .kind = kind,
                                           .fresh = f->fresh,
                                           .deadline_ns = clock_mono_ns(clock_real()) +
                                                          wait_ms * UINT64_C(1000000) };
    channel_begin(f->channel, clock_real(), &request, &call);
    channel_wait(&call);
    const enum shoal_err rc = call.result.rc;
    assert_int_equal(call.result.count, 7);
    channel_call_release(&call);
    return rc;
}

static void assert_asked(struct fixture *f, unsigned a, unsigned b, unsigned c)
{
    const unsigned want[LEN] = { a, b, c };
    for (size_t i = 0; i < LEN; i++) {
        assert_int_equal(f->told[i].asked, want[i]);
        f->told[i].asked = 0;
    }
}

static void test_the_one_of_this_process_is_asked_first(void **state)
{
    struct fixture *f = *state;
    assert_false(channel_is_remote(f->channel));
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    assert_asked(f, 0, 1, 0);
}

static void test_nothing_is_asked_again_when_the_process_stops(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN; i++) {
        f->told[i].rc = SHOAL_ENOTLEADER;
        f->told[i].fails = 100;
    }
    atomic_store(&f->stopping, true);
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_ENOTLEADER);
    assert_asked(f, 0, 1, 0);
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_ENOTLEADER);
}

static void test_a_write_stops_waiting_for_the_leader_of_a_dropped_shard(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN; i++) {
        f->told[i].rc = SHOAL_ENOTLEADER;
        f->told[i].fails = 1000000;
    }
    f->is_dropped = true;
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_EUNAVAILABLE);
}

static void test_writes_find_the_leader_and_reads_follow_them(void **state)
{
    struct fixture *f = *state;
    f->told[1].rc = SHOAL_ENOTLEADER;
    f->told[1].fails = 1;
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_OK);
    assert_asked(f, 0, 1, 1);
    f->fresh.latest = true;
    f->told[2].seen = 1;
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    assert_asked(f, 0, 0, 1);
}

/* Any replica may answer a read, but with what was written through this process. */
static void test_reads_want_what_was_written_here(void **state)
{
    struct fixture *f = *state;
    f->told[1].written = (struct shard_written){ .index = 12, .visible = true };
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_OK);
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    assert_int_equal(f->told[1].since, 12);
    f->told[1].written = (struct shard_written){ .index = 20 }; /* durable, and not applied yet */
    f->told[1].seen = 15;
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_OK);
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    assert_int_equal(f->told[1].since, 15);
    f->fresh.since = 99;
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    assert_int_equal(f->told[1].since, 99);
}

static void test_a_shard_that_was_put_back_is_read_as_it_is(void **state)
{
    struct fixture *f = *state;
    f->told[1].written = (struct shard_written){ .index = 12, .visible = true };
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_OK);
    f->told[1].rc = SHOAL_ESESSION;
    f->told[1].fails = 1;
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    assert_int_equal(f->told[0].since + f->told[2].since, 0);
    f->fresh.since = 99; /* the client's own is another matter */
    for (size_t i = 0; i < LEN; i++) {
        f->told[i].rc = SHOAL_ESESSION;
        f->told[i].fails = 1;
    }
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_ESESSION);
}

/* Replicas that lack a leader to tell them the latest write are asked until there is one. */
static void test_a_read_waits_for_an_election(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN; i++) {
        f->told[i].rc = SHOAL_ENOTLEADER;
        f->told[i].fails = 2;
    }
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    for (size_t i = 0; i < LEN; i++) {
        f->told[i].fails = 1000;
    }
    assert_int_equal(ask(f, SHARD_COUNT, 50), SHOAL_ENOTLEADER);
}

static void test_a_write_waits_for_an_election(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN; i++) {
        f->told[i].rc = SHOAL_ENOTLEADER;
        f->told[i].fails = 2;
    }
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_OK);
    assert_asked(f, 2, 3, 2);
}

static void test_one_full_disk_refuses_no_write(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN; i++) {
        f->told[i].rc = i == 1 ? SHOAL_EFULL : SHOAL_ENOTLEADER;
        f->told[i].fails = 9;
    }
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_EFULL);
    assert_asked(f, 1, 2, 1);
    f->told[0].fails = 0;
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_OK);
    assert_asked(f, 1, 1, 1);
}

static void test_a_read_asks_each_once_and_refusals_are_final(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN; i++) {
        f->told[i].rc = SHOAL_ECORRUPT;
        f->told[i].fails = 9;
    }
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_ECORRUPT);
    assert_asked(f, 1, 1, 1);
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_ECORRUPT);
    assert_asked(f, 0, 1, 0);
    f->told[1].rc = SHOAL_EVALIDATION;
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_EVALIDATION);
    assert_asked(f, 0, 1, 0);
}

static void test_silent_ones_are_passed_over(void **state)
{
    struct fixture *f = *state;
    f->told[1].rc = SHOAL_EUNAVAILABLE;
    f->told[1].fails = 1;
    f->told[2].silent = true;
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    assert_asked(f, 1, 1, 0);
}

static bool is_always(void *arg, uint64_t process)
{
    return arg == NULL && process == 9;
}

static void test_a_last_resort_gets_only_what_no_other_answers(void **state)
{
    struct fixture *f = *state;
    channel_set_resort(&f->told[1].base, (struct channel_resort){ is_always, NULL, 9 });
    for (int i = 0; i < 20; i++) {
        assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    }
    assert_int_equal(f->told[1].asked, 0);
    f->told[0].rc = f->told[2].rc = SHOAL_EUNAVAILABLE;
    f->told[0].fails = f->told[2].fails = 1;
    assert_int_equal(ask(f, SHARD_COUNT, 60000), SHOAL_OK);
    assert_int_equal(f->told[1].asked, 1);
}

static void test_a_write_fails_with_an_io_error_only_if_all_disks_do(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN; i++) {
        f->told[i].rc = SHOAL_EIO;
        f->told[i].fails = 1;
    }
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_EIO);
    f->told[1].fails = f->told[2].fails = 1;
    assert_int_equal(ask(f, SHARD_WRITE, 60000), SHOAL_OK);
}

/* Each has segments of its own. */
static void test_upkeep_is_asked_of_all(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(ask(f, SHARD_OPTIMIZE, 60000), SHOAL_OK);
    assert_asked(f, 1, 1, 1);
    f->told[2].rc = SHOAL_ECORRUPT;
    f->told[2].fails = 1;
    assert_int_equal(ask(f, SHARD_VERIFY, 60000), SHOAL_ECORRUPT);
    assert_asked(f, 1, 1, 1);
}

static void test_the_state_is_that_of_the_newest_with_what_the_others_lack(void **state)
{
    struct fixture *f = *state;
    struct channel_call call;
    const struct shard_request request = { .kind = SHARD_INFO, .deadline_ns = UINT64_MAX };
    f->told[0].info = (struct shard_info){ .points = 5, .applied_index = 9, .indexed = 5 };
    f->told[1].info = (struct shard_info){
        .status = SHARD_YELLOW, .points = 4, .applied_index = 8, .indexed = 2, .pending_rows = 3
    };
    f->told[2].rc = SHOAL_EUNAVAILABLE;
    f->told[2].fails = 1;
    channel_begin(f->channel, clock_real(), &request, &call);
    channel_wait(&call);
    const struct shard_info *info = &call.result.info;
    assert_int_equal(call.result.rc, SHOAL_OK);
    assert_int_equal(info->status, SHARD_YELLOW);
    assert_int_equal(info->points, 5);
    assert_int_equal(info->indexed, 2);
    assert_int_equal(info->pending_rows, 3);
    channel_call_release(&call);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_the_one_of_this_process_is_asked_first),
        TEST(test_nothing_is_asked_again_when_the_process_stops),
        TEST(test_a_write_stops_waiting_for_the_leader_of_a_dropped_shard),
        TEST(test_writes_find_the_leader_and_reads_follow_them),
        TEST(test_reads_want_what_was_written_here),
        TEST(test_a_write_waits_for_an_election),
        TEST(test_one_full_disk_refuses_no_write),
        TEST(test_a_read_waits_for_an_election),
        TEST(test_a_shard_that_was_put_back_is_read_as_it_is),
        TEST(test_a_read_asks_each_once_and_refusals_are_final),
        TEST(test_silent_ones_are_passed_over),
        TEST(test_a_last_resort_gets_only_what_no_other_answers),
        TEST(test_a_write_fails_with_an_io_error_only_if_all_disks_do),
        TEST(test_upkeep_is_asked_of_all),
        TEST(test_the_state_is_that_of_the_newest_with_what_the_others_lack),
    };
    return cmocka_run_group_tests_name("channel_replicas", tests, NULL, NULL);
}
