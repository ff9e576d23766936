#include "query/matrix.h"

#include "index/sparse/sparse.h"
#include "query/idf.h"
#include "query/query_read.h"

#include <stdlib.h>

/* The caller's filter, and that there is a vector to compare. */
static enum shoal_err make_filter(const struct collection *c, const struct query_context *ctx,
                                  const struct query_sample *q, const struct filter **out)
{
    const struct filter *parts[2] = { q->filter };
    enum shoal_err rc = filter_has_vector(slice_from_str(c->schema.spaces[q->space].name),
                                          ctx->arena, &parts[1]);
    return rc == SHOAL_OK ? filter_all(parts, 2, ctx->arena, out) : rc;
}

static int compare_hits(const void *a, const void *b)
{
    const struct query_hit *x = a;
    const struct query_hit *y = b;
    return point_id_compare(&x->id, &y->id);
}

/* The vectors of a sample. */
struct compared {
    const float **stored;
    const float **asked; /* as a search for its neighbours has each */
    uint32_t *lens;
};

/* Where rare indices count more, they do in what is asked with; so many vectors at once as have no
 * more indices than one may. */
static enum shoal_err scale_asked(const struct collection *c, const struct query_context *ctx,
                                  uint32_t space, struct compared *v, size_t len,
                                  struct errbuf *why)
{
    const struct idf idf = { .space = space };
    size_t first = 0;
    uint64_t words = 0;
    for (size_t i = 0; i < len; i++) {
        words += v->lens[i];
        if (i + 1 < len && words + v->lens[i + 1] <= 2 * SPARSE_LEN_MAX) {
            continue;
        }
        enum shoal_err rc = idf_scale(c, ctx, &idf, v->asked + first, v->lens + first,
                                      i + 1 - first, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        first = i + 1;
        words = 0;
    }
    return SHOAL_OK;
}

static enum shoal_err take_vectors(const struct collection *c, const struct query_context *ctx,
                                   uint32_t space, const struct query_answer *sample,
                                   struct compared *out, struct errbuf *why)
{
    out->stored = arena_array(ctx->arena, sample->len, sizeof(*out->stored));
    out->asked = arena_array(ctx->arena, sample->len, sizeof(*out->asked));
    out->lens = arena_array(ctx->arena, sample->len, sizeof(*out->lens));
    if (out->stored == NULL || out->asked == NULL || out->lens == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < sample->len; i++) {
        const struct vectors *of = sample->hits[i].vectors;
        enum shoal_err rc = query__comparable(ctx, &c->schema, space, of, &out->stored[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        out->asked[i] = out->stored[i];
        out->lens[i] = of->len[space];
    }
    return (c->idf >> space & 1) == 0 ? SHOAL_OK
                                      : scale_asked(c, ctx, space, out, sample->len, why);
}

static void compare_with_all(const struct space *space, const struct compared *v, size_t i,
                             struct query_matrix *out)
{
    struct topk top;
    topk_init(&top, space->distance, out->near + i * out->stride, out->stride);
    for (size_t k = 0; k < out->len; k++) {
        float score;
        if (k != i &&
            space_score(space, v->asked[i], v->lens[i], v->stored[k], v->lens[k], &score)) {
            topk_push(&top, k, score);
        }
    }
    topk_finish(&top);
    out->near_len[i] = (uint32_t)top.len;
}

static enum shoal_err compare(const struct collection *c, const struct query_context *ctx,
                              const struct query_sample *q, const struct query_answer *sample,
                              struct query_matrix *out, struct errbuf *why)
{
    const size_t len = sample->len;
    const struct space space = space_of_floats(&c->schema.spaces[q->space]);
    struct compared vectors;
    enum shoal_err rc = take_vectors(c, ctx, q->space, sample, &vectors, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOMEM) {
        return rc;
    }
    out->stride = q->near < len - 1 ? q->near : len - 1;
    out->ids = arena_array(ctx->arena, len, sizeof(*out->ids));
    out->near = arena_array(ctx->arena, len * out->stride, sizeof(*out->near));
    out->near_len = arena_array(ctx->arena, len, sizeof(*out->near_len));
    if (rc != SHOAL_OK || out->ids == NULL || out->near == NULL || out->near_len == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu points with %zu neighbours each",
                       len, out->stride);
    }
    out->len = len;
    for (size_t i = 0; i < len; i++) {
        out->ids[i] = sample->hits[i].id;
        if (clock_mono_ns(ctx->clock) >= ctx->deadline_ns) {
            return err_set(why, SHOAL_ETIMEOUT, "%zu of %zu points were compared", i, len);
        }
        compare_with_all(&space, &vectors, i, out);
    }
    return SHOAL_OK;
}

/* A vector may be gone since its point was drawn. */
static void drop_bare(struct query_answer *sample, uint32_t space)
{
    size_t kept = 0;
    for (size_t i = 0; i < sample->len; i++) {
        if (sample->hits[i].vectors->of[space] != NULL) {
            sample->hits[kept++] = sample->hits[i];
        }
    }
    sample->len = kept;
}

enum shoal_err query_matrix(const struct collection *c, const struct query_context *ctx,
                            const struct query_sample *q, struct query_matrix *out,
                            struct errbuf *why)
{
    struct query_plan plan = { .root = { .kind = QUERY_SAMPLE, .limit = q->len },
                               .what = { .spaces = 1u << q->space } };
    struct query_answer sample;
    *out = (struct query_matrix){ .len = 0 };
    if (q->len < 2 || q->near == 0) {
        return err_set(why, SHOAL_EVALIDATION, "%s: value %u invalid, must be %d or larger",
                       q->len < 2 ? "sample" : "limit", q->len < 2 ? q->len : q->near,
                       q->len < 2 ? 2 : 1);
    }
    enum shoal_err rc = make_filter(c, ctx, q, &plan.root.filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_run(c, ctx, &plan, &sample, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    drop_bare(&sample, q->space);
    if (sample.len >= 2) {
        qsort(sample.hits, sample.len, sizeof(*sample.hits), compare_hits);
        rc = compare(c, ctx, q, &sample, out, why);
    }
    out->coverage = coverage_of(c, ctx->partial);
    return rc;
}
