/* Ids of points in requests and replies: a whole number or a UUID.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SERVICE_POINT_ID_JSON_H
#define SHOAL_SERVER_SERVICE_POINT_ID_JSON_H

#include "base/json/json_type.h"

/* Reads a struct point_id. */
json_take_fn request_take_id;
extern const struct json_type point_id_type;

#endif
