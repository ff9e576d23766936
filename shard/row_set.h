/* Row set: the living rows of a generation that match a filter. Each segment and each chunk has its
 * part of the set.
 *
 * As a rule a part is a bitmap, by ordinal. A bitmap takes time in proportion to the segment, so
 * row_set_make has two shorter forms: a list for a few rows, and only a count for all rows of a
 * tenant who has a graph of their own in the segment.
 *
 * Threads: a set belongs to one search, unless it is shared. */
#ifndef SHOAL_SHARD_ROW_SET_H
#define SHOAL_SHARD_ROW_SET_H

#include "shard/segment/generation.h"
#include "shard/segment/rows.h"

struct row_set_part {
    uint8_t *bits;    /* the bitmap, or NULL */
    uint32_t *listed; /* the ordinals, ascending, or NULL */
    uint32_t len;     /* rows; if both are NULL and this is not 0: all living rows of the tenant */
};

/* A tenant to whom all rows of a set belong. */
struct row_set_tenant {
    uint64_t since; /* only segments with the same value know the tenant (tenants.h); 0: none */
    enum distance distance; /* of the search whose graph is looked for, as is `space` */
    uint32_t space;
    bool alone;         /* the set is all living rows of the tenant */
    struct slice value; /* as field_keys.h encodes it */
};

struct row_set {
    struct row_set_part *parts; /* first of the segments, then of the chunks; NULL: no set */
    size_t segments_len;
    uint64_t len;        /* rows in all */
    struct bits *memory; /* has the parts */
};

/* Makes an empty set of bitmaps for the generation. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err row_set_init(struct row_set *set, const struct generation *g,
                                             struct errbuf *why);
void row_set_release(struct row_set *set); /* a zeroed one is fine */

/* Returns another reference to a set, which nobody may change from then on. */
struct row_set row_set_share(const struct row_set *set);

/* Makes a set of those of `rows` that are alive. A part of up to listed_max rows is a list.
 * `tenant` may be NULL. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err row_set_make(struct row_set *set, const struct generation *g,
                                             const struct rows *rows, uint32_t listed_max,
                                             const struct row_set_tenant *tenant,
                                             struct errbuf *why);

/* Adds those of `rows` that are alive to an empty set of bitmaps. */
void row_set_fill(struct row_set *set, const struct generation *g, const struct rows *rows);
/* Adds the row at a place that generation_find returned for the same generation. */
void row_set_add(struct row_set *set, const struct row_place *place);
void row_set_remove(struct row_set *set, const struct row_place *place); /* It is in the set. */

/* The row numbers of the set, in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err row_set_numbers(const struct row_set *set,
                                                const struct generation *g, struct arena *arena,
                                                struct rows *out);

bool row_set_has(const struct row_set *set, const struct row_place *place);

static inline const struct row_set_part *row_set_segment(const struct row_set *set, size_t segment)
{
    return &set->parts[segment];
}

static inline const struct row_set_part *row_set_chunk(const struct row_set *set, size_t chunk)
{
    return &set->parts[set->segments_len + chunk];
}

#endif
