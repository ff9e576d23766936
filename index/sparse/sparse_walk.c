/* The walk through sparse lists: sparse.h tells the way, this the arithmetic.
 *
 * Sums are floats, scaled so that the greatest magnitudes of all of the query's lists together make
 * 1. A sum is then of at most 1, cannot overflow whatever values and weights are, and its error has
 * one bound: of n lists, n roundings of a sum and 8 in each addend, of half of FLT_EPSILON each.
 * The slack is twice that, and covers what comparing in double and then rounding adds. A code
 * stands for the upper end of its step, or for the lower where the weight is negative; so a row's
 * sum plus the slack is never below its scaled score, and a row is left out only when that sum and
 * the bounds of the lists left out stay below the bar, the score of the k-th best so far.
 *
 * The bound of a window needs no slack at all. It is summed in double in the order in which a score
 * is; each addend is no less than the score's, and rounding keeps order. A window whose bound
 * just reaches the bar is searched, since any of its rows may win a tie.
 *
 * Where there is no bar yet, all lists are added, and rows that lie more than a step of each code
 * below the k-th greatest sum are left out. Where there is none such, or the bar is so low that a
 * row untouched by any list would pass, bits tell which rows were touched. */
#include "index/sparse/sparse_walk.h"
#include "base/order.h"
#include "index/filter.h"

#include <assert.h>
#include <stdlib.h>

/* Costs are counted in postings added from a thin block. Of a dense block so many rows go at that
 * price; and as many when all sums of a window are looked through. */
#define ROWS_PER_COST 6
/* What comparing a row costs. Another list is added to sift the candidates when that costs less
 * than comparing them. */
#define COMPARE_COST 400
/* Sums looked at together. */
#define SUMS_STEP 64

struct window_walk {
    const struct sparse_lists *l;
    struct sparse_scratch *s;
    struct sparse_run *run;
    size_t parts_len;
    size_t windows_len;
    double scale;
    double slack;

    /* The window at hand. */
    uint32_t first_row;
    uint32_t place_mask;
    double rest;  /* scaled bounds of the lists left out */
    size_t added; /* cost of what was */
    bool thin;    /* few postings of thin blocks were added, and nothing else */
    bool marked;  /* bits are set */
    size_t candidates_len;
};

static size_t span_cost(const struct sparse_span *span)
{
    return span->places != NULL ? span->postings : span->rows / ROWS_PER_COST;
}

static void window_add(double *bounds, uint32_t window, double bound)
{
    bounds[window] = bounds[window] < 0 ? bound : bounds[window] + bound;
}

/* Finds the list of one entry, and adds what it can reach to the bounds of the windows. */
static bool part_init(const struct window_walk *w, size_t at, struct walk_part *part,
                      double *magnitude)
{
    const struct sparse_vector *v = &w->run->q->vector;
    *part = (struct walk_part){ .weight = (double)v->values[at] };
    if (!sparse_lists_find(w->l, v->indices[at], &part->list)) {
        return false;
    }
    double most = 0;
    for (uint32_t i = 0; i < part->list.blocks_len; i++) {
        struct sparse_span span;
        uint32_t window = part->list.blocks[i].window;
        if (!sparse_list_span(&part->list, i, &span)) {
            continue; /* corrupt */
        }
        part->cost += (double)span_cost(&span);
        double lo = part->weight * (double)span.lo;
        double hi = part->weight * (double)span.hi;
        double bound = fmax(0, fmax(lo, hi));
        part->reach = fmax(part->reach, bound);
        most = fmax(most, fmax(fabs(lo), fabs(hi)));
        window_add(w->run->bounds, window, bound);
    }
    *magnitude += most;
    return true;
}

/* The dearest for what they reach first. */
static int by_cost(const void *a, const void *b)
{
    const struct walk_part *left = a;
    const struct walk_part *right = b;
    double l = left->cost * right->reach;
    double r = right->cost * left->reach;
    return (l < r) - (l > r);
}

static void prepare(struct window_walk *w)
{
    size_t windows = sparse_lists_windows(w->l);
    for (size_t i = 0; i < windows; i++) {
        w->run->bounds[i] = -1; /* no list touches it */
    }
    double magnitude = 0;
    for (size_t i = 0; i < w->run->q->vector.len; i++) {
        w->parts_len += part_init(w, i, &w->run->parts[w->parts_len], &magnitude);
    }
    w->scale = magnitude > 0 ? 1 / magnitude : 0;
    w->slack = (double)(w->parts_len + 8) * (double)FLT_EPSILON;
    for (size_t i = 0; i < windows; i++) {
        if (w->run->bounds[i] >= 0) {
            struct near item = { .key = -sparse__score(w->run->bounds[i]), .row = (uint32_t)i };
            near_heap_push(NEAR_MIN, w->run->windows, w->windows_len++, item);
        }
    }
    qsort(w->run->parts, w->parts_len, sizeof(*w->run->parts), by_cost);
}

