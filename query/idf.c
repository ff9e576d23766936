#include "query/idf.h"

#include "base/order.h"
#include "index/sparse/sparse.h"
#include "query/fanout.h"
#include "query/query_read.h"

#include <assert.h>
#include <stdlib.h>

/* In a partial result, the rows of the shards that answer stand for all. */
static enum shoal_err count_terms(const struct collection *c, const struct query_context *ctx,
                                  const struct shard_count_terms *q, uint64_t *rows,
                                  uint64_t *counts, struct errbuf *why)
{
    const struct shard_request request = { .kind = SHARD_TERMS,
                                           .deadline_ns = fanout_deadline(c, ctx),
                                           .trace_id = ctx->trace_id,
                                           .terms = *q };
    SCOPED(fanout_release) struct fanout f = { 0 };
    TRY(fanout_ask_all(&f, c, ctx, &request));
    struct query_coverage coverage = coverage_of(c, NULL);
    TRY(fanout_judge(&f, &coverage, why));
    for (size_t s = 0; s < f.len; s++) {
        const struct shard_answer *r = &f.calls[s].result;
        if (r->rc != SHOAL_OK) {
            continue;
        }
        *rows += r->terms.rows;
        for (size_t i = 0; i < q->len; i++) {
            counts[i] += r->terms.counts[i];
        }
    }
    return SHOAL_OK;
}

/* --- the indices of all vectors --------------------------------------------------------------- */

static enum shoal_err gather_terms(const struct query_context *ctx, const float **vectors,
                                   const uint32_t *lens, size_t len, struct shard_count_terms *q,
                                   struct errbuf *why)
{
    size_t total = 0;
    size_t n = 0;
    for (size_t i = 0; i < len; i++) {
        total += lens[i] / 2;
    }
    uint32_t *terms = arena_array(ctx->arena, total, sizeof(*terms));
    if (terms == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        const struct sparse_vector v = sparse_of_words(vectors[i], lens[i]);
        if (v.len > 0) {
            memcpy(terms + n, v.indices, v.len * sizeof(*terms));
            n += v.len;
        }
    }
    if (len > 1 && total > 0) { /* one vector's are in order, and none comes twice */
        qsort(terms, total, sizeof(*terms), order_u32);
        n = 0;
        for (size_t i = 0; i < total; i++) {
            if (n == 0 || terms[i] != terms[n - 1]) {
                terms[n++] = terms[i];
            }
        }
    }
    q->terms = terms;
    q->len = n;
    return n <= SPARSE_LEN_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ETOOBIG, "examples of %zu different indices; up to %u", n,
                         SPARSE_LEN_MAX);
}

/* Both lists of indices are ascending, and the vector's is a part of the other. */
static enum shoal_err scale_vector(const struct query_context *ctx,
                                   const struct shard_count_terms *q, const float *factors,
                                   const float **vector, uint32_t len)
{
    const struct sparse_vector v = sparse_of_words(*vector, len);
    uint32_t *words = arena_array(ctx->arena, len, sizeof(*words));
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    float *values = (float *)(void *)(words + v.len);
    size_t at = 0;
    for (size_t i = 0; i < v.len; i++) {
        while (q->terms[at] != v.indices[i]) {
            at++;
            assert(at < q->len);
        }
        words[i] = v.indices[i];
        values[i] = v.values[i] * factors[at];
    }
    *vector = (const float *)(const void *)words;
    return SHOAL_OK;
}

enum shoal_err idf_scale(const struct collection *c, const struct query_context *ctx,
                         const struct idf *idf, const float **vectors, const uint32_t *lens,
                         size_t len, struct errbuf *why)
{
    struct shard_count_terms q = { .space = idf->space, .filter = idf->corpus };
    uint64_t rows = 0;
    enum shoal_err rc = gather_terms(ctx, vectors, lens, len, &q, why);
    if (rc != SHOAL_OK || q.len == 0) {
        return rc;
    }
    uint64_t *counts = arena_array(ctx->arena, q.len, sizeof(*counts));
    float *factors = arena_array(ctx->arena, q.len, sizeof(*factors));
    if (counts == NULL || factors == NULL) {
        return SHOAL_ENOMEM;
    }
    rc = count_terms(c, ctx, &q, &rows, counts, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < q.len; i++) {
        factors[i] = sparse_idf(rows, counts[i]);
    }
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        rc = scale_vector(ctx, &q, factors, &vectors[i], lens[i]);
    }
    return rc;
}
