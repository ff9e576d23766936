/* Rest part: what the requests about documents have in common. Each has a body whose "shard_key"
 * may choose a part of the collection, and is held to the limits of the collection's strict mode.
 *
 * Threads: a call belongs to the thread that runs its handler. */
#ifndef SHOAL_SERVER_FRONT_V1_PART_H
#define SHOAL_SERVER_FRONT_V1_PART_H

#include "server/front/http/call.h"
#include "server/rag/answer/ask.h"

/* The body, and the part of the collection that its "shard_key" chooses. Both live until the
 * handler returns. SHOAL_EPARSE, SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err rest_part_begin(struct rest_call *call, struct json_value *body,
                                                const struct collection **part);
/* The request as strict_hold.h takes it, on that part. */
struct strict_request rest_part_strict(struct rest_call *call, const struct collection *part);
/* Checks a search for passages that is about to be made. */
SHOAL_MUST_CHECK enum shoal_err rest_part_hold_passages(struct rest_call *call,
                                                        const struct collection *c, uint32_t limit,
                                                        const struct filter *filter);
/* Takes the tokens of an answer from the budgets, and cuts the answer to them
 * (rest_reserve_tokens). */
SHOAL_MUST_CHECK enum shoal_err rest_part_reserve_answer(struct rest_call *call,
                                                         struct ask_request *question);

#endif
