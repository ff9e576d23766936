#include "rag/ingest/documents_moved.h"

#include "base/scope.h"
#include "rag/ingest/documents_head.h"

static enum shoal_err inherit(struct strict_request r, struct document_in *d)
{
    struct query_context ctx = *r.ctx;
    struct documents_head former;
    struct document_metadata given;
    ctx.latest = true;
    TRY(documents_head_fetch(r.collection, &ctx, &d->moved_from, 1, &former, r.why));
    if (!former.is_there) {
        return SHOAL_OK;
    }
    d->readers = d->readers.len > 0 ? d->readers : former.readers;
    TRY(documents_metadata_next(&(struct document_in){ .keeps_metadata = true }, &former.metadata,
                                ctx.arena, &given));
    return documents_merge(given.all, d->metadata, ctx.arena, &d->metadata);
}

static bool is_moved(const struct document_in *d)
{
    return d->moved_from.len > 0 && d->problem == NULL;
}

enum shoal_err documents_inherit(struct strict_request r, struct documents_request *request)
{
    size_t first = 0;
    while (first < request->len && !is_moved(&request->list[first])) {
        first++;
    }
    if (first == request->len) {
        return SHOAL_OK;
    }
    struct document_in *list = arena_array(r.ctx->arena, request->len, sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < request->len; i++) {
        list[i] = request->list[i];
        TRY(is_moved(&list[i]) ? inherit(r, &list[i]) : SHOAL_OK);
    }
    request->list = list;
    return SHOAL_OK;
}
