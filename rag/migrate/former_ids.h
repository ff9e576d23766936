/* Former ids: how releases up to 0.2.0 laid a document out.
 *
 * An owner's head had another id, and the chunks of all documents were spread over the shards.
 * unit_move.h converts that. Reads cannot wait for it, since it needs room on the disks and an
 * import brings such points at any time. So the reader of heads fetches them from here, and always
 * gets a head that names one whole copy of each chunk.
 *
 * Threads: any. former_heads_fetch blocks. Results lie in the arena. */
#ifndef SHOAL_RAG_MIGRATE_FORMER_IDS_H
#define SHOAL_RAG_MIGRATE_FORMER_IDS_H

#include "base/json/json.h"
#include "query/query.h"

/* While a unit is moved, its head says how many ids at the end of "chunk_ids" are spare. These are
 * copies that are not complete yet, or originals that are not deleted yet. */
#define MOVE_SPARE "spare_ids"
/* The "revision" of a head whose original under the former id still counts. */
#define MOVE_REVISION "moving"
/* A head that is a copy has the version of its original, until that is deleted. */
#define MOVE_VERSION "copied_version"
/* While its parts are moved, a head says how many may lie under former keys (part_move.h). */
#define MOVE_PARTS "former_parts"

struct point_id former_head_id(struct slice owner, struct slice key);
/* Returns whether today's writes could have given the id to a chunk of this head. */
bool former_id_fits(struct slice owner, const struct point_id *head, const struct point_id *id);

/* The points that a head names. */
struct named_points {
    struct point_id *list;
    size_t len;     /* of those that are read */
    size_t spare;   /* They follow in the list. */
    bool is_moving; /* A move has begun, and has left its marks in the head. */
};
/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err former_points_read(struct json_value head, struct arena *arena,
                                                   struct named_points *out);
/* Returns whether the head has MOVE_REVISION. */
bool former_head_is_marked(struct json_value head);
/* Returns whether the point under a head's id only holds the place for one under the former id. */
bool former_head_is_awaited(struct json_value head);

/* The head of one key. */
struct found_head {
    struct point_id id;   /* where it lies, or would lie */
    uint64_t version;     /* 0: it is not there */
    struct slice payload; /* of that version */
    bool has_former;      /* A point has the former id, whether or not this is that. */
};
/* Fetches the heads of the keys, in their order. Errors are those of query_fetch. */
SHOAL_MUST_CHECK enum shoal_err former_heads_fetch(const struct collection *c, struct slice owner,
                                                   const struct query_context *ctx,
                                                   const struct slice *keys, size_t len,
                                                   struct found_head *out, struct errbuf *why);
/* Returns whether unit_move may have something to do for a head with these points. */
bool former_layout_remains(struct slice owner, const struct point_id *head,
                           const struct named_points *points);

#endif
