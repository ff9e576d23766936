#include "server/front/http/auth.h"

#include <strings.h>

struct slice rest_auth_credential(const struct http_request *req)
{
    static const char bearer[] = "Bearer ";
    const size_t prefix = sizeof(bearer) - 1;
    struct slice given;
    if (http_request_field(req, "api-key", &given) && given.len > 0) {
        return given;
    }
    if (http_request_field(req, "Authorization", &given) && given.len > prefix &&
        strncasecmp(given.data, bearer, prefix) == 0) {
        return slice_make(given.data + prefix, given.len - prefix);
    }
    return (struct slice){ 0 };
}

enum shoal_err rest_auth_check(const struct caller *caller, const struct http_request *req,
                               const struct route *route, struct errbuf *why)
{
    struct slice collection;
    if (route == NULL || route->need == NEEDS_NOTHING || caller->kind == CALLER_OPERATOR) {
        return SHOAL_OK;
    }
    if (caller->kind == CALLER_READER) {
        return route_reads(route) ? SHOAL_OK
                                  : err_set(why, SHOAL_EDENIED,
                                            "this key is for reading; %s %s needs the other one",
                                            http_method_name(route->method), route->pattern);
    }
    (void)route_collection(route, req, &collection);
    return caller_check(caller, route->need, collection, why);
}
