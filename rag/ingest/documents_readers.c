#include "rag/ingest/documents_readers.h"

#include "rag/ingest/documents_write.h"

#define UNITS_MAX 32 /* in one op */

struct readers_change {
    struct slice patch; /* of payloads */
    struct slice keys[UNITS_MAX];
    uint32_t parts[UNITS_MAX]; /* that each head knows of; 0: it is not there */
    size_t len;
};

static enum shoal_err change_units(struct documents_writer *w, void *arg, struct errbuf *why)
{
    struct readers_change *change = arg;
    struct documents_head heads[UNITS_MAX];
    size_t found = 0;
    const enum shoal_err rc = documents_read_heads(w, change->keys, change->len, heads, why);
    for (size_t i = 0; rc == SHOAL_OK && i < change->len; i++) {
        change->parts[i] = heads[i].is_there ? heads[i].parts : 0;
        if (heads[i].is_there) {
            heads[found++] = heads[i];
        }
    }
    return found > 0 ? documents_set_in_units(w, heads, found, change->patch, why) : rc;
}

static enum shoal_err change_documents(struct documents_writer *w, struct readers_change *change,
                                       uint64_t *changed, struct errbuf *why)
{
    enum shoal_err rc = documents_retry(w, change_units, change, why);
    for (size_t i = 0; rc == SHOAL_OK && i < change->len; i++) {
        *changed += change->parts[i] > 0;
        for (uint32_t part = 1; rc == SHOAL_OK && part < change->parts[i]; part++) {
            struct readers_change one = { .patch = change->patch, .len = 1 };
            one.keys[0] = documents_key(change->keys[i], part, w->batch->ctx->arena);
            rc = one.keys[0].data == NULL ? SHOAL_ENOMEM
                                          : documents_retry(w, change_units, &one, why);
        }
    }
    return rc;
}

enum shoal_err documents_set_readers(struct gateway *g, struct strict_request r,
                                     const struct documents_request *request,
                                     const uint8_t op_id[OP_ID_LEN], uint64_t *changed)
{
    struct documents_batch b = { .gateway = g, .request = r, .ctx = r.ctx };
    struct readers_change change = { .len = 0 };
    struct documents_writer w;
    *changed = 0;
    if (r.collection->wants_key || r.collection->groups_len > 1) {
        return err_set(r.why, SHOAL_EINVAL, "shard_key: readers are set under one key at a time");
    }
    const struct slice readers = slice_is(request->readers, DOCUMENT_EVERYBODY) ? SLICE_LIT("null")
                                                                                : request->readers;
    if (documents_prepare_delete(request, r.ctx->arena, &b.in) != SHOAL_OK ||
        documents_blank(readers, r.ctx->arena, &change.patch) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const struct op cost = { .kind = OP_SET_PAYLOAD, .points_len = (uint32_t)b.in.len };
    enum shoal_err rc = strict_hold_updates(r, &cost, 1);
    documents_writer_init(&w, &b, r.collection, op_id);
    for (size_t i = 0; rc == SHOAL_OK && i < b.in.len; i++) {
        change.keys[change.len++] = b.in.list[i].id;
        if (change.len == UNITS_MAX || i + 1 == b.in.len) {
            rc = change_documents(&w, &change, changed, r.why);
            change.len = 0;
        }
    }
    documents_writer_release(&w);
    return rc;
}
