#include "rag/ingest/documents_change.h"

#include "base/json/json_literal.h"
#include "base/scope.h"
#include "rag/ingest/documents_write.h"

#define UNITS_MAX 32 /* in one op */

struct units_change {
    const struct documents_request *request;
    struct slice document; /* of which the key is a further part; empty: the keys are documents */
    struct slice keys[UNITS_MAX];
    uint32_t parts[UNITS_MAX]; /* that each head knows of; 0: it is not there */
    size_t len;
};

static struct slice or_null(struct slice json)
{
    return json.len == 0 || slice_is(json, DOCUMENT_EVERYBODY) ? SLICE_LIT("null") : json;
}

/* Makes the members to set in a unit's payloads; they are empty if it needs none. A part copies the
 * metadata of its document's head, so that the last of two changes wins in all parts. */
static enum shoal_err make_patch(struct documents_writer *w, const struct units_change *change,
                                 const struct documents_head *head, struct slice *out,
                                 struct errbuf *why)
{
    struct documents_head next = *head;
    const struct document_metadata *m = &next.metadata;
    if (change->request->metadata.len == 0) {
        return documents_blank(or_null(change->request->readers), &w->scratch, out);
    }
    if (change->document.len > 0) {
        TRY(documents_read_heads(w, &change->document, 1, &next, why));
    } else {
        const enum shoal_err rc = documents_metadata_change(change->request, &w->scratch,
                                                            &next.metadata);
        TRY(rc == SHOAL_ETOOBIG
                ? err_set(why, rc, "metadata: `%.*s` would have over %u bytes",
                          (int)head->document.len, head->document.data, DOCUMENT_METADATA_MAX)
                : rc);
    }
    *out = SLICE_LIT("");
    return change->document.len == 0 && slice_equal(m->all, head->metadata.all) &&
                   slice_equal(m->given_fields, head->metadata.given_fields)
               ? SHOAL_OK
               : JSON_BUILD_IN(&w->scratch, out, KV_RAW("metadata", or_null(m->all)),
                               KV_RAW(DOCUMENT_GIVEN_FIELDS, or_null(m->given_fields)));
}

/* Neighbours that get the same members share an op. */
static enum shoal_err change_units(struct documents_writer *w, void *arg, struct errbuf *why)
{
    struct units_change *change = arg;
    struct documents_head heads[UNITS_MAX];
    struct slice patches[UNITS_MAX];
    size_t found = 0;
    TRY(documents_read_heads(w, change->keys, change->len, heads, why));
    for (size_t i = 0; i < change->len; i++) {
        change->parts[i] = heads[i].is_there ? heads[i].parts : 0;
        if (heads[i].is_there) {
            TRY(make_patch(w, change, &heads[i], &patches[found], why));
            heads[found] = heads[i];
            found += patches[found].len > 0;
        }
    }
    for (size_t first = 0, end = 1; first < found; first = end++) {
        while (end < found && slice_equal(patches[end], patches[first])) {
            end++;
        }
        TRY(documents_set_in_units(w, heads + first, end - first, patches[first], why));
    }
    return SHOAL_OK;
}

static enum shoal_err change_documents(struct documents_writer *w, struct units_change *change,
                                       uint64_t *changed, struct errbuf *why)
{
    enum shoal_err rc = documents_retry(w, change_units, change, why);
    for (size_t i = 0; rc == SHOAL_OK && i < change->len; i++) {
        *changed += change->parts[i] > 0;
        for (uint32_t part = 1; rc == SHOAL_OK && part < change->parts[i]; part++) {
            struct units_change one = { change->request, change->keys[i], .len = 1 };
            one.keys[0] = documents_key(change->keys[i], part, w->batch->ctx->arena);
            rc = one.keys[0].data == NULL ? SHOAL_ENOMEM
                                          : documents_retry(w, change_units, &one, why);
        }
    }
    return rc;
}

enum shoal_err documents_change(struct gateway *g, struct strict_request r,
                                const struct documents_request *request,
                                const uint8_t op_id[OP_ID_LEN], uint64_t *changed)
{
    struct documents_batch b = { .gateway = g, .request = r, .ctx = r.ctx };
    struct units_change change = { .request = request };
    struct documents_writer w;
    *changed = 0;
    if (r.collection->wants_key || r.collection->groups_len > 1) {
        return err_set(r.why, SHOAL_EINVAL, "shard_key: %s are set under one key at a time",
                       request->metadata.len > 0 ? "metadata" : "readers");
    }
    if (documents_prepare_delete(request, r.ctx->arena, &b.in) != SHOAL_OK) {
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
