#include "rag/retrieve/per_document.h"

#include "base/scope.h"
#include "query/own.h"
#include "rag/retrieve/passage_metadata.h"
#include "server/auth/caller.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#include <math.h>

static size_t count_of_document(const struct passages *found, const struct passage *p)
{
    size_t count = 0;
    for (size_t i = 0; i < found->len; i++) {
        count += passages_share_document(&found->list[i], p);
    }
    return count;
}

/* Adds to the filter that the passage is not found again, nor its document once that is full. */
static enum shoal_err exclude(const struct collection *c, const struct passage *p, bool is_full,
                              struct arena *arena, const struct filter **filter)
{
    const struct filter_term owner = p->tenant.len > 0 ? WHERE_IS(TENANT_MEMBER, p->tenant)
                                     : collection_owner(c).len > 0 ? WHERE(NULL)
                                                                   : WHERE_EMPTY(TENANT_MEMBER);
    const struct filter *document = NULL;
    TRY(filter_build(WHERE_ALL(WHERE_IS(PAYLOAD_DOCUMENT, p->document), owner), arena, &document));
    return filter_build(is_full ? WHERE_ANY(WHERE_HAS_ID(&p->id, 1), WHERE(document))
                                : WHERE_HAS_ID(&p->id, 1),
                        arena, filter);
}

/* A few long documents may fill all candidates, so the search is repeated without those that have
 * their share. A round that adds nothing is the last. */
enum shoal_err per_document_find(struct gateway *g, const struct collection *c,
                                 const struct query_context *ctx, const struct passages_query *q,
                                 struct passages *out, struct errbuf *why)
{
    if (q->per_document == 0 || q->per_document >= q->limit || q->limit > PASSAGES_MAX) {
        return passages_find(g, c, ctx, q, out, why);
    }
    const struct filter *seen[PASSAGES_MAX];
    struct passages_query wide = *q;
    struct passages *round = arena_array(ctx->arena, 1, sizeof(*round));
    TRY_ALLOC(round);
    wide.limit = PASSAGES_MAX;
    wide.defers_metadata = true;
    TRY(passages_find(g, c, ctx, &wide, round, why));
    *out = *round;
    out->len = 0;
    for (size_t before = 0;; before = out->len) {
        for (size_t i = 0; i < round->len && out->len < q->limit; i++) {
            const size_t count = count_of_document(out, &round->list[i]);
            if (count < q->per_document) {
                struct passage *p = &out->list[out->len++];
                *p = round->list[i];
                p->number = out->len;
                p->relevance = fminf(p->relevance, out->len > 1 ? p[-1].relevance : 1);
                TRY(exclude(c, p, count + 1 == q->per_document, ctx->arena, &seen[out->len - 1]));
            }
        }
        if (out->len == q->limit || out->len == before || round->len < PASSAGES_MAX) {
            return q->defers_metadata
                       ? SHOAL_OK
                       : passages_complete_metadata(c, ctx, NULL, out->list, out->len, why);
        }
        TRY(filter_none(seen, out->len, ctx->arena, &wide.filter));
        TRY(filter_build(WHERE_ALL(WHERE(q->filter), WHERE(wide.filter)), ctx->arena,
                         &wide.filter));
        TRY(passages_find(g, c, ctx, &wide, round, why));
    }
}
