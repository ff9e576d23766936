/* Tile kernels: the arithmetic of a transformer over many tokens, with products of 8-bit integers.
 *
 * A tile holds as many tokens as a register has lanes. It is stored feature by feature, so that
 * feature f of token t is tile[f * lanes + t]. Sums, maxima and norms over the features of a token
 * are then plain operations between registers, and one body (tile_body.h) serves every width. No
 * token's result depends on the other tokens of its tile, or on its lane.
 *
 * Weights are read as GGUF stores them in Q8_0, without loss and without a second copy. Activations
 * are quantized in the same blocks of 32 features, each block with a scale of its own, so that an
 * outlier costs precision in its block alone.
 *
 * All tiles, codes and scratch memory are aligned as a register is (mem_aligned).
 *
 * Threads: any. The kernels keep no state. */
#ifndef SHOAL_SLM_KERNEL_TILE_H
#define SHOAL_SLM_KERNEL_TILE_H

#include <stddef.h>
#include <stdint.h>

#define TILE_BLOCK 32          /* Features that share a scale. All sizes are multiples of it. */
#define TILE_HEAD_STEP 8       /* The size of an attention head is a multiple of this. */
#define TILE_CODE_REGISTERS 12 /* A quantized block of a tile takes so many registers. */
#define TILE_QUERIES_MAX 3     /* Tiles of queries that share one reading of keys and values. */

/* One block of Q8_0. */
struct tile_weights {
    uint16_t scale; /* a half float */
    int8_t values[TILE_BLOCK];
};

/* A linear layer: `rows` outputs of `cols` inputs each. */
struct tile_matrix {
    const struct tile_weights *blocks; /* row by row */
    const float *bias;                 /* one for each row, or NULL */
    size_t rows;
    size_t cols;
};

struct tile_norm {
    const float *weight; /* NULL: nothing is normalized */
    const float *bias;   /* or NULL */
    size_t dim;
    float epsilon;
};

/* One head of attention, for the tokens of one text that lie in up to TILE_QUERIES_MAX neighbouring
 * tiles. Each pointer is to the head's first feature. Tokens are counted from the first tile of
 * `keys` and `values`. */
struct tile_attention {
    const float *queries; /* the first of the tiles */
    size_t tiles;
    size_t queries_stride; /* the features from one tile of `queries` or `out` to the next */
    const float *keys;     /* all tiles */
    const float *values;
    size_t stride; /* the features from one of their tiles to the next */
    size_t head_dim;
    size_t first; /* the token in the first lane of `queries` */
    size_t begin; /* The text has the tokens from here to before `end`. */
    size_t end;
    size_t reach; /* Unless it is 0, a query meets only keys that are at most so far from it. */
    float scale;  /* of a query's product with a key */
    /* For each tile, and in it for each key of the text, a register to add before scaling; or NULL.
     */
    const float *bias;
    float
        *scores; /* scratch: `tiles` registers for each token of the tiles that the text touches */
    float *out;  /* tiles, in which only the lanes of the text are written */
};

/* A step of attention over a cache, as in FlashAttention (Dao and others, 2022): a tile of queries
 * meets the next TILE_BLOCK keys. */
struct tile_attention_step {
    const float *queries; /* a tile of key_dim features */
    const float *keys;    /* rows of key_dim floats */
    const float *values;  /* rows of value_dim floats */
    size_t key_dim;
    size_t value_dim;
    float scale;
    const float *mask; /* for each key, a register to add after scaling; or NULL */
    /* A tile of 2 + value_dim features that is carried from step to step: the highest score, the
     * sum of the weights, and the weighted values. It starts as -FLT_MAX and zeros. */
    float *state;
};

struct tile_kernels {
    const char *name; /* as SHOAL_CPU names the level */
    size_t lanes;     /* a power of two */
    /* Makes a tile of `len` rows of floats that lie `stride` apart. Other lanes become zero. */
    void (*from_rows)(const float *rows, size_t stride, size_t len, size_t features, float *tile);
    /* Writes the first `len` lanes of a tile as such rows. */
    void (*to_rows)(const float *tile, size_t features, float *rows, size_t stride, size_t len);
    /* Quantizes tiles that lie one behind the other and have `features` features in all. */
    void (*quantize)(const float *tiles, size_t features, void *codes);
    /* Applies the layer to the codes of `len` tiles, and writes as many tiles, which begin
     * `stride` features apart. */
    void (*multiply)(const struct tile_matrix *m, const void *codes, size_t len, float *out,
                     size_t stride, void *scratch);
    const struct strip_kernels *strips; /* See strip.h. It is NULL without AVX2 or NEON. */
    /* Applies GELU in place. Its error is below 0.0001. */
    void (*gelu)(float *tiles, size_t features);
    void (*silu)(float *tiles, size_t features);
    /* Multiplies each feature by that of `factors`, in place. */
    void (*gate)(float *tiles, const float *factors, size_t features);
    /* Applies rotary positions (Su and others, 2021) to each head of a tile, whose halves make the
     * pairs. `angles` is a tile of head_dim features: the cosines, and then the sines. */
    void (*rotate)(float *tile, size_t features, const float *angles, size_t head_dim);
    /* Adds `residual` (may be NULL) to the tile, and applies layer normalization in place. */
    void (*add_norm)(float *tile, const float *residual, const struct tile_norm *norm);
    void (*attend)(const struct tile_attention *a);
    void (*attend_step)(const struct tile_attention_step *a);
    /* Converts half floats; `len` is a multiple of the lanes. */
    void (*from_halves)(const void *halves, size_t len, float *out);
};

/* The fastest kernels for this CPU. SHOAL_CPU=v2, v3 or v3_vnni takes slower ones, to compare. */
const struct tile_kernels *tile_kernels(void);
/* All that this CPU runs, the slowest at 0; NULL behind the last. */
const struct tile_kernels *tile_kernels_at(size_t level);

/* Quantizes `len` weights to the same blocks as ggml does. */
void tile_weights_quantize(const float *restrict row, size_t len,
                           struct tile_weights *restrict out);

/* The part of a layer that makes `len` of its outputs, from `first` on. */
static inline struct tile_matrix tile_matrix_rows(const struct tile_matrix *m, size_t first,
                                                  size_t len)
{
    return (struct tile_matrix){ .blocks = m->blocks + first * (m->cols / TILE_BLOCK),
                                 .bias = m->bias == NULL ? NULL : m->bias + first,
                                 .rows = len,
                                 .cols = m->cols };
}

/* The bytes that `quantize` writes for so many features. */
static inline size_t tile_codes_bytes(const struct tile_kernels *k, size_t features)
{
    return features / TILE_BLOCK * TILE_CODE_REGISTERS * k->lanes * sizeof(float);
}

/* The scratch bytes that `multiply` needs for a layer of so many inputs. */
static inline size_t tile_scratch_bytes(size_t cols)
{
    return cols * (TILE_BLOCK + sizeof(float));
}

/* The levels, for tile.c. */
extern const struct tile_kernels tile__plain;
extern const struct tile_kernels tile__ssse3;
extern const struct tile_kernels tile__avx2;
extern const struct tile_kernels tile__avx_vnni;
extern const struct tile_kernels tile__avx512;
extern const struct tile_kernels tile__avx512_vnni;
extern const struct tile_kernels tile__neon;
extern const struct tile_kernels tile__neon_dotprod;

#endif
