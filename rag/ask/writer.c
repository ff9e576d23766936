/* Which language model writes an answer, and how far it is believed. */
#include "models/routing/alias_chat.h"
#include "rag/ask/answer_run.h"

#include <string.h>

#define WRITER_PARAMETERS_MIN UINT64_C(1800000000) /* Models that are called "2B" have so many. */

/* The default generator is the operator's choice. Only one of the cluster's own takes its place. */
static void take_best(const struct answer_run *a, struct served_model *best)
{
    size_t len = 0;
    const struct served_model *list = answer__list_models(a, &len);
    for (size_t i = 0; i < len && best->provider[0] == '\0'; i++) {
        if (list[i].kind == MODEL_GENERATOR && list[i].provider[0] == '\0' &&
            served_model_has_file(&list[i]) && served_model_is_better(&list[i], best)) {
            *best = list[i];
        }
    }
}

bool answer__choose_writer(struct answer_run *a)
{
    struct served_model *out = &a->writer;
    if (a->request->effort == ASK_EFFORT_QUICK ||
        alias_plan_find(a->models, a->request->model, out, NULL) != SHOAL_OK) {
        return false;
    }
    if (a->request->effort == ASK_EFFORT_AUTO) {
        return served_model_way(out) >= MODEL_WAY_PASSAGES;
    }
    if (a->request->model.len == 0 && strcmp(out->name, MODEL_ALIAS_DEFAULT) != 0) {
        take_best(a, out);
    }
    return true;
}

enum shoal_err answer__plan_writers(struct answer_run *a, struct errbuf *why)
{
    const bool is_thorough = a->request->effort == ASK_EFFORT_THOROUGH;
    const char *name = is_thorough && a->writer.provider[0] == '\0' ? a->writer.name : "";
    const struct slice model = a->request->model.len > 0 ? a->request->model : slice_from_str(name);
    const enum shoal_err rc = alias_plan_make(a->models, MODEL_GENERATOR, model, a->plan, why);
    a->plan->way_min = is_thorough ? MODEL_WAY_SENTENCE : MODEL_WAY_PASSAGES;
    return rc;
}

enum writer_class answer__class_of(const struct served_model *model)
{
    const enum model_way way = served_model_way(model);
    if (way != MODEL_WAY_PASSAGES) {
        return way == MODEL_WAY_TOOLS ? WRITER_TRUSTED : WRITER_SMALL;
    }
    return model->is_checked || model->parameters >= WRITER_PARAMETERS_MIN ? WRITER_LARGE
                                                                           : WRITER_SMALL;
}

enum writer_class answer__writer_class(const struct answer_run *a)
{
    struct served_model model;
    const struct slice name = slice_from_str(a->plan->targets[a->plan->at].model);
    if (model_router_find(a->models, MODEL_GENERATOR, name, &model, NULL) != SHOAL_OK) {
        return WRITER_SMALL;
    }
    return answer__class_of(&model);
}

bool answer__has_trusted_writer(struct answer_run *a)
{
    struct alias_plan plan;
    bool has = answer__class_of(&a->writer) == WRITER_TRUSTED;
    a->plan = &plan;
    if (answer__plan_writers(a, NULL) == SHOAL_OK) {
        for (; !has && plan.at < plan.len; plan.at++) {
            has = answer__writer_class(a) == WRITER_TRUSTED;
        }
    }
    a->plan = NULL;
    return has;
}
