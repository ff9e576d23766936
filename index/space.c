#include "index/space.h"

#include "base/interleave.h"
#include "base/mem.h"
#include "base/page_faults.h"
#include "index/filter.h"
#include "index/kernel/row_prefetch.h"
#include "index/progress.h"

#include <assert.h>
#include <sys/param.h>

/* Rows compared between two visits to the shortlist: their keys stay in the first cache level. */
#define BLOCK_ROWS 256

/* Several queries are compared with so many rows at once, which stay in the processor's cache. */
#define TOGETHER_ROWS FILTER_BATCH_MIN

#define LIST_PREFETCH_BYTES 2048

/* A scan of rows on the disk asks for so many at once. */
#define STRETCH_ROWS 4096
/* Two rows that are no more bytes apart are read together. */
#define GAP_BYTES_MAX 4096

/* The bytes that a comparison of the rows begin..end-1 reads. */
static struct slice bytes_of(const struct index_space *s, size_t begin, size_t end)
{
    const struct codes *c = s->codes;
    if (c == NULL) {
        const char *from = packed_from(s->rows->vectors, begin).at;
        const char *to = packed_from(s->rows->vectors, end).at;
        return slice_make(from, (size_t)(to - from));
    }
    const size_t together = c->ops->rows_together;
    const size_t first = begin / together;
    return slice_make(c->rows + first * c->row_len,
                      ((end + together - 1) / together - first) * c->row_len);
}

static bool is_on_disk(const struct index_space *s)
{
    return s->codes != NULL ? s->codes_on_disk : s->vectors_on_disk;
}

void space_read_ahead(const struct index_space *s, const uint32_t *ids, size_t ids_len)
{
    if (ids_len < 2 || !is_on_disk(s) || !page_faults_are_recent(ids_len)) {
        return;
    }
    for (size_t i = 0; i < ids_len;) {
        struct slice run = bytes_of(s, ids[i], ids[i] + 1);
        for (i++; i < ids_len && ids[i] > ids[i - 1]; i++) {
            const struct slice next = bytes_of(s, ids[i], ids[i] + 1);
            if (next.data > run.data + run.len + GAP_BYTES_MAX) {
                break;
            }
            run.len = (size_t)(next.data - run.data) + next.len;
        }
        mem_read_ahead(run.data, run.len);
    }
}

void space_scan_listed(const struct index_space *s, const uint32_t *ids, size_t ids_len,
                       struct shortlist *best)
{
    float keys[BLOCK_ROWS];
    while (ids_len > 0) {
        size_t len = ids_len < BLOCK_ROWS ? ids_len : BLOCK_ROWS;
        space_read_ahead(s, ids, len);
        space_gather(s, ids, len, keys);
        shortlist_push_listed(best, ids, keys, len);
        ids += len;
        ids_len -= len;
    }
}

/* keys[i] = key of row begin + i. */
static void space_span(const struct index_space *s, size_t begin, size_t len, float *keys)
{
    const struct codes *c = s->codes;
    if (c != NULL) {
        c->kernel->span(s->code_query, c->rows, c->row_len, c->dim, begin, len, keys);
    } else {
        const struct packed from = packed_from(s->rows->vectors, begin);
        s->kernel->span(s->query, from.at, from.dim, len, keys);
    }
}

void space_prefetch(const struct index_space *s, size_t begin, size_t end)
{
    if (s->codes == NULL) {
        return; /* long enough for the hardware to see the stream */
    }
    const struct slice bytes = bytes_of(s, begin, end);
    for (size_t at = 0; at < bytes.len && at < LIST_PREFETCH_BYTES; at += CACHE_LINE) {
        __builtin_prefetch(bytes.data + at);
    }
}

void space_await(const struct index_space *s, const uint32_t *ids, size_t ids_len)
{
    if (!interleave_is_on() || ids_len == 0) {
        return;
    }
    for (size_t i = 0; i < ids_len; i++) {
        const struct slice row = bytes_of(s, ids[i], ids[i] + 1);
        run_prefetch(row.data, MIN(row.len, PREFETCH_BYTES_MAX));
    }
    interleave_yield();
}

