#include "client/block_json.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/scope.h"
#include "client/block.h"

#include <string.h>

/* The rows of one request or reply have at most so many bytes. */
#define ROWS_BYTES_MAX (1u << 30)

static enum shoal_err check_printed(const struct buf *body, struct errbuf *why)
{
    return body->failed == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, body->failed, "the request: %s", err_text(body->failed));
}

/* --- upserts ---------------------------------------------------------------------------------- */

static void put_vector(struct json_writer *w, const struct vector_space *space, const void *vector,
                       uint32_t len)
{
    const float *values = vector;
    const uint32_t *indices = vector;
    switch (space->kind) {
    case VECTOR_DENSE: json_put_floats(w, values, space->dim); break;
    case VECTOR_SPARSE:
        json_begin_object(w);
        JSON_ADD(w, KV_LIST("indices", indices, len / 2, json_u32_type));
        json_key(w, "values");
        json_put_floats(w, values + len / 2, len / 2);
        json_end_object(w);
        break;
    case VECTOR_MULTI:
        json_begin_array(w);
        for (uint32_t at = 0; at < len; at += space->dim) {
            json_put_floats(w, values + at, space->dim);
        }
        json_end_array(w);
        break;
    }
}

static void put_point(struct json_writer *w, const struct vector_spaces *spaces,
                      const struct wire_key_part *part, uint32_t i)
{
    json_begin_object(w);
    json_key(w, "id");
    point_id_put(w, &part->ids[i]);
    json_key(w, "vector");
    json_begin_object(w);
    for (uint32_t n = 0; n < spaces->len; n++) {
        if (part->vectors[i].of[n] != NULL) {
            json_key_slice(w, spaces->list[n].name);
            put_vector(w, &spaces->list[n], part->vectors[i].of[n], part->vectors[i].len[n]);
        }
    }
    json_end_object(w);
    JSON_ADD(w, KV_IF(part->payloads[i].len > 0, KV_RAW("payload", part->payloads[i])));
    json_end_object(w);
}

static void put_part(struct json_writer *w, const struct vector_spaces *spaces,
                     const struct wire_key_part *part)
{
    json_begin_object(w);
    json_key(w, "points");
    json_begin_array(w);
    for (uint32_t i = 0; i < part->len; i++) {
        put_point(w, spaces, part, i);
    }
    json_end_array(w);
    JSON_ADD(w, KV_IF(part->shard_key.len > 0, KV_RAW("shard_key", part->shard_key)));
    json_end_object(w);
}

enum shoal_err block_json_upsert(const struct wire_upsert *upsert, const char **method,
                                 char path[HANDLE_PATH_MAX], struct buf *body, struct errbuf *why)
{
    static const char *const routes[2][2] = { { "/points", "/points?wait=true" },
                                              { "/points/batch", "/points/batch?wait=true" } };
    SCOPED(arena_release) struct arena arena = arena_make(ROWS_BYTES_MAX);
    const struct wire_key_part *parts = NULL;
    size_t len = 0;
    struct json_writer w;
    TRY(wire_upsert_parts(upsert, &arena, &parts, &len, why));
    TRY(handle__path(path, upsert->collection.data, routes[len > 1][upsert->wait], why));
    *method = len > 1 ? "POST" : "PUT";
    json_writer_init(&w, body);
    if (len == 1) {
        put_part(&w, &upsert->spaces, &parts[0]);
        return check_printed(body, why);
    }
    json_begin_object(&w);
    json_key(&w, "operations");
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        json_begin_object(&w);
        json_key(&w, "upsert");
        put_part(&w, &upsert->spaces, &parts[i]);
        json_end_object(&w);
    }
    json_end_array(&w);
    json_end_object(&w);
    return check_printed(body, why);
}

/* --- the request of a read -------------------------------------------------------------------- */

static void put_id(struct json_writer *w, const void *id)
{
    point_id_put(w, id);
}
static const struct json_type point_id_type = { .size = sizeof(struct point_id), .write = put_id };

static void put_query(struct json_writer *w, const void *search)
{
    const struct wire_nearest *s = search;
    json_put_floats(w, s->vector, s->dim);
}

