/* Effort feedback: a factor on the effort of searches that name no ef or nprobe, which holds their
 * recall a little above what they were promised.
 *
 * A segment's curve (segment/recall.h) is measured with stored rows, and real queries may be harder
 * or easier. So the recall sampler repeats some real searches at each *level* of effort, and
 * reports what these trials have missed. No user's search is an experiment.
 *
 * More effort is harmless. It needs only a mean of the latest samples, and goes to all searches for
 * about as many hits, filtered ones too. Less effort is a *discount*, which is only for what was
 * measured:
 *
 *     who     It is earned by one kind of search of one caller, with different queries.
 *     proof   These must refute that the level misses too much. The test is a bet on each sample
 *             (Waudby-Smith and Ramdas 2024), which holds for any distribution of the misses.
 *     where   A segment gets it once the samples that it took part in are such a proof.
 *     which   A query that is harder than nearly all of the samples is repeated without it.
 *     when    It lapses while no samples come.
 *
 * If the latest samples together miss clearly too much (Page's cumulative sum), all earlier ones
 * are forgotten, and the discount with them. Nothing is stored: a shard that is opened begins at 1.
 *
 * Threads: one at a time adds samples, and any may ask for advice meanwhile. Nothing blocks. */
#ifndef SHOAL_SHARD_EFFORT_FEEDBACK_H
#define SHOAL_SHARD_EFFORT_FEEDBACK_H

#include "base/clock.h"
#include "base/err.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* What a search is promised that states no recall. */
#define EFFORT_RECALL_DEFAULT 0.95F
/* Two levels double the effort, from a sixteenth to eight times that of the curves. */
#define EFFORT_LEVELS 15U
#define EFFORT_LEVEL_PLAIN 8U /* Its factor is 1, and those below are discounts. */
/* A mean is believed from so many samples on, or more if they have under ten neighbours each. */
#define EFFORT_SAMPLES_MIN 20U
/* Searches for more hits give no samples. */
#define EFFORT_K_MAX 100U
/* So many kinds are remembered. */
#define EFFORT_CONTROLS 32U

enum effort_class {
    EFFORT_DEFAULT, /* The curve gives the effort for the default recall. */
    EFFORT_STATED,  /* The curve gives the effort for a stated recall. */
    /* The query is unlike the rows, and the index decides when to stop. That follows each query by
     * itself, and gets no discount. */
    EFFORT_PATIENT,
};

/* The searches that share a discount. */
struct effort_kind {
    uint64_t flow; /* who asks (base/flows.h) */
    uint32_t space, k;
    enum effort_class of;
    float share;  /* as in struct shard_query */
    float recall; /* that they are promised */
};

struct effort_sample {
    struct effort_kind kind; /* Its recall is below 1. */
    uint32_t number;         /* from 1 on, ascending */
    uint32_t query;          /* a hash of the vector */
    float hardness;          /* any measure that grows with the effort that a query needs */
    uint8_t neighbours;      /* 1..EFFORT_K_MAX */
    uint8_t missed[EFFORT_LEVELS];
};

/* What searches of a kind are to do. */
struct effort_advice {
    float factor; /* at least 1: where no discount applies */
    /* A segment has the discount of a level if it took part in the samples from this number on. */
    uint32_t proven_since[EFFORT_LEVEL_PLAIN];
    float hardness_max;
};

/* Only effort_feedback.c looks inside. */
struct effort_control {
    _Atomic uint64_t key; /* 0: it is not in use, nor are those behind it */
    _Atomic uint64_t lapses_ns;
    _Atomic uint32_t proven_since[EFFORT_LEVEL_PLAIN];
    _Atomic float hardness_max;
    _Atomic float factor; /* without a discount */
    struct effort_history *history;
};

struct effort_feedback {
    const struct clock *clock;
    struct effort_control controls[EFFORT_CONTROLS];
};

void effort_feedback_init(struct effort_feedback *f, const struct clock *clock);
void effort_feedback_release(struct effort_feedback *f);

float effort_level_factor(unsigned level);
struct effort_advice effort_feedback_advise(const struct effort_feedback *f,
                                            const struct effort_kind *kind);
/* The factor for a segment that has taken part in the samples from this number on; 0: in none. */
float effort_advice_factor(const struct effort_advice *advice, uint32_t first_sample);

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err effort_feedback_add(struct effort_feedback *f,
                                                    const struct effort_sample *sample);
/* The greatest of the factors that samples have decided, or else 1. For the thread that adds. */
float effort_feedback_greatest(const struct effort_feedback *f);

#endif
