#include "shard/upkeep/build_cost.h"

#include "base/order.h"

static uint32_t greatest_dim(const struct schema *schema)
{
    uint32_t dim = 0;
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        const struct space *space = &schema->spaces[i];
        dim = space->dim > dim && !space_is_gone(space) ? space->dim : dim;
    }
    return dim;
}

/* Of building, beside the rows' own vectors: a list of rows, ids, and what is rounded up. */
#define ROW_OVERHEAD 64u
/* Lists hold so much for each row while they find its links (index/ivf/ivf_links.c). */
#define LINKING_BYTES 400u
/* Sparse vectors and multivectors are gathered, indexed and copied for the file. */
#define STORED_TIMES 3u
/* A row's id, its number and its places in the tables of one space take less of a file. */
#define FILE_ROW_OVERHEAD 192u

/* What a build keeps in files. */
enum spilled { SPILLED_NOTHING, SPILLED_VECTORS, SPILLED_ALL };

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

/* The smallest window for each row, with which codes and sketches take ten passes or so. */
static uint64_t window_per_row(uint32_t dim)
{
    return dim / 10;
}

/* The same for large lists that spill. They hold a code of four bits, and sketches in blocks that
 * are not full, each with its numbers. Without these they hold the list and the place of each
 * sketch, the centroids twice, and a window. */
static uint64_t memory_per_spilled(const struct space *space, enum spilled spilled,
                                   bool saves_memory)
{
    const uint64_t sketches = saves_memory ? 2 : 4;
    return spilled == SPILLED_ALL
               ? sketches * 2 * sizeof(uint32_t) + space->dim / 7 + window_per_row(space->dim)
               : space->dim / 2 + 16 + sketches * (space->dim / 7 + 16);
}

/* What the segments store for a row in one space, on average. */
static uint64_t stored_per_row(const struct generation *g, uint32_t space)
{
    uint64_t bytes = 0;
    uint64_t rows = 0;
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment_manifest *m = segment_info(g->segments[i].segment);
        const struct segment_space *of = segment_manifest_space(m, space);
        bytes += of == NULL ? 0 : of->parts[SPACE_VECTORS].len;
        rows += m->rows;
    }
    return rows == 0 ? 0 : bytes / rows;
}

/* Some limits remain in a large segment: sparse vectors, multivectors and the graphs of tenants
 * must fit their parts with room to spare, and the links of a graph are counted in 32 bits. */
uint64_t build_rows_max(const struct generation *g, const struct shard_options *options,
                        struct build_budget *budget)
{
    uint64_t disk_per_row = 1;
    uint64_t limited_per_row = SEGMENT_ID_LEN;
    for (uint32_t i = 0; i < g->schema.spaces_len; i++) {
        const struct space *space = &g->schema.spaces[i];
        const struct space_options *o = &options->spaces[i];
        const uint64_t stored = space->kind == VECTOR_DENSE ? 0 : stored_per_row(g, i);
        const uint64_t m = max_u64(o->m, o->tenant_m);
        const uint64_t graph = g->tenants == 0 ? 4 * m : 2 * (8 * m + space->dim);
        disk_per_row += memory_per_vector(space, o, g->tenants != 0) + 8 * stored +
                        FILE_ROW_OVERHEAD;
        limited_per_row = max_u64(limited_per_row, max_u64(2 * stored, graph));
    }
    const uint64_t large = min_u64(build_budget_large_room(budget) / disk_per_row,
                                   SEGMENT_PART_BYTES_MAX / limited_per_row);
    return max_u64(large, segment_large_above(greatest_dim(&g->schema)));
}

