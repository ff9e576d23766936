/* Worker facts: the call "generator.register". A worker tells the scheduler its models and other
 * facts, and the reply has its orders.
 *
 * A reply repeats an order until the worker tells that it has ended.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_WORKER_FACTS_H
#define SHOAL_MODELS_WORKER_FACTS_H

#include "base/err_cause.h"
#include "models/model_call.h"

#define WORKER_LABELS_MAX 255
#define COPY_ORDER_VICTIMS_MAX 4

enum order_state { ORDER_UNDER_WAY, ORDER_DONE, ORDER_FAILED };

struct worker_facts {
    char labels[WORKER_LABELS_MAX + 1]; /* with commas between them */
    uint64_t memory_bytes;              /* for weights; 0: not known */
    uint64_t used_bytes;                /* of that, by its models and by parts of others' */
    bool can_fetch;                     /* It takes models from its peers. */
    uint64_t order;                     /* the last one that it has taken; 0: none */
    enum order_state order_state;
    char order_trouble[ERRBUF_TEXT_MAX];   /* why that has failed, as "MODEL: reason" */
    enum err_cause order_cause;            /* of that trouble */
    char failed_model[MODEL_NAME_MAX + 1]; /* of that order */
};

/* An order to fetch a model's file, or to load the model in the place of others. */
struct copy_order {
    uint64_t id; /* 0: there is none */
    char model[MODEL_NAME_MAX + 1];
    enum model_kind kind;
    bool is_fetch;
    char victims[COPY_ORDER_VICTIMS_MAX][MODEL_NAME_MAX + 1];
    size_t victims_len;
};

struct worker_registration {
    char name[MODEL_ROUTER_NAME_MAX + 1];
    uint32_t release; /* its cluster version */
    char zone[ZONE_NAME_MAX + 1];
    char url[256];
    struct worker_facts facts;
    /* The second list is only read: peers of 0.6.0 put some of their models there. */
    struct served_model *models, *more_models;
    size_t models_len, more_models_len;
};

struct gateway_address {
    struct slice url, zone;
};

struct worker_instructions {
    struct gateway_address *gateways; /* where else it can register (worker_gateways.h) */
    size_t gateways_len;
    struct copy_order order; /* One that this version does not understand is decoded as none. */
    bool is_live;            /* Only then is it told which models to keep. This is not decoded. */
    char keep[MODEL_WORKER_MODELS_MAX][MODEL_NAME_MAX + 1];
    size_t keep_len;
};

#define WORKER_REGISTER_CALL "generator.register"
extern const struct json_type worker_facts_type, worker_registration_type, worker_instructions_type;

#endif
