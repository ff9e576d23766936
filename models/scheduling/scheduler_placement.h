/* Placement policies: they choose the worker that runs an inference request.
 *
 * The scheduler (scheduler.h) lists the workers that may run a request, with what it knows of each,
 * and lets its policy choose among them. To add a policy, define another table in
 * scheduler_placement.c and list it in placement_policy_named. If it needs a further fact, add that
 * to the structs below; scheduler_choose fills them.
 *
 * Threads: pure functions. They run under the router's mutex, so they must not block. */
#ifndef SHOAL_MODELS_SCHEDULING_SCHEDULER_PLACEMENT_H
#define SHOAL_MODELS_SCHEDULING_SCHEDULER_PLACEMENT_H

#include "base/zone.h"
#include "models/served_model.h"

#define PLACEMENT_POLICY_NAMES "dynamic, static, round-robin or fewest-requests"

struct prompt_digest;

/* What is to be placed. */
struct placement_request {
    enum model_kind kind;
    struct slice model;           /* Empty: each worker offers its default model of the kind. */
    const struct zone_set *zones; /* A model is in one of these. NULL: any will do. */
    const struct prompt_digest *prompt; /* NULL: it is no generation. */
    uint64_t max_tokens;                /* of a generation; 0: not known */
};

/* A worker that could run the request. */
struct placement_candidate {
    const char *name;
    const struct served_model *model; /* the model that it would use */
    unsigned requests;                /* how many this router has under way there */
    bool is_remote;                   /* It is reached through another gateway. */
    uint64_t turn;                    /* It is greater for one that was chosen later. */
    /* The seconds until the answer would end there, plus those by which it would delay the others.
     * Those to its first token count threefold. This is 0 unless the model is a worker's language
     * model. */
    double expected_s;
};

/* Which copies of models the scheduler has workers load before a request needs them. */
enum copy_rule {
    COPIES_NONE,
    COPIES_BY_DEMAND,
    COPIES_BY_PINS, /* Each worker keeps the models that are pinned to it. */
};

struct placement_policy {
    const char *name;
    /* Returns the index of one of the candidates. There is at least one. */
    size_t (*choose)(const struct placement_request *request,
                     const struct placement_candidate *candidates, size_t len);
    enum copy_rule copies;
};

/* These choose the least expected time, and among equals as placement_fewest_requests does. */
extern const struct placement_policy placement_dynamic, placement_static;
extern const struct placement_policy placement_round_robin;
/* This chooses the worker with the fewest requests under way. Among equals it prefers one that has
 * the model in memory, then one of this gateway, then the first. */
extern const struct placement_policy placement_fewest_requests;

/* Returns NULL for a name that is not in PLACEMENT_POLICY_NAMES. */
const struct placement_policy *placement_policy_named(const char *name);

#endif
