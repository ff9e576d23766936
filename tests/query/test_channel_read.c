/* A read whose replica is late: another one is asked as well. Time stands still but for waits, in
 * which calls end that are due. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "query/channel_ops.h"
#include "query/replica_pick.h"
#include "tests/support/clock_manual.h"

#include <string.h>

#define LEN 3

struct late {
    struct channel base;
    struct world *world;
    uint64_t due_ns;
    struct channel_call *call; /* under way; NULL: none */
};

struct world {
    struct clock_manual clock;
    struct rand_seeded rand;
    struct late list[LEN];
    struct session written;
    atomic_bool stopping;
    struct channel *channel;
    uint64_t takes_ns[LEN]; /* the calls of a read, by their order */
    enum shoal_err rc[LEN];
    size_t calls[LEN]; /* by replica, of all reads */
    size_t asked;      /* in this read */
    size_t dropped;
};

static void late_begin(struct channel *ch, struct channel_call *call)
{
    struct late *l = (struct late *)ch;
    struct world *w = l->world;
    assert_null(l->call);
    call->result.rc = w->rc[w->asked];
    call->result.count = w->asked;
    l->due_ns = w->clock.now_ns + w->takes_ns[w->asked];
    l->call = call;
    w->asked++;
    w->calls[l - w->list]++;
}

static void late_release(struct channel_call *call)
{
    struct late *l = (struct late *)call->channel;
    l->world->dropped += l->call == call;
    l->call = NULL;
}

static void late_free(struct channel *ch)
{
    assert_null(((struct late *)ch)->call);
}

static const struct channel_ops late_ops = {
    .is_remote = true, .begin = late_begin, .release = late_release, .free = late_free
};

/* The next call that is due until then ends. */
static bool end_next(void *arg, uint64_t until_ns)
{
    struct world *w = arg;
    struct late *next = NULL;
    for (size_t i = 0; i < LEN; i++) {
        struct late *l = &w->list[i];
        if (l->call != NULL && l->due_ns <= until_ns &&
            (next == NULL || l->due_ns < next->due_ns)) {
            next = l;
        }
    }
    if (next == NULL) {
        return false;
    }
    struct channel_call *call = next->call;
    w->clock.now_ns = next->due_ns > w->clock.now_ns ? next->due_ns : w->clock.now_ns;
    next->call = NULL;
    channel__finish(call);
    return true;
}

static int setup(void **state)
{
    static struct world w;
    struct channel *list[LEN];
    memset(&w, 0, sizeof(w));
    clock_manual_init(&w.clock, 1000 * NS_PER_MS);
    w.clock.meanwhile = end_next;
    w.clock.arg = &w;
    rand_seeded_init(&w.rand, 3);
    session_init(&w.written);
    for (size_t i = 0; i < LEN; i++) {
        w.list[i] = (struct late){ .base = { .ops = &late_ops }, .world = &w };
        w.takes_ns[i] = NS_PER_MS;
        list[i] = &w.list[i].base;
    }
    *state = &w;
    const struct channel_replicas_config config = {
        .shard = 16, .rand = &w.rand.source, .written = &w.written, .stopping = &w.stopping
    };
    return channel_replicas_new(&config, list, LEN, &w.channel) == SHOAL_OK ? 0 : -1;
}

static int teardown(void **state)
{
    struct world *w = *state;
    channel_free(w->channel);
    session_release(&w->written);
    return 0;
}

/* Which of its calls answered a read. */
static size_t read_once(struct world *w, enum shoal_err rc, uint64_t *took_ns)
{
    struct channel_call call;
    const uint64_t begun_ns = w->clock.now_ns;
    const struct shard_request q = { .kind = SHARD_COUNT,
                                     .deadline_ns = begun_ns + 10000 * NS_PER_MS };
    w->asked = 0;
    w->dropped = 0;
    channel_begin(w->channel, &w->clock.clock, &q, &call);
    channel_wait(&call);
    assert_int_equal(call.result.rc, rc);
    *took_ns = w->clock.now_ns - begun_ns;
    const size_t by = call.result.count;
    channel_call_release(&call);
    return by;
}

