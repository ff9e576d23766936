#include "query/mmr.h"

#include <math.h>

/* A search misses those candidates that lie apart from the others, and MMR prefers just these.
 * With the root, 10 of 100 candidates are chosen as by an exact search at .99 or more. */
float mmr_miss_weight(float diversity, size_t candidates, size_t k)
{
    return diversity > 0 && k > 0 && candidates > k ? sqrtf((float)candidates / (float)k) : 0;
}

/* To the query, or of two candidates. */
static float relevance_of(const struct mmr *m, size_t i)
{
    return space_similarity(m->space, m->query, m->query_len, m->vectors[i], m->lens[i]);
}

/* Of multivectors it matters which of the two asks. */
static float likeness(const struct mmr *m, size_t a, size_t b)
{
    return space_similarity(m->space, m->vectors[a], m->lens[a], m->vectors[b], m->lens[b]);
}

enum shoal_err mmr_choose(const struct mmr *m, size_t k, struct arena *arena, size_t *chosen,
                          size_t *chosen_len)
{
    float *relevance = arena_array(arena, m->len, sizeof(*relevance));
    float *likest = arena_array(arena, m->len, sizeof(*likest)); /* to any that is chosen */
    bool *taken = arena_array(arena, m->len, sizeof(*taken));
    *chosen_len = 0;
    if (relevance == NULL || likest == NULL || taken == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < m->len; i++) {
        relevance[i] = relevance_of(m, i);
        likest[i] = -INFINITY;
    }
    const size_t wanted = k < m->len ? k : m->len;
    while (*chosen_len < wanted) {
        const bool first = *chosen_len == 0;
        size_t best = m->len;
        if (clock_mono_ns(m->clock) >= m->deadline_ns) {
            return SHOAL_ETIMEOUT;
        }
        float best_score = 0;
        for (size_t i = 0; i < m->len; i++) {
            const float score = first
                                    ? relevance[i]
                                    : (1 - m->diversity) * relevance[i] - m->diversity * likest[i];
            if (!taken[i] && (best == m->len || score > best_score ||
                              (score == best_score &&
                               point_id_compare(&m->hits[i].id, &m->hits[best].id) < 0))) {
                best = i;
                best_score = score;
            }
        }
        taken[best] = true;
        chosen[(*chosen_len)++] = best;
        for (size_t i = 0; i < m->len; i++) {
            const float now = taken[i] ? 0 : likeness(m, i, best);
            likest[i] = now > likest[i] ? now : likest[i];
        }
    }
    return SHOAL_OK;
}
