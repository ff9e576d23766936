#include "rag/ingest/documents_excerpt.h"

#include "base/order.h"
#include "rag/ingest/documents_head.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#define FETCH_POINTS_MAX 256

enum shoal_err documents_open(struct open_document *d, struct errbuf *why)
{
    struct documents_head head = { .parts = 1 };
    TRY(documents_head_fetch_of(d->collection, d->tenant, d->ctx, &d->id, 1, &head, why));
    if (!head.is_there) {
        return err_set(why, SHOAL_ENOTFOUND, "no document `%.*s` is stored", (int)d->id.len,
                       d->id.data);
    }
    return documents_open_head(d, &head, why);
}

enum shoal_err documents_open_head(struct open_document *d, const struct documents_head *head,
                                   struct errbuf *why)
{
    struct slice kept = { NULL, 0 };
    struct buf ids;
    enum shoal_err rc = SHOAL_OK;
    d->title = head->title;
    d->stamp = documents_stamp(head);
    d->is_whole = head->hash.len > 0;
    buf_init(&ids, SIZE_MAX / 2);
    (void)buf_append(&ids, head->points, head->points_len * sizeof(*head->points));
    struct documents_head own = *head;
    for (uint32_t part = 1; part < head->parts && rc == SHOAL_OK && own.is_there; part++) {
        rc = documents_head_fetch_part(d->collection, d->ctx, head, part, &own, why);
        (void)buf_append(&ids, own.points, own.points_len * sizeof(*own.points));
        d->is_whole = d->is_whole && own.is_there;
    }
    const enum shoal_err kept_rc = buf_keep(&ids, d->ctx->arena, &kept);
    d->chunks = (void *)kept.data;
    d->chunks_len = kept.len / sizeof(*d->chunks);
    return rc != SHOAL_OK ? rc : kept_rc;
}

size_t documents_find_chunk(const struct open_document *d, const struct point_id *id)
{
    size_t i = 0;
    while (i < d->chunks_len && point_id_compare(&d->chunks[i], id) != 0) {
        i++;
    }
    return i;
}

enum shoal_err documents_fetch(const struct open_document *d, const struct point_id *ids,
                               size_t len, struct shard_fetch what, struct query_records *out,
                               struct errbuf *why)
{
    struct shard_scroll q = { .limit = (uint32_t)len, .what = what };
    if (d->filter == NULL) {
        return query_fetch(d->collection, d->ctx, ids, len, &q.what, out, why);
    }
    TRY(filter_build(WHERE_ALL(WHERE(d->filter), WHERE_HAS_ID(ids, len)), d->ctx->arena,
                     &q.filter));
    return query_scroll(d->collection, d->ctx, &q, out, why);
}

/* A point whose payload a client has emptied is left out. */
static enum shoal_err add_chunk(const struct shard_record *record, struct arena *arena,
                                struct excerpt *e)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct passage_payload p;
    TRY(payload_parse(record->payload, &doc));
    TRY(payload_read(json_root(doc), arena, &p));
    e->fragments[e->len] = (struct fragment){ .text = p.text,
                                              .gap = p.gap,
                                              .blocks = p.blocks,
                                              .heading = p.section,
                                              .begin = p.begin,
                                              .end = p.end,
                                              .page = (uint32_t)p.page,
                                              .line = (uint32_t)p.line };
    e->records[e->len] = *record;
    e->len += p.text.len > 0;
    return SHOAL_OK;
}

static enum shoal_err add_chunks(const struct open_document *d, const struct point_id *ids,
                                 size_t len, struct excerpt *e, struct errbuf *why)
{
    struct query_records found = { .len = 0 };
    const struct shard_fetch what = { .with_payload = true };
    TRY(documents_fetch(d, ids, len, what, &found, why));
    TRY(documents_confirm(d->collection, d->ctx, d->stamp, &found, len, why));
    for (size_t i = 0; i < len; i++) {
        for (size_t k = 0; k < found.len; k++) {
            const struct shard_record *record = &found.records[(i + k) % found.len];
            if (point_id_compare(&record->id, &ids[i]) == 0) {
                TRY(add_chunk(record, d->ctx->arena, e));
                break;
            }
        }
    }
    return SHOAL_OK;
}

enum shoal_err documents_excerpt(const struct open_document *d, size_t first, size_t end,
                                 struct excerpt *out, struct errbuf *why)
{
    struct arena *arena = d->ctx->arena;
    end = end < d->chunks_len ? end : d->chunks_len;
    first = first < end ? first : end;
    *out = (struct excerpt){ .fragments = arena_array(arena, end - first, sizeof(*out->fragments)),
                             .records = arena_array(arena, end - first, sizeof(*out->records)) };
    if (out->fragments == NULL || out->records == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t at = first; at < end; at += FETCH_POINTS_MAX) {
        const size_t len = end - at < FETCH_POINTS_MAX ? end - at : FETCH_POINTS_MAX;
        TRY(add_chunks(d, d->chunks + at, len, out, why));
    }
    out->version = d->stamp.record_version;
    out->has_holes = out->len < end - first;
    const enum shoal_err rc = fragments_join(out->fragments, out->len, arena, &out->document);
    out->document.title = d->title;
    return rc;
}

size_t excerpt_chunk_at(const struct excerpt *e, size_t offset)
{
    size_t first = 0;
    LOWER_BOUND(first, e->len - (e->len > 0), excerpt_chunk_end(e, first) <= offset);
    return first;
}

size_t excerpt_chunk_end(const struct excerpt *e, size_t chunk)
{
    const size_t end = e->fragments[chunk].at + fragment_own_text(&e->fragments[chunk]).len;
    return end < e->document.text.len ? end : e->document.text.len;
}
