#include "shard/upkeep/build_cost.h"

uint64_t build_rows_max(const struct schema *schema)
{
    uint32_t dim = 0;
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        const struct space *space = &schema->spaces[i];
        dim = space->dim > dim && !space_is_gone(space) ? space->dim : dim;
    }
    const uint64_t by_format = segment_rows_max(dim);
    if (dim == 0) {
        return by_format;
    }
    const uint64_t by_memory = BUILD_VECTOR_BYTES_MAX / ((uint64_t)dim * sizeof(float));
    return by_memory < by_format ? by_memory : by_format;
}

/* Of building, beside the rows' own vectors: a list of rows, ids, and what is rounded up. */
#define ROW_OVERHEAD 64u

/* The most that a row takes in one space while it is built: the vectors twice, links and codes. The
 * graphs of tenants are built one after the other, from another copy of the tenant's vectors, and
 * all are held until they are put together. */
static uint64_t memory_per_vector(const struct space *space, const struct space_options *options,
                                  bool tenants)
{
    const uint64_t floats = space->dim * sizeof(float);
    const uint64_t codes = options->codec == INDEX_CODEC_NONE ? 0 : space->dim;
    const uint32_t tenant_m = options->tenant_m == 0 ? options->m : options->tenant_m;
    const uint64_t graph = (uint64_t)options->m * 4 * sizeof(uint32_t) + codes;
    const uint64_t tenant_graph = (uint64_t)tenant_m * 4 * sizeof(uint32_t) + codes;
    return 2 * floats + graph + (tenants ? floats + 2 * tenant_graph : 0);
}

uint64_t build_row_bytes(const struct generation *g, const struct shard_options *options)
{
    uint64_t most = 0;
    for (uint32_t i = 0; i < g->schema.spaces_len; i++) {
        const uint64_t bytes = memory_per_vector(&g->schema.spaces[i], &options->spaces[i],
                                                 g->tenants != 0);
        most = bytes > most ? bytes : most;
    }
    return most + ROW_OVERHEAD;
}
