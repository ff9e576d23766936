/* Plans over scripted channels: what is asked of which shard, and how the answers come together. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/mem.h"
#include "query/channel_ops.h"
#include "query/query.h"
#include "tests/support/filter.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SHARDS 3
#define DIM 2
#define POINTS 40u
#define ASKED_MAX 128
#define LEN(array) (sizeof(array) / sizeof((array)[0]))

/* A shard that knows points 1..POINTS of its own, and answers a search by brute force: point n lies
 * at (n, 0), and is compared by the dot product. */
struct script {
    struct channel base;
    const struct collection *collection;
    size_t number;
    bool fails;
    bool forgets;                        /* fails to bring records */
    uint64_t count;                      /* of points, as it tells */
    struct shard_query asked[ASKED_MAX]; /* searches, in their order */
    size_t asked_len;
    struct scorer scorer; /* of the last that had one */
    const float *examples;
};

struct fixture {
    struct script *scripts[SHARDS];
    struct collection *collection;
    struct arena arena;
    struct query_context ctx;
    struct errbuf why;
};

static bool is_mine(const struct script *s, uint64_t n)
{
    const struct point_id id = point_id_num(n);
    return collection_shard_of(s->collection, &s->collection->groups[0], &id) == s->number;
}

static bool is_listed(const struct shard_query *q, uint64_t n)
{
    for (size_t i = 0; i < q->ids_len; i++) {
        if (q->ids[i].value.num == n) {
            return true;
        }
    }
    return q->ids == NULL;
}

static float score_of(const struct shard_query *q, uint64_t n)
{
    return q->scorer.kind != SCORER_NEAREST ? (float)n / 100 : q->vector[0] * (float)n;
}

static int by_score(const void *a, const void *b)
{
    const struct shard_hit *x = a;
    const struct shard_hit *y = b;
    return (x->score < y->score) - (x->score > y->score);
}

static enum shoal_err run_search(struct script *s, struct channel_call *call)
{
    const struct shard_query *q = &call->request.search;
    struct shard_hit *hits = arena_array(&call->arena, POINTS, sizeof(*hits));
    size_t n = 0;
    assert_true(s->asked_len < ASKED_MAX);
    s->asked[s->asked_len++] = *q;
    if (q->scorer.kind != SCORER_NEAREST) {
        s->scorer = q->scorer;
        s->examples = q->vector;
    }
    for (uint64_t i = 1; i <= POINTS; i++) {
        if (is_mine(s, i) && is_listed(q, i)) {
            hits[n++] =
                (struct shard_hit){ .id = point_id_num(i), .version = i, .score = score_of(q, i) };
        }
    }
    qsort(hits, n, sizeof(*hits), by_score);
    call->result.hits = hits;
    call->result.len = n < q->k ? n : q->k;
    return SHOAL_OK;
}

static void fill(struct script *s, struct channel_call *call, uint64_t n, struct shard_record *out)
{
    struct vectors *vectors = arena_array(&call->arena, 1, sizeof(*vectors));
    float *row = arena_array(&call->arena, DIM, sizeof(*row));
    char *text = arena_alloc(&call->arena, 32);
    const int len = snprintf(text, 32, "{\"n\":%u}", (unsigned)n);
    row[0] = (float)n;
    vectors->of[0] = row;
    *out = (struct shard_record){ .id = point_id_num(n),
                                  .version = n,
                                  .found = n >= 1 && n <= POINTS && is_mine(s, n),
                                  .payload = slice_make(text, (size_t)len),
                                  .vectors = vectors };
}

static enum shoal_err run_records(struct script *s, struct channel_call *call)
{
    const struct shard_request *q = &call->request;
    struct shard_record *records = arena_array(&call->arena, POINTS, sizeof(*records));
    size_t n = 0;
    for (size_t i = 0; q->kind == SHARD_FETCH && i < q->fetch.len; i++) {
        fill(s, call, q->fetch.ids[i].value.num, &records[n]);
        n += records[n].found;
    }
    for (uint64_t i = 1; q->kind == SHARD_SCROLL && i <= POINTS && n < q->scroll.limit; i++) {
        if (is_mine(s, i)) {
            fill(s, call, i, &records[n++]);
        }
    }
    call->result.records = records;
    call->result.len = n;
    return SHOAL_OK;
}

