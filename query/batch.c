#include "query/batch.h"

#include "query/channel_ops.h"
#include "query/plan/plan_run.h"
#include "shard/shared_scan.h"

#include <assert.h>
#include <sys/param.h>

/* The answers of a round are expected to take so much at most. */
#define ROUND_BYTES_MAX (16U << 20)
/* What a call to a shard, one of its hits, and a winner's payload or vectors are expected to take.
 */
#define CALL_BYTES 8192U
#define HIT_BYTES 128U
#define RECORD_BYTES 4096U

static_assert(QUERY_ROUND_MAX <= SHARED_SCAN_VECTORS_MAX, "a round has one scan");

/* --- rounds ----------------------------------------------------------------------------------- */

/* Returns whether the node asks the shards nothing but the searches of its leaves. */
static bool asks_once(const struct collection *c, const struct query_node *node, unsigned depth)
{
    if (node->prefetch_len == 0) {
        bool has_vectors = node->inputs_len > 0;
        for (size_t i = 0; i < node->inputs_len; i++) {
            has_vectors = has_vectors && node->inputs[i].kind == QUERY_INPUT_VECTOR;
        }
        return has_vectors && !node->mmr.asked && node->space < c->schema.spaces_len &&
               (c->idf >> node->space & 1) == 0;
    }
    bool is_once = (node->kind == QUERY_RRF || node->kind == QUERY_DBSF) && depth < QUERY_DEPTH_MAX;
    for (size_t i = 0; i < node->prefetch_len && is_once; i++) {
        is_once = asks_once(c, &node->prefetch[i], depth + 1);
    }
    return is_once;
}

/* Of the node's calls to one shard. */
static uint64_t call_bytes(const struct query_node *node, uint64_t offset, unsigned depth)
{
    const uint64_t hits = MAX(node->limit + offset, node->mmr.asked ? node->mmr.candidates : 0);
    uint64_t bytes = CALL_BYTES + (MIN(hits, SEARCH_K_MAX) * HIT_BYTES);
    for (size_t i = 0; i < node->prefetch_len && depth < QUERY_DEPTH_MAX; i++) {
        bytes += call_bytes(&node->prefetch[i], 0, depth + 1);
    }
    return bytes;
}

static uint64_t expected_bytes(const struct batch_query *q)
{
    const struct query_plan *plan = q->plan;
    const uint64_t window = (uint64_t)plan->root.limit + plan->offset;
    const uint64_t records = (plan__wants_records(&plan->what) ? window : 0) +
                             (plan->root.mmr.asked ? MIN(plan->root.mmr.candidates, SEARCH_K_MAX)
                                                   : 0);
    return (q->collection->shards_len * call_bytes(&plan->root, plan->offset, 0)) +
           (records * RECORD_BYTES);
}

/* Returns whether other nodes do most of its work, and the thread only waits for them. */
static bool is_remote(const struct batch_query *q)
{
    const struct collection *c = q->collection;
    bool has_remote = false;
    for (size_t s = 0; s < c->shards_len && !has_remote; s++) {
        has_remote = channel_is_remote(c->shards[s].channel);
    }
    return has_remote && !q->has_sequel && asks_once(c, &q->plan->root, 0);
}

/* Searches that name the same shard keys have a part each. */
static bool have_same_shards(const struct collection *a, const struct collection *b)
{
    bool is_same = a->shards_len == b->shards_len && a->own == b->own;
    for (size_t s = 0; a != b && s < a->shards_len && is_same; s++) {
        is_same = a->shards[s].channel == b->shards[s].channel;
    }
    return is_same;
}

/* Returns how many of the first queries make a round. `share` is a thread's share of the batch. */
static size_t round_len(const struct batch_query *list, size_t len, size_t share)
{
    const struct collection *c = NULL;
    uint64_t bytes = 0;
    size_t most = MIN(len, QUERY_ROUND_MAX);
    for (size_t n = 0; n < most; n++) {
        const struct batch_query *q = &list[n];
        if (q->plan == NULL) {
            continue;
        }
        bytes += expected_bytes(q);
        most = is_remote(q) ? most : MIN(most, share);
        if (c != NULL &&
            (n >= most || bytes > ROUND_BYTES_MAX || !have_same_shards(c, q->collection))) {
            return n;
        }
        c = q->collection;
    }
    return most;
}

size_t query_batch_cut(const struct batch_query *list, size_t len, unsigned threads, size_t *first)
{
    const unsigned idle = channel__idle_cores();
    const size_t ready = MIN(threads, 1 + idle);
    /* Each thread gets the same number of rounds, and these the same length. */
    const size_t turns = howmany(len, ready * QUERY_ROUND_MAX);
    size_t rounds = 0;
    first[0] = 0;
    for (size_t at = 0; at < len; first[++rounds] = at) {
        at += round_len(list + at, len - at, howmany(len, ready * turns));
    }
    return rounds;
}

/* --- shared scans ----------------------------------------------------------------------------- */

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

void query_batch_share(const struct collection *c, struct query_plan *plans, size_t len,
                       struct shared_scan *scan)
{
    SCOPED(arena_release) struct arena arena = arena_make(FILTER_BYTES_MAX);
    struct query_plan *alike[QUERY_ROUND_MAX];
    struct slice filter = { .len = 0 };
    size_t n = 0;
    assert(len <= QUERY_ROUND_MAX);
    for (size_t i = 0; i < len; i++) {
        const struct query_node *root = &plans[i].root;
        alike[n] = &plans[i];
        n += is_scan(c, &plans[i]) &&
             (n == 0 ? filter_print(root->filter, &arena, &filter, NULL) == SHOAL_OK
                     : root->space == alike[0]->root.space && has_filter(root, filter));
    }
    for (size_t i = 0; i < n && n > 1; i++) {
        scan->vectors[scan->len++] = alike[i]->root.inputs[0].vector;
        scan->k = MAX(scan->k, alike[i]->root.limit + alike[i]->offset);
        alike[i]->shared_scan = scan;
    }
}

/* --- answers ---------------------------------------------------------------------------------- */

/* Returns NULL without memory. */
static void *copy_of(struct arena *arena, const void *from, size_t bytes)
{
    void *to = arena_alloc(arena, bytes);
    return to == NULL || bytes == 0 ? to : memcpy(to, from, bytes);
}

enum shoal_err query_batch_keep(const struct collection *c, const struct query_answer *from,
                                struct arena *arena, struct query_answer *to)
{
    const struct query_context ctx = { .arena = arena };
    *to = *from;
    to->hits = copy_of(arena, from->hits, from->len * sizeof(*from->hits));
    to->shards = copy_of(arena, from->shards, from->coverage.asked * sizeof(*from->shards));
    if (to->hits == NULL || to->shards == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct query_hit *h = to->hits; h < to->hits + to->len; h++) {
        const struct shard_record record = { .payload = h->payload, .vectors = h->vectors };
        struct shard_record copy;
        TRY(query__copy_record(&ctx, c, h->shard, &record, &copy));
        h->payload = copy.payload;
        h->vectors = copy.vectors;
        if (h->order != NULL) {
            h->order = copy_of(arena, h->order, sizeof(*h->order));
            TRY_ALLOC(h->order);
        }
    }
    return SHOAL_OK;
}
