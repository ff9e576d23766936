/* How a batch is cut into rounds, and which replicas a round asks. Time stands still but for waits.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "query/batch.h"
#include "query/channel_ops.h"
#include "query/replica_pick.h"
#include "tests/support/clock_manual.h"

#include <string.h>

#define REPLICAS 2
#define ROUND QUERY_ROUND_MAX
#define LONG 100U
#define DEADLINE_NS (10000 * NS_PER_MS)

enum health { WELL, STALLED, DEAD };

struct world {
    struct clock_manual clock;
    struct rand_seeded rand;
    struct channel replicas[REPLICAS];
    struct session written;
    atomic_bool stopping;
    struct collection *collection;
    struct arena arena;
    enum health first, second; /* the replica that a round asks first, and the other one */
    struct channel *asked_first;
    size_t asked[2]; /* in that order */
    struct channel_call *stalled[REPLICAS * ROUND];
    size_t stalled_len;
};

static struct world world;
static const float vector[] = { 1, 2 };
static const struct query_input by_vector = { .kind = QUERY_INPUT_VECTOR, .vector = vector };
static const struct query_plan nearest = {
    .root = { .kind = QUERY_NEAREST, .inputs = &by_vector, .inputs_len = 1, .limit = 10 }
};

static void replica_begin(struct channel *ch, struct channel_call *call)
{
    struct world *w = &world;
    w->asked_first = w->asked_first == NULL ? ch : w->asked_first;
    const enum health health = ch == w->asked_first ? w->first : w->second;
    w->asked[ch != w->asked_first]++;
    if (health == STALLED) {
        w->stalled[w->stalled_len++] = call;
        return;
    }
    call->result.rc = health == DEAD ? SHOAL_EUNAVAILABLE : SHOAL_OK;
    channel__finish(call);
}

static void replica_release(struct channel_call *call)
{
    for (size_t i = 0; i < world.stalled_len; i++) {
        world.stalled[i] = world.stalled[i] == call ? NULL : world.stalled[i];
    }
}

static void replica_free(struct channel *ch)
{
    (void)ch;
}

static const struct channel_ops replica_ops = {
    .is_remote = true, .begin = replica_begin, .release = replica_release, .free = replica_free
};

/* A stalled call ends at its deadline. */
static bool end_stalled(void *arg, uint64_t until_ns)
{
    struct world *w = arg;
    for (size_t i = 0; i < w->stalled_len; i++) {
        struct channel_call *call = w->stalled[i];
        if (call != NULL && call->request.deadline_ns <= until_ns) {
            w->clock.now_ns = call->request.deadline_ns;
            w->stalled[i] = NULL;
            call->result.rc = SHOAL_ETIMEOUT;
            channel__finish(call);
            return true;
        }
    }
    return false;
}

static int setup(void **state)
{
    struct world *w = &world;
    struct channel *list[REPLICAS];
    memset(w, 0, sizeof(*w));
    clock_manual_init(&w->clock, 1000 * NS_PER_MS);
    w->clock.meanwhile = end_stalled;
    w->clock.arg = w;
    rand_seeded_init(&w->rand, 3);
    session_init(&w->written);
    arena_init(&w->arena, 16U << 20);
    for (size_t i = 0; i < REPLICAS; i++) {
        w->replicas[i].ops = &replica_ops;
        list[i] = &w->replicas[i];
    }
    const struct channel_replicas_config replicas = {
        .shard = 16, .rand = &w->rand.source, .written = &w->written, .stopping = &w->stopping
    };
    const struct schema schema = schema_single(2, DISTANCE_DOT);
    struct collection_shard shard = { .id = 16 };
    assert_int_equal(channel_replicas_new(&replicas, list, REPLICAS, &shard.channel), SHOAL_OK);
    const struct collection_config config = {
        .name = SLICE_LIT("c"), .schema = &schema, .shards_len = 1, .shards = &shard
    };
    assert_int_equal(collection_new(&config, &w->collection), SHOAL_OK);
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    collection_unref(w->collection);
    session_release(&w->written);
    arena_release(&w->arena);
    return 0;
}

/* --- replicas --------------------------------------------------------------------------------- */

/* Returns how many searches of a round end with `rc`. */
static size_t run_round(struct world *w, enum health first, enum health second, enum shoal_err rc)
{
    static struct query_answer answers[ROUND];
    struct query_job jobs[ROUND];
    const struct query_context ctx = { .clock = &w->clock.clock,
                                       .deadline_ns = w->clock.now_ns + DEADLINE_NS,
                                       .arena = &w->arena };
    size_t ended = 0;
    w->first = first;
    w->second = second;
    w->asked_first = NULL;
    w->asked[0] = w->asked[1] = w->stalled_len = 0;
    for (size_t i = 0; i < ROUND; i++) {
        jobs[i] = (struct query_job){ .plan = &nearest, .answer = &answers[i] };
    }
    query_run_round(w->collection, &ctx, NULL, jobs, ROUND);
    for (size_t i = 0; i < ROUND; i++) {
        ended += jobs[i].rc == rc;
    }
    arena_reset(&w->arena);
    return ended;
}

