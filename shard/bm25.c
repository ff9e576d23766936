#include "shard/bm25.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/work.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Sums in another order round differently, so bounds are compared with a floor that is lower by
 * this share for each word. */
#define ROUNDING 5e-7F
#define LENGTH_SLACK 1e-5
/* A binary search takes about as long as a pass over so many listed rows. */
#define SEARCH_ROWS 24U
/* So few allowed rows of a block are all taken for candidates. */
#define ALLOWED_FEW 256U
/* With more candidates, their bitmap is intersected with that of a group. */
#define CANDIDATES_MANY 1024U
/* The best candidates are scored in full once there are so many for each hit. */
#define CANDIDATES_FOR_A_HIT 64U
/* So many rows are admitted at once. */
#define ADMITTED_ROWS 256U

struct bm25_term {
    float weight;
    float left; /* the greatest bound of its steps that come later, while these are planned */
};

/* One group of a word. */
struct bm25_step {
    struct word_group group;
    struct bm25_term *term;
    float bound;  /* the most that it adds to a row */
    float others; /* the most that later steps add to a row of this group */
    float rest;   /* the most that they add to any row */
};

struct bm25_candidate {
    float sum;
    float norm; /* 1 - b + b * length / mean length */
    uint32_t row;
};

/* It stays below the size for which each search would map fresh pages (mem_return_large). */
struct bm25_ranking {
    const struct shard_text *q;
    struct topk *top;
    struct bm25_term *terms; /* in the order of the query */
    struct scan_hit *room;   /* for as many hits as `top` */
    float floor;             /* A row whose score is below it is not among the best. */

    /* Of the segment under way. */
    struct word_match match;
    struct bm25_step *steps; /* by falling bound */
    size_t steps_len, steps_cap;
    struct bm25_candidate *candidates;
    uint16_t *found; /* the rows that find_in_group has listed; one more than `cap` */
    uint32_t len, cap;
    uint64_t is_candidate[ROWS_WORDS];
    uint16_t place[ROWS_BLOCK]; /* among the candidates; set only for these */
};

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the scores of texts");
}

static float bound_of(const struct shard_text *q, float weight, const struct word_group *g)
{
    return bm25_score(q, weight, g->times, bm25_norm(q, g->length_min));
}

/* --- candidates ------------------------------------------------------------------------------- */

static bool make_room(struct bm25_ranking *r, uint32_t more)
{
    const uint32_t needed = r->len + more < ROWS_BLOCK ? r->len + more : ROWS_BLOCK;
    if (needed <= r->cap) {
        return true;
    }
    const uint32_t cap = needed > 2 * r->cap ? needed : 2 * r->cap;
    struct bm25_candidate *grown = mem_realloc(r->candidates,
                                               (cap + 1) * (sizeof(*grown) + sizeof(*r->found)));
    if (grown == NULL) {
        return false;
    }
    r->candidates = grown;
    r->found = (uint16_t *)(grown + cap);
    r->cap = cap;
    return true;
}

static inline void add_candidate(struct bm25_ranking *r, uint32_t row, float sum, float norm)
{
    r->is_candidate[row / 64] |= (uint64_t)1 << (row % 64);
    r->place[row] = (uint16_t)r->len;
    r->candidates[r->len++] = (struct bm25_candidate){ .sum = sum, .norm = norm, .row = row };
}

/* Drops the candidates that stay below the floor even if they gain `rest`. */
static void prune(struct bm25_ranking *r, float rest)
{
    const float least = r->floor - rest;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < r->len; i++) {
        const struct bm25_candidate c = r->candidates[i];
        const bool goes = c.sum < least;
        r->is_candidate[c.row / 64] ^= (uint64_t)goes << (c.row % 64);
        r->place[c.row] = (uint16_t)kept;
        r->candidates[kept] = c;
        kept += !goes;
    }
    r->len = kept;
}

/* The k-th best row has at least this score. */
static void raise_floor_under(struct bm25_ranking *r, float score)
{
    const float floor = score * (1 - ROUNDING * (float)(r->q->len + 1));
    r->floor = floor > r->floor ? floor : r->floor;
}

static void raise_floor_to(struct bm25_ranking *r, const struct topk *best)
{
    if (best->len == best->k) {
        raise_floor_under(r, best->hits[0].score);
    }
}

/* Sums only grow, so the k-th best of them is a floor before any row has its whole score. */
static void raise_floor(struct bm25_ranking *r)
{
    struct topk best;
    topk_init(&best, DISTANCE_DOT, r->room, r->top->k);
    for (uint32_t i = 0; i < r->len; i++) {
        if (r->candidates[i].sum > r->floor) {
            topk_push(&best, i, r->candidates[i].sum);
            raise_floor_to(r, &best);
        }
    }
}

