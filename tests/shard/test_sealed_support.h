/* A seeded shard with something of everything, and questions of every kind whose answers are exact.
 * An answer is printed, so that two can be compared. Everything is static. */
#ifndef SHOAL_TESTS_SHARD_TEST_SEALED_SUPPORT_H
#define SHOAL_TESTS_SHARD_TEST_SEALED_SUPPORT_H

#include "base/hash.h"
#include "base/point/hidden_members.h"
#include "shard/sealed/sealed.h"
#include "tests/shard/test_shard_rig.h"
#include "tests/support/memory_source.h"

#define SAMPLE_DIM 16
#define SAMPLE_BATCH 500
#define SAMPLE_ATTACHMENTS 6

static const char sample_range_filter[] =
    "{\"must\":[{\"key\":\"n\",\"range\":{\"gte\":200,\"lt\":450}}],"
    "\"must_not\":[{\"key\":\"tag\",\"match\":{\"any\":[\"t1\",\"t2\"]}}]}";
static const char *const sample_filters[] = {
    NULL,
    "{\"must\":[{\"key\":\"tag\",\"match\":{\"value\":\"t3\"}}]}",
    sample_range_filter,
    "{\"must\":[{\"key\":\"text\",\"match\":{\"text\":\"w5\"}}]}",
    "{\"must\":[{\"key\":\"plain\",\"match\":{\"value\":4}}]}", /* It has no index. */
};
#define SAMPLE_FILTERS (sizeof(sample_filters) / sizeof(*sample_filters))

enum sample_question {
    ASK_EXACT,
    ASK_SPARSE,
    ASK_LISTED,
    ASK_GROUPS,
    ASK_WORDS,
    ASK_BM25,
    ASK_SCROLL,
    ASK_ORDER,
    ASK_COUNT,
    ASK_FACET,
    ASK_FETCH,
    ASK_ATTACHMENTS,
    ASK_INFO,
    ASK_KINDS
};
#define SAMPLE_QUESTIONS (ASK_KINDS * SAMPLE_FILTERS)

static inline struct schema sample_schema(void)
{
    struct schema schema = schema_single(SAMPLE_DIM, DISTANCE_EUCLID);
    schema.spaces[schema.spaces_len++] = (struct space){
        .name = "sparse", .kind = VECTOR_SPARSE, .dim = 1, .distance = DISTANCE_DOT
    };
    return schema;
}

static inline struct point_id sample_id(uint64_t n)
{
    struct point_id id = { .kind = POINT_ID_UUID };
    const uint64_t halves[] = { hash64(&n, sizeof(n)), n };
    memcpy(id.value.uuid, halves, sizeof(halves));
    return n % 3 == 0 ? point_id_num(n) : id;
}

/* Some points have no payload, and some have expired or expire in the far future. */
static inline struct slice sample_payload(const struct rand_source *r, uint64_t n,
                                          struct arena *arena)
{
    struct buf b = buf_make(4096);
    struct slice out = { NULL, 0 };
    if (n % 50 == 7) {
        return out;
    }
    (void)buf_printf(&b, "{\"own\":\"<%" PRIu64 ">\",\"tag\":\"t%u\",\"n\":%u,\"plain\":%u,", n,
                     (unsigned)rand_below(r, 10), (unsigned)rand_below(r, 1000),
                     (unsigned)rand_below(r, 20));
    if (n % 40 == 9) {
        (void)buf_printf(&b, "\"" EXPIRES_MEMBER "\":\"%s-01-01T00:00:00Z\",",
                         n % 80 == 9 ? "2001" : "2201");
    }
    (void)buf_append_str(&b, "\"text\":\"");
    for (uint64_t words = 5 + rand_below(r, 60); words > 0; words--) {
        (void)buf_printf(&b, "w%u ", (unsigned)rand_below(r, 1 + rand_below(r, 400)));
    }
    (void)buf_append_str(&b, "\"}");
    assert_int_equal(buf_keep(&b, arena, &out), SHOAL_OK);
    return out;
}

struct sample_sparse {
    uint32_t indices[2];
    float values[2];
};

