#include "index/sketch/sketch.h"

#include "index/kernel/clones.h"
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

CLONED void sketch_signs(const float *restrict rest, size_t len, float *restrict signs,
                         uint8_t *restrict bytes, size_t stride)
{
    for (size_t j = 0; j < len; j++) {
        signs[j] = rest[j] >= 0 ? 1 : -1;
    }
    for (size_t at = 0; at < len; at += 32) {
        const uint32_t some = len - at < 32 ? (uint32_t)(len - at) : 32;
        uint32_t word = 0;
        for (uint32_t j = 0; j < some; j++) {
            word |= (uint32_t)(rest[at + j] >= 0) << j;
        }
        for (uint32_t j = 0; j < some; j += 8) {
            bytes[(at + j) / 8 * stride] = (uint8_t)(word >> j);
        }
    }
}

float sketch_scale(const float *rest, size_t dim, const float *signs, size_t len)
{
    const float product = sketch_dot(rest, signs, len);
    double squares = sketch_dot(rest, rest, dim);
    if (!isnormal((float)squares)) { /* The squares leave the range of floats before the scale. */
        squares = 0;
        for (size_t j = 0; j < dim; j++) {
            squares += (double)rest[j] * (double)rest[j];
        }
    }
    return product > 0 ? (float)(squares / (double)product) : 0;
}

float sketch_error(size_t len, size_t dim)
{
    const float share = (float)len / (float)dim;
    return sqrtf(share * (1 - share * (1 - SKETCH_ERROR * SKETCH_ERROR)));
}
