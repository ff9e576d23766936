/* Linear probing in a table that is at most two thirds full. A slot keeps 32 bits of the hash. They
 * choose its first place, so the table grows without the keys. */
#include "base/hash_map.h"

#include "base/mem.h"

#include <assert.h>
#include <string.h>

#define ENTRIES_MAX ((size_t)1 << 30)
#define FIRST_CAP 8

struct hash_slot {
    uint32_t tag;
    uint32_t number; /* the position plus 1; 0: free */
};

/* All bits of the hash count, since the ids of one shard agree in some. */
static uint32_t tag_of(uint64_t hash)
{
    return (uint32_t)((hash * UINT64_C(0x9e3779b97f4a7c15)) >> 32);
}

static size_t first_place(const struct hash_map *m, uint32_t tag)
{
    return (size_t)(((uint64_t)tag * m->cap) >> 32);
}

static size_t next_place(const struct hash_map *m, size_t at)
{
    return at + 1 == m->cap ? 0 : at + 1;
}

static void put(struct hash_map *m, struct hash_slot slot)
{
    assert(3 * (m->len + 1) <= 2 * m->cap && "room was reserved");
    size_t at = first_place(m, slot.tag);
    while (m->slots[at].number != 0) {
        at = next_place(m, at);
    }
    m->slots[at] = slot;
    m->len++;
}

enum shoal_err hash_map_init(struct hash_map *m, struct arena *arena, size_t room)
{
    *m = (struct hash_map){ .arena = arena };
    return hash_map_reserve(m, room);
}

void hash_map_release(struct hash_map *m)
{
    mem_free(m->arena == NULL ? m->slots : NULL);
    *m = (struct hash_map){ .arena = m->arena };
}

void hash_map_clear(struct hash_map *m)
{
    if (m->len > 0) {
        memset(m->slots, 0, m->cap * sizeof(*m->slots));
    }
    m->len = 0;
}

enum shoal_err hash_map_reserve(struct hash_map *m, size_t more)
{
    if (more > ENTRIES_MAX - m->len) {
        return SHOAL_ENOMEM;
    }
    const size_t needed = ((3 * (m->len + more)) + 1) / 2;
    if (needed <= m->cap) {
        return SHOAL_OK;
    }
    const size_t doubled = m->cap == 0 ? FIRST_CAP : 2 * m->cap;
    struct hash_map grown = { .arena = m->arena, .cap = needed > doubled ? needed : doubled };
    grown.slots = m->arena == NULL ? mem_calloc(grown.cap, sizeof(*grown.slots))
                                   : arena_array(m->arena, grown.cap, sizeof(*grown.slots));
    TRY_ALLOC(grown.slots);
    /* Starting at a free slot keeps the order of entries that wrap around the table's end. */
    size_t at = 0;
    while (m->len > 0 && m->slots[at].number != 0) {
        at++;
    }
    for (; grown.len < m->len; at = next_place(m, at)) {
        if (m->slots[at].number != 0) {
            put(&grown, m->slots[at]);
        }
    }
    hash_map_release(m);
    *m = grown;
    return SHOAL_OK;
}

void hash_map_add(struct hash_map *m, uint64_t hash, size_t position)
{
    assert(position < UINT32_MAX);
    put(m, (struct hash_slot){ .tag = tag_of(hash), .number = (uint32_t)position + 1 });
}

struct hash_cursor hash_map_find(const struct hash_map *m, uint64_t hash)
{
    const uint32_t tag = tag_of(hash);
    return (struct hash_cursor){ .map = m, .at = first_place(m, tag), .tag = tag };
}

bool hash_map_next(struct hash_cursor *c)
{
    while (c->map->len > 0 && c->map->slots[c->at].number != 0) {
        const struct hash_slot slot = c->map->slots[c->at];
        c->at = next_place(c->map, c->at);
        if (slot.tag == c->tag) {
            c->position = slot.number - 1;
            return true;
        }
    }
    return false;
}
