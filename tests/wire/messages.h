/* Every message of the wire, each as a sample and as a way from bytes over the struct back to
 * bytes. What a test or a fuzz target does with one message it does with all. */
#ifndef SHOAL_TESTS_WIRE_MESSAGES_H
#define SHOAL_TESTS_WIRE_MESSAGES_H

#include "wire/points_message.h"

static const struct wire_meta meta_sample = { .timeout_ms = 1500, .trace_id = 0x0123456789abcdef };

static const float floats_sample[] = { 1.0f, -2.5f, 1e-30f, 0.0f, 3.0f, 4.0f };

static const struct point_id ids_sample[] = {
    { .kind = POINT_ID_NUM, .value.num = UINT64_MAX },
    { .kind = POINT_ID_UUID, .value.uuid = { 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15 } },
};

static const struct slice texts_sample[] = { { "{\"a\":\"\xc3\xa9\"}", 10 }, { NULL, 0 } };

/* A space of each kind; the first point has a vector in all of them, the second in one. */
#define SPACES_SAMPLE                            \
    {                                            \
        .len = 3, .list = {                      \
            { { "", 0 }, VECTOR_DENSE, 4 },      \
            { { "title", 5 }, VECTOR_MULTI, 1 }, \
            { { "words", 5 }, VECTOR_SPARSE, 1 } \
        }                                        \
    }
static const struct vectors vectors_sample[] = {
    { .of = { floats_sample, floats_sample + 4, floats_sample }, .len = { 0, 2, 4 } },
    { .of = { NULL, floats_sample + 5 }, .len = { 0, 1 } }
};

static struct shard_record hits_sample[] = {
    { .id = { .kind = POINT_ID_NUM, .value.num = 7 },
      .version = 3,
      .score = 0.5f,
      .payload = { "{}", 2 },
      .vectors = &vectors_sample[0] },
    { .id = { .kind = POINT_ID_NUM, .value.num = 8 }, .version = UINT64_MAX, .score = -1.0f },
};

static uint64_t codes_sample[] = { UINT64_C(1) << 63, UINT64_MAX };
static const struct wire_call call_sample = { .op = { "GET /collections", 16 },
                                              .json = { "{}", 2 } };
static const struct wire_upsert upsert_sample = { .collection = { "books", 5 },
                                                  .op_id = { 9, 8, 7 },
                                                  .wait = true,
                                                  .points_len = 2,
                                                  .spaces = SPACES_SAMPLE,
                                                  .ids = ids_sample,
                                                  .vectors = vectors_sample,
                                                  .payloads = texts_sample };
static const struct slice shard_keys_sample[] = { { "7", 1 }, { "\"eu\"", 4 } };
static const struct wire_upsert keyed_sample = { .collection = { "books", 5 },
                                                 .points_len = 2,
                                                 .spaces = SPACES_SAMPLE,
                                                 .ids = ids_sample,
                                                 .vectors = vectors_sample,
                                                 .payloads = texts_sample,
                                                 .shard_keys = shard_keys_sample };
#define wire_encode_keyed wire_encode_upsert
#define wire_decode_keyed wire_decode_upsert
static const struct wire_nearest nearest_sample[] = {
    { .dim = 4, .vector = floats_sample, .limit = 10, .ef = 99, .with_payload = true },
    { .using = { "title", 5 },
      .filter = { "{}", 2 },
      .dim = 2,
      .vector = floats_sample + 4,
      .limit = 1,
      .exact = true,
      .has_threshold = true,
      .threshold = 0.25f,
      .with_vector = true },
};
static const struct wire_read read_sample = { .kind = WIRE_READ_NEAREST,
                                              .collection = { "books", 5 },
                                              .credential = { "key", 3 },
                                              .latest = true,
                                              .with_vectors = true,
                                              .has_vector_name = true,
                                              .vector_name = { "title", 5 },
                                              .shard_key = { "7", 1 },
                                              .ids = ids_sample,
                                              .ids_len = 2,
                                              .offset = &ids_sample[1],
                                              .limit = 100,
                                              .filter = { "{}", 2 },
                                              .searches = nearest_sample,
                                              .searches_len = 2 };
static const uint32_t hit_counts_sample[] = { 0, 2 };
static const struct wire_points points_sample = { .spaces = SPACES_SAMPLE,
                                                  .records = hits_sample,
                                                  .len = 2,
                                                  .shard_keys = shard_keys_sample,
                                                  .next = &ids_sample[1],
                                                  .counts = hit_counts_sample,
                                                  .searches_len = 2,
                                                  .shards_asked = 3,
                                                  .shards_answered = 2 };