/* --- adding a word to the candidates ---------------------------------------------------------- */

static inline bool is_listed(const uint16_t *rows, uint32_t len, uint32_t row)
{
    for (; len > 1; len -= len / 2) {
        rows += rows[len / 2] <= row ? len / 2 : 0;
    }
    return *rows == row;
}

/* Lists the candidates that are in the group, and returns how many there are. About every other
 * one is, so the loops do not branch on it. *steps is the work that it took. */
static uint32_t find_in_group(struct bm25_ranking *r, const struct rows_block *group,
                              uint32_t *steps)
{
    const struct bm25_candidate *candidates = r->candidates;
    const uint16_t *rows = group->data;
    uint16_t *found = r->found;
    uint32_t len = 0;
    if (group->dense && r->len > CANDIDATES_MANY) {
        const uint64_t *words = group->data;
        for (uint32_t i = 0; i < ROWS_WORDS; i++) {
            for (uint64_t both = words[i] & r->is_candidate[i]; both != 0; both &= both - 1) {
                found[len++] = (uint16_t)(i * 64 + (uint32_t)__builtin_ctzll(both));
            }
        }
        *steps = ROWS_WORDS + len;
    } else if (group->dense) {
        const uint64_t *words = group->data;
        *steps = r->len;
        for (uint32_t i = 0; i < *steps; i++) {
            found[len] = (uint16_t)candidates[i].row;
            len += rows_bit(words, candidates[i].row);
        }
    } else if (r->len * SEARCH_ROWS < group->len) {
        *steps = r->len * SEARCH_ROWS;
        for (uint32_t i = 0; i < r->len; i++) {
            found[len] = (uint16_t)candidates[i].row;
            len += is_listed(rows, group->len, candidates[i].row);
        }
    } else {
        *steps = group->len;
        for (uint32_t i = 0; i < *steps; i++) {
            found[len] = rows[i];
            len += rows_bit(r->is_candidate, rows[i]);
        }
    }
    return len;
}

/* Returns the steps that it took. */
static uint32_t add_group(struct bm25_ranking *r, float weight, const struct word_group *g)
{
    const struct shard_text q = *r->q;
    const float times = g->times;
    uint32_t steps = 0;
    const uint32_t len = find_in_group(r, &g->rows, &steps);
    for (uint32_t i = 0; i < len; i++) {
        struct bm25_candidate *c = &r->candidates[r->place[r->found[i]]];
        c->sum += bm25_score(&q, weight, times, c->norm);
    }
    return steps;
}

static void add_term(struct bm25_ranking *r, float weight, struct word_entry entry)
{
    uint64_t steps = 0;
    for (struct word_group g; r->len > 0 && word_entry_next(&entry, &g);) {
        steps += add_group(r, weight, &g);
    }
    (void)work_spend(steps); /* rank_segment looks at the meter. */
}

static float score_in_full(const struct bm25_ranking *r, const struct bm25_candidate *c)
{
    float sum = 0;
    for (size_t i = 0; i < r->q->len; i++) {
        struct word_entry entry = r->match.entries[i];
        for (struct word_group g; word_entry_next(&entry, &g);) {
            if (g.rows.dense ? rows_bit(g.rows.data, c->row)
                             : is_listed(g.rows.data, g.rows.len, c->row)) {
                sum += bm25_score(r->q, r->terms[i].weight, g.times, c->norm);
                break;
            }
        }
    }
    return sum;
}

/* The sums of a long query lack most of its words at first, and so give a low floor. The whole
 * scores of the best candidates give one that is near the last. */
static void raise_floor_in_full(struct bm25_ranking *r)
{
    struct topk best;
    float least = INFINITY;
    topk_init(&best, DISTANCE_DOT, r->room, r->top->k);
    for (uint32_t i = 0; i < r->len; i++) {
        topk_push(&best, i, r->candidates[i].sum);
    }
    assert(best.len == best.k);
    for (size_t i = 0; i < best.len; i++) {
        least = fminf(least, score_in_full(r, &r->candidates[best.hits[i].row]));
    }
    raise_floor_under(r, least);
    (void)work_spend(r->len + best.len * r->steps_len);
}

/* --- new candidates --------------------------------------------------------------------------- */

struct bm25_admission {
    struct shard_text q;
    float weight, times;
    float others;      /* as in its step */
    float length_max;  /* A longer text gets too little from the word. */
    uint32_t raise_at; /* With so many candidates the floor is raised again. */
};

/* Solves the score for the length, and errs towards longer texts. */
static float length_max_for(const struct shard_text *q, float weight, float times, float least)
{
    if (least <= 0 || q->k * q->b <= 0) {
        return INFINITY;
    }
    const double most = (double)weight * times * (q->k + 1) / least * (1 + LENGTH_SLACK);
    return (float)(((most - times) / q->k - 1 + q->b) / q->b * q->mean * (1 + LENGTH_SLACK));
}

