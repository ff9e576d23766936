#include "index/ivf/ivf_sift.h"

#include "base/mem.h"
#include "base/page_faults.h"
#include "index/filter.h"
#include "index/kernel/clones.h"
#include "index/kernel/row_prefetch.h"
#include "index/key_rank.h"
#include "index/prepared.h"

#include <math.h>
#include <string.h>

/* Fewer rows wait for more. */
#define COMPARED_MIN 8
/* For so many the best of each two places of a block are enough to begin with. */
#define FEW_HITS 12
/* Sketches are fetched at least so far ahead of their use. */
#define AHEAD_BYTES 4096
/* Of a stretch; a power of two. */
#define STRETCH_BLOCKS 32u

static struct ivf_places places_of(const struct ivf_sift *s, const struct near *list)
{
    struct ivf_places p = ivf_places_of(s->ivf, list->row);
    p.len = s->skips_guests ? p.own_len : p.len;
    return p;
}

/* --- fetching ahead --------------------------------------------------------------------------- */

struct sift_blocks {
    const char *at;
    size_t len;
};

/* Returns the blocks of a list that will be read; `list` may be NULL. Its guests are fetched at
 * once. */
static struct sift_blocks announce(const struct ivf_sift *s, const struct near *list)
{
    if (list == NULL) {
        return (struct sift_blocks){ 0 };
    }
    const struct ivf_places p = places_of(s, list);
    const size_t blocks = s->by_sketches ? ((size_t)p.len + PQ_BLOCK - 1) / PQ_BLOCK : 0;
    run_prefetch((const char *)p.guests, (p.len - p.own_len) * sizeof(*p.guests));
    line_prefetch(p.blocks);
    if (s->reads_ahead) {
        mem_read_ahead(p.blocks, blocks * s->ivf->sketches.block_len);
    }
    return (struct sift_blocks){ .at = p.blocks, .len = blocks };
}

/* Returns the block to fetch while this one of a list's blocks is read. */
static const char *block_ahead(const struct ivf_sift *s, const struct ivf_places *p, size_t block,
                               struct sift_blocks next)
{
    const size_t block_len = s->ivf->sketches.block_len;
    const size_t blocks = ((size_t)p->len + PQ_BLOCK - 1) / PQ_BLOCK;
    const size_t ahead = block + s->blocks_ahead;
    if (ahead < blocks) {
        return p->blocks + ahead * block_len;
    }
    return ahead - blocks < next.len ? next.at + (ahead - blocks) * block_len
                                     : p->blocks + block * block_len;
}

/* --- comparing -------------------------------------------------------------------------------- */

static void note_key(struct ivf_sift *s, float key)
{
    const struct near item = { .key = key };
    s->gains++;
    if (s->nearest_len < s->k) {
        near_heap_push(NEAR_MAX, s->nearest, s->nearest_len++, item);
    } else {
        near_heap_replace(NEAR_MAX, s->nearest, s->k, item);
    }
    if (s->nearest_len == s->k) {
        s->bound = s->nearest[0].key;
    }
}

static void compare_passed(struct ivf_sift *s)
{
    float keys[SIFT_ROWS];
    space_read_ahead(s->space, s->rows, s->len);
    space_gather(s->space, s->rows, s->len, keys);
    shortlist_push_listed(s->best, s->rows, keys, s->len);
    for (size_t i = 0; i < s->len; i++) {
        if (keys[i] < s->bound) {
            note_key(s, keys[i]);
        }
    }
    s->len = 0;
}

void ivf_sift_row(struct ivf_sift *s, uint32_t row)
{
    const struct codes *codes = s->space->codes;
    if (row >= s->space->rows->rows || !visited_add(&s->passed, row)) {
        return;
    }
    run_prefetch(codes->rows + row * codes->row_len, codes->row_len);
    s->rows[s->len++] = row;
    s->passed_len++;
    if (s->len == SIFT_ROWS) {
        compare_passed(s);
    }
}

/* --- stretches -------------------------------------------------------------------------------- */

/* Some blocks of a list, as their sketches say. */
struct sift_stretch {
    uint32_t first; /* place */
    uint32_t blocks;
    uint32_t near[STRETCH_BLOCKS];         /* a bit for each place that may pass */
    float least[STRETCH_BLOCKS][PQ_BLOCK]; /* the key that it has at least */
};

