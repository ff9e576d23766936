/* Search timings: where the time of one search went, as traces show it. */
#ifndef SHOAL_SERVER_SERVICE_SEARCH_TIMINGS_H
#define SHOAL_SERVER_SERVICE_SEARCH_TIMINGS_H

#include "base/json/json_type.h"
#include "query/query.h"

struct search_timings {
    const struct query_shard_trace *shards;
    size_t shards_len;
    uint64_t embed_ns, search_ns, merge_ns, fetch_ns, rank_ns;
};

extern const struct json_type search_timings_type;
extern const struct json_type timing_ms_type; /* nanoseconds, written as milliseconds */

#endif