static const struct wire_search search_sample = {
    .collection = { "books", 5 },
    .using = { "title", 5 },
    .offset = 2,
    .of = { .shard = 3,
            .what = { .spaces = 0x8001 },
            .search = { .space = 15,
                        .kind = VECTOR_MULTI,
                        .dim = 3,
                        .distance = DISTANCE_EUCLID,
                        .vector = floats_sample,
                        .vector_len = 6,
                        .scorer = { .kind = SCORER_SUM, .examples_len = 1, .positives_len = 1 },
                        .ids = ids_sample,
                        .ids_len = 2,
                        .formula = { .sources = 1, .scores = floats_sample },
                        .text = { .key = { "a", 1 },
                                  .codes = codes_sample,
                                  .weights = floats_sample,
                                  .len = 2,
                                  .k = 1.5f },
                        .k = 10,
                        .params = { .ef = 99,
                                    .nprobe = 4,
                                    .min_recall = 0.9f,
                                    .exact = true,
                                    .no_rescore = true,
                                    .oversampling = 2.5f },
                        .has_threshold = true,
                        .threshold = 0.25f },
            .filter_json = { "{\"must\":[]}", 11 },
            .formula_json = { "{\"formula\":1}", 13 } }
};
static const struct shard_request shard_write_sample = {
    .kind = SHARD_WRITE, .shard = 16, .write = { .until = SHARD_SOON, .op = { "12345", 5 } }
};
static const struct shard_request fetch_sample = {
    .kind = SHARD_FETCH,
    .shard = 16,
    .what = { .with_payload = true, .spaces = 1, .path = { "a[].b", 5 } },
    .fetch = { .ids = ids_sample, .len = 2 },
};
static const struct point_id five = { .kind = POINT_ID_NUM, .value.num = 5 };
static const struct shard_request scroll_sample = {
    .kind = SHARD_SCROLL,
    .shard = 16,
    .scroll = { .offset = &five, .limit = 100, .what = { .spaces = 2 } },
};
static const struct order_value orders_sample[] = { { .is_integer = true, .of.integer = INT64_MIN },
                                                    { .of.real = 2.5 } };
static const struct shard_request order_sample = {
    .kind = SHARD_ORDER,
    .shard = 16,
    .order = { .key = { "a.b", 3 },
               .descending = true,
               .has_start = true,
               .start = { .of.real = -1.5 },
               .limit = 9,
               .what = { .spaces = 2 } },
};
static const struct shard_request facet_sample = {
    .kind = SHARD_FACET,
    .shard = 16,
    .filter_json = { "{}", 2 },
    .facet = { .key = { "a", 1 }, .after = { "s\0\1", 3 }, .limit = 5 },
};
static const uint32_t terms_list_sample[] = { 3, 77, UINT32_MAX };
static const struct shard_request terms_sample = {
    .kind = SHARD_TERMS,
    .shard = 3,
    .filter_json = { "{}", 2 },
    .terms = { .space = 2, .terms = terms_list_sample, .len = 3 },
};
static const struct shard_request words_sample = {
    .kind = SHARD_WORDS, .shard = 3, .words = { .key = { "a", 1 }, .text = { "a fox", 5 } }
};
static const struct shard_request count_sample = { .kind = SHARD_COUNT,
                                                   .shard = 16,
                                                   .filter_json = { "{}", 2 } };
static const struct wire_piece piece_sample = {
    .of = UINT64_MAX, .member = 7, .offset = 1ull << 40, .bytes = { "12345", 5 }
};
static const struct slice piece_reply_sample = { "1234567", 7 };
static const struct wire_stream_ref stream_ref_sample = { .stream = UINT64_MAX,
                                                          .from = 3,
                                                          .wait_ms = 1000 };
static const struct wire_embed embed_sample = { .texts_len = 2, .texts = texts_sample };

static const struct shard_answer write_reply_sample = { .written = { .index = 77,
                                                                     .visible = true } };
static const struct shard_answer search_reply_sample = { .records = hits_sample,
                                                         .len = 2,
                                                         .spaces = SPACES_SAMPLE,
                                                         .shards_asked = 3,
                                                         .shards_answered = 2,
                                                         .took_ns = 12345,
                                                         .plan.text = "hnsw" };
static const struct point_id nine = { .kind = POINT_ID_NUM, .value.num = 9 };
static const struct shard_answer records_sample = { .records = hits_sample,
                                                    .len = 2,
                                                    .spaces = SPACES_SAMPLE,
                                                    .next = &nine,
                                                    .orders = orders_sample };
