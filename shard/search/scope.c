#include "shard/search/scope.h"

#include "shard/hiding.h"
#include "shard/row_set_cache.h"
#include "shard/search/check.h"
#include "shard/search/pass.h"
#include "shard/search/words.h"

/* Of a segment so many are listed instead of marked in a bitmap: comparing them by codes costs as
 * much as a walk, and a list costs what it holds, whatever the segment does. */
#define ROWS_LISTED_MAX 8192U

static enum search_ranking ranking_of(const struct shard_query *q)
{
    if (q->text.key.len > 0) {
        return SEARCH_BY_TEXT;
    }
    if (q->formula.tree != NULL) {
        return SEARCH_BY_FORMULA;
    }
    return q->scorer.kind == SCORER_NEAREST ? SEARCH_BY_NEARNESS : SEARCH_BY_SCORER;
}

/* Holds the query against the scope's generation, whose spaces are its own. Vectors that were
 * written under cosine have no length but 1, and others are compared as they are. */
static enum shoal_err take_space(struct search_scope *s, struct errbuf *why)
{
    const struct shard_query *q = s->q;
    TRY(search__check(&s->g->schema, q, why));
    s->space = s->g->schema.spaces[q->space];
    if (s->space.kind != VECTOR_SPARSE && q->distance != 0 && !space_is_scaled(&s->space)) {
        s->space.distance = distance_is_cosine(q->distance) ? DISTANCE_COSINE_RAW : q->distance;
    }
    return SHOAL_OK;
}

/* --- rows of a generation --------------------------------------------------------------------- */

static enum shoal_err apply_filter(struct search_scope *s, const struct search_aim *aim,
                                   struct errbuf *why)
{
    const struct shard_query *q = s->q;
    const bool dense = s->space.kind == VECTOR_DENSE && s->ranking == SEARCH_BY_NEARNESS;
    /* A graph of a tenant's alone cannot promise that it finds all. */
    struct filter_forms forms = {
        .listed_max = dense ? ROWS_LISTED_MAX : 0,
        .by_tenant = dense && !aim->lists_tenant_rows && !q->params.exact &&
                     !q->params.ignore_codes && search__stated_recall(s) == 0,
        .space = q->space,
        .distance = s->space.distance,
    };
    /* No curve says what a wider search of multivectors finds. */
    if (!aim->is_eager && s->space.kind != VECTOR_MULTI) {
        if (search__excludes_lazily(q, s->g->points, &s->filter)) {
            return SHOAL_OK;
        }
        search__allow_lazy(q, aim, &forms);
    }
    TRY(filter_rows_cached(s->shard, q->filter, &forms, q->deadline_ns, &s->g, &s->matched,
                           &s->filter, why));
    s->is_narrowed = !s->filter.is_lazy || s->matched.len < s->g->points;
    return take_space(s, why); /* The generation may be a newer one now. */
}

/* --- rows of a view --------------------------------------------------------------------------- */

/* The view's generation becomes that of the scope. */
static enum shoal_err follow_view(struct search_scope *s, struct errbuf *why)
{
    if (s->view.g == s->g) {
        return SHOAL_OK;
    }
    generation_unref(s->g);
    s->g = generation_ref(s->view.g);
    return take_space(s, why);
}

static enum shoal_err find_listed_texts(struct search_scope *s, struct errbuf *why)
{
    struct rows_union all = { .arena = &s->texts.arena };
    for (size_t i = 0; i < s->q->ids_len; i++) {
        struct state_point p;
        const enum shoal_err rc = state_point_get(s->view.state, s->view.txn, &s->q->ids[i], &p,
                                                  why);
        if (rc == SHOAL_ENOTFOUND || (rc == SHOAL_OK && generation_hides(s->g, p.row))) {
            continue;
        }
        TRY(rc);
        uint64_t *words = rows_union_words(&all, p.row >> ROWS_BLOCK_BITS);
        if (words == NULL) {
            return search__no_memory_for_texts(why);
        }
        words[p.row % ROWS_BLOCK / 64] |= (uint64_t)1 << (p.row % 64);
    }
    return rows_union_finish(&all, &s->texts.rows) == SHOAL_OK ? SHOAL_OK
                                                               : search__no_memory_for_texts(why);
}

