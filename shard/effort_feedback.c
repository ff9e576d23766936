#include "shard/effort_feedback.h"

#include <assert.h>
#include <math.h>
#include <stddef.h>

#define ROUND_NEIGHBOURS (10 * EFFORT_ROUND_SAMPLES)
/* The part of the error that a round corrects is one in the number of rounds, within these. */
#define GAIN_MAX 0.5f
#define GAIN_MIN 0.125f
/* One round multiplies the effort by no more than this. */
#define STEP_MAX 2.0f

/* The curve for 10 hits serves up to 10, and the curve for 100 serves all beyond. */
static size_t range_of(uint32_t k)
{
    static const uint32_t ends[EFFORT_K_RANGES - 1] = { 10, 11, 50 };
    size_t range = 0;
    while (range < EFFORT_K_RANGES - 1 && k >= ends[range]) {
        range++;
    }
    return range;
}

void effort_feedback_init(struct effort_feedback *f)
{
    for (size_t space = 0; space < SPACES_MAX; space++) {
        for (size_t of = 0; of < EFFORT_CLASSES; of++) {
            for (size_t range = 0; range < EFFORT_K_RANGES; range++) {
                f->controls[space][of][range] = (struct effort_control){ .factor = 1 };
            }
        }
    }
}

float effort_feedback_factor(const struct effort_feedback *f, uint32_t space, enum effort_class of,
                             uint32_t k)
{
    assert(space < SPACES_MAX);
    return atomic_load_explicit(&f->controls[space][of][range_of(k)].factor, memory_order_relaxed);
}

bool effort_feedback_add(struct effort_feedback *f, const struct effort_sample *sample)
{
    assert(sample->space < SPACES_MAX && sample->found <= sample->neighbours && sample->recall < 1);
    struct effort_control *c = &f->controls[sample->space][sample->of][range_of(sample->k)];
    c->samples++;
    c->neighbours += sample->neighbours;
    c->found += sample->found;
    c->allowed += (1 - sample->recall) * (float)sample->neighbours;
    if (c->samples < EFFORT_ROUND_SAMPLES || c->neighbours < ROUND_NEIGHBOURS) {
        return false;
    }
    c->rounds++;
    const float error = (float)(c->neighbours - c->found) / (EFFORT_MISSES_AIMED * c->allowed) - 1;
    const float gain = fminf(fmaxf(1 / (float)c->rounds, GAIN_MIN), GAIN_MAX);
    const float factor = atomic_load(&c->factor) * fminf(expf(gain * error), STEP_MAX);
    const float least = sample->of == EFFORT_PATIENT ? 1 : EFFORT_FACTOR_MIN;
    atomic_store(&c->factor, fminf(fmaxf(factor, least), EFFORT_FACTOR_MAX));
    c->samples = 0;
    c->neighbours = 0;
    c->found = 0;
    c->allowed = 0;
    return true;
}

float effort_feedback_greatest(const struct effort_feedback *f)
{
    float greatest = 0;
    for (size_t space = 0; space < SPACES_MAX; space++) {
        for (size_t of = 0; of < EFFORT_CLASSES; of++) {
            for (size_t range = 0; range < EFFORT_K_RANGES; range++) {
                const struct effort_control *c = &f->controls[space][of][range];
                greatest = c->rounds > 0 ? fmaxf(greatest, atomic_load(&c->factor)) : greatest;
            }
        }
    }
    return greatest > 0 ? greatest : 1;
}