static inline void sample_upsert(struct rig *rig, const struct rand_source *r, uint64_t first,
                                 uint32_t len)
{
    static struct point_id ids[SAMPLE_BATCH];
    static struct slice payloads[SAMPLE_BATCH];
    static struct vectors vectors[SAMPLE_BATCH];
    static float dense[SAMPLE_BATCH][SAMPLE_DIM];
    static struct sample_sparse sparse[SAMPLE_BATCH];
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    for (uint32_t i = 0; i < len; i++) {
        ids[i] = sample_id(first + i);
        payloads[i] = sample_payload(r, first + i, &arena);
        test_vector(r, DISTANCE_EUCLID, SAMPLE_DIM, dense[i]);
        sparse[i] = (struct sample_sparse){ { i % 7, 7 + (i % 11) }, { dense[i][0], dense[i][1] } };
        vectors[i] = (struct vectors){ .of = { dense[i], &sparse[i] }, .len = { 0, 4 } };
    }
    struct op op = { .kind = OP_UPSERT,
                     .points_len = len,
                     .points = ids,
                     .of = { { .dim = SAMPLE_DIM }, { VECTOR_SPARSE, 1 } },
                     .vectors = vectors,
                     .payloads = payloads };
    rig_op_id(rig, &op);
    (void)rig_do(rig, &op);
}

static inline void sample_edit(struct rig *rig, enum op_kind kind, uint64_t n, struct slice bytes)
{
    const struct point_id id = sample_id(n);
    const struct op op = rig_ids_op(kind, &id, 1, &bytes);
    (void)rig_do(rig, &op);
}

/* It ends with segments that have dead rows, growing rows, words in memory, and a draft. */
static inline void sample_fill(struct rig *rig, const struct rand_source *r, uint32_t batches)
{
    static const char *const indexes[] = {
        "{\"field_name\":\"tag\",\"field_schema\":\"keyword\"}",
        "{\"field_name\":\"text\",\"field_schema\":{\"type\":\"text\",\"scoring\":true}}",
        "{\"field_name\":\"n\",\"field_schema\":\"integer\"}",
    };
    static char bytes[100000];
    for (size_t i = 0; i < sizeof(indexes) / sizeof(*indexes); i++) {
        const struct slice definition = slice_from_str(indexes[i]);
        (void)rig_do(rig, &(struct op){ .kind = OP_CREATE_INDEX, .payloads = &definition });
    }
    for (uint32_t i = 0; i < batches; i++) {
        sample_upsert(rig, r, (uint64_t)i * SAMPLE_BATCH, SAMPLE_BATCH);
        if (i == batches * 3 / 4) {
            rig_optimize(rig);
        }
    }
    sample_upsert(rig, r, 100, 40);
    (void)rig_delete(rig, sample_id(200));
    sample_edit(rig, OP_SET_PAYLOAD, 201, SLICE_LIT("{\"" REVISION_MEMBER "\":\"r1\"}"));
    sample_edit(rig, OP_SET_PAYLOAD, 202, SLICE_LIT("{\"" HIDES_MEMBER "\":[\"r1\"]}"));
    for (uint64_t n = 0; n < SAMPLE_ATTACHMENTS; n++) {
        r->fill(r->arg, bytes, sizeof(bytes));
        sample_edit(rig, OP_ATTACH, n, slice_make(bytes, n % 2 == 0 ? sizeof(bytes) - n : 900));
    }
}

/* --- questions -------------------------------------------------------------------------------- */

static inline void sample_print_id(const struct point_id *id, uint64_t version, struct buf *out)
{
    char text[POINT_ID_TEXT_MAX];
    (void)point_id_print(id, text);
    (void)buf_printf(out, "%s@%" PRIu64 " ", text, version);
}

static inline void sample_print(const struct shard_answer *a, struct buf *out)
{
    (void)buf_printf(out, "%zu, count %" PRIu64 ", points %" PRIu64 ", texts %" PRIu64 " %" PRIu64,
                     a->len, a->count, a->info.points, a->words.texts, a->words.tokens);
    for (size_t i = 0; i < a->len; i++) {
        (void)buf_append_char(out, '\n');
        if (a->hits != NULL) {
            sample_print_id(&a->hits[i].id, a->hits[i].version, out);
            (void)buf_printf(out, "%.4g ", (double)a->hits[i].score);
        }
        if (a->records != NULL) {
            const struct shard_record *r = &a->records[i];
            sample_print_id(&r->id, r->version, out);
            (void)buf_printf(out, "%zu %" PRIx64 " %" PRIx64, r->payload.len,
                             hash64(r->payload.data, r->payload.len),
                             r->vectors != NULL ? hash64(r->vectors->of[0], 4 * SAMPLE_DIM) : 0);
        }
        if (a->facets != NULL) {
            (void)buf_printf(out, "%" PRIx64 " %" PRIu64,
                             hash64(a->facets[i].place.data, a->facets[i].place.len),
                             a->facets[i].count);
        }
    }
    for (size_t i = 0; i < a->words.len; i++) {
        (void)buf_printf(out, "\n%" PRIu64, a->words.counts[i]);
    }
    for (size_t i = 0; i < a->fields_len; i++) {
        (void)buf_printf(out, "\n%s %" PRIu64, a->fields[i].type, a->fields[i].points);
    }
    if (a->next != NULL) {
        sample_print_id(a->next, 0, out);
    }
}

