#include "server/process/idle.h"

#include "base/mem.h"
#include "models/routing/model_router.h"
#include "rag/background/sources.h"
#include "server/backup/backups.h"
#include "server/node/node_use.h"

enum shoal_err idle_take_sockets(const struct options *o, const struct clock *clock,
                                 struct activation **out, struct errbuf *why)
{
    const enum shoal_err rc = activation_take(clock, out, why);
    if (*out != NULL && (o->http == NULL || (o->roles & ROLE_GATEWAY) == 0)) {
        return err_set(why, SHOAL_EINVAL, "socket activation needs the role gateway, and --http");
    }
    if (activation_socket(*out, ACTIVATION_NNG) != NULL && o->tls_ca != NULL && !o->grpc) {
        return err_set(why, SHOAL_EINVAL, "socket activation with --tls-ca needs --grpc");
    }
    return rc;
}

static bool is_alone(struct engine *engine)
{
    struct catalog_map *m = directory_map(engine_directory(engine));
    const bool has_one = m->nodes_len == 1;
    catalog_map_unref(m);
    return has_one && engine_node(engine) != NULL;
}

static bool fetches_model(struct model_router *router)
{
    const size_t max = model_router_list_max(router);
    struct served_model *models = mem_array(max + 1, sizeof(*models));
    if (models == NULL) {
        return true;
    }
    bool fetches = false;
    for (size_t i = model_router_list(router, models, max); i > 0 && !fetches; i--) {
        fetches = models[i - 1].fetch[0] != '\0';
    }
    mem_free(models);
    return fetches;
}

bool idle_has_work(struct engine *engine, struct service *service, uint64_t idle_ms)
{
    return service == NULL || !is_alone(engine) || atomic_load(&service->running) > 0 ||
           snapshots_are_busy(service->config.snapshots) ||
           sources_are_busy(service->config.sources) || backups_are_busy(service->config.backups) ||
           fetches_model(gateway_model_router(engine_gateway(engine))) ||
           node_is_busy(engine_node(engine), idle_ms);
}
