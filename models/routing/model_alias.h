/* Model alias: a name for a list of models, the targets, with the conditions under which each takes
 * a request. An alias is a record of the catalog. Targets are always real models, so an alias may
 * have the name of one.
 *
 *     alias_plan.h    puts the targets in the order for one request
 *     alias_chat.h    has them generate, one after the other until one does
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_ROUTING_MODEL_ALIAS_H
#define SHOAL_MODELS_ROUTING_MODEL_ALIAS_H

#include "base/json/json_type.h"
#include "server/catalog/catalog_records.h"
#include "slm/inference.h"

#define MODEL_ALIAS_KIND "model_alias"
/* The alias of this name is the default generator. */
#define MODEL_ALIAS_DEFAULT "default"
#define MODEL_ALIASES_MAX 1000
#define ALIAS_TARGETS_MAX 8

/* A condition that is zero is not given. */
struct alias_target {
    char model[MODEL_NAME_MAX + 1];
    uint32_t weight;
    uint32_t max_queue; /* requests of this gateway at the model, with the new one */
    uint32_t max_prompt_tokens;
    uint32_t max_wait_s;  /* for the first piece */
    uint64_t min_budget;  /* millionths that the caller's rules of money must have left */
    float min_confidence; /* of an answer to a question, below which the next target is asked */
    uint64_t trial;       /* In a plan: its outcome counts for this one (rollout_trial.h). */
    bool is_available;    /* Only replies tell this. */
    bool is_offered;      /* alias_plan_offer has put it into a plan. */
};

struct model_alias {
    const char *name; /* Only replies tell this. */
    enum model_kind kind;
    bool has_kind; /* The request has named it. */
    struct alias_target targets[ALIAS_TARGETS_MAX];
    size_t len;
};

/* The first is both the request and the record's value. */
extern const struct json_type model_alias_type;
extern const struct json_type model_alias_reply_type;

/* Refuses what the alias's kind does not allow. SHOAL_EVALIDATION. */
SHOAL_MUST_CHECK enum shoal_err model_alias_check(const struct model_alias *alias,
                                                  struct errbuf *why);
/* Returns the record that a client's name means, or NULL. The map may be NULL. */
const struct catalog_record *model_alias_find(const struct catalog_map *m, struct slice name);
/* The alias's name lives as long as the record. SHOAL_ENOMEM, or what json_type_read refuses. */
SHOAL_MUST_CHECK enum shoal_err model_alias_parse(const struct catalog_record *record,
                                                  struct model_alias *out, struct errbuf *why);

#endif
