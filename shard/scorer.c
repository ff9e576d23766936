#include "shard/scorer.h"

#include <assert.h>
#include <float.h>
#include <math.h>

enum shoal_err scorer_check(const struct scorer *s, struct errbuf *why)
{
    const uint32_t len = s->examples_len;
    bool fits = len <= SCORER_EXAMPLES_MAX;
    switch (s->kind) {
    case SCORER_BEST: fits = fits && len > 0 && s->positives_len <= len; break;
    case SCORER_SUM: fits = fits && len > 0 && s->weights != NULL; break;
    case SCORER_DISCOVER: fits = fits && len % 2 == 1; break;
    case SCORER_CONTEXT: fits = fits && len > 0 && len % 2 == 0; break;
    case SCORER_RANDOM: fits = len == 0; break;
    default: fits = false; break;
    }
    for (uint32_t i = 0; fits && s->kind == SCORER_SUM && i < len; i++) {
        fits = isfinite(s->weights[i]);
    }
    return fits ? SHOAL_OK
                : err_set(why, SHOAL_EINVAL, "a query of kind %d does not go with %u examples",
                          (int)s->kind, (unsigned)len);
}

size_t scorer_words(const struct scorer *s, uint32_t dim)
{
    size_t words = 0;
    for (uint32_t i = 0; i < s->examples_len; i++) {
        words += s->lens != NULL ? s->lens[i] : dim;
    }
    return words;
}

/* -1..1, steep around 0 and never flat; infinities stay what they are. */
static float sigmoid(float x)
{
    return isfinite(x) ? x / (1 + fabsf(x)) : x;
}

/* The same in 0..1. */
static float scaled_sigmoid(float x)
{
    return 0.5f * (sigmoid(x) + 1);
}

static float greatest(const float *v, size_t len)
{
    float best = -INFINITY;
    for (size_t i = 0; i < len; i++) {
        best = v[i] > best ? v[i] : best;
    }
    return best;
}

static float score_best(const struct scorer *s, const float *v)
{
    const uint32_t negatives_len = s->examples_len - s->positives_len;
    const float positive = greatest(v, s->positives_len);
    const float negative = greatest(v + s->positives_len, negatives_len);
    /* A row beyond all floats from each positive example is no good one for want of negatives. */
    return positive > negative || negatives_len == 0 ? scaled_sigmoid(positive)
                                                     : -scaled_sigmoid(negative);
}

static float score_sum(const struct scorer *s, const float *v)
{
    float sum = 0;
    for (uint32_t i = 0; i < s->examples_len; i++) {
        sum += s->weights[i] * v[i];
    }
    return sum;
}

/* Each pair counts a whole point, nearness to the target less than one. */
static float score_discover(const struct scorer *s, const float *v)
{
    int rank = 0;
    for (uint32_t i = 1; i < s->examples_len; i += 2) {
        rank += (v[i] > v[i + 1]) - (v[i] < v[i + 1]);
    }
    return (float)rank + scaled_sigmoid(v[0]);
}

static float score_context(const struct scorer *s, const float *v)
{
    float sum = 0;
    for (uint32_t i = 0; i < s->examples_len; i += 2) {
        sum += sigmoid(fminf(v[i] - v[i + 1] - FLT_EPSILON, 0));
    }
    return sum;
}

float scorer_score(const struct scorer *s, const float *similarities)
{
    switch (s->kind) {
    case SCORER_BEST: return score_best(s, similarities);
    case SCORER_SUM: return score_sum(s, similarities);
    case SCORER_DISCOVER: return score_discover(s, similarities);
    case SCORER_CONTEXT: return score_context(s, similarities);
    case SCORER_NEAREST:
    case SCORER_RANDOM: break;
    }
    assert(false && "this kind has no score of its own");
    return 0;
}

float scorer_plateau(const struct scorer *s)
{
    return s->kind == SCORER_CONTEXT ? 0 : INFINITY;
}

bool scorer_leads(const struct scorer *s, uint32_t i)
{
    switch (s->kind) {
    case SCORER_BEST: return i < s->positives_len;
    case SCORER_SUM: return s->weights[i] > 0;
    case SCORER_DISCOVER: return i == 0 || i % 2 == 1;
    case SCORER_CONTEXT: return i % 2 == 0;
    case SCORER_NEAREST:
    case SCORER_RANDOM: break;
    }
    return false;
}
