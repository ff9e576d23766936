/* The coordinator over scripted channels: each stands for a shard that answers, fails or refuses as
 * the test says, so that every partial outcome can be shown. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/mem.h"
#include "query/channel_ops.h"
#include "query/query.h"
#include "shard/filter/filter.h"
#include "tests/support/clock_manual.h"

#include <stdio.h>
#include <string.h>

#define SHARDS 3
#define DIM 2
#define ROOM 8

/* One scripted shard. */
struct script {
    struct channel base;
    enum shoal_err rc;       /* of every call */
    enum shoal_err fetch_rc; /* of FETCH */
    struct shard_hit hits[ROOM];
    size_t hits_len;
    uint64_t gone; /* id that FETCH no longer finds; 0: none */
    bool learns;   /* Once FETCH has missed that id, searches no longer find it either. */
    struct op last_op;
    enum shard_request_kind maintained;
    unsigned calls;
    bool silent;
    bool late; /* each call lasts until its deadline */
};

/* Every test is run without and with threads that help its own. */
static bool helped;

struct fixture {
    struct pool *helpers;
    struct script *scripts[SHARDS];
    struct collection *collection;
    struct arena arena;
    struct query_context ctx;
    struct errbuf why;
};

static void forget_hit(struct script *s)
{
    size_t kept = 0;
    for (size_t i = 0; i < s->hits_len; i++) {
        s->hits[kept] = s->hits[i];
        kept += !s->learns || s->hits[i].id.value.num != s->gone;
    }
    s->hits_len = kept;
}

static enum shoal_err script_fetch(struct script *s, struct channel_call *call)
{
    size_t len = call->request.fetch.len;
    size_t found = 0;
    struct shard_record *records = arena_array(&call->arena, len, sizeof(*records));
    assert_non_null(records);
    for (size_t i = 0; i < len; i++) {
        const struct point_id *id = &call->request.fetch.ids[i];
        if (id->value.num == s->gone) {
            forget_hit(s);
            continue;
        }
        char *text = arena_alloc(&call->arena, 32);
        int n = snprintf(text, 32, "{\"n\":%u}", (unsigned)id->value.num);
        records[found++] = (struct shard_record){ .id = *id,
                                                  .found = true,
                                                  .payload = slice_make(text, (size_t)n) };
    }
    call->result.records = records;
    call->result.len = found;
    return s->fetch_rc;
}

static void wait_until(uint64_t deadline_ns)
{
    struct mutex mutex;
    struct cond never;
    mutex_init(&mutex);
    cond_init(&never);
    mutex_lock(&mutex);
    while (cond_wait_until(&never, &mutex, deadline_ns)) {
    }
    mutex_unlock(&mutex);
    cond_release(&never);
    mutex_release(&mutex);
}

