#include "shard/segment/generation.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/field/schema_change.h"
#include "shard/segment/segment_remote.h"

#include <assert.h>

/* --- life ------------------------------------------------------------------------------------- */

static void chunk_view_release(struct chunk_view *v)
{
    chunk_unref(v->chunk);
    bits_unref(v->alive);
}

static void segment_view_release(struct segment_view *v)
{
    segment_unref(v->segment);
    bits_unref(v->alive);
}

enum shoal_err generation_new(const struct schema *schema, uint64_t first_row,
                              struct generation **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    atomic_init(&(*out)->refs, 1);
    (*out)->schema = *schema;
    (*out)->growing_begin = first_row;
    (*out)->next_row = first_row;
    return SHOAL_OK;
}

enum shoal_err generation_copy(const struct generation *g, struct generation **out)
{
    *out = NULL;
    struct generation *copy = mem_alloc(sizeof(*copy));
    /* Room for one chunk more, since most copies are made to append. */
    struct chunk_view *chunks = mem_array(g->chunks_len + 1, sizeof(*chunks));
    struct segment_view *segments = mem_array(g->segments_len + 1, sizeof(*segments));
    struct word_parts words;
    if (copy == NULL || chunks == NULL || segments == NULL || !word_parts_copy(&g->words, &words)) {
        mem_free(copy);
        mem_free(chunks);
        mem_free(segments);
        return SHOAL_ENOMEM;
    }
    *copy = (struct generation){ .schema = g->schema,
                                 .closing = g->closing,
                                 .applied = g->applied,
                                 .points = g->points,
                                 .next_row = g->next_row,
                                 .growing_begin = g->growing_begin,
                                 .growing_live = g->growing_live,
                                 .tenants = g->tenants,
                                 .filling = g->filling,
                                 .chunks = chunks,
                                 .chunks_len = g->chunks_len,
                                 .segments = segments,
                                 .segments_len = g->segments_len,
                                 .words = words,
                                 .marks = g->marks };
    atomic_init(&copy->clear_until_us, atomic_load(&g->clear_until_us));
    atomic_init(&copy->refs, 1);
    for (size_t i = 0; i < g->chunks_len; i++) {
        chunks[i] = g->chunks[i];
        (void)chunk_ref(chunks[i].chunk);
        (void)bits_ref(chunks[i].alive);
    }
    for (size_t i = 0; i < g->segments_len; i++) {
        segments[i] = g->segments[i];
        (void)segment_ref(segments[i].segment);
        (void)bits_ref(segments[i].alive);
    }
    *out = copy;
    return SHOAL_OK;
}

struct generation *generation_ref(struct generation *g)
{
    assert(atomic_load_explicit(&g->refs, memory_order_relaxed) > 0);
    atomic_fetch_add_explicit(&g->refs, 1, memory_order_relaxed);
    return g;
}

