#include "shard/store/table_pins.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>

/* From here on, pins whose lifetime is over are dropped. */
#define KEPT_BYTES (4U << 20)
/* A cursor reads so much at first, and four times as much with each further miss. */
#define AHEAD_BYTES_FIRST (4 * (uint64_t)BLOCK_DATA_BYTES)
#define AHEAD_GROWTHS_MAX 4U
/* Lookups follow each other by chance too, so they read ahead only after so many misses. */
#define LOOKUPS_STREAK_MIN 2U
#define EXPECTED_MAX 2048U

void table_pins_release(struct table_pins *p)
{
    for (size_t i = 0; i < p->len; i++) {
        mem_free(p->items[i]);
    }
    mem_free((void *)p->items);
    mem_free(p->expected);
}

static size_t place_after(const struct table_pins *p, uint64_t offset)
{
    size_t low = 0;
    size_t high = p->len;
    LOWER_BOUND(low, high, p->items[low]->offset <= offset);
    return low;
}

/* Pins may overlap, but none lies within another (insert), so the last that begins early enough
 * reaches farthest. */
struct table_pin *table_pins_find(struct table_pins *p, struct table_ref ref)
{
    const size_t after = place_after(p, ref.offset);
    struct table_pin *pin = after > 0 ? p->items[after - 1] : NULL;
    if (pin == NULL || ref.offset + ref.len > pin->offset + pin->len) {
        return NULL;
    }
    pin->used = p->step;
    return pin;
}

static void drop_old(struct table_pins *p)
{
    size_t kept = 0;
    if (p->lifetime == 0 || p->bytes <= KEPT_BYTES) {
        return;
    }
    for (size_t i = 0; i < p->len; i++) {
        struct table_pin *pin = p->items[i];
        if (pin->cursors > 0 || p->step - pin->used <= p->lifetime) {
            p->items[kept++] = pin;
        } else {
            p->bytes -= pin->len;
            mem_free(pin);
        }
    }
    p->len = kept;
}

static int by_offset(const void *a, const void *b)
{
    return order_u64(&((const struct table_ref *)a)->offset,
                     &((const struct table_ref *)b)->offset);
}

/* Returns how much is to be read from the first of the pages on, or up to their end. */
static uint64_t bytes_ahead(struct table_pins *p, const struct table_ref *refs, size_t len,
                            enum table_way way)
{
    const uint64_t begin = refs[0].offset;
    const uint64_t end = refs[len - 1].offset + refs[len - 1].len;
    const bool is_near = way == TABLE_BACKWARD
                             ? begin < p->last_begin && end + BLOCK_GAP_MAX >= p->last_begin
                             : end > p->last_end && begin <= p->last_end + BLOCK_GAP_MAX;
    const bool are_dense = refs[len - 1].offset - begin < len * BLOCK_GAP_MAX;
    p->streak = p->last_end != 0 && is_near && are_dense ? p->streak + 1 : 0;
    if (way == TABLE_LOOKUPS && p->streak < LOOKUPS_STREAK_MIN) {
        return 0;
    }
    const uint32_t growths = way == TABLE_LOOKUPS ? p->streak - LOOKUPS_STREAK_MIN : p->streak;
    return AHEAD_BYTES_FIRST << (2 * min_u64(growths, AHEAD_GROWTHS_MAX));
}

/* Returns the number of ranges, none of which overlaps the next. */
static size_t plan(struct table_pins *p, const struct table_ref *refs, size_t len,
                   enum table_way way, uint64_t ahead, struct pack_range *out)
{
    uint64_t begin = refs[0].offset;
    uint64_t end = begin + refs[0].len;
    size_t ranges = 0;
    if (way == TABLE_BACKWARD) {
        begin = min_u64(begin, end - min_u64(end, ahead));
    } else {
        end = max_u64(end, min_u64(begin + ahead, p->stream.len));
    }
    p->last_begin = begin;
    for (size_t i = 1; i <= len; i++) {
        if (i == len || refs[i].offset > end) {
            out[ranges++] = (struct pack_range){ p->stream, begin, (size_t)(end - begin), NULL };
            begin = i < len ? refs[i].offset : begin;
        }
        end = i < len ? max_u64(end, refs[i].offset + refs[i].len) : end;
    }
    p->last_end = end;
    return ranges;
}

/* An earlier pin that lies within the new one may be in use, so it stays, but at an offset that no
 * page has. Room is reserved. */
