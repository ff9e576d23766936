/* Draft: a guess at the next tokens of a text, for speculative decoding by prompt lookup. Private
 * to the room.
 *
 * If the text's last tokens have occurred before, the guess is what followed them then. The model
 * checks a whole draft in one step. On a CPU each drafted token adds about half the cost of a step,
 * so a draft pays only if half of it is accepted. After one that did not pay, a longer match is
 * needed. No clock is asked, so the same request is always computed in the same steps.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SLM_DRAFT_H
#define SHOAL_SLM_DRAFT_H

#include <stdint.h>

/* How the drafts for one text have fared. It starts zeroed. */
struct drafter {
    uint32_t doubt; /* A match must be longer by so many tokens. */
};

/* Writes up to `max` guessed tokens behind the `len` that `tokens` has, and returns how many. */
uint32_t draft__propose(const struct drafter *d, int32_t *tokens, uint32_t len, uint32_t max);
void draft__learn(struct drafter *d, uint32_t drafted, uint32_t accepted);

#endif
