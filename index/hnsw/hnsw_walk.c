#include "index/hnsw/hnsw_walk.h"

#include "base/scope.h"
#include "index/filter.h"
#include "index/hnsw/walker.h"
#include "index/near_list.h"
#include "index/progress.h"

#include <assert.h>
#include <string.h>

/* Up to this ef the candidates and the nearest are one sorted array (below); beyond it, moving
 * items to keep it sorted costs more than two heaps. */
#define SORTED_EF_MAX 1024

/* So many copies of a node are compared in any case, since some differ by rounding. The others are
 * compared only if the node is still among the best. */
#define COPIES_FED 1024

/* A walk that leaves no row out. */
#define NONE_LEFT_OUT UINT32_MAX

/* Lines fetched ahead of a list: on GloVe with m = 32 a list has 33 links. */
#define LIST_LINES 3
#define CACHE_LINE 64

/* Fetches the list of the node that is likely to be expanded next, while the neighbours of another
 * are compared: one part in eight of a walk's time on GloVe was spent waiting for lists. Nothing
 * branches on where the list begins, since that may still be on its way itself. */
static void prefetch_list(const struct hnsw *h, uint32_t node)
{
    const struct hnsw_layer *layer = &h->graph.layers[0];
    uint32_t begin = layer->begins[node];
    begin = begin < layer->links ? begin : 0;
    for (size_t line = 0; line < LIST_LINES; line++) {
        __builtin_prefetch((const char *)(layer->lists + begin) + line * CACHE_LINE);
    }
}

/* Fetches where the list of a node begins, for prefetch_list to read later. */
static void prefetch_begin(const struct hnsw *h, uint32_t node)
{
    __builtin_prefetch(&h->graph.layers[0].begins[node]);
}

/* As space_gather, but by sketches if there are any: the layers above 0 only lead to a start. */
static void gather_roughly(const struct index_space *space, const uint32_t *rows, size_t len,
                           float *keys)
{
    if (space->sketch != NULL) {
        sketch_rows_gather(space->sketch, rows, len, keys);
    } else {
        space_gather(space, rows, len, keys);
    }
}

/* Compares all neighbours of `row` on a layer; w->rows and w->keys are filled. */
static size_t compare_list(const struct hnsw *h, const struct index_space *space, struct walker *w,
                           const struct hnsw_layer *layer, uint32_t row)
{
    size_t len = 0;
    const uint32_t *list = hnsw_graph_list(&h->graph, layer, row, &len);
    size_t n = 0;
    for (size_t i = 0; i < len; i++) {
        if (list[i] < layer->nodes) {
            w->rows[n++] = list[i];
        }
    }
    gather_roughly(space, w->rows, n, w->keys);
    return n;
}

/* Goes from the entry to the nearest row that greedy steps find on the layers above 0. */
static uint32_t descend(const struct hnsw *h, const struct index_space *space, uint32_t left_out,
                        struct walker *w)
{
    struct near best = { .row = 0 };
    gather_roughly(space, &best.row, 1, &best.key);
    best.key = kernel_key_sane(best.key);
    for (uint32_t l = h->graph.layers_len; l-- > 1;) {
        const struct hnsw_layer *layer = &h->graph.layers[l];
        for (bool moved = true; moved;) {
            moved = false;
            size_t n = compare_list(h, space, w, layer, best.row);
            for (size_t i = 0; i < n; i++) {
                if (w->keys[i] < best.key && w->rows[i] != left_out) {
                    best = (struct near){ .key = w->keys[i], .row = w->rows[i] };
                    moved = true;
                }
            }
        }
    }
    return best.row;
}

/* Where the walk of layer 0 begins. What is left out counts as seen. */
static struct near begin(const struct hnsw *h, const struct index_space *space, uint32_t left_out,
                         struct walker *w)
{
    struct near start = { .row = descend(h, space, left_out, w) };
    prefetch_list(h, start.row);
    space_gather(space, &start.row, 1, &start.key);
    start.key = kernel_key_sane(start.key);
    (void)walker__see(w, start.row);
    if (left_out < h->graph.rows) {
        (void)walker__see(w, left_out);
    }
    return start;
}

/* Adds to the first `n` of w->rows those neighbours of `row` on layer 0 that were not seen before,
 * and returns how many there are then. */
