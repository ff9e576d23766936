/* Filter rows: finds the rows of a generation that match a filter.
 *
 * Payload indexes say which rows match and which may match (filter_lookup.h). Of those that may,
 * the payloads are read: one by one, or, if they are many, in one walk over all points. A filter
 * that needs neither payloads nor a list of ids is evaluated over the ids in memory.
 *
 * A caller that needs only a few matches, or an estimate, allows a sample. If enough of it matches,
 * the filter stays lazy: the result has all rows that may match, and the caller tests those that it
 * uses. The sample is the same for the same rows, so results do not change by chance.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_FILTER_ROWS_H
#define SHOAL_SHARD_FILTER_ROWS_H

#include "shard/filter/filter.h"
#include "shard/row_set.h"
#include "shard/shard.h"
#include "shard/state/field_keys.h"

/* In which forms the caller accepts the rows of a segment (row_set.h), beside bitmaps. */
struct filter_forms {
    uint32_t listed_max; /* a list of up to so many rows */
    bool by_tenant;      /* a tenant's graph for a search in `space` by `distance` */
    uint32_t space;
    enum distance distance;
    /* The filter stays lazy if a sample of up to sample_max rows has so many matches. 0: never. */
    uint32_t sample_matches, sample_max;
};

/* How a filter was evaluated. It only reports. */
struct filter_trace {
    uint64_t asked;     /* payloads that were read */
    uint32_t unindexed; /* conditions without an index */
    char key[64];       /* field of the first of them, possibly cut */
};

/* What is known of the rows that a filter has given. */
struct filter_result {
    bool is_lazy; /* They only may match, and the caller tests those that it uses. */
    float share;  /* if it is lazy: of the rows, how many match */
    /* The tenant to whom all rows belong, as in struct filter_found. */
    uint64_t tenants;
    struct field_value tenant;
    struct filter_trace trace;
};

/* `forms` NULL: bitmaps only. *g is a generation that the caller has pinned. The call may replace
 * it by a newer one, and the rows are those of the *g that it leaves. The caller ends *out with
 * row_set_release. SHOAL_ETIMEOUT, SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err filter_rows(struct shard *s, const struct filter *f,
                                            const struct filter_forms *forms, uint64_t deadline_ns,
                                            struct generation **g, struct row_set *out,
                                            struct filter_result *result, struct errbuf *why);

struct shard_view;

/* The same within a view, as row numbers, to be compared with postings. The set may also have dead
 * rows. It lives in the arena and the view. Without a filter (NULL) it has all rows. */
SHOAL_MUST_CHECK enum shoal_err filter_row_numbers(struct shard *s, const struct shard_view *v,
                                                   const struct filter *f, uint64_t deadline_ns,
                                                   struct arena *arena, struct rows *out,
                                                   struct errbuf *why);
/* The same, but the filter may stay lazy. Of `forms` only the sample counts. */
SHOAL_MUST_CHECK enum shoal_err filter_row_numbers_lazy(
    struct shard *s, const struct shard_view *v, const struct filter *f,
    const struct filter_forms *forms, uint64_t deadline_ns, struct arena *arena, struct rows *out,
    struct filter_result *result, struct errbuf *why);

#endif
