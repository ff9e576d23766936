#include "shard/bm25.h"

#include "base/mem.h"
#include "base/work.h"

#include <stdlib.h>
#include <string.h>

/* Sums in another order round differently, so bounds are compared with a floor that is lower by
 * this share for each word. */
#define ROUNDING 5e-7F
/* A binary search takes about as long as a pass over so many listed rows. */
#define SEARCH_ROWS 24U
/* So few allowed rows of a block are all taken for candidates. */
#define ALLOWED_FEW 256U

struct bm25_term {
    struct word_list *list; /* in the block under way */
    float weight;
    float bound; /* the most that it adds to a row of the block */
    float rest;  /* the sum of the bounds of the terms that are taken after it */
};

struct bm25_candidate {
    float sum;
    float norm; /* 1 - b + b * length / mean length */
    uint32_t row;
};

struct bm25_ranking {
    const struct shard_text *q;
    struct topk *top;
    struct bm25_term *terms;    /* in the order of the query */
    struct bm25_term **ordered; /* by falling bound */
    struct scan_hit *room;      /* for as many hits as `top` */
    float floor;                /* A row whose score is below it is not among the best. */

    /* Of the block under way. */
    const struct word_list *lengths;
    struct rows_block allowed;
    struct bm25_candidate *candidates;
    uint32_t len, cap;
    uint64_t is_candidate[ROWS_WORDS];
    uint16_t place[ROWS_BLOCK]; /* among the candidates; set only for these */
};

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for the scores of texts");
}

static inline bool has_bit(const uint64_t *words, uint32_t row)
{
    return (words[row / 64] >> (row % 64) & 1) != 0;
}

static inline float norm_of(const struct shard_text *q, float length)
{
    return 1 - q->b + q->b * length / q->mean;
}

static inline float score_of(const struct shard_text *q, float weight, float times, float norm)
{
    return weight * times * (q->k + 1) / (times + q->k * norm);
}

static float bound_of(const struct shard_text *q, float weight, const struct word_group *g)
{
    return score_of(q, weight, g->times, norm_of(q, g->length_min));
}

/* --- candidates ------------------------------------------------------------------------------- */

