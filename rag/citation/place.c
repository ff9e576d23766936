#include "rag/citation/place.h"

#include "base/array.h"
#include "base/scan.h"
#include "base/scope.h"
#include "rag/retrieve/spans.h"

#define PAGE_CHUNKS 256

static enum shoal_err add_digest(const struct shard_record *record, struct chunk_digests *all)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct passage_payload p;
    TRY(payload_parse(record->payload, &doc));
    TRY(payload_read(json_root(doc), NULL, &p));
    if (p.text.len > 0) {
        all->ids[all->len] = record->id;
        all->runs[all->len + 1] = passage_digest_extend(all->runs[all->len],
                                                        passage_digest_of_chunk(&p));
        all->len++;
    }
    return SHOAL_OK;
}

enum shoal_err citation__read_digests(const struct open_document *d, struct chunk_digests *out,
                                      struct errbuf *why)
{
    SCOPED(arena_release) struct arena scratch = arena_make(d->ctx->arena->max);
    const struct shard_fetch what = { .with_payload = true };
    struct query_context ctx = *d->ctx;
    ctx.arena = &scratch;
    out->len = 0;
    TRY_ALLOC(out->ids = arena_array(d->ctx->arena, d->chunks_len + 1, sizeof(*out->ids)));
    TRY_ALLOC(out->runs = arena_array(d->ctx->arena, d->chunks_len + 1, sizeof(*out->runs)));
    for (size_t at = 0; at < d->chunks_len; at += PAGE_CHUNKS) {
        const size_t len = d->chunks_len - at < PAGE_CHUNKS ? d->chunks_len - at : PAGE_CHUNKS;
        struct query_records found;
        arena_reset(&scratch);
        TRY(query_fetch(d->collection, &ctx, d->chunks + at, len, &what, &found, why));
        TRY(documents_confirm(d->collection, &ctx, d->stamp, &found, len, why));
        for (size_t i = 0; i < found.len; i++) {
            TRY(add_digest(&found.records[i], out));
        }
    }
    return SHOAL_OK;
}

const struct point_id *citation__find_run(const struct chunk_digests *all, uint64_t digest,
                                          size_t len)
{
    uint64_t shift = 1;
    for (size_t i = 0; i < len && i < all->len; i++) {
        shift *= PASSAGE_DIGEST_FACTOR;
    }
    for (size_t first = 0; first + len <= all->len; first++) {
        if (all->runs[first + len] - (all->runs[first] * shift) == digest) {
            return &all->ids[first];
        }
    }
    return NULL;
}

/* A quote of several lines may lie in several chunks. */
static bool has_some_of(const struct passage *chunk, struct slice quote)
{
    const struct slice own = line_from(chunk->text, chunk->context.len);
    for (struct text_lines l = lines_of(quote); lines_next(&l);) {
        if (l.line.len > 0 && memmem(own.data, own.len, l.line.data, l.line.len) != NULL) {
            return true;
        }
    }
    return false;
}

enum shoal_err citation__place(const struct sent_citation *sent, const struct passage *chunks,
                               size_t len, struct arena *arena, struct passage *out)
{
    assert(sent->digest.before < len);
    bool is_quoted = false;
    for (size_t i = 0; i < len && sent->quote.len > 0; i++) {
        is_quoted |= has_some_of(&chunks[i], sent->quote);
    }
    *out = chunks[sent->digest.before];
    out->begin = chunks[0].begin;
    out->end = chunks[len - 1].end;
    out->boxes_len = 0;
    struct passage_box *boxes = NULL;
    size_t cap = 0;
    bool is_placed = false;
    for (size_t i = 0; i < len; i++) {
        struct passage chunk = chunks[i];
        if (is_quoted && !has_some_of(&chunk, sent->quote)) {
            continue;
        }
        TRY(spans_narrow(&chunk, &sent->quote, is_quoted, arena));
        if (chunk.boxes_len > 0) {
            TRY(ARRAY_SPLICE(arena, boxes, out->boxes_len, &cap, out->boxes_len, chunk.boxes,
                             chunk.boxes_len));
        }
        if (!is_placed) {
            is_placed = true;
            out->page = chunk.page;
            out->line = chunk.line;
        }
    }
    out->boxes = boxes;
    return SHOAL_OK;
}
