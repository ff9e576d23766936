#include "shard/segment/remote_recall.h"

#include "base/mem.h"
#include "base/order.h"
#include "shard/segment/recall.h"

#include <math.h>

#define NEIGHBOURS(depth) (RECALL_DEPTH_MIN << (depth))

struct list_tally {
    const struct ranged_lists *lists;
    uint32_t *rank_of; /* each list, for the present question */
    uint32_t *found;   /* for each depth and rank, the neighbours in the list of that rank */
    size_t questions;
};

bool remote_curve_is_possible(const struct segment_space *space, const struct ranged_lists *lists)
{
    return ranged_lists_len(lists) > 1 && space->rows > NEIGHBOURS(REMOTE_DEPTHS - 1);
}

static enum shoal_err tally_question(void *arg, const float *vector,
                                     const struct scan_hit *neighbours)
{
    struct list_tally *t = arg;
    const uint32_t lists = ranged_lists_len(t->lists);
    const uint32_t *begins = ranged_lists_begins(t->lists);
    SCOPED(ranged_query_free) struct ranged_query *q = NULL;
    TRY(ranged_query_new(t->lists, vector, &q));
    for (uint32_t rank = 0; rank < lists; rank++) {
        t->rank_of[ranged_query_list(q, rank)] = rank;
    }
    for (uint32_t i = 0; i < NEIGHBOURS(REMOTE_DEPTHS - 1); i++) {
        uint32_t list = 0;
        LOWER_BOUND(list, lists, begins[list + 1] <= neighbours[i].row);
        for (size_t depth = 0; depth < REMOTE_DEPTHS; depth++) {
            t->found[(depth * lists) + t->rank_of[list]] += i < NEIGHBOURS(depth);
        }
    }
    t->questions++;
    return SHOAL_OK;
}

static void find_levels(const uint32_t *found, size_t all, uint32_t out[REMOTE_LEVELS])
{
    size_t missed = all;
    uint32_t lists = 0;
    for (size_t level = 0; level < REMOTE_LEVELS; level++) {
        while ((double)missed > (double)all * exp2(-1 - ((double)level / 2))) {
            missed -= found[lists++];
        }
        out[level] = lists;
    }
}

enum shoal_err remote_curve_measure(const struct segment *s, uint32_t space,
                                    const struct ranged_lists *lists, const atomic_bool *cancel,
                                    struct remote_curve *out, struct errbuf *why)
{
    const size_t len = ranged_lists_len(lists);
    SCOPED(mem_free) uint32_t *room = mem_calloc((1 + REMOTE_DEPTHS) * len, sizeof(*room));
    TRY_ALLOC(room);
    struct list_tally t = { .lists = lists, .rank_of = room, .found = room + len };
    TRY(recall_each_question(s, space, NEIGHBOURS(REMOTE_DEPTHS - 1), cancel, tally_question, &t,
                             why));
    for (size_t depth = 0; depth < REMOTE_DEPTHS; depth++) {
        find_levels(t.found + (depth * len), t.questions * NEIGHBOURS(depth), out->lists[depth]);
    }
    return SHOAL_OK;
}

static float between(float low, float high, float part)
{
    return low + (part * (high - low));
}

struct remote_needs remote_curve_needs(const struct remote_curve *c, float misses)
{
    const float level = fminf(fmaxf(-2 * (1 + log2f(misses)), 0), REMOTE_LEVELS - 1);
    const size_t below = min_u64((size_t)level, REMOTE_LEVELS - 2);
    struct remote_needs needs;
    for (size_t depth = 0; depth < REMOTE_DEPTHS; depth++) {
        const uint32_t *lists = c->lists[depth];
        needs.lists[depth] = between((float)lists[below], (float)lists[below + 1],
                                     level - (float)below);
    }
    return needs;
}

/* Beyond the last depth, twice the neighbours are taken to need twice the lists. */
float remote_needs_at(const struct remote_needs *needs, float neighbours)
{
    for (size_t depth = 1; depth < REMOTE_DEPTHS; depth++) {
        const float part = (neighbours / (float)NEIGHBOURS(depth - 1)) - 1;
        if (part < 1) {
            return between(needs->lists[depth - 1], needs->lists[depth], fmaxf(part, 0));
        }
    }
    return needs->lists[REMOTE_DEPTHS - 1] * neighbours / (float)NEIGHBOURS(REMOTE_DEPTHS - 1);
}
