/* The tables of all messages (message_table.h). Rows are in the order in which they are sent. */
#include "base/point/distance.h"
#include "base/zone.h"
#include "wire/message_table.h"
#include "wire/points_message.h"

#include <assert.h>
#include <math.h>

/* --- what lists are made of ------------------------------------------------------------------- */

#define OF struct point_id
static const struct message_row id_rows[] = { { .name = "id", .kind = ROW_ID } };
static const struct message_table id = { TABLE(id_rows, 1), .is_bare = true };
#undef OF

#define OF struct slice
static const struct message_row text_rows[] = {
    { .name = "text", .kind = ROW_TEXT, .max = WIRE_PAYLOAD_MAX },
};
static const struct message_table text = { TABLE(text_rows, 1), .is_bare = true };
static const struct message_row piece_of_stream_rows[] = {
    { .name = "piece", .kind = ROW_TEXT, .max = WIRE_MESSAGE_MAX },
};
static const struct message_table piece_of_stream = { TABLE(piece_of_stream_rows, 1),
                                                      .is_bare = true };
#undef OF

#define OF struct vector_space
static const struct message_row space_rows[] = {
    FIELD(name, SPACE_NAME_MAX),
    FIELD(kind, VECTOR_KINDS - 1),
    FIELD(dim, VECTOR_DIM_MAX),
};

static bool has_dimension(const void *space)
{
    return ((const struct vector_space *)space)->dim > 0;
}

static const struct message_table space = { TABLE(space_rows, 3), .fits = has_dimension };
#undef OF

#define OF struct vectors
static const struct message_row of_point_rows[] = { { .name = "vectors", .kind = ROW_VECTORS } };
static const struct message_table of_point = { TABLE(of_point_rows, 1), .is_bare = true,
                                               .has_vectors = true };
#undef OF

#define OF struct shard_record
static const struct message_row record_rows[] = {
    FIELD(id, 0),
    FIELD(version, UINT64_MAX),
    FIELD(score, 0),
    FIELD(payload, WIRE_MESSAGE_MAX), /* or an attachment */
    FIELD_AS(ROW_VECTORS_AT, vectors),
};
static const struct message_table record = { TABLE(record_rows, 5), .has_vectors = true };
#undef OF

#define OF struct order_value
static const struct message_row order_value_rows[] = {
    FIELD(is_integer, 0), FIELD_AS(ROW_NUMBER, of), /* the bits of either */
};

static bool is_number(const void *value)
{
    const struct order_value *v = value;
    return v->is_integer || isfinite(v->of.real);
}

static const struct message_table order_value = { TABLE(order_value_rows, 2), .fits = is_number };
#undef OF

#define OF struct shard_facet_value
static const struct message_row facet_value_rows[] = {
    FIELD(place, WIRE_PLACE_MAX),  FIELD(value.kind, SCALAR_TEXT),      FIELD(value.negative, 0),
    FIELD(value.bits, UINT64_MAX), FIELD(value.text, WIRE_PAYLOAD_MAX), FIELD(count, UINT64_MAX),
};
static const struct message_table facet_value = { TABLE(facet_value_rows, 6) };
#undef OF

/* --- to a gateway ----------------------------------------------------------------------------- */

#define OF struct wire_call
static const struct message_row call_rows[] = {
    FIELD(op, WIRE_OP_MAX),           FIELD(json, WIRE_MESSAGE_MAX),
    FIELD(session, SESSION_TEXT_MAX), FIELD(credential, WIRE_CREDENTIAL_MAX),
    FIELD(flow, UINT64_MAX),          FIELD(zones, ZONE_LIST_MAX),
};
static const struct message_table call = { TABLE(call_rows, 2) };
#undef OF

#define OF struct slice
static const struct message_row json_rows[] = {
    { .name = "json", .kind = ROW_TEXT, .max = WIRE_MESSAGE_MAX },
};
static const struct message_table json = { TABLE(json_rows, 1) };
#undef OF

#define OF struct wire_answer
static const struct message_row answer_rows[] = {
    FIELD(json, WIRE_MESSAGE_MAX),
    FIELD(session, SESSION_TEXT_MAX),
};
static const struct message_table answer = { TABLE(answer_rows, 1) };
#undef OF

