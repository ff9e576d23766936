/* Draft: a guess at the next tokens of a text, for speculative decoding by prompt lookup. Private
 * to the room.
 *
 * If the text's last tokens have occurred before, the guess is what followed them then. The model
 * checks a whole draft in one step. After a draft that has cost more than it saved, a longer match
 * is needed. No clock is asked, so the same request is always computed in the same steps.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SLM_DRAFT_H
#define SHOAL_SLM_DRAFT_H

#include <stdbool.h>
#include <stdint.h>

struct drafter {
    /* A whole draft adds less than half to the cost of a step. Otherwise each of its tokens may. */
    bool is_cheap;
    uint32_t doubt; /* A match must be longer by so many tokens. It starts at 0. */
};

/* Writes up to `max` guessed tokens behind the `len` that `tokens` has, and returns how many. */
uint32_t draft__propose(const struct drafter *d, int32_t *tokens, uint32_t len, uint32_t max);
void draft__learn(struct drafter *d, uint32_t drafted, uint32_t accepted);

#endif
