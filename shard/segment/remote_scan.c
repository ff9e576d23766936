#include "shard/segment/remote_scan.h"

#include "base/mem.h"
#include "base/order.h"
#include "index/scan.h"
#include "shard/segment/remote_rows.h"
#include "shard/segment/segment_file.h"

/* More rows than these displace only the blocks of other scans. */
#define LOOKUP_ROWS_MAX 1024U

struct vector_scan {
    const struct remote_rows *rows;
    remote_vector_fn *each;
    void *arg;
    bool has_ordinals;                  /* They differ from the positions. */
    uint32_t ordinals[REMOTE_RUN_ROWS]; /* of the vectors that come next */
};

static enum shoal_err take_ordinals(const struct remote_run *run, const void *items,
                                    struct errbuf *why)
{
    struct vector_scan *scan = run->arg;
    (void)why;
    memcpy(scan->ordinals, items, run->len * sizeof(*scan->ordinals));
    return SHOAL_OK;
}

static enum shoal_err take_vectors(const struct remote_run *run, const void *items,
                                   struct errbuf *why)
{
    const struct vector_scan *scan = run->arg;
    for (uint32_t i = 0; i < run->len; i++) {
        const uint32_t ordinal = scan->has_ordinals ? scan->ordinals[i] : run->first + i;
        bool counts = false;
        TRY(remote_rows_have(scan->rows, ordinal, &counts, why));
        if (counts) {
            scan->each(scan->arg, ordinal, (const char *)items + (i * run->item_bytes));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err add_vectors(struct vector_scan *scan, struct remote_round *round,
                                  struct errbuf *why)
{
    const struct remote_rows *rows = scan->rows;
    const struct block_stream *parts = rows->remote->notes.parts;
    struct remote_run vectors = { .stream = parts[SPACE_VECTORS],
                                  .item_bytes = segment__vector_size(&rows->space->index),
                                  .take = take_vectors,
                                  .arg = scan };
    scan->has_ordinals = parts[SPACE_ORDINALS].len > 0;
    for (uint32_t at = 0; remote_rows_next(rows, &at, rows->space->rows, &vectors);) {
        struct remote_run ordinals = vectors;
        ordinals.stream = parts[SPACE_ORDINALS];
        ordinals.item_bytes = sizeof(*scan->ordinals);
        ordinals.take = take_ordinals;
        TRY(scan->has_ordinals ? remote_round_add(round, ordinals, why) : SHOAL_OK);
        TRY(remote_round_add(round, vectors, why));
    }
    return SHOAL_OK;
}

enum shoal_err remote_scan_each(const struct segment *s, uint32_t space,
                                const struct index_filter *filter, remote_vector_fn *each,
                                void *arg, struct errbuf *why)
{
    SCOPED(remote_rows_release) struct remote_rows rows = { .len = 0 };
    SCOPED(remote_round_release)
    struct remote_round round = { .reader = segment__reader(s), .use = BLOCK_LOOKUP };
    struct vector_scan scan = { .rows = &rows, .each = each, .arg = arg };
    TRY(remote_rows_init(&rows, s, space, filter));
    if (rows.len == 0) {
        return SHOAL_OK;
    }
    if (remote_rows_are_selective(&rows)) {
        TRY(remote_rows_locate(&rows, &round, why));
        TRY(remote_round_fetch(&round, why));
    }
    round.use = rows.len > LOOKUP_ROWS_MAX ? BLOCK_SCAN : BLOCK_LOOKUP;
    TRY(add_vectors(&scan, &round, why));
    return remote_round_fetch(&round, why);
}

struct exact_search {
    struct topk top;
    const float *query;
    struct packed row;
};

static void compare_vector(void *arg, uint32_t ordinal, const void *vector)
{
    struct exact_search *e = arg;
    e->row.at = vector;
    topk_push(&e->top, ordinal, scan_score(e->top.distance, e->query, e->row));
}

enum shoal_err remote_scan_search(const struct segment *s, uint32_t space,
                                  const struct index_query *q, struct index_hit *hits,
                                  size_t *n_out, struct errbuf *why)
{
    const struct index_config *index = &segment_manifest_space(&s->m, space)->index;
    const bool is_own = q->distance == 0 || distance_equal(q->distance, index->distance);
    const struct segment_ties ties = { s, NULL };
    struct exact_search e = { .query = q->vector,
                              .row = { .dim = index->dim, .element = index->element } };
    SCOPED(mem_free) struct scan_hit *room = mem_array(q->k, sizeof(*room));
    TRY_ALLOC(room);
    assert(q->vectors_len <= 1);
    topk_init(&e.top, is_own ? index->distance : q->distance, room, q->k);
    e.top.ties = segment__tie_order(&ties);
    TRY(remote_scan_each(s, space, q->filter, compare_vector, &e, why));
    topk_finish(&e.top);
    for (*n_out = 0; *n_out < e.top.len; ++*n_out) {
        hits[*n_out] = (struct index_hit){ (uint32_t)room[*n_out].row, room[*n_out].score };
    }
    return SHOAL_OK;
}
