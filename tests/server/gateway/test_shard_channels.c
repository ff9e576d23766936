/* The two ways to a shard: what is asked by a call in this process and what is asked by a message
 * come to the same. One engine has both shards of a collection; one channel of each goes through
 * its node's front. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/disk.h"
#include "base/mem.h"
#include "base/rand.h"
#include "query/plan/plan_round.h"
#include "query/query.h"
#include "server/engine.h"
#include "server/front/nng/front_calls.h"
#include "server/front/qdrant/settings.h"
#include "server/service/points/points.h"
#include "tests/support/dir.h"
#include "tests/support/filter.h"
#include "wire/bundle.h"
#include "wire/frame.h"
#include "wire/message.h"

#include <stdio.h>

#define POINTS 40u
#define SHARDS 2u
#define LEN(array) (sizeof(array) / sizeof((array)[0]))

struct fixture {
    char dir[DISK_PATH_MAX / 2];
    struct metrics *metrics;
    struct transport *transport;
    struct peers *peers;
    struct engine *engine;
    struct transport_listener *listener;
    struct transport_peer *peer;
    struct collection *collection; /* as the gateway has it */
    struct channel *local[SHARDS];
    struct channel *remote[SHARDS];
    struct arena arena;
    size_t live;
    atomic_bool takes_bundles;
    atomic_uint bundles, lone_messages;
};

static uint64_t in_ms(uint64_t ms)
{
    return clock_mono_ns(clock_real()) + ms * UINT64_C(1000000);
}

static void must(enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(why, rc));
    }
}

static void on_part(void *arg, struct transport_exchange *x, struct slice message, bool is_last)
{
    struct fixture *f = arg;
    struct frame frame;
    (void)is_last;
    assert_int_equal(frame_decode(message, &frame, NULL), SHOAL_OK);
    node_answer(engine_node(f->engine), x, &frame);
}

static void on_request(void *arg, struct transport_exchange *x, struct slice message)
{
    struct fixture *f = arg;
    struct frame frame;
    assert_int_equal(frame_decode(message, &frame, NULL), SHOAL_OK);
    atomic_fetch_add(frame.kind == WIRE_SHARD_BUNDLE ? &f->bundles : &f->lone_messages, 1);
    if (frame.kind == WIRE_SHARD_BUNDLE && f->takes_bundles) {
        bundle_serve(x, &frame, on_part, f);
        return;
    }
    if (frame.kind == WIRE_CALL) {
        SCOPED(arena_release) struct arena arena = arena_make(1U << 20);
        struct wire_call call;
        assert_int_equal(wire_decode_call(&frame, &arena, &call, NULL), SHOAL_OK);
        front_call_answer(front_calls_find(call.op), engine_node(f->engine), x, &frame,
                          clock_mono_ns(clock_real()) + frame.timeout_ms * UINT64_C(1000000));
        return;
    }
    node_answer(engine_node(f->engine), x, &frame);
}

