/* Filter lookup: which rows match a filter, by payload indexes alone, without reading payloads.
 *
 * The result is two sets of rows: `sure` has rows that certainly match, `maybe` has all rows that
 * can match. When every condition has an exact index, the two are equal. Otherwise the caller reads
 * the payloads of the rows in `maybe` that are not in `sure` (filter_matches). So a condition
 * without an index costs a look at those payloads that the other conditions leave undecided.
 *
 * Because of negations the sets may hold rows that are dead or do not exist. The caller drops them,
 * with the generation of the same applied index. They never hold rows that this one hides.
 *
 * Threads: as state.h. The sets live in the arena and in the transaction. */
#ifndef SHOAL_SHARD_FILTER_LOOKUP_H
#define SHOAL_SHARD_FILTER_LOOKUP_H

#include "shard/filter/filter.h"
#include "shard/segment/rows.h"
#include "shard/state/field_keys.h"
#include "shard/state/state.h"

/* For the arena: no ceiling, since a logged operation must be applied whatever it takes. The lookup
 * has a limit of its own (filter_lookup.c). */
#define FILTER_LOOKUP_BYTES_MAX ((size_t)1 << 40)

/* The work (base/work.h) of finding one point in state.mdb. */
#define FILTER_POINT_STEPS 128u

struct filter_found {
    struct filter_bound bound; /* to ask the rows in between with */
    struct rows sure;
    struct rows maybe;      /* contains `sure` */
    bool exact;             /* the two are equal */
    uint32_t unindexed;     /* conditions without an index */
    struct slice first_key; /* field of the first of them */
    /* When the filter asks for the points of one tenant (tenants.h): */
    uint64_t tenants;          /* tenants_since of the field; 0: it does not */
    struct field_value tenant; /* which tenant */
    bool tenant_alone;         /* the filter has no other condition */
};

struct generation;
struct range_cache;

/* `ranges` caches ranges of committed states, so it must be NULL in a write transaction. Without
 * the generation `g` of the same applied index (NULL), conditions on words and vectors are left to
 * the points. SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err filter_look_up(const struct filter *f, const struct state *s,
                                               struct store_txn *txn, struct range_cache *ranges,
                                               const struct generation *g, struct arena *arena,
                                               struct filter_found *out, struct errbuf *why);

struct filter_ids {
    const struct point_id *ids; /* ascending, none twice */
    size_t len;
};
/* For qsort and bsearch over them. */
int filter_id_compare(const void *a, const void *b);
/* The ids outside of which nothing can match, when the filter names such (must: has_id). */
bool filter_candidates(const struct filter *f, struct filter_ids *out);
/* How many ids the filter excludes (must_not: has_id). */
size_t filter_excluded_ids(const struct filter *f);

#endif