static enum shoal_err script_run(struct script *s, struct channel_call *call)
{
    if (s->fails || (s->forgets && call->request.kind == SHARD_FETCH)) {
        return err_set(&call->result.why, SHOAL_EUNAVAILABLE, "scripted");
    }
    switch (call->request.kind) {
    case SHARD_SEARCH: return run_search(s, call);
    case SHARD_FETCH:
    case SHARD_SCROLL: return run_records(s, call);
    case SHARD_COUNT: call->result.count = s->count; return SHOAL_OK;
    default: return SHOAL_EUNSUPPORTED;
    }
}

static void script_begin(struct channel *ch, struct channel_call *call)
{
    call->result.rc = script_run((struct script *)ch, call);
    channel__finish(call);
}

static void script_free(struct channel *ch)
{
    mem_free(ch);
}

static const struct channel_ops script_ops = { .begin = script_begin, .free = script_free };

static int setup(void **state)
{
    struct fixture *f = mem_calloc(1, sizeof(*f));
    struct collection_shard shards[SHARDS];
    assert_non_null(f);
    for (size_t i = 0; i < SHARDS; i++) {
        f->scripts[i] = mem_calloc(1, sizeof(*f->scripts[i]));
        f->scripts[i]->base.ops = &script_ops;
        f->scripts[i]->number = i;
        shards[i] = (struct collection_shard){ .id = 100 + i, .channel = &f->scripts[i]->base };
    }
    const struct schema schema = schema_single(DIM, DISTANCE_DOT);
    const struct collection_config config = {
        .name = SLICE_LIT("c"), .schema = &schema, .shards_len = SHARDS, .shards = shards
    };
    assert_int_equal(collection_new(&config, &f->collection), SHOAL_OK);
    for (size_t i = 0; i < SHARDS; i++) {
        f->scripts[i]->collection = f->collection;
    }
    arena_init(&f->arena, 16u << 20);
    f->ctx = (struct query_context){ .clock = clock_real(),
                                     .deadline_ns = clock_mono_ns(clock_real()) + 60000000000u,
                                     .arena = &f->arena };
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    collection_unref(f->collection);
    arena_release(&f->arena);
    mem_free(f);
    test_filters_free();
    return mem_live() == 0 ? 0 : -1;
}

/* --- plans ------------------------------------------------------------------------------------ */

static const float up[DIM] = { 1, 0 };
static const float down[DIM] = { -1, 0 };
static const struct query_input to_up = { .vector = up };
static const struct query_input to_down = { .vector = down };

static struct query_node nearest(const struct query_input *to, uint32_t limit)
{
    return (
        struct query_node){ .kind = QUERY_NEAREST, .inputs = to, .inputs_len = 1, .limit = limit };
}

static struct query_answer run(struct fixture *f, const struct query_plan *plan)
{
    struct query_answer a;
    if (query_run(f->collection, &f->ctx, plan, &a, &f->why) != SHOAL_OK) {
        fail_msg("%s", f->why.text);
    }
    return a;
}

static void assert_ids(const struct query_answer *a, const uint64_t *ids, size_t len)
{
    assert_int_equal(a->len, len);
    for (size_t i = 0; i < len; i++) {
        assert_int_equal(a->hits[i].id.value.num, ids[i]);
        assert_int_equal(a->hits[i].version, ids[i]);
    }
}

static size_t searches(const struct fixture *f)
{
    size_t n = 0;
    for (size_t i = 0; i < SHARDS; i++) {
        n += f->scripts[i]->asked_len;
    }
    return n;
}

/* --- leaves ----------------------------------------------------------------------------------- */

static void test_no_query_is_points_by_id(void **state)
{
    struct fixture *f = *state;
    struct query_plan plan = { .root = { .kind = QUERY_BY_ID, .limit = 3 }, .offset = 2 };
    plan.what.with_payload = true;
    const struct query_answer a = run(f, &plan);
    assert_ids(&a, (const uint64_t[]){ 3, 4, 5 }, 3);
    assert_true(a.hits[0].score == 1 && slice_is(a.hits[0].payload, "{\"n\":3}"));
    assert_int_equal(a.coverage.answered, SHARDS);
    assert_int_equal(searches(f), 0);
}

static void test_any_limit_means_all_of_few_points(void **state)
{
    struct fixture *f = *state;
    const struct query_plan plan = { .root = nearest(&to_up, UINT32_MAX), .offset = 2 };
    const struct query_answer a = run(f, &plan);
    assert_int_equal(a.len, POINTS - 2);
    assert_int_equal(f->scripts[0]->asked[0].k, SEARCH_K_MAX);
}

