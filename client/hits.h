/* Hits: the caller's results, in one block of memory. Private to the client. */
#ifndef SHOAL_CLIENT_HITS_H
#define SHOAL_CLIENT_HITS_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/point/point_id.h"
#include "client/shoal.h"
#include "wire/message.h"

/* The public struct first, so that one pointer serves for both. */
struct hits {
    struct shoal_hits pub;
    struct arena arena; /* everything the hits point to */
};

/* With room for `len` hits, all zero. SHOAL_ENOMEM. */
enum shoal_err hits_new(size_t len, struct hits **out, struct shoal_hit **room);
/* Copies into the hits' own memory. */
enum shoal_err hits_set_payload(struct hits *h, struct shoal_hit *hit, struct slice payload);
enum shoal_err hits_set_vector(struct hits *h, struct shoal_hit *hit, const float *v, size_t dim);

/* From the records of an answer of the HTTP API. `vector_name` is that of the vector that was asked
 * for; NULL for the one without a name. */
enum shoal_err hits_read(struct json_value list, const char *vector_name, struct shoal_hits **out,
                         struct errbuf *why);

/* The same from the answer to a binary search. */
enum shoal_err hits_from_answer(const struct shard_answer *reply, const char *name,
                                struct shoal_hits **out);

/* Fills the points of the message, which then point into `points` and the arena. SHOAL_ENOMEM. */
enum shoal_err upsert_from_public(const struct shoal_points *points, struct arena *arena,
                                  struct wire_upsert *msg);
struct shoal_id id_to_public(const struct point_id *id);
struct point_id id_from_public(const struct shoal_id *id);

#endif
