#include "shard/upkeep/options.h"

#include "shard/segment/tenants.h"

#define HNSW_M 16u
#define HNSW_EF_CONSTRUCTION 100u

static uint32_t default_seal_rows(const struct schema *schema)
{
    uint64_t row = sizeof(float);
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        row += schema->spaces[i].dim * sizeof(float);
    }
    const uint64_t rows = SHARD_SEAL_BYTES / row;
    if (rows < SHARD_SEAL_ROWS_MIN) {
        return SHARD_SEAL_ROWS_MIN;
    }
    return rows > SHARD_SEAL_ROWS_MAX ? SHARD_SEAL_ROWS_MAX : (uint32_t)rows;
}

struct shard_options shard_options_fill(struct shard_options o, const struct schema *schema)
{
    for (uint32_t i = 0; i < SPACES_MAX; i++) {
        struct space_options *space = &o.spaces[i];
        space->index = space->index == 0 ? INDEX_FLAT : space->index; /* one not told of yet */
        space->m = space->m == 0 ? HNSW_M : space->m;
        space->ef_construction = space->ef_construction == 0 ? HNSW_EF_CONSTRUCTION
                                                             : space->ef_construction;
    }
    const uint32_t few = default_seal_rows(schema);
    o.seal_rows = o.seal_rows == 0 ? few : o.seal_rows;
    if (o.pace_rows == 0) {
        o.pace_rows = o.seal_rows > few ? o.seal_rows : few;
    }
    o.tenant_rows = o.tenant_rows == 0 ? TENANT_ROWS_MIN : o.tenant_rows;
    return o;
}