/* As space_scan_range, with a kernel that leaves out at once what is not among the best. */
static void scan_near(const struct index_space *s, size_t begin, size_t end, struct shortlist *best)
{
    const struct codes *c = s->codes;
    while (begin < end) {
        size_t len = shortlist_reserve(best);
        if (len < end - begin) {
            len -= (begin + len) % c->ops->rows_together; /* no block is compared twice */
        } else {
            len = end - begin;
        }
        best->len += c->kernel->span_near(s->code_query, c->rows, c->row_len, c->dim, begin, len,
                                          best->bound, best->rows + best->len,
                                          best->keys + best->len);
        begin += len;
    }
}

void space_scan_range(const struct index_space *s, size_t begin, size_t end, struct shortlist *best)
{
    assert(begin <= end && end <= s->rows->rows);
    if (s->codes != NULL && s->codes->kernel->span_near != NULL) {
        scan_near(s, begin, end, best);
        return;
    }
    float keys[BLOCK_ROWS];
    size_t len = 0;
    for (size_t at = begin; at < end; at += len) {
        /* The ends of blocks are the ends of blocks of PQ too. */
        len = BLOCK_ROWS - at % BLOCK_ROWS;
        len = len < end - at ? len : end - at;
        space_span(s, at, len, keys);
        shortlist_push_range(best, (uint32_t)at, keys, len);
    }
}

/* Without a request the system would fetch one page at a time. */
static void scan_all(const struct index_space *s, struct shortlist *best)
{
    const size_t rows = s->rows->rows;
    const size_t step = is_on_disk(s) ? STRETCH_ROWS : rows;
    for (size_t at = 0; at < rows; at += step) {
        const size_t end = rows - at < step ? rows : at + step;
        if (is_on_disk(s)) {
            const struct slice stretch = bytes_of(s, at, end);
            mem_read_ahead(stretch.data, stretch.len);
        }
        space_scan_range(s, at, end, best);
    }
}

void space_scan(const struct index_space *s, const struct index_filter *filter,
                struct shortlist *best)
{
    if (s->progress != NULL) {
        shortlist_clear(best);
        s->progress->is_complete = true;
    }
    if (filter == NULL) {
        scan_all(s, best);
        return;
    }
    struct filter_cursor cursor;
    filter_cursor_init(&cursor, filter, s->rows->rows);
    uint32_t ids[BLOCK_ROWS];
    for (size_t n = 0; (n = filter_cursor_next(&cursor, ids, BLOCK_ROWS)) > 0;) {
        space_scan_listed(s, ids, n, best);
    }
}

size_t space_scan_allowed(const struct index_space *s, const struct index_filter *filter,
                          struct row_range range, struct shortlist *best)
{
    if (filter == NULL) {
        space_scan_range(s, range.begin, range.end, best);
        return range.end - range.begin;
    }
    struct filter_cursor cursor;
    filter_cursor_init_range(&cursor, filter, s->rows->rows, range.begin, range.end);
    uint32_t ids[BLOCK_ROWS];
    size_t total = 0;
    for (size_t n = 0; (n = filter_cursor_next(&cursor, ids, BLOCK_ROWS)) > 0; total += n) {
        space_scan_listed(s, ids, n, best);
    }
    return total;
}

void space_scan_together(const struct index_space *s, const struct index_filter *filter, size_t len,
                         struct shortlist *best)
{
    const size_t rows = s->rows->rows;
    struct filter_cursor cursor;
    if (filter != NULL) {
        filter_cursor_init(&cursor, filter, rows);
    }
    for (size_t at = 0, n = 1; n > 0; at += n) {
        uint32_t ids[TOGETHER_ROWS];
        n = filter != NULL ? filter_cursor_next(&cursor, ids, TOGETHER_ROWS)
                           : MIN(rows - at, TOGETHER_ROWS);
        if (filter == NULL && is_on_disk(s) && at % STRETCH_ROWS == 0) {
            const struct slice stretch = bytes_of(s, at, MIN(at + STRETCH_ROWS, rows));
            mem_read_ahead(stretch.data, stretch.len);
        }
        struct index_space one = *s;
        for (size_t i = 0; i < len; i++, one.query += s->rows->vectors.dim) {
            if (filter != NULL) {
                space_scan_listed(&one, ids, n, &best[i]);
            } else {
                space_scan_range(&one, at, at + n, &best[i]);
            }
            one.vectors_on_disk = false;
        }
    }
}
