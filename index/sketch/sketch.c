#include "index/sketch/sketch.h"

#include "index/kernel/kernel.h"
#include "index/kernel/row_prefetch.h"
#include "index/quantize/code_kernel.h"
#include "index/quantize/rotation.h"

/* Lists read their sketches in order, so each byte counts. A graph fetches a cache line for a
 * sketch, however short it is, and gains where a code has three or more. */
#define LISTS_DIM_MIN 64u
#define GRAPH_DIM_MIN 256u

bool sketch_suits(enum index_kind kind, enum index_codec codec, uint32_t dim)
{
    return codec == INDEX_CODEC_RABITQ4 && ((kind == INDEX_IVF_FLAT && dim >= LISTS_DIM_MIN) ||
                                            (kind == INDEX_HNSW && dim >= GRAPH_DIM_MIN));
}

size_t sketch_frame_len(size_t dim)
{
    return code__round_up(dim * sizeof(float) + rotation_words(dim) * sizeof(uint32_t), CACHE_LINE);
}

struct sketch_frame sketch_frame_at(const char *bytes, uint32_t dim)
{
    return (struct sketch_frame){ .dim = dim,
                                  .centre = (const void *)bytes,
                                  .rotation = (const void *)(bytes + dim * sizeof(float)) };
}

struct sketch_frame sketch_frame_write(char *bytes, uint32_t dim, const float *vectors, size_t rows)
{
    if (vectors != NULL) {
        code__centre(vectors, rows, NULL, dim, (void *)bytes);
    }
    rotation_draw((void *)(bytes + dim * sizeof(float)), dim);
    return sketch_frame_at(bytes, dim);
}

float sketch_dot(const float *a, const float *b, size_t dim)
{
    return -kernel_for(DISTANCE_DOT, ELEMENT_F32)->one(a, b, dim);
}

float sketch_turn(const struct sketch_frame *f, const float *vector, float *own)
{
    const size_t dim = f->dim;
    for (size_t j = 0; j < dim; j++) {
        own[j] = vector[j] - f->centre[j];
    }
    rotation_apply(f->rotation, own, dim);
    return sketch_dot(own, own, dim);
}

float sketch_signs(const float *rest, size_t dim, uint8_t *bytes, size_t stride)
{
    double squares = 0;
    double product = 0;
    for (size_t j = 0; j < dim; j++) {
        bytes[j / 8 * stride] |= (uint8_t)((rest[j] >= 0) << (j % 8));
        squares += (double)rest[j] * (double)rest[j];
        product += (double)fabsf(rest[j]);
    }
    return product > 0 ? (float)(squares / product) : 0;
}
