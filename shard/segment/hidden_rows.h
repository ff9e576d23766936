/* Hidden rows: the rows that reads leave out, for some generations and a span of time
 * (shard/hiding.h).
 *
 * Threads: it never changes once it is shared. References are counted from any thread. */
#ifndef SHOAL_SHARD_HIDDEN_ROWS_H
#define SHOAL_SHARD_HIDDEN_ROWS_H

#include "shard/segment/rows.h"

#include <stdatomic.h>

/* How often marks (state/marks.h) have changed since the shard was opened. */
struct mark_changes {
    uint64_t all;
    uint64_t staging; /* those of drafts and revisions */
};

struct hidden_rows {
    atomic_size_t refs;
    struct arena arena;
    struct rows rows;
    struct mark_changes of;    /* It holds for the generations with these, */
    int64_t from_us, until_us; /* from the first time until before the second. */
    /* The drafts and what they hide, which time does not change. NULL: this is such a set. */
    struct hidden_rows *staged;
};

/* An empty set with one reference, or NULL when out of memory. */
struct hidden_rows *hidden_rows_new(struct mark_changes of);
struct hidden_rows *hidden_rows_ref(struct hidden_rows *h); /* NULL stays NULL */
void hidden_rows_unref(struct hidden_rows *h);              /* NULL is fine */

#endif