static void test_a_point_is_asked_with_and_left_out(void **state)
{
    struct fixture *f = *state;
    const struct query_input of_39 = { .kind = QUERY_INPUT_POINT, .id = point_id_num(39) };
    const struct query_plan plan = { .root = nearest(&of_39, 3) };
    const struct query_answer a = run(f, &plan);
    assert_ids(&a, (const uint64_t[]){ 40, 38, 37 }, 3);
    assert_true(a.hits[0].score == 39 * 40);
    assert_int_equal(f->scripts[0]->asked[0].k, 4);
}

static void test_a_point_of_another_collection_is_no_stranger_to_the_answer(void **state)
{
    struct fixture *f = *state;
    const struct query_input of_39 = { .kind = QUERY_INPUT_POINT, .id = point_id_num(39) };
    struct collection other = *f->collection;
    char name[] = "other";
    other.name = name;
    struct query_plan plan = { .root = nearest(&of_39, 2) };
    plan.root.lookup.collection = &other;
    const struct query_answer a = run(f, &plan);
    assert_ids(&a, (const uint64_t[]){ 40, 39 }, 2);
}

static void test_a_point_that_is_not_there_is_told(void **state)
{
    struct fixture *f = *state;
    const struct query_input nobody = { .kind = QUERY_INPUT_POINT, .id = point_id_num(99) };
    const struct query_plan plan = { .root = nearest(&nobody, 3) };
    struct query_answer a;
    assert_int_equal(query_run(f->collection, &f->ctx, &plan, &a, &f->why), SHOAL_ENOTFOUND);
    assert_string_equal(f->why.text, "No point with id 99 found");
}

static void test_average_of_examples_is_one_vector(void **state)
{
    struct fixture *f = *state;
    const float inputs[][DIM] = { { 1, 0 }, { 3, 0 }, { 10, 2 } };
    const struct query_input in[] = { { .vector = inputs[0] },
                                      { .vector = inputs[1] },
                                      { .vector = inputs[2] } };
    struct query_plan plan = { .root = nearest(in, 1) };
    plan.root.kind = QUERY_RECOMMEND_AVERAGE;
    plan.root.inputs_len = 3;
    plan.root.positives_len = 2;
    (void)run(f, &plan); /* 2 + 2 - 10, 0 + 0 - 2 */
    assert_true(f->scripts[0]->asked[0].vector[0] == -6 && f->scripts[0]->asked[0].vector[1] == -2);
    plan.root.inputs_len = 2;
    (void)run(f, &plan);
    assert_true(f->scripts[0]->asked[1].vector[0] == 2 && f->scripts[0]->asked[1].vector[1] == 0);
}

static void test_feedback_is_a_weighted_sum(void **state)
{
    struct fixture *f = *state;
    const struct query_input in[] = { to_up, to_up, to_down, to_up };
    const float relevance[] = { 0.9f, 0.4f, 0.9f };
    struct query_plan plan = { .root = nearest(in, 1) };
    plan.root.kind = QUERY_FEEDBACK;
    plan.root.inputs_len = 4;
    plan.root.feedback = relevance;
    plan.root.a = 2;
    plan.root.b = 2;
    plan.root.c = 4; /* a pair of 0.9 and 0.4: 0.5^2 * 4 = 1 */
    (void)run(f, &plan);
    const struct scorer *s = &f->scripts[0]->scorer;
    assert_int_equal(s->kind, SCORER_SUM);
    assert_int_equal(s->examples_len, 4);
    const float expected[] = { 2, 1, -2, 1 };
    for (size_t i = 0; i < LEN(expected); i++) {
        assert_true(fabsf(s->weights[i] - expected[i]) < 1e-5f);
    }
}

static void test_discovery_keeps_its_pairs(void **state)
{
    struct fixture *f = *state;
    const struct query_input in[] = { to_up, to_up, to_down };
    struct query_plan plan = { .root = nearest(in, 2) };
    plan.root.kind = QUERY_DISCOVER;
    plan.root.inputs_len = 3;
    const struct query_answer a = run(f, &plan);
    assert_ids(&a, (const uint64_t[]){ 40, 39 }, 2);
    const struct scorer *s = &f->scripts[1]->scorer;
    assert_int_equal(s->kind, SCORER_DISCOVER);
    const float *examples = f->scripts[1]->examples;
    assert_true(examples[0] == 1 && examples[DIM] == 1 && examples[2 * DIM] == -1);
}

