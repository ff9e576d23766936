#include "index/ivf/ivf_ranking.h"

#include "index/kernel/clones.h"
#include "index/kernel/kernel.h"
#include "index/key_rank.h"
#include "index/quantize/rabitq.h"

#include <math.h>
#include <string.h>

#define GROUP PQ_BLOCK
/* Groups are looked through so many at once. */
#define GROUPS_STEP 16
/* The rank of a list that was given, and of those beyond the last. */
#define NONE UINT32_MAX

#define INLINE static inline __attribute__((always_inline))

INLINE uint32_t least_of(const uint32_t *ranks, size_t len)
{
    uint32_t least = NONE;
    for (size_t i = 0; i < len; i++) {
        least = ranks[i] < least ? ranks[i] : least;
    }
    return least;
}

/* Its first place, found without a branch. */
INLINE uint32_t place_of(uint32_t rank, const uint32_t *ranks, size_t len)
{
    uint32_t first = NONE;
    for (uint32_t i = 0; i < (uint32_t)len; i++) {
        const uint32_t place = i | (ranks[i] == rank ? 0 : NONE);
        first = place < first ? place : first;
    }
    return first;
}

static size_t places_of(size_t lists)
{
    return code__round_up(lists, GROUP);
}

/* What is no number ranks as `instead`. */
CLONED static void rank_keys(const float *keys, size_t lists, float instead, uint32_t *ranks)
{
    for (size_t i = 0; i < lists; i++) {
        ranks[i] = rank_of(keys[i] == keys[i] ? keys[i] : instead);
    }
    for (size_t i = lists; i < places_of(lists); i++) {
        ranks[i] = NONE;
    }
}

CLONED static void compare_all(struct list_ranking *r, float *keys)
{
    const struct codes *c = r->centroids;
    c->kernel->span(r->query, c->rows, c->row_len, c->dim, 0, c->rows_len, keys);
    rank_keys(keys, c->rows_len, INFINITY, r->ranks);
    for (size_t g = 0; g * GROUP < c->rows_len; g++) {
        r->least[g] = least_of(r->ranks + g * GROUP, GROUP);
    }
}

/* --- by sketches ------------------------------------------------------------------------------ */

CLONED static void find_rough_best(struct list_ranking *r)
{
    uint32_t best[GROUP];
    uint32_t groups[GROUP] = { 0 };
    memset(best, UINT8_MAX, sizeof(best));
    const uint32_t *rough = r->rough;
    const size_t len = places_of(r->centroids->rows_len) / GROUP;
    for (uint32_t g = 0; g < len; g++, rough += GROUP) {
        for (size_t i = 0; i < GROUP; i++) {
            groups[i] = rough[i] < best[i] ? g : groups[i];
            best[i] = rough[i] < best[i] ? rough[i] : best[i];
        }
    }
    memcpy(r->rough_best, best, sizeof(best));
    memcpy(r->rough_groups, groups, sizeof(groups));
    r->rough_least = least_of(best, GROUP);
}

static void sketch_all(struct list_ranking *r, const struct ivf *ivf,
                       struct sketch_lists_query sketch, float *keys)
{
    const struct sketch_lists_terms t = sketch_lists_terms(&sketch,
                                                           r->query->base * ivf->per_centre);
    const char *block = ivf->centroid_blocks;
    for (size_t at = 0; at < ivf->lists; at += GROUP, block += ivf->sketches.block_len) {
        const char *next = at + GROUP < ivf->lists ? block + ivf->sketches.block_len : block;
        (void)ivf->sketches.kernel(&t, block, next, 0, keys + at);
    }
    rank_keys(keys, ivf->lists, -INFINITY, r->rough);
    find_rough_best(r);
}

static void compare_best(struct list_ranking *r)
{
    const struct codes *c = r->centroids;
    uint32_t lists[GROUP];
    float keys[GROUP];
    size_t len = 0;
    for (uint32_t i = 0; i < GROUP; i++) {
        lists[len] = r->rough_groups[i] * GROUP + i;
        r->rough[lists[len]] = NONE;
        len += r->rough_best[i] != NONE;
    }
    c->kernel->gather(r->query, c->rows, c->row_len, c->dim, lists, len, keys);
    for (size_t i = 0; i < len; i++) {
        const uint32_t rank = rank_of(kernel_key_sane(keys[i]));
        uint32_t *least = &r->least[lists[i] / GROUP];
        r->ranks[lists[i]] = rank;
        *least = rank < *least ? rank : *least;
    }
    find_rough_best(r);
}

/* --- the ranking ------------------------------------------------------------------------------ */

void list_ranking_prepare(const struct codes *c, const struct index_space *space,
                          struct code_query *query)
{
    if (space->codes == NULL ||
        !rabitq_borrow(c, space->query, space->codes, space->code_query, query)) {
        c->ops->prepare(c, space->query, query);
    }
}

static size_t groups_of(size_t lists)
{
    return code__round_up(places_of(lists) / GROUP, GROUPS_STEP);
}

size_t list_ranking_room_len(const struct ivf *ivf)
{
    const struct codes *c = &ivf->centroids;
    return (3 * places_of(ivf->lists) + groups_of(ivf->lists)) * sizeof(uint32_t) +
           code__round_up(c->ops->query_len(c->dim), CODES_PAD);
}

void list_ranking_init(struct list_ranking *r, const struct ivf *ivf,
                       const struct index_space *space, const struct sketch_lists_query *sketch,
                       void *room)
{
    const struct codes *c = &ivf->centroids;
    const size_t places = places_of(ivf->lists);
    const size_t groups = groups_of(ivf->lists);
    uint32_t *ranks = room;
    float *keys = (void *)(ranks + 2 * places + groups);
    struct code_query *query = (void *)(keys + places);
    list_ranking_prepare(c, space, query);
    *r = (struct list_ranking){ .centroids = c,
                                .query = query,
                                .ranks = ranks,
                                .least = ranks + places,
                                .groups = groups,
                                .rough = ranks + places + groups,
                                .rough_least = NONE };
    memset(ranks, UINT8_MAX, (places + groups) * sizeof(*ranks));
    if (sketch != NULL && ivf->centroid_blocks != NULL) {
        sketch_all(r, ivf, *sketch, keys);
    } else {
        compare_all(r, keys);
    }
}

CLONED bool list_ranking_next(struct list_ranking *r, struct near *out)
{
    const size_t groups = r->groups / GROUPS_STEP * GROUPS_STEP; /* tells the compiler so */
    uint32_t rank = least_of(r->least, groups);
    while (r->rough_least < rank) {
        compare_best(r);
        rank = least_of(r->least, groups);
    }
    if (rank == NONE) {
        return false;
    }
    const uint32_t g = place_of(rank, r->least, groups);
    uint32_t *group = r->ranks + (size_t)g * GROUP;
    const uint32_t at = place_of(rank, group, GROUP);
    uint32_t least = NONE;
    for (uint32_t i = 0; i < GROUP; i++) { /* to store one and then load all would stall */
        group[i] |= i == at ? NONE : 0;
        least = group[i] < least ? group[i] : least;
    }
    r->least[g] = least;
    *out = (struct near){ .key = key_of(rank), .row = g * GROUP + at };
    return true;
}
