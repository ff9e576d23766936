#include "rag/process/rag_engine.h"

#include "base/scope.h"

enum shoal_err rag_engine_open(struct rag_engine *e, struct peers *peers, const struct clock *clock,
                               struct metrics *metrics)
{
    backfill_init(&e->backfill);
    table_cache_init(&e->tables, (size_t)TABLE_CACHE_MIB << 20, metrics);
    parser_pool_init(&e->parsers);
    document_progress_init(&e->ingests);
    e->parts = (struct rag_parts){ .backlog = &e->backfill.backlog,
                                   .tables = &e->tables,
                                   .parsers = &e->parsers,
                                   .ingests = &e->ingests };
    TRY(model_router_new(peers, clock, &e->parts.router));
    model_router_set_metrics(e->parts.router, metrics);
    return SHOAL_OK;
}

enum shoal_err rag_engine_start(struct rag_engine *e, struct engine *engine)
{
    struct gateway *g = engine_gateway(engine);
    model_router_set_directory(e->parts.router, engine_directory(engine));
    if (g == NULL) {
        return SHOAL_OK;
    }
    TRY(backfill_start(&e->backfill, g));
    TRY(migration_start(&e->migration, g, e->backups));
    return rollout_writer_start(&e->rollouts, g, e->parts.router);
}

void rag_engine_stop(struct rag_engine *e)
{
    if (e->parts.router != NULL) {
        model_router_stop(e->parts.router);
    }
}

void rag_engine_close(struct rag_engine *e)
{
    if (e->parts.backlog == NULL) {
        return;
    }
    migration_stop(&e->migration);
    backfill_join(&e->backfill);
    job_stop(&e->rollouts.job);
    model_router_free(e->parts.router);
    document_progress_release(&e->ingests);
    parser_pool_release(&e->parsers);
    table_cache_release(&e->tables);
    backfill_release(&e->backfill);
}