static void create_collection(struct fixture *f)
{
    static const char body[] = "{\"vectors\":{\"size\":2,\"distance\":\"Dot\"},"
                               "\"sparse_vectors\":{\"words\":{}},\"shard_number\":2}";
    struct gateway *g = engine_gateway(f->engine);
    struct json_doc *doc = NULL;
    struct collection_settings settings;
    struct arena arena;
    struct errbuf why = { 0 };
    must(json_parse(slice_from_str(body), &doc, &why), &why);
    arena_init(&arena, SETTINGS_ARENA_MAX);
    must(rest_settings_read(json_root(doc), &arena, &settings, &why), &why);
    must(gateway_create_collection(g, SLICE_LIT("c"), &settings, in_ms(60000), &why), &why);
    arena_release(&arena);
    json_free(doc);
    must(gateway_collection(g, SLICE_LIT("c"), &f->collection, &why), &why);
}

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    struct errbuf why = { 0 };
    f->live = mem_live();
    assert_int_equal(test_dir_make(f->dir, sizeof(f->dir)), 0);
    must(metrics_new(&f->metrics), &why);
    must(transport_nng_new(1, clock_real(), &f->transport, &why), &why);
    must(peers_new(f->transport, &f->peers), &why);
    const struct engine_config config = {
        .data_dir = f->dir,
        .roles = ENGINE_GATEWAY | ENGINE_NODE | ENGINE_CATALOG,
        .url = "",
        .transport = f->transport,
        .peers = f->peers,
        .metrics = f->metrics,
        .clock = clock_real(),
        .rand = rand_system(),
    };
    must(engine_open(&config, &f->engine, &why), &why);
    must(engine_wait_ready(f->engine, in_ms(60000), &why), &why);
    create_collection(f);
    must(transport_listen(f->transport, "tcp://127.0.0.1:0", on_request, f, &f->listener, &why),
         &why);
    must(transport_dial(f->transport, transport_listener_url(f->listener), &f->peer, &why), &why);
    const struct channel_peer peer = { .peer = f->peer };
    for (size_t s = 0; s < SHARDS; s++) {
        const uint64_t id = f->collection->shards[s].id;
        must(channel_local_new(node_source(engine_node(f->engine)), id, &f->local[s]), NULL);
        must(channel_remote_new(&peer, id, &f->collection->schema, &f->remote[s]), NULL);
    }
    arena_init(&f->arena, 16u << 20);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    arena_release(&f->arena);
    for (size_t s = 0; s < SHARDS; s++) {
        channel_free(f->local[s]);
        channel_free(f->remote[s]);
    }
    transport_peer_free(f->peer);
    transport_listener_free(f->listener);
    collection_unref(f->collection);
    engine_close(f->engine);
    peers_free(f->peers);
    transport_free(f->transport);
    metrics_free(f->metrics);
    test_dir_remove(f->dir);
    test_filters_free();
    const bool leaked = mem_live() != f->live;
    test_free(f);
    return leaked ? -1 : 0;
}

/* A collection of the first shard by a call and the second by a message. */
static struct collection *mixed(struct fixture *f)
{
    struct collection *c = NULL;
    const struct collection_shard shards[SHARDS] = {
        { .id = f->collection->shards[0].id, .channel = f->local[0] },
        { .id = f->collection->shards[1].id, .channel = f->remote[1] },
    };
    const struct collection_config config = { .name = SLICE_LIT("c"),
                                              .schema = &f->collection->schema,
                                              .shards_len = SHARDS,
                                              .shards = shards };
    must(collection_new(&config, &c), NULL);
    f->local[0] = NULL; /* the collection's from now on */
    f->remote[1] = NULL;
    return c;
}

/* --- writes ----------------------------------------------------------------------------------- */

static struct query_written write_op(struct fixture *f, const struct collection *c,
                                     const struct op *op)
{
    const struct query_context ctx = { .clock = clock_real(),
                                       .deadline_ns = in_ms(60000),
                                       .arena = &f->arena };
    struct query_written written;
    struct errbuf why = { 0 };
    must(query_write(c, &ctx, op, SHARD_VISIBLE, &written, &why), &why);
    return written;
}

/* Point n lies at (n, 1), has the indices n % 3 and 10, and a payload of all that can be indexed.
 */
static struct query_written write_points(struct fixture *f, const struct collection *c)
{
    static struct point_id ids[POINTS];
    static struct vectors vectors[POINTS];
    static float dense[POINTS][2];
    static struct {
        uint32_t indices[2];
        float values[2];
    } sparse[POINTS];
    static char texts[POINTS][64];
    static struct slice payloads[POINTS];
    for (uint32_t n = 0; n < POINTS; n++) {
        ids[n] = point_id_num(n);
        dense[n][0] = (float)n;
        dense[n][1] = 1;
        sparse[n].indices[0] = n % 3;
        sparse[n].indices[1] = 10;
        sparse[n].values[0] = 1;
        sparse[n].values[1] = (float)n;
        vectors[n].of[0] = dense[n];
        vectors[n].of[1] = &sparse[n];
        vectors[n].len[1] = 4;
        (void)snprintf(texts[n], sizeof(texts[n]), "{\"n\":%u,\"k\":\"%c\",\"t\":\"fox %u\"}", n,
                       'a' + (int)(n % 3), n % 5);
        payloads[n] = slice_from_str(texts[n]);
    }
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = POINTS,
                           .points = ids,
                           .vectors = vectors,
                           .payloads = payloads,
                           .of = { { .kind = VECTOR_DENSE, .dim = 2 },
                                   { .kind = VECTOR_SPARSE, .dim = 1 } } };
    return write_op(f, c, &op);
}

