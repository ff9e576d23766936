#include "query/batch.h"

#include "shard/shared_scan.h"

#include <sys/param.h>

/* Fewer searches gain too little by a scan of their own for each thread. */
#define VECTORS_MIN 4

static bool is_scan(const struct collection *c, const struct query_plan *plan)
{
    const struct query_node *n = &plan->root;
    return n->kind == QUERY_NEAREST && n->params.search.exact && n->prefetch_len == 0 &&
           !n->mmr.asked && (uint64_t)n->limit + plan->offset <= SHARED_SCAN_K_MAX &&
           n->inputs[0].kind == QUERY_INPUT_VECTOR && n->space < c->schema.spaces_len &&
           c->schema.spaces[n->space].kind == VECTOR_DENSE &&
           space_check(&c->schema.spaces[n->space], n->inputs[0].vector, n->inputs[0].vector_len,
                       NULL) == SHOAL_OK;
}

static bool has_filter(const struct query_node *node, struct slice text)
{
    SCOPED(arena_release) struct arena arena;
    struct slice own;
    arena_init(&arena, FILTER_BYTES_MAX);
    return filter_print(node->filter, &arena, &own, NULL) == SHOAL_OK && slice_equal(own, text);
}

/* Neighbours get different scans, so that each thread begins with one of its own. */
enum shoal_err query_batch_begin(struct query_batch *b, const struct collection *c,
                                 struct query_plan *const *plans, size_t len, size_t threads,
                                 struct arena *arena)
{
    struct query_plan **alike = (struct query_plan **)arena_array(arena, len, sizeof(*alike));
    size_t n = 0;
    TRY_ALLOC(alike);
    struct slice filter = { .len = 0 };
    for (size_t i = 0; i < len; i++) {
        const struct query_node *root = &plans[i]->root;
        alike[n] = plans[i];
        n += is_scan(c, plans[i]) &&
             (n == 0 ? filter_print(root->filter, arena, &filter, NULL) == SHOAL_OK
                     : root->space == alike[0]->root.space && has_filter(root, filter));
    }
    if (n < 2) {
        return SHOAL_OK;
    }
    const size_t lanes = MAX(MIN(threads, n / VECTORS_MIN), 1);
    const size_t window = lanes * SHARED_SCAN_VECTORS_MAX;
    const size_t scans = howmany(n, window) * lanes;
    b->scans = arena_array(arena, scans, sizeof(*b->scans));
    TRY_ALLOC(b->scans);
    for (b->len = 0; b->len < scans; b->len++) {
        shared_scan_init(&b->scans[b->len]);
    }
    for (size_t i = 0; i < n; i++) {
        struct shared_scan *scan = &b->scans[(i / window * lanes) + (i % lanes)];
        scan->vectors[scan->len++] = alike[i]->root.inputs[0].vector;
        scan->k = MAX(scan->k, alike[i]->root.limit + alike[i]->offset);
        alike[i]->shared_scan = scan;
    }
    return SHOAL_OK;
}

void query_batch_end(struct query_batch *b)
{
    while (b->len > 0) {
        shared_scan_release(&b->scans[--b->len]);
    }
}
