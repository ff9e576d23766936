/* From JSON to structs: bodies of the HTTP API.
 *
 * Every parser checks all there is to check without asking a shard, copies what it keeps into the
 * arena, and says on failure where the trouble is ("points[3]: id: ..."):
 *     SHOAL_EPARSE       the JSON does not have the form
 *     SHOAL_EINVAL       the form is right, the content does not fit the collection
 *     SHOAL_EVALIDATION  a number is out of its range, a vector is not fit to be stored
 *     SHOAL_EUNSUPPORTED something of the API that is not built; the text names it
 *     SHOAL_ETOOBIG      more points than one request may carry
 *     SHOAL_ENOMEM       the arena is full
 * A key that is not known is refused, so that nothing a client says is lost without a word; a null
 * counts as not given, since clients send nulls for everything they do not use.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_PARSE_H
#define SHOAL_SERVER_FRONT_QDRANT_PARSE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json_read.h"
#include "base/point/point_id.h"
#include "base/point/shard_request.h"
#include "query/plan/plan.h"
#include "server/front/qdrant/select.h"
#include "server/service/points/point_models.h"
#include "shard/state/op.h"

#include <stdbool.h>
#include <stdint.h>

/* Searches in one batch, operations in one batch. */
#define REST_BATCH_MAX 16384
#define REST_LIMIT_DEFAULT 10

/* The texts of a body that stand for vectors, in their order. */
struct rest_documents {
    struct text_vector *first, *last;
};

/* Finds another collection by its name, and keeps it until the request has ended.
 * SHOAL_ENOTFOUND. */
typedef enum shoal_err rest_lookup_fn(void *arg, struct slice name, const struct collection **out,
                                      struct errbuf *why);

/* What a body is understood by: the context of its reader. */
struct rest_scope {
    const struct schema *schema;         /* the collection's */
    const struct collection *collection; /* whose keys "shard_key" may name; NULL: none */
    struct rest_documents *documents;    /* gets those of the body; NULL: refuses them */
    rest_lookup_fn *lookup;              /* NULL: there are no other collections */
    void *lookup_arg;
};

static inline const struct rest_scope *rest_scope(const struct json_reader *r)
{
    return r->context;
}

/* --- queries -------------------------------------------------------------------------------- */

/* `plan` comes first, and its root first in it: what fills a node fills the root of a query too. */
struct rest_query {
    struct query_plan plan;
    struct rest_select payload;
    struct rerank rerank;
    /* In a batch that isolates errors: why this query was refused. The rest is then zero. */
    enum shoal_err refusal;
    const char *refusal_text;
};

struct rest_queries {
    struct rest_query *list;
    const struct collection *const *among; /* for each: what request_read_part says */
    size_t len;                            /* 0..REST_BATCH_MAX */
    bool isolates_errors;                  /* A query's own error fails only that query. */
};

/* Returns whether a query has caused the error itself, and not its batch, sender or server. */
static inline bool rest_is_query_error(enum shoal_err rc)
{
    return rc == SHOAL_EINVAL || rc == SHOAL_EVALIDATION || rc == SHOAL_ENOTFOUND;
}

/* The body of points/query. */
SHOAL_MUST_CHECK enum shoal_err rest_parse_query(struct json_reader *r, struct json_value body,
                                                 struct rest_query *out);
/* Of the older points/search, points/recommend and points/discover. */
SHOAL_MUST_CHECK enum shoal_err rest_parse_search(struct json_reader *r, struct json_value body,
                                                  struct rest_query *out);
SHOAL_MUST_CHECK enum shoal_err rest_parse_recommend(struct json_reader *r, struct json_value body,
                                                     struct rest_query *out);
SHOAL_MUST_CHECK enum shoal_err rest_parse_discover(struct json_reader *r, struct json_value body,
                                                    struct rest_query *out);
/* Hits by groups. `query` comes first, as the plan does in it. */
struct rest_groups {
    struct rest_query query; /* its limit is that of the groups */
    struct slice key;        /* a path */
    uint32_t size;           /* hits of a group */
    /* Where the groups' values are looked up as ids; NULL: nowhere. */
    const struct collection *lookup;
    struct rest_select lookup_payload;
    uint32_t lookup_spaces; /* whose vectors to answer: a bit each, by that collection's schema */
};
/* The bodies of points/query/groups, points/search/groups, points/recommend/groups. */
typedef enum shoal_err rest_parse_groups_fn(struct json_reader *r, struct json_value body,
                                            struct rest_groups *out);
rest_parse_groups_fn rest_parse_query_groups;
rest_parse_groups_fn rest_parse_search_groups;
rest_parse_groups_fn rest_parse_recommend_groups;

/* {"searches": [..]}, each as `parse` reads it. That of rest_parse_query may have "on_error". */
typedef enum shoal_err rest_parse_query_fn(struct json_reader *r, struct json_value body,
                                           struct rest_query *out);
SHOAL_MUST_CHECK enum shoal_err rest_parse_batch(struct json_reader *r, struct json_value body,
                                                 rest_parse_query_fn *parse,
                                                 struct rest_queries *out);

/* --- reads ---------------------------------------------------------------------------------- */

struct rest_ids {
    const struct point_id *list;
    size_t len;
};

struct rest_retrieve {
    struct rest_ids ids;
    struct rest_select payload;
    uint32_t spaces; /* whose vectors to answer: a bit each */
};
SHOAL_MUST_CHECK enum shoal_err rest_parse_retrieve(struct json_reader *r, struct json_value body,
                                                    struct rest_retrieve *out);

struct rest_scroll {
    bool has_offset;
    struct point_id offset;
    bool has_order;              /* never with an offset */
    struct shard_order order;    /* a date is its microseconds since 1970 */
    uint32_t limit;              /* 1.. */
    const struct filter *filter; /* NULL: none */
    struct rest_select payload;
    uint32_t spaces; /* whose vectors to answer: a bit each */
};
SHOAL_MUST_CHECK enum shoal_err rest_parse_scroll(struct json_reader *r, struct json_value body,
                                                  struct rest_scroll *out);

struct rest_count {
    const struct filter *filter; /* NULL: none */
    bool exact;                  /* asked for; only strict mode cares */
    bool estimate;               /* A sample may serve. */
};
SHOAL_MUST_CHECK enum shoal_err rest_parse_count(struct json_reader *r, struct json_value body,
                                                 struct rest_count *out);

/* --- updates -------------------------------------------------------------------------------- */

/* One write without its operation id. An op without points and filter changes nothing. When an id
 * comes twice in an upsert, the later one counts. */
struct rest_updates {
    struct op *ops;
    const struct collection *const *among; /* as in struct rest_queries */
    size_t len;                            /* 0..REST_BATCH_MAX */
};

/* Each reads one body into a struct op. */
json_take_fn rest_parse_upsert, rest_parse_delete, rest_parse_set_payload,
    rest_parse_overwrite_payload, rest_parse_delete_payload, rest_parse_clear_payload,
    rest_parse_update_vectors, rest_parse_delete_vectors;
SHOAL_MUST_CHECK enum shoal_err rest_parse_update_batch(struct json_reader *r,
                                                        struct json_value body,
                                                        struct rest_updates *out);

#endif