static size_t add_unseen(const struct hnsw *h, struct walker *w, uint32_t row, size_t n)
{
    const struct hnsw_layer *layer = &h->graph.layers[0];
    const uint32_t nodes = layer->nodes;
    size_t len = 0;
    const uint32_t *list = hnsw_graph_list(&h->graph, layer, row, &len);
    for (size_t i = 0; i < len; i++) {
        const uint32_t link = list[i];
        if (link < nodes) {
            w->rows[n] = link;
            n += walker__see(w, link);
        }
    }
    return n;
}

/* Compares those of the first `n` of w->rows that may be below the bound; leaves them with their
 * keys, and returns how many they are. */
static size_t compare_below(const struct hnsw *h, const struct index_space *space, struct walker *w,
                            size_t n, float bound)
{
    if (space->sketch != NULL && bound < INFINITY) {
        n = sketch_rows_sift(space->sketch, bound, w->rows, n, w->keys);
        for (size_t i = 0; i < n; i++) {
            prefetch_begin(h, w->rows[i]); /* one of three will be expanded */
        }
    }
    space_gather(space, w->rows, n, w->keys);
    return n;
}

/* Fetches what expanding a node needs first, before it enters the list: the links of one that would
 * be expanded next, and of the others where these begin. */
static void prefetch_for(const struct hnsw *h, const struct near_list *s, float key, uint32_t node)
{
    if (s->next == s->len || key < s->items[s->next].key) {
        prefetch_list(h, node);
    } else {
        prefetch_begin(h, node);
    }
}

/* Fetches the lists of the nodes that are expanded next unless better ones are found. */
static void prefetch_next(const struct hnsw *h, const struct near_list *s)
{
    for (size_t i = s->next, left = WALKER_NODES; i < s->len && left > 0; i++) {
        if ((s->items[i].row & NEAR_EXPANDED) == 0) {
            prefetch_list(h, s->items[i].row);
            left--;
        }
    }
}

/* A step waits for memory several times, one after the other: for the list, for sketches, for
 * codes. So once the walk has found its way, it takes two nodes in a step. */
static void sorted_walk(const struct hnsw *h, const struct index_space *space, struct walker *w,
                        struct near_list *s)
{
    while (s->next < s->len) {
        const bool full = s->len == s->max;
        size_t n = 0;
        for (size_t i = 0; i < (full ? WALKER_NODES : 1) && s->next < s->len; i++) {
            n = add_unseen(h, w, near_list_expand(s), n);
        }
        prefetch_next(h, s);
        n = compare_below(h, space, w, n, full ? s->items[s->len - 1].key : INFINITY);
        n = near_list_sift(s, w->rows, w->keys, n);
        for (size_t i = 0; i < n; i++) {
            const float key = w->keys[i];
            if (near_list_wants(s, key)) {
                prefetch_for(h, s, key, w->rows[i]);
                near_list_insert(s, key, w->rows[i]);
            }
        }
    }
}

static bool allows(const struct hnsw *h, const struct index_filter *filter, uint32_t row)
{
    return filter_allows(filter, h->graph.rows, row);
}

/* Feeds the copies of a node, which lie where it lies or nearly so. Any of them may win a tie. */
static void feed_copies(const struct hnsw *h, const struct index_space *space, struct near node,
                        const struct index_filter *filter, struct shortlist *best)
{
    uint32_t begin = 0;
    uint32_t end = 0;
    hnsw_graph_copies(&h->graph, near_row(node), &begin, &end);
    for (size_t fed = 0; begin < end && (fed < COPIES_FED || node.key <= best->bound);) {
        uint32_t rows[HNSW_LIST_MAX];
        size_t n = 0;
        for (; begin < end && n < HNSW_LIST_MAX; begin++) {
            rows[n] = begin;
            n += allows(h, filter, begin);
        }
        space_scan_listed(space, rows, n, best);
        fed += n;
    }
}

/* Feeds the nodes, and the copies of the k nearest among them and of those that are as near.
 * `items` lie nearest first. */
static void feed(const struct hnsw *h, const struct index_space *space, const struct near *items,
                 size_t len, const struct index_filter *filter, struct shortlist *best)
{
    const float last = best->k < len ? items[best->k - 1].key : INFINITY;
    for (size_t i = 0; i < len; i++) {
        uint32_t node = near_row(items[i]);
        if (allows(h, filter, node)) {
            shortlist_push(best, node, items[i].key);
        }
        if (items[i].key <= last && hnsw_graph_has_copies(&h->graph, node)) {
            feed_copies(h, space, items[i], filter, best);
        }
    }
}

/* The two heaps: `nearest` the ef nearest allowed nodes so far, farthest at the root; `candidates`
 * the nodes still to be expanded, nearest at the root. */