static uint32_t keep_allowed(const struct rows_block *allowed, const uint16_t *rows, uint32_t len,
                             uint16_t *out)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < len; i++) {
        out[kept] = rows[i];
        kept += allowed->dense ? rows_bit(allowed->data, rows[i])
                               : rows_block_has(allowed, rows[i]);
    }
    return kept;
}

/* The lengths are read in a loop of their own, so that their waits for memory overlap. Returns
 * false when out of memory. */
static bool admit_rows(struct bm25_ranking *r, struct bm25_admission *a, const uint16_t *rows,
                       uint32_t len)
{
    const struct word_segment *segment = r->match.segment;
    const bool allows_all = r->match.rows.len == segment->head.rows;
    float norms[ADMITTED_ROWS];
    float scores[ADMITTED_ROWS];
    uint16_t kept[ADMITTED_ROWS];
    uint32_t kept_len = 0;
    if (r->len >= a->raise_at) { /* The first rows of a long group shut most of its others out. */
        raise_floor(r);
        a->length_max = length_max_for(r->q, a->weight, a->times, r->floor - a->others);
        a->raise_at = 2 * r->len;
    }
    if (!make_room(r, len)) {
        return false;
    }
    if (!allows_all) {
        len = keep_allowed(&r->match.rows, rows, len, kept);
        rows = kept;
    }
    for (uint32_t i = 0; i < len; i++) {
        /* NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): a row is written before it counts */
        norms[i] = (float)word_segment_length(segment, rows[i]);
    }
    for (uint32_t i = 0; i < len; i++) {
        const bool is_new = (norms[i] <= a->length_max) & !rows_bit(r->is_candidate, rows[i]);
        norms[kept_len] = norms[i];
        kept[kept_len] = rows[i];
        kept_len += is_new;
    }
    for (uint32_t i = 0; i < kept_len; i++) {
        norms[i] = bm25_norm(&a->q, norms[i]);
        scores[i] = bm25_score(&a->q, a->weight, a->times, norms[i]);
    }
    for (uint32_t i = 0; i < kept_len; i++) {
        add_candidate(r, kept[i], scores[i], norms[i]);
    }
    return true;
}

static bool admit_bitmap(struct bm25_ranking *r, struct bm25_admission *a, const uint64_t *words)
{
    const uint64_t *allowed = r->match.rows.dense ? r->match.rows.data : words;
    uint16_t rows[ADMITTED_ROWS];
    uint32_t len = 0;
    for (uint32_t i = 0; i < ROWS_WORDS; i++) {
        for (uint64_t w = words[i] & allowed[i] & ~r->is_candidate[i]; w != 0; w &= w - 1) {
            rows[len++] = (uint16_t)(i * 64 + (uint32_t)__builtin_ctzll(w));
        }
        if (len > ADMITTED_ROWS - 64 || i + 1 == ROWS_WORDS) {
            if (!admit_rows(r, a, rows, len)) {
                return false;
            }
            len = 0;
        }
    }
    return true;
}

/* A row that was dropped may come back here with a part of its sum. It still cannot win, because
 * the sums of the last candidates are made anew. Returns false when out of memory. */
static bool admit_group(struct bm25_ranking *r, const struct bm25_step *step)
{
    const struct word_group *g = &step->group;
    const float weight = step->term->weight;
    struct bm25_admission a = {
        .q = *r->q,
        .weight = weight,
        .times = g->times,
        .others = step->others,
        .length_max = length_max_for(r->q, weight, g->times, r->floor - step->others),
        .raise_at = 2 * r->len + ADMITTED_ROWS / 2,
    };
    const uint16_t *rows = g->rows.data;
    bool has_memory = !g->rows.dense || admit_bitmap(r, &a, g->rows.data);
    for (uint32_t at = 0; has_memory && !g->rows.dense && at < g->rows.len; at += ADMITTED_ROWS) {
        const uint32_t left = g->rows.len - at;
        has_memory = admit_rows(r, &a, rows + at, left < ADMITTED_ROWS ? left : ADMITTED_ROWS);
    }
    (void)work_spend(2 * (uint64_t)g->rows.len);
    return has_memory;
}

static bool admit_allowed(struct bm25_ranking *r)
{
    const uint16_t *rows = r->match.rows.data;
    if (!make_room(r, r->match.rows.len)) {
        return false;
    }
    for (uint32_t i = 0; i < r->match.rows.len; i++) {
        const float length = (float)word_segment_length(r->match.segment, rows[i]);
        add_candidate(r, rows[i], 0, bm25_norm(r->q, length));
    }
    return true;
}

/* --- a segment -------------------------------------------------------------------------------- */

