/* The multivector spaces of a segment.
 *
 * The vectors of a row lie together, rows by ordinal, so that a row is compared at one stretch. The
 * index is of single vectors, in an order of its own; it has their codes and not the floats, since
 * what it finds is only where to look:
 *
 *     each vector of the query -> its nearest by codes -> the rows they belong to
 *     rows by the sum of what they were found with, a vector that did not find them counting as
 *     the farthest that it found (as in PLAID, Santhanam et al., 2022)
 *     the best of them -> compared whole (index/max_sim.h)
 *
 * The more rows there are, the more of them look alike by their finds. So both counts grow with the
 * root of the segment's size (bench/colbert.py). Where there are few rows, or few that a filter
 * lets through, all are compared. */
#include "base/mem.h"
#include "index/max_sim.h"
#include "index/scan.h"
#include "shard/segment/segment_file.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <sys/param.h>

/* What each vector of the query looks for at least, and how many finds there may be in all. */
#define NEAREST_MIN 64u
#define FINDS_MAX (1u << 20)
/* Rows that are compared whole, for each hit that is asked for, and at least. */
#define WHOLE_PER_HIT 8u
#define WHOLE_MIN 128u
/* Times the root of the rows; and the root of the vectors for each that is looked for. */
#define WHOLE_PER_ROOT 4
#define ROOT_PER_NEAREST 12

/* A row that one vector of the query has found. */
struct find {
    uint32_t ordinal;
    uint32_t asked; /* number of the query's vector */
    float score;
};

struct multi_search {
    const struct segment *s;
    uint32_t i;
    const struct index_query *q;
    const float *vectors; /* of the query */
    uint32_t vectors_len;
    uint32_t dim;
    enum distance distance;
    struct topk top;
    struct find *finds;
    size_t finds_len;
    double *floors; /* by the query's vector: what not to have found a row adds */
};

/* --- opening ---------------------------------------------------------------------------------- */

enum shoal_err segment__open_multi(struct segment *s, uint32_t i, struct errbuf *why)
{
    struct open_space *space = &s->spaces[i];
    const struct segment_space *m = &s->m.spaces[i];
    struct errbuf part_why;
    err_clear(&part_why);
    if (space->parts[SPACE_INDEX].len == 0) {
        return SHOAL_OK;
    }
    enum space_part part = SPACE_INDEX;
    enum shoal_err rc = index_open(&m->index, NULL, segment__space_items(m),
                                   space->parts[SPACE_INDEX], &space->index, &part_why);
    if (rc != SHOAL_OK) {
        goto unfit;
    }
    part = SPACE_CODES;
    rc = index_add_codes(space->index, &m->index, space->parts[SPACE_CODES], &part_why);
    if (rc != SHOAL_OK) {
        goto unfit;
    }
    return SHOAL_OK;
unfit:
    index_close(space->index); /* without its codes it has nothing to go by */
    space->index = NULL;
    space->lacks_index = true;
    return segment__do_without(s, i, part, rc, &part_why, why);
}

/* The file is trusted no further than its lengths. */
static bool rows_of(const struct segment *s, uint32_t i, uint32_t ordinal, uint32_t *begin,
                    uint32_t *len)
{
    assert(ordinal < s->m.rows);
    const uint32_t *begins = segment__places(s, i, SPACE_POSITIONS);
    const uint32_t end = begins[ordinal + 1];
    *begin = begins[ordinal];
    *len = end - *begin;
    return *begin < end && end <= segment__space_items(&s->m.spaces[i]);
}

const void *segment__multi_vector(const struct segment *s, uint32_t i, uint32_t ordinal,
                                  uint32_t *len)
{
    uint32_t begin;
    uint32_t n;
    const uint32_t dim = s->m.spaces[i].index.dim;
    *len = 0;
    if (!rows_of(s, i, ordinal, &begin, &n) || (uint64_t)n * dim > VECTOR_WORDS_MAX) {
        return NULL;
    }
    *len = n * dim;
    return packed_from(segment__vectors(s, i), begin).at;
}

