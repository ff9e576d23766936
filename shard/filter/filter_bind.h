/* Filter bind: what the tests of a filter mean in one shard.
 *
 * A test on texts depends on the payload index of its path. A text index says what a word is and
 * which words do not count. An index of UUIDs compares values, not spellings: hyphens, capitals and
 * braces do not matter. With a "nested" index, is_empty asks each element.
 *
 * Shards may differ in this while an index is made, and the filter is shared.
 * So what a test means is worked out for each shard, once for many points, and kept beside the
 * filter.
 *
 * Threads: a bound filter is immutable, except for its join. It lives in the arena and belongs to
 * the transaction. */
#ifndef SHOAL_SHARD_FILTER_BIND_H
#define SHOAL_SHARD_FILTER_BIND_H

#include "shard/filter/filter.h"
#include "shard/state/state_fields.h"

/* SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err filter_bind(const struct filter *f, const struct state *s,
                                            struct store_txn *txn, struct arena *arena,
                                            struct filter_bound *out, struct errbuf *why);

/* What is bound to a test, or the index that is bound to an is_empty condition; NULL: nothing. */
const void *filter__bound_to(const struct filter_bound *b, const void *test);

/* The path of a condition below the elements of a nested one, from the payload's root. `nested` is
 * the path of the elements; empty: the condition is not nested. SHOAL_ENOMEM. */
enum shoal_err filter__whole_name(struct slice nested, struct slice name, struct arena *arena,
                                  struct slice *out);

#endif