static const struct shard_facet_value facet_values_sample[] = {
    { .place = { "sx\0\1", 4 }, .value = { .kind = SCALAR_TEXT, .text = { "x", 1 } }, .count = 9 },
    { .place = { "i", 1 },
      .value = { .kind = SCALAR_INTEGER, .negative = true, .bits = UINT64_MAX },
      .count = 1 },
};
static const struct shard_answer facet_reply_sample = { .facets = facet_values_sample,
                                                        .len = 2,
                                                        .more = true };
static uint64_t counts_sample[] = { 1, 0, UINT64_MAX };
static const struct shard_answer words_reply_sample = {
    .words = { .texts = 7, .tokens = 99, .len = 2, .codes = codes_sample, .counts = codes_sample }
};
static const struct shard_answer terms_reply_sample = {
    .terms = { .rows = 9, .len = 3, .counts = counts_sample }
};
static const struct shard_answer count_reply_sample = { .count = 340000 };
static const uint64_t stream_id_sample = 0xfeedfeedfeedfeed;
static const struct wire_stream_pieces stream_pieces_sample = { .pieces_len = 2,
                                                                .pieces = texts_sample,
                                                                .done = true };
static const struct slice json_sample = { "{\"result\":true}", 15 };
static const struct wire_answer answer_sample = { .json = { "{\"result\":true}", 15 },
                                                  .session = { "1-feed-10.4d-9", 14 } };
static const struct wire_embed_reply embed_reply_sample = {
    .texts_len = 2, .dim = 3, .vectors = floats_sample, .tokens = 12
};

/* The kind each message is sent under (the first where there are two). */
#define MESSAGES_LIST(REQUEST, REPLY)                                 \
    REQUEST(call, struct wire_call, WIRE_CALL)                        \
    REQUEST(upsert, struct wire_upsert, WIRE_UPSERT)                  \
    REQUEST(keyed, struct wire_upsert, WIRE_UPSERT_KEYED)             \
    REQUEST(read, struct wire_read, WIRE_READ)                        \
    REPLY(points, struct wire_points, WIRE_POINTS)                    \
    REQUEST(search, struct wire_search, WIRE_SHARD_SEARCH)            \
    REQUEST(piece, struct wire_piece, WIRE_SHARD_PIECE_PUT)           \
    REQUEST(stream_ref, struct wire_stream_ref, WIRE_STREAM_NEXT)     \
    REQUEST(embed, struct wire_embed, WIRE_EMBED)                     \
    REPLY(stream_id, uint64_t, WIRE_STREAM_OPEN)                      \
    REPLY(stream_pieces, struct wire_stream_pieces, WIRE_STREAM_NEXT) \
    REPLY(piece_reply, struct slice, WIRE_SHARD_PIECE_GET)            \
    REPLY(json, struct slice, WIRE_CALL)                              \
    REPLY(answer, struct wire_answer, WIRE_CALL)                      \
    REPLY(embed_reply, struct wire_embed_reply, WIRE_EMBED)

/* Of shards. */
#define SHARD_MESSAGES_LIST(REQUEST, REPLY)           \
    REQUEST(shard_write)                              \
    REQUEST(fetch)                                    \
    REQUEST(scroll)                                   \
    REQUEST(order)                                    \
    REQUEST(facet)                                    \
    REQUEST(terms)                                    \
    REQUEST(words)                                    \
    REQUEST(count)                                    \
    REPLY(write_reply, SHARD_WRITE, WIRE_UPSERT)      \
    REPLY(search_reply, SHARD_SEARCH, WIRE_SEARCH)    \
    REPLY(records, SHARD_FETCH, WIRE_SHARD_FETCH)     \
    REPLY(count_reply, SHARD_COUNT, WIRE_SHARD_COUNT) \
    REPLY(facet_reply, SHARD_FACET, WIRE_SHARD_FACET) \
    REPLY(terms_reply, SHARD_TERMS, WIRE_SHARD_TERMS) \
    REPLY(words_reply, SHARD_WORDS, WIRE_SHARD_WORDS)

struct message_case {
    const char *name;
    bool is_reply;
    /* Appends the sample's frame. */
    enum shoal_err (*sample)(struct buf *out);
    /* Reads a whole frame into the struct and appends what the struct encodes to. */
    enum shoal_err (*again)(struct slice message, struct arena *arena, struct buf *out,
                            struct errbuf *why);
};

