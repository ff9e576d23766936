#include "rag/ingest/documents_parts.h"

#include "base/hash.h"
#include "query/own.h"
#include "rag/ingest/documents_cut.h"
#include "rag/ingest/documents_payload.h"
#include "rag/ingest/documents_tables.h"

#include <inttypes.h>
#include <stdio.h>

/* --- looking ---------------------------------------------------------------------------------- */

/* Hashes all that is stored of a part, except its vectors. One that may lack them has another hash,
 * so that a request which promises vectors does not skip it. */
static void hash_part(const struct documents_batch *b, struct document_in *d)
{
    struct hash64_stream h;
    const struct slice texts[] = { d->text, d->type, d->title, d->metadata, d->source };
    const uint64_t begin[] = { d->first_chunk, d->first_begin, d->line, DOCUMENT_VERSION };
    hash64_init(&h);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        hash64_update(&h, &texts[i].len, sizeof(texts[i].len));
        hash64_update(&h, texts[i].data, texts[i].len);
    }
    hash64_update(&h, begin, sizeof(begin));
    hash64_update(&h, &d->chunking.words_max, d->chunking.words_max > 0 ? sizeof(uint32_t) : 0);
    hash64_update(&h, "deferred", b->ticket.len > 0 ? strlen("deferred") : 0);
    snprintf(d->part_hash, sizeof(d->part_hash), "%016" PRIx64, hash64_value(&h));
}

/* The heads that a part depends on. For part 0 both are the same. */
struct part_heads {
    struct documents_head document, own;
    struct slice readers; /* that the part gets, as it does these */
    struct document_metadata metadata;
};

static enum shoal_err check_order(const struct document_in *d,
                                  const struct documents_head *document, struct errbuf *why)
{
    if (documents_is_displaced(d, document)) {
        return err_set(why, SHOAL_ECONFLICT,
                       "documents[%zu]: another version of the document was begun after this one",
                       d->place);
    }
    if (document->is_there &&
        !slice_equal(documents_next_readers(d, document), document->readers)) {
        return err_set(why, SHOAL_ECONFLICT, "documents[%zu]: part 0 has other readers", d->place);
    }
    return document->part_hash.len > 0
               ? SHOAL_OK
               : err_set(why, SHOAL_ECONFLICT,
                         "documents[%zu]: part 0 is not stored; send the parts in their order, "
                         "from 0",
                         d->place);
}

/* Takes what a part has from the one before it, into the request's arena. */
static enum shoal_err follow(struct document_in *d, const struct documents_head *before,
                             struct arena *arena, struct errbuf *why)
{
    if (before->part_hash.len == 0) {
        return err_set(why, SHOAL_ECONFLICT,
                       "documents[%zu]: part %" PRIu32 " is not stored; send the parts in their "
                       "order, from 0",
                       d->place, d->part - 1);
    }
    d->first_chunk = before->next_chunk;
    d->first_begin = before->next_begin;
    d->title = d->title.len == 0 ? before->title : d->title;
    return documents_merge(before->metadata.all, d->metadata, arena, &d->metadata);
}

static bool has_part(const struct part_heads *heads, const struct document_in *d)
{
    return slice_is(heads->own.part_hash, d->part_hash) &&
           slice_equal(heads->own.readers, heads->readers) &&
           slice_equal(heads->own.metadata.all, heads->metadata.all);
}

