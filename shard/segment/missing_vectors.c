#include "shard/segment/missing_vectors.h"

#include "base/work.h"
#include "shard/segment/segment_file.h"

static bool add_row(struct rows_union *u, uint64_t row)
{
    uint64_t *words = rows_union_words(u, row >> ROWS_BLOCK_BITS);
    if (words != NULL) {
        words[(uint16_t)row / 64] |= (uint64_t)1 << (row % 64);
    }
    return words != NULL;
}

static bool add_segment(struct rows_union *u, const struct generation *g, size_t segment,
                        uint32_t space)
{
    const struct segment_view *v = &g->segments[segment];
    const struct segment *s = v->segment;
    uint32_t i = 0;
    const bool has_any = generation_segment_counts(g, segment, space) &&
                         segment__find_space(s, space, &i);
    if (has_any && s->m.spaces[i].rows == s->m.rows) {
        return true;
    }
    const uint32_t *positions = has_any && s->m.spaces[i].kind == VECTOR_DENSE
                                    ? segment__places(s, i, SPACE_POSITIONS)
                                    : NULL;
    (void)work_spend(s->m.rows);
    for (uint32_t at = 0; at < s->m.rows; at++) {
        const bool has = positions != NULL ? positions[at] < s->m.spaces[i].rows
                                           : has_any && segment_has_vector(s, space, at);
        if (!has && (v->alive == NULL || bits_get(v->alive, at)) &&
            !add_row(u, segment_row(s, at))) {
            return false;
        }
    }
    return true;
}

static bool add_chunk(struct rows_union *u, const struct generation *g, size_t chunk,
                      uint32_t space)
{
    const struct chunk_view *v = &g->chunks[chunk];
    const bool counts = generation_chunk_counts(g, chunk, space);
    if (v->chunk == NULL || (counts && (atomic_load(&v->chunk->lacking) >> space & 1) == 0)) {
        return true;
    }
    (void)work_spend(v->rows);
    for (uint32_t at = 0; at < v->rows; at++) {
        const bool has = counts && (v->chunk->spaces[at] >> space & 1) != 0;
        if (!has && (v->alive == NULL || bits_get(v->alive, at)) &&
            !add_row(u, v->chunk->first_row + at)) {
            return false;
        }
    }
    return true;
}

enum shoal_err missing_vectors_rows(const struct generation *g, struct slice name,
                                    struct arena *arena, struct rows *out)
{
    struct rows_union u = { .arena = arena };
    uint32_t space = 0;
    *out = rows_all();
    if (!schema_find(&g->schema, name, &space)) {
        return SHOAL_OK;
    }
    bool has_memory = true;
    for (size_t i = 0; has_memory && i < g->segments_len; i++) {
        has_memory = add_segment(&u, g, i, space);
    }
    for (size_t i = 0; has_memory && i < g->chunks_len; i++) {
        has_memory = add_chunk(&u, g, i, space);
    }
    return has_memory ? rows_union_finish(&u, out) : SHOAL_ENOMEM;
}
