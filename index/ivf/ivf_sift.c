#include "index/ivf/ivf_sift.h"

#include "base/mem.h"
#include "index/kernel/row_prefetch.h"

enum shoal_err ivf_sift_init(struct ivf_sift *s, const struct ivf *ivf,
                             const struct index_space *space, size_t k, struct shortlist *best,
                             struct errbuf *why)
{
    void *room = mem_aligned(sketch_lists_room_len(ivf->sketches.frame.dim));
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    *s = (struct ivf_sift){ .ivf = ivf,
                            .space = space,
                            .best = best,
                            .k = k,
                            .room = room,
                            .query = sketch_lists_prepare(&ivf->sketches, space->query, room),
                            .bound = INFINITY };
    return SHOAL_OK;
}

static void compare_passed(struct ivf_sift *s)
{
    space_scan_listed(s->space, s->rows, s->len, s->best);
    s->compared += s->len;
    s->len = 0;
    if (s->compared >= s->k) { /* drawing it takes time in proportion to k */
        s->bound = shortlist_key_for(s->best, s->k);
        s->compared = 0;
    }
}

/* The bytes of a list's blocks that are still to be fetched. */
struct ahead {
    const char *at;
    size_t len;
};

static struct ahead ahead_of(const struct ivf_sift *s, const struct near *list)
{
    if (list == NULL) {
        return (struct ahead){ .at = s->ivf->sketches.blocks };
    }
    const struct sketch_lists *sketches = &s->ivf->sketches;
    const struct ivf_list rows = ivf_list_of(s->ivf, s->space->rows->rows, list->row);
    const size_t blocks = (rows.end - rows.begin + PQ_BLOCK - 1) / PQ_BLOCK;
    const char *first = sketch_lists_block(sketches, list->row, rows.begin);
    return (struct ahead){ .at = first, .len = blocks * sketches->block_len };
}

static void fetch(struct ahead *a, size_t bytes)
{
    const size_t len = bytes < a->len ? bytes : a->len;
    for (size_t i = 0; i < len; i += CACHE_LINE) {
        __builtin_prefetch(a->at + i);
    }
    a->at += len;
    a->len -= len;
}

void ivf_sift_list(struct ivf_sift *s, const struct near *list, const struct near *next)
{
    const struct sketch_lists *sketches = &s->ivf->sketches;
    const struct codes *codes = s->space->codes;
    const struct ivf_list rows = ivf_list_of(s->ivf, s->space->rows->rows, list->row);
    const struct sketch_lists_terms terms = sketch_lists_terms(&s->query, list->key);
    const char *block = sketch_lists_block(sketches, list->row, rows.begin);
    struct ahead ahead = ahead_of(s, next);
    for (uint32_t at = rows.begin; at < rows.end; at += PQ_BLOCK, block += sketches->block_len) {
        fetch(&ahead, sketches->block_len);
        uint32_t near = sketches->kernel(&terms, block, s->bound);
        near &= rows.end - at < PQ_BLOCK ? (1u << (rows.end - at)) - 1 : UINT32_MAX;
        for (; near != 0; near &= near - 1) {
            const uint32_t row = at + (uint32_t)__builtin_ctz(near);
            row_prefetch(codes->rows + row * codes->row_len, codes->row_len);
            s->rows[s->len++] = row;
        }
        if (s->len >= SIFT_ROWS) {
            compare_passed(s);
        }
    }
}

void ivf_sift_finish(struct ivf_sift *s)
{
    space_scan_listed(s->space, s->rows, s->len, s->best);
    mem_free(s->room);
}