static void test_a_sample_scores_one(void **state)
{
    struct fixture *f = *state;
    const struct query_plan plan = { .root = { .kind = QUERY_SAMPLE, .limit = 5 } };
    const struct query_answer a = run(f, &plan);
    assert_int_equal(a.len, 5);
    assert_true(a.hits[0].score == 1 && a.hits[4].score == 1);
    assert_int_equal(f->scripts[0]->scorer.kind, SCORER_RANDOM);
}

/* 40 points: with an offset that counted, there would be 30 left. */
static void test_no_offset_shortens_a_sample(void **state)
{
    struct fixture *f = *state;
    const struct query_plan plan = { .root = { .kind = QUERY_SAMPLE, .limit = 40 }, .offset = 10 };
    assert_int_equal(run(f, &plan).len, 40);
}

/* --- prefetches ------------------------------------------------------------------------------- */

static void test_fusion_orders_what_prefetches_found(void **state)
{
    struct fixture *f = *state;
    const struct query_node prefetch[] = { nearest(&to_up, 3), nearest(&to_down, 2) };
    struct query_plan plan = { .root = { .kind = QUERY_RRF,
                                         .rrf_k = 2,
                                         .limit = 4,
                                         .prefetch = prefetch,
                                         .prefetch_len = 2 } };
    plan.what.with_payload = true;
    const struct query_answer a = run(f, &plan);
    assert_ids(&a, (const uint64_t[]){ 1, 40, 2, 39 }, 4);
    assert_true(a.hits[0].score == 0.5f && slice_is(a.hits[1].payload, "{\"n\":40}"));
    plan.offset = 3;
    const struct query_answer rest = run(f, &plan);
    assert_ids(&rest, (const uint64_t[]){ 39, 38 }, 2);
    plan.root.has_threshold = true;
    plan.root.threshold = 1.0f / 3;
    plan.offset = 0;
    const struct query_answer good = run(f, &plan);
    assert_ids(&good, (const uint64_t[]){ 1, 40, 2, 39 }, 4); /* what equals it stays */
}

static void test_prefetches_are_scored_anew(void **state)
{
    struct fixture *f = *state;
    const struct query_node prefetch[] = { nearest(&to_down, 3), nearest(&to_down, 5) };
    struct query_plan plan = { .root = nearest(&to_up, 2) };
    plan.root.prefetch = prefetch;
    plan.root.prefetch_len = 2;
    const struct query_answer a = run(f, &plan);
    assert_ids(&a, (const uint64_t[]){ 5, 4 }, 2);
    for (size_t s = 0; s < SHARDS; s++) { /* each is asked for its own points alone */
        const struct script *script = f->scripts[s];
        const struct shard_query *q = &script->asked[script->asked_len - 1];
        for (size_t i = 0; q->ids != NULL && i < q->ids_len; i++) {
            assert_true(is_mine(script, q->ids[i].value.num));
        }
    }
}

static void test_prefetches_nest(void **state)
{
    struct fixture *f = *state;
    const struct query_node innermost[] = { nearest(&to_up, 10) }; /* 40..31 */
    struct query_node inner[] = { nearest(&to_down, 4) };          /* 31..34 */
    inner[0].prefetch = innermost;
    inner[0].prefetch_len = 1;
    struct query_plan plan = { .root = nearest(&to_up, 3) };
    plan.root.prefetch = inner;
    plan.root.prefetch_len = 1;
    const struct query_answer a = run(f, &plan);
    assert_ids(&a, (const uint64_t[]){ 34, 33, 32 }, 3);
}

static void test_filters_hold_for_all_below(void **state)
{
    struct fixture *f = *state;
    struct query_node prefetch[] = { nearest(&to_up, 3) };
    struct query_plan plan = { .root = nearest(&to_up, 3) };
    plan.root.prefetch = prefetch;
    plan.root.prefetch_len = 1;
    plan.root.filter = test_filter("{\"must\":{\"has_id\":[1]}}");
    (void)run(f, &plan);
    assert_ptr_equal(f->scripts[0]->asked[0].filter, plan.root.filter);
    prefetch[0].filter = test_filter("{\"should\":{\"has_id\":[2]}}");
    for (size_t i = 0; i < SHARDS; i++) {
        f->scripts[i]->asked_len = 0;
    }
    (void)run(f, &plan);
    struct slice both;
    assert_int_equal(filter_print(f->scripts[0]->asked[0].filter, &f->arena, &both, NULL),
                     SHOAL_OK);
    assert_true(slice_is(both, "{\"must\":[{\"should\":{\"has_id\":[2]}},{\"has_id\":[1]}]}"));
}

