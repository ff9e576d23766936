/* The RAG half's part of the server's health and status: models, providers and sources. These are
 * the hooks of the same names in server/module.h. */
#ifndef SHOAL_RAG_BACKGROUND_RAG_HEALTH_H
#define SHOAL_RAG_BACKGROUND_RAG_HEALTH_H

#include "models/providers/provider_registry.h"
#include "models/routing/model_router.h"
#include "rag/background/sources.h"

struct rag_status {
    struct served_model *models;
    size_t models_len;
    struct provider_status providers[PROVIDERS_MAX];
    size_t providers_len;
    struct source_status *sources;
    size_t sources_len;
};
#define RAG_STATUS_KEYS 3
extern const struct json_key rag_status_keys[RAG_STATUS_KEYS];

SHOAL_MUST_CHECK enum shoal_err rag_get_status(struct call *call, void *status);
SHOAL_MUST_CHECK enum shoal_err rag_check_health(struct call *call, const struct catalog_map *m,
                                                 uint64_t retry_ns);

#endif