static enum shoal_err script_run(struct script *s, struct channel_call *call)
{
    struct shard_answer *r = &call->result;
    s->calls++;
    if (s->late || clock_mono_ns(clock_real()) >= call->request.deadline_ns) {
        wait_until(call->request.deadline_ns);
        return err_set(&r->why, SHOAL_ETIMEOUT, "late");
    }
    if (s->rc != SHOAL_OK) {
        return err_set(&r->why, s->rc, "scripted");
    }
    switch (call->request.kind) {
    case SHARD_SEARCH:
        r->hits = s->hits;
        r->len = s->hits_len < call->request.search.k ? s->hits_len : call->request.search.k;
        return SHOAL_OK;
    case SHARD_FETCH: {
        enum shoal_err rc = script_fetch(s, call);
        r->len = rc == SHOAL_OK ? r->len : 0;
        return rc;
    }
    case SHARD_COUNT: r->count = s->hits_len; return SHOAL_OK;
    case SHARD_WRITE:
        assert_int_equal(op_decode(call->request.write.op, &call->arena, &s->last_op, &r->why),
                         SHOAL_OK);
        r->written = (struct shard_written){ .index = 5 + s->calls,
                                             .changed = s->last_op.points_len,
                                             .visible = true };
        return SHOAL_OK;
    case SHARD_INFO: r->info.points = s->hits_len; return SHOAL_OK;
    case SHARD_OPTIMIZE:
    case SHARD_VERIFY: s->maintained = call->request.kind; return SHOAL_OK;
    case SHARD_SEGMENTS:
    case SHARD_SCROLL:
    case SHARD_ORDER:
    case SHARD_FACET:
    case SHARD_TERMS:
    case SHARD_WORDS: break;
    }
    return SHOAL_EUNSUPPORTED;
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

static bool script_is_silent(const struct channel *ch)
{
    return ((const struct script *)ch)->silent;
}

static const struct channel_ops script_ops = { .begin = script_begin,
                                               .free = script_free,
                                               .is_silent = script_is_silent };

static int setup(void **state)
{
    struct fixture *f = mem_calloc(1, sizeof(*f));
    struct collection_shard shards[SHARDS];
    if (f == NULL) {
        return -1;
    }
    for (size_t i = 0; i < SHARDS; i++) {
        f->scripts[i] = mem_calloc(1, sizeof(*f->scripts[i]));
        f->scripts[i]->base.ops = &script_ops;
        shards[i] = (struct collection_shard){ .id = 100 + i, .channel = &f->scripts[i]->base };
    }
    const struct schema schema = schema_single(DIM, DISTANCE_DOT);
    const struct pool_config pool = { .name = "help", .threads_len = 2, .queue_len_max = 64 };
    if (helped && pool_new(&pool, &f->helpers, NULL) != SHOAL_OK) {
        return -1;
    }
    const struct collection_config config = { .name = SLICE_LIT("c"),
                                              .schema = &schema,
                                              .shards_len = SHARDS,
                                              .shards = shards,
                                              .helpers = f->helpers };
    if (collection_new(&config, &f->collection) != SHOAL_OK) {
        return -1;
    }
    arena_init(&f->arena, 1u << 20);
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
    pool_free(f->helpers);
    arena_release(&f->arena);
    mem_free(f);
    return mem_live() == 0 ? 0 : -1;
}

/* Gives each shard hits with the ids that really belong to it, so that fetches find them. */
static void deal_hits(struct fixture *f, uint64_t ids)
{
    for (uint64_t id = 1; id <= ids; id++) {
        struct point_id pid = point_id_num(id);
        struct script *s =
            f->scripts[collection_shard_of(f->collection, &f->collection->groups[0], &pid)];
        if (s->hits_len < ROOM) {
            s->hits[s->hits_len++] =
                (struct shard_hit){ .id = pid, .version = id, .score = 100.0f - (float)id };
        }
    }
}

static const float unit[DIM] = { 1, 0 };

static struct query_search search(void)
{
    return (struct query_search){ .vector = unit, .k = 5, .what = { .with_payload = true } };
}

static void test_search_merges_and_fetches_the_winners(void **state)
{
    struct fixture *f = *state;
    deal_hits(f, 12);
    struct query_search q = search();
    q.offset = 1;
    struct query_answer a;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_OK);
    assert_int_equal(a.len, 5);
    assert_int_equal(a.coverage.asked, SHARDS);
    assert_int_equal(a.coverage.answered, SHARDS);
    for (size_t i = 0; i < a.len; i++) {
        char want[32];
        snprintf(want, sizeof(want), "{\"n\":%zu}", i + 2);
        assert_int_equal(a.hits[i].id.value.num, i + 2);
        assert_true(slice_is(a.hits[i].payload, want));
    }
}

static void test_a_failing_shard_is_left_out_and_counted(void **state)
{
    struct fixture *f = *state;
    struct missing_shards missing = { 0 };
    f->ctx.partial = &missing;
    deal_hits(f, 12);
    f->scripts[1]->rc = SHOAL_EUNAVAILABLE;
    struct query_search q = search();
    struct query_answer a;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_OK);
    assert_int_equal(a.coverage.asked, SHARDS);
    assert_int_equal(a.coverage.answered, SHARDS - 1);
    for (size_t i = 0; i < a.len; i++) {
        assert_int_not_equal(
            collection_shard_of(f->collection, &f->collection->groups[0], &a.hits[i].id), 1);
    }
    f->ctx.partial = NULL;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(f->why.text, "2 of 3 shards answered: shard 1 of `"));
    assert_true(query_lacks_shard(SHOAL_EUNAVAILABLE, &f->why));
}

