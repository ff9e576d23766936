/* The bytes: how many graphs, then for each a record, and behind them what the records name. */
#include "shard/segment/segment_tenants.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/scope.h"
#include "index/plateau.h"
#include "index/scan.h"
#include "index/spill.h"
#include "shard/segment/segment_file.h"

#include <assert.h>
#include <inttypes.h>

#define HEAD_LEN 16u
#define RECORD_LEN 64u
#define ALIGNMENT 16u
/* Rows compared with the vectors at a time. */
#define LISTED_ROWS 64u

enum { VALUE, ORDINALS, GRAPH, CODES, PIECES };

struct tenant_graph {
    struct slice value;
    const uint32_t *ordinals; /* by place in the graph */
    uint32_t rows;
    struct index *index;
};

struct tenant_graphs {
    uint32_t len;
    struct tenant_graph items[];
};

/* --- building --------------------------------------------------------------------------------- */

struct made {
    struct slice value;
    uint32_t *ordinals;
    uint32_t rows;
    struct index_built built;
};

struct tenants_build {
    const struct tenant_graphs_build *b;
    struct made *items;
    uint32_t len;
    size_t bytes; /* that they will take */
};

static size_t aligned(size_t len)
{
    return (len + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

/* Which of the space's rows has this ordinal; false when it has no vector there. */
static bool place_of(const struct tenant_graphs_build *b, uint32_t ordinal, size_t *out)
{
    size_t low = 0;
    size_t high = b->rows;
    *out = ordinal;
    if (b->listed == NULL) {
        return true;
    }
    LOWER_BOUND(low, high, b->listed[low] < ordinal);
    *out = low;
    return low < b->rows && b->listed[low] == ordinal;
}

/* The rows of a tenant that have a vector, with their vectors. */
static enum shoal_err gather(const struct tenant_graphs_build *b, uint32_t tenant, struct made *m,
                             float **vectors, struct errbuf *why)
{
    const uint32_t begin = b->tenants->begins[tenant];
    const uint32_t len = b->tenants->begins[tenant + 1] - begin;
    const size_t dim = b->config->dim;
    size_t size;
    m->value = b->tenants->values[tenant];
    m->ordinals = mem_array(len, sizeof(*m->ordinals));
    *vectors = size_mul(len, dim * sizeof(float), &size) ? mem_aligned(size) : NULL;
    if (m->ordinals == NULL || *vectors == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " rows of a tenant", len);
    }
    for (uint32_t i = 0; i < len; i++) {
        const uint32_t ordinal = b->tenants->rows[begin + i];
        size_t at;
        if (place_of(b, ordinal, &at)) {
            memcpy(*vectors + m->rows * dim, b->vectors + at * dim, dim * sizeof(float));
            m->ordinals[m->rows++] = ordinal;
        }
    }
    return SHOAL_OK;
}

/* The ordinals in the order of the graph, in the place of that order. */
static void put_in_order(struct made *m)
{
    uint32_t *order = m->built.order;
    if (order == NULL) {
        return;
    }
    for (uint32_t i = 0; i < m->rows; i++) {
        order[i] = m->ordinals[order[i]];
    }
    mem_free(m->ordinals);
    m->ordinals = order;
    m->built.order = NULL;
}

static bool is_large(const struct tenant_graphs_build *b, uint32_t rows)
{
    return rows >= b->rows_min && (b->alone || (double)rows <= TENANT_SHARE_MAX * (double)b->rows);
}

/* Builds a tenant's graph, from the one that the prior has. */
static enum shoal_err build_graph(const struct tenant_graphs_build *b, struct made *m,
                                  const float *vectors, struct errbuf *why)
{
    uint32_t i = 0;
    uint32_t tenant = 0;
    if (b->prior == NULL || !segment__find_space(b->prior, b->space, &i) ||
        !segment_find_tenant(b->prior, b->space, b->config->distance, m->value, &tenant)) {
        return index_build(b->config, vectors, m->rows, b->cancel, &m->built, why);
    }
    const struct tenant_graph *old = &b->prior->spaces[i].tenants->items[tenant];
    const size_t old_rows = b->prior->m.rows;
    SCOPED(mem_free) uint32_t *by_ordinal = mem_array(old_rows + old->rows, sizeof(*by_ordinal));
    if (by_ordinal == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %" PRIu32 " rows of a tenant",
                       m->rows);
    }
    uint32_t *row_of = by_ordinal + old_rows;
    memset(by_ordinal, UINT8_MAX, old_rows * sizeof(*by_ordinal)); /* INDEX_ROW_GONE */
    for (uint32_t row = 0, at = 0; row < m->rows; row++) {
        if (segment_find(b->prior, b->segment_rows[m->ordinals[row]].row, &at)) {
            by_ordinal[at] = row;
        }
    }
    for (uint32_t at = 0; at < old->rows; at++) {
        row_of[at] = old->ordinals[at] < old_rows ? by_ordinal[old->ordinals[at]] : INDEX_ROW_GONE;
    }
    struct index_prior prior = { .index = old->index, .row_of = row_of };
    return index_build_from(b->config, &prior, NULL, vectors, m->rows, b->cancel, &m->built, why);
}

