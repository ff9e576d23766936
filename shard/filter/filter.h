/* Filter: a condition on points, as a tree.
 *
 * It works as in Qdrant: clauses must, should, must_not and min_should, which may be nested. A
 * field condition names a path in the payload ("a.b", "a[].b", "a[0]", "\"quoted.key\"") and holds
 * when any value there matches. Types are strict: the string "1" is not the number 1. An empty or
 * missing clause always holds. Unknown keys are refused.
 *
 * A filter is parsed and checked where it enters the process: in a request of a client, in a
 * message of another process, in an entry of the log. From then on it never changes, and all
 * shards, threads and steps of the request share it. What a shard adds is an object beside it
 * (filter_bind.h).
 *
 * Where it leaves the process it is printed. Messages and the log have filters as JSON and not in a
 * form of their own, because every version of Shoal reads it, and a new condition changes no
 * format.
 *
 * NULL stands for no filter, which lets all points through.
 *
 * Threads: a filter is immutable; it lives in the arena it was made in. */
#ifndef SHOAL_SHARD_FILTER_H
#define SHOAL_SHARD_FILTER_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/point/point_id.h"
#include "base/point/scalar.h"
#include "base/slice.h"
#include "shard/field/schema.h"

#include <stdbool.h>

/* Depth of nested clauses, and conditions in all. */
#define FILTER_DEPTH_MAX 100
#define FILTER_CONDITIONS_MAX 65536
/* Memory of one parsed filter: some two million ids. */
#define FILTER_BYTES_MAX (64u << 20)

struct filter;

/* --- JSON ------------------------------------------------------------------------------------- */

/* Nothing of the JSON is needed afterwards.
 * SHOAL_EPARSE: what is wrong and where ("must[0].range.gt: ..."): a 400.
 * SHOAL_EVALIDATION: a constraint fails (a field condition without a test): a 422.
 * SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err filter_parse(struct json_value json, struct arena *arena,
                                             const struct filter **out, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err filter_parse_text(struct slice text, struct arena *arena,
                                                  const struct filter **out, struct errbuf *why);
/* A single condition, as a filter. */
SHOAL_MUST_CHECK enum shoal_err filter_parse_condition(struct json_value json, struct arena *arena,
                                                       const struct filter **out,
                                                       struct errbuf *why);
/* The JSON of a filter, in the arena; empty for NULL. SHOAL_EPARSE when it is too deep to be parsed
 * again; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err filter_print(const struct filter *f, struct arena *arena,
                                             struct slice *out, struct errbuf *why);

/* --- filters that the process makes itself ---------------------------------------------------- */

/* They borrow the parts that they are made of. All return SHOAL_OK or SHOAL_ENOMEM. filter_term.h
 * makes several of these steps in one expression. */

/* What every part lets through. A NULL among them changes nothing. */
SHOAL_MUST_CHECK enum shoal_err filter_all(const struct filter *const *parts, size_t len,
                                           struct arena *arena, const struct filter **out);
/* What some part lets through; with a NULL among them that is every point. */
SHOAL_MUST_CHECK enum shoal_err filter_any(const struct filter *const *parts, size_t len,
                                           struct arena *arena, const struct filter **out);
/* What no part lets through; none of them may be NULL. */
SHOAL_MUST_CHECK enum shoal_err filter_none(const struct filter *const *parts, size_t len,
                                            struct arena *arena, const struct filter **out);
SHOAL_MUST_CHECK enum shoal_err filter_has_id(const struct point_id *ids, size_t len,
                                              struct arena *arena, const struct filter **out);
SHOAL_MUST_CHECK enum shoal_err filter_has_vector(struct slice name, struct arena *arena,
                                                  const struct filter **out);
/* Points with nothing at the path but null and []. SHOAL_EPARSE too: it is no path. */
SHOAL_MUST_CHECK enum shoal_err filter_is_absent(struct slice path, struct arena *arena,
                                                 const struct filter **out, struct errbuf *why);
/* Points that have one of these values at the path; or, `except`, another value. All texts or all
 * integers. SHOAL_EPARSE too. */
SHOAL_MUST_CHECK enum shoal_err filter_has_value(struct slice path, const struct scalar *values,
                                                 size_t len, bool except, struct arena *arena,
                                                 const struct filter **out, struct errbuf *why);

/* --- questions -------------------------------------------------------------------------------- */

/* True when the filter lets all points through, since it has no condition. */
bool filter_is_empty(const struct filter *f);
/* False when a point's id and vectors decide, so that payloads need not be read. */
bool filter_needs_payload(const struct filter *f);
/* Lists the keys of the payload's own members that the filter asks for, some perhaps twice. Returns
 * how many they are, or 0 if the filter has more than `max` conditions. */
size_t filter_members(const struct filter *f, struct slice *keys, size_t max);
/* About how many simple conditions cost as much as the filter. Lists of ids or values add nothing,
 * since they are searched by halves. */
uint64_t filter_weight(const struct filter *f);
/* A filter up to this weight costs little more than reading the payloads. */
#define FILTER_LIGHT_WEIGHT_MAX 8u

/* What is asked of a point beside its payload. */
struct filter_point {
    struct point_id id;
    const struct schema *schema; /* what names of vectors mean */
    uint32_t spaces;             /* in which it has a vector: a bit each */
};

/* A filter as a shard understands it: filter_bind.h. One that is not bound is {.filter = f}. */
struct filter_binding;
struct filter_join;
struct filter_bound {
    const struct filter *filter;
    const struct filter_binding *tests; /* by their addresses */
    size_t tests_len;
    struct filter_join *join; /* filter_join.h; NULL: it needs none */
};

/* Does the point match? `payload` is its JSON object, or NULL for a point without payload.
 * Allocates nothing. The answer is void if the thread's work is stopped (base/work.h). */
bool filter_matches(const struct filter_bound *b, const struct filter_point *point,
                    const struct json_value *payload);

#endif
