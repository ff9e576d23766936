/* Model fleet: the router's workers as the scheduler sees them, for operators and for the workers
 * themselves.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_ROUTING_MODEL_FLEET_H
#define SHOAL_MODELS_ROUTING_MODEL_FLEET_H

#include "models/routing/model_router.h"
#include "models/worker_facts.h"

/* Another gateway adds its workers to the reply to "generator.list" if it is asked so. */
#define MODEL_FLEET_CALL "generator.list"
#define MODEL_FLEET_QUESTION "{\"workers\":true}"

struct fleet_worker {
    char name[MODEL_ROUTER_NAME_MAX + 1];
    char gateway[MODEL_ROUTER_NAME_MAX + 1]; /* Empty: it registers with this one. */
    char zone[ZONE_NAME_MAX + 1];
    /* It is another gateway that has not told its workers, and stands for all of them. */
    bool is_gateway;
    bool is_name_shared; /* Another worker in the list has its name. */
    struct worker_facts facts;
    char fetching[MODEL_NAME_MAX + 1]; /* the model that it has been ordered to fetch */
    struct served_model *models;       /* those that the pins allow there, and the refused ones */
    size_t models_len;
    struct served_model *pinned_elsewhere; /* its other models */
    size_t pinned_elsewhere_len;
};

struct fleet_pin {
    struct slice model, label;
    uint32_t workers;    /* how many have this label or name */
    bool is_model_known; /* Some worker lists the model. */
};

struct model_fleet {
    const char *policy;
    uint32_t held;    /* requests that wait at this gateway for a worker */
    bool is_starting; /* No worker is listed, and that of this process is expected. */
    struct fleet_worker *workers;
    size_t workers_len;
    struct fleet_pin *pins; /* of this gateway */
    size_t pins_len;
};

/* Lists the live workers of the cluster in the arena. It asks each other gateway, and waits up to a
 * second for it. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err model_fleet_list(struct model_router *router, uint64_t deadline_ns,
                                                 struct arena *arena, struct model_fleet *out);
/* Prints {"workers"}, the answer to another gateway's MODEL_FLEET_QUESTION. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err model_fleet_print(struct model_router *local,
                                                  struct json_writer *w);
/* Fills the zeroed reply to a registration that the router has taken. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err model_fleet_instruct(struct model_router *router, struct slice url,
                                                     struct arena *arena,
                                                     struct worker_instructions *out);

#endif