void generation_unref(struct generation *g)
{
    if (g == NULL || atomic_fetch_sub_explicit(&g->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (size_t i = 0; i < g->chunks_len; i++) {
        chunk_view_release(&g->chunks[i]);
    }
    for (size_t i = 0; i < g->segments_len; i++) {
        segment_view_release(&g->segments[i]);
    }
    word_parts_release(&g->words);
    generation_unref(g->visible);
    hidden_rows_unref(g->hidden);
    mem_free(g->chunks);
    mem_free(g->segments);
    mem_free(g);
}

/* --- places ----------------------------------------------------------------------------------- */

static size_t chunk_index(const struct generation *g, uint64_t row)
{
    assert(row >= g->growing_begin);
    return (size_t)(row / CHUNK_ROWS - g->growing_begin / CHUNK_ROWS);
}

uint64_t generation_chunk_row(const struct generation *g, size_t chunk)
{
    return (g->growing_begin / CHUNK_ROWS + chunk) * CHUNK_ROWS;
}

uint64_t generation_growing_rows(const struct generation *g)
{
    return g->next_row - g->growing_begin;
}

static bool find_segment(const struct generation *g, uint64_t row, size_t *out)
{
    size_t lo = 0;
    LOWER_BOUND(lo, g->segments_len, segment_info(g->segments[lo].segment)->row_end <= row);
    *out = lo;
    return lo < g->segments_len && segment_info(g->segments[lo].segment)->row_begin <= row;
}

bool generation_find(const struct generation *g, uint64_t row, struct row_place *place)
{
    *place = (struct row_place){ .segment = SIZE_MAX };
    if (row >= g->growing_begin) {
        if (row >= g->next_row) {
            return false;
        }
        place->chunk = chunk_index(g, row);
        place->at = (uint32_t)(row % CHUNK_ROWS);
        assert(place->chunk < g->chunks_len);
        const struct chunk_view *v = &g->chunks[place->chunk];
        return v->chunk != NULL && (v->alive == NULL || bits_get(v->alive, place->at));
    }
    if (!find_segment(g, row, &place->segment)) {
        return false;
    }
    const struct segment_view *v = &g->segments[place->segment];
    return segment_find(v->segment, row, &place->at) &&
           (v->alive == NULL || bits_get(v->alive, place->at));
}

enum shoal_err generation_drop_hidden(const struct generation *g, struct arena *arena,
                                      struct rows *rows)
{
    const struct rows all = *rows;
    return g->hidden == NULL ? SHOAL_OK : rows_without(arena, &all, &g->hidden->rows, rows);
}

void generation_vectors(const struct generation *g, const struct row_place *place,
                        struct vectors *out)
{
    if (place->segment == SIZE_MAX) {
        chunk_vectors(g->chunks[place->chunk].chunk, &g->schema, place->at, out);
    } else {
        const struct segment *segment = g->segments[place->segment].segment;
        segment_vectors(segment, place->at, out);
        schema_drop_gone(&g->schema, segment_info(segment)->row_end - 1, out);
    }
}

static bool is_remote(const struct generation *g, const struct row_place *place)
{
    return place->segment != SIZE_MAX && segment_is_remote(g->segments[place->segment].segment);
}

/* The segments of a generation are all remote, or none is. */
bool generation_is_remote(const struct generation *g)
{
    return g->segments_len > 0 && segment_is_remote(g->segments[0].segment);
}

uint32_t generation_spaces(const struct generation *g, const struct row_place *place)
{
    if (!is_remote(g, place)) {
        struct vectors vectors;
        generation_vectors(g, place, &vectors);
        return vectors_spaces(&vectors);
    }
    uint32_t spaces = 0;
    for (uint32_t i = 0; i < g->schema.spaces_len; i++) {
        const bool has = generation_segment_counts(g, place->segment, i) &&
                         segment_has_vector(g->segments[place->segment].segment, i, place->at);
        spaces |= (uint32_t)has << i;
    }
    return spaces;
}

enum shoal_err generation_fetch_vectors(const struct generation *g, const struct row_place *place,
                                        uint32_t spaces, struct arena *arena, struct vectors *out)
{
    if (is_remote(g, place)) {
        return segment_fetch_vectors(g->segments[place->segment].segment, place->at,
                                     spaces & generation_spaces(g, place), arena, out);
    }
    generation_vectors(g, place, out);
    return SHOAL_OK;
}

enum shoal_err generation_fetch_ahead(const struct generation *g, const uint64_t *rows, size_t len,
                                      uint32_t spaces, struct errbuf *why)
{
    SCOPED(mem_free) struct remote_vector *vectors = NULL;
    size_t vectors_len = 0;
    size_t cap = 0;
    for (size_t i = 0; i < len && spaces != 0 && generation_is_remote(g); i++) {
        struct row_place place;
        if (!generation_find(g, rows[i], &place) || !is_remote(g, &place)) {
            continue;
        }
        for (uint32_t left = spaces & generation_spaces(g, &place); left != 0; left &= left - 1) {
            const struct remote_vector v = { g->segments[place.segment].segment,
                                             (uint32_t)__builtin_ctz(left), place.at,
                                             SEGMENT_NO_POSITION, NULL };
            if (g->schema.spaces[v.space].kind == VECTOR_DENSE) {
                TRY(ARRAY_PUSH(NULL, vectors, vectors_len, &cap, v));
            }
        }
    }
    return segment_fetch_dense(vectors, vectors_len, why);
}

enum shoal_err generation_take_vectors(const struct generation *g, const struct row_place *place,
                                       uint32_t spaces, struct arena *arena, struct vectors *out)
{
    enum element is[SPACES_MAX];
    TRY(generation_fetch_vectors(g, place, spaces, arena, out));
    if (place->segment == SIZE_MAX) {
        return SHOAL_OK;
    }
    for (uint32_t i = 0; i < g->schema.spaces_len; i++) {
        is[i] = segment_element(g->segments[place->segment].segment, i);
    }
    return schema_repack(&g->schema, is, out, arena);
}

/* A space that was made when the segment's rows were there begins behind all of them; one that a
 * segment was built with has rows of its own in it, and row_end lies beyond the first of these. */
bool generation_segment_counts(const struct generation *g, size_t segment, uint32_t space)
{
    return segment_info(g->segments[segment].segment)->row_end > g->schema.spaces[space].first_row;
}

bool generation_is_on_disk(const struct generation *g, uint32_t space)
{
    for (size_t i = 0; i < g->segments_len; i++) {
        if (segment_is_on_disk(g->segments[i].segment, space)) {
            return true;
        }
    }
    return false;
}

uint64_t generation_row(const struct generation *g, const struct row_place *place)
{
    if (place->segment == SIZE_MAX) {
        return generation_chunk_row(g, place->chunk) + place->at;
    }
    return segment_row(g->segments[place->segment].segment, place->at);
}

enum shoal_err generation_id(const struct generation *g, const struct row_place *place,
                             struct point_id *out)
{
    if (place->segment == SIZE_MAX) {
        *out = g->chunks[place->chunk].chunk->ids[place->at];
        return SHOAL_OK;
    }
    return segment_id(g->segments[place->segment].segment, place->at, out);
}

int generation_compare_ids(const struct generation *g, const struct row_place *a,
                           const struct row_place *b)
{
    struct point_id x;
    struct point_id y;
    const bool has_x = generation_id(g, a, &x) == SHOAL_OK;
    const bool has_y = generation_id(g, b, &y) == SHOAL_OK;
    return has_x && has_y ? point_id_compare(&x, &y) : has_x - has_y;
}

bool generation_chunk_counts(const struct generation *g, size_t chunk, uint32_t space)
{
    const struct chunk *c = g->chunks[chunk].chunk;
    return c != NULL && c->first_row >= g->schema.spaces[space].first_row;
}

static uint64_t chunk_bytes(const struct chunk_view *v, const struct schema *schema)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; v->chunk != NULL && i < schema->spaces_len; i++) {
        if (v->chunk->first_row < schema->spaces[i].first_row) {
            continue;
        }
        if (schema->spaces[i].kind == VECTOR_DENSE) {
            bytes += v->live * (uint64_t)schema->spaces[i].dim *
                     element_size(schema->spaces[i].element);
            continue;
        }
        for (uint32_t at = 0; at < v->rows; at++) {
            const bool there = (v->chunk->spaces[at] >> i & 1) != 0 &&
                               (v->alive == NULL || bits_get(v->alive, at));
            bytes += there ? v->chunk->open[i]->len[at] * element_size(schema->spaces[i].element)
                           : 0;
        }
    }
    return bytes;
}