static bool list_steps(struct bm25_ranking *r)
{
    size_t len = 0;
    for (size_t i = 0; i < r->q->len; i++) {
        len += r->match.entries[i].groups_len;
    }
    if (ARRAY_RESERVE(NULL, r->steps, 0, &r->steps_cap, len) != SHOAL_OK) {
        return false;
    }
    r->steps_len = 0;
    for (struct bm25_term *t = r->terms; t < r->terms + r->q->len; t++) {
        t->left = 0;
        struct word_entry entry = r->match.entries[t - r->terms];
        for (struct word_group g; word_entry_next(&entry, &g);) {
            r->steps[r->steps_len++] =
                (struct bm25_step){ .group = g, .term = t, .bound = bound_of(r->q, t->weight, &g) };
        }
    }
    return true;
}

static int by_falling_bound(const void *a, const void *b)
{
    const float x = ((const struct bm25_step *)a)->bound;
    const float y = ((const struct bm25_step *)b)->bound;
    return (x < y) - (x > y);
}

/* A row is in one group of a word at most, so each word counts with its next step alone. */
static void order_steps(struct bm25_ranking *r)
{
    double rest = 0;
    if (r->steps_len > 1) {
        qsort(r->steps, r->steps_len, sizeof(*r->steps), by_falling_bound);
    }
    for (size_t i = r->steps_len; i-- > 0;) {
        struct bm25_step *step = &r->steps[i];
        step->rest = (float)rest;
        rest -= step->term->left;
        step->others = (float)rest;
        rest += step->bound;
        step->term->left = step->bound;
    }
}

static bool find_candidates(struct bm25_ranking *r)
{
    if (!r->match.rows.dense && r->match.rows.len <= ALLOWED_FEW) {
        return admit_allowed(r);
    }
    if (!list_steps(r)) {
        return false;
    }
    order_steps(r);
    size_t in_full_at = (size_t)CANDIDATES_FOR_A_HIT * r->top->k;
    for (size_t i = 0; i < r->steps_len; i++) {
        const struct bm25_step *step = &r->steps[i];
        const bool is_long = step->group.rows.len > r->len;
        if (r->len >= in_full_at) {
            raise_floor_in_full(r);
            in_full_at = (size_t)2 * r->len;
        }
        if (is_long && i > 0) { /* This costs less than the group, and may spare it. */
            raise_floor(r);
            prune(r, step[-1].rest);
        }
        if (!work_spend(r->len == 0 ? 1 : add_group(r, step->term->weight, &step->group))) {
            break;
        }
        if (step->bound + step->others >= r->floor && !admit_group(r, step)) {
            return false;
        }
    }
    raise_floor(r);
    prune(r, 0);
    return true;
}

static void push_candidates(struct bm25_ranking *r, uint64_t block)
{
    for (uint32_t i = 0; i < r->len; i++) {
        r->candidates[i].sum = 0;
    }
    for (size_t i = 0; i < r->q->len; i++) {
        add_term(r, r->terms[i].weight, r->match.entries[i]);
    }
    for (uint32_t i = 0; i < r->len; i++) {
        const struct bm25_candidate *c = &r->candidates[i];
        r->is_candidate[c->row / 64] = 0;
        if (c->sum > 0) {
            topk_push(r->top, block << ROWS_BLOCK_BITS | c->row, c->sum);
        }
    }
    r->len = 0;
    raise_floor_to(r, r->top);
}

static enum shoal_err rank_segment(void *arg, const struct word_match *match, struct errbuf *why)
{
    struct bm25_ranking *r = arg;
    r->match = *match;
    if (!find_candidates(r)) {
        return no_memory(why);
    }
    push_candidates(r, match->rows.number);
    return work_status(why);
}

enum shoal_err bm25_rank(const struct word_index *x, const struct shard_text *q,
                         const struct rows *allowed, struct arena *arena, struct topk *top,
                         struct errbuf *why)
{
    if (q->len == 0) {
        return SHOAL_OK;
    }
    struct bm25_term *terms = arena_array(arena, q->len, sizeof(*terms));
    struct scan_hit *room = arena_array(arena, top->k, sizeof(*room));
    struct bm25_ranking *r = terms == NULL || room == NULL ? NULL : mem_alloc(sizeof(*r));
    if (r == NULL) {
        return no_memory(why);
    }
    memset(r, 0, offsetof(struct bm25_ranking, place));
    r->q = q;
    r->top = top;
    r->terms = terms;
    r->room = room;
    for (size_t i = 0; i < q->len; i++) {
        terms[i].weight = q->weights[i];
    }
    const struct word_query query = { q->codes, q->len, allowed, arena };
    const enum shoal_err rc = word_index_each(x, &query, rank_segment, r, why);
    mem_free(r->candidates);
    mem_free(r->steps);
    mem_free(r);
    return rc;
}
