/* Reading codes in their order. Within a block they lie so already; blocks are taken one after the
 * other, and who wants the first few of all tells each block when it has gone beyond what is still
 * wanted. A merge over all blocks would read the same runs, with a cursor for each block. */
#include "shard/state/postings.h"

#include "shard/state/postings_key.h"

struct ordered {
    const struct posting_order *order;
    posting_ordered_fn *each;
    void *arg;
    struct posting_walk walk;
    struct posting_key block; /* what the keys of its runs begin with */
};

static bool in_block(const struct ordered *o, struct slice key)
{
    return posting__begins(key, posting__key(&o->block));
}

/* To the block's last run that begins at or before the pair. *found: there is one. */
static enum shoal_err seek_back(struct ordered *o, uint64_t block, uint64_t code, uint16_t row,
                                bool *found, struct errbuf *why)
{
    struct posting_walk *w = &o->walk;
    const struct posting_key at = posting__run_key(o->order->field, block, code, row);
    enum shoal_err rc = store_cursor_seek(w->cursor, posting__key(&at), &w->key, &w->sealed);
    if (rc == SHOAL_OK && !slice_equal(w->key, posting__key(&at))) {
        rc = store_cursor_prev(w->cursor, &w->key, &w->sealed);
    } else if (rc == SHOAL_ENOTFOUND) {
        rc = store_cursor_last(w->cursor, &w->key, &w->sealed);
    }
    *found = rc == SHOAL_OK && in_block(o, w->key);
    return rc == SHOAL_OK || rc == SHOAL_ENOTFOUND ? SHOAL_OK : posting__walk_came(w, rc, why);
}

static enum shoal_err seek_first(struct ordered *o, uint64_t block, struct errbuf *why)
{
    const struct posting_key from = posting__run_key(o->order->field, block, 0, 0);
    return posting__walk_seek(&o->walk, posting__key(&from), why);
}

static enum shoal_err show_run(struct ordered *o, bool *enough, struct errbuf *why)
{
    const struct posting_order *order = o->order;
    struct posting_run run;
    enum shoal_err rc = posting__open_run_whole(o->walk.key, o->walk.sealed, &run, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < run.len && !*enough; i++) {
        const size_t at = order->descending ? run.len - 1 - i : i;
        const uint64_t code = posting__code(&run, at);
        if (code < order->low || code > order->high) {
            *enough = order->descending ? code < order->low : code > order->high;
            continue;
        }
        const uint64_t row = run.block << ROWS_BLOCK_BITS | run.rows[at];
        rc = o->each(o->arg, code, row, enough, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err step(struct ordered *o, bool *enough, struct errbuf *why)
{
    struct posting_walk *w = &o->walk;
    enum shoal_err rc = o->order->descending ? store_cursor_prev(w->cursor, &w->key, &w->sealed)
                                             : store_cursor_next(w->cursor, &w->key, &w->sealed);
    *enough = rc != SHOAL_OK || !in_block(o, w->key);
    return rc == SHOAL_OK || rc == SHOAL_ENOTFOUND ? SHOAL_OK : posting__walk_came(w, rc, why);
}

static enum shoal_err show_block(struct ordered *o, uint64_t block, struct errbuf *why)
{
    const struct posting_order *order = o->order;
    bool found = false;
    enum shoal_err rc = order->descending
                            ? seek_back(o, block, order->high, UINT16_MAX, &found, why)
                            : seek_back(o, block, order->low, 0, &found, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!found) {
        if (order->descending) {
            return SHOAL_OK;
        }
        rc = seek_first(o, block, why);
    }
    bool enough = false;
    while (rc == SHOAL_OK && !enough) {
        rc = show_run(o, &enough, why);
        if (rc != SHOAL_OK || enough) {
            return rc;
        }
        rc = step(o, &enough, why);
    }
    return rc;
}

enum shoal_err postings_ordered(struct postings *p, const struct posting_order *order,
                                posting_ordered_fn *each, void *arg, struct errbuf *why)
{
    const struct posting_key head = posting__head(order->field, POSTING_CODE, slice_make(NULL, 0));
    struct ordered o = { .order = order, .each = each, .arg = arg };
    const uint64_t start = order->descending ? order->high : order->low;
    posting__expect_codes(p, order->field, 0, 0);
    posting__expect_codes(p, order->field, start, start);
    enum shoal_err rc = posting__walk_open(p, posting__key(&head), &o.walk, why);
    uint64_t block = 0;
    while (rc == SHOAL_OK && order->low <= order->high) {
        rc = seek_first(&o, block, why);
        if (rc != SHOAL_OK) {
            break;
        }
        if (o.walk.key.len != POSTING_RUN_KEY_LEN ||
            posting__block_at(o.walk.key.data + POSTING_HEAD_LEN) >= POSTING_BLOCKS_MAX) {
            return posting__unfit(why);
        }
        block = posting__block_at(o.walk.key.data + POSTING_HEAD_LEN);
        o.block = head;
        posting__put_block(&o.block, block);
        rc = show_block(&o, block, why);
        block++;
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}