static void put_search(struct json_writer *w, const void *search)
{
    const struct wire_nearest *s = search;
    JSON_PUT(
        w, KV_BY("query", put_query, s), KV_IF(s->using.len > 0, KV("using", s->using)),
        KV("limit", s->limit),
        KV_OBJECT("params", KV_BOOL("exact", s->exact), KV_IF(s->ef != 0, KV("hnsw_ef", s->ef))),
        KV_IF(s->filter.len > 0, KV_RAW("filter", s->filter)),
        KV_IF(s->has_threshold, KV("score_threshold", s->threshold)),
        KV_BOOL("with_payload", s->with_payload),
        KV_IF(s->with_vector, KV_ARRAY("with_vector", KV(NULL, s->using))));
}
static const struct json_type search_type = { .size = sizeof(struct wire_nearest),
                                              .write = put_search };

/* Prints the body, and returns the end of its route's path. */
static const char *print_read(const struct wire_read *r, struct buf *body)
{
    const bool by_ids = r->kind == WIRE_READ_IDS;
    struct json_writer w;
    json_writer_init(&w, body);
    if (r->kind == WIRE_READ_NEAREST && r->searches_len == 1) {
        put_search(&w, &r->searches[0]);
        return "/points/query";
    }
    if (r->kind == WIRE_READ_NEAREST) {
        JSON_PUT(&w, KV_LIST("searches", r->searches, r->searches_len, search_type));
        return "/points/query/batch";
    }
    JSON_PUT(&w, by_ids ? KV_LIST("ids", r->ids, r->ids_len, point_id_type) : KV("limit", r->limit),
             KV_IF(r->offset != NULL, KV_AS("offset", r->offset, point_id_type)),
             KV_IF(r->filter.len > 0, KV_RAW("filter", r->filter)),
             KV_IF(r->shard_key.len > 0, KV_RAW("shard_key", r->shard_key)),
             KV_BOOL("with_payload", r->with_payload),
             r->with_vectors && r->has_vector_name
                 ? KV_ARRAY("with_vector", KV(NULL, r->vector_name))
                 : KV_BOOL("with_vector", r->with_vectors));
    return by_ids ? "/points" : "/points/scroll";
}

/* --- its reply -------------------------------------------------------------------------------- */

/* All of these return SHOAL_EPROTO for what the routes never answer. */

static enum shoal_err read_id(struct json_value v, struct point_id *out)
{
    struct shoal_id id;
    if (!id__get(v, &id)) {
        return SHOAL_EPROTO;
    }
    *out = id_from_public(&id);
    return SHOAL_OK;
}

static enum shoal_err read_sparse(struct json_value v, struct arena *arena, const void **out,
                                  uint32_t *len)
{
    struct json_value indices;
    struct json_value values;
    struct json_value item;
    if (!json_get(v, "indices", &indices) || json_kind(indices) != JSON_ARRAY ||
        !json_get(v, "values", &values) || json_len(indices) > VECTOR_WORDS_MAX / 2) {
        return SHOAL_EPROTO;
    }
    const size_t count = json_len(indices);
    uint32_t *words = arena_array(arena, 2 * count, sizeof(*words));
    TRY_ALLOC(words);
    *out = words;
    *len = (uint32_t)(2 * count);
    for (struct json_iter it = json_iter(indices); json_next(&it, NULL, &item);) {
        uint64_t index = 0;
        if (!json_u64(item, &index) || index > UINT32_MAX) {
            return SHOAL_EPROTO;
        }
        *words++ = (uint32_t)index;
    }
    return count == 0 || json_floats(values, (float *)(void *)words, count) ? SHOAL_OK
                                                                            : SHOAL_EPROTO;
}

/* Reads a dense vector or a multivector. */
static enum shoal_err read_rows(struct json_value v, const struct vector_space *space,
                                struct arena *arena, const void **out, uint32_t *len)
{
    const bool is_multi = space->kind == VECTOR_MULTI;
    const size_t words = (is_multi ? json_len(v) : 1) * space->dim;
    struct json_value row;
    if (words > VECTOR_WORDS_MAX) {
        return SHOAL_EPROTO;
    }
    float *values = arena_alloc(arena, words * sizeof(*values));
    TRY_ALLOC(values);
    *out = values;
    *len = is_multi ? (uint32_t)words : 0;
    if (!is_multi) {
        return json_floats(v, values, space->dim) ? SHOAL_OK : SHOAL_EPROTO;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &row); values += space->dim) {
        if (!json_floats(row, values, space->dim)) {
            return SHOAL_EPROTO;
        }
    }
    return SHOAL_OK;
}

