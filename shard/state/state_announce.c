#include "shard/state/state_announce.h"

#include "base/mem.h"
#include "shard/state/state_tables.h"

#include <sys/param.h>

#define WINDOW_GROWTH 4

SCOPE_VALUE(struct state_walk, state_walk_end);

bool state_is_sealed(const struct state *s)
{
    return store_is_sealed(s->store);
}

static void announce(const struct state *s, struct store_txn *txn, enum state_table t,
                     struct state_key key)
{
    const struct slice bytes = state__key(&key);
    store_announce(txn, s->tables[t], &bytes, 1);
}

void state_announce_rows(const struct state *s, struct store_txn *txn, const uint64_t *rows,
                         size_t len)
{
    for (size_t i = 0; i < len && state_is_sealed(s); i++) {
        if (rows[i] != 0) {
            announce(s, txn, STATE_PAYLOADS, state__record_key(rows[i]));
        }
    }
}

static const struct point_id *id_at(const struct point_id *ids, size_t stride, size_t i)
{
    return (const void *)((const char *)ids + (i * stride));
}

/* All rows are known before the first is announced, since each read sends what is announced. */
enum shoal_err state_announce_ids(const struct state *s, struct store_txn *txn,
                                  const struct point_id *ids, size_t stride, size_t len,
                                  bool payloads, struct errbuf *why)
{
    if (!state_is_sealed(s) || len < 2) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < len; i++) {
        announce(s, txn, STATE_POINTS, state__id_key(id_at(ids, stride, i)));
    }
    if (!payloads) {
        return SHOAL_OK;
    }
    SCOPED(mem_free) uint64_t *rows = mem_calloc(len, sizeof(*rows));
    TRY_ALLOC(rows);
    for (size_t i = 0; i < len; i++) {
        struct state_point p = { .row = 0 };
        const enum shoal_err rc = state_point_get(s, txn, id_at(ids, stride, i), &p, why);
        TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
        rows[i] = p.row;
    }
    state_announce_rows(s, txn, rows, len);
    return SHOAL_OK;
}

enum shoal_err state_announce_from(const struct state *s, struct store_txn *txn,
                                   const struct point_id *from, size_t len, struct errbuf *why)
{
    if (!state_is_sealed(s) || len == 0) {
        return SHOAL_OK;
    }
    SCOPED(state_walk_end) struct state_walk walk = { .points = NULL };
    SCOPED(mem_free) uint64_t *rows = mem_calloc(len, sizeof(*rows));
    TRY_ALLOC(rows);
    TRY(state_walk_begin(&walk, s, txn, from, false, why));
    for (size_t i = 0; i < len && !walk.is_over; i++) {
        struct state_seen seen = { .point.row = 0 };
        const enum shoal_err rc = state_walk_next(&walk, &seen, why);
        TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
        rows[i] = seen.point.row;
    }
    state_announce_rows(s, txn, rows, len);
    return SHOAL_OK;
}

size_t state_window_pass(struct state_window *w, size_t len)
{
    if (len <= w->left) {
        w->left -= len;
        return 0;
    }
    const size_t batches = (MAX(w->next, len) + STATE_BATCH_MAX - 1) / STATE_BATCH_MAX;
    const size_t announced = MIN(batches * STATE_BATCH_MAX, STATE_ANNOUNCED_MAX);
    w->next = announced * WINDOW_GROWTH;
    w->left = announced - len;
    return announced;
}
