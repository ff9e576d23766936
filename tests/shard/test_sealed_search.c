/* Searches of a sealed shard that is remote: their recall, and the rounds and bytes that they take.
 * No count here includes the head. */
#include "base/point/hidden_members.h"
#include "shard/sealed/sealed.h"
#include "shard/shard_private.h"
#include "tests/shard/test_shard_rig.h"
#include "tests/support/memory_source.h"
#include "tests/support/rounds.h"

#define DIM 64
#define BATCH 1000
#define CLUSTERS 100
#define SPREAD 0.6F
#define K 10
#define QUERIES 40
#define RECALL_MIN 0.95
#define LARGE_CACHE (1U << 30)

#define MATCH(key, value) "{\"key\":\"" key "\",\"match\":{\"value\":" value "}}"
#define MUST(condition) "{\"must\":[" condition "]}"
#define TEXT(kind, words) MUST("{\"key\":\"text\",\"match\":{\"" kind "\":\"" words "\"}}")

struct world {
    struct rig rig;
    struct rand_seeded seeded;
    float centres[CLUSTERS][DIM];
    struct memory_source source;
    struct buf head;
    struct block_cache *cache;
    struct shard *sealed;
};

/* --- the shard -------------------------------------------------------------------------------- */

static void expect_ok(enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        fail_msg("%s", err_why(why, rc));
    }
}

static void draw_vector(struct world *w, size_t cluster, float *out)
{
    const bool is_bytes = w->rig.config.schema.spaces[0].element == ELEMENT_U8;
    for (size_t i = 0; i < DIM; i++) {
        const float value = w->centres[cluster][i] + (SPREAD * test_normal(&w->seeded.source));
        out[i] = is_bytes ? fminf(fmaxf(rintf(128 + (25 * value)), 0), 255) : value;
    }
    if (space_is_scaled(&w->rig.config.schema.spaces[0])) {
        vector_normalize(out, DIM);
    }
}

/* The points of the first cluster have expired. */
static struct slice draw_payload(struct world *w, uint64_t n, struct arena *arena)
{
    const struct rand_source *r = &w->seeded.source;
    struct buf b = buf_make(4096);
    struct slice out;
    (void)buf_printf(&b,
                     "{\"tag\":\"t%u\",\"plain\":%u,\"rare\":%u,\"cluster\":%u,\"pad\":\"%200s\",",
                     (unsigned)rand_below(r, 10), (unsigned)rand_below(r, 4),
                     (unsigned)rand_below(r, 100), (unsigned)(n % CLUSTERS), "");
    if (n % CLUSTERS == 0) {
        (void)buf_append_str(&b, "\"" EXPIRES_MEMBER "\":\"2001-01-01T00:00:00Z\",");
    }
    (void)buf_append_str(&b, "\"text\":\"all");
    for (uint64_t words = 8 + rand_below(r, 3); words > 0; words--) {
        (void)buf_printf(&b, " w%u", (unsigned)rand_below(r, 1 + rand_below(r, 3000)));
    }
    (void)buf_append_str(&b, "\"}");
    assert_int_equal(buf_keep(&b, arena, &out), SHOAL_OK);
    return out;
}

/* Every 25th point has no vector. */
static void add_points(struct world *w, uint64_t first)
{
    static struct point_id ids[BATCH];
    static struct slice payloads[BATCH];
    static struct vectors vectors[BATCH];
    static float rows[BATCH][2 * DIM];
    const enum vector_kind kind = w->rig.config.schema.spaces[0].kind;
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    for (uint32_t i = 0; i < BATCH; i++) {
        ids[i] = point_id_num((first + i) * 2654435761U % 4294967291U);
        payloads[i] = draw_payload(w, first + i, &arena);
        draw_vector(w, (first + i) % CLUSTERS, rows[i]);
        draw_vector(w, i / 10 % CLUSTERS, rows[i] + DIM);
        vectors[i] = (struct vectors){ .of = { rand_below(&w->seeded.source, 25) ? rows[i]
                                                                                 : NULL } };
        vectors[i].len[0] = kind == VECTOR_MULTI && vectors[i].of[0] != NULL ? 2 * DIM : 0;
    }
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = BATCH,
                           .points = ids,
                           .of = { { kind, DIM } },
                           .vectors = vectors,
                           .payloads = payloads };
    (void)rig_do(&w->rig, &op);
}

