#include "server/process/idle.h"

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

bool idle_has_work(struct engine *engine, struct service *service, uint64_t idle_ms)
{
    return service == NULL || !is_alone(engine) || atomic_load(&service->running) > 0 ||
           snapshots_are_busy(service->config.snapshots) ||
           backups_are_busy(service->config.backups) || node_is_busy(engine_node(engine), idle_ms);
}
