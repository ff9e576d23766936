/* Routes for those who look after a server: what clients of the Qdrant API ask of issues and
 * quotas. Where the thing itself does not exist here, the answer is what a server without any of it
 * gives. */
#include "server/collection/memory_use.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"

/* What is slow for want of an index is told by the plan of each search, and not collected. */
enum shoal_err rest_list_issues(struct rest_call *call)
{
    json_begin_object(&call->w);
    json_key(&call->w, "issues");
    json_begin_array(&call->w);
    json_end_array(&call->w);
    json_end_object(&call->w);
    return SHOAL_OK;
}

enum shoal_err rest_clear_issues(struct rest_call *call)
{
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}

enum shoal_err rest_get_quotas(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    uint64_t used = 0;
    json_begin_object(w);
    json_key(w, "config");
    json_begin_object(w);
    json_member_bool(w, "enabled", false);
    json_end_object(w);
    json_key(w, "usage");
    json_begin_object(w);
    json_key(w, "resident_memory_percent");
    if (memory_use_percent(&used)) {
        json_put_u64(w, used);
    } else {
        json_put_null(w);
    }
    json_end_object(w);
    json_end_object(w);
    return SHOAL_OK;
}

enum shoal_err rest_put_quotas(struct rest_call *call)
{
    struct json_value body;
    struct json_value enabled;
    bool on = false;
    enum shoal_err rc = rest_body(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_get(body, "enabled", &enabled) && json_bool(enabled, &on) && on) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED,
                       "quotas of a node; a collection's strict mode has limits of its own");
    }
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}
