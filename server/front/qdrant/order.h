/* Order: the order_by of a scroll or a query, in a body and in an answer.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_ORDER_H
#define SHOAL_SERVER_FRONT_QDRANT_ORDER_H

#include "base/point/order_value.h"
#include "server/front/qdrant/parse.h"

/* "key", or {"key", "direction": "asc" or "desc", "start_from": a number or a date}; a struct
 * rest_order. A json_take_fn. */
enum shoal_err rest_take_order_by(struct json_reader *r, struct json_value v, void *order_out);

/* The member "order_value" of a record or a hit. */
void rest_put_order_value(struct json_writer *w, const struct order_value *v);

#endif