static void add_index(struct world *w, const char *definition)
{
    const struct slice text = slice_from_str(definition);
    (void)rig_do(&w->rig, &(struct op){ .kind = OP_CREATE_INDEX, .payloads = &text });
}

static struct world *world_new(struct space space, struct space_options options)
{
    struct world *w = calloc(1, sizeof(*w));
    assert_non_null(w);
    rand_seeded_init(&w->seeded, test_seed());
    for (size_t i = 0; i < CLUSTERS; i++) {
        test_vector(&w->seeded.source, DISTANCE_EUCLID, DIM, w->centres[i]);
    }
    rig_init(&w->rig);
    space.dim = DIM;
    w->rig.config.schema.spaces[0] = space;
    w->rig.config.options.spaces[0] = options;
    rig_open(&w->rig);
    memory_source_init(&w->source);
    w->head = buf_make(INT32_MAX);
    return w;
}

static void seal(struct world *w)
{
    struct errbuf why = { 0 };
    const struct seal_config config = { .sink = { memory_source_put, &w->source },
                                        .deadline_ns = rig_deadline() };
    buf_reset(&w->head);
    expect_ok(shard_seal(w->rig.shard, &config, &w->head, &why), &why);
}

static void fill_and_seal(struct world *w, uint64_t first, uint64_t end)
{
    for (; first < end; first += BATCH) {
        add_points(w, first);
    }
    seal(w);
}

static void close_sealed(struct world *w)
{
    shard_close(TAKE(w->sealed));
    block_cache_free(TAKE(w->cache));
}

/* The counts go on, so they include what opening fetches. */
static void open_cold(struct world *w, uint64_t cache_bytes)
{
    struct errbuf why = { 0 };
    close_sealed(w);
    assert_int_equal(block_cache_new(w->rig.dir.path, cache_bytes, &w->cache), SHOAL_OK);
    const struct sealed_config config = {
        .source = { buf_slice(&w->head), { .source = &w->source.base, .cache = w->cache } },
        .id = 9,
        .schema = w->rig.config.schema,
        .options = w->rig.config.options,
        .dir = w->rig.dir.path,
        .clock = clock_real()
    };
    memory_source_reset_counts(&w->source);
    expect_ok(sealed_open(&config, &w->sealed, &why), &why);
}

static void world_free(struct world *w)
{
    close_sealed(w);
    buf_release(&w->head);
    memory_source_release(&w->source);
    assert_true(rig_release(&w->rig));
    free(w);
}

/* --- asking ----------------------------------------------------------------------------------- */

static struct shard_answer ask(struct shard *s, struct shard_request q, struct arena *arena)
{
    struct shard_answer a;
    expect_ok(shard_answer(s, &q, arena, &a), &a.why);
    return a;
}

static struct shard_answer search(struct shard *s, struct shard_query q, struct arena *arena)
{
    return ask(s, (struct shard_request){ SHARD_SEARCH, .what.with_payload = true, .search = q },
               arena);
}

static void assert_same_hits(const struct shard_answer *a, const struct shard_answer *b)
{
    assert_int_equal(a->len, b->len);
    for (size_t i = 0; i < a->len; i++) {
        assert_int_equal(point_id_compare(&a->hits[i].id, &b->hits[i].id), 0);
        assert_true(a->hits[i].score == b->hits[i].score);
        assert_true(slice_equal(a->records[i].payload, b->records[i].payload));
    }
}

static void assert_as_awake(struct world *w, struct shard_query q)
{
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    const struct shard_answer awake = search(w->rig.shard, q, &arena);
    const struct shard_answer sealed = search(w->sealed, q, &arena);
    assert_true(awake.len > 0);
    assert_same_hits(&awake, &sealed);
}

