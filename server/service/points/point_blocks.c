#include "server/service/points/point_blocks.h"

#include "base/scope.h"
#include "index/sparse/sparse.h"
#include "server/service/points/point_calls.h"
#include "server/service/points/points.h"
#include "server/service/request.h"
#include "shard/filter/filter.h"

#include <string.h>

static enum shoal_err find_space(struct call *call, struct slice name, uint32_t *space)
{
    return schema_find(&call->collection->schema, name, space)
               ? SHOAL_OK
               : schema_refuse_name(&call->why, name);
}

/* Gives the part of the call's collection that a shard key chooses. An empty one chooses all. */
static enum shoal_err choose_part(struct call *call, struct slice shard_key,
                                  const struct collection **out)
{
    struct json_reader r = { .arena = call->arena, .why = &call->why };
    struct json_value keys;
    *out = call->collection;
    if (shard_key.len == 0) {
        return SHOAL_OK;
    }
    TRY_PREFIX(request_parse(call, shard_key, &keys), &call->why, "shard_key");
    return json_kind(keys) == JSON_NULL ? SHOAL_OK
                                        : request_choose_part(&r, keys, call->collection, out);
}

/* An empty text is no filter. */
static enum shoal_err read_filter(struct call *call, struct slice text, const struct filter **out)
{
    *out = NULL;
    if (text.len == 0) {
        return SHOAL_OK;
    }
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_reader r = { .arena = call->arena, .why = &call->why };
    const enum shoal_err parsed = json_parse(text, &doc, &call->why);
    const enum shoal_err rc = parsed == SHOAL_OK
                                  ? request_take_point_filter(&r, json_root(doc), out)
                                  : parsed;
    return rc == SHOAL_OK ? rc : err_at(&call->why, rc, "filter");
}

/* --- upserts ---------------------------------------------------------------------------------- */

static enum shoal_err sort_sparse(struct arena *arena, const void **vector, uint32_t len)
{
    uint32_t *words = arena_array(arena, len, sizeof(*words));
    TRY_ALLOC(words);
    memcpy(words, *vector, len * sizeof(*words));
    sparse_sort(words, (float *)(void *)(words + len / 2), len / 2);
    *vector = words;
    return SHOAL_OK;
}

/* Puts the vectors from the request's order of spaces into the collection's. */
static enum shoal_err make_op(struct call *call, const struct vector_spaces *spaces,
                              const struct wire_key_part *part, struct op *op)
{
    struct vectors *vectors = arena_array(call->arena, part->len, sizeof(*vectors));
    TRY_ALLOC(vectors);
    *op = (struct op){ .kind = OP_UPSERT,
                       .points_len = part->len,
                       .points = part->ids,
                       .vectors = vectors,
                       .payloads = part->payloads };
    for (uint32_t i = 0; i < spaces->len; i++) {
        const struct vector_space *given = &spaces->list[i];
        uint32_t space = 0;
        TRY(find_space(call, given->name, &space));
        op->of[space] = (struct op_space){ .kind = given->kind, .dim = given->dim };
        for (uint32_t p = 0; p < part->len; p++) {
            vectors[p].of[space] = part->vectors[p].of[i];
            vectors[p].len[space] = part->vectors[p].len[i];
            if (given->kind == VECTOR_SPARSE && vectors[p].of[space] != NULL) {
                TRY(sort_sparse(call->arena, &vectors[p].of[space], vectors[p].len[space]));
            }
        }
    }
    return SHOAL_OK;
}

enum shoal_err point_blocks_upsert(struct call *call, const struct wire_upsert *upsert,
                                   struct query_written *out)
{
    struct collection *all = NULL;
    const struct wire_key_part *parts = NULL;
    size_t len = 0;
    *out = (struct query_written){ .visible = true };
    TRY(call_collection(call, &all));
    TRY(wire_upsert_parts(upsert, call->arena, &parts, &len, &call->why));
    struct op *ops = arena_array(call->arena, len, sizeof(*ops));
    const struct collection **among = arena_array(call->arena, len,
                                                  sizeof(const struct collection *));
    if (ops == NULL || among == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        TRY(choose_part(call, parts[i].shard_key, &among[i]));
        TRY(make_op(call, &upsert->spaces, &parts[i], &ops[i]));
    }
    TRY(points_admit_ops(call, ops, len, NULL));
    for (size_t i = 0; i < len; i++) {
        struct query_written written;
        const enum shoal_err rc = points_write(call, among[i], &ops[i], i, &written);
        if (rc != SHOAL_OK) {
            return i == 0 ? rc
                          : err_prefix(&call->why, rc,
                                       "after the points of earlier shard keys were written");
        }
        out->operation_id = written.operation_id;
        out->changed += written.changed;
        out->visible = out->visible && written.visible;
    }
    return SHOAL_OK;
}