/* The block of the list in a window; false when it has none. */
static bool find_span(const struct window_walk *w, const struct sparse_list *list, uint32_t window,
                      struct sparse_span *out)
{
    uint32_t low = 0;
    uint32_t high = list->blocks_len;
    if (high == sparse_lists_windows(w->l)) { /* it has one in each */
        low = window;
        high = window;
    }
    LOWER_BOUND(low, high, list->blocks[low].window < window);
    return low < list->blocks_len && list->blocks[low].window == window &&
           sparse_list_span(list, low, out);
}

static void enter_window(struct window_walk *w, uint32_t window)
{
    w->first_row = window << w->l->window_bits;
    w->rest = 0;
    w->added = 0;
    w->thin = true;
    w->marked = false;
    w->candidates_len = 0;
    for (size_t i = 0; i < w->parts_len; i++) {
        struct walk_part *part = &w->run->parts[i];
        part->left_out = false;
        if (!find_span(w, &part->list, window, &part->span)) {
            part->span.postings = 0;
            part->bound = 0;
            continue;
        }
        double factor = part->weight * w->scale;
        double step = factor * sparse_step(part->span.lo, part->span.hi);
        double lo = factor * (double)part->span.lo;
        part->bound = fmax(0, fmax(lo, factor * (double)part->span.hi));
        part->base = (float)(part->weight < 0 ? lo - 2 * step : lo - step);
        part->step = (float)step;
    }
}

/* True when the part has postings among those added. */
static bool is_added(const struct walk_part *part)
{
    return part->span.postings > 0 && !part->left_out;
}

/* Leaves sums and bits clear. */
static void leave_window(struct window_walk *w)
{
    size_t rows = (size_t)w->place_mask + 1;
    if (w->marked) {
        memset(w->s->bits, 0, rows / 8);
    }
    if (!w->thin) {
        memset(w->s->sums, 0, rows * sizeof(*w->s->sums));
        return;
    }
    for (size_t i = 0; i < w->parts_len; i++) {
        const struct walk_part *part = &w->run->parts[i];
        for (size_t j = 0; is_added(part) && j < part->span.postings; j++) {
            w->s->sums[part->span.places[j] & w->place_mask] = 0;
        }
    }
}

static void add_thin(float *restrict sums, uint32_t mask, const struct walk_part *part)
{
    const uint16_t *restrict places = part->span.places;
    const uint8_t *restrict codes = part->span.codes;
    const size_t len = part->span.postings;
    const float base = part->base;
    const float step = part->step;
    for (size_t i = 0; i < len; i++) {
        sums[places[i] & mask] += base + step * (float)codes[i];
    }
}

/* The compiler goes 16 rows a step, which it would not with a branch, nor if it had to think that
 * the bytes and what is written might be the same. */
static void add_dense(float *restrict sums, const struct walk_part *part)
{
    const uint8_t *restrict codes = part->span.codes;
    const size_t len = part->span.rows;
    const float base = part->base;
    const float step = part->step;
    for (size_t i = 0; i < len; i++) {
        int code = codes[i];
        sums[i] += base * (float)(code != 0) + step * (float)code;
    }
}

/* Adds the list's block to the sums. */
static enum shoal_err add(struct window_walk *w, const struct walk_part *part, struct errbuf *why)
{
    if (part->span.postings == 0) {
        return SHOAL_OK;
    }
    if (part->span.places != NULL) {
        add_thin(w->s->sums, w->place_mask, part);
    } else {
        add_dense(w->s->sums, part);
    }
    size_t cost = span_cost(&part->span);
    w->added += cost;
    w->thin &= part->span.places != NULL && w->added <= w->place_mask / ROWS_PER_COST;
    return sparse_run_spend(w->run, cost, why);
}

static void mark(struct window_walk *w, uint32_t place)
{
    w->s->bits[place / 64] |= UINT64_C(1) << (place % 64);
}

static void mark_all(struct window_walk *w, const struct walk_part *part)
{
    const struct sparse_span *span = &part->span;
    if (span->postings == 0) {
        return;
    }
    for (size_t i = 0; span->places != NULL && i < span->postings; i++) {
        mark(w, span->places[i] & w->place_mask);
    }
    for (size_t i = 0; span->places == NULL && i < span->rows; i++) {
        if (span->codes[i] != 0) {
            mark(w, (uint32_t)i);
        }
    }
}