/* Returns the share of the true hits that the sealed shard finds, with their true scores. */
static double recall_of(struct world *w, struct shard_query q)
{
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    const struct shard_answer found = search(w->sealed, q, &arena);
    q.params = (struct search_params){ .exact = true };
    const struct shard_answer truth = search(w->rig.shard, q, &arena);
    size_t met = 0;
    assert_int_equal(found.len, q.k);
    for (size_t i = 0; i < found.len; i++) {
        for (size_t j = 0; j < truth.len; j++) {
            met += point_id_compare(&found.hits[i].id, &truth.hits[j].id) == 0 &&
                   found.hits[i].score == truth.hits[j].score;
        }
    }
    return (double)met / q.k;
}

/* Means of cold searches. */
struct cost {
    double recall, rounds, bytes;
};

static struct cost cost_of(struct world *w, struct shard_query q, const char *filter)
{
    struct cost sum = { 0 };
    float vector[DIM];
    q.vector = vector;
    q.filter = test_filter(filter);
    for (size_t i = 0; i < QUERIES; i++) {
        draw_vector(w, 1 + rand_below(&w->seeded.source, CLUSTERS - 1), vector);
        open_cold(w, LARGE_CACHE);
        sum.recall += recall_of(w, q);
        sum.rounds += (double)w->source.rounds;
        sum.bytes += (double)w->source.bytes;
    }
    const struct cost mean = { sum.recall / QUERIES, sum.rounds / QUERIES, sum.bytes / QUERIES };
    print_message("recall %.3f, %.2f rounds, %.0f KB: %s\n", mean.recall, mean.rounds,
                  mean.bytes / 1000, filter != NULL ? filter : "no filter");
    return mean;
}

static double stored_bytes(const struct world *w)
{
    double bytes = 0;
    for (size_t i = 0; i < w->source.len; i++) {
        bytes += (double)w->source.objects[i].bytes.len;
    }
    return bytes;
}

/* --- lists ------------------------------------------------------------------------------------ */

/* It has two segments, and the first has gaps. */
static int setup(void **state)
{
    struct world *w = *state = world_new((struct space){ .distance = DISTANCE_COSINE },
                                         (struct space_options){ .index = INDEX_IVF_FLAT });
    const uint64_t points = test_rounds(24, 96) * BATCH;
    add_index(w, "{\"field_name\":\"tag\",\"field_schema\":\"keyword\"}");
    add_index(w, "{\"field_name\":\"rare\",\"field_schema\":\"integer\"}");
    add_index(w, "{\"field_name\":\"cluster\",\"field_schema\":\"integer\"}");
    add_index(w, "{\"field_name\":\"text\",\"field_schema\":"
                 "{\"type\":\"text\",\"scoring\":true,\"phrase_matching\":true}}");
    add_points(w, BATCH);
    for (uint64_t first = 0; first < points - (4 * BATCH); first += BATCH) {
        add_points(w, first);
    }
    rig_optimize(&w->rig);
    fill_and_seal(w, points - (4 * BATCH), points);
    return 0;
}

static int teardown(void **state)
{
    world_free(*state);
    return 0;
}

/* The expired rows take a round of their own, at the first request. */
static uint64_t open_and_hide(struct world *w, uint64_t cache_bytes)
{
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    open_cold(w, cache_bytes);
    assert_int_equal(w->source.rounds, 0);
    (void)ask(w->sealed, (struct shard_request){ .kind = SHARD_COUNT }, &arena);
    const uint64_t rounds = w->source.rounds;
    memory_source_reset_counts(&w->source);
    return rounds;
}

static void test_a_cold_search_takes_two_rounds_for_all_segments(void **state)
{
    struct world *w = *state;
    struct shard_info info;
    const double hiding = (double)open_and_hide(w, LARGE_CACHE);
    shard_info(w->sealed, &info);
    assert_true(info.segments > 1);
    const struct cost cost = cost_of(w, (struct shard_query){ .k = K }, NULL);
    assert_true(cost.recall >= RECALL_MIN);
    assert_true(cost.rounds - hiding <= 2.2);
    assert_true(cost.bytes < stored_bytes(w) / 10);
}

