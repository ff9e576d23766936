#include "index/ivf/ivf_sift.h"

#include "base/mem.h"
#include "index/filter.h"
#include "index/kernel/row_prefetch.h"

#include <math.h>
#include <string.h>

/* A code that lies anywhere takes as long as so many sketches in a row. */
#define SKETCHES_PER_CODE 12

/* The places in the blocks of a list: first its own rows, then its guests. */
struct places {
    const char *blocks;
    uint32_t first; /* of its own rows */
    uint32_t own_len;
    const uint32_t *guests;
    uint32_t len;
};

static struct places places_of(const struct ivf_sift *s, uint32_t number)
{
    const struct ivf *ivf = s->ivf;
    const size_t rows = s->space->rows->rows;
    const struct ivf_list own = ivf_list_of(ivf->begins, rows, number);
    struct ivf_list guests = { 0 };
    if (ivf->guests != NULL) {
        guests = ivf_list_of(ivf->guest_begins, rows, number);
    }
    return (struct places){
        .blocks = sketch_lists_block(&ivf->sketches, number, (size_t)own.begin + guests.begin),
        .first = own.begin,
        .own_len = own.end - own.begin,
        .guests = ivf->guests == NULL ? NULL : ivf->guests + guests.begin,
        .len = own.end - own.begin + guests.end - guests.begin,
    };
}

/* Of bytes that were never validated, it may be no row. */
static uint32_t row_at(const struct places *p, uint32_t at)
{
    return at < p->own_len ? p->first + at : p->guests[at - p->own_len];
}

/* --- fetching ahead --------------------------------------------------------------------------- */

/* The bytes of a list's blocks that are still to be fetched. */
struct ahead {
    const char *at;
    size_t len;
};

static void fetch(struct ahead *a, size_t bytes)
{
    const size_t len = bytes < a->len ? bytes : a->len;
    run_prefetch(a->at, len);
    a->at += len;
    a->len -= len;
}

/* Its guests are fetched at once. */
static struct ahead ahead_of(const struct ivf_sift *s, const struct near *list)
{
    if (list == NULL) {
        return (struct ahead){ .at = s->ivf->sketches.blocks };
    }
    const struct places p = places_of(s, list->row);
    const size_t blocks = s->by_sketches ? ((size_t)p.len + PQ_BLOCK - 1) / PQ_BLOCK : 0;
    run_prefetch((const char *)p.guests, (p.len - p.own_len) * sizeof(*p.guests));
    return (struct ahead){ .at = p.blocks, .len = blocks * s->ivf->sketches.block_len };
}

/* --- sifting ---------------------------------------------------------------------------------- */

enum shoal_err ivf_sift_init(struct ivf_sift *s, const struct ivf *ivf,
                             const struct index_space *space, const struct index_query *q,
                             const struct near *first, struct shortlist *best, struct errbuf *why)
{
    const size_t rows = space->rows->rows;
    const size_t query_len = sketch_lists_room_len(ivf->sketches.frame.dim);
    char *room = mem_aligned(query_len + rows / 8 + 1);
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    *s = (struct ivf_sift){
        .ivf = ivf,
        .space = space,
        .filter = q->filter,
        .by_sketches = q->filter == NULL || q->filter->allowed_len * SKETCHES_PER_CODE >= rows,
        .best = best,
        .k = q->k,
        .room = room,
        .passed = (uint8_t *)room + query_len,
        .bound = q->has_worst ? kernel_key_bound(space->rows->distance, q->worst) : INFINITY,
    };
    struct ahead ahead = ahead_of(s, first);
    fetch(&ahead, 2 * ivf->sketches.block_len);
    s->query = sketch_lists_prepare(&ivf->sketches, space->query, space->code_query->floats, room);
    fetch(&ahead, ahead.len);
    memset(s->passed, 0, rows / 8 + 1);
    return SHOAL_OK;
}

static void compare_passed(struct ivf_sift *s)
{
    space_scan_listed(s->space, s->rows, s->len, s->best);
    s->compared += s->len;
    s->len = 0;
    if (s->compared >= s->k) { /* drawing it takes time in proportion to k */
        s->bound = fminf(s->bound, shortlist_key_for(s->best, s->k));
        s->compared = 0;
    }
}

static void pass(struct ivf_sift *s, uint32_t row)
{
    const struct codes *codes = s->space->codes;
    if (row < s->space->rows->rows && (s->passed[row / 8] >> (row % 8) & 1) == 0) {
        s->passed[row / 8] |= (uint8_t)(1u << (row % 8));
        run_prefetch(codes->rows + row * codes->row_len, codes->row_len);
        s->rows[s->len++] = row;
        s->passed_len++;
    }
}

/* A bit for each place of the block that begins at `at`. */
static uint32_t allowed_places(const struct ivf_sift *s, const struct places *p, uint32_t at)
{
    const size_t rows = s->space->rows->rows;
    const uint32_t len = p->len - at < PQ_BLOCK ? p->len - at : PQ_BLOCK;
    uint32_t allowed = 0;
    if (s->filter == NULL) {
        return UINT32_MAX >> (PQ_BLOCK - len);
    }
    for (uint32_t i = 0; i < len; i++) {
        const uint32_t row = row_at(p, at + i);
        allowed |= (uint32_t)(row < rows && filter_allows(s->filter, rows, row)) << i;
    }
    return allowed;
}

size_t ivf_sift_len(const struct ivf_sift *s, const struct near *list)
{
    const size_t len = places_of(s, list->row).len;
    return s->filter == NULL ? len : len * s->filter->allowed_len / s->space->rows->rows;
}

size_t ivf_sift_list(struct ivf_sift *s, const struct near *list, const struct near *next)
{
    const struct sketch_lists *sketches = &s->ivf->sketches;
    const struct places p = places_of(s, list->row);
    const struct sketch_lists_terms terms = sketch_lists_terms(&s->query, list->key);
    const char *block = p.blocks;
    struct ahead ahead = ahead_of(s, next);
    size_t allowed = 0;
    for (size_t at = 0; at < p.len; at += PQ_BLOCK, block += sketches->block_len) {
        fetch(&ahead, sketches->block_len);
        uint32_t near = allowed_places(s, &p, (uint32_t)at);
        allowed += (size_t)__builtin_popcount(near);
        if (near != 0 && s->by_sketches && s->bound < INFINITY) {
            near &= sketches->kernel(&terms, block, s->bound);
        }
        for (; near != 0; near &= near - 1) {
            pass(s, row_at(&p, (uint32_t)at + (uint32_t)__builtin_ctz(near)));
        }
        if (s->len >= SIFT_ROWS) {
            compare_passed(s);
        }
    }
    fetch(&ahead, ahead.len);
    return allowed;
}

void ivf_sift_finish(struct ivf_sift *s)
{
    space_scan_listed(s->space, s->rows, s->len, s->best);
    mem_free(s->room);
}
