#include "slm/draft.h"

/* A match of so many tokens gets a draft. A dear one is short unless the match is twice as long. */
#define MATCH_MIN_CHEAP 3
#define MATCH_MIN_DEAR 4
#define SHORT_DRAFT 3
#define DOUBT_MAX 28
/* A match is not followed further back. */
#define MATCH_MAX (2 * (MATCH_MIN_DEAR + DOUBT_MAX))

uint32_t draft__propose(const struct drafter *d, int32_t *tokens, uint32_t len, uint32_t max)
{
    const uint32_t needed = (d->is_cheap ? MATCH_MIN_CHEAP : MATCH_MIN_DEAR) + d->doubt;
    uint32_t best = 0;
    uint32_t source = 0; /* where the latest of the longest matches ends */
    for (uint32_t end = len - 1; end > 0 && best < MATCH_MAX; end--) {
        uint32_t n = 0;
        while (n < end && n < MATCH_MAX && tokens[end - 1 - n] == tokens[len - 1 - n]) {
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
    const bool is_short = !d->is_cheap && best < 2 * needed;
    const uint32_t drafted = is_short && max > SHORT_DRAFT ? SHORT_DRAFT : max;
    for (uint32_t i = 0; i < drafted; i++) {
        tokens[len + i] = tokens[source + i]; /* A repetition may run into the draft itself. */
    }
    return drafted;
}

void draft__learn(struct drafter *d, uint32_t drafted, uint32_t accepted)
{
    const bool has_paid = d->is_cheap ? accepted > 0 : 2 * accepted >= drafted;
    if (!has_paid) {
        const uint32_t more = d->doubt + (d->is_cheap ? 1 : 2);
        d->doubt = more < DOUBT_MAX ? more : DOUBT_MAX;
    } else if (d->doubt > 0 && (d->is_cheap || accepted == drafted)) {
        d->doubt--;
    }
}
