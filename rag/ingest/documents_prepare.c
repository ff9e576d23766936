#include "rag/ingest/documents_prepare.h"

#include "base/hash_map.h"
#include "extract/reader.h"
#include "query/own.h"
#include "rag/ingest/documents_cut.h"
#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_text.h"
#include "shard/state/op.h"

#include <inttypes.h>
#include <stdio.h>

#define GIVEN_TITLE_MAX 4096 /* bytes; each chunk stores and embeds it */
#define HASH_LEN 16

/* --- one document ----------------------------------------------------------------------------- */

enum shoal_err document_check_lengths(const struct document_in *d, struct errbuf *why)
{
    const enum shoal_err rc = SHOAL_EVALIDATION;
    if (d->id.len < 1 || d->id.len > DOCUMENT_ID_MAX) {
        return err_at(why, err_set(why, rc, "must have 1 to %d bytes", DOCUMENT_ID_MAX), "id");
    }
    if (d->title.len > GIVEN_TITLE_MAX) {
        return err_at(why, err_set(why, rc, "must have at most %d bytes", GIVEN_TITLE_MAX),
                      "title");
    }
    if (d->source.len > DOCUMENT_SOURCE_MAX) {
        return err_at(why, err_set(why, rc, "must have at most %d bytes", DOCUMENT_SOURCE_MAX),
                      "source");
    }
    if (d->hash.len > DOCUMENT_HASH_MAX) {
        return err_at(why, err_set(why, rc, "must have at most %d bytes", DOCUMENT_HASH_MAX),
                      "hash");
    }
    if (d->set.len > DOCUMENT_SET_MAX) {
        return err_at(why, err_set(why, rc, "must have at most %d bytes", DOCUMENT_SET_MAX), "set");
    }
    if (d->reader.len > READER_BYTES_MAX) {
        return err_at(why, err_set(why, rc, "must have at most %d bytes", READER_BYTES_MAX),
                      "reader");
    }
    return SHOAL_OK;
}

static enum shoal_err hash_text(struct document_in *d, struct arena *arena)
{
    char *hash = arena_alloc(arena, HASH_LEN + 1);
    if (hash == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct slice bytes = d->data.data != NULL ? d->data : d->text;
    snprintf(hash, HASH_LEN + 1, "%016" PRIx64, hash64(bytes.data, bytes.len));
    d->hash = d->has_hash ? d->hash : slice_make(hash, HASH_LEN);
    d->file_hash = d->data.data != NULL ? slice_make(hash, HASH_LEN) : d->file_hash;
    return SHOAL_OK;
}

/* Checks what the caller gave, and fills in what it left out. */
static enum shoal_err complete(struct document_in *d, struct arena *arena, struct errbuf *why)
{
    if (d->problem != NULL) {
        *why = *d->problem;
        return why->code;
    }
    const bool has_content = d->text.data != NULL || d->data.data != NULL;
    if (d->reuses_ocr && (has_content || d->is_part || d->hash.len == 0)) {
        return err_set(why, SHOAL_EINVAL, "reuse_ocr: it needs a hash, and no text, data or part");
    }
    d->is_original_only = !has_content && !d->reuses_ocr;
    if (d->is_original_only && (d->file.len == 0 || d->hash.len == 0 || d->is_part)) {
        return err_set(why, SHOAL_EINVAL, "text: missing, and so is \"data\"");
    }
    if (d->data.data != NULL && (d->text.data != NULL || d->is_part)) {
        return err_set(why, SHOAL_EINVAL, "data: it is the whole document, without text or part");
    }
    if (d->original.len > 0 && d->is_part) {
        return err_set(why, SHOAL_EINVAL, "original: a document in parts cannot have one");
    }
    if (d->file.len > 0 && (d->data.data != NULL || (d->is_part && !d->is_last))) {
        return err_set(why, SHOAL_EINVAL, "file: it comes with a text, or with the last part");
    }
    d->file = d->data.data != NULL && !d->drops_original ? d->data : d->file;
    TRY(document_check_lengths(d, why));
    if (d->is_part && d->is_last && d->hash.len == 0) {
        return err_set(why, SHOAL_EINVAL, "hash: the last part must have that of the whole file");
    }
    if (d->is_update) {
        d->metadata_change = d->metadata;
        d->metadata = SLICE_LIT("");
    }
    d->keeps_metadata = d->metadata.len == 0 && (d->reader.len > 0 || d->line > 0 ||
                                                 d->reuses_ocr || d->is_update || d->is_retry);
    d->drops_file_metadata = d->drops_file_metadata || d->part > 0;
    d->is_last = d->is_last || !d->is_part;
    d->size = d->size > 0 ? d->size : d->text.len + d->data.len;
    d->key = documents_key(d->id, d->part, arena);
    TRY_ALLOC(d->key.data);
    d->has_hash = d->hash.len > 0;
    d->file_hash = d->hash;
    return d->has_hash && d->data.data == NULL ? SHOAL_OK : hash_text(d, arena);
}

/* --- the batch -------------------------------------------------------------------------------- */

/* `ids` has the positions of the accepted documents. Returns NULL if none has this id. */
static const struct document_in *find_accepted(const struct hash_map *ids,
                                               const struct documents_in *in, struct slice id)
{
    for (struct hash_cursor c = hash_map_find(ids, hash_slice(id)); hash_map_next(&c);) {
        if (slice_equal(in->list[c.position].id, id)) {
            return &in->list[c.position];
        }
    }
    return NULL;
}

static enum shoal_err begin_batch(size_t len, struct arena *arena, struct hash_map *ids,
                                  struct documents_in *out)
{
    *out = (struct documents_in){ .list = arena_array(arena, len, sizeof(*out->list)),
                                  .refused = arena_array(arena, len, sizeof(*out->refused)) };
    return out->list == NULL || out->refused == NULL ? SHOAL_ENOMEM
                                                     : hash_map_init(ids, arena, len);
}

static enum shoal_err cut_next(const struct documents_cutter *cutter, struct hash_map *ids,
                               struct documents_in *out, struct errbuf *why)
{
    struct document_in *d = &out->list[out->len];
    const struct document_in *twin = find_accepted(ids, out, d->id);
    if (twin != NULL) {
        return err_set(why, SHOAL_EINVAL, "has the id of documents[%zu]", twin->place);
    }
    TRY(documents_cut(cutter, d, why));
    TRY(documents_keep_text(d, cutter->ctx->arena));
    if (out->chunks_len + d->chunks_len > OP_POINTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "over %d chunks in one request", OP_POINTS_MAX);
    }
    hash_map_add(ids, hash_slice(d->id), out->len);
    out->chunks_len += d->chunks_len;
    out->len++;
    return SHOAL_OK;
}

