#include "index/prepared.h"

#include "index/ivf/ivf_tune.h"
#include "index/kernel/row_prefetch.h"
#include "index/quantize/rotation.h"

#include <string.h>

/* The room is aligned to a cache line. */
static void *take_room(struct arena *arena, size_t len)
{
    char *room = arena_alloc(arena, len + CACHE_LINE);
    return room == NULL ? NULL : room + (CACHE_LINE - (uintptr_t)room % CACHE_LINE);
}

const struct index_prepared *index_prepare(const float *vector, uint32_t dim,
                                           enum distance distance, struct arena *arena)
{
    const struct codec_ops *codec = &codec__rabitq4;
    if (code__metric(distance) != CODE_DOT || !sketch_suits(INDEX_IVF_FLAT, codec->codec, dim)) {
        return NULL;
    }
    struct index_prepared *p = arena_alloc(arena, sizeof(*p));
    float *own = arena_alloc(arena, dim * sizeof(*own));
    char *table = arena_array(arena, sketch_frame_len(dim), 1);
    void *for_codes = take_room(arena, codec->query_len(dim));
    if (p == NULL || own == NULL || table == NULL || for_codes == NULL) {
        return NULL;
    }
    memcpy(own, vector, dim * sizeof(*own));
    if (distance_is_cosine(distance)) {
        vector_normalize(own, dim);
    }
    /* A frame of sketches has the form of a table of these codes. */
    struct sketch_lists sketches = { .frame = sketch_frame_write(table, dim, NULL, 0) };
    p->codes = (struct codes){ .ops = codec, .table = table, .dim = dim, .distance = distance };
    codec->prepare(&p->codes, own, for_codes);
    p->query = for_codes;
    p->short_bits = ivf__first_bits(dim);
    for (size_t i = 0; i < (p->short_bits < dim ? 2 : 1); i++) {
        void *room = take_room(arena, sketch_lists_room_len(dim));
        if (room == NULL) {
            return NULL;
        }
        sketches.bits = i == 0 ? dim : p->short_bits;
        p->sketches[i] = sketch_lists_prepare(&sketches, own, p->query->floats, room);
    }
    return p;
}

const struct sketch_lists_query *index_prepared_sketch(const struct index_prepared *p, size_t bits)
{
    if (p == NULL || (bits != p->codes.dim && bits != p->short_bits)) {
        return NULL;
    }
    return &p->sketches[bits != p->codes.dim];
}

bool index_prepared_fits(const struct index_prepared *p, const struct codes *c)
{
    if (p == NULL || c->ops != p->codes.ops || c->dim != p->codes.dim ||
        !distance_equal(c->distance, p->codes.distance)) {
        return false;
    }
    const size_t centre_len = c->dim * sizeof(float);
    return memcmp(c->table + centre_len, p->codes.table + centre_len,
                  rotation_words(c->dim) * sizeof(uint32_t)) == 0;
}
