/* Rollout: a new language model takes over the requests of an old one, share by share.
 *
 * A rollout is a record of the catalog under the old model's name. It holds wherever a request
 * would go to that model: by its name, through an alias, or as the default.
 *
 *     rollout.h          the record
 *     rollout_rule.h     the decision
 *     rollout_trial.h    what a gateway does for a request, and how its counts reach the record
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_ROUTING_ROLLOUT_H
#define SHOAL_MODELS_ROUTING_ROLLOUT_H

#include "base/json/json_type.h"
#include "models/routing/rollout_rule.h"
#include "server/catalog/catalog_records.h"
#include "slm/inference.h"

#define ROLLOUT_KIND "rollout"
#define ROLLOUTS_MAX 64

struct rollout {
    char replaces[MODEL_NAME_MAX + 1]; /* the record's name */
    char model[MODEL_NAME_MAX + 1];
    uint64_t id;         /* from 1; tells it from earlier rollouts of the same models */
    float slower;        /* The new model may take so many times as long. */
    uint32_t max_wait_s; /* for its first piece, before the old one is asked */
    struct rollout_machine machine;
};

/* The record's value, which replies show as well. */
extern const struct json_type rollout_type;

/* SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rollout_parse(const struct catalog_record *record,
                                              struct rollout *out, struct errbuf *why);
/* Returns the record of the rollout that replaces this model, or NULL. The map may be NULL. */
const struct catalog_record *rollout_find(const struct catalog_map *m, const char *model);

struct directory;
/* Writes the record. It blocks; `revision` and the errors are as for record_put. */
SHOAL_MUST_CHECK enum shoal_err rollout_put(struct directory *d, const struct rollout *r,
                                            uint64_t revision, uint64_t deadline_ns,
                                            struct errbuf *why);

#endif
