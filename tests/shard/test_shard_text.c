/* Searches by words beside a model that scores every text: over two blocks of rows, with filters,
 * lists of ids and changes between the searches; and how little of the index a search reads. */
#include "tests/shard/test_shard_rig.h"

#include "shard/field/word_code.h"
#include "shard/shard_private.h"
#include "tests/support/oracle.h"

#include <math.h>

#define POINTS 70000U
#define BATCH 10000U
#define WORDS 300U
#define LENGTH_MAX 8U
#define QUERY_MAX 6U
#define HITS_MAX 40U
#define PAYLOAD_MAX 96U
#define TENANTS 1000U
#define LISTED 30U

struct text {
    uint16_t words[LENGTH_MAX];
    uint32_t len; /* 0: the point is deleted */
};

struct fixture {
    struct rig rig;
    struct rand_seeded rand;
    struct text texts[POINTS];
    float scores[POINTS];
};

struct asked {
    uint32_t words[QUERY_MAX];
    uint32_t len;
    uint32_t tenants; /* Points whose id % TENANTS is below it count. */
    uint32_t listed;  /* If it is not 0, only the LISTED points from this one on are scored. */
    uint32_t hits;
    float k, b;
};

static uint64_t seed;

static uint32_t below(struct fixture *f, uint32_t bound)
{
    return (uint32_t)rand_below(&f->rand.source, bound);
}

/* The first words are in most texts, and the last in few. */
static uint32_t draw_word(struct fixture *f)
{
    return below(f, 1 + below(f, 1 + (below(f, 2) == 0 ? below(f, WORDS) : 3)));
}

static void write_texts(struct fixture *f, uint32_t first, uint32_t len)
{
    struct arena arena;
    arena_init(&arena, 64U << 20);
    struct point_id *ids = arena_array(&arena, len, sizeof(*ids));
    struct slice *payloads = arena_array(&arena, len, sizeof(*payloads));
    struct vectors *vectors = arena_array(&arena, len, sizeof(*vectors));
    const float *rows = arena_array(&arena, (size_t)len * RIG_DIM, sizeof(*rows));
    for (uint32_t i = 0; i < len; i++) {
        struct text *t = &f->texts[first + i];
        char *json = arena_alloc(&arena, PAYLOAD_MAX);
        size_t at = (size_t)snprintf(json, PAYLOAD_MAX, "{\"n\":%u,\"t\":\"",
                                     (first + i) % TENANTS);
        t->len = 1 + below(f, LENGTH_MAX);
        for (uint32_t w = 0; w < t->len; w++) {
            t->words[w] = (uint16_t)draw_word(f);
            at += (size_t)snprintf(json + at, PAYLOAD_MAX - at, "w%u ", (unsigned)t->words[w]);
        }
        at += (size_t)snprintf(json + at, PAYLOAD_MAX - at, "\"}");
        ids[i] = point_id_num(first + i);
        payloads[i] = slice_make(json, at);
    }
    vectors_rows(vectors, 0, rows, len, RIG_DIM);
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = len,
                           .points = ids,
                           .of = { { .dim = RIG_DIM } },
                           .vectors = vectors,
                           .payloads = payloads };
    assert_int_equal(rig_do(&f->rig, &op), len);
    arena_release(&arena);
}

