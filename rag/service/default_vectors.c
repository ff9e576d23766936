#include "rag/service/default_vectors.h"

#include "base/json/json_members.h"
#include "base/scope.h"
#include "rag/ingest/standby.h"
#include "rag/source/source_settings.h"
#include "server/collection/embedder_pair.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#include <inttypes.h>
#include <math.h>

#define LOOK_NS UINT64_C(200000000)
/* Along the direction in is_foreign, vectors of DOCUMENT_EMBEDDER have 0.78 and those of
 * SMALL_EMBEDDER have 0, with standard deviations of at most 0.05. */
#define OWN_COSINE_MIN 0.4F

/* Placeholders, such as zeros or a repeated number, are no embedder's vectors. */
static bool is_embedding(const float *vector, uint32_t dim)
{
    float squares = 0;
    uint32_t negatives = 0;
    for (uint32_t i = 0; i < dim; i++) {
        squares += vector[i] * vector[i];
        negatives += vector[i] < 0;
    }
    return fabsf(squares - 1) < 0.01F && negatives > dim / 4;
}

/* All vectors of DOCUMENT_EMBEDDER point roughly one way. */
static bool is_foreign(const float *vector, uint32_t dim)
{
    /* The largest components of the mean vector of 400 mixed texts, scaled to unit length. */
    static const struct {
        uint32_t at;
        float weight;
    } direction[] = { { 351, -0.896F }, { 311, 0.273F }, { 210, 0.185F },  { 168, -0.157F },
                      { 212, 0.145F },  { 159, 0.134F }, { 106, -0.118F }, { 195, 0.106F } };
    float cosine = 0;
    if (vector == NULL || !is_embedding(vector, dim)) {
        return false;
    }
    for (size_t i = 0; i < sizeof(direction) / sizeof(direction[0]); i++) {
        cosine += direction[i].at < dim ? direction[i].weight * vector[direction[i].at] : 0;
    }
    return cosine < OWN_COSINE_MIN;
}

bool default_vectors_apply(const struct collection *c, uint32_t space)
{
    return strcmp(c->embedder, DOCUMENT_EMBEDDER) == 0 && space < c->schema.spaces_len &&
           c->schema.spaces[space].name[0] == '\0' && c->schema.spaces[space].kind == VECTOR_DENSE;
}

static enum shoal_err refuse(struct call *call)
{
    return err_set(
        &call->why, SHOAL_EINVAL,
        "a vector is not of the collection's embedder: name " DOCUMENT_EMBEDDER " as the model of "
        "/v1/embeddings, or make the collection with \"embedder\": \"" SMALL_EMBEDDER "\"");
}

static enum shoal_err find_standby(struct call *call, uint32_t *space)
{
    const struct collection *c = call->collection;
    const struct standby_request start = { .action = STANDBY_START,
                                           .model = SLICE_LIT(SMALL_EMBEDDER) };
    if (schema_find(&c->schema, SLICE_LIT(SPACE_STANDBY), space)) {
        return strcmp(c->standby.embedder, SMALL_EMBEDDER) == 0
                   ? call_warn(call, "vectors that are not of " DOCUMENT_EMBEDDER
                                     " count as those of " SMALL_EMBEDDER)
                   : refuse(call);
    }
    struct catalog_map *m = gateway_map(call->gateway);
    const bool is_folder = source_is_folder_index(m, c->name);
    catalog_map_unref(m);
    if (is_folder) {
        return refuse(call);
    }
    if (!call_may_wait(call)) {
        return SHOAL_EBUSY;
    }
    const enum shoal_err rc = standby_change(call->gateway, c, &call->ctx, &start, &call->why);
    call->has_written_nothing = true;
    return rc != SHOAL_OK
               ? err_prefix(&call->why, rc, "vectors of " SMALL_EMBEDDER " need a second embedder")
               : err_set(&call->why, SHOAL_ESCHEMA,
                         "the collection has got a second embedder; repeat the request");
}

/* --- writes ----------------------------------------------------------------------------------- */

static enum shoal_err find_text(const struct op *op, uint32_t point, bool *has_text)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    if (op->kind == OP_UPSERT && op->payloads != NULL && op->payloads[point].len > 0) {
        TRY(json_parse(op->payloads[point], &doc, NULL));
    }
    *has_text = doc != NULL && json_string_or(json_root(doc), PAYLOAD_TEXT, "").len > 0;
    return SHOAL_OK;
}

/* The background makes a point's main vector from its text. A point without one keeps the given
 * vector there too, so that it can be read back; it is far from all that the embedder makes. */