static void test_a_write_counts_the_points_of_all_shards(void **state)
{
    struct fixture *f = *state;
    struct collection *c = mixed(f);
    struct query_written written = write_points(f, c);
    assert_true(written.visible);
    assert_int_equal(written.changed, POINTS);
    const struct op some = { .kind = OP_DELETE,
                             .filter = test_filter("{\"must\":[{\"key\":\"n\",\"range\":{\"lt\":"
                                                   "9}}]}") };
    written = write_op(f, c, &some);
    assert_int_equal(written.changed, 9);
    collection_unref(c);
}

/* --- reads ------------------------------------------------------------------------------------ */

static void create_index(struct fixture *f, const char *json)
{
    const struct slice payload = slice_from_str(json);
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &payload };
    (void)write_op(f, f->collection, &op);
}

static void ask(struct channel *ch, const struct shard_request *request, struct channel_call *call)
{
    struct shard_request q = *request;
    q.deadline_ns = in_ms(60000);
    channel_begin(ch, clock_real(), &q, call);
    channel_wait(call);
    if (call->result.rc != SHOAL_OK) {
        char text[256];
        wire_print_shard(&q, text, sizeof(text));
        fail_msg("%s: %s", text, err_why(&call->result.why, call->result.rc));
    }
}

static void assert_vectors(const struct schema *schema, const struct vectors *a,
                           const struct vectors *b)
{
    assert_int_equal(a == NULL, b == NULL);
    for (uint32_t i = 0; a != NULL && i < schema->spaces_len; i++) {
        assert_int_equal(a->of[i] == NULL, b->of[i] == NULL);
        if (a->of[i] != NULL) {
            assert_int_equal(a->len[i], b->len[i]);
            assert_memory_equal(a->of[i], b->of[i], schema_vector_bytes(schema, a, i));
        }
    }
}

static void assert_points(const struct schema *schema, const struct shard_answer *a,
                          const struct shard_answer *b, bool with_records)
{
    for (size_t i = 0; a->hits != NULL && i < a->len; i++) {
        assert_int_equal(point_id_compare(&a->hits[i].id, &b->hits[i].id), 0);
        assert_int_equal(a->hits[i].version, b->hits[i].version);
        assert_true(a->hits[i].score == b->hits[i].score);
    }
    for (size_t i = 0; with_records && i < a->len; i++) {
        const struct shard_record *x = &a->records[i];
        const struct shard_record *y = &b->records[i];
        assert_int_equal(point_id_compare(&x->id, &y->id), 0);
        assert_int_equal(x->version, y->version);
        assert_true(x->found && y->found && slice_equal(x->payload, y->payload));
        assert_vectors(schema, x->vectors, y->vectors);
        assert_int_equal(a->orders == NULL, b->orders == NULL);
        assert_true(a->orders == NULL || order_value_compare(&a->orders[i], &b->orders[i]) == 0);
    }
    assert_int_equal(a->next == NULL, b->next == NULL);
    assert_true(a->next == NULL || point_id_compare(a->next, b->next) == 0);
}

static void assert_counts(const struct shard_answer *a, const struct shard_answer *b)
{
    for (size_t i = 0; a->facets != NULL && i < a->len; i++) {
        assert_true(slice_equal(a->facets[i].place, b->facets[i].place));
        assert_int_equal(scalar_compare(&a->facets[i].value, &b->facets[i].value), 0);
        assert_int_equal(a->facets[i].count, b->facets[i].count);
    }
    assert_int_equal(a->more, b->more);
    assert_int_equal(a->count, b->count);
    assert_int_equal(a->terms.rows, b->terms.rows);
    assert_int_equal(a->terms.len, b->terms.len);
    assert_int_equal(a->words.texts, b->words.texts);
    assert_int_equal(a->words.tokens, b->words.tokens);
    assert_int_equal(a->words.len, b->words.len);
    assert_int_equal(a->info.points, b->info.points);
    assert_int_equal(a->fields_len, b->fields_len);
    if (a->terms.len > 0) {
        assert_memory_equal(a->terms.counts, b->terms.counts, a->terms.len * sizeof(uint64_t));
    }
    assert_int_equal(a->words.listed, b->words.listed);
    assert_int_equal(a->words.postings_len, b->words.postings_len);
    if (a->words.postings_len > 0) {
        assert_memory_equal(a->words.lengths, b->words.lengths, a->words.listed * sizeof(uint32_t));
        assert_memory_equal(a->words.postings, b->words.postings,
                            a->words.postings_len * sizeof(*a->words.postings));
    }
    if (a->words.len > 0) {
        assert_memory_equal(a->words.codes, b->words.codes, a->words.len * sizeof(uint64_t));
        assert_memory_equal(a->words.counts, b->words.counts, a->words.len * sizeof(uint64_t));
    }
}

