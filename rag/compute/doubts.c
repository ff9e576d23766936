#include "rag/compute/doubts.h"

#include <math.h>
#include <stddef.h>

#define DOUBT_NAME(constant, name) #name,
static const char *const names[DOUBTS] = { DOUBT_LIST(DOUBT_NAME) };

float doubts_confidence(const struct doubts *d)
{
    float logit = calibration_tables.fitted.bias;
    for (size_t i = 0; i < DOUBTS; i++) {
        logit -= calibration_tables.fitted.weights[i] * d->of[i];
    }
    return 1 / (1 + expf(-logit));
}

bool doubts_are_within(const struct doubts *a, const struct doubts *b)
{
    bool is_within = true;
    for (size_t i = 0; i < DOUBTS; i++) {
        is_within = is_within && a->of[i] <= b->of[i];
    }
    return is_within;
}

void doubts_put(const struct doubts *d, struct buf *out)
{
    const char *comma = "";
    for (size_t i = 0; i < DOUBTS; i++) {
        if (d->of[i] > 0) {
            (void)buf_printf(out, "%s%s", comma, names[i]);
            comma = ", ";
        }
    }
}
