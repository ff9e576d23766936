#include "index/ivf/ivf_order.h"

#include "index/kernel/clones.h"
#include "index/kernel/kernel.h"
#include "index/kernel/row_prefetch.h"
#include "index/key_rank.h"

#include <math.h>
#include <string.h>

/* Before the n-th list is given, the pool has so many times the root of n x lists places. */
#define PLACES_PER_ROOT 5.0f
/* The first lists decide most, and are looked for as thoroughly as this one. */
#define GIVEN_MIN 4
/* By how many errors a centroid may be nearer than its sketch says. In the pool it has two. */
#define ERRORS_AWAY_RANKED 1.5f
#define ERRORS_AWAY_POOLED 0.6f
/* These two replace them if the search follows links, which lead to the rows of a list that it has
 * overlooked. Half a million sentences are then searched a tenth faster at the same recall. */
#define PLACES_PER_ROOT_LINKED 2.5f
#define ERRORS_AWAY_LINKED 0.2f
/* So many places at the top of the heap stand for the next lists. */
#define NEXT_FEW 3
/* The rank of a centroid that was compared, and of a place without one. */
#define NONE UINT32_MAX

/* --- the pool --------------------------------------------------------------------------------- */

/* Takes note of the blocks of the pool from this one on. */
CLONED static void find_best(struct list_order *o, uint32_t from)
{
    uint32_t best[PQ_BLOCK];
    uint32_t blocks[PQ_BLOCK];
    memcpy(best, o->best, sizeof(best));
    memcpy(blocks, o->best_blocks, sizeof(blocks));
    for (uint32_t b = from; b < o->pool_len; b++) {
        const uint32_t *rough = o->pool[b].rough;
        for (size_t i = 0; i < PQ_BLOCK; i++) {
            blocks[i] = rough[i] < best[i] ? b : blocks[i];
            best[i] = rough[i] < best[i] ? rough[i] : best[i];
        }
    }
    uint32_t least = NONE;
    for (size_t i = 0; i < PQ_BLOCK; i++) {
        least = best[i] < least ? best[i] : least;
    }
    memcpy(o->best, best, sizeof(best));
    memcpy(o->best_blocks, blocks, sizeof(blocks));
    o->least = least;
}

/* A key that is no number may be the least. */
CLONED static void rank_block(const float *keys, uint32_t len, uint32_t *restrict rough)
{
    for (uint32_t i = 0; i < PQ_BLOCK; i++) {
        rough[i] = rank_of(isnan(keys[i]) ? -INFINITY : keys[i]) | (i < len ? 0 : NONE);
    }
}

/* Begins the next group, and finds the one after it. */
static void begin_group(struct list_order *o)
{
    const struct ivf *groups = o->ivf->groups;
    o->group = ivf_places_of(groups, o->next.row);
    o->group_read = 0;
    o->terms = sketch_lists_terms(&o->sketch, o->next.key);
    o->has_next = list_ranking_next(&o->ranking, &o->next);
    o->next_blocks = o->has_next ? ivf_places_of(groups, o->next.row).blocks : o->group.blocks;
    line_prefetch(o->next_blocks);
}

static void read_block(struct list_order *o)
{
    const struct sketch_lists *sketches = &o->ivf->groups->sketches;
    const uint32_t left = o->group.len - o->group_read;
    const uint32_t len = left < PQ_BLOCK ? left : PQ_BLOCK;
    struct pool_block *into = &o->pool[o->pool_len++];
    float keys[PQ_BLOCK];
    const char *block = o->group.blocks + o->group_read / PQ_BLOCK * sketches->block_len;
    const char *next = left > PQ_BLOCK ? block + sketches->block_len : o->next_blocks;
    (void)sketches->kernel(&o->terms, block, next, 0, keys);
    rank_block(keys, len, into->rough);
    into->group = o->group;
    into->first = o->group_read;
    o->group_read += len;
    o->places += len;
}

/* Groups that were never validated may have more places than the pool. */
static bool can_fill_pool(const struct list_order *o)
{
    return (o->has_next || o->group_read < o->group.len) && o->pool_len < o->pool_max;
}

/* Reads until the pool has so many places, or all. It may stop within a group, since the centroids
 * of rows that are all alike make one that has most of them. */
static void fill_pool(struct list_order *o, size_t places)
{
    const uint32_t from = o->pool_len;
    while (o->places < places && can_fill_pool(o)) {
        if (o->group_read < o->group.len) {
            read_block(o);
        } else {
            begin_group(o);
        }
    }
    if (from < o->pool_len) {
        find_best(o, from);
    }
}

/* Returns the rank from which a centroid is unlikely to be one of the next few lists. */
static uint32_t worth_comparing(const struct list_order *o)
{
    if (o->heap_len < NEXT_FEW) {
        return NONE;
    }
    float most = o->heap[0].key;
    for (size_t i = 1; i < NEXT_FEW; i++) {
        most = o->heap[i].key > most ? o->heap[i].key : most;
    }
    return rank_of(most);
}