/* There is time left to fetch the records of the others. */
static void test_a_late_shard_is_left_out(void **state)
{
    struct fixture *f = *state;
    struct missing_shards missing = { 0 };
    f->ctx.partial = &missing;
    deal_hits(f, 12);
    f->scripts[SHARDS - 1]->late = true; /* the last: they are asked one after the other here */
    f->ctx.deadline_ns = clock_mono_ns(clock_real()) + 1000000000u;
    struct query_search q = search();
    struct query_answer a;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_OK);
    assert_int_equal(a.coverage.answered, SHARDS - 1);
    assert_true(a.len > 0 && a.hits[0].payload.len > 0);
}

static void test_no_failure_of_a_shard_gives_a_partial_answer_unasked(void **state)
{
    static const enum shoal_err failures[] = { SHOAL_EBUSY, SHOAL_ENOMEM, SHOAL_ENOTLEADER,
                                               SHOAL_ECORRUPT, SHOAL_ETIMEOUT };
    struct fixture *f = *state;
    struct query_search q = search();
    struct query_answer a;
    q.k = 12; /* Every shard has a winner to fetch. */
    deal_hits(f, 12);
    for (size_t i = 0; i < 2 * sizeof(failures) / sizeof(failures[0]); i++) {
        const enum shoal_err rc = failures[i / 2];
        f->scripts[1]->rc = i % 2 == 0 ? rc : SHOAL_OK;
        f->scripts[1]->fetch_rc = rc;
        assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why),
                         rc == SHOAL_ETIMEOUT ? rc : SHOAL_EUNAVAILABLE);
        assert_non_null(strstr(f->why.text, "shard 1 of `"));
    }
}

static void test_no_shard_at_all_is_an_error(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < SHARDS; i++) {
        f->scripts[i]->rc = SHOAL_ETIMEOUT;
    }
    struct query_search q = search();
    struct query_answer a;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_ETIMEOUT);
}

static void test_a_refusal_by_one_shard_fails_the_request(void **state)
{
    struct fixture *f = *state;
    deal_hits(f, 12);
    f->scripts[2]->rc = SHOAL_EPARSE;
    struct query_search q = search();
    struct query_answer a;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_EPARSE);
}

static void test_a_winner_deleted_meanwhile_is_dropped(void **state)
{
    struct fixture *f = *state;
    deal_hits(f, 12);
    for (size_t i = 0; i < SHARDS; i++) {
        f->scripts[i]->gone = 3;
    }
    struct query_search q = search();
    struct query_answer a;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_OK);
    assert_int_equal(a.len, 4);
    for (size_t i = 0; i < a.len; i++) {
        assert_int_not_equal(a.hits[i].id.value.num, 3);
    }
}

static void test_a_query_that_loses_a_winner_is_run_again(void **state)
{
    struct fixture *f = *state;
    deal_hits(f, 12);
    for (size_t i = 0; i < SHARDS; i++) {
        f->scripts[i]->gone = 3;
        f->scripts[i]->learns = true;
    }
    struct query_search q = search();
    struct query_answer a;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_OK);
    assert_int_equal(a.len, 5);
    assert_int_equal(a.hits[4].id.value.num, 6);
}

static void test_a_guarded_filter_goes_only_to_the_shard_of_its_guard(void **state)
{
    struct fixture *f = *state;
    struct query_written w;
    struct op op = { .kind = OP_DELETE };
    const struct shard_guard guard = { .id = point_id_num(1) };
    const size_t own = collection_shard_of(f->collection, &f->collection->groups[0], &guard.id);
    assert_int_equal(filter_has_id(&guard.id, 1, &f->arena, &op.filter), SHOAL_OK);
    assert_int_equal(query_write_guarded(f->collection, &f->ctx, &op, &guard, 1, &w, &f->why),
                     SHOAL_OK);
    for (size_t i = 0; i < SHARDS; i++) {
        assert_int_equal(f->scripts[i]->calls, i == own);
    }
}

static void test_a_shard_that_loses_its_records_lowers_the_coverage(void **state)
{
    struct fixture *f = *state;
    struct missing_shards missing = { 0 };
    f->ctx.partial = &missing;
    deal_hits(f, 12);
    struct point_id first = point_id_num(1);
    size_t lost = collection_shard_of(f->collection, &f->collection->groups[0], &first);
    f->scripts[lost]->fetch_rc = SHOAL_EUNAVAILABLE;
    struct query_search q = search();
    struct query_answer a;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_OK);
    assert_int_equal(a.coverage.answered, SHARDS - 1);
    for (size_t i = 0; i < a.len; i++) {
        assert_int_not_equal(
            collection_shard_of(f->collection, &f->collection->groups[0], &a.hits[i].id), lost);
    }
}

