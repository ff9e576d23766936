#include "rag/ingest/documents_look.h"

#include "base/array.h"
#include "rag/ingest/documents_parts.h"
#include "rag/ingest/documents_payload.h"
#include "server/directory/directory_version.h"
#include "server/gateway/gateway_config.h"

/* What it reads stays for the whole request. */
static void begin_reading(struct documents_writer *w, const struct documents_batch *b)
{
    documents_writer_init(w, b, b->collection, b->op_id);
    w->ctx.arena = b->ctx->arena;
}

static enum shoal_err read_heads(const struct documents_batch *b, const struct document_in *list,
                                 size_t len, struct documents_head **out, struct errbuf *why)
{
    SCOPED(documents_writer_release) struct documents_writer w;
    begin_reading(&w, b);
    struct slice *ids = arena_array(b->ctx->arena, len, sizeof(*ids));
    *out = arena_array(b->ctx->arena, len, sizeof(**out));
    if (ids == NULL || *out == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        ids[i] = list[i].id;
    }
    return documents_read_heads(&w, ids, len, *out, why);
}

enum shoal_err documents_complete_updates(const struct documents_batch *b,
                                          struct documents_request *request, struct errbuf *why)
{
    struct documents_head *heads = NULL;
    bool has_updates = false;
    for (size_t i = 0; i < request->len; i++) {
        has_updates |= request->list[i].is_update;
    }
    if (!has_updates) {
        return SHOAL_OK;
    }
    struct document_in *list = arena_array(b->ctx->arena, request->len, sizeof(*list));
    TRY_ALLOC(list);
    TRY(read_heads(b, request->list, request->len, &heads, why));
    for (size_t i = 0; i < request->len; i++) {
        struct document_in *d = &list[i];
        *d = request->list[i];
        d->keeps_title = d->is_update && d->title.len == 0;
        d->title = d->keeps_title ? heads[i].title : d->title;
        d->type = d->is_update && d->type.len == 0 && d->text.data != NULL ? heads[i].type
                                                                           : d->type;
    }
    request->list = list;
    return SHOAL_OK;
}

enum shoal_err documents_find_heads(struct documents_batch *b, struct errbuf *why)
{
    struct documents_head *heads = NULL;
    TRY(read_heads(b, b->in.list, b->in.len, &heads, why));
    for (size_t i = 0; i < b->in.len; i++) {
        b->in.list[i].former = &heads[i];
    }
    return SHOAL_OK;
}

/* Under each of several shard keys a document has a version of its own, and only one was read. */
static enum shoal_err look_at(struct documents_writer *w, struct document_in *d, struct errbuf *why)
{
    const struct documents_batch *b = w->batch;
    const bool is_alone = b->collection->groups_len == 1;
    struct document_facts facts;
    if (d->expires_at != 0 && d->expires_at != DOCUMENT_NEVER) {
        TRY(directory_require(gateway_parts(b->gateway)->directory, CLUSTER_0_7, "expiry", why));
    }
    if (d->is_original_only) {
        return SHOAL_OK;
    }
    if (is_alone && documents_is_repeat(b, d->former)) {
        d->is_unchanged = true;
        return SHOAL_OK;
    }
    if (documents_is_one_of_parts(d)) {
        return documents_look_at_part(w, d, why);
    }
    TRY(documents_facts_next(w, d, d->former, &facts, why));
    documents_hash(d);
    documents_measure(d, &facts);
    return is_alone && d->former->parts == 1 && documents_has_record(d, &facts, d->former)
               ? documents_has_part(w, d, d->former, &d->is_unchanged, why)
               : SHOAL_OK;
}

/* The backlog is usually done, and then one count answers for all documents that were deferred. */
static enum shoal_err look_at_backlog(struct documents_writer *w, struct errbuf *why)
{
    const struct documents_in *in = &w->batch->in;
    size_t deferred = 0;
    for (const struct document_in *d = in->list; d < in->list + in->len; d++) {
        deferred += d->former->was_deferred;
    }
    if (deferred > 1) {
        uint64_t waiting = 0;
        TRY(documents_count_waiting(w, NULL, &waiting, why));
        w->has_no_backlog = waiting == 0;
    }
    return SHOAL_OK;
}

/* A client may have deleted some of a document's points. It is then stored again. */
static enum shoal_err confirm_unchanged(struct documents_writer *w, struct documents_in *in,
                                        struct errbuf *why)
{
    static const struct shard_fetch nothing;
    struct query_records found = { .len = 0 };
    struct point_id *ids = NULL;
    size_t len = 0;
    size_t cap = 0;
    for (const struct document_in *d = in->list; d < in->list + in->len; d++) {
        if (d->is_unchanged && d->former->points_len > 1) {
            TRY(ARRAY_SPLICE(w->ctx.arena, ids, len, &cap, len, d->former->points,
                             d->former->points_len));
        }
    }
    TRY(len == 0 ? SHOAL_OK : query_fetch(w->collection, &w->ctx, ids, len, &nothing, &found, why));
    size_t next = 0;
    for (struct document_in *d = in->list; d < in->list + in->len; d++) {
        const size_t points_len = d->is_unchanged ? d->former->points_len : 0;
        for (size_t k = 0; points_len > 1 && k < points_len; k++) {
            const bool is_there = next < found.len && point_id_compare(&found.records[next].id,
                                                                       &d->former->points[k]) == 0;
            next += is_there;
            d->is_unchanged = d->is_unchanged && is_there;
        }
        d->is_stored = d->is_stored || d->is_unchanged;
        d->version = d->is_unchanged ? d->former->record_version : 0;
    }
    return SHOAL_OK;
}

enum shoal_err documents_look(struct documents_batch *b, struct errbuf *why)
{
    SCOPED(documents_writer_release) struct documents_writer w;
    begin_reading(&w, b);
    TRY(documents_find_heads(b, why));
    TRY(look_at_backlog(&w, why));
    for (struct document_in *d = b->in.list; d < b->in.list + b->in.len; d++) {
        TRY(documents_refuse(b, d, look_at(&w, d, why), why));
    }
    documents_move_refused(&b->in);
    return confirm_unchanged(&w, &b->in, why);
}