#define OF struct wire_upsert
static const struct message_row upsert_rows[] = {
    FIELD(collection, WIRE_NAME_MAX),
    FIELD_AS(ROW_BYTES, op_id),
    FIELD(wait, 0),
    ROOM(spaces.list, spaces.len, SPACES_MAX, space),
    LIST(ids, points_len, WIRE_POINTS_MAX, id),
    LIST_BY(RULE_ALSO, payloads, points_len, WIRE_POINTS_MAX, text),
    LIST_BY(RULE_ALSO, vectors, points_len, WIRE_POINTS_MAX, of_point),
    FIELD(session, SESSION_TEXT_MAX),
    FIELD(credential, WIRE_CREDENTIAL_MAX),
    LIST_BY(RULE_ALSO | RULE_OR_NONE, shard_keys, points_len, WIRE_POINTS_MAX, text),
};
static const struct message_table upsert = { TABLE(upsert_rows, 7),
                                             .spaces_at = offsetof(OF, spaces) };
#undef OF

#define OF struct wire_nearest
static const struct message_row nearest_rows[] = {
    FIELD(using, SPACE_NAME_MAX),
    FIELD(filter, WIRE_PAYLOAD_MAX),
    FIELD(dim, VECTOR_DIM_MAX),
    FIELD(limit, UINT32_MAX),
    FIELD(ef, UINT32_MAX),
    FIELD(exact, 0),
    FIELD(has_threshold, 0),
    FIELD(threshold, 0),
    FIELD(with_payload, 0),
    FIELD(with_vector, 0),
    RAW(vector, dim),
};
static const struct message_table nearest = { TABLE(nearest_rows, 10), .has_vectors = true };
#undef OF

#define OF struct wire_read
static const struct message_row read_rows[] = {
    FIELD(kind, WIRE_READ_NEAREST),
    FIELD(collection, WIRE_NAME_MAX),
    FIELD(session, SESSION_TEXT_MAX),
    FIELD(credential, WIRE_CREDENTIAL_MAX),
    FIELD(latest, 0),
    FIELD(partial, 0),
    FIELD(with_payload, 0),
    FIELD(with_vectors, 0),
    FIELD(has_vector_name, 0),
    FIELD(vector_name, SPACE_NAME_MAX),
    FIELD(shard_key, WIRE_PAYLOAD_MAX),
    LIST(ids, ids_len, WIRE_POINTS_MAX, id),
    FIELD_AS(ROW_ID_OR_NIL, offset),
    FIELD(limit, UINT32_MAX),
    FIELD(filter, WIRE_PAYLOAD_MAX),
    LIST(searches, searches_len, WIRE_SEARCHES_MAX, nearest),
};

static bool is_read(const void *msg)
{
    const struct wire_read *r = msg;
    return r->kind != WIRE_READ_PAGE || r->limit > 0;
}

static const struct message_table read = { TABLE(read_rows, 16), .fits = is_read };
#undef OF

#define OF struct wire_points
static const struct message_row points_rows[] = {
    ROOM(spaces.list, spaces.len, SPACES_MAX, space),
    LIST(records, len, WIRE_RECORDS_MAX, record),
    LIST_BY(RULE_ALSO | RULE_OR_NONE, shard_keys, len, WIRE_RECORDS_MAX, text),
    FIELD_AS(ROW_ID_OR_NIL, next),
    FIELD(searches_len, WIRE_SEARCHES_MAX),
    FIELD(shards_asked, UINT32_MAX),
    FIELD(shards_answered, UINT32_MAX),
    RAW(counts, searches_len),
};

static bool counts_add_up(const void *msg)
{
    const struct wire_points *p = msg;
    uint64_t sum = 0;
    for (size_t i = 0; i < p->searches_len; i++) {
        sum += p->counts[i];
    }
    return p->searches_len == 0 || sum == p->len;
}

static_assert(offsetof(OF, spaces) > 0, "a table takes 0 for no spaces");
static const struct message_table points = { TABLE(points_rows, 7), .fits = counts_add_up,
                                             .spaces_at = offsetof(OF, spaces) };