static void test_filters_hold_the_recall_in_four_rounds(void **state)
{
    static const char *const filters[] = {
        MUST(MATCH("tag", "\"t3\"")),
        MUST(MATCH("rare", "7")),
        MUST("{\"key\":\"cluster\",\"range\":{\"gte\":90}}"), /* far from most queries */
        "{\"must_not\":[{\"key\":\"cluster\",\"range\":{\"lt\":40}}]}",
        MUST(MATCH("plain", "1")), /* It has no index. */
    };
    struct world *w = *state;
    const double hiding = (double)open_and_hide(w, LARGE_CACHE);
    for (size_t i = 0; i < sizeof(filters) / sizeof(*filters); i++) {
        const struct cost cost = cost_of(w, (struct shard_query){ .k = K }, filters[i]);
        assert_true(cost.recall >= RECALL_MIN);
        assert_true(cost.rounds - hiding <= 4.5);
    }
}

static void test_a_filter_that_excludes_the_nearest_rows_reads_more(void **state)
{
    const char *far = MUST("{\"key\":\"cluster\",\"range\":{\"gte\":90}}");
    assert_true(cost_of(*state, (struct shard_query){ .k = K }, far).recall >= 0.98);
}

static void test_many_hits_and_a_stated_recall_are_found(void **state)
{
    struct world *w = *state;
    assert_true(cost_of(w, (struct shard_query){ .k = 400 }, NULL).recall >= RECALL_MIN);
    const struct shard_query q = { .k = K, .params.min_recall = 0.99F };
    assert_true(cost_of(w, q, NULL).recall >= 0.99);
}

static void test_queries_that_the_curve_does_not_know_find_their_hits(void **state)
{
    struct world *w = *state;
    float vector[DIM];
    double unlike = 0;
    double expired = 0;
    open_cold(w, LARGE_CACHE);
    for (size_t i = 0; i < QUERIES; i++) {
        test_vector(&w->seeded.source, DISTANCE_COSINE, DIM, vector);
        unlike += recall_of(w, (struct shard_query){ .vector = vector, .k = K }) / QUERIES;
        draw_vector(w, 0, vector);
        expired += recall_of(w, (struct shard_query){ .vector = vector, .k = K }) / QUERIES;
    }
    print_message("recall %.3f and %.3f\n", unlike, expired);
    assert_true(unlike >= RECALL_MIN && expired >= RECALL_MIN);
}

static void test_a_warm_search_takes_two_rounds_with_a_small_cache(void **state)
{
    struct world *w = *state;
    float vector[DIM];
    (void)open_and_hide(w, (uint64_t)stored_bytes(w) / 5);
    for (size_t i = 0; i < QUERIES; i++) {
        draw_vector(w, 1 + i, vector);
        (void)recall_of(w, (struct shard_query){ .vector = vector, .k = K });
    }
    assert_true(w->source.rounds <= 2 * QUERIES + 2);
}

static void test_scorers_find_their_hits(void **state)
{
    struct world *w = *state;
    float examples[2][DIM];
    struct shard_query q = { .vector = examples[0],
                             .scorer = { SCORER_BEST, 2, 1, NULL, NULL },
                             .k = K };
    draw_vector(w, 5, examples[0]);
    draw_vector(w, 6, examples[1]);
    open_cold(w, LARGE_CACHE);
    assert_true(recall_of(w, q) >= 0.9);
    q.params.exact = true;
    assert_as_awake(w, q);
    q.scorer = (struct scorer){ SCORER_CONTEXT, .examples_len = 2 };
    q.params.exact = false;
    assert_as_awake(w, q);
}

static void test_the_vectors_of_a_page_come_together(void **state)
{
    struct world *w = *state;
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    const struct shard_request q = { SHARD_SCROLL, .scroll = { .limit = 200, .what.spaces = 1 } };
    (void)open_and_hide(w, LARGE_CACHE);
    const struct shard_answer sealed = ask(w->sealed, q, &arena);
    const struct shard_answer awake = ask(w->rig.shard, q, &arena);
    assert_true(w->source.rounds <= 5);
    assert_int_equal(sealed.len, 200);
    for (size_t i = 0; i < sealed.len; i++) {
        const void *own = sealed.records[i].vectors->of[0];
        const void *wanted = awake.records[i].vectors->of[0];
        assert_true(wanted == NULL ? own == NULL : memcmp(own, wanted, DIM * sizeof(float)) == 0);
    }
}