static void test_a_point_in_a_prefetch_is_left_out_of_all(void **state)
{
    struct fixture *f = *state;
    const struct query_input of_40 = { .kind = QUERY_INPUT_POINT, .id = point_id_num(40) };
    const struct query_node prefetch[] = { nearest(&of_40, 2), nearest(&to_up, 2) };
    struct query_plan plan = {
        .root = { .kind = QUERY_DBSF, .limit = 9, .prefetch = prefetch, .prefetch_len = 2 }
    };
    const struct query_answer a = run(f, &plan);
    assert_ids(&a, (const uint64_t[]){ 39, 38 }, 2);
    (void)plan;
}

static void test_mmr_chooses_among_candidates(void **state)
{
    struct fixture *f = *state;
    struct query_plan plan = { .root = nearest(&to_up, 2) };
    plan.root.mmr.asked = true;
    plan.root.mmr.candidates = 6;
    plan.root.mmr.diversity = 1;
    const struct query_answer a = run(f, &plan);
    assert_ids(&a, (const uint64_t[]){ 40, 35 }, 2); /* least like 40 of 40..35 */
    assert_true(a.hits[1].score == 35);              /* its own score */
    plan.root.mmr.candidates = 0;
    const struct query_answer none = run(f, &plan);
    assert_int_equal(none.len, 0);
}

static void test_nothing_found_is_scored_no_further(void **state)
{
    struct fixture *f = *state;
    struct query_node prefetch[] = { nearest(&to_up, 3) };
    struct query_plan plan = { .root = nearest(&to_up, 3) };
    prefetch[0].mmr.asked = true; /* of no candidates */
    plan.root.prefetch = prefetch;
    plan.root.prefetch_len = 1;
    const struct query_answer a = run(f, &plan);
    assert_int_equal(a.len, 0);
    assert_int_equal(searches(f), 0);
}

static void test_a_lost_shard_shows_in_the_coverage(void **state)
{
    struct fixture *f = *state;
    struct missing_shards missing = { 0 };
    f->ctx.partial = &missing;
    const struct query_node prefetch[] = { nearest(&to_up, 30), nearest(&to_down, 30) };
    struct query_plan plan = { .root = { .kind = QUERY_RRF,
                                         .rrf_k = 2,
                                         .limit = 30,
                                         .prefetch = prefetch,
                                         .prefetch_len = 2 } };
    f->scripts[1]->fails = true;
    const struct query_answer a = run(f, &plan);
    assert_int_equal(a.coverage.asked, SHARDS);
    assert_int_equal(a.coverage.answered, SHARDS - 1);
    f->ctx.partial = NULL;
    struct query_answer none;
    assert_int_equal(query_run(f->collection, &f->ctx, &plan, &none, &f->why), SHOAL_EUNAVAILABLE);
}

/* Candidates whose vectors did not come are no candidates any more, and that is told. */
static void test_a_shard_lost_after_the_search_shows_too(void **state)
{
    struct fixture *f = *state;
    struct missing_shards missing = { 0 };
    f->ctx.partial = &missing;
    struct query_plan plan = { .root = nearest(&to_up, 12) };
    struct query_answer none;
    plan.root.mmr.asked = true;
    plan.root.mmr.candidates = 12;
    f->scripts[1]->forgets = true;
    const struct query_answer a = run(f, &plan);
    assert_in_range(a.len, 1, 11);
    assert_int_equal(a.coverage.asked, SHARDS);
    assert_int_equal(a.coverage.answered, SHARDS - 1);
    f->ctx.partial = NULL;
    assert_int_equal(query_run(f->collection, &f->ctx, &plan, &none, &f->why), SHOAL_EUNAVAILABLE);
    f->ctx.partial = &missing;
    f->scripts[0]->forgets = f->scripts[2]->forgets = true;
    assert_int_equal(query_run(f->collection, &f->ctx, &plan, &none, &f->why), SHOAL_EUNAVAILABLE);
}

/* --- refusals --------------------------------------------------------------------------------- */

static void assert_refused(struct fixture *f, const struct query_plan *plan, enum shoal_err code)
{
    struct query_answer a;
    assert_int_equal(query_run(f->collection, &f->ctx, plan, &a, &f->why), code);
    assert_int_equal(searches(f), 0);
}