#undef OF

#define OF struct wire_stream_ref
static const struct message_row stream_ref_rows[] = {
    FIELD(stream, UINT64_MAX),
    FIELD(from, UINT32_MAX),
    FIELD(wait_ms, UINT32_MAX),
};
static const struct message_table stream_ref = { TABLE(stream_ref_rows, 3) };
#undef OF

#define OF uint64_t
static const struct message_row number_rows[] = {
    { .name = "number", .kind = ROW_NUMBER, .size = sizeof(OF), .max = UINT64_MAX },
};
static const struct message_table stream_id = { TABLE(number_rows, 1) };
#undef OF

#define OF struct wire_stream_pieces
static const struct message_row stream_pieces_rows[] = {
    LIST(pieces, pieces_len, WIRE_POINTS_MAX, piece_of_stream),
    FIELD(done, 0),
};
static const struct message_table stream_pieces = { TABLE(stream_pieces_rows, 2) };
#undef OF

/* --- requests to a shard ---------------------------------------------------------------------- */

#define OF struct wire_search

/* The words of all vectors. Only one of `vector_len` and `lens` says how long a vector is: who read
 * it by the other would go on behind the message. */
static size_t count_words(const void *msg)
{
    const struct shard_query *q = &((const struct wire_search *)msg)->of.search;
    const uint32_t len = q->scorer.examples_len;
    const uint32_t *lens = q->scorer.lens;
    size_t words = 0;
    if (len == 0) {
        return 0;
    }
    if (q->dim == 0 || (lens != NULL && (q->kind == VECTOR_DENSE || q->vector_len != 0)) ||
        (lens == NULL && ((q->kind != VECTOR_DENSE && len > 1) ||
                          !vector_len_fits(q->kind, q->dim, q->vector_len)))) {
        return SIZE_MAX;
    }
    for (uint32_t i = 0; i < len; i++) {
        if (lens != NULL && !vector_len_fits(q->kind, q->dim, lens[i])) {
            return SIZE_MAX;
        }
        words += vector_bytes(q->kind, q->dim, lens != NULL ? lens[i] : q->vector_len) /
                 sizeof(float);
    }
    return words;
}

static size_t count_scores(const void *msg)
{
    const struct shard_query *q = &((const struct wire_search *)msg)->of.search;
    return q->ids_len * q->formula.sources;
}

/* What is searched for must be there. */
static bool is_search(const void *msg)
{
    const struct shard_request *r = &((const struct wire_search *)msg)->of;
    const struct shard_query *q = &r->search;
    return q->scorer.kind != SCORER_NEAREST || q->scorer.examples_len == 1 ||
           r->formula_json.len > 0 || q->text.key.len > 0;
}

