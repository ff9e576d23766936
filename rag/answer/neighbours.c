#include "rag/answer/neighbours.h"
#include "rag/retrieve/passage_metadata.h"

enum shoal_err neighbours_find(const struct answer_search *s, const struct passage *p,
                               bool from_start, struct neighbours *out, struct errbuf *why)
{
    struct arena *arena = s->ctx->arena;
    struct open_document d = { s->collection, s->ctx, s->filter, p->document, .tenant = p->tenant };
    struct excerpt *e = &out->excerpt;
    *out = (struct neighbours){ .found = arena_array(arena, 1, sizeof(*out->found)) };
    if (out->found == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = documents_open(&d, why);
    const size_t at = documents_find_chunk(&d, &p->id);
    const bool is_skipped = query_may_skip(s->ctx, rc, why);
    if (rc == SHOAL_ENOTFOUND || is_skipped || (rc == SHOAL_OK && at == d.chunks_len)) {
        err_clear(why);
        out->found->list[out->found->len++] = *p;
        out->parts = p->parts;
        out->has_later = is_skipped;
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t first = !from_start && at > PASSAGES_MAX / 2 ? at - PASSAGES_MAX / 2 : 0;
    out->has_earlier = first > 0;
    out->has_later = first + PASSAGES_MAX < d.chunks_len;
    rc = documents_excerpt(&d, first, first + PASSAGES_MAX, e, why);
    for (size_t i = 0; rc == SHOAL_OK && i < e->len; i++) {
        const struct query_hit hit = { .id = e->records[i].id,
                                       .score = p->score,
                                       .payload = e->records[i].payload };
        struct passage *own = &out->found->list[out->found->len++];
        bool is_passage = false;
        rc = passage_read(s->collection, &hit, arena, own, &is_passage);
        passage_borrow_metadata(own, p);
        own->relevance = p->relevance;
        own->is_by_words = p->is_by_words;
        rc = rc == SHOAL_OK ? passage_set_parts(own, arena) : rc;
    }
    return rc == SHOAL_OK ? parts_of(&e->document, e->len * PASSAGE_PARTS_MAX, arena, &out->parts)
                          : rc;
}

struct part_range neighbours_locate(const struct neighbours *n, const struct passage *p,
                                    struct slice quote)
{
    struct part_range own = parts_in(&p->parts, quote);
    while (own.first < own.end && p->parts.list[own.first].begin < p->context.len) {
        own.first++;
    }
    for (size_t i = 0; i < n->found->len && own.first < own.end; i++) {
        if (point_id_compare(&n->found->list[i].id, &p->id) == 0) {
            const size_t at = i < n->excerpt.len ? n->excerpt.fragments[i].at : p->context.len;
            const size_t begin = at + p->parts.list[own.first].begin - p->context.len;
            const size_t len = parts_bytes(&p->parts, own.first, own.end - 1);
            if (begin + len <= n->parts.text.len) {
                return parts_in(&n->parts, slice_make(n->parts.text.data + begin, len));
            }
        }
    }
    return (struct part_range){ 0, 0 };
}
