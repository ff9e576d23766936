#include "query/fusion.h"

#include "base/hash_map.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

/* --- a set of points -------------------------------------------------------------------------- */

struct points {
    struct shard_hit *hits;
    size_t len;
    struct hash_map places; /* in hits, by id */
};

static enum shoal_err points_init(struct points *p, const struct merge_list *lists,
                                  size_t lists_len, struct arena *arena)
{
    size_t total = 0;
    for (size_t i = 0; i < lists_len; i++) {
        total += lists[i].len;
    }
    p->len = 0;
    p->hits = arena_array(arena, total, sizeof(*p->hits));
    return p->hits == NULL ? SHOAL_ENOMEM : hash_map_init(&p->places, arena, total);
}

/* The point's own entry; a new one has score 0. */
static struct shard_hit *points_at(struct points *p, const struct shard_hit *hit, bool *is_new)
{
    const uint64_t hash = point_id_hash(&hit->id);
    *is_new = false;
    for (struct hash_cursor c = hash_map_find(&p->places, hash); hash_map_next(&c);) {
        if (point_id_compare(&p->hits[c.position].id, &hit->id) == 0) {
            return &p->hits[c.position];
        }
    }
    *is_new = true;
    hash_map_add(&p->places, hash, p->len);
    p->hits[p->len] = *hit;
    p->hits[p->len].score = 0;
    return &p->hits[p->len++];
}

static int by_score(const void *a, const void *b)
{
    const struct shard_hit *x = a;
    const struct shard_hit *y = b;
    if (x->score != y->score) {
        return x->score < y->score ? 1 : -1;
    }
    return point_id_compare(&x->id, &y->id);
}

static void points_give(struct points *p, struct shard_hit **out, size_t *len)
{
    qsort(p->hits, p->len, sizeof(*p->hits), by_score);
    *out = p->hits;
    *len = p->len;
}

/* --- fusions ---------------------------------------------------------------------------------- */

enum shoal_err fusion_rrf(const struct merge_list *lists, size_t lists_len, uint32_t k,
                          const float *weights, struct arena *arena, struct shard_hit **out,
                          size_t *len)
{
    struct points p;
    assert(k >= 1);
    if (points_init(&p, lists, lists_len, arena) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < lists_len; i++) {
        const float weight = weights == NULL ? 1 : weights[i];
        for (size_t j = 0; j < lists[i].len; j++) {
            bool is_new;
            struct shard_hit *hit = points_at(&p, &lists[i].hits[j], &is_new);
            if (weight > 0) { /* in floats, as elsewhere: a threshold may be such a score */
                hit->score += 1 / ((float)(j + 1) / weight + (float)k - 1);
            }
        }
    }
    points_give(&p, out, len);
    return SHOAL_OK;
}

struct spread {
    double low;   /* three deviations on the worse side of the mean */
    double width; /* It is negative for distances, of which the lowest is the best. */
};

/* width 0: there is none. The variance is the sample's (divided by n - 1). */
static struct spread spread_of(const struct merge_list *list)
{
    double sum = 0;
    double squares = 0;
    for (size_t i = 0; i < list->len; i++) {
        sum += (double)list->hits[i].score;
    }
    const double mean = list->len > 0 ? sum / (double)list->len : 0;
    for (size_t i = 0; i < list->len; i++) {
        const double off = (double)list->hits[i].score - mean;
        squares += off * off;
    }
    double deviation = list->len > 1 ? sqrt(squares / (double)(list->len - 1)) : 0;
    if (list->len > 1 && list->hits[0].score < list->hits[list->len - 1].score) {
        deviation = -deviation;
    }
    return (struct spread){ .low = mean - 3 * deviation, .width = 6 * deviation };
}

enum shoal_err fusion_dbsf(const struct merge_list *lists, size_t lists_len, const float *weights,
                           struct arena *arena, struct shard_hit **out, size_t *len)
{
    struct points p;
    if (points_init(&p, lists, lists_len, arena) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < lists_len; i++) {
        const struct spread s = spread_of(&lists[i]);
        const double weight = weights == NULL ? 1 : (double)weights[i];
        for (size_t j = 0; j < lists[i].len; j++) {
            bool is_new;
            const double score = (double)lists[i].hits[j].score;
            struct shard_hit *hit = points_at(&p, &lists[i].hits[j], &is_new);
            hit->score += (float)(weight * (s.width != 0 ? (score - s.low) / s.width : 0.5));
        }
    }
    points_give(&p, out, len);
    return SHOAL_OK;
}

/* The union is known: no point is new. */
static enum shoal_err table_scores(struct points *p, const struct merge_list *lists,
                                   size_t lists_len, struct arena *arena, float **out)
{
    float *scores = arena_array(arena, p->len * lists_len, sizeof(*scores));
    if (scores == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < p->len * lists_len; i++) {
        scores[i] = NAN;
    }
    for (size_t i = 0; i < lists_len; i++) {
        for (size_t j = 0; j < lists[i].len; j++) {
            bool is_new;
            const size_t at = (size_t)(points_at(p, &lists[i].hits[j], &is_new) - p->hits);
            scores[at * lists_len + i] = lists[i].hits[j].score;
        }
    }
    *out = scores;
    return SHOAL_OK;
}

enum shoal_err fusion_union(const struct merge_list *lists, size_t lists_len, struct arena *arena,
                            struct shard_hit **out, size_t *len, float **scores)
{
    struct points p;
    if (points_init(&p, lists, lists_len, arena) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < lists_len; i++) {
        for (size_t j = 0; j < lists[i].len; j++) {
            bool is_new;
            struct shard_hit *hit = points_at(&p, &lists[i].hits[j], &is_new);
            if (is_new) {
                hit->score = lists[i].hits[j].score;
            }
        }
    }
    if (scores != NULL && table_scores(&p, lists, lists_len, arena, scores) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    *out = p.hits;
    *len = p.len;
    return SHOAL_OK;
}
