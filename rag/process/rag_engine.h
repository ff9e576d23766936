/* RAG engine: owns what the RAG half keeps beside an engine (server/engine.h), in a server and in
 * the embedded client alike.
 *
 * Threads: one. */
#ifndef SHOAL_RAG_PROCESS_RAG_ENGINE_H
#define SHOAL_RAG_PROCESS_RAG_ENGINE_H

#include "extract/parser/pool.h"
#include "models/routing/model_router.h"
#include "models/routing/rollout_trial.h"
#include "rag/ingest/backfill.h"
#include "rag/ingest/document_progress.h"
#include "rag/migrate/migration.h"
#include "rag/parts.h"
#include "rag/tables/table_cache.h"
#include "server/engine.h"

struct rag_engine {
    struct rag_parts parts; /* It comes first, so a pointer to the whole is the module's state. */
    struct backfill backfill;
    const struct backups *backups; /* The owner may set it before the start. */
    struct migration migration;
    struct table_cache tables;
    struct parser_pool parsers;
    struct document_progress ingests;
    struct rollout_writer rollouts;
};

/* `e` is zeroed, and the other arguments outlive it. Close it after a failure, too. SHOAL_ENOMEM.
 */
SHOAL_MUST_CHECK enum shoal_err rag_engine_open(struct rag_engine *e, struct peers *peers,
                                                const struct clock *clock, struct metrics *metrics);
/* Starts the jobs, if the engine has a gateway. Errors are those of job_start. */
SHOAL_MUST_CHECK enum shoal_err rag_engine_start(struct rag_engine *e, struct engine *engine);
/* Ends the waits for models. This and the next do nothing if `e` was never opened. */
void rag_engine_stop(struct rag_engine *e);
/* No request is under way. The engine is stopped, and not closed yet. */
void rag_engine_close(struct rag_engine *e);

#endif
