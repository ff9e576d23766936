#include "rag/ingest/documents_facts.h"

#include "base/hash.h"
#include "query/readers.h"
#include "rag/backlog.h"
#include "rag/ingest/documents_cut.h"
#include "rag/ingest/documents_scan.h"
#include "shard/filter/filter_term.h"

/* --- the next facts --------------------------------------------------------------------------- */

struct document_facts documents_facts_of(const struct documents_head *head)
{
    return (struct document_facts){ .readers = head->readers,
                                    .metadata = head->metadata,
                                    .source = head->source,
                                    .set = head->set,
                                    .expires_at = head->expires_at };
}

void documents_facts_take(const struct document_in *d, struct document_facts *f)
{
    if (d->readers.len > 0) {
        f->readers = slice_is(d->readers, DOCUMENT_EVERYBODY) ? SLICE_LIT("")
                     : slice_is(d->readers, "[]")             ? SLICE_LIT(READERS_NOBODY)
                                                              : d->readers;
    }
    if (d->expires_at != 0) {
        f->expires_at = d->expires_at == DOCUMENT_NEVER ? 0 : d->expires_at;
    }
    f->source = d->source.len > 0 ? d->source : f->source;
    f->set = d->set.len > 0 ? d->set : f->set;
}

/* A head that does not tell where its fields come from keeps them all in an update. */
static enum shoal_err next_metadata(const struct document_in *d,
                                    const struct document_metadata *stored, struct arena *arena,
                                    struct document_metadata *out)
{
    TRY(documents_metadata_next(d, stored, arena, out));
    if (!d->is_update) {
        return SHOAL_OK;
    }
    if (stored->given_fields.len == 0 && stored->file.len == 0) {
        TRY(documents_merge(out->all, stored->all, arena, &out->all));
    }
    bool is_changed = false;
    return d->metadata_change.len == 0
               ? SHOAL_OK
               : documents_metadata_change(d->metadata_change, false, arena, out, &is_changed);
}

enum shoal_err documents_facts_next(const struct documents_writer *w, const struct document_in *d,
                                    const struct documents_head *head, struct document_facts *out,
                                    struct errbuf *why)
{
    TRY(documents_check_version(d, head, why));
    if (d->is_update && !head->is_there) {
        return err_set(why, SHOAL_ENOTFOUND, "no document `%.*s` is stored", (int)d->id.len,
                       d->id.data);
    }
    if (head->is_there && !d->may_be_empty && d->is_blank_file &&
        !slice_equal(head->hash, d->hash)) {
        return documents_refuse_blank(d, why);
    }
    *out = documents_facts_of(head);
    out->expires_at = d->keeps_metadata ? out->expires_at : 0;
    out->source = d->is_update ? out->source : SLICE_LIT("");
    documents_facts_take(d, out);
    const enum shoal_err rc = next_metadata(d, &head->metadata, w->ctx.arena, &out->metadata);
    TRY(rc == SHOAL_ETOOBIG
            ? err_set(why, rc, "metadata: they would have over %u bytes", DOCUMENT_METADATA_MAX)
            : rc);
    out->chunk_metadata = out->metadata.all;
    return w->is_upgraded ? documents_chunk_metadata(out->metadata.all, &head->id, w->ctx.arena,
                                                     &out->chunk_metadata)
                          : SHOAL_OK;
}

/* --- digests ---------------------------------------------------------------------------------- */

#define MIX(digest, ...)                                 \
    mix((digest), (const struct slice[]){ __VA_ARGS__ }, \
        sizeof((const struct slice[]){ __VA_ARGS__ }) / sizeof(struct slice))
#define BYTES_OF(array) slice_make((array), sizeof(array))

static uint64_t mix(uint64_t digest, const struct slice *texts, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        digest = documents_mix(digest, texts[i]);
    }
    return digest;
}

uint64_t documents_facts_digest(const struct document_facts *f)
{
    return MIX(f->expires_at, f->readers, f->metadata.all, f->source) | 1;
}

