/* Layout step: finds the documents of a collection that have former ids, and moves them
 * (unit_move.h). It is a row of the steps of migration.h.
 *
 * Threads: that of the job. */
#ifndef SHOAL_RAG_MIGRATE_LAYOUT_STEP_H
#define SHOAL_RAG_MIGRATE_LAYOUT_STEP_H

#include "rag/migrate/migration.h"

extern const struct migration_step layout_step;

#endif