/* Tells the space by the shape of one of its vectors. */
static enum shoal_err read_space(struct slice name, struct json_value v, struct vector_space *out)
{
    struct json_value first;
    if (json_kind(v) == JSON_OBJECT) {
        *out = (struct vector_space){ name, VECTOR_SPARSE, 1 };
        return SHOAL_OK;
    }
    struct json_iter it = json_iter(v);
    if (json_kind(v) != JSON_ARRAY || !json_next(&it, NULL, &first)) {
        return SHOAL_EPROTO;
    }
    const bool is_multi = json_kind(first) == JSON_ARRAY;
    const size_t dim = json_len(is_multi ? first : v);
    *out = (struct vector_space){ name, is_multi ? VECTOR_MULTI : VECTOR_DENSE, (uint32_t)dim };
    return dim > 0 && dim <= VECTOR_WORDS_MAX ? SHOAL_OK : SHOAL_EPROTO;
}

static enum shoal_err read_vector(struct slice name, struct json_value v, struct arena *arena,
                                  struct vector_spaces *spaces, struct vectors *out)
{
    struct vector_space space;
    uint32_t n = 0;
    TRY(read_space(name, v, &space));
    while (n < spaces->len && !slice_equal(spaces->list[n].name, name)) {
        n++;
    }
    if (n == spaces->len && n < SPACES_MAX) {
        spaces->list[spaces->len++] = space;
    }
    if (n == SPACES_MAX || spaces->list[n].kind != space.kind || spaces->list[n].dim != space.dim) {
        return SHOAL_EPROTO;
    }
    return space.kind == VECTOR_SPARSE ? read_sparse(v, arena, &out->of[n], &out->len[n])
                                       : read_rows(v, &space, arena, &out->of[n], &out->len[n]);
}

/* Reads the vector without a name, or an object of vectors by their names. */
static enum shoal_err read_vectors(struct json_value v, struct arena *arena,
                                   struct vector_spaces *spaces, const struct vectors **out)
{
    struct vectors *vectors = arena_array(arena, 1, sizeof(*vectors));
    struct slice name;
    struct json_value member;
    TRY_ALLOC(vectors);
    *out = vectors;
    if (json_kind(v) != JSON_OBJECT) {
        return read_vector(SLICE_LIT(""), v, arena, spaces, vectors);
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &name, &member);) {
        TRY(read_vector(name, member, arena, spaces, vectors));
    }
    return SHOAL_OK;
}

/* The rows of a reply while they are read. */
struct reply_rows {
    struct json_reader reader;
    struct wire_points *points;
    struct shard_record *records;
    struct slice *shard_keys;
};

static enum shoal_err read_record(struct reply_rows *rows, struct json_value v)
{
    const size_t at = rows->points->len++;
    struct shard_record *record = &rows->records[at];
    struct json_value member;
    double score = 0;
    TRY(json_get(v, "id", &member) ? read_id(member, &record->id) : SHOAL_EPROTO);
    (void)json_get_f64(v, "score", &score);
    record->score = (float)score;
    record->version = json_u64_or(v, "version", 0);
    /* The routes show an empty payload for a point that has none. */
    if (json_get(v, "payload", &member) && json_kind(member) == JSON_OBJECT &&
        json_len(member) > 0) {
        TRY(json_keep(&rows->reader, member, &record->payload));
    }
    if (json_given(v, "shard_key", &member)) {
        TRY(json_keep(&rows->reader, member, &rows->shard_keys[at]));
        rows->points->shard_keys = rows->shard_keys;
    }
    return json_given(v, "vector", &member)
               ? read_vectors(member, rows->reader.arena, &rows->points->spaces, &record->vectors)
               : SHOAL_OK;
}