static enum shoal_err make_graph(struct tenants_build *k, uint32_t tenant, struct errbuf *why)
{
    struct made *m = &k->items[k->len++];
    float *vectors = NULL;
    enum shoal_err rc = gather(k->b, tenant, m, &vectors, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (!is_large(k->b, m->rows)) {
        mem_free(m->ordinals);
        *m = (struct made){ .rows = 0 };
        k->len--;
        goto done;
    }
    rc = build_graph(k->b, m, vectors, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    put_in_order(m);
    k->bytes += RECORD_LEN + aligned(m->value.len) + aligned(m->rows * sizeof(uint32_t)) +
                aligned(m->built.bytes_len) + aligned(m->built.codes_len);
done:
    mem_free(vectors);
    return rc;
}

static void lay_out(const struct tenants_build *k, char *out)
{
    size_t at = HEAD_LEN + (size_t)k->len * RECORD_LEN;
    bytes_put_le32(out, k->len);
    bytes_put_le32(out + 4, (uint32_t)k->b->config->codec);
    for (uint32_t i = 0; i < k->len; i++) {
        const struct made *m = &k->items[i];
        char *record = out + HEAD_LEN + (size_t)i * RECORD_LEN;
        const struct slice pieces[PIECES] = {
            [VALUE] = m->value,
            [ORDINALS] = slice_make(m->ordinals, m->rows * sizeof(uint32_t)),
            [GRAPH] = slice_make(m->built.bytes, m->built.bytes_len),
            [CODES] = slice_make(m->built.codes, m->built.codes_len),
        };
        for (int p = 0; p < PIECES; p++) {
            bytes_put_le64(record + (size_t)p * 16, at);
            bytes_put_le64(record + (size_t)p * 16 + 8, pieces[p].len);
            memcpy(out + at, pieces[p].data, pieces[p].len);
            at += aligned(pieces[p].len);
        }
    }
    assert(at == k->bytes);
}

enum shoal_err tenant_graphs_build(const struct tenant_graphs_build *b, char **out, size_t *len_out,
                                   struct errbuf *why)
{
    const struct tenants *t = b->tenants;
    struct tenants_build k = { .b = b, .bytes = HEAD_LEN };
    *out = NULL;
    *len_out = 0;
    uint32_t large = 0;
    for (uint32_t i = 0; i < t->len; i++) {
        large += t->begins[i + 1] - t->begins[i] >= b->rows_min;
    }
    if (large == 0) {
        return SHOAL_OK;
    }
    k.items = mem_calloc(large, sizeof(*k.items));
    if (k.items == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for tenants");
    }
    enum shoal_err rc = SHOAL_OK;
    /* What does not fit one part any more does without. */
    for (uint32_t i = 0; i < t->len && k.bytes < SEGMENT_PART_BYTES_MAX; i++) {
        if (t->begins[i + 1] - t->begins[i] < b->rows_min) {
            continue;
        }
        rc = make_graph(&k, i, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    if (k.bytes > SEGMENT_PART_BYTES_MAX) {
        rc = err_set(why, SHOAL_ETOOBIG, "the graphs of tenants take %zu bytes", k.bytes);
    }
    if (rc != SHOAL_OK || k.len == 0) {
        goto done;
    }
    *out = mem_calloc(k.bytes, 1);
    if (*out == NULL) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory for %zu bytes", k.bytes);
        goto done;
    }
    lay_out(&k, *out);
    *len_out = k.bytes;
done:
    for (uint32_t i = 0; i < k.len; i++) {
        mem_free(k.items[i].ordinals);
        index_built_release(&k.items[i].built);
    }
    mem_free(k.items);
    return rc;
}

/* --- opening ---------------------------------------------------------------------------------- */

static bool piece_of(struct slice bytes, const char *record, int piece, struct slice *out)
{
    const uint64_t at = bytes_get_le64(record + (size_t)piece * 16);
    const uint64_t len = bytes_get_le64(record + (size_t)piece * 16 + 8);
    if (at % ALIGNMENT != 0 || at > bytes.len || len > bytes.len - at) {
        return false;
    }
    *out = slice_make(bytes.data + at, (size_t)len);
    return true;
}

static enum shoal_err open_graph(const struct index_config *config, struct slice bytes,
                                 uint32_t number, struct tenant_graph *g, struct errbuf *why)
{
    struct slice pieces[PIECES];
    for (int p = 0; p < PIECES; p++) {
        if (!piece_of(bytes, bytes.data + HEAD_LEN + (size_t)number * RECORD_LEN, p, &pieces[p])) {
            return err_set(why, SHOAL_ECORRUPT, "a tenant's graph lies outside");
        }
    }
    const size_t rows = pieces[ORDINALS].len / sizeof(uint32_t);
    if (rows == 0 || rows > INDEX_ROWS_MAX || pieces[ORDINALS].len % sizeof(uint32_t) != 0) {
        return err_set(why, SHOAL_ECORRUPT, "a tenant has %zu rows", rows);
    }
    g->value = pieces[VALUE];
    g->ordinals = (const uint32_t *)(const void *)pieces[ORDINALS].data;
    g->rows = (uint32_t)rows;
    enum shoal_err rc = index_open(config, NULL, rows, pieces[GRAPH], &g->index, why);
    return rc == SHOAL_OK ? index_add_codes(g->index, config, pieces[CODES], why) : rc;
}

enum shoal_err tenant_graphs_open(const struct index_config *space, struct slice bytes,
                                  struct tenant_graphs **out, struct errbuf *why)
{
    *out = NULL;
    const uint32_t len = bytes.len < HEAD_LEN ? 0 : bytes_get_le32(bytes.data);
    if (len == 0 || len > (bytes.len - HEAD_LEN) / RECORD_LEN) {
        return err_set(why, SHOAL_ECORRUPT, "the graphs of tenants are none");
    }
    struct tenant_graphs *g = mem_calloc(1, sizeof(*g) + len * sizeof(g->items[0]));
    if (g == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the graphs of tenants");
    }
    const struct index_config config = { .kind = INDEX_HNSW,
                                         .distance = space->distance,
                                         .dim = space->dim,
                                         .codec = (enum index_codec)bytes_get_le32(bytes.data +
                                                                                   4) };
    g->len = len;
    for (uint32_t i = 0; i < len; i++) {
        enum shoal_err rc = open_graph(&config, bytes, i, &g->items[i], why);
        if (rc != SHOAL_OK) {
            tenant_graphs_close(g);
            return rc == SHOAL_EINVAL ? SHOAL_ECORRUPT : rc;
        }
    }
    *out = g;
    return SHOAL_OK;
}

void tenant_graphs_close(struct tenant_graphs *g)
{
    for (uint32_t i = 0; g != NULL && i < g->len; i++) {
        index_close(g->items[i].index);
    }
    mem_free(g);
}

enum shoal_err tenant_graphs_validate(const struct tenant_graphs *g, uint32_t rows,
                                      struct errbuf *why)
{
    for (uint32_t i = 0; i < g->len; i++) {
        const struct tenant_graph *t = &g->items[i];
        for (uint32_t at = 0; at < t->rows; at++) {
            if (t->ordinals[at] >= rows) {
                return err_set(why, SHOAL_ECORRUPT, "a tenant has a row that is none");
            }
        }
        enum shoal_err rc = index_validate(t->index, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* --- searching -------------------------------------------------------------------------------- */

bool segment_find_tenant(const struct segment *s, uint32_t space, enum distance distance,
                         struct slice value, uint32_t *out)
{
    uint32_t i;
    *out = 0;
    const bool fits = segment_is_of(s, space, distance) && !segment_is_spoilt(s);
    const struct tenant_graphs *g = segment__find_space(s, space, &i) && fits ? s->spaces[i].tenants
                                                                              : NULL;
    for (uint32_t t = 0; g != NULL && t < g->len; t++) {
        if (slice_equal(g->items[t].value, value)) {
            *out = t;
            return true;
        }
    }
    return false;
}

/* The filter in the terms of the graph. Rows without a vector in the space may have been counted:
 * then there is one at least that is not allowed. */
static struct index_filter filter_in(const struct segment *s, uint32_t i,
                                     const struct tenant_graph *g, const struct index_filter *from)
{
    struct index_filter f = *from;
    const size_t most = s->m.spaces[i].rows == s->m.rows ? g->rows : g->rows - 1u;
    f.bit_of = g->ordinals;
    f.row_of = NULL;
    f.bits_len = s->m.rows;
    f.allowed_len = f.allowed_len < most ? f.allowed_len : most;
    return f;
}

/* One search in the graph of a tenant. Its hits are positions. */
struct tenant_search {
    const struct segment *segment;
    uint32_t space; /* its place in the manifest */
    const struct tenant_graph *graph;
};

/* Compares the allowed ones of `len` rows of the graph by their vectors: those that its codes have
 * found, or the first ones if `found` is NULL. */
static enum shoal_err compare_vectors(const struct tenant_search *t, const struct index_query *q,
                                      const struct index_hit *found, size_t len, struct topk *top,
                                      struct errbuf *why)
{
    const struct segment *s = t->segment;
    uint32_t positions[LISTED_ROWS];
    size_t n = 0;
    for (size_t j = 0; j < len; j++) {
        const uint32_t ordinal = t->graph->ordinals[found != NULL ? found[j].row : j];
        if (ordinal >= s->m.rows || !segment__position_of(s, t->space, ordinal, &positions[n])) {
            return segment__unfit_space(s, why, t->space, SPACE_TENANTS, "a row is out of range");
        }
        n += q->filter == NULL || (q->filter->allowed[ordinal / 8] >> (ordinal % 8) & 1) != 0;
        if (n == LISTED_ROWS || j + 1 == len) {
            scan_listed(top, q->vector, segment__vectors(s, t->space), positions, n, 0);
            n = 0;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err search_graph(const void *search, const struct index_query *q,
                                   struct topk *top, struct errbuf *why)
{
    const struct tenant_search *t = search;
    const struct tenant_graph *g = t->graph;
    if (q->exact) {
        return compare_vectors(t, q, NULL, g->rows, top, why);
    }
    const struct segment_ties ties = { t->segment, g->ordinals };
    struct index_filter filter;
    struct index_query inner = *q;
    inner.ties = segment__tie_order(&ties);
    inner.k = index_pool_len(g->index, q);
    inner.k = inner.k < SEARCH_K_MAX ? inner.k : SEARCH_K_MAX;
    inner.no_rescore = true;
    inner.ignore_codes = false;
    if (q->filter != NULL) {
        filter = filter_in(t->segment, t->space, g, q->filter);
        inner.filter = &filter;
    }
    SCOPED(mem_free) struct index_hit *pool = mem_array(inner.k, sizeof(*pool));
    if (pool == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu hits", inner.k);
    }
    size_t n = 0;
    TRY(index_search(g->index, &inner, pool, &n, why));
    return compare_vectors(t, q, pool, n, top, why);
}

static enum shoal_err search_tenant(const struct tenant_search *t, const struct index_query *q,
                                    struct index_hit *hits, size_t *n_out, struct errbuf *why)
{
    const struct segment *s = t->segment;
    SCOPED(mem_free) struct scan_hit *room = mem_array(q->k, sizeof(*room));
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu hits", q->k);
    }
    const struct segment_ties ties = { s, segment__places(s, t->space, SPACE_ORDINALS) };
    const struct plateau_search search = { .run = search_graph,
                                           .arg = t,
                                           .vectors = segment__vectors(s, t->space),
                                           .rows = t->graph->rows,
                                           .pool = index_pool_len(t->graph->index, q) };
    struct topk top;
    topk_init(&top, s->m.spaces[t->space].index.distance, room, q->k);
    top.ties = segment__tie_order(&ties);
    TRY(search_graph(t, q, &top, why));
    TRY(plateau_complete(&search, q, &top, why));
    topk_finish(&top);
    for (size_t j = 0; j < top.len; j++) {
        hits[j] = (struct index_hit){ .row = (uint32_t)top.hits[j].row,
                                      .score = top.hits[j].score };
    }
    TRY(segment__name_hits(s, t->space, hits, top.len, why));
    *n_out = top.len;
    return SHOAL_OK;
}

enum shoal_err segment_search_tenant(const struct segment *s, uint32_t space, uint32_t tenant,
                                     const struct index_query *q, struct index_hit *hits,
                                     size_t *n_out, struct errbuf *why)
{
    uint32_t i = 0;
    *n_out = 0;
    const bool found = segment__find_space(s, space, &i);
    assert(found && tenant < s->spaces[i].tenants->len);
    (void)found;
    const struct tenant_search t = { s, i, &s->spaces[i].tenants->items[tenant] };
    const enum shoal_err rc = search_tenant(&t, q, hits, n_out, why);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "segment %" PRIu64, s->m.id);
}
