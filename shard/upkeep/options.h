/* Options of a shard: how its segments are built, and the defaults of searches. */
#ifndef SHOAL_SHARD_OPTIONS_H
#define SHOAL_SHARD_OPTIONS_H

#include "index/index.h"
#include "shard/field/schema.h"

/* How the vectors of one space are indexed and searched. */
struct space_options {
    enum index_kind index;       /* of sealed segments */
    uint32_t m, ef_construction; /* HNSW; 0: 16, 100 */
    uint32_t tenant_m;           /* m of the graphs of large tenants (tenants.h); 0: as m, but no
                                    such graphs with a flat index. While no field names tenants, a
                                    flat index with tenant_m has one graph of all rows */
    uint32_t nlist;              /* IVF; 0: by row count */
    enum index_codec codec;
    uint32_t ef, nprobe; /* of searches that do not say; 0: the defaults of index/index.h */
    float recall_target; /* instead of ef and nprobe: the recall that searches should reach, up to
                            1; 0: none */
    bool idf;            /* sparse: a query's weights grow with the rarity of their terms */
};

/* May be different each time a shard is opened, and be changed by shard_set_options. */
struct shard_options {
    struct space_options spaces[SPACES_MAX]; /* of each space, by its number */
    uint32_t seal_rows; /* seal when there are so many growing rows; 0: as many as have
                           SHARD_SEAL_BYTES of vectors, in SHARD_SEAL_ROWS_MIN.._MAX */
    uint32_t index_kb;  /* seal fewer rows when their largest vectors take so many KB; 0: never */
    uint32_t pace_rows; /* slow writes down from so many growing rows on (pacer.h); 0: seal_rows, or
                           its default if that is more */
    uint32_t tenant_rows;   /* rows in a segment from which on a tenant has a graph of their own
                               there; 0: TENANT_ROWS_MIN (tenants.h) */
    uint32_t build_threads; /* 0: 1, but all cores for a build that somebody waits for */
    uint64_t revision;      /* set by the owner, and returned by shard_info */
};
/* A search compares every growing row, in 31 ns for 100 components. During an import there are up
 * to twice as many growing rows as seal_rows. */
#define SHARD_SEAL_BYTES (1u << 20)
#define SHARD_SEAL_ROWS_MIN 512u
#define SHARD_SEAL_ROWS_MAX 20000u

/* The options with the default in each member that is 0. */
struct shard_options shard_options_fill(struct shard_options o, const struct schema *schema);

#endif