uint64_t generation_vector_bytes(const struct generation *g)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < g->chunks_len; i++) {
        bytes += chunk_bytes(&g->chunks[i], &g->schema);
    }
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment_manifest *m = segment_info(g->segments[i].segment);
        uint64_t stored = 0;
        for (uint32_t s = 0; s < m->spaces_len; s++) {
            stored += m->spaces[s].parts[SPACE_VECTORS].len;
        }
        bytes += stored / m->rows * g->segments[i].live;
    }
    return bytes;
}

bool generation_is_valid(const struct generation *g)
{
    uint64_t end = 0;
    uint64_t sealed = 0;
    uint64_t growing = 0;
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment_manifest *m = segment_info(g->segments[i].segment);
        if (m->row_begin < end || g->segments[i].live > m->rows) {
            return false;
        }
        end = m->row_end;
        sealed += g->segments[i].live;
    }
    for (size_t i = 0; i < g->chunks_len; i++) {
        growing += g->chunks[i].chunk != NULL ? g->chunks[i].live : 0;
    }
    return end <= g->growing_begin && g->growing_begin <= g->next_row &&
           growing == g->growing_live && growing + sealed == g->points;
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Makes chunks_len chunk views; new ones are empty. The array of a copy has room for one more. */
static enum shoal_err grow_chunks(struct generation *g, size_t len)
{
    assert(len >= g->chunks_len);
    if (len == g->chunks_len) {
        return SHOAL_OK;
    }
    if (ARRAY_RESERVE(NULL, g->chunks, g->chunks_len, NULL, len - g->chunks_len) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    memset(g->chunks + g->chunks_len, 0, (len - g->chunks_len) * sizeof(*g->chunks));
    g->chunks_len = len;
    return SHOAL_OK;
}

/* Clears the bits from..to-1, which are set. */
static enum shoal_err clear_range(struct chunk_view *v, uint32_t from, uint32_t to)
{
    if (from == to) {
        return SHOAL_OK;
    }
    if (!bits_own(&v->alive, CHUNK_ROWS)) {
        return SHOAL_ENOMEM;
    }
    for (uint32_t i = from; i < to; i++) {
        bits_clear(v->alive, i);
    }
    return SHOAL_OK;
}

/* The view that takes row number next_row, with its memory. */
static enum shoal_err open_chunk(struct generation *g, struct chunk_view **out)
{
    size_t index = chunk_index(g, g->next_row);
    enum shoal_err rc = grow_chunks(g, index + 1 > g->chunks_len ? index + 1 : g->chunks_len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct chunk_view *v = &g->chunks[index];
    uint32_t offset = (uint32_t)(g->next_row % CHUNK_ROWS);
    if (v->chunk == NULL) {
        bits_unref(v->alive);
        v->alive = NULL;
        v->rows = 0;
        rc = clear_range(v, 0, offset);
        if (rc != SHOAL_OK) {
            return rc;
        }
        v->chunk = chunk_new(&g->schema, g->next_row - offset);
        if (v->chunk == NULL) {
            return SHOAL_ENOMEM;
        }
        v->rows = offset;
    }
    assert(v->rows == offset);
    *out = v;
    return SHOAL_OK;
}

/* The living rows of a chunk, packed as the next schema says. */
static enum shoal_err repack_chunk(const struct generation *g, const struct schema *next,
                                   const enum element is[SPACES_MAX], struct chunk_view *v)
{
    struct arena arena;
    struct chunk *c = chunk_new(next, v->chunk->first_row);
    enum shoal_err rc = c == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    arena_init(&arena, SIZE_MAX);
    for (uint32_t at = 0; at < v->rows && rc == SHOAL_OK; at++) {
        struct vectors vectors;
        if (v->alive != NULL && !bits_get(v->alive, at)) {
            continue;
        }
        chunk_vectors(v->chunk, &g->schema, at, &vectors);
        schema_drop_gone(next, c->first_row, &vectors);
        rc = schema_repack(next, is, &vectors, &arena);
        if (rc == SHOAL_OK && !chunk_put(c, next, at, &v->chunk->ids[at], &vectors)) {
            rc = SHOAL_ENOMEM;
        }
        arena_reset(&arena);
    }
    arena_release(&arena);
    if (rc != SHOAL_OK) {
        chunk_unref(c);
        return rc;
    }
    chunk_unref(v->chunk);
    v->chunk = c;
    return SHOAL_OK;
}

static enum shoal_err repack_growing(struct generation *g, const struct schema *next)
{
    enum element is[SPACES_MAX];
    if (!schema_repacks(&g->schema, next)) {
        return SHOAL_OK;
    }
    for (uint32_t i = 0; i < SPACES_MAX; i++) {
        is[i] = i < g->schema.spaces_len ? g->schema.spaces[i].element : next->spaces[i].element;
    }
    for (size_t i = 0; i < g->chunks_len; i++) {
        if (g->chunks[i].chunk == NULL) {
            continue;
        }
        enum shoal_err rc = repack_chunk(g, next, is, &g->chunks[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err generation_set_schema(struct generation *g, const struct schema *schema)
{
    const uint64_t begin = (g->next_row + CHUNK_ROWS - 1) / CHUNK_ROWS * CHUNK_ROWS;
    struct schema next = *schema;
    bool grows = false;
    assert(schema_fits(&g->schema, schema) && schema->spaces_len >= g->schema.spaces_len);
    for (uint32_t i = 0; i < next.spaces_len; i++) {
        struct space *space = &next.spaces[i];
        const struct space *old = i < g->schema.spaces_len ? &g->schema.spaces[i] : NULL;
        if (space_is_gone(space)) {
            continue;
        }
        const bool is_new = old == NULL || space_is_gone(old) || space->since > g->schema.version;
        space->first_row = is_new ? begin : old->first_row;
        grows = grows || is_new;
    }
    enum shoal_err rc = grows ? generation_skip_to(g, begin) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = repack_growing(g, &next);
    if (rc != SHOAL_OK) {
        return rc;
    }
    g->schema = next;
    return SHOAL_OK;
}

enum shoal_err generation_append(struct generation *g, const struct point_id *id,
                                 const struct vectors *vectors, uint64_t *row)
{
    struct chunk_view *v;
    enum shoal_err rc = open_chunk(g, &v);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!chunk_put(v->chunk, &g->schema, v->rows, id, vectors)) {
        return SHOAL_ENOMEM;
    }
    v->rows++;
    v->live++;
    assert(v->live <= v->rows && v->rows <= CHUNK_ROWS);
    g->growing_live++;
    g->points++;
    *row = g->next_row++;
    return SHOAL_OK;
}

enum shoal_err generation_skip_to(struct generation *g, uint64_t row)
{
    assert(row >= g->next_row);
    if (row == g->next_row) {
        return SHOAL_OK;
    }
    /* Every chunk that is begun has a view. */
    size_t len = (size_t)((row - 1) / CHUNK_ROWS - g->growing_begin / CHUNK_ROWS) + 1;
    enum shoal_err rc = grow_chunks(g, len > g->chunks_len ? len : g->chunks_len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    while (g->next_row < row) {
        struct chunk_view *v = &g->chunks[chunk_index(g, g->next_row)];
        uint32_t from = (uint32_t)(g->next_row % CHUNK_ROWS);
        uint64_t end = g->next_row - from + CHUNK_ROWS;
        uint32_t to = end < row ? CHUNK_ROWS : (uint32_t)(row - (g->next_row - from));
        if (v->chunk != NULL) {
            rc = clear_range(v, from, to);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        v->rows = to;
        g->next_row += to - from;
    }
    return SHOAL_OK;
}

static void chunk_view_empty(struct chunk_view *v)
{
    chunk_view_release(v);
    v->chunk = NULL;
    v->alive = NULL;
}

enum shoal_err generation_kill(struct generation *g, uint64_t row, struct row_place *place)
{
    if (!generation_find(g, row, place)) {
        return SHOAL_ENOTFOUND;
    }
    if (place->segment != SIZE_MAX) {
        struct segment_view *v = &g->segments[place->segment];
        if (!bits_own(&v->alive, segment_info(v->segment)->rows)) {
            return SHOAL_ENOMEM;
        }
        bits_clear(v->alive, place->at);
        assert(v->live > 0);
        v->live--;
    } else {
        struct chunk_view *v = &g->chunks[place->chunk];
        if (!bits_own(&v->alive, CHUNK_ROWS)) {
            return SHOAL_ENOMEM;
        }
        bits_clear(v->alive, place->at);
        assert(v->live > 0 && g->growing_live > 0);
        g->growing_live--;
        if (--v->live == 0 && v->rows == CHUNK_ROWS) {
            chunk_view_empty(v);
        }
    }
    g->points--;
    return SHOAL_OK;
}

enum shoal_err generation_add_segment(struct generation *g, struct segment_view view)
{
    assert(g->segments_len == 0 ||
           segment_info(g->segments[g->segments_len - 1].segment)->row_end <=
               segment_info(view.segment)->row_begin);
    if (ARRAY_PUSH(NULL, g->segments, g->segments_len, NULL, view) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    g->points += view.live;
    return SHOAL_OK;
}

void generation_replace(struct generation *g, size_t first, size_t len, struct segment_view view)
{
    assert(len >= 1 && first + len <= g->segments_len);
    for (size_t i = first; i < first + len; i++) {
        g->points -= g->segments[i].live;
        segment_view_release(&g->segments[i]);
    }
    size_t put = view.segment != NULL;
    if (put == 1) {
        g->segments[first] = view;
        g->points += view.live;
    }
    memmove(&g->segments[first + put], &g->segments[first + len],
            (g->segments_len - first - len) * sizeof(*g->segments));
    g->segments_len -= len - put;
}

enum shoal_err generation_drop_growing(struct generation *g, uint64_t row)
{
    assert(row >= g->growing_begin && row <= g->next_row);
    size_t drop = (size_t)(row / CHUNK_ROWS - g->growing_begin / CHUNK_ROWS);
    /* First what may fail: the chunk that the line runs through. */
    if (drop < g->chunks_len && row % CHUNK_ROWS != 0) {
        struct chunk_view *v = &g->chunks[drop];
        uint32_t before = v->live;
        if (v->chunk != NULL && !bits_own(&v->alive, CHUNK_ROWS)) {
            return SHOAL_ENOMEM;
        }
        for (uint32_t i = 0; v->chunk != NULL && i < row % CHUNK_ROWS; i++) {
            v->live -= bits_get(v->alive, i);
            bits_clear(v->alive, i);
        }
        g->growing_live -= before - v->live;
        g->points -= before - v->live;
    }
    for (size_t i = 0; i < drop && i < g->chunks_len; i++) {
        g->growing_live -= g->chunks[i].live;
        g->points -= g->chunks[i].live;
        chunk_view_release(&g->chunks[i]);
    }
    drop = drop < g->chunks_len ? drop : g->chunks_len;
    memmove(g->chunks, g->chunks + drop, (g->chunks_len - drop) * sizeof(*g->chunks));
    g->chunks_len -= drop;
    g->growing_begin = row;
    assert(g->growing_live <= generation_growing_rows(g));
    return SHOAL_OK;
}
