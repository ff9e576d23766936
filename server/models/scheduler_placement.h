/* Scheduler: the placement policies, which choose the worker that runs an inference request.
 *
 * The router (model_router.h) lists the live workers that have the model and lets its policy choose
 * among them. A policy sees plain data and has no lock, clock or socket, so a test or a simulation
 * can call it as the router does. To add a policy, define another table in scheduler_placement.c
 * and give it to model_router_set_policy. If it needs a further fact, add that to the structs
 * below; choose_worker in model_router.c fills them.
 *
 * Threads: pure functions. They run under the router's mutex, so they must not block. */
#ifndef SHOAL_SERVER_MODELS_SCHEDULER_PLACEMENT_H
#define SHOAL_SERVER_MODELS_SCHEDULER_PLACEMENT_H

#include "server/models/served_model.h"

/* What is to be placed. */
struct placement_request {
    enum model_kind kind;
    struct slice model; /* Empty: each worker offers its default model of the kind. */
    uint32_t version;   /* A model has at least this one (served_model.h). */
};

/* A worker that could run the request. */
struct placement_candidate {
    const char *name;
    const struct served_model *model; /* the model that it would use */
    unsigned requests;                /* how many this router has under way there */
    bool is_remote;                   /* It is reached through another gateway. */
};

struct placement_policy {
    /* Returns the index of one of the candidates. There is at least one. */
    size_t (*choose)(const struct placement_request *request,
                     const struct placement_candidate *candidates, size_t len);
};

/* The default policy chooses the worker with the fewest requests under way. Among equals it prefers
 * one that has the model in memory, then one of this gateway, then the first. */
extern const struct placement_policy placement_fewest_requests;

#endif
