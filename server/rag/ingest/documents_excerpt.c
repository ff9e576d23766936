#include "server/rag/ingest/documents_excerpt.h"

#include "base/json/json_body.h"
#include "server/rag/ingest/documents_head.h"
#include "server/rag/retrieve/passages.h"

#define FETCH_POINTS_MAX 256

enum shoal_err documents_open(struct open_document *d, struct errbuf *why)
{
    struct documents_head head = { .parts = 1 };
    struct slice kept = { NULL, 0 };
    struct buf ids;
    enum shoal_err rc = documents_head_fetch_of(d->collection, d->tenant, d->ctx, &d->id, 1, &head,
                                                why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!head.is_there) {
        return err_set(why, SHOAL_ENOTFOUND, "no document `%.*s` is stored", (int)d->id.len,
                       d->id.data);
    }
    d->title = head.title;
    d->is_whole = head.hash.len > 0 && head.revision.len == 0;
    buf_init(&ids, SIZE_MAX / 2);
    (void)buf_append(&ids, head.points, head.points_len * sizeof(*head.points));
    struct documents_head own = head;
    for (uint32_t part = 1; part < head.parts && rc == SHOAL_OK && own.is_there; part++) {
        rc = documents_head_fetch_part(d->collection, d->ctx, &head, part, &own, why);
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
    const struct filter *parts[] = { d->filter, NULL };
    struct shard_scroll q = { .limit = (uint32_t)len, .what = what };
    if (d->filter == NULL) {
        return query_fetch(d->collection, d->ctx, ids, len, &q.what, out, why);
    }
    if (filter_has_id(ids, len, d->ctx->arena, &parts[1]) != SHOAL_OK ||
        filter_all(parts, 2, d->ctx->arena, &q.filter) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    return query_scroll(d->collection, d->ctx, &q, out, why);
}

/* A point whose payload a client has emptied is left out. */
static enum shoal_err add_chunk(const struct shard_record *record, struct arena *arena,
                                struct excerpt *e)
{
    struct json_doc *doc = NULL;
    struct fragment *f = &e->fragments[e->len];
    enum shoal_err rc = json_parse(record->payload, &doc, NULL);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
    }
    const struct json_value payload = json_root(doc);
    *f = (struct fragment){ .begin = json_u64_or(payload, "begin", 0),
                            .end = json_u64_or(payload, "end", 0),
                            .page = json_u32_or(payload, "page", 0),
                            .line = json_u32_or(payload, "line", 0) };
    if (passage_keep_text(payload, "text", arena, &f->text) != SHOAL_OK ||
        passage_keep_text(payload, "gap", arena, &f->gap) != SHOAL_OK ||
        passage_keep_text(payload, "blocks", arena, &f->blocks) != SHOAL_OK ||
        passage_keep_text(payload, "section", arena, &f->heading) != SHOAL_OK) {
        rc = SHOAL_ENOMEM;
    }
    json_free(doc);
    e->records[e->len] = *record;
    e->len += f->text.len > 0;
    return rc;
}

static enum shoal_err add_chunks(const struct open_document *d, const struct point_id *ids,
                                 size_t len, struct excerpt *e, struct errbuf *why)
{
    struct query_records found = { .len = 0 };
    const struct shard_fetch what = { .with_payload = true };
    enum shoal_err rc = documents_fetch(d, ids, len, what, &found, why);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        for (size_t k = 0; k < found.len; k++) {
            const struct shard_record *record = &found.records[(i + k) % found.len];
            if (point_id_compare(&record->id, &ids[i]) == 0) {
                rc = add_chunk(record, d->ctx->arena, e);
                break;
            }
        }
    }
    return rc;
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
        const enum shoal_err rc = add_chunks(d, d->chunks + at, len, out, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    out->has_holes = out->len < end - first;
    const enum shoal_err rc = fragments_join(out->fragments, out->len, arena, &out->document);
    out->document.title = d->title;
    return rc;
}

size_t excerpt_chunk_at(const struct excerpt *e, size_t offset)
{
    size_t first = 0;
    for (size_t last = e->len - (e->len > 0); first < last;) {
        const size_t middle = first + (last - first) / 2;
        if (e->fragments[middle].at + fragment_own_text(&e->fragments[middle]).len <= offset) {
            first = middle + 1;
        } else {
            last = middle;
        }
    }
    return first;
}
