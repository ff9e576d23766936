/* Model ladder: the language models that `--model best` chooses from, by this machine's memory and
 * speed. The user's cache directory keeps the speed, and whether the user has had the hint.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_WORKERS_MODEL_LADDER_H
#define SHOAL_MODELS_WORKERS_MODEL_LADDER_H

#include "base/clock.h"
#include "models/worker_facts.h"

#define MODEL_LADDER_BEST "best"
#define MODEL_LADDER_HIGHEST "HuggingFaceTB/SmolLM3-3B"
#define MODEL_LADDER_LOWEST "HuggingFaceTB/SmolLM2-360M-Instruct"

struct ladder_machine {
    uint64_t memory_bytes; /* for all models together */
    uint32_t threads;      /* 0: one for each core */
    bool has_gpu;
    const struct clock *clock;
};

/* Gives the ORG/NAME of the best model that runs at reading speed, or NULL, and tells why. It may
 * measure as speed_measure does. SHOAL_EINVAL: SHOAL_MODEL_SPEED is malformed. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err model_ladder_choose(const struct ladder_machine *machine,
                                                    const char **source, struct model_advice *out,
                                                    struct errbuf *why);
/* Gives a hint if that is a larger model than the default one, and the user has had none yet. */
void model_ladder_hint(const struct ladder_machine *machine, struct model_advice *out);
/* Does for the setting larger-model what model_ladder_choose does, but only MODEL_LADDER_HIGHEST
 * will do. If that runs here and is not yet accepted, the advice offers it. If it is accepted and
 * does not run, the advice says so. */
SHOAL_MUST_CHECK enum shoal_err model_ladder_offer(const struct ladder_machine *machine,
                                                   bool is_accepted, bool *runs,
                                                   struct model_advice *out, struct errbuf *why);
/* Returns true once for each user and kind of advice, and never if that cannot be remembered. */
bool model_ladder_claim_hint(const struct model_advice *advice);

#endif