static void create_index(struct fixture *f, const char *definition)
{
    const struct slice payload = slice_from_str(definition);
    assert_int_equal(rig_do(&f->rig, &(struct op){ .kind = OP_CREATE_INDEX, .payloads = &payload }),
                     0);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    rig_init(&f->rig);
    rig_open(&f->rig);
    rand_seeded_init(&f->rand, seed);
    create_index(f, "{\"field_name\":\"n\",\"field_schema\":\"float\"}");
    create_index(f, "{\"field_name\":\"t\",\"field_schema\":{\"type\":\"text\",\"scoring\":true}}");
    for (uint32_t first = 0; first < POINTS; first += BATCH) {
        write_texts(f, first, BATCH);
    }
    rig_optimize(&f->rig);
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

/* --- asking ----------------------------------------------------------------------------------- */

struct answer {
    struct shard_words counted;
    uint64_t codes[QUERY_MAX], counts[QUERY_MAX];
    float weights[QUERY_MAX];
    struct shard_query query;
    struct shard_hit hits[HITS_MAX];
    size_t len;
    uint64_t steps; /* of the search, without those of counting */
};

static struct slice print_words(const struct asked *a, char text[PAYLOAD_MAX])
{
    size_t at = 0;
    for (uint32_t i = 0; i < a->len; i++) {
        at += (size_t)snprintf(text + at, PAYLOAD_MAX - at, "w%u ", a->words[i]);
    }
    return slice_make(text, at);
}

static enum shoal_err count(struct fixture *f, const struct asked *a, const struct filter *filter,
                            struct answer *out)
{
    char text[PAYLOAD_MAX];
    const struct shard_ask_words q = { SLICE_LIT("t"), print_words(a, text), .filter = filter };
    struct errbuf why = { 0 };
    struct arena arena;
    arena_init(&arena, 8U << 20);
    const enum shoal_err rc = shard_words(f->rig.shard, &q, &arena, &out->counted, &why);
    for (size_t i = 0; rc == SHOAL_OK && i < out->counted.len; i++) {
        out->codes[i] = out->counted.codes[i];
        out->counts[i] = out->counted.counts[i];
        out->weights[i] = logf((float)(out->counted.texts + 1) / ((float)out->counts[i] + 0.5F));
    }
    arena_release(&arena);
    return rc;
}

static enum shoal_err ask(struct fixture *f, const struct asked *a, const struct filter *filter,
                          struct answer *out)
{
    const enum shoal_err rc = count(f, a, filter, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct point_id ids[LISTED];
    for (uint32_t i = 0; i < LISTED; i++) {
        ids[i] = point_id_num(a->listed + i);
    }
    out->query = (struct shard_query){
        .text = { SLICE_LIT("t"), out->codes, out->weights, out->counted.len, a->k, a->b,
                  (float)out->counted.tokens / (float)out->counted.texts },
        .k = a->hits,
        .filter = filter,
    };
    struct shard_query q = out->query;
    q.ids = a->listed > 0 ? ids : NULL;
    q.ids_len = a->listed > 0 ? LISTED : 0;
    struct errbuf why = { 0 };
    struct shard_plan plan;
    struct work_meter meter = { .check = NULL };
    work_begin(&meter);
    const enum shoal_err found = shard_search(f->rig.shard, &q, out->hits, &out->len, &plan, &why);
    out->steps = meter.steps;
    return work_end(&meter, found, &why);
}

/* --- the model -------------------------------------------------------------------------------- */

static uint32_t word_of(const struct asked *a, uint64_t code)
{
    char text[16];
    for (uint32_t i = 0; i < a->len; i++) {
        (void)snprintf(text, sizeof(text), "w%u", a->words[i]);
        if (word_code(slice_from_str(text)) == code) {
            return a->words[i];
        }
    }
    fail_msg("a code of no word of the query");
    return 0;
}

/* Adds the i-th word to the scores of all points, and returns how many have it. */
TEST_ORACLE static uint64_t score_word(struct fixture *f, const struct asked *a,
                                       const struct shard_text *q, size_t i)
{
    const uint32_t word = word_of(a, q->codes[i]);
    uint64_t with = 0;
    for (uint32_t id = 0; id < POINTS; id++) {
        const struct text *t = &f->texts[id];
        uint32_t n = 0;
        for (uint32_t w = 0; id % TENANTS < a->tenants && w < t->len; w++) {
            n += t->words[w] == word;
        }
        with += n > 0;
        if (n > 0 && (a->listed == 0 || id - a->listed < LISTED)) {
            const float times = (float)n;
            const float norm = 1 - q->b + q->b * (float)t->len / q->mean;
            f->scores[id] += q->weights[i] * times * (q->k + 1) / (times + q->k * norm);
        }
    }
    return with;
}

TEST_ORACLE static void expect_model(struct fixture *f, const struct asked *a,
                                     const struct answer *got)
{
    memset(f->scores, 0, sizeof(f->scores));
    for (size_t i = 0; i < got->counted.len; i++) {
        assert_int_equal(got->counts[i], score_word(f, a, &got->query.text, i));
    }
    const float last = got->len == a->hits ? got->hits[got->len - 1].score : 0;
    for (size_t i = 0; i < got->len; i++) {
        float *score = &f->scores[got->hits[i].id.value.num];
        assert_true(*score > 0 && fabsf(got->hits[i].score - *score) <= *score * 1e-6F);
        *score = 0;
    }
    uint64_t texts = 0;
    uint64_t tokens = 0;
    uint32_t missed = 0;
    for (uint32_t id = 0; id < POINTS; id++) {
        const uint32_t len = id % TENANTS < a->tenants ? f->texts[id].len : 0;
        texts += len > 0;
        tokens += len;
        missed += f->scores[id] > last * (1 + 1e-6F);
    }
    assert_int_equal(missed, 0);
    assert_int_equal(got->counted.texts, texts);
    assert_int_equal(got->counted.tokens, tokens);
}

/* Holds the postings of every 41st point, and of one that is not there, against their texts. */
static void check_postings(struct fixture *f, const struct asked *a, const struct filter *filter)
{
    enum { STEP = 41, IDS = (POINTS / STEP < 500 ? POINTS / STEP : 500) + 1 };
    struct point_id ids[IDS];
    char text[PAYLOAD_MAX];
    struct shard_words got;
    for (uint32_t i = 0; i < IDS; i++) {
        ids[i] = point_id_num(i + 1 < IDS ? POINTS - 1 - (i * STEP) : POINTS);
    }
    const struct shard_ask_words q = { SLICE_LIT("t"), print_words(a, text), filter, 0, ids, IDS };
    struct arena arena = arena_make(8U << 20);
    assert_int_equal(shard_words(f->rig.shard, &q, &arena, &got, NULL), SHOAL_OK);
    assert_int_equal(got.listed, IDS);
    uint32_t *times = arena_array(&arena, got.len * IDS, sizeof(*times));
    for (size_t i = 0; i < got.postings_len; i++) {
        const struct shard_posting p = got.postings[i];
        assert_true(p.point + 1 < IDS && p.word < got.len);
        assert_int_equal(got.lengths[p.point], f->texts[ids[p.point].value.num].len);
        times[p.word * IDS + p.point] += p.times;
    }
    for (size_t i = 0; i < got.len; i++) {
        const uint32_t word = word_of(a, got.codes[i]);
        for (uint32_t point = 0; point + 1 < IDS; point++) {
            const uint64_t id = ids[point].value.num;
            uint32_t wanted = 0;
            for (uint32_t w = 0; id % TENANTS < a->tenants && w < f->texts[id].len; w++) {
                wanted += f->texts[id].words[w] == word;
            }
            assert_int_equal(times[i * IDS + point], wanted);
        }
    }
    arena_release(&arena);
}

static uint64_t check(struct fixture *f, const struct asked *a)
{
    char json[PAYLOAD_MAX];
    struct answer got = { .len = 0 };
    (void)snprintf(json, sizeof(json), "{\"must\":[{\"key\":\"n\",\"range\":{\"lt\":%u}}]}",
                   a->tenants);
    const struct filter *filter = a->tenants < TENANTS ? test_filter(json) : NULL;
    assert_int_equal(ask(f, a, filter, &got), SHOAL_OK);
    expect_model(f, a, &got);
    check_postings(f, a, filter);
    return got.steps;
}

/* --- tests ------------------------------------------------------------------------------------ */

static const struct asked usual = {
    .words = { 0, 1, 2, 60 }, .len = 4, .tenants = TENANTS, .hits = 10, .k = 1.2F, .b = 0.75F
};

static void test_a_search_reads_little_of_common_words(void **state)
{
    struct fixture *f = *state;
    /* The three common words have more postings than there are points. */
    assert_true(check(f, &usual) < POINTS / 4);
    write_texts(f, POINTS - 1, 1);
    assert_true(check(f, &usual) < POINTS / 4);
}

static void test_hits_are_those_of_scoring_every_text(void **state)
{
    static const uint32_t tenants[] = { TENANTS, TENANTS, TENANTS, 500, 20, 1 };
    static const float ks[] = { 1.2F, 1.2F, 0, 30 };
    static const float bs[] = { 0.75F, 0.75F, 0, 1 };
    struct fixture *f = *state;
    for (uint32_t round = 0; round < 120; round++) {
        struct asked a = { .len = 1 + below(f, QUERY_MAX) };
        a.tenants = tenants[round % 6];
        a.listed = round % 12 == 0 ? 1 + below(f, POINTS - LISTED) : 0;
        a.hits = 1 + below(f, HITS_MAX);
        a.k = ks[below(f, 4)];
        a.b = bs[below(f, 4)];
        for (uint32_t i = 0; i < a.len; i++) {
            a.words[i] = below(f, 4) == 0 ? below(f, WORDS + 10) : draw_word(f);
        }
        (void)check(f, &a);
    }
}

static void test_a_change_shows_in_the_next_search(void **state)
{
    struct fixture *f = *state;
    for (uint32_t round = 0; round < 6; round++) {
        struct answer got = { .len = 0 };
        assert_int_equal(ask(f, &usual, NULL, &got), SHOAL_OK);
        const struct point_id id = got.hits[0].id;
        const struct slice payload = SLICE_LIT("{\"n\":0,\"t\":\"w0 w0\"}");
        const struct op op = rig_ids_op(OP_OVERWRITE_PAYLOAD, &id, 1, &payload);
        if (round % 3 == 0) {
            assert_int_equal(rig_delete(&f->rig, id), 1);
            f->texts[id.value.num].len = 0;
        } else if (round % 3 == 1) {
            assert_int_equal(rig_do(&f->rig, &op), 1);
            f->texts[id.value.num] = (struct text){ .len = 2 };
        } else {
            write_texts(f, (uint32_t)id.value.num, 1);
        }
        (void)check(f, &usual);
    }
}

static void test_each_failed_allocation_is_told(void **state)
{
    struct fixture *f = *state;
    bool failed = true;
    rig_optimize(&f->rig); /* Afterwards no other thread allocates. */
    for (long nth = 0; failed; nth++) {
        struct answer got = { .len = 0 };
        test_heap_fail_at(nth);
        const enum shoal_err rc = ask(f, &usual, NULL, &got);
        failed = test_heap_fail_never();
        if (rc == SHOAL_OK) {
            expect_model(f, &usual, &got);
        } else {
            assert_true(failed && rc == SHOAL_ENOMEM);
        }
    }
}

int main(void)
{
    test_heap_install();
    seed = test_seed();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_search_reads_little_of_common_words),
        cmocka_unit_test(test_hits_are_those_of_scoring_every_text),
        cmocka_unit_test(test_a_change_shows_in_the_next_search),
        cmocka_unit_test(test_each_failed_allocation_is_told),
    };
    return cmocka_run_group_tests_name("shard text", tests, setup, teardown);
}
