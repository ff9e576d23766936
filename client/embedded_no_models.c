/* Stands in the core build for embedded_models.c. */
#include "client/embedded_models.h"
#include "client/handle.h"

enum shoal_err embedded_models_new(struct peers *peers, const struct clock *clock,
                                   struct metrics *metrics, struct embedded_models **out)
{
    (void)peers;
    (void)clock;
    (void)metrics;
    *out = NULL;
    return SHOAL_OK;
}

enum shoal_err embedded_models_start(struct embedded_models *m,
                                     const struct embedded_models_config *config,
                                     struct errbuf *why)
{
    (void)m;
    const bool names_model = config->options->model != NULL || config->options->providers != NULL;
    return names_model ? err_set(why, SHOAL_EUNSUPPORTED, CORE_LACKS, "models") : SHOAL_OK;
}

enum shoal_err embedded_models_backend(struct embedded_models *m, struct backend **out,
                                       struct errbuf *why)
{
    (void)m;
    *out = NULL;
    return err_set(why, SHOAL_EUNSUPPORTED, CORE_LACKS, "answers");
}

void embedded_models_stop(struct embedded_models *m)
{
    (void)m;
}

void embedded_models_end_generator(struct embedded_models *m)
{
    (void)m;
}

void embedded_models_free(struct embedded_models *m)
{
    (void)m;
}
