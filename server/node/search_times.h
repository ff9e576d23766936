/* Search times: what the searches of one shard have lately taken, by their likeness. Two searches
 * are alike if they differ only in their vectors. A likeness may push another one out.
 *
 * Threads: any. A lost update does no harm. */
#ifndef SHOAL_SERVER_NODE_SEARCH_TIMES_H
#define SHOAL_SERVER_NODE_SEARCH_TIMES_H

#include "base/point/shard_request.h"

#include <stdatomic.h>

#define SEARCH_TIMES_LEN 32U

struct search_times {
    _Atomic uint32_t list[SEARCH_TIMES_LEN]; /* some bits of a likeness, and microseconds */
};

/* Returns a hash of what decides the time of a search from a message. */
uint64_t search_likeness(const struct shard_request *q);

void search_times_clear(struct search_times *t);
/* Returns the microseconds, or 0 if they are not known. */
unsigned search_times_get(const struct search_times *t, uint64_t likeness);
/* A time includes what the thread has waited for a core. So the known one falls at once, and rises
 * only as far as several confirm. */
void search_times_note(struct search_times *t, uint64_t likeness, uint64_t us);

#endif
