#include "shard/search/check.h"

#include "base/scope.h"
#include "index/index.h"
#include "shard/scorer.h"

#include <inttypes.h>

static enum shoal_err check_examples(const struct space *space, const struct shard_query *q,
                                     struct errbuf *why)
{
    const float *example = q->vector;
    TRY(scorer_check(&q->scorer, why));
    if ((space->kind == VECTOR_DENSE) != (q->scorer.lens == NULL)) {
        return err_set(why, SHOAL_EINVAL, "examples of another kind than the vectors");
    }
    for (uint32_t i = 0; i < q->scorer.examples_len; i++) {
        const uint32_t len = q->scorer.lens != NULL ? q->scorer.lens[i] : 0;
        TRY(space_check(space, example, len, why));
        example += vector_bytes(space->kind, space->dim, len) / sizeof(float);
    }
    return SHOAL_OK;
}

enum shoal_err search__check(const struct schema *schema, const struct shard_query *q,
                             struct errbuf *why)
{
    if (q->k == 0 || q->k > SEARCH_K_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "limit is %" PRIu32 ", not in 1..%d", q->k,
                       SEARCH_K_MAX);
    }
    if (q->params.ef > INDEX_EF_MAX || q->params.nprobe > INDEX_NLIST_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "ef is over %u or nprobe over %u", INDEX_EF_MAX,
                       INDEX_NLIST_MAX);
    }
    if (!(q->params.min_recall >= 0 && q->params.min_recall <= 1)) {
        return err_set(why, SHOAL_EVALIDATION, "min_recall is %g, not in 0..1",
                       (double)q->params.min_recall);
    }
    if (q->groups.key.len > 0 && (q->groups.limit == 0 || q->groups.enough == 0)) {
        return err_set(why, SHOAL_EINVAL, "groups without any hits");
    }
    if (q->text.key.len > 0) {
        return q->text.mean > 0 || q->text.len == 0
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL, "words of texts without any");
    }
    if (q->formula.tree != NULL) {
        return q->ids != NULL
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL, "a formula scores points that are listed");
    }
    if (q->scorer.kind == SCORER_RANDOM) {
        return scorer_check(&q->scorer, why); /* points without any vector count as well */
    }
    if (q->space >= schema->spaces_len || space_is_gone(&schema->spaces[q->space])) {
        return err_set(why, SHOAL_EINVAL, "there is no vector number %" PRIu32, q->space);
    }
    const struct space *space = &schema->spaces[q->space];
    if (q->dim != 0 && (q->dim != space->dim || q->kind != space->kind)) {
        return err_set(why, SHOAL_EINVAL,
                       "a vector of %" PRIu32 " components for vector %" PRIu32
                       ", which the shard does not have",
                       q->dim, q->space);
    }
    if (q->scorer.kind == SCORER_NEAREST) {
        return space_check(space, q->vector, q->vector_len, why);
    }
    return check_examples(space, q, why);
}
