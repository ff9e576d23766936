/* Rollout rule: decides from counts alone whether a new model goes on or is rolled back.
 *
 * Each request at the new model is paired with one at the old model of the same moment, so that
 * changes of the load or of the questions meet both. For each measure a pair is worse, better or
 * tied. Two sequential tests bet on these outcomes:
 *
 *     harm   against "worse is no likelier than better". Winning rolls the model back.
 *     pass   against "worse is likelier than better by the measure's margin". A stage ends when
 *            this is won for all measures.
 *
 * While a hypothesis is true, the wealth of the bets against it is a supermartingale. By Ville's
 * inequality it then ever reaches 1/p with a chance of at most p. So the counts may be judged as
 * often as one likes, and in whichever order the gateways have added them. A model that is no worse
 * is rolled back in at most 1 % of all rollouts, and one that is worse by a margin passes a stage
 * in at most 5 %.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_ROUTING_ROLLOUT_RULE_H
#define SHOAL_MODELS_ROUTING_ROLLOUT_RULE_H

#include "base/rand.h"

#include <stdbool.h>
#include <stdint.h>

#define ROLLOUT_STAGES 3
#define ROLLOUT_SHARE_DEFAULT 3 /* percent, of the first stage */
#define ROLLOUT_SHARE_MAX 50

enum rollout_measure { ROLLOUT_ERRORS, ROLLOUT_SPEED, ROLLOUT_VERIFIED, ROLLOUT_MEASURES };
enum rollout_state { ROLLOUT_RUNNING, ROLLOUT_COMPLETE, ROLLOUT_ROLLED_BACK };

struct rollout_pairs {
    uint64_t worse, better, tied;
};

struct rollout_counts {
    uint64_t old_requests, new_requests;
    struct rollout_pairs pairs[ROLLOUT_MEASURES];
};

struct rollout_machine {
    unsigned state;               /* enum rollout_state */
    uint32_t stage;               /* from 0 */
    uint32_t first_share;         /* 1..ROLLOUT_SHARE_MAX percent */
    unsigned cause;               /* enum rollout_measure, once it is rolled back */
    struct rollout_counts counts; /* The pairs are of this stage, the requests of all. */
};

/* Returns the percentage of the requests that the new model gets. */
uint32_t rollout_rule_share(const struct rollout_machine *m);
/* Returns whether the next request goes to the new model. The turns are drawn, so they follow no
 * rhythm of the callers, but their number never strays from the share by a whole request. `owed` is
 * the caller's to keep, in hundredths of a request, and begins at 0. */
bool rollout_rule_offers(const struct rollout_machine *m, int32_t *owed,
                         const struct rand_source *rand);
/* Adds counts of the present stage to a running rollout, and takes the step that follows. */
void rollout_rule_step(struct rollout_machine *m, const struct rollout_counts *more);

/* Pairs the observations of one gateway. A zeroed struct is empty. */
struct rollout_tally {
    struct rollout_counts counts;
    struct {
        bool is_there;
        double loss;
    } waiting[ROLLOUT_MEASURES][2]; /* the old and the new model's, without a partner so far */
};

/* Notes a loss, of which less is better: a rank, or a time. For ROLLOUT_SPEED the caller has
 * multiplied the old model's time by the factor that the new one may be slower. */
void rollout_tally_add(struct rollout_tally *t, enum rollout_measure measure, bool is_new,
                       double loss);

#endif
