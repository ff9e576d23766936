#include "rag/ingest/documents_original.h"

#include "rag/ingest/documents.h"
#include "rag/ingest/documents_cut.h"
#include "rag/ingest/documents_write.h"
#include "server/gateway/gateway_config.h"
#include "sync/store.h"

#include <stdio.h>
#include <strings.h>

#define PDF_MARK "%PDF-"
#define PDF_MARK_WITHIN_BYTES 1024
#define MEMBER_BYTES_MAX 96

/* Other bytes may stand before the mark, but they do so in an archive too. So the name decides. */
bool documents_is_pdf(struct slice id, struct slice file)
{
    const size_t len = file.len < PDF_MARK_WITHIN_BYTES ? file.len : PDF_MARK_WITHIN_BYTES;
    const char *mark = len == 0 ? NULL : memmem(file.data, len, PDF_MARK, strlen(PDF_MARK));
    const bool is_named_so = id.len >= 4 && strncasecmp(id.data + id.len - 4, ".pdf", 4) == 0;
    return mark != NULL && (mark == file.data || is_named_so);
}

/* --- writing ---------------------------------------------------------------------------------- */

static bool is_wanted(const struct documents_batch *b, const struct document_in *d)
{
    return d->file.len > 0 && !b->collection->drops_originals &&
           (d->chunks_len > 0 || d->part > 0 || d->is_original_only);
}

static enum shoal_err attach_file(struct documents_writer *w, void *arg, struct errbuf *why)
{
    struct document_in *d = arg;
    struct documents_head head;
    TRY(documents_read_heads(w, &d->id, 1, &head, why));
    if (!slice_equal(head.hash, d->hash)) {
        return SHOAL_OK; /* Another request has replaced or deleted the document. */
    }
    if (d->file.len == 0) { /* It is only held for its converter. */
        return head.has_file ? SHOAL_OK : documents_attach(w, &head, d->data, why);
    }
    char *member = arena_alloc(w->batch->ctx->arena, MEMBER_BYTES_MAX);
    TRY_ALLOC(member);
    (void)snprintf(member, MEMBER_BYTES_MAX, "{\"size\":%zu,\"type\":\"application/%s\"}",
                   d->file.len, documents_is_pdf(d->id, d->file) ? "pdf" : "octet-stream");
    char change[MEMBER_BYTES_MAX + sizeof("{\"file\":}")];
    (void)snprintf(change, sizeof(change), "{\"file\":%s}", member);
    if (!d->is_unchanged || !head.has_file) {
        TRY(documents_attach(w, &head, d->file, why));
        TRY(documents_set_members(w, &head, slice_from_str(change), why));
    }
    d->kept_file = slice_from_str(member);
    return SHOAL_OK;
}

enum shoal_err documents_keep_original(const struct documents_batch *b, const struct collection *c,
                                       struct document_in *d, struct errbuf *why)
{
    struct documents_writer w;
    if (d->pending_conversion.len == 0 &&
        (!is_wanted(b, d) || d->file.len > STORE_ORIGINAL_BYTES_MAX)) {
        return SHOAL_OK;
    }
    documents_writer_init(&w, b, c, b->op_id);
    const enum shoal_err rc = documents_retry(&w, attach_file, d, why);
    documents_writer_release(&w);
    return rc;
}

enum shoal_err documents_warn_of_original(const struct documents_batch *b,
                                          const struct document_in *d, struct slice *warnings)
{
    *warnings = d->warnings;
    return is_wanted(b, d) && d->file.len > STORE_ORIGINAL_BYTES_MAX
               ? documents_add_warning(warnings, SLICE_LIT(STORE_ORIGINAL_TOO_LARGE), b->ctx->arena)
               : SHOAL_OK;
}

/* --- reading ---------------------------------------------------------------------------------- */

enum shoal_err documents_get_original(struct strict_request r, struct slice id, struct slice *out)
{
    const struct shard_fetch what = { .attachment = true };
    const int id_len = (int)(id.len < DOCUMENT_ID_MAX ? id.len : DOCUMENT_ID_MAX);
    struct documents_head head;
    struct query_records found = { .len = 0 };
    TRY(strict_hold_read(r, &(struct strict_read){ .by_id = true, .cost = 1 }));
    TRY(documents_head_fetch(r.collection, r.ctx, &id, 1, &head, r.why));
    if (head.has_file) {
        TRY(query_fetch(r.collection, r.ctx, &head.id, 1, &what, &found, r.why));
    }
    if (!head.is_there) {
        return err_set(r.why, SHOAL_ENOTFOUND, "no document `%.*s` is stored", id_len, id.data);
    }
    if (found.len == 0 || found.records[0].payload.len == 0) {
        return err_set(r.why, SHOAL_ENOTFOUND,
                       "the original is not kept: upload the file, or store it with `shoal ingest "
                       "--keep-originals`; it may have %u MiB, and the collection's "
                       "keep_originals must not be false",
                       STORE_ORIGINAL_BYTES_MAX >> 20);
    }
    *out = found.records[0].payload;
    return SHOAL_OK;
}
