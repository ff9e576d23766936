/* Record step: gives the documents of a collection the form of records (part_move.h), and deletes
 * the orphans. It is a row of the steps of migration.h.
 *
 * An *orphan* is a passage or a blank (stored_point.h) that no head names. A sound collection costs
 * one read of its heads and one of all ids: the hashes of the named ids are added up in buckets,
 * and those of the stored ids are taken away. Only the points of a bucket that is left uneven are
 * read.
 *
 * Writes go on meanwhile. So a suspect is an orphan only if no head that is read *after* it names
 * it, and it is deleted only if it is unchanged. Hidden points are not seen at all.
 *
 * Threads: that of the job. */
#ifndef SHOAL_RAG_MIGRATE_RECORD_STEP_H
#define SHOAL_RAG_MIGRATE_RECORD_STEP_H

#include "rag/migrate/migration.h"

extern const struct migration_step record_step;

#endif
