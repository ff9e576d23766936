/* Memory use: how much memory this process has in use, and of what it may have.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_MEMORY_USE_H
#define SHOAL_SERVER_MEMORY_USE_H

#include <stdbool.h>
#include <stdint.h>

struct memory_use {
    uint64_t resident_bytes;  /* pages of mapped files that are in memory included */
    uint64_t allocated_bytes; /* in blocks of the heap */
    uint64_t retained_bytes;  /* freed, and not given back to the system */
};
/* False when the system does not tell. */
bool memory_use(struct memory_use *out);
/* The share of the memory that it may have: the machine's, what `ulimit` leaves to the process, or
 * what a container does (memory_group.h), whichever is used up most. Pages of mapped files do not
 * count: the kernel drops them when memory is wanted. */
bool memory_use_percent(uint64_t *out);

#endif
