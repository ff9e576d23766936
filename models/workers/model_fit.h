/* Model fit: chooses the models that a worker can have in a small machine's memory.
 *
 * Only the models that are loaded without being named count: the first of each kind, the embedders
 * of documents, and further rerankers. They get memory in the order of their worth to an answer:
 * embedder, reranker, reader, entailment, embedders of documents, language model, further
 * rerankers. Where one does not fit, the next of its kind is tried. The first embedder always
 * stays, since collections depend on it, and so does a model that the operator has named. The
 * remaining memory bounds the language model's context, and then its prompt cache.
 *
 * Threads: any; at the start. */
#ifndef SHOAL_MODELS_WORKERS_MODEL_FIT_H
#define SHOAL_MODELS_WORKERS_MODEL_FIT_H

#include "slm/generator.h"
#include "slm/hub/store.h"
#include "slm/model_memory.h"

/* A language model is left out unless there is room for so long a context. */
#define MODEL_FIT_CONTEXT_MIN 2048

struct model_fit_config {
    uint64_t budget_bytes;   /* for all models together */
    bool is_generator_named; /* The first language model was asked for. */
    struct model_memory (*memory_of)(const char *path);
    struct model_memory of_missing_generator; /* the first, if it has no file; zero: not known */
    bool is_large_embedder_named;             /* as the embedder of documents */
};

/* What was left out. Starts zeroed. */
struct model_fit {
    char left_out[MODELS_MAX + 1][MODEL_NAME_MAX + 1];
    size_t len;
};

/* The part of the cgroup's or the machine's memory that is not kept for the database. */
uint64_t model_fit_budget(void);

/* Takes what does not fit off `models`, lowers the generator's context and cache if they need it,
 * and logs each change. A context that is set stays as it is. */
void model_fit_choose(const struct model_fit_config *config, struct models *models,
                      struct generator_config *generator, struct model_fit *out);

/* Leaves a model out whatever the memory, also if it is pulled later. */
void model_fit_exclude(const char *name, struct models *models, struct model_fit *out);

bool model_fit_leaves_out(const struct model_fit *fit, const char *name); /* `fit` may be NULL. */

#endif
