/* Scheduler: decides which worker runs a request, and which workers hold a copy of a model.
 *
 * It is a step machine without threads, clocks or sockets. The router (model_router.h) tells it
 * what workers report and how requests go on, and carries its orders to the workers. Tests and
 * bench/bench_scheduler.c drive the same code.
 *
 *     scheduler.c             keeps the workers and their requests, and lists the candidates
 *     scheduler_estimate.c    says how long a request would take at a worker
 *     scheduler_prefix.h      guesses what a worker has in its prompt cache
 *     scheduler_placement.h   has the policies, which choose among the candidates
 *     scheduler_copies.c      follows the demand for each model, and orders copies
 *
 * A worker has a number below SCHEDULER_WORKERS_MAX, and a set of workers is a mask of those bits.
 * Each worker registers with one gateway, and all its requests pass that gateway. So one scheduler
 * knows its whole queue and alone gives it orders. To the others that gateway is one remote worker,
 * which reports the queue of its best worker for each model.
 *
 * Threads: one at a time. */
#ifndef SHOAL_MODELS_SCHEDULING_SCHEDULER_H
#define SHOAL_MODELS_SCHEDULING_SCHEDULER_H

#include "models/scheduling/scheduler_placement.h"
#include "models/scheduling/scheduler_prefix.h"
#include "models/worker_facts.h"

#define SCHEDULER_WORKERS_MAX 64
#define SCHEDULER_MODELS_MAX 32 /* of one worker */
#define SCHEDULER_PINS_MAX 64

struct scheduler;

/* The scheduler borrows the name and the models until the next report of that worker. */
struct worker_report {
    const char *name;
    const struct served_model *models;
    size_t models_len;
    struct worker_facts facts;
    bool is_remote;
};

struct scheduler_choice {
    size_t worker;
    size_t model; /* its place in the worker's report */
};

/* A request under way. The caller keeps it in one place from scheduler_begin to scheduler_end. */
struct scheduler_ticket {
    struct scheduler_ticket *next;
    size_t worker;
    uint64_t model_id;
    uint64_t begun_ns;
    double read_s; /* what is expected to pass before its first token; 0 from then on */
    bool is_generation;
};

/* The policy is placement_dynamic at first. The ids of orders count on from the seed, so that a
 * worker does not mistake an order for one of the gateway's earlier process. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err scheduler_new(uint32_t seed, struct scheduler **out);
void scheduler_free(struct scheduler *s); /* NULL is fine. */

/* The policy outlives the scheduler. */
void scheduler_set_policy(struct scheduler *s, const struct placement_policy *policy);
const struct placement_policy *scheduler_policy(const struct scheduler *s);
/* Takes words of the form MODEL=LABEL, with spaces between them. Under every policy such a model
 * runs only at workers that have one of its labels, or are named so. Call this before the first
 * report. NULL is no pin. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err scheduler_set_pins(struct scheduler *s, const char *pins,
                                                   struct errbuf *why);

/* SHOAL_ENOMEM, only for a worker's first report. */
SHOAL_MUST_CHECK enum shoal_err scheduler_report(struct scheduler *s, size_t worker,
                                                 const struct worker_report *report,
                                                 uint64_t now_ns);
/* Frees the number for another worker. No request may be under way there. */
void scheduler_forget(struct scheduler *s, size_t worker);

/* Returns false if none of these workers can run the request. It changes nothing. */
bool scheduler_choose(const struct scheduler *s, const struct placement_request *request,
                      uint64_t workers, uint64_t now_ns, struct scheduler_choice *out);
/* Counts the request where it was placed. `workers` are those that it was chosen among. */
void scheduler_begin(struct scheduler *s, const struct placement_request *request, uint64_t workers,
                     struct scheduler_choice choice, uint64_t now_ns,
                     struct scheduler_ticket *ticket);
void scheduler_first_token(struct scheduler *s, struct scheduler_ticket *ticket, uint64_t now_ns);
/* `written_tokens` is 0 unless a whole answer was written. */
void scheduler_end(struct scheduler *s, struct scheduler_ticket *ticket, uint64_t written_tokens,
                   uint64_t now_ns);

/* For a request that scheduler_choose cannot place: has one of these workers fetch the model from
 * one of the `live` ones. Returns whether one does, so that the request may wait. */
bool scheduler_provide(struct scheduler *s, const struct placement_request *request,
                       uint64_t workers, uint64_t live, uint64_t now_ns);
/* Decides on further copies. Call it at least once a second; more calls cost nothing. */
void scheduler_step(struct scheduler *s, uint64_t live, uint64_t now_ns);
/* Returns what the worker shall do. Its id is 0 if there is nothing. */
const struct copy_order *scheduler_order(const struct scheduler *s, size_t worker);

/* Returns whether the pins let the worker run this model of its report. */
bool scheduler_allows(const struct scheduler *s, struct scheduler_choice at);
/* Returns whether the worker shall keep that model loaded while it is idle. */
bool scheduler_keeps(const struct scheduler *s, struct scheduler_choice at);
/* Returns that model with its requests and its wait as they are now. */
struct served_model scheduler_describe(const struct scheduler *s, struct scheduler_choice at,
                                       uint64_t now_ns);
/* Counts the requests at all workers but the remote ones. A request waits if its model is not
 * loaded, or has no free slot. */
void scheduler_count(const struct scheduler *s, uint32_t *running, uint32_t *waiting);

/* Returns whether a client's name means the model: in any case, with or without its owner. */
bool scheduler_is_named(struct slice name, const char *model);

#endif
