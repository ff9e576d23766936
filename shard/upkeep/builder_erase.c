/* A build from an older generation copies rows that have died since. So the erasure first keeps
 * such builds from starting, and waits for those that run. After that, only segments that exist
 * already can hold what is to go, and their ids tell them from the later ones. */
#include "shard/upkeep/builder_erase.h"

#include "shard/upkeep/builder_lanes.h"

static void raise_to(uint64_t *value, uint64_t least)
{
    *value = *value < least ? least : *value;
}

static bool builds_from_before(struct builder *b, uint64_t index)
{
    bool found = false;
    mutex_lock(&b->lock);
    for (int i = 0; i < BUILDER_LANES_LEN; i++) {
        found = found || (b->lanes[i].building && b->lanes[i].applied < index);
    }
    mutex_unlock(&b->lock);
    return found;
}

struct erase_goal {
    uint64_t below;   /* Segments with lower ids are to hold nothing that was removed. */
    uint64_t seal_to; /* Growing rows below it may have removed vectors in state.mdb. */
    uint64_t settled; /* The rows below it are to be indexed. 0: none need be. */
};

static struct erase_goal set_goal(struct builder *b, bool settles)
{
    struct shard_options options;
    struct erase_goal goal = { 0, 0, 0 };
    struct generation *g = b->config.host.look(b->config.host.arg, &options);
    for (size_t i = 0; i < g->segments_len; i++) {
        raise_to(&goal.below, segment_info(g->segments[i].segment)->id + 1);
    }
    for (uint32_t i = 0; i < g->schema.spaces_len; i++) {
        const struct space *space = &g->schema.spaces[i];
        raise_to(&goal.seal_to, space_is_gone(space) ? g->next_row : space->first_row);
    }
    goal.settled = settles ? g->next_row : 0;
    raise_to(&goal.seal_to, goal.settled);
    goal.seal_to = goal.seal_to > g->growing_begin ? goal.seal_to : 0;
    generation_unref(g);
    mutex_lock(&b->lock);
    raise_to(&b->erase_below, goal.below);
    raise_to(&b->seal_to, goal.seal_to);
    builder__retry_full(b);
    mutex_unlock(&b->lock);
    builder_wake(b);
    return goal;
}

/* While new rows come, the builder may never rest. */
static bool has_settled(struct builder *b, const struct generation *g,
                        const struct shard_options *options, uint64_t row)
{
    bool is_indexed = g->next_row > row;
    for (size_t i = 0; i < g->segments_len && is_indexed; i++) {
        is_indexed = segment_info(g->segments[i].segment)->row_begin >= row ||
                     !build_lacks_index(g, i, options);
    }
    return row == 0 || is_indexed || !builder__has_work(b);
}

static bool is_reached(struct builder *b, struct erase_goal goal)
{
    struct shard_options options;
    struct generation *g = b->config.host.look(b->config.host.arg, &options);
    bool is_so = g->growing_begin >= goal.seal_to;
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment_manifest *m = segment_info(g->segments[i].segment);
        bool is_clean = g->segments[i].live == m->rows;
        for (uint32_t s = 0; s < m->spaces_len; s++) {
            is_clean = is_clean && generation_segment_counts(g, i, m->spaces[s].number);
        }
        is_so = is_so && (is_clean || m->id >= goal.below);
    }
    is_so = is_so && has_settled(b, g, &options, goal.settled);
    generation_unref(g);
    return is_so;
}

/* On a full disk, builds that the erasure does not need may fail. */
static enum shoal_err check_lanes(struct builder *b, struct erase_goal goal, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&b->lock);
    for (int i = 0; i < BUILDER_LANES_LEN; i++) {
        const struct build_lane *lane = &b->lanes[i];
        const bool is_needed = i == BUILDER_MERGES || (i == BUILDER_SEALS && goal.seal_to > 0);
        if (lane->failures > 0 && !lane->building && lane->rc != SHOAL_OK &&
            (is_needed || lane->rc != SHOAL_EFULL)) {
            rc = err_set(why, lane->rc, "%s", err_why(&lane->why, lane->rc));
        }
    }
    if (b->unfit.text[0] != '\0') {
        rc = err_set(why, SHOAL_ECORRUPT, "nothing can be merged: %s", b->unfit.text);
    }
    mutex_unlock(&b->lock);
    return rc;
}

static enum shoal_err rewrite(struct builder *b, uint64_t index, bool is_awaited, bool settles,
                              const struct wipe_wait *wait, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&b->lock);
    b->erasing++;
    b->erasing_awaited += is_awaited;
    raise_to(&b->erase_index, index);
    mutex_unlock(&b->lock);
    while (rc == SHOAL_OK && builds_from_before(b, index)) {
        rc = wipe_pause(wait, WIPE_POLL_MS, why);
    }
    const struct erase_goal goal = set_goal(b, settles);
    while (rc == SHOAL_OK && !is_reached(b, goal)) {
        rc = check_lanes(b, goal, why);
        rc = rc == SHOAL_OK ? wipe_pause(wait, WIPE_POLL_MS, why) : rc;
    }
    if (rc == SHOAL_EFULL && is_reached(b, goal)) { /* A later merge has failed. */
        err_clear(why);
        rc = SHOAL_OK;
    }
    mutex_lock(&b->lock);
    b->erasing_awaited -= is_awaited;
    b->erase_below = --b->erasing == 0 ? 0 : b->erase_below;
    mutex_unlock(&b->lock);
    return rc;
}

enum shoal_err builder_erase(struct builder *b, uint64_t index, bool is_awaited,
                             const struct wipe_wait *wait, struct errbuf *why)
{
    return rewrite(b, index, is_awaited, false, wait, why);
}

enum shoal_err builder_settle(struct builder *b, uint64_t index, const struct wipe_wait *wait,
                              struct errbuf *why)
{
    return rewrite(b, index, true, true, wait, why);
}