/* The list's own rows follow each other, so their bits are read at once. */
static uint32_t allowed_without_map(const uint8_t *bits, size_t rows, const struct ivf_places *p,
                                    uint32_t at, uint32_t len)
{
    const uint32_t left = at < p->own_len ? p->own_len - at : 0;
    const uint32_t own = left < len ? left : len;
    const size_t first = (size_t)p->first + at;
    uint64_t allowed = 0;
    for (uint32_t i = len; i-- > own;) {
        const uint32_t row = p->guests[at + i - p->own_len];
        allowed = 2 * allowed + (row < rows ? bits[row / 8] >> (row % 8) & 1U : 0);
    }
    const uint64_t word = own > 0 && first < rows ? filter_word(bits, first / 8 * 8, rows) : 0;
    return (uint32_t)(allowed << own | (word >> (first % 8) & ((UINT64_C(1) << own) - 1)));
}

/* A bit for each place of the block that begins at `at`. */
static uint32_t allowed_places(const struct ivf_sift *s, const struct ivf_places *p, uint32_t at)
{
    const size_t rows = s->space->rows->rows;
    const uint32_t len = p->len - at < PQ_BLOCK ? p->len - at : PQ_BLOCK;
    uint32_t allowed = 0;
    if (s->filter == NULL) {
        return UINT32_MAX >> (PQ_BLOCK - len);
    }
    if (s->filter->bit_of == NULL) {
        return allowed_without_map(s->filter->allowed, rows, p, at, len);
    }
    for (uint32_t i = 0; i < len; i++) {
        const uint32_t row = ivf_row_at(p, at + i);
        allowed |= (uint32_t)(row < rows && filter_allows(s->filter, rows, row)) << i;
    }
    return allowed;
}

/* Fills the stretch that begins at t->first, and returns how many of its places are allowed. */
static size_t read_stretch(const struct ivf_sift *s, const struct ivf_places *p,
                           const struct sketch_lists_terms *terms, struct sift_blocks next,
                           struct sift_stretch *t)
{
    const struct sketch_lists *sketches = &s->ivf->sketches;
    const char *block = p->blocks + t->first / PQ_BLOCK * sketches->block_len;
    const float bound = s->needs_seeds ? INFINITY : s->bound;
    size_t allowed = 0;
    uint32_t b = 0;
    for (size_t at = t->first; at < p->len && b < STRETCH_BLOCKS; at += PQ_BLOCK, b++) {
        t->near[b] = allowed_places(s, p, (uint32_t)at);
        allowed += (size_t)__builtin_popcount(t->near[b]);
        if (t->near[b] != 0 && s->by_sketches) {
            const char *ahead = block_ahead(s, p, at / PQ_BLOCK, next);
            t->near[b] &= sketches->kernel(terms, block, ahead, bound, t->least[b]);
        } else {
            memset(t->least[b], UINT8_MAX, sizeof(t->least[b])); /* no numbers: they pass */
        }
        block += sketches->block_len;
    }
    t->blocks = b;
    return allowed;
}

/* For each of the places that a block has, the rank of the best key that any block has there, with
 * the number of that block in its lowest bits; UINT32_MAX where none may pass. */
CLONED static void find_best(const struct sift_stretch *t, uint32_t best[restrict PQ_BLOCK])
{
    memset(best, UINT8_MAX, PQ_BLOCK * sizeof(*best));
    for (uint32_t b = 0; b < t->blocks; b++) {
        for (uint32_t i = 0; i < PQ_BLOCK; i++) {
            const uint32_t none = (t->near[b] >> i & 1) - 1;
            const uint32_t own = (rank_of(t->least[b][i]) & ~(STRETCH_BLOCKS - 1)) | b | none;
            best[i] = own < best[i] ? own : best[i];
        }
    }
}

/* A first bound that is drawn from good rows lets half as many others pass. */
static void compare_best(struct ivf_sift *s, const struct ivf_places *p,
                         const struct sift_stretch *t)
{
    uint32_t best[PQ_BLOCK];
    find_best(t, best);
    const uint32_t len = s->k <= FEW_HITS ? PQ_BLOCK / 2 : PQ_BLOCK;
    for (uint32_t first = 0; first < len; first++) {
        const uint32_t second = (first + len) % PQ_BLOCK;
        const uint32_t i = best[second] < best[first] ? second : first;
        if (best[i] != UINT32_MAX) {
            ivf_sift_row(s, ivf_row_at(p, t->first + best[i] % STRETCH_BLOCKS * PQ_BLOCK + i));
        }
    }
    compare_passed(s);
}

