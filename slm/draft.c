#include "slm/draft.h"

/* A match of so many tokens gets a short draft, and one of twice as many a full one. */
#define MATCH_MIN 4
#define SHORT_DRAFT 3
#define DOUBT_STEP 2
#define DOUBT_MAX 28

uint32_t draft__propose(const struct drafter *d, int32_t *tokens, uint32_t len, uint32_t max)
{
    const uint32_t needed = MATCH_MIN + d->doubt;
    const uint32_t longest = 2 * (MATCH_MIN + DOUBT_MAX);
    uint32_t best = 0;
    uint32_t source = 0; /* where the latest of the longest matches ends */
    for (uint32_t end = len - 1; end > 0 && best < longest; end--) {
        uint32_t n = 0;
        while (n < end && n < longest && tokens[end - 1 - n] == tokens[len - 1 - n]) {
            n++;
        }
        if (n > best) {
            best = n;
            source = end;
        }
    }
    if (best < needed) {
        return 0;
    }
    const uint32_t drafted = best < 2 * needed && max > SHORT_DRAFT ? SHORT_DRAFT : max;
    for (uint32_t i = 0; i < drafted; i++) {
        tokens[len + i] = tokens[source + i]; /* A repetition may run into the draft itself. */
    }
    return drafted;
}

void draft__learn(struct drafter *d, uint32_t drafted, uint32_t accepted)
{
    if (2 * accepted < drafted) {
        d->doubt = d->doubt + DOUBT_STEP < DOUBT_MAX ? d->doubt + DOUBT_STEP : DOUBT_MAX;
    } else if (d->doubt > 0 && accepted == drafted) {
        d->doubt--;
    }
}
