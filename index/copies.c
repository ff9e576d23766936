#include "index/copies.h"

#include "base/mem.h"
#include "base/order.h"
#include "base/scope.h"

#include <stdlib.h>
#include <string.h>

/* Recent keys are remembered in a table of so many bits. Copies mostly come close together. */
#define RECENT_BITS 8
#define RECENT_FACTOR 0x9e3779b1U
/* Rescoring seldom makes a hit of a row that is not among so many by its code. */
#define CONTENDERS(k) ((k) + ((k) / 2) + 4)

/* Returns whether the key is in the table, and puts it there. */
static inline bool is_recent(uint32_t *recent, float key)
{
    uint32_t bits = 0;
    memcpy(&bits, &key, sizeof(bits));
    uint32_t *slot = &recent[(bits * RECENT_FACTOR) >> (32 - RECENT_BITS)];
    const bool is_there = *slot == bits;
    *slot = bits;
    return is_there;
}

/* Returns how many of the first `front` rows repeat a key, and lists them in `rows` unless that is
 * NULL. */
static inline __attribute__((always_inline)) size_t find_repeats(const struct shortlist *best,
                                                                 size_t front, uint32_t *rows)
{
    uint32_t recent[1U << RECENT_BITS] = { 0 };
    size_t len = 0;
    if (best->cut_len > 0) {
        (void)is_recent(recent, best->bound);
    }
    for (size_t i = 0; i < front; i++) {
        if (rows != NULL) {
            rows[len] = best->rows[i];
        }
        len += is_recent(recent, best->keys[i]);
    }
    return len;
}

/* Lists the homes of ascending rows, each once, and returns how many there are. */
static size_t find_homes(const struct index_ops *ops, const void *state, const uint32_t *rows,
                         size_t len, struct row_range *homes)
{
    size_t found = 0;
    uint32_t end = 0;
    for (size_t i = 0; i < len; i++) {
        const struct row_range home = rows[i] < end ? (struct row_range){ 0 }
                                                    : ops->home_of(state, rows[i]);
        if (home.begin >= end && home.begin < home.end) { /* Damaged lists may overlap. */
            homes[found++] = home;
            end = home.end;
        }
    }
    return found;
}

static void drop_rows_in(struct shortlist *best, const struct row_range *homes, size_t len)
{
    size_t kept = 0;
    for (size_t i = 0; i < best->len; i++) {
        const uint32_t row = best->rows[i];
        size_t at = 0;
        size_t end = len;
        LOWER_BOUND(at, end, homes[at].end <= row);
        best->keys[kept] = best->keys[i];
        best->rows[kept] = row;
        kept += at == len || row < homes[at].begin;
    }
    best->len = kept;
}

enum shoal_err copies_complete(const struct index_ops *ops, const void *state,
                               const struct index_space *space, const struct index_query *q,
                               struct shortlist *best, struct errbuf *why)
{
    if (find_repeats(best, best->len, NULL) == 0) {
        return SHOAL_OK;
    }
    const size_t front = shortlist_front(best, CONTENDERS(q->k + q->spare_hits));
    const size_t repeats = find_repeats(best, front, NULL);
    if (repeats == 0) {
        return SHOAL_OK;
    }
    SCOPED(mem_free) uint32_t *rows = mem_array(repeats + 1, sizeof(*rows));
    SCOPED(mem_free) struct row_range *homes = mem_array(repeats, sizeof(*homes));
    if (rows == NULL || homes == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    qsort(rows, find_repeats(best, front, rows), sizeof(*rows), order_u32);
    const size_t len = find_homes(ops, state, rows, repeats, homes);
    drop_rows_in(best, homes, len);
    for (size_t i = 0; i < len; i++) {
        (void)space_scan_allowed(space, q->filter, homes[i], best);
    }
    shortlist_trim(best);
    return SHOAL_OK;
}
