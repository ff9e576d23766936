/* There is one best-first walk, `best_first`: it takes the nearest nodes that are not expanded yet,
 * compares their unseen neighbours, and keeps those that may lead further. Its callers differ in
 * the graph that it reads and in the frontier that keeps the nodes. Both are constants at each
 * call, and all parts are inlined, so each caller gets a loop without the others' branches. */
#include "index/hnsw/hnsw_walk.h"

#include "base/scope.h"
#include "index/faiss_shim.h"
#include "index/filter.h"
#include "index/hnsw/walker.h"
#include "index/near_list.h"
#include "index/progress.h"

#include <assert.h>

#define INLINE static inline __attribute__((always_inline))

/* Up to this ef the frontier is a sorted array; beyond it, moving items to keep it sorted costs
 * more than two heaps. */
#define SORTED_EF_MAX 1024

/* So many copies of a node are compared in any case, since some differ by rounding. The others are
 * compared only if the node is still among the best. */
#define COPIES_FED 1024

/* A walk that leaves no row out. */
#define NONE_LEFT_OUT UINT32_MAX

/* Lines fetched ahead of a list: on GloVe with m = 32 a list has 33 links. */
#define LIST_LINES 3
#define CACHE_LINE 64

enum walk_graph {
    GRAPH_OPENED, /* hnsw_graph.h */
    GRAPH_DRAFT,  /* FAISS's lists, while the graph is built */
};

/* What keeps the nodes that were compared, and says when the walk ends. */
enum walk_frontier {
    /* The ef nearest in one sorted array, until all of them are expanded. */
    FRONTIER_SORTED,
    /* The ef nearest allowed nodes in one heap, and those that are still to be expanded in another,
     * as long as struct hnsw_effort says. */
    FRONTIER_HEAPS,
    /* Every node stays a candidate, and is fed at once if it is allowed. So the walk can be
     * continued with more effort. */
    FRONTIER_ALL,
};

struct walk {
    const struct hnsw *h;            /* GRAPH_OPENED */
    const struct faiss_lists *draft; /* GRAPH_DRAFT */
    unsigned layer;
    const struct index_space *space;
    struct walker *w;

    struct near_list sorted; /* FRONTIER_SORTED */

    /* The other two have their candidates in the walker, with the nearest at the root. */
    const struct index_filter *filter; /* NULL: all rows */
    struct hnsw_effort effort;
    size_t nearest_len;     /* HEAPS: in the walker, with the farthest at the root */
    size_t allowed;         /* HEAPS: of the nodes that were expanded */
    struct shortlist *best; /* ALL */
    size_t until_count;     /* ALL: nodes to expand before it looks again whether it is done */
};

/* --- the graph -------------------------------------------------------------------------------- */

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

/* Adds to the first `n` of the walker's rows the neighbours of a node on the walk's layer: all of
 * them, or those that were not seen before. Returns how many rows there are then. */
INLINE size_t add_neighbours(const struct walk *k, enum walk_graph graph, uint32_t node, bool all,
                             size_t n)
{
    struct walker *w = k->w;
    size_t len = 0;
    if (graph == GRAPH_DRAFT) {
        const int32_t *list = faiss_lists_at(k->draft, node, k->layer, &len);
        for (size_t i = 0; i < len && list[i] >= 0; i++) {
            const uint32_t link = (uint32_t)list[i];
            w->rows[n] = link;
            n += all || walker__see(w, link);
        }
        return n;
    }
    const struct hnsw_layer *layer = &k->h->graph.layers[k->layer];
    const uint32_t nodes = layer->nodes;
    const uint32_t *list = hnsw_graph_list(&k->h->graph, layer, node, &len);
    for (size_t i = 0; i < len; i++) {
        const uint32_t link = list[i];
        if (link < nodes) {
            w->rows[n] = link;
            n += all || walker__see(w, link);
        }
    }
    return n;
}

static bool allows(const struct hnsw *h, const struct index_filter *filter, uint32_t row)
{
    return filter_allows(filter, h->graph.rows, row);
}