/* --- reads ------------------------------------------------------------------------------------ */

/* Adds what the records' numbers of spaces and shards mean. They were read from `c`. */
static enum shoal_err describe(struct call *call, const struct collection *c, bool with_vectors,
                               struct wire_points *out)
{
    out->spaces.len = with_vectors ? c->schema.spaces_len : 0;
    for (uint32_t i = 0; i < out->spaces.len; i++) {
        const struct space *s = &c->schema.spaces[i];
        out->spaces.list[i] = (struct vector_space){ slice_from_str(s->name), s->kind, s->dim };
    }
    if (out->len == 0 || c->shards[out->records[0].shard].key == NULL) {
        return SHOAL_OK;
    }
    struct slice *keys = arena_array(call->arena, out->len, sizeof(*keys));
    TRY_ALLOC(keys);
    for (size_t i = 0; i < out->len; i++) {
        keys[i] = slice_from_str(c->shards[out->records[i].shard].key);
    }
    out->shard_keys = keys;
    return SHOAL_OK;
}

static enum shoal_err choose_spaces(struct call *call, const struct wire_read *read,
                                    uint32_t *spaces)
{
    uint32_t space = 0;
    if (read->has_vector_name) {
        TRY(find_space(call, read->vector_name, &space));
    }
    *spaces = read->has_vector_name ? 1u << space : points_all_spaces(&call->collection->schema);
    return SHOAL_OK;
}

static enum shoal_err read_page(struct call *call, const struct collection *c,
                                const struct wire_read *read, struct shard_fetch what,
                                struct points_page *out)
{
    struct shard_scroll scroll = { .offset = read->offset, .limit = read->limit, .what = what };
    TRY(read_filter(call, read->filter, &scroll.filter));
    return points_scroll(call, c, &scroll, NULL, out);
}

static enum shoal_err read_records(struct call *call, const struct wire_read *read,
                                   struct wire_points *out)
{
    struct collection *all = NULL;
    const struct collection *c = NULL;
    struct shard_fetch what = { .with_payload = read->with_payload };
    struct points_page page;
    *out = (struct wire_points){ .len = 0 };
    TRY(call_collection(call, &all));
    TRY(choose_part(call, read->shard_key, &c));
    if (read->with_vectors) {
        TRY(choose_spaces(call, read, &what.spaces));
    }
    TRY(read->kind == WIRE_READ_IDS
            ? points_retrieve(call, c, read->ids, read->ids_len, what, &page)
            : read_page(call, c, read, what, &page));
    out->records = page.list.records;
    out->len = page.list.len;
    if (page.list.has_next) {
        struct point_id *next = arena_alloc(call->arena, sizeof(*next));
        TRY_ALLOC(next);
        *next = page.list.next;
        out->next = next;
    }
    return describe(call, c, read->with_vectors, out);
}

/* Makes the plan of a search. `before` is the plan of an earlier one with the same filter, or NULL.
 */
static enum shoal_err plan_search(struct call *call, const struct point_blocks_search *request,
                                  const struct query_plan *before, struct query_input *input,
                                  struct query_plan *out)
{
    struct query_search search = request->search;
    TRY(find_space(call, request->using, &search.space));
    const struct space *space = &call->collection->schema.spaces[search.space];
    if (request->kind != space->kind) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "the vector is of another kind than the collection's");
    }
    if (request->dim != space->dim) {
        return schema_refuse_dim(&call->why, space->dim, request->dim);
    }
    search.what.spaces = request->with_vector ? 1u << search.space : 0;
    if (before != NULL) {
        search.filter = before->root.filter;
    } else {
        TRY(read_filter(call, request->filter, &search.filter));
    }
    *out = query_search_plan(&search, input);
    return SHOAL_OK;
}

