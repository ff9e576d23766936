#include "shard/upkeep/builder_lanes.h"

#include "base/order.h"

#include <assert.h>
#include <stdio.h>

/* A short merge has the rows of so many sealings at most, which takes seconds. Less memory makes
 * it shorter, but it must stay above what the pacer counts as small. */
#define SHORT_SEALINGS_MAX 64u
#define SHORT_SEALINGS_MIN 8u
/* A shorter load is indexed as it comes: waiting for its end would cost more time than it saves. */
#define DEFER_SEALINGS 8u
/* A search scans twice as much in a quarter of a second. */
#define DEFERRED_BYTES ((uint64_t)384 << 20)

bool builder__has_claim(const struct build_lane *lane)
{
    assert(mutex_is_held(&lane->builder->lock));
    return lane->claim.kind != BUILD_NOTHING;
}

/* The row before which BUILDER_MERGES stays; 0: none. A parked merge does not grow, or it would
 * take from the other lane all segments that come while it waits. */
static uint64_t merge_to(const struct builder *b)
{
    const struct build_lane *merges = &b->lanes[BUILDER_MERGES];
    const struct build_lane *behind = &b->lanes[BUILDER_BEHIND];
    if (builder__has_claim(merges) && !b->short_of_room) {
        return merges->claim.row_end;
    }
    return builder__has_claim(behind) ? behind->claim.row_begin : 0;
}

/* The row from which on BUILDER_BEHIND merges; 0: it has nothing to do. */
static uint64_t behind_row(const struct builder *b)
{
    assert(mutex_is_held(&b->lock));
    const struct build_plan *claim = &b->lanes[BUILDER_MERGES].claim;
    return claim->is_long ? claim->row_end : 0;
}

/* Segments that are being indexed do not count, so up to twice the bound lacks an index. */
static bool defers(const struct builder *b, const struct generation *g,
                   const struct shard_options *options)
{
    if (clock_mono_ns(b->config.clock) >= b->loaded_ns ||
        atomic_load(&b->searched_ns) > b->unsearched_ns ||
        b->load_row - b->unsearched_row < (uint64_t)options->pace_rows * DEFER_SEALINGS ||
        b->finishing > 0 || b->erasing > 0 || b->short_of_room ||
        build_budget_lacks_cache(b->config.budget)) {
        return false;
    }
    for (uint32_t i = 0; i < g->schema.spaces_len; i++) {
        if (options->spaces[i].index == INDEX_FLAT && options->spaces[i].tenant_m != 0) {
            return false; /* No segment shows that it lacks the graphs of its tenants. */
        }
    }
    uint64_t bytes = 0;
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment *segment = g->segments[i].segment;
        if (segment_info(segment)->row_begin >= behind_row(b) && build_lacks_index(g, i, options)) {
            bytes += segment_bytes(segment);
        }
    }
    return bytes < (b->config.deferred_bytes != 0 ? b->config.deferred_bytes : DEFERRED_BYTES);
}

/* The options are borrowed. */
static struct build_rules rules_now(const struct builder *b, int lane, const struct generation *g,
                                    const struct shard_options *options)
{
    assert(mutex_is_held(&b->lock));
    struct build_budget *budget = b->config.budget;
    const uint64_t row_bytes = build_row_bytes(g, options);
    const uint64_t by_memory = lane == BUILDER_SEALS
                                   ? build_budget_rows_max(budget, BUILD_SHARE_SEAL, row_bytes,
                                                           CHUNK_ROWS)
                                   : build_merge_rows_max(g, options, budget);
    const uint64_t sealing = options->pace_rows;
    const uint64_t short_rows = build_budget_rows_max(budget, BUILD_SHARE_SHORT, row_bytes,
                                                      sealing * SHORT_SEALINGS_MIN);
    return (struct build_rules){
        .options = options,
        .seal_rows = options->seal_rows,
        .few_rows = options->index_kb == 0 ? options->seal_rows
                                           : build_few_rows(&g->schema, options->index_kb),
        .seal_to = b->seal_to,
        .rows_max = min_u64(by_memory, build_rows_max(g, options, budget)),
        .short_rows = min_u64(short_rows, sealing * SHORT_SEALINGS_MAX),
        .merge_to = merge_to(b),
        .erase_below = b->erase_below,
        .loading = clock_mono_ns(b->config.clock) < b->loaded_ns,
        .searched = builder_is_searched(b),
        .defers = defers(b, g, options),
        .merge_all = b->finishing > 0,
        .short_of_room = b->short_of_room,
    };
}

