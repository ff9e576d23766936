#include "server/rag/answer/neighbours.h"

#include "server/rag/ingest/documents_named.h"

enum shoal_err neighbours_find(const struct answer_search *s, const struct passage *p,
                               struct neighbours **out, struct errbuf *why)
{
    const struct document_name name = { .id = p->document, .tenant = p->tenant };
    struct document_points points;
    struct neighbours *n = *out = arena_array(s->ctx->arena, 1, sizeof(*n));
    enum shoal_err rc = n == NULL ? SHOAL_ENOMEM
                                  : documents_points(s->collection, s->ctx, &name, &points, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t at = 0;
    while (at < points.len && point_id_compare(&points.ids[at], &p->id) != 0) {
        at++;
    }
    if (at < points.len && points.len > 1) {
        const size_t first = at > PASSAGES_MAX / 2 ? at - PASSAGES_MAX / 2 : 0;
        const size_t len = points.len - first < PASSAGES_MAX ? points.len - first : PASSAGES_MAX;
        n->has_earlier = first > 0;
        n->has_later = first + len < points.len;
        rc = answer_search_fetch(s, points.ids + first, len, &n->found, why);
    }
    while (n->middle < n->found.len &&
           point_id_compare(&n->found.list[n->middle].id, &p->id) != 0) {
        n->middle++;
    }
    if (n->middle == n->found.len) {
        n->found.len = 1;
        n->middle = 0;
    }
    n->found.list[n->middle] = *p; /* This one has what the reranker has found. */
    return rc;
}