static bool make_room(struct bm25_ranking *r, uint32_t more)
{
    const uint32_t needed = r->len + more < ROWS_BLOCK ? r->len + more : ROWS_BLOCK;
    if (needed <= r->cap) {
        return true;
    }
    const uint32_t cap = needed > 2 * r->cap ? needed : 2 * r->cap;
    struct bm25_candidate *grown = mem_realloc(r->candidates, cap * sizeof(*grown));
    if (grown == NULL) {
        return false;
    }
    r->candidates = grown;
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

static void raise_floor_to(struct bm25_ranking *r, const struct topk *best)
{
    if (best->len == best->k) {
        const float floor = best->hits[0].score * (1 - ROUNDING * (float)(r->q->len + 1));
        r->floor = floor > r->floor ? floor : r->floor;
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

/* Returns the steps that it took. */
static uint32_t add_group(struct bm25_ranking *r, float weight, const struct word_group *g)
{
    const struct shard_text q = *r->q;
    const uint16_t *rows = g->rows.data;
    const uint32_t len = g->rows.len;
    if (g->rows.dense) {
        for (struct bm25_candidate *c = r->candidates; c < r->candidates + r->len; c++) {
            const float times = g->times * (float)has_bit(g->rows.data, c->row);
            c->sum += times > 0 ? score_of(&q, weight, times, c->norm) : 0;
        }
        return r->len;
    }
    if (r->len * SEARCH_ROWS < len) {
        for (struct bm25_candidate *c = r->candidates; c < r->candidates + r->len; c++) {
            if (is_listed(rows, len, c->row)) {
                c->sum += score_of(&q, weight, g->times, c->norm);
            }
        }
        return r->len * SEARCH_ROWS;
    }
    for (uint32_t i = 0; i < len; i++) {
        if (has_bit(r->is_candidate, rows[i])) {
            struct bm25_candidate *c = &r->candidates[r->place[rows[i]]];
            c->sum += score_of(&q, weight, g->times, c->norm);
        }
    }
    return len;
}

static void add_term(struct bm25_ranking *r, const struct bm25_term *t)
{
    uint64_t steps = 0;
    for (uint32_t i = 0; r->len > 0 && i < t->list->groups_len; i++) {
        steps += add_group(r, t->weight, &t->list->groups[i]);
    }
    (void)work_spend(steps); /* bm25_rank looks at the meter after each block. */
}

/* --- new candidates --------------------------------------------------------------------------- */

struct bm25_admission {
    struct shard_text q;
    float weight, times;
    float least; /* that the word must give to a row */
};

static inline void admit_row(struct bm25_ranking *r, const struct bm25_admission *a, uint32_t row)
{
    const float norm = norm_of(&a->q, r->lengths->lengths[row]);
    const float score = score_of(&a->q, a->weight, a->times, norm);
    if (score < a->least || has_bit(r->is_candidate, row)) {
        return;
    }
    if (r->allowed.len == ROWS_BLOCK || rows_block_has(&r->allowed, (uint16_t)row)) {
        add_candidate(r, row, score, norm);
    }
}

static void admit_group(struct bm25_ranking *r, const struct bm25_term *t,
                        const struct word_group *g)
{
    const struct bm25_admission a = { *r->q, t->weight, g->times, r->floor - t->rest };
    const uint16_t *rows = g->rows.data;
    const uint64_t *words = g->rows.data;
    for (uint32_t i = 0; !g->rows.dense && i < g->rows.len; i++) {
        admit_row(r, &a, rows[i]);
    }
    for (uint32_t i = 0; g->rows.dense && i < ROWS_WORDS; i++) {
        for (uint64_t w = words[i]; w != 0; w &= w - 1) {
            admit_row(r, &a, i * 64 + (uint32_t)__builtin_ctzll(w));
        }
    }
    (void)work_spend(2 * (uint64_t)g->rows.len);
}

/* A row that was dropped may come back here with a part of its sum. It still cannot win, because
 * the sums of the last candidates are made anew. Returns false when out of memory. */
static bool admit_term(struct bm25_ranking *r, const struct bm25_term *t)
{
    for (uint32_t i = t->list->groups_len; i-- > 0;) {
        const struct word_group *g = &t->list->groups[i];
        const float bound = bound_of(r->q, t->weight, g);
        if (g->rows.len > r->len && bound + t->rest >= r->floor) {
            raise_floor(r); /* That costs less than the group, and may spare it. */
        }
        if (bound + t->rest < r->floor) {
            continue;
        }
        if (!make_room(r, g->rows.len)) {
            return false;
        }
        admit_group(r, t, g);
    }
    return true;
}

static bool admit_allowed(struct bm25_ranking *r)
{
    const uint16_t *rows = r->allowed.data;
    if (!make_room(r, r->allowed.len)) {
        return false;
    }
    for (uint32_t i = 0; i < r->allowed.len && rows[i] < r->lengths->lengths_len; i++) {
        add_candidate(r, rows[i], 0, norm_of(r->q, r->lengths->lengths[rows[i]]));
    }
    return true;
}

/* --- a block ---------------------------------------------------------------------------------- */

/* The order changes little from block to block, which suits an insertion sort. */
static void order_terms(struct bm25_ranking *r)
{
    for (size_t i = 0; i < r->q->len; i++) {
        struct bm25_term *t = r->ordered[i];
        t->bound = 0;
        for (uint32_t g = 0; g < t->list->groups_len; g++) {
            const float bound = bound_of(r->q, t->weight, &t->list->groups[g]);
            t->bound = bound > t->bound ? bound : t->bound;
        }
        size_t at = i;
        for (; at > 0 && r->ordered[at - 1]->bound < t->bound; at--) {
            r->ordered[at] = r->ordered[at - 1];
        }
        r->ordered[at] = t;
    }
    float rest = 0;
    for (size_t i = r->q->len; i-- > 0;) {
        r->ordered[i]->rest = rest;
        rest += r->ordered[i]->bound;
    }
}

static bool find_candidates(struct bm25_ranking *r)
{
    if (!r->allowed.dense && r->allowed.len <= ALLOWED_FEW) {
        return admit_allowed(r);
    }
    order_terms(r);
    for (size_t i = 0; i < r->q->len && work_spend(r->len); i++) {
        const struct bm25_term *t = r->ordered[i];
        if (t->list->len == 0) {
            continue;
        }
        add_term(r, t);
        if (!admit_term(r, t)) {
            return false;
        }
        prune(r, t->rest);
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
        add_term(r, &r->terms[i]);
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

static enum shoal_err rank_block(struct bm25_ranking *r, struct word_source *reader, uint64_t block,
                                 struct errbuf *why)
{
    struct word_list *lengths = NULL;
    size_t read = 0;
    enum shoal_err rc = word_cache_lengths(reader, block, &lengths, why);
    if (rc != SHOAL_OK || lengths->len == 0) {
        goto done;
    }
    for (; read < r->q->len; read++) {
        rc = word_cache_word(reader, block, r->q->codes[read], lengths, &r->terms[read].list, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    r->lengths = lengths;
    if (!find_candidates(r)) {
        rc = no_memory(why);
        goto done;
    }
    push_candidates(r, block);
    rc = work_status(why);
done:
    while (read > 0) {
        word_cache_unref(r->terms[--read].list);
    }
    word_cache_unref(lengths);
    return rc;
}

enum shoal_err bm25_rank(struct word_source *reader, const struct shard_text *q,
                         const struct rows *allowed, struct topk *top, struct errbuf *why)
{
    if (q->len == 0) {
        return SHOAL_OK;
    }
    struct arena *arena = reader->postings.arena;
    struct bm25_term *terms = arena_array(arena, q->len, sizeof(*terms));
    struct bm25_term **ordered = (struct bm25_term **)arena_array(arena, q->len,
                                                                  sizeof(struct bm25_term *));
    struct scan_hit *room = arena_array(arena, top->k, sizeof(*room));
    struct bm25_ranking *r = arena_alloc(arena, sizeof(*r));
    if (terms == NULL || ordered == NULL || room == NULL || r == NULL) {
        return no_memory(why);
    }
    memset(r, 0, offsetof(struct bm25_ranking, place));
    r->q = q;
    r->top = top;
    r->terms = terms;
    r->ordered = ordered;
    r->room = room;
    for (size_t i = 0; i < q->len; i++) {
        terms[i].weight = q->weights[i];
        ordered[i] = &terms[i];
    }
    enum shoal_err rc = SHOAL_OK;
    for (uint64_t block = 0; rc == SHOAL_OK && block << ROWS_BLOCK_BITS < reader->next_row;
         block++) {
        r->allowed = rows_block_of(allowed, block);
        rc = r->allowed.len > 0 ? rank_block(r, reader, block, why) : SHOAL_OK;
    }
    mem_free(r->candidates);
    return rc;
}
