#include "rag/retrieve/query_vector.h"

#include "base/scope.h"
#include "shard/filter/filter_term.h"

#include <math.h>
#include <stdlib.h>

/* Ids are hashes, so the first points are a fair sample. Fewer than the minimum may all fit. */
#define SAMPLE_MIN 4
#define SAMPLE_MAX 16
#define BASELINE_MAX 0.9F
/* The server's embedders give about this similarity to a passage with all of a question's words. */
#define SIMILARITY_OF_ALL_WORDS 0.75F

enum shoal_err query_vector_check(const struct collection *c, const struct passages_tuning *tuning,
                                  struct errbuf *why)
{
    const bool goes_by_words = tuning->by_words ||
                               (tuning->weights != NULL && tuning->weights[SIGNAL_VECTORS] == 0);
    const enum shoal_err rc = given_check_vector(c, tuning->vector, why);
    TRY(rc == SHOAL_OK ? rc : err_at(why, rc, "vector"));
    if (collection_embedder_kind(c) != EMBEDDER_OF_CALLER || tuning->vector.values != NULL ||
        goes_by_words) {
        return SHOAL_OK;
    }
    (void)err_set(why, SHOAL_EINVAL,
                  "the collection's embedder is %s, so a query needs its `vector`; with "
                  "\"weights\": {\"vectors\": 0} a search goes by words alone",
                  c->embedder);
    return err_because(why, ERR_CAUSE_VECTOR_MISSING, SHOAL_EINVAL);
}

static int compare_rising(const void *a, const void *b)
{
    const float x = *(const float *)a;
    const float y = *(const float *)b;
    return (x > y) - (x < y);
}

/* The lower quartile is unrelated even where most of a small collection fits the query. */
enum shoal_err query_vector_baseline(const struct collection *c, const struct query_context *ctx,
                                     uint32_t space, const float *vector, float *out,
                                     struct errbuf *why)
{
    struct shard_scroll scroll = { .limit = SAMPLE_MAX, .what.spaces = 1U << space };
    struct query_records sample;
    float cosines[SAMPLE_MAX] = { 0 };
    TRY(filter_has_vector(SLICE_LIT(""), ctx->arena, &scroll.filter));
    TRY(query_scroll(c, ctx, &scroll, &sample, why));
    for (size_t i = 0; i < sample.len; i++) {
        const struct vectors *stored = sample.records[i].vectors;
        const float *other = stored != NULL ? stored->of[space] : NULL;
        for (uint32_t k = 0; other != NULL && k < c->schema.spaces[space].dim; k++) {
            cosines[i] += vector[k] * other[k];
        }
    }
    qsort(cosines, sample.len, sizeof(*cosines), compare_rising);
    *out = sample.len < SAMPLE_MIN ? 0
                                   : fminf(fmaxf(cosines[(sample.len - 1) / 4], 0), BASELINE_MAX);
    return SHOAL_OK;
}

void query_vector_estimate(struct passage *list, size_t len)
{
    for (struct passage *p = list; p < list + len; p++) {
        p->similarity = SIMILARITY_OF_ALL_WORDS * p->overlap;
    }
}
