#include "rag/process/rag_options.h"

#include "base/scope.h"
#include "models/worker_facts.h"
#include "server/process/module_options.h"
#include "slm/generator.h"
#include "slm/gpu.h"

#include <string.h>

static_assert(MODULE_SLOTS_MAX == GENERATOR_SEQUENCES_MAX &&
              MODULE_DRAFT_MAX == GENERATOR_DRAFT_MAX);

const char *rag_options_providers(const struct options *o)
{
    const char *given = config_string(o->config, "provider");
    return given == NULL || strcmp(given, "off") == 0 ? NULL : given;
}

enum shoal_err rag_options_check(struct options *o, struct errbuf *why)
{
    const uint64_t context = config_u64(o->config, "model-context");
    if (slice_from_str(config_string(o->config, "labels")).len > WORKER_LABELS_MAX) {
        return err_set(why, SHOAL_EINVAL, "--labels: at most %d characters", WORKER_LABELS_MAX);
    }
    if (rag_options_providers(o) != NULL && (o->roles & ROLE_GATEWAY) == 0) {
        return err_set(why, SHOAL_EINVAL,
                       "--provider needs the role gateway; give this process --provider off");
    }
    if (context != 0 && context < GENERATOR_CONTEXT_MIN) {
        return err_set(why, SHOAL_EINVAL, "--model-context: at least %d, or 0 for the model's own",
                       GENERATOR_CONTEXT_MIN);
    }
    return gpu_check(config_string(o->config, "gpu"), why);
}