/* Finds where the part begins, and whether it is stored as it is. */
static enum shoal_err look_at_part(const struct documents_batch *b, const struct collection *c,
                                   struct document_in *d, struct part_heads *out,
                                   struct errbuf *why)
{
    struct query_context ctx = *b->ctx;
    struct documents_head heads[3];
    const size_t len = d->part < 2 ? d->part + 1 : 3;
    const size_t before = len - 2; /* part 0 is the document's head */
    struct slice keys[3] = { d->id,
                             documents_key(d->id, d->part < 2 ? 0 : d->part - 1, ctx.arena) };
    if (keys[1].data == NULL) {
        return SHOAL_ENOMEM;
    }
    keys[len - 1] = d->key;
    ctx.latest = true;
    TRY(documents_head_fetch_to_write(b->gateway, c, &ctx, keys, len, heads, why));
    if (d->part > 0) {
        TRY(follow(d, &heads[before], ctx.arena, why));
        TRY(check_order(d, &heads[0], why));
    }
    hash_part(b, d);
    *out = (struct part_heads){ .document = heads[0],
                                .own = heads[len - 1],
                                .readers = documents_next_readers(d, &heads[0]) };
    const enum shoal_err rc = documents_metadata_next(d, &heads[0].metadata, ctx.arena,
                                                      &out->metadata);
    d->is_stored = d->chunks_len > 0 && has_part(out, d);
    return rc;
}

enum shoal_err documents_find_stored(struct documents_batch *b, struct errbuf *why)
{
    struct part_heads heads;
    for (size_t i = 0; i < b->in.len; i++) {
        struct document_in *d = &b->in.list[i];
        if (d->is_part) {
            TRY(look_at_part(b, b->collection, d, &heads, why));
        }
        d->lacks_vectors = d->is_stored;
    }
    return SHOAL_OK;
}

/* --- storing ---------------------------------------------------------------------------------- */

struct part_write {
    struct document_in *d;
    bool is_done; /* its own head is finished */
};

static enum shoal_err look_again(struct documents_writer *w, struct document_in *d,
                                 struct part_heads *out, struct errbuf *why)
{
    const enum shoal_err rc = look_at_part(w->batch, w->collection, d, out, why);
    return rc != SHOAL_OK || d->is_stored || !d->lacks_vectors
               ? rc
               : err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_EUNAVAILABLE,
                               "documents[%zu]: another request has changed the document; repeat "
                               "this one",
                               d->place);
}

/* Gives the part's head a new version, or makes it. Whoever deletes the document from now on finds
 * it, and whoever has planned to delete it must look again. */
static enum shoal_err claim_part(struct documents_writer *w, struct document_in *d,
                                 struct part_heads *heads, struct errbuf *why)
{
    const struct documents_head *own = &heads->own;
    if (d->is_stored) {
        TRY(documents_set_members(w, own, SLICE_LIT("{}"), why));
    } else if (!own->is_there) {
        TRY(documents_reserve(w, d->points[0],
                              collection_readers_of(w->collection, d->id, heads->readers), why));
    } else {
        return SHOAL_OK; /* it is written anew, under a guard */
    }
    const enum shoal_err rc = documents_read_heads(w, &d->key, 1, &heads->own, why);
    const bool is_kept = own->is_there && has_part(heads, d) == d->is_stored;
    return rc == SHOAL_OK && !is_kept ? SHOAL_EEXISTS : rc;
}

/* The document is not whole from now on, and its head knows that the part may be there. */
static enum shoal_err announce_part(struct documents_writer *w, const struct document_in *d,
                                    const struct documents_head *document, struct errbuf *why)
{
    static const char *const outdated[] = { "hash", "pages", "file" };
    struct slice json;
    struct buf text;
    struct json_writer members;
    if (document->has_file) {
        TRY(documents_attach(w, document, SLICE_LIT(""), why));
    }
    buf_init(&text, DOCUMENTS_PAYLOAD_MAX);
    json_writer_init(&members, &text);
    json_begin_object(&members);
    for (size_t i = 0; i < sizeof(outdated) / sizeof(outdated[0]); i++) {
        json_key(&members, outdated[i]);
        json_put_null(&members);
    }
    if (d->part == 0) {
        documents_put_uploads(&members, d, document);
    } else if (d->part >= document->parts && d->chunks_len > 0) {
        json_member_u64(&members, "parts", d->part + 1);
    }
    if (d->part > 0 && d->chunks_len > 0) {
        documents_mark_tables(&members, d, document->payload);
    }
    json_end_object(&members);
    TRY(buf_keep(&text, &w->scratch, &json));
    return documents_set_members(w, document, json, why);
}

