#include "index/hnsw/hnsw_seek.h"

#include "base/mem.h"
#include "index/hnsw/walker.h"
#include "index/near_list.h"

#include <assert.h>
#include <string.h>

/* A graph is small up to so many nodes for each that a walk keeps, if their codes fit the cache. */
#define SMALL_NODES_PER_EF 160
#define SMALL_BYTES_MAX (3u << 20)
#define SCAN_ROWS 256

struct hnsw_seeker {
    const struct hnsw_ground *ground;
    struct walker *walker;
    void *code_query; /* prepared for the row aimed at; NULL: by floats */
    struct index_space space;
    struct near *found; /* ef; what is given out */
    void *room;         /* of a shortlist of ef */
};

/* --- what is sought in ------------------------------------------------------------------------ */

static enum shoal_err make_codes(struct hnsw_ground *g, const struct index_config *config,
                                 const float *vectors, size_t rows, const atomic_bool *cancel,
                                 struct errbuf *why)
{
    struct index_config own = *config;
    own.codec = INDEX_CODEC_SQ8;
    size_t len = 0;
    enum shoal_err rc = codes_build(&own, NULL, vectors, rows, NULL, cancel, &g->code_bytes, &len,
                                    why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return codes_open(&g->codes, &own, rows, (struct slice){ g->code_bytes, len }, why);
}

static enum shoal_err begin_nodes(struct hnsw_ground *g, struct errbuf *why)
{
    const size_t by_bytes = SMALL_BYTES_MAX / g->codes.row_len;
    const size_t small = g->ef * SMALL_NODES_PER_EF < by_bytes ? g->ef * SMALL_NODES_PER_EF
                                                               : by_bytes;
    g->nodes_max = small < g->rows.rows ? small : g->rows.rows;
    g->nodes = mem_array(g->nodes_max, sizeof(*g->nodes));
    g->node_codes = mem_calloc(g->nodes_max * g->codes.row_len + CODES_PAD, 1);
    if (g->nodes == NULL || g->node_codes == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a builder");
    }
    hnsw_ground_add(g, g->entry);
    return SHOAL_OK;
}

void hnsw_ground_add(struct hnsw_ground *g, uint32_t row)
{
    const size_t len = g->codes.row_len;
    if (g->nodes_len < g->nodes_max) {
        g->nodes[g->nodes_len] = row;
        memcpy(g->node_codes + g->nodes_len * len, g->codes.rows + row * len, len);
    }
    g->nodes_len++;
}

enum shoal_err hnsw_ground_init(struct hnsw_ground *g, const struct index_config *config,
                                const float *vectors, size_t rows, const struct faiss_graph *graph,
                                uint32_t entry, const atomic_bool *cancel, struct errbuf *why)
{
    assert(2 * config->m <= HNSW_LIST_MAX); /* a walker compares a list at once */
    *g = (struct hnsw_ground){
        .graph = graph,
        .lists = faiss_graph_lists(graph),
        .rows = { .vectors = packed_floats(vectors, config->dim),
                  .rows = rows,
                  .distance = config->distance },
        .kernel = kernel_for(config->distance, ELEMENT_F32),
        .ef = config->ef_construction,
        .entry = entry,
    };
    enum shoal_err rc = walker_pool_new(rows, &g->pool, why);
    if (rc == SHOAL_OK && config->codec != INDEX_CODEC_NONE) {
        rc = make_codes(g, config, vectors, rows, cancel, why);
    }
    if (rc == SHOAL_OK && g->code_bytes != NULL) {
        rc = begin_nodes(g, why);
    }
    if (rc != SHOAL_OK) {
        hnsw_ground_release(g);
    }
    return rc;
}

void hnsw_ground_release(struct hnsw_ground *g)
{
    mem_free(g->code_bytes);
    mem_free(g->nodes);
    mem_free(g->node_codes);
    walker_pool_free(g->pool);
    *g = (struct hnsw_ground){ 0 };
}

/* --- seekers ---------------------------------------------------------------------------------- */

enum shoal_err hnsw_seeker_new(const struct hnsw_ground *ground, struct hnsw_seeker **out,
                               struct errbuf *why)
{
    *out = NULL;
    struct hnsw_seeker *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a builder");
    }
    s->ground = ground;
    s->space = (struct index_space){ .rows = &ground->rows, .kernel = ground->kernel };
    enum shoal_err rc = walker__take(ground->pool, &s->walker, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = near_array__reserve(&s->walker->nearest, ground->ef, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    s->found = mem_array(ground->ef, sizeof(*s->found));
    s->room = mem_aligned(SHORTLIST_BYTES(ground->ef));
    if (ground->code_bytes != NULL) {
        s->code_query = mem_aligned(ground->codes.ops->query_len(ground->codes.dim));
        s->space.codes = &ground->codes;
        s->space.code_query = s->code_query;
    }
    if (s->found == NULL || s->room == NULL ||
        (s->code_query == NULL && ground->code_bytes != NULL)) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory for a builder");
        goto fail;
    }
    *out = s;
    return SHOAL_OK;
fail:
    hnsw_seeker_free(s);
    return rc;
}

void hnsw_seeker_free(struct hnsw_seeker *s)
{
    if (s == NULL) {
        return;
    }
    if (s->walker != NULL) {
        walker__give(s->ground->pool, s->walker);
    }
    mem_free(s->code_query);
    mem_free(s->found);
    mem_free(s->room);
    mem_free(s);
}

static struct hnsw_draft draft_of(const struct hnsw_seeker *s)
{
    return (struct hnsw_draft){ &s->ground->lists, &s->space, s->walker };
}

uint32_t hnsw_seeker_aim(struct hnsw_seeker *s, uint32_t row, unsigned layer)
{
    const struct hnsw_ground *g = s->ground;
    s->space.query = packed_from(g->rows.vectors, row).at;
    if (s->code_query != NULL) {
        g->codes.ops->prepare(&g->codes, s->space.query, s->code_query);
    }
    const struct hnsw_draft draft = draft_of(s);
    return hnsw_descend_draft(&draft, g->entry, faiss_graph_layers(g->graph, g->entry), layer);
}

/* Fills the list with the nearest of all nodes, in any order. */
static void scan(struct hnsw_seeker *s, struct near_list *list)
{
    const struct hnsw_ground *g = s->ground;
    struct shortlist best;
    float keys[SCAN_ROWS];
    shortlist_init(&best, g->ef, s->room);
    for (size_t at = 0; at < g->nodes_len; at += SCAN_ROWS) {
        const size_t n = g->nodes_len - at < SCAN_ROWS ? g->nodes_len - at : SCAN_ROWS;
        g->codes.kernel->span(s->code_query, g->node_codes, g->codes.row_len, g->codes.dim, at, n,
                              keys);
        shortlist_push_listed(&best, g->nodes + at, keys, n);
    }
    shortlist_trim(&best);
    for (; list->len < best.len; list->len++) {
        list->items[list->len].row = best.rows[list->len];
    }
}

/* Sorts what was found by the floats. */
static size_t compare_again(struct hnsw_seeker *s, const struct near_list *list)
{
    const struct hnsw_ground *g = s->ground;
    struct near_list found = { .items = s->found, .max = g->ef };
    struct walker *w = s->walker;
    for (size_t i = 0; i < list->len;) {
        size_t n = 0;
        for (; n < HNSW_LIST_MAX && i < list->len; n++, i++) {
            w->rows[n] = near_row(list->items[i]);
        }
        g->kernel->gather(s->space.query, g->rows.vectors.at, g->rows.vectors.dim, w->rows, n,
                          w->keys);
        for (size_t j = 0; j < n; j++) {
            near_list_insert(&found, kernel_key_sane(w->keys[j]), w->rows[j]);
        }
    }
    return found.len;
}

const struct near *hnsw_seeker_find(struct hnsw_seeker *s, unsigned layer, uint32_t start,
                                    size_t *len_out)
{
    struct walker *w = s->walker;
    assert(s->space.query != NULL && w->touched_len == 0);
    const struct hnsw_ground *g = s->ground;
    struct near_list list = { .items = w->nearest.items, .max = g->ef };
    if (layer == 0 && g->nodes != NULL && g->nodes_len <= g->nodes_max) {
        scan(s, &list);
    } else {
        const struct hnsw_draft draft = draft_of(s);
        hnsw_walk_draft(&draft, layer, start, &list);
    }
    *len_out = compare_again(s, &list);
    return s->found;
}