/* Of each shard; the answers have `least` or more in them. */
static void assert_same(struct fixture *f, const struct shard_request *q, size_t least)
{
    for (size_t s = 0; s < SHARDS; s++) {
        struct channel_call here;
        struct channel_call there;
        ask(f->local[s], q, &here);
        ask(f->remote[s], q, &there);
        const struct shard_answer *a = &here.result;
        const struct shard_answer *b = &there.result;
        assert_int_equal(a->len, b->len);
        assert_true(a->len >= least);
        assert_string_equal(a->plan.text, b->plan.text);
        assert_points(&f->collection->schema, a, b, a->records != NULL);
        assert_counts(a, b);
        channel_call_release(&here);
        channel_call_release(&there);
    }
}

static void test_searches_are_the_same_either_way(void **state)
{
    static const float one[] = { 1, 0.5f };
    static const float two[] = { 1, 0.5f, -1, 2 };
    static const float weights[] = { 1, 0.25f };
    static const struct {
        uint32_t indices[2];
        float values[2];
    } sparse = { { 1, 10 }, { 1, 2 } };
    static const struct shard_fetch all = { .with_payload = true, .spaces = 3 };
    struct fixture *f = *state;
    struct point_id ids[POINTS];
    float scores[POINTS];
    (void)write_points(f, f->collection);
    create_index(f, "{\"field_name\":\"t\",\"field_schema\":{\"type\":\"text\",\"scoring\":true}}");
    for (uint32_t i = 0; i < POINTS; i++) {
        ids[i] = point_id_num(i);
        scores[i] = (float)(i % 7);
    }
    /* What a coordinator says of vectors (query/ask.c). */
    const struct shard_query nearest = {
        .dim = 2, .vector = one, .scorer.examples_len = 1, .k = 9
    };
    struct shard_request q = { .kind = SHARD_SEARCH, .search = nearest };
    assert_same(f, &q, 9);
    q.what = all;
    assert_same(f, &q, 9);
    q.search.filter = test_filter("{\"must\":[{\"key\":\"k\",\"match\":{\"value\":\"a\"}}]}");
    q.search.has_threshold = true;
    q.search.threshold = 5;
    q.search.params.exact = true;
    assert_same(f, &q, 1);
    q.search = nearest;
    q.search.vector = two;
    q.search.scorer = (struct scorer){ .kind = SCORER_SUM, .examples_len = 2, .weights = weights };
    assert_same(f, &q, 9);
    q.search = (struct shard_query){ .space = 1,
                                     .kind = VECTOR_SPARSE,
                                     .dim = 1,
                                     .vector = (const float *)(const void *)&sparse,
                                     .vector_len = 4,
                                     .scorer.examples_len = 1,
                                     .k = 9 };
    assert_same(f, &q, 9);
    const struct formula *formula = NULL;
    must(formula_parse_text(SLICE_LIT("{\"formula\":\"$score\"}"), &f->arena, &formula, NULL),
         NULL);
    q.search = (struct shard_query){
        .ids = ids, .ids_len = POINTS, .formula = { formula, 1, scores }, .k = 5
    };
    assert_same(f, &q, 5);
    const struct shard_request words = {
        .kind = SHARD_WORDS, .words = { .key = SLICE_LIT("t"), .text = SLICE_LIT("fox 3") }
    };
    struct channel_call call;
    ask(f->local[0], &words, &call);
    assert_int_equal(call.result.words.len, 2);
    q.search = (struct shard_query){ .text = { .key = SLICE_LIT("t"),
                                               .codes = call.result.words.codes,
                                               .weights = weights,
                                               .len = 2,
                                               .k = 1.2f,
                                               .b = 0.75f,
                                               .mean = 2 },
                                     .k = 5 };
    assert_same(f, &q, 5);
    channel_call_release(&call);
    q = words;
    q.words.ids = ids;
    q.words.ids_len = POINTS;
    ask(f->local[0], &q, &call);
    assert_true(call.result.words.postings_len > 0);
    channel_call_release(&call);
    assert_same(f, &q, 0);
}