/* --- checking --------------------------------------------------------------------------------- */

static enum shoal_err verify_begins(const struct segment *s, uint32_t i, struct errbuf *why)
{
    const struct segment_space *m = &s->m.spaces[i];
    const uint32_t *begins = segment__places(s, i, SPACE_POSITIONS);
    uint32_t rows = 0;
    bool ordered = begins[0] == 0 && begins[s->m.rows] == segment__space_items(m);
    for (uint32_t at = 0; at < s->m.rows && ordered; at++) {
        ordered = begins[at] <= begins[at + 1] &&
                  (uint64_t)(begins[at + 1] - begins[at]) * m->index.dim <= VECTOR_WORDS_MAX;
        rows += begins[at] < begins[at + 1];
    }
    return ordered && rows == m->rows
               ? SHOAL_OK
               : segment__unfit_space(s, why, i, SPACE_POSITIONS, "they are not beginnings");
}

/* Each row has as many places in the index as it has vectors. */
static enum shoal_err verify_owners(const struct segment *s, uint32_t i, struct errbuf *why)
{
    const uint32_t *begins = segment__places(s, i, SPACE_POSITIONS);
    const uint32_t *ordinals = segment__places(s, i, SPACE_ORDINALS);
    const uint32_t items = segment__space_items(&s->m.spaces[i]);
    uint32_t *counts = mem_calloc(s->m.rows, sizeof(*counts));
    bool fits = true;
    if (counts == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory to check %" PRIu32 " rows", s->m.rows);
    }
    for (uint32_t at = 0; at < items && fits; at++) {
        fits = ordinals[at] < s->m.rows;
        if (fits) {
            counts[ordinals[at]]++;
        }
    }
    for (uint32_t at = 0; at < s->m.rows && fits; at++) {
        fits = counts[at] == begins[at + 1] - begins[at];
    }
    mem_free(counts);
    return fits ? SHOAL_OK
                : segment__unfit_space(s, why, i, SPACE_ORDINALS, "they are not the vectors' rows");
}

