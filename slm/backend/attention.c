/* Attention over a cache of keys and values in half floats.
 *
 * Several heads of queries share a head of keys. A lane is one such head of one token, so that even
 * a single token fills several lanes, and each key is read once for all of them. A part of the work
 * is one head of keys with up to PART_LANES lanes. It goes through the cache in steps, and skips
 * those that the mask hides from a whole tile. */
#include "slm/backend/backend_op.h"

#include <float.h>
#include <string.h>

#define PART_LANES 128
#define HEAD_MULTIPLE 16    /* of the lanes at every level */
#define HALF_HIDDEN 0xfc00u /* minus infinity */

enum attention_source { QUERIES, KEYS, VALUES, MASK, SINKS };

struct attention_part {
    const struct tile_kernels *kernels;
    const struct ggml_tensor *node;
    size_t key_dim;
    size_t value_dim;
    size_t group; /* heads of queries for each head of keys */
    size_t stream;
    size_t key_head;
    size_t first; /* lane, counted over tokens and the group */
    size_t len;
    /* scratch */
    float *queries;
    float *states;
    float *keys;
    float *values;
    float *mask;
};

static float parameter(const struct ggml_tensor *node, size_t i)
{
    float value = 0;
    memcpy(&value, &node->op_params[i], sizeof(value));
    return value;
}

static bool is_cache(const struct ggml_tensor *t)
{
    return t->type == GGML_TYPE_F16 && t->nb[0] == sizeof(uint16_t) &&
           t->ne[0] % HEAD_MULTIPLE == 0 && t->ne[1] % TILE_BLOCK == 0;
}

/* Parameters 1 and 2 are ALiBi's bias and a cap of the scores, which are left to ggml. */
static bool supports(const struct ggml_tensor *node)
{
    struct ggml_tensor *const *src = node->src;
    return src[QUERIES]->type == GGML_TYPE_F32 && src[QUERIES]->nb[0] == sizeof(float) &&
           is_cache(src[KEYS]) && is_cache(src[VALUES]) && src[KEYS]->ne[2] == src[VALUES]->ne[2] &&
           src[MASK] != NULL && src[MASK]->ne[2] == 1 && src[SINKS] == NULL &&
           parameter(node, 1) == 0 && parameter(node, 2) == 0;
}

static struct backend_scratch scratch(const struct tile_kernels *k, const struct ggml_tensor *node)
{
    const size_t dims = (size_t)(node->src[KEYS]->ne[0] + node->src[VALUES]->ne[0]);
    const size_t floats = PART_LANES * (dims + 2) + TILE_BLOCK * (dims + k->lanes);
    return (struct backend_scratch){ .own_bytes = floats * sizeof(float) };
}

/* Returns where feature 0 of a lane lies in tiles of so many features. */
static float *lane_of(const struct attention_part *p, float *tiles, size_t features, size_t lane)
{
    const size_t within = lane % p->kernels->lanes;
    return tiles + (lane - within) * features + within;
}

static size_t token_of(const struct attention_part *p, size_t lane)
{
    return (p->first + lane) / p->group;
}

static size_t head_of(const struct attention_part *p, size_t lane)
{
    return p->key_head * p->group + (p->first + lane) % p->group;
}

static void begin_part(const struct attention_part *p)
{
    const size_t lanes = p->kernels->lanes;
    const size_t padded = (p->len + lanes - 1) / lanes * lanes;
    memset(p->queries, 0, padded * p->key_dim * sizeof(float));
    memset(p->states, 0, padded * (2 + p->value_dim) * sizeof(float));
    for (size_t lane = 0; lane < p->len; lane++) {
        const float *row = backend__row(p->node->src[QUERIES], token_of(p, lane), head_of(p, lane),
                                        p->stream);
        float *query = lane_of(p, p->queries, p->key_dim, lane);
        for (size_t f = 0; f < p->key_dim; f++) {
            query[f * lanes] = row[f];
        }
        *lane_of(p, p->states, 2 + p->value_dim, lane) = -FLT_MAX;
    }
}

static void end_part(const struct attention_part *p)
{
    const size_t lanes = p->kernels->lanes;
    for (size_t lane = 0; lane < p->len; lane++) {
        const float *state = lane_of(p, p->states, 2 + p->value_dim, lane);
        const float factor = state[lanes] == 0 ? 0 : 1 / state[lanes];
        float *row = backend__row(p->node, head_of(p, lane), token_of(p, lane), p->stream);
        for (size_t f = 0; f < p->value_dim; f++) {
            row[f] = state[(2 + f) * lanes] * factor;
        }
    }
}

static const uint16_t *mask_row(const struct attention_part *p, size_t token, size_t key)
{
    const struct ggml_tensor *mask = p->node->src[MASK];
    return (const uint16_t *)backend__row(mask, token, 0, p->stream % (size_t)mask->ne[3]) + key;
}

