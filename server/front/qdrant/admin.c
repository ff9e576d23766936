/* Qdrant's routes of issues. There are none here, and the answers say so. */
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