static const struct message_row search_rows[] = {
    FIELD(collection, WIRE_NAME_MAX),
    FIELD(of.shard, UINT64_MAX),
    FIELD(using, SPACE_NAME_MAX),
    FIELD(of.search.space, SPACES_MAX - 1),
    FIELD(of.search.kind, VECTOR_KINDS - 1),
    FIELD(of.search.dim, VECTOR_DIM_MAX),
    FIELD(of.search.vector_len, VECTOR_WORDS_MAX),
    FIELD(of.search.k, UINT32_MAX),
    FIELD(offset, UINT32_MAX),
    FIELD(of.search.params.ef, UINT32_MAX),
    FIELD(of.search.params.nprobe, UINT32_MAX),
    FIELD(of.search.params.min_recall, 0),
    FIELD(of.search.params.exact, 0),
    FIELD(of.search.params.ignore_codes, 0),
    FIELD(of.search.params.no_rescore, 0),
    FIELD(of.search.params.oversampling, 0),
    FIELD(of.search.params.indexed_only, 0),
    FIELD(of.search.has_threshold, 0),
    FIELD(of.search.threshold, 0),
    FIELD(of.what.with_payload, 0),
    FIELD(of.what.spaces, SPACES_ALL),
    FIELD(complete_only, 0),
    FIELD(of.filter_json, WIRE_PAYLOAD_MAX),
    FIELD(of.search.scorer.examples_len, WIRE_ROWS_MAX),
    FIELD(of.search.scorer.kind, UINT32_MAX),
    FIELD(of.search.scorer.positives_len, WIRE_ROWS_MAX),
    FIELD_AS(ROW_IS_SET, of.search.scorer.weights),
    FIELD_AS(ROW_IS_SET, of.search.ids),
    LIST_BY(RULE_IF_SET, of.search.ids, of.search.ids_len, WIRE_POINTS_MAX, id),
    FIELD(of.formula_json, WIRE_PAYLOAD_MAX),
    FIELD(of.search.formula.sources, WIRE_ROWS_MAX),
    FIELD_AS(ROW_IS_SET, of.search.scorer.lens),
    FIELD(of.search.text.key, WIRE_KEY_MAX),
    FIELD(of.search.text.k, 0),
    FIELD(of.search.text.b, 0),
    FIELD(of.search.text.mean, 0),
    FIELD(of.search.text.len, WIRE_WORDS_MAX),
    FIELD(of.search.distance, DISTANCE_COSINE_RAW),
    FIELD(of.fresh.latest, 0),
    FIELD(of.fresh.since, UINT64_MAX),
    FIELD(session, SESSION_TEXT_MAX),
    FIELD(credential, WIRE_CREDENTIAL_MAX),
    FIELD(of.flow, UINT64_MAX),
    FIELD(of.search.share, 0),
    FIELD(of.what.small_bytes, UINT32_MAX),
    FIELD(of.search.groups.key, WIRE_KEY_MAX),
    FIELD(of.search.groups.limit, UINT32_MAX),
    FIELD(of.search.groups.size, UINT32_MAX),
    FIELD(of.search.groups.enough, UINT32_MAX),
    FIELD(of.search.groups.has_all_points, 0),
    FIELD(of.search.params.miss_weight, 0),
    FIELD(partial, 0),
    FIELD(of.sees_hidden, 0),
    RAW_IF_SET(of.search.scorer.lens, of.search.scorer.examples_len),
    RAW_COUNTED(of.search.vector, count_words),
    RAW_IF_SET(of.search.scorer.weights, of.search.scorer.examples_len),
    RAW_COUNTED(of.search.formula.scores, count_scores),
    RAW(of.search.text.codes, of.search.text.len),
    RAW(of.search.text.weights, of.search.text.len),
};
/* The first version ended with the ids. */
static const struct message_table search = { TABLE(search_rows, 29), .fits = is_search };
#undef OF

#define OF struct shard_guard
static const struct message_row guard_rows[] = { FIELD(id, 0), FIELD(version, UINT64_MAX) };
static const struct message_table guard = { TABLE(guard_rows, 2) };
#undef OF

#define OF struct shard_request
static const struct message_row fetch_rows[] = {
    FIELD(shard, UINT64_MAX),       FIELD(what.with_payload, 0),
    FIELD(what.spaces, SPACES_ALL), LIST(fetch.ids, fetch.len, WIRE_POINTS_MAX, id),
    FIELD(what.path, WIRE_KEY_MAX), FIELD(filter_json, WIRE_PAYLOAD_MAX),
    FIELD(fresh.latest, 0),         FIELD(fresh.since, UINT64_MAX),
    FIELD(flow, UINT64_MAX),        FIELD(what.attachment, 0),
    FIELD(sees_hidden, 0),
};
static const struct message_table fetch = { TABLE(fetch_rows, 4) };

static const struct message_row scroll_rows[] = {
    FIELD(shard, UINT64_MAX),
    FIELD_AS(ROW_ID_OR_NIL, scroll.offset),
    FIELD(scroll.limit, UINT32_MAX),
    FIELD(scroll.what.with_payload, 0),
    FIELD(scroll.what.spaces, SPACES_ALL),
    FIELD(filter_json, WIRE_PAYLOAD_MAX),
    FIELD(fresh.latest, 0),
    FIELD(fresh.since, UINT64_MAX),
    FIELD(flow, UINT64_MAX),
    FIELD(sees_hidden, 0),
};
static const struct message_table scroll = { TABLE(scroll_rows, 6) };

