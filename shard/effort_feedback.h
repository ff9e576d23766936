/* Effort feedback: a factor on the effort of searches that name no ef or nprobe, which holds their
 * recall a little above what they were promised.
 *
 * A segment's curve (segment/recall.h) is measured with stored rows, and real queries may be harder
 * or easier. The recall sampler reports what real searches have missed. After each round of samples
 * the logarithm of the factor moves by a part of the relative error in the misses, which fall about
 * as the effort grows. That part shrinks from round to round, so the factor settles soon and then
 * follows a change of the queries without following their noise (stochastic approximation, Robbins
 * and Monro 1951).
 *
 * Each space has a factor for each range of k, since the curves err differently for each, and for
 * each class of searches, so that a mix of classes holds the recall of each. Nothing is stored: a
 * shard that is opened begins at 1.
 *
 * Threads: one at a time adds samples, and any may read a factor meanwhile. Nothing blocks. */
#ifndef SHOAL_SHARD_EFFORT_FEEDBACK_H
#define SHOAL_SHARD_EFFORT_FEEDBACK_H

#include "base/point/vectors.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* What a search is promised that states no recall. */
#define EFFORT_RECALL_DEFAULT 0.95f
/* The factor aims at this part of the misses that are allowed. For the default that is .965, in the
 * middle of .95 and .98, so that the noise of the samples leaves neither. */
#define EFFORT_MISSES_AIMED 0.7f
/* One easy query that is asked all the time must not spoil the others, so the effort falls little.
 * Patience does not fall at all, since it follows each query by itself. */
#define EFFORT_FACTOR_MIN 0.5f
#define EFFORT_FACTOR_MAX 8.0f
/* A round has so many samples, or more if they have fewer than ten neighbours each. */
#define EFFORT_ROUND_SAMPLES 20u
/* Searches for more hits give no samples. */
#define EFFORT_K_MAX 100u
#define EFFORT_K_RANGES 4

enum effort_class {
    EFFORT_DEFAULT, /* The curve gives the effort for the default recall. */
    EFFORT_STATED,  /* The curve gives the effort for a stated recall. */
    EFFORT_PATIENT, /* The query is unlike the rows, and the index decides when to stop. */
    EFFORT_CLASSES
};

struct effort_control {
    _Atomic float factor;
    uint32_t rounds;
    uint32_t samples, neighbours, found; /* in this round */
    float allowed;                       /* misses in this round */
};

struct effort_feedback {
    struct effort_control controls[SPACES_MAX][EFFORT_CLASSES][EFFORT_K_RANGES];
};

/* A search for k hits in a space has found `found` of its true neighbours. */
struct effort_sample {
    uint32_t space, k;
    enum effort_class of;
    float recall; /* that it was promised; below 1 */
    uint32_t neighbours, found;
};

void effort_feedback_init(struct effort_feedback *f);
float effort_feedback_factor(const struct effort_feedback *f, uint32_t space, enum effort_class of,
                             uint32_t k);
/* Returns whether the sample has ended a round. */
bool effort_feedback_add(struct effort_feedback *f, const struct effort_sample *sample);
/* The greatest of the factors that have had a round, or else 1. For the thread that adds. */
float effort_feedback_greatest(const struct effort_feedback *f);

#endif
