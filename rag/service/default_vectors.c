#include "rag/service/default_vectors.h"

#include "base/scope.h"
#include "server/collection/embedder_pair.h"

#include <math.h>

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

/* Returns whether DOCUMENT_EMBEDDER makes the vectors of this space. */
static bool is_checked(const struct collection *c, uint32_t space)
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

static enum shoal_err check_op(struct call *call, const struct op *op)
{
    const struct collection *c = call->collection;
    uint32_t own = 0;
    if (!op_carries_vectors(op->kind) || !schema_find(&c->schema, SLICE_LIT(""), &own) ||
        !is_checked(c, own) || op->of[own].kind != VECTOR_DENSE ||
        op->of[own].dim != c->schema.spaces[own].dim) {
        return SHOAL_OK;
    }
    for (uint32_t i = 0; i < op->points_len; i++) {
        if (is_foreign(op->vectors[i].of[own], op->of[own].dim)) {
            return refuse(call);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_query(struct call *call, const struct query_node *node)
{
    const struct collection *c = call->collection;
    const struct collection *other = node->lookup.collection;
    const bool applies = is_checked(c, node->space);
    if (other != NULL && other->embedder[0] != '\0' && c->embedder[0] != '\0' &&
        node->inputs_len > 0 && applies != is_checked(other, node->lookup.space)) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "lookup_from: vectors of %s cannot be compared with those of %s",
                       other->embedder, c->embedder);
    }
    for (size_t i = 0; applies && i < node->inputs_len; i++) {
        if (node->inputs[i].kind == QUERY_INPUT_VECTOR &&
            is_foreign(node->inputs[i].vector, c->schema.spaces[node->space].dim)) {
            return refuse(call);
        }
    }
    for (size_t i = 0; i < node->prefetch_len; i++) {
        TRY(check_query(call, &node->prefetch[i]));
    }
    return SHOAL_OK;
}

enum shoal_err default_vectors_check(struct call *call, const struct op *op,
                                     const struct query_node *query)
{
    return op != NULL ? check_op(call, op) : check_query(call, query);
}
