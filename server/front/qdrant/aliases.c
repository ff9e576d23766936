/* Routes of aliases. All that takes a collection's name takes an alias of it as well, but for the
 * deletion of a collection; so GET /collections/{c}/aliases may be asked by one of them. */
#include "server/catalog/refusals.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"

enum shoal_err rest_change_aliases(struct rest_call *call)
{
    struct json_value body;
    struct json_value actions;
    enum shoal_err rc = rest_body(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!json_get(body, "actions", &actions)) {
        return err_set(&call->base.why, SHOAL_EPARSE, "\"actions\" is missing");
    }
    rc = gateway_change_aliases(call->base.gateway, actions, call->base.ctx.deadline_ns,
                                &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}

/* Those of one collection; NULL: all. A tenant is told of those whose two names its key is for. */
static void put_aliases(struct rest_call *call, const struct catalog_map *m, const char *collection)
{
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_key(w, "aliases");
    json_begin_array(w);
    for (size_t i = 0; i < m->aliases_len; i++) {
        const struct catalog_alias *a = &m->aliases[i];
        const bool covers = caller_covers(call->base.caller, slice_from_str(a->name)) &&
                            caller_covers(call->base.caller, slice_from_str(a->collection));
        if (covers && (collection == NULL || strcmp(collection, a->collection) == 0)) {
            json_begin_object(w);
            json_member_str(w, "alias_name", a->name);
            json_member_str(w, "collection_name", a->collection);
            json_end_object(w);
        }
    }
    json_end_array(w);
    json_end_object(w);
}

enum shoal_err rest_list_aliases(struct rest_call *call)
{
    struct catalog_map *m = gateway_map(call->base.gateway);
    put_aliases(call, m, NULL);
    catalog_map_unref(m);
    return SHOAL_OK;
}

enum shoal_err rest_list_collection_aliases(struct rest_call *call)
{
    struct catalog_map *m = gateway_map(call->base.gateway);
    const struct slice name = call->base.names[0];
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    enum shoal_err rc = SHOAL_OK;
    if (c != NULL) {
        put_aliases(call, m, c->name);
    } else {
        rc = refuse_no_collection(&call->base.why, name);
    }
    catalog_map_unref(m);
    return rc;
}
