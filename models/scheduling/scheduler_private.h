/* The scheduler's state. Private to scheduler*.c. */
#ifndef SHOAL_MODELS_SCHEDULING_SCHEDULER_PRIVATE_H
#define SHOAL_MODELS_SCHEDULING_SCHEDULER_PRIVATE_H

#include "base/clock.h"
#include "models/scheduling/scheduler.h"

#define SCHEDULER_DEMANDS_MAX 64

/* What the scheduler knows of one model at one worker. */
struct model_copy {
    uint64_t id;        /* the hash of the model's name */
    uint64_t turn;      /* of its last request */
    uint64_t used_ns;   /* when that came or ended; 0: never */
    uint64_t loaded_ns; /* since when it is loaded */
    bool is_loaded;
    bool is_allowed; /* by the pins */
    bool is_pinned;  /* A pin names this worker for it. */
    struct prefix_scope prefixes;
};

struct token_speeds {
    double read, write; /* tokens a second */
};

struct scheduler_worker {
    struct worker_report report;
    struct model_copy copies[SCHEDULER_MODELS_MAX]; /* in the order of the report's models */
    uint64_t reported_ns;
    /* Its speeds times the parameters of the model that they were measured with; 0: not known. */
    struct token_speeds power;
    struct scheduler_ticket *tickets;
    unsigned requests;
    double recent_requests; /* of language models; it fades as their demand does */
    uint64_t read_until_ns; /* when it should have read the prompts that it has */
    struct copy_order order;
    uint64_t rests_until_ns; /* After an order has failed it gets none before this time. */
    struct prefix_index prefixes;
};

/* What one worker does, or could do, for the demand of one model. */
struct worker_supply {
    double capacity; /* the part of the demand that it could serve if it did nothing else */
    double share;    /* the part of the worker that the model gets */
    double copies;   /* also those that were ordered; another gateway may have several */
};

/* The recent requests for one language model. The sums fade with time. */
struct model_demand {
    uint64_t id; /* as in model_copy; 0: the entry is free */
    uint64_t asked_ns;
    double read_tokens, written_tokens;
    double window_s;      /* the time that those sums stand for */
    double answer_tokens; /* the usual length of an answer */
    unsigned requests;    /* under way */
    double requests_peak;
    uint64_t workers; /* those that were allowed to the last request which had to share a worker */
    struct worker_supply supply[SCHEDULER_WORKERS_MAX]; /* It is valid during a step. */
};

struct model_pin {
    char model[MODEL_NAME_MAX + 1];
    char label[WORKER_LABELS_MAX + 1];
};

struct scheduler {
    const struct placement_policy *policy;
    struct model_pin pins[SCHEDULER_PINS_MAX];
    size_t pins_len;
    struct scheduler_worker *workers[SCHEDULER_WORKERS_MAX];
    double mean_read_power; /* stands in for that of a worker which has measured nothing */
    struct model_demand demands[SCHEDULER_DEMANDS_MAX];
    uint64_t serial; /* numbers turns, orders and prefix scopes */
    uint64_t stepped_ns;
};

/* Returns NULL unless the set has this worker. */
static inline struct scheduler_worker *scheduler__member(const struct scheduler *s,
                                                         uint64_t workers, size_t i)
{
    return (workers >> i & 1) != 0 ? s->workers[i] : NULL;
}

uint64_t scheduler__id(const char *model);
/* Returns the model's place in the worker's report, or the length of that list. */
size_t scheduler__find(const struct scheduler_worker *w, uint64_t id);
unsigned scheduler__requests(const struct scheduler_worker *w, uint64_t id);
/* Returns whether the pins allow the model there, and sets *is_pinned if one names the worker. */
bool scheduler__check_pins(const struct scheduler *s, const struct scheduler_worker *w,
                           const char *model, bool *is_pinned);

/* --- scheduler_estimate.c --------------------------------------------------------------------- */

struct time_estimate {
    double wait_s;  /* until the worker would begin to read the prompt */
    double load_s;  /* the part of that for loading the model */
    double read_s;  /* for the prompt alone */
    double total_s; /* as expected_s in placement_candidate */
    uint64_t unread_tokens;
};

/* Updates the powers after a report of this worker. */
void scheduler__learn_power(struct scheduler *s, struct scheduler_worker *w);
/* Returns the measured speeds, or guesses them. `model` may be another worker's. */
struct token_speeds scheduler__speeds(const struct scheduler *s, const struct scheduler_worker *w,
                                      const struct served_model *model);
/* Without a prompt, the estimate is for a short one. */
struct time_estimate scheduler__estimate(const struct scheduler *s, struct scheduler_choice at,
                                         const struct placement_request *request, uint64_t now_ns);
/* Returns the reading that the worker's requests still have before them, at most. */
double scheduler__unread_s(const struct scheduler_worker *w);

/* --- scheduler_copies.c ----------------------------------------------------------------------- */

double scheduler__answer_tokens(const struct scheduler *s, uint64_t id, uint64_t max_tokens);
/* Returns the model's entry, which may be new. */
struct model_demand *scheduler__demand(struct scheduler *s, uint64_t id, uint64_t now_ns);
/* Returns whether that model is in memory or can be loaded without evicting one that is in use. */
bool scheduler__has_room(const struct scheduler_worker *w, size_t model, uint64_t now_ns);

#endif
