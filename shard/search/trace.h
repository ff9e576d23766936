/* Trace: what a search did, in figures and in words for its caller (struct shard_plan). It only
 * reports: no search reads it.
 *
 * Threads: belongs to one search. */
#ifndef SHOAL_SHARD_SEARCH_TRACE_H
#define SHOAL_SHARD_SEARCH_TRACE_H

#include "shard/search/step.h"

struct search_trace {
    struct shard_plan *out;
    uint64_t payloads; /* that the steps so far have judged */
};

/* After each step. *out describes the last one that has found hits. */
void search__trace_step(struct search_trace *trace, const struct search_step *step);

#endif
