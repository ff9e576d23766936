/* A shard is closed while its log works for another replica, or while a snapshot of it lives. */
#include "tests/shard/test_shard_rig.h"

#include "base/thread.h"
#include "shard/log/log_store.h"
#include "shard/shard_private.h"
#include "shard/snapshot.h"

#include <stdatomic.h>

#define WORKERS 8 /* of a log store */

/* From member 2 to member 1, as protocol buffers: a heartbeat's answer in term 1, and in term 9 a
 * snapshot of entry 100 with the voters 1 and 2. */
#define HEARTBEAT_ANSWER "\x08\x09\x10\x01\x18\x02\x20\x01"
#define SNAPSHOT                               \
    "\x08\x07\x10\x01\x18\x02\x20\x09\x4a\x16" \
    "\x0a\x08\0\0\0\0\0\0\0\0"                 \
    "\x12\x0a\x0a\x04\x08\x01\x08\x02\x10\x64\x18\x09"
/* The same member has no entry at all: it rejects what follows entry `index`. */
#define REJECTION(index) "\x08\x04\x10\x01\x18\x02\x20\x01\x50\x01\x30" index

static const uint64_t voters[] = { 1, 2 };

struct fixture {
    struct rig rig;
    struct shard_group group;
    struct thread describer;
    struct shard *shard;
    rlog_described *done;
    void *done_arg;
    atomic_bool describes, fetches, may_work;
    atomic_int blocked;
    enum shoal_err rc;
};

static void pause_ms(uint64_t ms)
{
    clock_pause_until(clock_real(), clock_mono_ns(clock_real()) + ms * 1000000);
}

static void take_snapshot(struct fixture *f, struct shard *shard, struct shard_snapshot **out)
{
    char scratch[DISK_PATH_MAX + 32];
    snprintf(scratch, sizeof(scratch), "%s/scratch", f->rig.dir.path);
    f->rc = shard_snapshot_begin(shard, scratch, NULL, NULL, out, NULL);
}

/* As a thread of low priority may, it gets to run only when the shard is closing. */
static void describe_late(void *arg)
{
    struct fixture *f = arg;
    struct shard_snapshot *snapshot = NULL;
    while (!atomic_load(&f->shard->closing)) {
        pause_ms(1);
    }
    pause_ms(50);
    take_snapshot(f, f->shard, &snapshot);
    shard_snapshot_end(snapshot);
    f->done(f->done_arg, SHOAL_ECANCELED, 0, slice_make(NULL, 0));
}

static void describe(void *arg, struct shard *s, uint64_t first, rlog_described *done,
                     void *done_arg)
{
    struct fixture *f = arg;
    (void)first;
    f->shard = s;
    f->done = done;
    f->done_arg = done_arg;
    assert_int_equal(thread_start(&f->describer, "describe", describe_late, f, NULL), SHOAL_OK);
    atomic_store(&f->describes, true);
}

static void fetch(void *arg, uint64_t index, struct slice data, rlog_fetched *done, void *done_arg)
{
    struct fixture *f = arg;
    (void)index;
    (void)data;
    atomic_store(&f->fetches, true);
    done(done_arg, SHOAL_ECANCELED);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    f->group = (struct shard_group){ .member = 1,
                                     .voters = voters,
                                     .voters_len = 1,
                                     .describe = describe,
                                     .fetch = fetch,
                                     .state_arg = f };
    rig_init(&f->rig);
    f->rig.config.group = &f->group;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    const bool clean = rig_release(&f->rig);
    free(f);
    return clean ? 0 : -1;
}

static void test_a_snapshot_for_a_new_replica_may_begin_while_the_shard_closes(void **state)
{
    struct fixture *f = *state;
    const uint64_t deadline_ns = rig_deadline();
    rig_open(&f->rig);
    rig_upsert_many(&f->rig, 1, 10);
    while (!atomic_load(&f->describes)) {
        (void)shard_set_members(f->rig.shard, voters, 2);
        (void)shard_receive(f->rig.shard, SLICE_LIT(HEARTBEAT_ANSWER));
        (void)shard_receive(f->rig.shard, SLICE_LIT(REJECTION("\x02")));
        (void)shard_receive(f->rig.shard, SLICE_LIT(REJECTION("\x03")));
        pause_ms(1);
        assert_true(clock_mono_ns(clock_real()) < deadline_ns);
    }
    rig_close(&f->rig);
    thread_join(&f->describer);
    assert_int_equal(f->rc, SHOAL_OK);
}

static void block(void *arg)
{
    struct fixture *f = arg;
    atomic_fetch_add(&f->blocked, 1);
    while (!atomic_load(&f->may_work)) {
        pause_ms(1);
    }
    atomic_fetch_sub(&f->blocked, 1);
}

/* No worker is free to tell the state machine of the snapshot before the shard closes. */
static void test_closing_does_not_wait_for_a_fetch_that_never_began(void **state)
{
    struct fixture *f = *state;
    struct pool_job jobs[WORKERS];
    f->group.voters_len = 2;
    rig_open(&f->rig);
    for (int i = 0; i < WORKERS; i++) {
        jobs[i] = (struct pool_job){ .run = block, .arg = f };
        assert_int_equal(pool_submit(log_store_workers(f->rig.log), &jobs[i]), SHOAL_OK);
        while (atomic_load(&f->blocked) <= i) {
            pause_ms(1);
        }
    }
    assert_int_equal(shard_receive(f->rig.shard, SLICE_LIT(SNAPSHOT)), SHOAL_OK);
    rig_close(&f->rig);
    atomic_store(&f->may_work, true);
    while (atomic_load(&f->blocked) > 0) {
        pause_ms(1);
    }
    assert_false(atomic_load(&f->fetches));
    rig_open(&f->rig); /* with workers, the same message begins a fetch */
    assert_int_equal(shard_receive(f->rig.shard, SLICE_LIT(SNAPSHOT)), SHOAL_OK);
    const uint64_t deadline_ns = rig_deadline();
    while (!atomic_load(&f->fetches)) {
        pause_ms(1);
        assert_true(clock_mono_ns(clock_real()) < deadline_ns);
    }
}

static void test_an_old_snapshot_removes_no_file_of_the_shard_in_its_place(void **state)
{
    struct fixture *f = *state;
    struct rig *r = &f->rig;
    struct shard_snapshot *snapshot = NULL;
    r->config.group = NULL;
    rig_open(r);
    rig_upsert_many(r, 1, 10);
    rig_optimize(r);
    take_snapshot(f, r->shard, &snapshot);
    assert_int_equal(f->rc, SHOAL_OK);
    rig_upsert_many(r, 1, 20);
    rig_optimize(r); /* the first segment is retired */
    rig_close(r);
    assert_int_equal(shard_remove(&r->config, NULL), SHOAL_OK);
    rig_open(r);
    rig_upsert_many(r, 1, 10);
    rig_optimize(r);
    shard_snapshot_end(snapshot);
    rig_reopen(r);
    rig_verify(r);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_snapshot_for_a_new_replica_may_begin_while_the_shard_closes),
        TEST(test_closing_does_not_wait_for_a_fetch_that_never_began),
        TEST(test_an_old_snapshot_removes_no_file_of_the_shard_in_its_place),
    };
    return cmocka_run_group_tests_name("shard_closing", tests, NULL, NULL);
}