static uint64_t mix_chunk(uint64_t digest, const struct text_chunk *c)
{
    const uint64_t numbers[] = { c->begin, c->end, c->page, c->line, c->is_ocr, c->is_tail };
    for (const struct page_box *b = c->spans; b < c->spans + c->spans_len; b++) {
        const uint64_t box[] = { b->page, b->left, b->top, b->right, b->bottom };
        digest = MIX(digest, BYTES_OF(box));
    }
    return MIX(digest, BYTES_OF(numbers), c->heading, c->text, c->gap, c->lines, c->blocks);
}

void documents_hash(struct document_in *d)
{
    const uint64_t begin[] = { d->first_chunk, d->first_begin, d->text_len };
    uint64_t digest = MIX(0, BYTES_OF(begin), d->title,
                          documents_is_scan(d) ? d->file_hash : SLICE_LIT(""));
    if (d->vector.values != NULL) {
        digest = MIX(digest, given_vector_bytes(d->vector));
    }
    for (size_t k = 0; k < d->chunks_len; k++) {
        digest = mix_chunk(digest, &d->chunks[k]);
    }
    documents_print_digest(digest, d->part_hash);
    const uint64_t file[] = { d->size,     d->modified,     d->pages,
                              d->file.len, d->file_follows, d->chunking.words_max };
    documents_print_digest(
        MIX(0, BYTES_OF(file), d->hash, d->type, d->reader, d->warnings, d->original),
        d->reading_hash);
}

/* --- comparisons ------------------------------------------------------------------------------ */

enum shoal_err documents_count_waiting(struct documents_writer *w,
                                       const struct documents_head *first, uint64_t *out,
                                       struct errbuf *why)
{
    const struct collection *all = NULL;
    const struct filter *waiting = NULL;
    *out = 0;
    if (w->has_no_backlog || (first != NULL && !first->was_deferred)) {
        return SHOAL_OK;
    }
    TRY(backlog_filter(&w->scratch, &waiting));
    if (first != NULL) {
        TRY(filter_build(WHERE_ALL(WHERE_HAS_ID(first->points, first->points_len), WHERE(waiting)),
                         &w->scratch, &waiting));
    }
    TRY(documents_unrestricted(w, &all, why));
    return query_count(all, &w->ctx, waiting, out, why);
}

/* The default embedder may change, and then its vectors are of no use. */
enum shoal_err documents_has_part(struct documents_writer *w, struct document_in *d,
                                  const struct documents_head *first, bool *out, struct errbuf *why)
{
    const struct documents_batch *b = w->batch;
    const struct slice embedder = b->collection->embedder[0] != '\0' ? first->embedder
                                                                     : b->embedder;
    *out = first->is_there && slice_is(first->part_hash, d->part_hash) &&
           slice_equal(first->embedder, embedder);
    TRY(*out ? documents_count_waiting(w, first, &d->chunks_waiting, why) : SHOAL_OK);
    *out = *out && (d->chunks_waiting == 0 || b->ticket.len > 0);
    return SHOAL_OK;
}

bool documents_has_record(const struct document_in *d, const struct document_facts *f,
                          const struct documents_head *head)
{
    const struct document_facts stored = documents_facts_of(head);
    return head->hash.len > 0 && slice_is(head->reading_hash, d->reading_hash) &&
           documents_facts_digest(f) == documents_facts_digest(&stored) &&
           slice_equal(f->set, stored.set) &&
           slice_equal(f->metadata.given_fields, stored.metadata.given_fields) &&
           slice_equal(f->metadata.file, stored.metadata.file);
}

void documents_print_request(const struct documents_batch *b, char out[DOCUMENTS_DIGEST_LEN + 1])
{
    documents_print_digest(hash64(b->op_id, OP_ID_LEN), out);
}

bool documents_is_repeat(const struct documents_batch *b, const struct documents_head *head)
{
    char request[DOCUMENTS_DIGEST_LEN + 1];
    documents_print_request(b, request);
    return slice_is(head->request, request);
}