/* Whether the node or one of its copies is allowed. */
static bool allows_node(const struct hnsw *h, const struct index_filter *filter, uint32_t node)
{
    if (allows(h, filter, node)) {
        return true;
    }
    uint32_t begin = 0;
    uint32_t end = 0;
    if (hnsw_graph_has_copies(&h->graph, node)) {
        hnsw_graph_copies(&h->graph, node, &begin, &end);
    }
    while (begin < end && !allows(h, filter, begin)) {
        begin++;
    }
    return begin < end;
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

/* --- the way to the start --------------------------------------------------------------------- */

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

/* Goes from the entry, which stands on so many layers, to the nearest row that greedy steps find on
 * the layers above the walk's. */
INLINE uint32_t descend(struct walk k, enum walk_graph graph, uint32_t entry, unsigned layers,
                        uint32_t left_out)
{
    struct walker *w = k.w;
    const unsigned last = k.layer;
    struct near best = { .row = entry };
    gather_roughly(k.space, &best.row, 1, &best.key);
    best.key = kernel_key_sane(best.key);
    for (k.layer = layers - 1; k.layer > last; k.layer--) {
        for (bool moved = true; moved;) {
            moved = false;
            const size_t n = add_neighbours(&k, graph, best.row, true, 0);
            gather_roughly(k.space, w->rows, n, w->keys);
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

/* Compares the node at which a walk begins. */
static struct near enter(const struct index_space *space, struct walker *w, uint32_t node)
{
    struct near start = { .row = node };
    space_gather(space, &start.row, 1, &start.key);
    start.key = kernel_key_sane(start.key);
    (void)walker__see(w, node);
    return start;
}

/* Where the walk of layer 0 of an opened graph begins. What is left out counts as seen. */
static struct near begin(const struct hnsw *h, const struct index_space *space, uint32_t left_out,
                         struct walker *w)
{
    const struct walk k = { .h = h, .space = space, .w = w };
    const uint32_t node = descend(k, GRAPH_OPENED, 0, h->graph.layers_len, left_out);
    prefetch_list(h, node);
    if (left_out < h->graph.rows) {
        (void)walker__see(w, left_out);
    }
    return enter(space, w, node);
}

/* --- the sorted frontier ---------------------------------------------------------------------- */

/* A step waits for memory several times, one after the other: for the list, for sketches, for
 * codes. So once the walk has found its way, it takes two nodes in a step; in a draft it always
 * does. */
INLINE size_t sorted_width(const struct near_list *s, enum walk_graph graph)
{
    return graph == GRAPH_DRAFT || s->len == s->max ? WALKER_NODES : 1;
}

/* Fetches the lists of the nodes that are expanded next unless better ones are found. */
INLINE void sorted_prefetch(const struct walk *k, enum walk_graph graph)
{
    const struct near_list *s = &k->sorted;
    if (graph == GRAPH_DRAFT) {
        for (size_t i = s->next; i < s->len && i <= s->next + WALKER_NODES; i++) {
            faiss_lists_prefetch(k->draft, near_row(s->items[i]));
        }
        return;
    }
    for (size_t i = s->next, left = WALKER_NODES; i < s->len && left > 0; i++) {
        if ((s->items[i].row & NEAR_EXPANDED) == 0) {
            prefetch_list(k->h, s->items[i].row);
            left--;
        }
    }
}

/* Fetches what expanding a node needs first, before it enters the list: the links of one that would
 * be expanded next, and of the others where these begin. */
INLINE void prefetch_for(const struct hnsw *h, const struct near_list *s, float key, uint32_t node)
{
    if (s->next == s->len || key < s->items[s->next].key) {
        prefetch_list(h, node);
    } else {
        prefetch_begin(h, node);
    }
}

INLINE void sorted_keep(struct walk *k, enum walk_graph graph, size_t n)
{
    struct near_list *s = &k->sorted;
    struct walker *w = k->w;
    n = near_list_sift(s, w->rows, w->keys, n);
    for (size_t i = 0; i < n; i++) {
        const float key = w->keys[i];
        if (!near_list_wants(s, key)) {
            continue;
        }
        if (graph == GRAPH_OPENED) {
            prefetch_for(k->h, s, key, w->rows[i]);
        }
        near_list_insert(s, key, w->rows[i]);
    }
}

/* --- the frontiers with a heap of candidates -------------------------------------------------- */

INLINE bool has_given_up(const struct walk *k)
{
    return k->w->so_far.visits > k->effort.visits_max;
}

/* Whether the walk ends before its nearest candidate. */
INLINE bool heaps_are_done(const struct walk *k)
{
    const struct walker *w = k->w;
    return (k->nearest_len == k->effort.ef &&
            near_before(w->nearest.items[0], w->candidates.items[0])) ||
           (w->so_far.expanded >= k->effort.expand_min && k->allowed >= k->effort.allowed_min);
}

/* There is room for one more candidate, here and in all_insert. */
INLINE void heaps_insert(struct walk *k, struct near item)
{
    struct walker *w = k->w;
    assert(w->so_far.candidates < w->candidates.cap && k->effort.ef <= w->nearest.cap);
    struct near *nearest = w->nearest.items;
    const bool full = k->nearest_len == k->effort.ef;
    if (full && !near_before(item, nearest[0])) {
        return;
    }
    prefetch_begin(k->h, item.row);
    near_heap_push(NEAR_MIN, w->candidates.items, w->so_far.candidates++, item);
    if (!allows_node(k->h, k->filter, item.row)) {
        return;
    }
    if (full) {
        near_heap_replace(NEAR_MAX, nearest, k->nearest_len, item);
    } else {
        near_heap_push(NEAR_MAX, nearest, k->nearest_len++, item);
    }
}

/* The walk is done when enough allowed rows are nearer than all candidates. To count these reads
 * all rows, so it is done again only after the nodes that are lacking, or a sixteenth of all. */
INLINE bool all_is_done(struct walk *k)
{
    const struct walker *w = k->w;
    if (k->until_count > 1) {
        k->until_count--;
        return false;
    }
    size_t nearer = 0;
    for (size_t i = 0; i < k->best->len; i++) {
        nearer += k->best->keys[i] <= w->candidates.items[0].key;
    }
    const size_t wanted = w->so_far.expanded < k->effort.expand_min ? k->effort.ef
                                                                    : k->effort.allowed_min;
    k->until_count = nearer > wanted ? 0 : wanted + 1 - nearer + (w->so_far.expanded / 16);
    return k->until_count == 0;
}

INLINE void all_insert(struct walk *k, struct near item)
{
    near_heap_push(NEAR_MIN, k->w->candidates.items, k->w->so_far.candidates++, item);
    if (allows(k->h, k->filter, item.row)) {
        shortlist_push(k->best, item.row, item.key);
    }
}

/* --- any frontier ----------------------------------------------------------------------------- */

/* Whether a node is left to be expanded. */
INLINE bool frontier_goes_on(struct walk *k, enum walk_frontier frontier)
{
    if (frontier == FRONTIER_SORTED) {
        return k->sorted.next < k->sorted.len;
    }
    return k->w->so_far.candidates > 0 && !has_given_up(k) &&
           !(frontier == FRONTIER_HEAPS ? heaps_are_done(k) : all_is_done(k));
}

/* Takes the nearest of those nodes. */
INLINE uint32_t frontier_take(struct walk *k, enum walk_frontier frontier)
{
    if (frontier == FRONTIER_SORTED) {
        return near_list_expand(&k->sorted);
    }
    struct walker *w = k->w;
    const struct near node = near_heap_pop(NEAR_MIN, w->candidates.items, w->so_far.candidates--);
    w->so_far.expanded++;
    prefetch_list(k->h, w->candidates.items[0].row); /* of an empty heap: the node itself */
    if (frontier == FRONTIER_HEAPS) {
        k->allowed += allows_node(k->h, k->filter, node.row);
    } else if (hnsw_graph_has_copies(&k->h->graph, node.row)) {
        feed_copies(k->h, k->space, node, k->filter, k->best);
    }
    return node.row;
}

/* No node with a greater key would be kept. */
INLINE float frontier_bound(const struct walk *k, enum walk_frontier frontier)
{
    if (frontier == FRONTIER_SORTED && k->sorted.len == k->sorted.max) {
        return k->sorted.items[k->sorted.len - 1].key;
    }
    if (frontier == FRONTIER_HEAPS && k->nearest_len == k->effort.ef) {
        return k->w->nearest.items[0].key;
    }
    return INFINITY;
}

/* Offers the first `n` of the walker's rows, which are what is left of `visits` unseen ones. */
INLINE enum shoal_err frontier_keep(struct walk *k, enum walk_graph graph,
                                    enum walk_frontier frontier, size_t n, size_t visits,
                                    struct errbuf *why)
{
    if (frontier == FRONTIER_SORTED) {
        sorted_keep(k, graph, n);
        return SHOAL_OK;
    }
    struct walker *w = k->w;
    TRY(near_array__reserve(&w->candidates, w->so_far.candidates + n, why));
    for (size_t i = 0; i < n; i++) {
        const struct near item = { .key = kernel_key_sane(w->keys[i]), .row = w->rows[i] };
        if (frontier == FRONTIER_HEAPS) {
            heaps_insert(k, item);
        } else {
            all_insert(k, item);
        }
    }
    w->so_far.visits += visits;
    return SHOAL_OK;
}

/* --- the walk --------------------------------------------------------------------------------- */

/* Leaves of the first `n` of the walker's rows those whose sketches may be below the bound, and
 * returns how many they are. */
INLINE size_t sift_by_sketches(const struct walk *k, size_t n, float bound)
{
    struct walker *w = k->w;
    if (k->space->sketch != NULL && bound < INFINITY) {
        n = sketch_rows_sift(k->space->sketch, bound, w->rows, n, w->keys);
        for (size_t i = 0; i < n; i++) {
            prefetch_begin(k->h, w->rows[i]); /* one of three will be expanded */
        }
    }
    return n;
}

/* The frontier has the start. Only one with a heap of candidates can fail. */
INLINE enum shoal_err best_first(struct walk *k, enum walk_graph graph, enum walk_frontier frontier,
                                 struct errbuf *why)
{
    while (frontier_goes_on(k, frontier)) {
        size_t width = frontier == FRONTIER_SORTED ? sorted_width(&k->sorted, graph) : 1;
        size_t unseen = 0;
        do {
            unseen = add_neighbours(k, graph, frontier_take(k, frontier), false, unseen);
        } while (--width > 0 && frontier_goes_on(k, frontier));
        if (frontier == FRONTIER_SORTED) {
            sorted_prefetch(k, graph);
        }
        const size_t n = graph == GRAPH_OPENED
                             ? sift_by_sketches(k, unseen, frontier_bound(k, frontier))
                             : unseen;
        if (graph == GRAPH_OPENED) {
            space_await(k->space, k->w->rows, n);
        }
        space_gather(k->space, k->w->rows, n, k->w->keys);
        TRY(frontier_keep(k, graph, frontier, n, unseen, why));
    }
    return SHOAL_OK;
}

/* --- its callers ------------------------------------------------------------------------------ */

static enum shoal_err walk_sorted(const struct hnsw *h, const struct index_space *space,
                                  struct walker *w, size_t ef, uint32_t left_out,
                                  struct shortlist *best, struct errbuf *why)
{
    TRY(near_array__reserve(&w->nearest, ef, why));
    struct walk k = {
        .h = h, .space = space, .w = w, .sorted = { .items = w->nearest.items, .len = 1, .max = ef }
    };
    k.sorted.items[0] = begin(h, space, left_out, w);
    TRY(best_first(&k, GRAPH_OPENED, FRONTIER_SORTED, why));
    feed(h, space, k.sorted.items, k.sorted.len, NULL, best);
    return SHOAL_OK;
}

static enum shoal_err walk_by_heaps(const struct hnsw *h, const struct index_space *space,
                                    struct walker *w, const struct hnsw_effort *effort,
                                    const struct index_filter *filter, uint32_t left_out,
                                    struct shortlist *best, bool *gave_up, struct errbuf *why)
{
    struct walk k = { .h = h, .space = space, .w = w, .filter = filter, .effort = *effort };
    TRY(near_array__reserve(&w->nearest, effort->ef, why));
    TRY(near_array__reserve(&w->candidates, 1, why));
    heaps_insert(&k, begin(h, space, left_out, w));
    TRY(best_first(&k, GRAPH_OPENED, FRONTIER_HEAPS, why));
    *gave_up = has_given_up(&k);
    if (!*gave_up) {
        near_heap_sort(w->nearest.items, k.nearest_len);
        feed(h, space, w->nearest.items, k.nearest_len, filter, best);
    }
    return SHOAL_OK;
}

enum shoal_err hnsw_walk(const struct hnsw *h, const struct index_space *space, size_t ef,
                         uint32_t left_out, struct shortlist *best, struct errbuf *why)
{
    const struct hnsw_effort by_ef = { .ef = ef, .expand_min = SIZE_MAX, .visits_max = SIZE_MAX };
    bool gave_up = false;
    struct walker *w = NULL;
    TRY(walker__take(h->pool, &w, why));
    const enum shoal_err rc = ef <= SORTED_EF_MAX
                                  ? walk_sorted(h, space, w, ef, left_out, best, why)
                                  : walk_by_heaps(h, space, w, &by_ef, NULL, left_out, best,
                                                  &gave_up, why);
    assert(!gave_up);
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
    TRY(walker__take(h->pool, &w, why));
    const enum shoal_err rc = walk_by_heaps(h, space, w, effort, filter, NONE_LEFT_OUT, best,
                                            gave_up, why);
    walker__give(h->pool, w);
    return rc;
}

enum shoal_err hnsw_walk_on(const struct hnsw *h, const struct index_space *space,
                            const struct hnsw_effort *effort, const struct index_filter *filter,
                            struct shortlist *best, bool *gave_up, struct errbuf *why)
{
    struct walker *w = space->progress->own;
    const bool is_first = w == NULL;
    if (is_first) {
        TRY(walker__take(h->pool, &w, why));
        space->progress->own = w;
    }
    struct walk k = {
        .h = h, .space = space, .w = w, .filter = filter, .effort = *effort, .best = best
    };
    if (is_first) {
        TRY(near_array__reserve(&w->candidates, 1, why));
        all_insert(&k, begin(h, space, NONE_LEFT_OUT, w));
        w->so_far.visits = 1;
    }
    TRY(best_first(&k, GRAPH_OPENED, FRONTIER_ALL, why));
    *gave_up = has_given_up(&k);
    return SHOAL_OK;
}

void hnsw_walk_end(const void *state, void *walker)
{
    walker__give(((const struct hnsw *)state)->pool, walker);
}

uint32_t hnsw_descend_draft(const struct hnsw_draft *draft, uint32_t entry, unsigned layers,
                            unsigned layer)
{
    const struct walk k = {
        .draft = draft->lists, .layer = layer, .space = draft->space, .w = draft->walker
    };
    return descend(k, GRAPH_DRAFT, entry, layers, NONE_LEFT_OUT);
}

void hnsw_walk_draft(const struct hnsw_draft *draft, unsigned layer, uint32_t start,
                     struct near_list *nearest)
{
    struct walk k = { .draft = draft->lists,
                      .layer = layer,
                      .space = draft->space,
                      .w = draft->walker,
                      .sorted = *nearest };
    k.sorted.items[k.sorted.len++] = enter(k.space, k.w, start);
    (void)best_first(&k, GRAPH_DRAFT, FRONTIER_SORTED, NULL);
    walker__forget(k.w);
    *nearest = k.sorted;
}
