/* The products of a batch are tiles with a feature for each head, side and bucket, in this order.
 */
#include "slm/encoder/relative.h"

#include "base/mem.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* A token's query meets the keys of distances, and its key meets their queries. */
enum relative_side { SIDE_QUERY, SIDE_KEY, SIDES };

struct relative {
    size_t buckets;
    size_t reach;                /* the largest distance in the context */
    uint32_t *bucket_of;         /* by distance + reach */
    struct tile_weights *blocks; /* by layer, head, side, bucket and feature */
};

static struct tile_weights *blocks_of(const struct bert *b, const struct relative *r, size_t layer,
                                      size_t head, size_t side)
{
    const size_t matrix = (layer * b->heads + head) * SIDES + side;
    return r->blocks + matrix * r->buckets * (b->dim / b->heads / TILE_BLOCK);
}

static size_t features_of(const struct bert *b)
{
    return b->heads * SIDES * b->relative->buckets;
}

/* --- opening ---------------------------------------------------------------------------------- */

/* The publisher computes this in floats, and a double would round some distances otherwise. */
static uint32_t find_bucket(long distance, long buckets, size_t distance_max)
{
    const long exact = buckets / 4;
    long steps = labs(distance);
    if (steps > exact) {
        const float share = logf((float)steps / (float)exact) /
                            logf((float)(distance_max - 1) / (float)exact);
        steps = exact + lroundf(ceilf(share * (float)(exact - 1)));
    }
    const long bucket = buckets / 2 + (distance < 0 ? -steps : steps);
    return (uint32_t)(bucket < 0 ? 0 : bucket < buckets ? bucket : buckets - 1);
}

struct relative_scratch {
    float *rows; /* of one tile */
    float *tile;
    char *codes;
    void *panel;
};

/* Projects the distances of one tile, from bucket `first` on, by every layer. */
static void project_tile(const struct bert *b, const struct relative_config *config, size_t first,
                         const struct relative_scratch *s, struct relative *r)
{
    const struct tile_kernels *k = b->kernels;
    const size_t head_dim = b->dim / b->heads;
    for (size_t t = 0; t < k->lanes; t++) {
        bert__table_row(&config->distances, first + t, s->rows + t * b->dim);
    }
    k->from_rows(s->rows, b->dim, k->lanes, b->dim, s->tile);
    k->add_norm(s->tile, NULL, &config->norm);
    k->quantize(s->tile, b->dim, s->codes);
    for (size_t i = 0; i < b->layers_len * SIDES; i++) {
        const struct bert_layer *layer = &b->layers[i / SIDES];
        k->multiply(i % SIDES == SIDE_QUERY ? &layer->key : &layer->query, s->codes, 1, s->tile,
                    b->dim, s->panel);
        for (size_t head = 0; head < b->heads; head++) {
            struct tile_weights *to = blocks_of(b, r, i / SIDES, head, i % SIDES);
            k->to_rows(s->tile + head * head_dim * k->lanes, head_dim, s->rows, head_dim, k->lanes);
            (void)ggml_quantize_chunk(GGML_TYPE_Q8_0, s->rows, to + first * head_dim / TILE_BLOCK,
                                      0, (int64_t)k->lanes, (int64_t)head_dim, NULL);
        }
    }
}

static enum shoal_err project(const struct bert *b, const struct relative_config *config,
                              struct relative *r)
{
    const size_t bytes = b->kernels->lanes * b->dim * sizeof(float);
    const struct relative_scratch s = { .rows = mem_aligned(bytes),
                                        .tile = mem_aligned(bytes),
                                        .codes = mem_aligned(tile_codes_bytes(b->kernels, b->dim)),
                                        .panel = mem_aligned(tile_scratch_bytes(b->dim)) };
    const bool has_room = s.rows != NULL && s.tile != NULL && s.codes != NULL && s.panel != NULL;
    for (size_t first = 0; has_room && first < r->buckets; first += b->kernels->lanes) {
        project_tile(b, config, first, &s, r);
    }
    mem_free(s.rows);
    mem_free(s.tile);
    mem_free(s.codes);
    mem_free(s.panel);
    return has_room ? SHOAL_OK : SHOAL_ENOMEM;
}

enum shoal_err relative__new(const struct bert *b, const struct relative_config *config,
                             struct relative **out)
{
    *out = NULL;
    struct relative *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    r->buckets = config->distances.len;
    r->reach = b->context - 1;
    r->bucket_of = mem_array(2 * r->reach + 1, sizeof(*r->bucket_of));
    r->blocks = mem_array(b->layers_len * SIDES * r->buckets,
                          b->dim / TILE_BLOCK * sizeof(*r->blocks));
    if (r->bucket_of == NULL || r->blocks == NULL || project(b, config, r) != SHOAL_OK) {
        relative__free(r);
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i <= 2 * r->reach; i++) {
        r->bucket_of[i] = find_bucket((long)i - (long)r->reach, (long)r->buckets,
                                      config->distance_max);
    }
    *out = r;
    return SHOAL_OK;
}