static const struct message_row order_rows[] = {
    FIELD(shard, UINT64_MAX),
    FIELD(order.key, WIRE_KEY_MAX),
    FIELD(order.descending, 0),
    ROOM(order.start, order.has_start, 1, order_value),
    FIELD(order.limit, UINT32_MAX),
    FIELD(order.what.with_payload, 0),
    FIELD(order.what.spaces, SPACES_ALL),
    FIELD(filter_json, WIRE_PAYLOAD_MAX),
    FIELD(fresh.latest, 0),
    FIELD(fresh.since, UINT64_MAX),
    FIELD(flow, UINT64_MAX),
    FIELD(sees_hidden, 0),
};
static const struct message_table order = { TABLE(order_rows, 8) };

static const struct message_row facet_rows[] = {
    FIELD(shard, UINT64_MAX),
    FIELD(facet.key, WIRE_KEY_MAX),
    FIELD(facet.after, WIRE_PLACE_MAX),
    FIELD(facet.limit, UINT32_MAX),
    FIELD(filter_json, WIRE_PAYLOAD_MAX),
    FIELD(fresh.latest, 0),
    FIELD(fresh.since, UINT64_MAX),
    FIELD(flow, UINT64_MAX),
    FIELD(sees_hidden, 0),
};
static const struct message_table facet = { TABLE(facet_rows, 5) };

static const struct message_row terms_rows[] = {
    FIELD(shard, UINT64_MAX),         FIELD(terms.space, SPACES_MAX - 1),
    FIELD(terms.len, WIRE_TERMS_MAX), FIELD(filter_json, WIRE_PAYLOAD_MAX),
    FIELD(fresh.latest, 0),           FIELD(fresh.since, UINT64_MAX),
    FIELD(flow, UINT64_MAX),          FIELD(sees_hidden, 0),
    RAW(terms.terms, terms.len),
};
static const struct message_table terms = { TABLE(terms_rows, 3) };

static const struct message_row words_rows[] = {
    FIELD(shard, UINT64_MAX),
    FIELD(words.key, WIRE_KEY_MAX),
    FIELD(words.text, WIRE_PAYLOAD_MAX),
    FIELD(fresh.latest, 0),
    FIELD(fresh.since, UINT64_MAX),
    FIELD(filter_json, WIRE_PAYLOAD_MAX),
    FIELD(flow, UINT64_MAX),
    FIELD(sees_hidden, 0),
    LIST(words.ids, words.ids_len, SHARD_WORDS_IDS_MAX, id),
};
static const struct message_table words = { TABLE(words_rows, 3) };

static const struct message_row count_rows[] = {
    FIELD(shard, UINT64_MAX), FIELD(filter_json, WIRE_PAYLOAD_MAX),
    FIELD(fresh.latest, 0),   FIELD(fresh.since, UINT64_MAX),
    FIELD(flow, UINT64_MAX),  FIELD(count.may_estimate, 0),
    FIELD(sees_hidden, 0),
};
static const struct message_table count = { TABLE(count_rows, 2) };

static const struct message_row write_rows[] = {
    FIELD(shard, UINT64_MAX),
    FIELD(write.until, SHARD_VISIBLE),
    FIELD(write.op.len, WIRE_MESSAGE_MAX),
    FIELD(flow, UINT64_MAX),
    LIST(write.guards, write.guards_len, WIRE_POINTS_MAX, guard),
    FIELD(write.schema_tag, UINT32_MAX),
    FIELD(sees_hidden, 0),
    FIELD_AS(ROW_RAW_BYTES, write.op),
};
static const struct message_table write = { TABLE(write_rows, 3) };
#undef OF

/* --- and their answers ------------------------------------------------------------------------ */