static enum shoal_err keep_refusal(size_t place, enum shoal_err code, const struct errbuf *why,
                                   struct arena *arena, struct documents_in *out)
{
    const char *text = err_why(why, code);
    struct document_refused *r = &out->refused[out->refused_len++];
    *r = (struct document_refused){ .place = place, .id = out->list[out->len].id, .code = code };
    r->cause = why->detail.cause;
    r->why = arena_strndup(arena, text, strlen(text));
    return r->why == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err documents_prepare(const struct documents_request *request,
                                 struct parser_pool *parsers, const struct collection *c,
                                 const struct collection *const *sources,
                                 const struct query_context *ctx, struct documents_in *out,
                                 struct errbuf *why)
{
    struct hash_map ids;
    struct documents_cutter cutter = { .gateway = request->gateway,
                                       .parsers = parsers,
                                       .collection = c,
                                       .ctx = ctx,
                                       .sources = sources,
                                       .converters = request->converters };
    struct errbuf *problems = arena_array(ctx->arena, request->len, sizeof(*problems));
    if (begin_batch(request->len, ctx->arena, &ids, out) != SHOAL_OK || problems == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t place = 0; place < request->len; place++) {
        out->list[place] = request->list[place];
        out->list[place].place = place;
        if (out->list[place].chunking.words_max == 0) {
            out->list[place].chunking.words_max = c->chunk_words;
        }
        problems[place].code = complete(&out->list[place], ctx->arena, &problems[place]);
        if (problems[place].code == SHOAL_OK && collection_closes_id(c, out->list[place].id)) {
            (void)err_set(&problems[place], SHOAL_EDENIED,
                          "id: the rules of a source keep the caller from this path");
        }
    }
    enum shoal_err rc = documents_cut_begin(&cutter, out->list, request->len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t place = 0; place < request->len; place++) {
        struct errbuf *own = &problems[place];
        out->list[out->len] = out->list[place];
        rc = own->code != SHOAL_OK ? own->code : cut_next(&cutter, &ids, out, own);
        if (rc != SHOAL_OK && rc != SHOAL_ENOMEM && request->skip_errors) {
            rc = keep_refusal(place, rc, own, ctx->arena, out);
        }
        if (rc != SHOAL_OK) {
            (void)err_at(own, rc, "documents[%zu]", place);
            return err_pass(why, own);
        }
    }
    return SHOAL_OK;
}

void documents_move_refused(struct documents_in *in)
{
    size_t kept = 0;
    for (size_t i = 0; i < in->len; i++) {
        const struct document_in *d = &in->list[i];
        if (d->problem == NULL) {
            in->list[kept++] = *d;
            continue;
        }
        in->refused[in->refused_len++] =
            (struct document_refused){ .place = d->place,
                                       .id = d->id,
                                       .code = d->problem->code,
                                       .cause = d->problem->detail.cause,
                                       .why = d->problem->text };
        in->chunks_len -= d->chunks_len;
    }
    in->len = kept;
}

enum shoal_err documents_prepare_delete(const struct documents_request *request,
                                        struct arena *arena, struct documents_in *out)
{
    struct hash_map ids;
    const enum shoal_err rc = begin_batch(request->len, arena, &ids, out);
    for (size_t place = 0; rc == SHOAL_OK && place < request->len; place++) {
        const struct slice id = request->list[place].id;
        if (find_accepted(&ids, out, id) == NULL) {
            hash_map_add(&ids, hash_slice(id), out->len);
            out->list[out->len++] =
                (struct document_in){ .id = id,
                                      .if_version = request->list[place].if_version,
                                      .has_if_version = request->list[place].has_if_version,
                                      .place = place,
                                      .is_last = true };
        }
    }
    return rc;
}