static struct build_plan plan_of(int lane, const struct generation *g,
                                 const struct build_rules *rules, uint64_t behind)
{
    if (lane == BUILDER_BEHIND) {
        return behind == 0 ? (struct build_plan){ .kind = BUILD_NOTHING }
                           : build_plan_behind(g, rules, behind);
    }
    return lane == BUILDER_SEALS ? build_plan_seal(g, rules) : build_plan_merge(g, rules);
}

/* When everything is to be merged, the growing rows belong to it, so they are sealed first. */
struct build_plan builder__plan(struct builder *b, int lane, struct generation **g,
                                struct shard_options *options)
{
    const struct builder_host *host = &b->config.host;
    const struct build_plan nothing = { .kind = BUILD_NOTHING };
    *g = host->look(host->arg, options);
    mutex_lock(&b->lock);
    const struct build_rules rules = rules_now(b, lane, *g, options);
    const uint64_t behind = behind_row(b);
    const bool may_merge = b->unfit.text[0] == '\0';
    mutex_unlock(&b->lock);
    if (lane != BUILDER_SEALS && !may_merge) {
        return nothing;
    }
    const struct build_plan plan = plan_of(lane, *g, &rules, behind);
    const bool seal_first = lane == BUILDER_MERGES && rules.merge_all &&
                            rules.seal_to > (*g)->growing_begin &&
                            build_plan_seal(*g, &rules).kind != BUILD_NOTHING;
    return seal_first && !plan.frees ? nothing : plan;
}

struct build_plan builder__look(struct builder *b, int lane, uint64_t *rows)
{
    struct generation *g = NULL;
    struct shard_options options;
    const struct build_plan plan = builder__plan(b, lane, &g, &options);
    *rows = build_plan_rows(g, &plan);
    generation_unref(g);
    return plan;
}

bool builder__has_work(struct builder *b)
{
    uint64_t rows = 0;
    mutex_lock(&b->lock);
    /* A claim hides segments from the plans. */
    const bool claimed = builder__has_claim(&b->lanes[BUILDER_MERGES]) ||
                         builder__has_claim(&b->lanes[BUILDER_BEHIND]);
    mutex_unlock(&b->lock);
    return claimed || builder__look(b, BUILDER_SEALS, &rows).kind != BUILD_NOTHING ||
           builder__look(b, BUILDER_MERGES, &rows).kind != BUILD_NOTHING;
}

void builder_report(struct builder *b, const struct generation *g,
                    const struct shard_options *options, struct builder_report *out)
{
    *out = (struct builder_report){ .goes_on = false };
    mutex_lock(&b->lock);
    for (int i = 0; i < BUILDER_LANES_LEN; i++) {
        const struct build_lane *lane = &b->lanes[i];
        const struct build_rules rules = rules_now(b, i, g, options);
        out->plans[i] = builder__has_claim(lane) ? build_plan_in(g, &lane->claim)
                                                 : plan_of(i, g, &rules, behind_row(b));
        const bool has_plan = out->plans[i].kind != BUILD_NOTHING;
        out->building[i] = lane->building;
        /* An idle lane with a plan is about to be woken by who made the work for it. */
        const bool comes = lane->active || lane->failures == 0;
        out->goes_on |= lane->building || (has_plan && comes && !lane->waits);
        if (has_plan && (lane->waits || lane->failures > 0)) {
            (void)snprintf(out->trouble, sizeof(out->trouble), "%s: %.200s",
                           i == BUILDER_SEALS ? "sealing" : "merging",
                           err_why(&lane->why, lane->rc));
        }
    }
    mutex_unlock(&b->lock);
}
