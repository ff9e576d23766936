/* Carries out the reads of SEARCH_WAY_RANGES, which take two rounds together:
 *
 *     the chosen lists of all segments (segment/remote_search.h)
 *     the vectors of the candidates, and their records
 *
 * A local search measures the errors of the codes by its first vectors, and then reads more. Here
 * that would cost a round, so the candidates are chosen by the errors that the codes predict. */
#include "base/mem.h"
#include "base/order.h"
#include "shard/search/step.h"
#include "shard/search/winners.h"
#include "shard/segment/remote_search.h"
#include "shard/segment/segment_remote.h"

#include <math.h>

/* So many rows are rescored at most at first, as by a local index with codes of four bits. */
#define POOL_LEN(k) ((4 * (size_t)(k)) + 16)
/* So many are, if their errors are not known. Such codes have eight bits. */
#define FINE_POOL_LEN(k) ((size_t)(k) + ((size_t)(k) / 2) + 8)
/* A pool that proves too small grows once, by this factor. */
#define POOL_GROWTH 6U
#define POOL_LEN_MAX INDEX_EF_MAX
/* A row that is farther than so many errors behind the k-th is left out. */
#define ERRORS_AWAY 2.0F
#define VECTOR_BYTES_MAX (32U << 20)

struct ranged_ranking {
    struct search_step *step;
    const struct search_scope *scope;
    size_t *segments; /* of the remote reads, in the generation */
    struct remote_hits found;
    struct scan_hit *rows; /* for each of these: its code, and its estimate or true score */
    struct topk best;      /* by true scores, and without regard to ids */
};

static void ranged_ranking_release(struct ranged_ranking *r)
{
    mem_free(r->segments);
    remote_hits_release(&r->found);
    mem_free(r->rows);
    mem_free(r->best.hits);
}
SCOPE_VALUE(struct ranged_ranking, ranged_ranking_release);

void search__announce_id(const struct search_scope *s, uint64_t code)
{
    const struct row_place place = search_place(code);
    if (place.segment != SIZE_MAX) {
        segment_announce_id(s->g->segments[place.segment].segment, place.at);
    }
}

void search__announce_ties(const struct search_scope *s, const struct scan_hit *rows, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if ((i > 0 && rows[i - 1].score == rows[i].score) ||
            (i + 1 < len && rows[i + 1].score == rows[i].score)) {
            search__announce_id(s, rows[i].row);
        }
    }
}

/* --- lists ------------------------------------------------------------------------------------ */

static size_t pool_len(const struct search_plan *plan)
{
    const float oversampling = plan->scope->q->params.oversampling;
    const float len = oversampling >= 1 ? ceilf((float)plan->k * oversampling)
                                        : (float)POOL_LEN(plan->k);
    return (size_t)fminf(len, POOL_LEN_MAX);
}

static enum shoal_err read_lists(struct ranged_ranking *r, struct errbuf *why)
{
    const struct search_plan *plan = r->step->plan;
    struct remote_query query = { .space = r->scope->q->space, .vector = plan->vector };
    SCOPED(mem_free) struct remote_read *reads = mem_array(plan->reads_len, sizeof(*reads));
    r->segments = mem_array(plan->reads_len, sizeof(*r->segments));
    TRY_ALLOC(reads);
    TRY_ALLOC(r->segments);
    size_t len = 0;
    for (const struct search_read *read = plan->reads; read < plan->reads + plan->reads_len;
         read++) {
        if (read->way == SEARCH_WAY_RANGES) {
            r->segments[len] = read->segment;
            reads[len++] = (struct remote_read){ r->scope->g->segments[read->segment].segment,
                                                 read->query.filter, read->misses,
                                                 read->query.nprobe };
            query.k = read->query.k;
            query.missed_max = read->query.missed_max;
            r->step->tally.segments++;
            r->step->tally.lists += read->index == INDEX_IVF_FLAT;
        }
    }
    query.hits_max = min_u64(POOL_GROWTH * max_u64(pool_len(plan), query.k), POOL_LEN_MAX);
    return remote_search(&query, reads, len, &r->found, why);
}

static enum shoal_err name_rows(struct ranged_ranking *r)
{
    r->rows = mem_array(r->found.len + 1, sizeof(*r->rows));
    TRY_ALLOC(r->rows);
    for (size_t i = 0; i < r->found.len; i++) {
        const struct remote_hit *h = &r->found.items[i];
        r->rows[i] = (struct scan_hit){ search_code(r->segments[h->read], h->ordinal),
                                        ranged_score(r->scope->space.distance, h->key) };
    }
    return SHOAL_OK;
}

/* --- vectors ---------------------------------------------------------------------------------- */

static bool may_beat(const struct remote_hit *h, const struct remote_hit *kth)
{
    return h->key - kth->key <= ERRORS_AWAY * hypotf(h->error, kth->error);
}