static void pass_stretch(struct ivf_sift *s, const struct ivf_places *p,
                         const struct sift_stretch *t)
{
    for (uint32_t b = 0; b < t->blocks; b++) {
        for (uint32_t near = t->near[b]; near != 0; near &= near - 1) {
            const uint32_t i = (uint32_t)__builtin_ctz(near);
            if (!(t->least[b][i] > s->bound)) {
                ivf_sift_row(s, ivf_row_at(p, t->first + b * PQ_BLOCK + i));
            }
        }
    }
}

/* --- the sift --------------------------------------------------------------------------------- */

enum shoal_err ivf_sift_init(struct ivf_sift *s, const struct ivf *ivf,
                             const struct index_space *space, const struct index_query *q,
                             struct visited_rows passed, struct shortlist *best, struct errbuf *why)
{
    const size_t rows = space->rows->rows;
    const size_t query_len = sketch_lists_room_len(ivf->sketches.frame.dim);
    const size_t nearest_len = q->k * sizeof(struct near);
    char *room = mem_aligned(query_len + nearest_len);
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    *s = (struct ivf_sift){
        .ivf = ivf,
        .space = space,
        .filter = q->filter,
        .by_sketches = q->filter == NULL || q->filter->allowed_len * SKETCHES_PER_CODE >= rows,
        .reads_ahead = space->codes_on_disk && page_faults_are_recent(q->k),
        .blocks_ahead = AHEAD_BYTES / ivf->sketches.block_len + 1,
        .best = best,
        .k = q->k,
        .room = room,
        .nearest = (void *)(room + query_len),
        .passed = passed,
        .passed_len = best->len,
        .bound = q->has_worst ? kernel_key_bound(space->rows->distance, q->worst) : INFINITY,
    };
    const struct sketch_lists_query *made = index_prepared_sketch(q->prepared, ivf->sketches.bits);
    s->query = made != NULL ? sketch_lists_borrow(&ivf->sketches, made)
                            : sketch_lists_prepare(&ivf->sketches, space->query,
                                                   space->code_query->floats, room);
    for (size_t i = 0; i < best->len; i++) {
        if (best->keys[i] < s->bound) {
            note_key(s, best->keys[i]);
        }
    }
    return SHOAL_OK;
}

void ivf_sift_begin(struct ivf_sift *s, const struct near *first)
{
    const struct sift_blocks blocks = announce(s, first);
    const size_t len = blocks.len < s->blocks_ahead ? blocks.len : s->blocks_ahead;
    run_prefetch(blocks.at, len * s->ivf->sketches.block_len);
}

size_t ivf_sift_len(const struct ivf_sift *s, const struct near *list)
{
    const size_t len = places_of(s, list).len;
    return s->filter == NULL ? len : len * s->filter->allowed_len / s->space->rows->rows;
}

size_t ivf_sift_list(struct ivf_sift *s, const struct near *list, const struct near *next)
{
    const struct ivf_places p = places_of(s, list);
    const struct sketch_lists_terms terms = sketch_lists_terms(&s->query, list->key);
    const struct sift_blocks ahead = announce(s, next);
    struct sift_stretch t;
    size_t allowed = 0;
    for (size_t first = 0; first < p.len; first += STRETCH_BLOCKS * PQ_BLOCK) {
        t.first = (uint32_t)first;
        allowed += read_stretch(s, &p, &terms, ahead, &t);
        if (s->len >= COMPARED_MIN) {
            compare_passed(s);
        }
        if ((s->bound == INFINITY || s->needs_seeds) && s->by_sketches) {
            compare_best(s, &p, &t);
            s->needs_seeds = false;
        }
        pass_stretch(s, &p, &t);
    }
    return allowed;
}

void ivf_sift_flush(struct ivf_sift *s)
{
    compare_passed(s);
}

void ivf_sift_finish(struct ivf_sift *s)
{
    space_scan_listed(s->space, s->rows, s->len, s->best);
    mem_free(s->room);
}