#define OF struct shard_answer
static const struct message_row found_rows[] = {
    ROOM(spaces.list, spaces.len, SPACES_MAX, space),
    LIST(records, len, WIRE_POINTS_MAX, record),
    FIELD(shards_asked, UINT32_MAX),
    FIELD(shards_answered, UINT32_MAX),
    FIELD(took_ns, UINT64_MAX),
    FIELD_AS(ROW_CHARS, plan.text),
    FIELD(seen, UINT64_MAX),
    FIELD(work, UINT64_MAX),
    FIELD(plan.has_more, 0),
    FIELD(plan.has_payloads, 0),
    FIELD(plan.is_cut, 0),
};
static const struct message_table found = { TABLE(found_rows, 6),
                                            .spaces_at = offsetof(OF, spaces) };

static const struct message_row records_rows[] = {
    ROOM(spaces.list, spaces.len, SPACES_MAX, space),
    LIST(records, len, WIRE_POINTS_MAX, record),
    FIELD_AS(ROW_ID_OR_NIL, next),
    LIST_BY(RULE_ALSO | RULE_OR_NONE, orders, len, WIRE_POINTS_MAX, order_value),
    FIELD(seen, UINT64_MAX),
    FIELD(work, UINT64_MAX),
};
static const struct message_table records = { TABLE(records_rows, 4),
                                              .spaces_at = offsetof(OF, spaces) };

static const struct message_row values_rows[] = {
    LIST(facets, len, WIRE_POINTS_MAX, facet_value),
    FIELD(more, 0),
    FIELD(seen, UINT64_MAX),
    FIELD(work, UINT64_MAX),
};
static const struct message_table values = { TABLE(values_rows, 2) };

static const struct message_row terms_counts_rows[] = {
    FIELD(terms.rows, UINT64_MAX), FIELD(terms.len, WIRE_TERMS_MAX), FIELD(seen, UINT64_MAX),
    FIELD(work, UINT64_MAX),       RAW(terms.counts, terms.len),
};
static const struct message_table terms_counts = { TABLE(terms_counts_rows, 2) };

static const struct message_row words_counts_rows[] = {
    FIELD(words.texts, UINT64_MAX),
    FIELD(words.tokens, UINT64_MAX),
    FIELD(words.len, WIRE_WORDS_MAX),
    FIELD(seen, UINT64_MAX),
    FIELD(work, UINT64_MAX),
    FIELD(words.listed, SHARD_WORDS_IDS_MAX),
    FIELD(words.postings_len, UINT32_MAX),
    RAW(words.codes, words.len),
    RAW(words.counts, words.len),
    RAW(words.postings, words.postings_len),
    RAW(words.lengths, words.listed),
};
static const struct message_table words_counts = { TABLE(words_counts_rows, 3) };

static const struct message_row counted_rows[] = {
    FIELD(count, UINT64_MAX),
    FIELD(seen, UINT64_MAX),
    FIELD(work, UINT64_MAX),
};
static const struct message_table counted = { TABLE(counted_rows, 1) };

static const struct message_row written_rows[] = {
    FIELD(written.index, UINT64_MAX),
    FIELD(written.visible, 0),
    FIELD(written.changed, UINT64_MAX),
    FIELD(session, SESSION_TEXT_MAX),
    FIELD(seen, UINT64_MAX),
    FIELD(work, UINT64_MAX),
    FIELD(written.chosen, UINT64_MAX),
    FIELD(written.is_repeat, 0),
};
static const struct message_table written = { TABLE(written_rows, 2) };
#undef OF

/* Those without a table are calls (query/shard_calls.h). */
static const struct shard_message {
    enum wire_kind kind;
    const struct message_table *request, *answer;
} shard_messages[SHARD_REQUEST_KINDS] = {
    [SHARD_SEARCH] = { WIRE_SHARD_SEARCH, &search, &found },
    [SHARD_FETCH] = { WIRE_SHARD_FETCH, &fetch, &records },
    [SHARD_SCROLL] = { WIRE_SHARD_SCROLL, &scroll, &records },
    [SHARD_ORDER] = { WIRE_SHARD_ORDER, &order, &records },
    [SHARD_FACET] = { WIRE_SHARD_FACET, &facet, &values },
    [SHARD_TERMS] = { WIRE_SHARD_TERMS, &terms, &terms_counts },
    [SHARD_WORDS] = { WIRE_SHARD_WORDS, &words, &words_counts },
    [SHARD_COUNT] = { WIRE_SHARD_COUNT, &count, &counted },
    [SHARD_WRITE] = { WIRE_SHARD_WRITE, &write, &written },
};