/* Returns how many of the first `most` rows may be among the best k. */
static size_t count_candidates(const struct ranged_ranking *r, size_t most)
{
    const struct remote_hit *hits = r->found.items;
    const size_t k = r->step->top.k;
    most = min_u64(most, r->found.len);
    if (most <= k || r->scope->q->params.oversampling >= 1) {
        return most;
    }
    size_t len = hits[k - 1].error > 0 ? k : min_u64(FINE_POOL_LEN(k), most);
    for (size_t i = len; i < most; i++) {
        len = may_beat(&hits[i], &hits[k - 1]) ? i + 1 : len;
    }
    return len;
}

static enum shoal_err compare_vectors(struct ranged_ranking *r, size_t first, size_t len,
                                      struct errbuf *why)
{
    const struct search_scope *s = r->scope;
    SCOPED(mem_free) struct remote_vector *vectors = mem_array(len, sizeof(*vectors));
    SCOPED(mem_free) float *room = mem_array(len, s->space.dim * sizeof(*room));
    TRY_ALLOC(vectors);
    TRY_ALLOC(room);
    for (size_t i = 0; i < len; i++) {
        const struct remote_hit *h = &r->found.items[first + i];
        vectors[i] = (struct remote_vector){ s->g->segments[r->segments[h->read]].segment,
                                             s->q->space, h->ordinal, h->position,
                                             room + (i * s->space.dim) };
    }
    TRY(segment_fetch_dense(vectors, len, why));
    for (size_t i = 0; i < len; i++) {
        const struct packed v = { .at = vectors[i].out,
                                  .dim = s->space.dim,
                                  .element = segment_element(vectors[i].segment, s->q->space) };
        topk_push(&r->best, r->rows[first + i].row,
                  scan_score(s->space.distance, r->step->plan->vector, v));
    }
    return SHOAL_OK;
}

/* Copies of a vector have equal estimates, so their ids come along. */
static enum shoal_err rescore(struct ranged_ranking *r, size_t first, size_t end,
                              struct errbuf *why)
{
    const size_t at_once = VECTOR_BYTES_MAX / (r->scope->space.dim * sizeof(float));
    search__announce_ties(r->scope, r->rows + first, end - first);
    for (; first < end; first += at_once) {
        TRY(compare_vectors(r, first, min_u64(end - first, at_once), why));
    }
    return SHOAL_OK;
}

/* As in a local index, the pool grows behind a filter, where many rows are about equally far, and
 * where it ends among copies of a vector. */
static enum shoal_err rescore_candidates(struct ranged_ranking *r, struct errbuf *why)
{
    const struct remote_hit *hits = r->found.items;
    const size_t pool = pool_len(r->step->plan);
    const size_t first = count_candidates(r, pool);
    search__read_ahead(r->scope, r->rows, first);
    TRY(rescore(r, 0, first, why));
    if (first < pool || first == r->found.len || r->scope->q->params.oversampling >= 1 ||
        !(r->scope->is_narrowed || hits[first].key == hits[r->step->top.k - 1].key)) {
        return SHOAL_OK;
    }
    return rescore(r, first, count_candidates(r, r->found.len), why);
}

/* --- both ------------------------------------------------------------------------------------- */

/* Only the k best and their ties get to the step's heap, which reads ids to compare ties. */
static void push_best(struct search_step *step, const struct scan_hit *sorted, size_t all)
{
    size_t len = min_u64(step->top.k, all);
    while (len < all && sorted[len].score == sorted[len - 1].score) {
        len++;
    }
    search__announce_ties(step->plan->scope, sorted, len);
    for (size_t i = 0; i < len; i++) {
        topk_push(&step->top, sorted[i].row, sorted[i].score);
    }
}

static enum shoal_err rank(struct search_step *step, struct errbuf *why)
{
    SCOPED(ranged_ranking_release)
    struct ranged_ranking r = { .step = step, .scope = step->plan->scope };
    TRY(read_lists(&r, why));
    TRY(name_rows(&r));
    if (r.found.len == 0 || r.scope->q->params.no_rescore) {
        push_best(step, r.rows, r.found.len);
        return SHOAL_OK;
    }
    struct scan_hit *room = mem_array(r.found.len, sizeof(*room));
    TRY_ALLOC(room);
    topk_init(&r.best, step->top.distance, room, r.found.len);
    TRY(rescore_candidates(&r, why));
    topk_finish(&r.best);
    push_best(step, r.best.hits, r.best.len);
    return SHOAL_OK;
}

enum shoal_err search__read_ranges(struct search_step *step, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    struct shard_work work;
    shard__work_begin(s->shard, s->q->deadline_ns, &work);
    return work_end(&work.meter, rank(step, why), why);
}
