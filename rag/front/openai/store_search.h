/* A search of vector stores is one search_passages for each store and query. Their hits are merged
 * by relevance.
 *
 * Threads: as subcall.h. Results live as long as the call. */
#ifndef SHOAL_RAG_FRONT_OPENAI_STORE_SEARCH_H
#define SHOAL_RAG_FRONT_OPENAI_STORE_SEARCH_H

#include "rag/front/openai/resource.h"

#define STORE_QUERIES_MAX 8
#define STORE_HITS_DEFAULT 10

struct store_query {
    struct resource_names stores, texts;
    struct slice topic; /* what the conversation was about; may be empty */
    const struct filter *filter;
    uint32_t limit; /* 0: STORE_HITS_DEFAULT */
    unsigned ranker;
    float threshold;
    bool compares_scores; /* The caller has a threshold of its own. */
    bool has_weights;
    float vector_weight, word_weight;
    struct given_vector vector; /* All texts share it. */
};

struct store_hit {
    struct passage passage;
    struct slice store, file_id;
    struct slice attributes; /* a map (resource.h) */
};

struct store_hits {
    struct resource_names texts;
    struct store_hit *list; /* the best first */
    size_t len;
    const char *warning; /* may be NULL */
};

/* The tool file_search of a response is read into a struct store_query. */
extern const struct json_type store_tool_type;
extern const struct json_type store_hit_type; /* all members but its text */

/* SHOAL_EUNAVAILABLE also if a shard did not answer, since the API has no partial results. */
SHOAL_MUST_CHECK enum shoal_err store_search(struct call *call, const struct store_query *query,
                                             struct store_hits *out);

#endif