/* Nothing names a blank head whose part could not be announced. */
static enum shoal_err give_up_part(struct documents_writer *w, const struct documents_head *own,
                                   struct errbuf *why)
{
    struct document_unit unit;
    if (!own->is_there || own->points_len > 0) {
        return SHOAL_EEXISTS;
    }
    enum shoal_err rc = documents_plan(w, NULL, own, &unit);
    rc = rc == SHOAL_OK ? documents_finish(w, &unit, 1, why) : rc;
    return rc == SHOAL_OK ? SHOAL_EEXISTS : rc;
}

static enum shoal_err begin_part(struct documents_writer *w, void *arg, struct errbuf *why)
{
    struct part_write *p = arg;
    struct document_in *d = p->d;
    struct part_heads heads;
    struct document_unit unit;
    TRY(look_again(w, d, &heads, why));
    if (d->part > 0 && d->chunks_len > 0) {
        TRY(claim_part(w, d, &heads, why));
    }
    const enum shoal_err rc = d->part > 0 || d->is_stored
                                  ? announce_part(w, d, &heads.document, why)
                                  : SHOAL_OK;
    if (rc == SHOAL_EEXISTS && d->part > 0) {
        return give_up_part(w, &heads.own, why);
    }
    p->is_done = true;
    if (rc != SHOAL_OK || d->is_stored || d->chunks_len == 0) {
        return rc;
    }
    TRY(documents_plan(w, d, &heads.own, &unit));
    unit.readers = heads.readers;
    unit.metadata = heads.metadata;
    return documents_begin(w, &unit, 1, &p->is_done, why);
}

static enum shoal_err finish_part(struct documents_writer *w, void *arg, struct errbuf *why)
{
    const struct document_in *d = arg;
    struct documents_head head;
    struct document_unit unit;
    TRY(documents_read_heads(w, &d->key, 1, &head, why));
    if (!documents_is_unfinished(w, &head)) {
        return SHOAL_OK;
    }
    if (d->is_last) {
        TRY(documents_delete_parts(w, d->id, &head, 1, head.parts, why));
    }
    TRY(documents_plan(w, d, &head, &unit));
    return documents_finish(w, &unit, 1, why);
}

/* Deletes the old part of the same number if the new one has no text, and with the last part all
 * later ones. Then the document is whole. */
static enum shoal_err close_part(struct documents_writer *w, void *arg, struct errbuf *why)
{
    const struct document_in *d = arg;
    const uint32_t parts = d->part + (d->chunks_len > 0);
    struct documents_head head;
    struct slice json;
    struct buf text;
    struct json_writer members;
    TRY(documents_read_heads(w, &d->id, 1, &head, why));
    TRY(check_order(d, &head, why));
    TRY(documents_delete_parts(w, d->id, &head, parts, d->is_last ? head.parts : parts + 1, why));
    if (!d->is_last) {
        return SHOAL_OK;
    }
    buf_init(&text, DOCUMENTS_PAYLOAD_MAX);
    json_writer_init(&members, &text);
    json_begin_object(&members);
    documents_put_whole(&members, w->batch, d);
    json_member_u64(&members, "chunks", d->first_chunk + d->chunks_len);
    json_member_u64(&members, "parts", parts);
    json_end_object(&members);
    TRY(buf_keep(&text, &w->scratch, &json));
    return documents_set_members(w, &head, json, why);
}

enum shoal_err documents_store_part(struct documents_writer *w, struct document_in *d,
                                    struct errbuf *why)
{
    struct part_write p = { .d = d };
    enum shoal_err rc = documents_retry(w, begin_part, &p, why);
    if (rc == SHOAL_OK && !p.is_done) {
        rc = documents_retry(w, finish_part, d, why);
    }
    /* A head that was written for the only part says by itself that the document is whole. */
    const bool closes = (d->is_last && (d->part > 0 || d->is_stored)) || d->chunks_len == 0;
    return rc == SHOAL_OK && closes ? documents_retry(w, close_part, d, why) : rc;
}
