/* Rollout trial: a gateway's part in the rollouts of rollout.h. A trial is one stage of a rollout.
 *
 * A gateway offers the new model its share of the requests, and tallies what becomes of them and of
 * the others. Every few seconds it adds its counts to the record and applies the rule, by compare
 * and swap. So no process leads a rollout, and one that dies takes only its last counts along. A
 * gateway whose own counts call for a rollback stops offering at once, also without the catalog.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_ROUTING_ROLLOUT_TRIAL_H
#define SHOAL_MODELS_ROUTING_ROLLOUT_TRIAL_H

#include "base/job.h"
#include "base/thread.h"
#include "models/routing/reply_check.h"
#include "models/routing/rollout.h"

struct alias_plan;
struct alias_target;
struct gateway;
struct generate_stats;
struct model_router;

/* What a router has counted and not yet written. */
struct rollout_trials {
    struct mutex mutex;
    struct rollout_trial {
        uint64_t number; /* 0: the entry is free */
        float slower;
        bool is_halted;
        int32_t owed; /* for rollout_rule_offers */
        struct rollout_tally tally;
    } list[ROLLOUTS_MAX];
};

/* Changes the plan of a generation by the rollouts in the map, which may be NULL. A model that a
 * complete rollout has replaced gives way, and for a request the new model of a running one may be
 * put before the old one. Neither happens while the view cannot reach the new model. Waits as
 * model_router_find. */
void rollout_trial_plan(struct model_router *router, const struct catalog_map *m, bool is_request,
                        struct alias_plan *plan);
/* Notes how a target's generation has ended. */
void rollout_trial_note(struct model_router *router, const struct alias_target *target,
                        enum reply_fault fault, const struct generate_stats *stats);
/* Notes whether the target's answer to a question was verified. */
void rollout_trial_note_answer(struct model_router *router, const struct alias_target *target,
                               bool is_verified);

/* Writes this gateway's counts to the catalog while a rollout runs. Its owner stops `job`. */
struct rollout_writer {
    struct job job;
    struct gateway *gateway;
    struct rollout_trials *trials;
    uint64_t next_ns;
};
struct model_router;
/* Errors are those of job_start. */
SHOAL_MUST_CHECK enum shoal_err rollout_writer_start(struct rollout_writer *w, struct gateway *g,
                                                     struct model_router *router);

#endif