static inline struct shard_request sample_search(enum sample_question kind, size_t number,
                                                 struct arena *arena)
{
    static const struct sample_sparse sparse = { { 2, 9 }, { 1, -0.5F } };
    float *vector = arena_array(arena, SAMPLE_DIM, sizeof(*vector));
    for (size_t i = 0; i < SAMPLE_DIM; i++) {
        vector[i] = (float)((number * 31 + i * 17) % 13) / 6 - 1;
    }
    struct shard_request q = { .kind = SHARD_SEARCH,
                               .what = { .with_payload = true, .spaces = number % 2 },
                               .search = { .vector = vector, .k = 40, .params.exact = true } };
    if (kind == ASK_SPARSE) {
        q.search.space = 1;
        q.search.vector = (const void *)&sparse;
        q.search.vector_len = 4;
    }
    if (kind == ASK_GROUPS) {
        q.search.groups = (struct shard_groups){ SLICE_LIT("tag"), 3, 4, 4, true };
    }
    return q;
}

static inline struct shard_request sample_request(size_t number, struct arena *arena)
{
    const enum sample_question kind = number % ASK_KINDS;
    struct point_id *ids = arena_array(arena, 100, sizeof(*ids));
    const struct shard_fetch what = { .with_payload = true };
    struct shard_request q = sample_search(kind, number, arena);
    for (uint64_t i = 0; i < 100; i++) {
        ids[i] = sample_id(kind == ASK_ATTACHMENTS ? i : 200 + i * i);
    }
    switch (kind) {
    case ASK_LISTED:
        q.search.ids = ids;
        q.search.ids_len = 100;
        return q;
    case ASK_WORDS:
    case ASK_BM25:
        return (struct shard_request){ .kind = SHARD_WORDS,
                                       .words = { .key = SLICE_LIT("text"),
                                                  .text = SLICE_LIT("w3 w77 w300") } };
    case ASK_SCROLL:
        return (struct shard_request){ .kind = SHARD_SCROLL,
                                       .scroll = { &ids[number], 150, .what = what } };
    case ASK_ORDER:
        return (struct shard_request){ .kind = SHARD_ORDER,
                                       .order = { SLICE_LIT("n"), number % 2 == 0, .limit = 90,
                                                  .what = what } };
    case ASK_COUNT: return (struct shard_request){ .kind = SHARD_COUNT };
    case ASK_FACET:
        return (struct shard_request){
            .kind = SHARD_FACET,
            .facet = { number % 2 == 0 ? SLICE_LIT("tag") : SLICE_LIT("n"), .limit = 300 }
        };
    case ASK_FETCH:
        return (struct shard_request){ .kind = SHARD_FETCH,
                                       .what = { .with_payload = true, .spaces = 3 },
                                       .fetch = { ids, 100, NULL } };
    case ASK_ATTACHMENTS:
        return (struct shard_request){ .kind = SHARD_FETCH,
                                       .what.attachment = true,
                                       .fetch = { ids, SAMPLE_ATTACHMENTS + 1, NULL } };
    case ASK_INFO: return (struct shard_request){ .kind = SHARD_INFO };
    default: return q;
    }
}

/* Appends the answer to one of SAMPLE_QUESTIONS. */
static inline enum shoal_err sample_ask(struct shard *s, size_t number, struct buf *out,
                                        struct errbuf *why)
{
    static const float weights[] = { 0.5F, 1.25F, 3 };
    SCOPED(arena_release) struct arena arena = arena_make(SIZE_MAX);
    const struct filter *filter = test_filter(sample_filters[number / ASK_KINDS]);
    struct shard_request q = sample_request(number % 100, &arena);
    struct shard_answer a;
    if (shard_request_filter(&q) != NULL) {
        *shard_request_filter(&q) = filter;
    }
    TRY(shard_answer(s, &q, &arena, &a) == SHOAL_OK ? SHOAL_OK : (*why = a.why, a.rc));
    if (number % ASK_KINDS == ASK_BM25) {
        const struct shard_text text = { q.words.key, a.words.codes, weights, a.words.len,
                                         1.2F,        0.75F,         35 };
        q = (struct shard_request){ .kind = SHARD_SEARCH,
                                    .what.with_payload = true,
                                    .search = { .text = text, .k = 25, .filter = filter } };
        TRY(shard_answer(s, &q, &arena, &a) == SHOAL_OK ? SHOAL_OK : (*why = a.why, a.rc));
    }
    sample_print(&a, out);
    return SHOAL_OK;
}

#endif
