/* Stored point: tells the points of documents, in the form of any release, from people's own.
 *
 * Anybody may use the names of a passage's members, or copy its payload. So the id decides, which
 * Shoal makes from the document's own id and its owner (rag/document_keys.h).
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_MIGRATE_STORED_POINT_H
#define SHOAL_RAG_MIGRATE_STORED_POINT_H

#include "base/json/json.h"
#include "base/point/shard_request.h"

#define STORED_POINTS_MEMBER "chunk_ids"
#define STORED_PARTS_MEMBER "parts"
#define STORED_REVISIONS_MEMBER "revisions"
#define STORED_PARTS_MAX 100000
#define STORED_OWNER_BYTES_MAX (64U << 10)

/* Returns false if no point of a document can have the id. */
bool stored_id_may_be_ours(const struct point_id *id);
/* Prints the owner for whom the id was made, as collection_owner returns it. Returns false if the
 * payload does not tell, as after a client has reordered several such members. Errors stay in
 * owner->failed. */
bool stored_point_find_owner(const struct point_id *id, struct json_value payload,
                             struct buf *owner);
/* Returns whether the point is the head of the document that it names, and prints its owner. */
bool stored_point_is_head(const struct point_id *id, struct json_value payload, struct buf *owner);
/* Returns whether Shoal has written the point as a chunk. That may be a head, too. */
bool stored_point_is_passage(const struct point_id *id, struct json_value payload);
/* Returns whether a write has left the point with no more than its readers and its owner. The
 * record was fetched with all its vectors. */
bool stored_point_is_blank(const struct shard_record *r, struct json_value payload);

/* Gives the ids of the first points of the parts behind a head's own. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err stored_head_list_parts(const struct point_id *id,
                                                       struct json_value head, struct slice owner,
                                                       struct arena *arena, struct point_id **out,
                                                       size_t *len);
/* Returns the number of parts that a head says it has: 1..STORED_PARTS_MAX. */
uint32_t stored_head_parts(struct json_value head);

#endif