/* What a scaled sum must reach for the row to be a candidate. False when there is no such bar, or
 * rows that no list touched would reach it. */
static bool find_room(const struct window_walk *w, double *room)
{
    float bar = 0;
    bool has = sparse_run_bar(w->run, &bar);
    *room = (double)bar * w->scale - w->slack;
    return has && *room > 0;
}

static void push_candidate(struct window_walk *w, uint32_t place)
{
    assert(w->candidates_len <= w->place_mask); /* no row comes twice */
    uint32_t row = w->first_row + place;
    if (row < w->l->rows && filter_allows(w->run->q->filter, w->l->rows, row)) {
        w->s->candidates[w->candidates_len++] = (struct near){ .key = -w->s->sums[place],
                                                               .row = row };
    }
}

static size_t count_sums(const float *sums, size_t len, float least)
{
    uint32_t count = 0;
    for (size_t i = 0; i < len; i++) {
        count += sums[i] >= least;
    }
    return count;
}

static void collect_by_rows(struct window_walk *w, float least)
{
    const float *sums = w->s->sums;
    for (uint32_t at = 0; at <= w->place_mask; at += SUMS_STEP) {
        if (count_sums(sums + at, SUMS_STEP, least) == 0) {
            continue;
        }
        for (uint32_t place = at; place < at + SUMS_STEP; place++) {
            if (sums[place] >= least) {
                push_candidate(w, place);
            }
        }
    }
}

static void collect_by_postings(struct window_walk *w, float least)
{
    assert(w->thin);
    w->marked = true; /* since a row may lie in several lists */
    for (size_t i = 0; i < w->parts_len; i++) {
        const struct walk_part *part = &w->run->parts[i];
        for (size_t j = 0; is_added(part) && j < part->span.postings; j++) {
            uint32_t place = part->span.places[j] & w->place_mask;
            if (w->s->sums[place] >= least && (w->s->bits[place / 64] >> (place % 64) & 1) == 0) {
                mark(w, place);
                push_candidate(w, place);
            }
        }
    }
}

/* Drops candidates whose sum does not reach `least`. */
static void sift(struct window_walk *w, float least)
{
    size_t len = 0;
    for (size_t i = 0; i < w->candidates_len; i++) {
        struct near item = w->s->candidates[i];
        item.key = -w->s->sums[item.row & w->place_mask];
        w->s->candidates[len] = item;
        len += -item.key >= least;
    }
    w->candidates_len = len;
}