static void insert(struct table_pins *p, struct table_pin *pin)
{
    size_t at = pin->offset == 0 ? 0 : place_after(p, pin->offset - 1);
    while (at < p->len && p->items[at]->offset + p->items[at]->len <= pin->offset + pin->len) {
        struct table_pin *covered = p->items[at];
        memmove((void *)&p->items[at], (void *)&p->items[at + 1],
                (p->len - at - 1) * sizeof(struct table_pin *));
        covered->offset = TABLE_RESIDENT;
        p->items[p->len - 1] = covered;
    }
    memmove((void *)&p->items[at + 1], (void *)&p->items[at],
            (p->len - at) * sizeof(struct table_pin *));
    p->items[at] = pin;
    p->len++;
    p->bytes += pin->len;
}

/* The pins that are being fetched. Each has the bytes of a range, until `out` is NULL. */
struct pin_batch {
    struct pack_range *ranges;
    size_t len;
};

static struct table_pin *pin_of(void *bytes)
{
    return bytes == NULL ? NULL : (void *)((char *)bytes - offsetof(struct table_pin, bytes));
}

static void pin_batch_release(struct pin_batch *b)
{
    for (size_t i = 0; i < b->len; i++) {
        mem_free(pin_of(b->ranges[i].out));
    }
    mem_free(b->ranges);
}
SCOPE_VALUE(struct pin_batch, pin_batch_release);

/* The pages are in order. */
static enum shoal_err fetch(struct table_pins *p, const struct table_ref *refs, size_t len,
                            enum table_way way, uint64_t ahead)
{
    SCOPED(pin_batch_release) struct pin_batch b = { mem_array(len, sizeof(*b.ranges)), 0 };
    TRY_ALLOC(b.ranges);
    drop_old(p);
    b.len = plan(p, refs, len, way, ahead, b.ranges);
    size_t bytes = p->bytes;
    for (struct pack_range *range = b.ranges; range < b.ranges + b.len; range++) {
        bytes += range->len;
        TRY(bytes <= TABLE_PINS_BYTES_MAX ? SHOAL_OK : SHOAL_ETOOBIG);
        struct table_pin *pin = mem_alloc(sizeof(*pin) + range->len);
        TRY_ALLOC(pin);
        *pin = (struct table_pin){ .offset = range->offset, .len = range->len, .used = p->step };
        range->out = pin->bytes;
    }
    TRY(ARRAY_RESERVE(NULL, p->items, p->len, &p->cap, b.len));
    const bool is_scan = ahead > 4 * AHEAD_BYTES_FIRST;
    TRY(sealed_reader_read(p->reader, b.ranges, b.len, is_scan ? BLOCK_SCAN : BLOCK_LOOKUP, NULL));
    for (size_t i = 0; i < b.len; i++) {
        insert(p, pin_of(TAKE(b.ranges[i].out)));
    }
    return SHOAL_OK;
}

bool table_pins_expect(struct table_pins *p, struct table_ref ref)
{
    return p->expected_len < EXPECTED_MAX &&
           ARRAY_PUSH(NULL, p->expected, p->expected_len, &p->expected_cap, ref) == SHOAL_OK;
}

static uint64_t bytes_fetched(const struct table_pins *p)
{
    struct sealed_reader_stats stats;
    sealed_reader_stats(p->reader, &stats);
    return stats.fetched_bytes;
}

/* Lookups that the cache answers begin no reading ahead: they may have been announced, and what
 * lies behind them would cost one more round. */
static enum shoal_err fetch_ahead(struct table_pins *p, const struct table_ref *refs, size_t len,
                                  enum table_way way)
{
    const uint64_t before = bytes_fetched(p);
    const uint64_t ahead = bytes_ahead(p, refs, len, way);
    TRY(fetch(p, refs, len, way, ahead));
    p->streak = ahead == 0 && bytes_fetched(p) == before ? 0 : p->streak;
    return SHOAL_OK;
}

/* Nothing was fetched since the pages were expected, so they are still missing. */
enum shoal_err table_pins_fetch(struct table_pins *p, struct table_ref *refs, size_t len,
                                enum table_way way)
{
    assert(len > 0);
    if (p->expected_len == 0) {
        qsort(refs, len, sizeof(*refs), by_offset);
        return fetch_ahead(p, refs, len, way);
    }
    TRY(ARRAY_SPLICE(NULL, p->expected, p->expected_len, &p->expected_cap, 0, refs, len));
    const size_t all = p->expected_len;
    p->expected_len = 0;
    qsort(p->expected, all, sizeof(*refs), by_offset);
    return fetch(p, p->expected, all, TABLE_LOOKUPS, 0);
}
