/* Which searches of other processes share a job at a node, and that each gets its own answer. The
 * test sets the forecasts, so that no time counts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"
#include "server/engine.h"
#include "server/front/nng/search_jobs.h"
#include "server/front/qdrant/settings.h"
#include "server/node/node_shards.h"
#include "tests/support/dir.h"
#include "wire/message.h"

#define SHARDS 2U
#define SEARCHES_MAX 16U
#define WAIT_MS 60000U

struct asked {
    struct transport_exchange exchange; /* first */
    struct buf message;
    unsigned answers;
    enum shoal_err status;
    uint64_t trace_id;
};

struct fixture {
    char dir[DISK_PATH_MAX / 2];
    struct engine *engine;
    struct collection *collection;
    struct search_jobs jobs;
    struct asked asked[SEARCHES_MAX];
    size_t len;
    unsigned us;
};

static void note_answer(struct transport_exchange *x, struct slice message)
{
    struct asked *a = (struct asked *)x;
    struct frame f;
    assert_int_equal(frame_decode(message, &f, NULL), SHOAL_OK);
    a->answers++;
    a->status = f.status;
    a->trace_id = f.trace_id;
}

static const struct transport_ops noting_ops = { .name = "noting", .answer = note_answer };
static struct transport noting = { .ops = &noting_ops };

static uint64_t deadline_ns(void)
{
    return clock_mono_ns(clock_real()) + (WAIT_MS * NS_PER_MS);
}

static int setup(void **state)
{
    static struct fixture f;
    static const char body[] = "{\"vectors\":{\"size\":2,\"distance\":\"Dot\"},\"shard_number\":2}";
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct collection_settings settings;
    assert_int_equal(test_dir_make(f.dir, sizeof(f.dir)), 0);
    const struct engine_config config = { .data_dir = f.dir,
                                          .roles = ENGINE_GATEWAY | ENGINE_NODE | ENGINE_CATALOG,
                                          .url = "",
                                          .clock = clock_real(),
                                          .rand = rand_system() };
    assert_int_equal(engine_open(&config, &f.engine, NULL), SHOAL_OK);
    assert_int_equal(engine_wait_ready(f.engine, deadline_ns(), NULL), SHOAL_OK);
    assert_int_equal(json_parse(slice_from_str(body), &doc, NULL), SHOAL_OK);
    assert_int_equal(rest_settings_read(json_root(doc), &arena, &settings, NULL), SHOAL_OK);
    struct gateway *g = engine_gateway(f.engine);
    assert_int_equal(gateway_create_collection(g, SLICE_LIT("c"), &settings, deadline_ns(), NULL),
                     SHOAL_OK);
    assert_int_equal(gateway_collection(g, SLICE_LIT("c"), &f.collection, NULL), SHOAL_OK);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    collection_unref(f->collection);
    engine_close(f->engine);
    test_dir_remove(f->dir);
    return 0;
}

/* Begins what a connection brings, while each search is forecast to take so long. */
static void begin(struct fixture *f, bool is_burst, unsigned us)
{
    f->jobs = (struct search_jobs){ .node = engine_node(f->engine),
                                    .clock = clock_real(),
                                    .is_burst = is_burst };
    f->us = us;
    f->len = 0;
}

static void set_forecast(const struct fixture *f, const struct shard_request *q)
{
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    assert_int_equal(node_shard_acquire(f->jobs.node, q->shard, deadline_ns(), &h, NULL), SHOAL_OK);
    search_times_clear(&h->search_times);
    if (f->us > 0) {
        search_times_note(&h->search_times, search_likeness(q), f->us);
    }
}

static struct shard_request search_of(const struct fixture *f, size_t shard)
{
    static const float vector[] = { 1, 2 };
    return (struct shard_request){
        .kind = SHARD_SEARCH,
        .shard = f->collection->shards[shard].id,
        .search = { .dim = 2, .vector = vector, .scorer.examples_len = 1, .k = 3 },
    };
}