static void test_bad_plans_reach_no_shard(void **state)
{
    struct fixture *f = *state;
    const struct query_node none[] = { nearest(&to_up, 0) };
    struct query_plan plan = { .root = { .kind = QUERY_RRF, .rrf_k = 2, .limit = 3 } };
    assert_refused(f, &plan, SHOAL_EINVAL);
    plan.root.prefetch = none;
    plan.root.prefetch_len = 1;
    assert_refused(f, &plan, SHOAL_EVALIDATION);
    plan.root.kind = QUERY_BY_ID;
    assert_refused(f, &plan, SHOAL_EINVAL);
    f->scripts[1]->count = SEARCH_K_MAX + 1;
    plan = (struct query_plan){ .root = nearest(&to_up, SEARCH_K_MAX), .offset = 1 };
    assert_refused(f, &plan, SHOAL_EVALIDATION);
    plan.root.limit = UINT32_MAX;
    plan.offset = UINT32_MAX;
    assert_refused(f, &plan, SHOAL_EVALIDATION);
}

static void test_depth_and_size_are_bounded(void **state)
{
    struct fixture *f = *state;
    static struct query_node chain[QUERY_DEPTH_MAX + 2];
    static struct query_node many[QUERY_NODES_MAX];
    for (size_t i = 0; i < LEN(chain); i++) {
        chain[i] = nearest(&to_up, 2);
        chain[i].prefetch = &chain[i + 1];
        chain[i].prefetch_len = i + 1 < LEN(chain);
    }
    struct query_plan plan = { .root = chain[0] };
    assert_refused(f, &plan, SHOAL_EINVAL);
    assert_string_equal(f->why.text, "prefetches depth 65 exceeds max depth 64");
    for (size_t i = 0; i < LEN(many); i++) {
        many[i] = nearest(&to_up, 2);
    }
    plan.root = nearest(&to_up, 2);
    plan.root.prefetch = many;
    plan.root.prefetch_len = LEN(many);
    assert_refused(f, &plan, SHOAL_ETOOBIG);
    plan.root = chain[1];
    (void)run(f, &plan);
}

static void test_a_small_arena_is_told_wherever_it_ends(void **state)
{
    struct fixture *f = *state;
    const struct query_input of_39 = { .kind = QUERY_INPUT_POINT, .id = point_id_num(39) };
    struct query_node prefetch[] = { nearest(&of_39, 5), nearest(&to_down, 5) };
    struct query_plan plan = { .root = nearest(&to_up, 3) };
    enum shoal_err rc = SHOAL_ENOMEM;
    prefetch[0].filter = test_filter("{}");
    plan.root.filter = test_filter("{}");
    plan.root.prefetch = prefetch;
    plan.root.prefetch_len = 2;
    plan.root.mmr.asked = true;
    plan.root.mmr.candidates = 4;
    plan.what.with_payload = true;
    for (size_t max = 64; rc == SHOAL_ENOMEM; max += 64) {
        struct query_answer a;
        struct arena small;
        struct query_context ctx = f->ctx;
        assert_true(max < 1u << 20);
        arena_init(&small, max);
        ctx.arena = &small;
        for (size_t i = 0; i < SHARDS; i++) {
            f->scripts[i]->asked_len = 0;
        }
        rc = query_run(f->collection, &ctx, &plan, &a, &f->why);
        arena_release(&small);
    }
    assert_int_equal(rc, SHOAL_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_no_query_is_points_by_id),
        TEST(test_any_limit_means_all_of_few_points),
        TEST(test_a_point_is_asked_with_and_left_out),
        TEST(test_a_point_of_another_collection_is_no_stranger_to_the_answer),
        TEST(test_a_point_that_is_not_there_is_told),
        TEST(test_average_of_examples_is_one_vector),
        TEST(test_feedback_is_a_weighted_sum),
        TEST(test_discovery_keeps_its_pairs),
        TEST(test_a_sample_scores_one),
        TEST(test_no_offset_shortens_a_sample),
        TEST(test_fusion_orders_what_prefetches_found),
        TEST(test_prefetches_are_scored_anew),
        TEST(test_prefetches_nest),
        TEST(test_filters_hold_for_all_below),
        TEST(test_a_point_in_a_prefetch_is_left_out_of_all),
        TEST(test_mmr_chooses_among_candidates),
        TEST(test_nothing_found_is_scored_no_further),
        TEST(test_a_lost_shard_shows_in_the_coverage),
        TEST(test_a_shard_lost_after_the_search_shows_too),
        TEST(test_bad_plans_reach_no_shard),
        TEST(test_depth_and_size_are_bounded),
        TEST(test_a_small_arena_is_told_wherever_it_ends),
    };
    return cmocka_run_group_tests_name("query/plan", tests, NULL, NULL);
}