/* One shard is lost in the search, another when the records are fetched, and the first of them in
 * both steps of another query. */
static void test_shards_lost_in_different_steps_add_up(void **state)
{
    struct fixture *f = *state;
    struct missing_shards missing = { 0 };
    f->ctx.partial = &missing;
    deal_hits(f, 12);
    f->scripts[1]->rc = SHOAL_EUNAVAILABLE;
    f->scripts[2]->fetch_rc = SHOAL_EUNAVAILABLE;
    struct query_search q = search();
    struct query_answer a;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_OK);
    assert_int_equal(a.coverage.asked, SHARDS);
    assert_int_equal(a.coverage.answered, SHARDS - 2);
    assert_int_equal(a.coverage.missing[0], 1);
    assert_int_equal(a.coverage.missing[1], 2);
    assert_int_equal(a.coverage.missing_len, 2);
    struct query_coverage c;
    coverage_begin(&c, f->collection);
    coverage_lose(&c, 1);
    coverage_lose(&c, 1);
    coverage_join(&c, &a.coverage);
    assert_int_equal(c.answered, SHARDS - 2);
}

static void test_bad_requests_reach_no_shard(void **state)
{
    struct fixture *f = *state;
    const float nan_vector[DIM] = { 1, __builtin_nanf("") };
    struct query_search q = search();
    struct query_answer a;
    q.k = 0;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_EVALIDATION);
    q = search();
    q.vector = nan_vector;
    assert_int_equal(query_search(f->collection, &f->ctx, &q, &a, &f->why), SHOAL_EVALIDATION);
    for (size_t i = 0; i < SHARDS; i++) {
        assert_int_equal(f->scripts[i]->calls, 0);
    }
}

static void test_fetch_keeps_the_order_and_drops_repeats(void **state)
{
    struct fixture *f = *state;
    const struct point_id ids[] = { point_id_num(9), point_id_num(2), point_id_num(9),
                                    point_id_num(5), point_id_num(2) };
    const struct shard_fetch what = { .with_payload = true };
    struct query_records r;
    for (size_t i = 0; i < SHARDS; i++) {
        f->scripts[i]->gone = 5;
    }
    assert_int_equal(query_fetch(f->collection, &f->ctx, ids, 5, &what, &r, &f->why), SHOAL_OK);
    assert_int_equal(r.len, 2);
    assert_int_equal(r.records[0].id.value.num, 9);
    assert_int_equal(r.records[1].id.value.num, 2);
}

static void test_a_write_goes_to_the_shards_of_its_points(void **state)
{
    struct fixture *f = *state;
    struct point_id ids[20];
    float rows[20 * DIM];
    struct vectors vectors[20] = { 0 };
    struct slice payloads[20];
    memset(payloads, 0, sizeof(payloads));
    for (unsigned i = 0; i < 20; i++) {
        ids[i] = point_id_num(i);
        rows[i * DIM] = 1;
        rows[i * DIM + 1] = (float)i;
    }
    vectors_rows(vectors, 0, rows, 20, DIM);
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = 20,
                           .points = ids,
                           .of = { { .dim = DIM } },
                           .vectors = vectors,
                           .payloads = payloads };
    struct query_written w;
    assert_int_equal(query_write(f->collection, &f->ctx, &op, SHARD_VISIBLE, &w, &f->why),
                     SHOAL_OK);
    assert_int_equal(w.changed, 20);
    assert_true(w.visible);
    f->scripts[0]->rc = SHOAL_EIO;
    assert_int_equal(query_write(f->collection, &f->ctx, &op, SHARD_VISIBLE, &w, &f->why),
                     SHOAL_EIO);
    assert_non_null(strstr(f->why.text, "repeat the request with the same operation id"));
    f->scripts[0]->rc = SHOAL_ENOTFOUND; /* a repeat would find no more */
    assert_int_equal(query_write(f->collection, &f->ctx, &op, SHARD_VISIBLE, &w, &f->why),
                     SHOAL_ENOTFOUND);
    assert_string_equal(f->why.text, "scripted");
}