static enum shoal_err find_texts(struct search_scope *s, const struct search_aim *aim,
                                 struct errbuf *why)
{
    const struct shard_query *q = s->q;
    arena_init(&s->texts.arena, SEARCH_TEXT_BYTES_MAX);
    TRY(shard__view_begin_filtered(s->shard, q->ids == NULL ? q->filter : NULL, &s->view, why));
    TRY(follow_view(s, why));
    TRY(search__text_field(&s->view, q->text.key, &s->texts.arena, &s->texts.field, why));
    if (q->ids != NULL) {
        return find_listed_texts(s, why);
    }
    struct filter_forms forms = { .listed_max = 0 };
    if (!aim->is_eager) {
        search__allow_lazy(q, aim, &forms);
    }
    return filter_row_numbers_lazy(s->shard, &s->view, q->filter, &forms, q->deadline_ns,
                                   &s->texts.arena, &s->texts.rows, &s->filter, why);
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err search__scope_open(struct search_scope *scope, struct shard *shard,
                                  const struct shard_query *q, const struct search_aim *aim,
                                  struct errbuf *why)
{
    *scope = (struct search_scope){
        .shard = shard, .q = q, .ranking = ranking_of(q), .g = shard__enter(shard)
    };
    TRY(hiding_narrow(shard, &scope->g, why));
    TRY(take_space(scope, why));
    shard__space_options(shard, q->space, &scope->options);
    TRY(shard__check_health(shard, why));
    TRY(shard__check_deadline(shard, q->deadline_ns, why));
    if (scope->ranking == SEARCH_BY_TEXT) {
        return find_texts(scope, aim, why);
    }
    if (q->ids != NULL) {
        TRY(shard__view_begin(shard, &scope->view, why));
        return follow_view(scope, why);
    }
    return filter_is_empty(q->filter) ? SHOAL_OK : apply_filter(scope, aim, why);
}

void search__scope_end_view(struct search_scope *scope)
{
    if (scope->view.g != NULL) {
        shard__view_end(&scope->view);
        arena_release(&scope->texts.arena);
    }
}

void search__scope_close(struct search_scope *scope)
{
    if (scope->g != NULL) {
        search__scope_end_view(scope);
        row_set_release(&scope->matched);
        shard__leave(scope->shard, TAKE(scope->g));
    }
}

/* --- questions -------------------------------------------------------------------------------- */

bool search__is_whole_tenant(const struct search_scope *scope, size_t segment)
{
    if (!scope->is_narrowed) {
        return false;
    }
    const struct row_set_part *part = row_set_segment(&scope->matched, segment);
    return part->len > 0 && part->bits == NULL && part->listed == NULL;
}

struct index_filter search__segment_rows(const struct search_scope *scope, size_t segment)
{
    const struct segment_view *v = &scope->g->segments[segment];
    struct index_filter rows = { .allowed = v->alive == NULL ? NULL : v->alive->bytes,
                                 .allowed_len = v->live };
    if (!scope->is_narrowed) {
        return rows;
    }
    const struct row_set_part *part = row_set_segment(&scope->matched, segment);
    rows.allowed_len = part->len;
    if (!search__is_whole_tenant(scope, segment)) {
        rows.allowed = part->bits;
        rows.listed = part->listed;
        rows.listed_len = part->listed != NULL ? part->len : 0;
    }
    return rows;
}

struct index_filter search__chunk_rows(const struct search_scope *scope, size_t chunk)
{
    if (scope->is_narrowed) {
        const struct row_set_part *part = row_set_chunk(&scope->matched, chunk);
        return (struct index_filter){ .allowed = part->bits, .allowed_len = part->len };
    }
    const struct chunk_view *v = &scope->g->chunks[chunk];
    return (struct index_filter){ .allowed = v->alive == NULL ? NULL : v->alive->bytes,
                                  .allowed_len = v->live };
}

bool search__index_fits(const struct search_scope *scope, size_t segment)
{
    return scope->space.kind == VECTOR_SPARSE ||
           segment_is_of(scope->g->segments[segment].segment, scope->q->space,
                         scope->space.distance);
}

float search__stated_recall(const struct search_scope *scope)
{
    const struct search_params *p = &scope->q->params;
    if (p->min_recall > 0) {
        return p->min_recall;
    }
    return p->ef == 0 && p->nprobe == 0 ? scope->options.recall_target : 0;
}