static void test_reads_are_the_same_either_way(void **state)
{
    static const struct shard_fetch all = { .with_payload = true, .spaces = 3 };
    static const struct shard_fetch values = { .path = { "n", 1 }, .with_payload = true };
    static const uint32_t terms[] = { 1, 2, 10 };
    struct fixture *f = *state;
    const struct filter *some = test_filter("{\"must\":[{\"key\":\"n\",\"range\":{\"lt\":30}}]}");
    const struct point_id ids[] = { point_id_num(3), point_id_num(99), point_id_num(4),
                                    point_id_num(5), point_id_num(6) };
    (void)write_points(f, f->collection);
    create_index(f, "{\"field_name\":\"n\",\"field_schema\":\"integer\"}");
    create_index(f, "{\"field_name\":\"k\",\"field_schema\":\"keyword\"}");
    create_index(f, "{\"field_name\":\"t\",\"field_schema\":{\"type\":\"text\",\"scoring\":true}}");
    const struct shard_request requests[] = {
        { .kind = SHARD_FETCH, .what = all, .fetch = { ids, LEN(ids), NULL } },
        { .kind = SHARD_FETCH, .what = values, .fetch = { ids, LEN(ids), NULL } },
        { .kind = SHARD_SCROLL, .scroll = { .limit = 4, .what = all } },
        { .kind = SHARD_SCROLL, .scroll = { .offset = &ids[4], .limit = POINTS, .filter = some } },
        { .kind = SHARD_ORDER,
          .order = { .key = SLICE_LIT("n"), .descending = true, .limit = 4, .what = all } },
        { .kind = SHARD_ORDER,
          .order = { .key = SLICE_LIT("n"),
                     .has_start = true,
                     .start = order_value_integer(20),
                     .limit = 4 } },
        { .kind = SHARD_FACET, .facet = { .key = SLICE_LIT("k"), .limit = 2, .filter = some } },
        { .kind = SHARD_TERMS, .terms = { .space = 1, .terms = terms, .len = LEN(terms) } },
        { .kind = SHARD_WORDS, .words = { .key = SLICE_LIT("t"), .text = SLICE_LIT("a fox 3") } },
        { .kind = SHARD_COUNT, .count.filter = some },
        { .kind = SHARD_INFO },
        { .kind = SHARD_SEGMENTS },
        { .kind = SHARD_OPTIMIZE },
        { .kind = SHARD_VERIFY },
    };
    for (size_t i = 0; i < LEN(requests); i++) {
        const enum shard_request_kind kind = requests[i].kind;
        assert_same(f, &requests[i], kind <= SHARD_FACET || kind == SHARD_SEGMENTS ? 1 : 0);
    }
}

/* --- refusals --------------------------------------------------------------------------------- */

static void test_refusals_are_the_same_either_way(void **state)
{
    static const float one[] = { 1, 0.5f, 2 };
    struct fixture *f = *state;
    const struct shard_request requests[] = {
        { .kind = SHARD_SCROLL },
        { .kind = SHARD_SEARCH,
          .search = { .dim = 3, .vector = one, .scorer.examples_len = 1, .k = 1 } },
        { .kind = SHARD_SEARCH,
          .search = { .dim = 2, .vector = one, .scorer.examples_len = 1, .k = SEARCH_K_MAX + 1 } },
        { .kind = SHARD_ORDER, .order = { .key = SLICE_LIT("none"), .limit = 1 } },
    };
    for (size_t i = 0; i < LEN(requests); i++) {
        struct channel_call calls[2];
        struct shard_request q = requests[i];
        q.deadline_ns = in_ms(60000);
        channel_begin(f->local[0], clock_real(), &q, &calls[0]);
        channel_begin(f->remote[0], clock_real(), &q, &calls[1]);
        channel_wait(&calls[0]);
        channel_wait(&calls[1]);
        assert_int_not_equal(calls[0].result.rc, SHOAL_OK);
        assert_int_equal(calls[0].result.rc, calls[1].result.rc);
        assert_string_equal(calls[0].result.why.text, calls[1].result.why.text);
        channel_call_release(&calls[0]);
        channel_call_release(&calls[1]);
    }
}