static void test_no_part_of_a_write_is_sent_when_a_shard_of_it_is_silent(void **state)
{
    struct fixture *f = *state;
    const struct point_id ids[] = { point_id_num(1), point_id_num(2), point_id_num(3),
                                    point_id_num(4), point_id_num(5), point_id_num(6) };
    struct op op = { .kind = OP_DELETE, .points = ids };
    size_t shard_of[6];
    for (size_t i = 0; i < 6; i++) {
        shard_of[i] = collection_shard_of(f->collection, &f->collection->groups[0], &ids[i]);
        op.points_len += shard_of[i] == shard_of[0] && op.points_len == i;
    }
    const size_t other = (shard_of[0] + 1) % SHARDS;
    struct query_written w;
    f->scripts[other]->silent = true;
    assert_int_equal(query_write(f->collection, &f->ctx, &op, SHARD_VISIBLE, &w, &f->why),
                     SHOAL_OK); /* it has no part in it */
    f->scripts[shard_of[0]]->silent = true;
    assert_int_equal(query_write(f->collection, &f->ctx, &op, SHARD_VISIBLE, &w, &f->why),
                     SHOAL_EUNAVAILABLE);
    op.points_len = 6;
    f->scripts[shard_of[0]]->silent = false;
    f->scripts[other]->silent = true;
    assert_int_equal(query_write(f->collection, &f->ctx, &op, SHARD_VISIBLE, &w, &f->why),
                     SHOAL_EUNAVAILABLE);
    assert_non_null(strstr(f->why.text, "nothing is written"));
    assert_int_equal(f->scripts[shard_of[0]]->calls, 1);
    assert_int_equal(f->scripts[other]->calls, 0);
}

static struct collection *renew_unchanged(void *collection, const char *name, uint64_t deadline_ns)
{
    (void)name;
    (void)deadline_ns;
    collection_ref(collection);
    return collection;
}

static bool catch_up_after_three_calls(void *script, uint64_t until_ns)
{
    struct script *s = script;
    (void)until_ns;
    s->rc = s->calls < 3 ? SHOAL_ESCHEMA : SHOAL_OK;
    return false;
}

static void test_a_write_pauses_while_a_shard_has_an_older_schema(void **state)
{
    struct fixture *f = *state;
    struct clock_manual clock;
    struct query_written w;
    const struct point_id id = point_id_num(1);
    const struct op op = { .kind = OP_DELETE, .points_len = 1, .points = &id };
    struct script *s =
        f->scripts[collection_shard_of(f->collection, &f->collection->groups[0], &id)];
    clock_manual_init(&clock, clock_mono_ns(clock_real()));
    f->ctx.clock = &clock.clock;
    s->rc = SHOAL_ESCHEMA;
    /* A collection that cannot be renewed is itself the outdated one. */
    assert_int_equal(query_write_guarded(f->collection, &f->ctx, &op, NULL, 0, &w, &f->why),
                     SHOAL_ESCHEMA);
    f->collection->source = (struct collection_source){ .renew = renew_unchanged,
                                                        .arg = f->collection };
    assert_int_equal(query_write_guarded(f->collection, &f->ctx, &op, NULL, 0, &w, &f->why),
                     SHOAL_EUNAVAILABLE);
    assert_in_range(s->calls, 10, 50);
    s->calls = 0;
    clock.meanwhile = catch_up_after_three_calls;
    clock.arg = s;
    assert_int_equal(query_write_guarded(f->collection, &f->ctx, &op, NULL, 0, &w, &f->why),
                     SHOAL_OK);
    assert_int_equal(s->calls, 4);
}

