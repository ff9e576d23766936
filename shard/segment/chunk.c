#include "shard/segment/chunk.h"

#include "base/mem.h"

#include <assert.h>

/* So many rows of a shard have no screen: many shards never have more, and need no memory for it.
 */
#define UNSCREENED_ROWS 64u

static void chunk_free(struct chunk *c)
{
    for (size_t i = 0; i < SPACES_MAX; i++) {
        mem_free(c->vectors[i]);
        mem_free(atomic_load_explicit(&c->screens[i], memory_order_relaxed));
        mem_free(c->open[i]);
    }
    arena_release(&c->arena);
    mem_free(c);
}

static bool chunk_add_space(struct chunk *c, const struct space *space, uint32_t number)
{
    if (space->kind == VECTOR_DENSE) {
        c->vectors[number] = mem_aligned((size_t)CHUNK_ROWS * space->dim *
                                         element_size(space->element));
        return c->vectors[number] != NULL;
    }
    c->open[number] = mem_alloc(sizeof(*c->open[number]));
    return c->open[number] != NULL;
}

struct chunk *chunk_new(const struct schema *schema, uint64_t first_row)
{
    struct chunk *c = mem_alloc(sizeof(*c));
    if (c == NULL) {
        return NULL;
    }
    atomic_init(&c->refs, 1);
    atomic_init(&c->lacking, 0);
    c->first_row = first_row;
    memset(c->vectors, 0, sizeof(c->vectors));
    memset(c->open, 0, sizeof(c->open));
    for (size_t i = 0; i < SPACES_MAX; i++) {
        atomic_init(&c->screens[i], NULL);
    }
    arena_init(&c->arena, SIZE_MAX);
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        if (!space_is_gone(&schema->spaces[i]) && !chunk_add_space(c, &schema->spaces[i], i)) {
            chunk_free(c);
            return NULL;
        }
    }
    return c;
}

struct chunk *chunk_ref(struct chunk *c)
{
    if (c != NULL) {
        atomic_fetch_add_explicit(&c->refs, 1, memory_order_relaxed);
    }
    return c;
}

void chunk_unref(struct chunk *c)
{
    if (c != NULL && atomic_fetch_sub_explicit(&c->refs, 1, memory_order_acq_rel) == 1) {
        chunk_free(c);
    }
}

const void *chunk_vector(const struct chunk *c, const struct schema *schema, uint32_t space,
                         uint32_t at, uint32_t *len)
{
    assert(at < CHUNK_ROWS && space < schema->spaces_len);
    *len = 0;
    if ((c->spaces[at] >> space & 1) == 0 || c->first_row < schema->spaces[space].first_row) {
        return NULL;
    }
    if (schema->spaces[space].kind == VECTOR_DENSE) {
        return packed_from(space_packed(&schema->spaces[space], c->vectors[space]), at).at;
    }
    *len = c->open[space]->len[at];
    return c->open[space]->at[at];
}

void chunk_vectors(const struct chunk *c, const struct schema *schema, uint32_t at,
                   struct vectors *out)
{
    *out = (struct vectors){ .of = { NULL } };
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        out->of[i] = chunk_vector(c, schema, i, at, &out->len[i]);
    }
}

/* False when out of memory. A screen that is there takes all later rows, also when the space has
 * got another distance. */
static bool put_screened(struct chunk *c, const struct space *space, uint32_t number, uint32_t at,
                         const void *vector)
{
    struct screen *screen = atomic_load_explicit(&c->screens[number], memory_order_relaxed);
    if (screen == NULL) {
        if (c->first_row + at < UNSCREENED_ROWS ||
            !screen_suits(space->distance, space->element, space->dim)) {
            return true;
        }
        screen = screen_new(space->distance, space->dim, at, CHUNK_ROWS);
        if (screen == NULL) {
            return false;
        }
        atomic_store_explicit(&c->screens[number], screen, memory_order_release);
    }
    screen_put(screen, at, vector);
    return true;
}

bool chunk_put(struct chunk *c, const struct schema *schema, uint32_t at, const struct point_id *id,
               const struct vectors *vectors)
{
    assert(at < CHUNK_ROWS);
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        const size_t size = schema_packed_bytes(schema, vectors, i);
        if (vectors->of[i] == NULL) {
            continue;
        }
        assert(c->first_row >= schema->spaces[i].first_row); /* older chunks have no room for it */
        if (schema->spaces[i].kind == VECTOR_DENSE) {
            const void *own = memcpy((char *)c->vectors[i] + at * size, vectors->of[i], size);
            if (!put_screened(c, &schema->spaces[i], i, at, own)) {
                return false;
            }
            continue;
        }
        void *copy = arena_alloc(&c->arena, size);
        if (copy == NULL) {
            return false;
        }
        memcpy(copy, vectors->of[i], size);
        c->open[i]->at[at] = copy;
        c->open[i]->len[at] = vectors->len[i];
    }
    const uint16_t spaces = (uint16_t)vectors_spaces(vectors);
    const uint16_t all = (uint16_t)((1u << schema->spaces_len) - 1);
    if (spaces != all) {
        atomic_fetch_or_explicit(&c->lacking, (uint16_t)(all & ~spaces), memory_order_relaxed);
    }
    c->spaces[at] = spaces;
    c->ids[at] = *id;
    return true;
}
