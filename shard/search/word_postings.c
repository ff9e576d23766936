#include "shard/search/word_postings.h"

#include "base/array.h"
#include "base/order.h"
#include "base/scope.h"
#include "base/work.h"

#include <stdlib.h>

struct listed_row {
    uint64_t row;   /* comes first, for order_u64 */
    uint16_t point; /* its place among the ids */
};

/* The listed points that one part has and allows. */
struct part_points {
    uint64_t is_listed[ROWS_WORDS];
    uint16_t before[ROWS_WORDS];        /* the points in earlier words; set where a word has one */
    uint16_t rows[SHARD_WORDS_IDS_MAX]; /* ascending */
    uint16_t points[SHARD_WORDS_IDS_MAX];
    uint32_t len;
};

enum shoal_err word_postings_init(struct word_postings *p, const struct shard_view *v,
                                  const struct shard_ask_words *q, struct arena *arena,
                                  struct shard_words *out, struct errbuf *why)
{
    *p = (struct word_postings){ v, q->ids, out, .arena = arena };
    if (q->ids_len > SHARD_WORDS_IDS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the words of %zu points; up to %u are possible",
                       q->ids_len, SHARD_WORDS_IDS_MAX);
    }
    out->lengths = arena_array(arena, q->ids_len, sizeof(*out->lengths));
    TRY_ALLOC(out->lengths);
    out->listed = q->ids_len;
    return SHOAL_OK;
}

static enum shoal_err find_rows(struct word_postings *p, struct errbuf *why)
{
    const struct shard_view *v = p->view;
    p->rows = arena_array(p->arena, p->out->listed, sizeof(*p->rows));
    TRY_ALLOC(p->rows);
    for (size_t i = 0; i < p->out->listed; i++) {
        struct state_point point;
        const enum shoal_err rc = state_point_get(v->state, v->txn, &p->ids[i], &point, why);
        if (rc == SHOAL_OK) {
            p->rows[p->rows_len++] = (struct listed_row){ point.row, (uint16_t)i };
        } else if (rc != SHOAL_ENOTFOUND) {
            return rc;
        }
    }
    qsort(p->rows, p->rows_len, sizeof(*p->rows), order_u64);
    return SHOAL_OK;
}

static void list_points(const struct word_postings *p, const struct word_match *m,
                        struct part_points *out)
{
    memset(out->is_listed, 0, sizeof(out->is_listed));
    out->len = 0;
    for (const struct listed_row *r = p->rows; r < p->rows + p->rows_len; r++) {
        const uint16_t row = (uint16_t)r->row;
        if (r->row >> ROWS_BLOCK_BITS != m->rows.number || !rows_block_has(&m->rows, row) ||
            rows_bit(out->is_listed, row)) {
            continue;
        }
        if (out->is_listed[row / 64] == 0) {
            out->before[row / 64] = (uint16_t)out->len;
        }
        out->is_listed[row / 64] |= UINT64_C(1) << (row % 64);
        out->rows[out->len] = row;
        out->points[out->len++] = r->point;
        p->out->lengths[r->point] = word_segment_length(m->segment, row);
    }
}

static uint16_t point_of(const struct part_points *points, uint16_t row)
{
    const uint64_t earlier = points->is_listed[row / 64] & ((UINT64_C(1) << (row % 64)) - 1);
    return points->points[points->before[row / 64] + __builtin_popcountll(earlier)];
}

/* Writes a posting for each of the points that is in the group, and returns how many there are. */
static size_t find_in_group(const struct part_points *points, const struct word_group *g,
                            uint16_t word, struct shard_posting *out)
{
    const uint16_t *rows = g->rows.dense ? points->rows : g->rows.data;
    const uint64_t *others = g->rows.dense ? g->rows.data : points->is_listed;
    const uint32_t rows_len = g->rows.dense ? points->len : g->rows.len;
    size_t len = 0;
    for (uint32_t i = 0; i < rows_len; i++) {
        if (rows_bit(others, rows[i])) {
            out[len++] = (struct shard_posting){ point_of(points, rows[i]), word,
                                                 (uint32_t)g->times };
        }
    }
    (void)work_spend(rows_len); /* The caller looks at the meter. */
    return len;
}

enum shoal_err word_postings_add(struct word_postings *p, const struct word_match *m,
                                 struct errbuf *why)
{
    struct shard_words *out = p->out;
    struct part_points points;
    bool has_word = false;
    for (size_t word = 0; word < out->len; word++) {
        has_word = has_word || m->entries[word].groups_len > 0;
    }
    if (out->listed == 0 || !has_word) {
        return SHOAL_OK;
    }
    TRY(p->rows == NULL ? find_rows(p, why) : SHOAL_OK);
    list_points(p, m, &points);
    for (size_t word = 0; points.len > 0 && word < out->len; word++) {
        struct word_entry entry = m->entries[word];
        for (struct word_group g; word_entry_next(&entry, &g);) {
            TRY(ARRAY_RESERVE(p->arena, out->postings, out->postings_len, &p->cap, points.len));
            out->postings_len += find_in_group(&points, &g, (uint16_t)word,
                                               out->postings + out->postings_len);
        }
    }
    return SHOAL_OK;
}
