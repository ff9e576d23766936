#include "server/collection/strict_hold.h"

#include "limit/budget.h"
#include "query/own.h"
#include "server/catalog/refusals.h"
#include "server/collection/memory_use.h"
#include "server/collection/strict_mode.h"
#include "shard/filter/filter_audit.h"

#include <assert.h>

/* One request, held against one collection's rules. */
struct holding {
    struct strict_request of;
    const struct strict_mode *mode;
    bool has_info; /* asked once, where a rule needs it */
    struct query_info info;
    struct field *fields; /* of `info`; NULL until a rule needs them */
    uint64_t cost;
};

static struct holding hold(struct strict_request r)
{
    assert(r.collection != NULL && r.ctx != NULL);
    return (struct holding){ .of = r, .mode = r.collection->rules };
}

static enum shoal_err ask_info(struct holding *h)
{
    if (h->has_info) {
        return SHOAL_OK;
    }
    enum shoal_err rc = query_info(collection_whole(h->of.collection), h->of.ctx, &h->info,
                                   h->of.why);
    h->has_info = rc == SHOAL_OK;
    return rc;
}

static enum shoal_err check(const struct holding *h, enum strict_limit limit, uint64_t value,
                            const char *name)
{
    return strict_mode_hold(h->mode, limit, value, name, h->of.why);
}

static enum shoal_err check_timeout(const struct holding *h)
{
    return check(h, STRICT_TIMEOUT_S, h->of.timeout_s, "timeout");
}

/* The last of all checks: who is refused for another reason has cost nothing. */
static enum shoal_err take(const struct holding *h, enum strict_rate rate, uint64_t cost)
{
    return strict_mode_take(h->mode, rate, cost, clock_mono_ns(h->of.ctx->clock), h->of.why);
}

/* --- filters ---------------------------------------------------------------------------------- */