static void test_a_round_asks_one_replica(void **state)
{
    struct world *w = *state;
    assert_int_equal(run_round(w, WELL, WELL, SHOAL_OK), ROUND);
    assert_int_equal(w->asked[0], ROUND);
    assert_int_equal(w->asked[1], 0);
}

static void test_a_round_leaves_a_dead_replica_for_the_next(void **state)
{
    struct world *w = *state;
    assert_int_equal(run_round(w, DEAD, WELL, SHOAL_OK), ROUND);
    assert_int_equal(w->asked[1], ROUND);
    assert_int_equal(run_round(w, DEAD, DEAD, SHOAL_EUNAVAILABLE), ROUND);
}

/* It has more searches than second calls can ever be saved and owed. */
static void test_a_round_is_hedged_as_one_read(void **state)
{
    struct world *w = *state;
    for (size_t i = 0; i < REPLICA_PICK_CALLS; i++) {
        assert_int_equal(run_round(w, WELL, WELL, SHOAL_OK), ROUND);
    }
    for (size_t i = 0; i < 1 + REPLICA_PICK_OWED_MAX; i++) {
        assert_int_equal(run_round(w, STALLED, WELL, SHOAL_OK), ROUND);
        assert_int_equal(w->asked[1], ROUND);
    }
    assert_int_equal(run_round(w, STALLED, WELL, SHOAL_ETIMEOUT), ROUND);
    assert_int_equal(w->asked[1], 0);
}

static void test_the_first_round_has_the_patience_of_single_searches(void **state)
{
    struct world *w = *state;
    const struct query_context ctx = { .clock = &w->clock.clock,
                                       .deadline_ns = w->clock.now_ns + DEADLINE_NS,
                                       .arena = &w->arena };
    struct query_answer answer;
    assert_int_equal(query_run(w->collection, &ctx, &nearest, &answer, NULL), SHOAL_OK);
    assert_int_equal(run_round(w, STALLED, WELL, SHOAL_OK), ROUND);
}

static void test_a_round_has_one_deadline(void **state)
{
    struct world *w = *state;
    const uint64_t begun_ns = w->clock.now_ns;
    assert_int_equal(run_round(w, STALLED, STALLED, SHOAL_ETIMEOUT), ROUND);
    assert_int_equal(w->clock.now_ns - begun_ns, DEADLINE_NS);
}

/* --- rounds ----------------------------------------------------------------------------------- */

static size_t count_rounds(struct batch_query q, size_t len, unsigned threads)
{
    struct batch_query list[LONG];
    size_t first[LONG + 1];
    for (size_t i = 0; i < len; i++) {
        list[i] = q;
    }
    const size_t rounds = query_batch_cut(list, len, threads, first);
    assert_int_equal(first[0], 0);
    assert_int_equal(first[rounds], len);
    for (size_t r = 0; r < rounds; r++) {
        assert_in_range(first[r + 1] - first[r], 1, ROUND);
    }
    return rounds;
}

static void test_rounds_for_other_nodes_are_as_long_as_may_be(void **state)
{
    const struct batch_query q = { ((struct world *)*state)->collection, &nearest, false };
    assert_int_equal(count_rounds(q, 0, 2), 0);
    assert_int_equal(count_rounds(q, ROUND, 2), 1);
    assert_int_equal(count_rounds(q, LONG, 2), 4);
    assert_int_equal(count_rounds((struct batch_query){ .plan = NULL }, LONG, 2), 4);
}

static void test_work_of_this_process_is_dealt_among_the_cores(void **state)
{
    static const struct query_input by_point = { .kind = QUERY_INPUT_POINT };
    const struct collection *c = ((struct world *)*state)->collection;
    const size_t cores = thread_cores() > 1 ? 2 : 1;
    struct query_plan by_example = nearest;
    by_example.root.inputs = &by_point;
    assert_int_equal(count_rounds((struct batch_query){ c, &nearest, true }, 16, 2), cores);
    assert_int_equal(count_rounds((struct batch_query){ c, &by_example, false }, 16, 2), cores);
    assert_int_equal(count_rounds((struct batch_query){ c, &by_example, false }, 16, 1), 1);
}

static void test_searches_for_many_records_go_alone(void **state)
{
    struct query_plan large = nearest;
    large.root.limit = 3000;
    large.what.with_payload = true;
    const struct batch_query q = { ((struct world *)*state)->collection, &large, false };
    assert_int_equal(count_rounds(q, 16, 2), 16);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_round_asks_one_replica),
        TEST(test_a_round_leaves_a_dead_replica_for_the_next),
        TEST(test_a_round_is_hedged_as_one_read),
        TEST(test_the_first_round_has_the_patience_of_single_searches),
        TEST(test_a_round_has_one_deadline),
        TEST(test_rounds_for_other_nodes_are_as_long_as_may_be),
        TEST(test_work_of_this_process_is_dealt_among_the_cores),
        TEST(test_searches_for_many_records_go_alone),
    };
    return cmocka_run_group_tests_name("query/batch", tests, NULL, NULL);
}