/* As the late one of two calls is: its answer comes when nobody waits any more, or just then. */
static void test_a_remote_call_may_be_dropped(void **state)
{
    struct fixture *f = *state;
    const struct shard_request q = { .kind = SHARD_COUNT, .deadline_ns = in_ms(60000) };
    for (unsigned i = 0; i < 300; i++) {
        struct channel_call dropped;
        struct channel_call waited;
        channel_begin(f->remote[0], clock_real(), &q, &dropped);
        if (i % 3 != 0) {
            ask(f->remote[0], &q, &waited);
            channel_call_release(&waited);
        }
        channel_call_release(&dropped);
    }
}

/* What another process sends is parsed here, and may be anything. */
static void test_a_message_with_a_bad_filter_is_refused(void **state)
{
    struct fixture *f = *state;
    const struct wire_meta meta = { .timeout_ms = 60000 };
    const struct shard_request q = { .kind = SHARD_COUNT,
                                     .shard = f->collection->shards[0].id,
                                     .filter_json = SLICE_LIT("{\"must\":[{\"x\":1}]}") };
    struct transport_reply *reply = NULL;
    struct shard_answer answer;
    struct errbuf why = { 0 };
    struct buf message;
    buf_init(&message, WIRE_MESSAGE_MAX);
    must(wire_encode_shard(&message, &meta, &q), NULL);
    must(transport_call_wait(f->peer, buf_slice(&message), 60000, &reply, &why), &why);
    assert_int_equal(
        wire_read_shard(transport_reply_bytes(reply), SHARD_COUNT, &f->arena, &answer, &why),
        SHOAL_EPARSE);
    assert_non_null(strstr(why.text, "filter: must[0].x: unknown key"));
    transport_reply_free(reply);
    buf_release(&message);
}

/* --- bundles ---------------------------------------------------------------------------------- */

/* Counts the points of both shards by messages, twice. */
static void count_twice_by_messages(struct fixture *f)
{
    struct collection *c = NULL;
    struct collection_shard shards[SHARDS];
    (void)write_points(f, f->collection);
    for (size_t s = 0; s < SHARDS; s++) {
        shards[s] = (struct collection_shard){ .id = f->collection->shards[s].id,
                                               .channel = f->remote[s] };
        f->remote[s] = NULL; /* the collection's from now on */
    }
    const struct collection_config config = { .name = SLICE_LIT("c"),
                                              .schema = &f->collection->schema,
                                              .shards_len = SHARDS,
                                              .shards = shards };
    const struct query_context ctx = { .clock = clock_real(),
                                       .deadline_ns = in_ms(60000),
                                       .arena = &f->arena };
    must(collection_new(&config, &c), NULL);
    for (size_t i = 0; i < 2; i++) {
        uint64_t points = 0;
        must(query_count(c, &ctx, NULL, &points, NULL), NULL);
        assert_int_equal(points, POINTS);
    }
    collection_unref(c);
}

static void test_a_node_gets_one_message_for_all_its_shards(void **state)
{
    struct fixture *f = *state;
    f->takes_bundles = true;
    count_twice_by_messages(f);
    assert_int_equal(f->bundles, 2);
    assert_int_equal(f->lone_messages, 0);
}

static void test_a_node_that_refuses_a_bundle_gets_a_message_for_each_shard(void **state)
{
    struct fixture *f = *state;
    count_twice_by_messages(f);
    assert_int_equal(f->bundles, 1);
    assert_int_equal(f->lone_messages, 2 * SHARDS);
}

