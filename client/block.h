/* Blocks: converts between the columns of the public API and the rows of the messages. Private to
 * the client.
 *
 * Threads: pure functions. */
#ifndef SHOAL_CLIENT_BLOCK_H
#define SHOAL_CLIENT_BLOCK_H

#include "client/shoal.h"
#include "wire/points_message.h"

struct shoal_id id_to_public(const struct point_id *id);
struct point_id id_from_public(const struct shoal_id *id);

/* Checks the block's shape and fills the points of the message, which then point into the block and
 * the arena. SHOAL_EINVAL, SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err block_to_upsert(const struct shoal_block *block,
                                                struct arena *arena, struct wire_upsert *msg,
                                                struct errbuf *why);

/* Copies the reply to `read` into a result of the caller's (shoal_result_free). SHOAL_EPROTO: it
 * does not answer as many searches as were asked. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err block_to_result(const struct wire_read *read,
                                                const struct wire_points *points,
                                                struct shoal_result **out, struct errbuf *why);

#endif