enum sight { SEES_NONE, SEES_SOME, SEES_ALL };

/* Tells how much of the step from `key` on the tile's `len` lanes see. For SEES_SOME it fills
 * p->mask. */
static enum sight read_mask(const struct attention_part *p, size_t first, size_t len, size_t key)
{
    uint16_t not_zero = 0;
    uint16_t not_hidden = 0;
    const size_t last = token_of(p, first + len - 1);
    for (size_t token = token_of(p, first); token <= last; token++) {
        const uint16_t *row = mask_row(p, token, key);
        for (size_t i = 0; i < TILE_BLOCK; i++) {
            not_zero |= row[i];
            not_hidden |= (uint16_t)(row[i] ^ HALF_HIDDEN);
        }
    }
    if (not_zero == 0 || not_hidden == 0) {
        return not_zero == 0 ? SEES_ALL : SEES_NONE;
    }
    _Alignas(64) float rows[HEAD_MULTIPLE * TILE_BLOCK];
    for (size_t lane = 0; lane < len; lane++) {
        p->kernels->from_halves(mask_row(p, token_of(p, first + lane), key), TILE_BLOCK,
                                rows + lane * TILE_BLOCK);
    }
    p->kernels->from_rows(rows, TILE_BLOCK, len, TILE_BLOCK, p->mask);
    return SEES_SOME;
}

/* Converts a step's rows of the cache, and asks for those of the next step, which lie too far apart
 * for the CPU to foresee. */
static void read_cache(const struct attention_part *p, enum attention_source source, size_t key,
                       float *out)
{
    const struct ggml_tensor *cache = p->node->src[source];
    const size_t dim = (size_t)cache->ne[0];
    for (size_t i = 0; i < TILE_BLOCK; i++) {
        const void *row = backend__row(cache, key + i, p->key_head, p->stream);
        for (size_t at = 0; at < dim * sizeof(uint16_t); at += 64) {
            __builtin_prefetch((const void *)((uintptr_t)row + TILE_BLOCK * cache->nb[1] + at), 0,
                               2);
        }
        p->kernels->from_halves(row, dim, out + i * dim);
    }
}

static void take_step(const struct attention_part *p, size_t key)
{
    const size_t lanes = p->kernels->lanes;
    bool is_read = false;
    for (size_t first = 0; first < p->len; first += lanes) {
        const enum sight sight = read_mask(p, first,
                                           p->len - first < lanes ? p->len - first : lanes, key);
        if (sight == SEES_NONE) {
            continue;
        }
        if (!is_read) {
            read_cache(p, KEYS, key, p->keys);
            read_cache(p, VALUES, key, p->values);
            is_read = true;
        }
        p->kernels->attend_step(&(struct tile_attention_step){
            .queries = p->queries + first * p->key_dim,
            .keys = p->keys,
            .values = p->values,
            .key_dim = p->key_dim,
            .value_dim = p->value_dim,
            .scale = parameter(p->node, 0),
            .mask = sight == SEES_ALL ? NULL : p->mask,
            .state = p->states + first * (2 + p->value_dim),
        });
    }
}

static void compute(const struct backend_work *w)
{
    const struct ggml_tensor *queries = w->node->src[QUERIES];
    const struct ggml_tensor *keys = w->node->src[KEYS];
    const size_t key_heads = (size_t)keys->ne[2];
    struct attention_part p = { .kernels = w->kernels,
                                .node = w->node,
                                .key_dim = (size_t)keys->ne[0],
                                .value_dim = (size_t)w->node->ne[0],
                                .group = (size_t)queries->ne[2] / key_heads,
                                .queries = w->own };
    p.states = p.queries + PART_LANES * p.key_dim;
    p.keys = p.states + PART_LANES * (2 + p.value_dim);
    p.values = p.keys + TILE_BLOCK * p.key_dim;
    p.mask = p.values + TILE_BLOCK * p.value_dim;
    const size_t lanes = (size_t)queries->ne[1] * p.group;
    const size_t parts = (lanes + PART_LANES - 1) / PART_LANES;
    for (size_t i;
         (i = atomic_fetch_add(w->next, 1)) < parts * key_heads * (size_t)queries->ne[3];) {
        p.stream = i / parts / key_heads;
        p.key_head = i / parts % key_heads;
        p.first = i % parts * PART_LANES;
        p.len = lanes - p.first < PART_LANES ? lanes - p.first : PART_LANES;
        begin_part(&p);
        for (size_t key = 0; key < (size_t)keys->ne[1]; key += TILE_BLOCK) {
            take_step(&p, key);
        }
        end_part(&p);
    }
}

const struct backend_op backend__attention = { .supports = supports,
                                               .scratch = scratch,
                                               .compute = compute };