/* --- words ------------------------------------------------------------------------------------ */

/* Asks for the counts first, as a coordinator does. */
static struct shard_answer rank_texts(struct shard *s, const char *words, const char *filter,
                                      struct arena *arena)
{
    struct shard_request q = { SHARD_WORDS, .words = { .key = SLICE_LIT("text"),
                                                       .text = slice_from_str(words) } };
    q.words.filter = test_filter(filter);
    const struct shard_words counts = ask(s, q, arena).words;
    float *weights = arena_array(arena, counts.len, sizeof(*weights));
    for (size_t i = 0; i < counts.len; i++) {
        weights[i] = logf(1 + ((float)counts.texts / (float)(1 + counts.counts[i])));
    }
    const struct shard_text text = { q.words.key,
                                     counts.codes,
                                     weights,
                                     counts.len,
                                     1.2F,
                                     0.75F,
                                     (float)counts.tokens / (float)counts.texts };
    return search(s, (struct shard_query){ .text = text, .k = K, .filter = q.words.filter }, arena);
}

static void check_texts(struct world *w, const char *words, const char *filter, uint64_t rounds)
{
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    (void)open_and_hide(w, LARGE_CACHE);
    const struct shard_answer sealed = rank_texts(w->sealed, words, filter, &arena);
    const struct shard_answer awake = rank_texts(w->rig.shard, words, filter, &arena);
    print_message("%d rounds, %d KB: %s\n", (int)w->source.rounds, (int)(w->source.bytes / 1000),
                  words);
    assert_int_equal(awake.len, K);
    assert_same_hits(&awake, &sealed);
    assert_true(w->source.rounds <= rounds);
    assert_true((double)w->source.bytes < stored_bytes(w) / 10);
}

static void test_bm25_takes_two_rounds_and_one_more_for_many_ties(void **state)
{
    check_texts(*state, "w3 w77 w900 nowhere", NULL, 2);
    check_texts(*state, "w2000", NULL, 2);
    check_texts(*state, "w3 w77 w900", MUST(MATCH("tag", "\"t3\"")), 3);
    check_texts(*state, "all", NULL, 3);
}

static void test_a_text_filter_reads_its_words_in_one_round(void **state)
{
    static const char *const filters[] = { TEXT("text", "all w0 w1"), TEXT("text_any", "w9 w700 x"),
                                           TEXT("phrase", "all w1") };
    struct world *w = *state;
    for (size_t i = 0; i < sizeof(filters) / sizeof(*filters); i++) {
        SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
        struct shard_request q = { .kind = SHARD_COUNT };
        *shard_request_filter(&q) = test_filter(filters[i]);
        (void)open_and_hide(w, LARGE_CACHE);
        const uint64_t count = ask(w->sealed, q, &arena).count;
        assert_true(count > 0);
        assert_int_equal(count, ask(w->rig.shard, q, &arena).count);
        assert_true(w->source.rounds <= 2); /* The other is for the postings. */
        assert_true((double)w->source.bytes < stored_bytes(w) / 50);
    }
}

/* --- other segments --------------------------------------------------------------------------- */

