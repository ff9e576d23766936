#include "index/plateau.h"

#include "base/mem.h"
#include "base/scope.h"

#include <string.h>
#include <sys/param.h>

/* Fewer rows tie by chance, where components are whole numbers. */
#define TIED_MIN 8
/* Each round multiplies the hits and the effort by this. */
#define GROWTH 4
/* A hit of an index costs about as much as so many rows of a scan. */
#define ROWS_PER_HIT 32

static bool are_copies(struct packed vectors, uint64_t a, uint64_t b)
{
    return memcmp(packed_from(vectors, a).at, packed_from(vectors, b).at,
                  vectors.dim * element_size(vectors.element)) == 0;
}

static bool ends_on_plateau(const struct plateau_search *search, const struct index_query *q,
                            const struct topk *top)
{
    const size_t candidates = MIN(search->pool, q->ef != 0 ? q->ef : INDEX_EF_DEFAULT);
    const size_t dropped = topk_dropped_ties(top);
    if (top->len < top->k || top->k + (2 * dropped) < candidates) {
        return false;
    }
    const struct scan_hit worst = top->hits[0];
    size_t tied = dropped;
    bool differ = dropped > 0 && !are_copies(search->vectors, worst.row, top->dropped.last.row);
    for (const struct scan_hit *hit = top->hits; hit < top->hits + top->len; hit++) {
        if (hit->score == worst.score) {
            tied++;
            differ = differ ||
                     (hit != top->hits && !are_copies(search->vectors, worst.row, hit->row));
        }
    }
    return differ && tied >= TIED_MIN;
}

/* Replaces the hits of `top` by the best of a search for more. */
static enum shoal_err take_wider(const struct plateau_search *search, const struct index_query *q,
                                 struct topk *top, struct errbuf *why)
{
    SCOPED(mem_free) struct scan_hit *room = mem_array(q->k, sizeof(*room));
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu hits", q->k);
    }
    struct topk wide;
    topk_init(&wide, top->distance, room, q->k);
    wide.ties = top->ties;
    TRY(search->run(search->arg, q, &wide, why));
    topk_clear(top);
    for (size_t i = wide.len; i-- > 0;) {
        topk_push(top, wide.hits[i].row, wide.hits[i].score);
    }
    return SHOAL_OK;
}

enum shoal_err plateau_complete(const struct plateau_search *search, const struct index_query *q,
                                struct topk *top, struct errbuf *why)
{
    /* A measurement of recall goes by scores, so it needs no particular row of a plateau. */
    if (q->has_left_out || !ends_on_plateau(search, q, top) ||
        (q->has_worst && distance_better(top->distance, q->worst, top->hits[0].score))) {
        return SHOAL_OK;
    }
    struct index_query wider = *q;
    wider.has_worst = false;
    wider.codes_suffice = false;
    wider.progress = NULL;
    do {
        wider.k = GROWTH * (top->k + topk_dropped_ties(top));
        wider.ef = MIN(GROWTH * wider.ef, INDEX_EF_MAX);
        wider.nprobe = MIN(GROWTH * wider.nprobe, INDEX_NLIST_MAX);
        wider.exact = wider.k > MIN(SEARCH_K_MAX, search->rows / ROWS_PER_HIT);
        wider.k = wider.exact ? top->k : wider.k;
        TRY(take_wider(search, &wider, top, why));
    } while (!wider.exact && 2 * (top->k + topk_dropped_ties(top)) > wider.k);
    return SHOAL_OK;
}
