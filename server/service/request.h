/* Requests as JSON: how a body becomes the typed request of its handler, and the members that many
 * bodies have.
 *
 * Threads: as call.h. */
#ifndef SHOAL_SERVER_SERVICE_REQUEST_H
#define SHOAL_SERVER_SERVICE_REQUEST_H

#include "server/service/call.h"

/* Reads the body by the handler's type, into the call's arena. The body must live as
 * long as the call. Without such a type, `body` is not looked at and *out is NULL. */
SHOAL_MUST_CHECK enum shoal_err request_read(struct call *call, const struct handler *h,
                                             const struct json_value *body, void **out);

/* Gives a value that lives as long as the call. Errors as json_parse. */
SHOAL_MUST_CHECK enum shoal_err request_parse(struct call *call, struct slice text,
                                              struct json_value *out);
/* Says that there is no object of this kind with the id, and returns SHOAL_ENOTFOUND. */
static inline enum shoal_err request_not_found(struct call *call, const char *kind, struct slice id)
{
    (void)err_set_about(&call->why, ERR_ABOUT_REQUEST, SHOAL_ENOTFOUND, "no %s `%.*s` was found",
                        kind, (int)(id.len < JSON_QUOTE_MAX ? id.len : JSON_QUOTE_MAX), id.data);
    return SHOAL_ENOTFOUND;
}

/* Gives the part of `all` that the body's "shard_key" chooses; without one, that is `all`. If `all`
 * is NULL, the keys are only checked. */
SHOAL_MUST_CHECK enum shoal_err request_read_part(struct json_reader *r, struct json_value body,
                                                  const struct collection *all,
                                                  const struct collection **out);
/* As request_read_part, for the value of that member. */
SHOAL_MUST_CHECK enum shoal_err request_choose_part(struct json_reader *r, struct json_value v,
                                                    const struct collection *all,
                                                    const struct collection **out);
extern const struct json_type request_one_shard_key_type;
extern const struct json_type request_shard_key_type; /* one or several */
/* The entry for that key, which request_read_part has read before the others. */
#define REQUEST_SHARD_KEY \
    .name = "shard_key", .take = json_take_seen, .type = &request_shard_key_type

/* Reads a struct point_id: a whole number or a UUID. */
json_take_fn request_take_id;
extern const struct json_type request_id_type;

/* These read a filter of either form (shard/filter/filter_short.h). The names of a short one are
 * fields of a document's metadata, or of a point's payload. */
json_take_fn request_take_filter, request_take_point_filter;
extern const struct json_type request_filter_type;
#define REQUEST_FILTER(key, s, member) \
    JSON_FIELD_AS(key, s, member, request_filter_type), .take = request_take_filter
#define REQUEST_POINT_FILTER(key, s, member) \
    JSON_FIELD_AS(key, s, member, request_filter_type), .take = request_take_point_filter

#endif