/* `bundle` is NULL for a message of its own. Returns whether a job has taken the search. */
static bool add(struct fixture *f, struct shard_request q, const void *bundle)
{
    struct asked *a = &f->asked[f->len];
    const struct wire_meta meta = { .timeout_ms = WAIT_MS, .trace_id = f->len + 1 };
    struct frame frame;
    set_forecast(f, &q);
    *a = (struct asked){ .exchange.transport = &noting, .message = buf_make(WIRE_MESSAGE_MAX) };
    assert_int_equal(wire_encode_shard(&a->message, &meta, &q), SHOAL_OK);
    assert_int_equal(frame_decode(buf_slice(&a->message), &frame, NULL), SHOAL_OK);
    if (!search_jobs_add(&f->jobs, &a->exchange, &frame, bundle != NULL ? bundle : a)) {
        buf_release(&a->message);
        return false;
    }
    f->len++;
    return true;
}

/* Runs the jobs, or refuses them with `rc`, and returns how many they were. */
static size_t end(struct fixture *f, enum shoal_err rc)
{
    size_t jobs = 0;
    for (struct pool_job *job = NULL; (job = search_jobs_take(&f->jobs)) != NULL; jobs++) {
        if (rc == SHOAL_OK) {
            job->run(job->arg);
        } else {
            search_job_refuse(job, rc, NULL);
        }
    }
    for (size_t i = 0; i < f->len; i++) {
        assert_int_equal(f->asked[i].answers, 1);
        assert_int_equal(f->asked[i].trace_id, i + 1);
        buf_release(&f->asked[i].message);
    }
    return jobs;
}

static size_t count_status(const struct fixture *f, enum shoal_err status)
{
    size_t n = 0;
    for (size_t i = 0; i < f->len; i++) {
        n += f->asked[i].status == status;
    }
    return n;
}

/* Returns the jobs of eight such searches, to each shard in turn. */
static size_t jobs_of_eight(struct fixture *f, struct shard_request q, const void *bundle)
{
    for (size_t i = 0; i < 8; i++) {
        q.shard = f->collection->shards[i % SHARDS].id;
        assert_true(add(f, q, bundle));
    }
    const size_t jobs = end(f, SHOAL_OK);
    assert_int_equal(count_status(f, SHOAL_OK), 8);
    return jobs;
}

static void test_a_job_has_a_millisecond_of_work(void **state)
{
    static const unsigned us[] = { 100, 250, 600, 0 };
    static const size_t jobs[] = { 1, 2, 8, 8 };
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof(us) / sizeof(us[0]); i++) {
        begin(f, true, us[i]);
        assert_int_equal(jobs_of_eight(f, search_of(f, 0), NULL), jobs[i]);
    }
}

static void test_a_lone_bundle_gets_a_thread_for_each_shard_that_is_worth_one(void **state)
{
    struct fixture *f = *state;
    begin(f, false, 10);
    assert_int_equal(jobs_of_eight(f, search_of(f, 0), f), 1);
    begin(f, false, 100);
    assert_int_equal(jobs_of_eight(f, search_of(f, 0), f), SHARDS);
}

static void test_each_tenant_has_jobs_of_its_own(void **state)
{
    struct fixture *f = *state;
    struct shard_request q = search_of(f, 0);
    begin(f, true, 10);
    for (size_t i = 0; i < 9; i++) {
        q.flow = flow_make((i % 3) << 32, 1);
        assert_true(add(f, q, NULL));
    }
    for (size_t tenant = 0; tenant < 3; tenant++) {
        struct pool_job *job = search_jobs_take(&f->jobs);
        assert_int_equal(job->turn.flow, flow_make(tenant << 32, 1));
        job->run(job->arg);
    }
    assert_int_equal(end(f, SHOAL_OK), 0);
}

