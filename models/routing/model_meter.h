/* Model meter: the metrics of one call of a model, by the model's name and kind. The router counts
 * them, so they are the same wherever the model runs. docs/monitoring.md lists them.
 *
 * Threads: a meter belongs to the thread of its call. */
#ifndef SHOAL_MODELS_ROUTING_MODEL_METER_H
#define SHOAL_MODELS_ROUTING_MODEL_METER_H

#include "base/metrics.h"
#include "models/routing/model_router.h"

/* A zeroed meter counts nothing. */
struct model_meter {
    struct metrics *metrics;
    const struct clock *clock;
    const struct served_model *model;
    uint64_t begun_ns;
    uint64_t first_token_ns; /* when it came; 0: not yet */
};

/* The arguments outlive the meter. `metrics` may be NULL. */
void model_meter_begin(struct model_meter *m, struct metrics *metrics, const struct clock *clock,
                       const struct served_model *model);
/* Counts what an embedder, a reranker or a reader was given. Tokens may be 0 for unknown. */
void model_meter_texts(const struct model_meter *m, uint64_t texts, uint64_t tokens);
/* Notes that a language model has sent a piece of its answer. Only the first counts. */
void model_meter_piece(struct model_meter *m);
/* Counts the tokens of an answer that has ended. */
void model_meter_answer(const struct model_meter *m, const struct generate_stats *stats);
void model_meter_end(const struct model_meter *m, enum shoal_err rc);

#endif