/* Enough reads for one second call. */
static void earn(struct world *w)
{
    uint64_t took_ns;
    for (size_t i = 0; i < REPLICA_PICK_CALLS; i++) {
        assert_int_equal(read_once(w, SHOAL_OK, &took_ns), 0);
        assert_int_equal(took_ns, NS_PER_MS);
    }
}

static void test_the_first_answer_counts(void **state)
{
    struct world *w = *state;
    uint64_t took_ns = 0;
    earn(w);
    w->takes_ns[0] = 500 * NS_PER_MS;
    assert_int_equal(read_once(w, SHOAL_OK, &took_ns), 1);
    assert_int_equal(w->asked, 2);
    assert_int_equal(w->dropped, 1);
    assert_in_range(took_ns, 2 * NS_PER_MS, 10 * NS_PER_MS);
    /* There is no credit for another one. Some are taken in advance, after a longer wait. */
    for (size_t i = 0; i < REPLICA_PICK_OWED_MAX; i++) {
        assert_int_equal(read_once(w, SHOAL_OK, &took_ns), 1);
        assert_in_range(took_ns, REPLICA_PICK_OVERDUE * NS_PER_MS, 100 * NS_PER_MS);
    }
    assert_int_equal(read_once(w, SHOAL_OK, &took_ns), 0);
    assert_int_equal(w->asked, 1);
    assert_int_equal(took_ns, 500 * NS_PER_MS);
}

static void test_the_late_one_may_still_be_first(void **state)
{
    struct world *w = *state;
    uint64_t took_ns = 0;
    earn(w);
    w->takes_ns[0] = 20 * NS_PER_MS;
    w->takes_ns[1] = 500 * NS_PER_MS;
    assert_int_equal(read_once(w, SHOAL_OK, &took_ns), 0);
    assert_int_equal(w->asked, 2);
    assert_int_equal(w->dropped, 1);
    assert_int_equal(took_ns, 20 * NS_PER_MS);
}

static void test_one_of_two_may_fail(void **state)
{
    struct world *w = *state;
    uint64_t took_ns = 0;
    earn(w);
    w->takes_ns[0] = 20 * NS_PER_MS;
    w->rc[1] = SHOAL_EUNAVAILABLE;
    assert_int_equal(read_once(w, SHOAL_OK, &took_ns), 0);
    assert_int_equal(took_ns, 20 * NS_PER_MS);
    w->rc[0] = SHOAL_EIO; /* and the last one answers */
    assert_int_equal(read_once(w, SHOAL_OK, &took_ns), 2);
    w->rc[2] = SHOAL_ECORRUPT;
    assert_int_equal(read_once(w, SHOAL_ECORRUPT, &took_ns), 2);
    assert_int_equal(w->asked, LEN);
}

static void test_one_that_still_comes_is_read_last(void **state)
{
    struct world *w = *state;
    struct channel *list[LEN];
    uint64_t took_ns = 0;
    for (size_t i = 0; i < LEN; i++) {
        list[i] = &w->list[i].base;
    }
    const struct channel_replicas_config config = { .shard = 16,
                                                    .coming = 1,
                                                    .rand = &w->rand.source,
                                                    .written = &w->written,
                                                    .stopping = &w->stopping };
    channel_free(w->channel);
    assert_int_equal(channel_replicas_new(&config, list, LEN, &w->channel), SHOAL_OK);
    for (size_t i = 0; i < 100; i++) {
        (void)read_once(w, SHOAL_OK, &took_ns);
    }
    assert_int_equal(w->calls[0], 0);
    w->rc[0] = SHOAL_EUNAVAILABLE;
    w->rc[1] = SHOAL_EUNAVAILABLE;
    assert_int_equal(read_once(w, SHOAL_OK, &took_ns), 2);
    assert_int_equal(w->calls[0], 1);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_the_first_answer_counts),
        TEST(test_the_late_one_may_still_be_first),
        TEST(test_one_of_two_may_fail),
        TEST(test_one_that_still_comes_is_read_last),
    };
    return cmocka_run_group_tests_name("channel_read", tests, NULL, NULL);
}
