/* A file is staged part by part while it is read, as `shoal ingest` sends it. So the memory that it
 * needs does not grow with its text, and a request that is repeated skips the parts that are there.
 */
#include "base/hash.h"
#include "rag/ingest/converter.h"
#include "rag/ingest/documents.h"
#include "rag/ingest/documents_cut.h"
#include "rag/parts.h"
#include "rag/retrieve/passages.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

struct file_upload {
    struct gateway *gateway;
    struct strict_request request;
    const struct caller *caller;
    const uint8_t *op_id;
    struct slice id, bytes;
    char hash[17];
    uint32_t part;      /* The next part with text gets this number. */
    bool is_unstorable; /* The collection has refused a part, so the error is not the file's. */
    bool has_missed_converter;
    struct document_outcome *out;
};

static enum shoal_err keep_text(struct slice text, struct arena *arena, struct slice *out)
{
    *out = slice_make(text.len == 0 ? NULL : arena_strndup(arena, text.data, text.len), text.len);
    return text.len > 0 && out->data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err put(struct file_upload *u, const struct document_in *d,
                          struct strict_request r)
{
    struct documents_stored stored;
    const struct documents_request request = { .list = d, .len = 1, .caller = u->caller };
    TRY(documents_put(u->gateway, NULL, r, &request, u->op_id, &stored));
    struct arena *lasting = u->request.ctx->arena;
    u->part += stored.chunks > 0;
    u->out->change = stored.list[0].change;
    u->out->version = stored.list[0].version;
    u->out->chunks += stored.chunks;
    u->out->tail_rows += stored.list[0].tail_rows;
    u->out->truncated += stored.list[0].truncated;
    TRY(keep_text(stored.list[0].warnings, lasting, &u->out->warnings));
    return keep_text(stored.list[0].file, lasting, &u->out->file);
}

static enum shoal_err put_part(struct file_upload *u, const struct extract_part *part,
                               struct strict_request r)
{
    struct document_in d = { .id = u->id,
                             .hash = slice_from_str(u->hash),
                             .type = slice_from_str(part->type),
                             .text = part->text.len > 0 ? part->text : SLICE_LIT(""),
                             .file = part->is_last ? u->bytes : SLICE_LIT(""),
                             .size = u->bytes.len,
                             .is_blank_file = documents_is_blank_file(u->bytes),
                             .line = part->line,
                             .has_missed_converter = u->has_missed_converter,
                             .is_part = part->number > 0 || !part->is_last,
                             .part = u->part,
                             .is_last = part->is_last };
    const enum shoal_err rc = part->is_last ? documents_keep_reading(&d, part, r.ctx->arena)
                                            : SHOAL_OK;
    return rc == SHOAL_OK ? put(u, &d, r) : rc;
}

static enum shoal_err on_part(void *arg, const struct extract_part *part, struct errbuf *why)
{
    struct file_upload *u = arg;
    struct arena scratch;
    struct query_context ctx = *u->request.ctx;
    struct strict_request r = u->request;
    arena_init(&scratch, ctx.arena->max);
    ctx.arena = &scratch;
    r.ctx = &ctx;
    r.why = why;
    const enum shoal_err rc = put_part(u, part, r);
    arena_release(&scratch);
    u->is_unstorable = rc != SHOAL_OK;
    return rc;
}

enum shoal_err documents_refuse_file(enum shoal_err rc, struct errbuf *why)
{
    const bool is_unreadable = rc == SHOAL_EUNSUPPORTED || rc == SHOAL_EDENIED ||
                               rc == SHOAL_EPARSE;
    return is_unreadable
               ? err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EVALIDATION, "%s", err_why(why, rc))
               : rc;
}

static enum shoal_err check_request(struct strict_request r, struct slice id)
{
    uint32_t space = 0;
    TRY(passages_space(r.collection, &space, r.why));
    TRY(collection_check_key(r.collection, r.why));
    return document_check_lengths(&(struct document_in){ .id = id }, r.why);
}

enum shoal_err documents_put_file(struct gateway *g, const struct caller *caller,
                                  struct strict_request r, struct slice id, struct slice bytes,
                                  const uint8_t op_id[OP_ID_LEN], struct document_outcome *out)
{
    struct file_upload u = { .gateway = g,
                             .request = r,
                             .caller = caller,
                             .op_id = op_id,
                             .id = id,
                             .bytes = bytes,
                             .out = out };
    *out = (struct document_outcome){ .id = id };
    TRY(check_request(r, id));
    (void)snprintf(u.hash, sizeof(u.hash), "%016" PRIx64, hash64(bytes.data, bytes.len));
    const struct converters *all = rag_parts(g)->converters;
    const struct converter_job job = { .gateway = g,
                                       .all = all,
                                       .converter = converters_find(all, id, id),
                                       .collection = r.collection,
                                       .ctx = r.ctx,
                                       .bytes = bytes,
                                       .has_missed = &u.has_missed_converter };
    const struct document_in copy = { .id = id,
                                      .hash = slice_from_str(u.hash),
                                      .file = bytes,
                                      .size = bytes.len,
                                      .converter = job.converter,
                                      .reuses_ocr = true };
    enum shoal_err rc = put(&u, &copy, r);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(r.why);
    const char *path = arena_strndup(r.ctx->arena, id.data, id.len);
    TRY_ALLOC(path);
    const char *slash = strrchr(path, '/');
    struct extract_source source = { .name = slash == NULL ? path : slash + 1 };
    TRY(extract_open_bytes(bytes, &source.fd, r.why));
    rc = converter_extract(&job, &source, on_part, &u, r.why);
    (void)close(source.fd);
    return u.is_unstorable ? rc : documents_refuse_file(rc, r.why);
}