static void test_a_search_that_may_last_holds_up_only_its_like_and_its_bundle(void **state)
{
    struct fixture *f = *state;
    const struct shard_request plain = search_of(f, 0);
    struct shard_request lasting[] = { plain, plain, plain };
    lasting[0].filter_json = SLICE_LIT("{\"must\":[{\"key\":\"k\",\"match\":{\"value\":1}}]}");
    lasting[1].search.params.ef = 4000;
    lasting[2].fresh.latest = true;
    for (size_t i = 0; i < sizeof(lasting) / sizeof(lasting[0]); i++) {
        begin(f, true, 10);
        assert_int_equal(jobs_of_eight(f, lasting[i], NULL), SHARDS);
        begin(f, true, 10);
        assert_true(add(f, lasting[i], NULL) && add(f, plain, NULL));
        assert_int_equal(end(f, SHOAL_OK), 2);
        begin(f, true, 10);
        assert_true(add(f, plain, f) && add(f, lasting[i], f) && add(f, plain, NULL));
        assert_int_equal(end(f, SHOAL_OK), 2);
        begin(f, true, 10);
        assert_true(add(f, plain, f) && add(f, plain, NULL) && add(f, lasting[i], f));
        assert_int_equal(end(f, SHOAL_OK), 2);
    }
    struct shard_request exact = search_of(f, 0);
    exact.search.params.exact = true;
    assert_false(add(f, exact, f));
}

static void test_a_time_is_known_only_of_searches_that_are_alike(void **state)
{
    struct shard_request q = search_of(*state, 0);
    struct search_times times;
    const uint64_t plain = search_likeness(&q);
    search_times_clear(&times);
    search_times_note(&times, plain, 40);
    search_times_note(&times, plain, 3000);
    assert_int_equal(search_times_get(&times, plain), 80);
    search_times_note(&times, plain, 30);
    assert_int_equal(search_times_get(&times, plain), 30);
    q.filter_json = SLICE_LIT("{}");
    assert_int_equal(search_times_get(&times, search_likeness(&q)), 0);
}

static void test_each_search_of_a_job_fails_by_itself(void **state)
{
    struct fixture *f = *state;
    struct shard_request malformed = search_of(f, 0);
    struct shard_request empty = search_of(f, 0);
    malformed.filter_json = SLICE_LIT("{\"must\":[{\"x\":1}]}");
    empty.search.k = 0;
    begin(f, true, 10);
    assert_true(add(f, malformed, f) && add(f, empty, f) && add(f, search_of(f, 0), f));
    assert_int_equal(end(f, SHOAL_OK), 1);
    assert_int_equal(f->asked[0].status, SHOAL_EPARSE);
    assert_int_equal(f->asked[1].status, SHOAL_EVALIDATION);
    assert_int_equal(f->asked[2].status, SHOAL_OK);
}

static void test_a_full_queue_refuses_each_search_of_a_job(void **state)
{
    struct fixture *f = *state;
    begin(f, true, 10);
    assert_true(add(f, search_of(f, 0), NULL) && add(f, search_of(f, 1), NULL));
    assert_int_equal(end(f, SHOAL_EBUSY), 1);
    assert_int_equal(count_status(f, SHOAL_EBUSY), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_job_has_a_millisecond_of_work),
        cmocka_unit_test(test_a_lone_bundle_gets_a_thread_for_each_shard_that_is_worth_one),
        cmocka_unit_test(test_each_tenant_has_jobs_of_its_own),
        cmocka_unit_test(test_a_search_that_may_last_holds_up_only_its_like_and_its_bundle),
        cmocka_unit_test(test_a_time_is_known_only_of_searches_that_are_alike),
        cmocka_unit_test(test_each_search_of_a_job_fails_by_itself),
        cmocka_unit_test(test_a_full_queue_refuses_each_search_of_a_job),
    };
    return cmocka_run_group_tests_name("search_jobs", tests, setup, teardown);
}