#define REQUEST_CASE(name, type, kind_sent)                                                        \
    static enum shoal_err name##_make(struct buf *out)                                             \
    {                                                                                              \
        return wire_encode_##name(out, kind_sent, &meta_sample, &name##_sample);                   \
    }                                                                                              \
    static enum shoal_err name##_again(struct slice message, struct arena *arena, struct buf *out, \
                                       struct errbuf *why)                                         \
    {                                                                                              \
        struct frame f;                                                                            \
        type msg;                                                                                  \
        enum shoal_err rc = frame_decode(message, &f, why);                                        \
        if (rc == SHOAL_OK) {                                                                      \
            rc = wire_decode_##name(&f, arena, &msg, why);                                         \
        }                                                                                          \
        const struct wire_meta meta = { .timeout_ms = f.timeout_ms, .trace_id = f.trace_id };      \
        return rc != SHOAL_OK ? rc : wire_encode_##name(out, (enum wire_kind)f.kind, &meta, &msg); \
    }
#define REPLY_CASE(name, type, kind_sent)                                                          \
    static enum shoal_err name##_make(struct buf *out)                                             \
    {                                                                                              \
        return wire_reply_##name(out, kind_sent, meta_sample.trace_id, &name##_sample);            \
    }                                                                                              \
    static enum shoal_err name##_again(struct slice message, struct arena *arena, struct buf *out, \
                                       struct errbuf *why)                                         \
    {                                                                                              \
        struct frame f;                                                                            \
        type msg;                                                                                  \
        enum shoal_err rc = frame_decode(message, &f, why);                                        \
        if (rc == SHOAL_OK) {                                                                      \
            rc = wire_read_##name(message, arena, &msg, why);                                      \
        }                                                                                          \
        return rc != SHOAL_OK ? rc : wire_reply_##name(out, f.kind, f.trace_id, &msg);             \
    }
MESSAGES_LIST(REQUEST_CASE, REPLY_CASE)
#undef REQUEST_CASE
#undef REPLY_CASE

static enum shoal_err request_again(enum shard_request_kind kind, struct slice message,
                                    struct arena *arena, struct buf *out, struct errbuf *why)
{
    struct frame f;
    struct shard_request q;
    enum shoal_err rc = frame_decode(message, &f, why);
    if (rc == SHOAL_OK) {
        rc = wire_decode_shard(&f, arena, &q, why);
    }
    if (rc == SHOAL_OK && q.kind != kind) {
        rc = err_set(why, SHOAL_EPROTO, "another request");
    }
    const struct wire_meta meta = { .timeout_ms = f.timeout_ms, .trace_id = f.trace_id };
    return rc != SHOAL_OK ? rc : wire_encode_shard(out, &meta, &q);
}

#define SHARD_REQUEST_CASE(name)                                                                   \
    static enum shoal_err name##_make(struct buf *out)                                             \
    {                                                                                              \
        return wire_encode_shard(out, &meta_sample, &name##_sample);                               \
    }                                                                                              \
    static enum shoal_err name##_again(struct slice message, struct arena *arena, struct buf *out, \
                                       struct errbuf *why)                                         \
    {                                                                                              \
        return request_again(name##_sample.kind, message, arena, out, why);                        \
    }
#define SHARD_REPLY_CASE(name, kind_asked, kind_sent)                                              \
    static enum shoal_err name##_make(struct buf *out)                                             \
    {                                                                                              \
        const struct frame asked = { .kind = (kind_sent), .trace_id = meta_sample.trace_id };      \
        return wire_reply_shard(out, &asked, kind_asked, &name##_sample);                          \
    }                                                                                              \
    static enum shoal_err name##_again(struct slice message, struct arena *arena, struct buf *out, \
                                       struct errbuf *why)                                         \
    {                                                                                              \
        struct frame f;                                                                            \
        struct shard_answer a;                                                                     \
        enum shoal_err rc = frame_decode(message, &f, why);                                        \
        if (rc == SHOAL_OK) {                                                                      \
            rc = wire_read_shard(message, kind_asked, arena, &a, why);                             \
        }                                                                                          \
        return rc != SHOAL_OK ? rc : wire_reply_shard(out, &f, kind_asked, &a);                    \
    }
SHARD_MESSAGES_LIST(SHARD_REQUEST_CASE, SHARD_REPLY_CASE)
#undef SHARD_REQUEST_CASE
#undef SHARD_REPLY_CASE

static const struct message_case message_cases[] = {
#define REQUEST_ROW(name, type, kind_sent) { #name, false, name##_make, name##_again },
#define REPLY_ROW(name, type, kind_sent) { #name, true, name##_make, name##_again },
    MESSAGES_LIST(REQUEST_ROW, REPLY_ROW)
#define SHARD_REQUEST_ROW(name) { #name, false, name##_make, name##_again },
        SHARD_MESSAGES_LIST(SHARD_REQUEST_ROW, REPLY_ROW)
#undef SHARD_REQUEST_ROW
#undef REQUEST_ROW
#undef REPLY_ROW
};

#define MESSAGE_CASES (sizeof(message_cases) / sizeof(message_cases[0]))

#endif
