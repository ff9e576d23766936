/* Filter join: answers conditions on the fields that a point has left to its head
 * (base/point/shared_member.h), as if the point had them.
 *
 * A head is read once for all of its points that are asked in a row. It answers only for the points
 * that it names, since anybody may write the id of another's head into a payload.
 *
 * A payload index lists the points that lack its field under the ids of their heads. So what it
 * says of a head narrows down which of those points are read. That takes a step for each such head,
 * or for each row that the index has found, if these are fewer.
 *
 * Threads: a join belongs to one thread and one transaction. It lives in the arena. */
#ifndef SHOAL_SHARD_FILTER_JOIN_H
#define SHOAL_SHARD_FILTER_JOIN_H

#include "shard/filter/filter.h"
#include "shard/state/state.h"

struct field;
struct filter_condition;
struct lookup;
struct verdict;

/* Returns whether some condition is about the shared member. */
bool filter_may_join(const struct filter *f);
/* *out is NULL for a filter that needs none. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err filter_join_make(const struct filter *f, const struct state *s,
                                                 struct store_txn *txn, struct arena *arena,
                                                 struct filter_join **out);
/* As filter_matches. `text` is the stored payload, of which `payload` has the filter's members.
 * SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err filter_join_matches(const struct filter_bound *b,
                                                    const struct filter_point *point,
                                                    struct slice text, struct json_value payload,
                                                    bool *out, struct errbuf *why);
/* Returns whether some answer has depended on a head. NULL is fine. */
bool filter_join_is_used(const struct filter_join *j);

/* Corrects what the index of `field` has said of a condition, for the points that lack it. */
enum shoal_err filter__join_verdict(struct lookup *l, const struct filter_condition *c,
                                    const struct field *field, struct verdict *v,
                                    struct errbuf *why);

#endif
