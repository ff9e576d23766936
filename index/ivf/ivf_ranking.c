#include "index/ivf/ivf_ranking.h"

#include "base/mem.h"
#include "index/kernel/clones.h"

#include <assert.h>

/* Up to so many lists, comparing each with each is faster than a heap. */
#define COUNTED_MAX 384

enum shoal_err list_ranking_init(struct list_ranking *r, const struct ivf *ivf, const float *query,
                                 struct errbuf *why)
{
    const struct codes *c = &ivf->centroids;
    *r = (struct list_ranking){ .keys = mem_array(ivf->lists, sizeof(*r->keys)),
                                .lists = ivf->lists };
    char *prepared = mem_aligned(code__round_up(c->ops->query_len(c->dim), CODES_PAD));
    if (r->keys == NULL || prepared == NULL) {
        mem_free(prepared);
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    c->ops->prepare(c, query, prepared);
    c->kernel->span((void *)prepared, c->rows, c->row_len, c->dim, 0, ivf->lists, r->keys);
    mem_free(prepared);
    return SHOAL_OK;
}

void list_ranking_release(struct list_ranking *r)
{
    mem_free(r->keys);
    mem_free(r->room);
}

/* The place of each is the number of those before it. That takes no branch, and many at once. */
CLONED static void sort_by_counting(const struct shortlist *s, struct near *sorted)
{
    const float *keys = s->keys;
    const uint32_t *rows = s->rows;
    const size_t len = s->len;
    for (size_t i = 0; i < len; i++) {
        uint32_t place = 0;
        for (size_t j = 0; j < len; j++) {
            place += (uint32_t)((keys[j] < keys[i]) | ((keys[j] == keys[i]) & (rows[j] < rows[i])));
        }
        sorted[place] = (struct near){ .key = keys[i], .row = rows[i] };
    }
}

static void sort_by_heap(const struct shortlist *s, struct near *sorted)
{
    for (size_t i = 0; i < s->len; i++) {
        near_heap_push(NEAR_MAX, sorted, i, (struct near){ .key = s->keys[i], .row = s->rows[i] });
    }
    near_heap_sort(sorted, s->len);
}

enum shoal_err list_ranking_extend(struct list_ranking *r, size_t len, struct errbuf *why)
{
    len = len < r->lists ? len : r->lists;
    assert(len > r->len);
    mem_free(r->room);
    r->room = mem_aligned(SHORTLIST_BYTES(len) + len * sizeof(*r->nearest));
    if (r->room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    struct shortlist best;
    shortlist_init(&best, len, r->room);
    shortlist_push_range(&best, 0, r->keys, r->lists);
    shortlist_trim(&best);
    assert(best.len == len);
    r->nearest = (void *)(r->room + SHORTLIST_BYTES(len));
    (len <= COUNTED_MAX ? sort_by_counting : sort_by_heap)(&best, r->nearest);
    r->len = len;
    return SHOAL_OK;
}