/* Puts the hits of all searches into one list. */
static enum shoal_err join_hits(struct call *call, const struct query_answer *answers, size_t len,
                                struct wire_points *out)
{
    size_t total = 0;
    for (size_t i = 0; i < len; i++) {
        total += answers[i].len;
    }
    uint32_t *counts = arena_array(call->arena, len, sizeof(*counts));
    struct shard_record *records = arena_array(call->arena, total, sizeof(*records));
    if (counts == NULL || records == NULL) {
        return SHOAL_ENOMEM;
    }
    *out = (struct wire_points){ .records = records,
                                 .len = total,
                                 .counts = counts,
                                 .searches_len = len,
                                 .shards_asked = call->coverage.asked,
                                 .shards_answered = call->coverage.answered };
    for (size_t i = 0; i < len; i++) {
        counts[i] = (uint32_t)answers[i].len;
        for (size_t n = 0; n < answers[i].len; n++) {
            const struct query_hit *hit = &answers[i].hits[n];
            *records++ = (struct shard_record){ .id = hit->id,
                                                .version = hit->version,
                                                .score = hit->score,
                                                .shard = hit->shard,
                                                .payload = hit->payload,
                                                .vectors = hit->vectors };
        }
    }
    return SHOAL_OK;
}

enum shoal_err point_blocks_search(struct call *call, const struct point_blocks_search *searches,
                                   size_t len, struct wire_points *out)
{
    struct collection *c = NULL;
    TRY(call_collection(call, &c));
    struct query_input *inputs = arena_array(call->arena, len, sizeof(*inputs));
    struct query_plan *plans = arena_array(call->arena, len, sizeof(*plans));
    struct query_node **roots = arena_array(call->arena, len, sizeof(struct query_node *));
    struct query_answer *answers = arena_array(call->arena, len, sizeof(*answers));
    if (inputs == NULL || plans == NULL || roots == NULL || answers == NULL) {
        return SHOAL_ENOMEM;
    }
    bool with_vectors = false;
    for (size_t i = 0; i < len; i++) {
        const bool has_same_filter = i > 0 &&
                                     slice_equal(searches[i].filter, searches[i - 1].filter);
        const enum shoal_err rc = plan_search(
            call, &searches[i], has_same_filter ? &plans[i - 1] : NULL, &inputs[i], &plans[i]);
        if (rc != SHOAL_OK) {
            return len == 1 ? rc : err_at(&call->why, rc, "searches[%zu]", i);
        }
        roots[i] = &plans[i].root;
        with_vectors = with_vectors || searches[i].with_vector;
    }
    TRY(points_admit_queries(call, roots, len, NULL));
    TRY(points_query_all(call, c, plans, len, answers));
    TRY(join_hits(call, answers, len, out));
    return describe(call, c, with_vectors, out);
}

static enum shoal_err read_nearest(struct call *call, const struct wire_read *read,
                                   struct wire_points *out)
{
    struct point_blocks_search *searches = arena_array(call->arena, read->searches_len,
                                                       sizeof(*searches));
    TRY_ALLOC(searches);
    for (size_t i = 0; i < read->searches_len; i++) {
        const struct wire_nearest *s = &read->searches[i];
        searches[i] = (struct point_blocks_search){
            .using = s->using,
            .kind = VECTOR_DENSE,
            .dim = s->dim,
            .filter = s->filter,
            .with_vector = s->with_vector,
            .search = { .vector = s->vector,
                        .k = s->limit,
                        .params = { .ef = s->ef, .exact = s->exact },
                        .has_threshold = s->has_threshold,
                        .threshold = s->threshold,
                        .what.with_payload = s->with_payload },
        };
    }
    return point_blocks_search(call, searches, read->searches_len, out);
}

const struct operation *point_blocks_operation(const struct service *s,
                                               const struct wire_read *read)
{
    if (read->kind == WIRE_READ_NEAREST) {
        return read->searches_len == 1 ? s->search : s->search_batch;
    }
    return read->kind == WIRE_READ_IDS ? s->retrieve : s->scroll;
}

enum shoal_err point_blocks_read(struct call *call, const struct wire_read *read,
                                 struct wire_points *out)
{
    return read->kind == WIRE_READ_NEAREST ? read_nearest(call, read, out)
                                           : read_records(call, read, out);
}
