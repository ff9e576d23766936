#include "query/merge.h"

#include "base/heap.h"

#include <assert.h>
#include <stdbool.h>

struct merge {
    enum distance distance;
    const struct merge_list *lists;
    size_t *place; /* per list: its next hit */
    size_t *heap;  /* lists that have one, the best hit's list at the root */
    size_t heap_len;
};

int merge_compare(enum distance d, const struct shard_hit *a, const struct shard_hit *b)
{
    const int order = distance_better(d, b->score, a->score) -
                      distance_better(d, a->score, b->score);
    return order != 0 ? order : point_id_compare(&a->id, &b->id);
}

/* The list with the better hit sorts last, so that it is at the root. */
static int compare_lists(const void *a, const void *b, void *arg)
{
    const struct merge *m = arg;
    const struct shard_hit *x = &m->lists[*(const size_t *)a].hits[m->place[*(const size_t *)a]];
    const struct shard_hit *y = &m->lists[*(const size_t *)b].hits[m->place[*(const size_t *)b]];
    return merge_compare(m->distance, y, x);
}

static void put_list(struct merge *m, size_t at, size_t list)
{
    const struct heap h = { m->heap, sizeof(list), compare_lists, m, NULL };
    heap_put(h, m->heap_len, at, &list);
}

static struct merge_pick pop(struct merge *m)
{
    size_t list = m->heap[0];
    struct merge_pick pick = { .list = list, .place = m->place[list]++ };
    put_list(m, 0, m->place[list] < m->lists[list].len ? list : m->heap[--m->heap_len]);
    return pick;
}

size_t merge_top(enum distance d, const struct merge_list *lists, size_t lists_len, size_t offset,
                 size_t k, size_t *cursors, struct merge_pick *picks)
{
    struct merge m = {
        .distance = d, .lists = lists, .place = cursors, .heap = cursors + lists_len
    };
    for (size_t i = 0; i < lists_len; i++) {
        m.place[i] = 0;
        if (lists[i].len > 0) {
            put_list(&m, m.heap_len++, i);
        }
    }
    while (m.heap_len > 0 && offset > 0) {
        (void)pop(&m);
        offset--;
    }
    size_t n = 0;
    while (m.heap_len > 0 && n < k) {
        picks[n++] = pop(&m);
    }
    assert(n <= k);
    return n;
}
