/* The tiles of a batch are divided into groups, and a thread takes a group through half a layer:
 * either the projections to queries, keys and values, or all that follows them. Only attention
 * reads the tiles of other groups, so threads meet twice in a layer. */
#include "slm/encoder/bert_pass.h"

#include "base/mem.h"
#include "base/order.h"
#include "base/pool_each.h"
#include "slm/encoder/relative.h"

#include <assert.h>
#include <math.h>
#include <string.h>

/* A group's activations fit the second-level cache, and it pays for reading the weights. */
#define GROUP_TOKENS_MAX 256
/* The feed-forward part is computed in strips of so many features, and kept only as codes. */
#define STRIP_FEATURES 128

/* What one thread computes in. */
struct bert_scratch {
    float *tiles;      /* a group's, of dim features */
    float *strip;      /* and behind it, that of the gate */
    char *codes;       /* of `tiles` */
    char *inner_codes; /* of the feed-forward part */
    float *scores;
    float *bias; /* of the scores, for relative attention */
    void *panel;
};

struct bert_pass {
    const struct bert *bert;
    size_t tokens_max;
    unsigned threads;
    struct pool *helpers; /* NULL: there is one thread */
    struct bert_scratch *scratch;
    /* These four hold the tiles of the whole batch. */
    float *states;
    float *queries;
    float *keys;
    float *values;
    float *products; /* of queries and keys with distances, for relative attention */
    float *angles;   /* for rotary positions: each tile has those of global and of local layers */
    /* The features from one tile of keys or values to the next. One head more than dim keeps a
     * head's tiles out of the same sets of the cache. */
    size_t stride;

    /* The step that is being computed. */
    const struct model_batch *batch;
    size_t second_type_from;
    const struct bert_layer *layer;
    size_t tiles_len;
    size_t groups_len;
};

struct tile_range {
    size_t first;
    size_t len;
    size_t offset; /* of the first tile, in floats */
};

static size_t divide_up(size_t a, size_t b)
{
    return (a + b - 1) / b;
}

/* --- new and free ----------------------------------------------------------------------------- */

static bool scratch_init(struct bert_scratch *s, const struct bert *b, size_t tokens)
{
    const size_t tiles = GROUP_TOKENS_MAX / b->kernels->lanes;
    const size_t scores_bytes = TILE_QUERIES_MAX * tokens * b->kernels->lanes * sizeof(float);
    s->tiles = mem_aligned(GROUP_TOKENS_MAX * b->dim * sizeof(float));
    s->strip = mem_aligned(2 * sizeof(float) * GROUP_TOKENS_MAX * STRIP_FEATURES);
    s->codes = mem_aligned(tiles * tile_codes_bytes(b->kernels, b->dim));
    s->inner_codes = mem_aligned(tiles * tile_codes_bytes(b->kernels, b->inner));
    s->scores = mem_aligned(scores_bytes);
    s->panel = mem_aligned(tile_scratch_bytes(b->dim + b->inner));
    if (b->relative != NULL) {
        s->bias = mem_aligned(scores_bytes);
    }
    return (b->relative == NULL || s->bias != NULL) && s->tiles != NULL && s->strip != NULL &&
           s->codes != NULL && s->inner_codes != NULL && s->scores != NULL && s->panel != NULL;
}