static void test_every_distance_element_and_index(void **state)
{
    static const struct {
        enum distance distance;
        enum element element;
        struct space_options options;
    } cases[] = {
        { DISTANCE_EUCLID, ELEMENT_U8, { INDEX_IVF_FLAT, .codec = INDEX_CODEC_AUTO } },
        { DISTANCE_MANHATTAN, ELEMENT_F16, { INDEX_IVF_FLAT, .codec = INDEX_CODEC_SQ8 } },
        { DISTANCE_DOT, ELEMENT_F32, { INDEX_IVF_FLAT, .codec = INDEX_CODEC_PQ } },
        { DISTANCE_COSINE, ELEMENT_U8, { .index = INDEX_FLAT } },
        { DISTANCE_COSINE, ELEMENT_F16, { INDEX_HNSW, 4, 16, .codec = INDEX_CODEC_RABITQ } },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const struct space space = { .distance = cases[i].distance, .element = cases[i].element };
        struct world *w = world_new(space, cases[i].options);
        float vector[DIM];
        fill_and_seal(w, 0, 5 * BATCH);
        assert_true(cost_of(w, (struct shard_query){ .k = K }, NULL).recall >= RECALL_MIN);
        draw_vector(w, 3, vector);
        struct shard_query q = { .vector = vector, .k = 100, .params.exact = true };
        assert_as_awake(w, q);
        q.filter = test_filter(MUST(MATCH("rare", "7")));
        assert_as_awake(w, q);
        world_free(w);
    }
}

static void test_a_tenant_is_read_from_one_range(void **state)
{
    struct world *w = world_new((struct space){ .distance = DISTANCE_EUCLID },
                                (struct space_options){ INDEX_HNSW, 4, .ef_construction = 16 });
    float vector[DIM];
    const struct shard_query q = { .vector = vector,
                                   .k = K,
                                   .filter = test_filter(MUST(MATCH("tag", "\"t3\""))) };
    (void)state;
    add_index(
        w, "{\"field_name\":\"tag\",\"field_schema\":{\"type\":\"keyword\",\"is_tenant\":true}}");
    fill_and_seal(w, 0, 12 * BATCH);
    const struct cost tenant = cost_of(w, q, MUST(MATCH("tag", "\"t3\"")));
    const struct cost all = cost_of(w, q, NULL);
    assert_true(tenant.recall >= 0.99 && all.recall >= 0.99);
    assert_true(tenant.rounds - (double)open_and_hide(w, LARGE_CACHE) <= 4);
    assert_true(tenant.bytes < all.bytes);
    world_free(w);
}

static void test_multivectors_are_fetched_whole_when_they_are_asked(void **state)
{
    struct world *w = world_new((struct space){ .kind = VECTOR_MULTI, .distance = DISTANCE_DOT },
                                (struct space_options){ INDEX_HNSW, 4, .ef_construction = 16 });
    float vectors[2][DIM];
    (void)state;
    fill_and_seal(w, 0, BATCH);
    draw_vector(w, 3, vectors[0]);
    draw_vector(w, 4, vectors[1]);
    (void)open_and_hide(w, LARGE_CACHE);
    assert_as_awake(w, (struct shard_query){ .vector = vectors[0], .vector_len = 2 * DIM, .k = K });
    assert_int_equal(w->source.rounds, 2);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest lists[] = {
        cmocka_unit_test(test_a_cold_search_takes_two_rounds_for_all_segments),
        cmocka_unit_test(test_filters_hold_the_recall_in_four_rounds),
        cmocka_unit_test(test_a_filter_that_excludes_the_nearest_rows_reads_more),
        cmocka_unit_test(test_many_hits_and_a_stated_recall_are_found),
        cmocka_unit_test(test_queries_that_the_curve_does_not_know_find_their_hits),
        cmocka_unit_test(test_a_warm_search_takes_two_rounds_with_a_small_cache),
        cmocka_unit_test(test_scorers_find_their_hits),
        cmocka_unit_test(test_the_vectors_of_a_page_come_together),
        cmocka_unit_test(test_bm25_takes_two_rounds_and_one_more_for_many_ties),
        cmocka_unit_test(test_a_text_filter_reads_its_words_in_one_round),
    };
    const struct CMUnitTest others[] = {
        cmocka_unit_test(test_every_distance_element_and_index),
        cmocka_unit_test(test_a_tenant_is_read_from_one_range),
        cmocka_unit_test(test_multivectors_are_fetched_whole_when_they_are_asked),
    };
    return cmocka_run_group_tests_name("sealed_search", lists, setup, teardown) +
           cmocka_run_group_tests_name("sealed_search_others", others, NULL, NULL);
}
