/* Which language model writes an answer, and how far it is believed. */
#include "server/models/routing/alias_chat.h"
#include "server/rag/answer/answer_run.h"

#include <string.h>

#define LARGE_PARAMETERS UINT64_C(1000000000)
#define TRUSTED_PARAMETERS UINT64_C(7000000000)

/* The default generator is the operator's choice. Only one of the cluster's own takes its place. */
static void take_largest(const struct answer_run *a, struct served_model *best)
{
    size_t len = 0;
    const struct served_model *list = answer__list_models(a, &len);
    for (size_t i = 0; i < len && best->provider[0] == '\0'; i++) {
        if (list[i].kind == MODEL_GENERATOR && list[i].provider[0] == '\0' &&
            list[i].fetch[0] == '\0' && list[i].parameters > best->parameters) {
            *best = list[i];
        }
    }
}

bool answer__choose_writer(struct answer_run *a)
{
    struct served_model *out = &a->writer;
    const struct slice any = { NULL, 0 };
    if (a->request->effort == ASK_EFFORT_QUICK ||
        alias_plan_find(a->models, any, out, NULL) != SHOAL_OK) {
        return false;
    }
    if (a->request->effort == ASK_EFFORT_AUTO) {
        return served_model_size(out) >= LARGE_PARAMETERS;
    }
    if (strcmp(out->name, MODEL_ALIAS_DEFAULT) != 0) {
        take_largest(a, out);
    }
    return true;
}

enum shoal_err answer__plan_writers(struct answer_run *a, struct errbuf *why)
{
    const bool is_thorough = a->request->effort == ASK_EFFORT_THOROUGH;
    const char *name = is_thorough && a->writer.provider[0] == '\0' ? a->writer.name : "";
    const enum shoal_err rc = alias_plan_make(a->models, MODEL_GENERATOR, slice_from_str(name),
                                              a->plan, why);
    a->plan->parameters_min = is_thorough ? 0 : LARGE_PARAMETERS;
    return rc;
}

enum writer_class answer__writer_class(const struct answer_run *a)
{
    struct served_model model;
    const struct slice name = slice_from_str(a->plan->targets[a->plan->at].model);
    if (model_router_find(a->models, MODEL_GENERATOR, name, &model, NULL) != SHOAL_OK) {
        return WRITER_SMALL;
    }
    return served_model_size(&model) >= TRUSTED_PARAMETERS ? WRITER_TRUSTED
           : served_model_size(&model) >= LARGE_PARAMETERS ? WRITER_LARGE
                                                           : WRITER_SMALL;
}