static enum shoal_err pass_init(struct bert_pass *p, struct errbuf *why)
{
    const size_t bytes = p->tokens_max * p->bert->dim * sizeof(float);
    p->states = mem_aligned(bytes);
    p->queries = mem_aligned(bytes);
    p->keys = mem_aligned(p->tokens_max * p->stride * sizeof(float));
    p->values = mem_aligned(p->tokens_max * p->stride * sizeof(float));
    p->angles = mem_aligned(2 * bytes / p->bert->heads);
    p->scratch = mem_calloc(p->threads, sizeof(*p->scratch));
    if (p->states == NULL || p->queries == NULL || p->keys == NULL || p->values == NULL ||
        p->angles == NULL || p->scratch == NULL) {
        return SHOAL_ENOMEM;
    }
    if (p->bert->relative != NULL) {
        p->products = mem_aligned(relative__products_len(p->bert, p->tokens_max) * sizeof(float));
        if (p->products == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    for (unsigned i = 0; i < p->threads; i++) {
        if (!scratch_init(&p->scratch[i], p->bert, p->tokens_max)) {
            return SHOAL_ENOMEM;
        }
    }
    const struct pool_config pool = { .name = "encoder",
                                      .threads_len = p->threads - 1,
                                      .queue_len_max = 2 * (size_t)p->threads };
    return p->threads == 1 ? SHOAL_OK : pool_new(&pool, &p->helpers, why);
}

enum shoal_err bert_pass__new(const struct bert *bert, size_t tokens_max, unsigned threads,
                              struct bert_pass **out, struct errbuf *why)
{
    assert(tokens_max > 0 && threads > 0);
    *out = NULL;
    struct bert_pass *p = mem_calloc(1, sizeof(*p));
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    const size_t tiles = divide_up(tokens_max, bert->kernels->lanes);
    p->bert = bert;
    p->stride = bert->dim + bert->dim / bert->heads;
    p->tokens_max = tiles * bert->kernels->lanes;
    p->threads = (unsigned)min_u64(threads, tiles);
    const enum shoal_err rc = pass_init(p, why);
    if (rc != SHOAL_OK) {
        bert_pass__free(p);
        return rc;
    }
    *out = p;
    return SHOAL_OK;
}

void bert_pass__free(struct bert_pass *p)
{
    if (p == NULL) {
        return;
    }
    pool_free(p->helpers);
    for (unsigned i = 0; p->scratch != NULL && i < p->threads; i++) {
        const struct bert_scratch *s = &p->scratch[i];
        mem_free(s->tiles);
        mem_free(s->strip);
        mem_free(s->codes);
        mem_free(s->inner_codes);
        mem_free(s->scores);
        mem_free(s->bias);
        mem_free(s->panel);
    }
    mem_free(p->scratch);
    mem_free(p->states);
    mem_free(p->queries);
    mem_free(p->keys);
    mem_free(p->values);
    mem_free(p->products);
    mem_free(p->angles);
    mem_free(p);
}

/* --- the steps -------------------------------------------------------------------------------- */

static struct tile_range group_at(const struct bert_pass *p, size_t group)
{
    const size_t first = group * p->tiles_len / p->groups_len;
    return (struct tile_range){ .first = first,
                                .len = (group + 1) * p->tiles_len / p->groups_len - first,
                                .offset = first * p->bert->dim * p->bert->kernels->lanes };
}

/* Adds row i of the table to `sum`. */
static void add_row(const struct bert_table *table, size_t i, float *sum, float *scratch)
{
    bert__table_row(table, i, scratch);
    for (size_t f = 0; f < table->cols; f++) {
        sum[f] += scratch[f];
    }
}

/* Writes the angles of the `len` tokens from `first` on, which begin a tile. `rows` is scratch. */
static void put_angles(const struct bert_pass *p, size_t first, size_t len, float *rows)
{
    const size_t half = p->bert->dim / p->bert->heads / 2;
    const size_t width = 4 * half;
    for (size_t base = 0; base < 2; base++) {
        for (size_t f = 0; f < half; f++) {
            const float step = powf(p->bert->rope_bases[base], -(float)f / (float)half);
            float *cosine = rows + base * 2 * half + f;
            for (size_t t = 0; t < len; t++, cosine += width) {
                sincosf((float)p->batch->tokens[first + t].pos * step, cosine + half, cosine);
            }
        }
    }
    p->bert->kernels->from_rows(rows, width, len, width, p->angles + first * width);
}

static bool embed(void *arg, size_t group, unsigned worker)
{
    const struct bert_pass *p = arg;
    const struct bert *b = p->bert;
    const struct tile_range g = group_at(p, group);
    const size_t lanes = b->kernels->lanes;
    float *rows = p->scratch[worker].tiles;
    float *spare = rows + lanes * b->dim;
    for (size_t first = g.first * lanes; first < (g.first + g.len) * lanes; first += lanes) {
        const size_t len = min_u64(lanes, (size_t)p->batch->n_tokens - first);
        for (size_t t = 0; t < len; t++) {
            float *row = rows + t * b->dim;
            bert__table_row(&b->words, (size_t)p->batch->tokens[first + t].id, row);
            if (b->positions.rows != NULL) {
                add_row(&b->positions, (size_t)p->batch->tokens[first + t].pos, row, spare);
            }
            if (b->types.rows != NULL) {
                const bool is_second = p->second_type_from > 0 && first + t >= p->second_type_from;
                add_row(&b->types, is_second ? 1 : 0, row, spare);
            }
        }
        float *tile = p->states + first * b->dim;
        b->kernels->from_rows(rows, b->dim, len, b->dim, tile);
        b->kernels->add_norm(tile, NULL, &b->embedding_norm);
        if (b->is_modern) {
            put_angles(p, first, len, rows);
        }
    }
    return true;
}

/* Leaves the codes of the group's states in s->codes. The norm applies to the codes alone. */
static void quantize_states(const struct bert_pass *p, const struct bert_scratch *s,
                            struct tile_range g, const struct tile_norm *norm)
{
    const struct tile_kernels *k = p->bert->kernels;
    const size_t dim = p->bert->dim;
    for (size_t t = 0; t < g.len; t++) {
        float *tile = p->states + g.offset + t * dim * k->lanes;
        if (norm->weight != NULL) {
            tile = memcpy(s->tiles, tile, dim * k->lanes * sizeof(*tile));
            k->add_norm(tile, NULL, norm);
        }
        k->quantize(tile, dim, s->codes + tile_codes_bytes(k, t * dim));
    }
}

static bool project(void *arg, size_t group, unsigned worker)
{
    const struct bert_pass *p = arg;
    const struct tile_kernels *k = p->bert->kernels;
    const struct bert_scratch *s = &p->scratch[worker];
    const struct tile_range g = group_at(p, group);
    const size_t at = g.first * p->stride * k->lanes;
    quantize_states(p, s, g, &p->layer->attention_input_norm);
    k->multiply(&p->layer->query, s->codes, g.len, p->queries + g.offset, p->bert->dim, s->panel);
    k->multiply(&p->layer->key, s->codes, g.len, p->keys + at, p->stride, s->panel);
    k->multiply(&p->layer->value, s->codes, g.len, p->values + at, p->stride, s->panel);
    for (size_t t = g.first; p->bert->is_modern && t < g.first + g.len; t++) {
        const size_t dim = p->bert->dim;
        const size_t head_dim = dim / p->bert->heads;
        const float *angles = p->angles + (2 * t + p->layer->is_local) * head_dim * k->lanes;
        k->rotate(p->queries + t * dim * k->lanes, dim, angles, head_dim);
        k->rotate(p->keys + t * p->stride * k->lanes, dim, angles, head_dim);
    }
    if (p->products != NULL) {
        const struct relative_tiles tiles = { .layer = (size_t)(p->layer - p->bert->layers),
                                              .tokens = (size_t)p->batch->n_tokens,
                                              .first = g.first,
                                              .len = g.len,
                                              .queries = p->queries,
                                              .keys = p->keys,
                                              .keys_stride = p->stride,
                                              .codes = s->codes,
                                              .panel = s->panel };
        relative__multiply(p->bert, &tiles, p->products);
    }
    return true;
}

/* Computes one head for the tokens that the text from `begin` to `end` has in the group. */
static void attend_head(const struct bert_pass *p, const struct bert_scratch *s,
                        struct tile_range g, size_t head, size_t begin, size_t end)
{
    const struct bert *b = p->bert;
    const size_t lanes = b->kernels->lanes;
    const size_t head_dim = b->dim / b->heads;
    const size_t at = head * head_dim * lanes;
    const size_t terms = p->products != NULL ? RELATIVE_TERMS : 1;
    struct tile_attention a = { .queries_stride = b->dim,
                                .keys = p->keys + at,
                                .values = p->values + at,
                                .stride = p->stride,
                                .head_dim = head_dim,
                                .begin = begin,
                                .end = end,
                                .reach = p->layer->is_local ? b->reach : 0,
                                .scale = 1 / sqrtf((float)(terms * head_dim)),
                                .bias = s->bias,
                                .scores = s->scores };
    const size_t first = begin / lanes > g.first ? begin / lanes : g.first;
    const size_t last = min_u64(divide_up(end, lanes), g.first + g.len);
    for (size_t tile = first; tile < last; tile += a.tiles) {
        /* The shares are equal, since a tile alone is slow: four tiles become two and two. */
        a.tiles = divide_up(last - tile, divide_up(last - tile, TILE_QUERIES_MAX));
        a.first = tile * lanes;
        a.queries = p->queries + a.first * b->dim + at;
        a.out = s->tiles + a.first * b->dim - g.offset + at;
        if (a.reach > 0) { /* The kernel gets only the part of the text that these tiles reach. */
            a.begin = a.first > begin + a.reach ? a.first - a.reach : begin;
            a.end = min_u64(end, a.first + a.tiles * lanes + a.reach);
        }
        if (p->products != NULL) {
            relative__bias(b, p->products, head, &a, s->bias);
        }
        b->kernels->attend(&a);
    }
}

/* Leaves the group's attention in s->tiles. Lanes without a token become zero. */
static void attend(const struct bert_pass *p, const struct bert_scratch *s, struct tile_range g)
{
    const size_t lanes = p->bert->kernels->lanes;
    const size_t tokens = (size_t)p->batch->n_tokens;
    const size_t tile_floats = p->bert->dim * lanes;
    memset(s->tiles + (g.len - 1) * tile_floats, 0, tile_floats * sizeof(float));
    size_t begin = g.first * lanes - (size_t)p->batch->tokens[g.first * lanes].pos;
    while (begin < min_u64(tokens, (g.first + g.len) * lanes)) {
        size_t end = begin + 1;
        while (end < tokens && p->batch->tokens[end].pos != 0) {
            end++;
        }
        for (size_t head = 0; head < p->bert->heads; head++) {
            attend_head(p, s, g, head, begin, end);
        }
        begin = end;
    }
}

/* Applies the layer to the codes, adds the result to the group's states and normalizes them. */
static void add_output(const struct bert_pass *p, const struct bert_scratch *s, struct tile_range g,
                       const void *codes, const struct tile_matrix *m, const struct tile_norm *norm)
{
    const struct tile_kernels *k = p->bert->kernels;
    k->multiply(m, codes, g.len, s->tiles, m->rows, s->panel);
    for (size_t t = 0; t < g.len; t++) {
        const size_t at = t * m->rows * k->lanes;
        k->add_norm(p->states + g.offset + at, s->tiles + at, norm);
    }
}

/* Leaves the codes of the feed-forward part's inner features in s->inner_codes. */
static void widen(const struct bert_pass *p, const struct bert_scratch *s, struct tile_range g)
{
    const struct tile_kernels *k = p->bert->kernels;
    const struct tile_matrix *up = &p->layer->up;
    quantize_states(p, s, g, &p->layer->up_input_norm);
    for (size_t row = 0; row < up->rows; row += STRIP_FEATURES) {
        const struct tile_matrix strip = tile_matrix_rows(up, row,
                                                          min_u64(STRIP_FEATURES, up->rows - row));
        k->multiply(&strip, s->codes, g.len, s->strip, strip.rows, s->panel);
        const size_t gate_at = g.len * strip.rows * k->lanes;
        if (p->bert->is_modern) {
            const struct tile_matrix gate = tile_matrix_rows(&p->layer->gate, row, strip.rows);
            k->multiply(&gate, s->codes, g.len, s->strip + gate_at, strip.rows, s->panel);
        }
        for (size_t t = 0; t < g.len; t++) {
            float *tile = s->strip + t * strip.rows * k->lanes;
            (p->bert->has_silu ? k->silu : k->gelu)(tile, strip.rows);
            if (p->bert->is_modern) {
                k->gate(tile, tile + gate_at, strip.rows);
            }
            k->quantize(tile, strip.rows, s->inner_codes + tile_codes_bytes(k, t * up->rows + row));
        }
    }
}

static bool transform(void *arg, size_t group, unsigned worker)
{
    const struct bert_pass *p = arg;
    const struct bert_layer *layer = p->layer;
    const struct bert_scratch *s = &p->scratch[worker];
    const struct tile_range g = group_at(p, group);
    attend(p, s, g);
    p->bert->kernels->quantize(s->tiles, g.len * p->bert->dim, s->codes);
    add_output(p, s, g, s->codes, &layer->attention_output, &layer->attention_norm);
    widen(p, s, g);
    add_output(p, s, g, s->inner_codes, &layer->down, &layer->output_norm);
    return true;
}

/* Runs a step over the tiles of the first `tokens` tokens. */
static void run_step(struct bert_pass *p, pool_part_fn *step, size_t tokens)
{
    const size_t groups = divide_up(divide_up(tokens, GROUP_TOKENS_MAX), p->threads) * p->threads;
    p->tiles_len = divide_up(tokens, p->bert->kernels->lanes);
    p->groups_len = min_u64(groups, p->tiles_len);
    pool_each(p->helpers, p->threads - 1, p->groups_len, step, p);
}

const float *bert_pass__run(struct bert_pass *p, const struct model_batch *batch, size_t wanted,
                            size_t second_type_from)
{
    const struct bert *b = p->bert;
    const size_t tokens = (size_t)batch->n_tokens;
    assert(wanted > 0 && wanted <= tokens && tokens <= p->tokens_max && batch->tokens[0].pos == 0);
    p->batch = batch;
    p->second_type_from = second_type_from;
    run_step(p, embed, tokens);
    for (size_t i = 0; i < b->layers_len; i++) {
        p->layer = &b->layers[i];
        run_step(p, project, tokens);
        run_step(p, transform, i + 1 == b->layers_len ? wanted : tokens);
    }
    float *rows = p->queries;
    for (size_t t = 0; t < wanted; t += b->kernels->lanes) {
        b->kernels->to_rows(p->states + t * b->dim, b->dim, rows + t * b->dim, b->dim,
                            min_u64(b->kernels->lanes, wanted - t));
    }
    return rows;
}