/* `rows` decides whether spilling saves memory. */
static uint64_t row_bytes(const struct generation *g, const struct shard_options *options,
                          enum spilled spilled, uint64_t rows, bool saves_memory)
{
    uint64_t most = 0;
    for (uint32_t i = 0; i < g->schema.spaces_len; i++) {
        const struct space *space = &g->schema.spaces[i];
        const struct space_options *o = &options->spaces[i];
        const struct index_config index = { .kind = o->index,
                                            .distance = space->distance,
                                            .dim = space->dim,
                                            .nlist = o->nlist,
                                            .codec = o->codec };
        uint64_t bytes = memory_per_vector(space, o, g->tenants != 0);
        if (space->kind != VECTOR_DENSE) {
            bytes = max_u64(bytes, STORED_TIMES * stored_per_row(g, i));
        } else if (spilled != SPILLED_NOTHING && g->tenants == 0 &&
                   index_codec_fits(o->codec, space->distance) &&
                   index_builds_in_passes(&index, rows)) {
            bytes = memory_per_spilled(space, spilled, saves_memory);
        }
        most = max_u64(most, bytes);
    }
    return most + ROW_OVERHEAD;
}

uint64_t build_row_bytes(const struct generation *g, const struct shard_options *options)
{
    return row_bytes(g, options, SPILLED_NOTHING, 0, false);
}

static uint64_t rows_within(struct build_budget *budget, uint64_t bytes_per_row)
{
    return build_budget_rows_max(budget, BUILD_SHARE_LONG, bytes_per_row, CHUNK_ROWS);
}

/* Every build between the two limits must be cheap, so the smallest of them decides. */
uint64_t build_merge_rows_max(const struct generation *g, const struct shard_options *options,
                              struct build_budget *budget)
{
    const uint64_t in_memory = rows_within(budget, build_row_bytes(g, options));
    if (in_memory == UINT64_MAX) {
        return in_memory;
    }
    const bool saves_memory = build_budget_lacks_cache(budget);
    return rows_within(budget, row_bytes(g, options, SPILLED_ALL, in_memory, saves_memory));
}

bool build_spills(const struct generation *g, const struct shard_options *options,
                  struct build_budget *budget, uint64_t rows)
{
    return rows > rows_within(budget, build_row_bytes(g, options));
}

/* A larger window saves passes, so it takes all that the rest of the build leaves. */
uint64_t build_window_bytes(const struct generation *g, const struct shard_options *options,
                            struct build_budget *budget, uint64_t rows)
{
    const bool saves_memory = build_budget_lacks_cache(budget);
    if (rows <= rows_within(budget, row_bytes(g, options, SPILLED_VECTORS, rows, saves_memory))) {
        return 0;
    }
    const uint64_t share = rows_within(budget, 1);
    const uint64_t least = rows * row_bytes(g, options, SPILLED_ALL, rows, saves_memory);
    return rows * max_u64(window_per_row(greatest_dim(&g->schema)), 1) + share -
           min_u64(least, share);
}

/* Returns what a row takes in a build that spills and makes links, with their sketches. */
static uint64_t linked_row_bytes(const struct generation *g, const struct shard_options *options,
                                 uint64_t rows)
{
    return row_bytes(g, options, SPILLED_VECTORS, rows, false) + LINKING_BYTES +
           greatest_dim(&g->schema) / 7;
}

bool build_affords_links(const struct generation *g, const struct shard_options *options,
                         struct build_budget *budget, uint64_t rows)
{
    return !build_budget_lacks_cache(budget) &&
           (!build_spills(g, options, budget, rows) ||
            rows <= rows_within(budget, linked_row_bytes(g, options, rows)));
}

uint64_t build_memory_bytes(const struct generation *g, const struct shard_options *options,
                            struct build_budget *budget, uint64_t rows)
{
    if (!build_spills(g, options, budget, rows)) {
        return rows * build_row_bytes(g, options);
    }
    if (build_affords_links(g, options, budget, rows)) {
        return rows * linked_row_bytes(g, options, rows);
    }
    const bool saves_memory = build_budget_lacks_cache(budget);
    return build_window_bytes(g, options, budget, rows) == 0
               ? rows * row_bytes(g, options, SPILLED_VECTORS, rows, saves_memory)
               : max_u64(rows * row_bytes(g, options, SPILLED_ALL, rows, saves_memory),
                         rows_within(budget, 1));
}
