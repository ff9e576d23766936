/* Unit move: gives the points of a document, or of one part of it, today's ids (former_ids.h).
 * Payloads, vectors and the attachment are copied, so no model is needed.
 *
 * No op covers two shards, so a move has steps. Each reads the heads anew and is guarded by them,
 * and any process can take the next one:
 *
 *     the head    1. A blank reserves today's id.
 *                 2. The head is copied there, with MOVE_REVISION. The original still counts.
 *                 3. If that is unchanged, the copy gets its attachment and loses the mark. If it
 *                    is gone, somebody has deleted the document, and the copy goes too.
 *                 4. The original is deleted.
 *     the chunks  5. The head names their new ids as spare.
 *                 6. They are copied, their old ids become the spare ones, and they are deleted.
 *                 7. The head drops the spare ids and its marks.
 *
 * So a head always names every point, and whoever deletes the document finds them all. An original
 * is deleted only if it is unchanged since it was copied, so no change of its readers is lost.
 * Until then, reads of points see both. An id without a point stays in the list, since an import
 * may still bring it.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_MIGRATE_UNIT_MOVE_H
#define SHOAL_RAG_MIGRATE_UNIT_MOVE_H

#include "rag/migrate/former_ids.h"
#include "server/gateway/gateway.h"

struct unit_move {
    /* Gives the name and the shard keys. What a caller may not read is moved too. */
    const struct collection *collection;
    struct slice owner, key;
    /* A head under today's id hides one under the former id, which is another version. Only a
     * request that changes the document may have that deleted. */
    bool drops_hidden;
    /* The key is a document's, which is then also repaired and joined by its parts (part_move.h).
     */
    bool is_whole;
    bool is_brief; /* That ends after one piece of work, and the caller asks again. */
};

/* Does nothing to a unit that is absent or has today's form. Nobody pays for it. Errors are those
 * of query_fetch and query_write_guarded, and leave the document whole. */
SHOAL_MUST_CHECK enum shoal_err unit_move(struct gateway *g, const struct unit_move *move,
                                          uint64_t deadline_ns, struct errbuf *why);
/* Fetches the heads of documents for a write, as former_heads_fetch. Those that the job of
 * migration.h has not reached get today's form first: each head has today's id, no mark, and a
 * revision for each part, and all points have its slot. Errors are those of part_move_run. */
SHOAL_MUST_CHECK enum shoal_err unit_move_fetch(struct gateway *g, const struct collection *c,
                                                const struct query_context *ctx,
                                                const struct slice *keys, size_t len,
                                                struct found_head *out, struct errbuf *why);

#endif