enum shoal_err wire_encode_shard(struct buf *out, const struct wire_meta *meta,
                                 const struct shard_request *q)
{
    const struct shard_message *m = &shard_messages[q->kind];
    assert(m->request != NULL);
    if (q->kind == SHARD_SEARCH) {
        const struct wire_search msg = { .of = *q };
        return wire_encode_search(out, m->kind, meta, &msg);
    }
    return message__write_request(out, m->kind, meta, m->request, q);
}

enum shoal_err wire_decode_shard(const struct frame *f, struct arena *arena,
                                 struct shard_request *q, struct errbuf *why)
{
    enum shard_request_kind kind = 0;
    enum shoal_err rc;
    while (kind < SHARD_REQUEST_KINDS &&
           (shard_messages[kind].request == NULL || shard_messages[kind].kind != f->kind)) {
        kind++;
    }
    if (kind == SHARD_REQUEST_KINDS) {
        *q = (struct shard_request){ .kind = 0 };
        return err_set(why, SHOAL_EPROTO, "message: kind %u is not for a shard", f->kind);
    }
    if (kind == SHARD_SEARCH) {
        struct wire_search msg;
        rc = wire_decode_search(f, arena, &msg, why);
        *q = msg.of;
    } else {
        const struct shard_message *m = &shard_messages[kind];
        rc = message__read_request(f, arena, m->kind, m->kind, m->request, q, why);
    }
    q->kind = kind;
    q->trace_id = f->trace_id;
    return rc;
}

enum shoal_err wire_reply_shard(struct buf *out, const struct frame *request,
                                enum shard_request_kind kind, const struct shard_answer *a)
{
    return message__write_reply(out, request->kind, request->trace_id, shard_messages[kind].answer,
                                a);
}

enum shoal_err wire_read_shard(struct slice message, enum shard_request_kind kind,
                               struct arena *arena, struct shard_answer *a, struct errbuf *why)
{
    return message__read_reply(message, arena, shard_messages[kind].answer, a, why);
}

enum shoal_err wire_decode_sender(const struct frame *f, struct arena *arena,
                                  struct wire_sender *out)
{
    union {
        struct wire_call call;
        struct wire_upsert upsert;
        struct wire_read read;
        struct wire_search search;
        struct wire_embed embed;
        struct shard_request shard;
    } m;
    enum shoal_err rc;
    switch (f->kind) {
    case WIRE_CALL:
    case WIRE_STREAM_OPEN:
        rc = wire_decode_call(f, arena, &m.call, NULL);
        *out = (struct wire_sender){ .credential = m.call.credential, .flow = m.call.flow };
        return rc;
    case WIRE_READ:
        rc = wire_decode_read(f, arena, &m.read, NULL);
        *out = (struct wire_sender){ .credential = m.read.credential };
        return rc;
    case WIRE_UPSERT:
    case WIRE_UPSERT_KEYED:
        rc = wire_decode_upsert(f, arena, &m.upsert, NULL);
        *out = (struct wire_sender){ .credential = m.upsert.credential };
        return rc;
    case WIRE_SEARCH:
        rc = wire_decode_search(f, arena, &m.search, NULL);
        *out = (struct wire_sender){ .credential = m.search.credential };
        return rc;
    case WIRE_EMBED:
        rc = wire_decode_embed(f, arena, &m.embed, NULL);
        *out = (struct wire_sender){ .flow = m.embed.flow };
        return rc;
    case WIRE_WORKER_CALL: *out = (struct wire_sender){ .flow = 0 }; return SHOAL_OK;
    default:
        rc = wire_decode_shard(f, arena, &m.shard, NULL);
        *out = (struct wire_sender){ .flow = m.shard.flow };
        return rc;
    }
}

void wire_print_shard(const struct shard_request *q, char *out, size_t size)
{
    const struct wire_search msg = { .of = *q };
    const struct message_table *of = shard_messages[q->kind].request;
    out[0] = '\0';
    if (of != NULL) {
        message__print(of, q->kind == SHARD_SEARCH ? (const void *)&msg : q, out, size);
    }
}

