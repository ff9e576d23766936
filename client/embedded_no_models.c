/* Stands in the core build for embedded_models.c. */
#include "client/embedded_models.h"
#include "client/handle.h"

enum shoal_err embedded_models_new(const struct embedded_models_config *config,
                                   struct embedded_models **out, struct errbuf *why)
{
    *out = NULL;
    const bool names_model = config->generator != NULL ||
                             (config->models != NULL && config->models->providers != NULL);
    return names_model ? err_set(why, SHOAL_EUNSUPPORTED, CORE_LACKS, "models") : SHOAL_OK;
}

enum shoal_err embedded_models_backend(struct embedded_models *m, struct backend **out,
                                       struct errbuf *why)
{
    (void)m;
    *out = NULL;
    return err_set(why, SHOAL_EUNSUPPORTED, CORE_LACKS, "answers");
}

void embedded_models_free(struct embedded_models *m)
{
    (void)m;
}