enum shoal_err segment__verify_multi(const struct segment *s, uint32_t i, struct errbuf *why)
{
    enum shoal_err rc = verify_begins(s, i, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (uint32_t at = 0; at < segment__space_items(&s->m.spaces[i]); at++) {
        if (packed_check(packed_from(segment__vectors(s, i), at), why) != SHOAL_OK) {
            return segment__unfit_space(s, why, i, SPACE_VECTORS, "one is not fit to be searched");
        }
    }
    if (s->spaces[i].index == NULL) {
        return SHOAL_OK;
    }
    rc = verify_owners(s, i, why);
    return rc == SHOAL_OK ? index_validate(s->spaces[i].index, why) : rc;
}

/* --- search ----------------------------------------------------------------------------------- */

static bool is_allowed(const struct index_filter *f, uint32_t ordinal)
{
    return f == NULL || (f->allowed[ordinal / 8] >> (ordinal % 8) & 1) != 0;
}

static void compare_row(struct multi_search *m, uint32_t ordinal)
{
    uint32_t len;
    struct packed row = segment__vectors(m->s, m->i);
    row.at = segment__multi_vector(m->s, m->i, ordinal, &len);
    if (row.at != NULL) {
        topk_push(&m->top, ordinal,
                  max_sim(m->distance, m->vectors, m->vectors_len, row, len / m->dim));
    }
}

static void compare_all(struct multi_search *m)
{
    for (uint32_t ordinal = 0; ordinal < m->s->m.rows; ordinal++) {
        if (is_allowed(m->q->filter, ordinal)) {
            compare_row(m, ordinal);
        }
    }
}

/* The filter in the terms of the index. */
static struct index_filter filter_in(const struct multi_search *m)
{
    struct index_filter f = *m->q->filter;
    const uint32_t items = segment__space_items(&m->s->m.spaces[m->i]);
    f.bit_of = segment__places(m->s, m->i, SPACE_ORDINALS);
    f.row_of = NULL;
    f.bits_len = m->s->m.rows;
    f.allowed_len = 0;
    for (uint32_t at = 0; at < items; at++) {
        f.allowed_len += f.bit_of[at] < f.bits_len && is_allowed(&f, f.bit_of[at]);
    }
    return f;
}

/* What one vector of the query finds. */
static enum shoal_err find_rows(struct multi_search *m, const struct index_filter *filter,
                                uint32_t asked, size_t k, struct index_hit *hits,
                                struct errbuf *why)
{
    struct index_query q = *m->q;
    size_t n = 0;
    const uint32_t *ordinals = segment__places(m->s, m->i, SPACE_ORDINALS);
    const struct segment_ties ties = { m->s, ordinals };
    q.ties = segment__tie_order(&ties);
    q.vector = m->vectors + (size_t)asked * m->dim;
    q.k = k;
    q.filter = filter;
    q.no_rescore = true;
    q.ignore_codes = false;
    enum shoal_err rc = index_search(m->s->spaces[m->i].index, &q, hits, &n, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    m->floors[asked] = n == 0 ? 0 : max_sim_part(m->distance, hits[n - 1].score);
    for (size_t j = 0; j < n; j++) {
        if (ordinals[hits[j].row] >= m->s->m.rows) {
            return segment__unfit_space(m->s, why, m->i, SPACE_ORDINALS, "one is out of range");
        }
        m->finds[m->finds_len++] = (struct find){ .ordinal = ordinals[hits[j].row],
                                                  .asked = asked,
                                                  .score = hits[j].score };
    }
    return SHOAL_OK;
}

/* By row, then by the query's vector. (Best first is kept by what follows, not by the sort.) */
static int compare_finds(const void *a, const void *b)
{
    const struct find *x = a;
    const struct find *y = b;
    if (x->ordinal != y->ordinal) {
        return x->ordinal < y->ordinal ? -1 : 1;
    }
    return x->asked < y->asked ? -1 : x->asked > y->asked;
}

/* The sum for the finds of one row, begin..end-1. */
static double sum_of(const struct multi_search *m, size_t begin, size_t end, double floors)
{
    double sum = floors;
    for (size_t at = begin; at < end;) {
        const uint32_t asked = m->finds[at].asked;
        float best = m->finds[at].score;
        for (; at < end && m->finds[at].asked == asked; at++) {
            const float score = m->finds[at].score;
            best = distance_better(m->distance, score, best) ? score : best;
        }
        sum += max_sim_part(m->distance, best) - m->floors[asked];
    }
    return sum;
}

static size_t allowed_rows(const struct multi_search *m)
{
    return m->q->filter == NULL ? m->s->m.rows : m->q->filter->allowed_len;
}

static enum shoal_err compare_found(struct multi_search *m, struct errbuf *why)
{
    const size_t whole = MAX(MAX(m->q->k * WHOLE_PER_HIT, WHOLE_MIN),
                             (size_t)(WHOLE_PER_ROOT * sqrt((double)allowed_rows(m))));
    struct scan_hit *room = mem_array(whole, sizeof(*room));
    struct topk rows;
    double floors = 0;
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    for (uint32_t j = 0; j < m->vectors_len; j++) {
        floors += m->floors[j];
    }
    topk_init(&rows, DISTANCE_MANHATTAN, room, whole); /* the sum is better when lower */
    rows.ties = m->top.ties;
    qsort(m->finds, m->finds_len, sizeof(*m->finds), compare_finds);
    for (size_t begin = 0, end = 0; begin < m->finds_len; begin = end) {
        const uint32_t ordinal = m->finds[begin].ordinal;
        while (end < m->finds_len && m->finds[end].ordinal == ordinal) {
            end++;
        }
        topk_push(&rows, ordinal, (float)sum_of(m, begin, end, floors));
    }
    for (size_t j = 0; j < rows.len; j++) {
        compare_row(m, (uint32_t)rows.hits[j].row);
    }
    mem_free(room);
    return SHOAL_OK;
}

/* How many vectors each of the query's looks for. */
static size_t nearest_len(const struct multi_search *m)
{
    size_t k = m->q->k > NEAREST_MIN ? m->q->k : NEAREST_MIN;
    k = m->q->ef > k ? m->q->ef : k;
    k = MAX(k, (size_t)sqrt(segment__space_items(&m->s->m.spaces[m->i])) / ROOT_PER_NEAREST);
    const size_t most = FINDS_MAX / m->vectors_len > NEAREST_MIN ? FINDS_MAX / m->vectors_len
                                                                 : NEAREST_MIN;
    k = k < most ? k : most;
    return k < SEARCH_K_MAX ? k : SEARCH_K_MAX;
}

static enum shoal_err search_by_index(struct multi_search *m, struct errbuf *why)
{
    const size_t k = nearest_len(m);
    struct index_filter filter = { 0 };
    struct index_hit *hits = mem_array(k, sizeof(*hits));
    m->finds = mem_array(k * m->vectors_len, sizeof(*m->finds));
    m->floors = mem_array(m->vectors_len, sizeof(*m->floors));
    enum shoal_err rc = SHOAL_OK;
    if (hits == NULL || m->finds == NULL || m->floors == NULL) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory for a search");
        goto done;
    }
    if (m->q->filter != NULL) {
        filter = filter_in(m);
    }
    for (uint32_t j = 0; j < m->vectors_len; j++) {
        rc = find_rows(m, m->q->filter == NULL ? NULL : &filter, j, k, hits, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    rc = compare_found(m, why);
done:
    mem_free(hits);
    mem_free(m->finds);
    mem_free(m->floors);
    return rc;
}

/* Whether all rows that count may as well be compared. */
static bool has_few_rows(const struct multi_search *m)
{
    return allowed_rows(m) <= WHOLE_MIN + m->q->k * WHOLE_PER_HIT;
}

enum shoal_err segment_search_multi(const struct segment *s, uint32_t space, const float *vectors,
                                    uint32_t len, const struct index_query *q,
                                    struct index_hit *hits, size_t *n_out, struct errbuf *why)
{
    *n_out = 0;
    TRY(segment__make_whole(&s, space, why));
    struct multi_search m = { .s = s, .q = q, .vectors = vectors };
    if (!segment__find_space(s, space, &m.i)) {
        return SHOAL_OK;
    }
    const struct index_config *index = &s->m.spaces[m.i].index;
    const bool otherwise = q->distance != 0 && !distance_equal(q->distance, index->distance);
    m.dim = index->dim;
    m.distance = otherwise ? q->distance : index->distance;
    m.vectors_len = len / index->dim;
    struct scan_hit *room = mem_array(q->k, sizeof(*room));
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu hits", q->k);
    }
    const struct segment_ties ties = { s, NULL };
    topk_init(&m.top, m.distance, room, q->k);
    m.top.ties = segment__tie_order(&ties);
    enum shoal_err rc = SHOAL_OK;
    if (q->exact || q->ignore_codes || otherwise || s->spaces[m.i].index == NULL ||
        has_few_rows(&m)) {
        compare_all(&m);
    } else {
        rc = search_by_index(&m, why);
    }
    topk_finish(&m.top);
    for (size_t j = 0; j < m.top.len && rc == SHOAL_OK; j++) {
        hits[j] = (struct index_hit){ .row = (uint32_t)m.top.hits[j].row,
                                      .score = m.top.hits[j].score };
    }
    *n_out = rc == SHOAL_OK ? m.top.len : 0;
    mem_free(room);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "segment %" PRIu64, s->m.id);
}
