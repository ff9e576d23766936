/* The product of a matrix of weights and a row of activations for each token. The threads first
 * share the quantizing of the tokens, and then the matrix's rows. */
#include "slm/backend/backend_op.h"

static bool supports(const struct ggml_tensor *node)
{
    const struct ggml_tensor *weights = node->src[0];
    const struct ggml_tensor *tokens = node->src[1];
    return weights->type == GGML_TYPE_Q8_0 && tokens->type == GGML_TYPE_F32 &&
           ggml_is_matrix(weights) && ggml_is_contiguous(weights) && ggml_is_contiguous(tokens) &&
           weights->ne[1] % TILE_BLOCK == 0;
}

static size_t count_tiles(const struct tile_kernels *k, const struct ggml_tensor *node)
{
    return ((size_t)ggml_nrows(node) + k->lanes - 1) / k->lanes;
}

static size_t count_tokens(const struct backend_work *w, size_t tile)
{
    const size_t rest = (size_t)ggml_nrows(w->node) - tile * w->kernels->lanes;
    return rest < w->kernels->lanes ? rest : w->kernels->lanes;
}

/* A thread first needs a tile of inputs, and then TILE_BLOCK outputs of each tile and a panel. */
static struct backend_scratch scratch(const struct tile_kernels *k, const struct ggml_tensor *node)
{
    const size_t cols = (size_t)node->src[0]->ne[0];
    const size_t tiles = count_tiles(k, node);
    return (struct backend_scratch){
        .shared_bytes = tiles * tile_codes_bytes(k, cols),
        .own_bytes = (cols + tiles * TILE_BLOCK) * k->lanes * sizeof(float) +
                     tile_scratch_bytes(cols),
    };
}

static void prepare(const struct backend_work *w)
{
    const struct tile_kernels *k = w->kernels;
    const float *tokens = w->node->src[1]->data;
    const size_t cols = (size_t)w->node->src[0]->ne[0];
    for (size_t t = w->thread; t < count_tiles(k, w->node); t += w->threads) {
        k->from_rows(tokens + t * k->lanes * cols, cols, count_tokens(w, t), cols, w->own);
        k->quantize(w->own, cols, (char *)w->shared + t * tile_codes_bytes(k, cols));
    }
}

static void compute(const struct backend_work *w)
{
    const struct tile_kernels *k = w->kernels;
    const struct ggml_tensor *weights = w->node->src[0];
    const struct tile_matrix m = { .blocks = weights->data,
                                   .rows = (size_t)weights->ne[1],
                                   .cols = (size_t)weights->ne[0] };
    const size_t tiles = count_tiles(k, w->node);
    const size_t first = m.rows / TILE_BLOCK * w->thread / w->threads * TILE_BLOCK;
    const size_t end = m.rows / TILE_BLOCK * (w->thread + 1) / w->threads * TILE_BLOCK;
    if (ggml_nrows(w->node) == 1) {
        const struct tile_matrix share = tile_matrix_rows(&m, first, end - first);
        k->multiply_one(&share, w->shared, k->lanes, (float *)w->node->data + first, w->own);
        return;
    }
    float *sums = w->own;
    for (size_t row = first; row < end; row += TILE_BLOCK) {
        const struct tile_matrix panel = tile_matrix_rows(&m, row, TILE_BLOCK);
        k->multiply(&panel, w->shared, tiles, sums, TILE_BLOCK,
                    sums + tiles * TILE_BLOCK * k->lanes);
        for (size_t t = 0; t < tiles; t++) {
            float *out = (float *)w->node->data + t * k->lanes * m.rows + row;
            k->to_rows(sums + t * TILE_BLOCK * k->lanes, TILE_BLOCK, out, m.rows,
                       count_tokens(w, t));
        }
    }
}

const struct backend_op backend__product = { supports, scratch, prepare, compute };
