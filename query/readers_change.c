#include "query/readers_change.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"
#include "query/readers.h"

#define PAGE_LEN 2048
#define SCRATCH_BYTES_MAX ((size_t)1 << 30)

void readers_change_release(struct readers_change *change)
{
    mem_free(change->ids);
    mem_free(change->lists);
}

/* The caller does not pay for these reads. */
static struct query_context own_context(const struct query_context *ctx, struct arena *scratch)
{
    return (struct query_context){ .clock = ctx->clock,
                                   .deadline_ns = ctx->deadline_ns,
                                   .trace_id = ctx->trace_id,
                                   .flow = ctx->flow,
                                   .arena = scratch,
                                   .latest = true };
}

/* Reads the points of `ids`, or without any a page of `scroll`. */
struct point_read {
    const struct point_id *ids;
    size_t len;
    struct shard_scroll scroll; /* `what` counts for both */
};

/* A split of a shard fails no write, so it must not fail these reads either. */
static enum shoal_err read_points(const struct collection *c, const struct query_context *ctx,
                                  const struct point_read *r, struct query_records *out,
                                  struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *held = NULL;
    for (;;) {
        struct query_stats stats = { .met_change = false };
        struct query_context watched = *ctx;
        struct collection *newer = NULL;
        watched.stats = &stats;
        const enum shoal_err rc = r->len > 0 ? query_fetch(c, &watched, r->ids, r->len,
                                                           &r->scroll.what, out, why)
                                             : query_scroll(c, &watched, &r->scroll, out, why);
        if (rc == SHOAL_OK || !atomic_load(&stats.met_change) ||
            clock_mono_ns(ctx->clock) >= ctx->deadline_ns) {
            return rc;
        }
        c = collection_renew(c, ctx->deadline_ns, ctx->arena, &newer);
        collection_unref(held);
        held = newer;
        if (c == NULL) {
            return rc;
        }
        err_clear(why);
    }
}

static enum shoal_err fetch(const struct collection *c, const struct query_context *ctx,
                            const struct point_id *ids, size_t len, struct slice path,
                            struct query_records *out, struct errbuf *why)
{
    const struct point_read r = { ids, len, { .what = { .with_payload = true, .path = path } } };
    return read_points(c, ctx, &r, out, why);
}

static uint64_t hash_of(const struct shard_record *r)
{
    return r->payload.len == 0 ? 0 : hash64(r->payload.data, r->payload.len);
}

/* --- before ----------------------------------------------------------------------------------- */

static bool names_readers(const struct op *op)
{
    const bool is_of_payloads = op->payloads != NULL && op->kind != OP_ATTACH &&
                                !op_is_of_shard(op->kind);
    for (uint32_t i = 0; is_of_payloads && i < op_payloads_len(op->kind, op->points_len); i++) {
        const struct slice p = op->payloads[i];
        if (p.len > 0 && memmem(p.data, p.len, READERS_MEMBER, strlen(READERS_MEMBER)) != NULL) {
            return true;
        }
    }
    return false;
}

static enum shoal_err add_ids(struct readers_change *change, const struct query_records *found)
{
    for (size_t i = 0; i < found->len; i++) {
        TRY(ARRAY_PUSH(NULL, change->ids, change->len, &change->cap, found->records[i].id));
    }
    return SHOAL_OK;
}

static enum shoal_err list_matching(struct readers_change *change, const struct collection *c,
                                    const struct query_context *ctx, const struct filter *filter,
                                    struct errbuf *why)
{
    struct point_read r = { .scroll = { .limit = PAGE_LEN, .filter = filter } };
    struct query_records page = { .has_next = true };
    struct point_id next;
    while (page.has_next) {
        arena_reset(ctx->arena);
        TRY(read_points(c, ctx, &r, &page, why));
        TRY(add_ids(change, &page));
        next = page.next;
        r.scroll.offset = &next;
    }
    return SHOAL_OK;
}

enum shoal_err readers_change_begin(struct readers_change *change, const struct collection *c,
                                    const struct query_context *ctx, const struct op *op,
                                    bool sets_list, struct errbuf *why)
{
    if (c->source.enable_readers == NULL || op->points_len > OP_POINTS_MAX ||
        (!sets_list && !(c->has_readers && names_readers(op)))) {
        return SHOAL_OK;
    }
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    const struct query_context own = own_context(ctx, &scratch);
    struct query_records found;
    if (op->points_len == 0) {
        return list_matching(change, c, &own, op->filter, why);
    }
    TRY(fetch(c, &own, op->points, op->points_len, SLICE_LIT(READERS_MEMBER), &found, why));
    if (op->kind == OP_UPSERT && found.len > 0) {
        TRY_ALLOC(change->lists = mem_array(found.len, sizeof(*change->lists)));
        for (size_t i = 0; i < found.len; i++) {
            change->lists[i] = hash_of(&found.records[i]);
        }
    }
    return add_ids(change, &found);
}

/* --- after ------------------------------------------------------------------------------------ */

/* Keeps those of a page's *len ids whose lists are no longer `lists`. */
static enum shoal_err keep_changed(const struct collection *c, const struct query_context *ctx,
                                   const struct point_id **ids, const uint64_t *lists, size_t *len,
                                   struct errbuf *why)
{
    struct query_records found;
    size_t kept = 0;
    struct point_id *changed = arena_array(ctx->arena, *len, sizeof(*changed));
    TRY_ALLOC(changed);
    TRY(fetch(c, ctx, *ids, *len, SLICE_LIT(READERS_MEMBER), &found, why));
    for (size_t i = 0, at = 0; i < *len && at < found.len; i++) {
        if (point_id_compare(&(*ids)[i], &found.records[at].id) == 0 &&
            hash_of(&found.records[at++]) != lists[i]) {
            changed[kept++] = (*ids)[i];
        }
    }
    *ids = changed;
    *len = kept;
    return SHOAL_OK;
}

static enum shoal_err tell_page(const struct readers_change *change, size_t first,
                                const struct collection *c, const struct query_context *ctx,
                                struct errbuf *why)
{
    struct readers_listener *listener = c->source.arg;
    const struct point_id *ids = change->ids + first;
    size_t len = min_u64(change->len - first, PAGE_LEN);
    struct query_records found;
    if (change->lists != NULL) {
        TRY(keep_changed(c, ctx, &ids, change->lists + first, &len, why));
    }
    if (len == 0) {
        return SHOAL_OK;
    }
    const uint64_t time = listener->now(listener);
    TRY(fetch(c, ctx, ids, len, SLICE_LIT(""), &found, why));
    return listener->tell(listener, c, ctx, &found, time, why);
}

enum shoal_err readers_change_end(const struct readers_change *change, const struct collection *c,
                                  const struct query_context *ctx, struct errbuf *why)
{
    for (size_t first = 0; first < change->len; first += PAGE_LEN) {
        SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
        const struct query_context own = own_context(ctx, &scratch);
        TRY_PREFIX(tell_page(change, first, c, &own, why), why,
                   "the readers are set, but a restore may undo that");
    }
    return SHOAL_OK;
}
