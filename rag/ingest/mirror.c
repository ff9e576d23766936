#include "rag/ingest/mirror.h"

#include "base/order.h"
#include "base/scope.h"
#include "rag/ingest/documents_head.h"
#include "shard/filter/filter_term.h"
#include "sync/store.h"

#include <stdlib.h>

enum shoal_err mirror_check_ids(struct strict_request r, struct slice set,
                                const struct documents_request *request)
{
    SCOPED(arena_release) struct arena scratch = arena_make(r.ctx->arena->max);
    struct query_context ctx = *r.ctx;
    struct slice *ids = arena_array(&scratch, request->len, sizeof(*ids));
    struct documents_head *heads = arena_array(&scratch, request->len, sizeof(*heads));
    TRY_ALLOC(ids);
    TRY_ALLOC(heads);
    for (size_t i = 0; i < request->len; i++) {
        ids[i] = request->list[i].id;
    }
    ctx.arena = &scratch;
    ctx.latest = true;
    TRY(documents_head_fetch(r.collection, &ctx, ids, request->len, heads, r.why));
    for (size_t i = 0; i < request->len; i++) {
        const struct slice other = heads[i].set;
        if (heads[i].is_there && other.len > 0 && !slice_equal(other, set)) {
            return err_set(r.why, SHOAL_ECONFLICT,
                           "`%.*s` belongs to the set `%.*s`; give each set its own ids",
                           (int)ids[i].len, ids[i].data, (int)other.len, other.data);
        }
    }
    return SHOAL_OK;
}

/* For a caller who sees all points, the id of a tenant's document would name another one. */
static bool stays(const struct mirror_kept *kept, const struct document_info *d)
{
    return d->tenant.len > 0 || (kept->from.len > 0 && order_slice(&d->id, &kept->from) < 0) ||
           (kept->before.len > 0 && order_slice(&d->id, &kept->before) >= 0) ||
           bsearch(&d->id, kept->ids, kept->len, sizeof(d->id), order_slice) != NULL;
}

/* A closed document leaves a trace, so that a record which returns is closed again. No quota
 * refuses that, since it frees room. */
static enum shoal_err remove_rest(struct gateway *g, struct strict_request r,
                                  const struct documents_page *page, const struct mirror_kept *kept,
                                  const uint8_t op_id[OP_ID_LEN], uint64_t *deleted)
{
    struct query_context unmetered = *r.ctx;
    struct document_in *open = arena_array(r.ctx->arena, page->len, sizeof(*open));
    struct document_in *closed = arena_array(r.ctx->arena, page->len, sizeof(*closed));
    struct documents_request to_delete = { .list = open };
    struct documents_request to_empty = { .list = closed };
    struct documents_stored traces;
    uint64_t count = 0;
    TRY_ALLOC(open);
    TRY_ALLOC(closed);
    for (const struct document_info *d = page->list; d < page->list + page->len; d++) {
        if (!stays(kept, d) && d->readers.len == 0) {
            open[to_delete.len++].id = d->id;
        } else if (!stays(kept, d)) {
            closed[to_empty.len++] = (struct document_in){ .id = d->id,
                                                           .hash = SLICE_LIT(STORE_TRACE),
                                                           .text = SLICE_LIT(""),
                                                           .may_be_empty = true };
        }
    }
    unmetered.meter = NULL;
    r.ctx = &unmetered;
    TRY(to_delete.len == 0 ? SHOAL_OK : documents_delete(g, r, &to_delete, op_id, &count));
    TRY(to_empty.len == 0 ? SHOAL_OK : documents_put(g, NULL, r, &to_empty, op_id, &traces));
    *deleted += count + to_empty.len;
    return SHOAL_OK;
}

enum shoal_err mirror_delete_rest(struct gateway *g, struct strict_request r, struct slice set,
                                  const struct mirror_kept *kept, const uint8_t op_id[OP_ID_LEN],
                                  uint64_t *deleted)
{
    SCOPED(arena_release) struct arena scratch = arena_make(r.ctx->arena->max);
    struct query_context ctx = *r.ctx;
    struct documents_query q = { .limit = DOCUMENTS_LIST_DEFAULT };
    TRY(filter_build(WHERE_ALL(WHERE_IS(DOCUMENT_SET_MEMBER, set)), ctx.arena, &q.filter));
    qsort(kept->ids, kept->len, sizeof(*kept->ids), order_slice);
    ctx.arena = &scratch; /* Heads are large, so each page has memory of its own. */
    ctx.latest = true;
    r.ctx = &ctx;
    for (bool has_next = true; has_next; arena_reset(&scratch)) {
        struct documents_page page;
        TRY(documents_list(r, &q, &page));
        TRY(remove_rest(g, r, &page, kept, op_id, deleted));
        has_next = q.has_offset = page.has_next;
        q.offset = page.next;
    }
    return SHOAL_OK;
}