/* --- pieces of snapshots ---------------------------------------------------------------------- */

#define OF struct wire_piece
static const struct message_row piece_rows[] = {
    FIELD(of, UINT64_MAX),      FIELD(member, UINT32_MAX),        FIELD(offset, UINT64_MAX),
    FIELD(len, WIRE_PIECE_MAX), FIELD(bytes.len, WIRE_PIECE_MAX), FIELD_AS(ROW_RAW_BYTES, bytes),
};
static const struct message_table piece = { TABLE(piece_rows, 5) };
#undef OF

#define OF struct slice
static const struct message_row piece_reply_rows[] = {
    FIELD(len, WIRE_PIECE_MAX),
    { .name = "bytes", .kind = ROW_RAW_BYTES },
};
static const struct message_table piece_reply = { TABLE(piece_reply_rows, 1) };
#undef OF

/* --- to a generator --------------------------------------------------------------------------- */

#define OF struct wire_embed
static const struct message_row embed_rows[] = {
    FIELD(model, WIRE_NAME_MAX),  LIST(texts, texts_len, WIRE_TEXTS_MAX, text),
    FIELD(flow, UINT64_MAX),      FIELD(zones, ZONE_LIST_MAX),
    FIELD(long_texts, UINT8_MAX), FIELD(prefix_len, UINT16_MAX),
};
static const struct message_table embed = { TABLE(embed_rows, 2) };
#undef OF

#define OF struct wire_worker_call
static const struct message_row worker_call_rows[] = {
    FIELD(op, WIRE_OP_MAX),           FIELD(to, WIRE_URL_MAX),        FIELD(json, WIRE_PAYLOAD_MAX),
    FIELD(bytes.len, WIRE_PIECE_MAX), FIELD_AS(ROW_RAW_BYTES, bytes),
};
static const struct message_table worker_call = { TABLE(worker_call_rows, 4) };
#undef OF

#define OF struct wire_embed_reply
static size_t count_components(const void *msg)
{
    const struct wire_embed_reply *r = msg;
    return (size_t)r->texts_len * r->dim;
}

static const struct message_row embed_reply_rows[] = {
    FIELD(texts_len, WIRE_TEXTS_MAX),
    FIELD(dim, VECTOR_DIM_MAX),
    FIELD(tokens, UINT64_MAX),
    FIELD(truncated, WIRE_TEXTS_MAX),
    RAW_COUNTED(vectors, count_components),
};
static const struct message_table embed_reply = { TABLE(embed_reply_rows, 3) };
#undef OF

/* ---------------------------------------------------------------------------------------------- */

#define REQUEST(name, type, kind_1, kind_2)                                                  \
    enum shoal_err wire_encode_##name(struct buf *out, enum wire_kind kind,                  \
                                      const struct wire_meta *meta, const type *msg)         \
    {                                                                                        \
        return message__write_request(out, kind, meta, &(name), msg);                        \
    }                                                                                        \
    enum shoal_err wire_decode_##name(const struct frame *f, struct arena *arena, type *msg, \
                                      struct errbuf *why)                                    \
    {                                                                                        \
        return message__read_request(f, arena, kind_1, kind_2, &(name), msg, why);           \
    }
WIRE_MESSAGE_LIST(REQUEST)
REQUEST(read, struct wire_read, WIRE_READ, WIRE_READ)

#define REPLY(name, type)                                                                 \
    enum shoal_err wire_reply_##name(struct buf *out, uint16_t kind, uint64_t trace_id,   \
                                     const type *msg)                                     \
    {                                                                                     \
        return message__write_reply(out, kind, trace_id, &(name), msg);                   \
    }                                                                                     \
    enum shoal_err wire_read_##name(struct slice message, struct arena *arena, type *msg, \
                                    struct errbuf *why)                                   \
    {                                                                                     \
        return message__read_reply(message, arena, &(name), msg, why);                    \
    }
WIRE_REPLY_LIST(REPLY)
REPLY(points, struct wire_points)
