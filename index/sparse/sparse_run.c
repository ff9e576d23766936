#include "base/mem.h"
#include "index/index_ops.h"
#include "index/sparse/sparse_walk.h"

#include <assert.h>

/* Entries between two looks at the clock and the flag: some microseconds. */
#define SPEND_MAX 4096
/* What a row costs beyond its entries, in entries: it is seldom in a near cache. */
#define ROW_COST 16
#define ROOM_ALIGN 64

/* Where the pieces of a room begin. */
struct room_plan {
    size_t hits;
    size_t parts;
    size_t bounds;
    size_t windows;
    size_t select;
    size_t end;
};

static bool plan_piece(size_t *at, size_t n, size_t size, size_t *begin)
{
    size_t bytes = 0;
    *begin = *at;
    return size_mul(n, size, &bytes) && size_add(*at, bytes, at) &&
           size_add(*at, ROOM_ALIGN - 1, at) && (*at -= *at % ROOM_ALIGN, true);
}

static bool room_plan(const struct sparse_query *q, size_t k, size_t windows, size_t window_rows,
                      struct room_plan *p)
{
    size_t scorer = 0;
    size_t walked = windows == 0 ? 0 : q->vector.len;
    size_t selected = windows == 0 ? 0 : k < window_rows ? k : window_rows;
    *p = (struct room_plan){ .end = 0 };
    return plan_piece(&p->end, sparse_scorer_room(q->vector.len), 1, &scorer) &&
           plan_piece(&p->end, k, sizeof(struct scan_hit), &p->hits) &&
           plan_piece(&p->end, walked, sizeof(struct walk_part), &p->parts) &&
           plan_piece(&p->end, windows, sizeof(double), &p->bounds) &&
           plan_piece(&p->end, windows, sizeof(struct near), &p->windows) &&
           plan_piece(&p->end, selected, sizeof(struct near), &p->select);
}

bool sparse_run_room(const struct sparse_query *q, size_t k, size_t windows, size_t window_rows,
                     size_t *out)
{
    struct room_plan p;
    bool fits = room_plan(q, k, windows, window_rows, &p);
    *out = fits ? p.end : 0;
    return fits;
}

void sparse_run_init(struct sparse_run *run, const struct sparse_rows *rows,
                     const struct sparse_query *q, size_t k, size_t windows, char *room)
{
    struct room_plan p;
    bool fits = room_plan(q, k, windows, 0, &p);
    assert(fits && (uintptr_t)room % ROOM_ALIGN == 0);
    (void)fits;
    *run = (struct sparse_run){
        .rows = rows,
        .q = q,
        .spent = SPEND_MAX, /* so that the first look comes at once */
        .parts = (void *)(room + p.parts),
        .bounds = (void *)(room + p.bounds),
        .windows = (void *)(room + p.windows),
        .select = (void *)(room + p.select),
    };
    sparse_scorer_init(&run->scorer, &q->vector, room);
    topk_init(&run->top, DISTANCE_DOT, (void *)(room + p.hits), k);
    run->top.ties = q->ties;
}

enum shoal_err sparse_run_spend(struct sparse_run *run, size_t entries, struct errbuf *why)
{
    run->spent += entries;
    if (run->spent < SPEND_MAX) {
        return SHOAL_OK;
    }
    run->spent = 0;
    const struct sparse_query *q = run->q;
    if (index__canceled(q->cancel)) {
        return err_set(why, SHOAL_ECANCELED, "the search was cancelled");
    }
    if (q->deadline_ns != 0 && clock_mono_ns(q->clock) >= q->deadline_ns) {
        return err_set(why, SHOAL_ETIMEOUT, "the deadline passed during a sparse search");
    }
    return SHOAL_OK;
}

void sparse_run_compare(struct sparse_run *run, uint32_t row)
{
    struct sparse_vector vector = sparse_rows_get(run->rows, row);
    float score = 0;
    run->spent += vector.len + ROW_COST;
    if (sparse_scorer_score(&run->scorer, &vector, &score) && sparse_run_wants(run, score)) {
        topk_push(&run->top, row, score);
    }
}