/* Finds the lists of points in a result. A batch has one for each search, and others have one. */
static enum shoal_err find_lists(const struct wire_read *read, struct json_value result,
                                 struct json_value *lists, size_t len)
{
    const bool is_batch = read->kind == WIRE_READ_NEAREST && len != 1;
    if (is_batch && (json_kind(result) != JSON_ARRAY || json_len(result) != len)) {
        return SHOAL_EPROTO;
    }
    struct json_iter it = json_iter(result);
    for (size_t i = 0; i < len; i++) {
        lists[i] = result;
        if ((is_batch && !json_next(&it, NULL, &lists[i])) ||
            (read->kind != WIRE_READ_IDS && !json_get(lists[i], "points", &lists[i])) ||
            json_kind(lists[i]) != JSON_ARRAY) {
            return SHOAL_EPROTO;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err read_lists(const struct wire_read *read, struct json_value result,
                                 struct arena *arena, struct wire_points *out)
{
    const size_t len = read->kind == WIRE_READ_NEAREST ? read->searches_len : 1;
    struct json_value *lists = arena_array(arena, len, sizeof(*lists));
    uint32_t *counts = arena_array(arena, len, sizeof(*counts));
    size_t total = 0;
    if (lists == NULL || counts == NULL) {
        return SHOAL_ENOMEM;
    }
    TRY(find_lists(read, result, lists, len));
    for (size_t i = 0; i < len; i++) {
        counts[i] = (uint32_t)json_len(lists[i]);
        total += counts[i];
    }
    struct reply_rows rows = { .reader.arena = arena,
                               .points = out,
                               .records = arena_array(arena, total, sizeof(*rows.records)),
                               .shard_keys = arena_array(arena, total, sizeof(*rows.shard_keys)) };
    if (rows.records == NULL || rows.shard_keys == NULL) {
        return SHOAL_ENOMEM;
    }
    out->records = rows.records;
    out->counts = counts;
    out->searches_len = read->searches_len;
    for (size_t i = 0; i < len; i++) {
        struct json_value v;
        for (struct json_iter it = json_iter(lists[i]); json_next(&it, NULL, &v);) {
            TRY(read_record(&rows, v));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err read_reply(const struct wire_read *read, struct json_value reply,
                                 struct arena *arena, struct wire_points *out)
{
    struct json_value result;
    struct json_value v;
    TRY(json_get(reply, "result", &result) ? read_lists(read, result, arena, out) : SHOAL_EPROTO);
    if (json_get(reply, "coverage", &v)) {
        out->shards_asked = (uint32_t)json_u64_or(v, "shards_asked", 0);
        out->shards_answered = (uint32_t)json_u64_or(v, "shards_answered", 0);
    }
    if (read->kind != WIRE_READ_PAGE || !json_given(result, "next_page_offset", &v)) {
        return SHOAL_OK;
    }
    struct point_id *next = arena_alloc(arena, sizeof(*next));
    TRY_ALLOC(next);
    out->next = next;
    return read_id(v, next);
}

enum shoal_err block_json_read(struct backend *b, const struct wire_read *read,
                               struct backend_terms terms, struct shoal_result **out,
                               struct errbuf *why)
{
    const struct backend_reading how = { read->latest, read->partial };
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    SCOPED(arena_release) struct arena arena = arena_make(ROWS_BYTES_MAX);
    SCOPED(mem_free) char *json = NULL;
    SCOPED(json_free) struct json_doc *reply = NULL;
    struct wire_points points = { .len = 0 };
    char path[HANDLE_PATH_MAX];
    TRY(handle__read_path(path, read->collection.data, print_read(read, &body), how, why));
    TRY(check_printed(&body, why));
    TRY(b->ops->call(b, "POST", path, buf_slice(&body), terms, &json, why));
    enum shoal_err rc = json_parse(slice_from_str(json), &reply, why);
    TRY(rc == SHOAL_EPARSE ? err_prefix(why, SHOAL_EPROTO, "the answer") : rc);
    rc = read_reply(read, json_root(reply), &arena, &points);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the points of the answer: %s", err_text(rc));
    }
    /* A gateway before 0.7.0 goes on without a shard, though nobody has allowed that. */
    if (!read->partial && points.shards_answered < points.shards_asked) {
        return err_set(why, SHOAL_EUNAVAILABLE, "only %u of %u shards have answered",
                       points.shards_answered, points.shards_asked);
    }
    return block_to_result(read, &points, out, why);
}