/* The collection's payload indexes, as their definitions. */
static enum shoal_err get_fields(struct holding *h, struct field **out)
{
    struct arena *arena = h->of.ctx->arena;
    *out = h->fields;
    enum shoal_err rc = ask_info(h);
    if (rc != SHOAL_OK || *out != NULL) {
        return rc;
    }
    *out = arena_array(arena, h->info.fields_len, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < h->info.fields_len; i++) {
        rc = field_define(h->info.fields[i].name, h->info.fields[i].schema, arena, &(*out)[i],
                          h->of.why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    h->fields = *out;
    return SHOAL_OK;
}

/* Checks the formula if there is one, and the filter otherwise. */
static enum shoal_err check_indexes(struct holding *h, const struct filter *f,
                                    const struct formula *formula)
{
    struct field *fields = NULL;
    struct filter_lack lack;
    TRY(get_fields(h, &fields));
    TRY(formula != NULL
            ? formula_find_lack(formula, fields, h->info.fields_len, h->of.ctx->arena, &lack)
            : filter_find_lack(f, fields, h->info.fields_len, h->of.ctx->arena, &lack));
    return lack.path.len == 0 ? SHOAL_OK
                              : refuse_unindexed(h->of.why, lack.path, lack.types,
                                                 formula != NULL ? "formula expression" : "filter");
}

static enum shoal_err check_size(struct holding *h, const struct filter_size *size)
{
    const uint64_t conditions = h->mode->limits[STRICT_CONDITIONS];
    const uint64_t values = h->mode->limits[STRICT_CONDITION_SIZE];
    h->cost += size->conditions;
    if (size->conditions > conditions) {
        return refuse_conditions(h->of.why, size->conditions, conditions);
    }
    return size->values_max <= values
               ? SHOAL_OK
               : refuse_condition_values(h->of.why, size->values_max, values);
}

static enum shoal_err check_filter(struct holding *h, const struct filter *f, bool needs_indexes)
{
    struct filter_size size;
    if (f == NULL) {
        return SHOAL_OK;
    }
    enum shoal_err rc = needs_indexes ? check_indexes(h, f, NULL) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    filter_measure(f, &size);
    return check_size(h, &size);
}

/* A caller that is confined to an owner's points has its tenant in every filter. */
static bool needs_tenant(const struct holding *h)
{
    return h->mode->needs_tenant && collection_owner(h->of.collection).len == 0;
}

/* *key gets a field of tenants if there is one, and the filter names no values of any. */
static enum shoal_err find_unnamed_tenant(struct holding *h, const struct filter *f,
                                          struct slice *key)
{
    struct field *fields = NULL;
    *key = slice_make(NULL, 0);
    const enum shoal_err rc = get_fields(h, &fields);
    for (size_t i = 0; rc == SHOAL_OK && i < h->info.fields_len; i++) {
        if (!fields[i].tenant) {
            continue;
        }
        if (filter_requires_value(f, fields[i].name)) {
            *key = slice_make(NULL, 0);
            break;
        }
        *key = fields[i].name;
    }
    return rc;
}

/* The filter of a query holds for its prefetches. Unless it names a tenant, each of them must. */
static enum shoal_err check_tenant(struct holding *h, const struct filter *f,
                                   const struct query_node *prefetch, size_t prefetch_len)
{
    struct slice key = { .len = 0 };
    enum shoal_err rc = needs_tenant(h) ? find_unnamed_tenant(h, f, &key) : SHOAL_OK;
    if (rc != SHOAL_OK || key.len == 0) {
        return rc;
    }
    for (size_t i = 0; i < prefetch_len && rc == SHOAL_OK; i++) {
        rc = check_tenant(h, prefetch[i].filter, prefetch[i].prefetch, prefetch[i].prefetch_len);
    }
    return prefetch_len > 0 ? rc : refuse_no_tenant(h->of.why, key);
}

/* --- reads ------------------------------------------------------------------------------------ */

static enum shoal_err check_exact(const struct holding *h, bool exact)
{
    return !exact || h->mode->allows_exact ? SHOAL_OK : refuse_exact_search(h->of.why);
}

enum shoal_err strict_hold_read(struct strict_request r, const struct strict_read *read)
{
    struct holding h = hold(r);
    if (h.mode == NULL) {
        return SHOAL_OK;
    }
    enum shoal_err rc = check_timeout(&h);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check(&h, STRICT_QUERY_LIMIT, read->limit, "limit");
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read->by_id ? SHOAL_OK : check_tenant(&h, read->filter, NULL, 0);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_filter(&h, read->is_filter_free ? NULL : read->filter,
                      !h.mode->allows_unindexed_reads);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_exact(&h, read->exact);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return take(&h, STRICT_READS, read->cost + h.cost);
}

/* A search in vectors without a graph reads all of them, unless a filter leaves few or those of a
 * tenant, which have one. */
static enum shoal_err check_scan(const struct holding *h, const struct query_node *node)
{
    const uint32_t spaces = node->filter == NULL ? h->mode->unindexed : h->mode->untenanted;
    const bool scans = node->inputs_len > 0 && node->prefetch_len == 0 &&
                       (spaces >> node->space & 1) != 0;
    if (h->mode->allows_exact || !scans) {
        return SHOAL_OK;
    }
    return refuse_scan(h->of.why, h->of.collection->schema.spaces[node->space].name);
}

static enum shoal_err check_params(const struct holding *h, const struct search_params *p)
{
    enum shoal_err rc = check_exact(h, p->exact);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if ((double)p->oversampling > h->mode->oversampling_max) {
        return refuse_oversampling(h->of.why, (double)p->oversampling, h->mode->oversampling_max);
    }
    rc = check(h, STRICT_HNSW_EF, p->ef, "hnsw_ef");
    if (rc != SHOAL_OK) {
        return rc;
    }
    return check(h, STRICT_HNSW_EF, p->nprobe, "nprobe");
}

/* How many vectors a stored point stands for, and reading it. One that is not there fails later. */
static enum shoal_err add_point(struct holding *h, const struct query_node *node,
                                const struct point_id *id)
{
    const struct strict_request *r = &h->of;
    const bool here = node->lookup.collection == NULL;
    const struct collection *c = here ? r->collection : node->lookup.collection;
    const uint32_t number = here ? node->space : node->lookup.space;
    const struct space *space = &c->schema.spaces[number];
    const struct shard_fetch what = { .spaces = 1u << number };
    struct query_records found = { .len = 0 };
    enum shoal_err rc = space->kind == VECTOR_MULTI
                            ? query_fetch(c, r->ctx, id, 1, &what, &found, r->why)
                            : SHOAL_OK;
    h->cost += 1 + (found.len > 0 ? found.records[0].vectors->len[number] / space->dim : 1);
    return rc;
}

/* What a search is measured by costs one for each vector; leaving out the points among it costs as
 * much as a condition. */
static enum shoal_err add_inputs(struct holding *h, const struct query_node *node)
{
    const struct space *space = &h->of.collection->schema.spaces[node->space];
    bool points = false;
    for (size_t i = 0; i < node->inputs_len; i++) {
        const struct query_input *in = &node->inputs[i];
        if (in->kind != QUERY_INPUT_POINT) {
            h->cost += space->kind == VECTOR_MULTI ? in->vector_len / space->dim : 1;
            continue;
        }
        points = true;
        const enum shoal_err rc = add_point(h, node, &in->id);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    h->cost += node->inputs_len == 0 || points;
    return SHOAL_OK;
}

static enum shoal_err check_node(struct holding *h, const struct query_node *node)
{
    for (size_t i = 0; i < node->prefetch_len; i++) {
        enum shoal_err rc = check_node(h, &node->prefetch[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    enum shoal_err rc = check_scan(h, node);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check(h, STRICT_QUERY_LIMIT, node->limit, "limit");
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_filter(h, node->filter, !h->mode->allows_unindexed_reads);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (node->kind == QUERY_FORMULA && !h->mode->allows_unindexed_reads) {
        rc = check_indexes(h, NULL, node->formula);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (node->prefetch_len == 0 && h->mode->rates[STRICT_READS] != NULL) {
        rc = add_inputs(h, node);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return check_params(h, &node->params.search);
}

enum shoal_err strict_hold_queries(struct strict_request r, const struct query_node *const *roots,
                                   size_t len)
{
    struct holding h = hold(r);
    if (h.mode == NULL) {
        return SHOAL_OK;
    }
    enum shoal_err rc = check_timeout(&h);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check(&h, STRICT_SEARCH_BATCH, len, "search batch size");
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        rc = check_tenant(&h, roots[i]->filter, roots[i]->prefetch, roots[i]->prefetch_len);
        rc = rc == SHOAL_OK ? check_node(&h, roots[i]) : rc;
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return take(&h, STRICT_READS, h.cost);
}

enum shoal_err strict_hold_search(struct strict_request r, const struct query_search *search)
{
    struct query_input input;
    const struct query_plan plan = query_search_plan(search, &input);
    const struct query_node *roots = &plan.root;
    return strict_hold_queries(r, &roots, 1);
}

/* Indexes that know which values a field has. */
static bool knows_values(const struct field *f)
{
    return f->type == FIELD_KEYWORD || f->type == FIELD_UUID || f->type == FIELD_BOOL ||
           (f->type == FIELD_INTEGER && f->lookup);
}

static enum shoal_err check_grouping(struct holding *h, struct slice path)
{
    struct field *fields = NULL;
    enum shoal_err rc = get_fields(h, &fields);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < h->info.fields_len; i++) {
        if (slice_equal(fields[i].name, path)) {
            return knows_values(&fields[i])
                       ? SHOAL_OK
                       : refuse_grouping(h->of.why, path, h->info.fields[i].type);
        }
    }
    return refuse_grouping(h->of.why, path, NULL);
}

enum shoal_err strict_hold_groups(struct strict_request r, const struct query_node *root,
                                  struct slice key, uint32_t size)
{
    struct holding h = hold(r);
    if (h.mode == NULL) {
        return SHOAL_OK;
    }
    const uint64_t hits = (uint64_t)root->limit * size;
    enum shoal_err rc = check(&h, STRICT_QUERY_LIMIT, hits, "limit");
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!h.mode->allows_unindexed_reads) {
        rc = check_grouping(&h, key);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return strict_hold_queries(r, &root, 1);
}

/* --- updates ---------------------------------------------------------------------------------- */

static bool adds_payload(const struct op *op)
{
    return op->kind == OP_UPSERT || op->kind == OP_SET_PAYLOAD || op->kind == OP_MERGE_PAYLOAD ||
           op->kind == OP_OVERWRITE_PAYLOAD;
}

/* How full the collection is already. */
static enum shoal_err check_room(struct holding *h, const struct op *op)
{
    const uint64_t *limits = h->mode->limits;
    const bool vectors = op_carries_vectors(op->kind);
    if (!(vectors && (limits[STRICT_VECTOR_BYTES] != STRICT_UNLIMITED ||
                      limits[STRICT_POINTS] != STRICT_UNLIMITED)) &&
        !(adds_payload(op) && limits[STRICT_PAYLOAD_BYTES] != STRICT_UNLIMITED)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = ask_info(h);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct shard_info *sum = &h->info.sum;
    if (vectors && sum->vector_bytes >= limits[STRICT_VECTOR_BYTES]) {
        return refuse_bytes(h->of.why, "vector", limits[STRICT_VECTOR_BYTES]);
    }
    if (adds_payload(op) && sum->payload_bytes >= limits[STRICT_PAYLOAD_BYTES]) {
        return refuse_bytes(h->of.why, "payload", limits[STRICT_PAYLOAD_BYTES]);
    }
    return vectors && sum->points >= limits[STRICT_POINTS]
               ? refuse_points(h->of.why, limits[STRICT_POINTS])
               : SHOAL_OK;
}

static enum shoal_err check_memory(const struct holding *h, const struct op *op)
{
    const uint64_t max = h->mode->limits[STRICT_MEMORY_PERCENT];
    const bool grows = adds_payload(op) || op_carries_vectors(op->kind);
    uint64_t used = 0;
    return max == STRICT_UNLIMITED || !grows || !memory_use_percent(&used) || used < max
               ? SHOAL_OK
               : refuse_memory(h->of.why, used, max);
}

/* Vectors of a multivector, indices of a sparse one. */
static enum shoal_err check_length(const struct holding *h, const struct vectors *v, uint32_t i)
{
    const struct space *space = &h->of.collection->schema.spaces[i];
    const bool sparse = space->kind == VECTOR_SPARSE;
    const uint64_t len = v->of[i] == NULL ? 0 : sparse ? v->len[i] / 2 : v->len[i] / space->dim;
    const uint64_t max = h->mode->lengths_max[i];
    return max == 0 || len <= max ? SHOAL_OK
                                  : refuse_length(h->of.why, sparse, space->name, len, max);
}

static enum shoal_err check_batch(const struct holding *h, const struct op *op)
{
    if (!op_carries_vectors(op->kind)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = check(h, STRICT_UPSERT_BATCH, op->points_len,
                              op->kind == OP_UPSERT ? "upsert limit" : "update limit");
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint32_t spaces = h->of.collection->schema.spaces_len;
    for (uint32_t p = 0; op->vectors != NULL && p < op->points_len; p++) {
        for (uint32_t i = 0; i < spaces; i++) {
            rc = check_length(h, &op->vectors[p], i);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

/* An update costs as much as it changes points, and at least 1. */
static enum shoal_err add_cost(struct holding *h, const struct op *op)
{
    uint64_t points = op->points_len;
    enum shoal_err rc = SHOAL_OK;
    if (op->points_len == 0 && op->filter != NULL) {
        rc = query_count(h->of.collection, h->of.ctx, op->filter, &points, h->of.why);
    }
    h->cost += points > 0 ? points : 1;
    return rc;
}

static enum shoal_err check_update(struct holding *h, const struct op *op)
{
    enum shoal_err rc = check_batch(h, op);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_memory(h, op);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_room(h, op);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (op->points_len > 0 || op->filter == NULL) {
        return SHOAL_OK; /* beside points a filter is a condition on these few */
    }
    rc = check_tenant(h, op->filter, NULL, 0);
    return rc == SHOAL_OK ? check_filter(h, op->filter, !h->mode->allows_unindexed_writes) : rc;
}

static enum shoal_err hold_updates(struct strict_request r, const struct op *ops, size_t len)
{
    struct holding h = hold(r);
    if (h.mode == NULL) {
        return SHOAL_OK;
    }
    enum shoal_err rc = check_timeout(&h);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        rc = check_update(&h, &ops[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    h.cost = 0; /* conditions of filters cost reads alone */
    for (size_t i = 0; i < len && h.mode->rates[STRICT_WRITES] != NULL; i++) {
        rc = add_cost(&h, &ops[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return take(&h, STRICT_WRITES, h.cost);
}

/* Every write comes here once, so it is paid for here. How many points a filter finds is not known:
 * it counts as one. */
enum shoal_err strict_hold_updates(struct strict_request r, const struct op *ops, size_t len)
{
    uint64_t points = 0;
    const enum shoal_err rc = hold_updates(r, ops, len);
    for (size_t i = 0; i < len; i++) {
        points += ops[i].points_len > 0 ? ops[i].points_len : 1;
    }
    return rc == SHOAL_OK ? budget_spend(r.ctx->budget, LIMIT_POINTS_WRITTEN, points, r.why) : rc;
}

enum shoal_err strict_hold_index(struct strict_request r, struct slice path)
{
    struct holding h = hold(r);
    if (h.mode == NULL || h.mode->limits[STRICT_INDEXES] == STRICT_UNLIMITED) {
        return SHOAL_OK;
    }
    enum shoal_err rc = ask_info(&h);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (h.info.fields_len < h.mode->limits[STRICT_INDEXES]) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < h.info.fields_len; i++) {
        if (slice_equal(h.info.fields[i].name, path)) {
            return SHOAL_OK;
        }
    }
    return refuse_payload_index(r.why, h.mode->limits[STRICT_INDEXES]);
}
