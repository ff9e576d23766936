#include "server/limits/storage_survey.h"

#include "query/write_meter.h"
#include "server/auth/internal_collection.h"
#include "server/auth/owners.h"
#include "server/directory/directory_version.h"
#include "server/gateway/gateway_config.h"
#include "shard/filter/filter_term.h"

#define PAGE_POINTS_MAX 1024
#define PAGE_BYTES_MAX (128U << 20)
#define PAGE_TIMEOUT_NS (30 * NS_PER_S)

/* A tenant's vector store is all its own. Of internal collections only the uploads count, since
 * stored responses displace each other. */
static enum shoal_err choose_points(const char *collection, const struct scalar *tenants,
                                    size_t len, struct arena *arena, const struct filter **out)
{
    for (size_t i = 0; i < len; i++) {
        if (owner_has_store(tenants[i].text, collection)) {
            *out = NULL;
            return SHOAL_OK;
        }
    }
    TRY(filter_build(WHERE_IN(TENANT_MEMBER, tenants, len), arena, out));
    return collection_is_internal(slice_from_str(collection))
               ? filter_build(WHERE_ALL(WHERE(*out), WHERE_NONE(WHERE_EMPTY(UPLOAD_MEMBER))), arena,
                              out)
               : SHOAL_OK;
}

static enum shoal_err read_page(const struct collection *c, const struct query_context *ctx,
                                const struct shard_scroll *q, struct query_records *page,
                                uint64_t *bytes, struct errbuf *why)
{
    const struct shard_fetch what = { .attachment = true };
    struct query_records attachments = { .len = 0 };
    TRY(query_scroll(c, ctx, q, page, why));
    struct point_id *ids = arena_array(ctx->arena, page->len + 1, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t i = 0; i < page->len; i++) {
        const struct shard_record *r = &page->records[i];
        ids[i] = r->id;
        *bytes += write_meter_point_bytes(&c->schema, r->payload, r->vectors);
    }
    TRY(page->len > 0 ? query_fetch(c, ctx, ids, page->len, &what, &attachments, why) : SHOAL_OK);
    for (size_t i = 0; i < attachments.len; i++) {
        *bytes += attachments.records[i].payload.len;
    }
    return SHOAL_OK;
}

enum shoal_err storage_survey(struct gateway *g, const struct job *job, const char *collection,
                              const struct scalar *tenants, size_t tenants_len, uint64_t *bytes,
                              struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    SCOPED(arena_release) struct arena terms = arena_make(PAGE_BYTES_MAX);
    SCOPED(arena_release) struct arena scratch = arena_make(PAGE_BYTES_MAX);
    struct query_context ctx = {
        .clock = gateway_clock(g),
        .arena = &scratch,
        .latest = true,
        .sees_hidden = directory_version(gateway_parts(g)->directory) >= CLUSTER_0_7,
    };
    struct shard_scroll q = { .limit = PAGE_POINTS_MAX, .what.with_payload = true };
    struct point_id offset;
    *bytes = 0;
    TRY(gateway_collection_if_awake(g, slice_from_str(collection), &c, why));
    TRY(choose_points(collection, tenants, tenants_len, &terms, &q.filter));
    q.what.spaces = (uint32_t)((UINT64_C(1) << c->schema.spaces_len) - 1);
    while (!job_is_cancelled(job)) {
        struct query_records page;
        uint64_t of_page = 0;
        arena_reset(&scratch);
        ctx.deadline_ns = clock_mono_ns(ctx.clock) + PAGE_TIMEOUT_NS;
        const enum shoal_err rc = read_page(c, &ctx, &q, &page, &of_page, why);
        if ((rc == SHOAL_ETOOBIG || rc == SHOAL_ENOMEM) && q.limit > 1) {
            err_clear(why);
            q.limit = (q.limit + 3) / 4;
            continue;
        }
        TRY(rc);
        *bytes += of_page;
        if (!page.has_next) {
            return SHOAL_OK;
        }
        offset = page.next;
        q.offset = &offset;
        q.limit *= q.limit < PAGE_POINTS_MAX && of_page < PAGE_BYTES_MAX / 16 ? 2 : 1;
    }
    return SHOAL_ECANCELED;
}