static void test_one_bad_point_refuses_the_whole_batch(void **state)
{
    struct fixture *f = *state;
    const struct point_id ids[] = { point_id_num(1), point_id_num(2) };
    float rows[] = { 1, 2, 3, __builtin_inff() };
    const struct vectors vectors[] = { { .of = { rows } }, { .of = { rows + DIM } } };
    struct slice payloads[2] = { { NULL, 0 }, { NULL, 0 } };
    struct op op = { .kind = OP_UPSERT,
                     .points_len = 2,
                     .points = ids,
                     .of = { { .dim = DIM } },
                     .vectors = vectors,
                     .payloads = payloads };
    struct query_written w;
    assert_int_equal(query_write(f->collection, &f->ctx, &op, SHARD_VISIBLE, &w, &f->why),
                     SHOAL_EVALIDATION);
    assert_non_null(strstr(f->why.text, "point 2"));
    rows[3] = 4;
    payloads[1] = SLICE_LIT("[1]");
    assert_int_equal(query_write(f->collection, &f->ctx, &op, SHARD_VISIBLE, &w, &f->why),
                     SHOAL_EPARSE);
    assert_non_null(strstr(f->why.text, "point 2 (number 2 of the batch): payload: "));
    op.of[0].dim = 1;
    assert_int_equal(query_write(f->collection, &f->ctx, &op, SHARD_VISIBLE, &w, &f->why),
                     SHOAL_EINVAL);
    assert_non_null(strstr(f->why.text, "expected dim: 2, got 1"));
    for (size_t i = 0; i < SHARDS; i++) {
        assert_int_equal(f->scripts[i]->calls, 0);
    }
}

static void test_count_and_info_sum_over_shards(void **state)
{
    struct fixture *f = *state;
    deal_hits(f, 12);
    uint64_t count = 0;
    assert_int_equal(query_count(f->collection, &f->ctx, NULL, &count, &f->why), SHOAL_OK);
    assert_int_equal(count, 12);
    f->scripts[0]->rc = SHOAL_EUNAVAILABLE;
    assert_int_equal(query_count(f->collection, &f->ctx, NULL, &count, &f->why),
                     SHOAL_EUNAVAILABLE);
    struct query_info info;
    assert_int_equal(query_info(f->collection, &f->ctx, &info, &f->why), SHOAL_OK);
    assert_int_equal(info.sum.status, SHARD_RED);
    assert_int_equal(info.coverage.answered, SHARDS - 1);
}

static void test_maintenance_reaches_every_shard_and_names_the_one_that_fails(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(query_maintain(f->collection, &f->ctx, QUERY_OPTIMIZE, &f->why), SHOAL_OK);
    for (size_t i = 0; i < SHARDS; i++) {
        assert_int_equal(f->scripts[i]->maintained, SHARD_OPTIMIZE);
    }
    f->scripts[1]->rc = SHOAL_ECORRUPT;
    assert_int_equal(query_maintain(f->collection, &f->ctx, QUERY_VERIFY, &f->why), SHOAL_ECORRUPT);
    assert_non_null(strstr(f->why.text, "shard 101: scripted"));
    assert_int_equal(f->scripts[SHARDS - 1]->maintained, SHARD_VERIFY);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_search_merges_and_fetches_the_winners),
        CASE(test_a_failing_shard_is_left_out_and_counted),
        CASE(test_a_late_shard_is_left_out),
        CASE(test_no_failure_of_a_shard_gives_a_partial_answer_unasked),
        CASE(test_no_shard_at_all_is_an_error),
        CASE(test_a_refusal_by_one_shard_fails_the_request),
        CASE(test_a_winner_deleted_meanwhile_is_dropped),
        CASE(test_a_query_that_loses_a_winner_is_run_again),
        CASE(test_a_guarded_filter_goes_only_to_the_shard_of_its_guard),
        CASE(test_a_shard_that_loses_its_records_lowers_the_coverage),
        CASE(test_shards_lost_in_different_steps_add_up),
        CASE(test_bad_requests_reach_no_shard),
        CASE(test_fetch_keeps_the_order_and_drops_repeats),
        CASE(test_a_write_goes_to_the_shards_of_its_points),
        CASE(test_no_part_of_a_write_is_sent_when_a_shard_of_it_is_silent),
        CASE(test_a_write_pauses_while_a_shard_has_an_older_schema),
        CASE(test_one_bad_point_refuses_the_whole_batch),
        CASE(test_count_and_info_sum_over_shards),
        CASE(test_maintenance_reaches_every_shard_and_names_the_one_that_fails),
    };
    const int failed = cmocka_run_group_tests_name("query", tests, NULL, NULL);
    helped = true;
    return failed + cmocka_run_group_tests_name("query, helped", tests, NULL, NULL);
}
