#include "index/ivf/ivf_walk.h"

#include "index/filter.h"
#include "index/kernel/row_prefetch.h"
#include "index/near_list.h"

#include <assert.h>

#define WIDTH_MAX 512U
/* The links of so many rows are followed at once. */
#define STEP_ROWS 12U
#define STEP_LINKS (STEP_ROWS * IVF_LINKS)

static const uint32_t *links_of(const struct ivf_walk *w, uint32_t row)
{
    return w->ivf->links + (size_t)row * IVF_LINKS;
}

/* The links of a row that is left out would lead straight to its true neighbours. */
static void offer(const struct ivf_walk *w, struct near_list *beam, const uint32_t *rows,
                  const float *keys, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const float key = kernel_key_sane(keys[i]);
        if (near_list_wants(beam, key) && !(w->q->has_left_out && rows[i] == w->q->left_out)) {
            near_list_insert(beam, key, rows[i]);
            run_prefetch((const char *)links_of(w, rows[i]), IVF_LINKS * sizeof(uint32_t));
        }
    }
}

/* Lists the allowed rows that the next rows of the beam link to, unless they were met before. */
static size_t follow(const struct ivf_walk *w, struct near_list *beam, uint32_t rows[STEP_LINKS])
{
    const size_t all = w->ivf->rows;
    const struct index_filter *filter = w->q->filter;
    struct visited_rows met = *w->met;
    size_t len = 0;
    for (size_t n = 0; n < STEP_ROWS && beam->next < beam->len; n++) {
        const uint32_t *links = links_of(w, near_list_expand(beam));
        for (size_t i = 0; i < IVF_LINKS; i++) {
            const uint32_t row = links[i];
            if (row < all && filter_allows(filter, all, row)) {
                rows[len] = row;
                len += visited_add(&met, row);
            }
        }
    }
    return len;
}

size_t ivf_walk_room_len(const struct ivf *ivf)
{
    return ivf->link_sketches.rows == NULL ? 0 : sketch_rows_query_len(ivf->centroids.dim);
}

size_t ivf_walk(const struct ivf_walk *w, void *room)
{
    assert(w->width >= 1);
    struct near items[WIDTH_MAX];
    struct near_list beam = { .items = items, .max = w->width < WIDTH_MAX ? w->width : WIDTH_MAX };
    const size_t seeds = w->best->len > beam.max ? shortlist_front(w->best, beam.max)
                                                 : w->best->len;
    offer(w, &beam, w->best->rows, w->best->keys, seeds);
    const struct sketch_rows_query *sketch = NULL;
    if (w->ivf->link_sketches.rows != NULL) {
        sketch = sketch_rows_prepare(&w->ivf->link_sketches, w->space->query,
                                     w->space->code_query->floats, room);
    }
    size_t looked_at = 0;
    while (beam.next < beam.len) {
        uint32_t rows[STEP_LINKS];
        float keys[STEP_LINKS];
        size_t len = follow(w, &beam, rows);
        looked_at += len;
        if (sketch != NULL && beam.len == beam.max) {
            len = sketch_rows_sift(sketch, items[beam.len - 1].key, rows, len, keys);
        }
        space_gather(w->space, rows, len, keys);
        shortlist_push_listed(w->best, rows, keys, len);
        offer(w, &beam, rows, keys, len);
    }
    return looked_at;
}
