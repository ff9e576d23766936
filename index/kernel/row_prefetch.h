/* Fetches a row ahead of its comparison, for the kernels. Private to index/. */
#ifndef SHOAL_INDEX_ROW_PREFETCH_H
#define SHOAL_INDEX_ROW_PREFETCH_H

#include <stddef.h>

#define CACHE_LINE 64
/* Of a long row only the beginning is fetched ahead: the hardware sees the stream by then. */
#define PREFETCH_BYTES_MAX 1024

static inline __attribute__((always_inline)) void row_prefetch(const char *row, size_t bytes)
{
    if (bytes > PREFETCH_BYTES_MAX) {
        bytes = PREFETCH_BYTES_MAX;
    }
    for (size_t at = 0; at < bytes; at += CACHE_LINE) {
        __builtin_prefetch(row + at, 0, 3);
    }
    __builtin_prefetch(row + bytes - 1, 0, 3);
}

/* For bytes that are needed a little later. They go to the second cache, which can wait for more
 * lines at once than the first: on Zen 4 they come half again as fast. */
static inline __attribute__((always_inline)) void line_prefetch(const void *line)
{
    __builtin_prefetch(line, 0, 2);
}

static inline __attribute__((always_inline)) void run_prefetch(const char *run, size_t bytes)
{
    for (size_t at = 0; at < bytes; at += CACHE_LINE) {
        line_prefetch(run + at);
    }
    if (bytes > 0) {
        line_prefetch(run + bytes - 1);
    }
}

#endif
