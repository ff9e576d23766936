#include "server/service/call_publication.h"

#include "server/catalog/refusals.h"
#include "server/publication/publications.h"
#include "server/service/service.h"

static bool reads(const struct operation *op)
{
    return (op->flags & OPERATION_READS) != 0;
}

/* What only the operator may read of a collection are its replicas and its snapshots. */
static enum shoal_err check_operation(struct call *call, struct slice name)
{
    const struct operation *op = call->operation;
    return reads(op) && op->right != NEEDS_OPERATOR
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EINVAL,
                         "`%.*s` is an attached publication, which can only be read: change it "
                         "where it is published from, or free its name with `shoal publication "
                         "detach`",
                         (int)name.len, name.data);
}

enum shoal_err call_publication_enter(struct call *call)
{
    const struct service_config *config = &call->service->config;
    const struct slice name = call_collection_name(call);
    if (config->is_for_publication && !reads(call->operation)) {
        return err_set(&call->why, SHOAL_EINVAL, "a publication can only be read");
    }
    if (name.len == 0 || config->publications == NULL) {
        return SHOAL_OK;
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    SCOPED(publication_unref) struct publication *pinned = NULL;
    const struct publication_wish wish = { .record = attachment_find(m, name),
                                           .is_latest = call->options.latest,
                                           .must_not_wait = call->is_on_fast_lane,
                                           .deadline_ns = call->ctx.deadline_ns };
    if (wish.record == NULL) {
        return SHOAL_OK;
    }
    TRY(check_operation(call, name));
    if ((call->operation->flags & OPERATION_LETS_SLEEP) != 0) { /* It asks only the catalog. */
        return SHOAL_OK;
    }
    const enum shoal_err rc = publications_get(config->publications, &wish, &pinned, &call->why);
    return rc == SHOAL_EBUSY && !call_may_wait(call) ? SHOAL_EBUSY : rc;
}

static void release_publication(void *publication)
{
    publication_unref(publication);
}

enum shoal_err call_stored_collection(struct call *call, struct slice name,
                                      const struct catalog_collection **out)
{
    struct publications *publications = call->service->config.publications;
    const struct catalog_map *m = call_map(call);
    struct publication *publication = NULL;
    TRY_ALLOC(m);
    *out = catalog_map_resolve(m, name);
    if (*out != NULL) {
        return SHOAL_OK;
    }
    const struct publication_wish wish = { .record = attachment_find(m, name),
                                           .deadline_ns = call->ctx.deadline_ns };
    if (wish.record == NULL || publications == NULL) {
        return refuse_no_collection(&call->why, name);
    }
    TRY(publications_get(publications, &wish, &publication, &call->why));
    TRY(call_defer(call, release_publication, publication));
    *out = &publication->as;
    return SHOAL_OK;
}
