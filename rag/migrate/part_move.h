/* Part move: makes a record of a document that a release up to 0.6.0 has stored in several ops.
 *
 * Such a document had each further part under a key of its own, in any shard. A write that failed
 * left it with points of two versions. Each step here is guarded by the head, and any process can
 * take the next one:
 *
 *     1. A head with the mark "revision" loses the old points that it names behind its own. If the
 *        mark is that of a deletion, the deletion is finished.
 *     2. The parts are judged. A head without a hash keeps only those that provably belong to its
 *        version. It gets "revisions", and MOVE_PARTS until the last step.
 *     3. The other parts are deleted.
 *     4. One part is copied into the head's slot, with the head's readers. Then the head names its
 *        revision, and the original is deleted. Until then, reads of points see both.
 *
 * A document that has lost anything has no hash afterwards, so ingest stores it again.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_MIGRATE_PART_MOVE_H
#define SHOAL_RAG_MIGRATE_PART_MOVE_H

#include "rag/migrate/move_step.h"

/* Returns whether a document with this head needs part_move_run. */
bool part_move_is_due(struct json_value head);
/* The head has today's id. SHOAL_EUNAVAILABLE during a rolling
 * upgrade; other errors are those of unit_move. */
SHOAL_MUST_CHECK enum shoal_err part_move_run(struct move_step start);

#endif
