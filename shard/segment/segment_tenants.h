/* Segment tenants: the graphs of single tenants within a space of a segment. tenants.h says what
 * they are for, docs/internals/segment-format.md describes their bytes.
 *
 * A graph has the codes of its tenant's rows, in an order of its own, and their ordinals. The rows
 * that it finds are rescored with the vectors, which the segment stores once for all.
 *
 * Threads: as segment.h. Private to segment*.c. */
#ifndef SHOAL_SHARD_SEGMENT_TENANTS_H
#define SHOAL_SHARD_SEGMENT_TENANTS_H

#include "shard/segment/segment.h"
#include "shard/segment/tenants.h"

/* A tenant with a greater share of the rows finds as much in the graph of all. */
#define TENANT_SHARE_MAX 0.75

struct tenant_graphs_build {
    const struct index_config *config; /* of each graph */
    const struct tenants *tenants;
    const float *vectors; /* of the rows that have one, ascending */
    size_t rows;
    const uint32_t *listed;      /* their ordinals; NULL: 0.. */
    uint32_t rows_min;           /* of a tenant that gets a graph */
    bool alone;                  /* there is no graph of all rows */
    const struct segment *prior; /* as in segment_prior.h */
    uint32_t space;
    const struct segment_row *segment_rows; /* by ordinal */
    const atomic_bool *cancel;
};

/* *out is the caller's (mem_free); NULL when no tenant has rows enough. As index_build. */
SHOAL_MUST_CHECK enum shoal_err tenant_graphs_build(const struct tenant_graphs_build *b, char **out,
                                                    size_t *len_out, struct errbuf *why);

struct tenant_graphs;

/* Over bytes that stay as they are until tenant_graphs_close. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tenant_graphs_open(const struct index_config *space,
                                                   struct slice bytes, struct tenant_graphs **out,
                                                   struct errbuf *why);
void tenant_graphs_close(struct tenant_graphs *g); /* NULL is fine */
/* Reads everything. `rows` of the segment. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err tenant_graphs_validate(const struct tenant_graphs *g, uint32_t rows,
                                                       struct errbuf *why);

#endif
