#include "server/service/search_timings.h"

static void write_ms(struct json_writer *w, const void *ns)
{
    const uint64_t us = *(const uint64_t *)ns / 1000; /* Digits below this are noise. */
    json_put_f64(w, (double)us / 1000.0);
}

const struct json_type timing_ms_type = { .schema = "{\"type\":\"number\"}", .write = write_ms };

static const struct json_key shard_keys[] = {
    { JSON_FIELD("shard", struct query_shard_trace, shard), .description = "The shard's id." },
    { JSON_FIELD_AS("ms", struct query_shard_trace, took_ns, timing_ms_type),
      .description = "How long it took." },
    { JSON_FIELD("plan", struct query_shard_trace, plan),
      .description = "How it filtered, and which index it used." },
};
static const struct json_type shard_type = { JSON_OBJECT_TYPE(struct query_shard_trace,
                                                              shard_keys) };

static const struct json_key timings_keys[] = {
    { JSON_FIELD_AS("embed_ms", struct search_timings, embed_ns, timing_ms_type),
      .description = "Embedding the question." },
    { JSON_FIELD_AS("search_ms", struct search_timings, search_ns, timing_ms_type),
      .description = "Searching the shards." },
    { JSON_FIELD_AS("merge_ms", struct search_timings, merge_ns, timing_ms_type),
      .description = "Merging their hits." },
    { JSON_FIELD_AS("fetch_ms", struct search_timings, fetch_ns, timing_ms_type),
      .description = "Reading the payloads of the hits." },
    { JSON_FIELD_AS("rank_ms", struct search_timings, rank_ns, timing_ms_type),
      .description = "Ranking and reranking." },
    { JSON_FIELD_LIST("shards", struct search_timings, shards, shards_len, shard_type),
      .description = "The search in each shard." },
};
const struct json_type search_timings_type = {
    .name = "SearchTimings", JSON_OBJECT_TYPE(struct search_timings, timings_keys)
};
