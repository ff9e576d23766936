#include "rag/ingest/extractor.h"

#include "base/thread.h"
#include "server/gateway/gateway_config.h"

#include <assert.h>

/* More than a small machine's cores, so that a few long scans hold up no short file. */
#define CALLS_MIN 16U
#define CALLS_MAX 128U

struct dependency extractor__dependency(struct gateway *g, enum dependency_kind kind,
                                        const char *name, unsigned calls_max)
{
    return (struct dependency){ .kind = kind,
                                .name = name,
                                .calls_max = calls_max,
                                .directory = g == NULL ? NULL : gateway_parts(g)->directory,
                                .metrics = g == NULL ? NULL : gateway_metrics(g) };
}

static struct dependency extractor_of(struct gateway *g, const char *name)
{
    const unsigned cores = thread_cores();
    const unsigned wanted = cores < CALLS_MIN ? CALLS_MIN : cores;
    return extractor__dependency(g, DEPENDENCY_EXTRACTOR, name,
                                 wanted < CALLS_MAX ? wanted : CALLS_MAX);
}

static enum shoal_err enter(struct dependency_guard *guard, const struct query_context *ctx,
                            struct errbuf *why)
{
    return dependency_enter(guard, ctx->flow, ctx->clock, ctx->deadline_ns, why);
}

/* Only a program that does not run is at fault, since a file can cause all other errors. */
static enum shoal_err report(const struct dependency_guard *guard, enum shoal_err rc,
                             const struct errbuf *why)
{
    const bool has_answered = rc == SHOAL_OK || rc == SHOAL_EUNSUPPORTED || rc == SHOAL_EPARSE ||
                              rc == SHOAL_EDENIED || rc == SHOAL_ETOOBIG || rc == SHOAL_ENOTFOUND;
    if (rc == SHOAL_EUNAVAILABLE) {
        dependency_report(guard, DEPENDENCY_FAILED, err_why(why, rc));
    } else {
        dependency_report(guard, has_answered ? DEPENDENCY_WORKED : DEPENDENCY_INCONCLUSIVE, NULL);
    }
    return rc;
}

struct guarded_reading {
    struct dependency_guard *guard;
    const struct query_context *ctx;
    extract_take_fn *take;
    void *arg;
    bool is_refused; /* The error is not the extractor's. */
};

/* Storing a part needs the slot, and may wait for an embedder. Meanwhile the child stops at its
 * full pipe, so another file can have the place. */
static enum shoal_err take_outside(void *arg, const struct extract_part *part, struct errbuf *why)
{
    struct guarded_reading *r = arg;
    dependency_leave(r->guard);
    r->is_refused = true;
    TRY(r->take(r->arg, part, why));
    TRY(part->is_last ? SHOAL_OK : enter(r->guard, r->ctx, why));
    r->is_refused = false;
    return SHOAL_OK;
}

enum shoal_err extractor_read(struct gateway *g, const struct query_context *ctx,
                              const struct extract_source *source, extract_take_fn *take, void *arg,
                              struct errbuf *why)
{
    assert(source->on_scan == NULL && source->is_canceled == NULL);
    const struct dependency extractor = extractor_of(g, "files");
    SCOPED(dependency_leave) struct dependency_guard guard = { .dependency = &extractor };
    struct guarded_reading r = { .guard = &guard, .ctx = ctx, .take = take, .arg = arg };
    TRY(enter(&guard, ctx, why));
    const enum shoal_err rc = extract_file(source, ctx->clock, ctx->deadline_ns, take_outside, &r,
                                           why);
    (void)report(&guard, r.is_refused ? SHOAL_OK : rc, why);
    return rc;
}

enum shoal_err extractor_render(struct gateway *g, const struct query_context *ctx,
                                struct slice pdf, uint32_t page, struct buf *png,
                                struct errbuf *why)
{
    const struct dependency extractor = extractor_of(g, "files");
    SCOPED(dependency_leave) struct dependency_guard guard = { .dependency = &extractor };
    TRY(enter(&guard, ctx, why));
    return report(&guard, extract_page(pdf, page, ctx->clock, ctx->deadline_ns, png, why), why);
}

enum shoal_err extractor_parse(struct gateway *g, const struct query_context *ctx,
                               struct parser_pool *pool, const char *owner, struct parser_job *jobs,
                               size_t len, struct errbuf *why)
{
    const struct parser_request request = {
        .owner = owner, .clock = ctx->clock, .deadline_ns = ctx->deadline_ns, .arena = ctx->arena
    };
    const struct dependency extractor = extractor_of(g, "texts");
    SCOPED(dependency_leave) struct dependency_guard guard = { .dependency = &extractor };
    size_t bytes = 0;
    for (size_t i = 0; i < len; i++) {
        bytes += jobs[i].source.len;
    }
    if (bytes == 0) {
        return SHOAL_OK;
    }
    TRY(enter(&guard, ctx, why));
    return report(&guard, parser_pool_parse(pool, &request, jobs, len, why), why);
}