struct heaps {
    const struct hnsw *h;
    struct walker *w;
    const struct index_filter *filter; /* NULL: all rows */
    uint32_t left_out;
    struct hnsw_effort effort;
    size_t nearest_len;
    size_t candidates_len;
};

/* Whether the node or one of its copies is allowed. */
static bool heaps_allow(const struct heaps *s, uint32_t node)
{
    if (allows(s->h, s->filter, node)) {
        return true;
    }
    uint32_t begin = 0;
    uint32_t end = 0;
    if (hnsw_graph_has_copies(&s->h->graph, node)) {
        hnsw_graph_copies(&s->h->graph, node, &begin, &end);
    }
    while (begin < end && !allows(s->h, s->filter, begin)) {
        begin++;
    }
    return begin < end;
}

static void heaps_insert(struct heaps *s, struct near item)
{
    assert(s->candidates_len < s->w->candidates.cap && s->effort.ef <= s->w->nearest.cap);
    struct near *nearest = s->w->nearest.items;
    bool full = s->nearest_len == s->effort.ef;
    if (full && !near_before(item, nearest[0])) {
        return;
    }
    prefetch_begin(s->h, item.row);
    near_heap_push(NEAR_MIN, s->w->candidates.items, s->candidates_len++, item);
    if (!heaps_allow(s, item.row)) {
        return;
    }
    if (full) {
        near_heap_replace(NEAR_MAX, nearest, s->nearest_len, item);
    } else {
        near_heap_push(NEAR_MAX, nearest, s->nearest_len++, item);
    }
}

static enum shoal_err heaps_expand(const struct hnsw *h, const struct index_space *space,
                                   struct heaps *s, uint32_t node, size_t *visits,
                                   struct errbuf *why)
{
    struct walker *w = s->w;
    if (s->candidates_len > 0) {
        prefetch_list(h, w->candidates.items[0].row);
    }
    const size_t unseen = add_unseen(h, w, node, 0);
    const bool full = s->nearest_len == s->effort.ef;
    const size_t n = compare_below(h, space, w, unseen, full ? w->nearest.items[0].key : INFINITY);
    enum shoal_err rc = near_array__reserve(&w->candidates, s->candidates_len + n, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < n; i++) {
        heaps_insert(s, (struct near){ .key = kernel_key_sane(w->keys[i]), .row = w->rows[i] });
    }
    *visits += unseen;
    return SHOAL_OK;
}

