/* The short forms of the calls on blocks, for points with one dense vector. */
#include "base/mem.h"
#include "base/scope.h"
#include "client/handle.h"

#include <string.h>

/* The public struct comes first, so that one pointer serves for both. */
struct hits {
    struct shoal_hits pub;
    struct shoal_result *result; /* has the payloads and the vectors */
    struct shoal_hit list[];
};

void shoal_hits_free(struct shoal_hits *hits)
{
    if (hits != NULL) {
        shoal_result_free(((struct hits *)hits)->result);
        mem_free(hits);
    }
}

/* Returns NULL if the point has no dense vector of this name. */
static const float *dense_vector(const struct shoal_block *points, size_t at, const char *name)
{
    for (size_t i = 0; i < points->vectors_len; i++) {
        const struct shoal_vectors *column = &points->vectors[i];
        if (column->kind == SHOAL_DENSE && strcmp(column->name, name == NULL ? "" : name) == 0) {
            const bool is_present = column->present == NULL || column->present[at];
            return is_present ? column->values + at * column->dim : NULL;
        }
    }
    return NULL;
}

/* Takes over the result. `no_payload` stands for the payload of a point that has none. */
static int make_hits(struct shoal_result *result, const char *vector_name, const char *no_payload,
                     struct shoal_hits **out, char *why)
{
    const struct shoal_block *points = &result->points;
    struct hits *h = mem_alloc(sizeof(*h) + points->len * sizeof(h->list[0]));
    if (h == NULL) {
        shoal_result_free(result);
        return handle__finish(SHOAL_ENOMEM, NULL, why);
    }
    h->pub = (struct shoal_hits){ points->len, h->list, result->shards_asked,
                                  result->shards_answered };
    h->result = result;
    for (size_t i = 0; i < points->len; i++) {
        const char *payload = points->payloads != NULL ? points->payloads[i] : NULL;
        h->list[i] = (struct shoal_hit){
            .id = points->ids[i],
            .score = result->scores != NULL ? result->scores[i] : 0,
            .version = result->versions != NULL ? result->versions[i] : 0,
            .payload = payload != NULL ? payload : no_payload,
            .vector = dense_vector(points, i, vector_name),
        };
    }
    *out = &h->pub;
    return SHOAL_E_OK;
}

int shoal_upsert(struct shoal *db, const char *collection, const struct shoal_points *points,
                 char *why)
{
    struct errbuf err = { 0 };
    if (points->len > 0 && (points->ids == NULL || points->vectors == NULL || points->dim == 0)) {
        return handle__finish(
            err_set(&err, SHOAL_EINVAL, "points need ids, vectors and their dimension"), &err, why);
    }
    const struct shoal_vectors column = { .name = points->vector_name,
                                          .dim = points->dim,
                                          .values = points->vectors };
    const struct shoal_block block = { .len = points->len,
                                       .ids = points->ids,
                                       .vectors = &column,
                                       .vectors_len = 1,
                                       .payloads = points->payloads };
    const struct shoal_write how = { points->operation_id, points->wait };
    return shoal_upsert_block(db, collection, &block, &how, why);
}

int shoal_search(struct shoal *db, const char *collection, const struct shoal_search *search,
                 struct shoal_hits **out, char *why)
{
    struct shoal_result *result = NULL;
    *out = NULL;
    const int status = shoal_search_batch(db, collection, search, 1, &result, why);
    return status == SHOAL_E_OK ? make_hits(result, search->vector_name, NULL, out, why) : status;
}

int shoal_get(struct shoal *db, const char *collection, const struct shoal_id *ids, size_t len,
              bool with_payload, bool with_vector, struct shoal_hits **out, char *why)
{
    const struct shoal_select select = { .with_payload = with_payload,
                                         .with_vectors = with_vector };
    struct shoal_result *result = NULL;
    *out = NULL;
    const int status = shoal_get_block(db, collection, ids, len, &select, &result, why);
    return status == SHOAL_E_OK ? make_hits(result, NULL, with_payload ? "{}" : NULL, out, why)
                                : status;
}

int shoal_scroll(struct shoal *db, const char *collection, const struct shoal_id *offset,
                 uint32_t limit, const char *filter, bool with_payload, bool with_vector,
                 struct shoal_hits **out, struct shoal_id *next, bool *more, char *why)
{
    const struct shoal_page page = { offset, limit, filter };
    const struct shoal_select select = { .with_payload = with_payload,
                                         .with_vectors = with_vector };
    struct shoal_result *result = NULL;
    *out = NULL;
    *more = false;
    int status = shoal_scroll_block(db, collection, &page, &select, &result, why);
    if (status == SHOAL_E_OK) {
        status = make_hits(result, NULL, with_payload ? "{}" : NULL, out, why);
    }
    if (status == SHOAL_E_OK && result->more) {
        *next = result->next;
        *more = true;
    }
    return status;
}