/* Sixteen searches of a local and a remote shard find what each finds alone. */
static void search_in_a_round(struct fixture *f, const struct collection *c,
                              struct shard_fetch what, unsigned messages)
{
    enum { SEARCHES = 16 };
    const struct query_context ctx = { .clock = clock_real(),
                                       .deadline_ns = in_ms(60000),
                                       .arena = &f->arena };
    float vectors[SEARCHES][2];
    struct query_input inputs[SEARCHES];
    struct query_plan plans[SEARCHES];
    struct query_answer answers[SEARCHES];
    struct query_job jobs[SEARCHES];
    for (uint32_t i = 0; i < SEARCHES; i++) {
        vectors[i][0] = (float)i - 7.5f;
        vectors[i][1] = 1;
        const struct query_search search = { .vector = vectors[i], .k = 10 + i, .what = what };
        plans[i] = query_search_plan(&search, &inputs[i]);
        jobs[i] = (struct query_job){ .plan = &plans[i], .answer = &answers[i] };
    }
    f->bundles = 0;
    f->lone_messages = 0;
    query_run_round(c, &ctx, NULL, jobs, SEARCHES);
    assert_int_equal(f->bundles, messages);
    assert_int_equal(f->lone_messages, 0);
    for (size_t i = 0; i < SEARCHES; i++) {
        struct query_answer alone;
        must(jobs[i].rc, NULL);
        must(query_run(c, &ctx, &plans[i], &alone, NULL), NULL);
        assert_int_equal(answers[i].len, 10 + i);
        for (size_t h = 0; h < alone.len; h++) {
            assert_int_equal(point_id_compare(&answers[i].hits[h].id, &alone.hits[h].id), 0);
            assert_true(slice_equal(answers[i].hits[h].payload, alone.hits[h].payload));
            assert_vectors(&c->schema, answers[i].hits[h].vectors, alone.hits[h].vectors);
        }
    }
}

static void test_a_node_gets_one_message_for_a_round_and_one_for_its_vectors(void **state)
{
    struct fixture *f = *state;
    struct collection *c = mixed(f);
    (void)write_points(f, c);
    f->takes_bundles = true;
    search_in_a_round(f, c, (struct shard_fetch){ .with_payload = true }, 1);
    search_in_a_round(f, c, (struct shard_fetch){ .spaces = 1 }, 2);
    collection_unref(c);
}

static void test_a_round_that_lacks_memory_runs_its_searches_one_by_one(void **state)
{
    enum { SEARCHES = 16, BYTES_MAX = 96 << 10 };
    static const float vector[] = { 1, 0 };
    struct fixture *f = *state;
    struct collection *c = mixed(f);
    SCOPED(arena_release) struct arena arena = arena_make(BYTES_MAX);
    struct call call = {
        .arena = &arena,
        .ctx = { .clock = clock_real(), .deadline_ns = in_ms(60000), .arena = &arena }
    };
    const struct query_search search = { .vector = vector, .k = 1, .what.with_payload = true };
    struct query_input input;
    struct query_plan plans[SEARCHES];
    struct query_answer answers[SEARCHES];
    (void)write_points(f, c);
    for (size_t i = 0; i < SEARCHES; i++) {
        plans[i] = query_search_plan(&search, &input);
    }
    f->takes_bundles = true;
    f->lone_messages = 0;
    must(points_query_all(&call, c, plans, SEARCHES, answers), &call.why);
    assert_true(f->lone_messages >= SEARCHES);
    for (size_t i = 0; i < SEARCHES; i++) {
        assert_int_equal(answers[i].len, 1);
        assert_true(slice_is(answers[i].hits[0].payload, "{\"n\":39,\"k\":\"a\",\"t\":\"fox 4\"}"));
    }
    call_release(&call);
    collection_unref(c);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_write_counts_the_points_of_all_shards),
        TEST(test_searches_are_the_same_either_way),
        TEST(test_reads_are_the_same_either_way),
        TEST(test_refusals_are_the_same_either_way),
        TEST(test_a_remote_call_may_be_dropped),
        TEST(test_a_message_with_a_bad_filter_is_refused),
        TEST(test_a_node_gets_one_message_for_all_its_shards),
        TEST(test_a_node_that_refuses_a_bundle_gets_a_message_for_each_shard),
        TEST(test_a_node_gets_one_message_for_a_round_and_one_for_its_vectors),
        TEST(test_a_round_that_lacks_memory_runs_its_searches_one_by_one),
    };
    return cmocka_run_group_tests_name("server/shard_channels", tests, NULL, NULL);
}