/* Moves the best of each place from the pool to the heap, if it was not there before. */
CLONED static void compare_best(struct list_order *o)
{
    const struct codes *c = &o->ivf->centroids;
    uint32_t lists[PQ_BLOCK];
    float keys[PQ_BLOCK];
    size_t len = 0;
    const uint32_t most = worth_comparing(o);
    uint32_t worth = 0;
    for (uint32_t i = 0; i < PQ_BLOCK; i++) {
        worth |= (uint32_t)(o->best[i] < most) << i;
    }
    for (; worth != 0; worth &= worth - 1) {
        const uint32_t i = (uint32_t)__builtin_ctz(worth);
        struct pool_block *block = &o->pool[o->best_blocks[i]];
        block->rough[i] = NONE;
        const uint32_t list = ivf_row_at(&block->group, block->first + i);
        if (list < o->ivf->lists && visited_add(&o->compared, list)) {
            run_prefetch(c->rows + list * c->row_len, c->row_len);
            lists[len++] = list;
        }
    }
    memset(o->best, UINT8_MAX, sizeof(o->best));
    find_best(o, 0);
    c->kernel->gather(o->query, c->rows, c->row_len, c->dim, lists, len, keys);
    for (size_t i = 0; i < len; i++) {
        const struct near list = { .key = kernel_key_sane(keys[i]), .row = lists[i] };
        near_heap_push(NEAR_MIN, o->heap, o->heap_len++, list);
    }
}

/* --- the order -------------------------------------------------------------------------------- */

/* Where the parts of the room begin, where lists have groups. The ranking is the first. */
struct order_room {
    size_t code_query;
    size_t sketch_query;
    size_t compared;
    size_t heap;
    size_t pool;
    size_t pool_max;
};

static struct order_room room_of(const struct ivf *ivf)
{
    const struct codes *c = &ivf->centroids;
    const struct ivf *groups = ivf->groups;
    struct order_room at = {
        .code_query = list_ranking_room_len(groups),
        .pool_max = groups->rows * (1 + groups->hosts) / PQ_BLOCK + groups->lists,
    };
    at.sketch_query = at.code_query + code__round_up(c->ops->query_len(c->dim), CACHE_LINE);
    at.compared = at.sketch_query + code__round_up(sketch_lists_room_len(c->dim), CACHE_LINE);
    at.heap = at.compared + visited_len(ivf->lists);
    at.pool = at.heap + ivf->lists * sizeof(struct near);
    return at;
}

size_t list_order_room_len(const struct ivf *ivf)
{
    if (ivf->groups == NULL) {
        return list_ranking_room_len(ivf);
    }
    const struct order_room at = room_of(ivf);
    return at.pool + at.pool_max * sizeof(struct pool_block);
}

static void init_with_groups(struct list_order *o, const struct index_space *space,
                             const struct sketch_lists_query *sketch, char *room)
{
    const struct codes *c = &o->ivf->centroids;
    const struct ivf *groups = o->ivf->groups;
    const struct order_room at = room_of(o->ivf);
    struct code_query *query = (void *)(room + at.code_query);
    list_ranking_prepare(c, space, query);
    o->query = query;
    /* For euclid the sketches of the groups have a centre of their own. */
    o->sketch = sketch != NULL && !sketch->euclid && groups->sketches.bits == o->ivf->sketches.bits
                    ? *sketch
                    : sketch_lists_prepare(&groups->sketches, space->query, query->floats,
                                           room + at.sketch_query);
    o->sketch.errors_away = 0; /* The order of the groups matters little. */
    const struct index_space centroids = { .query = space->query, .codes = c, .code_query = query };
    list_ranking_init(&o->ranking, groups, &centroids, &o->sketch, room);
    o->has_next = list_ranking_next(&o->ranking, &o->next);
    o->sketch.errors_away = ERRORS_AWAY_POOLED;
    o->compared = visited_empty(room + at.compared, o->ivf->lists);
    o->heap = (void *)(room + at.heap);
    o->pool = (void *)(room + at.pool);
    o->pool_max = (uint32_t)at.pool_max;
    memset(o->best, UINT8_MAX, sizeof(o->best));
}

void list_order_init(struct list_order *o, const struct ivf *ivf, const struct index_space *space,
                     const struct sketch_lists_query *sketch, void *room)
{
    *o = (struct list_order){ .ivf = ivf, .places_per_root = PLACES_PER_ROOT, .least = NONE };
    if (ivf->groups != NULL) {
        init_with_groups(o, space, sketch, room);
        return;
    }
    if (sketch != NULL) {
        o->sketch = *sketch;
        o->sketch.errors_away = ERRORS_AWAY_RANKED;
    }
    list_ranking_init(&o->ranking, ivf, space, sketch == NULL ? NULL : &o->sketch, room);
}

void list_order_expect_links(struct list_order *o)
{
    o->places_per_root = PLACES_PER_ROOT_LINKED;
    o->sketch.errors_away = ERRORS_AWAY_LINKED;
}

bool list_order_next(struct list_order *o, struct near *out)
{
    if (o->ivf->groups == NULL) {
        return list_ranking_next(&o->ranking, out);
    }
    const size_t nth = o->given < GIVEN_MIN ? GIVEN_MIN : o->given + 1;
    fill_pool(o, (size_t)(o->places_per_root * sqrtf((float)nth * (float)o->ivf->lists)));
    while (o->heap_len == 0 || o->least < rank_of(o->heap[0].key)) {
        if (o->least != NONE) {
            compare_best(o);
        } else if (can_fill_pool(o)) {
            fill_pool(o, o->places + 1);
        } else {
            return false;
        }
    }
    *out = near_heap_pop(NEAR_MIN, o->heap, o->heap_len--);
    o->given++;
    return true;
}
