/* Model check: the way of answering that an exam or an operator has given to a language model. It
 * is a record of the catalog, named MODEL for the workers' model and MODEL@PROVIDER for a
 * provider's. It does not hold for other weights under that name.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_ROUTING_MODEL_CHECK_H
#define SHOAL_MODELS_ROUTING_MODEL_CHECK_H

#include "base/json/json_type.h"
#include "models/served_model.h"
#include "server/catalog/catalog_records.h"

#define MODEL_CHECK_KIND "model_check"
#define MODEL_CHECKS_MAX 1000
/* A request that names no weights has this in their place. */
#define MODEL_CHECK_AS_SERVED UINT32_MAX

struct model_check {
    enum model_way way;
    uint32_t weights;       /* as the served model had them; 0: it holds for any */
    uint32_t passed, asked; /* items of the exam; both are 0 if an operator has set the way */
    uint32_t seconds;       /* that the exam took */
};

/* This is both the request and the record's value. */
extern const struct json_type model_check_type;

/* Gives the name of the model's record. */
void model_check_name(const struct served_model *model, char out[MODEL_NAME_MAX + 1]);
/* SHOAL_ENOMEM, or what json_read refuses. */
SHOAL_MUST_CHECK enum shoal_err model_check_parse(const struct catalog_record *record,
                                                  struct model_check *out, struct errbuf *why);
/* Gives each model the way of its record, if that holds for it. The map may be NULL. */
void model_check_apply(const struct catalog_map *m, struct served_model *models, size_t len);

#endif
