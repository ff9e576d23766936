#include "rag/retrieve/hit_list.h"

#include "base/scope.h"
#include "query/own.h"
#include "rag/retrieve/excerpt.h"
#include "rag/retrieve/passage_metadata.h"
#include "server/auth/caller.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#include <math.h>

/* A later round is reranked while the list is shorter than this, as `per_document` may leave it. */
#define RERANKED_PLACES 8

struct hit_list {
    const struct collection *collection;
    const struct passages_query *query;
    struct arena *arena;
    struct passage *hits;
    struct point_id *ids; /* of the hits */
    size_t len;
    /* These documents have their share. Those of tenants each need a condition of their own. */
    struct scalar *full;
    const struct filter **full_of_tenants;
    size_t full_len, full_of_tenants_len;
};

static size_t count_of_document(const struct hit_list *l, const struct passage *p)
{
    size_t count = 0;
    for (size_t i = 0; i < l->len; i++) {
        count += passages_share_document(&l->hits[i], p);
    }
    return count;
}

static enum shoal_err note_full(struct hit_list *l, const struct passage *p)
{
    if (p->tenant.len == 0) {
        l->full[l->full_len++] = (struct scalar){ .kind = SCALAR_TEXT, .text = p->document };
        return SHOAL_OK;
    }
    return filter_build(
        WHERE_ALL(WHERE_IS(PAYLOAD_DOCUMENT, p->document), WHERE_IS(TENANT_MEMBER, p->tenant)),
        l->arena, &l->full_of_tenants[l->full_of_tenants_len++]);
}

static enum shoal_err add_round(struct hit_list *l, const struct passages *round)
{
    const uint32_t share = l->query->per_document;
    for (size_t i = 0; i < round->len && l->len < l->query->limit; i++) {
        const size_t count = share == 0 ? 0 : count_of_document(l, &round->list[i]);
        if (share == 0 || count < share) {
            struct passage *p = &l->hits[l->len];
            *p = round->list[i];
            l->ids[l->len] = p->id;
            p->number = ++l->len;
            p->relevance = fminf(p->relevance, l->len > 1 ? p[-1].relevance : 1);
            TRY(count + 1 == share ? note_full(l, p) : SHOAL_OK);
        }
    }
    return SHOAL_OK;
}

/* Gives the query's filter without the hits, and without the documents that have their share. */
static enum shoal_err filter_rest(const struct hit_list *l, const struct filter **out)
{
    const struct filter *not_full = NULL;
    const struct filter *not_full_of_tenants = NULL;
    const struct filter_term owner = collection_owner(l->collection).len > 0
                                         ? WHERE(NULL)
                                         : WHERE_EMPTY(TENANT_MEMBER);
    if (l->full_len > 0) {
        TRY(filter_build(
            WHERE_NONE(WHERE_ALL(WHERE_IN(PAYLOAD_DOCUMENT, l->full, l->full_len), owner)),
            l->arena, &not_full));
    }
    if (l->full_of_tenants_len > 0) {
        TRY(filter_none(l->full_of_tenants, l->full_of_tenants_len, l->arena,
                        &not_full_of_tenants));
    }
    return filter_build(WHERE_ALL(WHERE(l->query->filter), WHERE_NONE(WHERE_HAS_ID(l->ids, l->len)),
                                  WHERE(not_full), WHERE(not_full_of_tenants)),
                        l->arena, out);
}

/* `first` is the result of the first round. One that adds nothing is the last. */
static enum shoal_err fill(struct gateway *g, const struct query_context *ctx, struct hit_list *l,
                           struct passages_query next, const struct passages *first,
                           struct errbuf *why)
{
    struct passages *later = NULL;
    next.tuning.vector = first->vector;
    next.tuning.by_words |= first->vector.values == NULL && !collection_lacks_model(l->collection);
    for (const struct passages *round = first;; round = later) {
        const size_t before = l->len;
        TRY(add_round(l, round));
        if (l->len == l->query->limit || l->len == before || round->len < PASSAGES_MAX) {
            return SHOAL_OK;
        }
        if (l->len >= RERANKED_PLACES) {
            next.rerank = PASSAGES_RERANK_NOT;
            next.tuning.rerank_depth = 0;
        }
        TRY_ALLOC(later = later != NULL ? later : arena_array(l->arena, 1, sizeof(*later)));
        TRY(filter_rest(l, &next.filter));
        TRY(passages_find(g, l->collection, ctx, &next, later, why));
    }
}

enum shoal_err hit_list_find(struct gateway *g, const struct collection *c,
                             const struct query_context *ctx, const struct passages_query *q,
                             struct passages *out, struct errbuf *why)
{
    if (q->limit == 0 || q->limit > HIT_LIST_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "limit: value %u invalid, must be from 1 to %d",
                       q->limit, HIT_LIST_MAX);
    }
    struct hit_list l = { c, q, ctx->arena, .len = 0 };
    TRY_ALLOC(l.hits = arena_array(ctx->arena, q->limit, sizeof(*l.hits)));
    TRY_ALLOC(l.ids = arena_array(ctx->arena, q->limit, sizeof(*l.ids)));
    TRY_ALLOC(l.full = arena_array(ctx->arena, q->limit, sizeof(*l.full)));
    TRY_ALLOC(l.full_of_tenants = arena_array(ctx->arena, q->limit, sizeof(*l.full_of_tenants)));
    struct passages_query round = *q;
    if (q->limit > PASSAGES_MAX || (q->per_document > 0 && q->per_document < q->limit)) {
        round.limit = PASSAGES_MAX;
    }
    round.defers_metadata = true;
    TRY(passages_find(g, c, ctx, &round, out, why));
    TRY(fill(g, ctx, &l, round, out, why));
    TRY(q->defers_metadata ? SHOAL_OK
                           : passages_complete_metadata(c, ctx, NULL, l.hits, l.len, why));
    for (size_t i = 0; q->highlights && i < l.len; i++) {
        TRY(excerpt_choose(q->text, &l.hits[i], ctx->arena));
    }
    out->all = l.hits;
    out->all_len = l.len;
    out->len = l.len < PASSAGES_MAX ? l.len : PASSAGES_MAX;
    memcpy(out->list, l.hits, out->len * sizeof(*l.hits));
    /* A reply shows `all`, and a context is made of `list`. */
    for (size_t i = 0; q->budget.tokens == 0 && i < l.len; i++) {
        l.hits[i].version = 0; /* Only the first passage of a document would have one. */
        TRY(excerpt_name_page(q->text, &l.hits[i], ctx->arena));
    }
    return SHOAL_OK;
}