static enum shoal_err route_op(struct call *call, struct op *op)
{
    const struct collection *c = call->collection;
    struct vectors *routed = NULL;
    uint32_t own = 0;
    uint32_t standby = 0;
    if (!op_carries_vectors(op->kind) || !schema_find(&c->schema, SLICE_LIT(""), &own) ||
        !default_vectors_apply(c, own) || op->of[own].kind != VECTOR_DENSE ||
        op->of[own].dim != c->schema.spaces[own].dim) {
        return SHOAL_OK;
    }
    for (uint32_t i = 0; i < op->points_len; i++) {
        bool has_text = false;
        if (!is_foreign(op->vectors[i].of[own], op->of[own].dim)) {
            continue;
        }
        if (routed == NULL) {
            TRY(find_standby(call, &standby));
            if (op->of[standby].dim != 0 &&
                (op->of[standby].kind != VECTOR_DENSE || op->of[standby].dim != op->of[own].dim)) {
                return refuse(call);
            }
            routed = arena_array(call->arena, op->points_len, sizeof(*routed));
            TRY_ALLOC(routed);
            op->vectors = memcpy(routed, op->vectors, op->points_len * sizeof(*routed));
            op->of[standby] = op->of[own];
        }
        TRY(find_text(op, i, &has_text));
        if (routed[i].of[standby] == NULL) {
            routed[i].of[standby] = routed[i].of[own];
            routed[i].of[own] = has_text ? NULL : routed[i].of[own];
        }
    }
    return SHOAL_OK;
}

/* --- queries ---------------------------------------------------------------------------------- */

/* A search of a part of the passages would look like a right answer. */
static enum shoal_err await_passages(struct call *call)
{
    const struct filter *lacking = NULL;
    TRY(standby_filter_missing(call->arena, &lacking));
    TRY(filter_build(
        WHERE_ALL(WHERE(lacking), WHERE_HAS_VECTOR(""), WHERE_NONE(WHERE_EMPTY(PAYLOAD_CHUNK))),
        call->arena, &lacking));
    for (;;) {
        uint64_t left = 0;
        TRY(query_count(call->collection, &call->ctx, lacking, &left, &call->why));
        if (left == 0) {
            return SHOAL_OK;
        }
        if (!call_may_wait(call)) {
            return SHOAL_EBUSY;
        }
        const uint64_t next_ns = clock_mono_ns(call->ctx.clock) + LOOK_NS;
        if (next_ns + LOOK_NS >= call->ctx.deadline_ns || call_is_abandoned(call)) {
            return err_set(&call->why, SHOAL_EUNAVAILABLE,
                           "%" PRIu64 " passages still lack their vector of " SMALL_EMBEDDER
                           "; repeat the request when `shoal embedder status` says ready",
                           left);
        }
        clock_pause_until(call->ctx.clock, next_ns);
    }
}

static enum shoal_err classify_inputs(struct call *call, const struct query_node *node,
                                      bool *are_default)
{
    const struct collection *c = call->collection;
    const struct collection *other = node->lookup.collection;
    const bool applies = default_vectors_apply(c, node->space);
    bool has_own = false;
    *are_default = false;
    if (other != NULL && other->embedder[0] != '\0' && c->embedder[0] != '\0' &&
        node->inputs_len > 0 && applies != default_vectors_apply(other, node->lookup.space)) {
        if (!applies || strcmp(other->embedder, SMALL_EMBEDDER) != 0) {
            return err_set(&call->why, SHOAL_EINVAL,
                           "lookup_from: vectors of %s cannot be compared with those of %s",
                           other->embedder, c->embedder);
        }
        *are_default = true;
    }
    for (size_t i = 0; applies && i < node->inputs_len; i++) {
        if (node->inputs[i].kind != QUERY_INPUT_VECTOR) {
            has_own = has_own ||
                      (other != NULL && default_vectors_apply(other, node->lookup.space));
        } else if (is_foreign(node->inputs[i].vector, c->schema.spaces[node->space].dim)) {
            *are_default = true;
        } else {
            has_own = true;
        }
    }
    return *are_default && has_own ? refuse(call) : SHOAL_OK;
}

static enum shoal_err route_query(struct call *call, struct query_node *node)
{
    bool are_default = false;
    TRY(classify_inputs(call, node, &are_default));
    if (are_default) {
        TRY(find_standby(call, &node->space));
        TRY(await_passages(call));
    }
    /* The prefetches belong to the request, as their root does. */
    for (size_t i = 0; i < node->prefetch_len; i++) {
        TRY(route_query(call, (struct query_node *)&node->prefetch[i]));
    }
    return SHOAL_OK;
}

enum shoal_err default_vectors_route(struct call *call, struct op *op, struct query_node *query)
{
    return op != NULL ? route_op(call, op) : route_query(call, query);
}