void relative__free(struct relative *r)
{
    if (r != NULL) {
        mem_free(r->bucket_of);
        mem_free(r->blocks);
        mem_free(r);
    }
}

/* --- a pass ----------------------------------------------------------------------------------- */

size_t relative__products_len(const struct bert *b, size_t tokens)
{
    return tokens * features_of(b);
}

/* Returns the bucket of query minus key. */
static size_t bucket_between(const struct relative *r, size_t query, size_t key)
{
    const size_t at = query + r->reach < key ? 0 : query + r->reach - key;
    return r->bucket_of[at < 2 * r->reach ? at : 2 * r->reach];
}

/* Returns whether a token of the tile has a distance in the TILE_BLOCK buckets from `bucket` on to
 * any token of the batch. */
static bool reaches(const struct bert *b, size_t side, size_t tile, size_t tokens, size_t bucket)
{
    const struct relative *r = b->relative;
    const size_t first = tile * b->kernels->lanes;
    const size_t last = first + b->kernels->lanes - 1;
    const size_t low = side == SIDE_QUERY ? bucket_between(r, first, tokens - 1)
                                          : bucket_between(r, 0, last);
    const size_t high = side == SIDE_QUERY ? bucket_between(r, last, 0)
                                           : bucket_between(r, tokens - 1, first);
    return low < bucket + TILE_BLOCK && high >= bucket;
}

/* Multiplies one head and side, whose codes are there. The tiles that reach a block of buckets are
 * neighbours, and they are about half of all. */
static void multiply_side(const struct bert *b, const struct relative_tiles *tiles, size_t head,
                          size_t side, float *products)
{
    const struct tile_kernels *k = b->kernels;
    const struct tile_matrix all = { .blocks = blocks_of(b, b->relative, tiles->layer, head, side),
                                     .rows = b->relative->buckets,
                                     .cols = b->dim / b->heads };
    for (size_t bucket = 0; bucket < all.rows; bucket += TILE_BLOCK) {
        size_t first = tiles->first;
        size_t end = first + tiles->len;
        while (first < end && !reaches(b, side, first, tiles->tokens, bucket)) {
            first++;
        }
        while (first < end && !reaches(b, side, end - 1, tiles->tokens, bucket)) {
            end--;
        }
        if (first < end) {
            const struct tile_matrix part = tile_matrix_rows(&all, bucket, TILE_BLOCK);
            const size_t at = first * features_of(b) + (head * SIDES + side) * all.rows + bucket;
            k->multiply(&part,
                        tiles->codes + tile_codes_bytes(k, (first - tiles->first) * all.cols),
                        end - first, products + at * k->lanes, features_of(b), tiles->panel);
        }
    }
}

void relative__multiply(const struct bert *b, const struct relative_tiles *tiles, float *products)
{
    const struct tile_kernels *k = b->kernels;
    const size_t head_dim = b->dim / b->heads;
    for (size_t i = 0; i < b->heads * SIDES; i++) {
        const size_t head = i / SIDES;
        const bool is_query = i % SIDES == SIDE_QUERY;
        const float *from = is_query ? tiles->queries : tiles->keys;
        const size_t stride = is_query ? b->dim : tiles->keys_stride;
        for (size_t t = 0; t < tiles->len; t++) {
            k->quantize(from + ((tiles->first + t) * stride + head * head_dim) * k->lanes, head_dim,
                        tiles->codes + tile_codes_bytes(k, t * head_dim));
        }
        multiply_side(b, tiles, head, i % SIDES, products);
    }
}

void relative__bias(const struct bert *b, const float *products, size_t head,
                    const struct tile_attention *a, float *bias)
{
    const struct relative *r = b->relative;
    const size_t lanes = b->kernels->lanes;
    const size_t features = features_of(b);
    const float *of_head = products + head * SIDES * r->buckets * lanes;
    for (size_t first = a->first; first < a->first + a->tiles * lanes; first += lanes) {
        /* These lanes have the queries of the text. */
        const size_t from = first < a->begin ? a->begin - first : 0;
        const size_t to = a->end - first < lanes ? a->end - first : lanes;
        if (to - from < lanes) {
            memset(bias, 0, (a->end - a->begin) * lanes * sizeof(*bias));
        }
        const float *of_queries = of_head + first * features;
        for (size_t key = a->begin; key < a->end; key++, bias += lanes) {
            const size_t lane_of_key = key & (lanes - 1);
            const float *of_key = of_head + (key - lane_of_key) * features + r->buckets * lanes +
                                  lane_of_key;
            const uint32_t *buckets = r->bucket_of + (r->reach + first + from - key);
#pragma GCC unroll 4
            for (size_t lane = from; lane < to; lane++) {
                const size_t at = *buckets++ * lanes;
                bias[lane] = of_queries[at + lane] + of_key[at];
            }
        }
    }
}