/* Chooses the lists to leave out, and adds the others. */
static enum shoal_err add_essential(struct window_walk *w, double room, struct errbuf *why)
{
    for (size_t i = 0; i < w->parts_len; i++) {
        struct walk_part *part = &w->run->parts[i];
        part->left_out = w->rest + part->bound < room;
        w->rest += part->left_out ? part->bound : 0;
    }
    for (size_t i = 0; i < w->parts_len; i++) {
        if (!w->run->parts[i].left_out) {
            enum shoal_err rc = add(w, &w->run->parts[i], why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

/* Adds lists that were left out for as long as one costs less than comparing `rows` rows, the
 * cheapest for their bound first; but no more at a time than a look through the sums costs. False
 * in *any when none was added. */
static enum shoal_err add_more(struct window_walk *w, size_t rows, bool *any, struct errbuf *why)
{
    size_t until = w->added + w->place_mask / ROWS_PER_COST;
    *any = false;
    for (size_t i = w->parts_len; i-- > 0 && w->added <= until;) {
        struct walk_part *part = &w->run->parts[i];
        if (!part->left_out || part->bound == 0) {
            continue;
        }
        if (span_cost(&part->span) >= rows * COMPARE_COST) {
            break;
        }
        part->left_out = false;
        *any = true;
        w->rest = fmax(0, w->rest - part->bound);
        enum shoal_err rc = add(w, part, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Finds the rows that may matter, adding lists while there are many. */
static enum shoal_err find_candidates(struct window_walk *w, double room, struct errbuf *why)
{
    enum shoal_err rc = add_essential(w, room, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (bool any = true; any && !w->thin;) {
        rc = add_more(w, count_sums(w->s->sums, (size_t)w->place_mask + 1, (float)(room - w->rest)),
                      &any, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (!w->thin) {
        collect_by_rows(w, (float)(room - w->rest));
        return SHOAL_OK;
    }
    collect_by_postings(w, (float)(room - w->rest));
    for (bool any = true; any;) {
        rc = add_more(w, w->candidates_len, &any, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        sift(w, (float)(room - w->rest));
    }
    return SHOAL_OK;
}

/* What a sum must reach to be among the k best of the candidates; 0 when there are no more than k,
 * or when that is no more than what an untouched row has. */
static double find_cut(const struct window_walk *w)
{
    size_t k = w->run->top.k;
    if (w->candidates_len <= k) {
        return 0;
    }
    struct near *best = w->run->select;
    for (size_t i = 0; i < w->candidates_len; i++) {
        struct near item = w->s->candidates[i];
        if (i < k) {
            near_heap_push(NEAR_MAX, best, i, item);
        } else if (near_before(item, best[0])) {
            near_heap_replace(NEAR_MAX, best, k, item);
        }
    }
    double steps = 0;
    for (size_t i = 0; i < w->parts_len; i++) {
        const struct walk_part *part = &w->run->parts[i];
        steps += part->span.postings > 0 ? fabs((double)part->step) : 0;
    }
    return fmax(0, -(double)best[0].key - steps - 2 * w->slack);
}

/* The candidates are all rows that any list touches. */
static void collect_touched(struct window_walk *w)
{
    w->marked = true;
    w->candidates_len = 0;
    for (size_t i = 0; i < w->parts_len; i++) {
        mark_all(w, &w->run->parts[i]);
    }
    for (uint32_t word = 0; word <= w->place_mask / 64; word++) {
        for (uint64_t bits = w->s->bits[word]; bits != 0; bits &= bits - 1) {
            push_candidate(w, word * 64 + (uint32_t)__builtin_ctzll(bits));
        }
    }
}

/* As find_candidates, where there is no bar above zero. `room` counts when there is a bar. */
static enum shoal_err find_candidates_low(struct window_walk *w, double room, struct errbuf *why)
{
    float bar = 0;
    for (size_t i = 0; i < w->parts_len; i++) {
        enum shoal_err rc = add(w, &w->run->parts[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (sparse_run_bar(w->run, &bar)) {
        collect_touched(w);
        sift(w, (float)room);
        return SHOAL_OK;
    }
    collect_by_rows(w, FLT_MIN);
    double cut = find_cut(w);
    if (cut == 0) {
        collect_touched(w);
        cut = find_cut(w);
    }
    if (cut > 0) {
        sift(w, (float)cut);
    }
    return SHOAL_OK;
}

static void fetch_ahead(const struct window_walk *w, size_t i)
{
    if (i + SPARSE_FETCH_PLACES < w->candidates_len) {
        sparse_run_fetch_place(w->run, w->s->candidates[i + SPARSE_FETCH_PLACES].row);
    }
    if (i + SPARSE_FETCH_ROWS < w->candidates_len) {
        sparse_run_fetch(w->run, w->s->candidates[i + SPARSE_FETCH_ROWS].row);
    }
}

/* The best first, so that the bar rises soon and few of the others are compared. */
static void sort_candidates(struct window_walk *w)
{
    for (size_t i = 0; i < w->candidates_len; i++) {
        near_heap_push(NEAR_MAX, w->s->candidates, i, w->s->candidates[i]);
    }
    near_heap_sort(w->s->candidates, w->candidates_len);
}

static enum shoal_err compare_candidates(struct window_walk *w, struct errbuf *why)
{
    sort_candidates(w);
    for (size_t i = 0; i < w->candidates_len; i++) {
        fetch_ahead(w, i);
        double room = 0;
        if (find_room(w, &room) && -(double)w->s->candidates[i].key < room - w->rest) {
            break; /* the bar is above what is left by now */
        }
        sparse_run_compare(w->run, w->s->candidates[i].row);
        enum shoal_err rc = sparse_run_spend(w->run, 0, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err search_window(struct window_walk *w, uint32_t window, struct errbuf *why)
{
    double room = 0;
    enter_window(w, window);
    enum shoal_err rc = find_room(w, &room) ? find_candidates(w, room, why)
                                            : find_candidates_low(w, room, why);
    if (rc != SHOAL_OK) {
        w->thin = false; /* it ended before all blocks were added that were to be */
        goto done;
    }
    rc = compare_candidates(w, why);
done:
    leave_window(w);
    return rc;
}

enum shoal_err sparse_walk(const struct sparse_lists *l, struct sparse_scratch *scratch,
                           struct sparse_run *run, struct errbuf *why)
{
    struct window_walk w = {
        .l = l, .s = scratch, .run = run, .place_mask = (UINT32_C(1) << l->window_bits) - 1
    };
    prepare(&w);
    while (w.windows_len > 0) {
        struct near best = near_heap_pop(NEAR_MIN, run->windows, w.windows_len--);
        if (!sparse_run_wants(run, -best.key)) {
            break;
        }
        enum shoal_err rc = search_window(&w, best.row, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}