static enum shoal_err heaps_walk(const struct hnsw *h, const struct index_space *space,
                                 struct heaps *s, bool *gave_up, struct errbuf *why)
{
    size_t visits = 0;
    size_t expanded = 0;
    size_t allowed = 0;
    while (s->candidates_len > 0) {
        struct near item = near_heap_pop(NEAR_MIN, s->w->candidates.items, s->candidates_len--);
        bool full = s->nearest_len == s->effort.ef && near_before(s->w->nearest.items[0], item);
        if (full || (expanded >= s->effort.expand_min && allowed >= s->effort.allowed_min)) {
            break;
        }
        enum shoal_err rc = heaps_expand(h, space, s, item.row, &visits, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        expanded++;
        allowed += heaps_allow(s, item.row);
        if (visits > s->effort.visits_max) {
            *gave_up = true;
            return SHOAL_OK;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err walk_by_heaps(const struct hnsw *h, const struct index_space *space,
                                    struct heaps *s, struct shortlist *best, bool *gave_up,
                                    struct errbuf *why)
{
    struct walker *w = s->w;
    enum shoal_err rc = near_array__reserve(&w->nearest, s->effort.ef, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = near_array__reserve(&w->candidates, 1, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    heaps_insert(s, begin(h, space, s->left_out, w));
    rc = heaps_walk(h, space, s, gave_up, why);
    if (rc != SHOAL_OK || *gave_up) {
        return rc;
    }
    near_heap_sort(w->nearest.items, s->nearest_len);
    feed(h, space, w->nearest.items, s->nearest_len, s->filter, best);
    return SHOAL_OK;
}

enum shoal_err hnsw_walk(const struct hnsw *h, const struct index_space *space, size_t ef,
                         uint32_t left_out, struct shortlist *best, struct errbuf *why)
{
    struct walker *w = NULL;
    enum shoal_err rc = walker__take(h->pool, &w, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (ef > SORTED_EF_MAX) {
        bool gave_up = false;
        struct heaps s = { .h = h,
                           .w = w,
                           .left_out = left_out,
                           .effort = { .ef = ef, .expand_min = SIZE_MAX, .visits_max = SIZE_MAX } };
        rc = walk_by_heaps(h, space, &s, best, &gave_up, why);
        assert(!gave_up);
        goto done;
    }
    rc = near_array__reserve(&w->nearest, ef, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    struct near_list s = { .items = w->nearest.items, .len = 1, .max = ef };
    s.items[0] = begin(h, space, left_out, w);
    sorted_walk(h, space, w, &s);
    feed(h, space, s.items, s.len, NULL, best);
done:
    walker__give(h->pool, w);
    return rc;
}

enum shoal_err hnsw_walk_filtered(const struct hnsw *h, const struct index_space *space,
                                  const struct hnsw_effort *effort,
                                  const struct index_filter *filter, struct shortlist *best,
                                  bool *gave_up, struct errbuf *why)
{
    *gave_up = false;
    struct walker *w = NULL;
    enum shoal_err rc = walker__take(h->pool, &w, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct heaps s = {
        .h = h, .w = w, .filter = filter, .left_out = NONE_LEFT_OUT, .effort = *effort
    };
    rc = walk_by_heaps(h, space, &s, best, gave_up, why);
    walker__give(h->pool, w);
    return rc;
}

/* --- a walk that can be continued ------------------------------------------------------------- */

/* Every node that is compared stays a candidate, and is fed if it is allowed. */
static enum shoal_err add_candidates(const struct hnsw *h, struct walker *w, size_t n,
                                     const struct index_filter *filter, struct shortlist *best,
                                     struct errbuf *why)
{
    TRY(near_array__reserve(&w->candidates, w->so_far.candidates + n, why));
    for (size_t i = 0; i < n; i++) {
        const struct near item = { .key = kernel_key_sane(w->keys[i]), .row = w->rows[i] };
        near_heap_push(NEAR_MIN, w->candidates.items, w->so_far.candidates++, item);
        if (allows(h, filter, item.row)) {
            shortlist_push(best, item.row, item.key);
        }
    }
    w->so_far.visits += n;
    return SHOAL_OK;
}

/* The walk is done when enough allowed rows are nearer than all candidates. To count these reads
 * all rows, so it is done again only after the nodes that are lacking, or a sixteenth of all. */
static size_t nodes_to_expand(const struct walker *w, const struct hnsw_effort *effort,
                              const struct shortlist *best)
{
    size_t nearer = 0;
    for (size_t i = 0; i < best->len; i++) {
        nearer += best->keys[i] <= w->candidates.items[0].key;
    }
    const size_t wanted = w->so_far.expanded < effort->expand_min ? effort->ef
                                                                  : effort->allowed_min;
    return nearer > wanted ? 0 : wanted + 1 - nearer + (w->so_far.expanded / 16);
}

enum shoal_err hnsw_walk_on(const struct hnsw *h, const struct index_space *space,
                            const struct hnsw_effort *effort, const struct index_filter *filter,
                            struct shortlist *best, bool *gave_up, struct errbuf *why)
{
    struct walker *w = space->progress->own;
    if (w == NULL) {
        TRY(walker__take(h->pool, &w, why));
        space->progress->own = w;
        memset(&w->so_far, 0, sizeof(w->so_far));
        const struct near start = begin(h, space, NONE_LEFT_OUT, w);
        w->rows[0] = start.row;
        w->keys[0] = start.key;
        TRY(add_candidates(h, w, 1, filter, best, why));
    }
    for (size_t left = 0; w->so_far.candidates > 0 && w->so_far.visits <= effort->visits_max;) {
        left = left > 1 ? left - 1 : nodes_to_expand(w, effort, best);
        if (left == 0) {
            break;
        }
        const struct near node = near_heap_pop(NEAR_MIN, w->candidates.items,
                                               w->so_far.candidates--);
        w->so_far.expanded++;
        prefetch_list(h, w->candidates.items[0].row);
        if (hnsw_graph_has_copies(&h->graph, node.row)) {
            feed_copies(h, space, node, filter, best);
        }
        const size_t n = add_unseen(h, w, node.row, 0);
        space_gather(space, w->rows, n, w->keys);
        TRY(add_candidates(h, w, n, filter, best, why));
    }
    *gave_up = w->so_far.visits > effort->visits_max;
    return SHOAL_OK;
}

void hnsw_walk_end(const void *state, void *walker)
{
    walker__give(((const struct hnsw *)state)->pool, walker);
}
